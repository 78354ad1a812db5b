/* service_requests.c: answers the streams of dsdn-svc/1 (products/compute/service/request.h). */
#include "products/compute/node/service_instance.h"

#include "net/proxy/destinations.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    CALLERS_MAX = 512,
    HOST_CALLERS_MAX = 64, /* from one address */
    CALLER_STREAMS_MAX = 4096,
    CALLER_REQUESTS_MAX = 8, /* descriptions and logs at once */
    DESCRIPTION_MS = 15000,  /* for it to arrive, and for the node to see its contract */
};

struct caller {
    TAILQ_ENTRY(caller) link;
    struct hosting *all;
    struct mux_link *mux;
    uint32_t request_cnt;
    bool known; /* it has named a service of this node */
};

/* A request that is not answered at once. */
struct pending {
    LIST_ENTRY(pending) link;
    struct caller *caller;
    struct mux_stream *stream;
    uint8_t id[32];
    enum service_request kind;
    uint64_t position, end; /* in the log */
    bool was_active;
    uint64_t begun_ms;
    struct service_description *description;
    bool has_pass;
    uint8_t pass[SERVICE_PASS_LEN];
    size_t len;
    uint8_t bytes[];
};

static void respond(struct mux_stream *s, const void *bytes, size_t len)
{
    _Static_assert((int)SERVICE_DESCRIPTION_MAX <= (int)MUX_WINDOW, "a response is taken whole");
    (void)mux_write(s, bytes, len);
    mux_close(s);
}

static void respond_probe(const struct hosted *h, struct mux_stream *s)
{
    enum { HOLDS_AT = SERVICE_PROBE_LEN + sizeof(uint64_t) };
    uint8_t bytes[HOLDS_AT + 1] = {[HOLDS_AT] = 1};
    const struct service_probe probe = hosted_probe(h);
    service_probe_encode(&probe, bytes);
    dsdn_store64(bytes + SERVICE_PROBE_LEN, hosted_disk_term(h));
    respond(s, bytes, sizeof bytes);
}

static void respond_status(const struct hosted *h, struct mux_stream *s)
{
    uint8_t bytes[SERVICE_STATUS_MAX];
    struct service_status status;
    hosted_status(h, &status);
    respond(s, bytes, service_status_encode(&status, bytes));
}

static void respond_calls(const struct hosting *all, struct mux_stream *s, struct dsdn_view hosts)
{
    char wanted[MUX_HEAD_MAX + 1], response[1 + DESTINATION_HOST_CAP] = "";
    (void)snprintf(wanted, sizeof wanted, "%.*s", (int)hosts.len, (const char *)hosts.bytes);
    if (destinations_cover(all->node->options->service_outbound, wanted, response + 1)) *response = 1;
    respond(s, response, 1 + strlen(response + 1));
}

/* ---- requests that take time ---- */

static void defer(struct caller *c, struct mux_stream *s, enum service_request kind, struct dsdn_view head,
                  uint64_t log_end)
{
    size_t room = kind == SERVICE_LOGS ? 0 : SERVICE_DESCRIPTION_MAX + 1;
    struct pending *r = c->request_cnt < CALLER_REQUESTS_MAX ? malloc(sizeof *r + room) : NULL;
    if (!r) {
        mux_reset(s, MUX_BUSY, "too many requests on this connection");
        return;
    }
    *r = (struct pending){.caller = c, .stream = s, .kind = kind, .end = log_end, .begun_ms = clock_ticks()};
    memcpy(r->id, head.bytes, 32);
    r->has_pass = head.len >= 32 + SERVICE_PASS_LEN;
    if (r->has_pass) memcpy(r->pass, head.bytes + 32, SERVICE_PASS_LEN);
    LIST_INSERT_HEAD(&c->all->requests, r, link);
    c->request_cnt++;
}

static void forget(struct pending *r)
{
    r->caller->request_cnt--;
    LIST_REMOVE(r, link);
    service_description_free(r->description);
    free(r);
}

static int receive_description(const struct node_service *p, struct pending *r, struct dsdn_error *error)
{
    r->len += mux_read(r->stream, r->bytes + r->len, SERVICE_DESCRIPTION_MAX + 1 - r->len);
    if (r->len <= SERVICE_DESCRIPTION_MAX && !mux_at_end(r->stream))
        return dsdn_fail(error, DSDN_E_AGAIN, "the description did not arrive in time");
    int rc = service_description_open((struct dsdn_view){r->bytes, r->len}, p->host.follower.genesis.hash,
                                      &p->key, &r->description, error);
    if (!rc && (!dsdn_equal32(r->description->id, r->id) ||
                (r->kind == SERVICE_STOP) != !r->description->header.place_cnt))
        return dsdn_fail(error, DSDN_E_USAGE, "the description does not match the request");
    return rc;
}

