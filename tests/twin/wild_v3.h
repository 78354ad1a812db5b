/* wild_v3.h: wild logs of networks that start at protocol 3.0.0 or upgrade to it. */
#ifndef DSDN_TESTS_TWIN_WILD_V3_H
#define DSDN_TESTS_TWIN_WILD_V3_H

#include "tests/twin/wild_pieces.h"

/* ---- the course of a log (wild_v3.c) ---- */

bool at_3(struct wild *w);
/* The major version at which the log is meant to end. */
uint16_t last_major(const struct wild *w);
/* The origin's height, or the sequence number if there is no primary. */
uint64_t wild_height(struct wild *w);
/* wild_plan_v3 chooses the theme, the first version and the time of the upgrade. */
void wild_plan_v3(struct wild *w, uint64_t number);

struct wild_setting {
    const char *name;
    int64_t value;
};
/* wild_put sets or adds one, and returns their new number. */
uint32_t wild_put(struct wild_setting *settings, uint32_t cnt, const char *name, int64_t value);
/* wild_genesis_v3 adapts and extends the parameters of a genesis, sorts them, and returns their new number. */
uint32_t wild_genesis_v3(struct wild *w, struct wild_setting *settings, uint32_t cnt);
/* wild_govern adds to the batch the upgrade, or the parameter changes that follow it. */
void wild_govern(struct wild *w);
/* wild_give_notice makes a change of a guarded parameter acceptable, or nearly so. */
void wild_give_notice(struct wild *w, struct dsdn_ev_param_changed *e, const char *name);
/* wild_offer_fees puts a FeeOffered in front of some bundles of the batch. */
void wild_offer_fees(struct wild *w);
/* wild_say adds an event to the batch (wild.c). */
void wild_say(struct wild *w, const struct draft *d);

/* ---- events (wild_events_v3.c) ---- */

maker make_upgrade_adopted, make_sequencer_dismissed, make_fee_offered, make_guarded_change, make_node_retiring,
    make_replica_released, make_piece_rebuild_failed, make_reward_collected, make_answer;
/* fill_true_proof drafts a ReplicaAdded without any fault. */
void fill_true_proof(struct wild *w, struct draft *d, const struct fact *replica);

/* ---- scripts (wild_scripts_v3.c) ---- */

extern const struct phase *const wild_scripts_v3[WILD_THEMES];

#endif
