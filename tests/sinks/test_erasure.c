/* The erasure code, and how a coded file lies in stripes. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "roles/rent/queries.h"
#include "products/storage/files/make.h"

#include <sodium.h>
#include <stdlib.h>

enum { MIB = 1 << 20, PIECE = 333 /* not a multiple of any vector length */ };

static struct dsdn_error error;

static void fill(void *bytes, size_t len, uint8_t seed)
{
    randombytes_buf_deterministic(bytes, len, (uint8_t[32]){seed});
}

/* ---- the code ---- */

static void encode(uint32_t k, uint32_t n, uint8_t pieces[][PIECE])
{
    struct dsdn_erasure e;
    uint8_t *parity[DSDN_STRIPE_MAX];
    for (uint32_t row = k; row < n; row++) parity[row - k] = memset(pieces[row], 0, PIECE);
    dsdn_erasure_encoder(&e, k, n);
    for (uint32_t row = 0; row < k; row++) dsdn_erasure_add(&e, row, pieces[row], PIECE, parity);
}

/* `kept` has a bit for each of k rows. */
static void check_decodes(uint32_t k, uint32_t n, uint8_t pieces[][PIECE], uint32_t kept)
{
    uint8_t rows[DSDN_STRIPE_MAX];
    uint32_t cnt = 0;
    for (uint32_t row = n; row--;)
        if (kept >> row & 1) rows[cnt++] = (uint8_t)row;
    assert_int_equal(cnt, k);
    for (uint32_t lost = 0; lost < n; lost++) {
        struct dsdn_erasure e;
        uint8_t bytes[PIECE] = {0}, *out = bytes;
        if (kept >> lost & 1) continue;
        dsdn_erasure_decoder(&e, k, rows, lost);
        for (uint32_t i = 0; i < k; i++) dsdn_erasure_add(&e, i, pieces[rows[i]], PIECE, &out);
        assert_memory_equal(bytes, pieces[lost], PIECE);
    }
}

static void any_four_of_twelve(void **unused)
{
    (void)unused;
    uint8_t pieces[12][PIECE];
    uint32_t combinations = 0;
    fill(pieces, sizeof pieces, 1);
    encode(8, 12, pieces);
    for (uint32_t kept = 0; kept < 1 << 12; kept++) {
        if (__builtin_popcount(kept) != 8) continue;
        check_decodes(8, 12, pieces, kept);
        combinations++;
    }
    assert_int_equal(combinations, 495);
}

/* For each code, every run of k neighbouring rows, wrapping around. */
static void every_code(void **unused)
{
    (void)unused;
    uint8_t pieces[DSDN_STRIPE_MAX][PIECE];
    for (uint32_t n = 2; n <= DSDN_STRIPE_MAX; n++)
        for (uint32_t k = 1; k < n; k++) {
            fill(pieces, sizeof pieces, (uint8_t)(n * 16 + k));
            encode(k, n, pieces);
            for (uint32_t first = 0; first < n; first++) {
                uint32_t run = ((1u << k) - 1) << first;
                check_decodes(k, n, pieces, (run | run >> n) & ((1u << n) - 1));
            }
            if (k == 1) assert_memory_equal(pieces[n - 1], pieces[0], PIECE);
        }
}

/* The check value of docs/formats/file.md, which was computed without ISA-L. */
static void known_parity(void **unused)
{
    (void)unused;
    uint8_t pieces[12][PIECE] = {{1}, {2}, {3}, {4}, {5}, {6}, {7}, {8}};
    encode(8, 12, pieces);
    const uint8_t parity[] = {pieces[8][0], pieces[9][0], pieces[10][0], pieces[11][0]};
    assert_memory_equal(parity, ((uint8_t[]){0xf2, 0x9d, 0xb9, 0xa8}), sizeof parity);
}

/* ---- the layout ---- */

static void one_data_piece_is_copied(void **unused)
{
    static uint8_t pieces[DSDN_STRIPE_MAX][PIECE];
    (void)unused;
    fill(pieces[0], PIECE, 1);
    encode(1, 4, pieces);
    for (int i = 1; i < 4; i++) assert_memory_equal(pieces[i], pieces[0], PIECE);
}

