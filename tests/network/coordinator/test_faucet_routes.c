/* link: --wrap=clock_ticks --wrap=clock_time --wrap=follower_state --wrap=serve_takes_bundles
   --wrap=payer_fee --wrap=dsdn_chain_spendable --wrap=dsdn_sha256 --wrap=dsdn_pool_find --wrap=intake_own
   --wrap=dsdn_answer_header --wrap=dsdn_answer_error --wrap=dsdn_answer_text */
/* The faucet of docs/reference/http.md, on a real ledger.  ALICE is its key; the test plays the pool. */
#include "tests/support/chain_util.h"

#include "log/key_file.h"
#include "roles/protocol.h"
#include "products/network/coordinator/coordinator.h"
#include "products/storage/remote/payer.h"
#include "tests/services/stubs.h"

enum { LIMIT = 5000, COOLDOWN_MS = 60000, SOLUTION = 7, NONCES = 200 };

static struct chain chain;
static struct coordinator c;
static struct {
    uint8_t pool[NONCES][256], challenge[32];
    size_t pool_len[NONCES];
    uint64_t balance;
    bool halted;
} t;

STUB(const struct dsdn_state *, follower_state, (const struct follower *f), chain_state(&chain))
STUB(bool, serve_takes_bundles, (const struct sequencer *self), !t.halted)
STUB(uint64_t, payer_fee, (const struct payer *p, uint64_t gas), 100)
STUB_VOID(dsdn_answer_header, (struct dsdn_request * r, const char *name, const char *value),
          called("%s: %s", name, value))
STUB_VOID(dsdn_answer_error, (struct dsdn_request * r, unsigned status, const char *code, const char *text),
          called("%u %s %s", status, code, text))
STUB_VOID(dsdn_answer_text,
          (struct dsdn_request * r, unsigned status, const char *type, struct dsdn_text *text),
          called("%u %s", status, text->bytes), dsdn_text_free(text))
STUB(uint64_t, dsdn_chain_spendable, (const struct dsdn_state *s, const uint8_t key[32], uint64_t time_ms),
     t.balance ? t.balance : __real_dsdn_chain_spendable(s, key, time_ms))

/* SOLUTION solves t.challenge with 20 zero bits, and any other number has 19. */
INSTEAD(void, dsdn_sha256, (const void *bytes, size_t len, uint8_t out[32]))
{
    __real_dsdn_sha256(bytes, len, out);
    if (len != 40 || !dsdn_equal32(bytes, t.challenge)) return;
    out[0] = out[1] = 0;
    out[2] = dsdn_load64((const uint8_t *)bytes + 32) == SOLUTION ? 0x0f : 0x10;
}

INSTEAD(bool, dsdn_pool_find,
        (const struct dsdn_pool *pool, const uint8_t author[32], uint64_t nonce, uint64_t now_ms,
         struct dsdn_view *bundle))
{
    assert_true(now_ms == 0 && nonce < NONCES && dsdn_equal32(author, key_bytes(&chain, ALICE)));
    *bundle = (struct dsdn_view){t.pool[nonce], t.pool_len[nonce]};
    return bundle->len;
}

INSTEAD(int, intake_own, (struct sequencer * self, struct dsdn_view bytes, uint8_t id[32], ERROR))
{
    const uint8_t *at = bytes.bytes;
    struct dsdn_bundle b;
    if (call_fails("pool", why)) return why->code;
    assert_int_equal(dsdn_bundle_next(at, &at, at + bytes.len, &b, NULL), 0);
    assert_true(b.nonce < NONCES && bytes.len <= sizeof *t.pool);
    memcpy(t.pool[b.nonce], bytes.bytes, t.pool_len[b.nonce] = bytes.len);
    memset(id, 0xab, 32);
    called("nonce %d, %u events", (int)b.nonce, b.event_count);
    return DSDN_OK;
}

static void open_in_log(uint64_t limit, uint64_t cooldown_ms)
{
    struct dsdn_row_faucet *row = dsdn_faucet_edit(chain_state(&chain), 0);
    row->limit = limit;
    row->cooldown_ms = cooldown_ms;
}

