#include "products/storage/client/backup/db_server.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PID_FILE     "postmaster.pid" /* its lines begin with the process ID and the folder */
#define DUMP_OPTIONS " --all-databases --single-transaction --routines --events >dump.sql"

static const struct db_server SERVERS[] = {
    {"PostgreSQL",
     "sudo -u postgres pg_dumpall >dump.sql",
     {"global/pg_control", PID_FILE},
     {"postgres", "postmaster"}},
    {"MariaDB",
     "mariadb-dump" DUMP_OPTIONS,
     {"aria_log_control", "ibdata1", "ibtmp1"},
     {"mariadbd", "mysqld"}},
    {"MySQL", "mysqldump" DUMP_OPTIONS, {"ibdata1", "ibtmp1", "mysql.ibd"}, {"mysqld", "mariadbd"}},
    {"MongoDB", "mongodump --archive=dump.archive", {"WiredTiger.lock", "mongod.lock"}, {"mongod"}}};

/* A tablespace of PostgreSQL is a folder such as PG_17_202406281, which may be on another disk. */
static bool is_in_tablespace(const char *path, size_t *folder_len)
{
    for (const char *part = path, *slash; (slash = strchr(part, '/')); part = slash + 1) {
        int len = 0;
        (void)sscanf(part, "PG_%*[0-9.]_%*9[0-9]%n", &len);
        *folder_len = (size_t)(slash + 1 - path);
        if (len && part + len == slash) return true;
    }
    return false;
}

/* MariaDB has MySQL's files too, so the later row wins. */
const struct db_server *db_server_of_file(const char *path, size_t *folder_len)
{
    const size_t len = strlen(path);
    for (size_t i = sizeof SERVERS / sizeof *SERVERS; i--;)
        for (const char *const *mark = SERVERS[i].marks; *mark; mark++) {
            if (len < strlen(*mark)) continue;
            *folder_len = len - strlen(*mark);
            if ((!*folder_len || path[*folder_len - 1] == '/') && strcmp(path + *folder_len, *mark) == 0)
                return &SERVERS[i];
        }
    return is_in_tablespace(path, folder_len) ? &SERVERS[0] : NULL;
}

/* ---- evidence ---- */

struct search {
    const struct db_server *server;
    int folder;
    struct stat identity;
    struct stat parent; /* of a tablespace; otherwise zeros */
    char pid_file[PATH_MAX + 32];
    const char *pid, *recorded_folder; /* from that; "": none */
};

static bool is_file(int dir, const char *path, const struct stat *wanted)
{
    struct stat st;
    return fstatat(dir, path, &st, 0) == 0 && st.st_dev == wanted->st_dev && st.st_ino == wanted->st_ino;
}

/* The text is empty if the file cannot be read. */
static char *read_start(int dir, const char *name, char *text, size_t cap)
{
    const int fd = openat(dir, name, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
    const ssize_t len = fd < 0 ? 0 : read(fd, text, cap - 1);
    if (fd >= 0) close(fd);
    text[len > 0 ? len : 0] = 0;
    return text;
}

/* A lock shows through the walls of every container.  PostgreSQL takes none. */
static bool has_locked_mark(const struct search *s)
{
    bool is_locked = false;
    for (const char *const *mark = s->server->marks; *mark && !is_locked; mark++) {
        struct flock lock = {.l_type = F_RDLCK, .l_whence = SEEK_SET};
        const int fd = openat(s->folder, *mark, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
        if (fd < 0) continue;
        is_locked = fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
        close(fd);
    }
    return is_locked;
}

/* The server's folder has a link to the parent of each. */
static bool has_tablespace(const struct search *s, int process)
{
    const int fd = openat(process, "cwd/pg_tblspc", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *links = fd < 0 ? NULL : fdopendir(fd);
    bool has = false;
    if (!links && fd >= 0) close(fd);
    for (const struct dirent *d; links && !has && (d = readdir(links));)
        has = *d->d_name != '.' && is_file(fd, d->d_name, &s->parent);
    if (links) closedir(links);
    return has;
}

/* A server works in its folder, but so may a shell.  Where another user's process works is hidden, and then
 * the pid file has to name both it and this very folder. */
static bool works_in_folder(const struct search *s, int process, const char *pid)
{
    char program[32];
    const char *const *known = s->server->programs;
    const bool is_recorded = strcmp(pid, s->pid) == 0;
    program[strcspn(read_start(process, "comm", program, sizeof program), "\n")] = 0;
    while (*known && strcmp(*known, program) != 0) known++;
    if (!*known && !is_recorded) return false;
    if (*known && s->parent.st_ino && has_tablespace(s, process)) return true;
    errno = 0;
    if (is_file(process, "cwd", &s->identity)) return true;
    return errno == EACCES && *known && is_recorded && is_file(AT_FDCWD, s->recorded_folder, &s->identity);
}

/* The name is compared first, because another file may be on a share that hangs. */
static bool is_mark_open_for_writing(const struct search *s, int descriptors, const char *number)
{
    char target[PATH_MAX];
    struct stat link, file;
    const ssize_t len = readlinkat(descriptors, number, target, sizeof target - 1);
    target[len > 0 ? len : 0] = 0;
    for (const char *const *mark = s->server->marks; *mark; mark++)
        if (strcmp(basename(target), basename(*mark)) == 0)
            return fstatat(descriptors, number, &link, AT_SYMLINK_NOFOLLOW) == 0 && link.st_mode & S_IWUSR &&
                   fstatat(s->folder, *mark, &file, 0) == 0 && is_file(descriptors, number, &file);
    return false;
}

static bool writes_mark(const struct search *s, int process)
{
    const int fd = openat(process, "fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *descriptors = fd < 0 ? NULL : fdopendir(fd);
    bool writes = false;
    if (!descriptors && fd >= 0) close(fd);
    for (const struct dirent *d; descriptors && !writes && (d = readdir(descriptors));)
        writes = is_mark_open_for_writing(s, fd, d->d_name);
    if (descriptors) closedir(descriptors);
    return writes;
}

static bool has_process(const struct search *s)
{
    DIR *all = opendir("/proc");
    bool found = false;
    for (const struct dirent *d; all && !found && (d = readdir(all));) {
        if (!isdigit((unsigned char)*d->d_name)) continue;
        const int process = openat(dirfd(all), d->d_name, O_PATH | O_DIRECTORY | O_CLOEXEC);
        if (process < 0) continue;
        found = works_in_folder(s, process, d->d_name) || writes_mark(s, process);
        close(process);
    }
    if (all) closedir(all);
    return found;
}

bool db_server_uses(const struct db_server *server, const char *folder)
{
    struct search s = {.server = server, .folder = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC)};
    if (s.folder < 0) return false;
    size_t len;
    char inside[PATH_MAX + 2];
    (void)snprintf(inside, sizeof inside, "%s/", folder);
    if (is_in_tablespace(inside, &len)) (void)fstatat(s.folder, "..", &s.parent, 0);
    char *lines = read_start(s.folder, PID_FILE, s.pid_file, sizeof s.pid_file);
    s.pid = strsep(&lines, "\n");
    s.recorded_folder = lines ? strsep(&lines, "\n") : "";
    const bool uses = fstat(s.folder, &s.identity) == 0 && (has_locked_mark(&s) || has_process(&s));
    close(s.folder);
    return uses;
}
