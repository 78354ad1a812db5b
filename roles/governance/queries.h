/* queries.h: the governance mode and proposals (docs/rules/governance.md). */
#ifndef DSDN_ROLES_GOVERNANCE_QUERIES_H
#define DSDN_ROLES_GOVERNANCE_QUERIES_H

#include "roles/events.h"
#include "roles/tables.h"
#include "statemachine/catalogue.h"
#include "statemachine/system.h"

#define DSDN_PAUSE_MAX_MS      UINT64_C(604800000)  /* 7 days */
#define DSDN_PROPOSAL_LAPSE_MS UINT64_C(1209600000) /* 14 days after the time lock */

enum dsdn_governance_mode { DSDN_MODE_BOOTSTRAP = 1, DSDN_MODE_TRANSITION = 2, DSDN_MODE_FULL = 3 };
enum dsdn_vote { DSDN_VOTE_NONE, DSDN_VOTE_YES, DSDN_VOTE_NO, DSDN_VOTE_ABSTAIN, DSDN_VOTE_VETO };
enum dsdn_pause { DSDN_PAUSE_ISSUANCE = 1, DSDN_PAUSE_TARIFF = 2 };
enum dsdn_proposal_status {
    DSDN_PROPOSAL_VOTING,
    DSDN_PROPOSAL_PASSED,
    DSDN_PROPOSAL_EXECUTED,
    DSDN_PROPOSAL_REJECTED,
    DSDN_PROPOSAL_NO_QUORUM,
    DSDN_PROPOSAL_VETOED,
    DSDN_PROPOSAL_LAPSED,
};

enum dsdn_governance_mode dsdn_governance_mode(const struct dsdn_state *s);

/* dsdn_paused: an emergency action has paused this at now_ms. */
bool dsdn_paused(const struct dsdn_state *s, enum dsdn_pause what, uint64_t now_ms);

/* dsdn_proposal_of returns a proposal, or NULL if it never existed or its row was replaced. */
static inline const struct dsdn_row_proposal *dsdn_proposal_of(const struct dsdn_state *s, uint64_t number)
{
    uint8_t key[8];
    dsdn_store64_be(key, number);
    uint32_t row = dsdn_proposal_find(s, key);
    return row == DSDN_NO_ROW ? NULL : dsdn_proposal_at(s, row);
}

/* dsdn_proposals_walk begins a walk over the proposals with one status, oldest first. */
static inline void dsdn_proposals_walk(struct dsdn_walk *w, const struct dsdn_state *s, uint8_t status)
{
    enum { BY_STATUS = 1 };
    dsdn_walk_begin(w, &s->tables[dsdn_TABLE_proposal], BY_STATUS, &status, 1);
}

/* dsdn_proposal_executable: anybody can submit the proposal's event now, without the founders. */
bool dsdn_proposal_executable(const struct dsdn_state *s, const struct dsdn_row_proposal *proposal);

/* dsdn_proposal_refusal returns the outcome of a ProposalSubmitted in a batch with this time and height. */
dsdn_outcome dsdn_proposal_refusal(const struct dsdn_state *s, const uint8_t author[32], const struct dsdn_ev_proposal_submitted *e,
                                   uint64_t time_ms, uint64_t height);

/* dsdn_vote_refusal returns the outcome of a VoteCast. */
dsdn_outcome dsdn_vote_refusal(const struct dsdn_state *s, const uint8_t author[32], const struct dsdn_ev_vote_cast *e);

/* The same for a CommunityVoteCast, apart from its fee, and for a ProposalVetoed that the founders agree to. */
dsdn_outcome dsdn_community_vote_refusal(const struct dsdn_state *s, const uint8_t author[32], const struct dsdn_ev_community_vote_cast *e);
dsdn_outcome dsdn_veto_refusal(const struct dsdn_state *s, uint64_t proposal);

/* dsdn_height_latest is the height of the latest batch, or the next sequence number on a network without a primary. */
static inline uint64_t dsdn_height_latest(const struct dsdn_state *s)
{
    return dsdn_head(s)->has_primary ? dsdn_head(s)->origin_height : dsdn_head(s)->sequence;
}

/* dsdn_proposal_tally returns the status that a count of the votes would give now: passed, rejected, no quorum or vetoed. */
enum dsdn_proposal_status dsdn_proposal_tally(const struct dsdn_state *s, const struct dsdn_row_proposal *proposal);

/* The event that a proposal authorises.  Type 0 is a text. */
struct dsdn_proposed {
    uint16_t type;
    uint8_t version;
    struct dsdn_view payload;
};

static inline struct dsdn_proposed dsdn_proposal_action(const struct dsdn_row_proposal *p)
{
    return (struct dsdn_proposed){p->action_type, p->action_version, {p->action, p->action_len}};
}

/* dsdn_action_refusal returns OK, or why the event could not be proposed or executed at this height.  It does not make every
 * check of the event's reducer: see docs/rules/governance.md. */
dsdn_outcome dsdn_action_refusal(const struct dsdn_state *s, struct dsdn_proposed action, uint64_t height);

bool dsdn_action_urgent(struct dsdn_proposed action);

/* dsdn_action_lock_ms returns the time lock of a proposal that passes now. */
uint64_t dsdn_action_lock_ms(const struct dsdn_state *s, struct dsdn_proposed action);

/* dsdn_community_weight returns the weight that a first advisory vote of this account would have; 0 if it has none. */
uint64_t dsdn_community_weight(const struct dsdn_state *s, const uint8_t voter[32], const struct dsdn_row_proposal *p);

#endif
