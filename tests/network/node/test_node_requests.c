/* link: --wrap=clock_ticks --wrap=clock_time --wrap=follower_state --wrap=follower_address --wrap=pin_of
   --wrap=node_view --wrap=host_listen_rpc --wrap=loop_watch_end --wrap=workers_add
   --wrap=dsdn_carry_next --wrap=dsdn_carry_room --wrap=dsdn_carry_release --wrap=dsdn_carry_reply
   --wrap=dsdn_carry_free --wrap=dsdn_serve_new --wrap=dsdn_serve_take --wrap=dsdn_serve_run
   --wrap=dsdn_serve_done --wrap=dsdn_serve_free --wrap=dsdn_door_new --wrap=dsdn_door_enter
   --wrap=dsdn_door_leave --wrap=dsdn_door_free --wrap=dsdn_holdback_judge --wrap=dsdn_client_new
   --wrap=dsdn_client_fetch --wrap=dsdn_client_stop --wrap=dsdn_client_free --wrap=dsdn_exchange_take
   --wrap=dsdn_exchange_step --wrap=compute_open --wrap=compute_close --wrap=compute_step
   --wrap=compute_begin --wrap=compute_cease --wrap=compute_take --wrap=compute_dir --wrap=dsdn_node_next
   --wrap=dsdn_node_leaf --wrap=dsdn_node_decoded --wrap=dsdn_node_fetched --wrap=dsdn_node_work
   --wrap=dsdn_node_done --wrap=dsdn_node_stored --wrap=dsdn_node_full --wrap=dsdn_node_drops */
/* How a node passes requests, responses and jobs between its sockets, its workers and its decisions. */
#include "tests/services/stubs.h"

#include "roles/protocol.h"
#include "products/network/node/private.h"
#include "tests/support/placement_world.h"

static struct node_service node;
static const struct node_options options = {.listen = "node.test:1"};
static const uint8_t chunk[32] = {7};
static struct {
    struct dsdn_door_options door;
    struct dsdn_carry_in in;
    struct dsdn_node_out out;
    struct dsdn_fetch fetch;
    struct work_item *item;
    const struct dsdn_state *state;
    uint8_t seeds[2][32], room[1];
    bool has_out, has_room, waits, for_workload;
} t;

static void *keep_seed(int which, const uint8_t *genesis, const struct dsdn_sign_key *key,
                       const uint8_t *seed)
{
    assert_true(genesis == node.host.follower.genesis.hash && key == &node.key);
    memcpy(t.seeds[which], seed, 32);
    return &t;
}

static void note_at(const char *call, uint64_t now_ms)
{
    assert_int_equal(now_ms, ticks_ms);
    called("%s", call);
}

STUB(const struct dsdn_state *, follower_state, (const struct follower *f), t.state)
STUB(bool, follower_address, (const struct follower *f, const uint8_t id[32], char *out, size_t cap),
     cap == *id)
STUB(struct pin, pin_of, (const struct dsdn_state *s, const uint8_t id[32]),
     (struct pin){.fingerprint = {*id}})
STUB(struct dsdn_node_view, node_view, (const struct node_service *p),
     (struct dsdn_node_view){.now_ms = ticks_ms})
STUB(int, host_listen_rpc,
     (struct host * h, const struct dsdn_sign_key *key, const char *address, struct dsdn_carry_options o,
      struct dsdn_carry **carrier, uint16_t *port, ERROR),
     called("%s", address), *carrier = (void *)&t, call_fails("listen", why))
STEP_VOID(loop_watch_end, struct loop *loop)
STUB_VOID(workers_add, (struct workers * w, enum work_kind kind, struct work_item *item),
          called(kind == WORK_USER   ? "user"
                 : kind == WORK_HEAL ? "heal"
                                     : "scrub"),
          t.item = item)

STUB(bool, dsdn_carry_next, (struct dsdn_carry * c, struct dsdn_carry_in *in), *in = t.in,
     t.in.message = NULL, in->message != NULL)
STUB(uint8_t *, dsdn_carry_room, (struct dsdn_carry * c, uint32_t slot),
     t.has_room &&slot == t.in.slot ? t.room : NULL)
