/* member_words.h: what a member of a committee sends when it signs, made from docs/formats/committee.md and
 * docs/formats/committee.md alone.  Static functions only; links nothing but log/. */
#ifndef DSDN_TESTS_MEMBER_WORDS_H
#define DSDN_TESTS_MEMBER_WORDS_H

#include "log/frost.h"
#include "log/hash.h"
#include "log/sign.h"

#include <string.h>

enum { WORD_SIGNER = 130, WORD_MOST = 262 + 1024 };

/* One partial signature, and the list of signers that it was made for. */
struct word_share {
    uint8_t partial[32], list[WORD_SIGNER * 21];
    uint32_t list_len;
};

/* All cnt members of a group sign; *out has the part of number `who`.  seed: other nonces. */
static inline void word_sign(struct word_share *out, const struct dsdn_frost_secret_share *shares,
                             uint32_t cnt, uint32_t who, const uint8_t group_key[32],
                             const uint8_t digest[32], uint64_t seed)
{
    struct dsdn_frost_secret_nonces nonces, own = {.commitment = {.id = 0}};
    struct dsdn_frost_commitment signers[21];
    struct dsdn_frost_session session;
    memset(out, 0, sizeof *out);
    for (uint32_t i = 0; i < cnt; i++) {
        uint8_t random[64] = {(uint8_t)(i + 1)};
        dsdn_store64(random + 8, seed);
        memcpy(random + 32, digest, 32);
        dsdn_frost_commit(&shares[i], random, &nonces);
        if (i == who) own = nonces;
        signers[i] = nonces.commitment;
        dsdn_store16(out->list + out->list_len, signers[i].id);
        memcpy(out->list + out->list_len + 2, signers[i].hiding, 32);
        memcpy(out->list + out->list_len + 34, signers[i].binding, 32);
        out->list_len += WORD_SIGNER;
    }
    if (dsdn_frost_begin(&session, group_key, digest, 32, signers, cnt, NULL))
        (void)dsdn_frost_sign(&session, &shares[who], &own, out->partial);
}

struct word_said {
    const uint8_t *genesis;
    const struct dsdn_sign_key *key; /* of the member */
    uint16_t from;                   /* its share index */
    uint8_t subject;                 /* 1 a batch, 2 a receipt */
    uint64_t epoch, sequence;
    const uint8_t *digest; /* what is signed, and of what: */
    struct dsdn_view content;
    const struct word_share *share;
};

/* Evidence: the message and what was signed.  Returns its length. */
static inline uint32_t word_put(const struct word_said *w, uint8_t *out)
{
    uint8_t digest[32];
    memset(out, 0, 196);
    memcpy(out, "DSDM\1\6", 6);
    out[6] = w->subject;
    dsdn_store16(out + 8, w->from);
    dsdn_store16(out + 10, 1);
    memcpy(out + 12, w->genesis, 32);
    dsdn_store64(out + 44, w->epoch);
    dsdn_store64(out + 52, w->sequence);
    memcpy(out + 68, w->digest, 32);
    memcpy(out + 196, w->share->partial, 32);
    dsdn_sha256(w->share->list, w->share->list_len, out + 228);
    dsdn_sha256(out + 196, 64, out + 100);
    dsdn_tagged("dsdn/member/1", out, 132, digest);
    dsdn_sign(w->key, digest, out + 132);
    dsdn_store16(out + 260, (uint16_t)w->content.len);
    memcpy(out + 262, w->content.bytes, w->content.len);
    return 262 + (uint32_t)w->content.len;
}

#endif
