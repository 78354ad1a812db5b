/* link: --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_router_open_fallback --wrap=dsdn_router_read
   --wrap=dsdn_router_may_repair --wrap=dsdn_router_is_busy --wrap=dsdn_fallback_is_own
   --wrap=dsdn_fallback_is_up --wrap=dsdn_fallback_lacks --wrap=dsdn_fallback_batch
   --wrap=dsdn_follow_store --wrap=dsdn_follow_engine --wrap=dsdn_follow_signers --wrap=dsdn_store_sync
   --wrap=dsdn_store_read --wrap=dsdn_shelf_any --wrap=dsdn_batch_decode --wrap=dsdn_certified_decode
   --wrap=dsdn_admit_batch --wrap=dsdn_genuine_batch --wrap=dsdn_genuine_certificate
   --wrap=dsdn_follow_blob --wrap=dsdn_router_activate --wrap=dsdn_router_repair
   --wrap=dsdn_fallback_blame --wrap=dsdn_follow_status --wrap=dsdn_store_info --wrap=dsdn_shelf_blob
   --wrap=dsdn_shelf_put */
/* What a follower does with the batches of fallback layers and peers.  It has applied batches 0 to 5, of
 * which 0 and 1 are final and 2 is on Celestia. */
#include "tests/support/chain_util.h"

#include "services/host/fallback.h"
#include "sinks/fallback/admit.h"
#include "sinks/publish/genuine.h"
#include "tests/services/stubs.h"

static struct chain chain;
static struct fallback f;
static struct dsdn_da layer = {.kind = DSDN_DA_QUORUM};
static struct dsdn_router router = {.layers[DSDN_DA_QUORUM] = &layer};
static const uint8_t genesis[32] = {1}, ours[DSDN_BATCH_FIXED_LEN], theirs[DSDN_BATCH_FIXED_LEN] = {1};
static struct {
    struct dsdn_fallback_log callbacks;
    struct dsdn_follow_status log;
    struct dsdn_store_info store;
    struct dsdn_signer_set set;
    struct dsdn_batch batch;
    enum dsdn_verdict verdict;
    uint64_t certified; /* a bit for each batch */
    uint64_t lacks, apply_ms;
    bool own;
} t;

STUB(int, dsdn_router_open_fallback,
     (struct dsdn_router * r, const char *names, const struct dsdn_fallback_log *log, ERROR),
     t.callbacks = *log, DSDN_OK)
STUB_VOID(dsdn_router_activate, (struct dsdn_router * r, bool active, bool share), (void)r)
STUB(int, dsdn_router_read,
     (struct dsdn_router * r, enum dsdn_da_kind kind, uint64_t sequence, dsdn_router_take *take, void *self,
      ERROR),
     DSDN_OK)
STUB(bool, dsdn_router_may_repair, (const struct dsdn_router *r, enum dsdn_da_kind kind), true)
STUB(bool, dsdn_router_is_busy, (const struct dsdn_router *r, enum dsdn_da_kind kind), false)
STEP(dsdn_router_repair, struct dsdn_router *r, enum dsdn_da_kind kind, struct dsdn_view batch)
STUB(bool, dsdn_fallback_is_own, (const struct dsdn_da *da), t.own)
STUB(bool, dsdn_fallback_is_up, (const struct dsdn_da *da, const uint8_t key[32]), *key)
STUB(uint64_t, dsdn_fallback_lacks, (const struct dsdn_da *da, uint64_t from), t.lacks)
STUB(struct dsdn_view, dsdn_fallback_batch, (const struct dsdn_da_height *h),
     (struct dsdn_view){theirs, sizeof theirs})
STUB_VOID(dsdn_fallback_blame, (struct dsdn_da * da, const char *why), called("blame"),
          assert_string_equal(why, dsdn_verdict_text(t.verdict)))
STUB(struct dsdn_store *, dsdn_follow_store, (struct dsdn_follow * follow), NULL)
STUB(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * follow), chain.log.engine)
STUB_VOID(dsdn_follow_status, (const struct dsdn_follow *follow, struct dsdn_follow_status *out),
          *out = t.log)
STUB(bool, dsdn_follow_signers,
     (struct dsdn_follow * follow, enum dsdn_signer_set_kind kind, uint32_t *id, struct dsdn_signer_set *set),
     *set = t.set, set->kind = kind, !call_fails("signers", NULL))
STUB_VOID(dsdn_store_info, (const struct dsdn_store *s, struct dsdn_store_info *out), *out = t.store)
STUB(int, dsdn_store_sync, (struct dsdn_store * s, ERROR), call_fails("sync", why))
STUB(int, dsdn_store_read,
     (struct dsdn_store * s, uint64_t sequence, struct dsdn_buffer *b, struct dsdn_record *r, ERROR),
     *r = (struct dsdn_record){.batch = ours}, call_fails("read", why))
