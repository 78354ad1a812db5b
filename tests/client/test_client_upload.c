/* link: --wrap=dsdn_upload_open --wrap=dsdn_upload_step --wrap=dsdn_upload_status
 --wrap=dsdn_upload_restart --wrap=dsdn_upload_refused --wrap=agent_open_transfers
 --wrap=client_get_manifest --wrap=client_rent_begin --wrap=client_census_open --wrap=client_spare_copies
 --wrap=client_quote_placement --wrap=client_quote_check_erasure --wrap=clock_ticks --wrap=clock_time
 --wrap=clock_sleep --wrap=dsdn_engine_apply --wrap=follower_open --wrap=follower_close
 --wrap=follower_catch_up --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status
 --wrap=dsdn_follow_sync --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn
 --wrap=client_outage_report --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll
 --wrap=submission_end */
/* What dsdn_put_file decides around a scripted upload: its journal, payments, versions and progress. */
#include "tests/support/client_rig.h"

#include "products/storage/client/files/files.h"
#include "products/storage/client/files/get.h"
#include "products/storage/client/files/probe.h"
#include "products/storage/client/files/spare.h"
#include "products/storage/client/files/upload.h"
#include "products/storage/client/files/upload_checks.h"
#include "products/storage/files/resume.h"
#include "client/money/rent.h"

#define COUNT(a) (sizeof(a) / sizeof *(a))

static struct {
    const struct dsdn_upload_status *status, *last; /* each step moves on to the next */
    struct manifest manifest;                       /* of every object */
    struct quote_placement placement;
    int manifest_rc;
    bool for_workload;

    struct dsdn_upload_options options;
    struct path journal;
    struct quote quote;
    struct dsdn_progress progress;
    char trace[128], milestones[64]; /* milestones: '!' for one, and '.' for other progress */
    uint8_t object[32];
} up;

#define APPEND(to, text) (void)snprintf(strchr(to, 0), sizeof(to) - strlen(to), "%s", text)

INSTEAD(int, dsdn_upload_open,
        (const struct dsdn_upload_options *o, const struct dsdn_upload_world *world, struct dsdn_upload **u,
         ERROR))
{
    (void)world, (void)why;
    up.options = *o;
    (void)snprintf(up.journal.text, sizeof up.journal.text, "%s", o->journal);
    *u = NULL;
    return DSDN_OK;
}

INSTEAD(int, dsdn_upload_step, (struct dsdn_upload * u, uint64_t now_ms, enum dsdn_upload_next *next, ERROR))
{
    (void)u, (void)now_ms, (void)why;
    up.status += up.status < up.last;
    *next = up.status->phase == DSDN_UPLOAD_STORED ? DSDN_UPLOAD_DONE : DSDN_UPLOAD_WAIT;
    return DSDN_OK;
}

INSTEAD(void, dsdn_upload_status, (const struct dsdn_upload *u, struct dsdn_upload_status *status))
{
    (void)u;
    *status = *up.status;
}

INSTEAD(void, dsdn_upload_restart, (struct dsdn_upload * u))
{
    (void)u;
    APPEND(up.trace, "restart ");
}

INSTEAD(void, dsdn_upload_refused, (struct dsdn_upload * u, const struct dsdn_error *why))
{
    (void)u;
    APPEND(up.trace, why->message);
}

INSTEAD(int, agent_open_transfers, (struct dsdn * a, ERROR))
{
    (void)a, (void)why;
    return DSDN_OK;
}

INSTEAD(int, client_get_manifest,
        (struct dsdn * a, const uint8_t owner[32], const uint8_t object[32], struct manifest *m, ERROR))
{
    (void)a, (void)owner, (void)object, (void)why;
    *m = up.manifest;
    return up.manifest_rc;
}

INSTEAD(int, client_rent_begin,
        (struct dsdn * a, const struct quote *q, bool confirm, struct rent_payment *payment, ERROR))
{
    (void)a, (void)payment, (void)why;
    up.quote = *q;
    APPEND(up.trace, confirm ? "pay " : "pay-unasked ");
    return rig.declines ? DSDN_E_INTERRUPTED : DSDN_OK;
}

