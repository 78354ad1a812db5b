#include "audit/tell/subject.h"

#include "adapters/celestia/namespace.h"
#include "audit/check/run.h"
#include "audit/decide/words.h"
#include "log/text/date.h"
#include "log/typed.h"

#include <stdlib.h>

/* ---- names ---- */

/* A quote would end the name early, and the rest would read as a part of the verdict. */
static void copy_name(char *out, size_t cap, const uint8_t *name, size_t len)
{
    (void)snprintf(out, cap, "%.*s", (int)len, len ? (const char *)name : "");
    out[dsdn_shown(out, strlen(out))] = 0;
    for (char *quote; (quote = strchr(out, '"'));) *quote = '\'';
}

static enum chain_kind kind_of_chain(const char *chain)
{
    if (!*chain) return CHAIN_NONE;
    if (strcmp(chain, "celestia") == 0) return CHAIN_MAIN;
    return dsdn_namespace_public_chain(chain) ? CHAIN_TEST : CHAIN_PRIVATE;
}

const char *subject_chain_kind(const struct subject *subject)
{
    static const char *const kinds[] = {[CHAIN_NONE] = NULL,
                                        [CHAIN_MAIN] = "the main chain",
                                        [CHAIN_TEST] = "a test chain",
                                        [CHAIN_PRIVATE] = "a private chain"};
    return kinds[subject->chain_kind];
}

/* ---- the period ---- */

static struct period_bound bound_at(uint64_t time_ms, bool with_time)
{
    struct period_bound bound = {.zone = "UTC"};
    char date[VERDICT_DATE_CAP];
    const int day_len = (int)strcspn(verdict_date(time_ms, date), " ");
    if (day_len != sizeof "2026-03-01" - 1) return (struct period_bound){0}; /* after the year 9999 */
    (void)snprintf(bound.day, sizeof bound.day, "%.*s", day_len, date);
    if (!with_time) return bound;
    const int len = snprintf(bound.time, sizeof bound.time, "%.5s", date + day_len + 1);
    if (time_ms % 60000)
        (void)snprintf(bound.time + len, sizeof bound.time - (size_t)len,
                       time_ms % 1000 ? ":%02u.%03u" : ":%02u", (unsigned)(time_ms / 1000 % 60),
                       (unsigned)(time_ms % 1000));
    return bound;
}

/* The value of --from or --to, in the zone in which it was written.  It is unknown unless it is a time. */
static struct period_bound bound_asked(const char *option, const char *value)
{
    struct place place;
    struct text_date date;
    if (options_place(option, value, PLACE_TIME, &place, NULL) || place.kind != PLACE_TIME)
        return (struct period_bound){0};
    if (!text_date_iso(value, &date)) return bound_at(place.number, true);
    struct period_bound bound = bound_at(place.number + (uint64_t)date.offset_ms, date.has_time);
    const int minutes = abs((int)(date.offset_ms / 60000));
    if (minutes)
        (void)snprintf(bound.zone, sizeof bound.zone, "UTC%c%02d:%02d", date.offset_ms < 0 ? '-' : '+',
                       minutes / 60, minutes % 60);
    return bound;
}

/* The source is asked first, because a shard's result is only its worker's word.  But a pipe cannot be read
 * again, and parallel ranges of days keep no batches. */
static struct period_bound first_batch_day(const struct run *run)
{
    uint64_t time_ms;
    if (run->input.kind != INPUT_STREAM && !place_batch_time(&run->input, run->done.first, &time_ms, NULL))
        return bound_at(time_ms, false);
    return run->done.first_ms ? bound_at(run->done.first_ms, false) : (struct period_bound){0};
}

static void find_period(const struct run *run, struct subject *subject)
{
    const struct period_bound unknown = {0};
    const bool has_batches = audited_batches(&run->done) != 0;
    subject->first = bound_asked("from", run->options->from);
    subject->last = bound_asked("to", run->options->to);
    if (!run->whole) return;
    const bool may_start_late = run->done.first && run->done.first <= run->input.source->first;
    if (!*subject->first.day || may_start_late) subject->first = has_batches ? first_batch_day(run) : unknown;
    if (!*subject->last.day || !run->coverage.end)
        subject->last = has_batches
                            ? bound_at(dsdn_head(dsdn_engine_state(run->session.engine))->time_ms, false)
                            : unknown;
}

