/* run_private.h: what run.c and run_paths.c share. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_RUN_PRIVATE_H
#define DSDN_STORAGE_CLIENT_BACKUP_RUN_PRIVATE_H

#include "products/storage/client/backup/overlap.h"
#include "products/storage/client/backup/run.h"
#include "products/storage/client/backup/writer.h"
#include "products/storage/client/folders/backup.h"

/* A gap or a loss may have nothing to do with the attempt, so fewer are spent on those. */
enum { ATTEMPTS_MAX = 8, ATTEMPTS_FOR_GAPS = 3 };

struct running {
    struct backup_job *job;
    struct folder_bucket bucket; /* the job's, with the name of the spare if it uses one */
    struct backup_result result; /* of the path that is being stored */
    size_t gap_bytes;
    struct word_list real_paths;
    struct restic restic;
    struct backup_writer writer;
    unsigned attempt;
    uint64_t generation; /* of the head when this attempt took stock */
};

/* Whether another machine has committed during this attempt. */
static inline bool has_company(const struct running *r)
{
    return backup_head_has_moved(r->job->top, r->generation);
}

static inline bool touches(const struct word_list *paths, const char *path)
{
    for (size_t i = 0; i < paths->cnt; i++)
        if (folder_path_within(path, paths->items[i]) || folder_path_within(paths->items[i], path))
            return true;
    return false;
}

/* Removes what the nodes have lost, and marks the results whose entries have changed. */
int backup_take_stock(struct running *r, struct dsdn_error *error);
/* Stores each path, and puts its result into the record. */
int backup_store_paths(struct running *r, struct dsdn_error *error);

#endif
