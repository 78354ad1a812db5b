#include "products/compute/guest/private.h"

#include "log/array.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

int64_t now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

void *must(void *allocated)
{
    if (!allocated) _exit(1);
    return allocated;
}

void must_fit(bool fits)
{
    if (!fits) _exit(1);
}

void close_fd(int *fd)
{
    int kept = errno;
    if (*fd >= 0) close(*fd);
    *fd = -1;
    errno = kept;
}

bool open_pipe(int ends[2], int ours)
{
    return pipe2(ends, O_CLOEXEC) == 0 && fcntl(ends[ours], F_SETFL, O_NONBLOCK) == 0;
}

bool write_all(int fd, const void *bytes, size_t len)
{
    for (size_t at = 0; at < len;) {
        ssize_t n = write(fd, (const char *)bytes + at, len - at);
        if (n <= 0) return false;
        at += (size_t)n;
    }
    return true;
}

bool write_text(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_NONBLOCK | O_CLOEXEC, 0644);
    bool done = fd >= 0 && write_all(fd, text, strlen(text));
    close_fd(&fd);
    return done;
}

bool read_text(const char *path, char *text, size_t cap)
{
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    size_t len = 0;
    for (ssize_t n; fd >= 0 && len < cap - 1 && (n = read(fd, text + len, cap - 1 - len)) > 0;)
        len += (size_t)n;
    text[len] = 0;
    close_fd(&fd);
    return len > 0;
}

uint64_t number_after(const char *text, const char *key)
{
    const char *at = strstr(text, key);
    return at ? strtoull(at + strlen(key), NULL, 10) : 0;
}

bool make_directories(const char *path)
{
    char *copy = must(strdup(path));
    for (char *slash = copy; (slash = strchr(slash, '/')); *slash++ = '/') {
        *slash = 0;
        if (*copy) (void)mkdir(copy, 0755);
    }
    free(copy);
    return mkdir(path, 0755) == 0 || errno == EEXIST;
}

bool bind_mount(const char *from, const char *to, bool read_only)
{
    return mount(from, to, NULL, MS_BIND | MS_REC, NULL) == 0 &&
           (!read_only ||
            mount(NULL, to, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NOSUID | MS_NODEV, NULL) == 0);
}

void words_add(struct words *w, const char *text, size_t len)
{
    must_fit(ARRAY_RESERVE(w->items, w->cap, w->cnt + 2));
    w->items[w->cnt++] = must(strndup(text, len));
    w->items[w->cnt] = NULL;
}

static char **find_variable(const struct words *w, const char *name, size_t len)
{
    for (size_t i = 0; i < w->cnt; i++)
        if (strncmp(w->items[i], name, len) == 0 && w->items[i][len] == '=') return &w->items[i];
    return NULL;
}

void words_set(struct words *w, const char *text, size_t len)
{
    const char *sign = memchr(text, '=', strnlen(text, len));
    char **old = sign ? find_variable(w, text, (size_t)(sign - text)) : NULL;
    if (old) {
        free(*old);
        *old = must(strndup(text, len));
    } else if (sign) {
        words_add(w, text, len);
    }
}

void words_set_all(struct words *w, const struct words *from)
{
    for (size_t i = 0; i < from->cnt; i++) words_set(w, from->items[i], strlen(from->items[i]));
}

const char *words_get(const struct words *w, const char *name)
{
    char **found = find_variable(w, name, strlen(name));
    return found ? *found + strlen(name) + 1 : NULL;
}

struct words words_split(const char *text, char separator)
{
    struct words w = {0};
    for (const char *end; text && *text; text = *end ? end + 1 : end) {
        end = strchrnul(text, separator);
        if (end > text) words_add(&w, text, (size_t)(end - text));
    }
    return w;
}

/* A last word without its zero byte may have been cut short. */
bool words_read(struct words *w, int fd)
{
    FILE *file = must(fdopen(fd, "r"));
    char *word = NULL;
    size_t cap = 0;
    for (ssize_t len; (len = getdelim(&word, &cap, 0, file)) > 0;)
        if (len > 1 && !word[len - 1]) words_add(w, word, (size_t)len);
    free(word);
    bool done = !ferror(file);
    return fclose(file) == 0 && done;
}

void words_free(struct words *w)
{
    for (size_t i = 0; i < w->cnt; i++) free(w->items[i]);
    free(w->items);
    *w = (struct words){0};
}
