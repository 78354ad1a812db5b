/* `dsdn-replay outage`: when a file proves that the primary has all that was certified, and when it does not.
 * Archive, batches and certificates are real; the heights are taken for proven (test_celestia_audit). */
#include "tests/support/follow_util.h"
#include "tests/support/sign_randomly.h"

#include "sinks/audit/quorum_set.h"
#include "products/audit/derive/celestia.h"
#include "products/audit/audit.h"
#include "products/audit/heights/proof_source.h"
#include "log/archive.h"

enum { STORY_MAX = 9, INCOMPLETE = DSDN_E_INCOMPLETE };

static struct net net;
static struct path dir;
static int nodes[STORY_MAX], node_cnt;
static uint64_t untrusted, unproven; /* so many of the newest heights; one that cannot be had */
static struct audit_options options = {.json = true};
static char said[8192];

/* ---- what the command asks ---- */

int input_open_unpinned(struct input *in, const char *argument, const struct audit_options *o, struct dsdn_error *why)
{
    (void)o;
    in->kind = INPUT_ARCHIVE;
    in->genesis = net.genesis;
    in->catalogue = &dsdn_catalogue;
    return dsdn_archive_open(&dsdn_io_system, argument, 0, &in->source, why);
}

int input_check(struct input *in, struct dsdn_error *why)
{
    return dsdn_archive_check(in->source, why);
}

void input_close(struct input *in)
{
    dsdn_source_close(in->source);
}

int celestia_pin(const struct audit_options *o, const struct dsdn_genesis *genesis, uint64_t *height,
                 uint8_t hash[32], struct dsdn_error *why)
{
    *height = o->trusted_header ? 0 : net.now; /* only "node" is ever given */
    memcpy(hash, header_at(net.now).hash, 32);
    return (void)genesis, (void)why, DSDN_OK;
}

static int get_height(struct height_source *source, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *why)
{
    static struct dsdn_da_blob blobs[64];
    (void)source;
    assert_in_range(height, START + 1, net.now + 1);
    if (height > net.now) return DSDN_E_NOT_FOUND;
    net_height(&net, height, out, blobs);
    return height == unproven ? dsdn_fail(why, DSDN_E_PROOF, "no proof") : DSDN_OK;
}

static int conclude(struct height_source *source, int rc, struct da_facts *facts, uint64_t *trusted_end, struct dsdn_error *why)
{
    *trusted_end = net.now + 1 - untrusted;
    return (void)source, (void)facts, (void)why, rc;
}

static void close_source(struct height_source *source)
{
    (void)source;
}

int archive_stream_open(struct dsdn_source *archive, struct proof_stream **out, struct dsdn_error *why)
{
    return (void)archive, (void)out, (void)why, DSDN_OK;
}

int proof_source_open(const struct proof_source_options *o, struct proof_stream *stream, struct height_source **out, struct dsdn_error *why)
{
    static const struct height_source_ops ops = {.get = get_height, .conclude = conclude, .close = close_source};
    static struct height_source source = {.ops = &ops};
    assert_true(o->pin.header.height == net.now && dsdn_equal32(o->pin.header.hash, header_at(net.now).hash));
    *out = &source;
    return (void)stream, (void)why, DSDN_OK;
}

void proof_source_result(const struct height_source *source, struct proofs_read *out)
{
    (void)source;
    *out = (struct proofs_read){.first = START + 1, .end = net.now + 1, .trusted_end = net.now + 1 - untrusted};
}

/* ---- stories ---- */

enum { BARE = -1, STORE = -2 };

/* spoil: a byte of the blob that is changed, counted from its end; 0: none. */
static void post(int node, int set, unsigned who, size_t spoil)
{
    uint8_t blob[4096] = "DSDC";
    size_t at = 0, len = net.nodes[node].len;
    if (set != BARE)
        at =
            4 + net_certificate(&net, node, set == STORE ? DSDN_EMERGENCY_SET : (uint32_t)set, who, blob + 4);
    memcpy(blob + at, net.nodes[node].bytes, len);
    if (spoil) blob[at + len - spoil] ^= 1;
    net_blob(&net, blob, at + len);
}

