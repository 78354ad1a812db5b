/* link: --wrap=dsdn_engine_root --wrap=dsdn_engine_judge */
/* Statements of stories: their limits, their attributes, and words that must not be ignored. */
#include "tests/support/story_util.h"

#include "tests/support/fail_call.h"

#include "roles/reducers.h"

#define COUNT_OF(array) (sizeof(array) / sizeof *(array))
#define LEAVES          "event NodeDeregistered gives=NODE_UNKNOWN {\"node_id\": \"$node1\"}\n"

/* Without a message, the story must compile. */
static void assert_compilation(const char *story, const char *message)
{
    struct dsdn_story s;
    struct dsdn_error error = DSDN_ERROR_INIT;
    int rc = compile(&s, story, &error);
    dsdn_story_close(&s);
    if (message ? !rc || !strstr(error.message, message) : rc)
        fail_msg("%.400s\ngave %d %s", story, rc, error.message);
}

static struct dsdn_fixture_result checked(const char *story)
{
    struct path directory = scratch_make();
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_fixture_result result = {.ways = 0};
    spew(sub(&directory, "story.txt").text, (const uint8_t *)story, strlen(story));
    mark_as_recorded(&directory);
    int rc = dsdn_fixture_record(&dsdn_catalogue, directory.text, true, &error);
    if (!rc) rc = dsdn_fixture_check(&dsdn_catalogue, directory.text, NULL, &result, &error);
    scratch_remove(&directory);
    if (rc) fail_msg("%s", error.message);
    return result;
}

static void words_after_a_complete_statement_are_refused(void **unused)
{
    static const char *const statements[] = {"parameter ban_ms 5000",    "validators olga\nstake olga 50000",
                                             "primary mock start=1",     "tree t2 size=1",
                                             "batch name=a\nrollback a", "batch\ndamage cut=1",
                                             "batch\ndamage append=aa",  "batch\ndamage byte=1 xor=01"};
    char story[256];
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(statements); i++) {
        (void)snprintf(story, sizeof story, BEGIN "%s 000\nbatch\n", statements[i]);
        assert_compilation(story, "unexpected word: \"000\"");
        (void)snprintf(story, sizeof story, BEGIN "%s # a remark\nbatch\n", statements[i]);
        assert_compilation(story, NULL);
    }
    assert_compilation(BEGIN "defaults NodeStatusSet gives=CONFLICT {}\nbatch\n", "unexpected word");
}

static void a_missing_name_does_not_select_an_unnamed_batch(void **unused)
{
    (void)unused;
    assert_compilation(BEGIN "batch\nrollback\n", "no batch of this name");
    assert_compilation(BEGIN "batch\ndeliver\n", "no batch of this name");
    assert_compilation(BEGIN "batch\nbatch on=\n", "no batch of this name");
    assert_compilation(BEGIN "batch\nbatch prev=\n", "invalid value");
}

static void malformed_defaults_are_refused(void **unused)
{
    (void)unused;
    assert_compilation(BEGIN "defaults NodeStatusSet {\"reason\": 1, status: 3}\nbatch\n",
                       "line 6: expected a field");
    assert_compilation(BEGIN "defaults NodeStatusSet {\"reason\": 1}, \"status\": 3}\nbatch\n",
                       "unexpected word");
    assert_compilation(BEGIN "defaults NodeStatusSet {\"reason\": 1", "expected a field");
    assert_compilation(BEGIN "defaults NodeStatusSet {\r\n}\r\nbatch\r\n", NULL);
    assert_compilation(BEGIN NODE "batch\nauthority\nevent NodeRegistered {",
                       "an event is written NAME {payload}");
}

static void the_signer_can_be_named_before_the_author_or_publisher(void **unused)
{
    (void)unused;
    checked(BEGIN "batch refused=SIGNATURE signer=olga publisher=coordinator\n"
                  "batch refused=SIGNATURE\nbundle signer=node1 author=olga nonce=1\n" LEAVES
                  "batch signer=coordinator\nbundle author=olga nonce=1\n" LEAVES);
}

static void a_story_with_a_failover_is_not_recut(void **unused)
{
#define FAILOVER                                                                                             \
    BEGIN "quorum olga\nprimary mock start=1\nbatch name=a\n"                                                \
          "batch time=+1d origin=14400 publisher=nobody certificate=olga\nauthority\nevent "                 \
          "AuthorityReplaced {\"publisher\": \"$olga\"}\n"
    (void)unused;
    assert_int_equal(checked(FAILOVER "batch publisher=olga epoch=1\n").ways, 6);
    assert_int_equal(checked(FAILOVER "rollback a\n").ways, 9);
}

