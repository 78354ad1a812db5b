/* link: --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply
 --wrap=follower_open --wrap=follower_close --wrap=follower_catch_up --wrap=follower_turn
 --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync --wrap=dsdn_follow_store
 --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end
 --wrap=client_get_manifest --wrap=client_probe_nonce --wrap=agent_open_transfers */
/* Which version a name selects, deletes or replaces (docs/reference/files.md). */
#include "tests/support/client_rig.h"

#include "products/storage/client/files/files.h"
#include "products/storage/client/files/get.h"
#include "products/storage/client/files/names.h"
#include "products/storage/client/files/probe.h"

#define COUNT(a) (sizeof(a) / sizeof *(a))

/* Object i begins with the digits abcdef0i, except that object 0 begins with abcdef10. */
static struct {
    const char *versions;
    uint8_t ids[8][32];
    char read[32], deleted[32], ambiguous[32]; /* numbers of objects */
    uint64_t nonce;                            /* that the coordinator knows */
    struct manifest manifest;                  /* except for the name */
} t;

static void note(char *list, const uint8_t object[32])
{
    (void)snprintf(strchr(list, 0), 2, "%c", '0' + (object[3] & 7));
}

INSTEAD(int, client_get_manifest,
        (struct dsdn * a, const uint8_t owner[32], const uint8_t object[32], struct manifest *m, ERROR))
{
    const char name = t.versions[(size_t)2 * (object[3] & 7)];
    (void)a;
    assert_memory_equal(owner, rig_key(BOB), 32);
    note(t.read, object);
    if (name == '?' || name == '!')
        return dsdn_fail(why, name == '?' ? DSDN_E_IO : DSDN_E_INTERRUPTED, "away");
    *m = t.manifest;
    if (name != '/') m->file.name[0] = name;
    return DSDN_OK;
}

INSTEAD(uint64_t, client_probe_nonce, (struct dsdn * a, const uint8_t author[32]))
{
    (void)a;
    return dsdn_equal32(author, rig_key(BOB)) ? t.nonce : 0;
}

INSTEAD(int, agent_open_transfers, (struct dsdn * a, ERROR))
{
    (void)a, (void)why;
    return DSDN_OK;
}

/* BOB's objects, oldest first.  Each has a name ('?': unreadable, '!': reading is cancelled, '/': not a file)
 * and a state: '.' stored, '=' stored at the time of the previous one, 'u' unfinished, 'n' not in the log. */
static void open_with(const char *versions)
{
    if (rig.client) rig_end(NULL);
    memset(&t, 0, sizeof t);
    t.versions = versions;
    rig_begin();
    rent_open(&chain, (struct chain_options){.version = NEWEST_MAJOR});
    chain.unchecked = true;
    gives(OK, rent_pay(&chain, ALICE, BOB, TOKEN));
    for (size_t i = 0; versions[2 * i]; i++) {
        const char state = versions[2 * i + 1], name[] = {versions[2 * i], 0};
        struct file_entry entry = {.has_print = true, .name = name};
        struct file f;
        file_make(&f, BOB, (uint32_t)i);
        memcpy(f.id, (uint8_t[]){0xab, 0xcd, 0xef, i ? (uint8_t)i : 0x10}, 4);
        memcpy(t.ids[i], f.id, 32);
        memcpy(entry.object, f.id, 32);
        chain.time_ms += state != '=';
        if (state != 'n') gives(OK, file_declare(&chain, &f, 1));
        if (state == '.' || state == '=')
            file_place(&chain, &f);
        else if (*name != '?')
            succeeds(client_files_add(rig.home.text, &entry, no_error()));
    }
    rig_become(BOB);
}

/* Returns the object's number, or an error's code less 100. */
#define FAILED(code) (DSDN_E_##code - 100)
static int resolve(const char *text)
{
    uint8_t object[32];
    *t.read = *rig.notices = 0;
    int rc = client_names_resolve(rig.client, rig_key(BOB), text, object, no_error());
    return rc ? rc - 100 : object[3] & 7;
}

