/* Records, the role matrix, scores, the limits of the address book, and its two file forms. */
#include "log/hash.h"
#include "tests/support/discovery_net.h"

static struct book book;

static int clear(void **state)
{
    (void)state;
    book_clear(&book);
    book = (struct book){.secret = {7}};
    return 0;
}

static struct dsdn_sign_key key_of(uint8_t n)
{
    struct dsdn_sign_key key;
    dsdn_sign_key_from_seed(&key, (const uint8_t[32]){n});
    return key;
}

static void assert_hex(const uint8_t *bytes, const char *expected)
{
    char text[1024];
    dsdn_hex_encode(bytes, strlen(expected) / 2, text);
    assert_string_equal(text, expected);
}

static void records_keep_what_they_do_not_understand(void **state)
{
    const struct dsdn_sign_key key = key_of(1);
    struct peer_record r = {.counter = 0x0102, .role = ROLE_STORAGE, .class_ = CLASS_DATACENTER, .address_cnt = 2}, read;
    uint8_t bytes[PEER_RECORD_MAX + 1] = {0}, digest[32];
    (void)state;
    r.addresses[0] = address_of("11.1.0.1");
    r.addresses[1] = address_of("[2001:db8::1]:1");
    size_t len = peer_record_sign(&r, &key, bytes);
    assert_int_equal(len, 147);
    assert_hex(bytes + 32, "0201000000000000" "0101" "02" "0112" "00000000000000000000ffff0b01000107b3" "0112" "20010db80000000000000000000000010100");
    for (size_t i = 0; i < len; i += 7) {
        bytes[i] ^= 1;
        assert_false(peer_record_verify((struct dsdn_view){bytes, len}));
        bytes[i] ^= 1;
        assert_non_null(peer_record_decode((struct dsdn_view){bytes, i}, &read));
    }

    bytes[43] = 9; /* an unknown transport, and unknown bytes up to the limit */
    dsdn_tagged("dsdn/peer-record/1", bytes, PEER_RECORD_MAX - 64, digest);
    dsdn_sign(&key, digest, bytes + PEER_RECORD_MAX - 64);
    assert_null(peer_record_decode((struct dsdn_view){bytes, PEER_RECORD_MAX}, &read));
    assert_true(peer_record_verify((struct dsdn_view){bytes, PEER_RECORD_MAX}));
    assert_int_equal(read.address_cnt, 1);
    assert_true(peer_record_names(&read, &r.addresses[1]));
    assert_non_null(peer_record_decode((struct dsdn_view){bytes, PEER_RECORD_MAX + 1}, &read));

    r.address_cnt = PEER_RECORD_ADDRESSES;
    (void)peer_record_sign(&r, &key, bytes);
    memset(bytes + 203, 0, 2);
    assert_null(peer_record_decode((struct dsdn_view){bytes, PEER_RECORD_MAX}, &read));
    bytes[42]++;
    assert_string_equal(peer_record_decode((struct dsdn_view){bytes, PEER_RECORD_MAX}, &read), "a record has more than 8 addresses");
}

static void names_of_peers_are_parsed(void **state)
{
    static const char *const good[][2] = {{"11.1.0.1", "11.1.0.1:45831"},         {"11.1.0.1:9", "11.1.0.1:9"},
                                          {"2001:db8::1", "[2001:db8::1]:45831"}, {"[::1]:9", "[::1]:9"},
                                          {"seed.example", "0.0.0.0:45831"},      {"seed.example:9", "0.0.0.0:9"}};
    static const char *const bad[] = {"", ":9", "11.1.0.1:0", "11.1.0.1:65536", "11.1.0.256", "0.0.0.0", "a b", "a:", "a:9:9", "ab@a", "[::1"};
    struct peer_name name;
    char text[100];
    (void)state;
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        assert_int_equal(peer_name_parse(good[i][0], &name, NULL), 0);
        assert_string_equal(ip_format(&name.address, text), good[i][1]);
        assert_string_equal(name.host, i < 4 ? "" : "seed.example");
    }
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) assert_int_equal(peer_name_parse(bad[i], &name, NULL), DSDN_E_USAGE);
    (void)snprintf(text, sizeof text, "ab%062d@a.example", 0);
    assert_int_equal(peer_name_parse(text, &name, NULL), 0);
    assert_int_equal(name.key[0], 0xab);
}

