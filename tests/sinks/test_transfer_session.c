/* Frames of transfers and the sessions that they belong to, without a network: who is who, what is new, and
 * what was said before. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "net/rpc/resolve.h"
#include "tests/support/sim/transfer.h"

/* ---- frames ---- */

/* The example of docs/formats/transfer.md. */
static void frame_example(void **state)
{
    (void)state;
    static const uint8_t start[] = {1, 3, 0x20, 0, 0, 0, 0, 0, 1}, chunk[32] = {5};
    uint8_t expected[104] = {0}, frame[DSDN_FRAME_HEAD + DSDN_FRAME_BODY_MAX];
    memcpy(expected, start, sizeof start);
    expected[24] = 7;
    expected[32] = 0xe8;
    expected[33] = 3;
    expected[72] = 5;
    const struct dsdn_ask ask = {
        .kind = DSDN_ASK_HAVE, .session = {1}, .sequence = 7, .deadline_ms = 1000, .chunk = chunk};
    assert_int_equal(dsdn_ask_encode(&ask, frame), sizeof expected);
    assert_memory_equal(frame, expected, sizeof expected);
    struct dsdn_ask back;
    assert_int_equal(dsdn_ask_decode(frame, sizeof expected, &back, NULL), 0);
    assert_int_equal(dsdn_ask_decode(frame, sizeof expected - 1, &back, NULL), DSDN_E_MALFORMED);
    frame[0] = 2;
    assert_int_equal(dsdn_ask_decode(frame, sizeof expected, &back, NULL), DSDN_E_FORMAT);
}

/* ---- sessions ---- */

struct pair {
    struct dsdn_sign_key node, peer;
    struct dsdn_sessions *sessions;
    struct dsdn_session session;
    uint8_t frame[DSDN_FRAME_HEAD + DSDN_FRAME_BODY_MAX];
    struct dsdn_ask ask;
    struct dsdn_session_peer known;
    uint8_t number; /* selects the key of the peer */
};

static enum dsdn_status pair_check(struct pair *p, uint32_t len, uint64_t now_ms)
{
    assert_int_equal(dsdn_ask_decode(p->frame, len, &p->ask, NULL), 0);
    return dsdn_sessions_check(p->sessions, &p->ask, p->frame, now_ms, &p->known);
}

/* Greets at 1000 ms of the peer and now_ms of the node; returns the length of PROVE, which is in p->frame. */
static uint32_t pair_greet_at(struct pair *p, uint64_t now_ms)
{
    static const uint8_t seeds[2][32] = {{1}, {2}};
    uint8_t room[96];
    struct dsdn_reply a = {.kind = DSDN_ASK_HELLO};
    struct dsdn_error error;
    dsdn_sign_key_from_seed(&p->node, seeds[0]);
    dsdn_sign_key_from_seed(&p->peer, (const uint8_t[32]){2, p->number});
    if (!p->sessions) p->sessions = dsdn_sessions_new(sim_genesis, &p->node, seeds[0], 2);
    uint32_t len = dsdn_session_hello(&p->session, sim_genesis, p->node.public_key, seeds[1], 1000, p->frame);
    assert_int_equal(dsdn_ask_decode(p->frame, len, &p->ask, NULL), 0);
    assert_int_equal(dsdn_sessions_hello(p->sessions, &p->ask, now_ms, &a, room), DSDN_STATUS_OK);
    len = dsdn_session_prove(&p->session, &a, &p->peer, 2000, p->frame, &error);
    assert_true(len > 0);
    return len;
}

static uint32_t pair_greet(struct pair *p)
{
    return pair_greet_at(p, 500);
}

static uint32_t pair_have(struct pair *p, uint64_t deadline_ms)
{
    static const uint8_t chunk[32] = {5};
    struct dsdn_ask have = {.kind = DSDN_ASK_HAVE, .chunk = chunk};
    return dsdn_session_write(&p->session, &have, deadline_ms, p->frame);
}

