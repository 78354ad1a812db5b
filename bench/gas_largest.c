/* gas_largest.c: the inputs of bench-gas that are built to be dear.  Each is a story, followed by events that
 * a story cannot express. */
#include "bench/gas.h"

#include "log/random_event.h"
#include "roles/attestation/bench.h"
#include "roles/attestation/queries.h"
#include "roles/disputes/queries.h"
#include "roles/events.h"
#include "tests/support/member_words.h"

#include <stdlib.h>

enum { FOUNDERS = 64, QUORUM = 255, SEATS = 21, PAYLOAD_MAX = 60000, RANDOM_EVENTS = 12, APPROVAL_LEN = 96 };

/* ---- a log in the making ---- */

static struct {
    struct dsdn_text text;
    struct dsdn_story story;
    struct gas_log log;
    struct dsdn_engine *engine;
    struct dsdn_batch_builder *builder;
    struct dsdn_prepared prepared;
    uint64_t nonce;
} made;

#define TELL(...) dsdn_text_format(&made.text, __VA_ARGS__)

static void tell_names(const char *statement, char letter, unsigned cnt)
{
    TELL("%s", statement);
    for (unsigned i = 0; i < cnt; i++) TELL(" %c%u", letter, i);
    TELL("\n");
}

static void tell_network(void)
{
    made.text.max = DSDN_FIXTURE_MAX;
    TELL("title t\nwhy w\nlevel 2\nprotocol %u.0.0\n", (unsigned)(dsdn_catalogue.version >> 32));
    TELL(
        "defaults NodeRegistered {\"zone\": \"z\", \"tls_fingerprint\": \"%%genesis\", \"tls_not_after\": \"@30d\", \"binding_expiry\": \"@60d\"}\n");
}

static void expect(bool holds, const char *what)
{
    if (!holds)
        gas_require(dsdn_fail(&gas_error, DSDN_E_USAGE, "the input \"%s\" lacks %s", made.log.name, what));
}

/* Compiles the story that was told, which must go as it says. */
static void begin(const char *name)
{
    struct dsdn_text played = {.max = DSDN_FIXTURE_MAX};
    struct dsdn_roots roots;
    struct dsdn_fixture_result result;
    gas_require(dsdn_story_compile(&made.story, &dsdn_catalogue, made.text.bytes, made.text.len, &gas_error));
    gas_require(
        dsdn_story_play(&made.story, &(struct dsdn_play_options){0}, &played, &roots, &result, &gas_error));
    gas_require(dsdn_story_engine(&made.story, made.story.tip, 0, &made.engine, &gas_error));
    dsdn_text_free(&played);
    made.log = gas_log_of(name, &made.story);
    made.builder = dsdn_batch_builder_new();
    made.nonce = 1;
    expect(made.builder, "memory");
}

static void end(void)
{
    gas_measure(&made.log);
    dsdn_prepared_free(&made.prepared);
    dsdn_batch_builder_free(made.builder);
    dsdn_engine_free(made.engine);
    dsdn_story_close(&made.story);
    dsdn_text_free(&made.text);
    memset(&made, 0, sizeof made);
}

static const struct dsdn_sign_key *key_named(const char *name)
{
    return &made.story
                .names[dsdn_story_find(&made.story, (struct dsdn_word){name, strlen(name)}, DSDN_STORY_KEY)]
                .key;
}

/* Adds a transaction to the open batch.  The event ends in `cnt` approvals, which `signers` sign here. author
 * NULL: the sequencer. */
static void add(const struct dsdn_sign_key *author, uint32_t event, const void *fields,
                const struct dsdn_sign_key *signers, size_t cnt)
{
    static uint8_t payload[2 * PAYLOAD_MAX];
    const struct dsdn_event_desc *desc = &dsdn_catalogue.events->events[event];
    const uint8_t *genesis = made.story.genesis.hash, *key = author ? author->public_key : NULL;
    uint64_t nonce = author ? ++made.nonce : 0;
    uint8_t digest[32];
    uint32_t len;
    gas_require(dsdn_event_encode(desc, desc->version, fields, payload, sizeof payload, &len, &gas_error));
    if (cnt)
        gas_require(dsdn_embedded_message(desc, desc->version, "approvals", genesis, key, nonce, payload, len,
                                          digest, &gas_error));
    for (size_t i = 0; i < cnt; i++)
        dsdn_sign(&signers[i], digest, payload + len - (cnt - i) * APPROVAL_LEN + 32);
    gas_require(dsdn_batch_builder_begin(made.builder, author ? DSDN_BUNDLE_POOL : DSDN_BUNDLE_AUTHORITY, key,
                                         nonce, 0, &gas_error));
    gas_require(dsdn_batch_builder_event(made.builder, desc->type, desc->version, payload, len, &gas_error));
    gas_require(dsdn_batch_builder_end(made.builder, genesis, author, &gas_error));
}

