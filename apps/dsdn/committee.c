/* committee.c: `committee` and `receipt`. */
#include "apps/dsdn/session.h"

#include "client/operator/committee.h"
#include "products/compute/client/work/workloads.h"
#include "log/typed.h"
#include "sinks/committee/optimistic.h"

#include <stdlib.h>
#include <unistd.h>

static int command_committee(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    (void)arguments;
    int rc = session_begin(&s, options, AGENT_READS, error);
    return session_close(&s, rc ? rc : client_committee_report(s.client, session_report(&s), error));
}

static int fetch_receipt(struct session *s, const char *name, struct dsdn_error *error)
{
    struct dsdn_text document;
    uint8_t workload[32];
    dsdn_text_init(&document, DSDN_OPTIMISTIC_TEXT_MAX, 2);
    int rc = client_workloads_find(s->client, name, workload, error);
    if (rc && access(name, F_OK) == 0) rc = dsdn_fail(error, rc, "that is a file, not a workload; to check a receipt, use `dsdn receipt verify FILE`");
    if (!rc) rc = client_receipt_fetch(s->client, workload, &document, error);
    struct report report = *session_report(s);
    report.out = stderr; /* standard output is for the receipt */
    if (!rc) rc = client_receipt_report(&report, (struct dsdn_view){(const uint8_t *)document.bytes, document.len}, error);
    if (!rc) rc = answer_output("document", s->options->output, document.bytes, document.len, error);
    dsdn_text_free(&document);
    return rc;
}

static int verify_receipt(struct session *s, const char *path, struct dsdn_error *error)
{
    uint8_t *text = NULL;
    size_t len;
    int rc = dsdn_typed_read(&dsdn_io_system, path, DSDN_OPTIMISTIC_TEXT_MAX, &text, &len, error);
    if (!rc && (rc = client_receipt_report(session_report(s), (struct dsdn_view){text, len}, error))) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    free(text);
    return rc;
}

static int command_receipt(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    bool verifies = strcmp(arguments->items[0], "verify") == 0;
    if (arguments->cnt != 1u + verifies) return dsdn_fail(error, DSDN_E_USAGE, "use `receipt WORKLOAD` or `receipt verify FILE`");
    int rc = session_begin(&s, options, AGENT_READS, error);
    if (!rc) rc = verifies ? verify_receipt(&s, arguments->items[1], error) : fetch_receipt(&s, arguments->items[0], error);
    return session_close(&s, rc);
}

/* ---- the command line ---- */

static const struct cli_scope receipt_scopes[] = {
    {.options = "--output", .not_with = "verify"},
    {.options = NULL}};

const struct cli_command receipt_command = {
    .name = "receipt",
    .least = 1,
    .most = 2,
    .usage = "receipt WORKLOAD [-o FILE]\n"
             "receipt verify FILE",
    .doc = "Gets a workload's receipt with one coordinator's signature, without waiting for the committee.  `verify` checks such a receipt\n"
           "against the log, and says whether it has been upgraded to a threshold signature, challenged or paid.\n"
           "For a run in a rented slot, the receipt is what the log says about the run, and both commands explain the contract.",
    .options = {output_option, NETWORK_OPTIONS},
    .scopes = receipt_scopes,
    .run = command_receipt,
};

const struct cli_command committee_command = {
    .name = "committee",
    .usage = "committee",
    .doc = "Shows the sequencer's epoch, and the stake and status of each committee member.",
    .options = {NETWORK_OPTIONS},
    .run = command_committee,
};
