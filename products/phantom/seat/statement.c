#include "products/phantom/seat/statement.h"

#include "log/external_key.h"
#include "products/phantom/crypto/blake3.h"
#include "products/phantom/crypto/musig.h"
#include "products/phantom/crypto/schnorr.h"
#include "products/phantom/rules/shards/signatures.h"

#include <sodium.h>

enum {
    VOTE_LEN = 32 + 4 + 8 + 32,
    ATTESTATION_LEN = 32 + 1 + 8 + 8 + 32,
    SEED_LEN = 32 + 32,
    ENROLMENT_KEYS_LEN = 6 * 32
};
enum { CERTIFICATE_BODY_LEN = 129, TLS_PADDING_LEN = 64, SHA256_LEN = 32, SHA384_LEN = 48 };
_Static_assert(PHANTOM_VERTEX_HEADER_MAX <= PHANTOM_STATEMENT_MAX,
               "a statement has room for a signed header");

const char *const phantom_sign_kind_names[PHANTOM_SIGN_KIND_CNT] = {
    "vertex", "batch", "link", "attestation", "ticket", "enrolment", "probe", "tls"};

/* ---- writing ---- */

static void add(struct phantom_statement *s, const void *bytes, size_t len)
{
    memcpy(s->data + s->len, bytes, len);
    s->len += len;
}

static void add_number(struct phantom_statement *s, uint64_t number, size_t len)
{
    uint8_t bytes[8];
    dsdn_store64(bytes, number);
    add(s, bytes, len);
}

struct phantom_statement phantom_vertex_statement(const struct phantom_vertex *v)
{
    struct phantom_statement s = {.kind = PHANTOM_SIGN_VERTEX};
    s.len = phantom_vertex_encode(v, s.data) - DSDN_SIGNATURE_LEN;
    return s;
}

struct phantom_statement phantom_vote_statement(enum phantom_sign_kind kind, const uint8_t genesis[32],
                                                uint32_t epoch, uint64_t sequence, const uint8_t hash[32])
{
    struct phantom_statement s = {.kind = kind};
    add(&s, genesis, 32);
    add_number(&s, epoch, 4);
    add_number(&s, sequence, 8);
    add(&s, hash, 32);
    return s;
}

struct phantom_statement phantom_attest_statement(const uint8_t network[32],
                                                  const struct phantom_row_attested_link *link)
{
    struct phantom_statement s = {.kind = PHANTOM_SIGN_ATTESTATION};
    add(&s, network, 32);
    add(&s, link->shard, 1);
    add_number(&s, link->sequence, 8);
    add_number(&s, link->draw, 8);
    add(&s, link->data_root, 32);
    return s;
}

struct phantom_statement phantom_seed_statement(enum phantom_sign_kind kind, const uint8_t network[32],
                                                const uint8_t seed[32])
{
    struct phantom_statement s = {.kind = kind};
    add(&s, network, 32);
    add(&s, seed, 32);
    return s;
}

struct phantom_statement phantom_enrolment_statement(const uint8_t network[32],
                                                     const struct phantom_enrolment *e)
{
    struct phantom_statement s = {.kind = PHANTOM_SIGN_ENROLMENT};
    const uint8_t *parts[] = {network, e->seat, e->attest_key, e->bond_key, e->payout_key, e->operator_key};
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) add(&s, parts[i], 32);
    add(&s, e->address, strlen(e->address));
    return s;
}

/* ---- reading ---- */

static bool read_vertex(const struct phantom_statement *s, const uint8_t seat_key[32],
                        struct phantom_meaning *m)
{
    struct phantom_vertex v;
    if (phantom_vertex_decode(s->data, sizeof s->data, &v, NULL)) return false;
    *m = (struct phantom_meaning){.exclusive = true, .epoch = v.epoch, .number = v.number};
    memcpy(m->hash, v.id, 32);
    return phantom_vertex_header_len(&v) == s->len + DSDN_SIGNATURE_LEN && dsdn_equal32(v.seat, seat_key);
}

