/* Soft confirmation on a line of peers: which promises are passed on, who is blamed for false ones, and when they are withdrawn. */
#include "adapters/p2p/soft.h"
#include "tests/support/peer_net.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { LAG = 60, HEIGHT = 100, NEXT = 7, BATCH_MAX = 200000, BATCHES = 300 };

struct station {
    struct peer_host *host;
    struct gossip *gossip;
    struct soft *soft; /* NULL: it gossips anything */
    char told[1024];   /* "+7" for a soft batch, "-7lost" for a withdrawal */
};

static struct peer_net *net;
static struct station source, relay, far, late;
static struct dsdn_sign_key sequencer, members[2], stranger;
static struct soft_head head;
static struct dsdn_batch_builder *builders[BATCHES];
static uint32_t builder_cnt;

static bool may_sign(void *self, const struct promise *p)
{
    (void)self;
    return dsdn_equal32(p->header.publisher, sequencer.public_key) && !dsdn_equal32(p->signer, stranger.public_key);
}

static void tell(struct station *s, char sign, uint64_t sequence, const char *reason)
{
    size_t len = strlen(s->told);
    (void)snprintf(s->told + len, sizeof s->told - len, "%c%llu%s", sign, (unsigned long long)sequence, reason);
}

static void on_confirmed(void *self, const struct soft_batch *b)
{
    tell(self, '+', b->sequence, "");
}

static void on_withdrawn(void *self, const struct soft_batch *b, enum soft_reason reason)
{
    tell(self, '-', b->sequence, soft_reason_name(reason));
}

static uint64_t discredited_sequence;

static void on_discredited(void *self, const struct promise *p)
{
    (void)self;
    discredited_sequence = p->header.sequence;
}

static void open_station(struct station *s, const char *address, const struct station *neighbour)
{
    *s = (struct station){.host = peer_net_add(net, address, NULL)};
    assert_int_equal(gossip_open(s->host->swarm, &s->gossip, NULL), DSDN_OK);
    if (!neighbour) return;
    assert_int_equal(soft_open(s->host->swarm, s->gossip,
                               &(struct soft_options){.may_sign = may_sign, .discredited = on_discredited},
                               &s->soft, NULL),
                     DSDN_OK);
    soft_listen(s->soft, &(struct soft_listener){on_confirmed, on_withdrawn, s});
    if (s != &late) soft_update(s->soft, &head);
    assert_non_null(peer_net_link(s->host, neighbour->host));
}

static enum gossip_verdict accept_anything(void *self, struct dsdn_view bytes, struct gossip_check *out)
{
    (void)self;
    *out = (struct gossip_check){dsdn_load32(bytes.bytes + 189), bytes.bytes + PROMISE_AT_HASHES, 2 * SOFT_LIFETIME_MS, NULL};
    return GOSSIP_ACCEPT;
}

static const struct gossip_topic unchecked = {.check = accept_anything};

static int open_world(void **unused)
{
    (void)unused;
    dsdn_sign_key_from_seed(&sequencer, (uint8_t[32]){1, 1});
    dsdn_sign_key_from_seed(&members[0], (uint8_t[32]){2, 1});
    dsdn_sign_key_from_seed(&members[1], (uint8_t[32]){3, 1});
    dsdn_sign_key_from_seed(&stranger, (uint8_t[32]){4, 1});
    head = (struct soft_head){.genesis = {1}, .hash = {9}, .next = NEXT, .height = HEIGHT, .origin_lag_max = LAG, .batch_max = BATCH_MAX};
    net = peer_net_new(1);
    late = (struct station){.host = NULL};
    open_station(&source, "11.1.0.1", NULL);
    gossip_join(source.gossip, &unchecked, NULL);
    open_station(&relay, "11.2.0.1", &source);
    open_station(&far, "11.3.0.1", &relay);
    return 0;
}

static int close_world(void **unused)
{
    struct station *all[] = {&source, &relay, &far, &late};
    (void)unused;
    assert_int_equal(swarm_counters(far.host->swarm)->bans, 0); /* the relay is never to blame */
    for (size_t i = 0; i < 4; i++) {
        soft_close(all[i]->soft);
        gossip_close(all[i]->gossip);
    }
    peer_net_free(net);
    while (builder_cnt) dsdn_batch_builder_free(builders[--builder_cnt]);
    return 0;
}

