/* earlier.h: the archive that `record` continues, and what is kept beside it so that a run need not read all of it.
 *
 * STATE.ckp is a checkpoint of the newest final batch, and STATE.memo the archive's memo (log/archive.h).  Each is used only if it fits
 * the archive, so losing either costs only time. */
#ifndef DSDN_AUDIT_RECORD_EARLIER_H
#define DSDN_AUDIT_RECORD_EARLIER_H

#include "adapters/celestia/verify/proof.h"
#include "products/audit/heights/stream.h"
#include "log/archive.h"
#include "log/genesis.h"
#include "statemachine/engine.h"
#include "views/output.h"

enum { EARLIER_TRUSTED_CAP = 65 + OUTPUT_PATH_MAX + 32 };

struct earlier {
    const char *path;
    struct dsdn_source *archive; /* NULL: there is none */
    struct dsdn_genesis genesis;
    struct proof_stream *proofs;
    uint64_t next; /* the height that `proofs` gives; 0: not known */
    struct dsdn_height_blobs blobs;
};

/* earlier_open fills a zeroed struct, which must be closed after a failure too.  flags: of dsdn_archive_open. */
int earlier_open(struct earlier *e, const char *path, unsigned flags, struct dsdn_error *error);
/* It leaves the struct zeroed. */
void earlier_close(struct earlier *e);

/* Gives a height that is proved against its own header.  NOT_FOUND: the archive ends below it.  INCOMPLETE: it lacks only this one. */
int earlier_height(struct earlier *e, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error);
int earlier_batch_hash(struct earlier *e, uint64_t sequence, uint8_t hash[32], struct dsdn_error *error);

/* ---- the state ---- */

/* Writes ROOT:FILE for feed_follow.  False: there is no checkpoint of one of the archive's first `batches` batches. */
bool earlier_find_checkpoint(struct earlier *e, const char *state, uint64_t batches, char trusted[EARLIER_TRUSTED_CAP]);
bool earlier_find_memo(const char *state, struct dsdn_archive_memo *memo);

int earlier_save_memo(const char *state, const struct dsdn_archive_memo *memo, struct dsdn_error *error);
int earlier_save_checkpoint(const char *state, struct dsdn_engine *engine, const struct dsdn_genesis *genesis, struct dsdn_error *error);

#endif
