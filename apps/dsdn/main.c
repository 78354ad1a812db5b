/* dsdn: the user's program: it stores files on a network and gets them back, and says whatever somebody has
 * to say to a network. */
#include "apps/dsdn/options.h"

#include "apps/dsdn/language.h"

#include "client/deploy/template.h"
#include "log/external_key.h"
#include "log/io.h"
#include "log/key_file.h"
#include "log/key_guard.h"
#include "log/typed.h"
#include "net/memory.h"
#include "roles/dsdn.h"
#include "sinks/exec/wasi/envelope.h"
#include "sinks/node/node.h"

#include <errno.h>
#include <limits.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

/* One bit for each set of options; commands that take the same options share a bit.  An enum has room for only 31. */
#define KEY      (1ull << 0)
#define DRAFT    (1ull << 1)
#define APPROVE  (1ull << 2)
#define SIGN     (1ull << 3)
#define INIT     (1ull << 4)
#define UPLOAD   (1ull << 5)
#define GET      (1ull << 6)
#define LIST     (1ull << 7)
#define STATUS   (1ull << 8)
#define VERIFY   (1ull << 9)
#define DELETE   (1ull << 10)
#define SEND     (1ull << 11)
#define KEYS     (1ull << 12)
#define ESTIMATE (1ull << 13)
#define WHY      (1ull << 14)
#define STAKE    (1ull << 15)
#define PUT      (1ull << 16)
#define NODE     (1ull << 17)
#define RENT     (1ull << 18)
#define REWARDS  (1ull << 19)
#define ACCUSE   (1ull << 20)
#define CLAIM    (1ull << 21)
#define RUN      (1ull << 22)
#define RESULT   (1ull << 23)
#define LOGS     (1ull << 24)
#define CANCEL   (1ull << 25)
#define NONCE    (1ull << 26)
#define BALANCE  (1ull << 27)
#define TRANSFER (1ull << 28)
#define WATCH    (1ull << 29)
#define PEERS    (1ull << 30)
#define BUCKET   (1ull << 31)
#define S3       (1ull << 32)
#define SYNC     (1ull << 33)
#define MOVE     (1ull << 34)
#define SHARE    (1ull << 35)
#define CAR      (1ull << 36)
#define LINK     (1ull << 37)
#define DEPLOY   (1ull << 38)
#define OPEN     (1ull << 39)
#define EXEC     (1ull << 40)
#define DEV      (1ull << 41)
#define CERTIFY  (1ull << 42)
#define FAUCET   (1ull << 43)
#define MULTIPLY (1ull << 44)
#define MARKET   (1ull << 45)
#define NETWORK  (1ull << 48)
#define RECEIPT  (1ull << 49)
#define SIGNS    (1ull << 50)
#define OWN_KEY  (1ull << 51)
#define INVOICE  (1ull << 52)
#define HOLDINGS (1ull << 53)
#define ADDRESS  (1ull << 54)
#define MANIFEST (1ull << 61)
#define BLOCKED  (1ull << 62)

#define ASKS (TRANSFER | STAKE | SIGNS | OWN_KEY | MARKET) /* they show a preview and ask */
#define UPLOADS (UPLOAD | PUT)
#define RESULTS (RUN | RESULT)
#define SUBMITS (RUN | MULTIPLY)
#define CHANGES_FILES (UPLOAD | SYNC | GET | MOVE | DELETE)
#define SPACE_WRITES (BUCKET | S3 | SYNC | MOVE | CAR | DEPLOY)
#define SPACES (SPACE_WRITES | SHARE | UPLOAD | ESTIMATE | GET | LIST | DELETE | OPEN | EXEC | STATUS | LOGS) /* commands that take --space */
#define PAYS_GAS (MANIFEST | UPLOADS | SUBMITS | EXEC | DELETE | SEND | ESTIMATE | STAKE | NODE | RENT | ACCUSE | CLAIM | CANCEL | ASKS | SPACE_WRITES | SHARE)
#define ONLINE                                                                                                                    \
    (UPLOADS | RESULTS | MULTIPLY | LOGS | GET | LIST | STATUS | VERIFY | DELETE | SEND | ESTIMATE | WHY | STAKE | NODE | RENT | REWARDS |    \
     ACCUSE | CLAIM | RECEIPT | CANCEL | NONCE | BALANCE | ASKS | INVOICE | HOLDINGS | WATCH | SPACE_WRITES | SHARE | OPEN | EXEC | FAUCET | MANIFEST | BLOCKED | CERTIFY | NETWORK)

static bool read_exclude(void *options, const char *text)
{
    struct options *o = options;
    if (o->excludes.cnt == EXCLUDES_MAX) return false;
    o->excludes.items[o->excludes.cnt++] = text;
    return true;
}

static bool read_protocol(void *options, const char *text)
{
    return dsdn_typed_protocol(text, &((struct options *)options)->protocol);
}

static bool read_language(void *options, const char *text)
{
    (void)options;
    return language_choose(text);
}

static bool read_variable(void *options, const char *text)
{
    struct options *o = options;
    if (o->wasi.variable_cnt == sizeof o->wasi.variables / sizeof *o->wasi.variables) return false;
    o->wasi.variables[o->wasi.variable_cnt++] = text;
    return text[0] != '=' && strchr(text, '=');
}

