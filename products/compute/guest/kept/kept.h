/* kept.h: keeps files that a service writes outside /data (docs/formats/guest.md).
 *
 * The upper layer of the root is the folder DSDN_KEPT_FILES of /data, so a written file has the durability,
 * the limit and the saves of /data, while shipped files are still read without FUSE.  A save leaves out what
 * is not kept, and the next guest deletes that before it mounts the root.
 *
 * The marks of overlayfs are never saved.  Instead, DSDN_KEPT_SHIPPED has a *record* of each shipped file
 * that the program has changed or deleted: a link whose target is that file's digest.  A record without a
 * kept file is a deletion, and one that differs from the image is a conflict. */
#ifndef DSDN_COMPUTE_GUEST_KEPT_KEPT_H
#define DSDN_COMPUTE_GUEST_KEPT_KEPT_H

#include "products/compute/guest/service/tree.h"
#include "products/compute/service/kept.h"

/* ---- choice.c ---- */

struct kept *kept_new(struct service *s);
/* kept_is_asked says whether anything is to be kept, beyond what has been. */
bool kept_is_asked(const struct kept *k);
/* kept_open looks at a restored /data.  One that has kept files goes on keeping, even without DSDN_KEEP. */
void kept_open(struct kept *k);
/* kept_admits says whether a path of /data belongs in a save.  It needs the disk's lock. */
bool kept_admits(struct kept *k, const char *path, const struct stat *st);

/* ---- shipped.c ---- */

/* kept_record writes the records that kept_admits has found missing, and returns whether it has changed
 * /data.  Do not hold the lock. */
bool kept_record(struct kept *k);
bool kept_lacks_records(const struct kept *k);

/* ---- serving.c ---- */

/* The program is about to start, or has begun to listen. */
void kept_starting(struct kept *k);
void kept_serving(struct kept *k);
/* kept_crashed says that the previous guest may not have saved all of its files, or written their records. */
void kept_crashed(struct kept *k);

/* ---- start.c ---- */

/* kept_prepare fits the kept files to this image, before the root is mounted; kept_delete follows that. */
bool kept_prepare(struct kept *k, char why[START_WHY_CAP]);
void kept_delete(struct kept *k);

/* ---- command.c ---- */

/* kept_command starts DSDN_KEPT_COMMAND, like command_start. */
enum dsdn_guest_ending kept_command(struct kept *k, struct command command, pid_t *pid);
/* kept_report_stop writes a line for the log, if the stop discards files that the owner's check has not seen.
 * The program has ended. */
bool kept_report_stop(struct kept *k, char *line, size_t cap);
/* kept_copy copies into /data what that command has told a guest to keep whose root is in memory. */
int kept_copy(struct kept *k, struct dsdn_error *error);

#endif
