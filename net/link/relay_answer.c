/* relay_answer.c: the called node's end of a circuit. */
#include "net/link/circuit.h"
#include "net/link/relay.h"

#include <stdlib.h>
#include <unistd.h>

struct relay_answer {
    uv_poll_t poll;
    struct relay_answer *next; /* an older one */
    struct relay_answers *all;
    struct connection_stream stream;
    uint8_t head[CIRCUIT_HEAD_LEN];
};

static void on_closed(uv_handle_t *handle)
{
    free(handle);
}

/* Returns the socket. */
static int forget(struct relay_answer *answer)
{
    struct relay_answer **at = &answer->all->first;
    while (*at != answer) at = &(*at)->next;
    *at = answer->next;
    uv_close((uv_handle_t *)&answer->poll, on_closed);
    return answer->stream.fd;
}

static void on_connected(uv_poll_t *poll, int status, int events)
{
    struct relay_answer *answer = (struct relay_answer *)poll;
    int fd = forget(answer);
    (void)events;
    if (!status && send(fd, answer->head, sizeof answer->head, MSG_NOSIGNAL) == (ssize_t)sizeof answer->head)
        listener_adopt(answer->all->listener, &answer->stream);
    else
        (void)close(fd);
}

static void make_room(struct relay_answers *a)
{
    struct relay_answer *oldest = a->first;
    for (uint32_t i = 1; oldest && i < RELAY_NODE_CIRCUITS; i++) oldest = oldest->next;
    if (oldest) (void)close(forget(oldest));
}

void relay_answer(struct relay_answers *a, const uint8_t relay[32], const struct ip_port *address, const uint8_t token[32],
                  const struct ip_port *caller)
{
    make_room(a);
    int fd = relay_connect(address);
    if (fd < 0) return;
    struct relay_answer *answer = malloc(sizeof *answer);
    if (answer) *answer = (struct relay_answer){.next = a->first, .all = a, .stream = {.fd = fd, .remote = {.address = *caller, .way = WAY_RELAY}}};
    if (!answer || uv_poll_init(a->loop, &answer->poll, fd) != 0) {
        free(answer);
        (void)close(fd);
        return;
    }
    memcpy(answer->stream.remote.relay, relay, 32);
    circuit_head(CIRCUIT_ANSWER, token, answer->head);
    a->first = answer;
    (void)uv_poll_start(&answer->poll, UV_WRITABLE, on_connected);
}

void relay_answers_close(struct relay_answers *a)
{
    while (a->first) (void)close(forget(a->first));
}
