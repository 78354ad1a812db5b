/* rules_rig.h: calls reducers and deadlines directly on the state of view_rig.h. */
#ifndef DSDN_TESTS_RULES_RIG_H
#define DSDN_TESTS_RULES_RIG_H

#include "tests/support/view_files.h"

#include "roles/reducers.h"

/* The reading of the fair clock at T(0). */
#define READING (T(0) - RIG_OUTAGE_MS)

/* The context of an event at T(0).  `first` and `second` are the keys in its TOUCH lines.  It reserves rows,
 * so pointers to rows do not survive it. */
static inline struct dsdn_context *rules_context(uint8_t author, uint8_t first, uint8_t second)
{
    static const uint32_t tables[] = {dsdn_sys_TABLE_deadline,   dsdn_TABLE_account, dsdn_TABLE_allowance,
                                      dsdn_TABLE_failed_rebuild, dsdn_TABLE_receipt, dsdn_TABLE_unbonding};
    static struct dsdn_context c;
    static uint8_t key[32];
    static uint64_t hashes[3];
    uint8_t both[64];
    memset(key, author, 32);
    memset(both, first, 32);
    memset(both + 32, second, 32);
    hashes[0] = dsdn_key_hash(&rig.s->hash_key, both, 32);
    hashes[1] = dsdn_key_hash(&rig.s->hash_key, both + 32, 32);
    hashes[2] = dsdn_key_hash(&rig.s->hash_key, both, 64);
    dsdn_state_settle(rig.s);
    for (size_t i = 0; i < COUNT_OF(tables); i++)
        succeeds(dsdn_table_reserve(&rig.s->tables[tables[i]], 8, NULL));
    c = (struct dsdn_context){.state = rig.s,
                              .time_ms = T(0),
                              .version = rig_head()->version,
                              .bundle_kind = DSDN_BUNDLE_POOL,
                              .author = key,
                              .hash = hashes};
    return &c;
}

#define REDUCE(event, author, touched, ...)                                                                  \
    dsdn_reduce_##event(rules_context(author, touched, touched), &(struct dsdn_ev_##event){__VA_ARGS__})
#define FIRE(deadline, subject) dsdn_fire_##deadline(rules_context(0, 0, 0), (const uint8_t[72])ID(subject))

/* Checks the result of a call while one field has another value. */
#define WITH(field, value, call, expected)                                                                   \
    do {                                                                                                     \
        __typeof__(field) before = (field);                                                                  \
        (field) = (value);                                                                                   \
        assert_int_equal(call, expected);                                                                    \
        (field) = before;                                                                                    \
    } while (0)

#endif
