/* Downloads from a network with the real reducers: the right bytes, or none and the reason. */
#include "tests/support/files_util.h"

static struct path folder;

enum { PART = 4 * DSDN_FILE_TEXT };

/* Ranges around every boundary of segments, leaves and chunks, and some by chance. */
static void ranges(void **unused)
{
    (void)unused;
    static const uint64_t sizes[] = {100, DSDN_FILE_INSIDE, 6 * PART + 1000};
    for (uint8_t enc = 0; enc <= 2; enc++)
        for (int i = 0; i < 3; i++) {
            struct net *n = net_new(3, sizes[i], enc);
            upload_all(n, folder.text, enc);
            static const uint64_t edges[] = {
                0,        1,        DSDN_FILE_TEXT, 2 * DSDN_FILE_TEXT, PART, DSDN_LEAF_BYTES,
                2 * PART, 6 * PART, 6 * PART + 1000};
            const uint32_t edge_cnt = sizeof edges / sizeof *edges;
            for (uint32_t k = 0; k < edge_cnt * edge_cnt + 100; k++) {
                uint64_t from = test_random(&n->seed) % n->size, len = test_random(&n->seed) % n->size;
                if (k < edge_cnt * edge_cnt)
                    from = edges[k / edge_cnt] - (k % 3 && k / edge_cnt), len = edges[k % edge_cnt];
                if (from >= n->size) continue;
                uint64_t want = n->size - from < len ? n->size - from : len;
                n->fetched = 0;
                n->again = k % 4;
                must(download_range(n, &n->w->owner[0].key, from, len));
                assert_int_equal(n->got_len, want);
                assert_memory_equal(n->got, n->file + from, want);
                if (i == 2) assert_true(n->fetched <= 1 + len / PART + 2); /* no more than the range needs */
            }
            assert_int_equal(download_range(n, &n->w->owner[0].key, n->size, 1), DSDN_E_USAGE);
            assert_int_equal(download_range(n, &n->w->owner[0].key, UINT64_MAX, 1), DSDN_E_USAGE);
            net_free(n);
        }
}

static void readers(void **unused)
{
    (void)unused;
    struct net *n = net_new(3, 3 * PART, 1);
    upload_all(n, folder.text, DSDN_FILE_XCHACHA);
    assert_int_equal(download_range(n, &n->w->owner[1].key, 0, UINT64_MAX), DSDN_E_NOT_FOUND);
    assert_int_equal(n->got_len, 0);
    assert_int_equal(download_range(n, NULL, 0, UINT64_MAX), DSDN_E_NOT_FOUND);
    n->object[0] ^= 1;
    assert_int_equal(download_range(n, &n->w->owner[0].key, 0, UINT64_MAX), DSDN_E_NOT_FOUND);
    upload_all(n, folder.text, DSDN_FILE_PLAIN);
    must(download_range(n, NULL, 0, UINT64_MAX));
    assert_memory_equal(n->got, n->file, n->size);
    net_free(n);
}

/* ---- holders who lie ---- */

static int flips(struct net *n, const struct dsdn_download_want *w)
{
    if (w->attempt >= 3) return 0;
    if (w->attempt)
        assert_true(w->wrong == UINT32_MAX || (w->wrong >= w->first && w->wrong < w->first + w->leaf_cnt));
    switch (test_random(&n->seed) % 4) {
    case 0: w->hashes[test_random(&n->seed) % 32] ^= 1; return 0;
    case 1: w->bytes[test_random(&n->seed) % 1000] ^= 1; return 0;
    case 2: return DSDN_E_IO;
    default: return DSDN_E_AGAIN;
    }
}

static int always(struct net *n, const struct dsdn_download_want *w)
{
    if (w->chunk.index == n->liar) w->bytes[0] ^= 1;
    return 0;
}

static int silent(struct net *n, const struct dsdn_download_want *w)
{
    (void)n, (void)w;
    return DSDN_E_AGAIN;
}

