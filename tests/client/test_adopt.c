/* An operator submits only the registration that it asked a node to sign. */
#include "tests/support/scratch.h"

#include "client/operator/operator.h"
#include "roles/dsdn.h"
#include "roles/protocol.h"

#define NOW_MS   UINT64_C(1798761600000)
#define PROTOCOL DSDN_PROTOCOL_NEWEST

static const uint8_t ours[32] = {1}, theirs[32] = {2};
static struct dsdn_sign_key key, other_key;
static struct adopt_node node = {.terms = {420, false, "net-203-0", "203.0.113.7:45831", ""}};

static bool matches(const struct dsdn_registration *r, const uint8_t operator[32], uint64_t signed_ms, size_t cut)
{
    struct dsdn_draft draft = {.catalogue = &dsdn_catalogue, .nonce = 1};
    uint8_t response[ADOPTION_MESSAGE_MAX];
    memcpy(draft.author, operator, 32);
    assert_int_equal(dsdn_registration_write(r, PROTOCOL, signed_ms, &draft, NULL), 0);
    response[0] = draft.events->version;
    memcpy(response + 1, draft.events->payload, draft.events->len);
    size_t len = 1 + draft.events->len - cut;
    dsdn_draft_free(&draft);
    return client_adopt_matches((struct dsdn_view){response, len}, &node, ours, PROTOCOL, NOW_MS);
}

static void accepts_only_the_planned_registration(void **unused)
{
    const struct dsdn_registration planned = {.node = &key, .zone = "net-203-0", .address = "203.0.113.7:45831", .capacity_gb = 420};
    struct dsdn_registration changed[] = {planned, planned, planned, planned, planned, planned, planned};
    (void)unused;
    dsdn_sign_key_from_seed(&key, ours);
    dsdn_sign_key_from_seed(&other_key, theirs);
    memcpy(node.code.node, key.public_key, 32);
    changed[0].node = &other_key;
    changed[1].zone = "net-203";
    changed[2].address = "203.0.113.7:4583";
    changed[3].label = "another";
    changed[4].capacity_gb = 421;
    changed[5].datacenter = true;
    changed[6].coordinator = true;
    assert_true(matches(&planned, ours, NOW_MS, 0));
    for (size_t i = 0; i < sizeof changed / sizeof *changed; i++) assert_false(matches(&changed[i], ours, NOW_MS, 0));
    assert_false(matches(&planned, theirs, NOW_MS, 0));
    assert_false(matches(&planned, ours, NOW_MS, 1));
    assert_true(matches(&planned, ours, NOW_MS - 9 * ADOPT_VALID_MS + 1, 0));
    assert_false(matches(&planned, ours, NOW_MS - 9 * ADOPT_VALID_MS, 0));
    assert_false(client_adopt_matches((struct dsdn_view){NULL, 0}, &node, ours, PROTOCOL, NOW_MS));

    const struct adoption_terms asked[] = {{420, false, "net-203", "203.0.113.7:45831", ""},
                                           {420, false, "net-203-0", "203.0.113.8:45831", ""},
                                           {420, false, "net-203-0", "203.0.113.7:45831", "another"},
                                           {421, false, "net-203-0", "203.0.113.7:45831", ""},
                                           {420, true, "net-203-0", "203.0.113.7:45831", ""}};
    changed[2].address = asked[1].address;
    for (size_t i = 0; i < sizeof asked / sizeof *asked; i++) {
        node.terms = asked[i];
        assert_true(matches(&changed[1 + i], ours, NOW_MS, 0) && !matches(&planned, ours, NOW_MS, 0));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(accepts_only_the_planned_registration)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
