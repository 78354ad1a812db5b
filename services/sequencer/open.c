/* open.c: a coordinator takes up what its data directory holds, and lets go of it. */
#include "services/coordinator/coordinator.h"

#include "log/private_dir.h"
#include "services/coordinator/genesis.h"
#include "services/ledger/ledger.h"
#include "services/coordinator/receipts.h"
#include "services/host/service.h"
#include "log/key_file.h"
#include "net/event_history.h"
#include "net/service.h"
#include "views/catalogue_load.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { WINDOW_DEVNET = 4 /* heights: where fees are play money a batch may land twice sooner than be late */ };

static int load_key(const char *path, struct dsdn_sign_key *key, struct dsdn_error *error)
{
    return dsdn_service_credential(path) ? dsdn_key_file_read(path, key, error) : dsdn_key_file_load(path, key, error);
}

static int make_paths(struct coordinator *c, const char *data, struct dsdn_error *error)
{
    const struct {
        char *out;
        const char *name;
    } paths[] = {
        {c->follow_dir, "log"},          {c->pool_path, "pool.journal"}, {c->signer_path, "signer.journal"},
        {c->scratch_path, "copy.state"}, {c->submit_path, "submission"}};
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        if (snprintf(paths[i].out, sizeof c->follow_dir, "%s/%s", data, paths[i].name) >=
            (int)sizeof c->follow_dir)
            return dsdn_fail(error, DSDN_E_USAGE, "the path of the data directory is too long");
    int rc = dsdn_private_dir_make(data, error);
    return rc ? rc : service_room(data, error);
}

static int save_submission(void *self, const uint8_t *record, size_t len, struct dsdn_error *error)
{
    struct coordinator *c = self;
    if (!len) { /* should the file come back after a crash, the blobs are looked for once more */
        (void)unlink(c->submit_path);
        return DSDN_OK;
    }
    return dsdn_io_write_file(&dsdn_io_system, c->submit_path, record, len, error);
}

static int open_submitter(struct coordinator *c, struct dsdn_error *error)
{
    const struct coordinator_options *o = c->options;
    const struct dsdn_ev_genesis_declared *g = &c->genesis.event;
    struct dsdn_submitter_options submitter = {.post.gas_price = o->gas_price_nano, .save = save_submission, .self = c};
    if (o->max_gas_price_nano && o->gas_price_nano > o->max_gas_price_nano)
        return dsdn_fail(error, DSDN_E_USAGE, "--gas-price is above --max-gas-price, so no batch could be posted");
    submitter.post.max_gas_price = o->max_gas_price_nano;
    if (g->chain_profile == DSDN_PROFILE_DEVNET) submitter.window = WINDOW_DEVNET;
    submitter.repost_fee_max = o->repost_fee;
    if (c->da->token_readable && !dsdn_service_credential(o->host.token_file))
        dsdn_line(c->lines, DSDN_WARN, "node", "other users can read the token in %s; run chmod 600 on it",
                  o->host.token_file);
    int rc = backfill_open(c, submitter, error);
    return rc ? rc : dsdn_submitter_new(c->da, &submitter, &c->submitter, error);
}

static void on_made(void *self, const struct dsdn_publisher_batch *batch)
{
    const struct coordinator *c = self;
    char hash[65];
    dsdn_hex_encode(batch->hash, 32, hash);
    dsdn_line(c->lines, DSDN_DEBUG, "publisher",
              "%s %llu %.16s origin %llu time %llu: %u bundles, %u direct, %u events, %zu bytes%s%s",
              batch->resumed ? "resumed" : "signed", (unsigned long long)batch->sequence, hash,
              (unsigned long long)batch->origin_height, (unsigned long long)batch->time_ms, batch->bundles,
              batch->direct, batch->events, batch->len, batch->resumed ? "" : ", ",
              batch->resumed ? "" : dsdn_batch_reason_name(batch->reason));
}

