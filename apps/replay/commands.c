/* commands.c: the table of commands. */
#include "apps/replay/commands.h"

#include "products/audit/audit.h"
#include "products/audit/optional.h"

/* Runs a command that the audit library implements. */
static int command_audit(void *self, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static const struct {
        uint64_t bit;
        int (*run)(const struct audit_options *options, struct dsdn_error *error);
    } functions[] = {
        {COMMAND_COSIGN, audit_cosign}, {COMMAND_CAPSULE, audit_capsule}, {COMMAND_AUDIT, audit_audit}, {COMMAND_SNAPSHOT, audit_snapshot},
        {COMMAND_REPLAY, audit_replay}, {COMMAND_GENERATE, audit_generate}, {COMMAND_IMPORT, audit_import},
        {COMMAND_EXPORT, audit_export}, {COMMAND_INSPECT, audit_inspect}, {COMMAND_CHECKPOINT, audit_checkpoint},
        {COMMAND_PROVE, audit_prove}, {COMMAND_QUERY, audit_query}, {COMMAND_WHY, audit_why},
        {COMMAND_DIFF, audit_diff}, {COMMAND_RECORD, audit_record}, {COMMAND_DOCTOR, audit_doctor},
        {COMMAND_BISECT, audit_bisect}, {COMMAND_WHATIF, audit_whatif}, {COMMAND_OUTAGE, audit_outage},
        {COMMAND_REPORT, audit_report}, {COMMAND_SHARD, audit_shard},
        {COMMAND_STATEMENT, audit_statement}, {COMMAND_ANSWER, audit_answer}, {COMMAND_INVOICE, audit_invoice},
    };
    const struct options *options = self;
    (void)arguments;
    if (options->http) return exporter_run(options, error);
    if (options->command == COMMAND_EXEC) return options->audit.optional->exec(&options->audit, error);
    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++)
        if (functions[i].bit == options->command) return functions[i].run(&options->audit, error);
    return dsdn_fail(error, DSDN_E_USAGE, "unknown command");
}

