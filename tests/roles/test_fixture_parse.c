/* Stories: what is read, what is refused and where, and what they become. */
#include "tests/support/story_util.h"

#include "log/hash.h"
#include "roles/reducers.h"
#include "roles/storage/queries.h"

#define SENDS(amount)                                                                                        \
    "event Transfer {\"to\": \"$node1\", \"amount\": " amount ", \"memo_hash\": null, \"max_fee\": \"0\"}\n"
#define SHOWS(words)                                                                                         \
    "event SlashEvidenceSubmitted {\"target\": \"$node1\", \"kind\": 2, \"evidence\": \"" words "\"}\n"
#define POSTS(prev)                                                                                          \
    "event AuditRecordPosted {\"log_type\": 1, \"ref\": \"%tls\", \"seq\": \"7\", \"prev\": \"" prev         \
    "\", \"body_hash\": \"%tree.root\"}\n"

#define FORMS(members)                                                                                       \
    "event CommitteeFormed {\"epoch\": \"1\", \"members\": \"" members                                       \
    "\", \"threshold\": 1, \"group_public\": \"$olga\", \"epoch_start\": \"0\", \"duration_s\": 1, "         \
    "\"method\": 1, \"seed\": \"%tls\"}\n"

/* ---- what is refused ---- */

static void refuses_what_is_no_story(void **state)
{
    static const struct {
        const char *text, *message;
    } cases[] = {
        {"", "line 0: a story without a batch"},
        {"title t\nwhy w\n", "a story without a batch"},
        {"title t\nbatch\n", "line 2: a story begins with `title` and `why`; this one has no `why`"},
        {"why w\nbatch\n", "this one has no `title`"},
        {"title t\ntitle u\n", "line 2: a story has one title only"},
        {"title t\nwhy\n", "line 2: say why"},
        {"title t\nwhy w\nrecut no:\n", "line 3: write `recut no: ` and the reason"},
        {"title t\nwhy w\nrecut maybe\n", "line 3: write `recut no: `"},
        {"title t\n# c\n\nwhat is this\n", "line 4: unknown statement: \"what\""},
        {BEGIN "batch\nkeys late\n", "line 7: this statement must come before the first batch"},
        {BEGIN "keys olga\n", "line 6: the name olga is taken"},
        {BEGIN "hashes olga\n", "line 6: the name olga is taken"},
        {BEGIN "keys genesis\n", "the name genesis is taken"},
        {BEGIN "keys Olga\n", "a name is 1 to 31 of a-z"},
        {BEGIN "keys a23456789012345678901234567890123\n", "a name is 1 to 31 of a-z"},
        {BEGIN "tree t2 leaves=0\n", "write `tree NAME leaves=N`"},
        {BEGIN "tree t2 leaves=4097\n", "write `tree NAME leaves=N`"},
        {BEGIN "tree t2\n", "write `tree NAME leaves=N`"},
        {BEGIN "founders two of olga\nbatch\n", "write `founders M of NAME"},
        {BEGIN "founders 2 of olga\nbatch\n", "line 7: genesis: founder_m is 2 of 1 founders"},
        {BEGIN "founders 1 of nobody\n", "no key of this name"},
        {BEGIN "parameter nothing 3\n", "write `parameter NAME VALUE`"},
        {BEGIN "parameter fork_window 0\nbatch\n", "fork_window is 0; the allowed range is"},
        {BEGIN "protocol 1.0\nbatch\n", "line 6: write the version"},
        {BEGIN "primary mock start=x\n", "write `primary CHAIN start=HEIGHT`"},
        {BEGIN "batch color=red\n", "line 6: unknown attribute: \"color=red\""},
        {BEGIN "batch time=soon\n",
         "invalid value: \"time=soon\"; time takes a time like 5s"},
        {BEGIN "batch time=1 hour\n", "unknown attribute: \"hour\"; time takes a time like 5s"},
        {BEGIN "batch time=18446744073709551615d\n", "invalid value"},
        {BEGIN "batch on=nothing\n", "no batch of this name"},
        {BEGIN "batch name=a\nbatch name=a\n", "line 7: invalid value: \"name=a\""},
        {BEGIN "batch refused=NONSENSE\n", "invalid value"},
        {BEGIN "batch certificate=olga\nbatch\n", "olga is not in the quorum set"},
        {BEGIN "deliver a\n", "no batch of this name: \"a\""},
        {BEGIN "batch name=a\nbatch name=b on=genesis\nrollback a\n",
         "this batch is not an ancestor of the latest batch"},
        {BEGIN "bundle author=olga nonce=1\n", "a bundle must be inside a batch"},
        {BEGIN "batch\nbundle author=nobody\n",
         "\"author=nobody\"; author takes a name that `keys` declares"},
        {BEGIN "batch\nbundle author=olga nonce=1\n", "line 7: a bundle without events"},
        {BEGIN "batch\nbundle author=olga nonce=1\nbatch\n", "line 7: a bundle without events"},
        {BEGIN "batch\nevent NodeDeregistered {\"node_id\": \"$node1\"}\n", "an event must be inside a bundle"},
        {BEGIN "batch\nbundle author=olga\nevent NodeDeregistered\n", "an event is written NAME {payload}"},
        {BEGIN "batch\nbundle author=olga\nevent Nothing {}\n", "no such event: \"Nothing\""},
        {BEGIN "batch\nbundle author=olga\nevent NodeDeregistered v2 {\"node_id\": \"$node1\"}\n",
         "an event takes vN, gives=OUTCOME, proves=TREE and due"},
        {BEGIN "batch\nbundle author=olga\nevent NodeDeregistered gives=WRONG {}\n", "no such outcome"},
        {BEGIN "batch\nbundle author=olga\nevent NodeDeregistered gives=CONFLCT {}\n",
         "did you mean CONFLICT?"},
        {BEGIN "batch\nbundle author=olga\nevent NodeDeregistered gives=STATUS_TRANSITON {}\n",
         "did you mean STATUS_TRANSITION?"},
        {BEGIN "batch\nbundle author=olga\nevent NodeDeregisterd {}\n", "did you mean NodeDeregistered?"},
        {BEGIN "batch\nbundle author=olga\nevent NodeDeregistered {\n\"node\": 3}\n",
         "line 9: NodeDeregistered: payload: unknown field \"node\"; did you mean node_id?"},
        {BEGIN "batch\nbundle author=olga\nevent NodeDeregistered {}\n", "line 8: NodeDeregistered: "},
        {BEGIN "batch\nbundle author=olga\nevent NodeDeregistered {\"node_id\": \"$stranger\"}\n",
         "\"$stranger\": no such name"},
        {BEGIN "batch\nbundle author=olga\nevent NodeDeregistered {\"node_id\": \"%tree.leaf.5\"}\n",
         "\"%tree.leaf.5\": no such name"},
        {BEGIN "batch\nbundle author=olga\nevent NodeDeregistered {\"node_id\": \"$node1}\n", "unterminated string"},
        {BEGIN "batch\nbundle author=olga\nevent NodeDeregistered {\n\n\"node_id\": 3}\nbatch\n",
         "line 10: NodeDeregistered: payload.node_id: "},
        {BEGIN "batch\nbundle author=olga\nevent NodeDeregistered {\n\"node_id\": 3,,}\n",
         "line 9: NodeDeregistered: column "},
        {BEGIN "batch\nagain nothing\n", "no such bundle"},
        {BEGIN "batch\nbundle author=olga\nframe 123\n", "not hex digits"},
        {BEGIN "batch\nbundle author=olga\nframe %nothing\n", "not hex digits, not a name"},
        {BEGIN "damage cut=1\n", "damage must be inside a batch"},
        {BEGIN "batch\ndamage cut=289\n", "the batch has only 289 bytes"},
        {BEGIN "batch\ndamage byte=289\n", "the batch has no byte 289"},
        {BEGIN "batch\ndamage byte=tail\n", "write byte=PLACE"},
        {BEGIN "batch\ndamage append=0\n", "write byte=PLACE"},
        {"title \xff\n", "a story must be UTF-8"},
        {BEGIN "level 256\n", "line 6: write `level N`"},
        {BEGIN "level one\n", "line 6: write `level N`"},
        {BEGIN "account nobody 5\n", "no key of this name"},
        {BEGIN "account olga much\n", "write `account NAME AMOUNT"},
        {BEGIN "account olga 5 vest=0,5\n", "invalid value: \"vest=0,5\""},
        {BEGIN "account olga 5 vest=0,1500ms,2s\n", "invalid value"},
        {BEGIN "account olga 5 pool=256\n", "invalid value"},
        {BEGIN "stake olga 5\n", "no validator of this name"},
        {BEGIN "validators olga\nstake olga some\n", "write `stake NAME AMOUNT`"},
        {BEGIN "allow nobody\n", "no key of this name"},
        {BEGIN "committee nobody of olga\n", "write `committee GROUP [THRESHOLD] of"},
        {BEGIN "committee olga node1\n", "write `committee GROUP [THRESHOLD] of"},
        {BEGIN "committee olga of nobody\n", "no key of this name"},
        {BEGIN "committee olga of node1/nobody\n", "no key of this name"},
        {BEGIN "committee olga of\n", "a committee needs at least one member"},
        {BEGIN "committee olga of node1\nbatch\n", "committee[0].validator_id is not a validator"},
        {BEGIN "quorum x% olga\n", "write `quorum [PERCENT%] NAME...`"},
        {BEGIN "quorum 256% olga\n", "write `quorum [PERCENT%] NAME...`"},
        {BEGIN "quorum 66% olga\nbatch\n", "quorum_threshold_pct is 66"},
        {BEGIN "quorum olga\nbatch certificate=1:olga\nbatch\n", "no quorum set 1 was declared"},
        {BEGIN "quorum olga\nbatch certificate=x:olga\nbatch\n", "invalid value"},
        {BEGIN "plan tls first\n", "expected the hash of a chunk: \"tls\""},
        {BEGIN "plan %tls\n", "expected names for the nodes after"},
        {BEGIN "plan %tls first\n", "placement selects no node for this name: \"first\""},
        {BEGIN "source %tls from\n", "placement selects no node for this name"},
        {BEGIN "tree t2 repeat=1025\n", "write `tree NAME repeat=BYTES`"},
        {BEGIN "tree t2 repeat=4294706176\n", "write `tree NAME repeat=BYTES`"},
        {BEGIN "tree t2 size=0\n", "write `tree NAME leaves=N` or `tree NAME size=BYTES`"},
        {BEGIN "tree t2 size=4194305\n", "write `tree NAME leaves=N` or"},
        {BEGIN "object film olga tls\n", "write `object NAME OWNER %object`"},
        {BEGIN "object film olga %tls 0\n", "write `object NAME OWNER %object`"},
        {BEGIN "chunk clip olga %tls\n",
         "write `object NAME OWNER %object` or `chunk NAME OWNER %object INDEX`"},
        {BEGIN "chunk clip olga %tls 0\n", "no such row exists at this point: \"clip\""},
        {BEGIN "batch\nbundle author=olga\nevent ReplicaAdded proves=tls {}\n", "an event takes vN"},
        {BEGIN "batch\nbundle author=olga\nevent ReplicaAdded proves=tree {}\n", "needs a chunk"},
        {BEGIN "batch\ndamage cut=1\nplan %tls first\n",
         "an earlier batch was unexpectedly refused: "},
        {BEGIN "batch\nbundle author=olga\n" SENDS("\"five\""),
         "\"five\": no such name, or invalid syntax"},
        {BEGIN "batch\nbundle author=olga\n" SENDS("\"1.123456789\""), "\"1.123456789\": no such name"},
        {BEGIN "batch\nbundle author=olga\n" SHOWS("served:olga:%tls:1"), "\"served:olga:%tls:1\": no such"},
        {BEGIN "batch\nbundle author=olga\n" SHOWS("served:tls:%tls:1:%tls"), "no such name"},
        {BEGIN "batch\nbundle author=olga\n" SHOWS("00 path:tree:5"), "\"path:tree:5\": no such name"},
        {BEGIN "batch\nbundle author=olga\n" SHOWS("u16:65536"), "\"u16:65536\": no such name"},
        {BEGIN "batch\nbundle author=olga\n" SHOWS("vote:olga:4294967296:0:%tls"), "no such name"},
        {BEGIN "batch\nbundle author=olga\n" SHOWS("twice:olga:0:0:%tls"), "no such name"},
        {BEGIN "batch\nbundle author=olga\n" SHOWS("abc"), "\"abc\": no such name"},
        {BEGIN "batch\nbundle author=olga\n" POSTS("audit:nobody"), "\"audit:nobody\": no such name"},
        {BEGIN "batch\nbundle author=olga\n" POSTS("audit:olga:0"), "\"audit:olga:0\": no such name"},
        {BEGIN "batch\nbundle author=olga\n" NAMES("olga nobody", ""), "\"nobody\": no such name"},
        {BEGIN "batch\nbundle author=olga\n" NAMES("olga", "nobody"), "\"nobody\": no such name"},
        {BEGIN "batch\nauthority\n" FORMS("olga/nobody"), "\"olga/nobody\": no such name"},
        {BEGIN "batch\nauthority\nevent ReplicaAssigned {\"chunk\": \"%tls\", \"node\": \"$node1\", "
               "\"zone\": \"zone:$node1\", \"deadline\": \"0\"}\n",
         "\"zone:$node1\": no such name"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_story s;
        struct dsdn_error error = DSDN_ERROR_INIT;
        int rc = compile(&s, cases[i].text, &error);
        dsdn_story_close(&s);
        if (rc != DSDN_E_MALFORMED || !strstr(error.message, cases[i].message))
            fail_msg("%s\ngave %d %s", cases[i].text, rc, error.message);
    }
}

/* ---- what is made ---- */

static void keys_and_hashes_come_from_their_names(void **state)
{
    struct dsdn_story s;
    struct dsdn_sign_key key;
    uint8_t seed[32], hash[32], found[32];
    (void)state;
    compile_good(&s, BEGIN "batch\n");
    dsdn_tagged("dsdn/fixture/1", "olga", 4, seed);
    dsdn_sign_key_from_seed(&key, seed);
    assert_true(dsdn_story_hash32(&s, (struct dsdn_word){"$olga", 5}, found));
    assert_memory_equal(found, key.public_key, 32);
    dsdn_tagged("dsdn/fixture/1", "%tls", 4, hash);
    assert_true(dsdn_story_hash32(&s, (struct dsdn_word){"%tls", 4}, found));
    assert_memory_equal(found, hash, 32);
    assert_false(dsdn_story_hash32(&s, (struct dsdn_word){"%olga", 5}, found));
    assert_false(dsdn_story_hash32(&s, (struct dsdn_word){"$tls", 4}, found));
    dsdn_story_close(&s);
}

static void reads_times(void **state)
{
    static const struct {
        const char *text;
        uint64_t ms; /* 0: none */
    } cases[] = {
        {"0", DSDN_STORY_BEGIN_MS},
        {"5", DSDN_STORY_BEGIN_MS + 5},
        {"2s", DSDN_STORY_BEGIN_MS + 2000},
        {"+7ms", 1007},
        {"+3m", 181000},
        {"+1h", 3601000},
        {"+1d", 86401000},
        {"-1s", 0},
        {"-999", 1},
        {"-2s", UINT64_MAX},
        {"", UINT64_MAX},
        {"+", UINT64_MAX},
        {"1w", UINT64_MAX},
        {"1 s", UINT64_MAX},
        {"99999999999999999999", UINT64_MAX},
        {"+18446744073709551615", UINT64_MAX},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint64_t ms = UINT64_MAX;
        struct dsdn_word w = {cases[i].text, strlen(cases[i].text)};
        bool good = dsdn_story_time(w, 1000, &ms);
        assert_int_equal(good, cases[i].ms != UINT64_MAX);
        if (good) assert_int_equal(ms, cases[i].ms);
    }
}

/* The paths that stories write are those that the reducer accepts, for every leaf of every small tree. */
static void paths_lead_to_the_root(void **state)
{
    (void)state;
    for (uint32_t leaves = 1; leaves <= 20; leaves++) {
        char text[256];
        struct dsdn_story s;
        snprintf(text, sizeof text, "title t\nwhy w\nkeys n\nhashes c\ntree tree leaves=%u\nbatch\n", leaves);
        compile_good(&s, text);
        uint8_t root[32];
        assert_true(dsdn_story_hash32(&s, (struct dsdn_word){"%tree.root", 10}, root));
        int event = dsdn_event_named(&dsdn_event_table, "ReplicaAdded");
        for (uint32_t leaf = 0; leaf < leaves; leaf++) {
            char json[256];
            static const uint8_t author[32];
            struct dsdn_buffer out = {0};
            struct dsdn_ev_replica_added e;
            struct dsdn_error error = DSDN_ERROR_INIT;
            struct dsdn_story_payload p = {
                &dsdn_event_table.events[event], 1, author, 0, 0, 1, DSDN_STORY_NONE};
            snprintf(json, sizeof json,
                     "{\"chunk\": \"%%c\", \"node\": \"$n\", \"leaf_root\": \"%%tree.root\", "
                     "\"proof_leaf\": %u, \"proof_path\": \"path:tree:%u\"}",
                     leaf, leaf);
            assert_int_equal(dsdn_story_encode(&s, &p, (struct dsdn_word){json, strlen(json)}, &out, &error),
                             0);
            assert_true(dsdn_decode_replica_added(out.bytes, out.bytes + out.len, 1, &e));
            assert_true(dsdn_leaf_path_valid(&e.proof_path, leaf, leaves, root));
            assert_false(leaves > 1 &&
                         dsdn_leaf_path_valid(&e.proof_path, (leaf + 1) % leaves, leaves, root));
            dsdn_buffer_free(&out);
        }
        dsdn_story_close(&s);
    }
}

/* A tree over bytes has the same root whether one or four blocks are a leaf, and its blocks are the bytes. */
static void trees_stand_on_bytes(void **state)
{
    struct dsdn_story s;
    struct dsdn_sha256 sum;
    uint8_t block[DSDN_BLOCK], hash[32], named[32], path[DSDN_STORY_PATH_MAX][32];
    uint32_t cnt;
    (void)state;
    compile_good(&s, BEGIN "tree photo size=20000\nbatch\n");
    const struct dsdn_story_name *tree =
        &s.names[dsdn_story_find(&s, (struct dsdn_word){"photo", 5}, DSDN_STORY_TREE)];
    assert_int_equal(tree->leaves, 20);
    dsdn_sha256_init(&sum);
    for (uint32_t i = 0; i < 20; i++) {
        uint32_t len = dsdn_story_tree_block(tree, i, block);
        assert_int_equal(len, i < 19 ? 1024 : 544);
        dsdn_sha256_update(&sum, block, len);
    }
    dsdn_sha256_final(&sum, hash);
    assert_true(dsdn_story_hash32(&s, (struct dsdn_word){"%photo", 6}, named));
    assert_memory_equal(named, hash, 32);
    for (uint32_t width = 1; width <= 32; width *= 2) {
        uint32_t leaves = (20 + width - 1) / width;
        for (uint32_t leaf = 0; leaf < leaves; leaf++) {
            assert_true(dsdn_story_tree_path(tree, leaf, width, path, &cnt));
            const struct dsdn_list list = {path[0], cnt, 32 * cnt};
            assert_true(dsdn_leaf_path_valid(&list, leaf, leaves, tree->hash));
        }
        assert_false(dsdn_story_tree_path(tree, leaves, width, path, &cnt));
    }
    dsdn_story_close(&s);
}

static void defaults_fill_what_is_not_said(void **state)
{
    struct dsdn_story s, t;
    (void)state;
    compile_good(&s, BEGIN NODE "batch\nbundle author=olga nonce=1\n" REGISTER("node1"));
    compile_good(&t,
                 BEGIN "batch\nbundle author=olga nonce=1\nevent NodeRegistered {\"node_id\": \"$node1\",\n"
                       " \"operator\": \"$olga\", \"role\": 1, \"node_class\": 0,\n"
                       "\"zone\": \"z\", \"address\": \"\", \"capacity_gb\": 1, \"tls_fingerprint\":"
                       "\"%tls\", \"tls_not_after\": \"@30d\", \"binding_expiry\": \"@60d\", \"label\": "
                       "\"x\", \"node_sig\": \"sign:node1\"}\n");
    assert_int_equal(s.batches[0].bytes.len, t.batches[0].bytes.len);
    assert_memory_equal(s.batches[0].bytes.bytes, t.batches[0].bytes.bytes, t.batches[0].bytes.len);
    dsdn_story_close(&s);
    dsdn_story_close(&t);
}

static void reads_amounts(void **state)
{
    static const struct {
        const char *text;
        uint64_t units;
        bool good;
    } cases[] = {
        {"0", 0, true},
        {"500", 50000000000, true},
        {"500t", 50000000000, true},
        {"0.5", 50000000, true},
        {"1.00000001t", 100000001, true},
        {"7u", 7, true},
        {"18446744073709551615u", UINT64_MAX, true},
        {"184467440737.09551615", UINT64_MAX, true},
        {"184467440737.09551616", 0, false},
        {"184467440738", 0, false},
        {"1.", 0, false},
        {".5", 0, false},
        {"1.000000001", 0, false},
        {"1.5u", 0, false},
        {"t", 0, false},
        {"", 0, false},
        {"-1", 0, false},
        {"5x", 0, false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint64_t units = 1;
        bool good = dsdn_story_amount((struct dsdn_word){cases[i].text, strlen(cases[i].text)}, &units);
        if (good != cases[i].good || (good && units != cases[i].units)) fail_msg("\"%s\"", cases[i].text);
    }
}

static void the_lines_of_the_network_make_its_genesis(void **state)
{
    struct dsdn_story s;
    char name[DSDN_OPERATOR_NAME];
    (void)state;
    compile_good(
        &s, BEGIN
        "keys zoe\nlevel 2\naccount olga 1.5 vest=1h,60,2m pool=3\naccount node1 7u\nvalidators node1 node2\n"
        "stake node2 9u\nquorum 80% olga zoe\nallow olga\nparameter gate_pilot 1\nparameter "
        "attest_every 5\ncommittee zoe of olga/node2 node1\nbatch\n");
    const struct dsdn_ev_genesis_declared *g = &s.genesis.event;
    assert_int_equal(g->feature_level, 2);
    assert_int_equal(g->quorum_threshold_pct, 80);
    assert_int_equal(g->quorum_members.count, 2);
    struct dsdn_rec_allocation a;
    const uint8_t *p =
        dsdn_get_allocation(g->allocations.items, g->allocations.items + g->allocations.len, &a);
    assert_memory_equal(a.account, s.names[1].hash, 32);
    assert_int_equal(a.amount.units, 150000000);
    assert_int_equal(a.vest_start, DSDN_STORY_BEGIN_MS + 3600000);
    assert_int_equal(a.vest_cliff_s, 60);
    assert_int_equal(a.vest_len_s, 120);
    assert_int_equal(a.pool, 3);
    dsdn_get_allocation(p, g->allocations.items + g->allocations.len, &a);
    assert_int_equal(a.amount.units, 7);
    assert_int_equal(a.vest_start + a.vest_cliff_s + a.vest_len_s + a.pool, 0);
    struct dsdn_rec_validator_entry v;
    p = dsdn_get_validator_entry(g->validators.items, g->validators.items + g->validators.len, &v);
    assert_int_equal(v.stake.units, 5000000000000);
    dsdn_get_validator_entry(p, g->validators.items + g->validators.len, &v);
    assert_int_equal(v.stake.units, 9);
    struct dsdn_rec_parameter r;
    p = g->params.items;
    const char *const order[] = {"attest_every", "gate_pilot", name};
    static const int64_t values[] = {5, 1, 1};
    dsdn_operator_parameter(s.names[1].hash, name);
    assert_int_equal(g->params.count, 3);
    for (int i = 0; i < 3; i++) {
        p = dsdn_get_parameter(p, g->params.items + g->params.len, &r);
        assert_int_equal(r.key.len, strlen(order[i]));
        assert_memory_equal(r.key.bytes, order[i], r.key.len);
        assert_int_equal(r.value, values[i]);
    }
    struct dsdn_rec_member m;
    assert_null(g->coordinator);
    assert_int_equal(g->committee.count, 2);
    assert_int_equal(g->committee_threshold, 2);
    p = dsdn_get_member(g->committee.items, g->committee.items + g->committee.len, &m);
    assert_memory_equal(m.validator_id, s.names[3].hash, 32);
    dsdn_get_member(p, g->committee.items + g->committee.len, &m);
    assert_memory_equal(m.coordinator_id, s.names[2].hash, 32);
    assert_memory_equal(m.validator_id, s.names[2].hash, 32); /* the first validator */
    assert_int_equal(m.share_index, 2);
    uint32_t zoe = dsdn_story_find(&s, (struct dsdn_word){"zoe", 3}, DSDN_STORY_KEY);
    assert_memory_equal(s.batches[0].header.publisher, s.names[zoe].hash, 32);
    dsdn_story_close(&s);
}

static void encode(const struct dsdn_story *s, const char *event, const char *json, struct dsdn_buffer *out)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_event_named(&dsdn_event_table, event)];
    struct dsdn_story_payload p = {desc, desc->version, s->names[1].hash, 5, 0, 1, DSDN_STORY_NONE};
    *out = (struct dsdn_buffer){0};
    if (dsdn_story_encode(s, &p, (struct dsdn_word){json, strlen(json)}, out, &error))
        fail_msg("%s", error.message);
}

