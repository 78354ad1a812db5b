#include "sinks/transfer/session.h"

#include "log/hash.h"
#include "log/hash_table.h"

#include <sodium.h>
#include <stdlib.h>

enum { AT_MAC = 40, SESSIONS = 4096, SESSIONS_PEER = 16, WINDOW_WORDS = DSDN_SESSION_WINDOW / 64, NONE = -1 };

/* ---- what both sides compute ---- */

static void mac_of(const uint8_t key[32], const uint8_t *frame, uint8_t mac[32])
{
    crypto_auth_hmacsha256_state state;
    crypto_auth_hmacsha256_init(&state, key, 32);
    crypto_auth_hmacsha256_update(&state, frame, AT_MAC);
    crypto_auth_hmacsha256_update(&state, frame + DSDN_FRAME_HEAD, dsdn_load16(frame + 2));
    crypto_auth_hmacsha256_final(&state, mac);
}

void dsdn_session_seal(const uint8_t key[32], uint8_t *frame)
{
    mac_of(key, frame, frame + AT_MAC);
}

bool dsdn_session_sealed(const uint8_t key[32], const uint8_t *frame)
{
    uint8_t mac[32];
    mac_of(key, frame, mac);
    return sodium_memcmp(mac, frame + AT_MAC, 32) == 0;
}

/* All that was said in the open: what both sign, and what the keys hang on. */
struct opening {
    const uint8_t *genesis, *node, *peer_ephemeral, *session, *node_ephemeral;
    uint64_t clock_ms;
};

static void opening_hash(const struct opening *o, uint8_t out[32])
{
    struct dsdn_sha256 sum;
    dsdn_tag_init(&sum, "dsdn/transfer/hello/1");
    dsdn_sha256_update(&sum, o->genesis, 32);
    dsdn_sha256_update(&sum, o->node, 32);
    dsdn_sha256_update(&sum, o->peer_ephemeral, 32);
    dsdn_sha256_update(&sum, o->session, 16);
    dsdn_sha256_update(&sum, &o->clock_ms, 8);
    dsdn_sha256_update(&sum, o->node_ephemeral, 32);
    dsdn_sha256_final(&sum, out);
}

static void node_digest(const uint8_t opening[32], uint8_t digest[32])
{
    dsdn_tagged("dsdn/transfer/node/1", opening, 32, digest);
}

static void peer_digest(const uint8_t opening[32], const uint8_t peer[32], uint8_t digest[32])
{
    uint8_t text[64];
    memcpy(text, opening, 32);
    memcpy(text + 32, peer, 32);
    dsdn_tagged("dsdn/transfer/peer/1", text, sizeof text, digest);
}

/* False for an ephemeral key of the other side that gives everybody the same secret. */
static bool keys_make(const uint8_t secret[32], const uint8_t theirs[32], const uint8_t opening[32],
                      struct dsdn_session_keys *keys)
{
    uint8_t text[64], key[32];
    if (crypto_scalarmult(text, secret, theirs) != 0) return false;
    memcpy(text + 32, opening, 32);
    dsdn_tagged("dsdn/transfer/key/1", text, sizeof text, key);
    dsdn_tagged("dsdn/transfer/requests/1", key, 32, keys->requests);
    dsdn_tagged("dsdn/transfer/answers/1", key, 32, keys->answers);
    sodium_memzero(text, sizeof text);
    sodium_memzero(key, sizeof key);
    return true;
}

/* ---- the peer's side ---- */

void dsdn_session_end(struct dsdn_session *s)
{
    sodium_memzero(s, sizeof *s);
}

uint32_t dsdn_session_hello(struct dsdn_session *s, const uint8_t genesis[32], const uint8_t node[32],
                            const uint8_t seed[32], uint64_t now_ms, uint8_t *out)
{
    *s = (struct dsdn_session){.state = DSDN_SESSION_GREETED, .hello_ms = now_ms};
    memcpy(s->genesis, genesis, 32);
    memcpy(s->node, node, 32);
    dsdn_tagged("dsdn/transfer/ephemeral/1", seed, 32, s->secret);
    crypto_scalarmult_base(s->ephemeral, s->secret);
    const struct dsdn_ask hello = {
        .kind = DSDN_ASK_HELLO, .genesis = s->genesis, .node = s->node, .ephemeral = s->ephemeral};
    return dsdn_ask_encode(&hello, out);
}

static int refused(struct dsdn_session *s, const struct dsdn_reply *a, struct dsdn_error *error)
{
    dsdn_session_end(s);
    return dsdn_fail(error, dsdn_status_error(a->status), "%s", dsdn_status_text(a->status));
}

