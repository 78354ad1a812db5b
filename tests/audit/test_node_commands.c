/* link: --wrap=dsdn_rpc_ask --wrap=dsdn_rpc_done --wrap=dsdn_rpc_end_call --wrap=dsdn_json_read_block
   --wrap=dsdn_celestia_header_hash --wrap=dsdn_chain_last_read
   --wrap=dsdn_reader_new --wrap=dsdn_reader_free --wrap=dsdn_reader_next --wrap=dsdn_reader_wanted
   --wrap=dsdn_reader_seek --wrap=dsdn_reader_endpoint --wrap=clock_time --wrap=clock_ticks
   --wrap=statvfs --wrap=statvfs64
   --wrap=dsdn_http_exposed */
/* What dsdn-replay asks a Celestia node, and what it makes of the answers.  The node, the clocks and the disk
 * are scripted. */
#include "tests/audit/commands/rig.h"
#include "tests/support/fail_call.h"

#include "adapters/celestia/verify/chain.h"
#include "adapters/celestia/cost.h"
#include "adapters/celestia/json_objects.h"
#include "products/audit/tools/doctor.h"
#include "products/audit/sample/sample.h"
#include "net/clock.h"

#include <sodium.h>
#include <sys/statvfs.h>

#define GENESIS     DSDN_SOURCE_DIR "/tests/released/genesis.json"
#define SOURCE      "celestia:http://127.0.0.1:1"
#define WITNESS     "http://127.0.0.1:2"
#define ASKING(...) ON(SOURCE, .genesis = GENESIS, __VA_ARGS__)
#define CALL(name)  (1u << DSDN_CELESTIA_##name)
#define WRITER      "{\"Allow\":[\"read\",\"write\"]}"

/* That of the genesis, without its last byte 31. */
#define NAMESPACE "?namespace=000000000000000000000000000000000000006473646e2d64656d6f"

enum { START = 10, HEAD = 100, NOW_S = 1800000000, DAY_S = 86400 };

/* ---- the node ---- */

/* All zero: a healthy node with the heights from 1 to HEAD. */
static struct script {
    uint64_t head, tail, forged, lacking; /* heights */
    int64_t head_age_s, age_s;            /* of the head, and of all other headers */
    unsigned failing;                     /* CALL bits */
    enum dsdn_da_answer answer;           /* of what fails */
    const char *message, *chain, *sync, *info, *claims;
    uint64_t slowest_us, balance, blocks_used;
    uint64_t last_read; /* in the directory "home/follow/primary" */
    int read_code;
    uint64_t malformed; /* a height */
    bool witness_differs, witness_fails, exposed;
} node;

static struct dsdn_genesis genesis;
static uint64_t now_ticks;
static unsigned open_calls;

struct dsdn_rpc_call {
    struct dsdn_rpc_end end;
    struct dsdn_celestia_header header;
    char text[64];
};

static struct dsdn_view view_of(const char *text)
{
    return (struct dsdn_view){(const uint8_t *)text, strlen(text)};
}

/* The data hash stands in for the header's hash. */
static struct dsdn_celestia_header header_at(uint64_t height, int64_t age_s, bool forged)
{
    static const uint8_t zero[32], other[32] = {1};
    const uint8_t *hash = height == START ? genesis.event.da_start_hash : zero;
    return (struct dsdn_celestia_header){.chain_id = view_of(node.chain ? node.chain : "devnet-1"),
                                         .height = (int64_t)height,
                                         .time = {.seconds = NOW_S - age_s},
                                         .data_hash = {forged ? other : hash, 32},
                                         .validators_hash = {zero, 32},
                                         .next_validators_hash = {zero, 32},
                                         .proposer_address = {zero, 20}};
}

static struct dsdn_view result_of(struct dsdn_rpc_call *call, enum dsdn_celestia_operation operation,
                                  uint64_t height)
{
    switch (operation) {
    case DSDN_CELESTIA_SYNC_STATE:
        return view_of(node.sync ? node.sync : "{\"height\":100,\"to_height\":100}");
    case DSDN_CELESTIA_NODE_INFO: return view_of(node.info ? node.info : "");
    case DSDN_CELESTIA_NAMESPACE_DATA: return (struct dsdn_view){(const uint8_t *)call->text, height};
    case DSDN_CELESTIA_BALANCE:
        snprintf(call->text, sizeof call->text, "{\"denom\":\"utia\",\"amount\":\"%llu\"}",
                 (unsigned long long)node.balance);
        return view_of(call->text);
    default: return (struct dsdn_view){(const uint8_t *)&call->header, sizeof call->header};
    }
}

