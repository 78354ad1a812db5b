/* link: --wrap=clock_time --wrap=clock_ticks --wrap=fsync --wrap=fdatasync --wrap=rename --wrap=peers_connect
   --wrap=peers_newest --wrap=peers_read_from --wrap=peers_get --wrap=peers_list_checkpoints */
/* Whatever has happened in a --state directory, an audit with it reports what a fresh audit reports. */
#include "tests/audit/history_rig.h"

#include "products/audit/saved/files/thinning.h"
#include "statemachine/settled.h"
#include "tests/support/scale.h"

#include <glob.h>

/* A live source that ends below FIRST_HEAD is stale, unless the clock is set back. */
enum { SEEDS = (int)KINDS * FLAWS, STEPS = 9, FIRST_HEAD = 21, SET_BACK_MS = 10 * STEP_MS };

#define VERIFYING(source, ...)                                                                               \
    ON(source, .genesis = "genesis", .verify = true, .json = true, .quiet = true, .verbose = true,           \
       .state = "state", .progress = pass_time, __VA_ARGS__)

/* ---- time and kills ---- */

static uint64_t skipped_ms, calls_to_live;

static void approach_death(void)
{
    if (calls_to_live && !--calls_to_live) (void)raise(SIGKILL);
}

INSTEAD(int, fsync, (int fd))
{
    (void)fd;
    approach_death();
    return 0;
}

INSTEAD(int, fdatasync, (int fd))
{
    return __wrap_fsync(fd);
}

INSTEAD(int, rename, (const char *from, const char *to))
{
    approach_death();
    return __real_rename(from, to);
}

INSTEAD(uint64_t, clock_ticks, (void))
{
    return __real_clock_ticks() + __atomic_load_n(&skipped_ms, __ATOMIC_RELAXED);
}

/* Lets a run last long enough to save its progress on the way. */
static void pass_time(void *self, const struct audit_step *step)
{
    __atomic_fetch_add(&skipped_ms, 300, __ATOMIC_RELAXED);
    stop_when_due(self, step);
}

