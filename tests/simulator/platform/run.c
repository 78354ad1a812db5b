/* run.c: the start and end of a run, and its machines. */
#include "tests/simulator/platform/private.h"
#include "tests/support/scratch_space.h"

#include "log/sign.h"

#include <errno.h>
#include <malloc.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

struct sim sim;
static char directory[256];
static uint32_t last_address;

/* SIM_KEEP keeps the disks for inspection. */
static void remove_directory(void)
{
    if (!*directory || chdir("/")) return;
    if (getenv("SIM_KEEP"))
        printf("the disks are in %s\n", directory);
    else
        disk_remove_tree(directory);
    *directory = 0;
}

static volatile sig_atomic_t interrupted;

static void on_signal(int number)
{
    interrupted = number;
}

static void prepare_process(void)
{
    static bool done;
    struct rlimit files;
    if (done) return;
    done = true;
    SIM_CHECK(!atexit(remove_directory) && !getrlimit(RLIMIT_NOFILE, &files), "cannot prepare the process");
    files.rlim_cur = files.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &files);
    (void)prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0); /* huge pages would make process_memory_bytes vary between runs */
    (void)mallopt(M_MMAP_THRESHOLD, 32 << 20);
    (void)mallopt(M_TRIM_THRESHOLD, 256 << 20);
    /* The first signal lets sim_run remove the directory, which is in memory; a second one ends the process at once. */
    struct sigaction action = {.sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND};
    SIM_CHECK(!sigaction(SIGINT, &action, NULL) && !sigaction(SIGTERM, &action, NULL), "cannot catch signals");
    (void)unsetenv("NOTIFY_SOCKET");
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
}

void sim_begin(uint64_t seed)
{
    sim_begin_at(seed, SIM_EPOCH_MS);
}

void sim_begin_at(uint64_t seed, uint64_t epoch_ms)
{
    prepare_process();
    sim = (struct sim){.seed = seed, .epoch_ms = epoch_ms, .verbose = getenv("SIM_VERBOSE") != NULL, .idle_ms = SECOND};
    last_address = 0;
    (void)snprintf(directory, sizeof directory, "%s/dsdn-simulator-XXXXXX", scratch_space());
    SIM_CHECK(mkdtemp(directory) && !chdir(directory), "cannot create %s: %s", directory, strerror(errno));
    output_reset();
    random_seed(seed);
    SIM_CHECK(!dsdn_sign_self_test(NULL), "the signature self-test failed");
    celestia_begin();
}

void sim_end(void)
{
    processes_kill(NULL);
    celestia_end();
    links_reset();
    processes_free();
    for (uint32_t i = 0; i < sim.machine_cnt; i++) {
        disk_forget_writes(sim.machines[i]);
        free(sim.machines[i]->log);
        free(sim.machines[i]);
    }
    sim.machine_cnt = 0;
    remove_directory();
}

void sim_run(uint64_t ms)
{
    SIM_CHECK(!interrupted, "interrupted");
    if (current)
        thread_wait(NULL, sim.now_ms + ms);
    else
        timers_run(sim.now_ms + ms);
}

uint64_t sim_poll_ms(uint64_t begun_ms)
{
    return 10 + (sim.now_ms - begun_ms) / 200;
}

struct machine *machine_new(const char *format, ...)
{
    struct machine *m = sim_alloc(sizeof *m);
    va_list args;
    SIM_CHECK(sim.machine_cnt < MACHINES_MAX, "too many machines");
    *m = (struct machine){.index = sim.machine_cnt, .latency_ms = (uint32_t)sim_between(2, 30), .track_writes = true};
    va_start(args, format);
    (void)vsnprintf(m->name, sizeof m->name, format, args);
    va_end(args);
    SIM_CHECK(!mkdir(m->name, 0700), "cannot create the directory of %s: %s", m->name, strerror(errno));
    machine_renumber(m);
    return sim.machines[sim.machine_cnt++] = m;
}

/* 198.18.0.0/16 is reserved for tests (RFC 2544).  Each address has its own /24.  No packet leaves the simulator. */
void machine_renumber(struct machine *m)
{
    last_address++;
    (void)snprintf(m->ip, sizeof m->ip, sim.many_providers ? "11.%u.0.%u" : "198.18.%u.%u", last_address % 256, 1 + last_address / 256 % 250);
}

void machine_lose_power(struct machine *m)
{
    m->off = true;
    processes_kill(m);
    disk_lose_writes(m);
}
