/* dsdn: the user's program: it stores files on a network and gets them back, and says whatever somebody has
 * to say to a network. */
#include "apps/dsdn/options.h"

#include "apps/cli/catalogue.h"
#include "apps/cli/rows.h"
#include "apps/dsdn/help.h"
#include "apps/dsdn/language.h"
#include "client/environment.h"
#include "log/external_key.h"
#include "log/io.h"
#include "log/key_file.h"
#include "log/key_guard.h"
#include "net/memory.h"
#include "roles/dsdn.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

/* Links to this program have other names; whoever calls one reads that. */
static const char *called(const char *path)
{
    static const char *const names[] = {"dsdn-agent", "storage-cli"};
    const char *slash = path ? strrchr(path, '/') : NULL, *name = slash ? slash + 1 : path;
    for (size_t i = 0; name && i < sizeof names / sizeof *names; i++)
        if (strcmp(name, names[i]) == 0) return names[i];
    return "dsdn";
}

static const char *settings(const void *o)
{
    static char path[4096];
    return options_home(o, "network", path, sizeof path) ? path : NULL;
}

static const struct cli_alias aliases[] = {{"rm", "delete"}, {"download", "get"}, {NULL, NULL}};

static bool is_answering;

/* The parser has copies of the commands. */
static bool is_command(const struct cli_command *copy, const struct cli_command *command)
{
    return strcmp(copy->name, command->name) == 0;
}

/* A cloned project must not choose the key or the network. */
static bool trusts_found(const char *variable)
{
    return strcmp(variable, "DSDN_LANGUAGE") == 0;
}

/* Not every command that writes a file reads the key. */
static void guard_keys(const struct options *o)
{
    char path[PATH_MAX];
    if (options_home(o, "key", path, sizeof path)) dsdn_key_guard_add_file(path);
    if (o->key) dsdn_key_guard_add_file(o->key);
}

/* `send`, and the commands that confirm a payment.  An upload only confirms its lock. */
static bool accepts_promise(const struct cli_command *command)
{
    return is_command(command, &send_command) ||
           (cli_has_list(command, yes_option) && !cli_has_list(command, single_file_options));
}

static int prepare(void *self, const struct cli_command *command, struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct options *o = self;
    bool needs_network = (cli_has_list(command, online_options) && !is_command(command, &watch_command)) ||
                         (is_command(command, &address_command) && !arguments->cnt);
    is_answering = true;
    guard_keys(o);
    o->quiet |= o->level == 0;
    int rc = answer_begin(command->name, o->json, o->level, error);
    if (cli_has_list(command, dry_run_option)) client_describe_bool(answer_details(), "dry_run", o->dry_run);
    if (!rc) rc = client_environment_check(error);
    if (!rc && o->encrypt && o->is_public) return dsdn_fail(error, DSDN_E_USAGE, "--encrypt and --public contradict each other; give only one");
    bool soft = o->wait && strcmp(o->wait, "applied") != 0;
    if (!rc && soft && strcmp(o->wait, "soft") != 0) return dsdn_fail(error, DSDN_E_USAGE, "--wait must be soft or applied");
    if (!rc && soft && !accepts_promise(command))
        return dsdn_fail(error, DSDN_E_USAGE, "`%s` needs the outcome of its transactions, and a soft batch has none; leave out --wait", command->name);
    if (!rc) rc = cli_load_catalogues(1, error);
    return !rc && needs_network && !catalogue_loaded(0) ? dev_choose_home(o, error) : rc;
}

/* For a command line that could not be read to its end. */
static bool mentions_json(int argc, char **argv)
{
    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++)
        if (strcmp(argv[i], "--json") == 0) return true;
    return false;
}

/* The scripts of the backup timers that releases up to 0.5.0 have installed repeat the user's words, which can include --patience and
 * --home, and then end with the home's full path.  They must keep running, so only that one counts.  Returns the new argc. */
static int mend_timers_line(int argc, char **argv)
{
    const int tail = argc - 5; /* --quiet --plan|--check BUCKET --home DIR */
    if (tail < 1 || strcmp(argv[tail], "--quiet") != 0 || strcmp(argv[tail + 3], "--home") != 0) return argc;
    if (strcmp(argv[tail + 1], "--plan") != 0 && strcmp(argv[tail + 1], "--check") != 0) return argc;
    int kept = 1;
    for (int i = 1; i < argc; i++) {
        if (i < tail && strncmp(argv[i], "--patience", strlen("--patience")) == 0) /* the new name is one letter shorter */
            argv[i] = memcpy(argv[i] + 1, "--timeout", strlen("--timeout"));
        if (i + 1 < tail && strcmp(argv[i], "--home") == 0)
            i++;
        else if (i >= tail || strncmp(argv[i], "--home=", strlen("--home=")) != 0)
            argv[kept++] = argv[i];
    }
    argv[kept] = NULL;
    return kept;
}

