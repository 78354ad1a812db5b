#include "tests/simulate/disk.h"

#include "tests/support/random.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NAMES = 256, DESCRIPTORS = 64, DISKS = 64, SECTOR = 512 };

/* What was done to a file since its last sync, and how to take it back: `bytes` has what was there before;
 * once it is taken back, what was written. */
struct change {
    uint64_t at, len, before; /* before: length of the file */
    uint8_t *bytes;           /* NULL: nothing was there */
    bool cut;                 /* the file got the length `at` */
};

struct file {
    uint8_t *bytes;
    size_t len, cap;
    struct change *changes;
    size_t cnt, room;
    uint32_t uses; /* by names and descriptors */
};

struct name {
    char *path;
    struct file *durable, *current;
    bool folder;
};

struct disk {
    struct dsdn_io io;
    char root[16];
    struct name names[NAMES];
    uint32_t name_cnt;
    struct file *open[DESCRIPTORS];
    uint64_t left; /* operations until it stops; UINT64_MAX: it does not */
    bool stopped;
};

static struct disk *disks[DISKS]; /* by the number in their root */

static void *grown(void *old, size_t len)
{
    void *p = realloc(old, len ? len : 1);
    if (!p) abort();
    return p;
}

/* ---- files ---- */

static struct file *use(struct file *f)
{
    if (f) f->uses++;
    return f;
}

static void forget_changes(struct file *f)
{
    for (size_t i = 0; i < f->cnt; i++) free(f->changes[i].bytes);
    f->cnt = 0;
}

static void release(struct file *f)
{
    if (!f || --f->uses) return;
    forget_changes(f);
    free(f->changes);
    free(f->bytes);
    free(f);
}

static void set_len(struct file *f, size_t len)
{
    if (len > f->cap) {
        f->cap = len + len / 2 + 256;
        f->bytes = grown(f->bytes, f->cap);
    }
    if (len > f->len) memset(f->bytes + f->len, 0, len - f->len);
    f->len = len;
}

static struct change *change(struct file *f, uint64_t at, uint64_t len)
{
    if (f->cnt == f->room) {
        f->room = 2 * f->room + 8;
        f->changes = grown(f->changes, f->room * sizeof *f->changes);
    }
    struct change *c = &f->changes[f->cnt++];
    *c = (struct change){.at = at, .len = len, .before = f->len};
    return c;
}

static void put(struct file *f, uint64_t at, const uint8_t *bytes, size_t len)
{
    if (!len) return;
    if (at + len > f->len) set_len(f, at + len);
    memcpy(f->bytes + at, bytes, len);
}

static uint8_t *keep(const struct file *f, uint64_t at, size_t len)
{
    uint8_t *copy = grown(NULL, len);
    memcpy(copy, f->bytes + at, len);
    return copy;
}

static void write_file(struct file *f, uint64_t at, const uint8_t *bytes, size_t len)
{
    struct change *c = change(f, at, len);
    if (at < f->len) c->bytes = keep(f, at, at + len < f->len ? len : f->len - at);
    put(f, at, bytes, len);
}

static void cut_file(struct file *f, uint64_t len)
{
    struct change *c = change(f, len, 0);
    c->cut = true;
    if (len < f->len) c->bytes = keep(f, len, f->len - len);
    set_len(f, len);
}

static void take_back(struct file *f, struct change *c)
{
    uint8_t *written = c->cut ? NULL : keep(f, c->at, c->len);
    uint64_t end = c->cut ? c->before : c->at + c->len < c->before ? c->at + c->len : c->before;
    set_len(f, c->before);
    if (c->bytes) memcpy(f->bytes + c->at, c->bytes, end - c->at);
    free(c->bytes);
    c->bytes = written;
}

static void do_again(struct file *f, const struct change *c, size_t len)
{
    if (c->cut)
        set_len(f, c->at);
    else
        put(f, c->at, c->bytes, len);
}

static void lose(struct file *f, enum disk_loss loss, uint64_t *random)
{
    for (size_t i = f->cnt; i-- > 0;) take_back(f, &f->changes[i]);
    size_t first = loss == DISK_NOTHING ? 0 : (test_random(random) >> 16) % (f->cnt + 1);
    for (size_t i = 0; i < f->cnt; i++) {
        const struct change *c = &f->changes[i];
        bool there = loss == DISK_ANY ? test_random(random) >> 63 : i < first;
        if (there)
            do_again(f, c, c->len);
        else if (loss == DISK_TORN && i == first && !c->cut)
            do_again(f, c, (test_random(random) >> 16) % (c->len / SECTOR + 1) * SECTOR);
    }
    forget_changes(f);
}

/* ---- names ---- */

static struct name *find(const struct disk *d, const char *path)
{
    for (uint32_t i = 0; i < d->name_cnt; i++)
        if (strcmp(d->names[i].path, path) == 0) return (struct name *)(uintptr_t)&d->names[i];
    return NULL;
}

