#include "services/sequencer/outage.h"

#include "adapters/avail.h"
#include "adapters/fallback/clocks.h"
#include "log/small_file.h"
#include "log/text/plural.h"
#include "roles/committee/queries.h"
#include "services/sequencer/sequencer.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

/* ---- the file `reconciled` ----
 *
 * A restarted coordinator learns only by reading which certified batches the primary has, and its node may be behind.  So this file has
 * the height that was read when the last of them arrived, as u64, and its CRC32C.  No batch is posted again before that height is read.
 * It is a cache of what reading shows again, and its loss costs a fee at most.  So a failure is only a warning. */

enum { PATH_CAP = 4096 };

static const struct dsdn_small_file reconciled_file = {
    .what = "the record of the batches that Celestia has",
    .remedy = "it is rebuilt, and a fee may be paid twice",
    .len = 8};

static const char *reconciled_path(const struct sequencer *seq, char out[PATH_CAP])
{
    (void)snprintf(out, PATH_CAP, "%.4000s/reconciled", seq->options->host.data);
    return out;
}

static uint64_t read_reconciled(const struct sequencer *seq)
{
    char path[PATH_CAP];
    uint8_t bytes[8] = {0};
    struct dsdn_error why = DSDN_ERROR_INIT;
    const int rc = dsdn_small_file_read_into(&dsdn_io_system, &reconciled_file, reconciled_path(seq, path), bytes, &why);
    if (rc && rc != DSDN_E_NOT_FOUND) dsdn_line(seq->lines, DSDN_WARN, "fallback", "%s: %s", why.file, why.message);
    return dsdn_load64(bytes);
}

static void record_reconciled(struct sequencer *seq, const struct dsdn_follow_status *log)
{
    struct outage *o = &seq->outage;
    char path[PATH_CAP];
    uint8_t bytes[8];
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint64_t at = o->recorded > log->settled ? o->recorded : log->settled;
    while (at < log->included && !dsdn_shelf_any(o->shelf, at)) at++;
    o->recorded = log->included;
    if (at >= log->included || log->newest.height <= read_reconciled(seq)) return;
    dsdn_store64(bytes, log->newest.height);
    if (dsdn_small_file_write(&dsdn_io_system, &reconciled_file, reconciled_path(seq, path), bytes, sizeof bytes, &why))
        dsdn_line(seq->lines, DSDN_WARN, "fallback", "after a restart a fee may be paid twice: %s: %s", why.file, why.message);
}

/* ---- opening ---- */

/* From --fallback, or from the flags of `serve`. */
static int name_layers(struct outage *out, const struct coordinator_options *o, struct dsdn_error *error)
{
    const struct coordinator_api *c = o->api;
    int len = snprintf(out->layers, sizeof out->layers, "%s", o->host.fallback ? o->host.fallback : "");
    if (c && c->fallback) {
        bool quorum = strcmp(c->fallback_type, "quorum") == 0;
        len = snprintf(out->layers, sizeof out->layers, "%s%s%s%s", quorum ? "quorum:" : "",
                       quorum ? c->quorum_validators : "", c->emergency_url ? " emergency:" : "",
                       c->emergency_url ? c->emergency_url : "");
    }
    return len < (int)sizeof out->layers ? DSDN_OK
                                         : dsdn_fail(error, DSDN_E_USAGE, "the names of the fallback layers are too long");
}

/* Where blocks come several times a second, nobody waits for minutes. */
static struct dsdn_monitor_options patience(const struct sequencer *seq)
{
    struct dsdn_monitor_options m = {.warning_ms = seq->options->warning_ms,
                                     .fallback_ms = 1000 * seq->options->fallback_s,
                                     .emergency_ms = 1000 * seq->options->emergency_s,
                                     .look_ms = seq->options->look_ms};
    if (!m.warning_ms && dsdn_avail_genesis(&seq->genesis)) m.warning_ms = 90000; /* a block takes 20 s */
    if (seq->genesis.event.chain_profile != DSDN_PROFILE_DEVNET) return m;
    if (!m.warning_ms) m.warning_ms = 5000;
    if (!m.fallback_ms) m.fallback_ms = 30000;
    if (!m.emergency_ms) m.emergency_ms = 180000;
    if (!m.look_ms) m.look_ms = 1000;
    return m;
}

