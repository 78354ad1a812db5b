/* library.h: functions of the engine and of the C library that rules may link to.  The linker drops those
 * that they do not use. */
#ifndef DSDN_GUEST_LIBRARY_H
#define DSDN_GUEST_LIBRARY_H

#include "dsdn_guest/host.h"
#include "log/error.h"
#include "log/hash.h"
#include "statemachine/catalogue.h"

#include <stdarg.h>

void dsdn_sha256(const void *bytes, size_t len, uint8_t out[32])
{
    dsdn_host_sha256(bytes, len, out);
}

int dsdn_fail(struct dsdn_error *error, int code, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    if (error) __builtin_vsnprintf(error->message, sizeof error->message, format, arguments);
    va_end(arguments);
    return code;
}

#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wmissing-prototypes"
#pragma clang diagnostic ignored "-Wunused-parameter"

_Noreturn void __assert_fail(const char *condition, const char *file, int line, const char *function)
{
    char text[160] = "assertion failed: ";
    dsdn_guest_abort(strncat(text, condition, sizeof text - strlen(text) - 1));
}

/* snprintf refers to the standard streams, which would make the module import these. */
#define DSDN_NO_STREAMS(name, ...)                                                                           \
    int32_t __imported_wasi_snapshot_preview1_##name(__VA_ARGS__)                                            \
    {                                                                                                        \
        dsdn_guest_abort("rules cannot print");                                                              \
    }
DSDN_NO_STREAMS(fd_close, int32_t fd)
DSDN_NO_STREAMS(fd_seek, int32_t fd, int64_t offset, int32_t whence, int32_t result)
DSDN_NO_STREAMS(fd_write, int32_t fd, int32_t pieces, int32_t cnt, int32_t result)

#pragma clang diagnostic pop

/* It comes last, which keeps the order of the imports, and so the hashes of modules that do not print. */
void dsdn_print(const struct dsdn_context *c, const char *format, ...)
{
    char line[1024];
    va_list arguments;
    (void)c;
    va_start(arguments, format);
    __builtin_vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    size_t len = strlen(line);
    if (len && line[len - 1] != '\n') line[len++] = '\n';
    dsdn_host_output(line, len);
}

#endif
