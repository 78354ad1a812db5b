/* shard.c: the hub's list of shards. */
#include "products/phantom/rules/shards/shard.h"

const struct phantom_row_shard *phantom_shard(const struct dsdn_state *hub, uint32_t number)
{
    uint32_t row = number < PHANTOM_SHARDS_MAX ? phantom_shard_find(hub, (uint8_t[1]){(uint8_t)number}) : DSDN_NO_ROW;
    return row == DSDN_NO_ROW ? NULL : phantom_shard_at(hub, row);
}

struct phantom_row_shard *phantom_shard_row(struct dsdn_state *hub, uint32_t number)
{
    return phantom_shard_edit(hub, phantom_shard_find(hub, (uint8_t[1]){(uint8_t)number}));
}

void phantom_shard_transfer(struct dsdn_state *hub, uint32_t from, uint32_t to, uint64_t units)
{
    phantom_shard_row(hub, from)->balance -= units;
    phantom_shard_row(hub, to)->balance += units;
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
    shard->first_epoch = shard->hub_epoch = epoch;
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
    const struct phantom_row_profile *profile = phantom_profile(s);
    struct phantom_row_linking *linking = phantom_linking_edit(s, phantom_linking_insert(s, (uint8_t[1]){0}));
    linking->hub_epoch = profile->first_epoch;
    memcpy(linking->hub_committee, profile->hub_committee, 32);
    if (phantom_is_hub(s)) memcpy(add_shard(s)->genesis, c->genesis, 32);
    else phantom_ledger_edit(s, 0)->shards_open = (uint8_t)(profile->shard + 1);
}