static bool read_vote(const struct phantom_statement *s, struct phantom_meaning *m)
{
    const struct phantom_link_name name = {.epoch = dsdn_load32(s->data + 32),
                                           .sequence = dsdn_load64(s->data + 36)};
    const uint8_t *hash = s->data + VOTE_LEN - 32;
    *m = (struct phantom_meaning){.exclusive = true, .epoch = name.epoch, .number = name.sequence};
    if (s->kind == PHANTOM_SIGN_BATCH)
        dsdn_certificate_message(s->data, name.epoch, name.sequence, hash, m->hash);
    else
        phantom_signers_message(s->data, name, hash, m->hash);
    return s->len == VOTE_LEN;
}

static bool read_attestation(const struct phantom_statement *s, struct phantom_meaning *m)
{
    *m = (struct phantom_meaning){
        .exclusive = true, .attested_shard = s->data[32], .number = dsdn_load64(s->data + 33)};
    phantom_attest_message(s->data, m->attested_shard, m->number, dsdn_load64(s->data + 41),
                           s->data + ATTESTATION_LEN - 32, m->hash);
    return s->len == ATTESTATION_LEN && m->attested_shard < PHANTOM_SHARDS_MAX;
}

static bool read_enrolment(const struct phantom_statement *s, const uint8_t seat_key[32],
                           const uint8_t attest_key[32], struct phantom_meaning *m)
{
    struct phantom_enrolment e = {0};
    uint8_t *keys[] = {e.seat, e.attest_key, e.bond_key, e.payout_key, e.operator_key};
    if (s->len < ENROLMENT_KEYS_LEN) return false;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) memcpy(keys[i], s->data + 32 * (i + 1), 32);
    memcpy(e.address, s->data + ENROLMENT_KEYS_LEN, s->len - ENROLMENT_KEYS_LEN);
    phantom_enrolment_message(&e, s->data, m->hash);
    return strlen(e.address) == s->len - ENROLMENT_KEYS_LEN && dsdn_equal32(e.seat, seat_key) &&
           dsdn_equal32(e.attest_key, attest_key);
}

bool phantom_statement_is_certificate(const struct phantom_statement *s, const uint8_t seat_key[32])
{
    static const uint8_t x509_version_3[] = {0x30, 0x7f, 0xa0, 0x03, 0x02, 0x01, 0x02};
    return s->len == CERTIFICATE_BODY_LEN && memcmp(s->data, x509_version_3, sizeof x509_version_3) == 0 &&
           dsdn_equal32(s->data + s->len - 32, seat_key);
}

/* RFC 8446, section 4.4.3. */
static bool is_handshake(const struct phantom_statement *s)
{
    static const char server[] = "TLS 1.3, server CertificateVerify",
                      client[] = "TLS 1.3, client CertificateVerify";
    const size_t head_len = TLS_PADDING_LEN + sizeof server;
    if (s->len != head_len + SHA256_LEN && s->len != head_len + SHA384_LEN) return false;
    for (size_t i = 0; i < TLS_PADDING_LEN; i++)
        if (s->data[i] != ' ') return false;
    return memcmp(s->data + TLS_PADDING_LEN, server, sizeof server) == 0 ||
           memcmp(s->data + TLS_PADDING_LEN, client, sizeof client) == 0;
}