STUB_VOID(dsdn_carry_release, (struct dsdn_carry * c, struct dsdn_carry_in *in),
          if (in->message) called("release"))
STUB_VOID(dsdn_carry_reply, (struct dsdn_carry * c, uint32_t slot, uint32_t len),
          called("reply %u %u", slot, len))
STEP_VOID(dsdn_carry_free, struct dsdn_carry *c)

STUB(struct dsdn_serve *, dsdn_serve_new, (const struct dsdn_serve_options *o),
     keep_seed(0, o->genesis, o->key, o->seed))
STUB(bool, dsdn_serve_take,
     (struct dsdn_serve * s, const uint8_t *frame, size_t len, uint64_t from, uint64_t now_ms,
      struct dsdn_job *job),
     note_at("take", now_ms), called("%zu from %u", len, (unsigned)from), job->peer.id[0] = 6, t.waits)
STUB(uint32_t, dsdn_serve_run,
     (const struct dsdn_serve *s, const struct dsdn_job *job, uint64_t now_ms, uint8_t *out),
     note_at("run", now_ms), out == t.room ? 9 : 0)
STUB_VOID(dsdn_serve_done, (struct dsdn_serve * s, const struct dsdn_job *job), called("done"))
STEP_VOID(dsdn_serve_free, struct dsdn_serve *s)
STUB(struct drops *, dsdn_node_drops, (struct dsdn_node * n), NULL)
STUB(struct dsdn_door *, dsdn_door_new, (const struct dsdn_door_options *o), t.door = *o, (void *)&t)
STUB_VOID(dsdn_door_enter,
          (struct dsdn_door * g, const struct dsdn_state *s, const uint8_t peer[32],
           const struct dsdn_ask *ask, struct dsdn_door_visit *v),
          called("enter %u", *peer))
STUB_VOID(dsdn_door_leave, (struct dsdn_door * g, const struct dsdn_door_visit *v), called("leave"))
STEP_VOID(dsdn_door_free, struct dsdn_door *g)
STUB_VOID(dsdn_holdback_judge,
          (struct dsdn_holdback * h, const struct dsdn_state *s, const uint8_t id[32],
           const struct dsdn_door_visit *v, uint64_t now_ms, struct dsdn_job *job),
          assert_ptr_equal(id, node.key.public_key), note_at("holdback", now_ms))

STUB(struct dsdn_client *, dsdn_client_new, (const struct dsdn_client_options *o),
     keep_seed(1, o->genesis, o->key, o->seed))
STUB(int, dsdn_client_fetch,
     (struct dsdn_client * c, const struct dsdn_fetch *fetch, uint64_t now_ms, dsdn_transfer_id *id, ERROR),
     t.fetch = *fetch, note_at("fetch", now_ms), called("%u", *fetch->nodes), DSDN_OK)
STEP_VOID(dsdn_client_stop, struct dsdn_client *c, dsdn_transfer_id id)
STEP_VOID(dsdn_client_free, struct dsdn_client *c)
STUB_VOID(dsdn_exchange_take, (struct dsdn_exchange * x, const struct dsdn_carry_in *in, uint64_t now_ms),
          note_at("response", now_ms),
          x->take(x->self, &(struct dsdn_client_out){.what = DSDN_CLIENT_LEAF, .user = t.fetch.user}))
STUB(uint64_t, dsdn_exchange_step, (struct dsdn_exchange * x, uint64_t now_ms), note_at("exchange", now_ms),
     0)

STEP(compute_open, struct node_service *p)
STEP_VOID(compute_close, struct node_service *p)
STEP_VOID(compute_step, struct node_service *p)
STEP_VOID(compute_begin, struct node_service *p, const struct dsdn_node_out *out)
STUB_VOID(compute_cease, (struct node_service * p, const uint8_t workload[32]), called("cease %u", *workload))
STUB(bool, compute_take, (struct node_service * p, const struct dsdn_client_out *out), t.for_workload)
STUB(const char *, compute_dir, (const struct node_service *p), "work")

