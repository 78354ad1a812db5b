/* Bundles in the making: what people write as JSON becomes a bundle once everybody has signed, and not before. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>

#include "log/hash.h"
#include "roles/dsdn.h"
#include "sinks/publish/draft.h"
#include "sinks/publish/registration.h"
#include "sinks/transfer/pin.h"

static const uint64_t v1 = DSDN_PROTOCOL(1, 0, 0), v2 = DSDN_PROTOCOL(2, 0, 0);
static struct dsdn_sign_key ada, bert, cora;
static struct dsdn_error error;

static void key_make(struct dsdn_sign_key *key, char name)
{
    uint8_t seed[32] = {(uint8_t)name};
    dsdn_sign_key_from_seed(key, seed);
}

static struct dsdn_draft draft_of(const struct dsdn_sign_key *author, uint64_t protocol, const char *text)
{
    struct dsdn_draft d = {.catalogue = &dsdn_catalogue, .genesis = {7}, .nonce = 5};
    memcpy(d.author, author->public_key, 32);
    if (dsdn_draft_read(&d, protocol, text, strlen(text), &error)) fail_msg("%s", error.message);
    return d;
}

static const char *hex_of(const struct dsdn_sign_key *key)
{
    static char hex[4][65];
    static int i;
    dsdn_hex_encode(key->public_key, 32, hex[i = (i + 1) % 4]);
    return hex[i];
}

/* Two approvals, given as keys in any order; each signs a copy that went through text. */
static void test_approvals(void **state)
{
    (void)state;
    char text[1024];
    snprintf(text, sizeof text,
             "{\"type\":\"UpgradeCancelled\",\"payload\":{\"major\":2,\"minor\":0,\"patch\":0,\"height\":\"9\","
             "\"approvals\":[\"%s\",\"%s\"]}}",
             hex_of(&bert), hex_of(&cora));
    struct dsdn_draft d = draft_of(&ada, v1, text);
    struct dsdn_batch_builder *b = dsdn_batch_builder_new();
    struct dsdn_view bundle;
    assert_int_equal(dsdn_draft_seal(&d, &ada, b, &bundle, &error), DSDN_E_SIGNATURE);
    assert_non_null(strstr(error.message, "event 0 (UpgradeCancelled)"));
    assert_int_equal(dsdn_draft_approve(&d, &ada), 0);
    assert_int_equal(dsdn_draft_approve(&d, &bert), 1);
    struct dsdn_text sent;
    dsdn_text_init(&sent, 1 << 20, 2);
    dsdn_draft_write(&d, &sent);
    assert_int_equal(dsdn_text_status(&sent, &error), 0);
    struct dsdn_draft got = draft_of(&cora, v1, sent.bytes); /* a draft has its own author */
    assert_memory_equal(got.author, ada.public_key, 32);
    assert_int_equal(got.nonce, 5);
    assert_int_equal(dsdn_draft_seal(&got, &ada, b, &bundle, &error), DSDN_E_SIGNATURE);
    assert_non_null(strstr(error.message, hex_of(&cora)));
    assert_int_equal(dsdn_draft_approve(&got, &cora), 1);
    assert_int_equal(dsdn_draft_seal(&got, &bert, b, &bundle, &error), DSDN_E_AUTHORITY);
    assert_int_equal(dsdn_draft_seal(&got, &ada, b, &bundle, &error), 0);

    struct dsdn_bundle decoded;
    const uint8_t *at = bundle.bytes;
    assert_int_equal(dsdn_bundle_next(at, &at, bundle.bytes + bundle.len, &decoded, &error), 0);
    assert_ptr_equal(at, bundle.bytes + bundle.len);
    uint8_t message[32];
    dsdn_bundle_message(got.genesis, &decoded, message);
    assert_true(dsdn_verify(NULL, ada.public_key, message, decoded.signature));
    assert_int_equal(decoded.nonce, 5);
    got.nonce++; /* what somebody approved is this bundle and no other */
    assert_int_equal(dsdn_draft_seal(&got, &ada, b, &bundle, &error), DSDN_E_SIGNATURE);
    dsdn_text_free(&sent);
    dsdn_draft_free(&d);
    dsdn_draft_free(&got);
    dsdn_batch_builder_free(b);
}