bool phantom_statement_read(const struct phantom_statement *s, const uint8_t seat_key[32],
                            const uint8_t attest_key[32], struct phantom_meaning *meaning)
{
    *meaning = (struct phantom_meaning){0};
    switch (s->kind) {
    case PHANTOM_SIGN_VERTEX: return read_vertex(s, seat_key, meaning);
    case PHANTOM_SIGN_BATCH:
    case PHANTOM_SIGN_LINK: return read_vote(s, meaning);
    case PHANTOM_SIGN_ATTESTATION: return read_attestation(s, meaning);
    case PHANTOM_SIGN_ENROLMENT: return read_enrolment(s, seat_key, attest_key, meaning);
    case PHANTOM_SIGN_TICKET:
        phantom_ticket_input(s->data, s->data + 32, meaning->hash);
        return s->len == SEED_LEN;
    case PHANTOM_SIGN_PROBE:
        phantom_blake3_tagged("phantom/probe/1", s->data, s->len, meaning->hash);
        return s->len == SEED_LEN;
    /* Both forms are longer than a hash, so neither can pass for another statement. */
    case PHANTOM_SIGN_TLS: return phantom_statement_is_certificate(s, seat_key) || is_handshake(s);
    default: return false;
    }
}

/* ---- signing ---- */

/* The hub verifies an attestation against the MuSig2 key of its signers, also if there is only one. */
static bool attest_alone(const uint8_t attest_secret[32], const uint8_t hash[32], const uint8_t random[32],
                         uint8_t signature[64])
{
    uint8_t secret[32], point[33], nonce[PHANTOM_MUSIG_NONCE_LEN], partial[32];
    struct phantom_musig_group group;
    struct phantom_musig_session session;
    struct phantom_musig_secret_nonce secret_nonce;
    const struct phantom_musig_nonce_input input = {.key = point, .secret = secret, .message = {hash, 32}};
    memcpy(secret, attest_secret, 32);
    bool made = phantom_point_even(point, secret) && phantom_musig_group(&group, point, 1, NULL) &&
                phantom_musig_nonce(&secret_nonce, nonce, random, &input) &&
                phantom_musig_session(&session, &group, nonce, input.message) &&
                phantom_musig_sign(partial, &secret_nonce, secret, &session) &&
                phantom_musig_finish(signature, partial, 1, &session, NULL);
    sodium_memzero(secret, sizeof secret);
    return made;
}

static bool attested_alone(const uint8_t attest_key[32], const uint8_t hash[32], const uint8_t signature[64])
{
    uint8_t point[33] = {2};
    struct phantom_musig_group group;
    memcpy(point + 1, attest_key, 32);
    return phantom_musig_group(&group, point, 1, NULL) &&
           phantom_schnorr_verify(group.point + 1, hash, signature);
}

bool phantom_statement_sign(const struct phantom_statement *s, const struct phantom_meaning *meaning,
                            const struct dsdn_sign_key *seat, const uint8_t attest_secret[32],
                            const uint8_t random[32], uint8_t *signature)
{
    switch (s->kind) {
    case PHANTOM_SIGN_ATTESTATION: return attest_alone(attest_secret, meaning->hash, random, signature);
    case PHANTOM_SIGN_TICKET: return dsdn_vrf_prove(DSDN_VRF_ELL2, seat, meaning->hash, 32, signature);
    case PHANTOM_SIGN_TLS: return !dsdn_sign_message(seat, s->data, s->len, signature, NULL);
    default: return !dsdn_sign_message(seat, meaning->hash, 32, signature, NULL);
    }
}

bool phantom_statement_verify(const struct phantom_statement *s, const uint8_t seat_key[32],
                              const uint8_t attest_key[32], const uint8_t *signature)
{
    struct phantom_meaning meaning;
    if (!phantom_statement_read(s, seat_key, attest_key, &meaning)) return false;
    switch (s->kind) {
    case PHANTOM_SIGN_ATTESTATION: return attested_alone(attest_key, meaning.hash, signature);
    case PHANTOM_SIGN_TICKET:
        return dsdn_vrf_verify(DSDN_VRF_ELL2, seat_key, meaning.hash, 32, signature, NULL);
    case PHANTOM_SIGN_TLS: return dsdn_verify_message(NULL, seat_key, s->data, s->len, signature);
    default: return dsdn_verify(NULL, seat_key, meaning.hash, signature);
    }
}
