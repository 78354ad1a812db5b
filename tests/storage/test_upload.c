/* link: --wrap=dsdn_key_require_seed */
/* Uploads on a network with the real reducers: "stored" is said when it is true, whatever happens on the way.
 */
#include "tests/support/fail_call.h"
#include "tests/support/files_util.h"
#include "tests/support/scale.h"

#include "log/external_key.h"
#include "products/storage/files/upload_private.h"

static struct path folder;

static const char *journal_path(void)
{
    static char path[PATH_MAX + 16];
    snprintf(path, sizeof path, "%s/journal", folder.text);
    return path;
}

static uint32_t objects(struct net *n)
{
    const struct dsdn_table *t = &state(n->w)->tables[dsdn_TABLE_object];
    uint32_t cnt = 0;
    for (uint32_t row = 0; row < t->row_end; row++)
        cnt += dsdn_table_live(t, row) && !dsdn_object_at(state(n->w), row)->deleted;
    return cnt;
}

/* Bytes of the file in a chunk of four segments. */
enum { PART = 4 * DSDN_FILE_TEXT };

static void sizes(void **unused)
{
    (void)unused;
    static const uint64_t all[] = {0,
                                   1,
                                   DSDN_FILE_INSIDE,
                                   DSDN_FILE_INSIDE + 1,
                                   5 * PART - 1,
                                   5 * PART,
                                   5 * PART + 1,
                                   4 * DSDN_LEAF_BYTES + 9};
    for (uint8_t enc = 0; enc <= 2; enc++)
        for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
            struct net *n = net_new(4, all[i], i);
            upload_all(n, folder.text, enc);
            check_whole(n);
            assert_int_equal(objects(n), 1);
            uint32_t sent =
                n->sent; /* once more: a public file is there already, a private one is another one */
            upload_all(n, folder.text, enc);
            assert_int_equal(n->sent, enc ? 2 * sent : sent);
            assert_int_equal(objects(n), enc ? 2 : 1);
            check_whole(n);
            net_free(n);
        }
}

/* Failing nodes, lost bundles. */
static void trouble(void **unused)
{
    (void)unused;
    for (uint32_t i = 0; i < 12; i++) {
        struct net *n = net_new(4, 9 * PART + i, i);
        n->failures = i * 4;
        n->bundles_lost = i % 3;
        upload_all(n, folder.text, DSDN_FILE_XCHACHA);
        check_whole(n);
        net_free(n);
    }
}

/* A node that does not answer is asked once a minute, whatever the number of chunks, and named. */
static void silent_node(void **unused)
{
    (void)unused;
    struct net *n = net_new(3, 60 * PART, 3);
    struct dsdn_upload_options o = upload_options(n, &dsdn_io_system, journal_path(), 0);
    const struct dsdn_upload_world world = upload_world(n);
    struct dsdn_upload_status status;
    struct dsdn_upload *u;
    enum dsdn_upload_next next;
    n->silent = &n->w->node[2];
    must(dsdn_upload_open(&o, &world, &u, &error));
    must(upload_drive(n, u, 40, &next));
    dsdn_upload_status(u, &status);
    assert_int_equal(status.sent, status.chunks);
    assert_true(n->in_vain >= 1 && n->in_vain <= 4); /* as many as are under way at once */
    n->silent = NULL;
    must(upload_drive(n, u, 400, &next));
    assert_int_equal(next, DSDN_UPLOAD_DONE);
    dsdn_upload_status(u, &status);
    memcpy(n->object, status.object, 32);
    dsdn_upload_free(u);
    check_whole(n);
    net_free(n);
}

/* A small file goes to each node that is to have it, before the log says anything.  Who does not answer gets
 * it from the others. */
