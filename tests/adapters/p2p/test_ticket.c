/* Tickets: what they carry, and what a user is told about a damaged one (adapters/tickets/ticket.h). */
#include "tests/support/scratch.h"

#include "adapters/tickets/ticket.h"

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

static const struct word_kind kind = {"dsdnticket", "ticket"};

static void refuses_malformed_content_with_a_valid_checksum(void **state)
{
    (void)state;
    static const uint8_t cases[][3] = {/* offset, length, value */
                                       {0, 32, 0}, {32, 1, 65}, {33, 1, 0x1f}, {33, 1, 0x7f}, {33, 1, 0x80},
                                       {41, 8, 0}, {97, 32, 0}, {129, 1, 0},   {129, 1, 2},   {163, 1, ' '}};
    const struct ticket t = example();
    char text[TICKET_TEXT_CAP];
    uint8_t content[WORD_CONTENT_MAX], changed[WORD_CONTENT_MAX];
    size_t len = 0;
    assert_false(ticket_format(&t, text, NULL) || word_parse(&kind, text, content, &len, NULL));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        memcpy(changed, content, len);
        memset(changed + cases[i][0], cases[i][2], cases[i][1]);
        word_format(&kind, (struct dsdn_view){changed, len}, text);
        expect_refusal(text, "malformed");
    }
    for (; content[129] < 5; content[129]++, len += 50) memcpy(content + len, content + 130, 50);
    word_format(&kind, (struct dsdn_view){content, len}, text);
    expect_refusal(text, "malformed");
}

static void names_as_many_validators_as_fit_behind_the_older_fields(void **state)
{
    struct ticket t = example();
    char text[TICKET_TEXT_CAP];
    uint8_t plain[WORD_CONTENT_MAX], content[WORD_CONTENT_MAX];
    size_t plain_len = 0, len = 0;
    (void)state;
    assert_false(ticket_format(&t, text, NULL) || word_parse(&kind, text, plain, &plain_len, NULL));
    t.signers.batches = 5;
    t.signers.time_ms = 6;
    for (uint8_t i = 1; i <= TICKET_SIGNERS; i++) {
        t.signers.list[t.signers.cnt++] = (struct ticket_signer){{i}, i};
        expect_round_trip(&t);
    }
    assert_false(ticket_format(&t, text, NULL) || word_parse(&kind, text, content, &len, NULL));
    plain[40] |= 4;
    assert_memory_equal(content, plain, plain_len);
    word_format(&kind, (struct dsdn_view){content, len - 1}, text);
    expect_refusal(text, "malformed");
    content[len - 2] = 0;
    word_format(&kind, (struct dsdn_view){content, len}, text);
    expect_refusal(text, "malformed");
    for (; t.peer_cnt < TICKET_PEERS; t.peer_cnt++) memset(t.peers[t.peer_cnt].address, 'h', 200);
    t.signers.cnt = ticket_signers_max(&t);
    assert_int_equal(ticket_format(&t, text, NULL), 0);
    t.signers.cnt++;
    assert_int_equal(ticket_format(&t, text, NULL), DSDN_E_USAGE);
}

static void writes_only_what_can_be_read(void **state)
{
    (void)state;
    char text[TICKET_TEXT_CAP];
    struct ticket t = example();
    strcpy(t.name, "\x1f ~\x7f");
    assert_false(ticket_format(&t, text, NULL) || ticket_parse(text, &t, NULL));
    assert_string_equal(t.name, "? ~?");
    (void)snprintf(t.peers[0].address, TICKET_ADDRESS_CAP, "%064d@host", 1);
    assert_int_equal(ticket_format(&t, text, NULL), DSDN_E_USAGE);
    t = example();
    memset(t.genesis, 0, 32);
    assert_int_equal(ticket_format(&t, text, NULL), DSDN_E_USAGE);
    (void)snprintf(text, sizeof text, "h%0252d:10", 0);
    assert_false(ticket_address_valid(text));
    (void)snprintf(text, sizeof text, "h%0253d", 0);
    assert_false(ticket_address_valid(text));
}

static void a_word_has_1_to_1344_bytes_and_texts_without_control_characters(void **state)
{
    (void)state;
    static const char *const texts[] = {"\3a ~", "\4abcd", "\2\177a", "\2\037a"};
    uint8_t content[WORD_CONTENT_MAX] = {0};
    char text[WORD_TEXT_CAP];
    size_t len;
    word_format(&kind, (struct dsdn_view){content, sizeof content}, text);
    assert_true(!word_parse(&kind, text, content, &len, NULL) && len == 1344);
    word_format(&kind, (struct dsdn_view){content, 0}, text);
    expect_refusal(text, "typo");
    expect_refusal("dsdnticket\033", "is '?'");
    expect_refusal("dsdnticket\177", "is '?'");
    expect_refusal("dsdnticket~", "is '~'");
    expect_refusal("dsdnticketaieaaagqwvjre", "version 2 and needs a newer release");
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        struct word_reader r = {(const uint8_t *)texts[i], (const uint8_t *)strchr(texts[i], 0), false};
        word_take_text(&r, text, 4);
        assert_int_equal(r.failed, i > 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(has_the_documented_text),
        cmocka_unit_test(carries_the_smallest_and_the_largest),
        cmocka_unit_test(notices_every_typo_and_truncation),
        cmocka_unit_test(survives_line_wraps_and_capitals),
        cmocka_unit_test(tells_addresses_from_the_rest),
        cmocka_unit_test(refuses_malformed_content_with_a_valid_checksum),
        cmocka_unit_test(names_as_many_validators_as_fit_behind_the_older_fields),
        cmocka_unit_test(writes_only_what_can_be_read),
        cmocka_unit_test(a_word_has_1_to_1344_bytes_and_texts_without_control_characters)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
