/* link: dsdn_compute --wrap=malloc --wrap=calloc --wrap=realloc --wrap=mmap --wrap=mremap */
/* Loading a ledger's module: what is refused, the limits, and that a schema gives the codecs that the
 * compiler makes of the same declarations. */
#include "tests/support/ledger_text.h"

#include "log/random_event.h"
#include "roles/dsdn.h"
#include "tests/support/fail_nth.h"

#define LEDGER   "ledger 1 2 shop;"
#define ITEM     LEDGER "table 256 1 0 item shop -; column 0 0 0 key -;"
#define SOLD     ITEM "event 0x1E01 2 2 1 Sold sold_it shop - -; field 11 0 1 0 buyer -;"
#define EXPORT   "(func (export \"dsdn_call\") (param i32 i32 i32) (result i32) "
#define NO_RULES EXPORT "i32.const 0)"

static struct dsdn_view module_with(struct dsdn_view schema)
{
    static uint8_t bytes[4096];
    static struct dsdn_view code;
    if (!code.len) {
        code = code_of("#0", "");
        code.bytes = memcpy(bytes, code.bytes, code.len);
    }
    return with_data(code, schema);
}

static void refused(struct dsdn_view module, const char *why)
{
    const struct dsdn_catalogue *catalogue;
    struct dsdn_error error = DSDN_ERROR_INIT;
    const int rc = dsdn_ledger_module_load(module.bytes, module.len, &catalogue, &error);
    assert_says(error.message, why);
    assert_int_equal(rc, DSDN_E_CATALOGUE);
    assert_int_equal(error.code, rc);
    assert_null(catalogue);
}

static char text[1 << 16];
#define APPEND(...) ((void)snprintf(text + strlen(text), sizeof text - strlen(text), __VA_ARGS__))

static const struct dsdn_catalogue *load_text(void)
{
    return must_load(module_with(schema_of(text)));
}

static void faulty_modules_are_refused(void **unused)
{
    static const char *const cases[][2] = {
        {WASI_IMPORT("clock_time_get", "") "(memory 1)" NO_RULES,
         "imports wasi_snapshot_preview1.clock_time_get"},
        {"(import \"env\" \"input\" (func (param i32) (result i32)))", "imports env.input"},
        {"(import \"dsdn_ledger\" \"input\" (memory 1))", "imports dsdn_ledger.input;"},
        {LEDGER_IMPORT("input", "i64"), "wrong type"},
        {LEDGER_IMPORT("input", "i32 i32"), "wrong type"},
        {"(import \"dsdn_ledger\" \"input\" (func (param i32)))", "wrong type"},
        {"(import \"dsdn_ledger\" \"input\" (func (param i32) (result i64)))", "wrong type"},
        {"(memory 1)", "exports no function dsdn_call"},
        {"(memory 1) (func (export \"dsdn_call\"))", "exports no function dsdn_call"},
        {NO_RULES, "one memory"},
        {"(memory 1) (func) (start 0)" NO_RULES, "start function"},
        {"(memory 1) (table 1 externref)" NO_RULES, "externref"},
        {"(memory 257)" NO_RULES, "257 pages"},
        {"(memory 1) (table 16384 funcref)" NO_RULES, "16385 segments"},
        {"(memory 256) (table 16383 funcref)" NO_RULES, "schema is empty"},
        {"(memory 1) (data (i32.const 65535) \"ab\")" NO_RULES, "outside of the memory"},
        {"(memory 1)" EXPORT "i64.const 0)", "type mismatch"},
        {"(memory 1)" EXPORT "unreachable)", "gives no schema: function dsdn_call trapped"},
        {"(memory 1)" EXPORT "i32.const 1)", "invalid result 1"},
        {"(memory 1)" EXPORT
         "(loop (memory.fill (i32.const 0) (i32.const 0) (i32.const 16384)) (br 0)) i32.const 0)",
         "fuel: the limit is 100000000"},
        {LEDGER_IMPORT("context", "i32") "(memory 1)" EXPORT "(call $context (i32.const 0)))",
         "may not call context"},
        {LEDGER_IMPORT("scan_begin", "i32") "(memory 1)" EXPORT "(call $scan_begin (i32.const 0)))",
         "may not call scan_begin"},
        {LEDGER_IMPORT("output", "i32 i32") "(memory 5)" EXPORT
                                            "(call $output (i32.const 0) (i32.const 262145)))",
         "exceeds 256 KiB"},
        {LEDGER_IMPORT("output", "i32 i32") "(memory 5)" EXPORT
                                            "(call $output (i32.const 0) (i32.const 262144)))",
         "next line is 0"},
    };
    static const uint8_t zeros[500001];
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) refused(wat("%s", cases[i][0]), cases[i][1]);
    refused((struct dsdn_view){zeros, sizeof zeros}, "500001 bytes");
    refused((struct dsdn_view){zeros, sizeof zeros - 1}, "not a WebAssembly binary");
    *text = 0;
    for (int i = 0; i < 256; i++) APPEND("(global i32 (i32.const 0))");
    refused(wat("(memory 1) %s" NO_RULES, text), "schema is empty");
    refused(wat("(memory 1) %s (global i32 (i32.const 0))" NO_RULES, text), "257 globals");
}

