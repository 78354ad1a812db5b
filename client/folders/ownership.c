#include "client/folders/ownership.h"

#include "log/hash.h"
#include "log/json.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/xattr.h>
#include <unistd.h>

enum { TEXT_MAX = 1 << 20 };

/* A file that cannot be exchanged for another while it is in use. */
struct pinned {
    int fd;
    struct stat st;
    char path[32]; /* the calls for modes and attributes take no O_PATH descriptor */
};

static int pin(struct folder_tree *tree, const char *name, struct pinned *file, struct dsdn_error *error)
{
    const char *leaf = tree->path;
    *file = (struct pinned){.fd = -1};
    int rc = tree->is_file ? DSDN_OK : folder_tree_enter(tree, name, false, &leaf, error);
    if (rc) return rc;
    file->fd =
        openat(tree->is_file ? AT_FDCWD : tree->fd, *leaf ? leaf : ".", O_PATH | O_NOFOLLOW | O_CLOEXEC);
    (void)snprintf(file->path, sizeof file->path, "/proc/self/fd/%d", file->fd);
    if (file->fd >= 0 && fstat(file->fd, &file->st) == 0) return DSDN_OK;
    return dsdn_fail_errno(error, errno, "reading its owner");
}

static void unpin(const struct pinned *file)
{
    if (file->fd >= 0) close(file->fd);
}

/* ---- reading ---- */

static void put_hex(struct dsdn_text *t, char separator, const void *bytes, size_t len)
{
    dsdn_text_put(t, &separator, 1);
    for (size_t i = 0; i < len; i++) dsdn_text_format(t, "%02x", ((const uint8_t *)bytes)[i]);
}

static int put_attributes(struct dsdn_text *t, const char *path, struct dsdn_error *error)
{
    char names[XATTR_LIST_MAX], value[XATTR_SIZE_MAX];
    ssize_t names_len = listxattr(path, names, sizeof names);
    if (names_len < 0)
        return errno == ENOTSUP ? DSDN_OK : dsdn_fail_errno(error, errno, "listing its extended attributes");
    for (const char *name = names; name < names + names_len; name += strlen(name) + 1) {
        ssize_t len = getxattr(path, name, value, sizeof value);
        if (len < 0 && errno == ENODATA) continue;
        if (len < 0) return dsdn_fail_errno(error, errno, "reading its attribute %s", name);
        put_hex(t, ' ', name, strlen(name));
        put_hex(t, '=', value, (size_t)len);
    }
    return DSDN_OK;
}

static int describe(const struct pinned *file, char **text, struct dsdn_error *error)
{
    struct dsdn_text t;
    dsdn_text_init(&t, TEXT_MAX, 0);
    dsdn_text_format(&t, "%u %u %o", file->st.st_uid, file->st.st_gid, file->st.st_mode & ALLPERMS);
    int rc = S_ISLNK(file->st.st_mode) ? DSDN_OK : put_attributes(&t, file->path, error);
    if (!rc) rc = dsdn_text_status(&t, error);
    *text = rc ? NULL : strndup(t.bytes, t.len);
    dsdn_text_free(&t);
    return rc || *text ? rc : folder_no_memory(error);
}

int folder_ownership_read(const struct folder_item *item, char **text, struct dsdn_error *error)
{
    struct pinned file;
    *text = NULL;
    int rc = pin(item->tree, item->file.name, &file, error);
    if (!rc) rc = describe(&file, text, error);
    unpin(&file);
    return rc;
}

uint32_t folder_ownership_hash(const char *text)
{
    uint32_t hash = text ? dsdn_crc32c(0, text, strlen(text)) : 0;
    return text && !hash ? 1 : hash;
}

/* ---- restoring ---- */

static int fail_malformed(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "its attribute " FOLDER_OWNERSHIP " is malformed");
}

static bool take_number(const char **text, int base, uint32_t *number)
{
    char *end;
    unsigned long long value = strtoull(*text, &end, base);
    bool valid = end != *text && value < UINT32_MAX;
    *number = (uint32_t)value;
    *text = end;
    return valid;
}

static bool take_hex(const char **text, char separator, void *bytes, size_t cap, size_t *len)
{
    if (**text != separator) return false;
    const char *hex = *text + 1;
    *text = hex + strcspn(hex, " =");
    return sodium_hex2bin(bytes, cap, hex, (size_t)(*text - hex), NULL, len, NULL) == 0;
}

