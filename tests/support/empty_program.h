/* empty_program.h: the smallest WASI program.  The final zero byte is not part of it. */
#ifndef DSDN_TESTS_EMPTY_PROGRAM_H
#define DSDN_TESTS_EMPTY_PROGRAM_H

#include <stdint.h>

/* (module (memory (export "memory") 1) (func (export "_start"))) */
static const uint8_t EMPTY_WASI_PROGRAM[] =
    "\0asm\1\0\0\0\1\4\1\x60\0\0\3\2\1\0\5\3\1\0\1\7\23\2\6memory\2\0\6_start\0\0\12\4\1\2\0\13";

#endif
