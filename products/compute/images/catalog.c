#include "products/compute/images/catalog.h"

#include "log/json_value.h"
#include "roles/storage/queries.h"
#include "statemachine/partial.h"

#include <string.h>

enum { VERSION = 1, FOUNDERS_MAX = 64 };

/* ---- where it is ---- */

struct choice {
    uint8_t founder[32], publisher[32];
    bool present, made;
};

/* By position. */
static void read_choices(const struct dsdn_state *s, struct choice choices[FOUNDERS_MAX])
{
    const struct dsdn_table *t = dsdn_table_whole(s, dsdn_sys_TABLE_founder);
    for (uint32_t row = 0; row < t->row_end; row++) {
        if (!dsdn_table_live(t, row)) continue;
        struct choice *c = &choices[dsdn_sys_founder_at(s, row)->position % FOUNDERS_MAX];
        memcpy(c->founder, dsdn_sys_founder_at(s, row)->key, 32);
        c->present = true;
        c->made = dsdn_catalog_follow(s, c->founder, dsdn_catalog_delegation, c->publisher);
    }
}

static const uint8_t *deciding_founder(const struct choice choices[FOUNDERS_MAX], uint32_t needed)
{
    const struct choice *end = choices + FOUNDERS_MAX;
    const uint8_t *first = NULL;
    for (const struct choice *c = choices; c < end; c++) {
        uint32_t agreeing = 0;
        if (!first && c->present) first = c->founder;
        if (!c->made) continue;
        for (const struct choice *other = c; other < end; other++)
            agreeing += other->made && dsdn_equal32(other->publisher, c->publisher);
        if (agreeing >= needed) return c->founder;
    }
    return first;
}

bool dsdn_catalog_default_publisher(const struct dsdn_genesis *genesis, const struct dsdn_state *s, uint8_t publisher[32])
{
    const struct dsdn_ev_genesis_declared *g = &genesis->event;
    struct choice choices[FOUNDERS_MAX] = {0};
    read_choices(s, choices);
    const uint8_t *key = deciding_founder(choices, dsdn_head(s)->founder_m);
    if (!key) key = g->committee.count ? g->committee.items : g->coordinator; /* a member begins with its key */
    if (key) memcpy(publisher, key, 32);
    return key != NULL;
}

bool dsdn_catalog_follow(const struct dsdn_state *s, const uint8_t owner[32], const uint8_t pointer[32],
                         uint8_t target[32])
{
    uint32_t row = dsdn_query_object(s, owner, pointer);
    if (row == DSDN_NO_ROW) return false;
    const struct dsdn_row_object found = *dsdn_object_at(s, row);
    if (!found.has_manifest || dsdn_object_gone(s, &found)) return false;
    memcpy(target, found.manifest, 32);
    return true;
}

bool dsdn_catalog_locate(const struct dsdn_state *s, const uint8_t publisher[32], uint8_t object[32])
{
    uint8_t delegate[32];
    bool delegates = dsdn_catalog_follow(s, publisher, dsdn_catalog_delegation, delegate);
    return dsdn_catalog_follow(s, delegates ? delegate : publisher, dsdn_catalog_pointer, object);
}

/* ---- reading ---- */

static bool read_text(const json_t *value, char *out, size_t cap)
{
    const char *text = json_string_value(value);
    size_t len = json_string_length(value);
    if (!text || len >= cap) return false;
    for (size_t i = 0; i < len; i++)
        if (text[i] < ' ' || text[i] > '~') return false;
    memcpy(out, text, len + 1);
    return true;
}

static bool read_number(const json_t *object, const char *member, uint32_t *out)
{
    int64_t number;
    if (!dsdn_json_integer(json_object_get(object, member), 1, UINT32_MAX, &number)) return false;
    *out = (uint32_t)number;
    return true;
}

static bool read_file(const json_t *object, struct dsdn_layer *file)
{
    int64_t size;
    if (!dsdn_json_integer(json_object_get(object, "size"), 1, (int64_t)DSDN_LAYER_BYTES_MAX, &size))
        return false;
    file->size = (uint64_t)size;
    return dsdn_json_hex(json_object_get(object, "object"), file->object, 32) && !dsdn_zero32(file->object) &&
           dsdn_json_hex(json_object_get(object, "hash"), file->hash, 32) && !dsdn_zero32(file->hash);
}

static bool is_list(const json_t *value, size_t most)
{
    return json_is_array(value) && json_array_size(value) <= most;
}

