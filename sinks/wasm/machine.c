#include "sinks/wasm/machine.h"

#include <fenv.h>

#include "sinks/wasm/translate.h"

#ifndef __wasm__
#include <sys/mman.h>

uint8_t *wasm_room_new(void)
{
    uint8_t *room = mmap(NULL, WASM_MARKS + DSDN_WASM_MEMORY_MAX, PROT_READ | PROT_WRITE,
                         MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    return room == MAP_FAILED ? NULL : room + WASM_MARKS;
}

void wasm_room_free(uint8_t *room)
{
    if (room) munmap(room - WASM_MARKS, WASM_MARKS + DSDN_WASM_MEMORY_MAX);
}
#endif

static bool run(struct wasm_machine *m, uint64_t until, bool exactly)
{
    bool known = true;
    if (m->at.fp < m->low) m->low = m->at.fp;
    if (!m->at.step && until) {
        m->at.pc = 1;
        m->at.step = 1;
    }
    while (known && !m->at.status && !m->no_memory && m->at.step < until) {
        if (WASM_HAS_FAST && !exactly && until - m->at.step >= m->code->longest && m->code->entries.at[m->at.pc].at)
            wasm_fast(m, until);
        if (m->at.status || m->no_memory) break;
        known = wasm_exact(m, until, exactly || !WASM_HAS_FAST);
        if (known || !m->host) continue;
        m->host(m);
        known = true;
    }
    return known;
}

/* False if that is not known cheaply. */
static bool floats_are_default(void)
{
#ifdef __x86_64__
    enum { FLAGS = 0x3F, DEFAULT_CONTROL = 0x1F80 };
    return (__builtin_ia32_stmxcsr() | FLAGS) == (DEFAULT_CONTROL | FLAGS);
#else
    return false;
#endif
}

bool wasm_run(struct wasm_machine *m, uint64_t until, bool exactly)
{
    if (m->host && floats_are_default()) return run(m, until, exactly); /* a ledger's calls are too short for the rest */
    /* Rounding to the nearest, no flush to zero: whatever a library or a caller has set. */
    fenv_t before;
    fegetenv(&before);
    fesetenv(FE_DFL_ENV);
    bool known = run(m, until, exactly);
    fesetenv(&before);
    return known;
}
