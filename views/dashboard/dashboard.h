/* dashboard.h: the page that shows how a network does, at any batch of its log, and the data behind it
 * (docs/reference/dashboard.md): for every program that serves HTTP and has a log.
 *
 *     static void on_dashboard(void *self, struct dsdn_request *r)
 *     {
 *         dashboard_answer(((struct program *)self)->dashboard, r);
 *     }
 *     static const struct page pages[] = {DASHBOARD_PAGES(on_dashboard), {.id = NULL}};      services/host/openapi.h
 *
 * It costs nothing until somebody asks.  From then on jobs read the log into a state of its own: the
 * loop hands questions over and never waits. */
#ifndef DSDN_VIEWS_DASHBOARD_DASHBOARD_H
#define DSDN_VIEWS_DASHBOARD_DASHBOARD_H

#include "views/dashboard/reader.h"
#include "net/server/server.h"

#define DASHBOARD_EXPLORER_PATH "/explorer/{part}"

#define DASHBOARD_UNKNOWN UINT64_MAX

/* What only the program knows, now. */
struct dashboard_live {
    uint64_t settled;      /* batches below cannot be rolled back */
    uint64_t height, head; /* of the primary: read up to here; its newest */
    uint64_t head_age_ms;  /* since that was heard of */
    const char
        *trouble; /* why what is handed in now would not be published soon; NULL: it would, or nobody asks */
    uint64_t soft, soft_transactions; /* batches that are promised and not applied yet, and their transactions */
};

struct dashboard_options {
    uv_loop_t *loop;
    struct dsdn_view network; /* its name, as its genesis has it; copied */
    struct dashboard_log log;
    /* Fills in what the program knows: all is DASHBOARD_UNKNOWN before.  On the loop; NULL: nothing. */
    void (*live)(void *self, struct dashboard_live *live);
    /* Writes the health of the nodes as one JSON value.  On the loop; NULL: the program does not probe nodes. */
    void (*nodes)(void *self, struct dsdn_text *t);
    void *self;
    /* Writes the network's margins (views/network/margins.h) in the same way. */
    void (*margins)(void *self, struct dsdn_text *t);
    /* JSON objects that outlive the dashboard: the verdict of an audit, and the outages that proofs show.  Empty: there is none. */
    struct dsdn_view audit, outages;
};

struct dashboard;
int dashboard_open(const struct dashboard_options *options, struct dashboard **dashboard,
                   struct dsdn_error *error);
/* After the server: no request is left. */
void dashboard_close(struct dashboard *d);

/* dashboard_answer serves DASHBOARD_PAGES, but only to a browser that names this host by its address or as localhost. */
void dashboard_answer(struct dashboard *d, struct dsdn_request *r);
/* dashboard_explore answers a query of the explorer, whoever asks. */
void dashboard_explore(struct dashboard *d, struct dsdn_request *r, const struct explorer_query *query);

#endif