static void lists_in_short_are_lists(void **state)
{
    static const struct {
        const char *event, *brief, *full;
    } cases[] = {
        /* the keys of olga, node2 and node1 ascend in this order: 0b.., 13.., bb.. */
        {"QuorumValidatorSetDeclared",
         "{\"set_id\": 1, \"members\": \"olga  node2 node1\", \"threshold_pct\": 67, \"approvals\": \"olga "
         "node1\"}",
         "{\"set_id\": 1, \"members\": [\"$olga\", \"$node2\", \"$node1\"], \"threshold_pct\": 67, "
         "\"approvals\": [{\"id\": \"$olga\", \"signature\": \"sign:olga\"}, {\"id\": \"$node1\", "
         "\"signature\": "
         "\"sign:node1\"}]}"},
        {"QuorumValidatorSetDeclared",
         "{\"set_id\": 1, \"members\": \"\", \"threshold_pct\": 67, \"approvals\": \"\"}",
         "{\"set_id\": 1, \"members\": [], \"threshold_pct\": 67, \"approvals\": []}"},
        {"AuthorityReplaced",
         "{\"publisher\": null, \"committee\": \"olga node1/node2\", \"threshold\": 2, \"group_public\": "
         "null}",
         "{\"publisher\": null, \"committee\": [{\"coordinator_id\": \"$olga\", \"validator_id\": \"$olga\", "
         "\"share_public\": \"$olga\", \"share_index\": 1}, {\"coordinator_id\": \"$node1\", "
         "\"validator_id\": "
         "\"$node2\", \"share_public\": \"$node1\", \"share_index\": 2}], \"threshold\": 2, "
         "\"group_public\": null}"},
        {"Transfer", "{\"to\": \"$node1\", \"amount\": \"2.5t\", \"memo_hash\": null, \"max_fee\": \"3u\"}",
         "{\"to\": \"$node1\", \"amount\": {\"asset\": 0, \"units\": \"250000000\"}, \"memo_hash\": null, "
         "\"max_fee\": "
         "{\"asset\": 0, \"units\": \"3\"}}"},
        {"SlashEvidenceSubmitted",
         "{\"target\": \"$node1\", \"kind\": 1, \"evidence\": \"u16:258  u32:1 u64:1 00fF %tls\"}",
         "{\"target\": \"$node1\", \"kind\": 1, \"evidence\": \"020101000000010000000000000000ff"
         "b9ec7777dc0188e005421fdda6b3ada7cd1bde20d732ec24d9aa8f09b080f531\"}"},
        {"SlashEvidenceSubmitted", "{\"target\": \"$node1\", \"kind\": 1, \"evidence\": \"\"}",
         "{\"target\": \"$node1\", \"kind\": 1, \"evidence\": \" \"}"},
    };
    struct dsdn_story s;
    (void)state;
    compile_good(&s, BEGIN "batch\n");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_buffer brief, full;
        encode(&s, cases[i].event, cases[i].brief, &brief);
        encode(&s, cases[i].event, cases[i].full, &full);
        if (brief.len != full.len || memcmp(brief.bytes, full.bytes, full.len) != 0)
            fail_msg("%s", cases[i].brief);
        dsdn_buffer_free(&brief);
        dsdn_buffer_free(&full);
    }
    dsdn_story_close(&s);
}

