/* machine.h: the virtual machines in which QEMU runs images (docs/explanation/microvm.md).
 *
 * A machine is one file with firmware, a kernel, dsdn-guest, a snapshot taken after the boot, and the known
 * result of a probe.  Its SHA-256 is the `program` of an exact workload.  Two builds give two different
 * machines.  To use one, put it into a dsdn_run_spec; any number of threads may do so at once. */
#ifndef DSDN_COMPUTE_RUNTIMES_QEMU_MACHINE_H
#define DSDN_COMPUTE_RUNTIMES_QEMU_MACHINE_H

#include "products/compute/runtimes/image/run.h"

/* Covers the file format, QEMU's options and the guest's interface.  No other version can be loaded. */
#define DSDN_MACHINE_VERSION   (0x100u | DSDN_GUEST_VERSION)
#define DSDN_MACHINE_FILE_MAX  (128u << 20)
#define DSDN_MACHINE_SMALL_MIB 512u
#define DSDN_MACHINE_LARGE_MIB 2048u

struct dsdn_machine_info {
    uint8_t hash[32];
    uint64_t file_bytes;
    uint32_t version;
    uint32_t memory_mib;      /* the most that an exact run may ask for; fast runs are not limited */
    uint8_t known_result[32]; /* covers the probe's output and instruction count */
};

/* dsdn_machine_fit returns memory_mib of the smallest machine for an exact run, or 0 if none is enough. */
uint32_t dsdn_machine_fit(uint64_t memory_bytes);

/* dsdn_machine_host_bytes returns how much of the host's memory a virtual machine can take at most.  For an
 * exact run, pass the machine's memory. */
uint64_t dsdn_machine_host_bytes(uint64_t memory_bytes);

/* dsdn_machine_find_qemu finds QEMU without starting it.  The error names the package. */
int dsdn_machine_find_qemu(char *path, size_t cap, struct dsdn_error *error);

/* dsdn_machine_build boots the kernel of `package`, a folder with an unpacked linux-image-*-cloud-amd64, and
 * writes the machine to `path` atomically.  It takes some seconds, and needs neither root nor a network. */
int dsdn_machine_build(const char *package, uint32_t memory_mib, const char *path,
                       struct dsdn_machine_info *out, struct dsdn_error *error);

/* dsdn_machine_open reads a machine into memory; the file is not needed afterwards.  `hash` may be NULL.
 * CHECKSUM: the file has another hash or is damaged.  FORMAT: it is not a machine of this version. */
int dsdn_machine_open(const char *path, const uint8_t *hash, struct dsdn_machine **out,
                      struct dsdn_error *error);
void dsdn_machine_close(struct dsdn_machine *machine); /* NULL is allowed */
const struct dsdn_machine_info *dsdn_machine_describe(const struct dsdn_machine *machine);

/* dsdn_machine_check runs the probe, which takes about a second.  A node must pass it before it accepts exact
 * runs on this machine.  PROOF: the installed QEMU gives another result.  After a pass it returns at once
 * until QEMU is replaced, so call it before each run. */
int dsdn_machine_check(struct dsdn_machine *machine, const char *cgroup, struct dsdn_error *error);

/* ---- how fast runs and services are isolated ---- */

#define DSDN_ISOLATION_NAMES "auto, kvm, sandbox or emulation"
enum dsdn_isolation {
    DSDN_ISOLATION_AUTO,
    DSDN_ISOLATION_KVM,
    DSDN_ISOLATION_SANDBOX,
    DSDN_ISOLATION_EMULATION
};

/* dsdn_isolation_parse reads one of DSDN_ISOLATION_NAMES.  NULL and "" mean auto. */
int dsdn_isolation_parse(const char *text, enum dsdn_isolation *out, struct dsdn_error *error);

/* dsdn_isolation_wants_machine: is it worth getting a machine for dsdn_isolation_choose?  It costs nothing.
 */
bool dsdn_isolation_wants_machine(enum dsdn_isolation setting);

/* dsdn_isolation_choose picks the mode of fast runs.  `auto` picks KVM only if a trial shows nearly native
 * speed, and never fails.  The file `memo` remembers the trial until the host reboots or QEMU is replaced, and
 * a failed one only for a while.  `machine` may have any size; it and `memo` may be NULL.  If `auto` picks the
 * sandbox, error->message says why. */
int dsdn_isolation_choose(enum dsdn_isolation setting, const struct dsdn_machine *machine, const char *cgroup,
                          const char *memo, enum dsdn_run_mode *out, struct dsdn_error *error);

/* dsdn_isolation_retry_s returns after how many seconds `auto` would try KVM again, or 0 if no trial has
 * failed. */
uint32_t dsdn_isolation_retry_s(const char *memo);

#endif
