/* manifest.c: `manifest` and `blocked`. */
#include "apps/dsdn/session.h"

#include "products/storage/client/files/manifest.h"

static int command_manifest(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    struct client_manifest m;
    const struct dsdn_row_manifest *row = NULL;
    int rc = client_manifest_parse(arguments->items, arguments->cnt, &m, error);
    if (rc) return rc;
    rc = session_begin(&s, options, AGENT_WRITES, error);
    if (rc || (rc = client_manifest_declare(s.client, &m, &row, error))) return session_close(&s, rc);
    say_line(spoken("the manifest %s is in the log"), arguments->items[0]);
    if (row->flagged) say_line("%s", spoken("it names a target whose block is simulated; a real block would refuse it"));
    client_describe_id(answer_details(), "manifest", row->manifest);
    client_describe_bool(answer_details(), "flagged", row->flagged);
    answer_subject("manifest", row->manifest);
    return session_close(&s, rc);
}

static int command_blocked(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    struct client_target target;
    int rc = session_begin(&s, options, AGENT_READS, error);
    for (const char *const *text = arguments->items; !rc && text < arguments->items + arguments->cnt; text++)
        if (!(rc = client_target_parse(*text, &target, error)))
            say_line("%-10s %s", client_block_report(session_state(&s), *text, &target, answer_item("targets")), *text);
    return session_close(&s, rc);
}

/* ---- the command line ---- */

const struct cli_command manifest_command = {
    .name = "manifest",
    .least = 2,
    .most = 66,
    .usage = "manifest NAME HASH... [HOST]",
    .doc = "Declares an application's files, sites and host name, unless one is blocked.",
    .options = {PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .run = command_manifest,
};

const struct cli_command blocked_command = {
    .name = "blocked",
    .least = 1,
    .most = 64,
    .usage = "blocked HASH|HOST...",
    .doc = "Says whether gateways hide these targets.  This is not compliance-grade evidence.",
    .options = {NETWORK_OPTIONS},
    .run = command_blocked,
};
