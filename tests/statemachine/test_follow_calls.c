/* link: --wrap=dsdn_engine_apply --wrap=dsdn_store_sync */
/* What the programs ask of their follower beside heights: verdicts on batches not signed yet, selections,
 * signers, other sources, the call behind each batch; and what it says when it cannot go on. */
#include "statemachine/follow/follow_internal.h"
#include "tests/support/fail_call.h"
#include "tests/support/follow_one.h"
#include "tests/support/follow_watch.h"

#include <errno.h>

static struct dsdn_follow_event last[DSDN_FOLLOW_RESCAN + 1]; /* of each kind */

static void remember(struct fol *f, const struct dsdn_follow_event *e)
{
    watch_event(f, e);
    last[e->kind] = *e;
}

static void watched(const struct net_parameter *parameters)
{
    begin(parameters);
    fol.watch = remember;
    memset(last, 0, sizeof last);
}

/* Bare, from a source that is not the primary. */
static enum dsdn_verdict hear(uint32_t source, uint64_t height, int node)
{
    const struct dsdn_place place = {.source = source, .height = height};
    enum dsdn_verdict verdict;
    need(dsdn_follow_blob(fol.f, &place, net.nodes[node].bytes, net.nodes[node].len, &verdict, &error));
    fol_listen(&fol);
    return verdict;
}

static struct dsdn_sequencer_stats stats_now(void)
{
    struct dsdn_sequencer_stats stats;
    dsdn_sequencer_stats(dsdn_follow_sequencer(fol.f), &stats);
    return stats;
}

/* ---- heights and events ---- */

static void test_first_heights(void **state)
{
    (void)state;
    struct dsdn_origin origin;
    watched(NULL);
    assert_int_equal(status_now().complete, DSDN_HEIGHT_NONE);
    assert_false(dsdn_follow_origin(fol.f, START, &origin));
    watch_status(&fol);
    fol_read(&fol, START);
    assert_int_equal(status_now().complete, START);
    assert_int_equal(status_now().newest.height, START);
    assert_false(dsdn_follow_origin(fol.f, START - 1, &origin));

    /* Blobs that only begin like something; direct ones are no matter for the sequencer. */
    net_block(&net, 101);
    net_blob(&net, NULL, 500);
    net_blob(&net, "DSDD", 3);
    net_blob(&net, "DSDD", 4);
    net_blob(&net, "DSDC", 4);
    net_direct(&net, 0, 1, 1);
    fol_read(&fol, 102);
    assert_int_equal(stats_now().verdicts[DSDN_BLOB_GARBAGE], 2);
    assert_int_equal(status_now().direct_cnt, 1);
    struct dsdn_da_height h;
    net_height(&net, 102, &h, NULL);
    h.hash[31] ^= 1;
    assert_int_equal(dsdn_follow_height(fol.f, &h, &error), DSDN_E_CHAIN);
    need(fol_feed(&fol, 101)); /* known: it does not go back for that */
    assert_int_equal(dsdn_follow_want(fol.f), 103);

    /* A batch may be two minutes ahead of its block, and no more. */
    int late = MAKE(.parent = GENESIS, .origin = 102, .time_ms = 103 * BLOCK_MS + 120001);
    int just = MAKE(.parent = GENESIS, .origin = 102, .time_ms = 103 * BLOCK_MS + 120000);
    post_at(103, late, false);
    post_at(103, just, false);
    fol_read(&fol, 103);
    fol_is_at(&fol, just);

    const char *names[] = {"?",     "APPLIED", "ROLLED_BACK", "SETTLED", "EVIDENCE",
                           "ALARM", "WAITING", "HALTED",      "RESCAN",  "?"};
    for (int i = 0; i < 10; i++)
        assert_string_equal(dsdn_follow_event_name((enum dsdn_follow_event_kind)i), names[i]);
    end();
}

/* Events gather until they are taken, also when only some are; headers of long ago do not. */
static void test_events_gather(void **state)
{
    (void)state;
    static struct dsdn_da_blob blobs[BLOBS_MAX];
    struct dsdn_follow_event e;
    struct dsdn_origin origin;
    uint64_t next = 0;
    watched(NULL);
    chain_of(GENESIS, 101, 160);
    for (uint64_t height = START; height <= 160; height++) {
        struct dsdn_da_height h;
        net_height(&net, height, &h, blobs);
        need(dsdn_follow_height(fol.f, &h, &error));
        for (int i = height == 160 ? 200 : height % 4 == 0; i-- && dsdn_follow_event(fol.f, &e);)
            if (e.kind == DSDN_FOLLOW_APPLIED) assert_int_equal(e.sequence, next++);
    }
    assert_int_equal(next, 60);
    assert_false(dsdn_follow_origin(fol.f, 140, &origin));
    end();
}

