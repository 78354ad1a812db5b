/* record.h: what a snapshot says about itself: the plan, and the result of each path
 * (docs/formats/backup.md).
 *
 * The record is one internal entry of the bucket, written just before the snapshot, so a lock covers it. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_RECORD_H
#define DSDN_STORAGE_CLIENT_BACKUP_RECORD_H

#include "products/storage/client/backup/plan.h"
#include "products/storage/client/folders/folders.h"
#include "log/json.h"

enum { BACKUP_RECORD_MAX = 6 << 20, BACKUP_RESULTS_MAX = 4096 };

/* How a run relates to the one before it.  The numbers are stored. */
enum backup_arrival {
    BACKUP_ARRIVAL_UNKNOWN, /* it is the first, or has a new home for the same directory */
    BACKUP_ARRIVAL_STAYED,  /* the same home has made both */
    BACKUP_ARRIVAL_COPIED,  /* the home and the directory are new, but some files are unchanged */
    BACKUP_ARRIVAL_REMADE   /* all files are new too */
};

/* Of the last run that had this path. */
struct backup_result {
    char *path;
    uint64_t time_ms;
    uint64_t digest; /* of its entries (stock.h) */
    uint64_t gap_cnt;
    struct word_list gaps;    /* for the first of them, the path and then the reason */
    struct word_list db_gaps; /* for each database among them: its folder, and the snapshot before, or "" */
    bool altered;             /* its entries are no longer what a run of the plan has left */

    /* What the scan of the path has found (scan.h).  Release 0.3.0 did not record it. */
    bool has_survey;
    bool forced;               /* --force has overridden a guard */
    uint64_t files, bytes;     /* of regular files */
    uint64_t patterns;         /* the digest of those of its run (patterns.h) */
    uint64_t identity;         /* backup_place_identity */
    char *disk;                /* the mount point that it is on; NULL for a file */
    struct word_list mounts;   /* the mount points in it that have files */
    struct word_list overlays; /* such mount points that may be a container's (containers.h), listed apart */
    struct word_list left_out; /* folders whose content is not stored, although no pattern excludes it */
    struct word_list told;     /* hashes of the warnings that need no repeating (omissions.c) */

    /* Who has stored it (writer.h).  Release 0.4.0 did not record that. */
    uint64_t run, writer; /* the number of the run, and the identity of its home */
    uint64_t begun_ms;    /* the start of the scan, by the clock of the machine's files */
    uint64_t arrival;     /* enum backup_arrival */
    char *host;           /* for messages only */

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
    size_t result_cnt, result_cap;
    struct word_list disputes; /* dispute.h */
    uint64_t settled;          /* the generation at which --force has last ended one */
    /* With restic: the digest of the packs and snapshots in that generation.  0: the repository is in doubt.
     */
    uint64_t packs, packs_generation;
    struct bucket_version version; /* of its entry; not in the text */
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
/* One transaction writes the record and deletes the keys, which may be NULL.  It loses in the log unless the
 * bucket's record still has record->version, which then names the new one. */
int backup_record_replace(struct folders *f, struct bucket *bucket, struct backup_record *record,
                          const struct word_list *deleted, struct dsdn_error *error);

#endif