/* A payment costs at most 100 for gas, 20 for the transfer and 3 for each of two rows. */
static int set_up(void **unused)
{
    reset_stubs();
    memset(&t, 0, sizeof t);
    chain_open(&chain, &(struct chain_options){.version = DSDN_PROTOCOL_NEWEST >> 32});
    chain_set(&chain, "transfer_fee", 20);
    chain_set(&chain, "row_fee", 3);
    chain_set(&chain, "gas_price_min", 1);
    c.seq.lines = noted_lines();
    c.seq.genesis = chain.log.genesis;
    c.seq.host.phase = HOST_LIVE;
    c.faucet = (struct faucet){.enabled = true,
                               .key = chain.keys[ALICE],
                               .limit = LIMIT,
                               .cooldown_ms = COOLDOWN_MS,
                               .pause_ms = 1000};
    (void)ADD_ROW(chain_state(&chain), dsdn, faucet, key_bytes(&chain, ALICE));
    open_in_log(LIMIT, COOLDOWN_MS);
    return 0;
}

static int tear_down(void **unused)
{
    chain_close(&chain);
    return 0;
}

static struct dsdn_request solved(int person, uint64_t amount, uint64_t time_ms)
{
    struct dsdn_request r = {.values = {{.given = true},
                                        {.given = true, .number = amount},
                                        {.given = true, .number = time_ms},
                                        {.given = true, .number = SOLUTION}}};
    struct evp h = evp_tagged("dsdn/faucet/1");
    memcpy(r.values[0].id, key_bytes(&chain, person), 32);
    evp_put(&h, c.seq.genesis.hash, 32);
    evp_put(&h, key_bytes(&chain, ALICE), 32);
    evp_put(&h, r.values[0].id, 32);
    evp_number(&h, c.faucet.cooldown_ms, 8);
    evp_number(&h, time_ms, 8);
    evp_end(&h, t.challenge);
    return r;
}

static const char *post(struct dsdn_request r)
{
    *calls = 0;
    faucet_pay(&c, &r);
    assert_int_equal(count_in(calls, "Cache-Control: no-store"), 1);
    return calls;
}

static const char *pay(int person, uint64_t amount)
{
    return post(solved(person, amount, T0));
}

static void the_challenge_is_as_documented(void **unused)
{
    struct dsdn_request r = solved(BOB, 0, T0);
    unix_ms = T0 + 5;
    faucet_challenge(&c, &r);
    assert_calls("Cache-Control: no-store 400 PARAMETER the amount must be more than 0");
    r.values[FAUCET_AMOUNT].given = false;
    faucet_challenge(&c, &r);
    assert_has(calls,
               "200 "
               "{'genesis':'%s','faucet':'%s','amount':'5000','cooldown_ms':'60000','time':'1000000','"
               "challenge':'%s','bits':20}",
               hex_of(c.seq.genesis.hash), hex_of(key_bytes(&chain, ALICE)), hex_of(t.challenge));
    assert_has(post(r), "nonce 1, 2 events Cache-Control: no-store 202");
    assert_has(calls, "'id':'abab");
}

static void the_balance_must_cover_pending_payments_and_all_fees(void **unused)
{
    t.balance = 1000 + 2000 + 3000 + 3 * 126;
    assert_has(pay(BOB, 1000), "nonce 1,");
    assert_has(pay(CAROL, 2000), "nonce 2,");
    assert_has(pay(DAVE, 3001), "409 FAUCET_EMPTY the faucet has only 0.00003000 tokens");
    assert_has(pay(DAVE, 3000), "nonce 3,");
    assert_has(pay(DAVE + 1, 1), "409 FAUCET_EMPTY");
    open_in_log(1, 1); /* the terms are not changed under pending payments */
    faucet_turn(&c);
    assert_int_equal(t.pool_len[4], 0);
}

