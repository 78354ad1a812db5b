/* link: --wrap=clock_ticks --wrap=dsdn_http_start --wrap=dsdn_http_run --wrap=dsdn_http_done --wrap=dsdn_http_silent_ms
         --wrap=dsdn_http_end_call --wrap=dsdn_carry_ask --wrap=dsdn_carry_next --wrap=dsdn_carry_cancel */
/* The quorum and the emergency store behind the router, with members that the test plays. */
#include "tests/support/http_script.h"

#include "adapters/fallback/layer.h"
#include "adapters/router.h"
#include "net/rpc/carrier.h"

#define QUORUM "quorum:127.0.0.1:1001,127.0.0.1:1002,127.0.0.1:1003"
#define STORE  "emergency:http://127.0.0.1:1004/secret"

enum { MEMBERS = 3, SET = 5, WANTED = 11, CERTIFICATE_LEN = 3, BATCH_LEN = DSDN_BATCH_FIXED_LEN };

static struct member {
    struct dsdn_sign_key key;
    struct dsdn_asked asked; /* ask 0: no request is open */
    uint8_t frame[2000];
    size_t frame_len; /* of the answer that waits */
    const char *lost;
    bool is_intercepted; /* somebody on the path ends its TLS */
    uint32_t cancels;
} members[MEMBERS];

static struct {
    bool no_signers, no_route;
    int other_code;
    uint64_t others, other_height, taken;
} world;

static const uint8_t genesis[32] = {7};
static uint8_t keys[MEMBERS][32];
static struct dsdn_router router;
static struct dsdn_da *da;
static struct dsdn_da_post *post;
static struct dsdn_da_height height;
static struct dsdn_error error;

/* ---- the carrier ---- */

__typeof__(dsdn_carry_ask) __wrap_dsdn_carry_ask;
__typeof__(dsdn_carry_next) __wrap_dsdn_carry_next;
__typeof__(dsdn_carry_cancel) __wrap_dsdn_carry_cancel;

int __wrap_dsdn_carry_ask(struct dsdn_carry *carrier, const char *address, uint64_t tag, struct dsdn_view head, struct dsdn_view bytes,
                          struct dsdn_error *why)
{
    (void)carrier, (void)bytes;
    if (world.no_route) return dsdn_fail(why, DSDN_E_IO, "no route");
    assert_int_equal(address[strlen(address) - 1] - '1', tag);
    members[tag].asked = (struct dsdn_asked){.ask = (enum dsdn_witness_ask)head.bytes[5], .from = dsdn_load64(head.bytes + 40)};
    return DSDN_OK;
}

bool __wrap_dsdn_carry_next(struct dsdn_carry *carrier, struct dsdn_carry_in *in)
{
    (void)carrier;
    for (struct member *m = members; m < members + MEMBERS; m++) {
        if (!m->frame_len && !m->lost) continue;
        *in = (struct dsdn_carry_in){
            .what = m->lost ? DSDN_CARRY_LOST : DSDN_CARRY_ANSWER, .tag = (uint64_t)(m - members), .bytes = {m->frame, m->frame_len}, .why = m->lost};
        memcpy(in->key, m->frame + 8, 32); /* the key that the answer names */
        in->key[0] ^= m->is_intercepted;
        m->frame_len = m->asked.ask = 0;
        m->lost = NULL;
        return true;
    }
    return false;
}

void __wrap_dsdn_carry_cancel(struct dsdn_carry *carrier, uint64_t tag)
{
    (void)carrier;
    members[tag].cancels++;
    members[tag].asked.ask = 0;
}

/* ---- the log ---- */

static bool signers(void *self, enum dsdn_da_kind kind, uint64_t sequence, uint32_t *id, struct dsdn_signer_set *set)
{
    (void)self, (void)sequence;
    *id = SET;
    *set = (struct dsdn_signer_set){.members = keys[0], .count = kind == DSDN_DA_QUORUM ? MEMBERS : 1, .percent = 67};
    return !world.no_signers;
}

static bool earlier(void *self, uint64_t sequence, struct dsdn_buffer *out)
{
    (void)self;
    out->len = 0;
    return sequence >= 5 && !dsdn_buffer_add(out, (const uint8_t *)"DSDC", 4, NULL);
}

