/* link: --wrap=follower_state --wrap=agent_turn --wrap=client_notice --wrap=client_probe_nodes
 --wrap=dsdn_client_push --wrap=dsdn_upload_make --wrap=dsdn_client_fetch --wrap=clock_ticks
 --wrap=dsdn_client_stop */
/* Which refusals of a spare copy an upload accepts without a warning (products/storage/client/files/spare.h).  The network is a
 * mock. */
#include "tests/support/rent_util.h"

#include "products/storage/client/files/probe.h"
#include "products/storage/client/files/spare.h"
#include "tests/support/fail_call.h"
#include "tests/support/newest.h"
#include "tests/support/scratch.h"

static struct chain chain;
static struct file file;
static struct dsdn agent;
static struct kept_census kept;
static void *pusher;
static int response; /* of every node */
static uint32_t pushes, warnings;
static uint64_t ticks;
static char last_asked[17], passed_over[512];
static struct circumstances {
    bool unreachable, known, changed; /* the nodes; the file was stored before; the local file differs */
    bool holder_lies;
    bool one_refuses, cancelled;
    uint8_t more_nodes; /* in the census */
} given;

INSTEAD(uint64_t, clock_ticks, (void))
{
    return ticks;
}

INSTEAD(int, dsdn_client_fetch,
        (struct dsdn_client * c, const struct dsdn_fetch *fetch, uint64_t now_ms, dsdn_transfer_id *id,
         ERROR))
{
    (void)c, (void)now_ms, (void)why;
    assert_true(given.changed && fetch->node_cnt == 1);
    *id = 1;
    pusher = fetch->user;
    agent.out(agent.self, &(struct dsdn_client_out){.what = DSDN_CLIENT_LEAF,
                                                    .user = pusher,
                                                    .offset = 1,
                                                    .bytes = {file.block + 1, !given.holder_lies}});
    return DSDN_OK;
}

const struct dsdn_state *__wrap_follower_state(const struct follower *f);
int __wrap_agent_turn(struct dsdn *a, uint32_t wait_ms, struct dsdn_error *why);
void __wrap_client_notice(const struct dsdn_options *options, int level, const char *format, ...);
int __wrap_client_probe_nodes(const struct dsdn *a, struct probe *probes, uint32_t cnt, uint32_t timeout_ms, struct dsdn_error *why);
int __wrap_dsdn_client_push(struct dsdn_client *client, const struct dsdn_push *push, uint64_t now_ms, dsdn_transfer_id *id,
                            struct dsdn_error *why);
bool __wrap_dsdn_upload_make(struct dsdn_upload *upload, const struct dsdn_file_chunk *chunk, uint8_t *bytes);

const struct dsdn_state *__wrap_follower_state(const struct follower *f)
{
    (void)f;
    return chain_state(&chain);
}

int __wrap_agent_turn(struct dsdn *a, uint32_t wait_ms, struct dsdn_error *why)
{
    (void)why;
    ticks += wait_ms;
    if (given.one_refuses && pushes > 1) response = DSDN_OK;
    a->out(a->self, &(struct dsdn_client_out){.what = DSDN_CLIENT_DONE, .user = pusher, .code = response});
    a->out(a->self,
           &(struct dsdn_client_out){.what = DSDN_CLIENT_DONE, .code = DSDN_E_IO}); /* of the upload */
    return given.cancelled ? DSDN_E_INTERRUPTED : DSDN_OK;
}

void __wrap_client_notice(const struct dsdn_options *options, int level, const char *format, ...)
{
    va_list args;
    (void)options;
    va_start(args, format);
    if (strstr(format, "no spare copy: %s"))
        (void)snprintf(passed_over, sizeof passed_over, "%s", va_arg(args, const char *));
    va_end(args);
    warnings += level == DSDN_NOTICE_WARNING && strstr(format, "Keep the original");
}

int __wrap_client_probe_nodes(const struct dsdn *a, struct probe *probes, uint32_t cnt, uint32_t timeout_ms, struct dsdn_error *why)
{
    (void)a, (void)timeout_ms, (void)why;
    for (uint32_t i = 0; i < cnt; i++)
        probes[i].result = given.unreachable ? PROBE_UNREACHABLE : PROBE_REACHABLE;
    return DSDN_OK;
}