/* ---- other sources ---- */

static void test_waiting_and_room(void **state)
{
    (void)state;
    watched(NULL);
    fol.options.max_unsettled = 4;
    fol_restart(&fol);
    int tip = chain_of(GENESIS, 101, 102), early = MAKE(.parent = tip, .origin = 105);
    fol_read(&fol, 102);
    assert_int_equal(hear(DSDN_FOLLOW_QUORUM, 1, early), DSDN_BLOB_ACCEPTED);
    assert_int_equal(last[DSDN_FOLLOW_WAITING].sequence, 2);
    assert_int_equal(last[DSDN_FOLLOW_WAITING].height, 105);
    assert_int_equal(hear(DSDN_FOLLOW_EMERGENCY, 7, MAKE(.parent = tip, .origin = 102)), DSDN_BLOB_DROPPED);
    says(&last[DSDN_FOLLOW_ALARM].error, DSDN_E_TOO_LARGE, "too many batches are not final");
    assert_true(last[DSDN_FOLLOW_ALARM].sequence == 2 && last[DSDN_FOLLOW_ALARM].error.sequence == 2);
    fol_read(&fol, 101 + WINDOW);
    assert_int_equal(fol.seen[DSDN_FOLLOW_RESCAN], 1);
    assert_int_equal(last[DSDN_FOLLOW_RESCAN].source, DSDN_FOLLOW_EMERGENCY);
    assert_int_equal(last[DSDN_FOLLOW_RESCAN].height, 7);
    assert_int_equal(fol.seen[DSDN_FOLLOW_HALTED], 0);
    end();
}

/* A rival wins and turns out invalid.  What was undone for it was kept: nobody else may have it. */
static void test_undone_for_nothing(void **state)
{
    (void)state;
    for (int at = 0; at < 3; at++) {
        watched(NULL);
        int chain[4] = {chain_of(GENESIS, 101, 102)};
        chain[1] = publish(chain[0], 103);
        fol_read(&fol, 103);
        for (int i = 2; i < 4; i++)
            fol_certified(&fol, chain[i] = MAKE(.parent = chain[i - 1], .origin = 103));
        assert_int_equal(status_now().included, 3);
        post_at(104, MAKE(.parent = chain[at], .origin = 103, .lie_hash = true, .invalid = true), true);
        need(fol_feed(&fol, 104));
        assert_int_equal(fol.rolled_back_to, 2 + at);
        assert_int_equal(dsdn_follow_want(fol.f), 105);
        assert_int_equal(stats_now().held_batches, 0);
        fol_is_at(&fol, chain[3]);
        assert_int_equal(fol.seen[DSDN_FOLLOW_RESCAN], 0);
        assert_int_equal(status_now().rollbacks, 1);
        if (at) says(&fol.alarm, DSDN_E_EQUIVOCATION, dsdn_error_text(DSDN_E_EQUIVOCATION));
        end();
    }
}

static void test_without_a_primary(void **state)
{
    (void)state;
    struct dsdn_direct_selection selection = {0};
    struct dsdn_batch batch;
    net_open(&net, false, NULL);
    fol_open(&fol, &net);
    fol.options.keep_direct = true;
    fol_restart(&fol);
    int a = MAKE(.parent = GENESIS);
    need(dsdn_batch_decode(net.nodes[a].bytes, net.nodes[a].len, &batch, &error));
    need(dsdn_follow_judge(fol.f, &batch, &error));
    need(dsdn_follow_select(fol.f, &(struct dsdn_origin){0}, 0, &selection, &error));
    assert_int_equal(hear(0, 5, a), DSDN_BLOB_ACCEPTED);
    assert_int_equal(hear(0, 6, MAKE(.parent = a, .pool = 1, .bad_bundle = true)), DSDN_BLOB_INVALID);
    need(dsdn_follow_sync(fol.f, &error));
    assert_int_not_equal(access(sub(&fol.dir, "follow").text, F_OK), 0);
    fol_restart(&fol);
    struct dsdn_follow_status s = status_now();
    assert_true(s.next == 1 && s.durable == 1 && !s.settled && !s.included && !s.queue_full);
    assert_int_equal(s.complete, DSDN_HEIGHT_NONE);
    assert_int_equal(dsdn_follow_height(fol.f, &(struct dsdn_da_height){0}, &error), DSDN_E_USAGE);
    end();
}

/* ---- who is about to sign ---- */

