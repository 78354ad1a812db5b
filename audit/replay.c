/* replay.c: `dsdn-replay [--verify] SOURCE`, and `report`. */
#include "audit/audit.h"
#include "audit/heights/network.h"
#include "audit/heights/trust.h"
#include "views/output.h"
#include "audit/run.h"
#include "audit/sample.h"

#include "log/typed.h"
#include "roles/neutral/neutral.h"
#include "net/clock.h"
#include "log/text/plural.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* ---- what is asked for ----------------------------------------------------------------------- */

static int read_vouchers(struct run *run, const char *list, struct dsdn_error *error)
{
    uint32_t most = 1;
    for (const char *at = list; *at; at++) most += *at == ',';
    run->vouchers = calloc(most, sizeof *run->vouchers);
    if (!run->vouchers) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %u validators", most);
    for (;;) {
        size_t len = strcspn(list, ",");
        uint8_t *key = run->vouchers[run->voucher_cnt].key;
        int rc = dsdn_typed_hex("--trusted-validators", list, len, key, 32, error);
        for (uint32_t i = 0; !rc && i < run->voucher_cnt; i++)
            if (dsdn_equal32(run->vouchers[i].key, key))
                rc = dsdn_fail(error, DSDN_E_USAGE, "--trusted-validators lists %.64s twice", list);
        if (rc) return rc;
        run->voucher_cnt++;
        if (!list[len]) return DSDN_OK;
        list += len + 1;
    }
}

static int read_options(struct run *run, const struct audit_options *o, struct dsdn_error *error)
{
    run->options = o;
    run->events_fd = -1;
    run->end = UINT64_MAX;
    run->begun = clock_ticks();
    run->conditions = conditions_make(o);
    run->checks = o->verify   ? DSDN_CHECK_BODY | DSDN_CHECK_EVENT_IDS | DSDN_CHECK_SIGNATURES
                  : o->hashes ? DSDN_CHECK_BODY | DSDN_CHECK_EVENT_IDS
                              : 0;
    int rc = options_place("from", o->from, PLACE_GENESIS | PLACE_SEQUENCE | PLACE_CHECKPOINT | PLACE_HEIGHT,
                           &run->from, error);
    if (!rc) rc = options_place("to", o->to, PLACE_SEQUENCE | PLACE_TIME | PLACE_HEIGHT, &run->to, error);
    if (!rc && o->expect_root) rc = options_hex32("expect-root", o->expect_root, run->expected, error);
    if (rc) return rc;
    run->has_expected = o->expect_root != NULL;
    int level = o->require ? assurance_find(o->require) : ASSURANCE_NONE;
    if (level < 0)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--require expects consistent, authorised, included or canonical, not \"%.40s\"",
                         o->require);
    run->required = (enum assurance)level;
    if (o->trusted_state && !celestia_named(o->arguments.items[0]))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--trusted-state requires a Celestia source; for other sources, use --from checkpoint:FILE");
    if (o->trusted_validators && !o->trusted_state)
        return dsdn_fail(error, DSDN_E_USAGE, "--trusted-validators requires --trusted-state FILE");
    rc = o->trusted_validators ? read_vouchers(run, o->trusted_validators, error) : DSDN_OK;
    if (rc) return rc;
    if (o->resume && o->repeat > 1)
        return dsdn_fail(error, DSDN_E_USAGE, "--resume cannot be used with --repeat");
    if (o->follow && o->repeat > 1)
        return dsdn_fail(error, DSDN_E_USAGE, "--follow cannot be used with --repeat");
    if (o->perturb && o->repeat < 2)
        return dsdn_fail(error, DSDN_E_USAGE, "--perturb requires --repeat 2 or more");
    if (o->reexecute && (!o->verify || !o->objects))
        return dsdn_fail(error, DSDN_E_USAGE, "--reexecute requires --verify and --objects DIR");
    if (o->objects && !o->reexecute) return dsdn_fail(error, DSDN_E_USAGE, "--objects requires --reexecute");
    if (o->objects && !is_directory(o->objects)) /* a long replay comes before it is read */
        return dsdn_fail_at(error, DSDN_E_NOT_FOUND, o->objects, DSDN_NO_OFFSET, "--objects must be a directory");
    if (o->keep_checkpoints && !o->verify) return dsdn_fail(error, DSDN_E_USAGE, "--keep-checkpoints requires --verify");
    if (o->keep_checkpoints && !is_directory(o->keep_checkpoints) && mkdir(o->keep_checkpoints, 0777) != 0)
        return dsdn_fail_errno(error, errno, "cannot create --keep-checkpoints %.200s", o->keep_checkpoints);
    return cosign_prepare(run, error);
}