/* Evidence is what a verifier of docs/rules/storage.md takes. */
static void evidence_is_signed(void **state)
{
    struct dsdn_story s;
    struct dsdn_buffer out;
    struct dsdn_ev_slash_evidence_submitted e;
    uint8_t message[32], hash[2][32];
    (void)state;
    compile_good(&s, BEGIN "batch\n");
    dsdn_story_hash32(&s, (struct dsdn_word){"%tls", 4}, hash[0]);
    dsdn_story_hash32(&s, (struct dsdn_word){"%tree.root", 10}, hash[1]);
    const uint8_t *node = s.names[2].hash, *at;
    for (int wrong = 0; wrong < 2; wrong++) {
        encode(&s, "SlashEvidenceSubmitted",
               wrong ? "{\"target\": \"$node1\", \"kind\": 2, \"evidence\": "
                       "\"served:node1:%tls:3:%tree.root:wrong path:tree:3\"}"
                     : "{\"target\": \"$node1\", \"kind\": 2, \"evidence\": \"served:node1:%tls:3:%tree.root "
                       "path:tree:3\"}",
               &out);
        assert_true(dsdn_decode_slash_evidence_submitted(out.bytes, out.bytes + out.len, 1, &e));
        at = e.evidence.bytes;
        assert_int_equal(e.evidence.len, 32 + 4 + 32 + 64 + 4 * 32); /* leaf 3 of 5: three siblings */
        assert_memory_equal(at, hash[0], 32);
        assert_int_equal(dsdn_load32(at + 32), 3);
        assert_memory_equal(at + 36, hash[1], 32);
        struct dsdn_sha256 sum;
        dsdn_tag_init(&sum, "dsdn/served/1");
        dsdn_sha256_update(&sum, s.genesis.hash, 32);
        dsdn_sha256_update(&sum, at, 68);
        dsdn_sha256_final(&sum, message);
        assert_int_equal(dsdn_verify(NULL, node, message, at + 68), !wrong);
        struct dsdn_list path = {at + 132, 4, 128};
        assert_true(dsdn_leaf_path_valid(&path, 3, 5, hash[1]));
        dsdn_buffer_free(&out);

        encode(
            &s, "SlashEvidenceSubmitted",
            wrong
                ? "{\"target\": \"$node1\", \"kind\": 5, \"evidence\": "
                  "\"twice:node1:2:9:%tls:%tree.root:wrong\"}"
                : "{\"target\": \"$node1\", \"kind\": 5, \"evidence\": \"twice:node1:2:9:%tree.root:%tls\"}",
            &out);
        assert_true(dsdn_decode_slash_evidence_submitted(out.bytes, out.bytes + out.len, 1, &e));
        at = e.evidence.bytes;
        assert_int_equal(e.evidence.len, 4 + 8 + 2 * 96);
        assert_int_equal(dsdn_load32(at), 2);
        assert_int_equal(dsdn_load64(at + 4), 9);
        assert_true(memcmp(at + 12, at + 108, 32) < 0);
        for (int i = 0; i < 2; i++) {
            dsdn_certificate_message(s.genesis.hash, 2, 9, at + 12 + 96 * i, message);
            assert_int_equal(dsdn_verify(NULL, node, message, at + 44 + 96 * i), !(wrong && i));
        }
        dsdn_buffer_free(&out);
    }
    dsdn_story_close(&s);
}

