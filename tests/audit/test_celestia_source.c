/* link: --wrap=celestia_end --wrap=celestia_header --wrap=celestia_sizes --wrap=dsdn_reader_new
   --wrap=dsdn_reader_free --wrap=dsdn_reader_next --wrap=dsdn_reader_wanted --wrap=dsdn_reader_seek
   --wrap=dsdn_reader_progress --wrap=dsdn_reader_anchor --wrap=dsdn_reader_parent --wrap=dsdn_celestia_proof_make
   --wrap=dsdn_genesis_load --wrap=dsdn_avail_open --wrap=dsdn_follow_event --wrap=clock_sleep
   --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_io_sync --wrap=heights_get --wrap=celestia_height_after */
/* Verifying, following, recording and sharding a log on a DA layer. */
#include "tests/audit/celestia_rig.h"

#include "products/audit/driver/standing.h"
#include "products/audit/heights/proof_source.h"
#include "products/audit/shard/shard.h"
#include "log/key_file.h"

#define NODE                   "celestia:http://127.0.0.1:1"
#define AVAIL                  "avail:http://127.0.0.1:1"
#define READING(source, ...)   ON(source, .genesis = "genesis", __VA_ARGS__)
#define VERIFYING(source, ...) READING(source, .verify = true, .json = true, __VA_ARGS__)
#define PLANNING(...)                                                                                        \
    OPTIONS(.arguments = {{"plan", NODE}, 2}, .genesis = "genesis", .output = "p", .shards = 3,              \
            .force = true, __VA_ARGS__)
#define TASK(number, ...) OPTIONS(.arguments = {{"run", "p", #number}, 3}, __VA_ARGS__)
#define MERGING(...)      OPTIONS(.arguments = {{"merge", "p"}, 2}, .json = true, __VA_ARGS__)

static void is_canonical(void)
{
    has_string("assurance", "canonical");
    has_string("root", roots[11]);
    has("complete", "true");
    has("verified", "{'da':15,'chain':12,'signatures':28,'attestations':4}");
    has("holds_from", "{'seq':0,'height':2,'trusted_root':null}");
    has("as_of", "{'height':16,'time':%llu,'included':12,'settled':12}",
        (unsigned long long)proof_chain_at(chain, HEAD)->time_ms);
    has("anchor.header", "{'height':2,'hash':'%s'}", hash_at(START));
}

/* ---- verifying ---- */

static void the_assurance_depends_on_the_trusted_header(void **state)
{
    (void)state;
    succeeds(audit_replay, VERIFYING(NODE, .timeout = 5));
    is_canonical();
    has_string("anchor.source", "pinned");
    assert_string_equal(last.err, "");
    succeeds(audit_replay, READING(NODE, .trusted_header = trusted_header));
    says("verified:     28 signatures, 0 declared roots\nprimary:      heights 2..16 complete, 12 batches "
         "included, 12 final\n");
    says(formatted("final\nanchor:       height 16, %s (pinned)\n", hash_at(HEAD)));
    fails(audit_replay, VERIFYING(NODE, .trusted_header = "node"), DSDN_E_INCOMPLETE,
          "authorised, below the required canonical: only the source names its Celestia chain");
    has_string("anchor.source", "node");
    succeeds(audit_report, VERIFYING(NODE, .to = "seq:3"));
    has_string("source", "Celestia"); /* the URL may contain a secret */
    has_string("run.root", roots[3]);
    has_number("run.as_of.settled", 4);
    fails(audit_replay, VERIFYING(NODE, .to = "height:2"), DSDN_E_INCOMPLETE, "no batches");
    fails(audit_replay, ON(NODE, .genesis = "without-layer"), DSDN_E_USAGE, "has no DA layer");
}

static void with_proofs_a_checkpoint_is_only_a_place(void **state)
{
    (void)state;
    for (unsigned last_batch = 7; last_batch <= 11; last_batch += 4) {
        succeeds(audit_replay, VERIFYING(NODE, .from = "checkpoint:after4", .state = "confirmed",
                                         .to = formatted("seq:%u", last_batch)));
        has_number("first_seq", 5);
        has_number("holds_from.seq", 0);
        has_string("root", roots[last_batch]);
        has("pins.1", "{'option':'--from','result':'agrees'}");
        has("taken_on_trust", "[]");
    }
    fails(audit_replay, VERIFYING(NODE, .from = "checkpoint:after4", .to = "seq:2"), DSDN_E_INCOMPLETE, "no batches");
    has("pins.1", "{'option':'--from','result':'not_compared'}");
    succeeds(audit_replay, VERIFYING(NODE, .trusted_state = trusted_state));
    has("taken_on_trust", "[{'kind':'trusted_state','seq':4,'root':'%s'}]", roots[4]);
}

