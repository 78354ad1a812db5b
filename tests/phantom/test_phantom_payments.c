/* The wallet's files, requests, coin selection, scanning and PayJoin. */
#include "tests/phantom/wallet_world.h"

#include <jansson.h>

#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>

static void test_amounts(void **state)
{
    (void)state;
    static const char *const exact[] = {"0", "1", "0.00000001", "12.5", "100", "9999999999.99999999"};
    static const char *const wrong[] = {"", ".", "-1", "+1", "1,5", "1e3", " 1", "1.2.3", "0x10", "1 PC", "0.000000001", "10000000000"};
    uint64_t units;
    for (size_t i = 0; i < sizeof exact / sizeof *exact; i++) {
        OK(phantom_amount_parse(&units, exact[i], &error));
        assert_string_equal(phantom_amount(units).text, exact[i]);
    }
    assert_int_equal(units, UINT64_C(999999999999999999));
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) FAILS(phantom_amount_parse(&units, wrong[i], &error), DSDN_E_USAGE, "an amount");
}

static int parse_request(struct phantom_request *request, const char *before, const char *after)
{
    struct phantom_address address = address_of(&bob, PHANTOM_CHAIN_RECEIVE);
    char text[4096], formatted[PHANTOM_ADDRESS_CAP];
    phantom_address_format(&address, formatted);
    snprintf(text, sizeof text, "%s%s%s", before, formatted, after);
    return phantom_request_parse(request, text, strlen(text), &error);
}

static void test_requests(void **state)
{
    (void)state;
    struct phantom_request r, again;
    struct dsdn_text text;
    OK(parse_request(&r, "\xef\xbb\xbfPHANTOM:", "?label=caf%C3%A9&amount=1.5&pj=https://shop.example/p%3Fa%3D1%26b\r\n"));
    assert_int_equal(r.amount, 3 * PC / 2);
    assert_string_equal(r.endpoint, "https://shop.example/p?a=1&b");
    dsdn_text_init(&text, PHANTOM_REQUEST_MAX, 0);
    phantom_request_format(&r, &text);
    OK(phantom_request_parse(&again, text.bytes, text.len, &error));
    assert_string_equal(again.endpoint, r.endpoint);
    assert_memory_equal(again.address.lock, r.address.lock, 32);
    dsdn_text_free(&text);

    FAILS(parse_request(&r, "bitcoin:", ""), DSDN_E_USAGE, "phantom:");
    FAILS(parse_request(&r, "phantom:", "q?amount=1"), DSDN_E_USAGE, "checksum");
    FAILS(parse_request(&r, "phantom:", "?amount=1&amount=2"), DSDN_E_USAGE, "twice");
    FAILS(parse_request(&r, "phantom:", "?amount=0"), DSDN_E_USAGE, "is 0");
    FAILS(parse_request(&r, "phantom:", "?amount=1,5"), DSDN_E_USAGE, "comma");
    FAILS(parse_request(&r, "phantom:", "?req-expires=1"), DSDN_E_USAGE, "req-");
    FAILS(parse_request(&r, "phantom:", "?pj=a%0Ab"), DSDN_E_USAGE, "invalid character");
    FAILS(parse_request(&r, "phantom:", "?pj=a%4"), DSDN_E_USAGE, "invalid character");
    FAILS(parse_request(&r, "phantom:", "?x=\n&amount=1"), DSDN_E_USAGE, "one line");
    FAILS(phantom_request_parse(&r, "a\0b", 3, &error), DSDN_E_USAGE, "one line");
}

static void test_key_files(void **state)
{
    (void)state;
    enum { PAYOUT = 1 << PHANTOM_ROLE_PAYOUT };
    struct dsdn_view right = {(const uint8_t *)"right", 5}, wrong = {(const uint8_t *)"wrong", 5}, none = {0};
    struct phantom_keys keys;
    uint8_t seed[32];
    char text[PHANTOM_SEED_TEXT_CAP], path[128];
    phantom_seed_format((uint8_t[32]){1}, text);
    OK(phantom_seed_parse(seed, text, strlen(text), &error));
    FAILS(phantom_seed_parse(seed, alice.key, strlen(alice.key), &error), DSDN_E_USAGE, "pcseed1q and has 66");
    assert_int_equal(strlen(text), 66);
    text[20] = 'p';
    FAILS(phantom_seed_parse(seed, text, strlen(text), &error), DSDN_E_USAGE, "checksum");

    OK(phantom_keys_from_seed(&keys, seed, PAYOUT, &error));
    OK(phantom_keys_create(alice.dir, &keys, none, &error));
    FAILS(phantom_keys_create(alice.dir, &bob.keys, none, &error), DSDN_E_EXISTS, "already holds keys");
    OK(phantom_keys_open(&keys, alice.dir, &error));
    FAILS(phantom_keys_unlock(&keys, alice.dir, 1u << PHANTOM_ROLE_BOND, none, &error), DSDN_E_USAGE, "does not hold the bond key");
    OK(phantom_keys_unlock(&keys, alice.dir, PAYOUT, none, &error));
    assert_memory_equal(keys.accounts[PHANTOM_ROLE_PAYOUT].secret, alice.keys.accounts[PHANTOM_ROLE_PAYOUT].secret, 32);
    FAILS(phantom_keys_unlock(&bob.keys, alice.dir, PAYOUT, none, &error), DSDN_E_CHECKSUM, "different seeds");
    snprintf(path, sizeof path, "%s/secret", alice.dir);
    chmod(path, 0644);
    FAILS(phantom_keys_unlock(&keys, alice.dir, PAYOUT, none, &error), DSDN_E_USAGE, "chmod 600");

    OK(phantom_keys_create(bob.dir, &bob.keys, right, &error));
    OK(phantom_keys_open(&keys, bob.dir, &error));
    FAILS(phantom_keys_unlock(&keys, bob.dir, 1, none, &error), DSDN_E_USAGE, "is encrypted");
    FAILS(phantom_keys_unlock(&keys, bob.dir, 1, wrong, &error), DSDN_E_USAGE, "passphrase is wrong");
    OK(phantom_keys_unlock(&keys, bob.dir, 1, right, &error));
    assert_true(keys.accounts[PHANTOM_ROLE_WALLET].has_secret && !keys.accounts[PHANTOM_ROLE_BOND].has_secret);

    struct dsdn_text watch;
    dsdn_text_init(&watch, 4096, 0);
    phantom_keys_write_watch(&keys, &watch);
    char *digit = strstr(watch.bytes, "chain_code") + 20;
    *digit = *digit == '0' ? '1' : '0';
    FAILS(phantom_keys_read_watch(&keys, watch.bytes, watch.len, &error), DSDN_E_CHECKSUM, "damaged");
    dsdn_text_free(&watch);
}

