#include "apps/replay/options.h"

#include "apps/cli/catalogue.h"
#include "apps/replay/commands.h"
#include "audit/shell_line.h"
#include "log/base.h"
#include "sinks/exec/wasi/envelope.h"

#define READING                                                                                              \
    (COMMAND_REPLAY | COMMAND_EXPORT | COMMAND_INSPECT | COMMAND_CHECKPOINT | COMMAND_PROVE |                \
     COMMAND_QUERY | COMMAND_WHY | COMMAND_DIFF | COMMAND_BISECT | COMMAND_WHATIF | COMMAND_REPORT |         \
     COMMAND_SERVE | COMMAND_AUDIT | COMMAND_FIXTURE | COMMAND_STATEMENT)
#define STATEFUL                                                                                             \
    (COMMAND_REPLAY | COMMAND_INSPECT | COMMAND_CHECKPOINT | COMMAND_PROVE | COMMAND_QUERY | COMMAND_WHY |   \
     COMMAND_REPORT | COMMAND_AUDIT | COMMAND_STATEMENT | COMMAND_EXPORT)
#define LISTING (COMMAND_INSPECT | COMMAND_QUERY | COMMAND_WHY)
#define WRITING                                                                                              \
    (COMMAND_GENERATE | COMMAND_IMPORT | COMMAND_EXPORT | COMMAND_CHECKPOINT | COMMAND_PROVE |               \
     COMMAND_REPORT | COMMAND_CAPSULE | COMMAND_STATEMENT | LISTING)
#define LONG    (COMMAND_COSIGN | COMMAND_REPLAY | COMMAND_DIFF | COMMAND_BISECT | COMMAND_WHATIF | COMMAND_RECORD | COMMAND_AUDIT | WRITING)
#define LAYERED (READING | COMMAND_RECORD | COMMAND_DOCTOR | COMMAND_COSIGN)

#define AT(field) offsetof(struct options, field)
static bool read_variable(void *options, const char *text)
{
    struct audit_wasi *wasi = &((struct options *)options)->audit.wasi;
    if (wasi->variable_cnt == sizeof wasi->variables / sizeof *wasi->variables) return false;
    wasi->variables[wasi->variable_cnt++] = text;
    return text[0] != '=' && strchr(text, '=');
}

static bool read_checkpoint(void *options, const char *text)
{
    ((struct options *)options)->audit.from = text;
    return strncmp(text, FROM_CHECKPOINT, strlen(FROM_CHECKPOINT)) == 0 && text[strlen(FROM_CHECKPOINT)];
}

