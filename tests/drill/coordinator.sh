# shellcheck shell=bash disable=SC2154,SC2016
# coordinator.sh: events of Celestia and of a single coordinator, which runs on the machine $co.

co=co
set_up() {
    open_small_network --parameter attest_every=4 --parameter fork_window=100
    add_nodes node1
}

end_the_wait() { # REASON
    reaches $co.coordinator "dsdn_unready{reason=\"$1\"}" 1
    celestia Produce 110
}

restore_settings() { # MACHINE: gets the backup of /etc/dsdn
    must $co 'tar -cf /shared/settings.tar -C / etc/dsdn'
    boot "$1"
    must "$1" "tar -xf /shared/settings.tar -C /; echo DSDN_LISTEN=${ip[$1]}:15831 >>/etc/dsdn/coordinator.env"
}

event_celestia_is_unavailable() {
    must celestia 'systemctl stop dsdn-devnet'
    alerts DsdnPrimaryAway $co.coordinator
    consult 1 $co connect
    must $co 'sed -i "s/.....\$/AAAAA/" /etc/dsdn/token; systemctl restart dsdn-coordinator'
    must celestia 'systemctl start dsdn-devnet'
    alerts DsdnChainStands node1.node
    consult 1 $co 401
    play 2 $co
    resolved $co.coordinator
}

event_batches_are_refused() {
    celestia Fault '{"kind":"refuse","method":"blob.Submit","value":5}'
    pay &
    local payment=$!
    alerts DsdnPostingFails $co.coordinator
    consult 1 $co "insufficient funds" SERVICE=dsdn-coordinator
    celestia Clear 0
    resolved $co.coordinator
    wait $payment
}

event_a_program_is_behind() {
    celestia Fault '{"kind":"latency","value":2000}'
    celestia Produce 4000
    alerts DsdnBehind $co.coordinator
    alerts DsdnStartIsSlow $co.coordinator
    consult 1 $co "the log is being read" INSTANCE="${instance[$co.coordinator]}"
    celestia Clear 0
    resolved $co.coordinator
}

event_the_chain_was_reset() {
    celestia Fault '{"kind":"stale_head","value":100000}'
    must $co 'systemctl restart dsdn-coordinator'
    alerts DsdnChainReset $co.coordinator
    must $co 'systemctl stop dsdn-coordinator'
    celestia Clear 0
    play 1 $co CELESTIA=http://celestia.lab:26658
    resolved $co.coordinator
}

event_a_backup_was_restored() {
    must $co 'systemctl stop dsdn-coordinator; cp -r /var/lib/dsdn-coordinator/ backup; systemctl start dsdn-coordinator'
    pay
    must $co 'systemctl stop dsdn-coordinator; cd /var/lib/private; rm -r dsdn-coordinator; mv ~/backup dsdn-coordinator'
    alerts DsdnDown $co.coordinator
    play 1 $co
    end_the_wait FRESH_LOCK
    resolved $co.coordinator
    pay
}

event_a_key_is_used_twice_or_stolen() {
    restore_settings clone
    must $co 'systemctl stop dsdn-coordinator; cp -r /var/lib/dsdn-coordinator/ /shared/data; systemctl start dsdn-coordinator'
    "$lab" cut clone $co,node1,laptop
    install_as a-program-that-you-started-by-hand clone DATA=/shared/data SERVICE=dsdn-coordinator
    configure clone coordinator 'DSDN_OPTIONS=--idle 2000'
    alerts DsdnKeyUsedTwice $co.coordinator
    play 1 clone SERVICE=dsdn-coordinator
    celestia Produce 110
    resolved $co.coordinator
    destroy clone
    pay
}

event_the_coordinators_machine_is_lost() {
    celestia Produce 1000 # Celestia will prune what came before
    for _ in 1 2 3 4; do  # and the nodes get a later checkpoint that is final and declared
        pay
        pay
        celestia Produce 110
    done
    pay
    restore_settings new
    must $co 'systemctl stop dsdn-coordinator'
    alerts DsdnDown $co.coordinator
    destroy $co
    co=new
    must celestia "sed -i 's/\$/ --keep 1200/' /etc/dsdn/devnet.env; systemctl restart dsdn-devnet"
    play 1 node1
    play 2 $co TICKET="$(grep -o '^dsdnticket.*' out)"
    add_target $co.coordinator "${ip[$co]}:15831"
    alerts DsdnWaitsForItsLock $co.coordinator
    end_the_wait FRESH_LOCK
    resolved $co.coordinator
    pay
}

# The last event: only the coordinator is built as a later release.
event_deploying_a_release() {
    await invites $co
    must laptop "dsdn pay $(at $co 'dsdn key /etc/dsdn/key') 10 --yes"
    destroy node1 # through which the laptop, with its old ticket, has reached the new coordinator
    celestia Info ''
    must $co "dsdn init --join $ticket; dsdn-validator decide upgrade $(newest_major).1.0 --height $(($(number head out) + 500)) --key /etc/dsdn/key --yes" DSDN_UNSAFE=1
    configure $co coordinator 'DSDN_OPTIONS=--idle 2000'
    celestia Produce 500
    await at $co 'journalctl -u dsdn-coordinator -n 30 | grep -q UPGRADE_REQUIRED' || fail "the coordinator does not ask for a release"
    alerts DsdnDown $co.coordinator
    install "$bin/next/dsdn-coordinator" shared
    must $co 'mount --bind /shared/dsdn-coordinator /usr/bin/dsdn-coordinator'
    play 1 $co SERVICE=dsdn-coordinator
    resolved $co.coordinator
    reaches $co.coordinator 'dsdn_batches_included_total > bool 0' 1
    destroy $co
}
