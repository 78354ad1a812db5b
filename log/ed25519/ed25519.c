#include "log/ed25519/ed25519.h"

#include "log/cpu.h"

unsigned dsdn_ed25519_backends(const struct dsdn_ed25519_backend *found[DSDN_ED25519_BACKENDS])
{
    unsigned n = 0;
    found[n++] = &dsdn_ed25519_portable;
#if defined(__x86_64__)
    if (dsdn_cpu_has(DSDN_CPU_AVX2)) found[n++] = &dsdn_ed25519_avx2;
    if (dsdn_cpu_has(DSDN_CPU_AVX512)) found[n++] = &dsdn_ed25519_avx512f;
    if (dsdn_cpu_has(DSDN_CPU_AVX512 | DSDN_CPU_IFMA)) found[n++] = &dsdn_ed25519_avx512;
#elif defined(__aarch64__)
    if (dsdn_cpu_has(DSDN_CPU_NEON)) found[n++] = &dsdn_ed25519_neon;
#elif defined(__wasm__)
    found[n++] = &dsdn_ed25519_simd128;
#if defined(__wasm_relaxed_simd__)
    if (dsdn_ed25519_relaxed_is_fused()) found[n++] = &dsdn_ed25519_relaxed;
#endif
#endif
    return n;
}