static void sessions_refuse(void **state)
{
    (void)state;
    struct pair p = {.sessions = NULL};
    uint8_t prove[512], request[512];
    uint32_t len = pair_greet(&p), prove_len = len;
    memcpy(prove, p.frame, len);

    p.frame[DSDN_FRAME_HEAD + 40] ^= 1; /* another peer's id */
    assert_int_equal(pair_check(&p, len, 600), DSDN_STATUS_FORGED);
    memcpy(p.frame, prove, len);
    assert_int_equal(pair_check(&p, len, 500 + DSDN_SESSION_PROVE_MS + 1), DSDN_STATUS_NO_SESSION);
    assert_int_equal(pair_check(&p, len, 600), DSDN_STATUS_OK);
    assert_memory_equal(p.known.id, p.peer.public_key, 32);

    len = pair_have(&p, 3000);
    memcpy(request, p.frame, len);
    p.frame[DSDN_FRAME_HEAD] ^= 1; /* another chunk */
    assert_int_equal(pair_check(&p, len, 700), DSDN_STATUS_FORGED);
    memcpy(p.frame, request, len);
    assert_int_equal(pair_check(&p, len, 700), DSDN_STATUS_OK);
    assert_int_equal(pair_check(&p, len, 700), DSDN_STATUS_REPLAYED);
    memcpy(p.frame, prove, prove_len); /* the old PROVE does not make old requests new */
    assert_int_equal(pair_check(&p, prove_len, 800), DSDN_STATUS_OK);
    memcpy(p.frame, request, len);
    assert_int_equal(pair_check(&p, len, 800), DSDN_STATUS_REPLAYED);

    len = pair_have(&p, 3000); /* 3000 of the peer is 2500 of the node */
    assert_int_equal(pair_check(&p, len, 2501), DSDN_STATUS_LATE);
    len = pair_have(&p, 3000);
    assert_int_equal(pair_check(&p, len, 2500), DSDN_STATUS_OK);

    len = pair_have(&p, 1u << 30); /* one that others overtake, within the window and beyond it */
    memcpy(request, p.frame, len);
    for (uint32_t i = 0; i < DSDN_SESSION_WINDOW; i++) {
        if (i == DSDN_SESSION_WINDOW - 1) {
            memcpy(p.frame, request, len);
            assert_int_equal(pair_check(&p, len, 2600), DSDN_STATUS_OK);
        }
        len = pair_have(&p, 1u << 30);
        assert_int_equal(pair_check(&p, len, 2600), DSDN_STATUS_OK);
    }
    memcpy(p.frame, request, len);
    assert_int_equal(pair_check(&p, len, 2600), DSDN_STATUS_REPLAYED);

    /* Sessions whose PROVE could come again are not given up for others. */
    len = pair_greet(&p);
    assert_int_equal(pair_check(&p, len, 700), DSDN_STATUS_OK);
    len = pair_greet(&p);
    assert_int_equal(pair_check(&p, len, 700), DSDN_STATUS_BUSY);
    dsdn_sessions_free(p.sessions);
}

static enum dsdn_status pair_check_number(struct pair *p, uint64_t number)
{
    p->session.sequence = number - 1;
    return pair_check(p, pair_have(p, 3000), 700);
}

static void numbers_may_leap_up_to_the_largest(void **state)
{
    static const uint64_t numbers[] = {1, 1 + DSDN_SESSION_WINDOW, 1 + 3 * DSDN_SESSION_WINDOW, UINT64_MAX};
    struct pair p = {.sessions = NULL};
    (void)state;
    assert_int_equal(pair_check(&p, pair_greet(&p), 600), DSDN_STATUS_OK);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        assert_int_equal(pair_check_number(&p, numbers[i]), DSDN_STATUS_OK);
        assert_int_equal(pair_check_number(&p, numbers[i]), DSDN_STATUS_REPLAYED);
        if (!i) continue;
        assert_int_equal(pair_check_number(&p, numbers[i] - DSDN_SESSION_WINDOW + 1), DSDN_STATUS_OK);
        assert_int_equal(pair_check_number(&p, numbers[i] - DSDN_SESSION_WINDOW - 1), DSDN_STATUS_REPLAYED);
    }
    dsdn_sessions_free(p.sessions);
}

/* Each check of a greeting, failing alone: everything else about the frame is right. */
static void each_guard_refuses_a_greeting(void **state)
{
    (void)state;
    enum { AT_MAC = DSDN_FRAME_HEAD - 32, AT_PEER = DSDN_FRAME_HEAD + 40, AT_SIGNATURE = AT_PEER + 32 };
    static const uint8_t other[32] = {9};
    struct pair p = {.sessions = NULL};
    struct dsdn_reply a = {.kind = DSDN_ASK_HELLO};
    uint8_t room[96];
    uint32_t len = pair_greet(&p);
    memcpy(p.frame + AT_PEER, p.node.public_key, 32); /* a valid key that the peer does not hold */
    dsdn_session_seal(p.session.keys.requests, p.frame);
    assert_int_equal(pair_check(&p, len, 600), DSDN_STATUS_FORGED);

    len = pair_greet(&p);
    p.frame[AT_SIGNATURE] ^= 1;
    dsdn_session_seal(p.session.keys.requests, p.frame);
    assert_int_equal(pair_check(&p, len, 600), DSDN_STATUS_FORGED);

    len = pair_greet(&p);
    assert_int_equal(pair_check(&p, len, 499), DSDN_STATUS_NO_SESSION); /* before its HELLO */
    for (int known = 0; known < 2; known++) { /* the MAC, of a new session and of a repeated PROVE */
        p.frame[AT_MAC] ^= 1;
        assert_int_equal(pair_check(&p, len, 600), DSDN_STATUS_FORGED);
        assert_int_equal(dsdn_sessions_cnt(p.sessions), known);
        p.frame[AT_MAC] ^= 1;
        assert_int_equal(pair_check(&p, len, 600), DSDN_STATUS_OK);
    }

    p.session.id[15] ^= 1; /* the right keys under another session's id */
    assert_int_equal(pair_check(&p, pair_have(&p, 3000), 700), DSDN_STATUS_NO_SESSION);

    len = dsdn_session_hello(&p.session, other, p.node.public_key, other, 1000, p.frame);
    assert_int_equal(dsdn_ask_decode(p.frame, len, &p.ask, NULL), 0);
    assert_int_equal(dsdn_sessions_hello(p.sessions, &p.ask, 500, &a, room), DSDN_STATUS_OTHER_NETWORK);
    dsdn_sessions_free(p.sessions);
}

