/* days.h: a folder of days (docs/formats/days.md), on a disk or a web server, and its mirrors. */
#ifndef DSDN_AUDIT_HEIGHTS_DAYS_H
#define DSDN_AUDIT_HEIGHTS_DAYS_H

#include "adapters/days/read/mirror.h"
#include "products/audit/heights/stream.h"
#include "products/audit/derive/source.h"

#define DAYS_LAG_MS (2 * UINT64_C(86400000)) /* a day appears when it is over, and takes time to be copied */

/* Whether a SOURCE argument is an http or https URL, or a folder with an index of days. */
bool days_named(const char *name);

/* --timeout, the signal to stop, and --quiet.  options must outlive the result. */
struct mirror_patience days_patience(const struct audit_options *options);

/* days_stream_open reads the indexes of the folder and of options->mirror, and fills *wanted with the genesis, which the caller frees: from --genesis, or
 * else from the first copy that answers.  options must outlive the stream.  `wanted` is NULL for a folder that has
 * been read before, and no warning about its index is then repeated. */
int days_stream_open(const char *name, const struct audit_options *options, struct dsdn_genesis *wanted, struct proof_stream **out,
                     struct dsdn_error *error);

/* days_stream_skip makes a new stream begin with a signed height at or below this one. */
void days_stream_skip(struct proof_stream *stream, uint64_t height);

/* The last height of the last day that is over by the end of this millisecond; 0: none is. */
uint64_t days_stream_last_by(const struct proof_stream *stream, uint64_t time_ms);

/* Follows the folder that in->name names, as one attempt of detour_open. */
int days_open(struct input *in, const struct audit_options *options, struct dsdn_error *error);

#endif