static void small_to_all(void **unused)
{
    (void)unused;
    for (uint32_t answer = 1; answer <= 3; answer++) {
        struct net *n = net_new(3, 1000, 3);
        struct dsdn_upload_options o = upload_options(n, &dsdn_io_system, journal_path(), DSDN_FILE_XCHACHA);
        const struct dsdn_upload_world world = upload_world(n);
        struct dsdn_upload_status status;
        struct dsdn_upload *u;
        enum dsdn_upload_next next = DSDN_UPLOAD_WORK;
        uint32_t sends = 0;
        must(dsdn_upload_open(&o, &world, &u, &error));
        while (next == DSDN_UPLOAD_WORK) {
            must(dsdn_upload_step(u, n->now_ms, &next, &error));
            if (!n->parcel_cnt) continue;
            assert_int_equal(n->parcel_cnt, 1);
            struct dsdn_upload_parcel p = n->parcel[--n->parcel_cnt];
            if (sends++ < answer) net_take(n, &p);
            dsdn_upload_sent(u, 0, sends <= answer ? 0 : DSDN_E_AGAIN);
            next = DSDN_UPLOAD_WORK;
        }
        assert_int_equal(n->sent, answer);
        assert_int_equal(sends, answer < 3 ? answer + 1 : 3);
        must(upload_drive(n, u, 400, &next));
        assert_int_equal(next, DSDN_UPLOAD_DONE);
        assert_int_equal(n->sent, answer);
        dsdn_upload_status(u, &status);
        memcpy(n->object, status.object, 32);
        dsdn_upload_free(u);
        check_whole(n);
        net_free(n);
    }
}

/* Private chunks go while the file is read.  Killed then, the upload goes on with what no node has. */
static void sent_while_read(void **unused)
{
    (void)unused;
    struct net *n = net_new(3, 30 * PART, 5);
    struct dsdn_upload_options o = upload_options(n, &dsdn_io_system, journal_path(), DSDN_FILE_XCHACHA);
    const struct dsdn_upload_world world = upload_world(n);
    struct dsdn_upload_status status;
    struct dsdn_upload *u;
    enum dsdn_upload_next next;
    must(dsdn_upload_open(&o, &world, &u, &error));
    must(upload_drive(n, u, 3, &next));
    dsdn_upload_status(u, &status);
    assert_int_equal(status.phase, DSDN_UPLOAD_READING);
    assert_true(n->sent >= 8);
    dsdn_upload_free(u);
    n->parcel_cnt = 0;
    upload_all(n, folder.text, DSDN_FILE_XCHACHA);
    assert_true(n->sent <= 31 + 4); /* what was under way, twice */
    check_whole(n);
    o.read_first = true; /* then nothing goes before the end is known */
    n->sent = 0;
    must(dsdn_upload_open(&o, &world, &u, &error));
    do must(dsdn_upload_step(u, n->now_ms, &next, &error)), dsdn_upload_status(u, &status);
    while (status.phase == DSDN_UPLOAD_READING);
    assert_int_equal(n->parcel_cnt, 0);
    dsdn_upload_free(u);
    unlink(journal_path());
    net_free(n);
}

static void nobody_answers(void **unused)
{
    (void)unused;
    struct net *n = net_new(3, 5 * PART, 5);
    struct dsdn_upload_options o = upload_options(n, &dsdn_io_system, journal_path(), DSDN_FILE_XCHACHA);
    const struct dsdn_upload_world world = upload_world(n);
    struct dsdn_upload_status status;
    struct dsdn_upload *u;
    enum dsdn_upload_next next;
    char said[128];
    n->failures = 1000;
    must(dsdn_upload_open(&o, &world, &u, &error));
    must(upload_drive(n, u, 12, &next));
    dsdn_upload_status(u, &status);
    dsdn_upload_say(&status, NULL, said, sizeof said);
    assert_string_equal(said, "sent 0 of 6 chunks; no node assigned to the others responds");
    n->failure = DSDN_E_NO_SPACE;
    must(upload_drive(n, u, 12, &next));
    dsdn_upload_status(u, &status);
    dsdn_upload_say(&status, NULL, said, sizeof said);
    assert_string_equal(
        said, "sent 0 of 6 chunks; no node assigned to the others has free space");
    n->failures = 0;
    must(upload_drive(n, u, 400, &next));
    assert_int_equal(next, DSDN_UPLOAD_DONE);
    dsdn_upload_free(u);
    net_free(n);
}

