#!/bin/bash
# The generated options of the man pages are up to date, and the hand-written parts name the commands and options that exist.
# --help fits a screen, and gives the purpose of every command.
# usage: test_man.sh DIRECTORY with the programs
# shellcheck source=tests/e2e/harness.sh
. "$(dirname "$0")/harness.sh"
bin=$(realpath "$1")
man=$(realpath "$(dirname "$0")/../../docs/man")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1
phantom=()
[ ! -x "$bin/dsdn-dag-node" ] || phantom=(dsdn-dag-node dsdn-miner dsdn-wallet dsdn-signer)
for program in dsdn dsdn-node dsdn-ingress dsdn-s3 dsdn-mirror dsdn-validator dsdn-host dsdn-replay dsdn-coordinator dsdn-devnet "${phantom[@]}"; do
    "$bin/$program" --help >help || { echo "FAIL: $program --help"; failed=1; }
    [ "$(wc -l <help)" -le 50 ] && [ "$(wc -L <help)" -le 100 ] || fail "$program --help exceeds 50 lines of 100 columns"
    "$bin/$program" help --man >pairs
    "$bin/$program" completion fish | sed -n 's/.*__fish_use_subcommand -a \([^ ]*\) .*/\1/p' | sort >declared
    sed -nE 's/^  ([a-z][a-z0-9, -]*)  [A-Z].*/\1/p' help | tr -s ', ' '\n' | sort >summarized
    diff declared summarized || fail "the commands of $program (<) and those in its --help (>) differ"
    if cut -d' ' -f1 pairs | grep -qvxFf declared; then # it also runs without a command
        grep -q "$program help options" help && "$bin/$program" help options >all && grep -q '^options:' all ||
            fail "$program --help does not lead to all options"
    fi
    {
        grep -oE -- '(^|[^a-z-])--[a-z][a-z-]*' help | sed 's/.*--/--/'
        grep -oE '^[a-z]+' declared
        sed 's/.* /--/' pairs
        echo "--help --version" | tr ' ' '\n'
    } | grep -vx -- --name | sort -u >said
    sed -n '/^\.Nm$/{n;s/^\.Cm \([a-z]*\).*/\1/p}' "$man/$program.1" >commands
    # `--name value` shows how options are written.
    { grep -oE 'Fl -[a-z][a-z_-]*' "$man/$program.1" | sed 's/Fl /-/'; cat commands; } | grep -vx -- --name | sort -u >written
    diff said written >differ || { echo "FAIL: $program --help (<) and $program.1 (>) differ:"; grep '^[<>]' differ; failed=1; }
done
"$man/../../scripts/man" --check "$bin" || fail "the options in the man pages are not those of the programs"
# The help of --verify names what an audit of a real network needs.
for line in "--verify --help" "--verify SOURCE --help"; do
    read -ra words <<<"$line"
    "$bin/dsdn-replay" "${words[@]}" >help
    for need in ticket --genesis --trusted-header --witness --state; do
        grep -qw -- "$need" help || fail "dsdn-replay $line does not name $need"
    done
done
for program in dsdn-host dsdn-node; do
    "$bin/$program" --help | grep -A1 '^Exit status' | grep -qw 6 || fail "$program --help does not list the exit status 6"
done
# Each common command has a line of its own.
own_lines() { # PROGRAM COMMAND...
    "$bin/$1" --help >help
    for command in "${@:2}"; do grep -qE "^  $command  +[A-Z]" help || fail "$1 --help has no line for $command alone"; done
}
own_lines dsdn init dev keys upload get sync ls delete status backup restore lock estimate rent balance pay run deploy logs
own_lines dsdn-replay report inspect query why statement diff export record generate fixture
if can_run "the syntax of the pages" mandoc; then
    mandoc -T lint -W warning "$man"/*.1 || failed=1
fi
exit $failed
