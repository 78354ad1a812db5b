/* standard.h: what the owner of a backup expects of it (docs/reference/backups.md#the-standard).  No I/O.
 *
 * A standard rises with every plan and size that the backup has had.  Only the functions named `accept` lower
 * it.  Patterns and omitted folders are kept as short hashes, under a key that the server does not know. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_STANDARD_H
#define DSDN_STORAGE_CLIENT_BACKUP_STANDARD_H

#include "products/storage/client/backup/record.h"

enum { STANDARD_MAX = 16 << 10 /* bytes when encoded */, STANDARD_KEY_LEN = 16 };

/* More is stronger.  Their order is stored. */
enum standard_term { TERM_LOCK_S, TERM_KEEP_S, TERM_RENT_S, TERM_COPIES, TERM_TIER, TERM_CNT };

struct backup_size {
    uint64_t files, bytes;
};

struct standard_folder {
    char *path;
    bool is_path;    /* of the plan; otherwise it is a mount point in one */
    bool has_survey; /* its omissions are known */
    bool has_peak;
    bool is_forced;     /* --force has overridden a guard, and that is not accepted */
    uint64_t forced_ms; /* the last time of that */
    struct backup_size peak;
    struct backup_size size; /* in the snapshot that was measured last; not stored */
};

struct standard_marks {
    uint32_t *items; /* ascending */
    size_t cnt, cap;
};

/* It starts zeroed. */
struct backup_standard {
    bool is_set, has_plan;
    uint8_t key[STANDARD_KEY_LEN];
    uint64_t seen_ms; /* it has risen with all snapshots until then */
    uint64_t terms[TERM_CNT];
    uint64_t stored_copies;          /* the fewest that any data of a snapshot had */
    struct standard_folder *folders; /* by path */
    size_t folder_cnt, folder_cap;
    struct standard_marks patterns, omissions; /* that are allowed */

    bool has_changed; /* enough to be stored again */
    bool failed;      /* something was lost for lack of memory */
};

/* How a backup was made at one time. */
struct backup_practice {
    const struct backup_plan *plan;
    const struct backup_record *record;
    const struct bucket_settings *settings;
    bool is_planned; /* otherwise `plan` describes the backups of the last 36 hours */
};

/* ---- standard.c ---- */

void standard_free(struct backup_standard *s);
/* The folder whose path is these bytes, or NULL. */
struct standard_folder *standard_find(const struct backup_standard *s, const char *path, size_t len);

/* The first practice sets the standard. */
void standard_raise(struct backup_standard *s, const struct backup_practice *p);
/* It adds a sentence for each thing that is below the standard. */
void standard_compare(const struct backup_standard *s, const struct backup_practice *p,
                      struct word_list *found);
/* For one who answers for the commands: this accepts their terms, patterns and added paths, but not what has
 * happened to the files.  The second also accepts that paths have left. */
void standard_accept_terms(struct backup_standard *s, const struct backup_practice *p);
void standard_accept_paths(struct backup_standard *s, const struct backup_practice *p);
void standard_accept(struct backup_standard *s, const struct backup_practice *p);

void standard_raise_peak(struct standard_folder *folder, struct backup_size size);
/* These two take each folder's `size`. */
void standard_compare_sizes(const struct backup_standard *s, struct word_list *found);
void standard_accept_sizes(struct backup_standard *s);

/* ---- standard_codec.c ---- */

void standard_encode(const struct backup_standard *s, struct dsdn_text *bytes);
/* No bytes give a standard that is not set.  So does a failure: MALFORMED. */
int standard_decode(struct dsdn_view bytes, struct backup_standard *s, struct dsdn_error *error);

#endif
