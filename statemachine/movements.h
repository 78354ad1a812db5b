/* movements.h: the value that a batch moved, for statements and reports.
 *
 * A catalogue's rules call dsdn_movement_add wherever value changes hands, if state->movements is not NULL.
 * The engine adds the cause. Movements are not part of the state: no root covers them, and no rule may
 * read them.  Only those of the newest batch are kept, so its header gives their sequence number and time. */
#ifndef DSDN_STATEMACHINE_MOVEMENTS_H
#define DSDN_STATEMACHINE_MOVEMENTS_H

#include "statemachine/engine.h"

/* A constant of the catalogue.  Kinds are compared by address. */
struct dsdn_holder_kind {
    const char *name; /* "stake" */
    const char
        *pot; /* the part of the supply that it counts toward; NULL: value is created or destroyed here */
    bool numbered; /* its subject begins with a big-endian u64, and is not a key */
};

/* Something that has a balance. */
struct dsdn_holder {
    const struct dsdn_holder_kind *kind;
    uint8_t owner[32];   /* whose it is; zero: nobody's */
    uint8_t subject[32]; /* what it is for, if an owner can have several; otherwise zero */
};

enum dsdn_cause {
    DSDN_CAUSE_START,       /* the state before the first batch */
    DSDN_CAUSE_MIGRATION,   /* a new protocol version */
    DSDN_CAUSE_TRANSACTION, /* the fee of bundle `number` */
    DSDN_CAUSE_EVENT,       /* event `number` of the batch */
    DSDN_CAUSE_DEADLINE     /* a deadline of kind `number` */
};

struct dsdn_movement {
    struct dsdn_holder from, to;
    uint64_t amount;    /* base units; never 0 */
    const char *reason; /* a constant of the catalogue, such as "gas" */
    enum dsdn_cause cause;
    uint32_t number;
};

struct dsdn_movements {
    struct dsdn_movement *list;
    size_t cnt, cap;
    size_t attributed; /* so many have their cause */
    bool lost;         /* there was no memory for one */
    struct dsdn_holder
        transit; /* for the catalogue: who holds the value that a rule keeps in a local variable */
    struct dsdn_blame_record *blame; /* where a rule says what it refused on (blame.h); NULL: nobody asked */
};

static inline bool dsdn_holder_equal(const struct dsdn_holder *a, const struct dsdn_holder *b)
{
    return a->kind == b->kind && dsdn_equal32(a->owner, b->owner) && dsdn_equal32(a->subject, b->subject);
}

/* Ignores an amount of 0, and a movement from a holder to itself. */
void dsdn_movement_add(struct dsdn_movements *m, const struct dsdn_holder *from, const struct dsdn_holder *to,
                       uint64_t amount, const char *reason);

/* Records movements from now on, until the engine is freed. */
void dsdn_engine_record_movements(struct dsdn_engine *e);

/* The movements of the newest batch in their order, valid until the next batch.  An observer gets those up to
 * its step. NO_MEMORY: the list is incomplete, or none is recorded.  The batch is applied all the same. */
int dsdn_engine_movements(const struct dsdn_engine *e, const struct dsdn_movement **list, size_t *cnt,
                          struct dsdn_error *error);

#endif
