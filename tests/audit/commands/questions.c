/* The commands that answer questions about a log: diff, bisect, whatif, why, inspect, query, prove, and --receipts. */
#include "tests/audit/commands/rig.h"

#include "products/audit/copies/sides.h"

#define BOTH(a, b, ...) OPTIONS(.arguments = {{a, b}, 2}, __VA_ARGS__)

/* Batch 1 is the same in every story that starts with this. */
static const char films[] = "title Films\nwhy For questions about rows.\nkeys oscar olga\nhashes film note clip\n"
                            "defaults ObjectDeclared {\"owner\": \"$oscar\", \"size\": \"1000\", \"chunk_count\": 1, \"rf\": 1, \"visibility\": 0, \"enc\": 1}\n"
                            "defaults DeleteRequested {\"kind\": 0, \"reason\": 0}\n"
                            "batch\nbatch\n"
                            "  bundle author=oscar nonce=1\n"
                            "    event ObjectDeclared {\"object\": \"%note\"}\n"
                            "    event ObjectDeclared {\"object\": \"%film\"}\n";

static const char refusals[] = "batch\n"
                               "  bundle author=oscar nonce=2\n"
                               "    event ObjectDeclared gives=CONFLICT {\"object\": \"%film\", \"size\": \"2000\"}\n"
                               "    event DeleteRequested gives=OBJECT_UNKNOWN {\"target\": \"%clip\"}\n"
                               "  bundle author=olga nonce=1\n"
                               "    event DeleteRequested gives=NOT_AUTHORISED {\"target\": \"%film\"}\n"
                               "batch\n"
                               "  bundle author=oscar nonce=3\n"
                               "    event DeleteRequested {\"target\": \"%note\"}\n";

static int set_up(void **state)
{
    if (rig_open(state)) return -1;
    make_story("films", films, refusals);
    make_log("short", (struct flaws){.missing = 3});
    make_log("foreign", (struct flaws){.other_network = true});
    make_trimmed("trimmed");
    return 0;
}

/* ---- diff and bisect ---- */

static void both_find_the_first_batch_that_differs(void **state)
{
    (void)state;
    for (unsigned s = 0; s < BATCHES; s++) {
        char name[16];
        snprintf(name, sizeof name, "fork%u", s);
        struct made fork = make_log(name, (struct flaws){.extra = 1u << s});
        fails(audit_bisect, BOTH("log", name, .json = true), DSDN_E_CHAIN, "diverge");
        assert_int_equal(last.error.sequence, s);
        has_number("seq", s);
        has_string("what", "batch");
        has("equal", "false");
        has_string("a", honest.hashes[s]);
        has_string("b", fork.hashes[s]);
        assert_in_range(json_integer_value(member("comparisons")), 4, 5);

        fails(audit_diff, BOTH("log", name, .json = true), DSDN_E_ROOT, "diverge");
        assert_int_equal(last.error.sequence, s);
        has_number("seq", s);
        has_string("what", "batch");
        has_string("a.root", honest.roots[s]);
        has_string("b.root", fork.roots[s]);
        has("equal", "false");
        has_string("b.source", name);
        has_number("b.batches", s + 1);
        has_string("b.batch_hash", fork.hashes[s]);
    }
    succeeds(audit_bisect, BOTH("log", "fork7", .to = "seq:6"));
    says("verdict: equal: the same batches up to 6\n");
    succeeds(audit_diff, BOTH("log", "fork7", .to = "seq:6"));
    says(formatted("equal: 7 batches\nroot: %s\n", honest.roots[6]));
    fails(audit_bisect, BOTH("log", "fork7", .to = "seq:7"), DSDN_E_CHAIN, "");
    says("what differs: dsdn-replay diff log@seq:7 fork7@seq:7\n");
}

static void a_log_that_ends_earlier_differs_in_length(void **state)
{
    (void)state;
    for (int swapped = 0; swapped < 2; swapped++) {
        const struct audit_options o = BOTH(swapped ? "short" : "log", swapped ? "log" : "short", .json = true);
        fails(audit_bisect, o, DSDN_E_CHAIN, "one source ends before this batch");
        has_string("what", "length");
        has_number("seq", 9);
        assert_int_equal(last.error.sequence, 9);
        fails(audit_diff, o, DSDN_E_ROOT, "one source ends before this batch");
        has_string("what", "length");
        has_number("seq", 9);
        has_string(swapped ? "b.root" : "a.root", honest.roots[11]);
        has_string(swapped ? "a.root" : "b.root", honest.roots[8]);
    }
    fails(audit_bisect, BOTH("log", "short", .json = true), DSDN_E_CHAIN, "");
    has("equal", "false");
    has_string("verdict", "equal up to batch 8, where one log ends");
    fails(audit_diff, BOTH("log", "short", .quiet = true), DSDN_E_ROOT, "");
    says(formatted("a: log: 12 batches, root %s\nb: short: 9 batches, root %s\n", honest.roots[11],
                   honest.roots[8]));
    says("verdict: different: one log ends before batch 9,");
    succeeds(audit_bisect, BOTH("log", "short", .to = "seq:8"));
    succeeds(audit_diff, BOTH("log@seq:8", "short", .quiet = true));
    succeeds(audit_diff, BOTH("log@seq:10", "short", .to = "seq:8"));
    fails(audit_diff, BOTH("log", "short@seq:9", .quiet = true), DSDN_E_NOT_FOUND, "batch 9 is not in the source");
}