int __wrap_dsdn_client_push(struct dsdn_client *client, const struct dsdn_push *push, uint64_t now_ms, dsdn_transfer_id *id,
                            struct dsdn_error *why)
{
    (void)client, (void)now_ms, (void)why;
    *id = ++pushes;
    assert_true(push->others && push->offer.index == DSDN_OFFER_SPARE && push->offer.size == FILE_SIZE);
    assert_true(dsdn_equal32(push->chunk, file.key) && dsdn_equal32(push->offer.object, file.id));
    assert_memory_equal(push->offer.hashes, file.hash, 32);
    assert_memory_equal(push->bytes, file.block, FILE_SIZE);
    dsdn_hex_encode(push->node, 8, last_asked);
    pusher = push->user;
    return DSDN_OK;
}

bool __wrap_dsdn_upload_make(struct dsdn_upload *upload, const struct dsdn_file_chunk *chunk, uint8_t *bytes)
{
    (void)upload;
    memcpy(bytes, file.block, chunk->size);
    if (given.changed) bytes[1]++;
    return true;
}

/* Adds a node that is nearer to the chunk than every node of the census. */
static void admit_late_node(uint8_t number)
{
    struct dsdn_state *s = chain_state(&chain);
    uint64_t place = dsdn_placement_place(file.key), nearest = UINT64_MAX;
    for (uint32_t i = 0; i < kept.census.cnt; i++) {
        uint64_t distance = dsdn_ring_distance(place, dsdn_node_at(s, dsdn_node_find(s, kept.census.nodes[i].id)));
        if (distance < nearest) nearest = distance;
    }
    uint32_t row = chain_node(&chain, (uint8_t[32]){1, number}, 1, 0, DSDN_NODE_ACTIVE);
    struct dsdn_row_node *node = dsdn_node_edit_indexed(s, row);
    for (uint32_t attempt = 0; dsdn_ring_distance(place, node) >= nearest; attempt++)
        dsdn_tagged("salt", (uint32_t[]){number, attempt}, 8, node->salt);
    node->registered_ms = 0; /* the sequencer dates it before the declaration */
    dsdn_node_ring(s, row);
    dsdn_state_settle(s);
}

/* After the census, `late` nodes join, and one of them gets the only replica.  Returns the number of warnings. */
static uint32_t upload(uint8_t late, int nodes_say)
{
    struct dsdn_placement plan;
    rent_open(&chain, (struct chain_options){.version = NEWEST_MAJOR, .parameters = {{"row_fee", 0}, {"storage_price", 0}}});
    struct dsdn_state *s = chain_state(&chain);
    for (uint8_t i = 0; i < given.more_nodes; i++) {
        dsdn_node_ring(s, chain_node(&chain, (uint8_t[32]){2, i}, 1, 0, DSDN_NODE_ACTIVE));
        dsdn_state_settle(s);
    }
    assert_true(dsdn_census_take(&kept.census, s));
    file_make(&file, BOB, 1);
    gives(OK, file_declare(&chain, &file, 1));
    for (uint8_t i = 0; i < late; i++) admit_late_node(i);
    assert_int_equal(dsdn_placement_plan(s, chain.time_ms, file.row, 1, &plan), 1);
    uint8_t holder[32];
    memcpy(holder, dsdn_node_at(s, plan.node[0])->id, 32);
    struct dsdn_ev_replica_assigned assigned = {file.key, holder, {(const uint8_t *)"zone", 4}, chain.time_ms + 1000};
    struct dsdn_ev_replica_added added = {
        .chunk = file.key, .node = holder, .leaf_root = file.hash, .proof_path = {file.hash, 1, 32}, .block = {file.block, FILE_SIZE}};
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_replica_assigned, &assigned));
    gives(OK, chain_made_event(&chain, holder, dsdn_EVENT_replica_added, &added));

    agent.key = key_of(BOB);
    response = nodes_say;
    pushes = warnings = 0;
    assert_int_equal(client_spare_copies(&agent, file.id, NULL, &kept, given.known, NULL),
                     given.cancelled ? DSDN_E_INTERRUPTED : DSDN_OK);
    free(kept.census.nodes);
    chain_close(&chain);
    return warnings;
}