/* Whole segments change places, with hashes that fit: the log knows better. */
static int swaps(struct net *n, const struct dsdn_download_want *w)
{
    (void)n;
    if (w->chunk.size < 2 * DSDN_FILE_SEGMENT) return 0;
    static uint8_t one[DSDN_FILE_SEGMENT];
    memcpy(one, w->bytes, sizeof one);
    memcpy(w->bytes, w->bytes + sizeof one, sizeof one);
    memcpy(w->bytes + sizeof one, one, sizeof one);
    uint32_t len = w->chunk.size < DSDN_LEAF_BYTES ? w->chunk.size : DSDN_LEAF_BYTES;
    dsdn_leaf_hash(w->bytes, len, w->hashes);
    return 0;
}

static void liars(void **unused)
{
    (void)unused;
    for (uint64_t seed = 0; seed < 20; seed++) {
        struct net *n = net_new(3, 7 * PART + seed, seed);
        upload_all(n, folder.text, (uint8_t)(seed % 3));
        n->lie = flips;
        check_whole(n);
        n->lie = always;
        for (n->liar = 0; n->liar < 8; n->liar += 3) {
            assert_int_equal(download_range(n, &n->w->owner[0].key, 0, UINT64_MAX), DSDN_E_PROOF);
            assert_memory_equal(n->got, n->file, n->got_len);
        }
        n->lie = silent;
        assert_int_equal(download_range(n, &n->w->owner[0].key, 0, UINT64_MAX), DSDN_E_IO);
        n->lie = swaps;
        assert_int_equal(download_range(n, &n->w->owner[0].key, 0, UINT64_MAX), DSDN_E_PROOF);
        net_free(n);
    }
}

/* ---- owners who lie: the log has what they declared, and that is no file ---- */

struct forged {
    struct dsdn_file_chunk chunk[8];
    uint8_t *bytes[8];
    uint32_t cnt;
    struct dsdn_download_want want[8];
    uint32_t want_cnt, written;
};

static int forged_object(void *self, uint32_t *cnt, struct dsdn_error *e)
{
    (void)e;
    *cnt = ((struct forged *)self)->cnt;
    return 0;
}

static int forged_chunk(void *self, uint32_t index, struct dsdn_file_chunk *chunk, uint8_t key[32],
                        struct dsdn_error *e)
{
    struct forged *f = self;
    memset(key, 0, 32);
    if (index >= f->cnt) return dsdn_fail(e, DSDN_E_NOT_FOUND, "no chunk %u", index);
    *chunk = f->chunk[index];
    return 0;
}

static int forged_fetch(void *self, const struct dsdn_download_want *w, struct dsdn_error *e)
{
    struct forged *f = self;
    (void)e;
    f->want[f->want_cnt++] = *w;
    return 0;
}

static int forged_write(void *self, const uint8_t *bytes, size_t len, struct dsdn_error *e)
{
    (void)bytes, (void)e;
    ((struct forged *)self)->written += (uint32_t)len;
    return 0;
}

static void forged_put(struct forged *f, uint32_t index, const uint8_t *bytes, uint32_t len)
{
    uint8_t hashes[DSDN_LEAVES_MAX * 32];
    uint32_t cnt = 0;
    free(f->bytes[index]);
    f->bytes[index] = malloc(len);
    memcpy(f->bytes[index], bytes, len);
    f->chunk[index] = (struct dsdn_file_chunk){.index = index, .size = len};
    for (uint32_t at = 0; at < len; at += DSDN_LEAF_BYTES, cnt++)
        dsdn_leaf_hash(bytes + at, len - at < DSDN_LEAF_BYTES ? len - at : DSDN_LEAF_BYTES,
                       hashes + 32 * cnt);
    dsdn_leaves_root(hashes, cnt, f->chunk[index].leaf_root);
    if (index >= f->cnt) f->cnt = index + 1;
}

