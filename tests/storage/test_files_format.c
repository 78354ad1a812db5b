/* How a file lies in chunks: what goes in comes out, at every boundary, and nothing else does. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "log/hash.h"
#include "products/storage/files/format/format.h"
#include "products/storage/files/shares.h"

#include <sodium.h>
#include <stdlib.h>

static struct dsdn_error error;
static const uint8_t object[32] = {7, 7, 7}, file_key[32] = {1, 2, 3};
static struct dsdn_sign_key ada, bert, cora;

static void fill(uint8_t *bytes, size_t len, uint64_t seed)
{
    uint8_t key[32] = {0};
    dsdn_store64(key, seed);
    randombytes_buf_deterministic(bytes, len, key);
}

/* ---- places ---- */

static void cut(void **state)
{
    (void)state;
    static const struct {
        uint64_t size;
        uint32_t bytes, chunks; /* of a private file */
    } cases[] = {{0, 0, 1},
                 {DSDN_FILE_INSIDE, 0, 1},
                 {DSDN_FILE_INSIDE + 1, 16u << 20, 2},
                 {256ull * DSDN_FILE_TEXT, 16u << 20, 2},
                 {256ull * DSDN_FILE_TEXT + 1, 16u << 20, 3},
                 {1ull << 30, 16u << 20, 66},
                 {(1ull << 30) + 1, 32u << 20, 34},
                 {(16ull << 30) + 1, 64u << 20, 258}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_file f = {.size = cases[i].size, .enc = DSDN_FILE_XCHACHA};
        assert_int_equal(dsdn_file_cut(&f, &error), 0);
        assert_int_equal(f.chunk_bytes, cases[i].bytes);
        assert_int_equal(dsdn_file_chunks(&f), cases[i].chunks);
        uint64_t at = 0;
        for (uint32_t c = 1; c < dsdn_file_chunks(&f); c++) {
            struct dsdn_file_part p = dsdn_file_part(&f, c);
            assert_int_equal(p.offset, at);
            assert_true(p.len && p.stored <= f.chunk_bytes);
            assert_int_equal(dsdn_file_place(&f, at).index, c);
            assert_int_equal(dsdn_file_place(&f, at + p.len - 1).index, c);
            at += p.len;
        }
        assert_int_equal(at, f.chunk_bytes ? f.size : 0);
    }
    struct dsdn_file f = {.size = UINT64_MAX};
    assert_int_equal(dsdn_file_cut(&f, &error), DSDN_E_TOO_LARGE);
}

static void span(void **state)
{
    (void)state;
    struct dsdn_file f = {.size = 3u << 20, .enc = DSDN_FILE_XCHACHA, .chunk_bytes = 1u << 20};
    uint32_t from, end;
    dsdn_file_span(&f, 1, 0, 1, &from, &end);
    assert_true(from == 0 && end == DSDN_FILE_SEGMENT);
    dsdn_file_span(&f, 1, DSDN_FILE_TEXT - 1, DSDN_FILE_TEXT + 1, &from, &end);
    assert_true(from == 0 && end == 2 * DSDN_FILE_SEGMENT);
    dsdn_file_span(&f, 1, DSDN_FILE_TEXT, 2 * DSDN_FILE_TEXT, &from, &end);
    assert_true(from == DSDN_FILE_SEGMENT && end == 2 * DSDN_FILE_SEGMENT);
    struct dsdn_file_part p = dsdn_file_part(&f, 4);
    dsdn_file_span(&f, 4, p.len - 1, p.len, &from, &end);
    assert_true(end == p.stored);
    f.enc = DSDN_FILE_PLAIN;
    dsdn_file_span(&f, 1, 5, 9, &from, &end);
    assert_true(from == 5 && end == 9);
}

/* ---- segments ---- */

