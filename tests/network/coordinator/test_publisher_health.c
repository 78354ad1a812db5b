/* link: --wrap=clock_ticks --wrap=clock_time --wrap=follower_state --wrap=dsdn_follow_status
   --wrap=dsdn_da_head --wrap=dsdn_publisher_status --wrap=dsdn_publisher_first --wrap=dsdn_pool_stats
   --wrap=dsdn_submitter_trouble --wrap=dsdn_submitter_saw --wrap=dsdn_signer_saw --wrap=dsdn_signer_find
   --wrap=dsdn_signer_floor --wrap=soft_promise --wrap=dsdn_follow_engine --wrap=dsdn_members_of
   --wrap=dsdn_members_take_part --wrap=committee_present --wrap=dsdn_seats_view --wrap=dsdn_seats_lead
   --wrap=dsdn_lead_shuns --wrap=committee_is_present --wrap=dsdn_da_health */
/* What a coordinator concludes from its publisher, its signer and its committee: readiness, promises and
 * rivals. */
#include "tests/support/chain_util.h"

#include "adapters/p2p/soft.h"
#include "roles/chain/queries.h"
#include "products/network/coordinator/committee_private.h"
#include "tests/support/host_says.h"
#include "tests/support/listed_util.h"

static struct chain chain;
static struct coordinator c;
static struct committee member;
static struct {
    struct dsdn_follow_status log;
    struct dsdn_publisher_status publisher;
    struct dsdn_pool_stats pool;
    struct dsdn_submitter_trouble posting;
    struct dsdn_da_head head;
    struct dsdn_da_health reading;
    struct dsdn_signed locks[8];
    struct dsdn_view batch;
    struct dsdn_members members;
    struct dsdn_seats_view seat;
    const struct dsdn_sign_key *promiser;
    uint64_t floor, origin_lag;
    uint32_t heights, blobs, promises, present;
    bool takes_part;
} mock;

#define RETURNS(type, name, parameter, value)                                                                \
    INSTEAD(type, name, (parameter))                                                                         \
    {                                                                                                        \
        (void)self;                                                                                          \
        return value;                                                                                        \
    }

#define FILLS(name, owner, value)                                                                            \
    INSTEAD(void, name, (const struct owner *self, struct name *out))                                        \
    {                                                                                                        \
        (void)self;                                                                                          \
        *out = value;                                                                                        \
    }

RETURNS(const struct dsdn_state *, follower_state, const struct follower *self, chain_state(&chain))
RETURNS(struct dsdn_engine *, dsdn_follow_engine, struct dsdn_follow *self, chain.log.engine)
RETURNS(struct dsdn_da_head, dsdn_da_head, const struct dsdn_da *self, mock.head)
RETURNS(struct dsdn_da_health, dsdn_da_health, const struct dsdn_da *self, mock.reading)
RETURNS(struct dsdn_view, dsdn_publisher_first, const struct dsdn_publisher *self, mock.batch)
RETURNS(uint64_t, dsdn_signer_floor, const struct dsdn_signer_file *self, mock.floor)
RETURNS(const struct dsdn_submitter_trouble *, dsdn_submitter_trouble, const struct dsdn_submitter *self,
        &mock.posting)
RETURNS(struct dsdn_seats_view, dsdn_seats_view, const struct dsdn_seats *self, mock.seat)
RETURNS(struct dsdn_lead *, dsdn_seats_lead, struct dsdn_seats *self, NULL)
FILLS(dsdn_follow_status, dsdn_follow, mock.log)
FILLS(dsdn_publisher_status, dsdn_publisher, mock.publisher)
FILLS(dsdn_pool_stats, dsdn_pool, mock.pool)

INSTEAD(void, dsdn_submitter_saw, (struct dsdn_submitter * s, const struct dsdn_da_height *height))
{
    (void)s, (void)height;
    mock.heights++;
}

INSTEAD(void, dsdn_signer_saw,
        (struct dsdn_signer_file * f, struct dsdn_follow *follow, const uint8_t *bytes, size_t len,
         uint64_t height, uint64_t time_ms, uint64_t origin_lag_max))
{
    (void)f, (void)follow;
    assert_true(bytes && len == 1 && time_ms == 1000 * height);
    mock.origin_lag = origin_lag_max;
    mock.blobs++;
}

INSTEAD(const struct dsdn_signed *, dsdn_signer_find, (const struct dsdn_signer_file *f, uint64_t sequence))
{
    (void)f;
    return sequence < 8 ? &mock.locks[sequence] : NULL;
}

INSTEAD(int, soft_promise,
        (struct soft * s, const struct dsdn_batch *batch, const struct dsdn_sign_key *key, ERROR))
{
    (void)s, (void)batch, (void)why;
    mock.promiser = key;
    mock.promises++;
    return DSDN_OK;
}