static void the_key_of_a_dkg_signs_bundles_and_payloads(void **unused)
{
    struct dsdn_story s;
    struct dsdn_text story, out;
    struct dsdn_error error = DSDN_ERROR_INIT;
    size_t len;
    (void)unused;
    uint8_t *rotation = slurp(DSDN_SOURCE_DIR "/replay-fixtures/rotation/story.txt", &len);
    dsdn_text_init(&story, DSDN_FIXTURE_MAX, 0);
    dsdn_text_init(&out, DSDN_FIXTURE_MAX, 0);
    dsdn_text_put(&story, rotation, len);
    dsdn_text_format(&story, "batch\nbundle author=first nonce=1\n"
                             "event NodeRegistered {\"node_id\": \"$first\", \"operator\": \"$first\", "
                             "\"node_sig\": \"sign:first\"}\n");
    compile_good(&s, story.bytes);
    if (dsdn_story_play(&s, &(struct dsdn_play_options){.seed = 0}, &out, NULL, NULL, &error))
        fail_msg("%s", error.message);
    dsdn_text_format(&story, "group another word\n");
    assert_compilation(story.bytes, "write `group NAME`");
    dsdn_story_close(&s);
    dsdn_text_free(&story);
    dsdn_text_free(&out);
    free(rotation);
}

static void repetitions_have_limits(void **unused)
{
    static const struct {
        const char *before, *repeated;
        uint32_t most;
        const char *message;
    } cases[] = {
        {"keys ", "a", 31, "a name is 1 to 31"},
        {"batch name=", "a", 31, "invalid value"},
        {"", "defaults Transfer {}\n", 16, "too many defaults"},
        {"batch\n", "damage cut=1\n", 16, "at most 16 times"},
        {"batch\ndamage append=", "aa", 64, "write byte=PLACE"},
        {"batch\nauthority\nframe ", "aa", 4096, "more than 4096 bytes"},
        {"batch\nauthority\nframe", " %tls", 128, "more than 4096 bytes"},
        {"profile str:", "a", 127, "invalid syntax"},
        {"profile ", "aa", 1024, "invalid syntax"},
        {"validators", " olga", 64, "too many keys"},
        {"quorum", " olga", 64, "too many keys"},
        {"founders 64 of", " olga", 64, "too many keys"},
        {"allow", " olga", 64, "too many keys"},
        {"emergency", " olga", 1, "too many keys"},
        {"coordinator", " olga", 1, "too many keys"},
        {"committee olga of", " olga", 64, "too many members"},
        {"", "account olga 1\n", 64, "too many accounts"},
        {"batch certificate=", "olga,", 64, "invalid value"},
    };
    struct dsdn_text story;
    (void)unused;
    dsdn_text_init(&story, DSDN_FIXTURE_MAX, 0);
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        for (uint32_t over = 0; over < 2; over++) {
            dsdn_text_clear(&story);
            dsdn_text_format(&story, BEGIN "%s", cases[i].before);
            for (uint32_t k = 0; k < cases[i].most + over; k++)
                dsdn_text_format(&story, "%s", cases[i].repeated);
            dsdn_text_format(&story, "\nstop\n");
            assert_compilation(story.bytes, over ? cases[i].message : "unknown statement: \"stop\"");
        }
    dsdn_text_clear(&story);
    for (int i = 2; i <= 257; i++) dsdn_text_format(&story, "hashes h%d\n", i);
    assert_compilation(story.bytes, "line 256: a story has at most 256 names");
    dsdn_text_free(&story);
}

static void numbers_have_limits(void **unused)
{
    static const struct {
        const char *before;
        unsigned long long most;
    } cases[] = {{"level ", 255},
                 {"account olga 1 pool=", 255},
                 {"tree t2 leaves=", 4096},
                 {"parameter ban_ms ", INT64_MAX},
                 {"profile u16:", 65535},
                 {"profile u32:", UINT32_MAX},
                 {"batch bundles=", 65535},
                 {"batch cursor=1.", UINT32_MAX - 1},
                 {"batch\nbundle kind=", 255},
                 {"batch\nbundle scheme=", 255},
                 {"batch\nbundle count=", 65535}};
    char story[256];
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        for (unsigned over = 0; over < 2; over++) {
            (void)snprintf(story, sizeof story, BEGIN "%s%llu\nstop\n", cases[i].before,
                           cases[i].most + over);
            assert_compilation(story, !over                           ? "\"stop\""
                                      : strchr(cases[i].before, '\n') ? "line 7:"
                                                                      : "line 6:");
        }
}

