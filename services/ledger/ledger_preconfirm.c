#include "services/ledger/ledger_preconfirm.h"

#include "services/ledger/ledger.h"
#include "sinks/publish/pool_ledger.h"
#include "statemachine/final.h"
#include "statemachine/nonces.h"

#include <inttypes.h>
#include <unistd.h>

enum { TELL_EVERY_MS = 2000, POOL_SYNC_MS = 1000 };

static struct ledger_preconfirm *preconfirm_of(const struct coordinator *c)
{
    return &c->ledger->preconfirm;
}

struct dsdn_batch_journal *ledger_journal(const struct coordinator *c)
{
    return preconfirm_of(c)->journal;
}

/* ---- whether they are given ---- */

/* The emergency store is among these members too. */
static bool has_certifiers(const struct dsdn_state *s)
{
    return s->tables[dsdn_sys_TABLE_quorum_member].live_cnt != 0;
}

/* A standby could take over without the journal, so --preconfirm-alone counts only while the log names none.
 */
static const char *judge(const struct coordinator *c, uint64_t *copied)
{
    const struct dsdn_state *s = host_state(&c->host);
    const bool has_standby = !dsdn_zero32(dsdn_head(s)->next_authority);
    *copied = UINT64_MAX;
    if (has_certifiers(s)) return "QUORUM";
    if (!ledger_keys_may_sign(c)) return "NOT_SEQUENCER";
    if (!dsdn_equal32(dsdn_head(s)->authority, c->key.public_key)) return "KEYS_CHANGING";
    if (!has_standby && !c->options->preconfirm_alone) return "NO_STANDBY";
    if (has_standby && (!ledger_journal(c) || !ledger_standby_synced(c, copied))) return "STANDBY_SILENT";
    if (!c->host.has_state || c->ledger->failure.code) return "NOT_PUBLISHING";
    if (ledger_staleness(c)) return "STALE";
    if (ledger_upgrades(c)) return "UPGRADING";
    return dsdn_publisher_obstacle(c->publisher, s, dsdn_follow_final(c->follow));
}

const char *ledger_no_preconfirmations(const struct coordinator *c)
{
    uint64_t copied;
    return judge(c, &copied);
}

/* ---- opening ---- */

static bool on_gives(void *self)
{
    return !ledger_no_preconfirmations(self);
}

static bool on_holds_still(void *self)
{
    return preconfirm_of(self)->readers.len != 0;
}

static bool on_origin(void *self, uint64_t height, struct dsdn_origin *origin)
{
    return dsdn_follow_origin(((const struct coordinator *)self)->follow, height, origin);
}

static void on_refused(void *self, uint64_t sequence, const struct dsdn_error *why)
{
    dsdn_line(((const struct coordinator *)self)->lines, DSDN_WARN, "sequencer",
              "batch %" PRIu64 " of the previous sequencer is not valid, so its preconfirmations lapse: %s",
              sequence, why->message);
}

static void make_path(const struct coordinator *c, char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%s/batches.journal", c->options->host.data);
}

int ledger_journal_open(struct coordinator *c, struct dsdn_error *error)
{
    struct ledger_preconfirm *p = preconfirm_of(c);
    char path[PATH_MAX];
    if (p->journal) return DSDN_OK;
    make_path(c, path);
    int rc = dsdn_preconfirmer_new(&c->key, &p->preconfirmer, error);
    if (!rc) rc = dsdn_batch_journal_open(&dsdn_io_system, path, c->genesis.hash, &p->journal, error);
    const struct dsdn_open_batch_options options = {.journal = p->journal,
                                                    .preconfirmer = p->preconfirmer,
                                                    .gives = on_gives,
                                                    .holds_still = on_holds_still,
                                                    .watch = ledger_crashes_watch,
                                                    .origin = on_origin,
                                                    .refused = on_refused};
    return rc ? rc : dsdn_publisher_use_journal(c->publisher, &options, error);
}

/* What an earlier process has preconfirmed binds this one, whatever its options are. */
int ledger_preconfirm_open(struct coordinator *c, struct dsdn_error *error)
{
    char path[PATH_MAX];
    if (c->options->preconfirm_alone && has_certifiers(host_state(&c->host)))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--preconfirm-alone is not for a ledger whose genesis names a quorum or an emergency store, "
            "because a certificate could displace any batch");
    make_path(c, path);
    return c->options->preconfirm_alone || access(path, F_OK) == 0 ? ledger_journal_open(c, error) : DSDN_OK;
}

