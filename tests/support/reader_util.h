/* reader_util.h: a reader of Celestia (adapters/celestia/reader.h) against a devnet, for tests: a chain with
 * blobs, and one hash over all that a run delivered.  Static functions only. */
#ifndef DSDN_TESTS_READER_UTIL_H
#define DSDN_TESTS_READER_UTIL_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <signal.h>
#include <cmocka.h>

#include "adapters/celestia/reader.h"
#include "log/hash.h"
#include "tests/support/devnet_util.h"

#include <stdio.h>
#include <stdlib.h>

enum { HEIGHTS = 100, PROOFS_MAX = 256 };

static uint8_t ns[DSDN_NAMESPACE_LEN];

static inline void fill(uint8_t *bytes, size_t len, uint64_t seed)
{
    for (size_t i = 0; i < len; i++) {
        seed = seed * 6364136223846793005u + 1442695040888963407u;
        bytes[i] = (uint8_t)(seed >> 40);
    }
}

/* A devnet with blobs of several sizes on many heights, one of them over several rows; empty heights between.
 */
static inline void start_chain(struct devnet *d, uint32_t rotate_every)
{
    static uint8_t bytes[40000];
    assert_int_equal(devnet_start(d, &(struct devnet_options){.blocks = DEVNET_ON_SUBMIT,
                                                              .first_blocks = 3,
                                                              .skip_auth = true,
                                                              .rotate_every = rotate_every}),
                     0);
    memset(ns, 0, sizeof ns);
    memcpy(ns + 19, "dsdntest1", 9);
    for (uint32_t i = 0; i < 12; i++) {
        size_t len = i == 5 ? sizeof bytes : 1 + i * 300;
        fill(bytes, len, i);
        assert_true(devnet_submit(d, ns, bytes, len) > 0);
        assert_true(devnet_produce(d, 1 + i % 4) > 0);
    }
    uint8_t other[DSDN_NAMESPACE_LEN];
    memcpy(other, ns, sizeof other);
    other[28]++;
    assert_true(devnet_submit(d, other, bytes, 700) > 0);
    other[28] -= 2;
    assert_true(devnet_submit(d, other, bytes, 700) > 0);
    assert_true(devnet_produce(d, 70) > 0);
}

static inline struct dsdn_endpoint_options node_at(const struct devnet *d)
{
    return (struct dsdn_endpoint_options){
        .url = d->url, .without_token = true, .timeout_ms = 60000, .retry_delay_ms = 2};
}

static inline struct dsdn_reader_options options_for(const struct dsdn_endpoint_options *node, uint64_t from)
{
    struct dsdn_reader_options o = {.endpoints = node,
                                    .endpoint_cnt = 1,
                                    .chain_id = "devnet-1",
                                    .from = from,
                                    .ahead = 16,
                                    .poll_ms = 20,
                                    .silence_ms = 60000, /* a slow machine must not change the requests */
                                    .seed = 1};
    memcpy(o.ns, ns, sizeof ns);
    return o;
}

/* The hash of a header, from the node. */
static inline void header_hash(const struct devnet *d, uint64_t height, uint8_t hash[32])
{
    char params[32];
    snprintf(params, sizeof params, "[%llu]", (unsigned long long)height);
    char *body = devnet_call(d, "header.GetByHeight", params), *at = strstr(body, "\"commit\"");
    at = at ? strstr(at, "\"hash\":\"") : NULL;
    assert_non_null(at);
    assert_true(dsdn_hex_decode(at + 8, 32, hash));
    free(body);
}

static inline struct dsdn_reader *reader_new(const struct dsdn_reader_options *o)
{
    struct dsdn_reader *r;
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (dsdn_reader_new(o, &r, &error)) fail_msg("%s", error.message);
    return r;
}

/* What a run saw, as one hash, and its proofs. */
struct seen {
    uint8_t digest[32];
    uint32_t present, absent, blobs, troubles;
    struct dsdn_view proofs[PROOFS_MAX];
    uint32_t proof_cnt;
};

static inline void add(struct seen *s, const struct dsdn_da_height *h)
{
    struct dsdn_sha256 sha;
    dsdn_sha256_init(&sha);
    dsdn_sha256_update(&sha, s->digest, 32);
    dsdn_sha256_update(&sha, &h->height, 8);
    dsdn_sha256_update(&sha, &h->time_ms, 8);
    dsdn_sha256_update(&sha, h->hash, 32);
    for (uint32_t i = 0; i < h->blob_cnt; i++) {
        assert_int_equal(h->blobs[i].index, i);
        dsdn_sha256_update(&sha, h->blobs[i].commitment, 32);
        dsdn_sha256_update(&sha, h->blobs[i].bytes, h->blobs[i].len);
    }
    dsdn_sha256_final(&sha, s->digest);
    s->blobs += h->blob_cnt;
    if (h->proof.len) {
        assert_true(s->proof_cnt < PROOFS_MAX);
        uint8_t *copy = malloc(h->proof.len);
        memcpy(copy, h->proof.bytes, h->proof.len);
        s->proofs[s->proof_cnt++] = (struct dsdn_view){copy, h->proof.len};
    }
}

static inline void seen_free(struct seen *s)
{
    for (uint32_t i = 0; i < s->proof_cnt; i++) free((void *)(uintptr_t)s->proofs[i].bytes);
}

/* Reads heights up to `last`; passing troubles are counted. */
static inline void read_to(struct dsdn_reader *r, uint64_t last, struct seen *s)
{
    while (dsdn_reader_wanted(r) <= last) {
        struct dsdn_da_height h;
        enum dsdn_da_answer answer;
        struct dsdn_error error = DSDN_ERROR_INIT;
        uint64_t wanted = dsdn_reader_wanted(r);
        int rc = dsdn_reader_next(r, 60000, &h, &answer, &error);
        if (rc == DSDN_E_AGAIN && ++s->troubles < 1000) continue;
        if (rc) fail_msg("%s: %s", dsdn_da_answer_name(answer), error.message);
        assert_int_equal(h.height, wanted);
        assert_true(answer == (h.blob_cnt ? DSDN_DA_PRESENT : DSDN_DA_ABSENT));
        s->present += answer == DSDN_DA_PRESENT;
        s->absent += answer == DSDN_DA_ABSENT;
        add(s, &h);
    }
}

/* The answer instead of a height: its code, with the text.  Only a test that fails waits for so long. */
static inline int trouble(struct dsdn_reader *r, enum dsdn_da_answer *answer, struct dsdn_error *error)
{
    struct dsdn_da_height h;
    *error = (struct dsdn_error)DSDN_ERROR_INIT;
    return dsdn_reader_next(r, 60000, &h, answer, error);
}

/* ---- reading -------------------------------------------------------------------------------------- */

#endif
