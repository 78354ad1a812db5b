/* bench-old-network: writes a network as it stands after months or years, which real programs would take as long to produce.
 *
 *     DIR/genesis.json, DIR/key, DIR/data    for dsdn-coordinator
 *     DIR/devnet                             for dsdn-devnet --home
 *     DIR/days                               with --days or --publish: the folder of days that the coordinator would publish
 *     DIR/network.json                       what was written; it is written last
 *
 * The generator makes the batches, a devnet's chain includes them, and a follower reads them. */
#include "bench/old_network.h"

#include "adapters/celestia/verify/commitment.h"
#include "adapters/celestia/verify/proof.h"
#include "adapters/devnet/shelf.h"
#include "adapters/devnet/store.h"
#include "apps/cli/cli.h"
#include "log/key_file.h"
#include "net/clock.h"
#include "roles/generator/shape.h"
#include "products/network/coordinator/entries.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { SEED = 1, WEEK_MS = 169 * 3600000, DAY_MS = 86400000, PROGRESS_HEIGHTS = 1000000 };
enum { QUIET_STEP_MAX_MS = 60000 }; /* on a much slower chain, uploads miss their deadlines */
enum { MAINNET_STEP_MS = 2600, FORK_WINDOW_MS = 2000 * MAINNET_STEP_MS }; /* batches take as long to become final on a slower chain */

static const uint8_t ns[DSDN_NAMESPACE_LEN] = {[DSDN_NAMESPACE_LEN - 10] = 'd', 's', 'd', 'n', '-', 'm', 'a', 'i', 'n', '1'};

struct options {
    const char *shape;
    uint64_t heights, age_ms, stopped_ms, keep_ms, events;
    uint32_t step_ms, validator_cnt, rotate_every, foreign_k, days, protocol;
    bool committee, publish;
};

struct network {
    const char *dir;
    char data_dir[OLD_PATH_CAP], days_dir[OLD_PATH_CAP]; /* the second may be empty */
    struct dsdn_io io;
    uint64_t last, first_kept; /* heights */
    struct dsdn_devnet_chain *chain;
    struct dsdn_devnet_shelf shelf;
    struct dsdn_devnet_store home;
    struct dsdn_devnet_rows absent[DSDN_DEVNET_FOREIGN_CNT]; /* of the squares that have only foreign blobs */
    struct dsdn_buffer proof;
    struct dsdn_genesis genesis;
    struct dsdn_sign_key key;
    struct old_data *data;
    uint64_t batches, events, batch_bytes, batch_height;
};

/* ---- blocks ---- */

static struct dsdn_origin head_of(const struct network *n)
{
    const struct dsdn_devnet_block *b = dsdn_devnet_chain_block(n->chain, n->chain->head);
    struct dsdn_origin origin = {.height = b->height, .time_ms = dsdn_celestia_time_ms(b->time)};
    memcpy(origin.hash, b->hash, 32);
    return origin;
}

static int prove_head(struct network *n, struct dsdn_error *error)
{
    uint64_t height = n->chain->head;
    const struct dsdn_devnet_block *b = dsdn_devnet_chain_block(n->chain, height);
    const struct dsdn_devnet_data *square;
    uint32_t number = dsdn_devnet_foreign_number(n->chain->config.foreign_k, height);
    struct dsdn_devnet_rows own = {.rows = NULL}, *rows = b->shared ? &n->absent[number] : &own;
    struct dsdn_celestia_block block;
    int rc = dsdn_devnet_describe_header(&n->chain->sealer, b, height > 1 ? dsdn_devnet_chain_block(n->chain, height - 1) : NULL, &block, error);
    if (!rc && !rows->rows) rc = dsdn_devnet_shelf_open(&n->shelf, height, &square, error);
    if (!rc && !rows->rows) rc = dsdn_devnet_rows_make(&n->shelf, square, ns, rows, error);
    if (!rc) rc = dsdn_celestia_proof_make(ns, (struct dsdn_view){NULL, 0}, 0, &block, rows->rows, rows->row_cnt, &n->proof, error);
    dsdn_devnet_rows_free(&own);
    return rc;
}

/* The coordinator reads the newest block. */
static int read_head(struct network *n, bool has_batches, struct dsdn_error *error)
{
    const struct dsdn_origin head = head_of(n);
    struct dsdn_height_blobs read = {.height = {.height = head.height, .time_ms = head.time_ms}};
    memcpy(read.height.hash, head.hash, 32);
    int rc = prove_head(n, error);
    read.height.proof = (struct dsdn_view){n->proof.bytes, n->proof.len};
    if (!rc && has_batches) rc = dsdn_celestia_proof_verify(read.height.proof, ns, head.hash, &read, error);
    if (!rc) rc = old_data_add(n->data, n->chain, &read.height, error);
    if (!rc && *n->days_dir) rc = old_data_offer_checkpoint(n->data, n->days_dir, &n->io, error);
    dsdn_height_blobs_free(&read);
    return rc;
}