static void a_trusted_state_gives_inclusion(void **state)
{
    (void)state;
    node.lacking = START;
    fails(audit_replay, VERIFYING(NODE, .quiet = true), DSDN_E_INCOMPLETE, "or start from a recent state");
    succeeds(audit_replay, READING(NODE, .verify = true, .trusted_state = trusted_state));
    says("assurance:    included\n");
    says(formatted("batch 5 on, height 7\non trust:     the state after batch 4, root %s\n", roots[4]));
    assert_int_equal(opened.pin_height, START + 4);
    fails(audit_replay, VERIFYING(NODE, .trusted_state = trusted_state, .require = "canonical"),
          DSDN_E_INCOMPLETE, "starts from a trusted state");
    struct dsdn_sign_key key = key_of(1);
    assert_int_equal(dsdn_key_file_write("key", &key, NULL), DSDN_OK);
    fails(audit_cosign, READING(NODE, .trusted_state = trusted_state, .key = "key", .output = "-"),
          DSDN_E_INCOMPLETE, "nothing was signed");
    fails(audit_replay, VERIFYING(NODE, .trusted_state = "after4"), DSDN_E_USAGE, "expects ROOT:FILE");
    fails(audit_replay, VERIFYING(NODE, .trusted_state = ZEROS ":after4"), DSDN_E_ROOT, "");
}

#define VOUCHED(...)                                                                                         \
    READING(NODE, .trusted_state = "after4", .trusted_validators = validators,                               \
            .trusted_header = trusted_header, __VA_ARGS__)

static void more_than_two_thirds_of_the_validators_must_vouch(void **state)
{
    const struct refused rows[] = {
        {VOUCHED(.trusted_header = NULL), DSDN_E_USAGE, "requires --trusted-header"},
        {VOUCHED(.trusted_header = "node"), DSDN_E_USAGE, "requires --trusted-header"},
        {VOUCHED(.state = "vouched"), DSDN_E_USAGE, "cannot be used with --state"},
        {VOUCHED(.to = "seq:7"), DSDN_E_INCOMPLETE,
         "only 2 of 3 validators confirmed the state after batch 4"},
        {VOUCHED(.trusted_validators = formatted("%s," ZEROS, validators), .json = true), DSDN_OK, ""},
    };
    (void)state;
    all_fail(audit_replay, rows);
    has("holds_from", "{'seq':5,'height':7,'trusted_root':'%s','validators':4,'agree':3}", roots[4]);
    succeeds(audit_replay, VOUCHED(.to = "seq:8"));
    says("vouching:     3 of 3 validators, for the state after batch 4");
    says("; 3 of 3 validators confirmed the state after batch 4; checked up to Celestia height ");
    says("; as of 2026-12-31 23:");
}

static void a_state_directory_is_continued_and_compared_with_the_node(void **state)
{
    struct audit_options o = VERIFYING(NODE, .state = "kept", .command_line = "again");
    (void)state;
    node.stop_at = 8;
    fails(audit_replay, o, DSDN_E_INTERRUPTED, "at height 9");
    has_string("resume", "again");
    fails(audit_replay, VERIFYING(NODE, .command_line = "again"), DSDN_E_INTERRUPTED, "at height 9");
    assert_null(member("resume"));
    node = (struct script){.head = HEAD, .lacking = START, .prior = true};
    succeeds(audit_replay, o);
    has_string("anchor.source", "prior");
    has_string("root", roots[11]);
    node.head = 8;
    fails(audit_replay, o, DSDN_E_INCOMPLETE, "its head is height 8, and --state has already read 13");
    node.head = 13; /* the origin of the last final batch */
    succeeds(audit_replay, o);
    node = (struct script){.head = 8};
    o.to = "seq:3";
    succeeds(audit_replay, o);
    node.false_proof = START;
    fails(audit_replay, o, DSDN_E_PROOF, "false proof");
    heal_node(NULL);
    flip("kept/follow", 20);
    succeeds(audit_replay, VERIFYING(NODE, .state = "kept"));
    notes("is damaged; reading all heights again");
    fails(audit_replay, VERIFYING(NODE, .state = "no/such"), DSDN_E_NOT_FOUND, "cannot create the --state");
}

static void only_news_about_the_log_are_findings(void **state)
{
    static const struct {
        enum dsdn_follow_event_kind kind;
        int code, result;
        unsigned cnt, findings;
    } rows[] = {
        {DSDN_FOLLOW_EVIDENCE, DSDN_E_EQUIVOCATION, DSDN_E_EQUIVOCATION, 17, 16},
        {DSDN_FOLLOW_ALARM, DSDN_E_MALFORMED, DSDN_E_MALFORMED, 1, 1},
        {DSDN_FOLLOW_ALARM, DSDN_E_TOO_LARGE, DSDN_OK, 1, 0},
        {DSDN_FOLLOW_ALARM, DSDN_E_IO, DSDN_OK, 1, 0},
        {DSDN_FOLLOW_WAITING, DSDN_E_CHAIN, DSDN_OK, 1, 0},
        {DSDN_FOLLOW_HALTED, DSDN_E_NO_SPACE, DSDN_E_NO_SPACE, 1, 0},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        node = (struct script){
            .head = 4, .event = {.kind = rows[i].kind, .error = DSDN_ERROR_INIT}, .event_cnt = rows[i].cnt};
        dsdn_fail(&node.event.error, rows[i].code, "news");
        uint8_t header[DSDN_BATCH_FIXED_LEN] = {0};
        dsdn_header_encode(&(struct dsdn_header){.sequence = 0}, header);
        node.event.bytes = node.event.second = (struct dsdn_view){header, sizeof header};
        fails(audit_replay, VERIFYING(NODE, .quiet = true), rows[i].result,
              rows[i].findings ? "news (seen at height 2)"
              : rows[i].result ? "news"
                               : "");
        assert_int_equal(json_array_size(member("findings")), rows[i].findings);
    }
}

