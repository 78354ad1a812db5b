/* The frames of a validator, in both directions.  The input is a series of steps: a byte that selects a valid request and the flags
 * below, a patch for the request, and a patch for the response, which goes to a coordinator that collects a certificate.
 *
 * Properties: no frame stops the validator; each gets a response that decodes; it signs one batch for a sequence number; a certificate
 * that the coordinator makes verifies. */
#include "tests/fuzz/patch.h"

#include "adapters/fallback/certify.h"
#include "products/network/validator/relay.h"
#include "tests/support/witness_util.h"

enum request { SIGN_FIRST, SIGN_RIVAL, SIGN_SECOND, SIGN_TAKEOVER, KEEP_FIRST, KEEP_SECOND, READ, APPROVE_OUTAGE, APPROVE_SET, RELAY, REQUESTS };
enum { SEAL = 0x10, /* correct the hashes and sign again after the patch */ COLLECT = 0x20, /* the request is the coordinator's next one */ };
enum { STEPS_MAX = 8, HEIGHT = START + 2, NOW_MS = (START + 3) * BLOCK_MS, AT_BODY_LEN = 189, AT_BODY_HASH = 193 };

static struct net net;
static struct member member;
static bool changed; /* the member is no longer as member_open left it */
static int first;    /* the batch that the coordinator wants certified */
static struct dsdn_buffer requests[REQUESTS];
static uint8_t signed_hashes[2][32];

static void make_request(enum request request, enum dsdn_witness_ask ask, const uint8_t *body, size_t len)
{
    struct dsdn_asked asked = {.ask = ask};
    uint8_t head[DSDN_WITNESS_ASK_LEN];
    memcpy(asked.genesis, net.genesis.hash, 32);
    dsdn_asked_encode(&asked, head);
    buffer_add(&requests[request], head, sizeof head);
    buffer_add(&requests[request], body, len);
}

static void make_batch_request(enum request request, enum dsdn_witness_ask ask, int node)
{
    size_t len;
    uint8_t *bytes = net_carrier(&net, node, ask == DSDN_ASK_KEEP, &len);
    make_request(request, ask, bytes, len);
    free(bytes);
}

/* The body is the bundle that is in the builder. */
static void make_bundle_request(enum request request, enum dsdn_witness_ask ask)
{
    struct dsdn_view batch;
    need(dsdn_batch_builder_finish(net.builder, &(struct dsdn_header){0}, NULL, &batch, &error));
    make_request(request, ask, batch.bytes + DSDN_BATCH_FIXED_LEN, batch.len - DSDN_BATCH_FIXED_LEN);
    dsdn_batch_builder_reset(net.builder);
}

static void build_outage(void)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_fallback_activated];
    const struct dsdn_ev_fallback_activated event = {.activation_id = net.genesis.hash,
                                                     .reason = {(const uint8_t *)DSDN_REASON_SILENT, strlen(DSDN_REASON_SILENT)},
                                                     .celestia_last_height = HEIGHT,
                                                     .activated_at = NOW_MS,
                                                     .layer = 1};
    uint8_t payload[256];
    uint32_t len;
    need(dsdn_event_encode(desc, 1, &event, payload, sizeof payload, &len, &error));
    need(dsdn_batch_builder_begin(net.builder, DSDN_BUNDLE_POOL, net.member[1].public_key, 1, NOW_MS + 300000, &error));
    need(dsdn_batch_builder_event(net.builder, desc->type, 1, payload, len, &error));
    need(dsdn_batch_builder_end(net.builder, net.genesis.hash, &net.member[1], &error));
}

static void member_open(void)
{
    member = (struct member){.key = &net.member[0]};
    fol_open(&member.fol, &net);
    member_start(&member);
    fol_read(&member.fol, HEIGHT);
    dsdn_witness_current(member.witness);
    need(dsdn_witness_turn(member.witness, NOW_MS, true, &error));
    memset(signed_hashes, 0, sizeof signed_hashes);
    changed = false;
}

static void member_close(void)
{
    member_stop(&member);
    fol_close(&member.fol);
}

