/* link: --wrap=clock_time --wrap=peers_connect --wrap=peers_newest --wrap=peers_read_from --wrap=peers_get
   --wrap=peers_list_checkpoints --wrap=first_answer */
/* Verdicts and answers come from the log that the proofs show, and the user sets their bar. */
#include "tests/audit/history_rig.h"

/* Batch s is at height s + 3 up to the failover, which displaces the batches of the heights 22 to 24. */
enum { FAILOVER = 19, HEAD = 36, LAST = 30 };

#define VERIFYING(source, ...) ON(source, .verify = true, .json = true, .genesis = "genesis", __VA_ARGS__)
#define ASKING(source, ...)    ON(source, .table = "head", .key = "0", .json = true, __VA_ARGS__)

/* These peers have only heights. */
INSTEAD(int, first_answer, (struct peers * p, const struct dsdn_origin *anchor, ERROR))
{
    return (void)p, (void)anchor, (void)why, DSDN_OK;
}

/* ---- copies ---- */

static const char *const copies[] = {"data", "data/log", "exported"};

/* Their batches are those of the height `log_head`. */
static void write_copies(uint64_t log_head, uint64_t first_proof, uint64_t last_proof)
{
    struct proof_store *store;
    (void)offer(LOG, log_head);
    assert_false(proof_files_open(&(struct proof_files_options){.dir = "data/proofs"}, &store, NULL));
    for (uint64_t height = first_proof; height <= last_proof; height++) {
        const struct dsdn_da_height *h = proof_chain_at(net.chain, height);
        assert_true(store->ops->add(store, height, h->time_ms, h->proof, h->step));
    }
    proof_store_close(store);
    succeeds(audit_export, ON("data", .output = "exported", .force = true));
}

static const char *header_at(uint64_t height)
{
    static char header[96];
    (void)snprintf(header, sizeof header, "%u:%.64s", (unsigned)height,
                   hex(proof_chain_at(net.chain, height)->hash));
    return header;
}

static void ends_with(const char *assurance, unsigned sequence)
{
    has_string("assurance", assurance);
    has_number("last_seq", sequence);
    has_string("root", hex(net.roots[sequence]));
}

/* ---- questions ---- */

static const struct {
    command *function;
    struct audit_options options;
} questions[] = {
    {audit_query, {AUDIT_DEFAULTS, .table = "nonce"}},
    {audit_why, {AUDIT_DEFAULTS, .table = "head", .key = "0"}},
    {audit_inspect, {AUDIT_DEFAULTS, .format = "ndjson"}},
    {audit_prove, {AUDIT_DEFAULTS, .table = "head", .key = "0", .output = "-"}},
    {audit_audit, {AUDIT_DEFAULTS}},
    {audit_whatif, {AUDIT_DEFAULTS, .without = {{"1"}, 1}, .json = true}},
};

static struct audit_options question(size_t i, const char *source, const char *require)
{
    struct audit_options o = questions[i].options;
    o.arguments = (struct audit_list){{source}, 1};
    o.require = require;
    return o;
}

/* Each answer is that of the bare batches of a height. */
static void answers_as_of(uint64_t height, const char *source, const char *require)
{
    const char *bare = offer(ARCHIVE, height);
    for (size_t i = 0; i < COUNT(questions); i++) {
        succeeds(questions[i].function, question(i, bare, "authorised"));
        spew("expected", (const uint8_t *)last.out, last.out_len);
        succeeds(questions[i].function, question(i, source, require));
        spew("found", (const uint8_t *)last.out, last.out_len);
        if (!same_files("found", "expected")) fail_msg("question %zu on %s: %.500s", i, source, last.out);
    }
}

/* ---- the proven log ---- */

static void batches_that_a_copy_lacks_come_from_its_proofs(void **state)
{
    static const uint64_t log_heads[] = {10, 21, 30}; /* the first two lack the failover too */
    (void)state;
    for (size_t i = 0; i < COUNT(log_heads); i++) {
        write_copies(log_heads[i], START, HEAD);
        for (size_t k = 0; k < COUNT(copies); k++) {
            succeeds(audit_replay, VERIFYING(copies[k], .jobs = 1 + k));
            ends_with("canonical", LAST);
            assert_null(member("unproven"));
            succeeds(audit_replay, VERIFYING(copies[k], .from = "seq:18", .to = "seq:20"));
            ends_with("canonical", 20);
        }
        answers_as_of(HEAD, copies[i], NULL);
    }
}