/* One that the file system refuses does not stop the others. */
static int set_attributes(const struct pinned *file, const char *text, struct dsdn_error *error)
{
    char name[XATTR_NAME_MAX + 1], value[XATTR_SIZE_MAX];
    size_t name_len, len;
    int rc = DSDN_OK;
    while (*text) {
        if (!take_hex(&text, ' ', name, XATTR_NAME_MAX, &name_len) ||
            !take_hex(&text, '=', value, sizeof value, &len))
            return fail_malformed(error);
        name[name_len] = 0;
        if (setxattr(file->path, name, value, len, 0) != 0)
            rc = dsdn_fail_errno(error, errno, "setting its attribute %s", name);
    }
    return rc;
}

/* Other users may be able to write to the folder.  What they have put there must gain no privilege. */
static int check_origin(const struct stat *st, uid_t owner, bool privileged, struct dsdn_error *error)
{
    if (S_ISDIR(st->st_mode)) return DSDN_OK;
    if (st->st_nlink > 1)
        return dsdn_fail(error, DSDN_E_EXISTS, "it has other hard links; remove it and download it again");
    if (!privileged || st->st_uid == geteuid() || st->st_uid == owner) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_EXISTS, "another user owns it; remove it and download it again");
}

/* A change of owner clears the setuid bit and capabilities, so it comes first. */
static int apply(const struct pinned *file, const char *text, struct dsdn_error *error)
{
    uint32_t owner, group, mode;
    if (!text || !take_number(&text, 10, &owner) || !take_number(&text, 10, &group) ||
        !take_number(&text, 8, &mode))
        return fail_malformed(error);
    int rc = check_origin(&file->st, owner, mode & (S_ISUID | S_ISGID) || *text, error);
    if (rc) return rc;
    if (fchownat(file->fd, "", owner, group, AT_EMPTY_PATH) != 0)
        return dsdn_fail_errno(error, errno, "giving it to %u:%u", owner, group);
    if (S_ISLNK(file->st.st_mode)) return DSDN_OK;
    if (chmod(file->path, mode & ALLPERMS) != 0) return dsdn_fail_errno(error, errno, "setting its mode");
    return set_attributes(file, text, error);
}

static bool needs_restoring(const struct folders *f, const struct pinned *file,
                            const struct folder_item *item)
{
    char *present;
    if ((file->st.st_mode ^ item->file.mode) & S_IFMT) return false;
    if (!f->options.replaces && file->st.st_uid != geteuid()) return false;
    bool same = !describe(file, &present, NULL) && folder_ownership_hash(present) == item->ownership;
    free(present);
    return !same;
}

static int restore_one(struct folders *f, const struct folder_place *place, struct folder_tree *tree,
                       const struct folder_item *item, struct dsdn_error *error)
{
    struct bucket_entry *entry = NULL;
    struct pinned file;
    int rc = pin(tree, item->file.name, &file, error);
    if (!rc && needs_restoring(f, &file, item)) rc = folder_entry(f, place, item->file.name, &entry, error);
    if (entry) rc = apply(&file, bucket_entry_attribute(entry, FOLDER_OWNERSHIP), error);
    f->restored_owners |= entry != NULL;
    unpin(&file);
    free(entry);
    return rc;
}

/* The entry of the downloaded folder itself is not in the list. */
static int restore_top(struct folders *f, const struct folder_place *place, struct folder_tree *tree,
                       struct dsdn_error *error)
{
    struct bucket_entry *entry;
    int rc = folder_entry(f, place, "", &entry, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    const struct folder_item top =
        folder_item_of_entry(f, (struct folder_file){.name = "", .mode = S_IFDIR}, entry);
    free(entry);
    return top.ownership ? restore_one(f, place, tree, &top, error) : DSDN_OK;
}

/* A folder goes to its owner after its content. */
int folder_ownership_restore(struct folders *f, const struct folder_place *place, struct folder_tree *tree,
                             const struct folder_items *remote, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const char *example = tree->path;
    uint64_t failed = 0;
    if (place->foreign || f->options.dry_run) return DSDN_OK;
    folder_tree_close(tree);
    for (size_t i = remote->cnt; i--;) {
        const struct folder_item *item = &remote->items[i];
        if (!item->ownership || item->failed) continue;
        int rc = restore_one(f, place, tree, item, error);
        if (f->stopped) return rc;
        if (rc && !failed++) {
            why = *error;
            example = item->file.name;
        }
        rc = folder_work(f, FOLDER_ITEM_WORK, error);
        if (rc) return rc;
    }
    if (tree->is_new && *place->key && restore_top(f, place, tree, error) && !failed++) why = *error;
    if (failed)
        folder_warn(f, example, "%s; owners or attributes are not restored for %" PRIu64 " in all%s",
                    why.message, failed, geteuid() ? "; that may need root" : "");
    return f->stopped ? error->code : DSDN_OK;
}
