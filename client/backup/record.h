/* record.h: what a snapshot says about itself: the plan, and the result of each path
 * (docs/formats/backup.md).
 *
 * The record is one internal entry of the bucket, written just before the snapshot, so a lock covers it. */
#ifndef DSDN_CLIENT_BACKUP_RECORD_H
#define DSDN_CLIENT_BACKUP_RECORD_H

#include "client/backup/plan.h"
#include "client/folders/folders.h"
#include "log/json.h"

enum { BACKUP_RECORD_MAX = 6 << 20, BACKUP_RESULTS_MAX = 4096 };

/* Of the last run that had this path. */
struct backup_result {
    char *path;
    uint64_t time_ms;
    uint64_t digest; /* of its entries (stock.h) */
    uint64_t gap_cnt;
    struct word_list gaps; /* for the first of them, the path and then the reason */
    bool altered;          /* its entries are no longer what a run of the plan has left */

    /* What the scan of the path has found (scan.h).  Release 0.3.0 did not record it. */
    bool has_survey;
    bool forced;               /* --force has overridden a guard */
    uint64_t files, bytes;     /* of regular files */
    uint64_t patterns;         /* the digest of those of its run (patterns.h) */
    uint64_t identity;         /* folder_tree_identity */
    char *disk;                /* the mount point that it is on; NULL for a file */
    struct word_list mounts;   /* the mount points in it that have files */
    struct word_list left_out; /* folders whose content is not stored, although no pattern excludes it */
    struct word_list told;     /* hashes of the warnings that need no repeating (omissions.c) */

    /* For restic. */
    bool has_files;
    char *tree, *databases; /* IDs of its snapshots, or NULL */
    struct word_list
        kept; /* for each part that keeps its last copy: its path, `tree`, and `databases` or "" */
};

/* It owns its strings, and starts zeroed. */
struct backup_record {
    char *snapshot;    /* that it was written for, or NULL */
    char *home;        /* of the run that wrote it, or NULL */
    bool expects_lock; /* an earlier backup was locked, and no later one had --no-lock */
    bool restic;       /* the bucket is a repository of restic */
    struct backup_plan plan;
    struct backup_result *results; /* oldest first; none is in the path of a later one */
    size_t result_cnt;
    uint64_t generation; /* of the commit that brought it; not in the text */
};

void backup_record_free(struct backup_record *record);
void backup_result_free(struct backup_result *result);
/* The record takes over *result, also after a failure. */
int backup_record_add(struct backup_record *record, struct backup_result *result, struct dsdn_error *error);
void backup_record_remove(struct backup_record *record, size_t at);
/* The newest result that covers a path, or NULL. */
const struct backup_result *backup_record_find(const struct backup_record *record, const char *path);
/* The results that make up a path: that one, and then the later ones inside it.  NULL begins and ends. */
const struct backup_result *backup_record_next(const struct backup_record *record, const char *path,
                                               const struct backup_result *previous);
/* Why the record does not vouch for a path, or NULL. */
const char *backup_record_fault(const struct backup_record *record, const char *path);

void backup_record_encode(const struct backup_record *record, struct dsdn_text *text);
/* MALFORMED; the record is then empty. */
int backup_record_decode(const char *text, struct backup_record *record, struct dsdn_error *error);

/* The record is empty if the bucket has none, or is NULL. */
int backup_record_read(struct folders *f, struct bucket *bucket, struct backup_record *record,
                       struct dsdn_error *error);
/* False for a snapshot that was taken by hand or by release 0.2.0, which may hold the record of an earlier
 * one. */
bool backup_record_is_of(const struct backup_record *record, const char *snapshot);
int backup_record_write(struct folders *f, struct bucket *bucket, const struct backup_record *record,
                        struct dsdn_error *error);

#endif