static int forged_get(struct forged *f, const struct dsdn_sign_key *reader, const uint8_t object[32])
{
    const struct dsdn_download_world world = {f, forged_object, forged_chunk, forged_fetch, forged_write};
    struct dsdn_download_options o = {.io = &dsdn_io_system, .reader = reader, .len = UINT64_MAX};
    struct dsdn_download *d;
    enum dsdn_download_next next;
    int rc;
    memcpy(o.object, object, 32);
    f->written = f->want_cnt = 0;
    must(dsdn_download_open(&o, &world, &d, &error));
    while (!(rc = dsdn_download_step(d, &next, &error)) && next != DSDN_DOWNLOAD_DONE)
        while (next == DSDN_DOWNLOAD_WAIT && f->want_cnt) {
            const struct dsdn_download_want w = f->want[--f->want_cnt];
            uint32_t from = w.first * DSDN_LEAF_BYTES, len = w.leaf_cnt * DSDN_LEAF_BYTES,
                     size = w.chunk.size;
            memcpy(w.bytes, f->bytes[w.chunk.index] + from, len < size - from ? len : size - from);
            for (uint32_t at = 0, i = 0; at < size; at += DSDN_LEAF_BYTES, i++)
                dsdn_leaf_hash(f->bytes[w.chunk.index] + at,
                               size - at < DSDN_LEAF_BYTES ? size - at : DSDN_LEAF_BYTES, w.hashes + 32 * i);
            dsdn_download_got(d, w.id, 0);
        }
    dsdn_download_free(d);
    return rc;
}

static void owners(void **unused)
{
    (void)unused;
    static const uint8_t key[32] = {5}, object[32] = {6};
    struct dsdn_sign_key reader;
    dsdn_sign_key_from_seed(&reader, key);
    for (uint8_t enc = 0; enc <= 2; enc++) {
        struct dsdn_file file = {.size = 3 * PART, .chunk_bytes = DSDN_LEAF_BYTES, .enc = enc, .name = "n"};
        if (!enc)
            file.size = 3 * DSDN_LEAF_BYTES + 1 + DSDN_LEAF_BYTES; /* above what lies in a manifest */
        else
            file.size = 5 * PART;
        struct forged f = {.cnt = 0};
        struct dsdn_file_cipher *c = dsdn_file_cipher_new(enc, key, object);
        uint8_t head[DSDN_FILE_HEAD_MAX], *manifest = malloc(DSDN_FILE_MANIFEST_MAX),
                                          *text = calloc(1, DSDN_LEAF_BYTES);
        uint32_t head_len = dsdn_file_head(enc, key, object, reader.public_key, 1, head),
                 chunks = dsdn_file_chunks(&file);
        struct dsdn_sha256 all;
        dsdn_sha256_init(&all);
        for (uint32_t i = 1; i < chunks; i++) {
            struct dsdn_file_part p = dsdn_file_part(&file, i);
            memset(text, (int)i, DSDN_LEAF_BYTES);
            dsdn_sha256_update(&all, text, p.len);
            for (uint32_t s = 0; enc && s * DSDN_FILE_TEXT < p.len; s++) {
                uint32_t len =
                    p.len - s * DSDN_FILE_TEXT < DSDN_FILE_TEXT ? p.len - s * DSDN_FILE_TEXT : DSDN_FILE_TEXT;
                dsdn_file_seal(c, i, s, s * DSDN_FILE_TEXT + len == p.len, text + s * DSDN_FILE_SEGMENT, len,
                               text + s * DSDN_FILE_SEGMENT);
            }
            forged_put(&f, i, text, p.stored);
        }
        dsdn_sha256_final(&all, file.hash);
        forged_put(&f, 0, manifest, dsdn_file_manifest(&file, head, head_len, NULL, c, manifest));
        must(forged_get(&f, &reader, object));
        assert_int_equal(f.written, file.size);

        struct dsdn_file_chunk one = f.chunk[1]; /* chunks that changed places */
        uint8_t *bytes = f.bytes[1];
        f.chunk[1] = f.chunk[2], f.bytes[1] = f.bytes[2];
        f.chunk[2] = one, f.bytes[2] = bytes;
        f.chunk[1].index = 1, f.chunk[2].index = 2;
        assert_int_equal(forged_get(&f, &reader, object), DSDN_E_CHECKSUM);
        assert_int_equal(f.written, enc ? 0 : file.size);

        forged_put(&f, 2, text, 1000); /* a chunk shorter than the manifest says */
        assert_int_equal(forged_get(&f, &reader, object), DSDN_E_MALFORMED);
        f.cnt--;
        assert_int_equal(forged_get(&f, &reader, object), DSDN_E_MALFORMED);
        forged_put(&f, 0, text, 1000);
        assert_int_equal(forged_get(&f, &reader, object), DSDN_E_FORMAT);
        f.chunk[0].size = DSDN_FILE_MANIFEST_MAX + 1;
        assert_int_equal(forged_get(&f, &reader, object), DSDN_E_FORMAT);
        f.chunk[0].size = 0;
        assert_int_equal(forged_get(&f, &reader, object), DSDN_E_FORMAT);
        for (int i = 0; i < 8; i++) free(f.bytes[i]);
        dsdn_file_cipher_free(c);
        free(manifest);
        free(text);
    }
}

