/* link: --wrap=natsConnection_RequestString --wrap=natsConnection_Connect --wrap=natsConnection_SubscribeSync
   --wrap=natsConnection_GetMaxPayload --wrap=natsOptions_SetAllowReconnect --wrap=natsOptions_SetTimeout
   --wrap=natsOptions_SetWriteDeadline --wrap=natsOptions_SetName --wrap=natsOptions_SetToken
   --wrap=natsOptions_SetServers dsdn_nats */
/* Everything that a stream asks of libnats and of JetStream.  No connection is opened. */
#include "tests/support/scratch.h"

#include "sinks/nats/stream.h"
#include "tests/support/fail_call.h"

#include <nats/nats.h>

static char calls[2048];
static const char *const *replies; /* NULL: the request times out */

#define NOTE(...) ((void)snprintf(strchr(calls, 0), 256, __VA_ARGS__), NATS_OK)
#define NO_STREAM "{\"error\":{\"err_code\":10059}}"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wunused-parameter"

INSTEAD(natsStatus, natsConnection_RequestString,
        (natsMsg * *reply, natsConnection *c, const char *subject, const char *body, int64_t ms))
{
    const char *text = *replies++;
    assert_int_equal(ms, 10000);
    (void)NOTE("%s %s\n", subject, body);
    return text ? natsMsg_Create(reply, "inbox", NULL, text, (int)strlen(text)) : NATS_TIMEOUT;
}

INSTEAD(natsStatus, natsOptions_SetServers, (natsOptions * o, const char **urls, int cnt))
{
    return NOTE("%d to %s, ", cnt, urls[cnt - 1]);
}

INSTEAD(natsStatus, natsOptions_SetName, (natsOptions * o, const char *name))
{
    return NOTE("%s, ", name);
}

INSTEAD(natsStatus, natsOptions_SetAllowReconnect, (natsOptions * o, bool allow))
{
    return NOTE("reconnect %d, ", allow);
}

INSTEAD(natsStatus, natsOptions_SetTimeout, (natsOptions * o, int64_t ms))
{
    return NOTE("connect %d, ", (int)ms);
}

INSTEAD(natsStatus, natsOptions_SetWriteDeadline, (natsOptions * o, int64_t ms))
{
    return NOTE("write %d, ", (int)ms);
}

INSTEAD(natsStatus, natsOptions_SetToken, (natsOptions * o, const char *token))
{
    return NOTE("token %s\n", token);
}

INSTEAD(natsStatus, natsConnection_Connect, (natsConnection * *c, natsOptions *o))
{
    return NATS_OK;
}

INSTEAD(natsStatus, natsConnection_SubscribeSync,
        (natsSubscription * *s, natsConnection *c, const char *subject))
{
    return NATS_OK;
}

INSTEAD(int64_t, natsConnection_GetMaxPayload, (natsConnection * c))
{
    return 2000;
}

#pragma GCC diagnostic pop

static void a_stream_is_created_read_and_verified(void **state)
{
    (void)state;
    static const char *const script[] = {
        NO_STREAM,
        "{\"config\":{\"subjects\":[\"s.>\"],\"num_replicas\":3},\"state\":{\"last_seq\":7}}",
        NO_STREAM,
        "{\"config\":{\"subjects\":[\"s-bookmark\"]}}",
        "{\"message\":{}}",
        "{\"message\":{\"data\":\"YWJj!\"}}",
        NULL};
    const struct path dir = scratch_make(), token = sub(&dir, "token");
    struct nats_stream s = {.options = {"nats://a.test,nats://b.test", "s", token.text}};
    char id[NATS_ID_CAP] = "x", bookmark[NATS_BOOKMARK_CAP] = "x";
    spew_private(token.text, "secret\r\n");
    replies = script;
    assert_true(!nats_stream_open(&s, NULL) && s.last == 7 && s.body_max == 2000 - 512);
    assert_true(!nats_stream_id(&s, 5, id, NULL) && !*id);
    assert_true(!nats_bookmark_read(&s, bookmark, NULL) && !*bookmark);
    assert_true(nats_stream_verify(&s, NULL) == DSDN_E_AGAIN && strstr(s.advice, "running and reachable"));
    assert_string_equal(
        calls, "2 to nats://b.test, dsdn-mirror, reconnect 0, connect 3000, write 10000, token secret\n"
               "$JS.API.STREAM.INFO.s \n"
               "$JS.API.STREAM.CREATE.s {\"name\":\"s\",\"subjects\":[\"s.>\"],\"storage\":\"file\","
               "\"duplicate_window\":1000000000}\n"
               "$JS.API.STREAM.INFO.s-bookmark \n"
               "$JS.API.STREAM.CREATE.s-bookmark {\"name\":\"s-bookmark\",\"subjects\":[\"s-bookmark\"],"
               "\"storage\":\"file\",\"max_msgs\":16,\"max_bytes\":65536,\"num_replicas\":3}\n"
               "$JS.API.STREAM.MSG.GET.s {\"seq\":5}\n"
               "$JS.API.STREAM.MSG.GET.s-bookmark {\"last_by_subj\":\"s-bookmark\"}\n"
               "$JS.API.STREAM.INFO.s \n");
    nats_stream_close(&s);
    scratch_remove(&dir);
}

static void a_list_of_urls_is_refused_instead_of_being_cut(void **state)
{
    (void)state;
    char urls[2049];
    for (int over = 0; over < 2; over++) {
        (void)snprintf(urls, sizeof urls, "nats://%0*d", 2040 + over, 0);
        assert_int_equal(nats_stream_check(&(struct nats_stream_options){urls, "s", NULL}, NULL),
                         over ? DSDN_E_USAGE : DSDN_OK);
    }
}

static void a_position_with_any_character_cut_or_replaced_is_refused(void **state)
{
    (void)state;
    const struct nats_position made = {.kind = NATS_CHANGE, .next = 12, .index = 3, .link = 4};
    struct nats_position read;
    char id[NATS_ID_CAP];
    nats_position_write(&made, id);
    assert_true(nats_position_read(id, &read));
    for (size_t at = strlen(id); at--;) {
        nats_position_write(&made, id);
        id[at] = 'x';
        assert_false(nats_position_read(id, &read));
        id[at] = 0;
        assert_false(nats_position_read(id, &read));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stream_is_created_read_and_verified),
        cmocka_unit_test(a_list_of_urls_is_refused_instead_of_being_cut),
        cmocka_unit_test(a_position_with_any_character_cut_or_replaced_is_refused),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    (void)nats_CloseAndWait(0); /* libnats frees messages in a thread of its own */
    return failed;
}
