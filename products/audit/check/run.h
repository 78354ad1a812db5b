/* run.h: one verification or replay as the command line asks for it: what is to be done, what was done, what
 * was found. */
#ifndef DSDN_AUDIT_RUN_H
#define DSDN_AUDIT_RUN_H

#include "products/audit/derive/celestia.h"
#include "products/audit/check/cosignature.h"
#include "views/picture.h"
#include "views/recovery.h"
#include "products/audit/check/receipts.h"
#include "products/audit/optional.h"
#include "products/audit/derive/session.h"
#include "products/audit/saved/range.h"
#include "products/audit/tell/subject.h"
#include "products/audit/decide/changes.h"
#include "products/audit/decide/invariants.h"
#include "products/audit/decide/preconfirmed.h"
#include "products/audit/decide/verdict.h"

#include "log/json.h"

struct tallies {
    struct tally list[TALLY_MAX];
    uint32_t cnt;
};

/* For runs that are one part of a larger verification.  Each function may be NULL. */
struct run;
struct run_hooks {
    void *self;
    int (*before)(void *self, struct dsdn_error *error);                  /* before the source is opened */
    int (*opened)(void *self, struct run *run, struct dsdn_error *error); /* after that */
    /* Begins the session and the span, in place of --from and --resume. */
    int (*begin)(void *self, struct run *run, struct dsdn_error *error);
    int (*applied)(void *self, const struct dsdn_record *record, struct dsdn_error *error);
    /* Gets and may replace the outcome of the replay. */
    int (*ended)(void *self, struct run *run, int rc, struct dsdn_error *error);
    void (*json)(void *self, struct dsdn_text *text); /* adds members to the report */
    /* The span begins at this state; one of its batches was applied; the verdict is known, and has not been printed. */
    void (*entered)(void *self, struct dsdn_engine *engine);
    int (*batch)(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *batch, struct dsdn_error *error);
    int (*decided)(void *self, struct run *run, int rc, const struct dsdn_error *failure, struct dsdn_error *error);
    /* Lists ranges that were verified elsewhere, for parallel_open; NULL after the last. */
    const struct range *(*ranges)(void *self, size_t number);
    /* Answers a question about the span, in place of the report, and returns the command's status.  Such a span may be empty. */
    int (*answer)(void *self, struct run *run, struct dsdn_error *error);
    uint32_t implied_pins;                            /* not given by the user, so listed only if they differ */
    const char *caveat;                               /* added to a good verdict */
};

/* What a run has reported of done.ledger (ledger.h). */
struct ledger_reported {
    uint64_t reported;          /* notes */
    size_t searches, failures;  /* both are limited */
    bool unbalanced;            /* some batch has an unexplained movement */
    char broken[NOTE_NAME_CAP]; /* an invariant that the newest state breaks, or "" */
};

struct watch;

struct run {
    struct run_hooks hooks;
    const struct audit_options *options;
    struct audit_plan plan;
    struct conditions conditions;
    struct input input;
    struct session session;
    struct progress progress;
    struct watch *watch; /* watch.c; NULL: the batches are applied by the replay */
    bool adopted;        /* the session goes on from the state of a follower, or of ranges */
    bool resumed_ranges, container_checked; /* by parallel_open */

    struct picture *picture; /* what `report` shows; NULL: nobody asked */
    struct recovery recovery; /* for `report`, if conditions.changes */
    struct receipts *receipts; /* --receipts; NULL: nobody asked, or the span did not begin */
    struct reexecution *results; /* --reexecute; NULL: as above */
    struct preconfirmed preconfirmed; /* --preconfirmation; empty: nobody asked */

    /* asked for */
    struct place from, to;
    uint64_t end;    /* stop before this sequence; UINT64_MAX = none */
    uint64_t checked_below; /* as in struct dsdn_replay_options */
    struct known known;
    struct acknowledged acknowledged; /* --rules and --trust-approver */
    struct {       /* --from checkpoint:FILE, where it is only a place */
        bool is_place;
        uint64_t next;
        uint8_t root[32];
    } opening;
    bool attesting; /* compare declared roots */
    const struct dsdn_genesis *genesis; /* for checking the catalogue's invariants; NULL: they are not checked */
    struct {        /* --trusted-validators */
        uint8_t key[32];
        bool agrees; /* declared a root that came out here */
    } * vouchers;
    uint32_t voucher_cnt, agree_cnt;
    struct cosigners *cosigners; /* --cosigners, or NULL */
    bool cosigners_checked;
    FILE *signature_out; /* what `-o -` means for `cosign`; NULL for other commands */
    struct dsdn_sign_key signer;

    /* done; with a resumed run the earlier part is in it */
    bool whole;           /* the replay came to the end of the span */
    bool started;         /* a first batch of the span may come: the fields below are valid */
    struct audited done;
    struct invariant_checks invariants;
    uint8_t fingerprint[32]; /* of the newest batch */
    struct tallies before;   /* outcomes before the span */
    struct monitor *monitor;    /* of --follow, */
    int (*idle)(void *run, struct dsdn_error *error); /* and what it does whenever the run has caught up */
    bool in_span;               /* the batches that come now are of the span */
    uint64_t events_seen;       /* with those before the span: for the bar */
    uint64_t replayed;          /* batches that this process has applied without a follower */
    uint64_t begun;             /* clock at the start */
    uint64_t seconds_before_ms; /* time of the part before a resume */