static void too_few_nodes(void **unused)
{
    (void)unused;
    struct net *n = net_new(2, 3 * PART, 1);
    struct dsdn_upload_options o = upload_options(n, &dsdn_io_system, journal_path(), DSDN_FILE_XCHACHA);
    const struct dsdn_upload_world world = upload_world(n);
    struct dsdn_upload_status status;
    struct dsdn_upload *u;
    enum dsdn_upload_next next;
    char said[128];
    must(dsdn_upload_open(&o, &world, &u, &error));
    must(upload_drive(n, u, 50, &next));
    assert_int_equal(next, DSDN_UPLOAD_WAIT);
    dsdn_upload_status(u, &status);
    dsdn_upload_say(&status, NULL, said, sizeof said);
    assert_string_equal(said, "stored 2 of 3, waiting for a node in any zone");
    active_node(n->w, 2, "c");
    n->nodes = 3;
    must(upload_drive(n, u, 50, &next));
    assert_int_equal(next, DSDN_UPLOAD_DONE);
    dsdn_upload_status(u, &status);
    dsdn_upload_say(&status, NULL, said, sizeof said);
    assert_string_equal(said, "stored");
    assert_int_equal(status.live, 3);
    memcpy(n->object, status.object, 32);
    dsdn_upload_free(u);
    check_whole(n);
    net_free(n);
}

/* What is stored is the file, but for one byte that changed when it had been read: that is no change of what
 * was read. */
static void check_but_one(struct net *n)
{
    uint64_t differ = 0;
    must(download_range(n, &n->w->owner[0].key, 0, UINT64_MAX));
    assert_int_equal(n->got_len, n->size);
    for (uint64_t i = 0; i < n->size; i++) differ += n->got[i] != n->file[i];
    assert_true(differ <= (n->change_at != 0));
}

/* The file changes at every read of both passes: what is stored is one state of it, and what was declared of
 * another is deleted. */
static void changes(void **unused)
{
    (void)unused;
    uint64_t reads = 0; /* of an upload that nothing disturbs */
    for (uint64_t at = 0; at <= reads; at++) {
        struct net *n = net_new(3, 10 * PART + 100000, at);
        n->change_at = at;
        upload_all(n, folder.text, at % 3 ? DSDN_FILE_XCHACHA : DSDN_FILE_AES);
        if (!at) reads = n->reads;
        assert_int_equal(reads, 2 * 11);
        check_but_one(n);
        net_batches(n);
        assert_int_equal(objects(n), 1);
        net_free(n);
    }
}

/* It never stops to change, or gets shorter. */
static int restless(void *self, uint64_t offset, void *bytes, size_t len, struct dsdn_error *e)
{
    struct net *n = self;
    n->file[n->reads % n->size] ^= 1;
    return net_read(self, offset, bytes, len, e);
}

static void never_still(void **unused)
{
    (void)unused;
    struct net *n = net_new(3, 2000000, 1);
    struct dsdn_upload_options o = upload_options(n, &dsdn_io_system, journal_path(), DSDN_FILE_XCHACHA);
    struct dsdn_upload_world world = upload_world(n);
    struct dsdn_upload *u;
    enum dsdn_upload_next next;
    struct dsdn_upload_status status;
    world.read = restless;
    must(dsdn_upload_open(&o, &world, &u, &error));
    assert_int_equal(upload_drive(n, u, 1000, &next), DSDN_E_INCOMPLETE);
    assert_non_null(strstr(error.message, "changed 5 times"));
    dsdn_upload_status(u, &status);
    assert_int_equal(status.changed, 5);
    dsdn_upload_free(u);
    n->size -= 1000000; /* a journal of the longer one may be there */
    upload_all(n, folder.text, DSDN_FILE_XCHACHA);
    check_whole(n);
    net_free(n);
}

/* Killed, or without power, at the call `at` of the journal; then once more with the same journal. */
static bool killed_at(uint64_t at, enum fault_loss loss, uint8_t enc)
{
    struct net *n = net_new(3, 5 * PART + 77, at);
    struct fault *f = fault_new();
    struct dsdn_upload_options o = upload_options(n, &f->io, journal_path(), enc);
    const struct dsdn_upload_world world = upload_world(n);
    struct dsdn_upload *u;
    enum dsdn_upload_next next = DSDN_UPLOAD_WORK;
    uint64_t seed = at;
    f->kind = FAULT_CRASH;
    f->fail_at = at;
    int rc = dsdn_upload_open(&o, &world, &u, &error);
    while (!rc && !f->crashed && next != DSDN_UPLOAD_DONE) {
        rc = dsdn_upload_step(u, n->now_ms, &next, &error);
        if (!rc && next == DSDN_UPLOAD_WAIT && !f->crashed) net_pass(n, u);
    }
    bool crashed = f->crashed;
    assert_true(crashed || (!rc && next == DSDN_UPLOAD_DONE));
    dsdn_upload_free(u);
    n->parcel_cnt = 0;
    uint32_t before = n->sent;
    if (crashed) {
        fault_restart(f);
        if (loss != LOSE_NOTHING) fault_power_loss(f, loss, &seed);
        upload_all(n, folder.text, enc);
        check_whole(n);
        assert_int_equal(objects(n), 1);
        if (before && loss == LOSE_NOTHING)
            assert_true(n->sent <= 6 + 4); /* what was under way, not all of it */
    }
    unlink(journal_path());
    fault_free(f);
    net_free(n);
    return crashed;
}

