/* Invitations and their messages (services/host/invitation.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include "services/host/invitation.h"

#include <cmocka.h>

static struct dsdn_sign_key wallet, thief;
static struct invitation invitation = {INVITED_NODE, .secret = {7}, .expires_ms = 1000,
                                       .address = "a.example:1"};
static const struct dsdn_view text = {(const uint8_t *)"body", 4};

static void a_word_is_for_one_role_until_it_expires(void **unused)
{
    char word[WORD_TEXT_CAP], again[WORD_TEXT_CAP];
    struct invitation read;
    (void)unused;
    invitation_format(&invitation, word);
    assert_int_equal(invitation_parse(word, INVITED_VALIDATOR, &read, NULL), DSDN_E_USAGE);
    assert_int_equal(invitation_parse(word, INVITED_NODE, &read, NULL), 0);
    invitation_format(&read, again);
    assert_string_equal(word, again);
    assert_int_equal(invitation_check_time(&read, 999, NULL), 0);
    assert_int_equal(invitation_check_time(&read, 1000, NULL), DSDN_E_USAGE);
    strcpy(read.address, "../a:1");
    invitation_format(&read, word);
    assert_int_equal(invitation_parse(word, INVITED_NODE, &read, NULL), DSDN_E_USAGE);
}

static void a_word_may_be_copied_with_its_label_and_quotes(void **unused)
{
    static const char *const around[][2] = {{"a.example:1 ", "\n"},
                                            {"\"", "\""},
                                            {" '[::1]:1 ", "'"},
                                            {"a.example:1 `", "`"},
                                            {"\u201c", "\u201d"}};
    char word[WORD_TEXT_CAP], line[2 * WORD_TEXT_CAP + 32];
    struct invitation read;
    (void)unused;
    invitation_format(&invitation, word);
    for (size_t i = 0; i < sizeof around / sizeof *around; i++) {
        stpcpy(stpcpy(stpcpy(line, around[i][0]), word), around[i][1]);
        assert_true(invitation_is_meant(line));
        assert_int_equal(invitation_parse(line, INVITED_NODE, &read, NULL), 0);
        assert_memory_equal(read.secret, invitation.secret, 32);
    }
    stpcpy(stpcpy(stpcpy(line, word), "\nb.example:1 "), word);
    assert_int_equal(invitation_parse(line, INVITED_NODE, &read, NULL), DSDN_E_USAGE);
}

static bool accepts(const struct invitation *i, bool is_request, const uint8_t *bytes, size_t len)
{
    struct dsdn_view body, message = {bytes, len};
    return is_request ? invitation_read_request(i, message, &body) != 0
                      : invitation_read_answer(i, INVITATION_CODE, message, &body);
}

static void only_genuine_messages_count(void **unused)
{
    struct dsdn_buffer m = {NULL, 0, 0};
    struct invitation other = invitation;
    (void)unused;
    other.secret[31]++;
    for (int is_request = 0; is_request < 2; is_request++) {
        assert_int_equal(is_request
                             ? invitation_write_request(&invitation, &wallet, INVITATION_CODE, text, &m, NULL)
                             : invitation_write_answer(&invitation, INVITATION_CODE, text, &m, NULL),
                         0);
        assert_true(accepts(&invitation, is_request, m.bytes, m.len));
        assert_false(accepts(&other, is_request, m.bytes, m.len));
        for (size_t at = 0; at < m.len; at++) {
            assert_false(accepts(&invitation, is_request, m.bytes, at));
            m.bytes[at] ^= 1;
            assert_false(accepts(&invitation, is_request, m.bytes, m.len));
            m.bytes[at] ^= 1;
        }
    }
    assert_int_equal(invitation_write_request(&invitation, &thief, INVITATION_CODE, text, &m, NULL), 0);
    assert_false(accepts(&invitation, true, m.bytes, m.len));
    assert_int_equal(invitation_write_answer(&invitation, INVITATION_HELLO, text, &m, NULL), 0);
    assert_false(accepts(&invitation, false, m.bytes, m.len));
    dsdn_buffer_free(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_word_is_for_one_role_until_it_expires),
                                       cmocka_unit_test(a_word_may_be_copied_with_its_label_and_quotes),
                                       cmocka_unit_test(only_genuine_messages_count)};
    dsdn_sign_key_from_seed(&wallet, (const uint8_t[32]){1});
    dsdn_sign_key_from_seed(&thief, (const uint8_t[32]){2});
    memcpy(invitation.wallet, wallet.public_key, 32);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