STUB(bool, dsdn_node_next, (struct dsdn_node * n, const struct dsdn_node_view *v, struct dsdn_node_out *out),
     *out = t.out, t.has_out ? (t.has_out = false, true) : false)
STUB(struct dsdn_node_job *, dsdn_node_leaf,
     (struct dsdn_node * n, const uint8_t key[32], uint32_t leaf, const uint8_t *bytes, uint32_t len),
     (void *)&t)
STUB(struct dsdn_node_job *, dsdn_node_decoded,
     (struct dsdn_node * n, const uint8_t key[32], int code, const struct dsdn_error *why, uint64_t now_ms),
     note_at("decoded", now_ms), (void *)&t)
STUB_VOID(dsdn_node_fetched,
          (struct dsdn_node * n, const uint8_t key[32], int code, const struct dsdn_error *why,
           uint64_t now_ms),
          note_at(why->message, now_ms))
STEP_VOID(dsdn_node_work, struct dsdn_chunks *store, struct dsdn_node_job *job)
STUB_VOID(dsdn_node_done, (struct dsdn_node * n, struct dsdn_node_job *job, uint64_t now_ms),
          note_at("done", now_ms))
STUB_VOID(dsdn_node_stored, (struct dsdn_node * n, const uint8_t key[32]), called("stored %u", *key))
STUB_VOID(dsdn_node_full, (struct dsdn_node * n, const uint8_t key[32], const char *why, uint64_t now_ms),
          note_at(why, now_ms), called("%u", *key))

static int set_up(void **unused)
{
    reset_stubs();
    memset(&t, 0, sizeof t);
    memset(&node, 0, sizeof node);
    node.options = &options, node.host.lines = *noted_lines(), node.host.has_state = true;
    assert_int_equal(node_transfer_open(&node, NULL), 0);
    assert_calls("compute_open node.test:1");
    return 0;
}

static int tear_down(void **unused)
{
    *calls = 0;
    node_transfer_close(&node);
    assert_calls(
        "loop_watch_end dsdn_carry_free compute_close dsdn_client_free dsdn_serve_free dsdn_door_free");
    return 0;
}

/* The calls with which each turn ends. */
#define TURN " compute_step exchange"

static void finish_job(void)
{
    struct work_item *item = t.item;
    t.item = NULL;
    if (item) item->run(item), item->done(item);
}

static void receive(enum dsdn_carry_what what)
{
    t.in = (struct dsdn_carry_in){.what = what, .slot = 3, .from = 4, .bytes = {chunk, 5}, .message = &t};
    assert_int_equal(node_transfer_step(&node, NULL), 0);
    finish_job();
}

static void decide(enum dsdn_node_what what)
{
    t.out.what = what, t.has_out = true;
    assert_int_equal(node_transfer_step(&node, NULL), 0);
    finish_job();
}

static void each_start_has_two_new_seeds(void **unused)
{
    uint8_t before[2][32];
    assert_ptr_equal(node.exchange.carrier, &t);
    assert_memory_not_equal(t.seeds[0], t.seeds[1], 32);
    memcpy(before, t.seeds, sizeof before);
    for (unsigned call = 1; call <= 2; call++) {
        fail_call(call, DSDN_E_IO);
        assert_int_equal(node_transfer_open(&node, NULL), DSDN_E_IO);
    }
    for (int i = 0; i < 2; i++) assert_memory_not_equal(t.seeds[i], before[i], 32);
}

static void other_nodes_are_reached_with_their_address_and_pin(void **unused)
{
    const struct dsdn_exchange *x = &node.exchange;
    assert_true(x->address(x->self, chunk, NULL, 7) && !x->address(x->self, chunk, NULL, 8));
    assert_int_equal(x->pin(x->self, chunk).fingerprint[0], 7);
}

