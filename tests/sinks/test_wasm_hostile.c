/* Modules that want to hurt who loads or runs them: each is refused by name, or ends. */
#include <sys/resource.h>

#include "tests/support/wasm_run.h"

/* A module is written from the front; sections and bodies are closed when their length is known. */
struct text {
    uint8_t *bytes;
    size_t len;
};
#define ROOM (65u << 20)

static void put(struct text *t, const char *bytes, size_t len)
{
    assert_true(t->len + len <= ROOM);
    memcpy(t->bytes + t->len, bytes, len);
    t->len += len;
}
#define PUT(t, literal) put(t, literal, sizeof(literal) - 1)

static void number(struct text *t, uint64_t v)
{
    do {
        char byte = (char)((v & 0x7F) | (v > 0x7F ? 0x80 : 0));
        put(t, &byte, 1);
        v >>= 7;
    } while (v);
}

/* Puts the length, always five bytes, before what came since `at`. */
static void close(struct text *t, size_t at)
{
    uint32_t len = (uint32_t)(t->len - at);
    assert_true(t->len + 5 <= ROOM);
    memmove(t->bytes + at + 5, t->bytes + at, len);
    for (int i = 0; i < 5; i++)
        t->bytes[at + (size_t)i] = (uint8_t)((len >> (7 * i) & 0x7F) | (i < 4 ? 0x80 : 0));
    t->len += 5;
}

/* One function, dsdn_run, of `turns` times the instructions; what a module has besides comes in `before`
 * (sections 1 to 9). */
static struct text module(const char *before, size_t before_len, uint64_t locals, const char *first,
                          size_t first_len, const char *again, size_t again_len, uint32_t turns,
                          const char *last, size_t last_len)
{
    struct text t = {.bytes = malloc(ROOM)};
    assert_non_null(t.bytes);
    PUT(&t, "\0asm\1\0\0\0");
    put(&t, before, before_len);
    PUT(&t, "\12");
    size_t section = t.len;
    PUT(&t, "\1");
    size_t body = t.len;
    PUT(&t, "\1");
    number(&t, locals);
    PUT(&t, "\x7F");
    put(&t, first, first_len);
    for (uint32_t i = 0; i < turns; i++) put(&t, again, again_len);
    put(&t, last, last_len);
    close(&t, body);
    close(&t, section);
    return t;
}
#define L(literal) literal, sizeof(literal) - 1
/* () -> i32; the function; a memory of two pages; its export */
#define RUN                                                                                                  \
    "\1\5\1\x60\0\1\x7F"                                                                                     \
    "\3\2\1\0"                                                                                               \
    "\5\3\1\0\2"                                                                                             \
    "\7\14\1\10dsdn_run\0\0"

/* A module of exactly `size` bytes that returns the last byte of a passive data segment, which is 42. */
static struct text of_size(size_t size)
{
    struct text code = {.bytes = malloc(ROOM)};
    const size_t data = DSDN_WASM_MODULE_SMALL - 4096;
    assert_non_null(code.bytes);
    PUT(&code, "\x41\0\x41");
    number(&code, data - 1);
    PUT(&code, "\x41\1\xFC\10\0\0\x41\0\x2D\0\0");
    struct text t = module(L(RUN "\14\1\1"), 0, (const char *)code.bytes, code.len, L(""), 0, L("\13"));
    free(code.bytes);
    PUT(&t, "\13");
    size_t section = t.len;
    PUT(&t, "\1\1");
    number(&t, data);
    memset(t.bytes + t.len, 42, data);
    t.len += data;
    close(&t, section);
    PUT(&t, "\0");
    section = t.len;
    memset(t.bytes + t.len, 0, size - 5 - t.len); /* a custom section without a name */
    t.len = size - 5;
    close(&t, section);
    return t;
}

static void refused(struct text t, int code, const char *what)
{
    struct dsdn_wasm_program *program;
    struct dsdn_error error = DSDN_ERROR_INIT;
    int rc = dsdn_wasm_load(t.bytes, t.len, &program, &error);
    if (rc != code || !strstr(error.message, what)) fail_msg("%d: %s", rc, error.message);
    free(t.bytes);
}