static void the_matrix_is_as_specified(void **state)
{
    static const char *const expected[4][4] = {{"REQUIRED", "OPTIONAL", "REQUIRED", "PEX_ONLY"},
                                               {"OPTIONAL", "REQUIRED", "REQUIRED", "PEX_ONLY"},
                                               {"REQUIRED", "REQUIRED", "REQUIRED", "PEX_ONLY"},
                                               {"ACCEPT", "ACCEPT", "ACCEPT", "ACCEPT"}};
    (void)state;
    for (enum peer_role ours = ROLE_STORAGE; ours < ROLE_CNT; ours++)
        for (enum peer_role theirs = ROLE_STORAGE; theirs < ROLE_CNT; theirs++)
            assert_string_equal(peer_need_name(peer_need(ours, theirs)), expected[ours - 1][theirs - 1]);
}

static void scores_have_every_term(void **state)
{
    static const struct {
        uint32_t successes, failures, age_s;
        enum peer_need need;
        bool datacenter, wants_capacity;
        int64_t score;
    } cases[] = {{1, 0, 0, NEED_SKIP, false, false, 12},
                 {1, 0, HOUR_S - 1, NEED_PEX_ONLY, false, false, 14},
                 {1, 0, HOUR_S, NEED_OPTIONAL, false, false, 12},
                 {3, 1, DAY_S - 1, NEED_REQUIRED, false, false, 28},
                 {3, 1, DAY_S, NEED_SKIP, false, false, 3},
                 {1, 0, 7 * DAY_S, NEED_SKIP, false, false, 2},
                 {1, 0, 7 * DAY_S + 1, NEED_SKIP, false, false, -3},
                 {1, 0, 30 * DAY_S, NEED_OPTIONAL, false, false, 2},
                 {1, 10, 30 * DAY_S + 1, NEED_SKIP, false, false, -38},
                 {5, 0, 0, NEED_REQUIRED, true, true, 45},
                 {5, 0, 0, NEED_REQUIRED, true, false, 40},
                 {0, 2, 0, NEED_OPTIONAL, false, true, -1}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint32_t then_s = NOW_S - cases[i].age_s;
        const struct book_entry e = {.successes = cases[i].successes, .failures = cases[i].failures, .class_ = cases[i].datacenter,
                                     .added_s = then_s, .seen_s = then_s, .connected_s = cases[i].successes ? then_s : 0};
        assert_int_equal(peer_score(&e, cases[i].need, cases[i].wants_capacity, NOW_S), cases[i].score);
    }
}

static struct book_entry *hear(struct book_entry e)
{
    return book_add(&book, &e, NOW_S);
}

static struct book_entry *reach(struct book_entry e, uint32_t now_s)
{
    return book_connected(&book, &e, true, now_s);
}

static void a_group_gets_few_places(void **state)
{
    uint32_t tried = 0;
    for (uint32_t i = 0; i < 2000; i++) (void)hear(made_up(i, 1, 77));
    assert_int_equal(book.cnt, 512);
    clear(state);
    for (uint32_t i = 0; i < 400; i++) (void)reach(made_up(1, i, 77), NOW_S);
    for (uint32_t i = 0; i < book.cnt; i++) tried += book.entries[i]->tried;
    assert_int_equal(tried, 128);
    clear(state);
    for (uint16_t port = 1; port <= 5; port++) {
        struct book_entry e = made_up(1, 1, 77);
        e.address.port = port;
        e.key[9] = (uint8_t)port;
        assert_int_equal(hear(e) != NULL, port <= 4);
    }
}