/* Without its signature. */
static int judge(int node)
{
    struct dsdn_batch batch;
    uint8_t bytes[4096];
    assert_true(net.nodes[node].len <= sizeof bytes);
    memcpy(bytes, net.nodes[node].bytes, net.nodes[node].len);
    memset(bytes + DSDN_HEADER_LEN, 0, 64);
    need(dsdn_batch_decode(bytes, net.nodes[node].len, &batch, &error));
    error.code = 0;
    int rc = dsdn_follow_judge(fol.f, &batch, &error);
    assert_int_equal(error.code, rc);
    return rc;
}

static void test_judge(void **state)
{
    (void)state;
    watched(NULL);
    int root = chain_of(GENESIS, 101, 101), tip = chain_of(root, 102, 102);
    net_direct(&net, 0, 101, 1);
    int good = MAKE(.parent = tip, .origin = 102, .pool = 2);
    fol_read(&fol, 101);
    assert_int_equal(judge(good), DSDN_E_CHAIN);
    fol_read(&fol, 102);
    assert_int_equal(judge(good), 0);
    assert_int_equal(judge(MAKE(.parent = tip, .origin = 103)), DSDN_E_AGAIN);
    assert_int_equal(judge(MAKE(.parent = tip, .origin = 102, .leave_out = 1)), DSDN_E_DIRECT);
    assert_int_equal(judge(MAKE(.parent = tip, .origin = 102, .lie_hash = true)), DSDN_E_TIME);
    assert_int_equal(judge(MAKE(.parent = tip, .origin = 102, .pool = 1, .bad_bundle = true)),
                     DSDN_E_SIGNATURE);
    assert_int_equal(judge(MAKE(.parent = tip, .origin = 102, .by = &net.next)), DSDN_E_AUTHORITY);
    assert_int_not_equal(judge(MAKE(.parent = tip, .origin = 102, .takeover = net.next.public_key)), 0);
    net.nodes[good].bytes[net.nodes[good].len - 20] ^= 1;
    assert_int_equal(judge(good), DSDN_E_BODY_HASH);
    fol_listen(&fol);
    assert_true(status_now().next == 2 && !status_now().refused && !fol.seen[DSDN_FOLLOW_EVIDENCE]);
    end();
}

static void fill_direct(struct net *n)
{
    net_bundle(n, DSDN_BUNDLE_DIRECT, 3, 1, 1);
}

/* The primary is away, and the head was certified.  A batch that keeps the head's origin can be judged all
 * the same, if the head took all that the primary had up to there. */
static void test_judge_without_the_primary(void **state)
{
    (void)state;
    watched(NULL);
    int tip = MAKE(.parent = GENESIS, .origin = 105);
    fol_certified(&fol, tip);
    assert_int_equal(judge(MAKE(.parent = tip, .origin = 105, .pool = 1)), 0);
    assert_int_equal(judge(MAKE(.parent = tip, .origin = 105, .fill = fill_direct, .pool = 1)), DSDN_E_AGAIN);
    assert_int_equal(judge(MAKE(.parent = tip, .origin = 106)), DSDN_E_AGAIN);
    int takeover = MAKE(.parent = tip, .origin = 107, .takeover = net.next.public_key); /* takes nothing */
    fol_certified(&fol, takeover);
    assert_int_equal(judge(MAKE(.parent = takeover, .origin = 107, .by = &net.next, .epoch = 1)),
                     DSDN_E_AGAIN);
    end();

    watched((const struct net_parameter[]){{"direct_budget", 524288}, {NULL, 0}});
    net_block(&net, 101);
    for (int user = 0; user < 2; user++) net_direct(&net, user, 1, 3300);
    fol_certified(&fol, tip = MAKE(.parent = GENESIS, .origin = 101)); /* takes one of the two */
    assert_int_equal(judge(MAKE(.parent = tip, .origin = 101, .stand_still = true)), DSDN_E_AGAIN);
    end();
}

/* Bundles are kept in half of the room; the others are read again, in all of it, for the batch that takes
 * them. */
