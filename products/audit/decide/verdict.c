#include "products/audit/decide/verdict.h"

#include "products/audit/decide/words.h"
#include "log/text/plural.h"

#include <assert.h>
#include <inttypes.h>

/* ---- assurance ---- */

static const char *const levels[] = {"none", "consistent", "authorised", "included", "canonical"};

const char *assurance_name(enum assurance level)
{
    return levels[level];
}

int assurance_find(const char *name)
{
    for (int i = ASSURANCE_CONSISTENT; i <= ASSURANCE_CANONICAL; i++)
        if (strcmp(levels[i], name) == 0) return i;
    return -1;
}

static bool has_followed_root(const struct da_facts *da, const struct audited *a)
{
    return proven_whole(da) && a->next == da->next && !dsdn_zero32(da->root);
}

/* The heights start at the genesis, and the last state was computed from there: by the audit, or at least by
 * the follower, whose root the audit has arrived at. */
static bool reaches_genesis(const struct proven *source, const struct audited *a)
{
    const struct da_facts *da = source->da;
    return da->start <= da->da_start && (source->base.kind == BASE_GENESIS || has_followed_root(da, a));
}

/* Of batches without a fault or a gap. */
static enum assurance assurance_shown(const struct asked *asked, const struct proven *source,
                                      const struct audited *a, const struct pins *pins)
{
    const struct da_facts *da = source->da;
    if (source->base.kind == BASE_UNKNOWN) return ASSURANCE_NONE;
    if (proven_below(da, a->next)) {
        const bool is_in_doubt = pins_check_compared(pins, asked->pins & PINS_OF_CHAIN, NULL) != DSDN_OK;
        if (!pins_name_network(pins) || !proven_is_anchored(da) || is_in_doubt || a->next > da->included)
            return ASSURANCE_AUTHORISED;
        return reaches_genesis(source, a) ? ASSURANCE_CANONICAL : ASSURANCE_INCLUDED;
    }
    if (!(asked->checks & DSDN_CHECK_BODY)) return ASSURANCE_NONE;
    if (!(asked->checks & DSDN_CHECK_SIGNATURES)) return ASSURANCE_CONSISTENT;
    return source->derived && pins_name_network(pins) ? ASSURANCE_CANONICAL : ASSURANCE_AUTHORISED;
}

/* ---- the bar ----
 *
 * It follows from the options and the genesis.  Nothing else in the source can lower it. */

static enum assurance assurance_required(const struct asked *asked, const struct proven *source)
{
    if (asked->required || !asked->verify) return asked->required;
    if (!source->on_celestia) return ASSURANCE_AUTHORISED;
    const bool user_trusts_state =
        source->base.kind == BASE_CHECKPOINT || (source->kind == PROVEN_NETWORK && source->first);
    return user_trusts_state ? ASSURANCE_INCLUDED : ASSURANCE_CANONICAL;
}

static const char *why_not_higher(const struct proven *source, enum assurance shown, uint64_t next)
{
    const struct da_facts *da = source->da;
    if (shown == ASSURANCE_INCLUDED && proven_is_pruned(source))
        return "the directory is pruned, and was read from its own checkpoint; to trust that, pass --require included";
    if (shown == ASSURANCE_INCLUDED) return "the log starts from a trusted state, not from genesis";
    if (shown != ASSURANCE_AUTHORISED) return "not all batches were checked";
    if (!source->on_celestia) return "the network is not on Celestia";
    if (!proven_below(da, next))
        return "no Celestia proofs show these batches; use a source with proofs, or pass --require authorised";
    if (!proven_is_anchored(da) && proven_is_pruned(source))
        return "the directory is pruned, so only it names its Celestia chain; pass --require included with --witness URL "
               "or --trusted-header HEIGHT:HASH, or pass --require authorised";
    if (!proven_is_anchored(da))
        return "only the source names its Celestia chain; pass --trusted-header HEIGHT:HASH";
    if (source->kind == PROVEN_NETWORK && source->saved)
        return "--state has batches that this source does not reach, so use a newer source or an empty directory";
    return "the latest batches are not on Celestia; to accept them, pass --require authorised";
}

