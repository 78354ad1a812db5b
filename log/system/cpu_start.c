/* Apart from cpu.c, so that libraries which only ask for features do not import setenv and execv. */
#include "log/cpu.h"
#include "log/machine.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#if defined(__x86_64__)
#include <cpuid.h>
#endif

/* Returns the bits of CPUID leaf 7, register EBX, that OpenSSL must not use. */
static unsigned openssl_mask(unsigned masked)
{
    unsigned bits = 0;
#if defined(__x86_64__)
    if (masked) masked &= dsdn_cpu_offered();
    if (masked & DSDN_CPU_SHA) bits |= bit_SHA;
    if (masked & DSDN_CPU_AVX2) bits |= bit_AVX2;
    if (masked & DSDN_CPU_AVX512) bits |= bit_AVX512F | bit_AVX512DQ | bit_AVX512BW | bit_AVX512VL;
    if (masked & DSDN_CPU_IFMA) bits |= bit_AVX512IFMA;
#else
    (void)masked;
#endif
    return bits;
}

int dsdn_cpu_start(char **argv, struct dsdn_error *error)
{
    unsigned masked;
    int rc = dsdn_cpu_parse(getenv("DSDN_CPU"), &masked, error);
    if (!rc) rc = dsdn_machine_reserve_stack(error);
    if (rc || !openssl_mask(masked) || getenv("OPENSSL_ia32cap")) return rc;
    char value[32], program[PATH_MAX] = {0};
    snprintf(value, sizeof value, ":~0x%x", openssl_mask(masked));
    /* Executing the link itself would change the name of the process to "exe". */
    if (setenv("OPENSSL_ia32cap", value, 1) == 0 && readlink("/proc/self/exe", program, sizeof program - 1) > 0) execv(program, argv);
    return dsdn_fail_errno(error, errno, "DSDN_CPU: restarting the program with OPENSSL_ia32cap=%s", value);
}
