/* wild.h: random logs that tell mostly sensible stories, with a high share of near-misses.
 *
 * Ids come from small pools, so that events meet each other.  The generator looks into the twin to make valid
 * events likely (the planned node, the next entry of an audit log, a deadline that is about to fall due) and
 * then bends many of them a little: a field, a time, an amount, a signature, an approval.  A seed gives the
 * same log on every machine.
 *
 * Batches come just before, at and after deadlines, ends of certificates and heartbeats.  Parameters are
 * tiny, so that limits are met; one log in five begins with a script that fills something up (pending
 * parameters, upgrades, unbonding entries, holders and suspects of a chunk, the disk of a node, more replicas
 * than one sweep takes).  One log in sixteen is signed throughout and checked ahead as replay does.  Networks
 * are with and without a primary, at feature levels 0 to 2, of one key or a committee, with hand-offs and
 * takeovers; batches that are not valid come too, and both must refuse them. */
#ifndef DSDN_TESTS_TWIN_WILD_H
#define DSDN_TESTS_TWIN_WILD_H

#include "log/kind.h"
#include "log/random_event.h"
#include "tests/twin/player.h"

/* What a log is mostly about. */
enum wild_theme {
    WILD_MIXED,
    WILD_NODES,
    WILD_STORAGE,
    WILD_CHAIN,
    WILD_FAULTS,
    WILD_SYSTEM,
    WILD_COMMITTEE,
    WILD_FALLBACK,
    WILD_PENDING,
    WILD_UPGRADES,
    WILD_UNBONDING,
    WILD_CROWD,
    WILD_SWEEP,
    WILD_FULL,
    WILD_RENT,
    WILD_WORK,
    WILD_LEAVING, /* from here on, only in logs that reach protocol 3.0.0 */
    WILD_OUTAGES,
    WILD_QUOTA,
    WILD_STRIPES,
    WILD_BACKLOG,
    WILD_TENANTS,
    WILD_REPORTS, /* from here on, only in logs that reach protocol 4.0.0 */
    WILD_DELEGATION,
    WILD_GOVERNANCE,
    WILD_SUBSIDY,
    WILD_AUCTIONS, /* from here on, only in logs that reach protocol 5.0.0 */
    WILD_BOOK,
    WILD_MATRIX,
    WILD_SCORES,
    WILD_BLOCKLIST,
    WILD_BENCHES,
    WILD_LOCKS, /* only in logs that reach protocol 6.0.0 */
    WILD_THEMES
};

/* Which protocol version a log is under: a third each. */
enum wild_course { WILD_STAYS, WILD_MOVES, WILD_BEGINS_AT_2, WILD_COURSES };

/* People (player.h) by trade. */
enum {
    AUTHORITIES = 0,
    AUTHORITY_CNT = 4,
    FOUNDERS = 4,
    FOUNDER_CNT = 5,
    VALIDATORS = 9,
    VALIDATOR_CNT = 6,
    QUORUM = 15,
    QUORUM_CNT = 7,
    WALLETS = 22,
    WALLET_CNT = 6,
    NODES = 28,
    NODE_CNT = 20,
    SEATS = 48,
    SEAT_CNT = 8,
    MORE_VALIDATORS = 56, /* only under 4.0.0 */
    VALIDATORS_MOST = 12,
    NOBODY = -1 /* as an author: the authority */
};

enum { WILD_ROOM = 1 << 17, WILD_MEMORY = 12, WILD_PAYLOAD = 70000 };

/* An event before it is encoded. */
struct draft {
    int event;  /* number in the catalogue */
    int author; /* a person, or NOBODY */
    const uint8_t *stranger; /* if not NULL, the author instead: an id without a key */
    uint8_t version;
    union dsdn_decoded d;
};

/* An event that was said before, to be said again. */
struct said_before {
    int event, author;
    uint8_t version;
    uint32_t len;
    uint8_t payload[512];
};

