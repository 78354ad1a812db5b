/* proposals.h: proposals and governed events as text and as JSON.  Titles and reasons are other users' text. */
#ifndef DSDN_VIEWS_REPORTS_PROPOSALS_H
#define DSDN_VIEWS_REPORTS_PROPOSALS_H

#include "log/json.h"
#include "roles/governance/queries.h"

enum { ACTION_TEXT_LEN = 1024 }; /* room for every entry of a list */

const char *governance_mode_name(unsigned mode); /* "bootstrap", "transition" or "full" */
const char *vote_name(uint8_t vote);            /* "none", "yes", "no", "abstain" or "veto" */
/* proposal_status_name is "voting", "locked", "passed", "executed", "rejected", "no_quorum", "vetoed" or "lapsed". */
const char *proposal_status_name(const struct dsdn_row_proposal *p);

/* action_text says in one line what an event does, such as "change row_fee from 100 to 120 base units".  It is safe to print. */
const char *action_text(struct dsdn_proposed action, char out[ACTION_TEXT_LEN]);

/* action_write writes the event as a JSON value, or null for a text. */
void action_write(struct dsdn_text *t, struct dsdn_proposed action);

/* proposal_write writes members of an open object.  Amounts are decimal strings of base units, and times are Unix milliseconds. */
void proposal_write(struct dsdn_text *t, const struct dsdn_state *s, const struct dsdn_row_proposal *p);

#endif
