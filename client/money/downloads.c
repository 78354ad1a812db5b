#include "client/money/downloads.h"

#include "client/money/fee.h"
#include "client/money/funds.h"
#include "client/servers.h"
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "views/tokens.h"

#include <stdlib.h>

enum { SEND_MS = 3000 }; /* the longest wait for a coordinator to take the last payment */

static void tell_slow(void *self, const char *why)
{
    const struct dsdn *a = self;
    if (client_is_server(a)) why = "a limited key pays only for small reads; restore on the owner's machine";
    agent_warn(a, TR(a, "warning: the download is slow, because nodes serve it at their free rate: %s"), why);
}

static bool approve(void *self, uint64_t units)
{
    struct dsdn *a = self;
    const struct dsdn_price price = {
        .amount = units,
        .balance = dsdn_chain_spendable(follower_state(&a->follower), a->key.public_key, agent_now(a))};
    if (client_is_server(a) && dsdn_capped_add(units, client_server_gas(a)) > price.balance) return false;
    client_funds_mark(a);
    return agent_confirm(a, &price, NULL) == DSDN_OK;
}

int client_downloads_open(struct dsdn *a, struct dsdn_error *error)
{
    struct read_payer_options options = {.payer = client_payer(a),
                                         .is_space = client_is_server(a),
                                         .transfers = a->transfers.client,
                                         .coordinators = &a->coordinators,
                                         .dir = a->options.home,
                                         .budget = a->options.read_budget,
                                         .slow = tell_slow,
                                         .approve = approve,
                                         .self = a};
    int rc = a->options.use_environment && !options.budget ? read_budget_from_environment(&options.budget, error) : DSDN_OK;
    if (rc) return rc;
    return a->as_work_account ? DSDN_OK : read_payer_open(&options, &a->reads, error);
}

static void send_last_payment(struct dsdn *a)
{
    read_payer_flush(a->reads);
    for (uint64_t until_ms = clock_ticks() + SEND_MS;
         read_payer_is_sending(a->reads) && clock_ticks() < until_ms;) {
        if (coordinators_turn(&a->coordinators, 0, clock_ticks(), NULL)) return;
        client_peers_sleep(&a->peers, 1);
        read_payer_turn(a->reads, clock_ticks());
    }
}

void client_downloads_close(struct dsdn *a)
{
    char tokens[CLI_TOKENS_LEN];
    if (a->connected) send_last_payment(a);
    uint64_t paid = read_payer_counts(a->reads).paid;
    if (paid)
        agent_info(a, TR(a, "paid %s tokens for downloads, including fees"), cli_tokens_text(paid, tokens));
    read_payer_close(a->reads);
    a->reads = NULL;
}
