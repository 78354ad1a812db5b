/* seats.h: random logs about committees: ceremonies with real packages and shares, whose members are silent,
 * lie and complain falsely; committees that take over, or are replaced; and disputes about what members
 * signed.  What is sensible to say next is read in the twin, and bent now and then.  A seed gives the same
 * log on every machine. */
#ifndef DSDN_TESTS_TWIN_SEATS_H
#define DSDN_TESTS_TWIN_SEATS_H

#include "log/dkg.h"
#include "log/random_event.h"
#include "tests/twin/player.h"

enum { SEATED_VALIDATORS = 7, SEATED_GROUPS = 8, SEATED_MOST = 5 };

/* A committee whose members' secrets are known here. */
struct seated_group {
    uint64_t epoch;
    uint8_t key[32], public_shares[SEATED_MOST][32];
    uint32_t cnt;
    uint16_t ids[SEATED_MOST];
    uint32_t who[SEATED_MOST]; /* people (player.h) */
    struct dsdn_frost_secret_share shares[SEATED_MOST];
};

struct seats {
    struct dsdn_random random;
    uint64_t seed, now, nonces[PEOPLE];
    uint32_t batches, target, level, rotation;
    uint32_t upgrade_at; /* the batch that schedules 3.0.0, or 0 */
    uint8_t habits[SEATED_VALIDATORS]; /* of coordinators */
    struct twin *twin;
    struct played_batch *batch; /* being made */
    struct seated_group groups[SEATED_GROUPS];
    uint32_t group_cnt;
    uint8_t last[70000]; /* the newest event of a member or accuser, to be said again */
    uint32_t last_len, last_author;
    int last_event;
};

void seats_begin(struct seats *g, uint64_t seed, struct played_log *log);
/* seats_next makes the next batch, after the state of the twin; false at the end of the log. */
bool seats_next(struct seats *g, struct played_batch *batch);

/* ---- inside: seats.c joins, seats_ceremony.c and seats_dispute.c say ---- */

enum {
    SEATED_AUTHORITY = 0,
    SEATED_FOUNDER = 4,
    SEATED_QUORUM = 5,
    SEATED_FIRST = 10,
    SEATED_KEYS = 20,
    SEATED_NODE = 30,
    SEATED_PAYER = 31,
    SEATED_STRANGER = 32,
    SEATED_NOBODY = -1
};

static inline uint64_t any(struct seats *g, uint64_t n)
{
    return dsdn_random_below(&g->random, n);
}
static inline bool once_in(struct seats *g, uint64_t n)
{
    return any(g, n) == 0;
}
static inline const uint8_t *key_of_person(uint32_t number)
{
    return person(number)->public_key;
}
uint64_t seats_head(struct seats *g, const char *column);
/* seats_say puts an event into the batch; author: a person, or NOBODY: the authority.  Embedded signatures
 * are made by `signer`, a person. */
void seats_say(struct seats *g, int author, int event, const void *fields, int signer);
/* The newest row, or NULL; the person with a key, or a stranger. */
struct fact *seats_row(struct seats *g, const char *table);
uint32_t seats_person(const uint8_t *key);

void seats_ceremony(struct seats *g);
void seats_committee(struct seats *g);
void seats_dispute(struct seats *g);
void seats_work(struct seats *g);
/* The random bytes of a dealer in a session: the same each time. */
void seats_secret(const uint8_t session[32], uint32_t who, uint8_t random[32]);
/* seats_group makes the key of some members in memory, as a ceremony does. */
void seats_group(struct seated_group *group, const uint8_t session[32], uint16_t threshold);

#endif
