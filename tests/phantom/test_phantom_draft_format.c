/* The exact forms of a draft and of a stored nonce (docs/formats/phantom-wallet.md). */
#include "tests/phantom/wallet_world.h"

#include "products/phantom/wallet/fields.h"
#include "products/phantom/wallet/nonces.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

static void assert_written_as(const struct phantom_draft *draft, char *expected)
{
    struct dsdn_text t;
    for (char *quote = expected; (quote = strchr(quote, '\''));) *quote = '"';
    dsdn_text_init(&t, PHANTOM_DRAFT_MAX, 0);
    phantom_draft_write(draft, &t);
    assert_string_equal(strstr(t.bytes, "\"shard\""), expected);
    dsdn_text_free(&t);
}

static void every_field_of_a_bond_is_written_and_read(void **state)
{
    (void)state;
    struct phantom_draft d = {
        .type = PHANTOM_TYPE_bond_locked,
        .genesis[31] = 1,
        .not_before = UINT64_MAX,
        .amount = 2,
        .input_cnt = 1,
        .inputs = {{.id[31] = 3, .index = UINT32_MAX, .value = 4, .lock[31] = 5, .datum = {32, {[31] = 6}}}},
        .enrolment = {.seat[31] = 1,
                      .bond_key[31] = 2,
                      .attest_key[31] = 3,
                      .payout_key[31] = 4,
                      .operator_key[31] = 5,
                      .address = "a",
                      .seat_signature[63] = 6,
                      .operator_signature[63] = 7}};
    char text[2048];
    phantom_draft_add_path(&d, d.inputs[0].lock,
                           &(struct phantom_path){.chain = PHANTOM_CHAIN_SILENT, .index = 8, .tweak[31] = 9});
    (void)snprintf(
        text, sizeof text,
        "'shard':0,'genesis':'%064d','not_before':'18446744073709551615',"
        "'bond':{'seat':'%064d','bond_key':'%064d','attest_key':'%064d','payout_key':'%064d',"
        "'operator_key':'%064d','address':'a','amount':'2',"
        "'seat_signature':'%0128d','operator_signature':'%0128d'},"
        "'inputs':[{'id':'%064d','index':4294967295,'value':'4','kind':0,'lock':'%064d',"
        "'datum':'%064d'}],'paths':[{'key':'%064d','chain':'silent','index':8,'tweak':'%064d'}]}\n",
        1, 1, 2, 3, 4, 5, 6, 7, 3, 5, 6, 5, 9);
    transmit(&d);
    assert_written_as(&d, text);

    struct dsdn_text t;
    d.enrolment.address[0] = ' ';
    d.enrolment.operator_signature[63] = 0;
    dsdn_text_init(&t, PHANTOM_DRAFT_MAX, 0);
    phantom_draft_write(&d, &t);
    assert_null(strstr(t.bytes, "operator_signature"));
    FAILS(phantom_draft_read(&d, t.bytes, t.len, &error), DSDN_E_MALFORMED, "printable ASCII");
    dsdn_text_free(&t);
}

static void a_datum_has_at_most_32_bytes(void **state)
{
    (void)state;
    struct phantom_fields f = {"x", &error, 0};
    struct phantom_datum datum;
    json_t *object = json_pack("{so}", "datum", json_sprintf("%066d", 0));
    phantom_field_datum(&f, object, &datum);
    assert_int_equal(f.rc, DSDN_E_MALFORMED);
    json_decref(object);
}

static void the_event_has_the_whole_output(void **state)
{
    (void)state;
    const struct phantom_address to = {.shard = 3, .kind = PHANTOM_LOCK_PREDICATE, .lock[31] = 4};
    struct phantom_coin coin = give(address_of(&alice, PHANTOM_CHAIN_RECEIVE), 5 * PC);
    struct phantom_draft d = payment(to, PC);
    struct phantom_ev_bond_unlocked e;
    struct phantom_tx tx;
    d.outputs[0].datum = (struct phantom_datum){2, {5, 6}};
    coin.datum = (struct phantom_datum){1, {7}};
    fund(&alice, &d, &coin, 1);
    sign(&alice, &d);
    OK(finish(&d) || phantom_tx_decode(payload, payload_len, &tx, &error));
    assert_true(tx.outputs[0].shard == 3 && tx.outputs[0].kind == to.kind && tx.outputs[0].lock[31] == 4);
    assert_true(tx.outputs[0].datum.len == 2 && tx.outputs[0].datum.bytes[1] == 6);
    assert_true(tx.inputs[0].datum.len == 1 && tx.inputs[0].datum.bytes[0] == 7);
    coin.datum.bytes[0]++;
    assert_false(phantom_draft_spends(&d, &coin));
    d.signatures[0].bytes[63] ^= 1;
    assert_int_equal(phantom_draft_finish(&d, payload, &payload_len, NULL), DSDN_E_SIGNATURE);

    d = payment(to, 0);
    d.type = PHANTOM_TYPE_bond_unlocked;
    d.outputs[0].address.shard = PHANTOM_HUB;
    memcpy(d.enrolment.bond_key, address_of(&alice, PHANTOM_CHAIN_BOND).lock, 32);
    phantom_book_annotate(&alice.book, &d);
    OK(try_sign(&alice, &d, PHANTOM_ALL_ROLES, &dsdn_io_system) || finish(&d));
    assert_true(phantom_decode_bond_unlocked(payload, payload + payload_len, 1, &e) && e.kind == to.kind &&
                dsdn_equal32(e.lock, to.lock));
}