static struct name *name_of(struct disk *d, const char *path)
{
    struct name *name = find(d, path);
    if (name) return name;
    for (uint32_t i = 0; i < d->name_cnt; i++) { /* one that names nothing any more */
        struct name *n = &d->names[i];
        if (n->folder || n->durable || n->current) continue;
        free(n->path);
        n->path = strdup(path);
        return n;
    }
    if (d->name_cnt == NAMES) abort();
    name = &d->names[d->name_cnt++];
    *name = (struct name){.path = strdup(path)};
    return name;
}

static void point(struct file **to, struct file *f)
{
    struct file *old = *to;
    *to = use(f);
    release(old);
}

/* Is the name directly in this directory?  Then what it is called there. */
static const char *inside(const char *path, const char *dir)
{
    size_t len = strlen(dir);
    return strncmp(path, dir, len) == 0 && path[len] == '/' && !strchr(path + len + 1, '/') ? path + len + 1
                                                                                            : NULL;
}

/* ---- operations ---- */

/* changing: it is one of those that are counted. */
static bool dead(struct disk *d, bool changing)
{
    if (changing && !d->stopped && d->left != UINT64_MAX && d->left-- == 0) d->stopped = true;
    if (d->stopped) errno = EIO;
    return d->stopped;
}

static int fail(int error)
{
    errno = error;
    return -1;
}

static int disk_open(void *self, const char *path, int flags, mode_t mode)
{
    struct disk *d = self;
    struct name *name = find(d, path);
    int fd = 0;
    (void)mode;
    if (dead(d, false)) return -1;
    bool there = name && name->current;
    if (name && name->folder) return fail(EISDIR);
    if (!there && !(flags & O_CREAT)) return fail(ENOENT);
    if (there && (flags & O_CREAT) && (flags & O_EXCL)) return fail(EEXIST);
    if (!there) {
        name = name_of(d, path);
        struct file *f = grown(NULL, sizeof *f);
        *f = (struct file){.bytes = NULL};
        point(&name->current, f);
    } else if ((flags & O_TRUNC) && name->current->len) {
        cut_file(name->current, 0);
    }
    while (d->open[fd])
        if (++fd == DESCRIPTORS) abort();
    d->open[fd] = use(name->current);
    return fd;
}

static int disk_close(void *self, int fd)
{
    struct disk *d = self;
    release(d->open[fd]);
    d->open[fd] = NULL;
    return dead(d, false) ? -1 : 0;
}

static ssize_t disk_pread(void *self, int fd, void *bytes, size_t len, uint64_t offset)
{
    struct disk *d = self;
    const struct file *f = d->open[fd];
    if (dead(d, false)) return -1;
    if (offset >= f->len) return 0;
    if (len > f->len - offset) len = f->len - offset;
    memcpy(bytes, f->bytes + offset, len);
    return (ssize_t)len;
}

static ssize_t disk_pwrite(void *self, int fd, const void *bytes, size_t len, uint64_t offset)
{
    struct disk *d = self;
    if (dead(d, true)) return -1;
    write_file(d->open[fd], offset, bytes, len);
    return (ssize_t)len;
}

static int disk_fsync(void *self, int fd)
{
    struct disk *d = self;
    if (dead(d, true)) return -1;
    forget_changes(d->open[fd]);
    return 0;
}

static int disk_ftruncate(void *self, int fd, uint64_t len)
{
    struct disk *d = self;
    if (dead(d, true)) return -1;
    cut_file(d->open[fd], len);
    return 0;
}

static int64_t disk_size(void *self, int fd)
{
    struct disk *d = self;
    return dead(d, false) ? -1 : (int64_t)d->open[fd]->len;
}

static int disk_rename(void *self, const char *from, const char *to)
{
    struct disk *d = self;
    if (dead(d, true)) return -1;
    struct name *source = find(d, from);
    if (!source || !source->current) return fail(ENOENT);
    struct file *f = use(source->current);
    point(&source->current, NULL);
    point(&name_of(d, to)->current, f);
    release(f);
    return 0;
}

static int disk_unlink(void *self, const char *path)
{
    struct disk *d = self;
    struct name *name = find(d, path);
    if (dead(d, true)) return -1;
    if (!name || !name->current) return fail(ENOENT);
    point(&name->current, NULL);
    return 0;
}

/* Folders are durable at once. */
static int disk_mkdir(void *self, const char *path, mode_t mode)
{
    struct disk *d = self;
    (void)mode;
    if (dead(d, false)) return -1;
    struct name *name = name_of(d, path);
    if (name->folder) return fail(EEXIST);
    name->folder = true;
    return 0;
}

static int disk_sync_dir(void *self, const char *path)
{
    struct disk *d = self;
    if (dead(d, true)) return -1;
    for (uint32_t i = 0; i < d->name_cnt; i++)
        if (d->names[i].durable != d->names[i].current && inside(d->names[i].path, path))
            point(&d->names[i].durable, d->names[i].current);
    return 0;
}

static int disk_lock(void *self, int fd)
{
    (void)fd; /* a station has one process */
    return dead(self, false) ? -1 : 0;
}

