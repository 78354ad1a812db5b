#include "products/compute/images/sealing.h"

#include "log/hash.h"

#include <sodium.h>
#include <stdlib.h>

static const uint8_t magic[8] = {0, 'D', 'S', 'D', 'P', 'R', 'V', '1'};

enum { AT_SECRET = 8, AT_WORKLOAD = 40, AT_MANIFEST = 72 };
enum { NONCE_LEN = crypto_aead_xchacha20poly1305_ietf_NPUBBYTES };
enum { TRAILER_STATUS = 0, TRAILER_CODE = 1, TRAILER_STORE = 5, TRAILER_LEN = 37 }; /* after the output */

_Static_assert(NONCE_LEN + crypto_aead_xchacha20poly1305_ietf_ABYTES == DSDN_PRIVATE_OVERHEAD,
               "nonce and tag");

void dsdn_private_header_write(const uint8_t secret[32], const uint8_t workload[32],
                               struct dsdn_view manifest, uint8_t header[DSDN_PRIVATE_HEADER])
{
    memcpy(header, magic, sizeof magic);
    memcpy(header + AT_SECRET, secret, 32);
    memcpy(header + AT_WORKLOAD, workload, 32);
    dsdn_sha256(manifest.bytes, manifest.len, header + AT_MANIFEST);
}

int dsdn_private_header_read(struct dsdn_view *input, const uint8_t workload[32], struct dsdn_view manifest,
                             uint8_t secret[32], struct dsdn_error *error)
{
    uint8_t expected[DSDN_PRIVATE_HEADER];
    bool fits = input->len >= sizeof expected;
    if (fits) dsdn_private_header_write(input->bytes + AT_SECRET, workload, manifest, expected);
    if (!fits || sodium_memcmp(expected, input->bytes, sizeof expected) != 0)
        return dsdn_fail(error, DSDN_E_MALFORMED, "its private files were not made for this workload");
    memcpy(secret, input->bytes + AT_SECRET, 32);
    *input = (struct dsdn_view){input->bytes + sizeof expected, input->len - sizeof expected};
    return DSDN_OK;
}

struct keys {
    uint8_t cipher[32], nonce[32];
};

static void derive_keys(const uint8_t secret[32], enum dsdn_private_part part, struct keys *keys)
{
    const uint8_t number = (uint8_t)part;
    crypto_generichash((uint8_t *)keys, sizeof *keys, &number, 1, secret, 32);
}

static int fail_memory(struct dsdn_error *error)
{
    dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the data of a private run");
    return DSDN_E_NO_MEMORY;
}

int dsdn_private_seal(const uint8_t secret[32], enum dsdn_private_part part, struct dsdn_view *text,
                      uint8_t **memory, struct dsdn_error *error)
{
    struct keys keys;
    *memory = NULL;
    if (!text->len) return DSDN_OK;
    uint8_t *sealed = *memory = malloc(text->len + DSDN_PRIVATE_OVERHEAD);
    if (!sealed) return fail_memory(error);
    derive_keys(secret, part, &keys);
    crypto_generichash(sealed, NONCE_LEN, text->bytes, text->len, keys.nonce, sizeof keys.nonce);
    crypto_aead_xchacha20poly1305_ietf_encrypt(sealed + NONCE_LEN, NULL, text->bytes, text->len, NULL, 0,
                                               NULL, sealed, keys.cipher);
    sodium_memzero(&keys, sizeof keys);
    *text = (struct dsdn_view){sealed, text->len + DSDN_PRIVATE_OVERHEAD};
    return DSDN_OK;
}

