/* Links programs with the adapter tests/wasm/link_probe.wat and runs them: link-compare CASES FILE.wasm...
 * Prints a line for each file and each value of `pick` below CASES, which link.mjs compares with V8's run of the
 * program itself: how it ended, and the hashes of its output and of its memory.  Fails if the reserve has changed. */
#include "log/hash.h"
#include "products/compute/wasi/link.h"
#include "tests/support/wasm_run.h"

enum { STEPS_MAX = 20000000, PROBE_BYTES = 16 };

static void must(bool ok, const char *path, const char *why)
{
    if (ok) return;
    (void)fprintf(stderr, "%s: %s\n", path, why);
    exit(1);
}

static void print_end(const struct dsdn_wasm_image *end)
{
    /* By the codes of docs/formats/wasm.md.  V8 does not tell an empty entry from one of another type. */
    static const char *const traps[] = {"",       "unreachable", "arithmetic", "arithmetic", "arithmetic",
                                        "memory", "table",       "call",       "call",       "limit"};
    if (end->status == DSDN_WASM_RETURNED)
        (void)printf("exit-%u", end->code);
    else
        (void)printf("%s", end->status == DSDN_WASM_TRAPPED ? traps[end->code] : "limit");
}

static void print_hash(const uint8_t *bytes, size_t len)
{
    uint8_t hash[32];
    char hex[65];
    dsdn_sha256(bytes, len, hash);
    dsdn_hex_encode(hash, 32, hex);
    (void)printf(" %.16s", hex);
}

static void run_case(const char *path, const struct dsdn_wasm_program *program, uint32_t reserve, uint32_t pick)
{
    uint8_t input[4];
    dsdn_store32(input, pick);
    struct dsdn_wasm_run *run =
        begin(program, (struct dsdn_wasm_options){.input = input, .input_len = 4, .steps_max = STEPS_MAX});
    struct dsdn_wasm_image end = at_step(run, UINT64_MAX);
    const uint8_t *memory = end.bytes[DSDN_WASM_MEMORY], *rest = memory + PROBE_BYTES;
    must(!memcmp(memory + 12, "mark", 4) && !rest[0] && !memcmp(rest, rest + 1, reserve - PROBE_BYTES - 1), path,
         "the reserve has changed");
    print_end(&end);
    print_hash(end.bytes[DSDN_WASM_OUTPUT], end.len[DSDN_WASM_OUTPUT]);
    print_hash(memory + reserve, end.len[DSDN_WASM_MEMORY] - reserve);
    (void)printf("\n");
    dsdn_wasm_end(run);
}

int main(int argc, char **argv)
{
    struct dsdn_view adapter;
    uint8_t *probe = file_bytes(DSDN_WASM_FILES "/link_probe.wasm", &adapter.len);
    adapter.bytes = probe;
    for (int i = 2; i < argc; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        struct dsdn_wasi_linked linked;
        struct dsdn_wasm_program *program;
        size_t len;
        uint8_t *bytes = file_bytes(argv[i], &len);
        uint32_t reserve = i % 8 ? 65536u * (uint32_t)(i % 8) : DSDN_WASI_RESERVE_DEFAULT;
        must(!dsdn_wasi_link_with((struct dsdn_view){bytes, len}, adapter, reserve, &linked, &error), argv[i], error.message);
        must(!dsdn_wasm_load(linked.module, linked.len, &program, &error), argv[i], error.message);
        for (uint32_t pick = 0; pick < strtoul(argv[1], NULL, 10); pick++) run_case(argv[i], program, reserve, pick);
        dsdn_wasm_unload(program);
        dsdn_wasi_linked_free(&linked);
        free(bytes);
    }
    free(probe);
    return 0;
}
