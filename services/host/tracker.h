/* tracker.h: submits signed transactions (bundles) and follows each to its end.
 *
 * A submission ends exactly once: applied, rejected, overtaken or timed out.  It is recognized in the log by its hash.  Its nonce
 * only shows that it can no longer arrive.
 *
 * The owner passes every applied batch to tracker_applied, and calls tracker_turn after coordinators_turn.  While no coordinator is
 * available a transaction is sent again every second.  The oldest and the newest are also sent again if a coordinator accepted them
 * and they have not appeared after 30 seconds, as after an eviction.  One that only repeats a rejected transaction is not sent
 * (rejections.h), and ends as if a coordinator had refused it.  Nothing blocks; one thread. */
#ifndef DSDN_SERVICES_HOST_TRACKER_H
#define DSDN_SERVICES_HOST_TRACKER_H

#include "services/host/submission.h"
#include "statemachine/prepare.h"

enum { TRACKER_UNCONFIRMED_MAX = 16 /* transactions that no coordinator has accepted yet */ };

enum tracker_end { TRACKER_PENDING, TRACKER_APPLIED, TRACKER_REJECTED, TRACKER_OVERTAKEN, TRACKER_TIMED_OUT };

struct tracker_result {
    enum tracker_end end;
    uint8_t hash[32];
    uint64_t nonce;
    uint32_t event_cnt;
    uint32_t rejected_cnt;   /* events that the log rejected; 0 if a coordinator refused the transaction */
    dsdn_outcome outcome;    /* of the first of them */
    struct dsdn_error error; /* why it was not applied; safe to print */
};

struct follower;
struct rejection;
struct tracked;

/* The owner sets the first four members and leaves the rest zero. */
struct tracker {
    struct coordinators *coordinators;
    void (*ended)(void *self, const struct tracker_result *result); /* must not call the tracker */
    void (*waits)(void *self, const char *why);                     /* after each response; NULL: a coordinator is available */
    void *self;
    struct tracked *pending; /* oldest first */
    const struct follower *follower; /* set by an owner whose follower may read rows by proof */
    struct rejection *rejections;    /* since the last transaction that was applied */
};

/* tracker_submit copies the bundle and starts to send it.  *result becomes PENDING, with its hash.  AGAIN: too many are
 * unconfirmed.  MALFORMED: it is not exactly one bundle. */
int tracker_submit(struct tracker *t, struct dsdn_view bundle, uint64_t deadline_ms, struct tracker_result *result, struct dsdn_error *error);

void tracker_applied(struct tracker *t, const struct dsdn_prepared *batch);

/* tracker_take_outcomes ends a result with the outcomes of its events. */
void tracker_take_outcomes(struct tracker_result *r, const dsdn_outcome *outcomes, uint32_t cnt);

/* tracker_turn: `state` includes every batch that tracker_applied has seen, and no other since the oldest submission. */
int tracker_turn(struct tracker *t, const struct dsdn_state *state, uint64_t now_ms, struct dsdn_error *error);

/* tracker_nonce_spent: the log has used the bundle's nonce, for this bundle or another. */
bool tracker_nonce_spent(const struct dsdn_state *state, const struct dsdn_bundle *b);

/* tracker_abandon ends all pending submissions without reporting them.  tracker_clear also forgets the rejections. */
void tracker_abandon(struct tracker *t);
void tracker_clear(struct tracker *t);

#endif
