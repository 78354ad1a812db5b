/* New packs on their way into volumes, and reads through the map.  Packs and volumes are made small. */
#include "tests/support/space_rig.h"

#include "products/storage/buckets/fill.h"
#include "products/storage/buckets/history.h"
#include "products/storage/buckets/map.h"
#include "products/storage/buckets/private.h"
#include "tests/support/random.h"
#include "tests/support/scale.h"

#include <dirent.h>
#include <fcntl.h>

enum { KIB = 1024, MIB = KIB * KIB, MINUTE = 60000 };
enum { TEXT = 32 * KIB - DSDN_FILE_TAG, PACK = 32 * KIB, VOLUME_PACKS = 8, OBJECTS_MAX = 512 };

static uint8_t data[2 * MIB];

static int setup(void **state)
{
    rig_setup(state);
    rig.net->limits.volume_min = 2 * PACK;
    rig.net->limits.chunk_max = VOLUME_PACKS * PACK;
    return 0;
}

static void restart_rig(void **state)
{
    rig_teardown(state);
    setup(state);
}

static struct space_status status_of(const struct side *s)
{
    struct space_status status;
    space_status(s->space, s->bucket, &status);
    return status;
}

static int reached(struct side *s)
{
    return space_reached(s->space, NULL, space_serial(s->space), BUCKET_LOG, &rig.error);
}

/* ---- objects, whose number gives their key and content ---- */

static struct dsdn_view key_of(int number)
{
    static char key[16];
    snprintf(key, sizeof key, "%d", number);
    return bucket_key_of(key);
}

static void seal_open(void *self, const struct bucket_id *bucket, uint64_t id, bool open)
{
    if (open) packs_seal(self, bucket, id);
}

static void seal_all(struct bucket *b)
{
    packs_each_spooled(bucket_packs(b), seal_open, bucket_packs(b));
}

/* Returns its pack, which stays open. */
static uint64_t put_in_group(struct bucket *b, int number, size_t len, uint32_t group)
{
    struct bucket_upload *u;
    struct bucket_entry e;
    RIG_OK(bucket_upload_new(b, len, &u, &rig.error));
    bucket_upload_group(u, group);
    bucket_upload_feed(u, (struct dsdn_view){data + number, len});
    RIG_OK(bucket_upload_finish(u, &e, &rig.error));
    e.key = key_of(number);
    RIG_OK(bucket_write(b, &(struct bucket_change){.entry = &e}, 1, 0, NULL, &rig.error));
    uint64_t pack = e.extents[0].spans[0].pack;
    bucket_upload_free(u);
    return pack;
}

/* Each object gets a pack.  Returns the last. */
static uint64_t put(struct bucket *b, int first, int cnt)
{
    uint64_t pack = 0;
    for (int i = first; i < first + cnt; i++) {
        pack = put_in_group(b, i, TEXT, 0);
        packs_seal(bucket_packs(b), bucket_id(b), pack);
    }
    return pack;
}

/* An unfinished upload of object 0, in packs of five segments. */
static struct bucket_upload *stream(struct bucket *b, size_t len)
{
    enum { PIECE = 5 * DSDN_FILE_TEXT };
    struct bucket_upload *u;
    RIG_OK(bucket_upload_new(b, sizeof data, &u, &rig.error));
    for (size_t at = 0; at < len; at += PIECE) {
        bucket_upload_feed(u, (struct dsdn_view){data + at, len - at < PIECE ? len - at : PIECE});
        RIG_OK(bucket_upload_drain(u, &rig.error));
        seal_all(b);
        rig_step();
    }
    return u;
}

static void end_stream(struct bucket *b, struct bucket_upload *u)
{
    struct bucket_entry e;
    RIG_OK(bucket_upload_finish(u, &e, &rig.error));
    e.key = key_of(0);
    RIG_OK(bucket_write(b, &(struct bucket_change){.entry = &e}, 1, 0, NULL, &rig.error));
    bucket_upload_free(u);
}

struct reading {
    struct bucket_entry *entry;
    struct bucket_download *download;
    const uint8_t *next, *end;
};

static struct reading begin_reading(struct bucket *b, int number)
{
    struct reading r = {.next = data + number};
    RIG_OK(bucket_get(b, key_of(number), &r.entry, &rig.error));
    RIG_OK(bucket_download_new(b, r.entry, 0, r.entry->size, &r.download, &rig.error));
    r.end = r.next + r.entry->size;
    return r;
}

