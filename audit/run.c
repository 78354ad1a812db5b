/* run.c: replaying a span and checking it. */
#include "audit/run.h"

#include "audit/fixture/input.h"
#include "log/hash.h"
#include "roles/dsdn.h"
#include "roles/neutral/neutral.h"
#include "statemachine/clock.h"
#include "log/text/plural.h"

#include <stdarg.h>
#include <stdlib.h>

/* ---- small parts ----------------------------------------------------------------------------- */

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

enum assurance run_assurance(const struct run *run)
{
    const struct da_facts *da = run->input.da;
    if (run->finding_cnt || !run->batches || run->gap_cnt) return ASSURANCE_NONE;
    if (run->session.unverified && run->cosigners && !run->cosigners_checked) return ASSURANCE_NONE; /* it ended early */
    if (run_proved(run) || (run->input.kept_proofs && da && !run_unproved(run))) {
        if (!da->anchored || run->next > da->included) return ASSURANCE_AUTHORISED;
        return da->start <= da->da_start ? ASSURANCE_CANONICAL : ASSURANCE_INCLUDED;
    }
    if (!(run->checks & DSDN_CHECK_BODY)) return ASSURANCE_NONE;
    if (!(run->checks & DSDN_CHECK_SIGNATURES)) return ASSURANCE_CONSISTENT;
    return run->input.derived ? ASSURANCE_CANONICAL : ASSURANCE_AUTHORISED;
}

bool run_proved(const struct run *run)
{
    const struct da_facts *da = run->input.da;
    return da && !da->gap[0] && da->complete != DSDN_HEIGHT_NONE;
}

const char *run_unproved(const struct run *run)
{
    const struct da_facts *da = run->input.da;
    return run->input.kept_proofs && da && da->gap[0] && run->next > da->equal_end ? da->gap : NULL;
}

uint64_t run_canonical_end(const struct run *run)
{
    const struct da_facts *da = run->input.da;
    if (!da || !da->anchored || da->equal_end <= run->input.source->first) return 0;
    return da->equal_end < da->included ? da->equal_end : da->included;
}

void run_gap(struct run *run, uint64_t from, uint64_t to, const char *format, ...)
{
    va_list args;
    if (run->gap_cnt == GAPS_MAX) return; /* one is enough for the verdict */
    struct gap *gap = &run->gaps[run->gap_cnt++];
    gap->from = from;
    gap->to = to;
    va_start(args, format);
    vsnprintf(gap->why, sizeof gap->why, format, args);
    va_end(args);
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

int run_remember_root(struct run *run, uint64_t sequence, const uint8_t root[32], struct dsdn_error *error)
{
    if (run->rooted_cnt && run->rooted[run->rooted_cnt - 1].sequence == sequence) return DSDN_OK;
    if (run->rooted_cnt == run->rooted_cap) {
        size_t cap = run->rooted_cap ? run->rooted_cap * 2 : 64;
        struct rooted *grown = realloc(run->rooted, cap * sizeof *grown);
        if (!grown) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu roots", cap);
        run->rooted = grown;
        run->rooted_cap = cap;
    }
    run->rooted[run->rooted_cnt].sequence = sequence;
    memcpy(run->rooted[run->rooted_cnt++].root, root, 32);
    return DSDN_OK;
}

static const struct rooted *find_root(const struct run *run, uint64_t sequence)
{
    size_t low = 0, high = run->rooted_cnt; /* sequences rise */
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (run->rooted[middle].sequence < sequence)
            low = middle + 1;
        else
            high = middle;
    }
    return low < run->rooted_cnt && run->rooted[low].sequence == sequence ? &run->rooted[low] : NULL;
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

const uint8_t *run_computed_root(const struct run *run, uint64_t sequence)
{
    const struct rooted *r = find_root(run, sequence);
    if (r) return r->root;
    return sequence + 1 == run->session.begin && run->session.checkpoint[0] ? run->session.root : NULL;
}

static int compare_declared(struct run *run, const struct declared *declared, struct dsdn_error *error)
{
    uint64_t sequence = declared->sequence;
    if (run->hooks.earlier && sequence < run->session.begin) return run->hooks.earlier(run->hooks.self, declared, error);
    const uint8_t *computed = run_computed_root(run, sequence);
    if (!computed) {
        if (sequence >= run->session.begin)
            run_gap(run, sequence, sequence, "a declared root was not computed, because attest_every changed");
        return DSDN_OK;
    }
    run->attestations++;
    if (dsdn_equal32(computed, declared->root)) {
        vouch(run, declared->signer);
        return DSDN_OK;
    }
    char signer[65];
    dsdn_hex_encode(declared->signer, 32, signer);
    dsdn_fail(error, DSDN_E_ROOT, "the state root after batch %llu differs from the one that %s declared",
              (unsigned long long)sequence, dsdn_zero32(declared->signer) ? "the sequencer" : signer);
    return dsdn_error_in(error, sequence), DSDN_E_ROOT;
}

/* Goes by the batch's events, because the state does not keep every declared root. */
static int compare_attestations(struct run *run, const struct dsdn_prepared *p, struct dsdn_error *error)
{
    const struct dsdn_event_desc *events = dsdn_engine_catalogue(run->session.engine)->events->events;
    const struct dsdn_event_desc *wanted = &dsdn_event_table.events[dsdn_EVENT_checkpoint_declared];
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < p->op_cnt; i++) {
        const struct dsdn_op *op = &p->ops[i];
        struct dsdn_ev_checkpoint_declared e;
        if (p->outcomes[i] != DSDN_OUTCOME_OK || events[op->event].type != wanted->type || strcmp(events[op->event].name, wanted->name) != 0 ||
            !dsdn_decode_checkpoint_declared(op->payload, op->payload + op->len, op->version, &e))
            continue;
        struct declared declared = {.sequence = e.sequence};
        memcpy(declared.signer, op->author, 32);
        memcpy(declared.root, e.root, 32);
        rc = compare_declared(run, &declared, error);
    }
    return rc;
}

