/* plan.h: decides what a copy between a folder and a bucket does (docs/reference/buckets.md). */
#ifndef DSDN_STORAGE_CLIENT_FOLDERS_PLAN_H
#define DSDN_STORAGE_CLIENT_FOLDERS_PLAN_H

#include "products/storage/client/folders/state.h"

struct folder_plan {
    struct folders *f;
    const struct folder_place *place;
    struct folder_items *from, *to; /* sorted */
    bool uploads;
    bool only_files;          /* the sources are files that the user has named, and there is no state */
    bool made_bucket;         /* the bucket was made for this folder */
    struct folder_tree *root; /* the local folder, if there is just one */
    struct folder_state state;

    struct folder_items from_unlisted, to_unlisted;
    uint64_t history_only; /* unknown versions that are replaced or deleted without a copy */
    bool is_behind;        /* a local file has lost to a newer one in the bucket */
};

/* ---- plan.c ---- */

/* folder_plan_init comes before the lists are filled. */
void folder_plan_init(struct folder_plan *plan, struct folders *f, const struct folder_place *place,
                      struct folder_items *from, struct folder_items *to);
/* It frees both lists too. */
void folder_plan_free(struct folder_plan *plan);
/* folder_plan_check_exclusions is folder_exclusions_check for the filled lists. */
int folder_plan_check_exclusions(const struct folder_plan *plan, struct dsdn_error *error);
/* folder_plan_make sets `todo`, `twin` and `set_aside` on both sides.  USAGE: it would delete because the
 * source is empty or not mounted. */
int folder_plan_make(struct folder_plan *plan, struct dsdn_error *error);
/* folder_plan_clashes_at: the destination keeps a folder with the name of this file, or the reverse. */
bool folder_plan_clashes_at(const struct folder_plan *plan, const struct folder_item *item);
/* folder_plan_clashes also checks the folders that a name is in. */
bool folder_plan_clashes(const struct folder_plan *plan, const char *name);

/* ---- deletions.c ---- */

/* Of the files with content in a folder.  An empty one may be a marker that a bare mount point has too. */
struct folder_overlap {
    uint64_t shared, missing;    /* stored ones whose name the source has, and lacks */
    uint64_t still_there, added; /* those of the source whose name is stored, and is not */
};

struct folder_overlap folder_overlap_of(const struct folder_items *source, const struct folder_items *stored, const char *folder);
/* For a folder that is no longer a mount point, and for a directory that was made anew. */
bool folder_seems_unmounted(struct folder_overlap overlap);
bool folder_seems_replaced(struct folder_overlap overlap);

int folder_plan_deletions(struct folder_plan *plan, struct dsdn_error *error);
/* folder_hold_deletions cancels the deletion of what a failed item of the source may contain, or may be under
 * a new name, and of the folders that will not be empty. */
int folder_hold_deletions(struct folder_plan *plan, struct dsdn_error *error);

/* ---- conflicts.c ---- */

/* folder_plan_conflicts changes the plan of a mirror so that it loses no version. */
int folder_plan_conflicts(struct folder_plan *plan, struct dsdn_error *error);
/* folder_warn_of_discards takes its place with --force, which may have been given for another reason. */
void folder_warn_of_discards(const struct folder_plan *plan);

/* ---- checksum.c.  A file that cannot be read counts as different; these fail only if the host does ---- */

/* folder_same_content compares a local file with the entry of its name. */
int folder_same_content(const struct folder_plan *plan, const struct folder_item *local, bool *same,
                        struct dsdn_error *error);
/* folder_hash_item sets the `content` of a local file, or zeroes it. */
int folder_hash_item(struct folders *f, struct folder_item *local, struct dsdn_error *error);
/* folder_begins_with: the first bytes of the open file are the entry's content. */
int folder_begins_with(struct folders *f, int fd, const struct bucket_entry *entry, bool *same,
                       struct dsdn_error *error);

/* ---- aside.c ---- */

/* Starts zeroed. */
struct folder_aside {
    char run[48]; /* this download's folder in FOLDER_ASIDE */
};

/* folder_set_aside is called just before a local file is replaced or deleted, with its tree in the file's
 * directory.  It moves the file into FOLDER_ASIDE if the plan says so, or if it has changed since the scan.
 */
int folder_set_aside(struct folders *f, struct folder_aside *aside, struct folder_item *local,
                     struct dsdn_error *error);

#endif
