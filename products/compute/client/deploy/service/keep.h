/* keep.h: the owner's side of keeping what a program writes outside /data.
 *
 * The guest keeps the files, as the manifest's variable DSDN_KEEP says (products/compute/service/kept.h). The
 * owner's commands set that variable, and end no guest that has data which would be lost with it.  The rule
 * may take a visitor's file for a cache or for code, so they also name whatever else the program wrote while
 * it served. They do not refuse for those, since nearly every program fills some cache. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_KEEP_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_KEEP_H

#include "products/compute/client/deploy/service/contact.h"
#include "products/compute/client/deploy/service/written.h"
#include "products/compute/service/kept.h"

/* As the value of DSDN_KEEP: the owner does without the files.  Any node can run such a version. */
#define KEEP_NONE "none"

/* ---- keep.c: the setting.  Pure functions. ---- */

/* It points into the version, and is NULL without the variable. */
const char *keep_of(const struct service_version *v);
bool keep_is_on(const struct service_version *v);
bool keep_is_automatic(const struct service_version *v);
/* keep_includes says whether that value of the variable keeps a file which is not kept now. */
bool keep_includes(const char *keep, const struct written_file *file);

/* keep_hash_variables hashes the version's variables, except those that DSDN sets for itself. */
void keep_hash_variables(const struct service_version *v, uint8_t hash[32]);

/* keep_configure sets the variables of a new version.  `deployed` is NULL for a new service. */
int keep_configure(struct service_version *v, const struct word_list *setting,
                   const struct service_version *deployed, bool is_python, struct dsdn_error *error);
/* keep_turn_on gives that value to a version which was deployed earlier. */
int keep_turn_on(struct service_version *v, const char *keep, struct dsdn_error *error);
/* keep_prefer_written makes kept files win over those that the version changes. */
int keep_prefer_written(struct service_version *v, struct dsdn_error *error);
/* keep_add_path adds the absolute form of a path that the user has named.  USAGE. */
int keep_add_path(const struct service_version *v, const char *path, struct word_list *paths,
                  struct dsdn_error *error);

/* ---- kept_files.c ---- */

/* owned_ask_guest runs a command, whose words end with NULL, in the active node's guest.  NOT_FOUND: no guest
 * runs.  FORMAT: it lacks the command.  INCOMPLETE: the command has failed. */
int owned_ask_guest(struct owned *s, const char *const *words, struct dsdn_view input,
                    struct dsdn_buffer *output, struct dsdn_error *error);
/* With the same codes. */
int owned_list_written(struct owned *s, struct written *w, struct dsdn_error *error);
/* owned_list_late lists those that are not kept, and were written while the program served.  A guest of
 * release 0.4.0 or earlier cannot tell. */
int owned_list_late(struct owned *s, struct written *w, struct dsdn_error *error);
/* owned_print_outline names the selected files, in the lines after a warning. */
void owned_print_outline(const struct owned *s, const struct written *w);
/* owned_warn_of_room warns if the disk is nearly full now. */
void owned_warn_of_room(struct owned *s);
/* owned_name_changed_files follows a change of variables.  It warns of shipped files that the program has
 * changed. */
void owned_name_changed_files(struct owned *s);
/* owned_name_holders warns of kept files with one of these values, each of which ends with a zero byte. */
void owned_name_holders(struct owned *s, struct dsdn_view values);

/* ---- stop_check.c ---- */

/* owned_check_stop precedes whatever ends the active guest.  USAGE: that would discard data, and the command
 * is not forced. */
int owned_check_stop(struct owned *s, struct dsdn_error *error);
/* owned_name_missed_files follows that end, and names what was written since the check and is discarded. */
void owned_name_missed_files(struct owned *s);
void owned_warn_of_lost_files(struct owned *s);

/* ---- keep_present.c ---- */

/* owned_keep_present_files precedes the roll-out of s->version, which may keep more than the deployed one. */
int owned_keep_present_files(struct owned *s, const struct deployment *deployed,
                             const struct service_version *deployed_version, struct dsdn_error *error);

#endif
