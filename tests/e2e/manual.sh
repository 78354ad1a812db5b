# shellcheck shell=bash
# manual.sh: reads commands and their output from the manual, for tests that have a set-up of their own.  Source it after cli.sh.
# PAGE is a path below docs/, without .md.  A section ends at the next heading of any level, and the page's title names the first one.
# The test fails if the page lacks what is asked for.

section() { # PAGE HEADING
    awk -v heading="$2" '/^```/ { code = !code } !code && sub(/^#+ /, "") { inside = $0 == heading; next } inside' "${tests_folder:?}/../docs/$1.md"
}

block() { # PAGE HEADING LANGUAGE [N]: the first or the nth such block of the section
    section "$1" "$2" | awk -v fence="\`\`\`$3" -v n="${4:-1}" '/^```/ { inside = $0 == fence && !--n; next } inside { print; found = 1 } END { exit !found }' ||
        { fail "$1 has no $3 block ${4:-1} under \"$2\"" >&2; return 1; }
}

quoted() { # PAGE HEADING PATTERN: the first `code` in the section's text that matches the regular expression
    section "$1" "$2" | awk -F '`' -v pattern="$3" '{ for (i = 2; i < NF; i += 2) if (!found && $i ~ pattern) { print $i; found = 1 } } END { exit !found }' ||
        { fail "$1 quotes nothing like $3 under \"$2\"" >&2; return 1; }
}

# typed COMMANDS: runs them in one shell, which ends at the first that fails.
typed() { bash -eu -o pipefail -c "${1:-false}"; }

# not_run COMMAND: for what no test can run.  It is no skipped part, because no machine would run more of the test.
not_run() { echo "not run: $*"; }
