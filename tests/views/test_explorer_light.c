/* The explorer's routes over rows that are fetched by proof give the answers of the whole state, and need no
 * table beyond those that they name. */
#include "roles/dsdn.h"
#include "roles/fixture/fixture.h"
#include "roles/generator/generator.h"
#include "sinks/rows/server.h"
#include "sinks/rows/view.h"
#include "views/explorer/explorer.h"

#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { NO_ID = dsdn_TABLE_END };

static struct route {
    const char *name;
    uint32_t id_table; /* `id` begins a key of this table */
    bool has_listed;
} routes[] = {{"head", NO_ID, false},
              {"economy", NO_ID, false},
              {"validators", NO_ID, false},
              {"validator", dsdn_sys_TABLE_validator, false},
              {"delegations", dsdn_TABLE_delegation, false},
              {"rewards", dsdn_TABLE_delegation, false},
              {"unbonding", dsdn_TABLE_undelegation, false},
              {"nodes", NO_ID, false},
              {"node", dsdn_TABLE_node, false},
              {"subsidy", NO_ID, false},
              {"proposals", NO_ID, false},
              {"committee", NO_ID, false},
              {"fallback", NO_ID, false},
              {"book", NO_ID, false},
              {"auctions", NO_ID, false},
              {"contracts", NO_ID, false},
              {"workers", NO_ID, false},
              {"models", NO_ID, false}};

static struct dsdn_engine *engine;
static struct dsdn_prepared batch;
static struct rows_server server;
static bool may_fetch_tables;
static unsigned late_questions; /* asked in the middle of an answer */

static int ask(void *self, struct dsdn_view question, rows_check *check, void *user, struct dsdn_error *error)
{
    struct rows_out answer = {.failed = false};
    (void)self;
    assert_true(may_fetch_tables || *question.bytes == ROWS_KEYS);
    late_questions += !may_fetch_tables;
    assert_int_equal(rows_server_answer(&server, dsdn_engine_state(engine), question, &answer, NULL), 0);
    int rc = check(user, rows_written(&answer), error);
    rows_free(&answer);
    return rc;
}

/* Counts the value by its text, so that the order of a list does not matter. */
static void add_to_set(json_t *set, const json_t *value)
{
    char *text = json_dumps(value, 0);
    json_object_set_new(set, text, json_integer(json_integer_value(json_object_get(set, text)) + 1));
    free(text);
}

/* The entries of all pages, and what else the last page has. */
static json_t *read_pages(struct route *route, const struct dsdn_state *s, struct explorer_query query)
{
    json_t *set = json_object();
    do {
        struct dsdn_text t;
        dsdn_text_init(&t, 1 << 20, 0);
        int rc = explorer_answer_state(s, &query, &t, NULL);
        json_t *page = rc ? json_pack("{si}", "error", rc) : json_loadb(t.bytes, t.len, 0, NULL);
        assert_non_null(page);
        const json_t *list = json_object_get(page, "list"), *next = json_object_get(page, "next");
        for (size_t i = 0; i < json_array_size(list); i++) add_to_set(set, json_array_get(list, i));
        route->has_listed |= !rc && (!list || json_array_size(list));
        query.has_cursor = json_is_integer(next);
        query.cursor = (uint64_t)json_integer_value(next);
        json_object_del(page, "list");
        if (!query.has_cursor) add_to_set(set, page);
        json_decref(page);
        dsdn_text_free(&t);
    } while (query.has_cursor);
    return set;
}

static bool find_id(const struct dsdn_table *t, char id[65])
{
    for (uint32_t row = 0; !*id && row < t->row_end; row++)
        if (dsdn_table_live(t, row)) dsdn_hex_encode(dsdn_row_at(t, row, t->row_size), 32, id);
    return *id;
}