const struct cli_command replay_commands[] = {
    {"", COMMAND_REPLAY, 1, 1, "[--verify] SOURCE [options]",
     "Replays a log and prints the state root.  Checks checksums, encoding and the hash chain.\n"
     "--hashes also checks body hashes; --verify also checks signatures, declared roots and the container.\n"
     "To audit a real network, give its ticket as SOURCE and name it with --genesis.  Check the Celestia chain with\n"
     "--trusted-header or --witness, and give --state so that the next audit continues from this one.\n"
     "With --sample or --confidence, --verify checks only randomly chosen ranges and states a probability.\n"
     "SOURCE is one of:\n"
     "  a ticket, or the name of an installed network; the log and its Celestia proofs come from its peers\n"
     "  the URL or path of a folder of days, as a coordinator writes it; --mirror names further copies\n"
     "  an archive, a log directory, a fixture directory, or - for an archive on standard input\n"
     "  a daemon's data directory, a home such as ~/.dsdn, or ~/.dsdn-dev\n"
     "  celestia:URL[?namespace=HEX]           a Celestia node; every height is proven complete\n"
     "  avail:URL                              an Avail light client, which is trusted (experimental)\n"
     "  quorum:HOST:PORT,... or emergency:URL  the network's validators or emergency store\n"
     "  dag:DIR                                a Phantom shard's log directory; its batches are derived again from the vertices\n"
     "Network sources other than a ticket or a URL of days require the genesis file.\n"
     "On a Celestia network, only batches that its proofs show are read; --require authorised reads the others too.",
     .run = command_audit},
    {"report", COMMAND_REPORT, 1, 1, "report SOURCE -o FILE.html [options]",
     "Verifies a log and writes a self-contained HTML report: verdict, findings, timeline, finality,\n"
     "tokens, rejected events and growth.  --json writes the report's data instead.  Exits like --verify.",
     .run = command_audit},
    {"capsule", COMMAND_CAPSULE, 1, 1, "capsule SOURCE -o FILE.html [--to PLACE] [options]",
     "Writes one HTML file with the report, the log and a verifier.  Opened in a browser, it verifies the log\n"
     "and compares the result with the report.  --published keeps it small.  Exits like --verify.",
     .run = command_audit},
    {"cosign", COMMAND_COSIGN, 1, 1, "cosign SOURCE --key FILE -o FILE [--to PLACE] [options]",
     "Verifies a log from its genesis and, only if that succeeds, signs the genesis hash, the last sequence\n"
     "number, the state root and the assurance.  Others require such signatures with --cosigners.",
     .run = command_audit},
    {"audit", COMMAND_AUDIT, 1, 2,
     "audit FILE SOURCE [--validator KEY] [--to PLACE] [--json]\n"
     "audit SOURCE [--type TYPE,...] [--from PLACE] [--to PLACE]",
     "Checks a validator's audit log against the records that a log yields, and against their mirror in the log.\n"
     "Names the first record that is missing, altered, added or cut off, and then exits with status 3.\n"
     "Without FILE, prints the records as JSON lines.",
     .run = command_audit},
    {"serve", COMMAND_SERVE, 1, 1, "serve SOURCE [--listen HOST:PORT] [options]",
     "Serves the dashboard, which shows a log as of any batch, until interrupted.\n"
     "New batches in a log directory appear as they are written.",
     .run = command_serve},
    {"generate", COMMAND_GENERATE, 0, 0, "generate --seed N --events N -o ARCHIVE|DIR/ [options]",
     "Generates a log of random, realistic events.  The same arguments produce the same bytes.\n"
     "For measurements, use --shape: it has the fees, signatures and batch sizes of a real network.",
     .run = command_audit},
    {"import", COMMAND_IMPORT, 1, 1, "import BENCHFILE -o ARCHIVE|DIR/ [options]",
     "Converts a neutral bench file to a log.  `export` restores the file byte for byte.",
     .run = command_audit},
    {"export", COMMAND_EXPORT, 1, 1, "export SOURCE -o ARCHIVE|DIR/|FILE.bin [--from PLACE] [--to PLACE]",
     "Copies a log, or a range of it, to an archive or a log directory.  Checks the hash chain, but not\n"
     "signatures.  A log imported from a bench file can also be exported to FILE.bin.\n"
     "An archive is written in the newest format, so this also converts one.\n"
     "Use --resume to continue an interrupted export to an archive.\n"
     "With --format sqlite, verifies the log instead, and writes one SQLite file with its events,\n"
     "movements of tokens, tables and verdict.  It then exits like --verify.",
     .run = command_audit},
    {"record", COMMAND_RECORD, 1, 1,
     "record celestia:URL[?namespace=HEX] --genesis FILE -o ARCHIVE [options]\n"
     "record TICKET|DATA|DAYS|ARCHIVE -o ARCHIVE [options]",
     "Records a log in an archive, with a proof for every Celestia height, so that it can still be\n"
     "verified after Celestia has pruned it.  The source is a Celestia node, a ticket, a data directory,\n"
     "a folder or URL of days, or another recording.  If ARCHIVE exists, the new heights are added to it;\n"
     "ARCHIVE.state.*, or --state DIR, makes that fast.  --resume continues an interrupted first recording.",
     .run = command_audit},
    {"shard", COMMAND_SHARD, 2, 3,
     "shard plan SOURCE --shards N -o DIR [--checkpoints DIR] [options]\n"
     "shard run DIR TASK [--expect-plan HEX [--worker-key FILE]] [options]\n"
     "shard merge DIR [--expect-plan HEX [--workers KEY,...]] [--json] [options]",
     "Divides --verify into independent tasks for GNU parallel, Slurm or Kubernetes.\n"
     "  plan   divides an archive, a log directory, days or celestia:URL, and writes job descriptions to DIR\n"
     "  run    does or continues one task, numbered from 0; running it again is harmless\n"
     "  merge  reports like --verify, or names the tasks to repeat.  It trusts the workers",
     .run = command_audit},
    {"doctor", COMMAND_DOCTOR, 1, 1,
     "doctor celestia:URL[?namespace=HEX] --genesis FILE [--state DIR] [options]",
     "Checks whether a Celestia node can serve a log: connectivity, token permissions, chain, namespace,\n"
     "sync state, retention, clocks, latency and free disk space.",
     .run = command_audit},
    {"outage", COMMAND_OUTAGE, 1, 1, "outage FILE --genesis GENESIS --trusted-header HEIGHT:HASH [--json]",
     "Verifies the proof that a Celestia outage is over (from `dsdn-coordinator fallback proof`): every\n"
     "batch certified during the outage is now on Celestia, byte for byte, and none is pending.",
     .run = command_audit},
    {"exec", COMMAND_EXEC, 2, CLI_ARGUMENTS_MAX,
     "exec run|trace MODULE [--input FILE] [--store FILE] [--steps N] [-- ARGUMENT...]\n"
     "exec step MODULE N [options] [-- ARGUMENT...]\n"
     "exec diff MODULE [--input FILE]... [options] [MODULE [-- ARGUMENT...]]",
     "Runs a WebAssembly workload locally.  A WASI program is linked and gets its arguments and files as in `dsdn run`.\n"
     "  run    prints the result that a node would commit to\n"
     "  trace  prints the intermediate state hashes\n"
     "  step   prints the state after N steps and checks the proof of the next step\n"
     "  diff   finds the first step at which two modules, or one module with two inputs, differ",
     .run = command_audit},
    {"inspect", COMMAND_INSPECT, 1, 1,
     "inspect SOURCE [--where EXPR] [--format table|json|ndjson|csv|sqlite] [-o FILE] [options]",
     "Replays a log and lists its events with position, time, type, author, outcome and payload.\n"
     "EXPR compares seq, index, bundle, event, place, time, type, family, author, transaction_id,\n"
     "outcome, code or payload.FIELD using == != < <= > >= =~, combined with && || ! and parentheses.",
     .run = command_audit},
    {"query", COMMAND_QUERY, 1, 1,
     "query SOURCE --table T [--key K] [--at PLACE] [--format table|json|ndjson|csv|sqlite] [-o FILE]\n"
     "query SOURCE --table T [--index NAME] [--prefix K] [--at PLACE] [--format FORMAT] [-o FILE]\n"
     "query SOURCE --view NAME [--key K] [--at PLACE] [--format table|json|ndjson|csv|sqlite] [-o FILE]",
     "Lists the rows of a table in key order, or the row with key K.  K is the key columns in declared\n"
     "order, joined by `/`, with ids in hex and strings percent-encoded.  --index and --prefix select rows.\n"
     "A view is computed from several tables, as of the latest batch:\n"
     "  placement --key HASH[/RF]    the nodes that should store a hash with RF replicas (default 3)\n"
     "  zone [--key ZONE]            nodes by zone\n"
     "  short [--key CHUNK]          under-replicated chunks\n"
     "  heal [--key CHUNK]           planned repairs, with source and target\n"
     "  deletion [--key HASH]        replicas that still have to be deleted\n"
     "  node --key NODE              what a node must hold, fetch, prove and drop, and why\n"
     "  nodes                        the same for all nodes\n"
     "  gate [--key NODE]            admission and eligibility of nodes, with the reason\n"
     "  parameters                   the value of every parameter in force",
     .run = command_audit},
    {"why", COMMAND_WHY, 1, 1,
     "why SOURCE --table T --key K [--at PLACE] [--format story|ndjson|json] [-o FILE] [--batches DIR]\n"
     "why SOURCE --event BATCH.BUNDLE.EVENT|ID [--format story|ndjson|json] [-o FILE]",
     "Shows the history of a row: every event, nonce, deadline and scheduled change that modified it, with\n"
     "the new value and a proof of inclusion.  --batches also saves those batches.\n"
     "--event explains why an event was rejected: the value that blocked it, and the event that set it.",
     .run = command_audit},
    {"statement", COMMAND_STATEMENT, 1, 1,
     "statement SOURCE --account KEY|treasury [--from PLACE] [--to PLACE] [--format text|csv|json] [-o FILE]",
     "Prints an account's opening balance, each movement with its reason and counterparty, and its closing\n"
     "balance, with totals.  It audits the period as --verify does, and exits with that audit's status, or\n"
     "with 3 if the movements do not add up.",
     .run = command_audit},
    {"invoice", COMMAND_INVOICE, 1, 1, "invoice SOURCE [--account KEY,...] [--from DATE] [--to DATE|seq:N] [--json]",
     "Prints the invoices that `dsdn invoice` prints, without private names and storage tiers: what accounts have\n"
     "used, by bucket and by run, and their balances.  Without --account it covers all accounts, in one replay.",
     .run = command_audit},
    {"diff", COMMAND_DIFF, 2, 2, "diff A[@PLACE] B[@PLACE] [--to PLACE] [--json]",
     "Replays two sources and reports the first batch whose bytes, outcomes or row changes differ, with the\n"
     "differing rows.  If one source ends earlier, compares the final rows.  @seq:N or @DATE ends a source\n"
     "there.  Exits with status 3 if the sources differ.",
     .run = command_audit},
    {"bisect", COMMAND_BISECT, 1, 2,
     "bisect A[@engine=PATH] B[@engine=PATH] [--to PLACE] [--json]\n"
     "bisect SOURCE --catalogue OLD.so --catalogue NEW.so [--to PLACE] [--json]",
     "Finds the first batch at which two logs diverge, by binary search over batch hashes.  With @engine,\n"
     "compares the state roots of the dsdn-replay program at PATH instead.  Exits with status 3 if they\n"
     "diverge; use `diff` for details.  With two builds of a catalogue, names the first event of SOURCE\n"
     "that gets another outcome or writes other rows.",
     .run = command_audit},
    {"whatif", COMMAND_WHATIF, 1, 1,
     "whatif SOURCE [--without PLACE...] [--set NAME=VALUE...] [--to seq:N|DATE] [--json]",
     "Replays a log as it is, and again without some events or with other parameters, and reports which\n"
     "outcomes and which final rows change.  PLACE is BATCH, BATCH.BUNDLE or BATCH.BUNDLE.EVENT, as\n"
     "`inspect` shows it.",
     .run = command_audit},
    {"checkpoint", COMMAND_CHECKPOINT, 2, 3,
     "checkpoint create SOURCE [--at PLACE] -o FILE\n"
     "checkpoint import FILE DIR [--expect-root HEX]\n"
     "checkpoint list DIR\n"
     "checkpoint info FILE",
     "Creates and inspects checkpoints, which contain the state after one batch.  `import` checks one and\n"
     "adds it to a log directory; without --expect-root or --cosigners it remains unverified (exit status 6).\n"
     "DIR is a log directory or a daemon's data directory.",
     .run = command_audit},
    {"snapshot", COMMAND_SNAPSHOT, 2, 2, "snapshot list DIR [--json]\nsnapshot info FILE [--json]",
     "Lists the checkpoints of a log directory, or describes one.  Unlike `checkpoint info`, this checks every\n"
     "row against the checksums and the root, and exits with status 4 if the file is invalid.",
     .run = command_audit},
    {"prove", COMMAND_PROVE, 0, 1,
     "prove SOURCE --table T --key K [--at PLACE] [--root HEX] -o FILE\n"
     "prove --check FILE --root HEX",
     "Creates or checks a proof that a row is, or is not, in the state with a given root.  K is the key\n"
     "columns in declared order, joined by `/`, with ids in hex and strings percent-encoded.",
     .run = command_audit},
    {"answer", COMMAND_ANSWER, 2, 2, "answer EVIDENCE SOURCE [options]",
     "Checks an answer that a ledger's read-only server has signed: audits the log up to the answer's block,\n"
     "and asks the same question.  Exits with 0 if the answer was true, with 3 if it was false, with 4 if the\n"
     "file has no valid signature, and with 6 if the source cannot tell.",
     .run = command_audit},
    {"fixture", COMMAND_FIXTURE, 1, CLI_ARGUMENTS_MAX,
     "fixture check DIR... [--newest] [--junit FILE]\nfixture record DIR...\nfixture bless DIR... [--review]\nfixture coverage DIR... [--newest]\n"
     "fixture fuzz [DIR...] [--catalogue FILE] [--seconds N] [--seed N] [-o DIR]\n"
     "fixture extract SOURCE --from PLACE --to PLACE [--where EXPR] -o DIR\nfixture minimize DIR... [--where EXPR] [-o DIR]",
     "Runs replay tests: folders with a story.txt.\n"
     "  check     plays every story in DIR and its subfolders, and compares the result with expect.txt\n"
     "  record    creates expect.txt; `bless` replaces it after an intended change\n"
     "  coverage  lists the events, codes and rules that no story covers, and the fuel that each rule uses\n"
     "  fuzz      plays random events and time, starting from the stories in DIR, and prints a minimal\n"
     "            story for the first trap, unbalanced account or broken invariant\n"
     "  extract   turns a range of any log into a test\n"
     "  minimize  shrinks an extracted test in place to what its `expect` lines or chosen events need;\n"
     "            for any other story, prints the smallest story that fails in the same way",
     .run = command_fixture},
    {"explain", COMMAND_EXPLAIN, 0, 1, "explain [NAME]",
     "Explains an error, outcome, code, event, table or parameter.  Without a name, lists the errors,\n"
     "outcomes and codes.",
     .run = command_explain},
    {.name = NULL}};
