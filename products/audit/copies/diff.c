/* diff.c: `diff`: two logs side by side, up to the first batch where they, or what they do, differ; and the
 * rows that differ there. */
#include "products/audit/audit.h"
#include "products/audit/copies/sides.h"
#include "products/audit/decide/words.h"
#include "products/audit/tell/members.h"
#include "log/text/plural.h"

#include <stdlib.h>

#define REPORT_MAX ((size_t)4 << 20)

/* What is different first. */
enum difference { SAME, BATCH, LENGTH, OUTCOMES, ROWS };
static const char *const difference_names[] = {"nothing", "batch", "length", "outcomes", "rows"};

struct comparison {
    const struct audit_options *options;
    struct progress progress;
    struct side a, b;
    enum difference difference;
    uint64_t first;    /* the first batch that both sources can have */
    uint64_t sequence; /* of the first batch that differs */
    bool earlier;      /* they diverge before `first` */
    uint8_t roots[2][32];
    struct differences rows;
};

/* ---- the logs -------------------------------------------------------------------------------- */

static int compare_batch(struct comparison *c, struct dsdn_error *error)
{
    uint8_t a[32], b[32];
    if (!dsdn_equal32(head_of(&c->a)->batch_hash, head_of(&c->b)->batch_hash)) {
        c->difference = BATCH;
        c->earlier = !dsdn_equal32(c->a.prepared.batch.header.prev, c->b.prepared.batch.header.prev);
        return DSDN_OK;
    }
    if (!dsdn_equal32(head_of(&c->a)->transcript, head_of(&c->b)->transcript)) {
        c->difference = OUTCOMES;
        return DSDN_OK;
    }
    int rc = dsdn_engine_fingerprint(c->a.session.engine, a, error);
    if (!rc) rc = dsdn_engine_fingerprint(c->b.session.engine, b, error);
    if (rc) return rc;
    const struct dsdn_batch *x = &c->a.prepared.batch, *y = &c->b.prepared.batch; /* their headers are equal */
    if (!dsdn_equal32(a, b))
        c->difference = ROWS;
    else if (x->header.body_len && memcmp(x->body, y->body, x->header.body_len) != 0)
        c->difference = BATCH;
    return DSDN_OK;
}

static int step(struct comparison *c, struct side *s, struct dsdn_error *error)
{
    const int rc = side_step(s, error);
    progress_at(&c->progress, session_next(&s->session), s->events);
    return rc ? rc : options_check_stop(c->options, error);
}

/* A trimmed log starts at a checkpoint, so the side that starts earlier is replayed up to there. */
static int align(struct comparison *c, struct dsdn_error *error)
{
    bool a_earlier = c->a.session.begin < c->b.session.begin;
    struct side *earlier = a_earlier ? &c->a : &c->b;
    int rc = DSDN_OK;
    c->first = a_earlier ? c->b.session.begin : c->a.session.begin;
    while (!rc && !earlier->ended && session_next(&earlier->session) < c->first) rc = step(c, earlier, error);
    return rc;
}

static uint64_t compared_cnt(const struct comparison *c)
{
    return session_next(&c->a.session) - c->first;
}

static int compare_logs(struct comparison *c, struct dsdn_error *error)
{
    bool same_start = c->a.session.begin == c->b.session.begin;
    int rc = align(c, error);
    while (!rc && !c->difference) {
        c->sequence = session_next(&c->a.session);
        rc = step(c, &c->a, error);
        if (!rc) rc = side_step(&c->b, error);
        if (!rc && !same_start && c->sequence <= c->first && (c->a.ended || c->b.ended))
            return dsdn_fail(error, DSDN_E_INCOMPLETE, "the two sources have no batch in common");
        if (rc || (c->a.ended && c->b.ended)) return rc;
        if (c->a.ended != c->b.ended)
            c->difference = LENGTH;
        else
            rc = compare_batch(c, error);
    }
    /* One log goes on where the other ends: the two ends are compared. */
    struct side *longer = c->a.ended ? &c->b : &c->a;
    while (!rc && c->difference == LENGTH && !longer->ended) rc = step(c, longer, error);
    return rc;
}

/* ---- the report ------------------------------------------------------------------------------ */

static void put_side(struct dsdn_text *t, const char *name, const struct side *s, const uint8_t root[32])
{
    dsdn_text_key(t, name);
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "source", s->argument);
    dsdn_text_member_u64(t, "batches", session_next(&s->session));
    dsdn_text_member_hex(t, "batch_hash", head_of(s)->batch_hash, 32);
    dsdn_text_member_hex(t, "transcript", head_of(s)->transcript, 32);
    dsdn_text_member_hex(t, "root", root, 32);
    dsdn_text_close(t, '}');
}