static const char *const faulty_schemas[][2] = {
    {"code 1 A -", "first line"},
    {LEDGER LEDGER, "first line"},
    {"ledger 2 1 shop", "interface 2"},
    {"ledger 1 0 shop", "rules is 0"},
    {"ledger 1 65536 shop", "rules is 65536"},
    {"ledger 1 1 a2345678901234567890123456789012", "name is 32"},
    {"ledger 1", "ends within"},
    {"ledger 1 1", "ends within"},
    {LEDGER "unknown", "next line is 20"},
    {LEDGER "code 1 - -", "the name \"\""},
    {LEDGER "code 1 1st -", "the name \"1st\""},
    {LEDGER "code 1 a'b -", "the name \"a'b\""},
    {LEDGER "code 1 a234567890123456789012345678901234567890123456789 -", "1 to 48 letters"},
    {LEDGER "code 1 A a\033[2J", "at code A: the text \"a?[2J\""},
    {LEDGER "code 1 A a\342\200\217", "the text"},
    {LEDGER "code 1 A a\377", "the text"},
    {LEDGER "code 0 A -", "number is 0"},
    {LEDGER "code 0xFF00 A -", "number is 65280"},
    {LEDGER "code 1 undone -", "is taken"},
    {LEDGER "code 1 A -; code 1 B -", "A has the same number"},
    {LEDGER "code 1 A -; code 2 a -", "is taken"},
    {LEDGER "deadline 65536 a -", "kind is 65536"},
    {LEDGER "deadline 1 a -; deadline 1 b -", "same kind"},
    {LEDGER "deadline 1 a -; deadline 2 a -", "is taken"},
    {LEDGER "deadline 1 a -; inserts -1 1 1 list", "no lists"},
    {LEDGER "invariant - -", "title is 0"},
    {LEDGER "invariant a -; invariant a -", "is taken"},
    {LEDGER "migration 3", "rules is 3"},
    {LEDGER "migration 2; migration 1", "rules is 1"},
    {LEDGER "hook 4", "no hook"},
    {LEDGER "hook 3; hook 3", "twice"},
    {LEDGER "table 255 1 0 a b -", "id is 255"},
    {LEDGER "table 65536 1 0 a b -", "id is 65536"},
    {LEDGER "table 256 0 0 a b -", "role id is 0"},
    {LEDGER "table 256 1 0 head b -", "is taken"},
    {LEDGER "table 256 1 0 dsdn_later b -", "reserved"},
    {LEDGER "event 0x1E01 1 2 1 DsdnLater a a - -", "reserved"},
    {"ledger 1 1 neutral", "is taken"},
    {LEDGER "table 256 1 0 a system -", "its role"},
    {LEDGER "table 256 1 0 a b -; column 0 0 1 a -; hook 3", "at table a: the length of the key is 0"},
    {ITEM "table 256 1 0 a shop -", "same id"},
    {ITEM "table 257 1 0 Item shop -", "is taken"},
    {ITEM "table 257 1 0 a other -", "its role"},
    {ITEM "column 9 96 0 a -", "key is 97"},
    {ITEM "column 12 0 1 a -", "unknown kind 12"},
    {ITEM "column 9 0 1 a -", "1 to 255"},
    {ITEM "column 15 256 1 a -", "1 to 255"},
    {ITEM "column 3 8 1 a -", "size of 0"},
    {ITEM "column 0 0 3 a -", "out of order"},
    {ITEM "column 0 0 2 a -; column 0 0 1 b -", "out of order"},
    {ITEM "column 0 0 1 a -; column 0 0 0 b -", "out of order"},
    {ITEM "column 0 0 1 KEY -", "is taken"},
    {ITEM "index 0 0 0 0 a", "columns is 0"},
    {ITEM "index 4 0 0 0 a", "columns is 4"},
    {ITEM "index 1 1 0 0 a", "index is 1"},
    {ITEM "index 1 256 0 0 a", "index is 256"},
    {ITEM "index 1 0 0 1 a", "index is 1"},
    {ITEM "index 1 0 0 0 a; index 1 0 0 0 a", "is taken"},
    {ITEM "column 9 192 1 a -; index 1 1 0 0 a", "is 193"},
    {ITEM "field 0 0 1 0 a -", "must follow its record or event"},
    {ITEM "balance item key", "must follow its books"},
    {ITEM "strict 0", "strict rules is 0"},
    {ITEM "strict 3", "strict rules is 3"},
    {ITEM "strict 1; strict 1", "twice"},
    {ITEM "books 256 0 a", "decimals is 256"},
    {ITEM "books 0 3 a", "rules is 3"},
    {ITEM "books 0 0 a; books 0 0 a", "twice"},
    {ITEM "books 0 0 a; balance purse key", "no table purse"},
    {ITEM "books 0 0 a; balance item key", "item.key"},
    {LEDGER "event 0x0001 1 2 1 A a a - -", "reserved"},
    {LEDGER "event 0x0D01 1 2 1 A a a - -", "reserved"},
    {LEDGER "event 0x2001 1 2 1 A a a - -", "reserved"},
    {LEDGER "event 0x1E40 1 2 1 A a a - -", "reserved"},
    {LEDGER "event 0x1E01 0 2 1 A a a - -", "version is 0"},
    {LEDGER "event 0x1E01 256 2 1 A a a - -", "version is 256"},
    {LEDGER "event 0x1E01 1 4 1 A a a - -", "class is 4"},
    {LEDGER "event 0x1E01 1 2 3 A a a - -", "rules is 3"},
    {LEDGER "event 0x1E01 1 2 1 Atomic a a - -", "is taken"},
    {LEDGER "event 0x1E01 1 2 1 A a a - -", "needs a field"},
    {LEDGER "event 0x1E01 2 2 1 A a a - -; field 0 0 2 0 a -", "version of a field is 2"},
    {LEDGER "record a -; field 25 1 1 0 a -", "list within a record"},
    {LEDGER "record a -; field 0 0 1 0 a -; record a -", "is taken"},
    {LEDGER "record a -; version 2 2", "must follow its event"},
    {LEDGER "record approval -; field 11 0 1 0 a -; field 0 0 1 0 b -", "an id and a sig"},
    {SOLD "event 0x1E01 1 2 1 A a a - -", "same type"},
    {SOLD "event 0x1E02 1 2 1 A sold a - -", "is taken"},
    {SOLD "column 0 0 1 a -", "must follow its table"},
    {SOLD "field 26 0 1 0 a -", "field is 26"},
    {SOLD "field 17 524289 1 0 a -", "field is 524289"},
    {SOLD "field 0 0 3 0 a -", "field is 3"},
    {SOLD "field 0 0 2 0 a -; field 0 0 1 0 b -", "field is 1"},
    {SOLD "field 0 0 1 0 buyer -", "is taken"},
    {SOLD "field 0 0 1 1 a -", "is no list"},
    {SOLD "field 25 1 1 0 a -", "unknown record"},
    {SOLD "version 1 2", "version is 1"},
    {SOLD "version 3 2", "version is 3"},
    {SOLD "version 2 3", "rules is 3"},
    {SOLD "inserts 1 1 0 -", "no table 1"},
    {SOLD "inserts 0 256 0 -", "rows is 256"},
    {SOLD "inserts 0 255 0 -; inserts 0 1 0 -", "at most 255 rows"},
    {SOLD "inserts 0 0 1 -", "item is 1"},
    {SOLD "inserts 0 0 5 buyer", "item is 5"},
    {SOLD "inserts 0 0 1 buyer", "wrong kind"},
    {SOLD "signed_by buyer buyer", "wrong kind"},
    {SOLD "field 14 0 1 0 a -; field 11 0 2 0 b -; signed_by a b", "version 1 needs the field b"},
    {SOLD "field 11 0 2 0 b -; touch 0 b -", "version 1 needs the field b"},
    {SOLD "touch 0 buyer seller", "no field \"seller\""},
    {SOLD "touch 1 buyer -", "no table 1"},
};

