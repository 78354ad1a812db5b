/* link: --wrap=dsdn_follow_engine --wrap=dsdn_members_of --wrap=committee_ask --wrap=dsdn_carry_answer
 * --wrap=dsdn_applicant_new */
/* The committee file, and the URLs that coordinators tell each other and their clients.  Member i has the key
 * {i}; this is member 1. */
#include "tests/support/chain_util.h"

#include "products/network/coordinator/committee_private.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"

#define KEY(first) first "00000000000000000000000000000000000000000000000000000000000000"

static struct chain chain;
static struct coordinator c;
static struct coordinator_options options;
static struct committee m;
static uint8_t other; /* the second member */
static uint64_t asked_cnt, asked_tag;
static char answered[512];
static bool registers;

INSTEAD(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f))
{
    return (void)f, chain.log.engine;
}

INSTEAD(bool, dsdn_members_of, (const struct dsdn_state *s, uint64_t epoch, struct dsdn_members *members))
{
    (void)s;
    *members = (struct dsdn_members){.epoch = epoch, .cnt = 2, .list = {{.key = {1}}, {.key = {other}}}};
    return true;
}

INSTEAD(bool, committee_ask,
        (struct committee * committee, const uint8_t key[32], uint64_t tag, struct dsdn_view head,
         struct dsdn_view body))
{
    (void)committee;
    assert_true(key[0] == other && tag != asked_tag && head.len == 8 && body.len == 32);
    asked_tag = tag;
    asked_cnt++;
    return true;
}

INSTEAD(void, dsdn_carry_answer, (struct dsdn_carry * carrier, uint32_t slot, struct dsdn_view bytes))
{
    (void)carrier, (void)slot;
    (void)snprintf(answered, sizeof answered, "%.*s", (int)bytes.len, (const char *)bytes.bytes);
}

/* Its failure ends committee_open before that needs a log. */
INSTEAD(struct dsdn_applicant *, dsdn_applicant_new, (const struct dsdn_applicant_options *o))
{
    registers = o->address != NULL;
    return NULL;
}

static int begin(void **state)
{
    (void)state;
    chain_open(&chain, NULL);
    memset(&c, 0, sizeof c);
    memset(&m, 0, sizeof m);
    memset(&options, 0, sizeof options);
    c.seq.options = &options;
    c.seq.host.options = &options.host;
    c.committee = &m;
    m.c = &c;
    m.key.public_key[0] = 1;
    other = 2;
    asked_cnt = asked_tag = 0;
    return 0;
}

static int end(void **state)
{
    (void)state;
    chain_close(&chain);
    return 0;
}

static bool hear(enum dsdn_carry_what what, uint64_t tag, const char *text)
{
    return peers_handle(&m, &(struct dsdn_carry_in){
                                .what = what, .tag = tag, .bytes = {(const uint8_t *)text, strlen(text)}});
}

static void assert_listed(const char *part)
{
    struct dsdn_text t;
    dsdn_text_init(&t, 4096, 0);
    peers_write(&c, &t);
    if (!strstr(t.bytes, part)) fail_msg("%s is missing from %s", part, t.bytes);
    dsdn_text_free(&t);
}

static void the_own_url_never_names_all_interfaces(void **state)
{
    static const struct {
        const char *listen, *seat, *url;
    } cases[] = {{"a.test:0", "b.test:1", "http://a.test:80"},
                 {"::1:0", NULL, "http://[::1]:80"},
                 {"[::1]:0", NULL, "http://[::1]:80"},
                 {"0.0.0.0:0", NULL, ""},
                 {"[::]:0", "b.test:1", "http://b.test:80"},
                 {"[::]:0", "0.0.0.0:1", ""},
                 {"*:0", NULL, ""},
                 {"*:0", "b.test:1", "http://b.test:80"},
                 {"[::]:0", "*:1", ""}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        options.listen = cases[i].listen;
        c.committee = cases[i].seat ? &m : NULL;
        if (cases[i].seat) strcpy(m.address, cases[i].seat);
        c.url[0] = 0;
        assert_int_equal(peers_set_url(&c, 80, NULL), DSDN_OK);
        assert_string_equal(c.url, cases[i].url);
    }
    assert_true(roster_add(&m.roster, KEY("01") "@c.test:1"));
    options.host.tls_cert = "cert.pem";
    assert_int_equal(peers_set_url(&c, 443, NULL), DSDN_OK);
    assert_string_equal(c.url, "https://c.test:443");
}

