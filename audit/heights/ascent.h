/* ascent.h: the way from the start of a log up to the trusted header, for sources on the network.
 *
 * Heights below the trusted header are followed before it is known that they lead to it.  A log directory that outlives the run
 * therefore has the file `ascent`, which says how far they were read and which trusted header they have reached, if any.  A later
 * run must meet the same header again before it builds on them. */
#ifndef DSDN_AUDIT_HEIGHTS_ASCENT_H
#define DSDN_AUDIT_HEIGHTS_ASCENT_H

#include "audit/celestia.h"
#include "audit/heights/source.h"

/* Zeroed, but for `anchor` and `source`, before ascent_begin. */
struct ascent {
    struct dsdn_origin anchor; /* the trusted header; its time is filled in when it is passed */
    enum dsdn_anchor_source source;
    struct dsdn_origin start;   /* the newest header that the follower's state rests on */
    struct dsdn_origin top;     /* the highest one that has been read, also by earlier runs */
    struct dsdn_origin reached; /* the trusted header that the heights have led to; height 0: none yet */
    uint64_t goal;              /* heights up to it must be read before the verdict; 0: none */
    uint64_t next;              /* above all heights of this run */
    struct dsdn_origin before;  /* `reached` of the earlier runs, until a height above theirs is read */
    bool was_unreached;         /* the earlier runs had reached no trusted header */
    bool behind;                /* the trusted header lies below the heights of this run, and has not been compared */
    const char *dir; /* NULL: nothing is recorded */
    int fd;
};

/* Compares the trusted header with where the follower stands.  dir: its directory, or NULL.  USAGE: the saved progress has reached
 * no trusted header, and this one lies below it. */
int ascent_begin(struct ascent *a, struct dsdn_follow *follow, const char *dir, struct dsdn_error *error);

/* Takes each height before it is followed.  CHAIN: it is not the trusted header, or not the one that an earlier run has read. */
int ascent_pass(struct ascent *a, const struct dsdn_da_height *height, struct dsdn_error *error);

/* Reads the height of a trusted header that is `behind`.  The source must link it to the header `start`. */
int ascent_look_back(struct ascent *a, struct height_source *source, struct dsdn_error *error);

/* Gives up a trusted header that is `behind` for the one that the earlier runs have reached. */
void ascent_rest_on_prior(struct ascent *a, const struct dsdn_genesis *genesis);

/* Reads the heights that remain up to the goal, when following has ended below it. */
int ascent_finish(struct ascent *a, struct height_source *source, const struct audit_options *options, struct dsdn_error *error);

/* Both make the record durable, as it must be before the follower's record moves. */
int ascent_sync(struct ascent *a, struct dsdn_error *error);
void ascent_close(struct ascent *a);

/* ---- saved.c: where the log is kept meanwhile ---- */

/* Reads the record of a directory.  False: it has none, or a damaged one. */
bool ascent_recall(const char *dir, struct dsdn_origin *top, struct dsdn_origin *reached);

/* Replaces it, durably. */
int ascent_save(const char *dir, const struct dsdn_origin *top, const struct dsdn_origin *reached, struct dsdn_error *error);

/* Follows a source into --state.  Without that option, a long verification uses the user's cache directory, so that the same
 * command goes on after an interruption; any other run uses TMPDIR.  kind: a word for the source, "node" or "peers". */
int saved_follow(struct input *in, const struct dsdn_genesis *genesis, struct height_source *source, const char *kind,
                 struct ascent *ascent, struct dsdn_error *error);

#endif
