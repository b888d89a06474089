#!/usr/bin/env bash
# `compare.sh PLAN BEFORE AFTER RUNS FOLDER` runs a plan against two addresses in turn, and leaves
# every report and `comparison.md` in the folder. It needs nothing of GitHub.
set -euo pipefail

plan=$1 before=$2 after=$3 runs=$4 folder=$5
mkdir -p "$folder"
# Runs of an earlier call must not be counted.
mkdir "$folder/before" "$folder/after"
status=0
for ((n = 1; n <= runs; n++)); do
  # That the old one crosses a threshold may be why there is a new one.
  hyperscale run -q "$plan" -e "BASE_URL=$before" --report "$folder/before/$n.html" || (($? == 99))
  hyperscale run -q "$plan" -e "BASE_URL=$after" --report "$folder/after/$n.html" || status=$?
done
hyperscale compare "$folder/before" "$folder/after" --markdown --fail-if-worse |
  tee "$folder/comparison.md"
exit "$status"
