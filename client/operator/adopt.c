/* adopt.c: registers nodes that are on other machines, and stakes for them, in one transaction. */
#include "client/operator/operator.h"

#include "adapters/p2p/discovery.h"
#include "client/money/fee.h"
#include "log/typed.h"
#include "roles/amount.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/registry/queries.h"
#include "sinks/node/bond.h"
#include "views/words/operators.h"
#include "views/network/network_node.h"
#include "views/tokens.h"

#include <stdlib.h>

enum {
    CALL_MS = 30000, /* for one address: lookup, connection and response */
    TURN_MS = 20,
    ROWS_MAX = 3, /* that a node adds: its stake, itself and its zone */
    STAKE_LEN_MAX = 128, /* also of a transfer */
    FAILURES_CAP = 300,
    MARGIN_PARTS = 5, /* the margin of a stake is a fifth of the minimum */
};

/* ---- asking a node ---- */

/* One attempt, in a peer of its own, because the home may not have joined.  failure stays empty if the node has responded. */
static int call(struct dsdn *a, const char *address, struct adopter *adopter, char failure[SWARM_TEXT_CAP], struct dsdn_error *error)
{
    static const struct dsdn_lines silent = {.fd = -1};
    char name[65 + TICKET_ADDRESS_CAP];
    const char *const peers[] = {name, NULL};
    struct p2p_options options = {.static_peers = peers, .outbound_max = 1, .class_ = CLASS_NONE, .history_days = P2P_HISTORY_NONE};
    struct p2p *p;
    dsdn_hex_encode(adopter->node, 32, name);
    (void)snprintf(name + 64, sizeof name - 64, "@%s", address);
    memcpy(options.genesis, a->follower.genesis.hash, 32);
    adopter->done = false;
    *failure = 0;
    int rc = p2p_open(&options, &silent, &p, error);
    if (!rc) rc = swarm_add(p->swarm, &adopter_protocol, adopter, error);
    for (uint64_t end_ms = clock_ticks() + CALL_MS; !rc && !adopter->done && !*failure;) {
        const struct discovery_source *source = discovery_source(p->discovery, 0);
        const char *why = !source ? "it is not an address" : clock_ticks() >= end_ms ? "no response" : swarm_find(p->swarm, adopter->node) ? "" : source->failure;
        (void)snprintf(failure, SWARM_TEXT_CAP, "%s", why);
        (void)p2p_turn(p, TURN_MS);
        rc = agent_turn(a, 0, error);
    }
    if (adopter->done) (void)snprintf(failure, SWARM_TEXT_CAP, "%s", adopter->status >= SWARM_TIMEOUT ? "no response" : "");
    p2p_close(p);
    return rc;
}

static int fail_refused(const struct adopter *adopter, const char *id, struct dsdn_error *error)
{
    char why[FAILURES_CAP];
    if (adopter->status == SWARM_BUSY) return dsdn_fail(error, DSDN_E_IO, "node %s is busy; try again", id);
    if (adopter->status != SWARM_REFUSED) return dsdn_fail(error, DSDN_E_USAGE, "node %s does not support adoption", id);
    (void)snprintf(why, sizeof why, "%.*s", (int)adopter->response.len, (const char *)adopter->response.bytes);
    why[dsdn_shown(why, strlen(why))] = 0;
    return dsdn_fail(error, DSDN_E_AUTHORITY, "node %s refuses: %s", id, why);
}

/* Tries the node's addresses in turn, and keeps only the one that worked. */
static int ask(struct dsdn *a, struct adopt_node *n, struct adopter *adopter, struct dsdn_error *error)
{
    struct adoption_code *code = &n->code;
    char failure[SWARM_TEXT_CAP], failures[FAILURES_CAP] = "";
    memcpy(adopter->node, code->node, 32);
    memcpy(adopter->request.secret, code->secret, sizeof code->secret);
    memcpy(adopter->request.operator, a->key.public_key, 32);
    for (uint32_t i = 0; i < code->address_cnt; i++) {
        int rc = call(a, code->addresses[i], adopter, failure, error);
        if (rc) return rc;
        if (!*failure) {
            memmove(code->addresses[0], code->addresses[i], TICKET_ADDRESS_CAP);
            code->address_cnt = 1;
            return adopter->status == SWARM_OK ? DSDN_OK : fail_refused(adopter, n->name, error);
        }
        size_t len = strlen(failures);
        (void)snprintf(failures + len, sizeof failures - len, "%s%.80s: %.119s", len ? "; " : "", code->addresses[i], failure);
    }
    return dsdn_fail(error, DSDN_E_IO, "node %s cannot be reached (%s). Open or forward its port, run this in its network, or give its address with --addr", n->name, failures);
}

