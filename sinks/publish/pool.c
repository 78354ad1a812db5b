#include "sinks/publish/pool_ledger_private.h"

#include "log/hash.h"
#include "roles/chain/queries.h"
#include "roles/protocol.h"
#include "sinks/publish/ledger_hooks.h"
#include "statemachine/approvers.h"
#include "statemachine/clock.h"
#include "statemachine/engine/pause.h"
#include "statemachine/nonces.h"
#include "statemachine/prepare.h"

#include <stdlib.h>

#define JOURNAL_SMALL  ((uint64_t)1 << 20)
#define LEDGER_JOURNAL_SMALL ((uint64_t)8 << 20) /* its pool empties within seconds */
#define REWRITE_PIECE  ((size_t)1 << 20)
#define KEY_CACHE_KEYS 4096u
#define FREE_KIB       64u /* refused, or of a stranger in one batch */
#define RESTING_BYTES  ((size_t)1 << 20)

/* Published bundles may take so many times the limits of pending ones: 400 transfers a second for mainnet's 87 minutes until finality. */
enum { PUBLISHED_BUNDLES = 8, PUBLISHED_BYTES = 2 };

static const char *const answer_names[] = {
#define X(name, text) #name,
    DSDN_POOL_ANSWER_LIST(X)
#undef X
};
static const char *const answer_texts[] = {
#define X(name, text) text,
    DSDN_POOL_ANSWER_LIST(X)
#undef X
};

const char *dsdn_pool_answer_name(enum dsdn_pool_answer answer)
{
    return answer < DSDN_POOL_ANSWER_CNT ? answer_names[answer] : "UNKNOWN";
}

const char *dsdn_pool_answer_text(enum dsdn_pool_answer answer)
{
    return answer < DSDN_POOL_ANSWER_CNT ? answer_texts[answer] : "";
}

/* ---- opening ---- */

static int recall(void *self, const uint8_t *payload, size_t len, struct dsdn_error *error)
{
    struct dsdn_pool *pool = self;
    struct dsdn_bundle bundle;
    const uint8_t *p = payload;
    uint8_t id[32];
    if (pool_recall_end(pool, payload, len)) return DSDN_OK;
    int rc = dsdn_bundle_next(payload, &p, payload + len, &bundle, error);
    if (rc) return rc;
    if (p != payload + len || bundle.kind != DSDN_BUNDLE_POOL)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the pool's journal has a record that is not a valid transaction");
    dsdn_bundle_message(pool->options.genesis, &bundle, id);
    /* Two of one nonce: the first had left the pool before the second was accepted, and the file is not
     * rewritten yet. */
    struct pool_entry *left = pool_entries_find(&pool->entries, bundle.author, bundle.nonce);
    if (left && dsdn_equal32(left->id, id)) {
        pool_entries_drop(&pool->entries, left);
    } else if (left) { /* unless a later record ends it, the next settled batch does */
        left->vacated = true;
        pool_entries_take(&pool->entries, left, 1);
    }
    rc = pool_entries_add(&pool->entries, &bundle, id, payload, (uint32_t)len, NULL, error);
    if (!rc) pool_read_terms(pool->options.catalogue, &bundle, pool->entries.waiting.last);
    return rc;
}