static struct dsdn_outage_options rules_of(const struct sequencer *seq)
{
    const struct coordinator_api *api = seq->options->api;
    struct dsdn_outage_options rules = {
        .monitor = patience(seq), .batches = DSDN_OUTAGE_BATCHES, .retries = 3, .pause_ms = 1000};
    if (!api) return rules;
    if (api->reconcile_batch < DSDN_OUTAGE_BATCHES) rules.batches = (uint32_t)api->reconcile_batch;
    rules.retries = api->reconcile_retries;
    rules.pause_ms = api->reconcile_delay_ms;
    return rules;
}

int outage_open(struct sequencer *seq, struct dsdn_error *error)
{
    struct outage *o = &seq->outage;
    struct follower *f = &seq->host.follower;
    char path[4096];
    const struct coordinator_api *api = seq->options->api;
    int rc = DSDN_OK;
    if (api && api->fallback && strcmp(api->fallback_type, "emergency") == 0)
        rc = host_refuse_unused(&seq->options->host, "--quorum-validators", "with --fallback-da-type emergency", error);
    if (!rc) rc = name_layers(o, seq->options, error);
    snprintf(path, sizeof path, "%.4000s/certificates", seq->options->host.data);
    if (!rc) rc = dsdn_shelf_open(&dsdn_io_system, path, seq->genesis.hash, &o->shelf, error);
    if (!rc) rc = fallback_open(&f->fallback, &f->router, o->layers, seq->genesis.hash, seq->follow, o->shelf, error);
    f->fallback.percent_min = (uint8_t)seq->options->quorum_threshold;
    struct dsdn_outage_options rules = rules_of(seq);
    rules.monitor.quorum = f->router.layers[DSDN_DA_QUORUM] != NULL;
    rules.monitor.emergency = f->router.layers[DSDN_DA_EMERGENCY] != NULL;
    o->read_ms = clock_ticks();
    dsdn_outage_init(&o->rules, &rules, o->read_ms);
    o->rules.posted_height = read_reconciled(seq);
    return rc;
}

void outage_close(struct outage *o)
{
    dsdn_shelf_close(o->shelf);
    for (uint32_t i = 0; i < DSDN_OUTAGE_BATCHES; i++) dsdn_buffer_free(&o->blobs[i]);
    *o = (struct outage){.shelf = NULL};
}

static bool is_drill(const struct sequencer *seq)
{
    return seq->hooks.is_drill && seq->hooks.is_drill(seq);
}

/* ---- pruning ---- */

enum { PRUNING_TEXT_CAP = 120 };

/* The next height is a few seconds younger than the newest that was read.  Avail keeps its blocks. */
static uint64_t pruning_ms(const struct sequencer *seq, const struct dsdn_follow_status *log)
{
    if (!outage_routes(&seq->outage) || is_drill(seq) || dsdn_avail_genesis(&seq->genesis)) return 0;
    uint64_t read_ms = log->newest.time_ms ? log->newest.time_ms : dsdn_head(host_state(&seq->host))->origin_time;
    return read_ms ? read_ms + 1000 * (uint64_t)DSDN_PRIMARY_PERIOD : 0;
}

uint64_t outage_pruning_s(const struct outage *o)
{
    const uint64_t now_ms = clock_time();
    return o->pruning_ms > now_ms ? (o->pruning_ms - now_ms) / 1000 : 0;
}

/* A clause to append to a message; "" outside fallback. */
static const char *pruning_text(const struct outage *o, char text[PRUNING_TEXT_CAP])
{
    const time_t seconds = (time_t)(o->pruning_ms / 1000);
    const uint64_t hours = outage_pruning_s(o) / 3600;
    char day[16];
    struct tm at;
    if (!o->pruning_ms || !gmtime_r(&seconds, &at) || !strftime(day, sizeof day, "%Y-%m-%d", &at)) return "";
    if (!outage_pruning_s(o))
        snprintf(text, PRUNING_TEXT_CAP, "; since %s, only an archival Celestia node or a peer has the next height", day);
    else
        snprintf(text, PRUNING_TEXT_CAP, "; Celestia prunes the next height on %s, in %.40s", day,
                 hours < 48 ? COUNTED(hours, "hour", "hours") : COUNTED(hours / 24, "day", "days"));
    return text;
}

void outage_write_pruning(const struct outage *o, struct dsdn_text *t)
{
    if (!o->pruning_ms) return;
    dsdn_text_member_u64(t, "pruning_at_ms", o->pruning_ms);
    dsdn_text_member_u64(t, "pruning_in_s", outage_pruning_s(o));
}

