#include "products/compute/runtimes/qemu/command.h"

#include "products/compute/guest/machine.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#define MIB (UINT64_C(1) << 20)
#define GIB (UINT64_C(1) << 30)

#define FD(name) (DSDN_QEMU_FIRST_FD + DSDN_QEMU_##name)

/* Only features that QEMU 7.2 emulates, so that a later version adds none.  With ERMS, copying memory would
 * count one instruction for each byte. */
#define EMULATED_CPU "Haswell-v4,-rdrand,-pcid,-invpcid,-x2apic,-tsc-deadline,-spec-ctrl,-erms,enforce"

/* A panic resets the machine at once.  `nopat` keeps the window cacheable. */
#define KERNEL_ALWAYS                                                                                        \
    "console=ttyS0 loglevel=1 panic=-1 oops=panic reboot=pci edd=off nopat nowatchdog no_timer_check "       \
    "swiotlb=noforce cgroup_disable=memory cryptomgr.notests rcupdate.rcu_expedited=1"
#define KERNEL_EXACT                                                                                         \
    "nokaslr tsc=reliable tsc_early_khz=1000000 mitigations=off init_on_alloc=0 transparent_hugepage=never"

enum {
    KERNEL_MIB = 192,     /* the kernel, dsdn-guest, and page descriptors for some GiB of layers */
    TRANSLATED_MIB = 128, /* QEMU's cache of translated code */
    QEMU_MIB = 192        /* its heap and stacks */
};

static uint64_t round_up(uint64_t value, uint64_t unit)
{
    return (value + unit - 1) / unit * unit;
}

static uint64_t ram_bytes(uint64_t memory_bytes)
{
    return round_up(memory_bytes + memory_bytes / 32 + KERNEL_MIB * MIB, 2 * MIB);
}

uint64_t dsdn_machine_host_bytes(uint64_t memory_bytes)
{
    return ram_bytes(memory_bytes) + (TRANSLATED_MIB + QEMU_MIB) * MIB + DSDN_GUEST_WINDOW_BYTES;
}

static uint64_t base_address(const struct dsdn_qemu_hardware *hardware)
{
    return 4 * GIB + round_up(ram_bytes(hardware->memory_bytes), GIB);
}

static void add_word(struct dsdn_qemu_command *command, const char *word)
{
    assert(command->word_cnt + 1 < sizeof command->words / sizeof *command->words);
    command->words[command->word_cnt++] = word;
}

/* Values consist of constants and numbers, so they always fit. */
__attribute__((format(printf, 3, 4))) static void add(struct dsdn_qemu_command *command, const char *option,
                                                      const char *format, ...)
{
    char *value = command->text + command->text_len;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(value, sizeof command->text - command->text_len, format, arguments);
    va_end(arguments);
    command->text_len += strlen(value) + 1;
    assert(command->text_len < sizeof command->text);
    add_word(command, option);
    add_word(command, value);
}

static void add_board(struct dsdn_qemu_command *command, const struct dsdn_qemu_hardware *hardware)
{
    uint64_t end =
        dsdn_guest_region_address(base_address(hardware), DSDN_GUEST_REGION_MAX) + DSDN_GUEST_REGION_MAX;
    add(command, "-M", "%s,nvdimm=on,smm=off,vmport=off,mem-merge=off",
        hardware->mode == DSDN_RUN_EXACT ? hardware->board : DSDN_BOARD_NEWEST);
    add(command, "-global", "apic.vapic=off");
    add(command, "-bios", "/proc/self/fd/%d", FD(FIRMWARE));
    add(command, "-m", "%" PRIu64 "M,slots=%u,maxmem=%" PRIu64 "M", ram_bytes(hardware->memory_bytes) / MIB,
        1 + (hardware->mode == DSDN_RUN_EXACT ? DSDN_GUEST_FIRST_LAYERS : DSDN_GUEST_LAYERS_MAX), end / MIB);
    add(command, "-smp", "%u", hardware->processors);
    if (hardware->mode == DSDN_RUN_KVM) {
        add(command, "-accel", "kvm");
        add(command, "-cpu", "host,-vmx,-svm");
    } else {
        add(command, "-accel", "tcg,tb-size=%d", TRANSLATED_MIB);
        add(command, "-cpu", EMULATED_CPU);
    }
}