INSTEAD(int, dsdn_rpc_ask,
        (struct dsdn_rpc * rpc, struct dsdn_endpoint *endpoint, enum dsdn_celestia_operation operation,
         struct dsdn_view params, struct dsdn_rpc_call **out, ERROR))
{
    struct dsdn_rpc_call *call = *out = calloc(1, sizeof *call);
    uint64_t height = strtoull((const char *)params.bytes + 1, NULL, 10);
    (void)rpc, (void)why;
    assert_non_null(call);
    open_calls++;
    if (operation == DSDN_CELESTIA_HEAD) height = node.head ? node.head : HEAD;
    if (operation == DSDN_CELESTIA_TAIL) height = node.tail ? node.tail : 1;
    bool forged = height == node.forged || (node.witness_differs && strstr(endpoint->url, WITNESS));
    call->header = header_at(height, operation == DSDN_CELESTIA_HEAD ? node.head_age_s : node.age_s, forged);
    if (height == node.malformed) call->header.chain_id.len = 0;
    call->end = (struct dsdn_rpc_end){.meaning = {.answer = DSDN_DA_PRESENT},
                                      .result = result_of(call, operation, height),
                                      .error = DSDN_ERROR_INIT};
    endpoint->metrics.operations[operation].slowest = node.slowest_us;
    if (node.failing >> operation & 1 || (node.witness_fails && strstr(endpoint->url, WITNESS)) ||
        !call->end.result.len || (height && height == node.lacking)) {
        call->end.meaning.answer = node.answer ? node.answer : DSDN_DA_UNAVAILABLE;
        dsdn_fail(&call->end.error, DSDN_E_AGAIN, "%s", node.message ? node.message : "refused");
    }
    return DSDN_OK;
}

INSTEAD(const struct dsdn_rpc_end *, dsdn_rpc_done, (const struct dsdn_rpc_call *call))
{
    return &call->end;
}

INSTEAD(void, dsdn_rpc_end_call, (struct dsdn_rpc * rpc, struct dsdn_rpc_call *call))
{
    (void)rpc;
    open_calls -= call != NULL;
    free(call);
}

INSTEAD(int, dsdn_json_read_block, (struct dsdn_view value, struct dsdn_block_answer *answer, ERROR))
{
    (void)why;
    *answer = (struct dsdn_block_answer){.memory = NULL};
    memcpy(&answer->block.header, value.bytes, value.len);
    return DSDN_OK;
}

INSTEAD(void, dsdn_celestia_header_hash, (const struct dsdn_celestia_header *header, uint8_t hash[32]))
{
    memcpy(hash, header->data_hash.bytes, 32);
}

INSTEAD(uint64_t, dsdn_chain_last_read, (const char *dir))
{
    return strcmp(dir, "home/follow/primary") == 0 ? node.last_read : 0;
}

static struct dsdn_reader {
    struct dsdn_reader_options options;
    struct dsdn_endpoint endpoint;
    uint64_t wanted;
} reader, earlier_reader;

INSTEAD(int, dsdn_reader_new, (const struct dsdn_reader_options *options, struct dsdn_reader **out, ERROR))
{
    (void)why;
    assert_memory_equal(options->ns, genesis.event.da_namespace, DSDN_NAMESPACE_LEN);
    earlier_reader = reader;
    reader = (struct dsdn_reader){.options = *options, .wanted = options->from};
    *out = &reader;
    return DSDN_OK;
}

INSTEAD(void, dsdn_reader_free, (struct dsdn_reader * r))
{
    (void)r;
}

INSTEAD(int, dsdn_reader_next,
        (struct dsdn_reader * r, uint32_t timeout_ms, struct dsdn_da_height *out, enum dsdn_da_answer *answer,
         ERROR))
{
    *answer = node.answer;
    now_ticks += timeout_ms;
    if (node.read_code) return dsdn_fail(why, node.read_code, "unreadable");
    *out = (struct dsdn_da_height){.height = r->wanted,
                                   .time_ms = 1000 * (uint64_t)(NOW_S - node.age_s),
                                   .hash = {[6] = (uint8_t)r->wanted}};
    r->wanted++;
    return DSDN_OK;
}