/* ---- the plan ---- */

static const struct dsdn_row_node *row_of(const struct dsdn *a, const struct adopt_node *n)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_node_find(s, n->code.node);
    return row == DSDN_NO_ROW ? NULL : dsdn_node_at(s, row);
}

static bool is_ours(const struct dsdn *a, const struct dsdn_row_node *row)
{
    return row && dsdn_equal32(row->operator, a->key.public_key);
}

static void warn_of_address(const struct dsdn *a, const struct adopt_node *n)
{
    struct ip_port ip;
    if (strcmp(n->code.addresses[0], n->terms.address) != 0)
        agent_warn(a, TR(a, "warning: node %s was reached at %s, so its address %s is untested"), n->name, n->code.addresses[0], n->terms.address);
    if (network_node_at(follower_state(&a->follower), n->terms.address))
        agent_warn(a, TR(a, "warning: another node is registered at %s; if its disk is not mounted or its key was not restored, correct that instead"),
                   n->terms.address);
    if (ip_parse(n->terms.address, 0, &ip) && ip_scope(&ip) != IP_PUBLIC)
        agent_warn(a, TR(a, "warning: %s is a private address, which only machines in the same network can reach; --addr sets another"),
                   n->terms.address);
}

static void prefer_address(struct adoption_code *code, const char *address)
{
    const struct adoption_code old = *code;
    code->address_cnt = 0;
    adoption_code_add(code, address);
    for (uint32_t i = 0; i < old.address_cnt; i++) adoption_code_add(code, old.addresses[i]);
}

static int plan_node(struct dsdn *a, const struct adopt_changes *changes, struct adopt_node *n, struct dsdn_error *error)
{
    struct adopter adopter = {.kind = KIND_TERMS};
    struct adoption_terms *t = &n->terms;
    const struct dsdn_row_node *row = row_of(a, n);
    dsdn_hex_encode(n->code.node, 4, n->name);
    if (row && row->status == DSDN_NODE_CLOSED)
        return dsdn_fail(error, DSDN_E_EXISTS, "node %s has left the network; `dsdn node register --node-key FILE` brings it back", n->name);
    if (row && !is_ours(a, row)) return dsdn_fail(error, DSDN_E_EXISTS, "node %s is already registered, and has another operator", n->name);
    n->registered = row != NULL;
    if (row && (changes->address || changes->zone || changes->label || changes->capacity_gb))
        agent_warn(a, TR(a, "warning: node %s is already registered and stays as it is; see `dsdn node update`"), n->name);
    if (row) return DSDN_OK;
    if (changes->address) prefer_address(&n->code, changes->address);
    int rc = ask(a, n, &adopter, error);
    if (rc) return rc;
    if (!adoption_terms_read((struct dsdn_view){adopter.response.bytes, adopter.response.len}, t))
        return dsdn_fail(error, DSDN_E_MALFORMED, "node %s sent a malformed zone, address or capacity", n->name);
    if (changes->address) (void)snprintf(t->address, sizeof t->address, "%s", changes->address);
    if (changes->zone) (void)snprintf(t->zone, sizeof t->zone, "%s", changes->zone);
    if (changes->label) (void)snprintf(t->label, sizeof t->label, "%s", changes->label);
    if (changes->capacity_gb) t->capacity_gb = (uint32_t)changes->capacity_gb;
    warn_of_address(a, n);
    n->stake = client_stake_need(a, n->code.node, t->datacenter).missing;
    return DSDN_OK;
}

struct stake_need client_stake_need(const struct dsdn *a, const uint8_t node[32], uint8_t node_class)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint64_t least = dsdn_stake_judged(s) ? dsdn_stake_minimum(s, DSDN_NODE_ROLE_STORAGE, node_class) : 0;
    uint64_t missing = dsdn_capped_sub(least, dsdn_stake_of(s, node, a->key.public_key, DSDN_NODE_ROLE_STORAGE));
    return (struct stake_need){missing, missing ? least / MARGIN_PARTS : 0};
}

bool client_stake_affords(const struct dsdn *a, uint64_t margin, uint64_t spare)
{
    if (margin <= spare) return true;
    agent_warn(a, "%s", TR(a, "warning: the balance covers only the minimum stake, so one slash stops a node until `dsdn stake` adds to it"));
    return false;
}

static uint64_t margin_of(const struct dsdn *a, const struct adopt_node *n)
{
    return n->registered ? 0 : client_stake_need(a, n->code.node, n->terms.datacenter).margin;
}

