/* say.c: writing events, having them signed, and making the bundle (docs/reference/transactions.md). */
#include "apps/dsdn/ledger.h"

#include "apps/cli/confirm.h"
#include "apps/dsdn/approval.h"
#include "apps/dsdn/ledger_approve.h"
#include "log/genesis.h"
#include "log/key_file.h"
#include "log/typed.h"
#include "roles/dsdn.h"
#include "roles/protocol.h"
#include "sinks/output/output.h"
#include "sinks/publish/draft.h"
#include "sinks/safety/safety.h"
#include "views/address.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

/* Options that only this file reads. */
static struct {
    struct cli_list with;
    uint64_t nonce, valid_until, protocol;
    struct atomicity atomic;
} own = {.nonce = 1};

/* Whatever the path names, a pipe too, to its end. */
static int read_all(const char *path, size_t most, char **text, size_t *len, struct dsdn_error *error)
{
    FILE *f = strcmp(path, "-") == 0 ? stdin : fopen(path, "rbe");
    if (!f) return dsdn_fail_errno(error, errno, "reading %s", path);
    *len = 0;
    *text = malloc(most + 1);
    if (*text) *len = fread(*text, 1, most + 1, f);
    int failed = ferror(f) ? errno : 0, rc;
    if (f != stdin) fclose(f);
    if (!*text) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %s", path);
    if (failed)
        rc = dsdn_fail_errno(error, failed, "reading %s", path);
    else if (*len > most)
        rc = dsdn_fail(error, DSDN_E_TOO_LARGE, "%s has more than %zu bytes", path, most);
    else
        rc = dsdn_typed_plain((uint8_t **)text, len, error);
    if (!rc) return DSDN_OK;
    dsdn_error_at(error, path, DSDN_NO_OFFSET);
    free(*text);
    *text = NULL;
    return rc;
}

static int read_key(const char *path, struct dsdn_sign_key *key, struct dsdn_error *error)
{
    if (!path) return dsdn_fail(error, DSDN_E_USAGE, "--key is missing; see dsdn --help");
    return dsdn_key_file_load(path, key, error);
}

static void warn(void *self, const char *text)
{
    (void)self;
    answer_warning(text);
    (void)fprintf(stderr, "%s\n", text);
}

/* A draft has only the hash of its genesis.  Without --genesis, that of the home may be the one. */
static int check_safety(const struct options *o, const struct dsdn_genesis *given, const struct dsdn_draft *d,
                        struct dsdn_error *error)
{
    struct dsdn_genesis of_home;
    char path[PATH_MAX];
    bool has_home = !given && options_home(o, "genesis.json", path, sizeof path) &&
                    !dsdn_genesis_load(&of_home, &dsdn_io_system, path, NULL);
    const struct dsdn_genesis *g = has_home ? &of_home : given;
    const struct safety check = {g && dsdn_equal32(g->hash, d->genesis) ? &g->event : NULL, .unsafe = o->unsafe, .warn = warn};
    int rc = safety_check_draft(&check, d, error);
    if (has_home) dsdn_genesis_free(&of_home);
    return rc;
}

/* What is to be signed: a draft, or events for which the options say the rest. */
static int parse_events(const struct options *o, const struct dsdn_genesis *genesis, const uint8_t *author,
                        struct dsdn_view text, struct dsdn_draft *d, struct dsdn_error *error)
{
    uint64_t version = DSDN_PROTOCOL_NEWEST;
    *d = (struct dsdn_draft){.catalogue = catalogue_loaded(0) ? catalogue_loaded(0) : &dsdn_catalogue,
                             .nonce = own.nonce, .valid_until = own.valid_until};
    if (genesis) {
        version = dsdn_genesis_version(&genesis->event);
        memcpy(d->genesis, genesis->hash, 32);
        if (!genesis->is_private && catalogue_of_genesis(genesis)->loaded) d->catalogue = catalogue_of_genesis(genesis);
    }
    if (d->catalogue->loaded) version = d->catalogue->version;
    if (own.protocol) version = own.protocol;
    if (author) memcpy(d->author, author, 32);
    if (signing_request_is(text)) return dsdn_fail(error, DSDN_E_USAGE, "%s is a request; sign it with `dsdn approve`", o->input);
    int rc = dsdn_draft_read(d, version, text.bytes, text.len, error);
    if (rc) dsdn_error_at(error, o->input, DSDN_NO_OFFSET);
    if (!rc) rc = ledger_choose_atomic(d, own.atomic, error);
    if (!rc && dsdn_zero32(d->genesis))
        rc = dsdn_fail(error, DSDN_E_USAGE, "%s contains events, not a draft, so --genesis is needed", o->input);
    return rc || d->catalogue->loaded ? rc : check_safety(o, genesis, d, error);
}

