/* All vectors of BIP-350, BIP-32 and BIP-352, and Phantom's addresses. */
#include "products/phantom/wallet/address.h"
#include "products/phantom/wallet/bech32m.h"
#include "products/phantom/wallet/bip32.h"
#include "products/phantom/wallet/silent.h"
#include "tests/phantom/wallet_vectors.h"

#include <stdlib.h>
#include <strings.h>

static void bip350(json_t *context, json_t *c)
{
    (void)context;
    char text[128] = {0}, again[128];
    uint8_t script[64], program[64];
    struct phantom_bech32m code;
    size_t len = unhex(GET(c, "hex"), (uint8_t *)text).len;
    bool valid = phantom_bech32m_decode(&code, text, len, 90, NULL) == 0;
    assert_int_equal(valid, json_is_true(GET(c, "bech32m")));
    size_t script_len = unhex(GET(c, "script"), script).len;
    if (!valid || !script_len) return;
    assert_int_equal(phantom_bech32m_bytes(&code, 1, program, sizeof program), script_len - 2);
    assert_memory_equal(program, script + 2, script_len - 2);
    phantom_bech32m_encode(again, code.prefix, code.groups[0], program, script_len - 2);
    assert_int_equal(strcasecmp(again, text), 0);
}

static void bip32(json_t *context, json_t *c)
{
    (void)context;
    uint8_t seed[64];
    struct phantom_bip32 key;
    assert_true(phantom_bip32_master(&key, seed, unhex(GET(c, "seed"), seed).len));
    for (char *p = (char *)strchr(json_string_value(GET(c, "path")), '/'); p; p = strchr(p, '/')) {
        uint32_t index = (uint32_t)strtoul(p + 1, &p, 10);
        bool hardened = *p == 'h';
        if (hardened) index += PHANTOM_HARDENED;
        struct phantom_bip32 watching = key;
        watching.has_secret = false;
        assert_true(phantom_bip32_step(&key, index));
        assert_int_equal(phantom_bip32_step(&watching, index), !hardened);
        if (!hardened) assert_memory_equal(watching.point, key.point, 33);
    }
    assert_hex(key.secret, GET(c, "secret"));
    assert_hex(key.point, GET(c, "public"));
    assert_hex(key.chain_code, GET(c, "chain_code"));
}

static struct phantom_silent_inputs inputs_of(json_t *vin, json_t *keys)
{
    struct phantom_silent_inputs inputs = {0};
    for (size_t i = 0; i < json_array_size(vin); i++) {
        uint8_t id[32] = {0}, outpoint[36], key[33];
        unhex(GET(json_array_get(vin, i), "txid"), id);
        for (size_t j = 0; j < 32; j++) outpoint[j] = id[31 - j];
        dsdn_store32(outpoint + 32, (uint32_t)json_integer_value(GET(json_array_get(vin, i), "vout")));
        phantom_silent_input(&inputs, outpoint, unhex(json_array_get(keys, i), key).bytes);
    }
    return inputs;
}

static bool contains(json_t *list, const uint8_t key[32])
{
    char hex[65];
    dsdn_hex_encode(key, 32, hex);
    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcmp(json_string_value(json_array_get(list, i)), hex) == 0) return true;
    return false;
}

static void send(json_t *given, json_t *expected, const struct phantom_silent_inputs *inputs)
{
    uint8_t secret[32] = {0}, keys[8][32];
    json_t *recipients = GET(given, "recipients");
    size_t cnt = json_array_size(recipients);
    unhex(GET(expected, "input_private_key_sum"), secret);
    for (size_t i = 0; i < cnt; i++) {
        json_t *recipient = json_array_get(recipients, i), *scan = GET(recipient, "scan_pub_key");
        uint8_t scan_key[33], spend_key[33], shared[33], tweak[32];
        uint32_t k = GET(recipient, "count") ? (uint32_t)json_integer_value(GET(recipient, "count")) - 1 : 0;
        for (size_t j = 0; j < i; j++) k += json_equal(GET(json_array_get(recipients, j), "scan_pub_key"), scan) != 0;
        unhex(scan, scan_key);
        unhex(GET(recipient, "spend_pub_key"), spend_key);
        if (!phantom_silent_share(shared, inputs, secret, scan_key) ||
            !phantom_silent_output(keys[i], tweak, shared, spend_key, k))
            cnt = 0;
    }
    bool matched = false;
    for (size_t i = 0; i < json_array_size(GET(expected, "outputs")); i++) {
        json_t *choice = json_array_get(GET(expected, "outputs"), i);
        bool same = json_array_size(choice) == cnt;
        for (size_t j = 0; j < cnt; j++) same &= contains(choice, keys[j]);
        matched |= same;
    }
    assert_true(matched);
}

