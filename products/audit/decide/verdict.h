/* verdict.h: the one place that decides an audit's verdict, assurance and exit status.
 *
 * This folder reads no file, clock or option.  The rest of audit/ gathers facts, and prints what is decided
 * here.
 *
 *   claims.h       signed state roots, and when a wrong one makes the log false
 *   invariants.h   a built-in catalogue's invariants
 *   audited.h      what the batches have shown
 *   proven.h       the record of evidence, from which the assurance is computed
 *   trust.h        its part about Celestia's headers, and who has vouched for them
 *   coverage.h     the evidence that no batch of the period is missing
 *   pins.h         what the user insists on
 *   conduct.h      what participants did wrong
 *   preconfirmed.h what became of a ledger's preconfirmations
 *   changes.h      a ledger's changes of rules and approvers
 *   verdict.h      the decision
 *   words.h        the decision as a sentence
 *
 * The exit status is that of the first of these that applies: the run failed, or the log is false or damaged;
 * a double signature, an invalid batch, a ledger's breach or a broken preconfirmation is not acknowledged;
 * less was shown than was asked; a change of a ledger's rules or approvers is not acknowledged; a wrong root
 * is not acknowledged; a preconfirmation is not kept. */
#ifndef DSDN_AUDIT_VERDICT_VERDICT_H
#define DSDN_AUDIT_VERDICT_VERDICT_H

#include "products/audit/decide/assurance.h"
#include "products/audit/decide/audited.h"
#include "products/audit/decide/conduct.h"
#include "products/audit/decide/coverage.h"
#include "products/audit/decide/proven.h"

/* What the auditor asked for, and trusts. */
struct asked {
    bool verify;
    uint32_t checks;              /* DSDN_CHECK_* */
    enum assurance required;      /* NONE: with `verify`, all that the network can show */
    uint64_t end;                 /* the batches below must be there; UINT64_MAX: as many as there are */
    uint32_t pins;                /* the set of those that were given */
    const uint8_t *expected_root; /* or NULL */
    uint32_t validators;          /* over two thirds of this many must confirm the first state */
    const struct known *known;
};

/* What the run found.  An error with code 0 is none. */
struct found {
    struct dsdn_error failure; /* why the run ended early */
    bool faulty;               /* it has reported a fault of the log */
    const struct audited *audited;
    const struct conduct *conduct;
    const uint8_t *root;     /* after the last batch */
    const struct pins *pins; /* those that were compared on the way */
    uint32_t agreeing;       /* of the validators that were asked for */
    bool cosigners_checked;
    struct dsdn_error cosigned; /* the result of that */
    struct coverage coverage;
    struct dsdn_error reexecuted;     /* the result of --reexecute */
    struct dsdn_error unkept;         /* that of --preconfirmation, which says nothing about the log */
    struct dsdn_error unacknowledged; /* the status of struct changes, likewise */
};

struct verdict {
    struct dsdn_error log;    /* code 0: the log is valid, and all that was asked has been shown */
    struct dsdn_error status; /* the same, unless misconduct comes first */
    bool is_only_changed;     /* or the log is valid, and found.unacknowledged is the status */
    bool is_only_unkept;      /* or the only thing wrong is found.unkept, which is then the status */
    bool new_fault;           /* `log` is a fault that only this decision found */
    enum assurance assurance;
    struct gaps gaps;
    struct pins pins; /* `log` is a failure unless all that were given agree */
};

void verdict_decide(const struct asked *asked, const struct proven *source, const struct found *found,
                    struct verdict *verdict);

/* For a command that samples the batches below `next`, or answers from them, and has checked their
 * signatures.  INCOMPLETE unless that is as much as was asked for.  A question needs proofs, but no pin. */
int verdict_check_bar(const struct asked *asked, const struct proven *source, const struct pins *pins,
                      uint64_t next, struct dsdn_error *error);
int verdict_check_question(const struct asked *asked, const struct proven *source, const struct pins *pins,
                           uint64_t next, struct dsdn_error *error);

/* The last step of verdict_decide, for a sample: how a command ends whose result for the log is `log`. */
struct dsdn_error verdict_status(const struct dsdn_error *log, const struct dsdn_error *unacknowledged,
                                 const struct conduct *conduct, const struct known *known);

/* Describes a root that differs from --expect-root.  `next` is the batch after the last one that was applied,
 * and `has_to` whether the user chose that end. */
void verdict_wrong_root(const uint8_t root[32], uint64_t next, bool has_to, struct dsdn_error *error);

#endif