static void count_problem(void *self, const struct dsdn_error *found)
{
    (void)found;
    ++*(unsigned *)self;
}

static void following_outlasts_an_absent_node(void **state)
{
    static const int away[] = {6, -DSDN_E_AGAIN, -DSDN_E_AGAIN, HEAD, 0}, lying[] = {-DSDN_E_PROOF},
                     gone[] = {-DSDN_E_AGAIN, -DSDN_E_IO, -DSDN_E_INCOMPLETE, 0};
    unsigned problems = 0;
    struct audit_options o =
        VERIFYING(NODE, .follow = true, .state = "followed", .problem = count_problem, .self = &problems);
    (void)state;
    fails(audit_replay, READING(NODE, .follow = true), DSDN_E_USAGE, "requires --state");
    node = (struct script){.head = START, .sleeps = away};
    succeeds(audit_replay, o);
    has_string("root", roots[11]);
    has_number("as_of.height", HEAD);
    assert_string_equal(last.err, "batch 3: 4 events so far, no problems\ndsdn-replay: the Celestia node is "
                                  "responding again\nbatch 11: 16 events so far, no problems\n");
    assert_int_equal(problems, 1);
    assert_int_equal(node.slept_ms, 5000);
    o.problem = NULL;
    node = (struct script){.head = 8, .sleeps = gone};
    succeeds(audit_replay, o);
    node.sleeps = lying;
    fails(audit_replay, o, DSDN_E_PROOF, "no head");
}

/* Posts the certified batch with which the quorum replaces the sequencer. */
static void post_takeover(struct log *l, const struct dsdn_sign_key members[3])
{
    struct dsdn_view batch;
    uint8_t hash[32], digest[32], signatures[3][64], blob[2048] = "DSDC";
    const struct dsdn_cursor unmoved = l->next.cursor;
    begin_batch(l);
    memset(l->next.publisher, 0, 32);
    l->next.cursor = unmoved;
    log_bundle(l, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0);
    log_event(l, dsdn_EVENT_authority_replaced, 1, &(struct dsdn_ev_authority_replaced){.publisher = members[0].public_key});
    log_end(l);
    log_must(l, dsdn_batch_builder_finish(l->builder, &l->next, NULL, &batch, &l->error));
    dsdn_batch_hash(batch.bytes, hash);
    dsdn_certificate_message(l->genesis.hash, 0, l->next.sequence, hash, digest);
    for (unsigned i = 0; i < 3; i++) dsdn_sign(&members[i], digest, signatures[i]);
    size_t len = 4 + dsdn_certificate_encode(0, (const uint8_t *[]){signatures[0], signatures[1], signatures[2]}, 3, blob + 4, 1024);
    memcpy(blob + len, batch.bytes, batch.len);
    proof_chain_submit(chain, (struct dsdn_view){blob, len + batch.len});
}

/* Makes `chain` one on which a takeover at height START + 4 displaces batches 1 and 2, and with them a false root. */
static void make_forked_chain(void)
{
    struct dsdn_devnet_config config = proof_chain_config();
    struct dsdn_genesis forked;
    struct log model, lost, kept;
    chain = proof_chain_new(NULL, &config, TOP);
    proof_chain_grow(chain, START, 0, 0);
    log_open(&model, &(struct log_options){.catalogue = &dsdn_catalogue, .members = 3, .parameters = {{"fork_window", 6}}});
    struct dsdn_ev_genesis_declared g = genesis.event;
    g.params = model.genesis.event.params;
    g.da_start_hash = proof_chain_at(chain, START)->hash;
    log_must(&model, dsdn_genesis_encode(&forked, &g, &model.error));
    write_genesis(&forked, "forked");
    log_open(&lost, &(struct log_options){.catalogue = &dsdn_catalogue, .genesis = &forked});
    log_open(&kept, &(struct log_options){.catalogue = &dsdn_catalogue, .genesis = &forked});
    begin_batch(&kept);
    log_apply(&kept);
    for (unsigned s = 0; s < 3; s++) {
        begin_batch(&lost);
        if (s == 1) add_declaration(&lost, 0, hex(forked.hash));
        log_apply(&lost);
        proof_chain_submit(chain, (struct dsdn_view){lost.batch, lost.batch_len});
        proof_chain_produce(chain);
    }
    post_takeover(&kept, model.members);
    proof_chain_grow(chain, HEAD, 0, 0);
    log_close(&model);
    log_close(&lost);
    log_close(&kept);
    dsdn_genesis_free(&forked);
}

static void note_standing(void *self, const struct audit_standing *now)
{
    char *notes = self;
    (void)sprintf(notes + strlen(notes), "%u:%d:%u ", (unsigned)now->next, now->exit_status, (unsigned)now->rollbacks);
}

