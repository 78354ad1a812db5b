/* plan.h: what a command will do with its source.
 *
 * It is decided once, before anything is opened, and only from the options and the kind of source.  The
 * stages that follow (derive, check, decide, tell) read the plan.  A zeroed plan takes no short cut, and
 * accepts no batch on its signature alone. */
#ifndef DSDN_AUDIT_PLAN_PLAN_H
#define DSDN_AUDIT_PLAN_PLAN_H

#include "products/audit/decide/assurance.h"
#include "products/audit/options.h"

enum source_kind {
    SOURCE_MISSING,
    SOURCE_PIPE, /* an archive that can be read only once */
    SOURCE_ARCHIVE,
    SOURCE_DIRECTORY,
    SOURCE_STORY,
    SOURCE_DAYS,
    SOURCE_DAYS_URL,
    SOURCE_NODE,
    SOURCE_TICKET,
    SOURCE_AVAIL,
    SOURCE_MEMBERS, /* of a fallback layer */
    SOURCE_DERIVATION
};

/* What the command itself needs, whatever its options. */
struct errand {
    enum {
        ERRAND_QUESTION, /* an answer from the proven log */
        ERRAND_RUN,      /* a replay of it, with a verdict */
        ERRAND_COPY      /* all stored batches, for which nothing is claimed */
    } kind;
    bool sees_batches;  /* it is shown each batch of the period */
    bool needs_replay;  /* and not by a follower, which may take batches back */
    bool brings_ranges; /* that were verified elsewhere */
    bool signs;         /* its result, so it takes no saved progress on trust */
};

struct audit_plan {
    struct errand errand;
    enum source_kind source;

    /* what is asked */
    struct place from, to;
    uint32_t checks;         /* DSDN_CHECK_* */
    uint32_t pins;           /* those that were given (decide/pins.h); a run adds a checkpoint that is one */
    uint8_t root[32];        /* of --expect-root */
    enum assurance required; /* by --require; NONE: decide/verdict.c sets the bar */
    bool takes_signed;       /* batches that no proof covers count too */
    bool needs_proofs;       /* on Celestia, the command would mislead without them */
    bool asks_for_newest;    /* no option names an end, so a source that has stopped is incomplete */
    bool must_be_recent;     /* and this source is live, so the clock can tell */

    /* how it is done */
    bool reads_proofs; /* of an archive or a directory */
    bool reads_stored; /* and its own batches, so that the proofs serve only to compare the pins */
    enum {
        DIVIDE_NOT,
        DIVIDE_IN_RANGES,     /* parallel/parallel.h */
        DIVIDE_FOR_HEAD_START /* parallel/head_start.h */
    } division;
    const char
        *one_pass; /* why --checkpoints has no effect with any number of threads; NULL if it can have one */
    enum {
        WATCH_NOT,
        WATCH_ITSELF,  /* the run checks the batches while the follower applies them */
        WATCH_STAND_IN /* a whole audit does, only to leave snapshots in --state */
    } watch;
    enum { SKIP_NOTHING, SKIP_TO_PERIOD, SKIP_ALL } skip; /* the batches for which a snapshot may stand in */
    bool can_resume; /* the follower of stored proofs is kept after an interruption */
};

/* It reads no file and no clock.  `jobs` is options_jobs.  USAGE if the options do not fit each other. */
int plan_make(const struct audit_options *options, struct errand errand, enum source_kind source,
              unsigned jobs, struct audit_plan *plan, struct dsdn_error *error);

/* The pins that the options name.  Whether a checkpoint is one depends on the source, so it is left out. */
uint32_t pins_given(const struct audit_options *options);

/* The FILE of --from checkpoint:FILE, or NULL. */
static inline const char *plan_checkpoint(const struct audit_plan *plan)
{
    return plan->from.kind == PLACE_CHECKPOINT ? plan->from.path : NULL;
}

/* Whether a follower derives the log of such a source from heights that are not stored beside it. */
static inline bool source_is_network(enum source_kind kind)
{
    return kind >= SOURCE_DAYS && kind <= SOURCE_TICKET;
}

#endif