/* Applies the open batch, `ms` after the one before, and returns the outcome of its last event.  The batch is
 * not signed. */
static dsdn_outcome publish(uint64_t ms)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(made.engine));
    struct dsdn_header h = made.story.batches[made.story.tip].header;
    struct dsdn_view batch;
    h.sequence = head->sequence;
    h.time_ms = head->time_ms + ms;
    h.committee_epoch = head->authority_epoch;
    memcpy(h.publisher, head->authority, 32);
    memcpy(h.prev, head->batch_hash, 32);
    gas_require(dsdn_batch_builder_finish(made.builder, &h, NULL, &batch, &gas_error));
    gas_require(dsdn_prepare(&made.prepared, &dsdn_catalogue, dsdn_engine_seed(made.engine), batch.bytes,
                             batch.len, &gas_error));
    gas_require(dsdn_engine_apply(made.engine, &made.prepared, &gas_error));
    gas_log_add(&made.log, batch.bytes, batch.len);
    dsdn_batch_builder_reset(made.builder);
    return made.prepared.op_cnt ? made.prepared.outcomes[made.prepared.op_cnt - 1] : DSDN_OUTCOME_OK;
}

/* ---- approvals and random events ---- */

/* Both are sorted, and leave out k0, which is a founder, a member and the author. */
static struct dsdn_sign_key founders[FOUNDERS - 1], members[QUORUM - 1];

