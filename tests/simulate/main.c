/* dsdn-simulate: plays whole networks, each from one seed or from a text that holds its plan (plan.h). */
#include "apps/cli/cli.h"
#include "tests/support/scale.h"
#include "tests/simulate/world.h"

#include <malloc.h>
#include <signal.h>
#include <stddef.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum {
    MANY = 500,
    PATIENCE_S = 60,
    SHRINKING_S = 3 /* for each of many runs that may not end either */
};

struct options {
    uint64_t seed, seeds, seconds;
};

struct seen *seen;

/* What the process that plays tells the one that waits. */
static struct shared {
    struct seen seen;
    uint64_t seed, played;
} * shared;

/* play_apart runs `what` in a process of its own, which may fail in any way; true: it did. */
static bool play_apart(void (*what)(const void *self), const void *self, bool silent)
{
    int status;
    fflush(stdout);
    pid_t child = fork();
    if (child < 0) return true;
    if (!child) {
        if (silent && !freopen("/dev/null", "w", stderr)) _exit(1);
        what(self);
        fflush(stdout);
        _exit(0);
    }
    if (waitpid(child, &status, 0) != child) return true;
    if (!silent && WIFSIGNALED(status) && WTERMSIG(status) == SIGPROF)
        fprintf(stderr, "something goes round and round, and no virtual time passes\n");
    return status != 0;
}

/* A run that never ends is a failure.  Time of the processor: however busy the machine is. */
static time_t patience_s = PATIENCE_S;
static void limit(void)
{
    setitimer(ITIMER_PROF, &(struct itimerval){.it_value.tv_sec = patience_s}, NULL);
}

static void play_plan(const void *self)
{
    limit();
    play(self);
}

static bool fails(const struct plan *p)
{
    return play_apart(play_plan, p, true);
}

static int shrink(struct plan *p)
{
    printf("shrinking ...\n");
    patience_s = SHRINKING_S;
    uint32_t runs = plan_shrink(p, fails);
    printf("# after %u runs; kept in tests/simulate/cases/ it is a test\n", runs);
    plan_write(p, stdout);
    return DSDN_E_INTERRUPTED;
}

/* ---- seeds ---- */

static uint64_t now_s(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec;
}

static void play_seeds(const void *self)
{
    const struct options *o = self;
    struct plan p;
    uint64_t until = now_s() + o->seconds, first = 0;
    for (uint64_t i = 0; o->seconds ? now_s() < until : i < o->seeds; i += test_stride()) {
        shared->seed = o->seed + i;
        plan_make(&p, shared->seed);
        limit();
        uint64_t trace = play(&p);
        if (!i) first = trace;
        if (o->seeds == 1 && !o->seconds)
            printf("seed %" PRIu64 ": trace %016" PRIx64 "\n", shared->seed, trace);
        shared->played++;
    }
    plan_make(&p, o->seed);
    if (play(&p) != first) {
        fprintf(stderr, "seed %" PRIu64 " played twice gives two traces\n", o->seed);
        exit(1);
    }
}

static int play_all(const struct options *o, struct dsdn_error *why)
{
    struct plan p;
    bool failed = play_apart(play_seeds, o, false);
    if (failed) {
        printf("again: dsdn-simulate --seed %" PRIu64 "\n", shared->seed);
        plan_make(&p, shared->seed);
        shrink(&p);
        return dsdn_fail(why, DSDN_E_CHAIN, "seed %" PRIu64 " fails", shared->seed);
    }
    printf("%" PRIu64 " networks from seed %" PRIu64 " on\n", shared->played, o->seed);
    uint32_t missing = seen_tell();
    return shared->played >= MANY && missing
               ? dsdn_fail(why, DSDN_E_INCOMPLETE, "%u things never occurred: the networks are dull", missing)
               : DSDN_OK;
}

static int command_play(void *options, const struct cli_arguments *arguments, struct dsdn_error *why)
{
    const struct options *o = options;
    shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED) return dsdn_fail(why, DSDN_E_NO_MEMORY, "no memory");
    seen = &shared->seen;
    for (uint32_t i = 0; i < arguments->cnt; i++) {
        struct plan p;
        uint32_t line = 0;
        FILE *file = fopen(arguments->items[i], "r");
        bool good = file && plan_read(&p, file, &line);
        if (file) fclose(file);
        if (!good)
            return dsdn_fail(why, DSDN_E_USAGE, "%.200s, line %u: no plan of a network", arguments->items[i],
                             line);
        if (play_apart(play_plan, &p, false))
            return dsdn_fail(why, DSDN_E_CHAIN, "%.200s fails", arguments->items[i]);
    }
    return arguments->cnt ? DSDN_OK : play_all(o, why);
}

#define AT(field) offsetof(struct options, field)

static const struct cli_option rows[] = {{"seed", 0, CLI_NUMBER, "N", AT(seed), 0, UINT64_MAX, CLI_ALL,
                                          "DSDN_SEED", NULL, "the first one (1)", NULL},
                                         {"seeds", 0, CLI_NUMBER, "N", AT(seeds), 1, UINT64_MAX, CLI_ALL,
                                          "DSDN_SEEDS", NULL, "so many networks (1)", NULL},
                                         {"seconds", 0, CLI_NUMBER, "S", AT(seconds), 1, 1000000, CLI_ALL,
                                          NULL, NULL, "as many as so long takes", NULL},
                                         {.name = NULL}};

static const struct cli_command commands[] = {
    {"", 1, 0, CLI_ARGUMENTS_MAX, "[--seed N] [--seeds N | --seconds S]\nFILE...",
     "Plays networks that are made from seeds, or those that files describe.  One that fails is made smaller "
     "for as long as it\n"
     "still does, and printed as such a file.  SIM_TRACE=1 in the environment tells what happens.",
     command_play},
    {.name = NULL}};

int main(int argc, char **argv)
{
    static const struct cli cli = {
        .program = "dsdn-simulate",
        .version = DSDN_VERSION,
        .about = "Whole DSDN networks in one thread under virtual time, with everything that can go wrong.",
        .after = "Exit: 0 all is well, 1 usage, 2 not everything occurred that should, 3 a network failed.",
        .commands = commands,
        .options = rows};
    static struct options o = {.seed = 1, .seeds = 1};
    mallopt(M_MMAP_THRESHOLD,
            1 << 30); /* what one network gives back the next one takes, without a call of the system */
    mallopt(M_TRIM_THRESHOLD, 1 << 30);
    return cli_main(&cli, argc, argv, &o);
}
