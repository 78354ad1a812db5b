/* novelty.h: tells whether a move has done something that none did before.
 *
 * Rules are not instrumented, so it goes by what they leave: outcomes, fuel, the sizes of tables and values,
 * and the order in which rules write a row. */
#ifndef DSDN_AUDIT_FUZZ_NOVELTY_H
#define DSDN_AUDIT_FUZZ_NOVELTY_H

#include "products/audit/fuzz/move.h"

enum { NOVELTY_BITS = 1 << 20, NOVELTY_ROWS = 1024, NOVELTY_WAYS = 64 };

/* Starts zeroed. */
struct novelty {
    uint8_t seen[NOVELTY_BITS / 8];
    uint8_t fuels[DSDN_EVENTS_MAX]; /* how many different amounts each event has used */
    uint32_t writers[NOVELTY_ROWS]; /* by a hash of the row: its last three, ten bits each */
    struct rejected {
        uint64_t cnt, fuel, ways[NOVELTY_WAYS]; /* ways: by a hash of outcome and fuel */
    } rejected[DSDN_EVENTS_MAX];
    bool is_new;
};

/* Takes the state right after the move. */
bool novelty_judge(struct novelty *n, const struct dsdn_state *s, const struct move *m);
/* Whether a rejected event has probably passed more checks than most: it ended in a rare way, and used no
 * less fuel. */
bool novelty_came_close(struct novelty *n, const struct dsdn_state *s, const struct move *m);

#endif