void ledger_preconfirm_close(struct ledger_preconfirm *p)
{
    dsdn_batch_journal_close(p->journal);
    dsdn_preconfirmer_free(p->preconfirmer);
    dsdn_buffer_free(&p->readers);
    *p = (struct ledger_preconfirm){0};
}

/* ---- reading ---- */

struct dsdn_engine *ledger_preconfirmed_engine(const struct coordinator *c)
{
    const struct ledger_preconfirm *p = preconfirm_of(c);
    if (ledger_no_preconfirmations(c) || dsdn_batch_journal_end(p->journal) > p->released) return NULL;
    return dsdn_publisher_ahead(c->publisher);
}

static bool must_wait(const struct coordinator *c)
{
    return !ledger_no_preconfirmations(c) && !ledger_preconfirmed_engine(c);
}

static void on_reader_gone(struct dsdn_request *r)
{
    struct dsdn_buffer *readers = &preconfirm_of(r->state)->readers;
    struct dsdn_request **at = (void *)readers->bytes;
    while (*at != r) at++;
    readers->len -= sizeof(struct dsdn_request *);
    memmove((void *)at, readers->bytes + readers->len, sizeof(struct dsdn_request *));
}

/* Without memory, it is answered from Celestia's state. */
bool ledger_waits_for_release(struct coordinator *c, struct dsdn_request *r)
{
    if (!must_wait(c) ||
        dsdn_buffer_add(&preconfirm_of(c)->readers, (const uint8_t *)&r, sizeof(struct dsdn_request *), NULL))
        return false;
    r->state = c;
    r->gone = on_reader_gone;
    return true;
}

static void answer_readers(struct coordinator *c)
{
    struct dsdn_buffer *readers = &preconfirm_of(c)->readers;
    while (readers->len && !must_wait(c)) {
        struct dsdn_request *r;
        readers->len -= sizeof(struct dsdn_request *);
        memcpy((void *)&r, readers->bytes + readers->len, sizeof(struct dsdn_request *));
        r->state = NULL;
        r->gone = NULL;
        r->route->answer(c, r);
        loop_wake(&c->host.loop); /* transactions may have been held back for it */
    }
}

bool ledger_preconfirm_holds(const struct coordinator *c, const uint8_t id[32])
{
    return ledger_journal(c) && dsdn_preconfirmer_holds(preconfirm_of(c)->preconfirmer, id);
}

bool ledger_preconfirmation(const struct coordinator *c, const uint8_t id[32],
                            struct dsdn_preconfirmation *out)
{
    return ledger_journal(c) && dsdn_preconfirmer_find(preconfirm_of(c)->preconfirmer, id, out);
}

/* The pool lacks the transactions of inherited batches. */
uint64_t ledger_pending_nonce(const struct coordinator *c, const uint8_t author[32])
{
    const struct dsdn_engine *ahead = ledger_journal(c) ? dsdn_publisher_ahead(c->publisher) : NULL;
    const uint64_t pooled = dsdn_pool_highest_nonce(c->pool, author);
    const uint64_t used = ahead ? dsdn_nonces_of(dsdn_engine_state(ahead), author).highest : 0;
    return pooled > used ? pooled : used;
}

/* ---- turns ---- */

void ledger_preconfirm_run(struct coordinator *c)
{
    struct ledger_preconfirm *p = preconfirm_of(c);
    struct dsdn_follow_status log;
    if (!p->journal || !c->host.has_state || c->ledger->failure.code) return;
    dsdn_follow_status(c->follow, &log);
    if (dsdn_publisher_run(c->publisher, log.queue_full ? NULL : dsdn_follow_queue(c->follow), clock_time(),
                           &c->ledger->failure))
        return;
    if (p->sent == dsdn_batch_journal_end(p->journal)) return;
    p->sent = dsdn_batch_journal_end(p->journal);
    ledger_standby_send(c);
}

void ledger_preconfirm_release(struct coordinator *c)
{
    struct ledger_preconfirm *p = preconfirm_of(c);
    struct dsdn_error *failure = &c->ledger->failure;
    uint64_t copied;
    bool any = false;
    if (!p->journal) return;
    if (!failure->code && !dsdn_batch_journal_sync(p->journal, failure) && !judge(c, &copied)) {
        const uint64_t synced = dsdn_batch_journal_synced(p->journal),
                       durable = copied < synced ? copied : synced;
        if (p->released < durable) p->released = durable;
        (void)dsdn_preconfirmer_release(p->preconfirmer, p->released, &any, failure);
    }
    if (any) ledger_waiting_preconfirmed(c);
    answer_readers(c);
}

