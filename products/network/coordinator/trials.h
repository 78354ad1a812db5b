/* trials.h: the holds that surround an isolation probe (roles/authority/isolation.h). */
#ifndef DSDN_NETWORK_COORDINATOR_TRIALS_H
#define DSDN_NETWORK_COORDINATOR_TRIALS_H

#include "roles/authority/liveness.h"
#include "sinks/transfer/hold.h"

enum {
    TRIALS_AT_ONCE = 4,
    TRIAL_SETUP_MS = 3000, /* for the holders to agree */
    PROBE_MAX_MS = DSDN_HOLD_MAX_MS - TRIAL_SETUP_MS
};

struct coordinator;

struct trial {
    enum { TRIAL_UNUSED, TRIAL_ASKING, TRIAL_HOLDING, TRIAL_RELEASING } phase;
    uint64_t begun_ms;
    uint32_t live_cnt; /* the first nodes of `hold` have live replicas */
    struct dsdn_hold hold;
};

/* trial_key returns the key that may ask for holds and is exempt from them, or NULL if this coordinator has none.  Every probe
 * uses it, so that trials look like the others. */
const struct dsdn_sign_key *trial_key(const struct coordinator *c);

/* trial_begin decides what kind a probe is, and returns its trial, or NULL if the probe can start at once.  `random` is what will
 * select the probe's block. */
struct trial *trial_begin(struct coordinator *c, struct dsdn_probe *probe, const uint8_t random[32], enum dsdn_trial *kind,
                          uint64_t now_ms);

/* trial_ready returns true when the probe can start.  It then corrects *kind by the holders' answers. */
bool trial_ready(struct trial *t, enum dsdn_trial *kind, uint64_t now_ms);

/* The probe is over.  t may be NULL. */
void trial_release(struct trial *t, uint64_t now_ms);

/* trials_turn completes the releases. */
void trials_turn(struct trial trials[TRIALS_AT_ONCE], uint64_t now_ms);
void trials_close(struct trial trials[TRIALS_AT_ONCE]);

#endif
