/* link: --wrap=fsync
 --wrap=isatty */
/* Output files, lists of records in each format, events and rows for people, and the report page. */
#include "tests/support/view_rig.h"

#include "tests/support/scratch.h"
#include "views/catalogues.h"
#include "views/names.h"
#include "views/picture.h"
#include "views/words/story.h"
#include "views/words/reasons.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sqlite3.h>
#include <sys/resource.h>

static struct path dir;
static unsigned syncs, failing_sync; /* failing_sync: counted from 1; 0: none */

int __real_fsync(int fd);
int __wrap_fsync(int fd);
int __wrap_fsync(int fd)
{
    if (++syncs != failing_sync) return __real_fsync(fd);
    errno = EIO;
    return -1;
}

static int begin(void **unused)
{
    dir = scratch_make();
    syncs = failing_sync = 0;
    return rig_begin(unused);
}

static int end(void **unused)
{
    scratch_remove(&dir);
    return rig_end(unused);
}

static const char *in_dir(const char *name)
{
    static struct path paths[4];
    static unsigned next;
    struct path *path = &paths[next++ % COUNT_OF(paths)];
    *path = sub(&dir, name);
    return path->text;
}

static const char *contents(const char *name)
{
    size_t len;
    uint8_t *bytes = slurp(in_dir(name), &len);
    (void)fwrite(bytes, 1, len, report()->out);
    free(bytes);
    return printed();
}

/* ---- files ---- */

static int write_file(const char *name, const char *text, bool force, int rc)
{
    struct output out;
    int opened = output_open(&out, NULL, in_dir(name), force, &rig.error);
    if (opened) return opened;
    succeeds(output_write(&out, text, strlen(text), NULL));
    return output_close(&out, rc, &rig.error);
}

static void a_file_gets_its_name_when_it_is_whole_and_durable(void **unused)
{
    struct output out, second;
    (void)unused;
    spew_private(in_dir("a.partial"), "left behind by a crash");
    succeeds(output_open(&out, NULL, in_dir("a"), false, NULL));
    succeeds(output_write(&out, "one", 3, NULL));
    assert_false(is_regular(in_dir("a")));
    assert_int_equal(output_open(&second, NULL, in_dir("a"), true, NULL), DSDN_E_LOCKED);
    assert_int_equal(output_close(&second, DSDN_E_LOCKED, NULL), DSDN_E_LOCKED);
    succeeds(output_close(&out, DSDN_OK, NULL));
    text_is(contents("a"), "one");
    assert_int_equal(scratch_count(dir.text), 1);
    assert_int_equal(syncs, 2); /* the file and its directory */
}

static void a_failure_keeps_the_old_file_and_leaves_nothing(void **unused)
{
    (void)unused;
    spew_private(in_dir("a"), "old");
    fails(DSDN_E_EXISTS, write_file("a", "new", false, DSDN_OK), "--force replaces");
    assert_int_equal(write_file("a", "new", true, DSDN_E_FORMAT), DSDN_E_FORMAT);
    failing_sync = syncs + 1;
    fails(DSDN_E_IO, write_file("a", "new", true, DSDN_OK), "cannot write the output");
    text_is(contents("a"), "old");
    assert_int_equal(scratch_count(dir.text), 1);
    failing_sync = syncs + 2;
    assert_int_not_equal(write_file("a", "new", true, DSDN_OK), DSDN_OK);

    assert_int_equal(mkdir(in_dir("d"), 0700), 0);
    fails(DSDN_E_EXISTS, write_file("d", "new", true, DSDN_OK), "is a directory");
    fails(DSDN_E_NOT_FOUND, write_file("e/a", "new", true, DSDN_OK), "directory does not exist");
}

static void links_and_pipes_are_not_replaced(void **unused)
{
    char read_back[8] = "";
    (void)unused;
    assert_int_equal(symlink("a", in_dir("link")), 0);
    assert_int_equal(write_file("link", "new", false, DSDN_OK), DSDN_E_EXISTS); /* although it points at nothing */
    spew_private(in_dir("a"), "old");
    succeeds(write_file("link", "new", true, DSDN_OK));
    text_is(contents("a"), "new");

    assert_int_equal(mkfifo(in_dir("pipe"), 0600), 0);
    int fd = open(in_dir("pipe"), O_RDONLY | O_NONBLOCK);
    assert_true(output_is_stream(in_dir("pipe")) && !output_is_standard(in_dir("pipe")) && !output_is_stream(in_dir("a")));
    succeeds(write_file("pipe", "piped", false, DSDN_OK));
    assert_int_equal(read(fd, read_back, sizeof read_back), 5);
    close(fd);
    assert_true(output_is_standard(NULL) && output_is_standard("-") && output_is_standard("/dev/stdout"));
}