static void a_trimmed_log_is_compared_from_its_first_batch(void **state)
{
    (void)state;
    make_log("later", (struct flaws){.extra = 1 << 9});
    succeeds(audit_export, ON("log", .to = "seq:2", .output = "head"));
    for (int swapped = 0; swapped < 2; swapped++) {
        succeeds(audit_bisect, BOTH(swapped ? "trimmed" : "log", swapped ? "log" : "trimmed", .quiet = true));
        succeeds(audit_diff, BOTH(swapped ? "trimmed" : "log", swapped ? "log" : "trimmed", .quiet = true));
        says("equal: 7 batches\n");
        says("(7 compared)");
    }
    fails(audit_diff, BOTH("trimmed", "later", .quiet = true), DSDN_E_ROOT, "diverge");
    assert_int_equal(last.error.sequence, 9);
    fails(audit_diff, BOTH("trimmed", "head", .quiet = true), DSDN_E_INCOMPLETE, "no batch in common");
    fails(audit_diff, BOTH("head", "trimmed", .quiet = true), DSDN_E_INCOMPLETE, "no batch in common");
    succeeds(audit_diff, BOTH("log", "trimmed", .to = "seq:5"));
    fails(audit_diff, BOTH("log", "trimmed", .to = "seq:4"), DSDN_E_INCOMPLETE, "no batch in common");
    fails(audit_bisect, BOTH("trimmed", "head", .quiet = true), DSDN_E_INCOMPLETE, "no batch in common");
}

static void a_changed_body_under_the_same_header_is_a_difference(void **state)
{
    static const struct {
        unsigned batch, byte;
        int code;
        const char *what;
    } rows[] = {{6, 0, DSDN_E_TRANSCRIPT, "outcomes"}, {6, 8, DSDN_E_ROOT, "rows"}, {5, 0, DSDN_E_ROOT, "batch"}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        make_log(rows[i].what, (struct flaws){.body = 1u << rows[i].batch, .body_byte = rows[i].byte});
        fails(audit_diff, BOTH("log", rows[i].what, .json = true), rows[i].code, "diverge");
        has_string("what", rows[i].what);
        has_number("seq", rows[i].batch);
        fails(audit_bisect, BOTH(i ? "log" : rows[i].what, i ? rows[i].what : "log", .quiet = true), DSDN_E_BODY_HASH, "");
        assert_int_equal(last.error.sequence, rows[i].batch);
    }
    make_log("end", (struct flaws){.body = 1 << 11});
    fails(audit_bisect, BOTH("log", "end", .quiet = true), DSDN_E_BODY_HASH, "");
}

static void diff_counts_the_rows_of_each_table(void **state)
{
    (void)state;
    make_story("more", films,
               "batch\n  bundle author=oscar nonce=2\n    event ObjectDeclared {\"object\": \"%clip\"}\n");
    fails(audit_diff, BOTH("films", "more", .json = true), DSDN_E_ROOT, "");
    has_string("tables.0.table", "object"); /* a role's table comes before the system's */
    has_number("tables.0.only_a", 0);
    has_number("tables.0.only_b", 1);
    has_number("tables.0.changed", 0);
    has("tables.0.a", "null");
    assert_true(json_equal(member("tables.0.key"), member("tables.0.b.object")));
    assert_int_equal(count_of(last.out, "\"table\":\"object\""), 1);
    says("\"table\":\"nonce\",\"only_a\":1,\"only_b\":0,\"changed\":0");
    says("\"table\":\"head\",\"only_a\":0,\"only_b\":0,\"changed\":1");
    fails(audit_diff, BOTH("more", "films", .quiet = true), DSDN_E_ROOT, "");
    says("first different batch: 2 (batch)\n");
    says("table object: 1 row only in a, 0 only in b, 0 changed\n  first key: ");
    assert_int_equal(count_of(last.out, "first key"), 1);
    fails(audit_diff, BOTH("log", "short", .json = true), DSDN_E_ROOT, "");
    assert_string_not_equal(json_string_value(member("tables.0.table")), "head"); /* it always differs */
}

static void sources_that_cannot_be_compared_are_refused(void **state)
{
    (void)state;
    fails(audit_diff, BOTH("log", "foreign", .quiet = true), DSDN_E_WRONG_GENESIS, "different networks");
    fails(audit_bisect, BOTH("log", "foreign", .quiet = true), DSDN_E_WRONG_GENESIS, "different networks");
    fails(audit_bisect, BOTH("log", piped("log"), .quiet = true), DSDN_E_USAGE, "seekable");
    fails(audit_bisect, BOTH("log", "log@engine=", .quiet = true), DSDN_E_USAGE, "requires the path");
    spew_private("mute", "#!/bin/sh\necho '{\"root\":null}'\n");
    assert_int_equal(chmod("mute", 0700), 0);
    if (access("mute", X_OK) == 0) fails(audit_bisect, BOTH("log", "log@engine=./mute", .quiet = true), DSDN_E_NOT_FOUND, "no root after batch 11");
}

/* An engine that has the true root after batch 11, and then runs `rest`. */
static void make_engine(const char *rest)
{
    spew_private("engine", formatted("#!/bin/sh\necho '{\"root\":\"%s\"}'\n%s\n", honest.roots[11], rest));
    assert_int_equal(chmod("engine", 0700), 0);
}

static void the_root_of_an_engine_that_fails_does_not_count(void **state)
{
    const struct audit_options o = BOTH("log@engine=./engine", "log", .quiet = true);
    (void)state;
    make_engine("exit 0");
    succeeds(audit_bisect, o);
    says("verdict: equal: the same state root after batch 11\n");
    make_engine("exit 6");
    fails(audit_bisect, o, DSDN_E_IO, "exited with status 6");
    stopped = 1;
    fails(audit_bisect, o, DSDN_E_INTERRUPTED, "interrupted");
    make_engine("kill -9 $$");
    fails(audit_bisect, o, DSDN_E_IO, "signal 9");
}

