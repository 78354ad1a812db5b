/* How dsdn-lan uses NAT-PMP, with a script in place of the library.  natpmp.c belongs to no library, so its
 * source is included. */
#include "tests/support/scratch.h"

#if __has_include(<natpmp.h>)
#include "services/lan/natpmp.c" /* NOLINT(bugprone-suspicious-include) */

/* One letter for each read: a timeout (.), a response with an address, TCP or UDP port or zero lifetime, a
 * network failure, or a refusal. */
static const char *script;
static char asked[64];

int initnatpmp(natpmp_t *p, int forced, in_addr_t router)
{
    *p = (natpmp_t){.s = -1, .gateway = forced ? router : 0};
    return 0;
}

int closenatpmp(natpmp_t *p)
{
    (void)p;
    return 0;
}

int sendpublicaddressrequest(natpmp_t *p)
{
    return p->has_pending_request = p->try_number = 1;
}

int sendnewportmappingrequest(natpmp_t *p, int protocol, uint16_t inner, uint16_t outer, uint32_t lease_s)
{
    snprintf(asked, sizeof asked, "%s %u %u %u", protocol == NATPMP_PROTOCOL_UDP ? "udp" : "tcp", inner,
             outer, lease_s);
    return sendpublicaddressrequest(p);
}

int getnatpmprequesttimeout(natpmp_t *p, struct timeval *left)
{
    (void)p;
    left->tv_sec = -1;
    return 0;
}

int readnatpmpresponseorretry(natpmp_t *p, natpmpresp_t *out)
{
    const char step = *script++;
    assert_true(step && p->has_pending_request);
    p->try_number += step == '.';
    if (step == '.') return NATPMP_TRYAGAIN;
    if (step == 'n' || step == 'r') return step == 'n' ? NATPMP_ERR_NETWORKFAILURE : NATPMP_ERR_NOTAUTHORIZED;
    p->has_pending_request = 0;
    *out =
        (natpmpresp_t){.type = step == 'u' ? NATPMP_RESPTYPE_UDPPORTMAPPING : NATPMP_RESPTYPE_TCPPORTMAPPING,
                       .pnu.newportmapping = {.mappedpublicport = 10, .lifetime = step != 'z'}};
    if (step == 'a')
        *out = (natpmpresp_t){.type = NATPMP_RESPTYPE_PUBLICADDRESS, .pnu.publicaddress.addr = {5}};
    return 0;
}

static int set_up(void **state)
{
    (void)state;
    return !natpmp_protocol.open(&(struct route){.router = {1}, .own = {2}}) || client.gateway != 1;
}

static void the_router_is_asked_four_times_for_its_address(void **state)
{
    static const struct {
        const char *script;
        bool responds;
        in_addr_t address;
    } cases[] = {{"...a", true, 5}, {"....", false, 0}, {"ta", true, 5}, {"n", true, 0}, {"r", false, 0}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct in_addr address = {9};
        script = cases[i].script;
        assert_int_equal(natpmp_protocol.outside(&address), cases[i].responds);
        assert_true(address.s_addr == cases[i].address && !*script);
    }
}

static void a_mapping_needs_its_own_response_with_a_lifetime(void **state)
{
    (void)state;
    script = "utzrtu";
    for (int i = 0; i < 3; i++) assert_int_equal(natpmp_protocol.map(false, 7, 9), i ? 0 : 10);
    assert_string_equal(asked, "tcp 7 9 1200");
    natpmp_protocol.unmap(true, 7, 10);
    assert_string_equal(asked, "udp 7 0 0");
    assert_string_equal(script, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_router_is_asked_four_times_for_its_address),
                                       cmocka_unit_test(a_mapping_needs_its_own_response_with_a_lifetime)};
    return cmocka_run_group_tests(tests, set_up, NULL);
}
#else
int main(void)
{
    return puts("skipped: libnatpmp is missing") < 0;
}
#endif