/* Whoever makes a network on a mock primary wants his nodes to work at once.  Elsewhere people decide who
 * takes part, whatever the genesis calls itself: a node that anybody can register gets what others store. */
static bool is_mock(const struct dsdn_ev_genesis_declared *g)
{
    return g->chain_profile == DSDN_PROFILE_DEVNET && g->da_chain_id.len == strlen(GENESIS_DEVNET_CHAIN) &&
           memcmp(g->da_chain_id.bytes, GENESIS_DEVNET_CHAIN, g->da_chain_id.len) == 0;
}

/* It is opened before the pool, which reports into it, and also without --listen, so that such a run leaves no hole in it. */
static int open_event_history(struct coordinator *c, struct dsdn_error *error)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/events", c->options->host.data);
    c->serve.lines.history = event_history_open(&dsdn_io_system, path, SERVE_EVENTS_BYTES, clock_time());
    return c->serve.lines.history ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
}

/* What the sequencer of the storage network adds to its batches. */
static int open_authority(struct coordinator *c, struct dsdn_error *error)
{
    const struct coordinator_options *o = c->options;
    int rc = committee_open(c, error);
    if (rc) return rc;
    struct dsdn_authority_options authority = {
        .admit = is_mock(&c->genesis.event), .also = joining_say, .self = c, .sign = receipts_sign, .signer = c};
    authority.upgrade = o->upgrade;
    if (o->upgrade && c->genesis.event.founder_m && !catalogue_loaded(0))
        return dsdn_fail(error, DSDN_E_USAGE, "--upgrade is for a network without founders; this one needs their UpgradeScheduled");
    rc = prober_open(c, &authority, error);
    if (rc) return rc;
    c->authority = dsdn_authority_new(&authority);
    if (!c->authority) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    return DSDN_OK;
}

static int open_publisher(struct coordinator *c, struct dsdn_error *error)
{
    const struct coordinator_options *o = c->options;
    struct dsdn_pool_options pool = {.io = &dsdn_io_system,
                                     .path = c->pool_path,
                                     .catalogue = c->catalogue,
                                     .genesis = c->genesis.hash,
                                     .author_rate_kib = o->author_rate_kib,
                                     .limits_outdated = !c->catalogue->loaded,
                                     .ended = intake_ended,
                                     .self = c};
    struct dsdn_signer_options signer = {
        .io = &dsdn_io_system, .path = c->signer_path, .genesis = c->genesis.hash, .key = &c->key};
    struct dsdn_pool_report kept;
    struct dsdn_signer_report locks;
    int rc = dsdn_pool_open(&pool, &c->pool, &kept, error);
    if (!rc && c->ledger) rc = ledger_pool_open(c, error);
    if (!rc) rc = dsdn_signer_open(&signer, &c->signer, &locks, error);
    if (rc) return rc;
    if (kept.cut || locks.cut)
        dsdn_line(c->lines, DSDN_WARN, "publisher",
                  "a crash cut %llu bytes of a transaction and %llu bytes of a batch; neither had been acknowledged",
                  (unsigned long long)kept.cut, (unsigned long long)locks.cut);
    dsdn_line(c->lines, DSDN_DEBUG, "publisher", "transactions in the pool: %llu; signed batches that are not final: %llu",
              (unsigned long long)kept.kept, (unsigned long long)locks.locks);
    rc = c->ledger ? ledger_crashes_open(c, error) : open_authority(c, error);
    if (rc) return rc;
    struct dsdn_publisher_options publisher = {
        .catalogue = c->catalogue,
        .genesis = {c->genesis.bytes, c->genesis.len},
        .io = &dsdn_io_system,
        .scratch = c->scratch_path,
        .pool = c->pool,
        .signer = c->signer,
        .key = &c->key,
        .authority = c->authority,
        .limits = {.events_max = o->batch_events,
                   .bytes_max = (size_t)o->batch_bytes,
                   .delay_ms = o->delay_ms,
                   .idle_ms = o->idle_ms},
        .group = c->committee != NULL,
        .fresh_lock = locks.fresh,
        .made = on_made,
        .self = c,
    };
    rc = dsdn_publisher_new(&publisher, &c->publisher, error);
    if (rc || !c->ledger) return rc;
    dsdn_publisher_set_ledger(c->publisher, &ledger_hooks);
    return ledger_preconfirm_open(c, error);
}