INSTEAD(uint64_t, dsdn_reader_wanted, (const struct dsdn_reader *r))
{
    return r->wanted;
}

INSTEAD(int, dsdn_reader_seek, (struct dsdn_reader * r, uint64_t height, ERROR))
{
    (void)why;
    r->wanted = height;
    return DSDN_OK;
}

INSTEAD(const struct dsdn_endpoint *, dsdn_reader_endpoint, (const struct dsdn_reader *r, uint32_t index))
{
    (void)index;
    return &r->endpoint;
}

INSTEAD(uint64_t, clock_time, (void))
{
    return NOW_S * UINT64_C(1000);
}

INSTEAD(uint64_t, clock_ticks, (void))
{
    return now_ticks;
}

INSTEAD(bool, dsdn_http_exposed, (const char *url))
{
    (void)url;
    return node.exposed;
}

/* The disk has 1 GiB. */
INSTEAD(int, statvfs, (const char *path, struct statvfs *st))
{
    *st = (struct statvfs){.f_frsize = 4096, .f_bavail = (1 << 18) - node.blocks_used};
    return access(path, F_OK);
}

int __wrap_statvfs64(const char *path, struct statvfs *st);
int __wrap_statvfs64(const char *path, struct statvfs *st)
{
    return __wrap_statvfs(path, st);
}

/* ---- doctor ---- */

enum { FINE = DSDN_OK, WARNS = DSDN_E_INCOMPLETE, WRONG = DSDN_E_WRONG_GENESIS, DOWN = DSDN_E_AGAIN };

struct visit {
    struct script node;
    int code;
    const char *line; /* with "!" before it: must be absent */
};

static void write_token(const char *claims)
{
    char text[256];
    sodium_bin2base64(text, sizeof text, (const uint8_t *)claims, strlen(claims),
                      sodium_base64_VARIANT_URLSAFE_NO_PADDING);
    spew_private("token", formatted("e30.%s.c2ln", text));
}

static void allow_plain_http(bool allows)
{
    assert_int_equal(allows ? setenv("DA_ALLOW_PLAIN_HTTP", "1", 1) : unsetenv("DA_ALLOW_PLAIN_HTTP"), 0);
}

#define visit_all(rows, o) visit(rows, COUNT(rows), o)
static void visit(const struct visit *rows, size_t cnt, struct audit_options o)
{
    for (const struct visit *v = rows; v < rows + cnt; v++) {
        node = v->node;
        allow_plain_http(node.exposed);
        if (node.claims) write_token(node.claims);
        o.token_file = node.claims ? "token" : NULL;
        const struct audit_token tokens[] = {{SOURCE, o.token_file}, {WITNESS, o.token_file}, {0}};
        o.tokens = tokens;
        int rc = run(audit_doctor, o);
        check_text(last.out, v->line + (*v->line == '!'), *v->line != '!', __FILE__, __LINE__);
        if (rc != v->code) fail_msg("%s: ended with %s %s", v->line, dsdn_error_name(rc), last.error.message);
        assert_int_equal(open_calls, 0);
    }
}

