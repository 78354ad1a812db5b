/* proof.h: what an archive keeps of a height, and its verification with the network gone.
 *
 * The bytes of one height (docs/formats/celestia.md, "Proofs of heights"): some light blocks - header, commit
 * and validator set, where signatures were needed to get here -, the header of the height itself, the row set
 * of the namespace (dah.h), and the shares with their NMT proofs.  A header needs no signatures when a later
 * one links down to it by last_block_id: so an empty height takes about 600 bytes.
 *
 * Verification has two parts.  A proof is checked against its own header, which needs no other height and can be done
 * on any thread.  An audit takes the headers, lowest to highest, and says which of them follow from the trusted one. */
#ifndef DSDN_ADAPTERS_CELESTIA_VERIFY_PROOF_H
#define DSDN_ADAPTERS_CELESTIA_VERIFY_PROOF_H

#include "adapters/celestia/verify/light.h"
#include "adapters/celestia/verify/namespace_data.h"
#include "log/da.h"
#include "log/source.h"

#define DSDN_PROOF_VERSION   1u
#define DSDN_PROOF_STEPS_MAX 256u

/* ---- making ---- */

/* dsdn_light_block_encode appends header, commit and validators of a block: one step of a proof.  TOO_LARGE,
 * NO_MEMORY. */
int dsdn_light_block_encode(const struct dsdn_celestia_block *block, struct dsdn_buffer *out,
                            struct dsdn_error *error);

/* dsdn_celestia_proof_make writes the proof of a height to *out (emptied first): steps is a concatenation of
 * encoded light blocks, step_cnt of them; rows are those of a verified answer.  NO_MEMORY, TOO_LARGE. */
int dsdn_celestia_proof_make(const uint8_t ns[DSDN_NAMESPACE_LEN], struct dsdn_view steps, uint32_t step_cnt,
                             const struct dsdn_celestia_block *block, const struct dsdn_namespace_row *rows,
                             uint32_t row_cnt, struct dsdn_buffer *out, struct dsdn_error *error);

/* ---- blobs of a height ---- */

/* A height whose blobs are in memory of their own. */
struct dsdn_height_blobs {
    struct dsdn_da_height height; /* blobs and their bytes are in memory; proof is not set here */
    void *memory;
};

/* dsdn_height_blobs_make takes the blobs out of verified runs.  NO_MEMORY. */
int dsdn_height_blobs_make(const struct dsdn_share_run *runs, uint32_t run_cnt, struct dsdn_height_blobs *out,
                           struct dsdn_error *error);
void dsdn_height_blobs_free(struct dsdn_height_blobs *blobs);

/* dsdn_celestia_time_ms is a header's time in Unix milliseconds, rounded down; 0 before 1970. */
uint64_t dsdn_celestia_time_ms(struct dsdn_celestia_time time);

/* ---- verifying ---- */

/* dsdn_celestia_proof_verify holds the proof of a height against the trusted hash of its header, and takes
 * the blobs out (free *out; out->height.proof is the given bytes).  MALFORMED, TOO_LARGE; CHAIN: another
 * header; PROOF; NO_MEMORY. */
int dsdn_celestia_proof_verify(struct dsdn_view proof, const uint8_t ns[DSDN_NAMESPACE_LEN],
                               const uint8_t hash[32], struct dsdn_height_blobs *out,
                               struct dsdn_error *error);
/* The same checks, but the blobs' share commitments are left zero.  They only name a blob, and take a second tree. */
int dsdn_celestia_proof_verify_bytes(struct dsdn_view proof, const uint8_t ns[DSDN_NAMESPACE_LEN],
                                     const uint8_t hash[32], struct dsdn_height_blobs *out, struct dsdn_error *error);

/* What a proof shows by itself.  A check that fails gives no reason: the audit or dsdn_celestia_proof_verify gives it. */
struct dsdn_proof_check {
    struct dsdn_view proof, step; /* the input; `step` is kept beside the proof, and may be empty */
    bool wants_blobs;             /* the input too */
    bool readable;                /* `header` and `hash` are set */
    bool proved;                  /* `blobs` are set; their share commitments may be missing */
    struct dsdn_celestia_header header;
    uint8_t hash[32];
    struct dsdn_height_blobs blobs;
    struct dsdn_light_signed *steps; /* one for each step, the one beside the proof last; may be NULL */
};

