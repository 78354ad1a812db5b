# shellcheck shell=bash disable=SC2154
# old_layout.sh: takes machines back to what the playbook of release 0.5.0 wrote, which is in tests/released/pilot-0.5.0.

keys_of() { at "$1" 'cat /var/lib/dsdn-*/key /var/lib/dsdn-celestia/token.write 2>/dev/null | sha256sum'; } # MACHINE
declare -gA old_keys

make_old() { # MACHINE...
    local name
    cp -r "$tests/released/pilot-0.5.0" shared
    for name; do
        old_keys[$name]=$(keys_of "$name")
        must "$name" 'cd /etc/systemd/system
            service=$(basename dsdn-*.service.d .service.d) settings=/etc/dsdn/${service#dsdn-}.env
            sed "s/WATCHER/$WATCHER/" /shared/pilot-0.5.0/$service.conf >$service.service.d/playbook.conf
            sed -i "/^# BEGIN of the playbook/,/^# END of the playbook/d" $settings
            echo DSDN_LANGUAGE=en >>$settings # a line of the operator
            if [ $service = dsdn-host ]; then
                systemctl disable dsdn-celestia
                rm /usr/lib/systemd/system/dsdn-celestia.service /etc/dsdn/{celestia.env,token}
                sed "s/--core.ip [^ ]*/--core.ip 11.0.0.1/" /shared/pilot-0.5.0/dsdn-celestia.service >dsdn-celestia.service
                systemctl enable dsdn-celestia
                systemctl restart dsdn-celestia
            fi
            systemctl daemon-reload
            systemctl restart $service' "WATCHER=${ip[gateway]}"
    done
}

check_moved() { # MACHINE...
    local name
    for name; do
        [ "$(keys_of "$name")" = "${old_keys[$name]}" ] || fail "$name has other keys after the move"
        must "$name" 'cd /etc/systemd/system
            service=$(basename dsdn-*.service.d .service.d) settings=/etc/dsdn/${service#dsdn-}.env
            [ -z "$(grep -e =DSDN_ -e LoadCredential $service.service.d/playbook.conf)" ]
            grep ^DSDN_OPTIONS= $settings
            tail -n 1 $settings | grep -x DSDN_LANGUAGE=en
            [ $service = dsdn-host ] || exit 0
            cmp /etc/dsdn/token /var/lib/dsdn-celestia/token.write
            [ ! -e dsdn-celestia.service ]
            [ "$(realpath multi-user.target.wants/dsdn-celestia.service)" = /usr/lib/systemd/system/dsdn-celestia.service ]
            systemctl is-active dsdn-celestia'
    done
}
