#include "audit/verdict/audited.h"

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
    if (claims->cnt == claims->cap) {
        size_t cap = 2 * claims->cap + 16;
        struct claim *grown = realloc(claims->list, cap * sizeof *grown);
        if (!grown) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu declared roots", cap);
        claims->list = grown;
        claims->cap = cap;
    }
    claims->list[claims->cnt++] = *claim;
    return DSDN_OK;
}

void audited_free(struct audited *a)
{
    free(a->rooted);
    free(a->wrong.list);
    free(a->earlier.list);
    *a = (struct audited){0};
}

static void add_event_ids(struct audited *a, const uint8_t sum[32])
{
    for (int i = 0; i < 32; i++) a->event_id_sum[i] ^= sum[i];
}

void audited_count(struct audited *a, const struct dsdn_prepared *batch, bool signed_too)
{
    assert(batch->batch.header.sequence == a->next);
    a->next++;
    a->events += batch->op_cnt;
    a->bytes += batch->batch.len;
    if (signed_too) a->signatures += 1u + batch->signed_cnt;
    add_event_ids(a, batch->event_id_sum);
}

/* ---- roots ---- */

int audited_add_root(struct audited *a, uint64_t sequence, const uint8_t root[32], struct dsdn_error *error)
{
    assert(!a->rooted_cnt || a->rooted[a->rooted_cnt - 1].sequence <= sequence);
    if (a->rooted_cnt && a->rooted[a->rooted_cnt - 1].sequence == sequence) return DSDN_OK;
    if (a->rooted_cnt == a->rooted_cap) {
        size_t cap = 2 * a->rooted_cap + 64;
        struct rooted *grown = realloc(a->rooted, cap * sizeof *grown);
        if (!grown) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu roots", cap);
        a->rooted = grown;
        a->rooted_cap = cap;
    }
    a->rooted[a->rooted_cnt].sequence = sequence;
    memcpy(a->rooted[a->rooted_cnt++].root, root, 32);
    return DSDN_OK;
}

static int by_sequence(const void *key, const void *item)
{
    uint64_t wanted = *(const uint64_t *)key, found = ((const struct rooted *)item)->sequence;
    return (wanted > found) - (wanted < found);
}

const uint8_t *audited_root(const struct audited *a, uint64_t sequence)
{
    const struct rooted *found =
        a->rooted_cnt ? bsearch(&sequence, a->rooted, a->rooted_cnt, sizeof *found, by_sequence) : NULL;
    if (found) return found->root;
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

/* A report may name any batch.  A minor claim could not change the verdict, so it must not leave it open. */
static bool must_be_compared(const struct audited *a, const struct claim *claim)
{
    return !claim->reported && !claim->minor && claim->sequence >= a->begin;
}

/* Unless it is right, the claim has been weighed. */
static int record_claim(struct audited *a, const struct claim *claim, const uint8_t *truth,
                        struct dsdn_error *error)
{
    if (is_deferred(a, claim)) return claims_add(&a->earlier, claim, error);
    if (truth) {
        a->attestations += !claim->reported;
        return dsdn_equal32(truth, claim->root) ? DSDN_OK : claims_add(&a->wrong, claim, error);
    }
    if (must_be_compared(a, claim))
        gaps_add(&a->gaps, claim->sequence, claim->sequence,
                 "a declared root was not computed, because attest_every changed");
    return DSDN_OK;
}

int audited_compare(struct audited *a, const struct dsdn_engine *engine, struct claim claim,
                    struct dsdn_error *error)
{
    const uint8_t *truth = truth_of(a, &claim);
    if (!truth || !dsdn_equal32(truth, claim.root)) claim_weigh(&claim, engine, truth);
    return record_claim(a, &claim, truth, error);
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
                                .earlier_cnt = a->earlier.cnt,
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
    a->earlier.cnt = mark->earlier_cnt;
    a->gaps.cnt = mark->gap_cnt;
    memcpy(a->event_id_sum, mark->event_id_sum, 32);
}

/* ---- ranges ---- */

static bool needs_replay(const struct audited *a, const struct claims *deferred)
{
    for (size_t i = 0; i < deferred->cnt; i++) {
        const struct claim *claim = &deferred->list[i];
        const uint8_t *truth = truth_of(a, claim);
        if (!truth && must_be_compared(a, claim)) return true;
        if (truth && !dsdn_equal32(truth, claim->root) && claim_is_decisive(claim, truth)) return true;
    }
    return false;
}

/* Merges the range's two lists in the order of the log. */
static int join_claims(struct audited *a, const struct audited *range, struct dsdn_error *error)
{
    const struct claims *earlier = &range->earlier, *wrong = &range->wrong;
    int rc = DSDN_OK;
    for (size_t e = 0, w = 0; !rc && (e < earlier->cnt || w < wrong->cnt);) {
        if (e == earlier->cnt || (w < wrong->cnt && wrong->list[w].batch < earlier->list[e].batch)) {
            rc = claims_add(&a->wrong, &wrong->list[w++], error);
        } else {
            const struct claim *claim = &earlier->list[e++];
            rc = record_claim(a, claim, truth_of(a, claim), error);
        }
    }
    return rc;
}

int audited_join(struct audited *a, const struct audited *range, bool *joined, struct dsdn_error *error)
{
    assert(range->defers && range->begin == a->next && range->first == a->next);
    *joined = !needs_replay(a, &range->earlier);
    if (!*joined) return DSDN_OK;
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < range->rooted_cnt; i++)
        rc = audited_add_root(a, range->rooted[i].sequence, range->rooted[i].root, error);
    if (!rc) rc = join_claims(a, range, error);
    if (rc) return rc;
    for (const struct gap *gap = range->gaps.list; gap < range->gaps.list + range->gaps.cnt; gap++)
        gaps_add(&a->gaps, gap->from, gap->to, "%s", gap->why);
    a->next = range->next;
    a->events += range->events;
    a->bytes += range->bytes;
    a->signatures += range->signatures;
    a->attestations += range->attestations;
    if (range->sound_next > range->first) a->sound_next = range->sound_next;
    add_event_ids(a, range->event_id_sum);
    return DSDN_OK;
}
