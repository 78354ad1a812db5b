#include "apps/devnet/options.h"

#include "log/text/date.h"

#include <time.h>

static bool read_listen(void *self, const char *text)
{
    struct options *o = self;
    const char *colon = strrchr(text, ':');
    uint64_t port;
    if (!colon || colon == text || !cli_number(colon + 1, &port) || port > UINT16_MAX ||
        (size_t)(colon - text) >= sizeof o->host)
        return false;
    snprintf(o->host, sizeof o->host, "%.*s", (int)(colon - text), text);
    o->port = (uint16_t)port;
    return true;
}

static bool read_blocks(void *self, const char *text)
{
    struct options *o = self;
    o->blocks = BLOCKS_EVERY;
    o->has_two_phases = strncmp(text, "celestia=", 9) == 0;
    if (o->has_two_phases || strncmp(text, "every=", 6) == 0)
        return cli_number(strchr(text, '=') + 1, &o->every_ms) && o->every_ms && o->every_ms <= 3600000;
    o->blocks = strcmp(text, "submit") == 0 ? BLOCKS_SUBMIT : BLOCKS_DEMAND;
    return o->blocks == BLOCKS_SUBMIT || strcmp(text, "demand") == 0;
}

static bool read_genesis(void *self, const char *text)
{
    struct options *o = self;
    struct text_date date;
    if (!text_date_with_leap_seconds(text, &date)) return false;
    o->genesis_time = date.ms / 1000;
    return true;
}

static bool read_age(void *self, const char *text)
{
    struct options *o = self;
    return cli_duration(text, &o->age_ms) && o->age_ms;
}

static bool read_keep_for(void *self, const char *text)
{
    return cli_duration(text, &((struct options *)self)->keep_ms);
}

static bool read_fault(void *self, const char *text)
{
    struct options *o = self;
    return o->fault_cnt < FAULT_OPTIONS_MAX &&
           dsdn_devnet_fault_parse(text, o->faults + o->fault_cnt++, NULL) == 0;
}

#define AT(field) offsetof(struct options, field)
const struct cli_option devnet_options[] = {
    {"listen", 0, CLI_READ, "ADDRESS:PORT", 0, 0, 0, CLI_ALL, NULL, NULL,
     "address to listen on (127.0.0.1:26658); port 0 selects a free port", read_listen},
    {"home", 0, CLI_TEXT, "DIR", AT(home), 0, 0, CLI_ALL, NULL, "DIR",
     "store the blocks in DIR and resume from them (default: in memory only)\n"
     "The chain's parameters are stored too. A block is synced to disk before its submission is "
     "acknowledged.", NULL},
    {"blocks", 0, CLI_READ, "WHEN", 0, 0, 0, CLI_ALL, NULL, "every=1000 celestia=2600 demand submit",
     "when to produce blocks: every=MS (every=1000); celestia=MS: the same, but fixed long before they appear; "
     "demand: on devnet.Produce; submit: on each submission\n"
     "With `celestia=MS`, as on Celestia, a block takes only what was submitted in the first fifth of the "
     "interval.",
     read_blocks},
    {"first-blocks", 0, CLI_NUMBER, "N", AT(first_blocks), 0, 1000000, CLI_ALL, NULL, NULL,
     "produce N blocks before listening, if there are none yet", NULL},
    {"keep", 0, CLI_NUMBER, "N", AT(keep_heights), 0, INT64_MAX, CLI_ALL, NULL, NULL,
     "prune all but the last N heights (0: none)", NULL},
    {"keep-for", 0, CLI_READ, "DURATION", 0, 0, 0, CLI_ALL, NULL, NULL,
     "prune the heights that are so much older than the newest, such as 7d (0: none)\n"
     "A light node keeps 169h.", read_keep_for},
    {"age", 0, CLI_READ, "DURATION", 0, 0, 0, CLI_ALL, NULL, NULL,
     "begin so long ago, such as 90d, and catch up with the clock; with --first-blocks, only on devnet.CatchUp\n"
     "The blocks are one time step apart until they reach the clock, and are all produced before the devnet "
     "listens. With --first-blocks, the chain stays in the past until devnet.CatchUp is called.", read_age},
    {"foreign-blobs", 0, CLI_SMALL, "K", AT(foreign_k), 0, UNSAID - 1, CLI_ALL, NULL, NULL,
     "put other people's blobs in every block, in a square of width K: 4, 8, 16, 32 or 64 (0: none)\n"
     "The blobs lie on both sides of every namespace.", NULL},
    {"chain-id", 0, CLI_TEXT, "ID", AT(chain_id), 0, 0, CLI_ALL, NULL, NULL,
     "chain id in headers and votes (devnet-1)", NULL},
    {"seed", 0, CLI_TEXT, "TEXT", AT(seed), 0, 0, CLI_ALL, NULL, NULL,
     "seed for the keys, the account and the tokens (devnet)\n"
     "Anyone who knows it can derive them.", NULL},
    {"genesis-time", 0, CLI_READ, "TIME", 0, 0, 0, CLI_ALL, NULL, NULL,
     "2026-01-31T12:00:00Z; default now, or a day ago when blocks have virtual time", read_genesis},
    {"time-step", 0, CLI_SMALL, "MS", AT(step_ms), 0, 86400000, CLI_ALL, NULL, NULL,
     "virtual time between blocks; 0: real time (default 2600, but 0 with every= and no --age)", NULL},
    {"validators", 0, CLI_SMALL, "N", AT(validator_cnt), 0, UNSAID - 1, CLI_ALL, NULL, NULL,
     "size of the validator set, 1 to 100 (4)", NULL},
    {"rotate-every", 0, CLI_SMALL, "N", AT(rotate_every), 0, UNSAID - 1, CLI_ALL, NULL, NULL,
     "replace one validator's key every N heights (0: never)", NULL},
    {"replace-at", 0, CLI_NUMBER, "H", AT(replace_at), 0, INT64_MAX, CLI_ALL, NULL, NULL,
     "replace all validators at height H (0: never)", NULL},
    {"square-max", 0, CLI_SMALL, "K", AT(square_max), 0, UINT32_MAX, CLI_ALL, NULL, NULL,
     "width of the largest square: a power of two up to 512 (256)", NULL},
    {"balance", 0, CLI_NUMBER, "UTIA", AT(balance), 0, INT64_MAX, CLI_ALL, NULL, NULL,
     "initial balance of the node's account (1000000000000)", NULL},
    {"token-file", 0, CLI_TEXT, "FILE", AT(token_file), 0, 0, CLI_ALL, NULL, "FILE",
     "write tokens: FILE is JSON, FILE.read, FILE.write and FILE.admin have one token each\n"
     "Only their owner can read the files.", NULL},
    {"skip-auth", 0, CLI_FLAG, NULL, AT(skip_auth), 0, 0, CLI_ALL, NULL, NULL, "do not require a token",
     NULL},
    {"bridge", 0, CLI_FLAG, NULL, AT(bridge), 0, 0, CLI_ALL, NULL, NULL,
     "act as a bridge node: serve namespace data and blobs of squares 256 or more wide, which a light node cannot\n"
     "By default the devnet acts as a light node: a request for the namespace data or the blobs of a square "
     "that is 256 or more shares wide fails after two minutes.", NULL},
    {"fault", 0, CLI_READS, "SPEC", 0, 0, 0, CLI_ALL, NULL, NULL,
     "inject a fault: kind=NAME[,method=M][,heights=A-B][,times=N][,every=N]"
     "[,value=N][,text=T]; may be repeated",
     read_fault},
    {.name = NULL}};
