/* The pool's ordered set against an array, under random insertions and removals. */
#include "sinks/publish/pool_tree.h"
#include "tests/support/random.h"
#include "tests/support/scratch.h"

enum { NODES = 50 };

static bool before(const struct pool_node *a, const struct pool_node *b)
{
    return a < b;
}

/* The order of priorities is what keeps the tree shallow. */
static size_t count_heap(const struct pool_node *node, uint64_t most)
{
    if (!node) return 0;
    assert_true(node->priority <= most);
    return 1 + count_heap(node->child[0], node->priority) + count_heap(node->child[1], node->priority);
}

static void order_and_balance_hold(void **unused)
{
    struct pool_node nodes[NODES], *root = NULL;
    bool in[NODES] = {false};
    uint64_t seed = 1;
    (void)unused;
    for (int step = 0; step < 2000; step++) {
        size_t i = (test_random(&seed) >> 32) % NODES, cnt = 0;
        if (!in[i]) nodes[i].priority = test_random(&seed) >> 58; /* some are equal */
        (in[i] ? pool_tree_remove : pool_tree_insert)(&root, &nodes[i], before);
        in[i] = !in[i];
        const struct pool_node *next = NULL;
        for (size_t k = NODES; k-- > 0; cnt += in[k]) {
            assert_ptr_equal(pool_tree_after(root, &nodes[k], before), next);
            if (in[k]) next = &nodes[k];
        }
        assert_ptr_equal(pool_tree_after(root, NULL, before), next);
        assert_int_equal(count_heap(root, UINT64_MAX), cnt);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(order_and_balance_hold)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