static struct dsdn_file cut(uint64_t size, uint8_t enc, uint8_t data, uint8_t parity)
{
    struct dsdn_file f = {.size = size, .enc = enc, .erasure = {data, parity}, .name = "file"};
    assert_int_equal(dsdn_file_cut(&f, &error), 0);
    return f;
}

static void check_layout(const struct dsdn_file *f)
{
    uint32_t chunks = dsdn_file_chunks(f), next = dsdn_file_manifests(f);
    uint64_t offset = 0;
    for (uint32_t i = next; i < chunks; i++) {
        struct dsdn_file_piece piece = dsdn_file_piece(f, i);
        struct dsdn_file_part part = dsdn_file_part(f, i);
        assert_true(piece.k == f->erasure.data && i - piece.row + piece.n <= chunks);
        assert_int_equal(part.stored, f->chunk_bytes);
        assert_int_equal(i == next, piece.row < piece.k);
        if (i != next) continue;
        assert_int_equal(part.offset, offset);
        assert_int_equal(dsdn_file_place(f, offset).index, i);
        offset += part.len;
        assert_int_equal(dsdn_file_place(f, offset - 1).index, i);
        next = dsdn_file_place(f, offset).index;
    }
    assert_int_equal(offset, f->size);
}

static void layout(void **unused)
{
    (void)unused;
    static const uint64_t sizes[] = {MIB + 1, 3000001, 128ull * MIB - 32768, 128ull * MIB, 128ull * MIB + 1, 5000ull * MIB + 7};
    static const uint8_t codes[][2] = {{8, 4}, {1, 1}, {15, 1}, {3, 13}};
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++)
        for (size_t c = 0; c < sizeof codes / sizeof *codes; c++)
            for (uint8_t enc = 0; enc <= 1; enc++) {
                struct dsdn_file f = cut(sizes[i], enc, codes[c][0], codes[c][1]);
                assert_true(f.chunk_bytes <= 16 * MIB);
                check_layout(&f);
            }
    struct dsdn_file small = cut(MIB, 1, 8, 4), large = cut(10ull << 40, 1, 8, 4);
    assert_int_equal(dsdn_file_chunks(&small), 5);
    assert_true(large.chunk_bytes <= DSDN_CHUNK_MAX && dsdn_file_chunks(&large) <= DSDN_FILE_CHUNKS_MAX);
    large.size = 11ull << 40;
    assert_int_equal(dsdn_file_cut(&large, &error), DSDN_E_TOO_LARGE);
}

/* Rent counts each of the five manifests as 256 KiB. */
static void overhead(void **unused)
{
    (void)unused;
    for (uint64_t size = MIB + 1; size < 1ull << 40; size += size / 50) {
        struct dsdn_file f = cut(size, DSDN_FILE_XCHACHA, 8, 4);
        uint64_t billed = 5 * DSDN_RENT_LEAST + (dsdn_file_chunks(&f) - 5) * dsdn_rent_size(f.chunk_bytes, 1);
        assert_true(dsdn_file_stored(&f, DSDN_FILE_HEAD_MAX) * 100 <= size * 155);
        if (size >= 26 * MIB) assert_true(billed * 100 <= size * 155);
    }
}

static void manifest(void **unused)
{
    (void)unused;
    struct dsdn_file f = cut(3 * MIB, DSDN_FILE_PLAIN, 8, 4), read;
    struct dsdn_view inside;
    uint8_t head[DSDN_FILE_HEAD_MAX], bytes[256];
    uint32_t head_len = dsdn_file_head(DSDN_FILE_PLAIN, NULL, NULL, NULL, 0, head);
    dsdn_file_head_set_erasure(head, f.erasure);
    uint32_t len = dsdn_file_manifest(&f, head, head_len, NULL, NULL, bytes);
    assert_int_equal(dsdn_file_stored(&f, head_len), 5 * len + 12 * (3 * MIB / 8)); /* the size that the log is told */
    assert_int_equal(bytes[8], 2); /* readers of version 1 refuse it */
    assert_int_equal(dsdn_file_read_manifest(bytes, len, 17, NULL, &read, &inside, &error), 0);
    assert_true(read.erasure.data == 8 && read.erasure.parity == 4 && read.chunk_bytes == 3 * MIB / 8);
    assert_int_equal(dsdn_file_read_manifest(bytes, len, 16, NULL, &read, &inside, &error), DSDN_E_MALFORMED);
    static const uint8_t damage[][2] = {{8, 1}, {11, 0}, {11, 13}, {12, 0}, {12, 255}, {13, 1}, {16 + 10, 0}};
    for (size_t i = 0; i < sizeof damage / sizeof *damage; i++) {
        uint8_t copy[sizeof bytes];
        memcpy(copy, bytes, len);
        copy[damage[i][0]] = damage[i][1];
        assert_int_equal(dsdn_file_read_manifest(copy, len, 17, NULL, &read, &inside, &error), DSDN_E_MALFORMED);
    }
}