static void a_full_output_is_an_error(void **unused)
{
    char room[4];
    struct output out;
    FILE *small = fmemopen(room, sizeof room, "w");
    (void)unused;
    succeeds(output_open(&out, small, "-", false, NULL));
    succeeds(output_write(&out, "too long", 8, NULL));
    assert_int_not_equal(output_close(&out, DSDN_OK, NULL), DSDN_OK);
    (void)fclose(small); /* the caller's stream was left open */
}

static void places_are_checked_before_the_work(void **unused)
{
    char name[OUTPUT_PATH_MAX], part[OUTPUT_PATH_MAX], longest[OUTPUT_PATH_MAX] = "";
    (void)unused;
    succeeds(output_check(in_dir("a//"), NULL));
    succeeds(output_check_state(in_dir("state/"), NULL));
    succeeds(output_check_state(dir.text, NULL));
    assert_int_equal(scratch_count(dir.text), 0);
    assert_int_equal(output_check(in_dir("e/a"), NULL), DSDN_E_NOT_FOUND);
    assert_int_not_equal(output_check_state(in_dir("e/state"), &rig.error), DSDN_OK);
    text_has(rig.error.message, "cannot write --state");
    spew_private(in_dir("a"), "");
    fails(DSDN_E_IO, output_check_state(in_dir("a"), &rig.error), "is not a directory");
    output_strip_slashes("//", name);
    text_is(name, "/");
    memset(longest, 'x', sizeof longest - sizeof ".partial");
    succeeds(output_names(longest, name, part, NULL));
    longest[strlen(longest)] = 'x';
    fails(DSDN_E_USAGE, output_names(longest, name, part, &rig.error), "too long");
}

static void a_copy_has_every_piece(void **unused)
{
    static uint8_t bytes[2 * 65536 + 3];
    size_t len;
    (void)unused;
    for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)(i % 251);
    spew(in_dir("a"), bytes, sizeof bytes);
    spew_private(in_dir("b"), "old");
    succeeds(output_copy(in_dir("a"), NULL, in_dir("b"), NULL));
    uint8_t *copy = slurp(in_dir("b"), &len);
    assert_int_equal(len, sizeof bytes);
    assert_memory_equal(copy, bytes, len);
    free(copy);
}

/* ---- lists ---- */

static void the_format_follows_the_option_or_the_name(void **unused)
{
    static const struct {
        const char *given, *name;
        enum format format;
    } cases[] = {{NULL, "a", FORMAT_TABLE},        {NULL, "a.txt", FORMAT_TABLE},     {NULL, "a.b.JSON", FORMAT_JSON}, {NULL, "a.ndjson", FORMAT_NDJSON},
                 {NULL, "a.jsonl", FORMAT_NDJSON}, {NULL, "a.csv", FORMAT_CSV},       {NULL, "a.db", FORMAT_SQLITE},   {NULL, "a.sqlite", FORMAT_SQLITE},
                 {NULL, "a.sqlite3", FORMAT_SQLITE}, {"ndjson", "a.csv", FORMAT_NDJSON}, {"csv", "a.xlsx", FORMAT_CSV}};
    enum format format;
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        succeeds(records_format(cases[i].given, in_dir(cases[i].name), false, &format, NULL));
        assert_int_equal(format, cases[i].format);
    }
    fails(DSDN_E_USAGE, records_format(NULL, in_dir("a.XLSX"), false, &format, &rig.error), ".xlsx format is not supported");
    fails(DSDN_E_USAGE, records_format("xml", NULL, false, &format, &rig.error), "not \"xml\"");
    fails(DSDN_E_USAGE, records_format("sqlite", "-", false, &format, &rig.error), "requires -o FILE");
    spew_private(in_dir("a"), "");
    assert_int_equal(records_format("csv", in_dir("a"), false, &format, NULL), DSDN_E_EXISTS);
    assert_int_equal(records_format("sqlite", in_dir("a"), false, &format, NULL), DSDN_E_EXISTS);
    succeeds(records_format("sqlite", in_dir("a"), true, &format, NULL));
}

static const struct field fields[] = {{"id", FIELD_LONG, true, 3}, {"order", FIELD_TEXT, false, 4}, {"a\"b", FIELD_NUMBER, false, 0}};
static struct records records;

