/* site_private.h: site.c admits requests and reads buckets; site_answer.c decides what is served, and with which headers. */
#ifndef DSDN_STORAGE_GATEWAY_SITE_PRIVATE_H
#define DSDN_STORAGE_GATEWAY_SITE_PRIVATE_H

#include "products/storage/buckets/stream.h"
#include "net/server/file_headers.h"
#include "products/storage/gateway/site.h"
#include "products/storage/gateway/site_path.h"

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
    SITE_NEEDS_KEY,
};

enum { SITE_TAG_CAP = BUCKET_ETAG_CAP + sizeof "W/\"-gzip\"" };

struct site_answer {
    struct dsdn_gateway_answer http;
    uint64_t from;  /* the first byte of the body in the entry */
    char *location; /* for free() */
    char tag[SITE_TAG_CAP], type[DSDN_HTTP_TYPE_MAX], range[80], retry[12];
};

/* These set the answer anew.  retry_s 0: the usual time for that refusal. */
void site_refuse(struct site_answer *a, enum site_refusal why, uint32_t retry_s);
/* To `path` with a final slash, or without the one that it has. */
void site_redirect(struct site_answer *a, const char *path, const char *query);
/* With an entry, which outlives the answer.  gzip_len: of the compressed body; 0: the file is sent as it is. */
void site_describe(struct site_answer *a, const struct site_ask *ask, const struct bucket_entry *entry, enum site_candidate candidate,
                   size_t gzip_len);
bool site_wants_gzip(const struct site_ask *ask, const struct bucket_entry *entry);

bool site_serves_key(const char *key);
bool site_serves_entry(const struct bucket_entry *entry);

#endif
