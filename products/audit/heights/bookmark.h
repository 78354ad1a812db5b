/* bookmark.h: lets an interrupted audit of stored proofs go on in its follower's directory.
 *
 * That log was derived from heights that were not linked to the trusted header yet.  So what the source of proofs
 * has seen is kept beside it, and the log counts only if a later run extends those headers until they are trusted. */
#ifndef DSDN_AUDIT_HEIGHTS_BOOKMARK_H
#define DSDN_AUDIT_HEIGHTS_BOOKMARK_H

#include "products/audit/heights/source.h"

/* Zeroed: there is none. */
struct bookmark {
    uint64_t followed;     /* the highest height that the follower has had */
    uint64_t scanned_end;  /* the source had read the headers below it */
    struct dsdn_view scan; /* from proof_source_save, within `file` */
    uint8_t *file;
};

/* Reads the bookmark of a directory and removes it, so that a directory is never ahead of its bookmark.  False:
 * there is none.  A damaged or outdated one leaves *b zeroed. */
bool bookmark_take(struct bookmark *b, const char *dir);

/* Writes the bookmark of a directory that is durable. */
int bookmark_leave(const char *dir, uint64_t followed, const struct height_source *proofs, struct dsdn_error *error);

/* Leaves it zeroed. */
void bookmark_free(struct bookmark *b);

#endif
