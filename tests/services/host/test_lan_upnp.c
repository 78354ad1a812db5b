/* How dsdn-lan uses UPnP, with a router in place of the library.  upnp.c belongs to no library, so its source
 * is included. */
#include "tests/support/scratch.h"

#if __has_include(<miniupnpc/miniupnpc.h>)
#include "services/lan/upnp.c" /* NOLINT(bugprone-suspicious-include) */

static struct {
    char description[64], control[64], calls[256];
    const char *client, *port, *lease; /* of the mapping that it has; NULL: none */
    int code;                          /* for the next command */
} fake;

#define NOTE(...) snprintf(fake.calls + strlen(fake.calls), 100, __VA_ARGS__)

static int next_code(void)
{
    int code = fake.code;
    fake.code = 0;
    return code;
}

struct UPNPDev *upnpDiscoverDevice(const char *type, int ms, const char *from, const char *path, int port,
                                   int v6, unsigned char ttl, int *error)
{
    struct UPNPDev *found = calloc(1, sizeof *found);
    (void)type, (void)ms, (void)path, (void)port, (void)v6, (void)ttl, (void)error;
    assert_string_equal(from, "10.0.0.2");
    found->descURL = fake.description;
    return found;
}

void freeUPNPDevlist(struct UPNPDev *list)
{
    free(list);
}

int UPNP_GetIGDFromUrl(const char *url, struct UPNPUrls *out, struct IGDdatas *data, char *from, int cap)
{
    (void)url, (void)from, (void)cap;
    NOTE("fetch;");
    out->controlURL = fake.control;
    data->first.servicetype[0] = 'x';
    return 1;
}

void FreeUPNPUrls(struct UPNPUrls *unused)
{
    (void)unused;
    NOTE("free;");
}

int UPNP_GetExternalIPAddress(const char *url, const char *type, char *out)
{
    (void)url, (void)type;
    if (!fake.code) snprintf(out, 16, "192.0.2.1");
    return next_code();
}

int UPNP_GetSpecificPortMappingEntry(const char *url, const char *type, const char *outer,
                                     const char *protocol, const char *remote, char *client, char *port,
                                     char *name, char *enabled, char *lease)
{
    (void)url, (void)type, (void)protocol, (void)remote, (void)name, (void)enabled;
    assert_string_equal(outer, "9");
    if (!fake.client) return 714;
    snprintf(client, 16, "%s", fake.client);
    snprintf(port, 6, "%s", fake.port);
    snprintf(lease, 16, "%s", fake.lease);
    return 0;
}

int UPNP_AddPortMapping(const char *url, const char *type, const char *outer, const char *inner,
                        const char *client, const char *name, const char *protocol, const char *remote,
                        const char *lease)
{
    (void)url, (void)type, (void)name, (void)remote;
    assert_true(!strcmp(outer, "9") && !strcmp(inner, "7") && !strcmp(client, "10.0.0.2"));
    NOTE("add %s %s;", protocol, lease);
    return next_code();
}

int UPNP_DeletePortMapping(const char *url, const char *type, const char *outer, const char *protocol,
                           const char *remote)
{
    (void)url, (void)type, (void)remote;
    NOTE("delete %s %s;", protocol, outer);
    return 0;
}

static bool open_with(const char *description, const char *control)
{
    memset(&fake, 0, sizeof fake);
    snprintf(fake.description, sizeof fake.description, "http://%s", description);
    snprintf(fake.control, sizeof fake.control, "http://%s", control);
    return upnp_protocol.open(
        &(struct route){.router = {inet_addr("10.0.0.1")}, .own = {inet_addr("10.0.0.2")}});
}

static void only_urls_of_the_router_are_followed(void **state)
{
    (void)state;
    assert_true(open_with("10.0.0.1:80/", "10.0.0.1/") && !strcmp(fake.calls, "fetch;"));
    assert_true(!open_with("10.0.0.11/", "10.0.0.1/") && !*fake.calls);
    assert_true(!open_with("10.0.0.1/", "10.0.0.3/") && !strcmp(fake.calls, "fetch;free;"));
}

static void an_error_of_the_router_is_a_response_without_an_address(void **state)
{
    struct in_addr address;
    (void)state;
    assert_true(upnp_protocol.outside(&address) && address.s_addr == inet_addr("192.0.2.1"));
    fake.code = 501;
    assert_true(upnp_protocol.outside(&address) && !address.s_addr);
    fake.code = UPNPCOMMAND_HTTP_ERROR;
    assert_false(upnp_protocol.outside(&address));
}

static void only_our_own_mapping_is_renewed_or_deleted(void **state)
{
    static const struct {
        const char *client, *port, *lease;
        int code, mapped;
        const char *calls;
    } cases[] = {{NULL, NULL, NULL, 0, 9, "add TCP 1200;delete UDP 9;"},
                 {NULL, NULL, NULL, 718, 0, "add TCP 1200;delete UDP 9;"},
                 {NULL, NULL, NULL, 725, 9, "add TCP 1200;add TCP 0;delete UDP 9;"},
                 {"10.0.0.2", "7", "0", 0, 9, "delete UDP 9;"},
                 {"10.0.0.2", "7", "601", 0, 9, "delete UDP 9;"},
                 {"10.0.0.2", "7", "600", 718, 9, "add TCP 1200;delete UDP 9;"},
                 {"10.0.0.3", "7", "1", 0, 0, ""},
                 {"10.0.0.1", "7", "1", 0, 0, ""},
                 {"10.0.0.2", "6", "1", 0, 0, ""},
                 {"10.0.0.2", "8", "1", 0, 0, ""}};
    (void)state;
    assert_true(open_with("10.0.0.1/", "10.0.0.1/"));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        fake = (__typeof__(fake)){
            .client = cases[i].client, .port = cases[i].port, .lease = cases[i].lease, .code = cases[i].code};
        assert_int_equal(upnp_protocol.map(false, 7, 9), cases[i].mapped);
        upnp_protocol.unmap(true, 7, 9);
        assert_string_equal(fake.calls, cases[i].calls);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_urls_of_the_router_are_followed),
        cmocka_unit_test(an_error_of_the_router_is_a_response_without_an_address),
        cmocka_unit_test(only_our_own_mapping_is_renewed_or_deleted)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
#else
int main(void)
{
    return puts("skipped: miniupnpc is missing") < 0;
}
#endif