static struct dsdn_header header_after(const struct dsdn_batch *parent)
{
    struct dsdn_header h = {.genesis = {1}, .sequence = parent ? parent->header.sequence + 1 : head.next, .origin.height = head.height};
    memcpy(h.prev, parent ? parent->hash : head.hash, 32);
    memcpy(h.publisher, sequencer.public_key, 32);
    return h;
}

/* Each call gives another batch. */
static struct dsdn_batch sign(struct dsdn_header h, uint32_t payload_len)
{
    static const uint8_t payload[BATCH_MAX];
    struct dsdn_batch_builder *b = builders[builder_cnt++] = dsdn_batch_builder_new();
    struct dsdn_batch batch = {.len = 0};
    struct dsdn_view bytes;
    h.time_ms = builder_cnt;
    if (payload_len)
        assert_false(dsdn_batch_builder_begin(b, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0, NULL) ||
                     dsdn_batch_builder_event(b, 1, 1, payload, payload_len, NULL) || dsdn_batch_builder_end(b, NULL, NULL, NULL));
    assert_false(dsdn_batch_builder_finish(b, &h, &sequencer, &bytes, NULL) || dsdn_batch_decode(bytes.bytes, bytes.len, &batch, NULL));
    return batch;
}

static void send_bytes(const uint8_t *promise, size_t len, const struct dsdn_batch *batch)
{
    const struct dsdn_view body = {batch->body, batch->header.body_len};
    assert_int_equal(gossip_publish(source.gossip, &unchecked, (struct dsdn_view){promise, len}, body, NULL), DSDN_OK);
    peer_net_run(net, 1500);
}

static void send_promise(struct dsdn_batch batch, const struct dsdn_sign_key *key)
{
    uint8_t promise[PROMISE_MAX];
    send_bytes(promise, promise_make(&batch, key, promise), &batch);
}

static void update(void)
{
    soft_update(relay.soft, &head);
    soft_update(far.soft, &head);
    peer_net_run(net, 2500);
}

static void apply(const struct dsdn_batch *batch)
{
    soft_applied(relay.soft, head.next, batch->hash);
    soft_applied(far.soft, head.next++, batch->hash);
    memcpy(head.hash, batch->hash, 32);
    update();
}

static void a_chain_becomes_soft_and_is_applied(void **unused)
{
    struct dsdn_batch a = sign(header_after(NULL), 100000), b = sign(header_after(&a), 0);
    (void)unused;
    for (int i = 0; i < 2; i++) assert_false(soft_promise(relay.soft, &a, &sequencer, NULL) || soft_promise(relay.soft, &b, &sequencer, NULL));
    peer_net_run(net, 2000);
    assert_int_equal(soft_counters(relay.soft)->promised, 2);
    assert_string_equal(far.told, "+7+8");
    assert_memory_equal(soft_at(far.soft, 0)->body.bytes, a.body, a.header.body_len);
    apply(&a);
    assert_memory_equal(soft_at(far.soft, 0)->hash, b.hash, 32);
    assert_null(soft_at(far.soft, 1));
    apply(&b);
    peer_net_run(net, 5000);
    update();
    assert_string_equal(far.told, "+7+8");
    assert_int_equal(soft_counters(far.soft)->applied, 2);
    assert_int_equal(gossip_counters(far.gossip)->live, 0);
}

static void only_a_committee_reveals_the_signature_of_its_batch(void **unused)
{
    struct dsdn_batch a = sign(header_after(NULL), 10);
    uint8_t promise[PROMISE_MAX];
    (void)unused;
    assert_null(memmem(promise, promise_make(&a, &sequencer, promise), a.signature, 32));
    assert_non_null(memmem(promise, promise_make(&a, &members[0], promise), a.signature, 64));
}

static void every_byte_is_signed(void **unused)
{
    struct dsdn_batch a = sign(header_after(NULL), 10);
    uint8_t promise[PROMISE_MAX];
    struct promise p;
    (void)unused;
    const struct dsdn_view bytes = {promise, promise_make(&a, &members[0], promise)};
    assert_true(!promise_decode(bytes, &p, NULL) && promise_is_signed(&p));
    for (size_t i = 0; i < bytes.len; promise[i++] ^= 1) {
        promise[i] ^= 1;
        assert_false(!promise_decode(bytes, &p, NULL) && promise_is_signed(&p));
    }
}

