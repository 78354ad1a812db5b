#include "audit/derive/source.h"

#include "audit/derive/avail.h"
#include "audit/derive/celestia.h"
#include "audit/heights/confirm.h"
#include "audit/heights/day_copy.h"
#include "audit/heights/days.h"
#include "audit/heights/network.h"
#include "audit/heights/review.h"
#include "audit/plan/ignored.h"
#include "audit/derive/opening.h"
#include "audit/copies/spool.h"
#include "audit/derive/witnesses.h"
#include "log/archive.h"
#include "log/batch.h"
#include "roles/fixture/fixture.h"
#include "views/ledger_rules.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static void remark(const struct input *in, const struct dsdn_store_report *r)
{
    const char *name = in->name;
    if (r->slot_damaged)
        fprintf(in->options->err, "dsdn-replay: %s: one durable slot is damaged; using the other one\n", name);
    if (r->index_reason[0]) fprintf(in->options->err, "dsdn-replay: %s: not using the index: %s\n", name, r->index_reason);
}

void input_log_dir(const char *name, char dir[INPUT_DIR_MAX])
{
    static const char *const inside[] = {"log", "follow/log", "coordinator/log"}; /* a daemon, a home, `dsdn dev` */
    char genesis[INPUT_DIR_MAX + 16];
    for (size_t i = 0; i < sizeof inside / sizeof *inside; i++) {
        snprintf(dir, INPUT_DIR_MAX, "%.4000s/%s", name, inside[i]);
        snprintf(genesis, sizeof genesis, "%s/genesis.bin", dir);
        if (is_regular(genesis)) return;
    }
    snprintf(dir, INPUT_DIR_MAX, "%s", name);
}