struct wild {
    struct dsdn_random random;
    uint64_t seed;
    enum wild_theme theme;
    enum wild_course course;
    uint32_t move_at; /* a log that moves: from this event on founders schedule version 2 */
    uint32_t tuned;   /* the choice of parameters they came to after it */
    bool steady;      /* under version 2 the log is never silent for long */
    bool relives;     /* an object of its script is deleted and declared anew */
    bool paid;        /* it tells of paid work: one log in six, mostly at feature level 2 */
    bool verified;
    bool reaches_3;         /* the fields down to slept_ms are used only then (wild_v3.h) */
    uint16_t first_version; /* major version of the genesis */
    bool by_way_of_2;       /* it upgrades from 1.0.0 in two steps */
    bool gas;               /* gas_price_min is or becomes more than 0 */
    uint32_t upgrade_at;    /* number of events after which the upgrade is scheduled */
    uint32_t tuned_v3;      /* number of new parameters that founders have set since */
    uint64_t sleep_ms;      /* a script asks for this gap before the next batch */
    uint64_t slept_ms;      /* the gap before this batch, which is repeated if the batch is refused */
    uint32_t absentee;      /* the person whose node a script takes out of service */
    bool reaches_4;         /* the fields down to absent are used only then (wild_v4.h) */
    bool by_way_of_3;       /* from an earlier version it upgrades to 3.0.0 first */
    uint32_t tuned_v4;      /* as tuned_v3 */
    uint64_t unit;          /* scale of the allocations and stakes of the genesis */
    uint32_t validator_cnt; /* of the genesis */
    uint32_t absent;        /* the validator that seldom reports; 0: none */
    bool reaches_5;         /* wild_v5.h */
    uint32_t tuned_v5;      /* as tuned_v3 */
    bool reaches_7;         /* wild_v7.h; reaches_6 is then set too */
    bool reaches_8;         /* wild_v8.h; reaches_7 is then set too */
    bool reaches_6;         /* wild_v6.h; reaches_5 is then set only with a theme of 5.0.0 */
    struct twin *twin; /* of the player; set before the first batch */
    uint32_t event_cnt, event_target;
    uint32_t node_cnt, zone_cnt;
    uint64_t nonces[PEOPLE];  /* highest said */
    uint32_t phase, phase_at; /* of the script */
    bool quiet;               /* the next batch has no bundles */
    uint32_t refused;         /* batches in a row that were not valid */
    struct said_before memory[WILD_MEMORY];
    uint32_t memory_cnt;
    struct played_batch *batch; /* being made */
    uint64_t now;
    uint8_t room[WILD_ROOM]; /* strings and lists of the draft */
    uint32_t room_used;
};

/* wild_begin chooses what the log of a seed is about and makes its genesis. */
void wild_begin(struct wild *w, uint64_t seed, struct played_log *log);
/* wild_next makes the next batch, after the state of the twin; false at the end of the log. */
bool wild_next(struct wild *w, struct played_batch *batch);
/* wild_judged tells what became of it. */
void wild_judged(struct wild *w, enum played played);

/* ---- inside: wild.c offers, wild_events.c uses ---- */

uint64_t below(struct wild *w, uint64_t n);
static inline bool one_in(struct wild *w, uint64_t n)
{
    return below(w, n) == 0;
}
uint64_t head_number(struct wild *w, const char *column);
/* The state is one of protocol version 2. */
bool at_2(struct wild *w);
const uint8_t *id_of(uint32_t person_number);
/* The id of an object or chunk of the pool. */
const uint8_t *thing(struct wild *w, const char *what, uint64_t number);
void *room(struct wild *w, size_t len);
/* cnt ids of 32 bytes into ascending order. */
void sort_ids(void *ids, uint32_t cnt);
struct fact *some(struct wild *w, const char *table);

/* The next draft of the theme's script; false when it is over.  *apart: it needs a batch of its own, and
 * unless it is the first of this one it is not made yet. */
bool wild_script(struct wild *w, struct draft *d, bool first, bool *apart);
/* A random draft of the theme. */
void wild_draft(struct wild *w, struct draft *d);
/* An AuthorityReplaced for a takeover. */
void wild_takeover(struct wild *w, struct draft *d);
/* Founders schedule protocol version 2, set a parameter soon; a long event. */
void wild_move(struct wild *w, struct draft *d);
void wild_tune(struct wild *w, struct draft *d, const char *name, int64_t value);
/* After the move: the next parameter that version 2 brought; false: it stays, or there is none.  At any time:
 * one of paid work. */
bool wild_new_parameter(struct wild *w, struct draft *d);
void wild_terms(struct wild *w, struct draft *d);
void wild_long(struct wild *w, struct draft *d, uint32_t len);
/* The bytes of a chunk follow from its content's name (whether that is their SHA-256 only a node can tell).
 * wild_block writes those of a block and returns how many; its tree: the root, and the path of a leaf or,
 * with 1,024 as leaf_size, of a block. */
struct wild_chunk {
    const uint8_t *content;
    uint64_t size, leaf_size;
};
uint32_t wild_block(const struct wild_chunk *c, uint64_t block, uint8_t out[1024]);
void wild_tree(const struct wild_chunk *c, uint8_t root[32]);
uint32_t wild_path(const struct wild_chunk *c, uint64_t leaf, uint8_t *path);

#endif