int dsdn_pool_open(const struct dsdn_pool_options *options, struct dsdn_pool **out,
                   struct dsdn_pool_report *report, struct dsdn_error *error)
{
    struct dsdn_pool *pool = calloc(1, sizeof *pool);
    bool created;
    *out = NULL;
    if (!pool) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the pool");
    pool->options = *options;
    struct dsdn_pool_options *o = &pool->options;
    if (!o->bundles_max) o->bundles_max = DSDN_POOL_BUNDLES;
    if (!o->author_bundles_max) o->author_bundles_max = DSDN_POOL_AUTHOR_BUNDLES;
    if (!o->bytes_max) o->bytes_max = DSDN_POOL_BYTES;
    if (!o->author_bytes_max) o->author_bytes_max = DSDN_POOL_AUTHOR_BYTES;
    *report = (struct dsdn_pool_report){0};
    int rc = pool_entries_init(&pool->entries, error);
    pool->entries.published_max.cnt = o->bundles_max < UINT32_MAX / PUBLISHED_BUNDLES ? PUBLISHED_BUNDLES * o->bundles_max : UINT32_MAX;
    pool->entries.published_max.bytes = o->bytes_max < SIZE_MAX / PUBLISHED_BYTES ? PUBLISHED_BYTES * o->bytes_max : SIZE_MAX;
    pool->builder = dsdn_batch_builder_new();
    pool->cache = dsdn_key_cache_new(KEY_CACHE_KEYS);
    if (!rc && (!pool->builder || !pool->cache))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the pool");
    if (!rc) {
        struct dsdn_journal_options journal = {.io = o->io,
                                               .path = o->path,
                                               .kind = DSDN_JOURNAL_POOL,
                                               .genesis = o->genesis,
                                               .payload_max = DSDN_BATCH_LIMIT,
                                               .record = recall,
                                               .self = pool};
        rc = dsdn_journal_open(&journal, &pool->journal, &created, &report->cut, error);
    }
    if (rc) {
        dsdn_pool_close(pool);
        return rc;
    }
    report->kept = pool->entries.waiting.cnt;
    *out = pool;
    return DSDN_OK;
}

void dsdn_pool_close(struct dsdn_pool *pool)
{
    if (!pool) return;
    dsdn_journal_close(pool->journal);
    pool_ledger_free(pool->ledger);
    pool_entries_free(&pool->entries);
    dsdn_batch_builder_free(pool->builder);
    dsdn_prepared_free(&pool->prepared);
    dsdn_key_cache_free(pool->cache);
    dsdn_buffer_free(&pool->barred);
    free(pool);
}

/* ---- taking in ---- */

void dsdn_pool_set_catalogue(struct dsdn_pool *pool, const struct dsdn_catalogue *catalogue)
{
    pool->options.catalogue = catalogue;
}

int dsdn_pool_bar(struct dsdn_pool *pool, const uint8_t id[32], struct dsdn_error *error)
{
    struct pool_entry *entry = pool->entries.waiting.first;
    while (entry && !dsdn_equal32(entry->id, id)) entry = entry->next;
    if (entry) pool_drop(pool, entry, "CRASHED");
    return dsdn_buffer_add(&pool->barred, id, 32, error);
}

static bool is_barred(const struct dsdn_pool *pool, const uint8_t id[32], struct dsdn_error *error)
{
    size_t at = 0;
    while (at < pool->barred.len && !dsdn_equal32(pool->barred.bytes + at, id)) at += 32;
    return at < pool->barred.len && dsdn_fail(error, DSDN_E_MALFORMED, "it has crashed a reducer of the sequencer's module");
}

/* Where a nonce stands after a state, valid_until aside (docs/rules/README.md, A bundle). */
enum dsdn_pool_answer pool_judge_nonce(const struct dsdn_state *s, const uint8_t author[32], uint64_t nonce)
{
    const struct dsdn_nonces n = dsdn_nonces_of(s, author);
    if (dsdn_nonce_is_far(n, nonce)) return DSDN_POOL_NONCE_FAR;
    return dsdn_nonce_is_spent(n, nonce) ? DSDN_POOL_NONCE_USED : DSDN_POOL_ACCEPTED;
}

/* Its events would all be AUTHOR_UNKNOWN, and its nonce unused: who publishes it pays for nothing. */
static bool author_unknown(const struct dsdn_pool *pool, const struct dsdn_state *s, const uint8_t author[32])
{
    const struct dsdn_catalogue *catalogue = pool->options.catalogue;
    return dsdn_head(s)->version >= DSDN_PROTOCOL(2, 0, 0) && dsdn_catalogue_admits(catalogue, s, author) != DSDN_OUTCOME_OK;
}

static bool is_approvers_word(const struct dsdn_state *s, const struct pool_entry *entry)
{
    struct dsdn_bundle bundle;
    const uint8_t *at = entry->bytes;
    return !dsdn_bundle_next(entry->bytes, &at, at + entry->len, &bundle, NULL) && dsdn_is_approvers_word(s, &bundle);
}