static void doctor_judges_the_node_and_its_chain(void **state)
{
    static const struct visit rows[] = {
        {{.head = HEAD}, FINE, "chain       ok          devnet-1\nhead        ok          height 100\n"},
        {{.head = START}, FINE, "start       ok          the header at height 10 matches"},
        {{.head = START - 1}, WARNS, "start       warning     the log starts at height 10, which"},
        {{.head = START - 1}, WARNS, "trust       warning     the node does not have"},
        {{.chain = "devnet-2"}, WRONG, "devnet-2, but the genesis specifies devnet-1"},
        {{.chain = "\033[2J"}, WRONG, "!\033"},
        {{.chain = ""}, WRONG, "the head is not a valid header\ntoken "},
        {{.failing = CALL(HEAD)}, DOWN, "node        unreachable refused\ntoken "},
        {{.failing = CALL(HEAD), .answer = DSDN_DA_UNAUTHORISED}, WARNS, "!sync"},
        {{.slowest_us = 2000000}, FINE, "responds in 2000.0 ms"},
        {{.slowest_us = 2000100}, WARNS, "responds in 2000.1 ms"},
        {{.head_age_s = 120}, FINE, "the head is 120 s old\n"},
        {{.head_age_s = 121}, WARNS, "121 s old: the node is stalled"},
        {{.head_age_s = -10}, FINE, "verdict:      ready: "},
        {{.head_age_s = -11}, WARNS, "is 11 s in the future"},
        {{.sync = "{\"height\":7,\"to_height\":6}"}, FINE, "done, at height 7\n"},
        {{.sync = "{\"height\":7,\"to_height\":8}"}, WARNS, "at height 7 of 8\n"},
        {{.sync = "{\"height\":7,\"to_height\":8,\"error\":\"stuck\"}"}, WARNS, "of 8: stuck\n"},
        {{.sync = "{}"}, WARNS, "sync        warning     not reported"},
        {{.failing = CALL(SYNC_STATE)}, WARNS, "not reported: refused"},
        {{.failing = CALL(TAIL)}, FINE, "retention   note "},
        {{.tail = START, .age_s = 2 * DAY_S}, FINE, "from height 10 (2 days); the log starts at 10\nstart "},
        {{.tail = START + 1}, WARNS, "retention   warning     from height 11 (0 days), but"},
        {{.tail = START + 1}, WARNS, "--trusted-state\ntrust       warning     the node does not have"},
        {{.malformed = 1}, FINE, "retention   note "},
        {{.malformed = START}, WARNS, "start       warning     height 10: the response is not a header\ntrust       warning "},
        {{.forged = START}, WRONG, "start       false "},
        {{.lacking = START}, WARNS, "start       warning     height 10: refused\ntrust       warning "},
        {{.age_s = DAY_S}, FINE, "(height 10) is valid for 144 more hours"},
        {{.age_s = 7 * DAY_S}, FINE, "is valid for 0 more hours"},
        {{.age_s = 7 * DAY_S + 1}, WARNS, "is 7 days old, more than 7"},
        {{.head = HEAD}, FINE, "read and verified height 100, the head, in 250 ms\ndisk "},
        {{.failing = CALL(HEADER)}, WARNS, "data        warning     height 100: refused"},
        {{.read_code = DSDN_E_PROOF}, WRONG, "data        false       unreadable"},
        {{.blocks_used = 0}, FINE, "tmp (no --state: "},
        {{.blocks_used = 1}, WARNS, "1023 MiB free"},
    };
    (void)state;
    visit_all(rows, ASKING(.quiet = true));
}

static void doctor_warns_about_the_account_only_if_the_token_can_publish(void **state)
{
    const uint64_t day =
        dsdn_celestia_estimate(289, 24 * 60, 1, DSDN_PRICE_MIN); /* an empty batch a minute */
    const struct visit rows[] = {
        {{.claims = NULL}, FINE, "token       note        none"},
        {{.claims = "{\"Allow\":[\"read\"]}"}, FINE, "ok          read, not admin"},
        {{.claims = "{\"Allow\":[\">>>???\",1]}"}, FINE, "allows >>>???, no expiry\n"},
        {{.claims = "{\"Allow\":[\"r\"],\"ExpiresAt\":\"0001-01-01T00\"}"}, FINE, "r, no expiry\n"},
        {{.claims = "{\"Allow\":[\"r\"],\"ExpiresAt\":\"2030-01-01\"}"}, FINE, "r, until 2030-01-01\n"},
        {{.claims = "{\"Allow\":[\"read\"]}", .exposed = true}, WARNS, "transport   warning "},
        {{.failing = CALL(BALANCE), .message = "without state access"}, FINE, "started without --core.ip"},
        {{.info = "[]"}, FINE, "a ? node, API ?"},
        {{.claims = "{}"}, WARNS, "allows nothing"},
        {{.claims = "text"}, WARNS, "not a Celestia node token"},
        {{.claims = WRITER, .balance = day}, FINE, "1.0 days of an idle log at the lowest gas price\n"},
        {{.claims = WRITER, .balance = day}, FINE, "ok          write, not admin"},
        {{.claims = WRITER, .balance = day - 1},
         WARNS,
         "0.9 days of an idle log at the lowest gas price; to"},
        {{.claims = WRITER, .failing = CALL(BALANCE)}, WARNS, "allows read, write, no expiry"},
        {{.balance = 12000034}, FINE, "note        12.000034 TIA"},
        {{.failing = CALL(BALANCE)}, FINE, "unknown balance (needed only for publishing): refused"},
        {{.failing = CALL(BALANCE), .message = "code = Unavailable"}, FINE, "cannot reach its --core.ip"},
        {{.info = "{\"type\":\"light\",\"api_version\":\"v1\"}"}, FINE, "a light node, API v1"},
    };
    (void)state;
    visit_all(rows, ASKING(.quiet = true));
    spew_private("token", "one.dot");
    fails(audit_doctor, ASKING(.token_file = "token"), WARNS, "token: not a Celestia node token");
    assert_int_equal(chmod("token", 0644), 0);
    fails(audit_doctor, ASKING(.token_file = "token"), WARNS, "token-file: readable by other users");
}