static void kills(void **unused)
{
    (void)unused;
    for (int loss = 0; loss < FAULT_LOSSES; loss++) {
        uint64_t at = 1;
        while (killed_at(at, (enum fault_loss)loss, at % 4 ? DSDN_FILE_XCHACHA : DSDN_FILE_PLAIN))
            at += test_stride();
        assert_true(at > 10);
    }
}

/* Without power at call `at` of the journal, and then the file changes.  net_take fails if two different ciphertexts ever leave for
 * one object and place, which is one key and nonce. */
static bool changed_after_power_loss(uint64_t at, enum fault_loss loss, uint64_t size)
{
    struct net *n = net_new(3, size, at);
    struct fault *f = fault_new();
    struct dsdn_upload_options o = upload_options(n, &f->io, journal_path(), DSDN_FILE_XCHACHA);
    const struct dsdn_upload_world world = upload_world(n);
    struct dsdn_upload *u;
    enum dsdn_upload_next next = DSDN_UPLOAD_WORK;
    uint64_t seed = at;
    f->kind = FAULT_CRASH;
    f->fail_at = at;
    n->bundles_lost = UINT32_MAX; /* the journal alone must know what was sent */
    int rc = dsdn_upload_open(&o, &world, &u, &error);
    for (int waits = 0; !rc && !f->crashed && waits < 8; waits += next == DSDN_UPLOAD_WAIT) {
        rc = dsdn_upload_step(u, n->now_ms, &next, &error);
        if (n->parcel_cnt || next == DSDN_UPLOAD_WAIT) net_pass(n, u);
    }
    bool crashed = f->crashed;
    dsdn_upload_free(u);
    fault_restart(f);
    fault_power_loss(f, loss, &seed);
    n->bundles_lost = 0;
    for (uint64_t i = 0; i < n->size; i += PART) n->file[i] ^= 1;
    upload_all(n, folder.text, DSDN_FILE_XCHACHA);
    check_whole(n);
    fault_free(f);
    net_free(n);
    return crashed;
}

static void changes_after_power_loss(void **unused)
{
    static const uint64_t sizes[] = {1000, 4 * PART + 5000}; /* in its manifest, and sent while it is read */
    (void)unused;
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        uint64_t at = 1;
        while (changed_after_power_loss(at, at % 3 ? LOSE_ALL : TORN, sizes[i])) at += test_stride();
        assert_true(at > 5);
    }
}

/* Nodes have every chunk when the upload is interrupted, so none is read again for sending. */
static void changes_after_everything_was_sent(void **unused)
{
    (void)unused;
    for (int run = 0; run < 4; run++) {
        uint8_t enc = run % 2 ? DSDN_FILE_XCHACHA : DSDN_FILE_PLAIN;
        struct net *n = net_new(2, run < 2 ? 1000 : 5 * PART + 77, 1); /* a third replica has no node yet */
        struct dsdn_upload_options o = upload_options(n, &dsdn_io_system, journal_path(), enc);
        const struct dsdn_upload_world world = upload_world(n);
        struct dsdn_upload *u;
        enum dsdn_upload_next next;
        must(dsdn_upload_open(&o, &world, &u, &error));
        must(upload_drive(n, u, 10, &next));
        assert_int_equal(next, DSDN_UPLOAD_WAIT);
        dsdn_upload_free(u);
        o.type = "text/plain";
        assert_int_equal(dsdn_upload_open(&o, &world, &u, &error), DSDN_E_USAGE);
        active_node(n->w, n->nodes++, "c");
        n->file[n->size - 1] ^= 1;
        upload_all(n, folder.text, enc);
        check_whole(n);
        net_free(n);
    }
}

