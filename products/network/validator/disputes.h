/* disputes.h: the validator runs challenged Linux programs again, one at a time, and votes (docs/reference/validators.md). */
#ifndef DSDN_NETWORK_VALIDATOR_DISPUTES_H
#define DSDN_NETWORK_VALIDATOR_DISPUTES_H

#include "services/host/host.h"
#include "products/network/validator/rerun.h"
#include "products/storage/files/object_fetch.h"
#include "sinks/transfer/exchange.h"

enum { DISPUTE_CASES = 256 }; /* that are remembered; further disputes wait until one of them has ended */

struct dispute_case {
    uint8_t workload[32];
    uint64_t end_ms; /* of the vote; it tells this dispute from another one about the same key */
    enum { CASE_FREE, CASE_WAITING, CASE_RIGHT, CASE_WRONG, CASE_ABSTAINED } stage;
    uint32_t tries;
    uint64_t next_ms;
};

struct disputes {
    struct dispute_case cases[DISPUTE_CASES];
    struct dispute_case *current; /* the one that is being fetched or run; NULL: none */
    char dir[4096];
    uint8_t objects[2][32]; /* its image and input */
    enum rerun_file part;
    struct dsdn_object_fetch fetch;
    struct dsdn_exchange exchange;
    uv_process_t process;
    bool running; /* the process handle is open */
    uint64_t right, wrong, abstained;
};

struct validator;

int disputes_open(struct validator *p, struct dsdn_error *error);
/* Comes before the carrier is freed. */
void disputes_close(struct validator *p);
/* A duty: begins runs and offers votes. */
void disputes_vote(struct validator *p, const struct dsdn_state *s);
/* Advances the transfers, in every turn of the loop. */
void disputes_step(struct validator *p);

#endif
