/* key_backup.h: tells the user that the key needs a backup. */
#ifndef DSDN_CLIENT_KEY_BACKUP_H
#define DSDN_CLIENT_KEY_BACKUP_H

#include "client/agent.h"

/* client_key_backup_advise says so, with the command. */
void client_key_backup_advise(const struct dsdn_options *client);

/* client_key_backup_remind is called when data has been stored.  It warns once for each key of a home. */
void client_key_backup_remind(const struct dsdn *client);

/* client_key_backup_note records that a key needs no further reminder.  False: that was known. */
bool client_key_backup_note(const char *home, const uint8_t public_key[32]);
bool client_key_backup_is_noted(const char *home, const uint8_t public_key[32]);

#endif