/* One batch and one height for each letter, which says what the primary has of it:
 *
 *     b  bare          q  with a certificate of the quorum     e  of the emergency store    1  of quorum set
 * 1
 *     -  nothing       w  with one that too few signed         f  with a false one of the store
 *     x  bare, with another body                               s  bare, with a false signature
 *     a  q, with another valid signature
 *     B  b, then q     Q  q, then e                            E  e, then q     P  q, then b
 *     r  b and a rival of the same key    R  b and a certified rival    o  b, and rivals that nobody vouches
 * for t  a takeover    n  bare, of another key                 d  bare; it declares set 1 */
static void tell(const char *story)
{
    net_open(&net, true, NULL);
    for (node_cnt = 0; story[node_cnt]; node_cnt++) {
        char c = story[node_cnt];
        struct net_batch how = {
            .parent = node_cnt ? nodes[node_cnt - 1] : GENESIS, .origin = net.now, .pool = 1};
        if (c == 't') how.takeover = net.next.public_key;
        if (c == 'n') how.by = &net.next, how.epoch = 1;
        if (c == 'd') how.fill = net_declare_set;
        int node = nodes[node_cnt] = net_make(&net, &how);
        size_t len = net.nodes[node].len;
        net_block(&net, net.now + 1);
        if (strchr("bBrRond", c)) post(node, BARE, 0, 0);
        if (strchr("eE", c)) post(node, STORE, 1, 0);
        if (strchr("qaBQEPt", c)) post(node, 0, 5, 0);
        if (c == 'a') sign_batch_again(&net.authority, net.nodes[node].bytes);
        if (c == 'P') post(node, BARE, 0, 0);
        if (c == 'Q' || c == 'f') post(node, STORE, 1, c == 'f' ? len + 1 : 0);
        if (c == '1' || c == 'w') post(node, c == '1', 1, 0);
        if (c == 'x' || c == 's') post(node, BARE, 0, c == 'x' ? 1 : len - DSDN_HEADER_LEN);
        if (c == 'r' || c == 'R') post(net_make(&net, &how), c == 'r' ? BARE : 0, 5, 0);
        if (c == 'o') {
            int rival = net_make(&net, &how);
            post(rival, BARE, 0, len - DSDN_HEADER_LEN);
            post(rival, 0, 1, 0);
            how.by = &net.next;
            post(net_make(&net, &how), BARE, 0, 0);
        }
        net_blob(&net, "DSDC and nothing more", 21);
        net_blob(&net, NULL, 100);
    }
}

static struct dsdn_view declaration(int node)
{
    const uint8_t *body = net.nodes[node].bytes + DSDN_BATCH_FIXED_LEN, *p = body;
    struct dsdn_bundle bundle;
    need(dsdn_bundle_next(body, &p, net.nodes[node].bytes + net.nodes[node].len, &bundle, &error));
    return (struct dsdn_view){body, (size_t)(p - body)};
}

/* The verdict on an archive of the batches [first, end), with the declaration that batch 0 makes if
 * `declares`. */
