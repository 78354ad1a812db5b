/* The life of an optimistic receipt: signed by one key, challenged within its window, upgraded, and paid
 * once. */
#include "tests/support/game_util.h"

#include "sinks/committee/optimistic.h"

enum { SEQUENCER = 200, MEMBER = 11 };

static struct dsdn_optimistic receipt;
static struct run run;
static int node;

static int issue(int signer, const uint8_t id[32], struct dsdn_optimistic *out)
{
    struct dsdn_sign_key signing = key_of((uint8_t)signer);
    return dsdn_optimistic_issue(chain_state(&chain), id, &signing, out, NULL);
}

static int check(const struct dsdn_optimistic *o)
{
    struct dsdn_optimistic_status status;
    return dsdn_optimistic_check(chain_state(&chain), o, &status, NULL);
}

static struct dsdn_optimistic_status status(void)
{
    struct dsdn_optimistic_status now;
    assert_int_equal(dsdn_optimistic_check(chain_state(&chain), &receipt, &now, NULL), 0);
    return now;
}

static uint32_t row(void)
{
    return dsdn_receipt_find(chain_state(&chain), receipt.receipt);
}

static dsdn_outcome challenge(void)
{
    struct dsdn_ev_challenge_opened e = {.challenge = key, .workload = key, .kind = 1, .bond = {0, BOND * TOKEN}};
    return chain_event(&chain, DAVE, dsdn_EVENT_challenge_opened, &e);
}

/* A node has billed CAROL's workload, and the log has no signature for it. */
static int begin(void **unused)
{
    struct said said;
    (void)unused;
    rent_version = 5;
    run = run_new(3);
    open_game();
    chain_set(&chain, "clock_step_ms", 1ll << 40);
    node = order_by(&run, DSDN_WORK_WASM, 0);
    said_true(&said, &run);
    said_finish(&said, &run);
    gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &said.e));
    assert_int_equal(issue(SEQUENCER, key, &receipt), DSDN_E_NOT_FOUND);
    struct dsdn_ev_usage_proof_submitted usage = {
        .workload = key, .period_start = work()->assigned_ms, .period_end = work()->done_ms, .cycles = execution()->instructions};
    gives(OK, chain_event(&chain, node, dsdn_EVENT_usage_proof_submitted, &usage));
    return issue(SEQUENCER, key, &receipt);
}

static int end(void **unused)
{
    (void)unused;
    chain_close(&chain);
    machine_free(run.m);
    return 0;
}

static void an_upgrade_pays_once(void **unused)
{
    struct dsdn_optimistic copy;
    (void)unused;
    assert_int_equal(status().stage, DSDN_OPTIMISTIC_PENDING);
    assert_true(receipt.reward && receipt.challenge_until_ms >= chain.time_ms + 3600000);
    assert_int_equal(issue(SEQUENCER, receipt.receipt, &copy), 0);
    assert_memory_equal(copy.signature, receipt.signature, 64);
    gives(NO(RECEIPT_UNSIGNED), receipt_claim(&chain, node, row(), NULL));

    receipt_sign(&chain, row());
    assert_int_equal(status().stage, DSDN_OPTIMISTIC_UPGRADED);
    gives(OK, receipt_claim(&chain, node, row(), NULL));
    chain_at(&chain, receipt.challenge_until_ms - 1);
    assert_int_equal(dsdn_earned(chain_state(&chain), receipt.node), 0);
    chain_at(&chain, receipt.challenge_until_ms + 1);
    gives(NO(RESULT_FINAL), challenge());
    assert_true(status().stage == DSDN_OPTIMISTIC_PAID && !status().challenge_until_ms);
    gives(NO(RECEIPT_CLAIMED), receipt_claim(&chain, node, row(), NULL));
    assert_int_equal(dsdn_earned(chain_state(&chain), receipt.node), receipt.reward * 7 / 10);
}

static void a_challenge_in_the_window_voids_it(void **unused)
{
    (void)unused;
    uint64_t balance = chain_balance(&chain, CAROL);
    chain_at(&chain, receipt.challenge_until_ms - 1);
    assert_false(status().challenged);
    gives(OK, challenge());
    assert_true(status().challenged);
    chain_at(&chain, chain.time_ms + 10 * TURN_MS); /* the node does not defend its result */
    assert_int_equal(check(&receipt), DSDN_E_INCOMPLETE);
    assert_int_equal(chain_balance(&chain, CAROL), balance + receipt.reward);
    assert_int_equal(dsdn_earned(chain_state(&chain), receipt.node), 0);
}

static void only_coordinators_count(void **unused)
{
    struct dsdn_state *s = chain_state(&chain);
    struct dsdn_optimistic other;
    const uint8_t seat[10] = {0};
    (void)unused;
    assert_int_equal(issue(MEMBER, key, &other), DSDN_E_AUTHORITY);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_committee_member], 1, NULL), 0);
    memcpy(dsdn_sys_committee_member_edit(s, dsdn_sys_committee_member_insert(s, seat))->coordinator_id, key_bytes(&chain, MEMBER), 32);
    dsdn_state_settle(s);
    assert_int_equal(issue(MEMBER, key, &other), 0);
    assert_int_equal(check(&other), 0);
    dsdn_sys_committee_member_erase(s, dsdn_sys_committee_member_find(s, seat));
    dsdn_state_settle(s);
    assert_int_equal(check(&other), DSDN_E_AUTHORITY);
}