static void too_large(void **state)
{
    (void)state;
    refused(module(L(RUN), 0, L(""), L("\2\x40"), 1000000, L("\0\13")), DSDN_E_TOO_LARGE,
            "nested blocks");
    refused(module(L(RUN), 0, L("\0"), L("\2\x40"), 1000000, L("\13")), DSDN_E_TOO_LARGE,
            "nested blocks");
    refused(module(L(RUN), INT32_MAX, L(""), L(""), 0, L("\0\13")), DSDN_E_TOO_LARGE, "locals");
    refused(module(L(RUN), 0, L(""), L("\x41\0"), 1025, L("\0\13")), DSDN_E_TOO_LARGE, "operands");
    refused(module(L(RUN), 0, L("\x41\0\x41\0\16\x81\x80\4"), L("\0"), 65538, L("\0\13")), DSDN_E_TOO_LARGE,
            "br_table");
    refused(module(L("\1\5\1\x60\0\1\x7F\3\2\1\0\5\4\1\0\x80\x40\7\14\1\10dsdn_run\0\0"), 0, L(""), L(""), 0,
                   L("\0\13")),
            DSDN_E_TOO_LARGE, "pages");
    refused(module(L("\1\5\1\x60\0\1\x7F\3\2\1\0\4\11\1\x70\0\xFF\xFF\xFF\xFF\xF\7\14\1\10dsdn_run\0\0"), 0,
                   L(""), L(""), 0, L("\0\13")),
            DSDN_E_TOO_LARGE, "entries");
    refused(of_size(DSDN_WASM_MODULE_MAX + 1), DSDN_E_TOO_LARGE, "bytes");
}

/* Unreachable calls of a function with 64 results.  The type checker would keep 512 bytes for each. */
static void dead_code_has_a_bounded_stack(void **state)
{
    (void)state;
    struct text before = {.bytes = malloc(ROOM)};
    assert_non_null(before.bytes);
    PUT(&before, "\1\x48\2\x60\0\1\x7F\x60\0\x40");
    for (int i = 0; i < 64; i++) PUT(&before, "\x7F");
    PUT(&before, "\2\7\1\1a\1b\0\1\3\2\1\0");
    refused(module((const char *)before.bytes, before.len, 0, L("\0"), L("\x10\0"), 2000000, L("\0\13")), DSDN_E_TOO_LARGE,
            "unreachable code");
    free(before.bytes);
}

/* Earlier releases ran such a module, and a node that upgrades must still be able to defend the result. */
static void a_disputed_module_loads_as_before(void **state)
{
    (void)state;
    struct dsdn_wasm_program *p;
    struct text t = {.bytes = malloc(ROOM)};
    assert_non_null(t.bytes);
    PUT(&t, "\0asm\1\0\0\0\1\x48\2\x60\0\1\x7F\x60\0\x40");
    for (int i = 0; i < 64; i++) PUT(&t, "\x7F");
    PUT(&t, "\3\3\2\0\1\5\3\1\0\2\7\14\1\10dsdn_run\0\0\12");
    size_t section = t.len;
    PUT(&t, "\2");
    size_t body = t.len;
    PUT(&t, "\0\0");
    for (int i = 0; i < (1 << 16) + 1; i++) PUT(&t, "\x10\1");
    PUT(&t, "\0\13");
    close(&t, body);
    PUT(&t, "\3\0\0\13");
    close(&t, section);
    assert_int_equal(dsdn_wasm_reload(t.bytes, t.len, &p, NULL), 0);
    dsdn_wasm_unload(p);
    refused(t, DSDN_E_TOO_LARGE, "unreachable code");
}