static void a_full_book_has_room_for_another_source(void **state)
{
    uint32_t honest = 0;
    (void)state;
    for (uint32_t i = 0; i < 64 * 200; i++) (void)hear(made_up(i, 1, i % 64));
    assert_in_range(book.cnt, 7000, BOOK_NEW_BUCKETS * BOOK_BUCKET_LEN);
    for (uint32_t i = 0; i < 50; i++) (void)hear(made_up(i, 2, 1000));
    for (uint32_t i = 0; i < 64 * 40; i++) (void)hear(made_up(i, 3, i % 64));
    for (uint32_t i = 0; i < book.cnt; i++) honest += book.entries[i]->source_group == 1000;
    assert_in_range(honest, 45, 50);
}

static void a_tried_entry_is_tested_before_it_is_evicted(void **state)
{
    uint8_t victim[32];
    (void)state;
    for (uint32_t i = 0; i < 300; i++) (void)reach(made_up(1, i, i), NOW_S);
    assert_true(dsdn_zero32(book.challenged)); /* all answered lately */
    struct book_entry *newcomer = reach(made_up(1, 1000, 0), NOW_S + DAY_S);
    assert_false(newcomer->tried);
    assert_true(book_connected(&book, book_find(&book, book.challenged), false, NOW_S + DAY_S)->tried);
    assert_true(dsdn_zero32(book.challenged));
    assert_false(reach(*newcomer, NOW_S + DAY_S)->tried);
    memcpy(victim, book.challenged, 32);
    book_failed(&book, book_find(&book, victim), NOW_S + DAY_S);
    assert_null(book_find(&book, victim));
    assert_true(newcomer->tried);
}

static void entries_are_collected_after_30_days(void **state)
{
    (void)state;
    (void)hear(made_up(1, 1, 1));
    (void)reach(made_up(2, 1, 1), NOW_S + 1);
    book_collect(&book, NOW_S + 30 * DAY_S);
    assert_int_equal(book.cnt, 2);
    book_collect(&book, NOW_S + 30 * DAY_S + 1);
    assert_int_equal(book.cnt, 1);
    book_collect(&book, NOW_S + 30 * DAY_S + 2);
    assert_int_equal(book.cnt, 0);
}

static struct dsdn_buffer example(void)
{
    const struct dsdn_sign_key key = key_of(1);
    struct dsdn_buffer file = {NULL, 0, 0};
    struct book_entry v4 = made_up(1, 2, 0x0a), v6 = {.address = address_of("[2001:db8::1]:9"), .role = ROLE_VALIDATOR, .class_ = CLASS_NONE};
    const struct peer_record r = {.role = ROLE_VALIDATOR, .class_ = CLASS_NONE, .address_cnt = 1, .addresses = {v6.address}};
    uint8_t bytes[PEER_RECORD_MAX];
    v4.class_ = CLASS_DATACENTER;
    memcpy(v6.key, key.public_key, 32);
    book.counter = 5;
    book.genesis[0] = book.anchors[1][0] = 0xee;
    book_failed(&book, book_connected(&book, &v4, true, 0x100), 0x100);
    assert_true(book_set_record(&book, book_add(&book, &v6, 0x200), (struct dsdn_view){bytes, peer_record_sign(&r, &key, bytes)}));
    assert_int_equal(book_encode(&book, &file, NULL), 0);
    return file;
}

