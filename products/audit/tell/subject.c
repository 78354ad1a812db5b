#include "products/audit/tell/subject.h"

#include "adapters/celestia/verify/namespace.h"
#include "products/audit/check/run.h"
#include "products/audit/decide/words.h"
#include "products/audit/tell/members.h"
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

/* One end of it. */
struct bound {
    uint64_t time_ms;
    char text[32]; /* 2026-03-01, or 2026-03-01 14:30; "": it is not known */
    char zone[16]; /* UTC, or UTC+07:00 if the user has given an offset */
};

static struct bound bound_at(uint64_t time_ms, int64_t offset_ms, bool with_time)
{
    struct bound b = {.time_ms = time_ms};
    char date[VERDICT_DATE_CAP];
    const int minutes = abs((int)(offset_ms / 60000));
    if (strcspn(verdict_date(time_ms + (uint64_t)offset_ms, date), " ") != DAY_CAP - 1)
        return b; /* after the year 9999 */
    const int len = snprintf(b.text, sizeof b.text, with_time ? "%.16s" : "%.10s", date);
    if (with_time && time_ms % 60000)
        (void)snprintf(b.text + len, sizeof b.text - (size_t)len, time_ms % 1000 ? ":%02u.%03u" : ":%02u",
                       (unsigned)(time_ms / 1000 % 60), (unsigned)(time_ms % 1000));
    (void)snprintf(b.zone, sizeof b.zone, minutes ? "UTC%c%02d:%02d" : "UTC", offset_ms < 0 ? '-' : '+',
                   minutes / 60 % 100, minutes % 60);
    return b;
}

/* The value of --from or --to, in the zone in which it was written.  It is unknown unless it is a time. */
static struct bound bound_asked(const char *option, const char *value)
{
    struct place place;
    struct text_date date;
    if (options_place(option, value, PLACE_TIME, &place, NULL) || place.kind != PLACE_TIME)
        return (struct bound){0};
    return text_date_iso(value, &date) ? bound_at(place.number, date.offset_ms, date.has_time)
                                       : bound_at(place.number, 0, true);
}

static void write_period(const struct bound *from, const struct bound *to, char out[PERIOD_CAP])
{
    if (!*from->text && *to->text)
        (void)snprintf(out, PERIOD_CAP, "up to %.23s (%.9s)", to->text, to->zone);
    else if (*from->text && !*to->text)
        (void)snprintf(out, PERIOD_CAP, "from %.23s (%.9s)", from->text, from->zone);
    else if (strcmp(from->zone, to->zone) != 0)
        (void)snprintf(out, PERIOD_CAP, "from %.23s (%.9s) to %.23s (%.9s)", from->text, from->zone, to->text,
                       to->zone);
    else if (*from->text)
        (void)snprintf(out, PERIOD_CAP, "from %.23s to %.23s (%.9s)", from->text, to->text, to->zone);
}

static struct bound bound_covered(const struct bound *asked, uint64_t time_ms)
{
    if (*asked->text && asked->time_ms == time_ms) return *asked;
    return time_ms ? bound_at(time_ms - time_ms % 1000, 0, true) : (struct bound){0};
}

/* The times are those that the evidence covers; 0: unknown. */
static void set_period(struct subject *subject, const struct input *in, uint64_t from_ms, uint64_t until_ms)
{
    const struct bound from = bound_asked("from", in->options->from), to = bound_asked("to", in->options->to);
    const struct bound first = bound_covered(&from, from_ms), last = bound_covered(&to, until_ms);
    if (catalogue_time_unit(in->catalogue)) return; /* it counts no days */
    (void)snprintf(subject->first_day, DAY_CAP, "%.10s", first.text);
    (void)snprintf(subject->last_day, DAY_CAP, "%.10s", last.text);
    write_period(&first, &last, subject->period);
    if ((*from.text && from.time_ms != from_ms) || (*to.text && to.time_ms != until_ms))
        write_period(*from.text || from_ms > to.time_ms ? &from : &first, &to, subject->asked);
}

static uint64_t batch_time(const struct input *in, uint64_t sequence)
{
    uint64_t time_ms;
    return in->kind == INPUT_STREAM || place_batch_time(in, sequence, &time_ms, NULL) ? 0 : time_ms;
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

/* A period outside the source has no evidence, so the source's own times tell the reader what is there. */
struct subject subject_find(const struct run *run)
{
    const struct input *in = &run->input;
    const struct coverage *c = &run->coverage;
    const struct bound from = bound_asked("from", run->options->from),
                       to = bound_asked("to", run->options->to);
    const bool is_empty =
        in->source && in->catalogue && !audited_batches(&run->done) && (*from.text || *to.text);
    const uint64_t oldest = is_empty ? batch_time(in, in->source->first) : 0;
    const bool is_too_early = *to.text && to.time_ms < oldest;
    if (!run->started && !is_too_early) return (struct subject){0};
    struct subject subject = subject_of_network(in);
    if (is_too_early)
        set_period(&subject, in, oldest, 0);
    else if (!run->whole)
        set_period(&subject, in, from.time_ms, to.time_ms);
    else if (is_empty && !c->until_ms)
        set_period(&subject, in, oldest, dsdn_head(dsdn_engine_state(run->session.engine))->time_ms);
    else
        set_period(&subject, in, c->from_ms, c->until_ms);
    return subject;
}

struct subject subject_of_batches(const struct input *in, uint64_t first, uint64_t last)
{
    struct subject subject = subject_of_network(in);
    const struct bound to = bound_asked("to", in->options->to);
    const uint64_t until_ms = *to.text ? to.time_ms : batch_time(in, last);
    set_period(&subject, in, batch_time(in, first), until_ms);
    return subject;
}

const char *subject_words(const struct subject *s, char out[SUBJECT_CAP])
{
    const bool is_partial = *s->asked && *s->period;
    (void)snprintf(out, SUBJECT_CAP, "\"%s\"%s%s%s%s", s->network, *s->asked || *s->period ? " " : "",
                   s->asked, is_partial ? ", but this copy covers only the time " : "", s->period);
    return out;
}

void subject_add_clause(const struct subject *subject, char *sentence, size_t cap)
{
    char chain[CHAIN_CAP + 64] = "";
    const size_t len = strlen(sentence);
    if (!*subject->network) return;
    if (subject->chain_kind)
        (void)snprintf(chain, sizeof chain, "%s Celestia chain is \"%s\" (%s)",
                       *subject->asked ? "; its" : ", whose", subject->chain, subject_chain_kind(subject));
    (void)snprintf(sentence + len, cap - len, "; this concerns the network %s%s",
                   subject_words(subject, (char[SUBJECT_CAP]){0}), chain);
}

void subject_members(const struct subject *subject, struct dsdn_text *t)
{
    member_text(t, "celestia_chain", subject->chain);
    if (!member_key(t, "period", *subject->period)) return;
    dsdn_text_open(t, '{');
    member_text(t, "first_day", subject->first_day);
    member_text(t, "last_day", subject->last_day);
    member_text(t, "text", subject->period);
    if (*subject->asked) member_text(t, "asked", subject->asked);
    dsdn_text_close(t, '}');
}
