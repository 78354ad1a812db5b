/* attestation.c: the MuSig2 session in which the attestors of a link make one signature (docs/formats/phantom-seats.md).
 *
 * Attestor 0 leads.  The others offer it a nonce, it sends them the set of signers, and they answer with partial signatures.  If
 * one does not answer, the leader starts again without it.  An attestor that is still not in the hub's map after some time posts
 * a signature of its own, so a leader cannot deprive it of its pay.
 *
 * A secret nonce is random, exists only in `struct phantom_session`, and is wiped by the one signature that uses it. */
#include "products/phantom/duties/internal.h"

#include "products/phantom/crypto/blake3.h"
#include "products/phantom/crypto/musig.h"

#include <sodium.h>
#include <stdlib.h>

enum { LEADER = 0, RETRIES_UNTIL_ALONE = 8, NONCE_LEN = PHANTOM_MUSIG_NONCE_LEN };

/* A message: kind, shard, sequence, draw, sender, a signer's public nonce, the body of the kind, and the sender's signature. */
enum kind { OFFER = 0, CHALLENGE = 1, PARTIAL = 2, KIND_CNT };
enum { AT_SHARD = 1, AT_SEQUENCE = 2, AT_DRAW = 10, AT_SENDER = 18, AT_NONCE = 19, AT_BODY = AT_NONCE + NONCE_LEN };
enum { CHALLENGE_LEN = 16 + NONCE_LEN };
static const size_t body_lens[KIND_CNT] = {[OFFER] = 0, [CHALLENGE] = CHALLENGE_LEN, [PARTIAL] = 32};

struct map {
    uint64_t words[2];
};

/* What only the leader has. */
struct round {
    bool signing;
    uint64_t until_ms;
    struct map offered, answered, dropped;
    uint8_t nonces[PHANTOM_ATTESTORS_MAX][NONCE_LEN], partials[PHANTOM_ATTESTORS_MAX][32];
    uint8_t keys[PHANTOM_ATTESTORS_MAX][33];
    struct phantom_musig_group group;
    struct phantom_musig_session musig;
};

struct phantom_session {
    struct phantom_row_attested_link link; /* with the map of the latest tick */
    int me;                                /* -1: this seat is no attestor, and the rest is absent */
    uint32_t cnt;
    uint8_t network[32], message[32];
    bool has_data, has_nonce;
    uint64_t due_ms, alone_ms;
    struct phantom_musig_secret_nonce secret_nonce;
    uint8_t nonce[NONCE_LEN];
    struct map finished; /* the signers of `signature`, which is submitted until the hub has it */
    uint8_t signature[64];
    struct round *round;
    struct {
        uint8_t seat[32], point[33];
    } attestors[];
};

static bool has(struct map m, uint32_t i)
{
    return phantom_map_has(m.words[0], m.words[1], i);
}

static void add(struct map *m, uint32_t i)
{
    m->words[i / 64] |= UINT64_C(1) << i % 64;
}

static uint32_t size_of(struct map m)
{
    return (uint32_t)(__builtin_popcountll(m.words[0]) + __builtin_popcountll(m.words[1]));
}

static struct map without(struct map a, struct map b)
{
    return (struct map){{a.words[0] & ~b.words[0], a.words[1] & ~b.words[1]}};
}

static struct map in_hub(const struct phantom_session *s)
{
    return (struct map){{s->link.map_low, s->link.map_high}};
}

static void close_session(struct phantom_session **s)
{
    if (!*s) return;
    free((*s)->round);
    sodium_memzero(*s, sizeof **s);
    free(*s);
    *s = NULL;
}

void phantom_attestation_free(struct phantom_duties *d)
{
    for (uint32_t shard = 0; shard < PHANTOM_SHARDS_MAX; shard++) close_session(&d->sessions[shard]);
}