static void malformed_statements_are_refused(void **unused)
{
    static const char *const cases[][2] = {
        {BEGIN "run 0", "write run"},
        {BEGIN "source %tls", "expected one name"},
        {BEGIN "workload w olga 1", "write `workload"},
        {BEGIN "defaults Nothing {}", "Nothing"},
        {BEGIN "run 1h every=0", "write run"},
        {BEGIN "run 1h each=1m", "write run"},
        {BEGIN "run 1h every=1m now", "write run"},
        {BEGIN "run 10001 every=1", "more than 10000 batches"},
        {BEGIN "batch hold=1", "invalid value"},
        {BEGIN "batch name=genesis", "invalid value"},
        {BEGIN "batch cursor=1", "invalid value"},
        {BEGIN "batch at=1.x", "invalid value"},
        {BEGIN "batch refused=OK", "invalid value"},
        {BEGIN "batch certificate=1:", "invalid value"},
        {BEGIN "batch publisher=tls", "invalid value"},
        {BEGIN "batch signer=tls", "invalid value"},
        {BEGIN "batch\nbundle signer=tls", "invalid value"},
        {BEGIN "batch\nbundle signature=right", "invalid value"},
        {BEGIN "batch\nbundle name=a\nframe 00\nbundle name=a", "invalid value"},
        {BEGIN "batch\nbundle\nframe 00\nagain", "no such bundle"},
        {BEGIN "batch\nframe 00", "must be inside a bundle"},
        {BEGIN "batch\nbundle\nevent Transfer v0 {}", "an event takes vN"},
        {BEGIN "batch\nauthority\nevent DkgStarted due {}", "is not due now: nothing is"},
        {BEGIN "protocol 2.0.0\nparameter rotation 1\nbatch\nauthority\nevent CommitteeFormed due {}",
         "is not due now: DkgStarted"},
        {BEGIN "batch\nbundle\nevent OperatorBound {\"node_sig\": \"sign:olga:right\"}", "invalid syntax"},
        {BEGIN "keys 1a", "must start with a letter"},
        {BEGIN "catalogue other", "does not have the catalogue"},
        {BEGIN "protocol 1.0.0.0\nbatch", "line 6: write the version"},
        {BEGIN "profile %tree", "no such name"},
        {BEGIN "profile $tree.root", "no such name"},
        {BEGIN "group g", "after a DKG"},
        {BEGIN "plan", "expected the hash of a chunk"},
        {BEGIN "source", "expected the hash of a chunk"},
        {BEGIN "source %x a", "expected the hash of a chunk"},
        {BEGIN "object o tls %tls", "write `object"},
        {BEGIN "chunk c olga %tls x", "write `object"},
        {BEGIN "protocol 1.0.65536\nbatch", "line 6: write the version"},
        {BEGIN "batch\nbundle\nevent OperatorBound {\"node_sig\": \"sign:x\"}", "no such name"},
        {BEGIN "source %tls a b", "expected one name"},
        {BEGIN "workload w olga %tls x", "write `workload"},
        {BEGIN "game g tls %tls", "write `game"},
        {BEGIN "receipt r olga 0", "no such row"},
        {BEGIN "contract c olga %tls", "no such row"}};
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++) assert_compilation(cases[i][0], cases[i][1]);
}

static void a_refusal_must_be_at_the_stated_position(void **unused)
{
#define REFUSED_AT(at)                                                                                       \
    BEGIN "run 25s every=10s\nbundle author=olga nonce=1\n" LEAVES LEAVES                                    \
          "batch name=b hold\nbundle author=olga nonce=2\n" LEAVES                                           \
          "frame 0901 01 01 00\ndeliver b refused=MALFORMED at=" at "\n"
    static const char *const wrong[] = {REFUSED_AT("1.1"), REFUSED_AT("0.0"), REFUSED_AT("0.2")};
    struct path directory = scratch_make();
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)unused;
    struct dsdn_fixture_result result = checked(REFUSED_AT("0.1"));
    assert_true(result.batches == 3 && result.refused == 1 && result.events == 2 && result.ways == 9);
    for (size_t i = 0; i < COUNT_OF(wrong); i++) {
        assert_int_equal(record_and_check(&directory, wrong[i], &error), DSDN_E_TRANSCRIPT);
        assert_non_null(strstr(error.message, "refused for bundle 0, event 1"));
    }
    scratch_remove(&directory);
}

