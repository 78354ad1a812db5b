/* client_space_rig.h: replaces products/storage/client/buckets/space.h with a space on a network in memory, beside a scripted gateway.
 * The test's `link:` comment wraps each function that has an INSTEAD here.  Static functions only. */
#ifndef DSDN_TESTS_CLIENT_SPACE_RIG_H
#define DSDN_TESTS_CLIENT_SPACE_RIG_H

#include "products/storage/client/buckets/bucket_history.h"
#include "products/compute/client/deploy/record.h"
#include "client/money/quote.h"
#include "products/storage/remote/space_requests.h"
#include "tests/support/fail_call.h"
#include "tests/support/folders_rig.h"

#define COUNT(a) (sizeof(a) / sizeof *(a))

struct scripted {
    const char *request;
    int rc;
    struct space_reply reply;
    bool foreign; /* it is the gateway of another space */
};

static struct {
    struct dsdn client;
    struct client_space space;
    struct space_need paid; /* last */
    unsigned payments, progress, notices[2];
    unsigned opened, closed; /* spaces */
    uint32_t nodes;
    int turn_rc;
    void (*on_turn)(void);
    int head_start; /* of another writer, in batches */
    const struct scripted *script;
    size_t script_left;
    struct deploy_options options;
    struct deployment d;
} w;

/* ---- the client's loop ---- */

INSTEAD(int, client_space_open,
        (struct dsdn * a, const struct client_space_options *options, struct client_space **space, ERROR))
{
    (void)a, (void)why;
    w.opened++;
    w.space.options = *options;
    *space = &w.space;
    return DSDN_OK;
}

INSTEAD(void, client_space_close, (struct client_space * s))
{
    w.closed += s != NULL;
}

INSTEAD(int, client_space_wait, (struct client_space * s, ERROR))
{
    t.f.space = s->space;
    return on_wait(NULL, why);
}

INSTEAD(int, client_space_turn, (struct client_space * s, ERROR))
{
    (void)s;
    if (w.on_turn) w.on_turn();
    return w.turn_rc ? dsdn_fail(why, w.turn_rc, "stopped") : DSDN_OK;
}

INSTEAD(void, client_space_progress, (struct client_space * s))
{
    (void)s;
    w.progress++;
}

INSTEAD(int, client_space_flush, (struct client_space * s, ERROR))
{
    int rc;
    RIG_AWAIT(rc, space_reached(s->space, NULL, space_serial(s->space), BUCKET_LOG, why));
    return rc;
}

INSTEAD(int, client_space_fund, (struct client_space * s, const struct space_need *need, ERROR))
{
    (void)s, (void)why;
    w.paid = *need;
    w.payments++;
    rig.net->too_poor = false;
    if (t.on_fund) t.on_fund();
    return DSDN_OK;
}

INSTEAD(const struct bucket_remote *, remote_calls, (const struct remote *remote))
{
    (void)remote;
    return &t.side->writer->remote;
}

/* It stands still, so that deployments have to order themselves. */
INSTEAD(uint64_t, agent_now, (const struct dsdn *a))
{
    (void)a;
    return 5000;
}

INSTEAD(uint64_t, clock_ticks, (void))
{
    return rig.now_ms;
}

INSTEAD(int, client_quote_placement,
        (const struct dsdn *a, const struct dsdn_put_options *options, struct quote_placement *p, ERROR))
{
    (void)a, (void)why;
    *p = (struct quote_placement){.copies = options->copies < w.nodes ? options->copies : w.nodes};
    return DSDN_OK;
}

INSTEAD(int, space_requests_ask, (const char *dir, const char *request, struct space_reply *reply, ERROR))
{
    assert_string_equal(dir, "gateway");
    if (!w.script_left--) fail_msg("unexpected request: %s", request);
    const struct scripted *next = w.script++;
    assert_string_equal(request, next->request);
    if (next->rc) return dsdn_fail(why, next->rc, "no reply");
    *reply = next->reply;
    if (!next->foreign) memcpy(reply->key, rig.key.public_key, 32);
    return DSDN_OK;
}

static inline void play(const struct scripted *script, size_t cnt)
{
    assert_int_equal(w.script_left, 0);
    memcpy(w.space.gateway, "gateway", sizeof "gateway");
    w.script = script;
    w.script_left = cnt;
}
#define PLAY(...)                                                                                            \
    play((const struct scripted[]){__VA_ARGS__}, COUNT(((const struct scripted[]){__VA_ARGS__})))

static inline void on_notice(void *self, enum dsdn_notice_level level, const char *text)
{
    (void)self, (void)text;
    w.notices[level]++;
}

static inline int start(void **state)
{
    setup(state);
    memset(&w, 0, sizeof w);
    w.client.options.notice = on_notice;
    w.client.timeout_ms = 2500;
    w.space = (struct client_space){
        .client = &w.client, .space = t.side->space, .key = rig.key, .options.writes = true, .dir = "."};
    w.nodes = 16;
    w.options.name = "test";
    return 0;
}

static inline int stop(void **state)
{
    assert_int_equal(w.script_left, 0);
    return rig_teardown(state);
}

/* The bucket as another machine sees it. */
static inline struct bucket *published(void)
{
    return (rig.sides[1].space ? &rig.sides[1] : side_start(1))->bucket;
}

#endif
