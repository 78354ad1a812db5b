/* account.c: balances and token transfers. */
#include "client/agent.h"

#include "client/light.h"
#include "client/money/fee.h"
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "views/tokens.h"

static uint64_t balance_of(const struct dsdn *a, const uint8_t account[32])
{
    return dsdn_chain_spendable(follower_state(&a->follower), account, agent_now(a));
}

int client_transfer(struct dsdn *a, const uint8_t to[32], uint64_t units, uint64_t *fee, struct dsdn_error *error)
{
    const struct payer payer = client_payer(a);
    char amount[CLI_TOKENS_LEN], cost[CLI_TOKENS_LEN];
    uint64_t before = balance_of(a, a->key.public_key), fees = payer_transfer_fees(&payer, to, units);
    const struct dsdn_ev_transfer e = {.to = to, .amount = {0, units}, .max_fee = {0, fees}};
    fees = dsdn_capped_add(fees, client_fee_of(a, dsdn_EVENT_transfer, &e));
    if (dsdn_equal32(to, a->key.public_key)) return dsdn_fail(error, DSDN_E_USAGE, "that is this key's own account");
    if (before < fees || units > before - fees)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "at most %s tokens can be sent, after fees of %s; nothing was sent",
                         cli_tokens_text(before > fees ? before - fees : 0, amount), cli_tokens_text(fees, cost));
    int rc = agent_do(a, dsdn_EVENT_transfer, &e, error);
    if (rc == DSDN_E_INTERRUPTED || a->sent.end == TRACKER_TIMED_OUT)
        return dsdn_fail(error, rc, "the transfer was submitted and is not confirmed yet.  It may still happen: check `dsdn balance` "
                                    "before sending it again");
    if (!rc && fee) *fee = fees;
    return rc;
}

int dsdn_get_balance(struct dsdn *client, const uint8_t *owner, uint64_t *spendable, struct dsdn_error *error)
{
    int rc = agent_begin_light(client, AGENT_READS, error);
    if (rc) return rc;
    *spendable = balance_of(client, agent_owner(client, owner));
    return agent_end_light(client, DSDN_OK, error);
}

int dsdn_transfer_tokens(struct dsdn *client, const uint8_t to[32], uint64_t amount, uint64_t *fee, struct dsdn_error *error)
{
    int rc = agent_begin_light(client, AGENT_UPKEEP, error);
    return rc ? rc : agent_end_light(client, client_transfer(client, to, amount, fee, error), error);
}
