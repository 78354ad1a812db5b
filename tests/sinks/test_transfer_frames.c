/* The layout and limits of frames, and the keys of a session, as docs/formats/transfer.md gives them. */
#include "tests/support/store_util.h"

#include "sinks/transfer/server.h"

#include <sodium.h>

enum { HEAD = 72, ANSWER = 128, LEAF = 262144, CHUNK = 256 * LEAF };

static uint8_t frame[DSDN_FRAME_MAX + 1], *const body = frame + HEAD;
static struct dsdn_ask ask;
static struct dsdn_reply reply;

static void make(unsigned kind, unsigned body_len, uint32_t leaf_len)
{
    memset(frame, 0, HEAD + DSDN_FRAME_BODY_MAX);
    frame[0] = 1;
    frame[1] = (uint8_t)kind;
    dsdn_store16(frame + 2, (uint16_t)body_len);
    dsdn_store32(frame + 4, leaf_len);
}

/* What is accepted has this one encoding, length and direction. */
static bool accepted(void)
{
    uint8_t again[HEAD + DSDN_FRAME_BODY_MAX];
    const size_t head = (size_t)HEAD + dsdn_load16(frame + 2), len = head + dsdn_load32(frame + 4);
    const bool answer = frame[1] & ANSWER;
    assert_true(dsdn_ask_decode(frame, len + 1, &ask, NULL) &&
                dsdn_reply_decode(frame, len + 1, &reply, NULL));
    const int codes[] = {dsdn_ask_decode(frame, len, &ask, NULL),
                         dsdn_reply_decode(frame, len, &reply, NULL)};
    assert_int_equal(codes[!answer], DSDN_E_MALFORMED);
    if (codes[answer] == DSDN_E_MALFORMED) return false;
    assert_int_equal(codes[answer], DSDN_OK);
    assert_int_equal(answer ? dsdn_reply_encode(&reply, again) : dsdn_ask_encode(&ask, again), head);
    assert_memory_equal(again, frame, head);
    return true;
}

static void each_kind_has_its_lengths(void **unused)
{
    static const unsigned kinds[][2] = {{1, 96},   {2, 136},  {3, 32},   {4, 32},    {5, 36},   {7, 36},
                                        {8, 32},   {9, 64},   {10, 40},  {129, 104}, {130, 0},  {131, 40},
                                        {132, 32}, {133, 96}, {134, 40}, {135, 0},   {136, 64}, {138, 0}};
    static const uint32_t leaves[] = {0, 1, LEAF, LEAF + 1};
    (void)unused;
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        const unsigned kind = kinds[i][0], right = kinds[i][1];
        for (unsigned len = right - (right != 0); len <= right + 1; len++)
            for (size_t k = 0; k < 4; k++) {
                make(kind, len, leaves[k]);
                assert_int_equal(accepted(),
                                 len == right && (kind == 7 || kind == 133 ? k == 1 || k == 2 : !k));
                frame[32] = frame[39] = 1; /* in an answer: BUSY, and a wait */
                if (kind & ANSWER) assert_int_equal(accepted(), !len && !k);
            }
    }
}

