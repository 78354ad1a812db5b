/* log_output.h: writes a log as an archive or a log directory, under the rules of views/output.h. */
#ifndef DSDN_AUDIT_LOG_OUTPUT_H
#define DSDN_AUDIT_LOG_OUTPUT_H

#include "products/audit/options.h"
#include "products/audit/copies/spool.h"
#include "products/audit/progress.h"
#include "log/archive.h"
#include "log/genesis.h"
#include "log/store.h"
#include "views/output.h"

/* Where a log that does not begin at genesis begins. */
struct log_start {
    uint64_t sequence, event;
    uint8_t prev[32]; /* hash of batch sequence - 1 */
};

struct log_output {
    const struct audit_options *options;
    struct dsdn_archive_writer *archive;
    struct dsdn_store *store;
    struct spool spool; /* of an archive that goes to a stream; it cannot be resumed */
    bool made; /* a log directory, by this process */
    char path[OUTPUT_PATH_MAX], part[OUTPUT_PATH_MAX];
    uint64_t unsynced; /* bytes since the last sync of a store */
    uint64_t batches, events, bytes;
    struct dsdn_archive_memo memo; /* of an archive, once it is closed whole */
    uint64_t next; /* sequence of the next batch */
    struct progress progress; /* of log_output_make, in events */
};

/* log_output_is_directory says whether a name means a log directory: it ends in / or is a directory. */
bool log_output_is_directory(const char *path);

/* log_output_open starts the log that options->output names.  It is written to path.partial and gets its name at the end; a log directory
 * that exists and is not empty is never replaced.  resume: go on with path.partial; out->next then tells with
 * which batch. */
int log_output_open(struct log_output *out, const struct audit_options *options, const struct dsdn_genesis *genesis,
                    const struct log_start *start, bool force, bool resume, struct dsdn_error *error);
/* log_output_batch adds the next batch, with what certifies a takeover (struct dsdn_record). */
int log_output_batch(struct log_output *out, struct dsdn_view certificate, const uint8_t *batch, size_t len,
                     uint64_t sequence, uint32_t events, struct dsdn_error *error);
/* log_output_close ends it: whole when rc is 0; otherwise it is removed, unless keep_partial (an archive that
 * can be resumed). */
int log_output_close(struct log_output *out, int rc, bool keep_partial, struct dsdn_error *error);

/* In place of these two, for `generate` and `import`: they also show the progress, and say what was written. */
int log_output_make(struct log_output *out, struct dsdn_view batch, uint64_t sequence, uint32_t events, struct dsdn_error *error);
int log_output_made(struct log_output *out, int rc, struct dsdn_error *error);

#endif
