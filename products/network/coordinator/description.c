/* description.c: description_parse. */
#include "products/network/coordinator/description.h"

#include "log/text/number.h"
#include "log/typed.h"
#include "services/host/p2p/multiaddr.h"
#include "views/tokens.h"

#include <stdarg.h>
#include <yaml.h>

struct reader {
    yaml_document_t document;
    const char *path;
    struct description *description;
    struct genesis_options *options;
    struct dsdn_error *error;
};

typedef int read_node(struct reader *r, const yaml_node_t *node);

/* ---- YAML ---- */

__attribute__((format(printf, 3, 4))) static int refuse(const struct reader *r, const yaml_node_t *node,
                                                        const char *format, ...)
{
    char text[300];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    text[dsdn_shown(text, strlen(text))] = 0;
    return dsdn_fail(r->error, DSDN_E_USAGE, "%.150s: line %zu: %s", r->path, node->start_mark.line + 1,
                     text);
}

/* Empty for anything but a scalar. */
static const char *text_of(const yaml_node_t *node)
{
    if (!node || node->type != YAML_SCALAR_NODE ||
        memchr(node->data.scalar.value, 0, node->data.scalar.length))
        return "";
    return (const char *)node->data.scalar.value;
}

static bool is_absent(const yaml_node_t *node)
{
    return !node || (node->type == YAML_SCALAR_NODE && !node->data.scalar.length);
}

static const yaml_node_t *node_at(struct reader *r, int index)
{
    return yaml_document_get_node(&r->document, index);
}

/* Finds the values of a mapping whose keys are among `keys`, a list like "name, nodes".  `values` has a NULL
 * for each. */
static int read_fields(struct reader *r, const yaml_node_t *node, const char *keys,
                       const yaml_node_t **values)
{
    if (is_absent(node)) return DSDN_OK;
    if (node->type != YAML_MAPPING_NODE) return refuse(r, node, "expected a mapping with the keys %s", keys);
    for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start; pair < node->data.mapping.pairs.top;
         pair++) {
        const yaml_node_t *key = node_at(r, pair->key), **value = values;
        const char *name = text_of(key), *at = keys;
        for (; *at && (strcspn(at, ",") != strlen(name) || strncmp(at, name, strlen(name)) != 0); value++) {
            at += strcspn(at, ",");
            at += strspn(at, ", ");
        }
        if (!*at) return refuse(r, key, "unknown key \"%.60s\"; the keys here are %s", name, keys);
        if (*value) return refuse(r, key, "%s is set twice", name);
        *value = node_at(r, pair->value);
    }
    return DSDN_OK;
}

static int read_list(struct reader *r, const yaml_node_t *node, read_node *read_item)
{
    int rc = DSDN_OK;
    if (is_absent(node)) return DSDN_OK;
    if (node->type != YAML_SEQUENCE_NODE) return refuse(r, node, "expected a list");
    for (const yaml_node_item_t *item = node->data.sequence.items.start;
         !rc && item < node->data.sequence.items.top; item++)
        rc = read_item(r, node_at(r, *item));
    return rc;
}

/* These names become parts of paths. */
static int read_name(const struct reader *r, const yaml_node_t *node, char *out, size_t cap)
{
    if (!node) return DSDN_OK;
    const char *text = text_of(node);
    size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_");
    if (!len || text[len] || len >= cap)
        return refuse(r, node, "this name must have 1 to %zu letters, digits, - or _", cap - 1);
    memcpy(out, text, len + 1);
    return DSDN_OK;
}

/* ---- the genesis ---- */

static int read_network(struct reader *r, const yaml_node_t *node)
{
    enum { NAME, CHAIN_ID, FIELDS };
    const yaml_node_t *fields[FIELDS] = {NULL};
    struct description *d = r->description;
    int rc = read_fields(r, node, "name, chain_id", fields);
    if (!rc) rc = read_name(r, fields[NAME] ? fields[NAME] : fields[CHAIN_ID], d->name, sizeof d->name);
    if (!rc)
        rc =
            read_name(r, fields[CHAIN_ID] ? fields[CHAIN_ID] : fields[NAME], d->chain_id, sizeof d->chain_id);
    if (!r->options->network) r->options->network = d->chain_id;
    return rc;
}

