/* link: --wrap=clock_ticks --wrap=clock_time --wrap=p2p_open --wrap=swarm_add --wrap=swarm_dial
   --wrap=dns_start --wrap=peer_record_decode --wrap=peer_record_verify --wrap=swarm_request
   --wrap=p2p_turn --wrap=p2p_close --wrap=swarm_disconnect */
/* `dsdn peers check`, with a mock swarm and resolver. */
#include "tests/services/stubs.h"

#include "adapters/p2p/discovery.h"
#include "net/link/dns.h"
#include "services/host/control/check.h"
#include "services/host/p2p/p2p.h"

static struct p2p p2p;
static struct {
    const struct swarm_protocol *protocol;
    void *self;
    struct dns_options dns;
    struct swarm_response response;
    uint32_t address_cnt;
    bool undialable, down, congested;
} t;

STUB(int, p2p_open, (const struct p2p_options *o, const struct dsdn_lines *lines, struct p2p **p, ERROR),
     p2p.options = *o, *p = &p2p, call_fails("open", why))
STEP_VOID(p2p_close, struct p2p *p)
STUB(int, swarm_add, (struct swarm * s, const struct swarm_protocol *protocol, void *self, ERROR),
     t.protocol = protocol, t.self = self, DSDN_OK)
STUB(bool, swarm_dial, (struct swarm * s, const struct ip_port *a, const uint8_t *key),
     called("dial .%d:%d key %d", a->ip[15], a->port, key ? key[31] : -1), !t.undialable)
STUB_VOID(swarm_disconnect, (struct swarm_peer * peer, enum bye_reason reason, const char *text),
          called(reason == BYE_PEX_COMPLETED ? "done" : "abort"))
STUB(int, dns_start, (const struct dns_options *o, struct dns_lookup **lookup, ERROR),
     call_fails("dns", why) ? why->code : (t.dns = *o, DSDN_OK))
STUB(const char *, peer_record_decode, (struct dsdn_view bytes, struct peer_record *r),
     *bytes.bytes == 'm' ? "malformed" : NULL)
STUB(bool, peer_record_verify, (struct dsdn_view bytes), *bytes.bytes != 'f')

INSTEAD(bool, swarm_request,
        (struct swarm_peer * peer, uint8_t kind, struct dsdn_view body, uint32_t ms, uint64_t tag))
{
    assert_true(kind == KIND_GET_PEERS && body.len == 3 && !body.bytes[0] &&
                dsdn_load16(body.bytes + 1) == EXCHANGE_MAX);
    return !t.congested;
}

INSTEAD(bool, p2p_turn, (struct p2p * p, uint32_t ms))
{
    struct swarm_peer peer = {.key = {[31] = 9}, .hello.role = ROLE_VALIDATOR};
    struct ip_port addresses[9];
    if (t.dns.done) {
        for (uint8_t i = 0; i < 9; i++) addresses[i] = (struct ip_port){{[10] = 255, 255, 127, 0, 1, i}, 0};
        assert_string_equal(t.dns.name, "seed.test");
        t.dns.done(t.dns.self, addresses, t.address_cnt, t.address_cnt ? NULL : "no such name");
        t.dns.done = NULL;
        return false;
    }
    assert_false(t.undialable);
    if (!t.down) t.protocol->up(t.self, &peer);
    if (!t.down && !t.congested) t.protocol->response(t.self, &peer, &t.response);
    t.protocol->ended(t.self, &(struct swarm_end){.reason = BYE_SHUTDOWN, .text = "ended"});
    return false;
}

static int set_up(void **unused)
{
    reset_stubs();
    memset(&t, 0, sizeof t);
    t.response.status = SWARM_OK;
    return 0;
}

static int tear_down(void **unused)
{
    dsdn_text_free(fresh_text());
    return 0;
}

static const char *check(json_t *sources, uint32_t failures)
{
    struct dsdn_text *text = fresh_text();
    uint32_t failed;
    *calls = 0;
    assert_int_equal(peers_check(sources, text, &failed, NULL), 0);
    assert_int_equal(failed, failures);
    json_decref(sources);
    return text->bytes;
}

static json_t *source(const char *name)
{
    return json_pack("{s:s,s:[{s:s?}]}", "genesis", hex_of((uint8_t[32]){5}), "sources", "name", name);
}

