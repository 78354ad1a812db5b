/* entropy.h: the bit streams, FSE tables and Huffman tables of Zstandard (RFC 8878, section 4).  Included by unzstd.c. */
#ifndef DSDN_AUDIT_BROWSER_PORTABLE_ENTROPY_H
#define DSDN_AUDIT_BROWSER_PORTABLE_ENTROPY_H

#include "log/base.h"

enum { FSE_LOG_MAX = 9, FSE_SYMBOLS_MAX = 53, HUFFMAN_LOG_MAX = 11 };

static inline unsigned highest_bit(uint32_t x)
{
    return 31u - (unsigned)__builtin_clz(x);
}

/* Removes n bytes from the front of `in` and returns them, or NULL if it is shorter. */
static inline const uint8_t *take(struct dsdn_view *in, size_t n)
{
    if (n > in->len) return NULL;
    const uint8_t *front = in->bytes;
    in->bytes += n;
    in->len -= n;
    return front;
}

/* Returns n <= 32 bits from bit `at` on.  Bits outside the bytes are zero. */
static inline uint32_t bits_at(struct dsdn_view in, int32_t at, unsigned n)
{
    int32_t first = at >> 3;
    uint64_t word = 0;
    if (first >= 0 && (size_t)first + 8 <= in.len)
        word = dsdn_load64(in.bytes + first);
    else
        for (int32_t i = 0; i < 5; i++)
            if (first + i >= 0 && first + i < (int32_t)in.len) word |= (uint64_t)in.bytes[first + i] << 8 * i;
    return (uint32_t)(word >> (at & 7) & (((uint64_t)1 << n) - 1));
}

/* A stream that is read from its end.  `left` is negative once too many bits were read. */
struct stream {
    struct dsdn_view in;
    int32_t left;
};

static inline bool stream_open(struct stream *s, struct dsdn_view in)
{
    if (!in.len || !in.bytes[in.len - 1]) return false;
    *s = (struct stream){in, (int32_t)(8 * (in.len - 1) + highest_bit(in.bytes[in.len - 1]))};
    return true;
}

static inline uint32_t stream_read(struct stream *s, unsigned n)
{
    s->left -= (int32_t)n;
    return bits_at(s->in, s->left, n);
}

/* ---- finite state entropy ---- */

struct fse {
    bool ready;
    unsigned log;
    struct fse_state {
        uint8_t symbol, bits;
        uint16_t base;
    } states[1 << FSE_LOG_MAX];
};

/* The counts add up to 2^log.  A count of -1 stands for "less than one", and takes one state. */
static inline void fse_build(struct fse *t, const int16_t *counts, unsigned symbols, unsigned log)
{
    uint32_t size = 1u << log, end = size, at = 0, next[FSE_SYMBOLS_MAX];
    for (unsigned s = 0; s < symbols; s++) {
        next[s] = counts[s] < 0 ? 1 : (uint32_t)counts[s];
        if (counts[s] < 0) t->states[--end].symbol = (uint8_t)s;
    }
    for (unsigned s = 0; s < symbols; s++)
        for (int i = 0; i < counts[s]; i++) {
            t->states[at].symbol = (uint8_t)s;
            do at = (at + (size >> 1) + (size >> 3) + 3) & (size - 1);
            while (at >= end);
        }
    for (uint32_t i = 0; i < size; i++) {
        struct fse_state *state = &t->states[i];
        uint32_t number = next[state->symbol]++;
        state->bits = (uint8_t)(log - highest_bit(number));
        state->base = (uint16_t)((number << state->bits) - size);
    }
    t->log = log;
    t->ready = true;
}