static int check(int first, int end, bool declares)
{
    struct path file = sub(&dir, "proof.dsdn");
    struct audit_list arguments = {.items = {file.text}, .cnt = 1};
    struct dsdn_archive_writer *w;
    struct dsdn_archive_options archive = {
        .genesis = {net.genesis.bytes, net.genesis.len}, .first = (uint64_t)first, .unchecked = true};
    if (first) memcpy(archive.prev, net.nodes[nodes[first - 1]].hash, 32);
    unlink(file.text);
    need(dsdn_archive_create(&dsdn_io_system, file.text, &archive, &w, &error));
    if (declares) {
        struct dsdn_view bundle = declaration(nodes[0]);
        need(dsdn_archive_append_blob(w, DSDN_ARCHIVE_DECLARATION, 1, bundle.bytes, 10, &error));
        need(dsdn_archive_append_blob(w, DSDN_ARCHIVE_DECLARATION, 1, bundle.bytes, bundle.len, &error));
    }
    for (int i = first; i < end; i++)
        need(dsdn_archive_append(w, net.nodes[nodes[i]].bytes, net.nodes[nodes[i]].len, &error));
    need(dsdn_archive_finish(w, NULL, &error));
    dsdn_archive_writer_close(w);
    options.arguments = arguments;
    options.genesis = "genesis.json";
    memset(said, 0, sizeof said);
    options.out = fmemopen(said, sizeof said - 1, "w");
    int rc = audit_outage(&options, &error);
    fclose(options.out);
    return rc;
}

static void says(const char *text)
{
    if (!strstr(said, text)) fail_msg("not %s in %s", text, said);
}

static void verdicts(void **state)
{
    static const struct {
        const char *story;
        int first, end; /* end 0: all */
        int rc;
        unsigned first_seq, last_seq, quorum, emergency, pending;
    } rows[] = {
        {"bqb", 0, 0, 0, 1, 1, 1, 0, 0},
        {"bab", 0, 0, 0, 1, 1, 1, 0, 0},
        {"qb", 0, 0, 0, 0, 0, 1, 0, 0}, /* nothing stands before batch 0 */
        {"bbqeqbq", 1, 6, 0, 2, 4, 2, 1, 0},
        {"bBQEo", 0, 0, 0, 1, 3, 2, 1, 0},
        {"bPb", 0, 0, 0, 1, 1, 1, 0, 0},
        {"bqb", 1, 0, INCOMPLETE, 1, 1, 1, 0, 0},
        {"bqb", 0, 2, INCOMPLETE, 1, 1, 1, 0, 0},
        {"bqn", 0, 0, INCOMPLETE, 1, 1, 1, 0, 0},
        {"bbb", 0, 0, INCOMPLETE, 0, 0, 0, 0, 0},
        {"bt", 0, 0, INCOMPLETE, 0, 0, 0, 0, 0},
        {"-qb", 0, 0, INCOMPLETE, 1, 1, 1, 0, 1},
        {"bq-", 0, 0, INCOMPLETE, 1, 1, 1, 0, 1},
        {"bqwfb", 0, 0, INCOMPLETE, 1, 1, 1, 0, 2},
        {"bqxsb", 0, 0, INCOMPLETE, 1, 1, 1, 0, 2},
        {"rbqbr", 1, 4, 0, 2, 2, 1, 0, 0}, /* what lies outside says nothing */
        {"rqb", 0, 0, DSDN_E_EQUIVOCATION, 0, 0, 0, 0, 0},
        {"bqR", 0, 0, DSDN_E_EQUIVOCATION, 0, 0, 0, 0, 0},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        char text[300];
        tell(rows[i].story);
        int rc = check(rows[i].first, rows[i].end ? rows[i].end : node_cnt, false);
        if (rc != rows[i].rc) fail_msg("%s: %d, %s", rows[i].story, rc, error.message);
        snprintf(
            text, sizeof text,
            "\"first_seq\":%u,\"last_seq\":%u,\"batches\":%u,\"quorum\":%u,\"emergency\":%u,\"pending\":%u,"
            "\"from_height\":101,\"to_height\":%d,",
            rows[i].first_seq, rows[i].last_seq, rows[i].quorum + rows[i].emergency, rows[i].quorum,
            rows[i].emergency, rows[i].pending, START + node_cnt);
        if (rows[i].pending) assert_non_null(strstr(error.message, "Celestia lacks"));
        if (rc == INCOMPLETE && !rows[i].quorum)
            assert_non_null(strstr(error.message, "there was no outage"));
        if (rc != DSDN_E_EQUIVOCATION) says(text), says(rc ? "\"ok\":false" : "\"ok\":true");
        net_close(&net);
    }
}

