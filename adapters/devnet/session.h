/* session.h: inside of the server: who waits for an answer, and who listens.  Private to this folder. */
#ifndef DSDN_ADAPTERS_DEVNET_SESSION_H
#define DSDN_ADAPTERS_DEVNET_SESSION_H

#include "adapters/devnet/server.h"
#include "net/server/socket.h"

enum {
    SESSION_BUSY_MAX = 500,    /* requests at once (celestia-node api/rpc/middleware.go) */
    SESSION_CHANNELS_MAX = 16, /* subscriptions of a connection */
    SESSION_WAITING_MAX = 64,  /* requests at once on a WebSocket */
};

struct channel {
    uint64_t number; /* 0: free */
    enum dsdn_devnet_channel kind;
    uint8_t ns[DSDN_NAMESPACE_LEN];
    char request[32]; /* id of the request that opened it */
};

/* An HTTP request that is being answered, or a WebSocket. */
struct session {
    struct dsdn_devnet_server *server;
    struct session *next, *previous;
    char path[DSDN_DEVNET_METER_PATH]; /* of the URL */
    struct dsdn_request *request; /* HTTP */
    struct dsdn_devnet_call *call;
    struct dsdn_devnet_answer *answer;
    bool paused;                /* a dripping answer waits for its next drop */
    struct dsdn_socket *socket; /* WebSocket */
    uint32_t permissions;
    struct dsdn_devnet_call *waiting[SESSION_WAITING_MAX];
    struct channel channels[SESSION_CHANNELS_MAX];
};

struct dsdn_devnet_server {
    struct dsdn_devnet_node *node;
    struct dsdn_devnet_server_options options;
    uv_loop_t loop;
    uv_timer_t timer; /* of the next block */
    uv_async_t wake;
    struct dsdn_server *http;
    struct session *sessions;
    uint32_t busy;
    uint64_t known_head, told_head; /* heads at the last pump, and told to subscribers */
    uint32_t known_faults, known_fault_id;
    uint64_t channel_cnt;
    int rc;
    struct dsdn_error error;
    bool pumping;
};

/* session_now gives the node the clock. */
void session_now(struct dsdn_devnet_server *server);

/* session_new: NULL when there is no memory. */
struct session *session_new(struct dsdn_devnet_server *server, const struct dsdn_request *r);
void session_free(struct session *c);

/* session_pump goes on with whatever waits, after anything that could have changed the chain or the faults.
 */
void session_pump(struct dsdn_devnet_server *server);

/* http_begin answers a request that is authorised, now or later. */
void http_begin(struct dsdn_devnet_server *server, struct dsdn_request *r, uint32_t permissions);
/* http_answer sends c->answer, now or when its delay is over. */
void http_answer(struct session *c);

void websocket_begin(struct dsdn_devnet_server *server, struct dsdn_request *r, uint32_t permissions);
void websocket_answer(struct session *c, const struct dsdn_devnet_call *call,
                      const struct dsdn_devnet_answer *answer);
/* websocket_tell tells subscribers about a height. */
void websocket_tell(struct session *c, uint64_t height);

#endif