static void each_field_has_its_limits(void **unused)
{
    static const struct {
        unsigned kind, len, at;
        uint32_t words[3];
        bool good;
    } cases[] = {/* unknown kinds */
                 {0, 0, 0, {0}, false},
                 {11, 32, 0, {0}, false},
                 {128, 0, 0, {0}, false},
                 {139, 0, 0, {0}, false},
                 /* the leaf of GET and HOLD */
                 {5, 36, 32, {16383}, true},
                 {5, 36, 32, {16384}, false},
                 {10, 40, 32, {16383, 9}, true},
                 {10, 40, 32, {16384}, false},
                 /* the size in OFFER */
                 {6, 108, 104, {0}, false},
                 {6, 140, 104, {1}, true},
                 {6, 141, 104, {1}, false},
                 {6, 172, 104, {LEAF}, false},
                 {6, 140, 104, {LEAF + 1}, false},
                 {6, 8300, 104, {CHUNK}, true},
                 {6, 8332, 104, {CHUNK + 1}, false},
                 /* place, size and leaves of a chunk */
                 {131, 40, 0, {0, 1}, false},
                 {131, 40, 0, {1, 0}, false},
                 {131, 40, 0, {1, CHUNK}, true},
                 {131, 40, 0, {1, CHUNK + 1}, false},
                 {131, 40, 0, {1, LEAF, 2}, false},
                 {131, 40, 0, {1, LEAF + 1, 2}, true},
                 {134, 40, 0, {2, LEAF + 1, 2}, false},
                 {134, 40, 0, {2, 9 * LEAF, 511}, true},
                 {131, 40, 0, {3, 1, 1}, false},
                 {131, 40, 0, {257, 1}, false},
                 /* the number of leaf hashes */
                 {132, 0, 0, {0}, false},
                 {132, 8192, 0, {0}, true},
                 {132, 8224, 0, {0}, false},
                 /* sections */
                 {3, 36, 32, {0}, false},
                 {3, 36, 32, {63}, true},
                 {4, 36, 32, {1}, true},
                 {4, 36, 32, {64}, false},
                 {6, 176, 104, {CHUNK + 1, 1}, true},
                 {6, 144, 104, {CHUNK + 1, 1}, false},
                 {6, 112, 104, {CHUNK + 1, 2}, false},
                 {6, 8496, 104, {DSDN_CHUNK_LARGE_MAX}, true},
                 {6, 8496, 104, {DSDN_CHUNK_LARGE_MAX + 1}, false},
                 {131, 48, 0, {2, CHUNK + 1}, true},
                 {131, 48, 0, {1, CHUNK + 1, 1}, false},
                 {131, 48, 0, {1, CHUNK}, false},
                 {131, 48, 0, {1, DSDN_CHUNK_LARGE_MAX + 1}, false},
                 {132, 36, 0, {0}, false},
                 {132, 36, 0, {1}, false},
                 {132, 8388, 0, {6}, true},
                 {132, 8388, 0, {7}, false},
                 /* the lengths of a block and its path */
                 {137, 41, 0, {7, 0x10001}, true},
                 {137, 40, 4, {0x10000}, false},
                 {137, 9, 4, {1}, false},
                 {137, 41, 4, {0x20001}, false},
                 {137, 73, 4, {0x10001}, false},
                 {137, 1064, 4, {0x10400}, true},
                 {137, 1065, 4, {0x10401}, false},
                 {137, 40, 4, {0x10401}, false},
                 {137, 9 + 32 * 23, 4, {0x170001}, true},
                 {137, 9 + 32 * 24, 4, {0x180001}, false}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        make(cases[i].kind, cases[i].len, 0);
        memcpy(body + cases[i].at, cases[i].words, sizeof cases[i].words);
        if (accepted() != cases[i].good) fail_msg("case %zu", i);
    }
    for (int at = 8; at < HEAD; at++) {
        make(DSDN_ASK_HELLO, 96, 0);
        frame[at] = 1;
        assert_false(accepted());
    }
}

static void kinds_and_statuses_have_their_numbers(void **unused)
{
    char names[400] = "", *at = names;
    (void)unused;
    for (uint8_t kind = 0; kind <= 13; kind++) at += sprintf(at, "%s ", dsdn_frame_kind_name(kind | ANSWER));
    assert_string_equal(names, "? HELLO PROVE HAVE LEAVES GET OFFER PUT COMMIT CHALLENGE HOLD CREDIT TAIL ? ");
    at = names;
    for (uint32_t status = 0; status <= 24; status += status == 10 ? 6 : 1)
        at += sprintf(at, "%s ", dsdn_status_name(status));
    assert_string_equal(
        names,
        "OK BUSY ABSENT UNWANTED WRONG_LEAF WRONG_ROOT WRONG_CONTENT INCOMPLETE NO_SPACE FAILED NOT_HELD "
        "BAD_FRAME BAD_VERSION OTHER_NETWORK OTHER_NODE NO_SESSION FORGED REPLAYED LATE UNKNOWN ");
}