/* The lowest place counts; heights that are not trusted, or not proven, do not. */
static void heights(void **state)
{
    char header[2 * 32 + 1];
    (void)state;
    tell("bq-b");
    for (int again = 0; again < 2; again++) {
        net_block(&net, net.now + 1);
        net_blob(&net, "DS", 2);
        post(nodes[2], STORE, 1, 0);
    }
    need(check(0, 4, false));
    static const char *const places[] = {
        "primary\",\"height\":101,\"index\":0", "quorum\",\"height\":102,\"index\":0",
        "emergency\",\"height\":105,\"index\":1", "primary\",\"height\":104,\"index\":0"};
    for (int i = 0; i < 4; i++) {
        char place[200];
        dsdn_hex_encode(net.nodes[nodes[i]].hash, 32, header);
        snprintf(place, sizeof place, "{\"seq\":%d,\"hash\":\"%s\",\"layer\":\"%s}", i, header, places[i]);
        says(place);
    }
    dsdn_hex_encode(header_at(net.now).hash, 32, header);
    says(header);
    untrusted = 1;
    assert_int_equal(check(0, 4, false), DSDN_E_UNVERIFIED);
    untrusted = 0;
    unproven = net.now;
    assert_int_equal(check(0, 4, false), DSDN_E_PROOF);
    unproven = 0;
    options.trusted_header = "node";
    assert_int_equal(check(0, 4, false), DSDN_E_UNVERIFIED);
    options.trusted_header = NULL;
    net_close(&net);
}

static void reports_name_the_batches(void **state)
{
    static const volatile sig_atomic_t stop = 1;
    (void)state;
    tell("bbqeq--bR");
    assert_int_equal(check(1, 8, false), INCOMPLETE);
    says("{\"seq\":7,");
    says("\"height\":null");
    options.json = false;
    assert_int_equal(check(1, 8, false), INCOMPLETE);
    says("outage:       batches 2 to 4; 2 certified by the quorum, 1 by the emergency store\n"
         "primary:      heights 101 to 109, header ");
    says("pending:      2\n");
    says("lacks 2 batches in these heights, starting with batch 5");
    assert_int_equal(check(0, 2, false), INCOMPLETE);
    assert_null(strstr(said, "outage:"));
    options.json = true;
    assert_int_equal(check(1, 9, false), DSDN_E_EQUIVOCATION);
    assert_int_equal(error.sequence, 8);
    assert_string_equal(error.message,
                        "Celestia has a competing batch with this sequence number at height 109, certified");
    assert_int_equal(check(0, 0, false), INCOMPLETE);
    assert_non_null(strstr(error.message, "no batches"));
    options.stop = &stop;
    assert_int_equal(check(1, 8, false), DSDN_E_INTERRUPTED);
    options.stop = NULL;
    net_close(&net);
}

/* Anybody can post a certificate of a set that does not exist. */
static void an_unknown_set_matters_only_for_a_pending_batch(void **state)
{
    (void)state;
    tell("bqb");
    post(nodes[1], 7, 5, 0);
    need(check(0, 3, false));
    net_close(&net);
}

/* Posts a batch with a certificate of set 7 from the first `cnt` of the three members. */
static void post_for_named_set(int node, int cnt)
{
    const struct net_node *n = &net.nodes[node];
    uint8_t blob[4096] = "DSDC", digest[32], signatures[3][64];
    const uint8_t *given[3] = {NULL};
    dsdn_certificate_message(net.genesis.hash, 7, n->header.sequence, n->hash, digest);
    for (int i = 0; i < cnt; i++) {
        dsdn_sign(&net.member[i], digest, signatures[i]);
        given[i] = signatures[i];
    }
    size_t at = 4 + dsdn_certificate_encode(7, given, 3, blob + 4, 1024);
    memcpy(blob + at, n->bytes, n->len);
    net_blob(&net, blob, at + n->len);
}

