#!/bin/bash
# The playbook's first play names each slip in an inventory, and shows no secret.  Settings arrive as they were written, the report leaves
# the secrets out, and the servers' variables do not reach the owner's machine.  No server is needed: `ssh` is a script.
# usage: test_playbook_inventory.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs ansible-playbook
work=$(in_memory)
trap clean_up EXIT
cp -r "$tests_folder/../packaging/ansible" "$work/playbooks" && cd "$work" && mkdir bin || exit 1
export HOME=$work PATH=$work/bin:$PATH LC_ALL=C.UTF-8 ANSIBLE_NOCOLOR=1 ANSIBLE_LOG_PATH=$work/ansible.log HOOK_KEY=MARKER-of-the-environment
unset DSDN_HOME

play() { ansible-playbook -i "$1" "playbooks/$2.yml" "${@:3}" >out 2>&1; } # INVENTORY PLAYBOOK OPTION...
is_refused() { # INVENTORY PLAYBOOK OPTION...
    ! play "$@" || fail "$* has ended with 0"
    ! grep -F MARKER out || fail "$* shows a secret"
}
key() { printf "%064d" "$1"; }

cat >good.yml <<END
all:
  vars:
    ansible_user: admin
    ansible_become: true
    ansible_become_password: sudo-MARKER
    dsdn_network: trial
    dsdn_profile: pilot
    dsdn_founders: ["$(key 1)", "$(key 2)", "$(key 3)"]
    dsdn_celestia_network: mocha
    dsdn_celestia_options: |
      --core.ip 192.0.2.1
      --core.tls
    dsdn_create_options:
    vault_bot: "123:MARKER-of-the-bot"
    dsdn_alert_receiver:
      email_configs: [{to: owner@pilot.test, auth_password: 'p{#é "MARKER" #}\\ &', text: "🔥 {{ .Status }}", html: "{{ if .Alerts }}!{{ end }}"}]
      telegram_configs: [{bot_token: "{{ vault_bot }}", chat_id: 1}]
      webhook_configs: [{url: "https://hooks.test/MARKER-of-the-path?key={{ lookup('env', 'HOOK_KEY') }}"}]
validators:
  hosts:
    v1.test: {dsdn_options: '--history-from https://me:MARKER-of-a-url@history.test --name "\$a %b"'}
    v2.test:
    v3.test:
    v4.test: null
gateways:
  hosts:
    gateway.test:
  vars: {dsdn_options: '--token "in quotes, MARKER"'}
END

# ---- files that Ansible reads in part, or not at all ----
sed 's/^    v2/\tv2/' good.yml >tab.yml
is_refused tab.yml pilot
says "tab.yml, line 22: this is not YAML"
sed 's/sudo-MARKER/!MARKER/; s/v2.test:/& --zone MARKER/; s/v4.test/v3.test/; s/chat_id: 1/&, password: a,MARKER/; $a nodes:\n  host:\n    node1.test:' good.yml >skipped.yml
is_refused skipped.yml report
says "line 5: a value that begins with ! needs quotes"
says "line 17: a name has no value"
says "line 22: expected the machine's settings"
says "line 24: v3.test is there twice"
says "line 30: a group has only hosts, vars and children, but not host"
is_refused absent.yml celestia
says "There is no file $work/absent.yml"

# ---- names, types and places ----
sed 's/dsdn_create_options:/dsdn_create_option: --parameter a=1/
     s/dsdn_network: .*/dsdn_network: 2027/
     /dsdn_profile/d
     s/sudo-MARKER/"{#MARKER"/
     s/bot_token: "[^"]*"/bot_token: 0123/
     s/v2.test:/& {dsdn_celestia_endpoints: [grpc.test], role: validator, dsdn_options: [--zone, a]}/
     s/v3.test:/& {dsdn_celestia_network: arabica, dsdn_options: –-idle 1}/
     s/gateway.test:/& {dsdn_celestia_options: --core.tls}/
     $a node:\n  hosts:\n    node1.test:\nspare:\n  hosts:\n    localhost:\n    v4.test:' good.yml >slips.yml
