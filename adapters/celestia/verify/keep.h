/* keep.h: a height of the primary as an archive keeps it (docs/formats/archive.md): its proof, in as many
 * sections as it needs, then the certificates that were posted there. */
#ifndef DSDN_ADAPTERS_CELESTIA_VERIFY_KEEP_H
#define DSDN_ADAPTERS_CELESTIA_VERIFY_KEEP_H

#include "log/archive.h"
#include "log/da.h"

/* Bytes of the proof of one height in an archive.  Anyone can fill the widest square, 128 MiB, with the namespace. */
#define DSDN_HEIGHT_PROOF_MAX (160u << 20)

/* dsdn_height_keep adds a height that came with its proof (struct dsdn_reader_options, `proofs`).
 * Certificates of the network `genesis` (hash) are kept whether they count or not; its highest quorum set
 * among them goes into *set when that is higher (NULL: nobody asks).  TOO_LARGE, and as
 * dsdn_archive_append_blob. */
int dsdn_height_keep(struct dsdn_archive_writer *to, const uint8_t genesis[32],
                     const struct dsdn_da_height *height, uint32_t *set, struct dsdn_error *error);
/* The same without the proof. */
int dsdn_height_keep_certificates(struct dsdn_archive_writer *to, const uint8_t genesis[32], const struct dsdn_da_height *height,
                                  uint32_t *set, struct dsdn_error *error);

/* dsdn_proof_set_steps writes a proof to *out (emptied first), with step_cnt encoded steps in place of its own.  MALFORMED, TOO_LARGE. */
int dsdn_proof_set_steps(struct dsdn_view proof, struct dsdn_view steps, uint32_t step_cnt, struct dsdn_buffer *out, struct dsdn_error *error);

#endif
