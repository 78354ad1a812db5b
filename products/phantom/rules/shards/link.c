/* link.c: when a link is due, and what it contains. */
#include "products/phantom/rules/shards/link.h"

#include "products/phantom/crypto/blake3.h"
#include "products/phantom/rules/seats/hooks.h"
#include "products/phantom/rules/shards/route.h"
#include "products/phantom/rules/shards/shard.h"

static uint8_t *put_u64(uint8_t *p, uint64_t value)
{
    dsdn_store64(p, value);
    return p + 8;
}

static uint8_t *put_hashes(uint8_t *p, const void *hashes, size_t cnt)
{
    memcpy(p, hashes, 32 * cnt);
    return p + 32 * cnt;
}

/* Appends a record to the list whose count is at *cnt, unless nothing has happened in either direction. */
static uint8_t *put_traffic(uint8_t *p, uint8_t *cnt, uint32_t peer, const struct phantom_row_route *route, uint64_t imported)
{
    if (!route->count && !imported) return p;
    ++*cnt;
    *p++ = (uint8_t)peer;
    return put_u64(put_hashes(put_u64(put_u64(p, route->count), route->total), route->chain, 1), imported);
}

uint32_t phantom_link_body_put(const struct dsdn_state *s, const uint8_t state_root[32], uint8_t out[PHANTOM_LINK_BODY_MAX])
{
    uint32_t shard = (uint32_t)phantom_profile(s)->shard;
    const struct phantom_row_shard_committee *previous = phantom_epoch(s) ? phantom_committee(s, shard, phantom_epoch(s) - 1) : NULL;
    uint8_t *p = put_hashes(put_hashes(out, state_root, 1), dsdn_head(s)->batch_hash, 1);
    p = put_u64(put_u64(put_u64(p, phantom_linking(s)->pot), previous ? previous->absent : 0), phantom_linking(s)->hub_epoch);
    uint8_t *cnt = p++;
    *cnt = 0;
    for (uint32_t peer = 0; peer < phantom_ledger(s)->shards_open; peer++)
        p = put_traffic(p, cnt, peer, phantom_route(s, shard, peer), phantom_import(s, peer)->count);
    return (uint32_t)(p - out);
}

uint32_t phantom_notice_put(const struct dsdn_state *hub, uint32_t shard, uint8_t out[PHANTOM_NOTICE_MAX])
{
    uint8_t *p = out;
    *p++ = (uint8_t)shard;
    *p++ = phantom_ledger(hub)->shards_open;
    uint8_t *cnt = p++;
    *cnt = 0;
    for (uint32_t peer = 0; peer < phantom_ledger(hub)->shards_open; peer++)
        p = put_traffic(p, cnt, peer, phantom_route(hub, peer, shard), phantom_route(hub, shard, peer)->imported);
    struct phantom_roster roster;
    cnt = p++;
    for (*cnt = 0; *cnt < PHANTOM_ROSTERS_MAX && phantom_roster(hub, shard, phantom_shard(hub, shard)->epoch + *cnt, &roster); ++*cnt) {
        p = put_u64(put_u64(p, roster.epoch), roster.start);
        p = put_hashes(dsdn_varint_put(p, roster.cnt), roster.seats, roster.cnt);
        p = put_hashes(dsdn_varint_put(p, roster.cnt), roster.payout_keys, roster.cnt);
    }
    return (uint32_t)(p - out);
}

void phantom_link_hash(const uint8_t *body, size_t len, uint8_t out[32])
{
    phantom_blake3_tagged("phantom/link-body/1", body, len, out);
}

void phantom_notice_hash(const uint8_t *notice, size_t len, uint8_t out[32])
{
    phantom_blake3_tagged("phantom/notice/1", notice, len, out);
}

/* Writes the notices, and returns the lowest epoch of the hub that a shard is still in. */
static uint64_t write_notices(struct dsdn_state *hub)
{
    uint8_t notice[PHANTOM_NOTICE_MAX];
    uint64_t lowest = phantom_epoch(hub);
    for (uint8_t shard = 1; shard < phantom_ledger(hub)->shards_open; shard++) {
        uint32_t row = phantom_notice_find(hub, &shard);
        if (row == DSDN_NO_ROW) row = phantom_notice_insert(hub, &shard);
        phantom_notice_hash(notice, phantom_notice_put(hub, shard, notice), phantom_notice_edit(hub, row)->hash);
        if (phantom_shard(hub, shard)->hub_epoch < lowest) lowest = phantom_shard(hub, shard)->hub_epoch;
    }
    return lowest;
}

static void request_announcement(struct dsdn_state *hub)
{
    struct phantom_roster roster;
    if (!phantom_roster(hub, PHANTOM_HUB, phantom_epoch(hub) + 1, &roster)) return;
    struct phantom_members next = {.cnt = roster.cnt};
    uint8_t hash[32];
    memcpy(next.keys, roster.seats, sizeof next.keys);
    phantom_members_hash(&next, hash);
    phantom_signatures_request(hub, 0, hash);
}

void phantom_link_anchor(struct dsdn_context *c, bool epoch_ended)
{
    struct dsdn_state *s = c->state;
    uint64_t period = phantom_profile(s)->link_anchors, window = PHANTOM_LINKS_OPEN * period;
    if (phantom_ledger(s)->shards_open < 2 || (!epoch_ended && phantom_ledger(s)->anchors % period)) return;
    struct phantom_row_linking *linking = phantom_linking_edit(s, 0);
    linking->sequence = dsdn_head(s)->sequence + 1;
    uint64_t announcements_from = 0;
    if (phantom_is_hub(s)) {
        announcements_from = write_notices(s);
    } else {
        uint64_t pot = phantom_pot_take(s);
        linking->pot += pot;
        phantom_ledger_edit(s, 0)->exported += pot;
    }
    phantom_signatures_prune(s, linking->sequence > window ? linking->sequence - window : 0, announcements_from);
    phantom_signatures_request(s, linking->sequence, NULL);
    if (phantom_is_hub(s) && epoch_ended) request_announcement(s);
}