/* Somebody with libsodium and the document alone reads the same. */
static void xchacha_is_xchacha(void **state)
{
    (void)state;
    static uint8_t text[DSDN_FILE_TEXT], got[DSDN_FILE_SEGMENT], want[DSDN_FILE_SEGMENT];
    struct dsdn_file_cipher *c = dsdn_file_cipher_new(DSDN_FILE_XCHACHA, file_key, object);
    static const uint32_t lens[] = {1, 15, 16, 64, 1000, DSDN_FILE_TEXT};
    for (uint32_t i = 0; i < 60; i++) {
        uint32_t len = lens[i % 6], chunk = i / 7 * 40000001u, segment = i * 17;
        fill(text, len, i);
        memcpy(got, text, len);
        dsdn_file_seal(c, chunk, segment, i & 1, got, len, got);
        uint8_t nonce[24] = {0};
        dsdn_store32(nonce, chunk);
        dsdn_store32(nonce + 16, segment);
        nonce[20] = i & 1;
        crypto_aead_xchacha20poly1305_ietf_encrypt(want, NULL, text, len, object, 32, NULL, nonce, file_key);
        assert_memory_equal(got, want, len + 16);
    }
    dsdn_file_cipher_free(c);
    assert_null(dsdn_file_cipher_new(DSDN_FILE_PLAIN, file_key, object));
}

/* The values of docs/formats/file.md, which another program made. */
static void known_values(void **state)
{
    (void)state;
    static const char *const sealed[] = {"83d6435cdab10a864a7084acf222ed66fc184536d7",
                                         "0ad3b04b4f5965ceabab8d019987461aad217b364a"};
    uint8_t key[32], id[32], bytes[32], head[DSDN_FILE_HEAD_MAX];
    char hex[128];
    memset(key, 0x11, 32), memset(id, 0x22, 32);
    for (uint8_t enc = 1; enc <= 2; enc++) {
        struct dsdn_file_cipher *c = dsdn_file_cipher_new(enc, key, id);
        memcpy(bytes, "hello", 5);
        dsdn_file_seal(c, 3, 4, true, bytes, 5, bytes);
        dsdn_hex_encode(bytes, 21, hex);
        assert_string_equal(hex, sealed[enc - 1]);
        dsdn_file_cipher_free(c);
    }
    assert_int_equal(dsdn_file_head(DSDN_FILE_AES, key, id, ada.public_key, 1, head), 128);
    dsdn_hex_encode(head + 16, 8, hex);
    assert_string_equal(hex, "98e1cf33a91d13b2");
}

static void segments(void **state)
{
    (void)state;
    static uint8_t text[DSDN_FILE_TEXT], sealed[DSDN_FILE_SEGMENT], copy[DSDN_FILE_SEGMENT],
        zero[DSDN_FILE_TEXT];
    for (uint8_t enc = 1; enc <= 2; enc++) {
        struct dsdn_file_cipher *c = dsdn_file_cipher_new(enc, file_key, object),
                                *other = dsdn_file_cipher_new(enc, file_key, file_key);
        for (uint32_t len = 1; len <= DSDN_FILE_TEXT;
             len = len * 5 < DSDN_FILE_TEXT || len == DSDN_FILE_TEXT ? len * 5 : DSDN_FILE_TEXT) {
            fill(text, len, len);
            memcpy(sealed, text, len);
            dsdn_file_seal(c, 3, 4, false, sealed, len, sealed);
            static const struct {
                uint32_t chunk, segment;
                bool last, other;
                int flip; /* -1 none, 0 first byte, 1 last byte of the tag */
                bool good;
            } tries[] = {{3, 4, false, false, -1, true},  {2, 4, false, false, -1, false},
                         {3, 5, false, false, -1, false}, {3, 4, true, false, -1, false},
                         {3, 4, false, true, -1, false},  {3, 4, false, false, 0, false},
                         {3, 4, false, false, 1, false},  {4, 3, false, false, -1, false},
                         {3, 4, false, false, -1, true}};
            for (size_t i = 0; i < sizeof tries / sizeof *tries; i++) {
                memcpy(copy, sealed, len + 16);
                if (tries[i].flip >= 0) copy[tries[i].flip ? len + 15 : 0] ^= 1;
                assert_int_equal(dsdn_file_open(tries[i].other ? other : c, tries[i].chunk, tries[i].segment,
                                                tries[i].last, copy, len + 16),
                                 tries[i].good);
                assert_memory_equal(copy, tries[i].good ? text : zero, len);
            }
            memcpy(copy, sealed, len + 16);
            assert_false(dsdn_file_open(c, 3, 4, false, copy, len + 15));
        }
        assert_false(dsdn_file_open(c, 0, 0, true, copy, 16));
        dsdn_file_cipher_free(c);
        dsdn_file_cipher_free(other);
    }
}

/* ---- manifests ---- */

