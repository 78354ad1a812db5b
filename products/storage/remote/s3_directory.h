/* s3_directory.h: the data directory of dsdn-s3, which `dsdn s3` writes and the gateway reads (docs/reference/data-directories.md). */
#ifndef DSDN_STORAGE_REMOTE_S3_DIRECTORY_H
#define DSDN_STORAGE_REMOTE_S3_DIRECTORY_H

#include "log/sign.h"
#include "products/storage/formats/s3/access.h"

#define S3_FILE_SPACE_KEY "space.key"
#define S3_FILE_KEYS      "access.keys"
#define S3_FILE_SETTINGS  "network"
#define S3_FILE_GENESIS   "genesis.json"
#define S3_FILE_TOKEN     "token"
#define S3_FILE_CA        "ca.pem"
#define S3_DEFAULT_LISTEN "127.0.0.1:45875"

struct s3_setup {
    const char *home, *dir;
    const struct dsdn_sign_key *space;
    const char *da, *public_da, *coordinator, *fallback, *trusted_header, *token_file, *ca_file; /* each may be NULL */
};

bool s3_directory_is_ready(const char *dir);

/* s3_directory_prepare writes the network's settings and the key of the space; it may be repeated.  HOME/s3 shares the home's identity
 * as a writer and refers to its token and CA files.  Any other directory gets copies of those, and an identity at its first start.
 * EXISTS: it belongs to another space or network. */
int s3_directory_prepare(const struct s3_setup *setup, struct dsdn_error *error);

/* Adds a key and removes one by its name or ID; either may be NULL.  Concurrent calls wait for each other. */
int s3_directory_change_keys(const char *dir, const struct s3_key *add, const char *remove, struct dsdn_error *error);
/* NOT_FOUND, with advice, if the directory has not been prepared. */
int s3_directory_load_keys(const char *dir, struct s3_keys *keys, struct dsdn_error *error);
int s3_directory_load_space_key(const char *dir, struct dsdn_sign_key *key, struct dsdn_error *error);

#endif