/* NULL: no memory. */
static struct phantom_session *open_session(const struct phantom_duties *d, const struct dsdn_state *hub,
                                            const struct phantom_row_attested_link *link)
{
    const struct phantom_row_ticket *attestors[PHANTOM_ATTESTORS_MAX], *mine = phantom_ticket(hub, link->draw, d->key.public_key);
    uint32_t cnt = mine && dsdn_equal32(mine->attest_key, d->attest_point + 1) ? phantom_attestors(hub, link, attestors) : 0;
    int me = (int)cnt - 1;
    while (me >= 0 && attestors[me] != mine) me--;
    if (me < 0) cnt = 0;

    struct phantom_session *s = calloc(1, sizeof *s + cnt * sizeof s->attestors[0]);
    if (s && me == LEADER && !(s->round = calloc(1, sizeof *s->round))) close_session(&s);
    if (!s) return NULL;
    s->link = *link;
    s->me = me;
    s->cnt = cnt;
    memcpy(s->network, dsdn_head(hub)->genesis, 32);
    phantom_attest_message(s->network, link->shard[0], link->sequence, link->draw, link->data_root, s->message);
    for (uint32_t i = 0; i < cnt; i++) {
        memcpy(s->attestors[i].seat, attestors[i]->seat, 32);
        s->attestors[i].point[0] = 2;
        memcpy(s->attestors[i].point + 1, attestors[i]->attest_key, 32);
    }
    return s;
}

static void digest_of(const struct phantom_session *s, const uint8_t *message, size_t len, uint8_t digest[32])
{
    struct phantom_blake3 h;
    phantom_blake3_init_tag(&h, "phantom/session/1");
    phantom_blake3_update(&h, s->network, 32);
    phantom_blake3_update(&h, message, len);
    phantom_blake3_final(&h, digest);
}

static void send_to(struct phantom_duties *d, const struct phantom_session *s, uint32_t to, enum kind kind, const uint8_t *nonce,
                    const uint8_t *body)
{
    uint8_t message[AT_BODY + CHALLENGE_LEN + 64] = {(uint8_t)kind, s->link.shard[0], [AT_SENDER] = (uint8_t)s->me}, digest[32];
    size_t len = AT_BODY + body_lens[kind];
    dsdn_store64(message + AT_SEQUENCE, s->link.sequence);
    dsdn_store64(message + AT_DRAW, s->link.draw);
    memcpy(message + AT_NONCE, nonce, NONCE_LEN);
    if (body) memcpy(message + AT_BODY, body, body_lens[kind]);
    digest_of(s, message, len, digest);
    dsdn_sign(&d->key, digest, message + len);
    d->host.send(d->host.self, s->attestors[to].seat, message, len + 64);
}

/* ---- signing ---- */

static bool make_nonce(struct phantom_duties *d, struct phantom_session *s)
{
    const struct phantom_musig_nonce_input input = {.key = d->attest_point, .secret = d->attest_secret, .message = {s->message, 32}};
    uint8_t random[32];
    d->host.random(d->host.self, random);
    s->has_nonce = phantom_musig_nonce(&s->secret_nonce, s->nonce, random, &input);
    sodium_memzero(random, sizeof random);
    return s->has_nonce;
}

static bool use_nonce(struct phantom_duties *d, struct phantom_session *s, const struct phantom_musig_session *musig, uint8_t partial[32])
{
    s->has_nonce = false;
    return phantom_musig_sign(partial, &s->secret_nonce, d->attest_secret, musig);
}

static bool begin_musig(const struct phantom_session *s, struct map signers, const uint8_t nonce_sum[NONCE_LEN],
                        uint8_t keys[PHANTOM_ATTESTORS_MAX][33], struct phantom_musig_group *group, struct phantom_musig_session *musig)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < s->cnt; i++)
        if (has(signers, i)) memcpy(keys[cnt++], s->attestors[i].point, 33);
    return cnt == size_of(signers) && phantom_musig_group(group, keys[0], cnt, NULL) &&
           phantom_musig_session(musig, group, nonce_sum, (struct dsdn_view){s->message, 32});
}

static void submit_signature(struct phantom_duties *d, const struct phantom_session *s)
{
    const struct phantom_ev_attestor_aggregate_posted e = {s->link.shard[0],     s->link.sequence,     s->link.draw, s->link.data_root,
                                                           s->finished.words[0], s->finished.words[1], s->signature};
    phantom_duties_submit(d, PHANTOM_HUB, PHANTOM_TYPE_attestor_aggregate_posted, &e);
}

static void sign_alone(struct phantom_duties *d, struct phantom_session *s)
{
    uint8_t keys[PHANTOM_ATTESTORS_MAX][33], partial[32];
    struct phantom_musig_group group;
    struct phantom_musig_session musig;
    struct map alone = {0};
    add(&alone, (uint32_t)s->me);
    if (d->signer) {
        if (phantom_seat_sign(d->signer, phantom_attest_statement(s->network, &s->link), s->signature)) s->finished = alone;
        return;
    }
    if (make_nonce(d, s) && begin_musig(s, alone, s->nonce, keys, &group, &musig) && use_nonce(d, s, &musig, partial) &&
        phantom_musig_finish(s->signature, partial, 1, &musig, NULL))
        s->finished = alone;
}

