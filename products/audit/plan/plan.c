#include "products/audit/plan/plan.h"

#include "products/audit/decide/pins.h"
#include "statemachine/replay.h"

#include <assert.h>
#include <limits.h>

struct condition {
    const char *text;
    bool holds;
};

static const char *first_that_holds(const struct condition *list, size_t cnt)
{
    for (size_t i = 0; i < cnt; i++)
        if (list[i].holds) return list[i].text;
    return NULL;
}

/* ---- what is asked ---- */

uint32_t pins_given(const struct audit_options *o)
{
    const bool given[PINS] = {[PIN_GENESIS] = o->genesis,
                              [PIN_HEADER] = o->trusted_header && strcmp(o->trusted_header, "node") != 0,
                              [PIN_WITNESS] = o->witness.cnt,
                              [PIN_ROOT] = o->expect_root,
                              [PIN_COSIGNERS] = o->cosigners,
                              [PIN_VALIDATORS] = o->trusted_validators};
    uint32_t set = 0;
    for (enum pin pin = 0; pin < PINS; pin++) set |= given[pin] ? PIN_SET(pin) : 0;
    return set;
}

static const char *misuse_of_run(const struct audit_options *o, enum source_kind source)
{
    const struct condition misuses[] = {
        {"--trusted-state requires a Celestia source; for other sources, use --from checkpoint:FILE",
         o->trusted_state && source != SOURCE_NODE},
        {"--trusted-validators requires --trusted-state FILE", o->trusted_validators && !o->trusted_state},
        {"--resume cannot be used with --repeat", o->resume && o->repeat > 1},
        {"--follow cannot be used with --repeat", o->follow && o->repeat > 1},
        {"--perturb requires --repeat 2 or more", o->perturb && o->repeat < 2},
        {"--reexecute requires --verify and --objects DIR", o->reexecute && (!o->verify || !o->objects)},
        {"--reexecute cannot be used with --resume or --follow", o->reexecute && (o->resume || o->follow)},
        {"--receipts cannot be used with --resume", o->receipts && o->resume},
        {"--objects requires --reexecute", o->objects && !o->reexecute},
        {"--allow-rejected requires --preconfirmation", o->allow_rejected && !o->preconfirmation},
        {"--preconfirmation requires --verify, and cannot be used with --follow or --resume",
         o->preconfirmation && (!o->verify || o->follow || o->resume)},
        {"--keep-checkpoints requires --verify", o->keep_checkpoints && !o->verify},
        {"--cosigners requires --verify and cannot be used with --resume or --follow",
         o->cosigners && (!o->verify || o->resume || o->follow)},
    };
    return first_that_holds(misuses, sizeof misuses / sizeof *misuses);
}

static const char *misuse_of_follow(const struct audit_options *o, enum source_kind source)
{
    if (source == SOURCE_DAYS || source == SOURCE_DAYS_URL)
        return "a ledger's URL or a folder of days cannot be followed; follow celestia:URL, "
               "or repeat the command with --state DIR, which reads only what is new";
    if (source == SOURCE_DIRECTORY || source == SOURCE_MISSING) return NULL;
    if (!source_is_network(source))
        return "--follow requires a log directory or celestia:URL; this source does not grow";
    if (o->state) return NULL;
    return source == SOURCE_NODE ? "--follow with a Celestia source requires --state DIR to store the log"
                                 : "--follow with a ticket requires --state DIR to store the log";
}

static int read_values(const struct audit_options *o, struct audit_plan *p, struct dsdn_error *error)
{
    int rc = options_place("from", o->from, PLACES_FROM, &p->from, error);
    if (!rc) rc = options_place("to", o->to, PLACES_TO, &p->to, error);
    if (!rc && o->expect_root) rc = options_hex32("expect-root", o->expect_root, p->root, error);
    if (rc) return rc;
    const int level = o->require ? assurance_find(o->require) : ASSURANCE_NONE;
    if (level < 0)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--require expects consistent, authorised, included or canonical, not \"%.40s\"",
                         o->require);
    p->required = (enum assurance)level;
    const char *misuse = p->errand.kind == ERRAND_RUN ? misuse_of_run(o, p->source) : NULL;
    if (!misuse && o->follow) misuse = misuse_of_follow(o, p->source);
    return misuse ? dsdn_fail(error, DSDN_E_USAGE, "%s", misuse) : DSDN_OK;
}

/* Only a plain replay goes without checks, and its verdict says so. */
static uint32_t choose_checks(const struct audit_options *o, const struct audit_plan *p)
{
    if (p->errand.kind != ERRAND_RUN || o->verify || p->required >= ASSURANCE_AUTHORISED)
        return DSDN_CHECK_ALL;
    return o->hashes || p->required ? DSDN_CHECK_BODY | DSDN_CHECK_EVENT_IDS : 0;
}

