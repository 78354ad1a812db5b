/* In the WebAssembly build, the peak memory use is the size of the linear memory. */
#ifndef DSDN_VERIFIER_SYS_RESOURCE_H
#define DSDN_VERIFIER_SYS_RESOURCE_H

struct rusage {
    unsigned long ru_maxrss; /* KiB */
};
#define getrusage(who, usage) ((usage)->ru_maxrss = 64 * __builtin_wasm_memory_size(0), 0)

#endif