static int on_challenge(struct phantom_duties *d, struct phantom_session *s, const uint8_t *nonce, const uint8_t *body,
                        struct dsdn_error *error)
{
    if (!s->has_nonce || memcmp(nonce, s->nonce, NONCE_LEN) != 0) return DSDN_OK; /* a repetition, or from before a restart */
    const struct map signers = {{dsdn_load64(body), dsdn_load64(body + 8)}};
    uint8_t keys[PHANTOM_ATTESTORS_MAX][33], partial[32];
    struct phantom_musig_group group;
    struct phantom_musig_session musig;
    if (!has(signers, (uint32_t)s->me) || !begin_musig(s, signers, body + 16, keys, &group, &musig)) {
        s->has_nonce = false; /* so that each offer costs at most one aggregation of keys */
        return dsdn_fail(error, DSDN_E_MALFORMED, "the leader of an attestation named wrong signers or a malformed sum of nonces");
    }
    if (use_nonce(d, s, &musig, partial)) send_to(d, s, LEADER, PARTIAL, nonce, partial);
    return DSDN_OK;
}

/* ---- leading ---- */

static void end_round(struct phantom_duties *d, struct phantom_session *s, uint64_t now_ms)
{
    struct round *r = s->round;
    uint8_t partials[PHANTOM_ATTESTORS_MAX][32];
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < s->cnt; i++) {
        if (has(r->answered, i)) memcpy(partials[cnt++], r->partials[i], 32);
        else if (has(r->offered, i)) add(&r->dropped, i);
    }
    if (cnt == size_of(r->offered) && phantom_musig_finish(s->signature, partials[0], cnt, &r->musig, NULL)) {
        s->finished = r->offered;
        submit_signature(d, s);
    }
    r->signing = false;
    r->offered = r->answered = (struct map){0};
    r->until_ms = now_ms + 2 * d->retry_ms;
}

static void start_round(struct phantom_duties *d, struct phantom_session *s, uint64_t now_ms)
{
    struct round *r = s->round;
    uint8_t nonces[PHANTOM_ATTESTORS_MAX][NONCE_LEN], body[CHALLENGE_LEN];
    uint32_t cnt = 0;
    if (!make_nonce(d, s)) return;
    memcpy(r->nonces[LEADER], s->nonce, NONCE_LEN);
    add(&r->offered, LEADER);
    for (uint32_t i = 0; i < s->cnt; i++)
        if (has(r->offered, i)) memcpy(nonces[cnt++], r->nonces[i], NONCE_LEN);
    dsdn_store64(body, r->offered.words[0]);
    dsdn_store64(body + 8, r->offered.words[1]);
    if (!phantom_musig_nonce_sum(body + 16, nonces[0], cnt, NULL) || !begin_musig(s, r->offered, body + 16, r->keys, &r->group, &r->musig) ||
        !use_nonce(d, s, &r->musig, r->partials[LEADER]))
        return;
    add(&r->answered, LEADER);
    r->signing = true;
    r->until_ms = now_ms + d->retry_ms;
    for (uint32_t i = LEADER + 1; i < s->cnt; i++)
        if (has(r->offered, i)) send_to(d, s, i, CHALLENGE, r->nonces[i], body);
}

static void lead(struct phantom_duties *d, struct phantom_session *s, uint64_t now_ms)
{
    struct round *r = s->round;
    if (size_of(s->finished)) return;
    if (!r->signing && (now_ms >= r->until_ms || 1 + size_of(r->offered) + size_of(r->dropped) == s->cnt)) start_round(d, s, now_ms);
    if (r->signing && (now_ms >= r->until_ms || !size_of(without(r->offered, r->answered)))) end_round(d, s, now_ms);
}

static int on_offer(struct phantom_session *s, uint32_t from, const uint8_t *nonce, struct dsdn_error *error)
{
    struct round *r = s->round;
    if (!phantom_point_valid(nonce) || !phantom_point_valid(nonce + 33))
        return dsdn_fail(error, DSDN_E_MALFORMED, "attestor %u offered a malformed nonce", from);
    if (r->signing || has(r->dropped, from)) return DSDN_OK;
    memcpy(r->nonces[from], nonce, NONCE_LEN);
    add(&r->offered, from);
    return DSDN_OK;
}

