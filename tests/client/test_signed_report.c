/* The signature under a report of `dsdn certify`. */
#include "tests/support/scratch.h"

#include "client/operator/signed_report.h"

static void every_byte_is_covered(void **state)
{
    char text[512] = SIGNED_REPORT_HEAD "result failed\n";
    struct dsdn_sign_key key, other;
    (void)state;
    dsdn_sign_key_from_seed(&key, (const uint8_t[32]){1});
    dsdn_sign_key_from_seed(&other, (const uint8_t[32]){2});
    size_t body_len = strlen(text), len = client_signed_report_sign(text, body_len, &key);
    assert_int_equal(len, strlen(text));
    text[len] = '\n';
    for (size_t end = 0; end <= len + 1; end++) assert_int_equal(client_signed_report_verify(text, end, key.public_key, NULL) == DSDN_OK, end >= len - 1);
    for (size_t i = 0; i < len; i++) {
        text[i] ^= 1;
        assert_int_not_equal(client_signed_report_verify(text, len, key.public_key, NULL), DSDN_OK);
        text[i] ^= 1;
    }
    len = client_signed_report_sign(text, body_len, &other);
    assert_int_equal(client_signed_report_verify(text, len, key.public_key, NULL), DSDN_E_SIGNATURE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_byte_is_covered)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
