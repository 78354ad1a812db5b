#include "services/gateway/site_hosts.h"

#include "sinks/gateway/label.h"

#include <stdlib.h>

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct site_host *)a)->name, ((const struct site_host *)b)->name);
}

static bool read_line(char *line, struct site_hosts *hosts)
{
    char *rest = NULL, host[SITE_HOST_CAP];
    char *name = strtok_r(line, " \t\r", &rest);
    if (!name || *name == '#') return true;
    const char *key = strtok_r(NULL, " \t\r", &rest), *more = strtok_r(NULL, " \t\r", &rest);
    struct site_host *h = &hosts->list[hosts->cnt++];
    if (!key || (more && *more != '#') || strchr(name, ':') || !site_host_parse(name, host)) return false;
    h->name = memcpy(name, host, strlen(host) + 1);
    return site_key_parse(key, strlen(key), h->key);
}

static int read_lines(struct site_hosts *hosts, const char *path, struct dsdn_error *error)
{
    size_t lines = 1, number = 1;
    for (const char *c = hosts->text; *c; c++) lines += *c == '\n';
    if (!(hosts->list = calloc(lines, sizeof *hosts->list))) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %s", path);
    for (char *rest = hosts->text; rest; number++)
        if (!read_line(strsep(&rest, "\n"), hosts))
            return dsdn_fail(error, DSDN_E_USAGE, "%s, line %zu, is not a host name without a port, followed by the label or hash of a site", path, number);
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
