/* key_guard.h: recognises the secret keys that this process uses, so that no output replaces them and no
 * upload publishes them.
 *
 * key_file.h adds every key that it reads or writes.  Only short hashes are kept, of the last 128 keys.  Any
 * thread may call these functions. */
#ifndef DSDN_LOG_KEY_GUARD_H
#define DSDN_LOG_KEY_GUARD_H

#include "log/base.h"

#include <sys/stat.h>

/* The end of each refusal.  The override is not --force, which scripts pass for ordinary files. */
#define DSDN_KEY_GUARD_OVERRIDE "DSDN_KEY_GUARD=off in the environment allows it"

bool dsdn_key_guard_is_on(void);

/* A path that is not a regular file is ignored. */
void dsdn_key_guard_add_file(const char *path);
void dsdn_key_guard_add_secret(const uint8_t secret[32]);

/* Both are false while the guard is off. */
bool dsdn_key_guard_has_file(const struct stat *file);
bool dsdn_key_guard_has_secret(const uint8_t secret[32]);

#endif