#define AT(field) offsetof(struct options, field)
static const struct cli_option options[] = {
    {"home", 0, CLI_TEXT, "DIR", AT(home), 0, 0, CLI_ALL, "DSDN_HOME", "DIR",
     "directory for the key, the network settings and the local log (~/.dsdn)", NULL},
    {"genesis", 0, CLI_TEXT, "FILE", AT(genesis), 0, 0, DRAFT | SIGN, NULL, "FILE", "the network's genesis file", NULL},
    {"genesis", 0, CLI_TEXT, "FILE|URL", AT(genesis), 0, 0, INIT, NULL, "FILE",
     "the network's genesis (default: from the coordinator)", NULL},
    {"join", 0, CLI_TEXT, "TICKET|NAME|HOST", AT(join), 0, 0, INIT, "DSDN_JOIN", NULL,
     "join a peer network: a ticket, a network's name, a peer as HOST[:PORT], or lan", NULL},
    {"template", 0, CLI_TEXT, "NAME", AT(template_name), 0, 0, INIT, NULL, TEMPLATE_NAMES,
     "create a project instead: web-app, ai-inference, data-pipeline or storage-only", NULL},
    {"genesis-hash", 0, CLI_TEXT, "HASH", AT(genesis_hash), 0, 0, INIT, NULL, NULL, "refuse a genesis with a different hash", NULL},
    {"public-da", 0, CLI_TEXT, "URL", AT(public_da), 0, 0, ONLINE, "DSDN_PUBLIC_DA", NULL,
     "a Celestia endpoint that is never sent a token; used when there is no --da", NULL},
    {"trusted-header", 0, CLI_TEXT, "HEIGHT:HASH", AT(trusted_header), 0, 0, INIT, NULL, NULL,
     "a trusted Celestia header from the last seven days; it is saved", NULL},
    {"trusted-header", 0, CLI_TEXT, "HEIGHT:HASH", AT(trusted_header), 0, 0, ONLINE, "DSDN_TRUSTED_HEADER", NULL,
     "a trusted Celestia header from the last seven days", NULL},
    {"trusted-state", 0, CLI_TEXT, "ROOT:FILE", AT(trusted_state), 0, 0, INIT | ONLINE, NULL, NULL,
     "a checkpoint to start from, and the root that it must have", NULL},
    {"da", 0, CLI_TEXT, "URL", AT(da), 0, 0, INIT | ONLINE, "DSDN_DA", NULL, "the Celestia node to read from", NULL},
    {"coordinator", 0, CLI_TEXT, "URLS", AT(coordinator), 0, 0, INIT | ONLINE, "DSDN_COORDINATOR_URL", NULL,
     "coordinators to submit to, separated by commas; tried in turn", NULL},
    {"fallback", 0, CLI_TEXT, "LAYERS", AT(fallback), 0, 0, INIT | ONLINE, "DSDN_FALLBACK", NULL,
     "DA layers to follow while Celestia is unavailable: quorum:HOST:PORT,... emergency:URL (default: from the coordinator)", NULL},
    CLI_CA_FILE(INIT | ONLINE),
    {"token-file", 0, CLI_TEXT, "FILE", AT(token_file), 0, 0, INIT | ONLINE, "DSDN_TOKEN_FILE", "FILE",
     "the Celestia node's auth token (default: DA_AUTH_TOKEN)", NULL},
    {"key", 0, CLI_TEXT, "FILE", AT(key), 0, 0, APPROVE | SIGN, NULL, "FILE", "secret key file", NULL},
    {"key", 0, CLI_TEXT, "FILE", AT(key), 0, 0, KEYS | ADDRESS | ONLINE, NULL, "FILE",
     "secret key file: 64 hex digits, readable only by its owner (default: the key in --home)", NULL},
    {"copies", 0, CLI_NUMBER, "N", AT(copies), 1, 16, UPLOADS | ESTIMATE | SUBMITS | BUCKET | SYNC, NULL, NULL,
     "number of nodes that store the data (3)", NULL},
    {"cipher", 0, CLI_TEXT, "NAME", AT(cipher), 0, 0, UPLOADS | ESTIMATE | BUCKET | SYNC, NULL, "xchacha20-poly1305 aes-256-gcm",
     "xchacha20-poly1305 (the default) or aes-256-gcm", NULL},
    {"keep", 0, CLI_TEXT, "TIME", AT(keep), 0, 0, BUCKET, NULL, NULL,
     "how long earlier states of a bucket are kept, such as 0, 30m or 7d (30d; 24h on a development network)", NULL},
    {"public", 0, CLI_FLAG, NULL, AT(is_public), 0, 0, BUCKET, NULL, NULL, "do not encrypt: anyone can read the bucket", NULL},
    {"force", 0, CLI_FLAG, NULL, AT(force), 0, 0, BUCKET, NULL, NULL,
     "delete files and snapshots; shorten the history; release or flush without the bucket's writer", NULL},
    {"endpoint", 0, CLI_TEXT, "URL", AT(s3.endpoint), 0, 0, BUCKET, NULL, NULL, "also ask the S3 gateway at this URL, now and from now on", NULL},
    {"deleted", 0, CLI_FLAG, NULL, AT(deleted), 0, 0, BUCKET, NULL, NULL, "list the deleted buckets that can still be restored", NULL},
    {"read-data", 0, CLI_FLAG, NULL, AT(read_data), 0, 0, BUCKET, NULL, NULL, "read every file from the nodes", NULL},
    {"days", 0, CLI_NUMBER, "N", AT(days), 1, 3650, BUCKET, NULL, NULL, "keep the rent of the space paid for this long (30)", NULL},
    {"check", 0, CLI_FLAG, NULL, AT(check), 0, 0, LINK, NULL, NULL, "also load the result as a node would, and print its program hash", NULL},
    {"output", 'o', CLI_TEXT, "FILE", AT(output), 0, 0, LINK, NULL, "FILE", "file for the linked module; - is standard output", NULL},
    {"output", 'o', CLI_TEXT, "FILE", AT(output), 0, 0, CAR, NULL, "FILE", "file to export to (default: standard output)", NULL},
    {"public", 0, CLI_FLAG, NULL, AT(is_public), 0, 0, CAR, NULL, NULL, "import into a public bucket, which anyone can read", NULL},
    {"force", 0, CLI_FLAG, NULL, AT(force), 0, 0, CAR, NULL, NULL, "replace an earlier import, or an existing file", NULL},
    {"erasure", 0, CLI_TEXT, "K+M", AT(erasure), 0, 0, UPLOADS | ESTIMATE, NULL, NULL,
     "store K data and M parity pieces instead of copies, on K+M nodes (at most 16), of which any M may fail; for example 8+4", NULL},
    {"days", 0, CLI_NUMBER, "N", AT(days), 1, 3650, UPLOADS | ESTIMATE | SUBMITS | RENT | SYNC | DEPLOY | EXEC | CAR, NULL, NULL,
     "prepay rent so that all your files last this long (30; rent renew: 60); a workload's files then count as yours", NULL},
    {"min-days", 0, CLI_NUMBER, "N", AT(min_days), 1, 3650, STATUS | VERIFY | RENT, NULL, NULL,
     "exit with status 6 if the rent lasts for fewer days, or has run out", NULL},
    {"metrics", 0, CLI_TEXT, "FILE", AT(metrics), 0, 0, RENT, NULL, "FILE",
     "write the deletion date to this file, for Prometheus", NULL},
    {"public", 0, CLI_FLAG, NULL, AT(is_public), 0, 0, UPLOADS | ESTIMATE | SYNC, NULL, NULL,
     "do not encrypt: anyone can read the data", NULL},
    {"encrypt", 0, CLI_FLAG, NULL, AT(encrypt), 0, 0, UPLOADS, NULL, NULL, "encrypt the data, which is the default", NULL},
    {"public", 0, CLI_FLAG, NULL, AT(is_public), 0, 0, DEPLOY, NULL, NULL, "publish it: anyone can read its files, and that cannot be undone", NULL},
    {"name", 0, CLI_TEXT, "NAME", AT(name), 0, 0, DEPLOY, NULL, NULL, "name of the deployment and its bucket (default: that of the folder)", NULL},
    {"force", 0, CLI_FLAG, NULL, AT(force), 0, 0, DEPLOY, NULL, NULL, "replace another project, or publish what looks broken, unbuilt or secret", NULL},
    {"rollback", 0, CLI_FLAG, NULL, AT(rollback), 0, 0, DEPLOY, NULL, NULL, "restore the deployment before the current one", NULL},
    {"at", 0, CLI_TEXT, "WHEN", AT(at), 0, 0, DEPLOY, NULL, NULL, "restore the deployment of a time, of the batch seq:N, or of a snapshot", NULL},
    {"gateway", 0, CLI_TEXT, "URL", AT(ingress), 0, 0, DEPLOY | STATUS | LOGS, "DSDN_GATEWAY_URL", NULL,
     "the gateway, by the domain of its sites (http://localhost:45850)", NULL},
    {"port", 0, CLI_SMALL, "N", AT(port), 1, 65535, OPEN, NULL, NULL, "port on the loopback interface (default: a free one)", NULL},
    {"input", 0, CLI_TEXT, "FILE", AT(work_input), 0, 0, EXEC, NULL, "FILE", "the program's standard input (default: the deployed one)", NULL},
    {"name", 0, CLI_TEXT, "NAME", AT(name), 0, 0, UPLOADS | ESTIMATE, NULL, NULL,
     "name of the file, or of a folder's bucket (default: its own name)", NULL},
    {"type", 0, CLI_TEXT, "TYPE", AT(type), 0, 0, UPLOADS | ESTIMATE, NULL, NULL, "media type, such as image/png", NULL},
    {"reader", 0, CLI_LIST, "KEY", AT(readers), 0, 0, UPLOADS | ESTIMATE, NULL, NULL,
     "public key of another user who may read the file; repeatable", NULL},
    {"owner", 0, CLI_TEXT, "KEY", AT(owner), 0, 0, GET | STATUS | VERIFY | WHY | RENT | NONCE | BALANCE | INVOICE | HOLDINGS, NULL, NULL,
     "use this owner's files, rent, account or nonce (default: your own)", NULL},
    {"space", 0, CLI_SMALL, "N", AT(space), 0, 65535, SPACES, "DSDN_SPACE", NULL,
     "the space that has the buckets; each has its own key, balance and rent (0)", NULL},
    {"from", 0, CLI_NUMBER, "BYTE", AT(offset), 0, UINT64_MAX - 1, GET, NULL, NULL, "start at this offset (0)", NULL},
    {"bytes", 0, CLI_NUMBER, "N", AT(len), 1, UINT64_MAX - 1, GET, NULL, NULL, "download only this many bytes", NULL},
    {"timeout", 0, CLI_NUMBER, "SECONDS", AT(timeout_s), 1, 31536000, ONLINE, NULL, NULL,
     "fail after this long without progress (600)", NULL},
    {"wait", 0, CLI_TEXT, "soft|applied", AT(wait), 0, 0, PAYS_GAS & ~ESTIMATE, NULL, "soft applied",
     "soft: `send` and wallet commands return when the sequencer promises the transaction, without its outcome (applied)", NULL},
    {"gas-price", 0, CLI_NUMBER, "UNITS", AT(gas_price), 1, 1000000000, PAYS_GAS, NULL, NULL,
     "base units to offer per gas; a higher price is served first (default: the network's minimum)", NULL},
    {"zone", 0, CLI_TEXT, "NAME", AT(zone), 0, 0, NODE, NULL, NULL,
     "the node's failure domain, such as a room, a city or a provider", NULL},
    {"addr", 0, CLI_TEXT, "HOST:PORT", AT(address), 0, 0, NODE, NULL, NULL, "the node's public address", NULL},
    {"capacity-gb", 0, CLI_NUMBER, "GB", AT(capacity_gb), 1, 1 << 24, NODE, NULL, NULL,
     "storage that the node offers (register: 100)", NULL},
    {"datacenter", 0, CLI_FLAG, NULL, AT(datacenter), 0, 0, NODE, NULL, NULL,
     "register as a DataCenter node, which needs more stake and gets heavy workloads first", NULL},
    {"id", 0, CLI_TEXT, "NAME", AT(id), 0, 0, NODE, NULL, NULL, "the node's display name (default: its zone)", NULL},
    {"month", 0, CLI_TEXT, "YYYY-MM", AT(month), 0, 0, NODE, NULL, NULL, "the month for `stats`, in UTC (default: this month)", NULL},
    {"server-cost", 0, CLI_TEXT, "USD", AT(server_cost), 0, 0, NODE, NULL, NULL, "what your servers cost in that month, such as 100usd", NULL},
    {"bandwidth-cost", 0, CLI_TEXT, "USD", AT(bandwidth_cost), 0, 0, NODE, NULL, NULL, "what their traffic cost in that month", NULL},
    {"node-key", 0, CLI_TEXT, "FILE", AT(node_key), 0, 0, NODE, NULL, "FILE",
     "the node's secret key, from `dsdn-node init` (default: your own key)", NULL},
    {"input", 0, CLI_TEXT, "FILE", AT(work_input), 0, 0, RUN | ESTIMATE, NULL, "FILE", "the program's input; - is standard input (default: empty)", NULL},
    {"force", 0, CLI_FLAG, NULL, AT(force), 0, 0, RUN, NULL, NULL, "let the output replace the program, or the input of a failed run", NULL},
    {"store", 0, CLI_TEXT, "FILE", AT(store), 0, 0, RUN | ESTIMATE, NULL, "FILE",
     "WebAssembly: state that the program may read and change (default: empty)", NULL},
    {"store-after", 0, CLI_TEXT, "FILE", AT(store_after), 0, 0, RESULTS, NULL, "FILE",
     "WebAssembly: write the final store to this file", NULL},
    {"dir", 0, CLI_LIST, "DIR[::/PATH]", AT(wasi.folders), 0, 0, RUN | ESTIMATE, NULL, "DIR",
     "WASI: give the program the files of this folder, read-only in /in, or as a temporary copy in another PATH; repeatable", NULL},
    {"data", 0, CLI_TEXT, "DIR", AT(wasi.data), 0, 0, RESULTS | ESTIMATE, NULL, "DIR",
     "WASI: the folder that is /data; its content is replaced with what the program leaves there", NULL},
    {"env", 0, CLI_READ, "NAME=VALUE", 0, 0, 0, RUN | ESTIMATE, NULL, NULL,
     "an environment variable for a WASI program; repeatable up to 256 times", read_variable},
    {"seed", 0, CLI_TEXT, "TEXT", AT(wasi.seed), 0, 0, RUN | ESTIMATE, NULL, NULL,
     "WASI: the seed of the random bytes, which anyone can predict", NULL},
    {"time", 0, CLI_NUMBER, "SECONDS", AT(wasi.start_s), 1, DSDN_WASI_START_S_MAX, RUN | ESTIMATE, NULL, NULL,
     "WASI: where the clock starts, in seconds since 1970 (default: 2026-01-01)", NULL},
    {"reserve", 0, CLI_NUMBER, "MIB", AT(reserve_mb), 1, 63, RUN | ESTIMATE | LINK, NULL, NULL,
     "WASI: the part of the 64 MiB of memory that holds /tmp and the names of files (4)", NULL},
    {"steps", 0, CLI_NUMBER, "N", AT(steps), 1, 1ull << 35, RUN | ESTIMATE, NULL, NULL,
     "WebAssembly: instruction limit (10000000000)", NULL},
    {"seconds", 0, CLI_NUMBER, "N", AT(seconds), 1, 1800, RUN | ESTIMATE, NULL, NULL, "Linux program: time limit (60)", NULL},
    {"processes", 0, CLI_NUMBER, "N", AT(processes), 1, DSDN_NODE_PROCESSES_MAX, RUN | ESTIMATE, NULL, NULL,
     "Linux program: limit on concurrent processes and threads (1)", NULL},
    {"memory", 0, CLI_NUMBER, "MIB", AT(memory_mb), 8, 1 << 20, RUN | ESTIMATE, NULL, NULL,
     "Linux program: memory limit for all processes (256)", NULL},
    {"fee", 0, CLI_TEXT, "TOKENS", AT(fee), 0, 0, SUBMITS, NULL, NULL,
     "maximum fee; the unused part is refunded (default: the cost of running up to the limits)", NULL},
    {"nodes", 0, CLI_NUMBER, "N", AT(nodes), 1, 3, RUN | ESTIMATE, NULL, NULL,
     "number of nodes that run it and must agree; each is paid (1; Linux program: 2)", NULL},
    {"auction", 0, CLI_FLAG, NULL, AT(market.auction), 0, 0, SUBMITS, NULL, NULL, "let nodes bid for it; --fee is the highest price", NULL},
    {"contract", 0, CLI_TEXT, "ID", AT(market.contract), 0, 0, SUBMITS, NULL, NULL, "run it without a fee in the slots of this contract", NULL},
    {"model", 0, CLI_TEXT, "ID", AT(market.model), 0, 0, RUN, NULL, NULL, "run this published model instead of a PROGRAM, and pay its royalty", NULL},
    {"refute", 0, CLI_FLAG, NULL, AT(refute), 0, 0, RESULT | MULTIPLY, NULL, NULL, "if a matrix product is wrong, prove that to the log", NULL},
    {"hours", 0, CLI_NUMBER, "N", AT(market.hours), 1, 720, MARKET, NULL, NULL, "length of the contracts; of an offer, the longest: 1, 24, 168 or 720 (24)", NULL},
    {"price", 0, CLI_TEXT, "AMOUNT", AT(market.price), 0, 0, MARKET, NULL, NULL, "for one slot and one hour: an order's highest, or an offer's lowest", NULL},
    {"tier", 0, CLI_TEXT, "TIER", AT(market.tier), 0, 0, MARKET, NULL, "bronze silver gold", "service level: bronze (the default), silver or gold", NULL},
    {"linux", 0, CLI_FLAG, NULL, AT(market.programs), 0, 0, MARKET, NULL, NULL, "slots that also run Linux programs", NULL},
    {"node", 0, CLI_TEXT, "ID", AT(market.node), 0, 0, MARKET, NULL, NULL, "buy only from this node", NULL},
    {"expires", 0, CLI_NUMBER, "SECONDS", AT(market.expires_s), 1, 31536000, MARKET, NULL, NULL,
     "how long slots without a match wait in the book (an order: not at all; an offer: a day)", NULL},
    {"name", 0, CLI_TEXT, "NAME", AT(name), 0, 0, MARKET, NULL, NULL, "the model's name, up to 64 bytes", NULL},
    {"royalty", 0, CLI_TEXT, "AMOUNT", AT(market.royalty), 0, 0, MARKET, NULL, NULL, "what each run of the model pays you (0)", NULL},
    {"owner", 0, CLI_TEXT, "KEY", AT(owner), 0, 0, MARKET, NULL, NULL, "list only the entries of this account or node", NULL},
    {"all", 0, CLI_FLAG, NULL, AT(all), 0, 0, MARKET, NULL, NULL, "list everybody's contracts, not only yours", NULL},
    {"local", 0, CLI_FLAG, NULL, AT(local), 0, 0, SUBMITS, NULL, NULL, "run on this machine, with the same result", NULL},
    {"no-wait", 0, CLI_FLAG, NULL, AT(no_wait), 0, 0, SUBMITS | NODE, NULL, NULL,
     "run, multiply: print the workload ID once it is in the log, and exit; node retire: only start the retirement", NULL},
    {"force", 0, CLI_FLAG, NULL, AT(force), 0, 0, GET | MOVE | INIT | NODE, NULL, NULL,
     "overwrite existing files or settings; node adopt: like --yes; node retire: wait only for last copies and workloads", NULL},
    {"quiet", 'q', CLI_FLAG, NULL, AT(quiet), 0, 0, ONLINE, NULL, NULL, "print no progress, only errors and warnings", NULL},
    {"long", 'l', CLI_FLAG, NULL, AT(long_form), 0, 0, LIST, NULL, NULL, "also show dates, and states or modes", NULL},
    {"recursive", 'r', CLI_FLAG, NULL, AT(recursive), 0, 0, LIST | DELETE, NULL, NULL, "all files of a folder and its subfolders", NULL},
    {"delete", 0, CLI_FLAG, NULL, AT(deletes), 0, 0, SYNC, NULL, NULL, "delete what the source does not have", NULL},
    {"at", 0, CLI_TEXT, "WHEN", AT(at), 0, 0, GET | LIST | SYNC | BUCKET, NULL, NULL,
     "read a bucket as it was at a time, after the batch seq:N, or in a snapshot", NULL},
    {"force", 0, CLI_FLAG, NULL, AT(force), 0, 0, SYNC | UPLOAD, NULL, NULL,
     "keep no conflict copies; replace and delete newer versions too, and accept an empty stream or an unmounted source", NULL},
    {"checksum", 0, CLI_FLAG, NULL, AT(checksum), 0, 0, SYNC, NULL, NULL, "compare files by their MD5, not by their time", NULL},
    {"force", 0, CLI_FLAG, NULL, AT(force), 0, 0, DELETE, NULL, NULL,
     "delete even if an --exclude seems to have missed its files", NULL},
    {"no-ignore", 0, CLI_FLAG, NULL, AT(no_ignore), 0, 0, BUCKET | UPLOAD | SYNC | GET, NULL, NULL,
     "include the files that .dsdnignore lists", NULL},
    {"exclude", 0, CLI_READ, "PATTERN", 0, 0, 0, BUCKET | UPLOAD | SYNC | GET | DELETE, NULL, NULL,
     "leave out a folder's files that match, such as '*.tmp' or .git/; up to 256 times", read_exclude},
    {"exclude-from", 0, CLI_TEXT, "FILE", AT(exclude_from), 0, 1, BUCKET | UPLOAD | SYNC | GET | DELETE, NULL, "FILE",
     "leave out what this file lists, in the form of .gitignore", NULL},
    {"dry-run", 'n', CLI_FLAG, NULL, AT(dry_run), 0, 0, CHANGES_FILES | ASKS, NULL, NULL, "print what would be done, and change nothing", NULL},
    {"all", 0, CLI_FLAG, NULL, AT(all), 0, 0, LIST | DELETE, NULL, NULL,
     "list: also objects without a name, and with --long expired files; delete: every version of the name", NULL},
    {"withdraw", 0, CLI_FLAG, NULL, AT(withdraw), 0, 0, STAKE, NULL, NULL,
     "withdraw the stake; it is paid out after the unbonding period", NULL},
    {"measure", 0, CLI_FLAG, NULL, AT(measure), 0, 0, ESTIMATE, NULL, NULL, "run a Linux program here, several times, and propose its limits", NULL},
    {"follow", 'f', CLI_FLAG, NULL, AT(follow), 0, 0, LOGS | DEV, NULL, NULL, "keep printing the new lines of a web app's handler", NULL},
    {"dry-run", 'n', CLI_FLAG, NULL, AT(dry_run), 0, 0, NODE, NULL, NULL, "node adopt, node rebind: print the terms and the stake, and sign nothing", NULL},
    {"yes", 'y', CLI_FLAG, NULL, AT(yes), 0, 0, ASKS | NODE, NULL, NULL, "sign without asking", NULL},
    {"reference", 0, CLI_TEXT, "TEXT", AT(reference), 0, 0, TRANSFER, NULL, NULL,
     "such as an invoice number: this home pays each reference only once; its SHA-256 is published", NULL},
    {"name", 0, CLI_TEXT, "NAME", AT(name), 0, 0, OWN_KEY, NULL, NULL, "the validator's name, up to 64 bytes; - removes it", NULL},
    {"website", 0, CLI_TEXT, "URL", AT(website), 0, 0, OWN_KEY, NULL, NULL, "its website, up to 128 bytes", NULL},
    {"description", 0, CLI_TEXT, "TEXT", AT(description), 0, 0, OWN_KEY, NULL, NULL, "its description, up to 255 bytes", NULL},
    {"long", 'l', CLI_FLAG, NULL, AT(long_form), 0, 0, BALANCE, NULL, NULL, "show all of the account, as on a terminal", NULL},
    {"csv", 0, CLI_FLAG, NULL, AT(csv), 0, 0, INVOICE | HOLDINGS, NULL, NULL, "print the lines as CSV", NULL},
    {"file", 0, CLI_TEXT, "FILE", AT(input), 0, 0, ESTIMATE, NULL, "FILE", "the same as the argument FILE", NULL},
    {"egress", 0, CLI_NUMBER, "GIB", AT(egress_gib), 1, 1 << 30, ESTIMATE, NULL, NULL, "add the cost of what your programs send in a month", NULL},
    {"shares", 0, CLI_NUMBER, "N", AT(shares), 2, 255, KEYS, NULL, NULL, "number of shares to split the key into (3)", NULL},
    {"needed", 0, CLI_NUMBER, "N", AT(needed), 2, 255, KEYS, NULL, NULL,
     "number of shares that recover it (2); fewer reveal nothing", NULL},
    {"author", 0, CLI_TEXT, "KEY", AT(author), 0, 0, DRAFT | CLAIM, NULL, NULL,
     "public key that will sign the transaction (claim: the node's operator)", NULL},
    {"with", 0, CLI_LIST, "FILE", AT(with), 0, 0, SIGN, NULL, "FILE",
     "secret key of another signer that the events need; repeatable", NULL},
    {"unsafe", 0, CLI_FLAG, NULL, AT(unsafe), 0, 0, DRAFT | APPROVE | SIGN | SEND, "DSDN_UNSAFE", NULL,
     "accept a parameter value that can break a public network", NULL},
    {"direct", 0, CLI_FLAG, NULL, AT(direct), 0, 0, SEND, NULL, NULL,
     "post it to Celestia through --da, so that the sequencer cannot leave it out", NULL},
    {"output", 'o', CLI_TEXT, "FILE", AT(output), 0, 0, NODE, NULL, "FILE", "node rebind: write a draft for the node to approve", NULL},
    {"nonce", 0, CLI_NUMBER, "N", AT(nonce), 1, UINT64_MAX, DRAFT | SIGN, NULL, NULL,
     "the transaction's nonce; an author can use each only once (1)", NULL},
    {"valid-until", 0, CLI_NUMBER, "MS", AT(valid_until), 0, UINT64_MAX, DRAFT | SIGN, NULL, NULL,
     "expiry of the transaction, in milliseconds since 1970 (0: never)", NULL},
    {"protocol", 0, CLI_READ, "X.Y.Z", 0, 0, 0, DRAFT | APPROVE | SIGN, NULL, NULL,
     "encode events for this protocol version (default: that of the genesis)", read_protocol},
    {"output", 'o', CLI_TEXT, "FILE", AT(output), 0, 0, KEY | KEYS | DRAFT | APPROVE | SIGN | GET | CLAIM | RECEIPT | RESULTS | MULTIPLY, NULL, "FILE",
     "output file (get: the file's own name; keys share: FILE-1, FILE-2, ...; others: standard output)", NULL},
    {"data", 'd', CLI_TEXT, "DIR", AT(data), 0, 0, PEERS | WATCH, NULL, "DIR",
     "a daemon's data directory (default: the usual ones, unless --home is set; then the home)", NULL},
    {"data", 'd', CLI_TEXT, "DIR", AT(data), 0, 0, NETWORK, NULL, "DIR",
     "use the network of the daemon in this directory (default: the usual ones, if the home has no network)", NULL},
    {"data", 'd', CLI_TEXT, "DIR", AT(data), 0, 0, S3, "DSDN_S3_DATA", "DIR", "the data directory of dsdn-s3 (s3 in --home)", NULL},
    {"bucket", 0, CLI_LIST, "NAME", AT(s3.buckets), 0, 0, S3, NULL, NULL, "limit the access key to this bucket; repeatable (default: all)", NULL},
    {"prefix", 0, CLI_TEXT, "PREFIX", AT(s3.prefix), 0, 0, S3, NULL, NULL, "limit the access key to objects whose names begin with this", NULL},
    {"read-only", 0, CLI_FLAG, NULL, AT(s3.read_only), 0, 0, S3, NULL, NULL, "the access key cannot write or delete", NULL},
    {"no-fund", 0, CLI_FLAG, NULL, AT(s3.no_fund), 0, 0, S3, NULL, NULL, "transfer no tokens to the space of a new data directory", NULL},
    {"endpoint", 0, CLI_TEXT, "URL", AT(s3.endpoint), 0, 0, S3, "DSDN_S3_ENDPOINT", NULL,
     "the URL at which clients reach the gateway (http://127.0.0.1:45875)", NULL},
    {"access-key", 0, CLI_TEXT, "NAME", AT(s3.access_key), 0, 0, S3, NULL, NULL,
     "the access key that signs the URL (default: the first one that allows it)", NULL},
    {"expires", 0, CLI_SMALL, "SECONDS", AT(s3.expires_s), 1, 604800, S3, NULL, NULL, "how long the URL is valid (3600)", NULL},
    {"put", 0, CLI_FLAG, NULL, AT(s3.put), 0, 0, S3, NULL, NULL, "the URL is for an upload instead of a download", NULL},
    {"role", 0, CLI_TEXT, "ROLE", AT(role), 0, 0, PEERS, NULL, "storage-compute validator coordinator bootstrap none",
     "list only peers of this role: storage-compute, validator, coordinator, bootstrap or none", NULL},
    {"class", 0, CLI_TEXT, "CLASS", AT(node_class), 0, 0, PEERS, NULL, "reguler datacenter",
     "list only nodes of this class: reguler or datacenter", NULL},
    {"from", 0, CLI_NUMBER, "NUMBER", AT(offset), 1, INT64_MAX, WATCH, NULL, NULL,
     "start at this message of a daemon's feed (default: the next new one)", NULL},
    {"count", 0, CLI_NUMBER, "N", AT(count), 1, INT64_MAX, WATCH, NULL, NULL, "exit after this many messages", NULL},
    {"json", 0, CLI_FLAG, NULL, AT(json), 0, 0, CLI_ALL, NULL, NULL, "print one JSON object with summary, details and audit", NULL},
    {"level", 0, CLI_SMALL, "N", AT(level), 0, 3, CLI_ALL, NULL, "0 1 2 3",
     "detail: 0 the outcome, 1 time and technical cause, 2 hashes and log position, 3 audit trail (--json: 2)", NULL},
    {"language", 0, CLI_READ, "en|id", 0, 0, 0, CLI_ALL, "DSDN_LANGUAGE", "en id",
     "English or Indonesian (default: from the locale)", read_language},
    CLI_ENV_FILE(CLI_ALL),
    {.name = NULL}};
