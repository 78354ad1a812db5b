/* `why`, `whatif` and `--receipts`: the order of events, rejections, and the histories of earnings and
 * receipts. */
#include "tests/audit/commands/rig.h"

#include "products/audit/questions/refusal.h"

static void event_places_are_sorted_newest_first(void **state)
{
    static const struct event_place places[] = {{2, 0, 0}, {1, 2, 0}, {1, 1, 2}, {1, 1, 1}};
    (void)state;
    for (size_t i = 0; i < COUNT(places); i++)
        for (size_t k = 0; k < COUNT(places); k++)
            assert_int_equal(newest_first(&places[i], &places[k]), (i > k) - (i < k));
}

/* Copies the key of the first row that a table has after any batch. */
static void first_key(const char *source, const char *table, char key[65])
{
    unsigned batch = 0;
    do
        succeeds(audit_query,
                 SIGNED(source, .table = table, .at = formatted("seq:%u", batch++), .format = "json"));
    while (!member("0"));
    (void)snprintf(key, 65, "%s", json_string_value(json_object_iter_value(json_object_iter(member("0")))));
}

static void a_history_follows_money_to_its_source_and_a_row_to_its_end(void **state)
{
    char key[65];
    (void)state;
    succeeds(audit_export, ON(FIXTURE("v3-claim-late"), .output = "earned"));
    first_key("earned", "earning", key);
    succeeds(audit_why, ON("earned", .table = "earning", .key = key, .format = "story"));
    says("for this receipt:");
    assert_int_equal(sscanf(strstr(last.out, "for this receipt:"),
                            "for this receipt: dsdn-replay why 'earned' --table receipt --key %64s", key),
                     1);
    succeeds(audit_why, ON("earned", .table = "receipt", .key = key, .format = "story"));
    says("earned by these:");

    succeeds(audit_export, ON(FIXTURE("v3-receipt-period"), .output = "earned", .force = true));
    first_key("earned", "receipt", key);
    succeeds(audit_why, ON("earned", .table = "receipt", .key = key, .format = "story"));
    says("the row was deleted\n");
    succeeds(audit_why, ON("earned", .table = "receipt", .key = key));
    assert_int_equal(count_of(last.out, "\"row\":null"), 1);
}

/* The story of a fixture up to `end`, then `more`. */
static void continue_story(const char *name, const char *fixture, const char *end, const char *more)
{
    const char *story = file_text(formatted(FIXTURE("%s/story.txt"), fixture)), *at = strstr(story, end);
    assert_non_null(at);
    char *head = strndup(story, (size_t)(at - story));
    make_story(name, head, more);
    free(head);
}

static void hundreds_of_receipts_are_told_apart(void **state)
{
    enum { ROUNDS = 175 };
    struct dsdn_text t;
    (void)state;
    dsdn_text_init(&t, 1 << 20, 0);
    for (int i = 0; i < 3 * ROUNDS; i++)
        dsdn_text_format(
            &t, "%s  bundle author=node%d nonce=%d\n    event RentCollected {\"owner\": \"$oscar\"}\n",
            i % 3 ? "" : "batch time=+1m\n", 1 + i % 3, 2 + i / 3);
    dsdn_text_format(&t, "batch time=+40d\n");
    continue_story("many", "paid-work", "batch name=collected", t.bytes);
    dsdn_text_free(&t);
    succeeds(audit_replay, ON("many", .receipts = true, .json = true));
    has_number("receipts.made.count", 3 * ROUNDS);
    assert_true(json_equal(member("receipts.made"), member("receipts.given_back")));
    has("receipts.adds_up", "true");
}

static void a_receipt_that_expires_in_the_batch_of_its_claim_is_paid(void **state)
{
    (void)state;
    continue_story("last moment", "paid-work", "batch name=claimed",
                   "batch time=+40d origin=111 cursor=111.end\n  bundle author=node1 nonce=4 kind=direct\n"
                   "    event ClaimSubmitted proves=photo {\"receipt\": \"%rent\"}\n");
    succeeds(audit_replay, ON("last moment", .receipts = true, .json = true));
    has("receipts.paid", "{'count':1,'units':'2441406'}");
    has_number("receipts.given_back.count", 0);
}

