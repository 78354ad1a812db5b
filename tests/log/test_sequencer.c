/* The sequencer with real signatures: every verdict, every action, and the bounds, one story each.
 * Orders of delivery are test_simulate_delivery.c's. */
#include "tests/support/sequencer_util.h"

/* ---- verdicts ---- */

static void test_verdicts(void **unused)
{
    (void)unused;
    struct shell *x = shell_new(true);
    struct made a = child_of(NULL, 0, 0, "a"), b = child_of(&a, 0, 0, "b"), bad = a, far = b;
    complete(x, 1);
    bad.len = 3;
    GIVES(GARBAGE, x, 0, 2, 0, &bad);
    bad.len = a.len - 1;
    GIVES(GARBAGE, x, 0, 2, 0, &bad);
    bad.len = a.len + 1;
    GIVES(GARBAGE, x, 0, 2, 0, &bad);
    bad = a;
    bad.bytes[0] = 'X';
    GIVES(GARBAGE, x, 0, 2, 0, &bad);
    memcpy(bad.bytes, "DSDC", 4);
    GIVES(GARBAGE, x, 0, 2, 0, &bad);
    bad = a;
    bad.bytes[5] ^= 1;
    GIVES(WRONG_GENESIS, x, 0, 2, 0, &bad);
    bad = a;
    seal(&bad, &stranger, "a");
    GIVES(UNKNOWN_PUBLISHER, x, 0, 2, 0, &bad);
    bad = a;
    bad.bytes[DSDN_HEADER_LEN + 5] ^= 1;
    GIVES(BAD_SIGNATURE, x, 0, 2, 0, &bad);
    bad = a;
    bad.bytes[DSDN_BATCH_FIXED_LEN + 9] ^= 1;
    GIVES(BODY_MISMATCH, x, 0, 2, 0, &bad);
    far.header.sequence = 256;
    seal(&far, &authority, "far");
    GIVES(OUT_OF_WINDOW, x, 0, 2, 0, &far);
    far.header.sequence = UINT64_MAX;
    seal(&far, &authority, "far");
    GIVES(OUT_OF_WINDOW, x, 0, 2, 0, &far);
    far.header.sequence = 255;
    seal(&far, &authority, "far");
    GIVES(HELD, x, 0, 2, 0, &far);

    GIVES(HELD, x, 0, 3, 0, &b);
    GIVES(DUPLICATE, x, 0, 3, 0, &b);
    GIVES(ACCEPTED, x, 0, 4, 0, &a);
    act(x);
    assert_int_equal(x->len, 2);
    GIVES(DUPLICATE, x, 0, 5, 0, &a); /* higher: no news */
    GIVES(DUPLICATE, x, 1, 1, 0, &a); /* bare off the primary: no news */
    GIVES(ACCEPTED, x, 0, 3, 9, &a);  /* lower: a new incl */
    struct dsdn_sequencer_stats stats;
    dsdn_sequencer_stats(x->s, &stats);
    assert_int_equal(stats.held_batches, 1); /* of sequence 255; what is applied is in the log */
    bad = a;
    bad.bytes[DSDN_BATCH_FIXED_LEN + 9] ^= 1;
    GIVES(BODY_MISMATCH, x, 0, 2, 0, &bad); /* would be lower still, but its body is not the batch's */
    assert_int_equal(dsdn_sequencer_finality(x->s, 0), DSDN_FINALITY_PRIMARY);
    complete(x, 3 + WINDOW);
    assert_int_equal(dsdn_sequencer_settled(x->s), 2);
    GIVES(STALE, x, 0, 2, 0, &a);
    assert_int_equal(dsdn_sequencer_finality(x->s, 1), DSDN_FINALITY_SETTLED);
    dsdn_sequencer_stats(x->s, &stats);
    assert_int_equal(stats.verdicts[DSDN_BLOB_GARBAGE], 5);
    assert_int_equal(stats.verdicts[DSDN_BLOB_STALE], 1);
    shell_free(x);
}

/* One header signed twice is one batch: whoever signs it can make another signature, which is no other
 * history. */
static void test_signed_twice(void **unused)
{
    (void)unused;
    struct shell *x = shell_new(true);
    struct made a = child_of(NULL, 0, 0, "a"), wrapped = certified(&a, 1, 3), other = certified(&a, 1, 4);
    complete(x, 1);
    GIVES(ACCEPTED, x, 0, 2, 0, &a);
    GIVES(ACCEPTED, x, 0, 3, 0, &wrapped);
    GIVES(DUPLICATE, x, 0, 4, 0, &other);
    act(x);
    assert_int_equal(x->evidence[DSDN_EVIDENCE_EQUIVOCATION] + x->evidence[DSDN_EVIDENCE_CERTIFICATES], 0);
    assert_int_equal(x->len, 1);
    shell_free(x);
}

