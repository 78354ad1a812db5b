/* acceptances.h: which route accepted each of a submitter's latest transactions.  One that is submitted again
 * did not reach the log, so its route is suspect.  Several are remembered, because a client has many under
 * way and repeats only some. */
#ifndef DSDN_ADAPTERS_P2P_ACCEPTANCES_H
#define DSDN_ADAPTERS_P2P_ACCEPTANCES_H

#include "log/base.h"

enum { ACCEPTANCES = 64 };

/* Zeroed at first. */
struct acceptances {
    struct acceptance {
        uint64_t id, route; /* id: the first bytes of the transaction's hash */
    } latest[ACCEPTANCES];
    uint64_t cnt;
};

/* NULL: it was not accepted lately. */
static inline struct acceptance *acceptances_find(struct acceptances *a, const uint8_t hash[32])
{
    for (uint64_t i = 0; i < ACCEPTANCES && i < a->cnt; i++)
        if (a->latest[i].id == dsdn_load64(hash)) return &a->latest[i];
    return NULL;
}

static inline void acceptances_note(struct acceptances *a, const uint8_t hash[32], uint64_t route)
{
    struct acceptance *place = acceptances_find(a, hash);
    if (!place) place = &a->latest[a->cnt++ % ACCEPTANCES];
    *place = (struct acceptance){dsdn_load64(hash), route};
}

#endif