static void use_protocol_5(struct dsdn_ev_genesis_declared *genesis)
{
    genesis->version_major = 5;
}

static void set_up(void)
{
    need(dsdn_sign_self_test(&error));
    net_amend = use_protocol_5;
    net_open(&net, true, NULL);
    net_block(&net, HEIGHT);
    first = net_make(&net, &(struct net_batch){.parent = GENESIS, .origin = START + 1, .pool = 1});
    int second = net_make(&net, &(struct net_batch){.parent = first, .origin = HEIGHT, .pool = 1});
    make_batch_request(SIGN_FIRST, DSDN_ASK_SIGN, first);
    make_batch_request(SIGN_RIVAL, DSDN_ASK_SIGN, net_make(&net, &(struct net_batch){.parent = GENESIS, .origin = START + 1, .pool = 2}));
    make_batch_request(SIGN_SECOND, DSDN_ASK_SIGN, second);
    make_batch_request(SIGN_TAKEOVER, DSDN_ASK_SIGN, net_takeover(&net, first));
    make_batch_request(KEEP_FIRST, DSDN_ASK_KEEP, first);
    make_batch_request(KEEP_SECOND, DSDN_ASK_KEEP, second);
    make_request(READ, DSDN_ASK_READ, NULL, 0);
    dsdn_batch_builder_reset(net.builder);
    build_outage();
    make_bundle_request(APPROVE_OUTAGE, DSDN_ASK_APPROVE);
    net_declare_set(&net);
    make_bundle_request(APPROVE_SET, DSDN_ASK_APPROVE);
    build_outage();
    make_bundle_request(RELAY, DSDN_ASK_RELAY);
    member_open();
    CHECK(atexit(member_close) == 0);
}

static void seal(struct dsdn_buffer *frame, enum request request)
{
    uint8_t message[32];
    if (frame->len < DSDN_WITNESS_ASK_LEN) return;
    uint8_t *body = frame->bytes + DSDN_WITNESS_ASK_LEN;
    size_t len = frame->len - DSDN_WITNESS_ASK_LEN;
    if (request > READ) bundle_seal(body, len, net.genesis.hash, member.key);
    if (request > SIGN_TAKEOVER || len < DSDN_BATCH_FIXED_LEN) return;
    dsdn_store32(body + AT_BODY_LEN, (uint32_t)(len - DSDN_BATCH_FIXED_LEN));
    dsdn_body_hash(body + DSDN_BATCH_FIXED_LEN, len - DSDN_BATCH_FIXED_LEN, body + AT_BODY_HASH);
    dsdn_batch_message(body, message);
    if (request != SIGN_TAKEOVER) dsdn_sign(&net.authority, message, body + DSDN_HEADER_LEN);
}

static void check_signed(const struct dsdn_asked *asked, const struct dsdn_answered *answered)
{
    struct dsdn_batch batch;
    uint8_t message[32];
    CHECK_OK(dsdn_batch_decode(asked->body.bytes, asked->body.len, &batch, &error), &error);
    dsdn_certificate_message(net.genesis.hash, answered->set, batch.header.sequence, batch.hash, message);
    CHECK(answered->body.len == 64 && dsdn_verify(NULL, member.key->public_key, message, answered->body.bytes));
    if (batch.header.sequence > 1) return;
    uint8_t *before = signed_hashes[batch.header.sequence];
    CHECK(dsdn_zero32(before) || dsdn_equal32(before, batch.hash));
    memcpy(before, batch.hash, 32);
}

static void ask_relay(struct dsdn_view bundle)
{
    static struct coordinators none;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct relay relay;
    relay_open(&relay, net.genesis.hash, &none, 1000000);
    const struct dsdn_state *state = dsdn_engine_state(dsdn_follow_engine(member.fol.f));
    CHECK(relay_take(&relay, state, bundle, NOW_MS, 1, &why) == DSDN_ANSWER_KEPT || why.message[0]);
    relay_close(&relay);
}

