/* exec_load.h: makes a workload of the files and options of `dsdn-replay exec`, as `dsdn run` does. */
#ifndef DSDN_AUDIT_EXEC_LOAD_H
#define DSDN_AUDIT_EXEC_LOAD_H

#include "products/audit/options.h"
#include "products/compute/wasi/link.h"
#include "products/compute/workload/workload.h"

struct exec_files {
    const char *module, *input; /* input may be NULL */
    const char *name;           /* the path from which a WASI program gets its argv[0] */
    uint32_t first_argument;    /* its arguments are the command's from this index on */
};

struct running {
    struct dsdn_workload w;
    struct dsdn_workload_ids ids;
    struct dsdn_wasi_linked linked;
    uint8_t *module, *input, *store; /* what `w` refers to */
};

/* exec_load links a WASI program and packs its input.  A linked module whose input is an envelope is run as it is, like
 * the files of a workload from the network, unless an option for WASI programs is given.  Call exec_unload after a failure too. */
int exec_load(struct running *r, const struct audit_options *o, const struct exec_files *files, struct dsdn_error *error);
void exec_unload(struct running *r);

#endif
