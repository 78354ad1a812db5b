/* link: --wrap=dsdn_follow_status --wrap=follower_behind */
/* Which checkpoints a process offers to its peers. */
#include "tests/support/scratch.h"

#include "services/host/follower.h"
#include "services/host/p2p/snapshots.h"
#include "tests/support/peer_net.h"

static uint64_t first_batch;
static bool is_behind;

__typeof__(dsdn_follow_status) __wrap_dsdn_follow_status;
__typeof__(follower_behind) __wrap_follower_behind;

void __wrap_dsdn_follow_status(const struct dsdn_follow *follow, struct dsdn_follow_status *status)
{
    (void)follow;
    *status = (struct dsdn_follow_status){.first = first_batch};
}

bool __wrap_follower_behind(const struct follower *f)
{
    (void)f;
    return is_behind;
}

static void complete_checkpoints_are_listed_newest_first(void **state)
{
    struct checkpoints k = {.cnt = 3, .has_batch = true, .batch = {[DSDN_BATCH_FIXED_LEN - 1] = 7}};
    struct checkpoint_list list = {.cnt = 1};
    (void)state;
    for (uint32_t i = 0; i < 3; i++)
        k.kept[i] = (struct kept_checkpoint){.complete = i != 1,
                                             .offered = {.declared = {.sequence = 10 + i, .root = {[31] = 5}},
                                                         .bytes = 20,
                                                         .height = 30,
                                                         .time_ms = 40}};
    snapshots_list(&k, &list);
    const struct listed_checkpoint *c = list.items;
    assert_true(list.cnt == 2 && c[0].sequence == 12 && c[1].sequence == 10);
    assert_true(c->bytes == 20 && c->height == 30 && c->time_ms == 40 && c->root[31] == 5 && list.has_batch);
    assert_memory_equal(list.batch, k.batch, sizeof k.batch);
}

static void reads_stay_within_the_file_of_a_kept_checkpoint(void **state)
{
    static const struct {
        uint64_t sequence, offset, size;
        const char *bytes;
    } cases[] = {{1, 0, 5, "abc"}, {1, 2, 5, "cde"},       {1, 4, 5, "e"},
                 {1, 5, 5, ""},    {1, UINT64_MAX, 5, ""}, {2, 0, 0, ""}};
    struct path dir = scratch_make();
    struct checkpoints k = {.data = dir.text, .cnt = 1, .kept = {{.offered.declared.sequence = 1}}};
    char path[CHECKPOINTS_PATH_CAP];
    (void)state;
    assert_int_equal(mkdir(sub(&dir, "checkpoints").text, 0700), 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char bytes[8] = "";
        checkpoints_path(&k, cases[i].sequence, "checkpoint", path);
        spew(path, (const uint8_t *)"abcde", 5);
        assert_int_equal(snapshots_read(&k, cases[i].sequence, false, cases[i].offset, (uint8_t *)bytes, 3),
                         cases[i].size);
        assert_string_equal(bytes, cases[i].bytes);
    }
    assert_int_equal(snapshots_read(&k, 1, true, 0, NULL, 0), 0);
    scratch_remove(&dir);
}

static void an_empty_list_needs_the_whole_log(void **state)
{
    static const struct {
        const char *data;
        uint32_t cnt, first;
        bool behind, lists;
    } cases[] = {{"d", 0, 0, false, true},
                 {"d", 0, 1, false, false},
                 {"d", 0, 0, true, false},
                 {"d", 1, 1, true, true},
                 {NULL, 0, 0, false, false}};
    static struct checkpoints k;
    static struct follower follower = {.options.kept = &k};
    struct peer_net *net = peer_net_new(1);
    struct checkpoint_list list;
    (void)state;
    assert_int_equal(dsdn_sign_self_test(NULL), 0);
    struct p2p p = {.swarm = peer_net_add(net, "12.0.0.1", NULL)->swarm};
    assert_int_equal(snapshots_part.open(&p, NULL), 0);
    assert_false(p.checkpoints->list(&p, &list));
    assert_int_equal(p.checkpoints->read(&p, 1, false, 0, NULL, 0), 0);
    p.follower = &follower;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        k = (struct checkpoints){.data = cases[i].data, .cnt = cases[i].cnt, .kept = {{.complete = true}}};
        first_batch = cases[i].first;
        is_behind = cases[i].behind;
        assert_int_equal(p.checkpoints->list(&p, &list), cases[i].lists);
    }
    snapshots_part.close(&p);
    peer_net_free(net);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(complete_checkpoints_are_listed_newest_first),
                                       cmocka_unit_test(reads_stay_within_the_file_of_a_kept_checkpoint),
                                       cmocka_unit_test(an_empty_list_needs_the_whole_log)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