static void audit_hashes_follow_the_records(void **state)
{
    struct dsdn_story s;
    uint8_t hash[32], expected[32], message[106] = {0};
    (void)state;
    compile_good(
        &s,
        BEGIN "batch\nbundle author=olga nonce=1\n" POSTS("audit:olga") "bundle author=node1 nonce=1\n" POSTS(
            "%tls") "bundle author=olga nonce=2 gives=CONFLICT\n" POSTS("%tree.root"));
    /* prev, seq 7, log_type 1, ref, body: an event that is refused is no record. */
    message[32] = 7;
    message[40] = 1;
    dsdn_story_hash32(&s, (struct dsdn_word){"%tls", 4}, message + 42);
    dsdn_story_hash32(&s, (struct dsdn_word){"%tree.root", 10}, message + 74);
    dsdn_tagged("dsdn/audit/1", message, sizeof message, expected);
    assert_true(dsdn_story_audit(&s, (struct dsdn_word){"olga", 4}, hash));
    assert_memory_equal(hash, expected, 32);
    assert_true(dsdn_story_audit(&s, (struct dsdn_word){"olga:7", 6}, hash));
    assert_memory_equal(hash, expected, 32);
    assert_true(dsdn_story_audit(&s, (struct dsdn_word){"node2", 5}, hash));
    assert_true(dsdn_zero32(hash));
    assert_false(dsdn_story_audit(&s, (struct dsdn_word){"olga:6", 6}, hash));
    dsdn_story_close(&s);
}

