/* pool_ends.c: how bundles leave the pool, each with one report.
 *
 * Under protocol 3.0.0, and for a ledger, an end is written to the journal before it is reported, so that a restart neither revives the bundle nor
 * reports it again.  The record is: 0xFF, author[32], nonce u64, id[32]. */
#include "sinks/publish/pool_ledger_private.h"

#include "roles/amount.h"
#include "sinks/publish/ledger_hooks.h"
#include "statemachine/clock.h"
#include "statemachine/rejections.h"
#include "statemachine/undo.h"

enum { END_MARK = 0xFF, END_AUTHOR = 1, END_NONCE = 33, END_ID = 41, END_LEN = 73 };
enum { ENDS_MAX = 256 };

const char *dsdn_pool_end_name(enum dsdn_pool_end_kind kind)
{
    static const char *const names[DSDN_POOL_END_CNT] = {"tx_confirmed", "tx_failed", "tx_dropped"};
    return names[kind];
}

static struct dsdn_pool_end end_of(const struct pool_entry *entry, enum dsdn_pool_end_kind kind, const char *reason)
{
    return (struct dsdn_pool_end){kind, entry->id, entry->author->key, entry->nonce, entry->decided, reason};
}

/* If a write fails, a restart finds the bundle again.  Its nonce still keeps it from counting twice. */
static void report(struct dsdn_pool *pool, const struct dsdn_pool_end *ends, uint32_t cnt)
{
    if (!pool->priced && !pool->options.catalogue->loaded) return;
    for (const struct dsdn_pool_end *end = ends; end < ends + cnt; end++) {
        uint8_t record[END_LEN] = {END_MARK};
        memcpy(record + END_AUTHOR, end->author, 32);
        dsdn_store64(record + END_NONCE, end->nonce);
        memcpy(record + END_ID, end->id, 32);
        (void)dsdn_journal_append(pool->journal, &(struct dsdn_view){record, sizeof record}, 1, NULL);
        pool->ends[end->kind]++;
    }
    if (pool->ledger) (void)dsdn_journal_flush(pool->journal, NULL);
    if (pool->ledger && pool->ledger->policy.ended)
        pool->ledger->policy.ended(pool->options.self, ends, cnt);
    else
        for (uint32_t i = 0; pool->options.ended && i < cnt; i++) pool->options.ended(pool->options.self, &ends[i]);
}

bool pool_recall_end(struct dsdn_pool *pool, const uint8_t *record, size_t len)
{
    if (len != END_LEN || record[0] != END_MARK) return false;
    struct pool_entry *entry = pool_entries_find_id(&pool->entries, record + END_AUTHOR, dsdn_load64(record + END_NONCE), record + END_ID);
    if (entry) pool_entries_drop(&pool->entries, entry);
    return true;
}

void pool_drop(struct dsdn_pool *pool, struct pool_entry *entry, const char *reason)
{
    entry->decided = 0;
    const struct dsdn_pool_end end = end_of(entry, DSDN_POOL_DROPPED, reason);
    report(pool, &end, 1);
    pool_entries_drop(&pool->entries, entry);
}

static struct dsdn_pool_end settled_end(const struct dsdn_pool *pool, const struct pool_entry *entry)
{
    dsdn_outcome outcome = entry->outcome;
    if (entry->decided && !outcome) return end_of(entry, DSDN_POOL_CONFIRMED, NULL);
    if (entry->decided)
        return end_of(entry, DSDN_POOL_FAILED,
                      DSDN_OUTCOME_CODE(outcome) ? dsdn_code_name(pool->options.catalogue, DSDN_OUTCOME_CODE(outcome))
                                                 : dsdn_outcome_name(DSDN_OUTCOME_NUMBER(outcome)));
    if (entry->expired) return end_of(entry, DSDN_POOL_FAILED, "EXPIRED");
    if (entry->repeats) return end_of(entry, DSDN_POOL_DROPPED, "REFERENCE_USED");
    return end_of(entry, DSDN_POOL_DROPPED, entry->vacated ? "REPLACED" : "NONCE_USED");
}