static void read_on(struct reading *r)
{
    struct dsdn_view bytes;
    RIG_OK(bucket_download_read(r->download, &bytes, &rig.error));
    assert_true(bytes.len && !memcmp(bytes.bytes, r->next, bytes.len));
    r->next += bytes.len;
}

static void end_reading(struct reading r)
{
    while (r.next < r.end) read_on(&r);
    bucket_download_free(r.download);
    free(r.entry);
}

static void expect(struct bucket *b, int first, int cnt)
{
    for (int i = first; i < first + cnt; i++) end_reading(begin_reading(b, i));
}

/* A machine that has no disk, and little memory. */
static struct side *new_reader(void)
{
    struct side *s = &rig.sides[RIG_SIDES - 1];
    side_stop(s);
    s->options.dir = NULL;
    s->options.memory_max = MIB / 2;
    RIG_OK(side_try_start(s));
    return s;
}

static struct bucket *visit(const struct side *writer, const uint8_t *root)
{
    struct side *s = new_reader();
    RIG_OK(space_visit(s->space, bucket_id(writer->bucket), root, &s->bucket, &rig.error));
    return s->bucket;
}

/* ---- merging by hand ---- */

static struct pack_place place_of(struct bucket *b, uint64_t pack)
{
    struct pack_place place;
    RIG_OK(bucket_follow(b, &rig.error));
    RIG_OK(map_find(b, &b->commit, pack, &place, &rig.error));
    return place;
}

static void erase(enum fake_kind kind, const struct bucket *b, uint64_t id)
{
    struct fake_row *row = fake_find(rig.net, kind, bucket_id(b), id);
    if (row) fake_erase(rig.net, row);
    rig.net->stamp++;
}

/* Copies a pack into a new volume, behind a few other bytes. */
static struct map_move copy_pack(struct bucket *b, uint64_t pack)
{
    enum { OFFSET = 77 };
    struct pack_place old;
    RIG_OK(bucket_locate(b, pack, &old, &rig.error));
    struct fake_blob *blob = calloc(1, sizeof *blob + OFFSET + old.len);
    RIG_OK(bucket_read(b, (struct bucket_span){pack, 0, old.len}, 0, blob->bytes + OFFSET, &rig.error));
    blob->next = rig.net->blobs;
    rig.net->blobs = blob;
    const struct volume_chunk chunk = {{0}, {0}};
    const struct remote_change c = {.bucket = *bucket_id(b),
                                    .volume = volume_new_id(),
                                    .size = OFFSET + old.len,
                                    .code.copies = 3,
                                    .chunks = &chunk};
    assert_true(fake_declare_volume(rig.net, &c));
    struct fake_row *row = fake_find(rig.net, FAKE_VOLUME, bucket_id(b), c.volume);
    row->blob = blob;
    row->pushed = 1;
    fake_count_live(rig.net, row);
    rig.net->stamp++;
    return (struct map_move){pack, old.volume, {c.volume, OFFSET, old.len, 0}};
}

static void write_move(struct side *s, struct map_move move)
{
    RIG_OK(map_write(s->bucket, &move, 1, false, NULL, &rig.error));
}

static void note_pack(void *self, const struct remote_pack *pack)
{
    assert_true(pack_set_add(self, pack->id));
}

/* Moves every pack, those of commits and of the map included, and erases all old chunks. */
static void move_everything(struct side *s)
{
    struct pack_set packs = {0};
    struct map_entry entry;
    struct map_move moves[OBJECTS_MAX];
    struct run_cursor *cursor = map_cursor_new(s->bucket, &s->bucket->commit);
    int rc = DSDN_OK;
    while (!rc) {
        RIG_AWAIT(rc, map_cursor_next(cursor, &entry, &rig.error));
        assert_true(rc ? rc == DSDN_E_NOT_FOUND : pack_set_add(&packs, entry.pack));
    }
    run_cursor_free(cursor);
    fake_packs(s->writer, bucket_id(s->bucket), note_pack, &packs);
    for (size_t i = 0; i < packs.cnt; i++) moves[i] = copy_pack(s->bucket, packs.ids[i]);
    RIG_OK(map_write(s->bucket, moves, (uint32_t)packs.cnt, false, NULL, &rig.error));
    side_flush(s);
    for (size_t i = 0; i < packs.cnt; i++) {
        erase(FAKE_PACK, s->bucket, moves[i].pack);
        erase(FAKE_VOLUME, s->bucket, moves[i].from);
    }
    free(packs.ids);
}

