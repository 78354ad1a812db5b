/* lock.h: retention locks on files (docs/reference/files.md#locks).  Amounts are base units, and include gas. */
#ifndef DSDN_CLIENT_LOCK_H
#define DSDN_CLIENT_LOCK_H

#include "client/money/quote.h"

/* client_lock_parse reads a duration such as 90d or 7y.  USAGE. */
int client_lock_parse(const char *text, uint64_t *seconds, struct dsdn_error *error);

/* The most that the lock of an upload will cost.  It fails if the file could not be locked. */
int client_lock_quote(const struct dsdn *a, const struct dsdn_put_options *put, const struct quote *q,
                      uint64_t *cost, struct dsdn_error *error);

/* client_lock_agree also checks the balance, warns and asks, before the upload pays anything. */
int client_lock_agree(struct dsdn *a, const struct dsdn_put_options *put, const struct quote *q,
                      uint64_t *cost, struct dsdn_error *error);

/* client_lock_upload locks the file once it is stored.  It asks again if that costs more than was `agreed`.
 */
int client_lock_upload(struct dsdn *a, const struct dsdn_put_options *put, const uint8_t object[32],
                       uint64_t agreed, struct dsdn_error *error);

/* client_lock_file is dsdn_lock_file.  A dry run only warns and fills *info. */
int client_lock_file(struct dsdn *client, const struct dsdn_lock_options *options, bool dry_run,
                     struct dsdn_lock_info *info, struct dsdn_error *error);

/* When the lock of one of our objects ends; 0: it has none. */
uint64_t client_lock_end(const struct dsdn *a, const uint8_t object[32]);

/* client_lock_refuse fails with INCOMPLETE if our object is locked.  `consequence` ends the message. */
int client_lock_refuse(const struct dsdn *a, const uint8_t object[32], const char *consequence,
                       struct dsdn_error *error);

/* Warns if the key operates a storage node, since a thief could then move locked data away from it. */
void client_lock_warn_of_own_nodes(const struct dsdn *a);

#endif
