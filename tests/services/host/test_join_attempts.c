/* link: --wrap=clock_ticks --wrap=clock_time --wrap=workers_new --wrap=swarm_count
   --wrap=discovery_expects_links --wrap=p2p_turn --wrap=dsdn_follow_store --wrap=dsdn_follow_engine
   --wrap=dsdn_engine_catalogue --wrap=join_need_of --wrap=join_fetch --wrap=join_ask_peers
   --wrap=workers_add --wrap=workers_done --wrap=dsdn_store_info --wrap=join_need_validators
   --wrap=dsdn_follow_switch_restored */
/* When a follower asks its peers for a checkpoint, and when it stops asking.  Jobs run at once. */
#include "tests/services/stubs.h"

#include "adapters/p2p/discovery.h"
#include "adapters/tickets/ticket.h"
#include "net/workers.h"
#include "roles/dsdn.h"
#include "services/host/join.h"
#include "services/host/p2p/p2p.h"

static struct p2p p2p;
static struct join j;
static struct {
    struct path dir;
    struct coordinators coordinators;
    struct dsdn_store_info log;
    struct join_round round;
    struct join_found found;
    const struct dsdn_catalogue *catalogue;
    uint32_t peers;
    bool expects_links;
    uint32_t signers_needed;
    uint64_t pinned;
} t;

STUB(int, workers_new, (uint32_t cnt, void (*wake)(void *), void *self, struct workers **w, ERROR), DSDN_OK)
STUB_VOID(workers_add, (struct workers * w, enum work_kind kind, struct work_item *item), item->run(item),
          item->done(item))
STUB_VOID(workers_done, (struct workers * w), (void)w)
STUB(uint32_t, swarm_count, (const struct swarm *s), t.peers)
STUB(bool, discovery_expects_links, (const struct discovery *d), t.expects_links)
STUB(bool, p2p_turn, (struct p2p * p, uint32_t ms), called("wait %u", ms), false)
STUB(struct dsdn_store *, dsdn_follow_store, (struct dsdn_follow * f), NULL)
STUB(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f), NULL)
STUB(const struct dsdn_catalogue *, dsdn_engine_catalogue, (const struct dsdn_engine *e), t.catalogue)
STUB_VOID(dsdn_store_info, (const struct dsdn_store *s, struct dsdn_store_info *info), *info = t.log)
STUB(int, join_need_of, (struct dsdn_follow * f, struct join_need *need, ERROR),
     need->log_end = t.log.next_sequence, DSDN_OK)
STEP(join_need_validators, struct join_need *need, const uint8_t (*keys)[32], uint32_t cnt)
STEP(dsdn_follow_switch_restored, struct dsdn_follow *f, const char *path, const uint8_t root[32],
     struct dsdn_engine *e)
STUB(int, join_fetch,
     (const struct offer_source *source, const struct join_need *need, const char *path,
      struct join_found *found, ERROR),
     dsdn_fail(why, DSDN_E_INCOMPLETE, "none"))

INSTEAD(int, join_ask_peers,
        (struct join_round * round, const struct join_need *need, const char *path, struct join_found *found,
         ERROR))
{
    called("ask %u", round->patience.rounds);
    t.round.run = round->run;
    *round = t.round;
    *found = t.found;
    t.pinned = need->pinned.sequence;
    if (need->signers.cnt < t.signers_needed) return dsdn_fail(why, DSDN_E_UNVERIFIED, "too few");
    return found->checkpoint ? DSDN_OK : dsdn_fail(why, DSDN_E_INCOMPLETE, "no peer has one");
}

static int set_up(void **unused)
{
    reset_stubs();
    memset(&t, 0, sizeof t);
    t.dir = scratch_make(), t.catalogue = &dsdn_catalogue, t.peers = 1;
    j = (struct join){.dir = t.dir.text, .p2p = &p2p};
    return 0;
}

static int tear_down(void **unused)
{
    scratch_remove(&t.dir);
    return 0;
}

static bool moves_after(uint64_t ms, const char *expected)
{
    bool moved;
    ticks_ms += ms;
    do assert_int_equal(join_turn(&j, NULL, &moved, NULL), 0);
    while (j.job);
    assert_calls(expected);
    return moved;
}

static const char *explanation(void)
{
    static struct dsdn_error why;
    join_explain(&j, &why);
    return why.message;
}

static void only_an_empty_log_of_our_catalogue_waits(void **unused)
{
    for (int i = 0; i < 3; i++) {
        t.log.next_sequence = i == 0;
        t.catalogue = i == 1 ? NULL : &dsdn_catalogue;
        join_begin(&j, NULL, false);
        assert_int_equal(join_wait(&j, 500), i == 2 ? 0 : 500);
    }
    assert_calls("wait 20");
}

static void silent_peers_are_awaited_for_20_seconds(void **unused)
{
    t.peers = 0;
    join_begin(&j, NULL, false);
    assert_false(moves_after(99000, ""));
    assert_string_equal(explanation(), "the log is empty; no peer is connected");
    t.peers = 1, t.expects_links = true;
    assert_false(moves_after(0, "ask 0") || j.doubted || moves_after(999, ""));
    assert_string_equal(explanation(), "the log is empty; asking peers for a checkpoint");
    t.round.at_once = true;
    assert_false(moves_after(19000, "ask 0"));
    assert_true(moves_after(1, "ask 0") && !j.starting);
}