/* Killed between any two steps. */
static void kills_between(void **unused)
{
    (void)unused;
    for (uint32_t run = 0; run < 60 * test_scale() / test_stride(); run++) {
        struct net *n = net_new(3, 5 * PART + 77, run);
        struct dsdn_upload_options o = upload_options(n, &dsdn_io_system, journal_path(), DSDN_FILE_XCHACHA);
        const struct dsdn_upload_world world = upload_world(n);
        enum dsdn_upload_next next = DSDN_UPLOAD_WORK;
        n->failures = run % 5;
        n->change_at = run % 2 ? 1 + test_random(&n->seed) % 30 : 0;
        for (int life = 0; life < 20 && next != DSDN_UPLOAD_DONE; life++) {
            struct dsdn_upload *u;
            must(dsdn_upload_open(&o, &world, &u, &error));
            for (uint64_t left = 1 + test_random(&n->seed) % 25; left && next != DSDN_UPLOAD_DONE; left--) {
                must(dsdn_upload_step(u, n->now_ms, &next, &error));
                if (next == DSDN_UPLOAD_WAIT) net_pass(n, u);
            }
            dsdn_upload_free(u);
            n->parcel_cnt = 0;
        }
        if (next != DSDN_UPLOAD_DONE) upload_all(n, folder.text, DSDN_FILE_XCHACHA);
        memcpy(n->object, n->uploading, 32);
        check_but_one(n);
        net_batches(n);
        assert_int_equal(objects(n), 1);
        net_free(n);
    }
}

/* Its owner deletes it from another terminal; later he uploads it again. */
static void deleted(void **unused)
{
    (void)unused;
    for (uint8_t enc = 0; enc <= 1; enc++) {
        struct net *n = net_new(2, 3 * PART, 1);
        struct dsdn_upload_options o = upload_options(n, &dsdn_io_system, journal_path(), enc);
        const struct dsdn_upload_world world = upload_world(n);
        struct dsdn_upload *u;
        enum dsdn_upload_next next;
        must(dsdn_upload_open(&o, &world, &u, &error));
        must(upload_drive(n, u, 10, &next));
        const struct dsdn_ev_delete_requested e = {.target = n->uploading};
        n->w->owner[0].nonce = n->nonce++;
        net_event(n, &n->w->owner[0], dsdn_EVENT_delete_requested, &e);
        net_apply(n);
        assert_int_equal(upload_drive(n, u, 10, &next), DSDN_E_NOT_FOUND);
        dsdn_upload_free(u);
        assert_int_equal(objects(n), 0);
        active_node(n->w, 2, "c");
        n->nodes = 3;
        upload_all(n, folder.text, enc);
        check_whole(n);
        net_free(n);
    }
}

static void journals(void **unused)
{
    (void)unused;
    struct net *n = net_new(2, 3 * PART, 1); /* never stored, so the journal stays */
    struct dsdn_upload_options o = upload_options(n, &dsdn_io_system, journal_path(), DSDN_FILE_XCHACHA),
                               other;
    const struct dsdn_upload_world world = upload_world(n);
    struct dsdn_upload *u;
    enum dsdn_upload_next next;
    struct stat status;
    must(dsdn_upload_open(&o, &world, &u, &error));
    must(upload_drive(n, u, 10, &next));
    dsdn_upload_free(u);
    assert_int_equal(stat(journal_path(), &status), 0);
    assert_int_equal(status.st_mode & 0777, 0600);
    other = o, other.name = "another";
    assert_int_equal(dsdn_upload_open(&other, &world, &u, &error), DSDN_E_USAGE);
    other = o, other.key = &n->w->owner[1].key;
    assert_int_equal(dsdn_upload_open(&other, &world, &u, &error), DSDN_E_USAGE);
    other = o, other.genesis = object_id;
    assert_int_equal(dsdn_upload_open(&other, &world, &u, &error), DSDN_E_USAGE);
    other = o, other.rf = 2;
    assert_int_equal(dsdn_upload_open(&other, &world, &u, &error), DSDN_E_USAGE);
    assert_non_null(strstr(error.message, "another number of copies"));
    other = o, other.name = "a/b";
    assert_int_equal(dsdn_upload_open(&other, &world, &u, &error), DSDN_E_MALFORMED);
    other = o, other.rf = 17;
    assert_int_equal(dsdn_upload_open(&other, &world, &u, &error), DSDN_E_USAGE);
    uint8_t *bytes;
    size_t len;
    must(dsdn_io_read_file(&dsdn_io_system, journal_path(), 1 << 20, &bytes, &len, &error));
    for (size_t at = 0; at + 4 < len; at += 7) { /* damage is noticed, whatever it hits */
        bytes[at] ^= 4;
        must(dsdn_io_write_file(&dsdn_io_system, journal_path(), bytes, len, &error));
        int rc = dsdn_upload_open(&o, &world, &u, &error);
        assert_int_not_equal(rc, 0);
        bytes[at] ^= 4;
    }
    free(bytes);
    unlink(journal_path());
    net_free(n);
}