static void named_validators_may_come_in_any_order(void **state)
{
    char keys[3][65], list[3 * 65];
    (void)state;
    tell("b-b");
    for (int i = 0; i < 3; i++) dsdn_hex_encode(net.member[i].public_key, 32, keys[i]);
    (void)snprintf(list, sizeof list, "%s,%s,%s", keys[2], keys[0], keys[1]);
    options.trusted_validators = list;
    post_for_named_set(nodes[1], 1);
    assert_int_equal(check(0, 3, false), INCOMPLETE);
    post_for_named_set(nodes[1], 2);
    need(check(0, 3, false));
    list[70] = 'x';
    assert_int_equal(check(0, 3, false), DSDN_E_USAGE);
    options.trusted_validators = NULL;
    net_close(&net);
}

/* Batches of the file are a chain, each with its body and its signature. */
static void batches(void **state)
{
    static const struct {
        size_t offset;
        int rc;
    } rows[] = {{5, DSDN_E_WRONG_GENESIS},
                {37, DSDN_E_CHAIN},
                {45, DSDN_E_CHAIN},
                {DSDN_HEADER_LEN, DSDN_E_SIGNATURE},
                {DSDN_BATCH_FIXED_LEN + 60, DSDN_E_BODY_HASH}};
    (void)state;
    tell("bbqb");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        for (int batch = 1; batch <= 3; batch += 2) {
            net.nodes[nodes[batch]].bytes[rows[i].offset] ^= 1;
            assert_int_equal(check(1, 4, false), rows[i].rc);
            net.nodes[nodes[batch]].bytes[rows[i].offset] ^= 1;
        }
    net_close(&net);
}

/* A later set counts where enough of the one before declared it, or whoever checks names its members. */
static void sets(void **state)
{
    char key[2 * 32 + 1];
    (void)state;
    tell("d1b");
    need(check(0, 3, true));
    assert_int_equal(check(0, 3, false), INCOMPLETE);
    assert_non_null(strstr(error.message, "quorum set 1 certified it"));
    options.trusted_validators = key;
    dsdn_hex_encode(net.store.public_key, 32, key);
    assert_int_equal(check(0, 3, false), INCOMPLETE);
    need(check(0, 3, true));
    dsdn_hex_encode(net.next.public_key, 32, key);
    need(check(0, 3, false));
    options.trusted_validators = NULL;
    struct dsdn_view bundle = declaration(nodes[0]);
    net.nodes[nodes[0]].bytes[DSDN_BATCH_FIXED_LEN + bundle.len - 1] ^= 1; /* in an approval */
    assert_int_equal(check(1, 3, true), INCOMPLETE);
    assert_non_null(strstr(error.message, "quorum set 1 certified it"));
    net_close(&net);
}

/* The author and those who approve are different members of the set before, enough of them, and all have
 * signed. */
static void declarations(void **state)
{
    static const struct {
        const char *who; /* the author first; 3: no member; a to c: a member, whose signature is false */
        uint32_t id;
        bool counts;
    } rows[] = {{"01", 1, true},   {"201", 1, true},  {"21", 1, true},  {"0", 1, false},  {"00", 1, false},
                {"011", 1, false}, {"021", 1, false}, {"31", 1, false}, {"03", 1, false}, {"a1", 1, false},
                {"0b", 1, false},  {"01c", 1, false}, {"01", 0, false}, {"01", 2, false}};
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_quorum_validator_set_declared];
    (void)state;
    net_open(&net, true, NULL);
    const struct dsdn_sign_key *keys[] = {net.member, net.member + 1, net.member + 2, &net.store};
