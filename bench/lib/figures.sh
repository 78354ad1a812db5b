# shellcheck shell=bash
# figures.sh: how benchmarks compute and print their figures.  bench/README.md describes the form of a line.
export LC_ALL=C
status=0 # for the script to exit with

# Three significant digits, or all before the point.
calc() { awk "BEGIN { x = ($1); printf (x >= 100 || x <= -100 ? \"%.0f\n\" : \"%.3g\n\"), x }"; } # EXPRESSION

median() { # [FILE]
    sort -g "$@" | awk '{ v[NR] = $1 } END { if (!NR) exit 1; printf "%.10g\n", (v[int((NR + 1) / 2)] + v[int(NR / 2) + 1]) / 2 }'
}

figures() { # ROW [COLUMN 'NUMBER UNIT']...
    printf '%-44s' "$1"
    printf ' | %s = %s' "${@:2}"
    echo
}

target() { # NUMBER CONDITION WHAT
    awk "BEGIN { exit !($1 $2) }" && return
    echo "missed: $3 is $1, and should be $2"
    [ "$status" != 0 ] || status=3
}

beside() { # ROW OURS THEIRS UNIT [CONDITION]: two expressions, and a condition for their ratio
    local ratio
    ratio=$(calc "($2) / ($3)")
    figures "$1" DSDN "$(calc "$2") $4" 'The other' "$(calc "$3") $4" Ratio "$ratio"
    [ -z "${5:-}" ] || target "$ratio" "$5" "that ratio"
}
