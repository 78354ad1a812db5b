/* approvers.h: new rules need the consent of a ledger's approvers (docs/formats/ledger-rules.md).
 *
 * The genesis or the sequencer's adoption names the first set of approvers.  From then on there are two kinds
 * of decision: new rules, and the next set.  Each approver backs at most one of each kind.  A decision has
 * consent once a threshold of approvals has stood for the notice, or once all approvers waive that.
 *
 * The sequencer chooses the times and the order of transactions, so:
 *
 * - An approval counts from the later of its batch's time and the time at which it was signed.
 * - The notice ends by the DA layer's clock, and only when the log has taken every forced transaction up to
 *   that moment.  So a withdrawal that reaches the DA layer in time always counts.
 * - An approval is void if it was signed before its author's latest word, so holding it back gains nothing.
 * - A batch that publishes rules gets no support from an approver who speaks in that same batch.
 * - An approver's transaction needs no leave of the rules, which might otherwise silence it.
 *
 * The state keeps every set, and who consented to each decision.  Masks have one bit for each approver of a
 * set, in the order of their keys.  Any state may be asked, also one that is not a ledger's. */
#ifndef DSDN_STATEMACHINE_APPROVERS_H
#define DSDN_STATEMACHINE_APPROVERS_H

#include "log/source.h"
#include "statemachine/ledger.h"

struct dsdn_approvers {
    uint32_t cnt, threshold;
    uint32_t notice_s;
    uint8_t keys[DSDN_APPROVERS_MAX][32]; /* ascending */
};

/* USAGE: says why these cannot be the approvers beside that sequencer and standby, which may be NULL. */
int dsdn_approvers_check(const struct dsdn_approvers *a, const uint8_t *sequencer, const uint8_t *standby,
                         struct dsdn_error *error);
/* The position of a key, or -1. */
int dsdn_approvers_position(const struct dsdn_approvers *a, const uint8_t key[32]);
/* What an approval of this set binds. */
void dsdn_approvers_hash(const struct dsdn_approvers *a, uint8_t hash[32]);

/* ---- in the genesis ---- */

enum { DSDN_GENESIS_APPROVERS = 2 }; /* a bit of its `version_patch`, as in rules.h */

/* Leaves a->cnt 0 if it names none.  *profile is what precedes them in its profile. */
int dsdn_approvers_of_genesis(const struct dsdn_ev_genesis_declared *genesis, struct dsdn_approvers *a,
                              struct dsdn_view *profile, struct dsdn_error *error);
/* Appends them to `profile`, which has all the rest of the genesis's profile, and updates the genesis. */
int dsdn_approvers_found(const struct dsdn_approvers *a, struct dsdn_ev_genesis_declared *genesis,
                         struct dsdn_buffer *profile, struct dsdn_error *error);

/* ---- what was decided ---- */

struct dsdn_decision {
    uint32_t set;               /* the number of the set that made it; 0: it had no consent */
    uint32_t needed;            /* approvals: the threshold, or all if they waived the notice */
    uint64_t backers;           /* mask of the approvals that counted */
    uint64_t sequence, time_ms; /* of its batch */
};

struct dsdn_approver_set {
    uint32_t number; /* from 1 */
    struct dsdn_approvers approvers;
    bool is_from_genesis;
    uint16_t rules;                /* the newest that were recorded when it began */
    struct dsdn_decision decision; /* that appointed it; the first set has only a batch, if it was adopted */
};

/* The number of the present set; 0: the ledger has no approvers. */
uint32_t dsdn_approver_set_cnt(const struct dsdn_state *s);
/* False: there is no such set. */
bool dsdn_approver_set_find(const struct dsdn_state *s, uint32_t number, struct dsdn_approver_set *set);
/* False, with a->cnt 0: the ledger has none. */
bool dsdn_approvers_present(const struct dsdn_state *s, struct dsdn_approvers *a);
bool dsdn_is_approver(const struct dsdn_state *s, const uint8_t key[32]);

/* False: these rules needed no consent, because they are the first or older than the approvers, or they were
 * never published. */
