/* Runs modules on the fast loop, cell by cell, and on the reference machine (roles/wasm/step.h), which must
 * agree wherever they stop: wasm-compare FILE.wasm...  Prints a hash of all states behind calls, which is the
 * same on every machine.
 *
 *   wasm-compare --results FILE.wasm...   what each exported function returns, for v8.mjs
 *   wasm-compare --seed NUMBER BYTES      bytes that `wasm-opt -ttf` makes a module of */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "log/hash.h"
#include "tests/official/machine.h"
#include "tests/support/random.h"
#include "tests/support/wasm_run.h"

enum { STEPS_MAX = 200000 }; /* of a call; the reference is slow */

static const char *file; /* that is looked at */

static void must(const char *difference)
{
    if (!difference) return;
    (void)printf("%s: %s\n", file, difference);
    exit(1);
}

/* A module, with what it imports. */
static struct official *machine(const char *path, bool exactly)
{
    char why[384] = "";
    file = path;
    struct official *o = official_new(exactly, true);
    if (official_add(o, DSDN_WASM_FILES "/support.wasm", why) != READY) exit(2);
    official_register(o, o->instances.at[0], "fuzzing-support");
    enum outcome outcome = official_add(o, path, why);
    if (outcome == READY) return o;
    (void)printf("%s: %s\n", path, why);
    official_free(o);
    if (outcome != UNINSTANTIABLE) exit(1);
    return NULL;
}

static const struct wasm_type *type_of(const struct instance *instance, uint32_t export)
{
    const struct wasm_module *m = &instance->module;
    return &m->types.at[m->functions.at[m->exports.at[export].number].type];
}

/* 1, 2, 3 ... of each type. */
static void operands(const struct instance *instance, const struct wasm_type *type, uint64_t *slots)
{
    for (uint32_t i = 0; i < type->params; i++) {
        uint8_t value = instance->module.values.at[type->values + i];
        float narrow = (float)(i + 1);
        double wide = i + 1;
        slots[i] = i + 1;
        if (value == 0x7D) slots[i] = 0, memcpy(&slots[i], &narrow, 4);
        if (value == 0x7C) memcpy(&slots[i], &wide, 8);
        if (value == 0x70 || value == 0x6F) slots[i] = 0;
    }
}

/* Lets the reference stand where the machine does before a call.  All but the stack is as the call before
 * left it, which was the same in both. */
static void reference_begin(struct dsdn_wasm_image *reference, const struct dsdn_wasm_image *at)
{
    uint8_t *stack = reference->bytes[DSDN_WASM_STACK];
    if (!stack) {
        *reference = reference_of(at);
        return;
    }
    memset(stack, 0, reference->len[DSDN_WASM_STACK]);
    memcpy(stack, at->bytes[DSDN_WASM_STACK], at->len[DSDN_WASM_STACK]);
    reference->len[DSDN_WASM_STACK] = at->len[DSDN_WASM_STACK];
    reference->pc = at->pc;
    reference->fp = at->fp;
    reference->step = at->step;
    reference->status = at->status;
}

/* One call on all three, with stops at random places.  False: it takes too long. */
static bool call(struct official *fast, struct official *exact, struct dsdn_wasm_image *reference,
                 uint32_t export, uint64_t *random)
{
    uint64_t slots[WASM_PARAMS_MAX], until = 1;
    const struct instance *instance = fast->instances.at[1];
    const struct wasm_type *type = type_of(instance, export);
    operands(instance, type, slots);
    official_begin(fast, &instance->exports[export], slots, type->params);
    official_begin(exact, &exact->instances.at[1]->exports[export], slots, type->params);
    exact->machine.at.room[DSDN_WASM_MEMORY] = DSDN_WASM_MEMORY_MAX;
    exact->machine.at.room[DSDN_WASM_STACK] = DSDN_WASM_STACK_MAX;
    reference_begin(reference, &exact->machine.at);
    while (!reference->status && until < STEPS_MAX) {
        uint64_t number = test_random(random);
        until += 1 + (number >> 40) % (1u << (number & 15));
        (void)wasm_run(&fast->machine, until, false);
        (void)wasm_run(&exact->machine, until, true);
        while (!reference->status && reference->step < until)
            must(dsdn_wasm_step(reference) ? NULL : "the reference cannot");
        bool stack = reference->status != DSDN_WASM_TRAPPED; /* nobody needs it then */
        must(difference(reference, &exact->machine.at, stack));
        must(difference(reference, &fast->machine.at, stack));
    }
    return until < STEPS_MAX;
}

