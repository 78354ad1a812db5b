/* rule_changes.h: the changes of a ledger's rules and approvers, and which of them an auditor has accepted.
 *
 * New rules can rewrite any row, so a valid log says little until somebody has looked at them.  An auditor
 * accepts a change by listing its hash, or by trusting approvers:
 *
 *   a module after the genesis's   the approvals of trusted keys alone were enough for it
 *   an adopted or new set          all of its keys are trusted
 *
 * The approvers of the genesis are trusted no more than others, because the operator has chosen them.
 *
 * All of this follows from one state, which keeps every record and every set.  So no way of reaching that
 * state can lose a change, and an audit and a read-only server decide alike. */
#ifndef DSDN_VIEWS_RULE_CHANGES_H
#define DSDN_VIEWS_RULE_CHANGES_H

#include "log/genesis.h"
#include "statemachine/approvers.h"
#include "views/known.h"

/* Zeroed, it accepts nothing. */
struct acknowledged {
    const char *path;       /* of --rules; borrowed */
    struct known hashes;    /* in that file */
    struct known approvers; /* of --trust-approver */
};

/* Fills a zeroed *a, which must be freed after a failure too.  `path` may be NULL.  Each of `keys` has one
 * key in hex, or several with commas between them.  USAGE names the option. */
int acknowledged_load(struct acknowledged *a, const char *path, const char *const *keys, size_t key_cnt,
                      struct dsdn_error *error);
/* Reads the file again if it has changed.  After a failure, which is reported once, the old list stays. */
int acknowledged_refresh(struct acknowledged *a, struct dsdn_error *error);
void acknowledged_free(struct acknowledged *a);

enum rule_change_kind { CHANGE_OF_MODULE, CHANGE_OF_APPROVERS, RULE_CHANGE_KINDS };
const char *rule_change_kind_name(enum rule_change_kind kind);

struct rule_change {
    enum rule_change_kind kind;
    uint32_t number;  /* of the rules, or of the set */
    uint8_t hash[32]; /* the line of --rules that accepts it: a module's identity, or the ID of a set */
    bool is_acknowledged;
    bool is_in_force;                /* a module is not, in the batch that publishes it */
    struct dsdn_decision decision;   /* zero for a module that needed no consent */
    struct dsdn_approvers deciders;  /* the set that made the decision; empty: the sequencer acted alone */
    struct dsdn_approvers appointed; /* the new set */
};

/* Shows the changes since the genesis, the oldest first.  A result other than 0 ends the walk, and is
 * returned. A state that is no ledger's has none. */
typedef int rule_change_visitor(void *self, const struct rule_change *change, struct dsdn_error *error);
int rule_changes_walk(const struct dsdn_state *s, const struct dsdn_genesis *genesis,
                      const struct acknowledged *a, rule_change_visitor *visit, void *self,
                      struct dsdn_error *error);

/* INCOMPLETE unless all of them are acknowledged.  The message names the oldest that is not, and the step
 * that acknowledges it.  It quotes nothing of the rules or the rows. */
int rule_changes_check(const struct dsdn_state *s, const struct dsdn_genesis *genesis,
                       const struct acknowledged *a, struct dsdn_error *error);
/* That failure for one change, after which `more` others are not acknowledged either. */
int rule_change_refuse(const struct rule_change *change, uint64_t more, struct dsdn_error *error);

#endif
