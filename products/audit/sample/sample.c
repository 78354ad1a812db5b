#include "products/audit/sample/sample.h"

#include "products/audit/check/conduct_text.h"
#include "products/audit/derive/fallback/witnesses.h"
#include "net/clock.h"

#include <stdlib.h>

#define OF_DEFAULT (DRAW_ONE / 100)

bool sample_asked(const struct audit_options *o)
{
    return o->sample || o->confidence || o->of || (o->checkpoints && !o->verify) || o->seed_from || o->seed != SEED_NONE;
}

/* ---- what is asked for ---- */

/* An option that promises something about the whole log, or that a sample would ignore; NULL if there is none. */
static const char *unsuitable(const struct audit_options *o)
{
    const struct {
        const char *name;
        bool given;
    } options[] = {
        {"cosigners", o->cosigners},
        {"cosignatures", o->cosignatures}, {"keep-checkpoints", o->keep_checkpoints},
        {"receipts", o->receipts},         {"reexecute", o->reexecute},
        {"objects", o->objects},           {"follow", o->follow},
        {"resume", o->resume},             {"state", o->state},
        {"repeat", o->repeat > 1},         {"perturb", o->perturb},
        {"root-every", o->root_every},     {"roles", o->roles},
        {"fingerprint", o->fingerprint},   {"digest", o->digest},
        {"events-out", o->events_out},     {"max-errors", o->max_errors > 1},
        {"trusted-state", o->trusted_state}, {"trusted-validators", o->trusted_validators},
        {"force", o->force},               {"preconfirmation", o->preconfirmation},
    };
    for (size_t i = 0; i < sizeof options / sizeof *options; i++)
        if (options[i].given) return options[i].name;
    return NULL;
}

static int read_fraction(const char *name, const char *text, uint32_t *fraction, struct dsdn_error *error)
{
    if (!text || draw_parse(text, fraction)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "--%s expects a number from 0.000001 to 1 with at most six decimal places, not \"%.40s\"; "
                                          "write 99 %% as 0.99",
                     name, text);
}

static int read_options(struct sample *s, struct dsdn_error *error)
{
    const struct audit_options *o = s->options;
    if (o->sample && o->confidence)
        return dsdn_fail(error, DSDN_E_USAGE, "--sample and --confidence both set the size of the sample; give only one");
    if (!o->verify || (!o->sample && !o->confidence))
        return dsdn_fail(error, DSDN_E_USAGE, "sampling (--checkpoints, --of, --seed, --seed-from) requires --verify and either "
                                              "--sample N or --confidence P");
    if (unsuitable(o)) return dsdn_fail(error, DSDN_E_USAGE, "--%s cannot be used with a sample", unsuitable(o));
    if (!o->seed_from && (o->trusted_header || o->witness.cnt || o->token_file || o->timeout))
        return dsdn_fail(error, DSDN_E_USAGE, "a sample checks no Celestia proofs; it uses --trusted-header, --witness, "
                                              "--token-file and --timeout only for --seed-from");
    if (o->seed_from && (o->seed != SEED_NONE || !celestia_named(o->seed_from) || !o->genesis))
        return dsdn_fail(error, DSDN_E_USAGE, "--seed-from expects celestia:URL, requires --genesis and cannot be used with --seed");
    s->of = OF_DEFAULT;
    int rc = read_fraction("of", o->of, &s->of, error);
    if (!rc) rc = read_fraction("confidence", o->confidence, &s->confidence, error);
    if (!rc) rc = known_load(&s->known, conduct_file(o->known), error);
    return rc ? rc : acknowledged_load(&s->acknowledged, o->rules, o->trust_approver.items, o->trust_approver.cnt, error);
}

static int find_range(struct sample *s, struct dsdn_error *error)
{
    struct place from, to;
    int rc = options_place("from", s->options->from, PLACE_GENESIS | PLACE_SEQUENCE | PLACE_TIME, &from, error);
    if (!rc) rc = options_place("to", s->options->to, PLACE_SEQUENCE | PLACE_TIME, &to, error);
    if (!rc) rc = input_place(&s->input, &from, false, error);
    if (!rc) rc = input_place(&s->input, &to, true, error);
    if (rc) return rc;
    s->from = from.number;
    s->end = to.kind == PLACE_SEQUENCE ? to.number + 1 : UINT64_MAX;
    return DSDN_OK;
}

