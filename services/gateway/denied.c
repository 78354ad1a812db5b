#include "services/gateway/denied.h"

#include "log/typed.h"

#include <errno.h>
#include <stdlib.h>

enum { FILE_MAX = 64 << 20 };

static int by_name(const void *a, const void *b)
{
    return memcmp(((const struct dsdn_gateway_denied *)a)->name,
                  ((const struct dsdn_gateway_denied *)b)->name, 32);
}

/* One line: nothing, a comment, or a name.  False: something else. */
static bool read_line(char *line, struct dsdn_gateway_denied *out, uint32_t *cnt)
{
    char *rest = NULL, *name = strtok_r(line, " \t", &rest), *word = strtok_r(NULL, " \t", &rest);
    if (!name || *name == '#') return true;
    if (strlen(name) != 64 || !dsdn_hex_decode(name, 32, out->name)) return false;
    out->law = word && strcmp(word, "law") == 0;
    ++*cnt;
    return !word || out->law || *word == '#';
}

static int read_lines(char *text, const char *path, struct denied *out, struct dsdn_error *error)
{
    uint32_t lines = 1, at = 0;
    for (const char *p = text; *p; p++) lines += *p == '\n';
    out->list = calloc(lines, sizeof *out->list);
    if (!out->list) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %s", path);
    for (char *line = text, *end; line; line = end ? end + 1 : NULL) {
        end = strchr(line, '\n');
        if (end) *end = 0;
        at++;
        if (!read_line(line, &out->list[out->cnt], &out->cnt))
            return dsdn_fail(error, DSDN_E_USAGE,
                             "%s, line %u, is not a file hash of 64 hex digits, optionally followed by the word law", path,
                             at);
    }
    qsort(out->list, out->cnt, sizeof *out->list, by_name);
    return DSDN_OK;
}

int denied_read(struct denied *d, const char *path, bool *news, struct dsdn_error *error)
{
    struct stat now;
    uint8_t *bytes = NULL;
    size_t len = 0;
    *news = false;
    if (stat(path, &now)) return dsdn_fail_errno(error, errno, "reading %s", path);
    /* Emptying a file and writing it can have one time. */
    if (now.st_mtim.tv_sec == d->read.st_mtim.tv_sec && now.st_mtim.tv_nsec == d->read.st_mtim.tv_nsec &&
        now.st_size == d->read.st_size && now.st_ino == d->read.st_ino)
        return DSDN_OK;
    struct denied fresh = {.read = now};
    int rc = dsdn_typed_read(&dsdn_io_system, path, FILE_MAX, &bytes, &len, error);
    char *text = rc ? NULL : realloc(bytes, len + 1);
    if (!rc && !text) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %s", path);
    if (text) {
        text[len] = 0;
        rc = read_lines(text, path, &fresh, error);
    }
    free(text ? text : (char *)bytes);
    if (rc) {
        free(fresh.list);
        return rc;
    }
    free(d->list);
    *d = fresh;
    *news = true;
    return DSDN_OK;
}