/* The same for the peer's checks of a response. */
static void each_guard_refuses_a_response(void **state)
{
    (void)state;
    enum { NONE, SESSION, KEY, KIND, CASES };
    struct pair p = {.sessions = NULL};
    for (int wrong = NONE; wrong < CASES; wrong++) {
        pair_greet(&p);
        struct dsdn_reply a = {.kind = wrong == KIND ? DSDN_ASK_PUT : DSDN_ASK_PROVE};
        memcpy(a.session, p.session.id, 16);
        a.session[0] ^= wrong == SESSION;
        dsdn_reply_encode(&a, p.frame);
        dsdn_session_seal(wrong == KEY ? p.session.keys.requests : p.session.keys.answers, p.frame);
        assert_int_equal(dsdn_session_proved(&p.session, &a, p.frame, NULL), wrong ? DSDN_E_SIGNATURE : 0);
    }
    dsdn_sessions_free(p.sessions);
}

/* The resolver would take a larger port modulo 65536. */
static void ports_are_bounded(void **state)
{
    (void)state;
    char host[256], port[8];
    assert_true(dsdn_resolve_split("[::1]:65535", host, port));
    assert_false(dsdn_resolve_split("[::1]:65536", host, port));
    assert_false(dsdn_resolve_split("localhost:9999999", host, port));
}

/* One key has a few sessions, the newest ones, and they share what a peer may have in flight. */
static void sessions_of_one_key(void **state)
{
    (void)state;
    static const uint8_t seeds[2][32] = {{1}, {9}};
    struct pair p = {.sessions = NULL};
    dsdn_sign_key_from_seed(&p.node, seeds[0]);
    p.sessions = dsdn_sessions_new(sim_genesis, &p.node, seeds[1], 100);
    struct dsdn_session first = {.state = DSDN_SESSION_NONE};
    for (uint32_t i = 0; i < 50; i++) {
        uint32_t len = pair_greet(&p), slot = p.known.slot;
        assert_int_equal(pair_check(&p, len, 600), i < 16 ? DSDN_STATUS_OK : DSDN_STATUS_BUSY);
        if (!i) first = p.session;
        if (i) assert_int_equal(p.known.slot, slot);
    }
    assert_int_equal(dsdn_sessions_cnt(p.sessions), 16);
    uint64_t later = 500 + DSDN_SESSION_PROVE_MS + 1;
    uint32_t len = pair_greet_at(&p, later);
    assert_int_equal(pair_check(&p, len, later), DSDN_STATUS_OK);
    assert_int_equal(dsdn_sessions_cnt(p.sessions), 16);
    p.session = first; /* the one of the longest silence */
    assert_int_equal(pair_check(&p, pair_have(&p, 1u << 30), later), DSDN_STATUS_NO_SESSION);
    dsdn_sessions_free(p.sessions);
}