static void test_invalid_leaves_room_for_a_sibling(void **unused)
{
    (void)unused;
    struct shell *x = shell_new(true);
    struct made bad = child_of(NULL, 0, 0, "X"), good = child_of(NULL, 0, 5, "g");
    complete(x, 1);
    GIVES(INVALID, x, 0, 2, 0, &bad);
    act(x);
    assert_int_equal(x->evidence[DSDN_EVIDENCE_INVALID], 1);
    assert_memory_equal(x->evidence_hash, bad.hash, 32);
    assert_int_equal(x->evidence_len, bad.len);
    GIVES(DUPLICATE, x, 0, 3, 0, &bad);
    GIVES(ACCEPTED, x, 0, 3, 1, &good);
    act(x);
    assert_int_equal(x->len, 1);
    x->batch_max = 300; /* a parameter of the state: the same form is too large now */
    struct made large = child_of(&good, 0, 5, "l");
    GIVES(INVALID, x, 0, 4, 0, &large);
    shell_free(x);
}

/* ---- rivals ---- */

/* An attested loser: applied from the quorum, then the primary certifies its rival earlier. */
static void test_rival(void **unused)
{
    (void)unused;
    struct shell *x = shell_new(true);
    struct made a = child_of(NULL, 0, 0, "a"), b = child_of(NULL, 0, 0, "b"), a2 = child_of(&a, 0, 0, "a2");
    struct made ca = certified(&a, 1, 3), cb = certified(&b, 1, 3), weak = certified(&b, 1, 2);
    complete(x, 1);
    GIVES(ACCEPTED, x, 1, 0, 0, &ca);
    GIVES(HELD, x, 1, 1, 0, &a2); /* neither certified nor on the primary: not applied */
    act(x);
    assert_int_equal(x->len, 1);
    assert_int_equal(dsdn_sequencer_finality(x->s, 0), DSDN_FINALITY_QUORUM);
    GIVES(BAD_SIGNATURE, x, 0, 2, 0, &weak); /* two of four is no quorum */
    act(x);
    assert_int_equal(x->rollbacks, 0);
    GIVES(ACCEPTED, x, 0, 3, 0, &cb);
    act(x);
    assert_memory_equal(x->chain[1], b.hash, 32);
    assert_int_equal(x->rollbacks, 1);
    assert_int_equal(x->evidence[DSDN_EVIDENCE_EQUIVOCATION], 1);
    assert_int_equal(x->evidence[DSDN_EVIDENCE_CERTIFICATES], 1);
    assert_int_equal(x->alarm, DSDN_E_EQUIVOCATION);
    GIVES(ACCEPTED, x, 0, 4, 0, &ca); /* later: does not bring it back */
    act(x);
    assert_memory_equal(x->chain[1], b.hash, 32);
    assert_int_equal(x->evidence[DSDN_EVIDENCE_CERTIFICATES], 1); /* told once */
    complete(x, 3 + WINDOW);
    assert_int_equal(dsdn_sequencer_settled(x->s), 1);
    GIVES(STALE, x, 0, 20, 0, &ca); /* a late second certificate after settlement */
    act(x);
    assert_memory_equal(x->chain[1], b.hash, 32);
    assert_int_equal(x->rollbacks, 1);
    shell_free(x);
}

/* Two certificates and no primary to decide: hold.  The loser that is chosen later is read again: its bytes
 * are gone. */
static void test_hold_and_read_again(void **unused)
{
    (void)unused;
    struct shell *x = shell_new(true);
    struct made a = child_of(NULL, 0, 0, "a"), b = child_of(NULL, 0, 0, "b");
    struct made ca = certified(&a, 1, 3), cb = certified(&b, 1, 3);
    complete(x, 1);
    GIVES(ACCEPTED, x, 1, 7, 0, &ca);
    act(x);
    GIVES(ACCEPTED, x, 1, 8, 0, &cb);
    act(x);
    assert_int_equal(x->len, 0);
    GIVES(ACCEPTED, x, 0, 2, 0, &a); /* the primary decides, and this blob brings the bytes */
    act(x);
    assert_memory_equal(x->chain[1], a.hash, 32);
    GIVES(ACCEPTED, x, 0, 3, 0, &cb); /* certified on the primary in time: stands above a bare one */
    act(x);
    assert_memory_equal(x->chain[1], b.hash, 32);
    GIVES(ACCEPTED, x, 0, 2, 9, &ca); /* lower position: back to a, whose bytes this copy brings again */
    act(x);
    assert_memory_equal(x->chain[1], a.hash, 32);
    assert_int_equal(x->rollbacks, 3);
    shell_free(x);
}

