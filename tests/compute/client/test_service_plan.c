/* The choice of a service's nodes and contracts, and the files that describe it. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "products/compute/client/deploy/service/owned.h"

#include <stdlib.h>

static struct dsdn_error error;

/* ---- plans ---- */

/* Nodes whose letters differ only in case have the same operator. */
#define NODE(letter, ...)                                                                                    \
    {                                                                                                        \
        .node = {letter}, .operator= {(letter) | 0x20}, __VA_ARGS__                                          \
    }
#define OFFERS(price, hours) .offer = {price, hours, 0}
#define PAID(left, all)      .hours_left = (left), .hours = (all)
#define LISTED(left, all)    .listed = true, PAID(left, all)

static bool related(const void *self, const uint8_t a[32], const uint8_t b[32])
{
    (void)self;
    return dsdn_equal32(a, b);
}

/* clang-format off */
static const struct {
    const char *title, *expected; /* each node, with the hours to buy; then the cost */
    struct slot_candidate candidates[4];
    struct slot_wish wish; /* zeros: two nodes for 720 hours at up to 100, with any budget */
} plans[] = {
    {"the cheapest", "c720 a720 =2160", .candidates = {NODE('a', OFFERS(2, 720)), NODE('b', OFFERS(3, 720)), NODE('c', OFFERS(1, 720))}},
    {"low priority", "b720 =720", {NODE('a', OFFERS(2, 720)), NODE('b', OFFERS(1, 720))}, {.nodes = 1}},
    {"the least busy", "b720 =720", {NODE('a', OFFERS(1, 720), .sold = 2), NODE('b', OFFERS(1, 720))}, {.nodes = 1}},
    {"one per operator", "a720 b720 =7200", .candidates = {NODE('a', OFFERS(1, 720)), NODE('A', OFFERS(1, 720)), NODE('b', OFFERS(9, 720))}},
    {"no second operator", "a720 =720", .candidates = {NODE('a', OFFERS(1, 720)), NODE('A', OFFERS(1, 720))}},
    {"a long term is worth more", "b720 =13680", {NODE('a', OFFERS(10, 24)), NODE('b', OFFERS(19, 720))}, {.nodes = 1}},
    {"but not any price", "a24 =240", {NODE('b', OFFERS(21, 720)), NODE('a', OFFERS(10, 24))}, {.nodes = 1}},
    {"limits", "c24 =2400", .candidates = {NODE('a', OFFERS(101, 720)), NODE('b', OFFERS(1, 1)), NODE('c', OFFERS(100, 24))}},
    {"a silent seller", "b720 =1440", .candidates = {NODE('a', OFFERS(1, 720), .health = SLOT_SILENT), NODE('b', OFFERS(2, 720))}},
    {"a small budget", "a100 b100 =300", {NODE('a', OFFERS(1, 720)), NODE('b', OFFERS(2, 720))}, {.budget = 302}},
    {"at least a day", "a24 =24", {NODE('a', OFFERS(1, 720))}, {.budget = 1}},
    {"a redeployment", "b0 c0 =0", .candidates = {NODE('a', OFFERS(1, 720)), NODE('b', LISTED(361, 720), OFFERS(9, 720)), NODE('c', LISTED(720, 720))}},
    {"after a kill", "b0 =0", {NODE('a', OFFERS(1, 720)), NODE('b', PAID(719, 720), OFFERS(9, 720))}, {.nodes = 1}},
    {"after a failure", "a720 =720", {NODE('b', PAID(1, 1)), NODE('a', OFFERS(1, 720))}, {.nodes = 1}},
    {"the same node again", "b720 =1440", {NODE('a', OFFERS(1, 720)), NODE('b', PAID(1, 1), OFFERS(2, 720))}, {.nodes = 1}},
    {"half over", "b720 =6480", {NODE('a', OFFERS(1, 720)), NODE('b', LISTED(360, 720), OFFERS(9, 720))}, {.nodes = 1}},
    {"ended", "b720 =6480", {NODE('a', OFFERS(1, 720)), NODE('b', LISTED(0, 0), OFFERS(9, 720))}, {.nodes = 1}},
    {"never a shorter one", "a0 =0", {NODE('a', LISTED(300, 720), OFFERS(1, 24))}, {.nodes = 1}},
    {"nor for lack of tokens", "a0 =0", {NODE('a', LISTED(300, 720), OFFERS(1, 720))}, {.budget = 200}},
    {"--days", "a72 =72", {NODE('a', LISTED(24, 24), OFFERS(1, 720))}, {.hours = 72, .extends = true}},
    {"the same --days", "a0 =0", {NODE('a', LISTED(71, 72), OFFERS(1, 720))}, {.hours = 72, .extends = true}},
    {"sold out, with time", "a0 =0", {NODE('a', LISTED(169, 720)), NODE('b', OFFERS(1, 720))}, {.nodes = 1}},
    {"sold out", "b720 =720", {NODE('a', LISTED(168, 720)), NODE('b', OFFERS(1, 720))}, {.nodes = 1}},
    {"one by one", "a0 c24 =24", .candidates = {NODE('a', LISTED(3, 24)), NODE('b', LISTED(3, 24)), NODE('c', OFFERS(1, 24)), NODE('d', OFFERS(1, 24))}},
    {"both at the end", "c24 d24 =48", .candidates = {NODE('a', LISTED(2, 24)), NODE('b', LISTED(2, 24)), NODE('c', OFFERS(1, 24)), NODE('d', OFFERS(1, 24))}},
    {"a dead node", "b0 c24 =24", .candidates = {NODE('a', LISTED(24, 24), .health = SLOT_SILENT), NODE('b', LISTED(24, 24)), NODE('c', OFFERS(1, 24))}},
    {"a faulty one", "b0 c24 =24", .candidates = {NODE('a', LISTED(24, 24), .health = SLOT_FAULTY), NODE('b', LISTED(24, 24)), NODE('c', OFFERS(1, 24))}},
    {"it may come back", "b0 a0 =0", .candidates = {NODE('a', LISTED(9, 24), OFFERS(1, 24), .health = SLOT_SILENT), NODE('b', LISTED(24, 24))}},
    {"it has files", "b0 c24 =24", .candidates = {NODE('a', LISTED(3, 24)), NODE('b', LISTED(3, 24), .is_pinned = true), NODE('c', OFFERS(1, 24)), NODE('d', OFFERS(1, 24))}},
    {"but no time", "b24 =24", {NODE('a', LISTED(2, 24), .is_pinned = true), NODE('b', OFFERS(1, 24))}, {.nodes = 1}},
    {"calls are worth more", "c720 b720 =3600", .candidates = {NODE('a', OFFERS(1, 720), .calls = SLOT_CALLS_REFUSED), NODE('b', OFFERS(2, 720), .calls = SLOT_CALLS_UNCHECKED), NODE('c', OFFERS(3, 720), .calls = SLOT_CALLS_ALLOWED)}},
    {"it refuses calls", "b24 =24", {NODE('a', LISTED(24, 24), .calls = SLOT_CALLS_REFUSED), NODE('b', OFFERS(1, 24), .calls = SLOT_CALLS_ALLOWED)}, {.nodes = 1}},
    {"but so may the others", "a0 =0", {NODE('b', OFFERS(1, 24), .calls = SLOT_CALLS_UNCHECKED), NODE('c', OFFERS(1, 24), .calls = SLOT_CALLS_REFUSED), NODE('a', LISTED(24, 24), .calls = SLOT_CALLS_REFUSED)}, {.nodes = 1}},
    {"an old node stays", "a0 =0", {NODE('b', OFFERS(1, 24), .calls = SLOT_CALLS_ALLOWED), NODE('a', LISTED(24, 24), .calls = SLOT_CALLS_UNCHECKED)}, {.nodes = 1}},
    {"files before calls", "a0 =0", {NODE('b', OFFERS(1, 24), .calls = SLOT_CALLS_ALLOWED), NODE('a', LISTED(24, 24), .calls = SLOT_CALLS_REFUSED, .is_pinned = true)}, {.nodes = 1}},
    {"all dead", "=0", .candidates = {NODE('a', LISTED(24, 24), .health = SLOT_SILENT)}},
};
/* clang-format on */

