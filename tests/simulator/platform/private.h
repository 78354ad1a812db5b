/* private.h: what the parts of the simulator share. */
#ifndef DSDN_TESTS_SIMULATOR_PLATFORM_PRIVATE_H
#define DSDN_TESTS_SIMULATOR_PLATFORM_PRIVATE_H

#include "tests/simulator/platform/simulator.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#define NEVER UINT64_MAX

#define CONTAINER(pointer, type, member) ((type *)(void *)((char *)(pointer) - offsetof(type, member)))

/* Defines the function that the product calls in place of `name`.  CMakeLists.txt finds these lines and passes the names
 * to the linker.  REAL(name) is the original. */
#define WRAP(type, name, parameters) \
    type __real_##name parameters;   \
    type __wrap_##name parameters;   \
    type __wrap_##name parameters
#define REAL(name) __real_##name

/* ---- timers.c ---- */

struct timer {
    void (*fire)(struct timer *t);
    uint32_t slot; /* in the queue, from 1; 0: not set */
};

/* Timers with the same time fire in the order in which they were set. */
void timer_set(struct timer *t, uint64_t at_ms);
void timer_cancel(struct timer *t);
void timers_run(uint64_t until_ms);

/* ---- fiber.c ---- */

struct fiber;
struct fiber *fiber_new(void (*entry)(void *argument), void *argument);
/* Runs it until it yields or its entry returns. */
void fiber_resume(struct fiber *f);
void fiber_yield(struct fiber *f);
void fiber_free(struct fiber *f);

/* ---- process.c ---- */

struct thread {
    struct thread *next;
    struct process *process;
    struct fiber *fiber;
    struct timer timer;
    const void *waits_for; /* what thread_wake must name; its process: input */
    void *(*entry)(void *argument);
    void *argument, *result;
    bool ended, overdue; /* overdue: it became runnable while the process was frozen */
};

struct resource {
    void *object;
    void (*release)(void *object);
};

struct mapping {
    uint8_t *start;
    size_t len;
};

struct process {
    struct process_status status;
    struct process *next;
    struct machine *machine;
    uint32_t id;
    process_main *main;
    void *argument;
    struct thread *threads;
    bool frozen;
    uint32_t spins;        /* polls since it last waited */
    uint32_t lock_waiters; /* threads that wait for a mutex */

    bool has_input;    /* since its last tick */
    uint64_t alert_ms; /* when it last had a reason to expect work */
    bool terminated;   /* SIGTERM is pending */
    struct watcher *watchers;
    struct dsdn_carry *carriers;

    uint64_t heap_bytes;
    struct resource *resources;
    uint32_t resource_cnt, resource_cap;
    struct mapping *mappings;
    uint32_t mapping_cnt, mapping_cap;
};

extern struct thread *current_thread; /* NULL outside processes */
extern struct process *current;

struct thread *thread_new(struct process *p, void *(*entry)(void *), void *argument);
void thread_free(struct thread *t);
/* Waits until the time has come or thread_wake names `what`. */
void thread_wait(const void *what, uint64_t until_ms);
/* Wakes the threads of p that wait for `what`, or only the first. */
void thread_wake(struct process *p, const void *what, bool all, uint64_t delay_ms);

/* Waits for input.  A wait of 0 returns at once, unless the process has been polling in a loop. */
void process_wait(uint64_t ms);
/* Input has arrived: its waits end, and its next tick is on time unless it dozes. */
void process_notify(struct process *p);
/* The same, and more work is likely to follow: it ticks often for some seconds. */
void process_alert(struct process *p);
void processes_kill(const struct machine *m); /* NULL: on all machines */
void processes_free(void);

/* ---- memory.c ---- */

/* Zeroed memory that belongs to no process; released with free. */
void *sim_alloc(size_t len);
void *sim_realloc(void *old, size_t len);
void *sim_duplicate(const void *bytes, size_t len);

/* When the current process ends, what it still holds is released in reverse order, before its heap. */
void resource_add(void *object, void (*release)(void *object));
void resource_remove(void *object);
void memory_reclaim(struct process *p);

/* ---- disk.c ---- */

enum { WRITEBACK_MS = 30000 /* after which a change is durable without a sync */ };