static void a_member_alone_cannot_promise(void **unused)
{
    struct dsdn_batch a = sign(header_after(NULL), 10);
    (void)unused;
    a.signature = (const uint8_t[64]){0};
    send_promise(a, &members[0]);
    assert_true(swarm_is_banned(relay.host->swarm, source.host->key.public_key, NULL));
    assert_string_equal(relay.told, "");
}

static void promises_of_no_use_are_not_passed_on(void **unused)
{
    struct dsdn_header old = header_after(NULL), foreign = old, stale = old, orphan = old, oldest = old;
    (void)unused;
    old.sequence--;
    foreign.genesis[0]++;
    stale.origin.height -= LAG + 1;
    orphan.prev[0]++;
    oldest.origin.height -= LAG;
    send_promise(sign(header_after(NULL), 0), &stranger);
    send_promise(sign(old, 0), &sequencer);
    send_promise(sign(foreign, 0), &sequencer);
    send_promise(sign(stale, 0), &sequencer);
    send_promise(sign(orphan, 0), &sequencer);
    struct dsdn_batch large = sign(oldest, BATCH_MAX - DSDN_BATCH_FIXED_LEN - 125), full = sign(oldest, BATCH_MAX - DSDN_BATCH_FIXED_LEN - 126);
    assert_int_equal(large.len, BATCH_MAX + 1);
    send_promise(large, &sequencer);
    assert_int_equal(gossip_counters(relay.gossip)->accepted, 0);
    assert_int_equal(swarm_counters(relay.host->swarm)->bans, 0);
    send_promise(full, &sequencer);
    assert_string_equal(far.told, "+7");
}

static void the_window_moves_with_the_log(void **unused)
{
    struct dsdn_batch first = sign(header_after(NULL), 0), batch = first;
    (void)unused;
    for (int i = 0; i <= SOFT_WINDOW; i++, batch = sign(header_after(&batch), 0)) send_promise(batch, &sequencer);
    assert_int_equal(soft_count(far.soft), SOFT_WINDOW);
    apply(&first);
    assert_int_equal(soft_at(far.soft, SOFT_WINDOW - 1)->sequence, NEXT + SOFT_WINDOW);
}

static void a_child_waits_for_its_parent_and_a_newcomer_gets_both(void **unused)
{
    struct dsdn_batch a = sign(header_after(NULL), 100000), b = sign(header_after(&a), 10);
    (void)unused;
    send_promise(b, &sequencer);
    assert_string_equal(relay.told, "");
    send_promise(a, &sequencer);
    assert_string_equal(far.told, "+7+8");
    open_station(&late, "11.4.0.1", &far);
    peer_net_run(net, 2000);
    assert_string_equal(late.told, "");
    soft_update(late.soft, &head);
    peer_net_run(net, 2000);
    assert_string_equal(late.told, "+7+8");
}

static void a_false_list_discredits_its_signer_only(void **unused)
{
    struct dsdn_batch a = sign(header_after(NULL), 100000), b = sign(header_after(&a), 10), changed = a;
    uint8_t *body = malloc(a.header.body_len);
    (void)unused;
    changed.body = memcpy(body, a.body, a.header.body_len);
    body[50000] ^= 1;
    send_promise(changed, &members[0]);
    free(body);
    assert_int_equal(soft_counters(relay.soft)->discredited, 1);
    assert_int_equal(swarm_counters(relay.host->swarm)->bans, 0);
    assert_string_equal(relay.told, "");
    send_promise(a, &members[1]);
    send_promise(b, &members[0]);
    assert_string_equal(far.told, "+7");
    assert_int_equal(discredited_sequence, NEXT);
    for (int i = 0; i < 2; i++) {
        swarm_set_time(relay.host->swarm, net->now_ms + SOFT_DISCREDIT_MS - (i ? 0 : 10000), 0);
        assert_int_equal(soft_promise(relay.soft, &b, &members[0], NULL), 0);
        assert_int_equal(soft_counters(relay.soft)->promised, i);
    }
}

static void a_loser_is_withdrawn_with_its_children(void **unused)
{
    struct dsdn_batch a = sign(header_after(NULL), 10), winner = sign(header_after(NULL), 10);
    (void)unused;
    send_promise(a, &sequencer);
    send_promise(sign(header_after(&a), 0), &sequencer);
    apply(&winner);
    send_promise(sign(header_after(NULL), 0), &sequencer);
    assert_string_equal(far.told, "+7+8-7lost-8parent+8");
}