/* Batches go on with the key and the epoch of their parents, and certificates with the newest set. */
static void batches_follow_their_parents(void **state)
{
    struct dsdn_story s;
    (void)state;
    compile_good(&s, BEGIN
                 "quorum olga\nbatch publisher=node1 epoch=3\nbatch\nbatch publisher=nobody\nbatch name=b\n"
                 "batch certificate=olga\nbatch\nbundle author=olga nonce=1\n" NAMES(
                     "node1 node2", "") "batch certificate=node1\nbatch certificate=0:olga\n");
    assert_memory_equal(s.batches[1].header.publisher, s.names[2].hash, 32);
    assert_int_equal(s.batches[1].header.committee_epoch, 3);
    assert_memory_equal(s.batches[3].header.publisher, s.names[0].hash, 32);
    static const uint32_t certified[] = {4, 6, 7}, sets[] = {0, 1, 0}, members[] = {1, 2, 1};
    for (uint32_t i = 0; i < 3; i++) {
        struct dsdn_certificate c;
        struct dsdn_error error = DSDN_ERROR_INIT;
        const struct dsdn_buffer *bytes = &s.batches[certified[i]].certificate;
        assert_int_equal(dsdn_certificate_decode(bytes->bytes, bytes->len, &c, &error), 0);
        assert_int_equal(c.set_id, sets[i]);
        assert_int_equal(c.member_count, members[i]);
    }
    dsdn_story_close(&s);
}

