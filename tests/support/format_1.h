/* format_1.h: commits of format 1, which the product only reads.  Static functions only. */
#ifndef DSDN_TESTS_SUPPORT_FORMAT_1_H
#define DSDN_TESTS_SUPPORT_FORMAT_1_H

#include "products/storage/buckets/commit.h"
#include "products/storage/files/format/format.h"

#include <stdlib.h>

/* Turns the record of a commit without features or a map into format 1, and returns its new length. */
static inline uint32_t commit_to_format_1(uint8_t *record, uint32_t len, const struct dsdn_sign_key *owner)
{
    enum { VERSION_AT = 8, DIGEST_AT = 9, HEAD_AT = 41, PRIVATE_HEAD = 48, TRAILER = 4 };
    enum { ADDED = BUCKET_FEATURES_LEN + 8 + 1 };
    uint8_t *head = record + HEAD_AT, key[32];
    const uint32_t rest = len - HEAD_AT - TRAILER;
    const int enc = dsdn_file_enc_of(head, rest);
    record[VERSION_AT] = 1;
    if (enc != DSDN_FILE_PLAIN) {
        const uint32_t head_len = PRIVATE_HEAD + dsdn_file_reader_cnt(head) * DSDN_FILE_LOCK;
        uint8_t *body = head + head_len;
        if (dsdn_file_unlock(head, rest, record + DIGEST_AT, owner, key, NULL)) abort();
        struct dsdn_file_cipher *cipher = dsdn_file_cipher_new((uint8_t)enc, key, record + DIGEST_AT);
        if (!dsdn_file_open(cipher, 0, 0, true, body, rest - head_len)) abort();
        dsdn_file_seal(cipher, 0, 0, true, body, rest - head_len - DSDN_FILE_TAG - ADDED, body);
        dsdn_file_cipher_free(cipher);
    }
    len -= ADDED;
    dsdn_store32(record + len - TRAILER, len);
    return len;
}

#endif
