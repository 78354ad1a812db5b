/* answer.c: what a node tells by HTTP: whether it lives, whether it is ready, what it does and what fails. */
#include "services/host/pages.h"
#include "services/node/program.h"

#include "roles/dsdn.h"

#include <stdio.h>
#include <stdlib.h>

static void put(struct dsdn_text *t, const char *key, uint64_t value)
{
    dsdn_text_key(t, key);
    dsdn_text_u64(t, value);
}

static void put_id(struct dsdn_text *t, const char *key, const uint8_t id[32])
{
    dsdn_text_key(t, key);
    dsdn_text_hex(t, id, 32);
}

static void on_ready(void *self, struct dsdn_request *r)
{
    const struct program *p = self;
    page_ready(&p->health, r);
}

enum { FIGURES = 48 };

static uint32_t figures(const struct program *p, struct figure out[FIGURES])
{
    struct dsdn_follow_status log;
    struct dsdn_node_counts node;
    struct dsdn_serve_counts serve;
    struct dsdn_chunks_usage disk = {.stored_cnt = 0};
    const struct upkeep *u = &p->upkeep;
    struct dsdn_row_worker worker = program_worker(p);
    dsdn_follow_status(p->follower.follow, &log);
    dsdn_node_counts(p->node, &node);
    dsdn_serve_counts(p->serve, &serve);
    (void)dsdn_chunks_usage(p->store, &disk, NULL);
    const struct figure all[] = {
        {"log", "next", "sequence of the batch that comes next", false, log.next},
        {"log", "settled", "batches below it cannot be rolled back", false, log.settled},
        {"log", "height", "height up to which the log is read", false,
         log.complete == DSDN_HEIGHT_NONE ? 0 : log.complete},
        {"log", "head", "newest block of the primary", false, p->health.head},
        {"chunks", "held", "chunks that the log has here as live", false, node.held},
        {"chunks", "wanted", "chunks to fetch or to prove", false, node.wanted},
        {"chunks", "fetching", "chunks that come in now", false, node.fetching},
        {"chunks", "leaving", "chunks to drop", false, node.leaving},
        {"chunks", "troubles", "chunks with which something is wrong", false, node.troubles},
        {"chunks", "fetched", "chunks that came from other nodes", true, node.fetched},
        {"chunks", "fetched_bytes", "their bytes", true, node.fetched_bytes},
        {"chunks", "proofs", "proofs given", true, node.proofs},
        {"chunks", "reports", "own losses reported", true, node.reports},
        {"disk", "stored_cnt", "chunks on disk", false, disk.stored_cnt},
        {"disk", "stored_bytes", "their bytes", false, disk.stored_bytes},
        {"disk", "staged_bytes", "taken by chunks that are still coming", false, disk.staged_bytes},
        {"disk", "trash_bytes", "taken by what nobody asks for", false, disk.trash_bytes},
        {"disk", "bad_bytes", "taken by damaged files", false, disk.bad_bytes},
        {"disk", "room_bytes", "what another chunk may take", false, disk.room_bytes},
        {"disk", "free_bytes", "free on the file system", false, disk.disk.free_bytes},
        {"scrub", "read", "chunks read to check them", true, u->read_cnt},
        {"scrub", "read_bytes", "their bytes", true, u->read_bytes},
        {"scrub", "lost", "found damaged or gone", true, u->lost_cnt},
        {"scrub", "orphans", "removed because no duty names them", true, u->orphan_cnt},
        {"scrub", "all", "1 while everything is read at once", false, u->all},
        {"served", "requests", "requests for chunks", true, serve.requests},
        {"served", "refused", "of these refused", true, serve.refused},
        {"served", "busy", "of these put off", true, serve.busy},
        {"served", "peers", "peers with a session", false, serve.peers},
        {"pay", "collected", "collections from owners", true, node.collected},
        {"pay", "claimed", "receipts claimed", true, node.claimed},
        {"pay", "refused", "receipts that the log would not pay now", false, dsdn_node_unpaid(p->node).receipts},
        {"compute", "most", "workloads that may run at the same time", false, p->options->computes},
        {"compute", "running", "workloads that run now", false, node.computing},
        {"compute", "done", "workloads done", true, node.computed},
        {"compute", "games", "games about results in which it is this node's turn", false, node.playing},
        {"compute", "watched", "results of others that were run again and are right", true, node.watched},
        {"compute", "doubted", "challenges because they are not", true, node.doubted},
        {"worker", "slots", "workloads at the same time, as the log has it", false, worker.slots},
        {"worker", "programs", "1 when the log has that it runs Linux programs", false, worker.programs},
        {"worker", "memory_mb", "the most that one may ask for, as the log has it", false, worker.memory_mb},
        {"worker", "busy", "workloads that the log has given to it", false, worker.busy},
        {"worker", "behind_ms", "until when others go first, because it was silent about one", false, worker.behind_ms},
        {"said", "bundles", "bundles made", true, node.bundles},
        {"said", "accepted", "of these taken by the coordinator", true, p->post.posted},
        {"said", "direct", "of these posted to the primary", true, p->post.direct}};
    _Static_assert(sizeof all / sizeof *all <= FIGURES, "room for all");
    memcpy(out, all, sizeof all);
    return sizeof all / sizeof *all;
}