static int other(void *self, enum dsdn_da_kind kind, const struct dsdn_da_height *h, struct dsdn_error *why)
{
    (void)self, (void)why;
    assert_int_equal(kind, DSDN_DA_QUORUM);
    world.others++;
    world.other_height = h->height;
    return world.other_code;
}

static const struct dsdn_fallback_log fallback_log = {.genesis = genesis, .signers = signers, .earlier = earlier, .other = other};

static struct dsdn_view batch_of(uint64_t sequence)
{
    static uint8_t bytes[BATCH_LEN];
    dsdn_header_encode(&(struct dsdn_header){.sequence = sequence, .time_ms = 777}, bytes);
    return (struct dsdn_view){bytes, sizeof bytes};
}

/* ---- the members ---- */

static void answer(uint32_t member, enum dsdn_witness_answer what, uint64_t next)
{
    struct member *m = &members[member];
    struct dsdn_answered a = {.answer = what, .next = next, .height = 900, .set = SET};
    memcpy(a.witness, keys[member], 32);
    dsdn_answered_encode(&a, m->frame);
    m->frame_len = DSDN_WITNESS_ANSWER_LEN;
}

static void add_batch(uint32_t member, uint64_t sequence, uint32_t certificate_len)
{
    uint8_t *at = members[member].frame + members[member].frame_len;
    dsdn_store32(at, certificate_len);
    dsdn_store32(at + 4, BATCH_LEN);
    memset(at + 8, 'c', certificate_len);
    memcpy(at + 8 + certificate_len, batch_of(sequence).bytes, BATCH_LEN);
    members[member].frame_len += 8 + certificate_len + BATCH_LEN;
}

static void sign(uint32_t member, uint64_t sequence)
{
    uint8_t hash[32], digest[32];
    assert_int_equal(members[member].asked.ask, DSDN_ASK_SIGN);
    dsdn_batch_hash(batch_of(sequence).bytes, hash);
    dsdn_certificate_message(genesis, SET, sequence, hash, digest);
    answer(member, DSDN_ANSWER_SIGNED, sequence);
    dsdn_sign(&members[member].key, digest, members[member].frame + DSDN_WITNESS_ANSWER_LEN);
    members[member].frame_len += 64;
}

static int read_next(void)
{
    enum dsdn_da_answer what;
    int rc = dsdn_da_next(da, 0, &height, &what, &error);
    assert_int_equal(what, rc ? DSDN_DA_FUTURE : DSDN_DA_PRESENT);
    return rc;
}

static void pass(uint64_t ms)
{
    now_ms += ms;
    assert_int_equal(read_next(), DSDN_E_AGAIN);
}

static void all_have(uint64_t next)
{
    for (uint32_t i = 0; i < MEMBERS; i++) answer(i, DSDN_ANSWER_BATCHES, next);
    pass(0);
}

static const char *trouble_of(uint32_t member)
{
    return dsdn_fallback_member(da, member)->trouble.message;
}

/* Every member has been asked how far it is. */
static int set_up(void **state)
{
    (void)state;
    memset(&world, 0, sizeof world);
    memset(members, 0, sizeof members);
    for (uint8_t i = 0; i < MEMBERS; i++) {
        dsdn_sign_key_from_seed(&members[i].key, (const uint8_t[32]){i});
        memcpy(keys[i], members[i].key.public_key, 32);
    }
    assert_int_equal(dsdn_router_open_fallback(&router, " " STORE "  " QUORUM " ", &fallback_log, NULL), 0);
    da = router.layers[DSDN_DA_QUORUM];
    assert_int_equal(dsdn_da_wanted(da), 1);
    assert_int_equal(dsdn_da_seek(da, WANTED, NULL, NULL), 0);
    assert_int_equal(da->ops->post_open(da, &(struct dsdn_da_post_options){.ns = NULL}, &post, NULL), 0);
    pass(0);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    post->ops->close(post);
    dsdn_router_close(&router);
    return http_calls != NULL;
}

/* ---- names ---- */

