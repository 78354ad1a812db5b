/* bucket_report.h: what `dsdn bucket` prints: `label: value` lines for people, or one JSON object a line. */
#ifndef DSDN_CLIENT_BUCKET_REPORT_H
#define DSDN_CLIENT_BUCKET_REPORT_H

#include "client/space.h"

enum { BUCKET_ADDRESS_CAP = 7 + 64 + 1 + 64 + 1 };

/* client_bucket_address writes dsdn://OWNER/HEAD, by which others name a bucket. */
const char *client_bucket_address(const struct bucket_id *id, char out[BUCKET_ADDRESS_CAP]);

/* One line for each bucket. */
int client_buckets_report(struct client_space *s, FILE *out, bool json, struct dsdn_error *error);
int client_bucket_report(struct client_space *s, struct bucket *bucket, FILE *out, bool json, struct dsdn_error *error);
int client_space_report(struct client_space *s, FILE *out, bool json, struct dsdn_error *error);

#endif