static int read_events(const struct options *o, const struct dsdn_genesis *genesis, const uint8_t *author,
                       struct dsdn_draft *d, struct dsdn_error *error)
{
    char *text = NULL;
    size_t len = 0;
    int rc = read_all(o->input, DSDN_DRAFT_TEXT_MAX, &text, &len, error);
    if (!rc) rc = parse_events(o, genesis, author, (struct dsdn_view){(const uint8_t *)text, len}, d, error);
    free(text);
    return rc;
}

static int read_draft(const struct options *o, const uint8_t *author, struct dsdn_draft *d,
                      struct dsdn_error *error)
{
    struct dsdn_genesis genesis;
    if (!o->genesis) return read_events(o, NULL, author, d, error);
    int rc = dsdn_genesis_load(&genesis, &dsdn_io_system, o->genesis, error);
    if (rc) return rc;
    if (!genesis.is_private)
        rc = catalogue_check(&genesis, error);
    else if (!catalogue_loaded(0))
        rc = dsdn_fail(error, DSDN_E_CATALOGUE, "this ledger is private, so its genesis does not show the rules; pass the module with --catalogue");
    if (!rc) rc = read_events(o, &genesis, author, d, error);
    dsdn_genesis_free(&genesis);
    return rc;
}

static void note_draft(const struct dsdn_draft *d)
{
    client_describe_id(answer_details(), "genesis", d->genesis);
    client_describe_id(answer_details(), "author", d->author);
    dsdn_text_member_decimal(answer_details(), "nonce", d->nonce);
    dsdn_text_member_u64(answer_details(), "events", d->event_cnt);
}

int write_draft(const struct options *o, const struct dsdn_draft *d, struct dsdn_error *error)
{
    struct dsdn_text t;
    dsdn_text_init(&t, 4 * (size_t)DSDN_DRAFT_TEXT_MAX, 2);
    dsdn_draft_write(d, &t);
    int rc = dsdn_text_status(&t, error);
    if (!rc) note_draft(d);
    if (!rc) rc = answer_output("draft", o->output, t.bytes, t.len, error);
    dsdn_text_free(&t);
    return rc;
}

static int say_draft(const struct options *o, struct dsdn_draft *d, struct dsdn_error *error)
{
    uint8_t author[32];
    if (!o->genesis || !o->author)
        return dsdn_fail(error, DSDN_E_USAGE, "draft needs --genesis and --author");
    int rc = address_parse("--author", o->author, author, error);
    if (!rc) rc = read_draft(o, author, d, error);
    return rc ? rc : write_draft(o, d, error);
}

#define APPROVAL_QUESTION "Sign this? [y/N] "

static int approve_draft(const struct options *o, struct dsdn_view text, const struct dsdn_sign_key *key, struct dsdn_draft *d,
                         struct dsdn_error *error)
{
    char hex[65];
    int rc = parse_events(o, NULL, NULL, text, d, error);
    if (!rc) rc = approval_show(d, NULL, error);
    if (!rc && o->dry_run) note_draft(d);
    if (rc || o->dry_run) return rc;
    if (!o->yes && (rc = cli_ask(APPROVAL_QUESTION, error))) return rc;
    if (dsdn_draft_approve(d, key)) return write_draft(o, d, error);
    dsdn_hex_encode(key->public_key, 32, hex);
    return dsdn_fail(error, DSDN_E_AUTHORITY, "no event needs a signature of %s", hex);
}

static int sign_request(const struct options *o, struct signing_request *r, const struct dsdn_sign_key *key, struct dsdn_error *error)
{
    struct dsdn_text t;
    int rc = signing_request_check_signer(r, key->public_key, error);
    if (!rc && !o->yes) rc = cli_ask(APPROVAL_QUESTION, error);
    if (rc || (rc = signing_request_sign(r, key, error))) return rc;
    dsdn_text_init(&t, DSDN_DRAFT_TEXT_MAX, 2);
    signing_request_write(r, &t);
    rc = dsdn_text_status(&t, error);
    if (!rc) rc = answer_output("draft", o->output ? o->output : o->input, t.bytes, t.len, error);
    dsdn_text_free(&t);
    return rc;
}