static int read_validator(struct reader *r, const yaml_node_t *node)
{
    enum { PUBKEY, STAKE, NAME, FIELDS };
    static const char scheme[] = "ed25519:";
    const yaml_node_t *fields[FIELDS] = {NULL};
    struct genesis_validator v = {.source = r->path};
    int rc = read_fields(r, node, "pubkey, stake, name", fields);
    if (rc) return rc;
    const char *key = text_of(fields[PUBKEY]);
    if (!strncmp(key, scheme, strlen(scheme))) key += strlen(scheme);
    if (dsdn_typed_hex("pubkey", key, strlen(key), v.key, 32, NULL))
        return refuse(r, node, "pubkey must be ed25519: and the 64 hex digits that `dsdn key FILE` prints");
    if (fields[STAKE] && (!cli_tokens(text_of(fields[STAKE]), &v.units) || !v.units))
        return refuse(r, fields[STAKE], "stake must be a positive number of tokens");
    if (fields[NAME] && (!*text_of(fields[NAME]) || !accounts_read_name(text_of(fields[NAME]), &v)))
        return refuse(r, fields[NAME], "name must be a text of at most %d bytes", ACCOUNTS_NAME_MAX);
    return accounts_put_validator(&r->options->accounts, &v, r->error);
}

static int read_parameter(const struct reader *r, const yaml_node_t *key, const yaml_node_t *value,
                          struct parameters *p)
{
    static const struct {
        const char *alias, *name,
            *zeros; /* the zeros convert tokens to base units, and seconds to milliseconds */
    } aliases[] = {{"min_stake", "stake_min_validator", "00000000"},
                   {"epoch_duration", "validator_epoch_ms", "000"},
                   {"voting_period", "vote_ms", "000"}};
    const char *name = text_of(key), *zeros = "";
    char assignment[128];
    for (size_t i = 0; i < sizeof aliases / sizeof *aliases; i++) {
        if (strcmp(name, aliases[i].alias) != 0) continue;
        name = aliases[i].name;
        zeros = aliases[i].zeros;
    }
    const struct dsdn_parameter_desc *rule = dsdn_parameter_rule(name, strlen(name));
    if (!rule || rule < dsdn_parameters || rule >= dsdn_parameters + DSDN_PARAMETER_CNT)
        return refuse(r, key, "unknown parameter \"%.60s\"; see docs/reference/parameters.md", name);
    if (p->chosen[rule - dsdn_parameters]) return refuse(r, key, "%s is set twice", name);
    int len = snprintf(assignment, sizeof assignment, "%s=%s%s", name, text_of(value), zeros);
    if (*text_of(value) && len < (int)sizeof assignment && parameters_add(p, assignment)) return DSDN_OK;
    return refuse(r, value, "expected a whole number that puts %s between %lld and %lld %s", name,
                  (long long)rule->least, (long long)rule->most, rule->unit);
}

static int read_parameters(struct reader *r, const yaml_node_t *node)
{
    struct parameters own = {.token_nano_usd = 0}, *all = &r->options->parameters;
    int rc = DSDN_OK;
    if (is_absent(node)) return DSDN_OK;
    if (node->type != YAML_MAPPING_NODE)
        return refuse(r, node, "expected a mapping of parameters to numbers");
    for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start;
         !rc && pair < node->data.mapping.pairs.top; pair++)
        rc = read_parameter(r, node_at(r, pair->key), node_at(r, pair->value), &own);
    for (size_t i = 0; i < DSDN_PARAMETER_CNT; i++) {
        if (all->chosen[i]) continue;
        all->chosen[i] = own.chosen[i];
        all->value[i] = own.value[i];
    }
    return rc;
}

