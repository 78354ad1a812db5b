/* shard.c: the hub's list of shards, and exports. */
#include "phantom/rules/shards/shard.h"

#include "phantom/crypto/blake3.h"
#include "phantom/rules/ledger/tx.h"

const struct phantom_row_shard *phantom_shard(const struct dsdn_state *hub, uint32_t number)
{
    uint32_t row = number < PHANTOM_SHARDS_MAX ? phantom_shard_find(hub, (uint8_t[1]){(uint8_t)number}) : DSDN_NO_ROW;
    return row == DSDN_NO_ROW ? NULL : phantom_shard_at(hub, row);
}

struct phantom_row_shard *phantom_shard_row(struct dsdn_state *hub, uint32_t number)
{
    return phantom_shard_edit(hub, phantom_shard_find(hub, (uint8_t[1]){(uint8_t)number}));
}

static struct phantom_row_profile profile_of(const struct dsdn_state *hub, const struct phantom_row_shard *shard)
{
    struct phantom_row_profile profile = *phantom_profile(hub);
    profile.shard = shard->number[0];
    profile.first_epoch = shard->first_epoch;
    memcpy(profile.hub, dsdn_head(hub)->genesis, 32);
    memcpy(profile.hub_committee, shard->hub_committee, 32);
    return profile;
}

/* Adds the row of the next shard. */
static struct phantom_row_shard *add_shard(struct dsdn_state *s)
{
    uint8_t number = phantom_ledger_edit(s, 0)->shards_open++;
    return phantom_shard_edit(s, phantom_shard_insert(s, &number));
}

void phantom_shard_open(struct dsdn_context *c, uint64_t epoch, const struct phantom_members *members,
                        const struct phantom_members *hub_members)
{
    struct dsdn_state *s = c->state;
    struct phantom_row_shard *shard = add_shard(s);
    shard->first_epoch = epoch;
    phantom_members_hash(hub_members, shard->hub_committee);
    for (uint32_t i = 0; i < members->cnt; i++) {
        uint8_t key[2] = {shard->number[0], (uint8_t)i};
        memcpy(phantom_first_seat_edit(s, phantom_first_seat_insert(s, key))->seat, members->keys[i], 32);
    }
    struct phantom_row_profile profile = profile_of(s, shard);
    phantom_genesis_hash(&profile, (const uint8_t *)members->keys, members->cnt, shard->genesis);
}

int phantom_shard_genesis(const struct dsdn_state *hub, uint32_t number, struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    const struct phantom_row_shard *shard = number == PHANTOM_HUB ? NULL : phantom_shard(hub, number);
    if (!shard) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the hub has not opened shard %u", number);
    struct phantom_members members = {0};
    for (uint32_t row; (row = phantom_first_seat_find(hub, (uint8_t[2]){(uint8_t)number, (uint8_t)members.cnt})) != DSDN_NO_ROW;)
        memcpy(members.keys[members.cnt++], phantom_first_seat_at(hub, row)->seat, 32);
    struct phantom_row_profile profile = profile_of(hub, shard);
    return phantom_genesis_make(genesis, &profile, (const uint8_t *)members.keys, members.cnt, error);
}

void phantom_shards_genesis(struct dsdn_context *c)
{
    struct dsdn_state *s = c->state;
    if (phantom_is_hub(s)) memcpy(add_shard(s)->genesis, c->genesis, 32);
    else phantom_ledger_edit(s, 0)->shards_open = (uint8_t)(phantom_profile(s)->shard + 1);
}

const struct phantom_row_route *phantom_route(const struct dsdn_state *s, uint32_t source, uint32_t destination)
{
    uint32_t row = phantom_route_find(s, (uint8_t[2]){(uint8_t)source, (uint8_t)destination});
    return row == DSDN_NO_ROW ? NULL : phantom_route_at(s, row);
}

struct phantom_row_route *phantom_route_row(struct dsdn_state *s, uint32_t source, uint32_t destination)
{
    uint8_t key[2] = {(uint8_t)source, (uint8_t)destination};
    uint32_t row = phantom_route_find(s, key);
    return phantom_route_edit(s, row == DSDN_NO_ROW ? phantom_route_insert(s, key) : row);
}

void phantom_route_chain(uint8_t chain[32], const struct phantom_rec_output *output)
{
    uint8_t bytes[32 + PHANTOM_OUTPUT_MAX];
    memcpy(bytes, chain, 32);
    phantom_blake3_tagged("phantom/route/1", bytes, (size_t)(phantom_output_put(output, bytes + 32) - bytes), chain);
}

void phantom_route_export(struct dsdn_state *s, const struct phantom_rec_output *output)
{
    struct phantom_row_route *route = phantom_route_row(s, (uint32_t)phantom_profile(s)->shard, output->shard);
    route->count++;
    route->total += output->value;
    phantom_route_chain(route->chain, output);
    phantom_ledger_edit(s, 0)->exported += output->value;
    if (!phantom_is_hub(s)) return;
    phantom_shard_row(s, PHANTOM_HUB)->balance -= output->value;
    phantom_shard_row(s, output->shard)->balance += output->value;
}
