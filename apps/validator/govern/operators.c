/* operators.c: the list of operators: `admit`, `remove`, `open`, `ban`, `unban` and `operators`.  Each key is
 * one event, and one transaction has them all, so a founder signs once. */
#include "apps/validator/govern/private.h"

#include "roles/dsdn.h"
#include "views/address.h"
#include "views/words/operators.h"

enum { OUTPUT_MAX = 16 << 20 };

/* Leaves out repeated keys. */
static int read_keys(const char *const *words, uint32_t cnt, uint8_t keys[ACTIONS_MAX][32], uint32_t *key_cnt,
                     struct dsdn_error *error)
{
    *key_cnt = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        char what[24];
        bool is_new = true;
        (void)snprintf(what, sizeof what, "key %" PRIu32, i + 1);
        int rc = operator_parse(what, words[i], keys[*key_cnt], error);
        if (rc) return rc;
        for (uint32_t k = 0; k < *key_cnt; k++) is_new &= !dsdn_equal32(keys[k], keys[*key_cnt]);
        *key_cnt += is_new;
    }
    return DSDN_OK;
}

static int add_parameter(const struct dsdn_state *s, const char *name, int64_t value, uint64_t height,
                         struct actions *actions, struct dsdn_error *error)
{
    struct action *a = &actions->list[actions->cnt++];
    return decision_parameter(s, name, value, height, a->payload, &a->event, error);
}

static const char *purpose_of_list(const struct dsdn_state *s)
{
    bool nodes = DSDN_SETTING(s, gate_pilot), market = DSDN_SETTING(s, market_listed);
    return nodes && market
               ? "one list serves operators and the market: only its keys register nodes, and only they trade"
           : nodes  ? "only its keys register nodes; the market is open to everybody"
           : market ? "only its keys trade in the market; everybody can register nodes"
                    : "it restricts nobody, because this network is open to everybody";
}

/* ---- an operator's nodes ---- */

static bool is_running_node_of(const struct dsdn_state *s, uint32_t row, const uint8_t key[32])
{
    const struct dsdn_row_node *n = dsdn_node_at(s, row);
    return dsdn_table_live(&s->tables[dsdn_TABLE_node], row) && dsdn_equal32(n->operator, key) &&
           n->status != DSDN_NODE_CLOSED && n->status != DSDN_NODE_BANNED;
}

static uint32_t count_nodes(const struct dsdn_state *s, const uint8_t key[32])
{
    uint32_t cnt = 0;
    for (uint32_t row = 0; row < s->tables[dsdn_TABLE_node].row_end; row++)
        cnt += is_running_node_of(s, row, key);
    return cnt;
}

/* The log checks the list only when a node is registered or changes its binding. */
static void tell_remaining_nodes(const struct dsdn_state *s, uint8_t keys[][32], uint32_t cnt)
{
    char hex[65], address[REPORT_NAME_LEN];
    struct dsdn_text storage;
    dsdn_text_init(&storage, OUTPUT_MAX, 0);
    for (uint32_t i = 0; i < cnt; i++) {
        for (uint32_t row = 0; row < s->tables[dsdn_TABLE_node].row_end; row++) {
            if (!is_running_node_of(s, row, keys[i])) continue;
            const struct dsdn_row_node *n = dsdn_node_at(s, row);
            dsdn_hex_encode(n->id, 32, hex);
            govern_tell("keeps running", "%s at %s", hex, report_name(n->address, n->address_len, address));
            if (n->role == DSDN_NODE_ROLE_STORAGE) dsdn_text_format(&storage, " %s", hex);
        }
        dsdn_hex_encode(keys[i], 32, hex);
        if (dsdn_sys_validator_find(s, keys[i]) != DSDN_NO_ROW)
            govern_tell("validator", "%s keeps its place; to end that, run `dsdn-host replace %s NEW_HOST`",
                        hex, hex);
    }
    if (storage.len)
        (void)fprintf(
            stderr,
            "These storage nodes keep their chunks and their pay. To stop them: dsdn-validator decide ban%.*s\n",
            (int)storage.len, storage.bytes);
    dsdn_text_free(&storage);
}

/* ---- the changes ---- */

/* The log cannot withdraw a scheduled change of an entry. */
static int change_entry(const struct dsdn_state *s, const uint8_t key[32], bool lists, uint64_t height,
                        struct actions *actions, struct dsdn_error *error)
{
    char name[DSDN_OPERATOR_NAME], address[ADDRESS_TEXT_LEN];
    const uint64_t changes_at = operator_changes_at(s, key);
    const bool is_listed = dsdn_operator_allowed(s, key);
    dsdn_operator_parameter(key, name);
    address_text(key, address);
    if (is_listed != lists && !changes_at) return add_parameter(s, name, lists, height, actions, error);
    if (is_listed == lists && changes_at)
        return dsdn_fail(error, DSDN_E_EXISTS,
                         "CONFLICT: %s is %s at height %" PRIu64 ", and the log is at %" PRIu64
                         "; repeat this after that height",
                         address, lists ? "removed" : "admitted", changes_at, dsdn_height_latest(s));
    if (!lists && !is_listed) /* probably a mistake, which would leave the intended key on the list */
        return dsdn_fail(error, DSDN_E_NOT_FOUND,
                         "%s is not listed; `dsdn-validator operators` prints the list", address);
    if (changes_at)
        govern_tell("left out", "%s, for which this is already scheduled at height %" PRIu64, address,
                    changes_at);
    else
        govern_tell("left out", "%s, which is already listed", address);
    return DSDN_OK;
}