static int check_bar(const struct asked *asked, const struct proven *source, const struct pins *pins,
                     enum assurance shown, uint64_t next, struct dsdn_error *error)
{
    const enum assurance required = assurance_required(asked, source);
    const struct da_facts *da = source->da;
    if (required && !assurance_takes_signed(asked->required) && !pins_name_network(pins))
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "only the source itself says which network this is; pass its --genesis (the file or the "
            "hash) or --expect-root, or ask for less with --require authorised");
    if (shown >= required) return DSDN_OK;
    const char *gap = da && !proven_below(da, next) ? da->gap : "";
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "assurance is %s, below the required %s: %s%s%s%s",
                     assurance_name(shown), assurance_name(required), why_not_higher(source, shown, next),
                     *gap ? " (" : "", gap, *gap ? ")" : "");
}

int verdict_check_bar(const struct asked *asked, const struct proven *source, const struct pins *pins,
                      uint64_t next, struct dsdn_error *error)
{
    const enum assurance shown = assurance_shown(asked, source, &(struct audited){.next = next}, pins);
    return check_bar(asked, source, pins, shown, next, error);
}

int verdict_check_question(const struct asked *asked, const struct proven *source, const struct pins *pins,
                           uint64_t next, struct dsdn_error *error)
{
    const struct da_facts *da = source->da;
    const bool may_have_proofs = source->on_celestia && source->kind != PROVEN_STORY;
    if (may_have_proofs && !proven_whole(da) && !assurance_takes_signed(asked->required))
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "no Celestia proofs show these batches%s%s; use a source with proofs, or pass "
                         "--require authorised",
                         da ? ": " : "", da ? da->gap : "");
    if (may_have_proofs && proven_is_pruned(source) && !asked->required)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the directory is pruned, and no pin shows that its state after batch %" PRIu64
                         " is true; to trust it, pass --require authorised, or --require included with pins",
                         source->first - 1);
    return verdict_check_bar(asked, source, pins, next, error);
}

/* ---- pins ---- */

/* The expected root is that of --to, so a copy that ends earlier cannot contradict it.  Without --to, it may
 * be that of a batch which the proofs do not show yet. */
static bool has_expected_root(const struct asked *asked, const struct da_facts *da, const struct found *found)
{
    const bool has_left_out = da && da->unproven.cnt && !da->unproven.is_read && asked->end == UINT64_MAX;
    const bool is_short = !found->coverage.end || has_left_out;
    return asked->expected_root && (!is_short || dsdn_equal32(asked->expected_root, found->root));
}

void verdict_wrong_root(const uint8_t root[32], uint64_t next, bool has_to, struct dsdn_error *error)
{
    const bool may_have_grown = !has_to && next > 1;
    (void)dsdn_fail(error, DSDN_E_ROOT, "the state root is %s, not the expected one%s", HEX(root),
                    may_have_grown ? "; if you expect the root of an earlier batch, name that with --to"
                                   : "");
    if (next) dsdn_error_in(error, next - 1);
}

static void compare_expected_root(const struct asked *asked, const struct da_facts *da,
                                  const struct found *found, struct pins *pins)
{
    struct dsdn_error how = DSDN_ERROR_INIT;
    if (found->failure.code) return;
    (void)snprintf(
        pins->obstacles[PIN_ROOT], OBSTACLE_CAP,
        "the last proven batch has another root, and later ones were left out; name the batch with "
        "--to seq:N, or pass --require authorised");
    if (!has_expected_root(asked, da, found)) return;
    pins_agree(pins, PIN_ROOT);
    if (dsdn_equal32(asked->expected_root, found->root)) return;
    verdict_wrong_root(found->root, found->audited->next, asked->end != UINT64_MAX, &how);
    pins_differ(pins, PIN_ROOT, &how);
}

