/* handlers.h: runs the handler of a site for each request under /api/ (docs/reference/deploy.md).
 *
 *     finding    does the site's head have a handler?  If not, the request is one for a file
 *     waiting    for a turn.  A site and an address have one at a time, and the site whose last one is longest ago comes next
 *     fetching   the module, unless the site's last one is still in memory and current
 *     running    on the job pool, within limits on steps, processor time and output
 *
 * Each run gets a fresh seed and the true time, which no visitor can choose.  The response names both, so that the visitor can ask for
 * the run's input and repeat it; the gateway stores nothing for that.
 *
 * Neither owners nor visitors are trusted.  Handlers never run on the loop, so they delay no other request.  One thread, except for the jobs. */
#ifndef DSDN_COMPUTE_HANDLER_HANDLERS_H
#define DSDN_COMPUTE_HANDLER_HANDLERS_H

#include "net/server/server.h"
#include "net/workers.h"
#include "products/storage/gateway/site.h"

#define HANDLER_KEY ".dsdn/handler.wasm" /* a linked module */
enum { HANDLER_THREADS = 2, HANDLER_BODY_MAX = 1 << 20, HANDLER_OUTPUT_MAX = 1 << 20, HANDLER_STEPS = 200000000, HANDLER_CPU_MS = 2000 };

struct handlers_options {
    struct sites *sites; /* whose `more` is serve_more */
    struct workers *jobs;
    uint32_t rate; /* runs in a minute for each address; 0: nothing is counted by address */
    uint64_t seed; /* random, for the rate limit */
    const char *run_seed; /* for tests: the seed of every run, and where its clock starts.  NULL and 0: a fresh seed, and the true time */
    uint64_t run_start_s;
    void (*line)(void *self, const char *line); /* gets what the logbooks get; may be NULL */
    void *self;
};

struct handlers;
int handlers_open(const struct handlers_options *options, struct handlers **handlers, struct dsdn_error *error);

/* These four accept NULL.  To stop: end all requests, cancel, wait for the jobs, and close. */
void handlers_cancel(struct handlers *handlers);
void handlers_close(struct handlers *handlers);
/* Call handlers_step after each sites_step. */
void handlers_step(struct handlers *handlers);
struct handlers_counts {
    uint64_t runs, failed, refused; /* since the start */
};
struct handlers_counts handlers_counts(const struct handlers *handlers);

/* handlers_applies is `applies` of a route for any method and path: the request is under /api/. */
bool handlers_applies(void *self, const struct dsdn_request *r);
/* handlers_serve answers such a request.  path: as in struct site_ask. */
void handlers_serve(struct handlers *handlers, struct dsdn_request *r, const uint8_t site[32], const char *path);
/* handlers_serve_logbook answers with the site's latest lines, if the request has the proof of `owner` (logbook.h).
 * The route's first parameter is an optional position to continue from. */
void handlers_serve_logbook(struct handlers *handlers, struct dsdn_request *r, const uint8_t site[32], const uint8_t owner[32]);

#endif