static void receipts_and_draws_follow_the_format(void **unused)
{
    const uint8_t text[96] = {[31] = 1, [63] = 2, [95] = 3};
    uint8_t expected[32], digest[32];
    (void)unused;
    dsdn_tagged("dsdn/stored/1", text, 64, expected);
    dsdn_stored_digest(text, text + 32, digest);
    assert_memory_equal(digest, expected, 32);
    dsdn_tagged("dsdn/challenge/1", text, 96, expected);
    for (uint32_t more = 0; more < 2; more++)
        assert_int_equal(dsdn_challenge_draw(text, text + 32, text + 64, 1024000 + more),
                         dsdn_load64(expected) % (1000 + more));
}

/* ---- sessions ---- */

static const uint8_t genesis[32] = {[31] = 7};
static struct dsdn_sign_key node, peer;
static struct dsdn_sessions *sessions;
static struct dsdn_session_peer known;
static uint8_t room[96];

static void open_sessions(uint8_t seed, uint32_t max)
{
    dsdn_sign_key_from_seed(&node, genesis);
    sessions = dsdn_sessions_new(genesis, &node, (const uint8_t[32]){[31] = seed}, max);
}

static void hello(struct dsdn_session *s, uint8_t who, uint64_t now_ms)
{
    const uint8_t seed[32] = {who};
    dsdn_sign_key_from_seed(&peer, seed);
    must(dsdn_ask_decode(frame, dsdn_session_hello(s, genesis, node.public_key, seed, now_ms, frame), &ask,
                         test_error()));
    reply = (struct dsdn_reply){.kind = DSDN_ASK_HELLO};
    assert_int_equal(dsdn_sessions_hello(sessions, &ask, now_ms, &reply, room), DSDN_STATUS_OK);
}

static enum dsdn_status deliver(uint32_t len, uint64_t now_ms)
{
    must(dsdn_ask_decode(frame, len, &ask, test_error()));
    return dsdn_sessions_check(sessions, &ask, frame, now_ms, &known);
}

static enum dsdn_status join(struct dsdn_session *s, uint8_t who, uint64_t now_ms)
{
    hello(s, who, now_ms);
    return deliver(dsdn_session_prove(s, &reply, &peer, now_ms, frame, NULL), now_ms);
}

static enum dsdn_status use(struct dsdn_session *s, uint64_t now_ms)
{
    return deliver(
        dsdn_session_write(s, &(struct dsdn_ask){.kind = DSDN_ASK_HAVE, .chunk = genesis}, now_ms, frame),
        now_ms);
}

/* The digest that the node signs, for the HELLO in `frame` and its answer. */
static void hash_opening(uint8_t opening[32], uint8_t digest[32])
{
    uint8_t text[152];
    memcpy(text, body, 96);
    memcpy(text + 96, reply.session, 16);
    dsdn_store64(text + 112, reply.clock_ms);
    memcpy(text + 120, reply.ephemeral, 32);
    dsdn_tagged("dsdn/transfer/hello/1", text, sizeof text, opening);
    dsdn_tagged("dsdn/transfer/node/1", opening, 32, digest);
}

/* Both sides share this code, so they would also agree on a wrong derivation. */
static void keys_and_signatures_follow_the_format(void **unused)
{
    struct dsdn_session s;
    uint8_t parts[96], digest[32], shared[32], key[32],
        covered[40 + 136]; /* parts: X25519 secret, opening, peer */
    (void)unused;
    open_sessions(1, 2);
    hello(&s, 1, 500);
    hash_opening(parts + 32, digest);
    assert_true(dsdn_verify(NULL, node.public_key, digest, reply.signature));
    assert_int_equal(crypto_scalarmult(parts, s.secret, reply.ephemeral), 0);
    memcpy(parts + 64, peer.public_key, 32);
    assert_int_equal(deliver(dsdn_session_prove(&s, &reply, &peer, 900, frame, NULL), 10500), DSDN_STATUS_OK);
    assert_true(dsdn_zero32(s.secret) && ask.sequence == 1);
    dsdn_tagged("dsdn/transfer/peer/1", parts + 32, 64, digest);
    assert_true(dsdn_verify(NULL, peer.public_key, digest, body + 72));
    dsdn_tagged("dsdn/transfer/key/1", parts, 64, shared);
    dsdn_tagged("dsdn/transfer/answers/1", shared, 32, key);
    assert_memory_equal(known.answers, key, 32);
    dsdn_tagged("dsdn/transfer/requests/1", shared, 32, key);
    memcpy(covered, frame, 40);
    memcpy(covered + 40, body, 136);
    assert_int_equal(crypto_auth_hmacsha256_verify(frame + 40, covered, sizeof covered, key), 0);
    frame[HEAD - 1] ^= 1;
    assert_false(dsdn_session_sealed(key, frame));
    frame[HEAD - 1] ^= 1;
    dsdn_sessions_free(sessions);
    open_sessions(2, 2); /* a restart */
    assert_int_equal(deliver(HEAD + 136, 600), DSDN_STATUS_FORGED);
    dsdn_sessions_free(sessions);
}

