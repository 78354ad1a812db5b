/* Three-part responses: who gets one, what it holds, and its headers. */
#include "tests/support/http_client.h"

#include "net/envelope.h"

#include <jansson.h>

#define JSON      "application/json"
#define PLAIN     "{\"n\":1}"
#define GOOD      "{'summary':{'ok':true,'http_status':200,'elapsed_ms':3,'error':null"
#define BAD       "{'summary':{'ok':false,'http_status':503,'elapsed_ms':3,'error':"
#define AUDIT     ",'audit':{'next':9}}\n"
#define COUNT(of) (sizeof(of) / sizeof *(of))

enum { STREAM_LEN = 600000 };

static void audit(void *self, const struct dsdn_envelope *e, struct dsdn_text *t)
{
    (void)self;
    dsdn_text_member_u64(t, "next", e->position ? *e->position : 9);
}

static void the_query_and_accept_choose_the_level(void **state)
{
    enum { NO = -1, WRONG = -2 };
    static const struct {
        const char *target, *accept;
        int level;
    } cases[] = {{NULL, NULL, NO},
                 {"/a?levels=1&xenvelope&q=level=1", JSON, NO},
                 {"/a?envelope", NULL, 3},
                 {"/a?b&envelope=True&c=1", NULL, 3},
                 {"/a?level=0&envelope=1", NULL, 0},
                 {"/a?level=2", NULL, 2},
                 {"/a", "text/html;q=0, " JSON "; profile=\"dsdn-envelope\";q=0.5", 3},
                 {"/a", JSON ";profile=dsdn-envelope;q=0.0", NO},
                 {"/a", JSON ";profile=dsdn-envelopes", NO},
                 {"/a?envelope=0&level=1", JSON ";profile=dsdn-envelope", NO},
                 {"/a?level=4", NULL, WRONG},
                 {"/a?level=10", NULL, WRONG},
                 {"/a?level", NULL, WRONG},
                 {"/a?envelope=2", NULL, WRONG}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct dsdn_envelope_choice c = dsdn_envelope_choose(cases[i].target, cases[i].accept);
        assert_int_equal(c.wanted ? (int)c.level : c.problem ? WRONG : NO, cases[i].level);
    }
}

static char *with_double_quotes(const char *text)
{
    char *copy = strdup(text);
    for (char *at = copy; (at = strchr(at, '\''));) *at = '"';
    return copy;
}

static void the_parts_hold_the_whole_response(void **state)
{
    static const struct {
        unsigned status;
        const char *plain, *wrapped;
    } cases[] = {
        {200, "{'a': 18446744073709551615,'b':['\\']',[1,2],'\\\\'],'ok':7}\n",
         GOOD
         ",'a':18446744073709551615,'counts':{'b':3}},'details':{'a': 18446744073709551615,'b':['\\']',[1,2],'\\\\'],'ok':7}" AUDIT},
        {200, "{'a':1,'b':1,'c':1,'d':1,'e':1,'f':1,'g':1,'h':1,'state':2}",
         GOOD
         ",'state':2,'a':1,'b':1,'c':1,'d':1,'e':1,'f':1,'g':1},'details':{'a':1,'b':1,'c':1,'d':1,'e':1,'f':1,'g':1,'h':1,'state':2}" AUDIT},
        {200, "[]", GOOD ",'counts':{'items':0}},'details':{'items':[]}" AUDIT},
        {200, "{'a':{'x':1},'b':{'y':2}}", GOOD ",'y':2},'details':{'a':{'x':1},'b':{'y':2}}" AUDIT},
        {200, "{'x':1,'y':2,'summary':{'ok':true,'s':3},'details':{'y':4},'audit':{'next':0,'e':[]}}",
         GOOD ",'s':3,'y':2},'details':{'y':4,'x':1},'audit':{'next':9,'e':[]}}\n"},
        {200, "{},'a':{}", GOOD ",'text':'{},\\'a\\':{}'},'details':{'text':'{},\\'a\\':{}'}" AUDIT},
        {503, "{'code':'C','message_en':'m'}",
         BAD "{'code':'C','message_en':'m','message':'m'}},'details':{'code':'C','message_en':'m'}" AUDIT},
        {503, "{'ready':false,'reason':{'code':'C'}}",
         BAD "{'code':'C','message':'see details'},'ready':false},"
             "'details':{'ready':false,'reason':{'code':'C'}}" AUDIT},
        {503, "{'reason':'m'}",
         BAD "{'code':'FAILED','message':'m'},'reason':'m'},'details':{'reason':'m'}" AUDIT},
        {503, "{'refused':[{'code':'C','message':'m'}]}",
         BAD "{'code':'C','message':'m'},'counts':{'refused':1}},"
             "'details':{'refused':[{'code':'C','message':'m'}]}" AUDIT},
        {503, "{}", BAD "{'code':'FAILED','message':'see details'}},'details':{}" AUDIT}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        const struct dsdn_envelope e = {
            .level = 2, .status = cases[i].status, .elapsed_ms = 3, .audit = audit};
        char *plain = with_double_quotes(cases[i].plain), *wrapped = with_double_quotes(cases[i].wrapped);
        for (size_t len = 0; len <= strlen(plain); len++) { /* a truncated response gives valid JSON too */
            struct dsdn_text t;
            dsdn_envelope_write(&e, plain, len, &t);
            json_t *document = json_loads(t.bytes, JSON_DECODE_INT_AS_REAL | JSON_REJECT_DUPLICATES, NULL);
            assert_int_equal(json_object_size(document), 3);
            if (!plain[len]) assert_string_equal(t.bytes, wrapped);
            json_decref(document);
            dsdn_text_free(&t);
        }
        free(plain);
        free(wrapped);
    }
}

