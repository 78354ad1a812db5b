/* fiber.c: coroutines.  On x86-64 a switch saves six registers; elsewhere it is swapcontext, which costs a system call. */
#include "tests/simulator/platform/private.h"

#include <errno.h>
#include <sys/mman.h>
#include <ucontext.h>

#if defined(__has_feature)
#if __has_feature(address_sanitizer)
#define WITH_ASAN
#endif
#endif
#if defined(WITH_ASAN) || defined(__SANITIZE_ADDRESS__)
#include <sanitizer/asan_interface.h>
#define SWITCH_BEGINS(fake, bottom, size) __sanitizer_start_switch_fiber(fake, bottom, size)
#define SWITCH_ENDED(fake, bottom, size)  __sanitizer_finish_switch_fiber(fake, bottom, size)
#define UNPOISON(start, len)              __asan_unpoison_memory_region(start, len)
#else
#define SWITCH_BEGINS(fake, bottom, size) ((void)(fake), (void)(bottom), (void)(size))
#define SWITCH_ENDED(fake, bottom, size)  ((void)(fake), (void)(bottom), (void)(size))
#define UNPOISON(start, len)              ((void)0)
#endif

enum { STACK_BYTES = 4 << 20, GUARD_BYTES = 64 << 10 };

void *REAL(mmap)(void *address, size_t len, int protection, int flags, int fd, off_t offset);

#ifdef __x86_64__
typedef void *context;

void fiber_switch(context *from, context *to);
__asm__(".text\n"
        ".globl fiber_switch\n"
        ".type fiber_switch, @function\n"
        "fiber_switch:\n"
        "    push %rbp; push %rbx; push %r12; push %r13; push %r14; push %r15\n"
        "    mov %rsp, (%rdi)\n"
        "    mov (%rsi), %rsp\n"
        "    pop %r15; pop %r14; pop %r13; pop %r12; pop %rbx; pop %rbp\n"
        "    ret\n"
        ".size fiber_switch, . - fiber_switch\n");

/* Six registers, the address that fiber_switch returns to, and a null return address for `entry`. */
static void context_init(context *c, uint8_t *stack, void (*entry)(void))
{
    uintptr_t *frame = (uintptr_t *)(void *)(stack + STACK_BYTES) - 8;
    memset(frame, 0, 8 * sizeof *frame);
    frame[6] = (uintptr_t)entry;
    *c = frame;
}
#else
typedef ucontext_t context;

static void fiber_switch(context *from, context *to)
{
    swapcontext(from, to);
}

static void context_init(context *c, uint8_t *stack, void (*entry)(void))
{
    getcontext(c);
    c->uc_stack = (stack_t){.ss_sp = stack, .ss_size = STACK_BYTES};
    makecontext(c, entry, 0);
}
#endif

struct fiber {
    struct fiber *next_free;
    uint8_t *stack;
    context context;
    void (*entry)(void *argument);
    void *argument;
};

static struct fiber *free_fibers, *running;
static context scheduler;
static const void *scheduler_stack;
static size_t scheduler_stack_len;

static void fiber_main(void)
{
    struct fiber *f = running;
    SWITCH_ENDED(NULL, &scheduler_stack, &scheduler_stack_len);
    f->entry(f->argument);
    SWITCH_BEGINS(NULL, scheduler_stack, scheduler_stack_len);
    fiber_switch(&f->context, &scheduler);
}

struct fiber *fiber_new(void (*entry)(void *argument), void *argument)
{
    struct fiber *f = free_fibers;
    if (f) {
        free_fibers = f->next_free;
        UNPOISON(f->stack, STACK_BYTES); /* a killed fiber leaves its frames behind */
    } else {
        uint8_t *range = REAL(mmap)(NULL, GUARD_BYTES + STACK_BYTES, PROT_READ | PROT_WRITE,
                                    MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        SIM_CHECK(range != MAP_FAILED && !mprotect(range, GUARD_BYTES, PROT_NONE), "cannot map a stack");
        f = sim_alloc(sizeof *f);
        f->stack = range + GUARD_BYTES;
    }
    f->entry = entry;
    f->argument = argument;
    context_init(&f->context, f->stack, fiber_main);
    return f;
}

void fiber_resume(struct fiber *f)
{
    void *fake_stack = NULL;
    running = f;
    SWITCH_BEGINS(&fake_stack, f->stack, (size_t)STACK_BYTES);
    fiber_switch(&scheduler, &f->context);
    SWITCH_ENDED(fake_stack, NULL, NULL);
}

void fiber_yield(struct fiber *f)
{
    void *fake_stack = NULL;
    int saved = errno;
    SWITCH_BEGINS(&fake_stack, scheduler_stack, scheduler_stack_len);
    fiber_switch(&f->context, &scheduler);
    SWITCH_ENDED(fake_stack, NULL, NULL);
    errno = saved;
}

void fiber_free(struct fiber *f)
{
    f->next_free = free_fibers;
    free_fibers = f;
}
