/* link: --wrap=uv_now --wrap=stat */
/* HTTPS between the server and the client in this process: certificate files, their renewal, and waiting
 * handshakes. */
#include "net/http.h"
#include "net/server/private.h"
#include "net/server/proxying.h"
#include "tests/support/running_clock.h"
#include "tests/support/scratch.h"

#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <poll.h>

static uv_loop_t loop;
static struct dsdn_server *server;
static struct dsdn_error error;
static struct path dir, chains[2], keys[2];
static uint64_t now_ms = 1000000;
static int renewals, refusals;
static const char *algorithm = "ED25519";

__typeof__(uv_now) __wrap_uv_now;
uint64_t __wrap_uv_now(const uv_loop_t *unused)
{
    (void)unused;
    return now_ms;
}

static void write_key(const char *path, EVP_PKEY *key, const char *passphrase)
{
    FILE *file = fopen(path, "w");
    assert_true(PEM_write_PKCS8PrivateKey(file, key, passphrase ? EVP_aes_128_cbc() : NULL, passphrase,
                                          passphrase ? (int)strlen(passphrase) : 0, NULL, NULL));
    assert_int_equal(fclose(file), 0);
}

static void write_pair(int i, const char *passphrase)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, algorithm, "P-256");
    X509 *certificate = X509_new();
    X509_NAME *name = X509_get_subject_name(certificate);
    FILE *file = fopen(chains[i].text, "w");
    assert_true(
        X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC, (const uint8_t *)"127.0.0.1", -1, -1, 0));
    assert_true(X509_set_issuer_name(certificate, name) && X509_set_pubkey(certificate, key));
    assert_true(ASN1_TIME_set_string(X509_getm_notBefore(certificate), "000101000000Z"));
    assert_true(ASN1_TIME_set_string(X509_getm_notAfter(certificate), "99991231235959Z"));
    assert_true(X509_sign(certificate, key, NULL) && PEM_write_X509(file, certificate));
    assert_int_equal(fclose(file), 0);
    write_key(keys[i].text, key, passphrase);
    X509_free(certificate);
    EVP_PKEY_free(key);
}

static void on_get(void *self, struct dsdn_request *r)
{
    (void)self;
    dsdn_answer(r, 200, NULL, "", 0);
}

static struct dsdn_request *unanswered;

static void on_tunnel(void *self, struct dsdn_request *r)
{
    (void)self;
    unanswered = r;
}

static void on_renewed(void *self, const struct dsdn_error *why)
{
    (void)self;
    ++*(why ? &refusals : &renewals);
}

static int start(const char *chain, const char *key)
{
    static const struct dsdn_route routes[] = {{.method = "GET", .path = "/", .answer = on_get},
                                               {.method = "GET", .path = "/tunnel", .answer = on_tunnel},
                                               {.method = NULL}};
    const struct dsdn_server_options options = {.loop = &loop,
                                                .host = "[127.0.0.1]",
                                                .routes = routes,
                                                .tls_cert = chain,
                                                .tls_key = key,
                                                .renewed = on_renewed};
    error = (struct dsdn_error)DSDN_ERROR_INIT;
    return dsdn_server_new(&options, &server, &error);
}

static void pass(uint64_t ms)
{
    now_ms += ms;
    server->sweep->timer_cb(server->sweep);
    for (int i = 0; i < 16; i++) (void)uv_run(&loop, UV_RUN_NOWAIT);
}

/* Whether a client that trusts only this certificate gets a response. */
static bool presents(const struct path *trusted)
{
    char url[64];
    struct dsdn_http *http;
    struct dsdn_http_call *call;
    struct dsdn_http_answer answer;
    setenv("SSL_CERT_FILE", trusted->text, 1);
    snprintf(url, sizeof url, "https://127.0.0.1:%u/", dsdn_server_port(server));
    assert_int_equal(dsdn_http_new(0, &http, NULL), 0);
    assert_int_equal(
        dsdn_http_start(http, &(struct dsdn_http_request){.url = url, .get = true, .timeout_ms = 600000},
                        &call, NULL),
        0);
    for (; !dsdn_http_done(call, &answer); (void)uv_run(&loop, UV_RUN_NOWAIT))
        assert_int_equal(dsdn_http_run(http, 1, NULL), 0);
    assert_true(answer.status == 200 || (answer.end == DSDN_HTTP_TLS && *answer.detail));
    dsdn_http_end_call(http, call);
    dsdn_http_free(http);
    return answer.status == 200;
}