INSTEAD(int, client_census_open, (struct dsdn * a, struct kept_census *kept, bool resumes, ERROR))
{
    (void)a, (void)kept, (void)why;
    APPEND(up.trace, resumes ? "old-census " : "census ");
    return DSDN_OK;
}

INSTEAD(int, client_spare_copies,
        (struct dsdn * a, const uint8_t object[32], struct dsdn_upload *u, const struct kept_census *kept,
         bool known, ERROR))
{
    (void)a, (void)object, (void)u, (void)kept, (void)why;
    APPEND(up.trace, known ? "known" : "new");
    return DSDN_OK;
}

INSTEAD(int, client_quote_placement,
        (const struct dsdn *a, const struct dsdn_put_options *o, struct quote_placement *p, ERROR))
{
    (void)a, (void)o, (void)why;
    *p = up.placement;
    return DSDN_OK;
}

INSTEAD(int, client_quote_check_erasure, (const struct dsdn *a, const struct dsdn_put_options *o, ERROR))
{
    (void)a, (void)o, (void)why;
    return DSDN_OK;
}

static void on_progress(void *self, const struct dsdn_progress *p)
{
    (void)self;
    up.progress = *p;
    APPEND(up.milestones, p->milestone ? "!" : ".");
}

static int set_up(void **unused)
{
    (void)unused;
    rig_begin();
    rent_open(&chain, (struct chain_options){.version = NEWEST_MAJOR, .parameters = {{"storage_price", 0}}});
    chain.unchecked = true;
    rig.options.progress = on_progress;
    rig.options.timeout_s = 2;
    rig_become(BOB);
    memset(&up, 0, sizeof up);
    up.placement = (struct quote_placement){.copies = 3, .operators = 3};
    up.manifest = (struct manifest){{.size = 10, .enc = DSDN_FILE_XCHACHA, .name = "a", .hash = {7}}, 1};
    return 0;
}

static int read_nothing(void *self, uint64_t offset, void *bytes, size_t len)
{
    (void)self, (void)offset, (void)bytes, (void)len;
    return DSDN_E_IO;
}

/* A public file is searched for secrets first. */
static int read_letters(void *self, uint64_t offset, void *bytes, size_t len)
{
    (void)self, (void)offset;
    memset(bytes, 'a', len);
    return DSDN_OK;
}

/* By default the file "a" of 10 bytes, with one copy. */
static int put(struct dsdn_put_options o, const struct dsdn_upload_status *script, size_t cnt)
{
    o.struct_size = sizeof o;
    if (!o.path) o.read = o.is_public ? read_letters : read_nothing;
    if (!o.name && !o.path) o.name = "a";
    if (!o.copies) o.copies = 1;
    if (!o.size) o.size = 10;
    up.status = script;
    up.last = script + cnt - 1;
    *up.trace = *up.milestones = *rig.notices = 0;
    if (!up.for_workload) return dsdn_put_file(rig.client, &o, up.object, no_error());
    return client_upload_for_workload(rig.client, &(struct upload_file){&o, up.object, NULL}, 1, no_error());
}

#define OPTIONS(...) ((struct dsdn_put_options){__VA_ARGS__})
#define PRIVATE      OPTIONS(.is_public = false)
#define PUBLIC       OPTIONS(.is_public = true)
#define SCRIPT(...)  ((const struct dsdn_upload_status[]){__VA_ARGS__})
#define PUT(o, ...)  put(o, SCRIPT(__VA_ARGS__), COUNT(SCRIPT(__VA_ARGS__)))
/* The fields of a status.  An object is named by its first byte. */
#define AT(when, id) .phase = DSDN_UPLOAD_##when, .object = {id}, .size = 10, .chunks = 2, .hash = {7}

static int put_as(struct dsdn_put_options o, uint8_t id)
{
    return PUT(o, {AT(READING, 0)}, {AT(SENDING, id)}, {AT(STORED, id)});
}

static struct file declare(uint8_t id, uint8_t copies, bool complete)
{
    struct file f;
    file_make(&f, BOB, id);
    memcpy(f.id, (uint8_t[32]){id}, 32);
    rig_pass(SECOND_MS);
    chain.nonces[BOB] = nonce_of(BOB);
    gives(OK, file_declare(&chain, &f, copies));
    if (complete) assert_int_equal(file_place(&chain, &f), copies);
    return f;
}

