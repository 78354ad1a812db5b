/* runs.h: presents a message and its padding as runs of consecutive blocks.
 *
 * The runs are: blocks straight from the head, a copy of the block that joins head and body, blocks straight from the body,
 * and a padded copy of the rest.  A short message is a single run. */
#ifndef DSDN_LOG_HASH_RUNS_H
#define DSDN_LOG_HASH_RUNS_H

#include "log/hash.h"

#ifdef __AVX512BW__
#include <immintrin.h>
#endif

enum {
    COPY_MAX = 320, /* the rest of a message up to this length is copied and padded in one piece */
    COPY_CAP = 384  /* COPY_MAX with padding, in whole blocks */
};

struct runs {
    const struct dsdn_sha256_job *job;
    size_t done;       /* bytes of the message before or inside the current run */
    const uint8_t *at; /* the next block of the run */
    size_t left;       /* blocks left in the run */
    uint8_t *copy;     /* COPY_CAP bytes */
};

static inline void copy_bytes(uint8_t *to, const uint8_t *from, size_t len)
{
#ifdef __AVX512BW__
    for (; len > 64; to += 64, from += 64, len -= 64) memcpy(to, from, 64);
    if (!len) return;
    const __mmask64 part = UINT64_MAX >> (64 - len);
    _mm512_mask_storeu_epi8(to, part, _mm512_maskz_loadu_epi8(part, from));
#else
    if (len >= 16) {
        for (size_t i = 0; i + 16 < len; i += 16) memcpy(to + i, from + i, 16);
        memcpy(to + len - 16, from + len - 16, 16);
    } else if (len >= 8) {
        memcpy(to, from, 8);
        memcpy(to + len - 8, from + len - 8, 8);
    } else if (len >= 4) {
        memcpy(to, from, 4);
        memcpy(to + len - 4, from + len - 4, 4);
    } else {
        for (size_t i = 0; i < len; i++) to[i] = from[i];
    }
#endif
}

/* Copies bytes [from, from + len) of head || body. */
static inline void copy_message(uint8_t *to, const struct dsdn_sha256_job *job, size_t from, size_t len)
{
    if (from < job->head_len) {
        size_t part = job->head_len - from < len ? job->head_len - from : len;
        copy_bytes(to, job->head + from, part);
        to += part;
        from += part;
        len -= part;
    }
    if (len) copy_bytes(to, job->body + (from - job->head_len), len);
}

/* Sets up the next run.  Returns false if the message is complete. */
static inline __attribute__((always_inline)) bool runs_next(struct runs *r)
{
    const struct dsdn_sha256_job *job = r->job;
    size_t total = job->head_len + job->body_len;
    if (r->done > total) return false;
    size_t rest = total - r->done;
    if (rest <= COPY_MAX) {
        size_t blocks = (rest + 9 + 63) / 64;
        uint8_t *end = r->copy + 64 * blocks;
        /* At most 72 bytes follow the message.  It is copied afterwards, over the zeros that it covers. */
        memset(end - 64, 0, 64);
        if (blocks > 1) memset(end - 72, 0, 8);
        copy_message(r->copy, job, r->done, rest);
        r->copy[rest] = 0x80;
        dsdn_store64_be(end - 8, (uint64_t)total * 8);
        r->at = r->copy;
        r->left = blocks;
        r->done = total + 1;
        return true;
    }
    if (r->done >= job->head_len) {
        r->at = job->body + (r->done - job->head_len);
        r->left = rest / 64;
    } else if (job->head_len - r->done >= 64) {
        r->at = job->head + r->done;
        r->left = (job->head_len - r->done) / 64;
    } else {
        copy_message(r->copy, job, r->done, 64);
        r->at = r->copy;
        r->left = 1;
    }
    r->done += r->left * 64;
    return true;
}

/* Sets up the first run of a message.  r->copy must be set. */
static inline __attribute__((always_inline)) void runs_start(struct runs *r, const struct dsdn_sha256_job *job)
{
    r->job = job;
    r->done = 0;
    runs_next(r);
}

/* Writes the only block of a message of dsdn_sha256_counted, with a counter of zero. */
static inline void counted_block(const uint8_t *message, uint32_t len, uint8_t block[64])
{
    memset(block, 0, 64);
    memcpy(block, message, len - 4);
    block[len] = 0x80;
    dsdn_store64_be(block + 56, (uint64_t)len * 8);
}

#endif
