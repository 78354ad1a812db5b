/* source.h: a SOURCE argument of the command line, opened: its batches, its genesis, and the catalogue that
 * knows its events. */
#ifndef DSDN_AUDIT_SOURCE_H
#define DSDN_AUDIT_SOURCE_H

#include "products/audit/plan/plan.h"
#include "products/audit/decide/coverage.h"
#include "products/audit/decide/conduct.h"
#include "products/audit/decide/proven.h"
#include "products/audit/derive/verified.h"
#include "products/audit/derive/warnings.h"
#include "log/genesis.h"
#include "log/source.h"
#include "log/store.h"
#include "roles/fixture/fixture_files.h"
#include "statemachine/catalogue.h"
#include "views/catalogues.h"
#include "views/output.h"

struct anchor;
struct day_copy;
struct detour;
struct dsdn_engine;
struct height_source;
struct input;
struct watcher;

#define INPUT_DIR_MAX 4096u

enum input_kind { INPUT_ARCHIVE, INPUT_STREAM, INPUT_LOG, INPUT_FIXTURE, INPUT_DA };

/* Audits the log in a directory without its proofs, prints nothing, and shows each batch to `applied`. */
typedef int copy_verifier(const char *dir, const struct audit_options *options,
                          int (*applied)(void *self, const struct dsdn_record *record, struct dsdn_error *error), void *self,
                          struct dsdn_error *error);

/* What the driver of a run lends to its source, which knows nothing of the later stages.  Each may be NULL. */
struct input_aids {
    struct watcher *watcher;
    /* Lets ranges derive most of the log (parallel/head_start.h). */
    int (*head_start)(struct input *in, const struct dsdn_genesis *genesis, struct height_source *source, const struct anchor *trusted,
                      bool *given, struct dsdn_error *error);
    copy_verifier *verify_copy; /* for a ticket's first answer */
    struct kept_follower *kept; /* which a look may use, and leave */
};

struct input {
    const struct audit_options *options;
    struct audit_plan plan;
    struct input_aids aids;
    enum input_kind kind;
    const char *name; /* as typed; belongs to argv */
    struct dsdn_source *source; /* the batches that count */
    struct dsdn_source *stored; /* those of the archive or directory, if they are others; use input_stored */
    struct dsdn_store *store; /* of a LOG, or the one that a DA layer led to, */
    char dir[INPUT_DIR_MAX];  /* and its directory; "": neither */
    bool temporary;           /* which goes when the input is closed */
    bool derived;             /* the log was made here by a derivation (input_add_derivation) */
    struct da_facts *da;      /* what a DA layer shows about the log (celestia.h); NULL: nothing */
    struct verified verified; /* the batches of a file that equal those of its proofs */
    struct day_copy *day_copy; /* has the bodies that the log of local days lacks (heights/day_copy.h); may be NULL */
    struct conduct conduct;   /* the evidence that following it has brought */
    struct pins pins;         /* those that have been compared so far */
    struct votes *votes;      /* that the peers of a ticket gave (votes.h); NULL: nobody was asked */
    int fd;                   /* of a pipe that was opened here; -1 otherwise */
    struct warnings warnings;
    struct dsdn_io spooled;   /* reads the copy of a pipe (pipe.c) */
    struct dsdn_genesis genesis;
    const struct dsdn_catalogue *catalogue;
    int unanswered;        /* --follow: the code with which the last look failed, or 0; */
    uint64_t look_cost_ms; /* its CPU time; */
    bool rolled_back;      /* the source no longer has a batch that was applied */
    bool untouched; /* input_open failed for --genesis or --reading-key: that says nothing about the log */
    struct watcher *watcher;      /* of the follower that derives the log (heights/watcher.h); may be NULL */
    struct detour *detour;        /* while a source on the network is opened (heights/detour.h) */
    struct kept_follower *kept;   /* --follow: for the follower between two looks (heights/kept.h); may be NULL */
    struct dsdn_engine *followed; /* the last state that it saw, for it to take; may be NULL */
    uint64_t applied;             /* batches that followers have applied for it, also those taken back */
    bool made_state;              /* stored_audit has created the directory of --state, */
    bool continued, bookmarked;   /* has found an interrupted run's follower there, has left its own */
};

/* A derivation computes a log again from whatever ordered it, and verifies that.  It creates the log in `directory`, which is
 * empty; the batches need no certificates.  input_add_derivation makes PREFIX + argument a source, whose assurance is canonical. */
typedef int input_derivation(const char *argument, const char *directory, struct dsdn_error *error);
void input_add_derivation(const char *prefix, input_derivation *derive);

/* For messages.  A ticket may be secret. */
static inline const char *input_shown(const struct input *in)
{
    return in->plan.source == SOURCE_TICKET ? "the ticket" : in->name;
}

/* ---- open.c ---- */

enum source_kind source_kind_of(const char *name);

/* input_open opens what `argument` names, for a question.  If the network is on Celestia, in->source is the log
 * that a follower derives from the proofs, and other batches count only with --require authorised.  It fails
 * unless every pin agrees.  NOT_FOUND, USAGE, WRONG_GENESIS, INCOMPLETE, and the errors of what it opens.
 * Remarks about what was found go to stderr unless --quiet.  input_close may follow in any case, once *in was
 * zeroed. */
int input_open(struct input *in, const char *argument, const struct audit_options *options,
               struct dsdn_error *error);
