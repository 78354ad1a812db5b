/* main.c: dsdn-signer: its commands and options. */
#include "products/phantom/apps/signer/serve.h"
#include "products/phantom/wallet/request.h"

enum { INIT = 1, RESTORE = 2, EXPORT = 4, KEY = 8, SHOW = 16, SIGN = 32, SERVE = 64, SERVE_SEAT = 128 };

#define AT(field) offsetof(struct signer_options, field)

static bool read_max_amount(void *options, const char *text)
{
    return phantom_amount_parse(&((struct signer_options *)options)->max_amount, text, NULL) == 0;
}

static bool read_daily_limit(void *options, const char *text)
{
    return phantom_amount_parse(&((struct signer_options *)options)->daily_limit, text, NULL) == 0;
}

static const struct cli_option rows[] = {
    {"wallet", 'w', CLI_TEXT, "DIR", KEYRING_AT(dir), 0, 0, CLI_ALL, NULL, "DIR", "directory of the keys (./signer)", NULL},
    {"max-fee", 0, CLI_READ, "AMOUNT", 0, 0, 0, SIGN | SERVE, NULL, NULL,
     "highest fee that is signed, in PC (1; serve: 0.01)\n"
     "`sign` warns of a fee above 0.01.", keyring_read_max_fee},
    {"genesis", 'g', CLI_TEXT, "FILE", AT(genesis), 0, 0, SERVE | SERVE_SEAT, NULL, "FILE", "genesis file of the only network to sign for", NULL},
    {"max-amount", 0, CLI_READ, "AMOUNT", 0, 0, 0, SERVE, NULL, NULL, "most PC that one transaction may cost, with its fee (no limit)", read_max_amount},
    {"daily-limit", 0, CLI_READ, "AMOUNT", 0, 0, 0, SERVE, NULL, NULL, "most PC that are signed away in any 24 hours (no limit)", read_daily_limit},
    {"verbose", 'v', CLI_FLAG, NULL, AT(verbose), 0, 0, SERVE_SEAT, NULL, NULL,
     "log every signature\n"
     "Otherwise only a few are logged in each epoch.", NULL},
    KEYRING_OPTIONS(INIT | RESTORE | SIGN | SERVE, INIT | RESTORE, RESTORE | SIGN | SERVE, SIGN, SIGN | SERVE, KEY),
    {.name = NULL}};

static int command_show(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    return keyring_show(options, arguments->items[0], error);
}

static int command_sign(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    return keyring_sign(options, arguments->items[0], error);
}

static const struct cli_command commands[] = {
    {"init", INIT, 0, 0, "init [options]", "Creates a seed and the keys of all three roles.", .run = keyring_init},
    {"restore", RESTORE, 0, 0, "restore [--seed-file FILE] [--role ROLE]... [options]",
     "Creates the keys from a seed.\n\nWith --role, only the secrets of those roles are stored.", .run = keyring_restore},
    {"export", EXPORT, 0, 0, "export [options]",
     "Prints the keys that a watch-only wallet needs.\n\nGive them to `dsdn-wallet init --watch`. They reveal all payments, but cannot spend.",
     .run = keyring_export},
    {"key", KEY, 0, 0, "key [--index N] [options]", "Prints a public key for a policy that several people share.", .run = keyring_key},
    {"show", SHOW, 1, 1, "show DRAFT [options]", "Describes a draft and says what it lacks.", .run = command_show},
    {"sign", SIGN, 1, 1, "sign DRAFT [--role ROLE]... [options]",
     "Describes a draft, asks, and adds signatures to the file.\n\nOnly the keys of the given roles are used. A member of a MuSig2 group "
     "signs twice,\nunless all others have signed once before it.",
     .run = command_sign},
    {"serve", SERVE, 1, 1, "serve SOCKET --genesis FILE [--yes --daily-limit AMOUNT] [options]",
     "Signs for a wallet, on a Unix socket.\n\nCreate the wallet with `dsdn-wallet init --signer SOCKET`. Without --yes, each transaction is\n"
     "described on this terminal and needs your answer. The log goes to standard error.",
     .run = signer_serve},
    {"serve-seat", SERVE_SEAT, 1, 1, "serve-seat SOCKET --genesis FILE [options]",
     "Signs for a node's seat, on a Unix socket.\n\nIt uses seat.key and attest.key of its directory, and creates them at first. It cannot spend, and\n"
     "never signs two conflicting statements. Give the node --signer SOCKET.",
     .run = signer_serve_seat},
    {.name = NULL}};

static const struct cli_summary overview[] = {
    {"Commands", NULL},
    {"init", "Create a seed and its keys"},
    {"restore", "Create the keys from an existing seed"},
    {"show", "Describe a draft and say what it lacks"},
    {"sign", "Add signatures to a draft"},
    {"serve", "Sign for a wallet, on a Unix socket"},
    {"serve-seat", "Sign for a node's seat, on a Unix socket"},
    {"export", "Print the keys that a watch-only wallet needs"},
    {"key", "Print a public key for a shared policy"},
    {NULL, NULL}};

int main(int argc, char **argv)
{
    static const struct cli cli = {.program = "dsdn-signer",
                                   .version = DSDN_VERSION,
                                   .overview = overview,
                                   .about = "Holds Phantom keys and signs for wallets and seats. It never uses the network.",
                                   .after = KEYRING_EXIT_CODES,
                                   .commands = commands,
                                   .options = rows,
                                   .prepare = keyring_prepare};
    static struct signer_options options = {.keyring.dir = "signer", .max_amount = PHANTOM_NO_LIMIT, .daily_limit = PHANTOM_NO_LIMIT};
    return cli_main(&cli, argc, argv, &options);
}
