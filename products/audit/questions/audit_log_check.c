/* audit_log_check.c: `audit FILE LOG` compares an audit log with the records that the log yields, and with their mirror. */
#include "products/audit/questions/audit_log.h"

#include "products/audit/tell/members.h"
#include "log/text/plural.h"
#include "sinks/audit/mirror.h"
#include "views/address.h"

#include <stdlib.h>

enum finding { NONE, MISSING, ALTERED, ADDED, CUT_OFF, MIRROR };
static const char *const finding_names[] = {"none", "missing", "altered", "added", "cut_off", "mirror"};

enum { SHOWN_MAX = 2000 }; /* bytes of a line in the text report */

/* A copy of a line, which need not be a record. */
struct kept {
    struct dsdn_buffer bytes;
    struct dsdn_audit_line line;
    bool there, parsed;
};

struct check {
    struct derivation derivation; /* first member */
    struct dsdn_audit_reader reader;
    struct dsdn_audit_header header;
    uint8_t validator[32];
    bool ended;               /* the file has no more complete lines */
    uint64_t matched;         /* records that the file has in the right place */
    uint64_t settled_records; /* records that it should have */
    bool beyond;              /* it has records of batches that the log lacks */

    enum finding finding; /* about record number `matched`, unless it is MIRROR */
    struct kept expected, found;

    struct dsdn_buffer ends; /* a struct dsdn_audit_entry for the last record of each batch */
    uint64_t entries, wrong_entries, other_entries, mirrored;
    uint64_t wrong_batch, wrong_records; /* of the first wrong entry */
};

static int keep(struct kept *k, struct dsdn_view text, struct dsdn_error *error)
{
    int rc = dsdn_buffer_add(&k->bytes, text.bytes, text.len, error);
    k->there = true;
    k->parsed = !rc && dsdn_audit_line_parse((struct dsdn_view){k->bytes.bytes, k->bytes.len}, &k->line);
    return rc;
}

static bool same(struct dsdn_view a, struct dsdn_view b)
{
    return a.len == b.len && (!a.len || memcmp(a.bytes, b.bytes, a.len) == 0);
}

/* ---- the file ---- */

/* Lines are told apart by their bodies, because whoever adds or removes one can renumber and rehash the rest. */
static bool comes_later(struct check *c, const struct dsdn_audit_line *expected)
{
    struct dsdn_audit_line line;
    struct dsdn_view text;
    while (!dsdn_audit_reader_next(&c->reader, &text, NULL))
        if (dsdn_audit_line_parse(text, &line) && same(line.body, expected->body)) return true;
    return false;
}

static int compare(struct check *c, const struct dsdn_audit_line *expected, struct dsdn_error *error)
{
    struct dsdn_view text = {NULL, 0};
    int rc = c->ended ? DSDN_E_AGAIN : dsdn_audit_reader_next(&c->reader, &text, error);
    if (!rc && same(text, expected->text)) {
        c->matched++;
        return DSDN_OK;
    }
    if (rc && rc != DSDN_E_AGAIN) return rc;
    c->ended = rc == DSDN_E_AGAIN;
    if (c->ended && expected->batch >= c->derivation.settled) return DSDN_OK;
    rc = keep(&c->expected, expected->text, error);
    if (!rc && (!c->ended || text.len)) rc = keep(&c->found, text, error);
    c->finding = c->ended ? CUT_OFF : comes_later(c, expected) ? ADDED : ALTERED; /* `take` may turn ALTERED into MISSING */
    return rc;
}

static int note_end(struct check *c, const struct dsdn_audit_line *line, struct dsdn_error *error)
{
    struct dsdn_audit_entry end = {.batch = line->batch, .type = line->type, .tip = c->derivation.records.tip};
    const struct dsdn_audit_entry *ends = (const void *)c->ends.bytes;
    if (c->ends.len && ends[c->ends.len / sizeof end - 1].batch == line->batch) c->ends.len -= sizeof end;
    return dsdn_buffer_add(&c->ends, (const uint8_t *)&end, sizeof end, error);
}

static int take(void *self, const struct dsdn_audit_line *line, struct dsdn_error *error)
{
    struct check *c = self;
    int rc = note_end(c, line, error);
    c->settled_records += line->batch < c->derivation.settled;
    if (c->finding == ALTERED && c->found.parsed && same(line->body, c->found.line.body)) c->finding = MISSING;
    return rc || c->finding ? rc : compare(c, line, error);
}

/* What is left of the file after the log has ended. */
static int check_rest(struct check *c, struct dsdn_error *error)
{
    struct dsdn_audit_line line;
    struct dsdn_view text = {NULL, 0};
    if (c->finding || c->ended) return DSDN_OK;
    int rc = dsdn_audit_reader_next(&c->reader, &text, error);
    if (rc && rc != DSDN_E_AGAIN) return rc;
    if (rc && !text.len) return DSDN_OK;
    c->beyond = dsdn_audit_line_parse(text, &line) && line.batch >= c->derivation.q.next;
    if (c->beyond) return DSDN_OK;
    c->finding = ADDED;
    return keep(&c->found, text, error);
}