static void step_description(struct hosting *all, struct pending *r)
{
    struct dsdn_error error;
    int rc = r->description ? DSDN_OK : receive_description(all->node, r, &error);
    if (!rc) rc = hosting_admit(all, r->description, r->has_pass ? r->pass : NULL, &error);
    if (rc == DSDN_E_AGAIN && clock_ticks() - r->begun_ms < DESCRIPTION_MS) return;
    if (rc)
        mux_reset(r->stream,
                  rc == DSDN_E_AGAIN       ? MUX_UNAVAILABLE
                  : rc == DSDN_E_NOT_FOUND ? MUX_ELSEWHERE
                                           : MUX_REFUSED,
                  error.message);
    else
        respond_probe(hosting_find(all, r->id), r->stream);
    forget(r);
}

/* A follower is told when the service leaves, so that it can go to the other node. */
static void step_log(const struct hosting *all, struct pending *r)
{
    const struct hosted *h = hosting_find(all, r->id);
    for (size_t taken = 1; h && taken; r->position += taken) {
        struct dsdn_view text = service_output_peek(&h->output, &r->position);
        taken = text.len ? mux_write(r->stream, text.bytes, text.len) : 0;
    }
    r->was_active |= h && hosted_holds(h);
    bool has_left = !h || (r->position == h->output.end &&
                           (h->decision.role == SERVICE_ENDED || (r->was_active && !hosted_holds(h))));
    if (r->position >= r->end || mux_is_closed(r->stream))
        mux_close(r->stream);
    else if (has_left)
        mux_reset(r->stream, MUX_FAILED, "the service no longer runs on this node");
    else
        return;
    forget(r);
}

void hosting_requests_step(struct hosting *all)
{
    uint64_t begun_ms = clock_ticks();
    for (struct pending *r = LIST_FIRST(&all->requests), *next; r; r = next) {
        next = LIST_NEXT(r, link);
        if (r->kind == SERVICE_LOGS)
            step_log(all, r);
        else if (clock_ticks() - begun_ms < INSTANCE_STEP_MS)
            step_description(all, r);
    }
}

/* ---- new streams ---- */

/* After the process was frozen, streams arrive before the next decision. */
static bool is_active(const struct hosted *h)
{
    return clock_ticks() < h->decision.sure_until_ms;
}

/* Commands get the program's variables, which are in the guest once it or the release command has started. */
static bool is_ready_for(const struct instance *i, enum service_request kind)
{
    if (!i || i->phase != INSTANCE_RUNNING) return false;
    if (kind == SERVICE_EXEC) return i->jobs.has_started || instance_is_releasing(i);
    return kind == SERVICE_HTTP ? instance_admits(i) : !i->on_trial;
}

static void pass_to_guest(struct hosted *h, struct mux_stream *s, enum service_request kind)
{
    struct instance *i = h->instance;
    if (!is_active(h)) {
        mux_reset(s, MUX_ELSEWHERE, "this node is not the service's active one");
    } else if (kind == SERVICE_HTTP && i && i->version->body->has_no_port) {
        mux_reset(s, MUX_UNAVAILABLE, "the service has no port");
    } else if (!is_ready_for(i, kind)) {
        mux_reset(s, MUX_UNAVAILABLE,
                  h->decision.role == SERVICE_LEAVING ? "the service is stopping or moving"
                                                      : "the service is starting");
    } else if (kind == SERVICE_SAVE) {
        h->save_ms = 0;
        h->unsaved.code = DSDN_OK; /* the caller waits for the result of this save */
        respond_status(h, s);
    } else if (kind == SERVICE_RESTART) {
        instance_restart(i, "the owner has asked for it");
        respond_status(h, s);
    } else {
        i->checks.was_visited |= kind == SERVICE_HTTP;
        instance_join(i, s, kind == SERVICE_HTTP ? DSDN_GUEST_STREAM_CONNECT : DSDN_GUEST_STREAM_EXEC);
    }
}

static void describe(const struct hosted *h, struct mux_stream *s, bool running)
{
    const struct service_description *d = !running ? h->newest : h->good ? h->good->description : NULL;
    if (d)
        respond(s, d->sealed.bytes, d->sealed.len);
    else
        mux_reset(s, MUX_UNAVAILABLE, "this node has no version that has come up");
}

/* During a change of versions, a service is public only if both are. */
static bool is_allowed(const struct caller *c, const struct hosted *h, uint8_t kind)
{
    const struct connection_remote *remote = mux_link_remote(c->mux);
    bool is_public = h->next->body->is_public && (!h->instance || h->instance->version->body->is_public);
    return kind == SERVICE_PROBE || (kind == SERVICE_HTTP && is_public) ||
           (remote && dsdn_equal32(remote->key, h->newest->header.owner));
}