static int open_source(struct sample *s, struct audit_options *reading, struct dsdn_error *error)
{
    const struct audit_options *o = s->options;
    const char *name = o->arguments.items[0];
    bool network = celestia_named(name) || witnesses_named(name);
    *reading = *o;
    reading->verify = false; /* or the archive would be hashed from its start */
    int rc = network ? DSDN_OK : input_open_unpinned(&s->input, name, reading, error);
    if (rc) return rc;
    if (network || (s->input.kind != INPUT_ARCHIVE && s->input.kind != INPUT_LOG))
        return dsdn_fail(error, DSDN_E_USAGE, "a sample requires an archive file or a log directory");
    if (!o->checkpoints && s->input.kind != INPUT_LOG)
        return dsdn_fail(error, DSDN_E_USAGE, "a sample of an archive requires --checkpoints DIR");
    int len = o->checkpoints ? snprintf(s->dir, sizeof s->dir, "%s", o->checkpoints)
                             : snprintf(s->dir, sizeof s->dir, "%s/checkpoints", s->input.dir);
    if ((size_t)len >= sizeof s->dir) return dsdn_fail(error, DSDN_E_USAGE, "--checkpoints is too long");
    if ((rc = find_range(s, error))) return rc;
    const struct dsdn_source *source = s->input.source;
    uint64_t end = source->first + source->count;
    if (s->end == UINT64_MAX) s->end = end;
    if (source->unverified) return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s", source->unverified);
    if (s->end > end) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the source ends before batch %llu, before --to", (unsigned long long)end);
    if (source->first > s->from)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the source starts at batch %llu; to sample only that part, add --from seq:%llu",
                         (unsigned long long)source->first, (unsigned long long)source->first);
    return DSDN_OK;
}

/* ---- the ranges ---- */

static int gap_of(const struct range *range, struct dsdn_error *error)
{
    if (!range->done.gaps.cnt) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "batches %llu to %llu are unverified: %s", (unsigned long long)range->done.gaps.list[0].from,
                     (unsigned long long)range->done.gaps.list[0].to, range->done.gaps.list[0].why);
}

static int judge_tail(struct sample *s, struct dsdn_error *error)
{
    s->batches = s->end - s->tail.done.first;
    s->events = s->tail.done.events;
    if (!s->options->expect_root || dsdn_equal32(s->input.plan.root, s->tail.last_root)) return gap_of(&s->tail, error);
    verdict_wrong_root(s->tail.last_root, s->end, s->options->to != NULL, error);
    return DSDN_E_ROOT;
}

static uint64_t first_of(const struct sample *s, size_t range)
{
    return range ? s->roots[range - 1].sequence + 1 : 0;
}

struct sampled sample_span(const struct sample *s, size_t first, size_t last)
{
    return (struct sampled){first_of(s, first), last < s->root_cnt ? s->roots[last].sequence : s->end - 1, SAMPLE_NOT_REACHED};
}

/* *chosen (malloc) counts from the first range in scope. */
static int draw(struct sample *s, uint64_t **chosen, struct dsdn_error *error)
{
    while (s->skipped < s->root_cnt && first_of(s, s->skipped) < s->from) s->skipped++;
    s->total = s->root_cnt - s->skipped;
    if (!s->total) return dsdn_fail(error, DSDN_E_INCOMPLETE, "no range between declared roots starts at --from or later");
    s->from = first_of(s, s->skipped);
    s->wrong = (s->total * s->of + DRAW_ONE - 1) / DRAW_ONE;
    s->drawn = s->confidence ? draw_needed(s->total, s->wrong, s->confidence) : s->options->sample;
    if (s->drawn > s->total) s->drawn = s->total;
    int rc = sample_seed(s, error);
    if (rc) return rc;
    *chosen = calloc(s->drawn, sizeof **chosen);
    s->ranges = *chosen ? calloc(s->drawn, sizeof *s->ranges) : NULL;
    if (!s->ranges) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the sample");
    draw_choose(s->seed, s->total, s->drawn, *chosen);
    for (uint64_t i = 0; i < s->drawn; i++) {
        size_t range = s->skipped + (*chosen)[i];
        s->ranges[i] = sample_span(s, range, range);
    }
    return DSDN_OK;
}

/* The ranges are verified in the order of the log. */
static int keep_migrations(struct sample *s, const struct ledger_checks *found, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint64_t i = 0; !rc && i < found->at.cnt; i++)
        if (found->notes[i].kind >= NOTE_MIGRATION) rc = ledger_checks_add(&s->migrations, &found->notes[i], error);
    return rc;
}

