/* node.c: `dsdn node`: registers a storage node, as `dsdn-node init --post` does, and updates it. */
#include "apps/dsdn/node.h"

#include "views/tokens.h"
#include "apps/dsdn/language.h"

#include "log/key_file.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/duties/retire.h"
#include "roles/registry/queries.h"
#include "sinks/publish/registration.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

enum subcommand { REGISTER = 1, UPDATE = 2, RETIRE = 4 };
enum { CAPACITY_GB = 100, ZONE_MAX = 32, ADDRESS_MAX = 64 };

static int check(const struct options *o, const char *what, const char *name, enum subcommand command,
                 struct dsdn_error *error)
{
    const struct {
        const char *name;
        bool given;
        unsigned commands;
    } uses[] = {{"--zone", o->zone != NULL, REGISTER | UPDATE},
                {"--addr", o->address != NULL, REGISTER | UPDATE},
                {"--capacity-gb", o->capacity_gb != 0, REGISTER | UPDATE},
                {"--datacenter", o->datacenter, REGISTER},
                {"--id", o->id != NULL, REGISTER},
                {"--force", o->force, RETIRE},
                {"--no-wait", o->no_wait, RETIRE},
                {"NODE argument", name != NULL, UPDATE | RETIRE}};
    for (size_t i = 0; i < sizeof uses / sizeof *uses; i++)
        if (uses[i].given && !(uses[i].commands & command))
            return dsdn_fail(error, DSDN_E_USAGE, "`node %s` takes no %s", what, uses[i].name);
    if (name && o->node_key) return dsdn_fail(error, DSDN_E_USAGE, "give either NODE or --node-key, not both");
    if (o->force && o->no_wait) return dsdn_fail(error, DSDN_E_USAGE, "give either --force or --no-wait, not both");
    if (command == REGISTER && (!o->zone || !o->address))
        return dsdn_fail(error, DSDN_E_USAGE, "`node register` wants --zone and --addr");
    if (command == UPDATE && !o->zone && !o->address && !o->capacity_gb)
        return dsdn_fail(error, DSDN_E_USAGE, "`node update` needs --addr, --zone or --capacity-gb");
    if (o->zone && strcmp(o->zone, DSDN_ZONE_RETIRING) == 0)
        return dsdn_fail(error, DSDN_E_USAGE, "the zone \"%s\" is reserved for `dsdn node retire`", o->zone);
    if (command == UPDATE && o->zone && (!*o->zone || strlen(o->zone) > ZONE_MAX))
        return dsdn_fail(error, DSDN_E_USAGE, "a zone has 1 to %d bytes", ZONE_MAX);
    if (command == UPDATE && o->address && (strlen(o->address) > ADDRESS_MAX || !dsdn_registration_address(o->address)))
        return dsdn_fail(error, DSDN_E_USAGE, "an address is HOST:PORT and has at most %d bytes, not \"%.80s\"", ADDRESS_MAX,
                         o->address);
    return DSDN_OK;
}

/* ---- register ---- */

/* Where nodes need a stake it has to be there first. */
static int check_stake(const struct agent *a, const uint8_t node[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    char id[65], tokens[CLI_TOKENS_LEN];
    uint8_t node_class = a->options->datacenter;
    if (!dsdn_gate_stake(s, node, a->key.public_key, DSDN_NODE_ROLE_STORAGE, node_class)) return DSDN_OK;
    dsdn_hex_encode(node, 32, id);
    return dsdn_fail(error, DSDN_E_USAGE, "the node needs %s tokens behind it first: dsdn stake %s TOKENS",
                     cli_tokens_text(dsdn_stake_minimum(s, DSDN_NODE_ROLE_STORAGE, node_class), tokens), id);
}

static int say(struct agent *a, const struct dsdn_sign_key *node, struct dsdn_error *error)
{
    const struct options *o = a->options;
    const struct dsdn_registration r = {
        .node = node, .zone = o->zone, .address = o->address, .label = o->id,
        .capacity_gb = o->capacity_gb ? o->capacity_gb : CAPACITY_GB, .datacenter = o->datacenter};
    struct dsdn_draft draft = {.catalogue = &dsdn_catalogue, .nonce = agent_nonce(a)};
    memcpy(draft.genesis, a->follower.genesis.hash, 32);
    memcpy(draft.author, a->key.public_key, 32);
    int rc = dsdn_registration_write(&r, dsdn_head(follower_state(&a->follower))->version, clock_time(),
                                     &draft, error);
    if (!rc) rc = check_stake(a, node->public_key, error);
    if (!rc) rc = agent_send(a, &draft, error);
    dsdn_draft_free(&draft);
    return rc;
}

/* The row that the log has of a node, unless it left. */
static const struct dsdn_row_node *known(const struct agent *a, const uint8_t node[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_node_find(s, node);
    return row == DSDN_NO_ROW || dsdn_node_at(s, row)->status == DSDN_NODE_CLOSED ? NULL
                                                                                  : dsdn_node_at(s, row);
}

static int node_register(const struct options *o, struct dsdn_error *error)
{
    static struct agent a;
    struct dsdn_sign_key node;
    char id[65];
    bool active = false;
    int rc = agent_open(&a, o, AGENT_WRITES, error);
    if (!rc && o->node_key) rc = dsdn_key_file_load(o->node_key, &node, error);
    if (!rc && !o->node_key) node = a.key;
    if (!rc) {
        if (known(&a, node.public_key))
            rc = dsdn_fail(error, DSDN_E_EXISTS,
                           "the log has this node already; `dsdn node update` changes it");
        if (!rc) rc = say(&a, &node, error);
        if (a.sent.overtaken && known(&a, node.public_key)) rc = DSDN_OK; /* by the same command, which was stopped */
        if (!rc && !known(&a, node.public_key)) rc = agent_in_vain(&a, error);
        active = !rc && known(&a, node.public_key)->status == DSDN_NODE_ACTIVE;
        dsdn_hex_encode(node.public_key, 32, id);
        dsdn_sign_wipe(&node);
    }
    if (active) say_line(spoken("%s is registered and active"), id);
    if (!rc && !active) say_line(spoken("%s is registered, and gets chunks once the network admits it"), id);
    agent_close(&a);
    return rc;
}

/* ---- update ---- */

int node_find(const struct agent *a, const char *name, uint32_t *row, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_node];
    char own[65], id[65];
    uint32_t matches = 0, ours = 0;
    if (!name) {
        struct dsdn_sign_key key = a->key;
        int rc = a->options->node_key ? dsdn_key_file_load(a->options->node_key, &key, error) : DSDN_OK;
        dsdn_hex_encode(key.public_key, 32, own);
        dsdn_sign_wipe(&key);
        if (rc) return rc;
        name = own;
    }
    for (uint32_t i = 0; *name && i < t->row_end; i++) {
        if (!dsdn_table_live(t, i)) continue;
        dsdn_hex_encode(dsdn_node_at(s, i)->id, 32, id);
        if (strncasecmp(id, name, strlen(name)) != 0) continue;
        matches++;
        if (!dsdn_equal32(dsdn_node_at(s, i)->operator, a->key.public_key)) continue;
        ours++;
        *row = i;
    }
    if (ours == 1) return DSDN_OK;
    if (ours) return dsdn_fail(error, DSDN_E_USAGE, "%u of your nodes begin with %s: give more digits", ours, name);
    if (matches)
        return dsdn_fail(error, DSDN_E_USAGE, "node %s has another operator: use that key, with --key or --home", name);
    if (name == own && !a->options->node_key)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "your own key is not registered as a node: give the node's id, or --node-key FILE");
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "node \"%.64s\" is not registered: give the node's id, or --node-key FILE", name);
}

