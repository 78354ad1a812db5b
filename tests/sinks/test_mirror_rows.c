/* link: dsdn_mirror dsdn_views --wrap=dsdn_postgres_run --wrap=dsdn_postgres_ask --wrap=dsdn_postgres_put
 * --wrap=dsdn_postgres_copied */
/* The rows of batches, events and references, in PostgreSQL's binary COPY format. */
#include "tests/support/view_files.h"

#include "sinks/mirror/private.h"
#include "tests/support/fail_call.h"

static struct dsdn_mirror *mirror;

/* The statements go to rig.json. */
INSTEAD(int, dsdn_postgres_run, (struct dsdn_postgres * p, const char *statements, ERROR))
{
    (void)p, (void)why;
    dsdn_text_format(&rig.json, "%s;", statements);
    return DSDN_OK;
}

INSTEAD(int, dsdn_postgres_ask,
        (struct dsdn_postgres * p, const char *query, char *out, size_t cap, bool *found, ERROR))
{
    memset(out, 0, cap);
    *found = false;
    return __wrap_dsdn_postgres_run(p, query, why);
}

INSTEAD(int, dsdn_postgres_put, (struct dsdn_postgres * p, const void *bytes, size_t len, ERROR))
{
    (void)bytes, (void)len;
    return __wrap_dsdn_postgres_run(p, "rows", why);
}

INSTEAD(int, dsdn_postgres_copied, (struct dsdn_postgres * p, ERROR))
{
    return __wrap_dsdn_postgres_run(p, "copied", why);
}

static int begin(void **state)
{
    static const uint8_t genesis[32];
    rig_begin(state);
    return dsdn_mirror_new(
        &(struct dsdn_mirror_options){
            .catalogue = &dsdn_catalogue, .to = "", .schema = "s", .genesis = genesis, .events = true},
        &mirror, NULL);
}

static int end(void **state)
{
    dsdn_mirror_free(mirror);
    return rig_end(state);
}

/* Shows fields from `at` on, each after a space: as text if it is a name, and otherwise in hex. */
static const char *fields(const struct dsdn_text *t, size_t *at, uint32_t cnt)
{
    FILE *out = report()->out;
    while (cnt--) {
        const uint8_t *p = (const uint8_t *)t->bytes + *at + 4;
        uint32_t len = __builtin_bswap32(dsdn_load32(p - 4));
        (void)fputs(len == UINT32_MAX ? " null" : " ", out);
        if (len == UINT32_MAX) len = 0;
        for (uint32_t i = 0; i < len; i++) (void)fprintf(out, len < 32 && isalpha(*p) ? "%c" : "%02x", p[i]);
        *at += 4 + len;
    }
    return printed();
}

static const char *row(const struct dsdn_text *t, size_t *at)
{
    *at += 2;
    return fields(t, at, (uint8_t)t->bytes[*at - 1]);
}

#define NUMERIC(digit) " 0001000000000000000" #digit

static void a_batch_and_its_events_have_a_row_each(void **state)
{
    (void)state;
    struct dsdn_prepared_bundle bundles[] = {
        {.bundle.kind = DSDN_BUNDLE_AUTHORITY, .op_cnt = 1},
        {.bundle = {.kind = DSDN_BUNDLE_POOL, .author = KEY_OF('A'), .nonce = 6},
         .first_op = 1,
         .op_cnt = 2}};
    struct dsdn_op ops[] = {{.event = dsdn_EVENT_workload_assigned},
                            {.event = dsdn_EVENT_transfer},
                            {.event = dsdn_EVENT_claim_submitted}};
    dsdn_outcome outcomes[] = {0, 0, NO(RECEIPT_UNKNOWN)};
    const struct dsdn_prepared p = {
        .batch = {.header = {.sequence = 7, .time_ms = 8, .origin.height = 9, .publisher = ID('P')},
                  .hash = ID('H'),
                  .len = 5},
        .bundles = bundles,
        .bundle_cnt = 2,
        .ops = ops,
        .op_cnt = 3,
        .outcomes = outcomes};
    size_t at = 0;
    dsdn_mirror_begin(mirror, 7, 0, true);
    succeeds(dsdn_mirror_batch(mirror, NULL, &p, NULL));
    text_is(row(&mirror->batches, &at),
            " 0000000000000007 #H" NUMERIC(8) NUMERIC(9) " #P 00000002 00000003 00000001 00000005");
    at = 0;
    text_is(row(&mirror->events, &at),
            " 0000000000000007 00000000 00000000 WorkloadAssigned null null OK null");
    text_is(row(&mirror->events, &at),
            " 0000000000000007 00000001 00000000 Transfer #A" NUMERIC(6) " OK null");
    text_has(row(&mirror->events, &at),
             " 00000001 00000001 ClaimSubmitted #A" NUMERIC(6) " PRECONDITION RECEIPT_UNKNOWN");
    mirror->options.events = false;
    succeeds(dsdn_mirror_batch(mirror, NULL, &p, NULL));
    assert_true(mirror->events.len == at && mirror->counts.events == 6 && mirror->counts.batches == 2);
}