static int set_up(void **state)
{
    (void)state;
    signal(SIGPIPE, SIG_IGN);
    dir = scratch_make();
    setenv("SSL_CERT_DIR", dir.text, 1);
    for (int i = 0; i < 2; i++) {
        chains[i] = sub(&dir, i ? "next.pem" : "chain.pem");
        keys[i] = sub(&dir, i ? "next.key" : "chain.key");
        write_pair(i, NULL);
    }
    return uv_loop_init(&loop);
}

static int tear_down(void **state)
{
    (void)state;
    dsdn_server_free(server);
    scratch_remove(&dir);
    return uv_loop_close(&loop);
}

void pause_leak_check(void) __asm__("__lsan_disable") __attribute__((weak));
void resume_leak_check(void) __asm__("__lsan_enable") __attribute__((weak));

static void unusable_files_are_explained(void **state)
{
    const struct path missing = sub(&dir, "missing"), broken = sub(&dir, "broken");
    const char *const cases[][3] = {{missing.text, keys[0].text, "cannot read the TLS certificate"},
                                    {chains[0].text, missing.text, "cannot read the TLS key"},
                                    {keys[0].text, keys[0].text, "not a PEM file with a CERTIFICATE"},
                                    {chains[0].text, chains[0].text, "not a PEM file with a PRIVATE KEY"},
                                    {chains[1].text, keys[0].text, "chain.key is not the key of"},
                                    {chains[1].text, keys[1].text, "next.key is encrypted"},
                                    {broken.text, keys[0].text, "cannot use"}};
    (void)state;
    write_pair(1, "secret");
    spew_private(broken.text, "-----BEGIN CERTIFICATE-----\n");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        /* GnuTLS 3.7 does not free a certificate that it cannot parse. */
        bool leaks = cases[i][0] == broken.text && pause_leak_check;
        if (leaks) pause_leak_check();
        int rc = start(cases[i][0], cases[i][1]);
        if (leaks) resume_leak_check();
        if (rc != DSDN_E_MALFORMED || !strstr(error.message, cases[i][2]))
            fail_msg("%s: %s", cases[i][2], error.message);
    }
}

static void a_certificate_is_replaced_once_both_files_match(void **state)
{
    const struct path first = sub(&dir, "first.pem");
    (void)state;
    assert_int_equal(link(chains[0].text, first.text), 0);
    assert_int_equal(start(chains[0].text, keys[0].text), 0);
    pass(0);
    assert_true(presents(&first) && !presents(&chains[1]) && !refusals && !renewals);
    assert_int_equal(rename(chains[1].text, chains[0].text), 0);
    pass(0);
    pass(0);
    assert_true(presents(&first) && refusals == 1 && !renewals);
    assert_int_equal(rename(keys[1].text, keys[0].text), 0);
    pass(0);
    assert_true(presents(&chains[0]) && refusals == 1 && renewals == 1);
}

static void a_stalled_handshake_is_suspended_until_its_deadline(void **state)
{
    const struct sockaddr_in from = {.sin_family = AF_INET};
    int pair[2];
    (void)state;
    assert_int_equal(start(chains[0].text, keys[0].text), 0);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    dsdn_server_adopt(server, pair[0], (const struct sockaddr *)&from, sizeof from);
    pass(0);
    assert_non_null(server->connections->waiting);
    assert_int_equal(write(pair[1], "\x16", 1), 1);
    pass(9999);
    assert_true(server->connections->waiting && presents(&chains[0]));
    pass(1);
    assert_int_equal(poll(&(struct pollfd){.fd = pair[1], .events = POLLRDHUP}, 1, 0), 1);
    close(pair[1]);
}

static void keys_of_other_algorithms_must_match_too(void **state)
{
    static const char *const algorithms[] = {"EC", "ED448"};
    (void)state;
    for (size_t i = 0; i < sizeof algorithms / sizeof *algorithms; i++) {
        algorithm = algorithms[i];
        for (int n = 0; n < 2; n++) write_pair(n, NULL);
        assert_int_equal(start(chains[0].text, keys[0].text), 0);
        dsdn_server_free(server);
        assert_int_equal(start(chains[0].text, keys[1].text), DSDN_E_MALFORMED);
        assert_non_null(strstr(error.message, "next.key is not the key of"));
    }
    algorithm = "ED25519";
}

static const struct stat *key_status; /* NULL: the real one */

__typeof__(stat) __wrap_stat, __real_stat;
int __wrap_stat(const char *path, struct stat *status)
{
    if (!key_status || strcmp(path, keys[0].text) != 0) return __real_stat(path, status);
    *status = *key_status;
    return 0;
}