static void receive(json_t *given, json_t *expected, const struct phantom_silent_inputs *inputs)
{
    uint8_t scan_secret[32], spend_secret[32], spend_key[33], shared[33], labels[8 * 32], point[33], secret[32];
    unhex(GET(GET(given, "key_material"), "scan_priv_key"), scan_secret);
    unhex(GET(GET(given, "key_material"), "spend_priv_key"), spend_secret);
    assert_true(phantom_point_of(spend_key, spend_secret));
    if (!phantom_silent_share(shared, inputs, scan_secret, NULL)) {
        assert_true(json_is_null(GET(expected, "shared_secret")));
        return;
    }
    assert_hex(shared, GET(expected, "shared_secret"));

    size_t label_cnt = json_array_size(GET(given, "labels")), cnt = json_array_size(GET(given, "outputs"));
    for (size_t i = 0; i < label_cnt; i++)
        phantom_silent_label(labels + 32 * i, scan_secret,
                             (uint32_t)json_integer_value(json_array_get(GET(given, "labels"), i)));
    struct phantom_silent_candidate *candidates = calloc(cnt, sizeof *candidates);
    for (size_t i = 0; i < cnt; i++) unhex(json_array_get(GET(given, "outputs"), i), candidates[i].key);
    json_t *outputs = GET(expected, "outputs");
    assert_int_equal(phantom_silent_scan(candidates, cnt, shared, spend_key, labels, label_cnt),
                     outputs ? json_array_size(outputs) : (size_t)json_integer_value(GET(expected, "n_outputs")));
    for (size_t i = 0; i < json_array_size(outputs); i++) {
        uint8_t key[32];
        unhex(GET(json_array_get(outputs, i), "pub_key"), key);
        struct phantom_silent_candidate *found = candidates;
        while (!dsdn_equal32(found->key, key)) found++;
        assert_true(found->found);
        assert_hex(found->tweak, GET(json_array_get(outputs, i), "priv_key_tweak"));
        phantom_scalar_add(secret, spend_secret, found->tweak);
        assert_true(phantom_point_of(point, secret));
        assert_memory_equal(point + 1, key, 32);
    }
    free(candidates);
}

static void bip352(json_t *context, json_t *c)
{
    (void)context;
    json_t *sending = json_array_get(GET(c, "sending"), 0), *keys = GET(GET(sending, "expected"), "input_pub_keys");
    struct phantom_silent_inputs inputs = inputs_of(GET(GET(sending, "given"), "vin"), keys);
    send(GET(sending, "given"), GET(sending, "expected"), &inputs);
    for (size_t i = 0; i < json_array_size(GET(c, "receiving")); i++) {
        json_t *receiving = json_array_get(GET(c, "receiving"), i);
        inputs = inputs_of(GET(GET(receiving, "given"), "vin"), keys);
        receive(GET(receiving, "given"), GET(receiving, "expected"), &inputs);
    }
}

static void test_vectors(void **state)
{
    (void)state;
    each_case("bip350", 44, bip350);
    each_case("bip32", 17, bip32);
    each_case("bip352", 28, bip352);
}

static void assert_refused(const char *text, const char *cause)
{
    struct phantom_address address;
    struct dsdn_error error;
    assert_int_equal(phantom_address_parse(&address, text, &error), DSDN_E_USAGE);
    if (!strstr(error.message, cause)) fail_msg("%s", error.message);
}

static void test_addresses_survive_copying_but_no_typing_error(void **state)
{
    (void)state;
    struct phantom_address addresses[2] = {{.shard = 63}, {.silent = true, .shard = 2}}, read;
    assert_true(phantom_point_of(addresses[1].scan_key, (uint8_t[32]){1}));
    assert_true(phantom_point_of(addresses[1].spend_key, (uint8_t[32]){2}));
    memcpy(addresses[0].lock, addresses[1].scan_key + 1, 32);
    for (size_t i = 0; i < 2; i++) {
        char text[PHANTOM_ADDRESS_CAP], pasted[200];
        phantom_address_format(&addresses[i], text);
        snprintf(pasted, sizeof pasted, "\xef\xbb\xbf %s\r\n", text);
        assert_int_equal(phantom_address_parse(&read, pasted, NULL), 0);
        assert_memory_equal(&read, &addresses[i], sizeof read);
        for (char *p = text + 3; *p; p++) {
            char right = *p;
            *p = right == 'q' ? 'p' : 'q';
            assert_refused(text, "checksum");
            *p = right;
        }
        text[10] = 'b';
        assert_refused(text, "character 11");
    }
}