static void an_engine_gets_the_genesis(void **state)
{
    char kept[32];
    (void)state;
    make_engine("echo \"$@\" >given; cat \"$7\" >read");
    succeeds(audit_bisect, BOTH("log", "log@engine=./engine", .genesis = "log.json", .token_file = "token"));
    assert_string_equal(file_text("given"),
                        "log --to seq:11 --json --quiet --genesis log.json\n");
    int fd = open("log.json", O_RDONLY | O_CLOEXEC);
    (void)snprintf(kept, sizeof kept, "/proc/self/fd/%d", fd);
    succeeds(audit_bisect, BOTH("log", "log@engine=./engine", .genesis = kept));
    close(fd);
    assert_true(same_files("read", "log.json"));
}

/* ---- whatif ---- */

static void event_places_have_up_to_three_numbers(void **state)
{
    static const char *const bad[] = {"", ".", "1.", "1..2", ".1", "1.2.3.4", "-1", "1.+2", "1x", " 1", "1.4294967295", "18446744073709551614"};
    struct event_place place;
    (void)state;
    for (size_t i = 0; i < COUNT(bad); i++) assert_int_equal(event_place_read("event", bad[i], &place, NULL), DSDN_E_USAGE);
    assert_int_equal(event_place_read("event", "5000000000.4294967294.3", &place, NULL), DSDN_OK);
    assert_true(place.sequence == 5000000000 && place.bundle == UINT32_MAX - 1 && place.event == 3);
    assert_int_equal(event_place_read("event", "7", &place, NULL), DSDN_OK);
    assert_true(place.sequence == 7 && place.bundle == UINT32_MAX && place.event == UINT32_MAX);
}

static void whatif_lists_the_other_events_that_change(void **state)
{
    static const struct {
        struct audit_list without;
        const char *to;
        unsigned left_out, changed;
    } rows[] = {
        {{{"1.0.1"}, 1}, NULL, 1, 1}, {{{"1.0.0"}, 1}, NULL, 1, 1},     {{{"1.0.0"}, 1}, "seq:2", 1, 0},      {{{"1.0"}, 1}, NULL, 2, 2},
        {{{"2.1"}, 1}, NULL, 1, 0},   {{{"2"}, 1}, NULL, 3, 0},         {{{"1.0.1", "2.0.0"}, 2}, NULL, 2, 1}, {{{"1", "1.0.1"}, 2}, NULL, 2, 2},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        succeeds(audit_whatif, ON("films", .without = rows[i].without, .to = rows[i].to, .json = true));
        has_number("left_out", rows[i].left_out);
        has_number("changed", rows[i].changed);
        has("invalid_from", "null");
    }
    succeeds(audit_whatif, ON("films", .without = {{"1.0.1"}, 1}, .json = true));
    has("events", "[{'seq':2,'bundle':0,'event':0,'type':'ObjectDeclared','was':'CONFLICT','is':'OK'}]");
    has_string("tables.0.a.size", "1000");
    has_string("tables.0.b.size", "2000");
    succeeds(audit_whatif, ON("films", .without = {{"1.0.0"}, 1}));
    says("3.0.0 DeleteRequested: PRECONDITION:OBJECT_UNKNOWN, not OK\n");
    says("verdict: without this event, 1 other event has a different outcome and ");
    says("\ntable head: ");
    says("\ntable outcome_count: ");
    says(" different rows, besides 2 system tables\n");
}

static void whatif_names_a_place_without_an_event(void **state)
{
    (void)state;
    fails(audit_whatif, ON("films", .without = {{"1.0.2"}, 1}), DSDN_E_NOT_FOUND, "the log has no event at 1.0.2");
    fails(audit_whatif, ON("films", .without = {{"1.0.0", "1.1"}, 2}), DSDN_E_NOT_FOUND, "the log has no event at 1.1");
    fails(audit_whatif, ON("films", .without = {{"3"}, 1}, .to = "seq:2"), DSDN_E_NOT_FOUND, "the log has no event at 3");
}

static void whatif_stops_where_the_log_becomes_invalid(void **state)
{
    (void)state;
    succeeds(audit_whatif, ON(FIXTURE("takeover"), .without = {{"6", "8"}, 2}, .json = true)); /* batch 8 is not reached */
    has_number("invalid_from", 7);
    says("; batch 7 becomes invalid: ");
}

static void whatif_sets_parameters_within_their_bounds(void **state)
{
    static const char *const bad[] = {"attest_every=", "attest_every=0", "attest_every=4x", "attest_every=99999999999999999999", "heartbeat_min_interval_ms=86400001"};
    (void)state;
    succeeds(audit_whatif, SIGNED("log", .set = {{"attest_every=8"}, 1}, .json = true));
    has("events", "[{'seq':6,'bundle':1,'event':0,'type':'CheckpointDeclared','was':'OK','is':'PRECONDITION:SEQUENCE_STEP'}]");
    says("with this parameter, 1 event has a different outcome and 0 tables have different rows");
    succeeds(audit_whatif, SIGNED("log", .set = {{"heartbeat_min_interval_ms=86400000", "attest_every=1"}, 2}, .json = true));
    has_number("changed", 0);
    for (size_t i = 0; i < COUNT(bad); i++) fails(audit_whatif, SIGNED("log", .set = {{bad[i]}, 1}), DSDN_E_USAGE, "must be a whole number from");
    fails(audit_whatif, SIGNED("log", .set = {{"attest_every"}, 1}), DSDN_E_USAGE, "NAME=VALUE");
    fails(audit_whatif, SIGNED("log", .set = {{"attest=1"}, 1}), DSDN_E_USAGE, "NAME=VALUE");
}

/* ---- why ---- */

