/* home.h: the files in a node's directory, other than the logs (docs/reference/phantom-node.md). */
#ifndef PHANTOM_NODE_HOME_H
#define PHANTOM_NODE_HOME_H

#include "log/genesis.h"
#include "log/sign.h"
#include "products/phantom/rules/profile.h"

#include <limits.h>

enum { PHANTOM_DIR_MAX = 3000 }; /* bytes of the directory's name */

/* A BIP-340 key. */
struct phantom_home_key {
    uint8_t secret[32], public_key[32];
};

/* Wipe it after use. */
struct phantom_home_keys {
    struct dsdn_sign_key seat;
    struct phantom_home_key attest;
};

/* Writes DIR/NAME and returns `path`. */
const char *phantom_home_path(const char *dir, const char *name, char path[PATH_MAX]);
/* The same for the log directory of a shard. */
const char *phantom_home_shard(const char *dir, uint32_t shard, char path[PATH_MAX]);
/* Creates a directory unless it exists. */
int phantom_home_mkdir(const char *dir, struct dsdn_error *error);
bool phantom_home_has(const char *dir, const char *name);

/* These load keys.  With `create`, they first make those that are missing. */
int phantom_home_keys(const char *dir, bool create, struct phantom_home_keys *keys, struct dsdn_error *error);
int phantom_home_key(const char *dir, const char *name, bool create, struct phantom_home_key *key, struct dsdn_error *error);

/* Loads the hub's genesis from a file, and its profile. */
int phantom_home_load_genesis(const char *path, struct dsdn_genesis *genesis, struct phantom_row_profile *profile, struct dsdn_error *error);
/* EXISTS if the directory has a genesis already. */
int phantom_home_save_genesis(const char *dir, const struct dsdn_genesis *genesis, struct dsdn_error *error);
/* Sets constants from a list such as "seats=4,pow=1". */
int phantom_home_set_constants(struct phantom_row_profile *profile, const char *list, struct dsdn_error *error);

/* Files of one line.  Reading returns false if there is none. */
int phantom_home_write_line(const char *dir, const char *name, const char *line, struct dsdn_error *error);
bool phantom_home_read_line(const char *dir, const char *name, char *line, size_t cap);

/* Copies the next item of a list that commas separate, cut to fit, and advances *list.  False at the end, and for NULL. */
bool phantom_next_item(const char **list, char *item, size_t cap);

#endif
