#include "products/network/coordinator/implied.h"

#include "services/host/placeholder.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static const char *genesis_path(const char *parent, const char *dir, char path[SERVING_PATH_CAP])
{
    (void)snprintf(path, SERVING_PATH_CAP, "%s%s/genesis.json", parent, dir);
    return path;
}

static bool is_on_chain(struct dsdn_view chain, const struct genesis_options *network)
{
    const char *start = network->chain_id ? network->chain_id : network->chain_prefix;
    return !start || (chain.len >= strlen(start) && memcmp(chain.bytes, start, strlen(start)) == 0);
}

static bool fits_settings(const char *path, const uint8_t *ns, const struct genesis_options *network)
{
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    struct dsdn_genesis genesis;
    if (!ns || dsdn_genesis_load(&genesis, &dsdn_io_system, path, &ignored)) return false;
    bool in_namespace =
        namespace_is_placeholder(ns) || memcmp(ns, genesis.event.da_namespace, DSDN_NAMESPACE_LEN) == 0;
    bool fits = in_namespace && is_on_chain(genesis.event.da_chain_id, network);
    dsdn_genesis_free(&genesis);
    return fits;
}

static int check_no_other_network(const char *home, const uint8_t *ns, const struct genesis_options *network,
                                  struct dsdn_error *error)
{
    const char *const usual[][2] = {{".", ""},        {".", "/node"},
                                    {".", "/data"},   {".", "/data/node1"},
                                    {home, "/.dsdn"}, {home, SERVING_USUAL_DATA},
                                    {"", "/etc/dsdn"}};
    char path[SERVING_PATH_CAP];
    for (size_t i = 0; i < sizeof usual / sizeof *usual; i++)
        if (fits_settings(genesis_path(usual[i][0], usual[i][1], path), ns, network))
            return dsdn_fail(
                error, DSDN_E_USAGE,
                "nothing was started, because the network of %.120s fits these settings; to run it, set DSDN_GENESIS, "
                "COORDINATOR_KEY and COORDINATOR_DATA; `dsdn-coordinator serve` creates another",
                path);
    return DSDN_OK;
}

int implied_serve_check(const struct coordinator_options *o, const struct genesis_options *network,
                        struct dsdn_error *error)
{
    const char *home = getenv("HOME"), *data = o->host.data;
    char own[SERVING_PATH_CAP];
    if (!home) home = ".";
    if (access(genesis_path(data ? data : home, data ? "" : SERVING_USUAL_DATA, own), F_OK) == 0)
        return DSDN_OK;
    if (!o->host.genesis && !o->host.peering.join) return check_no_other_network(home, o->ns, network, error);
    if (data) return DSDN_OK;
    /* A new directory has no record of what the key has signed. */
    return dsdn_fail(error, DSDN_E_USAGE,
                     "nothing was started, because the settings name a network but no COORDINATOR_DATA; "
                     "set it, or run `dsdn-coordinator serve`; see also --help");
}