static void an_expired_pooled_receipt_is_given_back(void **state)
{
    (void)state;
    succeeds(audit_export, ON(FIXTURE("v3-receipt-period"), .output = "period"));
    succeeds(audit_replay, ON("period", .receipts = true, .json = true));
    has_number("receipts.made.count", 3);
    has_number("receipts.given_back.count", 3);
    has("receipts.deducted", "{'count':0,'units':'40'}");
    has("receipts.proofs", "{'good':2,'wrong':0}");
    for (long long first = json_integer_value(member("last_seq")); first >= 0; first--) {
        succeeds(audit_replay,
                 ON("period", .receipts = true, .json = true, .from = formatted("seq:%lld", first)));
        has("receipts.adds_up", "true");
    }
}

static void only_a_wrong_proof_for_a_draw_counts(void **state)
{
    static const char *const ends[] = {"batch name=live", "batch name=unproved"};
    (void)state;
    for (int drawn = 0; drawn < 2; drawn++) {
        continue_story(ends[drawn], "v3-claim-late", ends[drawn],
                       "batch\n  bundle author=node1 nonce=3\n"
                       "    event ReplicaAdded gives=PROOF_PATH proves=photo {\"chunk\": \"%clip\", "
                       "\"block\": \"00ff\"}\n");
        succeeds(audit_replay, ON(ends[drawn], .receipts = true, .json = true));
        has("receipts.proofs", "{'good':0,'wrong':%d}", drawn);
    }
}

static void earnings_name_a_receipt_that_was_paid_by_a_deadline(void **state)
{
    char key[65], receipt[65];
    (void)state;
    succeeds(audit_export, ON(FIXTURE("paid-work"), .output = "work"));
    succeeds(audit_inspect, SIGNED("work", .where = "type == ClaimSubmitted", .format = "json"));
    (void)snprintf(receipt, sizeof receipt, "%s", json_string_value(member("4.payload.receipt")));
    first_key("work", "earning", key);
    succeeds(audit_why, SIGNED("work", .table = "earning", .key = key, .format = "story"));
    says(formatted("--table receipt --key %s --require authorised\n", receipt));
}