/* ---- into a file ---- */

static void files(void **unused)
{
    (void)unused;
    struct net *n = net_new(3, 6 * PART + 5, 3);
    char path[PATH_MAX + 16], part[PATH_MAX + 24];
    const struct dsdn_download_world world = download_world(n);
    struct dsdn_download *d;
    snprintf(path, sizeof path, "%s/out", folder.text);
    snprintf(part, sizeof part, "%s.part", path);
    upload_all(n, folder.text, DSDN_FILE_XCHACHA);
    struct dsdn_download_options o = {
        .io = &dsdn_io_system, .path = path, .reader = &n->w->owner[0].key, .len = UINT64_MAX};
    memcpy(o.object, n->object, 32);
    for (int i = 0; i < 2; i++) {
        if (!i) must(symlink("/nowhere/at/all", part)); /* belongs to the user */
        must(dsdn_download_open(&o, &world, &d, &error));
        must(download_drive(n, d));
        assert_string_equal(dsdn_download_file(d)->name, "holiday.jpg");
        dsdn_download_free(d);
        uint8_t *bytes;
        size_t len;
        must(dsdn_io_read_file(&dsdn_io_system, path, n->size, &bytes, &len, &error));
        assert_int_equal(len, n->size);
        assert_memory_equal(bytes, n->file, len);
        free(bytes);
        struct stat status;
        must(stat(path, &status));
        assert_int_equal(status.st_mode & 0777, 0600);
        must(lstat(part, &status));
        if (!i) assert_int_equal(dsdn_download_open(&o, &world, &d, &error), DSDN_E_EXISTS);
        o.replace = true;
    }
    char into[PATH_MAX + 16]; /* a folder: the name comes from the manifest */
    snprintf(into, sizeof into, "%s/", folder.text);
    o.path = into;
    o.replace = false;
    for (int i = 0; i < 2; i++) {
        must(dsdn_download_open(&o, &world, &d, &error));
        assert_null(dsdn_download_path(d));
        assert_int_equal(download_drive(n, d), i ? DSDN_E_EXISTS : 0);
        assert_string_equal(strrchr(dsdn_download_path(d), '/'), "/holiday.jpg");
        assert_int_equal(access(dsdn_download_path(d), F_OK), 0);
        dsdn_download_free(d);
    }
    o.path = path;
    o.replace = true;
    n->lie = silent; /* what fails leaves the old file and nothing else */
    must(dsdn_download_open(&o, &world, &d, &error));
    assert_int_equal(download_drive(n, d), DSDN_E_IO);
    dsdn_download_free(d);
    assert_int_equal(access(path, F_OK), 0);
    assert_int_equal(scratch_count(folder.text), 3); /* out, out.part and holiday.jpg */
    n->lie = NULL;

    uint64_t at = 1; /* no call that fails leaves half a file under the name */
    for (bool hit = true; hit; at += test_stride()) {
        struct fault *f = fault_new();
        unlink(path);
        o.io = &f->io;
        f->kind = FAULT_ERRNO_ALWAYS;
        f->error = ENOSPC;
        f->fail_at = at;
        int rc = dsdn_download_open(&o, &world, &d, &error);
        if (!rc) rc = download_drive(n, d);
        struct stat status;
        if (stat(path, &status) == 0) assert_int_equal(status.st_size, n->size);
        hit = f->hit;
        assert_true(hit || !rc);
        dsdn_download_free(d);
        n->want_cnt = 0;
        fault_free(f);
    }
    assert_true(at > 6);
    net_free(n);
}