INSTEAD(bool, dsdn_members_of, (const struct dsdn_state *s, uint64_t epoch, struct dsdn_members *m))
{
    (void)s, (void)epoch;
    *m = mock.members;
    return m->cnt;
}

INSTEAD(bool, dsdn_members_take_part, (const struct dsdn_state *s, const uint8_t key[32]))
{
    (void)s, (void)key;
    return mock.takes_part;
}

INSTEAD(uint32_t, committee_present, (const struct committee *m, const struct dsdn_members *members))
{
    (void)m, (void)members;
    return mock.present;
}

INSTEAD(bool, committee_is_present, (const struct committee *m, const uint8_t key[32]))
{
    (void)m;
    return key[0] == 1;
}

INSTEAD(bool, dsdn_lead_shuns, (const struct dsdn_lead *l, const uint8_t key[32], uint64_t now_ms))
{
    (void)l, (void)now_ms;
    return key[0] == 1;
}

static int begin(void **unused)
{
    (void)unused;
    chain_open(&chain, NULL);
    memset(&c, 0, sizeof c);
    c.seq.hooks = coordinator_hooks;
    memset(&mock, 0, sizeof mock);
    memset(&member, 0, sizeof member);
    member.c = &c;
    c.seq.lines = noted_lines();
    c.seq.key.public_key[0] = 1;
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    dsdn_text_free(fresh_text());
    chain_close(&chain);
    return 0;
}

static struct health health;

static const char *reason(void)
{
    health.code = NULL;
    publish_health(&c.seq, &health);
    return health.code ? health.code : "";
}

static void readiness_follows_the_publisher_and_its_posts(void **unused)
{
    static const struct {
        enum dsdn_publisher_state state;
        uint32_t failures;
        bool refused;
        const char *code, *advice;
    } cases[] = {{DSDN_PUBLISHER_PUBLISHING, 0, true, "", ""},
                 {DSDN_PUBLISHER_FULL, 2, false, "", ""},
                 {DSDN_PUBLISHER_NEEDS_DIRECT, 0, false, "", ""},
                 {DSDN_PUBLISHER_PUBLISHING, 3, false, "POSTING", "pay"},
                 {DSDN_PUBLISHER_FULL, 1, true, "POSTING", "pay"},
                 {DSDN_PUBLISHER_LOCKED, 3, true, "LOCKED", "wait"},
                 {DSDN_PUBLISHER_HALTED, 0, false, "HALTED", "newer version"},
                 {DSDN_PUBLISHER_NO_AUTHORITY, 0, false, "NO_AUTHORITY", "--key"}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        mock.publisher.state = cases[i].state;
        mock.posting.cnt = cases[i].failures;
        mock.posting.meaning =
            (struct dsdn_submit_meaning){cases[i].refused ? DSDN_OUTCOME_REFUSED : DSDN_OUTCOME_LATER, "pay"};
        assert_string_equal(reason(), cases[i].code);
        assert_has(health.advice, "%s", cases[i].advice);
    }

    static struct dsdn_da own_node;
    c.seq.da = &own_node;
    mock.publisher.state = DSDN_PUBLISHER_PUBLISHING;
    mock.reading = (struct dsdn_da_health){.cannot_post = true}; /* it reads from peers */
    assert_string_equal(reason(), "POSTING");
    mock.reading.cannot_read = true; /* an outage, which has a reason of its own */
    assert_string_equal(reason(), "");
}

static void transactions_are_taken_if_somebody_will_publish_them(void **unused)
{
    static const struct {
        enum dsdn_publisher_state state;
        bool if_named, otherwise;
    } cases[] = {{DSDN_PUBLISHER_CATCHING_UP, true, false},
                 {DSDN_PUBLISHER_FRESH_LOCK, true, false},
                 {DSDN_PUBLISHER_LOCKED, true, true},
                 {DSDN_PUBLISHER_HALTED, false, false},
                 {DSDN_PUBLISHER_NO_AUTHORITY, false, false}};
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(chain_state(&chain), 0);
    const uint8_t *keys[] = {head->authority, head->next_authority, key_bytes(&chain, BOB)};
    (void)unused;
    head->next_authority[0] = 9;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        for (size_t k = 0; k < 3; k++) {
            mock.publisher.state = cases[i].state;
            memcpy(c.seq.key.public_key, keys[k], 32);
            assert_int_equal(serve_takes_bundles(&c.seq), k < 2 ? cases[i].if_named : cases[i].otherwise);
        }
    c.courier = &member;
    c.seq.genesis.event.coordinator = member.key.public_key;
    assert_false(serve_takes_bundles(&c.seq));
    mock.present = mock.members.cnt = 3;
    assert_true(serve_takes_bundles(&c.seq));
    assert_string_equal(reason(), "");
}

