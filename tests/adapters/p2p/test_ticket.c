/* Tickets: what they carry, and what a user is told about a damaged one (adapters/p2p/ticket.h). */
#include "tests/support/scratch.h"

#include "adapters/p2p/ticket.h"

#include <ctype.h>

static struct ticket example(void)
{
    struct ticket t;
    memset(&t, 0, sizeof t);
    memset(t.genesis, 0x11, 32);
    strcpy(t.name, "testnet");
    t.header.height = 7000000;
    memset(t.header.hash, 0x22, 32);
    t.header.time_ms = 1798000000000;
    t.checkpoint.sequence = 412000;
    memset(t.checkpoint.root, 0x33, 32);
    memset(t.peers[0].key, 0x44, 32);
    strcpy(t.peers[0].address, "203.0.113.7:45831");
    t.peer_cnt = 1;
    return t;
}

static void expect_refusal(const char *text, const char *words)
{
    struct ticket t;
    struct dsdn_error error = DSDN_ERROR_INIT;
    assert_int_equal(ticket_parse(text, &t, &error), DSDN_E_USAGE);
    if (!strstr(error.message, words)) fail_msg("no \"%s\" in \"%s\" for %s", words, error.message, text);
}

static void expect_round_trip(const struct ticket *t)
{
    char text[TICKET_TEXT_CAP];
    struct ticket again;
    assert_int_equal(ticket_format(t, text, NULL), 0);
    assert_true(ticket_is_meant(text));
    assert_int_equal(ticket_parse(text, &again, NULL), 0);
    assert_memory_equal(&again, t, sizeof again);
}

/* The example of docs/formats/peers.md. */
static void has_the_documented_text(void **unused)
{
    char text[TICKET_TEXT_CAP];
    struct ticket t = example();
    (void)unused;
    assert_int_equal(ticket_format(&t, text, NULL), 0);
    assert_string_equal(text, "dsdnticketag5qaeirceirceirceirceirceirceirceirceirceirceirceirceira52gk43unzsxia6az5vaaaaaaaaceircei"
                              "rceirceirceirceirceirceirceirceirceirceirceiqaxqtkdiqbaaagasigaaaaaaaagmztgmztgmztgmztgmztgmztgmztgm"
                              "ztgmztgmztgmztgmztgmzqcrceirceirceirceirceirceirceirceirceirceirceirceircecezdamzogaxdcmjtfy3tunbvha"
                              "ztcwyae4iq");
}

static void carries_the_smallest_and_the_largest(void **unused)
{
    char text[TICKET_TEXT_CAP];
    struct ticket t = example();
    (void)unused;
    memset(t.name, 'n', sizeof t.name - 1);
    for (t.peer_cnt = 0; t.peer_cnt < TICKET_PEERS; t.peer_cnt++) {
        memset(t.peers[t.peer_cnt].address, 'h', TICKET_ADDRESS_CAP - 3);
        memcpy(t.peers[t.peer_cnt].address + TICKET_ADDRESS_CAP - 3, ":1", 3);
    }
    expect_round_trip(&t);
    t.peer_cnt++;
    assert_int_equal(ticket_format(&t, text, NULL), DSDN_E_USAGE);
    memset(&t, 0, sizeof t);
    t.genesis[0] = 1;
    assert_int_equal(ticket_format(&t, text, NULL), DSDN_E_USAGE);
    for (t.peer_cnt = 1; strlen(t.peers[0].address) < 6;) { /* every padding of the last digit */
        t.peers[0].address[strlen(t.peers[0].address)] = 'a';
        expect_round_trip(&t);
    }
}

static void notices_every_typo_and_truncation(void **unused)
{
    char text[TICKET_TEXT_CAP], changed[2 * TICKET_TEXT_CAP];
    struct ticket t = example();
    (void)unused;
    assert_int_equal(ticket_format(&t, text, NULL), 0);
    size_t len = strlen(text), start = strlen("dsdnticket");
    for (size_t i = 0; i < len; i++) {
        for (const char *digit = "abcdefghijklmnopqrstuvwxyz234567"; *digit; digit++) {
            memcpy(changed, text, len + 1);
            changed[i] = *digit;
            assert_true(ticket_is_meant(changed));
            if (*digit != text[i]) expect_refusal(changed, i < start ? "beginning" : i < start + 5 ? "ticket" : "typo");
        }
        (void)snprintf(changed, sizeof changed, "%.*s", (int)i, text);
        if (i >= start) assert_true(ticket_is_meant(changed));
        if (i >= start) expect_refusal(changed, "incomplete");
    }
    (void)snprintf(changed, sizeof changed, "%.20s0%s", text, text + 21);
    expect_refusal(changed, "character 21 is '0'");
    (void)snprintf(changed, sizeof changed, "%sab", text);
    expect_refusal(changed, "2 more characters");
    memset(changed + len, 'a', sizeof changed - len - 1);
    changed[sizeof changed - 1] = 0;
    expect_refusal(changed, "more characters");
    assert_true(ticket_is_meant(text + 80));
    expect_refusal(text + 80, "beginning");
}

static void survives_line_wraps_and_capitals(void **unused)
{
    char text[TICKET_TEXT_CAP], wrapped[2 * TICKET_TEXT_CAP];
    struct ticket t = example(), again;
    (void)unused;
    assert_int_equal(ticket_format(&t, text, NULL), 0);
    for (char *at = text; *at; at++) *at = (char)toupper(*at);
    (void)snprintf(wrapped, sizeof wrapped, " %.72s\r\n  %.72s\n\t%s\n", text, text + 72, text + 144);
    assert_true(ticket_is_meant(wrapped));
    assert_int_equal(ticket_parse(wrapped, &again, NULL), 0);
    assert_memory_equal(&again, &t, sizeof t);
}

static void tells_addresses_from_the_rest(void **unused)
{
    static const char *const valid[] = {"203.0.113.7", "10.0.0.1:1", "[2001:db8::1]:65535", "2001:db8::1", "seed.example.org", "node-1:45831"};
    static const char *const invalid[] = {"", ":1", "host:", "host:0", "host:65536", "0.0.0.0:1", "1.2.3", "1.2.3.256", "a b", "http://host", "*:1"};
    (void)unused;
    for (size_t i = 0; i < sizeof valid / sizeof *valid; i++) assert_true(ticket_address_valid(valid[i]) && !ticket_is_meant(valid[i]));
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++) assert_false(ticket_address_valid(invalid[i]));
    assert_false(ticket_is_meant("testnet"));
    assert_false(ticket_is_meant("dsdntickets.example.org"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(has_the_documented_text), cmocka_unit_test(carries_the_smallest_and_the_largest),
                                       cmocka_unit_test(notices_every_typo_and_truncation), cmocka_unit_test(survives_line_wraps_and_capitals),
                                       cmocka_unit_test(tells_addresses_from_the_rest)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
