/* image.h: reads the image of a program: a binary, or an archive of the form ustar (POSIX.1-1988), entry by entry. */
#ifndef DSDN_COMPUTE_RUNTIMES_VM_IMAGE_H
#define DSDN_COMPUTE_RUNTIMES_VM_IMAGE_H

#include "log/base.h"
#include "log/error.h"

#include <elf.h>

#ifdef __aarch64__
#define DSDN_VM_THIS_MACHINE EM_AARCH64
#else
#define DSDN_VM_THIS_MACHINE EM_X86_64
#endif

enum dsdn_vm_kind { DSDN_VM_LAST, DSDN_VM_FILE, DSDN_VM_FOLDER, DSDN_VM_LINK };

struct dsdn_vm_entry {
    enum dsdn_vm_kind kind; /* DSDN_VM_LAST: there are no more */
    char path[257];         /* relative; no part of it is empty, "." or "..", and it is not "" */
    char target[101];       /* of a link: anything, it leads nowhere but into the image */
    bool executable;
    struct dsdn_view bytes; /* of a file; they point into the image */
};

/* dsdn_vm_next reads the entry at *at, which is 0 at first, and steps to the next one.  It allocates nothing and calls nothing of the
 * system, so it can be used between clone and exec.  Fails with FORMAT or MALFORMED. */
int dsdn_vm_next(struct dsdn_view image, size_t *at, struct dsdn_vm_entry *out, struct dsdn_error *error);

/* dsdn_vm_check reads all of it: every entry is good, there is a /main, and the limits of products/compute/runtimes/vm.h are kept. */
int dsdn_vm_check(struct dsdn_view image, struct dsdn_error *error);

/* Whether /main is a binary that the Go toolchain linked. */
bool dsdn_vm_is_go(struct dsdn_view image);

/* Whether /main is a 64-bit binary for this ELF machine.  If it is a script or a link: unless all binaries are for other machines. */
bool dsdn_vm_is_built_for(struct dsdn_view image, uint16_t machine);

#endif
