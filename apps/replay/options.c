#include "apps/replay/options.h"

#include "apps/replay/commands.h"
#include "log/base.h"

#define READING                                                                                              \
    (COMMAND_REPLAY | COMMAND_EXPORT | COMMAND_INSPECT | COMMAND_CHECKPOINT | COMMAND_PROVE |                \
     COMMAND_QUERY | COMMAND_WHY | COMMAND_DIFF | COMMAND_BISECT | COMMAND_WHATIF | COMMAND_REPORT |         \
     COMMAND_SERVE)
#define STATEFUL                                                                                             \
    (COMMAND_REPLAY | COMMAND_INSPECT | COMMAND_CHECKPOINT | COMMAND_PROVE | COMMAND_QUERY | COMMAND_WHY |   \
     COMMAND_REPORT)
#define LISTING (COMMAND_INSPECT | COMMAND_QUERY | COMMAND_WHY)
#define WRITING                                                                                              \
    (COMMAND_GENERATE | COMMAND_IMPORT | COMMAND_EXPORT | COMMAND_CHECKPOINT | COMMAND_PROVE |               \
     COMMAND_REPORT | LISTING)
#define LONG    (COMMAND_REPLAY | COMMAND_DIFF | COMMAND_BISECT | COMMAND_WHATIF | COMMAND_RECORD | WRITING)
#define LAYERED (READING | COMMAND_RECORD | COMMAND_DOCTOR)

