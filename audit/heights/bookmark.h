/* bookmark.h: lets an interrupted audit of stored proofs go on in its follower's directory.
 *
 * That log was derived from heights that were not linked to the trusted header yet.  So the highest header that
 * was read is kept beside it, and counts only if a later run meets it again among the heights that it trusts. */
#ifndef DSDN_AUDIT_HEIGHTS_BOOKMARK_H
#define DSDN_AUDIT_HEIGHTS_BOOKMARK_H

#include "audit/heights/source.h"

/* A source of heights around another one, which it does not own.  It starts zeroed. */
struct bookmark {
    struct height_source base;
    struct height_source *inner;
    struct dsdn_origin saved; /* the earlier run's highest header; height 0: the follower starts anew */
    struct dsdn_origin top;   /* this run's */
    bool read, met;           /* this run has read a height; the saved header */
    uint64_t trusted_end;     /* as the inner source concluded */
    struct dsdn_view scan;    /* what the earlier run has saved of its source, within `file` */
    uint8_t *file;
};

void bookmark_wrap(struct bookmark *b, struct height_source *inner);
/* Leaves it zeroed. */
void bookmark_free(struct bookmark *b);

/* Reads the bookmark of a directory and removes it, so that a directory is never ahead of its bookmark.  False:
 * there is none, or a damaged one. */
bool bookmark_take(struct bookmark *b, const char *dir);

/* After following: do the trusted heights vouch for all that the follower had from the earlier run? */
bool bookmark_confirmed(const struct bookmark *b);

/* Writes the bookmark of a directory that is durable.  NOT_FOUND: no header stands for all of it. */
int bookmark_leave(const struct bookmark *b, const char *dir, struct dsdn_view scan, struct dsdn_error *error);

#endif
