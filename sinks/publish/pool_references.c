#include "sinks/publish/pool_references.h"

#include "sinks/publish/pool_private.h"
#include "statemachine/references.h"

bool dsdn_pool_claimant(const struct dsdn_pool *pool, const uint8_t author[32], const uint8_t hash[32],
                        struct dsdn_pool_claimant *claimant)
{
    const struct pool_entry *entry = pool_entries_claimant(&pool->entries, author, hash);
    if (entry) *claimant = (struct dsdn_pool_claimant){entry->id, {entry->bytes, entry->len}};
    return entry != nullptr;
}

enum dsdn_pool_answer pool_judge_reference(const struct dsdn_state *s, const struct dsdn_bundle *bundle,
                                           struct dsdn_error *error)
{
    const enum dsdn_reference_verdict verdict = dsdn_reference_judge(s, bundle, nullptr);
    if (verdict == DSDN_REFERENCE_DISABLED) {
        dsdn_fail(error, DSDN_E_TYPE_DISABLED,
                  "the transaction has a reference, and this log does not remember references yet");
        return DSDN_POOL_TYPE_DISABLED;
    }
    if (verdict != DSDN_REFERENCE_MISPLACED) return DSDN_POOL_ACCEPTED;
    dsdn_fail(error, DSDN_E_MALFORMED, "a transaction can have one reference, as its last event");
    return DSDN_POOL_MALFORMED;
}

bool pool_reference_is_used(const struct dsdn_state *s, const struct pool_entry *entry)
{
    struct dsdn_reference_use use;
    return entry->reference && dsdn_reference_use_of(s, entry->author->key, entry->reference, &use);
}

bool pool_repeats(const struct dsdn_pool *pool, const struct dsdn_state *s, struct pool_entry *entry)
{
    if (!entry->reference) return false;
    const struct pool_entry *other =
        pool_entries_claimant(&pool->entries, entry->author->key, entry->reference);
    const bool is_claimed = other && other != entry && other->claimed_turn == pool->entries.turns;
    return entry->repeats = is_claimed || pool_reference_is_used(s, entry);
}