static void test_hand_off_race(void **unused)
{
    (void)unused;
    struct shell *x = shell_new(true);
    struct made old = child_of(NULL, 0, 0, "old"), new = old;
    new.header.committee_epoch = 1;
    seal(&new, &group, "new");
    complete(x, 1);
    GIVES(UNKNOWN_PUBLISHER, x, 0, 2, 0, &new);
    x->group_announced = true;
    GIVES(ACCEPTED, x, 0, 2, 0, &new);
    GIVES(ACCEPTED, x, 0, 2, 1, &old);
    act(x);
    assert_memory_equal(x->chain[1], new.hash, 32);
    assert_int_equal(x->evidence[DSDN_EVIDENCE_EQUIVOCATION], 0);
    assert_int_equal(x->rescans, 0); /* the state behind its parent had refused it for good */
    shell_free(x);
}

static void test_takeover(void **unused)
{
    (void)unused;
    struct shell *x = shell_new(true);
    struct made a = child_of(NULL, 0, 0, "a"), t = {.header.sequence = 1};
    memcpy(t.header.prev, a.hash, 32);
    seal(&t, NULL, "t");
    struct made ct = certified(&t, 1, 3), emergency = certified(&t, 2, 1);
    complete(x, 1);
    GIVES(UNKNOWN_PUBLISHER, x, 0, 2, 0, &t);
    GIVES(BAD_SIGNATURE, x, 0, 2, 0, &emergency);
    GIVES(HELD, x, 0, 2, 0, &ct); /* the quorum of today signed it; that of its parent is asked later */
    assert_int_equal(x->len, 0);
    GIVES(ACCEPTED, x, 0, 3, 0, &a);
    act(x);
    assert_int_equal(x->len, 2);
    assert_int_equal(x->rescans, 0);
    shell_free(x);
}

/* The lowest place of a certificate counts, though all of them wait for the batch before. */
static void test_lowest_certificate(void **unused)
{
    (void)unused;
    struct shell *x = shell_new(true);
    struct dsdn_applied_facts facts;
    struct made a = child_of(NULL, 0, 0, "a"), b = child_of(&a, 0, 0, "b"), cb = certified(&b, 1, 3);
    complete(x, 1);
    GIVES(HELD, x, 0, 5, 0, &cb);
    GIVES(DUPLICATE, x, 0, 5, 0, &cb);
    GIVES(HELD, x, 0, 4, 0, &cb);
    GIVES(ACCEPTED, x, 0, 3, 0, &a);
    act(x);
    assert_true(dsdn_sequencer_facts(x->s, 1, &facts));
    assert_int_equal(facts.inclusions.lowest[DSDN_CARRIER_QUORUM].height, 4);
    shell_free(x);
}

/* Direct bundles for which there was no room are read again: that height is complete a second time. */
static void test_complete_again(void **unused)
{
    (void)unused;
    struct shell *x = shell_new(true);
    struct made a = child_of(NULL, 9, 0, "a");
    complete(x, 9);
    x->complete = 8; /* the state has them no more */
    GIVES(ACCEPTED, x, 0, 10, 0, &a);
    act(x);
    assert_int_equal(x->len, 0);
    complete(x, 9);
    assert_int_equal(x->len, 1);
    shell_free(x);
}

/* Whoever reads heights before batches meets certificates of a set that a batch declares later: they are read again. */
static void test_set_of_tomorrow(void **unused)
{
    (void)unused;
    struct shell *x = shell_new(true);
    struct made a = child_of(NULL, 0, 0, "a"), b = child_of(&a, 0, 0, "b"), cb = certified(&b, 3, 1);
    x->declares = 1;
    complete(x, 1);
    GIVES(BAD_SIGNATURE, x, 0, 3, 0, &cb);
    GIVES(ACCEPTED, x, 0, 4, 0, &a);
    act(x);
    assert_int_equal(x->rescan_from[0], 3);
    GIVES(ACCEPTED, x, 0, 3, 0, &cb);
    act(x);
    assert_int_equal(x->len, 2);
    shell_free(x);
}

