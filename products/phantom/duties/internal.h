/* internal.h: what duties.c, attestation.c and watch.c share. */
#ifndef PHANTOM_DUTIES_INTERNAL_H
#define PHANTOM_DUTIES_INTERNAL_H

#include "products/phantom/duties/duties.h"
#include "products/phantom/rules/seats/build.h"
#include "products/phantom/rules/seats/queries.h"

#define PHANTOM_REPORTS_MAX 64u

/* Evidence that the hub does not have yet. */
struct phantom_report {
    uint8_t *payload; /* NULL: the place is free */
    uint32_t len;
    uint16_t type;
    uint8_t seat[32];
    uint64_t due_ms;
};

struct phantom_duties {
    struct phantom_duties_host host;
    uint64_t retry_ms;
    bool has_key, attests;
    struct dsdn_sign_key key;
    const struct phantom_seat_signer *signer;
    uint8_t attest_secret[32], attest_point[33]; /* the point has an even y */

    uint8_t seed[32], proof[DSDN_VRF_PROOF_LEN]; /* of the latest heartbeat */
    uint64_t heartbeat_due_ms;                   /* 0: there was none */
    bool has_proof;
    struct {
        uint64_t payouts, due_ms; /* seating.payouts at the latest search, and the time of the next */
    } claims[PHANTOM_SHARDS_MAX];
    struct phantom_report reports[PHANTOM_REPORTS_MAX];
    struct phantom_session *sessions[PHANTOM_SHARDS_MAX];
    struct phantom_watched_link *watched[PHANTOM_SHARDS_MAX];
    uint64_t refused_due_ms; /* until then, refused events are not examined */
};

/* Encodes and submits a short event. */
void phantom_duties_submit(struct phantom_duties *d, uint32_t shard, uint16_t type, const void *event);
/* Keeps evidence that the hub would accept: one piece of each kind against a seat at a time, and none against this seat.
 * `extra_len` is the length of its long field, if it has one. */
void phantom_duties_report(struct phantom_duties *d, const uint8_t seat[32], uint16_t type, const void *event, size_t extra_len);

void phantom_attestation_tick(struct phantom_duties *d, const struct dsdn_state *hub, uint64_t now_ms);
void phantom_attestation_free(struct phantom_duties *d);

#endif
