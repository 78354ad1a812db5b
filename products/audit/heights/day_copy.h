/* day_copy.h: a local folder of days as a follower's second copy (statemachine/follow/second_copy.h).
 *
 * The follower's log then has only the header and signature of most batches.  If a body is needed after all,
 * the days are searched for a blob with that header and the body that it names.  So nothing that is read
 * again is believed.
 *
 * A day's file can only be read forward.  A batch is therefore left out only if it is applied at the height
 * that has it, and these heights never fall.  Reading the whole log again then reads each day once. */
#ifndef DSDN_AUDIT_HEIGHTS_DAY_COPY_H
#define DSDN_AUDIT_HEIGHTS_DAY_COPY_H

#include "products/audit/options.h"
#include "log/genesis.h"
#include "statemachine/follow/second_copy.h"

struct day_copy;

/* Whether the SOURCE argument is a folder of days on this machine, and has no mirrors to stand in for it. */
bool day_copy_is_possible(const char *name, const struct audit_options *options);

/* `name` and `options` must outlive it.  Nothing is opened yet. */
int day_copy_new(const char *name, const struct audit_options *options, const struct dsdn_genesis *genesis,
                 struct day_copy **out, struct dsdn_error *error);
void day_copy_free(struct day_copy *c);

const struct dsdn_second_copy *day_copy_for_follower(const struct day_copy *c);
/* Names the height that the follower is being fed; NULL: none. */
void day_copy_feeding(struct day_copy *c, const struct dsdn_da_height *height);

/* Replaces *log, a source over the follower's log, by one that owns it and gives whole batches. */
int day_copy_complete(struct day_copy *c, struct dsdn_source **log, struct dsdn_error *error);

#endif