static int approve_request(const struct options *o, struct dsdn_view text, const struct dsdn_sign_key *key, struct dsdn_error *error)
{
    struct signing_request r;
    int rc = signing_request_read(&r, text, error);
    if (rc) dsdn_error_at(error, o->input, DSDN_NO_OFFSET);
    if (!rc) rc = approval_show_request(&r, error);
    if (!rc) rc = check_safety(o, &r.genesis, &r.draft, error);
    if (!rc && !o->dry_run) rc = sign_request(o, &r, key, error);
    if (!rc) note_draft(&r.draft);
    if (!rc) approval_show_next(&r);
    signing_request_free(&r);
    return rc;
}

static int say_approve(const struct options *o, struct dsdn_draft *d, struct dsdn_error *error)
{
    struct dsdn_sign_key key;
    char *bytes = NULL;
    size_t len = 0;
    int rc = o->dry_run ? DSDN_OK : read_key(o->key, &key, error);
    if (rc) return rc;
    rc = read_all(o->input, DSDN_DRAFT_TEXT_MAX, &bytes, &len, error);
    const struct dsdn_view text = {(const uint8_t *)bytes, len};
    if (!rc) rc = signing_request_is(text) ? approve_request(o, text, &key, error) : approve_draft(o, text, &key, d, error);
    if (!o->dry_run) dsdn_sign_wipe(&key);
    free(bytes);
    return rc;
}

static int say_sign(const struct options *o, struct dsdn_draft *d, struct dsdn_error *error)
{
    struct dsdn_sign_key key, other;
    struct dsdn_view bundle;
    int rc = read_key(o->key, &key, error);
    if (rc) return rc;
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    rc = builder ? read_draft(o, key.public_key, d, error)
                 : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    for (uint32_t i = 0; i < own.with.cnt && !rc; i++) {
        if ((rc = read_key(own.with.items[i], &other, error))) break;
        dsdn_draft_approve(d, &other);
        dsdn_sign_wipe(&other);
    }
    if (!rc) rc = dsdn_draft_seal(d, &key, builder, &bundle, error);
    if (!rc) note_draft(d);
    if (!rc) rc = answer_output("bundle", o->output, bundle.bytes, bundle.len, error);
    dsdn_batch_builder_free(builder);
    dsdn_sign_wipe(&key);
    return rc;
}

static int say_key(const struct options *o, struct dsdn_draft *d, struct dsdn_error *error)
{
    struct dsdn_sign_key key;
    char hex[66];
    (void)d;
    int rc = dsdn_key_file_load(o->input, &key, error);
    if (rc == DSDN_E_NOT_FOUND) rc = dsdn_key_file_make(o->input, &key, error);
    if (rc) return rc;
    dsdn_hex_encode(key.public_key, 32, hex);
    dsdn_sign_wipe(&key);
    dsdn_text_member_string(answer_details(), "public_key", hex);
    client_describe_name(answer_details(), "key_file", o->input);
    hex[64] = '\n';
    return dsdn_output_write_file(o->output, hex, 65, error);
}

typedef int say_fn(const struct options *o, struct dsdn_draft *d, struct dsdn_error *error);

static int say(struct options *o, const struct cli_arguments *arguments, say_fn *run,
               struct dsdn_error *error)
{
    struct dsdn_draft draft = {.event_cnt = 0};
    o->input = arguments->items[0];
    int rc = run(o, &draft, error);
    dsdn_draft_free(&draft);
    return rc;
}

static int command_key(void *o, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    return say(o, arguments, say_key, error);
}

static int command_draft(void *o, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    return say(o, arguments, say_draft, error);
}

static int command_approve(void *o, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *path = arguments->cnt ? arguments->items[0] : NULL;
    if (ledger_approve_is_meant(path)) return ledger_approve(o, path, error);
    const int rc = ledger_approve_refuse_options(error);
    return rc ? rc : say(o, arguments, say_approve, error);
}

static int command_sign(void *o, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    return say(o, arguments, say_sign, error);
}

/* ---- the command line ---- */

static bool read_protocol(void *options, const char *text)
{
    (void)options;
    return dsdn_typed_protocol(text, &own.protocol);
}