/* A certified batch is applied before the data that judges it; when the data convicts it, it goes. */
static void test_provisional(void **unused)
{
    (void)unused;
    struct shell *x = shell_new(true);
    struct made a = child_of(NULL, 9, 0, "a"), ca = certified(&a, 1, 3);
    complete(x, 1);
    GIVES(ACCEPTED, x, 1, 0, 0, &a);
    act(x);
    assert_int_equal(x->len, 0);
    assert_int_equal(x->waits, 9);
    GIVES(ACCEPTED, x, 1, 0, 0, &ca);
    act(x);
    assert_int_equal(x->len, 1);
    struct dsdn_applied_facts facts;
    assert_true(dsdn_sequencer_facts(x->s, 0, &facts) && facts.provisional);
    struct made b = child_of(&a, 9, 0, "b");
    x->waits = 0;
    GIVES(ACCEPTED, x, 1, 0, 0, &b);
    act(x);
    assert_int_equal(x->waits, 9); /* told of each batch that waits */
    complete(x, 9);
    assert_int_equal(x->len, 0);
    assert_int_equal(x->evidence[DSDN_EVIDENCE_INVALID], 1);
    assert_int_equal(x->evidence_len, DSDN_BATCH_FIXED_LEN);
    shell_free(x);
}

static void test_upgrade_required(void **unused)
{
    (void)unused;
    struct shell *x = shell_new(true);
    struct made a = child_of(NULL, 0, 0, "a");
    complete(x, 1);
    x->halt = true;
    GIVES(ACCEPTED, x, 0, 2, 0, &a);
    act(x);
    act(x);
    assert_int_equal(x->alarms, 1);
    assert_int_equal(x->alarm, DSDN_E_UPGRADE_REQUIRED);
    assert_int_equal(x->len, 0);
    shell_free(x);
}

static void test_without_primary(void **unused)
{
    (void)unused;
    struct shell *x = shell_new(false);
    struct made last = child_of(NULL, 0, 0, "a"), rival = child_of(NULL, 0, 0, "b");
    GIVES(ACCEPTED, x, 0, 0, 0, &last);
    GIVES(ACCEPTED, x, 0, 0, 1, &rival);
    act(x);
    assert_memory_equal(x->chain[1], last.hash, 32);
    assert_int_equal(x->evidence[DSDN_EVIDENCE_EQUIVOCATION], 1);
    for (uint64_t i = 1; i < 700; i++) {
        last = child_of(&last, 0, 0, "");
        GIVES(ACCEPTED, x, 0, i, 0, &last);
        act(x);
    }
    struct dsdn_sequencer_stats stats;
    dsdn_sequencer_stats(x->s, &stats);
    assert_int_equal(x->len, 700);
    assert_int_equal(dsdn_sequencer_settled(x->s), 0);
    assert_int_equal(stats.unsettled, DSDN_SEQUENCER_AHEAD); /* bounded though nothing settles */
    assert_int_equal(x->rollbacks, 0);
    shell_free(x);
}

/* ---- window, room, rescans ---- */

static struct made chain[CHAIN];

/* Batches 1..699 arrive at recovery, and a rival for n + 5000; then the gap 0: everything comes by way of
 * RESCAN. */
static void test_window_overflow(void **unused)
{
    (void)unused;
    struct shell *x = shell_new(true);
    struct made far = child_of(NULL, 0, 0, "far");
    far.header.sequence = 5000;
    seal(&far, &authority, "far");
    for (int i = 0; i < 700; i++) chain[i] = child_of(i ? &chain[i - 1] : NULL, 0, 0, "");
    GIVES(OUT_OF_WINDOW, x, 0, 1, 0, &far);
    for (uint64_t i = 1; i < 700; i++) {
        enum dsdn_verdict want = i < 256 ? DSDN_BLOB_HELD : DSDN_BLOB_OUT_OF_WINDOW;
        assert_int_equal(give(x, 0, 3 + i / 400, (uint32_t)i, &chain[i]), want);
    }
    complete(x, 5);
    assert_int_equal(x->rescans, 0); /* the tip has not reached the gap */
    GIVES(ACCEPTED, x, 0, 5, 9999, &chain[0]);
    for (int turns = 0; turns < 20; turns++) {
        act(x);
        if (!x->rescans) break;
        x->rescans = 0;
        assert_int_equal(x->rescan_from[0], x->len < 400 ? 3 : x->rescan_from[0]);
        for (uint64_t i = 1; i < 700; i++)
            if (3 + i / 400 >= x->rescan_from[0]) give(x, 0, 3 + i / 400, (uint32_t)i, &chain[i]);
        complete(x, 5);
    }
    assert_int_equal(x->len, 700);
    assert_int_equal(dsdn_sequencer_rescan_from(x->s, 0), 1); /* the far rival waits for sequence 5000 */
    complete(x, 5 + WINDOW);
    assert_int_equal(dsdn_sequencer_settled(x->s), 700); /* and keeps nothing below from settling */
    struct dsdn_sequencer_stats stats;
    dsdn_sequencer_stats(x->s, &stats);
    assert_true(stats.held_batches_peak <= DSDN_SEQUENCER_BATCHES && stats.held_batches == 0);
    assert_int_equal(stats.held_bytes, 0);
    shell_free(x);
}