void outage_health(const struct outage *o, struct health *h)
{
    char text[PRUNING_TEXT_CAP];
    if (!o->pruning_ms || !h->code) return;
    const size_t len = strlen(h->message);
    (void)snprintf(h->message + len, sizeof h->message - len, "%s", pruning_text(o, text));
}

/* ---- looking ---- */

/* Blocks that cannot be read are as good as none.  Far behind nobody asks for a newer head, so reading old heights begins no outage;
 * but only a new head and a new height together end one. */
static uint64_t worked(const struct sequencer *seq)
{
    uint64_t at = seq->host.health.head_ms ? seq->host.health.head_ms : seq->host.health.begun_ms;
    if (outage_routes(&seq->outage) ? at > seq->outage.read_ms : at < seq->outage.read_ms) at = seq->outage.read_ms;
    return seq->host.reading.on && seq->host.reading.since_ms < at ? seq->host.reading.since_ms : at;
}

/* It compares two times of the log, so this host's clock does not matter. */
static bool shows_no_outage(const struct sequencer *seq, const struct dsdn_follow_status *log)
{
    if (seq->host.follower.why.code) return false;
    const struct dsdn_state *s = host_state(&seq->host);
    return dsdn_head(s)->time_ms < log->newest.time_ms + seq->outage.rules.monitor.options.warning_ms &&
           !(seq->hooks.log_has_outage && seq->hooks.log_has_outage(s));
}

static struct dsdn_outage_facts facts_of(const struct sequencer *seq)
{
    struct dsdn_publisher_status publisher;
    struct dsdn_follow_status log;
    dsdn_publisher_status(seq->publisher, &publisher);
    dsdn_follow_status(seq->follow, &log);
    const struct follower *f = &seq->host.follower;
    return (struct dsdn_outage_facts){.now_ms = clock_ticks(),
                                      .worked_ms = worked(seq),
                                      .refusals = dsdn_submitter_trouble(seq->submitter)->cnt,
                                      .quorum_works = fallback_works(&seq->host.follower.fallback, true),
                                      .next = log.next,
                                      .included = log.included,
                                      .read = log.newest.height,
                                      .head = dsdn_da_head(seq->da).height,
                                      .has_read_all = !f->fallback.resuming && (f->why.code || !follower_behind(f)),
                                      .saw_certified = f->fallback.read != 0,
                                      .lacks_node = sequencer_lacks_node(seq),
                                      .others_post = seq->hooks.others_post && seq->hooks.others_post(seq),
                                      .has_batch = publisher.flight != 0,
                                      .late = publisher.late};
}

uint64_t outage_pending(const struct sequencer *seq)
{
    struct dsdn_outage_facts facts = facts_of(seq);
    return dsdn_outage_pending(&facts);
}

static void tell(struct sequencer *seq)
{
    struct outage *o = &seq->outage;
    enum dsdn_primary_status status = o->rules.monitor.status;
    char text[300], pruning[PRUNING_TEXT_CAP];
    if (outage_is_manual(seq)) return;
    if (status == DSDN_PRIMARY_DEGRADED || status == DSDN_PRIMARY_EMERGENCY) {
        enum dsdn_batch_route route = outage_route(seq);
        const struct dsdn_submitter_trouble *posting = dsdn_submitter_trouble(seq->submitter);
        const bool is_refused = posting->cnt && posting->meaning.outcome == DSDN_OUTCOME_REFUSED && !follower_away(&seq->host.follower);
        snprintf(text, sizeof text, "%s; batches go to the %s%s%s",
                 is_refused ? "the Celestia node refuses to post" : "Celestia is unavailable", dsdn_batch_route_name(route),
                 route == DSDN_ROUTE_EMERGENCY ? " store" : "", pruning_text(o, pruning));
        dsdn_trouble_on(seq->lines, &o->trouble, "fallback", text,
                        is_refused ? posting->meaning.advice : "restore the Celestia node; no data is lost meanwhile");
    } else if (status == DSDN_PRIMARY_RECOVERING) {
        dsdn_line(seq->lines, DSDN_INFO, "fallback", "Celestia is available again; %s to reconcile",
                  COUNTED(outage_pending(seq), "batch", "batches"));
    } else if (status == DSDN_PRIMARY_HEALTHY) {
        dsdn_trouble_off(seq->lines, &o->trouble, "fallback");
    }
}