static int on_partial(struct phantom_session *s, uint32_t from, const uint8_t *nonce, const uint8_t *partial, struct dsdn_error *error)
{
    struct round *r = s->round;
    if (!r->signing || !has(without(r->offered, r->answered), from) || memcmp(nonce, r->nonces[from], NONCE_LEN) != 0) return DSDN_OK;
    if (!phantom_musig_verify(partial, nonce, s->attestors[from].point, &r->musig))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the partial signature of attestor %u does not verify", from);
    memcpy(r->partials[from], partial, 32);
    add(&r->answered, from);
    return DSDN_OK;
}

int phantom_duties_receive(struct phantom_duties *d, const uint8_t *message, size_t len, uint64_t now_ms, struct dsdn_error *error)
{
    if (len < AT_BODY || message[0] >= KIND_CNT || message[AT_SHARD] >= PHANTOM_SHARDS_MAX || len != AT_BODY + body_lens[message[0]] + 64)
        return dsdn_fail(error, DSDN_E_MALFORMED, "a message of %zu bytes is not part of an attestation", len);
    struct phantom_session *s = d->sessions[message[AT_SHARD]];
    if (!s || s->me < 0 || !d->host.send || s->link.sequence != dsdn_load64(message + AT_SEQUENCE) ||
        s->link.draw != dsdn_load64(message + AT_DRAW))
        return DSDN_OK; /* the sender is ahead or behind */

    const uint32_t from = message[AT_SENDER];
    const bool from_leader = message[0] == CHALLENGE;
    uint8_t digest[32];
    if (from >= s->cnt || (from == LEADER) != from_leader || (s->me == LEADER) == from_leader)
        return dsdn_fail(error, DSDN_E_MALFORMED, "attestor %u cannot send this message to attestor %d", from, s->me);
    digest_of(s, message, len - 64, digest);
    if (!dsdn_verify(NULL, s->attestors[from].seat, digest, message + len - 64))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "attestor %u has not signed this message", from);
    if (from_leader) return on_challenge(d, s, message + AT_NONCE, message + AT_BODY, error);
    int rc = message[0] == OFFER ? on_offer(s, from, message + AT_NONCE, error)
                                 : on_partial(s, from, message + AT_NONCE, message + AT_BODY, error);
    if (s->has_data) lead(d, s, now_ms);
    return rc;
}

/* ---- time ---- */

static bool fetch_data(struct phantom_duties *d, struct phantom_session *s, uint64_t now_ms)
{
    uint8_t hash[32];
    if (s->has_data) return true;
    if (!d->host.batch_hash(d->host.self, s->link.shard[0], s->link.sequence - 1, hash) || !dsdn_equal32(hash, s->link.data_root))
        return false;
    s->has_data = true;
    s->alone_ms = now_ms + (d->host.send ? RETRIES_UNTIL_ALONE * d->retry_ms : 0);
    if (s->round) s->round->until_ms = now_ms + 2 * d->retry_ms;
    return true;
}

static void attest(struct phantom_duties *d, struct phantom_session *s, uint64_t now_ms)
{
    if (s->me < 0 || has(in_hub(s), (uint32_t)s->me) || !fetch_data(d, s, now_ms)) return;
    if (s->round && d->host.send) lead(d, s, now_ms);
    if (now_ms < s->due_ms) return;
    s->due_ms = now_ms + d->retry_ms;
    /* The hub refuses an aggregate of which it has more than half. */
    bool usable = size_of(s->finished) && 2 * size_of(without(s->finished, in_hub(s))) >= size_of(s->finished);
    if (!usable && now_ms >= s->alone_ms) sign_alone(d, s);
    if (size_of(s->finished)) submit_signature(d, s);
    else if (!s->round && d->host.send && (s->has_nonce || make_nonce(d, s))) send_to(d, s, LEADER, OFFER, s->nonce, NULL);
}

void phantom_attestation_tick(struct phantom_duties *d, const struct dsdn_state *hub, uint64_t now_ms)
{
    for (uint32_t shard = PHANTOM_HUB + 1; shard < phantom_ledger(hub)->shards_open; shard++) {
        const struct phantom_row_attested_link *link = phantom_attested_link(hub, shard);
        struct phantom_session **s = &d->sessions[shard];
        if (link && !phantom_attestable(hub, link)) link = NULL;
        if (*s && (!link || (*s)->link.sequence != link->sequence)) close_session(s);
        if (link && !*s) *s = open_session(d, hub, link);
        if (!link || !*s) continue;
        (*s)->link = *link;
        attest(d, *s, now_ms);
    }
}
