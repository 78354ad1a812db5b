#include "products/compute/runtimes/qemu/board.h"

#include "products/compute/runtimes/vm/tool.h"

#include <ctype.h>
#include <stdio.h>
#include <zstd.h>

#define FAMILY "pc-i440fx-"

enum { MINORS = 100, OLDEST = 7 * MINORS + 2 };
enum { LISTING_BYTES_MAX = 64 << 10, QEMU_BYTES = 512 << 20, QEMU_THREADS = 16, QEMU_MS = 120000 };

/* Reads one or two digits.  Returns -1 if there are none. */
static int read_number(const char **text)
{
    int number = -1;
    for (int i = 0; i < 2 && isdigit((unsigned char)**text); i++, ++*text)
        number = (i ? 10 * number : 0) + **text - '0';
    return number;
}

/* Returns 702 for "pc-i440fx-7.2", and 0 for anything but such a name.  It becomes part of QEMU's options. */
static int version_of(const char *name)
{
    if (strncmp(name, FAMILY, strlen(FAMILY)) != 0) return 0;
    name += strlen(FAMILY);
    const int major = read_number(&name);
    if (major < 0 || *name++ != '.') return 0;
    const int minor = read_number(&name);
    return minor < 0 || *name ? 0 : major * MINORS + minor;
}

int dsdn_board_of_snapshot(struct dsdn_view snapshot, char board[DSDN_BOARD_CAP], struct dsdn_error *error)
{
    /* The magic and version of a migration stream, the tag of its first section, and the high bytes of the
     * name's length. */
    static const uint8_t head[] = {'Q', 'E', 'V', 'M', 0, 0, 0, 3, 7, 0, 0, 0};
    uint8_t start[sizeof head + DSDN_BOARD_CAP] = {0};
    ZSTD_inBuffer in = {snapshot.bytes, snapshot.len, 0};
    ZSTD_outBuffer out = {start, sizeof start, 0};
    ZSTD_DCtx *zstd = ZSTD_createDCtx();
    if (!zstd) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a snapshot");
    const bool valid = !ZSTD_isError(ZSTD_decompressStream(zstd, &out, &in)) &&
                       memcmp(start, head, sizeof head) == 0 && start[sizeof head] < DSDN_BOARD_CAP;
    ZSTD_freeDCtx(zstd);
    (void)snprintf(board, DSDN_BOARD_CAP, "%.*s", valid ? start[sizeof head] : 0,
                   (const char *)start + sizeof head + 1);
    return version_of(board) ? DSDN_OK
                             : dsdn_fail(error, DSDN_E_FORMAT,
                                         "the machine's snapshot names no machine type that is supported");
}

int dsdn_board_pick(struct dsdn_view listing, char board[DSDN_BOARD_CAP], struct dsdn_error *error)
{
    int best = 0;
    for (size_t at = 0, len; at < listing.len; at += len + 1) {
        const uint8_t *end = memchr(listing.bytes + at, '\n', listing.len - at);
        char line[256], name[DSDN_BOARD_CAP];
        len = end ? (size_t)(end - listing.bytes) - at : listing.len - at;
        (void)snprintf(line, sizeof line, "%.*s", (int)len, (const char *)listing.bytes + at);
        (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(line, " "), line);
        const int version = strstr(line, "(deprecated)") ? 0 : version_of(name);
        if (version < OLDEST || (best && version > best)) continue;
        best = version;
        memcpy(board, name, sizeof name);
    }
    return best ? DSDN_OK
                : dsdn_fail(error, DSDN_E_NOT_FOUND,
                            "the installed QEMU has no machine type " FAMILY "7.2 or later");
}

int dsdn_board_for_snapshot(const char *qemu, char board[DSDN_BOARD_CAP], struct dsdn_error *error)
{
    const struct dsdn_vm_tool tool = {.arguments = (const char *[]){qemu, "-M", "help", NULL}};
    const struct dsdn_vm_options options = {.tool = &tool,
                                            .memory_bytes = QEMU_BYTES,
                                            .disk_bytes = LISTING_BYTES_MAX,
                                            .output_bytes_max = LISTING_BYTES_MAX,
                                            .processes = QEMU_THREADS,
                                            .processors = 1,
                                            .deadline_ms = QEMU_MS};
    struct dsdn_vm *vm = NULL;
    struct dsdn_vm_result result;
    int rc = dsdn_vm_start(&options, &vm, error);
    if (!rc) rc = dsdn_vm_wait(vm, &result, error);
    if (!rc && (result.status != DSDN_VM_RETURNED || result.code))
        rc = dsdn_fail(error, DSDN_E_IO, "QEMU could not list its machine types: %.*s", (int)result.log.len,
                       (const char *)result.log.bytes);
    if (!rc) rc = dsdn_board_pick(result.output, board, error);
    dsdn_vm_end(vm);
    return rc;
}
