/* link: --wrap=fsync --wrap=rename --wrap=flock --wrap=dsdn_index_sync --wrap=shm_open --wrap=clock_ticks
   --wrap=phantom_vertices_sync --wrap=phantom_log_sync --wrap=phantom_seat_new --wrap=phantom_seat_tick */
/* The syncs and file modes of a node's directory and of a wallet. */
#include "tests/support/sync_trace.h"

#include "net/clock.h"
#include "products/phantom/node/home.h"
#include "products/phantom/node/log.h"
#include "products/phantom/node/node.h"
#include "products/phantom/node/vertices.h"
#include "products/phantom/signer/record.h"
#include "products/phantom/wallet/keys.h"
#include "products/phantom/wallet/nonces.h"
#include "tests/phantom/chain.h"
#include "tests/support/logged_lines.h"

#include <sys/mman.h>

static struct chain *chain;
static struct phantom_log shard;
static struct phantom_replica *replica;
static struct phantom_host host;
static char shared_name[128];

INSTEAD(int, dsdn_index_sync, (struct dsdn_index * index, struct dsdn_error *error))
{
    return sync_trace_add("sync", "the index") ? __real_dsdn_index_sync(index, error) : DSDN_E_IO;
}

INSTEAD(int, phantom_vertices_sync, (struct phantom_vertices * store, ERROR))
{
    return !replica || sync_trace_add("commit", "the vertices") ? __real_phantom_vertices_sync(store, why)
                                                                : DSDN_E_IO;
}

INSTEAD(int, phantom_log_sync, (struct phantom_log * log, ERROR))
{
    if (!sync_trace.on) return __real_phantom_log_sync(log, why);
    return sync_trace_add("sync", "the log") ? DSDN_OK : DSDN_E_IO;
}

INSTEAD(int, phantom_seat_new,
        (struct dsdn_engine * engine, const struct phantom_host *given,
         const struct phantom_seat_options *options, struct phantom_seat **seat, ERROR))
{
    host = *given;
    return __real_phantom_seat_new(engine, given, options, seat, why);
}

INSTEAD(int, phantom_seat_tick, (struct phantom_seat * seat, uint64_t now_ms, ERROR))
{
    (void)seat, (void)now_ms, (void)why;
    return DSDN_OK;
}

INSTEAD(uint64_t, clock_ticks, (void))
{
    return 0;
}

/* Any user can create a name in shared memory first. */
INSTEAD(int, shm_open, (const char *name, int flags, mode_t mode))
{
    if (flags & O_CREAT) assert_true(flags & O_EXCL && mode == 0600);
    snprintf(shared_name, sizeof shared_name, "%s", name);
    return __real_shm_open(name, flags, mode);
}

static void close_log(void)
{
    phantom_log_close(&shard);
    memset(&shard, 0, sizeof shard);
}

static void clean_up(void)
{
    close_log();
    phantom_replica_close(replica);
    replica = NULL;
    if (chain) chain_free(chain);
    chain = NULL;
    if (*shared_name) shm_unlink(shared_name);
    *shared_name = 0;
}

static int make_keys(void)
{
    struct phantom_home_keys keys;
    return phantom_home_keys("n", true, &keys, NULL);
}

static int open_vertices(bool write)
{
    struct phantom_vertices *store;
    int rc = phantom_vertices_open(".", &(struct phantom_vertices_options){.write = write, .room = 1 << 20},
                                   &store, NULL);
    phantom_vertices_close(store);
    return rc;
}

static int write_vertices(void)
{
    return open_vertices(true);
}

static int read_vertices(void)
{
    return open_vertices(false);
}

static int with_a_draft(void)
{
    static const uint8_t certificate[8] = {1};
    const struct phantom_row_profile profile = chain_profile();
    chain = chain_new(&profile, 1);
    CHAIN_MUST(phantom_log_open(&shard, "n", &chain->genesis, &chain_error));
    chain_anchor(chain);
    shard.engine = chain->engine;
    int rc = phantom_log_draft_checkpoint(&shard, 1, NULL);
    shard.engine = NULL;
    const struct dsdn_view batch = {chain->prepared.batch.bytes, chain->prepared.batch.len};
    return rc ||
           phantom_log_append(&shard, batch, (struct dsdn_view){certificate, sizeof certificate}, NULL) ||
           phantom_log_sync(&shard, NULL);
}