int node_update(struct agent *a, uint32_t row, const char *zone, const char *address, uint64_t capacity_gb,
                struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_row_node n = *dsdn_node_at(s, row); /* copies: the state changes while the event is on its way */
    char old_zone[ZONE_MAX + 1] = "", old_address[ADDRESS_MAX + 1] = "";
    memcpy(old_zone, dsdn_zone_at(s, n.zone)->name, ZONE_MAX);
    memcpy(old_address, n.address, n.address_len);
    if (!zone) zone = old_zone;
    if (!address) address = old_address;
    if (!capacity_gb) capacity_gb = n.capacity_gb;
    if (n.status == DSDN_NODE_CLOSED)
        return dsdn_fail(error, DSDN_E_USAGE, "the node has left the network; `dsdn node register` brings it back");
    if (strcmp(zone, old_zone) == 0 && strcmp(address, old_address) == 0 && capacity_gb == n.capacity_gb) return DSDN_OK;
    const struct dsdn_ev_node_updated e = {.node_id = n.id,
                                           .zone = {(const uint8_t *)zone, (uint32_t)strlen(zone)},
                                           .address = {(const uint8_t *)address, (uint32_t)strlen(address)},
                                           .capacity_gb = (uint32_t)capacity_gb};
    return agent_do(a, dsdn_EVENT_node_updated, &e, error);
}

static int update(const struct options *o, const char *name, struct dsdn_error *error)
{
    static struct agent a;
    char id[65], zone[PLAIN_LEN], address[PLAIN_LEN];
    uint32_t row = DSDN_NO_ROW;
    int rc = agent_open(&a, o, AGENT_WRITES, error);
    if (!rc) rc = node_find(&a, name, &row, error);
    if (!rc) rc = node_update(&a, row, o->zone, o->address, o->capacity_gb, error);
    if (!rc) rc = node_find(&a, name, &row, error);
    if (!rc) {
        const struct dsdn_state *s = follower_state(&a.follower);
        const struct dsdn_row_node *n = dsdn_node_at(s, row);
        dsdn_hex_encode(n->id, 32, id);
        say_line(spoken("%s has address %s, zone %s, capacity %u GiB"), id, plain(n->address, n->address_len, address),
                 plain(dsdn_zone_at(s, n->zone)->name, ZONE_MAX, zone), n->capacity_gb);
    }
    agent_close(&a);
    return rc;
}

int command_node(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *what = arguments->items[0], *name = arguments->cnt > 1 ? arguments->items[1] : NULL;
    enum subcommand command = strcmp(what, "update") == 0 ? UPDATE : strcmp(what, "retire") == 0 ? RETIRE : REGISTER;
    if (command == REGISTER && strcmp(what, "register") != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "there is no `node %.40s`; `dsdn help node` says what there is", what);
    int rc = check(options, what, name, command, error);
    if (rc) return rc;
    if (command == REGISTER) return node_register(options, error);
    return command == UPDATE ? update(options, name, error) : node_retire(options, name, error);
}
