# shellcheck shell=bash disable=SC2154
# The playbook does not pass again until the founders have named the publisher.  Then each zone has a recommended operator of its own,
# and the customers' note names them all.

# shellcheck source=tests/e2e/manual.sh
. "$tests/e2e/manual.sh"

is_refused "dsdn image delegate dsdn1"
does "dsdn address"
wallet=$(<out)
for n in 1 2; do
    install -D -m 644 "founder$n.key" "shared/founder$n/founder.key"
    does "install -D -m 600 -t ~/founder$n /shared/founder$n/founder.key; HOME=~/founder$n; $(block guide/pilot "Let the nodes run images" sh)" \
        "WALLET=$wallet"
done
play pilot

does "dsdn market workers --json 2>/dev/null"
jq -e --argjson cnt ${#nodes[@]} '.details.list | all(.recommended and .images) and (map(.operator) | unique | length) == $cnt' out >/dev/null ||
    fail "the nodes are not those of ${#nodes[@]} recommended operators: $(<out)"
does 'dsdn stake --json 2>/dev/null | jq -e "all(.details.stakes[]; .amount == \"0\")"'
for name in "${nodes[@]}"; do does "grep -F \$(dsdn address --key ~/.dsdn/operators/$name.lab.key) welcome.txt"; done
does "! grep -F $wallet welcome.txt"
