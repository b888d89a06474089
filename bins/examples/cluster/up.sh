#!/usr/bin/env bash
# Forms and starts three gates, a datacenter of three managers, and three workers on 127.0.0.1, and
# leaves them running: `up.sh` from the root of the repository after `cargo build --release`. A
# second call starts what is not running. Stop everything with `up.sh down`.
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
bin=${HYPERSCALE_BIN:-${CARGO_TARGET_DIR:-target}/release}
files=bins/examples/cluster
state=hyperscale-state/cluster
gates=(http://127.0.0.1:740{1,2,3})
nodes=({gate,manager,worker}{1,2,3})
ready_within=60
drained_within=10

# Whether a process has not ended; one that nobody has waited for has, once its threads are gone.
alive() {
  local threads=("/proc/$1/task/"*) stat
  { read -r stat <"/proc/$1/stat"; } 2>/dev/null || return
  ((${#threads[@]} > 1)) || [[ $stat != *") Z "* ]]
}

# The process of a node, if it runs; the number in its file may be another's after a reboot.
process() {
  local pid command
  { read -r pid <"$state/$1.pid" && mapfile -d '' command <"/proc/$pid/cmdline"; } 2>/dev/null &&
    [[ " ${command[*]} " == *" $files/$1.toml "* ]] && echo "$pid"
}

# The first founds the group; the others join it once they run.
form() {
  local role=$1 n how=init others
  others=$(compgen -G "$state/$role?/identity.json" || true)
  for n in 1 2 3; do
    if [[ ! -e $state/$role$n/identity.json ]]; then
      if [[ -n $others && -e $state/$role$n.log ]]; then
        echo "$role$n has lost its state. \`hyperscale cluster show --config FILE\` of a peer" \
          "names its disk; then: hyperscale cluster replace --disk OLD" \
          "--config $files/$role$n.toml" >&2
        exit 1
      fi
      "$bin/hyperscale" cluster "$how" --config "$files/$role$n.toml"
    fi
    how=join
  done
}

start() {
  local node
  for node in "${nodes[@]}"; do
    if ! process "$node" >/dev/null; then
      "$bin/hyperscale" "${node%?}" --config "$files/$node.toml" \
        >>"$state/$node.log" 2>&1 </dev/null &
      echo $! >"$state/$node.pid"
    fi
  done
}

# Signals those that are left, and waits until they have ended or so many seconds are over.
stop() {
  local signal=$1 until=$((SECONDS + $2)) pid
  for pid in "${left[@]}"; do kill "-$signal" "$pid" 2>/dev/null || true; done
  while ((${#left[@]} > 0 && SECONDS < until)); do
    sleep 0.1
    local still=()
    for pid in "${left[@]}"; do if alive "$pid"; then still+=("$pid"); fi; done
    left=("${still[@]}")
  done
}

# The first signal drains a node, the second ends it. Workers go first, then managers, then gates:
# each has told the next what was measured, or it would be lost.
down() {
  local role node pid left
  for role in worker manager gate; do
    left=()
    for node in "$role"{1,2,3}; do
      if pid=$(process "$node"); then left+=("$pid"); fi
    done
    if ((${#left[@]} == 0)); then continue; fi
    stop TERM "$drained_within"
    # Reports go up once a second; what a worker that did not drain has measured is written down
    # when its lease is over.
    local told=1.5
    if ((${#left[@]} > 0)); then told=5; fi
    stop TERM 5
    stop KILL 5
    if ((${#left[@]} > 0)); then
      echo "still running: ${left[*]}" >&2
      return 1
    fi
    if [[ $role != gate ]]; then sleep "$told"; fi
  done
  rm -f "$state"/*.pid
}

# Whether a gate can commit, knows all gates as voters with a session, and all workers.
ready() {
  view=$("$bin/hyperscale" cluster --json --gate "$1" --timeout 1 2>&1) || return
  local fields=${view//[[:space:]]/}
  [[ $fields == *'"ready":true'* && $fields == *'"reachable":true'* &&
    $fields == *'"workers":3,'* && $fields =~ ('"votes":true'.*){3} &&
    $fields =~ ('"session":'.*){3} ]]
}

if [[ ${1:-} == down ]]; then
  down
  exit
fi

mkdir -p "$state"
form gate
form manager
start
for gate in "${gates[@]}"; do
  until ready "$gate"; do
    for node in "${nodes[@]}"; do
      if ! process "$node" >/dev/null; then
        echo "$node has ended; the end of $state/$node.log:" >&2
        tail -n 5 "$state/$node.log" >&2
        exit 1
      fi
    done
    if ((SECONDS >= ready_within)); then
      echo "not ready after $ready_within s; the logs are $state/*.log; $gate says:" >&2
      echo "$view" >&2
      grep -H ' ERROR ' "$state"/*.log | tail -n 5 >&2 || true
      exit 1
    fi
    sleep 0.2
  done
done
export HYPERSCALE_GATES
HYPERSCALE_GATES=$(IFS=, && echo "${gates[*]}")
"$bin/hyperscale" cluster
echo "export HYPERSCALE_GATES=$HYPERSCALE_GATES"
