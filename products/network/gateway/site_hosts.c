#include "products/network/gateway/site_hosts.h"

#include "log/lines.h"
#include "products/storage/gateway/label.h"

#include <stdlib.h>

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct site_host *)a)->name, ((const struct site_host *)b)->name);
}

static bool read_line(struct dsdn_line line, struct site_hosts *hosts)
{
    char host[SITE_HOST_CAP];
    struct dsdn_line typed, key;
    if (!dsdn_line_next_word(&line, &typed) || !dsdn_line_next_word(&line, &key) || line.len) return false;
    char *name = hosts->text + (typed.at - hosts->text);
    name[typed.len] = 0;
    if (strchr(name, ':') || !site_host_parse(name, host)) return false;
    struct site_host *h = &hosts->list[hosts->cnt++];
    h->name = memcpy(name, host, strlen(host) + 1);
    return site_key_parse(key.at, key.len, h->key);
}

static int read_lines(struct site_hosts *hosts, const char *path, struct dsdn_error *error)
{
    struct dsdn_line_reader lines = dsdn_lines_of(hosts->text, strlen(hosts->text));
    hosts->list = calloc(dsdn_lines_count_entries(lines) + 1, sizeof *hosts->list);
    if (!hosts->list) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %s", path);
    for (struct dsdn_line line; dsdn_lines_next_entry(&lines, &line);)
        if (!read_line(line, hosts))
            return dsdn_fail(
                error, DSDN_E_USAGE,
                "%s, line %u, is not a host name without a port, followed by the label or hash of a site",
                path, lines.number);
    qsort(hosts->list, hosts->cnt, sizeof *hosts->list, compare_names);
    for (size_t i = 1; i < hosts->cnt; i++)
        if (!compare_names(&hosts->list[i - 1], &hosts->list[i])) return dsdn_fail(error, DSDN_E_USAGE, "%s lists %s twice", path, hosts->list[i].name);
    return DSDN_OK;
}

int site_hosts_read(struct site_hosts *hosts, const char *path, struct dsdn_error *error)
{
    struct site_hosts fresh = {.list = NULL};
    int rc = list_file_read(path, &hosts->read, &fresh.read, &fresh.text, error);
    if (!fresh.text) return rc;
    rc = read_lines(&fresh, path, error);
    site_hosts_free(rc ? &fresh : hosts);
    if (!rc) *hosts = fresh;
    return rc;
}

const struct site_host *site_hosts_find(const struct site_hosts *hosts, const char *name)
{
    return hosts->cnt ? bsearch(&(struct site_host){.name = name}, hosts->list, hosts->cnt, sizeof *hosts->list, compare_names) : NULL;
}

void site_hosts_free(struct site_hosts *hosts)
{
    free(hosts->list);
    free(hosts->text);
}