static void put_verdict(const struct comparison *c, char *out, size_t cap)
{
    static const char *const means[] = {
        [SAME] = "equal: both logs have the same batches, outcomes and rows (%llu compared)",
        [BATCH] = "different: the logs diverge at batch %llu",
        [LENGTH] = "different: one log ends before batch %llu, and the other continues",
        [OUTCOMES] = "different: the same events in batch %llu had different outcomes",
        [ROWS] = "different: the same events in batch %llu produced different rows",
    };
    snprintf(out, cap,
             c->earlier ? "different: the logs diverge before batch %llu, the first that both have"
                        : means[c->difference],
             (unsigned long long)(c->difference ? c->sequence : compared_cnt(c)));
}

static void report_json(const struct comparison *c, struct dsdn_text *t)
{
    char verdict[160];
    put_verdict(c, verdict, sizeof verdict);
    dsdn_text_open(t, '{');
    member_bool(t, "equal", !c->difference);
    dsdn_text_member_string(t, "what", difference_names[c->difference]);
    member_u64(t, "seq", c->sequence, c->difference);
    put_side(t, "a", &c->a, c->roots[0]);
    put_side(t, "b", &c->b, c->roots[1]);
    dsdn_text_key(t, "tables");
    differences_json(&c->rows, t);
    dsdn_text_member_string(t, "verdict", verdict);
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
}

/* The same for people: the places, the first row on both sides, and how much differs elsewhere. */
static void report_text(const struct comparison *c, struct dsdn_text *t)
{
    const struct side *sides[] = {&c->a, &c->b};
    char verdict[160];
    put_verdict(c, verdict, sizeof verdict);
    if (!c->difference) {
        dsdn_text_format(t, "equal: %s\nroot: %s\nverdict: %s\n", COUNTED(compared_cnt(c), "batch", "batches"), HEX(c->roots[0]), verdict);
        return;
    }
    dsdn_text_format(t, "first different batch: %llu (%s)\n", (unsigned long long)c->sequence,
                     difference_names[c->difference]);
    for (int k = 0; k < 2; k++)
        dsdn_text_format(t, "%c: %s: %s, root %s\n", 'a' + k, sides[k]->argument,
                         COUNTED(session_next(&sides[k]->session), "batch", "batches"), HEX(c->roots[k]));
    if (c->rows.table_cnt) differences_text(&c->rows, t);
    dsdn_text_format(t, "verdict: %s\n", verdict);
}

static int report(const struct comparison *c, struct dsdn_error *error)
{
    struct dsdn_text text;
    dsdn_text_init(&text, REPORT_MAX, 0);
    if (c->options->json)
        report_json(c, &text);
    else
        report_text(c, &text);
    return print_text(c->options->out, &text, error);
}

/* ---- the command ----------------------------------------------------------------------------- */

static int compare(struct comparison *c, struct dsdn_error *error)
{
    const struct audit_options *o = c->options;
    struct dsdn_roots roots[2];
    c->a.is_copy = c->b.is_copy = true;
    int rc = side_open(&c->a, o, error);
    if (!rc) rc = side_open(&c->b, o, error);
    if (rc) return rc;
    if (!dsdn_equal32(c->a.input.genesis.hash, c->b.input.genesis.hash))
        return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the two sources belong to different networks");
    progress_start(&c->progress, o, "comparing",
                        c->a.input.source->count == UINT64_MAX ? 0 : c->a.input.source->count);
    if (!rc) rc = compare_logs(c, error);
    progress_hide(&c->progress);
    for (int k = 0; !rc && k < 2; k++) {
        rc = dsdn_engine_root(k ? c->b.session.engine : c->a.session.engine, 1, &roots[k], error);
        if (!rc) memcpy(c->roots[k], roots[k].state, 32);
    }
    if (!rc && c->difference) rc = differences_find(&c->rows, &c->a, &c->b, error);
    if (!rc) rc = report(c, error);
    if (rc || !c->difference) return rc;
    rc = dsdn_fail(error, c->difference == OUTCOMES ? DSDN_E_TRANSCRIPT : DSDN_E_ROOT,
                   c->difference == LENGTH ? "one source ends before this batch; until then they agree"
                   : c->earlier            ? "the sources diverge before this batch"
                                           : "the sources diverge at this batch");
    return dsdn_error_in(error, c->sequence), rc;
}

int audit_diff(const struct audit_options *options, struct dsdn_error *error)
{
    struct comparison *c = calloc(1, sizeof *c);
    if (!c) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    c->options = options;
    c->a.argument = options->arguments.items[0];
    c->b.argument = options->arguments.items[1];
    int rc = compare(c, error);
    side_close(&c->a);
    side_close(&c->b);
    free(c);
    return rc;
}