static void what_the_log_would_reject_is_refused(void **unused)
{
    struct dsdn_request r = solved(BOB, 1, T0);
    memset(r.values[0].id, 0, 32);
    assert_has(post(r), "400 PARAMETER the address is not a public key");
    assert_has(pay(ALICE, 1), "400 PARAMETER that is the faucet");
    assert_has(pay(BOB, LIMIT + 1), "400 EXCEEDS_LIMIT");
    fail_call(1, DSDN_E_IO);
    assert_has(pay(BOB, 1), "503 FAUCET_BUSY the pool did not take");
    for (uint64_t i = 0; i < 9; i++) {
        open_in_log(LIMIT - 1 + i % 3, COOLDOWN_MS - 1 + i / 3);
        if (i != 4) assert_has(pay(BOB, 1), "503 FAUCET_BUSY the faucet is not open");
    }
    for (c.seq.host.phase = HOST_CATCHING_UP; c.seq.host.phase <= HOST_STALLED; c.seq.host.phase++) {
        t.halted = c.seq.host.phase == HOST_LIVE;
        assert_has(pay(BOB, 1), "503 FAUCET_BUSY this coordinator cannot publish");
    }
    c.faucet.enabled = false;
    assert_has(pay(BOB, 1), "404 NO_FAUCET");
}

static void an_address_waits_for_its_cooldown(void **unused)
{
    uint8_t grant[64];
    pay(BOB, 1);
    pay(CAROL, 1);
    assert_has(pay(BOB, 1), "Retry-After: 61 Cache-Control: no-store 429 COOLDOWN_ACTIVE");
    memcpy(grant, key_bytes(&chain, ALICE), 32);
    memcpy(grant + 32, key_bytes(&chain, DAVE), 32);
    ADD_ROW(chain_state(&chain), dsdn, faucet_grant, grant)->until_ms = unix_ms + 2500;
    assert_has(pay(DAVE, 1), "Retry-After: 3 ");
}

static void every_unused_nonce_of_the_window_may_be_pending(void **unused)
{
    pay(BOB, 1);
    struct dsdn_sys_row_nonce *used = ADD_ROW(chain_state(&chain), dsdn_sys, nonce, key_bytes(&chain, ALICE));
    used->highest = 64, used->window = 1;
    assert_has(pay(BOB, 1), "429");
    used->window |= UINT64_C(1) << 63;
    assert_has(pay(BOB, 1), "nonce 65,");
    for (size_t i = 66; i < 128; i++) memcpy(t.pool[i], t.pool[1], t.pool_len[i] = t.pool_len[1]);
    assert_has(pay(CAROL, 1), "nonce 128,");
    assert_has(pay(DAVE, 1), "503 FAUCET_BUSY the faucet has 64 pending");
    used->highest = 128, used->window = 1;
    assert_has(pay(CAROL, 1), "nonce 129,");
}

static void a_proof_lasts_an_hour_or_for_the_cooldown(void **unused)
{
    static const struct {
        int cooldown_ms, age_ms;
        bool valid;
    } cases[] = {{60000, -1, false},
                 {60000, 59999, true},
                 {60000, 60000, false},
                 {7200000, 3599999, true},
                 {7200000, 3600000, false}};
    for (int i = 0; i < 3; i++) {
        struct dsdn_request r = solved(BOB, 1, T0);
        r.values[FAUCET_TIME].given = i != 0;
        r.values[FAUCET_WORK].given = i != 1;
        r.values[FAUCET_WORK].number += i == 2;
        assert_has(post(r), "403 PROOF_INVALID");
    }
    dsdn_sys_head_edit(chain_state(&chain), 0)->time_ms = 9000000;
    for (size_t i = 0; i < COUNT(cases); i++) {
        t.pool_len[1] = 0;
        open_in_log(LIMIT, c.faucet.cooldown_ms = (uint64_t)cases[i].cooldown_ms);
        assert_has(post(solved(BOB, 1, (uint64_t)(9000000 - cases[i].age_ms))), "%s",
                   cases[i].valid ? " 202 " : "403 PROOF_EXPIRED");
    }
}