static void following_outlasts_a_rollback(void **state)
{
    static const int heads[] = {START + 3, START + 4, HEAD, 0}, idle[] = {HEAD, HEAD, 0}, at_once[] = {0};
    struct proof_chain *usual = chain;
    char notes[256] = "";
    struct audit_options o = ON(NODE, .genesis = "forked", .verify = true, .json = true);
    (void)state;
    make_forked_chain();
    succeeds(audit_replay, o);
    json_t *root = json_incref(member("root"));
    o.follow = true;
    o.state = "forked.d";
    o.observe = note_standing;
    o.self = notes;
    node = (struct script){.head = START + 1, .sleeps = heads};
    succeeds(audit_replay, o);
    assert_string_equal(notes, "1:0:0 3:3:0 2:0:1 2:0:1 2:0:1 2:0:1 ");
    has_string("root", json_string_value(root));
    has_string("assurance", "canonical");
    has_number("misconduct.total", 0);
    json_decref(root);

    /* Without a new block, a look reads nothing. */
    node = (struct script){.head = HEAD, .sleeps = at_once};
    succeeds(audit_replay, o);
    const uint64_t first_look = node.reads;
    node = (struct script){.head = HEAD, .sleeps = idle};
    succeeds(audit_replay, o);
    assert_int_equal(node.reads, first_look);
    proof_chain_free(chain);
    chain = usual;
}

static void avail_is_read_up_to_its_head(void **state)
{
    const struct refused rows[] = {
        {READING(NODE, .quiet = true), DSDN_E_USAGE, "is on Avail, not on Celestia"},
        {READING(AVAIL, .state = "x"), DSDN_E_USAGE, "takes no --state"},
        {READING(AVAIL, .witness = {{"http://x"}, 1}), DSDN_E_USAGE, "takes no --state"},
        {READING(AVAIL "?namespace=1", .quiet = true), DSDN_E_USAGE, "takes no --state"},
        {READING(AVAIL, .follow = true), DSDN_E_USAGE, "does not grow"},
        /* The log's own genesis still names a Celestia chain. */
        {VERIFYING(AVAIL, .token_file = "token", .trusted_header = trusted_header, .require = "authorised"),
         DSDN_OK, ""},
    };
    (void)state;
    node = (struct script){.head = 8, .avail = true};
    all_fail(audit_replay, rows);
    has_string("root", roots[5]);
    has_string("assurance", "authorised");
    assert_string_equal(avail_opened.url, "http://127.0.0.1:1");
    assert_string_equal(avail_opened.token_file, "token");
    assert_memory_equal(avail_opened.ns, chain->ns, DSDN_NAMESPACE_LEN);
    assert_true(avail_opened.from == START && avail_opened.pin.height == HEAD);
    stop_after = 2;
    fails(audit_replay, READING(AVAIL, .command_line = "again"), DSDN_E_INTERRUPTED,
          "progress was not saved");
    assert_string_equal(last.err, "");
    node.head = TOP;
    fails(audit_replay, READING(AVAIL, .quiet = true), DSDN_E_TIME, "(seen at height 69)");
    stopped = 1;
    fails(audit_replay, READING(AVAIL, .quiet = true), DSDN_E_INTERRUPTED, "at height 2");
    node.head = 1;
    for (uint64_t timeout = 0; timeout <= 5; timeout += 5) {
        now_ms = 0;
        fails(audit_replay, READING(AVAIL, .timeout = timeout), DSDN_E_AGAIN, "above the head");
        assert_int_equal(now_ms / 1000, timeout ? timeout : 150);
    }
}

/* ---- archives ---- */

static size_t sections(const char *name, enum dsdn_archive_kind kind)
{
    struct dsdn_source *source;
    struct dsdn_archive_blob blob;
    struct dsdn_buffer buffer = {0};
    size_t cnt = 0;
    assert_int_equal(dsdn_archive_open(&dsdn_io_system, name, 0, &source, NULL), DSDN_OK);
    for (uint64_t at = 0; !dsdn_archive_blob_next(source, &at, 1u << kind, &buffer, &blob, NULL);) cnt++;
    dsdn_source_close(source);
    dsdn_buffer_free(&buffer);
    return cnt;
}

static void a_recording_verifies_like_the_node(void **state)
{
    size_t bytes = 0, empty = 0;
    (void)state;
    for (uint64_t height = START; height <= HEAD; height++) {
        bytes += proof_chain_at(chain, height)->proof.len;
        if (!proof_chain_at(chain, height)->blob_cnt) empty += proof_chain_at(chain, height)->proof.len;
    }
    succeeds(audit_record, READING(NODE, .output = "whole"));
    assert_string_equal(last.err, formatted("whole: 12 batches, heights 2 to 16 proven, 15 recorded in this "
                                            "run with %zu bytes of proofs (%zu per empty height)\n",
                                            bytes, empty / 3));
    succeeds(audit_replay, VERIFYING("whole", .quiet = true));
    is_canonical();
    const struct refused rows[] = {
        {VERIFYING("whole", .to = "height:2"), DSDN_E_INCOMPLETE, "the range contains no batches"},
        {VERIFYING("whole", .genesis = NULL), DSDN_E_INCOMPLETE, "pass its --genesis"},
        {VERIFYING("whole", .trusted_header = "node", .json = false), DSDN_E_INCOMPLETE,
         "assurance is authorised"},
    };
    all_fail(audit_replay, rows);
    omits("anchor:");
    stopped = 1;
    fails(audit_replay, VERIFYING("whole", .state = "x", .command_line = "again"), DSDN_E_INTERRUPTED,
          "while reading the proofs");
    assert_null(member("resume"));
    fails(audit_record, READING(NODE, .output = "genesis"), DSDN_E_EXISTS, "");
    fails(audit_record, READING(NODE, .output = "dir/"), DSDN_E_USAGE, "writes an archive");
    succeeds(audit_record,
             READING(NODE, .output = "whole", .force = true, .trusted_header = "node", .to = "height:3"));
    notes("taken from the node itself");
}