#undef AT

static const struct cli_command commands[] = {
    {"init", INIT, 0, 1, "init --join TICKET|NAME|HOST\ninit URL [--genesis-hash HASH] [--da URL]\ninit --genesis FILE|URL --da URL --coordinator URL\n"
     "init --template NAME [FOLDER]",
     "Joins a network, creates a key and prints its public key.  With --join, peers supply the log and take transactions.\n"
     "Otherwise it joins the network of the coordinator at URL.  Compare the genesis hash that it shows with the one that the\n"
     "network's operators publish.  Without --join and --da, Celestia is read from the public endpoint that the coordinator names,\n"
     "or else from a light node on this machine.\n"
     "With --template it only creates a project for `dsdn deploy`, in FOLDER or in a folder with the template's name.",
     command_init},
    {"upload", UPLOAD, 1, CLI_ARGUMENTS_MAX,
     "upload FILE... [--copies N | --erasure K+M] [--public]\nupload FOLDER [--name BUCKET] [--public]\nupload - --name NAME\n"
     "upload FILE|FOLDER|-... dsdn://BUCKET[/KEY]",
     "Encrypts a file and stores it on nodes of different operators and zones.  Keep the original until this exits with status 0,\n"
     "which means that the log records every copy, and longer if it warns.  To resume an interrupted upload, run the command again.\n"
     "A folder goes into a bucket of the same name.  With an address, everything goes there in one commit.  - is standard input.",
     command_upload},
    {"sync", SYNC, 2, 2, "sync FOLDER dsdn://BUCKET[/PREFIX] [--delete] [--dry-run]\nsync dsdn://BUCKET[/PREFIX] FOLDER [--delete] [--dry-run]",
     "Copies the files that are new or differ in size or time, with their times and modes.  A missing bucket is created.  After an\n"
     "upload, status 0 means that the log records every copy.  Run it again to resume.  Both versions of a conflict are kept, and a\n"
     "warning says where.",
     command_sync},
    {"put", PUT, 1, 1, "put FILE [--copies N | --erasure K+M] [--public]",
     "Like `upload`, but prints the SHA-256 of each stored chunk.", command_put},
    {"estimate", ESTIMATE, 0, CLI_ARGUMENTS_MAX, "estimate FILE [--copies N | --erasure K+M] [--public]\nestimate FOLDER [--copies N] [--public]\n"
     "estimate PROGRAM [--input FILE] [-- ARGUMENT...]",
     "Shows the size and cost of an upload, and whether the nodes have enough free space, without uploading.  For a program it\n"
     "also shows the maximum cost of `dsdn run`; a WebAssembly module is run locally to measure its steps, memory and I/O.",
     command_estimate},
    {"get", GET, 1, 1, "get OBJECT [-o FILE]\nget dsdn://BUCKET[/KEY] [-o FILE|FOLDER]",
     "Downloads a file and verifies every byte.  OBJECT is the ID that `upload` printed, or a file name, which selects the newest\n"
     "complete version, whichever machine uploaded it.  Seven digits of an ID are enough.  An address gives a file or a folder of a bucket.",
     command_get},
    {"ls", LIST, 0, 1, "ls [--long] [--all]\nls dsdn://BUCKET[/PREFIX] [--long] [--recursive]",
     "Lists your files as `list` does, and then your buckets.  With an address it lists the size and name of each file there, and\n"
     "with --long its mode, size, time and name.",
     command_ls},
    {"list", LIST, 0, 1, "list [--long] [--all]",
     "Lists every version of your files, oldest first: object ID, size and name.  --long adds the date and state before the name.\n"
     "The state is current, old, unfinished, expired, other (not a file) or unknown.",
     command_list},
    {"run", RUN, 0, CLI_ARGUMENTS_MAX,
     "run PROGRAM [--input FILE] [--store FILE] [--steps N] [--fee TOKENS] [-o FILE]\n"
     "run PROGRAM [--input FILE] [--dir DIR] [--data DIR] [--env NAME=VALUE] [-- ARGUMENT...]\nrun PROGRAM --local\n"
     "run PROGRAM --auction | --contract ID\nrun --model ID [--auction] [--input FILE] [-- ARGUMENT...]",
     "Runs a program on the network, waits, and writes its output.  PROGRAM is a WebAssembly module, a static Linux binary, or a\n"
     "tar archive with a program /main.  A WASI program (wasm32-wasip1) gets --input as its standard input, and nothing of this\n"
     "machine that you do not name.  The program, input, store, folders, arguments and variables are public: they are uploaded\n"
     "unencrypted, so that others can check the result.  The workload ID is printed to standard error.",
     command_run},
    {"multiply", MULTIPLY, 2, CLI_ARGUMENTS_MAX,
     "multiply A B [-o FILE] [--auction | --contract ID] [--fee TOKENS] [--refute]\nmultiply A B... --no-wait\nmultiply A B --local",
     "Has a node multiply two matrices, and checks the product.  A and B are NumPy .npy files, or text with a row on each line.  They\n"
     "have up to 4096 rows and columns of whole numbers from -128 to 127, and become public.  The product is text, or what the name\n"
     "of FILE says: .npy or .csv.  With --no-wait it submits A times each B, and prints the workload IDs.",
     command_multiply},
    {"market", MARKET, 0, 2,
     "market\nmarket book|auctions|contracts|workers|models [--owner KEY]\n"
     "market order SLOTS --hours N --price AMOUNT [--tier TIER] [--linux] [--node ID | --expires SECONDS]\n"
     "market offer SLOTS --price AMOUNT --key FILE [--hours N] [--tier TIER] [--linux]\nmarket cancel ID\nmarket challenge WORKLOAD\n"
     "market publish FILE --name NAME [--royalty AMOUNT]",
     "Shows the figures of the compute market, or one of its lists.  `order` rents slots by the hour, and `offer` sells those of the\n"
     "node whose key is --key.  `cancel` withdraws either, or ends a contract with its current hour.  `challenge` has validators vote on\n"
     "the result of an auctioned Linux program.  `publish` lists a program that you uploaded with --public as a model.  These five show\n"
     "the consequences and ask; without a terminal they need --yes.",
     command_market},
    {"deploy", DEPLOY, 0, 1, "deploy [FOLDER] [--public] [--name NAME]\ndeploy --rollback NAME [--at WHEN]",
     "Builds a project and deploys it: a static site, a web app, or a program, which then runs once.  The type is detected, or read from\n"
     "dsdn.yaml.  Only changed files are sent, and one commit replaces the old deployment.  It is private unless --public, dsdn.yaml or\n"
     "your answer says otherwise.  Nodes see what they compute, so a private program runs on this machine.",
     command_deploy},
    {"open", OPEN, 1, 1, "open DEPLOYMENT [--port N]",
     "Serves a deployed site and its handler on this machine, at a secret address that it prints, until it is interrupted.", command_open},
    {"exec", EXEC, 1, CLI_ARGUMENTS_MAX, "exec DEPLOYMENT [--input FILE] [-- ARGUMENT...]",
     "Runs a deployed program again with these arguments, and exits with its exit code.  A public batch or ai program runs on nodes,\n"
     "which makes the arguments and the input public.  Any other runs on this machine.",
     command_exec},
    {"link", LINK, 1, 1, "link PROGRAM -o FILE [--reserve MIB] [--check]",
     "Links a WASI preview 1 program into the module that nodes run.  `run` does this itself; use `link` to check a program, or\n"
     "to keep the exact module.  It needs no network.",
     command_link},
    {"result", RESULT, 1, 1, "result WORKLOAD [-o FILE] [--store-after FILE] [--data DIR] [--refute]",
     "Waits for a workload, downloads its output and verifies it against the log.  WORKLOAD is its ID, or a unique prefix of one\n"
     "of yours.  A matrix product is also checked against its factors; if it is wrong, nothing is written and the status is 3.",
     command_result},
    {"cancel", CANCEL, 1, 1, "cancel WORKLOAD",
     "Cancels a workload that is still waiting for a node, and refunds its fee.", command_cancel},
    {"logs", LOGS, 1, 1, "logs WORKLOAD|DEPLOYMENT [--follow]",
     "Prints the log output of a workload or of a deployment's run.  For a web app it asks the gateway for the handler's latest lines.", command_logs},
    {"status", STATUS, 0, 1, "status OBJECT\nstatus [WORKLOAD|DEPLOYMENT]",
     "Shows the copies, zones, operators and nodes of a file, counting only nodes that respond now, or the state of a workload.\n"
     "Without an argument it lists your deployments and workloads.",
     command_status},
    {"verify", VERIFY, 1, 1, "verify OBJECT",
     "Challenges each node to prove that it still stores the file.", command_verify},
    {"why", WHY, 1, 2, "why OBJECT [NODE]\nwhy WORKLOAD|RECEIPT|NODE|OWNER",
     "Explains why each node stores, fetches or drops its copy of a file, and which node gets a missing copy.  With NODE, a prefix\n"
     "of its ID, it also prints the command that shows the underlying events with proofs.\n"
     "For a workload or a receipt it shows the work, the signatures and the payment; for a node, its earnings; for an owner, the rent.",
     command_why},
    {"delete", DELETE, 1, 1, "delete OBJECT [--all]\ndelete dsdn://BUCKET/KEY [--recursive]",
     "Deletes a file from all nodes.  A name that has several versions needs --all.  With an address it removes a file from a bucket,\n"
     "or with --recursive a folder; the bytes stay in the bucket's history.",
     command_delete},
    {"mv", MOVE, 2, 2, "mv dsdn://BUCKET/FROM dsdn://BUCKET/TO [--force]",
     "Renames a file or a folder within a bucket, without transferring its bytes.", command_move},
    {"share", SHARE, 1, 2, "share dsdn://BUCKET [KEY]\nshare OBJECT",
     "Prints a link for `ls`, `get` and `sync`.  With KEY, it first lets the owner of that public key read the whole bucket.  A public\n"
     "bucket or file needs no KEY.",
     command_share},
    {"bucket", BUCKET, 1, 4,
     "bucket create NAME [--copies N] [--cipher NAME | --public] [--keep TIME]\n"
     "bucket list [--deleted]\nbucket status [NAME]\nbucket flush [NAME] [--endpoint URL]\nbucket set NAME [--copies N] [--cipher NAME] [--keep TIME]\n"
     "bucket share|unshare NAME KEY\nbucket take-over|release|delete NAME [--force]\nbucket fund TOKENS\nbucket withdraw TOKENS|all\n"
     "bucket undelete NAME [--at WHEN]\nbucket verify NAME[/PREFIX] [--read-data | FOLDER] [--at WHEN]\n"
     "bucket history|compact|purge NAME\nbucket snapshot create|delete NAME SNAPSHOT\nbucket snapshot list NAME",
     "Manages buckets, which hold folders and S3 objects.  `flush` returns when all writes of this home and of the S3 gateways are in\n"
     "the log.  `share` lets the owner of a public key read a bucket, at the address that it prints.  `take-over` makes this machine\n"
     "the only writer of a bucket, and `release` lets any machine with the key write.\n"
     "`history` lists the commits that `--at` can read, `snapshot` keeps one, and `verify` checks them all.  `compact` frees packs where\n"
     "that saves money.  `purge` drops the history, and removes deleted data from the nodes unless a snapshot needs its pack.\n"
     "With --read-data or a FOLDER to compare with, `verify` reads every file from the nodes.  `undelete` restores a deleted bucket.\n"
     "Buckets belong to a space, which has its own balance and rent.  Commands move the tokens that it needs; `fund` gives it more,\n"
     "for a gateway, and `withdraw` takes them back.",
     command_bucket},
    {"car", CAR, 2, 3, "car import FILE|- dsdn://BUCKET[/PREFIX] [--force]\ncar export dsdn://BUCKET[/PREFIX] [-o FILE] [--force]",
     "Stores the blocks of a CAR file (IPFS) in a bucket, each under its CID, and prints the roots.  `export` writes the same CARv1\n"
     "again, byte for byte.  Both check every block.  A missing bucket is created as a private one.",
     command_car},
    {"balance", BALANCE, 0, 0, "balance [--owner ADDRESS] [--long]",
     "Shows the account in tokens and USD.  Without a terminal or --long, it prints only how many tokens can be spent.  The balances\n"
     "of your spaces follow on standard error.", command_balance},
    {"address", ADDRESS, 0, 1, "address [KEY|ADDRESS]",
     "Prints your address: the public key with a checksum.  With an argument it checks that, and prints both forms.", command_address},
    {"pay", TRANSFER, 2, 2, "pay ADDRESS AMOUNT [--reference TEXT] [--yes | --dry-run]",
     "Sends tokens, which cannot be undone.  AMOUNT is tokens (2.5), USD (5usd) or `all`.  Like all commands that move tokens, it shows\n"
     "the consequences and asks; without a terminal it needs --yes.  After a timeout, run it again: it does not pay twice.", command_pay},
    {"transfer", TRANSFER, 2, 2, "transfer ADDRESS AMOUNT", "Like `pay`, but needs no --yes without a terminal.", command_transfer},
    {"validators", REWARDS, 0, 1, "validators [VALIDATOR]",
     "Lists the validators, or shows one.  VALIDATOR is an address, a name, or the first six or more digits of a key.", command_validators},
    {"delegate", SIGNS, 2, 2, "delegate VALIDATOR AMOUNT", "Delegates tokens to a validator.  They share its rewards and slashes.", command_delegate},
    {"undelegate", SIGNS, 2, 2, "undelegate VALIDATOR AMOUNT|all", "Takes delegated tokens back, after the unbonding period.", command_undelegate},
    {"delegations", HOLDINGS, 0, 2, "delegations [--owner ADDRESS]\ndelegations history [YYYY-MM] [--csv]",
     "Lists your delegations with their rewards.  `history` lists a month's rewards and losses by validator epoch.", command_delegations},
    {"unbonding", NONCE, 0, 0, "unbonding [--owner ADDRESS]", "Lists the tokens that are on their way back, with their dates.", command_unbonding},
    {"vote", SIGNS, 2, 2, "vote PROPOSAL yes|no|abstain", "Casts a delegator's advisory vote on a proposal.", command_vote},
    {"validator", OWN_KEY, 1, 2,
     "validator stake AMOUNT\nvalidator unstake AMOUNT|all\nvalidator commission PERCENT\nvalidator describe [--name NAME] [--website URL] [--description TEXT]",
     "Changes the own stake, the commission or the public description of the validator whose key is --key.", command_validator},
    {"unjail", SIGNS, 0, 0, "unjail", "Releases the validator whose key is --key from jail, for a fee until its time is over.", command_unjail},
    {"tx", REWARDS, 1, 1, "tx ID", "Shows a transaction, its status and its fee.  Eight digits of the ID are enough.", command_tx},
    {"bump", SIGNS, 1, 1, "bump ID [--gas-price UNITS]",
     "Replaces a pending transaction of this wallet with one that offers a tenth more for gas.  At most one is applied.", command_bump},
    {"invoice", INVOICE, 0, 1, "invoice [YYYY-MM] [--owner ADDRESS] [--csv]",
     "Lists what a month's storage, workloads and fees cost, at the token prices of that time.  It depends only on the log.", command_invoice},
    {"faucet", FAUCET, 0, 2, "faucet [ADDRESS] [TOKENS]",
     "Asks a test network's faucet for tokens: by default for your own account, and as many as it gives.", command_faucet},
    {"manifest", MANIFEST, 2, 66, "manifest NAME HASH... [HOST]", "Declares an application's files, sites and host name, unless one is blocked.", command_manifest},
    {"blocked", BLOCKED, 1, 64, "blocked HASH|HOST...", "Says whether gateways hide these targets.  This is not compliance-grade evidence.", command_blocked},
    {"node", NODE, 1, 1 + ADOPT_CODES_MAX,
     "node adopt CODE... [--addr HOST:PORT] [--zone NAME] [--capacity-gb GB] [--yes | --dry-run]\n"
     "node register --zone NAME --addr HOST:PORT [--capacity-gb GB] [--datacenter] [--node-key FILE]\n"
     "node update [NODE] [--addr HOST:PORT] [--zone NAME] [--capacity-gb GB]\n"
     "node rebind --node-key FILE [--yes | --dry-run]\nnode rebind NODE -o DRAFT\n"
     "node retire [NODE] [--force | --no-wait]\n"
     "node stats [NODE] [--month YYYY-MM] [--server-cost USD] [--bandwidth-cost USD]",
     "Registers a storage node with you as its operator, changes its registration, or retires it.  `retire` moves the node's\n"
     "replicas to other nodes, deregisters it, and prints when it may be switched off.  Run it again to resume; `update --zone`\n"
     "cancels it.  NODE is the node's ID or a prefix of it; --node-key also selects a node.\n"
     "`rebind` makes your key the operator of a registered node, and stakes for it; the node keeps its data.\n"
     "`adopt` takes the code that `dsdn-node --join` prints, connects to that node, stakes for it and registers it.\n"
     "`stats` shows what your nodes were paid in a month, in USD and tokens, and your profit after the costs that you give.",
     command_node},
    {"stake", STAKE, 0, 2, "stake\nstake NODE TOKENS [--withdraw] [--yes | --dry-run]",
     "Stakes tokens on a node, or withdraws them.  The stake is slashed if the node misbehaves or loses the last copy of a chunk.\n"
     "For a node that you operate, the first 8 digits of its ID are enough.  Without arguments it shows your balance and stakes.",
     command_stake},
    {"rent", RENT, 0, 2, "rent\nrent pay TOKENS [--owner KEY]\nrent renew [LIMIT] [--days N] [--owner KEY]\nrent withdraw TOKENS|all\nrent dismiss",
     "Shows how long the rent for your files lasts.  After that and a grace period all files are deleted, even if the account has tokens.\n"
     "`renew` pays any arrears and tops it up to --days once a quarter of them is used, paying at most LIMIT tokens; run it daily from a timer.\n"
     "It also renews the rent of your buckets, and deletes the files of workloads whose results are final.\n"
     "`withdraw` returns unused rent to the account.  `dismiss` turns off the notice that files were deleted.",
     command_rent},
    {"rewards", REWARDS, 0, 1, "rewards [NODE]",
     "Shows what your nodes have earned, what is pending, and why a reward is not paid.  If you operate no node, it shows all\n"
     "nodes.  With NODE, a prefix of its ID, it lists each reward with its receipt.",
     command_rewards},
    {"certify", CERTIFY, 1, 3, "certify NODE\ncertify verify FILE KEY",
     "Checks any storage node from outside: stake, readiness, compute, address, TLS and stored data.  Prints a report that is\n"
     "signed with your key.  `verify` checks offline that the public key KEY signed a report, and that the node passed.",
     command_certify},
    {"receipt", RECEIPT, 1, 2, "receipt WORKLOAD [-o FILE]\nreceipt verify FILE",
     "Gets a workload's receipt with one coordinator's signature, without waiting for the committee.  `verify` checks such a receipt\n"
     "against the log, and says whether it has been upgraded to a threshold signature, challenged or paid.",
     command_receipt},
    {"committee", REWARDS, 0, 0, "committee", "Shows the sequencer's epoch, and the stake and status of each committee member.", command_committee},
    {"accuse", ACCUSE, 1, 16, "accuse JOURNAL...",
     "Submits evidence of committee misbehavior from one or more members.journal files.  The offenders' stake is slashed.",
     command_accuse},
    {"claim", CLAIM, 0, 1, "claim\nclaim RECEIPT [--key FILE]\nclaim RECEIPT -o DRAFT\nclaim BUNDLE",
     "Claims the reward of a receipt; nodes normally do this themselves.  Without arguments it lists claimable receipts.  For an\n"
     "offline key, write a DRAFT with -o, sign it with `dsdn sign`, and submit the resulting BUNDLE.",
     command_claim},
    {"send", SEND, 1, 1, "send EVENTS",
     "Signs events with your key, submits them and waits for the outcome.  EVENTS is a JSON file with one event or an array of\n"
     "events (docs/reference/events.md).",
     command_send},
    {"keys", KEYS, 0, 256,
     "keys\nkeys make\nkeys import FILE\nkeys link SOCKET [KEY]\nkeys share -o FILE [--shares N] [--needed N]\nkeys recover FILE...",
     "Manages the key that decrypts your files; without it they are lost.  Without arguments it prints the public key.  `make`\n"
     "creates a key and `import` copies one.  `share` splits the key into shares, one file each, and `recover` rebuilds it from\n"
     "enough of them.  `link` writes a key file that refers to a key in an SSH agent or its HSM; such a key only signs.\n"
     "An existing key is never overwritten.",
     command_keys},
    {"s3", S3, 1, 3,
     "s3 key add NAME [--bucket NAME]... [--prefix PREFIX] [--read-only]\ns3 key list\ns3 key remove NAME\n"
     "s3 presign BUCKET/KEY [--put] [--expires SECONDS] [--access-key NAME]\ns3 init [--data DIR]",
     "Manages the S3 gateway, dsdn-s3.  `key add` creates an access key and prints the settings for aws, rclone and restic; a running\n"
     "gateway uses changes at once.  `presign` prints a URL that needs no credentials.  `init`, which `key add` runs if needed, writes\n"
     "the gateway's data directory and funds its space.  That directory can move to another machine; your own key is not in it.",
     command_s3},
    {"network", NETWORK, 1, 2, "network status [NODE]",
     "Shows the health, fill, version and last contact of each node.  It also shows coordinators and validators, the repairs that\n"
     "remain, free capacity, and how long the Celestia account lasts.  The exit status is 6 unless all is known to be well.",
     command_network},
    {"peers", PEERS, 1, 2,
     "peers list [--role ROLE] [--class CLASS]\npeers stats|roles|invite|check|dump|reset\npeers add [KEY@]HOST[:PORT]\n"
     "peers add-seed NAME[:PORT]\npeers why [KEY|IP]\npeers find KEY\npeers services [NAME]\npeers holders HASH",
     "Shows and changes the peers of a daemon, or of the home.  `invite` prints a ticket for --join.  `check` connects to each seed\n"
     "and static peer, and says how the daemon is reached.  `why` shows why links and attempts ended.  `dump` prints the address book as\n"
     "JSON, and `reset` empties it.  Where no daemon runs, the files peers.dat and peers.toml are used.  `find` looks up the addresses\n"
     "and relays of a key in the DHT, and `services` who offers a service.  `holders` lists the nodes that store a public file.",
     command_peers},
    {"watch", WATCH, 0, 0, "watch [--data DIR] [--from NUMBER] [--count N] [--json]",
     "Prints a daemon's feed: batches that are soft, withdrawn, applied, rolled back and settled, its number of peers, and\n"
     "partitions.  Without a daemon it follows the log itself.",
     command_watch},
    {"dev", DEV, 1, CLI_ARGUMENTS_MAX, "dev start|status|stop|clean\ndev deploy [FOLDER]\ndev logs [NAME]\ndev shell [-- COMMAND...]",
     "Runs a whole network on this machine, with a playground and a user who has test tokens.  Its data is in ~/.dsdn-dev (DSDN_DEV)\n"
     "until `clean`.  Other commands use it if no other network has been joined.  `dev deploy`, which takes the options of `deploy`,\n"
     "and `dev shell` always do.  `dev logs` prints the log of one of its processes, deployments or workloads.",
     command_dev},
    {"key", KEY, 1, 1, "key FILE",
     "Prints the public key of a secret key file, and creates the file if it does not exist.", command_key},
    {"nonce", NONCE, 0, 0, "nonce [--owner KEY]",
     "Prints a key's next unused nonce, for --nonce of `draft`, `sign` and `dsdn-node init`.", command_nonce},
    {"draft", DRAFT, 1, 1,
     "draft EVENTS --genesis FILE --author KEY [--nonce N] [--valid-until MS] [-o DRAFT]",
     "Writes an unsigned transaction, so that several parties can add their signatures.", command_draft},
    {"approve", APPROVE, 1, 1, "approve DRAFT --key FILE [-o DRAFT]",
     "Adds a signature to the events that need it.", command_approve},
    {"sign", SIGN, 1, 1,
     "sign DRAFT --key FILE [-o BUNDLE]\nsign EVENTS --key FILE --genesis FILE [--nonce N] [--with FILE]... "
     "[-o BUNDLE]",
     "Signs a transaction (a bundle), or reports whose signature is missing.  POST the result to the coordinator's /bundles.",
     command_sign},
    {.name = NULL}};

