/* The signer protocol (docs/formats/phantom-signer.md), with the real client and services on a pair of
 * sockets. */
#include "tests/phantom/sim/hub.h"
#include "tests/phantom/wallet_world.h"

#include "products/phantom/signer/client.h"
#include "products/phantom/signer/seat_service.h"
#include "products/phantom/signer/spending.h"
#include "products/phantom/signer/wallet_service.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#define DAY_MS UINT64_C(86400000)

static struct dsdn_io disk;
static bool disk_fails;
static struct dsdn_sign_key seat_key;
static const uint8_t attest_secret[32] = {9};
static struct phantom_seat_signer seat;
static struct phantom_seat_service service;
static struct phantom_signer_client client;
static struct phantom_wire far_end;
static struct dsdn_view shard_genesis;
static uint8_t signature[DSDN_VRF_PROOF_LEN];
static const uint8_t *const network = service.base.network;

static int quick_sync(void *self, int fd)
{
    (void)self, (void)fd;
    errno = EIO;
    return disk_fails ? -1 : 0;
}

static void connect_ends(void)
{
    int fds[2];
    phantom_wire_close(&client.wire);
    phantom_wire_close(&far_end);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    phantom_wire_adopt(&client.wire, fds[0]);
    phantom_wire_adopt(&far_end, fds[1]);
}

static void open_seat(const char *dir, const uint8_t genesis[32])
{
    seat_key = chain_seat(0);
    memcpy(seat.seat_key, seat_key.public_key, 32);
    assert_true(phantom_schnorr_public(attest_secret, seat.attest_key));
    service = (struct phantom_seat_service){.base = {.holder = "a seat", .methods = phantom_seat_methods},
                                            .seat = &seat_key,
                                            .attest_secret = attest_secret,
                                            .attest_key = seat.attest_key};
    memcpy(service.base.network, genesis, 32);
    OK(phantom_record_open(&service.record, &disk, dir, genesis, &error));
    connect_ends();
}

static void respond(struct phantom_signer_service *to, struct dsdn_view request)
{
    struct dsdn_text response;
    dsdn_text_init(&response, PHANTOM_SIGNER_LINE_MAX, 0);
    phantom_signer_answer(to, request, -1, &response);
    assert_int_equal(phantom_wire_send(&far_end, &response, 0), 0);
    dsdn_text_free(&response);
}

static void ask(const struct phantom_statement *s)
{
    struct dsdn_view request;
    OK(phantom_signer_ask(&client, s, shard_genesis, &error));
    assert_int_equal(phantom_wire_receive(&far_end, 0, &request), 0);
    respond(&service.base, request);
}

static int signed_by_seat(struct phantom_statement s)
{
    ask(&s);
    return phantom_signer_collect(&client, &s, &seat, true, signature, &error);
}

/* Statements of one kind and number differ if their contents do. */
static struct phantom_statement statement(enum phantom_sign_kind kind, uint32_t epoch, uint64_t number,
                                          uint8_t contents)
{
    struct phantom_vertex v = {
        .epoch = epoch, .number = number, .parent_cnt = number != 0, .root = {contents}};
    struct phantom_enrolment e = {.bond_key = {contents}, .address = "seat.example"};
    struct phantom_statement tls = {.kind = kind, .len = 130, .data[129] = contents};
    memcpy(v.genesis, network, 32);
    memcpy(v.seat, seat.seat_key, 32);
    memcpy(e.seat, seat.seat_key, 32);
    memcpy(e.attest_key, seat.attest_key, 32);
    snprintf((char *)tls.data, sizeof tls.data, "%64sTLS 1.3, client CertificateVerify", "");
    switch (kind) {
    case PHANTOM_SIGN_VERTEX: return phantom_vertex_statement(&v);
    case PHANTOM_SIGN_BATCH:
    case PHANTOM_SIGN_LINK: return phantom_vote_statement(kind, network, epoch, number, v.root);
    case PHANTOM_SIGN_ATTESTATION:
        return phantom_attest_statement(
            network,
            &(struct phantom_row_attested_link){.shard = {63}, .sequence = number, .data_root = {contents}});
    case PHANTOM_SIGN_ENROLMENT: return phantom_enrolment_statement(network, &e);
    case PHANTOM_SIGN_TLS: return tls;
    default: return phantom_seed_statement(kind, network, v.root);
    }
}

