# shellcheck shell=bash
# logs.sh: verifies a log that a light node may have started from a checkpoint.

# verify_from_start DIR: leaves the report of dsdn-replay in ./out.  The caller compares its root with that of a whole log.
verify_from_start() {
    local segments=("$1"/segments/*.seg) first from=(--from genesis --require authorised) file
    first=$((10#$(basename "${segments[0]}" .seg)))
    if [ "$first" != 0 ]; then
        printf -v file '%s/checkpoints/%012d.checkpoint' "$1" $((first - 1))
        ends 0 dsdn-replay --json "$1" --from "checkpoint:$file"
        from=(--from "checkpoint:$file" --expect-root "$(text root out)")
    fi
    ends 0 dsdn-replay --verify --json "$1" "${from[@]}"
}
