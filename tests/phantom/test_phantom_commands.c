/* link: --wrap=flock */
/* The commands of dsdn-wallet and the miner, against a mock node: which coins move, where they go, and that
 * nothing is paid twice. */
#include "products/phantom/crypto/blake3.h"
#include "tests/phantom/mock_wallet.h"

#include "products/phantom/node/home.h"
#include "products/phantom/node/init.h"
#include "products/phantom/node/miner.h"
#include "tests/support/fail_call.h"

#include <errno.h>

static void test_a_payment_spends_only_mature_coins_of_its_source(void **state)
{
    (void)state;
    give(PHANTOM_CHAIN_RECEIVE, 0, 10 * PC, NODE_INDEX);
    give(PHANTOM_CHAIN_RECEIVE, 0, 20 * PC, NODE_INDEX + 1);
    give(PHANTOM_CHAIN_PAYOUT, 0, 40 * PC, 0);
    give(PHANTOM_CHAIN_BOND, 0, 80 * PC, 0);
    run(0, "\"spendable\":\"1000000000\",\"immature\":\"2000000000\",\"payouts\":\"4000000000\",\"shared\":\"0\"", "balance --json --at-least 10");
    run(2, "did not reach", "balance --at-least 10.00000001 --timeout 1");
    run(2, "20 PC are not mature yet", "pay %s 11", payee(0));
    run(0, "Paid 3 PC", "pay %s 3", payee(0));
    assert_int_equal(paid(0), 3 * PC);
    assert_int_equal(held(&own, PHANTOM_CHAIN_CHANGE, 0), 7 * PC - phantom_draft_fee(&node->applied));
    assert_non_null(strstr(out, phantom_amount(phantom_draft_fee(&node->applied)).text));
    run(0, "Paid 4 PC", "pay %s 4 --from payout", payee(0));
    assert_int_equal(held(&own, PHANTOM_CHAIN_PAYOUT, 0), 36 * PC - phantom_draft_fee(&node->applied));
    run(0, "Paid 6.9999", "pay %s all", payee(0));
    assert_int_equal(held(&own, PHANTOM_CHAIN_CHANGE, 0), 0);
    assert_int_equal(held(&own, PHANTOM_CHAIN_RECEIVE, 0), 20 * PC);
}

static void test_the_fee_is_at_most_a_hundredth_of_a_coin_unless_more_is_allowed(void **state)
{
    (void)state;
    give(PHANTOM_CHAIN_RECEIVE, 0, 10 * PC, 0);
    node->fee_per_byte = 5000;
    run(1, "above --max-fee (0.01 PC)", "pay %s 1", payee(0));
    run(0, "", "draft create d.json %s 1 --max-fee 1", payee(0));
    assert_int_equal(keyring_load_draft(&node->applied, "d.json", NULL), 0);
    const uint64_t fee = phantom_draft_fee(&node->applied);
    run(1, "above --max-fee", "pay %s 1 --max-fee %s", payee(0), phantom_amount(fee - 1).text);
    assert_int_equal(node->submissions, 0);
    run(0, "Paid 1 PC", "pay %s 1 --max-fee %s", payee(0), phantom_amount(fee).text);
}

static void test_a_request_fixes_the_amount_and_needs_a_safe_endpoint(void **state)
{
    (void)state;
    give(PHANTOM_CHAIN_RECEIVE, 0, 10 * PC, 0);
    run(1, "give the amount", "pay %s", payee(0));
    run(1, "asks for 2 PC", "pay phantom:%s?amount=2 3", payee(0));
    run(1, "asks for 2 PC", "pay phantom:%s?amount=2 all", payee(0));
    run(1, "no policy", "pay %s 1 --from %s", payee(0), payee(0));
    run(1, "must use https", "pay phantom:%s?amount=2&pj=http://shop.invalid/", payee(0));
    run(0, "Paid 2 PC", "pay phantom:%s?amount=2&pj=http://shop.invalid/ --no-payjoin", payee(0));
    assert_int_equal(node->payjoin_calls, 0);
    run(0, "Sending the original", "pay phantom:%s?amount=2&pj=https://shop.invalid/ 2", payee(0));
    assert_int_equal(node->payjoin_calls, 1);
    assert_int_equal(paid(0), 4 * PC);
}

static void test_a_payment_with_an_unknown_outcome_is_finished_before_any_other(void **state)
{
    (void)state;
    struct phantom_home_keys keys;
    assert_int_equal(mkdir("node", 0700) || phantom_home_keys("node", true, &keys, NULL), 0);
    give(PHANTOM_CHAIN_RECEIVE, 0, 200 * PC, 0);
    for (uint32_t i = 0; i < 3; i++) {
        node->statuses = i ? "pppppppp" : "uuuuuuuu";
        run(2, "may still be applied", "pay %s 1 --timeout 1", payee(0));
        node->statuses = "up";
        if (i == 0) run(5, "no new one was made", "pay %s 2", payee(0));
        if (i == 1) run(5, "no new one was made", "bond node --address seat.invalid:1");
        if (i == 2) run(5, "no new one was made", "unbond %064d", 0);
        assert_int_equal(node->applied_cnt, i + 1);
        assert_int_equal(paid(0), (i + 1) * PC);
        assert_false(exists("wallet/pending.json"));
    }
    node->statuses = "ri";
    run(1, "check the balance", "pay %s 1", payee(0));
    run(1, "the mock refuses", "pay %s 1", payee(0));
    assert_false(exists("wallet/pending.json"));
    assert_int_equal(dsdn_io_write_file(&dsdn_io_system, "wallet/pending.json", "{", 1, NULL), 0);
    run(4, "pending.json", "pay %s 1", payee(0));
    assert_int_equal(node->applied_cnt, 3);
}

