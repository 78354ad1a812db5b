# shellcheck shell=bash
# periods.sh: reads periods.txt for scripts.  It starts nothing, so any rig can source it.
harsh_periods=$(realpath "$(dirname "${BASH_SOURCE[0]}")/periods.txt")

# Prints the number in a row.
harsh_number() { # NAME
    awk -v name="$1" '$1 ~ /^(world|scale)$/ && $2 == name { print $3; found = 1 } END { exit !found }' "$harsh_periods"
}

# Prints --parameter=NAME=VALUE on a line for each of these scaled periods, or for all.
harsh_parameters() { # BLOCK_MS [NAME...]
    local name value names=("${@:2}")
    (($# > 1)) || mapfile -t names < <(awk '$1 == "scale" { print $2 }' "$harsh_periods")
    for name in "${names[@]}"; do
        value=$(harsh_number "$name") || { echo "$harsh_periods does not scale $name" >&2 && return 1; }
        [[ $name != *_ms ]] || value=$((value * $1))
        echo "--parameter=$name=$value"
    done
}

# Prints the options with which a host or coordinator keeps to those periods.
harsh_pace() { # BLOCK_MS
    echo "--idle $(($(harsh_number idle) * $1)) --delay $(($1 / 2)) --poll $(($1 / 2))"
}