static void doctor_follows_its_options(void **state)
{
    static const struct visit rows[] = {
        {{.tail = START}, FINE, "heights 10 to 25, which the directory needs next"},
        {{.tail = START + 1}, WARNS, "!\nnext "},
        {{.tail = 40, .last_read = 20}, WARNS, "heights 21 to 36, "},
        {{.last_read = 83}, FINE, "heights 84 to 99, which the directory needs next, in 4000 ms"},
        {{.last_read = 85}, FINE, "heights 86 to 100, "},
        {{.last_read = 99}, FINE, "height 100, which the directory"},
        {{.last_read = 100}, FINE, "height 101 does not exist yet"},
        {{.forged = 50}, WRONG, "height 50 does not match the trusted header"},
        {{.witness_differs = false},
         FINE,
         "agrees at height 100\ndisk        ok          1024 MiB free in home\n"},
        {{.witness_fails = true}, WARNS, "witness     warning     no node of --witness can be asked: refused"},
        {{.claims = "{\"Allow\":[\"r\"]}", .exposed = true}, WARNS, " ms\ntransport   warning "},
        {{.malformed = 21, .last_read = 20}, WARNS, "height 21: the response is not a header"},
        {{.failing = CALL(TAIL)}, FINE, "heights 10 to 25, "},
        {{.witness_differs = true}, WRONG, "has a different header at height 100"},
        {{.failing = CALL(HEADER)}, WARNS, "witness     warning     refused"},
    };
    (void)state;
    visit_all(rows, ASKING(.state = "home", .trusted_header = "50:" ZEROS, .witness = {{WITNESS}, 1}));
    node = (struct script){.head = HEAD};
    fails(audit_doctor, ASKING(.state = "log/below"), WARNS, "disk: log/below: ");
    succeeds(audit_doctor, ASKING(.state = "new/below", .json = true));
    has("ok", "true");
    has("checks.2", "{'name':'head','status':'ok','text':'height 100'}");
    fails(audit_doctor, ASKING(.trusted_header = "node", .json = true), WARNS,
          "trust: trusting the node's own head");
    has("ok", "false");
    node = (struct script){.head_age_s = 121, .forged = START, .blocks_used = 1};
    fails(audit_doctor, ASKING(.quiet = true), WRONG, "start: "); /* the first of the worst */
}

static void doctor_waits_for_data_for_half_a_minute_at_most(void **state)
{
    static const struct {
        enum dsdn_da_answer answer;
        uint64_t timeout, waited_ms;
    } rows[] = {{DSDN_DA_FUTURE, 0, 30000}, {DSDN_DA_FUTURE, 2, 2000}, {DSDN_DA_UNAVAILABLE, 0, 250}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        node = (struct script){.read_code = DSDN_E_AGAIN, .answer = rows[i].answer};
        now_ticks = 0;
        fails(audit_doctor, ASKING(.timeout = rows[i].timeout), WARNS, "data: unreadable");
        assert_int_equal(now_ticks, rows[i].waited_ms);
    }
}

/* ---- a node as a source ---- */

static struct celestia bound;
static uint64_t end_height;

static int find_end(const struct audit_options *o, struct dsdn_error *error)
{
    int rc = celestia_bind(&bound, o->arguments.items[0], o, error);
    if (!rc) rc = celestia_end(&bound, &end_height, error);
    celestia_release(&bound);
    return rc;
}

