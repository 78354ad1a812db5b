#include "sinks/audit/quorum_set.h"

#include "roles/events.h"
#include "statemachine/catalogue.h"

enum { APPROVAL_LEN = 32 + 64 };

bool quorum_set_first(struct quorum_set *set, const struct dsdn_genesis *genesis)
{
    const struct dsdn_list *members = &genesis->event.quorum_members;
    *set = (struct quorum_set){.percent = genesis->event.quorum_threshold_pct};
    if (members->count > sizeof set->members / 32) return false;
    set->cnt = members->count;
    if (set->cnt) memcpy(set->members, members->items, 32 * (size_t)set->cnt);
    return true;
}

static bool is_one_of(const uint8_t *keys, uint32_t cnt, const uint8_t key[32])
{
    for (uint32_t i = 0; i < cnt; i++)
        if (dsdn_equal32(keys + 32 * (size_t)i, key)) return true;
    return false;
}

/* Have enough of them signed this event of the bundle? */
static bool agreed(const uint8_t *keys, uint32_t cnt, uint32_t needed, const uint8_t genesis[32],
                   const struct dsdn_bundle *b, const struct dsdn_frame *f, const struct dsdn_list *approvals)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_quorum_validator_set_declared];
    uint8_t digest[32];
    if (!is_one_of(keys, cnt, b->author) || approvals->count + 1 < needed ||
        dsdn_embedded_message(desc, f->version, "approvals", genesis, b->author, b->nonce, f->payload, f->len,
                              digest, NULL))
        return false;
    for (uint32_t i = 0; i < approvals->count; i++) {
        const uint8_t *id = approvals->items + (size_t)i * APPROVAL_LEN;
        if ((i && memcmp(id - APPROVAL_LEN, id, 32) >= 0) || dsdn_equal32(id, b->author) ||
            !is_one_of(keys, cnt, id) || !dsdn_verify(NULL, id, digest, id + 32))
            return false;
    }
    return true;
}

bool quorum_set_next(struct quorum_set *set, const struct dsdn_genesis *genesis, const struct dsdn_bundle *b)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_quorum_validator_set_declared];
    const struct dsdn_ev_genesis_declared *g = &genesis->event;
    const uint8_t *p = b->events, *end = b->events + b->events_len,
                  *keys = set->cnt ? set->members[0] : g->founder_keys.items;
    uint32_t cnt = set->cnt ? set->cnt : g->founder_keys.count;
    uint32_t needed = set->cnt ? dsdn_quorum_needed(set->cnt, set->percent) : g->founder_m;
    struct dsdn_ev_quorum_validator_set_declared e;
    struct dsdn_frame f;
    uint8_t digest[32];
    if (b->kind == DSDN_BUNDLE_AUTHORITY) return false;
    while (p < end && !dsdn_frame_next(b->events, &p, end, &f, NULL)) {
        if (f.type != desc->type || dsdn_event_decode(desc, f.version, f.payload, f.len, &e, NULL) ||
            e.set_id != set->id + 1 || !e.members.count || e.members.count > sizeof set->members / 32 ||
            !agreed(keys, cnt, needed, genesis->hash, b, &f, &e.approvals))
            continue;
        dsdn_bundle_message(genesis->hash, b, digest);
        if (!dsdn_verify(NULL, b->author, digest, b->signature)) return false;
        set->id = e.set_id;
        set->cnt = e.members.count;
        set->percent = e.threshold_pct;
        memcpy(set->members, e.members.items, 32 * (size_t)set->cnt);
        return true;
    }
    return false;
}
