/* first.c: the first process of a program's world.  It stays, as on every Unix: it takes in orphans, so that
 * what they took is counted, and the program gets signals as it does anywhere. */
#include "products/compute/runtimes/vm/inside.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static void execute(void)
{
    char *const arguments[] = {"/main", NULL};
    char *const environment[] = {"PATH=/bin:/usr/bin", "HOME=/tmp", "TMPDIR=/tmp", "LANG=C", "TZ=UTC",
                                 "PYTHONHASHSEED=0", NULL};
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    execve("/main", arguments, environment);
}

/* Ends when the program does, and then everybody with it.  All signals are blocked since this process began,
 * so none is missed between two questions. */
static int await_end(pid_t program)
{
    int status = 0;
    sigset_t awaited;
    sigemptyset(&awaited);
    sigaddset(&awaited, SIGCHLD);
    sigaddset(&awaited, DSDN_VM_END);
    for (pid_t ended; (ended = waitpid(-1, &status, WNOHANG)) != program;)
        if (ended <= 0 && sigwaitinfo(&awaited, NULL) == DSDN_VM_END) kill(-1, SIGKILL);
    kill(-1, SIGKILL);
    while (waitpid(-1, NULL, 0) > 0 || errno == EINTR) continue;
    return status;
}

bool dsdn_vm_first(const struct dsdn_vm_ends *ends, bool one_process)
{
    struct sigaction plain = {.sa_handler = SIG_DFL};
    struct dsdn_vm_word word = {.step = DSDN_VM_STEP_PROGRAM};
    int begun[2], why;
    if (getpid() != 1) return errno = EPERM, false; /* outside of a world of its own kill(-1) would end the machine's */
    for (int i = 1; i < NSIG; i++) sigaction(i, &plain, NULL); /* some cannot be set, and need not */
    if (pipe2(begun, O_CLOEXEC)) return false;
    pid_t program = (pid_t)syscall(SYS_clone, (unsigned long)SIGCHLD, NULL, NULL, NULL, NULL);
    if (program == 0) {
        if (!one_process || dsdn_vm_stay_one_process() == 0) execute();
        why = errno;
        _exit(write(begun[1], &why, sizeof why) < 0);
    }
    close(begun[1]);
    bool failed = program < 0 || read(begun[0], &why, sizeof why) != 0;
    if (program > 0 && failed) errno = why;
    if (failed) return false;

    /* What is left of the node's memory here is nobody's business, and the output is the program's alone. */
    (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
    for (int fd = 0; fd < 3; fd++) close(fd);
    if (write(ends->talk, &word, sizeof word) != sizeof word) _exit(1);
    word.errno_value = await_end(program);
    _exit(write(ends->talk, &word, sizeof word) < 0);
}
