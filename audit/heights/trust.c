#include "audit/heights/trust.h"

#include "audit/heights/network.h"
#include "audit/ignored.h"
#include "audit/verdict/words.h"
#include "log/text/plural.h"
#include "net/clock.h"

#include <stdarg.h>
#include <unistd.h>

enum {
    HOUR_MS = 3600000,
    DAY_MS = 24 * HOUR_MS,
    HEAD_OLD_MS = HOUR_MS, /* Celestia makes a block every few seconds */
    BEHIND_TRIES = 3,      /* a witness may be a block or two behind the source */
    BEHIND_MS = 2000,
};

static __attribute__((format(printf, 3, 4))) void warn(const struct audit_options *o, struct da_facts *facts, const char *format, ...)
{
    va_list args;
    if (facts->warning_cnt == DA_WARNINGS_MAX) return;
    char *text = facts->warnings[facts->warning_cnt++];
    va_start(args, format);
    (void)vsnprintf(text, DA_WARNING_CAP, format, args);
    va_end(args);
    if (!o->quiet) (void)fprintf(o->err, "dsdn-replay: warning: %s\n", text);
}

/* ---- witnesses ---- */

struct testimony {
    bool confirmed;
    bool responded; /* a witness has said that it has or lacks the header */
    struct dsdn_error why;
};

static int ask_witness(const struct audit_options *o, const char *url, uint64_t height, const uint8_t hash[32], uint32_t tries,
                       struct testimony *t, struct dsdn_error *error)
{
    enum dsdn_da_answer answer;
    uint8_t theirs[32];
    char ours[65], other[65];
    int rc = dsdn_primary_check_url(url, error);
    if (rc) return rc;
    while ((rc = celestia_witness_header(o, url, height, theirs, &answer, &t->why)) && answer == DSDN_DA_FUTURE && --tries &&
           !options_stopped(o))
        clock_sleep(BEHIND_MS);
    t->responded |= !rc || answer == DSDN_DA_FUTURE || answer == DSDN_DA_PRUNED;
    t->confirmed |= !rc;
    if (rc && answer != DSDN_DA_FUTURE && answer != DSDN_DA_PRUNED && o->witness.cnt > 1 && !o->quiet)
        (void)fprintf(o->err, "dsdn-replay: warning: a node of --witness cannot be asked: %s\n", t->why.message);
    if (rc || dsdn_equal32(hash, theirs)) return DSDN_OK;
    dsdn_hex_encode(hash, 32, ours);
    dsdn_hex_encode(theirs, 32, other);
    return dsdn_fail(error, DSDN_E_EQUIVOCATION, "height %llu: the source has header %s, but the node of --witness has %s",
                     (unsigned long long)height, ours, other);
}

static int ask_witnesses(const struct audit_options *o, uint64_t height, const uint8_t hash[32], uint32_t tries, struct testimony *t,
                         struct dsdn_error *error)
{
    int rc = DSDN_OK;
    *t = (struct testimony){.why = DSDN_ERROR_INIT};
    for (uint32_t i = 0; !rc && i < o->witness.cnt; i++)
        rc = ask_witness(o, celestia_witness_url(o->witness.items[i]), height, hash, tries, t, error);
    return rc;
}

int trust_witness_first(const struct audit_options *o, const struct dsdn_origin *anchor, uint64_t *witnessed, struct dsdn_error *error)
{
    struct testimony t;
    int rc = ask_witnesses(o, anchor->height, anchor->hash, 1, &t, error);
    if (t.confirmed) *witnessed = anchor->height;
    if (rc || t.responded || !o->witness.cnt) return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "no node of --witness can be asked: %.300s", t.why.message);
}

int trust_witness_last(const struct audit_options *o, struct da_facts *facts, bool required, struct dsdn_error *error)
{
    struct testimony t;
    if (!o->witness.cnt || facts->complete == DSDN_HEIGHT_NONE || facts->witnessed >= facts->complete) return DSDN_OK;
    int rc = ask_witnesses(o, facts->complete, facts->hash, BEHIND_TRIES, &t, error);
    if (!rc && t.confirmed) facts->witnessed = facts->complete;
    if (rc || facts->witnessed) return rc;
    if (required) return dsdn_fail(error, DSDN_E_INCOMPLETE, "no node of --witness has confirmed a header: %.300s", t.why.message);
    warn(o, facts, "no node of --witness has confirmed the last header: %.300s", t.why.message);
    return DSDN_OK;
}

/* ---- age ---- */

static void warn_of_old_head(const struct input *in, uint64_t now)
{
    struct da_facts *facts = in->da;
    char date[VERDICT_DATE_CAP];
    if (in->kind != INPUT_DA || in->options->to || !facts->time_ms || facts->time_ms + facts->lag_ms + HEAD_OLD_MS > now) return;
    uint64_t age = now - facts->time_ms;
    warn(in->options, facts,
         "the newest block of the source is %s old (%s), so nothing later was checked; the source may have stopped, or this "
         "machine's clock is wrong",
         age < 2 * (uint64_t)DAY_MS ? COUNTED(age / HOUR_MS, "hour", "hours") : COUNTED(age / DAY_MS, "day", "days"),
         verdict_date(facts->time_ms, date));
}

void trust_warn_of_expiry(const struct audit_options *options, struct da_facts *facts)
{
    const uint64_t now = clock_time();
    char hex[65];
    if (!facts->header_time_ms || facts->header_time_ms + 1000 * (uint64_t)DSDN_LIGHT_PERIOD > now) return;
    if (facts->header_height >= facts->complete || facts->witnessed >= facts->complete) return;
    facts->expired = true;
    dsdn_hex_encode(facts->hash, 32, hex);
    warn(options, facts,
         "the trusted header (height %llu) is more than %u days old, so former Celestia validators could have signed the later "
         "ones; to rule that out, compare the last header, %llu:%s, with a block explorer, or pass --witness URL",
         (unsigned long long)facts->header_height, DSDN_LIGHT_PERIOD / 86400, (unsigned long long)facts->complete, hex);
}

int trust_review(struct input *in, struct dsdn_error *error)
{
    const struct audit_options *o = in->options;
    bool is_stored = in->kind != INPUT_DA && access(in->name, F_OK) == 0;
    if (!in->da && is_stored && o->verify && !o->seed_from) warn_ignored(o, "--witness", in->name);
    if (!in->da || in->da->complete == DSDN_HEIGHT_NONE) return DSDN_OK;
    bool has_asked = in->kind == INPUT_DA && (celestia_named(in->name) || peers_named(in->name));
    int rc = has_asked ? DSDN_OK : trust_witness_last(o, in->da, in->kind == INPUT_DA, error);
    if (rc) return rc;
    warn_of_old_head(in, clock_time());
    trust_warn_of_expiry(o, in->da);
    return DSDN_OK;
}