static inline bool fse_read(struct fse *t, struct dsdn_view *in, unsigned symbols, unsigned log_max)
{
    int16_t counts[FSE_SYMBOLS_MAX] = {0};
    unsigned log = 5 + bits_at(*in, 0, 4), s = 0;
    int32_t at = 4;
    if (log > log_max) return false;
    for (uint32_t left = 1u << log; left;) {
        if (s >= symbols) return false;
        unsigned width = highest_bit(left + 1);
        uint32_t shorter = (2u << width) - 2 - left, value = bits_at(*in, at, width);
        if (value >= shorter) {
            value = bits_at(*in, at++, width + 1);
            if (value >> width) value -= shorter;
        }
        at += (int32_t)width;
        counts[s++] = (int16_t)((int)value - 1);
        left -= value ? value - 1 : 1;
        for (uint32_t zeros = 3; value == 1 && zeros == 3; at += 2) s += zeros = bits_at(*in, at, 2);
    }
    if (!take(in, ((size_t)at + 7) / 8)) return false;
    fse_build(t, counts, s, log);
    return true;
}

static inline const struct fse_state *fse_first(const struct fse *t, struct stream *s)
{
    return &t->states[stream_read(s, t->log)];
}

static inline const struct fse_state *fse_next(const struct fse *t, const struct fse_state *state, struct stream *s)
{
    return &t->states[state->base + stream_read(s, state->bits)];
}

/* ---- Huffman codes ---- */

struct huffman {
    unsigned log; /* 0: there is no table yet */
    struct huffman_code {
        uint8_t symbol, bits;
    } codes[1 << HUFFMAN_LOG_MAX];
};

/* Two states take turns until the stream is used up.  Returns the number of weights, or 0. */
static inline unsigned compressed_weights(struct dsdn_view in, uint8_t weights[256])
{
    struct fse table;
    struct stream s;
    const struct fse_state *states[2];
    if (!fse_read(&table, &in, HUFFMAN_LOG_MAX + 1, 6) || !stream_open(&s, in)) return 0;
    for (int i = 0; i < 2; i++) states[i] = fse_first(&table, &s);
    if (s.left < 0) return 0;
    for (unsigned n = 0; n < 254; n++) {
        weights[n] = states[n % 2]->symbol;
        states[n % 2] = fse_next(&table, states[n % 2], &s);
        if (s.left >= 0) continue;
        weights[n + 1] = states[(n + 1) % 2]->symbol;
        return n + 2;
    }
    return 0;
}

static inline unsigned read_weights(struct dsdn_view *in, uint8_t weights[256])
{
    const uint8_t *head = take(in, 1);
    if (!head) return 0;
    unsigned cnt = *head - 127u;
    const uint8_t *bytes = take(in, *head < 128 ? *head : (cnt + 1) / 2);
    if (!bytes) return 0;
    if (*head < 128) return compressed_weights((struct dsdn_view){bytes, *head}, weights);
    for (unsigned i = 0; i < cnt; i++) weights[i] = i % 2 ? bytes[i / 2] & 15 : bytes[i / 2] >> 4;
    return cnt;
}

static inline bool huffman_read(struct huffman *t, struct dsdn_view *in)
{
    uint8_t weights[256];
    unsigned cnt = read_weights(in, weights);
    uint32_t sum = 0, at = 0;
    for (unsigned i = 0; i < cnt; i++) sum += 1u << weights[i] >> 1;
    if (!sum) return false;
    unsigned log = highest_bit(sum) + 1;
    uint32_t rest = (1u << log) - sum; /* the last weight is implied */
    if (log > HUFFMAN_LOG_MAX || rest & (rest - 1)) return false;
    weights[cnt++] = (uint8_t)(highest_bit(rest) + 1);
    for (unsigned weight = 1; weight <= log; weight++) {
        for (unsigned s = 0; s < cnt; s++)
            for (uint32_t i = 0; weights[s] == weight && i < 1u << (weight - 1); i++)
                t->codes[at++] = (struct huffman_code){(uint8_t)s, (uint8_t)(log + 1 - weight)};
        if (!at) return false; /* the longest codes must have `log` bits */
    }
    t->log = log;
    return true;
}

static inline bool huffman_decode(const struct huffman *t, struct dsdn_view in, uint8_t *out, size_t len)
{
    struct stream s;
    if (!stream_open(&s, in)) return false;
    for (size_t i = 0; i < len; i++) {
        struct huffman_code code = t->codes[bits_at(in, s.left - (int32_t)t->log, t->log)];
        out[i] = code.symbol;
        s.left -= code.bits;
    }
    return s.left == 0;
}

#endif