/* Implements machine->writes_left. */
void disk_count_write(void);
/* Implements machine->read_only; sets errno if it returns true. */
bool disk_is_read_only(void);
void disk_close_all(const struct process *p);
void disk_lose_writes(struct machine *m);
void disk_forget_writes(struct machine *m);
void disk_remove_tree(const char *path);

/* ---- names.c ---- */

void names_before_open(const char *path, int flags);
void names_synced(int fd);
void names_lose(struct machine *m);
void names_forget(struct machine *m);

/* ---- output.c ---- */

void output_add(struct machine *m, const char *text, size_t len);
void output_reset(void);

/* ---- random.c ---- */

void random_seed(uint64_t seed);
uint64_t random_mix(uint64_t value);

/* ---- loop.c, carrier.c, peers.c, celestia.c ---- */

/* The loop is that of a p2p, which runs inside another. */
bool peers_own_loop(const void *loop);
/* Of the current process. */
bool peers_have_input(void);
bool carrier_is_fd(int fd);
bool carrier_readable(int fd);
void celestia_begin(void);
void celestia_end(void);

/* ---- streams.c ---- */

struct connection;
struct port;

struct stream_port {
    const void *loop;
    uint16_t number;
    uint8_t key[32];
    void (*take)(void *self, struct connection *c);
    void *self;
};

struct port *streams_listen(const struct stream_port *options);
void streams_stop_listening(struct port *p); /* NULL is fine */
/* When the current process next has work for streams_run on that loop. */
uint64_t streams_due(const void *loop);
void streams_run(const void *loop);

/* ---- link.c: a request and its response between two machines ---- */

enum { FIRST_FREE_PORT = 50000 };

enum call_end { CALL_ANSWERED, CALL_REFUSED, CALL_BROKEN };

struct call {
    /* Set by the client. */
    char *address;   /* IP:PORT; what follows the port is the target of an HTTP request */
    uint8_t *request;
    size_t request_len;
    char *header;    /* HTTP: one header line, or NULL */
    bool get;        /* HTTP */
    const char *method; /* HTTP: static; not NULL: in place of `get`, and with Host and Content-Length */
    bool persistent; /* connect again after a refusal */
    void (*ended)(struct call *call); /* called outside the process; the client then calls call_release */
    void *client;

    /* The outcome. */
    enum call_end end;
    bool delivered;
    unsigned status; /* HTTP */
    uint8_t key[32]; /* RPC: of the identity that has answered */
    uint8_t *response;
    size_t response_len;

    struct timer timer;
    struct machine *from, *to;
    struct sim_listener *server; /* that holds it */
    struct call *next;       /* of that listener */
    bool taken;              /* by call_accept */
    uint32_t retries;
};

struct sim_listener {
    struct sim_listener *next;
    struct process *process;
    uint16_t port;
    struct call *calls; /* oldest first */
    uint32_t waiting;   /* of them, not accepted yet */
    void (*changed)(struct sim_listener *l); /* a call has arrived or lost its client; called outside the process */
};

/* The strings and buffers of *call are from sim_alloc and now belong to the result. */
struct call *call_start(const struct call *call);
void call_release(struct call *call);

/* False: the port is in use.  Port 0 selects a free one. */
bool sim_listener_open(struct sim_listener *l, uint16_t port, void (*changed)(struct sim_listener *l));
void sim_listener_close(struct sim_listener *l);
struct call *call_accept(struct sim_listener *l);
/* Each of these ends the server's use of the call. */
void call_respond(struct call *call, const void *bytes, size_t len);
void call_break(struct call *call);
void call_leave_unanswered(struct call *call);

uint64_t link_latency(const struct machine *m);
bool link_is_open(const struct machine *from, const struct machine *to);
/* When a message that is sent now arrives, after those before it. */
uint64_t link_arrival(const struct machine *from, const struct machine *to, size_t len);
/* The pause before the next attempt to get through, which is counted. */
uint64_t link_backoff_ms(uint32_t *retries);
/* address: IP:PORT.  NULL: nobody has it. */
struct machine *link_machine_at(struct machine *from, const char *address);
void links_reset(void);

#endif