static int select_from(struct phantom_draft *draft, const uint64_t *values, size_t cnt, bool immature, bool sweep)
{
    struct phantom_coin coins[200];
    for (size_t i = 0; i < cnt; i++) coins[i] = (struct phantom_coin){.index = (uint32_t)i, .value = values[i]};
    return phantom_draft_fund(draft, &(struct phantom_funding){coins, cnt, rates, {.shard = 1}, immature, sweep}, &error);
}

static void test_coin_selection_prefers_no_change_and_few_coins(void **state)
{
    (void)state;
    const uint64_t values[] = {50 * PC, 7 * PC, 3 * PC, 2 * PC, 1000};
    struct phantom_address to = {0};
    struct phantom_draft d = payment(to, 10 * PC - 4000);
    OK(select_from(&d, values, 5, false, false));
    assert_true(d.input_cnt == 2 && d.output_cnt == 1 && phantom_draft_fee(&d) == 4000);
    d = payment(to, 4 * PC);
    OK(select_from(&d, values, 5, false, false));
    assert_true(d.input_cnt == 1 && d.inputs[0].value == 7 * PC && d.output_cnt == 2);
    d = payment(to, 51 * PC);
    OK(select_from(&d, values, 5, false, false));
    assert_true(d.input_cnt == 2 && d.inputs[1].value == 2 * PC);
    d = payment(to, 0);
    OK(select_from(&d, values, 5, false, true));
    assert_true(d.input_cnt == 4 && phantom_draft_fee(&d) == 10 * phantom_draft_len(&d));

    d = payment(to, 50 * PC - 9000); /* the rest is too small for change, and too large for the fee of a bond */
    FAILS(select_from(&d, values, 1, true, false), DSDN_E_AGAIN, "not enough coins");
    OK(select_from(&d, values, 1, false, false));
    assert_int_equal(phantom_draft_fee(&d), 9000);
    d = payment(to, 62 * PC);
    FAILS(select_from(&d, values, 5, false, false), DSDN_E_AGAIN, "not enough coins");
    d = payment(to, 9999);
    FAILS(select_from(&d, values, 5, false, false), DSDN_E_USAGE, "smallest payment is 0.0001 PC");
    uint64_t many[100];
    for (size_t i = 0; i < 100; i++) many[i] = PC;
    d = payment(to, 70 * PC + PC / 2);
    FAILS(select_from(&d, many, 100, false, false), DSDN_E_AGAIN, "more than 64 coins");
}

static void test_coin_selection_never_underpays_or_wastes(void **state)
{
    (void)state;
    uint64_t random = 1, values[40];
    for (int run = 0; run < 500; run++) {
        size_t cnt = (size_t)run % 40;
        uint64_t worth = 0;
        for (size_t i = 0; i < cnt; i++) {
            random = random * 6364136223846793005u + 1442695040888963407u;
            values[i] = (random >> 40) % (run % 2 ? 30000 : 3000000);
            worth += values[i] > 1430 ? values[i] - 1430 : 0;
        }
        uint64_t amount = 10000 + (random >> 20) % (worth + 1);
        struct phantom_draft d = payment((struct phantom_address){0}, amount);
        int rc = select_from(&d, values, cnt, false, false);
        assert_int_equal(rc, worth >= amount + 540 ? 0 : DSDN_E_AGAIN);
        if (rc) continue;
        OK(phantom_draft_check(&d, &error));
        uint64_t least = 10 * (uint64_t)phantom_draft_len(&d);
        assert_in_range(phantom_draft_fee(&d), least, least + (d.output_cnt == 1 ? 10430 : 0));
        assert_true(d.outputs[0].value >= 10000);
    }
}

static void scan_latest(struct phantom_book *book)
{
    OK(phantom_book_scan(book, PHANTOM_TYPE_utxo_tx_submitted, (struct dsdn_view){payload, payload_len}, &error));
}

