/* main.c: dsdn-signer: its commands and options. */
#include "phantom/apps/keyring/keyring.h"

enum { INIT = 1, RESTORE = 2, EXPORT = 4, KEY = 8, SHOW = 16, SIGN = 32 };

static const struct cli_option rows[] = {
    {"wallet", 'w', CLI_TEXT, "DIR", KEYRING_AT(dir), 0, 0, CLI_ALL, NULL, "DIR", "directory of the keys (./signer)", NULL},
    {"max-fee", 0, CLI_READ, "AMOUNT", 0, 0, 0, SIGN, NULL, NULL, "highest fee that is signed, in PC (1)", keyring_read_max_fee},
    KEYRING_OPTIONS(INIT | RESTORE | SIGN, INIT | RESTORE, RESTORE | SIGN, SIGN, KEY),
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
    {.name = NULL}};

static const struct cli_summary overview[] = {
    {"Commands", NULL},
    {"init", "Create a seed and its keys"},
    {"restore", "Create the keys from an existing seed"},
    {"show", "Describe a draft and say what it lacks"},
    {"sign", "Add signatures to a draft"},
    {"export", "Print the keys that a watch-only wallet needs"},
    {"key", "Print a public key for a shared policy"},
    {NULL, NULL}};

int main(int argc, char **argv)
{
    static const struct cli cli = {.program = "dsdn-signer",
                                   .version = DSDN_VERSION,
                                   .overview = overview,
                                   .about = "Holds Phantom keys and signs drafts. It never uses the network.",
                                   .after = KEYRING_EXIT_CODES,
                                   .commands = commands,
                                   .options = rows,
                                   .prepare = keyring_prepare};
    static struct keyring_options options = {.dir = "signer"};
    return cli_main(&cli, argc, argv, &options);
}