static void faulty_schemas_are_refused(void **unused)
{
    (void)unused;
    for (size_t i = 0; i < sizeof faulty_schemas / sizeof *faulty_schemas; i++)
        refused(module_with(schema_of(faulty_schemas[i][0])), faulty_schemas[i][1]);
}

static void each_limit_is_exact(void **unused)
{
    /* In `repeated`, %1$d counts from 2, and %2$d goes through event types. */
    static const struct {
        const char *start, *repeated;
        int most;
        const char *why;
    } limits[] = {
        {LEDGER, "table %2$d 1 0 t%1$d shop -; column 0 0 0 a -;", 63, "too many tables"},
        {ITEM, "column 0 0 1 c%1$d -;", 63, "too many columns"},
        {ITEM "column 9 250 1 a -;", "column 9 237 1 c%1$d -;", 14, "length of a row"},
        {ITEM, "index 1 0 0 0 i%1$d;", 3, "too many indexes"},
        {LEDGER, "record r%1$d -; field 0 0 1 0 a -;", 32, "too many records"},
        {LEDGER, "event %2$d 1 2 1 E%1$d e%1$d a - -; field 0 0 1 0 a -;", 128, "too many events"},
        {SOLD, "field 0 0 1 0 f%1$d -;", 47, "too many fields"},
        {LEDGER "event 0x1E01 99 2 1 A a a - -; field 0 0 1 0 a -;", "version %1$d 2;", 16,
         "too many versions"},
        {SOLD, "inserts 0 1 0 -;", 16, "too many `inserts`"},
        {SOLD "field 24 9 1 0 a -;", "inserts 0 0 1 a;", 4, "4 for each item"},
        {ITEM "deadline 1 a -;", "inserts 0 1 0 -;", 2, "too many `inserts`"},
        {SOLD "field 14 0 1 0 a -;", "signed_by a buyer;", 1, "too many `signed_by`"},
        {SOLD, "touch 0 buyer -;", 3, "too many `touch`"},
        {LEDGER, "deadline %1$d d%1$d -;", 32, "too many deadlines"},
        {LEDGER, "code %1$d C%1$d -;", 1024, "too many codes"},
        {LEDGER, "invariant i%1$d -;", 16, "too many invariants"},
        {LEDGER, "migration 2;", 64, "too many migrations"},
        {LEDGER "code 1 A ", "x", 1024, "at most 1024 bytes"},
    };
    (void)unused;
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++) {
        *text = 0;
        APPEND("%s", limits[i].start);
        for (int n = 0; n <= limits[i].most; n++) {
            if (n == limits[i].most) dsdn_ledger_module_free(load_text());
            APPEND(limits[i].repeated, n + 2, 0x1000 + n / 64 * 256 + n % 64);
        }
        refused(module_with(schema_of(text)), limits[i].why);
    }
}