/* ---- filling ---- */

static void a_command_fills_volumes_and_commits_once(void **state)
{
    (void)state;
    rig.sides[0].options.flushes = true;
    struct side *s = side_start(0);
    rig.net->turn_ms = 20000;
    for (int i = 0; i < 2 * VOLUME_PACKS + 3; i++, rig_turn()) put(s->bucket, i, 1);
    assert_true(rig.net->count.volumes == 2 && status_of(s).packs.unstored_bytes == 3 * PACK);
    side_flush(s);
    rig_turns(5);
    assert_true(rig.net->count.volumes == 3 && rig.net->count.declares == 1 && rig.net->count.moves == 1);
    assert_true(!status_of(s).unpublished_cnt && !status_of(s).packs.spool_bytes);
    expect(visit(s, NULL), 0, 2 * VOLUME_PACKS + 3);
}

static void the_plan_of_an_upload_follows_from_its_size(void **state)
{
    (void)state;
    const struct volume_policy policy = {.min = VOLUME_MIN, .full = DSDN_CHUNK_LARGE_MAX};
    static const struct {
        uint64_t bytes;
        struct fill_plan plan;
    } cases[] = {{1000, {0, 1, 0, 1000}},
                 {40 * MIB, {0, 1, 2, 40 * MIB}},
                 {VOLUME_MIN, {1, 1, 0, 0}},
                 {10000000000, {3, 1, 0, 0}},
                 {1000000000000, {234, 78, 0, 0}}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct fill_plan plan = fill_plan_of(&policy, cases[i].bytes);
        assert_memory_equal(&plan, &cases[i].plan, sizeof plan);
    }
    assert_int_equal(spool_default_max(sub(&rig.dir, "not/yet").text, UINT64_C(16) << 30), UINT64_C(12)
                                                                                               << 30);
}

static void a_busy_gateway_waits_for_full_volumes_and_a_slow_one_does_not(void **state)
{
    enum { CNT = 4 * VOLUME_PACKS * 16 };
    for (int slow = 0; slow < 2; slow++, restart_rig(state)) {
        struct side *s = side_start(0);
        uint64_t age_ms = 0;
        if (slow) rig.net->limits.chunk_max *= 100;
        rig.net->turn_ms = 900;
        for (int i = 0; i < CNT; i++, rig_turn()) {
            uint64_t pack = put_in_group(s->bucket, i, PACK / 16 - DSDN_FILE_TAG, 0);
            if (i % 16 == 15) packs_seal(bucket_packs(s->bucket), bucket_id(s->bucket), pack);
            if (age_ms < status_of(s).unpublished_age_ms) age_ms = status_of(s).unpublished_age_ms;
        }
        rig_turns(10);
        assert_int_equal(status_of(s).unpublished_cnt, 0);
        if (slow)
            assert_in_range(age_ms, MINUTE, MINUTE + 5000);
        else
            assert_true(rig.net->count.volumes == 4 && rig.net->count.moves == 4 &&
                        rig.net->count.declares == 4);
        expect(visit(s, NULL), CNT - 20, 20);
    }
}

static void a_small_write_does_not_close_the_volume_of_an_upload(void **state)
{
    (void)state;
    rig.net->limits.chunk_max = 4 * MIB;
    struct side *s = side_start(0);
    struct bucket_upload *u = stream(s->bucket, MIB);
    put_in_group(s->bucket, 1, 100, 0);
    side_flush(s);
    assert_true(!rig.net->count.volumes && rig.net->count.declares == 1);
    end_stream(s->bucket, u);
    side_flush(s);
    assert_int_equal(rig.net->count.volumes, 1);
    expect(visit(s, NULL), 0, 2);
}

static void groups_get_volumes_of_their_own_however_small(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    uint64_t packs[6];
    for (int i = 0; i < 6; i++) packs[i] = put_in_group(s->bucket, i, 100, (uint32_t)(i % 3 * 10000));
    side_flush(s);
    assert_int_equal(rig.net->count.volumes, 2);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(packs[i], packs[i + 3]);
        assert_int_equal(place_of(s->bucket, packs[i]).group, i * 10000);
    }
    expect(visit(s, NULL), 0, 6);
}

