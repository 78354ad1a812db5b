# shellcheck shell=bash disable=SC2154,SC2016
# committee.sh: events of a network with four validator hosts, whose Celestia node needs no token.

members=(v1 v2 v3 v4)
set_up() {
    local name key seats='' quorum='' ceremonies=()
    start_celestia --skip-auth
    boot "${members[@]}"
    for name in "${members[@]}"; do
        key=$(at "$name" 'dsdn key validator.key')
        seats+=" --member $key@${ip[$name]}:45831" quorum+=,${ip[$name]}:45860
    done
    for name in "${members[@]}"; do
        must "$name" "dsdn-coordinator ceremony --key validator.key --share share -o committee.json $seats" &
        ceremonies+=($!)
    done
    wait "${ceremonies[@]}"
    must v1 "dsdn-coordinator init --network drill --profile mainnet --committee committee.json --account $wallet=rest \
        --da '$da' --parameter max_validators=5 --parameter ceremony_ms=40000 --parameter handoff_ms=20000 --parameter validator_epoch_ms=10000 --parameter complaint_ms=5000 ${short_waits[*]} -o /shared/genesis.json" DSDN_UNSAFE=1
    for name in "${members[@]}"; do
        must "$name" 'cp /shared/{genesis.json,token.write} .'
        install_as with-two-daemons "$name" QUORUM="quorum:${quorum#,}" CELESTIA="$url"
        must "$name" 'rm /etc/dsdn/token'
    done
    join_wallet v1
    pay
    for name in "${members[@]}"; do
        must laptop "dsdn delegate $(at "$name" 'dsdn key validator.key') 10000000 --yes"
        must "$name" 'sed -i "s/--fallback/--idle 5000 &/" /etc/dsdn/coordinator.env'
        watch "$name.coordinator"
        watch "$name.validator" "DSDN_COORDINATOR_URL=http://${instance[$name.coordinator]}"
    done
}

event_committee_members_are_unavailable() {
    must v4 'systemctl stop dsdn-coordinator dsdn-validator'
    alerts DsdnMemberOffline v1.coordinator
    alerts DsdnNoSpareMember v1.coordinator
    pay
    must v3 'systemctl stop dsdn-coordinator'
    alerts DsdnMembersAway v1.coordinator
    consult 1 v1 '"present": false' INSTANCE="${instance[v1.coordinator]}"
    play 2 v3
    play 2 v4
    resolved v1.coordinator
    pay
}

event_the_network_has_no_margin() {
    must v3 'systemctl stop dsdn-validator'
    alerts DsdnNoMargin v1.coordinator
    consult 1 laptop 'can lose no host'
    must v3 'systemctl start dsdn-validator'
    resolved v1.coordinator
}

event_a_small_stake_could_stop_the_network() {
    must laptop "dsdn undelegate $(at v4 'dsdn key validator.key') all --yes"
    alerts DsdnStakeTooCheap v1.coordinator
    consult 1 laptop 'dsdn delegate'
    must laptop "$(grep -m1 'dsdn delegate' out) --yes"
    resolved v1.coordinator
}

event_fallback_is_at_risk() {
    must v2 'systemctl stop dsdn-validator'
    alerts DsdnFallbackMemberAbsent v1.coordinator
    consult 1 v1 '"trouble": "' INSTANCE="${instance[v1.coordinator]}"
    must v2 'systemctl start dsdn-validator'
    resolved v1.coordinator
}

event_the_sequencer_is_overdue() {
    must laptop "dsdn pay $(at v2 'dsdn key validator.key') 50000 --yes"
    must v2 "dsdn init --join $ticket; dsdn validator unstake all --key validator.key --yes"
    alerts DsdnSequencerOverdue v1.validator
    play 1 v2 TOKENS=50000
    resolved v1.validator
}

event_a_validator_does_not_sign() {
    local key
    boot v5
    key=$(at v5 'cp /shared/genesis.json /etc/dsdn; dsdn key /etc/dsdn/validator.key')
    configure v5 validator "DSDN_DA=$url" "DSDN_JOIN=$ticket" "DSDN_VALIDATOR_HTTP=${ip[v5]}:15861"
    add_target v5.validator "${ip[v5]}:15861"
    alerts DsdnValidatorCannotSign v5.validator
    consult 1 v5 "$key" SERVICE=dsdn-validator
    must laptop "dsdn pay $key 51000 --yes"
    must v5 "dsdn init --join $ticket; dsdn validator stake 50000 --key /etc/dsdn/validator.key --yes"
    resolved v5.validator
    fetch "http://${instance[v5.validator]}/metrics" >page
    check_metrics "joined validator" page
}

# test_s3_gateway.sh and test_names.sh do the same for the rules about S3 and rent.
event_metrics_of_the_rules() {
    add_nodes node1
    boot web
    configure web ingress "DSDN_JOIN=$ticket"
    watch web.gateway
    # test_s3_gateway.sh and test_ledger_queries.sh check the metrics of their programs.
    grep -oh 'dsdn_[a-z_0-9]*' monitoring/{{dsdn,slo}.rules.yml,grafana.json} | grep -v -e _s3_ -e ^dsdn_ledger_ | sort -u >used
    [ "$(wc -l <used)" -gt 30 ] || fail "the rules use no metrics"
    all_are_known() {
        local target
        nap 1
        for target in v1.{coordinator,validator} node1.node web.gateway; do fetch "http://${instance[$target]}/metrics"; done |
            awk '$2 == "TYPE" { print $3 ($4 == "counter" ? "_total" : "") }' >names
        ! grep -vxFf names used >unknown
    }
    await all_are_known || fail "no program has $(xargs <unknown)"
}