    /* found */
    struct dsdn_roots roots;
    bool has_roots;
    uint8_t digest[32];
    bool has_digest;
    struct dsdn_error *findings; /* faults of the log */
    size_t finding_cnt, finding_cap;
    struct conduct conduct;                    /* of the wrong claims */
    struct wrong_cursor wrong_gathered;        /* up to here, */
    size_t evidence_gathered;                  /* and of input.conduct, when it had so many entries */
    struct ledger_reported ledger;
    size_t announced;                          /* cases that were passed to options->problem */
    struct dsdn_error cosigned, reexecuted;    /* as in struct found */
    struct coverage coverage;                  /* by run_cover */
    struct changes changes;                    /* by run_read_changes */
    struct verdict verdict;                    /* by run_decide */
    struct subject subject;                    /* of that verdict, once the run has ended */
    int events_fd;     /* --events-out; -1: none */
    struct dsdn_buffer held; /* lines for it about batches that a follower may still take back */
    bool saved;        /* the progress of an interrupted run */
    char resume[8192]; /* the command that goes on, "" when nothing was saved or it is too long */
};

/* What the run's ranges and snapshots depend on. */
static inline struct rules run_rules(const struct run *run, const struct dsdn_genesis *g, const struct dsdn_catalogue *catalogue)
{
    return (struct rules){g, catalogue, run->plan.checks, run->options->root_every, run->conditions.jobs, conditions_engine(&run->conditions)};
}

/* ---- start.c ---- */

/* run_start gives the run its first state, and what is known about the batches before it. */
int run_start(struct run *run, struct dsdn_error *error);
/* run_place_checkpoint turns --from checkpoint:FILE into a pin if the source allows it (opening.h), and for an audit into a
 * sequence.  run_compare_checkpoint compares that pin with the session's state, if it is the one at that sequence. */
int run_place_checkpoint(struct run *run, struct dsdn_error *error);
void run_compare_checkpoint(struct run *run);
/* run_base is the state from which the run has computed its own. */
struct base run_base(const struct run *run);
/* run_may_skip is the number of batches, from the genesis on, for which its own snapshot may stand in. */
uint64_t run_may_skip(const struct run *run);
/* run_snapshot fills a zeroed range with the run's newest snapshot of at most `latest` batches.  False: there is none. */
bool run_snapshot(const struct run *run, const struct input *in, uint64_t latest, struct range *past);
/* run_begin_range starts the run at its base, and moves what it knows into a zeroed range, which others can be joined to. */
int run_begin_range(struct run *run, struct range *past, struct dsdn_error *error);
/* run_continue is the only way in which earlier work enters a run.  It takes the findings and the state of a range from the
 * run's base.  run_take takes only the findings, where a follower goes on from the state. */
int run_continue(struct run *run, struct range *past, struct dsdn_error *error);
void run_take(struct run *run, struct range *past);

/* ---- run.c ---- */

/* run_span replays the span with the run's conditions, from reading the start to the final roots.  Returns 0
 * or the code of *error, which is also a finding if the log is at fault.  Misconduct does not stop it. */
int run_span(struct run *run, struct dsdn_error *error);

/* run_enter_span starts counting at the session's state. */
void run_enter_span(struct run *run);

/* run_choose_checks sets what depends on the log's catalogue. */
void run_choose_checks(struct run *run, const struct dsdn_catalogue *catalogue, const struct dsdn_genesis *genesis);

/* run_begin_checks comes before the session's engine gets its first batch, and checks the state that it has. */
int run_begin_checks(struct run *run, struct dsdn_error *error);

/* run_count_batch counts and checks a batch that a follower has applied to the session's engine. */
int run_count_batch(struct run *run, const struct dsdn_prepared *p, struct dsdn_error *error);

/* run_read_changes lists a ledger's changes of rules and approvers up to the session's state.  run_decide calls it too. */
void run_read_changes(struct run *run);

/* run_decide hands the facts to verdict_decide.  rc and failure are how the run has ended, or 0 if it came to its end.  It may
 * be called again when more is known.  Returns the code of run->verdict.status. */
int run_decide(struct run *run, int rc, const struct dsdn_error *failure);

/* run_decide_preconfirmed gives each preconfirmation its fate under the current verdict, and adds the cases of the broken ones.
 * Call run_decide before and after it. */
int run_decide_preconfirmed(struct run *run, struct dsdn_error *error);

/* run_check_invariants checks the session's state.  It needs run->genesis.  A ledger's breach is no failure. */
int run_check_invariants(struct run *run, struct dsdn_error *error);