struct made {
    uint8_t *chunk;
    uint32_t len;
    struct dsdn_file file;
};

static struct made make(uint64_t size, uint8_t enc, const char *name, const char *type)
{
    struct made m = {.chunk = malloc(DSDN_FILE_MANIFEST_MAX), .file = {.size = size, .enc = enc}};
    uint8_t head[DSDN_FILE_HEAD_MAX], readers[64], *inside = malloc(DSDN_FILE_INSIDE);
    memcpy(readers, ada.public_key, 32);
    memcpy(readers + 32, bert.public_key, 32);
    assert_int_equal(dsdn_file_cut(&m.file, &error), 0);
    fill(inside, DSDN_FILE_INSIDE, size);
    if (!m.file.chunk_bytes) dsdn_sha256(inside, size, m.file.hash);
    strcpy(m.file.name, name);
    strcpy(m.file.type, type);
    struct dsdn_file_cipher *c = dsdn_file_cipher_new(enc, file_key, object);
    uint32_t head_len = dsdn_file_head(enc, file_key, object, readers, 2, head);
    assert_true(head_len);
    m.len = dsdn_file_manifest(&m.file, head, head_len, inside, c, m.chunk);
    assert_true(m.len <= DSDN_FILE_MANIFEST_MAX);
    dsdn_file_cipher_free(c);
    free(inside);
    return m;
}

static int read_by(const struct made *m, const struct dsdn_sign_key *reader, const uint8_t id[32],
                   uint32_t chunks, struct dsdn_file *file, uint8_t **inside)
{
    uint8_t key[32], *copy = malloc(m->len);
    struct dsdn_view view;
    memcpy(copy, m->chunk, m->len);
    int rc = dsdn_file_unlock(copy, m->len, id, reader, key, &error);
    if (!rc) {
        struct dsdn_file_cipher *c = dsdn_file_cipher_new(copy[9], key, id);
        rc = dsdn_file_read_manifest(copy, m->len, chunks, c, file, &view, &error);
        dsdn_file_cipher_free(c);
    }
    *inside = NULL;
    if (!rc && !file->chunk_bytes) {
        *inside = malloc(view.len + 1);
        if (view.len) memcpy(*inside, view.bytes, view.len);
    }
    free(copy);
    return rc;
}

static void manifests(void **state)
{
    (void)state;
    static char name[256], type[128];
    memset(name, 'n', 255);
    memset(type, 't', 127);
    const uint32_t front = 48 + 255 + 127;
    const uint64_t sizes[] = {0,
                              1,
                              DSDN_FILE_TEXT - front - 1,
                              DSDN_FILE_TEXT - front,
                              DSDN_FILE_TEXT - front + 1,
                              2 * DSDN_FILE_TEXT - front,
                              DSDN_FILE_INSIDE - 1,
                              DSDN_FILE_INSIDE,
                              DSDN_FILE_INSIDE + 1,
                              5ull << 40};
    for (uint8_t enc = 0; enc <= 2; enc++)
        for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
            struct made m = make(sizes[i], enc, name, type);
            const struct dsdn_sign_key *readers[] = {&ada, &bert};
            for (int r = 0; r < 2; r++) {
                struct dsdn_file f;
                uint8_t *inside, *want = malloc(DSDN_FILE_INSIDE);
                uint32_t chunks = dsdn_file_chunks(&m.file);
                if (read_by(&m, readers[r], object, chunks, &f, &inside)) fail_msg("%s", error.message);
                assert_memory_equal(&f, &m.file, sizeof f);
                fill(want, DSDN_FILE_INSIDE, sizes[i]);
                if (inside) assert_memory_equal(inside, want, sizes[i]);
                assert_int_equal(inside != NULL, sizes[i] <= DSDN_FILE_INSIDE);
                free(inside);
                assert_int_equal(read_by(&m, readers[r], object, chunks + 1, &f, &inside), DSDN_E_MALFORMED);
                free(want);
            }
            free(m.chunk);
        }
}

