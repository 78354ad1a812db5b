/* account.c: `dsdn balance` and `dsdn transfer`. */
#include "client/rent.h"

#include "views/tokens.h"
#include "apps/dsdn/language.h"

#include "log/typed.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"

#include <string.h>

static uint64_t spendable(const struct agent *a, const uint8_t account[32])
{
    return dsdn_chain_spendable(follower_state(&a->follower), account, rent_now(a));
}

int command_balance(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct agent a;
    uint8_t owner[32];
    char tokens[CLI_TOKENS_LEN];
    (void)arguments;
    int rc = agent_open(&a, options, AGENT_READS, error);
    if (!rc) rc = agent_owner(&a, owner, error);
    if (!rc) puts(cli_tokens_text(spendable(&a, owner), tokens));
    agent_close(&a);
    return rc;
}

/* The flat fee, and the price of the rows that a transfer adds: the recipient's account, and the link between the two. */
static uint64_t transfer_fees(const struct dsdn_state *s, const uint8_t from[32], const uint8_t to[32], uint64_t units)
{
    uint8_t link[64];
    memcpy(link, from, 32);
    memcpy(link + 32, to, 32);
    uint64_t rows = dsdn_account_find(s, to) == DSDN_NO_ROW;
    rows += units >= (uint64_t)DSDN_SETTING(s, affinity_transfer_min) && dsdn_transfer_link_find(s, link) == DSDN_NO_ROW;
    return (uint64_t)DSDN_SETTING(s, transfer_fee) + (dsdn_rows_priced(s) ? rows * (uint64_t)DSDN_SETTING(s, row_fee) : 0);
}

static int transfer(struct agent *a, const uint8_t to[32], uint64_t units, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    char amount[CLI_TOKENS_LEN], cost[CLI_TOKENS_LEN], left[CLI_TOKENS_LEN];
    uint64_t before = spendable(a, a->key.public_key), fees = transfer_fees(s, a->key.public_key, to, units);
    if (dsdn_equal32(to, a->key.public_key)) return dsdn_fail(error, DSDN_E_USAGE, "that is this key's own account");
    if (before < fees || units > before - fees)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "at most %s tokens can be sent, after fees of %s; nothing was sent",
                         cli_tokens_text(before > fees ? before - fees : 0, amount), cli_tokens_text(fees, cost));
    int rc = agent_do(a, dsdn_EVENT_transfer, &(struct dsdn_ev_transfer){.to = to, .amount = {0, units}, .max_fee = {0, fees}}, error);
    if (rc == DSDN_E_INTERRUPTED || (rc == DSDN_E_INCOMPLETE && !a->sent.overtaken))
        return dsdn_fail(error, rc, "the transfer was submitted and is not confirmed yet.  It may still happen: check `dsdn balance` "
                                    "before sending it again");
    if (!rc)
        say_line(spoken("sent %s tokens for a fee of %s; %s are left"), cli_tokens_text(units, amount), cli_tokens_text(fees, cost),
                 cli_tokens_text(spendable(a, a->key.public_key), left));
    return rc;
}

int command_transfer(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct agent a;
    const char *key = arguments->items[0], *tokens = arguments->items[1];
    uint8_t to[32];
    uint64_t units = 0;
    int rc = dsdn_typed_hex("the recipient, a public key,", key, strlen(key), to, 32, error);
    if (rc) return rc;
    if (!cli_tokens(tokens, &units)) return dsdn_fail(error, DSDN_E_USAGE, "\"%.40s\" is not a number of tokens, such as 5 or 0.25", tokens);
    rc = agent_open(&a, options, AGENT_WRITES, error);
    if (!rc) rc = transfer(&a, to, units, error);
    agent_close(&a);
    return rc;
}