static void test_a_restored_wallet_finds_keys_beyond_the_gap(void **state)
{
    (void)state;
    struct phantom_book restored;
    struct phantom_coin coins[4] = {0};
    OK(phantom_book_load(&restored, &alice.keys, NULL, &error));
    for (int i = 0; i < 300; i++) assert_non_null(phantom_book_find(&restored, address_of(&alice, PHANTOM_CHAIN_RECEIVE).lock));

    /* Key 99 receives a coin that no scan reports, like a mint, and spends it to key 199. */
    alice.book.chains[PHANTOM_CHAIN_RECEIVE].issued = 99;
    coins[0] = give(address_of(&alice, PHANTOM_CHAIN_RECEIVE), 5 * PC);
    OK(phantom_book_mark(&alice.book, coins[0].lock, &error));
    assert_false(alice.book.surprised);
    alice.book.chains[PHANTOM_CHAIN_RECEIVE].issued = 199;
    struct phantom_draft draft = payment(address_of(&alice, PHANTOM_CHAIN_RECEIVE), PC);
    fund(&alice, &draft, coins, 1);
    sign(&alice, &draft);
    assert_int_equal(submit(&draft), DSDN_OUTCOME_OK);
    assert_int_equal(coins_of(&restored, PHANTOM_CHAIN_RECEIVE, coins), 0);
    scan_latest(&restored);
    assert_true(restored.surprised);
    assert_int_equal(coins_of(&restored, PHANTOM_CHAIN_RECEIVE, coins), 1);
    phantom_book_free(&restored);
}

static void test_a_wrong_counter_in_the_book_is_refused_at_once(void **state)
{
    (void)state;
    struct phantom_book loaded;
    char path[96];
    alice.book.chains[PHANTOM_CHAIN_CHANGE].used = 300;
    OK(phantom_book_save(&alice.book, alice.dir, &error));
    OK(phantom_book_load(&loaded, &alice.keys, alice.dir, &error));
    assert_int_equal(loaded.entry_cnt, 300 + PHANTOM_BOOK_CHAINS * PHANTOM_GAP);
    for (size_t i = 0; i < loaded.entry_cnt; i++) assert_ptr_equal(phantom_book_find(&loaded, loaded.entries[i].lock), &loaded.entries[i]);
    phantom_book_free(&loaded);
    FAILS(phantom_book_load(&loaded, &bob.keys, alice.dir, &error), DSDN_E_MALFORMED, "another wallet");
    phantom_book_free(&loaded);

    snprintf(path, sizeof path, "%s/book.json", alice.dir);
    json_t *root = json_load_file(path, 0, NULL);
    json_object_set_new(json_object_get(root, "change"), "used", json_integer(9999000));
    assert_int_equal(json_dump_file(root, path, 0), 0);
    json_decref(root);
    FAILS(phantom_book_load(&loaded, &alice.keys, alice.dir, &error), DSDN_E_MALFORMED, "was changed");
    assert_int_equal(loaded.entry_cnt, 0);
    phantom_book_free(&loaded);
}

/* Finds Bob's one silent coin with a new book, keeps that book in a file, and spends the coin. */
static void spend_silent_coin(uint64_t value)
{
    struct phantom_coin coins[4] = {0};
    scan_latest(&carol.book);
    assert_int_equal(coins_of(&carol.book, PHANTOM_CHAIN_SILENT, coins), 0);
    phantom_book_free(&bob.book);
    OK(phantom_book_load(&bob.book, &bob.keys, NULL, &error));
    scan_latest(&bob.book);
    OK(phantom_book_save(&bob.book, bob.dir, &error));
    phantom_book_free(&bob.book);
    OK(phantom_book_load(&bob.book, &bob.keys, bob.dir, &error));
    assert_int_equal(coins_of(&bob.book, PHANTOM_CHAIN_SILENT, coins), 1);
    assert_int_equal(coins[0].value, value);
    struct phantom_draft draft = payment(address_of(&carol, PHANTOM_CHAIN_RECEIVE), PC);
    fund(&bob, &draft, coins, 1);
    sign(&bob, &draft);
    assert_int_equal(submit(&draft), DSDN_OUTCOME_OK);
}

struct join {
    struct phantom_request request;
    struct phantom_coin sender_coins[3], receiver_coin;
    struct phantom_draft original, sent, proposal;
};

/* Alice signs 7 PC for Bob with two coins, and has a third with the same key as the first. */
static void make_original(struct join *j, bool silent)
{
    struct phantom_address reused = address_of(&alice, PHANTOM_CHAIN_RECEIVE);
    j->sender_coins[0] = give(reused, 5 * PC);
    j->sender_coins[1] = give(address_of(&alice, PHANTOM_CHAIN_RECEIVE), 4 * PC);
    j->sender_coins[2] = give(reused, 30 * PC);
    j->receiver_coin = give(address_of(&bob, PHANTOM_CHAIN_RECEIVE), 3 * PC);
    j->request = (struct phantom_request){.address = address_of(&bob, PHANTOM_CHAIN_RECEIVE), .amount = 7 * PC};
    if (silent) phantom_book_silent_address(&bob.book, 0, &j->request.address);
    j->original = payment(j->request.address, 7 * PC);
    fund(&alice, &j->original, j->sender_coins, 2);
    sign(&alice, &j->original);
    j->sent = j->original;
    phantom_payjoin_strip(&j->sent);
    transmit(&j->sent);
    OK(phantom_payjoin_examine(&j->sent, &j->request, &bob.book, rates, &error));
    j->proposal = j->sent;
    OK(phantom_payjoin_propose(&j->proposal, &j->request, &bob.book, rates, &j->receiver_coin, &error));
    transmit(&j->proposal);
    assert_int_equal(j->sent.path_cnt + j->proposal.path_cnt, 0);
}

