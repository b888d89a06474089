name: Hyperscale load test
description: >
  Runs a plan against two deployments in turn and posts the comparison on the pull request, for
  which the job needs `pull-requests: write`. Fails if the new one crosses a threshold, or is worse
  than noise explains.
inputs:
  plan:
    description: The plan; its `base_url` is `${env.BASE_URL}`.
    required: true
  before:
    description: The address of what is released.
    required: true
  after:
    description: The address of what is to be.
    required: true
  runs:
    description: How many a side.
    default: "5"

runs:
  using: composite
  steps:
    - shell: bash
      run: command -v hyperscale || cargo install --locked --path "$GITHUB_ACTION_PATH/../../../bins"
    - shell: bash
      run: '"$GITHUB_ACTION_PATH/compare.sh" "$PLAN" "$BEFORE" "$AFTER" "$RUNS" load-test'
      env:
        PLAN: ${{ inputs.plan }}
        BEFORE: ${{ inputs.before }}
        AFTER: ${{ inputs.after }}
        RUNS: ${{ inputs.runs }}
    - if: ${{ !cancelled() }}
      uses: actions/upload-artifact@v5
      with:
        name: load-test
        path: load-test
    - if: ${{ !cancelled() && hashFiles('load-test/comparison.md') != '' }}
      shell: bash
      run: |
        cat load-test/comparison.md >>"$GITHUB_STEP_SUMMARY"
        [[ -z $PULL ]] || gh pr comment "$PULL" --body-file load-test/comparison.md
      env:
        GH_TOKEN: ${{ github.token }}
        PULL: ${{ github.event.pull_request.html_url }}
