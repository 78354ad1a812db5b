#include "products/audit/decide/trust.h"

#include "adapters/celestia/verify/light.h"

#include <assert.h>

struct dsdn_origin header_make(uint64_t height, uint64_t time_ms, const uint8_t hash[32])
{
    struct dsdn_origin header = {.height = height, .time_ms = time_ms};
    memcpy(header.hash, hash, 32);
    return header;
}

bool trust_has_expired(uint64_t header_ms, uint64_t now_ms)
{
    return header_ms + 1000 * (uint64_t)DSDN_LIGHT_PERIOD <= now_ms;
}

/* ---- adding to it ---- */

static void link_up_to(struct vouch *v, const struct dsdn_origin *own)
{
    assert(own->height <= v->header.height);
    v->linked = own->height;
    if (own->height < v->reach || (own->height == v->reach && !own->time_ms)) return;
    v->reach = own->height;
    v->reach_ms = own->time_ms;
}

void trust_grow(struct trust *t, const struct dsdn_origin *header)
{
    if (!header->height) return;
    const int zeros = __builtin_ctzll(header->height);
    if (header->height >= t->top.height)
        t->top = t->trail[zeros < TRAIL_LEN ? zeros : TRAIL_LEN - 1] = *header;
    if (header_is(&t->anchor.header, header)) t->anchor.header = *header;
    for (struct vouch *v = t->vouches; v < t->vouches + VOUCHERS; v++) {
        if (!header_is(&v->header, header)) continue;
        v->header = *header; /* now with its time */
        link_up_to(v, header);
    }
}

void trust_vouch(struct trust *t, enum voucher by, const struct dsdn_origin *header,
                 const struct dsdn_origin *own, uint64_t now_ms)
{
    struct vouch *v = &t->vouches[by];
    if (own->height < v->linked) return;
    v->header = *header;
    v->given_ms = now_ms;
    link_up_to(v, own);
}

void trust_anchor(struct trust *t, const struct anchor *anchor, uint64_t now_ms)
{
    t->anchor = *anchor;
    if (anchor->kind < ANCHOR_BASE) return;
    const enum voucher by = anchor->kind == ANCHOR_USER     ? VOUCHER_USER
                            : anchor->kind == ANCHOR_TICKET ? VOUCHER_TICKET
                                                            : VOUCHER_BASE;
    trust_vouch(t, by, &anchor->header, &anchor->header, now_ms);
}

/* Below the anchor no signature need have been checked, so a vouch from there stays where it is. */
void trust_extend(struct trust *t, uint64_t now_ms)
{
    if (t->anchor.kind <= ANCHOR_SOURCE) return;
    for (struct vouch *v = t->vouches; v < t->vouches + VOUCHERS; v++) {
        if (v->reach < t->anchor.header.height || v->reach >= t->top.height) continue;
        if (trust_has_expired(v->reach_ms, now_ms)) continue;
        v->reach = t->top.height;
        v->reach_ms = t->top.time_ms;
    }
}

void trust_cut(struct trust *t, uint64_t height, uint64_t time_ms)
{
    for (struct dsdn_origin *sample = t->trail; sample < t->trail + TRAIL_LEN; sample++)
        if (sample->height > height) *sample = (struct dsdn_origin){0};
    for (struct vouch *v = t->vouches; v < t->vouches + VOUCHERS; v++) {
        if (v->linked > height) v->linked = height;
        if (v->reach <= height) continue;
        v->reach = height;
        v->reach_ms = time_ms;
    }
    if (t->anchor.header.height > height) t->anchor = (struct anchor){0};
    if (t->top.height <= height) return;
    t->top.height = 0;
    t->top = trust_below(t, height);
}

/* ---- asking it ---- */

enum { KNOWN_CNT = 2 + TRAIL_LEN + VOUCHERS };

/* A voucher's header above `top` belongs to the own chain as long as all of that chain leads to it. */
static const struct dsdn_origin *known(const struct trust *t, size_t i)
{
    static const struct dsdn_origin none;
    if (i < TRAIL_LEN) return &t->trail[i];
    if (i == TRAIL_LEN + VOUCHERS) return &t->top;
    if (i > TRAIL_LEN + VOUCHERS) return t->anchor.kind ? &t->anchor.header : &none;
    const struct vouch *v = &t->vouches[i - TRAIL_LEN];
    const bool is_own = v->linked == v->header.height || (t->top.height && v->linked >= t->top.height);
    return is_own ? &v->header : &none;
}

struct dsdn_origin trust_below(const struct trust *t, uint64_t height)
{
    struct dsdn_origin best = {0};
    for (size_t i = 0; i < KNOWN_CNT; i++)
        if (known(t, i)->height <= height && known(t, i)->height > best.height) best = *known(t, i);
    return best;
}

struct dsdn_origin trust_above(const struct trust *t, uint64_t height)
{
    struct dsdn_origin best = {0};
    for (size_t i = 0; i < KNOWN_CNT; i++) {
        const struct dsdn_origin *header = known(t, i);
        if (header->height >= height && (!best.height || header->height < best.height)) best = *header;
    }
    return best;
}

const struct dsdn_origin *trust_expects(const struct trust *t, uint64_t height)
{
    for (const struct vouch *v = t->vouches; v < t->vouches + VOUCHERS; v++)
        if (v->header.height == height) return &v->header;
    for (size_t i = 0; height <= t->top.height && i < KNOWN_CNT; i++)
        if (known(t, i)->height == height) return known(t, i);
    return NULL;
}

static const struct vouch *best_without_ticket(const struct trust *t)
{
    const struct vouch *best = &t->vouches[VOUCHER_BASE];
    for (enum voucher by = VOUCHER_USER; by < VOUCHERS; by++)
        if (t->vouches[by].reach > best->reach) best = &t->vouches[by];
    return best;
}

bool trust_rests_on_ticket(const struct trust *t, uint64_t height)
{
    const uint64_t others = best_without_ticket(t)->reach;
    const bool may_be_its_own = t->anchor.kind == ANCHOR_TICKET || t->anchor.kind == ANCHOR_PRIOR;
    return may_be_its_own && others < height && others < t->vouches[VOUCHER_TICKET].reach;
}

const struct vouch *trust_best_vouch(const struct trust *t, uint64_t height)
{
    const struct vouch *best = best_without_ticket(t), *ticket = &t->vouches[VOUCHER_TICKET];
    return trust_rests_on_ticket(t, height) && ticket->reach > best->reach ? ticket : best;
}