static int publish(void)
{
    return phantom_log_publish_checkpoint(&shard, NULL);
}

#define CHECKPOINT "n/checkpoints/000000000000.checkpoint"

static int begun_at_a_checkpoint(void)
{
    struct dsdn_checkpoint_info info;
    int rc = with_a_draft() || publish() ||
             phantom_log_verify_checkpoint(CHECKPOINT, shard.draft.root, &info, NULL);
    close_log();
    return rc || mkdir("late", 0700) ||
           phantom_log_create_from("late", &chain->genesis, CHECKPOINT, &info, NULL) ||
           phantom_log_open(&shard, "late", &chain->genesis, NULL);
}

static int restore(void)
{
    return phantom_log_restore(&shard, &phantom_catalogue, NULL);
}

static int with_an_unsynced_batch(void)
{
    static const uint8_t certificate[8] = {1};
    static struct phantom_node_options options;
    static struct phantom_node node;
    const struct phantom_row_profile profile = chain_profile();
    options = (struct phantom_node_options){.dir = ".", .checkpoint_every = 1000, .lines = logged_lines()};
    node.options = &options;
    node.keys.seat = chain_seat(0);
    chain = chain_new(&profile, 1);
    chain_anchor(chain);
    const struct dsdn_view batch = {chain->prepared.batch.bytes, chain->prepared.batch.len};
    return mkdir("shards", 0700) ||
           phantom_replica_open(&node, PHANTOM_HUB, &chain->genesis, &replica, NULL) ||
           host.certified(host.self, 0, batch, (struct dsdn_view){certificate, sizeof certificate}, NULL);
}

static int sync_for_the_seat(void)
{
    return host.sync(host.self, NULL);
}

static int tick(void)
{
    return phantom_replica_tick(replica, NULL);
}

static int make_wallet(void)
{
    static const uint8_t seed[32] = {1};
    struct phantom_keys keys;
    return phantom_keys_from_seed(&keys, seed, (1u << PHANTOM_ROLE_CNT) - 1, NULL) ||
           phantom_keys_create("w", &keys, (struct dsdn_view){0}, NULL);
}

static const uint8_t signer[33] = {2, 1};
static const struct phantom_musig_nonce_input input = {.key = signer, .message = {signer, 32}};
static uint8_t nonce[66];

static int make_nonce(void)
{
    return phantom_nonce_make(&dsdn_io_system, ".", &input, nonce, NULL);
}

static int take_nonce(void)
{
    struct phantom_musig_secret_nonce secret;
    return phantom_nonce_take(&dsdn_io_system, ".", &input, nonce, &secret, NULL);
}

static int record_a_statement(void)
{
    struct phantom_record record;
    int rc = phantom_record_open(&record, &dsdn_io_system, ".", signer, NULL);
    if (rc) return rc;
    rc = phantom_record_claim(&record, PHANTOM_SIGN_VERTEX, 0, &(struct phantom_meaning){0}, NULL);
    phantom_record_close(&record);
    return rc;
}

static struct sync_case cases[] = {
    {"record a statement", NULL, record_a_statement, "try signed, sync signed, sync ., sync signed", "signed",
     0},
    {"make a node's keys", NULL, make_keys,
     "sync ., " WRITES_SECRET("n", "seat.key") ", " WRITES_SECRET("n", "attest.key"), "n/*", 0},
    {"create the vertex store", NULL, write_vertices, "sync vertices, sync .", "", 0},
    {"read the vertex store", write_vertices, read_vertices, "", "", 0},
    {"publish a checkpoint", with_a_draft, publish,
     "rename " CHECKPOINT ", sync n/checkpoints, sync the index", "", 0},
    {"index the first checkpoint", begun_at_a_checkpoint, restore, "sync the index", "", 0},
    {"sync what a seat has signed", with_an_unsynced_batch, sync_for_the_seat, "commit the vertices", "", 0},
    {"sync a batch after its vertices", with_an_unsynced_batch, tick, "commit the vertices, sync the log", "",
     0},
    {"create a wallet", NULL, make_wallet,
     "sync ., " WRITES_SECRET("w", "secret") ", " WRITES_SECRET("w", "watch.json"), "w w/*", 0},
    {"make a nonce", NULL, make_nonce, "", "nonces nonces/*", 0},
    {"take a nonce", make_nonce, take_nonce, "sync nonces/#, sync nonces", "", 0},
};

SYNC_CASES_MAIN(cases, clean_up)
