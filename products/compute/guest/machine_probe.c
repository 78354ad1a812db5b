/* The probe: a command whose output changes with the slightest difference between two runs. */
#include "products/compute/guest/machine.h"

#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

enum { THREADS = 4, SLEEPS = 500, SIGNALS = 100, SIGNAL_US = 29, PAGE = 4096 };

static uint8_t wake_order[THREADS * SLEEPS];
static atomic_uint wake_cnt, signal_cnt;

static uint64_t clock_ns(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static uint64_t mix(uint64_t digest, uint64_t value)
{
    return (digest ^ value ^ digest >> 32) * UINT64_C(0x100000001b3);
}

struct sleeper {
    pthread_t thread;
    uint8_t number;
    uint64_t times; /* a digest of when it woke */
};

static void *sleep_often(void *argument)
{
    struct sleeper *self = argument;
    for (int i = 0; i < SLEEPS; i++) {
        nanosleep(&(struct timespec){0, 20000 + (long)(self->times % 100000)}, NULL);
        self->times = mix(self->times, clock_ns(CLOCK_MONOTONIC));
        wake_order[wake_cnt++] = self->number;
    }
    return NULL;
}

static bool print_threads(void)
{
    static struct sleeper sleepers[THREADS];
    uint64_t order = 0, times = 0;
    for (int i = 0; i < THREADS; i++) {
        sleepers[i].number = (uint8_t)i;
        if (pthread_create(&sleepers[i].thread, NULL, sleep_often, &sleepers[i])) return false;
    }
    for (int i = 0; i < THREADS; i++) {
        if (pthread_join(sleepers[i].thread, NULL)) return false;
        times = mix(times, sleepers[i].times);
    }
    for (size_t i = 0; i < sizeof wake_order; i++) order = mix(order, wake_order[i]);
    return printf("thread order %016" PRIx64 "\nwake times %016" PRIx64 "\n", order, times) > 0;
}

static void count_signal(int number)
{
    (void)number;
    signal_cnt++;
}

/* Many of the signals arrive just as a system call returns; see machine_signals.c. */
static bool print_signals(void)
{
    const struct itimerval often = {{0, SIGNAL_US}, {0, SIGNAL_US}}, never = {0};
    unsigned calls = 0;
    if (signal(SIGALRM, count_signal) == SIG_ERR || setitimer(ITIMER_REAL, &often, NULL)) return false;
    for (; signal_cnt < SIGNALS; calls++) getppid();
    return setitimer(ITIMER_REAL, &never, NULL) == 0 && printf("calls between signals %u\n", calls) > 0;
}

/* The logistic map magnifies any difference in rounding. */
static void print_arithmetic(uint64_t random)
{
    double wide = 0.1 + (double)(random % 1000) / 2000;
    float narrow = (float)wide;
    long double extended = wide;
    for (int i = 0; i < 1000; i++) {
        narrow = narrow * (1 - narrow) / 0.251f;
        wide = wide * (1 - wide) / 0.251;
        extended = extended * (1 - extended) / 0.251L;
    }
    printf("arithmetic %a %a %La\n", narrow, wide, extended);
}

static int print_fingerprint(void)
{
    uint64_t random;
    if (getrandom(&random, sizeof random, 0) != sizeof random) return 1;
    printf("addresses %p %p\nrandom %016" PRIx64 "\n", (void *)&random, sbrk(0), random);
    print_arithmetic(random);
    if (!print_threads() || !print_signals()) return 1;
    printf("clock %" PRIu64 "\n", clock_ns(CLOCK_REALTIME));
    return 0;
}

/* Arithmetic, system calls and page faults: a hypervisor without hardware support is slow at some of them. */
static bool work(void)
{
    enum { PAGES = 256, REPEATS = 16, STEPS = 1000 };
    volatile uint64_t digest = 0;
    for (int repeat = 0; repeat < REPEATS; repeat++) {
        uint8_t *pages =
            mmap(NULL, (size_t)PAGES * PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        if (pages == MAP_FAILED) return false;
        for (size_t page = 0; page < PAGES; page++) {
            pages[page * PAGE] = (uint8_t)getppid();
            for (unsigned step = 0; step < STEPS; step++) digest = mix(digest, step);
        }
        if (munmap(pages, (size_t)PAGES * PAGE)) return false;
    }
    return true;
}

/* The best of several rounds, because the host may be busy. */
static int print_speed(void)
{
    enum { ROUNDS = 10 };
    uint64_t best_ns = UINT64_MAX;
    for (int round = 0; round < ROUNDS; round++) {
        uint64_t start_ns = clock_ns(CLOCK_THREAD_CPUTIME_ID);
        if (!work()) return 1;
        uint64_t took_ns = clock_ns(CLOCK_THREAD_CPUTIME_ID) - start_ns;
        if (took_ns < best_ns) best_ns = took_ns;
    }
    printf("%" PRIu64 "\n", best_ns);
    return 0;
}

int guest_probe_main(int argc, char **argv)
{
    return argc > 2 && strcmp(argv[2], DSDN_GUEST_PROBE_SPEED) == 0 ? print_speed() : print_fingerprint();
}