static void nodes_and_contracts(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof plans / sizeof *plans; i++) {
        const struct slot_wish *w = &plans[i].wish;
        const struct slot_wish wish = {w->nodes ? w->nodes : 2,
                                       w->hours ? w->hours : 720,
                                       w->extends,
                                       100,
                                       w->budget ? w->budget : UINT64_MAX,
                                       related,
                                       NULL};
        const struct slot_plan plan = slot_plan_make(plans[i].candidates, 4, &wish);
        char got[64], *at = got;
        for (uint32_t j = 0; j < plan.cnt; j++)
            at += sprintf(at, "%c%u ", plan.choices[j].candidate.node[0], plan.choices[j].hours);
        (void)sprintf(at, "=%llu", (unsigned long long)plan.cost);
        if (strcmp(got, plans[i].expected) != 0)
            fail_msg("%s: %s, not %s", plans[i].title, got, plans[i].expected);
    }
}

/* ---- files ---- */

static void only_the_owner_reads_a_version(void **state)
{
    static struct service_version version = {.manifest = "layers", .manifest_len = 6, .memory_mb = 512, .processors = 2,
                                             .max_price = 7, .hours = 24, .save_limit = 9, .save_s = 60, .probe_s = 30,
                                             .start_s = 120, .outbound = "api.example.com", .health = "/up", .on = "ab"},
                                  back;
    struct dsdn_buffer file = {0}, other = {0};
    struct dsdn_sign_key owner, stranger;
    (void)state;
    dsdn_sign_key_from_seed(&owner, (uint8_t[32]){1});
    dsdn_sign_key_from_seed(&stranger, (uint8_t[32]){2});
    assert_int_equal(service_version_seal(&version, &owner, &file, &error), 0);
    assert_null(memmem(file.bytes, file.len, "example", 7));
    assert_int_equal(service_version_open((struct dsdn_view){file.bytes, file.len}, &owner, &back, &error),
                     0);
    assert_memory_equal(&back, &version, sizeof back);
    back.hours++;
    assert_int_equal(service_version_seal(&back, &owner, &other, &error), 0);
    assert_memory_not_equal(file.bytes, other.bytes, 24);
    assert_int_equal(service_version_open((struct dsdn_view){file.bytes, file.len}, &stranger, &back, &error),
                     DSDN_E_MALFORMED);
    for (size_t len = 0; len < file.len; len++)
        assert_int_equal(service_version_open((struct dsdn_view){file.bytes, len}, &owner, &back, &error),
                         DSDN_E_MALFORMED);
    free(file.bytes);
    free(other.bytes);
}

