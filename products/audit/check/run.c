/* run.c: replaying a span and checking it. */
#include "products/audit/check/run.h"

#include "products/audit/fixture/input.h"
#include "products/audit/check/conduct_text.h"
#include "products/audit/check/ledger.h"
#include "products/audit/check/stored_states.h"
#include "products/audit/check/second_pass.h"
#include "products/audit/decide/invariants.h"
#include "products/audit/decide/modules.h"
#include "products/audit/derive/votes.h"
#include "roles/neutral/neutral.h"

#include <stdlib.h>

/* ---- small parts ----------------------------------------------------------------------------- */

static struct proven proven_of(const struct run *run)
{
    struct proven source = input_proven(&run->input);
    source.base = run_base(run);
    return source;
}

/* The source is asked first, because a shard's result is only its worker's word.  But a pipe cannot be read
 * again, and parallel ranges of days keep no batches. */
static uint64_t first_batch_ms(const struct run *run)
{
    uint64_t time_ms;
    const bool is_read = run->input.kind != INPUT_STREAM && !place_batch_time(&run->input, run->done.first, &time_ms, NULL);
    return is_read ? time_ms : run->done.first_ms;
}

void run_cover(struct run *run)
{
    struct coverage *c = &run->coverage;
    const struct audit_plan *plan = &run->plan;
    *c = input_coverage(&run->input, run->done.first, run->done.next);
    if (audited_batches(&run->done)) {
        c->from_ms = first_batch_ms(run);
        c->until_ms = dsdn_head(dsdn_engine_state(run->session.engine))->time_ms;
    }
    if (c->has_start && plan->from.kind == PLACE_TIME) c->from_ms = plan->from.number;
    if (c->end && plan->to.kind == PLACE_TIME) c->until_ms = plan->to.number;
    if (run->input.kind != INPUT_STREAM) run->session.exhausted = true; /* the source has moved, so it must seek */
}

void run_read_changes(struct run *run)
{
    changes_read(&run->changes, run->session.engine, &run->input.genesis, &run->done.ledger,
                 run->options->verify ? &run->acknowledged : NULL);
}

int run_decide(struct run *run, int rc, const struct dsdn_error *failure)
{
    const struct proven source = proven_of(run);
    const struct asked asked = {.verify = run->options->verify,
                                .checks = run->plan.checks,
                                .required = run->plan.required,
                                .end = run->end,
                                .expected_root = run->plan.pins & PIN_SET(PIN_ROOT) ? run->plan.root : NULL,
                                .pins = run->plan.pins,
                                .validators = run->voucher_cnt,
                                .known = &run->known};
    struct found found = {.failure = DSDN_ERROR_INIT,
                          .faulty = run->finding_cnt > 0,
                          .audited = &run->done,
                          .conduct = &run->conduct,
                          .root = run->roots.state,
                          .pins = &run->input.pins,
                          .agreeing = run->agree_cnt,
                          .cosigners_checked = run->cosigners_checked,
                          .cosigned = run->cosigned,
                          .coverage = run->coverage,
                          .reexecuted = run->reexecuted};
    run_read_changes(run);
    found.unacknowledged = run->changes.status;
    if (run->preconfirmed.cnt) found.unkept = preconfirmed_status(&run->preconfirmed);
    if (rc) found.failure = *failure;
    found.failure.code = rc;
    verdict_decide(&asked, &source, &found, &run->verdict);
    if (asked.verify) modules_review(run->session.engine, run->options->follow ? NULL : run->input.source, &run->verdict);
    return run->verdict.status.code;
}

int run_decide_preconfirmed(struct run *run, struct dsdn_error *error)
{
    struct preconfirmed *set = &run->preconfirmed;
    const struct proven source = proven_of(run);
    preconfirmed_decide(set, &(struct audit_end){.verdict = &run->verdict,
                                                 .source = &source,
                                                 .audited = &run->done,
                                                 .genesis = run->input.genesis.hash,
                                                 .has_period_end = run->plan.to.kind,
                                                 .allows_rejected = run->options->allow_rejected});
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < set->cnt; i++) {
        struct misconduct m;
        if (set->items[i].fate != PRECONFIRMED_BROKEN) continue;
        preconfirmed_case(&set->items[i], &m);
        rc = findings_add_case(run, &m, error);
    }
    return rc;
}

void tallies_read(struct tallies *tallies, const struct dsdn_state *state)
{
    const struct dsdn_table *t = &state->tables[dsdn_sys_TABLE_outcome_count];
    tallies->cnt = 0;
    for (uint32_t row = 0; row < t->row_end && tallies->cnt < TALLY_MAX; row++) {
        if (!dsdn_table_live(t, row)) continue;
        const struct dsdn_sys_row_outcome_count *r = dsdn_sys_outcome_count_at(state, row);
        uint16_t code = (uint16_t)(r->code[0] << 8 | r->code[1]);
        tallies->list[tallies->cnt++] = (struct tally){r->outcome[0], code, r->count};
    }
}