static void the_first_batch_needs_all_members(void **unused)
{
    (void)unused;
    c.committee = &member;
    mock.takes_part = true;
    assert_string_equal(reason(), "NO_SEAT");
    mock.members.cnt = 4, mock.members.threshold = 3, mock.present = 3;
    assert_string_equal(reason(), "MEMBERS_AWAY");
    assert_has(health.message, "3 of 4 members are reachable, and the first batch needs 4");
    chain_apply(&chain);
    assert_string_equal(reason(), "");
    mock.present = 2;
    assert_string_equal(reason(), "MEMBERS_AWAY");
    assert_has(health.message, "the next batch needs 3");
    mock.takes_part = false;
    assert_string_equal(reason(), "NO_SEAT");
    mock.publisher.state = DSDN_PUBLISHER_HALTED;
    assert_string_equal(reason(), "HALTED");
}

static void a_host_whose_registration_is_refused_is_not_ready(void **unused)
{
    struct dsdn_state *s = chain_state(&chain);
    (void)unused;
    c.committee = &member;
    mock.takes_part = true;
    mock.present = mock.members.cnt = 4, mock.members.threshold = 3;
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_validator], 1, NULL), 0);
    uint32_t row = dsdn_sys_validator_insert(s, member.key.public_key);
    dsdn_sys_validator_edit_indexed(s, row)->status = DSDN_VALIDATOR_ACTIVE;
    dsdn_state_settle(s);
    chain_set(&chain, "rotation", 1);
    assert_string_equal(reason(), "");
    chain_set(&chain, "gate_pilot", 1);
    assert_string_equal(reason(), "NOT_REGISTERED");
    assert_has(health.message, " admit dsdn1");
    mock.present = 2;
    assert_string_equal(reason(), "MEMBERS_AWAY");
    mock.present = 4, mock.takes_part = false;
    assert_string_equal(reason(), "NOT_REGISTERED");
    mock.takes_part = true;
    chain_list_operator(&chain, member.key.public_key, true);
    assert_string_equal(reason(), "");
}

static void each_figure_of_a_committee_has_its_own_counter(void **unused)
{
    static struct coordinator host = {.committee = &member}, single;
    static const char *const metrics[] = {"members_present 1",       "members_seats 3",
                                          "members_needed 2",        "group_signatures_total 21",
                                          "group_receipts_total 22", "group_failures_total 23",
                                          "member_lies_total 24"};
    static const struct dsdn_members seated = {
        .epoch = 7,
        .threshold = 2,
        .cnt = 3,
        .list = {{.key = {1}, .id = 11}, {.key = {2}, .id = 12}, {.key = {3}, .id = 13}}};
    struct dsdn_text *t;
    (void)unused;
    member.signatures = 21, member.receipts = 22, member.failures = 23, member.lies = 24, member.sign_ms = 25;
    mock.present = 1;
    mock.seat = (struct dsdn_seats_view){.members = &seated, .place = 1, .turn = {.view = 5, .leader = 2}};
    committee_status(&member, t = fresh_text());
    assert_has(t->bytes, "{'epoch':7,'threshold':2,'present':1,'member':12,'view':5,'leader':13,'signatures':"
                         "21,'receipts':22,'failures':23,'sign_ms':25,");
    assert_has(t->bytes, "'address':'','present':true,'signs':false},{'id':12,");
    assert_has(t->bytes, "'present':false,'signs':true}]");
    mock.members = seated;
    mock.members.epoch = 6;
    committee_status(&member, t = fresh_text());
    assert_has(t->bytes, "{'epoch':6,'threshold':2,'present':1,'member':0,'view':5,'leader':0,");
    committee_metrics(&member, t = fresh_text());
    for (size_t i = 0; i < sizeof metrics / sizeof *metrics; i++)
        assert_has(t->bytes, "\ndsdn_%s\n", metrics[i]);

    for (unix_ms = 59999; unix_ms <= 120000; unix_ms += unix_ms == 60000 ? 59999 : 1)
        assert_int_equal(fitness_posts_backlog(&host), unix_ms >= 60000 && unix_ms < 120000);
    mock.seat.members = NULL;
    assert_true(!fitness_posts_backlog(&host) && fitness_posts_backlog(&single));
}

static void see(uint64_t height, uint64_t head)
{
    struct dsdn_da_blob blobs[2] = {{.bytes = NULL}, {.bytes = (const uint8_t *)"x", .len = 1}};
    mock.head.height = head;
    publish_saw(&c.seq, &(struct dsdn_da_height){
                        .height = height, .time_ms = 1000 * height, .blobs = blobs, .blob_cnt = 2});
}

