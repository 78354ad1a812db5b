#include "audit/heights/review.h"

#include "adapters/celestia/light.h"
#include "audit/heights/confirm.h"
#include "audit/heights/days.h"
#include "audit/heights/network.h"
#include "audit/decide/words.h"
#include "log/archive.h"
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
    if (in->kind != INPUT_DA || in->options->to || !facts->time_ms) return;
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
    char hex[65], fact[200];
    if (facts->trust.anchor.kind <= ANCHOR_SOURCE || proven_is_vouched(facts)) return;
    dsdn_hex_encode(facts->hash, 32, hex);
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
        fact, facts->complete, hex);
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
    struct dsdn_genesis given;
    struct dsdn_error how = DSDN_ERROR_INIT;
    const int rc = dsdn_genesis_load(&given, &dsdn_io_system, in->options->genesis, error);
    if (rc) return rc;
    (void)dsdn_fail_at(&how, DSDN_E_WRONG_GENESIS, in->name, DSDN_NO_OFFSET,
                       "the source belongs to another network");
    if (dsdn_equal32(given.hash, in->genesis.hash))
        pins_agree(&in->pins, PIN_GENESIS);
    else
        pins_differ(&in->pins, PIN_GENESIS, &how);
    dsdn_genesis_free(&given);
    return DSDN_OK;
}

/* An archive is passed around, but a directory has the genesis that its owner has joined. */
static enum network_namer network_namer(const struct input *in)
{
    if (in->pins.results[PIN_GENESIS] == PIN_AGREES) return NAMED_BY_USER;
    if (in->kind == INPUT_DA && !is_directory(in->name) && peers_named(in->name)) return NAMED_BY_USER;
    return in->kind == INPUT_DA || in->kind == INPUT_LOG ? NAMED_BY_DIRECTORY : NAMED_BY_NOBODY;
}

static int check_pins(struct input *in, uint32_t given, bool is_strict, struct dsdn_error *error)
{
    if (in->pins.witness_end.height) witnesses_check_range(in);
    if (in->da) in->da->witness_time_ms = in->pins.witness_time_ms;
    const bool awaits_root =
        pins_given(in->options) & PINS_OF_ROOT; /* which may answer an earlier contradiction */
    const int rc =
        pins_check_differences(&in->pins, given, in->da && !awaits_root ? &in->da->trust : NULL, error);
    return rc || !is_strict ? rc : pins_check_compared(&in->pins, given, error);
}

int review_input(struct input *in, bool is_strict, struct dsdn_error *error)
{
    const uint32_t given = pins_given(in->options) & (PINS_OF_CHAIN | PIN_SET(PIN_GENESIS));
    int rc = in->options->genesis ? compare_genesis(in, error) : DSDN_OK;
    if (!rc) rc = check_pins(in, given, is_strict, error);
    if (rc || !in->da || in->da->complete == DSDN_HEIGHT_NONE) return rc;
    in->da->trust.network = network_namer(in);
    warn_of_limits(in);
    return DSDN_OK;
}

/* A pipe can be read only once, so its copy stands in for it. */
static int open_once_more(struct input *again, const struct input *in, const struct audit_options *options,
                          struct dsdn_error *error)
{
    if (!in->spooled.self) return input_open_watched(again, in->name, options, NULL, error);
    *again = (struct input){
        .options = options, .kind = INPUT_ARCHIVE, .name = in->name, .fd = -1, .catalogue = in->catalogue};
    const int rc = dsdn_genesis_decode(&again->genesis, in->genesis.bytes, in->genesis.len, error);
    return rc ? rc : dsdn_archive_open(&in->spooled, in->name, 0, &again->source, error);
}

/* The file is opened once more, because its proofs would change what a height means to the command. */
static int compare_with_proofs(struct input *in, struct dsdn_error *error)
{
    struct audit_options options = *in->options;
    struct input proven;
    options.state = options.from = options.to = NULL;
    options.resume = options.follow = false;
    int rc = open_once_more(&proven, in, &options, error);
    if (!rc) rc = stored_audit(&proven, true, error);
    if (!rc && proven.da && proven.da->differs.code) rc = (*error = proven.da->differs).code;
    in->pins = proven.pins;
    input_close(&proven);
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
        if (days_named(name) || (access(name, F_OK) != 0 && (celestia_named(name) || peers_named(name))))
            return true;
    }
    return false;
}

int review_unaudited(struct input *in, struct dsdn_error *error)
{
    const uint32_t given = pins_given(in->options) & PINS_OF_CHAIN;
    const bool is_file =
        in->kind == INPUT_ARCHIVE || in->spooled.self || (in->kind == INPUT_LOG && !in->temporary);
    if (!given || !is_file) return check_pins(in, given, true, error);
    /* If another source will compare the pins, this one must only not contradict them. */
    const bool is_strict = !names_network_source(in->options);
    struct dsdn_error why = DSDN_ERROR_INIT;
    const int rc = compare_with_proofs(in, &why);
    if (rc && (is_strict || dsdn_error_exit(rc) != 6)) return *error = why, rc;
    return check_pins(in, given, is_strict, error);
}
