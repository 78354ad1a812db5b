/* queries.h: whether enough of those who may decide agree (agreement.c). */
#ifndef DSDN_ROLES_COMMITTEE_QUERIES_H
#define DSDN_ROLES_COMMITTEE_QUERIES_H

#include "statemachine/catalogue.h"
#include "statemachine/system.h"

/* dsdn_quorum_agrees: the author and the approvals are members of the present quorum set, and together enough:
 * ceil(2n/3) at 67 percent, else ceil(n * percent / 100).  OK, NOT_AUTHORISED or BAD_SIGNATURE. */
dsdn_outcome dsdn_quorum_agrees(const struct dsdn_context *c, const struct dsdn_list *approvals);

/* dsdn_committee_seated: the key has a seat in the committee of an epoch. */
bool dsdn_committee_seated(const struct dsdn_state *s, uint64_t epoch, const uint8_t coordinator[32]);

/* The key that signs receipts for an epoch, and how many of its seats it takes; without a committee 0 of 0. */
struct dsdn_committee_key {
    const uint8_t *group;
    uint32_t seats, threshold;
};
/* dsdn_committee_signs: may this epoch sign receipts at time_ms?  That of the authority may, and while a hand-off lasts the
 * other one too. */
bool dsdn_committee_signs(const struct dsdn_state *s, uint64_t epoch, uint64_t time_ms, struct dsdn_committee_key *out);

/* dsdn_committee_enough: a bit for each seat, as many of them as it takes, and no bit more. */
bool dsdn_committee_enough(const struct dsdn_view *signers, const struct dsdn_committee_key *key);

/* dsdn_committee_judged: disputes about members can be judged, so their stake answers: feature level 2, protocol version 2. */
static inline bool dsdn_committee_judged(const struct dsdn_state *s)
{
    return dsdn_head(s)->feature_level >= 2 && dsdn_head(s)->version >= DSDN_PROTOCOL(2, 0, 0);
}

/* A seat: keys of 32 bytes, in the state. */
struct dsdn_committee_seat {
    const uint8_t *coordinator, *share; /* the member, and its public share of the group's key */
    const uint8_t *validator;           /* whose stake answers for what the member signs; NULL: nobody agreed to */
    struct dsdn_committee_key committee;
};
/* dsdn_committee_seat finds it by epoch and share index; false: there is none, or not any more. */
bool dsdn_committee_seat(const struct dsdn_state *s, uint64_t epoch, uint16_t share_index, struct dsdn_committee_seat *out);

/* dsdn_committee_bound: the validator answers for a seat.  Under protocol 2.0.0 its stake is not paid back meanwhile.  Looks at
 * every seat. */
bool dsdn_committee_bound(const struct dsdn_state *s, const uint8_t validator[32]);

/* dsdn_committee_resigned counts the seats of the current committee whose validators no longer stake the minimum.  It is 0 before
 * protocol 3.0.0, and for a committee that no stake ever backed. */
uint32_t dsdn_committee_resigned(const struct dsdn_state *s);

/* dsdn_sequencer_overdue: may the quorum dismiss the sequencer at this batch time?  From protocol 3.0.0 on it may if a seat has
 * been resigned, or if the epoch of a rotation ended authority_timeout_ms ago. */
bool dsdn_sequencer_overdue(const struct dsdn_state *s, uint64_t time_ms);

/* dsdn_committee_drawn: the key was drawn for the next committee, whatever became of it in the ceremony (rotation.h). */
bool dsdn_committee_drawn(const struct dsdn_state *s, const uint8_t coordinator[32]);

/* dsdn_validator_active says whether a key is an active validator's. */
static inline bool dsdn_validator_active(const struct dsdn_state *s, const uint8_t key[32])
{
    uint32_t row = dsdn_sys_validator_find(s, key);
    return row != DSDN_NO_ROW && dsdn_sys_validator_at(s, row)->status == DSDN_VALIDATOR_ACTIVE;
}

#endif
