/* proof_sections.h: the one reader of the proofs in an archive file, for audits and daemons alike
 * (docs/formats/archive.md).
 *
 * A recording or a day has proofs with their steps inside.  An export has "kept" proofs, each behind its
 * step.  Either may continue in further sections with the same key.  Only checksums are checked. */
#ifndef DSDN_ADAPTERS_DAYS_READ_PROOF_SECTIONS_H
#define DSDN_ADAPTERS_DAYS_READ_PROOF_SECTIONS_H

#include "log/archive.h"

/* Zeroed: closed. */
struct proof_sections {
    struct dsdn_source *source;       /* borrowed */
    struct dsdn_archive_blobs *blobs; /* NULL: it does not read ahead */
    struct dsdn_archive_scan *scan;   /* borrowed, in place of both: a day that arrives piece by piece */
    /* A scan gives a proof whose section is not full at once, without copying it.  While this is set, it
     * first reads on to the next proof or the footer, as the others always do. */
    bool looks_ahead;
    enum dsdn_archive_kind kind;
    uint64_t cursor;
    bool pending; /* `blob` is the first section of the next proof */
    struct dsdn_archive_blob blob;
    struct dsdn_buffer section, whole;
};

/* The views live until the next call. */
struct proof_entry {
    uint64_t height, offset; /* the key of its first section, and where that begins in the file */
    struct dsdn_view proof;  /* it may contain steps */
    struct dsdn_view step;   /* of a kept proof; may be empty */
};

enum dsdn_archive_kind proof_sections_kind(struct dsdn_source *archive);

/* in_order: it reads ahead, and may be used by another thread than the source.  Close it after a failure too,
 * and before dsdn_archive_check. */
int proof_sections_open(struct proof_sections *s, struct dsdn_source *archive, bool in_order,
                        struct dsdn_error *error);
void proof_sections_open_scan(struct proof_sections *s, struct dsdn_archive_scan *scan);
void proof_sections_close(struct proof_sections *s);

/* The height of the next proof.  NOT_FOUND: there are no more. */
int proof_sections_peek(struct proof_sections *s, uint64_t *height, struct dsdn_error *error);
/* Reads it, or fails in the same way. */
int proof_sections_next(struct proof_sections *s, struct proof_entry *out, struct dsdn_error *error);
/* Makes the proof with this offset the next one; 0: the first. */
void proof_sections_go_to(struct proof_sections *s, uint64_t offset);
/* Makes the first proof from this height on the next one.  Only if it reads in order. */
int proof_sections_seek(struct proof_sections *s, uint64_t height, struct dsdn_error *error);

#endif
