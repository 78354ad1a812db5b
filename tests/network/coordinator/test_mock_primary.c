/* link: --wrap=dsdn_devnet_server_new --wrap=dsdn_devnet_server_port --wrap=dsdn_devnet_server_run
   --wrap=dsdn_devnet_server_free --wrap=workers_free --wrap=dsdn_devnet_server_wake --wrap=workers_new
   --wrap=workers_add --wrap=clock_ticks --wrap=clock_time */
/* The mock DA layer inside a coordinator: its settings and its lifetime.  No server or thread starts. */
#include "adapters/devnet/server.h"
#include "net/workers.h"
#include "products/network/coordinator/mock.h"
#include "tests/services/stubs.h"

static struct dsdn_devnet_node *node;
static const atomic_int *stop;

STUB(int, dsdn_devnet_server_new,
     (struct dsdn_devnet_node * given_node, const struct dsdn_devnet_server_options *options,
      struct dsdn_devnet_server **server, ERROR),
     node = given_node, stop = options->stop,
     called("%s:%u every %d", options->host, options->port, (int)options->block_every_ms), DSDN_OK)
STUB(uint16_t, dsdn_devnet_server_port, (const struct dsdn_devnet_server *server), 77)
STEP(dsdn_devnet_server_run, struct dsdn_devnet_server *server)
STEP_VOID(dsdn_devnet_server_free, struct dsdn_devnet_server *server)
STEP_VOID(workers_free, struct workers *w)
STUB_VOID(dsdn_devnet_server_wake, (struct dsdn_devnet_server * server), called("wake %d", *stop))
STUB(int, workers_new, (uint32_t cnt, void (*wake)(void *self), void *self, struct workers **workers, ERROR),
     *workers = (void *)&node, DSDN_OK)
STUB_VOID(workers_add, (struct workers * w, enum work_kind kind, struct work_item *item), item->run(item))

static void each_start_adds_a_block_to_the_same_chain(void **unused)
{
    struct path dir = scratch_make();
    struct mock_primary *p;
    uint64_t height, first = 0;
    uint8_t hash[32];
    for (uint64_t i = 0; i < 2; i++) {
        unix_ms = 1800000000123 + 5000 * i;
        assert_int_equal(mock_primary_start(dir.text, &p, NULL), 0);
        assert_calls("127.0.0.1:0 every 1000 dsdn_devnet_server_run");
        assert_string_equal(mock_primary_url(p, &height, hash), "http://127.0.0.1:77");
        if (!i) first = height;
        assert_true(height == first + i && height == node->chain->head && !*stop);
        assert_memory_equal(hash, dsdn_devnet_chain_block(node->chain, height)->hash, 32);
        assert_true(node->skip_auth && node->produce_on_submit);
        assert_true(node->now.seconds == (int64_t)(unix_ms / 1000) && node->now.nanos == 123000000);
        assert_int_equal(node->chain->config.genesis_time.seconds, 1800000000);
        mock_primary_stop(p);
        assert_calls("wake 1 workers_free dsdn_devnet_server_free");
    }
    mock_primary_stop(NULL);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_start_adds_a_block_to_the_same_chain),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