static void a_copy_with_displaced_batches_contradicts_its_proofs(void **state)
{
    (void)state;
    write_copies(24, START, HEAD);
    for (size_t k = 0; k < COUNT(copies); k++) {
        fails(audit_replay, VERIFYING(copies[k], .require = "authorised"), DSDN_E_CHAIN, "differs");
        assert_int_equal(last.error.sequence, FAILOVER);
        fails(audit_query, ASKING(copies[k], .jobs = 1), DSDN_E_CHAIN, "differs");
    }
}

static void batches_beyond_the_proofs_are_counted_and_left_out(void **state)
{
    (void)state;
    write_copies(HEAD, START, 15);
    for (size_t k = 0; k < COUNT(copies); k++) {
        succeeds(audit_replay, VERIFYING(copies[k], .jobs = 1));
        ends_with("canonical", 12);
        has_number("unproven.from", 13);
        has_number("unproven.batches", LAST - 12);
        has("unproven.left_out", "true");
        succeeds(audit_query, ASKING(copies[k], .jobs = 1));
        notes("18 batches from batch 13 on left out");
        fails(audit_query, ASKING(copies[k], .at = "seq:13"), DSDN_E_INCOMPLETE, "--require authorised");
        fails(audit_replay, VERIFYING(copies[k], .to = "seq:13"), DSDN_E_INCOMPLETE, "--require authorised");
        fails(audit_replay, VERIFYING(copies[k], .expect_root = hex(net.roots[LAST])), DSDN_E_INCOMPLETE,
              "--expect-root was not compared");

        succeeds(audit_replay, VERIFYING(copies[k], .require = "authorised"));
        ends_with("authorised", LAST);
        has("unproven.left_out", "false");
    }
    answers_as_of(15, "data", NULL);
    answers_as_of(HEAD, "exported", "authorised");
    succeeds(audit_diff, OPTIONS(.arguments = {{"exported", offer(ARCHIVE, HEAD)}, 2}));
}

static void without_proofs_nothing_is_answered_unasked(void **state)
{
    (void)state;
    for (enum kind kind = ARCHIVE; kind <= LOG; kind++) {
        const char *source = offer(kind, 15);
        for (size_t i = 0; i < COUNT(questions); i++) {
            fails(questions[i].function, question(i, source, NULL), DSDN_E_INCOMPLETE,
                  "--require authorised");
            assert_int_equal(last.out_len, 0);
        }
        fails(audit_replay, VERIFYING(source, .expect_root = hex(net.roots[12])), DSDN_E_INCOMPLETE,
              "--require authorised");
        succeeds(audit_replay, ON(source, .json = true));
        ends_with("none", 12);
    }
}

static void pruned_proofs_are_followed_from_a_checkpoint(void **state)
{
    const char *header = header_at(HEAD);
    (void)state;
    write_copies(HEAD, START + 2, HEAD);
    fails(audit_replay, VERIFYING("data", .trusted_header = header, .require = "included"), DSDN_E_INCOMPLETE,
          "the proofs start at height 4");
    succeeds(audit_replay, VERIFYING("data", .from = "checkpoint:after4"));
    ends_with("included", LAST);

    succeeds(audit_checkpoint,
             OPTIONS(.arguments = {{"import", "after4", "data/log"}, 3}, .expect_root = hex(net.roots[4])));
    fails(audit_replay, VERIFYING("data", .require = "included"), DSDN_E_INCOMPLETE, "--trusted-header");
    fails(audit_replay, VERIFYING("data", .trusted_header = header), DSDN_E_INCOMPLETE, "--require included");
    succeeds(audit_replay, VERIFYING("data", .trusted_header = header, .require = "included"));
    ends_with("included", LAST);
    has("taken_on_trust", "[{'kind':'trusted_state','seq':4,'root':'%s'}]", hex(net.roots[4]));
    succeeds(audit_replay, VERIFYING("data", .witness = {{offer(NODE, HEAD)}, 1}, .require = "included"));

    fails(audit_query, ASKING("data", .jobs = 1), DSDN_E_INCOMPLETE, "--require authorised");
    fails(audit_query, ASKING("data", .trusted_header = header), DSDN_E_INCOMPLETE, "--require included");
    succeeds(audit_query,
             ASKING("data", .genesis = "genesis", .trusted_header = header, .require = "included"));
    notes("is read from its own checkpoint after batch 4");
}