static int produce(struct network *n, struct dsdn_error *error)
{
    static const struct dsdn_celestia_time far_ahead = {INT64_MAX, 0};
    int rc = dsdn_devnet_chain_produce(n->chain, far_ahead, error);
    if (rc || n->chain->head + 1 < n->first_kept) return rc;
    return dsdn_devnet_store_append(&n->home, dsdn_devnet_chain_block(n->chain, n->chain->head), error);
}

static int advance(struct network *n, struct dsdn_error *error)
{
    bool has_batches = n->chain->pool_cnt != 0;
    int rc = produce(n, error);
    if (has_batches) n->batch_height = n->chain->head;
    if (n->chain->head % PROGRESS_HEIGHTS == 0) fprintf(stderr, "height %" PRIu64 " of %" PRIu64 "\n", n->chain->head, n->last);
    return rc ? rc : read_head(n, has_batches, error);
}

/* ---- batches ---- */

/* A block takes one batch at most, so the cost of a slow chain follows its heights and not its age. */
static int on_origin(void *self, uint64_t time_ms, struct dsdn_origin *origin, struct dsdn_error *error)
{
    struct network *n = self;
    int rc = DSDN_OK;
    while (!rc && n->chain->head < n->last && (n->chain->pool_cnt || head_of(n).time_ms + n->chain->config.step_ms <= time_ms))
        rc = advance(n, error);
    *origin = head_of(n);
    return rc || n->chain->head < n->last ? rc : DSDN_E_INTERRUPTED;
}

static int on_batch(void *self, const struct dsdn_generated_batch *batch, struct dsdn_error *error)
{
    struct network *n = self;
    struct dsdn_json_blob blob = {.data = {batch->bytes, batch->len}};
    memcpy(blob.ns, ns, sizeof ns);
    uint64_t gas = dsdn_devnet_gas(&blob, 1);
    struct dsdn_devnet_tx tx = {.flags = DSDN_DEVNET_TX_OWN, .fee = dsdn_devnet_fee(gas, DSDN_DEVNET_GAS_PRICE_MIN)};
    n->batches++;
    n->events += batch->events;
    n->batch_bytes += batch->len;
    int rc = dsdn_commitment_data(ns, 0, NULL, batch->bytes, batch->len, blob.commitment, error);
    if (!rc) rc = dsdn_devnet_pay(&n->chain->account, n->chain->sequence, gas, tx.fee, &blob, 1, false, &tx.bytes, &tx.len, error);
    if (!rc) rc = dsdn_devnet_chain_submit(n->chain, &tx, error);
    if (rc) free(tx.bytes);
    return rc;
}

/* ---- the directory ---- */

static const char *path_of(const struct network *n, const char *name, char out[OLD_PATH_CAP])
{
    (void)snprintf(out, OLD_PATH_CAP, "%s/%s", n->dir, name);
    return out;
}

static int skip_sync(void *self, int fd)
{
    (void)self, (void)fd;
    return 0;
}

static int skip_sync_dir(void *self, const char *path)
{
    (void)self, (void)path;
    return 0;
}

static int open_chain(struct network *n, const struct options *o, struct dsdn_error *error)
{
    char path[OLD_PATH_CAP];
    struct dsdn_devnet_config c;
    dsdn_devnet_config_default(&c);
    strcpy(c.chain_id, "celestia");
    const uint64_t start_ms = clock_time() - o->stopped_ms - n->last * o->step_ms;
    c.genesis_time = dsdn_celestia_time_of(o->days ? start_ms - start_ms % DAY_MS : start_ms);
    c.step_ms = o->step_ms;
    c.validator_cnt = o->validator_cnt;
    c.rotate_every = o->rotate_every != UINT32_MAX ? o->rotate_every : DAY_MS / o->step_ms;
    c.foreign_k = o->foreign_k;
    c.keep_heights = 2;
    c.aged = true;
    n->first_kept = o->keep_ms && n->last > o->keep_ms / o->step_ms ? n->last - o->keep_ms / o->step_ms : 1;
    int rc = dsdn_devnet_chain_new(&c, &n->chain, error);
    if (rc) return rc;
    dsdn_devnet_shelf_init(&n->shelf, n->chain);
    if (mkdir(n->dir, 0700) != 0) return dsdn_fail_errno(error, errno, "cannot create %s", n->dir);
    rc = dsdn_devnet_store_open(&n->home, &n->io, path_of(n, "devnet", path), n->chain, error);
    return rc ? rc : produce(n, error);
}