static void a_height_is_new_once_and_has_the_lag_from_before_it(void **unused)
{
    (void)unused;
    c.seq.origin_lag = 20;
    chain_set(&chain, "origin_lag_max", 30);
    see(10, 9); /* the node is behind the cache */
    assert_true(!c.seq.first_head && mock.origin_lag == 20 && mock.heights == 1);
    see(10, 11);
    assert_true(mock.origin_lag == 30 && mock.heights == 1 && mock.blobs == 2);
    see(11, 11);
    see(12, 15);
    assert_true(c.seq.first_head == 11 && mock.heights == 3);
}

static void publishing_is_done_when_nothing_is_left(void **unused)
{
    (void)unused;
    for (int left = 0; left < 5; left++) {
        c.seq.host.has_state = left != 1;
        mock.pool.waiting = left == 2;
        mock.publisher.flight = left == 3;
        mock.publisher.posting = left == 4;
        assert_int_equal(publish_done(&c.seq), !left);
    }
    assert_false(publish_lags(&c.seq));
    c.seq.host.follower.fallback.resuming = true;
    assert_true(publish_lags(&c.seq));
    assert_int_equal(publish_turn(&c.seq, NULL), 0); /* it does not touch the publisher */
}

static void a_member_promises_only_after_an_included_parent(void **unused)
{
    static struct p2p p2p;
    (void)unused;
    chain_apply(&chain);
    mock.batch = (struct dsdn_view){chain.log.batch, chain.log.batch_len};
    for (int i = 0; i < 8; i++)
        mock.locks[i] = (struct dsdn_signed){.bytes = i == 3 ? NULL : chain.log.batch, .len = mock.batch.len};
    mock.publisher.next = 5, mock.publisher.flight = 3;
    c.seq.host.p2p = &p2p;
    publish_promises(&c.seq);
    assert_true(mock.promises == 2 && mock.promiser == &c.seq.key);
    c.committee = &member;
    mock.log.next = 1;
    publish_promises(&c.seq);
    assert_int_equal(mock.promises, 2);
    mock.log.included = 1;
    publish_promises(&c.seq);
    assert_true(mock.promises == 3 && mock.promiser == &member.key);
}

static void a_rival_has_signed_since_the_start_with_this_key(void **unused)
{
    static const struct {
        uint64_t sequence, origin, first_head;
        uint8_t publisher;
        bool locked, seated, rival;
    } cases[] = {{4, 11, 10, 1, false, false, true},  {3, 11, 10, 1, false, false, false},
                 {4, 10, 10, 1, false, false, false}, {4, 11, 0, 1, false, false, false},
                 {4, 11, 10, 2, false, false, false}, {4, 11, 10, 1, true, false, false},
                 {4, 11, 10, 1, false, true, false},  {9, 11, 10, 1, false, false, true}};
    uint8_t batch[DSDN_BATCH_FIXED_LEN] = {0};
    (void)unused;
    mock.floor = 4;
    mock.log.newest.height = 100;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        for (int second = 0; second < 2; second++) {
            struct dsdn_follow_event e = {.kind = DSDN_FOLLOW_EVIDENCE,
                                          .evidence = DSDN_EVIDENCE_EQUIVOCATION,
                                          .bytes = {batch, second ? 0 : sizeof batch},
                                          .second = {batch, second ? sizeof batch : 0}};
            dsdn_header_encode(&(struct dsdn_header){.sequence = cases[i].sequence,
                                                     .origin.height = cases[i].origin,
                                                     .publisher = {cases[i].publisher}},
                               batch);
            dsdn_batch_hash(batch, mock.locks[4].lock.hash);
            mock.locks[4].lock.hash[0] ^= !cases[i].locked;
            c.seq.first_head = cases[i].first_head;
            c.committee = cases[i].seated ? &member : NULL;
            c.seq.rival.trouble.on = false;
            rival_look(&c.seq, &e);
            assert_int_equal(c.seq.rival.trouble.on, cases[i].rival);
        }
    mock.publisher.state = DSDN_PUBLISHER_CATCHING_UP;
    assert_string_equal(reason(), "CATCHING_UP");
    mock.publisher.state = DSDN_PUBLISHER_PUBLISHING;
    for (mock.log.newest.height = 150; mock.log.newest.height <= 151; mock.log.newest.height++) {
        rival_turn(&c.seq);
        assert_string_equal(reason(), mock.log.newest.height == 150 ? "KEY_IN_USE" : "");
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(readiness_follows_the_publisher_and_its_posts),
        TEST(transactions_are_taken_if_somebody_will_publish_them),
        TEST(the_first_batch_needs_all_members),
        TEST(a_host_whose_registration_is_refused_is_not_ready),
        TEST(each_figure_of_a_committee_has_its_own_counter),
        TEST(a_height_is_new_once_and_has_the_lag_from_before_it),
        TEST(publishing_is_done_when_nothing_is_left),
        TEST(a_member_promises_only_after_an_included_parent),
        TEST(a_rival_has_signed_since_the_start_with_this_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