static void why_names_the_event_in_the_way(void **state)
{
    (void)state;
    succeeds(audit_why, ON("films", .event = "2.0.0"));
    has_string("verdict", "rejected with CONFLICT: it would have been applied without event 1.0.1");
    has_string("event.outcome", "CONFLICT");
    has_string("made_by.seq", "1");
    has_number("made_by.event", 1);
    has("missing", "[]");
    says("\"column\":\"size\",\"value\":\"1000\",\"since\":\"1.0.1\"");
    omits("\"column\":\"object\"");

    succeeds(audit_why, ON("films", .event = "2.0.1"));
    has_string("verdict", "rejected with PRECONDITION:OBJECT_UNKNOWN: there is no such object");
    has_string("missing.0.table", "object");
    assert_true(json_equal(member("missing.0.key"), member("event.payload.target")));
    has("in_the_way", "[]");
    has("made_by", "null");

    succeeds(audit_why, ON("films", .event = "2.1.0", .format = "story"));
    says("  allowed authors: ");
    says("verdict: rejected with NOT_AUTHORISED: owner of the object is ");
    says(" since event 1.0.1\n");

    succeeds(audit_why, ON("films", .event = "1.0.1"));
    has_string("verdict", "applied: this event was not rejected");
    fails(audit_why, ON("films", .event = "2.2.0"), DSDN_E_NOT_FOUND, "batch 2 has no event 2.0");
    fails(audit_why, ON("films", .event = "2.1.1"), DSDN_E_NOT_FOUND, "batch 2 has no event 1.1");
    fails(audit_why, ON("films", .event = "30.0.0"), DSDN_E_NOT_FOUND, "batch 30 is not in the source");
}

static void why_sees_an_earlier_event_of_the_same_transaction(void **state)
{
    (void)state;
    succeeds(audit_why, ON(FIXTURE("object-contradicted"), .event = "0.0.1"));
    has_string("verdict", "rejected with CONFLICT: it would have been applied without event 0.0.0");
}

static void why_explains_refused_nonces(void **state)
{
    static const struct {
        const char *source, *event, *verdict;
    } rows[] = {
        {FIXTURE("nonce-window"), "1.2.0", "DUPLICATE: transaction 0.0 of the same author already used nonce 1\""},
        {FIXTURE("nonce-window"), "1.3.1", "DUPLICATE: transaction 1.0 of the same author already used nonce 3\""},
        {FIXTURE("nonce-window"), "3.1.0", "STALE: its author has already used nonce 4\""},
        {FIXTURE("nonce-expiry"), "0.1.0", "EXPIRED: its transaction expired at "},
        {"far", "2.0.0", "LIMIT: nonce 70000 is too far above 1, the author's highest nonce\""},
        {"twice", "7.2.0", "rejected with PRECONDITION:NODE_UNKNOWN: there is no such node"}, /* another author has the same nonce */
        {"twice", "7.1.0", "DUPLICATE: transaction 7.0 of the same author already used nonce 8\""},
    };
    (void)state;
    make_story("far", films, "batch\n  bundle author=oscar nonce=70000 gives=LIMIT\n    event DeleteRequested {\"target\": \"%film\"}\n");
    make_log("twice", (struct flaws){.extra = 1 << 7});
    for (size_t i = 0; i < COUNT(rows); i++) {
        succeeds(audit_why, SIGNED(rows[i].source, .event = rows[i].event));
        says(rows[i].verdict);
    }
}

/* The offsets count from the start of the body (docs/formats/wire.md). */
static void the_proof_of_a_change_points_at_its_event(void **state)
{
    uint8_t root[32];
    size_t len;
    (void)state;
    succeeds(audit_why, SIGNED("log", .table = "attestation", .key = "4/" ZEROS, .format = "json", .batches = "changed"));
    assert_int_equal(json_array_size(last.json), 1);
    has_string("0.change", "event");
    has_string("0.seq", "6");
    has_number("0.bundle", 1);
    has_string("0.ordinal", "8");
    has_string("0.row.root", honest.roots[4]);
    has_string("0.proof.batch_hash", honest.hashes[6]);
    has_number("0.proof.event_len", 4 + 8 + 32);
    assert_int_equal(scratch_count("changed"), 1);
    uint8_t *batch = slurp("changed/6.batch", &len), *body = batch + DSDN_BATCH_FIXED_LEN;
    const uint8_t *bundle = body + json_integer_value(member("0.proof.bundle_offset")), *event = body + json_integer_value(member("0.proof.event_offset"));
    assert_int_equal(len, honest.bytes[6]);
    assert_int_equal(bundle[0], DSDN_BUNDLE_AUTHORITY);
    assert_ptr_equal(event, bundle + DSDN_BUNDLE_LEN);
    assert_int_equal(dsdn_load16(event), dsdn_event_table.events[dsdn_EVENT_checkpoint_declared].type);
    assert_true(dsdn_hex_decode(honest.roots[4], 32, root));
    assert_memory_equal(event + 4 + 8, root, 32);
    free(batch);
}

/* The lease gets 10 tokens in batch 1, and a node collects from it in batch 4. */
static void a_lease_from_before_a_trimmed_log_is_not_paid_in_again(void **state)
{
    (void)state;
    succeeds(audit_export, ON(FIXTURE("paid-work"), .to = "seq:4", .output = "rented"));
    succeeds(audit_checkpoint, BOTH("create", "rented", .require = "authorised", .at = "seq:3", .output = "rented.3"));
    trim_log("rented", "rented.3", "rented.d");
    succeeds(audit_query, SIGNED("rented", .table = "lease", .format = "json"));
    const char *owner = formatted("%s", json_string_value(member("0.owner")));
    succeeds(audit_why, SIGNED("rented.d", .table = "lease", .key = owner, .format = "story"));
    says("0.02441406 tokens were taken from the lease, which now has 9.97558594\n");
    omits("paid into");
    says("Now:\n");
}

