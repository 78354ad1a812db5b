/* link: --wrap=clock_ticks --wrap=clock_time --wrap=follower_state --wrap=dsdn_follow_store
   --wrap=dsdn_store_read --wrap=dsdn_header_decode --wrap=dsdn_client_new --wrap=dsdn_carry_next
   --wrap=dsdn_exchange_step --wrap=dsdn_rent_lease --wrap=dsdn_rent_needed --wrap=dsdn_rent_cost
   --wrap=dsdn_follow_status --wrap=dsdn_store_info --wrap=loop_watch --wrap=loop_watch_end
   --wrap=dsdn_carry_release --wrap=dsdn_exchange_take --wrap=dsdn_carry_new --wrap=remote_take
   --wrap=follower_address */
/* A remote that runs on a daemon's host (products/storage/remote/bucket_remote.h). */
#include "tests/support/chain_util.h"

#include "roles/rent/queries.h"
#include "products/storage/remote/bucket_remote_private.h"
#include "services/host/host.h"
#include "tests/services/stubs.h"

static struct chain chain;
static struct host h;
static struct remote *r;
static struct dsdn_lease_now lease;
static uint64_t settled, durable, inputs, last_read, client_seed;
static const struct dsdn_sign_key *client_key;

STUB(const struct dsdn_state *, follower_state, (const struct follower *f), chain_state(&chain))
STUB(struct dsdn_store *, dsdn_follow_store, (struct dsdn_follow * f), NULL)
STUB_VOID(dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *out),
          out->settled = settled)
STUB_VOID(dsdn_store_info, (const struct dsdn_store *s, struct dsdn_store_info *out),
          out->durable_next = durable)
STUB(int, dsdn_store_read,
     (struct dsdn_store * s, uint64_t sequence, struct dsdn_buffer *b, struct dsdn_record *record, ERROR),
     last_read = sequence, *record = (struct dsdn_record){.len = 0}, call_fails("read", why))
STUB(int, dsdn_header_decode, (const uint8_t *bytes, size_t len, struct dsdn_header *header, ERROR),
     header->time_ms = 100 + last_read, call_fails("decode", why))
STUB(struct dsdn_client *, dsdn_client_new, (const struct dsdn_client_options *o), client_key = o->key,
     client_seed = dsdn_load64(o->seed), __real_dsdn_client_new(o))
STEP(loop_watch, struct loop *loop, int fd)
STEP_VOID(loop_watch_end, struct loop *loop)
STUB(bool, dsdn_carry_next, (struct dsdn_carry * c, struct dsdn_carry_in *in),
     *in = (struct dsdn_carry_in){.what = DSDN_CARRY_ANSWER}, inputs &&inputs--)
STUB_VOID(dsdn_carry_release, (struct dsdn_carry * c, struct dsdn_carry_in *in), called("release"))
STUB_VOID(dsdn_exchange_take, (struct dsdn_exchange * x, const struct dsdn_carry_in *in, uint64_t now_ms),
          called("take"))
STUB(uint64_t, dsdn_exchange_step, (struct dsdn_exchange * x, uint64_t now_ms), called("step"), 0)
STUB(bool, dsdn_rent_lease,
     (const struct dsdn_state *s, const uint8_t owner[32], uint64_t time_ms, struct dsdn_lease_now *out),
     *out = lease, lease.left)
STUB(uint64_t, dsdn_rent_needed, (const struct dsdn_rent_view *view, uint64_t bytes, uint64_t seconds), 7)
STUB(uint64_t, dsdn_rent_cost, (const struct dsdn_state *s, uint64_t bytes, uint64_t seconds), bytes / 10)

static int set_up(void **unused)
{
    reset_stubs();
    chain_open(&chain, NULL);
    return remote_open_on_host(&h, &(struct remote_options){.key = NULL}, &r, NULL);
}

static int tear_down(void **unused)
{
    remote_close(r);
    chain_close(&chain);
    return 0;
}

static void only_a_remote_with_a_key_submits(void **unused)
{
    const struct remote_options options = {.key = &chain.keys[BOB], .gas_price = 2, .days = 3};
    assert_true(!r->options.coordinators && dsdn_key_valid(client_key->public_key));
    inputs = 2;
    assert_false(remote_turn(r, 1));
    remote_close(r);
    assert_calls("loop_watch take release take release step loop_watch_end");
    fail_call(1, DSDN_E_IO);
    assert_true(remote_open_on_host(&h, &options, &r, NULL) == DSDN_E_IO && !r);
    remote_applied(r, NULL);
    assert_int_equal(remote_open_on_host(&h, &options, &r, NULL), 0);
    assert_true(r->options.coordinators == &h.post.coordinators && client_key == options.key);
    assert_true(r->payer.gas_price == 2 && r->options.days == 3 && r->options.transfers);
    for (int i = 0; i < 6; i++) {
        h.phase = (enum host_phase)(i / 2), h.has_state = i % 2;
        assert_int_equal(remote_is_live(r), h.phase == HOST_LIVE && h.has_state);
    }
}

