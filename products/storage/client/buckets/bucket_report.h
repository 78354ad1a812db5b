/* bucket_report.h: what `dsdn bucket` prints: `label: value` lines for people, and the same as members of an open JSON object. */
#ifndef DSDN_CLIENT_BUCKET_REPORT_H
#define DSDN_CLIENT_BUCKET_REPORT_H

#include "products/storage/client/buckets/space_writers.h"

enum { BUCKET_ADDRESS_CAP = 7 + 64 + 1 + 64 + 1 };

/* client_bucket_address writes dsdn://OWNER/HEAD, by which others name a bucket. */
const char *client_bucket_address(const struct bucket_id *id, char out[BUCKET_ADDRESS_CAP]);

/* client_bucket_cipher is "none", "aes" or "xchacha". */
const char *client_bucket_cipher(const struct bucket_settings *settings);

/* client_bucket_line prints a bucket's line in a list. */
void client_bucket_line(const struct report *r, const struct bucket *bucket);
int client_bucket_report(struct client_space *s, struct bucket *bucket, const struct writers_backlog *others,
                         FILE *out, struct dsdn_text *json, struct dsdn_error *error);
int client_space_report(struct client_space *s, const struct writers_backlog *others, FILE *out,
                        struct dsdn_text *json, struct dsdn_error *error);

#endif