static void test_coins_move_between_shards_only_when_no_shard_has_enough(void **state)
{
    (void)state;
    give(PHANTOM_CHAIN_PAYOUT, 0, 2 * PC, 0);
    give(PHANTOM_CHAIN_PAYOUT, 1, 4 * PC, 0);
    give(PHANTOM_CHAIN_PAYOUT, 2, 8 * PC, 0);
    run(2, "14 PC can be spent in all shards", "pay %s 15 --from payout", payee(0));
    run(2, "more coins in shard 0", "pay %s 9 --from payout --draft d.json", payee(0));
    run(0, "in shard 2", "pay %s 3 --from payout", payee(0));
    assert_int_equal(node->applied_cnt, 1);
    run(0, "from shard 1 to shard 0", "pay %s 9 --from payout", payee(0));
    assert_int_equal(node->applied_cnt, 4);
    assert_int_equal(paid(0), 12 * PC);
    assert_int_equal(held(&own, PHANTOM_CHAIN_PAYOUT, 2), 0);
    assert_in_range(held(&own, PHANTOM_CHAIN_PAYOUT, 0) + held(&own, PHANTOM_CHAIN_PAYOUT, 1), 2 * PC - 20000, 2 * PC);
    run(0, "stay in other shards", "pay %s all --from payout", payee(1));
}

static void test_an_interrupted_move_between_shards_is_not_reported_as_the_payment(void **state)
{
    (void)state;
    give(PHANTOM_CHAIN_RECEIVE, 0, 2 * PC, 0);
    give(PHANTOM_CHAIN_RECEIVE, 1, 4 * PC, 0);
    node->statuses = "pppppppp";
    run(2, "may still be applied", "pay %s 5 --timeout 1", payee(0));
    node->statuses = "";
    run(5, "nothing was paid", "pay %s 5", payee(0));
    assert_true(node->applied_cnt == 1 && paid(0) == 0);
    run(0, "Paid 5 PC", "pay %s 5", payee(0));

    node->statuses = "pppppppp";
    run(2, "may still be applied", "pay %s 0.5 --timeout 1", payee(2));
    node->statuses = "";
    run(5, "only if you want another", "pay %s 0.5", payee(2));
}

static void test_a_shard_with_too_little_to_move_does_not_stop_a_payment(void **state)
{
    (void)state;
    give(PHANTOM_CHAIN_RECEIVE, 0, 2 * PC, 0);
    give(PHANTOM_CHAIN_RECEIVE, 1, 7 * PC + 50000, 0);
    give(PHANTOM_CHAIN_RECEIVE, 2, 10000, 0);
    run(0, "Paid 9 PC", "pay %s 9", payee(0));
    assert_int_equal(held(&own, PHANTOM_CHAIN_RECEIVE, 2), 10000);
}

static void test_a_payment_that_needs_too_many_coins_says_so_whatever_other_shards_hold(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < PHANTOM_TX_ITEMS_MAX + 2; i++) give(PHANTOM_CHAIN_RECEIVE, 0, PC, 0);
    give(PHANTOM_CHAIN_RECEIVE, 1, PC, 0);
    run(2, "needs more than 64 coins", "pay %s 64", payee(0));
    assert_int_equal(node->submissions, 0);
    run(0, "Paid 63.9 PC", "pay %s 63.9", payee(0));
}

static void test_nothing_moves_for_a_payment_that_would_fail(void **state)
{
    (void)state;
    for (uint8_t shard = 0; shard < NODE_SHARDS; shard++) give(PHANTOM_CHAIN_RECEIVE, shard, 2 * PC, 0);
    run(2, "not enough coins", "pay %s 6", payee(0));
    run(2, "not enough coins", "pay %s 5.99993",
        payee(0)); /* enough for the fees of the moves or of the payment */
    run(1, "above --max-fee", "pay %s 5 --max-fee 0.00004", payee(0));
    assert_int_equal(node->submissions, 0);
    run(0, "Paid 5.9999 PC", "pay %s 5.9999", payee(0));
    assert_int_equal(node->applied_cnt, 3);
}

static void test_a_bond_is_only_for_a_node_of_the_same_network(void **state)
{
    (void)state;
    uint8_t network[32], seat[32];
    assert_int_equal(phantom_init(&(struct phantom_init){.dir = "foreign"}, network, seat, NULL), 0);
    assert_int_equal(phantom_init(&(struct phantom_init){.dir = "node"}, network, seat, NULL), 0);
    dsdn_hex_encode(network, 32, node->network_hash);
    give(PHANTOM_CHAIN_RECEIVE, 0, 101 * PC, 0);
    run(3, "another network", "bond foreign --address seat.invalid:1 --draft d.json");
    run(3, "another network", "bond foreign --address seat.invalid:1");
    assert_int_equal(phantom_home_write_line("foreign", "genesis.json", "{", NULL), 0);
    run(4, "genesis.json", "bond foreign --address seat.invalid:1");
    assert_int_equal(node->submissions, 0);
    run(0, "not complete", "bond node --address seat.invalid:1 --draft d.json");
}

