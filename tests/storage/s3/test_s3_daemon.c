/* link: --wrap=dsdn_request_header --wrap=dsdn_request_is_admin */
/* Where the gateway may listen, and who may see its balances. */
#include "tests/support/scratch.h"

#include "products/storage/s3/daemon_private.h"
#include "tests/support/fail_call.h"

static const char *host_header;
static bool from_admin;

INSTEAD(const char *, dsdn_request_header, (const struct dsdn_request *r, const char *name))
{
    (void)r;
    return strcmp(name, "Host") == 0 ? host_header : NULL;
}

INSTEAD(bool, dsdn_request_is_admin, (const struct dsdn_request *r))
{
    (void)r;
    return from_admin;
}

static const struct {
    const char *address;
    bool loopback;
} addresses[] = {{"127.0.0.1:9000", true}, {"127.8.0.1:9000", true},  {"[::1]:9000", true},           {"localhost:9000", true},      {"0.0.0.0:9000", false},
                 {"[::]:9000", false},     {"192.0.2.1:9000", false}, {"localhost.test:9000", false}, {"127.0.0.1.test:9000", false}};

static void clear_text_stays_on_loopback(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++) {
        const char *at = addresses[i].address;
        int plain = addresses[i].loopback ? DSDN_OK : DSDN_E_USAGE;
        assert_int_equal(s3_daemon_check_address(&(struct s3_daemon_options){.listen = at}, NULL), plain);
        assert_int_equal(s3_daemon_check_address(&(struct s3_daemon_options){.listen = "localhost:1", .registry = at}, NULL), plain);
        assert_int_equal(s3_daemon_check_address(&(struct s3_daemon_options){.listen = at, .registry = "localhost:1"}, NULL), plain);
        assert_int_equal(s3_daemon_check_address(&(struct s3_daemon_options){.listen = at, .proxy = true}, NULL), DSDN_OK);
        assert_int_equal(s3_daemon_check_address(&(struct s3_daemon_options){.listen = at, .host.tls_cert = "cert"}, NULL), DSDN_OK);
    }
}

static void a_page_with_another_name_is_no_admin(void **state)
{
    static struct s3_daemon d;
    static struct s3_daemon_options o = {.listen = "127.0.0.1:9000"};
    (void)state;
    d.options = &o;
    for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++) {
        host_header = addresses[i].address;
        for (int admin = 0; admin < 2; admin++) {
            from_admin = admin;
            o.host.tls_cert = NULL;
            assert_int_equal(s3_daemon_is_admin(&d, NULL), admin && addresses[i].loopback);
            o.host.tls_cert = "cert";
            assert_int_equal(s3_daemon_is_admin(&d, NULL), admin);
        }
    }
}

static void the_host_header_matters_only_on_plain_loopback(void **state)
{
    static const struct {
        const char *listen, *admin_from, *host;
        bool admin;
    } cases[] = {{"[::1]:80", NULL, "[::1]", true},         {"[::1]:80", NULL, "[::2]", false},
                 {"127.0.0.1:80", NULL, "127.0.0.1", true}, {"127.0.0.1:80", NULL, NULL, true},
                 {"127.0.0.1:80", NULL, "s3.test", false},  {"127.0.0.1:80", "192.0.2.0/24", "s3.test", true},
                 {"0.0.0.0:80", NULL, "s3.test", true}};
    static struct s3_daemon_options o;
    static struct s3_daemon d;
    (void)state;
    d.options = &o;
    from_admin = true;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        o.listen = cases[i].listen;
        o.host.admin_from = cases[i].admin_from;
        host_header = cases[i].host;
        if (s3_daemon_is_admin(&d, NULL) != cases[i].admin) fail_msg("case %zu", i);
    }
}

static void addresses_need_a_port_and_the_registry_a_valid_bucket(void **state)
{
    static const struct s3_daemon_options wrong[] = {
        {.listen = "localhost"},
        {.listen = "localhost:1", .registry = "localhost"},
        {.listen = "localhost:1", .registry_bucket = "images"},
        {.listen = "localhost:1", .registry = "localhost:2", .registry_bucket = "Images"}};
    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_int_equal(s3_daemon_check_address(&wrong[i], NULL), DSDN_E_USAGE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(clear_text_stays_on_loopback),
        cmocka_unit_test(a_page_with_another_name_is_no_admin),
        cmocka_unit_test(the_host_header_matters_only_on_plain_loopback),
        cmocka_unit_test(addresses_need_a_port_and_the_registry_a_valid_bucket)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