/* ---- the mirror ---- */

static int compare_ends(const void *left, const void *right)
{
    const struct dsdn_audit_entry *a = left, *b = right;
    return (a->batch > b->batch) - (a->batch < b->batch);
}

static bool is_right(const struct check *c, const struct dsdn_audit_entry *entry)
{
    const struct dsdn_audit_entry *end = c->ends.len ? bsearch(entry, c->ends.bytes, c->ends.len / sizeof *end, sizeof *end, compare_ends) : NULL;
    return end && end->type == entry->type && end->tip.records == entry->tip.records && dsdn_equal32(end->tip.hash, entry->tip.hash);
}

static void read_entries(struct derivation *d, const struct dsdn_prepared *batch)
{
    struct check *c = (struct check *)d;
    struct dsdn_audit_entry entry;
    for (uint32_t i = 0; i < batch->op_cnt; i++) {
        const struct dsdn_op *op = &batch->ops[i];
        if (op->event != dsdn_EVENT_audit_record_posted || batch->outcomes[i] != DSDN_OUTCOME_OK) continue;
        if ((d->q.options->validator && !dsdn_equal32(op->author, c->validator)) || !dsdn_audit_entry_read(op, &entry)) continue;
        if (entry.first_batch != c->header.first_batch) {
            c->other_entries++;
        } else if (is_right(c, &entry)) {
            c->entries++;
            if (entry.tip.records > c->mirrored) c->mirrored = entry.tip.records;
        } else if (!c->wrong_entries++) {
            c->wrong_batch = batch->batch.header.sequence;
            c->wrong_records = entry.tip.records;
        }
    }
}

/* ---- the verdict ---- */

static int fail_finding(const struct check *c, struct dsdn_error *error)
{
    unsigned long long record = c->matched, line = record + 2;
    char what[128] = "", rest[96] = "";
    if (c->expected.parsed)
        snprintf(what, sizeof what, "record %llu (%s, batch %llu)", record, dsdn_audit_type_name(c->expected.line.type),
                 (unsigned long long)c->expected.line.batch);
    if (c->mirrored > c->matched) snprintf(rest, sizeof rest, ", and the mirror covers %llu", (unsigned long long)c->mirrored);
    switch (c->finding) {
    case MISSING: return dsdn_fail(error, DSDN_E_CHAIN, "%s is missing before line %llu", what, line);
    case ALTERED: return dsdn_fail(error, DSDN_E_CHAIN, "%s was altered in line %llu", what, line);
    case ADDED: return dsdn_fail(error, DSDN_E_CHAIN, "line %llu was added: the log yields no such record there", line);
    case CUT_OFF:
        return dsdn_fail(error, DSDN_E_CHAIN, "the file is cut off before %s; the log yields %s%s", what,
                         COUNTED(c->settled_records, "record", "records"), rest);
    default:
        return dsdn_fail(error, DSDN_E_CHAIN, "in batch %llu the validator committed to %s that the log does not yield",
                         (unsigned long long)c->wrong_batch, COUNTED(c->wrong_records, "record", "records"));
    }
}

/* Any node can post entries, so wrong ones count against the file only if they are from the validator that was named. */
static int verdict(struct check *c, struct dsdn_error *error)
{
    struct question *q = &c->derivation.q;
    uint64_t next = q->next;
    if (!c->finding && q->options->validator && c->wrong_entries) c->finding = MIRROR;
    if (c->finding) return fail_finding(c, error);
    if (c->beyond && !(q->to.kind == PLACE_SEQUENCE && next > q->to.number))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log ends before batch %llu, so the file could not be checked from line %llu on",
                         (unsigned long long)next, (unsigned long long)c->matched + 2);
    if (q->options->validator && !c->entries)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the records match, but the log has no entry by which this validator commits to them");
    return input_covers(&q->input, q->first, next, error);
}

static void json_line(struct dsdn_text *t, const char *key, const struct kept *k)
{
    if (member_key(t, key, k->there)) dsdn_text_bytes(t, k->bytes.len ? k->bytes.bytes : (const uint8_t *)"", k->bytes.len);
}

