/* Chooses between KVM and the sandbox.  A /dev/kvm that opens proves nothing: in a nested machine it may
 * fail, or be slower than emulation. */
#include "log/io.h"
#include "products/compute/runtimes/qemu/probe.h"
#include "products/compute/runtimes/qemu/process.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>
#ifdef __x86_64__
#include <cpuid.h>
#endif

enum { SLOWDOWN_PERCENT_MAX = 150, PAUSE_MIN_S = 60, PAUSE_MAX_S = 86400 };

/* The file `memo`.  It is valid for one boot, so its layout need not be portable. */
struct trial {
    char boot[40];
    uint64_t qemu;
    uint8_t machine[32];
    char objection[256]; /* empty: KVM works well */
    /* The host may only have been busy, so a failed trial is repeated after a pause that doubles. */
    int64_t pause_s, due_s;
};

int dsdn_isolation_parse(const char *text, enum dsdn_isolation *out, struct dsdn_error *error)
{
    static const char *const names[] = {"auto", "kvm", "sandbox", "emulation"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (text && *text && strcmp(text, names[i]) != 0) continue;
        *out = (enum dsdn_isolation)i;
        return DSDN_OK;
    }
    return dsdn_fail(error, DSDN_E_USAGE, "the isolation must be " DSDN_ISOLATION_NAMES ", not \"%.40s\"",
                     text);
}

static bool processor_virtualises(void)
{
#ifdef __x86_64__
    enum { INTEL_VMX = 1 << 5, AMD_SVM = 1 << 2 };
    unsigned unused, features;
    return (__get_cpuid(1, &unused, &unused, &features, &unused) && (features & INTEL_VMX)) ||
           (__get_cpuid(0x80000001, &unused, &unused, &features, &unused) && (features & AMD_SVM));
#else
    return false;
#endif
}

static int check_device(struct dsdn_error *error)
{
    return access("/dev/kvm", R_OK | W_OK) ? dsdn_fail_errno(error, errno, "cannot use /dev/kvm") : DSDN_OK;
}

static int check_host(uint64_t *qemu, struct dsdn_error *error)
{
    if (!processor_virtualises())
        return dsdn_fail(error, DSDN_E_IO, "the processor has neither VT-x nor AMD-V");
    int rc = check_device(error);
    return rc ? rc : dsdn_qemu_identity(qemu, error);
}

bool dsdn_isolation_wants_machine(enum dsdn_isolation setting)
{
    uint64_t qemu;
    return setting == DSDN_ISOLATION_AUTO ? check_host(&qemu, NULL) == DSDN_OK
                                          : setting != DSDN_ISOLATION_SANDBOX;
}

static ssize_t read_start(const char *path, void *out, size_t cap)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return -1;
    ssize_t len = read(fd, out, cap);
    close(fd);
    return len;
}

static int64_t uptime_s(void)
{
    struct timespec now;
    clock_gettime(CLOCK_BOOTTIME, &now);
    return now.tv_sec;
}

/* Returns whether the earlier trial still counts. */
static bool recall(const char *memo, struct trial *trial)
{
    struct trial before;
    if (read_start("/proc/sys/kernel/random/boot_id", trial->boot, sizeof trial->boot) <= 0 ||
        read_start(memo, &before, sizeof before) != sizeof before ||
        memcmp(&before, trial, offsetof(struct trial, objection)) != 0)
        return false;
    trial->pause_s = before.pause_s;
    if (before.objection[0] && uptime_s() >= before.due_s) return false;
    memcpy(trial->objection, before.objection, sizeof before.objection - 1);
    return true;
}

static void try_kvm(const struct dsdn_machine *machine, const char *cgroup, struct trial *trial)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint64_t percent;
    if (dsdn_machine_slowdown(machine, DSDN_RUN_KVM, cgroup, &percent, &why))
        snprintf(trial->objection, sizeof trial->objection, "failed: %.240s", why.message);
    else if (percent > SLOWDOWN_PERCENT_MAX)
        snprintf(trial->objection, sizeof trial->objection, "took %" PRIu64 " %% of the native time",
                 percent);
    trial->pause_s = trial->pause_s < PAUSE_MIN_S       ? PAUSE_MIN_S
                     : trial->pause_s < PAUSE_MAX_S / 2 ? 2 * trial->pause_s
                                                        : PAUSE_MAX_S;
    trial->due_s = uptime_s() + trial->pause_s;
}

uint32_t dsdn_isolation_retry_s(const char *memo)
{
    struct trial trial;
    if (read_start(memo, &trial, sizeof trial) != sizeof trial || !trial.objection[0]) return 0;
    const int64_t left = trial.due_s - uptime_s();
    return left < PAUSE_MIN_S ? PAUSE_MIN_S : left < PAUSE_MAX_S ? (uint32_t)left : PAUSE_MAX_S;
}

static int need_machine(const struct dsdn_machine *machine, struct dsdn_error *error)
{
    return machine ? DSDN_OK : dsdn_fail(error, DSDN_E_NOT_FOUND, "there is no virtual machine to boot");
}

static int check_kvm(const struct dsdn_machine *machine, const char *cgroup, const char *memo,
                     struct dsdn_error *error)
{
    struct trial trial = {0};
    int rc = check_host(&trial.qemu, error);
    if (!rc) rc = need_machine(machine, error);
    if (rc) return rc;
    memcpy(trial.machine, dsdn_machine_describe(machine)->hash, sizeof trial.machine);
    if (!memo || !recall(memo, &trial)) {
        try_kvm(machine, cgroup, &trial);
        /* If this fails, the trial is merely repeated. */
        if (memo) (void)dsdn_io_write_file(&dsdn_io_system, memo, &trial, sizeof trial, NULL);
    }
    return trial.objection[0] ? dsdn_fail(error, DSDN_E_IO, "a trial of KVM %s", trial.objection) : DSDN_OK;
}

int dsdn_isolation_choose(enum dsdn_isolation setting, const struct dsdn_machine *machine, const char *cgroup,
                          const char *memo, enum dsdn_run_mode *out, struct dsdn_error *error)
{
    *out = DSDN_RUN_SANDBOX;
    if (setting == DSDN_ISOLATION_AUTO && check_kvm(machine, cgroup, memo, error) == DSDN_OK)
        *out = DSDN_RUN_KVM;
    if (setting == DSDN_ISOLATION_AUTO || setting == DSDN_ISOLATION_SANDBOX) return DSDN_OK;

    bool kvm = setting == DSDN_ISOLATION_KVM;
    uint64_t percent;
    *out = kvm ? DSDN_RUN_KVM : DSDN_RUN_EMULATED;
    int rc = need_machine(machine, error);
    if (rc || !kvm) return rc;
    rc = check_device(error);
    return rc ? rc : dsdn_machine_slowdown(machine, DSDN_RUN_KVM, cgroup, &percent, error); /* at any speed */
}