static void a_seat_on_all_interfaces_is_not_registered(void **state)
{
    static const char *const seats[] = {"a.test:1", "0.0.0.0:1", "[::]:1", "*:1", "a.test:0"};
    static struct path dir;
    (void)state;
    dir = scratch_make();
    options.host.data = dir.text;
    c.seq.genesis = chain.log.genesis;
    for (size_t i = 0; i < sizeof seats / sizeof *seats; i++) {
        options.seat = seats[i];
        c.seq.key = chain.keys[ALICE];
        assert_int_equal(committee_load(&options, &c.seq.key, &c.committee, NULL), DSDN_OK);
        assert_int_equal(committee_open(&c, NULL), DSDN_E_NO_MEMORY);
        committee_close(c.committee);
        assert_int_equal(registers, i == 0);
    }
    scratch_remove(&dir);
}

static void a_public_url_is_one_url_of_at_most_300_characters(void **state)
{
    static const char *const wrong[] = {"ftp://a.test", "http://a.test/,b", "http://a.test/ b",
                                        "http://a.test/\x7f"};
    static char url[302];
    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        options.public_url = wrong[i];
        assert_int_equal(peers_set_url(&c, 80, NULL), DSDN_E_USAGE);
    }
    options.public_url = "http://a.test/~b";
    assert_int_equal(peers_set_url(&c, 80, NULL), DSDN_OK);
    options.public_url = url;
    (void)snprintf(url, sizeof url, "http://a.test/%0286d", 0);
    assert_int_equal(peers_set_url(&c, 80, NULL), DSDN_OK);
    assert_string_equal(c.url, url);
    url[300] = '0';
    assert_int_equal(peers_set_url(&c, 80, NULL), DSDN_E_USAGE);
}

static void a_member_is_asked_ever_more_rarely_but_once_a_minute(void **state)
{
    static const uint64_t times_ms[] = {0,    100,   300,   700,   1500,   3100,
                                        6300, 12700, 25500, 51100, 102300, 162300};
    (void)state;
    for (size_t i = 0; i < sizeof times_ms / sizeof *times_ms; i++) {
        if (i) peers_ask(&m, times_ms[i] - 100);
        assert_int_equal(asked_cnt, i);
        peers_ask(&m, times_ms[i]);
        assert_int_equal(asked_cnt, i + 1);
    }
}

static void a_url_is_listed_until_its_member_withdraws_it_or_is_replaced(void **state)
{
    char too_long[310];
    (void)state;
    (void)snprintf(too_long, sizeof too_long, "DSDNURL1http://a.test/%0287d", 0);
    peers_ask(&m, 0);
    assert_true(hear(DSDN_CARRY_ANSWER, asked_tag, "DSDNURL1http://b.test"));
    assert_true(hear(DSDN_CARRY_ANSWER, asked_tag, "DSDNURL1no url"));
    assert_true(hear(DSDN_CARRY_ANSWER, asked_tag, too_long));
    assert_false(hear(DSDN_CARRY_ANSWER, asked_tag, "DSDNURL2http://c.test"));
    assert_false(hear(DSDN_CARRY_ANSWER, asked_tag & INT64_MAX, "DSDNURL1http://c.test"));
    assert_listed("\"coordinators\":[\"http://b.test\"]");
    assert_true(hear(DSDN_CARRY_ANSWER, asked_tag, "DSDNURL1"));
    assert_listed("\"coordinators\":[]");
    assert_true(hear(DSDN_CARRY_ANSWER, asked_tag, "DSDNURL1http://b.test"));
    other = 3;
    peers_ask(&m, 100);
    assert_listed("\"coordinators\":[]");
}

static void the_url_is_told_only_within_the_network(void **state)
{
    (void)state;
    memset(c.seq.genesis.hash, 'g', 32);
    strcpy(c.url, "http://a.test");
    assert_false(hear(DSDN_CARRY_REQUEST, 0, "DSDNURL1gggggggggggggggggggggggggggggggx"));
    assert_false(hear(DSDN_CARRY_REQUEST, 0, "DSDNURL1ggggggggggggggggggggggggggggggggg"));
    assert_true(hear(DSDN_CARRY_REQUEST, 0, "DSDNURL1gggggggggggggggggggggggggggggggg"));
    assert_string_equal(answered, "DSDNURL1http://a.test");
}