static void the_record_lists_the_nodes(void **state)
{
    struct deployment d = {.intent = {INTENT_SERVICE, INTENT_NORMAL, INTENT_PUBLIC},
                           .is_image = true,
                           .service = {.id = {9}, .place_cnt = 2, .places = {{{1}, {2}}, {{3}, {4}}}}},
                      back;
    struct dsdn_text t;
    (void)state;
    d.spec = intent_compile(d.intent);
    assert_int_equal(intent_compile((struct intent){INTENT_SERVICE, INTENT_LOW, 0}).nodes, 1);
    dsdn_text_init(&t, DEPLOY_RECORD_MAX, 0);
    record_write(&d, &t);
    assert_int_equal(record_read((uint8_t *)t.bytes, t.len, &back, &error), 0);
    assert_true(back.is_image && back.spec.nodes == 2 && back.spec.runs == INTENT_RUNS_ON_NODES);
    assert_memory_equal(&back.service, &d.service, sizeof d.service);
    *strstr(t.bytes, "contract") = 'k';
    assert_int_equal(record_read((uint8_t *)t.bytes, t.len, &back, &error), DSDN_E_MALFORMED);
    assert_int_equal(service_listing_read((const uint8_t *)"{}", 2, &back.service, &error), DSDN_E_NOT_FOUND);
    dsdn_text_free(&t);
}

static void dotenv_files(void **state)
{
    static const char *const cases[][2] = {
        {"# note\n\nA=1\r\nexport B = two words  # why\nC=", "A=1|B=two words|C=|"},
        {"A=x#y=z\nB= # none", "A=x#y=z|B=|"},
        {"A=\"a\\nb\\\" # \\d\" # why\nB='a\\n${b}'", "A=a\nb\" # \\d|B=a\\n${b}|"},
        {"KEY=\"one\ntwo\"\nB=1", "KEY=one\ntwo|B=1|"},
        {"A=1\nhunter2\n", "A=1|line 2"},
        {"\n\nA=\"hunter2\\", "line 3"},
        {"A='hunter2' B=1", "line 1"},
        {"A=//$B/\nC='$B'\nD=\"\\$B\"\nE=\"$B\"\nF=$1 # $B", "A=//$B/|C=$B|D=$B|E=$B|F=$1|A?E?"},
        {"1A=hunter2", "line 1"},
        {"A=\"\\${B}\"", "A=${B}|"},
        {"A=\"\\\\${B}\"", "line 1"},
        {"A=${hunter2}", "line 1"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct word_list variables = {0}, doubtful = {0};
        char got[128] = "", *at = got;
        int rc = dotenv_parse(cases[i][0], &variables, &doubtful, &error);
        for (size_t j = 0; j < variables.cnt; j++) at += sprintf(at, "%s|", variables.items[j]);
        for (size_t j = 0; j < doubtful.cnt; j++) at += sprintf(at, "%s?", doubtful.items[j]);
        word_list_free(&doubtful);
        if (rc) (void)sprintf(at, "%.6s", error.message);
        assert_string_equal(got, cases[i][1]);
        assert_null(strstr(error.message, "hunter2"));
        word_list_free(&variables);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nodes_and_contracts), cmocka_unit_test(only_the_owner_reads_a_version),
        cmocka_unit_test(the_record_lists_the_nodes), cmocka_unit_test(dotenv_files)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