/* ---- widening ---- */

static void step_until_waiting(struct dsdn_download *d)
{
    enum dsdn_download_next next = DSDN_DOWNLOAD_WORK;
    while (next == DSDN_DOWNLOAD_WORK) must(dsdn_download_step(d, &next, &error));
    assert_int_equal(next, DSDN_DOWNLOAD_WAIT);
}

static void widened_midway(void **unused)
{
    (void)unused;
    struct net *n = net_new(3, 30 * PART + 5, 1);
    const struct dsdn_download_world world = download_world(n);
    struct dsdn_download_options o = {.io = &dsdn_io_system, .reader = &n->w->owner[0].key, .len = UINT64_MAX};
    struct dsdn_download *d;
    upload_all(n, folder.text, DSDN_FILE_XCHACHA);
    memcpy(o.object, n->object, 32);
    must(dsdn_download_open(&o, &world, &d, &error));
    dsdn_download_widen(d); /* no effect before the manifest gives the chunk size */
    step_until_waiting(d);
    while (!n->got_len) {
        net_serve(n, d);
        step_until_waiting(d);
        assert_int_equal(n->want_cnt, 4);
    }
    dsdn_download_widen(d);
    step_until_waiting(d);
    assert_int_equal(n->want_cnt, DSDN_FILE_PARALLEL_MAX);
    n->lie = flips;
    must(download_drive(n, d));
    assert_int_equal(n->got_len, n->size);
    assert_memory_equal(n->got, n->file, n->size);
    dsdn_download_free(d);
    net_free(n);
}

/* A large public file of which only the manifest ever arrives. */
struct large {
    struct forged manifest; /* first, for the functions of struct forged */
    struct dsdn_file file;
    uint64_t asked_bytes;
};

static int large_chunk(void *self, uint32_t index, struct dsdn_file_chunk *chunk, uint8_t key[32], struct dsdn_error *e)
{
    const struct large *l = self;
    int rc = forged_chunk(self, 0, chunk, key, e);
    if (index) *chunk = (struct dsdn_file_chunk){.index = index, .size = l->file.chunk_bytes};
    return rc;
}

static int large_fetch(void *self, const struct dsdn_download_want *w, struct dsdn_error *e)
{
    if (!w->chunk.index) return forged_fetch(self, w, e);
    ((struct large *)self)->asked_bytes += (uint64_t)w->leaf_cnt * DSDN_LEAF_BYTES;
    return 0;
}