static int write_log(struct network *n, const struct options *o, struct dsdn_error *error)
{
    char path[OLD_PATH_CAP];
    const struct dsdn_shape_primary primary = {n->chain->config.chain_id, ns, head_of(n), on_origin};
    const char *usual = o->step_ms <= QUIET_STEP_MAX_MS ? "quiet" : "idle";
    const struct dsdn_shape_options shape = {
        .shape = o->shape ? o->shape : usual, .seed = SEED, .events = o->events, .primary = &primary, .emit = on_batch, .self = n,
        .committee = o->committee || o->protocol,
        .protocol = o->committee || o->protocol ? DSDN_PROTOCOL(o->protocol, 0, 0) : DSDN_SHAPE_PROTOCOL,
        .fork_window = o->step_ms > MAINNET_STEP_MS ? FORK_WINDOW_MS / o->step_ms + 1 : 0};
    dsdn_shape_sequencer(SEED, &n->key);
    int rc = dsdn_shape_genesis(&shape, &n->genesis, error);
    if (!rc) rc = genesis_save(path_of(n, "genesis.json", path), &n->genesis, NULL, error);
    if (!rc) rc = dsdn_key_file_write(path_of(n, "key", path), &n->key, error);
    if (!rc) rc = old_data_open(path_of(n, "data", n->data_dir), &n->io, &n->genesis, &n->key, n->last, &n->data, error);
    if (!rc) rc = read_head(n, false, error);
    if (!rc) rc = dsdn_shape_generate(&shape, error);
    if (rc == DSDN_E_INTERRUPTED) rc = DSDN_OK;
    while (!rc && n->chain->head < n->last) rc = advance(n, error);
    return rc;
}

static int write_summary(const struct network *n, const struct old_data_totals *t, struct dsdn_error *error)
{
    char path[OLD_PATH_CAP], text[1024], root[65], hash[65];
    dsdn_hex_encode(t->root, 32, root);
    dsdn_hex_encode(head_of(n).hash, 32, hash);
    int len = snprintf(text, sizeof text,
                       "{\"heights\":%" PRIu64 ",\"header\":\"%" PRIu64 ":%s\",\"batches\":%" PRIu64 ",\"events\":%" PRIu64
                       ",\"last_batch_height\":%" PRIu64 ",\"root\":\"%s\",\"batch_bytes\":%" PRIu64 ",\"proof_bytes\":%" PRIu64
                       ",\"steps\":%" PRIu64 ",\"step_bytes\":%" PRIu64 "}\n",
                       n->last, n->last, hash, n->batches, n->events, n->batch_height, root, n->batch_bytes, t->proof_bytes, t->steps,
                       t->step_bytes);
    fputs(text, stdout);
    return dsdn_io_write_file(&n->io, path_of(n, "network.json", path), text, (size_t)len, error);
}

static void network_close(struct network *n)
{
    old_data_close(n->data);
    for (uint32_t i = 0; i < DSDN_DEVNET_FOREIGN_CNT; i++) dsdn_devnet_rows_free(&n->absent[i]);
    dsdn_devnet_store_close(&n->home);
    dsdn_devnet_shelf_free(&n->shelf);
    dsdn_devnet_chain_free(n->chain);
    dsdn_genesis_free(&n->genesis);
    dsdn_buffer_free(&n->proof);
}

static int run(void *self, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct network n;
    const struct options *o = self;
    struct old_data_totals totals;
    n = (struct network){.dir = arguments->items[0], .io = dsdn_io_system, .last = o->heights + o->age_ms / o->step_ms, .home.fd = -1};
    n.io.fsync = skip_sync;
    n.io.sync_dir = skip_sync_dir;
    if (o->days || o->publish) (void)path_of(&n, "days", n.days_dir);
    if (o->days) n.last = ((uint64_t)o->days * DAY_MS + o->step_ms - 1) / o->step_ms + 1; /* the first height of the next date ends a day */
    if (!o->heights + !o->age_ms + !o->days != 2 || n.last < 2)
        return dsdn_fail(error, DSDN_E_USAGE, "give one of --heights, --age and --days, for two blocks or more");
    if (strlen(n.dir) > OLD_PATH_CAP / 2) return dsdn_fail(error, DSDN_E_USAGE, "the path of the directory is too long");
    int rc = open_chain(&n, o, error);
    if (!rc) rc = write_log(&n, o, error);
    if (!rc) rc = old_data_finish(n.data, &totals, error);
    if (!rc && totals.batches != n.batches)
        rc = dsdn_fail(error, DSDN_E_CHAIN, "the follower applied %" PRIu64 " of %" PRIu64 " batches", totals.batches, n.batches);
    if (!rc && *n.days_dir) rc = old_data_write_days(n.data, n.days_dir, &n.io, error);
    if (!rc) rc = write_summary(&n, &totals, error);
    network_close(&n);
    return rc;
}