int govern_change_list(const struct govern *g, const char *const *words, uint32_t cnt, bool lists,
                       uint64_t height, struct actions *actions, struct dsdn_error *error)
{
    const struct dsdn_state *s = govern_state(g);
    uint8_t keys[ACTIONS_MAX][32];
    int rc = read_keys(words, cnt, keys, &cnt, error);
    for (uint32_t i = 0; !rc && i < cnt; i++) rc = change_entry(s, keys[i], lists, height, actions, error);
    if (rc) return rc;
    if (!actions->cnt) return dsdn_fail(error, DSDN_E_EXISTS, "NO_EFFECT: no key is left to change");
    govern_tell("list", "%s", purpose_of_list(s));
    govern_tell("services", "%s",
                lists
                    ? "listed operators are recommended, so they can get users' secrets without being chosen"
                    : "they are no longer recommended, and get no further services unless users choose them");
    if (!lists) tell_remaining_nodes(s, keys, cnt);
    return DSDN_OK;
}

int govern_open_network(const struct govern *g, const char *part, uint64_t height, struct actions *actions,
                        struct dsdn_error *error)
{
    const struct dsdn_state *s = govern_state(g);
    bool nodes = !part || strcmp(part, "operators") == 0, market = !part || strcmp(part, "market") == 0;
    if (!nodes && !market) return dsdn_fail(error, DSDN_E_USAGE, "the form is `open [operators|market]`");
    nodes = nodes && DSDN_SETTING(s, gate_pilot);
    market = market && DSDN_SETTING(s, market_listed);
    if (!nodes && !market)
        return dsdn_fail(error, DSDN_E_EXISTS, "NO_EFFECT: that is open to everybody already");
    if (nodes)
        govern_tell("effect", "everybody with the stake can register nodes, and receives users' chunks");
    if (market) govern_tell("effect", "everybody can trade in the market, and gateways show it");
    int rc = nodes ? add_parameter(s, "gate_pilot", 0, height, actions, error) : DSDN_OK;
    return rc || !market ? rc : add_parameter(s, "market_listed", 0, height, actions, error);
}

static int add_status(const uint8_t node[32], uint8_t status, struct actions *actions,
                      struct dsdn_error *error)
{
    const struct dsdn_ev_node_status_set e = {.node_id = node, .status = status};
    struct action *a = &actions->list[actions->cnt++];
    return govern_encode(dsdn_EVENT_node_status_set, &e, a->payload, sizeof a->payload, &a->event, error);
}

static void tell_ban(const struct dsdn_state *s, uint64_t replicas, uint32_t banned_cnt)
{
    char period[REPORT_DURATION_LEN];
    uint32_t active = 0;
    for (uint32_t row = 0; row < s->tables[dsdn_TABLE_node].row_end; row++)
        active += dsdn_table_live(&s->tables[dsdn_TABLE_node], row) &&
                  dsdn_node_at(s, row)->role == DSDN_NODE_ROLE_STORAGE &&
                  dsdn_node_at(s, row)->status == DSDN_NODE_ACTIVE;
    govern_tell("effect",
                "they get no new chunks and no work, and no stake is slashed; %" PRIu32
                " active storage nodes remain",
                active - banned_cnt);
    if (replicas)
        govern_tell(
            "warning",
            "their %" PRIu64
            " replicas are rebuilt elsewhere after %s at most; a chunk that only they hold is lost if they are switched off before",
            replicas, report_duration(NULL, (uint64_t)DSDN_SETTING(s, leave_ms), period));
}

/* A quarantine would not do, because the coordinator lifts it once the node answers.  From Banned, the log
 * lets a node become Active only by way of Pending. */