static void widening_keeps_to_the_memory_limit(void **unused)
{
    (void)unused;
    static uint8_t head[DSDN_FILE_HEAD_MAX], manifest[DSDN_FILE_MANIFEST_MAX];
    const struct dsdn_download_options o = {.io = &dsdn_io_system, .len = UINT64_MAX};
    uint32_t head_len = dsdn_file_head(DSDN_FILE_PLAIN, o.object, o.object, o.object, 0, head);
    for (uint32_t chunk_bytes = 16 << 20; chunk_bytes <= DSDN_CHUNK_MAX; chunk_bytes *= 2) {
        struct large l = {.file = {.size = 20 * (uint64_t)chunk_bytes, .chunk_bytes = chunk_bytes, .name = "n"}};
        const struct dsdn_download_world world = {&l, forged_object, large_chunk, large_fetch, forged_write};
        struct dsdn_download *d;
        uint32_t len = dsdn_file_manifest(&l.file, head, head_len, NULL, NULL, manifest);
        forged_put(&l.manifest, 0, manifest, len);
        l.manifest.cnt = dsdn_file_chunks(&l.file);
        must(dsdn_download_open(&o, &world, &d, &error));
        step_until_waiting(d);
        memcpy(l.manifest.want[0].bytes, manifest, len);
        dsdn_leaf_hash(manifest, len, l.manifest.want[0].hashes);
        dsdn_download_got(d, 0, 0);
        for (int i = 0; i < 3; i++) {
            step_until_waiting(d);
            dsdn_download_widen(d);
        }
        assert_int_equal(l.asked_bytes, 32 << 20);
        dsdn_download_free(d);
        free(l.manifest.bytes[0]);
    }
}

static uint32_t refusals;

static int refuse_once(void *self, const struct dsdn_download_want *w, struct dsdn_error *e)
{
    return w->chunk.index == 2 && !refusals++ ? DSDN_E_AGAIN : large_fetch(self, w, e);
}

static void at_most_sixteen_chunks_of_the_right_size_are_fetched(void **state)
{
    (void)state;
    static uint8_t head[DSDN_FILE_HEAD_MAX], manifest[DSDN_FILE_MANIFEST_MAX];
    const struct dsdn_download_options o = {.io = &dsdn_io_system, .len = UINT64_MAX, .parallel = 17};
    struct large l = {.file = {.size = 20 << 20, .chunk_bytes = 1 << 20, .name = "n"}};
    const struct dsdn_download_world world = {&l, forged_object, large_chunk, refuse_once, forged_write};
    struct dsdn_download *d;
    enum dsdn_download_next next;
    uint32_t len = dsdn_file_manifest(&l.file, head,
                                      dsdn_file_head(DSDN_FILE_PLAIN, o.object, o.object, o.object, 0, head),
                                      NULL, NULL, manifest);
    forged_put(&l.manifest, 0, manifest, len);
    l.manifest.cnt = dsdn_file_chunks(&l.file);
    must(dsdn_download_open(&o, &world, &d, &error));
    step_until_waiting(d);
    memcpy(l.manifest.want[0].bytes, manifest, len);
    dsdn_download_decoded(d, 0, 0);
    step_until_waiting(d);
    l.file.chunk_bytes++;
    assert_int_equal(dsdn_download_step(d, &next, &error), DSDN_E_MALFORMED);
    l.file.chunk_bytes--;
    step_until_waiting(d);
    assert_true(l.asked_bytes == 16 << 20 && refusals == 2);
    dsdn_download_free(d);
    for (uint32_t over = 0; over < 2; over++) {
        l.manifest.chunk[0].size = DSDN_FILE_MANIFEST_MAX + over;
        must(dsdn_download_open(&o, &world, &d, &error));
        assert_int_equal(dsdn_download_step(d, &next, &error), over ? DSDN_E_FORMAT : DSDN_OK);
        dsdn_download_free(d);
    }
    free(l.manifest.bytes[0]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ranges),
        cmocka_unit_test(readers),
        cmocka_unit_test(liars),
        cmocka_unit_test(owners),
        cmocka_unit_test(files),
        cmocka_unit_test(widened_midway),
        cmocka_unit_test(widening_keeps_to_the_memory_limit),
        cmocka_unit_test(at_most_sixteen_chunks_of_the_right_size_are_fetched),
    };
    folder = scratch_make();
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    scratch_remove(&folder);
    return failed;
}
