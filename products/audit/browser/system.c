/* system.c: the clocks, the environment, the processor and the memory, as far as an audit needs them. */
#include "products/audit/browser/host.h"
#include "products/audit/browser/portable/crc32c.h"
#include "products/audit/browser/verifier.h"

#include "log/cpu.h"
#include "log/hash.h"
#include "net/clock.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

char *getenv(const char *name)
{
    return strcmp(name, "TMPDIR") == 0 ? VERIFIER_SCRATCH : NULL;
}

/* No signal can arrive here, but every long loop reads the clock. */
uint64_t clock_ticks(void)
{
    verifier_stopped = host_stopped();
    return (uint64_t)host_now();
}

uint64_t clock_time(void)
{
    return (uint64_t)host_date();
}

void clock_sleep(uint32_t ms)
{
    host_sleep(ms);
}

unsigned dsdn_cpu_usable(void)
{
    return 1;
}

uint32_t dsdn_crc32c(uint32_t crc, const void *bytes, size_t len)
{
    return portable_crc32c(crc, bytes, len);
}

/* Each growth of the memory can start the host's garbage collector, so malloc gets it in large steps.  A shared memory has its full
 * size from the start. */
void *sbrk(intptr_t increment)
{
    enum { PAGE = 1 << 16, SPARE_PAGES = 512 };
    extern char __heap_base;
    static size_t given;
    const size_t wanted = (size_t)increment / PAGE, first = ((size_t)&__heap_base + PAGE - 1) / PAGE + given;
    const size_t spare = __builtin_wasm_memory_size(0) - first;
    const bool has_room = wanted <= spare || __builtin_wasm_memory_grow(0, wanted - spare + SPARE_PAGES) != SIZE_MAX ||
                          __builtin_wasm_memory_grow(0, wanted - spare) != SIZE_MAX;
    if (!has_room) return errno = ENOMEM, (void *)-1;
    given += wanted;
    return (void *)(first * PAGE);
}
