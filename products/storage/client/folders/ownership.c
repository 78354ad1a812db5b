#include "products/storage/client/folders/ownership.h"

#include "products/storage/client/folders/backup.h"
#include "products/storage/client/folders/nodes.h"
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

/* The label of SELinux cannot be removed, and neither can what a file system derives from the mode. */
static int remove_attributes(const struct pinned *file, struct dsdn_error *error)
{
    char names[XATTR_LIST_MAX];
    ssize_t len = listxattr(file->path, names, sizeof names);
    if (len < 0 && errno != ENOTSUP) return dsdn_fail_errno(error, errno, "listing its extended attributes");
    for (ssize_t at = 0; at < len; at += (ssize_t)strlen(names + at) + 1) {
        const char *name = names + at;
        if (strcmp(name, "security.selinux") == 0 || strcmp(name, "system.nfs4_acl") == 0) continue;
        if (removexattr(file->path, name) != 0) return dsdn_fail_errno(error, errno, "removing its attribute %s", name);
    }
    return DSDN_OK;
}

/* Other users may be able to write to the folder.  What they have put there must gain no privilege. */
static int check_origin(const struct stat *st, const struct folder_item *item, uid_t owner, bool privileged, struct dsdn_error *error)
{
    if (S_ISDIR(st->st_mode)) return DSDN_OK;
    if (st->st_nlink > 1 && !(item->is_linked && item->node == folder_node_of_stat(st)))
        return dsdn_fail(error, DSDN_E_EXISTS, "it has other hard links; remove it and download it again");
    if (!privileged || st->st_uid == geteuid() || st->st_uid == owner) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_EXISTS, "another user owns it; remove it and download it again");
}

/* A change of owner clears the setuid bit and capabilities, so it comes first. */
static int apply(const struct folders *f, const struct pinned *file, const struct folder_item *item, const char *text,
                 struct dsdn_error *error)
{
    uint32_t owner, group, mode;
    if (!text || !take_number(&text, 10, &owner) || !take_number(&text, 10, &group) ||
        !take_number(&text, 8, &mode))
        return fail_malformed(error);
    int rc = check_origin(&file->st, item, owner, mode & (S_ISUID | S_ISGID) || *text, error);
    if (rc) return rc;
    if (fchownat(file->fd, "", owner, group, AT_EMPTY_PATH) != 0)
        return dsdn_fail_errno(error, errno, "giving it to %u:%u", owner, group);
    if (S_ISLNK(file->st.st_mode)) return DSDN_OK;
    int removed = f->options.force ? remove_attributes(file, error) : DSDN_OK;
    if (chmod(file->path, mode & ALLPERMS) != 0) return dsdn_fail_errno(error, errno, "setting its mode");
    rc = set_attributes(file, text, error);
    return rc ? rc : removed;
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

/* Writing into a folder has changed its time. */
static int restore_time(struct folders *f, const struct pinned *file, struct timespec time, struct dsdn_error *error)
{
    if (!S_ISDIR(file->st.st_mode) || folder_time_same(file->st.st_mtim, time)) return DSDN_OK;
    if (!f->options.replaces && file->st.st_uid != geteuid()) return DSDN_OK;
    f->restored_owners = true;
    if (utimensat(AT_FDCWD, file->path, (struct timespec[]){{.tv_nsec = UTIME_OMIT}, time}, 0) == 0) return DSDN_OK;
    return dsdn_fail_errno(error, errno, "setting its time");
}

int folder_ownership_copy(struct folders *f, struct folder_tree *from, struct folder_tree *to, struct dsdn_error *error)
{
    struct pinned model, file = {.fd = -1};
    char *text = NULL;
    int rc = pin(from, "", &model, error);
    if (!rc) rc = describe(&model, &text, error);
    if (!rc) rc = pin(to, "", &file, error);
    if (!rc) rc = restore_time(f, &file, model.st.st_mtim, error);
    if (!rc) rc = apply(f, &file, &(struct folder_item){0}, text, error);
    unpin(&model);
    unpin(&file);
    free(text);
    return rc;
}

/* Such as /home, for a user who restores /home/ann. */
static bool is_beyond_user(const struct folders *f, const struct folder_place *place, const struct folder_item *item)
{
    char path[2 * FOLDER_KEY_CAP];
    if (!geteuid() || !S_ISDIR(item->file.mode)) return false;
    (void)snprintf(path, sizeof path, "/%s%s", place->key, item->file.name);
    for (const char *const *root = f->options.roots; root && *root; root++)
        if (folder_path_within(path, *root)) return false;
    return true;
}

static int restore_one(struct folders *f, const struct folder_place *place, struct folder_tree *tree,
                       const struct folder_item *item, struct dsdn_error *error)
{
    struct bucket_entry *entry = NULL;
    struct pinned file;
    int rc = pin(tree, item->file.name, &file, error);
    int timed = rc ? rc : restore_time(f, &file, item->file.time, error);
    if (!rc && needs_restoring(f, &file, item)) rc = folder_entry(f, place, item->file.name, &entry, error);
    if (entry) rc = apply(f, &file, item, bucket_entry_attribute(entry, FOLDER_OWNERSHIP), error);
    f->restored_owners |= entry != NULL;
    unpin(&file);
    free(entry);
    if (!rc) rc = timed;
    if (!f->options.exact || f->stopped) return rc;
    return is_beyond_user(f, place, item) ? DSDN_OK : folder_excuse(f, *item->file.name ? item->file.name : tree->path, rc, error);
}

/* The entry of the downloaded folder itself is not in the list. */
static int restore_top(struct folders *f, const struct folder_place *place, struct folder_tree *tree,
                       struct dsdn_error *error)
{
    struct bucket_entry *entry;
    int rc = folder_entry(f, place, "", &entry, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    const struct folder_item top =
        folder_item_of_entry(f, folder_file_of_entry(place, "", entry), entry);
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
    if ((tree->is_new || f->options.exact) && *place->key && restore_top(f, place, tree, error) && !failed++) why = *error;
    if (failed)
        folder_warn(f, example, "%s; owners or attributes are not restored for %" PRIu64 " in all%s",
                    why.message, failed, geteuid() ? "; that may need root" : "");
    return f->stopped ? error->code : DSDN_OK;
}