/* A reference takes one byte of the module and eight of area CONST, which the judge limits. */
static void segments_fit_the_machine(void **state)
{
    (void)state;
    enum { REFERENCES = (4 << 20) + 1 };
    struct text before = {.bytes = calloc(1, ROOM)};
    assert_non_null(before.bytes);
    PUT(&before, RUN "\11");
    size_t section = before.len;
    PUT(&before, "\1\1\0");
    number(&before, REFERENCES);
    before.len += REFERENCES;
    close(&before, section);
    refused(module((const char *)before.bytes, before.len, 0, L(""), L(""), 0, L("\0\13")), DSDN_E_TOO_LARGE, "segments take");
    free(before.bytes);
}

static void expect_limit(struct text t, bool over, const char *what)
{
    struct dsdn_wasm_program *program;
    struct dsdn_error error = DSDN_ERROR_INIT;
    int rc = dsdn_wasm_load(t.bytes, t.len, &program, &error);
    if ((rc == DSDN_E_TOO_LARGE) != over || (over && !strstr(error.message, what)))
        fail_msg("%s: %d, %s", what, rc, error.message);
    dsdn_wasm_unload(program);
    free(t.bytes);
}

/* A limit is checked while the module is read, so the rest of the module can be left out. */
static void limits_are_exact(void **state)
{
    static const struct {
        const char *what, *before;
        size_t before_len;
        const char *head; /* of the section, before the count */
        size_t head_len;
        const char *item;
        size_t item_len, most;
    } cases[] = {{"types", L("\1"), L(""), L("\x60\0\0"), 10000},
                 {"parameters", L("\1"), L("\1\x60"), L("\x7F"), 1000},
                 {"results", L("\1"), L("\1\x60\0"), L("\x7F"), 64},
                 {"functions", L("\1\4\1\x60\0\0\3"), L(""), L("\0"), 100000},
                 {"globals", L("\6"), L(""), L("\x7F\0\x41\0\13"), 1 << 18},
                 {"tables", L("\4"), L(""), L("\x70\0\0"), 1 << 18},
                 {"data segments", L("\13"), L(""), L("\1\0"), 1 << 18},
                 {"element segments", L("\11"), L(""), L("\1\0\0"), 1 << 18},
                 {"entries", L("\4"), L("\1\x70\0"), L(""), 65536},
                 {"pages", L("\5"), L("\1\0"), L(""), 4096}};
    (void)state;
    for (uint32_t over = 0; over < 2; over++) {
        for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
            struct text t = {.bytes = malloc(1 << 21)};
            PUT(&t, "\0asm\1\0\0\0");
            put(&t, cases[i].before, cases[i].before_len);
            size_t section = t.len;
            put(&t, cases[i].head, cases[i].head_len);
            number(&t, cases[i].most + over);
            for (size_t k = 0; k < cases[i].most + over; k++) put(&t, cases[i].item, cases[i].item_len);
            PUT(&t, "\0");
            close(&t, section);
            expect_limit(t, over, cases[i].what);
        }
        expect_limit(module(L(RUN), 4096 + over, L(""), L(""), 0, L("\0\13")), over, "locals");
        expect_limit(module(L(RUN), 0, L(""), L("\x41\0"), 1024 + over, L("\0\13")), over, "operands");
        expect_limit(module(L(RUN), 0, L(""), L("\2\x40"), 16384 + over, L("\0\13")), over, "nested blocks");
    }
}

static void expect_large(struct text t, bool large)
{
    struct dsdn_wasm_program *program;
    assert_int_equal(dsdn_wasm_load_small(t.bytes, t.len, &program, NULL), large ? DSDN_E_TOO_LARGE : DSDN_OK);
    if (large) assert_int_equal(dsdn_wasm_load(t.bytes, t.len, &program, NULL), 0);
    assert_int_equal(dsdn_wasm_is_large(program), large);
    dsdn_wasm_unload(program);
    free(t.bytes);
}

/* Whatever an earlier release accepted must stay small, or its hash would change. */
static void a_module_is_large_just_past_the_earlier_limits(void **state)
{
    enum { OTHER_CELLS = 6 };
    (void)state;
    for (uint32_t over = 0; over < 2; over++) {
        expect_large(of_size(DSDN_WASM_MODULE_SMALL + over), over);
        expect_large(module(L(RUN), 0, L("\x41\0"), L("\x67"), (1u << 22) - OTHER_CELLS + over, L("\13")), over);
    }
}