/* ---- coverage ---- */

static void only_a_final_successor_closes_a_period(void **state)
{
    enum { LAST_POSTED = 12, SUCCESSOR_IS_FINAL = 13 + WINDOW };
    static const enum kind kinds[] = {PEERS, RECORDING, DATA};
    char time[32];
    (void)state;
    (void)snprintf(time, sizeof time, "time:%llu",
                   (unsigned long long)proof_chain_at(net.chain, LAST_POSTED - 1)->time_ms);
    for (size_t k = 0; k < COUNT(kinds); k++) {
        const char *source = offer(kinds[k], LAST_POSTED);
        succeeds(audit_replay, VERIFYING(source, .to = "seq:9"));
        fails(audit_replay, VERIFYING(source, .to = time, .require = "authorised"), DSDN_E_INCOMPLETE,
              "may lack batches");
        fails(audit_replay, VERIFYING(source, .to = "height:13"), DSDN_E_INCOMPLETE, "");

        source = offer(kinds[k], SUCCESSOR_IS_FINAL - 1);
        fails(audit_replay, VERIFYING(source, .to = time), DSDN_E_INCOMPLETE, "is not final yet");
        fails(audit_query, ASKING(source, .at = time), DSDN_E_INCOMPLETE, "is not final yet");
        succeeds(audit_replay, VERIFYING(source, .to = time, .require = "authorised"));

        source = offer(kinds[k], SUCCESSOR_IS_FINAL);
        succeeds(audit_replay, VERIFYING(source, .to = time));
        ends_with("canonical", 9);
        succeeds(audit_query, ASKING(source, .at = time));
    }

    write_copies(HEAD, START, LAST_POSTED);
    for (size_t k = 0; k < COUNT(copies); k++) {
        fails(audit_replay, VERIFYING(copies[k], .to = time), DSDN_E_INCOMPLETE, "may lack batches");
        fails(audit_replay, VERIFYING(copies[k], .to = "height:13"), DSDN_E_INCOMPLETE,
              "proofs end at height 12");
    }

    fails(audit_record, ON(offer(PEERS, SUCCESSOR_IS_FINAL - 1), .to = time, .output = "period"),
          DSDN_E_INCOMPLETE, "no final batch after --to");
    succeeds(audit_record, ON(offer(PEERS, HEAD), .to = time, .output = "period", .force = true));
    succeeds(audit_replay, VERIFYING("period", .to = time));
}

static void periods_by_height_leave_no_gap(void **state)
{
    static const enum kind kinds[] = {NODE, PEERS, DAYS, RECORDING, DATA};
    (void)state;
    for (size_t k = 0; k < COUNT(kinds); k++) {
        const char *source = offer(kinds[k], HEAD);
        for (unsigned height = 8; height < LAST; height += 7) {
            succeeds(audit_replay, VERIFYING(source, .to = formatted("height:%u", height)));
            const json_int_t last_seq = json_integer_value(member("last_seq"));
            succeeds(audit_inspect, ON(source, .genesis = "genesis", .to = formatted("height:%u", height),
                                       .state = formatted("index%zu", k)));
            for (int run = 0; run < 2; run++) { /* the second one finds saved progress */
                succeeds(audit_replay, VERIFYING(source, .from = formatted("height:%u", height + 1),
                                                 .state = formatted("heights%zu", k)));
                has_number("first_seq", last_seq + 1);
                succeeds(audit_inspect,
                         ON(source, .genesis = "genesis", .from = formatted("height:%u", height + 1),
                            .format = "json", .state = formatted("index%zu", k)));
                assert_true(strtoll(json_string_value(member("0.seq")), NULL, 10) > last_seq);
            }
        }
    }
}

