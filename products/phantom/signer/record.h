/* record.h: DIR/signed, which keeps a seat's signer from ever signing two statements for one place.
 *
 * The file is a sparse table of slots of a fixed size.  Kind, shard, epoch and number select a slot, which
 * holds the highest place that was signed through it.  So a recent statement can be signed again, as a
 * restarted node needs, and an older one cannot. */
#ifndef PHANTOM_SIGNER_RECORD_H
#define PHANTOM_SIGNER_RECORD_H

#include "log/io.h"
#include "products/phantom/seat/statement.h"

#include <limits.h>

struct phantom_record {
    const struct dsdn_io *io;
    int fd;
    char path[PATH_MAX];
};

/* LOCKED if another signer has it; WRONG_GENESIS if it was made for another network. */
int phantom_record_open(struct phantom_record *r, const struct dsdn_io *io, const char *dir,
                        const uint8_t network[32], struct dsdn_error *error);
void phantom_record_close(struct phantom_record *r);

/* Durably gives a place to an exclusive statement.  EQUIVOCATION if another one has it, or may have
 * had it. */
int phantom_record_claim(struct phantom_record *r, enum phantom_sign_kind kind, uint32_t shard,
                         const struct phantom_meaning *meaning, struct dsdn_error *error);

#endif