static void write_json(const struct check *c, int rc, const struct dsdn_error *why, struct dsdn_text *t)
{
    dsdn_text_open(t, '{');
    member_bool(t, "ok", !rc);
    dsdn_text_member_string(t, "finding", finding_names[c->finding]);
    dsdn_text_member_string(t, "message", rc ? why->message : "");
    dsdn_text_member_u64(t, "first_batch", c->header.first_batch);
    dsdn_text_member_u64(t, "next_batch", c->derivation.q.next);
    dsdn_text_member_u64(t, "matched", c->matched);
    dsdn_text_member_u64(t, "derived", c->derivation.records.tip.records);
    json_line(t, "expected", &c->expected);
    json_line(t, "found", &c->found);
    dsdn_text_member_u64(t, "mirrored", c->mirrored);
    dsdn_text_member_u64(t, "entries", c->entries);
    dsdn_text_member_u64(t, "wrong_entries", c->wrong_entries);
    dsdn_text_member_u64(t, "other_entries", c->other_entries);
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
}

/* The file is untrusted, so only printable ASCII reaches the terminal. */
static void text_line(struct dsdn_text *t, const char *label, const struct kept *k)
{
    if (!k->there) return;
    dsdn_text_format(t, "%-10s", label);
    for (size_t i = 0; i < k->bytes.len && i < SHOWN_MAX; i++)
        dsdn_text_format(t, k->bytes.bytes[i] >= ' ' && k->bytes.bytes[i] <= '~' ? "%c" : "\\x%02x", k->bytes.bytes[i]);
    dsdn_text_format(t, "%s\n", k->bytes.len > SHOWN_MAX ? "..." : "");
}

static void write_text(const struct check *c, int rc, struct dsdn_text *t)
{
    unsigned long long first = c->header.first_batch, next = c->derivation.q.next;
    if (next > first)
        dsdn_text_format(t, "%-10s%llu to %llu\n", "batches:", first, next - 1);
    else
        dsdn_text_format(t, "%-10snone\n", "batches:");
    dsdn_text_format(t, "%-10s%llu of %llu match\n", "records:", (unsigned long long)c->matched,
                     (unsigned long long)(c->matched > c->settled_records ? c->matched : c->settled_records));
    dsdn_text_format(t, "%-10s%s, by %s", "mirrored:", COUNTED(c->mirrored, "record", "records"), COUNTED(c->entries, "entry", "entries"));
    if (c->wrong_entries) dsdn_text_format(t, "; wrong entries: %llu", (unsigned long long)c->wrong_entries);
    if (c->other_entries) dsdn_text_format(t, "; entries of files that start at another batch: %llu", (unsigned long long)c->other_entries);
    dsdn_text_format(t, "\n");
    text_line(t, "expected:", &c->expected);
    text_line(t, "found:", &c->found);
    if (!rc) dsdn_text_format(t, "the file matches the log\n");
}

static int report(struct check *c, struct dsdn_error *error)
{
    const struct audit_options *o = c->derivation.q.options;
    struct dsdn_text text;
    int rc = verdict(c, error);
    dsdn_text_init(&text, 16 * DSDN_AUDIT_LINE_MAX, 0);
    if (o->json)
        write_json(c, rc, error, &text);
    else
        write_text(c, rc, &text);
    const int printed = print_text(o->out, &text, rc ? NULL : error);
    return rc ? rc : printed;
}

static int run(struct check *c, const struct audit_options *o, struct dsdn_error *error)
{
    struct derivation *d = &c->derivation;
    struct dsdn_audit_tip tip;
    const char *path = o->arguments.items[0];
    if (o->types) return dsdn_fail(error, DSDN_E_USAGE, "--type applies only to printing records; a file is checked whole");
    int rc = o->validator ? address_parse("--validator", o->validator, c->validator, error) : DSDN_OK;
    if (!rc) rc = dsdn_audit_reader_open(&c->reader, &dsdn_io_system, path, &c->header, &tip, error);
    if (!rc) rc = derivation_open(d, o, PLACE_CHECKPOINT, error);
    if (rc) return rc;
    unsigned long long first = c->header.first_batch;
    if (!dsdn_equal32(c->header.genesis, d->q.input.genesis.hash))
        return dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, path, DSDN_NO_OFFSET, "the audit log belongs to another network");
    d->q.first = first;
    d->q.verb = "checking";
    rc = question_begin(&d->q, error);
    if (!rc && d->q.first > first)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the file starts at batch %llu, but the replay can only start at %llu; use a log that starts earlier",
                         first, (unsigned long long)d->q.first);
    d->after = read_entries;
    if (!rc) rc = derivation_run(d, &tip, UINT64_MAX, take, error);
    if (!rc) rc = check_rest(c, error);
    return rc ? rc : report(c, error);
}

int audit_log_check(const struct audit_options *o, struct dsdn_error *error)
{
    struct check c = {0};
    const int rc = run(&c, o, error);
    dsdn_buffer_free(&c.expected.bytes);
    dsdn_buffer_free(&c.found.bytes);
    dsdn_buffer_free(&c.ends);
    dsdn_audit_reader_close(&c.reader);
    derivation_close(&c.derivation);
    return rc;
}