static void a_history_has_each_change_once(void **state)
{
    (void)state;
    succeeds(audit_why, SIGNED("log", .table = "nonce", .key = hex(key_of(1).public_key), .format = "json", .at = "seq:7"));
    assert_int_equal(json_array_size(last.json), 8); /* the repeated nonce changes nothing */
    for (int s = 0; s < 8; s++) {
        has_string(formatted("%d.change", s), "nonce");
        has(formatted("%d.seq", s), "'%d'", s);
        has(formatted("%d.time_ms", s), "'%d'", 10000 + 1000 * s);
        has(formatted("%d.row.highest", s), "'%d'", s + 1);
    }
    succeeds(audit_why, SIGNED("log", .table = "nonce", .key = hex(key_of(1).public_key), .format = "story", .at = "seq:1"));
    says("  1.0  the transaction's nonce 2 was recorded\n");
    fails(audit_why, SIGNED("log", .table = "attestation", .key = "4/" ZEROS, .at = "seq:5"), DSDN_E_NOT_FOUND, "never had a row");
    succeeds(audit_why, SIGNED("log", .table = "parameter", .key = "attest_every", .format = "story"));
    says("The genesis created the row:");
}

/* ---- inspect, query and prove ---- */

static void inspect_lists_the_events_of_a_range(void **state)
{
    (void)state;
    succeeds(audit_inspect, SIGNED("log", .from = "seq:6", .to = "seq:7", .format = "json"));
    assert_int_equal(json_array_size(last.json), 4);
    has_string("0.ordinal", "7");
    has_string("1.type", "CheckpointDeclared");
    has_string("3.outcome", "DUPLICATE");
    succeeds(audit_inspect, SIGNED("log", .from = "checkpoint:" AFTER_8, .to = "time:19000", .format = "json"));
    assert_int_equal(json_array_size(last.json), 1);
    has_string("0.ordinal", "12");
    succeeds(audit_inspect, SIGNED("log", .from = "height:140", .to = "height:140", .where = "outcome != OK", .format = "ndjson"));
    assert_int_equal(count_of(last.out, "\n"), 2);
    fails(audit_inspect, SIGNED("log", .from = "seq:12"), DSDN_E_INCOMPLETE, "no batches");
    fails(audit_inspect, SIGNED("log", .to = "time:9999"), DSDN_E_INCOMPLETE, "no batches");
    fails(audit_inspect, SIGNED("log", .from = "seq:7", .to = "seq:6"), DSDN_E_USAGE, "--from is after --to");
    fails(audit_inspect, SIGNED("log", .follow = true), DSDN_E_USAGE, "does not grow");
    fails(audit_inspect, SIGNED("log", .where = "seq =="), DSDN_E_USAGE, "");
    notes("^");
}

static void query_shows_the_state_after_a_batch(void **state)
{
    static const struct {
        const char *source, *at;
        size_t rows;
    } rows[] = {{"log", "seq:1", 0}, {"log", "seq:2", 1}, {"log", "seq:9", 2}, {"log", "tip", 3}, {"trimmed", "seq:4", 1}, {"trimmed", "seq:6", 2}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        succeeds(audit_query, SIGNED(rows[i].source, .table = "attestation", .at = rows[i].at, .format = "json"));
        assert_true(json_is_array(last.json));
        assert_int_equal(json_array_size(last.json), rows[i].rows);
    }
    succeeds(audit_query, SIGNED("log", .table = "nonce"));
    says(hex(key_of(1).public_key)); /* in full, as --key wants it */
    fails(audit_query, SIGNED("log", .table = "object", .key = ZEROS), DSDN_E_NOT_FOUND, "prints the column root, not the key");
    fails(audit_query, SIGNED("log", .table = "xyzzyplugh"), DSDN_E_USAGE, "the tables are ");
    fails(audit_query, SIGNED("log", .table = ZEROS ZEROS), DSDN_E_USAGE, " more, which the manual lists");
}

static void no_command_answers_with_a_later_state_than_it_was_asked_for(void **state)
{
    (void)state;
    fails(audit_query, SIGNED("trimmed", .table = "attestation", .at = "seq:3"), DSDN_E_NOT_FOUND, "batch 3 is not in the source, which starts at batch 5");
    fails(audit_prove, SIGNED("trimmed", .table = "head", .key = "0", .at = "seq:3", .output = "never"), DSDN_E_NOT_FOUND, "starts at batch 5");
    fails(audit_checkpoint, BOTH("create", "trimmed", .require = "authorised", .at = "seq:3", .output = "never"), DSDN_E_NOT_FOUND, "starts at batch 5");
    fails(audit_why, SIGNED("trimmed", .table = "head", .key = "0", .at = "seq:3"), DSDN_E_NOT_FOUND, "starts at batch 5");
    assert_false(exists("never"));
}

