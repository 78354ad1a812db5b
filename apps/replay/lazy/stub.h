/* stub.h: a function of a shared library that is loaded at the first call, for x86-64.
 *
 * The program defines a stub under the function's name, so the linker finds no use for the library.  A stub
 * jumps to the address in its slot.  While that is zero, lazy_enter (load.c) saves the arguments, fills the
 * slot and then jumps.  The stubs are hidden, so the libraries call each other directly.
 *
 * Only functions can be reached in this way.  One use of a library's variable links it as usual. */
#ifndef DSDN_APPS_REPLAY_LAZY_STUB_H
#define DSDN_APPS_REPLAY_LAZY_STUB_H

/* `names` has three strings in a row: the library, the function, and its version, which may be empty.  If the
 * function cannot be loaded, the program ends with status 2. */
void lazy_fill(void **slot, const char *names);

/* The calling convention has no argument in r10 and r11. */
#define LAZY_STUB(library, name, version)                                                                    \
    __asm__(".pushsection .rodata\n"                                                                         \
            ".Lnames_" name ": .asciz \"" library "\", \"" name "\", \"" version "\"\n"                      \
            ".popsection\n"                                                                                  \
            ".local .Lslot_" name "\n"                                                                       \
            ".comm .Lslot_" name ", 8, 8\n"                                                                  \
            ".pushsection .text\n"                                                                           \
            ".globl " name "\n"                                                                              \
            ".hidden " name "\n"                                                                             \
            ".type " name ", @function\n" name ": endbr64\n"                                                 \
            "lea .Lslot_" name "(%rip), %r10\n"                                                              \
            "lea .Lnames_" name "(%rip), %r11\n"                                                             \
            "jmp lazy_enter\n"                                                                               \
            ".popsection")

#endif