static bool read_base(const json_t *object, struct dsdn_catalog_base *base)
{
    const json_t *layers = json_object_get(object, "layers"),
                 *variables = json_object_get(object, "environment");
    bool good = read_text(json_object_get(object, "name"), base->name, sizeof base->name) &&
                dsdn_catalog_is_name(base->name) &&
                read_text(json_object_get(object, "platform"), base->platform, sizeof base->platform) &&
                is_list(layers, DSDN_IMAGE_LAYERS_MAX) && json_is_array(variables);
    for (size_t i = 0; good && i < json_array_size(variables); i++) {
        const char *assignment = json_string_value(json_array_get(variables, i));
        good = assignment && dsdn_catalog_add_variable(base, assignment);
    }
    for (; good && base->layer_cnt < json_array_size(layers); base->layer_cnt++)
        good = read_file(json_array_get(layers, base->layer_cnt), &base->layers[base->layer_cnt]);
    return good && base->layer_cnt;
}

static bool read_machine(const json_t *object, struct dsdn_catalog_machine *machine)
{
    return read_file(object, &machine->file) && read_number(object, "version", &machine->version) &&
           read_number(object, "memory_mib", &machine->memory_mib) &&
           dsdn_json_hex(json_object_get(object, "known_result"), machine->known_result, 32);
}

static int read_catalog(const json_t *root, struct dsdn_catalog *c, struct dsdn_error *error)
{
    const json_t *bases = json_object_get(root, "bases"), *machines = json_object_get(root, "machines");
    uint32_t version;
    if (!read_number(root, "version", &version) || version != VERSION)
        return dsdn_fail(error, DSDN_E_FORMAT, "the catalog of images does not have version %d; upgrade DSDN",
                         VERSION);
    if (!is_list(bases, DSDN_CATALOG_BASES_MAX) || !is_list(machines, DSDN_CATALOG_MACHINES_MAX))
        return dsdn_fail(error, DSDN_E_MALFORMED,
                         "a catalog of images must list up to %d bases and %d machines",
                         DSDN_CATALOG_BASES_MAX, DSDN_CATALOG_MACHINES_MAX);
    for (; c->base_cnt < json_array_size(bases); c->base_cnt++) {
        struct dsdn_catalog_base *base = &c->bases[c->base_cnt];
        if (!read_base(json_array_get(bases, c->base_cnt), base) || dsdn_catalog_base(c, base->name))
            return dsdn_fail(error, DSDN_E_MALFORMED, "base %u in the catalog of images is not valid",
                             c->base_cnt + 1);
    }
    for (; c->machine_cnt < json_array_size(machines); c->machine_cnt++)
        if (!read_machine(json_array_get(machines, c->machine_cnt), &c->machines[c->machine_cnt]))
            return dsdn_fail(error, DSDN_E_MALFORMED, "machine %u in the catalog of images is not valid",
                             c->machine_cnt + 1);
    return DSDN_OK;
}

int dsdn_catalog_parse(struct dsdn_view text, struct dsdn_catalog *catalog, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    memset(catalog, 0, sizeof *catalog);
    if (text.len > DSDN_CATALOG_BYTES_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a catalog of images has at most %d bytes",
                         DSDN_CATALOG_BYTES_MAX);
    int rc = dsdn_json_load(&document, text.len ? (const void *)text.bytes : "", text.len, error);
    if (rc) return rc;
    rc = read_catalog(document.root, catalog, error);
    dsdn_json_unload(&document);
    if (rc) memset(catalog, 0, sizeof *catalog);
    return rc;
}

/* ---- writing ---- */

static void open_list(struct dsdn_text *t, const char *name)
{
    dsdn_text_key(t, name);
    dsdn_text_open(t, '[');
}

static void open_file(struct dsdn_text *t, const struct dsdn_layer *file)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_hex(t, "object", file->object, 32);
    dsdn_text_member_hex(t, "hash", file->hash, 32);
    dsdn_text_member_u64(t, "size", file->size);
}

