/* folders.h: copies files between local folders and buckets, and lists, renames and removes keys (docs/reference/buckets.md).
 *
 *     folder_resolve(f, "dsdn://photos", FOLDER_PREFIX | FOLDER_NEW, &place, error);
 *     folder_send(f, &(struct folder_source){"photos"}, 1, &place, &bucket, error);
 *     folder_finish(f, error);
 *
 * Calls block, and wait through the host.  A file that cannot be copied is reported as an event and does not stop the others.
 * After an interruption, the same calls skip what is done.  `error` is never NULL. */
#ifndef DSDN_STORAGE_CLIENT_FOLDERS_FOLDERS_H
#define DSDN_STORAGE_CLIENT_FOLDERS_FOLDERS_H

#include "products/storage/client/folders/address.h"
#include "products/storage/buckets/space.h"

#include <limits.h>
#include <time.h>

enum { FOLDER_KEY_CAP = BUCKET_RAW_KEY_MAX + 2 };

enum folder_action {
    FOLDER_UPLOAD,
    FOLDER_DOWNLOAD,
    FOLDER_UPDATE, /* of time or mode only */
    FOLDER_DELETE,
    FOLDER_MOVE,    /* detail: the new key */
    FOLDER_FAILED,  /* detail: why */
    FOLDER_WARNING, /* likewise */
};

/* Its strings are not safe to print as they are. */
struct folder_event {
    enum folder_action action;
    const char *name, *detail;
    uint64_t size;
};

struct folder_totals {
    uint64_t copied, bytes, updated, deleted, moved, unchanged, failed, conflicts;
};

/* The first four are the calls of products/storage/client/buckets/space.h. */
struct folder_host {
    void *self;
    int (*wait)(void *self, struct dsdn_error *error);
    int (*turn)(void *self, struct dsdn_error *error);
    int (*fund)(void *self, uint64_t bytes, uint64_t files, const struct bucket_settings *settings, struct dsdn_error *error);
    int (*flush)(void *self, struct dsdn_error *error);
    void (*event)(void *self, const struct folder_event *event);
    void (*progress)(void *self, uint64_t done, uint64_t total); /* bytes; total 0: not known */
    /* If set, it replaces each bucket that an address leads to with an earlier state of it. */
    int (*rewind)(void *self, struct bucket **bucket, struct dsdn_error *error);
};

/* Is told of each failure, besides the host. */
struct folder_witness {
    void *self;
    void (*failed)(void *self, const char *name, const char *why); /* may be NULL */
    void (*warned)(void *self, const char *name, const char *why); /* if set, it gets the warnings in the host's place */
};

struct dsdn_options;
struct folders;

struct folder_options {
    bool dry_run;  /* events are reported, and nothing is changed */
    bool deletes;  /* what the source does not have */
    bool keep_others; /* an upload that deletes succeeds although another writer's changes stay */
    bool checksum; /* files of equal size are compared by MD5, not by time */
    bool replaces; /* a download or a move may overwrite; an upload always does */
    bool path_is_typed; /* the path of folder_get comes from the user, so it may be a link, a pipe or a device */
    bool force;    /* a plain mirror: no conflict copies, and no check for an empty stream or an unmounted source */
    bool allow_empty; /* an empty stream may replace content */
    bool allow_secrets; /* a public upload takes also what the check for secrets refuses */
    bool backup;   /* an upload keeps owners and makes no conflict copies, but checks its source */
    bool quiet;    /* no warnings of what is usual on a running machine, such as a socket or a growing log */
    bool exact;    /* a download is a restore: what it cannot make as it was is a failure, not a warning */
    const char *const *roots; /* then the paths that were backed up, until NULL; only root must restore the folders above them */
    /* Gives a backup an unnamed file with one state of an open SQLite database.  NULL: databases are read like other files. */
    int (*copy_database)(const struct folders *f, int fd, int *copy, struct dsdn_error *error);
    const char *type; /* of uploads; NULL: by the file's name */
    bool no_ignore;   /* no .dsdnignore is read */
    const char *exclude_from;    /* a file of patterns, or NULL */
    const char *const *excludes; /* docs/reference/patterns.md */
    uint32_t exclude_cnt;
};

/* The caller sets the first group and zeroes the rest. */
struct folders {
    struct space *space;
    const struct dsdn_sign_key *key; /* of the space */
    const char *home;                /* keeps the state of syncs; no copy reads, changes or deletes it */
    struct folder_host host;
    struct folder_options options;
    const struct dsdn_options *client; /* gets the findings of the check for secrets; may be NULL */

    struct folder_totals totals;
    struct folder_witness witness;
    struct exclusions *exclusions; /* of the running operation (exclude.h) */
    uint64_t done, total; /* bytes */
    uint64_t work;        /* since the last turn */
    uint64_t yielded;     /* names under which an upload has left another writer's version */
    uint64_t old_conflicts; /* those of the totals that came before the first upload */
    uint64_t first_move;  /* the serial of the first move; 0: none */
    unsigned warned;      /* the warnings of sinks/output/output.h that were reported */
    char machine[17];     /* marks the entries that this home writes; "": unknown */
    char staged_state[PATH_MAX]; /* the state that folder_finish confirms; "": none */
    bool sending, restored_owners;
    bool stopped; /* the host has failed, so no further file is tried */
};

/* ---- places (place.c) ---- */

