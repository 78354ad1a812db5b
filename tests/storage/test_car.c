/* CAR files and CIDs, with examples of the IPLD specifications and files that are wrong in one place. */
#include "tests/support/scratch.h"

#include "products/storage/formats/car/car.h"

#define COUNT(a) (sizeof(a) / sizeof *(a))

#define SHA256_EMPTY  "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
#define BLAKE2B_EMPTY "0e5751c026e543b2e8ab2eb06099daa1d1e5df47778f7787faab45cdf12fe3a8"
#define ROOTS         "65726f6f7473"
#define VERSION       "6776657273696f6e"
#define LINK          "d82a46" "00" "0155000161" /* to the block "a", which its CID contains */
#define HEADER        "1a" "a2" ROOTS "81" LINK VERSION "01"
#define BLOCK         "06" "0155000161" "61"
#define PRAGMA        "0a" "a1" VERSION "02"
#define V2(offset, size) PRAGMA "00000000000000000000000000000000" offset size "0000000000000000"

static struct dsdn_error error;

/* Valid until the next call. */
static struct dsdn_view bytes_of(const char *hex)
{
    static uint8_t bytes[1024];
    assert_true(dsdn_hex_decode(hex, strlen(hex) / 2, bytes));
    return (struct dsdn_view){bytes, strlen(hex) / 2};
}

static struct dsdn_view view_of(const char *text)
{
    return (struct dsdn_view){(const uint8_t *)text, strlen(text)};
}

static void varints_are_minimal(void **state)
{
    static const struct {
        const char *hex;
        uint64_t value;
    } good[] = {{"00", 0}, {"7f", 127}, {"8001", 128}, {"ac02", 300}, {"808001", 16384}, {"ffffffffffffffff7f", INT64_MAX}};
    static const char *const bad[] = {"", "80", "8000", "ff8000", "ffffffffffffffff8001"};
    uint8_t out[CID_VARINT_MAX];
    uint64_t value;
    (void)state;
    for (size_t i = 0; i < COUNT(good); i++) {
        const struct dsdn_view bytes = bytes_of(good[i].hex);
        assert_int_equal(cid_varint_get(bytes, &value), bytes.len);
        assert_int_equal(value, good[i].value);
        assert_int_equal(cid_varint_put(value, out), bytes.len);
        assert_memory_equal(out, bytes.bytes, bytes.len);
    }
    for (size_t i = 0; i < COUNT(bad); i++) assert_int_equal(cid_varint_get(bytes_of(bad[i]), &value), 0);
}

static void cids_have_their_usual_text(void **state)
{
    static const char *const cases[][2] = {{"1220" SHA256_EMPTY, "QmdfTbBqBPQ7VNxZEYEj14VmRuZBkqFbiwReogJgS1zR1n"},
                                           {"01551220" SHA256_EMPTY, "bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku"},
                                           {"01550000", "bafkqaaa"}};
    char text[CID_TEXT_CAP];
    struct cid cid;
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        assert_int_equal(cid_parse(bytes_of(cases[i][0]), &cid, NULL), 0);
        cid_text(&cid, text);
        assert_string_equal(text, cases[i][1]);
    }
}

static void malformed_cids_are_refused(void **state)
{
    static const char *const bad[] = {"", "01", "0155", "015500", "0155000261", "02550000", "00550000", "1220aa", "01d5000000"};
    uint8_t long_one[CID_MAX + 1] = {1, 0x55, 0};
    struct cid cid;
    (void)state;
    for (size_t i = 0; i < COUNT(bad); i++) assert_int_equal(cid_parse(bytes_of(bad[i]), &cid, NULL), DSDN_E_MALFORMED);
    assert_int_equal(cid_parse(bytes_of("1221" SHA256_EMPTY "00"), &cid, NULL), DSDN_E_MALFORMED);
    for (size_t len = CID_MAX; len <= CID_MAX + 1; len++) {
        (void)cid_varint_put(len - 5, long_one + 3);
        assert_int_equal(cid_parse((struct dsdn_view){long_one, sizeof long_one}, &cid, NULL), len == CID_MAX ? 0 : DSDN_E_TOO_LARGE);
    }
    assert_true(cid.bytes.len == CID_MAX && cid.digest.bytes == long_one + 5 && cid.digest.len == CID_MAX - 5);
}