/* ---- the codecs, against those of the network's catalogue ---- */

static void describe_fields(const struct dsdn_field *f)
{
    for (int records = 0; f->name; f++)
        APPEND("field %d %u %d %d %s -;", f->kind, f->max, f->since, f->record ? records++ : 0, f->name);
}

static void describe_event(const struct dsdn_event_desc *e)
{
    *text = 0;
    APPEND(LEDGER);
    for (const struct dsdn_field *f = dsdn_event_fields(e); f->name; f++) {
        if (!f->record) continue;
        APPEND("record of_%s -;", f->name);
        describe_fields(dsdn_record_fields(f->record));
    }
    APPEND("event 0x1E01 %d 2 1 A a a - -;", e->version);
    describe_fields(dsdn_event_fields(e));
}

static void compare_payload(struct dsdn_random *random, const struct dsdn_event_desc *const descs[2],
                            bool damaged)
{
    _Alignas(16) uint8_t event[DSDN_EVENT_STRUCT_MAX];
    uint8_t payload[2000] = {0}, newest[2][2400];
    uint32_t len, lens[2] = {0};
    int results[2];
    const uint8_t version = (uint8_t)(1 + dsdn_random_below(random, descs[0]->version));
    assert_int_equal(dsdn_random_payload(random, descs[0], version, payload, sizeof payload - 1, &len, NULL),
                     0);
    if (damaged) {
        payload[dsdn_random_below(random, len)]++;
        len += (uint32_t)dsdn_random_below(random, 3) - 1;
    }
    for (int i = 0; i < 2; i++) {
        results[i] = dsdn_event_decode(descs[i], version, payload, len, event, NULL);
        if (!results[i])
            results[i] = dsdn_event_encode(descs[i], descs[i]->version, event, newest[i], sizeof *newest,
                                           &lens[i], NULL);
    }
    assert_int_equal(results[0], results[1]);
    assert_int_equal(lens[0], lens[1]);
    assert_memory_equal(newest[0], newest[1], lens[0]);
}

