/* simulator.h: machines, processes, links and Celestia in one thread under virtual time
 * (docs/contributing/simulator.md).
 *
 * A process runs the same object code as a program does.  The linker redirects its calls of the clock, threads, libuv,
 * the transports and the Celestia client to this folder, and the scheduler switches between processes when they wait.
 * Computing takes no virtual time.  A run is a function of its seed.
 *
 * A scenario runs outside all processes, and time passes only inside sim_run and SIM_AWAIT.  Structs are open: a
 * scenario may change the members marked as settings at any time. */
#ifndef DSDN_TESTS_SIMULATOR_PLATFORM_SIMULATOR_H
#define DSDN_TESTS_SIMULATOR_PLATFORM_SIMULATOR_H

#include "log/base.h"
#include "log/error.h"

#define SECOND UINT64_C(1000)
#define MINUTE (60 * SECOND)
#define HOUR   (60 * MINUTE)
#define DAY    (24 * HOUR)

#define SIM_EPOCH_MS UINT64_C(1798761600000) /* the Unix time at which sim_begin starts a run: 2027-01-01 */

enum { MACHINES_MAX = 256 };

struct machine;
struct process;
struct host;

/* ---- the run ---- */

struct sim {
    uint64_t seed;
    uint64_t now_ms; /* since the start */
    uint64_t epoch_ms; /* the Unix time of the start */
    struct machine *machines[MACHINES_MAX];
    uint32_t machine_cnt;
    uint64_t idle_ms; /* sim_set_idle */

    /* Settings. */
    bool many_providers; /* each new address is in another /16; peers avoid two links to one */
    bool verbose; /* print all log output; initially true if SIM_VERBOSE is set */
    void (*on_line)(struct machine *m, const char *line); /* called for each line of log output */
};
extern struct sim sim;

/* sim_begin changes to a new directory in the scratch space; sim_end kills all processes and removes it. */
void sim_begin(uint64_t seed);
void sim_begin_at(uint64_t seed, uint64_t epoch_ms);
void sim_end(void);

/* Outside a process, runs everything for `ms`.  In a process, sleeps. */
void sim_run(uint64_t ms);

/* Sets how late the 20 ms tick of an idle daemon is; initially a second.  Requests, responses and blocks with events other
 * than heartbeats are always handled at once.  A large value makes a run faster. */
void sim_set_idle(uint64_t ms);