static void a_source_and_its_last_height_are_checked(void **state)
{
    const struct refused rows[] = {
        {ON(SOURCE, .quiet = true), DSDN_E_USAGE, "requires --genesis"},
        {ON(formatted("celestia:%0512d", 0), .genesis = GENESIS), DSDN_E_USAGE, "longer than 511"},
        {ON(SOURCE "?ns=1", .genesis = GENESIS), DSDN_E_USAGE, "has the form"},
        {ON(SOURCE "?namespace=1&x", .genesis = GENESIS), DSDN_E_USAGE, "has the form"},
        {ON(SOURCE NAMESPACE "31", .genesis = GENESIS), DSDN_OK, ""},
        {ON(SOURCE NAMESPACE "32", .genesis = GENESIS), DSDN_E_USAGE, "a different one"},
        {ASKING(.trusted_header = "50"), DSDN_E_USAGE, "expects HEIGHT:HASH"},
        {ASKING(.trusted_header = "node", .state = "home"), DSDN_E_USAGE, "--state cannot be used"},
        {ASKING(.witness = {{"nonsense", WITNESS}, 2}), DSDN_E_USAGE, ""},
        {ASKING(.to = "height:9"), DSDN_E_INCOMPLETE,
         "starts at height 10, above the last height to read, 9"},
        {ASKING(.to = "height:101"), DSDN_E_INCOMPLETE, "head is height 100, below --to height:101"},
        {ASKING(.to = "height:100"), DSDN_OK, ""},
        {ASKING(.to = "height:10"), DSDN_OK, ""},
    };
    (void)state;
    all_fail(find_end, rows);
    assert_int_equal(end_height, START);
    succeeds(find_end, ASKING(.to = "seq:20"));
    assert_int_equal(end_height, HEAD);
    node.failing = CALL(HEAD);
    fails(find_end, ASKING(.quiet = true), DSDN_E_AGAIN, "refused");
}

static void the_limits_of_calls_follow_the_timeout(void **state)
{
    static const struct {
        uint32_t timeout, call_ms, data_ms, delay_ms;
    } rows[] = {{0, 18750, 150000, 1000}, {6, 1000, 130000, 100}, {600, 30000, 600000, 1000}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        succeeds(find_end, ASKING(.timeout = rows[i].timeout));
        assert_int_equal(bound.endpoint.timeout_ms, rows[i].call_ms);
        assert_int_equal(bound.endpoint.data_ms, rows[i].data_ms);
        assert_int_equal(bound.endpoint.retry_delay_ms, rows[i].delay_ms);
    }
}

static void heights_that_the_node_lacks_get_the_average_size(void **state)
{
    enum { HEADER = sizeof(struct dsdn_celestia_header) };
    static const uint64_t heights[] = {10, 20, 30, 40},
                          expected[] = {HEADER + 10, HEADER + 20, HEADER + 15, HEADER + 15};
    const struct audit_options o = ASKING(.quiet = true);
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint64_t sizes[4];
    uint8_t hash[32];
    (void)state;
    node = (struct script){.lacking = 30, .answer = DSDN_DA_PRUNED};
    assert_int_equal(celestia_bind(&bound, SOURCE, &o, &error), DSDN_OK);
    celestia_sizes(&bound, heights, 4, sizes);
    assert_memory_equal(sizes, expected, sizeof sizes);
    celestia_sizes(&bound, heights + 2, 2, sizes);
    assert_true(!sizes[0] && !sizes[1]);
    assert_int_equal(celestia_header(&bound, 30, hash, &error), DSDN_E_AGAIN);
    assert_string_equal(error.message, "height 30: refused; use an archival node");
    node.chain = "";
    assert_int_equal(celestia_header(&bound, START, hash, &error), DSDN_E_MALFORMED);
    celestia_release(&bound);
}

static int read_height_7(const struct audit_options *o, struct dsdn_error *error)
{
    struct feed_reader source = {.options = o, .reader = &reader, .timeout_ms = 1000 * (uint32_t)o->timeout};
    struct dsdn_da_height height;
    now_ticks = reader.wanted = 0;
    int rc = feed_from_reader(&source, 7, &height, error);
    assert_true(rc || height.height == 7);
    return rc;
}