uint32_t dsdn_session_prove(struct dsdn_session *s, const struct dsdn_reply *a,
                            const struct dsdn_sign_key *key, uint64_t deadline_ms, uint8_t *out,
                            struct dsdn_error *error)
{
    uint8_t opening[32], digest[32], signature[64];
    if (a->status != DSDN_STATUS_OK) return refused(s, a, error), 0;
    if (s->state != DSDN_SESSION_GREETED || a->kind != DSDN_ASK_HELLO) {
        dsdn_session_end(s);
        return dsdn_fail(error, DSDN_E_MALFORMED, "its response is not HELLO"), 0;
    }
    const struct opening o = {s->genesis, s->node, s->ephemeral, a->session, a->ephemeral, a->clock_ms};
    opening_hash(&o, opening);
    node_digest(opening, digest);
    if (!dsdn_verify(NULL, s->node, digest, a->signature) ||
        !keys_make(s->secret, a->ephemeral, opening, &s->keys)) {
        dsdn_session_end(s);
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the server at its address does not have its key"), 0;
    }
    sodium_memzero(s->secret, sizeof s->secret);
    memcpy(s->id, a->session, 16);
    s->clock_ms = a->clock_ms;
    s->state = DSDN_SESSION_PROVING;
    peer_digest(opening, key->public_key, digest);
    dsdn_sign(key, digest, signature);
    struct dsdn_ask prove = {.kind = DSDN_ASK_PROVE,
                             .clock_ms = a->clock_ms,
                             .ephemeral = s->ephemeral,
                             .peer = key->public_key,
                             .signature = signature};
    return dsdn_session_write(s, &prove, deadline_ms, out);
}

int dsdn_session_proved(struct dsdn_session *s, const struct dsdn_reply *a, const uint8_t *frame,
                        struct dsdn_error *error)
{
    if (a->status != DSDN_STATUS_OK) return refused(s, a, error);
    if (s->state != DSDN_SESSION_PROVING || a->kind != DSDN_ASK_PROVE || !dsdn_session_answers(s, a, frame)) {
        dsdn_session_end(s);
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the MAC of its response is wrong");
    }
    s->state = DSDN_SESSION_READY;
    return 0;
}

uint32_t dsdn_session_write(struct dsdn_session *s, struct dsdn_ask *r, uint64_t deadline_ms, uint8_t *out)
{
    memcpy(r->session, s->id, 16);
    r->sequence = ++s->sequence;
    /* The node read its clock after we said hello, so this is its time or, by one way of the message, later.
     */
    r->deadline_ms = s->clock_ms + (deadline_ms - s->hello_ms);
    uint32_t len = dsdn_ask_encode(r, out);
    dsdn_session_seal(s->keys.requests, out);
    return len;
}

bool dsdn_session_answers(const struct dsdn_session *s, const struct dsdn_reply *a, const uint8_t *frame)
{
    return sodium_memcmp(a->session, s->id, 16) == 0 && dsdn_session_sealed(s->keys.answers, frame);
}

/* ---- the node's side ---- */

/* Who has proven a key. */
struct peer {
    uint8_t id[32];
    uint32_t sessions;
    int32_t next_free;
};

struct entry {
    uint8_t id[16];
    int32_t peer;
    struct dsdn_session_keys keys;
    uint64_t clock_ms, heard_ms;
    uint64_t highest, seen[WINDOW_WORDS]; /* bit n % WINDOW: request n came, for the newest WINDOW numbers */
};

struct dsdn_sessions {
    uint8_t genesis[32], seed[32];
    const struct dsdn_sign_key *key;
    struct dsdn_key_cache *cache;
    uint64_t hello_cnt;
    uint32_t max, cnt;
    struct entry *entries;
    struct peer *peers;
    struct dsdn_hash_table entries_by_id, peers_by_id; /* places; both have room for `max` */
    int32_t free_peer;
};

struct dsdn_sessions *dsdn_sessions_new(const uint8_t genesis[32], const struct dsdn_sign_key *key,
                                        const uint8_t seed[32], uint32_t max)
{
    struct dsdn_sessions *s = calloc(1, sizeof *s);
    if (!s) return NULL;
    s->max = max ? max : SESSIONS;
    s->key = key;
    memcpy(s->genesis, genesis, 32);
    memcpy(s->seed, seed, 32);
    s->entries = calloc(s->max, sizeof *s->entries);
    s->peers = calloc(s->max, sizeof *s->peers);
    s->cache = dsdn_key_cache_new(256);
    if (!s->entries || !s->peers || !s->cache || !dsdn_hash_table_reserve(&s->entries_by_id, s->max) ||
        !dsdn_hash_table_reserve(&s->peers_by_id, s->max))
        return dsdn_sessions_free(s), NULL;
    for (uint32_t i = 0; i < s->max; i++) s->peers[i].next_free = i + 1 < s->max ? (int32_t)i + 1 : NONE;
    return s;
}

