#include "products/ledger/service/change_files.h"

#include "log/io.h"
#include "log/private_dir.h"
#include "log/source.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define ID_FIELD   "id: "
#define INDEX_MARK "ix"

enum { DIGITS_MAX = 19, SLACK = 16, ROLLBACK_MAX = 512, TRAILER_LEN = 8 + 2 };

/* ---- cursors ---- */

struct change_cursor change_cursor_of(uint64_t next, const uint8_t *hash)
{
    struct change_cursor cursor = {.next = next};
    memcpy(cursor.hash, hash, CURSOR_HASH_LEN);
    return cursor;
}

bool change_cursor_equal(struct change_cursor a, struct change_cursor b)
{
    return a.next == b.next && memcmp(a.hash, b.hash, CURSOR_HASH_LEN) == 0;
}

const char *change_cursor_text(struct change_cursor cursor, char out[CURSOR_TEXT_CAP])
{
    char hash[2 * CURSOR_HASH_LEN + 1];
    dsdn_hex_encode(cursor.hash, CURSOR_HASH_LEN, hash);
    (void)snprintf(out, CURSOR_TEXT_CAP, "%" PRIu64 "-%s", cursor.next, hash);
    return out;
}

bool change_cursor_parse(const char *text, struct change_cursor *cursor)
{
    const size_t digits = strspn(text, "0123456789");
    if (!digits || digits > DIGITS_MAX || text[digits] != '-') return false;
    const char *hash = text + digits + 1;
    cursor->next = strtoull(text, NULL, 10);
    return strlen(hash) == 2 * sizeof cursor->hash && dsdn_hex_decode(hash, CURSOR_HASH_LEN, cursor->hash);
}

static const char *path_of(const struct change_files *f, struct change_cursor from, char out[PATH_MAX])
{
    char name[CURSOR_TEXT_CAP];
    (void)snprintf(out, PATH_MAX, "%s/%s", f->dir, change_cursor_text(from, name));
    return out;
}

/* ---- reading ---- */

static bool measure(int fd, struct change_message *m)
{
    uint8_t trailer[TRAILER_LEN];
    struct stat file;
    if (fstat(fd, &file) != 0 || pread(fd, trailer, TRAILER_LEN, file.st_size - TRAILER_LEN) != TRAILER_LEN)
        return false;
    m->len = (uint64_t)file.st_size;
    if (memcmp(trailer + 8, INDEX_MARK, 2) != 0) return true;
    const uint64_t both = m->len - TRAILER_LEN;
    m->len = dsdn_load64(trailer);
    m->index_len = both - m->len;
    return m->len <= both;
}

static bool describe(int fd, struct change_message *m)
{
    char line[sizeof ID_FIELD + CURSOR_TEXT_CAP] = "", end[2];
    if (!measure(fd, m) || pread(fd, line, sizeof line - 1, 0) <= 0) return false;
    if (pread(fd, end, 2, (off_t)m->len - 2) != 2 || memcmp(end, "\n\n", 2) != 0) return false;
    line[strcspn(line, "\n")] = 0;
    return change_cursor_parse(line + strlen(ID_FIELD), &m->to);
}

/* Returns a descriptor, or -1. */
static int open_message(const struct change_files *f, struct change_cursor from, struct change_message *m)
{
    char path[PATH_MAX];
    *m = (struct change_message){.from = from};
    int fd = open(path_of(f, from, path), O_RDONLY | O_CLOEXEC);
    if (fd < 0 || describe(fd, m)) return fd;
    close(fd);
    return -1;
}

bool change_files_find(const struct change_files *f, struct change_cursor from, struct change_message *m)
{
    int fd = open_message(f, from, m);
    if (fd >= 0) close(fd);
    return fd >= 0;
}

bool change_file_map(const struct change_files *f, const struct change_message *m, struct change_file *file)
{
    struct change_message now;
    int fd = open_message(f, m->from, &now);
    if (fd < 0) return false;
    const bool same = change_cursor_equal(now.to, m->to);
    const uint8_t *bytes =
        same ? mmap(NULL, now.len + now.index_len, PROT_READ, MAP_PRIVATE, fd, 0) : MAP_FAILED;
    close(fd);
    if (bytes == MAP_FAILED) return false;
    *file = (struct change_file){{bytes, now.len}, {bytes + now.len, now.index_len}};
    return true;
}

void change_file_unmap(struct change_file *file)
{
    if (file->text.bytes) munmap((void *)file->text.bytes, file->text.len + file->index.len);
    *file = (struct change_file){.text.bytes = NULL};
}

/* ---- deleting the oldest ---- */

