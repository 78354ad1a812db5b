#include "products/audit/heights/review.h"

#include "adapters/celestia/verify/light.h"
#include "products/audit/heights/confirm.h"
#include "products/audit/decide/verdict.h"
#include "products/audit/decide/words.h"
#include "log/text/plural.h"
#include "net/clock.h"

#include <inttypes.h>
#include <stdarg.h>
#include <unistd.h>

enum {
    HOUR_MS = 3600000,
    DAY_MS = 24 * HOUR_MS,
    HEAD_OLD_MS = HOUR_MS, /* Celestia makes a block every few seconds */
};

/* ---- warnings ---- */

static __attribute__((format(printf, 3, 4))) void warn(const struct audit_options *o, struct da_facts *facts,
                                                       const char *format, ...)
{
    va_list args;
    if (facts->warning_cnt == DA_WARNINGS_MAX) return;
    char *text = facts->warnings[facts->warning_cnt++];
    va_start(args, format);
    (void)vsnprintf(text, DA_WARNING_CAP, format, args);
    va_end(args);
    if (!o->quiet) (void)fprintf(o->err, "dsdn-replay: warning: %s\n", text);
}

static void warn_of_old_head(const struct input *in)
{
    struct da_facts *facts = in->da;
    const uint64_t now = clock_time(), age = now - facts->time_ms;
    char date[VERDICT_DATE_CAP];
    if (in->kind != INPUT_DA || in->plan.to.kind || !facts->time_ms || facts->key_end.height) return;
    if (facts->time_ms + facts->lag_ms + HEAD_OLD_MS > now) return;
    warn(
        in->options, facts,
        "the newest block of the source is %s old (%s), so nothing later was checked; the source may have stopped, or this "
        "machine's clock is wrong",
        age < 2 * (uint64_t)DAY_MS ? COUNTED(age / HOUR_MS, "hour", "hours")
                                   : COUNTED(age / DAY_MS, "day", "days"),
        verdict_date(facts->time_ms, date));
}

void review_vouches(const struct audit_options *options, struct da_facts *facts)
{
    const struct vouch *best = trust_best_vouch(&facts->trust, facts->complete);
    char fact[200];
    if (facts->trust.anchor.kind <= ANCHOR_SOURCE || proven_is_vouched(facts)) return;
    if (best->reach && trust_has_expired(best->reach_ms, clock_time()))
        (void)snprintf(
            fact, sizeof fact,
            "the trusted header (height %" PRIu64
            ") is more than %u days old, so former Celestia validators could have signed the later ones",
            best->reach, DSDN_LIGHT_PERIOD / 86400);
    else
        (void)snprintf(
            fact, sizeof fact,
            "nobody has vouched for the saved headers, so they may be of another chain than Celestia's");
    warn(
        options, facts,
        "%s; to rule that out, pass --witness URL or a recent --trusted-header, or compare the last header, %" PRIu64
        ":%s, with a block explorer",
        fact, facts->complete, HEX(facts->hash));
}

static void warn_of_limits(struct input *in)
{
    const struct audit_options *o = in->options;
    struct da_facts *facts = in->da;
    const struct trust *t = &facts->trust;
    const struct vouch *witness = &t->vouches[VOUCHER_WITNESS];
    if (t->conflict.height)
        warn(o, facts, "%s; only a header from that height on can decide between them",
             conflict_text(&t->conflict, (char[CONFLICT_TEXT_CAP]){0}));
    if (t->exact_from > facts->start)
        warn(
            o, facts,
            "the heights below %" PRIu64
            " were not checked again since an earlier release or other rules saved them, so misconduct there may be "
            "missing; to check them, run a whole audit once with this --state and a source that has all heights",
            t->exact_from);
    warn_of_old_head(in);
    review_vouches(o, facts);
    if (in->pins.results[PIN_WITNESS] == PIN_AGREES && witness->linked < facts->complete &&
        witness->header.time_ms + HEAD_OLD_MS < facts->time_ms)
        warn(o, facts, "the witness is behind and has confirmed only the heights up to %" PRIu64,
             witness->linked);
}

/* ---- pins ---- */

/* A source of another network has usually been refused before anything was read from it. */
static int compare_genesis(struct input *in, struct dsdn_error *error)
{
    const int rc = require_genesis(in->options, in->genesis.hash, in->name, error);
    if (!rc && in->options->genesis) pins_agree(&in->pins, PIN_GENESIS);
    if (rc == DSDN_E_WRONG_GENESIS) pins_differ(&in->pins, PIN_GENESIS, error);
    return rc;
}

