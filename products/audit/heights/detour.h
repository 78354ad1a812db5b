/* detour.h: saved progress is only a short cut, so a run whose result it could change goes without it.
 *
 * The first attempt opens the saved log, and detour_check compares it with what is asked.  If it does not
 * fit, the source is opened again and read from the start: into a temporary directory, or into DIR/rebuild,
 * which replaces the saved log once it is complete.  If the source no longer has those heights, a last
 * attempt uses the saved log after all, where that cannot give a wrong success.  Its record of trust then
 * keeps whatever limit made the detour necessary. */
#ifndef DSDN_AUDIT_HEIGHTS_DETOUR_H
#define DSDN_AUDIT_HEIGHTS_DETOUR_H

#include "products/audit/heights/ascent.h"
#include "products/audit/heights/evidence.h"

enum route { ROUTE_SAVED, ROUTE_ASIDE, ROUTE_REBUILD, ROUTE_LAST_RESORT };

struct detour {
    enum route route; /* of this attempt */
    const char *why;  /* the saved progress does not fit, and `next` is to be taken; NULL: it fits */
    enum route next;
    bool has_last_resort;
    struct ascent *ascent; /* of this attempt */
    bool has_saved;        /* --state has a record of trust, */
    struct trust saved;    /* as it was before the first attempt, but for its conflict */
};

/* Follows a source on the network, by saved_follow. */
typedef int source_opener(struct input *in, const struct audit_options *options, struct dsdn_error *error);

/* Calls `open` once for each attempt, and makes in->store and in->source the log that came out. */
int detour_open(struct input *in, source_opener *open, struct dsdn_error *error);

/* Makes in->dir the directory of this attempt. */
int detour_directory(struct input *in, struct dsdn_error *error);

/* Fails unless the follower, which has just been opened, may continue up to height `last`. */
int detour_check(struct input *in, struct dsdn_follow *follow, struct evidence_file *evidence, uint64_t last,
                 struct dsdn_error *error);

/* Asks for a new log in place of the saved one, if this failed attempt is the first. */
void detour_renew(struct input *in, const char *why);

/* For a state of another network.  If the run with the wrong genesis has read nothing, there is nothing to
 * keep. */
void detour_leave_empty(struct input *in);

#endif
