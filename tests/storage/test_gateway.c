/* The gateway's rules, row by row: what each request is answered, with ranges, media types and blocked
 * names. */
#include "tests/storage/gateway_rig.h"

#define TAG       "\"TAG\"" /* stands for that of the file */
#define OTHER_TAG "\"0000000000000000000000000000000000000000000000000000000000000000\""

static const struct rule {
    const char *what;
    int file;
    bool head;
    const char *range, *if_range, *if_match, *if_none_match;
    int status;
    const char *code; /* of an error */
    uint64_t from, len;
    const char *header, *value; /* that has to be there; value: part of it */
} rules[] = {
    {"a small file", SMALL, false, 0, 0, 0, 0, 200, 0, 0, 11, "Accept-Ranges", "bytes"},
    {"its name cannot break out", SMALL, false, 0, 0, 0, 0, 200, 0, 0, 11, "Content-Disposition",
     "inline; filename=\"na_me _.txt\"; filename*=UTF-8''na%22me%20%C3%A9.txt"},
    {"a large file", LARGE, false, 0, 0, 0, 0, 200, 0, 0, BIG, "Cache-Control", "max-age=3600"},
    {"an empty file", EMPTY, false, 0, 0, 0, 0, 200, 0, 0, 0, "X-Content-Type-Options", "nosniff"},
    {"a page gets an origin of its own", PAGE, false, 0, 0, 0, 0, 200, 0, 0, 20, "Content-Security-Policy",
     "sandbox"},
    {"HEAD", LARGE, true, 0, 0, 0, 0, 200, 0, 0, BIG, "ETag", TAG},
    {"HEAD knows no ranges", LARGE, true, "bytes=5-", 0, 0, 0, 200, 0, 0, BIG, 0, 0},
    {"first bytes", LARGE, false, "bytes=0-0", 0, 0, 0, 206, 0, 0, 1, "Content-Range", "bytes 0-0/2621517"},
    {"over chunks", LARGE, false, "bytes=1048570-2097160", 0, 0, 0, 206, 0, 1048570, 1048591, "ETag", TAG},
    {"to the end", LARGE, false, "bytes=2000000-", 0, 0, 0, 206, 0, 2000000, BIG - 2000000, 0, 0},
    {"behind the end is cut", SMALL, false, "bytes=4-99999999999999999999999", 0, 0, 0, 206, 0, 4, 7, 0, 0},
    {"ends at the last byte", SMALL, false, "bytes=0-10", 0, 0, 0, 206, 0, 0, 11, "Content-Range",
     "bytes 0-10/11"},
    {"ends at the size", SMALL, false, "bytes=0-11", 0, 0, 0, 206, 0, 0, 11, "Content-Range",
     "bytes 0-10/11"},
    {"ends past the size", SMALL, false, "bytes=0-12", 0, 0, 0, 206, 0, 0, 11, "Content-Range",
     "bytes 0-10/11"},
    {"one byte before a chunk", LARGE, false, "bytes=1048575-1048575", 0, 0, 0, 206, 0, 1048575, 1, 0, 0},
    {"first byte of a chunk", LARGE, false, "bytes=1048576-1048576", 0, 0, 0, 206, 0, 1048576, 1, 0, 0},
    {"exactly one chunk", LARGE, false, "bytes=1048576-2097151", 0, 0, 0, 206, 0, 1048576, 1048576, 0, 0},
    {"across two leaves", LARGE, false, "bytes=262143-262144", 0, 0, 0, 206, 0, 262143, 2, 0, 0},
    {"a cache keeps no 416", SMALL, false, "bytes=12-", 0, 0, 0, 416, "RANGE", 0, 0, "Cache-Control",
     "no-store"},
    {"a cache keeps no 412", SMALL, false, 0, 0, OTHER_TAG, 0, 412, "CHANGED", 0, 0, "Cache-Control",
     "no-store"},
    {"last bytes", LARGE, false, "bytes=-5", 0, 0, 0, 206, 0, BIG - 5, 5, 0, 0},
    {"more last bytes than there are", SMALL, false, "bytes=-50", 0, 0, 0, 206, 0, 0, 11, 0, 0},
    {"several ranges", SMALL, false, "bytes=0-1,3-4", 0, 0, 0, 200, 0, 0, 11, 0, 0},
    {"no range", SMALL, false, "bytes=5-4", 0, 0, 0, 200, 0, 0, 11, 0, 0},
    {"another unit", SMALL, false, "lines=5-", 0, 0, 0, 200, 0, 0, 11, 0, 0},
    {"a range that is not there", SMALL, false, "bytes=11-", 0, 0, 0, 416, "RANGE", 0, 0, "Content-Range",
     "bytes */11"},
    {"If-Range, the same file", SMALL, false, "bytes=4-", TAG, 0, 0, 206, 0, 4, 7, 0, 0},
    {"If-Range, another file", SMALL, false, "bytes=4-", OTHER_TAG, 0, 0, 200, 0, 0, 11, 0, 0},
    {"If-Range, weak", SMALL, false, "bytes=4-", "W/" TAG, 0, 0, 200, 0, 0, 11, 0, 0},
    {"If-Match", SMALL, false, 0, 0, OTHER_TAG ", " TAG, 0, 200, 0, 0, 11, 0, 0},
    {"If-Match, another file", SMALL, false, 0, 0, OTHER_TAG, 0, 412, "CHANGED", 0, 0, 0, 0},
    {"If-Match, weak", SMALL, false, 0, 0, "W/" TAG, 0, 412, "CHANGED", 0, 0, 0, 0},
    {"If-None-Match", LARGE, false, 0, 0, 0, OTHER_TAG ",W/" TAG, 304, 0, 0, 0, "ETag", TAG},
    {"If-None-Match before a range", LARGE, false, "bytes=1-", 0, 0, "*", 304, 0, 0, 0, 0, 0},
    {"If-None-Match, another file", SMALL, false, 0, 0, 0, OTHER_TAG, 200, 0, 0, 11, 0, 0},
    {"If-None-Match without quotes", SMALL, false, 0, 0, 0, "TAG", 200, 0, 0, 11, 0, 0},
    {"unknown", UNKNOWN, false, 0, 0, 0, 0, 404, "NOT_FOUND", 0, 0, "Cache-Control", "max-age=5"},
    {"deleted", GONE, false, 0, 0, 0, 0, 410, "DELETED", 0, 0, "Cache-Control", "max-age=5"},
    {"private", SECRET, false, 0, 0, 0, 0, 403, "PRIVATE_OBJECT", 0, 0, 0, 0},
    {"denied", DENIED, false, 0, 0, 0, 0, 410, "DENIED", 0, 0, 0, 0},
    {"by law", LAWLESS, true, 0, 0, 0, 0, 451, "UNLAWFUL", 0, 0, 0, 0},
    {"nobody has it", STRAY, false, 0, 0, 0, 0, 502, "NO_HOLDER", 0, 0, "Retry-After", "10"},
    {"no file", OTHER, false, 0, 0, 0, 0, 502, "NO_FILE", 0, 0, "Cache-Control", "no-store"}};