static void events_decode_as_compiled_ones_do(void **unused)
{
    struct dsdn_random random;
    uint32_t compared = 0;
    (void)unused;
    dsdn_random_seed(&random, 1);
    for (uint32_t i = 0; i < dsdn_catalogue.events->event_cnt; i++) {
        const struct dsdn_catalogue *c;
        describe_event(&dsdn_catalogue.events->events[i]);
        const struct dsdn_view module = module_with(schema_of(text));
        if (dsdn_ledger_module_load(module.bytes, module.len, &c, NULL))
            continue; /* it has a list within a list */
        const struct dsdn_event_desc *descs[] = {&dsdn_catalogue.events->events[i],
                                                 &c->events->events[DSDN_LEDGER_EVENTS]};
        for (int round = 0; round < 100; round++) compare_payload(&random, descs, round % 2);
        dsdn_ledger_module_free(c);
        compared++;
    }
    assert_true(compared > dsdn_catalogue.events->event_cnt * 9 / 10);
}

/* False: it has references. */
static bool describe_table(const struct dsdn_table_desc *t)
{
    *text = 0;
    APPEND(LEDGER "table 256 1 0 a a -;");
    for (const struct dsdn_column *c = dsdn_table_columns(t); c->name; c++) {
        const bool sized = c->kind == DSDN_COLUMN_str || c->kind == DSDN_COLUMN_bytes;
        if (c->kind > DSDN_COLUMN_height && !sized) return false;
        APPEND("column %d %d %d %s -;", c->kind, sized ? c->max : 0, c->key ? 0 : 1 + c->added, c->name);
    }
    return true;
}

static void compare_row(struct dsdn_random *random, const struct dsdn_table_desc *a,
                        const struct dsdn_table_desc *b)
{
    _Alignas(8) uint8_t stored[2 * DSDN_VALUE_MAX], rows[2][DSDN_VALUE_MAX] = {{0}},
                                                    values[2][DSDN_VALUE_MAX];
    const size_t len = dsdn_random_below(random, 2ull * (a->key_len + a->value_max));
    const uint32_t added = (uint32_t)dsdn_random_below(random, 8);
    for (size_t i = 0; i < len; i++)
        stored[i] = dsdn_random_below(random, 4) ? 0 : (uint8_t)dsdn_random_below(random, 70);
    const uint8_t *end = dsdn_row_restore(a, stored, stored + len, rows[0], NULL, added);
    assert_ptr_equal(dsdn_row_restore(b, stored, stored + len, rows[1], NULL, added), end);
    if (!end) return;
    assert_memory_equal(rows[0], rows[1], a->row_size);
    assert_int_equal(dsdn_row_added(a, rows[0]), dsdn_row_added(b, rows[0]));
    const uint32_t value_len = dsdn_row_encode(a, NULL, rows[0], values[0], NULL);
    assert_int_equal(dsdn_row_encode(b, NULL, rows[0], values[1], NULL), value_len);
    assert_memory_equal(values[0], values[1], value_len);
}

static void rows_have_the_layout_and_encoding_of_compiled_ones(void **unused)
{
    const struct dsdn_table_desc *tables[DSDN_STATE_TABLES_MAX];
    struct dsdn_random random;
    uint32_t compared = 0;
    (void)unused;
    dsdn_random_seed(&random, 1);
    for (uint32_t i = dsdn_catalogue_tables(&dsdn_catalogue, tables); i--;) {
        if (!describe_table(tables[i])) continue;
        const struct dsdn_catalogue *c = load_text();
        const struct dsdn_table_desc *loaded = &c->tables[c->table_cnt - 1];
        assert_int_equal(loaded->row_size, tables[i]->row_size);
        assert_int_equal(loaded->key_len, tables[i]->key_len);
        assert_int_equal(loaded->value_max, tables[i]->value_max);
        for (int round = 0; round < 200; round++) compare_row(&random, tables[i], loaded);
        dsdn_ledger_module_free(c);
        compared++;
    }
    assert_true(compared > 30);
}

