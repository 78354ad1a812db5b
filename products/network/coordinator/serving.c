#include "products/network/coordinator/serving.h"

#include "adapters/primary.h"
#include "log/private_dir.h"
#include "log/store/system/remove_tree.h"
#include "products/network/coordinator/mock.h"
#include "services/host/p2p/peering.h"
#include "services/host/placeholder.h"
#include "services/host/service.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { MOCK_POLL_MS = 20, MOCK_DELAY_MS = 10, NAMESPACE_FREE_LEN = 10 };

static int open_data(struct serving *s, struct dsdn_error *error)
{
    struct coordinator_options *o = &s->options;
    const char *home = getenv("HOME"), *temp = getenv("TMPDIR");
    bool temporary = o->api->mock && !o->host.data;
    int len = temporary      ? snprintf(s->data, sizeof s->data, "%s/dsdn-mock-XXXXXX", temp && *temp ? temp : "/tmp")
              : o->host.data ? snprintf(s->data, sizeof s->data, "%s", o->host.data)
                             : snprintf(s->data, sizeof s->data, "%s" SERVING_USUAL_DATA, home ? home : ".");
    if (len >= SERVING_PATH_CAP) return dsdn_fail(error, DSDN_E_USAGE, "the path of the data directory is too long");
    if (temporary && !mkdtemp(s->data)) return dsdn_fail_errno(error, errno, "creating a temporary directory");
    s->temporary = temporary;
    (void)snprintf(s->genesis, sizeof s->genesis, "%s/genesis.json", s->data);
    (void)snprintf(s->key, sizeof s->key, "%s/key", s->data);
    o->host.data = s->data;
    if (!o->host.genesis) o->host.genesis = s->genesis;
    if (!o->key) o->key = s->key;
    return temporary ? DSDN_OK : dsdn_private_dirs_make(s->data, error);
}

static int start_mock(struct serving *s, struct dsdn_error *error)
{
    static const uint8_t ns[DSDN_NAMESPACE_LEN] = {[DSDN_NAMESPACE_LEN - 10] = 'd', 's', 'd', 'n', '-', 'm', 'o', 'c', 'k', '1'};
    struct coordinator_options *o = &s->options;
    char dir[SERVING_PATH_CAP + 32];
    (void)snprintf(dir, sizeof dir, "%s/mock", s->data);
    int rc = mock_primary_start(dir, &s->primary, error);
    if (rc) return rc;
    o->host.da = mock_primary_url(s->primary, &o->host.pin_height, o->host.pin_hash);
    o->host.poll_ms = MOCK_POLL_MS;
    o->delay_ms = MOCK_DELAY_MS;
    if (!o->ns) o->ns = ns;
    return DSDN_OK;
}

static void log_notice(void *lines, bool important, const char *text)
{
    dsdn_line(lines, important ? DSDN_WARN : DSDN_INFO, "genesis", "%s", text);
}

static const uint8_t *draw_namespace(uint8_t ns[DSDN_NAMESPACE_LEN], const struct dsdn_lines *lines)
{
    char hex[2 * DSDN_NAMESPACE_LEN + 1];
    memset(ns, 0, DSDN_NAMESPACE_LEN);
    randombytes_buf(ns + DSDN_NAMESPACE_LEN - NAMESPACE_FREE_LEN, NAMESPACE_FREE_LEN);
    dsdn_hex_encode(ns, DSDN_NAMESPACE_LEN, hex);
    dsdn_line(lines, DSDN_WARN, "genesis", "the given namespace is a placeholder that Celestia refuses, so the new network gets %s", hex);
    return ns;
}

static int create_network(const struct serving *s, struct genesis_options network, struct dsdn_error *error)
{
    const struct coordinator_options *o = &s->options;
    struct genesis_created created;
    struct dsdn_lines lines;
    uint8_t drawn[DSDN_NAMESPACE_LEN];
    if (!o->ns) return dsdn_fail(error, DSDN_E_USAGE, "give --genesis, or a namespace for a new network: --da celestia:URL?namespace=HEX");
    network.network = o->api->mock ? "mock" : "dsdn";
    if (o->api->mock) network.chain_id = GENESIS_DEVNET_CHAIN;
    network.is_public = o->api->mock; /* nothing leaves the process; any other ledger needs `init`, and its choice */
    network.output = s->genesis;
    network.key = o->key;
    network.da = o->host.da;
    network.ns = o->ns;
    int rc = service_lines(&lines, o->host.log_format, o->host.quiet, false, error);
    network.notice = log_notice;
    network.self = &lines;
    if (!rc && namespace_is_placeholder(o->ns)) network.ns = draw_namespace(drawn, &lines);
    if (!rc) rc = genesis_create(&network, &created, error);
    if (!rc && (o->api->fallback || o->host.fallback))
        dsdn_line(&lines, DSDN_WARN, "fallback",
                  "the new network's genesis has no keys of fallback layers, so they cannot certify batches; see docs/reference/fallback.md");
    if (!rc && !s->temporary)
        dsdn_line(&lines, DSDN_INFO, "coordinator",
                  "created a new network. Its nodes and users need %s; keep %s secret and back it up", s->genesis, o->key);
    return rc;
}

static int find_network(const struct serving *s, const struct coordinator_options *options, const struct genesis_options *network,
                        struct dsdn_error *error)
{
    if (access(s->options.host.genesis, F_OK) == 0) return DSDN_OK;
    if (options->host.genesis) return dsdn_fail(error, DSDN_E_NOT_FOUND, "there is no file %s", options->host.genesis);
    if (options->host.peering.join || peering_has_settings(s->data)) return DSDN_OK; /* the genesis comes from peers */
    return create_network(s, *network, error);
}

int serving_open(struct serving *s, const struct coordinator_options *options, const struct genesis_options *network,
                 struct dsdn_error *error)
{
    s->options = *options;
    int rc = open_data(s, error);
    if (!rc && options->api->mock) rc = start_mock(s, error);
    if (!rc) rc = find_network(s, options, network, error);
    if (options->ns && namespace_is_placeholder(options->ns)) s->options.ns = NULL; /* the genesis has the real one */
    return rc;
}

void serving_close(struct serving *s)
{
    mock_primary_stop(s->primary);
    if (s->temporary) (void)dsdn_remove_tree(s->data, NULL);
}
