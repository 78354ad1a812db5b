/* WASI has no long jumps.  Only the guard of log/json_value.h makes one, and the module does not install
 * that. */
#ifndef DSDN_VERIFIER_SETJMP_H
#define DSDN_VERIFIER_SETJMP_H

typedef int jmp_buf;
#define setjmp(place)         0
#define longjmp(place, value) __builtin_trap()

#endif