static void an_object_larger_than_the_spool_survives_a_restart(void **state)
{
    (void)state;
    rig.net->settle_lag = 1000;
    rig.net->limits.chunk_max = MIB;
    rig.sides[0].options.spool_max = MIB / 2;
    rig.sides[0].options.cache_max = 1;
    rig.sides[0].options.flushes = true;
    struct side *s = side_start(0), *view = &rig.sides[1];
    end_stream(s->bucket, stream(s->bucket, sizeof data));
    rig_turns(3);
    assert_true(!rig.net->count.moves && !rig.net->count.declares && status_of(s).packs.spool_bytes < MIB);
    view->options.dir = s->options.dir;
    view->options.read_only = true;
    expect(side_start(1)->bucket, 0, 1);
    assert_int_equal(status_of(view).packs.unstored_bytes, status_of(s).packs.unstored_bytes);
    side_stop(s);
    side_flush(side_start(0));
    expect(visit(s, NULL), 0, 1);
}

static void several_buckets_do_not_block_the_spool_with_open_volumes(void **state)
{
    (void)state;
    enum { BUCKETS = 6, CNT = 10 };
    struct bucket *buckets[BUCKETS];
    rig.sides[0].options.spool_max = 3 * VOLUME_PACKS * PACK;
    rig.sides[0].options.flushes = true;
    struct side *s = side_start(0);
    for (int i = 0; i < BUCKETS; i++) {
        const struct bucket_settings settings = {.name = {'b', '-', (char)('a' + i)}, .copies = 3};
        RIG_OK(space_create(s->space, &settings, &buckets[i], NULL, &rig.error));
    }
    for (int i = 0; i < BUCKETS * CNT; i++) put(buckets[i % BUCKETS], i / BUCKETS, 1);
    assert_true(rig.net->count.volumes && !rig.net->count.moves);
    for (int i = 0; i < BUCKETS; bucket_release(buckets[i++])) expect(buckets[i], 0, CNT);
}

static void send_leaf(uint32_t leaf)
{
    const uint8_t *bytes;
    struct remote_push *push = rig.net->transfers->push;
    assert_int_equal(push->read(push, leaf, &bytes), DSDN_OK);
    rig_step();
}

static void writers_keep_pace_with_the_volume_that_is_sent(void **state)
{
    (void)state;
    enum { LEAF_PACKS = DSDN_LEAF_BYTES / PACK };
    rig.net->limits.chunk_max = 2 * MIB;
    rig.sides[0].options.spool_max = 6 * MIB;
    rig.sides[0].options.flushes = true;
    struct side *s = side_start(0);
    int cnt = 3 * MIB / PACK + 1;
    rig.net->nodes_slow = true;
    put(s->bucket, 0, cnt);
    rig_turns(2);
    for (uint32_t leaf = 0; leaf < 3; leaf++, cnt += LEAF_PACKS) {
        send_leaf(leaf);
        assert_int_equal(bucket_writable(s->bucket, 1, NULL), DSDN_OK);
        put(s->bucket, cnt, LEAF_PACKS);
        assert_int_equal(bucket_writable(s->bucket, 1, NULL), DSDN_E_AGAIN);
    }
    rig_turns(15); /* a stalled network leaves the whole spool to them */
    assert_int_equal(bucket_writable(s->bucket, 1, NULL), DSDN_OK);
}

static void a_restart_at_any_turn_declares_no_volume_twice(void **state)
{
    for (int turns = 0; turns < 5; turns++, restart_rig(state)) {
        struct side *s = side_start(0);
        rig.net->settle_lag = 20;
        put(s->bucket, 0, VOLUME_PACKS + 2);
        (void)reached(s);
        rig_step();
        rig_turns(turns);
        side_stop(s);
        side_flush(side_start(0));
        rig_turns(25);
        assert_true(rig.net->count.volumes == 2 && rig.net->count.declares <= 2 &&
                    !status_of(s).packs.spool_bytes);
        expect(visit(s, NULL), 0, VOLUME_PACKS + 2);
    }
}

static void the_volumes_of_an_interrupted_upload_are_not_sent(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    rig.net->nodes_slow = true;
    bucket_upload_free(stream(s->bucket, MIB));
    rig_turns(1);
    side_stop(s);
    rig.net->nodes_slow = false;
    uint64_t pushed = rig.net->count.pushed_bytes;
    side_flush(side_start(0));
    assert_true(rig.net->count.pushed_bytes < pushed + PACK && !status_of(s).packs.spool_bytes);
}