static bool take_entry(void *self, const struct file_entry *e)
{
    struct file_entry *wanted = self;
    if (dsdn_equal32(e->object, wanted->object)) *wanted = *e;
    return true;
}

/* Its size is 0 if there is none. */
static struct file_entry cached(uint8_t id)
{
    struct file_entry e = {.object = {id}};
    succeeds(client_files_each(rig.home.text, take_entry, &e, no_error()));
    return e;
}

static const uint8_t readers[4 * 32] = {[0] = 1, [32] = 2, [64] = 1, [96] = 3};

static void each_option_gives_another_journal_and_print(void **unused)
{
    enum { WITH_PRINT = 11 }; /* the others differ only in their journal */
    static const struct dsdn_put_options cases[] = {{.name = "a"},
                                                    {.name = "a"} /* by CAROL */,
                                                    {.name = "b"},
                                                    {.is_public = true},
                                                    {.copies = 2},
                                                    {.cipher = "aes"},
                                                    {.erasure_data = 2, .erasure_parity = 1},
                                                    {.erasure_data = 2, .erasure_parity = 2},
                                                    {.readers = readers, .reader_cnt = 1},
                                                    {.readers = readers, .reader_cnt = 2},
                                                    {.readers = readers + 64, .reader_cnt = 2},
                                                    {.type = "x"},
                                                    {.type = "y"},
                                                    {.name = "ax"},
                                                    {.name = "a"} /* on another network */};
    static struct path journals[COUNT(cases)];
    struct file_entry entries[COUNT(cases)];
    (void)unused;
    for (size_t i = 0; i < COUNT(cases); i++) {
        const struct dsdn_put_options *o = &cases[i];
        if (i == 1 || i == 2) rig_become(i == 1 ? CAROL : BOB);
        if (i == COUNT(cases) - 1) rig.client->follower.genesis.hash[31]++;
        succeeds(put_as(*o, 9));
        assert_true(up.options.readers == o->readers && up.options.reader_cnt == o->reader_cnt &&
                    up.options.type == o->type);
        assert_true(up.options.erasure.parity == o->erasure_parity && !up.options.read_first);
        assert_int_equal(up.options.enc == DSDN_FILE_AES, o->cipher != NULL);
        journals[i] = up.journal;
        entries[i] = cached(9);
        for (size_t k = 0; k < i; k++) {
            assert_string_not_equal(journals[i].text, journals[k].text);
            if (i < WITH_PRINT) assert_false(dsdn_equal32(entries[i].print, entries[k].print));
        }
    }
}

/* The journal and the census that an earlier release named by the path alone, here "" for a callback. */
#define OLD_NAME "e3b0c44298fc1c149afbf4c8996fb924"

/* Of the upload that was opened last. */
static void write_old_journal(const char *name, uint32_t reader_cnt)
{
    const uint8_t key[32] = {1};
    uint8_t locks[2][32];
    struct dsdn_resume r = {.file.enc = up.options.enc, .rf = up.options.rf};
    (void)snprintf(r.file.name, sizeof r.file.name, "%s", name);
    memcpy(r.genesis, up.options.genesis, 32);
    memcpy(r.owner, up.options.key->public_key, 32);
    for (int i = 0; i < 2; i++) memcpy(locks[i], r.owner, 32);
    r.head_len = dsdn_file_head(r.file.enc, key, r.object, locks[0], 1 + reader_cnt, r.head);
    assert_int_equal(dsdn_resume_room(&r, 1, NULL), 0);
    assert_int_equal(dsdn_resume_write(&dsdn_io_system, sub(&rig.home, "upload-" OLD_NAME).text, &r, NULL), 0);
    dsdn_resume_free(&r);
}