static void test_addresses_that_would_lose_coins_are_refused(void **state)
{
    (void)state;
    char text[200];
    uint8_t bytes[67] = {0};
    assert_refused("", "prefix");
    assert_refused("a1lqfn3a", "pc1");
    phantom_bech32m_encode(text, "pc", 0, bytes, 34);
    assert_refused(text, "not on the curve");
    phantom_bech32m_encode(text, "pc", 1, bytes, 67);
    assert_refused(text, "not on the curve");
    phantom_bech32m_encode(text, "pc", 2, bytes, 34);
    assert_refused(text, "versions");
    phantom_bech32m_encode(text, "pc", 1, bytes, 34);
    assert_refused(text, "length");
    bytes[1] = 2;
    phantom_bech32m_encode(text, "pc", 0, bytes, 34);
    assert_refused(text, "kind");
    bytes[0] = 64;
    phantom_bech32m_encode(text, "pc", 0, bytes, 34);
    assert_refused(text, "shard");
}

static void test_a_silent_address_has_the_scan_key_first_and_needs_both_keys(void **state)
{
    struct phantom_address address;
    char text[200];
    uint8_t bytes[67] = {5};
    (void)state;
    assert_true(phantom_point_of(bytes + 1, (uint8_t[32]){1}) &&
                phantom_point_of(bytes + 34, (uint8_t[32]){2}));
    phantom_bech32m_encode(text, "pc", 1, bytes, 67);
    assert_int_equal(phantom_address_parse(&address, text, NULL), 0);
    assert_memory_equal(address.scan_key, bytes + 1, 33);
    for (size_t at = 1; at < 67; at += 33) {
        bytes[at] ^= 8;
        phantom_bech32m_encode(text, "pc", 1, bytes, 67);
        assert_refused(text, "not on the curve");
        bytes[at] ^= 8;
    }
}

static void test_padding_is_short_and_zero_and_the_bytes_must_fit(void **state)
{
    static const struct {
        uint8_t groups, last, cap;
        int len;
    } cases[] = {{2, 4, 1, 1}, {2, 2, 1, -1}, {2, 1, 1, -1}, {4, 0, 2, 2}, {4, 0, 1, -1}, {9, 0, 5, -1}};
    uint8_t bytes[8];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct phantom_bech32m code = {.group_cnt = cases[i].groups};
        code.groups[cases[i].groups - 1] = cases[i].last;
        assert_int_equal(phantom_bech32m_bytes(&code, 0, bytes, cases[i].cap), cases[i].len);
    }
}

static void test_an_outpoint_is_little_endian_and_a_repeated_silent_key_is_found_twice(void **state)
{
    struct phantom_silent_inputs inputs = {0};
    struct phantom_silent_candidate candidates[2] = {{.found = false}, {.found = false}};
    const uint8_t least[36] = {7, [33] = 1};
    uint8_t point[33], tweak[32];
    (void)state;
    phantom_silent_coin(&inputs, least, 1, NULL);
    phantom_silent_coin(&inputs, least, 256, NULL);
    assert_memory_equal(inputs.least_outpoint, least, 36);
    assert_true(phantom_point_of(point, least));
    for (int i = 0; i < 2; i++) assert_true(phantom_silent_output(candidates[i].key, tweak, point, point, 0));
    assert_int_equal(phantom_silent_scan(candidates, 2, point, point, NULL, 0), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_vectors),
        cmocka_unit_test(test_addresses_survive_copying_but_no_typing_error),
        cmocka_unit_test(test_addresses_that_would_lose_coins_are_refused),
        cmocka_unit_test(test_a_silent_address_has_the_scan_key_first_and_needs_both_keys),
        cmocka_unit_test(test_padding_is_short_and_zero_and_the_bytes_must_fit),
        cmocka_unit_test(test_an_outpoint_is_little_endian_and_a_repeated_silent_key_is_found_twice),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
