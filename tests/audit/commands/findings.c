/* The search for further faults (`--max-errors`) in a source that cannot deliver every batch. */
#include "tests/audit/commands/rig.h"

#include "products/audit/check/run.h"

struct fault {
    int code;
    uint64_t offset;
    const char *file;
    bool seeking; /* else while reading */
};

/* A source with faults at batches 2 and 3. */
struct faulty {
    struct dsdn_source source, *real;
    const struct fault *faults;
    uint64_t next;
};

static int fault_now(const struct faulty *s, bool seeking, struct dsdn_error *error)
{
    if (s->next != 2 && s->next != 3) return DSDN_OK;
    const struct fault *f = &s->faults[s->next - 2];
    return f->code && f->seeking == seeking ? dsdn_fail_at(error, f->code, f->file, f->offset, "fault")
                                            : DSDN_OK;
}

static int faulty_next(struct dsdn_source *source, struct dsdn_buffer *buffer, struct dsdn_record *record,
                       struct dsdn_error *error)
{
    struct faulty *s = (struct faulty *)source;
    int rc = fault_now(s, false, error);
    s->next += !rc;
    return rc ? rc : dsdn_source_next(s->real, buffer, record, error);
}

static int faulty_seek(struct dsdn_source *source, uint64_t sequence, struct dsdn_error *error)
{
    struct faulty *s = (struct faulty *)source;
    s->next = sequence;
    int rc = fault_now(s, true, error);
    return rc ? rc : dsdn_source_seek(s->real, sequence, error);
}

static void one_damaged_place_is_one_finding(void **state)
{
#define READING(code, offset, file)                                                                          \
    {                                                                                                        \
        DSDN_E_##code, offset, file, false                                                                   \
    }
#define SEEKING(code)                                                                                        \
    {                                                                                                        \
        DSDN_E_##code, 9, "a", true                                                                          \
    }
    static const struct dsdn_source_ops ops = {faulty_next, faulty_seek, NULL};
    static const struct {
        struct fault second;
        const char *found; /* batch numbers */
        bool stream, stop, nowhere;
        int rc;
    } rows[] = {
        {READING(CHECKSUM, 5, "a"), .found = "28"},
        {READING(CHECKSUM, 4, "a"), .found = "238"},
        {READING(CHECKSUM, 6, "a"), .found = "238"},
        {READING(CHECKSUM, 5, "b"), .found = "238"},
        {READING(MALFORMED, 5, "a"), .found = "238"},
        {READING(CHECKSUM, DSDN_NO_OFFSET, "a"), .found = "238", .nowhere = true},
        {READING(AGAIN, 5, "a"), .found = "2"},
        {READING(IO, 5, "a"), .found = "2", .rc = DSDN_E_IO},
        {READING(NO_MEMORY, 5, "a"), .found = "2", .rc = DSDN_E_NO_MEMORY},
        {SEEKING(CHECKSUM), .found = "238"},
        {SEEKING(CHECKSUM), .found = "2", .stream = true},
        {SEEKING(NOT_FOUND), .found = "2"},
        {.found = "28", .stream = true},
        {.found = "", .stop = true},
    };
    static struct run r;
    const struct audit_options o = OPTIONS(.max_errors = 9, .stop = &stopped, .err = stderr);
    (void)state;
    make_log("forged", (struct flaws){.signature = 1 << 8});
    for (size_t i = 0; i < COUNT(rows); i++) {
        const struct fault faults[] = {READING(CHECKSUM, rows[i].nowhere ? DSDN_NO_OFFSET : 5, "a"),
                                       rows[i].second};
        struct dsdn_error error = DSDN_ERROR_INIT;
        struct input input;
        char found[10] = "";
        assert_int_equal(input_open_copy(&input, "forged", &o, &error), DSDN_OK);
        struct faulty s = {
            {.ops = &ops, .first = 1, .count = rows[i].stream ? UINT64_MAX : 8}, input.source, faults, 0};
        r = (struct run){.options = &o,
                         .input = input,
                         .end = UINT64_MAX,
                         .plan.checks = DSDN_CHECK_SIGNATURES,
                         .events_fd = -1};
        r.input.source = &s.source;
        if (rows[i].stream) r.input.kind = INPUT_STREAM;
        stopped = rows[i].stop;
        assert_int_equal(findings_scan(&r, 0, &error), rows[i].rc);
        assert_int_equal(error.code, rows[i].rc);
        stopped = 0;
        for (size_t k = 0; k < r.finding_cnt; k++) found[k] = (char)('0' + r.findings[k].sequence);
        assert_string_equal(found, rows[i].found);
        free(r.findings);
        input_close(&input);
    }
}

int test_findings(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_damaged_place_is_one_finding),
        cmocka_unit_test(no_temporary_file_is_left),
    };
    return cmocka_run_group_tests_name("findings", tests, rig_open, rig_close);
}
