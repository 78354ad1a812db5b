/* place.c: from the places that --from, --to and --at name to batches (source.h).
 *
 * Neither the time nor the origin height of a batch ever decreases, so a binary search finds the border of a
 * range.  A border is a sequence number: the first batch of the range, or the first one after it.  The range
 * covers a place only if something beyond its border shows that no batch is missing. */
#include "products/audit/derive/celestia.h"
#include "products/audit/derive/source.h"
#include "products/audit/plan/reading.h"
#include "log/text/date.h"
#include "log/text/plural.h"
#include "net/clock.h"
#include "views/events.h"

#include <inttypes.h>

static bool needs_search(const struct place *place)
{
    return place->kind == PLACE_TIME || place->kind == PLACE_HEIGHT;
}

static uint64_t source_end(const struct input *in)
{
    return in->source->first + in->source->count;
}

/* As the end of a range, a proven height means what had been posted by it.  Without proofs, only a batch's
 * origin is known. */
static bool is_proven_height(const struct input *in, const struct place *to)
{
    return to->kind == PLACE_HEIGHT && proven_whole(in->da) && in->da->complete >= to->number;
}

/* As the start, it means all that was not posted before it, so that adjacent periods leave no gap.  Up to the
 * first proven height, the origins show the same. */
static bool starts_at_proven_height(const struct input *in, const struct place *from)
{
    return from->kind == PLACE_HEIGHT && proven_whole(in->da) && from->number > in->da->start &&
           (in->da->opened_next || !in->plan.reads_stored);
}

/* The bar, which the caller checks, keeps a source without proofs from passing by this. */
static bool takes_signed(const struct input *in)
{
    return in->plan.takes_signed || !proven_whole(in->da);
}

/* The first batch after --to, if the follower has found it; otherwise 0.  Nothing has checked the batches
 * from there on. */
static uint64_t closed_end(const struct input *in)
{
    return in->da ? in->da->closed_end : 0;
}

/* Reads the time or the origin height of a batch. */
static int read_mark(const struct input *in, uint64_t sequence, enum place_kind kind, uint64_t *mark,
                     struct dsdn_error *error)
{
    struct dsdn_header header;
    const int rc = input_batch_header(in, sequence, &header, (uint8_t[32]){0}, error);
    if (!rc) *mark = kind == PLACE_TIME ? header.time_ms : header.origin.height;
    return rc;
}

int place_batch_time(const struct input *in, uint64_t sequence, uint64_t *time_ms, struct dsdn_error *error)
{
    return read_mark(in, sequence, PLACE_TIME, time_ms, error);
}

/* ---- the end of a reading key ---- */

static bool ends_with_key(const struct input *in)
{
    return in->da && in->da->key_end.height;
}

int input_lacks_key(const struct input *in, struct dsdn_error *error)
{
    return ends_with_key(in) ? reading_key_falls_short(in->options, &in->da->key_end, error) : DSDN_OK;
}

/* ---- coverage ---- */

/* Proofs cover no time: a batch reaches the chain after its own time, and after an outage much later. */
enum closure input_closure(const struct input *in, const struct place *to, uint64_t next)
{
    uint64_t mark;
    if (to->kind == PLACE_SEQUENCE) return next > to->number ? CLOSURE_SEQUENCE : CLOSURE_NONE;
    if (!needs_search(to))
        return ends_with_key(in) || input_check_age(in, NULL) ? CLOSURE_NONE : CLOSURE_NEWEST;
    if (is_proven_height(in, to)) return next >= in->da->next ? CLOSURE_HEIGHT : CLOSURE_NONE;
    if (closed_end(in)) return next >= closed_end(in) ? CLOSURE_FINAL : CLOSURE_NONE;
    if (read_mark(in, next, to->kind, &mark, NULL) || mark <= to->number) return CLOSURE_NONE;
    if (proven_below(in->da, next + 1) && next < in->da->settled) return CLOSURE_FINAL;
    return takes_signed(in) ? CLOSURE_SIGNED : CLOSURE_NONE;
}

int input_check_age(const struct input *in, struct dsdn_error *error)
{
    const struct da_facts *da = in->da;
    if (in->plan.asks_for_newest && ends_with_key(in)) return input_lacks_key(in, error);
    if (!in->plan.asks_for_newest || !da || da->complete == DSDN_HEIGHT_NONE) return DSDN_OK;
    return coverage_check_age(da->time_ms, in->pins.witness_time_ms,
                              in->plan.must_be_recent ? clock_time() : 0, error);
}

static bool covers_start(const struct input *in, const struct place *from, uint64_t first)
{
    uint64_t mark;
    if (!first || from->kind == PLACE_NONE || from->kind == PLACE_CHECKPOINT) return true;
    if (!needs_search(from)) return first <= from->number;
    if (starts_at_proven_height(in, from)) return first < in->da->opened_next;
    return !read_mark(in, first - 1, from->kind, &mark, NULL) && mark < from->number;
}

enum { BATCH_WORDS_CAP = 112 };

