/* doctor.h: what `doctor` found out, line by line. */
#ifndef DSDN_AUDIT_DOCTOR_H
#define DSDN_AUDIT_DOCTOR_H

#include "products/audit/derive/celestia.h"

#include "adapters/celestia/rpc.h"

#define DOCTOR_ROWS_MAX 48u

enum doctor_status { DOCTOR_FINE, DOCTOR_NOTE, DOCTOR_WARNING, DOCTOR_FALSE, DOCTOR_UNREACHABLE };

struct doctor_row {
    const char *name;
    enum doctor_status status;
    char text[400];
};

struct doctor {
    struct celestia node;
    struct dsdn_rpc *rpc;
    struct dsdn_endpoint endpoint;
    struct doctor_row rows[DOCTOR_ROWS_MAX];
    uint32_t row_cnt;
    uint64_t head, tail;
    int64_t head_seconds;
    char head_hash[65];
    bool has_tail;
    bool may_write; /* says the token */
};

/* doctor_examine asks the node of an open endpoint, and looks around, for all rows. */
void doctor_examine(struct doctor *d);

/* ---- for the checks ---- */

/* Adds a row. */
void doctor_say(struct doctor *d, const char *name, enum doctor_status status, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* In whole seconds.  False if the node does not give the header. */
bool doctor_header_time(void *doctor, uint64_t height, uint64_t *time_ms);

struct doctor_reading {
    uint64_t first, last;
    uint64_t limit_ms; /* for all of them; 0: half a minute for each */
    uint64_t took_ms;
    struct dsdn_endpoint_metrics metrics;
};

/* Reads heights as a follower would, except that the node's first header is taken on trust. */
int doctor_read(struct doctor *d, struct doctor_reading *reading, struct dsdn_error *error);

void doctor_estimate_pace(struct doctor *d);
void doctor_estimate_audit(struct doctor *d);

#endif