bool options_home(const struct options *o, const char *name, char *out, size_t cap)
{
    const char *user = getenv("HOME"), *slash = *name ? "/" : "";
    int len = o->home ? snprintf(out, cap, "%s%s%s", o->home, slash, name)
                      : snprintf(out, cap, "%s/.dsdn%s%s", user ? user : ".", slash, name);
    return len >= 0 && (size_t)len < cap;
}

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

static const struct cli_scope scopes[] = {
    {UPLOADS | ESTIMATE, "--reader", NULL, "--public"},
    {DEPLOY, "--public --name --force", NULL, "--rollback"},
    {UPLOADS | ESTIMATE, "--copies", NULL, "--erasure"},
    {SUBMITS, "--fee --nodes --no-wait --copies --days --auction --contract --refute --gas-price", NULL, "--local"},
    {SUBMITS, "--output --store-after --refute", NULL, "--no-wait"},
    {MARKET, "--hours --price --tier --linux --expires", "order offer", NULL},
    {MARKET, "--node", "order", NULL},
    {MARKET, "--name --royalty", "publish", NULL},
    {MARKET, "--all", "contracts", "--owner"},
    {MARKET, "--yes --dry-run --gas-price --wait", "order offer cancel challenge publish", NULL},
    {INIT, "--join --genesis --genesis-hash --da --coordinator --fallback --token-file --trusted-header --trusted-state --force", NULL, "--template"},
    {PEERS, "--role --class", "list", NULL},
    {BUCKET, "--copies --cipher --keep --public", "create set", NULL},
    {BUCKET, "--force", "create set flush delete release", NULL},
    {BUCKET, "--endpoint", "flush status take-over release", NULL},
    {BUCKET, "--deleted", "list", NULL},
    {BUCKET, "--at", "undelete verify", NULL},
    {BUCKET, "--read-data --exclude --exclude-from --no-ignore", "verify", NULL},
    {BUCKET, "--days --gas-price", NULL, "list status history verify"},
    {BUCKET, "--days", NULL, "fund"},
    {S3, "--bucket --prefix --read-only", "key+add", NULL},
    {S3, "--access-key --expires --put", "presign", NULL},
    {S3, "--endpoint", NULL, "init key+list key+remove"},
    {S3, "--no-fund --space", NULL, "presign key+list key+remove"},
    {GET | DELETE | SHARE, "--space", "dsdn://", NULL},
    {RENT, "--gas-price", "pay renew withdraw", NULL},
    {CAR, "--output", "export", NULL},
    {CAR, "--gas-price --public --days", "import", NULL},
    {OWN_KEY, "--name --website --description", "describe", NULL},
    {HOLDINGS, "--csv", "history", NULL},
    {INVOICE | HOLDINGS, "--csv", NULL, "--json"},
    {RECEIPT, "--output", NULL, "verify"},
    {STAKE, "--withdraw --yes --dry-run --gas-price --wait", "NODE", NULL},
    {CLAIM, "--output --author", "RECEIPT", NULL},
    {KEYS, "--shares --needed --output", "share", NULL},
    {.options = NULL}};

