/* recorder.h: puts consecutive heights into an archive, with the steps that let an audit verify them from the first one.
 *
 * Steps may arrive inside proofs or beside them.  Where every height has one, few are kept: one in 256 heights or an hour, two around a
 * change of the validator set, and the last.  Each is verified from the one before, as an audit will. */
#ifndef DSDN_ADAPTERS_CELESTIA_RECORDER_H
#define DSDN_ADAPTERS_CELESTIA_RECORDER_H

#include "log/archive.h"
#include "log/batch.h"
#include "log/da.h"

struct dsdn_recorder;

struct dsdn_recorder_status {
    struct dsdn_origin last;   /* the newest header that was given; height 0: none */
    struct dsdn_origin proven; /* the newest one in the archive that is a step too */
    uint64_t step;             /* height of the newest step, which may lie above both */
};

int dsdn_recorder_new(const uint8_t genesis[32], struct dsdn_recorder **out, struct dsdn_error *error);
void dsdn_recorder_free(struct dsdn_recorder *r);
const struct dsdn_recorder_status *dsdn_recorder_status(const struct dsdn_recorder *r);

/* dsdn_recorder_recall takes the next of the heights that the archive has already; the first may be any.  CHAIN: it does not follow the
 * one before.  Also the errors of a false step. */
int dsdn_recorder_recall(struct dsdn_recorder *r, const struct dsdn_da_height *height, struct dsdn_error *error);

/* dsdn_recorder_add takes a new height.  Its proof is written by the next call, or by dsdn_recorder_end.  As above, and as
 * dsdn_height_keep. */
int dsdn_recorder_add(struct dsdn_recorder *r, struct dsdn_archive_writer *to, const struct dsdn_da_height *height, struct dsdn_error *error);
int dsdn_recorder_end(struct dsdn_recorder *r, struct dsdn_archive_writer *to, struct dsdn_error *error);

#endif