static void an_export_of_a_pipe_keeps_its_proofs(void **state)
{
    (void)state;
    succeeds(audit_export, ON(piped(DSDN_SOURCE_DIR "/tests/released/recorded.dsdn"), .output = "from-pipe"));
    succeeds(audit_replay,
             ON("from-pipe", .verify = true, .genesis = DSDN_SOURCE_DIR "/tests/released/genesis.json"));
    says("canonical");
}

static void no_message_shows_a_ticket(void **state)
{
    (void)state;
    fails(audit_query, ASKING(offer(PEERS, HEAD), .at = "seq:9999"), DSDN_E_NOT_FOUND, "");
    assert_string_equal(last.error.file, "the ticket");
}

/* The clock is one block after TOP, and three days are 36 blocks. */
static void a_live_source_that_has_stopped_is_incomplete(void **state)
{
    static const enum kind kinds[] = {NODE, PEERS, DAYS_URL};
    (void)state;
    for (size_t k = 0; k < COUNT(kinds); k++) {
        const char *source = offer(kinds[k], TOP - 36);
        fails(audit_replay, VERIFYING(source, .jobs = 1), DSDN_E_INCOMPLETE, "more than three days ago");
        fails(audit_query, ASKING(source, .genesis = "genesis"), DSDN_E_INCOMPLETE,
              "more than three days ago");
        succeeds(audit_replay, VERIFYING(source, .to = "seq:3"));
        succeeds(audit_query, ASKING(source, .genesis = "genesis", .at = "seq:3"));
        succeeds(audit_replay, ON(source, .genesis = "genesis"));
    }
    succeeds(audit_replay, VERIFYING(offer(PEERS, TOP - 35), .jobs = 1));
    succeeds(audit_replay, VERIFYING(offer(DAYS, TOP - 36), .jobs = 1));
}

static void any_source_far_behind_a_witness_is_incomplete(void **state)
{
    static const enum kind kinds[] = {DAYS, RECORDING, DATA};
    char url[64];
    const struct audit_list witness = {{url}, 1};
    (void)state;
    (void)snprintf(url, sizeof url, "%.60s", offer(NODE, TOP));
    for (size_t k = 0; k < COUNT(kinds); k++) {
        const char *source = offer(kinds[k], TOP - 37);
        succeeds(audit_replay, VERIFYING(source, .jobs = 1));
        fails(audit_replay, VERIFYING(source, .witness = witness), DSDN_E_INCOMPLETE, "before the witness");
        fails(audit_query, ASKING(source, .witness = witness), DSDN_E_INCOMPLETE, "before the witness");
        succeeds(audit_replay, VERIFYING(source, .witness = witness, .to = "seq:3"));
    }
    succeeds(audit_replay, VERIFYING(offer(RECORDING, TOP - 36), .witness = witness));
}

/* ---- the bar ---- */

static void a_hash_names_the_network_of_each_source_that_has_a_genesis(void **state)
{
    char hash[65];
    (void)state;
    dsdn_hex_encode(net.genesis.hash, 32, hash);
    fails(audit_replay, VERIFYING(offer(NODE, HEAD), .genesis = hash), DSDN_E_USAGE, "must be the file");
    for (enum kind kind = PEERS; kind < KINDS; kind++) {
        const char *source = offer(kind, HEAD), *require = kind >= ARCHIVE ? "authorised" : NULL;
        fails(audit_replay, VERIFYING(source, .genesis = NULL), DSDN_E_INCOMPLETE, "--genesis");
        has_string("assurance", "authorised");
        fails(audit_replay, VERIFYING(source, .genesis = ZEROS, .require = require), DSDN_E_WRONG_GENESIS,
              "");
        fails(audit_query, ASKING(source, .genesis = ZEROS, .require = require), DSDN_E_WRONG_GENESIS, "");
        succeeds(audit_replay, VERIFYING(source, .genesis = hash, .require = require));
        ends_with(require ? require : "canonical", (unsigned)net.sequences[net.head]);
        has("pins.0", "{'option':'--genesis','result':'agrees'}");
        if (require) continue;
        fails(audit_record, ON(source, .genesis = ZEROS, .output = "recorded", .force = true),
              DSDN_E_WRONG_GENESIS, "");
        succeeds(audit_record, ON(source, .genesis = hash, .output = "recorded", .force = true));
    }
}

