/* names.h: an owner's files and their versions (sinks/files/versions.h), with names from the cache (files.h) or, once, from the
 * objects' manifests. */
#ifndef DSDN_CLIENT_NAMES_H
#define DSDN_CLIENT_NAMES_H

#include "client/agent.h"
#include "sinks/files/unicode.h"
#include "sinks/files/versions.h"

struct names {
    struct agent *agent;
    uint8_t owner[32];
    struct dsdn_versions versions; /* as of names_open */
};

/* names_open reads the log and the cache only.  Close it after a failure too. */
int names_open(struct names *n, struct agent *a, const uint8_t owner[32], struct dsdn_error *error);
void names_close(struct names *n);

/* names_is_object: the text is the 64 hex digits of an object of this owner.  Any other text may be a name. */
bool names_is_object(const struct names *n, const char *text, uint8_t object[32]);

/* names_current finds the current version of a name, or NULL, and reads only the manifests that this takes.  INCOMPLETE when it
 * cannot be determined. */
int names_current(struct names *n, const char *name, struct dsdn_version **version, struct dsdn_error *error);

/* names_is_newest: no other version of the name, complete or not, was declared at or after the time of this object. */
int names_is_newest(struct names *n, const char *name, const uint8_t object[32], bool *newest, struct dsdn_error *error);

/* names_read_all reads every missing name of a complete object.  INCOMPLETE when some cannot be read; each of them is reported. */
int names_read_all(struct names *n, struct dsdn_error *error);

/* names_not_found fails with NOT_FOUND. */
int names_not_found(const char *text, struct dsdn_error *error);

/* list_versions prints the versions of one name as `dsdn list` does.  (list.c) */
int list_versions(const struct dsdn_versions *versions, const uint8_t name_key[32], FILE *out, struct dsdn_error *error);

#endif
