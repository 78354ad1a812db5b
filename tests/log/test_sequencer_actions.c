/* link: --wrap=malloc --wrap=calloc --wrap=realloc --wrap=mmap --wrap=mremap */
/* What the sequencer asks for, word by word: every story names all actions, in their order and with their
 * heights, so that one too many is noticed like one that is missing. */
#include "tests/support/sequencer_util.h"

#include "tests/support/fail_nth.h"

#include <stdio.h>

static struct shell *x;
static struct made all[CHAIN];
static const char *names[CHAIN];
static int made_cnt;
static uint64_t asked[DSDN_ACTION_WAIT + 1];

static struct dsdn_sequencer_stats stats(void)
{
    struct dsdn_sequencer_stats s;
    dsdn_sequencer_stats(x->s, &s);
    return s;
}

/* A new sequencer and no batches yet; the primary is read up to height 1. */
static void begin(uint32_t max_unsettled)
{
    room = max_unsettled;
    x = shell_new(true);
    made_cnt = 0;
    memset(asked, 0, sizeof asked);
    complete(x, 1);
}

static void end(void)
{
    assert_int_equal(stats().rollbacks, asked[DSDN_ACTION_ROLLBACK]);
    assert_int_equal(stats().rescans, asked[DSDN_ACTION_RESCAN]);
    assert_int_equal(stats().evidence, asked[DSDN_ACTION_EVIDENCE]);
    shell_free(x);
}

/* Its name is its body, so one that begins with X is invalid. */
static struct made *batch(const struct made *parent, uint64_t origin, const char *name)
{
    names[made_cnt] = name;
    all[made_cnt] = child_of(parent, origin, (uint64_t)made_cnt, name);
    return &all[made_cnt++];
}

static struct made *sealed(struct made *m, const struct dsdn_sign_key *key)
{
    memset(m->header.publisher, 0, 32);
    seal(m, key, names[m - all]);
    return m;
}

/* In a DSDC, until the next call: set 1 is the quorum, set 2 the emergency store. */
static const struct made *wrapped(const struct made *m, uint32_t set)
{
    static struct made blob;
    blob = certified(m, set, set == 1 ? 3 : 1);
    return &blob;
}

/* The batch that these bytes are, or begin with its header and signature. */
static int which(struct dsdn_view bytes)
{
    for (int i = 0; i < made_cnt; i++)
        if ((bytes.len == all[i].len || bytes.len == DSDN_BATCH_FIXED_LEN) &&
            !memcmp(bytes.bytes, all[i].bytes, bytes.len))
            return i;
    fail_msg("%zu bytes that nobody made", bytes.len);
    return 0;
}

static void in_words(const struct dsdn_action *a, char *out, size_t cap)
{
    unsigned long long sequence = a->sequence, height = a->height;
    int i = a->bytes.len ? which(a->bytes) : 0;
    if (a->bytes.len) {
        assert_memory_equal(a->hash, all[i].hash, 32);
        assert_int_equal(a->sequence, all[i].header.sequence);
    }
    if (a->kind == DSDN_ACTION_APPLY)
        snprintf(out, cap, "apply %s%s%s", names[i], a->provisional ? " provisionally" : "",
                 a->certificate.len ? " with certificate" : "");
    else if (a->kind == DSDN_ACTION_ROLLBACK)
        snprintf(out, cap, "back to %llu", sequence);
    else if (a->kind == DSDN_ACTION_RESCAN)
        snprintf(out, cap, "read %u from %llu", a->source, height);
    else if (a->kind == DSDN_ACTION_ALARM)
        snprintf(out, cap, "%s at %llu", dsdn_error_name(a->code), sequence);
    else if (a->kind == DSDN_ACTION_WAIT)
        snprintf(out, cap, "%llu waits for %llu", sequence, height);
    else if (a->evidence == DSDN_EVIDENCE_INVALID)
        snprintf(out, cap, "%s%s is %s", names[i], a->bytes.len < all[i].len ? "'s header" : "",
                 dsdn_error_name(a->code));
    else
        snprintf(out, cap, "%s %s and %s", a->evidence == DSDN_EVIDENCE_EQUIVOCATION ? "signed" : "certified",
                 names[i], names[which(a->second)]);
}

/* Carries out one action; "" when there is none. */
static const char *next_one(void)
{
    static char text[128];
    struct dsdn_action a;
    if (!dsdn_sequencer_next(x->s, &a)) return "";
    asked[a.kind]++;
    in_words(&a, text, sizeof text);
    if (a.second.len) assert_int_equal(a.code, DSDN_E_EQUIVOCATION);
    if (a.kind == DSDN_ACTION_APPLY) {
        assert_int_equal(a.bytes.len, all[which(a.bytes)].len);
        memcpy(x->chain[++x->len], a.hash, 32);
    } else if (a.kind == DSDN_ACTION_ROLLBACK) {
        x->len = a.sequence;
        assert_memory_equal(a.hash, x->chain[x->len], 32);
    }
    return text;
}

static const char *actions(void)
{
    static char text[8192];
    size_t len = 0;
    text[0] = 0;
    for (const char *one; *(one = next_one());) {
        len += (size_t)snprintf(text + len, sizeof text - len, "%s%s", len ? ", " : "", one);
        assert_true(len < sizeof text);
    }
    return text;
}

#define ASKS(text) assert_string_equal(actions(), text)

static void read_to(uint64_t height)
{
    x->complete = height;
    dsdn_sequencer_complete(x->s, DSDN_SOURCE_PRIMARY, height);
}