static void a_slow_height_is_reported_once_and_then_given_up(void **state)
{
    static const struct {
        int code;
        enum dsdn_da_answer answer;
        uint64_t timeout, waited_ms, notes;
        const char *why;
    } rows[] = {
        {DSDN_OK, DSDN_DA_PRESENT, 1, 250, 0, ""},
        {DSDN_E_AGAIN, DSDN_DA_UNAVAILABLE, 14, 14000, 0, "no height was received for 14 s: unreadable"},
        {DSDN_E_AGAIN, DSDN_DA_UNAVAILABLE, 15, 15000, 1, ""},
        {DSDN_E_AGAIN, DSDN_DA_UNAVAILABLE, 40, 40000, 1, ""},
        {DSDN_E_AGAIN, DSDN_DA_FUTURE, 40, 40000, 0, ""},
        {DSDN_E_INCOMPLETE, DSDN_DA_PRUNED, 40, 250, 0, "unreadable; use an archival node, or start from"},
        {DSDN_E_UNVERIFIED, DSDN_DA_UNAVAILABLE, 40, 250, 0, "unreadable; pass a newer one"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        node = (struct script){.read_code = rows[i].code, .answer = rows[i].answer};
        fails(read_height_7, OPTIONS(.timeout = rows[i].timeout), rows[i].code, rows[i].why);
        assert_int_equal(now_ticks, rows[i].waited_ms);
        assert_int_equal(count_of(last.err, "still trying: unreadable\n"), rows[i].notes);
    }
    node.read_code = DSDN_E_AGAIN;
    stopped = 1;
    fails(read_height_7, OPTIONS(.timeout = 1), DSDN_E_INTERRUPTED, "at height 7");
}

static void a_seed_is_the_next_header_if_that_is_fresh(void **state)
{
    static struct sample s;
    struct audit_options o = OPTIONS(.genesis = GENESIS, .seed_from = SOURCE);
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    s.options = &o;
    node.age_s = 60;
    assert_int_equal(sample_seed(&s, &error), DSDN_OK);
    assert_int_equal(s.seed_height, HEAD + 1);
    assert_int_equal(s.seed_header[6], HEAD + 1);
    assert_int_equal(s.seed, (HEAD + 1) << 7);
    assert_int_equal(reader.options.pin_height, 0);
    node.age_s = 61;
    o.trusted_header = "50:" ZEROS;
    assert_int_equal(sample_seed(&s, &error), DSDN_E_AGAIN);
    assert_non_null(strstr(error.message, "header 101 is 61 s old"));
    assert_int_equal(reader.options.pin_height, 50);
    assert_int_equal(reader.options.period, 0);
    s.options = NULL;
}

static int heal_node(void **state)
{
    (void)state;
    node = (struct script){.head = HEAD};
    allow_plain_http(false);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup(name, heal_node)

static void an_exposed_token_is_refused_or_gets_a_warning_for_each_node(void **state)
{
    (void)state;
    spew_private("exposed", "secret");
    assert_int_equal(chmod("exposed", 0644), 0);
    node.exposed = true;
    const struct audit_token tokens[] = {{SOURCE, "exposed"}, {WITNESS, "exposed"}, {0}};
    assert_int_equal(run(find_end, ASKING(.tokens = tokens)), DSDN_E_USAGE);
    assert_non_null(strstr(last.error.message, "DA_ALLOW_PLAIN_HTTP=1"));
    allow_plain_http(true);
    for (int quiet = 0; quiet < 2; quiet++) {
        succeeds(find_end, ASKING(.tokens = tokens, .witness = {{WITNESS}, 1}, .quiet = quiet));
        assert_int_equal(count_of(last.err, "warning: "), 2);
        assert_int_equal(count_of(last.err, "readable by other users"), !quiet);
    }
}

static void a_reader_gets_the_settings_of_its_source(void **state)
{
    const struct audit_options o = ASKING(.witness = {{WITNESS}, 1}, .token_file = "token");
    const struct dsdn_reader_options *got = &reader.options;
    struct dsdn_reader *opened;
    uint64_t sizes[2];
    (void)state;
    spew_private("token", "secret");
    assert_int_equal(celestia_bind(&bound, SOURCE, &o, &last.error), DSDN_OK);
    bound.any_age = bound.with_witnesses = true;
    bound.ahead = 3;
    assert_int_equal(celestia_reader(&bound, 0, 77, true, "home", &opened, NULL), DSDN_OK);
    assert_true(got->from == START && got->to == 77 && got->proofs && got->period == UINT64_MAX &&
                got->ahead == 3);
    assert_true(got->endpoint_cnt == 1 && got->witness_cnt == 1 && got->pin_height == START);
    assert_memory_equal(got->pin_hash, genesis.event.da_start_hash, 32);
    assert_string_equal(formatted("celestia:%s %s %s %s %s", got->endpoints->url, got->witnesses->url,
                                  got->endpoints->token_file, got->chain_id, got->state_dir),
                        SOURCE " " WITNESS " token devnet-1 home");
    assert_true(got->witnesses->without_token && !got->endpoints->without_token);
    celestia_sizes(&bound, (const uint64_t[]){10, 25}, 2, sizes);
    assert_int_equal(sizes[1] - sizes[0], 15);
    node.lacking = 30;
    assert_int_equal(celestia_header(&bound, 30, (uint8_t[32]){0}, &last.error), DSDN_E_AGAIN);
    assert_string_equal(last.error.message, "height 30: refused");
    celestia_release(&bound);
}

static void doctor_takes_odd_input(void **state)
{
    static const char *const tokens[] = {"undotted", "a.b.c"};
    (void)state;
    fails(audit_doctor, ON("log", .quiet = true), DSDN_E_USAGE, "requires a celestia:URL source");
    for (size_t i = 0; i < COUNT(tokens); i++) {
        spew_private("odd", tokens[i]);
        fails(audit_doctor, ASKING(.token_file = "odd"), WARNS, "token: not a Celestia node token");
    }
    succeeds(audit_doctor, ASKING(.state = "/dsdn-absent"));
    says("namespace   ok          000000000000000000000000000000000000006473646e2d64656d6f31, ");
    /* The last reader is that of the estimate. */
    assert_true(earlier_reader.options.from == START && earlier_reader.options.to == 25 &&
                earlier_reader.options.pin_height == START);
    assert_memory_equal(earlier_reader.options.pin_hash, genesis.event.da_start_hash, 32);
    assert_int_equal(earlier_reader.options.period, UINT32_MAX);

    struct audit_options o = ASKING(.out = fopen("/dev/full", "we"));
    assert_int_equal(audit_doctor(&o, &last.error), DSDN_E_NO_SPACE);
    (void)fclose(o.out);
}

static void a_sample_uses_the_options_for_the_node_of_its_seed(void **state)
{
    const struct audit_options o =
        OPTIONS(.seed_from = SOURCE, .timeout = 5, .witness = {{WITNESS}, 1}, .err = tmpfile());
    struct input input;
    (void)state;
    assert_int_equal(input_open_unpinned(&input, "log", &o, &last.error), DSDN_OK);
    input_close(&input);
    assert_int_equal(ftell(o.err), 0);
    (void)fclose(o.err);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(doctor_judges_the_node_and_its_chain),
        TEST(doctor_warns_about_the_account_only_if_the_token_can_publish),
        TEST(doctor_follows_its_options),
        TEST(doctor_waits_for_data_for_half_a_minute_at_most),
        TEST(a_source_and_its_last_height_are_checked),
        TEST(the_limits_of_calls_follow_the_timeout),
        TEST(heights_that_the_node_lacks_get_the_average_size),
        TEST(a_slow_height_is_reported_once_and_then_given_up),
        TEST(a_seed_is_the_next_header_if_that_is_fresh),
        TEST(a_reader_gets_the_settings_of_its_source),
        TEST(doctor_takes_odd_input),
        TEST(a_sample_uses_the_options_for_the_node_of_its_seed),
        TEST(an_exposed_token_is_refused_or_gets_a_warning_for_each_node),
    };
    if (unsetenv("DA_AUTH_TOKEN") || unsetenv("DA_TIMEOUT_MS") || unsetenv("DA_RETRY_DELAY_MS")) return 1;
    if (dsdn_genesis_load(&genesis, &dsdn_io_system, GENESIS, NULL)) return 1;
    int failed = cmocka_run_group_tests(tests, rig_open, rig_close);
    dsdn_genesis_free(&genesis);
    return failed;
}