/* The later batches stand lower on the primary: reading again for the near ones does not forget where the far ones are. */
static void test_far_and_low(void **unused)
{
    (void)unused;
    static const struct {
        uint64_t first, end, height;
    } parts[] = {{257, 350, 2}, {256, 257, 4}, {1, 256, 5}, {0, 1, 5}};
    struct shell *x = shell_new(true);
    for (int i = 0; i < 350; i++) chain[i] = child_of(i ? &chain[i - 1] : NULL, 0, 0, "");
    for (int p = 0; p < 4; p++)
        for (uint64_t i = parts[p].first; i < parts[p].end; i++) give(x, 0, parts[p].height, (uint32_t)i, &chain[i]);
    complete(x, 5);
    assert_int_equal(x->len, 256);
    for (int turns = 0; turns < 2; turns++) {
        assert_int_equal(x->rescan_from[0], turns ? 2 : 4);
        for (int p = 0; p < 4; p++)
            for (uint64_t i = parts[p].first; i < parts[p].end && parts[p].height >= x->rescan_from[0]; i++)
                give(x, 0, parts[p].height, (uint32_t)i, &chain[i]);
        complete(x, 5);
    }
    assert_int_equal(x->len, 350);
    shell_free(x);
}

/* More batches than the tree has room for: what was dropped is read again as others settle. */
static void test_full_tree(void **unused)
{
    (void)unused;
    enum { COUNT = 12 };
    room = 4;
    struct shell *x = shell_new(true);
    room = 0;
    for (int i = 0; i < COUNT; i++) chain[i] = child_of(i ? &chain[i - 1] : NULL, 0, 0, "");
    for (uint64_t from = 1, turns = 0; from && turns < 20; turns++) {
        for (uint64_t i = 0; i < COUNT; i++) {
            if (1 + i / 3 < from) continue;
            give(x, 0, 1 + i / 3, (uint32_t)i, &chain[i]);
            act(x);
        }
        x->rescan_from[0] = 0;
        complete(x, 4 + WINDOW + 1);
        from = x->rescan_from[0];
    }
    assert_int_equal(x->alarm, DSDN_E_TOO_LARGE);
    assert_int_equal(x->len, COUNT);
    shell_free(x);
}

