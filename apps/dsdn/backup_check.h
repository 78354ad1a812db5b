/* backup_check.h: joins a visit to the check of a backup, and to its standard in the owner's account. */
#ifndef DSDN_APPS_DSDN_BACKUP_CHECK_H
#define DSDN_APPS_DSDN_BACKUP_CHECK_H

#include "apps/dsdn/backup_server.h"
#include "products/storage/client/backup/check.h"

/* It stays in place.  backup_check_free is due for `check`. */
struct visit_check {
    struct backup_check check;
    struct standard_store store;
    struct backup_server server;
    char subject[2 * BUCKET_NAME_MAX]; /* of the note that has the standard */
};

/* The visit is from visit_open_backup, and its place will be the bucket. */
void visit_check_init(struct visit_check *c, struct visit *v, const struct backup_home *home);
void visit_check_tell(const struct visit_check *c);

#endif
