/* cosignature.h: auditors' signed statements about a state, and the policy that says how many are enough
 * (docs/formats/cosignature.md). */
#ifndef DSDN_AUDIT_COSIGNATURE_H
#define DSDN_AUDIT_COSIGNATURE_H

#include "products/audit/decide/assurance.h"
#include "products/audit/options.h"
#include "log/json.h"
#include "log/sign.h"

#define COSIGNERS_MAX        256u
#define COSIGNATURE_LINE_MAX 384u

/* "I verified this log from its genesis through batch `sequence` at this assurance, and computed this root." */
struct cosignature {
    uint8_t genesis[32];
    uint64_t sequence;
    uint8_t root[32];
    enum assurance assurance;
    uint8_t key[32], signature[64];
};

/* Fills in the key and the signature. */
void cosignature_sign(struct cosignature *c, const struct dsdn_sign_key *key);
/* Writes the line, with its newline, and returns its length. */
size_t cosignature_format(const struct cosignature *c, char line[COSIGNATURE_LINE_MAX]);

struct cosigners {
    uint32_t threshold, key_cnt;
    enum assurance assurance; /* the lowest that counts */
    uint8_t keys[COSIGNERS_MAX][32];
    struct cosignature *offered; /* those that name a listed key; their signatures are not checked yet */
    size_t offered_cnt;

    /* The result of the last cosigners_check. */
    uint64_t sequence;
    uint32_t agree, disagree; /* listed keys that signed this root; that signed another one for the same batch */
};

/* Reads --cosigners and --cosignatures.  *out is NULL if neither is given. */
int cosigners_load(const struct audit_options *options, struct cosigners **out, struct dsdn_error *error);
void cosigners_free(struct cosigners *c);

/* The two parsers, for text as dsdn_typed_plain leaves it.  *c starts zeroed, and the policy comes first.
 * USAGE for a bad policy, MALFORMED for a bad cosignature; both name the line. */
int cosigners_parse_policy(struct cosigners *c, const char *text, size_t len, struct dsdn_error *error);
int cosigners_parse_offered(struct cosigners *c, const char *text, size_t len, struct dsdn_error *error);

/* Returns 0 if enough distinct listed keys signed this state.  Otherwise ROOT if one of them signed another root
 * for the same batch, and UNVERIFIED if none did. */
int cosigners_check(struct cosigners *c, const uint8_t genesis[32], uint64_t sequence, const uint8_t root[32],
                    struct dsdn_error *error);

/* The result of the last check, as a line whose label is `width` wide and as the JSON member "cosigners". */
void cosigners_line(const struct cosigners *c, int width, struct dsdn_text *t);
void cosigners_member(const struct cosigners *c, struct dsdn_text *t);

#endif
