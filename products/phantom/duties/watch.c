/* watch.c: finds seats that signed two links, or two data roots, among the events that a node sees.
 *
 * A signature of a link is compared with the one in the state of the link's shard.  The hub does not keep the signatures of
 * aggregates, so the first valid one of each attestor is kept here until the shard has a new link to attest. */
#include "products/phantom/duties/internal.h"

#include "products/phantom/rules/shards/link.h"

#include <stdlib.h>

enum { REFUSED_EVERY_MS = 100, AGGREGATE_MAX = 32 + DSDN_VARINT_MAX + 32 * PHANTOM_ATTESTORS_MAX + 64 };

struct aggregate {
    uint8_t data_root[32], signature[64];
    uint64_t map[2]; /* empty: there is none */
};

struct phantom_watched_link {
    uint64_t sequence;
    struct aggregate first[PHANTOM_ATTESTORS_MAX]; /* by attestor */
};

union event {
    struct phantom_ev_link_signed signature;
    struct phantom_ev_shard_linked shard_link;
    struct phantom_ev_hub_linked hub_link;
    struct phantom_ev_attestor_aggregate_posted aggregate;
};

/* The functions that return a bool say whether they may have verified a signature. */

/* ---- links ---- */

static bool compare_link(struct phantom_duties *d, uint32_t shard, struct phantom_link_name name, const uint8_t hash[32],
                         struct phantom_rec_signer signer)
{
    const struct dsdn_state *s = d->host.state(d->host.self, shard);
    const struct phantom_row_link_signature *row = s && name.sequence && signer.signature ? phantom_signature_row(s, name, signer.seat) : NULL;
    if (!row || !row->signature_len || dsdn_equal32(row->hash, hash)) return false;
    uint8_t first[PHANTOM_STATEMENT_LEN], second[PHANTOM_STATEMENT_LEN];
    phantom_statement_put(name.epoch, name.sequence, row->hash, row->signature, first);
    phantom_statement_put(name.epoch, name.sequence, hash, signer.signature, second);
    const struct phantom_ev_equivocation_evidence e = {signer.seat,       (uint8_t)shard,        dsdn_head(s)->genesis,
                                                       PHANTOM_TWO_LINKS, {first, sizeof first}, {second, sizeof second}};
    phantom_duties_report(d, e.seat, PHANTOM_TYPE_equivocation_evidence, &e, 0);
    return true;
}

static bool compare_signers(struct phantom_duties *d, uint32_t shard, struct phantom_link_name name, const uint8_t hash[32],
                            struct dsdn_list signers)
{
    bool verified = false;
    while (signers.count) verified |= compare_link(d, shard, name, hash, phantom_next_signer(&signers));
    return verified;
}

/* ---- aggregates ---- */

struct attestors {
    uint32_t cnt;
    const struct phantom_row_ticket *tickets[PHANTOM_ATTESTORS_MAX];
};

static bool signs(const struct aggregate *a, uint32_t attestor)
{
    return phantom_map_has(a->map[0], a->map[1], attestor);
}

static uint32_t put_keys(const struct attestors *attestors, const struct aggregate *a, uint8_t *out)
{
    size_t cnt = 0;
    for (uint32_t i = 0; i < attestors->cnt; i++)
        if (signs(a, i)) memcpy(out + 32 * cnt++, attestors->tickets[i]->attest_key, 32);
    return (uint32_t)cnt;
}

static uint8_t *put_aggregate(const struct attestors *attestors, const struct aggregate *a, uint8_t *out)
{
    uint8_t keys[32 * PHANTOM_ATTESTORS_MAX];
    size_t cnt = put_keys(attestors, a, keys);
    memcpy(out, a->data_root, 32);
    out = dsdn_varint_put(out + 32, (uint32_t)cnt);
    memcpy(out, keys, 32 * cnt);
    memcpy(out + 32 * cnt, a->signature, 64);
    return out + 32 * cnt + 64;
}

static bool is_valid(const struct dsdn_state *hub, const struct phantom_row_attested_link *link, const struct attestors *attestors,
                     const struct aggregate *a)
{
    uint8_t keys[32 * PHANTOM_ATTESTORS_MAX], message[32];
    phantom_attest_message(dsdn_head(hub)->genesis, link->shard[0], link->sequence, link->draw, a->data_root, message);
    return phantom_aggregate_verify(keys, put_keys(attestors, a, keys), message, a->signature);
}

static void report_conflict(struct phantom_duties *d, const struct phantom_row_attested_link *link, const struct attestors *attestors,
                            uint32_t offender, const struct aggregate *a, const struct aggregate *b)
{
    const struct phantom_row_ticket *ticket = attestors->tickets[offender];
    uint8_t records[2 * AGGREGATE_MAX];
    size_t len = (size_t)(put_aggregate(attestors, b, put_aggregate(attestors, a, records)) - records);
    const struct phantom_ev_conflicting_da_evidence e = {ticket->seat,   ticket->attest_key, link->shard[0],
                                                         link->sequence, link->draw,         {records, 2, (uint32_t)len}};
    phantom_duties_report(d, e.seat, PHANTOM_TYPE_conflicting_da_evidence, &e, len);
}

