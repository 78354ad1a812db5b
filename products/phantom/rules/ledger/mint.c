/* mint.c: the schedule, the difficulty and the reducer of mints. */
#include "products/phantom/rules/ledger/mint.h"

#include "products/phantom/rules/ledger/spend.h"
#include "products/phantom/rules/shards/shard.h"

__extension__ typedef unsigned __int128 wide;

uint64_t phantom_mint_schedule_sum(const struct phantom_row_profile *profile)
{
    uint64_t one_of_each_era = 0, sum;
    for (uint64_t value = profile->mint_reward; value; value /= 2) one_of_each_era += value;
    return __builtin_mul_overflow(one_of_each_era, profile->halving_mints, &sum) ? UINT64_MAX : sum;
}

uint64_t phantom_mint_value(const struct phantom_row_profile *profile, uint64_t n)
{
    if (n == 0) return profile->mint_reward + (profile->cap - phantom_mint_schedule_sum(profile));
    uint64_t era = n / profile->halving_mints;
    return era < 64 ? profile->mint_reward >> era : 0;
}

uint64_t phantom_mint_mature_at(const struct phantom_row_profile *profile, uint64_t index)
{
    if (index >= profile->maturity_3_from) return index + profile->maturity_3;
    return index + (index >= profile->maturity_2_from ? profile->maturity_2 : profile->maturity);
}

enum { WORK_LEN = 32 + 32 + 1 + 32 + 8 };

static void put_work(const struct phantom_ev_mint_submitted *mint, const uint8_t genesis[32], uint8_t work[WORK_LEN])
{
    memcpy(work, genesis, 32);
    memcpy(work + 32, mint->prev_mint_id, 32);
    work[64] = mint->kind;
    memcpy(work + 65, mint->lock, 32);
    dsdn_store64(work + 97, mint->nonce);
}

int phantom_mint_hash(const struct phantom_ev_mint_submitted *mint, const uint8_t genesis[32], uint8_t hash[32],
                      struct dsdn_error *error)
{
    uint8_t work[WORK_LEN];
    put_work(mint, genesis, work);
    return phantom_pow_hash((enum phantom_pow)mint->pow, (struct dsdn_view){mint->key, 32}, (struct dsdn_view){work, WORK_LEN}, hash, error);
}

void phantom_mint_id(const struct phantom_ev_mint_submitted *mint, const uint8_t genesis[32], uint8_t id[32])
{
    uint8_t work[WORK_LEN];
    put_work(mint, genesis, work);
    phantom_blake3_tagged("phantom/mint/1", work, WORK_LEN, id);
}

int phantom_mint_check(const struct phantom_ev_mint_submitted *mint, const uint8_t genesis[32], struct dsdn_error *error)
{
    uint8_t hash[32];
    int rc = phantom_mint_hash(mint, genesis, hash, error);
    if (rc || dsdn_equal32(hash, mint->hash)) return rc;
    return dsdn_fail(error, DSDN_E_SIGNATURE, "the hash of the mint is not the proof of work for its fields and this network");
}

dsdn_outcome phantom_mint_judge(const struct dsdn_state *s, const struct phantom_ev_mint_submitted *mint)
{
    if (!phantom_is_hub(s)) return PHANTOM_REFUSE(WRONG_SHARD);
    const struct phantom_row_mint *row = phantom_mint(s);
    if (!dsdn_equal32(mint->prev_mint_id, row->tip)) return DSDN_OUTCOME_CONFLICT;
    if (mint->pow != phantom_profile(s)->pow || !dsdn_equal32(mint->key, row->key)) return PHANTOM_REFUSE(WRONG_POW);
    if (!phantom_pow_meets(mint->hash, row->difficulty)) return PHANTOM_REFUSE(WEAK_POW);
    return phantom_mint_value(phantom_profile(s), row->count) ? DSDN_OUTCOME_OK : PHANTOM_REFUSE(CAP_REACHED);
}

static uint64_t next_difficulty(const struct phantom_row_profile *profile, uint64_t difficulty, uint64_t passed)
{
    wide least = difficulty < 4 ? 1 : difficulty / 4, most = (wide)difficulty * 4;
    if (most > PHANTOM_CAP_MAX) most = PHANTOM_CAP_MAX;
    wide next = passed ? (wide)difficulty * profile->retarget_mints * profile->mint_anchors / passed : most;
    return (uint64_t)(next < least ? least : next > most ? most : next);
}

dsdn_outcome phantom_reduce_mint_submitted(struct dsdn_context *c, const struct phantom_ev_mint_submitted *e)
{
    struct dsdn_state *s = c->state;
    dsdn_outcome outcome = phantom_mint_judge(s, e);
    if (outcome) return outcome;
    const struct phantom_row_profile *profile = phantom_profile(s);
    struct phantom_row_mint *mint = phantom_mint_edit(s, 0);
    struct phantom_rec_output output = {.value = phantom_mint_value(profile, mint->count), .kind = e->kind, .lock = e->lock};
    phantom_mint_id(e, c->genesis, mint->tip);
    phantom_output_make(s, mint->tip, 0, &output, phantom_mint_mature_at(profile, c->time_ms));
    phantom_ledger_edit(s, 0)->minted += output.value;
    phantom_shard_row(s, PHANTOM_HUB)->balance += output.value;
    if (++mint->count % profile->retarget_mints == 0) {
        mint->difficulty = next_difficulty(profile, mint->difficulty, c->time_ms - mint->period_start);
        mint->period_start = c->time_ms;
    }
    return DSDN_OUTCOME_OK;
}

void phantom_mint_restrict(const struct dsdn_state *s)
{
    uint8_t keys[64];
    memcpy(keys, phantom_mint(s)->key, 32);
    memcpy(keys + 32, phantom_mint(s)->previous_key, 32);
    phantom_pow_restrict(keys, phantom_profile(s)->pow == PHANTOM_POW_RANDOMX ? 2 : 0);
}

void phantom_mint_genesis(struct dsdn_context *c)
{
    const struct phantom_row_profile *profile = phantom_profile(c->state);
    struct phantom_row_mint *mint = phantom_mint_edit(c->state, phantom_mint_insert(c->state, (uint8_t[1]){0}));
    mint->difficulty = profile->difficulty;
    memcpy(mint->tip, c->genesis, 32);
    memcpy(mint->key, profile->seed, 32);
    memcpy(mint->previous_key, profile->seed, 32);
}

void phantom_mint_on_epoch(struct dsdn_context *c, uint64_t epoch, const uint8_t seed[32])
{
    if (epoch % phantom_profile(c->state)->key_epochs) return;
    struct phantom_row_mint *mint = phantom_mint_edit(c->state, 0);
    memcpy(mint->previous_key, mint->key, 32);
    memcpy(mint->key, seed, 32);
}
