/* wild_v4.h: wild logs of networks that start at protocol 4.0.0 or upgrade to it.
 *
 * A quarter of them have a theme of 3.0.0, with validators at work in the background.  The others are about reports,
 * delegation, governance or the subsidy. */
#ifndef DSDN_TESTS_TWIN_WILD_V4_H
#define DSDN_TESTS_TWIN_WILD_V4_H

#include "tests/twin/wild_v3.h"

/* ---- the course of a log (wild_v4.c) ---- */

bool at_4(struct wild *w);
static inline bool has_theme_v4(const struct wild *w)
{
    return w->theme >= WILD_REPORTS && w->theme <= WILD_SUBSIDY;
}
void wild_plan_v4(struct wild *w);
/* wild_genesis_v4 adapts and extends the parameters of a genesis, and returns their new number. */
uint32_t wild_genesis_v4(struct wild *w, struct wild_setting *settings, uint32_t cnt);
/* wild_act adds to the batch what validators, voters and nodes do by themselves. */
void wild_act(struct wild *w);
/* The person who is validator number i of the genesis, and one who is probably a validator now. */
uint32_t validator_number(uint32_t i);
uint32_t a_validator(struct wild *w);
/* A column of a row that may be missing.  Without an id, the table has one row. */
uint64_t column_of(struct wild *w, const char *table, const uint8_t *id, const char *column);
uint64_t spendable_by(struct wild *w, int author);
/* An amount at the edge of a rule, or an extreme one. */
uint64_t near_or_extreme(struct wild *w, uint64_t edge);

/* ---- events (wild_events_v4.c, wild_governance.c) ---- */

maker make_validator_reported, make_unjail_requested, make_delegated, make_undelegated, make_commission_changed,
    make_validator_metadata_updated, make_faucet_opened, make_faucet_dispensed, make_subsidy_metrics_submitted,
    make_subsidy_extended, make_treasury_spent, make_proposal_submitted, make_vote_cast, make_community_vote_cast,
    make_proposal_vetoed, make_governance_mode_changed, make_emergency_action_taken, make_change_v4, make_execution;
/* The end of the window that holds the time of the batch. */
uint64_t current_window(struct wild *w);
void fill_report(struct wild *w, struct draft *d, int validator);
void fill_subsidy_claim(struct wild *w, struct draft *d, const uint8_t *node);
/* fill_execution drafts the action of a proposal that is not a text. */
void fill_execution(struct wild *w, struct draft *d, const struct fact *proposal);

#endif
