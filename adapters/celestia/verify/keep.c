#include "adapters/celestia/verify/keep.h"

#include "adapters/celestia/verify/proof_format.h"
#include "adapters/celestia/square.h"
#include "log/batch.h"

enum { ROW_LEN_MAX = ROW_FIXED + DSDN_NMT_NODES_MAX * DSDN_NMT_NODE_LEN + DSDN_SQUARE_K_MAX * DSDN_SHARE_LEN };
_Static_assert(PROOF_FIXED + HEADER_LEN_MAX + DSDN_ROW_SET_LEN_MAX(2 * DSDN_SQUARE_K_MAX) +
                       (size_t)DSDN_PROOF_STEPS_MAX * (4 + STEP_LEN_MAX) + (size_t)DSDN_SQUARE_K_MAX * ROW_LEN_MAX <=
                   DSDN_HEIGHT_PROOF_MAX,
               "an archive must take the proof of every block");

static int keep_proof(struct dsdn_archive_writer *to, const struct dsdn_da_height *h,
                      struct dsdn_error *error)
{
    int rc = DSDN_OK;
    if (h->proof.len > DSDN_HEIGHT_PROOF_MAX || !h->proof.len)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the proof of height %llu has %zu bytes",
                         (unsigned long long)h->height, h->proof.len);
    for (size_t at = 0; !rc && at < h->proof.len; at += DSDN_ARCHIVE_CONTENT_MAX) {
        size_t left = h->proof.len - at;
        rc = dsdn_archive_append_blob(to, DSDN_ARCHIVE_PROOF, h->height, h->proof.bytes + at,
                                      left < DSDN_ARCHIVE_CONTENT_MAX ? left : DSDN_ARCHIVE_CONTENT_MAX,
                                      error);
    }
    return rc;
}

static int keep_certificate(struct dsdn_archive_writer *to, const uint8_t genesis[32],
                            const struct dsdn_da_blob *blob, uint32_t *set, struct dsdn_error *error)
{
    struct dsdn_certificate certificate;
    struct dsdn_header header;
    if (!blob->bytes || blob->len < 4 || memcmp(blob->bytes, "DSDC", 4) != 0 ||
        dsdn_certificate_decode(blob->bytes + 4, blob->len - 4, &certificate, NULL) != 0 ||
        dsdn_header_decode(blob->bytes + 4 + certificate.len, blob->len - 4 - certificate.len, &header,
                           NULL) != 0 ||
        !dsdn_equal32(header.genesis, genesis))
        return DSDN_OK;
    if (set && certificate.set_id != UINT32_MAX && certificate.set_id > *set) *set = certificate.set_id;
    return dsdn_archive_append_blob(to, DSDN_ARCHIVE_CERTIFICATE, header.sequence, blob->bytes + 4,
                                    certificate.len, error);
}

int dsdn_height_keep(struct dsdn_archive_writer *to, const uint8_t genesis[32],
                     const struct dsdn_da_height *height, uint32_t *set, struct dsdn_error *error)
{
    int rc = keep_proof(to, height, error);
    return rc ? rc : dsdn_height_keep_certificates(to, genesis, height, set, error);
}

int dsdn_height_keep_certificates(struct dsdn_archive_writer *to, const uint8_t genesis[32], const struct dsdn_da_height *height,
                                  uint32_t *set, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < height->blob_cnt; i++)
        rc = keep_certificate(to, genesis, &height->blobs[i], set, error);
    return rc;
}

int dsdn_proof_set_steps(struct dsdn_view proof, struct dsdn_view steps, uint32_t step_cnt, struct dsdn_buffer *out, struct dsdn_error *error)
{
    struct proof_parts parts;
    out->len = 0;
    if (step_cnt > DSDN_PROOF_STEPS_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "a proof can have at most %u steps", DSDN_PROOF_STEPS_MAX);
    int rc = proof_split(proof, &parts, error);
    if (!rc) rc = dsdn_buffer_add(out, proof.bytes, PROOF_FIXED + parts.header.len + parts.row_set.len, error);
    if (!rc && steps.len) rc = dsdn_buffer_add(out, steps.bytes, steps.len, error);
    if (!rc && parts.rows.len) rc = dsdn_buffer_add(out, parts.rows.bytes, parts.rows.len, error);
    if (rc) return rc;
    dsdn_store16(out->bytes + 2, (uint16_t)step_cnt);
    dsdn_store32(out->bytes + 4, (uint32_t)steps.len);
    return DSDN_OK;
}