/* `text` NULL: an absent value. */
static int add_record(uint64_t id, const char *text, int64_t number)
{
    struct dsdn_text t;
    dsdn_text_init(&t, 1024, 0);
    dsdn_text_format(&t, ">%s", text ? text : "");
    const struct dsdn_cell cells[] = {{DSDN_CELL_NUMBER, id, 0, 0}, {text ? DSDN_CELL_TEXT : DSDN_CELL_NULL, 0, 1, t.len - 1},
                                      {DSDN_CELL_SIGNED, (uint64_t)number, 0, 0}};
    int rc = records_row(&records, &t, cells, NULL);
    dsdn_text_free(&t);
    return rc;
}

static void open_list(enum format format, const char *path)
{
    succeeds(records_open(&records, report()->out, path, false, format, "list", fields, COUNT_OF(fields), NULL));
}

static void csv_is_quoted_and_has_no_formulas(void **unused)
{
    static const char *const cases[][2] = {{"a", "a"},         {NULL, ""},        {"", "\"\""},   {"a,b", "\"a,b\""}, {"a\"b\"", "\"a\"\"b\"\"\""},
                                           {"a\nb", "\"a\nb\""}, {"a\rb", "\"a\rb\""}, {"=1", "'=1"},  {"+1", "'+1"},      {"-1", "'-1"},
                                           {"@1", "'@1"},      {"'1", "''1"},     {"\t1", "'\t1"}, {"\r1", "\"'\r1\""}, {"\n1", "\"'\n1\""},
                                           {"1=", "1="}};
    char expected[128];
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        open_list(FORMAT_CSV, NULL);
        succeeds(add_record(UINT64_MAX, cases[i][0], -5));
        succeeds(records_close(&records, DSDN_OK, NULL));
        (void)snprintf(expected, sizeof expected, "id,order,\"a\"\"b\"\r\n18446744073709551615,%s,-5\r\n", cases[i][1]);
        prints(expected);
    }
    open_list(FORMAT_CSV, NULL);
    records.terminal = true;
    succeeds(add_record(1, "a\033b", 2));
    succeeds(records_flush(&records, NULL));
    text_has(rig.text, "\r\n1,a?b,2\r\n");
    succeeds(records_close(&records, DSDN_OK, NULL));
}

static void a_table_cuts_texts_by_characters_but_never_a_key(void **unused)
{
    (void)unused;
    open_list(FORMAT_TABLE, NULL);
    succeeds(add_record(1, "abcd", 2));
    succeeds(add_record(12345, "abcde", -2));
    succeeds(add_record(1, "\u00e4\u00f6\u00fc\u00df", 2));
    succeeds(add_record(1, "\u00e4\u00f6\u00fc\u00dfx", 2));
    succeeds(add_record(1, "\033", 2));
    succeeds(add_record(1, NULL, 2));
    assert_int_equal(records_close(&records, DSDN_E_FORMAT, NULL), DSDN_E_FORMAT); /* what came before stays visible */
    prints("id  order a\"b\n"
           "1   abcd 2\n"
           "12345 ab.. -2\n"
           "1   \u00e4\u00f6\u00fc\u00df 2\n"
           "1   \u00e4\u00f6.. 2\n"
           "1   ?    2\n"
           "1   -    2\n");
}

static const char *json_list(enum format format, uint32_t cnt, int rc)
{
    open_list(format, NULL);
    assert_true(records_json(&records));
    for (uint32_t i = 0; i < cnt; i++) {
        dsdn_text_u64(records_begin(&records), i);
        succeeds(records_end(&records, NULL));
    }
    assert_int_equal(records_close(&records, rc, NULL), rc);
    return printed();
}

static void a_json_list_is_closed_only_when_it_is_complete(void **unused)
{
    (void)unused;
    text_is(json_list(FORMAT_JSON, 0, DSDN_OK), "[]\n");
    text_is(json_list(FORMAT_JSON, 2, DSDN_OK), "[0\n,1\n]\n");
    text_is(json_list(FORMAT_JSON, 1, DSDN_E_IO), "[0\n");
    text_is(json_list(FORMAT_NDJSON, 2, DSDN_OK), "0\n1\n");
}

static int print_row(void *out, int cnt, char **values, char **names)
{
    (void)names;
    for (int i = 0; i < cnt; i++) (void)fprintf(out, "%s%c", values[i], i + 1 < cnt ? ' ' : '\n');
    return 0;
}

