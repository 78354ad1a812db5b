/* path.c: the system calls that take paths. */
#include "products/compute/wasi/adapter/system.h"

static enum wasi_errno resolve_existing(uint32_t fd, uint32_t path, uint32_t len, bool follow, struct location *at)
{
    enum wasi_errno error = resolve(fd, path, len, follow, at);
    return error || at->node ? error : ENOENT;
}

static enum wasi_errno create(struct location *at, uint8_t type)
{
    return at->directory->volume == VOLUME_READ_ONLY ? EROFS : directory_create(at->directory, at->name, type, &at->node);
}

static enum wasi_errno check_removable(const struct location *at)
{
    if (!at->entry) return EINVAL;
    if (at->directory->volume == VOLUME_READ_ONLY) return EROFS;
    return at->node->volume == at->directory->volume ? OK : EBUSY;
}

/* ---- opening ---- */

static enum wasi_errno check_openable(const struct node *node, uint32_t flags, uint64_t rights)
{
    bool writes = rights & RIGHT_WRITE || flags & OPEN_TRUNCATE;
    if (flags & OPEN_CREATE && flags & OPEN_EXCLUSIVE) return EEXIST;
    if (node->type == TYPE_SYMLINK) return ELOOP;
    if (node->type == TYPE_DIRECTORY) return writes ? EISDIR : OK;
    if (flags & OPEN_DIRECTORY) return ENOTDIR;
    return writes && node->volume == VOLUME_READ_ONLY ? EROFS : OK;
}

SYSCALL(path_open)(uint32_t fd, uint32_t lookup, uint32_t path, uint32_t len, uint32_t flags, uint64_t rights, uint64_t inherited_rights,
                   uint32_t fd_flags, uint32_t result)
{
    struct location at;
    bool exclusive = flags & OPEN_CREATE && flags & OPEN_EXCLUSIVE;
    enum wasi_errno error = resolve(fd, path, len, lookup & LOOKUP_FOLLOW && !exclusive, &at);
    if (error) return error;
    if (flags & OPEN_CREATE && flags & OPEN_DIRECTORY) return EINVAL;
    if (flags & OPEN_TRUNCATE && !(descriptor_get(fd)->rights & RIGHT_PATH_SET_SIZE)) return ENOTCAPABLE;
    uint32_t opened = descriptor_next();
    if (opened == DESCRIPTORS_MAX) return EMFILE;
    if (at.node)
        error = check_openable(at.node, flags, rights);
    else if (!(flags & OPEN_CREATE))
        error = ENOENT;
    else
        error = at.trailing_slash ? EISDIR : create(&at, TYPE_FILE);
    if (error) return error;
    if (flags & OPEN_TRUNCATE) content_resize(at.node, 0);
    if (at.node->type == TYPE_DIRECTORY) rights &= ~(uint64_t)RIGHTS_OF_FILES;
    descriptor_open(opened, (struct descriptor){OPENED, (uint16_t)fd_flags, at.node, 0, rights, inherited_rights});
    GUEST(uint32_t, result) = opened;
    return OK;
}

/* ---- attributes ---- */

SYSCALL(path_filestat_get)(uint32_t fd, uint32_t lookup, uint32_t path, uint32_t len, uint32_t result)
{
    struct location at;
    enum wasi_errno error = resolve_existing(fd, path, len, lookup & LOOKUP_FOLLOW, &at);
    if (!error) node_stat(at.node, result);
    return error;
}

SYSCALL(path_filestat_set_times)(uint32_t fd, uint32_t lookup, uint32_t path, uint32_t len, uint64_t accessed_ns, uint64_t modified_ns,
                                 uint32_t flags)
{
    struct location at;
    enum wasi_errno error = resolve_existing(fd, path, len, lookup & LOOKUP_FOLLOW, &at);
    return error ? error : node_set_times(at.node, accessed_ns, modified_ns, flags);
}

/* ---- creating, removing and renaming ---- */

SYSCALL(path_create_directory)(uint32_t fd, uint32_t path, uint32_t len)
{
    struct location at;
    enum wasi_errno error = resolve(fd, path, len, false, &at);
    if (error) return error;
    return at.node ? EEXIST : create(&at, TYPE_DIRECTORY);
}

/* Whether this node could be removed to make way for a directory, or for anything else. */
static enum wasi_errno check_replaceable(const struct location *at, bool by_directory)
{
    bool is_directory = at->node->type == TYPE_DIRECTORY;
    if (is_directory != by_directory) return is_directory ? EISDIR : ENOTDIR;
    enum wasi_errno error = check_removable(at);
    return !error && is_directory && at->node->size ? ENOTEMPTY : error;
}