int govern_ban(const struct govern *g, const char *const *words, uint32_t cnt, bool bans,
               struct actions *actions, struct dsdn_error *error)
{
    const struct dsdn_state *s = govern_state(g);
    uint8_t keys[ACTIONS_MAX][32];
    uint64_t replicas = 0;
    uint32_t active = 0;
    char hex[65];
    int rc = read_keys(words, cnt, keys, &cnt, error);
    for (uint32_t i = 0; !rc && i < cnt; i++) {
        uint32_t row = dsdn_node_find(s, keys[i]);
        const struct dsdn_row_node *n = row == DSDN_NO_ROW ? NULL : dsdn_node_at(s, row);
        dsdn_hex_encode(keys[i], 32, hex);
        if (!n || n->status == DSDN_NODE_CLOSED || n->role != DSDN_NODE_ROLE_STORAGE)
            return dsdn_fail(error, DSDN_E_NOT_FOUND,
                             "%s is not a registered storage node; name the node, not its operator", hex);
        if (bans ? n->banned_until == UINT64_MAX : n->status != DSDN_NODE_BANNED)
            return dsdn_fail(error, DSDN_E_EXISTS, "NO_EFFECT: %s is %s", hex,
                             bans ? "banned already" : "not banned");
        replicas += n->replica_cnt;
        active += n->status == DSDN_NODE_ACTIVE;
        rc = add_status(keys[i], bans ? DSDN_NODE_BANNED : DSDN_NODE_PENDING, actions, error);
        if (!rc && !bans) rc = add_status(keys[i], DSDN_NODE_ACTIVE, actions, error);
    }
    if (!rc && bans) tell_ban(s, replicas, active);
    return rc;
}

/* ---- printing ---- */

static void put_entry(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t key[32], bool json)
{
    const uint64_t changes_at = operator_changes_at(s, key);
    const bool is_listed = dsdn_operator_allowed(s, key);
    char address[ADDRESS_TEXT_LEN], hex[65];
    address_text(key, address);
    dsdn_hex_encode(key, 32, hex);
    if (!json) {
        dsdn_text_format(t, "%s  %s  %5" PRIu32 "  ", address, hex, count_nodes(s, key));
        if (changes_at)
            dsdn_text_format(t, "listed %s height %" PRIu64 "\n", is_listed ? "until" : "from", changes_at);
        else
            dsdn_text_format(t, "%s\n", is_listed ? "listed" : "removed");
        return;
    }
    dsdn_text_open(t, '{');
    dsdn_text_member_hex(t, "key", key, 32);
    dsdn_text_member_string(t, "address", address);
    dsdn_text_key(t, "listed");
    dsdn_text_bool(t, is_listed);
    dsdn_text_key(t, "changes_at");
    if (changes_at)
        dsdn_text_decimal(t, changes_at, false);
    else
        dsdn_text_null(t);
    dsdn_text_member_u64(t, "nodes", count_nodes(s, key));
    dsdn_text_close(t, '}');
}

/* A removed key is shown for as long as it has nodes. */
static void put_entries(struct dsdn_text *t, const struct dsdn_state *s, bool json)
{
    struct dsdn_walk w;
    uint8_t key[32];
    for (uint32_t row = 0; row < s->tables[dsdn_sys_TABLE_parameter].row_end; row++) {
        if (!dsdn_table_live(&s->tables[dsdn_sys_TABLE_parameter], row)) continue;
        const struct dsdn_sys_row_parameter *p = dsdn_sys_parameter_at(s, row);
        if (operator_of_parameter(p->key, strnlen((const char *)p->key, sizeof p->key), key) &&
            (p->value || (count_nodes(s, key) && !operator_changes_at(s, key))))
            put_entry(t, s, key, json);
    }
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_pending_param], 0, NULL, 0);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_at(s, row);
        if (operator_of_parameter(p->name, p->name_len, key) && !dsdn_operator_allowed(s, key) &&
            operator_changes_at(s, key) == dsdn_load64_be(p->effective))
            put_entry(t, s, key, json);
    }
}

static int print_operators(const struct govern *g, struct dsdn_error *error)
{
    const struct dsdn_state *s = govern_state(g);
    struct dsdn_text t;
    dsdn_text_init(&t, OUTPUT_MAX, 0);
    if (!g->options->json) {
        dsdn_text_format(&t, "The list at height %" PRIu64 "; %s.\n\n%-63s  %-64s  NODES  STATUS\n",
                         dsdn_height_latest(s), purpose_of_list(s), "ADDRESS", "KEY");
        put_entries(&t, s, false);
        return govern_print(&t, error);
    }
    dsdn_text_open(&t, '{');
    dsdn_text_key(&t, "operators_listed_only");
    dsdn_text_bool(&t, DSDN_SETTING(s, gate_pilot));
    dsdn_text_key(&t, "market_listed_only");
    dsdn_text_bool(&t, DSDN_SETTING(s, market_listed));
    dsdn_text_key(&t, "operators");
    dsdn_text_open(&t, '[');
    put_entries(&t, s, true);
    dsdn_text_close(&t, ']');
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    return govern_print(&t, error);
}

int govern_operators(const struct govern_options *o, const char *const *words, uint32_t cnt,
                     struct dsdn_error *error)
{
    struct govern g;
    (void)words, (void)cnt;
    int rc = govern_open(&g, o, AGENT_READS, error);
    return govern_close(&g, rc ? rc : print_operators(&g, error));
}