static void test_a_silent_payment_is_found_and_spent(void **state)
{
    (void)state;
    struct join j;
    make_original(&j, true);
    assert_int_equal(submit(&j.sent), DSDN_OUTCOME_OK);
    spend_silent_coin(7 * PC);
}

static void test_payjoin_excludes_its_original(void **state)
{
    (void)state;
    for (int silent = 0; silent < 2; silent++) {
        struct join j;
        make_original(&j, silent);
        OK(phantom_payjoin_accept(&j.proposal, &j.original, &alice.book, rates, &error));
        sign(&alice, &j.proposal);
        assert_int_equal(submit(&j.proposal), DSDN_OUTCOME_OK);
        assert_int_equal(j.proposal.input_cnt, 3);
        if (silent) spend_silent_coin(10 * PC - 1430);
        assert_int_not_equal(submit(&j.original), DSDN_OUTCOME_OK);
    }
}

/* Bob signs a proposal that he has changed, and Alice judges it. */
static int judge(const struct join *j, struct phantom_draft proposal)
{
    proposal.signature_cnt = 0;
    phantom_draft_sort(&proposal);
    phantom_book_annotate(&bob.book, &proposal);
    sign(&bob, &proposal);
    return phantom_payjoin_accept(&proposal, &j->original, &alice.book, rates, &error);
}

static void test_the_sender_refuses_proposals_that_cost_more(void **state)
{
    (void)state;
    for (int silent = 0; silent < 2; silent++) {
        struct join j;
        make_original(&j, silent);
        struct phantom_draft p = j.proposal; /* output 0 is the change, output 1 the payment */
        OK(judge(&j, p));
        p.outputs[0].value--, p.outputs[1].value++;
        FAILS(judge(&j, p), DSDN_E_USAGE, "lowers or redirects");
        p = j.proposal, p.outputs[0].address.shard = 1;
        FAILS(judge(&j, p), DSDN_E_USAGE, "lowers or redirects");
        p = j.proposal, p.outputs[0].address = address_of(&bob, PHANTOM_CHAIN_RECEIVE);
        FAILS(judge(&j, p), DSDN_E_USAGE, "lowers or redirects");
        p = j.proposal, p.outputs[1].address = address_of(&carol, PHANTOM_CHAIN_RECEIVE);
        assert_int_equal(judge(&j, p), silent ? 0 : DSDN_E_USAGE);
        p = j.proposal, p.outputs[1].value = 6 * PC;
        FAILS(judge(&j, p), DSDN_E_USAGE, silent ? "into fees" : "lowers");
        p = j.proposal, p.outputs[1].value++;
        FAILS(judge(&j, p), DSDN_E_USAGE, "lowers the fee");
        p = j.proposal, p.inputs[p.input_cnt++] = j.sender_coins[2], p.outputs[1].value += 29 * PC;
        FAILS(judge(&j, p), DSDN_E_USAGE, "another coin of yours");
        p = j.proposal, p.inputs[p.input_cnt++] = give(address_of(&carol, PHANTOM_CHAIN_RECEIVE), PC);
        FAILS(judge(&j, p), DSDN_E_USAGE, "has not signed");
        p = j.proposal, p.outputs[0].address.kind = PHANTOM_LOCK_PREDICATE;
        FAILS(judge(&j, p), DSDN_E_USAGE, "lowers or redirects");
        p = j.proposal, p.outputs[0].datum.len = 1;
        FAILS(judge(&j, p), DSDN_E_USAGE, "lowers or redirects");
        p = j.proposal, p.shard = 1;
        FAILS(judge(&j, p), DSDN_E_USAGE, "shard");
        p = j.proposal, p.genesis[31] ^= 1;
        FAILS(judge(&j, p), DSDN_E_USAGE, "shard");
        p = j.proposal, p.signatures[0].bytes[0] ^= 1;
        FAILS(phantom_payjoin_accept(&p, &j.original, &alice.book, rates, &error), DSDN_E_SIGNATURE,
              "signature 0");
        p = j.proposal, p.not_before = 1;
        FAILS(judge(&j, p), DSDN_E_USAGE, "time");
        p = j.proposal;
        for (uint32_t i = 0; i < p.input_cnt; i++) p.inputs[i].index += p.inputs[i].value == 4 * PC;
        FAILS(judge(&j, p), DSDN_E_USAGE, "one of your inputs");
    }
}

