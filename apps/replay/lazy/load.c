#include "apps/replay/lazy/stub.h"

#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Threads that arrive together store the same address. */
void lazy_fill(void **slot, const char *names)
{
    const int kept = errno;
    const char *function = names + strlen(names) + 1, *version = function + strlen(function) + 1;
    void *library = dlopen(names, RTLD_LAZY | RTLD_LOCAL);
    void *address = !library   ? NULL
                    : *version ? dlvsym(library, function, version)
                               : dlsym(library, function);
    if (!address) {
        (void)fprintf(stderr, "dsdn-replay: error IO: this command needs the library %s: %s\n", names,
                      dlerror());
        _exit(2);
    }
    __atomic_store_n(slot, address, __ATOMIC_RELEASE);
    errno = kept;
}

/* Arguments are in six integer registers and eight vector ones, and a variadic call counts the latter in rax.
 * With r10 and the return address, the frame keeps the stack aligned to 16 bytes. */
__asm__(".pushsection .text\n"
        ".globl lazy_enter\n"
        ".hidden lazy_enter\n"
        ".type lazy_enter, @function\n"
        "lazy_enter:\n"
        "    cmpq $0, (%r10)\n"
        "    jne 1f\n"
        "    .irp name, rdi, rsi, rdx, rcx, r8, r9, rax, r10\n"
        "    push %\\name\n"
        "    .endr\n"
        "    sub $136, %rsp\n"
        "    .irp n, 0, 1, 2, 3, 4, 5, 6, 7\n"
        "    movups %xmm\\n, 16 * \\n(%rsp)\n"
        "    .endr\n"
        "    mov %r10, %rdi\n"
        "    mov %r11, %rsi\n"
        "    call lazy_fill@PLT\n"
        "    .irp n, 0, 1, 2, 3, 4, 5, 6, 7\n"
        "    movups 16 * \\n(%rsp), %xmm\\n\n"
        "    .endr\n"
        "    add $136, %rsp\n"
        "    .irp name, r10, rax, r9, r8, rcx, rdx, rsi, rdi\n"
        "    pop %\\name\n"
        "    .endr\n"
        "1:  jmp *(%r10)\n"
        ".popsection");
