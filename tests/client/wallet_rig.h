/* wallet_rig.h: Bob's wallet on a network with gas and one validator, and its commands. */
#ifndef DSDN_TESTS_CLIENT_WALLET_RIG_H
#define DSDN_TESTS_CLIENT_WALLET_RIG_H

#include "tests/support/client_rig.h"

#include "client/wallet/history.h"
#include "client/wallet/outbox.h"
#include "client/wallet/wallet.h"
#include "views/address.h"

enum { GAS_PRICE = 20, VALIDATOR = 8, WORKER = 9 };

static struct printed printed;
static struct preview preview;
static bool dry_run;
static int answer; /* to the question after the preview */

static inline void open_network(uint8_t major)
{
    const struct dsdn_sign_key key = key_of(VALIDATOR);
    const struct dsdn_rec_validator_entry validator = {
        key.public_key, {0, 100000 * TOKEN}, {(const uint8_t *)"one", 3}};
    rig_begin();
    rent_open(&chain, (struct chain_options){
                          .version = major,
                          .parameters = {{"clock_step_ms", NEVER_LATE}, {"gas_price_min", GAS_PRICE}},
                          .validator_cnt = 1,
                          .validators = &validator});
    chain.unchecked = true;
    rig_become(BOB);
    dry_run = false;
    answer = DSDN_OK;
}

static inline int set_up(void **unused)
{
    (void)unused;
    open_network(NEWEST_MAJOR);
    return 0;
}

/* There the home remembers references. */
static inline int set_up_7(void **unused)
{
    (void)unused;
    open_network(7);
    return 0;
}

static inline int tear_down(void **unused)
{
    printed_free(&printed);
    return rig_end(unused);
}

static inline int confirm(struct dsdn_error *error)
{
    return answer ? dsdn_fail(error, answer, "declined") : DSDN_OK;
}

static inline struct wallet_dialogue begin_command(void)
{
    rig.notices[0] = 0;
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    const struct report *r = printed_open(&printed);
    return (struct wallet_dialogue){*r, r->out, dry_run, confirm};
}

static inline int end_command(int rc)
{
    return agent_end(rig.client, printed_close(&printed, rc));
}

static inline int send_request(struct wallet_request request)
{
    struct wallet_order order;
    int rc = wallet_read(&request, &order, no_error());
    if (rc) return rc;
    const struct wallet_dialogue d = begin_command();
    return end_command(wallet_send(rig.client, &order, &d, &preview, no_error()));
}

static inline int pay(int to, const char *amount, const char *reference)
{
    char address[ADDRESS_TEXT_LEN];
    return send_request((struct wallet_request){.kind = PREVIEW_PAY,
                                                .target = address_text(rig_key(to), address),
                                                .value = amount,
                                                .reference = reference});
}

static inline int bump(const char *id)
{
    return send_request((struct wallet_request){.kind = PREVIEW_BUMP, .target = id});
}

static inline int show(const char *id)
{
    const struct wallet_dialogue d = begin_command();
    return end_command(wallet_show(rig.client, id, &d.report, no_error()));
}

struct id {
    char text[65];
};

/* Of the transaction that the last command has signed. */
static inline struct id signed_id(void)
{
    struct id id;
    assert_int_equal(sscanf(rig.notices, "signed transaction %64s", id.text), 1);
    return id;
}

/* The coordinator holds the payment, and the command times out. */
static inline struct id pay_in_vain(int to, const char *amount, const char *reference)
{
    rig.stalled = true;
    fails(INCOMPLETE, "Repeating this command is safe", pay(to, amount, reference));
    rig.stalled = false;
    return signed_id();
}

static inline uint64_t tokens_received(int person)
{
    return chain_balance(&chain, person) / TOKEN - 1000;
}

static inline void bob_spends_most_of_it_elsewhere(void)
{
    chain.nonces[BOB] = 10;
    gives(OK, chain_transfer(&chain, BOB, rig_key(ALICE), 990 * TOKEN));
}

static inline void bob_uses_his_nonce_elsewhere(void)
{
    rig_transfer(BOB, rig_key(ALICE), 1);
}

static inline size_t count_records(int author, const uint8_t genesis[32], uint64_t now_ms)
{
    struct outbox box;
    succeeds(outbox_load(&box, rig.home.text, genesis, rig_key(author), now_ms, no_error()));
    for (size_t i = 1; i < box.cnt; i++) assert_true(box.entries[i - 1].signed_ms < box.entries[i].signed_ms);
    size_t cnt = box.cnt;
    outbox_free(&box);
    return cnt;
}

static bool pruned;

INSTEAD(int, wallet_trace, (const struct wallet_log *log, uint64_t since, struct transaction *tx, ERROR))
{
    return pruned ? wallet_fail_pruned(log, why) : __real_wallet_trace(log, since, tx, why);
}

#define TEST(name)   cmocka_unit_test_setup_teardown(name, set_up, tear_down)
#define TEST_7(name) {#name " under protocol 7", name, set_up_7, tear_down, NULL}

#endif
