/* Which version a name refers to, and how long the rent for it lasts, with the real reducers and a clock of the test's own. */
#include "tests/support/rent_util.h"

#include "products/storage/files/outlook.h"
#include "products/storage/files/name_key.h"
#include "products/storage/files/versions.h"

enum { DAY_S = 86400 };

static struct chain chain;
static struct dsdn_versions versions;

static int set_up(void **unused)
{
    (void)unused;
    rent_open(&chain, (struct chain_options){.level = 2});
    chain_set(&chain, "storage_price", PRICE); /* a replica costs one unit a second */
    chain_set(&chain, "rent_grace_ms", 60000);
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    dsdn_versions_free(&versions);
    chain_close(&chain);
    return 0;
}

static void pay(uint64_t units)
{
    gives(OK, rent_pay(&chain, BOB, BOB, units));
}

/* ---- names ---- */

static bool same_name(const char *a, const char *b)
{
    uint8_t one[32], two[32];
    assert_true(dsdn_name_key(a, one) && dsdn_name_key(b, two));
    return dsdn_equal32(one, two);
}

static void equivalent_spellings(void **unused)
{
    char longest[256] = "";
    uint8_t key[32];
    (void)unused;
    assert_true(same_name("caf\u00e9", "cafe\u0301"));
    assert_true(same_name("\u1ec7", "e\u0302\u0323")); /* two marks, in either order */
    assert_true(same_name("\u212b", "\u00c5"));
    assert_true(same_name("\ud55c\uac00", "\u1112\u1161\u11ab\u1100\u1161"));
    assert_true(same_name("\u304c", "\u304b\u3099"));
    assert_true(same_name("\U0001d15e", "\U0001d157\U0001d165"));
    assert_false(same_name("e\u0301\u0302", "e\u0302\u0301")); /* marks of one class keep their order */
    assert_false(same_name("caf\u00e9", "cafe"));
    assert_false(same_name("\ufb01", "fi"));
    assert_false(same_name("a", "A"));
    for (int i = 0; i < 85; i++) memcpy(longest + 3 * i, "\u1f82", 4); /* four code points each */
    assert_true(dsdn_name_key(longest, key));
    assert_false(dsdn_name_key("a/b", key));
    assert_false(dsdn_name_key("\xe1\xbe", key));
}

static void load(void)
{
    dsdn_versions_free(&versions);
    assert_int_equal(dsdn_versions_load(chain_state(&chain), key_bytes(&chain, BOB), &versions, NULL), 0);
}

static struct dsdn_version *version_of(const struct file *f)
{
    return dsdn_versions_find(&versions, chain_state(&chain), key_bytes(&chain, BOB), f->id);
}

static void call(const struct file *f, const char *name)
{
    assert_int_equal(dsdn_version_set_name(version_of(f), name, FILE_SIZE, NULL), 0);
}

/* Both ways to ask agree.  f NULL: any version. */
static void expect(const char *name, enum dsdn_current wanted, const struct file *f)
{
    struct dsdn_version *v;
    uint8_t key[32];
    enum dsdn_version_rank ranks[8];
    assert_true(dsdn_name_key(name, key));
    assert_int_equal(dsdn_versions_current(&versions, key, &v), wanted);
    if (f) assert_ptr_equal(v, version_of(f));
    assert_int_equal(dsdn_versions_rank(&versions, ranks, NULL), 0);
    for (size_t i = 0; i < versions.cnt; i++)
        if (dsdn_version_has_name(&versions.items[i], key))
            assert_int_equal(ranks[i] == DSDN_RANK_CURRENT, wanted == DSDN_CURRENT_FOUND && v == &versions.items[i]);
}

static void store_later(struct file *f, uint32_t number)
{
    chain.time_ms += 1000;
    file_store(&chain, f, BOB, number, 1);
}

