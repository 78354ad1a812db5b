#include "apps/replay/options.h"

#include "apps/cli/catalogue.h"
#include "apps/replay/commands.h"
#include "products/audit/tell/shell_line.h"
#include "log/base.h"
#include "net/url.h"
#include "products/compute/wasi/envelope.h"

#include <ctype.h>

#define READING                                                                                              \
    (COMMAND_REPLAY | COMMAND_EXPORT | COMMAND_INSPECT | COMMAND_CHECKPOINT | COMMAND_PROVE |                \
     COMMAND_QUERY | COMMAND_WHY | COMMAND_DIFF | COMMAND_BISECT | COMMAND_WHATIF | COMMAND_REPORT |         \
     COMMAND_SERVE | COMMAND_AUDIT | COMMAND_FIXTURE | COMMAND_STATEMENT | COMMAND_INVOICE)
#define STATEFUL                                                                                             \
    (COMMAND_REPLAY | COMMAND_INSPECT | COMMAND_CHECKPOINT | COMMAND_PROVE | COMMAND_QUERY | COMMAND_WHY |   \
     COMMAND_REPORT | COMMAND_AUDIT | COMMAND_STATEMENT | COMMAND_EXPORT)
#define LISTING (COMMAND_INSPECT | COMMAND_QUERY | COMMAND_WHY)
#define WRITING                                                                                              \
    (COMMAND_GENERATE | COMMAND_IMPORT | COMMAND_EXPORT | COMMAND_CHECKPOINT | COMMAND_PROVE |               \
     COMMAND_REPORT | COMMAND_CAPSULE | COMMAND_STATEMENT | LISTING)
