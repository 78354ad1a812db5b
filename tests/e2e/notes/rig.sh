# shellcheck shell=bash
# shellcheck disable=SC2154 # cli.sh sets some of its variables
# rig.sh BIN: a ledger of notes on dsdn-devnet.  Source it after cli.sh.
notes=$(realpath "$(dirname "${BASH_SOURCE[0]}")") bin=$(realpath "$1") work=$(mktemp -d)
root=$(realpath "$notes/../../..")
declare -A pid address
trap 'clean_up "${pid[@]}"' EXIT
after_failure() { tail -n 12 ./*log; exit 1; }
cd "$work" || exit 1
export PATH=$bin:$PATH HOME=$work PYTHONPATH=$root/sdks/python:$notes PYTHONDONTWRITEBYTECODE=1 no_proxy=127.0.0.1

module() { succeeds cc -shared -fPIC -DRULES="$1" -I"$notes" -I"$root" -I"$bin/../include" "$notes/notes.c" -o "v$1.so"; }
wasm_module() { # SOURCE RULES
    succeeds clang "@$root/sdks/ledger/c/flags.txt" -I"$root/sdks/ledger/c" -I"$root" -DRULES="$2" "$1" -o "v$2.wasm"
}

start_devnet() { # OPTION...
    dsdn-devnet --listen 127.0.0.1:0 --token-file token "$@" >devnet.out 2>devnet.log &
    pid[devnet]=$!
    wait_line devnet.out
    url=$(text url devnet.out)
    da="celestia:$url?namespace=$(printf %038d 0)6e6f7465733030303031"
}

found_ledger() { # OPTION...: its first key is a.key, and it is public without --private
    [[ " $* " == *" --private "* ]] || set -- --public "$@"
    succeeds dsdn-coordinator init --catalogue "$catalogue" --network notes --key a.key --da "$da" --token-file token.read -o genesis.json "$@"
}

new_key() { # NAME: prints its public half
    (umask 077 && python3 -c 'import sys, dsdn.ledger
key = dsdn.ledger.Key.generate()
print(key.public_key)
print(key.seed, file=sys.stderr)' 2>"$1.key")
}

# Only a quorum's certificate can roll a batch back, and `init` gives a ledger none.
add_quorum() {
    jq --arg key "$(new_key quorum)" '.payload += {quorum_members: [$key], quorum_threshold_pct: 67}' genesis.json >edited && mv edited genesis.json
}

coordinate() { # HOST OPTION...: with the key, the data directory and the port of that name
    override "--key --poll --delay" --key "$1.key" --poll 30 --delay 20 "${@:2}"
    exec dsdn-coordinator ${catalogue:+--catalogue "$catalogue"} --genesis genesis.json --data "$1" --da "$da" --token-file token.write \
        --listen "${address[$1]#http://}" "${merged[@]}"
}
# A process that ended while it posted looks for its blobs in the next heights, which a devnet without a timer does not make by itself.
has_looked() { # HOST
    cmp -s "$1/submission" "$1.posting" || return 0
    file_has " has rules " "$1.log" && call devnet.Produce '[1]' >/dev/null
    nap 0.3
    return 1
}
start() { # HOST OPTION...
    address[$1]=${address[$1]:-http://127.0.0.1:$(free_port)}
    [ ! -e "$1/submission" ] || cp "$1/submission" "$1.posting"
    coordinate "$@" >"$1.out" 2>"$1.log" &
    pid[$1]=$!
    await has_looked "$1" || fail "$1 does not finish its last submission"
    await fetch -f "${address[$1]}/ledger" >/dev/null || fail "$1 does not start"
}
stop() { kill "${2:--TERM}" "${pid[$1]}"; wait "${pid[$1]}"; } 2>/dev/null
answers() { fetch "${address[$1]}/$2" >page && file_has "$3" page; }
until_answers() { await answers "$@" || fail "$1/$2 has no $3: $(head -c 600 page)"; }

follows_script() { # CLIENT...
    python3 "$notes/scripted.py" >scripted.out 2>scripted.log &
    pid[scripted]=$!
    wait_line scripted.out
    succeeds timeout "$patience" "$@" scripted "$(text url scripted.out)"
}
