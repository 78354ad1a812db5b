/* check.h: finds the snapshot that fulfils the plan.  `backup --check` and `restore` both choose it here. */
#ifndef DSDN_CLIENT_BACKUP_CHECK_H
#define DSDN_CLIENT_BACKUP_CHECK_H

#include "client/backup/home.h"
#include "client/backup/record.h"
#include "sinks/buckets/history.h"

/* The caller sets the first group and zeroes the rest. */
struct backup_choice {
    struct folders *f;
    const struct folder_place *top; /* the whole bucket, as it is now */
    const struct backup_home *home; /* loaded */
    uint32_t space;                 /* the number of the one that has the bucket, for messages */
    uint64_t now_ms;

    struct backup_plan plan;
    struct bucket_history history;
    const struct bucket_snapshot *snapshot; /* NULL: none is open */
    struct folder_place state;              /* the whole bucket in that snapshot */
    struct backup_record record;
    uint64_t locked_ms; /* 0: the log holds no lock for it */
    uint64_t sampled;   /* packs */
};

/* INCOMPLETE, with the reason: no snapshot fulfils the plan, or its bytes are not all there.  The snapshot
 * that the reason is about may then be open. */
int backup_check(struct backup_choice *c, struct dsdn_error *error);
/* The one that backup_check takes.  If none fulfils the plan, it is the newest. */
int backup_choose(struct backup_choice *c, struct dsdn_error *error);
/* The one of that name, or with NULL the last one until that time.  NOT_FOUND. */
int backup_choose_at(struct backup_choice *c, const char *name, uint64_t time_ms, struct dsdn_error *error);
void backup_choice_free(struct backup_choice *c);

#endif