/* Fields X_sig belong to X_id and X: a node's counter-signature, a second wallet's. */
static void test_named_signers(void **state)
{
    (void)state;
    char text[2048];
    static const char zeros[] = "0000000000000000000000000000000000000000000000000000000000000000";
    snprintf(text, sizeof text,
             "[{\"type\":\"OperatorBound\",\"payload\":{\"node_id\":\"%s\",\"operator\":\"%s\",\"expiry\":\"9\"}},"
             "{\"type\":\"WalletAffinityDeclared\",\"payload\":{\"a\":\"%s\",\"b\":\"%s\",\"kind\":0,\"evidence\":\"%s\","
             "\"b_sig\":\"%s%s\"}}]",
             hex_of(&bert), hex_of(&ada), hex_of(&ada), hex_of(&cora), zeros, zeros, zeros);
    struct dsdn_draft d = draft_of(&ada, v1, text);
    struct dsdn_batch_builder *b = dsdn_batch_builder_new();
    struct dsdn_view bundle;
    assert_int_equal(d.event_cnt, 2);
    assert_int_equal(dsdn_draft_approve(&d, &bert), 1);
    assert_int_equal(dsdn_draft_seal(&d, &ada, b, &bundle, &error), DSDN_E_SIGNATURE);
    assert_non_null(strstr(error.message, "event 1"));
    assert_int_equal(dsdn_draft_approve(&d, &cora), 1);
    assert_int_equal(dsdn_draft_seal(&d, &ada, b, &bundle, &error), 0);
    dsdn_draft_free(&d);
    dsdn_batch_builder_free(b);
}

