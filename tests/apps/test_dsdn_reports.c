/* link: --wrap=clock_ticks --wrap=clock_time
   --wrap=clock_sleep --wrap=dsdn_engine_apply --wrap=follower_open --wrap=follower_close
   --wrap=follower_catch_up --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status
   --wrap=dsdn_follow_sync --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn
   --wrap=client_outage_report --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll
   --wrap=submission_end
   --wrap=report_market_list --wrap=report_market_figures --wrap=report_rewards --wrap=report_stakes
   --wrap=report_unbonding --wrap=report_delegations --wrap=report_validators --wrap=wallet_find_validator
   --wrap=report_validator --wrap=wallet_statement --wrap=report_statement --wrap=statement_write_csv
   --wrap=wallet_show --wrap=report_claims --wrap=client_claim --wrap=client_claim_draft
   --wrap=client_claim_signed --wrap=client_submit_events --wrap=client_names_find
   --wrap=client_names_resolve --wrap=client_workloads_find --wrap=client_workloads_report
   --wrap=dsdn_cancel_workload --wrap=report_placement --wrap=client_rent_outlook
   --wrap=client_rent_loss_pending
   --wrap=client_receipt_fetch --wrap=client_receipt_report --wrap=client_committee_report
   --wrap=deploy_find_workload --wrap=dsdn_get_result --wrap=report_monthly_costs
   --wrap=client_trail_add_subject */
/* The command line of dsdn: which report a command asks for, claims, and notices about rent
 * (docs/man/dsdn.1). */
#include "tests/apps/dsdn_rig.h"

#include "products/compute/client/deploy/deploy.h"
#include "client/events.h"
#include "products/storage/client/files/names.h"
#include "client/money/rent.h"
#include "client/operator/certify.h"
#include "client/operator/committee.h"
#include "client/operator/operator.h"
#include "client/operator/signed_report.h"
#include "client/wallet/history.h"
#include "client/wallet/wallet.h"
#include "products/compute/client/work/result.h"
#include "products/compute/client/work/workloads.h"
#include "views/market/market.h"
#include "views/statement.h"
#include "views/client/wallet.h"

INSTEAD(int, report_market_list, (const struct report *r, enum market_list list, const uint8_t *id, ERROR))
{
    (void)r;
    TRACE("list %d of %s", (int)list, who(id));
    return scripted_result(why);
}

INSTEAD(int, report_market_figures, (const struct report *r, ERROR))
{
    TRACE("figures for %s", who(r->user));
    return scripted_result(why);
}

INSTEAD(int, report_rewards, (const struct report *r, const char *prefix, ERROR))
{
    (void)r;
    TRACE("rewards of %s", or_dash(prefix));
    return scripted_result(why);
}

INSTEAD(int, report_stakes, (const struct report *r, ERROR))
{
    TRACE("stakes of %s", who(r->user));
    return scripted_result(why);
}

INSTEAD(int, report_unbonding, (const struct report *r, ERROR))
{
    TRACE("unbonding of %s", who(r->user));
    return scripted_result(why);
}

INSTEAD(void, report_delegations, (const struct report *r))
{
    TRACE("delegations of %s", who(r->user));
}

INSTEAD(int, report_validators, (const struct report *r, ERROR))
{
    (void)r;
    TRACE("%s", "all validators");
    return scripted_result(why);
}

INSTEAD(int, wallet_find_validator, (const struct dsdn_state *s, const char *text, uint8_t key[32], ERROR))
{
    (void)s, (void)text;
    memcpy(key, rig_key(DAVE), 32);
    return scripted_result(why);
}

INSTEAD(void, report_validator, (const struct report *r, const uint8_t key[32]))
{
    (void)r;
    TRACE("validator %s", who(key));
}

INSTEAD(int, wallet_statement, (const struct wallet_log *log, struct statement *m, ERROR))
{
    (void)log;
    TRACE("%s of %s for %s", m->type == STATEMENT_INVOICE ? "invoice" : "rewards", who(m->owner), m->month);
    return scripted_result(why);
}