/* ---- declared roots -------------------------------------------------------------------------- */

static void vouch(struct run *run, const uint8_t signer[32])
{
    for (uint32_t i = 0; i < run->voucher_cnt; i++) {
        if (run->vouchers[i].agrees || !dsdn_equal32(run->vouchers[i].key, signer)) continue;
        run->vouchers[i].agrees = true;
        run->agree_cnt++;
    }
}

static int compare_claims(struct run *run, const struct dsdn_prepared *p, struct dsdn_error *error)
{
    struct claim claim;
    int rc = DSDN_OK;
    for (uint32_t cursor = 0; !rc && claim_next(run->session.engine, p, &cursor, &claim);) {
        const uint8_t *truth = claim.reported || claim.rejected ? NULL : audited_root(&run->done, claim.sequence);
        if (truth && dsdn_equal32(truth, claim.root)) vouch(run, claim.signer);
        rc = audited_compare(&run->done, run->session.engine, claim, error);
    }
    if (rc || !run->done.wrong.cnt) return rc;
    /* A follower may still take the batch back, so only a replay can write the line of --events-out in its place. */
    if (run->watch) return run->events_fd < 0 ? DSDN_OK : DSDN_E_AGAIN;
    return run->checked_below ? DSDN_OK : findings_gather(run, error); /* whose batch it is, hooks.ended knows */
}

int run_check_invariants(struct run *run, struct dsdn_error *error)
{
    if (run_is_of_ledger(run) && run->done.defers) /* the range ends the log, and its owner reports */
        return ledger_checks_state(&run->done.ledger, run->session.engine, run->genesis, error);
    if (run_is_of_ledger(run)) return run_ledger_report(run, true, error);
    int rc = invariants_check(run->session.engine, run->genesis, run->done.sound_next, error);
    if (!rc) run->done.sound_next = session_next(&run->session);
    return rc;
}

int run_begin_checks(struct run *run, struct dsdn_error *error)
{
    int rc = run->attesting || run->options->root_every ? dsdn_engine_track(run->session.engine, error) : DSDN_OK;
    if (rc || !run->genesis || run_is_of_ledger(run)) return rc;
    return invariants_begin(&run->invariants, run->session.engine, run->genesis, error);
}

static int check_rules(struct run *run, const struct dsdn_engine *e, const struct dsdn_prepared *p, struct dsdn_error *error)
{
    if (run_is_of_ledger(run)) return run_ledger_batch(run, e, p, error);
    if (!run->genesis) return DSDN_OK;
    int rc = invariants_batch(&run->invariants, e, run->genesis, error);
    if (!rc) run->done.sound_next = session_next(&run->session);
    return rc;
}

static int attest(struct run *run, uint64_t sequence, struct dsdn_error *error)
{
    const struct dsdn_state *state = dsdn_engine_state(run->session.engine);
    int64_t every = DSDN_SETTING(state, attest_every);
    if (every > 0 && sequence % (uint64_t)every == 0) {
        struct dsdn_roots roots;
        int rc = dsdn_engine_root(run->session.engine, run->conditions.jobs, &roots, error);
        if (!rc) rc = audited_add_root(&run->done, sequence, roots.state, error);
        if (!rc && run->options->keep_checkpoints) rc = checkpoint_keep(run, error);
        if (rc) return rc;
    }
    return DSDN_OK;
}

/* ---- a span ---------------------------------------------------------------------------------- */

/* The span begins here: what is counted from now on is its own. */
void run_enter_span(struct run *run)
{
    if (run->options->receipts && !run->receipts) run->receipts = receipts_begin(run->session.engine);
    if (run->options->reexecute && !run->results) run->results = run->options->optional->results_new();
    const struct dsdn_state *state = dsdn_engine_state(run->session.engine);
    run->done.events = run->done.bytes = run->done.signatures = 0;
    memset(run->done.event_id_sum, 0, 32);
    run->done.first = run->done.next = dsdn_head(state)->sequence;
    tallies_read(&run->before, state);
    run->in_span = true;
    run_compare_checkpoint(run);
    if (run->picture) picture_begin(run->picture, run->session.engine);
    if (run->hooks.entered) run->hooks.entered(run->hooks.self, run->session.engine);
}

