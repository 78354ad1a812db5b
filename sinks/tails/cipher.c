#include "sinks/tails/cipher.h"

#include <sodium.h>

enum { CHECK_BYTES = TAIL_RECORD_HEAD - 4 };
static const uint32_t OF_START = UINT32_MAX; /* in place of a length, which is never so large */

void tail_cipher_init(struct tail_cipher *cipher, const uint8_t secret[32], const uint8_t id[TAIL_ID_BYTES])
{
    static const char tag[] = "DSDN-tail-v1";
    uint8_t text[sizeof tag - 1 + TAIL_ID_BYTES];
    memcpy(text, tag, sizeof tag - 1);
    memcpy(text + sizeof tag - 1, id, TAIL_ID_BYTES);
    crypto_generichash((uint8_t *)cipher, sizeof *cipher, text, sizeof text, secret, 32);
}

void tail_cipher_wipe(struct tail_cipher *cipher)
{
    sodium_memzero(cipher, sizeof *cipher);
}

static void compute_check(const struct tail_cipher *cipher, uint64_t position, uint32_t len,
                          uint8_t out[TAIL_MARK_BYTES])
{
    uint8_t text[12];
    dsdn_store64(text, position);
    dsdn_store32(text + 8, len);
    crypto_generichash(out, TAIL_MARK_BYTES, text, sizeof text, cipher->checks, sizeof cipher->checks);
}

void tail_encrypt(const struct tail_cipher *cipher, uint64_t position, uint8_t *record, uint32_t len)
{
    uint8_t nonce[crypto_aead_chacha20poly1305_ietf_NPUBBYTES] = {0};
    uint8_t check[TAIL_MARK_BYTES];
    uint8_t *text = record + TAIL_RECORD_HEAD;
    compute_check(cipher, position, len, check);
    dsdn_store32(record, len);
    memcpy(record + 4, check, CHECK_BYTES);
    dsdn_store64(nonce, position);
    crypto_aead_chacha20poly1305_ietf_encrypt_detached(text, text + len, NULL, text, len, NULL, 0, NULL,
                                                       nonce, cipher->records);
}

bool tail_decrypt(const struct tail_cipher *cipher, uint64_t position, uint8_t *record, uint32_t len)
{
    uint8_t nonce[crypto_aead_chacha20poly1305_ietf_NPUBBYTES] = {0};
    uint8_t *text = record + TAIL_RECORD_HEAD;
    dsdn_store64(nonce, position);
    return crypto_aead_chacha20poly1305_ietf_decrypt_detached(text, NULL, text, len, text + len, NULL, 0,
                                                              nonce, cipher->records) == 0;
}

bool tail_record_len(const struct tail_cipher *cipher, uint64_t position, const uint8_t *record,
                     uint32_t *len)
{
    uint8_t check[TAIL_MARK_BYTES];
    *len = dsdn_load32(record);
    compute_check(cipher, position, *len, check);
    return *len <= TAIL_RECORD_MAX && sodium_memcmp(check, record + 4, CHECK_BYTES) == 0;
}

struct tail_start tail_start_at(const struct tail_cipher *cipher, uint64_t position)
{
    struct tail_start start = {.position = position};
    if (position) compute_check(cipher, position, OF_START, start.mark);
    return start;
}

bool tail_start_is_genuine(const struct tail_cipher *cipher, const struct tail_start *start)
{
    const struct tail_start genuine = tail_start_at(cipher, start->position);
    return sodium_memcmp(genuine.mark, start->mark, TAIL_MARK_BYTES) == 0;
}