static void an_emergency_url_that_may_hold_a_secret_is_not_listed(void **state)
{
    static const char *const cases[][2] = {
        {"emergency:http://e.test/witness quorum:q.test:1", "\"emergency\":\"http://e.test/witness\""},
        {"emergency:http://e.test/secret/witness", "\"emergency\":null"},
        {"emergency:http://e.test/witness/secret", "\"emergency\":null"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        strcpy(c.seq.outage.layers, cases[i][0]);
        assert_listed(cases[i][1]);
    }
}

static void members_are_numbered_by_their_keys(void **state)
{
    static const char *const wrong[] = {
        KEY("01"),
        KEY("1") "@a:1",
        KEY("01") "@a",
        KEY("01") "@a:",
        KEY("01") "@:1",
        KEY("01") "@a:0",
        KEY("01") "@a:65536",
        KEY("01") "@a:18446744073709551617",
        KEY("01") "@a:1x"
    };
    char text[400];
    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) assert_false(roster_add(&m.roster, wrong[i]));
    (void)snprintf(text, sizeof text, KEY("01") "@%0254d:1", 0);
    assert_false(roster_add(&m.roster, text));
    for (unsigned i = DSDN_FROST_MEMBERS_MAX; i > 0; i--) {
        (void)snprintf(text, sizeof text, "%064x@%0253u:1", i, i);
        assert_true(roster_add(&m.roster, text));
    }
    assert_false(roster_add(&m.roster, KEY("01") "@a:1"));
    for (unsigned i = 0; i < DSDN_FROST_MEMBERS_MAX; i++) {
        const struct dsdn_member *member = &m.roster.members.list[i];
        assert_int_equal(member->id, i + 1);
        assert_int_equal(strtoul(roster_address(&m.roster, member->key), NULL, 10), i + 1);
    }
    m.roster.members.cnt = 0;
    assert_true(roster_add(&m.roster, KEY("01") "@[::1]:65535"));
}

static void a_committee_file_is_written_once_and_needs_every_field(void **state)
{
    static const char *const parts[] = {"threshold",   "group_public",   "tss_transcript",
                                        "members",     "coordinator_id", "share_public",
                                        "share_index", "address",        ":7"};
    static struct roster loaded;
    const struct path dir = scratch_make(), file = sub(&dir, "committee.json");
    size_t len;
    (void)state;
    assert_true(roster_add(&m.roster, KEY("01") "@a.test:7"));
    m.roster.members.threshold = 1;
    m.roster.transcript[0] = 2;
    assert_int_equal(roster_write(file.text, &m.roster, NULL), DSDN_OK);
    assert_int_equal(roster_write(file.text, &m.roster, NULL), DSDN_E_EXISTS);
    assert_int_equal(roster_read(file.text, &loaded, NULL), DSDN_OK);
    assert_true(loaded.members.cnt == 1 && loaded.members.threshold == 1 && loaded.transcript[0] == 2);
    uint8_t *text = slurp(file.text, &len);
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        char *part = memmem(text, len, parts[i], strlen(parts[i]));
        *part = '_';
        spew(file.text, text, len);
        assert_int_equal(roster_read(file.text, &loaded, NULL), DSDN_E_MALFORMED);
        *part = parts[i][0];
    }
    free(text);
    scratch_remove(&dir);
}

static void only_members_with_a_seat_and_a_url_are_passed_on(void **state)
{
    static struct coordinators list;
    (void)state;
    assert_true(roster_add(&m.roster, KEY("02") "@b.test:1") && roster_add(&m.roster, KEY("03") "@c.test:1"));
    m.peers[0] = (struct peer){.key = {3}};
    m.peers[1] = (struct peer){.key = {4}, .url = "https://d.test"};
    m.peers[DSDN_FROST_MEMBERS_MAX - 1] = (struct peer){.key = {2}, .url = "https://b.test"};
    c.committee = NULL;
    peers_add_members(&c, &list);
    assert_int_equal(list.cnt, 0);
    c.courier = &m;
    peers_add_members(&c, &list);
    assert_int_equal(list.cnt, 1);
    assert_string_equal(list.urls[0], "https://b.test");
}

static void a_cut_answer_is_ignored(void **state)
{
    (void)state;
    peers_ask(&m, 0);
    struct dsdn_carry_in in = {
        .what = DSDN_CARRY_ANSWER, .tag = asked_tag, .bytes = {(const uint8_t *)"DSDNURL1", 7}};
    assert_false(peers_handle(&m, &in));
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, begin, end)
    const struct CMUnitTest tests[] = {
        CASE(the_own_url_never_names_all_interfaces),
        CASE(a_seat_on_all_interfaces_is_not_registered),
        CASE(a_public_url_is_one_url_of_at_most_300_characters),
        CASE(a_member_is_asked_ever_more_rarely_but_once_a_minute),
        CASE(a_url_is_listed_until_its_member_withdraws_it_or_is_replaced),
        CASE(the_url_is_told_only_within_the_network),
        CASE(an_emergency_url_that_may_hold_a_secret_is_not_listed),
        CASE(members_are_numbered_by_their_keys),
        CASE(a_committee_file_is_written_once_and_needs_every_field),
        CASE(only_members_with_a_seat_and_a_url_are_passed_on),
        CASE(a_cut_answer_is_ignored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