/* `text` with the tag of a file where TAG stands; memory of this function, which has room for four. */
static const char *with_tag(const char *text, int file)
{
    static char rooms[4][400];
    static int turn_of;
    const char *at = text ? strstr(text, TAG) : NULL;
    char *out = rooms[turn_of++ % 4], hex[65];
    if (!at) return text;
    dsdn_hex_encode(files[file].hash, 32, hex);
    snprintf(out, sizeof rooms[0], "%.*s\"%s\"%s", (int)(at - text), text, hex, at + strlen(TAG));
    return out;
}

static void one_rule(const struct rule *r)
{
    uint32_t before = gets();
    struct dsdn_gateway_ask ask = {.head = r->head,
                                   .range = r->range,
                                   .if_range = with_tag(r->if_range, r->file),
                                   .if_match = with_tag(r->if_match, r->file),
                                   .if_none_match = with_tag(r->if_none_match, r->file)};
    struct dsdn_get *get = ask_for(r->file, &ask);
    const struct dsdn_gateway_answer *a = answer_of(get);
    const char *value = with_tag(r->value, r->file);
    if (a->status != r->status || (r->code ? !a->code || strcmp(a->code, r->code) != 0 : a->code != NULL))
        fail_msg("%s: %u %s, not %d", r->what, a->status, a->code ? a->code : "", r->status);
    if (r->header && !strstr(header_of(a, r->header), value))
        fail_msg("%s: %s is \"%s\", not \"%s\"", r->what, r->header, header_of(a, r->header), value);
    if (a->len != r->len) fail_msg("%s: %llu bytes", r->what, (unsigned long long)a->len);
    if (r->code) assert_true(*a->message);
    if (!r->head && !r->code) assert_int_equal(body_of(get, r->len, big + r->from), r->len);
    if (r->status == 304) assert_int_equal(gets(), before); /* no node was asked */
    dsdn_get_free(get);
}