static void refused(void **unused)
{
    (void)unused;
    struct net *n = net_new(3, 100, 1);
    struct dsdn_upload_options o = upload_options(n, &dsdn_io_system, journal_path(), DSDN_FILE_XCHACHA);
    const struct dsdn_upload_world world = upload_world(n);
    struct dsdn_upload *u;
    enum dsdn_upload_next next;
    struct dsdn_error why = DSDN_ERROR_INIT;
    must(dsdn_upload_open(&o, &world, &u, &error));
    must(dsdn_upload_step(u, 0, &next, &error));
    dsdn_fail(&why, DSDN_E_USAGE, "BALANCE_TOO_LOW");
    dsdn_upload_refused(u, &why);
    assert_int_equal(dsdn_upload_step(u, 0, &next, &error), DSDN_E_USAGE);
    assert_string_equal(error.message, "BALANCE_TOO_LOW");
    dsdn_upload_free(u);
    net_free(n);
}

static void widened_midway(void **unused)
{
    (void)unused;
    for (uint8_t enc = DSDN_FILE_PLAIN; enc <= DSDN_FILE_XCHACHA; enc++) {
        struct net *n = net_new(3, 30 * PART + 5, enc);
        struct dsdn_upload_options o = upload_options(n, &dsdn_io_system, journal_path(), enc);
        const struct dsdn_upload_world world = upload_world(n);
        struct dsdn_upload_status status;
        struct dsdn_upload *u;
        enum dsdn_upload_next next;
        must(dsdn_upload_open(&o, &world, &u, &error));
        for (int i = 0; i < 20 && (!n->sent || n->parcel_cnt < 4); i++) must(upload_drive(n, u, 1, &next));
        assert_int_equal(n->parcel_cnt, 4);
        dsdn_upload_widen(u);
        must(upload_drive(n, u, 0, &next));
        assert_int_equal(n->parcel_cnt, DSDN_FILE_PARALLEL_MAX);
        n->failures = 6;
        must(upload_drive(n, u, 400, &next));
        assert_int_equal(next, DSDN_UPLOAD_DONE);
        dsdn_upload_status(u, &status);
        assert_int_equal(n->sent, status.chunks);
        memcpy(n->object, status.object, 32);
        dsdn_upload_free(u);
        check_whole(n);
        net_free(n);
    }
}

/* It counts the slots, because filling them would take hundreds of MiB. */
static void widening_keeps_to_the_memory_limit(void **unused)
{
    (void)unused;
    struct net *n = net_new(3, DSDN_FILE_INSIDE + 1, 1);
    const struct dsdn_upload_world world = upload_world(n);
    for (uint32_t chunk_bytes = 8 << 20; chunk_bytes <= DSDN_CHUNK_MAX; chunk_bytes *= 2) {
        struct dsdn_upload_options o = upload_options(n, &dsdn_io_system, journal_path(), DSDN_FILE_PLAIN);
        struct dsdn_upload *u;
        enum dsdn_upload_next next;
        o.chunk_bytes = chunk_bytes;
        must(dsdn_upload_open(&o, &world, &u, &error));
        must(dsdn_upload_step(u, n->now_ms, &next, &error));
        for (int i = 0; i < 2; i++) dsdn_upload_widen(u);
        assert_int_equal(u->slot_cnt, chunk_bytes == DSDN_CHUNK_MAX ? 4 : DSDN_FILE_PARALLEL_BYTES / chunk_bytes); /* it never narrows */
        dsdn_upload_free(u);
        unlink(journal_path());
    }
    net_free(n);
}