static void add_margins(const struct dsdn *a, struct adopt_node *nodes, uint32_t cnt, struct dsdn_price *price)
{
    uint64_t total = 0;
    for (uint32_t i = 0; i < cnt; i++) total = dsdn_capped_add(total, margin_of(a, &nodes[i]));
    if (!client_stake_affords(a, total, price->balance - price->amount)) return;
    for (uint32_t i = 0; i < cnt; i++) nodes[i].stake += margin_of(a, &nodes[i]);
    price->amount += total;
}

static uint64_t fees_of_one(const struct dsdn *a)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint64_t gas = dsdn_capped_add(client_fee_bound(a, dsdn_EVENT_stake_deposited, STAKE_LEN_MAX, 1),
                                   client_fee_bound(a, dsdn_EVENT_node_registered, ADOPTION_MESSAGE_MAX, 1));
    return dsdn_capped_add(gas, dsdn_row_price(s, ROWS_MAX));
}

/* A transfer may add an account and a link between the two keys. */
static uint64_t most_transfer_fee(const struct dsdn_state *s)
{
    return dsdn_capped_add(dsdn_whole(DSDN_SETTING(s, transfer_fee)), dsdn_row_price(s, 2));
}

/* Returns the most that the bond costs, with its fees. */
static uint64_t plan_bond(const struct dsdn *a, struct adopt_node *n)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    if (dsdn_equal32(n->code.node, a->key.public_key)) return 0;
    n->bond = dsdn_capped_sub(dsdn_watch_funds(s), dsdn_chain_spendable(s, n->code.node, agent_now(a)));
    uint64_t fees = dsdn_capped_add(client_fee_bound(a, dsdn_EVENT_transfer, STAKE_LEN_MAX, 1), most_transfer_fee(s));
    return n->bond ? dsdn_capped_add(n->bond, fees) : 0;
}

int client_adopt_plan(struct dsdn *a, const struct adopt_changes *changes, struct adopt_node *nodes, uint32_t cnt, struct dsdn_price *price,
                      struct dsdn_error *error)
{
    char amount[CLI_TOKENS_LEN], balance[CLI_TOKENS_LEN];
    *price = (struct dsdn_price){.amount = 0};
    for (uint32_t i = 0; i < cnt; i++) {
        for (uint32_t k = 0; k < i; k++)
            if (dsdn_equal32(nodes[k].code.node, nodes[i].code.node))
                return dsdn_fail(error, DSDN_E_USAGE, "codes %u and %u are of the same node", k + 1, i + 1);
        int rc = plan_node(a, changes, &nodes[i], error);
        if (rc) return rc;
        if (changes->watch_bond) price->amount = dsdn_capped_add(price->amount, plan_bond(a, &nodes[i]));
        if (nodes[i].registered) continue;
        /* The stake would be taken although the registration is rejected. */
        rc = operator_check_listed(follower_state(&a->follower), a->key.public_key, error);
        if (rc) return rc;
        price->amount = dsdn_capped_add(price->amount, dsdn_capped_add(nodes[i].stake, fees_of_one(a)));
    }
    price->balance = dsdn_chain_spendable(follower_state(&a->follower), a->key.public_key, agent_now(a));
    if (price->amount <= price->balance) {
        add_margins(a, nodes, cnt, price);
        return DSDN_OK;
    }
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "stake and fees take up to %s tokens, but the account can spend %s; nothing was done",
                     cli_tokens_text(price->amount, amount), cli_tokens_text(price->balance, balance));
}

/* ---- the transaction ---- */

static bool is_text(struct dsdn_view bytes, const char *text)
{
    return bytes.len == strlen(text) && (!bytes.len || memcmp(bytes.bytes, text, bytes.len) == 0);
}

bool client_adopt_matches(struct dsdn_view response, const struct adopt_node *n, const uint8_t operator[32], uint64_t protocol, uint64_t now_ms)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_node_registered];
    const struct adoption_terms *t = &n->terms;
    struct dsdn_ev_node_registered e;
    if (!response.len || response.bytes[0] != dsdn_event_newest(desc, protocol)) return false;
    if (dsdn_event_decode(desc, response.bytes[0], response.bytes + 1, (uint32_t)response.len - 1, &e, NULL)) return false;
    return dsdn_equal32(e.node_id, n->code.node) && dsdn_equal32(e.operator, operator) && e.role == DSDN_NODE_ROLE_STORAGE &&
           e.node_class == t->datacenter && is_text(e.zone, t->zone) && is_text(e.address, t->address) && e.capacity_gb == t->capacity_gb &&
           (!e.label.len || is_text(e.label, *t->label ? t->label : t->zone)) && !dsdn_zero32(e.tls_fingerprint) &&
           !dsdn_gate_papers(e.tls_not_after, e.binding_expiry, now_ms + ADOPT_VALID_MS);
}

