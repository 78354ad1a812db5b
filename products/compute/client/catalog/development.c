/* development.c: on the user's own development network, the client acts as the publisher when something is
 * first needed. */
#include "products/compute/client/catalog/publish.h"

#include "client/dev/dev.h"
#include "log/key_file.h"
#include "log/private_dir.h"
#include "roles/book/queries.h"
#include "roles/work/queries.h"
#include "products/compute/runtimes/image/run.h"
#include "statemachine/partial.h"

#include <errno.h>
#include <unistd.h>

#define PAYER_KEY "operator/key"
#define FUNDS     UINT64_C(5000000000000) /* 50,000 tokens */

enum {
    KEY_NAME_CAP = 32,
    TURN_MS = 100,
    LAGGARDS_MS = 60000, /* that the other nodes get once one is ready */
    NODES_MS = 180000,
};

/* ---- the directory ---- */

static bool has_key(const char *dir, const char *name, const uint8_t public_key[32])
{
    char path[AGENT_PATH_LEN];
    struct dsdn_sign_key key;
    if (client_path(dir, name, path, NULL) || dsdn_key_file_load(path, &key, NULL)) return false;
    bool same = dsdn_equal32(key.public_key, public_key);
    dsdn_sign_wipe(&key);
    return same;
}

static bool is_directory_of(const struct dsdn *a, const char *dir)
{
    char path[AGENT_PATH_LEN];
    struct dsdn_genesis genesis;
    if (client_path(dir, "devnet.log", path, NULL) || access(path, F_OK) != 0 ||
        client_path(dir, "genesis.json", path, NULL) ||
        dsdn_genesis_load(&genesis, &dsdn_io_system, path, NULL))
        return false;
    bool same = dsdn_equal32(genesis.hash, a->follower.genesis.hash);
    dsdn_genesis_free(&genesis);
    return same;
}

/* Without validators, there is no founder, and the sequencer publishes. */
static bool find_publisher(const struct dsdn *a, const uint8_t publisher[32], char dir[DEV_PATH_CAP],
                           char key_name[KEY_NAME_CAP])
{
    static const char *const usual[] = {"founder.key", "authority.key"};
    const uint32_t usual_cnt = sizeof usual / sizeof *usual;
    bool found = (dev_directory(dir) && is_directory_of(a, dir)) ||
                 (!client_path(a->options.home, "..", dir, NULL) && is_directory_of(a, dir));
    for (uint32_t i = 0; found && i < usual_cnt + a->follower.genesis.event.committee.count; i++) {
        if (i < usual_cnt)
            (void)snprintf(key_name, KEY_NAME_CAP, "%s", usual[i]);
        else
            (void)snprintf(key_name, KEY_NAME_CAP, "member-%u.key", i - usual_cnt + 1);
        if (has_key(dir, key_name, publisher)) return true;
    }
    return false;
}

bool catalog_is_automatic(const struct image_source *source, const uint8_t publisher[32])
{
    const struct dsdn *a = source->client;
    char dir[DEV_PATH_CAP], key_name[KEY_NAME_CAP];
    uint8_t account[32];
    if (!dsdn_catalog_default_publisher(&a->follower.genesis, follower_state(&a->follower), account) || !dsdn_equal32(account, publisher))
        return false;
    (void)dsdn_catalog_follow(follower_state(&a->follower), publisher, dsdn_catalog_delegation, account);
    return dsdn_equal32(account, publisher) && find_publisher(a, publisher, dir, key_name);
}

/* ---- publishing ---- */

/* The publisher has a home of its own, because the user's may be locked.  Its messages are not the user's
 * concern. */
static int open_as(const struct dsdn *user, const char *dir, const char *key_name, struct dsdn **client,
                   struct dsdn_error *error)
{
    char home[AGENT_PATH_LEN], key[AGENT_PATH_LEN], genesis[AGENT_PATH_LEN], settings[AGENT_PATH_LEN];
    int rc = client_path(dir, "publisher", home, error);
    if (!rc) rc = client_path(dir, key_name, key, error);
    if (!rc) rc = client_path(dir, "genesis.json", genesis, error);
    if (!rc) rc = client_path(home, "network", settings, error);
    if (rc || (rc = dsdn_private_dir_make(home, error))) return rc;
    if (symlink("../user/network", settings) != 0 && errno != EEXIST)
        return dsdn_fail_errno(error, errno, "creating %s", settings);
    const struct dsdn_options options = {.struct_size = sizeof options,
                                         .home = home,
                                         .key_file = key,
                                         .genesis_file = genesis,
                                         .timeout_s = user->options.timeout_s,
                                         .self = user->options.self,
                                         .cancelled = user->options.cancelled};
    return dsdn_open(&options, client, error);
}

static int fund(const struct dsdn *user, const char *dir, const uint8_t publisher[32],
                struct dsdn_error *error)
{
    struct dsdn *payer = NULL;
    uint64_t balance = 0;
    int rc = open_as(user, dir, PAYER_KEY, &payer, error);
    if (!rc) rc = dsdn_get_balance(payer, publisher, &balance, error);
    if (!rc && balance < FUNDS / 2) rc = dsdn_transfer_tokens(payer, publisher, FUNDS, NULL, error);
    dsdn_close(payer);
    return rc;
}