static void on_status(void *self, struct dsdn_request *r)
{
    const struct program *p = self;
    struct figure f[FIGURES];
    struct dsdn_text t;
    uint32_t cnt = figures(p, f);
    dsdn_text_init(&t, 1 << 20, 0);
    dsdn_text_open(&t, '{');
    put_id(&t, "node", p->key.public_key);
    put_id(&t, "genesis", p->follower.genesis.hash);
    health_write(&p->health, clock_ticks(), &t);
    page_figures(f, cnt, &t);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}

static void on_metrics(void *self, struct dsdn_request *r)
{
    const struct program *p = self;
    struct figure f[FIGURES];
    page_metrics(&p->health, "1 when the node does what the log asks", f, figures(p, f), r);
}

static void on_errors(void *self, struct dsdn_request *r)
{
    const struct program *p = self;
    struct dsdn_node_trouble trouble;
    struct dsdn_text t;
    uint64_t now = clock_ticks();
    dsdn_text_init(&t, 16 << 20, 0);
    dsdn_text_open(&t, '[');
    for (uint32_t at = 0; dsdn_node_trouble(p->node, &at, &trouble);) {
        dsdn_text_open(&t, '{');
        put_id(&t, "chunk", trouble.chunk);
        dsdn_text_key(&t, "code");
        dsdn_text_string(&t, dsdn_error_name(trouble.code));
        dsdn_text_key(&t, "message");
        dsdn_text_string(&t, trouble.why);
        put(&t, "tries", trouble.tries);
        put(&t, "next_try_ms", trouble.next_ms > now ? trouble.next_ms - now : 0);
        dsdn_text_close(&t, '}');
    }
    dsdn_text_close(&t, ']');
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}

static void on_retry(void *self, struct dsdn_request *r)
{
    struct program *p = self;
    dsdn_node_retry(p->node);
    on_errors(self, r);
}

static void on_scrub(void *self, struct dsdn_request *r)
{
    upkeep_all(self);
    on_status(self, r);
}

static void on_collect(void *self, struct dsdn_request *r)
{
    const struct program *p = self;
    dsdn_node_collect(p->node);
    on_status(self, r);
}

/* What changes something is a POST; the rest answers to any method, for `dsdn-node errors` too. */
static const struct dsdn_route routes[] = {{.method = "GET", .path = "/health", .answer = page_health},
                                           {.method = "GET", .path = "/ready", .answer = on_ready},
                                           {.method = "*", .path = "/status", .answer = on_status},
                                           {.method = "GET", .path = "/metrics", .answer = on_metrics},
                                           {.method = "*", .path = "/errors", .answer = on_errors},
                                           {.method = "POST", .path = "/errors/retry", .answer = on_retry},
                                           {.method = "POST", .path = "/scrub", .answer = on_scrub},
                                           {.method = "POST", .path = "/collect", .answer = on_collect},
                                           {.method = NULL}};

int answer_open(struct program *p, struct dsdn_error *error)
{
    struct dsdn_server_options options = {.loop = &p->loop.uv, .routes = routes, .self = p};
    return page_server("--http", p->options->http, &options, &p->server, error);
}

/* ---- commands that ask a running node ---- */

static int ask(const struct options *o, const char *path, struct dsdn_error *error)
{
    char file[4096], url[700], *text;
    uint8_t *address;
    size_t len;
    int rc = options_path(o, "http", file, error);
    if (!rc) rc = dsdn_io_read_file(&dsdn_io_system, file, 300, &address, &len, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? dsdn_fail(error, rc, "no node ran in %s yet", o->data) : rc;
    snprintf(url, sizeof url, "%.*s%s", (int)len, (const char *)address, path);
    free(address);
    rc = post_ask(url, &text, error);
    if (!rc) fputs(text, stdout);
    free(text);
    return rc;
}

int command_errors(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    (void)arguments;
    return ask(o, o->retry ? "/errors/retry" : "/errors", error);
}

int command_scrub(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    (void)arguments;
    return ask(o, o->now ? "/scrub" : "/status", error);
}

int command_collect(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    (void)arguments;
    return ask(options, "/collect", error);
}