static enum wasi_errno remove_path(uint32_t fd, uint32_t path, uint32_t len, bool is_directory)
{
    struct location at;
    enum wasi_errno error = resolve_existing(fd, path, len, false, &at);
    if (!error) error = check_replaceable(&at, is_directory);
    if (!error) directory_unlink(at.entry);
    return error;
}

SYSCALL(path_remove_directory)(uint32_t fd, uint32_t path, uint32_t len)
{
    return remove_path(fd, path, len, true);
}

SYSCALL(path_unlink_file)(uint32_t fd, uint32_t path, uint32_t len)
{
    return remove_path(fd, path, len, false);
}

static bool is_inside(const struct node *node, const struct node *directory)
{
    while (node && node != directory) node = node->parent;
    return node;
}

SYSCALL(path_rename)(uint32_t from_fd, uint32_t from_path, uint32_t from_len, uint32_t to_fd, uint32_t to_path, uint32_t to_len)
{
    struct location from, to;
    enum wasi_errno error = resolve_existing(from_fd, from_path, from_len, false, &from);
    if (!error) error = resolve(to_fd, to_path, to_len, false, &to);
    if (error) return error;
    if (from.directory->volume != to.directory->volume) return EXDEV;
    if ((error = check_removable(&from)) || from.node == to.node) return error;
    bool is_directory = from.node->type == TYPE_DIRECTORY;
    if (!is_directory && to.trailing_slash) return ENOTDIR;
    if (is_directory && is_inside(to.directory, from.node)) return EINVAL;
    if (to.node && (error = check_replaceable(&to, is_directory))) return error;
    /* The new entry comes first, so that nothing is lost if there is no space for it. */
    if ((error = directory_link(to.directory, to.name, from.node))) return error;
    if (to.entry) directory_unlink(to.entry);
    directory_unlink(from.entry);
    return OK;
}

/* ---- links, which an image cannot hold ---- */

static enum wasi_errno resolve_new_link(uint32_t fd, uint32_t path, uint32_t len, struct location *at)
{
    enum wasi_errno error = resolve(fd, path, len, false, at);
    if (error) return error;
    if (at->node) return EEXIST;
    if (at->trailing_slash) return ENOENT;
    if (at->directory->volume == VOLUME_READ_ONLY) return EROFS;
    return at->directory->volume == VOLUME_DATA ? EPERM : OK;
}

SYSCALL(path_link)(uint32_t from_fd, uint32_t lookup, uint32_t from_path, uint32_t from_len, uint32_t to_fd, uint32_t to_path,
                   uint32_t to_len)
{
    struct location from, to;
    if (lookup & LOOKUP_FOLLOW) return EINVAL;
    enum wasi_errno error = resolve_existing(from_fd, from_path, from_len, false, &from);
    if (!error) error = resolve_new_link(to_fd, to_path, to_len, &to);
    if (error) return error;
    if (from.node->type == TYPE_DIRECTORY) return EPERM;
    return from.node->volume != to.directory->volume ? EXDEV : directory_link(to.directory, to.name, from.node);
}

SYSCALL(path_symlink)(uint32_t target_address, uint32_t target_len, uint32_t fd, uint32_t path, uint32_t len)
{
    struct location at;
    const uint8_t *target = guest_memory(target_address, target_len);
    enum wasi_errno error = resolve_new_link(fd, path, len, &at);
    if (error) return error;
    if (!target_len) return ENOENT;
    if (target_len > PATH_MAX) return ENAMETOOLONG;
    if (target[0] == '/') return EPERM;
    for (uint32_t i = 0; i < target_len; i++)
        if (!target[i]) return EINVAL;
    if ((error = create(&at, TYPE_SYMLINK))) return error;
    if ((error = content_write(at.node, target, 0, target_len))) directory_unlink(directory_find(at.directory, at.name));
    return error;
}

SYSCALL(path_readlink)(uint32_t fd, uint32_t path, uint32_t len, uint32_t buffer, uint32_t buffer_len, uint32_t result)
{
    struct location at;
    enum wasi_errno error = resolve_existing(fd, path, len, false, &at);
    if (error) return error;
    if (at.node->type != TYPE_SYMLINK) return EINVAL;
    GUEST(uint32_t, result) = content_read(at.node, guest_memory(buffer, buffer_len), 0, buffer_len);
    return OK;
}