#define AT(field) offsetof(struct options, field)
const struct cli_option replay_options[] = {
    {"verify", 0, CLI_FLAG, NULL, AT(audit.verify), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "check body hashes, event ids, every signature, the whole container and declared roots", NULL},
    {"hashes", 0, CLI_FLAG, NULL, AT(audit.hashes), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "check body hashes and compute event ids; no signatures", NULL},
    {"from", 0, CLI_TEXT, "PLACE", AT(audit.from), 0, 0,
     COMMAND_REPORT | COMMAND_REPLAY | COMMAND_EXPORT | COMMAND_INSPECT, NULL, NULL,
     "start: genesis, seq:N, height:N or checkpoint:FILE", NULL},
    {"to", 0, CLI_TEXT, "PLACE", AT(audit.to), 0, 0,
     COMMAND_REPORT | COMMAND_REPLAY | COMMAND_EXPORT | COMMAND_INSPECT | COMMAND_DIFF | COMMAND_BISECT |
         COMMAND_WHATIF | COMMAND_RECORD,
     NULL, NULL, "end, inclusive: seq:N, height:N or time:T, as times are shown or in ms; record: height:N",
     NULL},
    {"at", 0, CLI_TEXT, "PLACE", AT(audit.at), 0, 0,
     COMMAND_CHECKPOINT | COMMAND_PROVE | COMMAND_QUERY | COMMAND_WHY, NULL, NULL,
     "state after this batch: seq:N or tip", NULL},
    {"roles", 0, CLI_TEXT, "A,B", AT(audit.roles), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "report the roots of these roles only", NULL},
    {"genesis", 0, CLI_TEXT, "FILE", AT(audit.genesis), 0, 0, LAYERED | COMMAND_OUTAGE, NULL, "FILE",
     "the genesis file of the network that SOURCE must belong to", NULL},
    {"trusted-header", 0, CLI_TEXT, "HEIGHT:HASH", AT(audit.trusted_header), 0, 0, LAYERED | COMMAND_OUTAGE, NULL,
     NULL,
     "the header of the primary to trust, or node: its own word (default: the genesis' da_start)", NULL},
    {"trusted-state", 0, CLI_TEXT, "ROOT:FILE", AT(audit.trusted_state), 0, 0, READING, NULL, NULL,
     "begin behind the state of a checkpoint or archive, where the node has pruned what was before", NULL},
    {"trusted-validators", 0, CLI_TEXT, "KEY,...", AT(audit.trusted_validators), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "validators that vouch for --trusted-state FILE, in place of a root: more than two thirds of them",
     NULL},
    {"trusted-validators", 0, CLI_TEXT, "KEY,...", AT(audit.trusted_validators), 0, 0, COMMAND_OUTAGE, NULL, NULL,
     "the quorum set that certified, where nothing in the file leads to it from the genesis", NULL},
    CLI_CA_FILE(LAYERED),
    {"token-file", 0, CLI_TEXT, "FILE", AT(audit.token_file), 0, 0, LAYERED, NULL, "FILE",
     "the node's token (default: the environment's DA_AUTH_TOKEN)", NULL},
    {"witness", 0, CLI_LIST, "URL", AT(witness), 0, 0, LAYERED, NULL, NULL,
     "another node, whose headers must agree; may be repeated", NULL},
    {"timeout", 0, CLI_NUMBER, "SECONDS", AT(audit.timeout), 1, 86400, LAYERED, NULL, NULL,
     "how long to wait for a height of the primary (default 150)", NULL},
    {"expect-root", 0, CLI_TEXT, "HEX", AT(audit.expect_root), 0, 0,
     COMMAND_REPORT | COMMAND_REPLAY | COMMAND_CHECKPOINT, NULL, NULL,
     "the state root that must come out; another one is exit 3", NULL},
    {"root-every", 0, CLI_NUMBER, "N", AT(audit.root_every), 1, UINT64_MAX, COMMAND_REPLAY, NULL, NULL,
     "compute the root after every N batches", NULL},
    {"fingerprint", 0, CLI_FLAG, NULL, AT(audit.fingerprint), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "compute the row-change hash of every batch", NULL},
    {"digest", 0, CLI_FLAG, NULL, AT(audit.digest), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "print the state digest of the neutral bench format", NULL},
    {"receipts", 0, CLI_FLAG, NULL, AT(audit.receipts), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "count the receipts of the span: made, signed, paid, given back, and whether the sums add up", NULL},
    {"reexecute", 0, CLI_FLAG, NULL, AT(audit.reexecute), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "with --verify: run the workloads of the span again, and compare their results", NULL},
    {"objects", 0, CLI_TEXT, "DIR", AT(audit.objects), 0, 0, COMMAND_REPLAY, NULL, "DIR",
     "for --reexecute: a folder with their modules, inputs and stores, by any names", NULL},
    {"jobs", 'j', CLI_NUMBER, "N", AT(audit.jobs), 1, JOBS_MAX, STATEFUL, NULL, NULL,
     "threads (default: all processors)", NULL},
    {"max-errors", 0, CLI_NUMBER, "N", AT(audit.max_errors), 1, 1000000, COMMAND_REPORT | COMMAND_REPLAY, NULL,
     NULL, "go on looking for faults behind the first, up to N (default 1)", NULL},
    {"repeat", 0, CLI_NUMBER, "N", AT(audit.repeat), 1, 1000000, COMMAND_REPLAY, NULL, NULL,
     "replay the same span N times; all roots must match", NULL},
    {"perturb", 0, CLI_FLAG, NULL, AT(audit.perturb), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "repeat under other thread counts, table capacities, hash seeds and memory addresses", NULL},
    {"require", 0, CLI_TEXT, "LEVEL", AT(audit.require), 0, 0, COMMAND_REPORT | COMMAND_REPLAY, NULL,
     "consistent authorised included canonical",
     "least assurance: consistent, authorised, included or canonical; below it exit 6 (with --verify: "
     "canonical where a DA layer is, else authorised)",
     NULL},
    {"events-out", 0, CLI_TEXT, "FILE", AT(audit.events_out), 0, 0, COMMAND_REPLAY, NULL, "FILE",
     "write findings, roots and fingerprints to FILE as NDJSON, as they are found", NULL},
    {"state", 0, CLI_TEXT, "DIR", AT(audit.state), 0, 0, LAYERED & ~(uint64_t)COMMAND_RECORD, NULL, "DIR",
     "where an interrupted run keeps its progress, and the log that was read from a primary", NULL},
    {"data", 0, CLI_TEXT, "DIR", AT(audit.state), 0, 0, COMMAND_DOCTOR, NULL, "DIR",
     "the data directory of a coordinator, node or other follower: also try the next heights that it needs", NULL},
    {"resume", 0, CLI_FLAG, NULL, AT(audit.resume), 0, 0, COMMAND_REPLAY | COMMAND_EXPORT | COMMAND_RECORD, NULL,
     NULL, "go on where an interrupted run stopped", NULL},
    {"follow", 0, CLI_FLAG, NULL, AT(audit.follow), 0, 0, COMMAND_REPLAY | COMMAND_INSPECT, NULL, NULL,
     "go on with what is added to a log directory or, with --state, to a primary, until a signal", NULL},
    {"input", 0, CLI_LIST, "FILE", AT(inputs), 0, 0, COMMAND_EXEC, NULL, "FILE", "what the program reads; diff: of each run", NULL},
    {"store", 0, CLI_TEXT, "FILE", AT(audit.store), 0, 0, COMMAND_EXEC, NULL, "FILE", "the bytes that it may read and change", NULL},
    {"steps", 0, CLI_NUMBER, "N", AT(audit.steps), 1, 1ull << 35, COMMAND_EXEC, NULL, NULL,
     "most instructions that it may take (10000000000)", NULL},
    {"listen", 0, CLI_TEXT, "HOST:PORT", AT(listen), 0, 0, COMMAND_SERVE, NULL, NULL,
     "where to answer (default 127.0.0.1:45832); port 0: a free one", NULL},
    {"where", 0, CLI_TEXT, "EXPR", AT(audit.where), 0, 0, COMMAND_INSPECT, NULL, NULL,
     "only events for which EXPR holds", NULL},
    {"format", 0, CLI_TEXT, "FORMAT", AT(audit.format), 0, 0, LISTING, NULL, "table json ndjson csv sqlite story",
     "table (default), json, ndjson, csv or sqlite; why: story (default on a terminal), ndjson or json",
     NULL},
    {"table", 0, CLI_TEXT, "T", AT(audit.table), 0, 0, COMMAND_PROVE | COMMAND_QUERY | COMMAND_WHY, NULL, NULL,
     "the table, by name", NULL},
    {"view", 0, CLI_TEXT, "NAME", AT(audit.view), 0, 0, COMMAND_QUERY, NULL,
     "placement zone short heal deletion node nodes gate",
     "instead of a table: placement, zone, short, heal, deletion, node, nodes or gate", NULL},
    {"key", 0, CLI_TEXT, "K", AT(audit.key), 0, 0, COMMAND_PROVE | COMMAND_QUERY | COMMAND_WHY, NULL, NULL,
     "the key of the row; of a view, what it is about", NULL},
    {"event", 0, CLI_TEXT, "PLACE", AT(audit.event), 0, 0, COMMAND_WHY, NULL, NULL,
     "why this event was refused; PLACE is the one that inspect shows: BATCH.BUNDLE.EVENT", NULL},
    {"without", 0, CLI_LIST, "PLACE", AT(without), 0, 0, COMMAND_WHATIF, NULL, NULL,
     "leave out a BATCH's events, BATCH.BUNDLE or BATCH.BUNDLE.EVENT; may be repeated", NULL},
    {"batches", 0, CLI_TEXT, "DIR", AT(audit.batches), 0, 0, COMMAND_WHY, NULL, "DIR",
     "write the batches that changed the row to DIR/SEQUENCE.batch, byte for byte", NULL},
    {"check", 0, CLI_TEXT, "FILE", AT(audit.check), 0, 0, COMMAND_PROVE, NULL, "FILE", "check the proof in FILE",
     NULL},
    {"root", 0, CLI_TEXT, "HEX", AT(audit.root), 0, 0, COMMAND_PROVE, NULL, NULL,
     "the state root to check it against", NULL},
    {"seed", 0, CLI_NUMBER, "N", AT(audit.seed), 0, SEED_NONE - 1, COMMAND_GENERATE, NULL, NULL,
     "seed of the random numbers", NULL},
    {"events", 0, CLI_NUMBER, "N", AT(audit.events), 1, UINT64_C(1) << 40, COMMAND_GENERATE, NULL, NULL,
     "how many events", NULL},
    {"signed", 0, CLI_NUMBER, "P", AT(audit.signatures), 0, 100, COMMAND_GENERATE, NULL, NULL,
     "author signatures per 100 events (default 10)", NULL},
    {"families", 0, CLI_TEXT, "A,B", AT(audit.families), 0, 0, COMMAND_GENERATE, NULL, NULL,
     "events of these families only", NULL},
    {"protocol", 0, CLI_TEXT, "X.Y.Z", AT(audit.protocol), 0, 0, COMMAND_GENERATE, NULL, NULL,
     "protocol version of the network (1.0.0)", NULL},
    {"events-per-batch", 0, CLI_NUMBER, "N", AT(audit.per_batch), 1, 65535, COMMAND_GENERATE | COMMAND_IMPORT, NULL,
     NULL, "events of one batch (default: generate 1000, import 256)", NULL},
    {"output", 'o', CLI_TEXT, "FILE", AT(audit.output), 0, 0, WRITING | COMMAND_RECORD, NULL, "FILE",
     "where the result goes; a name that ends in / is a log directory", NULL},
    {"force", 0, CLI_FLAG, NULL, AT(audit.force), 0, 0, WRITING | COMMAND_REPLAY | COMMAND_RECORD, NULL, NULL,
     "replace an output file that exists", NULL},
    {"json", 0, CLI_FLAG, NULL, AT(audit.json), 0, 0,
     COMMAND_REPORT | COMMAND_REPLAY | COMMAND_CHECKPOINT | COMMAND_DIFF | COMMAND_BISECT | COMMAND_WHATIF |
         COMMAND_DOCTOR | COMMAND_OUTAGE,
     NULL, NULL, "print one JSON object on standard output", NULL},
    {"progress", 0, CLI_TEXT, "WHEN", AT(progress), 0, 0, LONG, NULL, "auto always never",
     "auto (default: on a terminal), always or never", NULL},
    {"quiet", 'q', CLI_FLAG, NULL, AT(quiet), 0, 0, LONG | COMMAND_FIXTURE | COMMAND_DOCTOR | COMMAND_OUTAGE,
     NULL, NULL,
     "no progress and no remarks; errors stay", NULL},
    {"no-color", 0, CLI_FLAG, NULL, AT(no_color), 0, 0, CLI_ALL, NULL, NULL,
     "no colour (also by the environment's NO_COLOR)", NULL},
    {.name = NULL}};
