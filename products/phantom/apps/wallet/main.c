/* main.c: dsdn-wallet: its commands and options. */
#include "products/phantom/apps/wallet/wallet.h"

enum {
    INIT = 1 << 0,
    RESTORE = 1 << 1,
    EXPORT = 1 << 2,
    KEY = 1 << 3,
    ADDRESS = 1 << 4,
    BALANCE = 1 << 5,
    PAY = 1 << 6,
    RECEIVE = 1 << 7,
    DRAFT = 1 << 8,
    BOND = 1 << 9,
    UNBOND = 1 << 10,
    HISTORY = 1 << 11,
    SIGNING = PAY | RECEIVE | DRAFT | BOND | UNBOND,
    ONLINE = SIGNING | BALANCE | HISTORY
};

#define AT(field) offsetof(struct wallet_options, field)

static bool read_at_least(void *options, const char *text)
{
    return phantom_amount_parse(&((struct wallet_options *)options)->at_least, text, NULL) == 0;
}

static const struct cli_option rows[] = {
    {"wallet", 'w', CLI_TEXT, "DIR", AT(keyring.dir), 0, 0, CLI_ALL, "DSDN_PHANTOM_WALLET", "DIR", "directory of the wallet (./wallet)", NULL},
    {"node", 'n', CLI_TEXT, "URL", AT(node), 0, 0, ONLINE, "DSDN_PHANTOM_NODE", NULL, "the node (http://127.0.0.1:45840)", NULL},
    {"watch", 0, CLI_TEXT, "FILE", AT(watch), 0, 0, INIT, NULL, "FILE", "create a watch-only wallet from the output of `export`", NULL},
    {"signer", 0, CLI_TEXT, "SOCKET", AT(signer), 0, 0, INIT | PAY | DRAFT | BOND | UNBOND, NULL, "FILE",
     "socket of the external signer that holds the keys (the one given to init)\n"
     "An example of a signer is `dsdn-signer serve`. With `init`, this creates a wallet that has no secrets "
     "and remembers the socket. Such a wallet cannot pay a silent address or receive by PayJoin; see "
     "docs/reference/phantom-signer.md.", NULL},
    {"shard", 's', CLI_SMALL, "N", AT(shard), 0, PHANTOM_SHARDS_MAX - 1, ADDRESS | RECEIVE, NULL, NULL, "shard of the address (0)", NULL},
    {"silent", 0, CLI_FLAG, NULL, AT(silent), 0, 0, ADDRESS | RECEIVE, NULL, NULL,
     "use the silent address, which can be published and reused\n"
     "Reusing it does not link the payments.", NULL},
    {"policy", 0, CLI_TEXT, "POLICY", AT(policy), 0, 0, ADDRESS, NULL, NULL,
     "watch the shared address of this policy, such as musig(KEY,KEY), or @FILE\n"
     "Another example is `thresh(2,KEY,KEY,after(9000))`.", NULL},
    {"at-least", 0, CLI_READ, "AMOUNT", 0, 0, 0, BALANCE, NULL, NULL, "wait until this many PC are spendable", read_at_least},
    {"rescan", 0, CLI_FLAG, NULL, AT(rescan), 0, 0, BALANCE, NULL, NULL,
     "scan all transactions again, on the node's network\n"
     "This also moves the wallet to the node's network.", NULL},
    {"from", 0, CLI_TEXT, "SOURCE", AT(from), 0, 0, PAY | DRAFT, NULL, "wallet payout",
     "coins to spend: wallet, payout or, in a draft, a shared address (wallet)", NULL},
    {"no-payjoin", 0, CLI_FLAG, NULL, AT(no_payjoin), 0, 0, PAY, NULL, NULL, "ignore the request's PayJoin endpoint", NULL},
    {"max-fee", 0, CLI_READ, "AMOUNT", 0, 0, 0, PAY | RECEIVE | DRAFT | BOND, NULL, NULL,
     "highest fee of a transaction, in PC (0.01; draft sign: 1)", keyring_read_max_fee},
    {"listen", 'l', CLI_TEXT, "HOST:PORT", AT(listen), 0, 0, RECEIVE, NULL, NULL,
     "serve a PayJoin endpoint until the payment arrives\n"
     "Its path is /payjoin.", NULL},
    {"public-url", 0, CLI_TEXT, "URL", AT(public_url), 0, 0, RECEIVE, NULL, NULL, "the URL at which senders reach the endpoint's path /payjoin", NULL},
    {"tls-cert", 0, CLI_TEXT, "FILE", AT(tls_cert), 0, 0, RECEIVE, NULL, "FILE", "serve HTTPS with this certificate chain (PEM)", NULL},
    {"tls-key", 0, CLI_TEXT, "FILE", AT(tls_key), 0, 0, RECEIVE, NULL, "FILE", "private key of --tls-cert (PEM)", NULL},
    {"output", 'o', CLI_TEXT, "FILE", AT(output), 0, 0, DRAFT, NULL, "FILE", "finish: write the event's payload instead of submitting it", NULL},
    {"address", 0, CLI_TEXT, "HOST:PORT", AT(address), 0, 0, BOND, NULL, NULL,
     "where other seats reach the node (its latest peer address)\n"
     "It cannot be changed while the bond is locked.", NULL},
    {"operator", 0, CLI_SMALL, "N", AT(operator_index), 0, PHANTOM_INDEX_MAX, BOND, NULL, NULL,
     "number of the operator key; a committee has at most one seat of each (0)", NULL},
    {"to", 0, CLI_TEXT, "ADDRESS", AT(to), 0, 0, UNBOND, NULL, NULL, "address that receives the bond (one of this wallet)", NULL},
    {"draft", 0, CLI_TEXT, "FILE", AT(draft), 0, 0, PAY | BOND | UNBOND, NULL, "FILE", "write an unsigned draft instead of sending", NULL},
    {"timeout", 0, CLI_SMALL, "SECONDS", AT(timeout_s), 1, 86400, SIGNING | BALANCE, NULL, NULL,
     "longest wait for an outcome, coins or the signer; receive: for the sender to finish (120)\n"
     "After this time, `receive` submits the sender's original transaction.", NULL},
    KEYRING_OPTIONS(INIT | RESTORE | SIGNING, INIT | RESTORE, RESTORE | DRAFT, DRAFT, DRAFT, KEY),
    CLI_CA_FILE(ONLINE),
    {.name = NULL}};

