/* stories.c: manifests and the blocklist.  Generated networks stay in Bootstrap mode, so their blocks are simulated. */
#include "roles/blocklist/queries.h"
#include "roles/generator/model.h"
#include "statemachine/system.h"

enum { TARGETS = 8, NAMES = 3 };

static void declare(struct generator *g, const uint8_t target[32])
{
    static const uint8_t host[] = "app.example.org";
    struct author *owner = &g->owners[below(g, OWNER_CNT)];
    const uint8_t name = (uint8_t)('a' + below(g, NAMES));
    uint8_t hashes[2][32] = {{0}, {TARGETS}}; /* the second is new, so that no manifest is a repeat */
    memcpy(hashes[0], target, 32);
    dsdn_store64_be(hashes[1] + 8, dsdn_random_below(&g->random, UINT64_MAX));
    struct dsdn_ev_manifest_declared e = {{&name, 1}, {(const uint8_t *)hashes, 2, sizeof hashes}, {host, below(g, 2) ? sizeof host - 1 : 0}};
    if (can_pay(g, owner, 0, 1)) put(g, owner, dsdn_EVENT_manifest_declared, &e);
}

/* A validator pays for the row, and those of the genesis have no tokens. */
static bool fund(struct generator *g, const struct author *validator)
{
    uint64_t fee = (uint64_t)DSDN_SETTING(world(g), row_fee);
    struct author *payer = &g->owners[below(g, OWNER_CNT)];
    struct dsdn_ev_transfer e = {.to = validator->key.public_key, .amount = {0, fee}, .max_fee = {0, UINT64_MAX}};
    return !fee || (can_pay(g, payer, 2 * fee, 2) && put(g, payer, dsdn_EVENT_transfer, &e));
}

void story_blocklist(struct generator *g)
{
    uint8_t target[32] = {(uint8_t)below(g, TARGETS)}, entry[32];
    struct author *validator = &g->validators[below(g, VALIDATOR_CNT)];
    const struct dsdn_list entries = {entry, 1, 32};
    uint32_t row = dsdn_sys_validator_find(world(g), validator->key.public_key);
    dsdn_block_entry_of_hash(target, entry);
    if (row == DSDN_NO_ROW || dsdn_sys_validator_at(world(g), row)->status != DSDN_VALIDATOR_ACTIVE || below(g, 2)) {
        declare(g, target);
    } else if (dsdn_block_of(world(g), entry) && below(g, 2)) {
        put(g, validator, dsdn_EVENT_pointer_unblocked, &(struct dsdn_ev_pointer_unblocked){.entries = entries});
    } else if (fund(g, validator)) {
        put(g, validator, dsdn_EVENT_pointer_blocked, &(struct dsdn_ev_pointer_blocked){.entries = entries, .basis = 1});
    }
}
