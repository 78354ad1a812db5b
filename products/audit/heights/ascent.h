/* ascent.h: the way from the start of a log up to the trusted header, for sources on the network.
 *
 * Such a source may continue a saved log, so its record of trust (decide/trust.h) outlives the run.  Every
 * height passes through here before it is followed, and must agree with the headers that the record has.
 *
 * If the run names a trusted header above the saved state, the heights below it are followed before it is
 * known that they lead to it.  The record has no anchor meanwhile.  Any other header is compared afterwards
 * (confirm.h), and the source continues from the saved state as if none had been named. */
#ifndef DSDN_AUDIT_HEIGHTS_ASCENT_H
#define DSDN_AUDIT_HEIGHTS_ASCENT_H

#include "products/audit/derive/celestia.h"
#include "products/audit/heights/source.h"

struct ascent {
    /* These are set before ascent_begin, and the rest is zeroed. */
    struct anchor named;          /* by the user, the ticket or the genesis; its time is added on the way */
    struct trust *replaced;       /* of the saved log that this run does without; may be NULL */
    bool is_rebuild;              /* the new log will take the place of that one */
    bool is_saved;                /* it continues the log of --state */
    bool lacks_evidence;          /* the saved record of misconduct is not exact */

    struct trust trust;
    const struct dsdn_genesis *genesis;
    struct dsdn_origin base;  /* the header of the genesis; height 0: the log starts from a trusted state */
    struct dsdn_origin start; /* the newest header that the follower's state rests on */
    struct dsdn_origin last;  /* the highest one of this run; at first `start` */
    uint64_t goal;            /* heights up to it must be read before the verdict; 0: none */
    uint64_t next;            /* above all heights of this run */
    struct anchor before;     /* the anchor of the earlier runs */
    uint64_t saved_top;       /* the highest height that they have read; 0: this log is new */
    bool has_begun;
    bool is_unsaved; /* the record must be written whole before the follower moves */
    const char *dir; /* NULL: nothing is recorded */
    int fd;
};

/* Reads the record of the follower's directory `dir`, which may be NULL.  USAGE: the saved progress has
 * reached no trusted header, and the named one lies below it. */
int ascent_begin(struct ascent *a, const struct dsdn_genesis *genesis, struct dsdn_follow *follow,
                 const char *dir, struct dsdn_error *error);

/* The header from which the source has to verify the heights of this run. */
const struct dsdn_origin *ascent_root(const struct ascent *a);

/* Takes each height before it is followed.  CHAIN: it is not the named header, or contradicts the record. */
int ascent_pass(struct ascent *a, const struct dsdn_da_height *height, struct dsdn_error *error);

/* Reads the heights that remain up to the goal, when following has ended below it. */
int ascent_finish(struct ascent *a, struct height_source *source, const struct audit_options *options,
                  struct dsdn_error *error);

/* Comes when the period has closed, or the run has failed with `rc`.  Has the pins compared, puts the record
 * into in->da, and closes the ascent.  `finality` is the saved log's, and may be NULL. */
int ascent_conclude(struct ascent *a, struct input *in, struct height_source *source, FILE *finality, int rc,
                    struct dsdn_error *error);

/* Both make the record durable, as it must be before the follower's record moves. */
int ascent_sync(struct ascent *a, struct dsdn_error *error);
void ascent_close(struct ascent *a);

/* ---- saved.c: where the log is kept meanwhile ---- */

/* Follows a source into --state.  Without that option, a long verification uses the user's cache directory,
 * so that the same command goes on after an interruption; any other run uses TMPDIR.  kind: a word for the
 * source, such as "node". */
int saved_follow(struct input *in, const struct dsdn_genesis *genesis, struct height_source *source,
                 const char *kind, struct ascent *ascent, struct dsdn_error *error);

#endif
