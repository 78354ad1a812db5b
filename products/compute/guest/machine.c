/* The life of a virtual machine: boot, snapshot, job and stop. */
#include "products/compute/guest/machine.h"

#include "products/compute/guest/private.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/random.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <termios.h>
#include <time.h>
#include <unistd.h>

#ifdef __x86_64__
#include <sys/io.h>

#define MULTI_GEN_LRU "/sys/kernel/mm/lru_gen/enabled"

enum { RESET_PORT = 0xcf9, RESET_NOW = 6, SETTLE_S = 3, SECOND_NS = 1000000000 };

/* A failure that no job can cause.  The kernel panics, and the host reports what is on the console. */
static void require(bool done, const char *what)
{
    if (done) return;
    dprintf(STDERR_FILENO, "dsdn-guest: cannot %s: %s\n", what, strerror(errno));
    (void)tcdrain(STDERR_FILENO);
    _exit(1);
}

/* On a reset QEMU stops at this very instruction.  It would notice an ACPI power-off only some time later. */
static _Noreturn void stop_machine(void)
{
    require(ioperm(RESET_PORT, 1, 1) == 0, "use the reset port");
    for (;;) outb(RESET_NOW, RESET_PORT);
}

static bool mount_system(const char *type, const char *path)
{
    return (mkdir(path, 0755) == 0 || errno == EEXIST) && mount(type, path, type, MS_NOSUID, NULL) == 0;
}

static struct dsdn_guest_window *map_window(uint64_t base)
{
    int fd = open("/dev/mem", O_RDWR | O_CLOEXEC);
    require(fd >= 0, "open /dev/mem");
    void *window =
        mmap(NULL, sizeof(struct dsdn_guest_window), PROT_READ | PROT_WRITE, MAP_SHARED, fd, (off_t)base);
    require(window != MAP_FAILED, "map the window");
    close(fd);
    return window;
}

/* The host takes the snapshot in the last loop.  Until it is restored, nothing is behind the window. */
static void await_snapshot(const struct dsdn_guest_job *job)
{
    require(guest_start_spinner(), "start the spinner");
    /* It reads the accessed bits of all pages, which depend on what QEMU happens to have in its TLB. */
    require(access(MULTI_GEN_LRU, F_OK) != 0 || write_text(MULTI_GEN_LRU, "n"), "turn off the multi-gen LRU");
    require(guest_hide_resume_flag(), "attach a BPF program to rt_sigreturn");
    sleep(SETTLE_S); /* otherwise every run would pay for work that the kernel deferred at boot */
    dprintf(STDERR_FILENO, DSDN_GUEST_READY "\n");
    while (__atomic_load_n(&job->version, __ATOMIC_ACQUIRE) != DSDN_GUEST_VERSION) continue;
}

static bool seed_kernel(const uint8_t seed[32])
{
    struct {
        int bits, len;
        uint8_t bytes[32];
    } entropy = {256, 32, {0}};
    memcpy(entropy.bytes, seed, sizeof entropy.bytes);
    int fd = open("/dev/urandom", O_WRONLY | O_CLOEXEC);
    return fd >= 0 && ioctl(fd, RNDADDENTROPY, &entropy) == 0 && ioctl(fd, RNDRESEEDCRNG) == 0 &&
           close(fd) == 0;
}

static bool set_clock(uint64_t ns)
{
    const struct timespec now = {(time_t)(ns / SECOND_NS), (long)(ns % SECOND_NS)};
    return clock_settime(CLOCK_REALTIME, &now) == 0;
}

static void refuse_job(struct dsdn_guest_window *window, const char *what)
{
    window->report.log_len = (uint32_t)snprintf((char *)window->log, sizeof window->log,
                                                "dsdn-guest: cannot %s: %s\n", what, strerror(errno));
    window->report.ending = DSDN_GUEST_BAD_IMAGE;
}

static void do_job(struct dsdn_guest_window *window, uint64_t base)
{
    const struct dsdn_guest_job *job = &window->job;
    int channel = -1;
    require(seed_kernel(job->seed), "seed the kernel");
    if (job->flags & DSDN_GUEST_SERVICE) require(guest_open_channel(&channel), "open the channel");
    if ((job->flags & DSDN_GUEST_EXACT) && !set_clock(job->start_ns))
        refuse_job(window, "set the clock to the start time");
    else if (!guest_mount_layers(job, base))
        refuse_job(window, "mount the layers");
    else
        guest_run(window, channel, true);
}

int guest_machine_main(int argc, char **argv)
{
    if (argc < 3 || getpid() != 1) return 1;
    argv += argc - 3; /* the kernel puts the parameters that it does not know first */
    bool snapshot = strcmp(argv[1], DSDN_GUEST_SNAPSHOT) == 0;
    if (!snapshot && strcmp(argv[1], DSDN_GUEST_BOOT) != 0) return 1;
    uint64_t base = strtoull(argv[2], NULL, 0);

    require(mount_system("proc", "/proc") && mount_system("sysfs", "/sys") &&
                mount_system("devtmpfs", "/dev"),
            "mount /proc, /sys and /dev");
    require(guest_load_drivers(), "load the kernel's modules");
    struct dsdn_guest_window *window = map_window(base);
    if (snapshot) await_snapshot(&window->job);
    do_job(window, base);
    stop_machine();
}
#else
int guest_machine_main(int argc, char **argv)
{
    (void)argc;
    (void)argv;
    return 1; /* every machine is x86-64 */
}
#endif