/* ---- faulty reducers ---- */

static enum fault { READS_SEED, READS_CAPACITY, READS_BATCH, KEEPS_MEMORY } fault;

static dsdn_outcome faulty_reducer(struct dsdn_context *c, const uint8_t *payload, uint32_t len,
                                   uint8_t version)
{
    static uint64_t first_hash;
    struct dsdn_state *s = c->state;
    uint64_t hash = dsdn_key_hash(&s->hash_key, payload, len);
    (void)version;
    if (!first_hash) first_hash = hash;
    if (!c->ordinal) s->parameters[DSDN_PARAMETER_ban_ms] = 1; /* a cache, which is in no row */
    const bool deviates[] = {[READS_SEED] = hash != first_hash,
                             [READS_CAPACITY] = s->tables[dsdn_TABLE_node].row_cap >= 3000,
                             [READS_BATCH] = dsdn_head(s)->sequence > 1,
                             [KEEPS_MEMORY] = DSDN_SETTING(s, ban_ms) != 1};
    return deviates[fault] ? DSDN_RESULT(CONFLICT) : DSDN_UNMET(NODE_UNKNOWN);
}

static void each_way_exposes_its_kind_of_faulty_reducer(void **unused)
{
    static const char story[] =
        BEGIN "batch\nbundle author=olga nonce=1\n" LEAVES "batch\nbundle author=olga nonce=2\n" LEAVES
              "bundle author=olga nonce=3\n" LEAVES;
    static const char *const ways[] = {[READS_SEED] = "reseeded",
                                       [READS_CAPACITY] = "reseeded",
                                       [READS_BATCH] = "split",
                                       [KEEPS_MEMORY] = "stopped"};
    static struct dsdn_reducer reducers[DSDN_EVENTS_MAX];
    struct dsdn_catalogue catalogue = dsdn_catalogue;
    struct path directory = scratch_make();
    (void)unused;
    memcpy(reducers, catalogue.reducers, catalogue.events->event_cnt * sizeof *reducers);
    reducers[dsdn_EVENT_node_deregistered].apply = faulty_reducer;
    catalogue.reducers = reducers;
    spew(sub(&directory, "story.txt").text, (const uint8_t *)story, sizeof story - 1);
    for (fault = READS_SEED; fault < COUNT_OF(ways); fault++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        struct dsdn_fixture_result result;
        struct dsdn_text report;
        dsdn_text_init(&report, DSDN_FIXTURE_MAX, 0);
        assert_int_equal(dsdn_fixture_record(&catalogue, directory.text, true, &error), DSDN_OK);
        assert_int_equal(dsdn_fixture_check(&catalogue, directory.text, &report, &result, &error),
                         DSDN_E_TRANSCRIPT);
        assert_non_null(strstr(report.len ? report.bytes : error.message, ways[fault]));
        dsdn_text_free(&report);
    }
    scratch_remove(&directory);
}

/* The last line is refused.  Each pattern marks one part as [right/wrong], and compiles with the right one.
 */
static void assert_patterns(const char *before, const char *const *patterns, size_t cnt, const char *after)
{
    for (size_t i = 0; i < cnt; i++) {
        const char *left = strchr(patterns[i], '['), *slash = strchr(left, '/'), *right = strchr(slash, ']');
        for (int wrong = 0; wrong < 2; wrong++) {
            const char *from = wrong ? slash + 1 : left + 1, *to = wrong ? right : slash;
            char story[512], line[32];
            unsigned lines = 0;
            (void)snprintf(story, sizeof story, BEGIN "%s%.*s%.*s%s%s\nstop", before,
                           (int)(left - patterns[i]), patterns[i], (int)(to - from), from, right + 1, after);
            for (const char *at = story; *at; at++) lines += *at == '\n';
            (void)snprintf(line, sizeof line, "line %u:", lines);
            assert_compilation(story, wrong ? line : "unknown statement: \"stop\"");
        }
    }
}