#define KEY(c) keys[(c) >= 'a' ? (c) - 'a' : (c) - '0']
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const char *who = rows[i].who;
        uint8_t approvals[2][96] = {{0}}, payload[512], digest[32], bytes[1024];
        uint32_t len, cnt = (uint32_t)strlen(who) - 1;
        struct dsdn_ev_quorum_validator_set_declared e = {.set_id = rows[i].id,
                                                          .members = {net.next.public_key, 1, 32},
                                                          .threshold_pct = 100,
                                                          .approvals = {approvals[0], cnt, 96 * cnt}};
        for (uint32_t a = 0; a < cnt; a++) memcpy(approvals[a], KEY(who[1 + a])->public_key, 32);
        if (dsdn_event_encode(desc, 1, &e, payload, sizeof payload, &len, NULL)) {
            assert_false(rows[i].counts);
            continue;
        }
        need(dsdn_embedded_message(desc, 1, "approvals", net.genesis.hash, KEY(who[0])->public_key, 1,
                                   payload, len, digest, &error));
        for (uint32_t a = 0; a < cnt; a++) {
            dsdn_sign(KEY(who[1 + a]), digest, approvals[a] + 32);
            approvals[a][40] ^= who[1 + a] >= 'a';
        }
        need(dsdn_event_encode(desc, 1, &e, payload, sizeof payload, &len, &error));
        struct dsdn_header header = {.sequence = 0};
        struct dsdn_view batch;
        struct dsdn_bundle bundle;
        struct quorum_set set;
        dsdn_batch_builder_reset(net.builder);
        need(dsdn_batch_builder_begin(net.builder, DSDN_BUNDLE_POOL, KEY(who[0])->public_key, 1, 0, &error));
        need(dsdn_batch_builder_event(net.builder, desc->type, 1, payload, len, &error));
        need(dsdn_batch_builder_end(net.builder, net.genesis.hash, KEY(who[0]), &error));
        need(dsdn_batch_builder_finish(net.builder, &header, NULL, &batch, &error));
        memcpy(bytes, batch.bytes, batch.len);
        bytes[DSDN_BATCH_FIXED_LEN + 60] ^= who[0] >= 'a';
        const uint8_t *p = bytes + DSDN_BATCH_FIXED_LEN;
        need(dsdn_bundle_next(bytes, &p, bytes + batch.len, &bundle, &error));
        assert_true(quorum_set_first(&set, &net.genesis));
        if (quorum_set_next(&set, &net.genesis, &bundle) != rows[i].counts)
            fail_msg("%s, set %u", who, rows[i].id);
        assert_true(rows[i].counts ? set.id == 1 && set.cnt == 1 && set.percent == 100
                                   : !set.id && set.cnt == 3);
    }
    net_close(&net);
}

static void a_batch_of_another_network_is_no_rival(void **state)
{
    (void)state;
    tell("bqb");
    net.genesis.hash[0] ^= 1;
    int foreign = net_make(&net, &(struct net_batch){.parent = nodes[0], .origin = net.now, .pool = 1});
    net.genesis.hash[0] ^= 1;
    post(foreign, BARE, 0, 0);
    net_blob(&net, "no batch", 8);
    need(check(0, 3, false));
    net_close(&net);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(verdicts),
                                       cmocka_unit_test(heights),
                                       cmocka_unit_test(batches),
                                       cmocka_unit_test(sets),
                                       cmocka_unit_test(reports_name_the_batches),
                                       cmocka_unit_test(an_unknown_set_matters_only_for_a_pending_batch),
                                       cmocka_unit_test(named_validators_may_come_in_any_order),
                                       cmocka_unit_test(a_batch_of_another_network_is_no_rival),
                                       cmocka_unit_test(declarations)};
    dir = scratch_make();
    int rc = cmocka_run_group_tests(tests, NULL, NULL);
    scratch_remove(&dir);
    return rc;
}