static void names_are_read(void **state)
{
    static const char *const rows[][2] = {{"quorum:a.test", "a.test:45860"},
                                          {"quorum:a.test:1, b.test:2 ", "b.test:2"},
                                          {"quorum:[::1]:7", "[::1]:7"},
                                          {STORE ",x", "http://127.0.0.1:1004/..."}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct layer *layer;
        assert_int_equal(layer_open(rows[i][0], &layer, NULL), 0);
        assert_string_equal(layer_member(layer, layer_members(layer) - 1), rows[i][1]);
        layer_close(layer);
    }
}

static void wrong_names_are_refused_with_a_reason(void **state)
{
    static const char *const rows[][2] = {{"a.test:1", "must be quorum:"},      {"quorum:", "1 to 511 characters"},
                                          {"quorum:a.test,", "not 0"},          {"quorum::1", "HOST:PORT, not"},
                                          {"quorum:a.test:", "HOST:PORT, not"}, {"quorum:a.test:1x", "HOST:PORT, not"},
                                          {"emergency:ftp://a.test", "http"},   {QUORUM " " QUORUM, "at most one quorum"}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct dsdn_router other_router = {.layers = {NULL}};
        assert_int_equal(dsdn_router_open_fallback(&other_router, rows[i][0], &fallback_log, &error), DSDN_E_USAGE);
        assert_contains(error.message, rows[i][1]);
        dsdn_router_close_fallback(&other_router);
        assert_true(!other_router.layers[DSDN_DA_QUORUM] && !other_router.lanes[DSDN_DA_QUORUM].post);
    }
}

static int open_repeated(const char *piece, size_t cnt)
{
    char name[5000] = "quorum:a";
    struct dsdn_router other_router = {.layers = {NULL}};
    for (char *at = name + strlen(name); cnt--;) at = stpcpy(at, piece);
    int rc = dsdn_router_open_fallback(&other_router, name, &fallback_log, &error);
    dsdn_router_close(&other_router);
    return rc;
}

static void a_layer_has_64_members_with_addresses_of_511_characters(void **state)
{
    (void)state;
    assert_int_equal(open_repeated(",a", 63), 0);
    assert_int_equal(open_repeated(",a", 64), DSDN_E_USAGE);
    assert_int_equal(open_repeated("a", 510), 0);
    assert_int_equal(open_repeated("a", 511), DSDN_E_USAGE);
    assert_int_equal(open_repeated("a", 4088), DSDN_E_USAGE);
    assert_contains(error.message, "too long");
}

/* ---- polling and health ---- */

static void members_are_polled_every_30_seconds_or_four_times_a_second(void **state)
{
    static const uint32_t poll_ms[] = {30000, 250};
    (void)state;
    assert_int_equal(members[0].asked.from, WANTED - 2); /* its newest batch, to be compared */
    for (int active = 0; active < 2; active++) {
        dsdn_router_activate(&router, active, false);
        all_have(WANTED - 1);
        pass(poll_ms[active] - 1);
        assert_int_equal(members[0].asked.ask, 0);
        pass(1);
        assert_int_equal(members[0].asked.ask, DSDN_ASK_READ);
    }
}

static void batches_are_shared_only_on_request(void **state)
{
    (void)state;
    all_have(5);
    assert_int_equal(members[0].asked.ask, 0);
    dsdn_router_activate(&router, true, true);
    pass(0);
    answer(0, DSDN_ANSWER_BATCHES, 5);
    answer(1, DSDN_ANSWER_BATCHES, 4);
    pass(0);
    assert_int_equal(members[0].asked.ask, DSDN_ASK_KEEP);
    assert_true(dsdn_fallback_lacks(da, 4) == 4 && dsdn_fallback_lacks(da, 5) == UINT64_MAX);
}

static void a_request_times_out_after_ten_seconds(void **state)
{
    struct dsdn_da_counter counter;
    (void)state;
    answer(0, DSDN_ANSWER_BATCHES, WANTED - 1);
    answer(1, DSDN_ANSWER_BATCHES, WANTED - 1);
    members[1].frame[0] = 'x';
    pass(1);
    members[1].asked.ask = 0;
    now_ms += 9998;
    world.no_route = true;
    pass(0);
    assert_string_equal(trouble_of(1), "no route");
    assert_int_equal(members[2].cancels, 0);
    pass(1);
    assert_int_equal(members[2].cancels, 1);
    assert_string_equal(trouble_of(2), "the request timed out");
    assert_true(dsdn_da_counter(da, 2, &counter) && strcmp(counter.method, "read") == 0);
    assert_true(counter.calls == 4 && counter.failures == 3 && counter.microseconds == 10002000);
    assert_true(dsdn_da_health(da).responses == 1 && dsdn_da_counter(da, 3, &counter) && !dsdn_da_counter(da, 4, &counter));
}

