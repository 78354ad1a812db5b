/* main.c: dsdn-miner: its options and its output. */
#include "apps/cli/cli.h"
#include "log/typed.h"
#include "net/clock.h"
#include "products/phantom/node/miner.h"
#include "products/phantom/rules/catalogue.h"
#include "products/phantom/wallet/address.h"

#include <inttypes.h>

enum { RETRY_MS = 2000 };

struct options {
    const char *node, *address, *lock;
    uint64_t count;
    uint32_t threads;
};

#define AT(field) offsetof(struct options, field)

static const struct cli_option rows[] = {
    {"node", 'n', CLI_TEXT, "URL", AT(node), 0, 0, CLI_ALL, "DSDN_PHANTOM_NODE", NULL, "the node (http://127.0.0.1:45840)", NULL},
    {"address", 'a', CLI_TEXT, "ADDRESS", AT(address), 0, 0, CLI_ALL, NULL, NULL,
     "address in shard 0 that receives the coins\n"
     "A silent address cannot receive a mint.", NULL},
    {"lock", 0, CLI_TEXT, "HEX", AT(lock), 0, 0, CLI_ALL, NULL, NULL, "the x-only key that receives the coins, instead of --address", NULL},
    {"count", 'c', CLI_NUMBER, "N", AT(count), 1, UINT64_MAX, CLI_ALL, NULL, NULL, "stop after this many mints", NULL},
    {"threads", 'j', CLI_SMALL, "N", AT(threads), 1, PHANTOM_MINER_THREADS_MAX, CLI_ALL, NULL, NULL, "threads that hash (1)", NULL},
    CLI_CA_FILE(CLI_ALL),
    {.name = NULL}};

static int read_payee(const struct options *o, struct phantom_address *address, struct dsdn_error *error)
{
    char text[PHANTOM_ADDRESS_CAP];
    if (!o->address == !o->lock) return dsdn_fail(error, DSDN_E_USAGE, "give either --address or --lock, to say who receives the coins");
    int rc = o->lock ? dsdn_typed_hex("--lock", o->lock, strlen(o->lock), address->lock, 32, error) : DSDN_OK;
    if (rc) return rc;
    if (o->lock) phantom_address_format(address, text); /* parsing it checks the key */
    rc = phantom_address_parse(address, o->lock ? text : o->address, error);
    if (!rc && address->silent) return dsdn_fail(error, DSDN_E_USAGE, "a silent address cannot receive a mint; use an ordinary one");
    if (!rc && address->shard != PHANTOM_HUB)
        return dsdn_fail(error, DSDN_E_USAGE, "coins are minted in shard 0, but this address is in shard %u", address->shard);
    return rc;
}

static void print_mint(const struct phantom_mined *mined)
{
    char id[65];
    dsdn_hex_encode(mined->id, 32, id);
    printf("mint %" PRIu64 ": %" PRIu64 ".%08" PRIu64 " PC at anchor %" PRIu64 ", output %s:0\n", mined->number, mined->value / PHANTOM_COIN,
           mined->value % PHANTOM_COIN, mined->index, id);
    fflush(stdout);
}

/* A node that has answered once is waited for when it goes away. */
static int mine(struct phantom_miner *miner, uint64_t count, struct dsdn_error *error)
{
    bool waiting = false;
    for (uint64_t done = 0; done < count;) {
        struct phantom_mined mined;
        int rc = phantom_miner_mint(miner, &mined, error);
        if (rc && (rc != DSDN_E_AGAIN || !miner->hashes)) return rc;
        if (rc && !waiting) fprintf(stderr, "dsdn-miner: %s; trying again\n", error->message);
        waiting = rc != DSDN_OK;
        if (waiting) {
            clock_sleep(RETRY_MS);
            continue;
        }
        print_mint(&mined);
        done++;
    }
    return DSDN_OK;
}

static int command_mine(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    struct phantom_address address = {0};
    struct phantom_client client = {0};
    (void)arguments;
    int rc = read_payee(o, &address, error);
    struct phantom_miner miner = {.client = &client, .kind = address.kind, .threads = o->threads};
    memcpy(miner.lock, address.lock, 32);
    if (!rc) rc = phantom_client_open(&client, o->node, error);
    if (!rc) rc = mine(&miner, o->count, error);
    phantom_client_close(&client);
    return rc;
}

static const struct cli_summary overview[] = {
    {"Essential options", NULL},
    {"--address ADDRESS", "Address in shard 0 that receives the coins"},
    {"--node URL", "The node that the proofs of work are submitted to"},
    {"--count N", "Stop after this many mints"},
    {"--threads N", "Threads that hash"},
    {NULL, NULL}};

int main(int argc, char **argv)
{
    static const struct cli_command commands[] = {{"", 1, 0, 0, "--address ADDRESS [--node URL] [--count N] [--threads N]",
                                                   "Searches for proofs of work, submits them to a node, and prints one line for each mint.",
                                                   .run = command_mine},
                                                  {.name = NULL}};
    static const struct cli cli = {.program = "dsdn-miner",
                                   .version = DSDN_VERSION,
                                   .usage = "--address ADDRESS [options]",
                                   .overview = overview,
                                   .about = "Mints the coins of a Phantom network.",
                                   .after = "Exit status: 0 success, 1 usage error, 2 unavailable or I/O error, 4 malformed data.",
                                   .commands = commands,
                                   .options = rows};
    static struct options o = {.node = "http://127.0.0.1:45840", .count = UINT64_MAX, .threads = 1};
    return cli_main(&cli, argc, argv, &o);
}