mkdir beside && mv slips.yml beside && mkdir beside/group_vars && echo 'dsdn_patience: soon' >beside/group_vars/validators.yml
is_refused beside/slips.yml test-alert -e ansible_become=true -e dsdn_force=ture
for fault in "dsdn_create_option in the group all is not a setting. Do you mean dsdn_create_options?" \
    "dsdn_network in the group all must be one line of text" "dsdn_profile is missing" "ansible_become_password in the group all has {{" \
    "needs quotes around the value of bot_token" "role of v2.test is not a setting" "dsdn_options of v2.test must be text" \
    "dsdn_celestia_network of v3.test has one value for the whole network" "dsdn_options of v3.test must begin with an option" \
    "dsdn_celestia_options of gateway.test has an effect only in validators and spare" "node1.test must be in exactly one of the groups" \
    "dsdn_celestia_endpoints of v2.test has an entry that is not HOST:PORT" "v2.test needs either dsdn_celestia_endpoints, or --core.ip" \
    "v4.test must be in exactly one of the groups" "localhost needs its public DNS name" "dsdn_patience in the group validators must be a whole number" \
    "ansible_become on the command line would also apply to this machine" "dsdn_force on the command line must be true or false"; do
    says "$fault"
done

sed 's/"{{ vault_bot }}"/"{{ bot }}"/; s/v2.test:/& {dsdn_alert_receiver: {webhok_configs: [{url: MARKER}]}}/' good.yml >receivers.yml
is_refused receivers.yml check
says "has Jinja in bot_token, which is not expanded"
says "has webhok_configs, which Alertmanager does not know"

# ---- options that would make a run do nothing ----
for option in "--limit v1.test" "--skip-tags all"; do
    # shellcheck disable=SC2086
    is_refused good.yml celestia $option
    says "takes no ${option% *}"
done

# ---- each machine is silent, and SSH's message quotes the secrets as programs do ----
cat >bin/ssh <<'END'
#!/bin/sh
cat >&2 <<'TEXT'
Post "https://api.test/bot123:MARKER-of-the-bot/send" bot123%3AMARKER-of-the-bot sudo-MARKER me:MARKER-of-a-url
https://operator:MARKER-of-a-machine@celestia.test --token in quotes, MARKER
p{#é "MARKER" #}\ & "p{#\u00e9 \"MARKER\" #}\\ \u0026" /MARKER-of-the-path MARKER-of-the-environment `123:MARKER...`
dsdninvitemarkermarkermarkermarker dsdnticketmarkermarkermarkermarker eyJhbGci.MARKER.MARKER for owner@pilot.test
TEXT
exit 255
END
printf '#!/bin/sh\ntouch %s/sudo-was-run\nexit 1\n' "$work" >bin/sudo
printf '#!/bin/sh\n' >bin/dsdn
chmod +x bin/*
cat >playbooks/show.yml <<'END'
- import_playbook: report.yml
- hosts: v1.test
  gather_facts: false
  tasks:
    - copy: {content: "{{ lookup('template', item + '.j2') }}", dest: "{{ inventory_dir }}/{{ item }}"}
      loop: [celestia.env, service.env, alertmanager.yml]
      delegate_to: localhost
END
ANSIBLE_BECOME_ALLOW_SAME_USER=1 play good.yml show -vvv || fail "no report: $(tail -n 20 out)"
says "(secret) for owner@pilot.test" report.txt
! grep -i marker out report.txt ansible.log || fail "the lines above have a secret"
[ ! -e sudo-was-run ] || fail "the playbook has used sudo on the owner's machine"
says 'DSDN_OPTIONS="--core.ip 192.0.2.1 --core.tls"' celestia.env
# shellcheck disable=SC1091
[[ $(. ./service.env && echo "$DSDN_OPTIONS") = *'history.test --name "$a %b"' ]] || fail "a shell reads other options: $(cat service.env)"
for value in '"p{#é \"MARKER\" #}\\ &"' '"🔥 {{ .Status }}"' '"123:MARKER-of-the-bot"' '?key=MARKER-of-the-environment"'; do
    says "$value" alertmanager.yml
done