static void a_database_has_typed_columns_and_a_key(void **unused)
{
    sqlite3 *db;
    (void)unused;
    open_list(FORMAT_SQLITE, in_dir("a.db"));
    succeeds(add_record(INT64_MAX, "12", -5));
    succeeds(add_record((uint64_t)INT64_MAX + 1, NULL, 5));
    succeeds(add_record(0, "", 0));
    succeeds(records_close(&records, DSDN_OK, NULL));
    assert_int_equal(sqlite3_open(in_dir("a.db"), &db), SQLITE_OK);
    assert_int_equal(sqlite3_exec(db, "SELECT quote(id), quote(\"order\"), quote(\"a\"\"b\") FROM list ORDER BY rowid; SELECT sql FROM sqlite_master LIMIT 1",
                                  print_row, report()->out, NULL), SQLITE_OK);
    sqlite3_close(db);
    prints("9223372036854775807 '12' -5\n'9223372036854775808' NULL 5\n0 '' 0\n"
           "CREATE TABLE \"list\" (\"id\", \"order\" TEXT, \"a\"\"b\" INTEGER, PRIMARY KEY (\"id\"))\n");

    open_list(FORMAT_SQLITE, in_dir("b.db"));
    succeeds(add_record(1, "", 0));
    assert_int_equal(records_close(&records, add_record(1, "", 0), NULL), DSDN_E_IO);
    assert_int_equal(scratch_count(dir.text), 1);
}

/* ---- events and rows ---- */

/* The ordinals begin at 100.  Operation 0 is the sequencer's, and 1 and 2 are one transaction; the last is rejected. */
static void apply_three_events(void)
{
    struct log *log = &rig.chain.log;
    const struct dsdn_ev_stake_deposited stake = {.staker = key_bytes(&rig.chain, ALICE), .beneficiary = KEY_OF('N'), .role = 1, .amount = {0, 5000 * TOKEN}};
    rig.chain.unchecked = true; /* the rig's check of rejected events expects one event in a transaction */
    chain_at(&rig.chain, T(0));
    chain_add(&rig.chain, -1, dsdn_EVENT_workload_assigned, &(struct dsdn_ev_workload_assigned){KEY_OF('W'), KEY_OF('N'), 1});
    log_bundle(log, DSDN_BUNDLE_POOL, &rig.chain.keys[ALICE], 1, 0);
    log_event(log, dsdn_EVENT_transfer, 1, &(struct dsdn_ev_transfer){.to = KEY_OF('X'), .amount = {0, TOKEN}, .max_fee = {0, TOKEN}});
    log_event(log, dsdn_EVENT_stake_deposited, 1, &stake);
    log_end(log);
    chain_at(&rig.chain, T(1) + 7);
}

static void list_event(const struct shown *e, bool people)
{
    struct dsdn_cell cells[EVENT_FIELDS];
    succeeds(records_open(&records, report()->out, NULL, false, FORMAT_CSV, NULL, people ? event_table_fields : event_fields,
                          people ? EVENT_TABLE_FIELDS : EVENT_FIELDS, NULL));
    succeeds(event_cells(&rig.json, e, people, cells, NULL));
    succeeds(records_close(&records, records_row(&records, &rig.json, cells, NULL), NULL));
}

static void an_event_has_the_same_place_in_every_form(void **unused)
{
    struct shown e;
    (void)unused;
    apply_three_events();
    event_show(&e, &dsdn_catalogue, &rig.chain.log.prepared, 2, 100);
    assert_memory_equal(e.seen.author, key_bytes(&rig.chain, ALICE), 32);
    e.seen.author = KEY_OF('A');
    e.seen.seq = 9;
    e.bundle = 4;
    succeeds(event_json(object(), &e, NULL));
    writes("{'seq':'9','bundle':4,'event':1,'index':2,'ordinal':'102','time_ms':'1800000001007','type':'StakeDeposited','family':'chain',"
           "'version':1,'author':'#A','outcome':'PRECONDITION','code':'BALANCE_TOO_LOW','payload':{'role':1},'names':{'role':'storage and compute'}}");
    list_event(&e, false);
    mentions("\r\n9,4,1,2,102,1800000001007,StakeDeposited,chain,1,#A,PRECONDITION,BALANCE_TOO_LOW,\"{");
    list_event(&e, true);
    mentions("\r\n9.4.1,2027-01-15T08:00:01.007Z,StakeDeposited,#A,PRECONDITION:BALANCE_TOO_LOW,\"{");
    mentions("\"\"role\"\":\"\"storage and compute\"\",");

    event_show(&e, &dsdn_catalogue, &rig.chain.log.prepared, 1, 100);
    succeeds(event_json(object(), &e, NULL));
    writes("{'seq':'1','bundle':1,'event':0,'outcome':'OK','code':null,'names':'ABSENT'}");
    event_show(&e, &dsdn_catalogue, &rig.chain.log.prepared, 0, 100);
    event_place_json(object(), &e);
    writes("{'author':'authority','payload':'ABSENT'}");
    rig_forget();
    story_event(&rig.json, &e);
    text_is(rig.json.bytes, "2027-01-15T08:00:01.007Z  1.0.0  WorkloadAssigned by the sequencer");
}