static void the_file_has_these_bytes_and_notices_damage(void **state)
{
    struct dsdn_buffer file = example();
    struct book read;
    (void)state;
    assert_hex(file.bytes, "4453444e5045455201000000ee");
    assert_hex(file.bytes + 132, "02000000" "14010002");
    assert_hex(file.bytes + 168, "00000000000000000000ffff1401000207b3" "010102030101" "01000000" "01000000" "00010000" "00010000" "00010000"
                                 "0a00000000000000" "0000");
    assert_hex(file.bytes + 254, "20010db80000000000000000000000010900" "02ff00000000" "00000000" "00000000" "00020000" "00000000" "00000000"
                                 "0000000000000000" "7f00");
    assert_int_equal(file.len, 136 + 2 * 86 + 127 + 32);
    for (size_t i = 0; i < file.len; i++) {
        assert_int_not_equal(book_decode((struct dsdn_view){file.bytes, i}, &read, NULL), 0);
        file.bytes[i] ^= 4;
        assert_int_not_equal(book_decode((struct dsdn_view){file.bytes, file.len}, &read, NULL), 0);
        file.bytes[i] ^= 4;
    }
    dsdn_buffer_free(&file);
}

static void json_reloads_to_the_same_file(void **state)
{
    struct dsdn_buffer file = example(), again = {NULL, 0, 0};
    struct dsdn_error error = DSDN_ERROR_INIT;
    char *json = book_to_json(&book);
    const struct dsdn_view text = {(const uint8_t *)json, strlen(json)};
    clear(state);
    assert_int_equal(book_from_json(text, &book, NULL), 0);
    assert_int_equal(book_encode(&book, &again, NULL), 0);
    assert_int_equal(again.len, file.len);
    assert_memory_equal(again.bytes, file.bytes, file.len);
    clear(state);
    strstr(json, "0112" "20010db8")[11] = '9';
    assert_int_equal(book_from_json(text, &book, &error), DSDN_E_MALFORMED);
    assert_string_equal(error.message, "peers[1].record is missing or invalid");
    free(json);
    dsdn_buffer_free(&file);
    dsdn_buffer_free(&again);
}

static void malformed_records_are_refused_with_a_reason(void **state)
{
    static const struct {
        uint8_t role, class_, transport, claimed, len;
        const char *why;
    } cases[] = {{1, 0, 1, 18, 18, "valid"},        {200, 9, 2, 50, 50, "valid"},
                 {2, 0, 1, 18, 18, "does not fit"}, {1, 0, 1, 18, 17, "cut short"},
                 {1, 0, 1, 17, 17, "not 18"},       {1, 0, 1, 19, 19, "not 18"},
                 {1, 0, 2, 49, 49, "not 50"},       {1, 0, 2, 51, 51, "not 50"}};
    struct peer_record r;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const uint8_t bytes[200] = {
            [40] = cases[i].role, cases[i].class_, 1, cases[i].transport, cases[i].claimed};
        const char *why = peer_record_decode((struct dsdn_view){bytes, 45u + cases[i].len + 64}, &r);
        assert_non_null(strstr(why ? why : "valid", cases[i].why));
    }
}

static void a_file_with_a_valid_checksum_is_still_checked(void **state)
{
    enum { FIRST = 136, SECOND = FIRST + 86 };
    static const struct {
        size_t at, len;
        uint8_t value;
        const char *why;
    } cases[] = {{7, 1, 0, "version 1"},
                 {8, 1, 2, "version 1"},
                 {132, 1, 1, "its length"},
                 {132, 1, 3, "its length"},
                 {FIRST, 32, 0, "key is zero"},
                 {FIRST + 48, 2, 0, "cannot be dialled"},
                 {FIRST + 51, 1, 2, "role or class"},
                 {SECOND + 50, 1, ROLE_CNT, "role or class"},
                 {FIRST + 52, 1, 6, "source"},
                 {FIRST + 53, 1, 4, "source"},
                 {SECOND, 1, 0, "another key"},
                 {SECOND + 84, 1, 128, "its length"},
                 {SECOND + 86 + 42, 1, 9, "8 addresses"}};
    struct dsdn_buffer file = example();
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct book read;
    uint8_t bytes[500];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        memcpy(bytes, file.bytes, file.len);
        memset(bytes + cases[i].at, cases[i].value, cases[i].len);
        dsdn_sha256(bytes, file.len - 32, bytes + file.len - 32);
        assert_int_not_equal(book_decode((struct dsdn_view){bytes, file.len}, &read, &error), 0);
        if (!strstr(error.message, cases[i].why) || read.cnt || read.counter)
            fail_msg("case %zu: %s", i, error.message);
    }
    assert_int_equal(book_restore(&book, book.entries[0], (struct dsdn_view){NULL, 0}, NULL),
                     DSDN_E_MALFORMED);
    dsdn_buffer_free(&file);
}

