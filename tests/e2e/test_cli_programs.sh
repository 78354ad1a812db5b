#!/bin/bash
# What all programs have of their one command line: help, completion, hints; and errors that are told once.
# usage: test_cli_programs.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
work=$(mktemp -d)
devnet=
trap 'clean_up $devnet' EXIT
cd "$work" || exit 1

touch -- -notes
for program in dsdn dsdn-node dsdn-ingress dsdn-s3 dsdn-mirror dsdn-validator dsdn-coordinator dsdn-devnet dsdn-replay; do
    ends 0 "$bin/$program" --help
    says "usage: $program " out
    ends 0 "$bin/$program" -h
    ends 0 "$bin/$program" --version
    [ $program = dsdn-devnet ] || grep -qxE "$program [0-9.]+ \(protocols 1\.0\.0 to $(newest_major)\.0\.0\)" out || fail "--version: $(cat out)"
    refuses 1 'did you mean --help' "$bin/$program" --hepl
    refuses 1 'write the file as ./-notes' "$bin/$program" -notes
    ends 1 "$bin/$program" completion csh
    for shell in bash zsh fish; do
        ends 0 "$bin/$program" completion $shell
        says "$program" out
        [ $shell = fish ] || bash -n out || fail "$program completion $shell is no script"
    done
done
refuses 1 'did you mean serve' "$bin/dsdn-coordinator" serv
refuses 1 'lists them' "$bin/dsdn" cp
refuses 1 'too few arguments: dsdn get' "$bin/dsdn" download
refuses 1 'did you mean `dsdn bucket unshare`' "$bin/dsdn" unshare
ends 0 "$bin/dsdn-replay" export --help
says 'start at a date or time, genesis, seq:N, height:N or checkpoint:FILE' out

# An option that a command does not use is refused.
refuses 1 'is not an option of `dsdn-coordinator estimate`' "$bin/dsdn-coordinator" estimate --poll 100
ends 0 "$bin/dsdn-devnet" --seed ours --version
refuses 1 'is not an option of `dsdn-coordinator health`' "$bin/dsdn-coordinator" health --poll 100
refuses 2 'at http://127.0.0.1:1:' "$bin/dsdn-coordinator" --coordinator-url http://127.0.0.1:1 health

# ---- errors
ends 0 "$bin/dsdn-replay" generate --seed 1 --events 10 -o log.dsdn
for wrong in --where=type=Foo '--from=seq:1 --to=seq:0'; do
    # shellcheck disable=SC2086
    ends 1 "$bin/dsdn-replay" inspect log.dsdn $wrong
    [ -s out ] && fail "inspect $wrong lists before it refuses: $(cat out)"
done

"$bin/dsdn-devnet" --listen 127.0.0.1:0 --blocks demand >line 2>devnet.err &
devnet=$!
wait_line line
port=$(sed 's/.*"port":\([0-9]*\).*/\1/' line)
refuses 1 'cannot listen' "$bin/dsdn-coordinator" serve --mock-da --port "$port"
[ "$(wc -l <err)" = 1 ] || fail "one fault is told more than once: $(cat err)"

exit $failed
