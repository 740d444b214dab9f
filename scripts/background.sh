# shellcheck shell=bash
# Runs build steps in the background and shows their progress. ./quickstart and ./test source it.

# start_step LOG COMMAND…: $! is then its process. It is ended if the script exits before it.
start_step() {
  local log=$1
  shift
  set -m
  "$@" </dev/null >"$log" 2>&1 &
  set +m
}

end_steps() {
  local step
  for step in $(jobs -p); do kill -- "-$step" 2>/dev/null || true; done
}
trap end_steps EXIT

# await_step PROCESS LOG: prints a line of progress every 15 seconds, and returns the step's status.
await_step() {
  local start=$SECONDS next=$((SECONDS + 15)) progress
  while kill -0 "$1" 2>/dev/null; do
    sleep 0.2
    ((SECONDS >= next)) || continue
    next=$((SECONDS + 15))
    progress=$(sed -nE 's|^\[([0-9]+)/([0-9]+)\].*|\1 of \2 build steps done|p' "$2" | tail -n 1)
    printf '     %4d s  %s\n' $((SECONDS - start)) "${progress:-running}"
  done
  wait "$1"
}

# run_step LOG COMMAND…
run_step() {
  start_step "$@"
  await_step $! "$1"
}