/* Each route gets a new view, so that it cannot rely on what another has fetched. */
static void compare(struct route *route, const struct dsdn_roots *roots)
{
    const struct dsdn_state *whole = dsdn_engine_state(engine);
    struct rows_source source = {.ask = ask};
    struct rows_view view = {.retry = NULL};
    struct explorer_query query;
    char id[65] = "";
    if (route->id_table != NO_ID && !find_id(&whole->tables[route->id_table], id)) return;
    assert_int_equal(explorer_parse(&query, route->name, id, NULL, NULL), 0);

    may_fetch_tables = true;
    struct rows_facts *facts = rows_facts_new(&source, roots);
    assert_int_equal(rows_view_prepare(&view, facts, NULL), 0);
    assert_int_equal(rows_view_switch(&view, facts, NULL), 0);
    for (const uint32_t *table = explorer_tables(&query); *table != EXPLORER_TABLES_END; table++)
        (void)dsdn_table_whole(&view.partial.state, *table);
    may_fetch_tables = false;
    late_questions = 0;

    json_t *expected = read_pages(route, whole, query), *got = read_pages(route, &view.partial.state, query);
    if (!json_equal(got, expected))
        fail_msg("%s: %.400s\ninstead of %.400s", route->name, json_dumps(got, 0), json_dumps(expected, 0));
    /* The ranking reads every worker, and each question is a round trip on a gateway's loop. */
    if (strcmp(route->name, "workers") == 0) assert_in_range(late_questions, 0, 2);
    json_decref(expected);
    json_decref(got);
    rows_view_free(&view);
    rows_source_free(&source);
}

static void compare_all(void)
{
    struct dsdn_roots roots;
    assert_int_equal(rows_server_advance(&server, engine, NULL, NULL), 0);
    assert_int_equal(dsdn_engine_root(engine, 1, &roots, NULL), 0);
    for (size_t i = 0; i < sizeof routes / sizeof *routes; i++) compare(&routes[i], &roots);
    rows_server_clear(&server);
}

static void begin(const uint8_t *genesis, size_t len)
{
    assert_int_equal(dsdn_engine_new(&dsdn_catalogue, NULL, &engine, NULL), 0);
    assert_int_equal(dsdn_engine_genesis(engine, genesis, len, NULL), 0);
}

static int apply(const uint8_t *bytes, size_t len)
{
    int rc = dsdn_prepare(&batch, &dsdn_catalogue, dsdn_engine_seed(engine), bytes, len, NULL);
    if (!rc) rc = dsdn_engine_judge(engine, &batch, &dsdn_certificate_verified, NULL);
    return rc ? rc : dsdn_engine_apply(engine, &batch, NULL);
}

static void compare_after_each_batch(const char *fixture)
{
    struct dsdn_source *source;
    struct dsdn_buffer buffer = {.len = 0};
    struct dsdn_record record;
    char path[4096];
    snprintf(path, sizeof path, "%s/replay-fixtures/%s", DSDN_SOURCE_DIR, fixture);
    assert_int_equal(dsdn_fixture_source_open(&dsdn_catalogue, path, &source, NULL), 0);
    begin(source->genesis.bytes, source->genesis.len);
    while (!dsdn_source_next(source, &buffer, &record, NULL)) {
        assert_int_equal(apply(record.batch, record.len), 0);
        compare_all();
    }
    dsdn_buffer_free(&buffer);
    dsdn_engine_free(engine);
    dsdn_source_close(source);
}

static int emit(void *self, const struct dsdn_generated_batch *next, struct dsdn_error *error)
{
    (void)self, (void)error;
    return apply(next->bytes, next->len);
}

static void compare_after_a_generated_log(void)
{
    const struct dsdn_generator_options options = {.seed = 6,
                                                   .events = 6000,
                                                   .signed_percent = 10,
                                                   .families = DSDN_GENERATE_ALL | DSDN_GENERATE_PAID,
                                                   .events_per_batch = 50,
                                                   .emit = emit,
                                                   .protocol = DSDN_PROTOCOL(6, 0, 0)};
    struct dsdn_genesis genesis;
    assert_int_equal(dsdn_generator_genesis_of(&options, &genesis, NULL), 0);
    begin(genesis.bytes, genesis.len);
    assert_int_equal(dsdn_generate(&options, NULL), 0);
    compare_all();
    dsdn_engine_free(engine);
    dsdn_genesis_free(&genesis);
}

static void a_partial_state_gives_the_same_answers(void **state)
{
    static const char *const fixtures[] = {"v4-delegation",     "v4-governance-lock",
                                           "committee-handoff", "fallback-layers",
                                           "v5-book",           "v5-auction"};
    (void)state;
    for (size_t i = 0; i < sizeof fixtures / sizeof *fixtures; i++) compare_after_each_batch(fixtures[i]);
    compare_after_a_generated_log();
    for (size_t i = 0; i < sizeof routes / sizeof *routes; i++)
        if (!routes[i].has_listed) fail_msg("the logs have nothing for %s", routes[i].name);
    dsdn_prepared_free(&batch);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_partial_state_gives_the_same_answers)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