static int check_pins(struct input *in, bool is_strict, struct dsdn_error *error)
{
    const uint32_t given = in->plan.pins & (PINS_OF_CHAIN | PIN_SET(PIN_GENESIS));
    const bool awaits_root = in->plan.pins & PINS_OF_ROOT; /* which may answer an earlier contradiction */
    if (in->pins.witness_end.height) witnesses_check_range(in);
    if (in->da && !*in->pins.obstacles[PIN_HEADER])
        memcpy(in->pins.obstacles[PIN_HEADER], in->da->gap, sizeof in->da->gap);
    int rc = compare_genesis(in, error);
    if (!rc)
        rc = pins_check_differences(&in->pins, given, in->da && !awaits_root ? &in->da->trust : NULL, error);
    return rc || !is_strict ? rc : pins_check_compared(&in->pins, given, error);
}

static void tell_of_pruning(const struct input *in)
{
    const struct proven source = input_proven(in);
    if (!proven_is_pruned(&source) || plan_checkpoint(&in->plan) || in->options->quiet) return;
    (void)fprintf(
        in->options->err,
        "dsdn-replay: the directory is pruned, and is read from its own checkpoint after batch %" PRIu64
        "%s\n",
        source.first - 1,
        input_stored(in)->first < source.first ? "; --require authorised reads earlier batches" : "");
}

int review_input(struct input *in, bool is_strict, struct dsdn_error *error)
{
    const int rc = check_pins(in, is_strict, error);
    if (rc || !in->da || in->da->complete == DSDN_HEIGHT_NONE) return rc;
    tell_of_pruning(in);
    warn_of_limits(in);
    return DSDN_OK;
}

/* ---- commands without a verdict ---- */

/* A follower stops as soon as the period is final.  So a saved log may have later batches that this run has
 * not confirmed, and that the question does not read. */
static bool is_settled_period(const struct input *in)
{
    const struct place *to = &in->plan.to;
    uint64_t time_ms = 0;
    if (in->kind != INPUT_DA || in->da->settled <= in->source->first) return false;
    if (to->kind != PLACE_TIME) return to->kind == PLACE_SEQUENCE && to->number < in->da->settled;
    const bool is_read = !place_batch_time(in, in->da->settled - 1, &time_ms, NULL);
    return !dsdn_source_seek(in->source, in->source->first, NULL) && is_read && time_ms > to->number;
}

int review_question(struct input *in, struct dsdn_error *error)
{
    const struct da_facts *da = in->da;
    struct proven source = input_proven(in);
    if (source.first && plan_checkpoint(&in->plan)) source.base.kind = BASE_CHECKPOINT;
    const struct asked asked = {
        .checks = in->plan.checks, .required = in->plan.required, .pins = in->plan.pins};
    const uint64_t next = da && da->closed_end          ? da->closed_end
                          : da && is_settled_period(in) ? da->settled
                                                        : source.first + in->source->count;
    int rc = check_pins(in, true, error);
    if (!rc) rc = verdict_check_question(&asked, &source, &in->pins, next, error);
    if (!rc) rc = input_check_age(in, error);
    if (rc || in->options->quiet) return rc;
    tell_of_pruning(in);
    if (da && da->unproven.cnt && !da->unproven.is_read)
        (void)fprintf(in->options->err, "dsdn-replay: %s\n",
                      unproven_words(da, (char[UNPROVEN_WORDS_CAP]){0}));
    return rc;
}

/* `diff` and `bisect` take two sources.  Either may end in @PLACE. */
static bool names_network_source(const struct audit_options *o)
{
    for (uint32_t i = 0; i < o->arguments.cnt; i++) {
        char name[INPUT_DIR_MAX];
        (void)snprintf(name, sizeof name, "%s", o->arguments.items[i]);
        char *place = strrchr(name, '@');
        if (place && access(name, F_OK) != 0) *place = 0;
        if (source_is_network(source_kind_of(name))) return true;
    }
    return false;
}

int review_copy(struct input *in, struct dsdn_error *error)
{
    /* If another source will compare the pins, this one must only not contradict them. */
    const bool is_strict =
        in->kind == INPUT_DA || !(in->plan.pins & PINS_OF_CHAIN) || !names_network_source(in->options);
    const int rc = check_pins(in, is_strict, error);
    return rc ? rc : input_lacks_key(in, error);
}