/* A plain --verify as a part of another command.  It borrows the input, which may be NULL.  *p is zeroed, and must not move. */
struct plain_run {
    struct run run;
    struct audit_options options;
};
void run_prepare_plain(struct plain_run *p, const struct audit_options *options, const struct input *input);

/* run_reset forgets what was done and found, for the next repetition. */
void run_reset(struct run *run);
/* run_forget forgets what a follower showed, also for `report`.  Findings stay. */
void run_forget(struct run *run);
void run_free(struct run *run);

/* run_cover finds the evidence that the run has had all batches that were asked for. */
void run_cover(struct run *run);

/* Whether all batches that the run reads are those of a follower. */
static inline bool run_proved(const struct run *run)
{
    return proven_below(run->input.da, run->end);
}

/* tallies_read copies the outcome counters of a state. */
void tallies_read(struct tallies *tallies, const struct dsdn_state *state);

/* ---- watch.c ---- */

/* watch_begin returns the watcher for the run's input, or NULL if watching would be of no use. */
struct watcher *watch_begin(struct run *run);
/* watch_end comes when the source has been followed.  If it is `wanted` and all went as a replay would have gone,
 * the run keeps what was counted, and its session begins at the follower's state.  Otherwise the run is as new. */
int watch_end(struct run *run, bool wanted, struct dsdn_error *error);

/* ---- driver/replay.c ---- */

/* audit_replay and audit_report with hooks.  An interrupted run saves no progress. */
int replay_hooked(const struct audit_options *options, const struct run_hooks *hooks, struct dsdn_error *error);
int report_hooked(const struct audit_options *options, const struct run_hooks *hooks, struct dsdn_error *error);

/* ---- findings.c ---- */

/* finding_add takes a failure: keeps it and writes it to --events-out and to stderr.  NO_MEMORY. */
int finding_add(struct run *run, const struct dsdn_error *found, struct dsdn_error *error);
/* finding_note does so with *error if rc means that the log is false or damaged.  Returns rc, or its own failure. */
int finding_note(struct run *run, int rc, struct dsdn_error *error);
/* findings_gather brings run->conduct up to date, and announces new cases.  Decisive ones are findings too, up to --max-errors. */
int findings_gather(struct run *run, struct dsdn_error *error);
/* findings_add_case does so for one case. */
int findings_add_case(struct run *run, const struct misconduct *m, struct dsdn_error *error);
/* findings_put_hash writes a line of some kind to --events-out, with the member `name`. */
int findings_put_hash(struct run *run, const char *kind, uint64_t sequence, const char *name, const uint8_t hash[32], struct dsdn_error *error);
/* findings_release writes the lines that were held back. */
int findings_release(struct run *run, struct dsdn_error *error);
/* findings_scan looks for further faults behind the one that stopped the replay, up to --max-errors, without
 * state. */
int findings_scan(struct run *run, uint64_t sequence, struct dsdn_error *error);
/* finding_write writes a failure as a JSON object: code, message, position. */
void finding_write(struct dsdn_text *text, const struct dsdn_error *found);

/* ---- tell/report.c ---- */

/* report_json prints the one object of --json; rc and failure are how the command ends. */
int report_json(struct run *run, int rc, const struct dsdn_error *failure, struct dsdn_error *error);
void report_write(struct dsdn_text *t, const struct run *run, int rc, const struct dsdn_error *failure);
/* report_page writes the page of `report` to the output, or with --json its data to standard output. */
int report_page(struct run *run, int rc, const struct dsdn_error *failure, struct dsdn_error *error);
/* report_text prints the same for people; `whole`: the replay came to its end. */
int report_text(struct run *run, bool whole, struct dsdn_error *error);
/* report_verdict prints the last line of a report: what it comes to, in words. */
int report_verdict(const struct run *run, struct dsdn_error *error);
/* report_roles checks the names of --roles. */
int report_roles(const struct run *run, struct dsdn_error *error);

/* ---- driver/cosign.c ---- */

/* Reads the cosigners, the cosignatures and the signer's key, so that a mistake shows before the long part. */
int cosign_prepare(struct run *run, struct dsdn_error *error);
/* After the replay: sets run->cosigned unless enough cosigners have signed its last state or its first. */
void cosign_require(struct run *run);
/* INCOMPLETE unless the run starts at the genesis. */
int cosign_from_genesis(const struct run *run, struct dsdn_error *error);
/* Signs the last state of a run that succeeded. */
int cosign_write(struct run *run, struct dsdn_error *error);

/* ---- keep.c ---- */

/* --keep-checkpoints, for the session's state. */
int checkpoint_keep(struct run *run, struct dsdn_error *error);

/* ---- resume.c ---- */

/* resume_save keeps the state and the counters of an interrupted run, and composes run->resume.  Without a
 * place to keep them nothing happens. */
int resume_save(struct run *run, struct dsdn_error *error);
/* resume_load fills a zeroed range with them, or leaves it so if the run has to start anew.  NOT_FOUND when there is nothing to resume. */
int resume_load(struct run *run, struct range *past, struct dsdn_error *error);
/* resume_forget removes them, after a run that ended. */
void resume_forget(const struct run *run);

#endif
