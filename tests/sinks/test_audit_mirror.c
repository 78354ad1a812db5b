/* When a validator posts entries for its audit log and what they cost, with the real outbox, reducers and gas; and hostile text. */
#include "tests/support/roles_util.h"

#include "roles/gas/queries.h"
#include "sinks/audit/mirror.h"
#include "sinks/audit/records.h"

enum { MINUTE_MS = 60000 };

struct rig {
    struct world *w;
    struct dsdn_outbox *outbox;
    struct dsdn_audit_mirror mirror;
    struct dsdn_audit_progress file;
    uint64_t entries, seals, gas, bytes;
};

static void rig_open(struct rig *r)
{
    *r = (struct rig){.w = world_with((struct world_options){.level = 2, .version = 4, .parameter = {"gas_price_min", 8}}), .file.current = true};
    r->outbox = dsdn_outbox_new(&r->w->validator.key);
    state(r->w)->parameters[DSDN_PARAMETER_validator_epoch_ms] = 60 * MINUTE_MS;
    pass(r->w, 60 * MINUTE_MS - r->w->time_ms % (60 * MINUTE_MS)); /* an epoch begins */
}

static void rig_close(struct rig *r)
{
    dsdn_outbox_free(r->outbox);
    world_free(r->w);
}

static void add_records(struct rig *r, enum dsdn_audit_type type, uint64_t cnt)
{
    r->file.last.type = type;
    r->file.last.batch = r->w->sequence;
    r->file.last.tip.records += cnt;
    dsdn_store64(r->file.last.tip.hash, r->file.last.tip.records);
    if (type != DSDN_AUDIT_DA_SYNC) r->file.notable = r->file.last.tip.records;
}

/* The validator has no balance, so an event is OK only if the allowance covers it. */
static void turn(struct rig *r, uint64_t ms)
{
    struct world *w = r->w;
    struct dsdn_outgoing out;
    struct dsdn_audit_entry entry;
    dsdn_outbox_turn(r->outbox, &(struct dsdn_outbox_view){state(w), w->time_ms, w->time_ms, true});
    dsdn_audit_mirror_offer(&r->mirror, r->outbox, state(w), w->validator.key.public_key, &r->file);
    while (dsdn_outbox_next(r->outbox, &out)) {
        assert_false(out.forced);
        must(dsdn_batch_builder_bundle(w->builder, out.bundle.bytes, out.bundle.len, &error));
        r->bytes += out.bundle.len;
    }
    batch_apply(w, false);
    for (uint32_t i = 0; i < w->prepared.op_cnt; i++) {
        const struct dsdn_op *op = &w->prepared.ops[i];
        assert_int_equal(w->prepared.outcomes[i], DSDN_OUTCOME_OK);
        r->gas += dsdn_fee_terms(dsdn_catalogue.reducers, &w->prepared.bundles[i].bundle, op).weight.gas;
        r->seals += op->event == dsdn_EVENT_worm_segment_sealed;
        if (op->event != dsdn_EVENT_audit_record_posted) continue;
        r->entries++;
        assert_true(dsdn_audit_entry_read(op, &entry));
        assert_true(entry.batch == r->file.last.batch && entry.type == r->file.last.type && entry.first_batch == r->file.last.first_batch);
        assert_memory_equal(&entry.tip, &r->file.last.tip, sizeof entry.tip);
    }
    pass(w, ms);
}

/* The figures of docs/formats/audit-log.md. */
static void test_a_day_of_many_deletes(void **unused)
{
    struct rig r;
    (void)unused;
    rig_open(&r);
    for (int minutes = 0; minutes < 24 * 60; minutes += 20) {
        add_records(&r, DSDN_AUDIT_USER_DELETE, 1000000);
        turn(&r, 20 * MINUTE_MS);
    }
    assert_int_equal(r.entries, 24);
    assert_int_equal(r.seals, 1);
    assert_int_equal(r.gas, 741200);
    assert_int_equal(r.bytes, 24 * 230 + 180);
    rig_close(&r);
}

static void test_entries_do_not_cause_entries(void **unused)
{
    struct rig r;
    (void)unused;
    rig_open(&r);
    add_records(&r, DSDN_AUDIT_SLASH, 1);
    r.file.current = false;
    turn(&r, 1);
    assert_int_equal(r.entries, 0);
    r.file.current = true;
    for (int hour = 0; hour < 5; hour++) {
        turn(&r, 60 * MINUTE_MS);
        add_records(&r, DSDN_AUDIT_DA_SYNC, 1);
    }
    assert_int_equal(r.entries, 1);
    assert_int_equal(r.mirror.mirrored, 1);
    r.file = (struct dsdn_audit_progress){.current = true, .last.first_batch = 9}; /* a new file continues the same chain of entries */
    add_records(&r, DSDN_AUDIT_STAKE, 1);
    turn(&r, 60 * MINUTE_MS);
    assert_int_equal(r.entries, 2);
    r.file.last.first_batch = 3; /* so does one that starts earlier */
    turn(&r, 1);
    assert_int_equal(r.entries, 3);
    rig_close(&r);
}

/* Otherwise each validator of an idle network would cause a batch of its own in each epoch. */
static void test_entries_follow_the_epochs_whenever_the_validator_started(void **unused)
{
    struct rig r;
    (void)unused;
    rig_open(&r);
    pass(r.w, 50 * MINUTE_MS);
    for (uint64_t minute = 50; minute < 180; minute += 10) {
        add_records(&r, DSDN_AUDIT_STAKE, 1);
        turn(&r, 10 * MINUTE_MS);
        assert_int_equal(r.entries, minute / 60 + 1);
    }
    rig_close(&r);
}

