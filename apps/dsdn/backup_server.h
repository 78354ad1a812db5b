/* backup_server.h: joins a visit to an S3 server, for restic and for --serve. */
#ifndef DSDN_APPS_DSDN_BACKUP_SERVER_H
#define DSDN_APPS_DSDN_BACKUP_SERVER_H

#include "apps/dsdn/places.h"
#include "products/storage/client/backup/restic.h"
#include "products/storage/s3/loopback.h"

struct backup_server {
    struct restic_host host;
    struct visit *visit;
    struct s3_loopback s3;
};

/* The visit is open.  Nothing listens until the host is opened. */
const struct restic_host *backup_server_init(struct backup_server *server, struct visit *v);
/* Prints the settings for clients, and serves a state read-only until the command is stopped. */
int backup_serve(struct visit *v, const struct folder_place *state, struct dsdn_error *error);

#endif
