/* generator.h: random events of any catalogue that its rules are likely to accept.
 *
 * Each value comes from a source: a column of the state, an earlier event, a story, a boundary, and so on.
 * Each field remembers the sources of its accepted values, and mostly uses those again.  So it learns that
 * `id` is the key of a loan, and that the author is that loan's lender.  Without a state and without lessons,
 * the events depend only on the seed and the schema. */
#ifndef DSDN_AUDIT_FUZZ_GENERATOR_H
#define DSDN_AUDIT_FUZZ_GENERATOR_H

#include "products/audit/fuzz/move.h"
#include "log/random_event.h"

/* What the next event is made for.  The caller may change it between events. */
struct scene {
    struct dsdn_random dice;
    const struct keyring *ring;
    uint32_t cast;                  /* keys are mostly among so many of the ring's first */
    uint32_t extreme_one_in;        /* how often a value is at a boundary; 0: never */
    const struct dsdn_state *state; /* may be NULL */
    uint64_t now_ms, version;
};

static inline uint32_t scene_below(struct scene *s, uint64_t n)
{
    return (uint32_t)dsdn_random_below(&s->dice, n);
}

static inline bool scene_one_in(struct scene *s, uint64_t n)
{
    return n && !scene_below(s, n);
}

/* From a millisecond to a year, mostly round. */
uint64_t scene_duration_ms(struct scene *s);

struct generator;

/* It borrows both arguments.  NULL: no memory. */
struct generator *generator_new(const struct dsdn_catalogue *catalogue, struct scene *scene);
void generator_free(struct generator *g);

/* Takes the numbers in the catalogue's descriptions, and those that its WebAssembly code compares with, as
 * boundaries. */
void generator_study_catalogue(struct generator *g);
/* Takes the values of an event in a user's story. */
void generator_study_move(struct generator *g, const struct move *m);

/* Fills in an event of the kind m->event, and its author.  With `like`, an event of that kind, only some of
 * its values change.  False: it does not fit in a move. */
bool generator_draw(struct generator *g, const struct move *like, struct move *m);
/* The last event that was drawn was a good one, so its sources become more likely. */
void generator_reward(struct generator *g);
/* This move has had an effect on scene->state, so later events may take up its values and rows. */
void generator_note(struct generator *g, const struct move *m);

#endif
