/* The subscription to new heads, against a socket on which the test plays the node.  The clock is the test's. */
#include "tests/support/scratch.h"
#include "tests/support/skip.h"

#include "adapters/celestia/reader_private.h"

#include <netinet/in.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <signal.h>

enum { TURNS_MAX = 60000, QUIET_TURNS = 20 };

static struct dsdn_endpoint endpoint;
static struct head_socket *subscription;
static int listener = -1;
static BIO *node;
static uint64_t now_ms;
static unsigned heads, port;
static char request[2048];

static void turn(void)
{
    heads += head_socket_run(subscription, now_ms);
    (void)poll(NULL, 0, 1);
}

#define UNTIL(condition) for (int turns = 0; !(condition); turn()) assert_true(++turns < TURNS_MAX)

static int stop(void **state)
{
    (void)state;
    head_socket_free(subscription);
    dsdn_endpoint_close(&endpoint);
    BIO_free_all(node);
    close(listener);
    subscription = NULL, node = NULL, listener = -1, now_ms = 0, heads = 0;
    return unsetenv("SSL_CERT_FILE");
}

/* The path is cut off at the longest URL. */
static void start(const char *scheme_and_host, const char *path)
{
    const bool v6 = strchr(scheme_and_host, '[');
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT};
    struct sockaddr *address = v6 ? (struct sockaddr *)&six : (struct sockaddr *)&four;
    socklen_t len = v6 ? sizeof six : sizeof four;
    char url[DSDN_ENDPOINT_URL_MAX + 1];
    listener = socket(address->sa_family, SOCK_STREAM | SOCK_NONBLOCK, 0);
    const bool bound = bind(listener, address, len) == 0;
    if (v6 && !bound) skip_without("IPv6");
    assert_true(bound && !listen(listener, 4) && !getsockname(listener, address, &len));
    port = ntohs(v6 ? six.sin6_port : four.sin_port);
    assert_true(snprintf(url, sizeof url, "%s:%u%s", scheme_and_host, port, path) > 0);
    assert_int_equal(dsdn_endpoint_open(&endpoint, &(struct dsdn_endpoint_options){.url = url}, NULL), 0);
    assert_int_equal(head_socket_new(&endpoint, &subscription, NULL), 0);
}

static bool accepted(void)
{
    int fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK);
    if (fd < 0) return false;
    BIO_free_all(node);
    node = BIO_new_socket(fd, BIO_CLOSE);
    return true;
}

static void expect_no_connection(void)
{
    for (int i = 0; i < QUIET_TURNS; i++) turn();
    assert_false(accepted());
}

/* -1 at the end of the connection. */
static int next_byte(void)
{
    uint8_t byte = 0;
    int len;
    UNTIL((len = BIO_read(node, &byte, 1)) == 1 || !BIO_should_retry(node));
    return len == 1 ? byte : -1;
}

static void read_request(void)
{
    memset(request, 0, sizeof request);
    for (size_t i = 0; !strstr(request, "\r\n\r\n"); i++) {
        int byte = next_byte();
        assert_true(byte > 0 && i + 1 < sizeof request);
        request[i] = (char)byte;
    }
}

static void expect_frame(int first_byte, const char *text)
{
    int mask[4];
    assert_int_equal(next_byte(), first_byte);
    assert_int_equal(next_byte(), 0x80 | strlen(text));
    for (size_t i = 0; i < 4; i++) mask[i] = next_byte();
    for (size_t i = 0; text[i]; i++) assert_int_equal(next_byte() ^ mask[i % 4], text[i]);
}

static void serve_one_head(void)
{
    char text[64];
    uint8_t digest[20], proof[32];
    read_request();
    const char *key = strstr(request, "Sec-WebSocket-Key: ");
    assert_non_null(key);
    (void)snprintf(text, sizeof text, "%.24s258EAFA5-E914-47DA-95CA-C5AB0DC85B11", key + 19);
    assert_true(EVP_Digest(text, strlen(text), digest, NULL, EVP_sha1(), NULL) && EVP_EncodeBlock(proof, digest, 20));
    BIO_printf(node, "HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: %s\r\n\r\n", (char *)proof);
    expect_frame(0x81, "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"header.Subscribe\",\"params\":[]}");
    heads = 0;
    BIO_puts(node, "\x81\x02{}");
    UNTIL(heads);
    BIO_puts(node, "\x89\x02hi");
    expect_frame(0x8a, "hi");
    assert_int_equal(heads, 1);
}

