/* restic.h: has restic keep a repository at the top of a bucket (docs/reference/backups.md#with-restic).
 *
 * restic runs as a child, and reaches the bucket through an S3 server in this process.  Each path is one
 * snapshot of restic, and the copies of its busy SQLite databases are a second one.  The record names both.
 */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_RESTIC_H
#define DSDN_STORAGE_CLIENT_BACKUP_RESTIC_H

#include "products/storage/client/backup/record.h"
#include "client/dsdn.h"
#include "client/program_json.h"

/* The S3 server, which belongs to a higher layer. */
struct restic_host {
    const struct dsdn_options *client;
    void *self;
    /* It adds the variables with which restic finds the bucket and may use it. */
    int (*open)(void *self, struct bucket *bucket, bool writes, struct word_list *variables,
                struct dsdn_error *error);
    /* Serves for a moment.  *received: the bytes of all uploads so far. */
    int (*turn)(void *self, uint64_t *received, struct dsdn_error *error);
    void (*close)(void *self);
    /* From now on, the open server deletes no key for which `postpones` returns true.  NULL ends that. */
    void (*postpone)(void *self, bool (*postpones)(void *postponer, const char *key), void *postponer);
};

struct backup_scan;
struct folder_items;

/* Takes long output while restic runs, and removes what it has used.  An error ends restic. */
struct restic_drain {
    void *self;
    int (*take)(void *self, struct dsdn_text *output, struct dsdn_error *error);
};

/* The caller sets the first group and zeroes the rest. */
struct restic {
    const struct restic_host *host;
    struct folders *f;
    struct folder_place *top;

    bool is_intact;      /* the repository is as the last backup has left it */
    bool was_damaged;    /* it was, but its index named a pack that does not exist */
    const char *routine; /* messages of restic that begin so are expected, and not shown; may be NULL */
    bool has_failed_to_forget;
    struct word_list deletions; /* the keys that restic_forget wants deleted, in order; for word_list_free */
    bool is_open, writes;
    struct word_list variables;
    uint64_t paid_bytes;
    char dir[PATH_MAX / 2];            /* in the home, for the cache and for temporary files */
    struct dsdn_text output, messages; /* of the last command */
    int status;                        /* likewise */
    struct restic_drain drain;         /* may be zero */
    size_t undrained_len;
};

/* ---- restic.c ---- */

/* NOT_FOUND names the package. */
int restic_check_installed(const struct restic_host *host, struct dsdn_error *error);
/* The repository's password follows from the key of the space, so there is no further secret to keep. */
void restic_add_password(const struct dsdn_sign_key *key, const char *bucket, struct word_list *variables);
int restic_open(struct restic *r, bool writes, struct dsdn_error *error);
/* Also for one that was not opened. */
void restic_close(struct restic *r);
/* Runs restic in `folder`; NULL ends the arguments.  IO: its status is not 0; otherwise its messages become
 * warnings.  A failure of the host sets f->stopped. */
int restic_run(struct restic *r, const char *folder, const char *const *arguments, struct dsdn_error *error);
/* The same for a caller that reports all of r->messages itself. */
int restic_run_silently(struct restic *r, const char *folder, const char *const *arguments,
                        struct dsdn_error *error);
/* Writes a pattern that matches just this text; `in_file`: for a line of --exclude-file. */
void restic_put_literal(struct dsdn_text *t, const char *text, bool in_file);

/* ---- restic_repository.c ---- */

/* USAGE: the bucket has files, so it cannot become a repository. */
int restic_check_empty(struct folders *f, const struct folder_place *top, struct dsdn_error *error);
/* Compares the bucket with the record, and marks the results as altered if they may have lost data. */
int restic_take_stock(struct restic *r, struct backup_record *record, struct dsdn_error *error);
/* Gives the record the digests that the repository will have after r->deletions. */
int restic_describe(const struct restic *r, struct backup_record *record, struct dsdn_error *error);
/* For an open repository.  INCOMPLETE: its index names a pack that the bucket lacks. */
int restic_check_index(struct restic *r, struct dsdn_error *error);
/* After restic_take_stock, this creates or repairs the bucket and the repository, and opens it for writing.
 * EXISTS: another machine has created it at the same time. */
int restic_begin(struct restic *r, const struct folder_bucket *bucket, struct backup_record *record,
                 struct dsdn_error *error);

/* ---- restic_parts.c ---- */

/* A path, and the snapshots that it comes from.  It borrows its strings. */
struct restic_part {
    const char *path, *tree, *databases;
    bool is_whole; /* they have nothing outside the path */
    bool exists;   /* after restic_list_parts; false: they do not have it */
};

/* Of two that overlap, the inner one comes later, and counts. */
struct restic_parts {
    struct restic_part *items; /* for free(), also after a failure */
    size_t cnt, cap;
};

int restic_parts(const struct backup_record *record, const char *path, struct restic_parts *parts,
                 struct dsdn_error *error);
/* Makes a new result refer to what the record has of a path. */
int restic_keep_last_copy(const struct backup_record *record, const char *path, struct backup_result *result,
                          struct dsdn_error *error);

/* These two add what a restore of the path gives, sorted, with names below it.  A file has the name "". After
 * IO or MALFORMED, the list has what could be read. */
int restic_list(struct restic *r, const struct backup_record *record, const char *path,
                struct folder_items *list, struct dsdn_error *error);
int restic_list_parts(struct restic *r, const struct restic_parts *parts, const char *path,
                      struct folder_items *list, struct dsdn_error *error);

#define RESTIC_REPLACEMENT                                                                                   \
    PROGRAM_JSON_REPLACEMENT /* stands in restic's JSON for each byte that is not UTF-8 */
enum { RESTIC_NAME_CAP = 3 * PATH_MAX };
/* A local name as such a list has it. */
const char *restic_listed_name(const char *name, char listed[RESTIC_NAME_CAP]);

/* ---- restic_backup.c ---- */

/* Stores what the scan has listed, and sets the snapshots of its result. */
int restic_back_up(struct backup_scan *scan, struct dsdn_error *error);

/* ---- restic_forget.c ---- */

#define RESTIC_FILES     "files"
#define RESTIC_DATABASES "databases"
enum { RESTIC_TAG_CAP = 48 };

/* A tag has a hash of the path, because it may not hold every character.  `kind` is one of the two above. */
const char *restic_tag_option(const char *path, const char *kind, char option[RESTIC_TAG_CAP]);
/* It deletes nothing, but fills r->deletions.  If restic fails, that is a warning. */
int restic_forget(struct restic *r, const struct backup_record *record, const struct backup_plan *run,
                  const struct word_list *dropped, struct dsdn_error *error);

/* ---- restic_restore.c ---- */

/* Gives `target` the content of the folder `path`.  NOT_FOUND: the backup does not have it.  USAGE: it is a
 * file. */
int restic_restore(struct restic *r, const struct backup_record *record, const char *path, const char *target,
                   struct dsdn_error *error);

#endif
