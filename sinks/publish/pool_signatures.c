/* pool_signatures.c: verifies the signatures of transactions in groups, before they are offered one by one.
 *
 * dsdn_verify_many is what audits use, and it gives each signature its own verdict.  So the size and the
 * members of a group change only the speed.  The latest verdicts are kept under the signed message, which
 * covers the author, and the signature.  A transaction without one is verified alone. */
#include "sinks/publish/pool_ledger_private.h"

#include "log/hash.h"

#include <assert.h>

void dsdn_pool_verify_ahead(struct dsdn_pool *pool, const struct dsdn_engine *e, uint64_t now_ms,
                            const struct dsdn_bundle *bundles, uint32_t cnt)
{
    struct pool_verdicts *known = &pool->ledger->verdicts;
    struct dsdn_signature group[DSDN_POOL_GROUP];
    bool verdicts[DSDN_POOL_GROUP];
    uint32_t group_cnt = 0;
    assert(cnt <= DSDN_POOL_GROUP);
    for (const struct dsdn_bundle *b = bundles; b < bundles + cnt; b++) {
        if (!pool_may_take(pool, dsdn_engine_state(e), b, now_ms)) continue;
        struct pool_verdict *v = &known->ring[(known->end + group_cnt) % POOL_VERDICTS];
        dsdn_bundle_message(pool->options.genesis, b, v->id);
        memcpy(v->signature, b->signature, sizeof v->signature);
        group[group_cnt++] = (struct dsdn_signature){b->author, v->signature, v->id, sizeof v->id};
    }
    if (group_cnt) (void)dsdn_verify_many(pool->cache, group, group_cnt, verdicts);
    for (uint32_t i = 0; i < group_cnt; i++) known->ring[known->end++ % POOL_VERDICTS].is_good = verdicts[i];
}

bool pool_verify(struct dsdn_pool *pool, const struct dsdn_bundle *bundle, const uint8_t id[32])
{
    const struct pool_verdicts *known = pool->ledger ? &pool->ledger->verdicts : NULL;
    for (uint64_t age = 1; known && age <= known->end && age <= POOL_VERDICTS; age++) {
        const struct pool_verdict *v = &known->ring[(known->end - age) % POOL_VERDICTS];
        if (dsdn_equal32(v->id, id) && memcmp(v->signature, bundle->signature, sizeof v->signature) == 0)
            return v->is_good;
    }
    return dsdn_verify(pool->cache, bundle->author, id, bundle->signature);
}
