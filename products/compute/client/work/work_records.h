/* work_records.h: what a home notes about a workload before it submits it, in order to judge the result
 * later.
 *
 * A record is the file FOLDER/KEY in the home.  It is written once, and lasts as long as the workload. */
#ifndef DSDN_CLIENT_WORK_RECORDS_H
#define DSDN_CLIENT_WORK_RECORDS_H

#include "log/base.h"
#include "log/error.h"

struct dsdn_state;

struct work_record {
    const char *home, *folder;
    const uint8_t *workload; /* 32 bytes */
};

bool client_work_record_exists(struct work_record record);

/* client_work_record_write is durable when it returns.  It also removes the folder's expired records. */
int client_work_record_write(struct work_record record, const struct dsdn_state *s, struct dsdn_view bytes,
                             struct dsdn_error *error);

/* client_work_record_read fails with NOT_FOUND if the home has no such record. */
int client_work_record_read(struct work_record record, void *bytes, size_t cap, size_t *len,
                            struct dsdn_error *error);

/* client_work_home_mark is the same for all runs of a home, and differs from that of another home or host.
 * Call it while the home is locked for writing. */
int client_work_home_mark(const char *home, uint8_t mark[32], struct dsdn_error *error);

#endif
