# shellcheck shell=bash
# celestia_chain.sh: a private Celestia chain for tests/e2e/celestia-test, which sources it after cli.sh.
# It runs in the current directory, in a network namespace of its own, so the ports are fixed.
# $celestia is the directory with celestia-appd and celestia.
#
#   validator  the one consensus node that signs                 26657, 9090
#   bridge     also the account that other people post from      26658
#   light      what DSDN uses                                    26659
#   poor       a light node whose account has no money at first  26660
#   plain      no --core.ip; TLS, a rate limit, and a late tail  26661

chain=private-1
declare -A pid port=([bridge]=26658 [light]=26659 [poor]=26660 [plain]=26661)

start() { # start NAME COMMAND...
    local name=$1
    shift
    "$@" >"$name.out" 2>>"$name.log" </dev/null &
    pid[$name]=$!
}
stop() { # stop NAME [SIGNAL]
    [ -z "${pid[$1]:-}" ] || { kill "-${2:-KILL}" "${pid[$1]}" && wait "${pid[$1]}"; } 2>/dev/null
    unset "pid[$1]"
}
broken() { # broken WHAT [LOG]
    echo "the set-up failed: $1" >&2
    [ -z "${2:-}" ] || tail -5 "$2" >&2
    exit 2
}

url() { if [ "$1" = plain ]; then echo "https://127.0.0.1:${port[$1]}"; else echo "http://127.0.0.1:${port[$1]}"; fi; }

rpc() { # rpc NODE METHOD PARAMS: the result; PARAMS - are read from standard input.  Fails on an error.
    { printf '{"jsonrpc":"2.0","id":1,"method":"%s","params":' "$2" && if [ "$3" = - ]; then cat; else echo "$3"; fi && echo '}'; } |
        curl -s -m "${patience:?}" --cacert tls.crt -H "Authorization: Bearer $(tail -1 "$1.admin")" \
            -H 'Content-Type: application/json' --data-binary @- "$(url "$1")" |
        jq -cn 'input | .result // error(.error.message)' 2>>rpc.log
}
head_of() { rpc "$1" header.LocalHead '[]' | jq -r .header.height; }
reached() { local head; head=$(head_of "$1") && [ "${head:-0}" -ge "$2" ]; }
balance() { rpc "$1" state.Balance '[]' | jq -r .amount; }
width() { rpc bridge header.GetByHeight "[$1]" | jq '.dah.row_roots | length / 2'; }

# ---- the validator ----

app() { "${celestia:?}/celestia-appd" --home validator "$@"; }
app_tx() { app tx "$@" --chain-id $chain --keyring-backend test --fees 5000utia --gas 400000 --yes >>tx.log 2>&1; }
app_address() { app keys show "$1" -a --keyring-backend test; }
has_block() { curl -sf "http://127.0.0.1:26657/block?height=$1" | jq -ern 'input.result.block_id.hash' 2>>rpc.log; }

start_validator() {
    start validator "$celestia/celestia-appd" --home validator start --grpc.enable --grpc.address 127.0.0.1:9090 \
        --p2p.laddr tcp://127.0.0.1:26656 --force-no-bbr
    await has_block 2 >/dev/null || broken validator validator.log
}

make_validator() { # make_validator ADDRESS...: those get a million TIA each
    local address
    app init one --chain-id $chain && app keys add one --keyring-backend test && app keys add two --keyring-backend test || return
    for address in "$(app_address one)" "$(app_address two)" "$@"; do
        app genesis add-genesis-account "$address" 1000000000000utia || return
    done
    app genesis gentx one 5000000000utia --chain-id $chain --keyring-backend test --fees 5000utia \
        --commission-rate 0.2 --commission-max-rate 1.0 --commission-max-change-rate 1.0 && app genesis collect-gentxs &&
        sed -i 's/^indexer = .*/indexer = "kv"/' validator/config/config.toml
}

# Adds a validator with a tenth of the power that never signs.
add_absent_validator() {
    "$celestia/celestia-appd" --home second init two --chain-id $chain >/dev/null 2>&1
    jq -n --argjson key "$("$celestia/celestia-appd" --home second comet show-validator)" \
        '{pubkey: $key, amount: "500000000utia", moniker: "two", "commission-rate": "0.2", "commission-max-rate": "1.0",
          "commission-max-change-rate": "1.0", "min-self-delegation": "1"}' >second.json
    app_tx staking create-validator second.json --from two
}

