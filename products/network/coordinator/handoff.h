/* handoff.h: a single sequencer hands the log over to a new key of its own (docs/reference/key-replacement.md).
 *
 * The log has only hand-offs to committees, so the new key becomes a committee of one seat.  The old key
 * stays the sequencer until the new one has signed a batch.  `rotate-key` and the running coordinator talk
 * through the data directory, so either can be interrupted at any point:
 *
 *     sequencer-KEY.key    a further key, which the coordinator uses whenever the log names it
 *     handoff.request      the public key to hand over to
 *     handoff.answer       a byte of enum handoff_answer, written before the request is removed */
#ifndef DSDN_NETWORK_COORDINATOR_HANDOFF_H
#define DSDN_NETWORK_COORDINATOR_HANDOFF_H

#include "roles/events.h"
#include "statemachine/state.h"

#include <limits.h>

#define HANDOFF_REQUEST "handoff.request"
#define HANDOFF_ANSWER  "handoff.answer"

enum handoff_answer {
    HANDOFF_PENDING = 0,
    HANDOFF_DONE = 'd',
    HANDOFF_DONE_BY_FOUNDER = 'f', /* and --key is a founder's */
    HANDOFF_UNCHANGED = 'u',       /* the key is --key itself */
    HANDOFF_MEMBER = 'm',
    HANDOFF_ROTATION = 'r',
    HANDOFF_NOT_SEQUENCER = 'n',
    HANDOFF_KEY_UNUSABLE = 'k',
};

enum { HANDOFF_SEAT_LEN = 98 }; /* a `member` of log/events.def */

struct handoff {
    uint8_t configured[32]; /* --key */
    uint8_t chosen[32];     /* to sign with after reopening; zero: --key */
    uint8_t successor[32];  /* of the request; zero: there is none */
    uint64_t next_look_ms;
    uint8_t seat[HANDOFF_SEAT_LEN];
    union {
        struct dsdn_ev_committee_formed formed;
        struct dsdn_ev_committee_handoff_started started;
        struct dsdn_ev_committee_handoff_completed completed;
    } event;
};

struct coordinator;

void handoff_path(const char *data, const char *name, char path[PATH_MAX]);
void handoff_key_path(const char *data, const uint8_t key[32], char path[PATH_MAX]);
/* False: there is no request. */
bool handoff_requested(const char *data, uint8_t key[32]);

/* handoff_open replaces the key of --key with the chosen one. */
int handoff_open(struct coordinator *c, struct dsdn_error *error);

/* handoff_turn answers a request.  It has the coordinator reopened when the log names another of its keys,
 * because the key is also its identity among peers. */
void handoff_turn(struct coordinator *c);

/* handoff_say is the sequencer's next event after state `s`; false: none. */
bool handoff_say(struct coordinator *c, const struct dsdn_state *s, uint16_t *event, const void **fields);

#endif