static void test_a_wallet_changes_its_network_only_by_a_rescan(void **state)
{
    (void)state;
    give(PHANTOM_CHAIN_RECEIVE, 0, 10 * PC, 0);
    run(0, "spendable  10 PC", "balance");
    node->network = 2;
    run(3, "another network", "pay %s 1", payee(0));
    run(3, "another network", "draft create d.json %s 1", payee(0));
    run(3, "another network", "balance");
    run(3, "another network", "history");
    run(3, "another network", "unbond %064d", 1);
    run(3, "another network", "receive 1 --listen 127.0.0.1:0");
    run(0, "spendable  10 PC", "balance --rescan");
    run(0, "Paid 1 PC", "pay %s 1", payee(0));
    assert_int_equal(node->applied.genesis[0], 2);
}

static void test_after_a_change_of_network_keys_are_issued_where_a_restored_wallet_searches(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 2; i++) {
        give(PHANTOM_CHAIN_RECEIVE, 0, PC, 0);
        memcpy(node->coins[i].coin.lock, address_at(&own, PHANTOM_CHAIN_RECEIVE, 60 * (i + 1), 0).lock, 32);
    }
    run(0, "spendable  2 PC", "balance");
    run(0, "spendable  2 PC", "balance --rescan");
    run(0, "", "address");
    assert_true(printed_address_is(121));

    /* On the other network only key 3 is in use. */
    node->network = 2;
    node->coin_cnt = 1;
    memcpy(node->coins[0].coin.lock, address_at(&own, PHANTOM_CHAIN_RECEIVE, 3, 0).lock, 32);
    run(0, "spendable  1 PC", "balance --rescan");
    run(0, "", "address");
    assert_true(printed_address_is(4));

    /* An address from before the change is still watched. */
    memcpy(node->coins[0].coin.lock, address_at(&own, PHANTOM_CHAIN_RECEIVE, 121, 0).lock, 32);
    run(0, "spendable  1 PC", "balance");
}

static void test_a_bond_is_locked_topped_up_and_unlocked_under_the_same_keys(void **state)
{
    (void)state;
    const struct phantom_draft *last = &node->applied;
    struct wallet_seat *seat = &node->seats[0];
    struct phantom_home_keys keys;
    char key[65];
    assert_int_equal(mkdir("node", 0700) || phantom_home_keys("node", true, &keys, NULL), 0);
    dsdn_hex_encode(keys.seat.public_key, 32, key);
    give(PHANTOM_CHAIN_RECEIVE, 0, 101 * PC, 0);
    give(PHANTOM_CHAIN_RECEIVE, 0, 102 * PC, NODE_INDEX + 1);
    run(0, "Bonded 100 PC", "bond node --address seat.invalid:1 --operator 3");
    assert_non_null(strstr(err, "no committee can form yet"));
    assert_true(last->input_cnt == 1 && last->inputs[0].value == 102 * PC && last->amount == 100 * PC);
    assert_true(is_of(&own, PHANTOM_CHAIN_BOND, last->enrolment.bond_key) && is_of(&own, PHANTOM_CHAIN_PAYOUT, last->enrolment.payout_key));
    assert_memory_equal(last->enrolment.operator_key, address_at(&own, PHANTOM_CHAIN_OPERATOR, 3, 0).lock, 32);
    assert_memory_equal(last->enrolment.attest_key, keys.attest.public_key, 32);

    *seat = (struct wallet_seat){.keys = last->enrolment, .bond_id = {7}, .bond = 100 * PC};
    node->seats[1] = (struct wallet_seat){.bond = 100 * PC}; /* somebody else's */
    node->seat_cnt = 2;
    run(1, "already has its full bond", "bond node --operator 3");
    seat->bond = 70 * PC;
    run(0, "bonded     70 PC", "balance");
    run(1, "another --operator", "bond node");
    run(0, "Bonded 30 PC", "bond node --operator 3");
    assert_memory_equal(last->enrolment.bond_key, seat->keys.bond_key, 32);
    assert_memory_equal(last->enrolment.payout_key, seat->keys.payout_key, 32);
    assert_string_equal(last->enrolment.address, "seat.invalid:1");

    run(2, "no bond for this seat", "unbond %064d", 0);
    run(1, "only to an address in shard 0", "unbond %s --to %s", key, payee(1));
    run(0, "the bond stays locked", "unbond %s --to %s", key, payee(0));
    assert_true(is_of(&other, PHANTOM_CHAIN_RECEIVE, last->outputs[0].address.lock) && last->bond_id[0] == 7);
    run(0, "Started unbonding 70 PC", "unbond %s", key);
    assert_true(is_of(&own, PHANTOM_CHAIN_CHANGE, last->outputs[0].address.lock));
    seat->leaving = true;
    run(1, "already unlocked", "bond node --operator 3");
}

static void test_a_new_bond_needs_a_whole_address_that_nodes_can_dial(void **state)
{
    (void)state;
    struct phantom_home_keys keys;
    char address[PHANTOM_SEAT_ADDRESS_MAX + 2] = "";
    assert_int_equal(phantom_home_keys("node", true, &keys, NULL), 0);
    give(PHANTOM_CHAIN_RECEIVE, 0, 101 * PC, 0);
    memset(address, 'a', PHANTOM_SEAT_ADDRESS_MAX + 1);
    assert_int_equal(phantom_home_write_line("node", "address", address, NULL), 0);
    run(1, "at most 128", "bond node");
    run(1, "HOST:PORT", "bond node --address http://seat.invalid:45840");
    run(1, "HOST:PORT", "bond node --address seat.invalid:65536");
    assert_int_equal(node->submissions, 0);
    address[PHANTOM_SEAT_ADDRESS_MAX] = 0;
    assert_int_equal(phantom_home_write_line("node", "address", address, NULL), 0);
    run(0, "Bonded 100 PC", "bond node");
    assert_string_equal(node->applied.enrolment.address, address);
}