static const struct cli_alias aliases[] = {
    {"rm", "delete"}, {"download", "get"}, {"--patience", "--timeout"}, {"--open", "--public"}, {"--here", "--local"}, {NULL, NULL}};

static bool is_answering;

/* A cloned project must not choose the key or the network that it is deployed with.  The released commands obey it, except that it
 * cannot have a secret key sent to a server as a token. */
static bool trusts_found(const struct cli_command *command, const char *variable, const char *value)
{
    struct dsdn_sign_key key;
    if (command->bit & (DEPLOY | OPEN | EXEC)) return strcmp(variable, "DSDN_LANGUAGE") == 0;
    if (strcmp(variable, "DSDN_TOKEN_FILE") != 0 || dsdn_io_special(value) || dsdn_key_file_load(value, &key, NULL)) return true;
    dsdn_sign_wipe(&key);
    return false;
}

/* Not every command that writes a file reads the key. */
static void guard_keys(const struct options *o)
{
    char path[PATH_MAX];
    if (options_home(o, "key", path, sizeof path)) dsdn_key_guard_add_file(path);
    if (o->key) dsdn_key_guard_add_file(o->key);
}

static int prepare(void *self, const struct cli_command *command, struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct options *o = self;
    bool needs_network = command->bit & ONLINE & ~WATCH || (command->bit == ADDRESS && !arguments->cnt);
    is_answering = true;
    guard_keys(o);
    o->quiet |= o->level == 0;
    int rc = answer_begin(command->name, o->json, o->level, error);
    if (command->bit & (CHANGES_FILES | ASKS)) client_describe_bool(answer_details(), "dry_run", o->dry_run);
    if (!rc && o->encrypt && o->is_public) return dsdn_fail(error, DSDN_E_USAGE, "--encrypt and --public contradict each other; give only one");
    bool soft = o->wait && strcmp(o->wait, "applied") != 0;
    if (!rc && soft && strcmp(o->wait, "soft") != 0) return dsdn_fail(error, DSDN_E_USAGE, "--wait must be soft or applied");
    if (!rc && soft && !(command->bit & (SEND | ASKS)))
        return dsdn_fail(error, DSDN_E_USAGE, "`%s` needs the outcome of its transactions, and a soft batch has none; leave out --wait", command->name);
    return !rc && needs_network ? dev_choose_home(o, error) : rc;
}

