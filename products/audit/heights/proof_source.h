/* proof_source.h: stored proofs as a source of heights, and the streams of an archive and of a data directory.
 *
 * The source reads its stream once, upward, by the trust rules of docs/formats/celestia.md ("Proofs of heights").  `get` gives any
 * height, also one far ahead or one that it gave before; the blobs have no share commitments.  If the stream has `replace`, a height is
 * given only when a signed or trusted header covers it, and a false copy is replaced.
 *
 * `conclude` reads the remaining headers.  A fault in any of them replaces the outcome of following, and a fault at a height that does
 * not follow from the trusted header is dropped.  Afterwards `get` gives only trusted heights, and `conclude` may be called again. */
#ifndef DSDN_AUDIT_HEIGHTS_PROOF_SOURCE_H
#define DSDN_AUDIT_HEIGHTS_PROOF_SOURCE_H

#include "products/audit/heights/source.h"
#include "products/audit/heights/stream.h"

struct proof_source_options {
    const struct audit_options *options; /* must outlive the source */
    const struct dsdn_genesis *genesis;
    struct anchor pin; /* the trusted header; height 0: the first step stands for it */
    struct dsdn_origin *sought; /* if it is not NULL, it gets the header at its height when that is scanned */
    const struct dsdn_origin *start; /* stands in for the genesis' header, if the stream skips what is below; its hash may be zero; may be NULL */
    bool midway;            /* the caller confirms the steps later, so none is needed at or below `start` */
    bool stops_early;       /* `conclude` stops as soon as the heights that were given are trusted */
    struct dsdn_view saved; /* by proof_source_save; it is ignored unless it is intact and has the same genesis and trusted header */
};

/* Takes the stream over, also on failure.  *out is NULL if the stream has no proofs or the network does not use Celestia.
 * (*out)->last is INT64_MAX if the stream does not know its last height. */
int proof_source_open(const struct proof_source_options *options, struct proof_stream *stream, struct height_source **out,
                      struct dsdn_error *error);

/* What the headers that were read so far show. */
struct proofs_read {
    uint64_t first, end;  /* the heights [first, end) have proofs */
    uint64_t trusted_end; /* those below follow from the trusted header */
    uint64_t hole;        /* the height whose proof is missing between others; 0: none */
    uint8_t hash[32];     /* of header end - 1 */
    uint64_t time_ms;
    uint64_t step_height; /* the newest step, which may lie above `end`; 0: none */
    uint8_t step_hash[32];
    bool step_trusted;
    bool overran; /* the last `conclude` found that untrusted heights had been given: the caller must start again */
};
void proof_source_result(const struct height_source *source, struct proofs_read *out);

/* `conclude` fills facts->gap if some heights are not trusted.  This fills it in any case, for a log of which the proofs contain
 * only `proved` batches. */
void proof_source_explain(const struct height_source *source, uint64_t proved, struct da_facts *facts);
/* The same for proofs that are all trusted. */
void proofs_fall_short(uint64_t first, uint64_t last, uint64_t proved, struct da_facts *facts);

/* Reads headers without their blobs, until those up to `height` follow from the trusted header.  INCOMPLETE: they do not. */
int proof_source_scan_to(struct height_source *source, uint64_t height, struct dsdn_error *error);

/* ---- proof_link.c: a linker (linker.h) that opens stored proofs once more ---- */

/* One of the last three is set. */
struct proofs_place {
    const struct audit_options *options;
    const struct dsdn_genesis *genesis;
    const char *days;
    struct dsdn_source *archive;
    const char *dir; /* of a daemon's proofs */
};
int proof_source_link(void *place, const struct dsdn_origin *known, uint64_t height, struct dsdn_origin *out, struct dsdn_error *error);

/* Appends what a later source needs to go on without reading the earlier proofs: 20 KB, and 100 KB for a year of heights.  That source
 * believes it, so keep it where the follower's state is kept.  NO_MEMORY. */
int proof_source_save(const struct height_source *source, struct dsdn_buffer *out, struct dsdn_error *error);

/* ---- streams ---- */

/* The proofs of an archive file, which must outlive the stream.  Its batches may be read meanwhile, but dsdn_archive_check must wait until
 * the stream is closed. */
int archive_stream_open(struct dsdn_source *archive, struct proof_stream **out, struct dsdn_error *error);

/* The proofs of an archive or a data directory, from height `start` on.  *stream is NULL for any other input. */
int stored_proofs_open(const struct input *in, uint64_t start, uint64_t pin_height, struct proof_stream **stream, struct dsdn_error *error);

/* An archive may have a daemon's proofs instead of recorded ones (docs/formats/archive.md, "Kept proofs"). */
struct dsdn_archive_writer;
bool archive_has_kept_proofs(struct dsdn_source *archive);
int archive_keep_proof(struct dsdn_archive_writer *to, const struct stored_proof *proof, struct dsdn_error *error);

/* The proofs that a daemon keeps in `dir` (DATA/proofs), which may be missing.  Nothing is written, and the daemon may be running.  The
 * stream begins at the last step at or below `start`, and ends at the newest step, or at `pin_height` if that is higher and stored. */
int store_stream_open(const char *dir, uint64_t start, uint64_t pin_height, struct proof_stream **out, struct dsdn_error *error);

#endif
