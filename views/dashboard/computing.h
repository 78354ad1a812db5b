/* computing.h: what became of every workload, and of every game about a result, behind every batch.
 *
 * A workload has a number here, and keeps it when its row is gone; so has a game.  What was so for a while is
 * a span (spans.h).  What a workload has cost is in its receipts, which know its number (money.h). */
#ifndef DSDN_VIEWS_DASHBOARD_COMPUTING_H
#define DSDN_VIEWS_DASHBOARD_COMPUTING_H

#include "views/dashboard/spans.h"
#include "roles/tables.h"
#include "statemachine/catalogue.h"
#include "statemachine/prepare.h"

enum work_state {
    WORK_QUEUED,
    WORK_ASSIGNED,
    WORK_OPEN,    /* done; the result can be challenged */
    WORK_FINAL,   /* done; it cannot, or not any more */
    WORK_MISSED,  /* no node did it */
    WORK_REFUTED, /* the result was proven wrong */
    WORK_EXPIRED, /* no node had it until its row went */
    WORK_CANCELLED,
    WORK_DIFFERED, /* nodes did it, and no two came to the same */
    WORK_STATES
};
enum { WORK_NODES = 3 }; /* that compute one workload */

struct work {
    uint8_t key[32];
    uint64_t fee, steps_max;
    uint64_t steps, output_bytes; /* of its result; 0: there is none yet */
    uint32_t submitter, made;     /* row of an account; batch, as in money.h */
    uint32_t holder;              /* row of the node that has to do it now, or DSDN_NO_ROW */
    uint32_t results;             /* that nodes committed to, whether they came to count or not */
    uint32_t kind, replicas;
};

struct work_stage {
    struct span span;           /* of a workload */
    uint32_t since;             /* batch behind which it got there */
    uint32_t nodes[WORK_NODES]; /* rows, or DSDN_NO_ROW: who has it, did it, or failed last; and who computed
                                   it too */
    uint8_t state, tries;
    uint16_t unused;
    uint64_t until_ms; /* queued: its deadline; assigned: the node's; open: the end of that; else 0 */
};

/* A node that had a workload and did not do it. */
struct work_miss {
    uint32_t node, batch;
};

enum game_end {
    GAME_GOES_ON,
    GAME_UPHELD,
    GAME_REFUTED,
    GAME_MOOT
}; /* moot: another game had refuted the result */

struct game {
    uint8_t key[32];
    uint64_t bond;
    uint32_t work, challenger, made; /* number; row of an account, or DSDN_NO_ROW; batch */
    uint32_t unused;
};

struct game_turn {
    struct span span; /* of a game */
    uint32_t since;
    uint64_t due_ms, steps; /* when the turn is lost; steps that are still argued about */
    uint8_t stage, end;     /* enum dsdn_game_stage, enum game_end */
    uint8_t moves;
    uint8_t outlives;       /* 1: it goes on when its workload has failed, as from protocol 3.0.0 on */
    uint8_t unused[4];
};

struct computing {
    struct spans stages, turns;
    struct dsdn_pages works, work_of, misses, games, game_of; /* _of: by row, number + 1 */
    uint32_t work_cnt, miss_cnt, game_cnt;
};

void computing_init(struct computing *c);
void computing_free(struct computing *c);

/* computing_batch takes in what a batch did; `order` counts it as `batch` in money.h, `point` as there. */
int computing_batch(struct computing *c, const struct dsdn_state *s, const struct dsdn_prepared *batch,
                    uint32_t order, uint32_t point, struct dsdn_error *error);

/* computing_number: the number + 1 of a workload that has a row; 0: there is none. */
uint32_t computing_number(const struct computing *c, const struct dsdn_state *s, const uint8_t workload[32]);

static inline const struct work *computing_work(const struct computing *c, uint32_t number)
{
    return (const struct work *)c->works.start + number;
}
static inline const struct game *computing_game(const struct computing *c, uint32_t number)
{
    return (const struct game *)c->games.start + number;
}

#endif