static void only_whole_signed_records_count(void **unused)
{
    uint8_t entries[4][PEER_ADDRESS_LEN + 7] = {{0}};
    for (size_t i = 0; i < 4; i++) {
        entries[i][PEER_ADDRESS_LEN + 4] = 1;
        entries[i][PEER_ADDRESS_LEN + 6] = (uint8_t) "gmfg"[i];
    }
    for (unsigned cut = 0; cut < 3; cut++) {
        t.response.body = (struct dsdn_view){(const uint8_t *)entries, sizeof entries - cut};
        assert_has(check(source("127.0.0.2:7"), 0),
                   "{'results':[{'kind':'static "
                   "peer','name':'127.0.0.2:7','address':'127.0.0.2:7','ok':true,'node_id':'%064d','role':'"
                   "validator','offered':%d}]}",
                   9, cut ? 1 : 2);
        assert_calls("dial .2:7 key -1 done p2p_close");
    }
    assert_true(p2p.options.genesis[0] == 5 && p2p.options.without_parts && !p2p.options.key);
}

static void the_first_cause_of_a_failure_is_reported(void **unused)
{
    static const struct {
        enum swarm_status status;
        const char *text;
    } cases[] = {{SWARM_TIMEOUT, "timeout"},
                 {SWARM_BUSY, "busy"},
                 {SWARM_REFUSED, "refused"},
                 {SWARM_CLOSED, "ended"}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        t.response.status = cases[i].status;
        assert_has(check(source("127.0.0.2"), 1), ": %s'}", cases[i].text);
    }
    t.congested = true;
    assert_has(check(source("127.0.0.2:7"), 1), "'ok':false,'node_id'");
    assert_calls("dial .2:7 key -1 abort p2p_close");
    t.down = true;
    assert_has(check(source("127.0.0.2"), 1), "'ok':false,'failure'");
    assert_has(check(source(NULL), 1), "'name':'','ok':false,'failure':'USAGE");
    assert_has(check(source("seed.test"), 1), "does not resolve: no such name");
    fail_named("dns", DSDN_E_IO);
    assert_has(check(source("seed.test"), 1), "dns was made to fail");
    check(source("0.0.0.0"), 1);
    assert_calls("p2p_close");
    t.undialable = true;
    assert_has(check(source("127.0.0.2"), 1), "cannot be dialled");
}

static void eight_addresses_of_a_seed_are_tried(void **unused)
{
    t.address_cnt = 9;
    const char *text =
        check(json_pack("{s:[{s:s,s:b},{s:s}]}", "sources", "name", "seed.test:5", "seed", 1, "name", ""), 1);
    assert_int_equal(count_in(text, "\"seed\""), 8);
    assert_has(calls, "dial .7:5 key -1 done p2p_close");
}

static void the_own_port_is_tried_unless_it_is_behind_a_router(void **unused)
{
    static const char *const states[] = {NULL, "unknown", "direct", "relayed", "unreachable"};
    for (size_t i = 0; i < COUNT(states); i++) {
        const char *text = check(json_pack("{s:s,s:s,s:{s:s?,s:s?}}", "address", "127.0.0.3:4", "node_id",
                                           hex_of((uint8_t[32]){[31] = 6}), "reach", "state", states[i],
                                           "summary", i == 2 ? NULL : "why"),
                                 i == 4);
        assert_calls(i < 3 ? "dial .3:4 key 6 done p2p_close" : "p2p_close");
        if (i < 2)
            assert_lacks(text, "reach");
        else
            assert_has(text, "'reach':'%s','reach_summary':'%s'", states[i], i == 2 ? "" : "why");
    }
}

static void the_own_port_is_tried_where_it_is_published_and_loopback_is_no_answer_to_a_name(void **unused)
{
    static const char format[] = "{s:s,s:[s],s:s*}";
    assert_has(check(json_pack(format, "address", "own.test:4", "published", "11.0.0.3:4", "hidden", NULL), 0),
               "'name':'own.test:4','address':'11.0.0.3:4','ok':true");
    assert_has(check(json_pack(format, "address", "own.test:4", "published", "127.0.1.1:4", "hidden", NULL), 1),
               "'address':'127.0.1.1:4','ok':false,'failure':'only this machine");
    check(json_pack(format, "address", "localhost:4", "published", "127.0.0.1:4", "hidden", NULL), 0);
    assert_has(check(json_pack(format, "address", "10.0.0.3:4", "published", "10.0.0.3:4", "hidden", "why"), 1),
               "'failure':'no address is published: why'");
}

static void a_source_that_is_no_seed_is_a_static_peer(void **unused)
{
    assert_has(check(json_pack("{s:[{s:s,s:b}]}", "sources", "name", "127.0.0.2", "seed", 0), 0),
               "'kind':'static peer'");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_whole_signed_records_count),
        TEST(the_first_cause_of_a_failure_is_reported),
        TEST(eight_addresses_of_a_seed_are_tried),
        TEST(the_own_port_is_tried_unless_it_is_behind_a_router),
        TEST(the_own_port_is_tried_where_it_is_published_and_loopback_is_no_answer_to_a_name),
        TEST(a_source_that_is_no_seed_is_a_static_peer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
