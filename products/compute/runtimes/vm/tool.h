/* tool.h: runs a program of the host, such as QEMU, in the sandbox of vm.h.
 *
 * Set `tool` in dsdn_vm_options instead of `image`.  The program is process 1 and can start threads only.  It
 * sees /usr and the libraries read-only, /tmp, /proc/self, /dev/null, /dev/urandom and the listed files.
 * Without a cgroup, memory_bytes limits its private writable memory. */
#ifndef DSDN_COMPUTE_RUNTIMES_VM_TOOL_H
#define DSDN_COMPUTE_RUNTIMES_VM_TOOL_H

#include "products/compute/runtimes/vm.h"

#define DSDN_VM_FILES_MAX       16u
#define DSDN_VM_DESCRIPTORS_MAX 12u
#define DSDN_VM_NO_DEADLINE     UINT32_MAX /* as deadline_ms */

/* A file, folder or device.  Under root the program runs as `nobody`, who is therefore made the owner of a
 * file or folder that it could not use otherwise. */
struct dsdn_vm_file {
    const char *path;
    const char *inside; /* absolute; its parents are created */
    bool writable;
};

struct dsdn_vm_tool {
    const char *const *arguments; /* ends with NULL; the first is the program's path on the host */
    struct dsdn_vm_file files[DSDN_VM_FILES_MAX];
    size_t file_cnt;
    int descriptors[DSDN_VM_DESCRIPTORS_MAX]; /* the program gets copies as 3, 4 and so on */
    size_t descriptor_cnt;
    const char *device;      /* it is opened within the user namespace, and follows those; NULL: none */
    uint64_t file_bytes_max; /* the size to which it may write a file; 0: disk_bytes */
    /* For dsdn-guest, which completes the sandbox itself.  It sees no libraries, has no system call filter,
     * and keeps its capabilities within the namespaces. */
    bool is_guest;
};

/* dsdn_vm_find_tool looks a program up in PATH and in /usr/sbin.  The error names the Debian package. */
int dsdn_vm_find_tool(const char *name, const char *package, char *path, size_t cap,
                      struct dsdn_error *error);

/* dsdn_vm_descriptor returns a descriptor that becomes readable when the program has ended. */
int dsdn_vm_descriptor(const struct dsdn_vm *vm);

#endif