bool dsdn_rules_decision(const struct dsdn_state *s, uint16_t rules, struct dsdn_decision *decision);
/* Whether the approvals of these `cnt` keys, of 32 bytes each, were enough for it. */
bool dsdn_decision_is_by(const struct dsdn_state *s, const struct dsdn_decision *decision,
                         const uint8_t *keys, uint32_t cnt);

/* ---- what is being decided ---- */

/* Rules, with their number and identity, or with `rules` 0 the hash of a set of approvers. */
struct dsdn_proposal {
    uint16_t rules;
    uint8_t hash[32];
};

struct dsdn_approval {
    struct dsdn_proposal proposal;
    uint64_t since_ms;
    bool waives_notice;
};

enum dsdn_proposal_kind { DSDN_PROPOSAL_RULES, DSDN_PROPOSAL_APPROVERS, DSDN_PROPOSAL_KINDS };

/* False: the present approver at this position backs nothing of that kind that can still take effect. */
bool dsdn_approval_of(const struct dsdn_state *s, uint32_t position, enum dsdn_proposal_kind kind,
                      struct dsdn_approval *approval);

enum dsdn_consent_stage {
    DSDN_CONSENT_NEEDLESS, /* the ledger has no approvers, or this is the module that its genesis names */
    DSDN_CONSENT_GIVEN,
    DSDN_CONSENT_LACKS_APPROVALS,
    DSDN_CONSENT_IN_NOTICE
};

struct dsdn_consent {
    enum dsdn_consent_stage stage;
    uint32_t approval_cnt, waiver_cnt, threshold, approver_cnt;
    uint64_t notice_end_ms;        /* 0 while approvals are lacking */
    struct dsdn_decision decision; /* if it is GIVEN; without a batch */
};

static inline bool dsdn_consent_suffices(const struct dsdn_consent *c)
{
    return c->stage == DSDN_CONSENT_NEEDLESS || c->stage == DSDN_CONSENT_GIVEN;
}

/* Which approvers have a word in a batch.  Begin with zeros, and note each of its bundles. */
struct dsdn_speakers {
    uint64_t all, replacing; /* masks */
};
void dsdn_speakers_note(struct dsdn_speakers *speakers, const struct dsdn_state *s,
                        const struct dsdn_bundle *bundle);

/* For the batch after this state.  `speakers` is NULL, or those of a batch that would publish the rules. */
struct dsdn_consent dsdn_consent_to(const struct dsdn_state *s, const struct dsdn_proposal *proposal,
                                    const struct dsdn_speakers *speakers);

/* ---- transactions ---- */

static inline bool dsdn_is_approver_event(uint16_t type)
{
    return type >= DSDN_TYPE_RULES_APPROVED && type <= DSDN_TYPE_APPROVAL_WITHDRAWN;
}

/* A ledger without approvers must refuse such a transaction at the door, because older releases stop at it.
 */
bool dsdn_has_approver_event(const struct dsdn_bundle *bundle);
/* Whether it is one such event of a present approver.  That needs neither `admits`, `answers` nor a fee. */
bool dsdn_is_approvers_word(const struct dsdn_state *s, const struct dsdn_bundle *bundle);

struct dsdn_approver_event {
    uint16_t type;
    uint32_t len;
    uint8_t payload[32 * DSDN_APPROVERS_MAX + 32];
};

/* `signed_ms` is the time by the approver's own clock. */
void dsdn_encode_rules_approval(const struct dsdn_proposal *rules, bool waives_notice, uint64_t signed_ms,
                                struct dsdn_approver_event *out);
/* The approvers must pass dsdn_approvers_check. */
void dsdn_encode_replacement(const struct dsdn_approvers *next, bool waives_notice, uint64_t signed_ms,
                             struct dsdn_approver_event *out);
void dsdn_encode_withdrawal(uint64_t signed_ms, struct dsdn_approver_event *out);
void dsdn_encode_adoption(const struct dsdn_approvers *first, struct dsdn_approver_event *out);

#endif
