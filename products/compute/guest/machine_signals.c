/* On an interrupt QEMU 10.0 saves the flags with the resume flag set, and QEMU 7.2 does not.  The flag
 * matters only to debuggers, but it decides by which path the kernel returns from a signal handler, and the
 * paths differ in length.  So a BPF program clears it in the signal frame whenever rt_sigreturn begins. */
#include "products/compute/guest/machine.h"

#ifdef __x86_64__
#include "products/compute/guest/private.h"

#include <linux/bpf.h>
#include <linux/perf_event.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <sys/user.h>
#include <ucontext.h>
#include <unistd.h>

enum { RESUME_FLAG = 1 << 16, WORD = 8, SCRATCH = -WORD /* on the program's stack */ };

// clang-format off
#define LOAD(to, from, offset)   {BPF_LDX | BPF_MEM | BPF_DW, to, from, offset, 0}
#define STORE(to, offset, from)  {BPF_STX | BPF_MEM | BPF_DW, to, from, offset, 0}
#define COMPUTE(how, to, number) {BPF_ALU64 | BPF_K | (how), to, 0, 0, number}
#define ADDRESS(to, from, offset) {BPF_ALU64 | BPF_X | BPF_MOV, to, from, 0, 0}, COMPUTE(BPF_ADD, to, offset)
#define CALL(helper)             {BPF_JMP | BPF_CALL, 0, 0, 0, BPF_FUNC_##helper}
/* These copy between SCRATCH and the word at an offset from register 6. */
#define READ(helper, offset) \
    ADDRESS(BPF_REG_1, BPF_REG_10, SCRATCH), COMPUTE(BPF_MOV, BPF_REG_2, WORD), ADDRESS(BPF_REG_3, BPF_REG_6, offset), CALL(helper)
#define WRITE(helper, offset) \
    ADDRESS(BPF_REG_1, BPF_REG_6, offset), ADDRESS(BPF_REG_2, BPF_REG_10, SCRATCH), COMPUTE(BPF_MOV, BPF_REG_3, WORD), CALL(helper)

static const struct bpf_insn clear_flag[] = {
    LOAD(BPF_REG_6, BPF_REG_1, offsetof(struct user_regs_struct, rdi)), /* the caller's registers */
    READ(probe_read_kernel, offsetof(struct user_regs_struct, rsp)),
    LOAD(BPF_REG_6, BPF_REG_10, SCRATCH), /* its stack, which begins with the saved context */
    READ(probe_read_user, offsetof(ucontext_t, uc_mcontext.gregs[REG_EFL])),
    {BPF_JMP | BPF_JEQ | BPF_K, BPF_REG_0, 0, 1, 0}, /* go on only if that succeeded */
    {BPF_JMP | BPF_EXIT, 0, 0, 0, 0},
    LOAD(BPF_REG_1, BPF_REG_10, SCRATCH),
    COMPUTE(BPF_AND, BPF_REG_1, ~RESUME_FLAG),
    STORE(BPF_REG_10, SCRATCH, BPF_REG_1),
    WRITE(probe_write_user, offsetof(ucontext_t, uc_mcontext.gregs[REG_EFL])),
    {BPF_JMP | BPF_EXIT, 0, 0, 0, 0},
};
// clang-format on

/* The descriptors stay open, which keeps the program attached. */
bool guest_hide_resume_flag(void)
{
    char type[16];
    if (!read_text("/sys/bus/event_source/devices/kprobe/type", type, sizeof type)) return false;
    union bpf_attr load;
    memset(&load, 0, sizeof load);
    load.prog_type = BPF_PROG_TYPE_KPROBE;
    load.insns = (uintptr_t)clear_flag;
    load.insn_cnt = COUNT(clear_flag);
    load.license = (uintptr_t) "Dual MIT/GPL";
    long program = syscall(SYS_bpf, BPF_PROG_LOAD, &load, sizeof load);
    if (program < 0) return false;
    struct perf_event_attr probe = {.type = (uint32_t)strtoul(type, NULL, 10),
                                    .size = sizeof probe,
                                    .kprobe_func = (uintptr_t) "__x64_sys_rt_sigreturn"};
    int event = (int)syscall(SYS_perf_event_open, &probe, -1, 0, -1, PERF_FLAG_FD_CLOEXEC);
    return event >= 0 && ioctl(event, PERF_EVENT_IOC_SET_BPF, program) == 0;
}
#endif