static void compare(const char *path)
{
    uint64_t random = 1;
    struct official *fast = machine(path, false), *exact = machine(path, true);
    if (!fast || !exact) return;
    const struct wasm_module *m = &fast->instances.at[1]->module;
    struct dsdn_wasm_image reference = {0};
    uint8_t roots[3][32] = {0}; /* of all calls before; the end of the last one, and the state that it left */
    char hex[65];
    uint32_t calls = 0;
    for (uint32_t i = 0; i < m->exports.cnt; i++) {
        if (m->exports.at[i].kind != WASM_FUNCTION) continue;
        bool ended = call(fast, exact, &reference, i, &random);
        dsdn_wasm_image_root(&reference, roots[1]);
        struct dsdn_wasm_image left = reference;
        left.status = DSDN_WASM_RUNNING;
        dsdn_wasm_image_root(&left, roots[2]);
        dsdn_tagged("test/roots", roots, sizeof roots, roots[0]);
        if (!ended) break;
        calls++;
    }
    if (reference.bytes[DSDN_WASM_STACK]) reference_free(&reference);
    dsdn_hex_encode(roots[0], 32, hex);
    (void)printf("%s: %u calls agree, %s\n", path, calls, hex);
    official_free(fast);
    official_free(exact);
}

static char letter(uint8_t value)
{
    return "dfji"[value & 3]; /* 7C to 7F: f64, f32, i64, i32 */
}

static void results(const char *path)
{
    static uint64_t slots[DSDN_WASM_STACK_MAX / 8];
    struct official *o = machine(path, false);
    if (!o) return;
    const struct instance *instance = o->instances.at[1];
    (void)printf("module %s\n", path);
    for (uint32_t i = 0, trap = 0; i < instance->module.exports.cnt && trap != DSDN_WASM_TRAP_STACK; i++) {
        if (instance->module.exports.at[i].kind != WASM_FUNCTION) continue;
        const struct wasm_type *type = type_of(instance, i);
        const uint8_t *values = instance->module.values.at + type->values;
        operands(instance, type, slots);
        trap = official_call(o, &instance->exports[i], slots, type->params);
        (void)printf("%u ", i);
        for (uint32_t k = 0; k < type->params; k++) (void)putchar(letter(values[k]));
        (void)putchar(':');
        for (uint32_t k = 0; k < type->results; k++) (void)putchar(letter(values[type->params + k]));
        if (trap) (void)printf(trap == DSDN_WASM_TRAP_STACK ? " stack" : " trap");
        for (uint32_t k = 0; k < type->results && !trap; k++) {
            char of = letter(values[type->params + k]);
            bool nan = (of == 'f' && (slots[k] & INT32_MAX) > 0x7F800000) ||
                       (of == 'd' && (slots[k] & INT64_MAX) > 0x7FF0000000000000);
            (void)(nan ? printf(" nan") : printf(" %" PRIx64, slots[k]));
        }
        (void)putchar('\n');
    }
    official_free(o);
}

int main(int argc, char **argv)
{
    if (argc == 4 && !strcmp(argv[1], "--seed")) {
        uint64_t random = strtoull(argv[2], NULL, 10) * 2 + 1;
        for (unsigned long i = strtoul(argv[3], NULL, 10); i; i--)
            (void)putchar((int)(test_random(&random) >> 56));
        return 0;
    }
    bool only = argc > 1 && !strcmp(argv[1], "--results");
    for (int i = 1 + only; i < argc; i++) only ? results(argv[i]) : compare(argv[i]);
    return 0;
}