static void test_both_ends_check_every_kind_of_statement(void **state)
{
    (void)state;
    open_seat(alice.dir, (uint8_t[32]){1});
    for (enum phantom_sign_kind kind = 0; kind < PHANTOM_SIGN_KIND_CNT; kind++) {
        struct phantom_statement good = statement(kind, 1, 5, 1), other = statement(kind, 1, 5, 2),
                                 bad = good;
        OK(signed_by_seat(good));
        bad.len++;
        FAILS(signed_by_seat(bad), DSDN_E_MALFORMED, "not a statement");
        bad.len = 32;
        FAILS(signed_by_seat(bad), DSDN_E_MALFORMED, "not a statement");
        bad = good;
        bad.data[0] ^= 1;
        FAILS(signed_by_seat(bad), kind == PHANTOM_SIGN_TLS ? DSDN_E_MALFORMED : DSDN_E_WRONG_GENESIS,
              "refused");
        ask(&good);
        FAILS(phantom_signer_collect(&client, &other, &seat, true, signature, &error), DSDN_E_SIGNATURE,
              "does not verify");
        connect_ends();
        FAILS(phantom_signer_collect(&client, &good, &seat, true, signature, &error), DSDN_E_AGAIN,
              "did not respond");
        assert_false(client.wire.open);
        connect_ends();
    }
    phantom_record_close(&service.record);
}

static void test_a_place_is_signed_once_also_after_a_restart(void **state)
{
    (void)state;
    struct phantom_record second;
    open_seat(alice.dir, (uint8_t[32]){1});
    assert_int_equal(phantom_record_open(&second, &disk, alice.dir, network, &error), DSDN_E_LOCKED);
    for (enum phantom_sign_kind kind = 0; kind <= PHANTOM_SIGN_ATTESTATION; kind++) {
        OK(signed_by_seat(statement(kind, 1, 5, 1)));
        OK(signed_by_seat(statement(kind, 1, 255, 1)));
        phantom_record_close(&service.record);
        FAILS(phantom_record_open(&second, &disk, alice.dir, (uint8_t[32]){2}, &error), DSDN_E_WRONG_GENESIS,
              "another network");
        open_seat(alice.dir, (uint8_t[32]){1});
        FAILS(signed_by_seat(statement(kind, 1, 5, 2)), DSDN_E_EQUIVOCATION, "conflicts");
        OK(signed_by_seat(statement(kind, 1, 5, 1)));
        OK(signed_by_seat(statement(kind, 1, 256, 1)));
        FAILS(signed_by_seat(statement(kind, 1, 5, 2)), DSDN_E_EQUIVOCATION, "conflicts");
    }
    OK(signed_by_seat(statement(PHANTOM_SIGN_VERTEX, 2, 5, 2)));
    OK(signed_by_seat(statement(PHANTOM_SIGN_LINK, 2, 251, 1)));
    OK(signed_by_seat(statement(PHANTOM_SIGN_LINK, 1, 0, 1)));
    disk_fails = true;
    for (int attempt = 0; attempt < 2; attempt++)
        FAILS(signed_by_seat(statement(PHANTOM_SIGN_VERTEX, 2, 6, 1)), DSDN_E_IO, "refused");
    disk_fails = false;
    assert_int_equal(pwrite(service.record.fd, "x", 1, 3), 1);
    phantom_record_close(&service.record);
    FAILS(phantom_record_open(&second, &disk, alice.dir, network, &error), DSDN_E_IO, "damaged");
}

static void test_a_shard_must_name_the_signers_hub(void **state)
{
    (void)state;
    open_seat(alice.dir, (uint8_t[32]){1});
    OK(signed_by_seat(statement(PHANTOM_SIGN_BATCH, 1, 5, 7)));
    for (uint8_t named = 1; named <= 2; named++) {
        struct dsdn_genesis genesis;
        struct phantom_row_profile profile = chain_profile();
        profile.shards = 2, profile.shard = 1, profile.hub[0] = named;
        OK(phantom_genesis_make(&genesis, &profile, seat.seat_key, 1, &error));
        struct phantom_statement s = phantom_vote_statement(PHANTOM_SIGN_BATCH, genesis.hash, 1, 5, network);
        shard_genesis = (struct dsdn_view){genesis.bytes, genesis.len};
        assert_int_equal(signed_by_seat(s), named == 1 ? 0 : DSDN_E_WRONG_GENESIS);
        s.data[0] ^= 1;
        assert_int_equal(signed_by_seat(s), DSDN_E_WRONG_GENESIS);
        shard_genesis = (struct dsdn_view){0};
        dsdn_genesis_free(&genesis);
    }
    phantom_record_close(&service.record);
}

