/* main.c: dsdn-replay: signals, and how it tells what went wrong. */
#include "apps/cli/catalogue.h"
#include "apps/replay/commands.h"
#include "products/audit/books/database.h"
#include "products/audit/plan/reading.h"
#include "products/compute/audit/compute.h"
#include "roles/dsdn.h"
#include "views/output.h"

#include "apps/replay/progress.h"
#include "apps/replay/tokens.h"
#include "log/cpu.h"
#include "log/genesis.h"
#include "log/typed.h"
#include "statemachine/state_dir.h"
#ifdef DSDN_PHANTOM
#include "products/audit/derive/source.h"
#include "products/phantom/node/derive.h"
#include "products/phantom/views/register.h"
#endif

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

volatile sig_atomic_t interrupted;
static volatile sig_atomic_t unread; /* nobody reads our output any more */

static void on_signal(int number)
{
    (void)number;
    interrupted = 1;
}

/* A connection that a node has closed raises it too: that is no reason to stop. */
static void on_pipe(int number)
{
    struct pollfd out = {.fd = STDOUT_FILENO};
    int saved = errno;
    (void)number;
    if (poll(&out, 1, 0) == 1 && out.revents & POLLERR) interrupted = unread = 1;
    errno = saved;
}

static bool ignored(int number)
{
    struct sigaction now;
    return sigaction(number, NULL, &now) == 0 && now.sa_handler == SIG_IGN;
}

void interrupt_catch(void)
{
    struct sigaction action = {.sa_handler = on_signal,
                               .sa_flags = (int)SA_RESETHAND}; /* a second signal ends us */
    struct sigaction pipe = {.sa_handler = on_pipe};           /* each write raises it, cleaning up too */
    sigemptyset(&action.sa_mask);
    sigemptyset(&pipe.sa_mask);
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    if (!ignored(SIGHUP)) sigaction(SIGHUP, &action, NULL); /* not under nohup */
    if (!ignored(SIGPIPE)) sigaction(SIGPIPE, &pipe, NULL);
}

/* Ends like a program that SIGPIPE ends: without a word. */
static void end_unread(void)
{
    signal(SIGPIPE, SIG_DFL);
    raise(SIGPIPE);
}

/* Findings are printed when they are found, and one of them is what the command ends with: once is enough. */
static struct dsdn_error shown;

static bool was_shown(const struct dsdn_error *error)
{
    return shown.code == error->code && shown.offset == error->offset && shown.sequence == error->sequence &&
           strcmp(shown.message, error->message) == 0;
}

void command_error(const struct dsdn_error *error, bool color)
{
    char text[1024];
    if (!shown.code) shown = *error;
    dsdn_error_format(error, text, sizeof text);
    fprintf(stderr, "dsdn-replay: %serror%s %s\n", color ? "\033[1;31m" : "", color ? "\033[0m" : "", text);
}

static void on_problem(void *self, const struct dsdn_error *found)
{
    command_error(found, use_color(self));
}

static struct audit_list list_of(const char *const *items, uint32_t cnt)
{
    _Static_assert(AUDIT_LIST_MAX >= CLI_LIST_MAX, "every repeated option fits");
    struct audit_list list = {.cnt = cnt < AUDIT_LIST_MAX ? cnt : AUDIT_LIST_MAX}; /* only `fixture` and `exec` take more */
    memcpy(list.items, items, list.cnt * sizeof *items);
    return list;
}

/* DSDN_CPU changes no result, so nothing else shows that it took effect. */
static void tell_features(void)
{
    static const struct {
        unsigned feature;
        const char *name;
    } all[] = {{DSDN_CPU_SHA, "sha"},       {DSDN_CPU_CRC, "crc"},   {DSDN_CPU_AVX2, "avx2"},
               {DSDN_CPU_AVX512, "avx512"}, {DSDN_CPU_IFMA, "ifma"}, {DSDN_CPU_NEON, "neon"}};
    fputs("processor features:", stderr);
    for (size_t i = 0; i < sizeof all / sizeof *all; i++)
        if (dsdn_cpu_offered() & all[i].feature)
            fprintf(stderr, " %s%s", all[i].name, dsdn_cpu_has(all[i].feature) ? "" : " (masked)");
    fputs(dsdn_cpu_offered() ? "\n" : " none\n", stderr);
}