static int check_options(const struct run *run, struct dsdn_error *error)
{
    const struct audit_options *o = run->options;
    if (o->repeat > 1 && run->input.kind == INPUT_STREAM)
        return dsdn_fail(error, DSDN_E_USAGE, "--repeat cannot be used with standard input, which can be read only once");
    if (o->digest && run->input.catalogue != &neutral_catalogue)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--digest requires a log that was imported from a neutral bench file");
    if (o->receipts && (!catalogue_has(run->input.catalogue, CATALOGUE_MONEY) || o->resume))
        return dsdn_fail(error, DSDN_E_USAGE, "--receipts requires a DSDN log and cannot be used with --resume");
    if (o->reexecute && (!catalogue_has(run->input.catalogue, CATALOGUE_COMPUTING) || o->resume || o->follow))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--reexecute requires a DSDN log and cannot be used with --resume or --follow");
    return report_roles(run, error);
}

/* What depends on what the source is. */
static int read_places(struct run *run, struct dsdn_error *error)
{
    const struct audit_options *o = run->options;
    int rc = input_place(&run->input, &run->from, false, error);
    if (!rc) rc = input_place(&run->input, &run->to, true, error);
    if (rc) return rc;
    if (run->to.kind == PLACE_SEQUENCE) run->end = run->to.number + 1;
    if (run->from.kind == PLACE_SEQUENCE && run->from.number >= run->end)
        return dsdn_fail(error, DSDN_E_USAGE, "--from is after --to");
    bool begun =
        run->input.kind == INPUT_DA && run->input.source->first; /* more than included cannot be shown */
    if (o->verify && !o->require)
        run->required = !run->input.da || run->input.kept_proofs ? ASSURANCE_AUTHORISED
                        : begun                                  ? ASSURANCE_INCLUDED
                                                                 : ASSURANCE_CANONICAL;
    return DSDN_OK;
}

/* Batches to come, for the bar; 0 when nobody knows. */
static uint64_t expected_batches(const struct run *run)
{
    const struct dsdn_source *s = run->input.source;
    if (run->end != UINT64_MAX) return run->end;
    return s->count == UINT64_MAX ? 0 : s->first + s->count;
}

/* ---- repetitions ----------------------------------------------------------------------------- */

/* Other conditions for repetition i: everything that must not matter. */
static void perturb(struct run *run, uint64_t i)
{
    static const uint32_t rows[] = {0, 1, 1000, 17, 65536, 300};
    unsigned most = options_jobs(run->options) < 2 ? 2 : options_jobs(run->options);
    run->conditions.jobs = 1 + (unsigned)(i % most);
    run->conditions.initial_rows = rows[i % (sizeof rows / sizeof rows[0])];
    run->conditions.hash_seed =
        run->conditions.hash_seed * UINT64_C(6364136223846793005) + 1442695040888963407u;
}

static int compare(const struct dsdn_roots *a, const struct dsdn_roots *b, uint64_t i, uint64_t sequence,
                   struct dsdn_error *error)
{
    if (dsdn_equal32(a->state, b->state)) return DSDN_OK;
    const char *role = "?";
    for (uint32_t r = 0; r < a->role_cnt; r++)
        if (r >= b->role_cnt || !dsdn_equal32(a->roles[r].root, b->roles[r].root)) {
            role = a->roles[r].name;
            break;
        }
    dsdn_fail(error, DSDN_E_ROOT, "repetition %llu produced a different state root; role %s differs",
              (unsigned long long)i, role);
    return dsdn_error_in(error, sequence), DSDN_E_ROOT;
}

