/* The records of each type, their completeness, and what `dsdn-replay audit` finds in a file that was changed. */
#include "tests/support/store_util.h"
#include "tests/support/audit_util.h"

#include "log/hash.h"

#include <jansson.h>

static struct path work, archive, file;
static char *whole; /* the audit log of the archive */

static char *fixture_records(const char *name, const char *type)
{
    char path[4096];
    snprintf(path, sizeof path, "%s/replay-fixtures/%s", DSDN_SOURCE_DIR, name);
    return records_of(path, type);
}

static json_t *parse_lines(const char *text)
{
    json_t *list = json_array();
    for (const char *end; (end = strchr(text, '\n')); text = end + 1) {
        json_t *line = json_loadb(text, (size_t)(end - text), JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, NULL);
        if (!line) fail_msg("not JSON: %.*s", (int)(end - text), text);
        json_array_append_new(list, line);
    }
    return list;
}

static const char *member(const json_t *object, const char *key)
{
    const char *value = json_string_value(json_object_get(object, key));
    return value ? value : "";
}

/* The records of a type in a fixture, each as ACTION/CAUSE, with /SLASHED if it has that. */
static void test_each_type(void **state)
{
    static const struct {
        const char *fixture, *type, *records;
    } cases[] = {
        {"slash-repeated", "slash",
         "slashed/SlashEvidenceSubmitted/500000000 slashed/SlashEvidenceSubmitted/500000000 slashed/SlashEvidenceSubmitted/497500000 "
         "slashed/SlashEvidenceSubmitted/497500000 slashed/SlashEvidenceSubmitted/495012500 slashed/SlashEvidenceSubmitted/495012500 "
         "convicted/SlashEvidenceSubmitted/0 slashed/SlashEvidenceSubmitted/492537437 convicted/SlashEvidenceSubmitted/0"},
        {"unbonding-slashed", "slash,stake",
         "deposited/StakeDeposited unbonding/StakeWithdrawRequested unbonding/StakeWithdrawRequested unbonding/StakeWithdrawRequested "
         "paid_out/unbonding_end slashed/SlashEvidenceSubmitted/4499999999 paid_out/unbonding_end "
         "slashed/SlashEvidenceSubmitted/3324999999 paid_out/unbonding_end"},
        {"result-challenged", "slash,compute_challenge", "opened/ChallengeOpened slashed/turn_end/5000000000 closed/turn_end"},
        {"v5-task-vote", "compute_challenge",
         "vote_opened/TaskChallenged vote_closed/task_vote_end vote_opened/TaskChallenged vote_closed/task_vote_end"},
        {"v5-matrix", "compute_challenge", "refuted/EntryRefuted"},
        {"v5-blocklist", "manifest",
         "refused/ManifestDeclared refused/ManifestDeclared refused/ManifestDeclared simulated/PointerBlocked flagged/ManifestDeclared "
         "flagged/ManifestDeclared blocked/PointerBlocked refused/ManifestDeclared unblocked/PointerUnblocked blocked/PointerBlocked "
         "accepted/ManifestDeclared refused/ManifestDeclared expired/block_end accepted/ManifestDeclared"},
        {"paid-work", "self_dealing", "suspected/ReceiptSigned refused/ClaimSubmitted"},
        {"delete-request", "user_delete", "requested/DeleteRequested requested/DeleteRequested"},
        {"checkpoint-declared", "da_sync", "reached/batch reached/batch"},
        {"upgrade-cancelled", "governance", "decided/UpgradeScheduled decided/UpgradeCancelled"},
        {"takeover", "committee_rotation", "replaced/AuthorityReplaced"},
        {"committee-handoff", "committee_rotation", "handed_over/batch"},
        {"v3-dismissal", "committee_rotation", "replaced/SequencerDismissed"},
        {"fallback-life", "fallback",
         "activated/FallbackActivated deactivated/FallbackDeactivated activated/FallbackActivated deactivated/FallbackDeactivated"},
        {"v4-delegation", "slash,stake",
         "delegated/Delegated delegated/Delegated bonded/delegation_join bonded/delegation_join rewarded/window_end delegated/Delegated "
         "bonded/delegation_join undelegated/Undelegated jailed/SlashEvidenceSubmitted/1005500000000 status_changed/validator_epoch "
         "paid_out/undelegation_end"},
        {"v4-jail", "slash,stake",
         "delegated/Delegated bonded/delegation_join jailed/window_end/360000000000 slashed/StakeWithdrawRequested/10000000000 "
         "status_changed/UnjailRequested status_changed/validator_epoch"},
        {"v4-governance-lock", "governance",
         "submitted/ProposalSubmitted voted/VoteCast passed/proposal_due refused/ParamChanged vetoed/VoteCast refused/ParamChanged"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char *text = fixture_records(cases[i].fixture, cases[i].type), found[4096] = "";
        json_t *lines = parse_lines(text), *line;
        size_t at;
        json_array_foreach(lines, at, line)
        {
            snprintf(found + strlen(found), sizeof found - strlen(found), "%s%s/%s%s%s", at ? " " : "", member(line, "action"),
                     member(line, "cause"), *member(line, "slashed") ? "/" : "", member(line, "slashed"));
        }
        assert_string_equal(found, cases[i].records);
        json_decref(lines);
        free(text);
    }
}

/* Tokens that wait to join a pool go back to their owner if the validator has left by then. */
static void test_returned_delegation_is_no_slash(void **state)
{
    static const char story[] = "title  A validator leaves before a delegation joins\n"
                                "why    The delegator gets its tokens back.\n"
                                "protocol 4.0.0\n"
                                "level  1\n"
                                "keys   vera wim ada\n"
                                "validators vera wim\n"
                                "parameter row_fee 0\n"
                                "account ada 100\n"
                                "batch time=10m\n"
                                "  bundle author=ada nonce=1\n"
                                "    event Delegated {\"validator\": \"$vera\", \"amount\": 100}\n"
                                "  bundle author=vera nonce=1\n"
                                "    event StakeWithdrawRequested {\"beneficiary\": \"$vera\", \"amount\": 1}\n"
                                "run 3h\n"
                                "expect account $ada {\"balance\": \"100t\"}\n";
    struct path fixture = scratch_make();
    (void)state;
    spew(sub(&fixture, "story.txt").text, (const uint8_t *)story, strlen(story));
    char *text = records_of(fixture.text, "slash,stake");
    assert_int_equal(occurrences(text, "\"cause\":\"delegation_join\""), 1);
    assert_int_equal(occurrences(text, "\"type\":\"slash\""), 0);
    assert_int_equal(occurrences(text, "\"action\":\"paid_out\""), 1);
    free(text);
    scratch_remove(&fixture);
}

static void test_proposals_show_their_delay(void **state)
{
    char *text = fixture_records("v4-governance-modes", "governance");
    json_t *lines = parse_lines(text), *steps = json_object(), *line;
    size_t at;
    (void)state;
    json_array_foreach(lines, at, line)
    {
        const char *action = member(line, "action");
        char step[64];
        if (!*member(line, "subject") || strcmp(action, "voted") == 0) continue;
        snprintf(step, sizeof step, "%s %s", action, member(line, "subject"));
        assert_null(json_object_get(steps, step));
        json_object_set(steps, step, line);
        uint64_t clock = strtoull(member(line, "clock"), NULL, 10), lock_end = strtoull(member(line, "lock_end"), NULL, 10);
        if (strcmp(action, "submitted") == 0) assert_true(strtoull(member(line, "vote_end"), NULL, 10) > clock);
        if (strcmp(action, "passed") == 0 && strcmp(member(line, "cause"), "proposal_due") == 0) assert_true(lock_end > clock);
        if (strcmp(action, "executed") == 0) assert_true(lock_end && lock_end <= clock);
    }
    assert_true(occurrences(text, "\"action\":\"executed\"") && occurrences(text, "\"action\":\"vetoed\""));
    json_decref(steps);
    json_decref(lines);
    free(text);
}

/* The last record of each proposal agrees with its row in the fixture's final state. */
static void test_proposals_show_their_votes(void **state)
{
    static const char *const columns[] = {"total", "yes", "no", "abstain", "veto"};
    const char *fixture = DSDN_SOURCE_DIR "/replay-fixtures/v4-governance-modes";
    char *text = records_of(fixture, "governance"),
         *table = output_of(audit_query, (struct audit_options){AUDIT_DEFAULTS, .arguments = {{fixture}, 1}, .table = "proposal", .format = "ndjson", .at = "tip"}, DSDN_OK);
    json_t *lines = parse_lines(text), *rows = parse_lines(table), *latest = json_object(), *line;
    size_t at;
    bool abstained = false;
    (void)state;
    json_array_foreach(lines, at, line) json_object_set(latest, member(line, "subject"), json_object_get(line, "power"));
    json_array_foreach(rows, at, line)
    {
        const json_t *power = json_object_get(latest, member(line, "number"));
        for (size_t i = 0; i < 5; i++) assert_string_equal(member(power, columns[i]), member(line, columns[i]));
        abstained |= strcmp(member(line, "abstain"), member(line, "no")) != 0;
    }
    assert_true(abstained);
    json_decref(latest);
    json_decref(rows);
    json_decref(lines);
    free(table);
    free(text);
}

/* Existing files fail their check if this changes. */
static void test_format_is_stable(void **state)
{
    static const char *const fixtures[] = {"slash-liveness", "paid-work", "delete-request", "fallback-life", "takeover", "result-moves", "parameter-changes"};
    struct dsdn_sha256 sum;
    uint8_t hash[32];
    char hex[65];
    (void)state;
    dsdn_sha256_init(&sum);
    for (size_t i = 0; i < sizeof fixtures / sizeof *fixtures; i++) {
        char *text = fixture_records(fixtures[i], NULL);
        dsdn_sha256_update(&sum, text, strlen(text));
        free(text);
    }
    dsdn_sha256_final(&sum, hash);
    dsdn_hex_encode(hash, 32, hex);
    assert_string_equal(hex, "da554377884952c3657f2d0d5b54131d4abd52cbc174e6971f1953c75430a3b2");
}

/* ---- completeness, on a generated log ---- */

static json_t *rows_of(const char *table, const char *at)
{
    struct audit_options o = {AUDIT_DEFAULTS, .arguments = {{archive.text}, 1}, .table = table, .format = "ndjson", .at = at};
    char *text = output_of(audit_query, o, DSDN_OK);
    json_t *rows = parse_lines(text);
    free(text);
    return rows;
}

/* `known` has the latest value of each amount.  A record must start from it, so none is missing and none comes twice. */
static void follow_pair(json_t *known, const char *subject, const char *staker, const char *name, const json_t *pair)
{
    char key[256];
    snprintf(key, sizeof key, "%s/%s/%s", subject, staker, name);
    if (json_object_get(known, key)) assert_string_equal(member(known, key), json_string_value(json_array_get(pair, 0)));
    json_object_set(known, key, json_array_get(pair, 1));
}

/* An amount without records is 0, or as at the genesis. */
static void ends_as(json_t *known, const json_t *early, const json_t *row, const char *subject, const char *column, const char *name)
{
    char key[256];
    size_t at;
    json_t *first;
    const char *value = "0";
    snprintf(key, sizeof key, "%s/%s/%s", member(row, subject), member(row, "staker"), name);
    json_array_foreach(early, at, first)
    {
        if (!strcmp(member(first, subject), member(row, subject)) && !strcmp(member(first, "staker"), member(row, "staker"))) value = member(first, column);
    }
    assert_string_equal(json_object_get(known, key) ? member(known, key) : value, member(row, column));
}

static void test_records_add_up_to_the_state(void **state)
{
    static const char *const pots[] = {"bonded", "leaving", "pending"};
    json_t *lines = parse_lines(whole), *known = json_object(), *line, *row;
    json_t *early = rows_of("stake", "seq:0"), *stakes = rows_of("stake", "tip"), *pools = rows_of("delegation_pool", "tip");
    size_t at, i;
    (void)state;
    json_array_foreach(lines, at, line)
    {
        json_array_foreach(json_object_get(line, "stakes"), i, row)
        {
            follow_pair(known, member(line, "subject"), member(row, "staker"), "staked", json_object_get(row, "staked"));
            follow_pair(known, member(line, "subject"), member(row, "staker"), "unbonding", json_object_get(row, "unbonding"));
        }
        for (i = 0; i < 3 && (row = json_object_get(line, "delegations")); i++)
            follow_pair(known, member(line, "subject"), "", pots[i], json_object_get(row, pots[i]));
    }
    json_array_foreach(stakes, at, row)
    {
        ends_as(known, early, row, "beneficiary", "amount", "staked");
        ends_as(known, early, row, "beneficiary", "unbonding", "unbonding");
    }
    json_array_foreach(pools, at, row)
    {
        for (i = 0; i < 3; i++) ends_as(known, NULL, row, "validator", pots[i], pots[i]);
    }
    assert_true(json_object_size(known) > 20);
    json_t *all[] = {lines, known, early, stakes, pools};
    for (i = 0; i < 5; i++) json_decref(all[i]);
}

static void test_one_record_for_each_event(void **state)
{
    static const char *const events[] = {"DeleteRequested", "StakeDeposited", "StakeWithdrawRequested"};
    char *text = output_of(audit_inspect, (struct audit_options){AUDIT_DEFAULTS, .arguments = {{archive.text}, 1}, .format = "ndjson", .where = "outcome == \"OK\""}, DSDN_OK);
    (void)state;
    for (size_t i = 0; i < sizeof events / sizeof *events; i++) {
        char event[64], cause[64];
        snprintf(event, sizeof event, "\"type\":\"%s\"", events[i]);
        snprintf(cause, sizeof cause, "\"cause\":\"%s\"", events[i]);
        if (!occurrences(text, event)) fail_msg("the log has no %s", events[i]);
        assert_int_equal(occurrences(whole, cause), occurrences(text, event));
    }
    free(text);
}

/* ---- changed files ---- */

/* Numbers and hashes the records anew, as a careful forger would.  With `first`, the file then starts at that batch. */
static char *rechained(const char *text, uint64_t first)
{
    char *out = NULL, prev[65], *line = NULL;
    size_t len = 0, record = 0;
    uint8_t hash[32];
    FILE *to = open_memstream(&out, &len);
    for (const char *at = text, *end; (end = strchr(at, '\n')); at = end + 1) {
        const char *body = strchr(at, ',');
        if (at != text && strtoull(body + strlen(",\"batch\":"), NULL, 10) < first) continue;
        int n = at == text ? asprintf(&line, "%.*s%llu}", (int)(end - at - 2), at, (unsigned long long)first)
                           : asprintf(&line, "{\"record\":%zu%.*s%s\"}", record++, (int)(end - 66 - body), body, prev);
        dsdn_sha256(line, (size_t)n, hash);
        dsdn_hex_encode(hash, 32, prev);
        fprintf(to, "%s\n", line);
        free(line);
    }
    fclose(to);
    return out;
}

static const char *line_at(const char *text, size_t number)
{
    while (--number) text = strchr(text, '\n') + 1;
    return text;
}

static void finds(const char *text, size_t len, const char *source, int code, const char *part)
{
    spew(file.text, (const uint8_t *)text, len);
    check_says(checking(file.text, source), code, part);
}

static void test_findings(void **state)
{
    const char *source = DSDN_SOURCE_DIR "/replay-fixtures/slash-repeated";
    char *good = records_of(source, NULL), *changed[4];
    const char *third = line_at(good, 3), *fourth = line_at(good, 4), *fifth = line_at(good, 5);
    int before = (int)(fourth - good);
    (void)state;
    assert_true(asprintf(&changed[0], "%.*s%s", before, good, fifth) > 0);
    assert_true(asprintf(&changed[1], "%.*s%s", before, good, third) > 0);
    assert_true(asprintf(&changed[2], "%s%s", good, third) > 0);
    changed[3] = strdup(good);
    strstr(changed[3] + before, "\"action\":\"")[10] = '\033';
    const char *says[] = {"is missing before line 4", "line 4 was added", "was added", "was altered in line 4"};
    for (int i = 0; i < 4; i++) {
        char *forged = rechained(changed[i], 0);
        finds(changed[i], strlen(changed[i]), source, DSDN_E_CHAIN, says[i]);
        finds(forged, strlen(forged), source, DSDN_E_CHAIN, says[i]);
        free(forged);
        free(changed[i]);
    }
    char *report = output_of(audit_audit, checking(file.text, source), DSDN_E_CHAIN);
    assert_true(strstr(report, "\\x1b") && !strchr(report, '\033'));
    free(report);

    finds(good, strlen(good), source, DSDN_OK, "the file matches the log");
    finds(good, (size_t)before, source, DSDN_E_CHAIN, "cut off before record 2");
    finds(good, (size_t)before + 30, source, DSDN_E_CHAIN, "cut off before record 2");
    finds(good, strlen(good) - 1, source, DSDN_E_CHAIN, "cut off");
    finds(good, 0, source, DSDN_E_FORMAT, "not an audit log");
    finds(whole, strlen(whole), source, DSDN_E_WRONG_GENESIS, "another network");
    good[line_at(good, 2) - good - 1] = '\r';
    finds(good, strlen(good), source, DSDN_E_FORMAT, "CR LF");
    free(good);
}

static void test_parts_of_a_log(void **state)
{
    struct audit_options o = {AUDIT_DEFAULTS, .arguments = {{archive.text}, 1}, .from = "seq:20"};
    struct path part = sub(&work, "part.dsdn");
    char *later = output_of(audit_audit, o, DSDN_OK), *same = rechained(whole, 20);
    (void)state;
    assert_string_equal(later, same); /* records do not depend on where the derivation started */
    finds(later, strlen(later), archive.text, DSDN_OK, "batches:  20 to");
    free(later);
    free(same);

    free(output_of(audit_export, (struct audit_options){AUDIT_DEFAULTS, .arguments = {{archive.text}, 1}, .to = "seq:10", .output = part.text}, DSDN_OK));
    check_says(checking(file.text, part.text), DSDN_E_INCOMPLETE, "the log ends before that");
    finds(whole, strlen(whole), part.text, DSDN_E_INCOMPLETE, "the log ends before batch 11");
    o = checking(file.text, archive.text);
    o.to = "seq:10";
    check_says(o, DSDN_OK, "batches:  0 to 10");
    check_says((struct audit_options){AUDIT_DEFAULTS, .arguments = {{archive.text}, 1}, .types = "slash,slsh"}, DSDN_E_USAGE, "unknown type \"slsh\"");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_each_type),
                                       cmocka_unit_test(test_returned_delegation_is_no_slash),
                                       cmocka_unit_test(test_proposals_show_their_delay),
                                       cmocka_unit_test(test_proposals_show_their_votes),
                                       cmocka_unit_test(test_format_is_stable),
                                       cmocka_unit_test(test_records_add_up_to_the_state),
                                       cmocka_unit_test(test_one_record_for_each_event),
                                       cmocka_unit_test(test_findings),
                                       cmocka_unit_test(test_parts_of_a_log)};
    work = scratch_make();
    archive = sub(&work, "log.dsdn");
    file = sub(&work, "audit.jsonl");
    generate_log(archive.text, "chain,chunk,node", 6000, 20);
    whole = records_of(archive.text, NULL);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    free(whole);
    scratch_remove(&work);
    return failed;
}
