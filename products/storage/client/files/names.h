/* names.h: an owner's files and their versions (products/storage/files/versions.h), with names from the cache (files.h) or, once, from the
 * objects' manifests. */
#ifndef DSDN_CLIENT_NAMES_H
#define DSDN_CLIENT_NAMES_H

#include "client/agent.h"
#include "products/storage/files/name_key.h"
#include "products/storage/files/versions.h"

enum { NAMES_PREFIX_MIN = 7 }; /* hex digits of a short object ID */

/* The text that was resolved to this object is its ID or a prefix of that, and so means one fixed version. */
bool client_names_is_id(const char *text, const uint8_t object[32]);

struct names {
    struct dsdn *agent;
    uint8_t owner[32];
    struct dsdn_versions versions; /* as of client_names_open */
};

/* client_names_open reads the log and the cache only.  Close it after a failure too. */
int client_names_open(struct names *n, struct dsdn *a, const uint8_t owner[32], struct dsdn_error *error);
void client_names_close(struct names *n);

/* client_names_is_object: the text is the 64 hex digits of an object of this owner.  Any other text may be a name. */
bool client_names_is_object(const struct names *n, const char *text, uint8_t object[32]);

/* client_names_current finds the current version of a name, or NULL, and reads only the manifests that this takes.  INCOMPLETE when it
 * cannot be determined. */
int client_names_current(struct names *n, const char *name, struct dsdn_version **version, struct dsdn_error *error);

/* client_names_is_newest: no other version of the name, complete or not, was declared at or after the time of this object. */
int client_names_is_newest(struct names *n, const char *name, const uint8_t object[32], bool *newest, struct dsdn_error *error);

/* client_names_read_all reads every missing name of a complete object.  INCOMPLETE when some cannot be read; each of them is reported. */
int client_names_read_all(struct names *n, struct dsdn_error *error);

/* client_names_by_prefix finds the object that begins with 7 to 63 hex digits.  It is for a text that is no file's name.  NOT_FOUND, also
 * for any other text; USAGE: several match. */
int client_names_by_prefix(const struct names *n, const char *text, uint8_t object[32], struct dsdn_error *error);

/* client_names_resolve turns a file name, or an object's 64 hex digits, into an object.  A name gives its current version, or else its
 * newest unfinished or expired one.  It may read manifests from nodes.  NOT_FOUND; INCOMPLETE when the current version cannot be
 * determined.  `owner` may be NULL. */
int client_names_resolve(struct dsdn *a, const uint8_t *owner, const char *text, uint8_t object[32], struct dsdn_error *error);

/* client_names_find also finds the object's row, whether it is deleted or not.  NOT_FOUND. */
int client_names_find(struct dsdn *a, const uint8_t *owner, const char *text, uint8_t object[32], uint32_t *row, struct dsdn_error *error);

/* client_delete_file (objects.c) is dsdn_delete_file.  A dry run only calls the callbacks. */
int client_delete_file(struct dsdn *client, const struct dsdn_delete_options *options, bool dry_run, struct dsdn_error *error);

#endif
