/* link: --wrap=clock_ticks */
/* Fallback layers over real sockets: a member that lies does not keep the others from certifying, and who was restarted has
 * what was certified without asking anybody. */
#include "tests/support/witness_util.h"

#include "net/clock.h"
#include "services/host/fallback.h"
#include "net/link/identity.h"
#include "net/rpc/carrier.h"
#include "tests/support/running_clock.h"

#include <time.h>

enum { PATIENCE_MS = 30000, LIAR = 0 };

static struct net net;
static struct member members[MEMBERS], own; /* own: the log and the certificates of whoever asks */
static struct dsdn_carry *carriers[MEMBERS];
static struct dsdn_router router;
static struct fallback fallback;
static struct identity *identities[MEMBERS];
static struct dsdn_buffer answer;
static uint64_t now_ms;
static struct dsdn_view wrapping; /* the certificate that a liar puts around his batch; empty: none */

uint64_t __wrap_clock_ticks(void);
uint64_t __wrap_clock_ticks(void)
{
    return running_ms();
}

static int begin(void **state)
{
    char layers[200] = "quorum:";
    (void)state;
    net_open(&net, true, NULL);
    own = (struct member){.key = &net.store};
    fol_open(&own.fol, &net);
    member_start(&own);
    for (int i = 0; i < MEMBERS; i++) {
        struct dsdn_carry_options o = {.message_max = DSDN_WITNESS_FRAME_MAX, .requests = 4};
        size_t len = strlen(layers);
        uint16_t port;
        members[i] = (struct member){.key = &net.member[i]};
        fol_open(&members[i].fol, &net);
        member_start(&members[i]);
        need(identity_new(members[i].key, IDENTITY_NO_EXPIRY, &identities[i], &error));
        o.identity = identities[i];
        need(dsdn_carry_new(&o, &carriers[i], &error));
        need(dsdn_carry_listen(carriers[i], "127.0.0.1:0", &port, &error));
        snprintf(layers + len, sizeof layers - len, "%s127.0.0.1:%u", i ? "," : "", port);
    }
    need(fallback_open(&fallback, &router, layers, net.genesis.hash, own.fol.f, own.shelf, &error));
    return 0;
}

static int end(void **state)
{
    (void)state;
    fallback_close(&fallback);
    for (int i = 0; i < MEMBERS; i++) {
        dsdn_carry_free(carriers[i]);
        identity_free(identities[i]);
        member_stop(&members[i]);
        fol_close(&members[i].fol);
    }
    member_stop(&own);
    fol_close(&own.fol);
    net_close(&net);
    return 0;
}

/* One batch is on the primary, which is away then. */
static int first_batch(void)
{
    int node = net_make(&net, &(struct net_batch){.parent = GENESIS, .origin = START, .pool = 1});
    net_block(&net, START + 1);
    net_post(&net, node, false);
    net_block(&net, START + 3);
    fol_read(&own.fol, START + 3);
    for (int i = 0; i < MEMBERS; i++) fol_read(&members[i].fol, START + 3);
    now_ms = (START + 3) * BLOCK_MS;
    return node;
}

/* Has a batch that nobody signed, and signs whatever comes with nobody's key. */
static void lie(struct dsdn_view lure)
{
    struct dsdn_answered a;
    uint8_t lengths[8] = {0};
    need(dsdn_answered_decode(answer.bytes, answer.len, &a, &error));
    a.next = 1000000;
    if (a.answer == DSDN_ANSWER_BATCHES) {
        answer.len = DSDN_WITNESS_ANSWER_LEN;
        dsdn_store32(lengths, (uint32_t)wrapping.len);
        dsdn_store32(lengths + 4, (uint32_t)lure.len);
        need(dsdn_buffer_add(&answer, lengths, sizeof lengths, &error));
        if (wrapping.len) need(dsdn_buffer_add(&answer, wrapping.bytes, wrapping.len, &error));
        need(dsdn_buffer_add(&answer, lure.bytes, lure.len, &error));
    } else if (a.answer == DSDN_ANSWER_SIGNED) {
        answer.bytes[answer.len - 1] ^= 1;
    }
    dsdn_answered_encode(&a, answer.bytes);
}

static void answer_all(struct dsdn_view lure)
{
    struct dsdn_carry_in in;
    for (int i = 0; i < MEMBERS; i++)
        while (dsdn_carry_next(carriers[i], &in)) {
            if (in.what == DSDN_CARRY_REQUEST) {
                need(dsdn_witness_answer(members[i].witness, in.from, in.bytes.bytes, in.bytes.len, now_ms, &answer, &error));
                fol_listen(&members[i].fol);
                if (i == LIAR && lure.len) lie(lure);
                dsdn_carry_answer(carriers[i], in.slot, (struct dsdn_view){answer.bytes, answer.len});
            }
            dsdn_carry_release(carriers[i], &in);
        }
}

