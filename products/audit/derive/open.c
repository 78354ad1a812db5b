/* open.c: opens a SOURCE argument by its kind (source.h). */
#include "products/audit/derive/source.h"

#include "products/audit/derive/avail.h"
#include "products/audit/derive/celestia.h"
#include "products/audit/heights/days.h"
#include "products/audit/heights/detour.h"
#include "products/audit/heights/network.h"
#include "products/audit/heights/review.h"
#include "products/audit/plan/ignored.h"
#include "products/audit/plan/reading.h"
#include "products/audit/derive/opening.h"
#include "products/audit/derive/fallback/witnesses.h"
#include "log/archive.h"
#include "roles/fixture/fixture.h"
#include "views/ledger_rules.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static void remark(const struct input *in, const struct dsdn_store_report *r)
{
    const char *name = in->name;
    if (r->slot_damaged)
        fprintf(in->options->err, "dsdn-replay: %s: one durable slot is damaged; using the other one\n",
                name);
    if (r->index_reason[0])
        fprintf(in->options->err, "dsdn-replay: %s: not using the index: %s\n", name, r->index_reason);
}

static int open_log(struct input *in, bool quiet, struct dsdn_error *error)
{
    struct dsdn_store_report report = {0};
    in->kind = INPUT_LOG;
    input_log_dir(in->name, in->dir);
    int rc = dsdn_store_open(in->dir, NULL, &in->store, &report, error);
    if (rc) return rc;
    if (!quiet) remark(in, &report);
    return dsdn_store_source(in->store, &in->source, error);
}

static struct {
    const char *prefix;
    input_derivation *derive;
} derivation;

void input_add_derivation(const char *prefix, input_derivation *derive)
{
    derivation.prefix = prefix;
    derivation.derive = derive;
}

/* Avail, a fallback layer and a derivation fill a temporary log directory.  The first two need --genesis. */
static int open_made_log(struct input *in, enum source_kind kind, struct dsdn_error *error)
{
    const char *given = in->options->genesis;
    struct dsdn_genesis genesis = {0};
    in->kind = INPUT_LOG;
    in->derived = kind == SOURCE_DERIVATION;
    if (!in->derived && !given)
        return dsdn_fail(error, DSDN_E_USAGE, "%s%s requires --genesis FILE to identify the log",
                         kind == SOURCE_AVAIL ? "an Avail source" : "the source ",
                         kind == SOURCE_AVAIL ? "" : in->name);
    int rc = in->derived ? DSDN_OK : genesis_given_file(given, &genesis, error);
    if (!rc && !in->derived) rc = input_check_key(in, &genesis, error);
    if (!rc) rc = log_directory(in, NULL, error);
    if (!rc && in->derived) rc = derivation.derive(in->name + strlen(derivation.prefix), in->dir, error);
    if (!rc && !in->derived) rc = (kind == SOURCE_AVAIL ? avail_open : witnesses_open)(in, &genesis, error);
    dsdn_genesis_free(&genesis);
    if (!rc) rc = dsdn_store_open(in->dir, NULL, &in->store, NULL, error);
    return rc ? rc : dsdn_store_source(in->store, &in->source, error);
}

static int open_fixture(struct input *in, struct dsdn_error *error)
{
    in->kind = INPUT_FIXTURE;
    in->catalogue = catalogue_of_story(in->name);
    return dsdn_fixture_source_open(in->catalogue, in->name, &in->source, error);
}

/* Files that are meant for other arguments: say which. */
static int open_file(struct input *in, bool verify, struct dsdn_error *error)
{
    static const struct {
        const char *magic, *advice;
    } others[] = {
        {"DSDNBEV1", "this is a bench file; convert it to a log with `import`"},
        {"DSDNCKP",
         "this is a checkpoint, not a log; use `checkpoint info FILE`, or --from checkpoint:FILE with a log"},
        {"DSDNPRF", "this is a proof, not a log; use `prove --check FILE --root HEX`"},
        {"dsdntick", "this file contains a ticket; pass the ticket itself, for example as \"$(cat FILE)\""},
        {"dsdn-day", "this is the index of a folder of days; pass the folder"},
        {"{", "this looks like JSON, not a log; a genesis file goes after --genesis"},
        {"\x1f\x8b", "this file is compressed with gzip; unpack it first"},
        {"\x28\xb5\x2f\xfd", "this file is compressed with zstd; unpack it first"},
        {"\xfd\x37zXZ", "this file is compressed with xz; unpack it first"},
    };
    uint8_t magic[8] = {0};
    int fd;
    in->kind = INPUT_ARCHIVE;
    int rc = dsdn_io_open(&dsdn_io_system, in->name, O_RDONLY, 0, &fd, error);
    if (rc) return rc;
    ssize_t n = pread(fd, magic, sizeof magic, 0);
    close(fd);
    /* An archive with one damaged byte is not another kind of file. */
    for (size_t i = 0;
         n == 8 && memcmp(magic + 1, &DSDN_ARCHIVE_MAGIC[1], 7) != 0 && i < sizeof others / sizeof *others;
         i++)
        if (memcmp(magic, others[i].magic, strlen(others[i].magic)) == 0)
            return dsdn_fail_at(error, DSDN_E_FORMAT, in->name, 0, "%s", others[i].advice);
    return dsdn_archive_open(&dsdn_io_system, in->name, verify ? DSDN_ARCHIVE_CHECKED : 0, &in->source,
                             error);
}