/* How long the rate limit takes to pay off so many bytes. */
static uint64_t volume_us(const struct dsdn_pool *pool, size_t bytes)
{
    uint64_t kib = pool->options.author_rate_kib ? pool->options.author_rate_kib : DSDN_POOL_VOLUME_KIB;
    return (uint64_t)bytes * 1000000 / (1024 * kib);
}

/* Too much of the author was refused, or published, of late. */
static bool rests(const struct dsdn_pool *pool, const struct pool_author *author, uint64_t time_ms)
{
    if (dsdn_pool_has_priority(pool, author->key)) return false;
    return author->debt_ms > time_ms + (uint64_t)FREE_KIB * DSDN_POOL_REFUSED_MS ||
           author->volume_us / 1000 > time_ms + volume_us(pool, DSDN_POOL_VOLUME_BURST) / 1000;
}

struct pool_amount pool_pending(const struct dsdn_pool *pool, bool duty)
{
    const struct pool_entries *e = &pool->entries;
    if (duty) return (struct pool_amount){e->waiting.cnt, e->waiting.bytes};
    return (struct pool_amount){e->waiting.cnt + e->taken.cnt - e->published.cnt, e->waiting.bytes + e->taken.bytes - e->published.bytes};
}

bool pool_full(const struct dsdn_pool *pool, bool duty, uint32_t bundles, size_t len)
{
    const struct pool_amount pending = pool_pending(pool, duty);
    return pending.cnt + bundles > pool->options.bundles_max || pending.bytes + len > pool->options.bytes_max;
}

/* Is there room for `bundles` more bundles of this author, with `len` more bytes? */
static bool author_has_room(const struct dsdn_pool *pool, const uint8_t author[32], bool pays, uint32_t bundles, size_t len,
                            uint64_t now_ms)
{
    const struct dsdn_pool_options *o = &pool->options;
    struct pool_author *a = pool_entries_author(&pool->entries, author);
    if (!a) return len <= o->author_bytes_max;
    if (a->cnt - a->published.cnt + bundles > o->author_bundles_max && !dsdn_pool_has_priority(pool, author)) return false;
    if (a->bytes - a->published.bytes + len > o->author_bytes_max) return false;
    return pays || !rests(pool, a, now_ms) || a->bytes - a->published.bytes + len <= RESTING_BYTES;
}

/* An event that fails the catalogue's stateless check would make its whole batch invalid. */
static enum dsdn_pool_answer check_events(const struct dsdn_pool *pool, const struct dsdn_prepared *p, struct dsdn_error *error)
{
    const struct dsdn_catalogue *c = pool->options.catalogue;
    for (const struct dsdn_op *op = p->ops; c->check && op < p->ops + p->op_cnt; op++)
        if (c->check(pool->options.genesis, c->events->events[op->event].type, op->version, op->payload, op->len, error))
            return DSDN_POOL_MALFORMED;
    return DSDN_POOL_ACCEPTED;
}

/* By the same code that judges batches: the bundle as a batch of its own. */
enum dsdn_pool_answer pool_decode(struct dsdn_pool *pool, const struct dsdn_engine *e, const uint8_t *bytes, size_t len,
                                  struct dsdn_error *error)
{
    struct dsdn_header header = {.sequence = 0};
    struct dsdn_view batch;
    memcpy(header.genesis, pool->options.genesis, 32);
    dsdn_batch_builder_reset(pool->builder);
    int rc = dsdn_batch_builder_bundle(pool->builder, bytes, len, error);
    if (!rc) rc = dsdn_batch_builder_finish(pool->builder, &header, NULL, &batch, error);
    if (!rc)
        rc = dsdn_prepare(&pool->prepared, pool->options.catalogue, dsdn_engine_seed(e), batch.bytes,
                          batch.len, error);
    if (rc) return rc == DSDN_E_NO_MEMORY ? DSDN_POOL_UNAVAILABLE : DSDN_POOL_MALFORMED;
    const struct dsdn_prepared *p = &pool->prepared;
    const uint64_t version = dsdn_head(dsdn_engine_state(e))->version;
    for (uint32_t i = 0; pool->options.limits_outdated && !p->unknown_type && i < p->op_cnt; i++)
        if (dsdn_protocol_require_event(version, p->ops[i].event, error)) return DSDN_POOL_TYPE_DISABLED;
    if (p->unknown_type || p->since > version) {
        dsdn_fail(error, DSDN_E_TYPE_DISABLED,
                  "the transaction contains an event type or version that is not enabled");
        return DSDN_POOL_TYPE_DISABLED;
    }
    if (pool->ledger && !dsdn_approver_set_cnt(dsdn_engine_state(e)) && dsdn_has_approver_event(&p->bundles[0].bundle)) {
        dsdn_fail(error, DSDN_E_TYPE_DISABLED, "the transaction is an approver's, and this ledger has no approvers");
        return DSDN_POOL_TYPE_DISABLED;
    }
    return pool_judge_reference(dsdn_engine_state(e), &p->bundles[0].bundle, error);
}

