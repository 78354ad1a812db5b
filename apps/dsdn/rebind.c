/* rebind.c: `node rebind`. */
#include "apps/dsdn/session.h"

#include "client/operator/operator.h"
#include "client/operator/rebind.h"
#include "client/wallet/wallet.h"
#include "log/key_file.h"
#include "roles/chain/queries.h"
#include "views/address.h"
#include "views/tokens.h"
#include "views/client/wallet.h"

static void print_plan(const struct report *r, const struct rebinding *plan)
{
    char address[ADDRESS_TEXT_LEN];
    report_field(r, spoken("old operator"), "%s", address_text(plan->former, address));
    report_field(r, spoken("new operator"), "%s", address_text(r->user, address));
    report_amount(r, spoken("new stake"), usd_rate_of(r->state, r->now_ms), plan->preview.amount);
    report_cost(r, &plan->preview);
}

static void warn_of_old_key(const struct session *s, const struct rebinding *plan, const char *id)
{
    char tokens[CLI_TOKENS_LEN];
    uint64_t staked = dsdn_stake_of(session_state(s), plan->preview.target, plan->former, DSDN_NODE_ROLE_STORAGE);
    if (staked)
        agent_warn(s->client, spoken("the old key keeps its stake; after the change, run: dsdn stake %s %s --withdraw --key OLD_KEY"),
                   id, cli_tokens_text(staked, tokens));
    if (dsdn_lease_find(session_state(s), plan->former) != DSDN_NO_ROW)
        agent_warn(s->client, "%s",
                   spoken("the old key keeps its files, and their copies on this node can now cost rent; see `dsdn rent --key OLD_KEY`"));
}

/* node_key NULL: it writes a draft. */
static int carry_out(struct session *s, struct rebinding *plan, const struct dsdn_sign_key *node_key,
                     struct dsdn_error *error)
{
    struct wallet_dialogue d = session_dialogue(s);
    char id[65];
    dsdn_hex_encode(plan->preview.target, 32, id);
    if (!plan->draft.event_cnt) {
        say_line(spoken("this key operates %s already; --key names the new one"), id);
        return DSDN_OK;
    }
    d.report.out = d.preview;
    print_plan(&d.report, plan);
    warn_of_old_key(s, plan, id);
    if (d.dry_run) return DSDN_OK;
    if (!node_key) return write_draft(s->options, &plan->draft, error);
    int rc = d.confirm ? d.confirm(error) : DSDN_OK;
    if (!rc) rc = client_rebind(s->client, plan, node_key, error);
    if (!rc) say_line(spoken("this key now operates %s"), id);
    return rc;
}

int rebind_node(const struct options *o, const char *name, const char *node_key, struct dsdn_error *error)
{
    struct dsdn_sign_key node;
    struct rebinding plan = {.draft.event_cnt = 0};
    struct session s;
    if (node_key ? o->output != NULL : !name || !(o->output || o->dry_run))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the node must agree: give either --node-key FILE, or NODE and -o DRAFT for `dsdn approve` on its machine");
    int rc = session_begin(&s, o, o->dry_run ? AGENT_READS : AGENT_UPKEEP, error);
    if (!rc)
        rc = name ? client_node_expand(session_state(&s), NULL, name, node.public_key, error)
                  : dsdn_key_file_load(node_key, &node, error);
    if (!rc) rc = client_rebind_plan(s.client, node.public_key, &plan, error);
    if (!rc) rc = carry_out(&s, &plan, name ? NULL : &node, error);
    if (!rc) session_note_node(&s, node.public_key, answer_details());
    dsdn_draft_free(&plan.draft);
    dsdn_sign_wipe(&node);
    return session_close(&s, rc);
}