static void strangers(void **state)
{
    (void)state;
    struct made m = make(100, DSDN_FILE_XCHACHA, "a", "");
    struct dsdn_file f;
    uint8_t *inside;
    assert_int_equal(read_by(&m, &cora, object, 1, &f, &inside), DSDN_E_NOT_FOUND);
    assert_int_equal(read_by(&m, &ada, file_key, 1, &f, &inside),
                     DSDN_E_PROOF);           /* copied into another object */
    for (uint32_t at = 0; at < m.len; at++) { /* no flipped byte reads as a file */
        m.chunk[at] ^= 0x10;
        bool others_lock = at >= 48 + 80 && at < 48 + 160;
        assert_int_equal(read_by(&m, &ada, object, 1, &f, &inside) == 0, others_lock);
        free(inside);
        m.chunk[at] ^= 0x10;
    }
    for (uint32_t len = m.len; m.len > 0;) {
        m.len--;
        assert_int_not_equal(read_by(&m, &ada, object, 1, &f, &inside), 0);
        if (m.len + 50 < len && m.len > 50) m.len -= 13;
    }
    free(m.chunk);
    uint8_t head[DSDN_FILE_HEAD_MAX], none[32] = {0};
    assert_int_equal(dsdn_file_head(1, file_key, object, none, 1, head), 0);
    assert_int_equal(dsdn_file_head(1, file_key, object, none, 0, head), 0);
}

/* What a malicious owner can write himself, without any cipher in the way. */
static void hostile(void **state)
{
    (void)state;
    static const char *const names[] = {
        "",        ".",     "..",       "a/b",      "/etc/passwd",    "..\\x",       "a\nb",
        "\x1b[2J", "a\x7f", "\xff\xfe", "\xc0\xaf", "x\xe2\x80\xaey", "\xed\xa0\x80"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        struct made m = make(5, DSDN_FILE_PLAIN, names[i], "");
        struct dsdn_file f;
        uint8_t *inside;
        assert_int_equal(read_by(&m, &ada, object, 1, &f, &inside), DSDN_E_MALFORMED);
        assert_int_equal(dsdn_file_name_check(names[i], strlen(names[i]), &error), DSDN_E_MALFORMED);
        free(m.chunk);
    }
    assert_int_equal(dsdn_file_name_check("a\0b", 3, &error), DSDN_E_MALFORMED);
    assert_int_equal(dsdn_file_name_check("Größe 大きさ.txt", strlen("Größe 大きさ.txt"), &error), 0);
    static const struct {
        uint32_t at;
        uint64_t value;
        uint32_t len;
    } lies[] = {{16, 6, 8}, {16, 4, 8},          {16, UINT64_MAX, 8}, {16, 1 << 21, 8}, {24, 16 << 20, 4},
                {24, 1, 4}, {24, UINT32_MAX, 4}, {28, 255, 1},        {29, 255, 1},     {30, 1, 1},
                {9, 3, 1},  {9, 1, 1},           {10, 1, 1},          {11, 1, 1},       {8, 2, 1},
                {0, 0, 1},  {32, 0, 1},          {28, 0, 1}};
    for (size_t i = 0; i < sizeof lies / sizeof *lies; i++) {
        struct made m = make(5, DSDN_FILE_PLAIN, "name", "text/plain\n");
        struct dsdn_file f;
        uint8_t *inside;
        assert_int_equal(read_by(&m, &ada, object, 1, &f, &inside),
                         DSDN_E_MALFORMED); /* the type would end a header */
        free(m.chunk);
        m = make(5, DSDN_FILE_PLAIN, "name", "text/plain");
        assert_int_equal(read_by(&m, &ada, object, 1, &f, &inside), 0);
        free(inside);
        memcpy(m.chunk + lies[i].at, &lies[i].value, lies[i].len);
        int rc = read_by(&m, &ada, object, 1, &f, &inside);
        if (!rc) fail_msg("lie %zu was believed", i);
        free(m.chunk);
    }
}

/* ---- shares ---- */

