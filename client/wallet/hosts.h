/* hosts.h: the steps from the log's state to the validator hosts that a wallet wants.  No I/O and no clock.
 *
 * A plan remembers nothing: each payment is the difference between a wish and the state.  So its user makes
 * the first payment that is due, plans again, and can be interrupted anywhere.
 *
 * The validators with the most power are active.  One that leaves first keeps nine tenths of the weakest
 * member's power, so that it is the one to be displaced, and nobody takes its place in between.  A spare has
 * eight tenths.  The running hosts change the committee and the quorum set by themselves. */
#ifndef DSDN_CLIENT_WALLET_HOSTS_H
#define DSDN_CLIENT_WALLET_HOSTS_H

#include "roles/delegation/queries.h"

#define HOST_FEE_MONEY UINT64_C(10000000000) /* 100 tokens, for a new validator or founder */

enum { HOSTS_CAP = 16, HOST_STEPS_CAP = 8 * HOSTS_CAP };

struct wanted_host {
    uint8_t key[32]; /* zero: no machine has used its invitation */
    uint64_t power; /* the wallet delegates until it has put in this much; rewards and slashes do not count */
    bool succeeds;  /* the leavers keep their delegations until this host runs */
    bool needs_place; /* it must become active, and enter the committee and the quorum set */
    bool answers;     /* its daemon does */
    bool agrees;      /* to leave jail (sinks/validator/release.h) */
};

struct host_wishes {
    uint8_t wallet[32];
    struct wanted_host hosts[HOSTS_CAP];
    uint8_t leavers[HOSTS_CAP][32]; /* none of them is wanted */
    uint32_t host_cnt, leaver_cnt;
};

enum host_step_kind {
    /* The wallet's transactions. */
    STEP_PAY_STAKE,
    STEP_PAY_RELEASE,
    STEP_DELEGATE,
    STEP_WEAKEN,
    STEP_WITHDRAW,
    /* What others do. */
    STEP_AWAIT_START,
    STEP_AWAIT_RELEASE,
    STEP_AWAIT_POWER,
    STEP_AWAIT_PLACE,
    STEP_AWAIT_COMMITTEE,
    STEP_AWAIT_QUORUM,
    STEP_AWAIT_LISTING /* the founders'; none of the host's payments is due before it */
};

struct host_step {
    enum host_step_kind kind;
    uint32_t index; /* in `leavers` for WEAKEN and WITHDRAW, and otherwise in `hosts` */
    uint64_t units;
    bool is_due; /* it is a transaction, and nothing must happen before it */
};

/* No steps: the wishes are met. */
struct host_plan {
    struct host_step steps[HOST_STEPS_CAP];
    uint32_t cnt;
    uint64_t cost; /* what all steps take from the wallet's balance, without gas */
};

/* Fails, with the remedy, if the steps would not lead to the wishes. */
int hosts_plan(const struct dsdn_state *s, const struct host_wishes *w, uint64_t now_ms,
               struct host_plan *plan, struct dsdn_error *error);
/* The first step that is due, or NULL. */
const struct host_step *hosts_next(const struct host_plan *plan);

/* The usual delegation to a spare, where a new member would get `power`. */
uint64_t hosts_spare_power(const struct dsdn_state *s, const struct host_wishes *w, uint64_t power);
/* USAGE unless such a spare ranks below every member, and can enter the quorum set. */
int hosts_check_spare(const struct dsdn_state *s, const struct host_wishes *w, uint64_t power,
                      struct dsdn_error *error);

/* What a new validator stakes. */
uint64_t hosts_stake(const struct dsdn_state *s);
/* The present worth of a delegation, with its pending part. */
uint64_t hosts_delegated(const struct dsdn_state *s, const uint8_t wallet[32], const uint8_t key[32]);
/* Lists the validators to which the wallet delegates, and returns their number. */
uint32_t hosts_of(const struct dsdn_state *s, const uint8_t wallet[32],
                  uint8_t keys[DSDN_DELEGATIONS_MAX][32]);
bool hosts_in_quorum(const struct dsdn_state *s, const uint8_t key[32]);
bool hosts_is_leaver(const struct host_wishes *w, const uint8_t key[32]);

#endif