bool input_proofs_dir(const struct input *in, char dir[INPUT_DIR_MAX])
{
    if (in->kind != INPUT_LOG || in->temporary || strcmp(in->dir, in->name) == 0) return false;
    snprintf(dir, INPUT_DIR_MAX, "%.*s/proofs", (int)(strrchr(in->dir, '/') - in->dir), in->dir);
    if (!is_directory(dir)) snprintf(dir, INPUT_DIR_MAX, "%.4000s/proofs", in->name);
    return is_directory(dir);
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

static int open_derived(struct input *in, struct dsdn_error *error)
{
    in->kind = INPUT_LOG;
    int rc = temporary_directory(in->dir, sizeof in->dir, error);
    in->temporary = in->derived = !rc;
    if (!rc) rc = derivation.derive(in->name + strlen(derivation.prefix), in->dir, error);
    if (!rc) rc = dsdn_store_open(in->dir, NULL, &in->store, NULL, error);
    return rc ? rc : dsdn_store_source(in->store, &in->source, error);
}

static bool is_fixture(const char *directory)
{
    char path[4096];
    int len = snprintf(path, sizeof path, "%s/" DSDN_FIXTURE_STORY, directory);
    return (size_t)len < sizeof path && is_regular(path);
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
        {"DSDNCKP", "this is a checkpoint, not a log; use `checkpoint info FILE`, or --from checkpoint:FILE with a log"},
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
    for (size_t i = 0; n == 8 && memcmp(magic + 1, &DSDN_ARCHIVE_MAGIC[1], 7) != 0 && i < sizeof others / sizeof *others; i++)
        if (memcmp(magic, others[i].magic, strlen(others[i].magic)) == 0)
            return dsdn_fail_at(error, DSDN_E_FORMAT, in->name, 0, "%s", others[i].advice);
    return dsdn_archive_open(&dsdn_io_system, in->name, verify ? DSDN_ARCHIVE_CHECKED : 0, &in->source, error);
}

static bool is_time(const char *text)
{
    struct place place;
    return text && !options_place("to", text, PLACE_TIME, &place, NULL);
}

/* Proofs are read beside the batches, and a signed root may need a second replay.  So does a checkpoint that is a pin. */
static bool may_be_read_twice(const struct dsdn_source *stream, bool compares_roots)
{
    struct dsdn_genesis genesis;
    if (dsdn_genesis_decode(&genesis, stream->genesis.bytes, stream->genesis.len, NULL)) return true;
    const bool twice = genesis.event.da_chain_id.len || (compares_roots && claims_exist(catalogue_of_genesis(&genesis)));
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
    if (o->verify && may_be_read_twice(in->source, true)) in->kind = INPUT_ARCHIVE;
    const bool needs_proofs = pins_given(o) & PINS_OF_CHAIN || (session_checkpoint_option(o) && may_be_read_twice(in->source, false));
    const bool needs_file = in->kind == INPUT_ARCHIVE || needs_proofs || is_time(o->from) || is_time(o->to) || is_time(o->at);
    return needs_file ? spool_input(in, fd, name, error) : DSDN_OK;
}

/* Explains a name that was not meant as a file; 0 for any other. */
static int no_such_source(const char *name, struct dsdn_error *error)
{
    static const char *const networks[] = {"mainnet", "testnet", "mocha", "devnet", "celestia"};
    if (strstr(name, "://"))
        return dsdn_fail(error, DSDN_E_NOT_FOUND,
                         "a URL is not a source by itself unless it is the http or https URL of a folder of days; for a Celestia node, write "
                         "celestia:URL and add --genesis FILE");
    for (size_t i = 0; i < sizeof networks / sizeof *networks; i++)
        if (strcasecmp(name, networks[i]) == 0)
            return dsdn_fail(error, DSDN_E_NOT_FOUND,
                             "there is no such file, and no network of that name is installed; use a ticket, or write "
                             "celestia:URL --genesis FILE with the URL of a Celestia node");
    return DSDN_OK;
}

static int open_container(struct input *in, const struct audit_options *options, struct dsdn_error *error)
{
    bool quiet = options->quiet;
    struct stat st;
    if (strcmp(in->name, "-") == 0) return open_stream(in, STDIN_FILENO, error);
    const bool exists = stat(in->name, &st) == 0;
    const int reason = errno;
    if ((!exists || S_ISDIR(st.st_mode)) && days_named(in->name)) return days_open(in, options, error);
    if (options->mirror.cnt) warn_ignored(options, "--mirror", "a source other than a folder of days");
    if (exists) {
        if (options->trusted_state) warn_ignored(options, "--trusted-state", in->name);
        if (options->timeout && !options->seed_from) warn_ignored(options, "--timeout", in->name);
        if (S_ISDIR(st.st_mode))
            return is_fixture(in->name) ? open_fixture(in, error) : open_log(in, quiet, error);
        if (S_ISREG(st.st_mode)) return open_file(in, options->verify, error);
        int rc = dsdn_io_open(&dsdn_io_system, in->name, O_RDONLY, 0, &in->fd, error);
        return rc ? rc : open_stream(in, in->fd, error);
    }
    if (celestia_named(in->name)) return celestia_open(in, options, error);
    if (peers_named(in->name)) return peers_open(in, options, error);
    if (avail_named(in->name)) return avail_open(in, options, error);
    if (witnesses_named(in->name)) return witnesses_open(in, options, error);
    if (derivation.prefix && strncmp(in->name, derivation.prefix, strlen(derivation.prefix)) == 0) return open_derived(in, error);
    int rc = reason == ENOENT ? no_such_source(in->name, error) : DSDN_OK;
    if (!rc) rc = dsdn_fail_errno(error, reason, "cannot open the source");
    return dsdn_error_at(error, in->name, DSDN_NO_OFFSET), rc;
}

/* The genesis of the source, of the file, or both, and then they must be the same. */
static int open_genesis(struct input *in, const char *path, struct dsdn_error *error)
{
    struct dsdn_view own = in->source->genesis;
    struct dsdn_genesis declared = {0};
    int rc = path ? dsdn_genesis_load(&declared, &dsdn_io_system, path, error) : DSDN_OK;
    in->untouched = rc != DSDN_OK;
    if (rc == DSDN_E_NOT_FOUND && strlen(path) == 64 && strspn(path, "0123456789abcdefABCDEF") == 64) {
        *error = (struct dsdn_error)DSDN_ERROR_INIT;
        dsdn_fail(error, rc, "--genesis takes the genesis file, not its hash; compare the hash with the report's line \"genesis:\"");
    }
    if (!rc && !own.len && !path)
        rc = dsdn_fail_at(error, DSDN_E_NOT_FOUND, in->name, DSDN_NO_OFFSET,
                          "the source contains no genesis; pass it with --genesis");
    if (!rc && own.len) rc = dsdn_genesis_decode(&in->genesis, own.bytes, own.len, error);
    if (rc) {
        dsdn_error_at(error, in->untouched || (path && !own.len) ? path : in->name, DSDN_NO_OFFSET);
    } else if (own.len && path && !dsdn_equal32(in->genesis.hash, declared.hash)) {
        rc = dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, in->name, DSDN_NO_OFFSET,
                          "the source belongs to another network");
    } else if (!own.len) {
        in->genesis = declared;
        return DSDN_OK;
    }
    if (path) dsdn_genesis_free(&declared);
    return rc;
}

