/* enrol.h: gives a server its limited key (client/servers.h), and takes it back.  All within a call. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_ENROL_H
#define DSDN_STORAGE_CLIENT_BACKUP_ENROL_H

#include "client/servers.h"

enum { SERVER_TICKET_CAP = 128 };

/* backup_enrol sets the limit of a server.  One that is unknown or revoked gets a new key, and *is_new is
 * set. */
int backup_enrol(struct dsdn *a, const char *name, uint64_t limit, struct enrolled_server *server,
                 bool *is_new, struct dsdn_error *error);
/* NOT_FOUND.  Revoking twice is no error. */
int backup_revoke(struct dsdn *a, const char *name, struct enrolled_server *server, struct dsdn_error *error);

/* A ticket is one line, and has the secret key.  Wipe both after use. */
void backup_ticket_make(const struct dsdn *a, const struct enrolled_server *server,
                        char ticket[SERVER_TICKET_CAP]);
/* USAGE: it is damaged, revoked, or of another network. */
int backup_ticket_read(const struct dsdn *a, const char *path, char name[SERVER_NAME_MAX + 1],
                       struct dsdn_sign_key *key, struct dsdn_error *error);

#endif