static void times_after_the_year_9999_stay_milliseconds(void **unused)
{
    char text[48];
    (void)unused;
    event_time(253402300799999, text, sizeof text);
    text_is(text, "9999-12-31T23:59:59.999Z");
    event_time(253402300800000, text, sizeof text);
    text_is(text, "253402300800000ms");
}

static const char *row_story(const char *before, const char *now)
{
    rig_forget();
    story_row(&rig.json, before, before ? strlen(before) : 0, now, strlen(now), rig.s->tables[dsdn_TABLE_node].desc->columns());
    return rig.json.len ? rig.json.bytes : "";
}

static void a_row_tells_only_the_columns_that_changed(void **unused)
{
    (void)unused;
    text_is(row_story(NULL, "{\"a\":0,\"b\":\"0\",\"c\":\"\",\"d\":null,\"e\":[],\"f\":\"0000\"}"), "");
    text_is(row_story(NULL, "{\"a\":100,\"f\":\"0001\",\"g\":\"1000\"}"), "    a                  100\n    f                  0001\n    g                  1000\n");
    text_is(row_story("{\"status\":1,\"label\":\"x\",\"status_ms\":\"0\",\"role\":1}", "{\"status\":3,\"label\":\"\",\"status_ms\":\"1000\",\"role\":1}"),
            "    status             Banned  (was Active)\n"
            "    label              nothing  (was x)\n"
            "    status_ms          1970-01-01T00:00:01.000Z\n");
    text_is(row_story(NULL, "{\"banned_until\":\"18446744073709551615\"}"), "    banned_until       without end\n");
}

static void names_are_found_behind_strings_and_nested_values(void **unused)
{
    static const char row[] = "{\"label\":\"a\\\",\\\"status\\\":3,\\\\\",\"x\":{\"a\":[1,{}],\"status\":3},\"stat\":1,\"status\":2,\"cause\":99}";
    (void)unused;
    rig_forget();
    names_people(&rig.json, row, sizeof row - 1, &(struct described){.columns = rig.s->tables[dsdn_TABLE_node].desc->columns()});
    json_has(rig.json.bytes, "{'x':{'status':3},'stat':1,'status':'Quarantined','cause':99}");
    text_has(rig.json.bytes, "\\\"status\\\":3,");
}

/* ---- the report ---- */

static void reject(int person, uint64_t units)
{
    chain_add(&rig.chain, person, dsdn_EVENT_transfer, &(struct dsdn_ev_transfer){.to = KEY_OF('X'), .amount = {0, units}, .max_fee = {0, TOKEN}});
}

static void draw(struct picture *p, uint64_t time_ms)
{
    chain_at(&rig.chain, time_ms);
    succeeds(picture_batch(p, rig.chain.log.engine, &rig.chain.log.prepared, 10, NULL));
}

static json_t *picture_json(struct picture *p)
{
    picture_members(p, object(), &dsdn_catalogue);
    return json_loads(rig_json_text(), 0, NULL);
}

static void rejections_are_grouped_by_reason_and_by_author(void **unused)
{
    struct picture *p = picture_new();
    (void)unused;
    reject(ALICE, 0);
    draw(p, T(0));
    for (int stranger = CAROL; stranger < PEOPLE; stranger++) reject(stranger, TOKEN);
    reject(BOB, 0);
    for (int i = 0; i < 3; i++) reject(BOB, 5000 * TOKEN);
    draw(p, T(1));
    json_decref(picture_json(p));
    writes("{'time_unit':'ABSENT','spans':[{'first':0,'last':0,'from_ms':1800000000000,'batches':1,'events':1,'refused':1,'bytes':10},{'refused':17}],"
           "'refusals':[{'reason':'AUTHOR_UNKNOWN','events':13,'authors':13,'first':'1.0.0'},"
           "{'reason':'BALANCE_TOO_LOW','events':3,'authors':1,'first':'1.14.0'},{'reason':'AMOUNT_ZERO','events':2,'authors':2,'first':'0.0.0'}],"
           "'author_cnt':15,'authors':[{'events':4,'reasons':[{'reason':'BALANCE_TOO_LOW','events':3},{'events':1}]},"
           "{},{},{},{},{},{},{},{},{},{},{},{},{},{}]}");
    picture_free(p);
}

