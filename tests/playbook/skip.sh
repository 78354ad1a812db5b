# shellcheck shell=bash disable=SC2154
# A storage node without SSH is skipped and named, and the run does the rest.  A validator without SSH ends the run.

does "echo old >ticket; touch -d '8 days ago' ticket"
shut_out_laptop node1 22
shut_out_laptop v3 22
is_refused "could not log in to or look at v3.lab."
does "grep -x old ticket"

let_in_laptop v3
is_refused "could not log in or look at them: node1.lab."
says "PLAY [Watch the network]"
does "grep -c ^dsdnticket ticket"
let_in_laptop node1
