/* jetstream_fake.h: a JetStream server in memory, in place of the network calls of libnats.  It has the streams "dsdn" and
 * "dsdn-bookmark", and checks the Nats-Expected-* headers.  The test's `link:` comment wraps every function defined with INSTEAD. */
#ifndef DSDN_TESTS_SUPPORT_JETSTREAM_FAKE_H
#define DSDN_TESTS_SUPPORT_JETSTREAM_FAKE_H

#include "tests/support/scratch.h"

#include "tests/support/fail_call.h"

#include <nats/nats.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum { JS_MESSAGES = 10000, JS_ANSWERS = 64 };

struct js_message {
    char *subject, *id, *body;
};

static struct jetstream {
    struct js_message at[JS_MESSAGES]; /* by sequence, from 1 */
    unsigned last, removed;            /* messages up to `removed` have expired */
    char config[2][512];               /* of the stream and of its bookmark; "": not created */
    char bookmark[256];
    int64_t max_payload;
    natsStatus refusal, last_error; /* what connecting returns, and what the connection remembers */
    unsigned breaks_at;             /* the connection fails when this message arrives; 0: never */
    unsigned loses;                 /* this message vanishes once; 0: none */
    const char *answer;             /* replaces the next acknowledgement */
    char answers[JS_ANSWERS][128];
    unsigned asked, answered, most_waiting, connections;
    char login[128];
    bool secure;
} js;

static inline void js_truncate(unsigned last)
{
    for (; js.last > last; js.last--) free(js.at[js.last].subject), free(js.at[js.last].id), free(js.at[js.last].body);
}

static inline void js_reset(void)
{
    js_truncate(0);
    js = (struct jetstream){.max_payload = 1 << 20};
}

static inline void js_store(const char *subject, const char *id, const char *body, size_t len)
{
    assert_true(++js.last < JS_MESSAGES);
    js.at[js.last] = (struct js_message){strdup(subject), strdup(id), strndup(body, len)};
}

static inline natsStatus js_reply(natsMsg **reply, const char *text)
{
    return natsMsg_Create(reply, "inbox", NULL, text, (int)strlen(text));
}

static inline natsStatus js_reply_stored(natsMsg **reply, const char *part, const char *bytes)
{
    char base64[512], text[600];
    sodium_bin2base64(base64, sizeof base64, (const uint8_t *)bytes, strlen(bytes), sodium_base64_VARIANT_ORIGINAL);
    (void)snprintf(text, sizeof text, "{\"message\":{\"%s\":\"%s\"}}", part, base64);
    return js_reply(reply, text);
}

INSTEAD(natsStatus, natsConnection_RequestString, (natsMsg **reply, natsConnection *c, const char *subject, const char *body, int64_t ms))
{
    static const char no_message[] = "{\"error\":{\"err_code\":10037}}";
    char text[700];
    bool of_bookmark = strstr(subject, "dsdn-bookmark");
    char *config = js.config[of_bookmark];
    (void)c, (void)ms;
    if (strstr(subject, ".CREATE.")) (void)snprintf(config, sizeof js.config[0], "%s", body);
    if (!*config) return js_reply(reply, "{\"error\":{\"err_code\":10059}}");
    if (strcmp(subject, "dsdn-bookmark") == 0) {
        (void)snprintf(js.bookmark, sizeof js.bookmark, "%s", body);
        return js_reply(reply, "{}");
    }
    if (!strstr(subject, ".MSG.GET.")) {
        (void)snprintf(text, sizeof text, "{\"config\":%s,\"state\":{\"last_seq\":%u}}", config, js.last);
        return js_reply(reply, text);
    }
    if (of_bookmark) return *js.bookmark ? js_reply_stored(reply, "data", js.bookmark) : js_reply(reply, no_message);
    unsigned long sequence = strtoul(strchr(body, ':') + 1, NULL, 10);
    if (sequence <= js.removed || sequence > js.last) return js_reply(reply, no_message);
    (void)snprintf(text, sizeof text, "NATS/1.0\r\nNats-Msg-Id: %s\r\nOther: 1\r\n\r\n", js.at[sequence].id);
    return js_reply_stored(reply, "hdrs", text);
}

