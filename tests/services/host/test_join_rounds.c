/* link: --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_checkpoint_claimed_sequence
   --wrap=offer_check_space --wrap=join_fetch */
/* What a round of asking peers concludes from each failure.  Two peers list the checkpoints 20 and 10. */
#include "tests/services/stubs.h"

#include "services/host/join_peers.h"
#include "statemachine/checkpoint.h"

static struct dsdn_error error;
static struct {
    struct path dir, partial;
    struct join_round round;
    struct join_need need;
    uint64_t claimed, bytes;
    int verdict, task_error;
    int calls, lying_call; /* counted from 1 */
    bool forged, cancels, declarations, downloads;
} t;

STUB(uint64_t, dsdn_checkpoint_claimed_sequence, (const struct dsdn_io *io, const char *path), t.claimed)
STUB(int, offer_check_space, (int fd, uint64_t bytes, ERROR), DSDN_OK)

INSTEAD(int, join_fetch,
        (const struct offer_source *source, const struct join_need *need, const char *path,
         struct join_found *found, ERROR))
{
    static struct offer offer;
    assert_int_equal(source->requests->read(source, &offer, why), 0);
    called("%d", (int)offer.checkpoints->declared.sequence);
    if (t.declarations) (void)source->requests->declarations(source, 0, NULL, why);
    if (t.downloads) (void)source->requests->download(source, offer.checkpoints, path, why);
    bool lies = ++t.calls == t.lying_call;
    found->forged = t.forged || lies;
    return lies ? DSDN_E_SIGNATURE : t.verdict;
}

static bool run(void *self, struct checkpoint_task *task)
{
    for (uint8_t i = 0; task->kind == KIND_CHECKPOINTS && i < 2; i++)
        task->survey->sources[task->survey->cnt++] = (struct checkpoint_source){
            .key = {i},
            .outbound = true,
            .answered = true,
            .list = {.items = {{.sequence = 20, .bytes = t.bytes}, {.sequence = 10, .root = {i}}}, .cnt = 2}};
    if (task->kind == KIND_CHECKPOINTS) return true;
    if (task->kind == KIND_MANIFEST) called("manifest %u", task->timeout_ms);
    if (task->kind == KIND_DECLARATIONS) ticks_ms += task->timeout_ms + 1;
    task->error.code = t.task_error;
    return !t.cancels;
}

static int set_up(void **unused)
{
    reset_stubs();
    memset(&t, 0, sizeof t);
    t.dir = scratch_make(), t.partial = sub(&t.dir, "partial");
    t.round = (struct join_round){.run = run, .partial = t.partial.text};
    t.verdict = t.task_error = DSDN_E_IO;
    return 0;
}

static int tear_down(void **unused)
{
    scratch_remove(&t.dir);
    return 0;
}

/* Returns whether the partial file is kept. */
static bool ask(const char *expected)
{
    struct join_found found;
    spew(t.partial.text, (const uint8_t *)"x", 1);
    assert_int_equal(join_ask_peers(&t.round, &t.need, sub(&t.dir, "file").text, &found, &error), t.verdict);
    assert_calls(expected);
    return access(t.partial.text, F_OK) == 0;
}

static void a_refused_older_download_is_abandoned(void **unused)
{
    static const struct {
        int claimed, verdict;
        bool forged, abandoned, answered;
    } cases[] = {{11, DSDN_E_CHAIN, false, true, false},     {11, DSDN_E_IO, false, false, false},
                 {11, DSDN_E_AGAIN, false, false, false},    {11, DSDN_E_NOT_FOUND, false, false, false},
                 {11, DSDN_E_SIGNATURE, true, false, false}, {12, DSDN_E_CHAIN, false, false, true}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        t.claimed = (uint64_t)cases[i].claimed, t.verdict = cases[i].verdict, t.forged = cases[i].forged;
        assert_int_equal(ask(t.claimed == 11 ? "10 10" : "20 20"), !cases[i].abandoned);
        assert_true(t.round.unfinished == cases[i].abandoned && t.round.answered == cases[i].answered);
        assert_has(error.message, "peer 0%d", t.forged);
    }
}

static void a_cancellation_keeps_the_download_and_a_full_disk_does_not(void **unused)
{
    t.claimed = 11, t.verdict = DSDN_E_INTERRUPTED, t.cancels = t.declarations = t.downloads = true;
    assert_true(ask("10") && !t.round.unfinished);
    t.claimed = 0, t.verdict = t.task_error = DSDN_E_NO_SPACE, t.cancels = false;
    assert_false(ask("20 manifest 0 20 manifest 0") || t.round.unfinished);
}

static void a_liar_does_not_hide_a_full_disk(void **unused)
{
    t.verdict = DSDN_E_NO_SPACE;
    for (t.lying_call = 1; t.lying_call <= 2; t.lying_call++, t.calls = 0) ask("20 20");
}

static void a_pinned_checkpoint_has_four_rounds_alone(void **unused)
{
    t.need.pinned = (struct dsdn_declared){.sequence = 10, .root = {1}};
    t.declarations = true, t.task_error = DSDN_E_AGAIN;
    for (int i = 0; i < 4; i++) ask("20");
    ask("20 20");
}

static void the_limits_double_up_to_three_hours_and_a_tebibyte(void **unused)
{
    t.bytes = JOIN_FIRST_BYTES, t.downloads = true;
    ask("20 manifest 20000 20 manifest 20000");
    t.bytes = UINT64_MAX;
    for (int slow = 0; slow < 2; slow++) {
        t.declarations = slow, t.task_error = DSDN_E_AGAIN, t.round.patience.size_doublings = 0;
        for (int i = 0; i < 16; i++) assert_true(ask("20 20") && t.round.at_once == (!slow && i < 4));
        assert_int_equal(t.round.patience.size_doublings, 14);
        assert_int_equal(t.round.patience.time_doublings, slow ? 9 : 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_refused_older_download_is_abandoned),
        TEST(a_cancellation_keeps_the_download_and_a_full_disk_does_not),
        TEST(a_liar_does_not_hide_a_full_disk),
        TEST(a_pinned_checkpoint_has_four_rounds_alone),
        TEST(the_limits_double_up_to_three_hours_and_a_tebibyte),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
