/* devnet_rpc.h: a devnet's node asked without sockets, for tests.  Static functions only. */
#ifndef DSDN_TESTS_DEVNET_RPC_H
#define DSDN_TESTS_DEVNET_RPC_H

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "adapters/celestia/base64.h"
#include "adapters/devnet/rpc.h"
#include "tests/support/celestia_util.h"

static struct dsdn_devnet_node *node;
static uint8_t ns[DSDN_NAMESPACE_LEN];
static char ns64[DSDN_BASE64_LEN(DSDN_NAMESPACE_LEN) + 1];

static inline void start(uint64_t keep)
{
    struct dsdn_devnet_config c;
    dsdn_devnet_config_default(&c);
    c.genesis_time.seconds = 1700000000;
    c.step_ms = 2600;
    c.keep_heights = keep;
    assert_int_equal(dsdn_devnet_node_new(&c, &dsdn_io_system, NULL, &node, NULL), 0);
    node->now.seconds = 1700000000;
    user_namespace(ns, 50);
    dsdn_base64_encode(ns, sizeof ns, ns64);
}

static inline int stop(void **state)
{
    (void)state;
    dsdn_devnet_node_free(node);
    node = NULL;
    return 0;
}

/* What came back of one request: status, text, result as a tree. */
struct reply {
    bool done;
    int status;
    char *text;
    json_t *root, *result;
    const char *message;
    int64_t code;
    struct dsdn_devnet_answer answer; /* without its body */
};

static inline struct dsdn_devnet_call *begin(uint32_t permissions, const char *text)
{
    struct dsdn_devnet_call *call = dsdn_devnet_call_new(node, permissions, false, text, strlen(text));
    assert_non_null(call);
    return call;
}

static inline struct reply finish(struct dsdn_devnet_call *call)
{
    struct reply r = {.done = false};
    struct dsdn_devnet_answer *answer;
    r.done = dsdn_devnet_call_step(call, &answer);
    if (!r.done) return r;
    r.answer = *answer;
    r.status = answer->status;
    r.text = strndup(answer->body.bytes ? answer->body.bytes : "", answer->body.len);
    r.root = answer->body.len ? json_loads(r.text, JSON_ALLOW_NUL, NULL) : NULL;
    json_t *error = json_object_get(r.root, "error");
    r.result = json_object_get(r.root, "result");
    r.message = error ? json_string_value(json_object_get(error, "message")) : "";
    r.code = error ? json_integer_value(json_object_get(error, "code")) : 0;
    dsdn_devnet_call_free(call);
    return r;
}

static inline void done(struct reply *r)
{
    json_decref(r->root);
    free(r->text);
}

static inline struct reply ask_as(uint32_t permissions, const char *method, const char *params)
{
    char *text = malloc(strlen(params) + 200);
    sprintf(text, "{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"%s\",\"params\":%s}", method, params);
    struct reply r = finish(begin(permissions, text));
    free(text);
    return r;
}

static inline struct reply ask(const char *method, const char *format, ...)
{
    char params[4096];
    va_list args;
    va_start(args, format);
    vsnprintf(params, sizeof params, format, args);
    va_end(args);
    struct reply r = ask_as(DSDN_DEVNET_ALL, method, params);
    if (!r.done) fail_msg("%s%s waits", method, params);
    return r;
}

static inline void expect_error(struct reply r, int status, int64_t code, const char *message)
{
    assert_int_equal(r.status, status);
    assert_int_equal(r.code, code);
    const char *said = r.message ? r.message : "";
    if (!strstr(said, message)) fail_msg("\"%s\" and not \"%s\"", said, message);
    done(&r);
}

static inline void produce(uint64_t cnt)
{
    assert_int_equal(dsdn_devnet_node_produce(node, cnt, NULL), 0);
}

/* A submission that lands in the next block. */
static inline void submit(const char *data64, uint32_t cnt)
{
    char *text = malloc(cnt * (strlen(data64) + 200) + 200);
    strcpy(text, "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"blob.Submit\",\"params\":[[");
    for (uint32_t i = 0; i < cnt; i++)
        sprintf(text + strlen(text),
                "%s{\"namespace\":\"%s\",\"data\":\"%s\",\"share_version\":0,\"index\":-1}", i ? "," : "",
                ns64, data64);
    strcat(text, "],{}]}");
    struct dsdn_devnet_call *call = begin(DSDN_DEVNET_ALL, text);
    free(text);
    struct reply r = finish(call);
    assert_false(r.done);
    produce(1);
    r = finish(call);
    assert_true(r.done);
    assert_int_equal(json_integer_value(r.result), node->chain->head);
    done(&r);
}

static inline char *many(size_t len)
{
    char *text = malloc(DSDN_BASE64_LEN(len) + 1);
    uint8_t *bytes = malloc(len);
    number_fill(bytes, len);
    dsdn_base64_encode(bytes, len, text);
    text[DSDN_BASE64_LEN(len)] = 0;
    free(bytes);
    return text;
}

/* Each row has a method, its parameters and a part of the response.  ' stands for ", and @ for the namespace.
 */
static inline void expect_responses(const char *const (*rows)[3], size_t cnt)
{
    for (size_t i = 0; i < cnt; i++) {
        char params[300] = "", *at = params;
        for (const char *c = rows[i][1]; *c; c++)
            at = stpcpy(at, *c == '@' ? ns64 : *c == '\'' ? "\"" : (char[]){*c, 0});
        struct reply r = ask(rows[i][0], "%s", params);
        for (at = r.text; (at = strchr(at, '"'));) *at = '\'';
        if (!strstr(r.text, rows[i][2])) fail_msg("%s%s: %.300s", rows[i][0], params, r.text);
        done(&r);
    }
}

#endif