static void only_newer_manifests_are_needed(void **unused)
{
    struct file old, middle, other, raw;
    (void)unused;
    pay(TOKEN);
    store_later(&old, 1);
    store_later(&middle, 2);
    store_later(&other, 3);
    store_later(&raw, 4);
    load();
    call(&middle, "notes");
    expect("notes", DSDN_CURRENT_NEEDS_NAME, &raw);
    call(&raw, "");
    expect("notes", DSDN_CURRENT_NEEDS_NAME, &other);
    call(&other, "other");
    expect("notes", DSDN_CURRENT_FOUND, &middle);
    expect("absent", DSDN_CURRENT_NEEDS_NAME, &old);
    call(&old, "notes");
    expect("notes", DSDN_CURRENT_FOUND, &middle);
    expect("absent", DSDN_CURRENT_NONE, NULL);
}

static void complete_from_the_first_replica_on(void **unused)
{
    struct file old, new;
    (void)unused;
    pay(TOKEN);
    store_later(&old, 1);
    chain.time_ms += 1000;
    file_make(&new, BOB, 2);
    gives(OK, file_declare(&chain, &new, 1));
    load();
    call(&old, "notes");
    expect("notes", DSDN_CURRENT_FOUND, &old);

    assert_int_equal(file_place(&chain, &new), 1);
    uint32_t object = dsdn_query_object(chain_state(&chain), key_bytes(&chain, BOB), new.id);
    assert_true(dsdn_object_replicated(chain_state(&chain), object));
    int holder = person_of_node(&chain, dsdn_chunk_at(chain_state(&chain), new.row)->holders[0]);
    const struct dsdn_ev_replica_missing_reported lost = {.chunk = new.key, .node = key_bytes(&chain, holder)};
    gives(OK, chain_event(&chain, holder, dsdn_EVENT_replica_missing_reported, &lost));
    assert_false(dsdn_object_replicated(chain_state(&chain), object));
    load();
    call(&old, "notes");
    call(&new, "notes");
    expect("notes", DSDN_CURRENT_FOUND, &new); /* lost, but an older version does not take its place */
}

/* Declares one more chunk of `whole`, with the content of `part`. */
static void declare_part(const struct file *whole, struct file *part, uint32_t index)
{
    struct dsdn_state *s = chain_state(&chain);
    uint8_t content[32];
    file_make(part, BOB, 100 + index);
    dsdn_sha256(part->block, FILE_SIZE, content);
    const struct dsdn_ev_chunk_declared chunk = {.chunk = content,
                                                 .object = whole->id,
                                                 .index = index,
                                                 .size = FILE_SIZE,
                                                 .leaf_size = 1024,
                                                 .leaf_root = part->hash};
    gives(OK, chain_event(&chain, BOB, dsdn_EVENT_chunk_declared, &chunk));
    part->row = dsdn_query_chunk(s, dsdn_query_object(s, key_bytes(&chain, BOB), whole->id), index);
    memcpy(part->key, dsdn_chunk_at(s, part->row)->chunk, 32);
}

static void notes_are(const struct file *old, const struct file *new, const struct file *current)
{
    load();
    call(old, "notes");
    call(new, "notes");
    expect("notes", DSDN_CURRENT_FOUND, current);
}

