#include "net/link/punch.h"

#include "net/link/quic.h"

#include <sodium.h>
#include <stdlib.h>

/* One connection at the desk. */
struct visit {
    uv_poll_t poll;
    uv_timer_t timer;
    int handle_cnt;
    struct visit *next;
    struct punch_desk *desk;
    struct connection *connection;
    enum { VISIT_READING, VISIT_WAITING /* a caller, for the node */, VISIT_ANSWERING /* ours, to a relay */ } state;
    uint8_t request[PUNCH_REQUEST_LEN];
    size_t len;
    uint8_t token[PUNCH_TOKEN_LEN];
};

struct punch_desk {
    struct punch_desk_options options;
    struct visit *first;
};

static void on_closed(uv_handle_t *handle)
{
    struct visit *v = handle->data;
    if (--v->handle_cnt == 0) free(v);
}

static void end(struct visit *v)
{
    struct visit **at = &v->desk->first;
    while (*at != v) at = &(*at)->next;
    *at = v->next;
    uv_close((uv_handle_t *)&v->poll, on_closed);
    uv_close((uv_handle_t *)&v->timer, on_closed);
    connection_close(v->connection);
}

static bool waits_for(const struct visit *v, const uint8_t key[32], const uint8_t token[PUNCH_TOKEN_LEN])
{
    return v->state == VISIT_WAITING && dsdn_equal32(v->request + 1, key) && memcmp(v->token, token, PUNCH_TOKEN_LEN) == 0;
}

/* The answer counts only from the key that the caller asked for. */
static void introduce(const struct visit *answer)
{
    const struct connection_remote *node = connection_remote(answer->connection);
    uint8_t address[PUNCH_ADDRESS_LEN] = {[16] = (uint8_t)node->address.port, (uint8_t)(node->address.port >> 8)};
    struct visit *v = answer->desk->first;
    while (v && !waits_for(v, node->key, answer->request + 1)) v = v->next;
    if (!v) return;
    memcpy(address, node->address.ip, 16);
    (void)connection_write(v->connection, address, sizeof address);
    end(v);
}

/* False: the visit is over. */
static bool read_request(struct visit *v)
{
    const struct punch_desk_options *o = &v->desk->options;
    ssize_t len = connection_read(v->connection, v->request + v->len, sizeof v->request - v->len);
    if (len < 0) return false;
    v->len += (size_t)len;
    if (v->len < sizeof v->request) return true;
    if (v->request[0] == PUNCH_ANSWER) introduce(v);
    if (v->request[0] != PUNCH_ASK) return false;
    v->state = VISIT_WAITING;
    randombytes_buf(v->token, sizeof v->token);
    return o->call(o->self, v->request + 1, v->token, &connection_remote(v->connection)->address);
}

static bool send_answer(struct visit *v)
{
    enum connection_state state = connection_open(v->connection);
    if (state == CONNECTION_OPEN) (void)connection_write(v->connection, v->request, sizeof v->request);
    return state == CONNECTION_WANTS_READ;
}

/* A caller that waits has nothing more to say, so input means that it has left. */
static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct visit *v = poll->data;
    (void)events;
    if (status || v->state == VISIT_WAITING || !(v->state == VISIT_READING ? read_request(v) : send_answer(v))) end(v);
}

static void on_timeout(uv_timer_t *timer)
{
    end(timer->data);
}

/* At a limit, the oldest visit makes room, so that silent connections cannot keep others out. */
static void make_room(struct punch_desk *desk, uint64_t host)
{
    struct visit *oldest = NULL, *oldest_of_host = NULL;
    unsigned cnt = 0, host_cnt = 0;
    for (struct visit *v = desk->first; v; v = v->next, cnt++) {
        oldest = v;
        if (ip_host(&connection_remote(v->connection)->address) != host) continue;
        oldest_of_host = v;
        host_cnt++;
    }
    if (host_cnt >= PUNCH_HOST_VISITS)
        end(oldest_of_host);
    else if (cnt >= PUNCH_VISITS)
        end(oldest);
}

/* Takes the connection in any case. */
static struct visit *add(struct punch_desk *desk, struct connection *c)
{
    struct visit *v = calloc(1, sizeof *v);
    if (!v || uv_poll_init(desk->options.loop, &v->poll, connection_fd(c)) != 0) {
        free(v);
        connection_close(c);
        return NULL;
    }
    make_room(desk, ip_host(&connection_remote(c)->address));
    (void)uv_timer_init(desk->options.loop, &v->timer);
    v->poll.data = v->timer.data = v;
    v->handle_cnt = 2;
    v->desk = desk;
    v->connection = c;
    v->next = desk->first;
    (void)uv_poll_start(&v->poll, UV_READABLE, on_readable);
    (void)uv_timer_start(&v->timer, on_timeout, PUNCH_MS, 0);
    return desk->first = v;
}

void punch_desk_take(void *desk, struct connection *c)
{
    (void)add(desk, c);
}

void punch_desk_answer(struct punch_desk *desk, const struct ip_port *relay, const uint8_t token[PUNCH_TOKEN_LEN], const struct ip_port *caller)
{
    struct connection *c;
    if (!punch_may_name(relay, caller)) return;
    quic_punch(desk->options.identity, caller);
    struct visit *v = quic_dial(relay, CONNECTION_PUNCH, desk->options.identity, &c, NULL) ? NULL : add(desk, c);
    if (!v) return;
    v->state = VISIT_ANSWERING;
    v->request[0] = PUNCH_ANSWER;
    memcpy(v->request + 1, token, PUNCH_TOKEN_LEN);
}

struct punch_desk *punch_desk_new(const struct punch_desk_options *options)
{
    struct punch_desk *desk = calloc(1, sizeof *desk);
    if (desk) desk->options = *options;
    return desk;
}

void punch_desk_free(struct punch_desk *desk)
{
    while (desk && desk->first) end(desk->first);
    free(desk);
}
