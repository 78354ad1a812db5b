/* open.c: a sequencer takes up what its data directory holds, and lets go of it. */
#include "services/sequencer/sequencer.h"

#include "log/private_dir.h"
#include "log/reading_key.h"
#include "services/host/service.h"
#include "log/key_file.h"
#include "net/server/event_history.h"
#include "net/service.h"
#include "views/modules/catalogue_load.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { WINDOW_DEVNET = 4 /* heights: where fees are play money a batch may land twice sooner than be late */ };
enum { POST_PAUSE_MAX_MS = 6000 /* everybody waits for the sequencer, so it notices soon that posting works again */ };

static int load_key(const char *path, struct dsdn_sign_key *key, struct dsdn_error *error)
{
    return dsdn_service_credential(path) ? dsdn_key_file_read(path, key, error) : dsdn_key_file_load(path, key, error);
}

static int make_paths(struct sequencer *seq, const char *data, struct dsdn_error *error)
{
    const struct {
        char *out;
        const char *name;
    } paths[] = {
        {seq->follow_dir, "log"},          {seq->pool_path, "pool.journal"}, {seq->signer_path, "signer.journal"},
        {seq->scratch_path, "copy.state"}, {seq->submit_path, "submission"}};
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        if (snprintf(paths[i].out, sizeof seq->follow_dir, "%s/%s", data, paths[i].name) >=
            (int)sizeof seq->follow_dir)
            return dsdn_fail(error, DSDN_E_USAGE, "the path of the data directory is too long");
    int rc = dsdn_private_dir_make(data, error);
    return rc ? rc : service_room(data, error);
}

static int save_submission(void *self, const uint8_t *record, size_t len, struct dsdn_error *error)
{
    struct sequencer *seq = self;
    if (!len) { /* should the file come back after a crash, the blobs are looked for once more */
        (void)unlink(seq->submit_path);
        return DSDN_OK;
    }
    return dsdn_io_write_file(&dsdn_io_system, seq->submit_path, record, len, error);
}

static int open_submitter(struct sequencer *seq, struct dsdn_error *error)
{
    const struct coordinator_options *o = seq->options;
    const struct dsdn_ev_genesis_declared *g = &seq->genesis.event;
    struct dsdn_submitter_options submitter = {
        .post.gas_price = o->gas_price_nano, .genesis = &seq->genesis, .save = save_submission, .self = seq};
    if (o->max_gas_price_nano && o->gas_price_nano > o->max_gas_price_nano)
        return dsdn_fail(error, DSDN_E_USAGE, "--gas-price is above --max-gas-price, so no batch could be posted");
    submitter.post.max_gas_price = o->max_gas_price_nano;
    if (g->chain_profile == DSDN_PROFILE_DEVNET) submitter.window = WINDOW_DEVNET;
    submitter.repost_fee_max = o->repost_fee;
    submitter.pause_max_ms = POST_PAUSE_MAX_MS;
    if (seq->da->token_readable && !dsdn_service_credential(o->host.token_file))
        dsdn_line(seq->lines, DSDN_WARN, "node", "other users can read the token in %s; run chmod 600 on it",
                  o->host.token_file);
    int rc = backfill_open(seq, submitter, error);
    return rc ? rc : dsdn_submitter_new(seq->da, &submitter, &seq->submitter, error);
}

static void on_made(void *self, const struct dsdn_publisher_batch *batch)
{
    const struct sequencer *seq = self;
    char hash[65];
    dsdn_hex_encode(batch->hash, 32, hash);
    dsdn_line(seq->lines, DSDN_DEBUG, "publisher",
              "%s %llu %.16s origin %llu time %llu: %u bundles, %u direct, %u events, %zu bytes%s%s",
              batch->resumed ? "resumed" : "signed", (unsigned long long)batch->sequence, hash,
              (unsigned long long)batch->origin_height, (unsigned long long)batch->time_ms, batch->bundles,
              batch->direct, batch->events, batch->len, batch->resumed ? "" : ", ",
              batch->resumed ? "" : dsdn_batch_reason_name(batch->reason));
}

/* It is opened before the pool, which reports into it, and also without --listen, so that such a run leaves no hole in it. */
static int open_event_history(struct sequencer *seq, struct dsdn_error *error)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/events", seq->options->host.data);
    seq->serve.lines.history = event_history_open(&dsdn_io_system, path, SERVE_EVENTS_BYTES, clock_time());
    return seq->serve.lines.history ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
}

