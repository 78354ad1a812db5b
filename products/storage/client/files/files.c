#include "products/storage/client/files/files.h"

#include "client/agent.h"
#include "log/hash.h"
#include "log/io.h"
#include "log/json.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

enum { LINE = 8192, OBJECT = 64, LIST_MAX = 256 << 20 };

/* False for a malformed line, or one that a crash cut short: it would give a wrong name. */
static bool read_entry(char *line, struct file_entry *e)
{
    char *end, *newline = strchr(line, '\n');
    if (!newline) return false;
    *newline = 0;
    *e = (struct file_entry){.stored = true};
    if (strlen(line) < OBJECT + 4 || line[OBJECT] != ' ' || !dsdn_hex_decode(line, 32, e->object)) return false;
    e->size = strtoull(line + OBJECT + 1, &end, 10);
    if (*end == ':' || *end == '?') {
        e->stored = *end == ':';
        e->has_print = strlen(end) > 65 && dsdn_hex_decode(end + 1, 32, e->print);
        if (!e->has_print) return false;
        end += 65;
    }
    e->name = end + 1;
    return *end == ' ' && *e->name;
}

static int open_list(const char *home, char path[AGENT_PATH_LEN], FILE **f, struct dsdn_error *error)
{
    int rc = client_path(home, "files", path, error);
    if (rc) return rc;
    *f = fopen(path, "re");
    return *f || errno == ENOENT ? DSDN_OK : dsdn_fail_errno(error, errno, "opening %s", path);
}

static int close_list(FILE *f, const char *path, struct dsdn_error *error)
{
    int rc = ferror(f) ? dsdn_fail_errno(error, errno, "reading %s", path) : DSDN_OK;
    fclose(f);
    return rc;
}

int client_files_each(const char *home, bool (*each)(void *self, const struct file_entry *e), void *self,
               struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN], line[LINE];
    struct file_entry e;
    FILE *f = NULL;
    int rc = open_list(home, path, &f, error);
    while (f && fgets(line, sizeof line, f))
        if (read_entry(line, &e) && !each(self, &e)) break;
    return f ? close_list(f, path, error) : rc;
}

static void write_entry(struct dsdn_text *t, const struct file_entry *e)
{
    char object[65], print[65];
    dsdn_hex_encode(e->object, 32, object);
    dsdn_hex_encode(e->print, 32, print);
    if (e->has_print)
        dsdn_text_format(t, "%s %" PRIu64 "%c%s %s\n", object, e->size, e->stored ? ':' : '?', print, e->name);
    else
        dsdn_text_format(t, "%s %" PRIu64 " %s\n", object, e->size, e->name);
}

/* Commands that only read the network also add to the cache, so it has a lock of its own.  Close *fd to release it. */
static int lock_list(const char *home, int *fd, struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    int rc = client_path(home, "files.lock", path, error);
    if (!rc) rc = dsdn_io_open(&dsdn_io_system, path, O_RDWR | O_CREAT, 0600, fd, error);
    while (!rc && flock(*fd, LOCK_EX) != 0)
        if (errno != EINTR) rc = dsdn_fail_errno(error, errno, "locking %s", path);
    return rc;
}

static int rewrite(const char *home, const uint8_t object[32], const struct file_entry *entry, struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN], line[LINE], kept[LINE];
    struct file_entry e;
    struct dsdn_text t;
    FILE *f = NULL;
    int rc = open_list(home, path, &f, error);
    if (rc) return rc;
    dsdn_text_init(&t, LIST_MAX, 0);
    while (f && fgets(line, sizeof line, f)) {
        strcpy(kept, line);
        if (read_entry(line, &e) && !dsdn_equal32(e.object, object)) dsdn_text_put(&t, kept, strlen(kept));
    }
    if (f) rc = close_list(f, path, error);
    if (entry) write_entry(&t, entry);
    if (!rc) rc = dsdn_text_status(&t, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, t.bytes, t.len, error);
    dsdn_text_free(&t);
    return rc;
}

int client_files_put(const char *home, const uint8_t object[32], const struct file_entry *entry,
              struct dsdn_error *error)
{
    int lock = -1, rc = lock_list(home, &lock, error);
    if (!rc) rc = rewrite(home, object, entry, error);
    if (lock >= 0) close(lock);
    return rc;
}

/* False if the list is missing or its last line is incomplete. */
static bool append(const char *path, const struct file_entry *entry)
{
    struct dsdn_text t;
    char last = 0;
    int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0) return false;
    off_t end = lseek(fd, 0, SEEK_END);
    dsdn_text_init(&t, LINE, 0);
    write_entry(&t, entry);
    bool done = end > 0 && pread(fd, &last, 1, end - 1) == 1 && last == '\n' && !dsdn_text_status(&t, NULL) &&
                !dsdn_io_write_at(&dsdn_io_system, fd, t.bytes, t.len, (uint64_t)end, path, NULL);
    dsdn_text_free(&t);
    close(fd);
    return done;
}

int client_files_add(const char *home, const struct file_entry *entry, struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    int lock = -1, rc = lock_list(home, &lock, error);
    if (!rc && (client_path(home, "files", path, NULL) || !append(path, entry))) rc = rewrite(home, entry->object, entry, error);
    if (lock >= 0) close(lock);
    return rc;
}