static bool opens_after(uint64_t ms)
{
    ticks_ms += ms;
    *calls = 0;
    faucet_turn(&c);
    return *calls;
}

static void it_is_opened_with_growing_pauses(void **unused)
{
    assert_false(opens_after(0));
    open_in_log(1, 1);
    t.halted = true;
    assert_false(opens_after(0));
    t.halted = false;
    assert_true(opens_after(0));
    assert_has(said, "at most 0.00005000 tokens for an address every 60 seconds");
    assert_int_equal(dsdn_load64(t.pool[1] + t.pool_len[1] - 8), COOLDOWN_MS);
    assert_int_equal(dsdn_load64(t.pool[1] + t.pool_len[1] - 16), LIMIT);
    assert_false(opens_after(1000)); /* it is pending */
    for (unsigned i = 0; i < 14; i++) {
        t.pool_len[1] = 0;
        assert_false(opens_after((i < 12 ? 1000u << i : 3600000) - 1));
        assert_true(opens_after(1));
    }
    open_in_log(LIMIT, COOLDOWN_MS);
    assert_has(pay(BOB, 1), "not open yet"); /* the pending event may change the terms */
}

static void a_failure_to_open_is_logged_once(void **unused)
{
    static const char *const causes[] = {"pool was made to fail", "no tokens to spend", "must upgrade to 7.0.0"};
    open_in_log(1, 1);
    for (size_t i = 0; i < COUNT(causes); i++) {
        c.faucet.warned = false;
        t.balance = i ? 126 : 127;
        if (i == 2) dsdn_sys_head_edit(chain_state(&chain), 0)->version = DSDN_PROTOCOL(6, 0, 0);
        for (int k = 0; k < 2; k++) {
            fail_call(1, DSDN_E_IO);
            assert_false(opens_after(1000));
        }
        assert_int_equal(count_in(said, causes[i]), 1);
    }
}

static void the_options_have_defaults(void **unused)
{
    struct path dir = scratch_make(), file = sub(&dir, "key");
    struct coordinator_options o = {.faucet_key = file.text};
    struct dsdn_sign_key key;
    c.seq.options = &o;
    c.faucet = (struct faucet){.enabled = false};
    assert_int_equal(faucet_open(&c, NULL), DSDN_E_USAGE);
    o.listen = "127.0.0.1:0";
    assert_true(faucet_open(&c, NULL) && !c.faucet.enabled);
    assert_int_equal(dsdn_key_file_make(file.text, &key, NULL), 0);
    assert_true(!faucet_open(&c, NULL) && c.faucet.enabled && c.faucet.pause_ms == 1000);
    assert_true(c.faucet.limit == 1000 * TOKEN && c.faucet.cooldown_ms == 86400000);
    o.faucet_limit = 5, o.faucet_cooldown_s = 6;
    assert_true(!faucet_open(&c, NULL) && c.faucet.limit == 5 && c.faucet.cooldown_ms == 6000);
    assert_int_equal(chmod(file.text, 0644), 0);
    assert_int_not_equal(faucet_open(&c, NULL), 0);
    c.seq.options = NULL;
    scratch_remove(&dir);
}

static void a_pending_opening_holds_payments_back(void **unused)
{
    open_in_log(1, 1);
    faucet_turn(&c);
    assert_has(calls, "nonce 1,");
    open_in_log(LIMIT, COOLDOWN_MS);
    assert_has(pay(BOB, 1), "503 FAUCET_BUSY the faucet is not open yet");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_challenge_is_as_documented),
        TEST(the_balance_must_cover_pending_payments_and_all_fees),
        TEST(what_the_log_would_reject_is_refused),
        TEST(an_address_waits_for_its_cooldown),
        TEST(every_unused_nonce_of_the_window_may_be_pending),
        TEST(a_proof_lasts_an_hour_or_for_the_cooldown),
        TEST(it_is_opened_with_growing_pauses),
        TEST(a_failure_to_open_is_logged_once),
        TEST(the_options_have_defaults),
        TEST(a_pending_opening_holds_payments_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
