/* running_clock.h: a clock for tests with real sockets that leaves out the time for which the machine pauses the process. */
#ifndef DSDN_TESTS_SUPPORT_RUNNING_CLOCK_H
#define DSDN_TESTS_SUPPORT_RUNNING_CLOCK_H

#include <stdint.h>
#include <time.h>

enum { RUNNING_STEP_MS = 20 };

/* Milliseconds.  It follows real time, but advances by at most RUNNING_STEP_MS between two readings.  For one thread. */
static inline uint64_t running_ms(void)
{
    static uint64_t last_real, running = 1000000000; /* tests may set a timestamp back */
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    uint64_t real = (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
    running += real - last_real < RUNNING_STEP_MS ? real - last_real : RUNNING_STEP_MS;
    last_real = real;
    return running;
}

#endif