/* What costs the asker little and the node much is answered so often in a second. */
static void who_asks_too_often(void **state)
{
    (void)state;
    static const uint8_t seeds[3][32] = {{1}, {2}, {3}}, chunk[32] = {5};
    static uint8_t frame[DSDN_FRAME_HEAD + DSDN_FRAME_BODY_MAX], out[DSDN_FRAME_MAX];
    static struct dsdn_job job;
    struct dsdn_sign_key node, peer;
    struct dsdn_session session;
    struct dsdn_reply a;
    struct dsdn_error error;
    uint32_t busy = 0;
    dsdn_sign_key_from_seed(&node, seeds[0]);
    dsdn_sign_key_from_seed(&peer, seeds[1]);
    struct dsdn_serve *serve =
        dsdn_serve_new(&(struct dsdn_serve_options){.genesis = sim_genesis, .key = &node, .seed = seeds[2]});
    uint32_t len = dsdn_session_hello(&session, sim_genesis, node.public_key, seeds[1], 1000, frame);
    for (int i = 0; i < 2; i++) {
        dsdn_serve_take(serve, frame, len, 1, 500, &job);
        assert_int_equal(dsdn_reply_decode(out, dsdn_serve_run(serve, &job, 500, out), &a, &error), 0);
        if (!i) len = dsdn_session_prove(&session, &a, &peer, 9000, frame, &error);
    }
    assert_int_equal(dsdn_session_proved(&session, &a, out, &error), 0);
    for (uint32_t i = 0; i < 302; i++) {
        struct dsdn_ask ask = {.kind = DSDN_ASK_CHALLENGE, .chunk = chunk, .random = seeds[0]};
        len = dsdn_session_write(&session, &ask, 9000, frame);
        dsdn_serve_take(serve, frame, len, 1, i < 300 ? 1500 : 2500, &job);
        busy += job.status == DSDN_STATUS_BUSY;
        dsdn_serve_done(serve, &job);
    }
    assert_int_equal(busy, 200);
    len = dsdn_session_hello(&session, sim_genesis, node.public_key, seeds[1], 1000, frame);
    /* Who says hello without end gets half of what there is, the next one half of the rest: others get their
     * answer. */
    const uint32_t answered[] = {500, 250, 125, 63};
    for (uint32_t from = 0; from < 4; from++) {
        uint32_t cnt = 0;
        for (uint32_t i = 0; i < 1100; i++) {
            dsdn_serve_take(serve, frame, len, from, 3500, &job);
            cnt += job.status == DSDN_STATUS_OK;
        }
        assert_int_equal(cnt, answered[from]);
    }
    for (uint32_t from = 4; from < 70; from++) {
        dsdn_serve_take(serve, frame, len, from, 3500, &job);
        assert_int_equal(job.status, from < 66 ? DSDN_STATUS_OK : DSDN_STATUS_BUSY); /* 1,000 in all */
    }
    dsdn_serve_free(serve);
}

/* An attacker at the node's address has another key; one in the middle changes the key exchange. */
static void sessions_name_the_node(void **state)
{
    (void)state;
    struct pair p = {.sessions = NULL};
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t room[96], seed[32] = {3};
    struct dsdn_reply a = {.kind = DSDN_ASK_HELLO};
    pair_greet(&p);
    for (int change = 0; change < 3; change++) {
        uint32_t len = dsdn_session_hello(&p.session, sim_genesis, p.node.public_key, seed, 1000, p.frame);
        assert_int_equal(dsdn_ask_decode(p.frame, len, &p.ask, NULL), 0);
        assert_int_equal(dsdn_sessions_hello(p.sessions, &p.ask, 500, &a, room), DSDN_STATUS_OK);
        if (change < 2) room[change * 40] ^= 1;
        if (change == 2) a.clock_ms++;
        assert_int_equal(dsdn_session_prove(&p.session, &a, &p.peer, 2000, p.frame, &error), 0);
        assert_int_equal(error.code, DSDN_E_SIGNATURE);
        assert_int_equal(p.session.state, DSDN_SESSION_NONE);
    }
    uint32_t len = dsdn_session_hello(&p.session, sim_genesis, p.peer.public_key, seed, 1000, p.frame);
    assert_int_equal(dsdn_ask_decode(p.frame, len, &p.ask, NULL), 0);
    assert_int_equal(dsdn_sessions_hello(p.sessions, &p.ask, 500, &a, room), DSDN_STATUS_OTHER_NODE);
    dsdn_sessions_free(p.sessions);
}

/* Two places, so that peers often share a hash chain when one of them leaves. */
static void a_peer_keeps_its_slot_when_another_leaves(void **state)
{
    (void)state;
    struct pair p = {.sessions = NULL};
    uint64_t now_ms = 500;
    for (uint8_t peer = 0; peer < 24; peer++) {
        uint32_t slot = 0;
        p.number = peer;
        for (int session = 0; session <= (peer % 3 == 2); session++, now_ms += DSDN_SESSION_PROVE_MS + 1) {
            assert_int_equal(pair_check(&p, pair_greet_at(&p, now_ms), now_ms), DSDN_STATUS_OK);
            assert_memory_equal(p.known.id, p.peer.public_key, 32);
            if (session) assert_int_equal(p.known.slot, slot);
            slot = p.known.slot;
        }
    }
    dsdn_sessions_free(p.sessions);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(frame_example),
        cmocka_unit_test(sessions_refuse),
        cmocka_unit_test(numbers_may_leap_up_to_the_largest),
        cmocka_unit_test(sessions_name_the_node),
        cmocka_unit_test(sessions_of_one_key),
        cmocka_unit_test(who_asks_too_often),
        cmocka_unit_test(each_guard_refuses_a_greeting),
        cmocka_unit_test(ports_are_bounded),
        cmocka_unit_test(each_guard_refuses_a_response),
        cmocka_unit_test(a_peer_keeps_its_slot_when_another_leaves),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