int dsdn_private_open(const uint8_t secret[32], enum dsdn_private_part part, struct dsdn_view *text,
                      uint8_t **memory, struct dsdn_error *error)
{
    struct keys keys;
    *memory = NULL;
    if (!text->len) return DSDN_OK;
    *memory = malloc(text->len);
    if (!*memory) return fail_memory(error);
    derive_keys(secret, part, &keys);
    bool opened = text->len > DSDN_PRIVATE_OVERHEAD &&
                  crypto_aead_xchacha20poly1305_ietf_decrypt(*memory, NULL, NULL, text->bytes + NONCE_LEN,
                                                             text->len - NONCE_LEN, NULL, 0, text->bytes,
                                                             keys.cipher) == 0;
    sodium_memzero(&keys, sizeof keys);
    if (!opened) return dsdn_fail(error, DSDN_E_CHECKSUM, "the data of the private run cannot be decrypted");
    *text = (struct dsdn_view){*memory, text->len - DSDN_PRIVATE_OVERHEAD};
    return DSDN_OK;
}

static int seal_output(const uint8_t secret[32], struct dsdn_private_result *r, struct dsdn_error *error)
{
    size_t len = r->answer.output.len;
    uint8_t *plain = malloc(len + TRAILER_LEN);
    if (!plain) return fail_memory(error);
    if (len) memcpy(plain, r->answer.output.bytes, len);
    plain[len + TRAILER_STATUS] = r->answer.status;
    dsdn_store32(plain + len + TRAILER_CODE, r->answer.code);
    memcpy(plain + len + TRAILER_STORE, r->store_before, 32);
    struct dsdn_view text = {plain, len + TRAILER_LEN};
    int rc = dsdn_private_seal(secret, DSDN_PRIVATE_OUTPUT, &text, &r->output_memory, error);
    if (!rc)
        r->answer = (struct dsdn_answer){.status = DSDN_ANSWER_PRIVATE, .log = r->answer.log, .output = text};
    free(plain);
    return rc;
}

int dsdn_private_seal_result(const uint8_t secret[32], struct dsdn_private_result *r,
                             struct dsdn_error *error)
{
    enum { LOG_MAX = DSDN_ANSWER_LOG - DSDN_PRIVATE_OVERHEAD };
    struct dsdn_view *log = &r->answer.log;
    /* The end is kept, because errors come last. */
    if (log->len > LOG_MAX) *log = (struct dsdn_view){log->bytes + log->len - LOG_MAX, LOG_MAX};
    int rc = seal_output(secret, r, error);
    if (!rc) rc = dsdn_private_seal(secret, DSDN_PRIVATE_LOG, log, &r->log_memory, error);
    if (!rc) rc = dsdn_private_seal(secret, DSDN_PRIVATE_STORE_AFTER, &r->store, &r->store_memory, error);
    r->answer.store_len = r->store.len;
    return rc;
}

int dsdn_private_open_result(const uint8_t secret[32], struct dsdn_private_result *r,
                             struct dsdn_error *error)
{
    static const char damaged[] = "dsdn: the node returned a log that cannot be decrypted\n";
    struct dsdn_answer *answer = &r->answer;
    int rc = dsdn_private_open(secret, DSDN_PRIVATE_OUTPUT, &answer->output, &r->output_memory, error);
    if (!rc) rc = dsdn_private_open(secret, DSDN_PRIVATE_STORE_AFTER, &r->store, &r->store_memory, error);
    if (rc) return rc;
    if (answer->output.len < TRAILER_LEN)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the private result is truncated");
    answer->output.len -= TRAILER_LEN;
    const uint8_t *trailer = answer->output.bytes + answer->output.len;
    answer->status = trailer[TRAILER_STATUS];
    answer->code = dsdn_load32(trailer + TRAILER_CODE);
    answer->store_len = r->store.len;
    memcpy(r->store_before, trailer + TRAILER_STORE, 32);
    /* No commitment covers the log, so one node must not be able to spoil an agreed result with it. */
    if (dsdn_private_open(secret, DSDN_PRIVATE_LOG, &answer->log, &r->log_memory, NULL))
        answer->log = (struct dsdn_view){(const uint8_t *)damaged, sizeof damaged - 1};
    return DSDN_OK;
}

void dsdn_private_result_free(struct dsdn_private_result *r)
{
    free(r->output_memory);
    free(r->log_memory);
    free(r->store_memory);
    r->output_memory = r->log_memory = r->store_memory = NULL;
}
