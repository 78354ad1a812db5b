/* declare.h: what an upload says to the log: its object and chunks, in signed bundles. */
#ifndef DSDN_STORAGE_FILES_DECLARE_H
#define DSDN_STORAGE_FILES_DECLARE_H

#include "log/batch.h"
#include "products/storage/files/resume.h"

#define DSDN_DECLARE_MAX 1024u /* chunks in a bundle: 120 KB */

/* dsdn_declare makes a bundle of ChunkDeclared for the cnt chunks whose numbers stand in `chunks`, behind an
 * ObjectDeclared if `object` is set.  *bundle is valid until the builder's next call. */
int dsdn_declare(struct dsdn_batch_builder *builder, const struct dsdn_resume *r,
                 const struct dsdn_sign_key *key, uint64_t nonce, bool object, const uint32_t *chunks,
                 uint32_t cnt, struct dsdn_view *bundle, struct dsdn_error *error);

/* dsdn_declare_gone makes one that deletes the object. */
int dsdn_declare_gone(struct dsdn_batch_builder *builder, const struct dsdn_resume *r,
                      const struct dsdn_sign_key *key, uint64_t nonce, struct dsdn_view *bundle,
                      struct dsdn_error *error);

#endif