void dsdn_sessions_free(struct dsdn_sessions *s)
{
    if (!s) return;
    if (s->entries) sodium_memzero(s->entries, s->max * sizeof *s->entries);
    sodium_memzero(s->seed, sizeof s->seed);
    dsdn_key_cache_free(s->cache);
    dsdn_hash_table_free(&s->entries_by_id);
    free(s->entries);
    dsdn_hash_table_free(&s->peers_by_id);
    free(s->peers);
    free(s);
}

uint32_t dsdn_sessions_cnt(const struct dsdn_sessions *s)
{
    return s->cnt;
}

/* The node's half of the key exchange, which nobody has to remember. */
static void node_half(const struct dsdn_sessions *s, const uint8_t id[16], uint64_t clock_ms,
                      uint8_t secret[32], uint8_t ephemeral[32])
{
    uint8_t text[56];
    memcpy(text, s->seed, 32);
    memcpy(text + 32, id, 16);
    dsdn_store64(text + 48, clock_ms);
    dsdn_tagged("dsdn/transfer/half/1", text, sizeof text, secret);
    crypto_scalarmult_base(ephemeral, secret);
    sodium_memzero(text, 32);
}

enum dsdn_status dsdn_sessions_hello(struct dsdn_sessions *s, const struct dsdn_ask *r, uint64_t now_ms,
                                     struct dsdn_reply *a, uint8_t room[96])
{
    uint8_t text[40], name[32], secret[32], opening[32], digest[32];
    if (!dsdn_equal32(r->genesis, s->genesis)) return DSDN_STATUS_OTHER_NETWORK;
    if (!dsdn_equal32(r->node, s->key->public_key)) return DSDN_STATUS_OTHER_NODE;
    memcpy(text, s->seed, 32);
    dsdn_store64(text + 32, s->hello_cnt++);
    dsdn_tagged("dsdn/transfer/session/1", text, sizeof text, name);
    sodium_memzero(text, 32);
    memcpy(a->session, name, 16);
    a->clock_ms = now_ms;
    a->ephemeral = room;
    a->signature = room + 32;
    node_half(s, a->session, now_ms, secret, room);
    sodium_memzero(secret, sizeof secret);
    const struct opening o = {s->genesis, r->node, r->ephemeral, a->session, room, now_ms};
    opening_hash(&o, opening);
    node_digest(opening, digest);
    dsdn_sign(s->key, digest, room + 32);
    return DSDN_STATUS_OK;
}

static struct entry *entry_find(struct dsdn_sessions *s, const uint8_t id[16])
{
    DSDN_HASH_TABLE_FIND(found, &s->entries_by_id, id, 16)
        if (memcmp(s->entries[found.value].id, id, 16) == 0) return &s->entries[found.value];
    return NULL;
}

static int32_t peer_find(const struct dsdn_sessions *s, const uint8_t id[32])
{
    DSDN_HASH_TABLE_FIND(found, &s->peers_by_id, id, 32)
        if (dsdn_equal32(s->peers[found.value].id, id)) return (int32_t)found.value;
    return NONE;
}

/* One more session of a peer.  There are as many places as sessions. */
static int32_t peer_join(struct dsdn_sessions *s, const uint8_t id[32])
{
    int32_t at = peer_find(s, id);
    if (at == NONE) {
        at = s->free_peer;
        s->free_peer = s->peers[at].next_free;
        memcpy(s->peers[at].id, id, 32);
        dsdn_hash_table_add(&s->peers_by_id, id, 32, (uintptr_t)at);
    }
    s->peers[at].sessions++;
    return at;
}

static void peer_leave(struct dsdn_sessions *s, int32_t at)
{
    struct peer *p = &s->peers[at];
    if (--p->sessions) return;
    dsdn_hash_table_remove(&s->peers_by_id, p->id, 32, (uintptr_t)at);
    p->next_free = s->free_peer;
    s->free_peer = at;
}

/* An entry that may be overwritten: a free one, else that of the longest silence; for a peer that has enough
 * sessions one of his.  One whose PROVE could still be sent again stays, because its numbers would begin
 * anew. NULL: there is none. */
