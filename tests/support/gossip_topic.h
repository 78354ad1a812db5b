/* gossip_topic.h: a topic for tests and benchmarks.  A head is a sequence number, the body's length, a lifetime, the piece hashes and a
 * signature.  Messages are accepted in order, each once. */
#ifndef DSDN_TESTS_SUPPORT_GOSSIP_TOPIC_H
#define DSDN_TESTS_SUPPORT_GOSSIP_TOPIC_H

#include "adapters/p2p/gossip.h"
#include "log/hash.h"
#include "log/sign.h"

#include <stdlib.h>

enum { NOTE_TOPIC = 3, NOTE_HASHES_AT = 12, NOTE_LIFETIME_MS = 60000 };

struct note {
    struct dsdn_view head, body;
};

struct note_reader {
    struct swarm *swarm;
    uint32_t next;  /* the sequence that it expects */
    bool any_order; /* it also accepts a higher one */
    uint32_t delivered, expired;
    uint64_t delivered_ms;
    struct gossip_message *last; /* delivered */
};

static inline const struct dsdn_sign_key *note_key(void)
{
    static struct dsdn_sign_key key;
    if (dsdn_zero32(key.public_key)) dsdn_sign_key_from_seed(&key, (const uint8_t[32]){31});
    return &key;
}

static inline struct note note_make(uint32_t sequence, uint32_t len, uint32_t lifetime_ms)
{
    size_t signed_len = NOTE_HASHES_AT + 32 * (size_t)gossip_piece_count(len);
    uint8_t *head = malloc(signed_len + 64), *body = calloc(1, len + 8), hash[32];
    for (uint32_t at = 0; at < len; at += 512) dsdn_store64(body + at, (uint64_t)sequence << 32 | at);
    dsdn_store32(head, sequence);
    dsdn_store32(head + 4, len);
    dsdn_store32(head + 8, lifetime_ms);
    gossip_hash_pieces((struct dsdn_view){body, len}, head + NOTE_HASHES_AT);
    dsdn_sha256(head, signed_len, hash);
    dsdn_sign(note_key(), hash, head + signed_len);
    return (struct note){{head, signed_len + 64}, {body, len}};
}

static inline void note_free(struct note n)
{
    free((void *)(uintptr_t)n.head.bytes);
    free((void *)(uintptr_t)n.body.bytes);
}

static inline enum gossip_verdict note_check(void *self, struct dsdn_view head, struct gossip_check *out)
{
    const struct note_reader *r = self;
    uint8_t hash[32];
    out->why = "it sent a false note";
    if (head.len < NOTE_HASHES_AT + 64) return GOSSIP_FALSE;
    out->body_len = dsdn_load32(head.bytes + 4);
    out->lifetime_ms = dsdn_load32(head.bytes + 8);
    out->hashes = head.bytes + NOTE_HASHES_AT;
    if (head.len != NOTE_HASHES_AT + 32 * (size_t)gossip_piece_count(out->body_len) + 64) return GOSSIP_FALSE;
    if (dsdn_load32(head.bytes) < r->next) return GOSSIP_IGNORE;
    if (dsdn_load32(head.bytes) > r->next && !r->any_order) return GOSSIP_LATER;
    dsdn_sha256(head.bytes, head.len - 64, hash);
    return dsdn_verify(NULL, note_key()->public_key, hash, head.bytes + head.len - 64) ? GOSSIP_ACCEPT : GOSSIP_FALSE;
}

static inline void note_accepted(void *self, struct gossip_message *m)
{
    ((struct note_reader *)self)->next = dsdn_load32(m->head.bytes) + 1;
}

static inline void note_delivered(void *self, struct gossip_message *m)
{
    struct note_reader *r = self;
    r->delivered++;
    r->delivered_ms = swarm_now(r->swarm);
    r->last = m;
}

static inline void note_expired(void *self, struct gossip_message *m)
{
    struct note_reader *r = self;
    r->expired++;
    if (r->last == m) r->last = NULL;
}

static const struct gossip_topic note_topic = {NOTE_TOPIC, note_check, note_accepted, note_delivered, note_expired};

#endif