static void a_journal_of_an_earlier_release_gets_the_name_of_its_options(void **unused)
{
    const struct path old = sub(&rig.home, "upload-" OLD_NAME), old_census = sub(&rig.home, "census-" OLD_NAME);
    const struct dsdn_put_options kinds[] = {OPTIONS(.name = "a"), OPTIONS(.name = "a", .cipher = "aes"),
                                              OPTIONS(.name = "a", .is_public = true, .copies = 2)};
    (void)unused;
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        succeeds(put_as(kinds[i], 9));
        const struct path own = up.journal;
        struct path census = own;
        memcpy(strrchr(census.text, '/') + 1, "census", strlen("census"));
        write_old_journal("a", 0);
        spew_private(i ? old_census.text : census.text, ""); /* the first has been killed between the two files */
        succeeds(put_as(OPTIONS(.name = "other"), 9));
        assert_true(access(old.text, F_OK) && access(old_census.text, F_OK) && !access(own.text, F_OK) && !access(census.text, F_OK));
    }
    succeeds(put_as(kinds[0], 9));
    write_old_journal("a", 0); /* a newer one has that name */
    succeeds(put_as(kinds[0], 9));
    assert_int_equal(access(old.text, F_OK), 0);
    write_old_journal("shared", 1); /* it does not say with whom */
    succeeds(put_as(OPTIONS(.name = "shared"), 9));
    assert_true(!access(old.text, F_OK) && access(up.journal.text, F_OK));
    spew_private(old.text, "");
    fails(FORMAT, "not an upload journal", put_as(kinds[0], 9));
}

static void a_bad_name_is_refused(void **unused)
{
    const struct path file = sub(&rig.home, "a\nb");
    (void)unused;
    spew_private(file.text, "");
    fails(USAGE, "choose another --name", put_as(OPTIONS(.name = "a\nb"), 9));
    fails(USAGE, "another name with --name", put_as(OPTIONS(.path = file.text), 9));
}

static void a_private_file_is_stored_again_if_anything_differs(void **unused)
{
    static const struct dsdn_put_options others[] = {
        {.size = 9},   {.size = 11},      {.copies = 2},
        {.type = "x"}, {.cipher = "aes"}, {.readers = readers, .reader_cnt = 1}};
    (void)unused;
    declare(1, 1, true);
    for (size_t i = 0; i < COUNT(others); i++) {
        succeeds(put_as(others[i], 9));
        assert_string_equal(up.trace, "census pay new");
    }
    succeeds(PUT(PRIVATE, {AT(READING, 0)}, {AT(STORED, 9), .resumed = true}));
    assert_string_equal(up.trace, "old-census pay new");
    spew_private(up.journal.text, "");
    succeeds(put_as(PRIVATE, 8));
    assert_string_equal(up.trace, "old-census known");
    assert_true(up.object[0] == 1 && up.options.read_first && !cached(8).size &&
                access(up.journal.text, F_OK) != 0);
    up.placement.copies = 0;
    succeeds(put_as(OPTIONS(.days = 90), 8));
    assert_string_equal(up.trace, "old-census pay known");
    assert_string_equal(rig.notices, "this file is already stored\n");
    assert_true(up.quote.days == 90 && !up.quote.fee);

    up.manifest_rc = DSDN_E_INTERRUPTED;
    fails(INTERRUPTED, "", put_as(PRIVATE, 9));
    up.manifest_rc = DSDN_E_IO;
    succeeds(put_as(PRIVATE, 9));
    assert_int_equal(up.object[0], 9);
    up.manifest_rc = DSDN_OK;
    up.manifest.file.erasure = (struct dsdn_file_erasure){3, 2};
    for (size_t i = 0; i < 9; i++) {
        succeeds(put_as(OPTIONS(.erasure_data = 2 + i / 3, .erasure_parity = 1 + i % 3), 9));
        assert_int_equal(up.object[0], i == 4 ? 1 : 9);
    }
}

static void only_the_cache_knows_who_the_readers_are(void **unused)
{
    const struct dsdn_put_options shared = {.readers = readers, .reader_cnt = 1, .copies = 2};
    (void)unused;
    succeeds(put_as(shared, 1));
    declare(1, 2, true);
    up.manifest.reader_cnt = 2;
    succeeds(put_as(shared, 9));
    assert_int_equal(up.object[0], 1);
    succeeds(put_as(OPTIONS(.readers = readers + 32, .reader_cnt = 1, .copies = 2), 9));
    assert_int_equal(up.object[0], 9);
    up.manifest.reader_cnt = 1;
    succeeds(put_as(PRIVATE, 9));
    assert_int_equal(up.object[0], 9);
}