static bool is_time(const char *text)
{
    struct place place;
    return text && !options_place("to", text, PLACE_TIME, &place, NULL);
}

/* Proofs are read or copied beside the batches, and a signed root may need a second replay.  So does a
 * checkpoint that is a pin. */
static bool may_be_read_twice(const struct input *in)
{
    struct dsdn_genesis genesis;
    const bool exports = in->plan.errand.kind == ERRAND_COPY && in->options->output;
    const bool wants_proofs = in->plan.reads_proofs || exports || in->plan.from.kind == PLACE_CHECKPOINT;
    if (dsdn_genesis_decode(&genesis, in->source->genesis.bytes, in->source->genesis.len, NULL))
        return wants_proofs;
    const bool twice = (wants_proofs && genesis.event.da_chain_id.len) ||
                       (in->options->verify && claims_exist(catalogue_of_genesis(&genesis)));
    dsdn_genesis_free(&genesis);
    return twice;
}

static int open_stream(struct input *in, int fd, struct dsdn_error *error)
{
    const struct audit_options *o = in->options;
    const char *name = fd == STDIN_FILENO ? "(standard input)" : in->name;
    in->kind = INPUT_STREAM;
    int rc = dsdn_archive_open_stream(fd, name, &in->source, error);
    if (rc) return rc;
    if (may_be_read_twice(in)) in->kind = INPUT_ARCHIVE;
    const bool needs_file = in->kind == INPUT_ARCHIVE || o->rereads || in->plan.from.kind == PLACE_TIME ||
                            in->plan.to.kind == PLACE_TIME || is_time(o->at);
    return needs_file ? spool_input(in, fd, name, error) : DSDN_OK;
}

static int no_such_source(const char *name, struct dsdn_error *error)
{
    static const char *const networks[] = {"mainnet", "testnet", "mocha", "devnet", "celestia"};
    const int reason = access(name, F_OK) == 0 ? EAGAIN : errno;
    if (reason == ENOENT && strstr(name, "://"))
        return dsdn_fail(
            error, DSDN_E_NOT_FOUND,
            "a URL is not a source by itself unless it is the http or https URL of a folder of days; for a Celestia node, write "
            "celestia:URL and add --genesis FILE");
    for (size_t i = 0; reason == ENOENT && i < sizeof networks / sizeof *networks; i++)
        if (strcasecmp(name, networks[i]) == 0)
            return dsdn_fail(
                error, DSDN_E_NOT_FOUND,
                "there is no such file, and no network of that name is installed; use a ticket, or write "
                "celestia:URL --genesis FILE with the URL of a Celestia node");
    return dsdn_fail_errno(error, reason, "cannot open the source");
}

enum source_kind source_kind_of(const char *name)
{
    struct stat st;
    if (strcmp(name, "-") == 0) return SOURCE_PIPE;
    const bool exists = stat(name, &st) == 0;
    if (exists && !S_ISDIR(st.st_mode)) return S_ISREG(st.st_mode) ? SOURCE_ARCHIVE : SOURCE_PIPE;
    if (days_named(name)) return mirror_is_url(name) ? SOURCE_DAYS_URL : SOURCE_DAYS;
    if (exists) return is_regular(DSDN_FILE_IN(name, DSDN_FIXTURE_STORY)) ? SOURCE_STORY : SOURCE_DIRECTORY;
    if (celestia_named(name)) return SOURCE_NODE;
    if (peers_named(name)) return SOURCE_TICKET;
    if (avail_named(name)) return SOURCE_AVAIL;
    if (witnesses_named(name)) return SOURCE_MEMBERS;
    const bool derives =
        derivation.prefix && strncmp(name, derivation.prefix, strlen(derivation.prefix)) == 0;
    return derives ? SOURCE_DERIVATION : SOURCE_MISSING;
}

