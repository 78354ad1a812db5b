/* While the processor is halted, QEMU advances the clock by amounts that depend on the host's timing.  So an
 * exact machine never halts. */
#include "products/compute/guest/machine.h"

#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>

/* QEMU counts a `nop` but generates no code for it, so waiting costs the host little. */
static void *spin(void *unused)
{
    for (;;) __asm__ volatile(".rept 63\n nop\n .endr");
    return unused;
}

bool guest_start_spinner(void)
{
    pthread_t thread;
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int failure = pthread_create(&thread, NULL, spin, NULL);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    errno = failure ? failure : pthread_setschedparam(thread, SCHED_IDLE, &(struct sched_param){0});
    return errno == 0;
}
