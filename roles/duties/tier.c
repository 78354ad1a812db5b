#include "roles/duties/tier.h"

#include "log/bucket_objects.h"
#include "roles/amount.h"
#include "roles/blocklist/queries.h"
#include "roles/storage/queries.h"
#include "roles/storage/stripe.h"
#include "statemachine/partial.h"

#include <strings.h>

#define MINUTE_MS UINT64_C(60000)
#define HOUR_MS   (60 * MINUTE_MS)
#define DAY_MS    (24 * HOUR_MS)

/* On a public network a repair begins after a day, and a large chunk has another day to arrive. */
const struct tier_terms tier_terms[TIER_END] = {
    [TIER_NONE] = {.name = "none"},
    [TIER_BRONZE] = {"bronze", 1, 9900, 500, HOUR_MS, 5 * DAY_MS},
    [TIER_SILVER] = {"silver", 2, 9950, 1000, 10 * MINUTE_MS, 3 * DAY_MS},
    [TIER_GOLD] = {"gold", 3, 9990, 2500, 0, 2 * DAY_MS},
};

/* ---- choosing one ---- */

int tier_parse(const char *name, uint8_t *tier, struct dsdn_error *error)
{
    for (*tier = TIER_NONE; *tier < TIER_END; ++*tier)
        if (!name || strcasecmp(name, tier_terms[*tier].name) == 0) return DSDN_OK;
    *tier = TIER_NONE;
    return dsdn_fail(error, DSDN_E_USAGE, "--tier must be gold, silver, bronze or none");
}

int tier_check_redundancy(uint8_t tier, uint32_t copies, uint32_t parity, struct dsdn_error *error)
{
    uint32_t given = parity ? parity : copies, least = parity ? tier_terms[tier].margin : tier_copies(tier);
    if (!tier || given >= least) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "the tier %s needs at least %u %s, not %u; raise %s, or choose a lower --tier or none",
                     tier_terms[tier].name, least, parity ? "parity pieces" : "copies", given,
                     parity ? "--erasure" : "--copies");
}

uint32_t tier_nodes(const struct dsdn_state *s)
{
    const struct dsdn_table *nodes = dsdn_table_whole(s, dsdn_TABLE_node);
    uint32_t cnt = 0;
    for (uint32_t row = 0; row < nodes->row_end; row++)
        cnt += dsdn_table_live(nodes, row) && dsdn_node_at(s, row)->on_ring;
    return cnt;
}

int tier_check_network(const struct dsdn_state *s, uint8_t tier, uint32_t holders, struct dsdn_error *error)
{
    if (!tier) return DSDN_OK;
    const struct tier_terms *terms = &tier_terms[tier];
    uint64_t wait_ms = dsdn_whole(DSDN_SETTING(s, leave_ms));
    uint32_t nodes = tier_nodes(s);
    if (nodes < holders)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "the tier %s needs %u nodes for this, but only %u can store data now; choose a lower --tier or none",
            terms->name, holders, nodes);
    if (wait_ms < terms->rto_ms) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "the tier %s promises a repair within %u hours, but this network begins one after %u (leave_ms); choose a lower --tier or none",
        terms->name, (unsigned)(terms->rto_ms / HOUR_MS), (unsigned)(wait_ms / HOUR_MS));
}

/* ---- in the log ---- */

const uint8_t *tier_manifest(uint8_t tier, uint8_t manifest[32])
{
    static const uint8_t magic[32] = "DSDNTIER";
    memcpy(manifest, magic, 32);
    manifest[31] = tier;
    return tier ? manifest : NULL;
}

uint8_t tier_of_object(const struct dsdn_row_object *o)
{
    uint8_t expected[32], tier = bucket_is_head(o->root) ? (uint8_t)(o->rf - 1) : o->manifest[31];
    if (!tier || tier >= TIER_END) return TIER_NONE;
    return bucket_is_head(o->root) || dsdn_equal32(o->manifest, tier_manifest(tier, expected)) ? tier
                                                                                               : TIER_NONE;
}

/* A deregistered node serves its replicas until they are replaced. */
static uint32_t served_copies(const struct dsdn_state *s, uint32_t chunk, const struct tier_witness *witness)
{
    const struct dsdn_row_chunk k = *dsdn_chunk_at(s, chunk);
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < k.holders_cnt; i++) {
        uint8_t status = dsdn_node_at(s, k.holders[i])->status;
        if (status != DSDN_NODE_ACTIVE && status != DSDN_NODE_CLOSED) continue;
        if (witness && !witness->responds(witness->self, dsdn_node_at(s, k.holders[i])->id)) continue;
        uint32_t replica =
            k.live_cnt < k.holders_cnt ? dsdn_query_replica(s, chunk, k.holders[i]) : DSDN_NO_ROW;
        cnt += replica == DSDN_NO_ROW || dsdn_replica_at(s, replica)->state == DSDN_REPLICA_LIVE;
    }
    return cnt;
}

static bool is_blocked(const struct dsdn_state *s, uint32_t object, const struct dsdn_stripe *stripe)
{
    for (uint32_t i = 0; i < stripe->n; i++)
        if (dsdn_hash_blocked(s, dsdn_chunk_content(dsdn_chunk_at(s, stripe->piece[i])))) return true;
    return dsdn_object_blocked(s, dsdn_object_at(s, object));
}

enum tier_standing tier_standing_at(const struct dsdn_state *s, uint32_t object, uint32_t index, uint8_t tier,
                                    const struct tier_witness *witness)
{
    uint32_t chunk = dsdn_query_chunk(s, object, index), served = 0;
    struct dsdn_stripe stripe;
    if (chunk == DSDN_NO_ROW || dsdn_chunk_to_go(s, chunk) || dsdn_chunk_at(s, chunk)->ec_row)
        return TIER_ABSENT;
    if (!dsdn_stripe_of(s, chunk, &stripe)) stripe = (struct dsdn_stripe){.k = 1, .n = 1, .piece = {chunk}};
    for (uint32_t i = 0; i < stripe.n; i++) {
        if (stripe.piece[i] == DSDN_NO_ROW || dsdn_chunk_at(s, stripe.piece[i])->open_ms) return TIER_ABSENT;
        served += served_copies(s, stripe.piece[i], witness);
    }
    uint32_t wanted = (uint32_t)stripe.k + tier_terms[tier].margin;
    if ((uint32_t)stripe.n * dsdn_object_at(s, object)->rf < wanted) return TIER_BELOW;
    if (served >= wanted) return TIER_MET;
    if (is_blocked(s, object, &stripe)) return TIER_ABSENT;
    return served < stripe.k ? TIER_UNREADABLE : TIER_DEGRADED;
}