/* False: it ended before that many syncs and renames. */
static bool run_and_kill(command *function, struct audit_options o, uint64_t calls)
{
    int status;
    const pid_t child = fork();
    if (!child) {
        calls_to_live = calls;
        o.force_progress = true;
        (void)run(function, o);
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(status == 0 || (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL));
    return status != 0;
}

/* ---- comparing ---- */

static char story[8192]; /* what has been played, for a failure's message */

static void tell(const char *what, const struct audit_options *o)
{
    const size_t len = strlen(story);
    (void)snprintf(story + len, sizeof story - len,
                   "\n%s %.12s, head %u, pruned %u, ticket %u, header %.8s, to %s, state %.4s, roots %u",
                   what, o->arguments.items[0], (unsigned)net.head, (unsigned)net.pruned,
                   (unsigned)net.ticket_height, o->trusted_header ? o->trusted_header : "-",
                   o->to ? o->to : "-", o->trusted_state ? o->trusted_state : "-", (unsigned)o->root_every);
}

/* Whether a saved log rests on a ticket depends on who has vouched for it in earlier runs. */
static void forget_ticket(json_t *report)
{
    const char *verdict = json_string_value(json_object_get(report, "verdict"));
    const char *clause = verdict ? strstr(verdict, "; it rests on the ticket's") : NULL;
    if (!clause) return;
    json_object_set_new(report, "verdict",
                        json_sprintf("%.*s%s", (int)(clause - verdict), verdict, strchr(clause, ')') + 1));
}

/* A false header is refused in other words, depending on who notices it. */
static json_t *outcome(int rc, const struct audit_options *o)
{
    json_t *report = steady_report();
    const bool false_header = o->trusted_header && strstr(o->trusted_header, ZEROS);
    if (false_header) {
        json_decref(report);
        report = json_pack("{sO}", "assurance", member("assurance"));
    }
    if (!o->trusted_header && !net.ticket_height) { /* the anchor may then be an earlier run's */
        json_object_del(report, "anchor");
        json_object_del(report, "warnings");
    }
    forget_ticket(report);
    json_object_set_new(report, "status", json_integer(dsdn_error_exit(rc)));
    return report;
}

static json_t *fresh_outcome(struct audit_options o)
{
    o.state = NULL;
    o.resume = false;
    return outcome(run(audit_replay, o), &o);
}

static void expect(json_t *fresh, int rc, const struct audit_options *o)
{
    json_t *got = outcome(rc, o), *value;
    const char *key;
    json_object_foreach(fresh, key, value)
    {
        if (json_equal(value, json_object_get(got, key))) continue;
        (void)fprintf(stderr, "%s\nerror: %s\n%s", story, rc ? last.error.message : "none", last.err);
        fail_msg("%s is %.400s, not %.400s", key, json_dumps(json_object_get(got, key), JSON_ENCODE_ANY),
                 json_dumps(value, JSON_ENCODE_ANY));
    }
    assert_true(json_equal(got, fresh));
    json_decref(got);
}

static int is_like_fresh(struct audit_options o)
{
    json_t *fresh = fresh_outcome(o);
    int rc = run(audit_replay, o);
    expect(fresh, rc, &o);
    json_decref(fresh);
    return rc;
}

static void begin_story(struct history history)
{
    open_history(history);
    remove_all("state");
    *story = 0;
}

/* ---- the model ---- */

static uint64_t dice;

static unsigned roll(uint64_t sides)
{
    dice = dice * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (unsigned)((dice >> 33) % sides);
}

static struct audit_options roll_options(enum kind kind, const char *source)
{
    static char header[96], to[32];
    struct audit_options o = VERIFYING(source, .jobs = 1 + roll(2), .root_every = roll(6) ? 0 : 7);
    if (kind >= ARCHIVE) o.require = "authorised";
    const unsigned height = START + roll(net.head + 1 - START), end = 9 + roll(net.head - 8);
    (void)snprintf(header, sizeof header, "%u:%.64s", height,
                   roll(3) ? hex(proof_chain_at(net.chain, height)->hash) : ZEROS);
    (void)snprintf(to, sizeof to, "%s:%u", roll(2) ? "height" : "seq", end);
    if (kind < ARCHIVE && roll(5) < 2) o.trusted_header = header;
    if (!roll(4)) o.to = to;
    if (kind == NODE && !roll(6)) o.trusted_state = roll(3) ? net.trusted_state : ZEROS ":after4";
    net.ticket_height = kind == PEERS && roll(2) ? START + 1 + roll(net.head - START) : 0;
    return o;
}

/* The last file that matches, or "". */
static const char *newest(const char *pattern)
{
    glob_t found;
    const char *path =
        glob(pattern, 0, NULL, &found) ? "" : formatted("%s", found.gl_pathv[found.gl_pathc - 1]);
    globfree(&found);
    return path;
}

static void damage_a_file(const struct audit_options *o)
{
    static const char *const names[] = {"evidence",
                                        "evidence",
                                        "index/data.mdb",
                                        "ascent",
                                        "audited/*.json",
                                        "audited/*.json",
                                        "audited/*.checkpoint",
                                        "progress.log/evidence",
                                        "progress.log/bookmark"};
    const char *path = newest(formatted("state/%s", names[roll(COUNT(names))]));
    const unsigned offset = roll(1 << 20), removed = roll(2);
    struct stat file;
    if (stat(path, &file) != 0 || !file.st_size) return;
    tell(path, o);
    if (removed || strstr(path, "index"))
        remove_all(path);
    else
        flip(path, offset % file.st_size);
}

/* Runs some command, which may be cut short.  True: it asks for --resume. */
static bool disturb(struct audit_options o)
{
    static command *const commands[] = {audit_replay, audit_replay,  audit_replay, audit_query,
                                        audit_report, audit_inspect, audit_record};
    command *function = commands[roll(COUNT(commands))];
    const unsigned fate = roll(3), moment = 1 + roll(fate ? 24 : 60);
    o.verify = function == audit_replay;
    o.force_progress = true;
    o.command_line = "again";
    if (function == audit_record) o.output = "recorded";
    remove_all("recorded");
    remove_all("recorded.partial");
    if (function == audit_query) o.table = "node";
    tell(formatted("%s, fate %u at %u:", o.verify ? "verify" : "other", fate, moment), &o);
    if (fate == 0) return run_and_kill(function, o, moment), false;
    if (fate == 1) stop_after = moment;
    return run(function, o) == DSDN_E_INTERRUPTED && function != audit_record &&
           strstr(last.err, "again --resume");
}

/* A source that ends below the final batches of an earlier run is refused, and so is --resume for other
 * batches. */
static void audit_and_compare(struct audit_options o, bool is_behind)
{
    json_t *fresh = fresh_outcome(o);
    tell(o.resume ? "resume" : "audit", &o);
    int rc = run(audit_replay, o);
    if (rc && o.resume && strstr(last.out, "start again without --resume")) {
        o.resume = false;
        rc = run(audit_replay, o);
    }
    const bool refused =
        rc && ((is_behind && !o.to &&
                (strstr(last.out, "has already read") || strstr(last.out, "below the saved progress"))) ||
               (o.trusted_state && strstr(last.out, "move this directory away")));
    if (!refused) expect(fresh, rc, &o);
    json_decref(fresh);
}

static void play(unsigned seed)
{
    uint64_t head = FIRST_HEAD, highest = 0;
    dice = seed;
    const unsigned flawed = 2 + ATTEST_EVERY * (1 + roll(6)), failover = 3 + ATTEST_EVERY * (2 + roll(7));
    begin_story((struct history){(seed / KINDS + 1) % FLAWS, flawed, failover});
    (void)snprintf(story, sizeof story, "seed %u: flaw %d in batch %u, failover %u", seed, net.history.flaw,
                   flawed, failover);
    for (unsigned step = 0; step < STEPS; step++) {
        const enum kind kind = roll(3) ? seed % KINDS : roll(KINDS);
        const char *source = offer(kind, roll(8) ? head : FIRST_HEAD + roll(head + 1 - FIRST_HEAD));
        struct audit_options o = roll_options(kind, source);
        if (net.head > highest) highest = net.head;
        const bool resumes = roll(4) && disturb(o);
        for (unsigned i = roll(6); i < 2; i++) damage_a_file(&o);
        const unsigned growth = roll(10);
        head = head + growth < TOP ? head + growth : TOP;
        if (roll(2)) source = offer(kind, head);
        if (net.head > highest) highest = net.head;
        if (!resumes) o = roll_options(kind, source);
        o.resume = resumes;
        audit_and_compare(o, net.head < highest);
    }
}

static void any_story_ends_like_a_fresh_audit(void **state)
{
    (void)state;
    for (unsigned long seed = test_environment("DSDN_SEED"); seed <= SEEDS * test_scale();
         seed += test_stride())
        play((unsigned)seed);
}

/* ---- single cases ---- */

static void each_flaw_has_its_status(void **state)
{
    static const int codes[FLAWS] = {DSDN_OK,           DSDN_E_EQUIVOCATION, DSDN_E_EQUIVOCATION,
                                     DSDN_E_MISCONDUCT, DSDN_E_ROOT,         DSDN_E_SIGNATURE};
    (void)state;
    for (enum flaw flaw = HONEST; flaw < FLAWS; flaw++) {
        begin_story((struct history){flaw, 10, 19});
        const struct audit_options o = VERIFYING(offer(flaw == FORGERY ? ARCHIVE : PEERS, TOP), .jobs = 1);
        for (unsigned i = 0; i < 2; i++)
            assert_int_equal(dsdn_error_exit(run(audit_replay, o)), dsdn_error_exit(codes[flaw]));
        if (flaw == INVALID_BATCH) says("invalid_batch");
    }
}

static void other_rules_judge_an_invalid_batch_again(void **state)
{
    static const struct catalogue_module module = {"rules.so", {1}};
    struct catalogue_entry entry = catalogues[0];
    (void)state;
    begin_story((struct history){INVALID_BATCH, 6, 39});
    net.earlier_ms = SET_BACK_MS;
    struct audit_options o = VERIFYING(offer(NODE, 20), .jobs = 1);
    o.quiet = false;
    json_t *first = outcome(run(audit_replay, o), &o);
    entry.module = &module;
    assert_true(catalogue_add(&entry));
    (void)run(audit_replay, o);
    entry.module = NULL;
    assert_true(catalogue_add(&entry));
    notes("reading the log from its start");
    expect(first, run(audit_replay, o), &o);
    json_decref(first);
}

static void the_state_of_another_network_makes_no_log_false(void **state)
{
    (void)state;
    begin_story((struct history){HONEST, 2, 39});
    succeeds(audit_export, ON("log", .output = "state/"));
    fails(audit_replay, VERIFYING(offer(DAYS, 30), .jobs = 1), DSDN_E_USAGE, "its own directory");
    fails(audit_replay, ON("honest", .verify = true, .state = "state"), DSDN_E_WRONG_GENESIS, "earlier runs");
}

/* Two histories of one network differ in batch 2. */
static void an_earlier_trusted_state_does_not_replace_the_given_one(void **state)
{
    char other[80];
    (void)state;
    begin_story((struct history){HONEST, 2, 39});
    succeeds(audit_checkpoint, OPTIONS(.arguments = {{"create", offer(ARCHIVE, 9)}, 2},
                                       .require = "authorised", .at = "seq:4", .output = "other4"));
    (void)snprintf(other, sizeof other, "%.64s:other4", hex(net.roots[4]));
    begin_story((struct history){VALIDATOR_ROOT, 2, 39});
    succeeds(audit_replay, VERIFYING(offer(NODE, 24), .trusted_state = net.trusted_state));
    net.pruned = 12;
    const char *node = offer(NODE, 26);
    fails(audit_replay, VERIFYING(node, .trusted_state = other), DSDN_E_INCOMPLETE, "");
    fails(audit_replay, VERIFYING(node, .trusted_state = other, .follow = true, .to = "seq:20"),
          DSDN_E_INCOMPLETE, "another state");
    succeeds(audit_replay, VERIFYING(node, .trusted_state = net.trusted_state));
}

/* The last batch of the period reaches the chain at height 15, and its successor at height 16. */
static void a_period_that_was_complete_never_grows(void **state)
{
    char to[32];
    (void)state;
    posting_delay = 2;
    begin_story((struct history){HONEST, 2, 39});
    posting_delay = 0;
    (void)snprintf(to, sizeof to, "time:%llu", (unsigned long long)proof_chain_at(net.chain, 12)->time_ms);
    for (unsigned head = 13; head <= 16 + WINDOW; head++) {
        fails(audit_replay, VERIFYING(offer(PEERS, head), .to = to),
              head < 16 + WINDOW ? DSDN_E_INCOMPLETE : DSDN_OK, "");
        has_number("batches", head < 15 ? head - START : 15 - START);
    }
}

static void applies_at_most(unsigned batches)
{
    assert_in_range(json_integer_value(member("batches_applied")), 1, batches);
}

static void the_next_audit_applies_only_what_is_new(void **state)
{
    (void)state;
    begin_story((struct history){VALIDATOR_ROOT, 10, 19});
    is_like_fresh(VERIFYING(offer(PEERS, 40), .jobs = 1));
    is_like_fresh(VERIFYING(offer(PEERS, 42), .jobs = 1));
    applies_at_most(WINDOW + 2);
    succeeds(audit_query, ON(offer(PEERS, 54), .state = "state", .table = "node"));
    const struct audit_options o = VERIFYING(offer(PEERS, TOP), .jobs = 1);
    is_like_fresh(o);
    applies_at_most(WINDOW + TOP - 40);
    const char *path = newest("state/audited/*.json"), *text = file_text(path);
    flip(path,
         strchr(strstr(text, "\"signatures\""), ',') - 2 - text); /* a changed digit leaves valid JSON */
    is_like_fresh(o);
    applies_at_most(WINDOW + TOP - 40);
}

static void a_past_period_starts_at_a_snapshot_and_keeps_the_later_ones(void **state)
{
    enum { EVERY = 8, LENGTH = 3 };
    (void)state;
    begin_story((struct history){VALIDATOR_ROOT, 10, 19});
    for (unsigned head = 2 * EVERY; head <= TOP; head += EVERY) /* nobody ever audits the whole log */
        is_like_fresh(VERIFYING(offer(PEERS, head), .from = "seq:1"));
    for (unsigned first = 28; first < 32; first++) { /* one of them has a snapshot */
        char from[16], to[16];
        (void)snprintf(from, sizeof from, "seq:%u", first);
        (void)snprintf(to, sizeof to, "seq:%u", first + LENGTH - 1);
        assert_int_equal(is_like_fresh(VERIFYING(offer(PEERS, TOP), .from = from, .to = to)),
                         DSDN_E_MISCONDUCT);
        applies_at_most(EVERY + LENGTH);
        is_like_fresh(VERIFYING(offer(PEERS, TOP), .to = to));
        applies_at_most(EVERY);
    }
    is_like_fresh(VERIFYING(offer(PEERS, TOP), .jobs = 1));
    applies_at_most(WINDOW);
}

static void an_unexpected_root_is_computed_from_a_snapshot_and_then_saved(void **state)
{
    (void)state;
    off_interval = true;
    begin_story((struct history){VALIDATOR_ROOT, 22, 47});
    net.earlier_ms = SET_BACK_MS;
    off_interval = false;
    assert_int_equal(is_like_fresh(VERIFYING(offer(PEERS, 20), .jobs = 1)), DSDN_OK);
    for (unsigned head = 34; head <= 46; head += 6) {
        assert_int_equal(is_like_fresh(VERIFYING(offer(PEERS, head), .jobs = 1)), DSDN_E_MISCONDUCT);
        assert_int_equal(is_like_fresh(VERIFYING(offer(PEERS, head), .from = "seq:30")), DSDN_E_MISCONDUCT);
    }
    assert_non_null(strstr(file_text(newest("state/audited/*.json")), hex(net.roots[19])));
}

/* The failover at height 25 displaces batches 19 to 21.  A question makes their rivals final, and takes no
 * snapshot. */
static void a_snapshot_of_a_displaced_batch_is_passed_over(void **state)
{
    (void)state;
    begin_story((struct history){HONEST, 2, 19});
    net.earlier_ms = SET_BACK_MS;
    is_like_fresh(VERIFYING(offer(PEERS, 20), .jobs = 1));
    is_like_fresh(VERIFYING(offer(PEERS, 23 + WINDOW), .jobs = 1));
    assert_string_equal(newest("state/audited/*.json"), "state/audited/000000000021-0.json");
    succeeds(audit_query, ON(offer(PEERS, 36), .state = "state", .table = "node"));
    assert_int_equal(is_like_fresh(VERIFYING(offer(PEERS, 36), .jobs = 1)), DSDN_OK);
    applies_at_most(WINDOW + 36 - 20);
}

static void snapshots_stay_evenly_spread_within_their_limits(void **state)
{
    enum { TAKEN = 1000, UNSETTLED = 3 };
    static const struct {
        uint64_t bytes, kept;
    } rows[] = {{1, SERIES_COUNT_MAX}, {SERIES_BYTES_MAX / 20, 20}};
    struct series_entry list[SERIES_COUNT_MAX + 1];
    (void)state;
    for (size_t row = 0; row < COUNT(rows); row++) {
        size_t cnt = 0;
        for (uint64_t batches = UNSETTLED; batches <= TAKEN; batches++) {
            list[cnt++] = (struct series_entry){.batches = batches, .bytes = rows[row].bytes};
            const size_t i = thinning_choose(list, cnt, batches - UNSETTLED);
            if (i < cnt) memmove(&list[i], &list[i + 1], (--cnt - i) * sizeof *list);
            assert_in_range(cnt, 1, rows[row].kept);
        }
        assert_int_equal(cnt, rows[row].kept);
        for (size_t i = 0; i < cnt; i++)
            assert_in_range(list[i].batches - (i ? list[i - 1].batches : 0), 1, 2 * (size_t)TAKEN / cnt);
    }
    for (size_t i = 0; i < 3; i++)
        list[i] = (struct series_entry){.batches = i + 1, .bytes = SERIES_BYTES_MAX};
    assert_int_equal(thinning_choose(list, 3, 1), 3);
    assert_int_equal(thinning_choose(list, 3, 2), 0);
}

/* Without the index and the old heights, only the file of evidence can know. */
static void evidence_survives_a_kill_at_any_moment(void **state)
{
    (void)state;
    begin_story((struct history){DOUBLE_SIGNATURE, 6, 39});
    net.earlier_ms = SET_BACK_MS;
    const struct audit_options o = VERIFYING(offer(PEERS, 20), .jobs = 1);
    json_t *fresh = fresh_outcome(o);
    for (uint64_t calls = 1; run_and_kill(audit_replay, o, calls); calls += test_stride()) {
        uint64_t settled;
        assert_int_equal(dsdn_settled_read("state", &settled, NULL), DSDN_OK);
        remove_all("state/index");
        net.pruned = settled;
        expect(fresh, run(audit_replay, o), &o);
        net.pruned = 0;
        remove_all("state");
    }
    json_decref(fresh);
}

/* Release 0.2.0 kept evidence only in the index. */
static void missing_evidence_is_not_taken_for_none(void **state)
{
    (void)state;
    for (enum flaw flaw = HONEST; flaw <= DOUBLE_SIGNATURE; flaw++) {
        begin_story((struct history){flaw, 18, 39});
        net.earlier_ms = SET_BACK_MS;
        is_like_fresh(VERIFYING(offer(NODE, 16), .jobs = 1));
        copy_file("state/evidence", "outdated");
        const int rc = is_like_fresh(VERIFYING(offer(NODE, 36), .jobs = 1));
        json_t *id = json_incref(member("misconduct.cases.0.id"));
        net.pruned = 25;
        const struct audit_options o = VERIFYING(offer(NODE, 38), .jobs = 1);
        copy_file("outdated", "state/evidence");
        fails(audit_replay, o, rc, "");
        has_string("assurance", "canonical");
        has_string("anchor.source", "prior");
        assert_true(flaw == HONEST || json_equal(id, member("misconduct.cases.0.id")));
        json_decref(id);
        remove_all("state/evidence");
        remove_all("state/index");
        succeeds(audit_query,
                 ON(o.arguments.items[0], .genesis = "genesis", .state = "state", .table = "node"));
        fails(audit_replay, o, DSDN_E_INCOMPLETE, "record of misconduct is lost");
        net.pruned = 0;
        is_like_fresh(VERIFYING(offer(PEERS, 38), .jobs = 1));
        net.pruned = 25;
        fails(audit_replay, VERIFYING(offer(NODE, 40), .jobs = 1), rc, "");
    }
}

static void a_rebuild_survives_a_kill_at_any_moment(void **state)
{
    (void)state;
    begin_story((struct history){DOUBLE_SIGNATURE, 2, 39});
    net.earlier_ms = SET_BACK_MS;
    const struct audit_options o = VERIFYING(offer(PEERS, 13), .progress = NULL);
    json_t *fresh = fresh_outcome(o);
    bool killed = true;
    for (uint64_t calls = 1; killed; calls += test_stride()) {
        expect(fresh, run(audit_replay, o), &o);
        remove_all("state/evidence");
        killed = run_and_kill(audit_replay, o, calls);
    }
    json_decref(fresh);
}

static void a_header_that_cannot_be_compared_is_not_the_anchor(void **state)
{
    (void)state;
    begin_story((struct history){HONEST, 2, 39});
    succeeds(audit_replay,
             VERIFYING(offer(PEERS, 30),
                       .trusted_header = formatted("28:%s", hex(proof_chain_at(net.chain, 28)->hash))));
    for (enum kind kind = NODE; kind <= DAYS; kind++)
        assert_int_equal(
            dsdn_error_exit(run(audit_replay, VERIFYING(offer(kind, TOP), .trusted_header = "9:" ZEROS))), 3);
    net.pruned = 15;
    for (enum kind kind = NODE; kind <= PEERS; kind++) {
        assert_int_not_equal(run(audit_replay, VERIFYING(offer(kind, TOP), .trusted_header = "9:" ZEROS)),
                             DSDN_OK);
        fails(audit_replay, VERIFYING(offer(kind, TOP), .to = "height:20"), DSDN_E_INCOMPLETE, "");
    }
    net.ticket_height = 9;
    net.pruned = 30; /* the signatures between that header and the anchor cannot be checked */
    succeeds(audit_replay, VERIFYING(offer(PEERS, TOP), .jobs = 1));
    has_string("anchor.source", "prior");
    has_number("anchor.header.height", 28);
}

static void a_run_gets_neither_more_nor_less_than_it_asks_for(void **state)
{
    (void)state;
    begin_story((struct history){DOUBLE_SIGNATURE, 18, 39});
    net.earlier_ms = SET_BACK_MS;
    const char *node = offer(NODE, 24);
    is_like_fresh(VERIFYING(node, .trusted_state = net.trusted_state));
    has_string("assurance", "included");
    assert_int_equal(is_like_fresh(VERIFYING(node, .trusted_state = ZEROS ":after4")), DSDN_E_ROOT);
    assert_int_equal(is_like_fresh(VERIFYING(node, .jobs = 1)), DSDN_E_EQUIVOCATION);
    has_string("assurance", "canonical");
    assert_int_equal(is_like_fresh(VERIFYING(node, .to = "seq:5")), DSDN_OK);
    assert_int_equal(is_like_fresh(VERIFYING(node, .to = "height:21")), DSDN_OK);
    assert_int_equal(is_like_fresh(VERIFYING(offer(PEERS, 21), .jobs = 1)), DSDN_OK);
    flip("state/follow", 20); /* the evidence is now ahead of the follower */
    assert_int_equal(is_like_fresh(VERIFYING(offer(PEERS, 24), .to = "seq:5")), DSDN_OK);
    remove_all("state");
    is_like_fresh(VERIFYING(offer(NODE, 16), .trusted_state = net.trusted_state));
    remove_all("state/index"); /* which vouched for that state */
    assert_int_equal(is_like_fresh(VERIFYING(offer(PEERS, 16), .jobs = 1)), DSDN_OK);
}

static int set_up(void **state)
{
    return rig_open(state) || odd_mirror_start(state);
}

static int tear_down(void **state)
{
    close_history();
    return odd_mirror_stop(state) || rig_close(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_flaw_has_its_status),
        cmocka_unit_test(other_rules_judge_an_invalid_batch_again),
        cmocka_unit_test(the_state_of_another_network_makes_no_log_false),
        cmocka_unit_test(an_earlier_trusted_state_does_not_replace_the_given_one),
        cmocka_unit_test(a_period_that_was_complete_never_grows),
        cmocka_unit_test(the_next_audit_applies_only_what_is_new),
        cmocka_unit_test(a_past_period_starts_at_a_snapshot_and_keeps_the_later_ones),
        cmocka_unit_test(an_unexpected_root_is_computed_from_a_snapshot_and_then_saved),
        cmocka_unit_test(a_snapshot_of_a_displaced_batch_is_passed_over),
        cmocka_unit_test(snapshots_stay_evenly_spread_within_their_limits),
        cmocka_unit_test(evidence_survives_a_kill_at_any_moment),
        cmocka_unit_test(missing_evidence_is_not_taken_for_none),
        cmocka_unit_test(a_rebuild_survives_a_kill_at_any_moment),
        cmocka_unit_test(a_header_that_cannot_be_compared_is_not_the_anchor),
        cmocka_unit_test(a_run_gets_neither_more_nor_less_than_it_asks_for),
        cmocka_unit_test(any_story_ends_like_a_fresh_audit),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