static void test_the_receiver_refuses_originals_that_it_could_not_submit(void **state)
{
    (void)state;
    struct join j;
    make_original(&j, true);
    struct phantom_draft d = j.sent;
    d.signature_cnt--;
    FAILS(phantom_payjoin_examine(&d, &j.request, &bob.book, rates, &error), DSDN_E_INCOMPLETE, "no signature");
    FAILS(phantom_payjoin_examine(&j.sent, &j.request, &bob.book, (struct phantom_rates){11, 10000}, &error), DSDN_E_USAGE, "fee");
    FAILS(phantom_payjoin_examine(&j.sent, &j.request, &carol.book, rates, &error), DSDN_E_USAGE, "does not pay");
    uint64_t change = j.sent.outputs[0].value;
    OK(phantom_payjoin_examine(&j.sent, &j.request, &bob.book, (struct phantom_rates){10, change}, &error));
    FAILS(phantom_payjoin_examine(&j.sent, &j.request, &bob.book, (struct phantom_rates){10, change + 1},
                                  &error),
          DSDN_E_USAGE, "too small");
    d = j.sent, d.shard = 1;
    FAILS(phantom_payjoin_examine(&d, &j.request, &bob.book, rates, &error), DSDN_E_USAGE,
          "receiver's shard");
    d = j.sent, d.policy.node_cnt = 1;
    FAILS(phantom_payjoin_examine(&d, &j.request, &bob.book, rates, &error), DSDN_E_USAGE, "single key");
    d = j.sent, d.outputs[0].address.shard = 1, d.signature_cnt = 0;
    phantom_book_annotate(&alice.book, &d);
    sign(&alice, &d);
    FAILS(phantom_payjoin_examine(&d, &j.request, &bob.book, rates, &error), DSDN_E_USAGE,
          "leaves the shard");
    d = payment(j.request.address, PC);
    fund(&bob, &d, &j.receiver_coin, 1);
    sign(&bob, &d);
    FAILS(phantom_payjoin_examine(&d, &j.request, &bob.book, rates, &error), DSDN_E_USAGE, "does not pay");
    j.request.amount = PC;
    FAILS(phantom_payjoin_examine(&d, &j.request, &bob.book, rates, &error), DSDN_E_USAGE, "coin of the receiver");
}

static void test_the_receiver_adds_only_an_own_coin_that_covers_its_fee(void **state)
{
    (void)state;
    struct join j;
    make_original(&j, false);
    FAILS(phantom_payjoin_propose(&j.sent, &j.request, &bob.book, rates, &j.sender_coins[2], &error),
          DSDN_E_USAGE, "no coin");
    j.receiver_coin.datum.len = 2;
    j.receiver_coin.value = 1449;
    FAILS(phantom_payjoin_propose(&j.sent, &j.request, &bob.book, rates, &j.receiver_coin, &error),
          DSDN_E_USAGE, "no coin");
    j.receiver_coin.value = 1450;
    OK(phantom_payjoin_propose(&j.sent, &j.request, &bob.book, rates, &j.receiver_coin, &error));
    assert_int_equal(phantom_draft_fee(&j.sent), rates.fee_per_byte * phantom_draft_len(&j.sent));
}

/* One input and one output cost 1,970 units, change costs 430 more, and the smallest output is 10,000. */
static void test_coin_selection_at_its_limits(void **state)
{
    (void)state;
    static const struct {
        uint64_t coin;
        bool immature, sweep;
        uint32_t outputs; /* 0 if the coin does not suffice */
    } cases[] = {{11969, false, false, 0}, {11970, false, false, 1}, {22399, false, false, 1},
                 {22400, false, false, 2}, {13830, true, false, 1},  {13831, true, false, 0},
                 {11969, false, true, 0},  {11970, false, true, 1}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct phantom_draft d = payment((struct phantom_address){0}, 10000);
        assert_int_equal(select_from(&d, &cases[i].coin, 1, cases[i].immature, cases[i].sweep),
                         cases[i].outputs ? 0 : DSDN_E_AGAIN);
        assert_int_equal(d.input_cnt ? d.output_cnt : 0, cases[i].outputs);
    }
    struct phantom_coin coin = {.value = PC, .datum.len = PHANTOM_DATUM_MAX};
    struct phantom_draft d = payment((struct phantom_address){0}, 10000);
    fund(&alice, &d, &coin, 1);
    assert_int_equal(phantom_draft_fee(&d), 1970 + 430 + 320);
    d = payment((struct phantom_address){0}, PHANTOM_CAP_MAX + 1);
    FAILS(select_from(&d, &coin.value, 1, false, false), DSDN_E_USAGE, "exceeds all coins");
}

static void test_requests_at_their_limits(void **state)
{
    (void)state;
    static const struct {
        const char *query;
        int zeros;
        const char *problem;
    } cases[] = {{"?pj=", 511, ""},          {"?pj=", 512, "511"},        {"?x=", 2048 - 76, ""},
                 {"?x=", 2049 - 76, "2048"}, {"?PJ=a&pj=", 1, "twice"},   {"?pj=", 0, "empty"},
                 {"?AMOUNT", 0, "empty"},    {"?REQ-x", 0, "req-"},       {"?request=", 1, ""},
                 {"?pj=%21%7E", 0, ""},      {"?pj=%20", 0, "character"}, {"?pj=%7F", 0, "character"},
                 {"?pj=%zz", 0, "character"}};
    struct phantom_request r;
    char query[2100];
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        snprintf(query, sizeof query, "%s%.*d", cases[i].query, cases[i].zeros, 0);
        FAILS(parse_request(&r, "phantom:", query), cases[i].problem[0] ? DSDN_E_USAGE : 0, cases[i].problem);
    }
    struct dsdn_text text;
    dsdn_text_init(&text, PHANTOM_REQUEST_MAX, 0);
    OK(parse_request(&r, "phantom:", "?pj=AZaz09-._~:/%25[@"));
    phantom_request_format(&r, &text);
    assert_string_equal(text.bytes + 73, "?pj=AZaz09-._~:/%25%5B%40");
    dsdn_text_free(&text);
}

