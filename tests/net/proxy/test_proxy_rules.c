/* The pure parts of both proxies.  No address in this file is contacted. */
#include "net/proxy/destinations.h"
#include "net/proxy/rewrite.h"
#include "tests/support/scratch.h"

#define EACH(i, array) for (size_t i = 0; i < sizeof(array) / sizeof *(array); i++)

static struct message_body body;

/* Offers the head byte by byte.  NULL: it or its framing is refused. */
static struct message *parse(const char *text)
{
    struct dsdn_view head = {(const uint8_t *)text, 0};
    size_t scanned = 0;
    const char *why;
    while (!message_head_len(head, &scanned)) assert_true(text[head.len++]);
    assert_int_equal(head.len, strlen(text));
    struct message *m = message_parse(head, *text != 'H', &why);
    if (m && !message_framing(&m->head, &body)) return m;
    free(m);
    return NULL;
}

static void doubtful_heads_are_refused(void **state)
{
    static const char *const lines[] = {"HTTP/2 200",      "HTTP/1.1 20",    "HTTP/1.1 2000",
                                        "HTTP/1.1 099",    "HTTP/1.1",       "GET /",
                                        "GET  / HTTP/1.1", "G(T / HTTP/1.1", "GET /\r HTTP/1.1"};
    static const char *const fields[] = {"A",
                                         ": b",
                                         "A : b",
                                         "A: b\r\n c: d",
                                         "A: b\rC: d",
                                         "Content-Length: +1",
                                         "Content-Length: 1, 1",
                                         "Content-Length:",
                                         "Content-Length: 18446744073709551617",
                                         "Content-Length: 1\r\ncontent-length: 2",
                                         "Transfer-Encoding: identity",
                                         "Transfer-Encoding: chunked\r\nContent-Length: 1"};
    char text[128];
    (void)state;
    EACH(i, lines) assert_true(sprintf(text, "%s\r\n\r\n", lines[i]) && !parse(text));
    EACH(i, fields) assert_true(sprintf(text, "HTTP/1.1 200 OK\r\n%s\r\n\r\n", fields[i]) && !parse(text));
    struct message *m = parse("HTTP/1.0 404 Not found\ncontent-length:\t 12 \n\n");
    assert_true(m->status == 404 && m->is_old && body.len == 12);
    free(m);
}

static void chunks_are_read_in_pieces_of_any_length(void **state)
{
    static const char *const cases[][2] = {
        {"1\r\na\r\n00A ;x=y\r\n0123456789\r\n0\r\nA: b\r\n\r\n", "a0123456789"},
        {"0\r\n\r\n", ""},
        {"1\na\r\n"},
        {"1\r\nab\r\n"},
        {"\r\n"},
        {"0x1\r\n"},
        {"1 1\r\n"},
        {"10000000000000001\r\n"}};
    (void)state;
    EACH(i, cases)
    {
        for (size_t step = 1; step < 40; step++) {
            uint8_t out[64] = "";
            struct dsdn_view in = {(const uint8_t *)cases[i][0], 0};
            body = (struct message_body){.phase = BODY_CHUNK_SIZE};
            for (size_t done = 0, turn = 0; turn < 64; turn++) {
                in.len += strnlen((const char *)in.bytes + in.len, step);
                done += message_body_read(&body, &in, out + done, 1 + step % 3);
            }
            assert_int_equal(body.phase, cases[i][1] ? BODY_ENDED : BODY_MALFORMED);
            if (cases[i][1]) assert_true(!in.len && !strcmp((char *)out, cases[i][1]));
        }
    }
}

static void put_field(void *text, const char *name, const char *value)
{
    dsdn_text_format(text, "%s: %s\n", name, value);
}

static void headers_stay_within_their_hop_and_site(void **state)
{
    const struct visitor visitor = {{0x20, 0x01, 0x0d, 0xb8}, "app.test", true};
    struct dsdn_text text;
    (void)state;
    dsdn_text_init(&text, 4096, 0);
    struct message *m = parse(
        "POST /a HTTP/1.0\nHost: x\nConnection: Upgrade, hop, Host, Content-Length\nHop: 1\nUpgrade: h2c\nCookie: a=b\nX_Forwarded_For: 1\nForwarded: for=1\nProxy: p\nTransfer_Encoding: chunked\nContent-Length: 03\n\n");
    rewrite_request(&m->head, &body, &visitor, &text);
    assert_string_equal(
        text.bytes,
        "POST /a HTTP/1.1\r\nHost: app.test\r\nCookie: a=b\r\nX-Forwarded-For: 2001:db8::\r\nX-Forwarded-Host: app.test\r\nX-Forwarded-Proto: https\r\nContent-Length: 3\r\n\r\n");
    free(m);
    dsdn_text_clear(&text);
    m = parse(
        "HTTP/1.1 200 OK\nSet-Cookie: domain=1;\tDOMAIN =test; Path=/;domain=test\nStrict-Transport-Security: max-age=1\nAlt-Svc: h2=\":1\"\nX-Accel-Redirect: /x\nClear-Site-Data: \"*\"\nClear-Site-Data: \"cookies\"\nClear-Site-Data: \"storage\"\nKeep-Alive: timeout=5\nLocation: http://app.test.other/\nLocation: http://APP.test?a\nContent-Security-Policy: sandbox\n\n");
    rewrite_response(&m->head, &visitor, put_field, &text);
    assert_string_equal(
        text.bytes,
        "Set-Cookie: domain=1; Path=/\nClear-Site-Data: \"storage\"\nLocation: http://app.test.other/\nLocation: https://APP.test?a\nContent-Security-Policy: sandbox\n");
    free(m);
    dsdn_text_free(&text);
}