static void test_a_draft_is_neither_overwritten_nor_combined_with_another_payment(void **state)
{
    (void)state;
    give(PHANTOM_CHAIN_RECEIVE, 0, 10 * PC, 0);
    run(0, "not complete", "draft create a.json %s 1", payee(0));
    run(2, "already exists", "draft create a.json %s 2", payee(0));
    run(0, "not complete", "draft create b.json %s 2", payee(0));
    assert_int_equal(keyring_load_draft(&node->applied, "a.json", NULL) || keyring_save_draft(&node->applied, "signed.json", NULL), 0);
    run(1, "no key of this signer and role", "draft sign signed.json --yes --role payout");
    run(0, "is complete", "draft sign signed.json --yes");
    run(1, "b.json", "draft combine a.json b.json signed.json");
    run(2, "missing.json", "draft combine a.json signed.json missing.json signed.json");
    run(6, "", "draft finish a.json --output payload");
    assert_false(exists("payload"));
    run(0, "is complete", "draft combine a.json a.json signed.json");
    run(0, "payload", "draft finish a.json --output payload");
    assert_true(exists("payload"));
    run(1, "usage: dsdn-wallet draft sign", "draft sign a.json b.json --yes");
    assert_int_equal(node->submissions, 0);
}

static void test_a_draft_is_submitted_only_to_its_own_network(void **state)
{
    (void)state;
    give(PHANTOM_CHAIN_RECEIVE, 1, 10 * PC, 0);
    run(0, "not complete", "draft create a.json %s 1", payee(1));
    run(0, "is complete", "draft sign a.json --yes");
    node->statuses = "r";
    node->network = 2;
    run(3, "another network", "draft finish a.json");
    assert_int_equal(node->submissions, 0);
    node->network = 1;
    run(1, "already spent", "draft finish a.json");
}

static void test_a_seed_is_kept_private_and_restores_the_same_addresses(void **state)
{
    (void)state;
    char seed[128], again[128], first[sizeof out];
    struct stat status;
    run(0, "The seed is in seed", "init --wallet a --seed-file seed");
    assert_null(strstr(out, "pcseed"));
    assert_true(stat("seed", &status) == 0 && (status.st_mode & 077) == 0);
    read_text("seed", seed, sizeof seed);
    run(2, "seed", "init --wallet b --seed-file seed");
    run(2, "already holds keys", "restore --wallet wallet --seed-file seed");
    read_text("seed", again, sizeof again);
    assert_string_equal(again, seed);
    run(0, "", "init --wallet b --seed-file second --json");
    assert_null(strstr(out, "pcseed"));
    read_text("second", again, sizeof again);
    assert_string_not_equal(again, seed);

    assert_int_equal(dsdn_io_write_file(&dsdn_io_system, "passphrase", "\nsecond line\n", 13, NULL), 0);
    run(1, "is empty", "restore --wallet c --seed-file seed --passphrase-file passphrase");
    run(0, "", "restore --wallet c --seed-file seed --role payout");
    run(1, "does not hold the wallet key", "pay --wallet c %s 1", payee(0));
    run(0, "", "address --wallet a");
    strcpy(first, out);
    run(0, first, "address --wallet c");
    run(0, "", "address --wallet a");
    assert_string_not_equal(out, first);
}

static void test_the_miner_reports_only_a_mint_that_is_applied(void **state)
{
    (void)state;
    struct phantom_client client = {0};
    struct phantom_miner miner = {.client = &client, .threads = 1};
    struct phantom_mined mined;
    struct dsdn_error error;
    node->statuses = "prpp";
    assert_int_equal(phantom_miner_mint(&miner, &mined, &error), 0);
    assert_true(mined.number == 2 && mined.value == 500 && mined.index == NODE_INDEX && node->submissions == 5);
    node->statuses = "i";
    assert_int_equal(phantom_miner_mint(&miner, &mined, &error), DSDN_E_USAGE);
    phantom_client_close(&client);
}

static void test_unbonding_warns_while_too_few_full_bonds_remain(void **state)
{
    (void)state;
    for (uint8_t i = 0; i < 4; i++) add_seat(i, 100 * PC, false);
    add_seat(3, 100 * PC, false);
    add_seat(4, 100 * PC - 1, false);
    add_seat(5, 100 * PC, true);
    run(0, "4 different operators, and the network has 3 without it", "unbond %064d", 0);
    for (uint8_t i = 0; i < 7; i++) add_seat(6, 100 * PC, false);
    run(0, "needs 12 seats, and the network has 11 without it", "unbond %064d", 0);
    add_seat(6, 100 * PC, false);
    run(0, "not complete", "unbond %064d --draft d.json", 0);
    assert_true(!*err && node->submissions == 2);
}