static void serve(struct caller *c, struct hosted *h, struct mux_stream *s, uint8_t kind, bool flag)
{
    c->known = true;
    switch (kind) {
    case SERVICE_PROBE: respond_probe(h, s); break;
    case SERVICE_STATUS: respond_status(h, s); break;
    case SERVICE_TAKE_OVER:
        hosted_consent(h);
        respond_status(h, s);
        break;
    case SERVICE_DESCRIBE: describe(h, s, flag); break;
    case SERVICE_LOGS:
        defer(c, s, SERVICE_LOGS, (struct dsdn_view){h->id, 32}, flag ? UINT64_MAX : h->output.end);
        break;
    default: pass_to_guest(h, s, (enum service_request)kind);
    }
}

static void on_stream(void *self, struct mux_stream *s, uint8_t kind, const uint8_t *head, size_t head_len)
{
    struct caller *c = self;
    struct hosted *h = head_len >= 32 ? hosting_find(c->all, head) : NULL;
    TAILQ_REMOVE(&c->all->callers, c, link);
    TAILQ_INSERT_TAIL(&c->all->callers, c, link);
    if (head_len < 32 || kind < SERVICE_PROBE || kind > SERVICE_TAKE_OVER)
        mux_reset(s, MUX_REFUSED, "this node does not know the request");
    else if (kind == SERVICE_START || kind == SERVICE_STOP)
        defer(c, s, (enum service_request)kind, (struct dsdn_view){head, head_len}, 0);
    else if (kind == SERVICE_CALLS)
        respond_calls(c->all, s, (struct dsdn_view){head + 32, head_len - 32});
    else if (!h)
        mux_reset(s, MUX_ELSEWHERE, "this node does not have the service");
    else if (kind == SERVICE_CHANGES && mux_link_remote(c->mux))
        hosted_copy_accept(h, s, mux_link_remote(c->mux)->key, (struct dsdn_view){head, head_len});
    else if (!is_allowed(c, h, kind))
        mux_reset(s, MUX_REFUSED,
                  kind == SERVICE_HTTP ? "the service is private"
                                       : "this request needs the key of the service's owner");
    else
        serve(c, h, s, kind, head_len > 32 && head[32] == 1);
}

/* ---- connections ---- */

static void drop_caller(void *self, const char *why)
{
    struct caller *c = self;
    for (struct pending *r = LIST_FIRST(&c->all->requests), *next; r; r = next) {
        next = LIST_NEXT(r, link);
        if (r->caller != c) continue;
        mux_reset(r->stream, MUX_LOST, why);
        forget(r);
    }
    mux_link_close(c->mux);
    TAILQ_REMOVE(&c->all->callers, c, link);
    c->all->caller_cnt--;
    free(c);
}

/* The list begins with the caller that has opened no stream for longest. */
static struct caller *least_needed(const struct hosting *all)
{
    for (struct caller *c = TAILQ_FIRST(&all->callers); c; c = TAILQ_NEXT(c, link))
        if (!c->known || !mux_link_stream_count(c->mux)) return c;
    return TAILQ_FIRST(&all->callers);
}

static bool has_too_many(const struct hosting *all, const struct connection_remote *from)
{
    uint32_t cnt = 0;
    if (!from || ip_scope(&from->address) == IP_LOOPBACK) return false;
    for (const struct caller *c = TAILQ_FIRST(&all->callers); c; c = TAILQ_NEXT(c, link)) {
        const struct connection_remote *other = mux_link_remote(c->mux);
        cnt += other && ip_host(&other->address) == ip_host(&from->address);
    }
    return cnt >= HOST_CALLERS_MAX;
}

void hosting_accept(void *self, struct connection *connection)
{
    struct hosting *all = self;
    struct caller *c = calloc(1, sizeof *c);
    const struct mux_link_options options = {.loop = &all->node->host.loop.uv,
                                             .streams_max = CALLER_STREAMS_MAX,
                                             .accept = on_stream,
                                             .ended = drop_caller,
                                             .self = c};
    struct mux_link *mux = mux_link_accept(&options, connection);
    if (!c || !mux || has_too_many(all, mux_link_remote(mux))) {
        mux_link_close(mux);
        free(c);
        return;
    }
    if (all->caller_cnt == CALLERS_MAX) drop_caller(least_needed(all), "the node has too many connections");
    *c = (struct caller){.all = all, .mux = mux};
    TAILQ_INSERT_TAIL(&all->callers, c, link);
    all->caller_cnt++;
}

void hosting_requests_close(struct hosting *all)
{
    for (struct caller *c = TAILQ_FIRST(&all->callers), *next; c; c = next) {
        next = TAILQ_NEXT(c, link);
        drop_caller(c, "the node is stopping");
    }
}
