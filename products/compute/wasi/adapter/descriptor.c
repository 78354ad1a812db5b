/* descriptor.c: the table of descriptors, and the system calls on them other than reading and writing. */
#include "products/compute/wasi/adapter/system.h"

static struct descriptor table[DESCRIPTORS_MAX];
static uint32_t lowest_free; /* none below this is free */
static struct node *unopened_root;

static void open_root(void)
{
    descriptor_open(3, (struct descriptor){ROOT, 0, unopened_root, 0, RIGHTS_ALL & ~RIGHTS_OF_FILES, RIGHTS_ALL});
    unopened_root = NULL;
}

/* A program without folders starts with only the standard streams, as in other runtimes.  It gets the root, and with it /tmp, when it
 * asks for its preopened directories. */
void descriptors_init(struct node *root, bool has_folders)
{
    table[0] = (struct descriptor){.kind = STDIN, .rights = RIGHT_READ | RIGHT_POLL | RIGHT_STAT};
    table[1] = (struct descriptor){.kind = STDOUT, .rights = RIGHT_WRITE | RIGHT_POLL | RIGHT_STAT};
    table[2] = (struct descriptor){.kind = STDERR, .rights = RIGHT_WRITE | RIGHT_POLL | RIGHT_STAT};
    unopened_root = root;
    if (has_folders) open_root();
}

struct descriptor *descriptor_get(uint32_t fd)
{
    return fd < DESCRIPTORS_MAX && table[fd].kind != CLOSED ? &table[fd] : NULL;
}

uint32_t descriptor_next(void)
{
    while (descriptor_get(lowest_free)) lowest_free++;
    return lowest_free;
}

void descriptor_open(uint32_t fd, struct descriptor descriptor)
{
    table[fd] = descriptor;
    if (descriptor.node) descriptor.node->opens++;
}

SYSCALL(fd_close)(uint32_t fd)
{
    struct descriptor *d = descriptor_get(fd);
    if (!d) return EBADF;
    d->kind = CLOSED;
    lowest_free = min(lowest_free, fd);
    if (d->node) {
        d->node->opens--;
        node_release(d->node);
    }
    return OK;
}

SYSCALL(fd_renumber)(uint32_t from, uint32_t to)
{
    if (!descriptor_get(from) || !descriptor_get(to)) return EBADF;
    if (from == to) return OK;
    wasi_fd_close(to);
    descriptor_open(to, table[from]);
    return wasi_fd_close(from);
}

/* ---- the preopened root ---- */

SYSCALL(fd_prestat_get)(uint32_t fd, uint32_t result)
{
    if (unopened_root) open_root();
    const struct descriptor *d = descriptor_get(fd);
    if (!d || d->kind != ROOT) return EBADF;
    GUEST(struct wasi_prestat, result) = (struct wasi_prestat){.name_len = 1};
    return OK;
}

SYSCALL(fd_prestat_dir_name)(uint32_t fd, uint32_t buffer, uint32_t len)
{
    const struct descriptor *d = descriptor_get(fd);
    if (!d || d->kind != ROOT) return EBADF;
    if (!len) return ENAMETOOLONG;
    GUEST(char, buffer) = '/';
    return OK;
}

/* ---- attributes ---- */

SYSCALL(fd_fdstat_get)(uint32_t fd, uint32_t result)
{
    const struct descriptor *d = descriptor_get(fd);
    if (!d) return EBADF;
    GUEST(struct wasi_fdstat, result) =
        (struct wasi_fdstat){d->node ? d->node->type : TYPE_UNKNOWN, d->flags, 0, d->rights, d->inherited_rights};
    return OK;
}

SYSCALL(fd_fdstat_set_flags)(uint32_t fd, uint32_t flags)
{
    struct descriptor *d = descriptor_get(fd);
    if (!d) return EBADF;
    d->flags = (uint16_t)flags;
    return OK;
}

SYSCALL(fd_fdstat_set_rights)(uint32_t fd, uint64_t rights, uint64_t inherited_rights)
{
    struct descriptor *d = descriptor_get(fd);
    if (!d) return EBADF;
    if (rights & ~d->rights || inherited_rights & ~d->inherited_rights) return ENOTCAPABLE;
    d->rights = rights;
    d->inherited_rights = inherited_rights;
    return OK;
}

SYSCALL(fd_filestat_get)(uint32_t fd, uint32_t result)
{
    const struct descriptor *d = descriptor_get(fd);
    if (!d) return EBADF;
    if (d->node)
        node_stat(d->node, result);
    else
        GUEST(struct wasi_filestat, result) = (struct wasi_filestat){.inode = d->kind, .type = TYPE_UNKNOWN, .links = 1};
    return OK;
}

SYSCALL(fd_filestat_set_times)(uint32_t fd, uint64_t accessed_ns, uint64_t modified_ns, uint32_t flags)
{
    const struct descriptor *d = descriptor_get(fd);
    return d && d->node ? node_set_times(d->node, accessed_ns, modified_ns, flags) : EBADF;
}