static void test_the_balance_names_shards_the_next_maturity_and_seats(void **state)
{
    (void)state;
    static const uint64_t mature_at[] = {70, 60, 80, 0};
    for (size_t i = 0; i < 4; i++) give(PHANTOM_CHAIN_RECEIVE, 0, PC, mature_at[i]);
    give(PHANTOM_CHAIN_CHANGE, 2, 4 * PC, 7);
    give(PHANTOM_CHAIN_PAYOUT, 1, 8 * PC, 55);
    give(PHANTOM_CHAIN_RECEIVE, 0, 16 * PC, 0);
    node->coins[6].coin.kind = PHANTOM_LOCK_PREDICATE; /* no key can spend it */
    add_seat(0, 9 * PC, true);
    add_seat(1, 100 * PC, false);
    memcpy(node->seats[1].keys.bond_key, node->coins[0].coin.lock, 32);
    run(0,
        "spendable  5 PC\n  shard 0  1 PC\n  shard 2  4 PC\nimmature   3 PC (the first at anchor 60; now "
        "50)\n"
        "payouts    8 PC\nbonded     9 PC\n  seat 00",
        "balance");
    assert_non_null(strstr(out, "00 9 PC (unbonding)\n"));
    run(0, "\"bonded\":\"900000000\",\"index\":\"50\"", "balance --json");
    assert_non_null(strstr(out, "\"mature_at\":\"7\",\"chain\":\"change\""));
    assert_non_null(strstr(out, "00\",\"bond\":\"900000000\",\"leaving\":true}]"));
}

static void test_a_bond_mixes_ages_as_a_last_resort_and_pays_only_the_wallet(void **state)
{
    (void)state;
    struct phantom_home_keys keys;
    assert_int_equal(phantom_home_keys("node", true, &keys, NULL), 0);
    assert_int_equal(phantom_home_write_line("node", "address", "", NULL), 0);
    give(PHANTOM_CHAIN_RECEIVE, 0, 60 * PC, 0);
    give(PHANTOM_CHAIN_RECEIVE, 0, 60 * PC, NODE_INDEX + 1);
    run(1, "listens on all interfaces", "bond node");
    run(0, "Bonded 100 PC", "bond node --address seat.invalid");
    node->seats[node->seat_cnt++] = (struct wallet_seat){.keys = node->applied.enrolment, .bond = 99 * PC};
    node->seats[0].keys.payout_key[0] ^= 1;
    run(1, "payout key of this seat is not the wallet's", "bond node");
}

static void write_text(const char *path, const char *text)
{
    assert_int_equal(dsdn_io_write_file(&dsdn_io_system, path, text, strlen(text), NULL), 0);
}

/* Gives 5 PC to the address that was printed last, and copies its text. */
static void give_to_printed(char text[PHANTOM_ADDRESS_CAP])
{
    struct phantom_address address;
    assert_int_equal(phantom_address_parse(&address, strtok(out, "\n"), NULL), 0);
    phantom_address_format(&address, text);
    give(PHANTOM_CHAIN_RECEIVE, address.shard, 5 * PC, 0);
    node->coins[node->coin_cnt - 1].coin.kind = address.kind;
    memcpy(node->coins[node->coin_cnt - 1].coin.lock, address.lock, 32);
}

static void test_shared_coins_are_spent_only_by_a_draft_and_their_change_stays_shared(void **state)
{
    const struct phantom_draft *draft = &node->applied;
    char shared[PHANTOM_ADDRESS_CAP], single[PHANTOM_ADDRESS_CAP], text[128], hex[65];
    uint8_t preimage[32] = {7}, hash[32];
    (void)state;
    phantom_blake3(preimage, 32, hash);
    dsdn_hex_encode(hash, 32, hex);
    snprintf(text, sizeof text, "thresh(2, after(%d), preimage(%s))\n", NODE_INDEX, hex);
    write_text("policy", text);
    dsdn_hex_encode(preimage, 32, hex);
    write_text("preimage", hex);
    run(1, "cannot be --silent", "address --policy @policy --silent");
    run(0, "Anybody who knows it", "address --policy after(1)");
    run(0, "Keep the text of this policy", "address --policy @policy --shard 1");
    run(0, "", "address --policy @policy --shard 1");
    assert_string_equal(err, "");
    give_to_printed(shared);
    run(0, "", "address --shard 1");
    give_to_printed(single);
    run(0, "shared     5 PC", "balance");
    run(2, "not enough coins", "pay %s 6 --from wallet", payee(1));
    run(2, "not enough coins", "draft create d %s 6 --from %s", payee(1), shared);
    run(1, "--from takes", "pay %s 1 --from bond", payee(1));
    run(1, "no policy", "pay %s 1 --from %s", payee(1), single);
    run(1, "through a draft", "pay %s 1 --from %s", payee(1), shared);
    run(0, "", "address --silent");
    run(1, "cannot pay a silent", "draft create d %.500s 1 --from %s", strtok(out, "\n"), shared);
    run(0, "not complete", "draft create d %s 1 --from %s", payee(1), shared);
    assert_int_equal(keyring_load_draft(&node->applied, "d", NULL), 0);
    assert_true(
        draft->shard == 1 && !draft->path_cnt &&
        phantom_policy_locks(&draft->policy, draft->outputs[1].address.kind, draft->outputs[1].address.lock));
    run(1, "no terminal", "draft sign d");
    run(0, "is complete", "draft sign d --yes --preimage-file preimage");
    assert_null(strstr(err, "nothing to add"));
    run(2, "already exists", "draft finish d --output policy");
    node->statuses = "A";
    run(0, "The draft is applied, with a fee of", "draft finish d");
}