static void a_false_statement_is_found(void **unused)
{
    struct dsdn_optimistic lie;
    (void)unused;
#define REFUSED(code, change) (lie = receipt, lie.change, assert_int_equal(check(&lie), code))
    REFUSED(DSDN_E_WRONG_GENESIS, genesis[0] ^= 1);
    REFUSED(DSDN_E_AUTHORITY, epoch++);
    REFUSED(DSDN_E_INCOMPLETE, receipt[0] ^= 1);
    REFUSED(DSDN_E_PROOF, workload[0] ^= 1);
    REFUSED(DSDN_E_PROOF, node[0] ^= 1);
    REFUSED(DSDN_E_PROOF, payer[0] ^= 1);
    REFUSED(DSDN_E_PROOF, commitment[0] ^= 1);
    REFUSED(DSDN_E_PROOF, reward++);
    REFUSED(DSDN_E_PROOF, made_ms++);
    REFUSED(DSDN_E_PROOF, reward--);
    REFUSED(DSDN_E_PROOF, made_ms--);
}

static int write_and_read(const struct dsdn_optimistic *o, const char *extra)
{
    struct dsdn_optimistic read;
    struct dsdn_text t;
    dsdn_text_init(&t, DSDN_OPTIMISTIC_TEXT_MAX, 2);
    dsdn_text_open(&t, '{');
    dsdn_optimistic_write(o, &t);
    if (extra) dsdn_text_member_string(&t, extra, "paid");
    dsdn_text_close(&t, '}');
    int rc = dsdn_optimistic_read((struct dsdn_view){(const uint8_t *)t.bytes, t.len}, &read, NULL);
    dsdn_text_free(&t);
    if (!rc) assert_memory_equal(&read, o, sizeof read);
    return rc;
}

static void the_signature_covers_every_field(void **unused)
{
    uint8_t digest[32];
    (void)unused;
    assert_int_equal(write_and_read(&receipt, NULL), 0);
    assert_int_equal(write_and_read(&receipt, "stage"), DSDN_E_MALFORMED);
    for (size_t i = 0; i < sizeof receipt; i += 8) {
        struct dsdn_optimistic changed = receipt;
        ((uint8_t *)&changed)[i] ^= 1;
        assert_int_equal(write_and_read(&changed, NULL), DSDN_E_SIGNATURE);
    }
    /* On a little-endian machine the struct begins with the 256 bytes that the manual describes. */
    dsdn_tagged("dsdn/optimistic/1", &receipt, 256, digest);
    assert_true(dsdn_verify(NULL, receipt.coordinator, digest, receipt.signature));
}

static void a_text_needs_each_member_and_a_bounded_length(void **state)
{
    (void)state;
    static const char *const damaged[] = {"format", "dsdn-optimistic", "payer", "reward", "signature"};
    struct dsdn_optimistic read;
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 20, 0);
    dsdn_text_open(&t, '{');
    dsdn_optimistic_write(&receipt, &t);
    dsdn_text_close(&t, '}');
    while (t.len <= DSDN_OPTIMISTIC_TEXT_MAX) dsdn_text_put(&t, " ", 1);
    struct dsdn_view text = {(const uint8_t *)t.bytes, t.len};
    assert_int_equal(dsdn_optimistic_read(text, &read, NULL), DSDN_E_MALFORMED);
    text.len--;
    for (size_t i = 0; i < sizeof damaged / sizeof *damaged; i++) {
        char *at = strstr(t.bytes, damaged[i]);
        assert_int_equal(dsdn_optimistic_read(text, &read, NULL), DSDN_OK);
        *at ^= 1;
        assert_int_equal(dsdn_optimistic_read(text, &read, NULL), DSDN_E_MALFORMED);
        *at ^= 1;
    }
    dsdn_text_free(&t);
}

static void the_status_follows_the_row_and_the_epoch(void **state)
{
    (void)state;
    struct dsdn_row_receipt *r = dsdn_receipt_edit(chain_state(&chain), row());
    memcpy(r->signers, (uint8_t[]){7, 1, 1}, 3);
    r->signers_len = 2;
    assert_int_equal(status().signers, 4);
    r->kind = DSDN_RECEIPT_STORAGE;
    assert_int_equal(check(&receipt), DSDN_E_INCOMPLETE);
    dsdn_sys_head_edit(chain_state(&chain), 0)->authority_epoch++;
    assert_int_equal(check(&receipt), DSDN_E_AUTHORITY);
}

static void a_receipt_has_the_current_epoch_and_shows_a_vote_as_a_challenge(void **state)
{
    (void)state;
    dsdn_sys_head_edit(chain_state(&chain), 0)->authority_epoch = 7;
    assert_int_equal(issue(SEQUENCER, key, &receipt), 0);
    assert_int_equal(receipt.epoch, 7);
    assert_int_equal(status().challenge_until_ms, receipt.challenge_until_ms);
    assert_int_equal(dsdn_table_reserve(&chain_state(&chain)->tables[dsdn_TABLE_task_dispute], 1, NULL), 0);
    const uint32_t row = dsdn_task_dispute_insert(chain_state(&chain), receipt.workload);
    assert_true(status().challenged);
    dsdn_task_dispute_erase(chain_state(&chain), row);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(an_upgrade_pays_once),
        TEST(a_challenge_in_the_window_voids_it),
        TEST(only_coordinators_count),
        TEST(a_false_statement_is_found),
        TEST(the_signature_covers_every_field),
        TEST(a_text_needs_each_member_and_a_bounded_length),
        TEST(the_status_follows_the_row_and_the_epoch),
        TEST(a_receipt_has_the_current_epoch_and_shows_a_vote_as_a_challenge),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
