/* network_vitals.c: reads what members say of themselves (docs/formats/vitals.md).  None of it is trusted to be well-formed. */
#include "views/network/network.h"

#include "log/json_value.h"

static void copy_printable(const char *text, char *out, size_t cap)
{
    (void)snprintf(out, cap, "%.*s", (int)cap - 1, text);
    for (; *out; out++)
        if (*out < ' ' || *out > '~') *out = '?';
}

static const char *string_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text ? text : "";
}

static bool read_id(const json_t *object, const char *key, uint8_t id[32])
{
    return strlen(string_of(object, key)) == 64 && dsdn_hex_decode(string_of(object, key), 32, id);
}

void network_member_set(struct network_member *m, enum member_health health, const char *message)
{
    m->health = health;
    copy_printable(message, m->message, sizeof m->message);
}

static void read_contacts(struct network_view *v, const json_t *vitals)
{
    const json_t *validators = json_object_get(vitals, "validators"), *nodes = json_object_get(vitals, "contacts_s");
    char name[NETWORK_NAME_LEN];
    for (struct network_member *m = v->members; m < v->members + v->cnt; m++) {
        (void)network_name(m->key, name);
        const json_t *validator = m->role == MEMBER_VALIDATOR ? json_object_get(validators, name) : NULL;
        uint64_t contact_s = m->role == MEMBER_NODE ? abilities_figure(nodes, name) : abilities_figure(validator, "contact_s");
        if (contact_s < m->contact_s) m->contact_s = contact_s;
        if (validator && !*m->address) copy_printable(string_of(validator, "address"), m->address, sizeof m->address);
    }
}

static void read_plans(struct network_view *v, const json_t *planned)
{
    for (size_t i = 0; i < json_array_size(planned); i++) {
        const struct planned_change p = {abilities_figure(json_array_get(planned, i), "height"), abilities_figure(json_array_get(planned, i), "time_ms")};
        uint32_t at = 0;
        while (at < v->plan_cnt && v->plans[at].height != p.height) at++;
        if (at == NETWORK_PLANS_MAX || p.time_ms == NETWORK_UNKNOWN) continue;
        if (at == v->plan_cnt || p.time_ms > v->plans[at].time_ms) v->plans[at] = p;
        v->plan_cnt += at == v->plan_cnt;
    }
}

static bool has_role(const json_t *vitals, enum member_role role)
{
    const char *name = network_role_name(role);
    return strcmp(string_of(vitals, "service"), name) == 0 || strcmp(string_of(vitals, "companion"), name) == 0;
}

static void read_vitals(struct network_view *v, struct network_member *m, const json_t *vitals)
{
    bool ready = json_is_true(json_object_get(vitals, "ready"));
    network_member_set(m, ready ? HEALTH_READY : HEALTH_NOT_READY, ready ? "" : string_of(vitals, "message"));
    copy_printable(ready ? "" : string_of(vitals, "code"), m->code, sizeof m->code);
    copy_printable(string_of(vitals, "version"), m->version, sizeof m->version);
    m->protocol = abilities_figure(vitals, "protocol");
    m->room_bytes = abilities_figure(vitals, "room_bytes");
    m->wanted = abilities_figure(vitals, "wanted");
    if (m->role == MEMBER_NODE) return;
    m->able = abilities_of_roles(has_role(vitals, MEMBER_COORDINATOR), has_role(vitals, MEMBER_VALIDATOR));
    abilities_limit(&m->able, ready ? NULL : m->code, v->is_in_fallback);
    abilities_read(&m->able, vitals);
    if (m->role != MEMBER_COORDINATOR) return;
    m->able.has_account |= !ready;
    read_contacts(v, vitals);
    read_plans(v, json_object_get(vitals, "planned"));
}

/* A successor may have the address of the host that it replaces. */
static bool is_from(const struct network_member *m, const json_t *vitals)
{
    uint8_t key[32];
    if (read_id(vitals, "key", key) && !dsdn_equal32(key, m->key)) return false;
    return has_role(vitals, m->role == MEMBER_SPARE ? MEMBER_COORDINATOR : m->role);
}

static void read_answer(struct network_view *v, struct network_member *m, const json_t *vitals)
{
    uint8_t genesis[32];
    bool is_vitals = read_id(vitals, "genesis", genesis) && json_is_boolean(json_object_get(vitals, "ready"));
    if (is_vitals && (!dsdn_equal32(genesis, v->genesis) || !is_from(m, vitals))) {
        network_member_set(m, HEALTH_UNKNOWN, "another program answered with its key");
        return;
    }
    m->answered = true;
    m->able.can[DSDN_ANSWERS] = DSDN_PRESENT;
    m->contact_s = 0;
    if (is_vitals)
        read_vitals(v, m, vitals);
    else
        network_member_set(m, HEALTH_UNKNOWN, "it answers, but does not report its health");
}

void network_view_read(struct network_view *v, struct network_member *m, struct dsdn_view document)
{
    struct dsdn_json_document json = {NULL, NULL};
    uint8_t key[32];
    if (document.len) (void)dsdn_json_load(&json, document.bytes, document.len, NULL);
    if (!m && read_id(json.root, "key", key)) m = network_view_find(v, MEMBER_COORDINATOR, key);
    if (m) read_answer(v, m, json.root);
    dsdn_json_unload(&json);
}
