/* Linked into every benchmark, so that DSDN_CPU has the same effect as in the programs. */
#include "log/cpu.h"

#include <stdio.h>
#include <stdlib.h>

/* glibc passes the arguments of main to constructors. */
__attribute__((constructor)) static void start(int argc, char **argv)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)argc;
    if (dsdn_cpu_start(argv, &error) == DSDN_OK) return;
    fprintf(stderr, "%s: %s\n", argv[0], error.message);
    exit(1);
}