static void test_the_book_keeps_its_network_positions_and_policies(void **state)
{
    (void)state;
    struct phantom_policy policy;
    struct phantom_book loaded;
    OK(phantom_policy_parse(&policy, "after(1)", 8, &error));
    for (int i = 0; i < 2; i++) OK(phantom_book_add_policy(&alice.book, &policy, &error));
    assert_int_equal(alice.book.entry_cnt, PHANTOM_BOOK_CHAINS * PHANTOM_GAP + 1);
    struct phantom_address first = address_of(&alice, PHANTOM_CHAIN_BOND);
    OK(phantom_book_mark(&alice.book, address_of(&alice, PHANTOM_CHAIN_BOND).lock, &error));
    OK(phantom_book_mark(&alice.book, first.lock, &error));
    for (int i = 0; i < 101; i++) address_of(&alice, PHANTOM_CHAIN_BOND);
    alice.book.network[31] = 7;
    alice.book.scanned[0] = 1;
    alice.book.scanned[PHANTOM_SHARDS_MAX - 1] = UINT64_MAX;
    OK(phantom_book_save(&alice.book, alice.dir, &error));
    OK(phantom_book_load(&loaded, &alice.keys, alice.dir, &error));
    assert_true(loaded.chains[PHANTOM_CHAIN_BOND].used == 2 &&
                loaded.chains[PHANTOM_CHAIN_BOND].issued == 102);
    assert_memory_equal(loaded.network, alice.book.network, 32);
    assert_memory_equal(loaded.scanned, alice.book.scanned, sizeof loaded.scanned);
    const struct phantom_book_entry *entry = phantom_book_find(&loaded, policy.lock);
    assert_true(entry && entry->kind == PHANTOM_LOCK_PREDICATE && entry->path.chain == PHANTOM_CHAIN_SHARED &&
                strcmp(entry->policy, "after(1)") == 0);
    phantom_book_free(&loaded);

    alice.book.chains[PHANTOM_CHAIN_BOND].issued++;
    OK(phantom_book_save(&alice.book, alice.dir, &error));
    FAILS(phantom_book_load(&loaded, &alice.keys, alice.dir, &error), DSDN_E_MALFORMED, "\"issued\"");
    phantom_book_free(&loaded);
}

static void test_a_damaged_or_exposed_secret_is_refused(void **state)
{
    (void)state;
    static const struct {
        size_t at;
        uint8_t flip;
        mode_t mode;
        int code;
    } cases[] = {{0, 0, 0600, 0},
                 {0, 0, 0620, DSDN_E_USAGE},
                 {0, 0, 0604, DSDN_E_USAGE},
                 {7, 1, 0600, DSDN_E_FORMAT},
                 {9, 2, 0600, DSDN_E_CHECKSUM},
                 {10, 1, 0600, DSDN_E_CHECKSUM},
                 {161, 1, 0600, DSDN_E_CHECKSUM}};
    char path[128];
    uint8_t *bytes;
    size_t len;
    snprintf(path, sizeof path, "%s/secret", alice.dir);
    OK(phantom_keys_create(alice.dir, &alice.keys, (struct dsdn_view){0}, &error));
    FAILS(phantom_keys_unlock(&alice.keys, alice.dir, 1, (struct dsdn_view){(const uint8_t *)"x", 1}, &error),
          DSDN_E_USAGE, "no passphrase");
    OK(dsdn_io_read_file(&dsdn_io_system, path, 200, &bytes, &len, &error));
    assert_int_equal(len, 162);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        bytes[cases[i].at] ^= cases[i].flip;
        OK(dsdn_io_write_file(&dsdn_io_system, path, bytes, len, &error));
        bytes[cases[i].at] ^= cases[i].flip;
        assert_int_equal(chmod(path, cases[i].mode), 0);
        assert_int_equal(phantom_keys_unlock(&alice.keys, alice.dir, 1, (struct dsdn_view){0}, &error),
                         cases[i].code);
    }
    free(bytes);
}

static void test_keys_can_be_created_after_a_failed_write(void **state)
{
    (void)state;
    struct rlimit before;
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    assert_true(signal(SIGXFSZ, SIG_IGN) != SIG_ERR);
    /* The secret fits, and watch.json does not. */
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){.rlim_cur = 200, .rlim_max = before.rlim_max}),
                     0);
    int rc = phantom_keys_create(alice.dir, &alice.keys, (struct dsdn_view){0}, &error);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_not_equal(rc, 0);
    OK(phantom_keys_create(alice.dir, &alice.keys, (struct dsdn_view){0}, &error));
}

/* An input costs 14,300 units here, and 3,200 more with a full datum. */
static void test_a_coin_with_a_costly_datum_does_not_hide_smaller_coins(void **state)
{
    (void)state;
    for (int sweep = 0; sweep < 2; sweep++) {
        struct phantom_coin coins[] = {{.index = 0, .value = PC},
                                       {.index = 1, .value = 17500, .datum.len = 32},
                                       {.index = 2, .value = 17000}};
        const struct phantom_funding funding = {
            .coins = coins, .coin_cnt = 3, .rates = {100, 10000}, .sweep = sweep};
        struct phantom_draft d = payment((struct phantom_address){0}, PC - 18000);
        OK(phantom_draft_fund(&d, &funding, &error));
        assert_int_equal(d.input_cnt, 2);
        assert_int_equal(d.inputs[1].value, 17000);
    }
}

