# shellcheck shell=bash disable=SC2154
# In the end Prometheus reads every machine, and no alert is pending or firing.

ask_prometheus() { # QUERY: prints the labels of its results
    nap 2
    on gateway curl -sf http://127.0.0.1:9090/api/v1/query --data-urlencode "query=$1" | jq -ce '[.data.result[].metric]'
}
# Four good scrapes of each machine mean that the rules have seen them all.
is_quiet() {
    [ "$(ask_prometheus "count(dsdn_ready == 1 and sum_over_time(dsdn_ready[2m]) >= 4) == ${#servers[@]}")" = '[{}]' ] &&
        [ "$(on gateway curl -sf http://127.0.0.1:9090/api/v1/alerts | jq -c .data.alerts)" = '[]' ]
}
await is_quiet || fail "alerts: $(ask_prometheus ALERTS); not ready: $(ask_prometheus 'dsdn_unready == 1 or up == 0')"