STUB(bool, dsdn_shelf_any, (const struct dsdn_shelf *s, uint64_t sequence), t.certified >> sequence & 1)
STEP(dsdn_shelf_blob, const struct dsdn_shelf *s, struct dsdn_store *store, uint64_t sequence,
     struct dsdn_buffer *out)
STEP(dsdn_shelf_put, struct dsdn_shelf *s, uint64_t sequence, const uint8_t hash[32],
     struct dsdn_view certificate)
STUB(int, dsdn_batch_decode, (const uint8_t *bytes, size_t len, struct dsdn_batch *b, ERROR), *b = t.batch,
     call_fails("decode", why))
STUB(int, dsdn_certified_decode,
     (const uint8_t *bytes, size_t len, struct dsdn_certificate *c, struct dsdn_batch *b, ERROR),
     *b = t.batch, *c = (struct dsdn_certificate){.len = 0}, DSDN_OK)
STUB(int, dsdn_admit_batch, (const struct dsdn_engine *e, const struct dsdn_batch *b, ERROR),
     call_fails("admit", why))
STUB(int, dsdn_genuine_batch, (const struct dsdn_batch *b, ERROR), DSDN_OK)
STUB(bool, dsdn_genuine_certificate,
     (struct dsdn_follow * follow, const struct dsdn_certificate *c, const struct dsdn_batch *b), true)

INSTEAD(int, dsdn_follow_blob,
        (struct dsdn_follow * follow, const struct dsdn_place *place, const uint8_t *bytes, size_t len,
         enum dsdn_verdict *verdict, ERROR))
{
    if (verdict) *verdict = t.verdict;
    ticks_ms += t.apply_ms;
    t.log.next += t.apply_ms != 0;
    return DSDN_OK;
}

static int set_up(void **unused)
{
    reset_stubs();
    memset(&t, 0, sizeof t);
    chain_open(&chain, NULL);
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(chain_state(&chain), 0);
    head->sequence = 6;
    memcpy(head->batch_hash, (uint8_t[32]){5}, 32);
    t.log = (struct dsdn_follow_status){.settled = 2, .included = 3, .next = 6};
    t.store = (struct dsdn_store_info){.first_sequence = 1, .next_sequence = 6, .durable_next = 6};
    t.certified = UINT64_MAX;
    return fallback_open(&f, &router, "", genesis, NULL, (void *)&t, NULL);
}

static int tear_down(void **unused)
{
    chain_close(&chain);
    return 0;
}

static void deliver(uint64_t sequence, bool certified)
{
    const struct dsdn_da_height h = {
        .height = sequence + 1, .blobs = &(struct dsdn_da_blob){.len = 0}, .proof = {ours, certified}};
    f.next = 6, f.away = true;
    assert_int_equal(t.callbacks.other(&f, DSDN_DA_QUORUM, &h, NULL), 0);
}

static void resuming_yields_and_ends_at_a_batch_without_its_certificate(void **unused)
{
    t.store.next_sequence = 20, t.apply_ms = 250;
    assert_true(!fallback_resume(&f, NULL) && f.resuming && t.log.next == 9);
    fail_named("dsdn_shelf_blob", DSDN_E_NOT_FOUND);
    assert_true(!fallback_resume(&f, NULL) && !f.resuming && t.log.next == 9);
}

static void a_member_is_blamed_for_a_false_batch(void **unused)
{
    static const enum dsdn_verdict verdicts[] = {DSDN_BLOB_GARBAGE, DSDN_BLOB_WRONG_GENESIS,
                                                 DSDN_BLOB_BAD_SIGNATURE, DSDN_BLOB_BODY_MISMATCH,
                                                 DSDN_BLOB_INVALID};
    for (int own = 0; own < 2; own++) {
        t.own = own;
        for (size_t i = 0; i < COUNT(verdicts); i++) {
            t.verdict = verdicts[i];
            deliver(6, true);
            assert_calls("blame");
        }
        t.verdict = DSDN_BLOB_DUPLICATE;
        deliver(6, true);
        assert_calls(own ? "dsdn_shelf_put" : "");
    }
    assert_true(f.read == 12 && f.certified == 6);
}

static void only_the_next_signed_batch_is_certified_for_a_member(void **unused)
{
    static const struct {
        uint8_t sequence, prev, publisher, failing_call;
    } cases[] = {{6, 5, 1, 0}, {5, 5, 1, 0}, {7, 5, 1, 0}, {6, 4, 1, 0},
                 {6, 5, 0, 0}, {6, 5, 1, 1}, {6, 5, 1, 2}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        t.batch.header = (struct dsdn_header){
            .sequence = cases[i].sequence, .prev = {cases[i].prev}, .publisher = {cases[i].publisher}};
        fail_call(cases[i].failing_call, DSDN_E_MALFORMED);
        deliver(6, false);
        assert_calls(i ? "" : "dsdn_router_repair");
    }
}