/* "batch 7", with its time or origin if the place is one. */
static const char *batch_words(const struct input *in, const struct place *place, uint64_t sequence,
                               char out[BATCH_WORDS_CAP])
{
    char time[48];
    uint64_t mark;
    const size_t len = (size_t)snprintf(out, BATCH_WORDS_CAP, "batch %" PRIu64, sequence);
    if (!needs_search(place) || read_mark(in, sequence, place->kind, &mark, NULL)) return out;
    event_batch_time(in->catalogue, mark, time, sizeof time);
    if (place->kind == PLACE_TIME)
        (void)snprintf(out + len, BATCH_WORDS_CAP - len, " (%s)", time);
    else
        (void)snprintf(out + len, BATCH_WORDS_CAP - len, " (origin height %" PRIu64 ")", mark);
    return out;
}

static int starts_late(const struct input *in, const struct place *from, uint64_t first,
                       struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the source starts at %s, %s --from",
                     batch_words(in, from, first, (char[BATCH_WORDS_CAP]){0}),
                     needs_search(from) ? "and may lack batches since" : "after");
}

static int ends_early(const struct input *in, const struct place *to, uint64_t next, struct dsdn_error *error)
{
    char words[BATCH_WORDS_CAP], left_out[120] = "";
    const char *option = in->options->at ? "--at" : "--to";
    const struct da_facts *da = in->da;
    uint64_t mark;
    if (ends_with_key(in)) return input_lacks_key(in, error);
    if (!to->kind) return input_check_age(in, error);
    if (!next) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the range contains no batches");
    if (to->kind == PLACE_HEIGHT && proven_whole(da) && da->complete < to->number)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the proofs end at height %" PRIu64 ", before %s",
                         da->complete, option);
    if (to->kind == PLACE_TIME && !read_mark(in, next, to->kind, &mark, NULL) && mark > to->number)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "%s, the first after %s, is not final yet, so the period can still change; try again later or with a "
            "longer source, or pass --require authorised",
            batch_words(in, to, next, words), option);
    if (da && da->unproven.cnt && !da->unproven.is_read)
        (void)snprintf(left_out, sizeof left_out, "; --require authorised also reads %s that no proof shows",
                       COUNTED(da->unproven.cnt, "batch", "batches"));
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the source ends after %s, %s %s%s%s",
                     batch_words(in, to, next - 1, words),
                     needs_search(to) ? "and may lack batches up to" : "before", option,
                     in->options->at ? "; omit --at for its newest state" : "", left_out);
}

struct coverage input_coverage(const struct input *in, uint64_t first, uint64_t next)
{
    const struct audit_plan *plan = &in->plan;
    struct coverage c = {.has_start = covers_start(in, &plan->from, first),
                         .end = input_closure(in, &plan->to, next),
                         .lack = DSDN_ERROR_INIT};
    if (!c.has_start)
        (void)starts_late(in, &plan->from, first, &c.lack);
    else if (!c.end)
        (void)ends_early(in, &plan->to, next, &c.lack);
    return c;
}

int input_covers(struct input *in, uint64_t first, uint64_t next, struct dsdn_error *error)
{
    const struct coverage c = input_coverage(in, first, next);
    return fail_as(c.lack.code, &c.lack, error);
}

/* ---- finding a place ---- */

/* A damaged batch counts as late, so that damage after a range does not concern it.  *damage describes the
 * batch at the border, if that is damaged. */
static int search(const struct input *in, enum place_kind kind, uint64_t least, uint64_t high,
                  uint64_t *border, struct dsdn_error *damage, struct dsdn_error *error)
{
    uint64_t low = in->source->first;
    while (low < high) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        uint64_t middle = low + (high - low) / 2, mark = UINT64_MAX;
        int rc = read_mark(in, middle, kind, &mark, &why);
        if (rc && dsdn_error_exit(rc) != 4) return fail_as(rc, &why, error);
        if (mark < least) {
            low = middle + 1;
        } else {
            high = middle;
            *damage = why;
        }
    }
    *border = low;
    return DSDN_OK;
}

int place_first_after(struct dsdn_source *source, const struct place *place, uint64_t end, uint64_t *border,
                      struct dsdn_error *error)
{
    struct dsdn_error damage = DSDN_ERROR_INIT;
    const struct input own_log = {.source = source};
    int rc = search(&own_log, place->kind, place->number + 1, end, border, &damage, error);
    return rc ? rc : fail_as(damage.code, &damage, error);
}

static int no_batches(const struct input *in, const struct place *place, bool end, struct dsdn_error *error)
{
    char time[48];
    if (!end && ends_with_key(in)) return input_lacks_key(in, error);
    if (place->kind == PLACE_HEIGHT)
        return dsdn_fail_at(error, DSDN_E_NOT_FOUND, input_shown(in), DSDN_NO_OFFSET,
                            "no batch has an origin at height %" PRIu64 " or %s", place->number,
                            end ? "below" : "above");
    event_batch_time(in->catalogue, place->number, time, sizeof time);
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "the range contains no batches: the source has none at %s or %s", time,
                     end ? "earlier" : "later");
}

