/* The certificate of a key: what is read from it, and that no other bytes pass for it. */
#include "log/hash.h"
#include "net/link/identity.h"
#include "net/link/private.h"
#include "tests/support/scratch.h"

#include <openssl/x509v3.h>
#include <sys/socket.h>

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

/* A certificate of OpenSSL's making that expired in 1969, with so many bytes in an extension. */
static const char *read_foreign(int key_type, int padding, size_t *len, struct connection_remote *remote)
{
    static const uint8_t zeros[CERTIFICATE_MAX];
    uint8_t der[2 * CERTIFICATE_MAX], *end = der;
    EVP_PKEY *secret = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, key.secret, 32);
    EVP_PKEY *named = EVP_PKEY_new_raw_public_key(key_type, NULL, key.public_key, 32);
    ASN1_OCTET_STRING *id = ASN1_OCTET_STRING_new();
    X509 *c = X509_new();
    assert_true(ASN1_OCTET_STRING_set(id, zeros, padding) &&
                X509_add1_ext_i2d(c, NID_subject_key_identifier, id, 0, 0));
    assert_true(ASN1_TIME_set(X509_getm_notBefore(c), -2) && ASN1_TIME_set(X509_getm_notAfter(c), -2));
    assert_true(X509_set_pubkey(c, named) && X509_sign(c, secret, NULL));
    *len = (size_t)i2d_X509(c, &end);
    X509_free(c);
    ASN1_OCTET_STRING_free(id);
    EVP_PKEY_free(named);
    EVP_PKEY_free(secret);
    return certificate_read(der, *len, remote);
}

static void a_foreign_certificate_needs_ed25519_and_at_most_4096_bytes(void **state)
{
    struct connection_remote remote;
    size_t len;
    (void)state;
    assert_string_equal(read_foreign(EVP_PKEY_X25519, 1000, &len, &remote),
                        "its certificate has no valid Ed25519 key");
    int room = 1000 + 4096 - (int)len;
    assert_null(read_foreign(EVP_PKEY_ED25519, room, &len, &remote));
    assert_true(len == 4096 && remote.not_after_ms == 0);
    assert_string_equal(read_foreign(EVP_PKEY_ED25519, room + 1, &len, &remote),
                        "its certificate is malformed");
}

static void an_identity_without_a_key_gets_a_new_one_and_resumes_no_session(void **state)
{
    struct identity *a, *b;
    (void)state;
    assert_int_equal(identity_new(NULL, IDENTITY_NO_EXPIRY, &a, NULL), 0);
    assert_int_equal(identity_new(NULL, IDENTITY_NO_EXPIRY, &b, NULL), 0);
    assert_memory_not_equal(identity_key(a)->public_key, identity_key(b)->public_key, 32);
    SSL_CTX *context = identity_context(a);
    assert_int_equal(SSL_CTX_get_options(context),
                     SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE);
    assert_true(SSL_CTX_get_mode(context) & SSL_MODE_RELEASE_BUFFERS &&
                SSL_CTX_get_mode(context) & SSL_MODE_NO_AUTO_CHAIN);
    assert_false(SSL_CTX_get_session_cache_mode(context) || SSL_CTX_get_num_tickets(context) ||
                 SSL_CTX_get_recv_max_early_data(context));
    assert_true(SSL_CTX_get_max_cert_list(context) == 4096 &&
                SSL_CTX_get_min_proto_version(context) == TLS1_3_VERSION);
    assert_int_equal(SSL_CTX_get_verify_mode(context), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT);
    assert_string_equal(SSL_CIPHER_get_name(sk_SSL_CIPHER_value(SSL_CTX_get_ciphers(context), 1)),
                        "TLS_CHACHA20_POLY1305_SHA256");
    identity_free(a);
    identity_free(b);
}

static void a_handshake_waits_for_room_and_needs_the_protocol_confirmed(void **state)
{
    static const char *const failures[] = {"no failure", "it is a TLS server for another protocol",
                                           "Broken pipe"};
    static uint8_t filler[1 << 16];
    (void)state;
    for (int i = 0; i < 3; i++) {
        struct identity *identity;
        int pair[2];
        assert_int_equal(identity_new(&key, IDENTITY_NO_EXPIRY, &identity, NULL), 0);
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
        if (i == 1) SSL_CTX_set_alpn_select_cb(identity_context(identity), NULL, NULL);
        struct connection *client =
            connection_over(&(struct connection_stream){.fd = pair[0]}, CONNECTION_RPC, identity);
        struct connection *server =
            connection_accept(&(struct connection_stream){.fd = pair[1]}, identity, 1u << CONNECTION_RPC);
        assert_true(connection_open(client) == CONNECTION_WANTS_READ &&
                    connection_open(server) == CONNECTION_WANTS_READ);
        while (write(pair[0], filler, sizeof filler) > 0) continue;
        assert_int_equal(connection_open(client), CONNECTION_WANTS_WRITE);
        while (read(pair[1], filler, sizeof filler) > 0) continue;
        if (i == 2) shutdown(pair[1], SHUT_RD);
        assert_int_equal(connection_open(client), i ? CONNECTION_FAILED : CONNECTION_OPEN);
        assert_string_equal(connection_failure(client), failures[i]);
        connection_close(client);
        connection_close(server);
        identity_free(identity);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(key_time_and_fingerprint_are_read), cmocka_unit_test(other_bytes_are_refused),
        cmocka_unit_test(a_foreign_certificate_needs_ed25519_and_at_most_4096_bytes),
        cmocka_unit_test(an_identity_without_a_key_gets_a_new_one_and_resumes_no_session),
        cmocka_unit_test(a_handshake_waits_for_room_and_needs_the_protocol_confirmed)};
    if (dsdn_sign_self_test(NULL)) return 1;
    dsdn_sign_key_from_seed(&key, (const uint8_t[32]){1});
    return cmocka_run_group_tests(tests, NULL, NULL);
}