/* Another sequencer for the same shell. */
static void start_at(const struct dsdn_fork_root *root, uint32_t sources)
{
    struct dsdn_sequencer_config config = {
        .primary = true, .sources = sources, .max_unsettled = room, .root = *root};
    memcpy(config.genesis, genesis, 32);
    dsdn_sequencer_free(x->s);
    x->s = dsdn_sequencer_new(&config, &x->view, NULL);
    memset(asked, 0, sizeof asked);
}

/* ---- verdicts ---- */

static void refuses(const struct made *m, enum dsdn_verdict verdict, int code, const char *part)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    const struct dsdn_place place = {.height = 9};
    assert_int_equal(dsdn_sequencer_blob(x->s, &place, m->bytes, m->len, &error), verdict);
    assert_int_equal(error.code, code);
    assert_non_null(strstr(error.message, part));
    if (verdict == DSDN_BLOB_INVALID) assert_int_equal(error.sequence, m->header.sequence);
}

static void test_reasons(void **unused)
{
    (void)unused;
    begin(0);
    struct made *a = batch(NULL, 0, "a"), *b = batch(a, 0, "b"), bad = *b;
    x->batch_max = (uint32_t)a->len;
    GIVES(ACCEPTED, x, 0, 2, 0, a);
    read_to(2 + WINDOW);
    ASKS("apply a");
    refuses(a, DSDN_BLOB_STALE, DSDN_E_CHAIN, "sequence 0 is already final");
    bad.len++;
    refuses(&bad, DSDN_BLOB_GARBAGE, DSDN_E_MALFORMED, "a blob of 418 bytes holds a batch of 417");
    bad.len--;
    bad.bytes[bad.len - 1] ^= 1;
    refuses(&bad, DSDN_BLOB_BODY_MISMATCH, DSDN_E_BODY_HASH, "");
    bad.bytes[DSDN_BATCH_FIXED_LEN - 1] ^= 1;
    refuses(&bad, DSDN_BLOB_BAD_SIGNATURE, DSDN_E_SIGNATURE, "batch signature");
    bad.bytes[36] ^= 1;
    refuses(&bad, DSDN_BLOB_WRONG_GENESIS, DSDN_E_WRONG_GENESIS, "");
    bad.bytes[0] ^= 1;
    refuses(&bad, DSDN_BLOB_GARBAGE, dsdn_header_decode(bad.bytes, bad.len, &bad.header, NULL), "DSDB");
    bad = *wrapped(b, 1);
    for (size_t len = 1; len < bad.len;
         len++) { /* each in memory of its own, where a sanitizer sees the end */
        uint8_t *cut = memcpy(malloc(len), bad.bytes, len);
        assert_int_equal(dsdn_sequencer_blob(x->s, &(struct dsdn_place){0}, cut, len, NULL),
                         DSDN_BLOB_GARBAGE);
        free(cut);
    }
    refuses(wrapped(b, 7), DSDN_BLOB_BAD_SIGNATURE, DSDN_E_SIGNATURE, "no certificate set 7");
    refuses(sealed(batch(a, 0, "s"), &stranger), DSDN_BLOB_UNKNOWN_PUBLISHER, DSDN_E_AUTHORITY, "not a known sequencer");
    struct made *t = sealed(batch(a, 0, "t"), NULL);
    refuses(wrapped(t, 2), DSDN_BLOB_BAD_SIGNATURE, DSDN_E_AUTHORITY, "needs a quorum");
    bad = certified(t, 1, 2);
    refuses(&bad, DSDN_BLOB_BAD_SIGNATURE, DSDN_E_SIGNATURE, "");
    bad = *wrapped(b, 2);
    bad.bytes[bad.len - b->len - 9] ^= 1;
    refuses(&bad, DSDN_BLOB_BAD_SIGNATURE, DSDN_E_SIGNATURE, "");
    struct made *far = batch(a, 0, "far");
    far->header.sequence = 1 + DSDN_SEQUENCER_AHEAD;
    refuses(sealed(far, &authority), DSDN_BLOB_OUT_OF_WINDOW, DSDN_E_AGAIN, "sequence 257");
    assert_int_equal(stats().unsettled, 0);
    ASKS("");

    refuses(batch(a, 0, "X"), DSDN_BLOB_INVALID, DSDN_E_TYPE_DISABLED, "no such event");
    x->batch_max--;
    refuses(b, DSDN_BLOB_INVALID, DSDN_E_TOO_LARGE, "above batch_max 416");
    ASKS("X is TYPE_DISABLED, signed b and X, b is TOO_LARGE");
    assert_int_equal(dsdn_sequencer_validity(x->s, b->hash), DSDN_INVALID);
    assert_int_equal(dsdn_sequencer_validity(x->s, a->hash), DSDN_VALID);
    assert_int_equal(dsdn_sequencer_validity(x->s, far->hash), DSDN_UNJUDGED);
    assert_int_equal(stats().held_bytes + stats().held_batches, 0);
    assert_string_equal(dsdn_verdict_text(DSDN_BLOB_STALE), "its sequence number is already final");
    end();
}