int sample_verify(struct sample *s, struct sampled *span, bool is_drawn, struct dsdn_error *error)
{
    const size_t number = sample_range_of(s, span->first);
    char path[DSDN_CHECKPOINT_PATH + 64];
    struct range range = {0};
    struct range_request request = {.checkpoint = number ? path : NULL, .first = span->first, .end = span->last + 1};
    if (number) sample_checkpoint(s, span->first - 1, path);
    int rc = range_verify(&s->input, s->options, &request, &range, error);
    bool other_root = number && range.started && !dsdn_equal32(range.first_root, s->roots[number - 1].root);
    if (number && rc != DSDN_E_INTERRUPTED && rc != DSDN_E_NO_MEMORY && rc != DSDN_E_NO_SPACE && (!range.started || other_root)) {
        struct dsdn_error why = *error;
        span->result = SAMPLE_NO_CHECKPOINT;
        rc = dsdn_fail_at(error, DSDN_E_UNVERIFIED, path, DSDN_NO_OFFSET,
                          "a %s range has no usable checkpoint (%.160s), so the sample proves nothing; get the file and "
                          "repeat with the same seed", is_drawn ? "drawn" : "disputed", other_root ? "its root is not the declared one" : why.message);
    } else {
        rc = sample_collect(s, &range, rc ? rc : sample_compare(s, &range, error), error);
        if (!rc) rc = gap_of(&range, error);
        span->result = !rc ? SAMPLE_PASSED : is_false_or_damaged(rc) ? SAMPLE_FAILED : SAMPLE_INCOMPLETE;
    }
    if (!rc && is_drawn) s->batches += range.done.next - range.done.first, s->events += range.done.events;
    if (!rc && is_drawn) rc = keep_migrations(s, &range.done.ledger, error);
    range_free(&range);
    return rc;
}

/* A range that cannot be checked does not end the run: a later one may show a fault, and the report lists every
 * checkpoint that is needed. */
static int verify_ranges(struct sample *s, struct dsdn_error *error)
{
    int result = DSDN_OK;
    for (uint64_t i = 0; i <= s->drawn; i++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        int rc = i < s->drawn ? sample_verify(s, &s->ranges[i], true, &why) : sample_settle(s, &why);
        bool incomplete = dsdn_error_exit(rc) == 6;
        if (rc && !(result && incomplete)) result = rc, *error = why;
        if (rc && !incomplete) break;
    }
    return result;
}

/* A sample reads no proofs.  It has compared the pins that name the network. */
static int check_bar(const struct sample *s, struct dsdn_error *error)
{
    const struct audit_plan *plan = &s->input.plan;
    const struct proven source = input_proven(&s->input);
    struct pins pins = {0};
    if (source.on_celestia && !assurance_takes_signed(plan->required))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "a sample checks no Celestia proofs; to accept that, pass --require authorised");
    if (s->options->genesis || s->options->expect_root) pins_agree(&pins, s->options->genesis ? PIN_GENESIS : PIN_ROOT);
    return verdict_check_bar(&(struct asked){.verify = true, .checks = plan->checks, .required = plan->required}, &source, &pins, s->end, error);
}

int sample_audit(const struct audit_options *options, struct dsdn_error *error)
{
    struct audit_options reading;
    struct dsdn_error late = DSDN_ERROR_INIT;
    uint64_t *chosen = NULL;
    struct sample *s = calloc(1, sizeof *s);
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    s->options = options;
    s->begun_ms = clock_ticks();
    int rc = read_options(s, error);
    if (!rc) rc = open_source(s, &reading, error);
    if (!rc) rc = sample_roots(s, error);
    if (!rc) rc = judge_tail(s, error);
    if (!rc) rc = draw(s, &chosen, error);
    if (!rc) {
        rc = verify_ranges(s, error);
        if (!rc) rc = check_bar(s, error);
        s->subject = subject_of_batches(&s->input, s->from, s->end - 1); /* the last block may be at hand */
    }
    if (rc == DSDN_E_INTERRUPTED) dsdn_fail(error, rc, "interrupted; nothing was saved, so run the command again");
    error->code = rc;
    changes_add_notes(&s->changes, &s->migrations);
    int printed = sample_report(s, error, &late);
    *error = verdict_status(error, &s->changes.status, &s->conduct, &s->known);
    rc = error->code;
    if (printed && !rc) rc = printed, *error = late;
    input_close(&s->input);
    range_free(&s->tail);
    known_free(&s->known);
    acknowledged_free(&s->acknowledged);
    changes_free(&s->changes);
    ledger_checks_free(&s->migrations);
    conduct_free(&s->conduct);
    conduct_free(&s->disputes);
    conduct_free(&s->unlisted);
    free(s->disputed);
    free(chosen);
    free(s->ranges);
    free(s->roots);
    free(s);
    return rc;
}