/* What an earlier process was posting when it ended may have been included, or may yet be. */
static int resume_submission(struct coordinator *c, struct dsdn_error *error)
{
    struct dsdn_follow_status status;
    uint8_t *record;
    size_t len;
    int rc = dsdn_io_read_file(&dsdn_io_system, c->submit_path, DSDN_SUBMIT_RECORD_MAX, &record, &len, error);
    if (rc == DSDN_E_NOT_FOUND) return DSDN_OK;
    if (rc) return rc;
    dsdn_follow_status(c->follow, &status);
    rc = dsdn_submitter_resume(c->submitter, record, len, status.want, error);
    if (rc)
        dsdn_error_at(error, c->submit_path, DSDN_NO_OFFSET);
    else
        dsdn_publisher_posting(c->publisher);
    free(record);
    return rc;
}

static int open_log(struct coordinator *c, struct dsdn_error *error)
{
    struct follower *f = &c->host.follower;
    struct follower_options options = host_follower_options(&c->host);
    struct dsdn_follow_status status;
    options.coordinators = &c->joining.others;
    options.header = c->joining.header;
    options.fallback = NULL; /* outage_open opens the layers, once the directory is locked */
    options.keep_direct = options.routes = true;
    options.keeps_proofs = c->ledger != NULL;
    /* A single sequencer may have the only copy of the log, so its operator decides. */
    if (!c->options->seat) options.replaced = NULL;
    options.subscribe = c->options->subscribe;
    options.timeout_ms = c->options->timeout_ms;
    int rc = follower_open(f, &options, error);
    if (rc) return rc;
    c->follow = f->follow;
    c->da = f->da;
    if (c->ledger) ledger_meanwhile_open(c);
    c->origin_lag = (uint64_t)DSDN_SETTING(host_state(&c->host), origin_lag_max);
    if (f->report.store.cut_bytes)
        dsdn_line(c->lines, DSDN_WARN, "log", "a crash cut %llu unacknowledged bytes from the log; they are read again",
                  (unsigned long long)f->report.store.cut_bytes);
    dsdn_follow_status(c->follow, &status);
    if (status.first)
        dsdn_line(c->lines, DSDN_INFO, "log", "starts at batch %llu; the state before it is trusted",
                  (unsigned long long)status.first);
    return c->ledger ? ledger_attach(c, error) : DSDN_OK;
}

static int check_genesis(const struct coordinator *c, struct dsdn_error *error)
{
    const struct dsdn_ev_genesis_declared *g = &c->genesis.event;
    char chain_id[64] = "";
    if (!g->da_chain_id.len)
        return dsdn_fail(error, DSDN_E_USAGE, "this genesis names no Celestia chain, so there is nowhere to publish");
    if (c->options->ns && memcmp(c->options->ns, g->da_namespace, DSDN_NAMESPACE_LEN) != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "the namespace of --da differs from the one in the genesis");
    memcpy(chain_id, g->da_chain_id.bytes, g->da_chain_id.len < sizeof chain_id ? g->da_chain_id.len : sizeof chain_id - 1);
    return dsdn_namespace_check(g->da_namespace, chain_id, error);
}

