/* audit.c: the module's counterpart of dsdn-replay's main function.  It fills in the options, and audit/ does
 * the rest.
 *
 * The hooks have no `self`, because a run with one replays the batches that its follower has already
 * applied. */
#include "products/audit/browser/host.h"
#include "products/audit/browser/verifier.h"

#include "products/audit/audit.h"
#include "products/audit/check/run.h"
#include "products/audit/plan/genesis.h"
#include "products/audit/plan/reading.h"
#include "products/audit/tell/recheck.h"
#include "log/text/number.h"

volatile sig_atomic_t verifier_stopped;

static struct audit_options options = {AUDIT_DEFAULTS, .verify = true, .jobs = 1, .force_progress = true,
                                       .stop = &verifier_stopped};
static bool offers_command;
static char command_line[RECHECK_MAX];
static const char *genesis_hex;
static struct dsdn_error failure = DSDN_ERROR_INIT;

bool verifier_option(const char *name, const char *value)
{
    static const struct option_row {
        const char *name, **text;
        bool *flag;
        uint64_t *number, most;
        struct audit_list *list;
    } rows[] = {
        {"all-hashes", .flag = &options.all_hashes},
        {"allow-rejected", .flag = &options.allow_rejected},
        {"check-again", .flag = &offers_command},
        {"expect-root", .text = &options.expect_root},
        {"from", .text = &options.from},
        {"genesis", .text = &options.genesis},
        {"genesis-hash", .text = &genesis_hex},
        {"jobs", .number = &options.jobs, .most = JOBS_MAX},
        {"json", .flag = &options.json},
        {"known", .text = &options.known},
        {"max-errors", .number = &options.max_errors, .most = 1000000},
        {"mirror", .list = &options.mirror},
        {"preconfirmation", .text = &options.preconfirmation},
        {"quiet", .flag = &options.quiet},
        {"reading-key", .text = &options.reading_key},
        {"require", .text = &options.require},
        {"rules", .text = &options.rules},
        {"timeout", .number = &options.timeout, .most = 86400},
        {"to", .text = &options.to},
        {"trust-approver", .list = &options.trust_approver},
        {"trusted-header", .text = &options.trusted_header},
        {"verbose", .flag = &options.verbose},
    };
    for (const struct option_row *row = rows; row < rows + sizeof rows / sizeof *rows; row++) {
        if (strcmp(row->name, name) != 0) continue;
        if (row->text) *row->text = value;
        if (row->flag) *row->flag = true;
        if (row->number && (!text_number(value, row->number) || !*row->number || *row->number > row->most))
            dsdn_fail(&failure, DSDN_E_USAGE, "--%s expects a number from 1 to %u", name,
                      (unsigned)row->most);
        if (row->list && row->list->cnt == AUDIT_LIST_MAX)
            dsdn_fail(&failure, DSDN_E_USAGE, "--%s may be given at most %u times", name, AUDIT_LIST_MAX);
        else if (row->list)
            row->list->items[row->list->cnt++] = value;
        return true;
    }
    return false;
}

/* ---- the run ---- */

/* The command has only one --genesis, and so could not repeat a check with two that differ. */
static int name_network(struct dsdn_error *error)
{
    static char named[65];
    uint8_t typed[32], of_file[32];
    if (verifier_read_hash("the genesis hash", genesis_hex, typed, error)) return error->code;
    dsdn_hex_encode(typed, 32, named);
    if (!options.genesis) options.genesis = named;
    if (genesis_given_hash(options.genesis, of_file, NULL) || dsdn_equal32(typed, of_file))
        return DSDN_OK; /* the run names a file that it cannot read */
    return dsdn_fail(error, DSDN_E_USAGE, "the genesis file and the genesis hash are of different networks");
}

/* Any allocation may be the one that meets the limit. */
static int decided(void *self, struct run *run, int rc, const struct dsdn_error *cause,
                   struct dsdn_error *error)
{
    const struct dsdn_error met = *cause;
    (void)self, (void)error;
    if (offers_command && rc != DSDN_E_USAGE) recheck_command(run, command_line);
    if (rc != DSDN_E_NO_MEMORY) return DSDN_OK;
    dsdn_fail(&failure, rc,
              "the state is too large for WebAssembly's memory (%.200s); use dsdn-replay --verify",
              met.message);
    run->verdict.log = run->verdict.status = failure;
    return DSDN_OK;
}

static void put_command(void *self, struct dsdn_text *t)
{
    (void)self;
    if (*command_line) dsdn_text_member_string(t, "check_again", command_line);
}

static void on_progress(void *self, const struct audit_step *step)
{
    (void)self;
    if (!step || step->events == AUDIT_NO_EVENTS) return;
    const bool of_heights = strcmp(step->verb, "following") == 0 || strcmp(step->verb, "auditing") == 0;
    host_progress((double)step->done, (double)step->total, (double)step->events, of_heights);
}

/* The run ends with its first finding, which has been shown by then. */
static void on_problem(void *self, const struct dsdn_error *found)
{
    static char first[1024];
    char text[sizeof first];
    (void)self;
    dsdn_error_format(found, text, sizeof text);
    if (strcmp(text, first) != 0) (void)fprintf(options.err, "dsdn-replay: error %s\n", text);
    if (!*first) memcpy(first, text, sizeof first);
}

static ssize_t write_note(void *self, const char *text, size_t len)
{
    (void)self;
    if (len) host_note(text, len);
    return (ssize_t)len;
}

static void audit(const char *source,
                  int (*command)(const struct audit_options *, const struct run_hooks *, struct dsdn_error *))
{
    static const struct run_hooks hooks = {.decided = decided, .json = put_command};
    struct answer answer = {.is_text = !options.json};
    int rc = failure.code ? failure.code : answer_open(&answer, &failure);
    options.arguments = (struct audit_list){{source}, 1};
    options.progress = on_progress;
    options.problem = on_problem;
    options.out = answer.stream;
    options.err = fopencookie(NULL, "w", (cookie_io_functions_t){.write = write_note});
    if (!options.err || setvbuf(options.err, NULL, _IOLBF, 0))
        rc = dsdn_fail(&failure, DSDN_E_NO_MEMORY, "out of memory");
    if (!rc) rc = reading_key_load(&options, &failure);
    if (!rc && genesis_hex) rc = name_network(&failure);
    if (!rc)
        rc = options_place("from", options.from, PLACES_TO | PLACE_GENESIS, &(struct place){0},
                           &failure); /* no checkpoint */
    if (!rc) rc = command(&options, &hooks, &failure);
    if (rc && options.err) on_problem(NULL, &failure);
    if (options.err) (void)fclose(options.err);
    answer_give(&answer, rc, &failure);
}

void verifier_log(const char *source)
{
    audit(source, replay_hooked);
}

void verifier_report(const char *source)
{
    audit(source, report_hooked);
}