static int repeat(struct run *run, struct dsdn_error *error)
{
    struct dsdn_roots first;
    uint8_t transcript[32];
    int rc = run_span(run, error);
    if (rc) return rc;
    first = run->roots;
    memcpy(transcript, dsdn_head(dsdn_engine_state(run->session.engine))->transcript, 32);
    for (uint64_t i = 2; !rc && i <= run->options->repeat; i++) {
        size_t shift = run->options->perturb ? (size_t)(i * 1048583u % 33554432u) : 1;
        void *moved = malloc(shift); /* held during the run, so that what comes later lies elsewhere */
        run_reset(run);
        if (run->options->perturb) perturb(run, i);
        rc = moved ? run_span(run, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
        free(moved);
        if (rc) break;
        rc = compare(&first, &run->roots, i, run->next ? run->next - 1 : 0, error);
        if (!rc && !dsdn_equal32(transcript, dsdn_head(dsdn_engine_state(run->session.engine))->transcript))
            rc = dsdn_fail(error, DSDN_E_TRANSCRIPT, "repetition %llu produced a different outcome transcript",
                           (unsigned long long)i);
        if (rc) {
            struct dsdn_error found = *error;
            int added = finding_add(run, &found, error);
            rc = added ? added : rc;
        }
    }
    return rc;
}

/* ---- the verdict ----------------------------------------------------------------------------- */

/* The follower's state was made batch by batch, with rollbacks; the replay's in one go. */
static int compare_follower(struct run *run, struct dsdn_error *error)
{
    const struct da_facts *da = run->input.da;
    if (!run_proved(run) || !run->batches) return DSDN_OK;
    if (run->next != da->next) {
        if (run->session.unverified && run->session.begin && !run->has_expected && !run->cosigners)
            run_gap(run, 0, run->session.begin - 1,
                    "the checkpoint's root is not linked to a trusted root before batch %llu (--expect-root)",
                    (unsigned long long)da->next - 1);
        return DSDN_OK;
    }
    if (dsdn_equal32(da->root, run->roots.state)) return DSDN_OK;
    dsdn_fail(error, DSDN_E_ROOT, "the state root differs from the one computed while following Celestia");
    dsdn_error_in(error, run->next - 1);
    struct dsdn_error found = *error;
    int rc = finding_add(run, &found, error);
    return rc ? rc : DSDN_E_ROOT;
}

/* Why the assurance is not higher, for the message; "" when nobody knows. */
static const char *reason(const struct run *run)
{
    const struct da_facts *da = run->input.da;
    if (da && run_assurance(run) == ASSURANCE_INCLUDED)
        return "; the log starts from a trusted state, not from genesis";
    if (!da || run_assurance(run) != ASSURANCE_AUTHORISED) return "";
    if (run->input.kind == INPUT_LOG && !da->anchored) return "; no header is trusted (--trusted-header HEIGHT:HASH)";
    if (da->anchored && run->input.kind == INPUT_DA && run->options->state)
        return "; --state has batches that this source does not reach, so use a newer source or an empty directory";
    if (da->anchored) return "; the latest batches are not on Celestia";
    return run->input.kind == INPUT_DA
               ? "; the trusted header was taken from the node itself (--trusted-header HEIGHT:HASH)"
               : "; only the archive itself identifies its network (--genesis FILE)";
}

/* Nothing was wrong with the log: was what was asked for there, and what was expected? */
static int judge(struct run *run, struct dsdn_error *error)
{
    if (run->has_expected && !dsdn_equal32(run->expected, run->roots.state)) {
        char computed[65];
        dsdn_hex_encode(run->roots.state, 32, computed);
        dsdn_fail(error, DSDN_E_ROOT, "the state root is %s, not the expected one", computed);
        if (run->next) dsdn_error_in(error, run->next - 1);
        struct dsdn_error found = *error;
        int rc = finding_add(run, &found, error);
        return rc ? rc : DSDN_E_ROOT;
    }
    if (!run->batches)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "nothing was checked: the range contains no batches");
    if (run->end != UINT64_MAX && run->next < run->end)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the source ends after batch %llu, before --to",
                         (unsigned long long)run->next - 1);
    const struct da_facts *da = run->input.da;
    if (da && da->complete < da->to_height)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the archive is proven up to height %llu, below --to height:%llu",
                         (unsigned long long)da->complete, (unsigned long long)da->to_height);
    int cosigned = run->cosigners ? cosign_require(run, error) : DSDN_OK;
    if (cosigned) return cosigned;
    if (run->voucher_cnt && run->agree_cnt * UINT64_C(3) <= run->voucher_cnt * UINT64_C(2))
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "only %u of %s confirmed the state after batch %llu; more than two thirds are required",
            run->agree_cnt, COUNTED(run->voucher_cnt, "validator", "validators"), (unsigned long long)run->input.source->first - 1);
    if (run->options->verify && run->gap_cnt)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "batches %llu to %llu are unverified: %s",
                         (unsigned long long)run->gaps[0].from, (unsigned long long)run->gaps[0].to,
                         run->gaps[0].why);
    if (run_assurance(run) < run->required && run_unproved(run))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "assurance is %s, below the required %s: batches from %llu on are not proven: %s",
                         assurance_name(run_assurance(run)), assurance_name(run->required),
                         (unsigned long long)run_canonical_end(run), run_unproved(run));
    if (run_assurance(run) < run->required)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "assurance is %s, below the required %s%s",
                         assurance_name(run_assurance(run)), assurance_name(run->required), reason(run));
    return DSDN_OK;
}