static void a_public_file_is_known_by_its_object_and_copies(void **unused)
{
    (void)unused;
    declare(1, 2, true);
    rig_turn_renewal_off();
    for (uint32_t i = 0; i < 3; i++) {
        succeeds(put_as(OPTIONS(.is_public = true, .copies = 1 + (i + 1) % 3), 1));
        assert_string_equal(up.trace, i ? "old-census pay new" : "census pay known");
        assert_true(cached(1).stored && cached(1).has_print && up.object[0] == 1);
    }
    declare(2, 1, true);
    up.for_workload = true;
    succeeds(put_as(OPTIONS(.is_public = true, .copies = 2), 1));
    assert_true(!*up.trace && !*rig.notices && up.object[0] == 1);
}

static void a_superseded_version_is_declared_again(void **unused)
{
    (void)unused;
    const struct file first = declare(1, 1, true);
    declare(2, 1, true);
    up.manifest.file.hash[0]++;
    succeeds(PUT(PRIVATE, {AT(READING, 1), .resumed = true}, {AT(STORED, 9)}));
    assert_string_equal(up.trace, "old-census restart pay new");
    rig.declines = true;
    fails(INTERRUPTED, "", put_as(PUBLIC, 1));
    assert_int_equal(rig.submitted_cnt, 0);
    rig.declines = false;
    for (int i = 0; i < 2; i++) {
        succeeds(put_as(PUBLIC, 1));
        assert_string_equal(up.trace, "old-census pay new");
        assert_int_equal(strstr(rig.notices, "a newer version has this name") != NULL, !i);
        assert_true(up.quote.fee && rig.submitted_cnt == 1 &&
                    client_quote_object(rig.client, first.id) == DSDN_NO_ROW);
    }
}

static void a_resumed_upload_that_restarts_pays_for_its_new_object(void **unused)
{
    (void)unused;
    declare(1, 1, false);
    fails(INCOMPLETE, "again to resume",
          PUT(PRIVATE, {AT(READING, 1), .resumed = true}, {AT(READING, 1)}, {AT(SENDING, 1)}));
    assert_string_equal(up.trace, "old-census pay ");
    const struct file_entry e = cached(1);
    assert_true(!up.quote.fee && e.size == 10 && !e.stored && !dsdn_zero32(e.print));
    succeeds(PUT(PRIVATE, {AT(READING, 1)}, {AT(READING, 1)}, {AT(SENDING, 9)}, {AT(STORED, 9)}));
    assert_string_equal(up.trace, "census pay pay new");
    assert_true(up.quote.fee && !cached(1).size && cached(9).stored);
}

static void too_few_nodes_or_operators_cause_a_warning(void **unused)
{
    static const struct {
        struct dsdn_put_options put;
        uint32_t nodes;
        const char *warning;
    } cases[] = {{{.copies = 3}, 3, ""},
                 {{.copies = 3}, 2, "only 2 nodes can take a copy now, but this upload pays for 3 copies"},
                 {{.copies = 3}, 0, "no node can take"},
                 {{.erasure_data = 2, .erasure_parity = 1}, 3, ""},
                 {{.erasure_data = 2, .erasure_parity = 2}, 4, "4 pieces, but only 3 operators"}};
    (void)unused;
    for (size_t i = 0; i < COUNT(cases); i++) {
        up.placement.copies = cases[i].nodes;
        succeeds(put_as(cases[i].put, 9));
        assert_has(rig.notices, cases[i].warning);
        assert_int_equal(!*rig.notices, !*cases[i].warning);
    }
}

static void a_file_that_was_rewritten_meanwhile_is_no_success(void **unused)
{
    FILE *file = tmpfile();
    struct stat before;
    (void)unused;
    assert_true(file && write(fileno(file), "one", 3) == 3 && fstat(fileno(file), &before) == 0);
    succeeds(client_upload_check_unchanged(rig.client, "f", fileno(file), &before, no_error()));
    before.st_mtim.tv_sec--;
    fails(INCOMPLETE, "outdated or mixed",
          client_upload_check_unchanged(rig.client, "f", fileno(file), &before, no_error()));
    before.st_size--;
    succeeds(client_upload_check_unchanged(rig.client, "f", fileno(file), &before, no_error()));
    assert_has(rig.notices, "its first 2 bytes are stored");
    assert_int_equal(fclose(file), 0);
}