static void the_lowest_differing_batch_is_recorded(void **unused)
{
    fail_named("read", DSDN_E_IO);
    for (const char *sequence = "1423"; *sequence; sequence++) deliver((uint64_t)(*sequence - '0'), true);
    assert_true(f.compared == 3 && f.differ == 3 && f.differ_at == 2);
}

static void only_a_stored_batch_is_sent_to_a_member(void **unused)
{
    for (t.lacks = 0; t.lacks <= 6; t.lacks++) {
        assert_int_equal(fallback_turn(&f, true, NULL), 0);
        assert_calls(t.lacks >= 1 && t.lacks < 6 ? "dsdn_router_repair" : "");
    }
}

static void a_peer_must_send_the_batch_that_was_asked_for(void **unused)
{
    static const struct {
        uint8_t asked, sent, genesis;
        enum certified_verdict verdict;
    } cases[] = {{6, 7, 1, CERTIFIED_FALSE}, {6, 6, 2, CERTIFIED_FALSE}, {1, 1, 1, CERTIFIED_SPARE},
                 {2, 2, 1, CERTIFIED_UNFIT}, {8, 8, 1, CERTIFIED_UNFIT}, {5, 5, 1, CERTIFIED_SPARE}};
    f.shelf = NULL;
    for (size_t i = 0; i < COUNT(cases); i++) {
        enum certified_verdict verdict;
        const char *why;
        t.batch = (struct dsdn_batch){.header = {.sequence = cases[i].sent, .genesis = {cases[i].genesis}},
                                      .hash = {5}};
        if (cases[i].sent == 5) dsdn_batch_hash(ours, t.batch.header.prev);
        assert_int_equal(fallback_take_relayed(&f, cases[i].asked, (struct dsdn_view){ours, sizeof ours},
                                               &verdict, &why, NULL),
                         0);
        assert_int_equal(verdict, cases[i].verdict);
    }
    assert_false(t.callbacks.earlier(&f, 1, NULL) || *calls);
}

static void peers_are_offered_the_newest_run_of_certificates(void **unused)
{
    static const struct {
        uint8_t certified, from, next, want;
    } cases[] = {{0x3f, 2, 6, 6}, {0x1f, 2, 5, 5}, {0x37, 4, 6, 3}, {0x07, 0, 0, 3}};
    struct certified_log log = {.next = 0};
    for (size_t i = 0; i < COUNT(cases); i++) {
        t.certified = cases[i].certified;
        assert_int_equal(fallback_describe(&f, &log, NULL), 0);
        assert_true(log.run.from == cases[i].from && log.run.next == cases[i].next &&
                    log.want == cases[i].want);
    }
    t.certified = 0x2f, f.shelf = NULL;
    assert_true(!fallback_describe(&f, &log, NULL) && !log.run.next && log.want == 6);
    f.peers_current = true;
    assert_true(fallback_current(&f));
}

static void the_higher_threshold_applies_to_the_quorum(void **unused)
{
    static const uint8_t members[4][32] = {{1}, {0}, {3}, {4}};
    struct dsdn_signer_set set;
    uint8_t keys[3][32];
    uint32_t id;
    t.set = (struct dsdn_signer_set){.members = (const uint8_t *)members, .count = 4, .percent = 70};
    for (f.percent_min = 69; f.percent_min <= 71; f.percent_min++) {
        assert_true(t.callbacks.signers(&f, DSDN_DA_QUORUM, DSDN_FALLBACK_NEXT, &id, &set));
        assert_int_equal(set.percent, f.percent_min == 71 ? 71 : 70);
        assert_int_equal(fallback_quorum_percent(&f), set.percent);
    }
    assert_true(t.callbacks.signers(&f, DSDN_DA_EMERGENCY, DSDN_FALLBACK_NEXT, &id, &set) &&
                set.percent == 70);
    assert_true(fallback_members(&f, keys, 2) == 2 && keys[1][0] == 3);
    fail_call(1, DSDN_E_NOT_FOUND);
    assert_false(t.callbacks.signers(&f, DSDN_DA_QUORUM, DSDN_FALLBACK_NEXT, &id, &set));
    fail_call(1, DSDN_E_NOT_FOUND);
    assert_int_equal(fallback_members(&f, keys, 2), 0);
    f.cnt = 0, f.router = NULL;
    assert_false(fallback_members(&f, keys, 2) || fallback_turn(&f, true, NULL) ||
                 fallback_offer(&f, true, (struct dsdn_view){NULL, 0}, NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(resuming_yields_and_ends_at_a_batch_without_its_certificate),
        TEST(a_member_is_blamed_for_a_false_batch),
        TEST(only_the_next_signed_batch_is_certified_for_a_member),
        TEST(the_lowest_differing_batch_is_recorded),
        TEST(only_a_stored_batch_is_sent_to_a_member),
        TEST(a_peer_must_send_the_batch_that_was_asked_for),
        TEST(peers_are_offered_the_newest_run_of_certificates),
        TEST(the_higher_threshold_applies_to_the_quorum),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
