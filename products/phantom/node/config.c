#include "products/phantom/node/config.h"

#include "log/lines.h"
#include "services/host/p2p/toml.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FILE_MAX = 64 << 10 };

struct reading {
    struct phantom_config *config;
    struct toml_failure failure; /* its message is empty until something fails */
};

static uint32_t *field_of(struct phantom_config *config, const struct toml_item *item)
{
    if (!item->table || strcmp(item->table, "node.cache") != 0) return NULL;
    if (strcmp(item->key, "header_cap") == 0) return &config->header_cap;
    return strcmp(item->key, "payload_cap") == 0 ? &config->payload_cap : NULL;
}

static bool visit(void *self, const struct toml_item *item)
{
    struct reading *r = self;
    struct toml_failure *f = &r->failure;
    uint32_t *field = field_of(r->config, item);
    f->place = item->key_place;
    if (!field && item->type == TOML_IS_TABLE) return true;
    if (!field)
        (void)snprintf(f->message, sizeof f->message,
                       "unknown setting %.60s; [node.cache] takes header_cap and payload_cap", item->key);
    else if (item->type != TOML_IS_INTEGER || item->integer < 0 || item->integer > PHANTOM_CACHE_MAX)
        (void)snprintf(f->message, sizeof f->message, "%s must be a number from 0 to %u", item->key,
                       PHANTOM_CACHE_MAX);
    else
        *field = (uint32_t)item->integer;
    return !f->message[0];
}

int phantom_config_load(struct phantom_config *config, const char *path, struct dsdn_error *error)
{
    struct reading r = {.config = config};
    char *text;
    int rc = dsdn_lines_read(path, FILE_MAX, &text, error);
    if (rc) return rc;
    bool parsed = toml_read_nested(text, strlen(text), visit, &r, &r.failure);
    free(text);
    if (parsed && !r.failure.message[0]) return 0;
    if (!r.failure.place.line) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to read %.200s", path);
    return dsdn_fail(error, DSDN_E_USAGE, "%.200s, line %u: %s", path, r.failure.place.line,
                     r.failure.message);
}
