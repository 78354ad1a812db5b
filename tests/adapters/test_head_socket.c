/* link: --wrap=lws_create_context --wrap=lws_context_destroy --wrap=lws_get_context --wrap=lws_context_user
 * --wrap=lws_client_connect_via_info --wrap=lws_service --wrap=lws_write --wrap=lws_add_http_header_by_name
 */
/* The subscription to new heads, with a mock in place of libwebsockets. */
#include "tests/support/scratch.h"

#include "adapters/celestia/reader_private.h"
#include "tests/support/fail_call.h"

#include <libwebsockets.h>

static struct lws_context_creation_info context;
static struct dsdn_endpoint endpoint;
static struct head_socket *subscription;
static char sent[1000];
static bool fails;

INSTEAD(struct lws_context *, lws_create_context, (const struct lws_context_creation_info *info))
{
    context = *info;
    return (void *)&context;
}

INSTEAD(void, lws_context_destroy, (struct lws_context * c))
{
    assert_ptr_equal(c, &context);
}

INSTEAD(struct lws_context *, lws_get_context, (const struct lws *connection))
{
    (void)connection;
    return (void *)&context;
}

INSTEAD(void *, lws_context_user, (struct lws_context * c))
{
    (void)c;
    return context.user;
}

INSTEAD(struct lws *, lws_client_connect_via_info, (const struct lws_client_connect_info *info))
{
    (void)snprintf(sent, sizeof sent, "%s %s %d %s %s", info->ssl_connection ? "tls" : "tcp", info->address,
                   info->port, info->host, info->path);
    *info->pwsi = (void *)sent;
    return fails ? NULL : *info->pwsi;
}

INSTEAD(int, lws_service, (struct lws_context * c, int timeout_ms))
{
    assert_true(c && timeout_ms < 0);
    return 0;
}

INSTEAD(int, lws_write,
        (struct lws * connection, unsigned char *bytes, size_t len, enum lws_write_protocol protocol))
{
    assert_true(connection && protocol == LWS_WRITE_TEXT);
    return fails ? -1 : snprintf(sent, sizeof sent, "%.*s", (int)len, (char *)bytes);
}

INSTEAD(int, lws_add_http_header_by_name,
        (struct lws * connection, const unsigned char *name, const unsigned char *value, int len,
         unsigned char **at, unsigned char *end))
{
    assert_true(connection && end == *at + 9);
    (void)snprintf(sent, sizeof sent, "%s%.*s", (const char *)name, len, (const char *)value);
    return fails;
}

static int stop(void **state)
{
    (void)state;
    head_socket_free(subscription);
    subscription = NULL;
    dsdn_endpoint_close(&endpoint);
    fails = false;
    return 0;
}

static bool connects_at(uint64_t now_ms)
{
    *sent = 0;
    assert_false(head_socket_run(subscription, now_ms));
    return *sent;
}

static void start(const char *url)
{
    assert_false(stop(NULL) || setenv(DSDN_TOKEN_VARIABLE, "secret", 1));
    assert_int_equal(dsdn_endpoint_open(&endpoint, &(struct dsdn_endpoint_options){.url = url}, NULL), 0);
    assert_int_equal(head_socket_new(&endpoint, &subscription, NULL), 0);
    assert_true(connects_at(0));
}

static int notify(enum lws_callback_reasons reason)
{
    unsigned char room[9], *at = room;
    *sent = 0;
    return context.protocols->callback((void *)sent, reason, NULL, &at, sizeof room);
}

static void it_connects_to_the_whole_url(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{"http://a.test", "tcp a.test 80 a.test /"},
                                           {"wss://a.test/key", "tls a.test 443 a.test /key"},
                                           {"http://[::1]:9", "tcp ::1 9 [::1] /"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        start(cases[i][0]);
        assert_string_equal(sent, cases[i][1]);
    }
}

static void the_longest_url_fits(void **state)
{
    (void)state;
    char url[DSDN_ENDPOINT_URL_MAX + 1];
    (void)snprintf(url, sizeof url, "http://a.test/%0497d", 1);
    start(url);
    assert_string_equal(strchr(sent, '/'), url + 13);
}

static void it_subscribes_once_on_each_connection_and_reconnects_every_five_seconds(void **state)
{
    (void)state;
    start("http://a.test");
    assert_int_equal(notify(LWS_CALLBACK_CLIENT_APPEND_HANDSHAKE_HEADER), 0);
    assert_string_equal(sent, "authorization:Bearer secret");
    assert_true(!notify(LWS_CALLBACK_CLIENT_WRITEABLE) &&
                strstr(sent, "\"header.Subscribe\",\"params\":[]}"));
    assert_false(notify(LWS_CALLBACK_CLIENT_WRITEABLE) || *sent);
    assert_true(!notify(LWS_CALLBACK_CLIENT_RECEIVE) && head_socket_run(subscription, 1));
    assert_false(context.protocols->callback(NULL, LWS_CALLBACK_CLIENT_CLOSED, NULL, NULL, 0) ||
                 connects_at(5000));
    assert_true(!notify(LWS_CALLBACK_CLIENT_CLOSED) && connects_at(5000));
    fails = true;
    assert_true(notify(LWS_CALLBACK_CLIENT_APPEND_HANDSHAKE_HEADER) == -1 &&
                notify(LWS_CALLBACK_CLIENT_WRITEABLE) == -1);
    assert_true(!notify(LWS_CALLBACK_CLIENT_CONNECTION_ERROR) && !connects_at(9999) && connects_at(10000) &&
                connects_at(15000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(it_connects_to_the_whole_url, stop),
        cmocka_unit_test_teardown(the_longest_url_fits, stop),
        cmocka_unit_test_teardown(it_subscribes_once_on_each_connection_and_reconnects_every_five_seconds,
                                  stop),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}