static void preparing_counts_rows_and_finds_keys(void **unused)
{
    const struct dsdn_catalogue *c = must_load(module_with(schema_of(
        ITEM
        "record part -; field 0 0 1 0 a -; event 0x1E01 2 2 1 A a a - -; field 11 0 1 0 buyer -; field 13 0 1 0 seller -;"
        "field 25 3 1 0 parts -; field 14 0 2 0 consent -; inserts 0 5 2 parts; inserts -1 1 0 -; signed_by consent seller;"
        "touch 0 seller -; touch 0 buyer seller")));
    const struct dsdn_reducer *reducer = &c->reducers[DSDN_LEDGER_EVENTS];
    uint8_t payload[132] = {1, [32] = 2, [64] = 3};
    uint32_t rows[DSDN_STATE_TABLES_MAX] = {0};
    struct dsdn_op op = {.payload = payload, .len = 68, .version = 1};
    struct dsdn_hash_key key;
    struct dsdn_embedded found;
    (void)unused;
    memset(&key, 0x5B, sizeof key);
    assert_true(dsdn_reducer_prepare(reducer, &op, &key, rows));
    assert_int_equal(rows[DSDN_LEDGER_TABLES], 11);
    assert_int_equal(rows[dsdn_sys_TABLE_deadline], 1);
    assert_true(op.touches == 2 && op.table[1] == DSDN_LEDGER_TABLES);
    assert_int_equal(op.hash[0], dsdn_key_hash(&key, payload + 32, 32));
    assert_int_equal(op.hash[1], dsdn_key_hash(&key, payload, 64));
    assert_false(dsdn_reducer_embedded(reducer, payload, 68, 1, &found));
    assert_true(dsdn_reducer_embedded(reducer, payload, sizeof payload, 2, &found));
    assert_true(found.key == payload + 32 && found.signature == payload + 68 &&
                strcmp(found.field, "consent") == 0);
    payload[64]++;
    op.len++;
    assert_false(dsdn_reducer_prepare(reducer, &op, &key, rows));
    dsdn_ledger_module_free(c);
}

/* ---- many modules ---- */

static void describe_upgrade(int number)
{
    *text = 0;
    APPEND(SOLD "record part -; field 17 %d 1 0 name -; event 0x1E02 1 2 1 A a a - -; field 25 1 1 0 parts -",
           number);
}

static void any_number_of_different_modules_can_be_loaded(void **unused)
{
    enum { MODULES = 600 };
    const struct dsdn_catalogue *all[MODULES];
    (void)unused;
    for (int i = 0; i < MODULES; i++) {
        describe_upgrade(i);
        all[i] = load_text();
    }
    for (int i = 0; i < MODULES; i++) {
        const struct dsdn_event_desc *own = &all[i]->events->events[DSDN_LEDGER_EVENTS];
        assert_string_equal(dsdn_event_fields(&own[0])->name, "buyer");
        assert_int_equal(dsdn_record_fields(dsdn_event_fields(&own[1])->record)->max, i);
        dsdn_ledger_module_free(all[i]);
    }
}

static void lack_of_memory_is_no_refusal(void **unused)
{
    const struct dsdn_view module = module_with(schema_of(SOLD));
    (void)unused;
    for (unsigned n = 1;; n++) {
        const struct dsdn_catalogue *c;
        fail_only(n);
        const int rc = dsdn_ledger_module_load(module.bytes, module.len, &c, NULL);
        const bool had_all = fail_nth(0);
        dsdn_ledger_module_free(c);
        assert_int_equal(rc, had_all ? DSDN_OK : DSDN_E_NO_MEMORY);
        if (had_all) break;
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(faulty_modules_are_refused),
        cmocka_unit_test(faulty_schemas_are_refused),
        cmocka_unit_test(each_limit_is_exact),
        cmocka_unit_test(events_decode_as_compiled_ones_do),
        cmocka_unit_test(rows_have_the_layout_and_encoding_of_compiled_ones),
        cmocka_unit_test(preparing_counts_rows_and_finds_keys),
        cmocka_unit_test(any_number_of_different_modules_can_be_loaded),
        cmocka_unit_test(lack_of_memory_is_no_refusal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
