#include "products/compute/runtimes/vm/image.h"

#include "products/compute/runtimes/vm.h"

#include <elf.h>
#include <stdio.h>

enum { BLOCK = 512 };

/* Where the fields of a header stand. */
enum { NAME = 0, MODE = 100, SIZE = 124, SUM = 148, TYPE = 156, TARGET = 157, MAGIC = 257, PREFIX = 345 };

static bool is_binary(struct dsdn_view image)
{
    return image.len >= 64 && memcmp(image.bytes, "\177ELF", 4) == 0;
}

/* Octal digits, then a space or a zero. */
static bool number(const uint8_t *field, size_t len, uint64_t *out)
{
    size_t i = 0;
    *out = 0;
    for (; i < len && field[i] >= '0' && field[i] <= '7'; i++) *out = *out * 8 + (uint64_t)(field[i] - '0');
    return i > 0 && (i == len || field[i] == ' ' || field[i] == 0);
}

static bool sum_is_right(const uint8_t *head)
{
    uint64_t said, sum = 8 * ' '; /* the sum's own field counts as spaces */
    for (int i = 0; i < BLOCK; i++)
        if (i < SUM || i >= SUM + 8) sum += head[i];
    return number(head + SUM, 8, &said) && said == sum;
}

/* Fields are as long as they can be, or end with a zero. */
static size_t copy(char *out, const uint8_t *field, size_t len)
{
    len = strnlen((const char *)field, len);
    memcpy(out, field, len);
    out[len] = 0;
    return len;
}

/* Takes "./" from the front and "/" from the end, as tar writes them.  False: it leads out, or could be written in a plainer way. */
static bool tidy(char *path)
{
    size_t len = strlen(path);
    size_t skip = strncmp(path, "./", 2) == 0 ? 2 : 0;
    while (len > skip && path[len - 1] == '/') path[--len] = 0;
    memmove(path, path + skip, len - skip + 1);
    if (skip && !path[0]) return true; /* the root */
    for (const char *part = path;; part++) {
        size_t n = strcspn(part, "/");
        if (n == 0 || (n == 1 && part[0] == '.') || (n == 2 && part[0] == '.' && part[1] == '.')) return false;
        part += n;
        if (!*part) return true;
    }
}

static int read_entry(struct dsdn_view image, size_t *at, struct dsdn_vm_entry *out, struct dsdn_error *error)
{
    const uint8_t *head = image.bytes + *at;
    uint64_t mode, size;
    out->kind = DSDN_VM_LAST;
    if (image.len - *at < BLOCK) return dsdn_fail(error, DSDN_E_MALFORMED, "the archive ends within a header, at %zu", *at);
    if (head[0] == 0) return DSDN_OK;
    if (memcmp(head + MAGIC, "ustar", 6) != 0)
        return dsdn_fail(error, DSDN_E_FORMAT, "the archive is not of the form that `tar --format=ustar` writes, at %zu", *at);
    if (!sum_is_right(head) || !number(head + MODE, 8, &mode) || !number(head + SIZE, 12, &size))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the archive has a damaged header at %zu", *at);

    size_t len = copy(out->path, head + PREFIX, 155);
    if (len) out->path[len++] = '/';
    copy(out->path + len, head + NAME, 100);
    copy(out->target, head + TARGET, 100);
    if (!tidy(out->path))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the archive has a path that escapes its root or has an empty "
                                                  "component, at %zu", *at);
    switch (head[TYPE]) {
    case 0:
    case '0': out->kind = DSDN_VM_FILE; break;
    case '2': out->kind = DSDN_VM_LINK; break;
    case '5': out->kind = DSDN_VM_FOLDER; break;
    default:
        return dsdn_fail(error, DSDN_E_FORMAT,
                         "the archive has an entry that is not a file, folder or symbolic link, at %zu (for hard links "
                         "use `tar --hard-dereference`)",
                         *at);
    }
    if (out->kind != DSDN_VM_FILE) size = 0;
    if (size > image.len - *at - BLOCK) return dsdn_fail(error, DSDN_E_MALFORMED, "the archive ends within the file at %zu", *at);
    out->executable = mode & 0100;
    out->bytes = (struct dsdn_view){head + BLOCK, (size_t)size};
    *at += BLOCK + (size_t)size;
    *at += (BLOCK - *at % BLOCK) % BLOCK;
    if (*at > image.len) *at = image.len;
    return DSDN_OK;
}