/* ---- regular files ---- */

static enum wasi_errno get_file(uint32_t fd, struct descriptor **d)
{
    *d = descriptor_get(fd);
    if (!*d) return EBADF;
    if (!(*d)->node) return ESPIPE;
    return (*d)->node->type == TYPE_FILE ? OK : EBADF;
}

SYSCALL(fd_seek)(uint32_t fd, int64_t offset, uint32_t whence, uint32_t result)
{
    struct descriptor *d;
    enum wasi_errno error = get_file(fd, &d);
    if (error) return error;
    uint64_t position = (whence == SEEK_CURRENT ? d->position : whence == SEEK_END ? d->node->size : 0) + (uint64_t)offset;
    if (whence > SEEK_END || position > INT64_MAX) return EINVAL;
    GUEST(uint64_t, result) = d->position = position;
    return OK;
}

SYSCALL(fd_tell)(uint32_t fd, uint32_t result)
{
    return wasi_fd_seek(fd, 0, SEEK_CURRENT, result);
}

SYSCALL(fd_filestat_set_size)(uint32_t fd, uint64_t size)
{
    struct descriptor *d;
    enum wasi_errno error = get_file(fd, &d);
    if (error) return error;
    return d->rights & RIGHT_WRITE ? content_resize(d->node, size) : EINVAL;
}

SYSCALL(fd_allocate)(uint32_t fd, uint64_t offset, uint64_t len)
{
    struct descriptor *d;
    enum wasi_errno error = get_file(fd, &d);
    if (error) return error;
    if (!(d->rights & RIGHT_WRITE)) return EBADF;
    if (offset > INT64_MAX || len > INT64_MAX) return EINVAL;
    return offset + len > d->node->size ? content_resize(d->node, offset + len) : OK;
}

SYSCALL(fd_advise)(uint32_t fd, uint64_t offset, uint64_t len, uint32_t advice)
{
    struct descriptor *d;
    enum wasi_errno error = get_file(fd, &d);
    return !error && advice > ADVICE_MAX ? EINVAL : error;
}

/* All of /data is saved at once when the program exits. */
SYSCALL(fd_sync)(uint32_t fd)
{
    return descriptor_get(fd) ? OK : EBADF;
}

SYSCALL(fd_datasync)(uint32_t fd)
{
    return wasi_fd_sync(fd);
}

/* ---- directories ---- */

static uint32_t append_cut(uint8_t *buffer, uint32_t len, uint32_t at, const void *bytes, uint32_t cnt)
{
    cnt = min(cnt, len - at);
    memmove(buffer + at, bytes, cnt);
    return at + cnt;
}

/* The cookies 0 and 1 are "." and "..", and the slots follow. */
SYSCALL(fd_readdir)(uint32_t fd, uint32_t address, uint32_t len, uint64_t cookie, uint32_t result)
{
    const struct descriptor *d = descriptor_get(fd);
    if (!d) return EBADF;
    if (!d->node || d->node->type != TYPE_DIRECTORY) return ENOTDIR;
    const struct node *directory = d->node;
    uint8_t *buffer = guest_memory(address, len);
    uint32_t at = 0;
    for (; cookie < 2 + directory->list.cnt && at < len; cookie++) {
        const struct node *node = cookie == 1 && directory->parent ? directory->parent : directory;
        struct name name = {"..", (uint32_t)cookie + 1};
        if (cookie >= 2) {
            const struct entry *e = directory_at(directory, (uint32_t)cookie - 2);
            if (!e) continue;
            node = e->node;
            name = (struct name){e->name, e->name_len};
        }
        struct wasi_dirent dirent = {cookie + 1, node->number, name.len, node->type};
        at = append_cut(buffer, len, at, &dirent, sizeof dirent);
        at = append_cut(buffer, len, at, name.text, name.len);
    }
    GUEST(uint32_t, result) = at;
    return OK;
}

/* ---- sockets, of which there are none ---- */

static enum wasi_errno not_a_socket(uint32_t fd)
{
    return descriptor_get(fd) ? ENOTSOCK : EBADF;
}

SYSCALL(sock_accept)(uint32_t fd, uint32_t flags, uint32_t result)
{
    return not_a_socket(fd);
}

SYSCALL(sock_recv)(uint32_t fd, uint32_t vectors, uint32_t cnt, uint32_t flags, uint32_t result, uint32_t result_flags)
{
    return not_a_socket(fd);
}

SYSCALL(sock_send)(uint32_t fd, uint32_t vectors, uint32_t cnt, uint32_t flags, uint32_t result)
{
    return not_a_socket(fd);
}

SYSCALL(sock_shutdown)(uint32_t fd, uint32_t how)
{
    return not_a_socket(fd);
}
