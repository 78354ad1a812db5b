/* link: --wrap=clock_ticks --wrap=clock_time --wrap=follower_state --wrap=dsdn_follow_status
   --wrap=submission_start --wrap=submission_poll --wrap=submission_end */
/* Tails over a remote: nodes from a real ledger, and real frames and sessions. */
#include "tests/storage/remote/volume_rig.h"

#include "tests/support/fake_tails.h"

static struct fake_tails *disks;
static struct tail_writer *writer;
static struct dsdn_serve_options servers[HOSTS];
static uint32_t gap_cnt;
static const uint8_t secret[32];

static void ignore(struct tail_request *) {}

static void take_tail(struct test_node *n, struct dsdn_job *job, uint8_t *reply)
{
    struct tail_store *store = disks->nodes[n - hosts].store;
    struct tail_request r = {.has_lease = true,
                             .bytes = job->ask.bytes,
                             .room = reply + DSDN_FRAME_HEAD + DSDN_TAIL_ANSWER_BYTES,
                             .done = ignore};
    assert_int_equal(servers[n - hosts].features, DSDN_FEATURE_TAILS);
    assert_true(tail_ask_decode(job->ask.tail, job->ask.bytes.len, &r.ask));
    memcpy(r.owner, job->peer.id, 32);
    tail_store_take(store, &r, ticks_ms);
    for (struct tail_job *work; (work = tail_store_next(store)); tail_job_done(work, ticks_ms))
        tail_job_run(work);
    tail_answer_encode(&r.answer, job->tail.answer);
    job->tail.len = r.len;
    job->tail.is_answered = true;
    gap_cnt += r.answer.result == TAIL_GAP;
}

static void restart_node(int i, uint32_t features)
{
    const int person = hosts[i].person;
    const uint8_t seed[32] = {(uint8_t)i, (uint8_t)(ticks_ms / TICK_MS)};
    servers[i] = (struct dsdn_serve_options){
        .genesis = follower.genesis.hash, .key = &chain.keys[person], .seed = seed, .features = features};
    dsdn_serve_free(hosts[i].serve);
    hosts[i].serve = dsdn_serve_new(&servers[i]);
    hosts[i].take_tail = take_tail;
}

static struct tail_status run(int tick_cnt)
{
    struct tail_status status;
    for (int i = 0; i < tick_cnt; i++) {
        tail_writer_step(writer, ticks_ms);
        tick();
    }
    tail_writer_step(writer, ticks_ms);
    tail_writer_status(writer, &status);
    return status;
}

static int begin(void **unused)
{
    (void)set_up(unused);
    open_nodes();
    disks = fake_tails_new(HOSTS);
    gap_cnt = 0;
    for (int i = 0; i < HOSTS; i++) restart_node(i, 0);
    writer =
        tail_writer_open(&(struct tail_writer_options){.network = remote_calls(remote)->tails, .id = {1}});
    return 0;
}

static int finish(void **)
{
    tail_writer_close(writer);
    fake_tails_free(disks);
    close_nodes();
    return 0;
}

static void old_nodes_are_passed_over_at_once_until_they_are_upgraded(void **)
{
    const struct tail_status status = run(1);
    assert_int_equal(status.health, TAIL_STALLED);
    assert_non_null(strstr(status.trouble.message, "its release does not support tails"));
    for (int i = 0; i < HOSTS; i++) restart_node(i, i < 3 ? DSDN_FEATURE_TAILS : 0);
    assert_int_equal(run(600).health, TAIL_WHOLE);
}

static void a_large_record_travels_in_order_and_past_restarts(void **)
{
    static uint8_t bytes[(5 << 20) + 3] = {1, [5 << 20] = 2};
    struct dsdn_view record;
    uint64_t end;
    for (int i = 0; i < HOSTS; i++) restart_node(i, DSDN_FEATURE_TAILS);
    assert_int_equal(run(2).health, TAIL_WHOLE);
    const struct tail_place *place = tail_writer_place(writer);
    assert_true(tail_append(writer, (struct dsdn_view){}, (struct dsdn_view){bytes, sizeof bytes}, &end));
    assert_true(run(2).health == TAIL_WHOLE && tail_synced(writer) == end && !gap_cnt);

    uint64_t kept = 0;
    for (int i = 0; i < HOSTS; i++) {
        kept += tail_store_counts(disks->nodes[i].store).tails;
        restart_node(i, DSDN_FEATURE_TAILS);
    }
    assert_int_equal(kept, TAIL_NODES);
    node_with(place->nodes[0])->dead = true;
    assert_true(tail_append(writer, (struct dsdn_view){}, (struct dsdn_view){bytes, 1}, &end));
    assert_true(run(30).health == TAIL_DEGRADED && tail_synced(writer) == end);

    struct tail_reader *reader = tail_reader_open(remote_calls(remote)->tails, secret, place);
    while (tail_read(reader, ticks_ms, &record, NULL) == DSDN_E_AGAIN) tick();
    assert_true(record.len == sizeof bytes && memcmp(record.bytes, bytes, sizeof bytes) == 0);
    tail_reader_close(reader);
    assert_int_equal(run(150).health, TAIL_FENCED);
}

static void candidates_are_spread_over_operators_and_need_the_newest_state(void **)
{
    const struct tail_network *network = remote_calls(remote)->tails;
    struct dsdn_state *s = chain_state(&chain);
    struct tail_candidates c;
    for (int i = 0; i < HOSTS; i++)
        memset(dsdn_node_edit(s, dsdn_node_find(s, key_bytes(&chain, hosts[i].person)))->operator, i == 0,
               32);
    dsdn_state_settle(s);
    for (uint64_t seed = 0; seed < 20; seed++) {
        network->candidates(network->self, seed, &c);
        assert_true(c.cnt == HOSTS && c.has_several_operators &&
                    c.nodes[0].operator[0] != c.nodes[1].operator[0]);
    }
    live = false;
    network->candidates(network->self, 0, &c);
    assert_int_equal(c.cnt, 0);
}

#define TAIL_TEST(name) cmocka_unit_test_setup_teardown(name, begin, finish)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TAIL_TEST(old_nodes_are_passed_over_at_once_until_they_are_upgraded),
        TAIL_TEST(a_large_record_travels_in_order_and_past_restarts),
        TAIL_TEST(candidates_are_spread_over_operators_and_need_the_newest_state)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