static void test_select(void **state)
{
    (void)state;
    struct dsdn_direct_selection selection = {0};
    const struct dsdn_origin origin = header_at(104);
    watched(NULL);
    for (uint64_t h = 101; h <= 103; h++) {
        net_block(&net, h);
        net_direct(&net, 0, h, 10);
    }
    const size_t len = net.blobs[0].len, kept = sizeof(struct dsdn_direct) + len - DSDN_DIRECT_PREFIX;
    for (int less = 0; less < 2; less++) {
        fol.options.keep_direct = true;
        fol.options.direct_bytes = 2 * (kept + len - (size_t)less);
        fol_restart(&fol);
        fol_read(&fol, 103);
        assert_int_equal(dsdn_follow_select(fol.f, &origin, origin.time_ms, &selection, &error),
                         DSDN_E_AGAIN);
        fol_read(&fol, 104);
        for (uint64_t h = 103 - (uint64_t)less; h <= 103; h++) {
            assert_int_equal(dsdn_follow_select(fol.f, &origin, origin.time_ms, &selection, &error),
                             DSDN_E_AGAIN);
            says(&error, DSDN_E_AGAIN, "must be read again");
            need(fol_feed(&fol, 101));
            need(fol_feed(&fol, 104));
            assert_int_equal(dsdn_follow_want(fol.f), h);
            need(fol_feed(&fol, h));
            assert_int_equal(dsdn_follow_want(fol.f), 105);
        }
        need(dsdn_follow_select(fol.f, &origin, origin.time_ms, &selection, &error));
        assert_int_equal(selection.cnt, 3);
        assert_int_equal(status_now().direct_bytes, 3 * kept);
    }
    publish(GENESIS, 105);
    fol_read(&fol, 105);
    assert_int_equal(status_now().direct_bytes, 3 * sizeof(struct dsdn_direct));
    dsdn_direct_selection_free(&selection);
    end();
}

/* ---- rights ---- */

static void signers_are(uint64_t sequence, uint32_t want)
{
    struct dsdn_signer_set set;
    uint32_t id;
    assert_true(dsdn_follow_signers_of(fol.f, sequence, DSDN_SET_QUORUM, &id, &set));
    assert_true(id == want && set.kind == DSDN_SET_QUORUM && set.percent == 67);
    assert_int_equal(set.count, want ? 1 : MEMBERS);
    for (size_t i = 0; i < set.count; i++)
        assert_memory_equal(set.members + 32 * i, want ? net.next.public_key : net.member[i].public_key, 32);
    assert_true(dsdn_follow_signers_of(fol.f, sequence, DSDN_SET_EMERGENCY, &id, &set));
    assert_true(id == DSDN_EMERGENCY_SET && set.kind == DSDN_SET_EMERGENCY && set.percent == 67 &&
                set.count == 1);
    assert_memory_equal(set.members, net.store.public_key, 32);
}

/* Batch 1 declares a set, or is a takeover: each batch has the signers of the state before it, and a key
 * is known until the batch that ended its right is settled. */
static void test_rights(void **state)
{
    (void)state;
    struct dsdn_signer_set set;
    uint32_t id;
    watched(NULL);
    int tip = MAKE(.parent = chain_of(GENESIS, 101, 101), .origin = 101, .fill = net_declare_set);
    post_at(102, tip, false);
    fol_read(&fol, 101);
    assert_true(dsdn_follow_signers(fol.f, DSDN_SET_QUORUM, &id, &set) && id == 0);
    const struct net_node *loser = &net.nodes[MAKE(.parent = tip, .origin = 102)];
    const struct dsdn_place later = {.height = 104, .header_time_ms = 104 * BLOCK_MS};
    need(dsdn_follow_blob(fol.f, &later, loser->bytes, loser->len, NULL, &error));
    chain_of(tip, 103, 103); /* undoes it, and not the set before it */
    for (uint64_t h = 102; h <= 110; h++) {
        fol_read(&fol, h);
        assert_true(dsdn_follow_signers(fol.f, DSDN_SET_QUORUM, &id, &set) && id == 1);
        for (uint64_t q = fol.settled; q <= fol.next; q++) signers_are(q, q > 1);
        assert_int_equal(dsdn_follow_signers_of(fol.f, 1, DSDN_SET_QUORUM, &id, &set), fol.settled < 2);
    }
    assert_int_equal(fol.rolled_back_to, 2);
    end();

    watched(NULL);
    tip = MAKE(.parent = chain_of(GENESIS, 101, 101), .origin = 101, .takeover = net.next.public_key);
    post_at(102, tip, true);
    int child = MAKE(.parent = tip, .origin = 102, .by = &net.next, .epoch = 1);
    for (uint64_t h = 102; h <= 102 + WINDOW; h++) {
        fol_read(&fol, h);
        assert_int_equal(hear(1, 1, MAKE(.parent = child, .origin = h, .by = &net.authority)) ==
                             DSDN_BLOB_UNKNOWN_PUBLISHER,
                         h == 102 + WINDOW);
        assert_int_equal(hear(1, 1, MAKE(.parent = child, .origin = h, .by = &net.next)),
                         DSDN_BLOB_UNKNOWN_PUBLISHER);
        assert_int_equal(hear(1, 1, MAKE(.parent = child, .origin = h, .by = &net.store, .epoch = 1)),
                         DSDN_BLOB_UNKNOWN_PUBLISHER);
    }
    end();
}

