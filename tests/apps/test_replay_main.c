/* link: --wrap=audit_inspect --wrap=audit_query --wrap=audit_why --wrap=audit_whatif --wrap=audit_exec
   --wrap=audit_shard --wrap=audit_prove --wrap=audit_checkpoint --wrap=audit_replay
   --wrap=loop_catch --wrap=dashboard_open
   --wrap=isatty --wrap=dsdn_fixture_check --wrap=dsdn_fixture_record --wrap=dsdn_fixture_minimize
   --wrap=ioctl */
/* The command line of dsdn-replay (docs/man/dsdn-replay.1). */
#include "tests/support/command_lines.h"

#include "apps/replay/options.h"
#include "products/audit/audit.h"
#include "log/index.h"
#include "log/store.h"
#include "net/loop.h"
#include "roles/fixture/fixture.h"
#include "views/dashboard/dashboard.h"
#include "tests/apps/terminal_width.h"
#include "products/compute/audit/compute.h"

#define OPTIONS struct options

REPLACED(audit_inspect, const struct audit_options)
REPLACED(audit_query, const struct audit_options)
REPLACED(audit_why, const struct audit_options)
REPLACED(audit_whatif, const struct audit_options)
REPLACED(audit_exec, const struct audit_options)
REPLACED(audit_shard, const struct audit_options)
REPLACED(audit_prove, const struct audit_options)
REPLACED(audit_checkpoint, const struct audit_options)

INSTEAD(void, loop_catch, (struct loop * loop))
{
    loop->stopped = true;
}

INSTEAD(int, audit_replay, (const struct audit_options *o, ERROR))
{
    if (scripted("SIGNAL")) (void)raise((int)scripted("SIGNAL"));
    if (scripted("FULL") && fputs("lost", o->out) >= 0) (void)fflush(o->out);
    TRACE("(%s) stop=%d bar=%d", o->command_line, (int)*o->stop, o->progress != NULL);
    if (o->progress)
        o->progress(o->self, &(struct audit_step){.verb = "reading",
                                                  .done = !scripted("STARTING"),
                                                  .total = scripted("TOTAL"),
                                                  .events = scripted("EVENTS"),
                                                  .elapsed_ms = scripted("MS")});
    for (uint32_t i = 0; o->progress && i < scripted("HIDES"); i++) o->progress(o->self, NULL);
    struct dsdn_error found = DSDN_ERROR_INIT;
    if (scripted("FOUND") && scripted_result(&found)) {
        if (scripted("OFFSET")) found.offset = 1;
        if (scripted("BATCH")) found.sequence = 1;
        o->problem(o->self, &found);
        TRACE("%s", "found");
    }
    return scripted_result(why);
}

