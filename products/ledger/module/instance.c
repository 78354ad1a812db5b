#include "products/ledger/module/instance.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>

struct ledger_instance {
    struct ledger_instance *next;
    uint8_t hash[32]; /* of the program that it is ready for */
    size_t image_len;
    uint64_t vars[LEDGER_GLOBALS_MAX + LEDGER_SLOTS_MAX];
    uint64_t stack[DSDN_WASM_STACK_MAX / 8];
    uint8_t room[DSDN_WASM_PAGE + WASM_MARKS + (size_t)LEDGER_PAGES_MAX * LEDGER_PAGE];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t returned = PTHREAD_COND_INITIALIZER;
static struct ledger_instance *unused;
static bool reserved;

bool ledger_instance_reserve(void)
{
    pthread_mutex_lock(&lock);
    if (!reserved) {
        unused = calloc(1, sizeof *unused);
        reserved = unused;
    }
    const bool ok = reserved;
    pthread_mutex_unlock(&lock);
    return ok;
}

static struct ledger_instance *take_any(void)
{
    pthread_mutex_lock(&lock);
    assert(reserved);
    if (!unused) unused = calloc(1, sizeof *unused);
    while (!unused) pthread_cond_wait(&returned, &lock);
    struct ledger_instance *instance = unused;
    unused = instance->next;
    pthread_mutex_unlock(&lock);
    return instance;
}

static void reset_vars(struct ledger_instance *instance, const struct ledger_program *p, uint32_t cnt)
{
    assert(cnt <= sizeof instance->vars / sizeof *instance->vars);
    if (cnt) memcpy(instance->vars, p->world.vars.at, cnt * sizeof *instance->vars);
}

struct ledger_instance *ledger_instance_take(const struct ledger_program *p, struct wasm_machine *m)
{
    struct ledger_instance *instance = take_any();
    uint8_t *memory = instance->room + WASM_MARKS;
    memory += -(uintptr_t)memory % DSDN_WASM_PAGE; /* aligned pages are restored faster */
    if (!dsdn_equal32(instance->hash, p->hash)) {
        memset(memory, 0, instance->image_len);
        memcpy(memory, p->world.memory, p->image_len);
        reset_vars(instance, p, p->world.vars.cnt);
        memcpy(instance->hash, p->hash, sizeof p->hash);
        instance->image_len = p->image_len;
    }
    m->code = &p->code;
    m->at.bytes[DSDN_WASM_CODE] = (uint8_t *)p->world.cells.at;
    m->at.bytes[DSDN_WASM_CONST] = p->world.consts.at;
    m->at.bytes[DSDN_WASM_STACK] = (uint8_t *)instance->stack;
    m->at.bytes[DSDN_WASM_VARS] = (uint8_t *)instance->vars;
    m->at.bytes[DSDN_WASM_MEMORY] = memory;
    m->at.len[DSDN_WASM_MEMORY] = p->world.memory_len;
    return instance;
}

static void reset_memory(const struct ledger_program *p, const struct wasm_machine *m)
{
    uint8_t *memory = m->at.bytes[DSDN_WASM_MEMORY], *marks = wasm_marks(memory);
    const uint8_t *end = marks + m->at.len[DSDN_WASM_MEMORY] / DSDN_WASM_PAGE;
    for (uint8_t *mark = marks; (mark = memchr(mark, 1, (size_t)(end - mark))); mark++) {
        const size_t at = (size_t)(mark - marks) * DSDN_WASM_PAGE;
        if (at + DSDN_WASM_PAGE > p->zeros_len && at < p->image_len)
            memmove(memory + at, p->world.memory + at, DSDN_WASM_PAGE);
        else
            memset(memory + at, 0, DSDN_WASM_PAGE);
        *mark = 0;
    }
}

void ledger_instance_return(struct ledger_instance *instance, const struct ledger_program *p,
                            const struct wasm_machine *m)
{
    reset_memory(p, m);
    reset_vars(instance, p, m->vars_written ? p->world.vars.cnt : p->global_cnt);
    pthread_mutex_lock(&lock);
    instance->next = unused;
    unused = instance;
    pthread_cond_signal(&returned);
    pthread_mutex_unlock(&lock);
}