/* For a command line that could not be read to its end. */
static bool mentions_json(int argc, char **argv)
{
    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++)
        if (strcmp(argv[i], "--json") == 0) return true;
    return false;
}

static void end_unsigned(const struct dsdn_error *failure)
{
    struct dsdn_error error = *failure;
    _Exit(answer_end(called(program_invocation_name), error.code, &error));
}

static const struct cli_summary overview[] = {
    {"Setting up", NULL},
    {"init, dev", "Join a network; run a development network on this machine"},
    {"keys", "Create, back up and recover your key"},
    {"Files", NULL},
    {"upload, put, get", "Store files or folders (put prints chunk hashes); download them"},
    {"sync", "Copy the changes between a folder and a bucket"},
    {"ls, list", "List files and buckets; list only single files"},
    {"mv, delete, share", "Rename files; delete them; let others read them"},
    {"status, verify, why", "Show where a file is; have nodes prove it; explain its placement"},
    {"estimate, rent", "Show what an upload or a run would cost; show and pay the rent"},
    {"bucket, s3, car", "Manage buckets; manage the S3 gateway; import and export CAR files"},
    {"Programs and sites", NULL},
    {"run, multiply", "Run a program on the network; have a node multiply matrices"},
    {"result, logs, cancel", "Get a workload's output; print its log; cancel it"},
    {"deploy, open, exec", "Deploy a project; serve its site locally; run its program again"},
    {"link", "Link a WASI program into the module that nodes run"},
    {"market", "Rent or sell compute slots, and publish models"},
    {"manifest, blocked", "Declare an application's files; check whether gateways hide them"},
    {"Wallet", NULL},
    {"balance, address, faucet", "Show your account; print its address; ask for test tokens"},
    {"pay, transfer", "Send tokens (transfer needs no confirmation in a script)"},
    {"tx, bump, invoice", "Show a transaction; raise its gas price; list a month's costs"},
    {"delegate, undelegate, vote", "Delegate to a validator; take the tokens back; vote on a proposal"},
    {"delegations, unbonding", "List your delegations; list the tokens on their way back"},
    {"validators, validator, unjail", "List the validators; manage your own; release it from jail"},
    {"Nodes and the network", NULL},
    {"node, stake, certify", "Register or retire a node; stake on it; check it from outside"},
    {"rewards, claim, receipt", "Show what nodes earned; claim a reward; get a workload's receipt"},
    {"network, peers, watch", "Show the network's health; manage peers; follow new batches"},
    {"committee, accuse", "Show the committee; submit evidence against a member"},
    {"Transactions by hand", NULL},
    {"send", "Sign and submit the events of a JSON file"},
    {"draft, approve, sign", "Write a transaction offline; add a signature; sign it as its author"},
    {"key, nonce", "Create a key file or print its public key; print the next nonce"},
    {NULL, NULL}};