static void blocks_are_checked_against_their_cids(void **state)
{
    static const struct {
        const char *cid, *block;
        int rc;
        const char *message;
    } cases[] = {
        {"1220" SHA256_EMPTY, "", 0, ""},
        {"1220" SHA256_EMPTY, "a", DSDN_E_CHECKSUM, "block Qmdf"},
        {"01551220e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b854", "", DSDN_E_CHECKSUM, ""},
        {"0155a0e40220" BLAKE2B_EMPTY, "", 0, ""},
        {"0155a0e40220" BLAKE2B_EMPTY, "a", DSDN_E_CHECKSUM, ""},
        {"01550000", "", 0, ""},
        {"015500026162", "ab", 0, ""},
        {"015500026162", "a", DSDN_E_CHECKSUM, ""},
        {"0155000161", "ab", DSDN_E_CHECKSUM, ""},
        {"01551800", "", DSDN_E_FORMAT, "uses multihash 0x18 "},
        {"015580e40200", "", DSDN_E_FORMAT, "uses multihash 0xb200 "},
        {"0155e1e40200", "", DSDN_E_FORMAT, "uses multihash 0xb261 "},
        {"015500026162", "ac", DSDN_E_CHECKSUM, ""},
        {"01551202e3b0", "", DSDN_E_FORMAT, "uses sha2-256 with a digest of 2 bytes"},
        {"01551e20" SHA256_EMPTY, "", DSDN_E_FORMAT, "uses blake3 "},
        {"0155c0e40200", "", DSDN_E_FORMAT, "uses blake2b-512 "},
        {"0155e0e40220" SHA256_EMPTY, "", DSDN_E_FORMAT, "uses blake2s-256 "},
        {"0155d60100", "", DSDN_E_FORMAT, "uses multihash 0xd6 "}};
    struct cid cid;
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        assert_int_equal(cid_parse(bytes_of(cases[i].cid), &cid, NULL), 0);
        int rc = cid_check(&cid, view_of(cases[i].block), &error);
        if (rc != cases[i].rc || !strstr(error.message, cases[i].message)) fail_msg("case %zu: %d, %s", i, rc, error.message);
    }
}

/* ---- files ---- */

struct input {
    struct dsdn_view rest;
    size_t piece;
    int at_end; /* what reading gives then */
    unsigned roots, blocks;
};

static int read_piece(void *self, struct dsdn_view *bytes, struct dsdn_error *why)
{
    struct input *in = self;
    *bytes = (struct dsdn_view){in->rest.bytes, in->rest.len < in->piece ? in->rest.len : in->piece};
    in->rest = (struct dsdn_view){in->rest.bytes + bytes->len, in->rest.len - bytes->len};
    return bytes->len || !in->at_end ? DSDN_OK : dsdn_fail(why, in->at_end, "cannot read");
}

static void count_root(void *self, const struct cid *root)
{
    ((struct input *)self)->roots += root->digest.len == 1 && *root->digest.bytes == 'a';
}

static int read_all(struct input *in)
{
    struct car_reader r = {.read = read_piece, .self = in};
    struct dsdn_view header, block;
    struct cid cid;
    error = (struct dsdn_error)DSDN_ERROR_INIT;
    int rc = car_read_header(&r, &header, &error);
    if (!rc) car_each_root(header, count_root, in);
    while (!rc && !(rc = car_read_block(&r, &cid, &block, &error)) && cid.bytes.len) in->blocks += !cid_check(&cid, block, NULL);
    car_reader_free(&r);
    return rc;
}