int sequencer_open_pool(struct sequencer *seq, struct dsdn_error *error)
{
    const struct coordinator_options *o = seq->options;
    struct dsdn_pool_options pool = {.io = &dsdn_io_system,
                                     .path = seq->pool_path,
                                     .catalogue = seq->catalogue,
                                     .genesis = seq->genesis.hash,
                                     .author_rate_kib = o->author_rate_kib,
                                     .limits_outdated = !seq->catalogue->loaded,
                                     .ended = intake_ended,
                                     .self = seq};
    const int rc = open_event_history(seq, error);
    return rc ? rc : dsdn_pool_open(&pool, &seq->pool, &seq->kept, error);
}

int sequencer_open_signer(struct sequencer *seq, struct dsdn_error *error)
{
    struct dsdn_signer_options signer = {
        .io = &dsdn_io_system, .path = seq->signer_path, .genesis = seq->genesis.hash, .key = &seq->key};
    const struct dsdn_pool_report kept = seq->kept;
    struct dsdn_signer_report locks;
    const int rc = dsdn_signer_open(&signer, &seq->signer, &locks, error);
    if (rc) return rc;
    if (kept.cut || locks.cut)
        dsdn_line(seq->lines, DSDN_WARN, "publisher",
                  "a crash cut %llu bytes of a transaction and %llu bytes of a batch; neither had been acknowledged",
                  (unsigned long long)kept.cut, (unsigned long long)locks.cut);
    dsdn_line(seq->lines, DSDN_DEBUG, "publisher", "transactions in the pool: %llu; signed batches that are not final: %llu",
              (unsigned long long)kept.kept, (unsigned long long)locks.locks);
    seq->is_lock_fresh = locks.fresh;
    return DSDN_OK;
}

int sequencer_open_publisher(struct sequencer *seq, struct dsdn_authority *authority, struct dsdn_error *error)
{
    const struct coordinator_options *o = seq->options;
    struct dsdn_publisher_options publisher = {
        .catalogue = seq->catalogue,
        .genesis = {seq->genesis.bytes, seq->genesis.len},
        .io = &dsdn_io_system,
        .scratch = seq->scratch_path,
        .pool = seq->pool,
        .signer = seq->signer,
        .key = &seq->key,
        .authority = authority,
        .limits = {.events_max = o->batch_events,
                   .bytes_max = (size_t)o->batch_bytes,
                   .delay_ms = o->delay_ms,
                   .idle_ms = o->idle_ms},
        .group = sequencer_member_key(seq) != NULL,
        .fresh_lock = seq->is_lock_fresh,
        .made = on_made,
        .self = seq,
    };
    return dsdn_publisher_new(&publisher, &seq->publisher, error);
}

/* What an earlier process was posting when it ended may have been included, or may yet be. */
static int resume_submission(struct sequencer *seq, struct dsdn_error *error)
{
    struct dsdn_follow_status status;
    uint8_t *record;
    size_t len;
    int rc = dsdn_io_read_file(&dsdn_io_system, seq->submit_path, DSDN_SUBMIT_RECORD_MAX, &record, &len, error);
    if (rc == DSDN_E_NOT_FOUND) return DSDN_OK;
    if (rc) return rc;
    dsdn_follow_status(seq->follow, &status);
    rc = dsdn_submitter_resume(seq->submitter, record, len, status.want, error);
    if (rc)
        dsdn_error_at(error, seq->submit_path, DSDN_NO_OFFSET);
    else
        dsdn_publisher_posting(seq->publisher);
    free(record);
    return rc;
}

int sequencer_open_posting(struct sequencer *seq, struct dsdn_error *error)
{
    int rc = open_submitter(seq, error);
    if (!rc) rc = outage_open(seq, error);
    return rc ? rc : resume_submission(seq, error);
}

