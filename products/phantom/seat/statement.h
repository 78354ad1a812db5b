/* statement.h: what a seat asks an external signer to sign (docs/formats/phantom-signer.md).
 *
 * A statement holds the bytes that are hashed, so the signer sees what it signs and computes the
 * hash itself. */
#ifndef PHANTOM_SEAT_STATEMENT_H
#define PHANTOM_SEAT_STATEMENT_H

#include "products/phantom/rules/seats/build.h"

#define PHANTOM_STATEMENT_MAX (6u * 32u + PHANTOM_SEAT_ADDRESS_MAX)

/* The numbers up to PHANTOM_SIGN_ATTESTATION are part of a signer's record on disk. */
enum phantom_sign_kind {
    PHANTOM_SIGN_VERTEX,
    PHANTOM_SIGN_BATCH,
    PHANTOM_SIGN_LINK,
    PHANTOM_SIGN_ATTESTATION,
    PHANTOM_SIGN_TICKET,
    PHANTOM_SIGN_ENROLMENT,
    PHANTOM_SIGN_PROBE,
    PHANTOM_SIGN_TLS,
    PHANTOM_SIGN_KIND_CNT
};
extern const char *const phantom_sign_kind_names[PHANTOM_SIGN_KIND_CNT];

struct phantom_statement {
    enum phantom_sign_kind kind;
    size_t len;
    uint8_t data[PHANTOM_STATEMENT_MAX]; /* starts with a genesis hash, except for TLS */
};

struct phantom_seat_signer {
    void *self;
    uint8_t seat_key[32], attest_key[32];
    /* Writes a verified signature, or the proof of a ticket.  False: there is none now, but the signer may
     * have made it. */
    bool (*sign)(void *self, const struct phantom_statement *statement, uint8_t *signature);
};

static inline bool phantom_seat_sign(const struct phantom_seat_signer *signer,
                                     struct phantom_statement statement, uint8_t *signature)
{
    return signer->sign(signer->self, &statement, signature);
}

static inline size_t phantom_signature_len(enum phantom_sign_kind kind)
{
    return kind == PHANTOM_SIGN_TICKET ? DSDN_VRF_PROOF_LEN : DSDN_SIGNATURE_LEN;
}

struct phantom_statement phantom_vertex_statement(const struct phantom_vertex *v);
/* For a batch or a link. */
struct phantom_statement phantom_vote_statement(enum phantom_sign_kind kind, const uint8_t genesis[32],
                                                uint32_t epoch, uint64_t sequence, const uint8_t hash[32]);
struct phantom_statement phantom_attest_statement(const uint8_t network[32],
                                                  const struct phantom_row_attested_link *link);
/* For a ticket or a probe. */
struct phantom_statement phantom_seed_statement(enum phantom_sign_kind kind, const uint8_t network[32],
                                                const uint8_t seed[32]);
struct phantom_statement phantom_enrolment_statement(const uint8_t network[32],
                                                     const struct phantom_enrolment *e);

struct phantom_meaning {
    uint8_t hash[32]; /* what the key signs; a TLS statement is signed as it is */
    bool exclusive;   /* a second one of its kind, shard, epoch and number costs the bond */
    uint64_t epoch, number;
    uint8_t attested_shard;
};

/* False if the statement is malformed, or names other keys than these. */
bool phantom_statement_read(const struct phantom_statement *s, const uint8_t seat_key[32],
                            const uint8_t attest_key[32], struct phantom_meaning *meaning);

/* Whether a TLS statement is the certificate of this key. */
bool phantom_statement_is_certificate(const struct phantom_statement *s, const uint8_t seat_key[32]);

bool phantom_statement_sign(const struct phantom_statement *s, const struct phantom_meaning *meaning,
                            const struct dsdn_sign_key *seat, const uint8_t attest_secret[32],
                            const uint8_t random[32], uint8_t *signature);
bool phantom_statement_verify(const struct phantom_statement *s, const uint8_t seat_key[32],
                              const uint8_t attest_key[32], const uint8_t *signature);

#endif