static void files_are_read_in_pieces_of_any_size(void **state)
{
    static const struct {
        const char *hex;
        unsigned roots, blocks;
    } cases[] = {{HEADER, 1, 0},
                 {HEADER BLOCK "24"
                               "01551220" SHA256_EMPTY BLOCK,
                  1, 3},
                 {"23"
                  "a2" VERSION "01" ROOTS "82" LINK LINK BLOCK,
                  2, 1},
                 {"11"
                  "a2" ROOTS "f6" VERSION "01" BLOCK,
                  0, 1},
                 {"19a2" ROOTS "80" VERSION "1b0000000000000001", 0, 0},
                 {"14"
                  "a2" ROOTS "9800" VERSION "190001",
                  0, 0},
                 {V2("3300000000000000", "2200000000000000") HEADER BLOCK "ffff", 1, 1},
                 {V2("3500000000000000", "2900000000000000") "ffff" HEADER BLOCK BLOCK BLOCK, 1, 2}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        for (size_t piece = 1; piece < 200; piece *= 3) {
            struct input in = {.rest = bytes_of(cases[i].hex), .piece = piece};
            if (read_all(&in) || in.roots != cases[i].roots || in.blocks != cases[i].blocks) fail_msg("case %zu: %s", i, error.message);
        }
}

static void each_fault_has_its_code_and_place(void **state)
{
    static const struct {
        const char *hex;
        int rc;
        uint64_t offset;
    } cases[] = {{"", DSDN_E_TRUNCATED, 0},
                 {"00", DSDN_E_MALFORMED, 0},
                 {"0a"
                  "a1" VERSION "01",
                  DSDN_E_FORMAT, 0},
                 {"0a"
                  "a1" VERSION "03",
                  DSDN_E_FORMAT, 0},
                 {"08"
                  "a1" ROOTS "80",
                  DSDN_E_FORMAT, 0},
                 {"11"
                  "82" ROOTS "80" VERSION "01",
                  DSDN_E_FORMAT, 0},
                 {"12"
                  "a2" ROOTS "80" VERSION "01"
                  "00",
                  DSDN_E_FORMAT, 0},
                 {"1a"
                  "a3" ROOTS "80" VERSION "01" VERSION "01",
                  DSDN_E_FORMAT, 0},
                 {"10"
                  "a2"
                  "64726f6f74"
                  "80" VERSION "01",
                  DSDN_E_FORMAT, 0},
                 {"12"
                  "a2" ROOTS "80" VERSION "1901",
                  DSDN_E_FORMAT, 0},
                 {"21"
                  "a2" ROOTS "80" VERSION "1c00000000000000000000000000000001",
                  DSDN_E_FORMAT, 0},
                 {"1a"
                  "a2" ROOTS "81"
                  "d82b46"
                  "00"
                  "0155000161" VERSION "01",
                  DSDN_E_FORMAT, 0},
                 {"1a"
                  "a2" ROOTS "81"
                  "d82a46"
                  "01"
                  "0155000161" VERSION "01",
                  DSDN_E_FORMAT, 0},
                 {"1a"
                  "a2" ROOTS "81"
                  "d82a46"
                  "00"
                  "0155000061" VERSION "01",
                  DSDN_E_FORMAT, 0},
                 {"1a"
                  "a2" ROOTS "81"
                  "d82a57"
                  "00"
                  "0155000161" VERSION "01",
                  DSDN_E_FORMAT, 0},
                 {"01a1", DSDN_E_FORMAT, 0},
                 {"10a2" VERSION "01" ROOTS, DSDN_E_FORMAT, 0},
                 {"11a2" ROOTS "a0" VERSION "01", DSDN_E_FORMAT, 0},
                 {"11a265726f6f747480" VERSION "01", DSDN_E_FORMAT, 0},
                 {"18a2" ROOTS "8146000155000161" VERSION "01", DSDN_E_FORMAT, 0},
                 {"14a2" VERSION "01" ROOTS "81d82a40", DSDN_E_FORMAT, 0},
                 {"1aa2" ROOTS "81d82a46000255000161" VERSION "01", DSDN_E_FORMAT, 0},
                 {HEADER "808080808080808080", DSDN_E_MALFORMED, 27},
                 {V2("3300000000000000", "ccffffffffffffff"), DSDN_E_TRUNCATED, 51},
                 {HEADER "06"
                         "0155000161",
                  DSDN_E_TRUNCATED, 33},
                 {HEADER "8600"
                         "0155000161"
                         "61",
                  DSDN_E_MALFORMED, 27},
                 {HEADER BLOCK "04"
                               "02550000",
                  DSDN_E_MALFORMED, 34},
                 {HEADER BLOCK "000000000000" BLOCK, DSDN_E_MALFORMED, 34},
                 {HEADER "80808004", DSDN_E_TRUNCATED, 31},
                 {HEADER "81808004", DSDN_E_TOO_LARGE, 27},
                 {V2("3200000000000000", "2200000000000000") HEADER BLOCK, DSDN_E_MALFORMED, 11},
                 {V2("3300000000000000", "cdffffffffffffff") HEADER BLOCK, DSDN_E_MALFORMED, 11},
                 {V2("3300000000000000", "2100000000000000") HEADER BLOCK, DSDN_E_MALFORMED, 78},
                 {V2("3300000000000000", "2300000000000000") HEADER BLOCK, DSDN_E_TRUNCATED, 85},
                 {V2("3300000000000000", "0b00000000000000") PRAGMA, DSDN_E_FORMAT, 51}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        int rc = read_all(&(struct input){.rest = bytes_of(cases[i].hex), .piece = 5});
        if (rc != cases[i].rc || error.offset != cases[i].offset)
            fail_msg("case %zu: at %llu: %s", i, (unsigned long long)error.offset, error.message);
    }
}

static void a_failed_read_is_not_the_end(void **state)
{
    (void)state;
    assert_int_equal(read_all(&(struct input){.rest = bytes_of(HEADER BLOCK), .piece = 5, .at_end = DSDN_E_IO}), DSDN_E_IO);
    assert_int_equal(read_all(&(struct input){.rest = bytes_of(HEADER "06"), .piece = 5, .at_end = DSDN_E_IO}), DSDN_E_IO);
}

static void an_unsupported_hash_is_named(void **state)
{
    (void)state;
    static const struct {
        uint64_t code;
        const char *name;
    } cases[] = {{0x11, "sha1"},       {0x13, "sha2-512"},       {0x14, "sha3-512"},
                 {0x15, "sha3-384"},   {0x16, "sha3-256"},       {0x17, "sha3-224"},
                 {0x1b, "keccak-256"}, {0x22, "murmur3-x64-64"}, {0x56, "dbl-sha2-256"}};
    const struct dsdn_view byte = {(const uint8_t *)"\1", 1};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        assert_true(cid_check(&(struct cid){byte, byte, cases[i].code}, byte, &why) &&
                    strstr(why.message, cases[i].name));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(varints_are_minimal),
                                       cmocka_unit_test(cids_have_their_usual_text),
                                       cmocka_unit_test(malformed_cids_are_refused),
                                       cmocka_unit_test(blocks_are_checked_against_their_cids),
                                       cmocka_unit_test(files_are_read_in_pieces_of_any_size),
                                       cmocka_unit_test(each_fault_has_its_code_and_place),
                                       cmocka_unit_test(a_failed_read_is_not_the_end),
                                       cmocka_unit_test(an_unsupported_hash_is_named)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