/* Validators report the newest root that could be declared, or sequence 0 before there is one.  Other roots were not computed. */
static int compare_reports(const struct run *run, const struct dsdn_prepared *p, struct dsdn_error *error)
{
    struct dsdn_ev_validator_reported e;
    char signer[65];
    if (dsdn_engine_catalogue(run->session.engine) != &dsdn_catalogue || !dsdn_state_v4(dsdn_engine_state(run->session.engine))) return DSDN_OK;
    for (uint32_t i = 0; i < p->op_cnt; i++) {
        const struct dsdn_op *op = &p->ops[i];
        if (op->event != dsdn_EVENT_validator_reported || p->outcomes[i] != DSDN_OUTCOME_OK ||
            !dsdn_decode_validator_reported(op->payload, op->payload + op->len, op->version, &e) || !e.sequence)
            continue;
        const uint8_t *computed = run_computed_root(run, e.sequence);
        if (!computed && run->hooks.reported) {
            struct declared report = {.sequence = e.sequence};
            memcpy(report.signer, op->author, 32);
            memcpy(report.root, e.root, 32);
            int rc = run->hooks.reported(run->hooks.self, &report, error);
            if (rc) return rc;
        }
        if (!computed || dsdn_equal32(computed, e.root)) continue;
        dsdn_hex_encode(op->author, 32, signer);
        dsdn_fail(error, DSDN_E_ROOT, "the state root after batch %llu differs from the one that %s reported", (unsigned long long)e.sequence, signer);
        return dsdn_error_in(error, e.sequence), DSDN_E_ROOT;
    }
    return DSDN_OK;
}

static int keep_checkpoint(struct run *run, uint64_t sequence, struct dsdn_error *error)
{
    const char *dir = run->options->keep_checkpoints;
    char path[DSDN_CHECKPOINT_PATH];
    struct dsdn_view genesis = {run->input.genesis.bytes, run->input.genesis.len};
    if ((size_t)snprintf(path, sizeof path, "%s/%012llu.checkpoint", dir, (unsigned long long)sequence) >= sizeof path)
        return dsdn_fail(error, DSDN_E_USAGE, "--keep-checkpoints is too long");
    return dsdn_checkpoint_write(run->session.engine, genesis, run->conditions.jobs, &dsdn_io_system, path,
                                 NULL, error);
}