/* Otherwise the default catalogue would report a sound log as invalid. */
static int check_known(const struct input *in, struct dsdn_error *error)
{
    static const char phantom[] = "phantom1";
    struct dsdn_view profile = in->genesis.event.profile;
    if (in->catalogue != catalogue_default() || profile.len < strlen(phantom) || memcmp(profile.bytes, phantom, strlen(phantom)) != 0)
        return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_UPGRADE_REQUIRED, in->name, DSDN_NO_OFFSET,
                        "this is a Phantom log, and this program was built without Phantom");
}

static void search_rules(struct input *in, struct ledger_rules *found)
{
    const struct audit_options *o = in->options;
    bool skips = !o->verify || in->source->first;
    if (in->source->first && session_checkpoint_option(o)) (void)ledger_rules_of_checkpoint(found, session_checkpoint_option(o));
    ledger_rules_of_source(found, in->source, skips ? ledger_rules_of_store(found, in->store, in->dir) : 0);
}

/* A replay learns a ledger's upgrades as it goes.  The other commands need its newest schema from the start.  And a ledger that has
 * moved to WebAssembly has published a module for its native past. */
static int choose_catalogue(struct input *in, bool newest, struct dsdn_error *error)
{
    struct ledger_rules found = {.given = catalogue_given()};
    struct dsdn_error missing = DSDN_ERROR_INIT;
    int rc = catalogue_check(&in->genesis, &missing);
    in->catalogue = catalogue_of_genesis(&in->genesis);
    if (!rc && !(in->catalogue->rules && newest)) return DSDN_OK;
    if (!rc || !found.given) search_rules(in, &found);
    const struct dsdn_error *failure = rc && !found.newest ? &missing : &found.contradicted;
    if (!failure->code) return ledger_rules_catalogue(&found, in->without_root && !in->options->follow, &in->catalogue, error);
    if (error) *error = *failure;
    return failure->code;
}

int input_learn_upgrades(struct input *in, struct dsdn_error *error)
{
    return in->catalogue->rules && in->kind != INPUT_FIXTURE ? choose_catalogue(in, true, error) : DSDN_OK;
}

static int open_input(struct input *in, struct dsdn_error *error)
{
    const struct audit_options *options = in->options;
    int rc = open_container(in, options, error);
    if (!rc) rc = open_genesis(in, options->genesis, error);
    if (!rc && !in->catalogue) rc = choose_catalogue(in, in->without_root || options->roles, error);
    if (!rc) rc = check_known(in, error);
    bool untouched = in->untouched || rc == DSDN_E_CATALOGUE;
    struct conduct evidence = in->conduct;
    struct pins pins = in->pins;
    if (rc == DSDN_E_WRONG_GENESIS && !untouched) pins_differ(&pins, PIN_GENESIS, error);
    bool keeps_evidence = !in->without_root; /* an audit reports it, whatever has failed */
    if (keeps_evidence) in->conduct = (struct conduct){0};
    if (rc) input_close(in);
    if (keeps_evidence) in->conduct = evidence;
    in->untouched = untouched;
    in->pins = pins;
    return rc;
}