static int add_event(struct dsdn_draft *d, uint32_t event, uint8_t version, const uint8_t *payload, size_t len, struct dsdn_error *error)
{
    uint8_t *copy = malloc(len);
    if (!copy) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    d->events[d->event_cnt++] = (struct dsdn_draft_event){event, version, memcpy(copy, payload, len), (uint32_t)len};
    return DSDN_OK;
}

static int add_fields(const struct dsdn *a, uint32_t event, const void *fields, struct dsdn_draft *d, struct dsdn_error *error)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    uint8_t payload[STAKE_LEN_MAX], version = dsdn_event_newest(desc, dsdn_head(follower_state(&a->follower))->version);
    uint32_t len;
    int rc = dsdn_event_encode(desc, version, fields, payload, sizeof payload, &len, error);
    return rc ? rc : add_event(d, event, version, payload, len, error);
}

static int add_stake(const struct dsdn *a, const struct adopt_node *n, struct dsdn_draft *d, struct dsdn_error *error)
{
    const struct dsdn_ev_stake_deposited e = {
        .staker = a->key.public_key, .beneficiary = n->code.node, .role = DSDN_NODE_ROLE_STORAGE, .amount = {.units = n->stake}};
    return add_fields(a, dsdn_EVENT_stake_deposited, &e, d, error);
}

/* In a transaction of its own, so that no token goes to a node whose registration was rejected. */
static int send_bonds(struct dsdn *a, const struct adopt_node *nodes, uint32_t cnt, struct dsdn_error *error)
{
    struct dsdn_draft draft = {.catalogue = &dsdn_catalogue, .nonce = agent_nonce(a), .events = calloc(cnt, sizeof *draft.events)};
    int rc = draft.events ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    uint64_t fee = most_transfer_fee(follower_state(&a->follower));
    memcpy(draft.genesis, a->follower.genesis.hash, 32);
    memcpy(draft.author, a->key.public_key, 32);
    for (uint32_t i = 0; i < cnt && draft.events && !rc; i++) {
        const struct dsdn_ev_transfer e = {.to = nodes[i].code.node, .amount = {.units = nodes[i].bond}, .max_fee = {.units = fee}};
        if (nodes[i].bond) rc = add_fields(a, dsdn_EVENT_transfer, &e, &draft, error);
    }
    if (!rc && draft.event_cnt) rc = agent_send(a, &draft, error);
    dsdn_draft_free(&draft);
    return rc;
}

static int add_node(struct dsdn *a, struct adopt_node *n, struct dsdn_draft *d, struct dsdn_error *error)
{
    struct adopter adopter = {.kind = KIND_ADOPT, .request = {.nonce = d->nonce, .terms = n->terms}};
    int rc = ask(a, n, &adopter, error);
    if (rc) return rc;
    const struct dsdn_view response = {adopter.response.bytes, adopter.response.len};
    if (!client_adopt_matches(response, n, a->key.public_key, dsdn_head(follower_state(&a->follower))->version, agent_now(a)))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "node %s signed another registration than the one asked for; check its clock and its release", n->name);
    if (n->stake) rc = add_stake(a, n, d, error);
    return rc ? rc : add_event(d, dsdn_EVENT_node_registered, response.bytes[0], response.bytes + 1, response.len - 1, error);
}

int client_adopt(struct dsdn *a, struct adopt_node *nodes, uint32_t cnt, struct dsdn_error *error)
{
    struct dsdn_draft draft = {.catalogue = &dsdn_catalogue, .nonce = agent_nonce(a), .events = calloc(2 * (size_t)cnt, sizeof *draft.events)};
    int rc = draft.events ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    memcpy(draft.genesis, a->follower.genesis.hash, 32);
    memcpy(draft.author, a->key.public_key, 32);
    for (uint32_t i = 0; i < cnt && draft.events && !rc; i++)
        if (!row_of(a, &nodes[i])) rc = add_node(a, &nodes[i], &draft, error);
    if (!rc && draft.event_cnt) rc = agent_send(a, &draft, error); /* which checks the nodes' signatures */
    dsdn_draft_free(&draft);
    uint32_t adopted = 0; /* perhaps through an earlier run that was interrupted */
    for (uint32_t i = 0; i < cnt; i++) adopted += nodes[i].registered = is_ours(a, row_of(a, &nodes[i]));
    bool has_bonds = false;
    for (uint32_t i = 0; i < cnt; i++) has_bonds |= nodes[i].bond != 0;
    if (adopted == cnt) return has_bonds ? send_bonds(a, nodes, cnt, error) : DSDN_OK;
    return rc ? rc : dsdn_fail(error, DSDN_E_EXISTS, "another operator has registered one of these nodes meanwhile");
}