static void spans_are_merged_in_pairs_when_there_are_too_many(void **unused)
{
    struct picture *p = picture_new();
    (void)unused;
    rig.chain.unchecked = true;
    for (int i = 0; i < (int)PICTURE_SPANS + 3; i++) {
        if (i < 2) reject(ALICE, 0);
        draw(p, T(i));
    }
    json_t *root = picture_json(p), *spans = json_object_get(root, "spans");
    char *first = json_dumps(json_array_get(spans, 0), 0), *last = json_dumps(json_array_get(spans, PICTURE_SPANS / 2 + 1), 0);
    assert_int_equal(json_array_size(spans), PICTURE_SPANS / 2 + 2);
    json_has(first, "{'first':0,'last':1,'from_ms':1800000000000,'to_ms':1800000001000,'batches':2,'events':2,'refused':2,'bytes':20}");
    json_has(last, "{'first':242,'last':242,'batches':1,'events':0}");
    free(first);
    free(last);
    json_decref(root);
    picture_free(p);
}

/* The page's policy must name the hash of this element's text. */
static void policy_allows(const char *page, const char *open, const char *close)
{
    const char *from = strstr(page, open) + strlen(open);
    uint8_t hash[32];
    char source[64] = "'sha256-";
    dsdn_sha256(from, (size_t)(strstr(from, close) - from), hash);
    EVP_EncodeBlock((uint8_t *)source + strlen(source), hash, sizeof hash);
    assert_non_null(strstr(page, source));
}

