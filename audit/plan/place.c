/* place.c: from the places that --from, --to and --at name to batches (source.h).
 *
 * Neither the time nor the origin height of a batch ever decreases, so a binary search finds the border of a
 * range.  A border is a sequence number: the first batch of the range, or the first one after it.  The range
 * covers a place only if something beyond its border shows that no batch is missing. */
#include "audit/derive/celestia.h"
#include "audit/derive/source.h"
#include "log/text/date.h"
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

/* As the end of a range, a height then means what had been posted by it, and not an origin. */
static bool was_followed(const struct input *in)
{
    return in->da && !in->kept_proofs;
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
    struct dsdn_source *source = in->source;
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    struct dsdn_header header;
    int rc = dsdn_source_seek(source, sequence, error);
    if (!rc) rc = dsdn_source_next(source, &buffer, &record, error);
    if (!rc) rc = dsdn_record_check(&record, error);
    if (!rc) rc = verified_check(&in->verified, sequence, &record, error);
    if (!rc) rc = dsdn_header_decode(record.batch, record.len, &header, error);
    if (!rc) *mark = kind == PLACE_TIME ? header.time_ms : header.origin.height;
    dsdn_buffer_free(&buffer);
    return rc;
}

int place_batch_time(const struct input *in, uint64_t sequence, uint64_t *time_ms, struct dsdn_error *error)
{
    return read_mark(in, sequence, PLACE_TIME, time_ms, error);
}

/* ---- coverage ---- */

/* Proofs cover no time: a batch reaches the chain after its own time, and after an outage much later. */
static bool proofs_reach(const struct input *in, const struct place *to, uint64_t next)
{
    const struct da_facts *da = in->da;
    if (!da || da->complete == DSDN_HEIGHT_NONE || next < da->next) return false;
    return to->kind == PLACE_HEIGHT && da->complete >= to->number;
}

static bool covers_end(struct input *in, const struct place *to, uint64_t next)
{
    uint64_t mark;
    if (!needs_search(to)) return to->kind != PLACE_SEQUENCE || next > to->number;
    if (closed_end(in)) return next >= closed_end(in);
    if (proofs_reach(in, to, next)) return true;
    if (to->kind == PLACE_HEIGHT && was_followed(in)) return false;
    return !read_mark(in, next, to->kind, &mark, NULL) && mark > to->number;
}

static bool covers_start(struct input *in, const struct place *from, uint64_t first)
{
    uint64_t mark;
    if (!first || from->kind == PLACE_NONE || from->kind == PLACE_CHECKPOINT) return true;
    if (!needs_search(from)) return first <= from->number;
    return !read_mark(in, first - 1, from->kind, &mark, NULL) && mark < from->number;
}

static int check_border(struct input *in, const struct place *place, bool end, uint64_t border,
                        struct dsdn_error *error)
{
    char time[48], when[80] = "";
    uint64_t mark;
    if (end ? covers_end(in, place, border) : covers_start(in, place, border)) return DSDN_OK;
    if (!border) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the range contains no batches");
    const uint64_t outermost = end ? border - 1 : border;
    if (needs_search(place) && !read_mark(in, outermost, place->kind, &mark, NULL)) {
        event_batch_time(in->catalogue, mark, time, sizeof time);
        if (place->kind == PLACE_TIME)
            (void)snprintf(when, sizeof when, " (%s)", time);
        else
            (void)snprintf(when, sizeof when, " (origin height %" PRIu64 ")", mark);
    }
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the source %s batch %" PRIu64 "%s, %s %s",
                     end ? "ends after" : "starts at", outermost, when,
                     needs_search(place) ? end ? "and may lack batches up to" : "and may lack batches since"
                     : end               ? "before"
                                         : "after",
                     !end              ? "--from"
                     : in->options->at ? "--at; omit --at for its newest state"
                                       : "--to");
}

int input_covers(struct input *in, uint64_t first, uint64_t next, struct dsdn_error *error)
{
    struct place from, to;
    int rc = options_place("from", in->options->from, PLACES_FROM, &from, error);
    if (!rc) rc = options_place("to", in->options->to, PLACES_TO, &to, error);
    if (!rc) rc = check_border(in, &from, false, first, error);
    return rc ? rc : check_border(in, &to, true, next, error);
}

void input_warn_unless_covered(struct input *in, uint64_t first, uint64_t next)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (input_covers(in, first, next, &why)) input_warn(in, "%s", why.message);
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
        if (rc && dsdn_error_exit(rc) != 4) {
            if (error) *error = why;
            return rc;
        }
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
    if (!rc && damage.code && error) *error = damage;
    return rc ? rc : damage.code;
}

static int no_batches(const struct input *in, const struct place *place, bool end, struct dsdn_error *error)
{
    char time[48];
    if (place->kind == PLACE_HEIGHT)
        return dsdn_fail_at(error, DSDN_E_NOT_FOUND, in->name, DSDN_NO_OFFSET,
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
    if (!needs_search(place)) return DSDN_OK;
    if (end && closed_end(in)) {
        review_time(in, place, end, closed_end(in));
        *place = (struct place){PLACE_SEQUENCE, closed_end(in) - 1, NULL};
        return in->source->count ? dsdn_source_seek(in->source, in->source->first, error) : DSDN_OK;
    }
    if (end && place->kind == PLACE_HEIGHT && was_followed(in)) {
        *place = (struct place){in->da->next ? PLACE_SEQUENCE : PLACE_NONE, in->da->next - 1, NULL};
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
    } else if (end && border == next && in->options->follow && !covers_end(in, place, border)) {
        if (place->kind == PLACE_HEIGHT) place->kind = PLACE_NONE;
    } else {
        if (border == (end ? first : next)) return no_batches(in, place, end, error);
        if (must_cover) rc = check_border(in, place, end, border, error);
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