static void the_rest_of_a_volume_that_cannot_be_sent_is_stored_loose(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    rig.net->nodes_slow = true;
    uint64_t last = put(s->bucket, 0, VOLUME_PACKS);
    rig_turns(2);
    assert_int_equal(rig.net->count.volumes, 1);
    packs_discard(bucket_packs(s->bucket), bucket_id(s->bucket), last);
    side_stop(s);
    rig.net->nodes_slow = false;
    rig_put(side_start(0)->bucket, "later", "text");
    side_flush(s);
    expect(visit(s, NULL), 0, VOLUME_PACKS - 1);
}

static void a_write_whose_pack_vanishes_before_it_is_sent_replaces_nothing(void **state)
{
    for (int cnt = 1; cnt <= 3; cnt += 2, restart_rig(state)) { /* loose, and in a volume */
        struct side *s = side_start(0);
        rig_put(s->bucket, "0", "earlier");
        side_flush(s);
        rig.net->nodes_slow = true;
        uint64_t pack = put(s->bucket, 0, 1);
        put(s->bucket, 1, cnt - 1);
        assert_int_equal(reached(s), DSDN_E_AGAIN);
        rig_turns(2);
        packs_discard(bucket_packs(s->bucket), bucket_id(s->bucket), pack);
        side_stop(s);
        rig.net->nodes_slow = false;
        rig_put(side_start(0)->bucket, "later", "text");
        side_flush(s);
        assert_int_equal(status_of(s).dropped, 1);
        rig_expect(visit(s, NULL), "0", "earlier");
        expect(visit(s, NULL), 1, cnt - 1);
    }
}

static void a_head_that_returns_without_its_volume_gets_the_packs_again(void **state)
{
    for (int i = 0; i < 4; i++, restart_rig(state)) {
        bool restarts = i & 1, is_partial = i & 2;
        struct side *s = side_start(0);
        rig.net->settle_lag = 50;
        uint64_t last = put(s->bucket, 0, 3);
        side_flush(s);
        if (is_partial) packs_discard(bucket_packs(s->bucket), bucket_id(s->bucket), last);
        erase(FAKE_VOLUME, s->bucket, place_of(s->bucket, last).volume);
        if (restarts) side_stop(s);
        restarts ? side_flush(side_start(0)) : rig_turns(4);
        assert_int_equal(rig.net->count.volumes, is_partial ? 1 : 2);
        expect(visit(s, NULL), 0, is_partial ? 2 : 3);
    }
}

static void an_old_spool_does_not_bring_back_merged_chunks(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    rig.net->settle_lag = 50;
    put(s->bucket, 0, 3);
    side_flush(s);
    side_stop(s);
    move_everything(side_start(1));
    uint64_t submits = rig.net->count.submits;
    side_flush(side_start(0));
    rig_turns(55);
    assert_true(rig.net->count.submits == submits && !status_of(s).packs.spool_bytes);
    expect(s->bucket, 0, 3);
}

static void the_head_waits_a_minute_for_the_last_pieces(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    rig.net->operators = 14;
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_ERASURE,
                            &(struct bucket_settings){.features.erasure = {2, 3}}, NULL, &rig.error));
    put(s->bucket, 0, 3);
    rig.net->pieces_refused = 3 << 3;
    rig.net->turn_ms = 10000;
    rig_turns(20);
    rig.net->pieces_refused = 1 << 4;
    rig_turns(5);
    assert_int_equal(rig.net->count.moves, 0);
    rig_turns(20);
    expect(visit(s, NULL), 0, 3);
    assert_int_equal(
        fake_find(rig.net, FAKE_PACK, bucket_id(s->bucket), bucket_root_pack(s->bucket->root))->pack.copies,
        4);
    side_stop(s); /* the journal has forgotten the volume by now */
    side_start(0);
    rig_turns(3);
    assert_int_equal(reached(s), DSDN_E_AGAIN);
    assert_non_null(strstr(rig.error.message, "4 of 5 pieces"));
    rig.net->pieces_refused = 0;
    side_flush(s);
}