static int open_pipe(struct input *in, struct dsdn_error *error)
{
    if (strcmp(in->name, "-") == 0) return open_stream(in, STDIN_FILENO, error);
    const int rc = dsdn_io_open(&dsdn_io_system, in->name, O_RDONLY, 0, &in->fd, error);
    return rc ? rc : open_stream(in, in->fd, error);
}

/* A command with two sources needs an option if either of them does. */
static int refuse_unused_options(const struct input *in, const struct audit_options *o,
                                 struct dsdn_error *error)
{
    bool has_days = false, has_remote = false, waits = o->seed_from || o->witness.cnt;
    for (uint32_t i = 0; i <= o->arguments.cnt; i++) {
        const enum source_kind kind = i ? source_kind_of(o->arguments.items[i - 1]) : in->plan.source;
        has_days |= kind == SOURCE_DAYS || kind == SOURCE_DAYS_URL;
        has_remote |= kind > SOURCE_STORY;
        waits |= kind > SOURCE_STORY && kind != SOURCE_MEMBERS;
    }
    if (o->mirror.cnt && !has_days)
        return refuse_ignored("--mirror", "a source other than a folder of days", error);
    if (o->trusted_state && !has_remote) return refuse_ignored("--trusted-state", in->name, error);
    return o->timeout && !waits
               ? refuse_ignored("--timeout", has_remote ? "a fallback layer" : in->name, error)
               : DSDN_OK;
}

static int open_container(struct input *in, const struct audit_options *o, struct dsdn_error *error)
{
    const enum source_kind kind = in->plan.source;
    const int refused = kind == SOURCE_MISSING ? DSDN_OK : refuse_unused_options(in, o, error);
    if (refused) return refused;
    switch (kind) {
    case SOURCE_PIPE: return open_pipe(in, error);
    case SOURCE_ARCHIVE: return open_file(in, o->verify, error);
    case SOURCE_DIRECTORY: return open_log(in, o->quiet, error);
    case SOURCE_STORY: return open_fixture(in, error);
    case SOURCE_DAYS:
    case SOURCE_DAYS_URL: return detour_open(in, days_open, error);
    case SOURCE_NODE: return detour_open(in, celestia_open, error);
    case SOURCE_TICKET: return detour_open(in, peers_open, error);
    case SOURCE_AVAIL:
    case SOURCE_MEMBERS:
    case SOURCE_DERIVATION: return open_made_log(in, kind, error);
    case SOURCE_MISSING: break;
    }
    const int rc = no_such_source(in->name, error);
    return dsdn_error_at(error, in->name, DSDN_NO_OFFSET), rc;
}

/* The genesis of the source, or else that of --genesis.  If there are both, they must be the same. */
static int open_genesis(struct input *in, const char *given, struct dsdn_error *error)
{
    const struct dsdn_view own = in->source->genesis;
    int rc = own.len ? dsdn_genesis_decode(&in->genesis, own.bytes, own.len, error)
             : given ? genesis_given_file(given, &in->genesis, error)
                     : dsdn_fail(error, DSDN_E_NOT_FOUND,
                                 "the source contains no genesis; pass it with --genesis");
    const bool blames_source = rc && (own.len || !given);
    if (!rc) rc = require_genesis(in->options, in->genesis.hash, input_shown(in), error);
    in->untouched = rc && !blames_source && rc != DSDN_E_WRONG_GENESIS;
    if (rc) dsdn_error_at(error, in->untouched ? given : input_shown(in), DSDN_NO_OFFSET);
    return rc;
}

/* Otherwise the default catalogue would report a sound log as invalid. */
static int check_known(const struct input *in, struct dsdn_error *error)
{
    static const char phantom[] = "phantom1";
    struct dsdn_view profile = in->genesis.event.profile;
    if (in->catalogue != catalogue_default() || profile.len < strlen(phantom) ||
        memcmp(profile.bytes, phantom, strlen(phantom)) != 0)
        return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_UPGRADE_REQUIRED, input_shown(in), DSDN_NO_OFFSET,
                        "this is a Phantom log, and this program was built without Phantom");
}

static void search_rules(struct input *in, struct ledger_rules *found)
{
    const struct audit_options *o = in->options;
    bool skips = !o->verify || in->source->first;
    if (in->source->first && plan_checkpoint(&in->plan))
        (void)ledger_rules_of_checkpoint(found, plan_checkpoint(&in->plan));
    ledger_rules_of_source(found, in->source, skips ? ledger_rules_of_store(found, in->store, in->dir) : 0);
}