const struct cli_option replay_options[] = {
    {"verify", 0, CLI_FLAG, NULL, AT(audit.verify), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "also check all hashes, signatures, declared roots and the container", NULL},
    {"hashes", 0, CLI_FLAG, NULL, AT(audit.hashes), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "also check body hashes and compute event ids, but skip signatures", NULL},
    {"from", 0, CLI_TEXT, "PLACE", AT(audit.from), 0, 0,
     COMMAND_REPORT | COMMAND_STATEMENT | COMMAND_REPLAY | COMMAND_INSPECT | COMMAND_AUDIT | COMMAND_EXPORT | COMMAND_FIXTURE,
     NULL, NULL, "start at a date or time, genesis, seq:N, height:N or checkpoint:FILE", NULL},
    {"from", 0, CLI_TEXT, "PLACE", AT(audit.from), 0, 0, COMMAND_CAPSULE, NULL, NULL,
     "start the report at a date or time, seq:N or height:N; earlier batches are still included", NULL},
    {"from", 0, CLI_READ, "checkpoint:FILE", 0, 0, 0,
     COMMAND_CHECKPOINT | COMMAND_PROVE | COMMAND_QUERY | COMMAND_WHY | COMMAND_DIFF | COMMAND_BISECT | COMMAND_WHATIF | COMMAND_SERVE,
     NULL, NULL, "start from this state, which is trusted unless SOURCE has Celestia proofs", read_checkpoint},
    {"to", 0, CLI_TEXT, "PLACE", AT(audit.to), 0, 0,
     COMMAND_REPORT | COMMAND_STATEMENT | COMMAND_REPLAY | COMMAND_EXPORT | COMMAND_INSPECT | COMMAND_AUDIT | COMMAND_COSIGN |
         COMMAND_CAPSULE | COMMAND_FIXTURE,
     NULL, NULL, "stop after a date (2026-03-01, UTC), an ISO 8601 time, seq:N or height:N", NULL},
    {"to", 0, CLI_TEXT, "PLACE", AT(audit.to), 0, 0, COMMAND_DIFF | COMMAND_BISECT | COMMAND_WHATIF, NULL,
     NULL, "stop after a date (2026-03-01, UTC), an ISO 8601 time or seq:N", NULL},
    {"to", 0, CLI_TEXT, "PLACE", AT(audit.to), 0, 0, COMMAND_RECORD, NULL, NULL,
     "stop after a date (2026-03-01, UTC), an ISO 8601 time or height:N", NULL},
    {"to", 0, CLI_TEXT, "PLACE", AT(audit.to), 0, 0, COMMAND_SHARD, NULL, NULL,
     "plan, for a Celestia node: stop after a date, an ISO 8601 time or height:N", NULL},
    {"type", 0, CLI_TEXT, "TYPE,...", AT(audit.types), 0, 1, COMMAND_AUDIT, NULL,
     "slash stake self_dealing user_delete da_sync governance committee_rotation fallback compute_challenge",
     "print only records of these types, such as slash,governance", NULL},
    {"validator", 0, CLI_TEXT, "KEY", AT(audit.validator), 0, 1, COMMAND_AUDIT, NULL, NULL,
     "also require that this validator mirrored the file, and posted no wrong entry", NULL},
    {"at", 0, CLI_TEXT, "PLACE", AT(audit.at), 0, 0,
     COMMAND_CHECKPOINT | COMMAND_PROVE | COMMAND_QUERY | COMMAND_WHY, NULL, NULL,
     "use the state after a date (2026-03-01, UTC), an ISO 8601 time, seq:N or tip (default)", NULL},
    {"roles", 0, CLI_TEXT, "A,B", AT(audit.roles), 0, 0, COMMAND_SHARD | COMMAND_REPLAY, NULL, NULL,
     "print the roots of these roles (groups of tables)", NULL},
    {"genesis", 0, CLI_TEXT, "FILE", AT(audit.genesis), 0, 0, COMMAND_CAPSULE | COMMAND_SHARD | LAYERED | COMMAND_OUTAGE, NULL, "FILE",
     "the genesis file of the network that SOURCE must belong to", NULL},
    {"trusted-header", 0, CLI_TEXT, "HEIGHT:HASH", AT(audit.trusted_header), 0, 0, COMMAND_CAPSULE | COMMAND_SHARD | LAYERED | COMMAND_OUTAGE, NULL,
     NULL,
     "Celestia header to trust, or `node` for the node's head (default: the ticket's or the genesis')", NULL},
    {"trusted-state", 0, CLI_TEXT, "ROOT:FILE", AT(audit.trusted_state), 0, 0, COMMAND_SHARD | READING, NULL, NULL,
     "start from this checkpoint or archive if the node has pruned earlier heights", NULL},
    {"trusted-validators", 0, CLI_TEXT, "KEY,...", AT(audit.trusted_validators), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "trust --trusted-state FILE if more than two thirds of these validators confirm it",
     NULL},
    {"trusted-validators", 0, CLI_TEXT, "KEY,...", AT(audit.trusted_validators), 0, 0, COMMAND_OUTAGE, NULL, NULL,
     "members of the certifying quorum set, if the file does not link it to the genesis", NULL},
    CLI_CATALOGUE(LAYERED | COMMAND_SHARD | COMMAND_FIXTURE | COMMAND_EXPLAIN | COMMAND_SNAPSHOT),
    CLI_CA_FILE(COMMAND_SHARD | LAYERED),
    {"token-file", 0, CLI_TEXT, "FILE", AT(audit.token_file), 0, 0, COMMAND_SHARD | LAYERED, NULL, "FILE",
     "file with the Celestia node's auth token (default: $DA_AUTH_TOKEN)", NULL},
    {"witness", 0, CLI_LIST, "URL", AT(witness), 0, 0, COMMAND_CAPSULE | COMMAND_SHARD | LAYERED, NULL, NULL,
     "check the headers of SOURCE with this independent Celestia node; may be repeated", NULL},
    {"mirror", 0, CLI_LIST, "URL", AT(mirror), 0, 0, LAYERED & ~(uint64_t)COMMAND_DOCTOR, NULL, NULL,
     "another copy of a folder of days, as a URL or a path; may be repeated", NULL},
    {"timeout", 0, CLI_NUMBER, "SECONDS", AT(audit.timeout), 1, 86400, COMMAND_SHARD | (LAYERED & ~COMMAND_FIXTURE), NULL, NULL,
     "give up when nothing has arrived for this long (default 150)", NULL},
    {"expect-root", 0, CLI_TEXT, "HEX", AT(audit.expect_root), 0, 0,
     COMMAND_SHARD | COMMAND_REPORT | COMMAND_EXPORT | COMMAND_REPLAY | COMMAND_CHECKPOINT | COMMAND_COSIGN, NULL, NULL,
     "exit with status 3 unless this is the state root", NULL},
    {"known", 0, CLI_TEXT, "FILE", AT(audit.known), 0, 1, COMMAND_STATEMENT | COMMAND_CAPSULE | COMMAND_SHARD | COMMAND_REPORT | COMMAND_EXPORT | COMMAND_REPLAY | COMMAND_COSIGN, NULL, "FILE",
     "acknowledge the misconduct whose IDs are listed in FILE; it is still reported", NULL},
    {"cosigners", 0, CLI_TEXT, "FILE", AT(audit.cosigners), 0, 1, COMMAND_REPLAY | COMMAND_CHECKPOINT, NULL, "FILE",
     "require cosignatures from enough of the auditors listed in FILE", NULL},
    {"cosignatures", 0, CLI_TEXT, "FILE", AT(audit.cosignatures), 0, 1, COMMAND_REPLAY | COMMAND_CHECKPOINT, NULL, "FILE",
     "for --cosigners: all the auditors' cosignatures, concatenated into one file", NULL},
    {"sample", 0, CLI_NUMBER, "N", AT(audit.sample), 1, UINT32_MAX, COMMAND_REPLAY, NULL, NULL,
     "with --verify: verify only N randomly chosen ranges between declared roots", NULL},
    {"confidence", 0, CLI_TEXT, "P", AT(audit.confidence), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "with --verify: sample enough ranges to find a wrong one with probability P, such as 0.99", NULL},
    {"of", 0, CLI_TEXT, "SHARE", AT(audit.of), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "for a sample: assume that this share of the ranges is wrong (default 0.01)", NULL},
    {"checkpoints", 0, CLI_TEXT, "DIR", AT(audit.checkpoints), 0, 1, COMMAND_REPLAY, NULL, "DIR",
     "verify in parallel between these untrusted checkpoints; for a sample, those of the declared roots", NULL},
    {"seed", 0, CLI_NUMBER, "N", AT(audit.seed), 0, SEED_NONE - 1, COMMAND_REPLAY, NULL, NULL,
     "repeat the sample that had this seed (default: system randomness)", NULL},
    {"seed-from", 0, CLI_TEXT, "celestia:URL", AT(audit.seed_from), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "take the seed of a sample from the next header of this Celestia node", NULL},
    {"key", 0, CLI_TEXT, "FILE", AT(audit.key), 0, 1, COMMAND_COSIGN, NULL, "FILE",
     "the auditor's key file, which `dsdn key FILE` creates", NULL},
    {"keep-checkpoints", 0, CLI_TEXT, "DIR", AT(audit.keep_checkpoints), 0, 0, COMMAND_REPLAY | COMMAND_COSIGN, NULL, "DIR",
     "while verifying, write a checkpoint to DIR at every batch whose root can be declared", NULL},
    {"root-every", 0, CLI_NUMBER, "N", AT(audit.root_every), 1, UINT64_MAX, COMMAND_REPLAY, NULL, NULL,
     "compute the root after every N batches", NULL},
    {"fingerprint", 0, CLI_FLAG, NULL, AT(audit.fingerprint), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "compute the row-change hash of every batch", NULL},
    {"digest", 0, CLI_FLAG, NULL, AT(audit.digest), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "print the state digest of the neutral bench format", NULL},
    {"receipts", 0, CLI_FLAG, NULL, AT(audit.receipts), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "total the receipts in the range and check that the sums add up", NULL},
    {"reexecute", 0, CLI_FLAG, NULL, AT(audit.reexecute), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "with --verify: re-execute the workloads in the range and compare their results", NULL},
    {"objects", 0, CLI_TEXT, "DIR", AT(audit.objects), 0, 0, COMMAND_REPLAY, NULL, "DIR",
     "for --reexecute: directory with the modules, inputs and stores, under any names", NULL},
    {"preconfirmation", 0, CLI_TEXT, "FILE", AT(audit.preconfirmation), 0, 1, COMMAND_REPLAY, NULL, "FILE",
     "with --verify: say whether each preconfirmation in FILE is kept, pending, lapsed or broken", NULL},
    {"jobs", 'j', CLI_NUMBER, "N", AT(audit.jobs), 1, JOBS_MAX, COMMAND_SHARD | STATEFUL | COMMAND_COSIGN | COMMAND_CAPSULE | COMMAND_FIXTURE, NULL, NULL,
     "number of threads (default: one per processor)", NULL},
    {"max-errors", 0, CLI_NUMBER, "N", AT(audit.max_errors), 1, 1000000, COMMAND_SHARD | COMMAND_REPORT | COMMAND_REPLAY, NULL,
     NULL, "stop after N errors (default 1)", NULL},
    {"repeat", 0, CLI_NUMBER, "N", AT(audit.repeat), 1, 1000000, COMMAND_REPLAY, NULL, NULL,
     "replay the range N times; all roots must match", NULL},
    {"perturb", 0, CLI_FLAG, NULL, AT(audit.perturb), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "with --repeat: vary threads, table capacities, hash seeds and memory addresses", NULL},
    {"require", 0, CLI_TEXT, "LEVEL", AT(audit.require), 0, 0, COMMAND_SHARD | COMMAND_REPORT | COMMAND_EXPORT | COMMAND_REPLAY | COMMAND_COSIGN, NULL,
     "consistent authorised included canonical",
     "exit with status 6 below this assurance: consistent, authorised, included or canonical",
     NULL},
    {"events-out", 0, CLI_TEXT, "FILE", AT(audit.events_out), 0, 0, COMMAND_REPLAY, NULL, "FILE",
     "write findings, roots and fingerprints to FILE as NDJSON, as they are found", NULL},
    {"state", 0, CLI_TEXT, "DIR", AT(audit.state), 0, 0, LAYERED & ~(uint64_t)(COMMAND_RECORD | LISTING), NULL, "DIR",
     "directory for the progress of an interrupted run and the log read from Celestia", NULL},
    {"state", 0, CLI_TEXT, "DIR", AT(audit.state), 0, 0, COMMAND_RECORD, NULL, "DIR",
     "directory for what makes extending the archive fast (default: beside it)", NULL},
    {"state", 0, CLI_TEXT, "DIR", AT(audit.state), 0, 0, LISTING, NULL, "DIR",
     "keep an index here (default for large logs: ~/.cache/dsdn), and the log read from Celestia", NULL},
    {"no-cache", 0, CLI_FLAG, NULL, AT(audit.no_cache), 0, 0, LISTING, "DSDN_NO_CACHE", NULL,
     "replay the log; neither read nor write an index", NULL},
    {"state-dir", 0, CLI_TEXT, "DIR", AT(state_dir), 0, 0,
     READING | COMMAND_COSIGN | COMMAND_SHARD, NULL, "DIR",
     "keep the state in scratch files in DIR, so that it can exceed the memory; saves no progress", NULL},
    {"data", 0, CLI_TEXT, "DIR", AT(audit.state), 0, 0, COMMAND_DOCTOR, NULL, "DIR",
     "also test the next heights needed by the daemon with this data directory", NULL},
    {"resume", 0, CLI_FLAG, NULL, AT(audit.resume), 0, 0, COMMAND_REPLAY | COMMAND_EXPORT | COMMAND_RECORD, NULL,
     NULL, "resume an interrupted run", NULL},
    {"archive-format", 0, CLI_NUMBER, "N", AT(audit.archive_format), 1, 2,
     COMMAND_EXPORT | COMMAND_RECORD | COMMAND_GENERATE | COMMAND_IMPORT, NULL, NULL,
     "format of the archive: 2 (default), or 1, which older programs can read", NULL},
    {"follow", 0, CLI_FLAG, NULL, AT(audit.follow), 0, 0, COMMAND_REPLAY | COMMAND_INSPECT, NULL, NULL,
     "keep reading new batches from a log directory, or from Celestia with --state", NULL},
    {"http", 0, CLI_TEXT, "HOST:PORT", AT(http), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "with --verify --follow: serve the verdict at /metrics, for Prometheus", NULL},
    {"shards", 0, CLI_NUMBER, "N", AT(audit.shards), 1, 1000, COMMAND_SHARD, NULL, NULL, "plan: number of tasks", NULL},
    {"checkpoints", 0, CLI_TEXT, "DIR", AT(audit.checkpoints), 0, 1, COMMAND_SHARD, NULL, "DIR",
     "plan: start tasks from these checkpoints, which need not be trusted", NULL},
    {"source", 0, CLI_TEXT, "SOURCE", AT(audit.source), 0, 0, COMMAND_SHARD, NULL, "FILE",
     "run, merge: read this copy of the log, or this Celestia node, in place of the plan's", NULL},
    {"expect-plan", 0, CLI_TEXT, "HEX", AT(audit.expect_plan), 0, 0, COMMAND_SHARD, NULL, NULL,
     "run, merge: refuse a plan without this checksum, which `shard plan` prints", NULL},
    {"worker-key", 0, CLI_TEXT, "FILE", AT(audit.worker_key), 0, 0, COMMAND_SHARD, NULL, "FILE",
     "run: sign the result with this key file", NULL},
    {"workers", 0, CLI_TEXT, "KEY,...", AT(audit.workers), 0, 1, COMMAND_SHARD, NULL, NULL,
     "merge: accept only results signed by these public keys", NULL},
    {"input", 0, CLI_LIST, "FILE", AT(inputs), 0, 0, COMMAND_EXEC, NULL, "FILE", "the program's input; for diff, give one per run", NULL},
    {"store", 0, CLI_TEXT, "FILE", AT(audit.store), 0, 0, COMMAND_EXEC, NULL, "FILE", "the program's initial store", NULL},
    {"steps", 0, CLI_NUMBER, "N", AT(audit.steps), 1, 1ull << 35, COMMAND_EXEC, NULL, NULL,
     "instruction limit (default 10000000000)", NULL},
    {"dir", 0, CLI_LIST, "DIR[::/PATH]", AT(folders), 0, 0, COMMAND_EXEC, NULL, "DIR",
     "WASI: give the program the files of this folder, in /in or in PATH; repeatable", NULL},
    {"data", 0, CLI_TEXT, "DIR", AT(audit.wasi.data), 0, 0, COMMAND_EXEC, NULL, "DIR",
     "WASI: the initial content of /data; the folder is not changed", NULL},
    {"env", 0, CLI_READ, "NAME=VALUE", 0, 0, 0, COMMAND_EXEC, NULL, NULL,
     "an environment variable for a WASI program; repeatable up to 256 times", read_variable},
    {"seed", 0, CLI_TEXT, "TEXT", AT(audit.wasi.seed), 0, 0, COMMAND_EXEC, NULL, NULL, "WASI: the seed of the random bytes", NULL},
    {"time", 0, CLI_NUMBER, "SECONDS", AT(audit.wasi.start_s), 1, DSDN_WASI_START_S_MAX, COMMAND_EXEC, NULL, NULL,
     "WASI: where the clock starts, in seconds since 1970 (default: 2026-01-01)", NULL},
    {"reserve", 0, CLI_NUMBER, "MIB", AT(audit.wasi.reserve_mb), 1, 63, COMMAND_EXEC, NULL, NULL,
     "WASI: the part of the 64 MiB of memory that holds /tmp and the names of files (default 4)", NULL},
    {"newest", 0, CLI_FLAG, NULL, AT(newest), 0, 0, COMMAND_FIXTURE, NULL, NULL, "check, coverage: play each story under the newest protocol too", NULL},
    {"review", 0, CLI_FLAG, NULL, AT(review), 0, 0, COMMAND_FIXTURE, NULL, NULL, "bless: show each change, and ask whether to accept it", NULL},
    {"max-memory", 0, CLI_NUMBER, "MIB", AT(max_memory), 1, 1 << 24, COMMAND_FIXTURE, NULL, NULL,
     "stop a story whose rules take more memory (default 1024)", NULL},
    {"timeout", 0, CLI_NUMBER, "SECONDS", AT(audit.timeout), 1, 86400, COMMAND_FIXTURE, NULL, NULL,
     "processor time for one rule (default 5); extract: also the wait for a source (150)", NULL},
    {"seconds", 0, CLI_NUMBER, "N", AT(seconds), 1, 1 << 24, COMMAND_FIXTURE, NULL, NULL,
     "fuzz: search for so long (default: 30, unless --events is given)", NULL},
    {"events", 0, CLI_NUMBER, "N", AT(audit.events), 1, UINT64_C(1) << 40, COMMAND_FIXTURE, NULL, NULL, "fuzz: stop after so many events", NULL},
    {"seed", 0, CLI_NUMBER, "N", AT(audit.seed), 0, SEED_NONE - 1, COMMAND_FIXTURE, NULL, NULL,
     "fuzz: repeat the search that had this seed (default: a random one)", NULL},
    {"junit", 0, CLI_TEXT, "FILE", AT(junit), 0, 0, COMMAND_FIXTURE, NULL, "FILE", "check: also write the results as JUnit XML", NULL},
    {"where", 0, CLI_TEXT, "EXPR", AT(audit.where), 0, 0, COMMAND_FIXTURE, NULL, NULL,
     "extract, minimize: the story is about the events that match EXPR, as in `inspect`", NULL},
    {"output", 'o', CLI_TEXT, "DIR", AT(audit.output), 0, 0, COMMAND_FIXTURE, NULL, "DIR", "extract, minimize, fuzz: folder for the new fixture", NULL},
    {"force", 0, CLI_FLAG, NULL, AT(audit.force), 0, 0, COMMAND_FIXTURE, NULL, NULL, "replace a fixture in that folder", NULL},
    {"listen", 0, CLI_TEXT, "HOST:PORT", AT(listen), 0, 0, COMMAND_SERVE, NULL, NULL,
     "address to listen on (default 127.0.0.1:45832); port 0 picks a free port", NULL},
    {"where", 0, CLI_TEXT, "EXPR", AT(audit.where), 0, 0, COMMAND_INSPECT, NULL, NULL,
     "list only events that match EXPR", NULL},
    {"format", 0, CLI_TEXT, "FORMAT", AT(audit.format), 0, 0, LISTING, NULL, "table json ndjson csv sqlite story",
     "table (default), json, ndjson, csv or sqlite; why: story (default on a terminal), ndjson or json",
     NULL},
    {"format", 0, CLI_TEXT, "FORMAT", AT(audit.format), 0, 0, COMMAND_STATEMENT, NULL, "text csv json",
     "text, csv or json (default: by the output's extension, otherwise text)", NULL},
    {"format", 0, CLI_TEXT, "FORMAT", AT(audit.format), 0, 0, COMMAND_EXPORT, NULL, "archive sqlite",
     "archive (default) or sqlite", NULL},
    {"account", 0, CLI_TEXT, "KEY", AT(audit.key), 0, 1, COMMAND_STATEMENT, NULL, NULL,
     "an address, a public key in hex, or `treasury`; on a ledger, [TABLE.COLUMN:]KEY", NULL},
    {"table", 0, CLI_TEXT, "T", AT(audit.table), 0, 0, COMMAND_PROVE | COMMAND_QUERY | COMMAND_WHY, NULL, NULL,
     "table name", NULL},
    {"view", 0, CLI_TEXT, "NAME", AT(audit.view), 0, 0, COMMAND_QUERY, NULL,
     "placement zone short heal deletion node nodes gate parameters",
     "view name: placement, zone, short, heal, deletion, node, nodes, gate or parameters", NULL},
    {"key", 0, CLI_TEXT, "K", AT(audit.key), 0, 0, COMMAND_PROVE | COMMAND_QUERY | COMMAND_WHY, NULL, NULL,
     "key of the row, or subject of the view", NULL},
    {"event", 0, CLI_TEXT, "PLACE", AT(audit.event), 0, 0, COMMAND_WHY, NULL, NULL,
     "explain why the event at BATCH.BUNDLE.EVENT was rejected", NULL},
    {"set", 0, CLI_LIST, "NAME=VALUE", AT(set), 0, 0, COMMAND_WHATIF, NULL, NULL,
     "replay as if the genesis had given a parameter this value; may be repeated", NULL},
    {"without", 0, CLI_LIST, "PLACE", AT(without), 0, 0, COMMAND_WHATIF, NULL, NULL,
     "omit the events at BATCH, BATCH.BUNDLE or BATCH.BUNDLE.EVENT; may be repeated", NULL},
    {"batches", 0, CLI_TEXT, "DIR", AT(audit.batches), 0, 0, COMMAND_WHY, NULL, "DIR",
     "write the batches that changed the row to DIR/SEQUENCE.batch, byte for byte", NULL},
    {"check", 0, CLI_TEXT, "FILE", AT(audit.check), 0, 0, COMMAND_PROVE, NULL, "FILE", "check the proof in FILE",
     NULL},
    {"root", 0, CLI_TEXT, "HEX", AT(audit.root), 0, 0, COMMAND_PROVE, NULL, NULL,
     "the state root that the proof must have", NULL},
    {"expect-root", 0, CLI_TEXT, "HEX", AT(audit.root), 0, 0, COMMAND_PROVE, NULL, NULL, "the same as --root", NULL},
    {"seed", 0, CLI_NUMBER, "N", AT(audit.seed), 0, SEED_NONE - 1, COMMAND_GENERATE, NULL, NULL,
     "random seed", NULL},
    {"events", 0, CLI_NUMBER, "N", AT(audit.events), 1, UINT64_C(1) << 40, COMMAND_GENERATE, NULL, NULL,
     "number of events", NULL},
    {"shape", 0, CLI_TEXT, "NAME", AT(audit.shape), 0, 0, COMMAND_GENERATE, NULL, "quiet busy",
     "write what a storage network writes: quiet or busy", NULL},
    {"signed", 0, CLI_NUMBER, "P", AT(audit.signatures), 0, 100, COMMAND_GENERATE, NULL, NULL,
     "author signatures per 100 events (default 10)", NULL},
    {"families", 0, CLI_TEXT, "A,B", AT(audit.families), 0, 0, COMMAND_GENERATE, NULL, NULL,
     "generate only these event families", NULL},
    {"protocol", 0, CLI_TEXT, "X.Y.Z", AT(audit.protocol), 0, 0, COMMAND_GENERATE, NULL, NULL,
     "protocol version of the network (default 1.0.0)", NULL},
    {"events-per-batch", 0, CLI_NUMBER, "N", AT(audit.per_batch), 1, 65535, COMMAND_GENERATE | COMMAND_IMPORT, NULL,
     NULL, "events per batch (default: generate 1000, import 256)", NULL},
    {"output", 'o', CLI_TEXT, "FILE", AT(audit.output), 0, 0, WRITING | COMMAND_RECORD, NULL, "FILE",
     "output file; a name that ends in / is a log directory", NULL},
    {"output", 'o', CLI_TEXT, "FILE", AT(audit.output), 0, 0, COMMAND_COSIGN, NULL, "FILE",
     "file for the cosignature, or - for standard output", NULL},
    {"output", 'o', CLI_TEXT, "DIR", AT(audit.output), 0, 0, COMMAND_SHARD, NULL, "DIR",
     "plan: directory for the plan and the results", NULL},
    {"force", 0, CLI_FLAG, NULL, AT(audit.force), 0, 0, COMMAND_SHARD, NULL, NULL,
     "plan: replace an existing plan; run: ignore the task's earlier result", NULL},
    {"force", 0, CLI_FLAG, NULL, AT(audit.force), 0, 0, WRITING | COMMAND_REPLAY | COMMAND_RECORD | COMMAND_COSIGN, NULL, NULL,
     "overwrite an existing output file", NULL},
    {"json", 0, CLI_FLAG, NULL, AT(audit.json), 0, 0,
     COMMAND_SHARD | COMMAND_REPORT | COMMAND_EXPORT | COMMAND_REPLAY | COMMAND_CHECKPOINT | COMMAND_DIFF | COMMAND_BISECT | COMMAND_WHATIF |
         COMMAND_DOCTOR | COMMAND_OUTAGE | COMMAND_COSIGN | COMMAND_AUDIT | COMMAND_SNAPSHOT,
     NULL, NULL, "print one JSON object on standard output", NULL},
    {"json", 0, CLI_FLAG, NULL, AT(audit.json), 0, 0, LISTING | COMMAND_STATEMENT, NULL, NULL, "the same as --format json", NULL},
    {"json", 0, CLI_FLAG, NULL, AT(audit.json), 0, 0, COMMAND_PROVE, NULL, NULL, "print JSON, which is also the default", NULL},
    {"progress", 0, CLI_TEXT, "WHEN", AT(progress), 0, 0, COMMAND_SHARD | LONG | COMMAND_FIXTURE, NULL, "auto always never",
     "show progress: auto (default: a bar on a terminal, otherwise a line every 30 s), always or never", NULL},
    {"verbose", 'v', CLI_FLAG, NULL, AT(audit.verbose), 0, 0, COMMAND_SHARD | COMMAND_REPLAY, NULL, NULL,
     "also print every rejection reason, the root of each role and the other hashes", NULL},
    {"quiet", 'q', CLI_FLAG, NULL, AT(quiet), 0, 0, COMMAND_SHARD | LONG | COMMAND_FIXTURE | COMMAND_DOCTOR | COMMAND_OUTAGE,
     NULL, NULL,
     "suppress progress and notes, but not errors", NULL},
    {"no-color", 0, CLI_FLAG, NULL, AT(no_color), 0, 0, CLI_ALL, NULL, NULL,
     "disable colour (also set by $NO_COLOR)", NULL},
    {.name = NULL}};
#undef AT

/* ---- the command again ------------------------------------------------------------------------ */

/* Without the path of a URL: there may be a key in it. */
static void add_argument(struct shell_line *l, const char *argument)
{
    char shown[CLI_ARGUMENT_MAX + 8];
    const char *host = strstr(argument, "://");
    const char *path = host ? host + 3 + strcspn(host + 3, "/?") : "";
    size_t len = strcspn(path, "?");
    if (len > 1) snprintf(shown, sizeof shown, "%.*s/...%s", (int)(path - argument), argument, path + len);
    shell_line_add(l, len > 1 ? shown : argument);
}

void options_command_line(int argc, char **argv, char *out, size_t cap)
{
    struct shell_line line = {out, 0, cap};
    shell_line_add(&line, "dsdn-replay");
    for (int i = 1; i < argc; i++)
        if (strcmp(argv[i], "--resume") != 0) add_argument(&line, argv[i]);
    shell_line_end(&line);
}
