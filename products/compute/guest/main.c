/* dsdn-guest is process 1 of every run of an image (docs/formats/guest.md). */
#include "products/compute/guest/guest.h"
#include "products/compute/guest/machine.h"

#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

static int run_in_sandbox(void)
{
    struct dsdn_guest_window *window =
        mmap(NULL, sizeof *window, PROT_READ | PROT_WRITE, MAP_SHARED, DSDN_GUEST_WINDOW_FD, 0);
    if (window == MAP_FAILED) return 1;
    close(DSDN_GUEST_WINDOW_FD);
    guest_run(window, window->job.flags & DSDN_GUEST_SERVICE ? DSDN_GUEST_CHANNEL_FD : -1, false);
    return 0;
}

int main(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], DSDN_GUEST_PROBE) == 0) return guest_probe_main(argc, argv);
    if (getpid() != 1) { /* it signals every process that it can see */
        (void)fputs("dsdn-guest runs images for other DSDN programs, which start it when they need it.\n",
                    stderr);
        return 1;
    }
    if (argc == 2 && strcmp(argv[1], DSDN_GUEST_SANDBOX) == 0) return run_in_sandbox();
    return guest_machine_main(argc, argv);
}