static const struct field fields[] = {
    PLAIN("verify", audit.verify),
    PLAIN("hashes", audit.hashes),
    PLAIN("from", audit.from),
    PARSED("from"),
    PLAIN("published", audit.published),
    PLAIN("to", audit.to),
    PLAIN("type", audit.types),
    PLAIN("validator", audit.validator),
    PLAIN("at", audit.at),
    PLAIN("roles", audit.roles),
    PLAIN("genesis", audit.genesis),
    PLAIN("reading-key", audit.reading_key),
    PLAIN("trusted-header", audit.trusted_header),
    PLAIN("trusted-state", audit.trusted_state),
    PLAIN("trusted-validators", audit.trusted_validators),
    PARSED("catalogue"),
    PARSED("ca-file DSDN_CA_FILE"),
    PLAIN("token-file", audit.token_file),
    PLAIN("witness", witness),
    PLAIN("mirror", mirror),
    RANGE("timeout", audit.timeout, 1, 86400),
    PLAIN("expect-root", audit.expect_root),
    PLAIN("cosigners", audit.cosigners),
    PLAIN("cosignatures", audit.cosignatures),
    PLAIN("known", audit.known),
    PLAIN("rules", audit.rules),
    PLAIN("trust-approver", trust_approver),
    RANGE("sample", audit.sample, 1, UINT32_MAX),
    PLAIN("confidence", audit.confidence),
    PLAIN("of", audit.of),
    PLAIN("checkpoints", audit.checkpoints),
    RANGE("seed", audit.seed, 0, UINT64_MAX - 1),
    PLAIN("seed-from", audit.seed_from),
    PLAIN("key", audit.key),
    PLAIN("keep-checkpoints", audit.keep_checkpoints),
    RANGE("root-every", audit.root_every, 1, UINT64_MAX),
    PLAIN("fingerprint", audit.fingerprint),
    PLAIN("digest", audit.digest),
    PLAIN("receipts", audit.receipts),
    PLAIN("reexecute", audit.reexecute),
    PLAIN("objects", audit.objects),
    PLAIN("preconfirmation", audit.preconfirmation),
    PLAIN("allow-rejected", audit.allow_rejected),
    RANGE("jobs -j", audit.jobs, 1, 64),
    RANGE("max-errors", audit.max_errors, 1, 1000000),
    RANGE("repeat", audit.repeat, 1, 1000000),
    PLAIN("perturb", audit.perturb),
    PLAIN("require", audit.require),
    PLAIN("events-out", audit.events_out),
    PLAIN("state", audit.state),
    PLAIN("no-cache DSDN_NO_CACHE", audit.no_cache),
    PLAIN("state-dir", state_dir),
    PLAIN("data", audit.state),
    PLAIN("resume", audit.resume),
    PLAIN("follow", audit.follow),
    PLAIN("http", http),
    RANGE("shards", audit.shards, 1, 1000),
    PLAIN("source", audit.source),
    PLAIN("expect-plan", audit.expect_plan),
    PLAIN("worker-key", audit.worker_key),
    PLAIN("workers", audit.workers),
    PLAIN("input", inputs),
    PLAIN("store", audit.store),
    RANGE("steps", audit.steps, 1, 1ull << 35),
    PLAIN("dir", folders),
    PLAIN("data", audit.wasi.data),
    PARSED("env"),
    PLAIN("seed", audit.wasi.seed),
    RANGE("time", audit.wasi.start_s, 1, 9000000000),
    RANGE("reserve", audit.wasi.reserve_mb, 1, 63),
    PLAIN("junit", junit),
    PLAIN("review", review),
    PLAIN("newest", newest),
    RANGE("seconds", seconds, 1, 1 << 24),
    RANGE("max-memory", max_memory, 1, 1 << 24),
    PLAIN("listen", listen),
    PLAIN("where", audit.where),
    PLAIN("format", audit.format),
    PLAIN("account", audit.key),
    PLAIN("table", audit.table),
    PLAIN("index", audit.index),
    PLAIN("prefix", audit.prefix),
    PLAIN("view", audit.view),
    PLAIN("key", audit.key),
    PLAIN("event", audit.event),
    PLAIN("set", set),
    PLAIN("without", without),
    PLAIN("batches", audit.batches),
    PLAIN("check", audit.check),
    PLAIN("root", audit.root),
    PLAIN("expect-root", audit.root),
    RANGE("events", audit.events, 1, UINT64_C(1) << 40),
    RANGE("signed", audit.signatures, 0, 100),
    PLAIN("shape", audit.shape),
    PLAIN("families", audit.families),
    PLAIN("protocol", audit.protocol),
    RANGE("events-per-batch", audit.per_batch, 1, 65535),
    PLAIN("output -o", audit.output),
    PLAIN("force", audit.force),
    PLAIN("json", audit.json),
    PLAIN("progress", progress),
    PLAIN("verbose -v", audit.verbose),
    PLAIN("quiet -q", quiet),
    PLAIN("no-color", no_color),
    DERIVED(audit.quiet),
    DERIVED(audit.force_progress),
    DERIVED(audit.progress_lines),
    DERIVED(audit.all_hashes),
    DERIVED(audit.witness.items[0]),
    DERIVED(audit.trust_approver.items[0]),
    DERIVED(audit.without.items[0]),
    DERIVED(audit.set.items[0]),
    DERIVED(audit.inputs.items[1]),
    DERIVED(audit.wasi.folders.items[0]),
    DERIVED(audit.wasi.variables[1]),
    DERIVED(audit.wasi.argument_cnt),
    DERIVED(audit.arguments.cnt),
};

