# shellcheck shell=bash disable=SC2154,SC2034
# "If a validator is lost": the spare takes its place, and a new machine becomes the spare, with the founders' consent.

destroy v1
does "$(command_with 'dsdn-host replace')" LOST=v1.lab SPARE=spare.lab
says "protected again"

rent spare2
validators=(spare v2 v3 v4) servers=(gateway "${nodes[@]}" spare2 spare v2 v3 v4)
edit_inventory 's/^    spare\.lab:/    spare2.lab:/; t; s/^    v1\.lab:/    spare.lab:/'
play celestia

# The wallet prints the invitation to the owner, and waits in another terminal.
does "(dsdn-host add --spare spare2.lab --approver ${founders[1]} --approver ${founders[2]} && echo added || echo failed) >add.out 2>&1 &"
wallet_says() { await file_has "$1" "$(files_of laptop)/home/owner/pilot/add.out" || fail "dsdn-host add does not say \"$1\""; } # TEXT
wallet_says dsdninvite

# The playbook waits for the new host, so the founders sign meanwhile.
cp founder[12].key shared && chmod a+r shared/founder[12].key
does 'install -m 600 /shared/founder[12].key .
    (until request=$(sed -n "s/^request //p" add.out | grep .); do sleep 1; done
     for n in 1 2; do dsdn approve "$request" --key founder$n.key --yes; done
     dsdn send "$request") >founders.out 2>&1 &'
play pilot
has_ended() { laptop "grep -xE 'added|failed' add.out"; }
await has_ended
does "grep -v dsdninvite add.out | grep -v ^ticket; grep -x added add.out"
says "the spare is ready"
