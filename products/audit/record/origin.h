/* origin.h: the SOURCE of `record`, opened as a source of heights with their proofs. */
#ifndef DSDN_AUDIT_RECORD_ORIGIN_H
#define DSDN_AUDIT_RECORD_ORIGIN_H

#include "products/audit/heights/proof_source.h"

struct origin {
    struct height_source *heights;
    const struct dsdn_genesis *genesis;
    bool is_stored; /* heights is a proof_source */

    struct audit_options options; /* as the source sees them */
    char trusted_header[24 + 65];
    struct proofs_place place; /* of stored proofs */
    char proofs_dir[INPUT_DIR_MAX + 16];
    struct dsdn_genesis own_genesis;
    struct dsdn_source *archive;
};

/* USAGE: the argument is of no kind that has proofs. */
int origin_check(const char *name, struct dsdn_error *error);

/* origin_open fills a zeroed origin, which must be closed after a failure too.  known (height 0: none) is the newest signed header of the
 * archive that is continued; it replaces a trusted header, or a ticket's, that is not higher.  `skips`: no height up to it will be asked for. */
int origin_open(struct origin *o, const struct audit_options *options, const struct dsdn_origin *known, bool skips, struct dsdn_error *error);
void origin_close(struct origin *o);

#endif