static void questions_need_exactly_their_arguments(void **state)
{
    const struct refused proofs[] = {
        {OPTIONS(.check = "p"), DSDN_E_USAGE, "requires --root"},
        {ON("log", .check = "p", .root = ZEROS), DSDN_E_USAGE, "no other arguments"},
        {OPTIONS(.check = "p", .root = ZEROS, .output = "o"), DSDN_E_USAGE, "no other arguments"},
        {OPTIONS(.check = "p", .root = ZEROS, .table = "head"), DSDN_E_USAGE, "no other arguments"},
        {OPTIONS(.check = "p", .root = ZEROS, .key = "0"), DSDN_E_USAGE, "no other arguments"},
        {OPTIONS(.check = "p", .root = ZEROS, .at = "tip"), DSDN_E_USAGE, "no other arguments"},
        {OPTIONS(.table = "head", .key = "0", .output = "o", .require = "authorised"), DSDN_E_USAGE, "prove requires"},
        {SIGNED("log", .key = "0", .output = "o"), DSDN_E_USAGE, "prove requires"},
        {SIGNED("log", .table = "head", .output = "o"), DSDN_E_USAGE, "prove requires"},
        {SIGNED("log", .table = "head", .key = "0"), DSDN_E_USAGE, "prove requires"},
    };
    const struct refused whys[] = {
        {SIGNED("log", .table = "head"), DSDN_E_USAGE, "why requires"},
        {SIGNED("log", .key = "0"), DSDN_E_USAGE, "why requires"},
        {SIGNED("log", .event = "1.0.0", .table = "head"), DSDN_E_USAGE, "why takes either"},
        {SIGNED("log", .event = "1.0.0", .key = "0"), DSDN_E_USAGE, "why takes either"},
        {SIGNED("log", .event = "1.0"), DSDN_E_USAGE, "the position of one event"},
        {SIGNED("log", .event = "1.0.0", .format = "csv"), DSDN_E_USAGE, "why supports"},
        {SIGNED("trimmed", .event = "4.0.0"), DSDN_E_NOT_FOUND, "starts at batch 5"},
        {SIGNED("trimmed", .event = "5.0.0"), DSDN_OK, ""},
        {SIGNED("log", .table = "head", .key = "0", .at = "seq:11"), DSDN_OK, ""},
        {SIGNED("log", .table = "head", .key = "0", .at = "seq:12"), DSDN_E_NOT_FOUND, "ends before batch 12"},
    };
    (void)state;
    all_fail(audit_prove, proofs);
    all_fail(audit_why, whys);
    succeeds(audit_prove, SIGNED("log", .table = "head", .key = "0", .output = "-"));
    spew("printed", (const uint8_t *)last.out, last.out_len);
    succeeds(audit_prove, OPTIONS(.check = "printed", .root = honest.roots[11]));
}

static void a_proof_holds_for_its_root_only(void **state)
{
    (void)state;
    for (int present = 0; present < 2; present++) {
        succeeds(audit_prove, SIGNED("log", .table = "attestation", .key = "4/" ZEROS, .at = present ? "seq:6" : "seq:5", .output = "proof", .force = true));
        succeeds(audit_prove, OPTIONS(.check = "proof", .root = honest.roots[5 + present]));
        has("present", present ? "true" : "false");
        has_number("seq", 5 + present);
        has_number("time_ms", 15000 + 1000 * present);
        has_string("genesis", honest.genesis);
        has_string("table", "attestation");
        assert_int_equal(json_is_null(member("row")), !present);
        says(present ? "contains this row" : "has no row with this key");
        assert_int_equal(dsdn_error_exit(run(audit_prove, OPTIONS(.check = "proof", .root = honest.roots[6 - present]))), 3);
        assert_string_equal(last.out, "");
    }
}

static void every_long_command_can_be_interrupted(void **state)
{
    const struct {
        command *function;
        struct audit_options options;
    } rows[] = {
        {audit_diff, BOTH("log", "log", .quiet = false)},
        {audit_bisect, BOTH("log", "log", .quiet = false)},
        {audit_whatif, SIGNED("log", .without = {{"1"}, 1})},
        {audit_why, SIGNED("log", .event = "7.1.0")},
        {audit_why, SIGNED("log", .table = "head", .key = "0")},
        {audit_inspect, SIGNED("log", .quiet = false)},
        {audit_query, SIGNED("log", .table = "head")},
        {audit_audit, SIGNED("log", .quiet = false)},
        {audit_export, ON("log", .output = "stopped/")},
        {audit_generate, OPTIONS(.seed = 1, .events = 100, .per_batch = 10, .output = "stopped")},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        stopped = 1;
        fails(rows[i].function, rows[i].options, DSDN_E_INTERRUPTED, "");
        assert_false(exists("stopped") || exists("stopped.partial"));
    }
}

/* ---- receipts ---- */

static void has_sum(const char *part, unsigned cnt, unsigned units)
{
    has(formatted("receipts.%s", part), "{'count':%u,'units':'%u'}", cnt, units);
}

/* The story has three receipts.  256 KiB cost 100 tokens / 4096 in 30 days. */
static void receipts_are_followed_to_their_payment(void **state)
{
    enum { RENT = 2441406, WORK = 4000, UNCLAIMED = 2522849 };
    (void)state;
    make_story("paid", file_text(FIXTURE("paid-work") "/story.txt"), "batch time=+40d\n");
    succeeds(audit_replay, ON("paid", .receipts = true, .json = true, .to = "seq:16"));
    has_sum("owed_before", 0, 0);
    has_sum("made", 3, RENT + WORK + UNCLAIMED);
    has_sum("signed", 3, RENT + WORK + UNCLAIMED);
    has_sum("paid", 2, RENT + WORK);
    has_sum("given_back", 0, 0);
    has_sum("owed_after", 1, UNCLAIMED);
    has("receipts.signatures", "{'good':3,'wrong':1}");
    has("receipts.proofs", "{'good':1,'wrong':1}");
    assert_null(member("receipts.deducted"));

    succeeds(audit_replay, ON("paid", .receipts = true, .json = true, .from = "seq:6", .to = "seq:12"));
    has_sum("owed_before", 1, RENT);
    has_sum("made", 1, WORK);
    has_sum("signed", 1, WORK);
    has_sum("paid", 1, RENT); /* computing is paid when nobody can challenge it any more */
    has_sum("owed_after", 1, WORK);

    succeeds(audit_replay, ON("paid", .receipts = true, .from = "seq:14"));
    says("owed before:  0.02522849 tokens, 1 receipt\n");
    says("given back:   0.02522849 tokens, 1 receipt\n");
    says("owed after:   0.00000000 tokens, 0 receipts\nreceipts:     the sums add up\n");
    says("signatures:   1 valid, 0 invalid and ignored\n");
}