static void random_restarts_and_rollbacks_of_two_writers_lose_nothing(void **state)
{
    for (uint64_t seed = 1; seed <= 140; seed += (uint64_t)test_stride(), restart_rig(state)) {
        uint64_t random = seed;
        int cnt = 0;
        print_message("%d ", (int)seed);
        rig.net->settle_lag = 6;
        rig.sides[0].options.flushes = true;
        side_flush(side_start(0));
        rig_turns(7);
        side_start(1);
        for (int step = 0; step < 80; step++) {
            int side = (int)(test_random(&random) % 2), more = 1 + (int)(test_random(&random) % 5);
            struct side *s = &rig.sides[side];
            switch (test_random(&random) % 10) {
            case 0: put(s->bucket, cnt, more), cnt += more; break;
            case 1: put_in_group(s->bucket, cnt++, 100, (uint32_t)more % 2); break;
            case 2: (void)reached(s); break;
            case 3: side_stop(s), side_start(side); break;
            case 4: fake_rollback(rig.net, (uint32_t)more); break;
            case 5: space_step(s->space, rig.now_ms, rig.net->time_ms); break;
            default: rig_turn();
            }
        }
        side_flush(&rig.sides[0]);
        side_flush(&rig.sides[1]);
        expect(visit(&rig.sides[0], NULL), 0, cnt);
    }
}

/* ---- reading ---- */

static void downloads_and_old_commits_follow_their_packs(void **state)
{
    for (int i = 0; i < 4; i++, restart_rig(state)) {
        bool is_pinned = i & 1;
        rig.net->limits.volume_min = i & 2 ? 2 * PACK : VOLUME_MIN;
        struct side *s = side_start(0);
        end_stream(s->bucket, stream(s->bucket, MIB));
        side_flush(s);
        if (!(i & 2)) { /* it is converted during the download */
            RIG_OK(bucket_configure(s->bucket, BUCKET_SET_KEEP, bucket_settings(s->bucket), NULL, &rig.error));
            side_make_format_1(s, "test");
        }
        const struct space_status old = status_of(s);
        struct reading r = begin_reading(visit(s, is_pinned ? old.root : NULL), 0);
        read_on(&r);
        rig_delete(s->bucket, "0");
        side_flush(s);
        move_everything(s);
        end_reading(r);
        move_everything(s);
        expect(visit(s, old.root), 0, 1);
    }
}

static void a_removed_reader_uses_the_map_that_was_shared(void **state)
{
    (void)state;
    static struct dsdn_sign_key key;
    struct bucket_settings shared = {.reader_cnt = 1};
    struct side *s = side_start(0);
    struct dsdn_view bytes;
    int rc;
    dsdn_sign_key_from_seed(&key, (const uint8_t[32]){9});
    memcpy(shared.readers[0], key.public_key, 32);
    rig.sides[RIG_SIDES - 1].options.key = NULL;
    rig.sides[RIG_SIDES - 1].options.reader = &key;
    RIG_OK(bucket_configure(s->bucket, BUCKET_ADD_READERS, &shared, NULL, &rig.error));
    put(s->bucket, 0, 3);
    side_flush(s);
    const struct space_status old = status_of(s);
    struct reading r = begin_reading(visit(s, NULL), 0);
    RIG_OK(bucket_configure(s->bucket, BUCKET_REMOVE_READERS, &shared, NULL, &rig.error));
    side_flush(s);
    end_reading(r);
    expect(visit(s, old.root), 0, 3);
    r = begin_reading(visit(s, old.root), 0);
    move_everything(s);
    RIG_AWAIT(rc, bucket_download_read(r.download, &bytes, &rig.error));
    assert_true(rc && strstr(rig.error.message, "no longer shared"));
    r.next = r.end;
    end_reading(r);
}

static void a_sealed_commit_ignores_a_false_map_of_the_head(void **state)
{
    (void)state;
    struct side *s = side_start(0), *r = new_reader();
    uint64_t last = put(s->bucket, 0, 3);
    side_flush(s);
    const struct space_status old = status_of(s);
    struct map_move move = copy_pack(s->bucket, last);
    move.to.offset = 0;
    write_move(s, move);
    side_flush(s);
    RIG_OK(space_visit_sealed(r->space, bucket_id(s->bucket), old.root, &r->bucket, &rig.error));
    expect(r->bucket, 0, 3);
}