static void lists_match_whole_labels_and_ports(void **state)
{
    static const char list[] = "API.test., *.pool.test:5432,[2001:db8:0::1]:*,*:8443";
    static const char *const listed[] = {"api.test:80", "Api.Test.:443", "a.b.pool.test:5432",
                                         "[2001:DB8::1]:1", "any:8443"};
    static const char *const others[] = {"api.test:81",    "x.api.test:80",   "api.test.x:80",
                                         "pool.test:5432", "apool.test:5432", "a.pool.test:443"};
    static const char *const malformed[] = {"https://a", "a/b",  "a:0", "a:65616", "a:",     "*a", "*.",
                                            "a.*",       "a..b", "::1", "[a]",     "u@a:80", ":80"};
    static const char *const wider[] = {"*", "api.test:*", "*.api.test", "*.test:5432", "a.pool.test"};
    struct destination d;
    char missing[DESTINATION_HOST_CAP];
    (void)state;
    assert_int_equal(destinations_check(list, NULL), DSDN_OK);
    EACH(i, listed)
    assert_true(destination_parse(listed[i], strlen(listed[i]), 0, &d) && destinations_contain(list, &d) &&
                !destinations_contain(NULL, &d));
    EACH(i, others)
    assert_true(destination_parse(others[i], strlen(others[i]), 0, &d) && !destinations_contain(list, &d));
    EACH(i, malformed)
    assert_true(destinations_check(malformed[i], NULL) &&
                !destination_parse(malformed[i], strlen(malformed[i]), 80, &d));
    EACH(i, wider) assert_true(!destinations_cover(list, wider[i], missing) && !strcmp(missing, wider[i]));
    assert_true(destinations_cover(list, list, missing) &&
                destinations_cover(list, "*.a.pool.test:5432", missing));
    assert_false(destinations_cover("a:443", "a", missing));
}

static void only_global_unicast_addresses_pass(void **state)
{
    static const char *const cases[][2] = {
        {"global",
         "1.0.0.0 9.255.255.255 11.0.0.0 100.63.255.255 100.128.0.0 172.15.255.255 172.32.0.0 169.253.255.255 192.169.0.0 198.20.0.0 223.255.255.255 2001:200:: 2003::1"},
        {"loopback", "127.0.0.1 127.255.255.255 ::1 ::ffff:127.0.0.1"},
        {"private",
         "10.0.0.0 100.64.0.0 100.127.255.255 172.16.0.0 172.31.255.255 192.168.255.255 fc00:: fdff::1 ::ffff:a00:1"},
        {"link-local", "169.254.0.0 169.254.255.255 fe80::1 febf::1"},
        {"multicast", "224.0.0.0 239.255.255.255 ff02::1"},
        {"translated",
         "64:ff9b::10.0.0.1 64:ff9b:1::1 2002:a00:1:: 2001:0:1::1 2003::5efe:10.0.0.1 2003::200:5efe:1.0.0.1"},
        {"reserved",
         "0.0.0.0 0.255.0.0 192.0.0.255 192.88.99.1 198.19.255.255 240.0.0.0 255.255.255.255 :: ::127.0.0.1 ::ffff:0:10.0.0.1 fec0::1 2001:1ff:: 4000::"}};
    (void)state;
    EACH(i, cases)
    {
        char text[IP_TEXT_CAP];
        struct ip_port address;
        for (int at = 0, len; sscanf(cases[i][1] + at, "%55s%n", text, &len) == 1; at += len) {
            assert_true(ip_parse(text, 80, &address));
            const char *class = destination_class(&address);
            if (!strstr(class ? class : "global", cases[i][0])) fail_msg("%s is not %s", text, cases[i][0]);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(doubtful_heads_are_refused),
        cmocka_unit_test(chunks_are_read_in_pieces_of_any_length),
        cmocka_unit_test(headers_stay_within_their_hop_and_site),
        cmocka_unit_test(lists_match_whole_labels_and_ports),
        cmocka_unit_test(only_global_unicast_addresses_pass),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