static void a_missed_draw_is_deducted(void **state)
{
    enum { FORFEITED = 117187, PAID = 117215 };
    (void)state;
    succeeds(audit_replay, ON(FIXTURE("v3-claim-late"), .receipts = true, .json = true));
    has_sum("made", 2, 2 * FORFEITED + PAID);
    has_sum("paid", 1, PAID);
    has_sum("deducted", 1, 2 * FORFEITED); /* the first receipt, and a fine of the same amount from the second */
    has_sum("given_back", 0, 0);
    has("receipts.proofs", "{'good':1,'wrong':0}");
}

/* Of the story's two disputes, the one about the receipt of node1 is upheld. */
static void an_upheld_dispute_stands_in_for_a_signature(void **state)
{
    (void)state;
    succeeds(audit_export, ON(FIXTURE("dispute-missing"), .output = "disputed"));
    succeeds(audit_replay, ON("disputed", .receipts = true, .json = true));
    has_sum("signed", 1, 2441406);
    has_sum("paid", 1, 2441406);
    has("receipts.signatures", "{'good':0,'wrong':0}");
    succeeds(audit_inspect, SIGNED("disputed", .where = "type == ClaimSubmitted", .format = "json"));
    const char *receipt = formatted("%s", json_string_value(member("0.payload.receipt")));
    succeeds(audit_why, SIGNED("disputed", .table = "receipt", .key = receipt, .format = "story"));
    says("nobody signed it, but governance upheld a dispute");
}

static void a_contract_is_paid_by_receipts(void **state)
{
    (void)state;
    succeeds(audit_replay, ON(FIXTURE("v5-book"), .receipts = true, .json = true));
    has_sum("made", 1, 56250000);
    has_sum("signed", 1, 56250000);
    has("receipts.adds_up", "true");
}

static void a_result_that_is_voted_down_gives_its_receipt_back(void **state)
{
    (void)state;
    succeeds(audit_replay, ON(FIXTURE("v5-task-vote"), .receipts = true, .json = true));
    has_sum("given_back", 1, 1000000000);
    has("receipts.adds_up", "true");
}

/* Of the story's three products, batch 6 refutes one, and batch 7 ends one that nobody keeps. */
static void a_void_matrix_product_gives_its_receipt_back(void **state)
{
    static const char bills[] = "  bundle author=node1 nonce=4\n"
                                "    event UsageProofSubmitted {\"workload\": \"%wrong_one\", \"period_start\": \"@-1s\", \"period_end\": \"@+0s\"}\n"
                                "    event UsageProofSubmitted {\"workload\": \"%withheld\", \"period_start\": \"@-1s\", \"period_end\": \"@+0s\"}\n";
    static char billed[16384];
    const char *story = file_text(FIXTURE("v5-matrix") "/story.txt"), *rest = strstr(story, "batch name=drawn");
    (void)state;
    assert_non_null(rest);
    snprintf(billed, sizeof billed, "%.*s%s", (int)(rest - story), story, bills);
    make_story("billed", billed, rest);
    for (unsigned s = 5; s <= 7; s++) {
        succeeds(audit_replay, ON("billed", .receipts = true, .json = true, .to = formatted("seq:%u", s)));
        has_number("receipts.made.count", 2);
        has_number("receipts.given_back.count", s - 5);
        has("receipts.adds_up", "true");
    }
}

static void a_claim_that_is_refuted_in_its_batch_is_not_paid(void **state)
{
    static const char bill[] =
        "  bundle author=node1 nonce=4\n"
        "    event UsageProofSubmitted {\"workload\": \"%wrong_one\", \"period_start\": \"@-1s\", "
        "\"period_end\": \"@+0s\"}\n"
        "receipt pay node1 %wrong_one\nbatch time=+60s\nbatch\n  authority\n"
        "    event ReceiptSigned {\"receipt\": \"%pay\", \"signers\": \"\", \"signature\": "
        "\"sign:coordinator\"}\n"
        "  bundle author=node1 nonce=5\n"
        "    event ClaimSubmitted {\"receipt\": \"%pay\", \"proof_path\": [], \"block\": \"\"}\n";
    static char claimed[16384];
    const char *story = file_text(FIXTURE("v5-matrix") "/story.txt");
    (void)state;
    snprintf(claimed, sizeof claimed, "%.*s%s", (int)(strstr(story, "batch name=drawn") - story), story,
             bill);
    make_story("claimed", claimed, strstr(story, "  bundle author=node2 nonce=2"));
    succeeds(audit_replay, ON("claimed", .receipts = true, .json = true));
    has_number("receipts.signed.count", 1);
    has_sum("paid", 0, 0);
    has_number("receipts.given_back.count", 1);
}

static void receipts_add_up_from_any_batch(void **state)
{
    static const char *const stories[] = {"v3-claim-late", "v3-agreed-alone"};
    (void)state;
    for (size_t i = 0; i < COUNT(stories); i++) {
        succeeds(audit_export, ON(formatted(FIXTURE("%s"), stories[i]), .output = stories[i]));
        for (long long first = 0, end = 0; first <= end; first++) {
            succeeds(audit_replay,
                     ON(stories[i], .receipts = true, .json = true, .from = formatted("seq:%lld", first)));
            has("receipts.adds_up", "true");
            end = json_integer_value(member("last_seq"));
        }
    }
    succeeds(audit_replay, ON("v3-agreed-alone", .receipts = true, .json = true));
    has_sum("made", 2, 2000000); /* one for each of the two executors */
    has_sum("given_back", 2, 2000000);
}