static void the_map_outlives_the_bucket_while_it_has_a_history(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    put(s->bucket, 0, 3);
    side_flush(s);
    const struct space_status old = status_of(s);
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_DELETED, bucket_settings(s->bucket), NULL, &rig.error));
    side_flush(s);
    move_everything(s);
    expect(visit(s, old.root), 0, 3);
    RIG_OK(space_create(s->space, &(struct bucket_settings){.name = "test", .copies = 3}, NULL, NULL,
                        &rig.error));
    side_flush(s);
    expect(visit(s, old.root), 0, 3);
    put(s->bucket, 3, 3);
    side_flush(s);
    rig.sides[RIG_SIDES - 1].options.key = NULL;
    expect(visit(s, NULL), 3, 3);
    RIG_OK(bucket_drop_history(s->bucket, &rig.error));
    side_flush(s);
    assert_int_equal(s->bucket->commit.map_cnt, 0);
}

static void a_deletion_waits_for_silent_nodes_and_keeps_the_history(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    struct bucket_history history = {0};
    for (int i = 0; i < 40; i++) put_in_group(s->bucket, i, 10, 0);
    side_flush(s);
    move_everything(s);
    move_everything(s);
    rig.sides[1].options.cache_max = 1;
    s = side_start(1);
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_DELETED, bucket_settings(s->bucket), NULL, &rig.error));
    side_stop(s);
    s->options.with_deleted = true;
    RIG_OK(side_try_start(s));
    fake_serve(rig.net); /* only the head's commit */
    rig.net->nodes_away = true;
    rig_turns(10);
    rig.net->nodes_away = false;
    side_flush(s);
    RIG_OK(space_find(s->space, "test", &s->bucket, &rig.error));
    RIG_OK(bucket_history_read(s->bucket, &history, &rig.error));
    assert_int_equal(history.commit_cnt, 4);
    bucket_history_free(&history);
}

static void a_bucket_whose_map_is_lost_can_be_deleted(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    put(s->bucket, 0, 3);
    side_flush(s);
    const struct bucket_span block = s->bucket->commit.map[0].root;
    fake_find(rig.net, FAKE_PACK, bucket_id(s->bucket), block.pack)->blob->bytes[block.offset] ^= 1;
    s = side_start(1);
    put(s->bucket, 3, 3);
    rig_turns(20);
    assert_int_equal(status_of(s).trouble.code, DSDN_E_CHECKSUM);
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_DELETED, bucket_settings(s->bucket), NULL, &rig.error));
    side_flush(s);
}

static void damage_the_cache(const struct side *s)
{
    DIR *dir = opendir(sub(&s->dir, "cache").text);
    for (const struct dirent *entry; (entry = readdir(dir));) {
        if (entry->d_name[0] == '.') continue;
        int fd = openat(dirfd(dir), entry->d_name, O_WRONLY);
        assert_int_equal(write(fd, "damage", 6), 6);
        close(fd);
    }
    closedir(dir);
}

static void the_cache_serves_packs_of_volumes_unless_they_are_damaged(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    put(s->bucket, 0, 3);
    side_flush(s);
    put(s->bucket, 3, 1);
    side_flush(s);
    side_stop(s);
    expect(side_start(0)->bucket, 0, 4);
    assert_int_equal(rig.net->count.fetches, 0);
    move_everything(s);
    side_stop(s);
    damage_the_cache(s);
    expect(side_start(0)->bucket, 0, 4);
}

/* ---- moves ---- */

static void a_move_needs_its_old_place_and_its_new_volume(void **state)
{
    (void)state;
    struct side *a = side_start(0);
    uint64_t pack = put(a->bucket, 0, 3);
    side_flush(a);
    struct side *b = side_start(1);
    const struct map_move first = copy_pack(a->bucket, pack), late = copy_pack(b->bucket, pack);
    write_move(a, first);
    side_flush(a);
    write_move(b, late);
    side_flush(b);
    assert_int_equal(place_of(b->bucket, pack).volume, first.to.volume);

    const struct map_move lost = copy_pack(a->bucket, pack);
    write_move(a, lost);
    (void)reached(a);
    rig_turn();
    fake_lose_pieces(rig.net, bucket_id(a->bucket), lost.to.volume, 1);
    side_flush(a);
    assert_int_equal(place_of(a->bucket, pack).volume, first.to.volume);
    assert_int_equal(map_write(a->bucket, (const struct map_move[]){late, late}, 2, false, NULL, NULL),
                     DSDN_E_USAGE);
}