static void every_field_survives_both_file_forms(void **state)
{
    struct dsdn_buffer file = example(), again = {NULL, 0, 0};
    for (uint8_t at = 55; at < 84; at++) file.bytes[136 + at] = at;
    file.bytes[136 + 55] = 255;
    dsdn_sha256(file.bytes, file.len - 32, file.bytes + file.len - 32);
    clear(state);
    assert_int_equal(book_decode((struct dsdn_view){file.bytes, file.len}, &book, NULL), 0);
    char *json = book_to_json(&book);
    clear(state);
    assert_int_equal(book_from_json((struct dsdn_view){(const uint8_t *)json, strlen(json)}, &book, NULL), 0);
    assert_int_equal(book_encode(&book, &again, NULL), 0);
    assert_int_equal(again.len, file.len);
    assert_memory_equal(again.bytes, file.bytes, file.len);
    free(json);
    dsdn_buffer_free(&file);
    dsdn_buffer_free(&again);
}

static void json_errors_name_the_field(void **state)
{
    static const char *const cases[][2] = {{"genesis", "1"},
                                           {"secret", "\"00\""},
                                           {"counter", "\"1\""},
                                           {"anchors", "[]"},
                                           {"peers", "{}"},
                                           {"address", "\"host\""},
                                           {"role", "\"x\""},
                                           {"source_group", "\"000000000000000000\""},
                                           {"added", "4294967296"},
                                           {"failures", "-1"},
                                           {"failures_in_row", "256"},
                                           {"record", "null"},
                                           {"record", "\"0\""},
                                           {"source_group", "\"000000000000000x\""},
                                           {"record", "\"00\""}};
    struct dsdn_buffer file = example();
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct book read;
    char *json = book_to_json(&book), name[40], text[4000];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)snprintf(name, sizeof name, "\"%s\":", cases[i][0]);
        const char *value = strstr(json, name) + strlen(name);
        (void)snprintf(text, sizeof text, "%.*s%s,\"unused\":%s", (int)(value - json), json, cases[i][1],
                       value);
        assert_int_equal(
            book_from_json((struct dsdn_view){(const uint8_t *)text, strlen(text)}, &read, &error),
            DSDN_E_MALFORMED);
        (void)snprintf(name, sizeof name, "%s is missing", cases[i][0]);
        assert_non_null(strstr(error.message, name));
    }
    assert_int_equal(book_from_json((struct dsdn_view){(const uint8_t *)json, 9}, &read, &error),
                     DSDN_E_MALFORMED);
    assert_non_null(strstr(error.message, "is not JSON: line 2"));
    free(json);
    dsdn_buffer_free(&file);
}

static void only_a_hopeless_entry_of_a_full_host_is_replaced(void **state)
{
    static const uint32_t cases[][3] = {/* failures in a row, seconds since the last link, replaced */
                                        {9, DAY_S, false},
                                        {10, 0, true},
                                        {3, DAY_S + 1, true},
                                        {2, 30 * DAY_S, false},
                                        {0, 30 * DAY_S + 1, true}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++, clear(state)) {
        struct book_entry e = made_up(1, 1, 77);
        e.failures_in_row = (uint8_t)cases[i][0];
        e.connected_s = e.seen_s = NOW_S - cases[i][1];
        for (e.key[9] = 0; e.key[9] < 4; e.key[9]++) assert_non_null(hear(e));
        assert_int_equal(hear(e) != NULL, cases[i][2]);
        assert_int_equal(book.cnt, 4);
    }
}