static void changes_while_an_earlier_declaration_is_under_way(void **unused)
{
    (void)unused;
    for (int shrinks = 0; shrinks < 2; shrinks++) {
        struct net *n = net_new(3, 6 * (uint64_t)PART, 1);
        struct dsdn_upload_options o = upload_options(n, &dsdn_io_system, journal_path(), DSDN_FILE_XCHACHA);
        const struct dsdn_upload_world world = upload_world(n);
        struct dsdn_upload *u;
        enum dsdn_upload_next next;
        must(dsdn_upload_open(&o, &world, &u, &error));
        while (!n->bundle_cnt) must(dsdn_upload_step(u, n->now_ms += 1000, &next, &error));
        assert_false(u->r.read);
        dsdn_upload_free(u);
        n->parcel_cnt = 0;
        n->now_ms = 0;
        if (shrinks)
            n->size--;
        else
            n->file[0] ^= 1;
        upload_all(n, folder.text, DSDN_FILE_XCHACHA);
        assert_int_equal(objects(n), 1);
        net_free(n);
    }
}

FAILS(dsdn_key_require_seed, (const struct dsdn_sign_key *key, const char *purpose, ERROR),
      (key, purpose, why))

/* Opens an upload, and steps it until it has read the file. */
static struct dsdn_upload *read_upload(struct net *n, struct dsdn_upload_options o)
{
    const struct dsdn_upload_world world = upload_world(n);
    struct dsdn_upload *u;
    enum dsdn_upload_next next;
    unlink(journal_path());
    o.read_first = true;
    must(dsdn_upload_open(&o, &world, &u, &error));
    while (!u->r.read) must(dsdn_upload_step(u, 0, &next, &error));
    return u;
}

static void finish_upload(struct net *n, struct dsdn_upload *u, uint32_t changes)
{
    enum dsdn_upload_next next;
    must(upload_drive(n, u, 100, &next));
    assert_true(next == DSDN_UPLOAD_DONE && u->changed == changes && objects(n) == 1);
    memcpy(n->object, u->r.object, 32);
    dsdn_upload_free(u);
    check_whole(n);
}

static void a_file_that_changes_or_shrinks_after_reading_begins_anew(void **unused)
{
    (void)unused;
    for (uint8_t shrinks = 0; shrinks < 2; shrinks++) {
        struct net *n = net_new(3, 100, 1);
        struct dsdn_upload *u =
            read_upload(n, upload_options(n, &dsdn_io_system, journal_path(), DSDN_FILE_AES));
        n->file[0] ^= !shrinks;
        n->size -= shrinks;
        unlink(journal_path());
        finish_upload(n, u, 1);
        net_free(n);
    }
}

static int read_and_grow(void *self, uint64_t offset, void *bytes, size_t len, struct dsdn_error *e)
{
    ((struct net *)self)->size = 100;
    return net_read(self, offset, bytes, len, e);
}

static void a_file_that_grows_while_it_is_read_begins_anew(void **unused)
{
    struct net *n = net_new(3, 100, 1);
    const struct dsdn_upload_options o = upload_options(n, &dsdn_io_system, journal_path(), DSDN_FILE_AES);
    struct dsdn_upload_world world = upload_world(n);
    struct dsdn_upload *u;
    (void)unused;
    n->size = 99;
    world.read = read_and_grow;
    fail_call(1, DSDN_E_USAGE); /* the key is in an external signer */
    assert_int_equal(dsdn_upload_open(&o, &world, &u, &error), DSDN_E_USAGE);
    must(dsdn_upload_open(&o, &world, &u, &error));
    finish_upload(n, u, 1);
    must(download_range(n, o.key, 100, 0));
    fail_call(1, DSDN_E_USAGE);
    assert_int_equal(download_range(n, o.key, 0, 1), DSDN_E_USAGE);
    net_free(n);
}

