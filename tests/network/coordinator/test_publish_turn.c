/* link: --wrap=follower_state --wrap=dsdn_da_head --wrap=dsdn_publisher_look
   --wrap=dsdn_publisher_follow --wrap=dsdn_publisher_post --wrap=dsdn_submitter_state
   --wrap=dsdn_submitter_trouble --wrap=dsdn_submitter_free_to_post --wrap=dsdn_submitter_post
   --wrap=dsdn_submitter_run --wrap=committee_word --wrap=outage_saves --wrap=outage_publishes
   --wrap=outage_offer --wrap=outage_post --wrap=backfill_busy --wrap=backfill_post
   --wrap=dsdn_follow_status --wrap=dsdn_publisher_status --wrap=dsdn_publisher_posted
   --wrap=outage_posted --wrap=committee_said --wrap=drills_turn --wrap=clock_ticks --wrap=clock_time
   --wrap=host_awaits_stored_batches */
/* What a turn of publishing posts, and who learns the result of a submission.  Its collaborators are mocks.
 */
#include "tests/support/chain_util.h"

#include "products/network/coordinator/committee_private.h"
#include "tests/services/stubs.h"

enum { UNTOLD = 1, HEIGHT = 70 };

static struct chain chain;
static struct coordinator c;
static struct {
    struct dsdn_submit submit;
    struct dsdn_submitter_trouble trouble;
    bool posting, backfilling, away, awaits_stored;
    struct dsdn_publisher_view view;
    size_t bytes_max;
    uint32_t certified, batches, word_len;
    uint32_t posted, backfilled;
    uint64_t publisher_height, outage_height, word_height;
} mock;

STUB(const struct dsdn_state *, follower_state, (const struct follower *f), chain_state(&chain))
STUB(struct dsdn_da_head, dsdn_da_head, (const struct dsdn_da *da), (struct dsdn_da_head){.height = 0})
STUB(struct dsdn_publisher_view, dsdn_publisher_look,
     (struct dsdn_follow * f, uint64_t head, uint64_t ms, bool certified),
     (struct dsdn_publisher_view){.certified = certified})
STUB(int, dsdn_publisher_follow,
     (struct dsdn_publisher * p, struct dsdn_follow *f, struct dsdn_publisher_once *once,
      struct dsdn_publisher_view view, ERROR),
     mock.view = view, DSDN_OK)
STUB(uint32_t, dsdn_publisher_post,
     (struct dsdn_publisher * p, const struct dsdn_publisher_view *view, struct dsdn_view *blobs,
      uint32_t cap, size_t bytes),
     mock.bytes_max = bytes, mock.batches < cap ? mock.batches : cap)
STUB(const struct dsdn_submit *, dsdn_submitter_state, (const struct dsdn_submitter *s), &mock.submit)
STUB(const struct dsdn_submitter_trouble *, dsdn_submitter_trouble, (const struct dsdn_submitter *s),
     &mock.trouble)
STUB(bool, dsdn_submitter_free_to_post, (const struct dsdn_submitter *s), true)
STUB(int, dsdn_submitter_post,
     (struct dsdn_submitter * s, const struct dsdn_view *blobs, uint32_t cnt, ERROR),
     (mock.posted = cnt, DSDN_OK))
STUB(int, dsdn_submitter_run, (struct dsdn_submitter * s, uint64_t head, uint32_t ms, ERROR), DSDN_OK)
STUB(struct dsdn_view, committee_word, (struct committee * m, uint64_t height),
     (struct dsdn_view){.len = mock.word_len})
STUB(bool, outage_saves, (const struct sequencer *self), mock.away)
STUB(bool, outage_publishes, (const struct sequencer *self), !mock.away)
STUB(int, outage_offer, (struct sequencer * self, ERROR), DSDN_OK)
STUB(uint32_t, outage_post, (struct sequencer * self, struct dsdn_view *blobs, ERROR), mock.certified)
STUB(bool, host_awaits_stored_batches, (const struct host *h, uint64_t since_ms), mock.awaits_stored)
STUB(bool, backfill_busy, (const struct backfill *b), mock.backfilling)
STUB(int, backfill_post, (struct sequencer * self, uint32_t taken, ERROR),
     (mock.backfilled = taken, DSDN_OK))

