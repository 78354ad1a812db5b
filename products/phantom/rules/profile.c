/* profile.c: the genesis field `profile` is the magic, the constants as u64, and five hashes. */
#include "products/phantom/rules/profile.h"

#include "log/hash.h"
#include "products/phantom/rules/committee.h"
#include "products/phantom/rules/ledger/mint.h"

#include <inttypes.h>

const struct phantom_constant phantom_constants[] = {
#define CONSTANT(name, value, least, most, doc) {#name, doc, offsetof(struct phantom_row_profile, name), (value), (least), (most)},
#include "products/phantom/rules/profile.def"
#undef CONSTANT
    {NULL, NULL, 0, 0, 0, 0},
};

static const size_t hashes[] = {
    offsetof(struct phantom_row_profile, note),          offsetof(struct phantom_row_profile, seed),
    offsetof(struct phantom_row_profile, founder_lock),  offsetof(struct phantom_row_profile, hub),
    offsetof(struct phantom_row_profile, hub_committee),
};

enum {
    MAGIC_LEN = sizeof PHANTOM_PROFILE_MAGIC - 1,
    CONSTANT_CNT = sizeof phantom_constants / sizeof *phantom_constants - 1,
    HASH_CNT = sizeof hashes / sizeof *hashes,
    PROFILE_LEN = MAGIC_LEN + 8 * CONSTANT_CNT + 32 * HASH_CNT
};

static int check_range(const struct phantom_constant *constant, uint64_t value, int code, struct dsdn_error *error)
{
    if (value >= constant->least && value <= constant->most) return DSDN_OK;
    return dsdn_fail(error, code, "the constant %s is %" PRIu64 "; the allowed range is %" PRIu64 " to %" PRIu64, constant->name,
                     value, constant->least, constant->most);
}

void phantom_profile_default(struct phantom_row_profile *profile)
{
    *profile = (struct phantom_row_profile){.network = "phantom", .network_len = 7};
    for (const struct phantom_constant *c = phantom_constants; c->name; c++) dsdn_store64((uint8_t *)profile + c->offset, c->value);
}

int phantom_profile_set(struct phantom_row_profile *profile, const char *name, uint64_t value, struct dsdn_error *error)
{
    for (const struct phantom_constant *c = phantom_constants; c->name; c++) {
        if (strcmp(c->name, name) != 0) continue;
        int rc = check_range(c, value, DSDN_E_USAGE, error);
        if (!rc) dsdn_store64((uint8_t *)profile + c->offset, value);
        return rc;
    }
    return dsdn_fail(error, DSDN_E_USAGE, "there is no constant named %.48s", name);
}

/* Returns what is wrong with constants that are each in range, or NULL. */
static const char *contradiction(const struct phantom_row_profile *p)
{
    if (p->shard >= p->shards) return "shard must be below shards";
    if ((p->shard == PHANTOM_HUB) != dsdn_zero32(p->hub)) return "every shard but the hub must name the hub's genesis";
    if (p->coin_round < p->first_votes + 3) return "coin_round must be at least first_votes + 3";
    if (p->judge_pct + p->proposer_pct + p->bonus_pct > 100) return "the parts of the fees exceed 100 percent";
    if (phantom_mint_schedule_sum(p) > p->cap) return "mint_reward and halving_mints would mint more than cap";
    return NULL;
}