/* Warns if a time selects other batches than its writer probably meant. */
static void review_time(struct input *in, const struct place *place, bool end, uint64_t border)
{
    struct text_date date;
    uint64_t mark;
    char last[48];
    if (place->kind != PLACE_TIME || !place->path || border == source_end(in)) return;
    if (read_mark(in, border, PLACE_TIME, &mark, NULL)) return;
    if (!text_date_iso(place->path, &date)) {
        if (text_date_looks_like_seconds(place->number) && !text_date_looks_like_seconds(mark))
            input_warn(in,
                       "time:%s is in 1970, because it counts milliseconds; for seconds, write time:%s000",
                       place->path, place->path);
    } else if (end && mark <= text_date_last(&date)) {
        event_batch_time(in->catalogue, text_date_last(&date), last, sizeof last);
        input_warn(in,
                   "the range ends at the first millisecond of %s, which leaves out batch %" PRIu64
                   "; to include all of that time, write %s",
                   place->path, border, last);
    }
}

static int resolve(struct input *in, struct place *place, bool end, bool must_cover, struct dsdn_error *error)
{
    struct dsdn_error damage = DSDN_ERROR_INIT;
    uint64_t border = 0;
    const bool is_beyond = place->kind == PLACE_SEQUENCE && in->da && place->number >= source_end(in);
    if (is_beyond && ends_with_key(in) && (must_cover || !end)) return input_lacks_key(in, error);
    if (is_beyond && in->da->unproven.cnt && must_cover) return ends_early(in, place, source_end(in), error);
    if (!needs_search(place)) return DSDN_OK;
    if (end && closed_end(in)) {
        review_time(in, place, end, closed_end(in));
        *place = (struct place){PLACE_SEQUENCE, closed_end(in) - 1, NULL};
        return in->source->count ? dsdn_source_seek(in->source, in->source->first, error) : DSDN_OK;
    }
    if (end && is_proven_height(in, place)) {
        *place = (struct place){in->da->next ? PLACE_SEQUENCE : PLACE_NONE, in->da->next - 1, NULL};
        return DSDN_OK;
    }
    if (!end && starts_at_proven_height(in, place)) {
        const bool is_missing = !in->da->opened_next || in->da->opened_next > source_end(in);
        if (is_missing && ends_with_key(in)) return input_lacks_key(in, error);
        if (is_missing)
            return dsdn_fail(error, DSDN_E_NOT_FOUND,
                             "the range has no batch that the proofs show at height %" PRIu64 " or above",
                             place->number);
        *place = (struct place){PLACE_SEQUENCE, in->da->opened_next - 1, NULL};
        return DSDN_OK;
    }
    if (in->source->count == UINT64_MAX)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "%s cannot be used with standard input, which can be read only once",
                         place->kind == PLACE_HEIGHT ? "height:N" : "@TIME");
    const uint64_t first = in->source->first, next = source_end(in);
    const uint64_t high = closed_end(in) && closed_end(in) < next ? closed_end(in) : next;
    int rc = search(in, place->kind, place->number + end, high, &border, &damage, error);
    if (rc) return rc;
    review_time(in, place, end, border);
    if (end && damage.code) { /* it may belong to the range, so the command must meet it */
        *place = (struct place){PLACE_SEQUENCE, border, NULL};
    } else if (end && in->options->follow && !input_closure(in, place, border)) {
        if (place->kind == PLACE_HEIGHT) place->kind = PLACE_NONE;
    } else {
        if (border == (end ? first : next)) return no_batches(in, place, end, error);
        if (must_cover && end && !input_closure(in, place, border)) rc = ends_early(in, place, border, error);
        if (must_cover && !end && !covers_start(in, place, border))
            rc = starts_late(in, place, border, error);
        *place = (struct place){PLACE_SEQUENCE, border - end, NULL};
    }
    return rc || first == next ? rc : dsdn_source_seek(in->source, first, error);
}

int input_place(struct input *in, struct place *place, bool end, struct dsdn_error *error)
{
    return resolve(in, place, end, true, error);
}

static bool is_empty(const struct place *from, const struct place *to)
{
    return from->kind == PLACE_SEQUENCE && to->kind == PLACE_SEQUENCE && from->number > to->number;
}

int input_period(struct input *in, struct place *from, struct place *to, struct dsdn_error *error)
{
    const bool is_period = from->kind == PLACE_TIME && to->kind == PLACE_TIME;
    if (is_period && from->number > to->number) return dsdn_fail(error, DSDN_E_USAGE, "--from is after --to");
    int rc = resolve(in, from, false, false, error);
    if (!rc) rc = resolve(in, to, true, false, error);
    if (rc || is_period || !is_empty(from, to)) return rc;
    return dsdn_fail(error, DSDN_E_USAGE, "--from is after --to");
}

int input_range(struct input *in, struct place *from, struct place *to, struct dsdn_error *error)
{
    int rc = input_period(in, from, to, error);
    if (rc || !is_empty(from, to)) return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the range contains no batches");
}