bool ledger_preconfirm_covers_pool(const struct coordinator *c)
{
    struct dsdn_pool_stats pool;
    if (!ledger_journal(c) || c->ledger->failure.code || !dsdn_publisher_ahead(c->publisher)) return false;
    dsdn_pool_stats(c->pool, &pool);
    return !pool.waiting && !dsdn_pool_check(c->pool, NULL) &&
           dsdn_batch_journal_synced(ledger_journal(c)) >= dsdn_batch_journal_end(ledger_journal(c));
}

bool ledger_preconfirm_awaits(const struct coordinator *c, uint64_t record)
{
    return preconfirm_of(c)->released < record && !ledger_no_preconfirmations(c);
}

void ledger_preconfirm_applied(struct coordinator *c, const struct dsdn_prepared *batch)
{
    if (!ledger_journal(c)) return;
    const struct dsdn_signed *own = dsdn_signer_find(c->signer, batch->batch.header.sequence);
    dsdn_preconfirmer_applied(preconfirm_of(c)->preconfirmer, batch,
                              own && dsdn_equal32(own->lock.hash, batch->batch.hash));
}

/* ---- telling the operator ---- */

static void tell_changes(struct coordinator *c)
{
    struct ledger_preconfirm *p = preconfirm_of(c);
    const char *reason = ledger_no_preconfirmations(c);
    const struct dsdn_preconfirmer_stats stats = dsdn_preconfirmer_stats(p->preconfirmer);
    if (stats.lapsed != p->told_lapsed)
        dsdn_line(
            c->lines, DSDN_WARN, "sequencer",
            "preconfirmations have lapsed, because their batches did not reach Celestia as promised: %" PRIu64,
            stats.lapsed - p->told_lapsed);
    p->told_lapsed = stats.lapsed;
    if (!c->host.has_state || !ledger_keys_may_sign(c) ||
        (p->told_ms && clock_ticks() < p->told_ms + TELL_EVERY_MS))
        return;
    if (p->told_ms && strcmp(reason ? reason : "", p->told_reason) == 0) return;
    if (reason)
        dsdn_line(c->lines, p->told_ms && !*p->told_reason ? DSDN_WARN : DSDN_INFO, "sequencer",
                  "giving no preconfirmations (%s), so calls wait for Celestia", reason);
    else
        dsdn_line(c->lines, DSDN_INFO, "sequencer", "giving preconfirmations");
    p->told_reason = reason ? reason : "";
    p->told_ms = clock_ticks();
}

int ledger_preconfirm_tick(struct coordinator *c, struct dsdn_error *error)
{
    struct ledger_preconfirm *p = preconfirm_of(c);
    struct dsdn_follow_status log;
    if (!p->journal) return DSDN_OK;
    dsdn_follow_status(c->follow, &log);
    if (log.complete != DSDN_HEIGHT_NONE) dsdn_preconfirmer_expire(p->preconfirmer, log.complete);
    tell_changes(c);
    if (clock_ticks() >= p->pool_synced_ms + POOL_SYNC_MS) {
        p->pool_synced_ms = clock_ticks();
        const int rc = dsdn_pool_sync(c->pool, error);
        if (rc) return rc;
    }
    return dsdn_batch_journal_final(p->journal, dsdn_follow_final(c->follow), error);
}

static struct dsdn_preconfirmer_stats stats_of(const struct coordinator *c)
{
    return ledger_journal(c) ? dsdn_preconfirmer_stats(preconfirm_of(c)->preconfirmer)
                             : (struct dsdn_preconfirmer_stats){0};
}

static uint64_t oldest_age_ms(const struct dsdn_preconfirmer_stats *stats)
{
    const uint64_t now_ms = clock_time();
    return stats->open && now_ms > stats->oldest_ms ? now_ms - stats->oldest_ms : 0;
}

void ledger_preconfirm_status(const struct coordinator *c, struct dsdn_text *t)
{
    const struct dsdn_preconfirmer_stats stats = stats_of(c);
    const char *reason = ledger_no_preconfirmations(c);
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

void ledger_preconfirm_metrics(const struct coordinator *c, struct dsdn_text *t)
{
    const struct dsdn_preconfirmer_stats stats = stats_of(c);
    const char *reason = ledger_journal(c) ? ledger_no_preconfirmations(c) : NULL; /* off is not paused */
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