/* 64 MiB: large batches ahead make room for nearer ones and are read again later. */
static void test_room(void **unused)
{
    (void)unused;
    enum { LARGE = 1 << 20, COUNT = 80 };
    struct shell *x = shell_new(true);
    struct dsdn_sequencer_stats stats;
    uint8_t *bytes = calloc(COUNT, LARGE);
    assert_non_null(bytes);
    complete(x, 1);
    for (uint64_t i = 0; i < COUNT; i++) {
        struct dsdn_header h = {.sequence = i, .body_len = LARGE - DSDN_BATCH_FIXED_LEN, .bundle_count = 1};
        uint8_t digest[32], *at = bytes + i * LARGE;
        memcpy(h.genesis, genesis, 32);
        if (i)
            dsdn_batch_hash(at - LARGE, h.prev);
        else
            memcpy(h.prev, genesis, 32);
        memcpy(h.publisher, authority.public_key, 32);
        dsdn_body_hash(at + DSDN_BATCH_FIXED_LEN, h.body_len, h.body_hash);
        dsdn_header_encode(&h, at);
        dsdn_batch_message(at, digest);
        dsdn_sign(&authority, digest, at + DSDN_HEADER_LEN);
    }
    for (uint64_t i = COUNT; i-- > 0;) { /* backwards, so that each is nearer than those held */
        struct dsdn_place place = {.height = 3 + i / 40, .blob_index = (uint32_t)i};
        enum dsdn_verdict verdict = dsdn_sequencer_blob(x->s, &place, bytes + i * LARGE, LARGE, NULL);
        assert_int_equal(verdict, i ? DSDN_BLOB_HELD : DSDN_BLOB_ACCEPTED);
    }
    dsdn_sequencer_stats(x->s, &stats);
    assert_int_equal(stats.held_batches, 64);
    struct dsdn_place place = {.height = 4, .blob_index = 70};
    assert_int_equal(dsdn_sequencer_blob(x->s, &place, bytes + 70 * LARGE, LARGE, NULL), DSDN_BLOB_DROPPED);
    struct made unknown = child_of(NULL, 0, 0, "u"), orphan = child_of(&unknown, 0, 0, "o");
    orphan = certified(&orphan, 1, 3);
    GIVES(HELD, x, 1, 1, 0, &orphan); /* a certificate that waits needs room too */
    for (int turns = 0; x->len < COUNT && turns < 5; turns++) {
        act(x);
        for (uint64_t i = 0; i < COUNT; i++) {
            place = (struct dsdn_place){.height = 3 + i / 40, .blob_index = (uint32_t)i};
            if (place.height >= x->rescan_from[0])
                dsdn_sequencer_blob(x->s, &place, bytes + i * LARGE, LARGE, NULL);
        }
    }
    assert_int_equal(x->len, COUNT);
    assert_int_equal(x->rollbacks, 0);
    dsdn_sequencer_stats(x->s, &stats);
    assert_true(stats.held_bytes_peak <= DSDN_SEQUENCER_BYTES);
    free(bytes);
    shell_free(x);
}

/* Many siblings by one key: the bytes of two are kept, the facts of all; one evidence pair. */
static void test_many_siblings(void **unused)
{
    (void)unused;
    struct shell *x = shell_new(true);
    struct dsdn_sequencer_stats stats;
    struct made m[6];
    complete(x, 1);
    for (uint32_t i = 0; i < 6; i++) {
        m[i] = child_of(NULL, 0, i, "s");
        enum dsdn_verdict verdict = give(x, 0, 8 - i % 3, i, &m[i]); /* heights 8 7 6 8 7 6 */
        assert_int_equal(verdict, i < 3 ? DSDN_BLOB_ACCEPTED : DSDN_BLOB_DROPPED);
    }
    act(x);
    assert_memory_equal(x->chain[1], m[2].hash, 32);
    assert_int_equal(x->evidence[DSDN_EVIDENCE_EQUIVOCATION], 1);
    dsdn_sequencer_stats(x->s, &stats);
    assert_int_equal(stats.unsettled, 6); /* the facts of all */
    assert_int_equal(stats.held_batches_peak, 3);
    shell_free(x);
}

/* One pair for each (sequence, prev), however many there are. */
static void test_pairs(void **unused)
{
    (void)unused;
    struct shell *x = shell_new(true);
    struct made a = child_of(NULL, 0, 0, "a"), b = child_of(NULL, 0, 0, "b");
    complete(x, 1);
    GIVES(ACCEPTED, x, 0, 2, 0, &a);
    GIVES(ACCEPTED, x, 0, 2, 1, &b);
    for (uint64_t i = 0; i < 6; i++) {
        struct made next = child_of(i < 3 ? &a : &b, 0, i, "");
        give(x, 0, 3, (uint32_t)i, &next);
        act(x);
        assert_int_equal(x->evidence[DSDN_EVIDENCE_EQUIVOCATION], i < 1 ? 1 : i < 3 ? 2 : 3);
    }
    shell_free(x);
}

/* Bytes that were read again can be given up again: then they are read once more. */
static void test_read_again_twice(void **unused)
{
    (void)unused;
    struct shell *x = shell_new(true);
    struct made good = child_of(NULL, 0, 0, "a"), other = child_of(NULL, 0, 1, "b");
    complete(x, 1);
    GIVES(ACCEPTED, x, 0, 5, 0, &good);
    GIVES(ACCEPTED, x, 0, 6, 0, &other);
    for (uint64_t origin = 9; origin < 11; origin++) {
        struct made rival = child_of(NULL, origin, 0, "c"), wrapped = certified(&rival, 1, 3);
        GIVES(ACCEPTED, x, 0, origin + 1, 0, &wrapped); /* stands above both, and takes the room of one */
        act(x);
        assert_memory_equal(x->chain[1], rival.hash, 32);
        x->rescan_from[0] = 0;
        complete(x, origin); /* it turns out invalid */
        assert_int_equal(x->rescan_from[0], 5);
        assert_int_equal(x->len, 0);
        GIVES(ACCEPTED, x, 0, 5, 0, &good);
    }
    act(x);
    assert_memory_equal(x->chain[1], good.hash, 32);
    shell_free(x);
}

