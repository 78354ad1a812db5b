/* adopt.c: `adopt`.  An invited node tells the wallet its adoption code; the rest is `dsdn node adopt`. */
#include "apps/host/invitee.h"

#include "client/operator.h"
#include "views/tokens.h"

#include <stdlib.h>

static int register_node(struct organizer *g, void *self, struct dsdn_error *error)
{
    const struct invitee *v = self;
    struct adopt_node node = {.stake = 0};
    struct dsdn_price price;
    char code[WORD_TEXT_CAP], tokens[CLI_TOKENS_LEN];
    (void)snprintf(code, sizeof code, "%.*s", (int)v->answer.len, (const char *)v->answer.bytes);
    int rc = adoption_code_parse(code, &node.code, error);
    if (!rc && !dsdn_equal32(node.code.node, v->key))
        rc = dsdn_fail(error, DSDN_E_SIGNATURE, "%s sent the code of another node", v->invitation.address);
    const struct adopt_changes changes = {.watch_bond = g->options->watch_bond};
    if (!rc) rc = client_adopt_plan(g->client, &changes, &node, 1, &price, error);
    if (!rc) rc = client_adopt(g->client, &node, 1, error);
    if (!rc)
        say("%s is registered, with a stake of %s tokens", v->invitation.address,
            cli_tokens_text(node.stake, tokens));
    if (!rc && node.bond)
        say("its own account has got %s tokens, as the bond for challenges",
            cli_tokens_text(node.bond, tokens));
    return rc;
}

static int adopt(struct invitee *v, struct dsdn_error *error)
{
    struct organizer *g = v->organizer;
    int rc = invitee_greet(v, error);
    if (rc) return rc;
    uint32_t row = dsdn_node_find(organizer_state(g), v->key);
    if (row != DSDN_NO_ROW) {
        if (dsdn_equal32(dsdn_node_at(organizer_state(g), row)->operator, g->key.public_key)) return DSDN_OK;
        return dsdn_fail(error, DSDN_E_EXISTS, "the node at %s has another operator", v->invitation.address);
    }
    rc = invitee_ask(v, INVITATION_CODE, (struct dsdn_view){NULL, 0}, error);
    return rc ? rc : organizer_write(g, register_node, v, error);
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
    if (!rc)
        say("on each host, run `dsdn-node --join TICKET --invitation INVITATION`; the wallet then stakes for it");
    for (uint32_t i = 0; !rc && i < cnt; i++) rc = invitee_invite(&nodes[i], error);
    for (uint32_t i = 0; !rc && i < cnt; i++) rc = adopt(&nodes[i], error);
    for (uint32_t i = 0; i < cnt; i++) invitee_close(&nodes[i], !rc);
    free(nodes);
    return organizer_close(&g, rc);
}
