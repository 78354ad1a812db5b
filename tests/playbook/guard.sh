# shellcheck shell=bash disable=SC2154
# No host is restarted while another does not answer.

processes >before
shut_out_laptop v4 45831
edit_inventory 's/--idle 10000/--idle 20000/'
is_refused "v4.lab:45831 does not answer" "-e dsdn_patience=30"
processes | diff before - || fail "a host was restarted"
edit_inventory 's/--idle 20000/--idle 10000/'
let_in_laptop v4