static void rivals_are_withdrawn_everywhere(void **unused)
{
    struct dsdn_batch a = sign(header_after(NULL), 10);
    (void)unused;
    send_promise(a, &sequencer);
    send_promise(sign(header_after(&a), 0), &sequencer);
    for (int i = 0; i < 2; i++) send_promise(sign(header_after(NULL), 10), &sequencer);
    send_promise(a, &members[0]);
    assert_string_equal(far.told, "+7+8-7rival-8parent");
    assert_int_equal(gossip_counters(far.gossip)->accepted, 4); /* not the third rival */
}

static void a_replacement_waits_until_the_first_has_expired(void **unused)
{
    struct dsdn_header h = header_after(NULL);
    (void)unused;
    send_promise(sign(h, 10), &sequencer);
    h.origin.height += LAG + 1;
    send_promise(sign(h, 10), &sequencer);
    head.height += LAG;
    update();
    assert_string_equal(far.told, "+7");
    head.height++;
    update();
    assert_string_equal(far.told, "+7-7expired+7");
}

static void a_promise_expires_without_heights_and_does_not_return(void **unused)
{
    (void)unused;
    send_promise(sign(header_after(NULL), 10), &sequencer);
    peer_net_run(net, SOFT_LIFETIME_MS);
    gossip_catch_up(relay.gossip);
    update();
    assert_string_equal(far.told, "+7-7expired");
}

/* Returns whether the relay promised it. */
static bool promises(struct dsdn_batch batch, const struct dsdn_sign_key *key)
{
    uint64_t before = soft_counters(relay.soft)->promised;
    assert_int_equal(soft_promise(relay.soft, &batch, key, NULL), DSDN_OK);
    return soft_counters(relay.soft)->promised > before;
}

static void a_child_needs_an_open_promise_of_its_own_parent(void **state)
{
    (void)state;
    struct dsdn_batch a = sign(header_after(NULL), 0), rival = sign(header_after(NULL), 0);
    soft_listen(relay.soft, NULL);
    assert_true(promises(a, &sequencer) && !promises(sign(header_after(&rival), 0), &sequencer));
    assert_true(promises(rival, &sequencer) && !promises(sign(header_after(&a), 0), &sequencer));
    assert_true(promises(a, &members[0]) && promises(rival, &members[0]));
    assert_true(!soft_count(relay.soft) && !*relay.told &&
                soft_counters(relay.soft)->withdrawn[SOFT_RIVAL] == 1);
    apply(&a);
    assert_false(soft_counters(relay.soft)->applied || gossip_counters(relay.gossip)->live);
}

static void a_replaced_promise_does_not_withdraw_its_replacement(void **state)
{
    (void)state;
    struct dsdn_header newer = header_after(NULL);
    newer.origin.height += LAG + 1;
    assert_true(promises(sign(newer, 0), &sequencer) && !promises(sign(header_after(NULL), 0), &sequencer));
    assert_string_equal(relay.told, "+7");
}

static void an_applied_batch_is_served_for_five_seconds_or_until_a_rollback(void **state)
{
    (void)state;
    const struct soft_head before = head;
    struct dsdn_batch a = sign(header_after(NULL), 0), b = sign(header_after(&a), 0);
    assert_true(promises(a, &sequencer));
    apply(&a);
    soft_update(relay.soft, &before);
    assert_int_equal(gossip_counters(relay.gossip)->live, 0);
    update();
    assert_true(promises(b, &sequencer));
    apply(&b);
    for (uint64_t ms = 2499; ms <= 2500; ms++) {
        swarm_set_time(relay.host->swarm, net->now_ms + ms, 0);
        soft_update(relay.soft, &head);
        assert_int_equal(gossip_counters(relay.gossip)->live, ms < 2500);
    }
}

static void applied_batches_make_room_for_new_promises(void **state)
{
    (void)state;
    for (int i = 0; i < GOSSIP_LIVE_MAX + 9; i++) {
        const struct dsdn_batch batch = sign(header_after(NULL), 0);
        assert_true(promises(batch, &sequencer) && soft_count(relay.soft) == 1);
        soft_applied(relay.soft, head.next++, batch.hash);
        memcpy(head.hash, batch.hash, 32);
        soft_update(relay.soft, &head);
    }
    assert_int_equal(soft_counters(relay.soft)->applied, GOSSIP_LIVE_MAX + 9);
}

