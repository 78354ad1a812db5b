/* adopt.c: `adopt`.  An invited node tells the wallet its adoption code; the rest is `dsdn node adopt`. */
#include "apps/host/reconcile.h"

#include "client/operator/operator.h"
#include "sinks/node/bond.h"
#include "views/words/operators.h"
#include "views/tokens.h"

#include <stdlib.h>

static const char *stake_text(const struct invitee *v, bool is_datacenter, char out[CLI_TOKENS_LEN])
{
    struct stake_need need = client_stake_need(v->organizer->client, v->key, is_datacenter);
    return cli_tokens_text(need.missing + need.margin, out);
}

static bool is_registered(const struct invitee *v)
{
    return dsdn_node_find(organizer_state(v->organizer), v->key) != DSDN_NO_ROW;
}

void node_tell_cost(const struct invitee *v)
{
    char regular[CLI_TOKENS_LEN], datacenter[CLI_TOKENS_LEN], bond[CLI_TOKENS_LEN];
    if (is_registered(v))
        say("%s is already registered", v->invitation.address);
    else
        say("the wallet stakes %s tokens for %s, or %s if it is a DataCenter node",
            stake_text(v, false, regular), v->invitation.address, stake_text(v, true, datacenter));
    if (v->is_invited && v->organizer->options->watch_bond)
        say("the wallet fills its account up to %s tokens, as the bond for challenges",
            cli_tokens_text(dsdn_watch_funds(organizer_state(v->organizer)), bond));
}

static int read_code(const struct invitee *v, struct adoption_code *code, struct dsdn_error *error)
{
    char text[WORD_TEXT_CAP];
    (void)snprintf(text, sizeof text, "%.*s", (int)v->answer.len, (const char *)v->answer.bytes);
    int rc = adoption_code_parse(text, code, error);
    if (rc || dsdn_equal32(code->node, v->key)) return rc;
    return dsdn_fail(error, DSDN_E_SIGNATURE, "%s sent the code of another node", v->invitation.address);
}

/* After an interruption, a registered node may still lack its bond. */
static int register_node(struct organizer *g, void *self, struct dsdn_error *error)
{
    const struct invitee *v = self;
    const struct adopt_changes changes = {.watch_bond = g->options->watch_bond};
    struct adopt_node node = {.stake = 0};
    struct dsdn_price price;
    char tokens[CLI_TOKENS_LEN];
    bool is_new = !is_registered(v);
    memcpy(node.code.node, v->key, 32);
    int rc = is_new ? read_code(v, &node.code, error) : DSDN_OK;
    if (!rc) rc = client_adopt_plan(g->client, &changes, &node, 1, &price, error);
    if (!rc) rc = client_adopt(g->client, &node, 1, error);
    if (!rc && is_new)
        say("%s is registered, with a stake of %s tokens", v->invitation.address,
            cli_tokens_text(node.stake, tokens));
    if (!rc && node.bond)
        say("its own account has got %s tokens, as the bond for challenges",
            cli_tokens_text(node.bond, tokens));
    return rc;
}

int node_advance(struct invitee *v, struct dsdn_error *error)
{
    int rc = invitee_try_greeting(v, error);
    if (rc) return rc;
    if (dsdn_zero32(v->key) ||
        !(is_registered(v) || invitee_try(v, INVITATION_CODE, (struct dsdn_view){NULL, 0})))
        return invitee_keep_waiting(v, error);
    rc = organizer_write(v->organizer, register_node, v, error);
    if (!rc) invitee_finish(v);
    return rc;
}

static int adopt(struct organizer *g, struct invitee *nodes, uint32_t cnt, struct dsdn_error *error)
{
    struct wanted wanted = wanted_nothing(g);
    wanted.nodes = nodes;
    wanted.node_cnt = cnt;
    bool has_new = false;
    for (uint32_t i = 0; i < cnt; i++) {
        (void)invitee_recognize(&nodes[i]);
        has_new |= !is_registered(&nodes[i]);
    }
    int rc = has_new ? operator_check_listed(organizer_state(g), g->key.public_key, error) : DSDN_OK;
    return rc ? rc : reconcile(&wanted, error);
}

int command_adopt(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct organizer g;
    const uint32_t cnt = arguments->cnt;
    struct invitee *nodes = calloc(cnt, sizeof *nodes);
    if (!nodes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    int rc = organizer_open(&g, options, false, error);
    if (!rc) rc = invitees_open(nodes, &g, arguments->items, cnt, INVITED_NODE, error);
    if (!rc) rc = organizer_connect(&g, NULL, error);
    if (!rc) rc = adopt(&g, nodes, cnt, error);
    for (uint32_t i = 0; i < cnt; i++) invitee_close(&nodes[i]);
    free(nodes);
    return organizer_close(&g, rc);
}
