# shellcheck shell=bash disable=SC2154,SC2034
# reports.sh: what test_reports.sh, tests/e2e/validator-scenarios and tests/e2e/unattended-network share.  It sources economy.sh.
e2e=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
# shellcheck source=tests/e2e/economy.sh
. "$e2e/economy.sh" "$1"

# Sets $outside, the URL of a server for price sources that also accepts transactions and drops them.
start_outside() {
    launch outside python3 -B "$e2e/price_server.py"
    outside=$(text url outside.line)
}

quote() { # FILE USD
    printf '{"nusa":{"usd":%s}}' "$2" >"$1.new" && mv "$1.new" "$1"
}

# Prints a metric of the coordinator, without its prefix.
metric() { # NAME [VALIDATOR]
    local pattern=$'\n'"dsdn_$1${2:+\\{validator=\"${key[$2]}\"\\\}} ([0-9.]+)"
    [[ $(fetch "$http/metrics") =~ $pattern ]] && echo "${BASH_REMATCH[1]}"
}
metric_is() { # VALUE NAME [VALIDATOR]
    [ "$(metric "${@:2}")" = "$1" ] || { nap 0.2 && false; }
}

page_has() { # VALIDATOR PATH TEXT
    [[ $(fetch "http://127.0.0.1:${port[$1]}$2") = *"$3"* ]]
}

# The validator has just been killed.  Its jailing must come at its 17th miss, and cost 5 % of its stake of 200,000.
jailed_and_bought_out() { # VALIDATOR
    await metric_is 1 validator_jailed "$1" || fail "$1 is not jailed"
    metric_is 17 missed_blocks "$1" || fail "$1 was jailed after $(metric missed_blocks "$1") misses"
    row_is stake ".beneficiary == \"${key[$1]}\" and .amount == \"19000000000000\"" || fail "the slash: $(rows stake)"
    start_validator "$@"
    await page_has "$1" /ready JAILED || fail "$1 does not say that it is in jail"
    local before
    before=$(rows account | jq -r "select(.account == \"${key[$1]}\").balance")
    succeeds as "$1" unjail --yes
    await row_is account ".account == \"${key[$1]}\" and (.balance | tonumber) <= $((before - 900 * 100000000))" || fail "leaving jail was free"
    await metric_is 0 validator_jailed "$1" || fail "$1 does not become active again"
}