int input_open(struct input *in, const char *argument, const struct audit_options *options,
               struct dsdn_error *error)
{
    int rc = input_open_unpinned(in, argument, options, error);
    if (rc) return rc;
    rc = review_unaudited(in, error);
    if (!rc) rc = opening_require(in, error);
    if (rc) input_close(in);
    return rc;
}

int input_open_unpinned(struct input *in, const char *argument, const struct audit_options *options,
                        struct dsdn_error *error)
{
    *in = (struct input){.options = options, .name = argument, .fd = -1, .without_root = true};
    return open_input(in, error);
}

int input_open_in_ranges(struct input *in, const char *argument, const struct audit_options *options,
                         struct watcher *watcher, struct dsdn_error *error)
{
    *in = (struct input){.options = options, .name = argument, .fd = -1, .watcher = watcher, .in_ranges = true};
    return open_input(in, error);
}

int input_open_watched(struct input *in, const char *argument, const struct audit_options *options,
                       struct watcher *watcher, struct dsdn_error *error)
{
    *in = (struct input){.options = options, .name = argument, .fd = -1, .watcher = watcher};
    return open_input(in, error);
}

int input_open_again(struct input *in, const struct input *first, const struct audit_options *options, struct dsdn_error *error)
{
    *in = (struct input){.options = options, .name = first->name, .fd = -1, .kept = first->kept, .without_root = first->without_root};
    return open_input(in, error);
}

void input_drop_followed(struct input *in)
{
    dsdn_engine_free(in->followed);
    in->followed = NULL;
}

void input_close(struct input *in)
{
    conduct_free(&in->conduct);
    free(in->votes);
    in->votes = NULL;
    if (!in->name) return;
    input_drop_followed(in);
    dsdn_genesis_free(&in->genesis);
    dsdn_source_close(in->source);
    day_copy_free(in->day_copy);
    verified_free(&in->verified);
    if (in->store) dsdn_store_close(in->store);
    if (in->fd >= 0) close(in->fd);
    if (in->temporary) temporary_remove(in->dir);
    free(in->da);
    *in = (struct input){.fd = -1};
}

/* A store knows only the part of the log that was there when it was opened. */
static int check_grown(const struct input *in, struct dsdn_error *error)
{
    struct dsdn_store *now;
    uint64_t records;
    int rc = dsdn_store_open(in->dir, &(struct dsdn_store_options){.no_index = true}, &now, NULL, error);
    if (rc) return rc;
    rc = dsdn_store_verify(now, &records, error);
    dsdn_store_close(now);
    return rc;
}

int input_check(struct input *in, struct dsdn_error *error)
{
    uint64_t records;
    if (in->store) return in->options->follow ? check_grown(in, error) : dsdn_store_verify(in->store, &records, error);
    return in->kind == INPUT_ARCHIVE || (in->kind == INPUT_STREAM && in->temporary)
               ? dsdn_archive_check(in->source, error)
               : DSDN_OK;
}

int input_batch_hash(struct input *in, uint64_t sequence, uint8_t hash[32], struct dsdn_error *error)
{
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    struct dsdn_batch batch;
    int rc = dsdn_source_seek(in->source, sequence, error);
    if (!rc) rc = dsdn_source_next(in->source, &buffer, &record, error);
    if (!rc) rc = dsdn_record_check(&record, error);
    if (!rc) rc = dsdn_batch_decode(record.batch, record.len, &batch, error);
    if (!rc) memcpy(hash, batch.hash, 32);
    dsdn_buffer_free(&buffer);
    return rc;
}
