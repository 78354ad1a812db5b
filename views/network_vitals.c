/* network_vitals.c: reads what members say of themselves (docs/formats/vitals.md).  None of it is trusted to be well-formed. */
#include "views/network.h"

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

static uint64_t number_of(const json_t *object, const char *key)
{
    const json_t *value = json_object_get(object, key);
    return json_is_integer(value) && json_integer_value(value) >= 0 ? (uint64_t)json_integer_value(value) : NETWORK_UNKNOWN;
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
        uint64_t contact_s = m->role == MEMBER_NODE ? number_of(nodes, name) : number_of(validator, "contact_s");
        if (contact_s < m->contact_s) m->contact_s = contact_s;
        if (validator && !*m->address) copy_printable(string_of(validator, "address"), m->address, sizeof m->address);
    }
}

static void read_plans(struct network_view *v, const json_t *planned)
{
    for (size_t i = 0; i < json_array_size(planned); i++) {
        const struct planned_change p = {number_of(json_array_get(planned, i), "height"), number_of(json_array_get(planned, i), "time_ms")};
        uint32_t at = 0;
        while (at < v->plan_cnt && v->plans[at].height != p.height) at++;
        if (at == NETWORK_PLANS_MAX || p.time_ms == NETWORK_UNKNOWN) continue;
        if (at == v->plan_cnt || p.time_ms > v->plans[at].time_ms) v->plans[at] = p;
        v->plan_cnt += at == v->plan_cnt;
    }
}

static void read_vitals(struct network_view *v, struct network_member *m, const json_t *vitals)
{
    const json_t *account = json_object_get(vitals, "account");
    bool ready = json_is_true(json_object_get(vitals, "ready"));
    network_member_set(m, ready ? HEALTH_READY : HEALTH_NOT_READY, ready ? "" : string_of(vitals, "message"));
    copy_printable(ready ? "" : string_of(vitals, "code"), m->code, sizeof m->code);
    copy_printable(string_of(vitals, "version"), m->version, sizeof m->version);
    m->protocol = number_of(vitals, "protocol");
    m->room_bytes = number_of(vitals, "room_bytes");
    m->wanted = number_of(vitals, "wanted");
    if (m->role != MEMBER_COORDINATOR) return;
    m->has_account = account || !ready;
    m->balance_utia = number_of(account, "balance_utia");
    m->daily_utia = number_of(account, "daily_utia");
    m->runway_s = number_of(account, "runway_s");
    read_contacts(v, vitals);
    read_plans(v, json_object_get(vitals, "planned"));
}

static bool has_role(const json_t *vitals, const char *role)
{
    return strcmp(string_of(vitals, "service"), role) == 0 || strcmp(string_of(vitals, "companion"), role) == 0;
}

static void read_answer(struct network_view *v, struct network_member *m, const json_t *vitals)
{
    uint8_t genesis[32];
    bool is_vitals = read_id(vitals, "genesis", genesis) && json_is_boolean(json_object_get(vitals, "ready"));
    if (is_vitals && (!dsdn_equal32(genesis, v->genesis) || !has_role(vitals, network_role_name(m->role)))) {
        network_member_set(m, HEALTH_UNKNOWN, "another program answered with its key");
        return;
    }
    m->answered = true;
    m->contact_s = 0;
    if (is_vitals)
        read_vitals(v, m, vitals);
    else
        network_member_set(m, HEALTH_UNKNOWN, "it answers, but does not report its health; it may run an older release");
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