/* id: what its author signed. */
static enum dsdn_pool_answer judge_content(struct dsdn_pool *pool, const struct dsdn_engine *e, const uint8_t *bytes, size_t len,
                                           const uint8_t id[32], struct dsdn_error *error)
{
    enum dsdn_pool_answer answer = pool_decode(pool, e, bytes, len, error);
    if (answer != DSDN_POOL_ACCEPTED) return answer;
    const struct dsdn_prepared *p = &pool->prepared;
    const struct dsdn_bundle *bundle = &p->bundles[0].bundle;
    if (pool->ledger && pool_judge_fuel(pool, bundle->author, error)) return DSDN_POOL_TOO_LARGE;
    return pool_verify(pool, bundle, id) ? check_events(pool, p, error) : DSDN_POOL_BAD_SIGNATURE;
}

bool pool_may_take(const struct dsdn_pool *pool, const struct dsdn_state *s, const struct dsdn_bundle *bundle, uint64_t now_ms)
{
    const size_t len = DSDN_BUNDLE_LEN + (size_t)bundle->events_len;
    return bundle->kind == DSDN_BUNDLE_POOL && !pool_expired(bundle->valid_until, now_ms) &&
           !pool_entries_find(&pool->entries, bundle->author, bundle->nonce) &&
           pool_judge_nonce(s, bundle->author, bundle->nonce) == DSDN_POOL_ACCEPTED &&
           author_has_room(pool, bundle->author, false, 1, len, now_ms) && !pool_full(pool, false, 1, len) &&
           !pool_judge_share(pool, s, bundle->author, len, NULL) &&
           (!author_unknown(pool, s, bundle->author) || dsdn_is_approvers_word(s, bundle));
}

/* `judged` has the bundle's terms and rank.  `old` is the waiting bundle that it replaces, or NULL. */
static enum dsdn_pool_answer keep(struct dsdn_pool *pool, const struct dsdn_bundle *bundle, struct dsdn_view record, const uint8_t id[32],
                                  const struct pool_entry *judged, struct pool_entry *old, struct dsdn_error *error)
{
    /* The entry first: a record that is in the file without an entry could not be taken back. */
    if (pool_entries_add(&pool->entries, bundle, id, record.bytes, (uint32_t)record.len, judged, error)) return DSDN_POOL_UNAVAILABLE;
    struct pool_entry *entry = pool->entries.waiting.last;
    if (dsdn_journal_append(pool->journal, &record, 1, error)) {
        pool_entries_drop(&pool->entries, entry);
        return DSDN_POOL_UNAVAILABLE;
    }
    if (old) pool_drop(pool, old, "REPLACED");
    pool_evict(pool, bundle->author, judged->rank.duty);
    return DSDN_POOL_ACCEPTED;
}

