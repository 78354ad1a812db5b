/* names.c: files that were created, renamed or removed in a directory that has not been synced since, and how a power loss
 * undoes that.  A file that was replaced or removed is kept meanwhile by a hard link outside the machine's directory. */
#include "tests/simulator/platform/private.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PATH_CAP = 256 };

struct name_change {
    struct name_change *older;
    uint64_t at_ms;
    ino_t directory;
    char path[PATH_CAP];
    char from[PATH_CAP]; /* where the new file came from; "": it was created, or there is none */
    char kept[32];       /* link to the file that `path` named before; "": none */
};

int REAL(rename)(const char *from, const char *to);
int REAL(unlink)(const char *path);

static void drop(struct name_change **link)
{
    struct name_change *c = *link;
    *link = c->older;
    if (*c->kept) (void)REAL(unlink)(c->kept);
    free(c);
}

/* Directory 0: only those that the kernel has written back by now. */
static void make_durable(struct machine *m, ino_t directory)
{
    for (struct name_change **link = &m->names; *link;)
        if ((*link)->directory == directory || sim.now_ms - (*link)->at_ms >= WRITEBACK_MS)
            drop(link);
        else
            link = &(*link)->older;
}

/* Records that `path` is about to change.  False: this is not tracked. */
static bool record(const char *path, const char *from)
{
    static unsigned kept_cnt;
    const char *slash = strrchr(path, '/');
    char parent[PATH_CAP];
    struct stat st;
    if (!current || !current->machine->track_names || !slash || strlen(path) >= PATH_CAP || strlen(from) >= PATH_CAP) return false;
    (void)snprintf(parent, sizeof parent, "%.*s", (int)(slash - path), path);
    if (stat(parent, &st)) return false;
    make_durable(current->machine, 0);
    struct name_change *c = sim_alloc(sizeof *c);
    *c = (struct name_change){.older = current->machine->names, .at_ms = sim.now_ms, .directory = st.st_ino};
    memcpy(c->path, path, strlen(path));
    memcpy(c->from, from, strlen(from));
    (void)snprintf(c->kept, sizeof c->kept, "unsynced-%u", kept_cnt++);
    if (link(path, c->kept)) *c->kept = 0;
    current->machine->names = c;
    return true;
}

void names_before_open(const char *path, int flags)
{
    if (flags & O_CREAT && current && current->machine->track_names && access(path, F_OK)) (void)record(path, "");
}

static int after(bool recorded, int rc)
{
    int saved = errno;
    if (recorded && rc) drop(&current->machine->names);
    errno = saved;
    return rc;
}

WRAP(int, rename, (const char *from, const char *to))
{
    disk_count_write();
    if (disk_is_read_only()) return -1;
    bool recorded = record(to, from);
    return after(recorded, REAL(rename)(from, to));
}

WRAP(int, unlink, (const char *path))
{
    disk_count_write();
    if (disk_is_read_only()) return -1;
    bool recorded = record(path, "");
    return after(recorded, REAL(unlink)(path));
}

WRAP(int, mkdir, (const char *path, mode_t mode))
{
    if (disk_is_read_only() && access(path, F_OK) != 0) {
        errno = EROFS;
        return -1;
    }
    return REAL(mkdir)(path, mode);
}

void names_synced(int fd)
{
    struct stat st;
    if (current && current->machine->names && !fstat(fd, &st) && S_ISDIR(st.st_mode)) make_durable(current->machine, st.st_ino);
}

void names_forget(struct machine *m)
{
    while (m->names) drop(&m->names);
}

/* A journaling file system loses the newest changes first. */
void names_lose(struct machine *m)
{
    make_durable(m, 0);
    for (bool all = m->names && sim_chance(50); m->names && (all || sim_chance(70)); drop(&m->names)) {
        const struct name_change *c = m->names;
        (void)(*c->from ? REAL(rename)(c->path, c->from) : REAL(unlink)(c->path));
        if (*c->kept) (void)!link(c->kept, c->path);
    }
    names_forget(m);
}