/* A copy is looked at if it tells something new, or brings bytes that are missing; otherwise not at all. */
static void test_copies(void **unused)
{
    (void)unused;
    begin(0);
    struct made *a = batch(NULL, 0, "a"), *b = batch(a, 0, "b"), *c = batch(b, 0, "c");
    a->header.time_ms = 5 * BLOCK_MS + 1;
    b->header.time_ms = 5 * BLOCK_MS;
    memcpy(b->header.prev, sealed(a, &authority)->hash, 32);
    memcpy(c->header.prev, sealed(b, &authority)->hash, 32);
    sealed(c, &authority);
    GIVES(ACCEPTED, x, 0, 3, 0, a); /* a millisecond too far ahead of its block */
    GIVES(DUPLICATE, x, 0, 3, 1, a);
    GIVES(HELD, x, 1, 3, 0, b);
    GIVES(HELD, x, 0, 3, 2, b);
    GIVES(DUPLICATE, x, 0, 3, 3, b);
    GIVES(HELD, x, 0, 3, 1, b);
    ASKS("");

    /* Two certificates wait; they differ in source, height or index. */
    for (uint32_t other = 0; other < 3; other++) {
        const struct made *m = other ? batch(c, 20 * (uint64_t)other, "d") : c;
        GIVES(HELD, x, 1, 5, 0, wrapped(m, 2));
        GIVES(HELD, x, 1 + (other == 0), 5 + (other == 1), other == 2, wrapped(m, 1));
        GIVES(DUPLICATE, x, 1, 5, 0, wrapped(m, 2));
        GIVES(DUPLICATE, x, 1 + (other == 0), 5 + (other == 1), other == 2, wrapped(m, 1));
    }
    uint64_t certificates = wrapped(c, 1)->len + certified(c, 2, 1).len - 2 * (4 + c->len);
    assert_int_equal(stats().held_batches, 5);
    assert_int_equal(stats().held_bytes, 5 * a->len + 3 * certificates);
    GIVES(ACCEPTED, x, 0, 4, 0, a);
    ASKS("apply a, apply b, apply c, EQUIVOCATION at 3, certified d and d");
    end();
}

static void test_carriers(void **unused)
{
    (void)unused;
    begin(0);
    struct made *a = batch(NULL, 0, "a"), *b = batch(a, 0, "b"), *rival = batch(NULL, 0, "r");
    assert_false(dsdn_sequencer_certified(x->s));
    GIVES(ACCEPTED, x, 2, 1, 0, wrapped(a, 2));
    GIVES(DUPLICATE, x, 2, 2, 0, wrapped(a, 2));
    GIVES(DUPLICATE, x, 0, 2, 0, wrapped(a, 7));
    assert_false(dsdn_sequencer_certified(x->s));
    GIVES(ACCEPTED, x, 1, 1, 0, wrapped(a, 1));
    GIVES(DUPLICATE, x, 1, 2, 0, wrapped(a, 1));
    assert_true(dsdn_sequencer_certified(x->s));
    ASKS("apply a");
    assert_false(dsdn_sequencer_certified(x->s));
    GIVES(INVALID, x, 1, 2, 0, wrapped(batch(a, 0, "X"), 1));
    assert_false(dsdn_sequencer_certified(x->s));
    GIVES(ACCEPTED, x, 2, 2, 0, wrapped(b, 2));
    ASKS("X is TYPE_DISABLED, signed b and X, apply b");
    assert_int_equal(dsdn_sequencer_finality(x->s, 0), DSDN_FINALITY_QUORUM);
    assert_int_equal(dsdn_sequencer_finality(x->s, 1), DSDN_FINALITY_EMERGENCY);
    assert_int_equal(dsdn_sequencer_finality(x->s, 2), DSDN_FINALITY_NONE);
    GIVES(ACCEPTED, x, 0, 2, 0, rival);
    ASKS("signed r and a, back to 0, apply r");

    /* Its parent is not applied any more: which set signed cannot be told, so either may be news. */
    GIVES(HELD, x, 1, 3, 0, wrapped(b, 1));
    GIVES(HELD, x, 2, 3, 0, wrapped(b, 2));
    assert_int_equal(dsdn_sequencer_finality(x->s, 1), DSDN_FINALITY_NONE);
    end();
}

/* A certificate that waited counts only if the set behind its parent signed it; and a batch is a child only
 * with the right sequence. */
static void test_parent_decides(void **unused)
{
    (void)unused;
    begin(0);
    x->retires = true;
    struct made *a = batch(NULL, 0, "a"), *b = batch(a, 0, "b"), *skips = batch(a, 0, "s");
    GIVES(HELD, x, 1, 1, 0, wrapped(b, 1));
    GIVES(ACCEPTED, x, 0, 2, 0, a);
    ASKS("apply a");
    assert_false(dsdn_sequencer_certified(x->s));
    skips->header.sequence++;
    GIVES(HELD, x, 0, 2, 1, sealed(skips, &authority));
    ASKS("");
    assert_int_equal(x->judged, 1);
    end();
}

/* ---- waiting for data ---- */

static void test_waiting(void **unused)
{
    (void)unused;
    for (int order = 0; order < 2; order++) {
        begin(0);
        struct made *a = batch(NULL, 0, "a"), *near = batch(a, 7, "near"), *far = batch(a, 20, "far");
        GIVES(ACCEPTED, x, 0, 2, 0, a);
        GIVES(HELD, x, 0, order ? 8 : 21, 0, order ? near : far);
        GIVES(HELD, x, 0, order ? 21 : 8, 0, order ? far : near);
        ASKS("apply a, 1 waits for 7");
        dsdn_sequencer_complete(x->s, 1, 30); /* not the primary */
        read_to(6);
        ASKS("");
        assert_int_equal(x->judged, 1);
        read_to(7);
        ASKS("apply near");
        assert_int_equal(x->judged, 2);
        end();
    }

    /* The state let data go that was reported: nothing settles on it, and it is reported again. */
    begin(0);
    struct made *a = batch(NULL, 0, "a"), *b = batch(a, 8, "b");
    GIVES(ACCEPTED, x, 0, 2, 0, a);
    assert_string_equal(next_one(), "apply a");
    read_to(8);
    dsdn_sequencer_complete(x->s, 0, 3); /* ignored */
    x->complete = 7;
    GIVES(ACCEPTED, x, 0, 9, 0, b);
    assert_int_equal(x->judged, 2);
    ASKS("1 waits for 8");
    assert_int_equal(dsdn_sequencer_settled(x->s), 0);
    read_to(8);
    ASKS("apply b");
    assert_int_equal(dsdn_sequencer_settled(x->s), 1);
    end();
}

