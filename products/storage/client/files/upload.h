/* upload.h: the files of a workload, which are stored as public files. */
#ifndef DSDN_CLIENT_UPLOAD_H
#define DSDN_CLIENT_UPLOAD_H

#include "client/money/quote.h"

struct upload_file {
    const struct dsdn_put_options *put;
    uint8_t *object;    /* receives 32 bytes; may be NULL */
    const char *source; /* that an error names; may be NULL */
};

/* client_upload_for_workload stores files whose price the user has confirmed.  In the account of workloads they
 * share their batches.  It does not wait for a node that is unavailable. */
int client_upload_for_workload(struct dsdn *a, const struct upload_file *files, uint32_t cnt, struct dsdn_error *error);

/* client_upload_checked is dsdn_put_file for what has passed the check for secrets as a whole, such as a layer. */
int client_upload_checked(struct dsdn *a, const struct dsdn_put_options *put, uint8_t object[32], struct dsdn_error *error);

enum upload_extent { UPLOAD_NOTHING, UPLOAD_REST /* of a declared object */, UPLOAD_ALL };

/* client_upload_quote is client_quote_cut for prepared options and the file's bytes, less what an earlier
 * upload of them has paid for. */
int client_upload_quote(const struct dsdn *a, const struct dsdn_put_options *put, struct dsdn_view bytes,
                        struct quote *q, enum upload_extent *extent, struct dsdn_error *error);
/* These take the SHA-256 of the file.  client_upload_find: this home has stored it, with all its copies. */
int client_upload_quote_hashed(const struct dsdn *a, const struct dsdn_put_options *put, const uint8_t hash[32],
                               struct quote *q, enum upload_extent *extent, struct dsdn_error *error);
bool client_upload_find(const struct dsdn *a, const struct dsdn_put_options *put, const uint8_t hash[32], uint8_t object[32]);

#endif