/* Window and lag are those of the state behind the parent, also after a restart. */
static void test_limits_change(void **state)
{
    (void)state;
    for (int restart = 0; restart < 2; restart++) {
        net_amend = net_members_are_founders;
        begin(NULL);
        int tip = MAKE(.parent = GENESIS, .origin = START, .fill = net_change_limits);
        post_at(101, tip, false);
        tip = chain_of(tip, 102, 102);
        fol_read(&fol, 110);
        need(dsdn_follow_sync(fol.f, &error));
        if (restart) fol_restart(&fol);
        assert_int_equal(fol.settled, 2);
        int just = MAKE(.parent = tip, .origin = 111 - OTHER_LAG);
        post_at(111, MAKE(.parent = tip, .origin = 110 - OTHER_LAG), false);
        post_at(111, just, false);
        fol_read(&fol, 110 + OTHER_WINDOW);
        fol_is_at(&fol, just);
        assert_int_equal(fol.settled, 2);
        fol_read(&fol, 111 + OTHER_WINDOW);
        assert_int_equal(fol.settled, 3);
        end();
    }
}

/* ---- who keeps a copy of the rows ---- */

static void on_applied(void *calls, const struct dsdn_engine *e, const struct dsdn_prepared *p)
{
    const struct dsdn_old_value *rows;
    uint32_t cnt = 0;
    assert_int_equal(dsdn_head(dsdn_engine_state(e))->sequence, p->batch.header.sequence + 1);
    need(dsdn_engine_changes(e, &rows, &cnt, &error));
    assert_true(cnt > 0);
    ++*(uint64_t *)calls;
}

/* Each batch once, with its changes, whether the state came from the genesis or from a checkpoint. */
static void test_applied(void **state)
{
    (void)state;
    uint64_t calls = 0;
    watched(NULL);
    fol.options.applied = on_applied;
    fol.options.changes = true;
    fol.options.self = &calls;
    fol_restart(&fol);
    int root = chain_of(GENESIS, 101, 105);
    chain_of(root, 106, 107);
    post_at(108, MAKE(.parent = root, .origin = 107, .pool = 1), true);
    fol_read(&fol, 108);
    assert_int_equal(calls, 8);
    end();
}

/* ---- giving up ---- */

static bool unreadable;

static ssize_t unsure_pread(void *self, int fd, void *bytes, size_t len, uint64_t offset)
{
    if (!unreadable) return dsdn_io_system.pread(self, fd, bytes, len, offset);
    errno = EIO;
    return -1;
}

/* The log cannot be read in the middle of a verdict: the batch is not blamed, and every call says so until
 * the follower is opened again. */
static void test_fault_in_a_verdict(void **state)
{
    (void)state;
    struct dsdn_io io = dsdn_io_system;
    io.pread = unsure_pread;
    watched(NULL);
    fol.options.io = &io;
    fol_restart(&fol);
    int tip = MAKE(.parent = chain_of(GENESIS, 101, 102), .origin = 103);
    fol_read(&fol, 102);
    fol_certified(&fol, tip);
    unreadable = true;
    assert_int_equal(fol_feed(&fol, 103), DSDN_E_IO);
    says(&error, DSDN_E_IO, "");
    unreadable = false;
    const struct dsdn_error first = error;
    assert_int_equal(last[DSDN_FOLLOW_HALTED].sequence, 2);
    assert_string_equal(last[DSDN_FOLLOW_HALTED].error.message, first.message);
    assert_true(status_now().halted && status_now().want == DSDN_HEIGHT_NONE && !status_now().refused);
    error.code = 0;
    assert_int_equal(fol_feed(&fol, START), DSDN_E_IO);
    says(&error, DSDN_E_IO, first.message);
    error.code = 0;
    const struct dsdn_place place = {.source = DSDN_FOLLOW_QUORUM};
    assert_int_equal(dsdn_follow_blob(fol.f, &place, (const uint8_t *)"x", 1, NULL, &error), DSDN_E_IO);
    says(&error, DSDN_E_IO, first.message);
    assert_int_equal(stats_now().verdicts[DSDN_BLOB_GARBAGE], 0);
    fol_restart(&fol);
    post_at(104, tip, false);
    fol_read(&fol, 104);
    fol_is_at(&fol, tip);

    /* A rollback that fails is told, and made by the next call. */
    size_t len;
    int rival = MAKE(.parent = net.nodes[tip].parent, .origin = 104, .pool = 1);
    uint8_t *bytes = net_carrier(&net, rival, true, &len);
    unreadable = true;
    error.code = 0;
    assert_int_equal(dsdn_follow_blob(fol.f, &(struct dsdn_place){.height = 105}, bytes, len, NULL, &error),
                     DSDN_E_IO);
    says(&error, DSDN_E_IO, "");
    unreadable = false;
    assert_true(!status_now().halted && status_now().next == 3);
    fol_read(&fol, 105);
    fol_is_at(&fol, rival);
    free(bytes);
    end();
}