static void test_confirming(void **unused)
{
    (void)unused;
    begin(0);
    struct made *a = batch(NULL, 5, "a"), *b = batch(a, 5, "b"), *c = batch(b, 10, "c"),
                *d = batch(c, 30, "d");
    GIVES(ACCEPTED, x, 1, 1, 0, wrapped(a, 1));
    assert_int_equal(dsdn_sequencer_validity(x->s, a->hash), DSDN_PROVISIONAL);
    GIVES(HELD, x, 1, 2, 0, wrapped(b, 1));
    GIVES(HELD, x, 1, 3, 0, wrapped(c, 1));
    ASKS("apply a provisionally, apply b provisionally, apply c provisionally");
    read_to(4);
    ASKS("");
    assert_int_equal(x->confirmed, 0);
    x->confirms = DSDN_JUDGED_HALT;
    read_to(5);
    ASKS("IO at 0, IO at 1");
    read_to(5); /* nothing came */
    ASKS("");
    x->confirms = DSDN_JUDGED_WAIT;
    read_to(6); /* it does not say for what: for the next height */
    ASKS("");
    x->needs = 9; /* more than it seemed to need */
    read_to(7);
    ASKS("");
    read_to(8);
    ASKS("");
    assert_int_equal(x->confirmed, 6);
    read_to(9); /* and that is gone again: the second one is not asked about */
    ASKS("");
    assert_int_equal(x->confirmed, 7);
    x->confirms = DSDN_JUDGED_VALID;
    read_to(9);
    ASKS("");
    assert_int_equal(x->confirmed, 9);
    assert_int_equal(dsdn_sequencer_validity(x->s, b->hash), DSDN_VALID);
    assert_int_equal(dsdn_sequencer_validity(x->s, c->hash), DSDN_PROVISIONAL);
    x->confirms = DSDN_JUDGED_INVALID;
    read_to(10);
    ASKS("c's header is CURSOR, back to 2");
    GIVES(HELD, x, 1, 4, 0, wrapped(d, 1));
    ASKS("");

    /* Data that comes between judging and applying is used. */
    GIVES(ACCEPTED, x, 2, 5, 0, wrapped(batch(b, 20, "X"), 2));
    read_to(20);
    ASKS("X is TYPE_DISABLED");
    assert_int_equal(x->confirmed, 10);
    end();
}

/* Two certificates off the primary hold the tip, unless one of the batches is invalid. */
static void test_undecided(void **unused)
{
    (void)unused;
    begin(0);
    struct made *a = batch(NULL, 0, "a"), *b = batch(a, 0, "b"), *bad = batch(a, 0, "X"),
                *c = batch(b, 0, "Xc");
    GIVES(HELD, x, 2, 1, 0, wrapped(b, 2));
    GIVES(HELD, x, 2, 2, 0, wrapped(bad, 2));
    GIVES(HELD, x, 2, 3, 0, c); /* nobody vouches for it, so nobody asks about it */
    GIVES(ACCEPTED, x, 0, 2, 0, a);
    ASKS("signed X and b, apply a, X is TYPE_DISABLED, apply b");
    assert_int_equal(x->judged, 3);
    end();
}

/* A batch that this program cannot judge stops it as long as that batch is chosen. */
static void test_halt(void **unused)
{
    (void)unused;
    begin(0);
    struct made *a = batch(NULL, 0, "a"), *new = batch(a, 0, "new"), *old = batch(a, 0, "old"), *tip = old;
    GIVES(ACCEPTED, x, 0, 2, 0, a);
    GIVES(HELD, x, 0, 4, 0, new);
    assert_string_equal(next_one(), "apply a");
    x->halt = true;
    ASKS("UPGRADE_REQUIRED at 1");
    GIVES(ACCEPTED, x, 0, 3, 5, new);
    read_to(2 + WINDOW);
    ASKS("");
    assert_int_equal(x->judged, 2);
    x->halt = false;
    GIVES(ACCEPTED, x, 0, 3, 0, old);
    read_to(3 + WINDOW);
    ASKS("signed old and new, apply old");
    for (uint32_t i = 0; i < 3; i++) { /* one of them takes its room in the tree */
        tip = batch(tip, 9, "n");
        GIVES(ACCEPTED, x, 0, 10, i, tip);
        ASKS("apply n");
    }
    end();
}

static void test_lost_and_found(void **unused)
{
    (void)unused;
    begin(0);
    struct made *a = batch(NULL, 0, "a"), *b = batch(a, 0, "b"), *c = batch(b, 0, "c"),
                *r = batch(NULL, 0, "r");
    GIVES(ACCEPTED, x, 0, 2, 0, a);
    GIVES(HELD, x, 0, 2, 1, b);
    GIVES(HELD, x, 0, 2, 2, c);
    GIVES(ACCEPTED, x, 0, 3, 0, r);
    memcpy(x->chain[x->len = 1], r->hash, 32); /* the shell goes its own ways: to a loser, ... */
    assert_string_equal(next_one(), "signed r and a");
    assert_string_equal(next_one(), "back to 0");
    memcpy(x->chain[x->len = 1], a->hash, 32); /* ... across to its sibling, ... */
    assert_string_equal(next_one(), "apply b");
    memcpy(x->chain[x->len = 5], b->hash, 32); /* ... and to where no batch is */
    read_to(30);
    ASKS("CHAIN at 5");
    assert_int_equal(dsdn_sequencer_settled(x->s), 0);
    x->len = 2;
    ASKS("apply c");
    assert_int_equal(dsdn_sequencer_settled(x->s), 3);
    memcpy(x->chain[x->len = 4], c->hash, 32);
    ASKS("CHAIN at 4");
    end();
}

