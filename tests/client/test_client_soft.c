/* link: dsdn_wallet --wrap=soft_at --wrap=soft_counters --wrap=client_peers_open --wrap=client_peers_close
 --wrap=client_peers_sleep --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply
 --wrap=follower_open --wrap=follower_close --wrap=follower_catch_up --wrap=follower_turn
 --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync --wrap=dsdn_follow_store
 --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end */
/* Soft confirmation in the client (client/soft.h), with peers that promise what the coordinator holds. */
#include "tests/support/client_rig.h"

#include "adapters/p2p/soft.h"
#include "client/wallet/wallet.h"

#include <glob.h>

static struct soft_counters counters; /* `confirmed` batches, of two transactions each, are soft */
static struct printed printed;

INSTEAD(const struct soft_batch *, soft_at, (const struct soft *s, uint32_t index))
{
    static struct soft_batch batch;
    static uint8_t body[2048];
    (void)s;
    batch = (struct soft_batch){.sequence = 40 + index, .hash = {(uint8_t)(7 + index)}, .body = {body, 0}};
    for (uint32_t i = 2 * index; i < rig.held_cnt && batch.transactions < 2; i++, batch.transactions++) {
        memcpy(body + batch.body.len, rig.held[i].bytes, rig.held[i].len);
        batch.body.len += rig.held[i].len;
    }
    return index < counters.confirmed ? &batch : NULL;
}

INSTEAD(const struct soft_counters *, soft_counters, (const struct soft *s))
{
    (void)s;
    return &counters;
}

INSTEAD(int, client_peers_open, (struct client_peers * p, struct follower_options *follower, ERROR))
{
    static struct p2p p2p;
    (void)follower, (void)why;
    p->p2p = &p2p;
    return DSDN_OK;
}

INSTEAD(void, client_peers_close, (struct client_peers * p))
{
    p->p2p = NULL;
}

INSTEAD(void, client_peers_sleep, (const struct client_peers *p, uint32_t wait_ms))
{
    (void)p;
    rig.ticks += wait_ms;
}

static void become(int person)
{
    rig_become(person);
    rig.client->soft.suffices = true;
}

static int set_up(void **unused)
{
    (void)unused;
    rig_begin();
    rent_open(&chain, (struct chain_options){.version = NEWEST_MAJOR});
    rig.stalled = true;
    counters.confirmed = 9;
    become(BOB);
    return 0;
}

static int tear_down(void **unused)
{
    printed_free(&printed);
    return rig_end(unused);
}

static int pay(uint64_t units)
{
    return dsdn_transfer_tokens(rig.client, rig_key(DAVE), units, NULL, no_error());
}

static int send_again(uint32_t held)
{
    return dsdn_submit_signed(rig.client, rig.held[held].bytes, rig.held[held].len, NULL, no_error());
}

static void a_promise_ends_the_wait_and_reserves_the_nonce(void **unused)
{
    (void)unused;
    for (uint32_t i = 0; i < 3; i++) {
        succeeds(pay(1));
        const struct transaction_promise *p = &rig.client->soft.promise;
        assert_true(p->held && p->sequence == 40 + i / 2 && p->hash[0] == 7 + i / 2 &&
                    held_bundle(i).nonce == 1 + i);
    }
    succeeds(send_again(0));
    assert_int_equal(client_soft_nonce(rig.client), 3);
    become(CAROL);
    succeeds(send_again(2));
    assert_int_equal(client_soft_nonce(rig.client), 0);

    rig.client->soft.suffices = false;
    fails(INCOMPLETE, "may still happen", pay(1));
    rig.client->soft.suffices = true;
    counters.confirmed = 2; /* they have another transaction with that nonce */
    fails(INCOMPLETE, "may still happen", pay(2));
    rig.response = SUBMISSION_REFUSED;
    fails(AUTHORITY, "says no", send_again(0));
}

static int show(const char *id)
{
    succeeds(agent_begin(rig.client, AGENT_READS, no_error()));
    return agent_end(
        rig.client, printed_close(&printed, wallet_show(rig.client, id, printed_open(&printed), no_error())));
}

static void a_promise_arrives(void)
{
    counters.confirmed = 1;
}

static void the_wallet_shows_a_promised_transaction_as_pending(void **unused)
{
    struct wallet_order order;
    struct preview preview;
    char id[65];
    (void)unused;
    succeeds(pay(1));
    succeeds(wallet_read(&(struct wallet_request){PREVIEW_PAY, hex_of(rig_key(DAVE), 64), .value = "1"},
                         &order, no_error()));
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    const struct wallet_dialogue d = {.report = *printed_open(&printed)};
    succeeds(agent_end(rig.client,
                       printed_close(&printed, wallet_send(rig.client, &order, &d, &preview, no_error()))));
    assert_has(printed.json.bytes, "\"status\":\"pending\"");
    assert_int_equal(sscanf(rig.notices, "signed transaction %64s", id), 1);
    succeeds(show(id));
    assert_has(printed.text, "batch 40");

    become(CAROL);
    counters.confirmed = 0;
    const uint64_t begun = rig.ticks;
    fails(NOT_FOUND, "not in the log", show(id));
    assert_int_equal(rig.ticks - begun, 2000);
    rig.on_turn = a_promise_arrives;
    succeeds(show(id));
    assert_true(strstr(printed.text, "batch 40") && strstr(printed.text, id) && rig.ticks - begun == 2100);
    rig.stalled = false;
    counters.confirmed = 0;
    succeeds(show(id));
    assert_has(printed.text, "applied in batch 0");
    const uint64_t applied_at = rig.ticks;
    assert_true(!show(id) && rig.ticks == applied_at);
}

static void a_nonce_that_cannot_be_recorded_is_a_warning(void **unused)
{
    (void)unused;
    glob_t found;
    succeeds(pay(1));
    assert_int_equal(glob(sub(&rig.home, "nonce.*").text, 0, NULL, &found), 0);
    assert_true(!truncate(*found.gl_pathv, 7) && !client_soft_nonce(rig.client));
    assert_false(unlink(*found.gl_pathv) || mkdir(*found.gl_pathv, 0700));
    globfree(&found);
    succeeds(send_again(0));
    assert_has(rig.notices, "[warning] send nothing more");
    fails(USAGE, "has not joined", client_soft_allow(rig.client, no_error()));
    assert_false(rig.client->soft.suffices);
    rig.client->peers.peering.joined = true;
    assert_true(!client_soft_allow(rig.client, NULL) && rig.client->soft.suffices);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_promise_ends_the_wait_and_reserves_the_nonce),
        TEST(the_wallet_shows_a_promised_transaction_as_pending),
        TEST(a_nonce_that_cannot_be_recorded_is_a_warning),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
