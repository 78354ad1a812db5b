/* message.h: what a witness (a validator, or the emergency store) is asked and what it answers: one frame each way,
 * the same over TCP and over HTTP (docs/formats/witness.md).
 *
 *     ask       0 magic "DSDW"   4 version u8 = 1   5 ask u8      6 zero u16    8 genesis[32]   40 from u64   48 body
 *     answer    0 magic "DSDW"   4 version u8 = 1   5 answer u8   6 zero u16    8 witness[32]   40 next u64
 *              48 height u64    56 set u32         60 zero u32   64 body
 *
 * Nothing here needs a session: a batch carries the authority's signature, an answer that counts the witness' own, and
 * whoever reads checks both. */
#ifndef DSDN_LOG_FALLBACK_MESSAGE_H
#define DSDN_LOG_FALLBACK_MESSAGE_H

#include "log/batch.h"

#define DSDN_WITNESS_ASK_LEN    48u
#define DSDN_WITNESS_ANSWER_LEN 64u
#define DSDN_CERTIFICATE_MAX    (6u + DSDN_QUORUM_MEMBER_MAX / 8 + 64u * DSDN_QUORUM_MEMBER_MAX)
/* The longest frame: one batch with its certificate. */
#define DSDN_WITNESS_FRAME_MAX (DSDN_WITNESS_ANSWER_LEN + 8u + DSDN_CERTIFICATE_MAX + DSDN_BATCH_LIMIT)

enum dsdn_witness_ask {
    DSDN_ASK_SIGN = 1,  /* body: a batch; vouch for it */
    DSDN_ASK_KEEP = 2,  /* body: a DSDC blob; keep it and go on from it */
    DSDN_ASK_READ = 3,  /* batches of the log from `from` on */
    DSDN_ASK_APPROVE = 4, /* body: a bundle that wants this member's signature (petition.h) */
    DSDN_ASK_RELAY = 5,   /* body: a bundle that the sequencer leaves out; post it for forced inclusion */
    DSDN_ASK_ASKS = 6
};

enum dsdn_witness_answer {
    DSDN_ANSWER_SIGNED = 1,  /* body: signature[64]: of the certificate's message, or what a bundle lacked */
    DSDN_ANSWER_KEPT = 2,    /* no body */
    DSDN_ANSWER_WAITS = 3,   /* not now: `next` and `height` say how far it is; body: why, as text */
    DSDN_ANSWER_REFUSED = 4, /* never; body: why, as text */
    DSDN_ANSWER_BATCHES = 5, /* body: {certificate_len u32, batch_len u32, certificate, batch}, one behind the other */
    DSDN_ANSWER_ANSWERS = 6
};

struct dsdn_asked {
    enum dsdn_witness_ask ask;
    uint8_t genesis[32];
    uint64_t from;
    struct dsdn_view body; /* into the frame */
};

struct dsdn_answered {
    enum dsdn_witness_answer answer;
    uint8_t witness[32]; /* key that it signs with */
    uint64_t next;       /* sequence of the batch that it lacks */
    uint64_t height;     /* up to which it has read the primary */
    uint32_t set;        /* SIGNED: the set that it signs for */
    struct dsdn_view body;
};

/* Both write the head; the body goes behind it. */
void dsdn_asked_encode(const struct dsdn_asked *a, uint8_t head[DSDN_WITNESS_ASK_LEN]);
void dsdn_answered_encode(const struct dsdn_answered *a, uint8_t head[DSDN_WITNESS_ANSWER_LEN]);
/* Both are MALFORMED for what is no such frame. */
int dsdn_asked_decode(const uint8_t *frame, size_t len, struct dsdn_asked *a, struct dsdn_error *error);
int dsdn_answered_decode(const uint8_t *frame, size_t len, struct dsdn_answered *a, struct dsdn_error *error);

/* dsdn_batches_next takes the first item off the body of BATCHES.  False: there is none, or it is not whole. */
bool dsdn_batches_next(struct dsdn_view *body, struct dsdn_view *certificate, struct dsdn_view *batch);

#endif