/* NULL: no memory. */
static struct phantom_watched_link *watched_link(struct phantom_duties *d, const struct phantom_row_attested_link *link)
{
    struct phantom_watched_link **w = &d->watched[link->shard[0]];
    if (!*w) *w = calloc(1, sizeof **w);
    if (*w && (*w)->sequence != link->sequence) **w = (struct phantom_watched_link){.sequence = link->sequence};
    return *w;
}

static bool is_new(const struct phantom_watched_link *w, const struct aggregate *a, uint32_t attestor)
{
    return signs(a, attestor) && (!signs(&w->first[attestor], attestor) || !dsdn_equal32(w->first[attestor].data_root, a->data_root));
}

static bool compare_aggregate(struct phantom_duties *d, const struct phantom_ev_attestor_aggregate_posted *e, bool accepted)
{
    const struct dsdn_state *hub = d->host.state(d->host.self, PHANTOM_HUB);
    const struct phantom_row_attested_link *link = hub ? phantom_attested_link(hub, e->shard) : NULL;
    struct phantom_watched_link *w = link && link->sequence == e->sequence && link->draw == e->draw ? watched_link(d, link) : NULL;
    if (!w) return false;
    struct aggregate a = {.map = {e->map_low, e->map_high}};
    memcpy(a.data_root, e->data_root, 32);
    memcpy(a.signature, e->signature, 64);
    uint32_t i = 0;
    while (i < PHANTOM_ATTESTORS_MAX && !is_new(w, &a, i)) i++;
    if (i == PHANTOM_ATTESTORS_MAX) return false;

    struct attestors attestors;
    attestors.cnt = phantom_attestors(hub, link, attestors.tickets);
    if (!accepted && !is_valid(hub, link, &attestors, &a)) return true;
    for (; i < attestors.cnt; i++) {
        if (!is_new(w, &a, i)) continue;
        if (signs(&w->first[i], i)) report_conflict(d, link, &attestors, i, &w->first[i], &a);
        else w->first[i] = a;
    }
    return true;
}

/* ---- events ---- */

static bool decode(const struct dsdn_frame *frame, union event *e)
{
    const struct dsdn_event_table *events = phantom_catalogue.events;
    return !dsdn_event_decode(&events->events[dsdn_event_find(events, frame->type)], frame->version, frame->payload, frame->len, e, NULL);
}

static bool examine(struct phantom_duties *d, uint32_t shard, const struct dsdn_frame *frame, bool accepted)
{
    union event e;
    uint8_t hash[32];
    switch (frame->type) {
    case PHANTOM_TYPE_link_signed:
        return decode(frame, &e) && compare_link(d, shard, (struct phantom_link_name){e.signature.sequence, e.signature.epoch}, e.signature.hash,
                                                 (struct phantom_rec_signer){e.signature.seat, e.signature.signature});
    case PHANTOM_TYPE_shard_linked:
        if (!decode(frame, &e)) return false;
        phantom_link_hash(frame->payload, (size_t)(e.shard_link.routes.items + e.shard_link.routes.len - frame->payload), hash);
        return compare_signers(d, e.shard_link.shard, (struct phantom_link_name){e.shard_link.sequence, e.shard_link.epoch}, hash,
                               e.shard_link.signers);
    case PHANTOM_TYPE_hub_linked:
        return decode(frame, &e) && compare_signers(d, PHANTOM_HUB, (struct phantom_link_name){e.hub_link.sequence, e.hub_link.epoch},
                                                    e.hub_link.state_root, e.hub_link.signers);
    case PHANTOM_TYPE_attestor_aggregate_posted: return decode(frame, &e) && compare_aggregate(d, &e.aggregate, accepted);
    default: return false;
    }
}

void phantom_duties_applied(struct phantom_duties *d, uint32_t shard, const struct dsdn_prepared *batch)
{
    for (uint32_t i = 0; i < batch->op_cnt; i++) {
        const struct dsdn_op *op = &batch->ops[i];
        const struct dsdn_frame frame = {phantom_catalogue.events->events[op->event].type, op->version, op->len, op->payload};
        examine(d, shard, &frame, batch->outcomes[i] == DSDN_OUTCOME_OK);
    }
}

void phantom_duties_refused(struct phantom_duties *d, uint32_t shard, const struct dsdn_frame *event, uint64_t now_ms)
{
    if (now_ms >= d->refused_due_ms && examine(d, shard, event, false)) d->refused_due_ms = now_ms + REFUSED_EVERY_MS;
}
