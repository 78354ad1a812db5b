/* ledger_checks.h: what a ledger's batches show about its rules.  Auditors, the sequencer and the trial of an
 * upgrade all use these checks.
 *
 * The books are checked in every batch.  Invariants read the whole state, so they are checked on a schedule
 * that follows from the log alone.  A broken invariant is a new breach unless the previous check got the same
 * text from it.  The breach's ID names that text and the first batch after the previous check.  So an extra
 * check, at the end of a period for example, gives the ID that the next scheduled one would.  Changing the
 * schedule changes IDs.
 *
 * It is a fold over the batches, and its list only grows.  To take batches back, restore an earlier `at`. */
#ifndef DSDN_VIEWS_LEDGER_CHECKS_H
#define DSDN_VIEWS_LEDGER_CHECKS_H

#include "statemachine/engine.h"

/* The numbers are part of saved progress. */
enum ledger_note_kind {
    NOTE_UNBALANCED,   /* a breach: movements do not explain the batch's balances */
    NOTE_BROKEN,       /* a breach of an invariant */
    NOTE_STILL_BROKEN, /* repeats one, because another invariant has changed */
    NOTE_FAILED,       /* deadlines or migrations were undone */
    NOTE_RULES,        /* the first batch of new rules */
    /* Only an audit adds these, after that note (products/audit/check/migration.h). */
    NOTE_MIGRATION,     /* `count` movements, with their sum in `name` and the largest in `text` */
    NOTE_MIGRATED_ROWS, /* `count` rows of the table `name` */
    NOTE_KINDS
};

enum { NOTE_NAME_CAP = 80, NOTE_TEXT_CAP = 320, NOTE_MESSAGE_CAP = 560 };

struct ledger_note {
    enum ledger_note_kind kind;
    bool out_of_fuel;         /* the invariant gave no answer */
    uint64_t first, last;     /* it happened in one of these batches */
    uint64_t time_ms, rules;  /* of the last */
    uint64_t count;           /* of unexplained amounts or failed rules; the text is about the first */
    uint8_t id[32];           /* of a breach */
    uint8_t report[32];       /* a hash of what a broken invariant said, */
    uint8_t previous[32];     /* and of what it had said before; zero if it held */
    char name[NOTE_NAME_CAP]; /* of the invariant or rule */
    char text[NOTE_TEXT_CAP];
};

struct ledger_position {
    uint64_t cnt;                      /* of notes */
    uint64_t inherited_cnt;            /* the first notes are about the state at which the checks began */
    uint64_t broken_first, broken_cnt; /* these are the invariants that the last check found broken */
    uint64_t checked_next;             /* that was of the state before this batch */
    uint64_t version;                  /* of the newest state; 0: none was seen */
};

/* Zeroed, it stands at the genesis. */
struct ledger_checks {
    struct ledger_note *notes;
    size_t cap;
    struct ledger_position at;
};

void ledger_checks_free(struct ledger_checks *checks); /* leaves it zeroed */

/* All of these fail only for lack of memory.  With a NULL genesis, no invariant is run. */

/* Starts anew at the engine's state.  Any earlier batch may have broken what is broken there. */
int ledger_checks_begin(struct ledger_checks *checks, const struct dsdn_engine *engine,
                        const struct dsdn_genesis *genesis, struct dsdn_error *error);
/* Takes the batch that the engine has just applied. */
int ledger_checks_batch(struct ledger_checks *checks, const struct dsdn_engine *engine,
                        const struct dsdn_genesis *genesis, const struct dsdn_prepared *batch,
                        struct dsdn_error *error);
/* An extra check of the invariants, unless this state has had one.  Take it back if later IDs matter. */
int ledger_checks_state(struct ledger_checks *checks, const struct dsdn_engine *engine,
                        const struct dsdn_genesis *genesis, struct dsdn_error *error);
int ledger_checks_add(struct ledger_checks *checks, const struct ledger_note *note, struct dsdn_error *error);

/* An empty note about the newest batch. */
struct ledger_note ledger_note_of(enum ledger_note_kind kind, const struct dsdn_engine *engine);

/* Whether the checks of a range, which began before batch `first`, found what `checks` would have gone on to
 * find. They may not if an invariant changed between the two scheduled checks around that batch. */
bool ledger_checks_meet(const struct ledger_checks *checks, const struct ledger_checks *range,
                        uint64_t first);
int ledger_checks_join(struct ledger_checks *checks, const struct ledger_checks *range, uint64_t first,
                       struct dsdn_error *error);

/* Keeps only the notes that later checks need, for a process that has no use for the others. */
void ledger_checks_trim(struct ledger_checks *checks);

/* Runs one invariant, and describes its breach as a check would whose predecessor came before batch `first`.
 */
bool ledger_invariant_is_broken(const struct dsdn_invariant *invariant, const struct dsdn_engine *engine,
                                const struct dsdn_genesis *genesis, uint64_t first, struct ledger_note *note);

static inline bool ledger_note_is_breach(const struct ledger_note *note)
{
    return note->kind == NOTE_UNBALANCED || note->kind == NOTE_BROKEN;
}

/* Describes a breach or a failure, and returns `out`.  It is safe to print, even if it was cut. */
const char *ledger_note_message(const struct ledger_note *note, char *out, size_t cap);

#endif
