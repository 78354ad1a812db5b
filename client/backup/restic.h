/* restic.h: has restic keep a repository at the top of a bucket (docs/reference/backups.md#with-restic).
 *
 * restic runs as a child, and reaches the bucket through an S3 server in this process.  Each path is one
 * snapshot of restic, and the copies of its busy SQLite databases are a second one.  The record names both.
 */
#ifndef DSDN_CLIENT_BACKUP_RESTIC_H
#define DSDN_CLIENT_BACKUP_RESTIC_H

#include "client/backup/record.h"
#include "client/dsdn.h"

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
};

/* The caller sets the first group and zeroes the rest. */
struct restic {
    const struct restic_host *host;
    struct folders *f;
    struct folder_place *top;
    bool is_intact; /* the repository is as the last backup has left it */

    bool is_open, writes;
    struct word_list variables;
    uint64_t paid_bytes;
    char dir[PATH_MAX / 2];            /* in the home, for the cache and for temporary files */
    struct dsdn_text output, messages; /* of the last command */
    int status;                        /* likewise */
};

/* ---- restic.c ---- */

/* NOT_FOUND names the package. */
int restic_check_installed(const struct restic_host *host, struct dsdn_error *error);
/* The repository's password follows from the key of the space, so there is no further secret to keep. */
void restic_add_password(const struct dsdn_sign_key *key, const char *bucket, struct word_list *variables);
int restic_open(struct restic *r, bool writes, struct dsdn_error *error);
/* Also for one that was not opened. */
void restic_close(struct restic *r);
/* Runs restic in `folder`; NULL ends the arguments.  IO: its status is not 0.  A failure of the host sets
 * f->stopped. */
int restic_run(struct restic *r, const char *folder, const char *const *arguments, struct dsdn_error *error);
/* Writes a pattern that matches just this text; `in_file`: for a line of --exclude-file. */
void restic_put_literal(struct dsdn_text *t, const char *text, bool in_file);

/* ---- restic_repository.c ---- */

/* USAGE: the bucket has files, so it cannot become a repository. */
int restic_check_empty(struct folders *f, const struct folder_place *top, struct dsdn_error *error);
/* Creates or repairs the bucket and the repository, and opens it for writing. */
int restic_begin(struct restic *r, const struct folder_bucket *bucket, struct backup_record *record,
                 struct dsdn_error *error);

/* ---- restic_backup.c ---- */

/* Stores result->path, and reports failures as folder_back_up does.  `earlier` covers that path, or is NULL.
 */
int restic_back_up(struct restic *r, const struct backup_result *earlier, struct backup_result *result,
                   struct dsdn_error *error);
/* Removes the old snapshots of the plan's paths.  If restic fails, that is a warning. */
int restic_forget(struct restic *r, const struct backup_plan *plan, struct dsdn_error *error);

/* ---- restic_restore.c ---- */

int restic_restore(struct restic *r, const struct backup_record *record, const char *target,
                   struct dsdn_error *error);

#endif