static void test_payjoin_keeps_a_high_fee_equal_outputs_and_the_kind_of_lock(void **state)
{
    (void)state;
    struct join j;
    make_original(&j, false);
    struct phantom_draft d = j.original;
    d.outputs[0].value -= 1430; /* the fee of the receiver's input */
    OK(phantom_payjoin_accept(&j.proposal, &d, &alice.book, rates, &error));
    d.outputs[0].value--;
    FAILS(phantom_payjoin_accept(&j.proposal, &d, &alice.book, rates, &error), DSDN_E_USAGE,
          "lowers the fee");
    d.outputs[0].value /= 2;
    d.outputs[d.output_cnt++] = d.outputs[0];
    FAILS(phantom_payjoin_accept(&j.proposal, &d, &alice.book, rates, &error), DSDN_E_USAGE, "drops");
    d = j.proposal, d.type = PHANTOM_TYPE_bond_locked;
    FAILS(phantom_payjoin_accept(&d, &j.original, &alice.book, rates, &error), DSDN_E_USAGE, "the kind");
    FAILS(phantom_payjoin_examine(&d, &j.request, &bob.book, rates, &error), DSDN_E_USAGE, "not a payment");
    d = j.proposal, d.policy.node_cnt = 1;
    FAILS(phantom_payjoin_accept(&d, &j.original, &alice.book, rates, &error), DSDN_E_USAGE, "the kind");

    d = j.original, d.outputs[1].address.kind = PHANTOM_LOCK_PREDICATE, d.signature_cnt = 0;
    sign(&alice, &d);
    FAILS(phantom_payjoin_examine(&d, &j.request, &bob.book, rates, &error), DSDN_E_USAGE, "does not pay");
    FAILS(phantom_payjoin_propose(&d, &j.request, &bob.book, rates, &j.receiver_coin, &error), DSDN_E_USAGE,
          "no coin");
    j.sent.input_cnt = PHANTOM_TX_ITEMS_MAX;
    FAILS(phantom_payjoin_propose(&j.sent, &j.request, &bob.book, rates, &j.receiver_coin, &error),
          DSDN_E_USAGE, "no coin");
}

static void test_payjoin_refuses_lower_values_as_well_as_higher_ones(void **state)
{
    struct join j;
    (void)state;
    make_original(&j, false);
    for (int n = 0; n < 4; n++) {
        struct phantom_draft original = j.original;
        original.shard = n == 0;
        original.not_before = n == 1;
        original.outputs[1].address.shard = n == 2;
        original.outputs[1].address.kind = n == 3;
        FAILS(phantom_payjoin_accept(&j.proposal, &original, &alice.book, rates, &error), DSDN_E_USAGE,
              n < 2 ? "shard or time" : "redirects");
    }
    j.request.address.shard = 1;
    FAILS(phantom_payjoin_examine(&j.sent, &j.request, &bob.book, rates, &error), DSDN_E_USAGE,
          "receiver's shard");
    j.sent.shard = 1;
    FAILS(phantom_payjoin_examine(&j.sent, &j.request, &bob.book, rates, &error), DSDN_E_USAGE,
          "leaves the shard");
}

static void test_selection_takes_a_coin_that_just_suffices(void **state)
{
    uint64_t values[65] = {PC, 22400};
    struct phantom_draft d = payment((struct phantom_address){0}, 10000);
    (void)state;
    assert_true(!select_from(&d, values, 2, false, false) && d.inputs[0].value == 22400);
    for (size_t i = 0; i < sizeof values / sizeof *values; i++) values[i] = PC + 1430;
    d.input_cnt = 0, d.output_cnt = 1, d.outputs[0].value = 65 * PC - 540;
    FAILS(select_from(&d, values, 65, false, false), DSDN_E_AGAIN, "more than 64 coins");
}

static void test_a_scan_finds_silent_payments_only_between_key_locks(void **state)
{
    struct join j;
    struct phantom_tx tx;
    uint8_t changed[1024];
    uint32_t len;
    (void)state;
    make_original(&j, true);
    assert_int_equal(finish(&j.original), 0);
    FAILS(phantom_book_scan(&bob.book, j.original.type, (struct dsdn_view){payload, payload_len - 1}, &error),
          DSDN_E_MALFORMED, "");
    for (int n = 0; n < 3; n++) {
        assert_int_equal(phantom_tx_decode(payload, payload_len, &tx, NULL), 0);
        tx.inputs[0].kind = tx.inputs[1].kind = n == 0;
        tx.outputs[0].kind = tx.outputs[1].kind = n == 1;
        assert_int_equal(phantom_tx_encode(&tx, changed, sizeof changed, &len, NULL), 0);
        assert_int_equal(
            phantom_book_scan(&bob.book, j.original.type, (struct dsdn_view){changed, len}, NULL), 0);
        assert_int_equal(phantom_book_find(&bob.book, j.original.outputs[1].address.lock) != NULL, n == 2);
    }
}

static void test_every_field_of_the_public_keys_is_needed(void **state)
{
    static const char *const fields[] = {"format", "scan_secret", "checksum", "key", "chain_code"};
    struct phantom_keys keys;
    struct phantom_book book;
    struct dsdn_text text;
    char path[128];
    (void)state;
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        dsdn_text_init(&text, 4096, 0);
        phantom_keys_write_watch(&alice.keys, &text);
        *strstr(text.bytes, fields[i]) = 'x';
        assert_int_equal(phantom_keys_read_watch(&keys, text.bytes, text.len, NULL),
                         i ? DSDN_E_CHECKSUM : DSDN_E_FORMAT);
        dsdn_text_free(&text);
    }
    for (int i = 0; i < 2; i++) {
        keys = alice.keys;
        memset(i ? keys.scan_secret : keys.accounts[0].point, 0, 32);
        dsdn_text_init(&text, 4096, 0);
        phantom_keys_write_watch(&keys, &text);
        assert_int_equal(phantom_keys_read_watch(&keys, text.bytes, text.len, NULL), DSDN_E_CHECKSUM);
        dsdn_text_free(&text);
    }

    /* A book that cannot be read is not taken for a new one. */
    snprintf(path, sizeof path, "%s/book.json", alice.dir);
    assert_int_equal(mkdir(path, 0700), 0);
    assert_int_not_equal(phantom_book_load(&book, &alice.keys, alice.dir, NULL), 0);
    phantom_book_free(&book);
}

