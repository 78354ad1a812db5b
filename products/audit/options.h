/* options.h: the arguments of the functions in audit.h, and their connection to the caller. */
#ifndef DSDN_AUDIT_OPTIONS_H
#define DSDN_AUDIT_OPTIONS_H

#include "log/error.h"

#include <signal.h>
#include <stdio.h>

#define JOBS_MAX       64u
#define SEED_NONE      UINT64_MAX
#define AUDIT_LIST_MAX 8u
#define SIGNED_NONE UINT64_MAX /* --signed was not given */
#define AUDIT_DEFAULTS .max_errors = 1, .repeat = 1, .signatures = SIGNED_NONE, .seed = SEED_NONE, .steps = 10000000000

struct audit_list {
    const char *items[AUDIT_LIST_MAX];
    uint32_t cnt;
};

/* What `exec` gives a WASI program. */
struct audit_wasi {
    const char *const *arguments; /* all positional ones of the command, which may not fit a list */
    const char *variables[256];
    uint32_t argument_cnt, variable_cnt;
    struct audit_list folders;
    const char *data, *seed;
    uint64_t start_s, reserve_mb;
};

/* How far a long step has come. */
struct audit_step {
    const char *verb;     /* "verifying" */
    uint64_t done, total; /* in a unit of the step's choice; total is 0 if it is unknown */
    uint64_t events, elapsed_ms; /* events: AUDIT_NO_EVENTS if the step applies none */
};
#define AUDIT_NO_EVENTS UINT64_MAX

/* A Celestia node and the file of its token.  NULL: the token is in DA_AUTH_TOKEN. */
struct audit_token {
    const char *url, *file;
};

struct audit_optional;
struct audit_standing;

/* All strings are borrowed.  Fields without a comment are the options of dsdn-replay with the same name. */
struct audit_options {
    FILE *out; /* reports and lists; also what the output path "-" means */
    FILE *err; /* warnings and notes */

    /* These may be NULL. */
    const struct audit_optional *optional; /* without it, `reexecute` is refused */
    const volatile sig_atomic_t *stop; /* non-zero ends the function with INTERRUPTED, or ends `follow` */
    void (*progress)(void *self, const struct audit_step *step); /* NULL step: other output follows, or it ended */
    void (*problem)(void *self, const struct dsdn_error *found); /* called as soon as one is found */
    void (*observe)(void *self, const struct audit_standing *now);     /* with `follow`, after each look and at the end */
    void *self;
    const char *command_line; /* quoted for a shell and without --resume; shown after an interruption */
    bool progress_lines;      /* without `progress`, a long step writes a line to `err` now and then */
    bool force_progress;      /* report progress despite `quiet`, and while a list is written to `out` */

    struct audit_list arguments; /* positional ones, as many as the command requires */
    bool all_hashes; /* the text report has every labelled hash, also without `verbose` */
    bool verify, receipts, reexecute, hashes, fingerprint, digest, perturb, json, quiet, verbose, resume, force, follow;
    const char *from, *to, *at, *roles, *genesis, *expect_root, *events_out, *state, *require, *output;
    const char *token_file, *trusted_header, *trusted_state, *trusted_validators;
    const char *reading_key; /* the file with the key of a private ledger */
    const struct audit_token *tokens; /* all nodes that get one, up to a NULL url.  NULL: only the source does, from token_file */
    struct audit_list witness, mirror, without, inputs, set;
    const char *store, *objects, *published;
    const char *cosigners, *cosignatures, *keep_checkpoints, *known, *preconfirmation;
    bool allow_rejected;
    const char *rules;
    struct audit_list trust_approver;
    const char *confidence, *of, *checkpoints, *seed_from;
    uint64_t sample;
    const char *families, *where, *format, *table, *index, *prefix, *view, *key, *check, *root, *batches, *event, *protocol, *shape;
    uint64_t root_every, jobs, max_errors, repeat, seed, steps, events, timeout;
    const char *source, *worker_key, *workers, *expect_plan;
    uint64_t shards;
    bool rereads; /* not an option: the caller reads the source again, so a pipe is copied */
    const struct given_heights *given; /* not an option: see celestia.h */
    uint64_t signatures; /* --signed */
    uint64_t per_batch;  /* --events-per-batch */
    struct audit_wasi wasi;
    const char *types, *validator; /* --type, --validator */
    bool no_cache;
};

/* ---- for the files of the library ---- */

static inline bool options_stopped(const struct audit_options *options)
{
    return options->stop && *options->stop;
}

static inline int options_check_stop(const struct audit_options *options, struct dsdn_error *failure)
{
    return options_stopped(options) ? dsdn_fail(failure, DSDN_E_INTERRUPTED, "interrupted") : DSDN_OK;
}

/* Returns rc.  Unless that is 0, *failure becomes its cause; it may be NULL. */
static inline int fail_as(int rc, const struct dsdn_error *cause, struct dsdn_error *failure)
{
    if (rc && failure) *failure = *cause;
    return rc;
}

static inline bool is_false_or_damaged(int rc)
{
    return dsdn_error_exit(rc) == 3 || dsdn_error_exit(rc) == 4;
}

/* The options of a plain --verify within another command, with the same connection to the caller. */
static inline struct audit_options options_plain(const struct audit_options *o)
{
    return (struct audit_options){AUDIT_DEFAULTS, .out = o->out, .err = o->err, .stop = o->stop, .progress = o->progress, .self = o->self,
                                  .quiet = o->quiet, .jobs = o->jobs, .verify = true};
}

/* Writes the command that continues an interrupted run, with or without --resume; "" if there is none. */
void options_resume(const struct audit_options *options, char *out, size_t cap);
void options_again(const struct audit_options *options, char *out, size_t cap);

/* options_hex32 reads the 64 hex digits of an option; USAGE names it. */
int options_hex32(const char *name, const char *text, uint8_t out[32], struct dsdn_error *error);

/* A place in a log, as --from, --to and --at name it. */
enum place_kind {
    PLACE_NONE = 0,
    PLACE_GENESIS = 1,
    PLACE_SEQUENCE = 2,
    PLACE_CHECKPOINT = 4,
    PLACE_TIME = 8,
    PLACE_TIP = 16,
    PLACE_HEIGHT = 32
};
struct place {
    enum place_kind kind;
    uint64_t number;  /* sequence, milliseconds, or height */
    const char *path; /* of the checkpoint */
};

/* What the three options usually allow. */
#define PLACES_FROM (PLACE_GENESIS | PLACE_SEQUENCE | PLACE_CHECKPOINT | PLACE_TIME | PLACE_HEIGHT)
#define PLACES_TO   (PLACE_SEQUENCE | PLACE_TIME | PLACE_HEIGHT)
#define PLACES_AT   (PLACE_SEQUENCE | PLACE_TIME | PLACE_TIP)

/* options_place reads a place of one of the kinds in the mask `allowed`; text NULL is NONE.  A bare date is the first
 * millisecond of that UTC day if `name` is "from", and otherwise its last. */
int options_place(const char *name, const char *text, unsigned allowed, struct place *place,
                  struct dsdn_error *error);

/* options_jobs is the number of threads to use: --jobs, or the processors there are. */
unsigned options_jobs(const struct audit_options *options);

#endif