static const struct cli_option draft_options[] = {
    {"author", 0, CLI_TEXT, "KEY", AT(author), .doc = "public key that will sign the transaction"},
    {.name = NULL}};

static const struct cli_option sign_options[] = {
    {"with", 0, CLI_LIST, "FILE", CLI_OWN(own, with), .words = "FILE",
     .doc = "secret key of another signer that the events need; repeatable"},
    {.name = NULL}};

static const struct cli_option transaction_options[] = {
    {"genesis", 0, CLI_TEXT, "FILE", AT(genesis), .words = "FILE", .doc = "the network's genesis file"},
    {"nonce", 0, CLI_NUMBER, "N", CLI_OWN(own, nonce), 1, UINT64_MAX,
     .doc = "the transaction's nonce; an author can use each only once (1)"},
    {"atomic", 0, CLI_FLAG, NULL, CLI_OWN(own, atomic.on), .doc = "on a ledger: apply all of the events, or none (the default for a list)"},
    {"no-atomic", 0, CLI_FLAG, NULL, CLI_OWN(own, atomic.off), .doc = "on a ledger: let each event of a list count by itself"},
    {"valid-until", 0, CLI_NUMBER, "MS", CLI_OWN(own, valid_until), 0, UINT64_MAX,
     .doc = "expiry of the transaction, in milliseconds since 1970 (0: never)"},
    {.name = NULL}};

static const struct cli_option signing_key_option[] = {
    {"key", 0, CLI_TEXT, "FILE", AT(key), .words = "FILE", .doc = "secret key file"},
    {.name = NULL}};

static const struct cli_option protocol_option[] = {
    {"protocol", 0, CLI_READ, "X.Y.Z", .read = read_protocol,
     .doc = "encode events for this protocol version (default: that of the genesis)"},
    {.name = NULL}};

const struct cli_command key_command = {
    .name = "key",
    .least = 1,
    .most = 1,
    .usage = "key FILE",
    .doc = "Prints the public key of a secret key file, and creates the file if it does not exist.",
    .options = {output_option},
    .run = command_key,
};

const struct cli_command draft_command = {
    .name = "draft",
    .least = 1,
    .most = 1,
    .usage = "draft EVENTS --genesis FILE --author KEY [--nonce N] [--valid-until MS] [-o DRAFT]",
    .doc = "Writes an unsigned transaction, so that several parties can add their signatures.",
    .options = {draft_options, transaction_options, protocol_option, catalogue_option, unsafe_option, output_option},
    .own = &own,
    .run = command_draft,
};

const struct cli_command approve_command = {
    .name = "approve",
    .most = 1,
    .usage = "approve REQUEST --key FILE\napprove DRAFT --key FILE [-o DRAFT]\n"
             "approve MODULE.wasm --key FILE --coordinator URL [--waive-notice]\n"
             "approve --approver KEY... --key FILE --coordinator URL [--approvals N] [--notice DURATION]\n"
             "approve --withdraw --key FILE --coordinator URL",
    .doc = "Shows what a transaction does, asks, and adds your signature.  It needs no network and no home.  A request, such as\n"
           "`dsdn-validator decide --request` writes, is changed in place; once all have signed, anybody can `dsdn send` it.\n"
           "The other forms are for a ledger's approvers, and submit a transaction.  They approve new rules (native ones with\n"
           "--catalogue FILE.so) or the next approvers, and say when that takes effect; or they withdraw.",
    .options = {signing_key_option, yes_option, dry_run_option, protocol_option, catalogue_option, unsafe_option, output_option,
                ledger_approve_options, ledger_token_options},
    .scopes = ledger_approve_scopes,
    .own = &approve_settings,
    .run = command_approve,
};

const struct cli_command sign_command = {
    .name = "sign",
    .least = 1,
    .most = 1,
    .usage = "sign DRAFT --key FILE [-o BUNDLE]\n"
             "sign EVENTS --key FILE --genesis FILE [--nonce N] [--with FILE]... [-o BUNDLE]",
    .doc = "Signs a transaction (a bundle), or reports whose signature is missing.  POST the result to the coordinator's /bundles.",
    .options = {sign_options, transaction_options, signing_key_option, protocol_option, catalogue_option, unsafe_option,
                output_option},
    .own = &own,
    .run = command_sign,
};