/* ---- reading again ---- */

/* A third certificate that has to wait is let go.  Until it was read again nothing settles that it could
 * decide. */
static void test_settling_waits_for_what_was_let_go(void **unused)
{
    (void)unused;
    for (uint64_t i = 0; i < 4; i++) {
        const uint64_t close = 3 + WINDOW, gone = close + i % 2, here = close + i / 2;
        begin(0);
        struct made *a = batch(NULL, 0, "a"), *b = batch(a, 0, "b");
        GIVES(HELD, x, 0, 3, 0, b);
        GIVES(HELD, x, 1, 1, 0, wrapped(b, 1));
        GIVES(HELD, x, 2, 1, 0, wrapped(b, 2));
        GIVES(HELD, x, 0, gone, 0, wrapped(b, 1));
        assert_int_equal(dsdn_sequencer_rescan_from(x->s, 0), gone);
        assert_int_equal(dsdn_sequencer_rescan_from(x->s, 1), DSDN_HEIGHT_NONE);
        read_to(here);
        ASKS("");
        GIVES(ACCEPTED, x, 0, 2, 0, a);
        ASKS(gone == close ? "apply a, apply b, read 0 from 9" : "apply a, apply b, read 0 from 10");
        assert_int_equal(dsdn_sequencer_settled(x->s), gone == close ? 1 : 2);
        read_to(close);
        ASKS("");
        assert_int_equal(dsdn_sequencer_settled(x->s), 2);
        assert_int_equal(stats().held_bytes, 0);
        end();
    }
}

/* To be asked for a height says nothing about those below it, whether or not any was reported before. */
static void test_reading_again_completes_nothing(void **unused)
{
    (void)unused;
    for (int reported = 0; reported < 2; reported++) {
        struct dsdn_fork_root root;
        begin(0);
        dsdn_sequencer_root(x->s, &root);
        if (!reported) start_at(&root, 3);
        struct made *a = batch(NULL, 0, "a");
        GIVES(UNKNOWN_PUBLISHER, x, 0, 30, 0, sealed(batch(a, 0, "s"), &stranger));
        GIVES(ACCEPTED, x, 0, 2, 0, a);
        x->group_announced = true;
        ASKS("apply a, read 0 from 30");
        assert_int_equal(dsdn_sequencer_settled(x->s), 0);
        end();
    }
}

/* Bytes are read again at the lowest place on the primary, else where they were seen last; asked for once. */
static void test_bytes_again(void **unused)
{
    (void)unused;
    static const char *const again[] = {"back to 0, read 2 from 7", "back to 0, read 0 from 4",
                                        "back to 0, read 0 from 3", "back to 0, apply a"};
    for (int how = 0; how < 4; how++) {
        begin(0);
        struct made *a = batch(NULL, 0, "a"), *r = batch(NULL, 6, "r");
        GIVES(ACCEPTED, x, 2, 7, 0, wrapped(a, 2));
        if (how) GIVES(ACCEPTED, x, 0, 4, 0, a);
        if (how == 2) GIVES(ACCEPTED, x, 0, 3, 0, wrapped(a, 2));
        if (how == 1) GIVES(ACCEPTED, x, 0, 5, 0, wrapped(a, 2));
        ASKS("apply a");
        GIVES(ACCEPTED, x, how ? 0 : 1, 7, 0, wrapped(r, 1));
        assert_string_equal(next_one(), "signed r and a");
        assert_string_equal(next_one(), "back to 0");
        if (how == 3) dsdn_sequencer_keep(x->s, a->bytes, a->len);
        dsdn_sequencer_keep(x->s, batch(a, 0, "unknown")->bytes, a->len);
        ASKS("apply r provisionally");
        read_to(6);
        assert_string_equal(next_one(), "r's header is CURSOR");
        ASKS(again[how]);
        if (how < 3) { /* a false batch brings nothing; a good one in a false certificate its bytes */
            struct made bad = *a;
            bad.bytes[DSDN_HEADER_LEN] ^= 1;
            GIVES(BAD_SIGNATURE, x, 0, 8, 0, &bad);
            bad = *a;
            bad.bytes[a->len - 1] ^= 1;
            GIVES(BODY_MISMATCH, x, 0, 8, 0, &bad);
            ASKS("");
            GIVES(BAD_SIGNATURE, x, 0, 8, 0, wrapped(a, 7));
            ASKS("apply a");
        }
        end();
    }
}

/* What nobody known signed: the lowest height of each source is read again, once, when rights have changed.
 */