/* ---- a server ---- */

static void answer_now(struct dsdn_request *r)
{
    r->has_position = true;
    r->position = 4;
    dsdn_answer_header(r, "ETag", "\"t\"");
    dsdn_answer_header(r, "Retry-After", "5");
    dsdn_answer_header(r, "Cache-Control", "max-age=60");
    if (dsdn_request_query(r, "fail"))
        dsdn_answer_error(r, 410, "GONE", "gone");
    else
        dsdn_answer(r, 200, dsdn_request_query(r, "text") ? "text/plain" : JSON, PLAIN, strlen(PLAIN));
}

static void answer_later(void *self, struct dsdn_request *r)
{
    (void)self;
    dsdn_request_after(r, 0, answer_now);
}

static ssize_t read_blank_object(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    (void)r;
    for (size_t i = 0; i < cap; i++)
        out[i] = (char)(at + i == 0 ? '{' : at + i == STREAM_LEN - 1 ? '}' : ' ');
    return (ssize_t)cap;
}

static void answer_long(void *self, struct dsdn_request *r)
{
    (void)self;
    dsdn_answer_stream(r, 200, JSON, STREAM_LEN, read_blank_object);
}

static struct reply request(int fd, const char *line)
{
    char text[256];
    snprintf(text, sizeof text, "%s HTTP/1.1\r\nHost: x\r\n\r\n", line);
    say_text(fd, text);
    return hear(fd, *line == 'H');
}

static void only_the_servers_own_json_is_wrapped(void **state)
{
    static const struct dsdn_route table[] = {
        {.method = "*", .path = "/api", .answer = answer_later},
        {.method = "GET", .path = "/long", .answer = answer_long},
        {.method = "GET", .path = "/file", .answer = answer_later, .envelope = DSDN_ENVELOPE_ERRORS},
        {.method = "GET", .path = "/site", .answer = answer_later, .envelope = DSDN_ENVELOPE_NONE},
        {.method = NULL}};
    static const struct {
        const char *line;
        int status;
        bool varies, wrapped;
        const char *part;
    } cases[] = {{"GET /api", 200, true, false, PLAIN},
                 {"POST /api?level=2", 200, true, true, PLAIN ",\"audit\":{\"next\":4}}"},
                 {"GET /api?level=1", 200, true, true, "\"audit\":{}}"},
                 {"GET /api?level=0", 200, true, true, "200,\"error\""},
                 {"GET /api?level=7", 400, true, false, "level must be"},
                 {"GET /api?level=2&text=1", 200, false, false, PLAIN},
                 {"GET /none?level=2", 404, true, true, "\"next\":9"},
                 {"GET /long?level=2", 200, true, true, "\"bytes\":600000"},
                 {"GET /file?level=2", 200, false, false, PLAIN},
                 {"GET /file?level=7", 200, false, false, PLAIN},
                 {"GET /file?level=2&fail=1", 410, true, true, "\"error\":{\"code\":\"GONE\""},
                 {"GET /site?level=2&fail=1", 410, false, false, "GONE"}};
    (void)state;
    own_options = (struct dsdn_server_options){.routes = table, .audit = audit};
    struct program p = start(0);
    int fd = dial(p);
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct reply r = request(fd, cases[i].line);
        json_t *document = json_loadb(r.body, r.len, 0, NULL);
        assert_int_equal(r.status, cases[i].status);
        assert_true(document && strstr(r.body, cases[i].part));
        assert_int_equal(json_object_get(document, "details") != NULL, cases[i].wrapped);
        assert_int_equal(strstr(r.head, "Vary: Accept\r") != NULL, cases[i].varies);
        assert_int_equal(strstr(r.head, "no-store") != NULL, cases[i].wrapped);
        assert_false(cases[i].wrapped && (strstr(r.head, "ETag") || strstr(r.head, "max-age")));
        json_decref(document);
        free(r.body);
    }
    struct reply head = request(fd, "HEAD /api?level=0"), whole = request(fd, "GET /api?level=0");
    assert_int_equal(strtoul(strstr(head.head, "Content-Length:") + strlen("Content-Length:"), NULL, 10),
                     whole.len);
    assert_non_null(strstr(head.head, "Retry-After: 5\r"));
    free(whole.body);
    close(fd);
    stop(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_query_and_accept_choose_the_level),
                                       cmocka_unit_test(the_parts_hold_the_whole_response),
                                       cmocka_unit_test(only_the_servers_own_json_is_wrapped)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
