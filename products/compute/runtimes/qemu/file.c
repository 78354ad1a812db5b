#include "products/compute/runtimes/qemu/file.h"

#include "log/hash.h"
#include "log/io.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>

static const uint8_t magic[8] = {'D', 'S', 'D', 'N', 'M', 'A', 'C', 'H'};

enum {
    VERSION_AT = 8,
    MEMORY_AT = 12,
    RESULT_AT = 16,
    LENGTHS_AT = 48,
    HEAD = LENGTHS_AT + 4 * DSDN_MACHINE_PARTS
};

uint32_t dsdn_machine_fit(uint64_t memory_bytes)
{
    if (memory_bytes <= (uint64_t)DSDN_MACHINE_SMALL_MIB << 20) return DSDN_MACHINE_SMALL_MIB;
    return memory_bytes <= (uint64_t)DSDN_MACHINE_LARGE_MIB << 20 ? DSDN_MACHINE_LARGE_MIB : 0;
}

/* Computes the checksum of the body, and the hash of a file that ends with it, in one pass. */
static void digest(const uint8_t *body, size_t len, uint8_t checksum[32], uint8_t hash[32])
{
    struct dsdn_sha256 whole;
    dsdn_sha256_init(&whole);
    dsdn_sha256_update(&whole, body, len);
    struct dsdn_sha256 so_far = whole;
    dsdn_sha256_final(&so_far, checksum);
    dsdn_sha256_update(&whole, checksum, DSDN_HASH_LEN);
    dsdn_sha256_final(&whole, hash);
}

static bool find_parts(const uint8_t *body, size_t body_len, struct dsdn_view parts[DSDN_MACHINE_PARTS])
{
    size_t at = HEAD;
    for (size_t i = 0; i < DSDN_MACHINE_PARTS; i++) {
        size_t len = dsdn_load32(body + LENGTHS_AT + 4 * i);
        if (len > body_len - at) return false;
        parts[i] = (struct dsdn_view){body + at, len};
        at += len;
    }
    return at == body_len;
}

int dsdn_machine_parse(struct dsdn_view file, struct dsdn_machine *out, struct dsdn_error *error)
{
    struct dsdn_machine_info *info = &out->info;
    if (file.len < HEAD + DSDN_HASH_LEN || memcmp(file.bytes, magic, sizeof magic) != 0)
        return dsdn_fail(error, DSDN_E_FORMAT, "the file is not a machine");
    info->file_bytes = file.len;
    info->version = dsdn_load32(file.bytes + VERSION_AT);
    info->memory_mib = dsdn_load32(file.bytes + MEMORY_AT);
    memcpy(info->known_result, file.bytes + RESULT_AT, sizeof info->known_result);
    if (info->version != DSDN_MACHINE_VERSION)
        return dsdn_fail(error, DSDN_E_FORMAT, "the machine has version %u, but this release runs version %u",
                         info->version, DSDN_MACHINE_VERSION);
    if (info->memory_mib != DSDN_MACHINE_SMALL_MIB && info->memory_mib != DSDN_MACHINE_LARGE_MIB)
        return dsdn_fail(error, DSDN_E_FORMAT, "a machine of %u MiB is not supported", info->memory_mib);

    uint8_t checksum[DSDN_HASH_LEN];
    size_t body_len = file.len - sizeof checksum;
    digest(file.bytes, body_len, checksum, info->hash);
    if (!find_parts(file.bytes, body_len, out->parts) || !dsdn_equal32(checksum, file.bytes + body_len))
        return dsdn_fail(error, DSDN_E_CHECKSUM, "the machine's file is damaged");
    return DSDN_OK;
}

int dsdn_machine_open(const char *path, const uint8_t *hash, struct dsdn_machine **out,
                      struct dsdn_error *error)
{
    size_t len;
    struct dsdn_machine *machine = calloc(1, sizeof *machine);
    *out = NULL;
    if (!machine) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a machine");
    int rc = dsdn_io_read_file(&dsdn_io_system, path, DSDN_MACHINE_FILE_MAX, &machine->file, &len, error);
    if (!rc) rc = dsdn_machine_parse((struct dsdn_view){machine->file, len}, machine, error);
    if (!rc && hash && !dsdn_equal32(hash, machine->info.hash))
        rc = dsdn_fail(error, DSDN_E_CHECKSUM, "the machine does not have the expected hash");
    if (rc) {
        dsdn_error_at(error, path, DSDN_NO_OFFSET);
        dsdn_machine_close(machine);
        return rc;
    }
    *out = machine;
    return DSDN_OK;
}

void dsdn_machine_close(struct dsdn_machine *machine)
{
    if (machine) free(machine->file);
    free(machine);
}

const struct dsdn_machine_info *dsdn_machine_describe(const struct dsdn_machine *machine)
{
    return &machine->info;
}

int dsdn_machine_write(struct dsdn_machine *machine, const char *path, struct dsdn_error *error)
{
    struct dsdn_machine_info *info = &machine->info;
    size_t len = HEAD + DSDN_HASH_LEN, at = HEAD;
    for (size_t i = 0; i < DSDN_MACHINE_PARTS; i++) len += machine->parts[i].len;
    if (len > DSDN_MACHINE_FILE_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the machine takes %zu bytes; the limit is %u", len,
                         DSDN_MACHINE_FILE_MAX);
    uint8_t *file = malloc(len);
    if (!file) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a machine");
    info->version = DSDN_MACHINE_VERSION;
    info->file_bytes = len;
    memcpy(file, magic, sizeof magic);
    dsdn_store32(file + VERSION_AT, info->version);
    dsdn_store32(file + MEMORY_AT, info->memory_mib);
    memcpy(file + RESULT_AT, info->known_result, sizeof info->known_result);
    for (size_t i = 0; i < DSDN_MACHINE_PARTS; i++) {
        dsdn_store32(file + LENGTHS_AT + 4 * i, (uint32_t)machine->parts[i].len);
        memcpy(file + at, machine->parts[i].bytes, machine->parts[i].len);
        at += machine->parts[i].len;
    }
    digest(file, at, file + at, info->hash);
    int rc = dsdn_io_write_file(&dsdn_io_system, path, file, len, error);
    free(file);
    return rc;
}

int dsdn_machine_copy_part(const struct dsdn_machine *machine, enum dsdn_machine_part part, int *fd,
                           struct dsdn_error *error)
{
    *fd = memfd_create("dsdn-machine", MFD_CLOEXEC);
    if (*fd < 0) return dsdn_fail_errno(error, errno, "cannot create a file in memory");
    return dsdn_io_write_at(&dsdn_io_system, *fd, machine->parts[part].bytes, machine->parts[part].len, 0,
                            "a part of the machine", error);
}