static void every_rule(void **unused)
{
    (void)unused;
    static struct dsdn_gateway_denied denied[2];
    gateway_open(0, 0);
    for (int i = 0; i < 2; i++) {
        memcpy(denied[i].name, files[DENIED + i].hash, 32);
        denied[i].law = i == 1;
    }
    if (memcmp(denied[0].name, denied[1].name, 32) > 0) {
        struct dsdn_gateway_denied first = denied[1];
        denied[1] = denied[0];
        denied[0] = first;
    }
    dsdn_gateway_deny(gateway, denied, 2);
    for (int again = 0; again < 2; again++) /* the second time the first chunks are remembered */
        for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) one_rule(&rules[i]);
    gateway_close();
}

/* An uploader chooses the root, so it need not be the hash of the first chunk.  The last name is that of no
 * file. */
static void a_block_of_one_name_hides_the_file_under_all(void **unused)
{
    (void)unused;
    static const uint8_t object[32] = {PAGE + 2, 9}, root[32] = {77}, unknown[32] = {78};
    const uint8_t *names[] = {object, root, files[PAGE].hash, unknown};
    uint8_t entry[32];
    memcpy(dsdn_object_edit_indexed(&state, dsdn_object_find(&state, object))->root, root, 32);
    gateway_open(0, 0);
    for (int i = 0; i < 4; i++)
        for (uint8_t simulated = 0; simulated < 2; simulated++) {
            dsdn_block_entry_of_hash(names[i], entry);
            assert_int_equal(dsdn_table_reserve(&state.tables[dsdn_TABLE_block], 1, NULL), 0);
            dsdn_block_edit(&state, dsdn_block_insert(&state, entry))->simulated = simulated;
            dsdn_state_settle(&state);
            assert_int_equal(status_of_name(object), i < 3 && !simulated ? 451 : 200);
            assert_int_equal(status_of_name(names[i]) == 451, !simulated);
            assert_int_equal(status_of_name(files[SMALL].hash), 200);
            dsdn_block_erase(&state, dsdn_block_find(&state, entry));
        }
    gateway_close();
    memcpy(dsdn_object_edit_indexed(&state, dsdn_object_find(&state, object))->root, files[PAGE].hash, 32);
    dsdn_state_settle(&state);
}

static void denying_one_name_hides_the_file_under_all(void **unused)
{
    (void)unused;
    static const uint8_t object[32] = {PAGE + 2, 9}, root[32] = {77};
    const uint8_t *names[] = {object, root, files[PAGE].hash};
    struct dsdn_gateway_denied denied = {.law = true};
    memcpy(dsdn_object_edit_indexed(&state, dsdn_object_find(&state, object))->root, root, 32);
    dsdn_state_settle(&state);
    gateway_open(0, 0);
    for (int i = 0; i < 3; i++) {
        memcpy(denied.name, names[i], 32);
        dsdn_gateway_deny(gateway, &denied, 1);
        assert_int_equal(status_of_name(object), 451);
        assert_int_equal(status_of_name(files[SMALL].hash), 200);
    }
    gateway_close();
    memcpy(dsdn_object_edit_indexed(&state, dsdn_object_find(&state, object))->root, files[PAGE].hash, 32);
    dsdn_state_settle(&state);
}

static void a_denied_file_reserves_no_memory(void **unused)
{
    (void)unused;
    static const uint8_t object[32] = {LARGE + 2, 9};
    struct dsdn_gateway_denied denied = {.law = false};
    memcpy(denied.name, files[LARGE].hash, 32);
    gateway_open(0, 0);
    dsdn_gateway_deny(gateway, &denied, 1);
    assert_int_equal(status_of_name(object), 410);
    assert_int_equal(status_of_name(files[SMALL].hash), 200);
    gateway_close();
}

static void head_reads_the_first_chunk_alone(void **unused)
{
    (void)unused;
    gateway_open(0, 0);
    struct dsdn_get *get = ask_for(LARGE, &(struct dsdn_gateway_ask){.head = true});
    assert_int_equal(answer_of(get)->status, 200);
    for (int i = 0; i < 10; i++) turn();
    assert_int_equal(gets(), 1);
    dsdn_get_free(get);
    gateway_close();
}