static void ask(const struct dsdn_buffer *request, struct dsdn_buffer *response)
{
    struct dsdn_view frame = view_copy(request);
    struct dsdn_asked asked;
    struct dsdn_answered answered;
    bool decodes = !dsdn_asked_decode(frame.bytes, frame.len, &asked, NULL);
    CHECK_OK(dsdn_witness_answer(member.witness, 1, frame.bytes, frame.len, NOW_MS, response, &error), &error);
    CHECK_OK(dsdn_answered_decode(response->bytes, response->len, &answered, &error), &error);
    CHECK(decodes || answered.answer == DSDN_ANSWER_REFUSED);
    if (decodes && asked.ask == DSDN_ASK_SIGN && answered.answer == DSDN_ANSWER_SIGNED) check_signed(&asked, &answered);
    if (decodes && asked.ask == DSDN_ASK_RELAY) ask_relay(asked.body);
    changed |= decodes && asked.ask <= DSDN_ASK_READ;
    for (struct dsdn_follow_event event; dsdn_follow_event(member.fol.f, &event);) CHECK(event.kind != DSDN_FOLLOW_HALTED);
    view_free(frame);
}

static bool no_earlier(void *self, uint64_t sequence, struct dsdn_buffer *out)
{
    (void)self, (void)sequence, (void)out;
    return false;
}

/* The validator alone is the coordinator's quorum set. */
static struct dsdn_certify *coordinator_new(void)
{
    const struct dsdn_signer_set set = {.members = member.key->public_key, .count = 1, .percent = 67};
    struct dsdn_certify *certify = dsdn_certify_new(&(struct dsdn_certify_options){.genesis = net.genesis.hash, .members = 1, .earlier = no_earlier});
    struct dsdn_batch batch;
    CHECK(certify);
    need(dsdn_batch_decode(net.nodes[first].bytes, net.nodes[first].len, &batch, &error));
    need(dsdn_certify_begin(certify, &batch, 0, &set, &error));
    dsdn_certify_have(certify, 0, true, 1000);
    return certify;
}

static void coordinator_take(struct dsdn_certify *certify, const struct dsdn_buffer *response, uint64_t now_ms)
{
    static uint8_t bytes[DSDN_CERTIFICATE_MAX];
    struct dsdn_view frame = view_copy(response), batches, signatures, batch;
    struct dsdn_certificate certificate;
    size_t len;
    dsdn_certify_take(certify, 0, frame.bytes, frame.len, now_ms);
    view_free(frame);
    if (dsdn_certify_read(certify, &batches))
        while (dsdn_batches_next(&batches, &signatures, &batch)) CHECK(signatures.len + batch.len < response->len);
    if (!dsdn_certify_done(certify, bytes, &len)) return;
    CHECK_OK(dsdn_certificate_decode(bytes, len, &certificate, &error), &error);
    CHECK_OK(dsdn_certificate_verify(&certificate, member.key->public_key, 1, 67, net.genesis.hash, 0, net.nodes[first].hash, NULL, &error), &error);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dsdn_buffer frame = {0}, response = {0};
    struct input in = {data, size};
    if (!member.witness) set_up();
    struct dsdn_certify *certify = coordinator_new();
    for (uint64_t step = 1; step <= STEPS_MAX && in.left; step++) {
        struct dsdn_certify_out out;
        uint8_t choice = take8(&in);
        enum request request = (choice & 15) % REQUESTS;
        bool collects = choice & COLLECT && dsdn_certify_next(certify, step * 60000, &out);
        frame.len = 0;
        if (collects) {
            buffer_add(&frame, out.head.bytes, out.head.len);
            buffer_add(&frame, out.body.bytes, out.body.len);
        } else {
            buffer_add(&frame, requests[request].bytes, requests[request].len);
        }
        take_patch(&in, &frame);
        if (choice & SEAL) seal(&frame, request);
        ask(&frame, &response);
        take_patch(&in, &response);
        if (collects) coordinator_take(certify, &response, step * 60000);
    }
    dsdn_certify_free(certify);
    dsdn_buffer_free(&frame);
    dsdn_buffer_free(&response);
    if (!changed) return 0;
    member_close();
    member_open();
    return 0;
}