struct folder_place {
    struct bucket *bucket; /* NULL: it does not exist yet */
    struct bucket_id id;
    char name[BUCKET_NAME_MAX + 1];
    char key[FOLDER_KEY_CAP];
    bool is_folder; /* key is "" or ends with a slash */
    bool exists;    /* the key, or one in the folder; the top of a bucket always does */
    bool foreign;   /* it belongs to another space */
    const char *version; /* the ID of the key's version that is read; NULL: the current one */
};

enum folder_resolve_flag {
    FOLDER_PREFIX = 1, /* the key is a folder even without its slash */
    FOLDER_NEW = 2,    /* the bucket may be missing */
    FOLDER_PATH = 4,   /* no slash is added, since a deleted key may have the name of a folder */
};

/* folder_resolve is the only place where an address becomes a bucket.  A key that does not exist is also tried as a folder, and in
 * Unicode's composed and decomposed forms.  folder_release is due after a failure too. */
int folder_resolve(struct folders *f, const char *address, unsigned flags, struct folder_place *place, struct dsdn_error *error);
/* folder_choose_version makes a place from FOLDER_PATH stand for one version of its key, to read.  The ID outlives it. */
int folder_choose_version(struct folders *f, struct folder_place *place, const char *id, struct dsdn_error *error);
void folder_release(struct folder_place *place);
bool folder_is_public(const struct folder_place *place);
/* NOT_FOUND unless place->exists. */
int folder_check_exists(const struct folder_place *place, struct dsdn_error *error);

/* ---- listing (index.c) ---- */

struct folder_file {
    const char *name; /* below the folder; a folder's ends with a slash */
    uint64_t size;
    struct timespec time;
    uint32_t mode; /* type and permissions, as in st_mode */
    bool has_mode; /* otherwise the permissions are 0 */
    uint32_t ctime_hash : 24; /* of a local file's ctime and inode number, and never 0 there */
};

/* folder_list reports a key, or a folder's keys in their order.  Unless `recursive`, each subfolder is reported once, without an entry. */
typedef int folder_list_fn(void *self, const struct folder_file *file, const struct bucket_entry *entry, struct dsdn_error *error);
int folder_list(struct folders *f, const struct folder_place *place, bool recursive, folder_list_fn *each, void *self, struct dsdn_error *error);

/* ---- uploading (send.c) ---- */

struct folder_source {
    const char *path; /* a folder or a file.  A single source may be a pipe, or NULL: read `fd` to its end */
    const char *name; /* below the place; "": a folder's content goes directly there, and a file to the place's key */
    int fd;
};

/* How the bucket should be.  A missing one is created, and one that differs in being public is refused. */
struct folder_bucket {
    struct bucket_settings settings;
    unsigned which; /* BUCKET_SET_ENC, _COPIES and _ERASURE: what is changed in an existing one */
    bool exclusive; /* EXISTS if it has files and was not made for this folder on this machine */
};

int folder_send(struct folders *f, const struct folder_source *sources, uint32_t cnt, struct folder_place *place,
                const struct folder_bucket *bucket, struct dsdn_error *error);

/* Both uploads refuse to publish secrets, with USAGE.  folder_check_secrets only does that, for files and folders that will be
 * uploaded one after another. */
int folder_check_secrets(const struct dsdn_options *client, const struct folder_options *options, const char *const *paths, uint32_t cnt,
                         struct dsdn_error *error);

/* folder_send_bytes stores bytes under a name below the place. */
int folder_send_bytes(struct folders *f, struct dsdn_view bytes, const char *name, struct folder_place *place, const struct folder_bucket *bucket,
                      struct dsdn_error *error);

/* ---- downloading (receive.c, fetch.c) ---- */

/* folder_receive copies a folder's keys into a directory, which it creates.  It writes nothing outside it, and follows no link in it.
 * Each file appears complete or not at all. */
int folder_receive(struct folders *f, const struct folder_place *place, const char *path, struct dsdn_error *error);

/* folder_get copies a range of one key to a file, or with path NULL to `fd`.  len may reach beyond the end. */
int folder_get(struct folders *f, const struct folder_place *place, uint64_t offset, uint64_t len, const char *path, int fd,
               struct dsdn_error *error);

/* folder_get_bytes reads a range of one key into memory.  *bytes is for free(), and NULL after a failure. */
int folder_get_bytes(struct folders *f, const struct folder_place *place, uint64_t offset, uint64_t len, uint8_t **bytes, size_t *bytes_len,
                     struct dsdn_error *error);

/* ---- changing keys (edit.c) ---- */

/* folder_move renames a key or a folder within its bucket, and moves no bytes.  If `to` is an existing folder, the source goes into it.
 * A key also goes into a missing one that ends with a slash. */
int folder_move(struct folders *f, const struct folder_place *from, const struct folder_place *to, struct dsdn_error *error);
int folder_remove(struct folders *f, const struct folder_place *place, struct dsdn_error *error);
/* folder_share adds a reader to the whole bucket. */
int folder_share(struct folders *f, const struct folder_place *place, const uint8_t reader[32], struct dsdn_error *error);

/* ---- finishing (work.c) ---- */

/* folder_finish waits until the log has all writes, and counts the conflicts, including moves that lost. */
int folder_finish(struct folders *f, struct dsdn_error *error);
/* INCOMPLETE if a file was reported as failed, or if a backup or an upload that deletes has made no mirror. */
int folder_check_complete(const struct folders *f, struct dsdn_error *error);

#endif