static void a_resumed_upload_needs_its_options_and_checks_the_whole_file(void **unused)
{
    struct net *n = net_new(3, 17 * DSDN_LEAF_BYTES, 1);
    struct dsdn_upload_options o = upload_options(n, &dsdn_io_system, journal_path(), DSDN_FILE_AES);
    const struct dsdn_upload_world world = upload_world(n);
    enum dsdn_upload_next next;
    (void)unused;
    o.readers = n->w->node[0].key.public_key;
    o.reader_cnt = o.parallel = 1;
    struct dsdn_upload *u = read_upload(n, o);
    for (int shift = -1; shift <= 1; shift++) {
        struct dsdn_file_chunk chunk = u->r.chunks[1];
        chunk.size += (uint32_t)shift;
        assert_int_equal(dsdn_upload_make(u, &chunk, n->got), !shift);
    }
    dsdn_upload_free(u);
    struct dsdn_upload_options other[] = {o, o, o};
    other[0].enc = DSDN_FILE_XCHACHA;
    other[1].rf++;
    other[2].reader_cnt = 0;
    for (size_t i = 0; i < sizeof other / sizeof *other; i++)
        assert_int_equal(dsdn_upload_open(&other[i], &world, &u, &error), DSDN_E_USAGE);
    must(dsdn_upload_open(&o, &world, &u, &error));
    must(upload_drive(n, u, 0, &next));
    assert_true(!u->changed && n->parcel_cnt == 1);
    dsdn_upload_sent(u, 9, DSDN_OK); /* not under way */
    assert_false(u->r.sent[9]);
    n->file[PART] ^= 1;
    must(upload_drive(n, u, 4, &next));
    assert_int_equal(u->changed, 1);
    dsdn_upload_free(u);
    net_free(n);
}

static uint32_t looks;

static int last_is_declared(void *self, const uint8_t object[32], const struct dsdn_file_chunk *chunk,
                            struct dsdn_upload_seen *seen, struct dsdn_error *e)
{
    (void)self, (void)object, (void)e;
    looks++;
    seen->declared = chunk->index == 4096;
    return DSDN_OK;
}

static void many_chunks_are_all_surveyed_and_then_declared_in_parts(void **unused)
{
    struct net *n = net_new(3, 100, 1);
    struct dsdn_upload *u =
        read_upload(n, upload_options(n, &dsdn_io_system, journal_path(), DSDN_FILE_PLAIN));
    enum dsdn_upload_next next;
    (void)unused;
    must(dsdn_resume_room(&u->r, 4097, &error));
    free(u->at);
    u->at = calloc(4097, sizeof *u->at);
    for (uint32_t i = 0; i < 4097; i++) u->r.chunks[i] = (struct dsdn_file_chunk){.index = i, .size = 1};
    u->world.look = last_is_declared;
    must(dsdn_upload_step(u, 0, &next, &error));
    assert_true(looks == 4096 && !n->bundle_cnt && next == DSDN_UPLOAD_WORK);
    must(upload_drive(n, u, 0, &next));
    assert_int_equal(n->bundle_cnt, 4);
    dsdn_upload_free(u);
    net_free(n);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sizes),
        cmocka_unit_test(trouble),
        cmocka_unit_test(too_few_nodes),
        cmocka_unit_test(silent_node),
        cmocka_unit_test(small_to_all),
        cmocka_unit_test(sent_while_read),
        cmocka_unit_test(nobody_answers),
        cmocka_unit_test(changes),
        cmocka_unit_test(never_still),
        cmocka_unit_test(changes_after_power_loss),
        cmocka_unit_test(changes_after_everything_was_sent),
        cmocka_unit_test(kills),
        cmocka_unit_test(kills_between),
        cmocka_unit_test(journals),
        cmocka_unit_test(deleted),
        cmocka_unit_test(refused),
        cmocka_unit_test(widened_midway),
        cmocka_unit_test(widening_keeps_to_the_memory_limit),
        cmocka_unit_test(changes_while_an_earlier_declaration_is_under_way),
        cmocka_unit_test(a_file_that_changes_or_shrinks_after_reading_begins_anew),
        cmocka_unit_test(a_file_that_grows_while_it_is_read_begins_anew),
        cmocka_unit_test(a_resumed_upload_needs_its_options_and_checks_the_whole_file),
        cmocka_unit_test(many_chunks_are_all_surveyed_and_then_declared_in_parts),
    };
    folder = scratch_make();
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    scratch_remove(&folder);
    return failed;
}