static const char *column(uint32_t table, uint32_t number, const char *name)
{
    size_t at = 0;
    dsdn_text_clear(&mirror->rows);
    dsdn_mirror_put_row(&mirror->rows, &mirror->tables, rig.s, table, number);
    for (const struct dsdn_mirror_column *c = mirror->tables.list[table].columns;
         strcmp(c->of->name, name) != 0; c++)
        fields(&mirror->rows, &at, 1);
    return fields(&mirror->rows, &at, 1);
}

static void a_reference_is_the_key_of_its_row(void **state)
{
    (void)state;
    rig_node('L', 'O');
    rig_node('K', 'O');
    rig_file('F', 2, 1);
    rig_chunk('C', 'F', 0);
    rig_replica('C', 'K', DSDN_REPLICA_LIVE);
    rig_replica('C', 'L', DSDN_REPLICA_ASSIGNED)->heal_from = 1;
    text_is(column(dsdn_TABLE_node, 0, "zone"), " zone");
    text_is(column(dsdn_TABLE_chunk, 0, "object"), " #F");
    text_is(column(dsdn_TABLE_replica, 0, "heal_from"), " null");
    text_is(column(dsdn_TABLE_replica, 1, "heal_from"), " #K");
    /* one dimension, no nulls, bytea, two elements from index 1 */
    text_is(column(dsdn_TABLE_chunk, 0, "holders"),
            " 000000010000000000000011000000020000000100000020#K00000020#L");
}

static void one_commit_erases_and_merges_rows_of_a_table(void **state)
{
    (void)state;
    for (uint8_t live = 'A'; live <= 'B'; live++) {
        const struct mirror_change changes[] = {{.table = dsdn_TABLE_model, .key = ID('B')},
                                                {.table = dsdn_TABLE_node},
                                                {.table = dsdn_TABLE_model, .key = ID('A')},
                                                {.table = dsdn_TABLE_model, .key = ID('B')}};
        PUT(model, .model = ID(live));
        free(mirror->changes);
        mirror->changes = memcpy(malloc(sizeof changes), changes, sizeof changes);
        mirror->change_cnt = 4;
        mirror->counts.rows = 0;
        rig_forget();
        succeeds(mirror_write(mirror, rig.s, NULL));
        assert_int_equal(mirror->counts.rows, 3);
        text_has(rig.json.bytes, "DELETE FROM \"s\".\"model\"");
        text_has(rig.json.bytes, "INSERT INTO \"s\".\"model\"");
        ERASE(model, live);
    }
    PUT(model, .model = ID('A'));
    PUT(model, .model = ID('B'));
    ERASE(model, 'A');
    uint64_t rows = mirror->counts.rows;
    for (uint32_t i = 0; i < rig.s->table_cnt; i++) rows += rig.s->tables[i].live_cnt;
    dsdn_mirror_begin(mirror, 0, 0, true);
    succeeds(mirror_write(mirror, rig.s, NULL));
    assert_int_equal(mirror->counts.rows, rows);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_batch_and_its_events_have_a_row_each, begin, end),
        cmocka_unit_test_setup_teardown(a_reference_is_the_key_of_its_row, begin, end),
        cmocka_unit_test_setup_teardown(one_commit_erases_and_merges_rows_of_a_table, begin, end)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