static void the_page_allows_its_own_script_and_hides_tags_in_data(void **unused)
{
    static const char data[] = "{\"a\":\"</script><b\"}";
    struct output out;
    (void)unused;
    succeeds(output_open(&out, report()->out, NULL, false, NULL));
    succeeds(output_close(&out, page_write(&out, data, sizeof data - 1, NULL), NULL));
    mentions("{\"a\":\"\\u003c/script>\\u003cb\"}");
    policy_allows(printed(), "<script>", "</script>");
    policy_allows(printed(), "<style>", "</style>");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

static void the_25_authors_with_most_rejections_are_shown(void **state)
{
    (void)state;
    enum { AUTHORS = 300, EVENTS = AUTHORS + 2 };
    static uint8_t keys[EVENTS][32];
    static struct dsdn_prepared_bundle bundles[EVENTS];
    static dsdn_outcome outcomes[EVENTS];
    static struct dsdn_op ops[EVENTS];
    struct picture *p = picture_new();
    for (uint32_t i = 0; i < EVENTS; i++) {
        memset(keys[i], 'A', 32);
        if (i && i < AUTHORS) dsdn_store32_be(keys[i], i);
        bundles[i] = (struct dsdn_prepared_bundle){.bundle = {.kind = DSDN_BUNDLE_POOL, .author = keys[i]},
                                                   .first_op = i};
        ops[i] = (struct dsdn_op){.event = dsdn_EVENT_node_deregistered, .version = 1, .payload = keys[i], .len = 32};
        outcomes[i] = DSDN_OUTCOME(i == AUTHORS ? 1 : 2, 0);
    }
    succeeds(
        picture_batch(p, rig.chain.log.engine,
                      &(struct dsdn_prepared){
                          .bundles = bundles, .bundle_cnt = EVENTS, .ops = ops, .outcomes = outcomes, .op_cnt = EVENTS},
                      1, NULL));
    picture_members(p, object(), &dsdn_catalogue);
    writes("{'author_cnt':300,'authors':[{'author':'#A','events':3,'reasons':[{'events':2},{'events':1}]},"
           "{'author':'00000001#A/56'},{},{},{},{},{},{},{},{},{},{},{},{},{},{},{},{},{},{},{},{},{},{},"
           "{'author':'00000018#A/56'}]}");
    picture_free(p);
}

static void a_catalogue_may_count_time_in_its_own_unit(void **state)
{
    (void)state;
    const struct catalogue_entry original = catalogues[0];
    struct picture *p = picture_new();
    char text[32];
    assert_true(catalogue_add(
        &(struct catalogue_entry){.catalogue = &dsdn_catalogue, .profile = "", .time_unit = "anchor"}));
    event_batch_time(&dsdn_catalogue, 7, text, sizeof text);
    picture_members(p, object(), &dsdn_catalogue);
    assert_true(catalogue_add(&original));
    text_is(text, "anchor 7");
    writes("{'time_unit':'anchor'}");
    picture_free(p);
}

static void a_database_key_has_any_number_of_columns(void **state)
{
    (void)state;
    for (int keyed = 0; keyed < 2; keyed++) {
        const struct field own[] = {
            {"a", FIELD_LONG, keyed, 0}, {"b", FIELD_TEXT, keyed, 0}, {"c", FIELD_NUMBER, false, 0}};
        enum format format;
        succeeds(records_format(NULL, in_dir("db"), keyed, &format, NULL));
        succeeds(records_open(&records, NULL, in_dir("db"), keyed, FORMAT_SQLITE, "list", own, 3, NULL));
        succeeds(add_record(1, "x", 0));
        succeeds(add_record(1, "y", 0));
        succeeds(records_flush(&records, NULL));
        assert_int_equal(add_record(1, "y", 0), keyed ? DSDN_E_IO : DSDN_OK);
        succeeds(records_close(&records, DSDN_OK, NULL));
    }
    fails(DSDN_E_USAGE,
          records_open(&records, report()->out, NULL, false, FORMAT_SQLITE, "list", fields, 3, &rig.error),
          "to a file");
    fails(
        DSDN_E_IO,
        records_open(&records, NULL, in_dir("bad"), false, FORMAT_SQLITE, "sqlite_x", fields, 3, &rig.error),
        "reserved");
    assert_int_equal(scratch_count(dir.text), 1);
}

static void a_failed_write_or_rename_is_reported(void **state)
{
    (void)state;
    char room[4];
    struct output out;
    for (int buffered = 0; buffered < 2; buffered++) {
        FILE *small = fmemopen(room, sizeof room, "w");
        if (!buffered) assert_int_equal(setvbuf(small, NULL, _IONBF, 0), 0);
        succeeds(records_open(&records, small, NULL, false, FORMAT_CSV, "list", fields, 3, NULL));
        rig.error.code = 0;
        int rc = records_close(&records, buffered ? records_flush(&records, &rig.error) : DSDN_OK,
                               buffered ? NULL : &rig.error);
        assert_true(rc && rig.error.code == rc);
        (void)fclose(small);
    }
    succeeds(output_open(&out, NULL, in_dir("a"), false, NULL));
    assert_int_equal(mkdir(in_dir("a"), 0700), 0);
    assert_int_not_equal(output_close(&out, DSDN_OK, NULL), DSDN_OK);
    assert_int_equal(scratch_count(dir.text), 1);
    assert_false(output_is_stream(in_dir("a")));
    spew_private(in_dir("b"), "b");
    assert_int_equal(output_copy(in_dir("b"), NULL, in_dir("none/c"), NULL), DSDN_E_NOT_FOUND);
    char name[OUTPUT_PATH_MAX], part[OUTPUT_PATH_MAX];
    succeeds(output_names("/no-such-file", name, part, NULL));
    text_is(part, "/no-such-file.partial");
}

static void only_the_file_of_standard_output_is_standard(void **state)
{
    (void)state;
    spew_private(in_dir("a"), "a");
    int saved = dup(STDOUT_FILENO), fd = creat(in_dir("b"), 0600);
    spew_private(in_dir("c"), "c");
    assert_int_equal(dup2(fd, STDOUT_FILENO), STDOUT_FILENO);
    bool own = output_is_standard(in_dir("b")),
         other = output_is_standard(in_dir("a")) || output_is_standard(in_dir("c"));
    assert_int_equal(dup2(saved, STDOUT_FILENO), STDOUT_FILENO);
    close(saved);
    close(fd);
    assert_true(own && !other);
}

static bool is_terminal;

int __wrap_isatty(int fd);
int __wrap_isatty(int fd)
{
    (void)fd;
    return is_terminal;
}

static void csv_loses_control_characters_only_on_a_terminal(void **unused)
{
    (void)unused;
    for (int i = 1; i >= 0; i--) {
        is_terminal = i;
        open_list(FORMAT_CSV, NULL);
        succeeds(records_close(&records, add_record(1, "a\033b", 2), NULL));
        mentions(i ? "a?b" : "a\033b");
    }
}

static void a_stream_needs_no_writable_directory(void **unused)
{
    (void)unused;
    char name[NAME_MAX + 1] = ""; /* no longer name can be made beside it */
    memset(name, 'p', NAME_MAX);
    assert_int_not_equal(output_check(in_dir(name), NULL), DSDN_OK);
    assert_int_equal(mkfifo(in_dir(name), 0600), 0);
    succeeds(output_check(in_dir(name), NULL));
    succeeds(output_check_writable("--report", in_dir(name), NULL));
    succeeds(output_check(NULL, NULL));
    assert_int_equal(symlink("nowhere", in_dir("link")), 0);
    succeeds(write_file("link", "new", true, DSDN_OK));
    text_is(contents("link"), "new");
}

static void a_database_that_cannot_be_written_is_not_kept(void **unused)
{
    (void)unused;
    struct rlimit usual;
    struct database *d;
    fails(DSDN_E_IO, database_open(&d, in_dir("none/a"), "list", fields, 3, &rig.error), "cannot create");
    text_has(rig.error.file, "none/a");
    open_list(FORMAT_SQLITE, in_dir("a.db"));
    assert_true(signal(SIGXFSZ, SIG_IGN) != SIG_ERR && !getrlimit(RLIMIT_FSIZE, &usual));
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){10, usual.rlim_max}), 0);
    int rc = records_close(&records, DSDN_OK, &rig.error);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &usual), 0);
    assert_true(rc && !scratch_count(dir.text));
    text_has(rig.error.message, "cannot finish");
}