static void every_chunk_counts(void **unused)
{
    enum { PARTS = 3 };
    struct file old, new, parts[PARTS];
    (void)unused;
    pay(TOKEN);
    store_later(&old, 1);
    chain.time_ms += 1000;
    file_make(&new, BOB, 2);
    const struct dsdn_ev_object_declared declared = {
        .object = new.id, .owner = key_bytes(&chain, BOB), .size = PARTS * FILE_SIZE, .chunk_count = PARTS, .rf = 1};
    gives(OK, chain_event(&chain, BOB, dsdn_EVENT_object_declared, &declared));
    for (uint32_t i = 0; i < PARTS; i++) {
        notes_are(&old, &new, &old);
        declare_part(&new, &parts[i], i);
        notes_are(&old, &new, &old);
        assert_int_equal(file_place(&chain, &parts[i]), 1);
    }
    notes_are(&old, &new, &new);

    uint32_t object = dsdn_query_object(chain_state(&chain), key_bytes(&chain, BOB), new.id);
    assert_true(dsdn_object_replicated(chain_state(&chain), object));
    const struct file *last = &parts[PARTS - 1];
    int holder = person_of_node(&chain, dsdn_chunk_at(chain_state(&chain), last->row)->holders[0]);
    const struct dsdn_ev_replica_missing_reported lost = {.chunk = last->key, .node = key_bytes(&chain, holder)};
    gives(OK, chain_event(&chain, holder, dsdn_EVENT_replica_missing_reported, &lost));
    assert_false(dsdn_object_replicated(chain_state(&chain), object));
    gives(OK, file_delete(&chain, &parts[1]));
    notes_are(&old, &new, &old);
}

static void a_tie_has_no_winner(void **unused)
{
    struct file one, two;
    (void)unused;
    pay(TOKEN);
    store_later(&one, 1);
    file_store(&chain, &two, BOB, 2, 1);
    load();
    call(&one, "notes");
    expect("notes", DSDN_CURRENT_NEEDS_NAME, &two);
    call(&two, "notes");
    expect("notes", DSDN_CURRENT_TIE, NULL);
    call(&two, "other");
    expect("notes", DSDN_CURRENT_FOUND, &one);
}

/* ---- rent ---- */

static struct dsdn_rent_view view_at(uint64_t now_ms)
{
    return (struct dsdn_rent_view){chain_state(&chain), key_bytes(&chain, BOB), now_ms, 6000, NULL};
}

static struct dsdn_rent_outlook outlook_at(uint64_t now_ms)
{
    const struct dsdn_rent_view view = view_at(now_ms);
    return dsdn_rent_outlook(&view);
}

static void warning_boundaries(void **unused)
{
    static const struct {
        uint64_t paid_days, notice_days;
    } cases[] = {{8, 7}, {30, 15}, {365, 30}};
    struct file f;
    (void)unused;
    chain.time_ms -= chain.time_ms % 1000;
    pay(cases[0].paid_days * DAY_S);
    assert_int_equal(outlook_at(chain.time_ms).deletion_ms, UINT64_MAX);
    store_later(&f, 1);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint64_t deletion_ms = chain.time_ms + cases[i].paid_days * DSDN_DAY_MS;
        uint64_t notice_ms = deletion_ms - cases[i].notice_days * DSDN_DAY_MS;
        if (i) pay((cases[i].paid_days - cases[i - 1].paid_days) * DAY_S);
        assert_int_equal(outlook_at(chain.time_ms).deletion_ms, deletion_ms);
        assert_false(outlook_at(notice_ms - 1000).warn);
        assert_true(outlook_at(notice_ms + 1000).warn);
    }
}

static void schedule(const char *name, int64_t value, uint64_t days)
{
    struct dsdn_state *s = chain_state(&chain);
    uint8_t key[12] = {0};
    dsdn_sys_head_edit(s, 0)->origin_time = chain.time_ms;
    dsdn_store64_be(key, dsdn_head(s)->origin_height + days * DSDN_DAY_MS / 6000);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_pending_param], 1, NULL), 0);
    struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_edit(s, dsdn_sys_pending_param_insert(s, key));
    memcpy(p->name, name, strlen(name));
    p->value = value;
    dsdn_state_settle(s);
}

