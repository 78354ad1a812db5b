/* choice.h: finds the snapshot that fulfils the plan.  `backup --check` and `restore` both choose it here.
 *
 * A locked snapshot is read from its seal, as after a theft, and has the log's dates.  Whoever has the
 * bucket's key can make its head say anything. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_CHOICE_H
#define DSDN_STORAGE_CLIENT_BACKUP_CHOICE_H

#include "products/storage/client/backup/home.h"
#include "products/storage/client/backup/record.h"
#include "products/storage/buckets/recover.h"

#define BACKUP_CLOCK_SKEW_MS (BACKUP_DAY_MS / 24)

/* An open snapshot.  It starts zeroed. */
struct backup_night {
    const char *name;          /* NULL: none is open */
    struct folder_place state; /* the whole bucket in it */
    struct backup_record record;
    uint64_t time_ms;
    uint64_t locked_ms; /* 0: it is not read from a seal */
};

/* The caller sets the first group and zeroes the rest. */
struct backup_choice {
    struct folders *f;
    const struct folder_place *top; /* the whole bucket, as it is now */
    const struct backup_home *home; /* loaded */
    uint32_t space;                 /* the number of the one that has the bucket, for messages */
    uint64_t now_ms;
    bool is_delegated;  /* an enrolled server writes the bucket, and we are its owner */
    uint64_t lock_s;    /* that is demanded besides the plan's */
    const char *wanted; /* the absolute path that backup_choose is for; NULL: all */

    struct backup_record published; /* of the head */
    struct backup_plan plan;
    struct bucket_history history;
    struct recovery seals;
    struct backup_night night; /* the chosen one */
    struct dsdn_error altered; /* after backup_choose: why its files are not what its run has stored */
};

/* backup_choice_begin reads the head, and the seals that are recent or from that time on. */
int backup_choice_begin(struct backup_choice *c, uint64_t from_ms, struct dsdn_error *error);
/* After that.  INCOMPLETE, with the reason: there is none.  The snapshot that the reason is about may then be
 * open. */
int backup_find_fulfilling(struct backup_choice *c, struct dsdn_error *error);

/* Both of those.  If none fulfils the plan, it takes the newest.  INCOMPLETE: two machines have backed up the
 * wanted path, so the caller has to name a snapshot. */
int backup_choose(struct backup_choice *c, struct dsdn_error *error);
/* The one of that name, or with NULL the last one until that time.  NOT_FOUND. */
int backup_choose_at(struct backup_choice *c, const char *name, uint64_t time_ms, struct dsdn_error *error);
void backup_choice_free(struct backup_choice *c);

/* It closes the one that was open, and reads the seal if there is one.  Either of the two may be NULL. */
int backup_night_open(const struct backup_choice *c, const struct bucket_snapshot *snapshot,
                      const struct found_seal *seal, struct backup_night *night, struct dsdn_error *error);
void backup_night_close(struct backup_night *night);

/* A lock counts from its snapshot, which is sealed a little later.  This is the shortest that passes. */
uint64_t backup_least_lock_ms(uint64_t lock_s);

#endif