static void a_pack_that_is_named_again_stays_in_the_map(void **state)
{
    for (int copier = 0; copier <= 2;
         copier++, restart_rig(state)) { /* the remover, another writer, nobody */
        struct side *s = side_start(0);
        struct bucket_entry *e;
        uint64_t pack = put(s->bucket, 0, 3);
        RIG_OK(bucket_get(s->bucket, key_of(2), &e, &rig.error));
        rig_delete(s->bucket, "2");
        side_flush(s);
        side_start(1);
        write_move(s, (struct map_move){.pack = pack, .from = place_of(s->bucket, pack).volume});
        if (copier < 2)
            RIG_OK(bucket_write(rig.sides[copier].bucket, &(struct bucket_change){.entry = e}, 1, 0, NULL,
                                &rig.error));
        side_stop(s);
        side_flush(&rig.sides[1]);
        side_flush(side_start(0));
        assert_int_equal(!place_of(s->bucket, pack).volume, copier == 2);
        free(e);
    }
}

/* DSDN_TEST_SCALE=92 gives the size of 100 TB. */
static void a_large_map_is_read_in_part_and_its_blocks_stay_loose(void **state)
{
    (void)state;
    static struct map_move moves[MAP_MOVES_MAX];
    uint64_t total = test_scale() * MAP_MOVES_MAX, random = 1;
    struct side *s = side_start(0);
    uint64_t pack = put(s->bucket, 0, 3);
    side_flush(s);
    const struct pack_place place = place_of(s->bucket, pack);
    for (uint64_t done = 0; done < total; done += MAP_MOVES_MAX) {
        for (uint32_t i = 0; i < MAP_MOVES_MAX; i++) {
            moves[i] =
                (struct map_move){i % BUCKET_SLOTS ? moves[i - 1].pack + 1 : test_random(&random), 0, place};
            moves[i].to.offset = i % 256 * (uint64_t)BUCKET_PACK_MAX;
        }
        RIG_OK(map_write(s->bucket, moves, MAP_MOVES_MAX, false, NULL, &rig.error));
        side_flush(s);
    }
    const struct map_move move = copy_pack(s->bucket, s->bucket->commit.map[0].root.pack);
    write_move(s, move);
    side_flush(s);
    erase(FAKE_PACK, s->bucket, move.pack);
    expect(visit(s, NULL), 0, 3);
    assert_in_range(space_index_bytes(rig.sides[RIG_SIDES - 1].space), 1, 6 * 32 * KIB);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, rig_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_command_fills_volumes_and_commits_once),
        TEST(the_plan_of_an_upload_follows_from_its_size),
        TEST(a_busy_gateway_waits_for_full_volumes_and_a_slow_one_does_not),
        TEST(a_small_write_does_not_close_the_volume_of_an_upload),
        TEST(groups_get_volumes_of_their_own_however_small),
        TEST(an_object_larger_than_the_spool_survives_a_restart),
        TEST(several_buckets_do_not_block_the_spool_with_open_volumes),
        TEST(a_restart_at_any_turn_declares_no_volume_twice),
        TEST(the_volumes_of_an_interrupted_upload_are_not_sent),
        TEST(the_rest_of_a_volume_that_cannot_be_sent_is_stored_loose),
        TEST(a_write_whose_pack_vanishes_before_it_is_sent_replaces_nothing),
        TEST(a_head_that_returns_without_its_volume_gets_the_packs_again),
        TEST(an_old_spool_does_not_bring_back_merged_chunks),
        TEST(the_head_waits_a_minute_for_the_last_pieces),
        TEST(random_restarts_and_rollbacks_of_two_writers_lose_nothing),
        TEST(downloads_and_old_commits_follow_their_packs),
        TEST(a_removed_reader_uses_the_map_that_was_shared),
        TEST(a_sealed_commit_ignores_a_false_map_of_the_head),
        TEST(the_map_outlives_the_bucket_while_it_has_a_history),
        TEST(a_deletion_waits_for_silent_nodes_and_keeps_the_history),
        TEST(a_bucket_whose_map_is_lost_can_be_deleted),
        TEST(writers_keep_pace_with_the_volume_that_is_sent),
        TEST(the_cache_serves_packs_of_volumes_unless_they_are_damaged),
        TEST(a_move_needs_its_old_place_and_its_new_volume),
        TEST(a_pack_that_is_named_again_stays_in_the_map),
        TEST(a_large_map_is_read_in_part_and_its_blocks_stay_loose),
    };
    uint64_t random = 1;
    for (size_t i = 0; i < sizeof data; i += 8) dsdn_store64(data + i, test_random(&random));
    if (dsdn_sign_self_test(NULL)) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