static void the_summary_adds_up_the_inputs_of_each_owner(void **state)
{
    (void)state;
    const struct phantom_path path = {.chain = PHANTOM_CHAIN_CHANGE, .index = 7};
    struct phantom_draft d = {.type = PHANTOM_TYPE_utxo_tx_submitted,
                              .shard = 2,
                              .genesis[31] = 1,
                              .input_cnt = 6,
                              .output_cnt = 2};
    char expected[1024], addresses[2][PHANTOM_ADDRESS_CAP];
    uint8_t point[33];
    struct dsdn_text t;
    OK(phantom_policy_parse(&d.policy, bob.key, strlen(bob.key), &error));
    assert_true(phantom_keys_point(&alice.keys, &path, point));
    phantom_draft_add_path(&d, point + 1, &path);
    for (uint32_t i = 0; i < 6; i++) {
        d.inputs[i] = (struct phantom_coin){.index = i, .value = PC << i};
        if (i < 4) memcpy(d.inputs[i].lock, i < 2 ? point + 1 : d.policy.lock, 32);
    }
    /* The lock of a silent output is only a claim, so it is never shown as the signer's. */
    for (uint8_t i = 0; i < 2; i++) {
        d.outputs[i] =
            (struct phantom_draft_output){.value = (10u + i) * PC, .address = {.shard = i + 1, .silent = i}};
        memcpy(d.outputs[i].address.lock, point + 1, 32);
        phantom_address_format(&d.outputs[i].address, addresses[i]);
    }
    OK(phantom_draft_check(&d, &error));
    (void)snprintf(expected, sizeof expected,
                   "Payment in shard 2\nGenesis    %064d\n"
                   "Spends     3 PC of yours\nSpends     12 PC of %s\nSpends     48 PC of other keys\n"
                   "Pays       10 PC to %s (your change key 7) in shard 1\n"
                   "Pays       11 PC to %s\nFee        42 PC\n",
                   1, bob.key, addresses[0], addresses[1]);
    for (int i = 0; i < 2; i++) {
        dsdn_text_init(&t, PHANTOM_DRAFT_MAX, 0);
        phantom_draft_show(&d, &alice.keys, &t);
        assert_string_equal(t.bytes, expected);
        dsdn_text_free(&t);
        memcpy(d.outputs[1].address.lock, d.policy.lock, 32);
    }
}

static void three_next_signers_are_all_named(void **state)
{
    (void)state;
    struct phantom_draft d = {0};
    char text[512], next[PHANTOM_NEXT_SIGNERS_CAP];
    (void)snprintf(text, sizeof text, "musig(%s,%s,%s)", alice.key, bob.key, carol.key);
    OK(phantom_policy_parse(&d.policy, text, strlen(text), &error));
    phantom_draft_next_signers(&d, d.policy.nodes, next);
    assert_true(strstr(next, alice.key) && strstr(next, bob.key) && strstr(next, carol.key) &&
                !strstr(next, " more"));
}

static void a_nonce_follows_from_both_halves_and_its_file_is_overwritten(void **state)
{
    (void)state;
    static const uint8_t key[33] = {2, 1};
    const struct phantom_musig_nonce_input input = {.key = key, .message = {key, 32}};
    struct phantom_musig_secret_nonce secret;
    uint8_t nonce[66], again[66], hash[32], halves[2][32];
    char name[65], path[256];
    OK(phantom_nonce_make(&dsdn_io_system, alice.dir, &input, nonce, &error));
    phantom_tagged_hash(hash, "Phantom/nonce name", (struct dsdn_view[]){{nonce, 66}, input.message}, 2);
    dsdn_hex_encode(hash, 32, name);
    (void)snprintf(path, sizeof path, "%s/nonces/%s", alice.dir, name);
    int file = open(path, O_RDONLY);
    (void)snprintf(path, sizeof path, "/dsdn-nonce-%s", name);
    int memory = shm_open(path, O_RDONLY, 0);
    assert_true(read(file, halves[0], 32) == 32 && read(memory, halves[1], 32) == 32);
    OK(phantom_nonce_take(&dsdn_io_system, alice.dir, &input, nonce, &secret, &error));
    for (size_t i = 0; i < 32; i++) hash[i] = halves[0][i] ^ halves[1][i];
    assert_true(phantom_musig_nonce(&secret, again, hash, &input));
    assert_memory_equal(again, nonce, 66);
    for (size_t i = 0; i < 2; i++) assert_memory_not_equal(halves[i], halves[i] + 16, 16);
    assert_true(pread(file, hash, 32, 0) == 32 && dsdn_zero32(hash));
    assert_false(close(file) || close(memory));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_field_of_a_bond_is_written_and_read),
        cmocka_unit_test(a_datum_has_at_most_32_bytes),
        cmocka_unit_test(the_event_has_the_whole_output),
        cmocka_unit_test(the_summary_adds_up_the_inputs_of_each_owner),
        cmocka_unit_test(three_next_signers_are_all_named),
        cmocka_unit_test(a_nonce_follows_from_both_halves_and_its_file_is_overwritten),
    };
    return cmocka_run_group_tests(tests, world_open, world_close);
}