static void the_state_names_nodes(void **state)
{
    static const char text[] = BEGIN NODE
        "defaults ObjectDeclared {\"object\": \"%tree.root\", \"owner\": \"$olga\", \"size\": "
        "\"5\", \"chunk_count\": 1, \"rf\": 2, \"visibility\": 0, \"enc\": 0, \"manifest\": null}\n"
        "batch\nbundle author=olga nonce=1\n" REGISTER(
            "node1") "authority\nevent NodeStatusSet {\"node_id\": "
                     "\"$node1\", \"status\": 1, \"reason\": 0, \"until\": \"0\"}\nbundle author=olga "
                     "nonce=2\n"
                     "event ObjectDeclared {}\nevent ChunkDeclared {\"chunk\": \"%tls\", \"object\": "
                     "\"%tree.root\", \"index\": 0, "
                     "\"size\": \"5\", \"leaf_size\": 1024, \"leaf_root\": \"%tree.root\"}\n"
                     "plan %tls first\nbatch\nauthority\nevent ReplicaAssigned {\"chunk\": \"%tls\", "
                     "\"node\": \"$first\", "
                     "\"zone\": \"zone:$first\", \"deadline\": \"@+1h\"}\n";
    struct dsdn_story s;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct path directory = scratch_make();
    (void)state;
    compile_good(&s, text);
    uint32_t first = dsdn_story_find(&s, (struct dsdn_word){"first", 5}, DSDN_STORY_KEY);
    assert_memory_equal(s.names[first].hash, s.names[2].hash, 32);
    assert_memory_equal(s.names[first].key.secret, s.names[2].key.secret, 64);
    dsdn_story_close(&s);
    if (record_and_check(&directory, text, &error)) fail_msg("%s", error.message);
    scratch_remove(&directory);
}