#define PLANNING(source, ...)                                                                                \
    OPTIONS(.arguments = {{"plan", source}, 2}, .shards = 1, .output = "plan", .force = true, __VA_ARGS__)
#define MERGING(...) OPTIONS(.arguments = {{"merge", "plan"}, 2}, .json = true, __VA_ARGS__)

static void a_merge_needs_a_named_network_too(void **state)
{
    static const enum kind kinds[] = {DAYS, RECORDING};
    const struct audit_options task = OPTIONS(.arguments = {{"run", "plan", "0"}, 3}, .force = true);
    char hash[65];
    (void)state;
    dsdn_hex_encode(net.genesis.hash, 32, hash);
    for (size_t k = 0; k < COUNT(kinds); k++) {
        const char *source = offer(kinds[k], HEAD);
        fails(audit_shard, PLANNING(source, .genesis = ZEROS), DSDN_E_WRONG_GENESIS, "");
        succeeds(audit_shard, PLANNING(source, .jobs = 1));
        succeeds(audit_shard, task);
        fails(audit_shard, MERGING(.jobs = 1), DSDN_E_INCOMPLETE, "--genesis");
        fails(audit_shard, MERGING(.genesis = ZEROS), DSDN_E_WRONG_GENESIS, "");
        succeeds(audit_shard, MERGING(.genesis = hash));
        has_string("assurance", "canonical");
        succeeds(audit_shard, PLANNING(source, .genesis = hash));
        succeeds(audit_shard, task);
        succeeds(audit_shard, MERGING(.jobs = 1));
        has_string("assurance", "canonical");
    }
}

static void a_sample_shows_nothing_about_celestia(void **state)
{
    const char *source = offer(RECORDING, HEAD);
    (void)state;
    succeeds(audit_replay, VERIFYING(source, .keep_checkpoints = "kept"));
    fails(audit_replay, VERIFYING(source, .sample = 2, .checkpoints = "kept"), DSDN_E_INCOMPLETE,
          "--require authorised");
    has("bound", "null");
    succeeds(audit_replay, VERIFYING(source, .sample = 2, .checkpoints = "kept", .require = "authorised"));
}

static int set_up(void **state)
{
    if (rig_open(state) || odd_mirror_start(state)) return -1;
    open_history((struct history){.failover = FAILOVER});
    return 0;
}

static int tear_down(void **state)
{
    close_history();
    return odd_mirror_stop(state) || rig_close(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(batches_that_a_copy_lacks_come_from_its_proofs),
        cmocka_unit_test(a_copy_with_displaced_batches_contradicts_its_proofs),
        cmocka_unit_test(batches_beyond_the_proofs_are_counted_and_left_out),
        cmocka_unit_test(without_proofs_nothing_is_answered_unasked),
        cmocka_unit_test(pruned_proofs_are_followed_from_a_checkpoint),
        cmocka_unit_test(only_a_final_successor_closes_a_period),
        cmocka_unit_test(periods_by_height_leave_no_gap),
        cmocka_unit_test(an_export_of_a_pipe_keeps_its_proofs),
        cmocka_unit_test(no_message_shows_a_ticket),
        cmocka_unit_test(a_live_source_that_has_stopped_is_incomplete),
        cmocka_unit_test(any_source_far_behind_a_witness_is_incomplete),
        cmocka_unit_test(a_hash_names_the_network_of_each_source_that_has_a_genesis),
        cmocka_unit_test(a_merge_needs_a_named_network_too),
        cmocka_unit_test(a_sample_shows_nothing_about_celestia),
        cmocka_unit_test(no_temporary_file_is_left),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