/* ---- odds and ends ---- */

/* The index names the places that told something: no garbled copy, and none that came for nothing. */
static void test_references(void **state)
{
    (void)state;
    struct dsdn_da_reference places[4];
    size_t cnt;
    watched(NULL);
    int tip = MAKE(.parent = GENESIS, .origin = START, .pool = 1);
    for (uint64_t h = 101; h <= 105; h++) post_at(h, tip, h == 104);
    net.blobs[0].bytes[net.blobs[0].len - 1] ^= 1;
    fol_read(&fol, 102 + WINDOW);
    need(dsdn_index_references(dsdn_store_index(dsdn_follow_store(fol.f)), 0, places, 4, &cnt, &error));
    assert_true(cnt == 2 && places[0].height == 102 && places[1].height == 104);
    end();
}

/* However many are refused, each has its own reason. */
static void test_many_reasons(void **state)
{
    (void)state;
    begin(NULL);
    fol_read(&fol, 101);
    for (int i = 0; i < 40; i++) {
        bool lie = i % 2;
        assert_int_equal(
            hear(1, 1,
                 MAKE(.parent = GENESIS, .origin = 101, .pool = 1, .lie_hash = lie, .bad_bundle = !lie)),
            DSDN_BLOB_INVALID);
        says(&fol.evidence, lie ? DSDN_E_TIME : DSDN_E_SIGNATURE, "");
    }
    end();
}

/* A direct bundle expires by the time of the batch, not by that of its origin: for who selects, who judges
 * and who follows, with room and without. */
static void test_time_of_the_batch(void **state)
{
    (void)state;
    struct dsdn_direct_selection selection = {0};
    const struct dsdn_origin origin = header_at(102);
    uint32_t taken = 0;
    for (uint64_t turn = 0; turn < 6; turn++) {
        const uint64_t time_ms = origin.time_ms + 9 + turn / 2;
        const bool cramped = turn % 2;
        watched(NULL);
        fol.options.keep_direct = !cramped;
        fol.options.direct_bytes = cramped ? sizeof(struct dsdn_direct) : 0;
        fol_restart(&fol);
        net.valid_until = origin.time_ms + 10;
        net_block(&net, 101);
        for (int user = 0; user < 3; user++) net_direct(&net, user, 1, 1);
        int tip = MAKE(.parent = GENESIS, .origin = 102, .time_ms = time_ms);
        fol_read(&fol, 102);
        if (!cramped) {
            need(dsdn_follow_select(fol.f, &origin, time_ms, &selection, &error));
            assert_int_equal(selection.cnt, net.selection.cnt);
            assert_int_equal(judge(tip), 0);
            taken += selection.cnt;
        }
        post_at(103, tip, false);
        fol_read(&fol, 103);
        fol_is_at(&fol, tip);
        end();
    }
    assert_true(taken > 0 && taken < 9);
    dsdn_direct_selection_free(&selection);
}

/* A takeover is undone: its key is nobody's again, and what strangers posted is looked at once more, though
 * never by leaving heights out. */
static void test_rights_undone(void **state)
{
    (void)state;
    watched(NULL);
    int root = chain_of(GENESIS, 101, 101),
        takeover = MAKE(.parent = root, .origin = 101, .takeover = net.next.public_key);
    int child = MAKE(.parent = takeover, .origin = 101, .by = &net.next, .epoch = 1);
    int stranger = MAKE(.parent = child, .origin = 101, .by = &net.store);
    fol_read(&fol, 101);
    fol_certified(&fol, takeover);
    assert_int_equal(hear(DSDN_FOLLOW_QUORUM, 4, stranger), DSDN_BLOB_UNKNOWN_PUBLISHER);
    assert_int_equal(hear(DSDN_SOURCE_PRIMARY, 110, stranger), DSDN_BLOB_UNKNOWN_PUBLISHER);
    int tip = chain_of(root, 102, 102);
    need(fol_feed(&fol, 102));
    fol_is_at(&fol, tip);
    assert_int_equal(dsdn_follow_want(fol.f), 103);
    assert_true(fol.seen[DSDN_FOLLOW_RESCAN] == 1 && last[DSDN_FOLLOW_RESCAN].height == 4);
    assert_int_equal(hear(DSDN_FOLLOW_QUORUM, 5, child), DSDN_BLOB_UNKNOWN_PUBLISHER);
    end();
}