/* *sequence: the number of batches after which it shows. */
static int publish_as(const struct dsdn *user, const char *dir, const char *key_name,
                      const struct catalog_entry *entry, uint64_t *sequence, struct dsdn_error *error)
{
    struct image_source source;
    struct dsdn *publisher = NULL;
    int rc = open_as(user, dir, key_name, &publisher, error);
    if (rc) return rc;
    rc = image_source_open(&source, &(struct image_settings){0}, &publisher->options, publisher, error);
    if (!rc)
        rc = catalog_publish(&source, entry, entry != NULL, &(struct layer_terms){.confirmed = true}, error);
    if (!rc) *sequence = dsdn_head(follower_state(&publisher->follower))->sequence;
    image_source_close(&source);
    dsdn_close(publisher);
    return rc;
}

int catalog_publish_automatically(struct image_source *source, const struct catalog_entry *entry,
                                  struct dsdn_error *error)
{
    struct dsdn *a = source->client;
    char dir[DEV_PATH_CAP], key_name[KEY_NAME_CAP];
    uint8_t publisher[32];
    uint64_t sequence = 0;
    if (!dsdn_catalog_default_publisher(&a->follower.genesis, follower_state(&a->follower), publisher) ||
        !find_publisher(a, publisher, dir, key_name))
        return dsdn_fail(error, DSDN_E_AGAIN, DEV_NOT_RUNNING);
    if (entry && entry->base)
        agent_info(a, TR(a, "publishing the base %s on the development network"), entry->name);
    if (entry && entry->machine)
        agent_info(a, "%s", TR(a, "publishing the machine on the development network"));
    int rc = fund(a, dir, publisher, error);
    if (!rc) rc = publish_as(a, dir, key_name, entry, &sequence, error);
    for (uint64_t begun = clock_ticks(); !rc && dsdn_head(follower_state(&a->follower))->sequence < sequence;)
        rc = clock_ticks() - begun > a->timeout_ms
                 ? dsdn_fail(error, DSDN_E_AGAIN,
                             "the new catalog does not show in the log; see `dsdn dev status`")
                 : agent_turn(a, TURN_MS, error);
    return rc;
}

/* ---- the nodes ---- */

static bool sells_images(const struct dsdn_state *s, const uint8_t node[32])
{
    const struct dsdn_table *quotes = dsdn_table_whole(s, dsdn_TABLE_quote);
    for (uint32_t row = 0; row < quotes->row_end; row++) {
        const struct dsdn_row_quote *q = dsdn_quote_at(s, row);
        if (dsdn_table_live(quotes, row) && q->programs == DSDN_PROGRAMS_IMAGES &&
            dsdn_equal32(q->owner, node))
            return true;
    }
    return false;
}

enum readiness { NO_NODE, SOME_NODES, ALL_NODES };

static enum readiness readiness_of(const struct dsdn_state *s)
{
    const struct dsdn_table *workers = dsdn_table_whole(s, dsdn_TABLE_worker);
    bool all = true, some = false;
    for (uint32_t row = 0; row < workers->row_end; row++) {
        const struct dsdn_row_worker w = *dsdn_worker_at(s, row);
        if (!dsdn_table_live(workers, row) || !w.on_ring) continue;
        const struct dsdn_row_seller *seller = dsdn_seller_of(s, w.node);
        bool sold_out = seller && seller->sold >= w.slots;
        some |= w.programs == DSDN_PROGRAMS_IMAGES;
        all &= w.programs == DSDN_PROGRAMS_IMAGES && (sold_out || sells_images(s, w.node));
    }
    return !some ? NO_NODE : all ? ALL_NODES : SOME_NODES;
}

/* Long after the catalog has changed, a node that is not ready will not become so. */
static bool is_worth_waiting(const struct dsdn *a, const uint8_t catalog[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_object_find(s, catalog);
    bool is_new = row != DSDN_NO_ROW && agent_now(a) < dsdn_object_at(s, row)->declared_ms + NODES_MS;
    return readiness_of(s) < (is_new ? ALL_NODES : SOME_NODES);
}

int catalog_await_nodes(struct dsdn *a, const uint8_t catalog[32], struct dsdn_error *error)
{
    if (!is_worth_waiting(a, catalog)) return DSDN_OK;
    int rc = dsdn_run_able(NULL, error); /* the nodes are on this machine */
    if (!rc) agent_info(a, "%s", TR(a, "waiting until the nodes take images"));
    for (uint64_t begun = clock_ticks(), none_ms = begun; !rc; rc = agent_turn(a, TURN_MS, error)) {
        enum readiness ready = readiness_of(follower_state(&a->follower));
        if (ready == NO_NODE) none_ms = clock_ticks();
        if (ready == ALL_NODES || (ready == SOME_NODES && clock_ticks() - none_ms > LAGGARDS_MS)) break;
        if (none_ms - begun > (a->timeout_ms < NODES_MS ? a->timeout_ms : NODES_MS))
            return dsdn_fail(
                error, DSDN_E_INCOMPLETE,
                "no node of the development network takes images; `dsdn dev logs node-1` shows why.  After an upgrade, "
                "restart it with `dsdn dev stop` and `dsdn dev start`");
    }
    return rc;
}