static void shares(void **state)
{
    (void)state;
    static uint8_t all[255 * DSDN_SHARE_LEN];
    uint8_t secret[32], got[32], some[256 * DSDN_SHARE_LEN];
    fill(secret, 32, 9);
    static const uint32_t sets[][2] = {{2, 2}, {2, 3}, {3, 5}, {5, 9}, {255, 255}};
    for (size_t i = 0; i < sizeof sets / sizeof *sets; i++) {
        uint32_t needed = sets[i][0], cnt = sets[i][1];
        assert_int_equal(dsdn_shares_make(secret, needed, cnt, all, &error), 0);
        for (uint32_t first = 0; first < cnt && first < 9; first++) {
            for (uint32_t k = 0; k < needed; k++)
                memcpy(some + k * DSDN_SHARE_LEN, all + (first + k * (cnt - 1)) % cnt * DSDN_SHARE_LEN,
                       DSDN_SHARE_LEN);
            assert_int_equal(dsdn_shares_join(some, needed, got, &error), 0);
            assert_memory_equal(got, secret, 32);
            memcpy(some + (needed - 1) * DSDN_SHARE_LEN, some, DSDN_SHARE_LEN); /* one twice */
            assert_int_equal(dsdn_shares_join(some, needed, got, &error), DSDN_E_INCOMPLETE);
            assert_non_null(strstr(error.message, ": give 1 more"));
        }
        assert_int_equal(dsdn_shares_join(all, cnt, got, &error), 0);
        assert_memory_equal(got, secret, 32);
    }
    assert_int_equal(dsdn_shares_join(all, 0, got, &error), DSDN_E_INCOMPLETE);
    assert_int_equal(dsdn_shares_make(secret, 1, 3, all, &error), DSDN_E_USAGE);
    assert_int_equal(dsdn_shares_make(secret, 4, 3, all, &error), DSDN_E_USAGE);
    assert_int_equal(dsdn_shares_make(secret, 2, 3, all, &error), 0);
    assert_int_equal(dsdn_shares_make(secret, 2, 3, some, &error), 0);
    memcpy(some + DSDN_SHARE_LEN, all + DSDN_SHARE_LEN, DSDN_SHARE_LEN);
    assert_int_equal(dsdn_shares_join(some, 2, got, &error), DSDN_E_USAGE);
    char text[DSDN_SHARE_TEXT + 3] = " ";
    dsdn_share_write(all, text + 1);
    strcat(text, "\n");
    assert_int_equal(dsdn_share_read(text, strlen(text), some, &error), 0);
    assert_memory_equal(some, all, DSDN_SHARE_LEN);
    char typed[3 * DSDN_SHARE_TEXT], *end = stpcpy(typed, "# from paper\n");
    for (size_t i = 0; text[i]; i++)
        end += sprintf(end, "%c%s", text[i] >= 'a' ? text[i] - 'a' + 'A' : text[i],
                       i % 4    ? ""
                       : i % 32 ? " "
                                : "\r\n");
    assert_int_equal(dsdn_share_read(typed, strlen(typed), some, &error), 0);
    assert_memory_equal(some, all, DSDN_SHARE_LEN);
    text[40] = text[40] == '0' ? '1' : '0';
    assert_int_equal(dsdn_share_read(text, strlen(text), some, &error), DSDN_E_CHECKSUM);
    assert_int_equal(dsdn_share_read(text, 1, some, &error), DSDN_E_MALFORMED);
    for (int at = 1; at <= 40; at += 39) {
        dsdn_share_write(all, text + 1);
        text[at] = 'x';
        assert_int_equal(dsdn_share_read(text, strlen(text), some, &error), DSDN_E_MALFORMED);
    }
    assert_int_equal(dsdn_share_read(text, 30, some, &error), DSDN_E_MALFORMED);
    all[20] ^= 1; /* forged, with a good checksum */
    dsdn_store32(all + 68, dsdn_crc32c(0, all, 68));
    assert_int_equal(dsdn_shares_join(all, 2, got, &error), DSDN_E_PROOF);
}

