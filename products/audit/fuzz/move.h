/* move.h: one step of a random history, and the values in its payload. */
#ifndef DSDN_AUDIT_FUZZ_MOVE_H
#define DSDN_AUDIT_FUZZ_MOVE_H

#include "log/kind.h"
#include "log/sign.h"
#include "statemachine/catalogue.h"

enum { MOVE_PAYLOAD_MAX = 2048, MOVE_KEYS_MAX = 256, MOVE_SIGNATURE_LEN = 64 };

/* A batch with at most one event. */
struct move {
    enum { MOVE_EVENT, MOVE_WAIT, MOVE_UPGRADE /* to the newest rules */ } kind;
    uint64_t time_ms, nonce;
    uint8_t author[32]; /* zero: the sequencer */
    uint16_t event;
    uint8_t version;
    bool had_effect; /* these two: when it was last played */
    dsdn_outcome outcome;
    uint32_t len;
    uint8_t payload[MOVE_PAYLOAD_MAX];
};

/* Without the unused part of the payload.  Moves of these sizes can follow each other in memory. */
static inline size_t move_size(const struct move *m)
{
    return (offsetof(struct move, payload) + m->len + 7) & ~(size_t)7;
}

/* A field of a payload, or an item of a list. */
struct part {
    const struct dsdn_field *field, *top; /* top: the event's own field that contains it */
    enum { PART_ABSENT, PART_NUMBER, PART_BYTES, PART_LIST, PART_RECORD } kind;
    uint32_t begin, at, end; /* of its encoding; its content starts at `at` */
    uint32_t next;           /* the first part that is not within it */
    uint64_t number;         /* sign-extended; of a list, how many items it has */
};

struct parts {
    struct part all[2 * MOVE_PAYLOAD_MAX]; /* in the order of the payload */
    uint32_t cnt;
};

/* The payload must be canonical. */
void move_split(const struct move *m, const struct dsdn_event_desc *desc, struct parts *parts);

struct keyring {
    struct dsdn_sign_key keys[MOVE_KEYS_MAX];
    uint32_t cnt;
};
const struct dsdn_sign_key *keyring_find(const struct keyring *ring, const uint8_t public_key[32]);

/* An embedded signature depends on all else in its transaction, so a move has a mark in its place that names
 * the signer. */
void move_mark(uint8_t signature[MOVE_SIGNATURE_LEN], const uint8_t signer[32]);
/* NULL: the part is no such mark. */
const uint8_t *move_marked_signer(const struct move *m, const struct part *part);
/* Turn marks into signatures, and signatures into marks, for the keys of the ring. */
void move_sign(struct move *m, const struct dsdn_event_desc *desc, const uint8_t genesis[32],
               const struct keyring *ring);
void move_unsign(struct move *m, const struct dsdn_event_desc *desc, const uint8_t genesis[32],
                 const struct keyring *ring);

#endif
