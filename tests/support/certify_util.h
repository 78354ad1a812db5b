/* certify_util.h: whoever gathers signatures (certify.h), and members that say what a test wants.  Static
 * functions only. */
#ifndef DSDN_TESTS_CERTIFY_UTIL_H
#define DSDN_TESTS_CERTIFY_UTIL_H

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "roles/events.h"
#include "adapters/fallback/certify.h"
#include "sinks/fallback/petition.h"

#include <stdio.h>
#include <string.h>

enum { MOST = 6, SET = 5, SEQUENCE = 40, LOOK_MS = 1000 };

static const uint8_t genesis[32] = {7};
static struct dsdn_sign_key keys[MOST];
static uint8_t members[MOST][32];
static struct dsdn_certify *c;
static struct dsdn_certify_out out; /* the newest frame that was to be sent */
static uint64_t now_ms;
static uint64_t certified_from; /* batches from there on have a certificate here */

static inline bool earlier(void *self, uint64_t sequence, struct dsdn_buffer *to)
{
    (void)self;
    to->len = 0;
    return sequence >= certified_from && !dsdn_buffer_add(to, (const uint8_t *)&sequence, 8, NULL);
}

static inline void begin(uint32_t cnt)
{
    for (uint8_t i = 0; i < MOST; i++) {
        dsdn_sign_key_from_seed(&keys[i], (uint8_t[32]){i + 1});
        memcpy(members[i], keys[i].public_key, 32);
    }
    c = dsdn_certify_new(
        &(struct dsdn_certify_options){.genesis = genesis, .members = cnt, .earlier = earlier});
    assert_non_null(c);
    now_ms = 1000000;
    certified_from = 0;
    dsdn_certify_have(c, SEQUENCE, true, LOOK_MS);
}

static inline struct dsdn_batch batch_of(uint8_t name)
{
    static uint8_t bytes[100] = "a batch";
    return (struct dsdn_batch){
        .header.sequence = SEQUENCE, .bytes = bytes, .len = sizeof bytes, .hash = {name}};
}

static inline void certify(uint8_t name, uint32_t cnt, uint8_t percent)
{
    struct dsdn_batch batch = batch_of(name);
    struct dsdn_signer_set set = {.members = members[0], .count = cnt, .percent = percent};
    assert_int_equal(dsdn_certify_begin(c, &batch, SET, &set, NULL), 0);
}

/* What is asked next; 0: nothing now. */
static inline enum dsdn_witness_ask asks(uint32_t member)
{
    if (!dsdn_certify_next(c, now_ms, &out)) return 0;
    assert_int_equal(out.member, member);
    return (enum dsdn_witness_ask)out.head.bytes[5];
}

static inline uint64_t asked_from(void)
{
    return dsdn_load64(out.head.bytes + 40);
}

static inline void answers(uint32_t member, enum dsdn_witness_answer what, uint64_t next, const void *body,
                           size_t len)
{
    uint8_t frame[DSDN_WITNESS_ANSWER_LEN + 1000];
    struct dsdn_answered a = {.answer = what, .next = next, .height = 9, .set = SET};
    memcpy(a.witness, members[member], 32);
    dsdn_answered_encode(&a, frame);
    if (len) memcpy(frame + DSDN_WITNESS_ANSWER_LEN, body, len);
    dsdn_certify_take(c, member, frame, DSDN_WITNESS_ANSWER_LEN + len, now_ms);
}

static inline void signs(uint32_t member, uint8_t name)
{
    uint8_t digest[32], signature[64];
    dsdn_certificate_message(genesis, SET, SEQUENCE, batch_of(name).hash, digest);
    dsdn_sign(&keys[member], digest, signature);
    answers(member, DSDN_ANSWER_SIGNED, SEQUENCE, signature, sizeof signature);
}

/* All say that they have what the caller has. */
static inline void all_are_here(uint32_t cnt)
{
    for (uint32_t i = 0; i < cnt; i++) {
        assert_int_equal(asks(i), DSDN_ASK_READ);
        answers(i, DSDN_ANSWER_BATCHES, SEQUENCE, NULL, 0);
    }
}

/* How long nothing is asked, to the millisecond. */
static inline uint64_t pause(void)
{
    uint64_t since = now_ms;
    while (!dsdn_certify_next(c, now_ms, &out)) assert_true(++now_ms - since < 1000000);
    return now_ms - since;
}

#endif
