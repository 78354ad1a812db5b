/* nonce.c: an author's nonces: the highest accepted one and a window of 64 below it (protocol.md, section
 * 4).  Without a reach one mistaken nonce of 2^64 - 1 would close an account for ever.  LIMIT, not STALE, is
 * what lies beyond it: its author is not late. */
#include "statemachine/engine/engine_internal.h"

#include <assert.h>

static struct dsdn_nonces nonces_at(const struct dsdn_state *s, uint32_t row)
{
    if (row == DSDN_NO_ROW) return (struct dsdn_nonces){0, 0};
    const struct dsdn_sys_row_nonce *n = dsdn_sys_nonce_at(s, row);
    return (struct dsdn_nonces){n->highest, n->window};
}

struct dsdn_nonces dsdn_nonces_of(const struct dsdn_state *s, const uint8_t author[32])
{
    return nonces_at(s, dsdn_sys_nonce_find(s, author));
}

static uint8_t judge(struct dsdn_nonces n, uint64_t nonce)
{
    if (nonce > n.highest) return nonce - n.highest > DSDN_NONCE_REACH ? DSDN_OUTCOME_LIMIT : DSDN_OUTCOME_OK;
    const uint64_t behind = n.highest - nonce;
    if (behind >= DSDN_NONCE_WINDOW) return DSDN_OUTCOME_STALE;
    return n.window >> behind & 1 ? DSDN_OUTCOME_DUPLICATE : DSDN_OUTCOME_OK;
}

bool dsdn_nonce_is_spent(struct dsdn_nonces nonces, uint64_t nonce)
{
    const uint8_t outcome = judge(nonces, nonce);
    return outcome == DSDN_OUTCOME_STALE || outcome == DSDN_OUTCOME_DUPLICATE;
}

bool dsdn_nonce_is_far(struct dsdn_nonces nonces, uint64_t nonce)
{
    return judge(nonces, nonce) == DSDN_OUTCOME_LIMIT;
}

uint8_t dsdn_nonce_judge(const struct dsdn_state *s, const struct dsdn_bundle *b, uint64_t time_ms,
                         uint32_t *row)
{
    *row = dsdn_sys_nonce_find(s, b->author);
    const uint8_t outcome = judge(nonces_at(s, *row), b->nonce);
    if (outcome != DSDN_OUTCOME_OK) return outcome;
    return b->valid_until && time_ms > b->valid_until ? DSDN_OUTCOME_EXPIRED : DSDN_OUTCOME_OK;
}

void dsdn_nonce_note_use(struct dsdn_engine *e, uint32_t bundle, uint32_t row)
{
    const struct dsdn_nonce_use use = {bundle, nonces_at(&e->state, row)};
    assert(e->nonce_uses.cap - e->nonce_uses.len >= sizeof use);
    memcpy(e->nonce_uses.bytes + e->nonce_uses.len, &use, sizeof use);
    e->nonce_uses.len += sizeof use;
}

const struct dsdn_nonce_use *dsdn_engine_nonce_uses(const struct dsdn_engine *e, uint32_t *cnt)
{
    assert(e->options.changes);
    *cnt = (uint32_t)(e->nonce_uses.len / sizeof(struct dsdn_nonce_use));
    return (const void *)e->nonce_uses.bytes;
}

void dsdn_nonce_accept(struct dsdn_state *s, const struct dsdn_bundle *b, uint32_t row)
{
    if (row == DSDN_NO_ROW) row = dsdn_sys_nonce_insert(s, b->author);
    struct dsdn_sys_row_nonce *n = dsdn_sys_nonce_edit(s, row);
    if (b->nonce > n->highest) {
        uint64_t step = b->nonce - n->highest;
        n->window = step < DSDN_NONCE_WINDOW ? n->window << step : 0;
        n->highest = b->nonce;
    }
    n->window |= (uint64_t)1 << (n->highest - b->nonce);
}