static const struct command_line lines[] = {
    {"", 1, "usage"},
    {"log", 0,
     "stop=0 "
     "bar=0|.audit.max_errors=1|.audit.repeat=1|.audit.signatures=18446744073709551615|.audit.steps=10000000000|.listen=127.0."
     "0.1:45832|.audit.all_hashes=1|.audit.force_progress=0"},
    {"SIGNAL=1 log", 0, "stop=1"},
    {"SIGNAL=2 log", 0, "stop=1"},
    {"SIGNAL=15 log", 0, "stop=1"},
    {"SIGNAL=13 log", 0, "stop=0"},
    {"it's --resume -q --witness w", 0,
     "(dsdn-replay 'it'\\''s' -q --witness w)|.audit.quiet=1|.audit.witness.items[0]=w"},
    {"celestia:http://h/secret?n=1 --witness http://w/", 0,
     "'celestia:http://h/...?n=1' --witness http://w/)"},
    {"log --genesis a --genesis b", 1, "only once"},
    {"log --witness http://w#token-file=t", 0, ".audit.witness.items[0]=http://w|!error"},
    {"--verify log --trust-approver k", 0, ".audit.trust_approver.items[0]=k"},
    {"log --rules r", 1, "--verify"},
    {"serve log --trust-approver k", 1, "--verify"},
    {"log --witness http://w#t", 1, "only #token-file=FILE"},
    {"log --witness http://localhost --witness http://w --token-file t", 0, "!error"},
    {"log --witness https://w --token-file t", 1, "--token-file does not say which node"},
    {"log --witness http://localhost:1 --witness http://localhost:2 --token-file t", 1, "does not say which node"},
    {"DA_AUTH_TOKEN=t log --witness http://w", 0, "!error"},
    {"DA_AUTH_TOKEN=t celestia:https://h --witness http://localhost", 1, "DA_AUTH_TOKEN does not say which node"},
    {"x{8180}", 0, "()"},
    {"FAILS=ROOT log", 3, "scripted failure|explain ROOT"},
    {"FAILS=ROOT log -q", 3, "scripted failure|!explain"},
    {"FAILS=INTERRUPTED log", 5, "!explain"},
    {"FAILS=NOT_FOUND inspcet", 1, "did you mean inspect|!explain"},
    {"FAILS=NOT_FOUND inspect log", 2, "explain NOT_FOUND"},
    {"--json inspect log", 1, "the command must come before its options"},
    {"log --progress sometimes", 1, "auto, always or never"},
    {"log --progress never", 0, "bar=0|.audit.progress_lines=0"},
    {"EVENTS=999 MS=61000 log --progress always", 0, "999 events  16/s  1:01|.audit.force_progress=1"},
    {"EVENTS=1000 MS=3600000 log --progress always", 0, "1.0k events  0/s  1h00m"},
    {"EVENTS=2500000 MS=2000 TOTAL=4 log --progress always", 0, "25%  2.5M events  1.2M/s  0:06 left"},
    {"inspect log --json", 0, "audit_inspect|.audit.format=json"},
    {"why log --json", 0, "audit_why|.audit.format=json"},
    {"query log --json --format json", 0, "audit_query"},
    {"query log --json --format csv", 1, "contradicts"},
    {"whatif log --set s --without w", 0, "audit_whatif|.audit.set.items[0]=s|.audit.without.items[0]=w"},
    {"exec run m 3 4 5 6 7 8 9 --input a --input b --dir d --env A=1 --env B=", 0,
     ".audit.inputs.items[1]=b|.audit.wasi.folders.items[0]=d|.audit.wasi.variables[1]=B=|.audit.wasi."
     "argument_cnt=9|.audit.arguments.cnt=8"},
    {"exec run m -- --version", 0, "audit_exec"},
    {"exec run m --env A", 1, "--env"},
    {"exec run m --env =1", 1, "--env"},
    {"exec run m -x", 1, "Arguments for your program go after --"},
    {"shard merge d --json -j1", 0, "audit_shard"},
    {"shard merge d --shards 1", 1, "--shards has no"},
    {"shard merge d --worker-key k", 1, "--worker-key has no"},
    {"shard merge d --force", 1, "--force has no"},
    {"shard plan d --shards 1 --force", 0, "audit_shard"},
    {"shard plan d --json", 1, "--json has no"},
    {"shard plan d -j1 --require authorised", 0, "audit_shard"},
    {"shard run d 0 --require authorised", 1, "--require has no"},
    {"log --checkpoints c", 1, "--checkpoints has no effect without `--verify`"},
    {"prove --root r", 0, "audit_prove|.audit.root=r"},
    {"checkpoint list . --force", 1, "!audit_checkpoint|without `create`"},
    {"explain ROOT", 0, "exit status 3|!To see why"},
    {"explain ok", 0, "outcome 0|!To see why"},
    {"explain conflict", 0, "To see why"},
    {"explain PRECONDITION:NODE_UNKNOWN", 0, "NODE_UNKNOWN: code|To see why"},
    {"explain row_fee", 0, "row_fee: parameter, 10000"},
    {"explain origin_lag_max", 0, "1200 heights|development networks 60; 1 to 1000000|maximum distance"},
    {"explain Transfer", 0, "Transfer: event|max_fee"},
    {"explain replica", 0, "replica: table|key"},
    {"query log --from seq:3", 1, "checkpoint:FILE"},
    {"explain nonsense", 1, "unknown name"},
    {"FULL=1 explain ROOT", 2, "cannot write to standard output"},
    {"FULL=1 log", 2, "cannot write to standard output"},
    {"FULL=1 serve --listen 127.0.0.1:0 @log", 0, "!cannot write"},
    {"fixture play d", 1, "expected fixture check"},
    {"fixture check a b", 2, "2 of 2 stories failed|(file a)|(file b)"},
    {"FAILS=ROOT FOUND=1 log", 3, "failure\nfound\n  dsdn-replay explain"},
    {"FAILS=ROOT FOUND=1 OFFSET=1 log", 3, "found\ndsdn-replay: error"},
    {"FAILS=ROOT FOUND=1 BATCH=1 log", 3, "found\ndsdn-replay: error"},
    {"TTY=4 TERM=x NO_COLOR= FAILS=ROOT TOTAL=1 log", 3,
     "bar=1|\033[1;31merror\033[0m|\033[Kreading \033[36m█|█\033[0m 100%"},
    {"TTY=4 TERM=x NO_COLOR=1 FAILS=ROOT log", 3, "bar=1|error ROOT|![36m"},
    {"TTY=4 TERM=x FAILS=ROOT log --no-color --progress never", 3, "bar=0|dsdn-replay: error"},
    {"TTY=4 TERM=dumb FAILS=ROOT log", 3, "bar=0|dsdn-replay: error"},
    {"TTY=4 log", 0, "bar=0|.audit.progress_lines=1"},
    {"TTY=2 TERM=x log", 0, "bar=0|.audit.all_hashes=0"},
    {"HIDES=2 log --progress always", 0, "0/s  0:00\r\033[K|![K\r"},
    {"STARTING=1 TOTAL=4 MS=2000 log --progress always", 0, "0/s  0:02|!left"},
    {"COLUMNS=46 TOTAL=3 log --progress always", 0, "\033[Kreading   33%"},
    {"COLUMNS=47 TOTAL=3 log --progress always", 0, "\033[Kreading █▎    33%"},
    {"COLUMNS=0 TOTAL=1000 log --progress always", 0, "\033[Kreading {41}0%"},
    {"COLUMNS=300 TOTAL=1000 log --progress always", 0, "\033[Kreading {44}0%"},
    {"DSDN_CPU= log -v", 0, "processor features:|!masked"},
    {"DSDN_CPU= log -vq", 0, "!processor features"},
    {"DSDN_CPU= log", 0, "!processor features"},
    {"TTY=4 TERM=x FAILS=ROOT FOUND=1 log --progress never", 3, "\033[1;31merror"},
    {"explain", 0, "ROOT {15}exit 3|outcomes of events:\n  OK|NODE_UNKNOWN"},
    {"explain node_unknown", 0, "NODE_UNKNOWN: code"},
    {"inspect log -o none/file", 2, "!audit_inspect"},
    {"checkpoint create log -o none/file", 2, "!audit_checkpoint"},
    {"log -v", 0, "!processor features"},
    {"log --state /dev/null", 2, "!stop=0"},
    {"IGNORES=1 SIGNAL=1 log", 0, "stop=0"},
    {"UNREAD=1 SIGNAL=13 log", 141, "stop=1"},
    {"UNREAD=1 IGNORES=13 SIGNAL=13 log", 0, "stop=0"},
};