/* Adds the pins that concern the last state to those that were compared on the way. */
static void compare_pins(const struct asked *asked, const struct da_facts *da, const struct found *found,
                         struct pins *pins)
{
    *pins = *found->pins;
    compare_expected_root(asked, da, found, pins);
    if (found->cosigners_checked && !found->cosigned.code) pins_agree(pins, PIN_COSIGNERS);
    if (found->cosigned.code == DSDN_E_ROOT) pins_differ(pins, PIN_COSIGNERS, &found->cosigned);
    if (found->agreeing * UINT64_C(3) > asked->validators * UINT64_C(2)) pins_agree(pins, PIN_VALIDATORS);
}

/* ---- gaps ---- */

/* A checkpoint that is taken on trust needs someone's word for where it leads. */
static void add_start_gap(const struct asked *asked, const struct proven *source, const struct audited *a,
                          struct verdict *v)
{
    const uint64_t last = source->base.next - 1;
    if (source->base.kind != BASE_CHECKPOINT || v->pins.results[PIN_ROOT] ||
        v->pins.results[PIN_COSIGNERS] == PIN_AGREES)
        return;
    if (asked->pins & PIN_SET(PIN_COSIGNERS))
        gaps_add(&v->gaps, 0, last, "too few cosigners confirmed the checkpoint's root");
    else if (!has_followed_root(source->da, a))
        gaps_add(
            &v->gaps, 0, last,
            "the checkpoint's root is not linked to a trusted root; give that of the last batch as --expect-root");
}

static void find_gaps(const struct proven *source, const struct found *found, struct gaps *gaps)
{
    const struct audited *a = found->audited;
    for (const struct gap *gap = a->gaps.list; gap < a->gaps.list + a->gaps.cnt; gap++)
        gaps_add(gaps, gap->from, gap->to, "%s", gap->why);
    if (found->failure.code || !audited_batches(a)) return;
    if (source->unverified) gaps_add(gaps, a->first, a->next - 1, "%s", source->unverified);
}

/* ---- a replay that came to its end ---- */

static int pass_on(const struct dsdn_error *cause, struct dsdn_error *error)
{
    *error = *cause;
    return cause->code;
}

static int find_fault(const struct asked *asked, const struct da_facts *da, const struct found *found,
                      const struct pins *pins, struct dsdn_error *error)
{
    const struct audited *a = found->audited;
    if (da && da->alarm.code) return pass_on(&da->alarm, error);
    if (!has_followed_root(da, a) || !audited_batches(a) || dsdn_equal32(da->root, found->root))
        return pins_check_differences(pins, asked->pins, da ? &da->trust : NULL, error);
    dsdn_fail(error, DSDN_E_ROOT, "the state root differs from the one computed while following Celestia");
    dsdn_error_in(error, a->next - 1);
    return DSDN_E_ROOT;
}

static int check_extent(const struct asked *asked, const struct da_facts *da, const struct found *found,
                        struct dsdn_error *error)
{
    const struct audited *a = found->audited;
    if (found->coverage.lack.code) return pass_on(&found->coverage.lack, error);
    if (!audited_batches(a))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "nothing was checked: the range contains no batches%s",
                         da && da->unproven.cnt ? " that a proof shows; --require authorised reads the others"
                                                : "");
    if (asked->verify && audited_first_open(a))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "a signed root of batch %" PRIu64 " was not compared",
                         audited_first_open(a)->sequence);
    if (coverage_is_whole(&found->coverage)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "nothing shows that these are all batches of the range");
}