static void each_part_of_a_statement_is_checked(void **unused)
{
    static const char *const network[] = {"recut [no: ab/]",
                                          "recut no: [a/]",
                                          "tree t repeat=[1024/x]",
                                          "tree t repeat=[1024/0]",
                                          "primary mock [start=1/]",
                                          "primary mock start=[1/]",
                                          "primary mock [start/begin]=1",
                                          "parameter ban_ms [5000/]",
                                          "parameter ban_ms [5000/x]",
                                          "founders [1 of olga/]",
                                          "founders [1/65] of olga",
                                          "founders 1 [of olga/]",
                                          "founders 1 [of/in] olga",
                                          "validators olga\nstake olga [1/]",
                                          "account olga [1/]",
                                          "account olga 1 pool=[1/x]",
                                          "account olga 1 vest=0[,1,2/]",
                                          "account olga 1 vest=[0/x],1,2",
                                          "account olga 1 vest=0,[1/x],2",
                                          "account olga 1 vest=0,1,[2/x]",
                                          "committee olga [of olga/]",
                                          "committee olga 1 [of olga/]",
                                          "quorum [255/256]% olga",
                                          "keys a[z/~]",
                                          "keys[\t/_]a"};
    static const char *const steps[] = {"batch name=[a/]",
                                        "batch refused=[CHAIN/]",
                                        "batch at=[1/x]",
                                        "batch origin=[1/x]",
                                        "batch origin_time=[1/x]",
                                        "batch origin_hash=%[tls/x]",
                                        "batch cursor=[1/x].1",
                                        "batch epoch=[1/x]",
                                        "batch sequence=[1/x]",
                                        "batch genesis=%[tls/x]",
                                        "batch body_hash=%[tls/x]",
                                        "batch bundles=[1/x]",
                                        "batch [hold/x]",
                                        "run [1s/]",
                                        "run [1s/x]",
                                        "run 1s every=[1s/]",
                                        "run 1s every=[1s/x]",
                                        "damage [cut=1/]",
                                        "damage cut=[1/]",
                                        "damage cut=[1/x]",
                                        "damage byte=header+[1/x]",
                                        "damage byte=1 xor=[01/011]",
                                        "damage byte=1 [xor/and]=01",
                                        "damage byte=1 xor=[01/zz]",
                                        "damage append=[aa/zz]",
                                        "damage [append/extend]=aa",
                                        "damage append=[aa/]",
                                        "expect node [$olga/$x]",
                                        "expect node $olga {\"status_ms\": \"@[1s/x]\"}",
                                        "expect node $olga {\"status\": [1/true]}",
                                        "expect supply {\"treasury\": \"[1u/]\"}"};
    static const char *const bundles[] = {
        "signer=[nobody/x]", "nonce=[1/x]", "until=[1/x]",  "kind=[pool/x]", "scheme=[1/x]",
        "genesis=%[tls/x]",  "count=[1/x]", "length=[1/x]", "name=[a/]",     "gives=[OK/x]"};
    (void)unused;
    assert_patterns("", network, COUNT_OF(network), "");
    assert_patterns("batch\n", steps, COUNT_OF(steps), "");
    assert_patterns("batch\nbundle ", bundles, COUNT_OF(bundles), "");
    assert_compilation(BEGIN "keys\u00A0a", "non-breaking space");
    assert_compilation("title\n", "line 1:");
}

