# shellcheck shell=bash disable=SC2154
# keep_up.sh: with KEEP_UP=FOLDER, the machines stay up after the last part or a failure, and the test runs what `tell` sends it.

exec {own_output}>&1

# A failure calls this again.  It returns when nobody has sent anything for five minutes.
keep_up() {
    local command commands
    [[ -n ${KEEP_UP:-} && $BASHPID = "$$" ]] || return 0
    mkdir -p "$KEEP_UP"
    [ -p "$KEEP_UP/commands" ] || mkfifo "$KEEP_UP/commands"
    exec {commands}<>"$KEEP_UP/commands" 1>&"$own_output" 2>&1
    echo "the machines stay up; use: tests/playbook/tell $KEEP_UP COMMAND"
    set +u # a slip in a command would end the test
    while rm -f "$KEEP_UP/busy" && read -rd '' -t 300 -u "$commands" command; do
        rm -f "$KEEP_UP/failed"
        exec >>"$KEEP_UP/output" 2>&1
        eval "$command"
        exec 1>&"$own_output" 2>&1
    done
}

refresh() { cp -r "$tests/../packaging/ansible" "$(files_of laptop)/usr/share/dsdn"; }