static void write_base(struct dsdn_text *t, const struct dsdn_catalog_base *base)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "name", base->name);
    dsdn_text_member_string(t, "platform", base->platform);
    open_list(t, "environment");
    for (const char *at = base->environment; *at; at += strlen(at) + 1) dsdn_text_string(t, at);
    dsdn_text_close(t, ']');
    open_list(t, "layers");
    for (uint32_t i = 0; i < base->layer_cnt; i++) {
        open_file(t, &base->layers[i]);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

void dsdn_catalog_describe(const struct dsdn_catalog *catalog, struct dsdn_text *text)
{
    dsdn_text_member_u64(text, "version", VERSION);
    open_list(text, "bases");
    for (uint32_t i = 0; i < catalog->base_cnt; i++) write_base(text, &catalog->bases[i]);
    dsdn_text_close(text, ']');
    open_list(text, "machines");
    for (uint32_t i = 0; i < catalog->machine_cnt; i++) {
        const struct dsdn_catalog_machine *machine = &catalog->machines[i];
        open_file(text, &machine->file);
        dsdn_text_member_u64(text, "version", machine->version);
        dsdn_text_member_u64(text, "memory_mib", machine->memory_mib);
        dsdn_text_member_hex(text, "known_result", machine->known_result, 32);
        dsdn_text_close(text, '}');
    }
    dsdn_text_close(text, ']');
}

/* ---- entries ---- */

const struct dsdn_catalog_base *dsdn_catalog_base(const struct dsdn_catalog *catalog, const char *name)
{
    for (uint32_t i = 0; i < catalog->base_cnt; i++)
        if (strcmp(catalog->bases[i].name, name) == 0) return &catalog->bases[i];
    return NULL;
}

const struct dsdn_catalog_machine *dsdn_catalog_machine(const struct dsdn_catalog *catalog,
                                                        const uint8_t hash[32])
{
    for (uint32_t i = 0; i < catalog->machine_cnt; i++)
        if (dsdn_equal32(catalog->machines[i].file.hash, hash)) return &catalog->machines[i];
    return NULL;
}

const struct dsdn_catalog_machine *dsdn_catalog_newest_machine(const struct dsdn_catalog *catalog,
                                                               uint32_t version, uint32_t memory_mib)
{
    for (uint32_t i = 0; i < catalog->machine_cnt; i++)
        if (catalog->machines[i].version == version && catalog->machines[i].memory_mib == memory_mib)
            return &catalog->machines[i];
    return NULL;
}

bool dsdn_catalog_is_name(const char *name)
{
    size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789._-");
    return len && len < DSDN_CATALOG_NAME_CAP && !name[len] && !strchr("._-", *name);
}

bool dsdn_catalog_add_variable(struct dsdn_catalog_base *base, const char *assignment)
{
    size_t used = 0, size = strlen(assignment) + 1;
    while (base->environment[used]) used += strlen(base->environment + used) + 1;
    if (*assignment == '=' || !strchr(assignment, '=') || size >= sizeof base->environment - used)
        return false;
    memcpy(base->environment + used, assignment, size);
    return true;
}

int dsdn_catalog_put_base(struct dsdn_catalog *catalog, const struct dsdn_catalog_base *base,
                          struct dsdn_error *error)
{
    const struct dsdn_catalog_base *old = dsdn_catalog_base(catalog, base->name);
    if (!old && catalog->base_cnt == DSDN_CATALOG_BASES_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE,
                         "a catalog has at most %d bases; reuse a name, or publish with another key",
                         DSDN_CATALOG_BASES_MAX);
    catalog->bases[old ? (uint32_t)(old - catalog->bases) : catalog->base_cnt++] = *base;
    return DSDN_OK;
}

int dsdn_catalog_put_machine(struct dsdn_catalog *catalog, const struct dsdn_catalog_machine *machine,
                             bool (*is_used)(const void *self, const uint8_t hash[32]), const void *self,
                             struct dsdn_error *error)
{
    struct dsdn_catalog_machine kept[DSDN_CATALOG_MACHINES_MAX + 1] = {*machine};
    uint32_t cnt = 1, predecessors = 0;
    for (uint32_t i = 0; i < catalog->machine_cnt; i++) {
        const struct dsdn_catalog_machine *old = &catalog->machines[i];
        if (dsdn_equal32(old->file.hash, machine->file.hash)) continue;
        bool replaced = old->version == machine->version && old->memory_mib == machine->memory_mib;
        /* A client may be about to submit a workload for the latest one. */
        if (!replaced || predecessors++ == 0 || is_used(self, old->file.hash)) kept[cnt++] = *old;
    }
    /* Only a machine of another release makes room. */
    if (cnt > DSDN_CATALOG_MACHINES_MAX &&
        (kept[--cnt].version == machine->version || is_used(self, kept[cnt].file.hash)))
        return dsdn_fail(
            error, DSDN_E_TOO_LARGE,
            "the catalog has %d machines, which are all in use; try again when their workloads have expired",
            DSDN_CATALOG_MACHINES_MAX);
    memcpy(catalog->machines, kept, cnt * sizeof *kept);
    catalog->machine_cnt = cnt;
    return DSDN_OK;
}
