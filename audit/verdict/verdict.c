#include "audit/verdict/verdict.h"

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

/* Of batches without a fault or a gap. */
static enum assurance assurance_shown(const struct asked *asked, const struct proven *source, uint64_t next)
{
    const struct da_facts *da = source->da;
    if (proven_whole(da) || (source->kept_proofs && da && !proven_gap(source, next))) {
        if (!da->anchored || next > da->included) return ASSURANCE_AUTHORISED;
        return da->start <= da->da_start ? ASSURANCE_CANONICAL : ASSURANCE_INCLUDED;
    }
    if (!(asked->checks & DSDN_CHECK_BODY)) return ASSURANCE_NONE;
    if (!(asked->checks & DSDN_CHECK_SIGNATURES)) return ASSURANCE_CONSISTENT;
    return source->derived ? ASSURANCE_CANONICAL : ASSURANCE_AUTHORISED;
}

static enum assurance assurance_required(const struct asked *asked, const struct proven *source)
{
    if (asked->required || !asked->verify) return asked->required;
    if (!source->da || source->kept_proofs) return ASSURANCE_AUTHORISED;
    return source->kind == PROVEN_NETWORK && source->first ? ASSURANCE_INCLUDED : ASSURANCE_CANONICAL;
}

static const char *why_not_higher(const struct proven *source, enum assurance shown)
{
    const struct da_facts *da = source->da;
    if (da && shown == ASSURANCE_INCLUDED) return "; the log starts from a trusted state, not from genesis";
    if (!da || shown != ASSURANCE_AUTHORISED) return "";
    if (da->anchored && source->kind == PROVEN_NETWORK && source->saved)
        return "; --state has batches that this source does not reach, so use a newer source or an empty directory";
    if (da->anchored) return "; the latest batches are not on Celestia";
    if (source->kind == PROVEN_DIRECTORY) return "; no header is trusted (--trusted-header HEIGHT:HASH)";
    if (source->kind == PROVEN_NETWORK)
        return "; the trusted header was taken from the node itself (--trusted-header HEIGHT:HASH)";
    return "; only the archive itself identifies its network (--genesis FILE)";
}

/* ---- roots to compare the last one with ---- */

static bool has_followed_root(const struct da_facts *da, const struct audited *a)
{
    return proven_whole(da) && a->next == da->next && !(da->closed_end && dsdn_zero32(da->root));
}

/* The expected root is that of --to, so a copy that ends earlier cannot contradict it. */
static bool has_expected_root(const struct asked *asked, const struct found *found)
{
    const bool is_short =
        found->ends_early || (asked->end != UINT64_MAX && found->audited->next < asked->end);
    return asked->expected_root && (!is_short || dsdn_equal32(asked->expected_root, found->root));
}

/* ---- gaps ---- */

/* A checkpoint is confirmed by the expected root, by cosigners, or by ending in the state that the proofs
 * lead to. */
static void add_start_gap(const struct asked *asked, const struct proven *source, const struct found *found,
                          struct gaps *gaps)
{
    const uint64_t begin = found->audited->begin;
    if (!found->from_checkpoint || !begin || has_expected_root(asked, found)) return;
    if (asked->cosigners) {
        if (!found->cosigners_checked || found->cosigned.code)
            gaps_add(gaps, 0, begin - 1, "too few cosigners confirmed the checkpoint's root");
    } else if (has_followed_root(source->da, found->audited)) {
        return;
    } else if (!proven_whole(source->da) || found->audited->next == source->da->next) {
        gaps_add(gaps, 0, begin - 1, "the checkpoint's root is not linked to a trusted root (--expect-root)");
    } else {
        gaps_add(gaps, 0, begin - 1,
                 "the checkpoint's root is not linked to a trusted root before batch %" PRIu64
                 " (--expect-root)",
                 source->da->next - 1);
    }
}

static void find_gaps(const struct asked *asked, const struct proven *source, const struct found *found,
                      struct gaps *gaps)
{
    const struct audited *a = found->audited;
    const struct da_facts *da = source->da;
    add_start_gap(asked, source, found, gaps);
    for (const struct gap *gap = a->gaps.list; gap < a->gaps.list + a->gaps.cnt; gap++)
        gaps_add(gaps, gap->from, gap->to, "%s", gap->why);
    if (found->failure.code || !audited_batches(a)) return;
    if (source->unverified) gaps_add(gaps, a->first, a->next - 1, "%s", source->unverified);
    if (da && *da->gap && da->next < a->next && !source->kept_proofs)
        gaps_add(gaps, da->next > a->first ? da->next : a->first, a->next - 1, "%s", da->gap);
}

/* ---- a replay that came to its end ---- */

static int pass_on(const struct dsdn_error *cause, struct dsdn_error *error)
{
    *error = *cause;
    return cause->code;
}