/* ---- listing ---- */

struct listing {
    const struct disk *disk;
    char path[256];
    uint32_t at;
    struct dirent entry;
};

/* The linker puts these in place of the C library's (--wrap). */
DIR *__wrap_opendir(const char *path);
struct dirent *__wrap_readdir(DIR *dir);
int __wrap_closedir(DIR *dir);

DIR *__wrap_opendir(const char *path)
{
    unsigned number;
    const struct disk *d = sscanf(path, "/disk/%u", &number) == 1 && number < DISKS ? disks[number] : NULL;
    const struct name *folder = d ? find(d, path) : NULL;
    if (!folder || !folder->folder) {
        errno = ENOENT;
        return NULL;
    }
    struct listing *l = grown(NULL, sizeof *l);
    *l = (struct listing){.disk = d};
    snprintf(l->path, sizeof l->path, "%s", path);
    return (DIR *)(void *)l;
}

struct dirent *__wrap_readdir(DIR *dir)
{
    struct listing *l = (struct listing *)(void *)dir;
    while (l->at < l->disk->name_cnt) {
        const struct name *n = &l->disk->names[l->at++];
        const char *called = n->current || n->folder ? inside(n->path, l->path) : NULL;
        if (!called) continue;
        snprintf(l->entry.d_name, sizeof l->entry.d_name, "%s", called);
        return &l->entry;
    }
    return NULL;
}

int __wrap_closedir(DIR *dir)
{
    free(dir);
    return 0;
}

/* ---- the disk ---- */

struct disk *disk_new(void)
{
    struct disk *d = grown(NULL, sizeof *d);
    uint32_t number = 0;
    while (disks[number])
        if (++number == DISKS) abort();
    disks[number] = d;
    *d = (struct disk){.io = {disk_open, disk_close, disk_pread, disk_pwrite, disk_fsync, disk_ftruncate,
                              disk_size, disk_rename, disk_unlink, disk_mkdir, disk_sync_dir, disk_lock, d},
                       .left = UINT64_MAX};
    snprintf(d->root, sizeof d->root, "/disk/%u", number);
    name_of(d, d->root)->folder = true;
    return d;
}

void disk_free(struct disk *d)
{
    if (!d) return;
    disk_start(d);
    for (uint32_t i = 0; i < d->name_cnt; i++) {
        release(d->names[i].durable);
        release(d->names[i].current);
        free(d->names[i].path);
    }
    for (uint32_t i = 0; i < DISKS; i++)
        if (disks[i] == d) disks[i] = NULL;
    free(d);
}

const struct dsdn_io *disk_io(const struct disk *d)
{
    return &d->io;
}

const char *disk_root(const struct disk *d)
{
    return d->root;
}

void disk_stop(struct disk *d, uint64_t operations)
{
    d->left = operations;
    d->stopped = !operations;
}

bool disk_stopped(const struct disk *d)
{
    return d->stopped;
}

void disk_start(struct disk *d)
{
    for (int fd = 0; fd < DESCRIPTORS; fd++) {
        release(d->open[fd]);
        d->open[fd] = NULL;
    }
    d->left = UINT64_MAX;
    d->stopped = false;
}

void disk_lose(struct disk *d, enum disk_loss loss, uint64_t *random)
{
    for (uint32_t i = 0; i < d->name_cnt; i++) {
        if (d->names[i].durable) lose(d->names[i].durable, loss, random);
        if (d->names[i].current) lose(d->names[i].current, loss, random);
    }
    for (uint32_t i = 0; i < d->name_cnt; i++) {
        struct name *n = &d->names[i];
        if (n->durable == n->current) continue;
        if (loss == DISK_NOTHING || test_random(random) >> 63)
            point(&n->current, n->durable);
        else
            point(&n->durable, n->current);
    }
}

struct disk *disk_copy(const struct disk *d)
{
    struct disk *copy = disk_new();
    size_t root = strlen(d->root);
    for (uint32_t i = 0; i < d->name_cnt; i++) {
        const struct name *n = &d->names[i];
        if (!n->folder && !n->current) continue;
        char path[512];
        snprintf(path, sizeof path, "%s%s", copy->root, n->path + root);
        struct name *to = name_of(copy, path);
        to->folder = n->folder;
        if (!n->current) continue;
        struct file *f = grown(NULL, sizeof *f);
        *f = (struct file){.bytes = NULL};
        put(f, 0, n->current->bytes, n->current->len);
        point(&to->current, f);
        point(&to->durable, f);
    }
    return copy;
}

uint8_t *disk_file(struct disk *d, const char *name, size_t *len)
{
    size_t tail = strlen(name);
    for (uint32_t i = 0; i < d->name_cnt; i++) {
        const struct name *n = &d->names[i];
        size_t whole = strlen(n->path);
        if (!n->current || whole < tail || strcmp(n->path + whole - tail, name) != 0) continue;
        *len = n->current->len;
        return n->current->bytes;
    }
    return NULL;
}