static void test_strangers(void **unused)
{
    (void)unused;
    for (uint64_t low = 4; low <= 7; low++) {
        begin(0);
        struct made *a = batch(NULL, 5, "a"), *b = batch(a, 5, "b"), *c = batch(b, 5, "c"),
                    *d = batch(c, 5, "d");
        struct made *s = sealed(batch(d, 5, "s"), &stranger), weak = certified(a, 1, 2);
        GIVES(UNKNOWN_PUBLISHER, x, 0, 9, 0, s);
        GIVES(UNKNOWN_PUBLISHER, x, 0, low, 0, s);
        GIVES(UNKNOWN_PUBLISHER, x, 0, 8, 0, s);
        GIVES(BAD_SIGNATURE, x, 2, 3, 0, wrapped(d, 7));
        /* These can never count. */
        GIVES(UNKNOWN_PUBLISHER, x, 1, 1, 0, sealed(batch(d, 5, "t"), NULL));
        GIVES(UNKNOWN_PUBLISHER, x, 1, 1, 0, sealed(batch(NULL, 5, "s"), &stranger));
        GIVES(BAD_SIGNATURE, x, 1, 1, 0, &weak);
        GIVES(ACCEPTED, x, 0, 6, 1, a);
        read_to(6 + WINDOW);
        ASKS("apply a");
        x->group_announced = true;
        GIVES(ACCEPTED, x, 0, 13, 0, b);
        ASKS(low == 7 ? "apply b, read 0 from 7, read 2 from 3" : "apply b, read 0 from 6, read 2 from 3");
        x->rights_untold = true; /* every batch is a change */
        GIVES(ACCEPTED, x, 0, 13, 1, c);
        ASKS("apply c");
        GIVES(UNKNOWN_PUBLISHER, x, 1, 0, 0, s);
        GIVES(ACCEPTED, x, 0, 13, 2, d);
        ASKS("apply d, read 1 from 0");
        end();
    }
}

/* A full tree is one alarm.  What it could not take beside the applied chain is wanted when that chain is
 * left, a sibling is invalid, or there is room again; what is ahead, when the tip is there. */
static void test_beside(void **unused)
{
    (void)unused;
    static const char *const then[] = {"read 0 from 5, read 1 from 2",
                                       "back to 0, apply r, read 0 from 5, read 1 from 2",
                                       "X is TYPE_DISABLED, read 0 from 5, read 1 from 2"};
    for (int why = 0; why < 3; why++) {
        begin(4);
        struct made *a = batch(NULL, 0, "a"), *r = batch(NULL, 0, "r"), *bad = batch(a, 3, "X");
        struct made *b = batch(a, 0, "b"), *c = batch(b, 0, "c");
        GIVES(ACCEPTED, x, 0, 2, 0, a);
        GIVES(ACCEPTED, x, 0, 3, 0, r);
        GIVES(HELD, x, 0, why == 2 ? 4 : 30, 0, bad);
        ASKS("signed r and a, apply a, 1 waits for 3");
        GIVES(DROPPED, x, 0, 6, 0, b);
        GIVES(DROPPED, x, 0, 5, 0, b);
        GIVES(DROPPED, x, 0, 7, 0, b);
        GIVES(DROPPED, x, 1, 2, 0, b);
        GIVES(DROPPED, x, 2, 1, 0, c);
        ASKS("TOO_LARGE at 1");
        if (why == 0) read_to(2 + WINDOW);
        if (why == 1) GIVES(ACCEPTED, x, 0, 4, 1, wrapped(r, 1));
        if (why == 2) read_to(3);
        ASKS(then[why]);
        assert_int_equal(dsdn_sequencer_rescan_from(x->s, 2), 1);
        if (why == 0) {
            GIVES(ACCEPTED, x, 0, 5, 0, b);
            ASKS("signed b and X, apply b, read 2 from 1");
            GIVES(ACCEPTED, x, 0, 8, 0, c);
            GIVES(DROPPED, x, 0, 9, 1, batch(c, 1, "d"));
            ASKS("TOO_LARGE at 3, apply c, read 0 from 9");
        }
        if (why == 2) { /* once */
            GIVES(ACCEPTED, x, 0, 4, 1, wrapped(r, 1));
            ASKS("back to 0, apply r");
        }
        end();
    }
}

/* ---- room ---- */

static bool is_held(const struct made *m)
{
    struct made garbled = *m; /* it is looked at only if the bytes are wanted */
    garbled.bytes[DSDN_HEADER_LEN] ^= 1;
    return give(x, 1, 1, 0, &garbled) == DSDN_BLOB_DUPLICATE;
}

/* Who gives up its bytes: the batch furthest ahead, else the oldest loser; never one for a later batch. */
static void test_who_makes_room(void **unused)
{
    (void)unused;
    enum { ALL = DSDN_SEQUENCER_BATCHES };
    begin(0);
    for (uint32_t i = 0; i < ALL; i++) batch(i ? &all[i - 1] : NULL, 0, "");
    for (uint32_t i = 1; i < ALL; i++) GIVES(HELD, x, 0, 2, i, &all[i]);
    GIVES(HELD, x, 1, 1, 0, batch(&all[9], 20, ""));
    assert_true(is_held(&all[ALL - 1]));
    refuses(batch(&all[ALL - 2], 20, ""), DSDN_BLOB_DROPPED, DSDN_E_NO_MEMORY, "is full");
    GIVES(HELD, x, 1, 1, 0, batch(&all[ALL - 3], 20, ""));
    assert_true(!is_held(&all[ALL - 1]) && is_held(&all[ALL - 2]));
    assert_int_equal(stats().held_batches_peak, ALL);
    assert_int_equal(stats().held_bytes_peak, ALL * all[0].len);
    end();

    begin(0);
    struct made *tip = NULL, *losers[ALL];
    for (uint32_t i = 0; i <= ALL; i++) {
        struct made *parent = tip;
        tip = batch(parent, 0, "a");
        GIVES(ACCEPTED, x, 0, 2, i, tip);
        ASKS("apply a");
        if (i < ALL) GIVES(ACCEPTED, x, 1, 1, 0, losers[i] = batch(parent, 20, "r"));
    }
    assert_true(!is_held(losers[0]) && is_held(losers[1]));
    GIVES(ACCEPTED, x, 1, 1, 0, batch(NULL, 40, "s"));
    GIVES(ACCEPTED, x, 1, 1, 0, losers[0]);
    assert_true(!is_held(losers[ALL - 1]) && is_held(losers[1]));
    assert_true(stats().memory_bytes > stats().held_bytes + 700ull * 2 * ALL);
    end();
}