/* ---- making pieces ---- */

enum { FILE_BYTES = 1400000, PIECE_BYTES = 300000, CHUNKS = 3 + 2 * 5 }; /* 3+2: two stripes, and the last data piece is empty */

static uint8_t source[FILE_BYTES];
static uint64_t bytes_read;

static int read_source(void *self, uint64_t offset, void *bytes, size_t len, struct dsdn_error *e)
{
    (void)self, (void)e;
    assert_true(offset + len <= FILE_BYTES);
    memcpy(bytes, source + offset, len);
    bytes_read += len;
    return 0;
}

static void make_piece(const struct dsdn_make *m, uint32_t index, uint8_t *out)
{
    struct dsdn_view text;
    uint32_t at = 0;
    for (bool ready = false; !ready;) assert_int_equal(dsdn_make_prepare(m, index, out, &ready, &error), 0);
    for (uint32_t leaf = 0, len; at < PIECE_BYTES; leaf++, at += len)
        assert_int_equal(dsdn_make_leaf(m, index, leaf, out + at, &len, &text, &error), 0);
    assert_int_equal(at, PIECE_BYTES);
}

static void pieces_in_any_order(void **unused)
{
    (void)unused;
    static uint8_t pieces[CHUNKS][PIECE_BYTES], again[PIECE_BYTES], text[DSDN_LEAF_BYTES];
    static struct dsdn_resume r;
    fill(source, sizeof source, 2);
    for (uint8_t enc = 0; enc <= 1; enc++) {
        r.file = (struct dsdn_file){.size = FILE_BYTES, .chunk_bytes = PIECE_BYTES, .enc = enc, .erasure = {3, 2}};
        const struct dsdn_make m = {.world = &(struct dsdn_upload_world){.read = read_source},
                                    .r = &r,
                                    .cipher = enc ? dsdn_file_cipher_new(enc, source, source) : NULL,
                                    .text = text,
                                    .parity = dsdn_parity_new(&r.file)};
        assert_int_equal(dsdn_file_chunks(&r.file), CHUNKS);
        bytes_read = 0;
        for (uint32_t i = 3; i < CHUNKS; i++) make_piece(&m, i, pieces[i]);
        assert_int_equal(bytes_read, FILE_BYTES); /* in order, parity costs no further reading */
        for (uint32_t n = 0; n < 10; n++) {
            uint32_t i = 3 + n * 7 % 10;
            make_piece(&m, i, again);
            assert_memory_equal(again, pieces[i], PIECE_BYTES);
        }
        for (uint32_t first = 3; first < CHUNKS; first += 5) {
            struct dsdn_erasure e;
            uint8_t *out = memset(again, 0, sizeof again);
            dsdn_erasure_decoder(&e, 3, (uint8_t[]){2, 3, 4}, 1);
            for (uint32_t i = 0; i < 3; i++) dsdn_erasure_add(&e, i, pieces[first + 2 + i], PIECE_BYTES, &out);
            assert_memory_equal(again, pieces[first + 1], PIECE_BYTES);
        }
        dsdn_parity_free(m.parity);
        dsdn_file_cipher_free(m.cipher);
    }
}

int main(void)
{
    if (sodium_init() < 0) return 1;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_four_of_twelve),
        cmocka_unit_test(every_code),
        cmocka_unit_test(known_parity),
        cmocka_unit_test(one_data_piece_is_copied),
        cmocka_unit_test(layout),
        cmocka_unit_test(overhead),
        cmocka_unit_test(manifest),
        cmocka_unit_test(pieces_in_any_order),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
