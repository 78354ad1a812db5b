/* versions.h: which object a file name refers to.  No I/O.
 *
 * The log has each owner's objects and the time of their declaration, but no names: a name is in the object's manifest, which is
 * encrypted for a private file.  The caller supplies names from its cache, and reads a manifest when dsdn_versions_current asks
 * for one.  The current version of a name is the complete one that was declared last. */
#ifndef DSDN_STORAGE_FILES_VERSIONS_H
#define DSDN_STORAGE_FILES_VERSIONS_H

#include "log/error.h"
#include "roles/tables.h"

enum dsdn_version_state {
    DSDN_VERSION_COMPLETE,   /* every chunk has had a live replica.  Losing replicas later does not change that */
    DSDN_VERSION_UNFINISHED, /* its upload is running, or was interrupted */
    DSDN_VERSION_EXPIRED     /* deleted because the rent ran out */
};

struct dsdn_version {
    uint8_t object[32];
    uint64_t declared_ms; /* 0: not in the log yet */
    uint64_t locked_ms;   /* when its retention lock ends; 0: it has none */
    enum dsdn_version_state state;
    bool known;           /* name and size were supplied */
    char *name;           /* owned; NULL if not known, or if the object is not a file */
    uint8_t name_key[32]; /* unicode.h */
    uint64_t size;        /* of the file; as stored while there is no name */
};

struct dsdn_versions {
    struct dsdn_version *items; /* newest first */
    size_t cnt, cap;
};

/* dsdn_versions_load lists the owner's objects, except those that the owner deleted.  Free the list after a failure too. */
int dsdn_versions_load(const struct dsdn_state *s, const uint8_t owner[32], struct dsdn_versions *versions,
                       struct dsdn_error *error);
void dsdn_versions_free(struct dsdn_versions *versions);

/* dsdn_versions_find returns the entry of an object, given the state that the list was loaded from, or NULL. */
struct dsdn_version *dsdn_versions_find(const struct dsdn_versions *versions, const struct dsdn_state *s, const uint8_t owner[32],
                                        const uint8_t object[32]);

/* dsdn_versions_add_undeclared appends an unfinished upload that the log does not have yet.  NULL: out of memory. */
struct dsdn_version *dsdn_versions_add_undeclared(struct dsdn_versions *versions, const uint8_t object[32]);

/* dsdn_version_set_name supplies what the manifest says.  A name that is not valid marks the object as not a file. */
int dsdn_version_set_name(struct dsdn_version *version, const char *name, uint64_t size, struct dsdn_error *error);

bool dsdn_version_has_name(const struct dsdn_version *version, const uint8_t name_key[32]);

enum dsdn_current {
    DSDN_CURRENT_FOUND,      /* *version is the current one */
    DSDN_CURRENT_NONE,       /* the name has no complete version */
    DSDN_CURRENT_NEEDS_NAME, /* the answer depends on the name of *version */
    DSDN_CURRENT_TIE         /* *version and another one were declared at the same time */
};
enum dsdn_current dsdn_versions_current(const struct dsdn_versions *versions, const uint8_t name_key[32],
                                        struct dsdn_version **version);

enum dsdn_version_rank { DSDN_RANK_UNKNOWN, DSDN_RANK_CURRENT, DSDN_RANK_SUPERSEDED };

/* dsdn_versions_rank sets ranks[i] to what is known of the place of items[i] among the complete versions of its name. */
int dsdn_versions_rank(const struct dsdn_versions *versions, enum dsdn_version_rank *ranks, struct dsdn_error *error);

/* dsdn_object_replicated: the object (a row) exists and each of its chunks has all the live replicas that were requested. */
bool dsdn_object_replicated(const struct dsdn_state *s, uint32_t object);

#endif