static void test_a_reset_removes_the_nonces_of_a_draft(void **state)
{
    char keys[2][PHANTOM_KEY_TEXT_CAP], shared[PHANTOM_ADDRESS_CAP];
    struct phantom_draft_member *member = &node->applied.members[1];
    (void)state;
    for (uint32_t i = 0; i < 2; i++)
        phantom_policy_key_format(address_at(&other, PHANTOM_CHAIN_SHARED, i, 0).lock, keys[i]);
    run(0, "", "address --policy musig(%s,%s)", keys[0], keys[1]);
    give_to_printed(shared);
    run(0, "", "draft create d %s 1 --from %s", payee(0), shared);
    assert_true(!keyring_load_draft(&node->applied, "d", NULL) && !node->applied.not_before);
    member->has_nonce = true;
    memcpy(member->nonce, node->applied.policy.members, sizeof member->nonce);
    assert_int_equal(keyring_save_draft(&node->applied, "d", NULL), 0);
    run(0, "Payment in shard 0", "draft show d");
    run(0, "not complete", "draft reset d");
    assert_true(!keyring_load_draft(&node->applied, "d", NULL) && !member->has_nonce);
    run(1, "usage: dsdn-wallet draft combine", "draft combine d");
    run(1, "the action must be", "draft send d");
}

static void test_a_watching_wallet_has_no_secret_and_a_failed_creation_leaves_no_seed(void **state)
{
    (void)state;
    run(0, "{\n", "export");
    write_text("watch", out);
    run(0, "Created", "init -w w --watch watch");
    run(1, "watch-only", "pay -w w %s 1", payee(0));
    run(2, "already holds keys", "init --seed-file seed");
    assert_false(exists("w/secret") || exists("seed"));
    run(2, "cannot create no/such", "init -w no/such");
    run(1, "invalid seed", "restore -w r");
    run(1, "--max-fee", "pay %s 1 --max-fee 1x", payee(0));
    run(1, "--at-least", "balance --at-least 1x");
}

static void test_only_a_definite_refusal_ends_the_record_of_a_payment(void **state)
{
    static const struct {
        const char *response, *words;
        int code, status;
    } cases[] = {
        {"{\"status\":\"rejected\",\"outcome\":\"DUST\",\"message\":\"m\"}", "rejected: m (DUST)", 0, 1},
        {"{\"code\":\"MALFORMED\"}", "refuses", DSDN_E_USAGE, 1},
        {"{\"code\":\"NO_SUCH_SHARD\"}", "may still be applied", DSDN_E_USAGE, 2}};
    (void)state;
    for (uint8_t shard = 0; shard < 2; shard++) give(PHANTOM_CHAIN_PAYOUT, shard, 2 * PC, 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        node->fixed = (struct mock_response){"/events", cases[i].response, cases[i].code, 0};
        run(cases[i].status, cases[i].words, "pay %s 3 --from payout", payee(1));
        assert_true(exists("wallet/pending.json") == (cases[i].status == 2) && !node->now_ms);
    }
    node->fixed.path = NULL;
    run(5, "nothing was paid", "pay %s 1", payee(1));

    /* Neither a payment to an address that the wallet handed out nor one within a shard is a move. */
    for (uint8_t i = 0; i < 2; i++) {
        const struct phantom_address to =
            address_at(&own, i ? PHANTOM_CHAIN_CHANGE : PHANTOM_CHAIN_RECEIVE, 0, i ? 1 : 2);
        char text[PHANTOM_ADDRESS_CAP];
        phantom_address_format(&to, text);
        node->statuses = "ppppp";
        run(2, "may still be applied", "pay %s 1 --from payout --timeout 1", text);
        run(5, "no new one was made", "pay %s 1", text);
    }
}

static void test_bonds_bring_no_warning_if_there_are_enough_seats_or_the_node_does_not_tell(void **state)
{
    struct phantom_home_keys keys;
    (void)state;
    assert_int_equal(phantom_home_keys("node", true, &keys, NULL), 0);
    for (uint8_t i = 0; i < 4; i++) add_seat(i, 100 * PC, false);
    run(1, "has never run", "bond node");
    run(2, "not enough coins", "bond node --address seat.invalid");
    give(PHANTOM_CHAIN_RECEIVE, 0, 101 * PC, 0);
    run(0, "Bonded", "bond node --address seat.invalid");
    assert_string_equal(err, "");
    node->fixed = (struct mock_response){"/ledger", "{}", DSDN_E_AGAIN, 0};
    run(0, "Started", "unbond %064d", 0);
    assert_string_equal(err, "");
    node->fixed =
        (struct mock_response){.path = "/profile",
                               .text = "{\"rows\":[{\"fee_per_byte\":\"10\",\"output_least\":\"1\",\"bond\":"
                                       "\"1\",\"seats_least\":\"2\",\"hub_seats\":\"5\",\"seats\":\"3\"}]}"};
    run(0, "needs 8 seats", "unbond %064d", 0);
}

static unsigned failing_locks;

INSTEAD(int, flock, (int fd, int operation))
{
    if (!failing_locks) return __real_flock(fd, operation);
    failing_locks--;
    errno = operation & LOCK_NB ? EWOULDBLOCK : ENOLCK;
    return -1;
}

static void test_a_payment_locks_the_wallet_and_a_wait_for_coins_does_not(void **state)
{
    (void)state;
    give(PHANTOM_CHAIN_RECEIVE, 0, 10 * PC, 0);
    run(2, "within 1 seconds", "balance --at-least 11 --timeout 1");
    assert_true(node->now_ms == 1000 && !node->locked_sleeps);
    for (failing_locks = 0; failing_locks < 2; failing_locks++) {
        node->statuses = "p";
        run(0, "Paid", "pay %s 1", payee(0));
        assert_int_equal(strstr(err, "waiting for another command") != NULL, failing_locks);
        assert_int_equal(node->locked_sleeps, failing_locks + 1);
    }
    run(2, "cannot lock wallet: No locks", "address");
    failing_locks = 0;
}