static void each_part_of_a_payload_is_checked(void **unused)
{
    static const char *const words[] = {"u16:[1/x]",
                                        "%tree.leaf.[1/x]",
                                        "%[tree/x].root",
                                        "%tree.[leaf/node].1",
                                        "%tree.leaf[.1/]",
                                        "path:tree[:1/]",
                                        "path:[tree/x]:1",
                                        "path:tree:[1/x]",
                                        "path:tree:[4/5]",
                                        "served:olga:%[tls/x]:1:%tls",
                                        "served:olga:%tls:[1/x]:%tls",
                                        "served:olga:%tls:429496729[5/6]:%tls",
                                        "served:olga:%tls:1:%[tls/x]",
                                        "vote:[olga/x]:1:1:%tls",
                                        "vote:olga:[1/x]:1:%tls",
                                        "vote:olga:429496729[5/6]:1:%tls",
                                        "vote:olga:1:[1/x]:%tls",
                                        "vote:olga:1:1:%[tls/x]",
                                        "vote:olga:1:1:%tls:[wrong/x]",
                                        "vote:olga:1:1:%tls[/:1:2:3:4:5]",
                                        "twice:olga:[1/x]:1:%tls:%tls",
                                        "twice:olga:429496729[5/6]:1:%tls:%tls",
                                        "twice:olga:1:[1/x]:%tls:%tls",
                                        "twice:olga:1:1:%[tls/x]:%tls",
                                        "twice:olga:1:1:%tls:%[tls/x]",
                                        "headers:[olga/x]:1:1:olga:olga",
                                        "headers:olga:[1/x]:1:olga:olga",
                                        "headers:olga:429496729[5/6]:1:olga:olga",
                                        "headers:olga:1:[1/x]:olga:olga",
                                        "headers:olga:1:1:olga:[nobody/x]",
                                        "headers:olga:1:1:olga:olga:[wrong/x]"};
    static const char *const events[] = {
        "ParamChanged v[1/x] {}",
        "ParamChanged v[1/] {}",
        "ParamChanged {\"key\"\t: \"op:$[olga/x]\"}",
        "ParamChanged {\"new_value\": -[1/99999999999999999999]}",
        "NodeStatusSet {\"node_id\": \"$olga\", \"until\": \"@[1s/x]\"}",
        "ReplicaAdded {\"node\": \"$olga\", \"proof_path\": \"path:[tree/x]:1\"}",
        "ReplicaAdded proves=tree {\"node\": \"$olga\", \"chunk\": \"%[tls/x]\"}",
        "ClaimSubmitted proves=[tree/] {\"receipt\": \"%tls\"}"};
    (void)unused;
    assert_patterns("batch\nauthority\nevent SlashEvidenceSubmitted {\"target\": \"$olga\", \"evidence\": \"",
                    words, COUNT_OF(words), "\"}");
    assert_patterns("batch\nauthority\nevent ", events, COUNT_OF(events), "");
}

/* ---- other cuts ---- */

static char cut[16]; /* the batch of each event */

static dsdn_outcome note_batch(struct dsdn_context *c, const uint8_t *payload, uint32_t len, uint8_t version)
{
    (void)payload, (void)len, (void)version;
    cut[strlen(cut)] = (char)('0' + dsdn_head(c->state)->sequence);
    return DSDN_UNMET(NODE_UNKNOWN);
}

static void bundles_are_split_merged_and_repeated(void **unused)
{
#define BUNDLE(nonce) "bundle author=olga nonce=" #nonce "\n" LEAVES
    static const char story[] = BEGIN "level 1\naccount olga 1\nbatch time=1s\n" BUNDLE(1)
        BUNDLE(2) "batch time=1s\n" BUNDLE(3) "batch time=2s\n" BUNDLE(4);
    static const struct {
        enum dsdn_recut how;
        const char *cut;
    } cases[] = {{DSDN_RECUT_SPLIT, "0123"}, {DSDN_RECUT_MERGED, "0001"}, {DSDN_RECUT_REPEATED, "0024"}};
    static struct dsdn_reducer reducers[DSDN_EVENTS_MAX];
    struct dsdn_catalogue catalogue = dsdn_catalogue;
    struct dsdn_story s = {.tip = DSDN_STORY_NONE};
    struct dsdn_engine *engine;
    struct dsdn_roots roots;
    (void)unused;
    memcpy(reducers, catalogue.reducers, catalogue.events->event_cnt * sizeof *reducers);
    reducers[dsdn_EVENT_node_deregistered].apply = note_batch;
    catalogue.reducers = reducers;
    assert_int_equal(dsdn_story_compile(&s, &catalogue, story, sizeof story - 1, NULL), DSDN_OK);
    assert_int_equal(dsdn_story_engine(&s, s.tip, 0, &engine, NULL), DSDN_OK);
    assert_int_equal(dsdn_engine_root(engine, 1, &roots, NULL), DSDN_OK);
    dsdn_engine_free(engine);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        memset(cut, 0, sizeof cut);
        assert_int_equal(dsdn_story_recut(&s, cases[i].how, &roots, NULL), DSDN_OK);
        assert_string_equal(cut, cases[i].cut);
    }
    for (int change = 0; change < 4; change++) {
        struct dsdn_roots other = roots;
        if (change == 0) other.roles[1].root[31]++;
        if (change == 1) other.roles[1].role++;
        if (change == 2) other.role_cnt--;
        if (change == 3) other.roles[other.role_cnt++] = roots.roles[1];
        memset(cut, 0, sizeof cut);
        assert_int_equal(dsdn_story_recut(&s, DSDN_RECUT_MERGED, &other, NULL), DSDN_E_ROOT);
    }
    dsdn_story_close(&s);
}

