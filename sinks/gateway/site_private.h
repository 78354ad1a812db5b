/* site_private.h: site.c admits requests and reads buckets; site_answer.c decides what is served, and with which headers. */
#ifndef DSDN_SINKS_GATEWAY_SITE_PRIVATE_H
#define DSDN_SINKS_GATEWAY_SITE_PRIVATE_H

#include "sinks/buckets/stream.h"
#include "sinks/gateway/http.h"
#include "sinks/gateway/site.h"

enum site_refusal {
    SITE_NO_SITE,
    SITE_NO_FILE,
    SITE_IS_DENIED,
    SITE_IS_UNLAWFUL,
    SITE_CHANGED,
    SITE_RANGE,
    SITE_RATE,
    SITE_BUSY,
    SITE_DAMAGED,
    SITE_COSTLY,
    SITE_NO_HOLDER,
    SITE_SLOW,
};

struct site_answer {
    struct dsdn_gateway_answer http;
    uint64_t from;  /* the first byte of the body in the entry */
    char *location; /* for free() */
    char tag[BUCKET_ETAG_CAP + 2], type[DSDN_HTTP_TYPE_MAX], range[80], retry[12];
};

/* These set the answer anew.  retry_s 0: the usual time for that refusal. */
void site_refuse(struct site_answer *a, enum site_refusal why, uint32_t retry_s);
/* To the folder whose name is the last segment of `path`. */
void site_redirect(struct site_answer *a, const char *path, const char *query);
/* With an entry, which outlives the answer.  missing: it stands in for a file that does not exist. */
void site_describe(struct site_answer *a, const struct site_ask *ask, const struct bucket_entry *entry, bool missing);

bool site_serves_key(const char *key);
bool site_serves_entry(const struct bucket_entry *entry);

#endif
