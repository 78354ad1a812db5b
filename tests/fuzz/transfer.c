/* Frames of users and nodes.  Input: choice u8, then a frame, cut after 4096 bytes by the fuzzer: so leaves
 * are short here.  What decodes encodes to the same bytes, but for the mac, and a server answers anything
 * with a frame that a client can read. */
#include "tests/fuzz/fuzz.h"

#include "sinks/tails/message.h"
#include "sinks/transfer/server.h"

enum { AT_MAC = 40, HEAD = DSDN_FRAME_HEAD };

static void check_same(const uint8_t *data, const uint8_t *again, uint32_t len)
{
    CHECK(memcmp(data, again, AT_MAC) == 0);
    CHECK(memcmp(data + HEAD, again + HEAD, len - HEAD) == 0);
}

/* An offer that decodes is a section of the tree whose root it claims. */
static void check_offer(const struct dsdn_offer *offer)
{
    struct dsdn_section section;
    uint8_t root[32];
    dsdn_offer_root(offer, root);
    dsdn_section_make(&section, offer->size, offer->section, offer->hashes, offer->path);
    CHECK(dsdn_section_valid(&section, offer->size, root));
    section.hashes[section.leaf_cnt - 1][0] ^= 1;
    CHECK(!dsdn_section_valid(&section, offer->size, root));
}

static void check_tail_ask(const struct dsdn_ask *frame)
{
    uint8_t again[DSDN_TAIL_ASK_BYTES];
    struct tail_ask ask;
    if (!tail_ask_decode(frame->tail, frame->bytes.len, &ask)) return;
    tail_ask_encode(&ask, again);
    CHECK(memcmp(again, frame->tail, sizeof again) == 0);
    CHECK(ask.start.position <= ask.position && ask.position + frame->bytes.len <= TAIL_POSITION_MAX);
}

static void check_tail_answer(const struct dsdn_reply *frame)
{
    uint8_t again[DSDN_TAIL_ANSWER_BYTES];
    struct tail_answer answer;
    if (!tail_answer_decode(frame->tail, &answer)) return;
    tail_answer_encode(&answer, again);
    CHECK(memcmp(again, frame->tail, sizeof again) == 0 && tail_result_text(answer.result));
}

static int nothing_have(void *self, const uint8_t chunk[32], struct dsdn_have *have)
{
    (void)self, (void)chunk, (void)have;
    return 0;
}

static struct dsdn_serve *server(void)
{
    static struct dsdn_serve *serve;
    static struct dsdn_sign_key key;
    static const uint8_t seed[32] = {1};
    static const struct dsdn_transfer_store store = {.have = nothing_have};
    const struct dsdn_serve_options options = {
        .genesis = seed, .key = &key, .seed = seed, .store = &store, .peers_max = 4};
    if (serve) return serve;
    CHECK(dsdn_sign_self_test(NULL) == 0);
    dsdn_sign_key_from_seed(&key, seed);
    serve = dsdn_serve_new(&options);
    CHECK(serve);
    return serve;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t again[HEAD + DSDN_FRAME_BODY_MAX], out[DSDN_FRAME_MAX];
    struct dsdn_ask ask;
    struct dsdn_reply reply;
    struct dsdn_job job;
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (!size) return 0;
    bool answer = *data++ & 1;
    uint8_t *frame = fuzz_copy(data, --size); /* so that a read beyond it is seen */
    if (answer) {
        int rc = dsdn_reply_decode(frame, size, &reply, &error);
        CHECK(rc == 0 || error.message[0]);
        if (!rc) check_same(frame, again, dsdn_reply_encode(&reply, again));
        if (!rc && reply.tail) check_tail_answer(&reply);
    } else {
        int rc = dsdn_ask_decode(frame, size, &ask, &error);
        CHECK(rc == 0 || error.message[0]);
        if (!rc) check_same(frame, again, dsdn_ask_encode(&ask, again));
        if (!rc && ask.kind == DSDN_ASK_OFFER) check_offer(&ask.offer);
        if (!rc && ask.tail) check_tail_ask(&ask);
        dsdn_serve_take(server(), frame, size, 0, 1000, &job);
        uint32_t len = dsdn_serve_run(server(), &job, 1000, out);
        dsdn_serve_done(server(), &job);
        CHECK_OK(dsdn_reply_decode(out, len, &reply, &error), &error);
        CHECK(reply.status != DSDN_STATUS_OK || reply.kind == DSDN_ASK_HELLO); /* nobody can guess a mac */
    }
    free(frame);
    return 0;
}