static void test_restore(void **unused)
{
    (void)unused;
    struct shell *x = shell_new(true);
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_applied_facts facts[2], none;
    struct dsdn_fork_root root;
    struct made a = child_of(NULL, 0, 0, "a"), b = child_of(&a, 0, 0, "b"), ca = certified(&a, 1, 3);
    complete(x, 1);
    give(x, 0, 2, 0, &ca);
    give(x, 0, 3, 0, &b);
    act(x);
    assert_true(dsdn_sequencer_facts(x->s, 0, &facts[0]) && dsdn_sequencer_facts(x->s, 1, &facts[1]));
    assert_false(dsdn_sequencer_facts(x->s, 2, &none));
    dsdn_sequencer_root(x->s, &root);
    dsdn_sequencer_free(x->s);
    struct dsdn_sequencer_config config = {.primary = true, .sources = 3, .root = root};
    memcpy(config.genesis, genesis, 32);
    x->s = dsdn_sequencer_new(&config, &x->view, &error);
    assert_non_null(x->s);
    assert_int_equal(dsdn_sequencer_restore(x->s, b.bytes, b.len, &facts[1], &error), DSDN_E_CHAIN);
    assert_int_equal(dsdn_sequencer_restore(x->s, b.bytes, b.len, &facts[1], NULL), DSDN_E_CHAIN);
    assert_int_equal(dsdn_sequencer_restore(x->s, a.bytes, 40, &facts[0], &error), DSDN_E_TRUNCATED);
    assert_int_equal(dsdn_sequencer_restore(x->s, a.bytes, a.len, &facts[0], &error), 0);
    assert_int_equal(dsdn_sequencer_restore(x->s, b.bytes, b.len, &facts[1], &error), 0);
    uint64_t before = x->applied;
    act(x);
    assert_int_equal(x->applied, before);
    assert_int_equal(x->rollbacks, 0);
    complete(x, 3 + WINDOW);
    assert_int_equal(dsdn_sequencer_settled(x->s), 2);
    shell_free(x);
}

static void test_lost_head(void **unused)
{
    (void)unused;
    struct shell *x = shell_new(true);
    x->len = 3; /* the state is somewhere the sequencer was never told of */
    x->chain[3][0] = 9;
    act(x);
    act(x);
    assert_int_equal(x->alarms, 1);
    assert_int_equal(x->alarm, DSDN_E_CHAIN);
    shell_free(x);
}

/* Two headers are a pair as long as the first could still have been included bare. */
static void test_pair_within_the_lag(void **unused)
{
    (void)unused;
    for (uint64_t origin = LAG; origin <= LAG + 1; origin++) {
        struct shell *x = shell_new(true);
        struct made a = child_of(NULL, 0, 0, "a"), b = child_of(NULL, origin, 0, "b");
        GIVES(ACCEPTED, x, 0, 2, 0, &a);
        GIVES(ACCEPTED, x, 0, origin + 1, 0, &b);
        act(x);
        assert_int_equal(x->evidence[DSDN_EVIDENCE_EQUIVOCATION], origin == LAG);
        shell_free(x);
    }
}

static void test_a_known_head_with_a_lower_number_is_lost(void **unused)
{
    struct shell *x = shell_new(true);
    struct made a = child_of(NULL, 0, 0, "a");
    (void)unused;
    GIVES(ACCEPTED, x, 0, 2, 0, &a);
    memcpy(x->chain[0], a.hash, 32);
    act(x);
    assert_int_equal(x->alarm, DSDN_E_CHAIN);
    shell_free(x);
}

static void test_a_child_with_the_number_of_its_parent(void **unused)
{
    struct shell *x = shell_new(true);
    struct made a = child_of(NULL, 0, 0, "a"), b = child_of(&a, 0, 0, "b");
    struct dsdn_applied_facts facts;
    (void)unused;
    b.header.sequence = 0;
    seal(&b, &authority, "b");
    GIVES(ACCEPTED, x, 0, 2, 0, &a);
    act(x);
    assert_true(dsdn_sequencer_facts(x->s, 0, &facts));
    assert_int_equal(dsdn_sequencer_restore(x->s, b.bytes, b.len, &facts, NULL), DSDN_E_CHAIN);
    GIVES(HELD, x, 0, 3, 0, &b);
    complete(x, 3);
    assert_int_equal(x->judged, 1);
    assert_int_equal(x->applied, 1);
    shell_free(x);
}