static void malformed(void **state)
{
    (void)state;
    refused(module(L(RUN), 0, L(""), L(""), 0, L("\13")), DSDN_E_MALFORMED, "type mismatch");
    refused(module(L(RUN), 0, L("\0\13"), L("\0"), 1, L("\13")), DSDN_E_MALFORMED, "end");
    refused(module(L(RUN), 0, L("\x41\0\16\xFF\xFF\xFF\xFF\xF"), L(""), 0, L("\13")), DSDN_E_MALFORMED,
            "br_table");
    refused(module(L("\1\5\1\x60\0\1\x7F\2\7\1\1a\1b\0\0\3\2\1\0\7\14\1\10dsdn_run\0\1"), 0, L("\0"), L(""),
                   0, L("\13")),
            DSDN_E_FORMAT, "a.b");
    refused(module(L("\1\5\1\x60\0\1\x7F\3\2\1\0"), 0, L("\0"), L(""), 0, L("\13")), DSDN_E_FORMAT,
            "dsdn_run");
}

/* ---- what loads, and then runs ---- */

static struct dsdn_wasm_image ends(struct text t, uint64_t steps_max, bool trace)
{
    struct dsdn_wasm_program *program;
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (dsdn_wasm_load(t.bytes, t.len, &program, &error)) fail_msg("%s", error.message);
    struct dsdn_wasm_run *run =
        begin(program, (struct dsdn_wasm_options){.steps_max = steps_max, .trace = trace, .beside = trace});
    struct dsdn_wasm_image end = at_step(run, UINT64_MAX);
    dsdn_wasm_end(run);
    dsdn_wasm_unload(program);
    free(t.bytes);
    return end;
}

static void runs_on(void **state)
{
    (void)state;
    /* calls itself, without end, and with as many locals as there may be */
    struct dsdn_wasm_image end = ends(module(L(RUN), 0, L("\x10\0"), L(""), 0, L("\13")), 1 << 30, false);
    assert_int_equal(end.status, DSDN_WASM_TRAPPED);
    assert_int_equal(end.code, DSDN_WASM_TRAP_STACK);
    end = ends(module(L(RUN), 4096, L("\x10\0"), L(""), 0, L("\13")), 1 << 30, false);
    assert_int_equal(end.code, DSDN_WASM_TRAP_STACK);
    /* goes round in a circle */
    end = ends(module(L(RUN), 0, L("\3\x40\14\0\13\0"), L(""), 0, L("\13")), 100000000, true);
    assert_int_equal(end.status, DSDN_WASM_USED_UP);
    assert_int_equal(end.step, 100000001);
    /* writes 64 MiB again and again: 2^20 steps each time */
    end = ends(module(L(RUN), 0,
                      L("\x41\xFE\7\x40\0\x1A\3\x40\x41\0\x41\1\x41\x80\x80\x80\x20\xFC\13\0\14\0\13\0"),
                      L(""), 0, L("\13")),
               1 << 25, true);
    assert_int_equal(end.status, DSDN_WASM_USED_UP);
    /* a line of four million cells, and each stop in it is exact */
    end = ends(module(L(RUN), 1, L("\3\x40"), L("\x20\0\x1A"), 1390000, L("\14\0\13\0\13")), 3000001, false);
    assert_int_equal(end.step, 3000002);
    /* a table as large as may be, whose branches all take values down */
    end = ends(module(L(RUN), 0, L("\2\x7F\x41\1\x41\2\x41\3\x41\4\x41\xFF\xFF\3\16\x80\x80\4"), L("\0"),
                      65536, L("\0\13\13")),
               1000, false);
    assert_int_equal(end.status, DSDN_WASM_RETURNED);
    assert_int_equal(end.code, 4);
}

static void the_largest_module_runs(void **state)
{
    (void)state;
    struct dsdn_wasm_image end = ends(of_size(DSDN_WASM_MODULE_MAX), 1000, true);
    assert_int_equal(end.status, DSDN_WASM_RETURNED);
    assert_int_equal(end.code, 42);
}