/* The same for a command that copies or compares all stored batches, and claims nothing about them. */
int input_open_copy(struct input *in, const char *argument, const struct audit_options *options,
                    struct dsdn_error *error);
/* And for one that compares the pins itself, or takes none. */
int input_open_unpinned(struct input *in, const char *argument, const struct audit_options *options,
                        struct dsdn_error *error);

/* The first step of these.  A source on the network is followed here; for any other, stored_derive comes next. */
int input_open_planned(struct input *in, const char *argument, const struct audit_options *options,
                       const struct audit_plan *plan, const struct input_aids *aids, struct dsdn_error *error);

/* An audit learns a ledger's upgrades as it goes.  This gives in->catalogue their tables from the start, for an observer that names one. */
int input_learn_upgrades(struct input *in, struct dsdn_error *error);

/* ---- source.c ---- */

static inline struct dsdn_source *input_stored(const struct input *in)
{
    return in->stored ? in->stored : in->source;
}

static inline bool input_is_of_run(const struct input *in)
{
    return in->plan.errand.kind == ERRAND_RUN;
}

/* Whether the genesis names a Celestia chain. */
bool genesis_on_celestia(const struct dsdn_genesis *genesis);

/* Fails unless the reading key, or the lack of one, fits the source's genesis. */
int input_check_key(struct input *in, const struct dsdn_genesis *genesis, struct dsdn_error *error);

/* What the source has shown, but for the state that a run has started from. */
struct proven input_proven(const struct input *in);

void input_drop_followed(struct input *in);
void input_close(struct input *in);

/* input_log_dir finds the log directory in a daemon's data directory, a client's home or the directory of `dsdn dev`.
 * Any other name is returned as it is. */
void input_log_dir(const char *name, char dir[INPUT_DIR_MAX]);

/* input_proofs_dir finds the Celestia proofs beside such a log.  False: there are none. */
bool input_proofs_dir(const struct input *in, char dir[INPUT_DIR_MAX]);

/* input_more waits a moment and looks for
 * what is new: a primary is read on.  Then, or on a signal, it returns; the source goes on with what is
 * there.  An error that may pass (input_may_recover) only sets in->unanswered. */
bool input_may_recover(int code);
int input_more(struct input *in, const struct audit_options *options, struct dsdn_error *error);

/* input_await opens a live source, which was opened age_ms ago, again until it covers a time `to` that is close to the present. */
int input_await(struct input *in, const struct place *to, uint64_t age_ms, struct dsdn_error *error);

/* input_check reads the whole container and checks every byte of it, batches' contents aside (log/archive.h,
 * dsdn_archive_check; log/store.h, dsdn_store_verify).  A stream checks itself while it is read. */
int input_check(struct input *in, struct dsdn_error *error);

/* Each reads one batch.  The source stands anywhere afterwards. */
int input_batch_header(const struct input *in, uint64_t sequence, struct dsdn_header *header, uint8_t hash[32], struct dsdn_error *error);
int input_batch_hash(const struct input *in, uint64_t sequence, uint8_t hash[32], struct dsdn_error *error);

/* ---- pipe.c ---- */

/* Replaces in->source, a stream that has just been opened on `fd`, with a temporary copy of all that the pipe
 * gives.  Messages call the copy `name`. */
#define SPOOL_INPUT "input" /* its name in in->dir */
int spool_input(struct input *in, int fd, const char *name, struct dsdn_error *error);

/* ---- place.c ---- */

/* Reads the time of one batch.  The source stands anywhere afterwards. */
int place_batch_time(const struct input *in, uint64_t sequence, uint64_t *time_ms, struct dsdn_error *error);

/* Finds the first batch below `end` that is later than a time or an origin height; `end` if there is none. */
int place_first_after(struct dsdn_source *source, const struct place *place, uint64_t end, uint64_t *border, struct dsdn_error *error);

/* input_place turns a time or a height into a sequence: the first batch at or after it, or with `end` the
 * last one at or before it (DA layers: that the height leads to).  Other places stay as they are, and so does
 * a time that --follow has yet to reach.  It fails if there is no such batch, and with INCOMPLETE if the
 * source does not cover the place.  Call it before any batch is read. */
int input_place(struct input *in, struct place *place, bool end, struct dsdn_error *error);

/* input_range does that for both ends, and checks their order.  It takes as much of the range as the source
 * has, so the caller must ask input_covers afterwards. */
int input_range(struct input *in, struct place *from, struct place *to, struct dsdn_error *error);
/* input_period also accepts two times with no batch between them.  `from` is then the batch after `to`. */
int input_period(struct input *in, struct place *from, struct place *to, struct dsdn_error *error);

/* What shows that a range up to `to` has no batch from `next` on.  The source stands anywhere afterwards, as
 * after the next four. */
enum closure input_closure(const struct input *in, const struct place *to, uint64_t next);
/* What shows that the batches [first, next) are all that the plan asks for.  It leaves the times unknown. */
struct coverage input_coverage(const struct input *in, uint64_t first, uint64_t next);
/* input_covers fails with INCOMPLETE unless that is whole. */
int input_covers(struct input *in, uint64_t first, uint64_t next, struct dsdn_error *error);
/* INCOMPLETE if the reading key has ended the source before the plan did. */
int input_lacks_key(const struct input *in, struct dsdn_error *error);
/* INCOMPLETE if the plan asks for the newest batches, and the proofs end long ago, or with the reading key. */
int input_check_age(const struct input *in, struct dsdn_error *error);

#endif