/* A ledger's transactions end in groups, with one write for each. */
void pool_settle(struct dsdn_pool *pool, uint64_t next)
{
    const struct pool_list *taken = &pool->entries.taken;
    const uint32_t group_max = pool->ledger ? ENDS_MAX : 1;
    while (taken->first && taken->first->taken <= next) {
        struct dsdn_pool_end ends[ENDS_MAX];
        const size_t bytes = taken->bytes;
        uint32_t cnt = 0;
        for (const struct pool_entry *entry = taken->first; entry && entry->taken <= next && cnt < group_max; entry = entry->next)
            ends[cnt++] = settled_end(pool, entry);
        pool->settled += cnt;
        report(pool, ends, cnt);
        while (cnt--) pool_entries_drop(&pool->entries, taken->first);
        dsdn_pool_pause(pool, bytes - taken->bytes);
    }
}

static struct pool_entry *first_to_expire(const struct dsdn_pool *pool, bool open_ended)
{
    struct pool_node *node = pool_tree_after(pool->entries.expiry[open_ended], NULL, pool_by_expiry);
    return node ? POOL_ENTRY_OF(node, by_expiry) : NULL;
}

static bool nonce_used(const struct dsdn_state *s, const struct pool_entry *entry)
{
    return pool_judge_nonce(s, entry->author->key, entry->nonce) == DSDN_POOL_NONCE_USED;
}

void pool_start_timeouts(struct dsdn_pool *pool, const struct dsdn_state *s)
{
    if (pool->is_current || !pool->priced) return;
    struct pool_entry *lists[] = {pool->entries.taken.first, pool->entries.waiting.first};
    for (int i = 0; i < 2; i++)
        for (struct pool_entry *entry = lists[i]; entry; entry = entry->next) {
            struct pool_rank rank = entry->rank;
            rank.drop_at = dsdn_capped_add(dsdn_clock_latest(s), DSDN_POOL_KEEP_MS);
            pool_entries_rank(&pool->entries, entry, rank);
        }
    pool->is_current = true;
}

void pool_retake(struct dsdn_pool *pool, const struct dsdn_state *s)
{
    for (struct pool_entry *entry = pool->has_returns ? pool->entries.waiting.first : NULL, *next; entry; entry = next) {
        next = entry->next;
        if (entry->decided && entry->decided <= dsdn_head(s)->sequence && nonce_used(s, entry))
            pool_entries_take(&pool->entries, entry, entry->decided);
    }
    pool->has_returns = false;
}

void pool_expire(struct dsdn_pool *pool, const struct dsdn_state *s)
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    struct pool_entry *entry;
    if (!head->sequence) return;
    /* A rollback could still bring it into the log, so it ends when this state is settled.  Its nonce is free at once. */
    while ((entry = first_to_expire(pool, false)) && pool_expired(entry->valid_until, head->time_ms)) {
        entry->expired = entry->vacated = !nonce_used(s, entry);
        pool->expired += entry->expired;
        pool_entries_take(&pool->entries, entry, head->sequence);
    }
    while (pool->is_current && (entry = first_to_expire(pool, true)) && entry->rank.drop_at < dsdn_clock_latest(s)) {
        if (nonce_used(s, entry)) {
            pool_entries_take(&pool->entries, entry, head->sequence);
            continue;
        }
        pool->expired++;
        pool_drop(pool, entry, "TIMED_OUT");
    }
}

void dsdn_pool_rolled_back(struct dsdn_pool *pool, uint64_t next)
{
    for (struct pool_entry *entry = pool->entries.taken.last, *earlier; entry && entry->taken > next; entry = earlier) {
        earlier = entry->previous;
        if (entry->vacated && pool_entries_find(&pool->entries, entry->author->key, entry->nonce)) {
            pool_drop(pool, entry, "REPLACED");
            continue;
        }
        entry->vacated = entry->expired = false;
    }
    if (pool->ledger) pool_entries_backdate(&pool->entries);
    pool_entries_return(&pool->entries, next);
    pool->has_returns = true;
}

