/* sample_report.c: the result of a sample, as lines or as JSON.  The bound is stated only if every drawn range passed. */
#include "products/audit/sample/sample.h"

#include "products/audit/check/conduct_text.h"
#include "products/audit/decide/words.h"
#include "products/audit/tell/members.h"
#include "log/text/plural.h"
#include "net/clock.h"

#define REPORT_MAX ((size_t)256 << 20)

static const char not_proven[] =
    "that the log is valid or the state root is true, because one wrong range falsifies every later state; that a wrong "
    "range is small, because the bound counts ranges, not events; that the container is intact; that the batches are on "
    "Celestia, or that none was left out";

static const char *const results[] = {"not_reached", "passed", "failed", "no_checkpoint", "incomplete"};
static const char *const seed_sources[] = {"system", "option", "celestia"};

static void good_verdict(const struct sample *s, char *out, size_t cap)
{
    char chance[DRAW_TEXT_MAX], of[DRAW_TEXT_MAX], missed[DRAW_TEXT_MAX], single[96];
    uint32_t miss = DRAW_ONE - draw_chance(s->total, 1, s->drawn);
    snprintf(single, sizeof single, "a single wrong range %s missed (probability %s)",
             2 * miss > DRAW_ONE ? "is likely to be" : "can be", draw_format(miss, missed));
    snprintf(out, cap,
             "sampled: no fault in %llu of the %s in batches %llu to %llu, or in the batches after them; if at least %llu of "
             "the ranges (a share of %s) were wrong, this would have found one with probability %s; %s%s",
             (unsigned long long)s->drawn, COUNTED(s->total, "range", "ranges"), (unsigned long long)s->from,
             (unsigned long long)s->tail.done.first - 1, (unsigned long long)s->wrong, draw_format(s->of, of),
             draw_format(draw_chance(s->total, s->wrong, s->drawn), chance), miss ? single : "every range was drawn",
             miss && s->seed_source == SEED_FROM_OPTION ? "; this holds only if the log's author could not know --seed" : "");
}

/* The options that draw the same ranges of the same log, even after it has grown. */
static void put_repeat(struct dsdn_text *t, const struct sample *s)
{
    dsdn_text_format(t, "%-13s --seed %llu --to seq:%llu --expect-root %s\n", "repeat with:", (unsigned long long)s->seed,
                     (unsigned long long)s->end - 1, HEX(s->tail.last_root));
}

static void put_seed_line(struct dsdn_text *t, const struct sample *s)
{
    dsdn_text_format(t, "%-13s %llu ", "seed:", (unsigned long long)s->seed);
    if (s->seed_source == SEED_FROM_CELESTIA)
        dsdn_text_format(t, "(Celestia header %llu, %s)\n", (unsigned long long)s->seed_height, HEX(s->seed_header));
    else
        dsdn_text_format(t, "(%s)\n", s->seed_source == SEED_FROM_OPTION ? "--seed" : "system randomness");
}

/* Without a label, only a missing checkpoint is shown. */
static void put_span_lines(struct dsdn_text *t, const struct sample *s, const struct sampled *r, const char *label)
{
    char path[DSDN_CHECKPOINT_PATH + 64];
    if (label) dsdn_text_format(t, "%-13s %llu..%llu %s\n", label, (unsigned long long)r->first, (unsigned long long)r->last, results[r->result]);
    if (r->result != SAMPLE_NO_CHECKPOINT) return;
    sample_checkpoint(s, r->first - 1, path);
    dsdn_text_format(t, "%-13s %s\n", "needs:", path);
}

static void put_lines(struct dsdn_text *t, const struct sample *s, int rc)
{
    uint64_t ms = clock_ticks() - s->begun_ms;
    dsdn_text_format(t, "%-13s %s\n", "genesis:", HEX(s->input.genesis.hash));
    dsdn_text_format(t, "%-13s %llu of %llu, in batches %llu..%llu\n", "ranges:", (unsigned long long)s->drawn,
                     (unsigned long long)s->total, (unsigned long long)s->from, (unsigned long long)s->tail.done.first - 1);
    dsdn_text_format(t, "%-13s %llu..%llu, verified in full\n", "tail:", (unsigned long long)s->tail.done.first, (unsigned long long)s->end - 1);
    put_seed_line(t, s);
    for (size_t i = 0; i < s->drawn; i++) put_span_lines(t, s, &s->ranges[i], s->options->verbose ? "range:" : NULL);
    for (size_t i = 0; i < s->disputed_cnt; i++) put_span_lines(t, s, &s->disputed[i], "disputed:");
    dsdn_text_format(t, "%-13s %llu of %s, %llu of %s\n", "covered:", (unsigned long long)s->batches, COUNTED(s->end, "batch", "batches"),
                     (unsigned long long)s->events, COUNTED(s->log_events, "event", "events"));
    dsdn_text_format(t, "%-13s %s\n", "assurance:", assurance_name(ASSURANCE_NONE));
    if (!rc) dsdn_text_format(t, "%-13s %s\n", "not proven:", not_proven);
    dsdn_text_format(t, "%-13s %llu.%03llu s\n", "time:", (unsigned long long)ms / 1000, (unsigned long long)ms % 1000);
    put_repeat(t, s);
}