/* Until a batch is applied that is offered from `offer_ms` on. */
static void certify(int node, uint64_t offer_ms, struct dsdn_view lure)
{
    uint64_t begun = clock_ticks();
    while (own.fol.next <= net.nodes[node].header.sequence) {
        need(fallback_turn(&fallback, true, &error));
        if (clock_ticks() - begun >= offer_ms)
            need(fallback_offer(&fallback, true, (struct dsdn_view){net.nodes[node].bytes, net.nodes[node].len}, &error));
        fol_listen(&own.fol);
        answer_all(lure);
        nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
        if (clock_ticks() - begun > PATIENCE_MS) fail_msg("batch %d is not certified", node);
    }
}

static void a_liar(void **state)
{
    (void)state;
    int tip = first_batch();
    int good = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .pool = 1, .time_ms = now_ms});
    int forged = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .by = &net.next, .time_ms = now_ms});
    struct dsdn_header header = net.nodes[forged].header;
    memcpy(header.publisher, net.authority.public_key, 32);
    dsdn_header_encode(&header, net.nodes[forged].bytes);
    router.lanes[DSDN_DA_QUORUM].failed_ms = clock_ticks(); /* it certified nothing a while ago: one batch, and it works again */
    assert_false(fallback_works(&fallback, true));
    certify(good, 1000, (struct dsdn_view){net.nodes[forged].bytes, net.nodes[forged].len});
    assert_true(fallback_works(&fallback, true));
    fol_is_at(&own.fol, good);
}

/* Until so many certified batches came from members. */
static void read_until(uint64_t cnt, struct dsdn_view lure)
{
    for (uint64_t begun = clock_ticks(); fallback.read < cnt;) {
        need(fallback_turn(&fallback, true, &error));
        answer_all(lure);
        nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
        if (clock_ticks() - begun > PATIENCE_MS) fail_msg("only %d batches came", (int)fallback.read);
    }
}

/* A batch that waits for the one before it comes once more, in a false certificate: whoever kept that would have nothing to
 * bring it to the primary with. */
static void a_false_wrapping(void **state)
{
    struct dsdn_certificate certificate;
    struct dsdn_batch batch;
    size_t len;
    (void)state;
    int tip = first_batch();
    int lacking = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .pool = 1, .time_ms = now_ms});
    int early = net_make(&net, &(struct net_batch){.parent = lacking, .origin = START + 3, .pool = 2, .time_ms = now_ms});
    uint8_t *blob = net_carrier(&net, early, true, &len);
    need(dsdn_certified_decode(blob, len, &certificate, &batch, &error));
    wrapping = (struct dsdn_view){blob + 4, certificate.len};
    read_until(1, (struct dsdn_view){batch.bytes, batch.len});
    blob[4 + certificate.len - 1] ^= 1; /* in its last signature */
    read_until(2, (struct dsdn_view){batch.bytes, batch.len});
    assert_false(dsdn_shelf_any(own.shelf, 2));
    wrapping = (struct dsdn_view){NULL, 0};
    free(blob);
}

/* Members that answer and certify nothing for a minute count as away, however often another batch had its turn meanwhile. */
static void nothing_for_a_minute(void **state)
{
    (void)state;
    int tip = first_batch();
    int first = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .pool = 1, .time_ms = now_ms});
    int next = net_make(&net, &(struct net_batch){.parent = first, .origin = START + 3, .pool = 2, .time_ms = now_ms});
    certify(first, 0, (struct dsdn_view){NULL, 0});
    need(fallback_offer(&fallback, true, (struct dsdn_view){net.nodes[next].bytes, net.nodes[next].len}, &error));
    need(fallback_turn(&fallback, true, &error));
    assert_true(fallback_works(&fallback, true));
    router.lanes[DSDN_DA_QUORUM].waiting_ms -= 60000;
    need(fallback_turn(&fallback, true, &error));
    assert_false(fallback_works(&fallback, true));
}

static void after_a_restart(void **state)
{
    (void)state;
    int tip = first_batch();
    for (int i = 0; i < 3; i++) {
        tip = net_make(&net, &(struct net_batch){.parent = tip, .origin = START + 3, .pool = 1 + i, .time_ms = now_ms});
        certify(tip, 0, (struct dsdn_view){NULL, 0});
    }
    need(dsdn_follow_sync(own.fol.f, &error));
    fallback_close(&fallback);
    member_restart(&own);
    need(fallback_open(&fallback, &router, NULL, net.genesis.hash, own.fol.f, own.shelf, &error));
    need(fallback_resume(&fallback, &error));
    assert_false(fallback.resuming); /* the first batch is on the primary, and comes from there */
    assert_int_equal(own.fol.next, 0);
    fol_read(&own.fol, START + 1);
    for (int turns = 0; !turns || (fallback.resuming && turns < 100); turns++) /* a turn ends by the clock */
        need(fallback_resume(&fallback, &error));
    fol_listen(&own.fol);
    assert_false(fallback.resuming);
    fol_is_at(&own.fol, tip);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test_setup_teardown(a_liar, begin, end),
                                       cmocka_unit_test_setup_teardown(a_false_wrapping, begin, end),
                                       cmocka_unit_test_setup_teardown(nothing_for_a_minute, begin, end),
                                       cmocka_unit_test_setup_teardown(after_a_restart, begin, end)};
    int rc = cmocka_run_group_tests(tests, NULL, NULL);
    dsdn_buffer_free(&answer);
    return rc;
}
