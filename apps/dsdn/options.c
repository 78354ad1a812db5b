/* options.c: the options that commands of several files share. */
#include "apps/dsdn/options.h"

#include "apps/dsdn/language.h"
#include "products/storage/remote/read_payer.h"
#include "products/compute/wasi/envelope.h"
#include "sinks/node/node.h"

#include <stdlib.h>
#include <string.h>

bool options_home(const struct options *o, const char *name, char *out, size_t cap)
{
    const char *user = getenv("HOME"), *slash = *name ? "/" : "";
    int len = o->home ? snprintf(out, cap, "%s%s%s", o->home, slash, name)
                      : snprintf(out, cap, "%s/.dsdn%s%s", user ? user : ".", slash, name);
    return len >= 0 && (size_t)len < cap;
}

static bool read_exclude(void *options, const char *text)
{
    struct options *o = options;
    if (o->excludes.cnt == EXCLUDES_MAX) return false;
    o->excludes.items[o->excludes.cnt++] = text;
    return true;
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

const struct cli_option common_options[] = {
    {"home", 0, CLI_TEXT, "DIR", AT(home), .variable = "DSDN_HOME", .words = "DIR",
     .doc = "directory for the key, the network settings and the local log (~/.dsdn)"},
    {"json", 0, CLI_FLAG, NULL, AT(json),
     .doc = "print one JSON object with summary, details and audit\n"
            "The object is printed after an error too, and nothing else goes to standard output. `watch` "
            "prints one object per message. The fields are listed in docs/reference/json.md."},
    {"level", 0, CLI_SMALL, "N", AT(level), 0, 3, .words = "0 1 2 3",
     .doc = "detail: 0 the outcome, 1 time and technical cause, 2 hashes and log position, 3 audit trail (--json: 2)\n"
            "Level 0 prints only the outcome, with errors in plain words. Level 1 adds the status, the time "
            "taken and the technical cause. Level 2 adds hashes, and the position in the log and on the DA "
            "layer. Level 3 adds the state root, the transactions, and the commands that check them. The "
            "added lines go to standard error."},
    {"language", 0, CLI_READ, "en|id", .variable = "DSDN_LANGUAGE", .words = "en id", .read = read_language,
     .doc = "English or Indonesian (default: from the locale)\n"
            "The technical cause of an error is in English."},
    CLI_ENV_FILE(0),
    {.name = NULL}};

const struct cli_option key_option[] = {
    {"key", 0, CLI_TEXT, "FILE", AT(key), .words = "FILE",
     .doc = "secret key file: 64 hex digits, readable only by its owner (default: the key in --home)\n"
            "The file may also be one that `keys link` wrote."},
    {.name = NULL}};

const struct cli_option endpoint_options[] = {
    {"trusted-state", 0, CLI_TEXT, "ROOT:FILE", AT(trusted_state),
     .doc = "a checkpoint to start from, and the root that it must have"},
    {"da", 0, CLI_TEXT, "URL", AT(da), .variable = "DSDN_DA", .doc = "the Celestia node to read from"},
    {"coordinator", 0, CLI_TEXT, "URLS", AT(coordinator), .variable = "DSDN_COORDINATOR_URL",
     .doc = "coordinators to submit to, separated by commas; tried in turn\n"
            "After them, the committee members that they report are tried."},
    {"fallback", 0, CLI_TEXT, "LAYERS", AT(fallback), .variable = "DSDN_FALLBACK",
     .doc = "DA layers to follow while Celestia is unavailable: quorum:HOST:PORT,... emergency:URL (default: from the coordinator)"},
    {"token-file", 0, CLI_TEXT, "FILE", AT(token_file), .variable = "DSDN_TOKEN_FILE", .words = "FILE",
     .doc = "the Celestia node's auth token (default: DA_AUTH_TOKEN)"},
    CLI_CA_FILE(0),
    {.name = NULL}};

static bool read_budget(void *options, const char *text)
{
    return read_budget_parse(text, &((struct options *)options)->read_budget);
}

const struct cli_option online_options[] = {
    {"public-da", 0, CLI_TEXT, "URL", AT(public_da), .variable = "DSDN_PUBLIC_DA",
     .doc = "a Celestia endpoint that is never sent a token; used when there is no --da"},
    {"trusted-header", 0, CLI_TEXT, "HEIGHT:HASH", AT(trusted_header), .variable = "DSDN_TRUSTED_HEADER",
     .doc = "a trusted Celestia header from the last seven days"},
    {"full", 0, CLI_FLAG, NULL, AT(full), .variable = "DSDN_FULL",
     .doc = "verify the log instead of trusting the validators\n"
            "Without this option, a program that has joined a peer network and has no --da fetches only the "
            "rows that it needs, and trusts the validators' signatures on their root. With it, the program "
            "keeps the whole state."},
    {"read-budget", 0, CLI_READ, "TOKENS", .variable = "DSDN_READ_BUDGET",
     .doc = "the most to pay for downloads in a month; beyond it they are slow (250)\n"
            "The month is a calendar month. Beyond the budget, or with 0, reads continue at the nodes' free "
            "rate.", .read = read_budget},
    {"timeout", 0, CLI_NUMBER, "SECONDS", AT(timeout_s), 1, 31536000,
     .doc = "fail after this long without progress (600)"},
    {"quiet", 'q', CLI_FLAG, NULL, AT(quiet), .doc = "print no progress, only errors and warnings"},
    {.name = NULL}};

const struct cli_option gas_price_option[] = {
    {"gas-price", 0, CLI_NUMBER, "UNITS", AT(gas_price), 1, 1000000000,
     .doc = "base units to offer per gas; a higher price is served first (default: the network's minimum)"},
    {.name = NULL}};

const struct cli_option wait_option[] = {
    {"wait", 0, CLI_TEXT, "soft|applied", AT(wait), .words = "soft applied",
     .doc = "soft: `send` and wallet commands return when the sequencer promises the transaction, without its outcome (applied)\n"
            "The promise is a place in a batch. The transaction is not yet applied, the log may still "
            "reject it, and the promise may be withdrawn. The home must have joined a peer network. "
            "Commands that need an outcome refuse `soft`."},
    {.name = NULL}};

const struct cli_option space_option[] = {
    {"space", 0, CLI_SMALL, "N", AT(space), 0, 65535, .variable = "DSDN_SPACE",
     .doc = "the space that has the buckets; each has its own key, balance and rent (0)\n"
            "Recovery from the key stops after 20 unused numbers in a row, so a new space must be within 20 "
            "of the last one."},
    {.name = NULL}};

const struct cli_option dry_run_option[] = {
    {"dry-run", 'n', CLI_FLAG, NULL, AT(dry_run), .doc = "print what would be done, and change nothing"},
    {.name = NULL}};

const struct cli_option yes_option[] = {
    {"yes", 'y', CLI_FLAG, NULL, AT(yes), .doc = "sign without asking"},
    {.name = NULL}};

const struct cli_option owner_option[] = {
    {"owner", 0, CLI_TEXT, "KEY", AT(owner),
     .doc = "use this owner's files, rent, account or nonce (default: your own)"},
    {.name = NULL}};

const struct cli_option days_option[] = {
    {"days", 0, CLI_NUMBER, "N", AT(days), 1, 3650,
     .doc = "prepay rent so that all your files last this long (30; rent renew: 60); a workload's files then count as yours\n"
            "If a later date was paid for, it is kept, or the command warns. A deposit for the grace period "
            "is paid in addition."},
    {.name = NULL}};

const struct cli_option output_option[] = {
    {"output", 'o', CLI_TEXT, "FILE", AT(output), .words = "FILE",
     .doc = "output file (default: standard output)\n"
            "The name - also means standard output."},
    {.name = NULL}};

const struct cli_option copies_option[] = {
    {"copies", 0, CLI_NUMBER, "N", AT(copies), 1, 16,
     .doc = "number of nodes that store the data (3)\n"
            "An upload does not lower the redundancy of a bucket that has data; `bucket set` does."},
    {.name = NULL}};

const struct cli_option erasure_option[] = {
    {"erasure", 0, CLI_TEXT, "K+M", AT(erasure),
     .doc = "store volumes as K data and M parity pieces, such as 8+8; needs K+M+2 operators"},
    {.name = NULL}};

const struct cli_option tier_option[] = {
    {"tier", 0, CLI_TEXT, "TIER", AT(tier), .words = "gold silver bronze none",
     .doc = "gold, silver or bronze: 4, 3 or 2 copies, with an availability, RPO and RTO that `invoice` reports on\n"
            "With an erasure code, the tiers need at least 3, 2 or 1 parity pieces. They aim at an "
            "availability of 99.9, 99.5 or 99 %. The recent writes that may be lost (RPO) are none, 10 "
            "minutes or an hour, and the time to repair (RTO) is 2, 3 or 5 days."},
    {.name = NULL}};

const struct cli_option exclude_options[] = {
    {"exclude", 0, CLI_READS, "PATTERN", .read = read_exclude,
     .doc = "leave out a folder's files that match, such as '*.tmp' or .git/; up to 256 times\n"
            "Such files are neither copied nor deleted. A pattern such as /build matches only at the top; "
            "see docs/reference/patterns.md."},
    {"exclude-from", 0, CLI_TEXT, "FILE", AT(exclude_from), .words = "FILE",
     .doc = "leave out what this file lists, in the form of .gitignore"},
    {.name = NULL}};

const struct cli_option at_option[] = {
    {"at", 0, CLI_TEXT, "WHEN", AT(at),
     .doc = "read a bucket as it was at a time, after the batch seq:N, at commit:N, or in a snapshot\n"
            "A time is written as in 2026-01-31T12:00Z. Without a zone, it is local time."},
    {.name = NULL}};

const struct cli_option cipher_option[] = {
    {"cipher", 0, CLI_TEXT, "NAME", AT(cipher), .words = "xchacha20-poly1305 aes-256-gcm",
     .doc = "xchacha20-poly1305 (the default) or aes-256-gcm\n"
            "The names `xchacha` and `aes` also work."},
    {.name = NULL}};

const struct cli_option unsafe_option[] = {
    {"unsafe", 0, CLI_FLAG, NULL, AT(unsafe), .variable = "DSDN_UNSAFE",
     .doc = "accept a parameter value that can break a public network"},
    {.name = NULL}};

const struct cli_option no_ignore_option[] = {
    {"no-ignore", 0, CLI_FLAG, NULL, AT(no_ignore),
     .doc = "include the files that .dsdnignore lists\n"
            "This applies to a public bucket."},
    {.name = NULL}};

const struct cli_option public_option[] = {
    {"public", 0, CLI_FLAG, NULL, AT(is_public),
     .doc = "do not encrypt: anyone can read the data\n"
            "Every upload to a public bucket needs this option."},
    {.name = NULL}};

const struct cli_option allow_secrets_option[] = {
    {"allow-secrets", 0, CLI_FLAG, NULL, AT(allow_secrets),
     .doc = "publish also files that seem to hold keys or passwords\n"
            "Without it, such a file stops the command before anything is published."},
    {.name = NULL}};

const struct cli_option reserve_option[] = {
    {"reserve", 0, CLI_NUMBER, "MIB", AT(reserve_mb), 1, 63,
     .doc = "WASI: the part of the 64 MiB of memory that holds /tmp and the names of files (4)"},
    {.name = NULL}};

const struct cli_option data_folder_option[] = {
    {"data", 0, CLI_TEXT, "DIR", AT(wasi.data), .words = "DIR",
     .doc = "WASI, script, image: the folder that is /data; its content is replaced with what the program leaves there\n"
            "When the program has exited, `run` and `result` replace the folder's content, unless it has "
            "changed in the meantime."},
    {.name = NULL}};

const struct cli_option gateway_option[] = {
    {"gateway", 0, CLI_TEXT, "URL", AT(ingress), .variable = "DSDN_GATEWAY_URL",
     .doc = "the gateway, by the domain of its sites (http://localhost:45850)\n"
            "It is used for the addresses and logs of sites."},
    {.name = NULL}};

const struct cli_option min_days_option[] = {
    {"min-days", 0, CLI_NUMBER, "N", AT(min_days), 1, 3650,
     .doc = "exit with status 6 if the rent lasts for fewer days, or has run out\n"
            "Rent that ran out counts until you dismiss the notice."},
    {.name = NULL}};

const struct cli_option single_file_options[] = {
    {"erasure", 0, CLI_TEXT, "K+M", AT(erasure),
     .doc = "store K data and M parity pieces instead of copies, on K+M nodes (at most 16), of which any M "
            "may fail; for example 8+8"},
    {"lock", 0, CLI_TEXT, "DURATION", AT(lock),
     .doc = "nobody can delete the file for this long, such as 90d or 7y\n"
            "The file is locked once it is stored, as by `dsdn lock`. DURATION is a number with s, m "
            "(minutes), h, d or y, up to ten years. The price is shown first, and on a terminal you must "
            "confirm it."},
    {"name", 0, CLI_TEXT, "NAME", AT(name),
     .doc = "name of the file, or of a folder's bucket (default: its own name)"},
    {"type", 0, CLI_TEXT, "TYPE", AT(type), .doc = "media type, such as image/png"},
    {"reader", 0, CLI_LIST, "KEY", AT(readers),
     .doc = "public key of another user who may read the file; repeatable\n"
            "An address works too."},
    {.name = NULL}};

const struct cli_option daemon_data_option[] = {
    {"data", 'd', CLI_TEXT, "DIR", AT(data), .words = "DIR",
     .doc = "a daemon's data directory (default: the usual ones, unless --home is set; then the home)\n"
            "Unless a home is given, the program tries DSDN_NODE_DATA, the working directory, node, "
            "validator, ingress, mirror, ~/.dsdn/coordinator, and the directories of the systemd units, "
            "such as /var/lib/dsdn-node. It takes the first that has a control socket, or else the first "
            "with an address book. If there is none, it uses the home."},
    {.name = NULL}};

const struct cli_option follow_option[] = {
    {"follow", 'f', CLI_FLAG, NULL, AT(follow),
     .doc = "keep printing new lines\n"
            "It prints those of a handler, a service or a process until you interrupt it. The log of a "
            "workload or a run is already complete, so the command then ends as usual."},
    {.name = NULL}};

const struct cli_option overwrite_option[] = {
    {"force", 0, CLI_FLAG, NULL, AT(force),
     .doc = "keep no conflict copies; replace and delete newer versions too, and accept an empty stream or an unmounted source"},
    {.name = NULL}};

const struct cli_option refute_option[] = {
    {"refute", 0, CLI_FLAG, NULL, AT(refute),
     .doc = "if a matrix product is wrong, prove that to the log\n"
            "The log then slashes the worker."},
    {.name = NULL}};

const struct cli_option workload_options[] = {
    {"fee", 0, CLI_TEXT, "TOKENS", AT(fee),
     .doc = "maximum fee; the unused part is refunded (default: the cost of running up to the limits)"},
    {"auction", 0, CLI_FLAG, NULL, AT(market.auction),
     .doc = "let nodes bid for it; --fee is the highest price"},
    {"contract", 0, CLI_TEXT, "ID", AT(market.contract),
     .doc = "run it without a fee in the slots of this contract"},
    {"local", 0, CLI_FLAG, NULL, AT(local), .doc = "run on this machine, with the same result"},
    {"no-wait", 0, CLI_FLAG, NULL, AT(no_wait),
     .doc = "print the workload ID once it is in the log, and exit"},
    {.name = NULL}};

const struct cli_option program_options[] = {
    {"input", 0, CLI_TEXT, "FILE", AT(work_input), .words = "FILE",
     .doc = "the program's input; - is standard input (default: empty)"},
    {"store", 0, CLI_TEXT, "FILE", AT(store), .words = "FILE",
     .doc = "state that the program may read and change (default: empty)"},
    {"dir", 0, CLI_LIST, "DIR[::/PATH]", AT(wasi.folders), .words = "DIR",
     .doc = "give the program the files of this folder, read-only in /in, or as a temporary copy in another PATH; repeatable"},
    {"env", 0, CLI_READS, "NAME=VALUE", .read = read_variable,
     .doc = "an environment variable for the program; repeatable up to 256 times"},
    {"seed", 0, CLI_TEXT, "TEXT", AT(wasi.seed),
     .doc = "WASI, exact run: the seed of the random bytes, for tests (default: a fresh one)"},
    {"time", 0, CLI_NUMBER, "SECONDS", AT(wasi.start_s), 1, DSDN_WASI_START_S_MAX,
     .doc = "WASI, exact run: where the clock starts, in seconds since 1970 (default: now)"},
    {"steps", 0, CLI_NUMBER, "N", AT(steps), 1, 1ull << 35,
     .doc = "instruction limit of WebAssembly (10000000000) or an exact run\n"
            "The limit may be up to 2^35. A module that finishes in a short local trial reserves only the "
            "steps that it took."},
    {"seconds", 0, CLI_NUMBER, "N", AT(seconds), 1, 1800, .doc = "time limit, except for WebAssembly (60; exact run: 300, of 10^8 instructions each)"},
    {"processes", 0, CLI_NUMBER, "N", AT(processes), 1, DSDN_NODE_PROCESSES_MAX,
     .doc = "Linux program: limit on concurrent processes and threads; --fast: processors (1)\n"
            "A single process, and a Go program, may have 32 more threads. A script or image may have 256 "
            "processes."},
    {"memory", 0, CLI_NUMBER, "MIB", AT(memory_mb), 8, 1 << 20,
     .doc = "memory limit for all processes (Linux program: 256; script or image: 512)"},
    {"nodes", 0, CLI_NUMBER, "N", AT(nodes), 1, 3,
     .doc = "number of nodes that run it and must agree; each is paid (2; short WebAssembly: 1)\n"
            "One node is the default for a module that finishes in a short local trial, with which its result is compared. "
            "With several, two must agree. If the sequencer passed over more than two workers of the draw, "
            "the output is written but not confirmed, and the exit status is 3."},
    {.name = NULL}};
