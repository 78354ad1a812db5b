#include "services/gateway/denied.h"

#include "services/gateway/list_file.h"
#include "sinks/gateway/label.h"

#include <stdlib.h>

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
    if (!site_key_parse(name, strlen(name), out->name)) return false;
    out->law = word && strcmp(word, "law") == 0;
    ++*cnt;
    if (!out->law) return !word || *word == '#';
    /* A remark may follow `law`, but a second name would silently stay unblocked. */
    uint8_t second[32];
    word = strtok_r(NULL, " \t", &rest);
    return !word || !site_key_parse(word, strlen(word), second);
}

/* A lookup in the sorted list finds any one of equal names, and `law` on one line must hold for all of them. */
static void merge_repeats(struct denied *d)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < d->cnt; i++) {
        if (cnt && !by_name(&d->list[cnt - 1], &d->list[i]))
            d->list[cnt - 1].law |= d->list[i].law;
        else
            d->list[cnt++] = d->list[i];
    }
    d->cnt = cnt;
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
                             "%s, line %u, is not a file hash of 64 hex digits or a site's label, optionally followed by the word law", path,
                             at);
    }
    qsort(out->list, out->cnt, sizeof *out->list, by_name);
    merge_repeats(out);
    return DSDN_OK;
}

int denied_read(struct denied *d, const char *path, bool *news, struct dsdn_error *error)
{
    struct denied fresh = {.list = NULL};
    char *text;
    *news = false;
    int rc = list_file_read(path, &d->read, &fresh.read, &text, error);
    if (!text) return rc;
    rc = read_lines(text, path, &fresh, error);
    free(text);
    if (rc) {
        free(fresh.list);
        return rc;
    }
    free(d->list);
    *d = fresh;
    *news = true;
    return DSDN_OK;
}