static void a_name_selects_its_newest_complete_version(void **unused)
{
    static const struct {
        const char *versions; /* NULL: as before */
        const char *text, *read;
        int result;
        bool warns;
    } cases[] = {
        {"b.a.a./.bucudn", "a", "32", 2, false},
        {NULL, "a", "", 2, false},
        {NULL, "b", "10", 0, true},
        {NULL, "c", "", 5, false},
        {NULL, "d", "", 6, false},
        {NULL, "e", "", FAILED(NOT_FOUND), false},
        {NULL, "/", "", FAILED(NOT_FOUND), false},
        {NULL, "abcdef", "", FAILED(NOT_FOUND), false},
        {NULL, "ABCDEF1", "", 0, false},
        {NULL, "abcdef03", "", 3, false},
        {NULL, NULL, "", FAILED(USAGE), false},
        {"aua.?u", "a", "1", 1, false},
        {NULL, "abcdef0", "", FAILED(USAGE), false},
        {"b.?.a.", "a", "2", 2, false},
        {NULL, "b", "1", FAILED(INCOMPLETE), false},
        {"!.a.a=", "a", "12", FAILED(INCOMPLETE), false},
        {NULL, "b", "0", FAILED(INTERRUPTED), false},
    };
    (void)unused;
    for (size_t i = 0; i < COUNT(cases); i++) {
        if (cases[i].versions) open_with(cases[i].versions);
        assert_int_equal(resolve(cases[i].text), cases[i].result);
        assert_string_equal(t.read, cases[i].read);
        assert_int_equal(*rig.notices != 0, cases[i].warns);
    }
    assert_int_equal(resolve(hex_of(t.ids[1], 64)), 1);
    assert_int_equal(resolve("dsdn://bucket/key"), FAILED(NOT_FOUND));
    assert_has(rig.error.message, "files outside buckets");
}

static void the_names_of_another_owner_are_not_cached(void **unused)
{
    static const uint8_t unknown[32] = {[3] = 7};
    (void)unused;
    open_with("a.");
    for (int i = 0; i < 3; i++) {
        rig_become(i == 1 ? BOB : CAROL);
        assert_int_equal(resolve("a"), 0);
        assert_string_equal(t.read, "0");
    }
    assert_int_equal(resolve(hex_of(unknown, 64)), 7);
    assert_string_equal(t.read, "");
    assert_int_equal(resolve(hex_of(t.ids[0], 63)), 0);
}

static void an_old_log_decides_unless_the_owner_has_written_since(void **unused)
{
    (void)unused;
    open_with("a.");
    for (unsigned i = 0; i < 8; i++) {
        rig.client->outage.reported = i & 1;
        t.nonce = nonce_of(BOB) + (i >> 1 & 1);
        rig.client->follower.fallback.peers_current = i & 4;
        assert_int_equal(resolve("a"), i == 3 ? FAILED(INCOMPLETE) : 0);
        assert_int_equal(resolve(hex_of(t.ids[0], 64)), 0);
    }
}

static void an_unfinished_or_simultaneous_version_is_not_older(void **unused)
{
    struct names n;
    bool newest;
    (void)unused;
    open_with("a.b.b=auc.?udn");
    succeeds(client_names_open(&n, rig.client, rig_key(BOB), no_error()));
    for (size_t i = 0; i < 7; i++) {
        succeeds(client_names_is_newest(&n, (char[]){t.versions[2 * i], 0}, t.ids[i], &newest, no_error()));
        assert_int_equal(newest, i >= 3 && i <= 5);
    }
    client_names_close(&n);
}

/* ---- deleting ---- */

static void on_deleted(void *self, const uint8_t object[32])
{
    (void)self;
    note(t.deleted, object);
}

static void on_ambiguous(void *self, const struct dsdn_entry *entry)
{
    (void)self;
    note(t.ambiguous, entry->object);
}

