/* faucet.c: `faucet`. */
#include "apps/dsdn/session.h"

#include "client/money/faucet.h"
#include "views/reports/account.h"
#include "views/address.h"
#include "views/amounts.h"
#include "views/tokens.h"

static int command_faucet(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    struct faucet_payment paid;
    char amount[AMOUNT_TEXT_LEN], address[ADDRESS_TEXT_LEN], id[65];
    uint8_t to[32];
    uint64_t units = 0;
    const char *last = arguments->cnt ? arguments->items[arguments->cnt - 1] : "";
    bool has_amount = strlen(last) < CLI_TOKENS_LEN && cli_tokens(last, &units), has_address = arguments->cnt > has_amount;
    if (arguments->cnt == 2 && !has_amount) return dsdn_fail(error, DSDN_E_USAGE, "the amount is not a number of tokens, such as 5 or 0.25");
    int rc = has_address ? address_parse("the recipient", arguments->items[0], to, error) : DSDN_OK;
    if (rc) return rc;
    rc = session_begin_light(&s, options, AGENT_READS, error);
    if (!rc && !has_address) memcpy(to, s.owner, 32);
    if (!rc) rc = account_check_recipient(session_state(&s), s.owner, to, error);
    if (!rc) rc = client_faucet(s.client, to, has_amount ? units : 0, &paid, error);
    if (rc) return session_close(&s, rc);
    say_line(spoken("the faucet paid %s to %s"), amount_text(usd_rate_of(session_state(&s), agent_now(s.client)), paid.units, amount),
             address_text(to, address));
    dsdn_hex_encode(paid.id, 32, id);
    say_line(spoken("in transaction %s"), id);
    client_describe_id(answer_details(), "faucet", paid.faucet);
    client_describe_id(answer_details(), "to", to);
    client_describe_id(answer_details(), "id", paid.id);
    dsdn_text_member_decimal(answer_details(), "amount", paid.units);
    answer_subject("account", to);
    return session_close(&s, rc);
}

/* ---- the command line ---- */

const struct cli_command faucet_command = {
    .name = "faucet",
    .most = 2,
    .usage = "faucet [ADDRESS] [TOKENS]",
    .doc = "Asks a test network's faucet for tokens: by default for your own account, and as many as it gives.",
    .options = {NETWORK_OPTIONS},
    .run = command_faucet,
};