/* What is false before a single batch is replayed: a lying node, a log that breaks its rules. */
static int note_found(struct run *run, int rc, struct dsdn_error *error)
{
    const struct da_facts *da = run->input.da;
    int class = dsdn_error_exit(rc);
    struct dsdn_error found = *error;
    if (class == 3 || class == 4) {
        int added = finding_add(run, &found, error);
        return added ? added : rc;
    }
    for (uint32_t i = 0; !rc && da && i < da->found_cnt; i++) rc = finding_add(run, &da->found[i], error);
    return rc;
}

/* A daemon's proofs cover all of its log, which is too much work for a part of it unless that is required. */
static bool wants_kept_proofs(const struct run *run)
{
    bool whole = run->from.kind <= PLACE_GENESIS && !run->to.kind;
    return !run->options->follow && !run->hooks.self && (whole || run->required > ASSURANCE_AUTHORISED);
}

static int open_source(struct run *run, struct dsdn_error *error)
{
    const struct audit_options *o = run->options;
    int rc = input_open_watched(&run->input, o->arguments.items[0], o, watch_begin(run), error);
    if (!rc && o->verify) rc = stored_audit(&run->input, wants_kept_proofs(run), error);
    int ended = watch_end(run, !rc || (rc == DSDN_E_INTERRUPTED && run->input.bookmarked), error);
    if (!rc) rc = ended;
    if (run->input.untouched) return rc;
    if (!rc && (run->input.da || o->witness.cnt)) rc = trust_review(&run->input, error);
    if (rc == DSDN_E_INTERRUPTED && o->state && (celestia_named(o->arguments.items[0]) || peers_named(o->arguments.items[0])))
        options_again(o, run->resume, sizeof run->resume); /* the log in the directory goes on by itself */
    return note_found(run, rc, error);
}

/* The verdict of a run in which nothing failed. */
static int verdict(struct run *run, struct dsdn_error *error)
{
    const struct da_facts *da = run->input.da;
    uint64_t have = da && da->next > run->first ? da->next : run->first;
    if (run->input.source->unverified && run->batches)
        run_gap(run, run->first, run->next - 1, "%s", run->input.source->unverified);
    if (da && da->gap[0] && have < run->next && !run->input.kept_proofs) run_gap(run, have, run->next - 1, "%s", da->gap);
    if (da && da->differs.code && da->equal_end < run->next) {
        int added = finding_add(run, &da->differs, error);
        if (!added && error) *error = da->differs;
        return added ? added : da->differs.code;
    }
    int rc = compare_follower(run, error);
    if (rc) return rc;
    if (da && da->found_cnt) {
        if (error) *error = da->found[0];
        return da->found[0].code;
    }
    return judge(run, error);
}

/* Behind the batches, which name their damage better. */
static int check_container(struct run *run, struct dsdn_error *error)
{
    if (run->adopted && run->input.kind == INPUT_DA && !run->options->follow) return DSDN_OK; /* nothing was read from it */
    int rc = input_check(&run->input, error), class = dsdn_error_exit(rc);
    if (class < 3 || class > 4) return rc;
    struct dsdn_error found = *error;
    int added = finding_add(run, &found, error);
    return added ? added : rc;
}

/* The log is what it should be, or `rc` says what of it could not be checked: a false result is worse. */
static int check_results(struct run *run, int rc, struct dsdn_error *error)
{
    struct dsdn_error found = DSDN_ERROR_INIT;
    int results = reexecution_run(run->results, run->options, &found);
    if (!results || (rc && dsdn_error_exit(results) == 6)) return rc;
    if (error) *error = found;
    return results;
}

/* Saves what can be saved, and says so. */
static int interrupted(struct run *run, struct dsdn_error *error)
{
    unsigned long long next = session_next(&run->session);
    if (run->signature_out || run->cosigners) /* saved progress would be taken on trust */
        return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted before batch %llu; run the command again", next);
    if (run->hooks.self) return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; run the command again");
    int rc = resume_save(run, error);
    if (rc) return rc;
    return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted before batch %llu; %s", next,
                     run->saved ? "progress is saved" : "progress was not saved (use --state DIR)");
}

/* The follower of stored proofs can go on.  What the run has counted meanwhile is saved with it. */
static int interrupted_following(struct run *run, struct dsdn_error *error)
{
    options_resume(run->options, run->resume, sizeof run->resume);
    if (!run->options->resume) resume_forget(run); /* of another run */
    if (!run->adopted || !run->batches) return DSDN_E_INTERRUPTED;
    run->started = true;
    int rc = findings_release(run, error);
    return rc ? rc : interrupted(run, error);
}