static const struct cli_scope scopes[] = {
    {INIT, "--seed-file --passphrase-file", NULL, "--watch --signer"},
    {PAY | BOND | UNBOND, "--passphrase-file --signer", NULL, "--draft"},
    {RECEIVE, "--public-url --tls-cert --tls-key --passphrase-file --max-fee --timeout", "--listen", NULL},
    {DRAFT, "--from", "create", NULL},
    {DRAFT, "--max-fee", "create sign", NULL},
    {DRAFT, "--role --yes --preimage-file --passphrase-file --signer", "sign", NULL},
    {DRAFT, "--output", "finish", NULL},
    {.options = NULL}};

static int command_init(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct wallet_options *o = options;
    struct phantom_keys keys;
    if (o->signer && o->watch) return dsdn_fail(error, DSDN_E_USAGE, "give either --watch or --signer");
    if (o->signer) return wallet_init_with_signer(o, error);
    if (!o->watch) return keyring_init(options, arguments, error);
    int rc = phantom_keys_import(&keys, o->watch, error);
    if (!rc) rc = keyring_create(&o->keyring, &keys, NULL, error);
    phantom_keys_wipe(&keys);
    return rc;
}

#define COMMAND(name)                                                                                        \
    static int command_##name(void *options, const struct cli_arguments *arguments, struct dsdn_error *error) \
    {                                                                                                        \
        return wallet_run(options, arguments, wallet_##name, error);                                         \
    }
COMMAND(address)
COMMAND(balance)
COMMAND(history)
COMMAND(pay)
COMMAND(receive)
COMMAND(bond)
COMMAND(unbond)

static const struct cli_command commands[] = {
    {"init", INIT, 0, 0, "init [options]\ninit --watch FILE [options]\ninit --signer SOCKET [options]",
     "Creates a wallet.\n\nIt prints the seed from which `restore` creates the same keys again.\n"
     "With --watch or --signer, the wallet has no secret that can spend.", .run = command_init},
    {"restore", RESTORE, 0, 0, "restore [--seed-file FILE] [--role ROLE]... [options]",
     "Creates a wallet from its seed.\n\nThe next `balance` finds its coins. Shared addresses need `address --policy` again.", .run = keyring_restore},
    {"address", ADDRESS, 0, 0, "address [--shard N] [--silent | --policy POLICY] [options]",
     "Prints a new address.\n\nA policy is a KEY, musig(KEY,...), thresh(M,POLICY,...), preimage(HASH), after(INDEX) or\nnext(ADDRESS,AMOUNT).",
     .run = command_address},
    {"balance", BALANCE, 0, 0, "balance [--at-least AMOUNT] [options]", "Prints the wallet's coins and bonds.", .run = command_balance},
    {"history", HISTORY, 0, 0, "history [options]", "Prints what the wallet has paid, received, mined and bonded.\n\nIt reads the node's whole log.",
     .run = command_history},
    {"pay", PAY, 1, 2, "pay ADDRESS AMOUNT|all [options]\npay REQUEST|@FILE [options]",
     "Pays, and waits until the payment is final.\n\nAMOUNT is in PC; `all` is as much as one transaction can spend. A request with an endpoint is paid\n"
     "by PayJoin. For that, and for a silent address, coins are first moved to the receiver's shard.",
     .run = command_pay},
    {"receive", RECEIVE, 1, 1, "receive AMOUNT [--silent] [--listen HOST:PORT] [options]",
     "Prints a payment request.\n\nWith --listen it then waits for the payment, and adds a coin to it if the sender uses PayJoin.", .run = command_receive},
    {"draft", DRAFT, 1, CLI_ARGUMENTS_MAX,
     "draft create FILE ADDRESS|REQUEST [AMOUNT|all] [options]\ndraft show|sign|reset|finish FILE [options]\ndraft combine FILE OTHER... [options]",
     "Makes a payment in steps, for an offline signer or several signers.\n\n"
     "`combine` adds the signatures of other copies to FILE. `reset` removes all MuSig2 nonces and partial\n"
     "signatures, so that the rounds can start again. `finish` submits a complete draft.",
     .run = wallet_draft},
    {"bond", BOND, 1, 1, "bond NODE_DIR [options]",
     "Locks the bond for a node's seat.\n\nIt spends coins of shard 0, immature ones first. For a slashed seat it adds what the bond lacks.", .run = command_bond},
    {"unbond", UNBOND, 1, 1, "unbond SEAT_KEY [options]",
     "Retires a seat.\n\nIts bond is paid back after the unbonding time. Keep the node running until its last committee ends.", .run = command_unbond},
    {"key", KEY, 0, 0, "key [--index N] [options]", "Prints a public key for a policy that several people share.", .run = keyring_key},
    {"export", EXPORT, 0, 0, "export [options]",
     "Prints the keys that a watch-only wallet needs.\n\nThey reveal all payments, but cannot spend.", .run = keyring_export},
    {.name = NULL}};

static const struct cli_summary overview[] = {
    {"Commands", NULL},
    {"init", "Create a wallet"},
    {"restore", "Create a wallet from its seed"},
    {"address", "Print a new address"},
    {"balance", "Print the wallet's coins and bonds"},
    {"history", "List what the wallet has paid, received, mined and bonded"},
    {"pay", "Pay, and wait until the payment is final"},
    {"receive", "Print a payment request"},
    {"draft", "Make a payment in steps, for an offline signer or several signers"},
    {"bond", "Lock the bond for a node's seat"},
    {"unbond", "Retire a seat and get its bond back"},
    {"export", "Print the keys that a watch-only wallet needs"},
    {"key", "Print a public key for a shared policy"},
    {NULL, NULL}};

int main(int argc, char **argv)
{
    static const struct cli cli = {.program = "dsdn-wallet",
                                   .version = DSDN_VERSION,
                                   .overview = overview,
                                   .about = "Receives, pays and bonds Phantom coins (PC) through a dsdn-dag-node.",
                                   .after = KEYRING_EXIT_CODES,
                                   .commands = commands,
                                   .options = rows,
                                   .scopes = scopes,
                                   .prepare = keyring_prepare};
    static struct wallet_options options = {
        .keyring = {.dir = "wallet", .max_fee = KEYRING_USUAL_FEE_MAX}, .node = "http://127.0.0.1:45840", .timeout_s = 120};
    return cli_main(&cli, argc, argv, &options);
}
