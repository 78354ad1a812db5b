/* rewards.h: what a node earned, and where each part of it stands: pure functions of the state and a time (ms, on the batch-time
 * axis).  Amounts are base units, of a holding or receipt the whole reward: of that the node's operator gets 70 %, validators 20 %,
 * the treasury 10 %. */
#ifndef DSDN_ROLES_RECEIPTS_REWARDS_H
#define DSDN_ROLES_RECEIPTS_REWARDS_H

#include "roles/receipts/queries.h"

/* What is to happen next is the node's to do, the committee's, or a deadline's. */
enum dsdn_reward_stage {
    DSDN_REWARD_UNCOLLECTED, /* earned by keeping an owner's data; there is no receipt yet */
    DSDN_REWARD_UNSIGNED,    /* the committee has not signed the receipt */
    DSDN_REWARD_UNDRAWN,     /* what has to be shown for it is drawn with the next batch; since 3.0.0: or being proved */
    DSDN_REWARD_UNCLAIMED,   /* the node has to claim it */
    DSDN_REWARD_CLAIMED,     /* of computing: it is paid when nobody challenges it */
    DSDN_REWARD_PAID,        /* and the receipt is still there */
    DSDN_REWARD_STAGES
};

struct dsdn_reward {
    enum dsdn_reward_stage stage;
    uint64_t units;
    dsdn_outcome refusal;   /* why it would not be collected or claimed now; OK: it would, or is not the node's turn */
    const uint8_t *receipt; /* NULL: UNCOLLECTED */
    const uint8_t *payer;   /* zero: a pot, or a receipt over all holdings (pot.h) */
    uint8_t kind;             /* enum dsdn_receipt_kind */
    uint64_t since_ms;        /* when the work began */
    uint64_t made_ms, end_ms; /* of the receipt; 0: there is none.  At its end what is not claimed goes back */
    uint64_t paid_ms;         /* PAID */
};

/* A walk through what one node earned: first what is not collected, in its pot and by owner, then receipts, by stage. */
struct dsdn_reward_walk {
    const struct dsdn_state *state;
    const uint8_t *node;
    uint64_t time_ms;
    struct dsdn_walk rows;
    bool receipts;
    uint32_t pot; /* a row whose funds are still to be listed, or DSDN_NO_ROW */
};
/* dsdn_rewards begins it; the state does not change until it is over.  Without paid work it is empty. */
void dsdn_rewards(struct dsdn_reward_walk *w, const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms);
bool dsdn_rewards_next(struct dsdn_reward_walk *w, struct dsdn_reward *out);

/* dsdn_reward_of: where one receipt (a row) stands. */
struct dsdn_reward dsdn_reward_of(const struct dsdn_state *s, uint32_t receipt, uint64_t time_ms);

struct dsdn_reward_sum {
    struct dsdn_reward_part {
        uint64_t units;
        uint32_t cnt;
    } stage[DSDN_REWARD_STAGES], refused; /* refused: what of them would not be paid now */
    uint64_t earned;                      /* by the node's operator, ever */
    uint64_t paid_cnt, paid_ms;           /* receipts that were paid, ever, and when the newest was */
    uint64_t fine, forfeited, due_ms;     /* of its pot; 0 without one */
    dsdn_outcome refusal;                 /* of the first that is refused */
    bool partial;                         /* there are more than were added */
};
void dsdn_reward_add(struct dsdn_reward_sum *sum, const struct dsdn_reward *reward);
/* dsdn_rewards_sum adds up all of a node. */
struct dsdn_reward_sum dsdn_rewards_sum(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms);
/* dsdn_rewards_owed leaves out stage PAID, where receipts pile up, and adds no more than the first `most` of the walk. */
struct dsdn_reward_sum dsdn_rewards_owed(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms, uint32_t most);

#endif