static void without_witnesses(struct dsdn_ev_genesis_declared *g)
{
    g->quorum_members = g->emergency_members = (struct dsdn_list){0};
}

static void all_must_sign(struct dsdn_ev_genesis_declared *g)
{
    g->quorum_threshold_pct = 100;
}

/* A quorum is as many as the state says.  The emergency store signs under one number, and only where the
 * genesis names it. */
static void test_sets_that_are_not(void **state)
{
    (void)state;
    struct dsdn_signer_set set;
    uint32_t id;
    watched(NULL);
    int tip = MAKE(.parent = GENESIS, .origin = START);
    net.next = net.store;
    for (int own = 0; own < 2; own++) {
        uint8_t bytes[1024 + DSDN_BATCH_FIXED_LEN] = "DSDC";
        size_t len = 4 + net_certificate(&net, tip, own ? DSDN_EMERGENCY_SET : 5, 1, bytes + 4);
        memcpy(bytes + len, net.nodes[tip].bytes, DSDN_BATCH_FIXED_LEN);
        need(dsdn_follow_blob(fol.f, &(struct dsdn_place){.source = DSDN_FOLLOW_EMERGENCY}, bytes,
                              len + DSDN_BATCH_FIXED_LEN, NULL, &error));
        assert_int_equal(dsdn_sequencer_finality(dsdn_follow_sequencer(fol.f), 0),
                         own ? DSDN_FINALITY_EMERGENCY : DSDN_FINALITY_NONE);
    }
    end();
    net_amend = all_must_sign;
    watched(NULL);
    fol_certified(&fol, MAKE(.parent = GENESIS, .origin = START)); /* by two of three */
    assert_int_equal(fol.next, 0);
    end();
    net_amend = without_witnesses;
    watched(NULL);
    assert_false(dsdn_follow_signers(fol.f, DSDN_SET_QUORUM, &id, &set));
    assert_false(dsdn_follow_signers(fol.f, DSDN_SET_EMERGENCY, &id, &set));
    end();
}

/* More changes of rights than anything here has room for at first, and none is settled. */
static void test_many_eras(void **state)
{
    (void)state;
    int tip = GENESIS;
    watched(NULL);
    for (uint64_t i = 0; i < 40; i++)
        fol_certified(&fol,
                      tip = MAKE(.parent = tip, .origin = START, .takeover = net.user[i % USERS].public_key));
    for (uint64_t q = 0; q <= 40; q++) signers_are(q, 0);
    fol_is_at(&fol, tip);
    end();
}

static int read_errno; /* of the next read only */

static ssize_t pread_failing_once(void *self, int fd, void *bytes, size_t len, uint64_t offset)
{
    if (!read_errno) return dsdn_io_system.pread(self, fd, bytes, len, offset);
    errno = read_errno;
    read_errno = 0;
    return -1;
}

static void begin_with_failing_reads(void)
{
    static struct dsdn_io io;
    io = dsdn_io_system;
    io.pread = pread_failing_once;
    begin(NULL);
    fol.options.io = &io;
    fol_restart(&fol);
}

static void test_a_failed_confirmation_holds_back_later_ones(void **state)
{
    (void)state;
    for (int full = 0; full < 2; full++) {
        begin_with_failing_reads();
        int good = MAKE(.parent = chain_of(GENESIS, 101, 102), .origin = 103);
        fol_read(&fol, 102);
        fol_certified(&fol, good);
        fol_certified(&fol, MAKE(.parent = good, .origin = 103, .fill = fill_direct, .invalid = true));
        assert_int_equal(fol.provisional, 2);
        read_errno = full ? ENOSPC : EIO;
        assert_int_equal(fol_feed(&fol, 103), full ? DSDN_E_NO_SPACE : DSDN_E_IO);
        assert_int_equal(status_now().refused, 0);
        assert_int_equal(dsdn_follow_resume(fol.f, &error), full ? DSDN_OK : DSDN_E_IO);
        fol_read(&fol, 104);
        assert_int_equal(status_now().refused, full);
        if (full) fol_is_at(&fol, good);
        end();
    }
}

static void test_resume_repeats_a_failed_rollback(void **state)
{
    (void)state;
    begin_with_failing_reads();
    chain_of(GENESIS, 101, 103);
    fol_read(&fol, 103);
    int rival = post_at(104, MAKE(.parent = fol.chain[1], .origin = 103, .pool = 1), true);
    read_errno = EIO;
    assert_int_equal(fol_feed(&fol, 104), DSDN_E_IO);
    need(dsdn_follow_resume(fol.f, &error));
    fol_is_at(&fol, rival);
    end();
}

