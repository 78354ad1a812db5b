/* verified.h: the hashes of the batches that a source had when it was compared with its proofs.
 *
 * The file may change afterwards, and a replay of proven batches skips their signatures.  So whoever reads
 * one of them again must find the same hash.  That covers the header, which names the hash of the body. */
#ifndef DSDN_AUDIT_VERIFIED_H
#define DSDN_AUDIT_VERIFIED_H

#include "log/source.h"

/* Zero is empty. */
struct verified {
    uint64_t first;
    struct dsdn_buffer hashes; /* 32 bytes for each batch from `first` on */
};

/* Forgets the batches from `next` on. */
void verified_cut(struct verified *v, uint64_t next);
/* `sequence` must follow the last one, if there is any. */
int verified_add(struct verified *v, uint64_t sequence, const uint8_t hash[32], struct dsdn_error *error);
bool verified_has(const struct verified *v, uint64_t sequence);
/* Fails as verified_changed does if another batch was verified at this sequence. */
int verified_check(const struct verified *v, uint64_t sequence, const struct dsdn_record *record,
                   struct dsdn_error *error);
void verified_free(struct verified *v);

/* Returns CHAIN.  `file` may be NULL. */
int verified_changed(const char *file, uint64_t sequence, struct dsdn_error *error);

#endif
