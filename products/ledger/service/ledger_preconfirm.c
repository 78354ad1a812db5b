#include "products/ledger/service/ledger_preconfirm.h"

#include "products/ledger/service/ledger.h"
#include "sinks/publish/pool_ledger.h"
#include "statemachine/final.h"
#include "statemachine/nonces.h"

#include <inttypes.h>
#include <unistd.h>

enum { TELL_EVERY_MS = 2000, POOL_SYNC_MS = 1000 };

struct dsdn_batch_journal *ledger_journal(const struct ledger *l)
{
    return l->preconfirm.journal;
}

/* ---- whether they are given ---- */

/* The emergency store is among these members too. */
static bool has_certifiers(const struct dsdn_state *s)
{
    return s->tables[dsdn_sys_TABLE_quorum_member].live_cnt != 0;
}

/* A standby could take over without the journal, so --preconfirm-alone counts only while the log names none.
 */
static const char *judge(const struct ledger *l, uint64_t *copied)
{
    const struct dsdn_state *s = host_state(&l->seq.host);
    const bool has_standby = !dsdn_zero32(dsdn_head(s)->next_authority);
    *copied = UINT64_MAX;
    if (has_certifiers(s)) return "QUORUM";
    if (l->keys.role == LEDGER_SEQUENCER && ledger_reading_key_check(l, NULL)) return "READING_KEY";
    if (!ledger_keys_may_sign(l)) return "NOT_SEQUENCER";
    if (!dsdn_equal32(dsdn_head(s)->authority, l->seq.key.public_key)) return "KEYS_CHANGING";
    if (!has_standby && !l->seq.options->preconfirm_alone) return "NO_STANDBY";
    if (has_standby && (!ledger_journal(l) || !ledger_standby_synced(l, copied))) return "STANDBY_SILENT";
    if (!l->seq.host.has_state || l->failure.code) return "NOT_PUBLISHING";
    if (ledger_staleness(l)) return "STALE";
    if (ledger_upgrades(l)) return "UPGRADING";
    return dsdn_publisher_obstacle(l->seq.publisher, s, dsdn_follow_final(l->seq.follow));
}

const char *ledger_no_preconfirmations(const struct ledger *l)
{
    uint64_t copied;
    return judge(l, &copied);
}

/* ---- opening ---- */

static bool on_gives(void *self)
{
    return !ledger_no_preconfirmations(self);
}

static bool on_holds_still(void *self)
{
    return ((struct ledger *)self)->preconfirm.readers.len != 0;
}

static bool on_origin(void *self, uint64_t height, struct dsdn_origin *origin)
{
    return dsdn_follow_origin(((const struct ledger *)self)->seq.follow, height, origin);
}

static void on_refused(void *self, uint64_t sequence, const struct dsdn_error *why)
{
    const struct ledger *l = self;
    dsdn_line(l->seq.lines, DSDN_WARN, "sequencer",
              "batch %" PRIu64 " of the previous sequencer is not valid, so its preconfirmations lapse: %s",
              sequence, ledger_discreet(l, dsdn_error_text(why->code), why->message));
}

static void make_path(const struct ledger *l, char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%s/batches.journal", l->seq.options->host.data);
}

int ledger_journal_open(struct ledger *l, struct dsdn_error *error)
{
    struct ledger_preconfirm *p = &l->preconfirm;
    char path[PATH_MAX];
    if (p->journal) return DSDN_OK;
    make_path(l, path);
    int rc = dsdn_preconfirmer_new(&l->seq.key, &p->preconfirmer, error);
    if (!rc) rc = dsdn_batch_journal_open(&dsdn_io_system, path, l->seq.genesis.hash, &p->journal, error);
    const struct dsdn_open_batch_options options = {.journal = p->journal,
                                                    .preconfirmer = p->preconfirmer,
                                                    .is_incomplete = ledger_recall_is_pending,
                                                    .gives = on_gives,
                                                    .holds_still = on_holds_still,
                                                    .watch = ledger_crashes_watch,
                                                    .origin = on_origin,
                                                    .refused = on_refused};
    return rc ? rc : dsdn_publisher_use_journal(l->seq.publisher, &options, error);
}