/* dsdn_celestia_proofs_check checks many proofs side by side; all but their input must be zero.  It is fastest for consecutive heights.
 * keys may be NULL, and so may ns if no blobs are wanted.  dsdn_sign_self_test must have passed. */
void dsdn_celestia_proofs_check(struct dsdn_proof_check *checks, size_t cnt, const uint8_t ns[DSDN_NAMESPACE_LEN],
                                struct dsdn_key_cache *keys);
void dsdn_proof_check_free(struct dsdn_proof_check *check);

struct dsdn_celestia_audit;

#define DSDN_AUDIT_RECENT 4096u /* an audit remembers the hashes of so many headers */

struct dsdn_audit_options {
    const char *chain_id; /* that every header must name; NULL: any, but one */
    uint64_t pin_height;  /* the trusted header; 0: the first step found, which trusts the archive */
    uint8_t pin_hash[32];
    uint64_t period; /* trusting period in seconds; 0: DSDN_LIGHT_PERIOD.  Held against the
                        times of the headers themselves, because an audit may be years later */
    /* Finds the hash of a scanned header that the audit has forgotten, for a step that repeats it.  May be NULL. */
    int (*recall)(void *self, uint64_t height, uint8_t hash[32], struct dsdn_error *error);
    void *self;
};

int dsdn_celestia_audit_new(const struct dsdn_audit_options *options, struct dsdn_celestia_audit **audit,
                            struct dsdn_error *error);
void dsdn_celestia_audit_free(struct dsdn_celestia_audit *audit);

/* dsdn_celestia_audit_take scans the next height's proof: headers and signatures only.  The first one may be
 * of any height, each further one is the next height.  MALFORMED, CHAIN (not the next height, or not linked),
 * UNVERIFIED (trusting period), PROOF, SIGNATURE, TIME, WRONG_GENESIS (another chain), NO_MEMORY. */
int dsdn_celestia_audit_take(struct dsdn_celestia_audit *audit, const struct dsdn_proof_check *check, struct dsdn_error *error);

/* What the scanned proofs say. */
struct dsdn_audit_result {
    uint64_t first, end;    /* scanned heights, end exclusive */
    uint64_t trusted_end;   /* heights below it follow from the pin; first or 0 when none does */
    uint64_t anchor_height; /* the pin, or the step that stands for it */
    uint8_t anchor_hash[32];
    uint64_t anchor_time_ms; /* of the pin; 0 until its header has been scanned */
    bool pinned;
    uint64_t signed_end; /* heights below it are linked to a step, whether or not that follows from the pin */
    uint8_t hash[32];    /* of header end - 1 */
    uint64_t time_ms;
};
void dsdn_celestia_audit_result(const struct dsdn_celestia_audit *audit, struct dsdn_audit_result *result);

/* dsdn_celestia_audit_last_step gives the newest header that was verified by signatures, which may lie above all scanned heights.
 * Later proofs must have no new step below it.  True: it follows from the pin. */
bool dsdn_celestia_audit_last_step(const struct dsdn_celestia_audit *audit, uint64_t *height, uint8_t hash[32]);

/* dsdn_celestia_audit_hash is the hash of a scanned header.  NULL: the audit has forgotten it, or has not seen it. */
const uint8_t *dsdn_celestia_audit_hash(const struct dsdn_celestia_audit *audit, uint64_t height);

/* dsdn_celestia_audit_state is all that an audit has learned, as bytes for this machine.  They live until the next scan.
 * dsdn_celestia_audit_restore puts them into an audit with the same options, to go back or to go on later.  False: they do not fit. */
struct dsdn_view dsdn_celestia_audit_state(const struct dsdn_celestia_audit *audit);
bool dsdn_celestia_audit_restore(struct dsdn_celestia_audit *audit, struct dsdn_view state);

/* dsdn_celestia_proof_height is the height a proof is about, unverified; 0 for bytes that are none. */
uint64_t dsdn_celestia_proof_height(struct dsdn_view proof);
/* Whether its first step is for its own height.  Nothing is verified. */
bool dsdn_celestia_proof_has_own_step(struct dsdn_view proof);

#endif