static uint64_t entries_in_four_hours(int64_t epoch_minutes, bool is_devnet)
{
    struct rig r;
    rig_open(&r);
    r.mirror.is_devnet = is_devnet;
    state(r.w)->parameters[DSDN_PARAMETER_validator_epoch_ms] = epoch_minutes * MINUTE_MS;
    pass(r.w, 120 * MINUTE_MS - r.w->time_ms % (120 * MINUTE_MS));
    for (int minutes = 0; minutes < 4 * 60; minutes += 20) {
        add_records(&r, DSDN_AUDIT_STAKE, 1);
        turn(&r, 20 * MINUTE_MS);
    }
    rig_close(&r);
    return r.entries;
}

static void test_only_a_devnet_posts_more_than_hourly(void **unused)
{
    (void)unused;
    assert_int_equal(entries_in_four_hours(5, false), 4);
    assert_int_equal(entries_in_four_hours(5, true), 12);
    assert_int_equal(entries_in_four_hours(120, false), 2);
}

static void test_restarts_leave_half_of_the_allowance(void **unused)
{
    struct rig r;
    (void)unused;
    rig_open(&r);
    state(r.w)->parameters[DSDN_PARAMETER_duty_gas] = 5000000;
    add_records(&r, DSDN_AUDIT_SLASH, 1);
    for (int i = 0; i < 100; i++) {
        r.mirror = (struct dsdn_audit_mirror){.entry_cnt = 0};
        turn(&r, 1);
    }
    assert_in_range(r.gas, 2500000, 2530000);
    rig_close(&r);
}

/* The mirror cannot tell an entry that was lost from one that was rolled back. */
static void test_lost_entry_is_posted_again(void **unused)
{
    struct rig r;
    (void)unused;
    rig_open(&r);
    add_records(&r, DSDN_AUDIT_SLASH, 3);
    struct dsdn_outbox *lost = dsdn_outbox_new(&r.w->validator.key);
    dsdn_outbox_turn(lost, &(struct dsdn_outbox_view){state(r.w), r.w->time_ms, r.w->time_ms, true});
    dsdn_audit_mirror_offer(&r.mirror, lost, state(r.w), r.w->validator.key.public_key, &r.file);
    dsdn_outbox_free(lost);
    turn(&r, 1);
    assert_int_equal(r.entries, 1);
    assert_int_equal(r.mirror.mirrored, 0);
    turn(&r, 1);
    assert_int_equal(r.entries, 1);
    assert_int_equal(r.mirror.mirrored, 3);
    rig_close(&r);
}

static int keep_line(void *self, const struct dsdn_audit_line *line, struct dsdn_error *why)
{
    (void)why;
    assert_int_equal(line->type, DSDN_AUDIT_GOVERNANCE);
    snprintf(self, 1024, "%.*s", (int)line->text.len, (const char *)line->text.bytes);
    return DSDN_OK;
}

static void test_users_text_stays_text(void **unused)
{
    struct rig r;
    struct dsdn_audit_records records;
    struct dsdn_outgoing out;
    char line[1024] = "";
    const char name[] = {'"', '}', '\\', (char)0xE2, (char)0x80, (char)0xAE, 'x', 0}; /* with a right-to-left override */
    (void)unused;
    rig_open(&r);
    must(dsdn_audit_records_begin(&records, r.w->engine, &(struct dsdn_audit_tip){.records = 0}, keep_line, line, &error));
    dsdn_outbox_turn(r.outbox, &(struct dsdn_outbox_view){state(r.w), r.w->time_ms, r.w->time_ms, false});
    dsdn_outbox_put(r.outbox, &(struct dsdn_duty){.event = dsdn_EVENT_param_changed}, &(struct dsdn_ev_param_changed){.key = text(name)});
    assert_true(dsdn_outbox_next(r.outbox, &out));
    must(dsdn_batch_builder_bundle(r.w->builder, out.bundle.bytes, out.bundle.len, &error));
    batch_apply(r.w, false);
    must(dsdn_audit_records_batch(&records, &r.w->prepared, &error));
    assert_non_null(strstr(line, "\"key\":\"\\\"}\\\\\\u202ex\","));
    dsdn_audit_records_free(&records);
    rig_close(&r);
}

static void test_only_a_current_file_is_posted_and_a_new_one_counts_anew(void **unused)
{
    struct rig r;
    (void)unused;
    rig_open(&r);
    add_records(&r, DSDN_AUDIT_SLASH, 5);
    for (uint64_t current = 0; current < 2; current++) {
        r.file.current = current;
        turn(&r, 60 * MINUTE_MS);
        assert_true(r.entries == current && !r.mirror.mirrored);
    }
    r.file.last = (struct dsdn_audit_entry){.first_batch = 1};
    add_records(&r, DSDN_AUDIT_STAKE, 1);
    turn(&r, MINUTE_MS);
    assert_true(r.entries == 2 && r.mirror.mirrored == 5);
    rig_close(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_day_of_many_deletes), cmocka_unit_test(test_entries_do_not_cause_entries),
                                       cmocka_unit_test(test_entries_follow_the_epochs_whenever_the_validator_started),
                                       cmocka_unit_test(test_restarts_leave_half_of_the_allowance), cmocka_unit_test(test_users_text_stays_text),
                                       cmocka_unit_test(test_lost_entry_is_posted_again), cmocka_unit_test(test_only_a_devnet_posts_more_than_hourly),
                                       cmocka_unit_test(test_only_a_current_file_is_posted_and_a_new_one_counts_anew)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