/* All the above, one after the other, in this process. */
static void memory(void **state)
{
    (void)state;
    struct rusage used;
    assert_int_equal(getrusage(RUSAGE_SELF, &used), 0);
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__) &&                                       \
    !defined(__clang__) /* which keep more than there is */
    assert_true(used.ru_maxrss < 300 << 10);
#endif
}

/* It calls itself once, with frames of more than two pages, and writes locals before and after. */
static void the_root_follows_a_stack_of_several_pages(void **state)
{
    (void)state;
    struct text t =
        module(L(RUN), 1100, L("\x41\7\x21\xCB\10"),
               L("\x41\0\x28\0\0\x45\4\x40\x41\0\x41\1\x36\0\0\x10\0\x1A\13"), 1, L("\x41\5\x21\0\x41\0\13"));
    struct dsdn_wasm_program *program;
    assert_int_equal(dsdn_wasm_load(t.bytes, t.len, &program, NULL), DSDN_OK);
    for (uint64_t stride = 1; stride <= 4; stride++) {
        struct dsdn_wasm_run *run = begin(program, (struct dsdn_wasm_options){.exactly = stride % 2});
        struct dsdn_wasm_image at = at_step(run, 0), reference = reference_of(&at);
        for (at = at_step(run, 30); !at.status; at = at_step(run, at.step + stride)) {
            uint8_t root[32], expected[32];
            while (reference.step < at.step) assert_true(dsdn_wasm_step(&reference));
            dsdn_wasm_image_root(&reference, expected);
            assert_int_equal(dsdn_wasm_state_now(run, root, NULL), DSDN_OK);
            assert_memory_equal(root, expected, 32);
        }
        assert_true(at.status == DSDN_WASM_RETURNED && at.step > 50);
        reference_free(&reference);
        dsdn_wasm_end(run);
    }
    dsdn_wasm_unload(program);
    free(t.bytes);
}

/* Type 1 has so many parameters and results, and an unreachable block uses it. */
static struct text with_block_type(uint32_t params, uint32_t results)
{
    uint8_t bytes[2048];
    struct text head = {.bytes = bytes};
    PUT(&head, "\1\2\x60\0\1\x7F\x60");
    for (int list = 0; list < 2; list++) {
        number(&head, list ? results : params);
        for (uint32_t i = 0; i < (list ? results : params); i++) PUT(&head, "\x7F");
    }
    close(&head, 1);
    PUT(&head, "\3\2\1\0\7\14\1\10dsdn_run\0\0");
    return module((const char *)bytes, head.len, 0, L("\0\2\1\0\13"), L(""), 0, L("\0\13"));
}

static void types_and_blocks_have_bounded_lists(void **state)
{
    (void)state;
    struct text t = with_block_type(64, 64);
    struct dsdn_wasm_program *program;
    assert_int_equal(dsdn_wasm_load(t.bytes, t.len, &program, NULL), DSDN_OK);
    dsdn_wasm_unload(program);
    free(t.bytes);
    refused(with_block_type(65, 0), DSDN_E_TOO_LARGE, "parameters of a block");
    refused(with_block_type(1100, 0), DSDN_E_TOO_LARGE, "parameters of a function");
    refused(with_block_type(1000, 65), DSDN_E_TOO_LARGE, "results of a function");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(too_large),
                                       cmocka_unit_test(malformed), cmocka_unit_test(a_module_is_large_just_past_the_earlier_limits),
                                       cmocka_unit_test(limits_are_exact),
                                       cmocka_unit_test(dead_code_has_a_bounded_stack),
                                       cmocka_unit_test(a_disputed_module_loads_as_before),
                                       cmocka_unit_test(segments_fit_the_machine),
                                       cmocka_unit_test(the_largest_module_runs),
                                       cmocka_unit_test(runs_on),
                                       cmocka_unit_test(memory),
                                       cmocka_unit_test(the_root_follows_a_stack_of_several_pages),
                                       cmocka_unit_test(types_and_blocks_have_bounded_lists)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