static void without_peers_the_command_for_a_new_header_is_named(void **unused)
{
    struct dsdn_error why = {.code = DSDN_E_UNVERIFIED};
    t.peers = 0;
    assert_true(join_failed(&j, DSDN_DA_BAD_HEADER, &why));
    assert_non_null(strstr(explanation(), "`dsdn-replay doctor celestia:URL --genesis FILE`"));
}

static void with_its_own_node_it_waits_for_3_seconds(void **unused)
{
    t.expects_links = t.round.answered = true;
    for (uint32_t peers = 0; peers < 2; peers++) {
        join_begin(&j, NULL, true);
        t.peers = peers;
        assert_false(moves_after(2999, peers ? "ask 0" : ""));
        assert_true(moves_after(1, "ask 0"));
    }
}

static void further_links_are_awaited_for_3_seconds(void **unused)
{
    t.expects_links = t.round.answered = true;
    join_begin(&j, NULL, false);
    assert_false(moves_after(0, "ask 0") || moves_after(2999, ""));
    assert_true(moves_after(1, "ask 0"));
}

static void an_unfinished_download_has_limited_attempts(void **unused)
{
    t.expects_links = true;
    for (uint32_t i = 0; i < 2; i++) {
        t.round = (struct join_round){
            .answered = true, .unfinished = true, .patience = {.rounds = 15, .time_doublings = 6}};
        join_begin(&j, NULL, false);
        assert_false(moves_after(0, "ask 0") || j.doubted);
        t.round.patience.rounds += i, t.round.patience.time_doublings += !i;
        assert_true(moves_after(1000, "ask 15"));
    }
}

static void a_running_follower_asks_peers_and_then_coordinators(void **unused)
{
    struct dsdn_error why = {.message = "pruned"};
    t.peers = 0, t.log.next_sequence = 1, j.start.validator_cnt = 1;
    assert_true(join_failed(&j, DSDN_DA_PRUNED, &why));
    moves_after(0, "");
    j.coordinators = &t.coordinators;
    moves_after(0, "");
    t.coordinators = (struct coordinators){.cnt = 2, .urls = {"http://a.test", "http://b.test"}};
    moves_after(0, "ask 0");
    assert_has(explanation(), "pruned; coordinator http://a.test");
    t.round.unfinished = true;
    for (int i = 0; i < 2; i++) assert_false(moves_after(1000, "ask 0") || j.refusal.code);
    j.p2p = NULL, j.coordinators = NULL;
    assert_false(join_failed(&j, DSDN_DA_PRUNED, &why));
}

static void on_switching(void *self, const char *notice)
{
    assert_has(notice, "declared by the ticket");
}

static void the_partial_file_is_removed_before_the_switch(void **unused)
{
    bool moved;
    t.found = (struct join_found){.checkpoint = true, .pinned = true};
    j.start.validator_cnt = 1;
    join_begin(&j, NULL, false);
    assert_false(mkdir(sub(&t.dir, JOIN_PARTIAL).text, 0700) || join_turn(&j, NULL, &moved, NULL));
    assert_true(join_turn(&j, NULL, &moved, NULL) && !moved && !rmdir(sub(&t.dir, JOIN_PARTIAL).text));
    assert_calls("join_need_validators ask 0");
    j.switching = on_switching;
    assert_true(moves_after(1000, "join_need_validators ask 0 dsdn_follow_switch_restored"));
}

static void a_ticket_counts_as_far_as_it_is_ahead_of_the_log(void **unused)
{
    const struct ticket_signers signers = {.batches = 21, .cnt = 2, .list = {{{1}, 1}, {{2}, 1}}};
    struct dsdn_error why = DSDN_ERROR_INIT;
    j.start = (struct join_start){.pinned = {20, {1}}, .signers = &signers};
    t.found = (struct join_found){.checkpoint = true, .declared.sequence = 30};
    t.signers_needed = 2;
    t.log.next_sequence = 21;
    assert_true(join_failed(&j, DSDN_DA_PRUNED, &why));
    assert_false(moves_after(0, "ask 0") || t.pinned);
    assert_has(explanation(), "a new ticket");
    t.log.next_sequence = 20;
    assert_true(moves_after(1000, "ask 0 ask 0 dsdn_follow_switch_restored") && t.pinned == 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_an_empty_log_of_our_catalogue_waits),
        TEST(a_ticket_counts_as_far_as_it_is_ahead_of_the_log),
        TEST(silent_peers_are_awaited_for_20_seconds),
        TEST(without_peers_the_command_for_a_new_header_is_named),
        TEST(with_its_own_node_it_waits_for_3_seconds),
        TEST(further_links_are_awaited_for_3_seconds),
        TEST(an_unfinished_download_has_limited_attempts),
        TEST(a_running_follower_asks_peers_and_then_coordinators),
        TEST(the_partial_file_is_removed_before_the_switch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