static const char *expand(const char *word)
{
    return strcmp(word, "@log") == 0 ? DSDN_SOURCE_DIR "/tests/released/log.dsdn" : word;
}

static void prepare_process(void)
{
    int ends[2];
    (void)signal(SIGPIPE, SIG_DFL);
    if (scripted("IGNORES")) (void)signal((int)scripted("IGNORES"), SIG_IGN);
    if (scripted("UNREAD") && (pipe(ends) || close(ends[0]) || dup2(ends[1], STDOUT_FILENO) < 0)) abort();
}

static void command_lines_have_their_effect(void **unused)
{
    (void)unused;
    program.expand = expand;
    program.before = prepare_process;
    RUN_LINES(lines, NULL);
}

/* TTY has a bit for each descriptor that is a terminal. */
INSTEAD(int, isatty, (int fd))
{
    return fd >= 0 && fd < 3 && scripted("TTY") >> fd & 1;
}

INSTEAD(int, dsdn_fixture_check,
        (const struct dsdn_catalogue *catalogue, const char *directory, struct dsdn_text *report,
         struct dsdn_fixture_result *result, ERROR))
{
    (void)catalogue, (void)directory;
    if (scripted("SIGNAL")) (void)raise(SIGINT);
    if (getenv("FAILS")) dsdn_text_format(report, "difference\n");
    *result = (struct dsdn_fixture_result){1, 2, 3, 4};
    return scripted_result(why);
}