static struct subject subject_of_network(const struct input *in)
{
    const struct dsdn_ev_genesis_declared *genesis = &in->genesis.event;
    struct subject subject = {0};
    copy_name(subject.network, sizeof subject.network, genesis->network_id.bytes, genesis->network_id.len);
    copy_name(subject.chain, sizeof subject.chain, genesis->da_chain_id.bytes, genesis->da_chain_id.len);
    subject.chain_kind = kind_of_chain(subject.chain);
    return subject;
}

struct subject subject_find(const struct run *run)
{
    if (!run->started) return (struct subject){0};
    struct subject subject = subject_of_network(&run->input);
    if (!catalogue_time_unit(run->input.catalogue)) find_period(run, &subject); /* others count no days */
    return subject;
}

struct subject subject_of_batches(const struct input *in, uint64_t first, uint64_t last)
{
    struct subject subject = subject_of_network(in);
    uint64_t time_ms;
    if (catalogue_time_unit(in->catalogue)) return subject;
    subject.last = bound_asked("to", in->options->to);
    if (!*subject.last.day && !place_batch_time(in, last, &time_ms, NULL))
        subject.last = bound_at(time_ms, false);
    if (!place_batch_time(in, first, &time_ms, NULL)) subject.first = bound_at(time_ms, false);
    return subject;
}

static const char *bound_words(const struct period_bound *bound, char out[BOUND_CAP])
{
    (void)snprintf(out, BOUND_CAP, "%.10s%s%.12s", bound->day, *bound->time ? " " : "", bound->time);
    return out;
}

const char *subject_period(const struct subject *subject, char out[PERIOD_CAP])
{
    const struct period_bound *first = &subject->first, *last = &subject->last;
    char from[BOUND_CAP], to[BOUND_CAP];
    bound_words(first, from);
    bound_words(last, to);
    if (!*from && !*to) return NULL;
    if (!*from)
        (void)snprintf(out, PERIOD_CAP, "up to %.23s (%.9s)", to, last->zone);
    else if (!*to)
        (void)snprintf(out, PERIOD_CAP, "from %.23s (%.9s)", from, first->zone);
    else if (strcmp(first->zone, last->zone) != 0)
        (void)snprintf(out, PERIOD_CAP, "from %.23s (%.9s) to %.23s (%.9s)", from, first->zone, to,
                       last->zone);
    else
        (void)snprintf(out, PERIOD_CAP, "from %.23s to %.23s (%.9s)", from, to, last->zone);
    return out;
}

void subject_add_clause(const struct subject *subject, char *sentence, size_t cap)
{
    char words[PERIOD_CAP], chain[CHAIN_CAP + 64] = "";
    const char *period = subject_period(subject, words);
    const size_t len = strlen(sentence);
    if (!*subject->network) return;
    if (subject->chain_kind)
        (void)snprintf(chain, sizeof chain, ", whose Celestia chain is \"%s\" (%s)", subject->chain,
                       subject_chain_kind(subject));
    (void)snprintf(sentence + len, cap - len, "; this concerns the network \"%s\"%s%s%s", subject->network,
                   period ? " " : "", period ? period : "", chain);
}

/* ---- JSON ---- */

static void put_known(struct dsdn_text *t, const char *key, const char *value)
{
    dsdn_text_key(t, key);
    if (value && *value)
        dsdn_text_string(t, value);
    else
        dsdn_text_null(t);
}

void subject_members(const struct subject *subject, struct dsdn_text *t)
{
    char words[PERIOD_CAP];
    put_known(t, "celestia_chain", subject->chain);
    dsdn_text_key(t, "period");
    if (!subject_period(subject, words)) {
        dsdn_text_null(t);
        return;
    }
    dsdn_text_open(t, '{');
    put_known(t, "first_day", subject->first.day);
    put_known(t, "last_day", subject->last.day);
    put_known(t, "text", words);
    dsdn_text_close(t, '}');
}