static void a_weak_key_or_an_answer_out_of_turn_ends_the_session(void **unused)
{
    enum { WEAK, KIND, REPEATED };
    uint8_t opening[32], digest[32], previous[32] = {0};
    (void)unused;
    open_sessions(1, 2);
    for (int wrong = WEAK; wrong <= REPEATED; wrong++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        struct dsdn_session s;
        hello(&s, 1, 500);
        assert_memory_not_equal(reply.ephemeral, previous, 32);
        memcpy(previous, reply.ephemeral, 32);
        if (wrong == WEAK) memset(room, 0, 32);
        hash_opening(opening, digest);
        dsdn_sign(&node, digest, room + 32);
        if (wrong == KIND) reply.kind = DSDN_ASK_PROVE;
        if (wrong == REPEATED) assert_true(dsdn_session_prove(&s, &reply, &peer, 900, frame, NULL));
        assert_false(dsdn_session_prove(&s, &reply, &peer, 900, frame, &why));
        assert_int_equal(why.code, wrong == WEAK ? DSDN_E_SIGNATURE : DSDN_E_MALFORMED);
        assert_int_equal(s.state, DSDN_SESSION_NONE);
    }
    dsdn_sessions_free(sessions);
}

static void the_longest_silent_session_makes_room_after_ten_seconds(void **unused)
{
    struct dsdn_session active, idle, next;
    uint64_t now_ms = 0;
    (void)unused;
    open_sessions(1, 2);
    assert_true(!join(&active, 1, 0) && !join(&idle, 2, 0));
    const uint32_t slot = known.slot;
    assert_int_equal(join(&next, 3, 10000), DSDN_STATUS_BUSY);
    for (uint8_t who = 3; who < 10; who++, idle = next) {
        now_ms += 10001;
        assert_true(!use(&active, now_ms) && known.slot != slot);
        assert_true(!join(&next, who, now_ms) && known.slot == slot);
        assert_memory_equal(known.id, peer.public_key, 32);
        assert_int_equal(use(&idle, now_ms), DSDN_STATUS_NO_SESSION);
    }
    dsdn_sessions_free(sessions);
}

static void a_key_with_sixteen_sessions_displaces_only_its_own(void **unused)
{
    struct dsdn_session other, own;
    (void)unused;
    open_sessions(1, 32);
    assert_int_equal(join(&other, 1, 0), DSDN_STATUS_OK);
    for (uint64_t i = 1; i <= 18; i++) assert_int_equal(join(&own, 2, i * 20000), DSDN_STATUS_OK);
    assert_int_equal(use(&other, 400000), DSDN_STATUS_OK);
    assert_int_equal(dsdn_sessions_cnt(sessions), 17);
    dsdn_sessions_free(sessions);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_has_its_lengths),
        cmocka_unit_test(each_field_has_its_limits),
        cmocka_unit_test(kinds_and_statuses_have_their_numbers),
        cmocka_unit_test(receipts_and_draws_follow_the_format),
        cmocka_unit_test(keys_and_signatures_follow_the_format),
        cmocka_unit_test(a_weak_key_or_an_answer_out_of_turn_ends_the_session),
        cmocka_unit_test(the_longest_silent_session_makes_room_after_ten_seconds),
        cmocka_unit_test(a_key_with_sixteen_sessions_displaces_only_its_own),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