/* ---- the command line ---- */

static bool read_age(void *self, const char *text)
{
    return cli_duration(text, &((struct options *)self)->age_ms);
}

static bool read_stopped(void *self, const char *text)
{
    return cli_duration(text, &((struct options *)self)->stopped_ms);
}

static bool read_keep_for(void *self, const char *text)
{
    return cli_duration(text, &((struct options *)self)->keep_ms);
}

#define AT(field) offsetof(struct options, field)
static const struct cli_option options[] = {
    {"heights", 0, CLI_NUMBER, "N", AT(heights), 2, 1000000000, CLI_ALL, NULL, NULL, "length of the chain", NULL},
    {"age", 0, CLI_READ, "DURATION", 0, 0, 0, CLI_ALL, NULL, NULL, "the same as a time, such as 400d", read_age},
    {"days", 0, CLI_SMALL, "N", AT(days), 1, 36500, CLI_ALL, NULL, NULL, "the same in whole days, which are also written to DIR/days", NULL},
    {"publish", 0, CLI_FLAG, NULL, AT(publish), 0, 0, CLI_ALL, NULL, NULL, "write DIR/days with --heights and --age too", NULL},
    {"committee", 0, CLI_FLAG, NULL, AT(committee), 0, 0, CLI_ALL, NULL, NULL,
     "the newest protocol, the profile mainnet and a rotating committee; DIR/key cannot continue this log", NULL},
    {"protocol", 0, CLI_SMALL, "N", AT(protocol), 6, 255, CLI_ALL, NULL, NULL, "like --committee, with protocol N.0.0", NULL},
    {"stopped", 0, CLI_READ, "DURATION", 0, 0, 0, CLI_ALL, NULL, NULL, "age of the newest block (0)", read_stopped},
    {"time-step", 0, CLI_SMALL, "MS", AT(step_ms), 1, DAY_MS, CLI_ALL, NULL, NULL, "time between blocks (2600)", NULL},
    {"validators", 0, CLI_SMALL, "N", AT(validator_cnt), 1, DSDN_DEVNET_VALIDATORS_MAX, CLI_ALL, NULL, NULL, "Celestia's validators (100)", NULL},
    {"rotate-every", 0, CLI_SMALL, "N", AT(rotate_every), 0, UINT32_MAX - 1, CLI_ALL, NULL, NULL,
     "replace one of them every N heights (a day's; 0: never)", NULL},
    {"foreign-blobs", 0, CLI_SMALL, "K", AT(foreign_k), 0, DSDN_DEVNET_FOREIGN_K_MAX, CLI_ALL, NULL, NULL,
     "width of the square that other people's blobs make (8; 0: none)", NULL},
    {"keep-for", 0, CLI_READ, "DURATION", 0, 0, 0, CLI_ALL, NULL, NULL, "history of the devnet (169h; 0: all)", read_keep_for},
    {"shape", 0, CLI_TEXT, "NAME", AT(shape), 0, 0, CLI_ALL, NULL, "idle quiet busy",
     "of the log: idle, quiet or busy (quiet, but idle if blocks take over a minute)", NULL},
    {"events", 0, CLI_NUMBER, "N", AT(events), 1, UINT64_MAX, CLI_ALL, NULL, NULL, "end the log after N events; the chain goes on", NULL},
    {.name = NULL}};

int main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"", 1, 1, 1, "[options] DIR", "Creates DIR with genesis.json, key and data for a coordinator, and devnet for dsdn-devnet --home.", .run = run},
        {.name = NULL}};
    struct options o = {
        .keep_ms = WEEK_MS, .events = UINT64_MAX, .step_ms = MAINNET_STEP_MS, .validator_cnt = 100, .rotate_every = UINT32_MAX, .foreign_k = 8};
    const struct cli cli = {.program = "bench-old-network",
                            .version = DSDN_VERSION,
                            .usage = commands->usage,
                            .about = "Writes a network of any age, for tests and benchmarks.",
                            .commands = commands,
                            .options = options};
    return cli_main(&cli, argc, argv, &o);
}