static void reading_needs_one_member_and_posting_enough_signers(void **state)
{
    (void)state;
    assert_true(dsdn_da_health(da).cannot_read && dsdn_da_health(da).cannot_post);
    answer(0, DSDN_ANSWER_BATCHES, 8);
    pass(0);
    assert_true(!dsdn_da_health(da).cannot_read && dsdn_da_health(da).cannot_post);
    answer(1, DSDN_ANSWER_BATCHES, 7);
    pass(1);
    assert_true(!dsdn_da_health(da).cannot_post && dsdn_da_head(da).height == 8);
    world.no_signers = true;
    assert_true(dsdn_da_health(da).cannot_post);

    now_ms += 59999;
    assert_true(dsdn_da_head(da).height == 8 && dsdn_fallback_is_up(da, keys[0]) && !dsdn_fallback_is_up(da, keys[2]));
    now_ms += 1;
    assert_true(dsdn_da_head(da).height == 7 && !dsdn_fallback_is_up(da, keys[0]));
    now_ms += 1;
    assert_true(dsdn_da_health(da).cannot_read);
}

static void a_member_that_lost_its_last_request_is_not_up(void **state)
{
    (void)state;
    all_have(WANTED - 1);
    pass(30000);
    members[0].lost = "connection refused";
    pass(0);
    assert_true(!dsdn_fallback_is_up(da, keys[0]) && dsdn_fallback_is_up(da, keys[1]));
    assert_string_equal(trouble_of(0), "connection refused");
}

static void an_answer_counts_only_over_tls_with_the_key_that_it_names(void **state)
{
    (void)state;
    members[0].is_intercepted = true;
    all_have(WANTED - 1);
    assert_true(!dsdn_fallback_is_up(da, keys[0]) && dsdn_fallback_is_up(da, keys[1]));
    assert_non_null(strstr(trouble_of(0), "TLS certificate"));
}

static void a_member_that_claims_batches_in_vain_does_not_raise_the_head(void **state)
{
    (void)state;
    dsdn_router_activate(&router, true, false);
    all_have(WANTED - 1);
    pass(250);
    answer(0, DSDN_ANSWER_BATCHES, 99);
    pass(0);
    assert_int_equal(dsdn_da_head(da).height, 99);
    for (int i = 0; i < 40; i++) {
        if (members[0].asked.ask) answer(0, DSDN_ANSWER_BATCHES, 99);
        pass(250);
    }
    assert_int_equal(dsdn_da_head(da).height, WANTED - 1);
}

static void the_status_shows_each_member(void **state)
{
    char key[65], expected[1000];
    struct dsdn_text t;
    (void)state;
    answer(0, DSDN_ANSWER_BATCHES, 8);
    members[1].lost = "refused";
    pass(30);
    now_ms += 40;
    dsdn_hex_encode(keys[0], 32, key);
    (void)snprintf(expected, sizeof expected,
                   "[{'layer':'quorum','works':false,'members':[{'address':'127.0.0.1:1001','key':'%s','next':8,'height':900,"
                   "'heard_ms_ago':40,'took_ms':30,'false_answers':0,'trouble':null},{'address':'127.0.0.1:1002','key':null,"
                   "'next':0,'height':0,'heard_ms_ago':0,'took_ms':0,'false_answers':0,'trouble':'refused'},",
                   key);
    dsdn_text_init(&t, 4000, 0);
    dsdn_router_write(&router, &t);
    assert_contains(t.bytes, json_of(expected));
    assert_contains(t.bytes, json_of("'operations':{'read':{'calls':3,'failures':1,'microseconds':60000}}},{'layer':'emergency'"));
    assert_null(strstr(t.bytes, "secret"));
    dsdn_text_free(&t);
}

