/* commands.c: the table of commands. */
#include "apps/replay/commands.h"

#include "audit/audit.h"

/* Runs a command that the audit library implements. */
static int command_audit(void *self, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static const struct {
        uint64_t bit;
        int (*run)(const struct audit_options *options, struct dsdn_error *error);
    } functions[] = {
        {COMMAND_REPLAY, audit_replay}, {COMMAND_GENERATE, audit_generate}, {COMMAND_IMPORT, audit_import},
        {COMMAND_EXPORT, audit_export}, {COMMAND_INSPECT, audit_inspect}, {COMMAND_CHECKPOINT, audit_checkpoint},
        {COMMAND_PROVE, audit_prove}, {COMMAND_QUERY, audit_query}, {COMMAND_WHY, audit_why},
        {COMMAND_DIFF, audit_diff}, {COMMAND_RECORD, audit_record}, {COMMAND_DOCTOR, audit_doctor},
        {COMMAND_BISECT, audit_bisect}, {COMMAND_WHATIF, audit_whatif}, {COMMAND_OUTAGE, audit_outage},
        {COMMAND_EXEC, audit_exec}, {COMMAND_REPORT, audit_report},
    };
    const struct options *options = self;
    (void)arguments;
    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++)
        if (functions[i].bit == options->command) return functions[i].run(&options->audit, error);
    return dsdn_fail(error, DSDN_E_USAGE, "unknown command");
}