static int find_fault(const struct asked *asked, const struct da_facts *da, const struct found *found,
                      struct dsdn_error *error)
{
    const struct audited *a = found->audited;
    char computed[65];
    if (da && da->alarm.code) return pass_on(&da->alarm, error);
    if (da && da->differs.code && da->equal_end < a->next) return pass_on(&da->differs, error);
    dsdn_hex_encode(found->root, 32, computed);
    if (has_followed_root(da, a) && audited_batches(a) && !dsdn_equal32(da->root, found->root))
        dsdn_fail(error, DSDN_E_ROOT,
                  "the state root differs from the one computed while following Celestia");
    else if (has_expected_root(asked, found) && !dsdn_equal32(asked->expected_root, found->root))
        dsdn_fail(error, DSDN_E_ROOT, "the state root is %s, not the expected one", computed);
    else
        return found->cosigned.code == DSDN_E_ROOT ? pass_on(&found->cosigned, error) : DSDN_OK;
    if (a->next) dsdn_error_in(error, a->next - 1);
    return DSDN_E_ROOT;
}

static int check_extent(const struct asked *asked, const struct da_facts *da, const struct found *found,
                        struct dsdn_error *error)
{
    const struct audited *a = found->audited;
    if (!audited_batches(a) && found->uncovered.code) return pass_on(&found->uncovered, error);
    if (!audited_batches(a))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "nothing was checked: the range contains no batches");
    if (asked->end != UINT64_MAX && a->next < asked->end)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the source ends after batch %" PRIu64 ", before --to",
                         a->next - 1);
    if (asked->verify && audited_first_open(a))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "a signed root of batch %" PRIu64 " was not compared",
                         audited_first_open(a)->sequence);
    if (da && da->complete < da->to_height)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the archive is proven up to height %" PRIu64 ", below --to height:%" PRIu64,
                         da->complete, da->to_height);
    return found->uncovered.code ? pass_on(&found->uncovered, error) : DSDN_OK;
}

static int check_trust(const struct asked *asked, const struct proven *source, const struct found *found,
                       struct verdict *v)
{
    const enum assurance required = assurance_required(asked, source);
    const char *unproven = proven_gap(source, found->audited->next);
    assert(asked->cosigners == found->cosigners_checked);
    if (found->cosigned.code) return pass_on(&found->cosigned, &v->log);
    if (asked->validators && found->agreeing * UINT64_C(3) <= asked->validators * UINT64_C(2))
        return dsdn_fail(
            &v->log, DSDN_E_INCOMPLETE,
            "only %u of %s confirmed the state after batch %" PRIu64 "; more than two thirds are required",
            found->agreeing, COUNTED(asked->validators, "validator", "validators"), source->first - 1);
    if (asked->verify && v->gaps.cnt)
        return dsdn_fail(&v->log, DSDN_E_INCOMPLETE, "batches %" PRIu64 " to %" PRIu64 " are unverified: %s",
                         v->gaps.list->from, v->gaps.list->to, v->gaps.list->why);
    if (v->assurance >= required) return DSDN_OK;
    if (unproven)
        return dsdn_fail(
            &v->log, DSDN_E_INCOMPLETE,
            "assurance is %s, below the required %s: batches from %" PRIu64 " on are not proven: %s",
            assurance_name(v->assurance), assurance_name(required), proven_canonical_end(source), unproven);
    return dsdn_fail(&v->log, DSDN_E_INCOMPLETE, "assurance is %s, below the required %s%s",
                     assurance_name(v->assurance), assurance_name(required),
                     why_not_higher(source, v->assurance));
}

/* ---- the decision ---- */

static bool is_incomplete(const struct dsdn_error *error)
{
    return dsdn_error_exit(error->code) == 6;
}

struct dsdn_error verdict_status(const struct dsdn_error *log, const struct conduct *conduct,
                                 const struct known *known)
{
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

    find_gaps(asked, source, found, &v->gaps);
    v->new_fault = whole && find_fault(asked, source->da, found, &v->log);
    const bool is_unchecked = v->gaps.cnt || (asked->verify && audited_first_open(found->audited));
    if (!found->faulty && !decisive && !v->new_fault && !is_unchecked && audited_batches(found->audited))
        v->assurance = assurance_shown(asked, source, found->audited->next);
    if (!v->log.code && !check_extent(asked, source->da, found, &v->log))
        (void)check_trust(asked, source, found, v);
    if (found->reexecuted.code &&
        (!v->log.code || (is_incomplete(&v->log) && !is_incomplete(&found->reexecuted))))
        v->log = found->reexecuted;
    v->status = verdict_status(&v->log, found->conduct, asked->known);

    assert(v->log.code || (!found->faulty && v->assurance >= assurance_required(asked, source)));
    assert(v->status.code || (!v->log.code && !worst));
}
