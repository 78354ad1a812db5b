#include "products/network/gateway/denied.h"

#include "log/lines.h"
#include "services/host/list_file.h"
#include "products/storage/gateway/label.h"

#include <stdlib.h>

static int by_name(const void *a, const void *b)
{
    return memcmp(((const struct dsdn_gateway_denied *)a)->name,
                  ((const struct dsdn_gateway_denied *)b)->name, 32);
}

static bool read_line(struct dsdn_line line, struct dsdn_gateway_denied *out)
{
    struct dsdn_line word;
    uint8_t second[32];
    if (!dsdn_line_next_word(&line, &word) || !site_key_parse(word.at, word.len, out->name)) return false;
    if (!dsdn_line_next_word(&line, &word)) return true;
    out->law = dsdn_line_is(word, "law");
    /* A remark may follow `law`, but a second name would silently stay unblocked. */
    return out->law && !(dsdn_line_next_word(&line, &word) && site_key_parse(word.at, word.len, second));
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

static int read_lines(const char *text, const char *path, struct denied *out, struct dsdn_error *error)
{
    struct dsdn_line_reader lines = dsdn_lines_of(text, strlen(text));
    out->list = calloc(dsdn_lines_count_entries(lines) + 1, sizeof *out->list);
    if (!out->list) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %s", path);
    for (struct dsdn_line line; dsdn_lines_next_entry(&lines, &line);) {
        if (!read_line(line, &out->list[out->cnt++]))
            return dsdn_fail(error, DSDN_E_USAGE,
                             "%s, line %u, is not a file hash of 64 hex digits or a site's label, optionally "
                             "followed by the word law",
                             path, lines.number);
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
