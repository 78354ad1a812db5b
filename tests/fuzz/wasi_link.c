/* The WASI linker.  Input: a module.  It is refused with a message, or linked; the result loads, unless it has grown past a
 * limit, and a second attempt gives the same bytes. */
#include "tests/fuzz/fuzz.h"

#include "products/compute/wasi/link.h"
#include "sinks/wasm/wasm.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dsdn_wasi_linked linked, again;
    struct dsdn_wasm_program *program;
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t *copy = fuzz_copy(data, size); /* so that a read beyond it is seen */
    struct dsdn_view module = {copy, size};
    bool copied = dsdn_wasi_wanted(module) && dsdn_wasi_is_linked(module);
    int rc = dsdn_wasi_link(module, 0, &linked, &error);
    CHECK(!rc || (error.message[0] && !linked.module));
    if (!rc && !copied) {
        CHECK(dsdn_wasi_link(module, 0, &again, NULL) == 0);
        CHECK(again.len == linked.len && memcmp(again.module, linked.module, linked.len) == 0);
        dsdn_wasi_linked_free(&again);
        rc = dsdn_wasm_load(linked.module, linked.len, &program, NULL);
        CHECK(rc == 0 || rc == DSDN_E_TOO_LARGE);
        dsdn_wasm_unload(program);
    }
    dsdn_wasi_linked_free(&linked);
    free(copy);
    return 0;
}