/* Of three siblings the chosen one keeps its bytes. */
static void test_siblings(void **unused)
{
    (void)unused;
    begin(0);
    struct made *a = batch(NULL, 0, "a"), *b = batch(NULL, 0, "b"), *c = batch(NULL, 0, "c"),
                *d = batch(NULL, 0, "d");
    GIVES(ACCEPTED, x, 0, 5, 0, a);
    GIVES(ACCEPTED, x, 0, 6, 0, b);
    refuses(c, DSDN_BLOB_DROPPED, DSDN_E_EQUIVOCATION, "two competing batches");
    GIVES(ACCEPTED, x, 0, 4, 0, d);
    GIVES(ACCEPTED, x, 0, 3, 0, c);
    assert_int_equal(stats().held_batches, 2);
    assert_true(is_held(c) && is_held(a) + is_held(b) + is_held(d) == 1);
    GIVES(ACCEPTED, x, 0, 2, 0, a);
    assert_true(is_held(a) && stats().held_batches == 2);
    ASKS("signed b and a, apply a");
    GIVES(ACCEPTED, x, 0, 3, 1, batch(a, 0, "next"));
    assert_true(stats().held_batches_peak == 3 && stats().held_bytes_peak == 3 * a->len);
    end();
}

/* Evidence and alarms that nobody takes: the first ones stay, in their order. */
static void test_untaken(void **unused)
{
    (void)unused;
    begin(0);
    struct made *tip = NULL;
    for (uint32_t i = 0; i < 6; i++) {
        tip = batch(tip, 0, "a");
        GIVES(ACCEPTED, x, 0, 2, i, wrapped(tip, 1));
        ASKS("apply a");
    }
    for (int i = 0; i < 5; i++)
        GIVES(ACCEPTED, x, 1, 1, 0, wrapped(batch(i ? &all[i - 1] : NULL, 20, "r"), 1));
    ASKS("EQUIVOCATION at 0, EQUIVOCATION at 1, EQUIVOCATION at 2, EQUIVOCATION at 3, certified r and a, "
         "certified r and a, certified r and a, certified r and a, certified r and a");
    int first = made_cnt;
    for (int i = 0; i < 33; i++) GIVES(INVALID, x, 1, 1, 0, batch(tip, 0, "X")); /* and one pair */
    GIVES(ACCEPTED, x, 1, 1, 0, wrapped(batch(&all[4], 0, "r"), 1));
    assert_int_equal(stats().evidence_lost, 4);
    assert_int_equal(stats().held_batches, 6);
    assert_string_equal(next_one(), "EQUIVOCATION at 5");
    for (int i = 0; i < 32; i++, asked[DSDN_ACTION_EVIDENCE]++) {
        struct dsdn_action a;
        assert_true(dsdn_sequencer_next(x->s, &a));
        assert_int_equal(which(a.bytes), first + (i < 2 ? i : i - 1));
    }
    ASKS("");
    end();
}

/* A takeover goes into the log with the certificate that it counts by. */
static void test_takeover_certificate(void **unused)
{
    (void)unused;
    for (int early = 0; early < 2; early++) {
        begin(0);
        struct made *a = batch(NULL, 0, "a"), *t = sealed(batch(a, 0, "t"), NULL), *b = batch(t, 0, "b");
        struct made first = *wrapped(t, 1), second = certified(t, 1, 4);
        struct dsdn_action action;
        GIVES(ACCEPTED, x, 0, 2, 0, a);
        if (!early) ASKS("apply a");
        give(x, 1, 1, 0, &first);
        give(x, 0, 3, 0, &second);
        GIVES(HELD, x, 0, 3, 1, wrapped(b, 1));
        if (early) assert_string_equal(next_one(), "apply a");
        assert_true(dsdn_sequencer_next(x->s, &action));
        assert_int_equal(action.certificate.len, first.len - 4 - t->len);
        assert_memory_equal(action.certificate.bytes, first.bytes + 4, action.certificate.len);
        ASKS("apply t with certificate, apply b");
        assert_int_equal(stats().held_bytes, action.certificate.len);
        GIVES(HELD, x, 1, 1, 0, wrapped(batch(batch(a, 20, "lost"), 20, "orphan"), 1));
        GIVES(HELD, x, 2, 1, 0, wrapped(&all[made_cnt - 1], 2));
        read_to(3 + WINDOW);
        ASKS("");
        assert_int_equal(stats().held_bytes + stats().held_batches + stats().unsettled, 0);
        end();
    }
}

/* Whichever allocation fails, what it was for is asked for again, from its height. */
static void test_no_memory(void **unused)
{
    (void)unused;
    enum { COUNT = 64 };
    for (unsigned n = 1, more = 1; more; n++) {
        struct dsdn_sequencer_config config = {.sources = DSDN_SEQUENCER_SOURCES};
        struct dsdn_error error = DSDN_ERROR_INIT;
        begin(0);
        fail_only(n);
        struct dsdn_sequencer *s = dsdn_sequencer_new(&config, &x->view, &error);
        more = !fail_nth(0);
        assert_int_equal(error.code, more ? DSDN_E_NO_MEMORY : 0);
        assert_int_equal(s == NULL, more);
        dsdn_sequencer_free(s);
        end();
    }
    for (int i = 0; i < COUNT; i++) batch(i ? &all[i - 1] : NULL, 0, "a");
    for (int early = 0; early < 2; early++) {
        for (unsigned n = 1, more = 1; more; n++) { /* the last batch makes both tables grow */
            const struct made *last = wrapped(&all[COUNT - 1], 1);
            begin(0);
            made_cnt = COUNT;
            for (uint32_t i = 0; i < COUNT - 1; i++) give(x, 0, 2, i, &all[i]);
            if (!early) actions();
            fail_only(n);
            give(x, 0, 7, 0, last);
            more = !fail_nth(0);
            if (early) assert_string_equal(next_one(), "apply a");
            const char *said = strstr(actions(), "read");
            if (more) assert_string_equal(said ? said : "", "read 0 from 7");
            assert_int_equal(x->len, COUNT - more);
            give(x, 0, 7, 0, last);
            ASKS(more ? "apply a" : "");
            assert_int_equal(stats().unsettled, COUNT);
            assert_int_equal(stats().held_bytes, 0);
            end();
        }
    }
}