/* Batch n has the time 100 + n. */
static void the_settled_time_is_that_of_the_newest_final_batch_on_disk(void **unused)
{
    static const struct {
        uint8_t settled, durable, lent, failing_call, time_ms;
    } cases[] = {{3, 5, 0, 0, 102}, {5, 4, 0, 0, 103}, {0, 5, 0, 0, 0},
                 {3, 5, 1, 0, 0},   {3, 5, 0, 1, 0},   {3, 5, 0, 2, 0}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        settled = cases[i].settled, durable = cases[i].durable, h.follower.lent = cases[i].lent;
        fail_call(cases[i].failing_call, DSDN_E_IO);
        assert_int_equal(remote_calls(r)->settled_ms(r), cases[i].time_ms);
    }
}

/* Any time costs a tenth of the bytes, and a renewal costs 7. */
static void declared_bytes_count_until_the_lease_is_over(void **unused)
{
    static const struct {
        struct dsdn_lease_now lease;
        uint8_t renewal, surplus, paid_bytes;
    } cases[] = {{{.spare = 50, .bytes = 10}, 0, 0, 0},
                 {{.left = 50, .spare = 50, .bytes = 20, .declared = 10}, 7, 48, 20},
                 {{.left = 50, .spare = 50, .declared = 30}, 7, 47, 0},
                 {{.left = 50, .spare = 9}, 0, 9, 0},
                 {{.left = 50, .bytes = 1}, 7, 0, 1},
                 {{.left = 50, .bytes = 20, .over = true}, 0, 0, 0}};
    r->options.key = &chain.keys[BOB];
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct remote_status status;
        uint64_t units;
        lease = cases[i].lease;
        assert_true(!remote_rent_renewal(r, &units, NULL) && units == cases[i].renewal);
        assert_int_equal(remote_rent_surplus(r), cases[i].surplus);
        remote_status(r, &status);
        assert_true(status.paid_bytes == cases[i].paid_bytes &&
                    (remote_dates(r).lease_ms == UINT64_MAX) == !status.paid_bytes);
    }
}

static void rows_are_free_without_tokens_or_under_protocol_1(void **unused)
{
    chain_set(&chain, "row_fee", 5);
    chain_set(&chain, "transfer_fee", 0);
    r->payer.key = &chain.keys[BOB];
    for (uint8_t i = 0; i < 4; i++) {
        uint8_t level = i % 2, version = 1 + i / 2, price = level && version == 2 ? 5 : 0;
        struct remote_cost cost = {0};
        dsdn_sys_head_edit(chain_state(&chain), 0)->feature_level = level;
        dsdn_sys_head_edit(chain_state(&chain), 0)->version = DSDN_PROTOCOL(version, 0, 0);
        remote_cost_object(r, &cost);
        assert_int_equal(cost.fees, price);
        assert_int_equal(payer_transfer_fees(&r->payer, key_bytes(&chain, DAVE), 0), price);
    }
}

STUB(int, dsdn_carry_new, (const struct dsdn_carry_options *options, struct dsdn_carry **carrier, ERROR),
     assert_true(options->refusals && options->dialer == p2p_dialer(h.p2p)),
     __real_dsdn_carry_new(&(struct dsdn_carry_options){.refusals = true}, carrier, why))
STUB(bool, remote_take, (struct remote * remote, const struct dsdn_client_out *out), called("result"), true)
STUB(bool, follower_address, (const struct follower *f, const uint8_t node[32], char *out, size_t cap),
     f == &h.follower && *node == 1)

static void transfers_have_fresh_secrets_and_the_routes_of_the_host(void **unused)
{
    static struct p2p p2p = {.dialer = (void *)&h};
    const struct dsdn_sign_key key = *client_key;
    const uint64_t seed = client_seed;
    remote_close(r);
    h.p2p = &p2p;
    assert_int_equal(remote_open_on_host(&h, &(struct remote_options){.key = NULL}, &r, NULL), 0);
    assert_true(client_seed != seed && !dsdn_equal32(client_key->public_key, key.public_key) &&
                r->exchange.pin);
    for (uint8_t node[32] = {0}; *node < 2; ++*node)
        assert_int_equal(r->exchange.address(r, node, NULL, 0), *node);
    r->exchange.take(r->exchange.self, NULL);
    assert_has(calls, "result");
}

static void the_block_time_is_the_average_since_the_genesis(void **unused)
{
    static const uint64_t cases[][3] = {{14, 25000, 6000}, {10, 25000, 0}, {14, 999, 0}};
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(chain_state(&chain), 0);
    h.follower.genesis.event.da_start = 10, h.follower.genesis.event.genesis_time = 1000;
    for (size_t i = 0; i < COUNT(cases); i++) {
        head->origin_height = cases[i][0], head->origin_time = cases[i][1];
        assert_int_equal(payer_rent_view(&h.follower, key_bytes(&chain, BOB)).block_ms, cases[i][2]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_a_remote_with_a_key_submits),
        TEST(the_settled_time_is_that_of_the_newest_final_batch_on_disk),
        TEST(declared_bytes_count_until_the_lease_is_over),
        TEST(rows_are_free_without_tokens_or_under_protocol_1),
        TEST(transfers_have_fresh_secrets_and_the_routes_of_the_host),
        TEST(the_block_time_is_the_average_since_the_genesis),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
