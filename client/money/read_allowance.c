#include "client/money/read_allowance.h"

#include "roles/amount.h"
#include "products/storage/remote/read_budget.h"
#include "sinks/transfer/credit.h"
#include "views/tokens.h"

enum { GIB = 1 << 30, PERCENT_WITH_FEES = 106 };

struct read_allowance client_read_allowance_of(const struct dsdn *a)
{
    const uint64_t price = dsdn_read_price(follower_state(&a->follower));
    struct read_allowance allowance = {.price = dsdn_mul_div_up(price, PERCENT_WITH_FEES, 100)};
    allowance.is_limited = price && read_payer_budget_left(a->reads, &allowance.left, &allowance.payment);
    allowance.pays = allowance.is_limited && allowance.left >= allowance.payment;
    return allowance;
}

uint64_t client_read_allowance_price(const struct read_allowance *allowance, uint64_t bytes)
{
    return allowance->pays ? dsdn_mul_div_up(allowance->price, bytes, GIB) : 0;
}

int client_read_allowance_take(struct read_allowance *allowance, uint64_t bytes, struct dsdn_error *error)
{
    char tokens[CLI_TOKENS_LEN];
    const uint64_t total = dsdn_capped_add(allowance->taken_bytes, bytes);
    const bool exceeds =
        allowance->is_limited && dsdn_mul_div_up(allowance->price, total, GIB) > allowance->left;
    if (exceeds && !allowance->pays)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the rest of this month's read budget is below one payment, of %s tokens; "
                         "raise --read-budget, or set it to 0 to read everything at the nodes' free rate",
                         cli_tokens_text(allowance->payment, tokens));
    if (exceeds)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the rest of this month's read budget does not cover the next step, of %s tokens; "
                         "raise --read-budget, or set it to 0 to go on at the nodes' free rate",
                         cli_tokens_text(client_read_allowance_price(allowance, bytes), tokens));
    allowance->taken_bytes = total;
    return DSDN_OK;
}
