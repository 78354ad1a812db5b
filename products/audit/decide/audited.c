#include "products/audit/decide/audited.h"

#include "products/audit/list.h"
#include "log/array.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

void gaps_add(struct gaps *gaps, uint64_t from, uint64_t to, const char *format, ...)
{
    va_list args;
    if (gaps->cnt == GAPS_MAX) return;
    struct gap *gap = &gaps->list[gaps->cnt++];
    *gap = (struct gap){.from = from, .to = to};
    va_start(args, format);
    (void)vsnprintf(gap->why, sizeof gap->why, format, args);
    va_end(args);
}

int claims_add(struct claims *claims, const struct claim *claim, struct dsdn_error *error)
{
    if (!ARRAY_ADD(claims->list, claims->cnt, claims->cap, *claim))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu declared roots", claims->cnt + 1);
    return DSDN_OK;
}

void audited_free(struct audited *a)
{
    free(a->rooted);
    free(a->wrong.list);
    free(a->unexpected.list);
    free(a->earlier.list);
    if (a->ledger.notes) ledger_checks_free(&a->ledger); /* the small browser verifier lacks it */
    *a = (struct audited){0};
}

void audited_add_ids(struct audited *a, const uint8_t sum[32])
{
    for (int i = 0; i < 32; i++) a->event_id_sum[i] ^= sum[i];
}

void audited_count(struct audited *a, const struct dsdn_prepared *batch, bool signed_too)
{
    assert(batch->batch.header.sequence == a->next);
    if (a->next == a->first) a->first_ms = batch->batch.header.time_ms;
    a->next++;
    a->events += batch->op_cnt;
    a->bytes += batch->batch.len;
    if (signed_too) a->signatures += 1u + batch->signed_cnt;
    audited_add_ids(a, batch->event_id_sum);
}

/* ---- roots ---- */

int audited_add_root(struct audited *a, uint64_t sequence, const uint8_t root[32], struct dsdn_error *error)
{
    assert(!a->rooted_cnt || a->rooted[a->rooted_cnt - 1].sequence <= sequence);
    if (a->rooted_cnt && a->rooted[a->rooted_cnt - 1].sequence == sequence) return DSDN_OK;
    if (!ARRAY_ROOM(a->rooted, a->rooted_cnt, a->rooted_cap))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu roots", a->rooted_cnt + 1);
    a->rooted[a->rooted_cnt].sequence = sequence;
    memcpy(a->rooted[a->rooted_cnt++].root, root, 32);
    return DSDN_OK;
}

const uint8_t *audited_root(const struct audited *a, uint64_t sequence)
{
    const size_t at = LIST_PLACE(a->rooted, a->rooted_cnt, sequence, sequence);
    if (at < a->rooted_cnt && a->rooted[at].sequence == sequence) return a->rooted[at].root;
    return a->begin && sequence == a->begin - 1 && !dsdn_zero32(a->begin_root) ? a->begin_root : NULL;
}

/* ---- claims ---- */

static bool is_deferred(const struct audited *a, const struct claim *claim)
{
    return a->defers && claim->sequence < a->begin;
}

static const uint8_t *truth_of(const struct audited *a, const struct claim *claim)
{
    return is_deferred(a, claim) ? NULL : audited_root(a, claim->sequence);
}

/* What a second pass has found for an earlier claim about the same batch, or NULL. */
static const uint8_t *computed_late(const struct audited *a, uint64_t sequence)
{
    for (size_t i = a->unexpected.cnt; i-- && a->unexpected.list[i].batch >= sequence;) {
        const struct claim *c = &a->unexpected.list[i];
        if (c->sequence == sequence) return dsdn_zero32(c->computed) ? NULL : c->computed;
    }
    return NULL;
}

/* Unless it is right or open, the claim has been weighed. */
static int record_claim(struct audited *a, const struct claim *claim, const uint8_t *truth,
                        struct dsdn_error *error)
{
    if (is_deferred(a, claim)) return claims_add(&a->earlier, claim, error);
    if (!truth && claim->sequence < a->begin) return DSDN_OK; /* the audit does not cover that batch */
    a->attestations += !claim->reported && !claim->rejected;
    if (!truth) return claims_add(&a->unexpected, claim, error);
    return dsdn_equal32(truth, claim->root) ? DSDN_OK : claims_add(&a->wrong, claim, error);
}

int audited_compare(struct audited *a, const struct dsdn_engine *engine, struct claim claim,
                    struct dsdn_error *error)
{
    const uint8_t *truth = truth_of(a, &claim), *late = truth ? NULL : computed_late(a, claim.sequence);
    if (is_deferred(a, &claim)) claim_weigh(&claim, engine, NULL, NULL);
    if (truth && !dsdn_equal32(truth, claim.root)) claim_weigh(&claim, engine, truth, &a->wrong);
    if (late && !dsdn_equal32(late, claim.root)) claim_weigh(&claim, engine, late, &a->unexpected);
    if (late) memcpy(claim.computed, late, 32);
    return record_claim(a, &claim, truth, error);
}

const struct claim *audited_first_open(const struct audited *a)
{
    const struct claim *first = NULL;
    for (size_t i = 0; i < a->unexpected.cnt; i++) {
        const struct claim *c = &a->unexpected.list[i];
        if (dsdn_zero32(c->computed) && (!first || c->sequence < first->sequence)) first = c;
    }
    return first;
}

