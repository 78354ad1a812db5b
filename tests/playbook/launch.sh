# shellcheck shell=bash disable=SC2154
# The rest of the page: a user, an audit, and an alert that reaches the receiver with its secrets unchanged.

does "/usr/share/dsdn/launch-check --inventory inventory.yml --yes"
cat out
says "passed "
says DsdnTest alerts
says "$hook_path Bearer $hook_token " alerts
