#include "products/compute/runtimes/qemu/initrd.h"

#include "products/compute/guest/machine.h"
#include "log/io.h"
#include "products/compute/runtimes/qemu/machine.h"

#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

/* In the order of loading.  A kernel may have any of them built in; if one is really missing, the probe
 * fails. */
static const char *const modules[] = {
    "drivers/nvdimm/libnvdimm",
    "drivers/nvdimm/nd_e820",
    "drivers/nvdimm/nd_btt",
    "drivers/nvdimm/nd_pmem",
    "lib/libcrc32c",
    "fs/erofs/erofs",
    "fs/overlayfs/overlay",
    "drivers/virtio/virtio",
    "drivers/virtio/virtio_ring",
    "drivers/virtio/virtio_pci_modern_dev",
    "drivers/virtio/virtio_pci_legacy_dev",
    "drivers/virtio/virtio_pci",
    "drivers/char/virtio_console",
    "drivers/block/virtio_blk",
    "fs/fuse/fuse",
};

/* Finds the first match of `pattern` below a folder, whose own name is taken literally. */
static bool find(const char *folder, const char *pattern, char path[PATH_MAX])
{
    char full[3 * PATH_MAX];
    size_t len = 0;
    for (size_t i = 0; i < PATH_MAX && folder[i]; i++) {
        if (strchr("\\*?[]{}", folder[i])) full[len++] = '\\';
        full[len++] = folder[i];
    }
    snprintf(full + len, sizeof full - len, "/%s", pattern);
    glob_t matches = {0};
    bool found = glob(full, GLOB_BRACE, NULL, &matches) == 0;
    if (found) snprintf(path, PATH_MAX, "%s", matches.gl_pathv[0]);
    globfree(&matches);
    return found;
}

int dsdn_machine_read_kernel(const char *package, uint8_t **bytes, size_t *len, struct dsdn_error *error)
{
    char path[PATH_MAX];
    if (!find(package, "boot/vmlinuz-*", path))
        return dsdn_fail(error, DSDN_E_NOT_FOUND,
                         "%s is not an unpacked kernel package: it has no boot/vmlinuz-*", package);
    return dsdn_io_read_file(&dsdn_io_system, path, DSDN_MACHINE_FILE_MAX, bytes, len, error);
}

static bool write_padded(FILE *archive, const void *bytes, size_t len)
{
    if (fwrite(bytes, 1, len, archive) != len) return false;
    size_t padding = (size_t)-ftell(archive) % 4;
    return fwrite("\0\0\0", 1, padding, archive) == padding;
}

/* The "newc" format: inode, mode, user, group, links, time, size, four device numbers, name size, checksum.
 */
static int add_entry(FILE *archive, const char *name, unsigned mode, const void *bytes, size_t len,
                     struct dsdn_error *error)
{
    size_t name_size = strlen(name) + 1;
    bool written = fprintf(archive, "070701%08x%08x%016x%08x%08x%08zx%032x%08zx%08x", 0, mode, 0, 1, 0, len,
                           0, name_size, 0) > 0 &&
                   write_padded(archive, name, name_size) && write_padded(archive, bytes, len);
    return written ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the initrd");
}

static int add_file(FILE *archive, const char *name, const char *path, struct dsdn_error *error)
{
    uint8_t *bytes = NULL;
    size_t len;
    int rc = dsdn_io_read_file(&dsdn_io_system, path, DSDN_MACHINE_FILE_MAX, &bytes, &len, error);
    if (!rc) rc = add_entry(archive, name, S_IFREG | 0755, bytes, len, error);
    free(bytes);
    return rc;
}

static int add_modules(FILE *archive, const char *package, struct dsdn_error *error)
{
    int rc = add_entry(archive, DSDN_GUEST_MODULES, S_IFDIR | 0755, "", 0, error);
    for (size_t i = 0, added = 0; !rc && i < sizeof modules / sizeof *modules; i++) {
        char pattern[128], name[32], path[PATH_MAX];
        snprintf(pattern, sizeof pattern, "{usr/,}lib/modules/*/kernel/%s.ko*", modules[i]);
        if (!find(package, pattern, path)) continue;
        snprintf(name, sizeof name, DSDN_GUEST_MODULES "/%zu", added++);
        rc = add_file(archive, name, path, error);
    }
    return rc;
}

int dsdn_machine_make_initrd(const char *package, const char *guest, uint8_t **bytes, size_t *len,
                             struct dsdn_error *error)
{
    char *text = NULL;
    FILE *archive = open_memstream(&text, len);
    *bytes = NULL;
    if (!archive) return dsdn_fail_errno(error, errno, "cannot create the initrd");
    int rc = add_file(archive, "init", guest, error);
    if (!rc) rc = add_modules(archive, package, error);
    if (!rc) rc = add_entry(archive, "TRAILER!!!", 0, "", 0, error);
    if (fclose(archive) && !rc) rc = dsdn_fail_errno(error, errno, "cannot create the initrd");
    *bytes = (uint8_t *)text;
    return rc;
}