static void put_seed(struct dsdn_text *t, const struct sample *s)
{
    dsdn_text_member_decimal(t, "seed", s->seed);
    dsdn_text_member_string(t, "seed_source", seed_sources[s->seed_source]);
    if (s->seed_source != SEED_FROM_CELESTIA) return;
    dsdn_text_member_u64(t, "seed_height", s->seed_height);
    dsdn_text_member_hex(t, "seed_header", s->seed_header, 32);
}

static void put_spans(struct dsdn_text *t, const char *key, const struct sampled *spans, size_t cnt)
{
    dsdn_text_key(t, key);
    dsdn_text_open(t, '[');
    for (const struct sampled *r = spans; r < spans + cnt; r++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "from", r->first);
        dsdn_text_member_u64(t, "to", r->last);
        dsdn_text_member_string(t, "result", results[r->result]);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static void put_sample(struct dsdn_text *t, const struct sample *s)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "first_seq", s->from);
    dsdn_text_member_u64(t, "tail_seq", s->tail.done.first);
    dsdn_text_member_u64(t, "last_seq", s->end - 1);
    dsdn_text_member_hex(t, "claimed_root", s->tail.last_root, 32);
    dsdn_text_member_u64(t, "ranges", s->total);
    put_seed(t, s);
    dsdn_text_member_u64(t, "batches", s->batches);
    dsdn_text_member_u64(t, "events", s->events);
    dsdn_text_member_u64(t, "log_events", s->log_events);
    put_spans(t, "drawn", s->ranges, s->drawn);
    if (s->disputed_cnt) put_spans(t, "disputed", s->disputed, s->disputed_cnt);
    dsdn_text_close(t, '}');
}

static void put_bound(struct dsdn_text *t, const struct sample *s)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "wrong_ranges", s->wrong);
    dsdn_text_member_u64(t, "found_ppm", draw_chance(s->total, s->wrong, s->drawn));
    dsdn_text_member_u64(t, "single_found_ppm", draw_chance(s->total, 1, s->drawn));
    dsdn_text_close(t, '}');
}

static void put_json(struct dsdn_text *t, const struct sample *s, const struct dsdn_error *log, const char *verdict)
{
    const struct dsdn_error status = verdict_status(log, &s->changes.status, &s->conduct, &s->known);
    dsdn_text_open(t, '{');
    member_bool(t, "ok", !status.code);
    member_bool(t, "complete", false);
    dsdn_text_member_string(t, "assurance", assurance_name(ASSURANCE_NONE));
    if (member_key(t, "genesis", s->input.genesis.bytes)) dsdn_text_hex(t, s->input.genesis.hash, 32);
    subject_members(&s->subject, t);
    if (member_key(t, "sample", s->ranges)) put_sample(t, s);
    if (member_key(t, "bound", !log->code)) put_bound(t, s);
    changes_member(&s->changes, t);
    conduct_member(t, &s->conduct, &s->known);
    dsdn_text_member_string(t, "not_proven", not_proven);
    dsdn_text_key(t, "seconds");
    dsdn_text_milli(t, clock_ticks() - s->begun_ms);
    dsdn_text_member_string(t, "verdict", verdict);
    if (member_key(t, "error", status.code)) finding_write(t, &status);
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
}

int sample_report(const struct sample *s, const struct dsdn_error *log, struct dsdn_error *error)
{
    const struct audit_options *o = s->options;
    const int rc = log->code;
    char good[VERDICT_MAX] = "", verdict[VERDICT_MAX];
    struct dsdn_text text;
    if (rc == DSDN_E_USAGE && !o->json) return DSDN_OK;
    if (!rc) good_verdict(s, good, sizeof good);
    subject_add_clause(&s->subject, good, sizeof good);
    changes_clause(&s->changes, good, sizeof good);
    if (s->input.untouched)
        verdict_write(verdict, DSDN_E_IO, log, good);
    else
        verdict_sentence(verdict, log, good, &s->changes.status, &s->conduct, &s->known);
    if (rc) changes_clause(&s->changes, verdict, sizeof verdict);
    if (rc) subject_add_clause(&s->subject, verdict, sizeof verdict);
    dsdn_text_init(&text, REPORT_MAX, 0);
    if (o->json) {
        put_json(&text, s, log, verdict);
    } else {
        if (s->ranges) put_lines(&text, s, rc);
        changes_lines(&s->changes, &text);
        conduct_lines(&text, &s->conduct, &s->known, o->verbose);
        dsdn_text_format(&text, "%-13s %s\n", "verdict:", verdict);
    }
    return print_text(o->out, &text, error);
}
