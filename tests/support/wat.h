/* wat.h: modules from text, for tests that CMake gives DSDN_WAT2WASM.  Include cmocka.h first. */
#ifndef DSDN_TESTS_WAT_H
#define DSDN_TESTS_WAT_H

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "log/base.h"

#define WASI_IMPORT(name, type) "(import \"wasi_snapshot_preview1\" \"" name "\" (func $" name " " type "))"

/* Assembles the fields of a module, without validating them.  The bytes are valid until the next call. */
__attribute__((format(printf, 1, 2))) static inline struct dsdn_view wat(const char *format, ...)
{
    static uint8_t bytes[1 << 16];
    char text[8192];
    va_list arguments;
    va_start(arguments, format);
    assert_in_range(vsnprintf(text, sizeof text, format, arguments), 0, sizeof text - 1);
    va_end(arguments);
    assert_int_equal(setenv("WAT", text, 1), 0);
    /* NOLINTNEXTLINE(cert-env33-c): a fixed command */
    FILE *pipe = popen("printf '(module %s)' \"$WAT\" | '" DSDN_WAT2WASM "' - --output=- --no-check --debug-names " DSDN_WAT_FEATURES, "r");
    assert_non_null(pipe);
    size_t len = fread(bytes, 1, sizeof bytes, pipe);
    assert_int_equal(pclose(pipe), 0);
    return (struct dsdn_view){bytes, len};
}

#endif