/* What an earlier process has preconfirmed binds this one, whatever its options are. */
int ledger_preconfirm_open(struct ledger *l, struct dsdn_error *error)
{
    char path[PATH_MAX];
    if (l->seq.options->preconfirm_alone && has_certifiers(host_state(&l->seq.host)))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--preconfirm-alone is not for a ledger whose genesis names a quorum or an emergency store, "
            "because a certificate could displace any batch");
    make_path(l, path);
    return l->seq.options->preconfirm_alone || access(path, F_OK) == 0 ? ledger_journal_open(l, error)
                                                                       : DSDN_OK;
}

void ledger_preconfirm_close(struct ledger_preconfirm *p)
{
    dsdn_batch_journal_close(p->journal);
    dsdn_preconfirmer_free(p->preconfirmer);
    dsdn_buffer_free(&p->readers);
    *p = (struct ledger_preconfirm){0};
}

/* ---- reading ---- */

struct dsdn_engine *ledger_preconfirmed_engine(const struct ledger *l)
{
    const struct ledger_preconfirm *p = &l->preconfirm;
    if (ledger_no_preconfirmations(l) || dsdn_batch_journal_end(p->journal) > p->released) return NULL;
    return dsdn_publisher_ahead(l->seq.publisher);
}

static bool must_wait(const struct ledger *l)
{
    return !ledger_no_preconfirmations(l) && !ledger_preconfirmed_engine(l);
}

static void on_reader_gone(struct dsdn_request *r)
{
    struct dsdn_buffer *readers = &((struct ledger *)r->state)->preconfirm.readers;
    struct dsdn_request **at = (void *)readers->bytes;
    while (*at != r) at++;
    readers->len -= sizeof(struct dsdn_request *);
    memmove((void *)at, readers->bytes + readers->len, sizeof(struct dsdn_request *));
}

/* Without memory, it is answered from Celestia's state. */
bool ledger_waits_for_release(struct ledger *l, struct dsdn_request *r)
{
    if (!must_wait(l) ||
        dsdn_buffer_add(&l->preconfirm.readers, (const uint8_t *)&r, sizeof(struct dsdn_request *), NULL))
        return false;
    r->state = l;
    r->gone = on_reader_gone;
    return true;
}

static void answer_readers(struct ledger *l)
{
    struct dsdn_buffer *readers = &l->preconfirm.readers;
    while (readers->len && !must_wait(l)) {
        struct dsdn_request *r;
        readers->len -= sizeof(struct dsdn_request *);
        memcpy((void *)&r, readers->bytes + readers->len, sizeof(struct dsdn_request *));
        r->state = NULL;
        r->gone = NULL;
        r->route->answer(l, r);
        loop_wake(&l->seq.host.loop); /* transactions may have been held back for it */
    }
}

bool ledger_preconfirm_holds(const struct ledger *l, const uint8_t id[32])
{
    return ledger_journal(l) && dsdn_preconfirmer_holds(l->preconfirm.preconfirmer, id);
}

bool ledger_preconfirmation(const struct ledger *l, const uint8_t id[32], struct dsdn_preconfirmation *out)
{
    return ledger_journal(l) && dsdn_preconfirmer_find(l->preconfirm.preconfirmer, id, out);
}

/* The pool lacks the transactions of inherited batches. */
uint64_t ledger_pending_nonce(const struct ledger *l, const uint8_t author[32])
{
    const struct dsdn_engine *ahead = ledger_journal(l) ? dsdn_publisher_ahead(l->seq.publisher) : NULL;
    const uint64_t pooled = dsdn_pool_highest_nonce(l->seq.pool, author);
    const uint64_t used = ahead ? dsdn_nonces_of(dsdn_engine_state(ahead), author).highest : 0;
    return pooled > used ? pooled : used;
}

