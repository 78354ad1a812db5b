/* private.h: handlers.c admits requests and gives them turns; turn.c runs one and answers it; apps.c keeps modules and logbooks. */
#ifndef DSDN_COMPUTE_HANDLER_PRIVATE_H
#define DSDN_COMPUTE_HANDLER_PRIVATE_H

#include "products/storage/buckets/entry.h"
#include "products/compute/wasi/run.h"
#include "products/compute/handler/cgi.h"
#include "products/compute/handler/handlers.h"
#include "products/compute/handler/logbook.h"

#include <stdatomic.h>
#include <sys/queue.h>

enum { TAG_CAP = BUCKET_ETAG_CAP + 2, APPS_MAX = 256 };

/* A site that has had a turn.  While it has one, only that turn touches its module. */
struct app {
    uint8_t site[32];
    uint64_t last_turn; /* its number */
    bool has_turn;
    char tag[TAG_CAP]; /* the ETag of the module; "": none is in memory, or only a part */
    uint8_t *module;
    size_t module_len;
    struct dsdn_wasm_program *program; /* NULL: not loaded yet, or `refusal` says why it cannot be */
    struct dsdn_error refusal;
    struct logbook logbook;
};

struct apps {
    struct app *all[APPS_MAX];
    uint32_t cnt;
};

enum call_phase { CALL_FINDING, CALL_WAITING, CALL_FETCHING, CALL_RUNNING, CALL_ANSWERED };
TAILQ_HEAD(calls, call);

/* It lasts until its request is gone and its job has ended. */
struct call {
    struct work_item job; /* first: the job is the call */
    struct handlers *handlers;
    TAILQ_ENTRY(call) link;
    struct dsdn_request *request; /* NULL: it is gone */
    atomic_bool abandoned;        /* likewise, for the job */
    enum call_phase phase;
    uint8_t site[32], address[16];
    const char *path;
    uint64_t since_ms;
    char tag[TAG_CAP];
    struct site_get *get;
    struct app *app; /* during its turn */
    size_t fetched;

    struct cgi_environment environment;
    struct dsdn_view body; /* a copy, which it owns */
    struct dsdn_wasi_call input; /* points into this call */
    char seed[DSDN_WASI_FRESH_SEED_LEN + 1];
    uint64_t cpu_end_ms;
    struct dsdn_wasi_result result;
    struct dsdn_error failure;
};

struct handlers {
    struct handlers_options options;
    struct dsdn_limit *limit;
    struct calls finding, admitted; /* the second has all later phases, oldest first */
    uint64_t last_turn;
    bool may_start; /* a call or a turn has come or gone */
    atomic_bool cancelled;
    struct apps apps;
    struct handlers_counts counts;
};

/* ---- handlers.c ---- */

/* handlers_next_in_line gives the waiting call that may have a turn now, or NULL. */
struct call *handlers_next_in_line(const struct handlers *h);

/* ---- apps.c ---- */

struct app *apps_find(const struct apps *apps, const uint8_t site[32]);
/* apps_take finds or adds an app, in place of the one that has been idle longest.  NULL: no memory. */
struct app *apps_take(struct apps *apps, const uint8_t site[32]);
/* apps_reserve gives an app room for another module, and drops those of idle apps beyond the budget.  False: no memory. */
bool apps_reserve(struct apps *apps, struct app *app, size_t len);
void apps_free(struct apps *apps);

/* ---- turn.c ---- */

/* turn_prepare copies what the job needs of the request.  False: it has answered instead. */
bool turn_prepare(struct call *c);
/* turn_run is the job. */
void turn_run(struct work_item *job);
/* turn_finish writes the logbook, and answers unless the request is gone. */
void turn_finish(struct call *c);
/* turn_show_input answers with the input that the handler would get. */
void turn_show_input(struct call *c);

#endif