static struct entry *entry_room(struct dsdn_sessions *s, const uint8_t id[32], uint64_t now_ms)
{
    struct entry *best = NULL;
    int32_t peer = peer_find(s, id);
    if (peer != NONE && s->peers[peer].sessions < SESSIONS_PEER) peer = NONE;
    if (peer == NONE && s->cnt < s->max) return &s->entries[s->cnt++];
    for (uint32_t i = 0; i < s->cnt; i++) {
        struct entry *e = &s->entries[i];
        if (now_ms - e->clock_ms > DSDN_SESSION_PROVE_MS && (peer == NONE || e->peer == peer) &&
            (!best || e->heard_ms < best->heard_ms))
            best = e;
    }
    if (!best) return NULL;
    dsdn_hash_table_remove(&s->entries_by_id, best->id, 16, (uintptr_t)(best - s->entries));
    peer_leave(s, best->peer);
    return best;
}

static void peer_fill(const struct dsdn_sessions *s, const struct entry *e, struct dsdn_session_peer *peer)
{
    peer->slot = (uint32_t)e->peer;
    memcpy(peer->id, s->peers[e->peer].id, 32);
    memcpy(peer->answers, e->keys.answers, 32);
}

static enum dsdn_status prove(struct dsdn_sessions *s, const struct dsdn_ask *r, const uint8_t *frame,
                              uint64_t now_ms, struct dsdn_session_peer *peer)
{
    uint8_t secret[32], ephemeral[32], opening[32], digest[32];
    struct dsdn_session_keys keys;
    struct entry *e = entry_find(s, r->session);
    if (e) { /* the same message twice: its session goes on as it is */
        if (!dsdn_session_sealed(e->keys.requests, frame)) return DSDN_STATUS_FORGED;
        peer_fill(s, e, peer);
        return DSDN_STATUS_OK;
    }
    if (r->clock_ms > now_ms || now_ms - r->clock_ms > DSDN_SESSION_PROVE_MS) return DSDN_STATUS_NO_SESSION;
    node_half(s, r->session, r->clock_ms, secret, ephemeral);
    const struct opening o = {s->genesis, s->key->public_key, r->ephemeral,
                              r->session, ephemeral,          r->clock_ms};
    opening_hash(&o, opening);
    peer_digest(opening, r->peer, digest);
    bool good = keys_make(secret, r->ephemeral, opening, &keys) &&
                dsdn_session_sealed(keys.requests, frame) &&
                dsdn_verify(s->cache, r->peer, digest, r->signature);
    sodium_memzero(secret, sizeof secret);
    if (!good) return DSDN_STATUS_FORGED;
    if (!(e = entry_room(s, r->peer, now_ms))) return DSDN_STATUS_BUSY;
    *e = (struct entry){.peer = peer_join(s, r->peer),
                        .keys = keys,
                        .clock_ms = r->clock_ms,
                        .heard_ms = now_ms};
    memcpy(e->id, r->session, 16);
    dsdn_hash_table_add(&s->entries_by_id, e->id, 16, (uintptr_t)(e - s->entries));
    peer_fill(s, e, peer);
    return DSDN_STATUS_OK;
}

/* Uses up a number; false: it was used, or is too old to know. */
static bool number_use(struct entry *e, uint64_t number)
{
    if (number > e->highest) {
        uint64_t from =
            number - e->highest >= DSDN_SESSION_WINDOW ? number - DSDN_SESSION_WINDOW : e->highest;
        for (uint64_t n = number; n > from; n--) /* downwards, because the number may be UINT64_MAX */
            e->seen[n / 64 % WINDOW_WORDS] &= ~((uint64_t)1 << (n % 64));
        e->highest = number;
    } else if (e->highest - number >= DSDN_SESSION_WINDOW) {
        return false;
    }
    uint64_t *word = &e->seen[number / 64 % WINDOW_WORDS], bit = (uint64_t)1 << (number % 64);
    if (*word & bit) return false;
    *word |= bit;
    return true;
}

enum dsdn_status dsdn_sessions_check(struct dsdn_sessions *s, const struct dsdn_ask *r, const uint8_t *frame,
                                     uint64_t now_ms, struct dsdn_session_peer *peer)
{
    if (r->kind == DSDN_ASK_PROVE) return prove(s, r, frame, now_ms, peer);
    struct entry *e = entry_find(s, r->session);
    if (!e) return DSDN_STATUS_NO_SESSION;
    if (!dsdn_session_sealed(e->keys.requests, frame)) return DSDN_STATUS_FORGED;
    peer_fill(s, e, peer);
    e->heard_ms = now_ms;
    if (!number_use(e, r->sequence)) return DSDN_STATUS_REPLAYED;
    return now_ms > r->deadline_ms ? DSDN_STATUS_LATE : DSDN_STATUS_OK;
}