static void an_answer_clears_failures_and_rivals_and_a_move_clears_the_answer(void **state)
{
    struct book_entry rival = made_up(1, 1, 1), *e = hear(rival);
    const struct ip_port elsewhere = address_of("12.0.0.1");
    (void)state;
    rival.key[9] = 1;
    assert_non_null(hear(rival));
    uint64_t changes = book.changes;
    for (int i = 0; i < 256; i++) book_failed(&book, e, NOW_S);
    assert_true(e->failures == 256 && e->failures_in_row == 255 && book.changes > changes);
    assert_ptr_equal(reach(*e, NOW_S + 1), e);
    assert_true(book.cnt == 1 && e->tried && !e->failures_in_row && e->connected_s == NOW_S + 1 &&
                e->seen_s == NOW_S + 1);
    book_failed(&book, e, NOW_S);
    assert_true(book_move(&book, e, &elsewhere, NOW_S + 2) && ip_equal(&e->address, &elsewhere));
    assert_true(!e->tried && !e->failures_in_row && !e->connected_s && e->added_s == NOW_S + 2);
    book.anchors[0][0] = book.challenged[0] = 1;
    book_clear(&book);
    assert_true(!book.anchors[0][0] && !book.challenged[0] && book.secret[0]);
}

static void a_full_bucket_takes_an_entry_only_for_a_hopeless_one(void **state)
{
    (void)state;
    struct book_entry *elsewhere = hear(made_up(2, 1, 1)), *last = NULL, extra;
    for (uint32_t i = 1; i <= BOOK_BUCKET_LEN; i++) assert_non_null(last = hear(made_up(1, i, 1)));
    extra = made_up(1, 99, 1);
    assert_false(book_connected(&book, &extra, false, NOW_S) ||
                 book_move(&book, elsewhere, &extra.address, NOW_S));
    memcpy(extra.key, elsewhere->key, 32);
    assert_false(book_connected(&book, &extra, false, NOW_S) || elsewhere->connected_s);
    last->failures_in_row = BOOK_SUSPICIOUS;
    assert_true(book_move(&book, elsewhere, &extra.address, NOW_S) && book.cnt == BOOK_BUCKET_LEN);
}

static void a_challenge_needs_four_quiet_hours_and_a_proven_address(void **state)
{
    (void)state;
    const uint32_t later_s = NOW_S + 4 * HOUR_S;
    for (uint32_t i = 0; i < 300; i++) (void)reach(made_up(1, i, i), NOW_S);
    struct book_entry *newcomer = reach(made_up(1, 1000, 0), later_s - 1);
    assert_true(dsdn_zero32(book.challenged));
    (void)reach(*newcomer, later_s);
    assert_false(dsdn_zero32(book.challenged));
    assert_true(book_move(&book, newcomer, &newcomer->address, later_s));
    book_failed(&book, book_find(&book, book.challenged), later_s);
    assert_false(newcomer->tried);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, clear, clear)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(records_keep_what_they_do_not_understand),
        TEST(names_of_peers_are_parsed),
        TEST(the_matrix_is_as_specified),
        TEST(scores_have_every_term),
        TEST(a_group_gets_few_places),
        TEST(a_full_book_has_room_for_another_source),
        TEST(a_tried_entry_is_tested_before_it_is_evicted),
        TEST(entries_are_collected_after_30_days),
        TEST(the_file_has_these_bytes_and_notices_damage),
        TEST(json_reloads_to_the_same_file),
        TEST(malformed_records_are_refused_with_a_reason),
        TEST(a_file_with_a_valid_checksum_is_still_checked),
        TEST(every_field_survives_both_file_forms),
        TEST(json_errors_name_the_field),
        TEST(only_a_hopeless_entry_of_a_full_host_is_replaced),
        TEST(an_answer_clears_failures_and_rivals_and_a_move_clears_the_answer),
        TEST(a_full_bucket_takes_an_entry_only_for_a_hopeless_one),
        TEST(a_challenge_needs_four_quiet_hours_and_a_proven_address),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}