static void any_change_is_progress(void **unused)
{
    static const struct dsdn_upload_status changes[] = {{.read = 1},    {.sent = 1},   {.declared = 1},
                                                        {.stored = 1},  {.live = 1},   {.changed = 1},
                                                        {.away = true}, {.full = true}},
                                           start;
    (void)unused;
    for (size_t i = 0; i < COUNT(changes); i++) {
        const uint64_t begun = rig.ticks;
        fails(INCOMPLETE, "", PUT(PRIVATE, start, changes[i], start));
        assert_int_equal(strlen(up.milestones), 2);
        assert_int_equal(rig.ticks - begun, 100 + 2100);
    }
}

static void the_files_of_a_workload_have_milestones_only_while_they_are_held_up(void **unused)
{
    static const struct dsdn_upload_status script[] = {
        {AT(READING, 0)},
        {AT(SENDING, 9)},
        {AT(SENDING, 9), .sent = 1},
        {AT(SENDING, 9), .away = true},
        {AT(SENDING, 9), .full = true},
        {AT(SENDING, 9), .silent = true, .declared = 2, .live = 1},
        {AT(WAITING, 9), .silent = true, .declared = 1, .live = 1},
        {AT(WAITING, 9), .silent = true, .declared = 2},
        {AT(WAITING, 9), .declared = 2, .rf = 3, .planned = 3, .live = 1},
        {AT(WAITING, 9), .declared = 2, .rf = 3, .planned = 3, .live = 2},
        {AT(WAITING, 9), .declared = 2, .rf = 3, .planned = 2, .live = 1},
        {AT(WAITING, 9), .declared = 2, .rf = 3, .planned = 2, .live = 2},
        {AT(WAITING, 9), .silent = true, .declared = 2, .live = 1, .sent = 1}, /* enough for a workload */
        {AT(STORED, 9), .sent = 2}};
    (void)unused;
    succeeds(put(PUBLIC, script, COUNT(script)));
    assert_string_equal(up.milestones, "!.!!!!!!.!!!!");
    assert_true(up.progress.last && up.progress.done == 10 && up.progress.total == 10);
    up.for_workload = true;
    succeeds(put(PUBLIC, script, COUNT(script)));
    assert_string_equal(up.milestones, "..!!!!!..!!."); /* no third node is to come */
    succeeds(put(PUBLIC, script + COUNT(script) - 2, 2));
    assert_string_equal(up.trace, "pay-unasked ");
    assert_true(!up.progress.last && up.progress.done == 5 && !cached(9).stored);
}

static void the_coordinator_refuses(void)
{
    dsdn_fail(&rig.client->refused, DSDN_E_AUTHORITY, "refused ");
}

static void a_refusal_reaches_the_upload(void **unused)
{
    (void)unused;
    rig.on_turn = the_coordinator_refuses;
    succeeds(put_as(PRIVATE, 9));
    assert_has(up.trace, "refused");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, rig_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_option_gives_another_journal_and_print),
        TEST(a_journal_of_an_earlier_release_gets_the_name_of_its_options),
        TEST(a_bad_name_is_refused),
        TEST(a_private_file_is_stored_again_if_anything_differs),
        TEST(only_the_cache_knows_who_the_readers_are),
        TEST(a_public_file_is_known_by_its_object_and_copies),
        TEST(a_superseded_version_is_declared_again),
        TEST(a_resumed_upload_that_restarts_pays_for_its_new_object),
        TEST(too_few_nodes_or_operators_cause_a_warning),
        TEST(a_file_that_was_rewritten_meanwhile_is_no_success),
        TEST(any_change_is_progress),
        TEST(the_files_of_a_workload_have_milestones_only_while_they_are_held_up),
        TEST(a_refusal_reaches_the_upload),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
