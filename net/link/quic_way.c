/* quic_way.c: QUIC as a way of the dialer: to an address, or through a hole that a relay helps to punch (punch.h). */
#include "net/clock.h"
#include "net/link/punch.h"
#include "net/link/quic.h"

#include <stdlib.h>

enum { PAUSES = 256 };

/* The way's state in a dialer is a table of these, for the keys to which punching has failed. */
struct pause {
    uint8_t key[32];
    unsigned failure_cnt;
    uint64_t until_ms;
};

struct attempt {
    const struct way_request *request;
    struct connection *connection;
    enum { STEP_DIRECT, STEP_MEETING /* the relay */, STEP_ASKING, STEP_PUNCHING, STEP_PUNCHED } step;
    uint8_t address[PUNCH_ADDRESS_LEN];
    size_t len;
};

bool punch_is_due(const void *shared, const uint8_t key[32])
{
    const struct pause *p = shared ? (const struct pause *)shared + key[0] : NULL;
    return !p || memcmp(p->key, key, 32) != 0 || clock_ticks() >= p->until_ms;
}

/* Attempts that were under way together count as one failure. */
static void note_outcome(const struct way_request *request, bool succeeded)
{
    if (!succeeded && !punch_is_due(*request->shared, request->key)) return;
    if (!succeeded && !*request->shared) *request->shared = calloc(PAUSES, sizeof(struct pause));
    if (!*request->shared) return;
    struct pause *p = (struct pause *)*request->shared + request->key[0];
    unsigned doublings = memcmp(p->key, request->key, 32) == 0 ? p->failure_cnt : 0;
    if (doublings > PUNCH_PAUSE_DOUBLINGS) doublings = PUNCH_PAUSE_DOUBLINGS;
    memcpy(p->key, request->key, 32);
    p->failure_cnt = succeeded ? 0 : doublings + 1;
    p->until_ms = succeeded ? 0 : clock_ticks() + ((uint64_t)PUNCH_PAUSE_MS << doublings);
}

static const char *connect_to(struct attempt *a, const struct ip_port *address, enum connection_protocol protocol)
{
    connection_close(a->connection);
    return quic_dial(address, protocol, a->request->identity, &a->connection, NULL) ? "no memory or descriptors for QUIC" : NULL;
}

static void *start(const struct way_request *request, const char **why)
{
    static const uint8_t zero[32];
    struct attempt *a = calloc(1, sizeof *a);
    if (!a) return NULL;
    a->request = request;
    a->step = memcmp(request->relay, zero, 32) == 0 ? STEP_DIRECT : STEP_MEETING;
    if (!(*why = connect_to(a, &request->address, a->step == STEP_DIRECT ? request->protocol : CONNECTION_PUNCH))) return a;
    free(a);
    return NULL;
}

/* These return NULL, or why the attempt has failed. */

static const char *ask(struct attempt *a)
{
    uint8_t request[PUNCH_REQUEST_LEN] = {PUNCH_ASK};
    memcpy(request + 1, a->request->key, 32);
    a->step = STEP_ASKING;
    if (memcmp(connection_remote(a->connection)->key, a->request->relay, 32) != 0) return "another key answers at its relay";
    return connection_write(a->connection, request, sizeof request) == sizeof request ? NULL : connection_failure(a->connection);
}

static const char *read_address(struct attempt *a)
{
    ssize_t len = connection_read(a->connection, a->address + a->len, sizeof a->address - a->len);
    if (len < 0) return "its relay cannot arrange hole punching";
    a->len += (size_t)len;
    if (a->len < sizeof a->address) return NULL;
    struct ip_port node = {.port = (uint16_t)(a->address[16] | a->address[17] << 8)};
    memcpy(node.ip, a->address, 16);
    a->step = STEP_PUNCHING;
    return punch_may_name(&a->request->address, &node) ? connect_to(a, &node, a->request->protocol) : "its relay named an unusable address";
}

static enum connection_state advance(void *attempt, struct way_step *step)
{
    struct attempt *a = attempt;
    enum connection_state state = connection_open(a->connection);
    if (state == CONNECTION_OPEN && (a->step == STEP_DIRECT || a->step == STEP_PUNCHING)) {
        if (a->step == STEP_PUNCHING) a->step = STEP_PUNCHED;
        step->connection = a->connection;
        a->connection = NULL;
        return CONNECTION_OPEN;
    }
    const char *why = state == CONNECTION_FAILED ? connection_failure(a->connection) : NULL;
    if (state == CONNECTION_OPEN) why = a->step == STEP_MEETING ? ask(a) : read_address(a);
    if (why) {
        step->why = why;
        return CONNECTION_FAILED;
    }
    step->fd = connection_fd(a->connection);
    return CONNECTION_WANTS_READ;
}

static void end(void *attempt)
{
    struct attempt *a = attempt;
    if (a->step != STEP_DIRECT) note_outcome(a->request, a->step == STEP_PUNCHED);
    connection_close(a->connection);
    free(a);
}

const struct way quic_way = {.start = start, .advance = advance, .end = end, .release = free};