static void choose_evidence(const struct audit_options *o, struct audit_plan *p)
{
    const bool is_copy = p->errand.kind == ERRAND_COPY;
    const bool is_live =
        p->source == SOURCE_DAYS_URL || p->source == SOURCE_NODE || p->source == SOURCE_TICKET;
    const bool only_replays = p->errand.kind == ERRAND_RUN && !o->verify;
    p->takes_signed = is_copy || assurance_takes_signed(p->required);
    /* A copy reads them only to compare a pin, and --follow would have to read them at each look. */
    p->reads_stored = is_copy || o->follow;
    p->reads_proofs = (p->pins & PINS_OF_CHAIN) || !p->reads_stored;
    p->needs_proofs = !p->takes_signed && (!only_replays || p->required || p->reads_proofs);
    p->asks_for_newest = !is_copy && !o->to && !o->given && (!o->at || strcmp(o->at, "tip") == 0);
    p->must_be_recent = p->asks_for_newest && is_live && !only_replays;
}

/* ---- short cuts, none of which may change a result ---- */

static void choose_skip(const struct audit_options *o, struct audit_plan *p)
{
    const bool takes_nothing_on_trust = p->errand.signs || o->cosigners;
    const bool needs_every_state = o->keep_checkpoints || o->repeat > 1 || o->preconfirmation;
    const bool shows_period =
        p->errand.sees_batches || o->receipts || o->reexecute || o->events_out || o->fingerprint;
    p->can_resume = !takes_nothing_on_trust && !o->key && o->repeat <= 1 && !o->preconfirmation &&
                    !o->receipts && !o->reexecute && !o->follow && p->from.kind != PLACE_HEIGHT;
    if (o->verify && !takes_nothing_on_trust && !needs_every_state && p->from.kind != PLACE_CHECKPOINT)
        p->skip = shows_period ? SKIP_TO_PERIOD : SKIP_ALL;
}

/* A run for a period cannot look on, because its batches are known only afterwards. */
static void choose_watch(const struct audit_options *o, struct audit_plan *p)
{
    const bool is_whole = p->from.kind <= PLACE_GENESIS && (!p->to.kind || p->to.kind == PLACE_HEIGHT);
    if (is_whole && !p->errand.needs_replay && !o->resume && o->repeat <= 1 && !o->keep_checkpoints)
        p->watch = WATCH_ITSELF;
    else if (o->verify && o->state && !o->follow && !o->given)
        p->watch = WATCH_STAND_IN;
}

/* What needs the batches themselves, or only a part of the log. */
static const char *needs_one_pass(const struct audit_options *o, const struct audit_plan *p)
{
    const bool days = p->source == SOURCE_DAYS || p->source == SOURCE_DAYS_URL;
    const struct condition reasons[] = {
        {"this command", p->errand.sees_batches && !p->errand.brings_ranges},
        {"--from", p->from.kind > PLACE_GENESIS},
        {"--to", o->to},
        {"--follow", o->follow},
        {"--repeat", o->repeat > 1},
        {"--receipts", o->receipts},
        {"--reexecute", o->reexecute},
        {"--preconfirmation", o->preconfirmation},
        {"--fingerprint", o->fingerprint},
        {"--root-every", o->root_every},
        {"--keep-checkpoints", o->keep_checkpoints},
        {"--state", days && o->state},
        {"a ticket", p->source == SOURCE_TICKET},
        {"--resume", days && o->resume},
    };
    return first_that_holds(reasons, sizeof reasons / sizeof *reasons);
}

/* A run that must see every batch could watch one pass, but has to replay what ranges derive.  That pays only
 * with more processors than one pass can use. */
static bool gains_from_head_start(const struct audit_options *o, const struct audit_plan *p, unsigned jobs)
{
    const bool has_period = p->from.kind > PLACE_GENESIS || o->to;
    const bool adds_replay = !has_period && !p->errand.needs_replay && (p->skip != SKIP_ALL || o->root_every);
    if (o->follow || o->resume || o->given || p->errand.brings_ranges) return false;
    if (p->from.kind == PLACE_HEIGHT) return false; /* one follower must pass that height */
    return jobs > (adds_replay ? 2 : 1) && source_is_network(p->source) && p->source != SOURCE_NODE;
}

static void choose_division(const struct audit_options *o, struct audit_plan *p, unsigned jobs)
{
#ifdef __wasm__
    jobs = 1; /* a division needs processes, and the verifier has only threads */
#endif
    if (!o->verify || (jobs == 1 && !o->checkpoints && !p->errand.brings_ranges)) return;
    const char *reason = needs_one_pass(o, p);
    const bool has_one_thread = jobs == 1 && !o->resume && !p->errand.brings_ranges;
    if (!reason && !has_one_thread)
        p->division = DIVIDE_IN_RANGES;
    else if (gains_from_head_start(o, p, jobs))
        p->division = DIVIDE_FOR_HEAD_START;
    else if (o->checkpoints &&
             !gains_from_head_start(o, p, UINT_MAX)) /* a command must not fail for the lack of processors */
        p->one_pass = reason;
}

int plan_make(const struct audit_options *o, struct errand errand, enum source_kind source, unsigned jobs,
              struct audit_plan *p, struct dsdn_error *error)
{
    *p = (struct audit_plan){.errand = errand, .source = source, .pins = pins_given(o)};
    const int rc = read_values(o, p, error);
    if (rc) return rc;
    p->checks = choose_checks(o, p);
    choose_evidence(o, p);
    if (errand.kind != ERRAND_RUN) return DSDN_OK;
    choose_skip(o, p);
    choose_watch(o, p);
    choose_division(o, p, jobs);
    assert(p->reads_proofs || o->follow);
    return DSDN_OK;
}