void pool_forget_outcomes(struct dsdn_pool *pool, uint64_t sequence)
{
    dsdn_pool_rolled_back(pool, sequence);
    for (struct pool_entry *entry = pool->entries.waiting.first; entry; entry = entry->next)
        if (entry->decided > sequence) entry->decided = 0;
}

static dsdn_outcome first_failure(const struct dsdn_pool *pool, const dsdn_outcome *outcomes, uint32_t cnt)
{
    uint32_t first = 0;
    if (pool->options.catalogue->loaded) return dsdn_ledger_rejections(outcomes, cnt, &first) ? outcomes[first] : DSDN_OUTCOME_OK;
    while (first + 1 < cnt && outcomes[first] == DSDN_OUTCOME_OK) first++;
    return outcomes[first];
}

static void note_outcome(struct dsdn_pool *pool, const struct dsdn_state *s, const struct dsdn_prepared *batch,
                         const struct dsdn_prepared_bundle *b)
{
    struct pool_entry *entry = pool_entries_find(&pool->entries, b->bundle.author, b->bundle.nonce);
    if (!entry || entry->decided || !nonce_used(s, entry)) return;
    /* Its kind may differ: anybody can post a bundle directly. */
    size_t len = DSDN_BUNDLE_LEN + (size_t)b->bundle.events_len;
    bool same = len == entry->len && memcmp(b->bundle.events - DSDN_BUNDLE_LEN + 1, entry->bytes + 1, len - 1) == 0;
    uint8_t first = DSDN_OUTCOME_NUMBER(batch->outcomes[b->first_op]);
    if (!same && first == DSDN_OUTCOME_EXPIRED) return; /* that one did not use the nonce */
    entry->decided = dsdn_head(s)->sequence;
    entry->decided_by = dsdn_load64(batch->batch.hash);
    entry->outcome = same ? first_failure(pool, batch->outcomes + b->first_op, b->op_cnt) : DSDN_OUTCOME_DUPLICATE;
    if (entry->taken)
        pool_entries_publish(&pool->entries, entry);
    else
        pool_entries_take(&pool->entries, entry, entry->decided);
}

void dsdn_pool_set_unsure(struct dsdn_pool *pool, bool unsure)
{
    pool->unsure = unsure;
}

void dsdn_pool_resumed(struct dsdn_pool *pool, const struct dsdn_engine *e, const struct dsdn_prepared *batch)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    if (!pool_priced(pool, s) && !pool->ledger) return;
    for (uint32_t i = 0; i < batch->bundle_cnt; i++) {
        const struct dsdn_bundle *b = &batch->bundles[i].bundle;
        struct pool_entry *entry = b->kind == DSDN_BUNDLE_AUTHORITY ? NULL : pool_entries_find(&pool->entries, b->author, b->nonce);
        if (!entry || entry->taken || !nonce_used(s, entry)) continue;
        pool_entries_claim(&pool->entries, entry);
        pool_entries_take(&pool->entries, entry, pool_next_of(e));
    }
}

void dsdn_pool_applied(struct dsdn_pool *pool, const struct dsdn_engine *e, const struct dsdn_prepared *batch)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    uint64_t sequence = batch->batch.header.sequence;
    if (!pool_priced(pool, s) && !pool->options.catalogue->loaded) return;
    if (pool->ledger) pool_spills_compare(pool, &batch->batch);
    if (sequence < pool->applied) pool_forget_outcomes(pool, sequence);
    pool->applied = sequence + 1;
    for (uint32_t i = 0; i < batch->bundle_cnt; i++)
        if (batch->bundles[i].bundle.kind != DSDN_BUNDLE_AUTHORITY) note_outcome(pool, s, batch, &batch->bundles[i]);
    if (pool->priced) pool_expire(pool, s);
}