INSTEAD(natsStatus, natsConnection_PublishMsg, (natsConnection *c, natsMsg *m))
{
    const char *id = NULL, *sequence = NULL, *previous = NULL;
    char answer[128];
    (void)c;
    if (js.last + 1 == js.breaks_at) return js.breaks_at = 0, NATS_CONNECTION_CLOSED;
    if (js.last + 1 == js.loses) return js.loses = 0, NATS_OK;
    assert_int_equal(natsMsgHeader_Get(m, "Nats-Msg-Id", &id), NATS_OK);
    assert_int_equal(natsMsgHeader_Get(m, "Nats-Expected-Last-Sequence", &sequence), NATS_OK);
    if (natsMsgHeader_Get(m, "Nats-Expected-Last-Msg-Id", &previous)) assert_int_equal(js.asked, 0); /* only the first of a connection */
    if (strtoul(sequence, NULL, 10) != js.last) {
        strcpy(answer, "{\"error\":{\"err_code\":10071}}");
    } else if (previous && strcmp(previous, js.at[js.last].id) != 0) {
        strcpy(answer, "{\"error\":{\"err_code\":10070}}");
    } else {
        js_store(natsMsg_GetSubject(m), id, natsMsg_GetData(m), (size_t)natsMsg_GetDataLength(m));
        (void)snprintf(answer, sizeof answer, "{\"seq\":%u}", js.last);
    }
    if (natsMsg_GetReply(m)) strcpy(js.answers[js.asked++ % JS_ANSWERS], answer);
    if (js.asked - js.answered > js.most_waiting) js.most_waiting = js.asked - js.answered;
    return NATS_OK;
}

INSTEAD(natsStatus, natsSubscription_NextMsg, (natsMsg **reply, natsSubscription *s, int64_t ms))
{
    (void)s, (void)ms;
    if (js.answered == js.asked) return NATS_TIMEOUT;
    const char *text = js.answers[js.answered++ % JS_ANSWERS];
    if (js.answer) text = js.answer;
    js.answer = NULL;
    return js_reply(reply, text);
}

INSTEAD(natsStatus, natsConnection_Connect, (natsConnection **c, natsOptions *options))
{
    (void)options;
    js.connections++;
    js.asked = js.answered = 0;
    if (!js.refusal) *c = (natsConnection *)(void *)&js;
    return js.refusal;
}

INSTEAD(natsStatus, natsConnection_SubscribeSync, (natsSubscription **s, natsConnection *c, const char *subject))
{
    (void)c, (void)subject;
    return *s = NULL, NATS_OK;
}

INSTEAD(natsStatus, natsConnection_GetLastError, (natsConnection *c, const char **text)) { return (void)c, (void)text, js.last_error; }
INSTEAD(int64_t, natsConnection_GetMaxPayload, (natsConnection *c)) { return (void)c, js.max_payload; }
INSTEAD(void, natsConnection_Close, (natsConnection *c)) { (void)c; }
INSTEAD(void, natsConnection_Destroy, (natsConnection *c)) { (void)c; }
INSTEAD(natsStatus, natsOptions_SetSecure, (natsOptions *o, bool on)) { return (void)o, js.secure = on, NATS_OK; }

INSTEAD(natsStatus, natsOptions_SetUserInfo, (natsOptions *o, const char *user, const char *password))
{
    (void)o;
    (void)snprintf(js.login, sizeof js.login, "user %s, password %s", user, password);
    return NATS_OK;
}

INSTEAD(natsStatus, natsOptions_SetToken, (natsOptions *o, const char *token))
{
    (void)o;
    (void)snprintf(js.login, sizeof js.login, "token %s", token);
    return NATS_OK;
}

#endif
