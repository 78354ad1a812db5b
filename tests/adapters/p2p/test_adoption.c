/* Adoption codes, and whom a node signs for (adapters/p2p/adoption.h). */
#include "tests/support/scratch.h"

#include "adapters/p2p/adoption.h"
#include "tests/support/peer_net.h"

static const struct adoption_terms offered = {420, true, "net-203-0", "203.0.113.7:45831", "attic"};

static struct peer_net *net;
static struct peer_host *node;
static struct adoptee adoptee;
static struct adopter adopter;
static struct adoption_request signed_request;
static uint32_t binds, signatures;
static bool disk_is_full;

static int on_terms(void *self, struct adoption_terms *terms, struct dsdn_error *error)
{
    (void)self, (void)error;
    *terms = offered;
    return DSDN_OK;
}

static int on_sign(void *self, const struct adoption_request *request, struct adoption_body *out, struct dsdn_error *error)
{
    (void)self, (void)error;
    signed_request = *request;
    signatures++;
    out->len = (size_t)(word_put(out->bytes, "signed", 6) - out->bytes);
    return DSDN_OK;
}

static int on_bind(void *self, const uint8_t operator[32], struct dsdn_error *error)
{
    (void)self, (void)operator;
    binds += !disk_is_full;
    return disk_is_full ? dsdn_fail(error, DSDN_E_NO_SPACE, "the disk is full") : DSDN_OK;
}

static int open_node(void **unused)
{
    (void)unused;
    net = peer_net_new(1);
    node = peer_net_add(net, "11.1.0.1", NULL);
    adoptee = (struct adoptee){.open = true, .terms = on_terms, .sign = on_sign, .bind = on_bind};
    memset(adoptee.secret, 0x55, sizeof adoptee.secret);
    binds = signatures = 0;
    disk_is_full = false;
    return swarm_add(node->swarm, &adoptee_protocol, &adoptee, NULL);
}

static int close_node(void **unused)
{
    (void)unused;
    peer_net_free(net);
    return 0;
}

static void prepare(uint8_t kind, uint8_t operator)
{
    adopter = (struct adopter){.kind = kind, .request = {.operator = {operator}, .nonce = 7, .terms = offered}};
    memcpy(adopter.node, node->key.public_key, 32);
    memset(adopter.request.secret, 0x55, sizeof adopter.request.secret);
}

static void call(void)
{
    char address[32];
    (void)snprintf(address, sizeof address, "11.%u.0.1", net->host_cnt + 1);
    struct peer_host *h = peer_net_add(net, address, NULL);
    assert_int_equal(swarm_add(h->swarm, &adopter_protocol, &adopter, NULL), 0);
    assert_true(swarm_dial(h->swarm, &node->address, NULL));
    peer_net_run(net, 500);
    peer_host_stop(h);
}

static void expect(enum swarm_status status, const char *words)
{
    char text[ADOPTION_MESSAGE_MAX + 1] = "";
    call();
    assert_true(adopter.done);
    memcpy(text, adopter.response.bytes, adopter.response.len);
    if (!strstr(text, words)) fail_msg("no \"%s\" in \"%s\"", words, text);
    assert_int_equal(adopter.status, status);
}

static void terms_do_not_use_the_code_up(void **unused)
{
    struct adoption_terms terms;
    (void)unused;
    for (uint8_t operator = 1; operator <= 2; operator++) {
        prepare(KIND_TERMS, operator);
        expect(SWARM_OK, "");
        assert_true(adoption_terms_read((struct dsdn_view){adopter.response.bytes, adopter.response.len}, &terms));
        assert_true(terms.capacity_gb == 420 && terms.datacenter);
        assert_string_equal(terms.zone, offered.zone);
        assert_string_equal(terms.address, offered.address);
        assert_string_equal(terms.label, offered.label);
    }
    for (size_t len = 0; len < adopter.response.len; len++) assert_false(adoption_terms_read((struct dsdn_view){adopter.response.bytes, len}, &terms));
    assert_int_equal(binds + signatures, 0);
}

static void signs_for_the_first_operator_only(void **unused)
{
    (void)unused;
    for (int i = 0; i < 2; i++) {
        prepare(KIND_ADOPT, 1);
        expect(SWARM_OK, "signed");
    }
    assert_true(signed_request.nonce == 7 && signed_request.operator[0] == 1);
    assert_string_equal(signed_request.terms.zone, offered.zone);
    for (uint8_t kind = KIND_TERMS; kind <= KIND_ADOPT; kind++) {
        prepare(kind, 2);
        expect(SWARM_REFUSED, "its code was used by 0100");
    }
    assert_true(binds == 1 && signatures == 2);
}

