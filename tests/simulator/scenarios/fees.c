/* fees.c: a network with mainnet's gas price, on which nodes have no balance. */
#include "tests/simulator/scenario.h"

#include "roles/chain/queries.h"
#include "roles/gas/queries.h"

#include <string.h>

static const struct dsdn_state *state(void)
{
    return daemon_state(network.coordinator);
}

static uint64_t balance(const struct dsdn_sign_key *key)
{
    return dsdn_chain_balance(state(), key->public_key);
}

static bool note_price(void *self, const struct dsdn_price *price)
{
    *(uint64_t *)self = price->amount;
    return true;
}

struct payment {
    const uint8_t *to;
    uint64_t amount, fee;
};

static int action_pay(struct dsdn *client, void *payment, struct dsdn_error *error)
{
    struct payment *p = payment;
    return dsdn_transfer_tokens(client, p->to, p->amount, &p->fee, error);
}

static void upload_within_quote(struct user *u)
{
    struct test_file file = {.name = "file", .seed = 1, .size = 3000};
    struct dsdn_options usual = u->options;
    uint64_t before = balance(&u->key), quoted = 0;
    u->options.self = &quoted;
    u->options.notice = NULL;
    u->options.confirm = note_price;
    USER_DOES(u, action_put, &file);
    u->options = usual;
    sim_run(MINUTE); /* the user may have seen the batch before the coordinator */
    uint64_t paid = before - balance(&u->key);
    SIM_CHECK(paid && paid <= quoted, "the upload cost %llu, but the quote was %llu", (unsigned long long)paid, (unsigned long long)quoted);
    USER_DOES(u, action_get, &file);
}

static void spend_everything(struct user *u)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct payment p = {.to = network.operator->key.public_key, .amount = 1};
    u->options.gas_price = DSDN_GAS_PRICE_PUBLIC - 1;
    SIM_CHECK(user_run(u, action_pay, &p, &error) && strstr(error.message, "FEE_TOO_LOW") && strstr(error.message, "minimum is 8"),
              "a price below the minimum gave: %s", error.message);
    u->options.gas_price = 20;
    USER_DOES(u, action_pay, &p);
    SIM_CHECK(p.fee == 20 * 29120, "the fee of a transfer is %llu", (unsigned long long)p.fee);
    sim_run(MINUTE);
    p.amount = balance(&u->key) - p.fee - (uint64_t)DSDN_SETTING(state(), row_fee); /* a large transfer adds a row */
    USER_DOES(u, action_pay, &p);
    sim_run(MINUTE);
    SIM_CHECK(!balance(&u->key), "%llu units are left", (unsigned long long)balance(&u->key));
}

static void run_fees(uint64_t seed, uint32_t committee)
{
    network_create(seed, (struct network_plan){.nodes = 3, .users = 1, .committee = committee});
    network_start();
    upload_within_quote(network.users[0]);
    spend_everything(network.users[0]);
    for (uint32_t i = 0; i < network.node_cnt; i++) SIM_CHECK(!balance(&network.nodes[i]->key), "a node's key has tokens");

    struct dsdn_row_fee_total totals = dsdn_fee_totals(state());
    uint64_t earned = committee ? 0 : balance(&network.coordinator->key);
    for (uint32_t i = 0; i < committee; i++) earned += balance(&network.members[i]->key);
    SIM_CHECK(totals.publisher_fees > totals.fees / 2 - 100 && earned >= totals.publisher_fees && totals.fees,
              "the sequencer has %llu of %llu in fees", (unsigned long long)earned, (unsigned long long)totals.fees);
    struct response status = http_get(network.users[0]->machine, network.coordinator, "/status");
    SIM_CHECK(status.status == 200 && strstr(status.body, "\"publisher_fees\""), "/status shows no income: %s", status.body);
    network_end();
}

SCENARIO(fees, 1)
{
    run_fees(seed, 0);
}

SCENARIO(fees_committee, 1)
{
    run_fees(seed, 3);
}