INSTEAD(int, dsdn_fixture_record,
        (const struct dsdn_catalogue *catalogue, const char *directory, bool replace, ERROR))
{
    (void)catalogue;
    TRACE("(%s) replace=%d", directory, replace);
    return scripted_result(why);
}

INSTEAD(int, dsdn_fixture_minimize,
        (const struct dsdn_catalogue *catalogue, const char *directory, struct dsdn_text *out, ERROR))
{
    (void)catalogue, (void)directory;
    dsdn_text_format(out, "shorter");
    return scripted_result(why);
}

static void fixtures_are_found_by_folder_or_file(void **unused)
{
    static const struct command_line fixtures[] = {
        {"fixture check ./vesting/story.txt", 0,
         "ok   vesting: 1 batch, 2 refused, 3 events, 4 ways|1 story passed"},
        {"FAILS=NOT_FOUND fixture record absent", 2, "scripted failure"},
        {"fixture check vesting -q", 0, "!ok|!verdict"},
        {"FAILS=ROOT fixture check vesting", 3, "difference\nFAIL vesting|1 of 1 story failed"},
        {"SIGNAL=2 fixture check . missing", 5, "!vesting|!verdict"},
        {"fixture record story.txt", 0, "(.) replace=0|wrote ./expect.txt|!verdict"},
        {"fixture bless vesting -q", 0, "(vesting) replace=1|!wrote"},
        {"FAILS=NOT_FOUND fixture record .", 2, "the folder of one story|!wrote"},
        {"FAILS=NOT_FOUND fixture record vesting", 2, "scripted failure"},
        {"fixture minimize vesting", 0, "shorter"},
        {"FAILS=IO fixture minimize vesting", 2, "!shorter"},
    };
    (void)unused;
    RUN_LINES(fixtures, DSDN_SOURCE_DIR "/replay-fixtures");
}

