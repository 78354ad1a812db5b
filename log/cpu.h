/* cpu.h: the processor features that hashes and signatures may use.
 *
 * The variable DSDN_CPU masks features, so that one machine can test and measure the code of a smaller one.  It is a list
 * such as "-sha,-ifma".  Results are the same with every mask; only the speed differs. */
#ifndef DSDN_LOG_CPU_H
#define DSDN_LOG_CPU_H

#include "log/error.h"

enum dsdn_cpu_feature {
    DSDN_CPU_SHA = 1,    /* "sha": SHA-NI, or the SHA-2 instructions of ARMv8 */
    DSDN_CPU_CRC = 2,    /* "crc": SSE4.2 and PCLMULQDQ, or the CRC32 instructions of ARMv8 */
    DSDN_CPU_AVX2 = 4,   /* "avx2": AVX2 and FMA; masking it also masks the next two */
    DSDN_CPU_AVX512 = 8, /* "avx512": AVX-512 F, BW, DQ and VL; masking it also masks the next one */
    DSDN_CPU_IFMA = 16,  /* "ifma": AVX-512 IFMA */
    DSDN_CPU_NEON = 32   /* "neon": Advanced SIMD of ARMv8 */
};

/* dsdn_cpu_offered returns the features that the processor and the operating system support, whatever DSDN_CPU says. */
unsigned dsdn_cpu_offered(void);

/* dsdn_cpu_has tells whether all of `features` are offered and not masked.  DSDN_CPU is read once.  Thread safe and cheap. */
bool dsdn_cpu_has(unsigned features);

/* dsdn_cpu_usable returns how many processors the process's affinity and its cgroup's quota allow, rounded up.  They are read once. */
unsigned dsdn_cpu_usable(void);

/* dsdn_cpu_parse reads a value of DSDN_CPU (NULL is empty) into the set of masked features.  It fails with USAGE at the
 * first word that it does not know. */
int dsdn_cpu_parse(const char *text, unsigned *masked, struct dsdn_error *error);

/* dsdn_cpu_start is the first call of a program, with the argv of main.  It fails if DSDN_CPU is invalid.  Under `ulimit -v` it
 * reserves a megabyte of stack.
 *
 * OpenSSL hashes single streams and reads its own mask, OPENSSL_ia32cap, when it is loaded.  So if DSDN_CPU masks an x86
 * feature that OpenSSL would use, and OPENSSL_ia32cap is not set, this function sets it and executes the program again. */
int dsdn_cpu_start(char **argv, struct dsdn_error *error);

#endif