static void a_rejection_is_explained_by_the_state_that_the_event_met(void **state)
{
    static const struct {
        const char *fixture, *event, *text;
    } rows[] = {
        /* The row changes later in the same batch. */
        {"primary-direct", "1.0.0", "2026-01-01T00:00:20.000Z  (since 0.1.0)\n"},
        {"workload-refused", "1.1.0", "since event 1.0.6\n"},
        /* Not every LIMIT is about the nonce. */
        {"nonce-window", "4.0.0", "LIMIT: nonce 65537 is too far above 0,"},
        {"upgrade-limit", "0.0.16", "LIMIT: no single value"},
        {"replica-health", "0.3.1", "REPLICA_STATE: state of the replica is assigned since event 0.3.0\n"},
        {"deadline-assignment", "1.0.0", "there is no such replica\n"},
        {"chunk-declare", "0.2.0", "chunk_count of the object is 4 (number of chunks) since event 0.0.1\n"},
        {"node-status", "1.0.3", "    status             Active  (since 1.0.0)\n"},
        {"node-status", "1.0.3", "APPROVALS_UNEXPECTED: an event from the sequencer must not carry approvals\n"},
        {"transfer-refused", "0.0.6", "    balance            10000000000\n"},
        {"transfer-refused", "0.0.6", "\nblocked by:\n"},
        {"heartbeat-limit", "1.0.0", "it would have been applied without event 0.1.0\n"},
        /* Other rows have columns with words of these codes. */
        {"v4-jail", "0.1.0", "REPORT_WINDOW: that window has ended\n"},
        {"v5-book", "9.0.0", "CONTRACT_ENDED: state of the contract is breached\n"},
        /* A row has a column with the name of one of the event's fields. */
        {"stake-role", "3.0.1", "STAKE_OWNER: a validator can only be staked by itself\n"},
        {"replica-removal", "1.1.6", "NODE_NOT_CLOSED: the node has not been deregistered\n"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        succeeds(audit_why,
                 ON(formatted(FIXTURE("%s"), rows[i].fixture), .event = rows[i].event, .format = "story"));
        says(rows[i].text);
    }
    succeeds(audit_why, ON(FIXTURE("chunk-declare"), .event = "0.2.12"));
    assert_int_equal(json_array_size(member("in_the_way")), 1);
    has_string("in_the_way.0.column", "deleted");
    succeeds(audit_why, ON(FIXTURE("placement-zone-moves"), .event = "1.1.1", .format = "story"));
    assert_int_equal(count_of(last.out, "\n  zone "),
                     2); /* the one that the event names, and that of the node */
}

static void a_shortfall_names_the_row_that_is_short_and_both_amounts(void **state)
{
    static const struct {
        const char *fixture, *event, *table, *verdict;
    } rows[] = {
        {"transfer-refused", "0.0.6", "account", "account 36989748a729e4ac can spend 100 NUSA, but needs 100.01\""},
        {"row-fee", "1.0.0", "account", "account 0b4ddb06c5bdf3b2 can spend 1001 NUSA, but needs 1001.0001\""},
        {"workload-refused", "1.0.4", "account", "account 2af64b723a6d8809 can spend 1 NUSA, but needs 2\""},
        {"v4-treasury-grant", "2.0.0", "account", "2031 NUSA, because the rest still vests, but needs 2031.00000001\""},
        /* The fee is refused before any event of the transaction runs. */
        {"v3-free-events", "1.0.2", "account", "account 2303d25d91204afd can spend 0.00169599 NUSA, but needs 0.00317824\""},
        /* Somebody else has a stake on the same node. */
        {"stake-stranger", "3.0.0", "stake", "stake bbd1bc46de6aad5f/2303d25d91204afd has 501 NUSA, but the event withdraws"},
        {"stake-stranger", "2.2.0", "stake", "stake bbd1bc46de6aad5f/0b4ddb06c5bdf3b2 has 499.99999999 NUSA, but the minimum is 500"},
        {"v3-rent-free", "1.0.2", "lease", "can spare 0.99995442 NUSA, but the event withdraws 1; it would have been"},
        {"v4-faucet", "0.0.7", "faucet", "faucet 651c0bf72ea6e45a pays at most 1000 NUSA"},
        {"transfer-refused", "0.0.4", NULL, "FEE_ABOVE_MAX: the fee is 0.01 NUSA, but max_fee is 0\""},
        {"paid-work", "1.0.0", NULL, "RENT_MISSING: lease 37144878a119542a does not exist\""},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        succeeds(audit_why, ON(formatted(FIXTURE("%s"), rows[i].fixture), .event = rows[i].event));
        says(rows[i].verdict);
        assert_int_equal(json_array_size(member("in_the_way")), rows[i].table != NULL);
        if (rows[i].table) has_string("in_the_way.0.table", rows[i].table);
        has("about", "[]");
    }
    has_string("missing.0.table", "lease");
}

/* The payee's row is the first that a Transfer touches, and the payer's own gas was the last to change its balance. */
static void an_overdraft_does_not_blame_the_payee(void **state)
{
    (void)state;
    succeeds(audit_why, ON(DSDN_SOURCE_DIR "/examples/celestia-network/log.dsdn", .event = "16.0.1"));
    assert_int_equal(json_array_size(member("in_the_way")), 1);
    assert_true(json_equal(member("in_the_way.0.key"), member("event.author")));
    has_string("in_the_way.0.value", "1499534080");
    has_string("made_by.seq", "15");
}

static void without_a_hint_the_rows_are_listed_and_none_is_blamed(void **state)
{
    (void)state;
    succeeds(audit_why, ON(FIXTURE("stake-role"), .event = "3.0.1"));
    has("in_the_way", "[]");
    has_string("about.0.table", "stake");
    succeeds(audit_why, ON(FIXTURE("stake-role"), .event = "3.0.1", .format = "story"));
    assert_int_equal(count_of(last.out, "\n  account "), 2);
    omits("blocked by");
    /* The rule's check of the stake has failed with another code than the event. */
    succeeds(audit_why, ON(FIXTURE("stake-owner"), .event = "1.1.0"));
    has("missing", "[]");
    has("in_the_way", "[]");
}

static void a_duplicate_names_the_transaction_that_was_admitted(void **state)
{
#define SENDS(attributes) "  bundle " attributes "\n    event NodeDeregistered {}\n"
    (void)state;
    continue_story(
        "sent again", "nonce-window", "batch name=forward",
        "batch time=9s\n" SENDS("author=olga nonce=2 until=1s gives=EXPIRED")
            SENDS("author=node1 nonce=2 gives=NODE_UNKNOWN") SENDS("author=olga nonce=3 gives=NODE_UNKNOWN")
                SENDS("author=olga nonce=2 gives=NODE_UNKNOWN") SENDS("author=olga nonce=2 gives=DUPLICATE"));
    succeeds(audit_why, ON("sent again", .event = "0.4.0"));
    says("transaction 0.3 of the same author");
}

static void whatif_lists_a_thousand_changes_and_counts_the_rest(void **state)
{
    struct dsdn_text t;
    (void)state;
    dsdn_text_init(&t, 1 << 20, 0);
    for (int i = 0; i < 1001; i++) {
        if (i % 200 == 0) dsdn_text_format(&t, "batch\n  authority\n");
        dsdn_text_format(&t, "    event NodeStatusSet gives=NODE_CLOSED {\"status\": 1}\n");
    }
    continue_story("changes", "node-anew", "    event NodeDeregistered gives=NO_EFFECT", t.bytes);
    dsdn_text_free(&t);
    succeeds(audit_whatif, ON("changes", .without = {{"1"}, 1}));
    assert_int_equal(count_of(last.out, "NodeStatusSet: NO_EFFECT, not "), 1000);
    says("\nand 1 more\na is the original log, b is the log without the events:\n");
    succeeds(audit_whatif, ON("changes", .without = {{"1"}, 1}, .json = true));
    has_number("changed", 1001);
    assert_int_equal(json_array_size(member("events")), 1000);
    has("events.999", "{'seq':6,'bundle':0,'event':199,'type':'NodeStatusSet','was':'PRECONDITION:NODE_"
                      "CLOSED','is':'NO_EFFECT'}");
    succeeds(audit_whatif,
             ON("changes", .without = {{"1"}, 1}, .to = "seq:6", .set = {{"attest_every=8"}, 1}));
    says("NODE_CLOSED\na is the original log, b is the log with the changes:\n");
    says("verdict: without this event and with this parameter, ");
}

static void a_wrong_proof_counts_by_the_state_that_it_met(void **state)
{
#define WRONG_PROOF                                                                                          \
    "    event ReplicaAdded gives=PROOF_PATH proves=photo {\"chunk\": \"%clip\", \"block\": \"00ff\"}\n"
    (void)state;
    continue_story("corrected", "v3-claim-late", "batch name=unproved",
                   "batch\n  bundle author=node1 nonce=3\n" WRONG_PROOF
                   "    event ReplicaAdded proves=photo {\"chunk\": \"%clip\"}\nbatch\n");
    succeeds(audit_replay, ON("corrected", .receipts = true, .json = true));
    has("receipts.proofs", "{'good':1,'wrong':1}");
    succeeds(audit_replay, ON("corrected", .receipts = true, .json = true, .from = "seq:7"));
    has("receipts.proofs", "{'good':1,'wrong':1}");
}

static void a_batch_can_change_a_row_many_times(void **state)
{
    enum { CHANGES = 40 };
    struct dsdn_text t;
    char key[65];
    (void)state;
    dsdn_text_init(&t, 1 << 16, 0);
    dsdn_text_format(&t, "batch\n");
    for (int i = 1; i <= CHANGES; i++)
        dsdn_text_format(&t, SENDS("author=olga nonce=%d gives=NODE_UNKNOWN"), i);
    continue_story("busy", "nonce-window", "batch name=forward", t.bytes);
    dsdn_text_free(&t);
    first_key("busy", "nonce", key);
    succeeds(audit_why, ON("busy", .table = "nonce", .key = key, .format = "json", .batches = "busy.d"));
    assert_int_equal(json_array_size(last.json), CHANGES);
    for (int i = 0; i < CHANGES; i++) {
        has_number(formatted("%d.bundle", i), i);
        has_string(formatted("%d.author", i), key);
        has(formatted("%d.nonce", i), "'%d'", i + 1);
        has(formatted("%d.row.highest", i), "'%d'", i + 1);
    }
    char digits[2 * DSDN_HEADER_LEN + 1];
    const uint8_t *batch = (const uint8_t *)file_text("busy.d/0.batch");
    dsdn_hex_encode(batch, DSDN_HEADER_LEN, digits);
    has_string("0.proof.header", digits);
    dsdn_hex_encode(batch + DSDN_HEADER_LEN, 64, digits);
    has_string("0.proof.signature", digits);
}

static void a_history_names_steps_that_are_not_events(void **state)
{
    char key[65];
    (void)state;
    make_trimmed("trimmed");
    succeeds(audit_why, SIGNED("trimmed", .table = "head", .key = "0", .format = "json"));
    has_string("0.change", "genesis");
    has("0.proof", "{'genesis':'%s','first_seq':'5'}", honest.genesis);
    succeeds(audit_why, SIGNED("trimmed", .table = "head", .key = "0", .format = "story"));
    says("The log starts at batch 5, and the row already existed:");
    says("  11  the batch ended\n");
    fails(audit_why, SIGNED("trimmed", .table = "node", .key = ZEROS), DSDN_E_NOT_FOUND,
          "since batch 5, where the log starts");
    succeeds(audit_export, ON(FIXTURE("v3-receipt-period"), .output = "expiring"));
    first_key("expiring", "receipt", key);
    succeeds(audit_why, SIGNED("expiring", .table = "receipt", .key = key));
    says("\"kind\":\"receipt_end\",\"deadline\":\"");
    assert_memory_equal(strstr(last.out, "\"deadline\":\"") + strlen("\"deadline\":\"") + 2 * 11, key, 64);
    succeeds(audit_why, SIGNED("expiring", .table = "receipt", .key = key, .format = "story"));
    says("a deadline passed: receipt_end\n");
}

int test_histories(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(event_places_are_sorted_newest_first),
        cmocka_unit_test(a_history_follows_money_to_its_source_and_a_row_to_its_end),
        cmocka_unit_test(hundreds_of_receipts_are_told_apart),
        cmocka_unit_test(a_receipt_that_expires_in_the_batch_of_its_claim_is_paid),
        cmocka_unit_test(an_expired_pooled_receipt_is_given_back),
        cmocka_unit_test(only_a_wrong_proof_for_a_draw_counts),
        cmocka_unit_test(earnings_name_a_receipt_that_was_paid_by_a_deadline),
        cmocka_unit_test(a_rejection_is_explained_by_the_state_that_the_event_met),
        cmocka_unit_test(a_shortfall_names_the_row_that_is_short_and_both_amounts),
        cmocka_unit_test(an_overdraft_does_not_blame_the_payee),
        cmocka_unit_test(without_a_hint_the_rows_are_listed_and_none_is_blamed),
        cmocka_unit_test(a_duplicate_names_the_transaction_that_was_admitted),
        cmocka_unit_test(whatif_lists_a_thousand_changes_and_counts_the_rest),
        cmocka_unit_test(a_wrong_proof_counts_by_the_state_that_it_met),
        cmocka_unit_test(a_batch_can_change_a_row_many_times),
        cmocka_unit_test(a_history_names_steps_that_are_not_events),
        cmocka_unit_test(no_temporary_file_is_left),
    };
    return cmocka_run_group_tests_name("histories", tests, rig_open, rig_close);
}
