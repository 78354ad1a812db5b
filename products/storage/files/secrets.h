/* secrets.h: finds the keys that DSDN uses in what is about to be published. */
#ifndef DSDN_STORAGE_FILES_SECRETS_H
#define DSDN_STORAGE_FILES_SECRETS_H

#include "log/error.h"
#include "log/key_guard.h"

enum { DSDN_SECRET_FILE_MAX = 4096 };

/* Only content of such a size is examined. */
bool dsdn_secret_fits(uint64_t size);

/* Whether a text of any size and kind has the members of a private JSON Web Key, such as an Arweave wallet. */
bool dsdn_secret_has_web_key(struct dsdn_view text);

/* dsdn_secret_in_text finds a key that this process uses, a share of any key, and JSON with a private key. */
bool dsdn_secret_in_text(struct dsdn_view text);

/* dsdn_secret_in_file also knows other keys, by their name, size and mode. */
bool dsdn_secret_in_file(int fd, const char *name);
/* dsdn_secret_in_copy does so for a stored file, whose mode is not known. */
bool dsdn_secret_in_copy(const char *name, struct dsdn_view text);

#define DSDN_SECRET_REASON " holds a secret key or a share of one, and is not published"
/* dsdn_secret_refuse fails with USAGE, and names the override. */
int dsdn_secret_refuse(const char *name, struct dsdn_error *error);

#endif
