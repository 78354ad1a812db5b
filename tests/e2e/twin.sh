# shellcheck shell=bash
# twin.sh: gives the logs that a test leaves to the twin (docs/contributing/twin.md#real-logs).  clean_up calls it if DSDN_TWIN
# names the program twin-replay.

# logs_in FOLDER: prints "BYTES PATH" for each log directory, the longest first.
logs_in() {
    find "$1" -xdev -path '*/segments/*.seg' -printf '%s\t%h\n' 2>/dev/null |
        awk -F '\t' '{ sub(/\/segments$/, "", $2); bytes[$2] += $1 } END { for (path in bytes) print bytes[path], path }' | sort -rn
}

# compare_with_twin FOLDER: compares one log of each network.  Tests damage logs and run ledgers, so some cannot be compared.
compare_with_twin() {
    local path network said status kept compared=''
    while read -r _ path; do
        network=$(cksum 2>/dev/null <"$path/genesis.bin") || continue
        [[ $compared != *"($network)"* ]] || continue
        status=0
        said=$("$DSDN_TWIN" "$path" "${DSDN_TWIN_SECONDS:-1}" 2>&1) || status=$?
        [ $status = 2 ] || compared+="($network)"
        if [[ $status = [02] ]]; then
            echo "${path#"$1"/}: $said"
        else
            kept=$(mktemp -dt twin-log.XXXXXX) && cp -r "$path"/{genesis.bin,durable,segments} "$kept"
            (fail "${path#"$1"/}: ${said:-status $status}; to repeat it, run $DSDN_TWIN $kept") || true # it must not end the clean-up
        fi
    done < <(logs_in "$1")
}
