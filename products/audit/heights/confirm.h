/* confirm.h: the one step that compares headers from elsewhere with the audit's own chain.
 *
 * It comes after the period has closed, and is the same for every source.  The own chain is known by a few of
 * its headers: those of the record, and those at which the batches of a saved log became final.  A header at
 * any other height is compared by the hash links between it and the nearest of these, which the source
 * delivers (linker.h).  The source is not trusted for that, and decides nothing.
 *
 * The results go into the pins and the record.  A pin that differs, or cannot be compared, is no failure of
 * these functions; decide/pins.h says what follows from it. */
#ifndef DSDN_AUDIT_HEIGHTS_CONFIRM_H
#define DSDN_AUDIT_HEIGHTS_CONFIRM_H

#include "products/audit/heights/linker.h"
#include "products/audit/plan/plan.h"
#include "products/audit/decide/pins.h"

struct confirmation {
    const struct audit_options *options;
    struct trust *trust;
    struct pins *pins;
    struct linker linker;
    const struct dsdn_genesis *genesis; /* names the chain that a witness must follow */

    /* These may be zero. */
    struct dsdn_origin base, start; /* further headers of the own chain, as in struct ascent */
    FILE *finality;                 /* finality.h */
    bool is_saved;                  /* earlier runs have read a part of the chain */
    uint64_t source_end;            /* the last height that this run could read */
};

/* Compares --trusted-header and every --witness.  It fails only if it is interrupted. */
int confirm_pins(const struct confirmation *c, struct dsdn_error *error);

/* Reading has failed with `rc`.  If the source, the saved log and --trusted-header are not of one chain, this
 * says so in place of that failure.  It never returns 0. */
int confirm_after_failure(const struct confirmation *c, int rc, struct dsdn_error *error);

/* ---- headers that are no pins: CHAIN if they differ, and no failure if they cannot be compared ---- */

/* The header of a ticket or a network file. */
int confirm_offered(const struct confirmation *c, const struct anchor *offered, struct dsdn_error *error);

/* The last header of a plan for `shard`, which the planner has verified from the plan's trusted header. */
struct given_heights;
int confirm_plan(const struct confirmation *c, const struct given_heights *given, struct dsdn_error *error);

/* A header of the source, for a run that has read no height from it. */
int confirm_source(const struct confirmation *c, struct dsdn_error *error);

/* The highest header of a saved log that the run does without.  If it agrees, its vouches hold here too.
 * Unless `reads_on` is set, the source is not asked. */
int confirm_replaced(const struct confirmation *c, const struct trust *replaced, bool reads_on,
                     struct dsdn_error *error);

/* ---- a saved log that the run does without ---- */

/* Compares the pins with that log too, whose record is `saved`.  A difference goes into c->pins, and
 * saved->conflict is set or cleared as in a run that uses the log. */
void confirm_bypassed(const struct confirmation *c, struct trust *saved);

/* ---- messages that name both chains ---- */

int headers_differ(struct dsdn_error *error, int code, const char *one, const struct dsdn_origin *first,
                   const char *other, const struct dsdn_origin *second);
int header_is_not_trusted(const struct dsdn_origin *found, const struct dsdn_origin *trusted,
                          struct dsdn_error *error);

/* ---- between confirm.c and witness.c ---- */

/* The nearest known header of the own chain at or below a height.  Height 0: there is none. */
struct dsdn_origin confirm_own_below(const struct confirmation *c, uint64_t height);

/* How a header relates to the own chain.  If they agree, `ours` is that header or the highest own one below
 * it.  If they differ, `ours` and `theirs` are two headers of one height. */
struct relation {
    enum pin_result result;
    struct dsdn_origin ours, theirs;
    struct dsdn_error obstacle; /* why it was not compared */
};
struct relation confirm_relate(const struct confirmation *c, const struct dsdn_origin *header);

/* Notes that a pin differs.  If its header is a valid one, `theirs` gives unverified headers of its chain,
 * and the saved log is marked.  Otherwise it is NULL. */
void confirm_contradict(const struct confirmation *c, enum pin pin, struct relation r,
                        const struct linker *theirs);

/* Asks each --witness.  Returns the highest own header that one has confirmed; 0: none has. */
uint64_t witnesses_ask(const struct confirmation *c);

/* Takes back the agreement of witnesses that stopped before --from. */
struct input;
void witnesses_check_range(struct input *in);

/* For a command that reads one header of a node, and no log.  Fails unless the witnesses agree with it. */
struct celestia;
struct dsdn_da_height;
int witnesses_require(struct celestia *node, const struct dsdn_da_height *top, struct dsdn_error *error);

/* Checks the URLs.  With a genesis, it also fails when none answers or one follows another chain, which
 * spares a long run. */
int witnesses_probe(const struct audit_options *options, const struct dsdn_genesis *genesis,
                    struct dsdn_error *error);

#endif