static void test_only_a_rescan_reads_the_log_again(void **state)
{
    (void)state;
    node->fixed = (struct mock_response){.path = "/2/transactions",
                                         .text = "{\"events\":[],\"next\":\"1\",\"sequence\":\"1\"}"};
    run(0, "", "balance");
    assert_string_equal(out, "spendable  0 PC\n");
    node->fixed = (struct mock_response){"/2/transactions?since=0", "{}", DSDN_E_USAGE, 0};
    give(PHANTOM_CHAIN_RECEIVE, 2, PC, 0);
    add_seat(0, PC, false);
    run(0, "\"coins\":[{\"shard\":2,", "balance --json");
    assert_non_null(strstr(out, "\"leaving\":false"));
    run(0, "00 1 PC\n", "balance");
    run(1, "the mock refuses", "balance --rescan");
}

static void test_a_payment_waits_for_its_moved_coins(void **state)
{
    (void)state;
    for (uint8_t shard = 0; shard < NODE_SHARDS; shard++)
        give(PHANTOM_CHAIN_RECEIVE, shard, (2u + shard) * PC, 0);
    run(0, "so 6 PC stay", "pay %s all --draft d", payee(1));
    run(1, "above --max-fee", "pay %s 5 --max-fee 0.00001", payee(0));
    node->statuses = "aA"; /* only the first move arrives */
    run(2, "did not arrive", "pay %s 8 --timeout 1", payee(0));
    assert_int_equal(node->submissions, 2);
    node->statuses = "upuu";
    run(0, "\"shard\":1,\"amount\":\"100000000\",\"fee\":\"2400\",\"payjoin\":false}", "pay %s 1 --json",
        payee(1));
    assert_string_equal(err, "the mock refuses; trying again until --timeout has passed.\n");
}

static void test_a_command_needs_only_the_secrets_that_sign(void **state)
{
    (void)state;
    struct phantom_home_keys keys;
    char seed[PHANTOM_SEED_TEXT_CAP];
    assert_int_equal(phantom_home_keys("node", true, &keys, NULL), 0);
    give(PHANTOM_CHAIN_RECEIVE, 0, 101 * PC, 0);
    give(PHANTOM_CHAIN_PAYOUT, 0, 2 * PC, 0);
    add_seat(0, PC, false);
    node->idle = true;
    phantom_seed_format((uint8_t[32]){1}, seed);
    write_text("seed", seed);
    run(0, "", "restore -w p --seed-file seed --role payout");
    run(0, "", "restore -w b --seed-file seed --role bond");
    run(0, "not complete", "pay -w p phantom:%s?amount=1&pj=http://shop.invalid --draft 1", payee(1));
    run(0, "not complete", "bond node -w p --address seat.invalid --draft 2");
    run(0, "not complete", "unbond %064d -w p --draft 3", 0);
    assert_true(!keyring_load_draft(&node->applied, "3", NULL) && node->applied.genesis[0] == node->network);
    node->statuses = "AA";
    run(0, "Paid", "pay -w p %s 1 --from payout", payee(0));
    run(0, "Started", "unbond %064d -w b", 0);
    assert_string_equal(err, "");
}

static void test_a_key_for_change_is_used_once_even_if_its_coin_is_not_seen(void **state)
{
    (void)state;
    add_seat(0, PC, false);
    for (uint32_t i = 0; i < 4; i++) {
        node->coin_cnt = 0;
        give(PHANTOM_CHAIN_RECEIVE, 0, 3 * PC, 0);
        if (i % 2)
            run(0, "", "unbond %064d", 0);
        else
            run(0, "", "pay %s 2", payee(0));
        assert_memory_equal(node->applied.outputs[0].address.lock,
                            address_at(&own, PHANTOM_CHAIN_CHANGE, i, 0).lock, 32);
    }
}

static void test_control_characters_are_not_printed(void **state)
{
    (void)state;
    run(0, "Created", "init -w a\033b --seed-file c\033d");
    assert_null(strchr(out, '\033'));
    give(PHANTOM_CHAIN_RECEIVE, 0, 3 * PC, 0);
    node->fixed = (struct mock_response){.path = "/events",
                                         .text = "{\"status\":\"rejected\",\"message\":\"\\u001b\"}"};
    run(1, "rejected", "pay %s 1", payee(0));
    assert_null(strchr(err, '\033'));
}

static void test_the_directory_has_a_name_of_at_most_3000_bytes(void **state)
{
    (void)state;
    char name[3002] = "wallet";
    for (size_t len = 3000; len <= 3001; len++) {
        memset(name + 6, '/', len - 6);
        setenv("DSDN_PHANTOM_WALLET", name, 1);
        run(len > 3000, len > 3000 ? "too long" : "pckey1", "key");
        unsetenv("DSDN_PHANTOM_WALLET");
    }
}

static void interrupt_a_payment(void)
{
    give(PHANTOM_CHAIN_RECEIVE, 0, 10 * PC, 0);
    node->statuses = "pppppppp";
    run(2, "may still be applied", "pay %s 1 --timeout 1", payee(0));
    node->statuses = "";
}