int coordinator_open(struct coordinator *c, struct dsdn_error *error)
{
    const struct coordinator_options *o = c->options;
    c->lines = &c->host.lines;
    c->drills.rules.every_ms = 1000 * o->drill_s;
    c->catalogue = catalogue_loaded(0) ? catalogue_loaded(0) : catalogue_default();
    int rc = c->catalogue->loaded ? ledger_check_options(o, error) : DSDN_OK;
    if (!rc) rc = load_key(o->key, &c->key, error);
    if (!rc) rc = committee_load(o, &c->key, &c->committee, error);
    if (!rc) rc = handoff_open(c, error);
    if (!rc) rc = faucet_open(c, error);
    if (!rc) rc = host_find_network(&c->host, PEERING_COORDINATOR, error);
    if (!rc) rc = dsdn_genesis_load(&c->genesis, &dsdn_io_system, host_genesis(&c->host), error);
    if (!rc) rc = catalogue_check(&c->genesis, error);
    if (!rc && !c->catalogue->loaded && catalogue_of_genesis(&c->genesis)->loaded) {
        c->catalogue = catalogue_of_genesis(&c->genesis); /* the first rules; engines find later ones in the log */
        rc = ledger_check_options(o, error);
    }
    if (!rc) rc = check_genesis(c, error);
    if (!rc) rc = make_paths(c, o->host.data, error);
    if (!rc && c->catalogue->loaded) rc = ledger_open(c, error);
    if (!rc && !c->ledger && (o->standby || o->take_over))
        rc = dsdn_fail(error, DSDN_E_USAGE, "--standby and --take-over are for a ledger; a storage network has `dsdn-coordinator rotate-key`");
    if (!rc && !c->ledger && (o->standby_address || o->standby_listen || o->take_over_after_s))
        rc = dsdn_fail(error, DSDN_E_USAGE, "--standby-address, --standby-listen and --take-over-after are for a ledger");
    if (!rc && !c->ledger && (o->priority_keys.len || o->batch_fuel || o->has_daily_cost))
        rc = dsdn_fail(error, DSDN_E_USAGE, "--priority-key, --batch-fuel and --daily-cost are for a ledger; a storage network has fees");
    if (!rc && !c->ledger && o->preconfirm_alone) rc = dsdn_fail(error, DSDN_E_USAGE, "--preconfirm-alone is for a ledger");
    if (!rc && c->ledger) rc = ledger_changes_open(c, error);
    if (!rc) rc = validating_attach(c, error);
    if (!rc) rc = committee_add_peers(c, error);
    if (!rc) rc = host_join(&c->host, c->committee ? committee_member_key(c->committee) : &c->key, error);
    if (!rc) rc = joining_open(c, error);
    if (!rc) rc = open_log(c, error);
    if (!rc) rc = host_save_network(&c->host, error);
    if (!rc) rc = open_event_history(c, error);
    if (!rc) rc = open_publisher(c, error);
    if (!rc) rc = open_submitter(c, error);
    if (!rc) rc = outage_open(c, error);
    if (!rc && !c->ledger) rc = recovery_open(c, error);
    if (!rc) drills_open(c);
    if (!rc) rc = resume_submission(c, error);
    if (!rc && c->ledger) rc = ledger_standby_open(c, error);
    if (!rc && c->ledger) rc = ledger_takeover_open(c, error);
    return rc;
}

void coordinator_close(struct coordinator *c)
{
    joining_close(c);
    committee_close(c->committee);
    committee_close(c->courier);
    recovery_close(&c->recovery);
    markers_close(c);
    outage_close(&c->outage);
    dsdn_publisher_free(c->publisher);
    dsdn_authority_free(c->authority);
    prober_close(&c->prober);
    dsdn_submitter_free(c->submitter);
    backfill_close(&c->backfill);
    dsdn_signer_close(c->signer);
    dsdn_pool_close(c->pool);
    event_history_close(c->serve.lines.history);
    c->serve.lines.history = NULL;
    ledger_detach(c);
    follower_close(&c->host.follower); /* its layers point to the genesis */
    ledger_close(c);
    dsdn_genesis_free(&c->genesis);
    dsdn_sign_wipe(&c->faucet.key);
    dsdn_sign_wipe(&c->key);
}
