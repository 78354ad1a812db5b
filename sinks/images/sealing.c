#include "sinks/images/sealing.h"

#include "log/hash.h"

#include <sodium.h>
#include <stdlib.h>

static const uint8_t magic[8] = {0, 'D', 'S', 'D', 'P', 'R', 'V', '1'};

enum { AT_SECRET = 8, AT_WORKLOAD = 40, AT_MANIFEST = 72 };
enum { NONCE_LEN = crypto_aead_xchacha20poly1305_ietf_NPUBBYTES };
enum { ENDING_LEN = 5 }; /* status u8 and code u32, after the output */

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

static int seal_output(const uint8_t secret[32], struct dsdn_answer *answer, uint8_t **memory,
                       struct dsdn_error *error)
{
    size_t len = answer->output.len;
    uint8_t *plain = malloc(len + ENDING_LEN);
    if (!plain) return fail_memory(error);
    if (len) memcpy(plain, answer->output.bytes, len);
    plain[len] = answer->status;
    dsdn_store32(plain + len + 1, answer->code);
    struct dsdn_view text = {plain, len + ENDING_LEN};
    int rc = dsdn_private_seal(secret, DSDN_PRIVATE_OUTPUT, &text, memory, error);
    if (!rc)
        *answer = (struct dsdn_answer){.status = DSDN_ANSWER_PRIVATE, .log = answer->log, .output = text};
    free(plain);
    return rc;
}

int dsdn_private_seal_result(const uint8_t secret[32], struct dsdn_answer *answer, struct dsdn_view *store,
                             struct dsdn_private_memory *memory, struct dsdn_error *error)
{
    enum { LOG_MAX = DSDN_ANSWER_LOG - DSDN_PRIVATE_OVERHEAD };
    struct dsdn_view *log = &answer->log;
    if (log->len > LOG_MAX)
        *log = (struct dsdn_view){log->bytes + log->len - LOG_MAX, LOG_MAX}; /* errors come last */
    int rc = seal_output(secret, answer, &memory->output, error);
    if (!rc) rc = dsdn_private_seal(secret, DSDN_PRIVATE_LOG, log, &memory->log, error);
    if (!rc) rc = dsdn_private_seal(secret, DSDN_PRIVATE_STORE_AFTER, store, &memory->store, error);
    answer->store_len = store->len;
    return rc;
}

int dsdn_private_open_result(const uint8_t secret[32], struct dsdn_answer *answer, struct dsdn_view *store,
                             struct dsdn_private_memory *memory, struct dsdn_error *error)
{
    static const char damaged[] = "dsdn: the node returned a log that cannot be decrypted\n";
    int rc = dsdn_private_open(secret, DSDN_PRIVATE_OUTPUT, &answer->output, &memory->output, error);
    if (!rc) rc = dsdn_private_open(secret, DSDN_PRIVATE_STORE_AFTER, store, &memory->store, error);
    if (rc) return rc;
    if (answer->output.len < ENDING_LEN)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the private result is truncated");
    answer->output.len -= ENDING_LEN;
    answer->status = answer->output.bytes[answer->output.len];
    answer->code = dsdn_load32(answer->output.bytes + answer->output.len + 1);
    answer->store_len = store->len;
    /* No commitment covers the log, so one node must not be able to spoil an agreed result with it. */
    if (dsdn_private_open(secret, DSDN_PRIVATE_LOG, &answer->log, &memory->log, NULL))
        answer->log = (struct dsdn_view){(const uint8_t *)damaged, sizeof damaged - 1};
    return DSDN_OK;
}

void dsdn_private_memory_free(struct dsdn_private_memory *memory)
{
    free(memory->output);
    free(memory->log);
    free(memory->store);
    *memory = (struct dsdn_private_memory){NULL};
}