static void a_story_is_text(void **unused)
{
    static const char story[] = BEGIN "batch\n# \0\n";
    struct dsdn_story s = {.tip = DSDN_STORY_NONE};
    (void)unused;
    assert_int_equal(dsdn_story_compile(&s, &dsdn_catalogue, story, sizeof story - 1, NULL),
                     DSDN_E_MALFORMED);
    dsdn_story_close(&s);
}

/* ---- a faulty engine ---- */

INSTEAD(int, dsdn_engine_root, (struct dsdn_engine * e, unsigned threads, struct dsdn_roots *roots, ERROR))
{
    int rc = __real_dsdn_engine_root(e, threads, roots, why);
    if (call_fails(threads > 1 ? "parallel root" : "root", NULL))
        roots->state[0]++, roots->roles[1].root[0]++;
    return rc;
}

FAILS(dsdn_engine_judge,
      (const struct dsdn_engine *e, const struct dsdn_prepared *p, const struct dsdn_certificate *certificate,
       ERROR),
      (e, p, certificate, why))

static void a_root_that_deviates_is_noticed(void **unused)
{
    /* A play takes the roots of the genesis, of each delivery and of the rollback.  Two plays come before the
     * doubled one. */
    static const struct {
        const char *name;
        unsigned call;
        const char *message;
    } cases[] = {{"root", 3, ": the refused batch changes"},
                 {"root", 4, "after the rollback differs"},
                 {"root", 4 + 4 + 3, "again, the refused batch changes"},
                 {"parallel root", 1, "replayed:"}};
    struct dsdn_story s;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_text out;
    (void)unused;
    compile_good(&s, BEGIN
                 "level 1\naccount olga 1\nbatch name=a\nbatch refused=SIGNATURE signer=olga\nrollback a\n");
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        fail_named(cases[i].name, DSDN_E_ROOT);
        failing.left = cases[i].call;
        assert_int_equal(dsdn_story_ways(&s, &(struct dsdn_fixture_result){0}, &error), DSDN_E_ROOT);
        if (!strstr(error.message, cases[i].message)) fail_msg("case %zu: %s", i, error.message);
    }
    fail_named("root", DSDN_E_ROOT);
    assert_int_equal(dsdn_story_recut(&s, DSDN_RECUT_REPEATED, NULL, &error), DSDN_E_ROOT);
    dsdn_text_init(&out, DSDN_FIXTURE_MAX, 0);
    fail_named("dsdn_engine_judge", DSDN_E_MALFORMED);
    failing.left = 2;
    assert_int_equal(
        dsdn_story_play(&s, &(struct dsdn_play_options){.twice = true}, &out, NULL, NULL, &error),
        DSDN_E_TRANSCRIPT);
    assert_non_null(strstr(error.message, "gives MALFORMED instead of CHAIN"));
    dsdn_text_free(&out);
    dsdn_story_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(words_after_a_complete_statement_are_refused),
        cmocka_unit_test(a_missing_name_does_not_select_an_unnamed_batch),
        cmocka_unit_test(malformed_defaults_are_refused),
        cmocka_unit_test(the_signer_can_be_named_before_the_author_or_publisher),
        cmocka_unit_test(a_story_with_a_failover_is_not_recut),
        cmocka_unit_test(the_key_of_a_dkg_signs_bundles_and_payloads),
        cmocka_unit_test(repetitions_have_limits),
        cmocka_unit_test(numbers_have_limits),
        cmocka_unit_test(malformed_statements_are_refused),
        cmocka_unit_test(a_refusal_must_be_at_the_stated_position),
        cmocka_unit_test(each_way_exposes_its_kind_of_faulty_reducer),
        cmocka_unit_test(each_part_of_a_statement_is_checked),
        cmocka_unit_test(each_part_of_a_payload_is_checked),
        cmocka_unit_test(bundles_are_split_merged_and_repeated),
        cmocka_unit_test(a_story_is_text),
        cmocka_unit_test(a_root_that_deviates_is_noticed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
