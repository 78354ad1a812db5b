/* patch.h: inputs that are changes to a valid message, for formats whose hashes and signatures a fuzzer cannot guess. */
#ifndef DSDN_TESTS_FUZZ_PATCH_H
#define DSDN_TESTS_FUZZ_PATCH_H

#include "tests/fuzz/fuzz.h"

#include "log/source.h"

static inline void buffer_add(struct dsdn_buffer *buffer, const void *bytes, size_t len)
{
    CHECK(!len || dsdn_buffer_add(buffer, bytes, len, NULL) == 0);
}

/* Up to `len` bytes from the front of the input. */
static inline struct dsdn_view take_bytes(struct input *in, size_t len)
{
    struct dsdn_view bytes = {in->at, len < in->left ? len : in->left};
    in->at += bytes.len;
    in->left -= bytes.len;
    return bytes;
}

/* A patch is a count u8, of which three bits are used, and that many changes: a kind u8, a place u16 and a number u8.  Kind 1 cuts the
 * message at the place, 2 appends that number of bytes from the input, 3 writes eight bytes of the number; the others XOR one byte. */
static inline void take_patch(struct input *in, struct dsdn_buffer *message)
{
    for (unsigned cnt = take8(in) & 7; cnt--;) {
        uint8_t kind = take8(in) & 7;
        size_t place = take16(in) % (message->len + 1);
        uint8_t number = take8(in);
        if (kind == 1) {
            message->len = place;
        } else if (kind == 2) {
            struct dsdn_view more = take_bytes(in, number);
            buffer_add(message, more.bytes, more.len);
        } else if (kind == 3) {
            for (size_t i = place; i < place + 8 && i < message->len; i++) message->bytes[i] = number;
        } else if (place < message->len) {
            message->bytes[place] ^= number;
        }
    }
}

/* A copy without spare room, so that a read beyond its end is seen.  Free its bytes with view_free. */
static inline struct dsdn_view view_copy(const struct dsdn_buffer *message)
{
    return (struct dsdn_view){fuzz_copy(message->bytes, message->len), message->len};
}

static inline void view_free(struct dsdn_view view)
{
    free((void *)(uintptr_t)view.bytes);
}

/* Makes `key` the author of a bundle, corrects its length, and signs it. */
static inline void bundle_seal(uint8_t *bytes, size_t len, const uint8_t genesis[32], const struct dsdn_sign_key *key)
{
    struct dsdn_bundle bundle;
    const uint8_t *at = bytes;
    uint8_t message[32];
    if (len < DSDN_BUNDLE_LEN) return;
    memcpy(bytes + DSDN_BUNDLE_AT_AUTHOR, key->public_key, 32);
    dsdn_store32(bytes + DSDN_BUNDLE_AT_EVENTS_LEN, (uint32_t)(len - DSDN_BUNDLE_LEN));
    if (dsdn_bundle_next(bytes, &at, bytes + len, &bundle, NULL)) return;
    dsdn_bundle_message(genesis, &bundle, message);
    dsdn_sign(key, message, bytes + DSDN_BUNDLE_AT_SIGNATURE);
}

#endif