static void receipts_add_up_however_they_end(void **state)
{
    static const char *const stories[] = {"paid-leaves", "v3-drawn-deleted", "v3-agreed-alone", "v5-auction"};
    (void)state;
    for (size_t i = 0; i < COUNT(stories); i++) {
        succeeds(audit_replay, ON(formatted(FIXTURE("%s"), stories[i]), .receipts = true, .json = true));
        has("receipts.adds_up", "true");
        assert_true(json_integer_value(member("receipts.made.count")) > 0);
    }
}

static void a_fork_before_a_trimmed_log_is_not_placed_at_its_start(void **state)
{
    (void)state;
    make_log("before", (struct flaws){.extra = 1 << 4});
    make_log("at", (struct flaws){.extra = 1 << 5});
    for (int i = 0; i < 2; i++) {
        command *compare = i ? audit_diff : audit_bisect;
        int code = i ? DSDN_E_ROOT : DSDN_E_CHAIN;
        fails(compare, BOTH("trimmed", "before", .quiet = true), code, "diverge before this batch");
        says("the logs diverge before batch 5, the first that both have\n");
        fails(compare, BOTH("at", "trimmed", .to = "seq:5"), code, "diverge at this batch");
        says("the logs diverge at batch 5\n");
    }
    make_engine("exit 0");
    fails(audit_bisect, BOTH("trimmed", "log@engine=./engine", .to = "seq:5"), DSDN_E_ROOT,
          "at or before this batch");
    says("the state roots already differ after batch 5, the first that both sources have\n");
    omits("what differs");
    fails(audit_bisect, BOTH("log", "log@engine=./engine", .to = "seq:0", .json = true), DSDN_E_ROOT,
          "diverge at this batch");
    has_string("what", "root");
    says("batch 0 is the first after which the state roots differ");
}

static void why_tells_people_what_is_in_the_way(void **state)
{
    (void)state;
    succeeds(audit_why, ON("films", .event = "2.0.0", .format = "story"));
    says("blocked by\n");
    says("  (since 1.0.1)\n");
    assert_int_equal(count_of(last.out, "\n  object "), 1);
    omits("allowed authors");
    omits("missing:");
    succeeds(audit_why, ON("films", .event = "1.0.0", .format = "story"));
    omits("blocked by");
    omits("what to do");

    /* No single event is to blame if another one would have done the same. */
    make_story("repeated", films,
               "  bundle author=oscar nonce=2\n"
               "    event ObjectDeclared gives=NO_EFFECT {\"object\": \"%film\"}\n"
               "    event ObjectDeclared gives=NO_EFFECT {\"object\": \"%film\"}\n"
               "    event ObjectDeclared gives=CONFLICT {\"object\": \"%film\", \"size\": \"2000\"}\n");
    succeeds(audit_why, ON("repeated", .event = "1.1.1"));
    has("made_by", "null");
    says("\"column\":\"size\"");
    says("\"column\":\"rf\"");
    omits("\"column\":\"visibility\"");
    succeeds(audit_why, ON("repeated", .event = "1.1.2"));
    has("made_by", "null");
    omits("\"column\":\"rf\"");
}

int test_questions(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_find_the_first_batch_that_differs),
        cmocka_unit_test(a_log_that_ends_earlier_differs_in_length),
        cmocka_unit_test(a_trimmed_log_is_compared_from_its_first_batch),
        cmocka_unit_test(a_changed_body_under_the_same_header_is_a_difference),
        cmocka_unit_test(diff_counts_the_rows_of_each_table),
        cmocka_unit_test(sources_that_cannot_be_compared_are_refused),
        cmocka_unit_test(event_places_have_up_to_three_numbers),
        cmocka_unit_test(whatif_lists_the_other_events_that_change),
        cmocka_unit_test(whatif_names_a_place_without_an_event),
        cmocka_unit_test(whatif_stops_where_the_log_becomes_invalid),
        cmocka_unit_test(whatif_sets_parameters_within_their_bounds),
        cmocka_unit_test(why_names_the_event_in_the_way),
        cmocka_unit_test(why_sees_an_earlier_event_of_the_same_transaction),
        cmocka_unit_test(why_explains_refused_nonces),
        cmocka_unit_test(the_proof_of_a_change_points_at_its_event),
        cmocka_unit_test(a_lease_from_before_a_trimmed_log_is_not_paid_in_again),
        cmocka_unit_test(a_history_has_each_change_once),
        cmocka_unit_test(inspect_lists_the_events_of_a_range),
        cmocka_unit_test(query_shows_the_state_after_a_batch),
        cmocka_unit_test(no_command_answers_with_a_later_state_than_it_was_asked_for),
        cmocka_unit_test(questions_need_exactly_their_arguments),
        cmocka_unit_test(a_proof_holds_for_its_root_only),
        cmocka_unit_test(every_long_command_can_be_interrupted),
        cmocka_unit_test(receipts_are_followed_to_their_payment),
        cmocka_unit_test(a_missed_draw_is_deducted),
        cmocka_unit_test(an_upheld_dispute_stands_in_for_a_signature),
        cmocka_unit_test(a_contract_is_paid_by_receipts),
        cmocka_unit_test(a_result_that_is_voted_down_gives_its_receipt_back),
        cmocka_unit_test(a_void_matrix_product_gives_its_receipt_back),
        cmocka_unit_test(a_claim_that_is_refuted_in_its_batch_is_not_paid),
        cmocka_unit_test(receipts_add_up_from_any_batch),
        cmocka_unit_test(receipts_add_up_however_they_end),
        cmocka_unit_test(the_root_of_an_engine_that_fails_does_not_count),
        cmocka_unit_test(an_engine_gets_the_genesis),
        cmocka_unit_test(a_fork_before_a_trimmed_log_is_not_placed_at_its_start),
        cmocka_unit_test(why_tells_people_what_is_in_the_way),
        cmocka_unit_test(no_temporary_file_is_left),
    };
    return cmocka_run_group_tests_name("questions", tests, set_up, rig_close);
}