static void end_unsigned(const struct dsdn_error *failure)
{
    struct dsdn_error error = *failure;
    _Exit(answer_end(called(program_invocation_name), error.code, &error));
}

static const struct cli_summary overview[] = {
    {"Common commands", NULL},
    {"init", "Join a network, or create a project from a template"},
    {"dev", "Run a network with test tokens on this machine"},
    {"keys", "Show your key, back it up, or recover it"},
    {"upload", "Store files at an address, such as dsdn://photos/"},
    {"get", "Download a file or a folder"},
    {"sync", "Copy what has changed between a folder and a bucket"},
    {"ls", "List your buckets, or the files in one"},
    {"delete", "Delete files"},
    {"status", "Show how safely files are stored, or list what you run"},
    {"backup", "Back up this machine, once or every night"},
    {"restore", "Restore a backup"},
    {"lock", "Prevent the deletion of a bucket's files until a date"},
    {"estimate", "Show what an upload or a run would cost"},
    {"rent", "Show what your data costs, and how long it is kept"},
    {"balance", "Show how many tokens you have"},
    {"pay", "Send tokens to another account"},
    {"run", "Run a program on the network"},
    {"deploy", "Deploy a site, a server or a batch job"},
    {"logs", "Print the log of a run or a server"},
    {"Other commands", NULL},
    {"mv, undelete, share", "Rename files; bring deleted ones back; let others read them"},
    {"bucket, verify, why", "Manage buckets; have nodes prove a file; explain its placement"},
    {"s3, car, arweave", "Manage S3 access; import and export CAR and Arweave data"},
    {"service, secret, open, exec", "Manage servers and their secrets; view a deployment; run in it"},
    {"result, cancel, receipt", "Get a workload's output; cancel it; get its receipt"},
    {"link, image, multiply", "Link a WASI program; manage base images; multiply matrices"},
    {"market, manifest, blocked", "Trade compute; declare an app's files; see if they are blocked"},
    {"address, faucet, invoice", "Print your address; ask for test tokens; list a month's costs"},
    {"tx, bump, send, nonce", "Show, speed up or submit a transaction; print the next nonce"},
    {"draft, approve, sign", "Write a transaction offline; add a signature; sign as its author"},
    {"delegate, undelegate, vote", "Delegate to a validator; take the tokens back; vote on a proposal"},
    {"delegations, unbonding, query", "List your delegations; your unbonding tokens; any account's"},
    {"validators, validator, unjail", "List the validators; manage your own; release it from jail"},
    {"node, stake, rewards, claim", "Register or retire a node; stake on it; show and claim rewards"},
    {"network, peers, watch, certify", "Show the network's health, peers or new batches; check a node"},
    {"committee, accuse, snapshot", "Show the committee; accuse a member; list the checkpoints"},
    {"put, list, key, reading-key", "Upload for hashes; list files; make a key; derive a ledger's key"},
    {NULL, NULL}};

int main(int argc, char **argv)
{
    const struct cli_command commands[] = {
#define COMMAND(name) name##_command,
#include "apps/dsdn/commands.def"
#undef COMMAND
        {.name = NULL}};
    const struct cli cli = {
        .program = called(argv[0]),
        .version = DSDN_VERSION,
        .catalogue = &dsdn_catalogue,
        .overview = overview,
        .about = "Stores files and runs programs on a DSDN network.",
        .after = "Exit status: 0 success, 1 usage, 2 unavailable or I/O error, 3 invalid or missing signature or\n"
                 "proof, 4 damaged data, 5 interrupted, 6 incomplete.",
        .commands = commands,
        .finds_env_file = true,
        .aliases = aliases,
        .options = common_options,
        .settings = settings,
        .prepare = prepare,
        .trusts_found = trusts_found,
    };
    static struct options o = {.len = UINT64_MAX, .timeout_s = 600, .level = ANSWER_NO_LEVEL};
    struct dsdn_error error = DSDN_ERROR_INIT;
    dsdn_memory_tune();
    dsdn_sign_on_failure(end_unsigned);
    (void)language_choose(NULL);
    if (dev_take_prefix(argc, argv)) argc--, argv++;
    argc = mend_timers_line(argc, argv);
    o.argc = argc;
    o.argv = argv;
    int rc = help_or_run(&cli, argc, argv, &o, &error);
    if (rc && !is_answering) (void)answer_begin(NULL, mentions_json(argc, argv), o.level, NULL);
    return answer_end(cli.program, rc, &error);
}