INSTEAD(void, dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *out))
{
    *out = (struct dsdn_follow_status){.newest.height = HEIGHT};
}

INSTEAD(void, dsdn_publisher_status, (const struct dsdn_publisher *p, struct dsdn_publisher_status *out))
{
    *out = (struct dsdn_publisher_status){.posting = mock.posting};
}

INSTEAD(void, dsdn_publisher_posted, (struct dsdn_publisher * p, uint64_t height))
{
    mock.publisher_height = height;
}

INSTEAD(void, outage_posted, (struct sequencer * self, uint64_t height))
{
    mock.outage_height = height;
}

INSTEAD(void, committee_said, (struct committee * m, uint64_t height))
{
    mock.word_height = height;
}

INSTEAD(void, drills_turn, (struct coordinator * self)) {}

static void turn(void)
{
    mock.posted = mock.backfilled = 0;
    mock.publisher_height = mock.outage_height = mock.word_height = UNTOLD;
    c.seq.lines = noted_lines();
    c.seq.hooks = coordinator_hooks;
    chain_open(&chain, NULL);
    assert_int_equal(publish_turn(&c.seq, NULL), DSDN_OK);
    chain_close(&chain);
}

static void the_result_goes_to_whoever_posted(void **unused)
{
    mock.submit.height = HEIGHT;
    for (int poster = 0; poster < 3; poster++)
        for (int failed = 0; failed < 2; failed++) {
            uint64_t height = failed ? 0 : HEIGHT;
            mock.submit.phase = failed ? DSDN_SUBMIT_FAILED : DSDN_SUBMIT_DONE;
            mock.posting = poster == 0;
            c.seq.outage.rules.posting = poster == 1;
            turn();
            assert_int_equal(mock.publisher_height, poster == 0 ? height : UNTOLD);
            assert_int_equal(mock.outage_height, poster == 1 ? height : UNTOLD);
        }
}

static void certified_batches_go_first_and_a_ceremony_message_has_room(void **unused)
{
    static const struct {
        uint32_t certified, batches, word_len;
        bool backfilling, away, says;
        uint32_t posted, backfilled;
    } cases[] = {
        {.batches = 2, .posted = 2},
        {.word_len = 9, .says = true, .posted = 1},
        {.batches = DSDN_SUBMIT_BLOBS_MAX, .word_len = 9, .says = true, .posted = DSDN_SUBMIT_BLOBS_MAX},
        {.certified = 3, .batches = 2, .word_len = 9, .posted = 3, .backfilled = 3},
        {.certified = 3, .batches = 2, .backfilling = true, .posted = 2},
        {.batches = 2, .word_len = 9, .away = true}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        mock.certified = cases[i].certified, mock.batches = cases[i].batches,
        mock.word_len = cases[i].word_len;
        mock.backfilling = cases[i].backfilling, mock.away = cases[i].away;
        turn();
        assert_int_equal(mock.posted, cases[i].posted);
        assert_int_equal(mock.backfilled, cases[i].backfilled);
        assert_int_equal(mock.word_height, cases[i].says ? HEIGHT : UNTOLD);
    }
}

static void after_a_restart_nothing_is_published_before_the_first_head_is_read(void **unused)
{
    c.seq.first_head = 10;
    for (c.seq.saw_height = 9; c.seq.saw_height <= 10; c.seq.saw_height++) {
        mock.away = c.seq.saw_height == 9;
        turn();
        assert_true(mock.view.head_height == (c.seq.saw_height < 10 ? UINT64_MAX : 0) &&
                    mock.view.saves == mock.away);
    }
    assert_int_equal(mock.bytes_max, DSDN_SUBMIT_BYTES_MAX - 4096);
    mock.awaits_stored = true;
    turn();
    assert_int_equal(mock.view.head_height, UINT64_MAX);
    mock.awaits_stored = false;
    c.seq.first_head = 0;
    turn();
    assert_int_equal(mock.view.head_height, UINT64_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_result_goes_to_whoever_posted),
        cmocka_unit_test(certified_batches_go_first_and_a_ceremony_message_has_room),
        cmocka_unit_test(after_a_restart_nothing_is_published_before_the_first_head_is_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