/* Reads the first batch of the log OPENS times. */
INSTEAD(int, dashboard_open, (const struct dashboard_options *o, struct dashboard **dashboard, ERROR))
{
    TRACE("scratch=%s", o->log.scratch);
    for (uint32_t i = 0; i < scripted("OPENS"); i++) {
        struct dsdn_engine *engine = NULL;
        struct dsdn_source *source = NULL;
        struct dsdn_buffer buffer = {.len = 0};
        struct dsdn_record record;
        int rc = o->log.open(o->log.self, &engine, &source, why);
        if (!rc) rc = dsdn_source_next(source, &buffer, &record, why);
        if (rc) return rc;
        TRACE("%u: engine=%d batch=%d settled=%d", i, engine != NULL, (int)record.sequence,
              (int)o->log.settled(o->log.self));
        dsdn_buffer_free(&buffer);
        o->log.close(o->log.self);
        if (getenv("MOVES") && rename(getenv("MOVES"), "moved")) abort();
    }
    struct dashboard_options copy = *o; /* closing the log has freed the network's name */
    if (scripted("OPENS")) copy.network = (struct dsdn_view){(const uint8_t *)"test", 4};
    return __real_dashboard_open(&copy, dashboard, why);
}

static void serve_gives_the_dashboard_its_log(void **unused)
{
#define SERVE " serve --listen 127.0.0.1:0 "
    static const struct command_line before[] = {
        {"OPENS=2" SERVE "@log", 0,
         "scratch=/tmp|1: engine=1 batch=0 settled=-1|{\"listening\":\"http://127.0.0.1:|!127.0.0.1:0"},
        {"TMPDIR=" SERVE "@log", 0, "scratch=/tmp"},
        {"TMPDIR=." SERVE "@log", 0, "scratch=."},
        {"serve --listen 127.0.0.1:x @log", 1, "--listen|!listening"},
        {SERVE "missing", 2, "!scratch"},
        {"export @log --to seq:2 -o copy/", 0, ""},
        {"OPENS=1" SERVE "copy", 0, "settled=-1"},
    };
    static const struct command_line after[] = {
        {"OPENS=2 MOVES=copy" SERVE "copy", 2, "0: engine=1 batch=0 settled=2|!1: engine|!listening"}};
    const struct path dir = scratch_make();
    struct dsdn_store *store;
    (void)unused;
    program.expand = expand;
    RUN_LINES(before, dir.text);
    assert_int_equal(dsdn_store_open(sub(&dir, "copy").text, &(struct dsdn_store_options){.write = true},
                                     &store, NULL, NULL),
                     DSDN_OK);
    for (uint64_t s = 0; s < 3; s++)
        assert_int_equal(dsdn_index_put_finality(dsdn_store_index(store), s,
                                                 s < 2 ? DSDN_FINALITY_SETTLED : DSDN_FINALITY_SETTLED - 1,
                                                 NULL),
                         DSDN_OK);
    assert_int_equal(dsdn_index_sync(dsdn_store_index(store), NULL), DSDN_OK);
    dsdn_store_close(store);
    RUN_LINES(after, dir.text);
    scratch_remove(&dir);
}

int __wrap_main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(options_have_their_fields_limits_and_variables),
                                       cmocka_unit_test(command_lines_have_their_effect),
                                       cmocka_unit_test(serve_gives_the_dashboard_its_log),
                                       cmocka_unit_test(fixtures_are_found_by_folder_or_file)};
    USE_FIELDS(fields);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