static int by_key(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

static void sort_keys(struct dsdn_sign_key *keys, size_t cnt)
{
    for (size_t i = 0; i < cnt; i++) keys[i] = made.story.names[2 + i].key; /* after the coordinator and k0 */
    qsort(keys, cnt, sizeof *keys, by_key);
}

static struct dsdn_list approvals_by(const struct dsdn_sign_key *keys, uint32_t cnt)
{
    static uint8_t items[QUORUM][APPROVAL_LEN];
    for (uint32_t i = 0; i < cnt; i++) memcpy(items[i], keys[i].public_key, 32);
    return (struct dsdn_list){items[0], cnt, cnt * APPROVAL_LEN};
}

static void add_quorum(uint32_t set, const struct dsdn_sign_key *signers, uint32_t cnt)
{
    uint8_t keys[QUORUM][32];
    for (size_t i = 0; i < QUORUM; i++) memcpy(keys[i], made.story.names[1 + i].hash, 32);
    qsort(keys, QUORUM, 32, by_key);
    const struct dsdn_ev_quorum_validator_set_declared e = {
        set, {keys[0], QUORUM, sizeof keys}, 67, approvals_by(signers, cnt)};
    add(key_named("k0"), dsdn_EVENT_quorum_validator_set_declared, &e, signers, cnt);
}

/* The founders' declaration of the largest quorum is left in the open batch. */
static void begin_governed(const char *name)
{
    tell_network();
    tell_names("keys", 'k', QUORUM);
    tell_names("founders 1 of", 'k', FOUNDERS);
    TELL("account k0 1000000\nprimary mock-1 start=100\nbatch\n");
    begin(name);
    sort_keys(founders, FOUNDERS - 1);
    sort_keys(members, QUORUM - 1);
    add_quorum(1, founders, FOUNDERS - 1);
}

/* Workers do not know these members yet. */
static void measure_new_quorum(void)
{
    begin_governed("new quorum");
    add_quorum(2, members, QUORUM - 1);
    expect(!publish(1), "its second quorum");
    end();
}

/* In turns, an event with approvals has none, those of all founders, and those of all members. */
static void add_random(struct dsdn_random *random, uint32_t event, unsigned turn)
{
    static uint8_t payload[PAYLOAD_MAX];
    const struct dsdn_event_desc *desc = &dsdn_catalogue.events->events[event];
    const struct dsdn_sign_key *signers = founders;
    _Alignas(16) uint8_t fields[DSDN_EVENT_STRUCT_MAX];
    uint32_t len, cnt = 0;
    gas_require(dsdn_random_payload(random, desc, desc->version, payload, sizeof payload, &len, &gas_error));
    gas_require(dsdn_event_decode(desc, desc->version, payload, len, fields, &gas_error));
    for (const struct dsdn_field *f = desc->fields(); f->name; f++) {
        if (strcmp(f->name, "approvals") != 0) continue;
        if (turn % 3 == 2 && f->max >= QUORUM) signers = members;
        if (turn % 3) cnt = signers == members ? QUORUM - 1 : FOUNDERS - 1;
        const struct dsdn_list approvals = approvals_by(signers, cnt);
        memcpy(fields + f->offset, &approvals, sizeof approvals);
    }
    add(desc->author == DSDN_AUTHOR_AUTHORITY ? NULL : key_named("k0"), event, fields, signers, cnt);
}

static void measure_random(void)
{
    struct dsdn_random random;
    dsdn_random_seed(&random, 1);
    begin_governed("random");
    expect(!publish(1), "its quorum");
    for (uint32_t event = 0; event < dsdn_catalogue.events->event_cnt; event++) {
        if (event == dsdn_EVENT_authority_replaced) continue; /* valid only in a failover */
        for (unsigned turn = 0; turn < RANDOM_EVENTS; turn++) {
            add_random(&random, event, turn);
            publish(1);
        }
    }
    end();
}

/* ---- committees ---- */

static void measure_ceremony(bool cheated)
{
    tell_network();
    tell_names("keys", 'c', SEATS);
    tell_names("keys", 'v', SEATS);
    tell_names("validators", 'v', SEATS);
    for (unsigned i = 0; i < SEATS; i++) TELL("account v%u 100000\n", i);
    TELL("parameter rotation 1\nparameter committee_seats %d\nparameter complaint_ms 10000\nbatch\n", SEATS);
    for (unsigned i = 0; i < SEATS; i++)
        TELL(
            "bundle author=v%u nonce=1\nevent NodeRegistered {\"role\": 3, \"node_id\": \"$c%u\", \"operator\": \"$v%u\", \"node_sig\": \"sign:c%u\"}\n",
            i, i, i, i);
    TELL("batch\nauthority\nevent DkgStarted due {}\nbatch\n");
    for (unsigned i = 0; i < SEATS; i++)
        TELL("bundle author=c%u nonce=1\nevent DkgRound1Published due {}\n", i);
    TELL("batch\n");
    if (cheated) {
        TELL("bundle author=c0 nonce=2\nevent DkgRound2Published due {\"shares\": [\"$c0\"");
        for (unsigned i = 2; i < SEATS; i++) TELL(", \"$c0\"");
        TELL("]}\n");
    }
    for (unsigned i = cheated; i < SEATS; i++)
        TELL("bundle author=c%u nonce=2\nevent DkgRound2Published due {}\n", i);
    TELL("%s due {}\n", cheated ? "batch\nbundle author=c1 nonce=3\nevent DkgComplaint"
                                : "batch time=+10s\nbatch\nauthority\nevent CommitteeFormed");
    begin("21 seats");
    end();
}

/* A member's partial signature for the longest list of signers (docs/formats/committee.md). */
static void measure_dispute(void)
{
    enum {
        LIST_LEN = DSDN_FROST_MEMBERS_MAX * WORD_SIGNER,
        AT_BODY_HASH = 100,
        AT_SIGNATURE = 132,
        AT_BODY = 196
    };
    static uint8_t evidence[WORD_MOST + LIST_LEN];
    static const struct word_share share = {.partial = {1}};
    uint8_t digest[32];
    tell_network();
    TELL("keys olga a b c v group\naccount olga 1000\nvalidators v\ncommittee group of a b c\nbatch\n");
    begin("255 signers");
    const struct dsdn_sign_key *member = key_named("a");
    const struct dsdn_view header = {made.story.batches[0].bytes.bytes, DSDN_HEADER_LEN};
    dsdn_batch_message(header.bytes, digest);
    size_t len = word_put(
        &(struct word_said){made.story.genesis.hash, member, 1, 1, 0, 0, digest, header, &share}, evidence);
    for (size_t i = 0; i < DSDN_FROST_MEMBERS_MAX; i++) {
        uint8_t *signer = evidence + len + i * WORD_SIGNER;
        dsdn_store16(signer, (uint16_t)(i + 1));
        memcpy(signer + 2, key_named("b")->public_key, 32);
        memcpy(signer + 34, key_named("c")->public_key, 32);
    }
    dsdn_sha256(evidence + len, LIST_LEN, evidence + AT_BODY + 32);
    dsdn_sha256(evidence + AT_BODY, 64, evidence + AT_BODY_HASH);
    dsdn_tagged("dsdn/member/1", evidence, AT_SIGNATURE, digest);
    dsdn_sign(member, digest, evidence + AT_SIGNATURE);
    const struct dsdn_ev_dispute_opened e = {DSDN_DISPUTE_PARTIAL, {evidence, len + LIST_LEN}};
    add(key_named("olga"), dsdn_EVENT_dispute_opened, &e, NULL, 0);
    expect(!publish(1), "its dispute");
    end();
}

/* ---- a GPU benchmark with the default parameters ---- */

/* The product is all zeros.  Finding it wrong takes as long as finding it right. */
static void measure_gpu(void)
{
    static uint8_t proof[DSDN_BENCH_OPENING_MAX];
    uint8_t seed[32], root[32];
    tell_network();
    TELL(
        "keys olga node\nparameter ring_wait_ms 0\naccount olga 1000\nbatch\nbundle author=olga nonce=1\n"
        "event StakeDeposited {\"staker\": \"$olga\", \"beneficiary\": \"$node\", \"role\": 1, \"amount\": \"500t\"}\n"
        "event NodeRegistered {\"operator\": \"$olga\", \"node_id\": \"$node\", \"node_sig\": \"sign:node\",\n"
        "  \"role\": 1, \"node_class\": 0, \"capacity_gb\": 100}\n"
        "bundle author=node nonce=1\n"
        "event WorkerDeclared {\"node_id\": \"$node\", \"slots\": 1, \"cpu\": 4, \"memory_mb\": 512}\n"
        "event AttestationSubmitted {\"device\": \"GPU\", \"vram_mb\": 24564, \"pci_device\": 1, \"pci_bus\": 1}\n"
        "batch time=10s\nauthority\nevent BenchChallengeIssued {\"node\": \"$node\"}\n");
    begin("GPU benchmark");
    const struct dsdn_state *s = dsdn_engine_state(made.engine);
    const struct dsdn_sign_key *node = key_named("node");
    const struct dsdn_row_device offered = *dsdn_attestation_of(s, node->public_key);
    const size_t len = (size_t)4 * DSDN_MATRIX_SIDE_MAX * DSDN_MATRIX_SIDE_MAX;
    uint8_t *product = calloc(1, len);
    expect(product && offered.gpu_side == DSDN_MATRIX_SIDE_MAX, "the largest product");
    dsdn_bench_gpu_seed(offered.seed, seed);
    dsdn_matrix_root(product, len, root);
    add(node, dsdn_EVENT_bench_result_submitted, &(struct dsdn_ev_bench_result_submitted){seed, root}, NULL,
        0);
    expect(!publish(1), "its result");
    publish((uint64_t)DSDN_SETTING(s, draw_wait_ms));
    const uint8_t *draw = dsdn_attestation_of(s, node->public_key)->draw;
    const struct dsdn_ev_bench_opened e = {
        seed, {proof, dsdn_bench_opening_build(draw, offered.gpu_side, product, proof)}};
    add(node, dsdn_EVENT_bench_opened, &e, NULL, 0);
    expect(!publish(1), "its opening");
    free(product);
    end();
}

void gas_measure_largest(void)
{
    measure_gpu();
    measure_dispute();
    measure_ceremony(false);
    measure_ceremony(true);
    measure_new_quorum();
    measure_random();
}
