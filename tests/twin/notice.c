/* notice.c: parameter changes under protocol 3.0.0, some of which need notice. */
#include "tests/twin/rules_v3.h"

#include "log/genesis.h"

enum { ORDERS = 64, PENDING_MOST = 4096 };

static const struct twin_guard guards[] = {
    {"cycle_price", 1000},     {"direct_fee", 1000000}, {"gas_price_min", 8},
    {"gpu_price", 100000},     {"memory_price", 10000}, {"network_price", 100000},
    {"row_fee", 10000},        {"transfer_fee", 10000}, {"storage_price", 5000000},
    {"work_min", 1000000},     {"price_notice", 0},     {"rent_grace_ms", 0},
};

const struct twin_guard *twin_guard(const char *name)
{
    for (size_t i = 0; i < sizeof guards / sizeof *guards; i++)
        if (strcmp(guards[i].name, name) == 0) return &guards[i];
    return NULL;
}

uint64_t height_now(struct twin *t)
{
    return get(head(t), "has_primary") ? t->origin.height : get(head(t), "sequence");
}

verdict notice_check(struct twin *t, const char *name, int64_t value, uint64_t effective)
{
    const struct twin_guard *guard = twin_guard(name);
    if (!guard) return OK;
    uint64_t current = setting(t, name);
    uint64_t loss = guard->start ? minus((uint64_t)value, current) : minus(current, (uint64_t)value);
    if (loss == 0) return OK;
    if (loss > (current ? (current + 3) / 4 : guard->start)) return unmet("STEP_TOO_LARGE");
    if (effective - height_now(t) >= (current ? 1 : 4) * setting(t, "price_notice")) return OK;
    struct key k = {.len = 0};
    key_text(&k, name, (uint32_t)strlen(name), 48);
    if (strcmp(name, "gas_price_min") != 0 || facts_find(&t->facts, "parameter", &k)) return unmet("NOTICE_TOO_SHORT");
    saw(t, NOTICE_WAIVED);
    return OK;
}

void pending_name(const struct fact *row, char name[49])
{
    memset(name, 0, 49);
    memcpy(name, fact_value(row, "name")->bytes, get_len(row, "name"));
}

static struct fact *old_row(struct twin *t, const char *name, uint64_t effective)
{
    const struct fact_table *pending = facts_table(&t->facts, "pending_param");
    char its[49];
    for (uint32_t i = 0; i < pending->cnt; i++) {
        pending_name(pending->rows[i], its);
        if (strcmp(its, name) == 0 && (twin_guard(name) || dsdn_load64_be(pending->rows[i]->key.bytes) == effective))
            return pending->rows[i];
    }
    return NULL;
}

/* False if no further change can be scheduled at this height. */
static bool free_order(struct twin *t, uint64_t effective, struct key *k)
{
    for (uint32_t order = 0; order < ORDERS; order++) {
        *k = (struct key){.len = 0};
        key_number(k, effective, 8);
        key_number(k, order, 4);
        if (!facts_find(&t->facts, "pending_param", k)) return facts_table(&t->facts, "pending_param")->cnt < PENDING_MOST;
    }
    return false;
}

verdict param_changed_v3(struct twin *t)
{
    verdict v = founders_agree(t);
    if (v) return v;
    uint32_t len = length(t, "key");
    const struct dsdn_parameter_desc *known = dsdn_parameter_find(bytes(t, "key"), len);
    if (known && known->since > get(head(t), "version")) known = NULL;
    if (!known && !is_operator_parameter(bytes(t, "key"), len)) return unmet("PARAMETER_UNKNOWN");
    uint64_t effective = number(t, "effective");
    if (effective < height_now(t)) return unmet("HEIGHT_PAST");
    int64_t value = (int64_t)number(t, "new_value");
    if (value < (known ? known->least : 0) || value > (known ? known->most : 1)) return unmet("PARAMETER_RANGE");

    char name[49] = {0};
    memcpy(name, bytes(t, "key"), len);
    struct fact *old = old_row(t, name, effective);
    if (old && dsdn_load64_be(old->key.bytes) == effective && (int64_t)get(old, "value") == value) return NO_EFFECT;
    if (old && !twin_guard(name)) return CONFLICT;
    int64_t current = twin_parameter(t, name);
    if ((int64_t)number(t, "old_value") != current) return unmet("PARAMETER_OLD_VALUE");
    if (value == current && !old) return NO_EFFECT;
    v = notice_check(t, name, value, effective);
    if (v) return v;
    struct key k = {.len = 0};
    if (value != current && !free_order(t, effective, &k)) return LIMIT;

    if (old) {
        saw(t, value == current ? CHANGE_CANCELLED : CHANGE_REPLACED);
        facts_drop(&t->facts, "pending_param", old);
    }
    if (value == current) return OK;
    struct fact *row = facts_make(&t->facts, "pending_param", &k);
    put_bytes(row, "name", name, len);
    set(row, "value", (uint64_t)value);
    return OK;
}
