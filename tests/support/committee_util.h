/* committee_util.h: a committee for tests, whose members made their key together in memory.  Static functions
 * only. */
#ifndef DSDN_TESTS_COMMITTEE_UTIL_H
#define DSDN_TESTS_COMMITTEE_UTIL_H

#include "tests/support/scratch.h"

#include "sinks/committee/ceremony.h"

#define GROUP_MAX 7u

struct group {
    struct dsdn_members members;
    struct dsdn_sign_key keys[GROUP_MAX]; /* by place */
    struct dsdn_frost_secret_share shares[GROUP_MAX];
    uint8_t ids[GROUP_MAX][32], transcript[32];
};

static inline int group_by_key(const void *a, const void *b)
{
    return memcmp(((const struct dsdn_sign_key *)a)->public_key,
                  ((const struct dsdn_sign_key *)b)->public_key, 32);
}

static inline int group_keep(void *self, const struct dsdn_frost_secret_share *share,
                             const uint8_t public_share[32], struct dsdn_error *error)
{
    (void)public_share, (void)error;
    *(struct dsdn_frost_secret_share *)self = *share;
    return 0;
}

/* Keys of n members, and a ceremony for each. */
static inline void group_open(struct group *g, uint32_t n, uint16_t threshold, struct dsdn_ceremony **c)
{
    memset(g, 0, sizeof *g);
    for (uint32_t i = 0; i < n; i++) {
        uint8_t seed[32] = {(uint8_t)(i + 1), 0xc0};
        dsdn_sign_key_from_seed(&g->keys[i], seed);
    }
    qsort(g->keys, n, sizeof *g->keys, group_by_key);
    for (uint32_t i = 0; i < n; i++) memcpy(g->ids[i], g->keys[i].public_key, 32);
    for (uint32_t i = 0; i < n; i++) {
        struct dsdn_ceremony_options o = {.key = &g->keys[i],
                                          .members = (const uint8_t(*)[32])g->ids,
                                          .cnt = n,
                                          .threshold = threshold,
                                          .keep = group_keep,
                                          .self = &g->shares[i]};
        assert_int_equal(dsdn_ceremony_new(&o, &c[i], NULL), 0);
    }
}

static inline void group_make(struct group *g, uint32_t n, uint16_t threshold)
{
    struct dsdn_ceremony *c[GROUP_MAX];
    struct dsdn_buffer ask = {NULL, 0, 0}, answer = {NULL, 0, 0};
    uint32_t done = 0;
    group_open(g, n, threshold, c);
    for (int turn = 0; done < n; turn++) {
        assert_true(turn < 20);
        done = 0;
        for (uint32_t i = 0; i < n; i++) {
            for (uint32_t k = 0; k < n; k++) {
                if (i == k) continue;
                assert_int_equal(dsdn_ceremony_ask(c[i], k, &ask, NULL), 0);
                assert_int_equal(
                    dsdn_ceremony_hear(c[k], (struct dsdn_view){ask.bytes, ask.len}, &answer, NULL), 0);
                dsdn_ceremony_take(c[i], (struct dsdn_view){answer.bytes, answer.len});
            }
            int rc = dsdn_ceremony_step(c[i], NULL);
            assert_true(!rc || rc == DSDN_E_AGAIN);
            done += !rc;
        }
    }
    for (uint32_t i = 0; i < n; i++) {
        struct dsdn_members members;
        uint8_t transcript[32];
        dsdn_ceremony_result(c[i], &members, transcript);
        if (!i) {
            g->members = members;
            memcpy(g->transcript, transcript, 32);
        }
        assert_memory_equal(&members, &g->members, sizeof members);
        assert_memory_equal(transcript, g->transcript, 32);
        dsdn_ceremony_free(c[i]);
    }
    dsdn_buffer_free(&ask);
    dsdn_buffer_free(&answer);
}

#endif