#undef AT

/* ---- the command again ------------------------------------------------------------------------ */

/* A growing command line that never overflows. */
struct line {
    char *out;
    size_t len, cap;
};

static void add(struct line *l, const char *text, size_t len)
{
    if (l->len + len < l->cap) memcpy(l->out + l->len, text, len);
    l->len += len;
}

static void add_quoted(struct line *l, const char *argument)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=:,./@%";
    size_t len = strlen(argument);
    add(l, " ", 1);
    if (len && strspn(argument, plain) == len) {
        add(l, argument, len);
        return;
    }
    add(l, "'", 1);
    for (; *argument; argument++) {
        if (*argument == '\'')
            add(l, "'\\''", 4);
        else
            add(l, argument, 1);
    }
    add(l, "'", 1);
}

/* Without the path of a URL: there may be a key in it. */
static void add_argument(struct line *l, const char *argument)
{
    char shown[CLI_ARGUMENT_MAX + 8];
    const char *host = strstr(argument, "://");
    const char *path = host ? host + 3 + strcspn(host + 3, "/?") : "";
    size_t len = strcspn(path, "?");
    if (len > 1) snprintf(shown, sizeof shown, "%.*s/...%s", (int)(path - argument), argument, path + len);
    add_quoted(l, len > 1 ? shown : argument);
}

void options_command_line(int argc, char **argv, char *out, size_t cap)
{
    struct line line = {out, 0, cap};
    add(&line, "dsdn-replay", 11);
    for (int i = 1; i < argc; i++)
        if (strcmp(argv[i], "--resume") != 0) add_argument(&line, argv[i]);
    out[line.len < cap ? line.len : 0] = 0;
}
