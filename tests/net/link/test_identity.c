/* The certificate of a key: what is read from it, and that no other bytes pass for it. */
#include "log/hash.h"
#include "net/link/identity.h"
#include "net/link/private.h"
#include "tests/support/scratch.h"

static struct dsdn_sign_key key;

static void key_time_and_fingerprint_are_read(void **unused)
{
    static const uint64_t times[] = {1000, 1800000000000, 4102444799000};
    (void)unused;
    for (size_t i = 0; i < sizeof times / sizeof *times; i++) {
        struct connection_remote remote;
        uint8_t der[CERTIFICATE_LEN], hash[32], fingerprint[32];
        certificate_make(&key, times[i], der);
        assert_null(certificate_read(der, sizeof der, &remote));
        assert_memory_equal(remote.key, key.public_key, 32);
        assert_int_equal(remote.not_after_ms, times[i]);
        dsdn_sha256(der, sizeof der, hash);
        identity_fingerprint(&key, times[i], fingerprint);
        assert_memory_equal(remote.fingerprint, hash, 32);
        assert_memory_equal(fingerprint, hash, 32);
    }
}

static void other_bytes_are_refused(void **unused)
{
    struct connection_remote remote;
    uint8_t der[CERTIFICATE_LEN + 1] = {0};
    (void)unused;
    certificate_make(&key, IDENTITY_NO_EXPIRY, der);
    for (size_t len = 0; len <= sizeof der; len++) assert_int_equal(certificate_read(der, len, &remote) == NULL, len == CERTIFICATE_LEN);
    for (size_t at = 0; at < CERTIFICATE_LEN; at++) {
        der[at] ^= 1;
        if (!certificate_read(der, CERTIFICATE_LEN, &remote)) fail_msg("byte %zu", at);
        der[at] ^= 1;
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(key_time_and_fingerprint_are_read), cmocka_unit_test(other_bytes_are_refused)};
    if (dsdn_sign_self_test(NULL)) return 1;
    dsdn_sign_key_from_seed(&key, (const uint8_t[32]){1});
    return cmocka_run_group_tests(tests, NULL, NULL);
}