int main(int argc, char **argv)
{
    const struct cli cli = {
        .program = called(argv[0]),
        .version = DSDN_VERSION,
        .catalogue = &dsdn_catalogue,
        .overview = overview,
        .about = "Stores files and runs programs on a DSDN network.",
        .after = "Exit status: 0 success, 1 usage, 2 unavailable or I/O error, 3 invalid or missing signature or\n"
                 "proof, 4 damaged data, 5 interrupted, 6 incomplete.",
        .commands = commands,
        .scopes = scopes,
        .finds_env_file = true,
        .aliases = aliases,
        .options = options,
        .settings = settings,
        .prepare = prepare,
        .trusts_found = trusts_found,
    };
    static struct options o = {.nonce = 1, .len = UINT64_MAX, .timeout_s = 600, .shares = 3, .needed = 2, .level = ANSWER_NO_LEVEL};
    struct dsdn_error error = DSDN_ERROR_INIT;
    dsdn_memory_tune();
    dsdn_sign_on_failure(end_unsigned);
    (void)language_choose(NULL);
    if (dev_take_prefix(argc, argv)) argc--, argv++;
    int rc = cli_run(&cli, argc, argv, &o, &error);
    if (rc && !is_answering) (void)answer_begin(NULL, mentions_json(argc, argv), o.level, NULL);
    return answer_end(cli.program, rc, &error);
}