static void rows_in_a_list_get_their_names(void **unused)
{
    (void)unused;
    struct dsdn_text *t = object();
    report_open_list(&rig.report, "rows");
    for (uint64_t status = 0; status < 2; status++) {
        size_t at = t->len;
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "status", status);
        dsdn_text_member_u64(t, "role", 1);
        dsdn_text_close(t, '}');
        names_row(t, at, rig.s->tables[dsdn_TABLE_node].desc->columns());
    }
    dsdn_text_close(t, ']');
    writes("{'rows':[{'status':0,'names':{'status':'Pending'}},{'names':{'status':'Active'}}]}");
    text_is(row_story("{\"ab\":1,\"b\":12}", "{\"a\":1,\"b\":1}"),
            "    a                  1\n    b                  1  (was 12)\n");
}

static void the_report_has_the_largest_tables_and_the_sequencers_rejections(void **unused)
{
    (void)unused;
    struct picture *p = picture_new();
    apply_three_events();
    rig.chain.log.prepared.batch.header.origin.height = 77;
    for (uint8_t i = 1; i <= 250; i++) {
        PUT(model, .model = ID(i));
        if (i % 125 == 0) succeeds(picture_batch(p, rig.chain.log.engine, &rig.chain.log.prepared, 1, NULL));
    }
    json_t *root = picture_json(p), *tables = json_object_get(root, "tables");
    writes("{'spans':[{'height':77},{}],'authors':[{'author':'authority','events':2},{}]}");
    text_has(rig.json.bytes, "\"first\":\"1.1.1\"");
    text_has(rig.json.bytes, reason_of(DSDN_UNMET(BALANCE_TOO_LOW)).meaning);
    char *largest = json_dumps(json_array_get(tables, 0), 0);
    json_has(largest, "{'table':'model','rows':[125,250]}");
    json_int_t before = 250;
    for (size_t i = 1; i < json_array_size(tables); i++) {
        json_int_t rows =
            json_integer_value(json_array_get(json_object_get(json_array_get(tables, i), "rows"), 1));
        assert_true(rows > 1 && rows < 250 && rows <= before);
        before = rows;
    }
    free(largest);
    json_decref(root);
    picture_free(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_file_gets_its_name_when_it_is_whole_and_durable),
        TEST(a_failure_keeps_the_old_file_and_leaves_nothing),
        TEST(links_and_pipes_are_not_replaced),
        TEST(a_full_output_is_an_error),
        TEST(places_are_checked_before_the_work),
        TEST(a_copy_has_every_piece),
        TEST(the_format_follows_the_option_or_the_name),
        TEST(csv_is_quoted_and_has_no_formulas),
        TEST(a_table_cuts_texts_by_characters_but_never_a_key),
        TEST(a_json_list_is_closed_only_when_it_is_complete),
        TEST(a_database_has_typed_columns_and_a_key),
        TEST(an_event_has_the_same_place_in_every_form),
        TEST(times_after_the_year_9999_stay_milliseconds),
        TEST(a_row_tells_only_the_columns_that_changed),
        TEST(names_are_found_behind_strings_and_nested_values),
        TEST(rejections_are_grouped_by_reason_and_by_author),
        TEST(spans_are_merged_in_pairs_when_there_are_too_many),
        TEST(the_page_allows_its_own_script_and_hides_tags_in_data),
        TEST(the_25_authors_with_most_rejections_are_shown),
        TEST(a_catalogue_may_count_time_in_its_own_unit),
        TEST(a_database_key_has_any_number_of_columns),
        TEST(a_failed_write_or_rename_is_reported),
        TEST(only_the_file_of_standard_output_is_standard),
        TEST(csv_loses_control_characters_only_on_a_terminal),
        TEST(a_stream_needs_no_writable_directory),
        TEST(a_database_that_cannot_be_written_is_not_kept),
        TEST(rows_in_a_list_get_their_names),
        TEST(the_report_has_the_largest_tables_and_the_sequencers_rejections),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