static enum dsdn_pool_answer offer(struct dsdn_pool *pool, const struct dsdn_engine *e, uint64_t now_ms,
                                   const struct dsdn_bundle *bundle, const uint8_t *bytes, size_t len,
                                   const uint8_t id[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    size_t room = (size_t)DSDN_SETTING(s, batch_max) - DSDN_BATCH_FIXED_LEN;
    bool priced = pool_priced(pool, s);
    pool_start_timeouts(pool, s);
    if (priced) pool_retake(pool, s);
    if (bundle->kind != DSDN_BUNDLE_POOL) return DSDN_POOL_WRONG_KIND;
    if (len > room) return DSDN_POOL_TOO_LARGE;
    if (is_barred(pool, id, error)) return DSDN_POOL_MALFORMED;
    struct pool_entry *same = pool_entries_find(&pool->entries, bundle->author, bundle->nonce);
    bool lapsed = same && !same->taken && pool_expired(same->valid_until, now_ms); /* nobody looked at it since */
    if (pool->ledger && pool->ledger->is_paused) lapsed = false;
    if (lapsed && !priced) {
        pool->expired++;
        pool_drop(pool, same, "EXPIRED");
        same = NULL;
    }
    if (same && !lapsed && dsdn_equal32(same->id, id)) return DSDN_POOL_KNOWN;
    if (same && (same->taken || !priced || (pool->unsure && !lapsed))) return DSDN_POOL_NONCE_TAKEN;
    enum dsdn_pool_answer answer = pool_judge_nonce(s, bundle->author, bundle->nonce);
    if (answer == DSDN_POOL_NONCE_USED && pool->ledger && pool_spills_have(&pool->ledger->spills, id)) return DSDN_POOL_KNOWN;
    if (pool_expired(bundle->valid_until, now_ms) || (priced && pool_expired(bundle->valid_until, dsdn_head(s)->time_ms)))
        return DSDN_POOL_EXPIRED;
    if (author_unknown(pool, s, bundle->author) && !dsdn_is_approvers_word(s, bundle)) return DSDN_POOL_AUTHOR_UNKNOWN;
    if (answer != DSDN_POOL_ACCEPTED) return answer;

    struct pool_entry judged = {.nonce = bundle->nonce};
    pool_read_terms(pool->options.catalogue, bundle, &judged);
    if (priced) answer = pool_judge_fee(pool, s, bundle->author, &judged, lapsed ? NULL : same, error);
    if (answer != DSDN_POOL_ACCEPTED) return answer;
    uint32_t more = !same;
    size_t growth = !same ? len : len > same->len ? len - same->len : 0;
    if (!author_has_room(pool, bundle->author, pool_pays(pool, &judged), more, growth, now_ms)) return DSDN_POOL_AUTHOR_FULL;
    if (!priced && pool_full(pool, false, more, growth)) return DSDN_POOL_POOL_FULL;
    if (pool->ledger && pool_judge_share(pool, s, bundle->author, len, error)) return DSDN_POOL_POOL_FULL;
    answer = judge_content(pool, e, bytes, len, id, error);
    if (answer != DSDN_POOL_ACCEPTED) return answer;
    if (!pool_can_make_room(pool, bundle->author, &judged.rank, more, growth)) return DSDN_POOL_POOL_FULL;
    return keep(pool, bundle, (struct dsdn_view){bytes, len}, id, &judged, same, error);
}

enum dsdn_pool_answer dsdn_pool_offer(struct dsdn_pool *pool, const struct dsdn_engine *e, uint64_t now_ms,
                                      const uint8_t *bytes, size_t len, size_t *used, uint8_t id[32],
                                      struct dsdn_error *error)
{
    struct dsdn_bundle bundle;
    const uint8_t *p = bytes;
    struct dsdn_error why = DSDN_ERROR_INIT;
    enum dsdn_pool_answer answer = DSDN_POOL_MALFORMED;
    memset(id, 0, 32);
    *used = 0;
    if (!dsdn_bundle_next(bytes, &p, bytes + len, &bundle, &why)) {
        *used = (size_t)(p - bytes);
        dsdn_bundle_message(pool->options.genesis, &bundle, id);
        answer = offer(pool, e, now_ms, &bundle, bytes, *used, id, &why);
    }
    if (answer > DSDN_POOL_KNOWN && !why.code) dsdn_fail(&why, DSDN_E_USAGE, "%s", dsdn_pool_answer_text(answer));
    if (error && answer > DSDN_POOL_KNOWN) *error = why;
    pool->answers[answer]++;
    return answer;
}

bool dsdn_pool_find(const struct dsdn_pool *pool, const uint8_t author[32], uint64_t nonce, uint64_t now_ms,
                    struct dsdn_view *bundle)
{
    const struct pool_entry *entry = pool_entries_find(&pool->entries, author, nonce);
    if (!entry || (!entry->taken && pool_expired(entry->valid_until, now_ms))) return false;
    *bundle = (struct dsdn_view){entry->bytes, entry->len};
    return true;
}

int dsdn_pool_sync(struct dsdn_pool *pool, struct dsdn_error *error)
{
    return dsdn_journal_sync(pool->journal, error);
}

int dsdn_pool_check(const struct dsdn_pool *pool, struct dsdn_error *error)
{
    return dsdn_journal_check(pool->journal, error);
}

/* ---- giving out ---- */

uint64_t pool_next_of(const struct dsdn_engine *e)
{
    return dsdn_head(dsdn_engine_state(e))->sequence + (dsdn_engine_load(e) != NULL);
}

void pool_put_aside(struct dsdn_pool *pool, const struct dsdn_state *s, uint64_t time_ms, uint64_t next)
{
    for (struct pool_entry *entry; (entry = pool_entries_spent(&pool->entries));)
        if (pool_expired(entry->valid_until, time_ms)) {
            pool->expired++;
            pool_drop(pool, entry, "EXPIRED");
        } else if (entry->repeats && !pool_reference_is_used(s, entry))
            pool_entries_take(&pool->entries, entry, dsdn_head(s)->sequence + 1);
        else
            pool_entries_take(&pool->entries, entry, next);
}

/* Its author is new to the log, and enough of him is in this batch: first it says what that is worth. */
static bool unheard(const struct dsdn_state *s, const struct pool_entry *entry)
{
    return entry->author->picked && entry->author->picked + entry->len > FREE_KIB * 1024 &&
           dsdn_sys_nonce_find(s, entry->author->key) == DSDN_NO_ROW;
}

/* Keys are cheap, so while a network that prices rows has no gas price, the authors without stake or a seat share one more limit. */
static bool shares_limit(const struct dsdn_pool *pool, const struct dsdn_state *s, const uint8_t author[32])
{
    const struct dsdn_catalogue *catalogue = pool->options.catalogue;
    return pool->priced && !pool->least && dsdn_rows_priced(s) && catalogue->answers && !catalogue->answers(s, author);
}

static bool over_shared_limit(const struct dsdn_pool *pool, const struct dsdn_state *s, const struct pool_entry *entry, uint64_t time_ms)
{
    return pool->shared_us / 1000 > time_ms + volume_us(pool, DSDN_POOL_VOLUME_BURST) / 1000 &&
           entry->rank.price < DSDN_GAS_PRICE_PUBLIC && !entry->rank.duty && shares_limit(pool, s, entry->author->key);
}

bool pool_throttled(const struct dsdn_pool *pool, const struct dsdn_state *s, const struct pool_entry *entry, uint64_t time_ms)
{
    const bool is_exempt = pool->ledger ? entry->was_published || dsdn_pool_has_priority(pool, entry->author->key) : pool_pays(pool, entry);
    return (author_unknown(pool, s, entry->author->key) && !is_approvers_word(s, entry)) || over_shared_limit(pool, s, entry, time_ms) ||
           (!is_exempt && (rests(pool, entry->author, time_ms) || unheard(s, entry)));
}

/* Before protocol 3.0.0, and for a built-in catalogue without fees. */
static int fill_by_arrival(struct dsdn_pool *pool, const struct dsdn_state *s, uint64_t time_ms, size_t bytes_max,
                           uint32_t events_max, struct dsdn_batch_builder *builder, struct dsdn_pool_filled *filled,
                           struct dsdn_error *error)
{
    size_t hard = (size_t)DSDN_SETTING(s, batch_max) - DSDN_BATCH_FIXED_LEN;
    struct pool_entry *at = NULL;
    uint64_t gas = 0;
    int rc = DSDN_OK;
    if (bytes_max > hard) bytes_max = hard;
    for (struct pool_entry *entry; !rc && (entry = pool_entries_turn(&pool->entries, &at));) {
        enum dsdn_pool_answer nonce = pool_judge_nonce(s, entry->author->key, entry->nonce);
        if (nonce == DSDN_POOL_NONCE_USED || pool_expired(entry->valid_until, time_ms)) {
            pool_entries_spend(&pool->entries, entry);
            continue;
        }
        /* Lower nonces of the author leave with this batch, so FAR is judged again for the next one.  He was
         * known when it was accepted: a batch that is rolled back may have made him so, and will again. */
        if (nonce == DSDN_POOL_NONCE_FAR || pool_throttled(pool, s, entry, time_ms)) {
            pool->held_bytes += entry->len;
            pool->held_events += entry->events;
            continue;
        }
        size_t size = dsdn_batch_builder_size(builder);
        bool first = !filled->bundles && size + entry->len <= hard;
        bool fits = size + entry->len <= bytes_max && filled->events < events_max &&
                    entry->events <= events_max - filled->events;
        gas += entry->terms.weight.gas;
        if (!first && !(fits && dsdn_batch_holds(s, filled->bundles + 1, gas))) break;
        rc = dsdn_batch_builder_bundle(builder, entry->bytes, entry->len, error);
        if (rc) break;
        pool_entries_pick(&pool->entries, entry);
        filled->bundles++;
        filled->events += entry->events;
    }
    pool_put_aside(pool, s, time_ms, dsdn_head(s)->sequence);
    return rc;
}

int dsdn_pool_fill_batch(struct dsdn_pool *pool, const struct dsdn_engine *e, const struct dsdn_pool_batch *batch,
                         struct dsdn_batch_builder *builder, struct dsdn_pool_filled *filled, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    *filled = (struct dsdn_pool_filled){0, 0};
    pool->held_bytes = pool->held_events = 0;
    pool_entries_begin(&pool->entries, batch->time_ms);
    if (pool->ledger) return pool_fill_by_shares(pool, e, batch, builder, filled, error);
    /* A rollback can take the state back to before the upgrade. */
    if (batch->backlog && !dsdn_state_v3(s)) return DSDN_OK;
    if (pool_priced(pool, s)) return pool_fill_by_price(pool, s, batch, builder, filled, error);
    return batch->backlog ? DSDN_OK : fill_by_arrival(pool, s, batch->time_ms, batch->bytes_max, batch->events_max, builder, filled, error);
}

int dsdn_pool_fill(struct dsdn_pool *pool, const struct dsdn_engine *e, uint64_t time_ms, size_t bytes_max,
                   uint32_t events_max, struct dsdn_batch_builder *builder, struct dsdn_pool_filled *filled,
                   struct dsdn_error *error)
{
    struct dsdn_pool_batch batch = {time_ms, dsdn_head(dsdn_engine_state(e))->origin_height, bytes_max, events_max, NULL, false};
    return dsdn_pool_fill_batch(pool, e, &batch, builder, filled, error);
}

void dsdn_pool_took(struct dsdn_pool *pool, uint64_t next)
{
    pool_entries_take_picked(&pool->entries, next);
}

/* The bundles of an author who has to wait would keep the room from others for all that time. */
static void make_way(struct dsdn_pool *pool, struct pool_author *a, uint64_t time_ms)
{
    while (a->highest && !a->highest->was_published && !pool_pays(pool, a->highest) && rests(pool, a, time_ms) &&
           pool_pending(pool, false).bytes > pool->options.bytes_max / 2)
        pool_drop(pool, a->highest, "EVICTED");
}

void dsdn_pool_refused(struct dsdn_pool *pool, const struct dsdn_engine *e, const uint8_t author[32],
                       size_t bytes, uint64_t time_ms)
{
    const struct dsdn_catalogue *catalogue = pool->options.catalogue;
    struct pool_author *a = pool_entries_author(&pool->entries, author);
    if (!a) return;
    bool answers = !catalogue->answers || catalogue->answers(dsdn_engine_state(e), author);
    if (a->debt_ms < time_ms) a->debt_ms = time_ms;
    a->debt_ms += (uint64_t)bytes * DSDN_POOL_REFUSED_MS / (answers ? 16384 : 1024);
    make_way(pool, a, time_ms);
}

void dsdn_pool_charge(struct dsdn_pool *pool, const uint8_t author[32], size_t bytes, uint64_t time_ms)
{
    struct pool_author *a = pool_entries_author(&pool->entries, author);
    if (!a) return;
    if (a->volume_us < 1000 * time_ms) a->volume_us = 1000 * time_ms;
    a->volume_us += volume_us(pool, bytes);
    make_way(pool, a, time_ms);
}

void dsdn_pool_charge_shared(struct dsdn_pool *pool, const struct dsdn_state *s, const uint8_t author[32], size_t bytes, uint64_t time_ms)
{
    if (!shares_limit(pool, s, author)) return;
    if (pool->shared_us < 1000 * time_ms) pool->shared_us = 1000 * time_ms;
    pool->shared_us += volume_us(pool, bytes) / DSDN_POOL_SHARED_AUTHORS;
}

/* A ledger's pool syncs the new file in pieces, and pauses after each.  What arrives then goes into the old file, and to the
 * end of the waiting list, where this loop finds it. */
static int write_live(void *self, struct dsdn_journal *to, struct dsdn_error *error)
{
    struct dsdn_pool *pool = self;
    const struct pool_list *lists[2] = {&pool->entries.taken, &pool->entries.waiting};
    size_t unsynced = 0;
    int rc = DSDN_OK;
    for (int i = 0; i < 2; i++)
        for (const struct pool_entry *entry = lists[i]->first; entry && !rc; entry = entry->next) {
            struct dsdn_view record = {entry->bytes, entry->len};
            rc = dsdn_journal_append(to, &record, 1, error);
            unsynced += entry->len;
            if (rc || !pool->ledger || unsynced < REWRITE_PIECE) continue;
            rc = dsdn_journal_sync(to, error);
            dsdn_pool_pause(pool, unsynced);
            unsynced = 0;
        }
    return rc;
}

int pool_rewrite_journal(struct dsdn_pool *pool, struct dsdn_error *error)
{
    return dsdn_journal_rewrite(pool->journal, write_live, pool, error);
}

int dsdn_pool_settled(struct dsdn_pool *pool, uint64_t next, struct dsdn_error *error)
{
    struct pool_entries *entries = &pool->entries;
    pool_settle(pool, pool->ledger && pool->ledger->final > next ? pool->ledger->final : next);
    uint64_t live = DSDN_JOURNAL_HEADER_LEN + entries->waiting.bytes + entries->taken.bytes +
                    (uint64_t)DSDN_JOURNAL_RECORD_LEN * (entries->waiting.cnt + entries->taken.cnt);
    if (dsdn_journal_bytes(pool->journal) <= (pool->ledger ? LEDGER_JOURNAL_SMALL : JOURNAL_SMALL) + 2 * live) return DSDN_OK;
    return pool_rewrite_journal(pool, error);
}

void dsdn_pool_stats(const struct dsdn_pool *pool, struct dsdn_pool_stats *stats)
{
    const struct pool_entries *entries = &pool->entries;
    *stats = (struct dsdn_pool_stats){.waiting = entries->waiting.cnt,
                                      .taken = entries->taken.cnt,
                                      .waiting_bytes = entries->waiting.bytes,
                                      .taken_bytes = entries->taken.bytes,
                                      .waiting_events = entries->waiting.events,
                                      .held_bytes = pool->held_bytes,
                                      .held_events = pool->held_events,
                                      .expired = pool->expired,
                                      .settled = pool->settled,
                                      .journal_bytes = dsdn_journal_bytes(pool->journal)};
    memcpy(stats->ends, pool->ends, sizeof stats->ends);
    memcpy(stats->answers, pool->answers, sizeof stats->answers);
}
