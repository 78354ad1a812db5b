/* blame.h: a rule that refuses an event can say which value it refused on, for `dsdn-replay why --event`.
 *
 * Only the rule knows that, because an event is often about several rows of one table.  It passes the address
 * of the cell that it has just compared, so it cannot name another row by mistake.
 *
 * Blame travels with the movements (movements.h), which are the other thing that rules report outside the
 * state.  No root covers it, no rule may read it, and it costs a refusal one branch while nobody listens.
 * Every function returns the outcome that it is given. */
#ifndef DSDN_STATEMACHINE_BLAME_H
#define DSDN_STATEMACHINE_BLAME_H

#include "statemachine/movements.h"

/* Two amounts in base units, each with the constant words that precede it: "can spend" 5, "but needs" 8. */
struct dsdn_amounts {
    const char *first_words;
    uint64_t first;
    const char *second_words;
    uint64_t second;
};

enum dsdn_blamed {
    DSDN_BLAMED_NO_ROW,
    DSDN_BLAMED_CELL,
    DSDN_BLAMED_ROW, /* as a whole */
    DSDN_BLAMED_ABSENT_ROW
};

/* A rule may ignore a failed check, and refuse for another reason.  So blame counts only if `outcome` is also
 * the event's. */
struct dsdn_blame_record {
    dsdn_outcome outcome; /* OK: nothing is blamed */
    enum dsdn_blamed what;
    uint32_t table, offset; /* the cell's offset in its row */
    uint8_t key[DSDN_KEY_MAX];
    struct dsdn_amounts amounts; /* its words are NULL if there are none */
};

/* From now on each blame overwrites *latest, which the caller clears.  The engine also records movements. */
void dsdn_engine_record_blame(struct dsdn_engine *e, struct dsdn_blame_record *latest);

/* ---- for rules ---- */

static inline bool dsdn_blame_wanted(const struct dsdn_state *s)
{
    return __builtin_expect(s->movements != NULL, 0) && s->movements->blame;
}

void dsdn_blame_note(const struct dsdn_state *s, dsdn_outcome outcome, const void *cell,
                     const struct dsdn_amounts *amounts);
void dsdn_blame_note_absent(const struct dsdn_state *s, dsdn_outcome outcome, uint32_t table,
                            const uint8_t *key);

/* `cell` is the address of a column in a row of the state, or that of the row.  A copy blames nothing. */
static inline dsdn_outcome dsdn_blame(const struct dsdn_state *s, dsdn_outcome outcome, const void *cell)
{
    if (dsdn_blame_wanted(s)) dsdn_blame_note(s, outcome, cell, NULL);
    return outcome;
}

/* The row is the subject of `first_words`.  With a NULL cell, they need a subject of their own. */
static inline dsdn_outcome dsdn_blame_amounts(const struct dsdn_state *s, dsdn_outcome outcome,
                                              const void *cell, const char *first_words, uint64_t first,
                                              const char *second_words, uint64_t second)
{
    if (dsdn_blame_wanted(s))
        dsdn_blame_note(s, outcome, cell, &(struct dsdn_amounts){first_words, first, second_words, second});
    return outcome;
}

static inline dsdn_outcome dsdn_blame_absent(const struct dsdn_state *s, dsdn_outcome outcome, uint32_t table,
                                             const uint8_t *key)
{
    if (dsdn_blame_wanted(s)) dsdn_blame_note_absent(s, outcome, table, key);
    return outcome;
}

#endif