static void missed_promises_are_requested_when_the_log_grows_and_once_a_second(void **state)
{
    (void)state;
    static const uint32_t cases[][4] = {/* after, missed, grown, requested */
                                        {0, true, false, false},
                                        {0, false, true, true},
                                        {999, true, true, false},
                                        {1000, false, false, true},
                                        {2000, false, true, false}};
    const struct swarm_peer *peer = swarm_next(relay.host->swarm, NULL);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        size_t queued = swarm_queued(peer, LANE_CONTROL) + swarm_queued(peer, LANE_GOSSIP);
        swarm_set_time(relay.host->swarm, net->now_ms + cases[i][0], 0);
        if (cases[i][1]) assert_false(promises(sign(header_after(NULL), 0), &stranger));
        if (cases[i][2]) head.hash[1]++;
        soft_update(relay.soft, &head);
        assert_int_equal(swarm_queued(peer, LANE_CONTROL) + swarm_queued(peer, LANE_GOSSIP) > queued,
                         cases[i][3]);
    }
}

static void a_malformed_promise_is_banned(void **state)
{
    (void)state;
    struct dsdn_batch a = sign(header_after(NULL), 0);
    uint8_t promise[PROMISE_MAX];
    send_bytes(promise, promise_make(&a, &sequencer, promise) - 1, &a);
    assert_true(swarm_is_banned(relay.host->swarm, source.host->key.public_key, NULL));
}

static void a_soft_batch_describes_its_promise(void **state)
{
    const struct dsdn_batch a = sign(header_after(NULL), 0), b = sign(header_after(&a), 10);
    (void)state;
    assert_true(promises(a, &members[0]) && promises(b, &members[1]) && !promises(b, &members[0]));
    const struct soft_batch *s = soft_at(relay.soft, 1);
    assert_true(s->sequence == NEXT + 1 && s->time_ms == 2 && s->transactions == 1);
    assert_true(s->since_ms == swarm_time(relay.host->swarm) && soft_counters(relay.soft)->confirmed == 2);
    assert_memory_equal(s->signer, members[1].public_key, 32);
}

static void withdrawn_promises_count_towards_the_limit(void **state)
{
    (void)state;
    assert_true(promises(sign(header_after(NULL), 0), &sequencer));
    struct dsdn_batch batch = sign(header_after(NULL), 0);
    assert_true(promises(batch, &sequencer));
    for (int i = 2; i <= GOSSIP_LIVE_MAX; i++) {
        head.hash[1]++;
        soft_update(relay.soft, &head);
        assert_int_equal(promises(sign(header_after(NULL), 0), &sequencer), i < GOSSIP_LIVE_MAX);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)
    const struct CMUnitTest tests[] = {
        TEST(a_chain_becomes_soft_and_is_applied),
        TEST(only_a_committee_reveals_the_signature_of_its_batch),
        TEST(every_byte_is_signed),
        TEST(a_member_alone_cannot_promise),
        TEST(promises_of_no_use_are_not_passed_on),
        TEST(the_window_moves_with_the_log),
        TEST(a_child_waits_for_its_parent_and_a_newcomer_gets_both),
        TEST(a_false_list_discredits_its_signer_only),
        TEST(a_loser_is_withdrawn_with_its_children),
        TEST(rivals_are_withdrawn_everywhere),
        TEST(a_replacement_waits_until_the_first_has_expired),
        TEST(a_promise_expires_without_heights_and_does_not_return),
        TEST(a_child_needs_an_open_promise_of_its_own_parent),
        TEST(a_replaced_promise_does_not_withdraw_its_replacement),
        TEST(an_applied_batch_is_served_for_five_seconds_or_until_a_rollback),
        TEST(applied_batches_make_room_for_new_promises),
        TEST(missed_promises_are_requested_when_the_log_grows_and_once_a_second),
        TEST(a_malformed_promise_is_banned),
        TEST(a_soft_batch_describes_its_promise),
        TEST(withdrawn_promises_count_towards_the_limit)};
    return dsdn_sign_self_test(NULL) ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
