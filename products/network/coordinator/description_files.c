/* description_files.c: description_create. */
#include "products/network/coordinator/description.h"

#include "log/io.h"
#include "log/private_dir.h"
#include "log/typed.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { LABEL_CAP = DESCRIPTION_ZONE_MAX + 16 };

/* Empty: the description needs none. */
struct outputs {
    char network_file[CONFIG_PATH_CAP], nodes[CONFIG_PATH_CAP];
};

static int choose_path(const struct genesis_options *o, const char *name, const char *ending,
                       char path[CONFIG_PATH_CAP], struct dsdn_error *error)
{
    const char *slash = dsdn_io_special(o->output) ? NULL : strrchr(o->output, '/');
    if (o->draft)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "bootstrap_nodes and regions need the genesis hash; leave them out for a draft");
    if (snprintf(path, CONFIG_PATH_CAP, "%.*s%s%s", slash ? (int)(slash + 1 - o->output) : 0, o->output, name,
                 ending) >= CONFIG_PATH_CAP)
        return dsdn_fail(error, DSDN_E_USAGE, "the path of --output is too long");
    if (!strcmp(path, o->output))
        return dsdn_fail(error, DSDN_E_USAGE, "--config writes %.200s; choose another --output", path);
    return access(path, F_OK)
               ? DSDN_OK
               : dsdn_fail(error, DSDN_E_EXISTS,
                           "%.200s exists; remove it, or put --output in another directory", path);
}

/* `settings` borrows its strings. */
static int write_node(const char *parent, struct config settings, struct region *region, unsigned number,
                      struct dsdn_error *error)
{
    char label[LABEL_CAP], dir[CONFIG_PATH_CAP], path[CONFIG_PATH_CAP];
    (void)snprintf(label, sizeof label, "%.*s-%u", DESCRIPTION_ZONE_MAX, region->name, number);
    settings.zone = region->name;
    settings.label = label;
    int rc = config_path(parent, label, dir, error);
    if (!rc) rc = dsdn_private_dir_make(dir, error);
    if (!rc) rc = config_path(dir, "dsdn.toml", path, error);
    return rc ? rc : config_save(path, CONFIG_SETTINGS, &settings, error);
}

static void report(const struct genesis_options *o, const char *what, const char *path)
{
    char text[CONFIG_PATH_CAP + 100];
    (void)snprintf(text, sizeof text, "wrote %s to %s", what, path);
    if (o->notice && *path) o->notice(o->self, false, text);
}

static int write_outputs(struct description *d, const struct genesis_options *o, const struct outputs *out,
                         struct dsdn_error *error)
{
    if (!config_set(&d->network.network_id, o->network))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    int rc =
        *out->network_file ? config_save(out->network_file, CONFIG_NETWORK, &d->network, error) : DSDN_OK;
    if (!rc && *out->nodes) rc = dsdn_private_dir_make(out->nodes, error);
    for (struct region *region = d->regions; region < d->regions + d->region_cnt; region++)
        for (unsigned number = 1; !rc && number <= region->node_cnt; number++)
            rc = write_node(out->nodes, d->network, region, number, error);
    if (rc) return rc;
    report(o, "the network file", out->network_file);
    report(o, "a data directory for each storage node", out->nodes);
    return DSDN_OK;
}

int description_create(const char *path, struct genesis_options *o, struct genesis_created *created,
                       struct dsdn_error *error)
{
    const char *given_name = o->network;
    struct description d = {.region_cnt = 0};
    struct outputs out = {"", ""};
    uint8_t *text;
    size_t len;
    int rc = dsdn_typed_read(&dsdn_io_system, path, CONFIG_MAX, &text, &len, error);
    if (rc) return rc;
    rc = description_parse((struct dsdn_view){text, len}, path, &d, o, error);
    free(text);
    if (o->level == GENESIS_LEVEL_DEFAULT && o->accounts.validator_cnt) o->level = 2;
    if (!rc && d.network.static_peers.cnt) rc = choose_path(o, d.name, ".toml", out.network_file, error);
    if (!rc && d.region_cnt) rc = choose_path(o, d.name, "-nodes", out.nodes, error);
    if (!rc) rc = genesis_create(o, created, error);
    if (!rc) memcpy(d.network.genesis, created->hash, 32);
    if (!rc) rc = write_outputs(&d, o, &out, error);
    if (!rc && o->accounts.validator_cnt && !o->accounts.balance_cnt && !o->draft && o->notice)
        o->notice(o->self, true, "warning: no account has tokens to spend; --account KEY=TOKENS gives some");
    config_free(&d.network);
    o->network = given_name;
    return rc;
}
