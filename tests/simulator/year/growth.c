/* growth.c: what a daemon keeps in memory and on disk must follow the size of the state, not the length of the history.
 * The log's segments and index have their own limit, which follows from the retention period; coordinators and validators
 * keep all history.  A node's chunks are its users' data.  The files from which an event stream resumes have a fixed limit. */
#include "tests/simulator/year/year.h"

#include <ftw.h>
#include <stdio.h>
#include <time.h>

#define KIB UINT64_C(1024)
#define MIB (1024 * KIB)

/* The state is held several times: by the engine, for rollback, with its hashes, and in checkpoints. */
enum { SAMPLES = 14, STATE_COPIES = 16, RESERVED_PER_SLOT = 24 };

/* Buffers have reached their size by then; afterwards the first node's memory may grow by MEMORY_SLACK, which holds the
 * non-final batches of the longest outage.  Besides, each table has room for the largest possible
 * batch, and parts of it become resident one page at a time. */
#define WARM_MS      (7 * DAY)
#define MEMORY_SLACK (2 * MIB)

#define STREAM_MAX (160 * MIB) /* docs/reference/data-directories.md */

/* What each kind of daemon may need whatever the state.  The signer's journal is compacted at 8 MiB, others at 1 MiB. */
static const struct {
    uint64_t memory, disk;
} fixed[] = {[DAEMON_COORDINATOR] = {32 * MIB, 12 * MIB},
             [DAEMON_VALIDATOR] = {16 * MIB, 11 * MIB},
             [DAEMON_NODE] = {24 * MIB, 2 * MIB},
             [DAEMON_GATEWAY] = {24 * MIB, 2 * MIB}};

struct sample {
    uint64_t state, reserved, memory, disk, history, log, stream;
};

static uint64_t every_ms, due_ms, largest_state;
static struct sample warm;
static char excess[200];

static struct sample walked;

static int add_file(const char *path, const struct stat *st, int type, struct FTW *at)
{
    uint64_t size = (uint64_t)st->st_size;
    if (type != FTW_F) return strcmp(path + at->base, "chunks") == 0 ? FTW_SKIP_SUBTREE : FTW_CONTINUE;
    if (strstr(path, "/segments/") || strstr(path, "/index/"))
        walked.history += size;
    else if (!strcmp(path + at->base, "events") || !strcmp(path + at->base, "events.old"))
        walked.stream += size;
    else
        walked.disk += size;
    if (strstr(path, "/log/segments/") || strstr(path, "/log/index/")) walked.log += size;
    return FTW_CONTINUE;
}

static struct sample measure_disk(const struct daemon *d)
{
    enum { FDS = 16 };
    walked = (struct sample){.disk = 0};
    SIM_CHECK(!nftw(d->machine->name, add_file, FDS, FTW_PHYS | FTW_ACTIONRETVAL), "cannot read the disk of %s", d->machine->name);
    return walked;
}

static struct sample measure(const struct daemon *d)
{
    const struct dsdn_state *state = daemon_state(d);
    struct sample s = measure_disk(d);
    s.memory = process_memory_bytes(d->process);
    for (uint32_t i = 0; i < state->table_cnt; i++) {
        const struct dsdn_table *t = &state->tables[i];
        s.state += (uint64_t)t->live_cnt * t->row_size;
        s.reserved += t->pages[DSDN_PAGES_SLOTS].len / sizeof *t->slots * RESERVED_PER_SLOT;
    }
    return s;
}

/* The run goes on, so that the whole series is printed. */
static void limit(const struct daemon *d, const char *what, uint64_t bytes, uint64_t most)
{
    if (bytes <= most || *excess) return;
    (void)snprintf(excess, sizeof excess, "on day %llu %s used %llu KiB of %s; the limit is %llu", (unsigned long long)(sim.now_ms / DAY),
                   d->machine->name, (unsigned long long)(bytes / KIB), what, (unsigned long long)(most / KIB));
}

/* Two retention periods and two intervals between checkpoints, at the coordinator's average size and rate of batches, and
 * half as much again because activity is uneven. */
static uint64_t history_limit(void)
{
    enum { DEFAULT_DAYS = 30, CHECKPOINT_EVERY = 1000 };
    struct dsdn_follow_status all = daemon_log(network.coordinator);
    uint64_t period_ms = (network.plan.keep_log_days ? network.plan.keep_log_days : DEFAULT_DAYS) * DAY;
    uint64_t batches = all.next * 2 * period_ms / sim.now_ms + 2 * CHECKPOINT_EVERY;
    return measure_disk(network.coordinator).log * batches / (all.next - all.first) * 3 / 2;
}

static void print_kib(uint64_t bytes)
{
    printf(" %8llu", (unsigned long long)(bytes / KIB));
}

void growth_begin(uint64_t span_ms)
{
    due_ms = every_ms = span_ms / SAMPLES - MINUTE;
    largest_state = 0;
    warm = (struct sample){.memory = 0};
    *excess = 0;
    printf("%31s %26s %17s\n", "KiB:", "first node", "coordinator");
    printf("%4s %8s %8s %8s %8s %8s %8s %8s %8s\n", "day", "CPU s", "batches", "state", "memory", "disk", "history", "memory", "disk");
}

void growth_step(void)
{
    const struct daemon *first = network.nodes[0];
    if (sim.now_ms < due_ms || !daemon_host(network.coordinator)) return;
    due_ms += every_ms;
    struct sample node = measure(first), coordinator = measure(network.coordinator);
    printf("%4.0f %8.1f %8llu", (double)sim.now_ms / (double)DAY, (double)clock() / CLOCKS_PER_SEC, (unsigned long long)daemon_log(first).next);
    print_kib(node.state);
    print_kib(node.memory);
    print_kib(node.disk);
    print_kib(node.history);
    print_kib(coordinator.memory);
    print_kib(coordinator.disk);
    puts("");
    if (node.state > largest_state) largest_state = node.state; /* tables do not shrink */
    if (!warm.memory && sim.now_ms >= WARM_MS) warm = node;
    if (warm.memory)
        limit(first, "memory", node.memory, warm.memory + warm.reserved + MEMORY_SLACK + STATE_COPIES * (largest_state - warm.state));
    for (uint32_t i = 0; i < network.daemon_cnt; i++) {
        const struct daemon *d = network.daemons[i];
        if (!daemon_host(d)) continue;
        struct sample s = measure(d);
        limit(d, "memory", s.memory, fixed[d->kind].memory + STATE_COPIES * largest_state);
        limit(d, "disk", s.disk, fixed[d->kind].disk + STATE_COPIES * largest_state);
        limit(d, "event stream", s.stream, d->kind == DAEMON_COORDINATOR ? STREAM_MAX : 0);
        if (d->kind == DAEMON_NODE || d->kind == DAEMON_GATEWAY) limit(d, "history", s.log, history_limit());
    }
}

void growth_end(void)
{
    const struct dsdn_state *state = daemon_state(network.nodes[0]);
    printf("rows:");
    for (uint32_t i = 0; i < state->table_cnt; i++)
        if (state->tables[i].live_cnt >= 10) printf(" %s %u", state->tables[i].desc->name, state->tables[i].live_cnt);
    printf("\nhistory in KiB: first node %llu, limit %llu, coordinator %llu\n", (unsigned long long)(measure_disk(network.nodes[0]).log / KIB),
           (unsigned long long)(history_limit() / KIB), (unsigned long long)(measure_disk(network.coordinator).log / KIB));
    SIM_CHECK(warm.memory, "nothing was measured");
    SIM_CHECK(!*excess, "%s", excess);
}
