/* campaign.c: the scenarios that play fault plans: generated ones, the regression cases, and the file in SIM_PLAN. */
#include "tests/simulator/faults/world.h"

#include "tests/support/scale.h"

#include <glob.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

enum { SHRINK_RUN_S = 30 /* of CPU time */ };

static const struct plan *playing;

static void print_failed_plan(void)
{
    if (!playing) return;
    puts("# The plan follows.  Save it in FILE; `SIM_PLAN=FILE dsdn-simulator plan` replays it, and `... shrink` prints a shorter one.\n"
         "# Commit that as tests/simulator/faults/cases/NAME.txt with the fix, so that every run plays it.");
    plan_write(playing, stdout);
}

static uint64_t play(const struct plan *p)
{
    static bool registered;
    SIM_CHECK(registered || !atexit(print_failed_plan), "cannot register an exit handler");
    registered = true;
    playing = p;
    world_begin(p, NULL);
    world_play();
    uint64_t result = world_end();
    playing = NULL;
    return result;
}

SCENARIO(faults, 48)
{
    struct plan p;
    plan_make(&p, seed);
    uint64_t result = play(&p);
    SIM_CHECK(seed != 1 || play(&p) == result, "the same plan led to another state");
}

/* Without a repository, as in a source archive, the seeds are always the same. */
static uint64_t first_seed_of_commit(void)
{
    char hash[12] = "";
    FILE *git = popen("git -C '" DSDN_SOURCE_DIR "' rev-parse HEAD 2>/dev/null", "r"); // NOLINT(cert-env33-c)
    SIM_CHECK(git, "cannot start a shell");
    if (!fgets(hash, sizeof hash, git)) puts("git names no commit, so these seeds are not new");
    (void)pclose(git);
    return 1000 * (1 + strtoull(hash, NULL, 16));
}

/* Each commit plays seeds of its own.  They are fair, so a failure is a fault of the product, if perhaps an old one. */
SCENARIO(new_faults, 20)
{
    static uint64_t first;
    struct plan p;
    if (!first) first = first_seed_of_commit();
    seed += first;
    printf("dsdn-simulator faults %llu\n", (unsigned long long)seed);
    plan_make(&p, seed);
    play(&p);
}

SCENARIO(fault_cases, 1)
{
    glob_t cases;
    struct plan p;
    (void)seed;
    SIM_CHECK(!glob(DSDN_SOURCE_DIR "/tests/simulator/faults/cases/*.txt", 0, NULL, &cases), "there are no cases");
    for (size_t i = 0; i < cases.gl_pathc; i += test_stride()) {
        puts(strrchr(cases.gl_pathv[i], '/') + 1);
        plan_read(&p, cases.gl_pathv[i]);
        play(&p);
    }
    globfree(&cases);
}

/* Without faults, batches reach Celestia as fast as they are made. */
SCENARIO(steady_traffic, 1)
{
    world_begin(&(struct plan){.seed = seed}, NULL);
    world_run(15 * MINUTE);
    world->quiet = true;
    world_run(4 * CELESTIA_BLOCK_MS);
    SIM_CHECK(!traffic_owed(observer_state()), "%s", traffic_owed(observer_state()));
    world_end();
}

SCENARIO(print_plan, 0)
{
    struct plan p;
    plan_make(&p, seed);
    plan_write(&p, stdout);
}

SCENARIO(plan, 0)
{
    struct plan p;
    (void)seed;
    plan_read(&p, getenv("SIM_PLAN"));
    play(&p);
}

/* A failure ends the process, so each try is a child. */
static bool fails(const struct plan *p)
{
    int status;
    (void)fflush(stdout);
    pid_t child = fork();
    if (!child) {
        SIM_CHECK(freopen("/dev/null", "w", stdout) && freopen("/dev/null", "w", stderr), "cannot discard the output");
        (void)setitimer(ITIMER_PROF, &(struct itimerval){.it_value.tv_sec = SHRINK_RUN_S}, NULL);
        play(p);
        exit(0);
    }
    SIM_CHECK(child > 0 && waitpid(child, &status, 0) == child, "cannot run a child process");
    return status != 0;
}

/* Shrinks the plan in SIM_PLAN, or else that of the seed. */
SCENARIO(shrink, 0)
{
    struct plan p;
    if (getenv("SIM_PLAN"))
        plan_read(&p, getenv("SIM_PLAN"));
    else
        plan_make(&p, seed);
    p.expected = 0;
    SIM_CHECK(fails(&p), "the plan does not fail");
    plan_shrink(&p, fails);
    plan_write(&p, stdout);
    exit(0); /* the output is the plan alone */
}