/* ---- turns ---- */

void ledger_preconfirm_run(struct ledger *l)
{
    struct ledger_preconfirm *p = &l->preconfirm;
    struct dsdn_follow_status log;
    if (!p->journal || !l->seq.host.has_state || l->failure.code) return;
    dsdn_follow_status(l->seq.follow, &log);
    if (dsdn_publisher_run(l->seq.publisher, log.queue_full ? NULL : dsdn_follow_queue(l->seq.follow),
                           clock_time(), &l->failure))
        return;
    if (p->sent == dsdn_batch_journal_end(p->journal)) return;
    p->sent = dsdn_batch_journal_end(p->journal);
    ledger_standby_send(l);
}

void ledger_preconfirm_release(struct ledger *l)
{
    struct ledger_preconfirm *p = &l->preconfirm;
    struct dsdn_error *failure = &l->failure;
    uint64_t copied;
    bool any = false;
    if (!p->journal) return;
    if (!failure->code && !dsdn_batch_journal_sync(p->journal, failure) && !judge(l, &copied)) {
        const uint64_t synced = dsdn_batch_journal_synced(p->journal),
                       durable = copied < synced ? copied : synced;
        if (p->released < durable) p->released = durable;
        (void)dsdn_preconfirmer_release(p->preconfirmer, p->released, &any, failure);
    }
    if (any) ledger_waiting_preconfirmed(l);
    answer_readers(l);
}

bool ledger_preconfirm_covers_pool(const struct ledger *l)
{
    struct dsdn_pool_stats pool;
    if (!ledger_journal(l) || l->failure.code || !dsdn_publisher_ahead(l->seq.publisher)) return false;
    dsdn_pool_stats(l->seq.pool, &pool);
    return !pool.waiting && !dsdn_pool_check(l->seq.pool, NULL) &&
           dsdn_batch_journal_synced(ledger_journal(l)) >= dsdn_batch_journal_end(ledger_journal(l));
}

bool ledger_preconfirm_awaits(const struct ledger *l, uint64_t record)
{
    return l->preconfirm.released < record && !ledger_no_preconfirmations(l);
}

void ledger_preconfirm_applied(struct ledger *l, const struct dsdn_prepared *batch)
{
    if (!ledger_journal(l)) return;
    const struct dsdn_signed *own = dsdn_signer_find(l->seq.signer, batch->batch.header.sequence);
    dsdn_preconfirmer_applied(l->preconfirm.preconfirmer, batch,
                              own && dsdn_equal32(own->lock.hash, batch->batch.hash));
}

/* ---- telling the operator ---- */

static void tell_changes(struct ledger *l)
{
    struct ledger_preconfirm *p = &l->preconfirm;
    const char *reason = ledger_no_preconfirmations(l);
    const struct dsdn_preconfirmer_stats stats = dsdn_preconfirmer_stats(p->preconfirmer);
    if (stats.lapsed != p->told_lapsed)
        dsdn_line(
            l->seq.lines, DSDN_WARN, "sequencer",
            "preconfirmations have lapsed, because their batches did not reach Celestia as promised: %" PRIu64,
            stats.lapsed - p->told_lapsed);
    p->told_lapsed = stats.lapsed;
    if (!l->seq.host.has_state || !ledger_keys_may_sign(l) ||
        (p->told_ms && clock_ticks() < p->told_ms + TELL_EVERY_MS))
        return;
    if (p->told_ms && strcmp(reason ? reason : "", p->told_reason) == 0) return;
    if (reason)
        dsdn_line(l->seq.lines, p->told_ms && !*p->told_reason ? DSDN_WARN : DSDN_INFO, "sequencer",
                  "giving no preconfirmations (%s), so calls wait for Celestia", reason);
    else
        dsdn_line(l->seq.lines, DSDN_INFO, "sequencer", "giving preconfirmations");
    p->told_reason = reason ? reason : "";
    p->told_ms = clock_ticks();
}

