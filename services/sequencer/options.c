#include "services/sequencer/options.h"

#include "net/http.h"
#include "services/host/p2p/peering.h"

#include <string.h>

int options_check_for_ledger(const struct coordinator_options *o, struct dsdn_error *error)
{
    const char *name = o->committee || o->share || o->seat                              ? "a committee"
                       : o->host.fallback || o->drill_s || (o->api && o->api->fallback) ? "fallback layers"
                       : o->host.peering.join || o->host.peering.listen || peering_has_settings(o->host.data)
                           ? "a peer network"
                       : o->faucet_key       ? "a faucet"
                       : o->host.coordinator ? "other coordinators"
                                             : nullptr;
    return name ? dsdn_fail(error, DSDN_E_USAGE,
                            "the coordinator of a ledger is a single sequencer, and cannot have %s", name)
                : DSDN_OK;
}

int options_check_for_network(const struct coordinator_options *o, struct dsdn_error *error)
{
    if (o->standby || o->take_over)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--standby and --take-over are for a ledger; a storage network has `dsdn-coordinator rotate-key`");
    if (o->api_token_file) return dsdn_fail(error, DSDN_E_USAGE, "--api-token-file is for a ledger");
    if (o->adopt_approvers) return dsdn_fail(error, DSDN_E_USAGE, "--adopt-approvers is for a ledger");
    if (o->read_only) return dsdn_fail(error, DSDN_E_USAGE, "--read-only is for a ledger");
    if (o->adopt_references)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--adopt-references is for a ledger; a storage network gets references with protocol 8.0.0");
    if (o->standby_address || o->standby_listen || o->take_over_after_s)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--standby-address, --standby-listen and --take-over-after are for a ledger");
    if (o->priority_keys.len || o->batch_fuel || o->has_daily_cost)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--priority-key, --batch-fuel and --daily-cost are for a ledger; a storage network has fees");
    return o->preconfirm_alone ? dsdn_fail(error, DSDN_E_USAGE, "--preconfirm-alone is for a ledger")
                               : DSDN_OK;
}

bool options_is_public_url(const char *url)
{
    for (const char *p = url; *p; p++)
        if (*p <= ' ' || *p > '~' || *p == ',') return false;
    return strlen(url) < PUBLIC_URL_CAP && !dsdn_http_check(url, nullptr);
}

int options_check_public_url(const struct coordinator_options *o, struct dsdn_error *error)
{
    if (!o->public_url || options_is_public_url(o->public_url)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "--public-url must be one URL, such as https://a.example");
}
