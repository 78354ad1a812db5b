/* run.h: one backup, from a command line or a plan to a snapshot.
 *
 *     backup_prepare(&job, error);    decides what to do, and changes nothing
 *     backup_run(&job, error);        repairs the bucket, stores each path, and takes the snapshot
 *     backup_job_free(&job);
 *
 * A file or path that fails is an event of `f` and a gap in the record, and stops nothing else. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_RUN_H
#define DSDN_STORAGE_CLIENT_BACKUP_RUN_H

#include "products/storage/client/backup/home.h"
#include "products/storage/client/backup/restic.h"
#include "products/storage/buckets/history.h"

enum backup_kind {
    BACKUP_ONCE,    /* what the request says; the plan stays as it is */
    BACKUP_EDIT,    /* the plan, which the request changes */
    BACKUP_PLANNED, /* the plan of the home */
};

/* The caller sets the first group and zeroes the rest. */
struct backup_job {
    enum backup_kind kind;
    const struct backup_request *request;
    struct backup_home *home; /* loaded */
    struct folders *f;
    struct folder_place *top; /* the whole bucket, which need not exist yet */
    const struct folder_bucket *bucket;
    const struct restic_host *restic;
    void *self;
    uint64_t (*now_ms)(void *self);
    /* Pays for a locked snapshot, and returns once the log holds it. */
    int (*lock)(void *self, const char *snapshot, uint64_t seconds, struct dsdn_error *error);

    struct backup_plan run;      /* what this backup does */
    struct backup_record record; /* with the plan that it publishes */
    struct word_list dropped;    /* the paths of plans and results that --drop has named */
    int list_fd;                 /* holds patterns that have no file, if list_path is set */
    char list_path[32];
    char snapshot[BUCKET_SNAPSHOT_NAME_MAX + 1]; /* "": none was taken */
    const char *lacking;                         /* a path for which the snapshot is incomplete, or NULL */
    const char *disputed;                        /* a path of this run that has two writers, or NULL */
    uint64_t expired;
};

/* It also sets the options of `f`, which are then valid until backup_job_free. */
int backup_prepare(struct backup_job *job, struct dsdn_error *error);
int backup_run(struct backup_job *job, struct dsdn_error *error);
/* After backup_run.  INCOMPLETE: the run has stored a path that another machine stores too. */
int backup_check_writer(const struct backup_job *job, struct dsdn_error *error);
void backup_job_free(struct backup_job *job);

/* For backup_run: takes the record that another machine has written meanwhile. */
int backup_prepare_again(struct backup_job *job, struct dsdn_error *error);
/* For backup_run.  With restic it changes only the record, which restic_forget follows. */
int backup_remove_dropped(struct backup_job *job, struct dsdn_error *error);
/* With --force, it makes room for a path that has become a file. */
int backup_remove_replaced(const struct backup_job *j, struct backup_result *result,
                           struct dsdn_error *error);

#endif
