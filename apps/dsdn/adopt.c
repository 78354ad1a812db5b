/* adopt.c: `node adopt`. */
#include "apps/dsdn/session.h"

#include "apps/cli/confirm.h"
#include "client/operator/operator.h"
#include "roles/dsdn.h"
#include "roles/registry/queries.h"
#include "views/tokens.h"

/* The user must see it before confirming, also with --json. */
static void print_plan(const struct adopt_node *nodes, uint32_t cnt, const struct dsdn_price *price)
{
    const struct report *r = &(struct report){.out = answer_is_json() ? stderr : stdout};
    char zone[REPORT_NAME_LEN], tokens[CLI_TOKENS_LEN], balance[CLI_TOKENS_LEN];
    for (const struct adopt_node *n = nodes; n < nodes + cnt; n++)
        if (!n->registered)
            report_line(r, spoken("node %s: zone %s, address %s, capacity %u GiB, stake %s tokens"), n->name,
                        report_name((const uint8_t *)n->terms.zone, (uint32_t)strlen(n->terms.zone), zone), n->terms.address, n->terms.capacity_gb,
                        cli_tokens_text(n->stake, tokens));
    for (const struct adopt_node *n = nodes; n < nodes + cnt; n++)
        if (n->bond)
            report_line(r, spoken("node %s: %s tokens go to its own account, as the bond with which it challenges false results"), n->name,
                        cli_tokens_text(n->bond, tokens));
    if (price->amount)
        report_line(r, spoken("stake and fees take up to %s of your %s tokens"), cli_tokens_text(price->amount, tokens), cli_tokens_text(price->balance, balance));
}

static int confirm(const struct options *o, const struct dsdn_price *price, struct dsdn_error *error)
{
    if (o->yes || o->force || !price->amount) return DSDN_OK;
    (void)fflush(stdout);
    return cli_ask(spoken("Continue? [y/N] "), error);
}

static void print_status(const struct dsdn_state *s, const uint8_t node[32])
{
    char id[65];
    uint8_t status = dsdn_node_at(s, dsdn_node_find(s, node))->status;
    dsdn_hex_encode(node, 32, id);
    if (status == DSDN_NODE_ACTIVE)
        say_line(spoken("%s is registered and active"), id);
    else if (status == DSDN_NODE_PENDING)
        say_line(spoken("%s is registered; it will receive chunks once the network admits it"), id);
    else
        say_line(spoken("%s is registered, but not active; `dsdn stake` and its /ready show why"), id);
}

int adopt_nodes(const struct options *o, const struct adopt_changes *changes, const char *const *codes, uint32_t cnt,
                struct dsdn_error *error)
{
    struct adopt_node nodes[ADOPT_CODES_MAX] = {{.stake = 0}};
    struct dsdn_price price;
    struct session s;
    if (!cnt) return dsdn_fail(error, DSDN_E_USAGE, "`node adopt` needs the code that `dsdn-node --join` prints");
    if (cnt > 1 && changes->address) return dsdn_fail(error, DSDN_E_USAGE, "--addr is the address of one node, so give only one code");
    for (uint32_t i = 0; i < cnt; i++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        if (!adoption_code_parse(codes[i], &nodes[i].code, &why)) continue;
        return cnt > 1 ? dsdn_fail(error, why.code, "code %u: %s", i + 1, why.message) : client_fail(error, &why);
    }
    int rc = session_begin(&s, o, o->dry_run ? AGENT_READS : AGENT_UPKEEP, error);
    if (!rc) rc = client_adopt_plan(s.client, changes, nodes, cnt, &price, error);
    if (rc) return session_close(&s, rc);
    print_plan(nodes, cnt, &price);
    client_describe_bool(answer_details(), "dry_run", o->dry_run);
    if (o->dry_run) return session_close(&s, DSDN_OK);
    rc = confirm(o, &price, error);
    if (!rc) rc = client_adopt(s.client, nodes, cnt, error);
    for (uint32_t i = 0; i < cnt; i++) {
        if (!nodes[i].registered) continue;
        print_status(session_state(&s), nodes[i].code.node);
        session_note_node(&s, nodes[i].code.node, answer_item("nodes"));
    }
    return session_close(&s, rc);
}
