/* cipher.h: how records become a tail's bytes.  Each is bound to its tail and position.
 *
 *     0 length u32    4 check 8    12 ciphertext    .. tag 16
 *
 * The length has a check of its own, because a reader ignores a last record that is not whole.  A damaged
 * length could otherwise make any record look like that one. */
#ifndef DSDN_SINKS_TAILS_CIPHER_H
#define DSDN_SINKS_TAILS_CIPHER_H

#include "sinks/tails/message.h"

enum { TAIL_RECORD_HEAD = 12, TAIL_RECORD_OVERHEAD = TAIL_RECORD_HEAD + 16 };

struct tail_cipher {
    uint8_t records[32], checks[32]; /* keys, for this tail only */
};

void tail_cipher_init(struct tail_cipher *cipher, const uint8_t secret[32], const uint8_t id[TAIL_ID_BYTES]);
void tail_cipher_wipe(struct tail_cipher *cipher);

/* Both work in place: the `len` bytes of plain text are at record + TAIL_RECORD_HEAD.  False: it is damaged.
 */
void tail_encrypt(const struct tail_cipher *cipher, uint64_t position, uint8_t *record, uint32_t len);
bool tail_decrypt(const struct tail_cipher *cipher, uint64_t position, uint8_t *record, uint32_t len);
/* Reads the length from a record's head.  False: it is damaged. */
bool tail_record_len(const struct tail_cipher *cipher, uint64_t position, const uint8_t *record,
                     uint32_t *len);

struct tail_start tail_start_at(const struct tail_cipher *cipher, uint64_t position);
bool tail_start_is_genuine(const struct tail_cipher *cipher, const struct tail_start *start);

#endif