static void scheduled_prices_count(void **unused)
{
    struct file f;
    (void)unused;
    pay(100 * DAY_S);
    store_later(&f, 1);
    const struct dsdn_rent_view view = view_at(chain.time_ms);
    schedule("row_fee", 1000 * PRICE, 1);
    assert_false(dsdn_rent_outlook(&view).warn);
    assert_int_equal(dsdn_rent_renewal(&view, 60), 0);
    schedule("storage_price", PRICE / 2, 3);  /* a cut is not counted on */
    schedule("storage_price", 49 * PRICE, 2); /* two days at 1, then two days at 49 */
    assert_int_equal(dsdn_rent_outlook(&view).deletion_ms, chain.time_ms + 4 * DSDN_DAY_MS);
    assert_true(dsdn_rent_outlook(&view).warn);
    assert_int_equal(dsdn_rent_renewal(&view, 60), 56 * 49 * DAY_S);
}

/* What an upload pays must last as long as it was told, for the new file and the old ones. */
static void a_quote_lasts_across_price_changes(void **unused)
{
    struct file old, new;
    (void)unused;
    chain.time_ms -= chain.time_ms % 1000;
    pay(DAY_S);
    store_later(&old, 1);
    schedule("storage_price", 3 * PRICE, 10);
    schedule("storage_price", 7 * PRICE, 20);
    const struct dsdn_rent_view view = view_at(chain.time_ms);
    uint64_t units = dsdn_rent_needed(&view, DSDN_RENT_LEAST, 30 * DAY_S);
    assert_int_equal(units, (2 * 10 * (1 + 3 + 7) - 1) * DAY_S);
    pay(units);
    file_store(&chain, &new, BOB, 2, 1);
    dsdn_sys_head_edit(chain_state(&chain), 0)->origin_time = chain.time_ms;
    dsdn_state_settle(chain_state(&chain));
    assert_int_equal(dsdn_rent_outlook(&view).deletion_ms, chain.time_ms + 30 * DSDN_DAY_MS);
}

static void daily_renewal_keeps_files_without_a_warning(void **unused)
{
    struct file f;
    int payments = 0;
    (void)unused;
    pay(30 * DAY_S);
    store_later(&f, 1);
    for (int day = 0; day < 365; day++) {
        chain_at(&chain, chain.time_ms + DSDN_DAY_MS);
        const struct dsdn_rent_view view = view_at(chain.time_ms);
        assert_false(dsdn_rent_outlook(&view).warn);
        uint64_t units = dsdn_rent_renewal(&view, 60);
        if (units) pay(units);
        payments += units != 0;
        assert_int_equal(dsdn_rent_renewal(&view, 60), 0);
    }
    assert_in_range(payments, 23, 26);
    assert_int_equal(outlook_at(chain.time_ms).lost_cnt, 0);
}

static void a_loss_is_remembered_after_payment(void **unused)
{
    struct file f;
    (void)unused;
    chain_set(&chain, "rent_look_ms", 10000);
    pay(100);
    store_later(&f, 1);
    for (int second = 0; second < 120; second++) chain_at(&chain, chain.time_ms + 1000);
    const struct dsdn_rent_view view = view_at(chain.time_ms);
    assert_int_equal(dsdn_rent_renewal(&view, 60), 0);
    pay(TOKEN);
    assert_int_equal(dsdn_rent_outlook(&view).lost_cnt, 1);
    load();
    call(&f, "notes");
    assert_int_equal(version_of(&f)->state, DSDN_VERSION_EXPIRED);
    expect("notes", DSDN_CURRENT_NONE, NULL);
}

/* ---- arrears ---- */

enum { HOUR_MS = 3600000, GRACE_DAYS = 7 };

/* One file that is paid for `days` and the grace period, on a network that has been upgraded to 3.0.0. */
static void store_with_deposit(struct file *f, uint64_t days)
{
    struct dsdn_state *s = chain_state(&chain);
    uint8_t key[16] = {0};
    chain.time_ms -= chain.time_ms % 1000;
    chain_set(&chain, "rent_grace_ms", GRACE_DAYS * DSDN_DAY_MS);
    pay((days + GRACE_DAYS) * DAY_S);
    store_later(f, 1);
    dsdn_store64_be(key + 8, DSDN_PROTOCOL(3, 0, 0));
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_upgrade], 1, NULL), 0);
    dsdn_sys_upgrade_insert(s, key);
    dsdn_state_settle(s);
    chain_at(&chain, chain.time_ms);
    assert_true(dsdn_rent_deposits(s));
    chain_set(&chain, "clock_step_ms", HOUR_MS);
}