INSTEAD(void, report_statement, (const struct report *r, const struct statement *m))
{
    (void)r, (void)m;
    TRACE("%s", "as text");
}

INSTEAD(int, statement_write_csv, (const struct statement *m, FILE *out, ERROR))
{
    (void)m;
    (void)fputs("as CSV\n", out);
    return scripted_result(why);
}

INSTEAD(int, wallet_show, (struct dsdn * a, const char *id, const struct report *r, ERROR))
{
    (void)a, (void)r;
    TRACE("transaction %s", id);
    return scripted_result(why);
}

/* "~NAME" stands for the first digits of a key. */
static const char *expand_prefix(const char *word)
{
    static char digits[9];
    if (*word != '~') return expand(word);
    return memcpy(digits, expand(word + 1), 8);
}

static void each_query_gets_its_subject(void **unused)
{
    static const struct command_line lines[] = {
        {"market", 0, "figures for BOB|!list"},
        {"market book", 0, "list 0 of -|!figures"},
        {"market contracts", 0, "list 2 of BOB"},
        {"market contracts --all", 0, "list 2 of -"},
        {"market book --owner CAROL", 0, "list 0 of CAROL"},
        {"market book --owner ~CAROL", 0, "list 0 of CAROL"},
        {"market workers --owner ~NODE", 0, "list 3 of NODE"},
        {"market book --owner 0{8}", 2, "!list 0"},
        {"market book --owner xyz", 1, "--owner"},
        {"rewards", 0, "rewards of -|operates no nodes"},
        {"rewards --key @ALICE", 0, "!operates no nodes"},
        {"rewards n", 0, "rewards of n|!operates no nodes"},
        {"stake", 0, "stakes of BOB"},
        {"stake NODE", 1, "must be followed"},
        {"unbonding --owner CAROL", 0, "unbonding of CAROL"},
        {"delegations --owner CAROL", 0, "delegations of CAROL"},
        {"delegations history", 0, "rewards of BOB for 1970-01|as text|!space 1"},
        {"delegations history x", 1, "!rewards of"},
        {"invoice 1970-01", 0, "invoice of BOB|as text|!as CSV|space 1 are on its own invoice"},
        {"invoice --owner CAROL --csv", 0, "invoice of CAROL|as CSV|!as text|!space 1"},
        {"invoice --csv --json", 1, "--csv has no effect"},
        {"invoice x", 1, "!invoice of"},
        {"validators", 0, "all validators|!validator"},
        {"validators v", 0, "validator DAVE|!all"},
        {"FAILS=NOT_FOUND validators v", 2, "!DAVE"},
        {"tx 1{8}", 0, "transaction 1{8}"},
        {"tx x", 1, ""},
    };
    (void)unused;
    program.expand = expand_prefix;
    RUN_LINES(lines, rig.home.text);
}

INSTEAD(void, report_claims, (const struct report *r))
{
    TRACE("claims of %s", who(r->user));
}

INSTEAD(int, client_claim, (struct dsdn * a, const uint8_t receipt[32], ERROR))
{
    TRACE("claim %s writes=%d", hex_of(receipt, 4), a->use == AGENT_WRITES);
    return scripted_result(why);
}

INSTEAD(int, client_claim_draft,
        (struct dsdn * a, const uint8_t receipt[32], const uint8_t *author, struct dsdn_draft *draft, ERROR))
{
    TRACE("draft %s by %s writes=%d", hex_of(receipt, 4), who(author), a->use == AGENT_WRITES);
    memset(draft, 0, sizeof *draft);
    return scripted_result(why);
}

INSTEAD(int, client_claim_signed,
        (struct dsdn * a, struct dsdn_view bundle, void (*claimed)(void *, const uint8_t[32]), void *self,
         ERROR))
{
    TRACE("%zu bytes writes=%d", bundle.len, a->use == AGENT_WRITES);
    claimed(self, rig_key(BOB));
    return scripted_result(why);
}

