#!/bin/bash
# Exact runs of two probes give one output and one instruction count, and without the spinner they do not.
# DSDN_TEST_RUNS is the number of runs.  Use 1000 on a busy machine before changing QEMU's options or products/compute/guest/machine*.c.
# shellcheck source=tests/e2e/microvm.sh
. "$(dirname "$0")/microvm.sh"
prepare_machine "$1"
runs=${DSDN_TEST_RUNS:-34}

# Appends a digest of the result to the file NAME.  Every other run uses the second QEMU.
record() { # NAME NUMBER ARGUMENT...
    local where=(env elsewhere)
    ends 0 "${where[$2 % 2]}" machine run "${@:3}"
    [ "$(head -1 out)" = "returned 0" ] || fail "$1: $(cat out err)"
    sha256sum <out >>"$1"
}
distinct() { sort -u "$1" | wc -l; }

build_with_spinner idle b8220000000f05 # pause()
for ((i = 0; i < runs; i++)); do
    record without-spinner 0 idle/small exact -l programs /dsdn-guest probe
    [ "$(distinct without-spinner)" = 1 ] || break
done
if [ "$(distinct without-spinner)" = 1 ]; then # the race is rare, so a few runs may miss it
    [ "$runs" -lt 1000 ] || fail "the probe does not notice that the spinner is missing"
    skip_part "runs without the spinner" "$runs were too few to differ"
fi

ends 0 dsdn image build python --json
ends 0 cp "$(jq -r '.details.images[0].layers[0].file' out)" base
python_runs=$((runs * 6 / 100))
for ((i = 0; i < python_runs; i++)); do
    # -E ignores PYTHONHASHSEED.
    record python $i small exact -l base python3 -E -c "$(<"$tests_folder/e2e/microvm/probe.py")"
done
for (( ; i < runs; i++)); do
    record c $i small exact -l programs /dsdn-guest probe
done

for name in c python without-spinner; do echo "$name: $(wc -l <$name) runs, $(distinct $name) distinct"; done
[ "$(distinct c) $(distinct python)" = "1 1" ] || fail "exact runs differ"