static void needs_every_byte_of_the_secret(void **unused)
{
    (void)unused;
    for (int i = 0; i < ADOPTION_SECRET_LEN; i++) {
        prepare(i % 2 ? KIND_ADOPT : KIND_TERMS, 1);
        adopter.request.secret[i] ^= 1;
        expect(SWARM_REFUSED, "not its current code");
    }
    adoptee.open = false;
    prepare(KIND_ADOPT, 1);
    expect(SWARM_REFUSED, "registered already");
    assert_int_equal(binds + signatures, 0);
}

static void keeps_its_signature_until_the_operator_is_saved(void **unused)
{
    (void)unused;
    disk_is_full = true;
    prepare(KIND_ADOPT, 1);
    expect(SWARM_REFUSED, "the disk is full");
    disk_is_full = false;
    prepare(KIND_ADOPT, 2);
    expect(SWARM_OK, "signed");
}

static void refuses_malformed_requests(void **unused)
{
    (void)unused;
    for (int fault = 0; fault < 5; fault++) {
        struct adoption_terms *t = &adopter.request.terms;
        prepare(KIND_ADOPT, fault != 0);
        if (fault == 1) t->capacity_gb = 0;
        if (fault == 2) t->zone[0] = 0;
        if (fault == 3) t->label[0] = '\033';
        if (fault == 4) strcpy(t->address, "0.0.0.0:1");
        expect(SWARM_REFUSED, "malformed");
    }
    assert_int_equal(binds + signatures, 0);
}

static void tells_the_secret_to_no_other_key(void **unused)
{
    (void)unused;
    prepare(KIND_ADOPT, 1);
    adopter.node[0] ^= 1;
    call();
    assert_false(adopter.done);
    assert_int_equal(signatures, 0);
}

static struct adoption_code example(void)
{
    struct adoption_code code;
    memset(&code, 0, sizeof code);
    memset(code.node, 0x44, 32);
    memset(code.secret, 0x55, sizeof code.secret);
    adoption_code_add(&code, "203.0.113.7:45831");
    return code;
}

/* The example of docs/formats/peers.md. */
static void has_the_documented_text(void **unused)
{
    char text[WORD_TEXT_CAP];
    struct adoption_code code = example();
    (void)unused;
    adoption_code_format(&code, text);
    assert_string_equal(text, "dsdnnodeaffaarceirceirceirceirceirceirceirceirceirceirceirceircekvkvkvkvkvkvkvkvkvkvkvkvkuarcmrqgmxd"
                              "alrrgezs4nz2gq2tqmzrs2zfydy");
    for (size_t i = 0; text[i]; i++) {
        char kept = text[i];
        text[i] = kept == 'b' ? 'c' : 'b';
        assert_int_equal(adoption_code_parse(text, &code, NULL), DSDN_E_USAGE);
        text[i] = 0;
        assert_int_equal(adoption_code_parse(text, &code, NULL), DSDN_E_USAGE);
        text[i] = kept;
    }
}

static void carries_four_different_addresses(void **unused)
{
    char text[WORD_TEXT_CAP], name[TICKET_ADDRESS_CAP] = "";
    struct adoption_code code = example(), again;
    (void)unused;
    adoption_code_add(&code, "203.0.113.7:45831");
    adoption_code_add(&code, "not an address");
    assert_int_equal(code.address_cnt, 1);
    for (int i = 0; i < ADOPTION_ADDRESSES; i++) {
        for (int k = 0; k < 253; k++) name[k] = (char)(k % 60 == 59 ? '.' : 'a' + i);
        adoption_code_add(&code, name);
    }
    assert_int_equal(code.address_cnt, ADOPTION_ADDRESSES);
    adoption_code_format(&code, text);
    assert_int_equal(adoption_code_parse(text, &again, NULL), 0);
    assert_memory_equal(&again, &code, sizeof code);
    code.address_cnt = 0;
    adoption_code_format(&code, text);
    assert_int_equal(adoption_code_parse(text, &again, NULL), DSDN_E_USAGE);
}

static int refuse_terms(void *self, struct adoption_terms *terms, struct dsdn_error *error)
{
    (void)self, (void)terms;
    return dsdn_fail(error, DSDN_E_USAGE, "no address");
}

static int refuse_to_sign(void *self, const struct adoption_request *request, struct adoption_body *out,
                          struct dsdn_error *error)
{
    (void)self, (void)request, (void)out;
    return dsdn_fail(error, DSDN_E_USAGE, "too large");
}

static void a_refusal_by_the_node_binds_no_operator(void **unused)
{
    (void)unused;
    adoptee.terms = refuse_terms;
    adoptee.sign = refuse_to_sign;
    prepare(KIND_TERMS, 1);
    expect(SWARM_REFUSED, "no address");
    prepare(KIND_ADOPT, 1);
    expect(SWARM_REFUSED, "too large");
    assert_true(!binds && dsdn_zero32(adoptee.operator));
}