static int work(struct run *run, struct dsdn_error *error)
{
    const struct audit_options *o = run->options;
    int rc = findings_open(run, error);
    if (!rc && run->hooks.before) rc = run->hooks.before(run->hooks.self, error);
    if (!rc) rc = open_source(run, error);
    if (rc == DSDN_E_INTERRUPTED && run->input.bookmarked) return interrupted_following(run, error);
    if (!rc && run->hooks.opened) rc = run->hooks.opened(run->hooks.self, run, error);
    if (!rc) rc = check_options(run, error);
    if (!rc && o->follow) rc = input_grows(&run->input, o, error);
    if (!rc) rc = read_places(run, error);
    if (!rc && run->signature_out) rc = cosign_from_genesis(run, error);
    if (!rc)
        progress_start(&run->progress, o, o->verify ? "verifying" : "replaying", expected_batches(run));
    if (rc && run->adopted) run_forget(run);
    if (rc) return rc;
    run_choose_checks(run, run->input.catalogue);
    rc = repeat(run, error);
    run->whole = !rc;
    if (!rc && o->verify) rc = check_container(run, error);
    if (!rc) rc = verdict(run, error);
    if (!rc && run->signature_out) rc = cosign_write(run, error);
    if (rc == DSDN_E_INTERRUPTED) return interrupted(run, error);
    if (!rc && o->resume) resume_forget(run);
    return run->results && (!rc || dsdn_error_exit(rc) == 6) ? check_results(run, rc, error) : rc;
}

/* What became of the run, to whoever asked: a page, an object or lines. */
static int tell(struct run *run, int rc, const struct dsdn_error *failure, struct dsdn_error *error)
{
    const struct audit_options *o = run->options;
    int class = dsdn_error_exit(rc);
    if (run->picture) return class != 1 && class != 2 ? report_page(run, rc, failure, error) : DSDN_OK;
    if (o->json) return report_json(run, rc, failure, error);
    int printed = class == 0 || run->started ? report_text(run, run->whole, error) : DSDN_OK;
    bool said = run->started || o->verify || class > 2;
    return printed || class == 1 || !said ? printed : report_verdict(run, rc, failure, error);
}

static int replay_and_tell(const struct audit_options *options, struct picture *picture, FILE *signature_out,
                           const struct run_hooks *hooks, struct dsdn_error *error)
{
    struct run *run = calloc(1, sizeof *run);
    if (!run) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    struct dsdn_error late = DSDN_ERROR_INIT;
    run->picture = picture;
    if (hooks) run->hooks = *hooks;
    run->signature_out = signature_out;
    int rc = read_options(run, options, error);
    if (!rc) rc = work(run, error);
    if (rc != DSDN_E_INTERRUPTED && run->input.bookmarked) stored_forget(&run->input);
    progress_hide(&run->progress);
    int printed = tell(run, rc, error, &late);
    if (run->resume[0]) fprintf(options->err, "resume with: %s\n", run->resume);
    if (run->events_fd >= 0 && close(run->events_fd) != 0 && !rc)
        rc = dsdn_fail(error, DSDN_E_IO, "cannot write findings");
    run_free(run);
    free(run);
    if (printed && !rc) {
        *error = late;
        rc = printed;
    }
    return rc;
}

int audit_replay(const struct audit_options *options, struct dsdn_error *error)
{
    return sample_asked(options) ? sample_audit(options, error) : replay_and_tell(options, NULL, NULL, NULL, error);
}

int replay_hooked(const struct audit_options *options, const struct run_hooks *hooks, struct dsdn_error *error)
{
    return replay_and_tell(options, NULL, NULL, hooks, error);
}

int audit_cosign(const struct audit_options *options, struct dsdn_error *error)
{
    struct audit_options verifying = *options;
    verifying.verify = true;
    if (options->output && output_is_standard(options->output)) verifying.out = options->err;
    return replay_and_tell(&verifying, NULL, options->out, NULL, error);
}

/* `report` verifies, and shows what it saw on a page; also, and above all, when something is wrong. */
int audit_report(const struct audit_options *options, struct dsdn_error *error)
{
    int rc = output_taken(options->output, options->force, error);
    if (rc) return rc;
    struct audit_options *verifying = malloc(sizeof *verifying);
    struct picture *picture = picture_new();
    if (verifying && picture) {
        *verifying = *options;
        verifying->verify = true;
        rc = replay_and_tell(verifying, picture, NULL, NULL, error);
    } else
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    picture_free(picture);
    free(verifying);
    return rc;
}