static void an_interrupted_audit_of_an_archive_goes_on(void **state)
{
    struct audit_options o = VERIFYING("resumed", .state = "halfway", .command_line = "again", .verbose = true,
                                       .root_every = 3, .events_out = "lines", .force = true);
    struct audit_options again = o;
    (void)state;
    again.resume = true;
    succeeds(audit_record, READING(NODE, .output = "resumed"));
    succeeds(audit_replay, o);
    json_t *whole = steady_report();
    copy_file("lines", "all-lines");
    for (uint64_t heights = 1; heights < HEAD - START; heights += 2) {
        stop_after = heights;
        fails(audit_replay, o, DSDN_E_INTERRUPTED, "interrupted");
        has_string("resume", "again --resume");
        has_number("batches", heights - 1);
        stop_after = heights % 4 == 1 ? 1 : 0;
        if (stop_after) fails(audit_replay, again, DSDN_E_INTERRUPTED, "interrupted");
        succeeds(audit_replay, again);
        reports_the_same(whole);
        assert_true(same_files("lines", "all-lines"));
        assert_in_range(json_integer_value(member("batches_applied")), 0, 2 * (BATCHES + 1 - heights) + 2);
        assert_false(exists("halfway"));
    }

    /* A damaged bookmark, or proofs that end below it, vouch for nothing. */
    stop_after = 11;
    fails(audit_replay, o, DSDN_E_INTERRUPTED, "progress is saved");
    flip("halfway/progress.log/bookmark", 40);
    succeeds(audit_replay, again);
    has_number("batches_applied", BATCHES + 2);
    reports_the_same(whole);
    stop_after = 11;
    fails(audit_replay, o, DSDN_E_INTERRUPTED, "progress is saved");
    assert_int_equal(unlink("resumed"), 0);
    succeeds(audit_record, READING(NODE, .output = "resumed", .to = "height:8"));
    fails(audit_replay, again, DSDN_E_INCOMPLETE, "");
    has_number("as_of.height", 8);
    json_decref(whole);
}

static void a_failed_recording_is_kept_unless_the_node_lied(void **state)
{
    static const struct {
        uint64_t lacking, false_proof, stop_at;
        bool kept;
        int code;
    } rows[] = {{.stop_at = 8, .kept = true, .code = DSDN_E_INTERRUPTED},
                {.lacking = 12, .kept = true, .code = DSDN_E_INCOMPLETE},
                {.lacking = START, .kept = true, .code = DSDN_E_INCOMPLETE},
                {.false_proof = 8, .code = DSDN_E_PROOF}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        node = (struct script){HEAD, rows[i].lacking, rows[i].false_proof, .stop_at = rows[i].stop_at};
        fails(audit_record, READING(NODE, .output = "cut", .command_line = "again"), rows[i].code, "");
        assert_null(strstr(last.error.message, "--trusted-state"));
        assert_string_equal(last.err, rows[i].kept ? "resume with: again --resume\n" : "");
        assert_int_equal(exists("cut.partial"), rows[i].kept);
        if (!rows[i].kept) continue;
        heal_node(NULL);
        succeeds(audit_record, READING(NODE, .output = "cut", .resume = true, .quiet = true));
        assert_string_equal(last.err, "");
        assert_int_equal(sections("cut", DSDN_ARCHIVE_PROOF), 15);
        succeeds(audit_replay, VERIFYING("cut", .quiet = true));
        is_canonical();
        assert_int_equal(unlink("cut"), 0);
    }
    node = (struct script){.head = HEAD, .stop_at = 3};
    fails(audit_record, READING(NODE, .output = "-"), DSDN_E_INTERRUPTED, "");
    assert_string_equal(last.err, "");
}

/* Leaves "stepped.partial" with the heights up to 11. */
static void record_a_part(void)
{
    struct stat st;
    node = (struct script){.head = 11};
    spew_private("stepped.partial", ""); /* too short to be continued */
    succeeds(audit_record, READING(NODE, .output = "stepped", .resume = true, .force = true));
    assert_int_equal(stat("stepped", &st), 0);
    assert_false(truncate("stepped", st.st_size - 1) || rename("stepped", "stepped.partial"));
    heal_node(NULL);
}

static void a_recording_is_continued_from_its_last_signed_header(void **state)
{
    struct audit_options o = READING(NODE, .output = "stepped", .resume = true);
    (void)state;
    record_a_part();
    succeeds(audit_record, o);
    notes("heights 2 to 16 proven, 5 recorded in this run");
    assert_true(opened.pin_height == 11 && node.reads == HEAD - 11);
    succeeds(audit_replay, VERIFYING("stepped", .quiet = true));
    is_canonical();
    record_a_part();
    fails(audit_record,
          ON(NODE, .genesis = DSDN_SOURCE_DIR "/tests/released/genesis.json", .output = "stepped",
             .resume = true),
          DSDN_E_WRONG_GENESIS, "another network");
    o.trusted_header = "5:" ZEROS;
    fails(audit_record, o, DSDN_E_USAGE, "not the trusted one");
    o.trusted_header = trusted_header;
    succeeds(audit_record, o);
    succeeds(audit_replay, VERIFYING("stepped", .quiet = true));
    is_canonical();
}

