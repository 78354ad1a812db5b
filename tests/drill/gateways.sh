# shellcheck shell=bash disable=SC2154,SC2016
# gateways.sh: events of gateways, mirrors and links, and the drop-ins.

set_up() {
    open_small_network
    configure co coordinator COORDINATOR_RELAY_MBIT=off # or a closed port would do no harm
    add_nodes node1
    configure node1 node DSDN_NODE_COMPUTE=1
    boot web
    configure web ingress "DSDN_JOIN=$ticket" DSDN_INGRESS_RELAY_MBIT=off
    watch web.gateway
}

event_a_program_is_down() {
    must web 'systemctl stop dsdn-ingress'
    alerts DsdnDown web.gateway
    consult 1 web "inactive (dead)" SERVICE=dsdn-ingress
    play 2 web SERVICE=dsdn-ingress
    resolved web.gateway
}

event_a_node_is_unreachable() {
    close_port node1 'ct state new'
    must node1 'systemctl restart dsdn-node'
    alerts DsdnUnreachable node1.node
    consult 1 node1 "${ip[node1]}:45831"
    open_ports node1
    play 2 node1
    resolved node1.node
}

event_the_network_is_partitioned() {
    "$lab" cut web co,node1
    alerts DsdnPartitioned web.gateway
    has 'ALERTS{alertname="DsdnNotReady",target="web.gateway"}' || fail "no DsdnNotReady"
    consult 1 web "State: partitioned" SERVICE=dsdn-ingress
    "$lab" heal
    play 2 web SERVICE=dsdn-ingress PEER="${ip[node1]}:45831"
    resolved web.gateway
}

# Sixty requests from each of 15 clients of a proxy.
requests_are_refused() {
    local client
    for client in {1..15}; do
        curl -s -o /dev/null -w '%{http_code}\n' -H "X-Forwarded-For: 12.0.$client.1" "http://${instance[web.gateway]}/object/$(printf %062d 0)[10-69]"
    done >statuses
    file_has 429 statuses
}

event_a_gateway_is_overloaded() {
    requests_are_refused || fail "no request is refused: $(sort -u statuses)"
    alerts DsdnGatewayFlooded web.gateway
    play 1 web
    resolved web.gateway
    ! requests_are_refused || fail "requests are still refused"
}

# A buyer gets tokens from the operator, who declares that while the workload waits for the node.
event_self_dealing_is_suspected() {
    local buyer
    wat2wasm -o shared/nothing.wasm - <<<'(module (memory (export "memory") 1) (func (export "_start")))'
    buyer=$(at web 'dsdn keys make' 2>err)
    jq -n --arg a "$wallet" --arg b "$buyer" '{type: "WalletAffinityDeclared", payload: {$a, $b, kind: 2, evidence: $a, b_sig: null}}' >shared/related.json
    must laptop "dsdn pay $buyer 200 --yes"
    must web "dsdn init --join $ticket; dsdn run --public /shared/nothing.wasm" # which stores the program
    must node1 'systemctl kill --signal STOP dsdn-node'
    must web 'dsdn run --public /shared/nothing.wasm --no-wait'
    must laptop 'dsdn send /shared/related.json'
    must node1 'systemctl kill --signal CONT dsdn-node'
    alerts DsdnSelfDealingSuspected
    consult 1 co large_transfer SERVICE=dsdn-coordinator
    resolved co.coordinator
}

event_a_mirror_cannot_write() {
    boot mirror
    configure mirror mirror "DSDN_JOIN=$ticket" DSDN_MIRROR_NATS=nats://127.0.0.1:4222
    watch mirror.mirror
    alerts DsdnMirrorFails mirror.mirror
    consult 1 mirror "cannot connect to the NATS server"
    must mirror 'systemd-run nats-server --jetstream --addr 127.0.0.1'
    resolved mirror.mirror
    destroy mirror
}

event_an_s3_gateway_cannot_commit() {
    local put='curl -fsS -X PUT --aws-sigv4 aws:amz:us-east-1:s3 -u $AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY -H x-amz-content-sha256:UNSIGNED-PAYLOAD'
    must laptop 'dsdn s3 key add drill --data /shared/s3 >/shared/access'
    must web 'mv /shared/s3 /var/lib/dsdn-s3; systemctl enable --now dsdn-s3'
    watch web.s3 DSDN_S3_PROXY=1 DSDN_ADMIN_FROM=any DSDN_S3_COPIES=1 DSDN_S3_COMMIT_EVERY=1
    reaches web.s3 dsdn_ready 1
    must web ". /shared/access; $put ${instance[web.s3]}/photos"
    must laptop 'dsdn rent auto off' # or the gateway would draw what it lacks from this account
    configure web s3 DSDN_S3_GAS_PRICE=20000
    reaches web.s3 dsdn_s3_serving 1
    writes() { at web ". /shared/access; $put -d text ${instance[web.s3]}/photos/a" >out 2>&1; }
    ! writes || fail "the space can pay"
    alerts DsdnS3CannotPay web.s3
    play 1 laptop TOKENS=50000
    await writes || fail "the write is still refused: $(cat out)"
    resolved web.s3
    must web 'systemctl stop dsdn-s3'
    rm monitoring/targets/web.s3.yml
}

event_drop_ins() {
    openssl req -x509 -newkey ed25519 -nodes -subj /CN=web.lab -keyout shared/sites.key -out shared/sites.pem 2>/dev/null
    rm monitoring/targets/web.gateway.yml
    must web 'cp /shared/sites.* .'
    install_as https-and-port-443 web
    install_as state-on-another-disk web SERVICE=dsdn-ingress
    await curl -sfo out --cacert shared/sites.pem https://web.lab/ready || fail "the gateway is not ready on port 443"
    must web 'grep /srv/dsdn-ingress/ /proc/$(systemctl show --value -p MainPID dsdn-ingress)/maps'
    must node1 'install -D -m 644 -t /etc/systemd/system/dsdn-node.service.d /usr/share/dsdn/drop-ins/gpu.conf'
    configure node1 node
}

event_a_bootstrap_node() {
    boot seed
    configure seed node "DSDN_JOIN=$ticket" DSDN_NODE_MODE=bootstrap
    await on seed curl -sfo page 127.0.0.1:45831/metrics || fail "the bootstrap node does not answer"
    check_metrics "bootstrap node" page
    destroy seed
}