static void not_modified_has_the_size_once_it_is_known(void **unused)
{
    (void)unused;
    gateway_open(0, 0);
    for (int i = 0; i < 3; i++) {
        struct dsdn_get *get =
            ask_for(LARGE, &(struct dsdn_gateway_ask){.head = true, .if_none_match = i == 1 ? NULL : "*"});
        const struct dsdn_gateway_answer *a = answer_of(get);
        if (i != 1) assert_int_equal(a->size, i ? BIG : DSDN_GET_SIZE_UNKNOWN);
        dsdn_get_free(get);
    }
    gateway_close();
}

static void assert_range(const char *header, uint64_t size, enum dsdn_http_range kind, uint64_t from,
                         uint64_t end)
{
    uint64_t got_from = 0, got_len = 0;
    enum dsdn_http_range got = dsdn_http_range(header, size, &got_from, &got_len);
    if (got != kind || (kind == DSDN_RANGE_PART && (got_from != from || got_len != end - from)))
        fail_msg("%s of %d bytes: kind %d, %d bytes from %d", header, (int)size, got, (int)got_len,
                 (int)got_from);
}

/* Every range of every form around the ends of small files. */
static void range_boundaries(void **unused)
{
    (void)unused;
    char header[40];
    for (unsigned size = 0; size < 5; size++)
        for (unsigned a = 0; a < size + 3; a++) {
            enum dsdn_http_range kind = a < size ? DSDN_RANGE_PART : DSDN_RANGE_BEHIND;
            snprintf(header, sizeof header, "bytes=%u-", a);
            assert_range(header, size, kind, a, size);
            for (unsigned b = 0; b < size + 3; b++) {
                snprintf(header, sizeof header, "bytes=%u-%u", a, b);
                assert_range(header, size, b < a ? DSDN_RANGE_WHOLE : kind, a, b < size ? b + 1 : size);
            }
            snprintf(header, sizeof header, "bytes=-%u", a);
            kind = !a ? DSDN_RANGE_BEHIND : size ? DSDN_RANGE_PART : DSDN_RANGE_WHOLE;
            assert_range(header, size, kind, a < size ? size - a : 0, size);
        }
}

static void types(void **unused)
{
    (void)unused;
    static const struct {
        const char *name, *type, *expected;
        bool acts;
    } rows[] = {{"a.PNG", "", "image/png", false},
                {"a.svg", "", "image/svg+xml", true},
                {"a.png", "IMAGE/SVG+XML", "IMAGE/SVG+XML", true},
                {"a", "", "application/octet-stream", false},
                {"a.png", "text/plainer", "text/plainer", true},
                {"a.png", "text/plain;charset=x", "text/plain;charset=x", false},
                {"a.xhtml", "application/xhtml+xml", "application/xhtml+xml", true},
                {"a", "image/x+xml", "image/x+xml", true},
                {"a", "video/mp4+xml", "video/mp4+xml", true},
                {"a", "font/unheard-of", "font/unheard-of", true},
                {"a", "image/png;a=b,text/html", "image/png", false},
                {"a", "text/plain ; a=\"b\", text/html", "text/plain", false},
                {"a", "text/html;a=b,image/png", "text/html", true},
                {"a", "image/png,text/html", "application/octet-stream", false},
                {"a", "Multipart/X-Mixed-Replace; boundary=b", "application/octet-stream", false},
                {"a", "Video/MP4; codecs=avc1", "Video/MP4; codecs=avc1", false},
                {"a.txt", "no type", "text/plain; charset=utf-8", false},
                {"a.txt", "text/", "text/plain; charset=utf-8", false}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct dsdn_file f = {.size = 0};
        char out[DSDN_HTTP_TYPE_MAX];
        strcpy(f.name, rows[i].name);
        strcpy(f.type, rows[i].type);
        assert_int_equal(dsdn_http_type_of(f.name, f.type, out), rows[i].acts);
        assert_string_equal(out, rows[i].expected);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_rule),
        cmocka_unit_test(a_block_of_one_name_hides_the_file_under_all),
        cmocka_unit_test(denying_one_name_hides_the_file_under_all),
        cmocka_unit_test(a_denied_file_reserves_no_memory),
        cmocka_unit_test(head_reads_the_first_chunk_alone),
        cmocka_unit_test(not_modified_has_the_size_once_it_is_known),
        cmocka_unit_test(range_boundaries),
        cmocka_unit_test(types),
    };
    return cmocka_run_group_tests(tests, setup, NULL);
}