static uint32_t lost_pct, lost_cnt;

/* The signer signs everything, and the seat must never make it refuse.  Some responses are lost. */
static bool sign_and_lose(void *sim, const struct phantom_statement *s, uint8_t *out)
{
    OK(signed_by_seat(*s));
    bool lost = sim_below(sim, 100) < lost_pct;
    lost_cnt += lost;
    if (!lost) memcpy(out, signature, DSDN_SIGNATURE_LEN);
    return !lost;
}

static void test_a_seat_survives_lost_responses_and_crashes(void **state)
{
    (void)state;
    enum { ROUNDS = 24 };
    const struct phantom_row_profile profile = chain_profile();
    struct sim *sim = sim_new(1);
    struct sim_shard *shard = hub_new(sim, &profile, 2, 0);
    struct sim_node *node = shard->nodes[0];
    open_seat(alice.dir, shard->genesis.hash);
    seat.self = sim, seat.sign = sign_and_lose;
    node->options.signer = &seat;
    sim_start(shard->nodes[1]);
    for (uint32_t round = 0; round < ROUNDS; round++) {
        memset(node->key.secret, (int)round, sizeof node->key.secret);
        sim_start(node);
        OK(hub_submit(shard->nodes[1], round, 0));
        lost_pct = 30;
        sim_run(sim, 1000);
        sim_kill(node);
    }
    sim_start(node);
    lost_pct = 100;
    sim_run(sim, 3000);
    uint64_t stalled_at = shard->log_len;
    sim_run(sim, 2000);
    assert_int_equal(shard->log_len, stalled_at);
    lost_pct = 30;
    sim_run(sim, 20000);
    uint32_t least, most;
    hub_count(shard, ROUNDS, &least, &most);
    assert_true(least >= 1 && shard->log_len > stalled_at + 10 && lost_cnt > ROUNDS);
    dsdn_engine_free(sim_replay(shard, shard->log_len, true));
    sim_free(sim);
    phantom_record_close(&service.record);
}

/* Alice pays Bob out of 10 PC, with a fee of 1 PC. */
static struct phantom_draft paying(uint64_t amount)
{
    struct phantom_draft draft = payment(address_of(&bob, PHANTOM_CHAIN_RECEIVE), amount);
    draft.inputs[draft.input_cnt++] = give(address_of(&alice, PHANTOM_CHAIN_RECEIVE), 10 * PC);
    draft.outputs[draft.output_cnt++] = (struct phantom_draft_output){
        .value = 9 * PC - amount, .address = address_of(&alice, PHANTOM_CHAIN_CHANGE)};
    phantom_draft_sort(&draft);
    phantom_book_annotate(&alice.book, &draft);
    return draft;
}

/* The client waits for its response, so that is made first, for the draft `seen`. */
static int signed_by(struct phantom_signer_service *signer, const struct phantom_draft *seen,
                     struct phantom_draft *draft)
{
    struct dsdn_text request;
    dsdn_text_init(&request, PHANTOM_SIGNER_LINE_MAX, 0);
    dsdn_text_format(&request, "{\"version\":1,\"method\":\"sign_draft\",\"draft\":");
    phantom_draft_to_json(seen, &request);
    dsdn_text_format(&request, "}");
    connect_ends();
    respond(signer, (struct dsdn_view){(const uint8_t *)request.bytes, request.len});
    dsdn_text_free(&request);
    return phantom_signer_sign_draft(&client, draft, shard_genesis, &error);
}

static bool decline(const char *description, int fd)
{
    (void)fd;
    assert_non_null(strstr(description, "Pays       2 PC"));
    return false;
}