static void several_versions_are_deleted_only_together_and_oldest_first(void **unused)
{
    static const struct {
        const char *versions, *text; /* a digit stands for that object's ID */
        bool all, dry_run;
        int rc;
        const char *deleted, *ambiguous;
        uint64_t transactions;
    } cases[] = {
        {"a.b.auc.dnen", "a", false, false, DSDN_E_USAGE, "", "02", 0},
        {NULL, "a", true, true, DSDN_OK, "02", "", 0},
        {NULL, "a", true, false, DSDN_OK, "02", "", 2},
        {NULL, "a", true, false, DSDN_E_NOT_FOUND, "", "", 0},
        {NULL, "0", false, false, DSDN_E_NOT_FOUND, "", "", 0},
        {NULL, "1", true, false, DSDN_E_USAGE, "", "", 0},
        {NULL, "abcdef01", true, false, DSDN_E_USAGE, "", "", 0},
        {NULL, "abcdef01", false, true, DSDN_OK, "1", "", 0},
        {NULL, "abcdef01", false, false, DSDN_OK, "1", "", 1},
        {NULL, "3", false, true, DSDN_OK, "3", "", 0},
        {NULL, "c", false, false, DSDN_OK, "3", "", 1},
        {NULL, "d", false, false, DSDN_OK, "4", "", 0},
        {NULL, "d", false, false, DSDN_E_NOT_FOUND, "", "", 0},
        {NULL, "5", false, false, DSDN_OK, "5", "", 0},
        {NULL, "/", true, false, DSDN_E_NOT_FOUND, "", "", 0},
        {NULL, NULL, false, false, DSDN_E_USAGE, "", "", 0},
        {"?.a.!.", "a", true, false, DSDN_E_INTERRUPTED, "", "", 0},
        {NULL, "2", false, false, DSDN_OK, "2", "", 1},
        {NULL, "a", true, false, DSDN_E_INCOMPLETE, "", "", 0},
    };
    (void)unused;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct dsdn_delete_options o = {.struct_size = sizeof o,
                                        .file = cases[i].text,
                                        .all_versions = cases[i].all,
                                        .ambiguous = on_ambiguous,
                                        .deleted = on_deleted};
        if (cases[i].versions) open_with(cases[i].versions);
        if (o.file && *o.file >= '0' && *o.file <= '9') o.file = hex_of(t.ids[*o.file - '0'], 64);
        const uint64_t nonce = nonce_of(BOB);
        *t.deleted = *t.ambiguous = 0;
        assert_int_equal(client_delete_file(rig.client, &o, cases[i].dry_run, no_error()), cases[i].rc);
        assert_string_equal(t.deleted, cases[i].deleted);
        assert_string_equal(t.ambiguous, cases[i].ambiguous);
        assert_int_equal(nonce_of(BOB) - nonce, cases[i].transactions);
    }
}

/* ---- uploading again ---- */

static void a_private_file_is_stored_again_if_anything_differs(void **unused)
{
    const struct {
        const char *content;
        struct dsdn_put_options put;
        uint32_t readers, parity; /* of the stored file */
        bool known;
    } cases[] = {
        {"same", {.name = "a", .copies = 1}, 1, 0, true},
        {"else", {.name = "a", .copies = 1}, 1, 0, false},
        {"same", {.name = "b", .copies = 1}, 1, 0, false},
        {"same", {.name = "a", .copies = 2}, 1, 0, false},
        {"same", {.name = "a", .copies = 1, .type = "text/plain"}, 1, 0, false},
        {"same", {.name = "a", .copies = 1, .cipher = "aes"}, 1, 0, false},
        {"same", {.name = "a", .copies = 1, .is_public = true}, 1, 0, false},
        {"same", {.name = "a", .copies = 1}, 2, 0, false},
        {"same", {.name = "a", .copies = 1}, 1, 1, false},
        {"same", {.name = "a", .copies = 1, .readers = rig_key(CAROL), .reader_cnt = 1}, 2, 0, false},
    };
    (void)unused;
    open_with("a.b.bu");
    rig_turn_renewal_off();
    rig.declines = true;
    for (size_t i = 0; i < COUNT(cases); i++) {
        const struct path path = sub(&rig.home, (char[]){(char)('A' + i), 0});
        struct dsdn_put_options put = cases[i].put;
        uint8_t object[32] = {0};
        t.manifest = (struct manifest){
            .file = {.size = 4, .enc = DSDN_FILE_XCHACHA, .erasure.parity = (uint8_t)cases[i].parity},
            .reader_cnt = cases[i].readers};
        dsdn_sha256("same", 4, t.manifest.file.hash);
        spew_private(path.text, cases[i].content);
        put.struct_size = sizeof put;
        put.path = path.text;
        assert_int_equal(dsdn_put_file(rig.client, &put, object, no_error()),
                         cases[i].known ? DSDN_OK : DSDN_E_INTERRUPTED);
        assert_int_equal(dsdn_equal32(object, t.ids[0]), cases[i].known);
    }
    assert_int_equal(rig.submitted_cnt, 0);
}

