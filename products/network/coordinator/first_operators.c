#include "products/network/coordinator/first_operators.h"

#include <stdlib.h>

enum { PARAMETERS_MAX = 256 /* of a genesis */, NAME_CAP = 49 };

struct table {
    struct entry {
        char name[NAME_CAP];
        uint64_t value;
    } entries[PARAMETERS_MAX];
    uint32_t cnt;
    bool overflows;
    uint8_t bytes[PARAMETERS_MAX * (NAME_CAP + 8)];
};

static void put(struct table *t, const void *name, size_t len, uint64_t value)
{
    struct entry e = {.value = value};
    memcpy(e.name, name, len);
    for (uint32_t i = 0; i < t->cnt; i++)
        if (strcmp(t->entries[i].name, e.name) == 0) return;
    t->overflows |= t->cnt == PARAMETERS_MAX;
    if (!t->overflows) t->entries[t->cnt++] = e;
}

static void put_operator(struct table *t, const uint8_t key[32])
{
    char name[DSDN_OPERATOR_NAME];
    dsdn_operator_parameter(key, name);
    put(t, name, strlen(name), 1);
}

static bool is_closed(const struct dsdn_ev_genesis_declared *g)
{
    return dsdn_genesis_parameter(g, DSDN_PARAMETER_gate_pilot) ||
           dsdn_genesis_parameter(g, DSDN_PARAMETER_market_listed);
}

static void collect(struct table *t, const struct dsdn_ev_genesis_declared *g,
                    const struct genesis_keys *further)
{
    const uint8_t *at = g->params.items;
    for (uint32_t i = 0; i < g->params.count; i++, at += 1 + *at + 8)
        put(t, at + 1, *at, dsdn_load64(at + 1 + *at));
    for (uint32_t i = 0; further && i < further->cnt; i++) put_operator(t, further->keys[i]);
    if (!is_closed(g)) return;
    at = g->validators.items;
    struct dsdn_rec_validator_entry v;
    for (uint32_t i = 0; i < g->validators.count; i++) {
        at = dsdn_get_validator_entry(at, g->validators.items + g->validators.len, &v);
        if (!at) break;
        put_operator(t, v.id);
    }
    if (g->coordinator) put_operator(t, g->coordinator);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct entry *)a)->name, ((const struct entry *)b)->name);
}

static struct dsdn_list encode(struct table *t)
{
    uint8_t *at = t->bytes;
    qsort(t->entries, t->cnt, sizeof *t->entries, by_name);
    for (const struct entry *e = t->entries; e < t->entries + t->cnt; e++) {
        size_t len = strlen(e->name);
        *at = (uint8_t)len;
        memcpy(at + 1, e->name, len);
        dsdn_store64(at + 1 + len, e->value);
        at += 1 + len + 8;
    }
    return (struct dsdn_list){t->bytes, t->cnt, (uint32_t)(at - t->bytes)};
}

int first_operators_list(struct dsdn_genesis *genesis, const struct genesis_keys *further,
                         struct dsdn_error *error)
{
    struct dsdn_ev_genesis_declared g = genesis->event;
    struct dsdn_genesis changed;
    if (!is_closed(&g) && !(further && further->cnt)) return DSDN_OK;
    struct table *t = calloc(1, sizeof *t);
    if (!t) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the list of operators");
    collect(t, &g, further);
    g.params = encode(t);
    int rc = t->overflows ? dsdn_fail(error, DSDN_E_TOO_LARGE,
                                      "a genesis has room for %d parameters and listed operators together",
                                      PARAMETERS_MAX)
                          : dsdn_genesis_encode(&changed, &g, error);
    free(t);
    if (rc) return rc;
    dsdn_genesis_free(genesis);
    *genesis = changed;
    return DSDN_OK;
}

bool first_operators_are_listed(const struct dsdn_ev_genesis_declared *g)
{
    const uint8_t *at = g->params.items;
    for (uint32_t i = 0; i < g->params.count; i++, at += 1 + *at + 8)
        if (!dsdn_parameter_find(at + 1, *at)) return true;
    return false;
}