static void every_request_is_released_and_replied_to(void **unused)
{
    const struct request *r = &node.requests[3];
    t.has_room = t.waits = true;
    receive(DSDN_CARRY_REQUEST);
    assert_calls("take 5 from 4 enter 6 holdback user" TURN " run leave done release reply 3 9");
    assert_true(r->job.store == &r->results.store && r->results.chunks == &r->visit.store);
    assert_string_equal(r->results.dir, "work");
    t.has_room = false;
    receive(DSDN_CARRY_REQUEST);
    assert_calls("take 5 from 4 done release reply 3 0" TURN);
    t.has_room = true, t.waits = false;
    receive(DSDN_CARRY_REQUEST);
    assert_calls("take 5 from 4 run done release reply 3 9" TURN);
}

static void uploads_reach_the_decisions(void **unused)
{
    t.door.stored(t.door.self, chunk);
    t.door.full(t.door.self, chunk, "no space for");
    assert_calls("stored 7 no space for 7");
}

static void an_outdated_network_gets_only_the_uploads_that_it_has_assigned(void **unused)
{
    struct dsdn_state s;
    world_begin(&s, 1);
    room(&s, dsdn_sys_TABLE_head);
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(&s, dsdn_sys_head_insert(&s, "\0"));
    t.state = &s;
    for (int i = 0; i < 8; i++) {
        const bool is_outdated = i & 1, given = i & 2;
        struct request r = {.program = &node, .job.ask.kind = i & 4 ? DSDN_ASK_OFFER : DSDN_ASK_PUT, .visit.entry.given = given};
        head->version = is_outdated ? DSDN_PROTOCOL(6, 0, 0) : DSDN_PROTOCOL_NEWEST;
        node_request_serve(&r, WORK_USER);
        assert_int_equal(r.visit.refusal, is_outdated && !given ? DSDN_E_AUTHORITY : DSDN_OK);
    }
    dsdn_state_free(&s);
}

static void a_response_is_kept_until_its_leaf_is_written(void **unused)
{
    t.out = (struct dsdn_node_out){
        .chunk = chunk, .leaf_root = t.seeds[0], .sources = {{8}}, .stripe = (void *)&t};
    receive(DSDN_CARRY_ANSWER);
    assert_calls("response release" TURN);
    decide(DSDN_NODE_FETCH);
    assert_calls("fetch 8" TURN);
    assert_true(t.fetch.chunk == chunk && t.fetch.leaf_root == t.seeds[0] && t.fetch.stripe == t.out.stripe);
    receive(DSDN_CARRY_ANSWER);
    assert_calls("response heal" TURN " dsdn_node_work done release");
    t.for_workload = true;
    receive(DSDN_CARRY_ANSWER);
    assert_calls("response release" TURN);
}

static void a_fetch_that_has_ended_is_not_stopped(void **unused)
{
    static const struct dsdn_error timeout = {.message = "timeout"};
    t.out.chunk = chunk;
    for (int decoded = 0; decoded <= 1; decoded++) {
        decide(DSDN_NODE_FETCH);
        *calls = 0;
        node.exchange.take(&node, &(struct dsdn_client_out){.what = DSDN_CLIENT_DONE,
                                                            .user = t.fetch.user,
                                                            .decoded = decoded,
                                                            .code = decoded ? DSDN_OK : DSDN_E_IO,
                                                            .error = &timeout});
        decide(DSDN_NODE_STOP);
        assert_calls(decoded ? "decoded heal" TURN " dsdn_node_work done" : "timeout" TURN);
    }
}

static void jobs_and_runs_are_started_and_ended(void **unused)
{
    t.out.workload = chunk;
    decide(DSDN_NODE_WORK);
    assert_calls("heal" TURN " dsdn_node_work done");
    decide(DSDN_NODE_COMPUTE);
    decide(DSDN_NODE_REPLAY);
    decide(DSDN_NODE_CEASE);
    assert_calls("compute_begin" TURN " compute_begin" TURN " cease 7" TURN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_start_has_two_new_seeds),
        TEST(other_nodes_are_reached_with_their_address_and_pin),
        TEST(every_request_is_released_and_replied_to),
        TEST(uploads_reach_the_decisions),
        TEST(an_outdated_network_gets_only_the_uploads_that_it_has_assigned),
        TEST(a_response_is_kept_until_its_leaf_is_written),
        TEST(a_fetch_that_has_ended_is_not_stopped),
        TEST(jobs_and_runs_are_started_and_ended),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