int sequencer_open_log(struct sequencer *seq, struct coordinators *others, struct dsdn_error *error)
{
    struct follower *f = &seq->host.follower;
    struct follower_options options = host_follower_options(&seq->host);
    struct dsdn_follow_status status;
    if (others) options.coordinators = others;
    options.header = seq->header;
    options.reading_key = NULL; /* the file may be a pipe, and is read already */
    options.fallback = NULL; /* outage_open opens the layers, once the directory is locked */
    options.keep_direct = options.routes = true;
    options.keeps_proofs = seq->catalogue->loaded; /* a ledger has no peers that keep them */
    /* A single sequencer may have the only copy of the log, so its operator decides. */
    if (!seq->options->seat) options.replaced = NULL;
    options.compares_roots = seq->options->read_only;
    options.subscribe = seq->options->subscribe;
    options.timeout_ms = seq->options->timeout_ms;
    int rc = follower_open(f, &options, error);
    if (rc) return rc;
    f->genesis.reading_key = seq->genesis.reading_key;
    seq->follow = f->follow;
    seq->da = f->da;
    seq->origin_lag = (uint64_t)DSDN_SETTING(host_state(&seq->host), origin_lag_max);
    if (f->report.store.cut_bytes)
        dsdn_line(seq->lines, DSDN_WARN, "log", "a crash cut %llu unacknowledged bytes from the log; they are read again",
                  (unsigned long long)f->report.store.cut_bytes);
    dsdn_follow_status(seq->follow, &status);
    if (status.first)
        dsdn_line(seq->lines, DSDN_INFO, "log", "starts at batch %llu; the state before it is trusted",
                  (unsigned long long)status.first);
    return DSDN_OK;
}

static int check_genesis(const struct sequencer *seq, struct dsdn_error *error)
{
    const struct dsdn_ev_genesis_declared *g = &seq->genesis.event;
    char chain_id[64] = "";
    if (!g->da_chain_id.len)
        return dsdn_fail(error, DSDN_E_USAGE, "this genesis names no Celestia chain, so there is nowhere to publish");
    if (seq->options->ns && memcmp(seq->options->ns, g->da_namespace, DSDN_NAMESPACE_LEN) != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "the namespace of --da differs from the one in the genesis");
    memcpy(chain_id, g->da_chain_id.bytes, g->da_chain_id.len < sizeof chain_id ? g->da_chain_id.len : sizeof chain_id - 1);
    return dsdn_namespace_check(g->da_namespace, chain_id, error);
}

int sequencer_load_key(struct sequencer *seq, struct dsdn_error *error)
{
    seq->lines = &seq->host.lines;
    seq->catalogue = catalogue_loaded(0) ? catalogue_loaded(0) : catalogue_default();
    const int rc = seq->catalogue->loaded ? options_check_for_ledger(seq->options, error) : DSDN_OK;
    return rc ? rc : load_key(seq->options->key, &seq->key, error);
}

int sequencer_load_genesis(struct sequencer *seq, struct dsdn_error *error)
{
    const struct coordinator_options *o = seq->options;
    int rc = host_find_network(&seq->host, PEERING_COORDINATOR, error);
    if (!rc) rc = dsdn_reading_key_use_file(o->host.reading_key, error);
    if (!rc) rc = dsdn_genesis_load(&seq->genesis, &dsdn_io_system, host_genesis(&seq->host), error);
    if (!rc) rc = dsdn_reading_key_check(&seq->genesis, error);
    if (!rc) rc = catalogue_check(&seq->genesis, error);
    if (!rc && !seq->catalogue->loaded && catalogue_of_genesis(&seq->genesis)->loaded) {
        seq->catalogue = catalogue_of_genesis(&seq->genesis); /* the first rules; engines find later ones in the log */
        rc = options_check_for_ledger(o, error);
    }
    if (!rc) rc = check_genesis(seq, error);
    if (!rc) rc = make_paths(seq, o->host.data, error);
    return rc || seq->catalogue->loaded ? rc : options_check_for_network(o, error);
}

void sequencer_close_publisher(struct sequencer *seq)
{
    outage_close(&seq->outage);
    dsdn_publisher_free(seq->publisher);
    dsdn_submitter_free(seq->submitter);
    backfill_close(&seq->backfill);
    dsdn_signer_close(seq->signer);
    dsdn_pool_close(seq->pool);
    event_history_close(seq->serve.lines.history);
    seq->serve.lines.history = NULL;
}

void sequencer_close_log(struct sequencer *seq)
{
    follower_close(&seq->host.follower);
}

/* The follower's layers point to the genesis, so the log is closed first. */
void sequencer_unload(struct sequencer *seq)
{
    dsdn_text_free(&seq->genesis_json);
    dsdn_genesis_free(&seq->genesis);
    dsdn_sign_wipe(&seq->key);
}