/* Runs until the condition holds; fails the run after timeout_ms. */
#define SIM_AWAIT(condition, timeout_ms)                                                           \
    for (uint64_t sim_begun_ = sim.now_ms; !(condition); sim_run(sim_poll_ms(sim_begun_)))         \
    SIM_CHECK(sim.now_ms - sim_begun_ < (timeout_ms), "timed out waiting for %s", #condition)
uint64_t sim_poll_ms(uint64_t begun_ms);

/* A failure prints the seed, the message and the last log output, and exits with status 1. */
#define SIM_CHECK(condition, ...) ((condition) ? (void)0 : sim_fail(__FILE__, __LINE__, __VA_ARGS__))
_Noreturn void sim_fail(const char *file, int line, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Adds a line to the log output, for what the scenario does. */
void sim_note(const char *format, ...) __attribute__((format(printf, 1, 2)));

uint64_t sim_random(uint64_t below);
uint64_t sim_between(uint64_t least, uint64_t most);
bool sim_chance(uint32_t percent);

/* Signatures are cheap stand-ins (crypto.c).  This turns one into another valid signature of the same message. */
void sim_sign_again(uint8_t signature[64]);
/* A setting for benchmarks, which outlasts a run: signatures are real. */
extern bool sim_real_signatures;

/* ---- machines ---- */

/* A response to an RPC or HTTP request, before it is sent. */
struct outgoing {
    struct dsdn_view body; /* may be replaced; it is copied */
    unsigned status;       /* HTTP; 0 for RPC */
    uint32_t delay_ms;     /* later messages to the same machine wait for it */
    bool withheld;         /* it is never sent, and the connection stays open */
    bool broken;           /* the connection is closed instead */
};

struct machine {
    char name[24]; /* also its directory */
    char ip[16];
    uint32_t index;

    /* Settings. */
    int64_t clock_offset_ms;
    uint32_t latency_ms;   /* one way, added to the peer's; up to half as much again is random */
    uint32_t loss_percent; /* of requests from or to it: the connection breaks before or after the request is handled */
    uint32_t job_ms;       /* a job waits for a worker thread for up to this long */
    bool isolated;         /* no packet arrives or leaves */
    bool celestia_cut;     /* its Celestia node does not respond */
    uint32_t celestia_lag; /* its Celestia node is this many blocks behind */
    uint32_t block_read_ms; /* time to download one block; for slow catching up */
    bool disk_full;         /* writes that extend a file fail */
    bool read_only;         /* every change to a file or directory fails with EROFS */
    uint32_t sync_ms;       /* a sync blocks its thread for up to this long */
    uint32_t io_error_percent; /* of writes and syncs fail with EIO, and change nothing */
    uint32_t syncs_until_error; /* above 0: that many-th sync fails with EIO */
    bool quota_full;        /* its chunk store has no room within its quota, from the node's next look at the log on */
    uint32_t writes_left;   /* above 0: the process freezes before that many-th write or sync, and sets `stopped` */
    bool stopped;
    bool track_names;       /* machine_lose_power also undoes unsynced creations, renames and removals of files */
    bool track_writes;      /* initially true; without it machine_lose_power loses nothing, and writes are faster */
    /* Sees every response that the machine sends and may change it. */
    void (*on_response)(const struct machine *to, struct outgoing *response);

    /* The simulator's own. */
    bool off;
    uint64_t doze_ms;
    uint64_t verified_height; /* the newest Celestia header in its state directory */
    struct dirty_file *dirty;
    struct name_change *names;
    char *log;
    size_t log_len;
};

struct machine *machine_new(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Gives it a new IP address.  Nothing responds at the old one. */
void machine_renumber(struct machine *m);
/* Kills its processes and undoes a random number of the last unsynced writes to each file; one may be torn.  Writes are
 * durable after 30 seconds, and LMDB transactions at once; for directories see track_names.  The machine is unreachable until
 * a process starts on it. */
void machine_lose_power(struct machine *m);
/* Makes its daemons' idle ticks this late, whatever sim_set_idle says.  Input then causes no tick, except in the minute
 * after a block with events.  0 ends that. */
void machine_set_doze(struct machine *m, uint64_t ms);
/* Cuts or restores the link between two machines. */
void machine_cut(const struct machine *a, const struct machine *b, bool cut);
/* The same for one direction. */
void machine_cut_one_way(const struct machine *from, const struct machine *to, bool cut);

/* The size of its files whose path contains `part`. */
uint64_t machine_disk_bytes(const struct machine *m, const char *part);
/* Removes `path` below its directory, recursively; "": everything in it. */
void machine_remove(const struct machine *m, const char *path);
/* Copies a file or a directory tree; paths include the machines' names. */
void sim_copy(const char *from, const char *to);

/* The number of lines of its log output that contain `text`, since machine_forget_log.  The last 256 KiB are kept. */
uint32_t machine_logged(const struct machine *m, const char *text);
void machine_forget_log(struct machine *m);

/* ---- processes ---- */

typedef int process_main(void *argument, struct dsdn_error *error);

struct process_status {
    bool running, killed;
    int rc; /* what its main function returned */
    struct dsdn_error error;
    uint64_t leaked;   /* heap bytes that were still allocated when it returned */
    struct host *host; /* of a daemon, while it runs */
};

/* The process starts when time next passes.  Its handle is valid until sim_end. */
struct process *process_start(struct machine *m, process_main *main, void *argument);
/* Starts a process and waits for its end, for a day at most.  `error` may be NULL. */
int process_run(struct machine *m, process_main *main, void *argument, struct dsdn_error *error);
const struct process_status *process_status(const struct process *p);

/* SIGKILL: releases its descriptors, locks, mappings and heap.  A process cannot kill itself. */
void process_kill(struct process *p);
/* SIGTERM: it ends by itself as time passes. */
void process_terminate(struct process *p);
/* SIGSTOP or SIGCONT. */
void process_freeze(struct process *p, bool frozen);

/* Heap bytes and resident anonymous mappings. */
uint64_t process_memory_bytes(const struct process *p);

/* ---- Celestia ---- */

#define CELESTIA_URL      "http://localhost:26658"
#define CELESTIA_BLOCK_MS (6 * SECOND)

/* What becomes of a blob transaction. */
struct celestia_fate {
    uint32_t delay;  /* blocks that pass before the one that includes it; the mempool drops it after 36 */
    bool lost;       /* it is never included */
    bool unanswered; /* the sender does not learn the outcome */
    bool refused;    /* the node rejects it */
};

struct celestia {
    uint64_t height, tail; /* the newest block, and the oldest that is not pruned */

    /* Settings. */
    bool halted;           /* no blocks are made */
    bool down;             /* no node responds */
    bool has_two_phases;   /* a block takes only what was posted in the first fifth of its time */
    uint64_t retention_ms; /* initially seven days */
    uint32_t late_percent, lost_percent, unanswered_percent;
    /* Sees every transaction and may change its fate. */
    void (*on_post)(struct machine *from, const struct dsdn_view *blobs, uint32_t cnt, struct celestia_fate *fate);
};
extern struct celestia celestia;

/* From now on headers are real, and the blobs of this namespace have proofs.  Call it before anybody has read a header. */
void celestia_use_proofs(const uint8_t *ns);
/* Puts a blob into the next block, as anyone can. */
void celestia_post(const uint8_t *ns, struct dsdn_view blob);
void celestia_header(uint64_t height, uint64_t *time_ms, uint8_t hash[32]);

#endif
