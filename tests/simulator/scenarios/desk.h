/* desk.h: a scenario sends HTTP requests to a daemon and checks the JSON of the responses.
 *
 *     desk_open(network.coordinator);
 *     GET(200, "/node/%s", id);
 *     HAS("{'summary':{'status':'active'}}");
 *
 * Texts are formats of printf, in which an apostrophe stands for a quotation mark. */
#ifndef DSDN_TESTS_SIMULATOR_SCENARIOS_DESK_H
#define DSDN_TESTS_SIMULATOR_SCENARIOS_DESK_H

#include "products/network/coordinator/genesis.h"
#include "tests/simulator/scenario.h"

#include <stdio.h>

#define ULL(number) ((unsigned long long)(number))

struct desk {
    struct daemon *to;
    struct machine *from; /* initially that of `to` */
    struct response response;
};
extern struct desk desk;

void desk_open(struct daemon *to);

/* The result is valid until 16 more calls. */
const char *desk_format(const char *format, ...) __attribute__((format(printf, 1, 2)));
const char *desk_hex(const uint8_t bytes[32]);

/* Requests, which fail the run unless the response has this status.  Status 0 accepts any. */
#define GET(status, ...)                 desk_request(__FILE__, __LINE__, status, desk_format(__VA_ARGS__), NULL)
#define POST(status, target, ...)        desk_post_json(__FILE__, __LINE__, status, target, desk_format(__VA_ARGS__))
#define POST_BYTES(status, target, view) desk_request(__FILE__, __LINE__, status, target, (struct dsdn_view[]){view})
void desk_request(const char *file, int line, long status, const char *target, const struct dsdn_view *body);
void desk_post_json(const char *file, int line, long status, const char *target, const char *json);

/* Whether the response matches.  An object may have further members; an array must have exactly these items; a string that begins
 * with a tilde only has to occur in the response's. */
#define HAS(...) SIM_CHECK(desk_has(desk_format(__VA_ARGS__)), "expected %s in %.3000s", desk_format(__VA_ARGS__), desk.response.body)
bool desk_has(const char *json);
/* Sends GET and returns whether the response matches; for SIM_AWAIT. */
bool desk_shows(const char *target, const char *json);

/* A value of the response, by a path such as "details.nodes.0.id".  A number may be written as a string. */
uint64_t desk_number(const char *path);
const char *desk_string(const char *path);

/* The value of the metric dsdn_NAME in a response to GET /metrics. */
uint64_t desk_metric(const char *name);
#define METRIC(name, value) SIM_CHECK(desk_metric(name) == (uint64_t)(value), "%s is %llu, not %llu", name, ULL(desk_metric(name)), ULL(value))

#define LOGGED(daemon, text, cnt) \
    SIM_CHECK(machine_logged((daemon)->machine, text) == (cnt), "\"%s\" was logged %u times", text, machine_logged((daemon)->machine, text))

/* Runs a command on a machine, which must fail with this code and reason. */
#define REFUSED(machine, main, argument, code, reason) desk_refused(__FILE__, __LINE__, machine, main, argument, code, reason)
void desk_refused(const char *file, int line, struct machine *m, process_main *main, void *argument, int code, const char *reason);

/* ---- transactions ---- */

struct desk_bundle {
    uint8_t bytes[400], id[32];
    size_t len;
};

/* A transaction of one event.  With a gas price it also has an offer. */
struct desk_bundle desk_sign(const struct dsdn_sign_key *key, uint64_t nonce, uint64_t gas_price, uint32_t event, const void *fields);
/* The user pays the operator. */
struct desk_bundle desk_transfer(const struct user *u, uint64_t nonce, uint64_t units);
struct dsdn_view desk_view(const struct desk_bundle *b);
const char *desk_bundle_hex(const struct desk_bundle *b);

/* Calls `visit` for each event of a signed transaction in the daemon's log, whatever its outcome. */
typedef void desk_visit(void *self, const struct dsdn_bundle *bundle, const struct dsdn_frame *event);
void desk_walk_log(const struct daemon *d, desk_visit *visit, void *self);

/* ---- another genesis ---- */

/* The options for a network of the coordinator alone, on a devnet. */
struct genesis_options desk_genesis(void);
/* Replaces GENESIS_FILE; the argument is a struct genesis_options. */
process_main desk_write_genesis;

#endif