# ---- DA nodes ----

kind() { if [ "$1" = bridge ]; then echo bridge; else echo light; fi; }
node() { "$celestia/celestia" "$(kind "$1")" "$2" --node.store "$1" "${@:3}"; }

make_node() { # make_node NAME: prints its account
    local permission
    node "$1" init --rpc.addr 127.0.0.1 --rpc.port "${port[$1]}" 2>>"$1.log" | sed -n 's/^ADDRESS: *//p'
    sed -i -e "s|^\( *ListenAddresses\) = .*|\1 = [\"/ip4/127.0.0.1/tcp/$((port[$1] + 100))\"]|" \
        -e 's|^\( *NoAnnounceAddresses\) = .*|\1 = []|' "$1/config.toml"
    # As the manual says; on a custom network these files have a warning before the token.
    for permission in read write admin; do
        (umask 077 && "$celestia/celestia" "$(kind "$1")" auth $permission --node.store "$1" >"$1.$permission" 2>>"$1.log")
    done
}

start_node() { # start_node NAME OPTION...
    [ "$1" = plain ] || set -- "$@" --core.ip 127.0.0.1 --core.port 9090
    start "$1" "$celestia/celestia" "$(kind "$1")" start --node.store "$1" --log.level warn "${@:2}"
    await up_or_gone "$1" && reached "$1" 2 || broken "$1" "$1.log"
}
up_or_gone() { reached "$1" 2 || ! kill -0 "${pid[$1]}" 2>/dev/null; }

start_plain() { # its headers begin at the bridge's head of now
    sed -i -e "s/^\( *SyncFromHeight\) = .*/\1 = $(head_of bridge)/" \
        -e 's/^\( *RequestsPerSec\) = .*/\1 = 10/' -e 's/^\( *Burst\) = .*/\1 = 10/' plain/config.toml
    start_node plain --rpc.tls --rpc.tls-cert "$PWD/tls.crt" --rpc.tls-key "$PWD/tls.key" --rpc.rate-limit
}

start_chain() {
    local accounts first
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key -out tls.crt -days 2 -subj /CN=node \
        -addext subjectAltName=IP:127.0.0.1 2>tls.log || broken certificate tls.log
    export CELESTIA_CUSTOM=$chain
    accounts=("$(make_node bridge)" "$(make_node light)")
    make_node poor >poor.account
    make_node plain >/dev/null
    make_validator "${accounts[@]}" >validator.log 2>&1 || broken "the validator's genesis" validator.log
    start_validator
    first=$(has_block 1)
    CELESTIA_CUSTOM=$chain:$first
    start_node bridge
    CELESTIA_CUSTOM=$chain:$first:/ip4/127.0.0.1/tcp/$((port[bridge] + 100))/p2p/$(rpc bridge p2p.Info '[]' | jq -r .ID)
    start_node light
}

# ---- other people's blobs ----

base64_of_hex() { printf %s "$1" | sed 's/../\\x&/g' | xargs -0 printf | base64 -w0; }

# blobs NAMESPACE COUNT BYTES [SIGNER]: the parameters of blob.Submit for random blobs; with a signer, of share version 1.
blobs() {
    head -c $(($2 * $3 / 3 * 3)) /dev/urandom | base64 -w $(($3 / 3 * 4)) | head -n "$2" |
        jq -cRn --arg ns "$(base64_of_hex "$1")" --arg signer "${4:-}" \
            '[[inputs | {namespace: $ns, data: ., share_version: 0} + if $signer == "" then {} else {share_version: 1, signer: $signer} end],
              {}]'
}

# Posts the largest transaction that the chain takes, which needs more than 128 x 128 shares.
post_wide() { # post_wide NAMESPACE: prints the height
    [ -s "wide-$1.json" ] || blobs "$1" 128 64500 >"wide-$1.json"
    rpc bridge blob.Submit - <"wide-$1.json"
}
