/* program.h: what dsdn-validator joins: the log, the witness' decisions (sinks/fallback/witness.h), and sockets.  One
 * thread. */
#ifndef DSDN_SERVICES_VALIDATOR_PROGRAM_H
#define DSDN_SERVICES_VALIDATOR_PROGRAM_H

#include "net/clock.h"
#include "services/host/follower.h"
#include "services/host/full.h"
#include "services/host/health.h"
#include "net/loop.h"
#include "services/host/post.h"
#include "services/validator/options.h"
#include "net/server.h"
#include "sinks/fallback/witness.h"
#include "sinks/join/declare.h"
#include "net/rpc/carrier.h"

struct program {
    const struct options *options;
    struct dsdn_lines lines;
    struct loop loop;
    uint64_t watchdog_ms, watched_ms;

    struct dsdn_sign_key key;
    uint8_t genesis[32]; /* hash */
    struct follower follower;
    struct dsdn_shelf *shelf;
    struct dsdn_signer_file *signer;
    struct dsdn_witness *witness;
    struct dsdn_declarer declarer;
    struct post post; /* for declared roots; only `run` opens it */
    struct dsdn_trouble reading;
    struct health health;
    bool caught_up; /* the state was that of the head once */

    struct dsdn_carry *carrier;
    uint16_t port;
    struct dsdn_server *server;
    struct dsdn_buffer answer;
    struct loan *loans; /* answers over HTTP that are not taken yet ... */
    size_t lent;        /* ... and their bytes */
    struct full full;
    struct dsdn_error failed; /* a witness that cannot promise anything any more; code 0: it can */
};

/* program_log opens what all commands need: lines, and the log below --data. */
int program_lines(struct program *p, const struct options *o, struct dsdn_error *error);
int program_log(struct program *p, struct dsdn_shelf *shelf, struct dsdn_error *error);

/* home.c: INCOMPLETE when --data is a copy. */
int home_check(const struct options *o, struct dsdn_error *error);

/* answer.c: HTTP. */
int answer_open(struct program *p, struct dsdn_error *error);

#endif