INSTEAD(int, client_submit_events,
        (struct dsdn * a, struct dsdn_view json, struct send_options how, struct dsdn_submitted *sent, ERROR))
{
    (void)how;
    a->soft.promise.held = scripted("PROMISED");
    TRACE("(%.*s)", (int)json.len, (const char *)json.bytes);
    sent->event_cnt = scripted("EVENTS");
    sent->nonce = 5;
    return scripted_result(why);
}

static void claims_and_events_are_submitted(void **unused)
{
    static const struct command_line lines[] = {
        {"claim", 0, "claims of BOB"},
        {"claim 1{64} --json", 0, "claim 1111 writes=1|\"claimed\":[{|!claims of"},
        {"claim 1{64} --author BOB", 0, "claim 1111"},
        {"FAILS=IO claim 1{64} --json", 2, "!claimed"},
        {"FAILS=IO claim 1{64} -o o --author CAROL", 2, "draft 1111 by CAROL writes=0"},
        {"FAILS=IO claim 1{64} -o o", 2, "by -"},
        {"claim 1{65}", 2, "!claim 1111"},
        {"claim x{64}", 2, ""},
        {"claim a --json", 0, "7 bytes writes=0|\"claimed\":[{"},
        {"FAILS=MALFORMED claim a", 4, "(file a)"},
        {"FAILS=IO claim a", 2, "!(file a)"},
        {"PROMISED=1 EVENTS=2 send a", 0, "sent: 2 events, nonce 5"},
        {"EVENTS=2 send a", 0, "(seven b)|in the log: 2 events, nonce 5"},
        {"FAILS=MALFORMED send a --json", 4, "(file a)|!\"nonce\""},
        {"FAILS=AUTHORITY EVENTS=2 send a --json", 3, "!(file a)|\"nonce\":\"5\""},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

INSTEAD(int, client_names_find,
        (struct dsdn * a, const uint8_t *owner, const char *text, uint8_t object[32], uint32_t *row, ERROR))
{
    (void)a, (void)text, (void)object;
    *row = dsdn_query_object(rig_state(), owner, file.id);
    return getenv("NAME") ? dsdn_fail(why, dsdn_error_find(getenv("NAME")), "no name") : DSDN_OK;
}

INSTEAD(int, client_names_resolve,
        (struct dsdn * a, const uint8_t *owner, const char *text, uint8_t object[32], ERROR))
{
    (void)a, (void)owner, (void)text, (void)object, (void)why;
    return scripted("CACHED") ? DSDN_OK : DSDN_E_NOT_FOUND;
}

INSTEAD(int, client_workloads_find, (const struct dsdn *a, const char *text, uint8_t workload[32], ERROR))
{
    (void)a;
    memset(workload, 0x11, 32);
    return *text == '1' ? DSDN_OK : dsdn_fail(why, DSDN_E_NOT_FOUND, "no workload");
}

INSTEAD(int, client_workloads_report,
        (const struct dsdn *a, const struct report *r, const uint8_t workload[32], ERROR))
{
    (void)a, (void)r, (void)why;
    TRACE("workload %s", hex_of(workload, 4));
    return DSDN_OK;
}

INSTEAD(int, dsdn_cancel_workload, (struct dsdn * a, const uint8_t workload[32], ERROR))
{
    TRACE("cancel %s writes=%d", hex_of(workload, 4), a->use == AGENT_WRITES);
    return scripted_result(why);
}

INSTEAD(int, report_placement, (const struct report *r, uint32_t object, const char *prefix, ERROR))
{
    (void)r, (void)object;
    TRACE("placement on %s", or_dash(prefix));
    return scripted_result(why);
}

static void a_name_is_a_file_before_it_is_a_workload(void **unused)
{
    static const struct command_line lines[] = {
        {"NAME=INCOMPLETE status 11 --json", 0, "workload 1111|\"type\":\"workload\""},
        {"NAME=INCOMPLETE status x", 6, "no name"},
        {"NAME=IO status 11", 2, "no name"},
        {"NAME=NOT_FOUND CACHED=1 status 1{64}", 0, "workload 1111"},
        {"NAME=NOT_FOUND CACHED=1 status 1{8} --owner BOB", 2, "no name"},
        {"NAME=NOT_FOUND status dsdn://abc --owner BOB", 2, "no name"},
        {"why x n", 0, "placement on n"},
        {"NAME=IO why NODE", 2, "no name"},
        {"NAME=NOT_FOUND why ~NODE --json", 0, "\"table\":\"node\""},
        {"cancel 11", 0, "cancel 1111 writes=1\nworkload 1111"},
        {"FAILS=IO cancel 11", 2, "!workload 1111"},
        {"cancel x", 2, "!cancel 1111"},
        {"result x", 2, "no workload"},
        {"result x -o d", 1, "not a valid path"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

/* The variables describe the rent of space 1, or with OWN that of the people. */
static bool is_scripted(const uint8_t owner[32])
{
    return (strcmp(who(owner), "other") != 0) == (scripted("OWN") != 0);
}

INSTEAD(struct dsdn_rent_outlook, client_rent_outlook, (const struct dsdn *a, const uint8_t owner[32]))
{
    struct dsdn_rent_outlook outlook = __real_client_rent_outlook(a, owner);
    if (!is_scripted(owner)) return outlook;
    if (scripted("DAYS")) outlook.deletion_ms = agent_now(a) + scripted("DAYS") * DAY_MS;
    outlook.warn = scripted("WARN");
    outlook.lost_cnt = scripted("LOST");
    outlook.lost_ms = DAY_MS;
    return outlook;
}

INSTEAD(bool, client_rent_loss_pending, (const struct dsdn *a, const uint8_t owner[32]))
{
    (void)a;
    return is_scripted(owner) && scripted("LOST") && !scripted("DISMISSED");
}

static void lost_and_expiring_rent_is_reported(void **unused)
{
    static const struct command_line lines[] = {
        {"LOST=2 nonce", 0, "rent of space 1 ran out on 1970-01-02|!files deleted"},
        {"LOST=2 DISMISSED=1 rent --min-days 1", 0, "!ran out"},
        {"LOST=2 rent --min-days 1", 6, "INCOMPLETE: the rent of space 1 ran out"},
        {"WARN=1 DAYS=3 nonce", 0, "space 1 will be deleted on 1970-01-04"},
        {"DAYS=3 rent --min-days 3", 0, ""},
        {"DAYS=3 rent --min-days 4", 6, "space 1 runs out on 1970-01-04"},
        {"OWN=1 DAYS=3 rent --min-days 3", 0, ""},
        {"OWN=1 LOST=2 rent --min-days 1", 6, "and files were deleted|files deleted: 2"},
        {"OWN=1 LOST=2 rent --min-days 1 --owner CAROL", 0, ""},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

INSTEAD(int, client_receipt_fetch,
        (struct dsdn * a, const uint8_t workload[32], struct dsdn_text *document, ERROR))
{
    (void)a, (void)why;
    dsdn_text_format(document, "of %s", hex_of(workload, 4));
    return DSDN_OK;
}

INSTEAD(int, client_receipt_report, (const struct report *r, struct dsdn_view text, ERROR))
{
    TRACE("(%.*s) to %d", (int)text.len, (const char *)text.bytes, fileno(r->out));
    return scripted_result(why);
}

static void write_report(const char *result)
{
    static char text[SIGNED_REPORT_MAX];
    int len = snprintf(text, sizeof text, SIGNED_REPORT_HEAD "result    %s\n", result);
    spew(sub(&rig.home, result).text, (const uint8_t *)text,
         client_signed_report_sign(text, (size_t)len, &chain.keys[CAROL]));
}

static void receipts_and_reports_are_verified(void **unused)
{
    static const struct command_line lines[] = {
        {"receipt 11 -o r", 0, "(of 1111) to 2"},
        {"receipt verify r", 0, "(of 1111) to 1"},
        {"FAILS=SIGNATURE receipt verify r", 3, "(file r)"},
        {"FAILS=SIGNATURE receipt 11 --json", 3, "!document"},
        {"receipt r", 2, "that is a file"},
        {"receipt x", 2, "no workload"},
        {"receipt 11 x", 1, "use `receipt"},
        {"certify verify passed CAROL", 0, "result    passed"},
        {"certify verify passed DAVE", 3, "(file passed)|!result"},
        {"certify verify failed CAROL --json", 3, "\"result\":\"failed\"|\"report\""},
        {"certify verify untested CAROL", 6, "the signature is good"},
        {"certify verify other CAROL", 4, "has no result"},
    };
    (void)unused;
    write_report("passed");
    write_report("failed");
    write_report("untested");
    write_report("other");
    RUN_LINES(lines, rig.home.text);
}

static void a_local_product_is_written(void **unused)
{
    static const struct command_line lines[] = {
        {"multiply row column --local", 0, "11"},
        {"multiply row column --local -o p.csv --json", 0, "\"output_file\":\"p.csv\""},
    };
    (void)unused;
    spew_private(sub(&rig.home, "row").text, "1 2\n");
    spew_private(sub(&rig.home, "column").text, "3\n4\n");
    RUN_LINES(lines, rig.home.text);
}

INSTEAD(int, client_committee_report, (struct dsdn * a, const struct report *r, ERROR))
{
    TRACE("committee for %s indonesian=%d writes=%d", who(r->user), r->indonesian, a->use == AGENT_WRITES);
    return scripted_result(why);
}

INSTEAD(int, deploy_find_workload,
        (struct dsdn * a, uint32_t space, const char *text, uint8_t workload[32], ERROR))
{
    TRACE("space=%u", space);
    return __real_deploy_find_workload(a, space, text, workload, why);
}

INSTEAD(int, dsdn_get_result,
        (struct dsdn * a, const uint8_t workload[32], bool with_store, struct dsdn_result **result, ERROR))
{
    struct work_result *r = calloc(1, sizeof *r);
    (void)a;
    TRACE("result %s store=%d", hex_of(workload, 4), with_store);
    r->result = (struct dsdn_result){.output = (const uint8_t *)"printed",
                                     .output_len = 7,
                                     .log = (const uint8_t *)"logged",
                                     .log_len = 6};
    *result = &r->result;
    return scripted_result(why);
}

INSTEAD(void, report_monthly_costs,
        (const struct report *r, struct usd_rate rate, uint64_t size, uint64_t rent, uint64_t egress_gib))
{
    (void)r, (void)rate;
    TRACE("size=%d rent=%d egress=%d", (int)size, (int)rent, (int)egress_gib);
}

static void reports_get_their_numbers_and_language(void **unused)
{
    static const struct command_line lines[] = {
        {"committee", 0, "committee for BOB indonesian=0 writes=0"},
        {"FAILS=IO committee --language id", 2, "indonesian=1"},
        {"logs 1{64} --space 2", 0, "space=2|result 1111 store=0|logged|!printed"},
        {"logs 1{64} --json", 0, "\"workload\":{|\"log\":\"logged\""},
        {"result 11", 0, "result 1111 store=0|printed|!logged"},
        {"NAME=NOT_FOUND status 1{64} --space 2", 0, "space=2"},
        {"NAME=NOT_FOUND CACHED=1 status x{64} --owner BOB", 2, "no name"},
        {"NAME=NOT_FOUND why x{64}", 2, "!no object"},
        {"why x --json", 0, "\"table\":\"object\""},
        {"estimate a --copies 2 --egress 5", 0, "size=7 rent=5184000 egress=5"},
        {"FAILS=INCOMPLETE claim a", 6, "!(file a)"},
    };
    (void)unused;
    RUN_WITH_KEYS(lines);
}

int __wrap_main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_query_gets_its_subject),
        cmocka_unit_test(claims_and_events_are_submitted),
        cmocka_unit_test(a_name_is_a_file_before_it_is_a_workload),
        cmocka_unit_test(lost_and_expiring_rent_is_reported),
        cmocka_unit_test(receipts_and_reports_are_verified),
        cmocka_unit_test(reports_get_their_numbers_and_language),
        cmocka_unit_test(a_local_product_is_written),
    };
    return cmocka_run_group_tests(tests, open_home, rig_end);
}
