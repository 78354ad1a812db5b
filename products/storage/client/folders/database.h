/* database.h: recognises SQLite databases, without the library.
 *
 * A database has *companions*: NAME-wal, NAME-shm and NAME-journal.  A backup stores one file that needs none
 * of them, because a companion from another moment would damage it. */
#ifndef DSDN_STORAGE_CLIENT_FOLDERS_DATABASE_H
#define DSDN_STORAGE_CLIENT_FOLDERS_DATABASE_H

#include "products/storage/client/folders/plan.h"

enum { FOLDER_COMPANION_CNT = 3 };
extern const char *const FOLDER_COMPANIONS[FOLDER_COMPANION_CNT];

bool folder_is_database(int fd);
/* The file alone may not be a state of the database: it is locked, or a companion has changes. */
bool folder_database_is_in_use(int fd);
/* The present path of an open file. */
bool folder_path_of(int fd, char path[PATH_MAX]);

/* folder_plan_databases makes an upload copy the databases that are in use, and drop all companions. */
void folder_plan_databases(struct folder_plan *plan);
/* For a database that can only be stored as it is. */
void folder_keep_companions(const struct folder_plan *plan, const struct folder_item *database);
/* The item whose companion would have this name, or NULL. */
struct folder_item *folder_database_of(const struct folder_items *list, const char *companion);
/* Each restore ends with this.  Of the restored databases, it removes the local companions that were not
 * restored, even excluded ones. */
void folder_remove_companions(struct folders *f, struct folder_tree *target,
                              const struct folder_items *restored, const struct folder_items *local);

#endif