int outage_turn(struct sequencer *seq, struct dsdn_error *error)
{
    struct outage *o = &seq->outage;
    struct dsdn_follow_status log;
    if (!seq->host.health.begun_ms) return DSDN_OK; /* nobody has looked at the primary yet */
    dsdn_follow_status(seq->follow, &log);
    if (log.newest.height > o->read) {
        o->read = log.newest.height;
        o->read_ms = clock_ticks();
    }
    record_reconciled(seq, &log);
    dsdn_outage_let_go(&o->rules, log.settled, log.durable, o->shelf, seq->signer);
    struct dsdn_outage_facts facts = facts_of(seq);
    if (facts.has_read_all && !o->rules.start.over) facts.shows_no_outage = shows_no_outage(seq, &log);
    bool changed = dsdn_outage_look(&o->rules, &facts);
    enum dsdn_batch_route route = outage_route(seq);
    if (route != o->route && o->rules.monitor.status != DSDN_PRIMARY_RECOVERING) changed = true;
    o->route = route;
    o->pruning_ms = pruning_ms(seq, &log);
    if (changed && !is_drill(seq)) tell(seq);
    seq->host.follower.prefer_fallback = dsdn_outage_certifies(&o->rules, &facts);
    return dsdn_shelf_settled(o->shelf, dsdn_signer_floor(seq->signer), error);
}

bool outage_is_manual(const struct sequencer *seq)
{
    return seq->outage.rules.monitor.forced >= 0 && !is_drill(seq);
}

bool outage_orders_batches(const struct sequencer *seq)
{
    const struct dsdn_state *s = host_state(&seq->host);
    const struct dsdn_sign_key *member = sequencer_member_key(seq);
    if (!member) return dsdn_equal32(seq->key.public_key, dsdn_head(s)->authority);
    return dsdn_committee_seated(s, dsdn_head(s)->authority_epoch, member->public_key);
}

const char *outage_set_manual(struct sequencer *seq, bool manual)
{
    if (manual == outage_is_manual(seq)) return NULL;
    if (manual && !seq->host.follower.fallback.cnt) return "no fallback layer is configured";
    if (manual && !fallback_works(&seq->host.follower.fallback, true) && !fallback_works(&seq->host.follower.fallback, false))
        return "too few validators respond to certify batches, so the log would stop; they are asked every 30 s";
    if (manual && is_drill(seq)) return "a failover test is running; try again in a moment";
    if (manual && !outage_orders_batches(seq))
        return "only a single sequencer or a member of the committee can enter fallback manually, and this coordinator is neither";
    dsdn_monitor_force(&seq->outage.rules.monitor, manual ? DSDN_PRIMARY_DEGRADED : -1, clock_ticks());
    dsdn_line(seq->lines, DSDN_WARN, "fallback",
              manual ? "entered manually; batches go to the fallback layers until `dsdn-coordinator fallback leave`"
                     : "left manually; the health of the DA layer decides again");
    return NULL;
}

bool outage_routes(const struct outage *o)
{
    return dsdn_outage_away(&o->rules);
}

enum dsdn_batch_route outage_route(const struct sequencer *seq)
{
    static const enum dsdn_batch_route routes[] = {
        [DSDN_DA_PRIMARY] = DSDN_ROUTE_PRIMARY, [DSDN_DA_QUORUM] = DSDN_ROUTE_QUORUM, [DSDN_DA_EMERGENCY] = DSDN_ROUTE_EMERGENCY};
    return routes[dsdn_router_route(&seq->host.follower.router, !outage_routes(&seq->outage))];
}

/* If more than a third of the validators read on, too few of them will confirm that the primary is silent. */
static bool validators_read_on(const struct sequencer *seq)
{
    enum { AHEAD = 10 /* heights; more than a node that works lags by */ };
    const struct dsdn_da *quorum = seq->host.follower.router.layers[DSDN_DA_QUORUM];
    uint32_t cnt = quorum ? layer_members(dsdn_fallback_members(quorum)) : 0, ahead = 0;
    uint64_t read = dsdn_head(host_state(&seq->host))->origin_height;
    if (read < seq->outage.read) read = seq->outage.read;
    for (uint32_t i = 0; i < cnt; i++) ahead += dsdn_fallback_member(quorum, i)->height > read + AHEAD;
    return 3 * ahead > cnt;
}

bool outage_is_of_posting(const struct sequencer *seq)
{
    const struct dsdn_monitor *m = &seq->outage.rules.monitor;
    return follower_away(&seq->host.follower) ? validators_read_on(seq) : m->taken_ms < m->looked_ms;
}