static int applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p,
                   const struct dsdn_record *record, struct dsdn_error *error)
{
    struct run *run = self;
    int rc = verified_check(&run->input.verified, record->sequence, record, error);
    if (rc) return rc;
    run->replayed += !run->watch;
    run->events_seen += p->op_cnt;
    progress_at(&run->progress, record->sequence + 1 - run->session.begin, run->events_seen);
    audited_count(&run->done, p, run->plan.checks & DSDN_CHECK_SIGNATURES || run->watch || run_proved(run));
    rc = run->picture && run->in_span ? picture_batch(run->picture, e, p, record->len, error) : DSDN_OK;
    if (!rc && run->hooks.batch && run->in_span) rc = run->hooks.batch(run->hooks.self, e, p, error);
    if (!rc && run->conditions.changes && run->in_span) rc = recovery_batch(&run->recovery, e, error);
    if (!rc && run->options->receipts && run->in_span)
        rc = run->receipts ? receipts_batch(run->receipts, p, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for receipts");
    if (!rc && run->options->reexecute && run->in_span)
        rc = run->results ? run->options->optional->results_note(run->results, dsdn_engine_state(e), p, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for results");
    if (!rc && run->preconfirmed.cnt) rc = preconfirmed_batch(&run->preconfirmed, e, p, error);
    if (!rc && run->conditions.fingerprint && run->in_span) {
        rc = dsdn_engine_fingerprint(e, run->fingerprint, error);
        if (!rc) rc = findings_put_hash(run, "fingerprint", record->sequence, "changes", run->fingerprint, error);
    }
    if (!rc && run->hooks.applied) rc = run->hooks.applied(run->hooks.self, record, error);
    if (!rc && run->attesting) rc = attest(run, record->sequence, error);
    if (!rc && run->attesting) rc = compare_claims(run, p, error);
    if (!rc && run->options->verify && run->input.kind == INPUT_LOG) rc = stored_states_pass(run, record->sequence, error);
    if (!rc && run->input.votes) rc = votes_compare(run->input.votes, run->session.engine, run->conditions.jobs, error);
    if (!rc) rc = check_rules(run, e, p, error);
    if (!run->in_span && record->sequence + 1 == run->from.number) run_enter_span(run);
    return rc;
}

static int uncertified(void *self, uint64_t sequence, struct dsdn_error *error)
{
    struct run *run = self;
    (void)error;
    if (!run->input.derived) gaps_add(&run->done.gaps, sequence, sequence, "the source lacks the quorum certificate for this sequencer failover");
    return DSDN_OK;
}

static int rooted(void *self, uint64_t sequence, const struct dsdn_roots *roots, struct dsdn_error *error)
{
    struct run *run = self;
    int rc = run->in_span ? findings_put_hash(run, "root", sequence, "root", roots->state, error) : DSDN_OK;
    return rc ? rc : audited_add_root(&run->done, sequence, roots->state, error);
}

int run_count_batch(struct run *run, const struct dsdn_prepared *p, struct dsdn_error *error)
{
    const struct dsdn_record record = {.sequence = p->batch.header.sequence, .batch = p->batch.bytes, .len = p->batch.len};
    uint64_t every = run->options->root_every;
    struct dsdn_roots roots;
    int rc = applied(run, run->session.engine, p, &record, error);
    if (rc || !every || (record.sequence + 1) % every) return rc;
    rc = dsdn_engine_root(run->session.engine, run->conditions.jobs, &roots, error);
    return rc ? rc : rooted(run, record.sequence, &roots, error);
}

void run_choose_checks(struct run *run, const struct dsdn_catalogue *catalogue, const struct dsdn_genesis *genesis)
{
    const struct audit_options *o = run->options;
    bool has_all_rows = !input_is_partial(&run->input);
    run->conditions.changes = run->picture && catalogue_has(catalogue, CATALOGUE_STORAGE);
    run->attesting = (o->verify || o->root_every || o->trusted_validators) && has_all_rows && claims_exist(catalogue);
    run->genesis = o->verify && has_all_rows && (catalogue->invariants || catalogue->rules) ? genesis : NULL;
}

static int finish(struct run *run, struct dsdn_error *error)
{
    int rc = dsdn_engine_root(run->session.engine, run->conditions.jobs, &run->roots, error);
    run->has_roots = !rc;
    if (!rc && run->options->digest) {
        rc = neutral_digest(dsdn_engine_state(run->session.engine), run->digest, error);
        run->has_digest = !rc;
    }
    return rc;
}

/* A fault of the log becomes a finding, and the search goes on if that was asked for. */
static int note(struct run *run, int rc, struct dsdn_error *error)
{
    if (!is_false_or_damaged(rc)) return rc;
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    int added = finding_add(run, error, &ignored);
    uint64_t faulty = session_next(&run->session);
    if (rc == DSDN_E_INVARIANT && faulty) faulty--; /* that batch was applied */
    if (!added && run->finding_cnt < run->options->max_errors) added = findings_scan(run, faulty, &ignored);
    if (added) *error = ignored;
    return added ? added : rc;
}

int run_span(struct run *run, struct dsdn_error *error)
{
    struct dsdn_error late = DSDN_ERROR_INIT;
    int rc = findings_gather(run, error);
    if (!rc) rc = run_start(run, error);
    if (rc) return rc;
    run->started = true;
    rc = run_begin_checks(run, error);
    struct dsdn_replay_options options = {
        .jobs = run->conditions.jobs,
        .skip = run_proved(run) ? ~run->plan.checks | DSDN_CHECK_SIGNATURES : ~run->plan.checks,
        .checked_below = run->checked_below,
        .end = run->end,
        .end_time_ms = run->to.kind == PLACE_TIME ? run->to.number : 0,
        .root_every = run->options->root_every,
        .interrupted = run->options->stop,
        /* Anybody can make up the rest of a certified log from the first batch without a certificate. */
        .uncertified = run->input.catalogue->certified && !run->input.derived ? NULL : uncertified,
        .applied = applied,
        .rooted = rooted,
        .self = run,
    };
    if (!rc) rc = session_replay(&run->session, &options, run->options, run->idle, error);
    progress_hide(&run->progress);
    const bool checks_end = run->genesis && !run->done.defers; /* a range is not the end */
    if (!rc && checks_end && !run_is_of_ledger(run)) rc = run_check_invariants(run, error);
    if (run->hooks.ended) rc = run->hooks.ended(run->hooks.self, run, rc, error);
    if (!rc) rc = second_pass(run, &run->input, error);
    if (!rc && run->input.votes) rc = votes_conclude(run, error);
    int gathered = findings_gather(run, rc ? &late : error);
    /* A run that is resumed reports them.  After a failure, a merge may not know who signed the last batches. */
    const bool withholds_notes = rc == DSDN_E_INTERRUPTED || (rc && run->checked_below && dsdn_error_exit(rc) != 3);
    if (!gathered && !withholds_notes) gathered = run_ledger_report(run, !rc, rc ? &late : error);
    rc = note(run, rc ? rc : gathered, error);
    if (!run->in_span) run_enter_span(run); /* an empty one, behind the end */
    int last = finish(run, rc ? &late : error);
    return rc ? rc : last;
}

void run_prepare_plain(struct plain_run *p, const struct audit_options *options, const struct input *input)
{
    struct run *run = &p->run;
    p->options = options_plain(options);
    p->options.state = options->state;
    run->options = &p->options;
    run->conditions = conditions_make(options);
    run->plan.checks = DSDN_CHECK_ALL;
    run->end = UINT64_MAX;
    run->events_fd = run->input.fd = -1;
    if (!input) return;
    run->input = *input;
    run->input.da = NULL; /* signatures are checked here even if a DA layer proved the batches */
    run->input.conduct = (struct conduct){0};
    run->input.votes = NULL;
    run_choose_checks(run, input->catalogue, &input->genesis);
}

void run_reset(struct run *run)
{
    receipts_free(run->receipts);
    if (run->results) run->options->optional->results_free(run->results);
    run->receipts = NULL;
    run->results = NULL;
    session_end(&run->session);
    run->session = (struct session){0};
    run->adopted = run->started = run->in_span = run->has_roots = run->has_digest = false;
    changes_free(&run->changes);
    audited_free(&run->done);
    invariants_free(&run->invariants);
    conduct_free(&run->conduct);
    preconfirmed_forget(&run->preconfirmed);
    run->events_seen = 0;
    run->coverage = (struct coverage){0};
    run->finding_cnt = run->evidence_gathered = 0;
    run->wrong_gathered = (struct wrong_cursor){0};
    run->ledger = (struct ledger_reported){0};
    run->held.len = 0;
}

void run_forget(struct run *run)
{
    size_t findings = run->finding_cnt;
    run_reset(run);
    run->finding_cnt = findings;
    if (run->picture) picture_clear(run->picture);
    recovery_free(&run->recovery);
    run->recovery = (struct recovery){0};
}

void run_free(struct run *run)
{
    run_reset(run);
    input_close(&run->input);
    recovery_free(&run->recovery);
    dsdn_buffer_free(&run->held);
    preconfirmed_free(&run->preconfirmed);
    known_free(&run->known);
    acknowledged_free(&run->acknowledged);
    free(run->vouchers);
    cosigners_free(run->cosigners);
    dsdn_sign_wipe(&run->signer);
    free(run->findings);
    run->findings = NULL;
}