static void damage_changes_what_it_names(void **state)
{
    struct dsdn_story s, t;
    (void)state;
    compile_good(&s, BEGIN "batch\n");
    compile_good(&t, BEGIN
                 "batch refused=FORMAT\ndamage byte=signature+1 xor=80\ndamage append=aabb\ndamage cut=1\n");
    assert_int_equal(t.batches[0].bytes.len, s.batches[0].bytes.len + 1);
    assert_int_equal(t.batches[0].bytes.bytes[s.batches[0].bytes.len], 0xaa);
    t.batches[0].bytes.bytes[DSDN_HEADER_LEN + 1] ^= 0x80;
    assert_memory_equal(s.batches[0].bytes.bytes, t.batches[0].bytes.bytes, s.batches[0].bytes.len);
    dsdn_story_close(&s);
    dsdn_story_close(&t);
}

static void names_stand_for_hashes_in_the_text(void **state)
{
    struct dsdn_story s;
    struct dsdn_text in, out;
    (void)state;
    compile_good(&s, BEGIN "batch\n");
    dsdn_text_init(&in, 4096, 0);
    dsdn_text_init(&out, 4096, 0);
    dsdn_text_put(&in, "a ", 2);
    for (uint32_t i = 0; i < s.name_cnt; i++) {
        for (int k = 0; k < 32; k++) dsdn_text_format(&in, "%02x", s.names[i].hash[k]);
        dsdn_text_put(&in, " ", 1);
    }
    /* A digit more is another number. */
    for (int k = 0; k < 32; k++) dsdn_text_format(&in, "%02x", s.names[0].hash[k]);
    dsdn_text_put(&in, "0", 1);
    dsdn_story_named(&s, in.bytes, in.len, &out);
    const char *wanted = "a $coordinator $olga $node1 $node2 %tls %tree.root ";
    assert_memory_equal(out.bytes, wanted, strlen(wanted));
    assert_int_equal(out.len, strlen(wanted) + 65);
    dsdn_text_free(&in);
    dsdn_text_free(&out);
    dsdn_story_close(&s);
}

