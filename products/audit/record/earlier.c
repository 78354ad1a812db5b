#include "products/audit/record/earlier.h"

#include "adapters/celestia/verify/step.h"
#include "products/audit/heights/proof_source.h"
#include "statemachine/checkpoint.h"

#include <inttypes.h>
#include <stdlib.h>

#define CHECKPOINT_SUFFIX ".ckp"
#define MEMO_SUFFIX       ".memo"

enum { PATH_CAP = OUTPUT_PATH_MAX + 32 };

int earlier_open(struct earlier *e, const char *path, unsigned flags, struct dsdn_error *error)
{
    e->path = path;
    int rc = dsdn_archive_open(&dsdn_io_system, path, flags, &e->archive, error);
    if (!rc) rc = dsdn_genesis_decode(&e->genesis, e->archive->genesis.bytes, e->archive->genesis.len, error);
    return rc ? rc : archive_stream_open(e->archive, &e->proofs, error);
}

void earlier_close(struct earlier *e)
{
    proof_stream_close(e->proofs);
    dsdn_source_close(e->archive);
    dsdn_genesis_free(&e->genesis);
    dsdn_height_blobs_free(&e->blobs);
    *e = (struct earlier){.path = NULL};
}

int earlier_height(struct earlier *e, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error)
{
    struct stored_proof stored;
    struct dsdn_header_link link;
    int rc = e->next == height ? DSDN_OK : e->proofs->ops->seek(e->proofs, height, error);
    e->next = 0;
    if (!rc) rc = e->proofs->ops->next(e->proofs, &stored, error);
    if (rc) return rc;
    if (stored.height != height)
        return dsdn_fail_at(error, DSDN_E_INCOMPLETE, e->path, DSDN_NO_OFFSET, "the archive has no proof of height %" PRIu64, height);
    if (!dsdn_proof_link_read(stored.proof, &link) || link.height != height)
        return dsdn_fail_at(error, DSDN_E_MALFORMED, e->path, DSDN_NO_OFFSET, "the proof of height %" PRIu64 " cannot be parsed", height);
    dsdn_height_blobs_free(&e->blobs);
    rc = dsdn_celestia_proof_verify(stored.proof, e->genesis.event.da_namespace, link.hash, &e->blobs, error);
    if (rc) return dsdn_error_at(error, e->path, DSDN_NO_OFFSET), rc;
    *out = e->blobs.height;
    e->next = height + 1;
    return DSDN_OK;
}

int earlier_batch_hash(struct earlier *e, uint64_t sequence, uint8_t hash[32], struct dsdn_error *error)
{
    const struct dsdn_archive_info *info = dsdn_archive_info(e->archive);
    if (sequence + 1 == info->batches) return memcpy(hash, info->last, 32), DSDN_OK;
    return input_batch_hash(&(struct input){.source = e->archive}, sequence, hash, error);
}

/* ---- the state ---- */

static const char *path_of(const char *state, const char *suffix, char out[PATH_CAP])
{
    (void)snprintf(out, PATH_CAP, "%s%s", state, suffix);
    return out;
}

bool earlier_find_checkpoint(struct earlier *e, const char *state, uint64_t batches, char trusted[EARLIER_TRUSTED_CAP])
{
    struct dsdn_checkpoint_info info;
    uint8_t hash[32];
    if (dsdn_checkpoint_info(&dsdn_io_system, path_of(state, CHECKPOINT_SUFFIX, trusted + 65), &info, NULL) || !info.sequence ||
        info.sequence > batches || earlier_batch_hash(e, info.sequence - 1, hash, NULL) || !dsdn_equal32(hash, info.batch_hash))
        return false;
    dsdn_hex_encode(info.roots.state, 32, trusted);
    trusted[64] = ':';
    return true;
}

bool earlier_find_memo(const char *state, struct dsdn_archive_memo *memo)
{
    char path[PATH_CAP];
    uint8_t *bytes = NULL;
    size_t len = 0;
    bool found = !dsdn_io_read_file(&dsdn_io_system, path_of(state, MEMO_SUFFIX, path), sizeof memo->bytes, &bytes, &len, NULL) && len == sizeof memo->bytes;
    if (found) memcpy(memo->bytes, bytes, len);
    free(bytes);
    return found;
}

int earlier_save_memo(const char *state, const struct dsdn_archive_memo *memo, struct dsdn_error *error)
{
    char path[PATH_CAP];
    return dsdn_io_write_file(&dsdn_io_system, path_of(state, MEMO_SUFFIX, path), memo->bytes, sizeof memo->bytes, error);
}

int earlier_save_checkpoint(const char *state, struct dsdn_engine *engine, const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    char path[PATH_CAP];
    return dsdn_checkpoint_write(engine, (struct dsdn_view){genesis->bytes, genesis->len}, 1, &dsdn_io_system,
                                 path_of(state, CHECKPOINT_SUFFIX, path), NULL, error);
}