static void test_the_search_for_exact_coins_backtracks(void **state)
{
    (void)state;
    const uint64_t values[] = {5 * PC, 4 * PC, 3 * PC};
    struct phantom_draft d = payment((struct phantom_address){0}, 7 * PC - 3400);
    OK(select_from(&d, values, 3, false, false));
    assert_true(d.output_cnt == 1 && d.inputs[0].value == 4 * PC && phantom_draft_fee(&d) == 3400);
    d = payment((struct phantom_address){0}, 12 * PC);
    FAILS(select_from(&d, values, 3, false, false), DSDN_E_AGAIN,
          "12.0000054 PC are needed with the fee, and 11.9999571 PC can");
    FAILS(select_from(&d, values, 3, true, false), DSDN_E_AGAIN, "12.0001097 PC are needed");
}

static void test_a_sweep_of_coins_with_long_witnesses_fits_a_transaction(void **state)
{
    (void)state;
    struct phantom_draft d = payment((struct phantom_address){0}, 0);
    struct phantom_coin coins[PHANTOM_TX_ITEMS_MAX];
    char text[2048] = "thresh(1";
    for (uint32_t i = 0; i < PHANTOM_PREDICATE_LEAVES; i++) {
        text[strlen(text)] = ',';
        phantom_policy_key_format(address_of(&bob, PHANTOM_CHAIN_RECEIVE).lock, text + strlen(text));
    }
    text[strlen(text)] = ')';
    OK(phantom_policy_parse(&d.policy, text, strlen(text), &error));
    for (uint32_t i = 0; i < PHANTOM_TX_ITEMS_MAX; i++)
        coins[i] = (struct phantom_coin){.index = i, .value = PC, .kind = d.policy.kind, .datum.len = 32};
    OK(phantom_draft_fund(&d, &(struct phantom_funding){coins, PHANTOM_TX_ITEMS_MAX, rates, .sweep = true},
                          &error));
    assert_in_range(phantom_draft_len(&d), PHANTOM_TX_MAX - 2048, PHANTOM_TX_MAX);
    assert_int_equal(phantom_draft_fee(&d), rates.fee_per_byte * phantom_draft_len(&d));
}

static void test_payjoin_reveals_no_silent_address_and_trusts_no_path_of_the_receiver(void **state)
{
    (void)state;
    struct join j;
    make_original(&j, true);
    assert_true(j.original.outputs[1].address.silent && !j.sent.outputs[1].address.silent);
    phantom_book_annotate(&bob.book, &j.proposal);
    OK(phantom_payjoin_accept(&j.proposal, &j.original, &alice.book, rates, &error));
    assert_int_equal(j.proposal.path_cnt, j.original.path_cnt);
    j.proposal.outputs[1].value = 7 * PC;
    OK(judge(&j, j.proposal));
    j.proposal.outputs[1].value--;
    FAILS(judge(&j, j.proposal), DSDN_E_USAGE, "into fees");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_amounts),
        TEST(test_requests),
        TEST(test_key_files),
        TEST(test_coin_selection_prefers_no_change_and_few_coins),
        TEST(test_a_coin_with_a_costly_datum_does_not_hide_smaller_coins),
        TEST(test_coin_selection_never_underpays_or_wastes),
        TEST(test_a_restored_wallet_finds_keys_beyond_the_gap),
        TEST(test_a_wrong_counter_in_the_book_is_refused_at_once),
        TEST(test_a_silent_payment_is_found_and_spent),
        TEST(test_payjoin_excludes_its_original),
        TEST(test_the_sender_refuses_proposals_that_cost_more),
        TEST(test_the_receiver_refuses_originals_that_it_could_not_submit),
        TEST(test_the_receiver_adds_only_an_own_coin_that_covers_its_fee),
        TEST(test_coin_selection_at_its_limits),
        TEST(test_requests_at_their_limits),
        TEST(test_the_book_keeps_its_network_positions_and_policies),
        TEST(test_a_damaged_or_exposed_secret_is_refused),
        TEST(test_keys_can_be_created_after_a_failed_write),
        TEST(test_payjoin_keeps_a_high_fee_equal_outputs_and_the_kind_of_lock),
        TEST(test_payjoin_refuses_lower_values_as_well_as_higher_ones),
        TEST(test_selection_takes_a_coin_that_just_suffices),
        TEST(test_a_scan_finds_silent_payments_only_between_key_locks),
        TEST(test_every_field_of_the_public_keys_is_needed),
        TEST(test_the_search_for_exact_coins_backtracks),
        TEST(test_a_sweep_of_coins_with_long_witnesses_fits_a_transaction),
        TEST(test_payjoin_reveals_no_silent_address_and_trusts_no_path_of_the_receiver),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