static void add_counting(struct dsdn_qemu_command *command)
{
    add(command, "-icount", "shift=0,sleep=off");
    add(command, "-rtc", "base=2026-01-01,clock=vm");
    add(command, "-seed", "1");
    add(command, "-action", "shutdown=pause"); /* so that the count can still be read */
}

static void add_boot(struct dsdn_qemu_command *command, const struct dsdn_qemu_hardware *hardware)
{
    uint64_t base = base_address(hardware);
    char regions[512] = "";
    for (uint64_t bytes = DSDN_GUEST_REGION_MIN; bytes <= DSDN_GUEST_REGION_MAX; bytes *= 2) {
        size_t len = strlen(regions);
        snprintf(regions + len, sizeof regions - len, " memmap=%" PRIu64 "M!%" PRIu64 "M", bytes / MIB,
                 dsdn_guest_region_address(base, bytes) / MIB);
    }
    add(command, "-kernel", "/proc/self/fd/%d", FD(KERNEL));
    add(command, "-initrd", "/proc/self/fd/%d", FD(INITRD));
    add(command, "-append", KERNEL_ALWAYS "%s %s %" PRIu64, regions,
        hardware->job ? "-- " DSDN_GUEST_BOOT : KERNEL_EXACT " -- " DSDN_GUEST_SNAPSHOT, base);
    add(command, "-serial", "file:/proc/self/fd/%d", FD(CONSOLE));
}

static void add_restore(struct dsdn_qemu_command *command)
{
    add(command, "-incoming", "fd:%d", FD(STREAM));
    add(command, "-serial", "null"); /* the guest could notice a write that fails or blocks */
}

/* A snapshot has none of these devices, so they may have any size when it is restored. */
static void add_job(struct dsdn_qemu_command *command, const struct dsdn_qemu_hardware *hardware)
{
    const struct dsdn_guest_job *job = hardware->job;
    uint64_t base = base_address(hardware);
    uint64_t region = dsdn_guest_region_address(base, dsdn_guest_region_bytes(job));
    add(command, "-object", "memory-backend-file,id=window,mem-path=/proc/self/fd/%d,size=%u,share=on",
        FD(WINDOW), DSDN_GUEST_WINDOW_BYTES);
    add(command, "-device", "nvdimm,memdev=window,addr=%" PRIu64, base);
    for (uint32_t i = 0; i < job->layer_cnt; i++) {
        add(command, "-object",
            "memory-backend-file,id=layer%u,mem-path=%s,size=%" PRIu64 ",share=on,readonly=on", i,
            hardware->layers[i], dsdn_guest_layer_bytes(job, i));
        add(command, "-device", "nvdimm,memdev=layer%u,unarmed=on,addr=%" PRIu64, i,
            region + dsdn_guest_layer_offset(job, i));
    }
    if (!(job->flags & DSDN_GUEST_SERVICE)) return;
    add(command, "-chardev", "socket,id=channel,fd=%d", FD(STREAM));
    add(command, "-device", "virtio-serial-pci,max_ports=2");
    add(command, "-device", "virtserialport,chardev=channel,nr=1");
    if (!(job->flags & DSDN_GUEST_DISK)) return;
    add(command, "-object", "main-loop,id=main,thread-pool-max=8"); /* within its limit of threads */
    add(command, "-drive",
        "id=disk,if=none,format=raw,file=" DSDN_QEMU_DISK
        ",file.locking=off,cache=writeback,discard=unmap,werror=report");
    add(command, "-device", "virtio-blk-pci,drive=disk");
}

void dsdn_qemu_command(const char *program, const struct dsdn_qemu_hardware *hardware,
                       struct dsdn_qemu_command *out)
{
    *out = (struct dsdn_qemu_command){0};
    add_word(out, program);
    add_word(out, "-nodefaults");
    add_word(out, "-no-user-config");
    add_word(out, "-S");
    add(out, "-display", "none");
    add(out, "-action", "reboot=shutdown");
    add(out, "-chardev", "socket,id=monitor,fd=%d", FD(MONITOR));
    add(out, "-mon", "monitor,mode=control");
    add_board(out, hardware);
    if (hardware->mode == DSDN_RUN_EXACT) add_counting(out);
    if (dsdn_qemu_restores(hardware))
        add_restore(out);
    else
        add_boot(out, hardware);
    if (hardware->job) add_job(out, hardware);
}