static void source_hands_out_the_chain(void **state)
{
    struct dsdn_story s;
    struct dsdn_source *source;
    struct dsdn_buffer buffer = {0};
    struct dsdn_record record;
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    compile_good(&s, BEGIN
                 "batch name=a\nbatch name=b\nrollback a\nbatch name=c time=+9s\nbatch name=d refused=CHAIN "
                 "sequence=9\nbatch name=e\n");
    assert_int_equal(dsdn_story_source(&s, &source, &error), 0);
    assert_int_equal(source->count, 3);
    static const uint32_t chain[] = {0, 2, 4};
    for (uint32_t i = 0; i < 3; i++) {
        assert_int_equal(dsdn_source_next(source, &buffer, &record, &error), 0);
        assert_int_equal(record.sequence, i);
        assert_int_equal(record.len, s.batches[chain[i]].bytes.len);
        assert_memory_equal(record.batch, s.batches[chain[i]].bytes.bytes, record.len);
    }
    assert_int_equal(dsdn_source_next(source, &buffer, &record, &error), DSDN_E_AGAIN);
    assert_int_equal(dsdn_source_seek(source, 1, &error), 0);
    assert_int_equal(dsdn_source_next(source, &buffer, &record, &error), 0);
    assert_int_equal(record.sequence, 1);
    assert_int_equal(dsdn_source_seek(source, 4, &error), DSDN_E_NOT_FOUND);
    dsdn_source_close(source);
    dsdn_buffer_free(&buffer);
    dsdn_story_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(refuses_what_is_no_story),
        cmocka_unit_test(keys_and_hashes_come_from_their_names),
        cmocka_unit_test(reads_times),
        cmocka_unit_test(paths_lead_to_the_root),
        cmocka_unit_test(trees_stand_on_bytes),
        cmocka_unit_test(defaults_fill_what_is_not_said),
        cmocka_unit_test(reads_amounts),
        cmocka_unit_test(the_lines_of_the_network_make_its_genesis),
        cmocka_unit_test(lists_in_short_are_lists),
        cmocka_unit_test(evidence_is_signed),
        cmocka_unit_test(audit_hashes_follow_the_records),
        cmocka_unit_test(batches_follow_their_parents),
        cmocka_unit_test(the_state_names_nodes),
        cmocka_unit_test(damage_changes_what_it_names),
        cmocka_unit_test(names_stand_for_hashes_in_the_text),
        cmocka_unit_test(source_hands_out_the_chain),
    };
    struct dsdn_error error = DSDN_ERROR_INIT;
    return dsdn_sign_self_test(&error) || cmocka_run_group_tests(tests, NULL, NULL);
}
