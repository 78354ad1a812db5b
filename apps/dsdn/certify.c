/* certify.c: `dsdn certify` checks a node and signs a report, or verifies such a report.  Reports are in English. */
#include "apps/dsdn/session.h"

#include "client/operator/certify.h"
#include "client/operator/operator.h"
#include "client/operator/signed_report.h"
#include "log/typed.h"
#include "roles/dsdn.h"
#include "roles/registry/queries.h"
#include "views/address.h"

#include <stdarg.h>
#include <stdlib.h>

static const char *const result_names[] = {
    [CERTIFY_NOT_APPLICABLE] = "n/a", [CERTIFY_PASSED] = "passed", [CERTIFY_UNTESTED] = "untested", [CERTIFY_FAILED] = "failed"};

struct lines {
    char text[SIGNED_REPORT_MAX]; /* twice what the longest report needs */
    size_t len;
};

__attribute__((format(printf, 2, 3))) static void add(struct lines *l, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    l->len += (size_t)vsnprintf(l->text + l->len, sizeof l->text - l->len, format, arguments);
    va_end(arguments);
}

static void add_id(struct lines *l, const char *name, const uint8_t id[32])
{
    char hex[65];
    dsdn_hex_encode(id, 32, hex);
    add(l, "%-9s %s\n", name, hex);
}

/* The state that the checks of the log are about to read. */
static void add_subject(struct lines *l, const struct dsdn_state *s, const uint8_t node[32])
{
    char date[REPORT_DATE_LEN];
    uint32_t row = dsdn_node_find(s, node);
    add(l, SIGNED_REPORT_HEAD);
    add_id(l, "genesis", dsdn_head(s)->genesis);
    add(l, "batches   %llu\ntime      %s\n", (unsigned long long)dsdn_head(s)->sequence, report_date(NULL, clock_time(), date));
    add_id(l, "node", node);
    if (row != DSDN_NO_ROW) add_id(l, "operator", dsdn_node_owner(dsdn_node_at(s, row)));
}

static int certify(struct session *s, const uint8_t node[32], struct dsdn_error *error)
{
    struct certify_check checks[CERTIFY_CHECKS];
    struct lines report = {.len = 0};
    add_subject(&report, session_state(s), node);
    int rc = client_certify(s->client, node, checks, error);
    if (rc) return rc;
    const struct certify_check *worst = checks;
    for (const struct certify_check *c = checks; c < checks + CERTIFY_CHECKS; c++) {
        struct dsdn_text *t = answer_item("checks");
        dsdn_text_member_string(t, "name", c->name);
        dsdn_text_member_string(t, "result", result_names[c->result]);
        dsdn_text_member_string(t, "text", c->text);
        add(&report, "%-9s %-8s %s\n", c->name, result_names[c->result], c->text);
        if (c->result > worst->result) worst = c;
    }
    add(&report, "result    %s\n", result_names[worst->result]);
    report.len = client_signed_report_sign(report.text, report.len, &s->client->key);
    session_note_node(s, node, answer_details());
    dsdn_text_member_string(answer_details(), "result", result_names[worst->result]);
    rc = answer_output("report", NULL, report.text, report.len, error);
    if (rc || worst->result == CERTIFY_PASSED) return rc;
    if (worst->result == CERTIFY_UNTESTED) return dsdn_fail(error, DSDN_E_INCOMPLETE, "`%s` is untested: %s", worst->name, worst->text);
    return dsdn_fail(error, DSDN_E_PROOF, "the check `%s` failed: %s", worst->name, worst->text);
}

/* The verdict of a report whose signature is good.  Only the line `result` can begin with that word. */
static int verify_result(const char *text, size_t len, struct dsdn_error *error)
{
    for (enum certify_result r = CERTIFY_PASSED; r <= CERTIFY_FAILED; r++) {
        char line[32];
        int line_len = snprintf(line, sizeof line, "\nresult    %s\n", result_names[r]);
        if (!memmem(text, len, line, (size_t)line_len)) continue;
        dsdn_text_member_string(answer_details(), "result", result_names[r]);
        if (r == CERTIFY_PASSED) return DSDN_OK;
        return dsdn_fail(error, r == CERTIFY_FAILED ? DSDN_E_PROOF : DSDN_E_INCOMPLETE, "the signature is good, but the result is `%s`",
                         result_names[r]);
    }
    return dsdn_fail(error, DSDN_E_MALFORMED, "the report has no result");
}

static int verify(const char *path, const char *checker, struct dsdn_error *error)
{
    uint8_t key[32], *text;
    size_t len;
    int rc = address_parse("the checker", checker, key, error);
    if (rc || (rc = dsdn_typed_read(&dsdn_io_system, path, SIGNED_REPORT_MAX, &text, &len, error))) return rc;
    rc = client_signed_report_verify((const char *)text, len, key, error);
    if (!rc) client_describe_bytes(answer_details(), "report", text, len);
    if (!rc) rc = print_bytes((struct dsdn_view){text, len}, stdout, error);
    if (!rc) rc = verify_result((const char *)text, len, error);
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    free(text);
    return rc;
}

static int command_certify(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *first = arguments->items[0];
    bool verifies = strcmp(first, "verify") == 0;
    if (arguments->cnt != (verifies ? 3 : 1)) return dsdn_fail(error, DSDN_E_USAGE, "use `certify NODE` or `certify verify FILE KEY`");
    if (verifies) return verify(arguments->items[1], arguments->items[2], error);
    uint8_t node[32];
    struct session s;
    bool abbreviated = client_node_is_abbreviated(first);
    int rc = abbreviated ? DSDN_OK : dsdn_typed_hex("a node's id", first, strlen(first), node, 32, error);
    if (rc) return rc;
    rc = session_begin(&s, options, AGENT_READS, error);
    if (!rc && abbreviated) rc = client_node_expand(session_state(&s), NULL, first, node, error);
    return session_close(&s, rc ? rc : certify(&s, node, error));
}

/* ---- the command line ---- */

const struct cli_command certify_command = {
    .name = "certify",
    .least = 1,
    .most = 3,
    .usage = "certify NODE\n"
             "certify verify FILE KEY",
    .doc = "Checks any storage node from outside: stake, readiness, compute, address, TLS and stored data.  Prints a report that is\n"
           "signed with your key.  `verify` checks offline that the public key KEY signed a report, and that the node passed.",
    .options = {NETWORK_OPTIONS},
    .run = command_certify,
};