static void note_state(void *self, const struct dsdn_entry *entry)
{
    ((enum dsdn_entry_state *)self)[entry->object[3] & 7] = entry->state;
}

static void a_listing_is_unsure_of_what_is_older_than_an_unreadable_version(void **unused)
{
    enum dsdn_entry_state states[5] = {0};
    (void)unused;
    open_with("a.?.a.a.");
    assert_int_equal(dsdn_list_files(rig.client, NULL, note_state, states, no_error()), DSDN_E_INCOMPLETE);
    assert_true(states[0] == DSDN_ENTRY_UNKNOWN && states[2] == DSDN_ENTRY_OLD &&
                states[3] == DSDN_ENTRY_CURRENT);
    open_with("!.a.");
    assert_int_equal(dsdn_list_files(rig.client, NULL, on_ambiguous, NULL, no_error()), DSDN_E_INTERRUPTED);
    assert_string_equal(t.ambiguous, "");
}

static void a_name_as_long_as_an_id_is_still_a_name(void **unused)
{
    char name[65] = "";
    struct dsdn_delete_options o = {.struct_size = sizeof o, .file = name};
    (void)unused;
    memset(name, 'x', 64);
    for (int i = 0; i < 2; i++) {
        open_with(i ? "a.a." : "");
        assert_int_equal(resolve(name), FAILED(NOT_FOUND));
        assert_int_equal(dsdn_delete_file(rig.client, &o, no_error()), DSDN_E_NOT_FOUND);
    }
    o.file = "a";
    fails(USAGE, "nothing was deleted", dsdn_delete_file(rig.client, &o, no_error()));
}

static void keep_entry(void *self, const struct dsdn_entry *entry)
{
    *(struct dsdn_entry *)self = *entry;
}

static void a_listing_has_size_and_time_from_the_manifest_or_the_cache(void **unused)
{
    (void)unused;
    open_with("a.");
    for (int i = 0; i < 2; i++) {
        struct dsdn_entry e = {.size = 0};
        t.manifest.file.size = i ? 0 : 77;
        succeeds(dsdn_list_files(rig.client, NULL, keep_entry, &e, no_error()));
        assert_int_equal(e.size, 77);
        assert_int_equal(e.declared_ms, dsdn_object_at(rig_state(), 0)->declared_ms);
    }
}

static void expired_versions_need_no_confirmation(void **unused)
{
    (void)unused;
    const struct dsdn_delete_options o = {.struct_size = sizeof o, .file = "a", .deleted = on_deleted};
    struct dsdn_entry e;
    open_with("a.a.");
    succeeds(dsdn_list_files(rig.client, NULL, keep_entry, &e, no_error()));
    dsdn_lease_edit(rig_state(), dsdn_lease_find(rig_state(), rig_key(BOB)))->generation++;
    succeeds(client_delete_file(rig.client, &o, true, no_error()));
    assert_string_equal(t.deleted, "01");
}

#define TEST(name) cmocka_unit_test_teardown(name, rig_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_name_selects_its_newest_complete_version),
        TEST(the_names_of_another_owner_are_not_cached),
        TEST(an_old_log_decides_unless_the_owner_has_written_since),
        TEST(an_unfinished_or_simultaneous_version_is_not_older),
        TEST(several_versions_are_deleted_only_together_and_oldest_first),
        TEST(a_private_file_is_stored_again_if_anything_differs),
        TEST(a_listing_is_unsure_of_what_is_older_than_an_unreadable_version),
        TEST(a_name_as_long_as_an_id_is_still_a_name),
        TEST(a_listing_has_size_and_time_from_the_manifest_or_the_cache),
        TEST(expired_versions_need_no_confirmation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