static void pass_hours(uint64_t hours)
{
    for (; hours; hours--) chain_at(&chain, chain.time_ms + HOUR_MS);
}

static void files_end_at_the_announced_time(void **unused)
{
    struct file f;
    (void)unused;
    store_with_deposit(&f, 2);
    struct dsdn_rent_outlook outlook = outlook_at(chain.time_ms);
    assert_int_equal(outlook.arrears_ms, chain.time_ms + 2 * DSDN_DAY_MS);
    assert_int_equal(outlook.deletion_ms, outlook.arrears_ms + GRACE_DAYS * DSDN_DAY_MS);
    assert_int_equal(outlook.debt, 0);
    pass_hours(3 * 24);
    outlook = outlook_at(chain.time_ms);
    assert_int_equal(outlook.debt, DAY_S);
    assert_true(outlook.warn);

    pay(1);
    pass_hours(1);
    assert_int_equal(outlook_at(chain.time_ms).deletion_ms, outlook.deletion_ms);
    chain_at(&chain, chain.time_ms + HOUR_MS + DSDN_DAY_MS); /* an outage of a day */
    uint64_t deletion_ms = outlook_at(chain.time_ms).deletion_ms;
    assert_int_equal(deletion_ms, outlook.deletion_ms + DSDN_DAY_MS);
    pass_hours((deletion_ms - chain.time_ms) / HOUR_MS - 1);
    assert_false(dsdn_chunk_to_go(chain_state(&chain), f.row));
    pass_hours(1);
    assert_true(dsdn_chunk_to_go(chain_state(&chain), f.row));
    assert_int_equal(outlook_at(chain.time_ms).lost_cnt, 1);
}

static void renewal_pays_the_debt_and_the_deposit(void **unused)
{
    struct file f;
    (void)unused;
    store_with_deposit(&f, 1);
    pass_hours(3 * 24);
    const struct dsdn_rent_view view = view_at(chain.time_ms);
    assert_int_equal(dsdn_rent_renewal(&view, 4), (2 + 4) * DAY_S);
    assert_int_equal(dsdn_rent_needed(&view, DSDN_RENT_LEAST, 4 * DAY_S), (2 + 4 + 4 + GRACE_DAYS) * DAY_S);
    pay(dsdn_rent_renewal(&view, 4));
    assert_int_equal(dsdn_rent_outlook(&view).debt, 0);
    assert_int_equal(dsdn_rent_outlook(&view).arrears_ms, chain.time_ms + 4 * DSDN_DAY_MS);
    assert_int_equal(dsdn_rent_renewal(&view, 4), 0);

    schedule("storage_price", 2 * PRICE, 9); /* the last two days of the deposit last for one */
    assert_int_equal(dsdn_rent_outlook(&view).deletion_ms, chain.time_ms + 10 * DSDN_DAY_MS);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {cmocka_unit_test(equivalent_spellings),
                                       TEST(only_newer_manifests_are_needed),
                                       TEST(complete_from_the_first_replica_on),
                                       TEST(every_chunk_counts),
                                       TEST(a_tie_has_no_winner),
                                       TEST(warning_boundaries),
                                       TEST(scheduled_prices_count),
                                       TEST(a_quote_lasts_across_price_changes),
                                       TEST(daily_renewal_keeps_files_without_a_warning),
                                       TEST(a_loss_is_remembered_after_payment),
                                       TEST(files_end_at_the_announced_time),
                                       TEST(renewal_pays_the_debt_and_the_deposit)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