/* ---- beginning ---- */

static void test_restoring(void **unused)
{
    (void)unused;
    struct dsdn_applied_facts facts[2], again;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_fork_root root;
    begin(0);
    struct made *a = batch(NULL, 5, "a"), *b = batch(a, 5, "b"), *c = batch(b, 20, "c"),
                *r = batch(a, 5, "r");
    GIVES(ACCEPTED, x, 0, 6, 0, a);
    GIVES(HELD, x, 0, 7, 3, b);
    GIVES(HELD, x, 1, 4, 2, wrapped(c, 1));
    read_to(6 + WINDOW);
    ASKS("apply a, apply b, apply c provisionally");
    assert_false(dsdn_sequencer_facts(x->s, 0, &again));
    assert_true(dsdn_sequencer_facts(x->s, 1, &facts[0]) && dsdn_sequencer_facts(x->s, 2, &facts[1]));
    assert_true(!facts[0].provisional && facts[0].place.height == 7 && facts[0].place.blob_index == 3);
    assert_true(facts[1].provisional && facts[1].place.source == 1 && facts[1].limits.fork_window == WINDOW);
    dsdn_sequencer_root(x->s, &root);
    start_at(&root, 0);
    assert_null(x->s);
    start_at(&root, DSDN_SEQUENCER_SOURCES + 1);
    assert_null(x->s);

    room = 2;
    start_at(&root, 1);
    assert_int_equal(dsdn_sequencer_restore(x->s, b->bytes + 1, b->len, &facts[0], NULL),
                     dsdn_header_decode(b->bytes + 1, b->len, &(struct dsdn_header){0}, NULL));
    assert_int_equal(dsdn_sequencer_restore(x->s, b->bytes, DSDN_BATCH_FIXED_LEN - 1, &facts[0], NULL),
                     DSDN_E_TRUNCATED);
    assert_int_equal(dsdn_sequencer_restore(x->s, r->bytes, DSDN_BATCH_FIXED_LEN, &facts[0], NULL), 0);
    assert_int_equal(dsdn_sequencer_restore(x->s, c->bytes, c->len, &facts[1], &error), DSDN_E_CHAIN);
    assert_true(error.code == DSDN_E_CHAIN && error.sequence == 2);
    struct made *next = batch(r, 5, "s");
    assert_int_equal(dsdn_sequencer_restore(x->s, next->bytes, next->len, &facts[1], &error),
                     DSDN_E_TOO_LARGE);
    assert_int_equal(error.code, DSDN_E_TOO_LARGE);
    next->header.sequence++;
    assert_int_equal(
        dsdn_sequencer_restore(x->s, sealed(next, &authority)->bytes, next->len, &facts[1], NULL),
        DSDN_E_CHAIN);

    room = 0;
    start_at(&root, 3);
    facts[0].limits.fork_window = 2;
    assert_int_equal(dsdn_sequencer_restore(x->s, b->bytes, b->len, &facts[0], NULL), 0);
    assert_int_equal(dsdn_sequencer_restore(x->s, c->bytes, c->len, &facts[1], NULL), 0);
    assert_true(dsdn_sequencer_facts(x->s, 1, &again) && !again.provisional && again.limits.fork_window == 2);
    read_to(19);
    ASKS("");
    read_to(20);
    ASKS("c's header is CURSOR, back to 2");

    /* Data up to the root's origin is there without a report. */
    x->len = 1;
    start_at(&root, 3);
    x->judged = 0;
    GIVES(ACCEPTED, x, 0, 7, 0, batch(a, 6, "later"));
    ASKS("1 waits for 6");
    GIVES(ACCEPTED, x, 0, 8, 0, b);
    assert_int_equal(x->judged, 1);
    ASKS("signed b and later, apply b");
    end();
}

int main(void)
{
    if (dsdn_sign_self_test(NULL)) return 1;
    keys_make();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_reasons),
        cmocka_unit_test(test_copies),
        cmocka_unit_test(test_carriers),
        cmocka_unit_test(test_parent_decides),
        cmocka_unit_test(test_waiting),
        cmocka_unit_test(test_reading_again_completes_nothing),
        cmocka_unit_test(test_confirming),
        cmocka_unit_test(test_undecided),
        cmocka_unit_test(test_halt),
        cmocka_unit_test(test_lost_and_found),
        cmocka_unit_test(test_settling_waits_for_what_was_let_go),
        cmocka_unit_test(test_bytes_again),
        cmocka_unit_test(test_strangers),
        cmocka_unit_test(test_beside),
        cmocka_unit_test(test_who_makes_room),
        cmocka_unit_test(test_siblings),
        cmocka_unit_test(test_untaken),
        cmocka_unit_test(test_takeover_certificate),
        cmocka_unit_test(test_no_memory),
        cmocka_unit_test(test_restoring),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
