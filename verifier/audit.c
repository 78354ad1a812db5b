/* audit.c: the module's counterpart of dsdn-replay's main function.  It fills in the options, and audit/ does
 * the rest.
 *
 * The one addition is a genesis that is given by its hash.  The source's own genesis then serves as
 * --genesis, if it has that hash. The hooks have no `self`, because a run with one replays the batches that
 * its follower has already applied. */
#include "verifier/host.h"
#include "verifier/verifier.h"

#include "audit/audit.h"
#include "audit/heights/days.h"
#include "audit/check/run.h"
#include "log/archive.h"
#include "log/text/number.h"

#define PINNED_GENESIS VERIFIER_SCRATCH "/genesis.json"

volatile sig_atomic_t verifier_stopped;

static struct audit_options options = {AUDIT_DEFAULTS, .verify = true, .jobs = 1, .force_progress = true,
                                       .stop = &verifier_stopped};
static const char *genesis_hex;
static uint8_t genesis_hash[32];
static struct dsdn_error failure = DSDN_ERROR_INIT, unpinned = DSDN_ERROR_INIT;

bool verifier_option(const char *name, const char *value)
{
    static const struct option_row {
        const char *name, **text;
        bool *flag;
        uint64_t *number, most;
        struct audit_list *list;
    } rows[] = {
        {"all-hashes", .flag = &options.all_hashes},
        {"expect-root", .text = &options.expect_root},
        {"from", .text = &options.from},
        {"genesis", .text = &options.genesis},
        {"genesis-hash", .text = &genesis_hex},
        {"json", .flag = &options.json},
        {"known", .text = &options.known},
        {"max-errors", .number = &options.max_errors, .most = 1000000},
        {"mirror", .list = &options.mirror},
        {"preconfirmation", .text = &options.preconfirmation},
        {"quiet", .flag = &options.quiet},
        {"require", .text = &options.require},
        {"timeout", .number = &options.timeout, .most = 86400},
        {"to", .text = &options.to},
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

/* ---- a genesis hash ---- */

static int compare_genesis(const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    if (!genesis_hex || dsdn_equal32(genesis_hash, genesis->hash)) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, options.arguments.items[0], DSDN_NO_OFFSET,
                        "the source belongs to another network");
}

static int pin(const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    struct dsdn_text text;
    dsdn_text_init(&text, DSDN_GENESIS_MAX, 0);
    int rc = dsdn_genesis_write(genesis, &text, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, PINNED_GENESIS, text.bytes, text.len, error);
    if (!rc) options.genesis = PINNED_GENESIS;
    dsdn_text_free(&text);
    return rc;
}

static int pin_days(const char *name, struct dsdn_error *error)
{
    struct dsdn_genesis genesis;
    struct proof_stream *stream;
    int rc = days_stream_open(name, &options, &genesis, &stream, error);
    if (rc) return rc;
    proof_stream_close(stream);
    rc = compare_genesis(&genesis, error);
    if (!rc) rc = pin(&genesis, error);
    dsdn_genesis_free(&genesis);
    return rc;
}

/* An archive that is damaged or of another network is left to the run, which reports more about it. */
static int pin_archive(const char *name, struct dsdn_error *error)
{
    struct dsdn_genesis genesis = {0};
    struct dsdn_source *archive;
    if (dsdn_archive_open(&dsdn_io_system, name, 0, &archive, NULL)) return DSDN_OK;
    const bool has_genesis =
        !dsdn_genesis_decode(&genesis, archive->genesis.bytes, archive->genesis.len, NULL);
    const int rc = has_genesis && !compare_genesis(&genesis, NULL) ? pin(&genesis, error) : DSDN_OK;
    dsdn_genesis_free(&genesis);
    dsdn_source_close(archive);
    return rc;
}

static int pin_source(const char *name, struct dsdn_error *error)
{
    if (!genesis_hex || options.genesis) return DSDN_OK;
    return is_regular(name) || !days_named(name) ? pin_archive(name, error) : pin_days(name, error);
}

/* ---- the run ---- */

/* So a source that could not be pinned gets the usual report. */
static int before(void *self, struct dsdn_error *error)
{
    (void)self;
    if (unpinned.code) *error = unpinned;
    return unpinned.code;
}

static int opened(void *self, struct run *run, struct dsdn_error *error)
{
    (void)self;
    return compare_genesis(&run->input.genesis, error);
}

/* Any allocation may be the one that meets the limit. */
static int decided(void *self, struct run *run, int rc, const struct dsdn_error *cause,
                   struct dsdn_error *error)
{
    const struct dsdn_error met = *cause;
    (void)self, (void)error;
    if (rc != DSDN_E_NO_MEMORY) return DSDN_OK;
    dsdn_fail(&failure, rc,
              "the state is too large for WebAssembly's memory (%.200s); use dsdn-replay --verify",
              met.message);
    run->verdict.log = failure;
    return DSDN_OK;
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
    static const struct run_hooks hooks = {.before = before, .opened = opened, .decided = decided};
    struct answer answer = {.is_text = !options.json};
    uint8_t root[32];
    int rc = failure.code ? failure.code : answer_open(&answer, &failure);
    options.arguments = (struct audit_list){{source}, 1};
    options.progress = on_progress;
    options.problem = on_problem;
    options.out = answer.stream;
    options.err = fopencookie(NULL, "w", (cookie_io_functions_t){.write = write_note});
    if (!options.err || setvbuf(options.err, NULL, _IOLBF, 0))
        rc = dsdn_fail(&failure, DSDN_E_NO_MEMORY, "out of memory");
    if (!rc && genesis_hex) rc = verifier_read_hash("the genesis hash", genesis_hex, genesis_hash, &failure);
    if (!rc && options.expect_root)
        rc = verifier_read_hash("the state root", options.expect_root, root, &failure);
    if (!rc)
        rc = options_place("from", options.from, PLACES_TO | PLACE_GENESIS, &(struct place){0},
                           &failure); /* no checkpoint */
    if (!rc) unpinned.code = pin_source(source, &unpinned);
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
