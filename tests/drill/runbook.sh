# shellcheck shell=bash disable=SC2154,SC2034
# runbook.sh: Prometheus, and the steps of the runbook's $section.  A target is MACHINE.ROLE, such as node1.node.

runbook=MAINNET_OPERATIONS.md
declare -A instance=()

# ---- the manual ----

section_text() { # PAGE ANCHOR
    awk -v anchor="$2" '/^#+ / { title = tolower($0); sub(/^#+ /, "", title); gsub(/[^a-z0-9 -]/, "", title); gsub(/ /, "-", title); next }
                        title == anchor' "$tests/../docs/$1"
}

commands() { # PAGE ANCHOR NUMBER: that block of commands
    section_text "$1" "$2" | awk -v wanted="$3" '/^```$/ { inside = 0 } inside; /^```sh$/ { inside = ++n == wanted }' | grep . ||
        fail "$1#$2 has no block $3" >&2
}

install_as() { # ANCHOR MACHINE [NAME=VALUE...]: follows that section of the page on services
    must "$2" "set -u; $(commands reference/systemd.md "$1" 1)" "${@:3}"
}

# ---- Prometheus ----

# The shipped files, with seconds in place of minutes and hours.
start_prometheus() {
    cp -r package/share/dsdn/monitoring . && mkdir monitoring/targets
    sed -i 's/ for: .*/ for: 0s/; s/\[[0-9]*[mh]\]/[20s]/' monitoring/{dsdn,chain,s3}.rules.yml
    sed -i '/targets:/d; s/scrape_interval: .*/scrape_interval: 2s/; s|static_configs:|file_sd_configs: [{files: ["targets/*.yml"], refresh_interval: 5s}]|
            1i global: {evaluation_interval: 2s}' monitoring/prometheus.yml
    prometheus --config.file=monitoring/prometheus.yml --storage.tsdb.path=tsdb --web.listen-address=127.0.0.1:9090 >prometheus.log 2>&1 &
    pids[prometheus]=$!
}

ask() { # QUERY: into the file `answer`
    nap 0.5
    fetch -f "http://127.0.0.1:9090/api/v1/query?query=${1// /+}" >answer
}
has() { ask "$1" && file_has '"value":' answer; }
has_no() { ask "$1" && file_has '"result":[]' answer; }
firing() { ask 'ALERTS{slo=""}' && jq -r '.data.result[].metric | "\(.alertname) \(.target) \(.reason)"' answer; }

# watch TARGET [LINE...]: checks the page at the shipped address, and then opens it to Prometheus as the runbook says.
watch() {
    local machine=${1%.*} role=${1#*.} default file variable
    IFS='`' read -r _ _ _ default _ file _ variable _ < <(section_text $runbook alerts | grep "^| \`$role\`")
    says "[\"$default\"], labels: {role: $role}" package/share/dsdn/monitoring/prometheus.yml
    await on "$machine" curl -sfo "$role.metrics" "http://$default/metrics" || fail "$1 does not answer at $default"
    check_metrics "$role" "$role.metrics"
    configure "$machine" "${file%.env}" "$variable=${ip[$machine]}:1${default#*:4}" "${@:2}"
    add_target "$1" "${ip[$machine]}:1${default#*:4}"
}

add_target() { # TARGET ADDRESS
    instance[$1]=$2
    echo "- {targets: ['$2'], labels: {role: ${1#*.}, target: $1}}" >"monitoring/targets/$1.yml"
}

# reaches TARGET EXPRESSION VALUE: in a scrape that begins after this call.
reaches() {
    await has "($2) == $3 and on (target) timestamp(up{target=\"$1\"}) > ${EPOCHREALTIME/,/.}" ||
        fail "$2 of $1 does not become $3: $(fetch "http://${instance[$1]}/ready")"
}

is_healthy() {
    local targets=(monitoring/targets/*)
    [ -e "${targets[0]}" ] || return 0
    await has "count(dsdn_ready == 1) == ${#targets[@]} unless count(ALERTS{slo=\"\"})" || fail "the network is not healthy: $(firing)"
}

# ---- the steps of an event ----

alerts() { # ALERT [TARGET]: it fires, and the section names it
    local query="ALERTS{alertname=\"$1\",target=\"${2:-}\"}"
    section_text $runbook "$section" | grep -qw "$1" || fail "the section does not name $1"
    await has "$query" || fail "no alert $*, only: $(firing)"
    raised+=("$query")
}

play() { # NUMBER MACHINE [NAME=VALUE...]: every command of that block succeeds
    must "$2" "set -u -o pipefail; $(confirmed "$(commands $runbook "$section" "$1")")" "${@:3}"
    played[$1]=1
}

# consult NUMBER MACHINE TEXT [NAME=VALUE...]: the commands show the text.  They may report the fault in their status, but no usage error.
consult() {
    local script
    script="set -u +e; trap 'case \$? in 1 | 127) exit 1; esac' ERR; $(commands $runbook "$section" "$1")"$'\n:'
    shows() { must "$2" "$script" "${@:4}" && file_has "$3" out || ! nap 1; }
    await shows "$@" || fail "block $1 does not show \"$3\": $(cat out)"
    played[$1]=1
}

resolved() { # TARGET: the section's signals appear, and its alerts end
    local expression value query
    # shellcheck disable=SC2016
    while IFS='`' read -r _ expression value; do reaches "$1" "$expression" "${value# is }"; done \
        < <(section_text $runbook "$section" | sed -n '/^\*\*Resolved/,$p' | grep -o '`[^`]*` is [0-9]')
    for query in "${raised[@]}"; do await has_no "$query" || fail "$query does not end"; done
    is_resolved=1
}

# An event without a section checks a set-up of the page on services.
run_event() {
    local raised=() played=() is_resolved='' blocks
    "event_${section//-/_}"
    blocks=$(section_text $runbook "$section" | grep -c '^```sh') || return 0
    [[ ${#raised[@]} != 0 && ${#played[@]} = "$blocks" && $is_resolved ]] || fail "the event leaves out an alert, a command or the signal"
}