static void test_an_applied_payment_that_the_node_has_forgotten_is_found_in_the_log(void **state)
{
    static char hex[2 * PHANTOM_TX_MAX + 1], log[sizeof hex + 200];
    uint8_t payload[PHANTOM_TX_MAX];
    uint32_t len = 0;
    (void)state;
    interrupt_a_payment();
    run(0, "interrupted transaction", "balance");
    assert_false(keyring_load_draft(&node->applied, "wallet/pending.json", NULL) ||
                 phantom_draft_finish(&node->applied, payload, &len, NULL));
    dsdn_hex_encode(payload, len, hex);
    snprintf(log, sizeof log,
             "{\"events\":[{\"index\":\"7\",\"type\":\"UtxoTxSubmitted\",\"payload\":\"%s\"}],\"next\":\"1\","
             "\"sequence\":\"1\"}",
             hex);
    node->fixed = (struct mock_response){"/0/transactions", log, 0, 0};
    node->statuses = "rr";
    run(0, "The draft is applied", "draft finish wallet/pending.json");
    run(5, "no new one was made", "pay %s 1", payee(0));
}

static void test_an_interrupted_payment_waits_for_its_network(void **state)
{
    (void)state;
    interrupt_a_payment();
    node->network = 2;
    run(0, "spendable", "balance --rescan");
    run(2, "of another network is kept", "pay %s 99", payee(0));
    node->network = 1;
    run(0, "spendable", "balance --rescan");
    run(5, "no new one was made", "pay %s 1", payee(0));
    assert_int_equal(paid(0), PC);
}

static void test_a_draft_without_its_change_is_not_signed(void **state)
{
    (void)state;
    give(PHANTOM_CHAIN_RECEIVE, 0, 10 * PC, 0);
    run(0, "", "draft create d.json %s 1", payee(0));
    assert_int_equal(keyring_load_draft(&node->applied, "d.json", NULL), 0);
    node->applied.output_cnt = 1;
    assert_int_equal(keyring_save_draft(&node->applied, "d.json", NULL), 0);
    run(1, "the fee is 9 PC", "draft sign d.json --yes");
    run(0, "is complete", "draft sign d.json --yes --max-fee 9");
    assert_null(strstr(err, "--max-fee"));
}

static void test_paying_all_names_what_stays(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < PHANTOM_TX_ITEMS_MAX + 2; i++) give(PHANTOM_CHAIN_RECEIVE, 0, PC, 0);
    give(PHANTOM_CHAIN_RECEIVE, 0, 5 * PC, NODE_INDEX + 1);
    node->fixed = (struct mock_response){"/ledger", "{\"rows\":[{\"shards_open\":5}]}", 0, 0};
    run(0, "2 PC stay in coins that do not fit", "pay %s all", payee(0));
    assert_true(strstr(err, "5 PC stay, because they are not mature") && strstr(err, "2 of the 5 shards"));
}

int __wrap_main(void);
int __wrap_main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_payment_spends_only_mature_coins_of_its_source),
        TEST(test_the_fee_is_at_most_a_hundredth_of_a_coin_unless_more_is_allowed),
        TEST(test_a_request_fixes_the_amount_and_needs_a_safe_endpoint),
        TEST(test_a_payment_with_an_unknown_outcome_is_finished_before_any_other),
        TEST(test_an_applied_payment_that_the_node_has_forgotten_is_found_in_the_log),
        TEST(test_an_interrupted_payment_waits_for_its_network),
        TEST(test_a_draft_without_its_change_is_not_signed),
        TEST(test_paying_all_names_what_stays),
        TEST(test_coins_move_between_shards_only_when_no_shard_has_enough),
        TEST(test_an_interrupted_move_between_shards_is_not_reported_as_the_payment),
        TEST(test_a_shard_with_too_little_to_move_does_not_stop_a_payment),
        TEST(test_a_payment_that_needs_too_many_coins_says_so_whatever_other_shards_hold),
        TEST(test_nothing_moves_for_a_payment_that_would_fail),
        TEST(test_a_bond_is_only_for_a_node_of_the_same_network),
        TEST(test_a_wallet_changes_its_network_only_by_a_rescan),
        TEST(test_after_a_change_of_network_keys_are_issued_where_a_restored_wallet_searches),
        TEST(test_a_bond_is_locked_topped_up_and_unlocked_under_the_same_keys),
        TEST(test_a_new_bond_needs_a_whole_address_that_nodes_can_dial),
        TEST(test_a_draft_is_neither_overwritten_nor_combined_with_another_payment),
        TEST(test_a_draft_is_submitted_only_to_its_own_network),
        TEST(test_a_seed_is_kept_private_and_restores_the_same_addresses),
        TEST(test_the_miner_reports_only_a_mint_that_is_applied),
        TEST(test_unbonding_warns_while_too_few_full_bonds_remain),
        TEST(test_the_balance_names_shards_the_next_maturity_and_seats),
        TEST(test_a_bond_mixes_ages_as_a_last_resort_and_pays_only_the_wallet),
        TEST(test_shared_coins_are_spent_only_by_a_draft_and_their_change_stays_shared),
        TEST(test_a_reset_removes_the_nonces_of_a_draft),
        TEST(test_a_watching_wallet_has_no_secret_and_a_failed_creation_leaves_no_seed),
        TEST(test_only_a_definite_refusal_ends_the_record_of_a_payment),
        TEST(test_bonds_bring_no_warning_if_there_are_enough_seats_or_the_node_does_not_tell),
        TEST(test_a_payment_locks_the_wallet_and_a_wait_for_coins_does_not),
        TEST(test_only_a_rescan_reads_the_log_again),
        TEST(test_a_payment_waits_for_its_moved_coins),
        TEST(test_a_command_needs_only_the_secrets_that_sign),
        TEST(test_a_key_for_change_is_used_once_even_if_its_coin_is_not_seen),
        TEST(test_control_characters_are_not_printed),
        TEST(test_the_directory_has_a_name_of_at_most_3000_bytes),
    };
    return cmocka_run_group_tests(tests, set_up_group, NULL);
}