int phantom_profile_decode(const struct dsdn_ev_genesis_declared *genesis, struct phantom_row_profile *profile,
                           struct dsdn_error *error)
{
    struct dsdn_view field = genesis->profile;
    if (field.len < MAGIC_LEN || memcmp(field.bytes, PHANTOM_PROFILE_MAGIC, MAGIC_LEN) != 0)
        return dsdn_fail(error, DSDN_E_FORMAT, "this is not the genesis of a Phantom network");
    if (field.len != PROFILE_LEN)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the Phantom profile has %zu bytes instead of %d", field.len, PROFILE_LEN);
    if (genesis->quorum_members.count < 1 || genesis->quorum_members.count > PHANTOM_SEATS_MAX)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the genesis has %u seats; the allowed range is 1 to 64", genesis->quorum_members.count);
    *profile = (struct phantom_row_profile){.network_len = (uint8_t)genesis->network_id.len};
    memcpy(profile->network, genesis->network_id.bytes, genesis->network_id.len);
    const uint8_t *p = field.bytes + MAGIC_LEN;
    for (const struct phantom_constant *c = phantom_constants; c->name; c++, p += 8) {
        int rc = check_range(c, dsdn_load64(p), DSDN_E_MALFORMED, error);
        if (rc) return rc;
        memcpy((uint8_t *)profile + c->offset, p, 8);
    }
    for (size_t i = 0; i < HASH_CNT; i++, p += 32) memcpy((uint8_t *)profile + hashes[i], p, 32);
    const char *wrong = contradiction(profile);
    return wrong ? dsdn_fail(error, DSDN_E_MALFORMED, "invalid Phantom profile: %s", wrong) : DSDN_OK;
}

/* A genesis event together with the memory that it refers to. */
struct draft {
    struct dsdn_ev_genesis_declared event;
    struct phantom_members members;
    uint8_t profile[PROFILE_LEN];
};

static void make_draft(struct draft *d, const struct phantom_row_profile *profile, const uint8_t *seats, uint32_t seat_cnt)
{
    static const uint8_t zero[32];
    d->members.cnt = seat_cnt;
    memcpy(d->members.keys, seats, (size_t)seat_cnt * 32);
    phantom_members_sort(&d->members);
    memcpy(d->profile, PHANTOM_PROFILE_MAGIC, MAGIC_LEN);
    uint8_t *p = d->profile + MAGIC_LEN;
    for (const struct phantom_constant *c = phantom_constants; c->name; c++, p += 8) memcpy(p, (const uint8_t *)profile + c->offset, 8);
    for (size_t i = 0; i < HASH_CNT; i++, p += 32) memcpy(p, (const uint8_t *)profile + hashes[i], 32);
    d->event = (struct dsdn_ev_genesis_declared){
        .network_id = {profile->network, profile->network_len},
        .da_namespace = zero,
        .da_start_hash = zero,
        .version_major = 2,
        .quorum_members = {(const uint8_t *)d->members.keys, seat_cnt, seat_cnt * 32},
        .quorum_threshold_pct = 67,
        .chain_profile = DSDN_PROFILE_DEVNET,
        .coordinator = d->members.keys[0], /* every genesis needs one; a certified catalogue does not use it */
        .tss_transcript = zero,
        .profile = {d->profile, PROFILE_LEN},
    };
}

int phantom_genesis_make(struct dsdn_genesis *genesis, const struct phantom_row_profile *profile, const uint8_t *seats,
                         uint32_t seat_cnt, struct dsdn_error *error)
{
    if (seat_cnt < 1 || seat_cnt > PHANTOM_SEATS_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "a genesis needs 1 to 64 seats, not %u", seat_cnt);
    struct draft d;
    struct phantom_row_profile checked;
    make_draft(&d, profile, seats, seat_cnt);
    int rc = phantom_profile_decode(&d.event, &checked, error);
    return rc ? rc : dsdn_genesis_encode(genesis, &d.event, error);
}

void phantom_genesis_hash(const struct phantom_row_profile *profile, const uint8_t *seats, uint32_t seat_cnt, uint8_t hash[32])
{
    struct draft d;
    uint8_t bytes[sizeof d];
    uint32_t len = 0;
    make_draft(&d, profile, seats, seat_cnt);
    (void)dsdn_event_encode(&dsdn_log_event_table.events[dsdn_log_EVENT_genesis_declared], 1, &d.event, bytes, sizeof bytes, &len, NULL); /* the draft always fits */
    dsdn_tagged("dsdn/genesis/1", bytes, len, hash);
}