/* A replay learns a ledger's upgrades as it goes.  The other commands need its newest schema from the start.
 * And a ledger that has moved to WebAssembly has published a module for its native past. */
static int choose_catalogue(struct input *in, bool newest, struct dsdn_error *error)
{
    struct ledger_rules found = {.given = catalogue_given()};
    struct dsdn_error missing = DSDN_ERROR_INIT;
    int rc = catalogue_check(&in->genesis, &missing);
    in->catalogue = catalogue_of_genesis(&in->genesis);
    if (!rc && !(in->catalogue->rules && newest)) return DSDN_OK;
    if (!rc || !found.given) search_rules(in, &found);
    const struct dsdn_error *failure = rc && !found.newest ? &missing : &found.contradicted;
    if (!failure->code)
        return ledger_rules_catalogue(&found, !input_is_of_run(in) && !in->options->follow, &in->catalogue,
                                      error);
    return fail_as(failure->code, failure, error);
}

int input_learn_upgrades(struct input *in, struct dsdn_error *error)
{
    return in->catalogue->rules && in->kind != INPUT_FIXTURE ? choose_catalogue(in, true, error) : DSDN_OK;
}

int input_open_planned(struct input *in, const char *argument, const struct audit_options *options,
                       const struct audit_plan *plan, const struct input_aids *aids, struct dsdn_error *error)
{
    *in = (struct input){.options = options,
                         .plan = *plan,
                         .name = argument,
                         .fd = -1,
                         .aids = *aids,
                         .watcher = aids->watcher,
                         .kept = aids->kept};
    int rc = reading_key_load(options, in->kept ? NULL : error);
    if (in->kept) rc = DSDN_OK; /* each look takes a renewed key, and its file may be half written */
    if (!rc) rc = open_container(in, options, error);
    if (!rc) rc = open_genesis(in, options->genesis, error);
    if (!rc) rc = input_check_key(in, &in->genesis, error);
    if (!rc && !in->catalogue) rc = choose_catalogue(in, !input_is_of_run(in) || options->roles, error);
    if (!rc) rc = check_known(in, error);
    bool untouched = in->untouched || rc == DSDN_E_CATALOGUE;
    struct conduct evidence = in->conduct;
    struct pins pins = in->pins;
    if (rc == DSDN_E_WRONG_GENESIS && !untouched) pins_differ(&pins, PIN_GENESIS, error);
    bool keeps_evidence = input_is_of_run(in); /* an audit reports it, whatever has failed */
    if (keeps_evidence) in->conduct = (struct conduct){0};
    if (rc) input_close(in);
    if (keeps_evidence) in->conduct = evidence;
    in->untouched = untouched;
    in->pins = pins;
    return rc;
}

static int open_for(struct errand errand, struct input *in, const char *argument,
                    const struct audit_options *o, struct dsdn_error *error)
{
    struct audit_plan plan;
    *in = (struct input){.fd = -1};
    const int rc = plan_make(o, errand, source_kind_of(argument), options_jobs(o), &plan, error);
    return rc ? rc : input_open_planned(in, argument, o, &plan, &(struct input_aids){0}, error);
}

static int open_and_review(struct errand errand, struct input *in, const char *argument,
                           const struct audit_options *o, struct dsdn_error *error)
{
    int rc = open_for(errand, in, argument, o, error);
    if (rc) return rc;
    rc = stored_derive(in, error);
    if (!rc && in->stored) rc = input_learn_upgrades(in, error); /* the proven log may have other ones */
    if (!rc) rc = (errand.kind == ERRAND_COPY ? review_copy : review_question)(in, error);
    if (!rc) rc = opening_require(in, error);
    if (rc) input_close(in);
    return rc;
}

int input_open(struct input *in, const char *argument, const struct audit_options *options,
               struct dsdn_error *error)
{
    return open_and_review((struct errand){.kind = ERRAND_QUESTION}, in, argument, options, error);
}

int input_open_copy(struct input *in, const char *argument, const struct audit_options *options,
                    struct dsdn_error *error)
{
    return open_and_review((struct errand){.kind = ERRAND_COPY}, in, argument, options, error);
}

int input_open_unpinned(struct input *in, const char *argument, const struct audit_options *options,
                        struct dsdn_error *error)
{
    return open_for((struct errand){.kind = ERRAND_COPY}, in, argument, options, error);
}