const struct cli_command replay_commands[] = {
    {"", COMMAND_REPLAY, 1, 1, "[--verify] SOURCE [options]",
     "Replays a log: reads it, checks framing, checksums, canonical form and the chain of hashes, applies "
     "every batch\n"
     "and prints the state root.  --hashes also checks body hashes and computes every event id; --verify "
     "also checks\n"
     "every signature, the whole container, and roots that signers declared in the log.\n"
     "SOURCE is an archive, a log or fixture directory, - for an archive on standard input, or\n"
     "celestia:URL[?namespace=HEX] with --genesis: the log is then read from the primary, every height "
     "proved "
     "complete.\n"
     "quorum:HOST:PORT,... and emergency:URL read it from a network's validators or its emergency store instead.\n"
     "--verify does the same with the proofs that an archive carries, and nobody is asked.",
     command_audit},
    {"report", COMMAND_REPORT, 1, 1, "report SOURCE -o FILE.html [options]",
     "Verifies a log and writes what it saw as one HTML file, which needs nothing else: verdict, course of "
     "the log, "
     "finality,\n"
     "refusals by reason and author, findings, growth.  --json writes the data of the page.  Exit as with "
     "--verify.",
     command_audit},
    {"serve", COMMAND_SERVE, 1, 1, "serve SOURCE [--listen HOST:PORT] [options]",
     "Shows a log as a page in a browser, at every batch: files that lack copies, what is copied, room, refused events.\n"
     "A log directory is followed.  Ends with a signal.",
     command_serve},
    {"generate", COMMAND_GENERATE, 0, 0, "generate --seed N --events N -o ARCHIVE|DIR/ [options]",
     "Makes a log of random but meaningful events.  The same arguments give the same bytes.",
     command_audit},
    {"import", COMMAND_IMPORT, 1, 1, "import BENCHFILE -o ARCHIVE|DIR/ [options]",
     "Turns a file of the neutral bench format into a log; `export` gives the file back byte for byte.",
     command_audit},
    {"export", COMMAND_EXPORT, 1, 1, "export SOURCE -o ARCHIVE|DIR/|FILE.bin [--from seq:N] [--to seq:N]",
     "Copies a log, or a span of it, into an archive or a log directory; a log that was imported from a "
     "bench file also\n"
     "into FILE.bin.  The chain is checked on the way, not the signatures.  An interrupted export to an "
     "archive goes on\n"
     "with --resume.",
     command_audit},
    {"record", COMMAND_RECORD, 1, 1,
     "record celestia:URL[?namespace=HEX] --genesis FILE -o ARCHIVE [options]",
     "Reads a log from the primary into an archive, with the proof of every height, so that it can be "
     "verified "
     "when the\n"
     "primary has pruned it or is gone.  An interrupted recording goes on with --resume.",
     command_audit},
    {"doctor", COMMAND_DOCTOR, 1, 1,
     "doctor celestia:URL[?namespace=HEX] --genesis FILE [--state DIR] [options]",
     "Looks at a node of the primary as a log needs it: reachable, what its token allows, chain, namespace, "
     "head, sync,\n"
     "how far back it goes, clocks, latency, room on the disk.",
     command_audit},
    {"outage", COMMAND_OUTAGE, 1, 1, "outage FILE --genesis GENESIS --trusted-header HEIGHT:HASH [--json]",
     "Checks the proof that an outage of the primary is over (`dsdn-coordinator fallback proof`): which batches were certified\n"
     "meanwhile, that the primary has each of them now, byte for byte, where, and that none is pending.",
     command_audit},
    {"exec", COMMAND_EXEC, 2, 3,
     "exec run|trace MODULE [--input FILE] [--store FILE] [--steps N]\n"
     "exec step MODULE N [options]\n"
     "exec diff MODULE [MODULE] [--input FILE]... [options]",
     "Runs a WebAssembly workload here.  run prints what a node would commit to, trace the states on the way, step the state after\n"
     "N steps, and what the judge of the log says of the next one, diff the first step at which two runs differ: of two modules, or of\n"
     "one with two inputs.",
     command_audit},
    {"inspect", COMMAND_INSPECT, 1, 1,
     "inspect SOURCE [--where EXPR] [--format table|json|ndjson|csv|sqlite] [-o FILE] [options]",
     "Lists events with place, time, type, author, outcome, code and payload.  Outcomes are found by "
     "replaying.\n"
     "EXPR compares seq index bundle event place time type family author outcome code payload.FIELD by == != "
     "< <= > >= =~ and "
     "joins\n"
     "by && || ! and parentheses.",
     command_audit},
    {"query", COMMAND_QUERY, 1, 1,
     "query SOURCE --table T [--key K] [--at seq:N] [--format table|json|ndjson|csv|sqlite] [-o FILE]\n"
     "query SOURCE --view NAME [--key K] [--at seq:N] [--format table|json|ndjson|csv|sqlite] [-o FILE]",
     "Lists rows of the state: all of a table in key order, or the one with a key.  K is the key columns in "
     "declared\n"
     "order joined by `/`: ids in hex, strings percent-encoded.\n"
     "A view lists what follows from several tables at the time of the newest batch:\n"
     "  placement --key HASH[/RF]    the nodes that are to hold a hash with RF replicas (3)\n"
     "  zone [--key ZONE]            nodes by zone\n"
     "  short [--key CHUNK]          chunks with fewer live replicas than wanted\n"
     "  heal [--key CHUNK]           who is to copy them, from whom\n"
     "  deletion [--key HASH]        replicas that requested deletions wait for\n"
     "  node --key NODE              what a node is to hold, fetch, prove and drop, and why\n"
     "  nodes                        the same of all nodes\n"
     "  gate [--key NODE]            admission and eligibility of nodes, with the reason",
     command_audit},
    {"why", COMMAND_WHY, 1, 1,
     "why SOURCE --table T --key K [--at seq:N] [--format story|ndjson|json] [-o FILE] [--batches DIR]\n"
     "why SOURCE --event BATCH.BUNDLE.EVENT [--format story|ndjson|json] [-o FILE]",
     "Lists what made a row what it is: every event, nonce, deadline and schedule after which it was another "
     "one, with\n"
     "the row from then on and with what proves that it is in the log: header, place in the body, event id.  "
     "--batches\n"
     "keeps the bytes of those batches too.\n"
     "--event tells why an event was refused: the fact in its way, and the event that made it.",
     command_audit},
    {"diff", COMMAND_DIFF, 2, 2, "diff A[@seq:N] B[@seq:N] [--to seq:N] [--json]",
     "Replays two sources side by side and names the first batch where they differ (its bytes, its outcomes, "
     "the rows\n"
     "it changed), and the rows that differ there; when one only ends earlier, the rows at the two ends.  "
     "Exit "
     "3 when\n"
     "they differ.  @seq:N ends a source after batch N.",
     command_audit},
    {"bisect", COMMAND_BISECT, 2, 2, "bisect A[@engine=PATH] B[@engine=PATH] [--to seq:N] [--json]",
     "Finds the first batch where two logs, or two versions of this program on one log, part, by halving: of "
     "two "
     "logs it\n"
     "compares hashes of batches and replays nothing; with @engine, state roots that the program PATH gives. "
     " Exit 3 "
     "when\n"
     "they part.  `diff` then says what differs.",
     command_audit},
    {"whatif", COMMAND_WHATIF, 1, 1,
     "whatif SOURCE --without PLACE [--without PLACE...] [--to seq:N] [--json]",
     "Replays a log with and without some of its events, and says which other events come to another outcome "
     "and "
     "which rows\n"
     "differ at the end.  PLACE is BATCH, BATCH.BUNDLE or BATCH.BUNDLE.EVENT, as `inspect` shows it.",
     command_audit},
    {"checkpoint", COMMAND_CHECKPOINT, 2, 3,
     "checkpoint create SOURCE --at seq:N|tip -o FILE\n"
     "checkpoint import FILE DIR [--expect-root HEX]\n"
     "checkpoint list DIR\n"
     "checkpoint info FILE",
     "Makes and shows files that hold the state after one batch.  `import` puts one into a log directory, "
     "after it was\n"
     "checked; without --expect-root it stays unverified (exit 6).",
     command_audit},
    {"prove", COMMAND_PROVE, 0, 1,
     "prove SOURCE --table T --key K [--at seq:N] -o FILE\n"
     "prove --check FILE --root HEX",
     "Proves with the state root alone that a row is in the state, or that it is not.  K is the key columns "
     "in declared\n"
     "order joined by `/`: ids in hex, strings percent-encoded.",
     command_audit},
    {"fixture", COMMAND_FIXTURE, 2, CLI_ARGUMENTS_MAX,
     "fixture check DIR...\nfixture record DIR...\nfixture bless DIR...\nfixture minimize DIR...",
     "Runs replay tests: folders with a story.txt.  `check` plays every story in DIR and its subfolders and compares\n"
     "the result with expect.txt.  `record` creates expect.txt, and `bless` replaces it after an intended change.\n"
     "`minimize` prints the smallest story that fails in the same way.",
     command_fixture},
    {"explain", COMMAND_EXPLAIN, 0, 1, "explain [NAME]",
     "Explains an error, an outcome, a code, an event or a parameter by its name.  Without a name: lists "
     "errors,\n"
     "outcomes and codes.",
     command_explain},
    {.name = NULL}};