static void an_invalid_batch_is_recorded_and_heights_are_found_in_any_order(void **state)
{
    static const uint64_t order[] = {66, 67, 65, START, TOP, 30, 30};
    struct dsdn_source *source;
    struct proof_stream *stream;
    struct height_source *proofs;
    struct dsdn_da_height h;
    (void)state;
    node.head = TOP;
    succeeds(audit_record, READING(NODE, .output = "long"));
    notes("recorded despite this problem: ");
    assert_int_equal(sections("long", DSDN_ARCHIVE_LOSER), 1);
    fails(audit_replay, VERIFYING("long", .quiet = true), DSDN_E_TIME, "(seen at height 69)");
    assert_int_equal(dsdn_archive_open(&dsdn_io_system, "long", 0, &source, NULL), DSDN_OK);
    const struct proof_source_options options = {.options = &OPTIONS(.quiet = true), .genesis = &genesis};
    assert_false(archive_stream_open(source, &stream, NULL) || proof_source_open(&options, stream, &proofs, NULL));
    for (size_t i = 0; i < COUNT(order); i++) {
        assert_int_equal(proofs->ops->get(proofs, order[i], &h, NULL), DSDN_OK);
        assert_int_equal(h.height, order[i]);
    }
    assert_int_equal(proofs->ops->get(proofs, START - 1, &h, NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(proofs->ops->get(proofs, TOP + 1, &h, NULL), DSDN_E_NOT_FOUND);
    height_source_close(proofs);
    dsdn_source_close(source);
}

static void an_archive_holds_only_as_far_as_its_proofs(void **state)
{
    static const struct {
        uint64_t last, without, shift;
        bool rival;
        int code;
        const char *why, *gap; /* gap: why the batches from 6 on are left out */
    } rows[] = {
        {HEAD, .why = ""},
        {8, .why = "", .gap = "the proofs cover heights 2 to 8, which contain only 6 batches"},
        {15, .why = "", .gap = "heights 9 to 15 are not linked"},
        {HEAD, .without = 11, .why = "", .gap = "height 11 has no proof, so height 9 and later"},
        {7, .without = START, .code = DSDN_E_INCOMPLETE,
         .why = "the proofs start at height 3, but the log starts at height 2"},
        {HEAD, .shift = 1, .code = DSDN_E_MALFORMED,
         .why = "height 3 contains the proof of a different height"},
        {HEAD, .shift = UINT64_MAX, .code = DSDN_E_MALFORMED,
         .why = "height 1 contains the proof of a different height"},
        {HEAD, .rival = true, .code = DSDN_E_CHAIN, .why = "differs from the canonical batch"},
    };
    const struct dsdn_archive_options options = {.genesis = {genesis.bytes, genesis.len}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct dsdn_archive_writer *w;
        assert_int_equal(dsdn_archive_create(&dsdn_io_system, "made", &options, &w, NULL), DSDN_OK);
        for (uint64_t height = START; height <= rows[i].last; height++) {
            struct dsdn_view proof = proof_chain_at(chain, height)->proof;
            if (height == rows[i].without) continue;
            assert_int_equal(dsdn_archive_append_blob(w, DSDN_ARCHIVE_PROOF, height + rows[i].shift,
                                                      proof.bytes, 100, NULL),
                             DSDN_OK);
            assert_int_equal(dsdn_archive_append_blob(w, DSDN_ARCHIVE_PROOF, height + rows[i].shift,
                                                      proof.bytes + 100, proof.len - 100, NULL),
                             DSDN_OK);
        }
        for (unsigned s = 0; s < BATCHES; s++) {
            const struct dsdn_buffer *batch = rows[i].rival && s == BATCHES - 1 ? &rival : &batches[s];
            assert_int_equal(dsdn_archive_append(w, batch->bytes, batch->len, NULL), DSDN_OK);
        }
        assert_int_equal(dsdn_archive_finish(w, NULL, NULL), DSDN_OK);
        dsdn_archive_writer_close(w);
        fails(audit_replay, VERIFYING("made", .quiet = true), rows[i].code, rows[i].why);
        if (rows[i].gap) {
            has_string("assurance", "canonical");
            has_string("root", roots[5]);
            says(formatted("\"from\":6,\"batches\":6,\"left_out\":true,\"why\":\"%s", rows[i].gap));
            fails(audit_replay, VERIFYING("made", .to = "seq:6"), DSDN_E_INCOMPLETE, "--require authorised");
            fails(audit_replay, VERIFYING("made", .from = "seq:9"), DSDN_E_INCOMPLETE, "");
            succeeds(audit_replay, VERIFYING("made", .require = "authorised"));
            has_string("assurance", "authorised");
            has_string("root", roots[11]);
        }
        assert_int_equal(unlink("made"), 0);
    }
}

/* ---- shards ---- */

static void run_tasks(void)
{
    succeeds(audit_shard, TASK(0, .force = true));
    succeeds(audit_shard, TASK(1, .force = true));
    succeeds(audit_shard, TASK(2, .force = true));
}

static void the_merge_of_heights_needs_no_node(void **state)
{
    (void)state;
    succeeds(audit_shard, PLANNING(.quiet = false));
    says("mode:         heights\ntasks:        3\nheights:      2..16\n");
    run_tasks();
    notes("task 2: wrote the result for heights 12 to 16\n");
    assert_true(opened.pin_height == 12 && opened.period == UINT64_MAX && opened.ahead == 128);
    node.stop_at = 8;
    fails(audit_shard, TASK(1, .force = true), DSDN_E_INTERRUPTED, "run it again");
    succeeds(audit_shard, TASK(1, .quiet = false));
    notes("resuming with heights 9 to 11\n");
    node = (struct script){.head_code = DSDN_E_AGAIN};
    succeeds(audit_shard, MERGING(.quiet = true));
    is_canonical();
    assert_int_equal(node.reads, 0);

    flip("p/0.heights", -1);
    assert_int_equal(truncate("p/1.heights", 60), 0);
    assert_int_equal(unlink("p/2.heights"), 0);
    fails(audit_shard, MERGING(.quiet = true), DSDN_E_INCOMPLETE, "repeat tasks 0, 1, 2");
    assert_int_equal(count_of(last.err, "is not the file that the task wrote"), 2);
    notes("2.heights is missing");
    succeeds(audit_shard, TASK(0, .quiet = false));
    notes("wrote the result");
    fails(audit_shard, TASK(0, .source = "log"), DSDN_E_USAGE, "must be celestia:URL");
    fails(audit_shard, TASK(1, .genesis = DSDN_SOURCE_DIR "/tests/released/genesis.json"),
          DSDN_E_WRONG_GENESIS, "");
}

static void the_merge_joins_the_headers_and_doubts_faults(void **state)
{
    const struct audit_options merging = MERGING(.quiet = true);
    (void)state;
    succeeds(audit_shard, PLANNING(.quiet = true));
    node.forged = 6;
    run_tasks();
    fails(audit_shard, merging, DSDN_E_INCOMPLETE, "repeat task 0");
    notes("repeat task 0 with --force: its headers are not of the chain");
    node.forged = 8;
    fails(audit_shard, TASK(1, .force = true), DSDN_E_CHAIN, "height 9: the header does not link");
    heal_node(NULL);
    fails(audit_shard, merging, DSDN_E_INCOMPLETE, "no usable result; repeat task 0");
    succeeds(audit_shard, TASK(0, .force = true));
    heal_node(NULL);
    fails(audit_shard, merging, DSDN_E_INCOMPLETE, "repeat task 1 with --force: it reported a problem");
    assert_int_equal(node.reads, 6); /* the task's heights, and the one below */
    node.false_proof = 11;
    fails(audit_shard, merging, DSDN_E_PROOF, "false proof");
    node.false_proof = 6;
    fails(audit_shard, merging, DSDN_E_PROOF, "false proof");
    node.lacking = 6;
    fails(audit_shard, merging, DSDN_E_INCOMPLETE, "pruned");
    assert_int_equal(unlink("p/2.result"), 0);
    fails(audit_shard, merging, DSDN_E_INCOMPLETE, "repeat task 2");
}

static void a_plan_keeps_its_trust_but_no_secret(void **state)
{
    static const char *const sources[] = {NODE "/", NODE "/secret"};
    (void)state;
    succeeds(audit_shard, PLANNING(.trusted_header = "node"));
    run_tasks();
    fails(audit_shard, MERGING(.quiet = true), DSDN_E_INCOMPLETE, "only the source names its Celestia chain");
    fails(audit_shard, PLANNING(.trusted_state = trusted_state, .to = "height:6"), DSDN_E_INCOMPLETE,
          "no heights to read");
    succeeds(audit_shard, PLANNING(.trusted_state = trusted_state, .to = "height:7"));
    succeeds(audit_shard, PLANNING(.trusted_state = trusted_state));
    says("heights:      7..16\n");
    run_tasks();
    succeeds(audit_shard, MERGING(.quiet = true));
    has_string("assurance", "included");
    has_number("anchor.header.height", START + 4);
    node = (struct script){.head = 65, .heavy_from = 50};
    for (size_t secret = 0; secret < 2; secret++) {
        struct audit_options o = PLANNING(.shards = 2);
        o.arguments.items[1] = sources[secret];
        succeeds(audit_shard, o);
        assert_int_equal(count_of(last.err, "may contain a secret"), secret);
        assert_int_equal(count_of(file_text("p/plan"), NODE), !secret);
        assert_int_equal(count_of(file_text("p/plan"), "{\"first\":\"50\",\"end\":\"66\"}"), 1);
    }
}

#define TEST(name) cmocka_unit_test_setup(name, heal_node)

static unsigned height_syncs;
static int sync_code;
static uint64_t unreadable, altered; /* heights in the files of tasks */

INSTEAD(int, dsdn_io_sync, (const struct dsdn_io *io, int fd, const char *path, ERROR))
{
    if (!path || !strstr(path, ".heights")) return __real_dsdn_io_sync(io, fd, path, why);
    height_syncs++;
    return sync_code ? dsdn_fail(why, sync_code, "not synced") : DSDN_OK;
}

INSTEAD(int, heights_get,
        (struct heights * all, const struct plan *plan, uint64_t height, struct dsdn_da_height *out, ERROR))
{
    if (height == unreadable) return dsdn_fail(why, DSDN_E_CHECKSUM, "changed");
    int rc = __real_heights_get(all, plan, height, out, why);
    if (height == altered) out->hash[31] ^= 1;
    return rc;
}

static void pause_after_two_heights(void *self, const struct audit_step *step)
{
    (void)self;
    if (step && step->done == 2) now_ms += 30000;
    if (!step || step->done != 4) return;
    assert_int_equal(height_syncs, 1);
    assert_non_null(strstr(file_text("p/0.result"), "\"next\":\"5\""));
}

static void heights_are_synced_before_a_result_counts_them(void **state)
{
    (void)state;
    succeeds(audit_shard, PLANNING(.quiet = true));
    height_syncs = 0;
    succeeds(audit_shard, TASK(0, .force = true, .progress = pause_after_two_heights));
    assert_int_equal(height_syncs, 2);
    sync_code = DSDN_E_NO_SPACE;
    fails(audit_shard, TASK(0, .force = true), DSDN_E_NO_SPACE, "not synced");
    sync_code = DSDN_OK;
    assert_non_null(strstr(file_text("p/0.result"), "\"next\":\"2\""));
}

static void the_merge_names_the_task_of_a_bad_height(void **state)
{
    static const unsigned rows[][2] = {{6, 0}, {7, 1}, {HEAD, 2}};
    (void)state;
    succeeds(audit_shard, PLANNING(.quiet = true));
    run_tasks();
    for (size_t i = 0; i < COUNT(rows); i++) {
        unreadable = rows[i][0];
        fails(audit_shard, MERGING(.quiet = true), DSDN_E_INCOMPLETE,
              formatted("repeat task %u with --force: changed", rows[i][1]));
    }
    unreadable = 0;
    altered = START;
    fails(audit_shard, MERGING(.quiet = true), DSDN_E_CHAIN, "height 2: the header is not the trusted one");
    altered = 0;
    node.false_proof = 4;
    fails(audit_shard, TASK(0, .force = true), DSDN_E_PROOF, "");
    heal_node(NULL);
    fails(audit_shard, MERGING(.quiet = true), DSDN_E_INCOMPLETE, "repeat task 0 with --force");
    assert_int_equal(node.reads, 5);
}

static void a_recording_keeps_only_new_invalid_batches(void **state)
{
    static const struct {
        bool invalid, resume;
        size_t len, losers;
    } rows[] = {{true, false, 5, 1}, {false, false, 5, 0}, {true, false, 0, 0}, {true, true, 5, 0}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        if (rows[i].resume) record_a_part();
        node = (struct script){.head = rows[i].resume ? 11 : 3,
                               .event_cnt = 1,
                               .event = {.kind = DSDN_FOLLOW_EVIDENCE,
                                         .evidence = DSDN_EVIDENCE_INVALID + !rows[i].invalid,
                                         .bytes = {(const uint8_t *)"loser", rows[i].len}}};
        succeeds(audit_record, READING(NODE, .output = "stepped", .force = true, .resume = rows[i].resume));
        assert_int_equal(sections("stepped", DSDN_ARCHIVE_LOSER), rows[i].losers);
    }
    assert_string_equal(
        last.err,
        "stepped: 9 batches, heights 2 to 11 proven, 0 recorded in this run with 0 bytes of proofs\n");

    node = (struct script){
        .head = 3, .event_cnt = 1, .event = {.kind = DSDN_FOLLOW_HALTED, .error.code = DSDN_E_IO}};
    fails(audit_record, READING(NODE, .output = "halted"), DSDN_E_IO, "");
    assert_true(exists("halted.partial"));
}

static void an_engine_gets_what_is_trusted_about_its_node(void **state)
{
    (void)state;
    spew_private("engine", formatted("#!/bin/sh\necho \"$@\" >given\necho '{\"root\":\"%s\"}'\n", roots[11]));
    assert_int_equal(chmod("engine", 0700), 0);
    succeeds(audit_bisect, OPTIONS(.arguments = {{NODE, NODE "@engine=./engine"}, 2}, .genesis = "genesis",
                                   .trusted_header = trusted_header, .trusted_state = trusted_state));
    assert_string_equal(
        file_text("given"),
        formatted(NODE
                  " --to seq:11 --json --quiet --genesis genesis --trusted-header %s --trusted-state %s\n",
                  trusted_header, trusted_state));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_assurance_depends_on_the_trusted_header),
        TEST(with_proofs_a_checkpoint_is_only_a_place),
        TEST(a_trusted_state_gives_inclusion),
        TEST(more_than_two_thirds_of_the_validators_must_vouch),
        TEST(a_state_directory_is_continued_and_compared_with_the_node),
        TEST(only_news_about_the_log_are_findings),
        TEST(following_outlasts_an_absent_node),
        TEST(following_outlasts_a_rollback),
        TEST(avail_is_read_up_to_its_head),
        TEST(a_recording_verifies_like_the_node),
        TEST(an_interrupted_audit_of_an_archive_goes_on),
        TEST(a_failed_recording_is_kept_unless_the_node_lied),
        TEST(a_recording_is_continued_from_its_last_signed_header),
        TEST(an_invalid_batch_is_recorded_and_heights_are_found_in_any_order),
        TEST(an_archive_holds_only_as_far_as_its_proofs),
        TEST(the_merge_of_heights_needs_no_node),
        TEST(the_merge_joins_the_headers_and_doubts_faults),
        TEST(a_plan_keeps_its_trust_but_no_secret),
        TEST(heights_are_synced_before_a_result_counts_them),
        TEST(the_merge_names_the_task_of_a_bad_height),
        TEST(a_recording_keeps_only_new_invalid_batches),
        TEST(an_engine_gets_what_is_trusted_about_its_node),
        TEST(no_temporary_file_is_left),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