static int read_genesis(struct reader *r, const yaml_node_t *node)
{
    enum { VALIDATORS, PARAMETERS, FIELDS };
    const yaml_node_t *fields[FIELDS] = {NULL};
    int rc = read_fields(r, node, "validators, parameters", fields);
    if (!rc) rc = read_list(r, fields[VALIDATORS], read_validator);
    return rc ? rc : read_parameters(r, fields[PARAMETERS]);
}

/* ---- peers and nodes ---- */

static int read_bootstrap_node(struct reader *r, const yaml_node_t *node)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    return multiaddr_add_peer(&r->description->network.static_peers, text_of(node), &why)
               ? refuse(r, node, "%s", why.message)
               : DSDN_OK;
}

static int read_region(struct reader *r, const yaml_node_t *node)
{
    enum { NAME, NODES, FIELDS };
    const yaml_node_t *fields[FIELDS] = {NULL};
    struct description *d = r->description;
    struct region region = {.node_cnt = 0};
    int rc = read_fields(r, node, "name, nodes", fields);
    if (!rc) rc = read_name(r, fields[NAME], region.name, sizeof region.name);
    if (rc) return rc;
    if (!*region.name || !text_number(text_of(fields[NODES]), &region.node_cnt) ||
        region.node_cnt > DESCRIPTION_NODES_MAX)
        return refuse(r, node, "a region needs a name, and a number of nodes up to %d",
                      DESCRIPTION_NODES_MAX);
    for (uint32_t i = 0; i < d->region_cnt; i++)
        if (!strcmp(d->regions[i].name, region.name))
            return refuse(r, node, "the region %s occurs twice", region.name);
    if (d->region_cnt == DESCRIPTION_REGIONS_MAX)
        return refuse(r, node, "there are more than %d regions", DESCRIPTION_REGIONS_MAX);
    d->regions[d->region_cnt++] = region;
    return DSDN_OK;
}

/* ---- the file ---- */

static int read_root(struct reader *r, const yaml_node_t *node)
{
    enum { NETWORK, GENESIS, BOOTSTRAP_NODES, REGIONS, FIELDS };
    const yaml_node_t *fields[FIELDS] = {NULL};
    int rc = read_fields(r, node, "network, genesis, bootstrap_nodes, regions", fields);
    if (!rc) rc = read_network(r, fields[NETWORK]);
    if (!rc) rc = read_genesis(r, fields[GENESIS]);
    if (!rc) rc = read_list(r, fields[BOOTSTRAP_NODES], read_bootstrap_node);
    if (!rc) rc = read_list(r, fields[REGIONS], read_region);
    return rc || *r->description->name
               ? rc
               : dsdn_fail(r->error, DSDN_E_USAGE, "%.150s has no network.name", r->path);
}

static int read_nothing(struct reader *r, const yaml_node_t *node)
{
    return is_absent(node) ? DSDN_OK : refuse(r, node, "the file has a second document");
}

static int read_document(struct reader *r, yaml_parser_t *parser, read_node *read)
{
    if (!yaml_parser_load(parser, &r->document))
        return dsdn_fail(r->error, DSDN_E_USAGE, "%.150s: line %zu: %s", r->path,
                         parser->problem_mark.line + 1, parser->problem ? parser->problem : "out of memory");
    int rc = read(r, yaml_document_get_root_node(&r->document));
    yaml_document_delete(&r->document);
    return rc;
}

int description_parse(struct dsdn_view text, const char *path, struct description *d,
                      struct genesis_options *o, struct dsdn_error *error)
{
    struct reader r = {.path = path, .description = d, .options = o, .error = error};
    yaml_parser_t parser;
    if (!yaml_parser_initialize(&parser)) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    yaml_parser_set_input_string(&parser, text.len ? text.bytes : (const uint8_t *)"", text.len);
    int rc = read_document(&r, &parser, read_root);
    if (!rc) rc = read_document(&r, &parser, read_nothing);
    yaml_parser_delete(&parser);
    return rc;
}