#define LONG    (COMMAND_COSIGN | COMMAND_REPLAY | COMMAND_DIFF | COMMAND_BISECT | COMMAND_WHATIF | COMMAND_RECORD | COMMAND_AUDIT | COMMAND_ANSWER | COMMAND_INVOICE | WRITING)
#define JUDGING (COMMAND_REPLAY | COMMAND_REPORT | COMMAND_CAPSULE | COMMAND_COSIGN | COMMAND_SHARD | COMMAND_STATEMENT | COMMAND_EXPORT | COMMAND_SERVE)
#define LAYERED (READING | COMMAND_RECORD | COMMAND_DOCTOR | COMMAND_COSIGN | COMMAND_ANSWER)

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
     "audit: also check all hashes, signatures, declared roots, invariants and the container\n"
     "The signatures are those of batches and transactions. The invariants include the token supply and the "
     "limits on minting.\n"
     "To audit a real network, give its ticket as SOURCE, or another source that has Celestia proofs. Name "
     "the network with --genesis or --expect-root, or the status is 6. Check the Celestia chain with a "
     "recent --trusted-header, or with an independent node as --witness. Give --state, so that the next "
     "audit continues where this one ended.", NULL},
    {"verify", 0, CLI_FLAG, NULL, AT(audit.verify), 0, 0, COMMAND_SERVE, NULL, NULL,
     "audit the log first, and show the verdict above every page", NULL},
    {"hashes", 0, CLI_FLAG, NULL, AT(audit.hashes), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "also check body hashes and compute event ids, but skip signatures", NULL},
    {"from", 0, CLI_TEXT, "PLACE", AT(audit.from), 0, 0,
     COMMAND_REPORT | COMMAND_STATEMENT | COMMAND_REPLAY | COMMAND_INSPECT | COMMAND_AUDIT | COMMAND_EXPORT | COMMAND_FIXTURE,
     NULL, NULL,
     "start at a date or time, genesis, seq:N, height:N or checkpoint:FILE\n"
     "`height:N` is the first batch whose origin is at that Celestia height or later. Earlier batches are "
     "replayed and checked, but not counted.\n"
     "If the source has the earlier batches and their proofs, a checkpoint only names a batch, and must "
     "equal the state there. Otherwise the checkpoint is taken on trust. A plain replay "
     "starts from the latest verified checkpoint of a log directory.", NULL},
    {"from", 0, CLI_TEXT, "PLACE", AT(audit.from), 0, 0, COMMAND_CAPSULE, NULL, NULL,
     "start the report at a date or time, seq:N or height:N; earlier batches are still included", NULL},
    {"published", 0, CLI_TEXT, "URL", AT(audit.published), 0, 0, COMMAND_CAPSULE, NULL, NULL,
     "name the network's published days in the capsule, in place of its batches and proofs\n"
     "The recipient's browser reads the days from URL, up to the last header of your audit. So the capsule "
     "stays small for any period. The days must already reach that header.", NULL},
    {"from", 0, CLI_READ, "checkpoint:FILE", 0, 0, 0,
     COMMAND_CHECKPOINT | COMMAND_PROVE | COMMAND_QUERY | COMMAND_WHY | COMMAND_DIFF | COMMAND_BISECT | COMMAND_WHATIF | COMMAND_SERVE,
     NULL, NULL,
     "start from this state, which is trusted unless SOURCE has Celestia proofs\n"
     "These commands take only a checkpoint. They compare it with the source if they can, and warn if they "
     "take it on trust.", read_checkpoint},
    {"to", 0, CLI_TEXT, "PLACE", AT(audit.to), 0, 0,
     COMMAND_REPORT | COMMAND_STATEMENT | COMMAND_REPLAY | COMMAND_EXPORT | COMMAND_INSPECT | COMMAND_AUDIT | COMMAND_COSIGN |
         COMMAND_CAPSULE | COMMAND_FIXTURE,
     NULL, NULL,
     "stop after a month or date (2026-03-01, UTC), an ISO 8601 time, seq:N or height:N\n"
     "The exit status is 6 if the range is empty, or if nothing shows that the source has all of it. A date "
     "or time needs a later batch that is final on Celestia, and a height needs proofs up to it. With "
     "--require authorised, a signed later batch is enough.\n"
     "If the time is within --timeout of the present, a Celestia node or peers are asked again until they "
     "have a later batch.", NULL},
    {"to", 0, CLI_TEXT, "PLACE", AT(audit.to), 0, 0, COMMAND_DIFF | COMMAND_BISECT | COMMAND_WHATIF | COMMAND_INVOICE, NULL,
     NULL, "stop after a month or date (2026-03-01, UTC), an ISO 8601 time or seq:N", NULL},
    {"to", 0, CLI_TEXT, "PLACE", AT(audit.to), 0, 0, COMMAND_RECORD, NULL, NULL,
     "stop after a month or date (2026-03-01, UTC), an ISO 8601 time or height:N\n"
     "With a date or time, the recording ends at the first signed height after a later batch.", NULL},
    {"to", 0, CLI_TEXT, "PLACE", AT(audit.to), 0, 0, COMMAND_SHARD, NULL, NULL,
     "plan, for a Celestia node: stop after a date, an ISO 8601 time or height:N\n"
     "The plan ends at the first height after that time, and omits batches that reached Celestia later.", NULL},
    {"type", 0, CLI_TEXT, "TYPE,...", AT(audit.types), 0, 0, COMMAND_AUDIT, NULL,
     "slash stake self_dealing user_delete da_sync governance committee_rotation fallback compute_challenge",
     "print only records of these types, such as slash,governance\n"
     "The types are slash, stake, self_dealing, user_delete, da_sync, governance, committee_rotation, "
     "fallback and compute_challenge.", NULL},
    {"validator", 0, CLI_TEXT, "KEY", AT(audit.validator), 0, 0, COMMAND_AUDIT, NULL, NULL,
     "also require that this validator mirrored the file, and posted no wrong entry\n"
     "The exit status is 6 if it did not mirror the file, and 3 if it posted a wrong entry.", NULL},
    {"at", 0, CLI_TEXT, "PLACE", AT(audit.at), 0, 0,
     COMMAND_CHECKPOINT | COMMAND_PROVE | COMMAND_QUERY | COMMAND_WHY, NULL, NULL,
     "use the state after a month or date (2026-03-01, UTC), an ISO 8601 time, seq:N or tip (default)", NULL},
    {"roles", 0, CLI_TEXT, "A,B", AT(audit.roles), 0, 0, COMMAND_SHARD | COMMAND_REPLAY, NULL, NULL,
     "print the roots of these roles (groups of tables)", NULL},
    {"genesis", 0, CLI_TEXT, "FILE|HASH", AT(audit.genesis), 0, 0, COMMAND_CAPSULE | COMMAND_SHARD | LAYERED | COMMAND_OUTAGE, NULL, "FILE",
     "the network that SOURCE must belong to: its genesis file, or its genesis hash\n"
     "A Celestia node, and any other source that has no genesis of its own, needs the file.", NULL},
    {"reading-key", 0, CLI_TEXT, "FILE", AT(audit.reading_key), 0, 0, COMMAND_CAPSULE | COMMAND_SHARD | COMMAND_SNAPSHOT | LAYERED, NULL, "FILE",
     "the key that opens a private ledger up to a date\n"
     "The source ends two minutes before the key's last day does. The exit status is 6 without the ledger's key, "
     "and if the command needs later heights. A period is closed by a later batch, so its key must reach past it. "
     "Only their owner can read the files that the command creates. The option is refused for a public log.", NULL},
    {"trusted-header", 0, CLI_TEXT, "HEIGHT:HASH", AT(audit.trusted_header), 0, 0, COMMAND_CAPSULE | COMMAND_SHARD | LAYERED | COMMAND_OUTAGE, NULL,
     NULL,
     "Celestia header to trust, or `node` for the node's head (default: the ticket's or the genesis')\n"
     "It is also compared with a saved log. The status is 3 if the chain has another header at that height, "
     "and 6 if that cannot be found out. `node` trusts the node's head, limits the assurance to "
     "`authorised`, and cannot be used with --state.", NULL},
    {"trusted-state", 0, CLI_TEXT, "ROOT:FILE", AT(audit.trusted_state), 0, 0, COMMAND_SHARD | READING, NULL, NULL,
     "start from this checkpoint or archive if the node has pruned earlier heights\n"
     "An archive must start at batch 0. Get ROOT from a source that you trust.", NULL},
    {"trusted-validators", 0, CLI_TEXT, "KEY,...", AT(audit.trusted_validators), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "trust --trusted-state FILE if more than two thirds of these validators confirm it\n"
     "FILE then needs no root. This option requires --trusted-header.",
     NULL},
    {"trusted-validators", 0, CLI_TEXT, "KEY,...", AT(audit.trusted_validators), 0, 0, COMMAND_OUTAGE, NULL, NULL,
     "members of the certifying quorum set, if the file does not link it to the genesis", NULL},
    CLI_CATALOGUE(LAYERED | COMMAND_SHARD | COMMAND_FIXTURE | COMMAND_EXPLAIN | COMMAND_SNAPSHOT),
    CLI_CA_FILE(COMMAND_CAPSULE | COMMAND_SHARD | LAYERED),
    {"token-file", 0, CLI_TEXT, "FILE", AT(audit.token_file), 0, 0, COMMAND_CAPSULE | COMMAND_SHARD | LAYERED, NULL, "FILE",
     "file with the Celestia node's auth token (default: $DA_AUTH_TOKEN)\n"
     "The token goes to one node: to SOURCE, or if that is no node, to the witness on this machine. To give any other node a "
     "token, end its URL with #token-file=FILE. A file is read again if the node refuses its token.", NULL},
    {"witness", 0, CLI_LIST, "URL", AT(witness), 0, 0, COMMAND_CAPSULE | COMMAND_SHARD | LAYERED, NULL, NULL,
     "check the headers of SOURCE with this independent Celestia node; may be repeated\n"
     "A different header ends the run with status 3. The status is 6 unless one node confirms a header, "
     "also for a source without proofs. A light node can confirm an old period, if the source reaches the "
     "headers that it still has. With --state, a confirmation is saved, and so is a contradiction, until a "
     "later confirmation clears it.", NULL},
    {"mirror", 0, CLI_LIST, "URL", AT(mirror), 0, 0, LAYERED & ~(uint64_t)COMMAND_DOCTOR, NULL, NULL,
     "another copy of a folder of days, as a URL or a path; may be repeated\n"
     "A day that is missing or wrong is taken from the next copy, and the longest copy is read to its end.", NULL},
    {"timeout", 0, CLI_NUMBER, "SECONDS", AT(audit.timeout), 1, 86400, COMMAND_CAPSULE | COMMAND_SHARD | (LAYERED & ~COMMAND_FIXTURE), NULL, NULL,
     "give up when nothing has arrived for this long (default 150)\n"
     "It is refused for a file, a directory or a fallback layer.", NULL},
    {"expect-root", 0, CLI_TEXT, "HEX", AT(audit.expect_root), 0, 0,
     COMMAND_SHARD | COMMAND_CAPSULE | COMMAND_REPORT | COMMAND_EXPORT | COMMAND_REPLAY | COMMAND_CHECKPOINT | COMMAND_COSIGN, NULL, NULL,
     "exit with status 3 unless this is the state root", NULL},
    {"known", 0, CLI_TEXT, "FILE", AT(audit.known), 0, 0, COMMAND_STATEMENT | COMMAND_CAPSULE | COMMAND_SHARD | COMMAND_REPORT | COMMAND_EXPORT | COMMAND_REPLAY | COMMAND_COSIGN, NULL, "FILE",
     "acknowledge the misconduct whose IDs are listed in FILE; it is still reported\n"
     "Acknowledged cases no longer affect the exit status. They may also be breaches of a ledger's books or "
     "invariants. Each line starts with an ID from the report, or with a validator's key, which stands for "
     "all its wrong roots. The rest of the line is a comment. A wrong root from the sequencer, or from over "
     "a third of the voting power, cannot be acknowledged.", NULL},
    {"rules", 0, CLI_TEXT, "FILE", AT(audit.rules), 0, 0, JUDGING, NULL, "FILE",
     "acknowledge the ledger's later modules whose SHA-256 are listed in FILE\n"
     "New rules can rewrite any row. So an audit exits with 6 for every module after the one of the genesis, and "
     "for every adoption or change of approvers, until it is acknowledged. Each line starts with a hash from "
     "the report, or from sha256sum. The rest of the line is a comment. Acknowledged changes are still reported.", NULL},
    {"trust-approver", 0, CLI_LIST, "KEY,...", AT(trust_approver), 0, 0, JUDGING, NULL, NULL,
     "acknowledge a ledger's new rules if these approvers agreed; may be repeated\n"
     "A module counts as acknowledged if the approvals of trusted keys alone were enough for it. An adoption or "
     "a change of approvers counts if all of the new ones are trusted.", NULL},
    {"cosigners", 0, CLI_TEXT, "FILE", AT(audit.cosigners), 0, 0, COMMAND_REPLAY | COMMAND_CHECKPOINT, NULL, "FILE",
     "require cosignatures from enough of the auditors listed in FILE\n"
     "FILE lists the auditors' keys, a threshold and an assurance. With --verify, the cosignatures must be "
     "for the last state, or for the checkpoint that the run starts from. With `checkpoint import` and "
     "`checkpoint info`, they must be for the checkpoint. Below the threshold, the exit status is 3 if a "
     "listed auditor signed a different root, and 6 otherwise. Such a run cannot be resumed.", NULL},
    {"cosignatures", 0, CLI_TEXT, "FILE", AT(audit.cosignatures), 0, 0, COMMAND_REPLAY | COMMAND_CHECKPOINT, NULL, "FILE",
     "for --cosigners: all the auditors' cosignatures, concatenated into one file\n"
     "The file has one on each line.", NULL},
    {"sample", 0, CLI_NUMBER, "N", AT(audit.sample), 1, UINT32_MAX, COMMAND_REPLAY, NULL, NULL,
     "with --verify: verify only N randomly chosen ranges between declared roots\n"
     "The ranges are drawn without replacement.", NULL},
    {"confidence", 0, CLI_TEXT, "P", AT(audit.confidence), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "with --verify: sample enough ranges to find a wrong one with probability P, such as 0.99\n"
     "The program draws the fewest ranges that are enough if the share given by --of is wrong.", NULL},
    {"of", 0, CLI_TEXT, "SHARE", AT(audit.of), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "for a sample: assume that this share of the ranges is wrong (default 0.01)\n"
     "This number and that of --confidence may have up to six decimal places.", NULL},
    {"checkpoints", 0, CLI_TEXT, "DIR", AT(audit.checkpoints), 0, 0, COMMAND_REPLAY, NULL, "DIR",
     "verify in parallel between these untrusted checkpoints; for a sample, those of the declared roots\n"
     "DIR has the files that --keep-checkpoints wrote, under their original names. For a sample of a log "
     "directory, the default is checkpoints inside it. A folder of days and a coordinator have their own "
     "checkpoints, which are used without this option.\n"
     "A wrong checkpoint costs only time, and the report is the same as that of one pass. For a file or a log "
     "directory, it is refused together with an option that needs every batch in order, or only a part of "
     "the log. One thread still makes one pass, and so does a log that an earlier run has saved.", NULL},
    {"seed", 0, CLI_NUMBER, "N", AT(audit.seed), 0, SEED_NONE - 1, COMMAND_REPLAY, NULL, NULL,
     "repeat the sample that had this seed (default: system randomness)", NULL},
    {"seed-from", 0, CLI_TEXT, "celestia:URL", AT(audit.seed_from), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "take the seed of a sample from the next header of this Celestia node\n"
     "The program waits for that header, and uses its hash instead of the system's randomness. This "
     "requires --genesis. The node's head is trusted unless --trusted-header is given.", NULL},
    {"key", 0, CLI_TEXT, "FILE", AT(audit.key), 0, 0, COMMAND_COSIGN, NULL, "FILE",
     "the auditor's key file, which `dsdn key FILE` creates", NULL},
    {"keep-checkpoints", 0, CLI_TEXT, "DIR", AT(audit.keep_checkpoints), 0, 0, COMMAND_REPLAY | COMMAND_COSIGN, NULL, "DIR",
     "while verifying, write a checkpoint to DIR at every batch whose root can be declared\n"
     "These batches are the multiples of `attest_every`. The files are named DIR/SEQUENCE.checkpoint, with "
     "SEQUENCE padded with zeros to twelve digits. If DIR is a folder of days, only those that a "
     "coordinator would publish are written, and listed in checkpoints.txt.", NULL},
    {"root-every", 0, CLI_NUMBER, "N", AT(audit.root_every), 1, UINT64_MAX, COMMAND_REPLAY, NULL, NULL,
     "compute the root after every N batches", NULL},
    {"fingerprint", 0, CLI_FLAG, NULL, AT(audit.fingerprint), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "compute the row-change hash of every batch", NULL},
    {"digest", 0, CLI_FLAG, NULL, AT(audit.digest), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "print the state digest of the neutral bench format", NULL},
    {"receipts", 0, CLI_FLAG, NULL, AT(audit.receipts), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "total the receipts in the range and check that the sums add up", NULL},
    {"reexecute", 0, CLI_FLAG, NULL, AT(audit.reexecute), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "with --verify: re-execute the workloads in the range and compare their results\n"
     "Only WebAssembly workloads are run, up to 16 at a time. The exit status is 3 if a result is wrong, "
     "and 6 if a workload could not be run.", NULL},
    {"objects", 0, CLI_TEXT, "DIR", AT(audit.objects), 0, 0, COMMAND_REPLAY, NULL, "DIR",
     "for --reexecute: directory with the modules, inputs and stores, under any names", NULL},
    {"preconfirmation", 0, CLI_TEXT, "FILE", AT(audit.preconfirmation), 0, 0, COMMAND_REPLAY, NULL, "FILE",
     "with --verify: say whether each preconfirmation in FILE is kept, rejected, pending, lapsed or broken\n"
     "FILE has up to 100,000 of them, as JSON objects one after another or in an array. The exit status is "
     "0 only if all are kept. It is 3 if one is broken, 6 if one has lapsed, promised a rejection or could not be checked, and "
     "otherwise 2 if one is pending. Such a run cannot be resumed. See "
     "docs/guide/investigate.md#check-a-preconfirmation.", NULL},
    {"allow-rejected", 0, CLI_FLAG, NULL, AT(audit.allow_rejected), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "with --preconfirmation: count a promised rejection as kept, to check the sequencer and not a payment", NULL},
    {"jobs", 'j', CLI_NUMBER, "N", AT(audit.jobs), 1, JOBS_MAX, COMMAND_SHARD | STATEFUL | COMMAND_ANSWER | COMMAND_COSIGN | COMMAND_CAPSULE | COMMAND_FIXTURE, NULL, NULL,
     "number of threads (default: one per processor)\n"
     "With `fixture`, it is the number of stories that are played at once. Results do not depend on it.", NULL},
    {"max-errors", 0, CLI_NUMBER, "N", AT(audit.max_errors), 1, 1000000, COMMAND_SHARD | COMMAND_REPORT | COMMAND_REPLAY, NULL,
     NULL,
     "stop after N errors (default 1)\n"
     "Batches after the first error are checked without state. A wrong declared root does not stop the "
     "replay.", NULL},
    {"repeat", 0, CLI_NUMBER, "N", AT(audit.repeat), 1, 1000000, COMMAND_REPLAY, NULL, NULL,
     "replay the range N times; all roots must match", NULL},
    {"perturb", 0, CLI_FLAG, NULL, AT(audit.perturb), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "with --repeat: vary threads, table capacities, hash seeds and memory addresses", NULL},
    {"require", 0, CLI_TEXT, "LEVEL", AT(audit.require), 0, 0, COMMAND_SHARD | COMMAND_CAPSULE | COMMAND_COSIGN | (READING & ~(COMMAND_DIFF | COMMAND_BISECT)), NULL,
     "consistent authorised included canonical",
     "accept this assurance, and no less: consistent, authorised, included or canonical\n"
     "`consistent` means that the hashes agree, `authorised` that the signatures are valid, `included` that "
     "the batches are on Celestia, and `canonical` that nothing is left out. The first two also read batches "
     "that no proof shows, and need no --genesis. With --verify, the default is `canonical` for a network on "
     "Celestia, and `authorised` otherwise.",
     NULL},
    {"events-out", 0, CLI_TEXT, "FILE", AT(audit.events_out), 0, 0, COMMAND_REPLAY, NULL, "FILE",
     "write findings, roots and fingerprints to FILE as NDJSON, as they are found\n"
     "A resumed run appends to the file. So does --follow without --force, and it may then repeat lines. "
     "The file may be rotated while the program runs.", NULL},
    {"state", 0, CLI_TEXT, "DIR", AT(audit.state), 0, 0, COMMAND_CAPSULE | COMMAND_SHARD | (LAYERED & ~(uint64_t)(COMMAND_RECORD | COMMAND_ANSWER | LISTING)), NULL, "DIR",
     "directory for the progress of an interrupted run and the log read from Celestia\n"
     "For a ticket, a Celestia source or a folder of days, DIR stores the log, the evidence of misconduct "
     "and the audited state. The next run continues from them, and gives the same verdict as a fresh run. "
     "If they could change that verdict, as with --to below the saved progress, it reads the source from "
     "its start. --verify of an archive or a data directory with proofs needs this option to resume among "
     "the proofs.\n"
     "Without this option, a log directory keeps the progress in progress inside it. --verify of a ticket, "
     "a Celestia source or a folder of days keeps it in $XDG_CACHE_HOME/dsdn or ~/.cache/dsdn until there "
     "is a verdict, so the same command continues after an interruption. A local folder of days is not "
     "copied there for a whole audit, so it continues only if it is verified in parallel ranges.", NULL},
    {"state", 0, CLI_TEXT, "DIR", AT(audit.state), 0, 0, COMMAND_RECORD, NULL, "DIR",
     "directory for what makes extending the archive fast (default: beside it)", NULL},
    {"state", 0, CLI_TEXT, "DIR", AT(audit.state), 0, 0, LISTING, NULL, "DIR",
     "keep an index here (default for large logs: ~/.cache/dsdn), and the log read from Celestia\n"
     "The index is in DIR/questions, and lets later questions be answered without a replay.", NULL},
    {"no-cache", 0, CLI_FLAG, NULL, AT(audit.no_cache), 0, 0, LISTING | COMMAND_PROVE | COMMAND_CHECKPOINT, "DSDN_NO_CACHE", NULL,
     "replay the log; neither read nor write an index", NULL},
    {"state-dir", 0, CLI_TEXT, "DIR", AT(state_dir), 0, 0,
     READING | COMMAND_ANSWER | COMMAND_COSIGN | COMMAND_SHARD, NULL, "DIR",
     "keep the state in scratch files in DIR, so that it can exceed the memory; saves no progress\n"
     "The files have no names, and vanish when the program ends; to save progress, use --state. If that "
     "disk is full, the status is 2. Of the `shard` commands, `run` and `merge` take it.", NULL},
    {"data", 0, CLI_TEXT, "DIR", AT(audit.state), 0, 0, COMMAND_DOCTOR, NULL, "DIR",
     "also test the next heights needed by the daemon with this data directory", NULL},
    {"resume", 0, CLI_FLAG, NULL, AT(audit.resume), 0, 0, COMMAND_REPLAY | COMMAND_EXPORT | COMMAND_RECORD, NULL,
     NULL, "resume an interrupted run", NULL},
    {"follow", 0, CLI_FLAG, NULL, AT(audit.follow), 0, 0, COMMAND_REPLAY | COMMAND_INSPECT, NULL, NULL,
     "keep reading new batches from a log directory, or from Celestia with --state\n"
     "The program ends when it is interrupted, finds a fault or reaches --to. A ticket also works with "
     "--state. A replay goes on after misconduct, rollbacks and outages of the source, and reads --known "
     "again when it changes. It reads no proofs from a directory, so an audit or a question of one needs "
     "--require authorised.", NULL},
    {"http", 0, CLI_TEXT, "HOST:PORT", AT(http), 0, 0, COMMAND_REPLAY, NULL, NULL,
     "with --verify --follow: serve the verdict at /metrics, for Prometheus\n"
     "After a fault, the program keeps serving until it is interrupted.", NULL},
    {"shards", 0, CLI_NUMBER, "N", AT(audit.shards), 1, 1000, COMMAND_SHARD, NULL, NULL, "plan: number of tasks", NULL},
    {"checkpoints", 0, CLI_TEXT, "DIR", AT(audit.checkpoints), 0, 0, COMMAND_SHARD, NULL, "DIR",
     "plan: start tasks from these checkpoints, which need not be trusted\n"
     "DIR has the files that --keep-checkpoints wrote, under their original names.", NULL},
    {"source", 0, CLI_TEXT, "SOURCE", AT(audit.source), 0, 0, COMMAND_SHARD, NULL, "FILE",
     "run, merge: read this copy of the log, or this Celestia node, in place of the plan's\n"
     "It is required if the node's URL has a path, which a plan never contains.", NULL},
    {"expect-plan", 0, CLI_TEXT, "HEX", AT(audit.expect_plan), 0, 0, COMMAND_SHARD, NULL, NULL,
     "run, merge: refuse a plan without this checksum, which `shard plan` prints\n"
     "--worker-key and --workers require it.", NULL},
    {"worker-key", 0, CLI_TEXT, "FILE", AT(audit.worker_key), 0, 0, COMMAND_SHARD, NULL, "FILE",
     "run: sign the result with this key file", NULL},
    {"workers", 0, CLI_TEXT, "KEY,...", AT(audit.workers), 0, 0, COMMAND_SHARD, NULL, NULL,
     "merge: accept only results signed by these public keys", NULL},
    {"input", 0, CLI_LIST, "FILE", AT(inputs), 0, 0, COMMAND_EXEC, NULL, "FILE", "the program's input; for diff, give one per run", NULL},
    {"store", 0, CLI_TEXT, "FILE", AT(audit.store), 0, 0, COMMAND_EXEC, NULL, "FILE", "the program's initial store", NULL},
    {"steps", 0, CLI_NUMBER, "N", AT(audit.steps), 1, 1ull << 35, COMMAND_EXEC, NULL, NULL,
     "instruction limit (default 10000000000)", NULL},
    {"dir", 0, CLI_LIST, "DIR[::/PATH]", AT(folders), 0, 0, COMMAND_EXEC, NULL, "DIR",
     "WASI: give the program the files of this folder, in /in or in PATH; repeatable\n"
     "This option, --data, --env, --seed, --time and --reserve work as they do for `dsdn run`, but the seed and the time have fixed defaults.", NULL},
    {"data", 0, CLI_TEXT, "DIR", AT(audit.wasi.data), 0, 0, COMMAND_EXEC, NULL, "DIR",
     "WASI: the initial content of /data; the folder is not changed", NULL},
    {"env", 0, CLI_READS, "NAME=VALUE", 0, 0, 0, COMMAND_EXEC, NULL, NULL,
     "an environment variable for a WASI program; repeatable up to 256 times", read_variable},
    {"seed", 0, CLI_TEXT, "TEXT", AT(audit.wasi.seed), 0, 0, COMMAND_EXEC, NULL, NULL, "WASI: the seed of the random bytes", NULL},
    {"time", 0, CLI_NUMBER, "SECONDS", AT(audit.wasi.start_s), 1, DSDN_WASI_START_S_MAX, COMMAND_EXEC, NULL, NULL,
     "WASI: where the clock starts, in seconds since 1970 (default: 2026-01-01)", NULL},
    {"reserve", 0, CLI_NUMBER, "MIB", AT(audit.wasi.reserve_mb), 1, 63, COMMAND_EXEC, NULL, NULL,
     "WASI: the part of the 64 MiB of memory that holds /tmp and the names of files (default 4)", NULL},
    {"newest", 0, CLI_FLAG, NULL, AT(newest), 0, 0, COMMAND_FIXTURE, NULL, NULL,
     "check, coverage: play each story under the newest protocol too\n"
     "The story's assertions are checked then, but not its hashes. A story that says `superseded by` must "
     "fail there, and its successor must pass. `fixture coverage` counts only what happens under the newest "
     "protocol.", NULL},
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
    {"junit", 0, CLI_TEXT, "FILE", AT(junit), 0, 0, COMMAND_FIXTURE, NULL, "FILE",
     "check: also write the results as JUnit XML\n"
     "An existing FILE is replaced.", NULL},
    {"where", 0, CLI_TEXT, "EXPR", AT(audit.where), 0, 0, COMMAND_FIXTURE, NULL, NULL,
     "extract, minimize: the story is about the events that match EXPR, as in `inspect`", NULL},
    {"output", 'o', CLI_TEXT, "DIR", AT(audit.output), 0, 0, COMMAND_FIXTURE, NULL, "DIR", "extract, minimize, fuzz: folder for the new fixture", NULL},
    {"force", 0, CLI_FLAG, NULL, AT(audit.force), 0, 0, COMMAND_FIXTURE, NULL, NULL, "replace a fixture in that folder", NULL},
    {"listen", 0, CLI_TEXT, "HOST:PORT", AT(listen), 0, 0, COMMAND_SERVE, NULL, NULL,
     "address to listen on (default 127.0.0.1:45832); port 0 picks a free port", NULL},
    {"where", 0, CLI_TEXT, "EXPR", AT(audit.where), 0, 0, COMMAND_INSPECT, NULL, NULL,
     "list only events that match EXPR\n"
     "An expression compares the fields `seq index bundle event place time type family author "
     "transaction_id outcome code`, or `payload.FIELD`. The operators are `== != < <= > >=`, and `=~` for a glob. Combine "
     "comparisons with `&& || !` and parentheses. Write ids as bare hex or as addresses, and put strings and dates in "
     "quotes. The value of an enumeration may be named, as in `payload.status == Active`.", NULL},
    {"format", 0, CLI_TEXT, "FORMAT", AT(audit.format), 0, 0, LISTING, NULL, "table json ndjson csv sqlite story",
     "table (default), json, ndjson, csv or sqlite; why: story (default on a terminal), ndjson or json\n"
     "The extension of --output sets the default. Without a terminal, the default of `why` is `ndjson`.\n"
     "In JSON, 64-bit integers are strings, and the member `names` names the values of enumerations.\n"
     "CSV follows RFC 4180, in UTF-8, with a header line. An absent value is empty, and an empty string is "
     "`\"\"`. Text that starts with one of `= + - @ '`, a tab or a newline is prefixed with an apostrophe, "
     "so that spreadsheets do not run it.\n"
     "SQLite output requires --output and has one table. Numbers above 2^63-1 are stored as text.",
     NULL},
    {"format", 0, CLI_TEXT, "FORMAT", AT(audit.format), 0, 0, COMMAND_STATEMENT, NULL, "text csv json",
     "text, csv or json (default: by the output's extension, otherwise text)", NULL},
    {"format", 0, CLI_TEXT, "FORMAT", AT(audit.format), 0, 0, COMMAND_EXPORT, NULL, "archive sqlite",
     "archive (default) or sqlite", NULL},
    {"account", 0, CLI_TEXT, "KEY", AT(audit.key), 0, 0, COMMAND_STATEMENT, NULL, NULL,
     "an address, a public key in hex, or `treasury`; on a ledger, [TABLE.COLUMN:]KEY", NULL},
    {"account", 0, CLI_TEXT, "KEY,...", AT(audit.key), 0, 0, COMMAND_INVOICE, NULL, NULL,
     "addresses, or public keys in hex (default: all accounts)", NULL},
    {"from", 0, CLI_TEXT, "DATE", AT(audit.from), 0, 0, COMMAND_INVOICE, NULL, NULL,
     "begin the period with a month or date (2026-03-01, UTC) or an ISO 8601 time (default: the genesis)", NULL},
    {"table", 0, CLI_TEXT, "T", AT(audit.table), 0, 0, COMMAND_PROVE | COMMAND_QUERY | COMMAND_WHY, NULL, NULL,
     "table name", NULL},
    {"index", 0, CLI_TEXT, "NAME", AT(audit.index), 0, 0, COMMAND_QUERY, NULL, NULL,
     "order the rows by this index of the table, and then by their keys", NULL},
    {"prefix", 0, CLI_TEXT, "K", AT(audit.prefix), 0, 0, COMMAND_QUERY, NULL, NULL,
     "list only the rows with these values in the first columns of the index, or else of the key", NULL},
    {"view", 0, CLI_TEXT, "NAME", AT(audit.view), 0, 0, COMMAND_QUERY, NULL,
     "placement zone short heal deletion node nodes gate parameters",
     "view name: placement, zone, short, heal, deletion, node, nodes, gate or parameters", NULL},
    {"key", 0, CLI_TEXT, "K", AT(audit.key), 0, 0, COMMAND_PROVE | COMMAND_QUERY | COMMAND_WHY, NULL, NULL,
     "key of the row, or subject of the view\n"
     "Write the key columns in their declared order, joined by `/`, with ids in hex and strings "
     "percent-encoded.", NULL},
    {"event", 0, CLI_TEXT, "PLACE", AT(audit.event), 0, 0, COMMAND_WHY, NULL, NULL,
     "explain why the event at BATCH.BUNDLE.EVENT was rejected\n"
     "`inspect` shows these positions. PLACE may also be a transaction's ID, which stands for its first rejected event, or else its last.", NULL},
    {"set", 0, CLI_LIST, "NAME=VALUE", AT(set), 0, 0, COMMAND_WHATIF, NULL, NULL,
     "replay as if the genesis had given a parameter this value; may be repeated\n"
     "The events stay those of the log, although their authors might have acted differently.", NULL},
    {"without", 0, CLI_LIST, "PLACE", AT(without), 0, 0, COMMAND_WHATIF, NULL, NULL,
     "omit the events at BATCH, BATCH.BUNDLE or BATCH.BUNDLE.EVENT; may be repeated", NULL},
    {"batches", 0, CLI_TEXT, "DIR", AT(audit.batches), 0, 0, COMMAND_WHY, NULL, "DIR",
     "write the batches that changed the row to DIR/SEQUENCE.batch, byte for byte", NULL},
    {"check", 0, CLI_TEXT, "FILE", AT(audit.check), 0, 0, COMMAND_PROVE, NULL, "FILE", "check the proof in FILE",
     NULL},
    {"root", 0, CLI_TEXT, "HEX", AT(audit.root), 0, 0, COMMAND_PROVE, NULL, NULL,
     "the state root that the proof must have\n"
     "Without --check, the proof is written only if the state has this root.", NULL},
    {"expect-root", 0, CLI_TEXT, "HEX", AT(audit.root), 0, 0, COMMAND_PROVE, NULL, NULL, "the same as --root", NULL},
    {"seed", 0, CLI_NUMBER, "N", AT(audit.seed), 0, SEED_NONE - 1, COMMAND_GENERATE, NULL, NULL,
     "random seed", NULL},
    {"events", 0, CLI_NUMBER, "N", AT(audit.events), 1, UINT64_C(1) << 40, COMMAND_GENERATE, NULL, NULL,
     "number of events", NULL},
    {"shape", 0, CLI_TEXT, "NAME", AT(audit.shape), 0, 0, COMMAND_GENERATE, NULL, "quiet busy",
     "write what a storage network writes: quiet or busy\n"
     "The network has one sequencer key, and its log has uploads with their fees, rent "
     "and possession proofs. `quiet` has 15 uploads an hour, two events per batch and an empty batch every "
     "idle minute. `busy` has 30 events per batch. This option needs protocol 5.0.0 or later, and cannot be combined with "
     "--families, --signed or --events-per-batch.", NULL},
    {"signed", 0, CLI_NUMBER, "P", AT(audit.signatures), 0, 100, COMMAND_GENERATE, NULL, NULL,
     "author signatures per 100 events (default 10)", NULL},
    {"families", 0, CLI_TEXT, "A,B", AT(audit.families), 0, 0, COMMAND_GENERATE, NULL, NULL,
     "generate only these event families\n"
     "The families are node, chunk, system, upgrade, chain, audit, fallback and committee, and `all` means "
     "these. Two more need protocol 2.0.0 or later: paid (rent, receipts and workloads), and income (daily "
     "rewards), which must be used alone.", NULL},
    {"protocol", 0, CLI_TEXT, "X.Y.Z", AT(audit.protocol), 0, 0, COMMAND_GENERATE, NULL, NULL,
     "protocol version of the network (default: the newest)", NULL},
    {"events-per-batch", 0, CLI_NUMBER, "N", AT(audit.per_batch), 1, 65535, COMMAND_GENERATE | COMMAND_IMPORT, NULL,
     NULL, "events per batch (default: generate 1000, import 256)", NULL},
    {"output", 'o', CLI_TEXT, "FILE", AT(audit.output), 0, 0, WRITING | COMMAND_RECORD, NULL, "FILE",
     "output file; a name that ends in / is a log directory\n"
     "An empty directory also means a log directory, and `-` means standard output. The output is named "
     "FILE.partial until it is complete. An archive or checkpoint for a pipe or device is first built in "
     "TMPDIR.", NULL},
    {"output", 'o', CLI_TEXT, "FILE", AT(audit.output), 0, 0, COMMAND_COSIGN, NULL, "FILE",
     "file for the cosignature, or - for standard output", NULL},
    {"output", 'o', CLI_TEXT, "DIR", AT(audit.output), 0, 0, COMMAND_SHARD, NULL, "DIR",
     "plan: directory for the plan and the results", NULL},
    {"force", 0, CLI_FLAG, NULL, AT(audit.force), 0, 0, COMMAND_SHARD, NULL, NULL,
     "plan: replace an existing plan; run: ignore the task's earlier result", NULL},
    {"force", 0, CLI_FLAG, NULL, AT(audit.force), 0, 0, WRITING | COMMAND_REPLAY | COMMAND_RECORD | COMMAND_COSIGN, NULL, NULL,
     "overwrite an existing output file\n"
     "A partial file is overwritten too, but a log directory never is.", NULL},
    {"json", 0, CLI_FLAG, NULL, AT(audit.json), 0, 0,
     COMMAND_SHARD | COMMAND_REPORT | COMMAND_EXPORT | COMMAND_REPLAY | COMMAND_CHECKPOINT | COMMAND_DIFF | COMMAND_BISECT | COMMAND_WHATIF |
         COMMAND_DOCTOR | COMMAND_OUTAGE | COMMAND_COSIGN | COMMAND_AUDIT | COMMAND_SNAPSHOT,
     NULL, NULL,
     "print one JSON object on standard output\n"
     "The object is printed after a failure too. Its schema is docs/formats/dsdn-replay.schema.json.", NULL},
    {"json", 0, CLI_FLAG, NULL, AT(audit.json), 0, 0, LISTING | COMMAND_STATEMENT, NULL, NULL, "the same as --format json", NULL},
    {"json", 0, CLI_FLAG, NULL, AT(audit.json), 0, 0, COMMAND_INVOICE, NULL, NULL, "print one line of JSON for each account", NULL},
    {"json", 0, CLI_FLAG, NULL, AT(audit.json), 0, 0, COMMAND_PROVE, NULL, NULL, "print JSON, which is also the default", NULL},
    {"progress", 0, CLI_TEXT, "WHEN", AT(progress), 0, 0, COMMAND_SHARD | LONG | COMMAND_FIXTURE, NULL, "auto always never",
     "show progress: auto (default: a bar on a terminal, otherwise a line every 30 s), always or never", NULL},
    {"verbose", 'v', CLI_FLAG, NULL, AT(audit.verbose), 0, 0, COMMAND_SHARD | COMMAND_REPLAY, NULL, NULL,
     "also print every rejection reason, the root of each role and the other hashes\n"
     "The other hashes are the outcome transcript and the sum of event ids. The hashes are always printed "
     "when standard output is not a terminal.", NULL},
    {"quiet", 'q', CLI_FLAG, NULL, AT(quiet), 0, 0, COMMAND_SHARD | LONG | COMMAND_FIXTURE | COMMAND_DOCTOR | COMMAND_OUTAGE,
     NULL, NULL,
     "suppress progress and notes, but not errors", NULL},
    {"no-color", 0, CLI_FLAG, NULL, AT(no_color), 0, 0, CLI_ALL, NULL, NULL,
     "disable colour (also set by $NO_COLOR)\n"
     "TERM=dumb has the same effect. An empty NO_COLOR has none.", NULL},
    {.name = NULL}};
#undef AT

/* ---- the command again ------------------------------------------------------------------------ */

/* Without the path of a URL: there may be a key in it. */
static void add_argument(struct shell_line *l, const char *argument)
{
    char shown[CLI_ARGUMENT_MAX + 8];
    struct dsdn_url url;
    const char *start = strstr(argument, "://"), *query = start ? start + strcspn(start, "?") : NULL;
    while (start && start > argument && isalpha((unsigned char)start[-1])) start--; /* past "celestia:" or "--option=" */
    const bool hides = start && (!dsdn_url_parse(start, &url) || url.path[1]);
    if (hides)
        snprintf(shown, sizeof shown, "%.*s://%s%s/...%s", (int)(strstr(start, "://") - argument), argument, url.host, url.port, query);
    shell_line_add(l, hides ? shown : argument);
}

void options_command_line(int argc, char **argv, char *out, size_t cap)
{
    struct shell_line line = {out, 0, cap};
    shell_line_add(&line, "dsdn-replay");
    for (int i = 1; i < argc; i++)
        if (strcmp(argv[i], "--resume") != 0) add_argument(&line, argv[i]);
    shell_line_end(&line);
}