static void test_a_payment_passes_every_limit_and_check(void **state)
{
    (void)state;
    struct phantom_draft draft = paying(2 * PC), other = paying(PC);
    struct phantom_wallet_service s = {.base.methods = phantom_wallet_methods,
                                       .signer = {&alice.keys, &disk, alice.dir},
                                       .max_fee = PC - 1,
                                       .max_amount = 3 * PC - 1,
                                       .daily_limit = 3 * PC - 1,
                                       .confirm = decline};
    open_seat(alice.dir, draft.genesis);
    FAILS(signed_by(&service.base, &draft, &draft), DSDN_E_FORMAT, "signer of a seat");
    phantom_record_close(&service.record);
    FAILS(signed_by(&s.base, &draft, &draft), DSDN_E_WRONG_GENESIS, "another network");
    memcpy(s.base.network, draft.genesis, 32);
    FAILS(signed_by(&s.base, &draft, &draft), DSDN_E_USAGE, "--max-fee");
    s.max_fee++;
    FAILS(signed_by(&s.base, &draft, &draft), DSDN_E_USAGE, "--max-amount");
    s.max_amount++;
    FAILS(signed_by(&s.base, &draft, &draft), DSDN_E_USAGE, "--daily-limit");
    s.daily_limit++;
    FAILS(signed_by(&s.base, &draft, &draft), DSDN_E_USAGE, "not confirmed");
    s.confirm = NULL;
    disk_fails = true;
    FAILS(signed_by(&s.base, &draft, &draft), DSDN_E_IO, "refused");
    disk_fails = false;
    FAILS(signed_by(&s.base, &draft, &other), DSDN_E_SIGNATURE, "different transactions");
    assert_int_equal(draft.signature_cnt + other.signature_cnt, 0);
    OK(signed_by(&s.base, &draft, &draft));
    assert_non_null(phantom_draft_signature(&draft, draft.inputs[0].lock));
    FAILS(signed_by(&s.base, &other, &other), DSDN_E_USAGE, "only 0 PC are left");
}

static void test_a_caller_cannot_lower_the_cost(void **state)
{
    (void)state;
    struct phantom_draft draft = paying(2 * PC);
    phantom_draft_add_path(&draft, draft.outputs[0].address.lock,
                           &(struct phantom_path){.chain = PHANTOM_CHAIN_CHANGE});
    assert_int_equal(phantom_draft_cost(&draft, &alice.keys, 0), 3 * PC);
    draft.inputs[draft.input_cnt++] = (struct phantom_coin){.value = 5 * PC}; /* without a path */
    assert_int_equal(phantom_draft_cost(&draft, &alice.keys, 0), 8 * PC);
    OK(phantom_policy_parse(&draft.policy, bob.key, strlen(bob.key), &error));
    memcpy(draft.outputs[0].address.lock, draft.policy.lock, 32);
    assert_int_equal(phantom_draft_cost(&draft, &alice.keys, 0), 8 * PC);
    memcpy(draft.inputs[1].lock, draft.policy.lock, 32);
    assert_int_equal(phantom_draft_cost(&draft, &alice.keys, 0), 6 * PC);
    draft.type = PHANTOM_TYPE_bond_unlocked;
    assert_int_equal(phantom_draft_cost(&draft, &alice.keys, 100), 100);
    draft.outputs[0] = draft.outputs[1];
    assert_int_equal(phantom_draft_cost(&draft, &alice.keys, 100), 0);
}

static void test_the_daily_limit_covers_any_24_hours(void **state)
{
    (void)state;
    static const struct {
        struct phantom_charge charge;
        int result;
    } steps[] = {{{DAY_MS, 6, {1}}, 0},
                 {{DAY_MS + 9, 4, {2}}, 0},
                 {{0, 1, {3}}, DSDN_E_USAGE},
                 {{2 * DAY_MS - 1, 1, {3}}, DSDN_E_USAGE},
                 {{2 * DAY_MS, 7, {3}}, DSDN_E_USAGE},
                 {{2 * DAY_MS, 6, {3}}, 0}};
    OK(phantom_spending_charge(&disk, alice.dir, &(struct phantom_charge){DAY_MS, 10, {9}}, 10, false,
                               &error));
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
        assert_int_equal(phantom_spending_charge(&disk, alice.dir, &steps[i].charge, 10, true, &error),
                         steps[i].result);
}

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(test_both_ends_check_every_kind_of_statement),
                                       TEST(test_a_place_is_signed_once_also_after_a_restart),
                                       TEST(test_a_shard_must_name_the_signers_hub),
                                       TEST(test_a_seat_survives_lost_responses_and_crashes),
                                       TEST(test_a_payment_passes_every_limit_and_check),
                                       TEST(test_a_caller_cannot_lower_the_cost),
                                       TEST(test_the_daily_limit_covers_any_24_hours)};
    disk = dsdn_io_system;
    disk.fsync = quick_sync;
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}