int ledger_preconfirm_tick(struct ledger *l, struct dsdn_error *error)
{
    struct ledger_preconfirm *p = &l->preconfirm;
    struct dsdn_follow_status log;
    if (!p->journal) return DSDN_OK;
    dsdn_follow_status(l->seq.follow, &log);
    if (log.complete != DSDN_HEIGHT_NONE) dsdn_preconfirmer_expire(p->preconfirmer, log.complete);
    tell_changes(l);
    if (clock_ticks() >= p->pool_synced_ms + POOL_SYNC_MS) {
        p->pool_synced_ms = clock_ticks();
        const int rc = dsdn_pool_sync(l->seq.pool, error);
        if (rc) return rc;
    }
    return dsdn_batch_journal_final(p->journal, dsdn_follow_final(l->seq.follow), error);
}

static struct dsdn_preconfirmer_stats stats_of(const struct ledger *l)
{
    return ledger_journal(l) ? dsdn_preconfirmer_stats(l->preconfirm.preconfirmer)
                             : (struct dsdn_preconfirmer_stats){0};
}

static uint64_t oldest_age_ms(const struct dsdn_preconfirmer_stats *stats)
{
    const uint64_t now_ms = clock_time();
    return stats->open && now_ms > stats->oldest_ms ? now_ms - stats->oldest_ms : 0;
}

void ledger_preconfirm_status(const struct ledger *l, struct dsdn_text *t)
{
    const struct dsdn_preconfirmer_stats stats = stats_of(l);
    const char *reason = ledger_no_preconfirmations(l);
    dsdn_text_key(t, "preconfirmations");
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "reason");
    if (reason)
        dsdn_text_string(t, reason);
    else
        dsdn_text_null(t);
    dsdn_text_member_u64(t, "open", stats.open);
    dsdn_text_member_u64(t, "oldest_age_ms", oldest_age_ms(&stats));
    dsdn_text_member_u64(t, "oldest_by_height", stats.oldest_by_height);
    dsdn_text_member_u64(t, "given", stats.given);
    dsdn_text_member_u64(t, "kept", stats.kept);
    dsdn_text_member_u64(t, "lapsed", stats.lapsed);
    dsdn_text_close(t, '}');
}

static void put_family(struct dsdn_text *t, const char *name, const char *type, const char *help)
{
    dsdn_text_format(t,
                     "# TYPE dsdn_ledger_preconfirmations_%s %s\n# HELP dsdn_ledger_preconfirmations_%s %s\n",
                     name, type, name, help);
}

static void put_figure(struct dsdn_text *t, const char *name, bool is_counter, const char *help,
                       uint64_t value)
{
    put_family(t, name, is_counter ? "counter" : "gauge", help);
    dsdn_text_format(t, "dsdn_ledger_preconfirmations_%s%s %" PRIu64 "\n", name, is_counter ? "_total" : "",
                     value);
}

void ledger_preconfirm_metrics(const struct ledger *l, struct dsdn_text *t)
{
    const struct dsdn_preconfirmer_stats stats = stats_of(l);
    const char *reason = ledger_journal(l) ? ledger_no_preconfirmations(l) : NULL; /* off is not paused */
    put_figure(t, "open", false, "preconfirmed transactions that are not on Celestia yet", stats.open);
    put_figure(t, "oldest_seconds", false, "age of the oldest of those; 0 if there is none",
               oldest_age_ms(&stats) / 1000);
    put_figure(t, "given", true, "transactions that were preconfirmed", stats.given);
    put_figure(t, "kept", true, "preconfirmations that the log has kept", stats.kept);
    put_figure(t, "lapsed", true, "preconfirmations that the log has not kept", stats.lapsed);
    put_family(t, "paused", "gauge", "1 while none are given, with the reason");
    dsdn_text_format(t, "dsdn_ledger_preconfirmations_paused{reason=\"%s\"} %d\n", reason ? reason : "NONE",
                     reason != NULL);
}