static void chunk_sizes_and_counts_have_limits(void **state)
{
    enum { KIB = 1 << 10, MIB = 1 << 20, MOST = DSDN_FILE_CHUNKS_MAX };
    static const struct {
        uint32_t chunk_bytes, data_chunks;
        uint8_t enc, coded; /* as 1+1 */
        bool valid;
    } cases[] = {
        {256 * KIB, 9, 0, 0, true},      {128 * KIB, 9, 0, 0, false},  {768 * KIB, 9, 0, 0, false},
        {64 * MIB, 9, 0, 0, true},       {128 * MIB, 9, 0, 0, false},  {MIB, 1, 0, 0, false},
        {MIB, MOST - 1, 0, 0, true},     {MIB, MOST, 0, 0, false},     {64 * KIB, 20, 0, 1, true},
        {64 * KIB - 1, 20, 0, 1, false}, {64 * MIB, 9, 0, 1, true},    {64 * MIB + 1, 9, 0, 1, false},
        {MIB, MOST / 2 - 1, 0, 1, true}, {MIB, MOST / 2, 0, 1, false}, {MIB + 16, 9, 0, 1, true},
        {MIB + 16, 9, 1, 1, false},      {MIB + 17, 9, 1, 1, true},    {MIB, 9, 1, 1, true}};
    uint8_t head[DSDN_FILE_HEAD_MAX], bytes[512];
    struct dsdn_view inside;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_file f = {.size = (uint64_t)cases[i].chunk_bytes * cases[i].data_chunks,
                              .chunk_bytes = cases[i].chunk_bytes,
                              .enc = cases[i].enc,
                              .erasure = {cases[i].coded, cases[i].coded},
                              .name = "a"};
        struct dsdn_file_cipher *c = dsdn_file_cipher_new(f.enc, file_key, object);
        uint32_t len = dsdn_file_head(f.enc, file_key, object, ada.public_key, 1, head);
        dsdn_file_head_set_erasure(head, f.erasure);
        len = dsdn_file_manifest(&f, head, len, NULL, c, bytes);
        int rc = dsdn_file_read_manifest(bytes, len, dsdn_file_chunks(&f), c, &f, &inside, &error);
        dsdn_file_cipher_free(c);
        if (rc != (cases[i].valid ? DSDN_OK : DSDN_E_MALFORMED)) fail_msg("case %zu: %d", i, rc);
    }
    struct dsdn_file f = {.size = 16ull << 30};
    assert_true(!dsdn_file_cut(&f, &error) && f.chunk_bytes == 32 * MIB);
    f.size = (uint64_t)(MOST - 1) * 64 * MIB;
    assert_int_equal(dsdn_file_cut(&f, &error), DSDN_OK);
    f.size++;
    assert_int_equal(dsdn_file_cut(&f, &error), DSDN_E_TOO_LARGE);
}

static void each_byte_of_a_manifest_has_its_range(void **state)
{
    enum { TYPE = 16 + 48 + 3 };
    static const struct {
        uint8_t at, value;
        int code;
    } cases[] = {{7, 'X', DSDN_E_FORMAT},        {8, 0, DSDN_E_FORMAT},         {8, 4, DSDN_E_FORMAT},
                 {9, 3, DSDN_E_FORMAT},          {12, 1, DSDN_E_MALFORMED},     {15, 1, DSDN_E_MALFORMED},
                 {31, 1, DSDN_E_MALFORMED},      {TYPE, ' ', DSDN_OK},          {TYPE, '~', DSDN_OK},
                 {TYPE, 0x1f, DSDN_E_MALFORMED}, {TYPE, 0x7f, DSDN_E_MALFORMED}, {8, 3, DSDN_E_MALFORMED}};
    static uint8_t locks[DSDN_FILE_HEAD_MAX + 2 * DSDN_FILE_LOCK] = "DSDNFILE\1\1";
    char type[DSDN_FILE_TYPE_MAX + 1] = "";
    struct made m = make(5, DSDN_FILE_PLAIN, "..a", memset(type, 't', DSDN_FILE_TYPE_MAX));
    struct dsdn_view inside;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint8_t before = m.chunk[cases[i].at];
        m.chunk[cases[i].at] = cases[i].value;
        if (dsdn_file_read_manifest(m.chunk, m.len, 1, NULL, &m.file, &inside, &error) != cases[i].code)
            fail_msg("case %zu", i);
        m.chunk[cases[i].at] = before;
    }
    m.chunk[TYPE - 2] = 'a';
    m.chunk[28]--; /* the type gains the last byte of the name */
    m.chunk[29]++;
    assert_int_equal(dsdn_file_read_manifest(m.chunk, m.len, 1, NULL, &m.file, &inside, &error),
                     DSDN_E_MALFORMED);
    assert_non_null(strstr(error.message, "media type"));
    free(m.chunk);
    locks[10] = 64;
    assert_int_equal(dsdn_file_enc_of(locks, DSDN_FILE_HEAD_MAX), -1);
    assert_int_equal(
        dsdn_file_read_manifest(locks, DSDN_FILE_HEAD_MAX + 1, 1, NULL, &m.file, &inside, &error),
        DSDN_E_NOT_FOUND);
    locks[10] = 65;
    assert_int_equal(dsdn_file_enc_of(locks, sizeof locks), -1);
}