static void test_refused(void **state)
{
    (void)state;
    static const struct {
        const char *text, *says;
    } cases[] = {
        {"[]", "0 events"},
        {"{\"payload\":{}}", "type"},
        {"{\"type\":\"UpgradeCancelled\",\"payload\":{\"major\":2,\"minor\":0,\"patch\":0,\"height\":\"9\","
         "\"approvals\":[\"00\"]}}",
         "approvals"},
        {"{\"type\":\"NoSuchEvent\",\"payload\":{}}", "type"},
        {"{\"type\":\"NodeDeregistered\",\"payload\":{\"node\":\"00\"}}", "node"},
        {"{\"type\":\"NodeDeregistered\",\"version\":9,\"payload\":{}}", "version"},
        {"{\"events\":[]}", "a draft needs"},
        {"{\"type\":", "line 1"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_draft d = {.catalogue = &dsdn_catalogue};
        int rc = dsdn_draft_read(&d, v1, cases[i].text, strlen(cases[i].text), &error);
        assert_int_equal(rc, DSDN_E_MALFORMED);
        if (!strstr(error.message, cases[i].says)) fail_msg("%s: %s", cases[i].text, error.message);
        dsdn_draft_free(&d);
    }
}

/* The version of an event that nobody named is the protocol's. */
static void test_versions(void **state)
{
    (void)state;
    char text[2048];
    snprintf(text, sizeof text,
             "{\"type\":\"ChunkDeclared\",\"payload\":{\"chunk\":\"%s\",\"object\":\"%s\",\"index\":0,\"size\":\"1\","
             "\"leaf_size\":1024,\"leaf_root\":\"%s\"}}",
             hex_of(&ada), hex_of(&ada), hex_of(&ada));
    struct dsdn_draft old = draft_of(&ada, v1, text), new = draft_of(&ada, v2, text);
    assert_int_equal(old.events[0].version, 1);
    assert_int_equal(new.events[0].version, 2);
    dsdn_draft_free(&old);
    dsdn_draft_free(&new);
}

/* A file that was written before the market still means what it meant. */
static void test_payloads_of_earlier_versions(void **state)
{
    (void)state;
    static const char *const added[] = {
        "", ",\"pricing\":1,\"contract\":null,\"task_template\":0,\"model\":null,\"rows\":0,\"inner\":0,\"columns\":0", ",\"pricing\":1"};
    const char *h = hex_of(&ada);
    for (size_t i = 0; i < sizeof added / sizeof *added; i++) {
        char text[2048];
        struct dsdn_draft d = {.catalogue = &dsdn_catalogue};
        snprintf(text, sizeof text,
                 "{\"type\":\"WorkloadSubmitted\",\"payload\":{\"workload\":\"%s\",\"kind\":2,\"module\":\"%s\",\"input\":\"%s\",\"store\":\"%s\","
                 "\"program\":\"%s\",\"input_hash\":\"%s\",\"state_root_before\":\"%s\",\"steps_max\":\"0\",\"cpu\":1,\"memory_mb\":64,"
                 "\"disk_gb\":0,\"gpu\":0,\"deadline\":\"1\",\"max_fee\":{\"asset\":0,\"units\":\"1\"},\"replicas\":1,\"consensus\":0%s}}",
                 h, h, h, h, h, h, h, added[i]);
        int rc = dsdn_draft_read(&d, DSDN_PROTOCOL(5, 0, 0), text, strlen(text), &error);
        assert_int_equal(rc, i < 2 ? DSDN_OK : DSDN_E_MALFORMED);
        if (!rc) assert_int_equal(d.events[0].version, i + 1);
        dsdn_draft_free(&d);
    }
}

static void test_head_of_a_draft(void **state)
{
    static const char *const heads[] = {
        "\"nonce\":\"3\",\"valid_until\":\"4\"", "\"nonce\":\"-3\",\"valid_until\":\"4\"",
        "\"nonce\":\"3\",\"valid_until\":\"-4\"", "\"nonce\":\"3\",\"valid_until\":\"4\",\"fee\":1"};
    (void)state;
    for (size_t i = 0; i < sizeof heads / sizeof *heads; i++) {
        struct dsdn_draft d = {.catalogue = &dsdn_catalogue};
        char text[1024];
        snprintf(text, sizeof text,
                 "{\"genesis\":\"%s\",\"author\":\"%s\",%s,\"events\":[{\"type\":\"CheckpointDeclared\","
                 "\"payload\":{\"sequence\":\"1\",\"root\":\"%064d\"}}]}",
                 hex_of(&bert), hex_of(&ada), heads[i], 1);
        assert_int_equal(dsdn_draft_read(&d, v1, text, strlen(text), &error), i ? DSDN_E_MALFORMED : DSDN_OK);
        if (i) continue;
        struct dsdn_batch_builder *b = dsdn_batch_builder_new();
        struct dsdn_view bundle;
        struct dsdn_text sent;
        dsdn_text_init(&sent, 1 << 20, 0);
        dsdn_draft_write(&d, &sent);
        assert_true(strstr(sent.bytes, heads[0]) && dsdn_equal32(d.genesis, bert.public_key));
        assert_int_equal(dsdn_draft_seal(&d, &ada, b, &bundle, &error), DSDN_OK);
        assert_int_equal(dsdn_load64(bundle.bytes + DSDN_BUNDLE_AT_VALID_UNTIL), 4);
        dsdn_text_free(&sent);
        dsdn_batch_builder_free(b);
        dsdn_draft_free(&d);
    }
}

static void test_limits_of_a_registration(void **state)
{
    static const char *const wrong[] = {"a",    ":1",    "a:",    "a:0",   "a:65536", "a:000001",
                                        "a:1x", "a b:1", "a/b:1", "a\t:1", "a\n:1"};
    char zone[34], address[66], label[66];
    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_false(dsdn_registration_address(wrong[i]));
    assert_true(dsdn_registration_address("[::1]:65535"));
    for (int fault = 0; fault < 5; fault++) {
        const struct dsdn_registration r = {
            .node = &bert, .zone = zone, .address = address, .label = label, .capacity_gb = fault != 4};
        struct dsdn_draft d = {.catalogue = &dsdn_catalogue};
        snprintf(zone, sizeof zone, "%0*d", 32 + (fault == 1), 0);
        snprintf(address, sizeof address, "%0*d:1", 62 + (fault == 2), 0);
        snprintf(label, sizeof label, "%0*d", 64 + (fault == 3), 0);
        assert_int_equal(dsdn_registration_write(&r, v2, 1, &d, &error), fault ? DSDN_E_USAGE : DSDN_OK);
        dsdn_draft_free(&d);
    }
}

static int read_text(const char *text, size_t len)
{
    struct dsdn_draft d = {.catalogue = &dsdn_catalogue};
    int rc = dsdn_draft_read(&d, v1, text, len, &error);
    dsdn_draft_free(&d);
    return rc;
}

static void test_size_limits(void **state)
{
    (void)state;
    char *text = calloc(DSDN_DRAFT_TEXT_MAX + 1, 1);
    for (size_t over = 0; over < 2; over++) {
        size_t len = 0;
        text[0] = '!';
        assert_int_equal(read_text(text, DSDN_DRAFT_TEXT_MAX + over),
                         over ? DSDN_E_TOO_LARGE : DSDN_E_MALFORMED);
        for (size_t i = 0; i < DSDN_DRAFT_EVENTS_MAX + over; i++)
            len += (size_t)sprintf(text + len, "%c0", i ? ',' : '[');
        text[len++] = ']';
        assert_int_equal(read_text(text, len), DSDN_E_MALFORMED);
        assert_int_equal(strstr(error.message, "it must have 1 to") != NULL, over);
    }
    free(text);
}

static void test_an_error_names_the_event_or_the_head(void **state)
{
    (void)state;
    char event[512], text[1024];
    snprintf(event, sizeof event,
             "{\"type\":\"OperatorBound\",\"payload\":{\"node_id\":\"%s\",\"operator\":\"%s\",\"expiry\":"
             "\"9\",\"node_sig\":\"%0128d\"}}",
             hex_of(&bert), hex_of(&ada), 1);
    assert_int_equal(read_text(event, strlen(event)), DSDN_OK);
    snprintf(text, sizeof text, "[%s,{}]", event);
    assert_int_equal(read_text(text, strlen(text)), DSDN_E_MALFORMED);
    assert_int_equal(error.event, 1);
    snprintf(
        text, sizeof text,
        "{\"genesis\":\"%064d\",\"author\":\"00\",\"nonce\":\"1\",\"valid_until\":\"0\",\"events\":[%s]}", 1,
        event);
    assert_int_equal(read_text(text, strlen(text)), DSDN_E_MALFORMED);
}

static void test_a_registration_needs_a_zone_and_an_address(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{NULL, "a:1"}, {"z", NULL}, {"z", "a"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct dsdn_registration r = {
            .node = &bert, .zone = cases[i][0], .address = cases[i][1], .capacity_gb = 1};
        struct dsdn_draft d = {.catalogue = &dsdn_catalogue};
        assert_int_equal(dsdn_registration_write(&r, v2, 1, &d, &error), DSDN_E_USAGE);
    }
}

static bool is_text(struct dsdn_view view, const char *text)
{
    return view.len == strlen(text) && memcmp(view.bytes, text, view.len) == 0;
}

static void test_every_field_of_a_registration(void **state)
{
    (void)state;
    const uint64_t now_ms = 1700000000123, expiry_ms = now_ms + UINT64_C(3650) * 86400000;
    for (int grade = -1; grade <= 1; grade++) {
        const struct dsdn_registration r = {.node = &bert,
                                            .zone = "z",
                                            .address = "a:1",
                                            .label = grade ? "l" : NULL,
                                            .capacity_gb = grade < 0 ? 0 : 70000,
                                            .coordinator = grade<0, .datacenter = grade> 0};
        struct dsdn_draft d = {.catalogue = &dsdn_catalogue, .author = {9}};
        struct dsdn_ev_node_registered e;
        uint8_t pin[32];
        assert_int_equal(dsdn_registration_write(&r, v2, now_ms, &d, &error), DSDN_OK);
        assert_int_equal(dsdn_event_decode(&dsdn_event_table.events[d.events->event], d.events->version,
                                           d.events->payload, d.events->len, &e, &error),
                         DSDN_OK);
        assert_true(dsdn_equal32(e.node_id, bert.public_key) && dsdn_equal32(e.operator, d.author));
        assert_true(e.role == (r.coordinator ? 3 : 1) && e.node_class == grade &&
                    e.capacity_gb == r.capacity_gb);
        assert_true(is_text(e.zone, "z") && is_text(e.address, "a:1") && is_text(e.label, grade ? "l" : "z"));
        assert_int_equal(e.binding_expiry, expiry_ms);
        dsdn_sha256(bert.public_key, 32, pin);
        assert_int_equal(e.tls_not_after, r.coordinator ? expiry_ms : pin_make(&bert, expiry_ms, pin));
        assert_memory_equal(e.tls_fingerprint, pin, 32);
        dsdn_draft_free(&d);
    }
}

static void test_approvers_are_sorted_and_an_optional_signature_may_be_absent(void **state)
{
    (void)state;
    char text[1024];
    snprintf(text, sizeof text,
             "[{\"type\":\"UpgradeCancelled\",\"payload\":{\"major\":2,\"minor\":0,\"patch\":0,"
             "\"height\":\"9\",\"approvals\":[\"%064d\",\"%064d\"]}},"
             "{\"type\":\"WalletAffinityDeclared\",\"payload\":{\"a\":\"%s\",\"b\":\"%s\",\"kind\":0,"
             "\"evidence\":\"%064d\",\"b_sig\":null}}]",
             2, 1, hex_of(&ada), hex_of(&cora), 0);
    struct dsdn_draft d = draft_of(&ada, v1, text);
    const uint8_t *end = d.events->payload + d.events->len;
    assert_true(end[-96 - 65] == 1 && end[-65] == 2); /* the last bytes of the keys */
    assert_int_equal(dsdn_draft_approve(&d, &cora), 0);
    dsdn_draft_free(&d);
}

int main(void)
{
    if (dsdn_sign_self_test(&error)) return 1;
    key_make(&ada, 'a'), key_make(&bert, 'b'), key_make(&cora, 'c');
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_approvals),
        cmocka_unit_test(test_named_signers),
        cmocka_unit_test(test_refused),
        cmocka_unit_test(test_versions),
        cmocka_unit_test(test_payloads_of_earlier_versions),
        cmocka_unit_test(test_head_of_a_draft),
        cmocka_unit_test(test_limits_of_a_registration),
        cmocka_unit_test(test_size_limits),
        cmocka_unit_test(test_an_error_names_the_event_or_the_head),
        cmocka_unit_test(test_a_registration_needs_a_zone_and_an_address),
        cmocka_unit_test(test_every_field_of_a_registration),
        cmocka_unit_test(test_approvers_are_sorted_and_an_optional_signature_may_be_absent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
