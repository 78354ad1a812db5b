# shellcheck shell=bash disable=SC2154,SC2034
# owner.sh: what the owner does on the laptop.  The output of the last command is in `out`, and all that may be sent to others in `printed`.

page=$tests/../docs/guide/pilot.md
# Each secret of the inventory has the marker.  The receiver's token also has characters that Jinja, JSON and YAML treat specially.
marker=MARKER
sudo_password=sudo-$marker-1 hook_path=/hooks/$marker-of-the-path hook_token='to{#ken "'$marker'" {{ .x }}'

laptop() { # COMMAND [NAME=VALUE...]
    local status=0
    at laptop 'cd ~/pilot; exec setpriv --reuid owner --regid owner --init-groups bash -ec "$COMMAND"' "COMMAND=$1" \
        HOME=/home/owner LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive "${@:2}" >out 2>&1 || status=$?
    [[ $1 != *@(ansible-playbook|launch-check|report.txt)* ]] || cat out >>printed
    return $status
}
does() { laptop "$@" || fail "$1: $(tail -n 40 out)"; }
command_with() { grep -m 1 -F -- "$1" "$page" | sed 's/^laptop\$ //'; } # TEXT: the page's first command that has it
play() { does "$(command_with "ansible/$1.yml") ${2:-}" && echo "$SECONDS s: $1.yml ${2:-}"; } # PLAYBOOK OPTIONS
is_refused() { # TEXT [OPTIONS]
    ! laptop "$(command_with ansible/pilot.yml) ${2:-}" || fail "the playbook has passed in spite of \"$1\""
    grep -qF -- "$1" out || fail "no \"$1\": $(tail -n 40 out)"
}
edit_inventory() { does 'sed -i "$EDIT" inventory.yml' "EDIT=$1"; } # SED_SCRIPT
processes() {
    local name
    for name in "${servers[@]}"; do at "$name" "echo $name \$(systemctl show -p InvocationID --value 'dsdn-*')"; done
}