static void the_store_says_why_it_gave_no_answer(void **state)
{
    static const struct {
        enum dsdn_http_end end;
        long status;
        const char *trouble;
    } rows[] = {{DSDN_HTTP_CONNECT, 0, "no connection"},
                {DSDN_HTTP_ANSWERED, 404, "there is no emergency store at this URL"},
                {DSDN_HTTP_ANSWERED, 503, "it responded with HTTP status 503"}};
    (void)state;
    da = router.layers[DSDN_DA_EMERGENCY];
    for (size_t i = 0; i < COUNT(rows); i++) {
        pass(10000);
        struct dsdn_http_call *call = http_next();
        assert_string_equal(call->url, "http://127.0.0.1:1004/secret");
        assert_true(call->request.binary && call->request.body.len == DSDN_WITNESS_ASK_LEN && call->request.timeout_ms == 10000);
        assert_int_equal(call->request.answer_max, DSDN_WITNESS_FRAME_MAX);
        http_reply(call, rows[i].status, "");
        call->answer.end = rows[i].end;
        pass(0);
        assert_string_equal(trouble_of(0), rows[i].trouble);
    }
}

/* ---- reading ---- */

static void the_wanted_batch_is_delivered_and_others_are_reported(void **state)
{
    uint8_t hash[32];
    (void)state;
    answer(0, DSDN_ANSWER_BATCHES, WANTED + 2);
    add_batch(0, WANTED - 2, 0);
    add_batch(0, WANTED - 1, CERTIFICATE_LEN);
    add_batch(0, WANTED, 0);
    add_batch(0, WANTED + 1, CERTIFICATE_LEN);
    assert_int_equal(read_next(), 0);
    assert_true(world.others == 1 && world.other_height == WANTED - 1 && !dsdn_fallback_is_own(da));
    assert_true(height.height == WANTED && height.time_ms == 777 && height.blob_cnt == 1 && height.proof.len == CERTIFICATE_LEN);
    assert_memory_equal(height.blobs->bytes, "DSDCcccDSDB", 11);
    assert_int_equal(dsdn_fallback_batch(&height).len, BATCH_LEN);
    dsdn_batch_hash(batch_of(WANTED - 1).bytes, hash);
    assert_true(dsdn_equal32(height.hash, hash) && dsdn_equal32(height.blobs->commitment, hash));
    dsdn_fallback_blame(da, "its parent is another");
    assert_string_equal(trouble_of(0), "it sent an invalid batch: its parent is another");

    pass(0); /* nothing counts after a new batch without a certificate */
    assert_true(world.others == 2 && world.other_height == WANTED + 1 && dsdn_da_wanted(da) == WANTED + 1);
}

static void nothing_counts_after_a_malformed_batch(void **state)
{
    (void)state;
    answer(0, DSDN_ANSWER_BATCHES, WANTED);
    add_batch(0, UINT64_MAX, CERTIFICATE_LEN);
    add_batch(0, WANTED - 1, CERTIFICATE_LEN);
    pass(0);
    assert_true(world.others == 0 && dsdn_da_wanted(da) == WANTED);
}

static int take(void *self, enum dsdn_da_kind kind, const struct dsdn_da_height *h, struct dsdn_error *why)
{
    (void)self, (void)why;
    assert_true(kind == DSDN_DA_QUORUM && h->height == WANTED + world.taken++);
    return world.taken == 3 ? DSDN_E_AGAIN : DSDN_OK;
}

static void the_router_passes_on_batches_and_errors(void **state)
{
    (void)state;
    answer(0, DSDN_ANSWER_BATCHES, WANTED + 9);
    add_batch(0, WANTED - 1, CERTIFICATE_LEN);
    add_batch(0, WANTED, CERTIFICATE_LEN);
    assert_int_equal(dsdn_router_read(&router, DSDN_DA_QUORUM, WANTED - 1, take, NULL, NULL), 0);
    assert_int_equal(world.taken, 2);
    now_ms += 30000;
    assert_int_equal(dsdn_router_read(&router, DSDN_DA_QUORUM, WANTED + 1, take, NULL, NULL), 0);
    assert_int_equal(members[0].asked.from, WANTED + 1); /* it is known to have more, so it is not polled first */
    answer(0, DSDN_ANSWER_BATCHES, WANTED + 9);
    add_batch(0, WANTED + 1, CERTIFICATE_LEN);
    add_batch(0, WANTED + 5, CERTIFICATE_LEN);
    assert_int_equal(dsdn_router_read(&router, DSDN_DA_QUORUM, WANTED + 1, take, NULL, NULL), DSDN_E_AGAIN);
    world.other_code = DSDN_E_IO;
    assert_int_equal(dsdn_router_read(&router, DSDN_DA_QUORUM, WANTED + 2, take, NULL, NULL), DSDN_E_IO);
}