const struct claim *audited_next_wrong(const struct audited *a, struct wrong_cursor *cursor,
                                       const uint8_t **truth)
{
    if (cursor->wrong < a->wrong.cnt) {
        const struct claim *c = &a->wrong.list[cursor->wrong++];
        *truth = audited_root(a, c->sequence);
        return c;
    }
    while (cursor->unexpected < a->unexpected.cnt) {
        const struct claim *c = &a->unexpected.list[cursor->unexpected];
        if (dsdn_zero32(c->computed)) break;
        cursor->unexpected++;
        *truth = c->computed;
        if (!dsdn_equal32(c->computed, c->root)) return c;
    }
    return NULL;
}

/* ---- rollbacks ---- */

struct audited_mark audited_mark(const struct audited *a)
{
    struct audited_mark mark = {.next = a->next,
                                .events = a->events,
                                .bytes = a->bytes,
                                .signatures = a->signatures,
                                .attestations = a->attestations,
                                .sound_next = a->sound_next,
                                .rooted_cnt = a->rooted_cnt,
                                .wrong_cnt = a->wrong.cnt,
                                .unexpected_cnt = a->unexpected.cnt,
                                .earlier_cnt = a->earlier.cnt,
                                .ledger = a->ledger.at,
                                .gap_cnt = a->gaps.cnt};
    memcpy(mark.event_id_sum, a->event_id_sum, 32);
    return mark;
}

void audited_rewind(struct audited *a, const struct audited_mark *mark)
{
    assert(mark->next <= a->next && mark->rooted_cnt <= a->rooted_cnt && mark->wrong_cnt <= a->wrong.cnt);
    a->next = mark->next;
    a->events = mark->events;
    a->bytes = mark->bytes;
    a->signatures = mark->signatures;
    a->attestations = mark->attestations;
    a->sound_next = mark->sound_next;
    a->rooted_cnt = mark->rooted_cnt;
    a->wrong.cnt = mark->wrong_cnt;
    a->unexpected.cnt = mark->unexpected_cnt;
    a->earlier.cnt = mark->earlier_cnt;
    a->ledger.at = mark->ledger;
    a->gaps.cnt = mark->gap_cnt;
    memcpy(a->event_id_sum, mark->event_id_sum, 32);
}

/* ---- ranges ---- */

/* Whether one of the first `cnt` claims is another signer's rejected wrong root for the claim's batch. */
static bool has_rejected_ally(const struct claims *claims, size_t cnt, const struct claim *claim,
                              const uint8_t truth[32])
{
    while (cnt-- && claims->list[cnt].batch >= claim->sequence) {
        const struct claim *c = &claims->list[cnt];
        if (c->rejected && c->sequence == claim->sequence && !dsdn_equal32(c->signer, claim->signer) &&
            !dsdn_equal32(c->root, truth))
            return true;
    }
    return false;
}

/* A deferred claim was weighed without the truth, and without the rejected claims before it. */
static bool needs_replay(const struct audited *a, const struct claims *deferred)
{
    for (size_t i = 0; i < deferred->cnt; i++) {
        const struct claim *claim = &deferred->list[i];
        const uint8_t *truth = truth_of(a, claim);
        if (!truth && claim->sequence > claim->batch) return true; /* no replay gives such a claim */
        if (!truth || dsdn_equal32(truth, claim->root)) continue;
        if (claim_is_decisive(claim, truth) || has_rejected_ally(&a->wrong, a->wrong.cnt, claim, truth) ||
            has_rejected_ally(deferred, i, claim, truth))
            return true;
    }
    return false;
}

/* Copies the claims from *next on that are in batches below `end`. */
static int copy_claims(struct claims *to, const struct claims *from, size_t *next, uint64_t end,
                       struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc && *next < from->cnt && from->list[*next].batch < end)
        rc = claims_add(to, &from->list[(*next)++], error);
    return rc;
}

/* Merges the range's lists in the order of the log. */
static int join_claims(struct audited *a, const struct audited *range, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0, wrong = 0, unexpected = 0; !rc && i <= range->earlier.cnt; i++) {
        const struct claim *claim = i < range->earlier.cnt ? &range->earlier.list[i] : NULL;
        const uint64_t end = claim ? claim->batch : UINT64_MAX;
        rc = copy_claims(&a->wrong, &range->wrong, &wrong, end, error);
        if (!rc) rc = copy_claims(&a->unexpected, &range->unexpected, &unexpected, end, error);
        if (!rc && claim) rc = record_claim(a, claim, truth_of(a, claim), error);
    }
    return rc;
}

int audited_join(struct audited *a, const struct audited *range, bool *joined, struct dsdn_error *error)
{
    assert(range->defers && range->begin == a->next && range->first == a->next);
    *joined = !needs_replay(a, &range->earlier) && ledger_checks_meet(&a->ledger, &range->ledger, a->next);
    if (!*joined) return DSDN_OK;
    int rc = ledger_checks_join(&a->ledger, &range->ledger, a->next, error);
    for (size_t i = 0; !rc && i < range->rooted_cnt; i++)
        rc = audited_add_root(a, range->rooted[i].sequence, range->rooted[i].root, error);
    if (!rc) rc = join_claims(a, range, error);
    if (rc) return rc;
    for (const struct gap *gap = range->gaps.list; gap < range->gaps.list + range->gaps.cnt; gap++)
        gaps_add(&a->gaps, gap->from, gap->to, "%s", gap->why);
    if (a->next == a->first) a->first_ms = range->first_ms;
    a->next = range->next;
    a->events += range->events;
    a->bytes += range->bytes;
    a->signatures += range->signatures;
    a->attestations += range->attestations;
    if (range->sound_next > range->first) a->sound_next = range->sound_next;
    audited_add_ids(a, range->event_id_sum);
    return DSDN_OK;
}