static void test_without_a_primary_the_caller_rescans_source_zero(void **state)
{
    (void)state;
    net_open(&net, false, NULL);
    fol_open(&fol, &net);
    int takeover = MAKE(.parent = GENESIS, .takeover = net.next.public_key);
    assert_int_equal(hear(0, 7, MAKE(.parent = takeover, .by = &net.next, .epoch = 1)),
                     DSDN_BLOB_UNKNOWN_PUBLISHER);
    fol_certified(&fol, takeover);
    assert_int_equal(fol.seen[DSDN_FOLLOW_RESCAN], 1);
    end();
}

static void test_a_height_below_the_start_is_ignored(void **state)
{
    (void)state;
    begin(NULL);
    need(fol_feed(&fol, START - 1));
    assert_int_equal(dsdn_follow_want(fol.f), START);
    assert_int_equal(status_now().complete, DSDN_HEIGHT_NONE);
    end();
}

FAILS(dsdn_engine_apply, (struct dsdn_engine * e, struct dsdn_prepared *p, ERROR), (e, p, why))
FAILS(dsdn_store_sync, (struct dsdn_store * s, ERROR), (s, why))

static void test_a_batch_that_was_appended_but_not_applied_is_synced_and_reused(void **state)
{
    (void)state;
    begin(NULL);
    int tip = publish(GENESIS, 101);
    fol_read(&fol, START);
    fail_named("dsdn_engine_apply", DSDN_E_NO_SPACE);
    assert_int_equal(fol_feed(&fol, 101), DSDN_E_NO_SPACE);
    fail_named("dsdn_store_sync", DSDN_E_IO);
    assert_int_equal(fol_feed(&fol, 101), DSDN_E_IO);
    fol_read(&fol, 101);
    assert_true(fol.known == 1 && status_now().durable == 1);
    fol_is_at(&fol, tip);
    end();
}

static void test_syncs_and_large_checkpoints_are_due_at_their_exact_sizes(void **state)
{
    (void)state;
    for (uint64_t less = 0; less < 2; less++) {
        begin(NULL);
        const size_t len = net.nodes[publish(GENESIS, 101)].len;
        fol.f->options.checkpoint_every = 1;
        fol.f->checkpoint_bytes = 100 << 20;
        fol.f->grown_bytes = (100 << 20) - len - less;
        fol.f->unsynced_bytes = (16 << 20) - len - less;
        fol_read(&fol, 101);
        assert_true(status_now().durable == !less && fol.f->checkpoint_cnt == !less);
        assert_true(less || !(fol.f->unsynced_bytes || fol.f->unsynced_batches || fol.f->grown_bytes));
        end();
    }
}

static void test_a_past_state_is_reused_only_for_its_own_sequence(void **state)
{
    static const uint64_t sequences[] = {2, 1, 3};
    (void)state;
    begin(NULL);
    chain_of(GENESIS, 101, 103);
    fol_read(&fol, 103);
    for (size_t i = 0; i < sizeof sequences / sizeof *sequences; i++) {
        need(dsdn_follow_past(fol.f, sequences[i], &error));
        assert_int_equal(dsdn_head(dsdn_engine_state(fol.f->scratch))->sequence, sequences[i]);
    }
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_first_heights),
        cmocka_unit_test(test_events_gather),
        cmocka_unit_test(test_waiting_and_room),
        cmocka_unit_test(test_undone_for_nothing),
        cmocka_unit_test(test_without_a_primary),
        cmocka_unit_test(test_judge),
        cmocka_unit_test(test_judge_without_the_primary),
        cmocka_unit_test(test_select),
        cmocka_unit_test(test_rights),
        cmocka_unit_test(test_limits_change),
        cmocka_unit_test(test_applied),
        cmocka_unit_test(test_fault_in_a_verdict),
        cmocka_unit_test(test_references),
        cmocka_unit_test(test_many_reasons),
        cmocka_unit_test(test_time_of_the_batch),
        cmocka_unit_test(test_rights_undone),
        cmocka_unit_test(test_sets_that_are_not),
        cmocka_unit_test(test_many_eras),
        cmocka_unit_test(test_a_failed_confirmation_holds_back_later_ones),
        cmocka_unit_test(test_resume_repeats_a_failed_rollback),
        cmocka_unit_test(test_without_a_primary_the_caller_rescans_source_zero),
        cmocka_unit_test(test_a_height_below_the_start_is_ignored),
        cmocka_unit_test(test_a_batch_that_was_appended_but_not_applied_is_synced_and_reused),
        cmocka_unit_test(test_syncs_and_large_checkpoints_are_due_at_their_exact_sizes),
        cmocka_unit_test(test_a_past_state_is_reused_only_for_its_own_sequence),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