/* ---- posting ---- */

static void send_batch(struct dsdn_da_post *p, uint64_t sequence)
{
    uint8_t id[1][32], hash[32];
    const struct dsdn_view batch = batch_of(sequence);
    assert_int_equal(p->ops->prepare(p, &batch, 1, id, NULL), 0);
    dsdn_batch_hash(batch.bytes, hash);
    assert_memory_equal(id[0], hash, 32);
    assert_int_equal(p->ops->send(p, NULL), 0);
}

static bool has_ended(struct dsdn_da_result *result)
{
    assert_int_equal(post->ops->run(post, 0, NULL), 0);
    return post->ops->result(post, result);
}

static void a_post_ends_with_enough_signatures_and_is_read_back(void **state)
{
    struct dsdn_da_result result;
    struct dsdn_certificate certificate;
    struct dsdn_batch batch;
    (void)state;
    send_batch(post, WANTED - 1);
    for (uint32_t i = 0; i < MEMBERS; i++) answer(i, DSDN_ANSWER_BATCHES, WANTED - 1);
    add_batch(0, WANTED - 2, CERTIFICATE_LEN);
    pass(0);
    sign(0, WANTED - 1);
    assert_false(has_ended(&result));
    send_batch(post, WANTED - 1); /* the signature is kept */
    sign(2, WANTED - 1);
    assert_true(has_ended(&result) && result.meaning.outcome == DSDN_OUTCOME_INCLUDED && result.height == WANTED);
    assert_false(has_ended(&result));
    assert_true(read_next() == 0 && dsdn_fallback_is_own(da));
    assert_int_equal(dsdn_certified_decode(height.blobs->bytes, height.blobs->len, &certificate, &batch, NULL), 0);
    assert_int_equal(dsdn_certificate_verify(&certificate, keys[0], MEMBERS, 67, genesis, WANTED - 1, batch.hash, NULL, NULL), 0);
    dsdn_fallback_blame(da, "nobody sent it");
    assert_int_equal(dsdn_fallback_member(da, 0)->lies, 0);
    pass(0);
    assert_true(!dsdn_fallback_is_own(da) && world.others == 1);
}

static void a_post_is_given_up_after_a_minute(void **state)
{
    struct dsdn_da_result result;
    (void)state;
    send_batch(post, WANTED - 1);
    all_have(WANTED - 1);
    pass(10000 + BATCH_LEN / 64 - 1); /* a longer request gets more time */
    assert_int_equal(members[0].cancels, 0);
    pass(1);
    assert_int_equal(members[0].cancels, 1);
    now_ms += 49999 - BATCH_LEN / 64;
    assert_false(has_ended(&result));
    now_ms += 1;
    assert_true(has_ended(&result) && result.meaning.outcome == DSDN_OUTCOME_UNKNOWN);
    assert_contains(result.error.message, "too few members");
    all_have(WANTED - 1);
    assert_int_equal(members[0].asked.ask, 0);
}

static void another_post_takes_the_place_and_a_cancelled_one_is_not_signed(void **state)
{
    struct dsdn_da_result result;
    struct dsdn_da_post *second = router.lanes[DSDN_DA_QUORUM].post;
    (void)state;
    send_batch(post, WANTED);
    send_batch(second, WANTED - 1);
    assert_true(has_ended(&result) && result.meaning.outcome == DSDN_OUTCOME_UNKNOWN);
    post->ops->cancel(post);
    answer(0, DSDN_ANSWER_BATCHES, WANTED - 1);
    pass(0);
    assert_int_equal(members[0].asked.ask, DSDN_ASK_SIGN);
    second->ops->cancel(second);
    answer(1, DSDN_ANSWER_BATCHES, WANTED - 1);
    pass(0);
    assert_int_equal(members[1].asked.ask, 0);
}