static void a_full_node_is_excused(void **unused)
{
    (void)unused;
    assert_int_equal(upload(1, DSDN_E_NO_SPACE), 0);
    assert_int_equal(pushes, NODES);
}

static void a_small_network_excuses_no_other_refusal(void **unused)
{
    (void)unused;
    assert_int_equal(upload(1, DSDN_E_IO), 1);
    assert_true(strlen(passed_over) == 18 * NODES - 2 && strstr(passed_over, last_asked));
    assert_int_equal(pushes, NODES);
}

/* Three late nodes beside the holder are all the candidates that the log shows. */
static void a_node_that_late_nodes_pushed_out_is_not_excused(void **unused)
{
    (void)unused;
    assert_int_equal(upload(4, DSDN_E_NO_SPACE), 1);
    assert_int_equal(pushes, NODES);
    assert_int_equal(upload(4, DSDN_OK), 0);
    assert_int_equal(pushes, 1);
}

static void the_census_is_kept_as_long_as_a_chunk_is_exposed(void **unused)
{
    static const struct {
        struct circumstances given;
        bool fresh;
        int response;
        uint32_t pushes, warnings;
    } cases[] = {
        {{.changed = true}, false, DSDN_OK, 1, 0},
        {{.changed = true, .holder_lies = true}, false, DSDN_OK, 0, 1},
        {{.changed = true}, false, DSDN_E_IO, 0, 1},
        {{.one_refuses = true, .more_nodes = 7 - NODES}, false, DSDN_E_IO, 2, 1},
        {{.one_refuses = true, .more_nodes = 8 - NODES}, false, DSDN_E_IO, 2, 0},
        {{.unreachable = true}, false, DSDN_OK, 0, 0},
        {{.known = true}, true, DSDN_OK, 0, 0},
        {{.known = true}, false, DSDN_OK, 1, 0},
        {{.known = false}, true, DSDN_E_AUTHORITY, 4 * NODES, 1}, /* each node gets 5 s to catch up */
    };
    const struct path dir = scratch_make();
    (void)unused;
    (void)snprintf(kept.path, sizeof kept.path, "%s", sub(&dir, "census").text);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        given = cases[i].given;
        kept.fresh = cases[i].fresh;
        spew_private(kept.path, "x");
        assert_int_equal(upload(1, cases[i].response), cases[i].warnings);
        assert_int_equal(pushes, cases[i].pushes);
        assert_int_equal(access(kept.path, F_OK) == 0, cases[i].warnings);
    }
    rent_open(&chain, (struct chain_options){.version = NEWEST_MAJOR});
    for (uint8_t run = 0; run < 3; run++) { /* resumes from the damaged file, starts anew, resumes */
        kept.fresh = false;
        assert_int_equal(client_census_open(&agent, &kept, run != 1, NULL), run ? DSDN_OK : DSDN_E_TRUNCATED);
        assert_true(kept.fresh == (run == 1) && kept.census.cnt == (run ? NODES : 0));
        free(kept.census.nodes);
    }
    chain_close(&chain);
    scratch_remove(&dir);
}

static unsigned stopped_cnt;

INSTEAD(void, dsdn_client_stop, (struct dsdn_client * c, dsdn_transfer_id id))
{
    (void)c;
    stopped_cnt += id == 1;
}

static void a_cancellation_stops_the_transfer(void **unused)
{
    (void)unused;
    for (unsigned fetches = 0; fetches < 2; fetches++) {
        given = (struct circumstances){.cancelled = true, .changed = fetches};
        assert_int_equal(upload(1, DSDN_OK), 0);
        assert_true(stopped_cnt == 1 + fetches && pushes == !fetches);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_node_is_excused),
        cmocka_unit_test(a_small_network_excuses_no_other_refusal),
        cmocka_unit_test(a_node_that_late_nodes_pushed_out_is_not_excused),
        cmocka_unit_test(the_census_is_kept_as_long_as_a_chunk_is_exposed),
        cmocka_unit_test(a_cancellation_stops_the_transfer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