static void another_inode_size_or_change_time_means_a_new_file(void **state)
{
    static const struct stat cases[] = {
        {.st_atim = {1, 1}}, {.st_ino = 1}, {.st_size = 1}, {.st_ctim = {1, 0}}, {.st_ctim = {0, 1}}};
    (void)state;
    key_status = cases;
    assert_int_equal(start(chains[0].text, keys[0].text), 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        key_status = &cases[i];
        assert_int_equal(certificate_changed(&server->tls), i > 0);
    }
    key_status = NULL;
    server->options.renewed = NULL;
    pass(0);
    assert_false(certificate_changed(&server->tls));
}

/* Whether a client with these priorities completes its handshake. */
static bool serves(const char *priorities)
{
    const struct sockaddr_in from = {.sin_family = AF_INET};
    gnutls_certificate_credentials_t credentials;
    gnutls_session_t tls;
    int pair[2], rc = GNUTLS_E_AGAIN;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    assert_int_equal(gnutls_init(&tls, GNUTLS_CLIENT | GNUTLS_NONBLOCK), 0);
    assert_int_equal(gnutls_certificate_allocate_credentials(&credentials), 0);
    assert_false(gnutls_credentials_set(tls, GNUTLS_CRD_CERTIFICATE, credentials) ||
                 gnutls_priority_set_direct(tls, priorities, NULL));
    gnutls_handshake_set_timeout(tls, 0);
    gnutls_transport_set_int(tls, pair[1]);
    dsdn_server_adopt(server, pair[0], (const struct sockaddr *)&from, sizeof from);
    for (int i = 0; i < 10 && rc == GNUTLS_E_AGAIN; i++, pass(0)) rc = gnutls_handshake(tls);
    assert_true(rc || (!server->connections->waiting && !server->connections->in_handshake));
    gnutls_deinit(tls);
    gnutls_certificate_free_credentials(credentials);
    close(pair[1]);
    return !rc;
}

static void tls_before_1_2_is_refused(void **state)
{
    (void)state;
    algorithm = "EC";
    write_pair(0, NULL);
    algorithm = "ED25519";
    assert_int_equal(start(chains[0].text, keys[0].text), 0);
    assert_false(serves("NORMAL:-VERS-ALL:+VERS-TLS1.0") || serves("NORMAL:-VERS-ALL:+VERS-TLS1.1"));
    assert_true(serves("NORMAL:-VERS-ALL:+VERS-TLS1.2"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

#define AWAIT(condition)                                                                                     \
    for (uint64_t end = running_ms() + 10000; !(condition); uv_run(&loop, UV_RUN_NOWAIT))                    \
    assert_true(running_ms() < end)

static void a_tunnel_has_back_pressure_and_ends_with_its_client(void **state)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    BIO *client = BIO_new_ssl_connect(context);
    char address[32], bytes[1 << 14] = "";
    ssize_t len, unread = 0;
    (void)state;
    assert_int_equal(start(chains[0].text, keys[0].text), 0);
    snprintf(address, sizeof address, "127.0.0.1:%u", dsdn_server_port(server));
    BIO_set_conn_hostname(client, address);
    BIO_set_nbio(client, 1);
    AWAIT(BIO_puts(client, "GET /tunnel HTTP/1.1\r\nHost: a\r\n\r\n") > 0);
    AWAIT(unanswered);
    const struct dsdn_tunnel tunnel = dsdn_request_tunnel(unanswered);
    while ((len = dsdn_tunnel_write(&tunnel, bytes, sizeof bytes)) > 0) unread += len;
    assert_int_equal(len, 0);
    AWAIT((len = BIO_read(client, bytes, sizeof bytes)) > 0 && !(unread -= len));
    AWAIT(dsdn_tunnel_write(&tunnel, bytes, sizeof bytes) == sizeof bytes);
    AWAIT(BIO_read(client, bytes, sizeof bytes) == sizeof bytes);
    assert_int_equal(BIO_puts(client, "hello"), 5);
    AWAIT(dsdn_tunnel_read(&tunnel, bytes, sizeof bytes));
    assert_string_equal(bytes, "hello");
    BIO_free_all(client);
    AWAIT(dsdn_tunnel_read(&tunnel, bytes, sizeof bytes) < 0);
    dsdn_request_cut(unanswered);
    AWAIT(!server->connection_cnt);
    SSL_CTX_free(context);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_tunnel_has_back_pressure_and_ends_with_its_client),
        TEST(unusable_files_are_explained),
        TEST(a_certificate_is_replaced_once_both_files_match),
        TEST(a_stalled_handshake_is_suspended_until_its_deadline),
        TEST(keys_of_other_algorithms_must_match_too),
        TEST(another_inode_size_or_change_time_means_a_new_file),
        TEST(tls_before_1_2_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
