/* service.h: the service side of dsdn-guest (products/compute/guest/streams.h).  One event loop runs all of it. */
#ifndef DSDN_COMPUTE_GUEST_SERVICE_SERVICE_H
#define DSDN_COMPUTE_GUEST_SERVICE_SERVICE_H

#include "products/compute/guest/private.h"
#include "products/compute/guest/streams.h"
#include "net/mux/mux.h"

#include <netinet/in.h>

/* ---- loop.c ---- */

/* A callback may also run without cause. */
typedef void loop_fn(void *self, bool readable);

bool loop_open(void);
/* events: POLLIN and POLLOUT, or 0 to stop watching.  A descriptor of -1 is ignored. */
void loop_watch(int fd, int events, loop_fn *ready, void *self);
void loop_close_fd(int *fd);
void loop_wait(int timeout_ms);

/* ---- records.c ---- */

struct records {
    struct mux_stream *stream;
    uint8_t in[DSDN_GUEST_RECORD_HEAD + DSDN_GUEST_RECORD_MAX];
    size_t in_len;
    uint8_t *out;
    size_t out_len, out_cap, out_sent;
};

enum { RECORD_NONE = 0, RECORD_INVALID = -1 };

/* records_next returns the type of the next whole record.  The body is valid until the next call. */
int records_next(struct records *r, struct dsdn_view *body);
/* records_add queues a record, and returns where the caller writes its body. */
uint8_t *records_add(struct records *r, enum dsdn_guest_record type, size_t len);
void records_put(struct records *r, enum dsdn_guest_record type, const void *body, size_t len);
/* records_relay queues what one read of *fd gives, and returns whether there was any.  It closes *fd at its
 * end. */
bool records_relay(struct records *r, enum dsdn_guest_record type, int *fd);
/* records_drain queues what a process that has ended left in *fd. */
void records_drain(struct records *r, enum dsdn_guest_record type, int *fd);
/* records_flush returns whether nothing is left to send. */
bool records_flush(struct records *r);
/* records_end closes the stream, or resets it if there is a failure. */
void records_end(struct records *r, const char *failure);

/* ---- the state ---- */

union socket_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

struct listener {
    union socket_address address;
    uint16_t port; /* 0: none */
    bool on_all_addresses;
};

/* A save or a restore. */
struct transfer {
    struct mux_stream *stream; /* NULL: none */
    mux_event_fn *advance;
    void *self;
};

struct service {
    struct guest *g;
    struct mux *mux;
    int channel, proxy;
    size_t outbound_cnt;
    bool ended;
    struct words environment; /* of the latest RUN stream */
    struct program *program;  /* NULL: there is no RUN stream */
    struct listener listener;
    struct exec *execs;
    struct transfer transfer;
    bool data_incomplete; /* a restore has not succeeded, so nothing may run or be saved */
    struct tree *tree;
    struct kept *kept;
    struct gate *gate; /* NULL: there is no GATE stream */
};

/* ---- service.c ---- */

enum { START_WHY_CAP = 360 };

/* service_prepare provides the root, with the kept files and the volumes.  Call it before each command. */
bool service_prepare(struct service *s, char why[START_WHY_CAP]);

/* ---- program.c ---- */

void program_accept(struct service *s, struct mux_stream *stream);
/* program_settle acts on what has arrived for the RUN stream. */
void program_settle(struct service *s);
void program_tick(struct service *s);
void program_reaped(struct service *s, pid_t pid, int status);
/* program_lost_port says that a connection was refused. */
void program_lost_port(struct service *s);
struct dsdn_guest_exit exit_of_status(int status);
struct dsdn_guest_exit exit_of_start(enum dsdn_guest_ending ending);
const char *failure_of_start(enum dsdn_guest_ending ending);

/* ---- ports.c ---- */

struct port_search {
    uint16_t wanted, used; /* $PORT, and the port that was chosen last */
    uint16_t candidate;
    int64_t candidate_ms;
    bool ambiguous;
};

/* ports_find returns where the program listens. */
struct listener ports_find(struct port_search *search);

/* ---- connections.c ---- */

#define PROXY_PORT 61080 /* above the ports that the kernel picks */

void connect_accept(struct service *s, struct mux_stream *stream);
bool proxy_listen(struct service *s);
void proxy_resume(struct service *s);

/* ---- addresses.c, resolver.c, redirect.c: for programs that call other hosts without the proxy ---- */

enum { HOST_CAP = 256 };

struct target {
    const char *host; /* a name, an IPv4 address, or an IPv6 address in brackets */
    uint16_t port;    /* 0: only the name is meant */
};

/* Addresses are of IPv4, in the network's byte order. */
uint32_t address_of(struct target target);
/* The host is NULL if the address is unknown, and otherwise valid until the next address_of. */
struct target address_meaning(uint32_t address);
bool address_is_name(uint32_t address);
bool address_is_target(uint32_t address);

bool resolver_start(void);
bool redirect_start(struct guest *g);

/* ---- volumes.c ---- */

/* volumes_attach fills and mounts the volumes that need it. */
bool volumes_attach(const struct guest *g, char why[START_WHY_CAP]);
void volumes_remove_guard(struct guest *g);

/* ---- exec.c ---- */

void exec_accept(struct service *s, struct mux_stream *stream);
void exec_reaped(struct service *s, pid_t pid, int status);
bool exec_has_session(const struct service *s, pid_t session);

/* ---- gate.c ---- */

void gate_accept(struct service *s, struct mux_stream *stream);
/* For `holds` of the multiplexer. */
bool gate_is_shut(void *service);
/* gate_ask tells the host of output that waits.  Call it before sending. */
void gate_ask(struct service *s);

/* ---- processes.c ---- */

/* These return how many processes they signalled.  The program is all that belongs to no EXEC stream. */
size_t signal_program(const struct service *s, int signal);
size_t signal_session(pid_t session, int signal);

struct frozen {
    pid_t *pids;
    size_t cnt, cap;
};

/* freeze stops every process.  Call thaw after a failure too. */
bool freeze(struct frozen *frozen);
void thaw(struct frozen *frozen);

/* ---- save.c, restore.c ---- */

void save_accept(struct service *s, struct mux_stream *stream);
/* save_read_ahead updates the tree without freezing.  The next save reports a failure. */
void save_read_ahead(struct service *s);
/* save_tick reads large changes ahead, so that no save keeps the program waiting for long. */
void save_tick(struct service *s);
void restore_accept(struct service *s, struct mux_stream *stream);

#endif