static int check_trust(const struct asked *asked, const struct proven *source, const struct found *found,
                       struct verdict *v)
{
    if (found->cosigned.code) return pass_on(&found->cosigned, &v->log);
    if (asked->validators && v->pins.results[PIN_VALIDATORS] != PIN_AGREES)
        return dsdn_fail(
            &v->log, DSDN_E_INCOMPLETE,
            "only %u of %s confirmed the state after batch %" PRIu64 "; more than two thirds are required",
            found->agreeing, COUNTED(asked->validators, "validator", "validators"), source->first - 1);
    if (asked->verify && v->gaps.cnt)
        return dsdn_fail(&v->log, DSDN_E_INCOMPLETE, "batches %" PRIu64 " to %" PRIu64 " are unverified: %s",
                         v->gaps.list->from, v->gaps.list->to, v->gaps.list->why);
    if (pins_check_compared(&v->pins, asked->pins, &v->log)) return v->log.code;
    return check_bar(asked, source, &v->pins, v->assurance, found->audited->next, &v->log);
}

/* ---- the decision ---- */

static bool is_incomplete(const struct dsdn_error *error)
{
    return dsdn_error_exit(error->code) == 6;
}

struct dsdn_error verdict_status(const struct dsdn_error *log, const struct dsdn_error *unacknowledged,
                                 const struct conduct *conduct, const struct known *known)
{
    if (!log->code && unacknowledged->code) log = unacknowledged;
    const struct misconduct *worst = conduct_worst(conduct, known);
    bool comes_first = worst && (!log->code || (is_incomplete(log) && worst->code != DSDN_E_MISCONDUCT));
    return comes_first ? misconduct_error(worst) : *log;
}

void verdict_decide(const struct asked *asked, const struct proven *source, const struct found *found,
                    struct verdict *v)
{
    const struct misconduct *worst = conduct_worst(found->conduct, asked->known);
    const bool decisive = worst && worst->decisive;
    *v = (struct verdict){.log = found->failure};
    /* It was found before whatever ended the run.  An interrupted run keeps its status, so that it is
     * resumed. */
    if (decisive && found->failure.code != DSDN_E_INTERRUPTED) v->log = misconduct_error(worst);
    const bool whole = !v->log.code;

    compare_pins(asked, source->da, found, &v->pins);
    add_start_gap(asked, source, found->audited, v);
    find_gaps(source, found, &v->gaps);
    v->new_fault = whole && find_fault(asked, source->da, found, &v->pins, &v->log);
    const bool is_unchecked = v->gaps.cnt || (asked->verify && audited_first_open(found->audited));
    if (!found->faulty && !decisive && !v->new_fault && !is_unchecked && audited_batches(found->audited))
        v->assurance = assurance_shown(asked, source, found->audited, &v->pins);
    /* Only the sequencer then says that the period has no further batches. */
    const bool ends_unproven =
        found->coverage.end == CLOSURE_SIGNED && !proven_below(source->da, found->audited->next + 1);
    if (ends_unproven && source->on_celestia && v->assurance > ASSURANCE_AUTHORISED)
        v->assurance = ASSURANCE_AUTHORISED;
    if (!v->log.code && !check_extent(asked, source->da, found, &v->log))
        (void)check_trust(asked, source, found, v);
    if (found->reexecuted.code &&
        (!v->log.code || (is_incomplete(&v->log) && !is_incomplete(&found->reexecuted))))
        v->log = found->reexecuted;
    v->status = verdict_status(&v->log, &found->unacknowledged, found->conduct, asked->known);
    v->is_only_changed = !v->log.code && v->status.code && v->status.code == found->unacknowledged.code;
    v->is_only_unkept = !v->status.code && found->unkept.code;
    if (v->is_only_unkept) v->status = found->unkept;

    assert(v->log.code || (!found->faulty && v->assurance >= assurance_required(asked, source)));
    assert(v->log.code || coverage_is_whole(&found->coverage));
    assert(v->log.code || !pins_check_compared(&v->pins, asked->pins, NULL));
    assert(v->status.code || (!v->log.code && !worst && !found->unkept.code && !found->unacknowledged.code));
}