static void each_field_of_a_share_is_checked(void **state)
{
    static const struct {
        uint8_t at, flipped; /* in the second share, which begins with 1, 2, 3, 2 */
        int code;
    } cases[] = {{0, 3, DSDN_E_MALFORMED}, {1, 3, DSDN_E_MALFORMED}, {1, 6, DSDN_E_MALFORMED},
                 {3, 2, DSDN_E_MALFORMED}, {3, 6, DSDN_E_MALFORMED}, {1, 1, DSDN_E_USAGE},
                 {2, 1, DSDN_E_USAGE},     {19, 1, DSDN_E_USAGE},    {67, 1, DSDN_E_USAGE},
                 {51, 1, DSDN_E_PROOF}};
    static uint8_t all[256 * DSDN_SHARE_LEN];
    uint8_t *second = all + DSDN_SHARE_LEN, secret[32];
    (void)state;
    assert_int_equal(dsdn_shares_make(file_key, 2, 256, all, &error), DSDN_E_USAGE);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(dsdn_shares_make(file_key, 2, 3, all, &error), DSDN_OK);
        second[cases[i].at] ^= cases[i].flipped;
        assert_int_equal(dsdn_shares_join(all, 2, secret, &error), DSDN_E_CHECKSUM);
        assert_non_null(strstr(error.message, "share 2"));
        dsdn_store32(second + 68, dsdn_crc32c(0, second, 68));
        assert_int_equal(dsdn_shares_join(all, 2, secret, &error), cases[i].code);
        assert_true(dsdn_zero32(secret));
    }
}

/* With a polynomial of too low a degree, shares that claim a lower threshold would give the key. */
static void fewer_shares_than_needed_do_not_determine_the_key(void **state)
{
    uint8_t all[3 * DSDN_SHARE_LEN], secret[32];
    (void)state;
    assert_int_equal(dsdn_shares_make(file_key, 3, 3, all, &error), DSDN_OK);
    for (uint8_t *share = all; share < all + sizeof all; share += DSDN_SHARE_LEN) {
        share[1] = 2;
        dsdn_store32(share + 68, dsdn_crc32c(0, share, 68));
    }
    assert_int_equal(dsdn_shares_join(all, 2, secret, &error), DSDN_E_PROOF);
}

static void names_readers_and_codes_have_limits(void **state)
{
    (void)state;
    static uint8_t readers[DSDN_FILE_READERS_MAX + 1][32];
    uint8_t head[DSDN_FILE_HEAD_MAX];
    char name[256];
    struct dsdn_sign_key key;
    memset(name, 'a', sizeof name);
    assert_int_equal(dsdn_file_name_check(name, 256, NULL), DSDN_E_MALFORMED);
    assert_int_equal(dsdn_file_erasure_check(255, 1, NULL), DSDN_E_USAGE);
    dsdn_sign_key_from_seed(&key, readers[0]);
    for (size_t i = 0; i < sizeof readers / sizeof *readers; i++) memcpy(readers[i], key.public_key, 32);
    assert_int_equal(
        dsdn_file_head(DSDN_FILE_AES, readers[0], readers[0], readers[0], DSDN_FILE_READERS_MAX + 1, head),
        0);
}

int main(void)
{
    if (sodium_init() < 0) return 1;
    dsdn_sign_key_from_seed(&ada, (uint8_t[32]){1});
    dsdn_sign_key_from_seed(&bert, (uint8_t[32]){2});
    dsdn_sign_key_from_seed(&cora, (uint8_t[32]){3});
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cut),
        cmocka_unit_test(span),
        cmocka_unit_test(xchacha_is_xchacha),
        cmocka_unit_test(known_values),
        cmocka_unit_test(segments),
        cmocka_unit_test(manifests),
        cmocka_unit_test(strangers),
        cmocka_unit_test(hostile),
        cmocka_unit_test(shares),
        cmocka_unit_test(chunk_sizes_and_counts_have_limits),
        cmocka_unit_test(each_byte_of_a_manifest_has_its_range),
        cmocka_unit_test(each_field_of_a_share_is_checked),
        cmocka_unit_test(fewer_shares_than_needed_do_not_determine_the_key),
        cmocka_unit_test(names_readers_and_codes_have_limits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