static void expect_request(const char *host, const char *path)
{
    char expected[1024];
    int len = snprintf(expected, sizeof expected, "GET %s HTTP/1.1\r\nHost: %s:%u\r\n", path, host, port);
    assert_memory_equal(request, expected, (size_t)len);
    assert_non_null(strstr(request, "\r\nAuthorization: Bearer secret\r\n"));
}

static void the_longest_url_fits(void **state)
{
    (void)state;
    char path[600];
    (void)snprintf(path, sizeof path, "/%0550d", 1);
    start("http://127.0.0.1", path);
    UNTIL(accepted());
    serve_one_head();
    assert_int_equal(strlen(endpoint.url), DSDN_ENDPOINT_URL_MAX);
    expect_request("127.0.0.1", strrchr(endpoint.url, '/'));
}

static void it_connects_over_ipv6(void **state)
{
    (void)state;
    start("ws://[::1]", "");
    UNTIL(accepted());
    serve_one_head();
    expect_request("[::1]", "/");
}

static void it_subscribes_once_on_each_connection_and_reconnects_every_five_seconds(void **state)
{
    (void)state;
    start("http://127.0.0.1", "");
    UNTIL(accepted());
    serve_one_head();
    now_ms = 100000;
    expect_no_connection();
    assert_int_equal(shutdown((int)BIO_get_fd(node, NULL), SHUT_WR), 0);
    assert_int_equal(next_byte(), -1);

    UNTIL(accepted());
    read_request();
    BIO_puts(node, "HTTP/1.1 401 Unauthorized\r\n\r\n");
    assert_int_equal(next_byte(), -1);
    now_ms += 4999;
    expect_no_connection();
    now_ms++;
    UNTIL(accepted());
    serve_one_head();
}

static void a_node_that_never_answers_is_tried_again(void **state)
{
    (void)state;
    start("http://127.0.0.1", "");
    UNTIL(accepted());
    read_request();
    now_ms = 19999;
    expect_no_connection();
    now_ms++;
    UNTIL(accepted());
    serve_one_head();
}

static SSL_CTX *self_signed(const char *path)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    X509 *certificate = X509_new();
    X509_NAME *name = X509_get_subject_name(certificate);
    SSL_CTX *tls = SSL_CTX_new(TLS_server_method());
    BIO *file = BIO_new_file(path, "w");
    assert_true(X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC, (const uint8_t *)"localhost", -1, -1, 0) &&
                X509_set_issuer_name(certificate, name) && X509_set_pubkey(certificate, key) &&
                X509_gmtime_adj(X509_getm_notBefore(certificate), -86400) &&
                X509_gmtime_adj(X509_getm_notAfter(certificate), 86400) && X509_sign(certificate, key, EVP_sha256()) &&
                PEM_write_bio_X509(file, certificate) && SSL_CTX_use_certificate(tls, certificate) &&
                SSL_CTX_use_PrivateKey(tls, key));
    BIO_free(file);
    X509_free(certificate);
    EVP_PKEY_free(key);
    return tls;
}

static void over_tls_the_token_goes_only_to_a_trusted_certificate(void **state)
{
    (void)state;
    const struct path dir = scratch_make();
    char path[sizeof dir.text + 8];
    (void)snprintf(path, sizeof path, "%s/ca.pem", dir.text);
    SSL_CTX *tls = self_signed(path);
    start("wss://localhost", "/key");
    UNTIL(accepted());
    node = BIO_push(BIO_new_ssl(tls, 0), node);
    assert_int_equal(next_byte(), -1);

    assert_int_equal(setenv("SSL_CERT_FILE", path, 1), 0);
    now_ms = 5000;
    UNTIL(accepted());
    node = BIO_push(BIO_new_ssl(tls, 0), node);
    serve_one_head();
    expect_request("localhost", "/key");
    SSL_CTX_free(tls);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(the_longest_url_fits, stop),
        cmocka_unit_test_teardown(it_connects_over_ipv6, stop),
        cmocka_unit_test_teardown(it_subscribes_once_on_each_connection_and_reconnects_every_five_seconds, stop),
        cmocka_unit_test_teardown(a_node_that_never_answers_is_tried_again, stop),
        cmocka_unit_test_teardown(over_tls_the_token_goes_only_to_a_trusted_certificate, stop),
    };
    (void)signal(SIGPIPE, SIG_IGN);
    return setenv(DSDN_TOKEN_VARIABLE, "secret", 1) || dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}