static enum dsdn_judgement wait_for_needs(void *self, const struct dsdn_batch *batch, uint64_t *wait,
                                          struct dsdn_error *error)
{
    struct shell *x = self;
    (void)batch, (void)error;
    assert_int_equal(x->judged++, 0);
    *wait = x->needs;
    return DSDN_JUDGED_WAIT;
}

static void test_a_wait_without_a_height_is_for_the_next_one(void **unused)
{
    (void)unused;
    for (uint64_t read = 0; read <= 3; read += 3) {
        struct shell *x = shell_new(true);
        struct made a = child_of(NULL, 0, 0, "a");
        complete(x, read);
        x->view.judge = wait_for_needs;
        GIVES(ACCEPTED, x, 0, 2, 0, &a);
        act(x);
        assert_int_equal(x->waits, read + 1);
        x->view.judge = view_judge;
        complete(x, read + 1);
        assert_int_equal(x->applied, 1);
        shell_free(x);
    }
}

/* Only the heights of a primary are bounded by the settled origin. */
static void test_where_unknown_publishers_are_read_again(void **unused)
{
    (void)unused;
    for (int primary = 0; primary < 2; primary++) {
        struct shell *x = shell_new(primary);
        struct made a = child_of(NULL, 0, 0, "a"), b = child_of(&a, 0, 0, "b");
        seal(&b, &stranger, "b");
        GIVES(UNKNOWN_PUBLISHER, x, 0, 0, 0, &b);
        complete(x, 1);
        x->declares = 1;
        GIVES(ACCEPTED, x, 0, 2, 0, &a);
        act(x);
        assert_int_equal(x->rescans, 1);
        assert_int_equal(x->rescan_from[0], primary);
        shell_free(x);
    }
}

/* Batch 0 has no rival, and each later batch has one that lost. */
static void test_a_full_buffer_drops_only_older_rivals(void **unused)
{
    struct shell *x = shell_new(true);
    struct made first = child_of(NULL, 0, 0, "a"), tip = first, rival;
    (void)unused;
    GIVES(ACCEPTED, x, 0, 2, 0, &tip);
    act(x);
    for (uint32_t i = 1; i <= DSDN_SEQUENCER_BATCHES + 1; i++) {
        rival = child_of(&tip, 20, 0, "r");
        tip = child_of(&tip, 0, 0, "a");
        GIVES(ACCEPTED, x, 0, 2, i, &tip);
        act(x);
        GIVES(ACCEPTED, x, 1, 1, 0, &rival);
    }
    GIVES(DUPLICATE, x, 1, 1, 0, &rival);
    rival = child_of(&first, 20, 0, "r");
    GIVES(ACCEPTED, x, 1, 1, 0, &rival);
    shell_free(x);
}

int main(void)
{
    if (dsdn_sign_self_test(NULL)) return 1;
    keys_make();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_verdicts),
        cmocka_unit_test(test_signed_twice),
        cmocka_unit_test(test_invalid_leaves_room_for_a_sibling),
        cmocka_unit_test(test_rival),
        cmocka_unit_test(test_hold_and_read_again),
        cmocka_unit_test(test_hand_off_race),
        cmocka_unit_test(test_takeover),
        cmocka_unit_test(test_lowest_certificate),
        cmocka_unit_test(test_complete_again),
        cmocka_unit_test(test_set_of_tomorrow),
        cmocka_unit_test(test_provisional),
        cmocka_unit_test(test_upgrade_required),
        cmocka_unit_test(test_without_primary),
        cmocka_unit_test(test_window_overflow),
        cmocka_unit_test(test_far_and_low),
        cmocka_unit_test(test_full_tree),
        cmocka_unit_test(test_room),
        cmocka_unit_test(test_many_siblings),
        cmocka_unit_test(test_pairs),
        cmocka_unit_test(test_read_again_twice),
        cmocka_unit_test(test_restore),
        cmocka_unit_test(test_lost_head),
        cmocka_unit_test(test_pair_within_the_lag),
        cmocka_unit_test(test_a_known_head_with_a_lower_number_is_lost),
        cmocka_unit_test(test_a_child_with_the_number_of_its_parent),
        cmocka_unit_test(test_a_wait_without_a_height_is_for_the_next_one),
        cmocka_unit_test(test_where_unknown_publishers_are_read_again),
        cmocka_unit_test(test_a_full_buffer_drops_only_older_rivals),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