static void what_a_fallback_layer_cannot_do_is_refused(void **state)
{
    const struct dsdn_view two[] = {batch_of(1), batch_of(1)}, cut = {two->bytes, two->len - 1};
    struct dsdn_da_post *unopened;
    uint8_t ids[2][32];
    (void)state;
    assert_int_equal(dsdn_da_seek(da, 0, NULL, NULL), DSDN_E_USAGE);
    assert_int_equal(dsdn_da_seek(da, 1, &(struct dsdn_origin){.height = 1}, NULL), DSDN_E_USAGE);
    assert_int_equal(da->ops->post_open(da, &(struct dsdn_da_post_options){.gas_price = 1}, &unopened, NULL), DSDN_E_USAGE);
    assert_int_equal(da->ops->post_open(da, &(struct dsdn_da_post_options){.ns = genesis}, &unopened, NULL), DSDN_E_USAGE);
    assert_int_equal(post->ops->prepare(post, two, 2, ids, NULL), DSDN_E_USAGE);
    assert_int_not_equal(post->ops->prepare(post, &cut, 1, ids, NULL), 0);
    world.no_signers = true;
    assert_int_equal(post->ops->prepare(post, two, 1, ids, &error), DSDN_E_NOT_FOUND);
    assert_string_equal(error.message, "the log has no quorum signers for batch 1");
    assert_int_equal(dsdn_router_offer(&router, DSDN_DA_QUORUM, *two, NULL), 0);
    assert_false(dsdn_router_is_busy(&router, DSDN_DA_QUORUM));
    dsdn_da_release(da, 5);
}

static void the_minute_of_a_layer_counts_only_while_batches_are_offered(void **state)
{
    (void)state;
    for (int second = 0; second <= 123; second++, now_ms += 1000) {
        bool offered = second < 56 || second >= 63;
        if (offered) assert_int_equal(dsdn_router_offer(&router, DSDN_DA_QUORUM, batch_of(WANTED - 1), NULL), 0);
        for (uint32_t i = 0; i < MEMBERS; i++)
            if (members[i].asked.ask) answer(i, DSDN_ANSWER_WAITS, WANTED - 1);
        assert_int_equal(dsdn_router_read(&router, DSDN_DA_QUORUM, WANTED - 1, take, NULL, NULL), 0);
        assert_int_equal(dsdn_router_works(&router, DSDN_DA_QUORUM), second < 123);
    }
}

static void a_key_counts_towards_the_quorum_once_and_only_if_it_is_in_the_set(void **state)
{
    (void)state;
    memcpy(keys[1], keys[0], 32);
    keys[2][0] ^= 1;
    all_have(WANTED - 1);
    memcpy(keys[1], members[1].key.public_key, 32);
    assert_false(dsdn_da_health(da).cannot_post);
    keys[2][0] ^= 1;
    assert_true(dsdn_da_health(da).cannot_post);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(names_are_read),
        TEST(wrong_names_are_refused_with_a_reason),
        TEST(a_layer_has_64_members_with_addresses_of_511_characters),
        TEST(members_are_polled_every_30_seconds_or_four_times_a_second),
        TEST(batches_are_shared_only_on_request),
        TEST(a_request_times_out_after_ten_seconds),
        TEST(reading_needs_one_member_and_posting_enough_signers),
        TEST(a_member_that_lost_its_last_request_is_not_up),
        TEST(an_answer_counts_only_over_tls_with_the_key_that_it_names),
        TEST(a_member_that_claims_batches_in_vain_does_not_raise_the_head),
        TEST(the_status_shows_each_member),
        TEST(the_store_says_why_it_gave_no_answer),
        TEST(the_wanted_batch_is_delivered_and_others_are_reported),
        TEST(nothing_counts_after_a_malformed_batch),
        TEST(the_router_passes_on_batches_and_errors),
        TEST(a_post_ends_with_enough_signatures_and_is_read_back),
        TEST(a_post_is_given_up_after_a_minute),
        TEST(another_post_takes_the_place_and_a_cancelled_one_is_not_signed),
        TEST(what_a_fallback_layer_cannot_do_is_refused),
        TEST(the_minute_of_a_layer_counts_only_while_batches_are_offered),
        TEST(a_key_counts_towards_the_quorum_once_and_only_if_it_is_in_the_set),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