static int trim(struct change_files *f, struct dsdn_error *error)
{
    struct dirent **entries;
    uint64_t files = 0, bytes = 0;
    int cnt = scandir(f->dir, &entries, NULL, versionsort);
    if (cnt < 0) return dsdn_fail_errno(error, errno, "reading %.250s", f->dir);
    while (cnt--) {
        char path[PATH_MAX + NAME_MAX];
        struct stat file;
        (void)snprintf(path, sizeof path, "%s/%s", f->dir, entries[cnt]->d_name);
        free(entries[cnt]);
        if (lstat(path, &file) != 0 || !S_ISREG(file.st_mode)) continue;
        if (files >= f->files_max || bytes >= f->bytes_max) (void)unlink(path); /* or the next time */
        files++;
        bytes += (uint64_t)file.st_size;
    }
    free((void *)entries);
    f->files_added = f->bytes_added = 0;
    return DSDN_OK;
}

int change_files_open(struct change_files *f, struct dsdn_error *error)
{
    int rc = dsdn_private_dir_make(f->dir, error);
    return rc ? rc : trim(f, error);
}

/* ---- writing ---- */

void change_message_begin(struct dsdn_text *t, const char *type, struct change_cursor to)
{
    char cursor[CURSOR_TEXT_CAP];
    dsdn_text_format(t, ID_FIELD "%s\nevent: %s\ndata: ", change_cursor_text(to, cursor), type);
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "type", type);
    dsdn_text_member_string(t, "cursor", cursor);
    dsdn_text_member_u64(t, "next", to.next);
}

static void append_index(struct dsdn_text *message, struct dsdn_view index)
{
    uint8_t len[8];
    dsdn_store64(len, message->len);
    message->max += index.len + TRAILER_LEN;
    dsdn_text_put(message, index.bytes, index.len);
    dsdn_text_put(message, len, sizeof len);
    dsdn_text_put(message, INDEX_MARK, 2);
}

static int store(const struct change_files *f, struct change_cursor from, struct dsdn_text *message,
                 struct dsdn_view index, struct dsdn_error *error)
{
    char path[PATH_MAX];
    dsdn_text_close(message, '}');
    dsdn_text_put(message, "\n\n", 2);
    if (index.len) append_index(message, index);
    int rc = dsdn_text_status(message, error);
    return rc ? rc
              : dsdn_io_write_file(&dsdn_io_system, path_of(f, from, path), message->bytes, message->len,
                                   error);
}

static int store_rollback(const struct change_files *f, struct change_cursor from, struct change_cursor to,
                          struct dsdn_error *error)
{
    struct dsdn_text message;
    dsdn_text_init(&message, ROLLBACK_MAX, 0);
    change_message_begin(&message, "rollback", to);
    int rc = store(f, from, &message, (struct dsdn_view){NULL, 0}, error);
    dsdn_text_free(&message);
    return rc;
}

/* The newest state is done first, so that after a crash the rest can still be found. */
int change_files_roll_back(struct change_files *f, struct change_cursor to, struct dsdn_error *error)
{
    struct dsdn_buffer undone = {0};
    struct change_message m = {.to = to};
    char path[PATH_MAX];
    int rc = DSDN_OK;
    while (!rc && change_files_find(f, m.to, &m) && m.to.next > m.from.next)
        rc = dsdn_buffer_add(&undone, (const uint8_t *)&m.to, sizeof m.to, error);
    const struct change_cursor *states = (const void *)undone.bytes;
    for (size_t i = undone.len / sizeof *states; !rc && i--;) rc = store_rollback(f, states[i], to, error);
    dsdn_buffer_free(&undone);
    if (rc || unlink(path_of(f, to, path)) == 0 || errno == ENOENT) return rc;
    return dsdn_fail_errno(error, errno, "deleting %.250s", path);
}

int change_files_add(struct change_files *f, struct change_cursor from, struct change_cursor to,
                     struct dsdn_text *message, struct dsdn_view index, struct dsdn_error *error)
{
    struct change_message after;
    assert(to.next == from.next + 1);
    int rc = change_files_roll_back(f, from, error);
    const bool returns = !rc && change_files_find(f, to, &after) && after.to.next < to.next;
    if (returns) rc = change_files_roll_back(f, to, error); /* its own rollback no longer holds */
    if (!rc) rc = store(f, from, message, index, error);
    f->files_added++;
    f->bytes_added += message->len;
    const bool full = f->files_added > f->files_max / SLACK || f->bytes_added > f->bytes_max / SLACK;
    return rc || !full ? rc : trim(f, error);
}