int dsdn_vm_next(struct dsdn_view image, size_t *at, struct dsdn_vm_entry *out, struct dsdn_error *error)
{
    out->kind = DSDN_VM_LAST;
    if (!is_binary(image)) {
        int rc;
        do rc = read_entry(image, at, out, error);
        while (!rc && out->kind != DSDN_VM_LAST && !out->path[0]); /* the root is there already */
        return rc;
    }
    if (*at == 0) {
        *out = (struct dsdn_vm_entry){.kind = DSDN_VM_FILE, .path = "main", .executable = true, .bytes = image};
        *at = image.len;
    }
    return DSDN_OK;
}

/* Such a binary needs files that are not there.  Of a damaged one the kernel says so. */
static bool wants_loader(struct dsdn_view image)
{
    enum { CLASS = 4, HEADERS = 32, SIZE_OF_ONE = 54, CNT = 56, INTERPRETER = 3 };
    if (!is_binary(image) || image.bytes[CLASS] != 2) return false;
    uint64_t at = dsdn_load64(image.bytes + HEADERS);
    uint32_t size = dsdn_load16(image.bytes + SIZE_OF_ONE), cnt = dsdn_load16(image.bytes + CNT);
    for (; cnt && at <= image.len - 4; cnt--, at += size)
        if (dsdn_load32(image.bytes + at) == INTERPRETER) return true;
    return false;
}

bool dsdn_vm_is_go(struct dsdn_view image)
{
    static const char marker[] = "\xff Go buildinf:\x08"; /* the Go linker aligns it to 16 bytes */
    struct dsdn_vm_entry entry;
    size_t at = 0;
    while (!dsdn_vm_next(image, &at, &entry, NULL) && entry.kind != DSDN_VM_LAST) {
        if (strcmp(entry.path, "main") != 0 || !is_binary(entry.bytes)) continue;
        for (size_t i = 0; i + 16 <= entry.bytes.len; i += 16)
            if (memcmp(entry.bytes.bytes + i, marker, sizeof marker - 1) == 0) return true;
    }
    return false;
}

bool dsdn_vm_is_built_for(struct dsdn_view image, uint16_t machine)
{
    enum { MACHINE = 18 };
    struct dsdn_vm_entry entry;
    size_t at = 0;
    bool any = false, fitting = false;
    while (!dsdn_vm_next(image, &at, &entry, NULL) && entry.kind != DSDN_VM_LAST) {
        if (!entry.executable || !is_binary(entry.bytes)) continue;
        bool fits = entry.bytes.bytes[EI_CLASS] == ELFCLASS64 && dsdn_load16(entry.bytes.bytes + MACHINE) == machine;
        if (strcmp(entry.path, "main") == 0) return fits;
        any = true;
        fitting |= fits;
    }
    return fitting || !any;
}

int dsdn_vm_check(struct dsdn_view image, struct dsdn_error *error)
{
    struct dsdn_vm_entry entry;
    size_t at = 0;
    bool runs = false;
    if (image.len > DSDN_VM_IMAGE_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the image is %zu bytes; the limit is %u", image.len, DSDN_VM_IMAGE_MAX);
    if (image.len < BLOCK) return dsdn_fail(error, DSDN_E_FORMAT, "the image is neither a binary nor an archive");
    if (wants_loader(image)) return dsdn_fail(error, DSDN_E_FORMAT, "the binary is not static: link it with -static, or make an archive");
    for (uint32_t cnt = 0;; cnt++) {
        int rc = dsdn_vm_next(image, &at, &entry, error);
        if (rc) return rc;
        if (entry.kind == DSDN_VM_LAST) break;
        if (cnt == DSDN_VM_ENTRIES_MAX)
            return dsdn_fail(error, DSDN_E_TOO_LARGE, "the archive has more than %u entries", DSDN_VM_ENTRIES_MAX);
        if (strcmp(entry.path, "main") == 0) runs = entry.kind == DSDN_VM_LINK || (entry.kind == DSDN_VM_FILE && entry.executable);
    }
    return runs ? DSDN_OK : dsdn_fail(error, DSDN_E_FORMAT, "the archive has no program /main that can be executed");
}