static int attest(struct run *run, uint64_t sequence, struct dsdn_error *error)
{
    const struct dsdn_state *state = dsdn_engine_state(run->session.engine);
    int64_t every = DSDN_SETTING(state, attest_every);
    if (every > 0 && sequence % (uint64_t)every == 0) {
        struct dsdn_roots roots;
        int rc = dsdn_engine_root(run->session.engine, run->conditions.jobs, &roots, error);
        if (!rc) rc = run_remember_root(run, sequence, roots.state, error);
        if (!rc && run->options->keep_checkpoints) rc = keep_checkpoint(run, sequence, error);
        if (rc) return rc;
    }
    return DSDN_OK;
}

/* ---- a span ---------------------------------------------------------------------------------- */

/* The span begins here: what is counted from now on is its own. */
void run_enter_span(struct run *run)
{
    if (run->options->receipts && !run->receipts) run->receipts = receipts_begin(run->session.engine);
    if (run->options->reexecute && !run->results) run->results = reexecution_new();
    const struct dsdn_state *state = dsdn_engine_state(run->session.engine);
    run->first = run->next = dsdn_head(state)->sequence;
    tallies_read(&run->before, state);
    run->in_span = true;
}

static int applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p,
                   const struct dsdn_record *record, struct dsdn_error *error)
{
    struct run *run = self;
    run->replayed += !run->watch;
    run->events_seen += p->op_cnt;
    progress_at(&run->progress, record->sequence + 1 - run->session.begin, run->events_seen);
    if (run->in_span) {
        run->events += p->op_cnt;
        run->bytes += record->len;
        run->batches++;
        run->next = record->sequence + 1;
        if (run->checks & DSDN_CHECK_SIGNATURES || run->watch || run_proved(run)) run->signatures += 1u + p->signed_cnt;
        for (int i = 0; i < 32; i++) run->event_id_sum[i] ^= p->event_id_sum[i];
    }
    int rc = run->picture && run->in_span ? picture_batch(run->picture, e, p, record->len, error) : DSDN_OK;
    if (!rc && run->conditions.changes && run->in_span) rc = recovery_batch(&run->recovery, e, error);
    if (!rc && run->options->receipts && run->in_span)
        rc = run->receipts ? receipts_batch(run->receipts, p, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for receipts");
    if (!rc && run->options->reexecute && run->in_span)
        rc = run->results ? reexecution_batch(run->results, dsdn_engine_state(e), p, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for results");
    if (!rc && run->conditions.fingerprint && run->in_span) {
        rc = dsdn_engine_fingerprint(e, run->fingerprint, error);
        if (!rc) rc = finding_fingerprint(run, record->sequence, run->fingerprint, error);
    }
    if (!rc && run->hooks.applied) rc = run->hooks.applied(run->hooks.self, record, error);
    if (!rc && run->attesting) rc = attest(run, record->sequence, error);
    if (!rc && run->attesting) rc = compare_attestations(run, p, error);
    if (!rc && run->attesting) rc = compare_reports(run, p, error);
    /* --from names a place without a state: batches before it are replayed and checked, and not counted. */
    if (!run->in_span && record->sequence + 1 == run->from.number) run_enter_span(run);
    return rc;
}

static int uncertified(void *self, uint64_t sequence, struct dsdn_error *error)
{
    struct run *run = self;
    (void)error;
    if (!run->input.derived) run_gap(run, sequence, sequence, "the source lacks the quorum certificate for this sequencer failover");
    return DSDN_OK;
}

static int rooted(void *self, uint64_t sequence, const struct dsdn_roots *roots, struct dsdn_error *error)
{
    struct run *run = self;
    int rc = run->in_span ? finding_root(run, sequence, roots->state, error) : DSDN_OK;
    return rc ? rc : run_remember_root(run, sequence, roots->state, error);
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

void run_choose_checks(struct run *run, const struct dsdn_catalogue *catalogue)
{
    const struct audit_options *o = run->options;
    run->conditions.changes = run->picture && catalogue_has(catalogue, CATALOGUE_STORAGE);
    run->attesting = (o->verify || o->root_every || o->trusted_validators) && !input_is_partial(&run->input) &&
                     dsdn_event_named(catalogue->events, "checkpoint_declared") >= 0;
}

static int begin(struct run *run, struct dsdn_error *error)
{
    uint64_t latest = run->from.kind == PLACE_SEQUENCE ? run->from.number : 0;
    if (run->adopted) return findings_release(run, error);
    if (run->hooks.begin) return run->hooks.begin(run->hooks.self, run, error);
    int rc = run->options->resume && resume_due(run)
                 ? resume_load(run, error)
                 : session_begin(&run->session, &run->input, &run->conditions, &run->from, latest, error);
    if (rc) return rc;
    bool noted = run->gap_cnt && !run->gaps[0].from; /* before the interruption */
    /* Where a follower has the state too, the root at the end says whether the checkpoint's was right. */
    if (!noted && run->session.unverified && !run->has_expected && run->session.begin && !run_proved(run) && !run->cosigners)
        run_gap(run, 0, run->session.begin - 1,
                "the checkpoint's root is not linked to a trusted root (--expect-root)");
    if (!run->in_span && session_next(&run->session) >= latest) run_enter_span(run);
    return DSDN_OK;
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
    int class = dsdn_error_exit(rc);
    if (!rc || rc == DSDN_E_INTERRUPTED || class < 3 || class > 4) return rc;
    struct dsdn_error failure = *error, ignored = DSDN_ERROR_INIT;
    bool known = run->finding_cnt && strcmp(run->findings[0].message, failure.message) == 0;
    int added = known ? DSDN_OK : finding_add(run, &failure, &ignored);
    uint64_t faulty = session_next(&run->session);
    if (rc == DSDN_E_ROOT && failure.sequence < faulty) faulty--; /* the batch that declares a false root was applied */
    if (!added && run->finding_cnt < run->options->max_errors) added = findings_scan(run, faulty, &ignored);
    if (added) *error = ignored;
    return added ? added : rc;
}

/* --follow: tells people how far it is, whenever there was more. */
static int followed(void *self, struct dsdn_error *error)
{
    struct run *run = self;
    const struct da_facts *da = run->input.da;
    if (da && da->found_cnt)
        return *error = da->found[0], da->found[0].code; /* the next look at the node replaces it */
    if (run->next == run->told || run->options->quiet) return DSDN_OK;
    progress_hide(&run->progress);
    fprintf(run->options->err, "batch %llu: %s so far, no problems\n", (unsigned long long)run->next - 1,
            COUNTED(run->events, "event", "events"));
    run->told = run->next;
    return DSDN_OK;
}

int run_span(struct run *run, struct dsdn_error *error)
{
    struct dsdn_error late = DSDN_ERROR_INIT;
    int rc = begin(run, error);
    if (rc) return rc;
    run->started = true;
    if (run->attesting) rc = dsdn_engine_track(run->session.engine, error);
    struct dsdn_replay_options options = {
        .jobs = run->conditions.jobs,
        .checks = run_proved(run) ? run->checks & ~(uint32_t)DSDN_CHECK_SIGNATURES : run->checks,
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
    /* A running daemon's log grows beyond the batches that were proved, and whose signatures can be skipped. */
    if (run->input.kept_proofs && run_proved(run) && run->input.da->equal_end < options.end)
        options.end = run->input.da->equal_end;
    if (!rc) rc = session_replay(&run->session, &options, run->options, followed, error);
    progress_hide(&run->progress);
    if (run->hooks.ended) rc = run->hooks.ended(run->hooks.self, run, rc, error);
    rc = note(run, rc, error);
    if (!run->in_span) run_enter_span(run); /* an empty one, behind the end */
    int last = finish(run, rc ? &late : error);
    return rc ? rc : last;
}

void run_reset(struct run *run)
{
    receipts_free(run->receipts);
    reexecution_free(run->results);
    run->receipts = NULL;
    run->results = NULL;
    session_end(&run->session);
    run->adopted = run->started = run->in_span = run->has_roots = run->has_digest = false;
    run->first = run->next = run->batches = run->events = run->bytes = run->signatures = run->attestations =
        0;
    run->events_seen = 0;
    memset(run->event_id_sum, 0, 32);
    run->rooted_cnt = run->finding_cnt = 0;
    run->gap_cnt = 0;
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
    receipts_free(run->receipts);
    reexecution_free(run->results);
    run->receipts = NULL;
    run->results = NULL;
    session_end(&run->session);
    input_close(&run->input);
    recovery_free(&run->recovery);
    dsdn_buffer_free(&run->held);
    free(run->rooted);
    free(run->vouchers);
    cosigners_free(run->cosigners);
    dsdn_sign_wipe(&run->signer);
    free(run->findings);
    run->rooted = NULL;
    run->findings = NULL;
}