static int keep_checkpoint(struct audit_options *o, struct dsdn_error *error)
{
    static char kept[64];
    if (!o->from || strncmp(o->from, FROM_CHECKPOINT, strlen(FROM_CHECKPOINT)) != 0) return DSDN_OK;
    const char *typed = o->from + strlen(FROM_CHECKPOINT), *file = typed;
    int rc = dsdn_typed_keep(&file, UINT64_MAX - 1, error);
    if (rc || file == typed) return rc;
    (void)snprintf(kept, sizeof kept, FROM_CHECKPOINT "%s", file);
    o->from = kept;
    return DSDN_OK;
}

static bool is_same_file(const char *output, const char *input)
{
    struct stat a;
    struct stat b;
    return stat(output, &a) == 0 && S_ISREG(a.st_mode) && stat(input, &b) == 0 && a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

/* Only a copy of a log may take its place, and the output of a program that of its input. */
static int protect_sources(const struct options *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct audit_options *o = &options->audit;
    if (o->output && o->reading_key && is_same_file(o->output, o->reading_key))
        return dsdn_fail(error, DSDN_E_USAGE, "--output would replace the reading key %.200s", o->reading_key);
    if (options->command & (COMMAND_IMPORT | COMMAND_RECORD | COMMAND_EXEC)) return DSDN_OK;
    if (options->command == COMMAND_EXPORT && !export_is_database(o)) return DSDN_OK;
    if (!o->output || !o->force) return DSDN_OK;
    uint32_t first = options->command & (COMMAND_CHECKPOINT | COMMAND_SNAPSHOT | COMMAND_SHARD) ? 1 : 0; /* after the subcommand */
    for (uint32_t i = first; i < arguments->cnt; i++)
        if (is_same_file(o->output, arguments->items[i]))
            return dsdn_fail(error, DSDN_E_USAGE, "--output would replace %.200s, which this command reads", arguments->items[i]);
    return DSDN_OK;
}

/* Files that are read more than once, or in any order, may be pipes. */
static int prepare(void *self, const struct cli_command *command, struct cli_arguments *arguments,
                   struct dsdn_error *error)
{
    struct options *options = self;
    struct audit_options *o = &options->audit;
    options->command = command->bit;
    o->quiet = options->quiet;
    o->witness = list_of(options->witness.items, options->witness.cnt);
    o->mirror = list_of(options->mirror.items, options->mirror.cnt);
    o->trust_approver = list_of(options->trust_approver.items, options->trust_approver.cnt);
    o->without = list_of(options->without.items, options->without.cnt);
    o->set = list_of(options->set.items, options->set.cnt);
    o->inputs = list_of(options->inputs.items, options->inputs.cnt);
    o->wasi.folders = list_of(options->folders.items, options->folders.cnt);
    o->wasi.arguments = arguments->items;
    o->wasi.argument_cnt = arguments->cnt;
    if (o->json && command->bit & (COMMAND_INSPECT | COMMAND_QUERY | COMMAND_WHY | COMMAND_STATEMENT)) {
        if (o->format && strcmp(o->format, "json") != 0) return dsdn_fail(error, DSDN_E_USAGE, "--json contradicts --format %s", o->format);
        o->format = "json";
    }
    if (command->bit == COMMAND_EXPORT && !export_is_database(o) && (o->expect_root || o->require || o->known || o->rules || o->trust_approver.cnt || o->json || o->jobs || options->state_dir))
        return dsdn_fail(error, DSDN_E_USAGE, "export takes --expect-root, --require, --known, --rules, --trust-approver, --json, --jobs and --state-dir only for a database (--format sqlite)");
    if (o->verbose && !o->quiet && getenv("DSDN_CPU")) tell_features();
    interrupt_catch();
    if (options->junit && strcmp(arguments->items[0], "check") == 0) fixture_outdate_junit(options->junit);
    if (o->reading_key) (void)umask(S_IRWXG | S_IRWXO); /* nearly all that is written has plain batches or rows */
    int rc = protect_sources(options, arguments, error);
    if (!rc) rc = dsdn_typed_keep(&o->reading_key, DSDN_GENESIS_MAX, error);
    if (!rc) rc = reading_key_load(o, error);
    if (!rc) rc = progress_connect(options, error);
    bool plays_stories = command->bit == COMMAND_FIXTURE && !(arguments->cnt && strcmp(arguments->items[0], "extract") == 0);
    if (!rc) rc = cli_load_catalogues(command->bit == COMMAND_BISECT || plays_stories ? 2 : 1, error);
    if (!rc && plays_stories) rc = catalogue_pair_for_stories(error);
    if (plays_stories || catalogue_loaded(1)) catalogue_use_for_trials();
    if (!rc && command->bit == COMMAND_BISECT && arguments->cnt < 2 && !catalogue_loaded(1))
        rc = dsdn_fail(error, DSDN_E_USAGE, "too few arguments: bisect needs two sources, or one source and --catalogue twice");
    if (!rc) rc = dsdn_pages_use_files(options->state_dir, DSDN_PAGES_FILES_FROM, error);
    if (!rc) rc = dsdn_typed_keep(&o->genesis, DSDN_GENESIS_MAX, error);
    if (!rc) rc = dsdn_typed_keep(&o->token_file, DSDN_GENESIS_MAX, error);
    if (!rc) rc = keep_checkpoint(o, error);
    if (!rc && command->bit & (COMMAND_CHECKPOINT | COMMAND_SNAPSHOT) && strcmp(arguments->items[0], "create") != 0)
        rc = dsdn_typed_keep(&arguments->items[1], UINT64_MAX - 1, error);
    else if (!rc && o->output && command->bit != COMMAND_FIXTURE) /* that creates missing folders */
        rc = output_check(o->output, error);
    o->arguments = list_of(arguments->items, arguments->cnt);
    if (!rc) rc = tokens_assign(o, error);
    return rc || !o->state ? rc : output_check_state(o->state, error);
}

static const struct cli_scope scopes[] = {{COMMAND_REPLAY, "--checkpoints --rules --trust-approver", "--verify", NULL},
                                          {COMMAND_SERVE, "--rules --trust-approver", "--verify", NULL},
                                          {COMMAND_CHECKPOINT, "--at --from --output --force", "create", NULL},
                                          {COMMAND_SHARD, "--shards --checkpoints --output", "plan", NULL},
                                          {COMMAND_SHARD, "--worker-key", "run", NULL},
                                          {COMMAND_SHARD, "--workers --json --roles --max-errors --known --rules --trust-approver --state --verbose", "merge", NULL},
                                          {COMMAND_SHARD, "--require", "plan merge", NULL},
                                          {COMMAND_SHARD, "--source --progress --state-dir", "run merge", NULL},
                                          {COMMAND_SHARD, "--force", "plan run", NULL},
                                          {COMMAND_FIXTURE, "--from --to --progress --state --state-dir", "extract", NULL},
                                          {COMMAND_FIXTURE, "--trusted-header --trusted-state --ca-file --token-file --mirror", "extract", NULL},
                                          {COMMAND_FIXTURE, "--where", "extract minimize", NULL},
                                          {COMMAND_FIXTURE, "--output --force", "extract minimize fuzz", NULL},
                                          {COMMAND_FIXTURE, "--seed --events --seconds", "fuzz", NULL},
                                          {COMMAND_FIXTURE, "--junit", "check", NULL},
                                          {COMMAND_FIXTURE, "--jobs", "check record bless coverage extract", NULL},
                                          {.options = NULL}};

static const struct cli_summary overview[] = {
    {"Essential options", NULL},
    {"--verify", "Audit SOURCE, such as a ticket: check hashes, signatures and roots"},
    {"--genesis FILE", "The network that SOURCE must belong to"},
    {"--trusted-header HEIGHT:HASH", "A recent Celestia header from a source that you trust"},
    {"--witness URL", "An independent Celestia node that must confirm the headers"},
    {"--state DIR", "Save the progress, so that the next audit continues from it"},
    {"--expect-root HEX", "Fail unless the replay ends with this state root"},
    {"Verifying", NULL},
    {"report", "Write an HTML report"},
    {"capsule", "Write a report that verifies the log in a browser"},
    {"cosign", "Verify a log and sign its state root"},
    {"shard", "Divide a verification into independent tasks"},
    {"prove", "Create or check a proof of one row"},
    {"answer", "Check an answer that a ledger's auditor has signed"},
    {"audit", "Check a validator's audit log"},
    {"outage", "Verify the proof that a Celestia outage is over"},
    {"doctor", "Check whether a Celestia node can serve a log"},
    {"Investigating", NULL},
    {"inspect", "List a log's events"},
    {"query", "List the rows of a table"},
    {"why", "Show the history of a row, or why an event was rejected"},
    {"statement", "List the tokens that an account paid and received"},
    {"invoice", "List what accounts have used, by bucket and by run"},
    {"diff", "Show how two logs differ"},
    {"bisect, whatif", "Find where two logs diverge, or replay with changes"},
    {"serve", "Browse a log in the dashboard"},
    {"exec", "Run or trace a WebAssembly workload locally"},
    {"explain", "Explain an error, outcome, event, table or parameter"},
    {"Logs and tests", NULL},
    {"record", "Archive a network's log with its Celestia proofs"},
    {"export", "Copy a log, or audit it into SQLite"},
    {"import", "Make a log from a bench file"},
    {"checkpoint, snapshot", "Create, import, list or check checkpoints of the state"},
    {"generate", "Generate a log of random, realistic events"},
    {"fixture", "Check replay tests, fuzz rules, or extract a test from a log"},
    {NULL, NULL}};

static const struct cli cli = {
    .program = "dsdn-replay",
    .version = DSDN_VERSION,
    .catalogue = &dsdn_catalogue,
    .usage = "[--verify] SOURCE [options]\n"
             "COMMAND [options]",
    .overview = overview,
    .about = "dsdn-replay replays, verifies and inspects DSDN logs.\n"
             "SOURCE is an archive, a directory, a ticket, celestia:URL or avail:URL (experimental), among others.",
    .after = "Exit status: 0 success, 1 usage error, 2 unavailable or I/O error, 3 verification failed,\n"
             "4 damaged data, 5 interrupted, 6 incomplete, 7 valid, but a validator signed a wrong root.",
    .commands = replay_commands,
    .options = replay_options,
    .scopes = scopes,
    .prepare = prepare,
};

/* A mistyped command is taken for a source, which is not there. */
static int not_found(const struct options *o, const char *typed, struct dsdn_error *error)
{
    const char *meant = cli_suggest(&cli, typed);
    if (!meant || o->audit.arguments.items[0] != typed) return DSDN_E_NOT_FOUND;
    return dsdn_fail(error, DSDN_E_USAGE, "\"%.80s\" is neither a source nor a command; did you mean %s?", typed,
                     meant);
}

static void tell(const struct options *o, const struct dsdn_error *error)
{
    if (!was_shown(error)) command_error(error, use_color(o));
    if (!o->quiet && error->code != DSDN_E_USAGE && error->code != DSDN_E_INTERRUPTED)
        fprintf(stderr, "  dsdn-replay explain %s\n", dsdn_error_name(error->code));
}

int main(int argc, char **argv)
{
    static char command_line[8192];
    static struct options options = {
        .audit = {AUDIT_DEFAULTS, .stop = &interrupted, .problem = on_problem, .self = &options, .command_line = command_line},
        .listen = "127.0.0.1:45832"};
    struct dsdn_error error = DSDN_ERROR_INIT;
#ifdef DSDN_PHANTOM
    phantom_register();
    input_add_derivation("dag:", phantom_derive_log);
#endif
    options_command_line(argc, argv, command_line, sizeof command_line);
    options.audit.optional = &audit_of_compute;
    options.audit.out = stdout;
    options.audit.err = stderr;
    int rc = cli_run(&cli, argc, argv, &options, &error);
    if (rc == DSDN_E_NOT_FOUND) rc = not_found(&options, argv[1], &error);
    bool written = fflush(stdout) == 0 && !ferror(stdout);
    if (unread) end_unread();
    if (!written && !rc) rc = dsdn_fail(&error, DSDN_E_IO, "cannot write to standard output");
    if (!rc) return 0;
    if (!error.code && argc > 1) dsdn_fail(&error, rc, "%s", dsdn_error_text(rc));
    if (error.code) tell(&options, &error);
    return dsdn_error_exit(rc);
}
