#include "adapters/devnet/session.h"

#include "net/clock.h"

#include <stdlib.h>
#include <string.h>

/* Celestia proposes a block 0.5 s after the last one, and commits it 2.1 s later. */
enum { CELESTIA_COMMIT_MS = 2100, CELESTIA_BLOCK_MS = 2600 };

void session_now(struct dsdn_devnet_server *s)
{
    const uint64_t commit_ms = s->options.block_every_ms * CELESTIA_COMMIT_MS / CELESTIA_BLOCK_MS;
    s->node->now = dsdn_celestia_time_of(clock_time());
    s->node->is_proposed = s->options.has_two_phases && uv_timer_get_due_in(&s->timer) <= commit_ms;
}

/* ---- sessions ---------------------------------------------------------------------------------- */

struct session *session_new(struct dsdn_devnet_server *s, const struct dsdn_request *r)
{
    const struct dsdn_http_head *head = dsdn_request_head(r);
    struct session *c = head ? calloc(1, sizeof *c) : NULL;
    if (!c) return NULL;
    (void)snprintf(c->path, sizeof c->path, "%.*s", (int)strcspn(head->target, "?"), head->target);
    c->server = s;
    c->next = s->sessions;
    if (s->sessions) s->sessions->previous = c;
    return s->sessions = c;
}

void session_free(struct session *c)
{
    *(c->previous ? &c->previous->next : &c->server->sessions) = c->next;
    if (c->next) c->next->previous = c->previous;
    dsdn_devnet_call_free(c->call);
    for (uint32_t i = 0; i < SESSION_WAITING_MAX; i++) dsdn_devnet_call_free(c->waiting[i]);
    free(c);
}

static bool authorise(const struct dsdn_devnet_server *s, const struct dsdn_request *r, uint32_t *permissions)
{
    char text[DSDN_DEVNET_TOKEN_MAX + 16];
    const char *header = dsdn_request_header(r, "Authorization"), *token = dsdn_request_query(r, "token");
    if (!header && token && *token) {
        snprintf(text, sizeof text, "Bearer %s", token);
        header = text;
    }
    return dsdn_devnet_authorise(s->node, header, header ? strlen(header) : 0, permissions);
}

/* ---- what blocks and faults set going ---------------------------------------------------------- */

static void step_waiting(struct session *c)
{
    struct dsdn_devnet_answer *answer;
    if (c->call && !c->answer && dsdn_devnet_call_step(c->call, &c->answer)) http_answer(c);
    for (uint32_t i = 0; i < SESSION_WAITING_MAX; i++) {
        struct dsdn_devnet_call *call = c->waiting[i];
        if (!call || !dsdn_devnet_call_step(call, &answer)) continue;
        c->waiting[i] = NULL;
        websocket_answer(c, call, answer);
        dsdn_devnet_call_free(call);
    }
}

static bool changed(const struct dsdn_devnet_server *s)
{
    const struct dsdn_devnet_faults *f = &s->node->faults;
    return s->known_head != s->node->chain->head || s->known_faults != f->cnt ||
           s->known_fault_id != f->last_id;
}

/* After anything that could have changed the chain or the faults. */
void session_pump(struct dsdn_devnet_server *s)
{
    if (s->pumping) return;
    s->pumping = true;
    while (changed(s)) {
        s->known_head = s->node->chain->head;
        s->known_faults = s->node->faults.cnt;
        s->known_fault_id = s->node->faults.last_id;
        if (s->told_head < s->node->chain->pruned) s->told_head = s->node->chain->pruned;
        for (; s->told_head < s->known_head; s->told_head++)
            for (struct session *c = s->sessions; c; c = c->next) websocket_tell(c, s->told_head + 1);
        for (struct session *c = s->sessions; c; c = c->next) step_waiting(c);
    }
    if (s->node->restart_wanted) {
        s->node->restart_wanted = false;
        dsdn_server_away(s->http, s->node->restart_down_ms);
    }
    s->pumping = false;
}

static void on_timer(uv_timer_t *timer)
{
    struct dsdn_devnet_server *s = timer->data;
    session_now(s);
    struct dsdn_devnet_node *n = s->node;
    s->rc = n->current && dsdn_devnet_chain_is_due(n->chain, n->now) /* a failure ends run */
                ? dsdn_devnet_node_catch_up(n, n->now, &s->error)
                : dsdn_devnet_node_produce(n, 1, &s->error);
    if (!s->rc) session_pump(s);
}

/* ---- the loop ---------------------------------------------------------------------------------- */

static void on_request(void *self, struct dsdn_request *r)
{
    struct dsdn_devnet_server *s = self;
    uint32_t permissions;
    session_now(s);
    if (!authorise(s, r, &permissions))
        dsdn_answer(r, 401, NULL, NULL, 0);
    else if (dsdn_request_is_socket(r))
        websocket_begin(s, r, permissions);
    else
        http_begin(s, r, permissions);
}

/* As the node: any method, any path.  Of a body that is too large the RPC needs no more to know it. */
static const struct dsdn_route routes[] = {
    {.method = "*", .path = "*", .answer = on_request, .body_max = DSDN_DEVNET_REQUEST_MAX + 1, .cut = true},
    {.method = NULL}};

static void on_wake(uv_async_t *wake)
{
    (void)wake; /* run looks at `stop` */
}

int dsdn_devnet_server_new(struct dsdn_devnet_node *node, const struct dsdn_devnet_server_options *options,
                           struct dsdn_devnet_server **server, struct dsdn_error *error)
{
    struct dsdn_devnet_server *s = calloc(1, sizeof *s);
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a server");
    s->node = node;
    s->options = *options;
    s->error = (struct dsdn_error)DSDN_ERROR_INIT;
    s->known_head = s->told_head = node->chain->head;
    s->known_faults = node->faults.cnt;
    s->known_fault_id = node->faults.last_id;
    if (uv_loop_init(&s->loop) != 0) {
        free(s);
        return dsdn_fail(error, DSDN_E_IO, "cannot create an event loop; check the limit on open files");
    }
    uv_timer_init(&s->loop, &s->timer);
    uv_async_init(&s->loop, &s->wake, on_wake);
    s->timer.data = s;
    struct dsdn_server_options http = {.loop = &s->loop,
                                       .host = options->host,
                                       .port = options->port,
                                       .routes = routes,
                                       .self = s,
                                       .bodies_max = (size_t)1 << 30};
    int rc = dsdn_server_new(&http, &s->http, error);
    if (rc)
        dsdn_devnet_server_free(s);
    else
        *server = s;
    return rc;
}

void dsdn_devnet_server_free(struct dsdn_devnet_server *s)
{
    if (!s) return;
    dsdn_server_free(s->http);
    uv_close((uv_handle_t *)&s->timer, NULL);
    uv_close((uv_handle_t *)&s->wake, NULL);
    uv_run(&s->loop, UV_RUN_DEFAULT);
    uv_loop_close(&s->loop);
    free(s);
}

uint16_t dsdn_devnet_server_port(const struct dsdn_devnet_server *s)
{
    return dsdn_server_port(s->http);
}

int dsdn_devnet_server_run(struct dsdn_devnet_server *s, struct dsdn_error *error)
{
    uint64_t every = s->options.block_every_ms;
    if (every) uv_timer_start(&s->timer, on_timer, every, every);
    while (!*s->options.stop && !s->rc) uv_run(&s->loop, UV_RUN_ONCE);
    if (s->rc && error) *error = s->error;
    return s->rc;
}

void dsdn_devnet_server_wake(struct dsdn_devnet_server *s)
{
    uv_async_send(&s->wake);
}