bool outage_saves(const struct sequencer *seq)
{
    struct dsdn_outage_facts facts = facts_of(seq);
    return dsdn_outage_saves(&seq->outage.rules, &facts);
}

bool outage_publishes(const struct sequencer *seq)
{
    struct dsdn_outage_facts facts = facts_of(seq);
    return dsdn_outage_publishes(&seq->outage.rules, &facts);
}

/* ---- the time of batches ---- */

static bool layer_confirms_clock(const struct sequencer *seq, uint64_t now_ms)
{
    const struct dsdn_router *router = &seq->host.follower.router;
    enum dsdn_da_kind kind = dsdn_router_route(router, false);
    return kind != DSDN_DA_PRIMARY && dsdn_fallback_confirms_clock(router->layers[kind], now_ms);
}

/* Validators refuse a batch from the future, and its signer may sign no other.  So a clock that is ahead in an outage would stop the log
 * until that time, however soon it is corrected.  A single sequencer therefore counts on from the newest block or batch, and approaches its
 * clock in steps that the validators confirm.  It cannot know how long it was down, so once after its start it takes a time on which they
 * agree with it.  It does not do so again, because the clocks of one operator can jump together.  A committee's members check each other. */
uint64_t outage_time(struct sequencer *seq, uint64_t block_ms, uint64_t batch_ms)
{
    enum { STEP_MS = 10000 };
    struct outage *o = &seq->outage;
    const uint64_t now_ms = clock_time(), ticks = clock_ticks();
    if (sequencer_member_key(seq)) return now_ms;
    uint64_t time_ms = o->confirmed.time_ms ? o->confirmed.time_ms + (ticks - o->confirmed.ticks) : 0;
    if (!o->confirmed.is_checked && layer_confirms_clock(seq, now_ms)) {
        o->confirmed.is_checked = true;
        time_ms = now_ms;
    }
    if (time_ms < block_ms) time_ms = block_ms;
    if (time_ms < batch_ms) time_ms = batch_ms;
    o->confirmed.time_ms = time_ms;
    o->confirmed.ticks = ticks;
    return outage_routes(o) && now_ms > time_ms + STEP_MS ? time_ms + STEP_MS : now_ms;
}

/* ---- batches ---- */

int outage_offer(struct sequencer *seq, struct dsdn_error *error)
{
    struct outage *o = &seq->outage;
    struct dsdn_outage_facts facts = facts_of(seq);
    struct dsdn_view batch = dsdn_publisher_first(seq->publisher);
    fallback_recall(&seq->host.follower.fallback, batch);
    if (!batch.len || !dsdn_outage_offers(&o->rules, &facts)) return DSDN_OK;
    /* A late batch needs a certificate even while Celestia is usable. */
    bool quorum = dsdn_router_route(&seq->host.follower.router, false) == DSDN_DA_QUORUM;
    return fallback_offer(&seq->host.follower.fallback, quorum, batch, error);
}

uint32_t outage_post(struct sequencer *seq, struct dsdn_view *blobs, struct dsdn_error *error)
{
    struct outage *o = &seq->outage;
    struct dsdn_outage_facts facts = facts_of(seq);
    /* After a restart, the heights that are still unread may have them all. */
    if (!facts.head || facts.read < seq->first_head) return 0;
    uint32_t cnt = dsdn_outage_brings(&o->rules, &facts);
    if (!cnt || dsdn_follow_sync(seq->follow, error)) return 0;
    cnt = dsdn_outage_blobs(o->shelf, dsdn_follow_store(seq->follow), facts.included, cnt, DSDN_SUBMIT_BYTES_MAX, o->blobs,
                            blobs);
    dsdn_outage_posting(&o->rules, cnt);
    return cnt;
}

void outage_posted(struct sequencer *seq, uint64_t height)
{
    struct outage *o = &seq->outage;
    if (height) {
        o->reconciled_ms = clock_time();
        dsdn_line(seq->lines, DSDN_INFO, "fallback", "posted %s to Celestia, at height %llu",
                  COUNTED(o->rules.posting, "batch", "batches"), (unsigned long long)height);
    }
    dsdn_outage_posted(&o->rules, height, clock_ticks());
    for (uint32_t i = 0; i < DSDN_OUTAGE_BATCHES; i++) dsdn_buffer_free(&o->blobs[i]);
}
