#include "products/compute/client/images/program.h"

#include "products/compute/client/images/build.h"
#include "log/hash.h"
#include "products/compute/runtimes/program.h"
#include "products/compute/runtimes/vm/image.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

static int write_file(const char *path, const struct dsdn_vm_entry *entry, struct dsdn_error *error)
{
    int fd, rc = dsdn_io_open(&dsdn_io_system, path, O_WRONLY | O_CREAT | O_TRUNC,
                              entry->executable ? 0700 : 0600, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_write_at(&dsdn_io_system, fd, entry->bytes.bytes, entry->bytes.len, 0, path, error);
    close(fd);
    return rc;
}

/* Of a link it makes only the parents. */
static int place_entry(const char *root, const struct dsdn_vm_entry *entry, struct dsdn_error *error)
{
    char path[PATH_MAX];
    if (entry->kind == DSDN_VM_FOLDER) return tree_make_folder(root, entry->path, path, error);
    int rc = tree_make_parents(root, entry->path, path, error);
    return rc || entry->kind != DSDN_VM_FILE ? rc : write_file(path, entry, error);
}

static int place_link(const char *root, const struct dsdn_vm_entry *entry, struct dsdn_error *error)
{
    char path[PATH_MAX];
    if (entry->kind != DSDN_VM_LINK) return DSDN_OK;
    int rc = client_path(root, entry->path, path, error);
    return rc || symlink(entry->target, path) == 0
               ? rc
               : dsdn_fail_errno(error, errno, "cannot unpack the link %s", entry->path);
}

static int each_entry(struct dsdn_view archive, const char *root,
                      int (*place)(const char *, const struct dsdn_vm_entry *, struct dsdn_error *),
                      struct dsdn_error *error)
{
    struct dsdn_vm_entry entry;
    for (size_t at = 0;;) {
        int rc = dsdn_vm_next(archive, &at, &entry, error);
        if (rc || entry.kind == DSDN_VM_LAST || (rc = place(root, &entry, error))) return rc;
    }
}

/* Links come last, so that nothing is written through one. */
static int unpack(struct dsdn_view program, const char *root, struct dsdn_error *error)
{
    static const struct dsdn_vm_entry input = {
        .kind = DSDN_VM_LINK, .path = "input", .target = "/proc/self/fd/0"};
    if (!dsdn_is_program(program))
        return place_entry(
            root, &(struct dsdn_vm_entry){.kind = DSDN_VM_FILE, .path = "main", .bytes = program}, error);
    int rc = each_entry(program, root, place_entry, error);
    if (!rc) rc = each_entry(program, root, place_link, error);
    return rc ? rc : place_link(root, &input, error);
}

static int make_layer(struct image_builder *b, const void *program, const char *work, struct built *out,
                      struct dsdn_error *error)
{
    char root[PATH_MAX];
    int rc = tree_make_folder(work, "root", root, error);
    if (!rc) rc = unpack(*(const struct dsdn_view *)program, root, error);
    return rc ? rc : build_layer(b, work, (struct tree_style){.time = TREE_TIME}, &out->layer, error);
}

int local_image_add_program(struct image_builder *b, struct dsdn_view program, struct local_image *image,
                            struct dsdn_error *error)
{
    struct layer_recipe recipe = {
        .title = "the layer of the program", .again = b->refresh, .make = make_layer, .input = &program};
    uint8_t hash[32];
    char hex[65];
    dsdn_sha256(program.bytes, program.len, hash);
    dsdn_hex_encode(hash, 32, hex);
    recipe_depends_on_text(&recipe, "program 1");
    recipe_depends_on_text(&recipe, hex);
    return build_add_recipe(b, &recipe, image, error);
}