static void a_request_is_sent_once_with_its_whole_nonce(void **unused)
{
    (void)unused;
    prepare(KIND_ADOPT, 1);
    adopter.request.nonce = UINT64_MAX;
    adopter.request.terms.datacenter = false;
    for (int link = 0; link < 2; link++) expect(SWARM_OK, "signed");
    assert_true(signatures == 1 && signed_request.nonce == UINT64_MAX && !signed_request.terms.datacenter);
}

static void terms_have_one_of_two_classes(void **unused)
{
    struct adoption_terms terms;
    (void)unused;
    prepare(KIND_TERMS, 1);
    expect(SWARM_OK, "");
    for (uint8_t class_ = 0; class_ < 3; class_++) {
        adopter.response.bytes[4] = class_;
        assert_int_equal(
            adoption_terms_read((struct dsdn_view){adopter.response.bytes, adopter.response.len}, &terms),
            class_ < 2);
        assert_int_equal(terms.datacenter, class_ == 1);
    }
}

static void a_code_needs_a_key_and_valid_addresses(void **unused)
{
    char text[WORD_TEXT_CAP];
    struct adoption_code codes[] = {example(), example()};
    (void)unused;
    memset(codes[0].node, 0, 32);
    strcpy(codes[1].addresses[codes[1].address_cnt++], "0.0.0.0:1");
    for (int i = 0; i < 2; i++) {
        adoption_code_format(&codes[i], text);
        assert_int_equal(adoption_code_parse(text, &codes[i], NULL), DSDN_E_USAGE);
    }
}

static void a_code_has_at_most_four_addresses_and_all_are_valid(void **state)
{
    (void)state;
    static const char *const lists[] = {"\4\1a\1b\1c\1d", "\5\1a\1b\1c\1d\1e", "\1\2a\1"};
    uint8_t content[100] = {1};
    char text[WORD_TEXT_CAP];
    struct adoption_code code;
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        word_put(content + 32 + ADOPTION_SECRET_LEN, lists[i], strlen(lists[i]));
        word_format(&(struct word_kind){"dsdnnode", "code"}, (struct dsdn_view){content, sizeof content},
                    text);
        assert_int_equal(adoption_code_parse(text, &code, NULL), i ? DSDN_E_USAGE : DSDN_OK);
    }
}

static void only_a_request_to_a_node_is_served_and_only_the_first_response_counts(void **state)
{
    (void)state;
    uint8_t body[200] = {[ADOPTION_SECRET_LEN] = 1};
    struct adopter other = {.done = false};
    struct peer_host *caller = peer_net_add(net, "11.2.0.1", NULL),
                     *second = peer_net_add(net, "11.3.0.1", NULL);
    adopter = other;
    memset(body, 0x55, ADOPTION_SECRET_LEN);
    assert_false(swarm_add(caller->swarm, &adopter_protocol, &adopter, NULL) ||
                 swarm_add(second->swarm, &adopter_protocol, &other, NULL));
    assert_true(
        swarm_request(peer_net_link(caller, second), KIND_TERMS, (struct dsdn_view){body, 0}, 1000, 0));
    struct swarm_peer *peer = peer_net_link(caller, node);
    assert_true(swarm_send(peer, KIND_ADOPT, (struct dsdn_view){body, sizeof body}) &&
                swarm_request(peer, KIND_TERMS, (struct dsdn_view){body, 0}, 1000, 0));
    peer_net_run(net, 500);
    assert_true(adopter.done && adopter.status == SWARM_UNSUPPORTED && !signatures && !binds);
    peer_host_stop(second);
}

#define WITH_NODE(test) cmocka_unit_test_setup_teardown(test, open_node, close_node)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_NODE(terms_do_not_use_the_code_up),
        WITH_NODE(signs_for_the_first_operator_only),
        WITH_NODE(needs_every_byte_of_the_secret),
        WITH_NODE(keeps_its_signature_until_the_operator_is_saved),
        WITH_NODE(refuses_malformed_requests),
        WITH_NODE(tells_the_secret_to_no_other_key),
        cmocka_unit_test(has_the_documented_text),
        cmocka_unit_test(carries_four_different_addresses),
        WITH_NODE(a_refusal_by_the_node_binds_no_operator),
        WITH_NODE(a_request_is_sent_once_with_its_whole_nonce),
        WITH_NODE(terms_have_one_of_two_classes),
        cmocka_unit_test(a_code_needs_a_key_and_valid_addresses),
        WITH_NODE(a_code_has_at_most_four_addresses_and_all_are_valid),
        WITH_NODE(only_a_request_to_a_node_is_served_and_only_the_first_response_counts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
