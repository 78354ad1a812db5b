#include "apps/cli/catalogue.h"

static struct cli_list paths;

bool cli_read_catalogue(void *options, const char *path)
{
    (void)options;
    if (!*path || paths.cnt == CLI_LIST_MAX) return false;
    paths.items[paths.cnt++] = path;
    return true;
}

int cli_load_catalogues(uint32_t most, struct dsdn_error *error)
{
    uint32_t cnt = paths.cnt;
    int rc = DSDN_OK;
    paths.cnt = 0;
    if (cnt > most)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "give --catalogue once; only `dsdn-replay bisect` compares two modules");
    for (uint32_t i = 0; !rc && i < cnt; i++) rc = catalogue_load(paths.items[i], error);
    return rc;
}
