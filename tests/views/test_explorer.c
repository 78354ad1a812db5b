/* The explorer's routes, on the logs of fixtures: what they answer equals the state and the log. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/fixture/fixture.h"
#include "roles/gas/queries.h"
#include "roles/governance/queries.h"
#include "tests/support/scratch.h"
#include "views/reports/account.h"
#include "views/address.h"
#include "views/amounts.h"
#include "views/explorer/explorer.h"
#include "views/market/market.h"

#include <jansson.h>
#include <stdlib.h>

enum { BATCHES_MAX = 512, ANSWERS_MAX = 1 << 14 };

static struct dsdn_error error;
#define must(call) must_at((call), #call, __LINE__)
static void must_at(int rc, const char *call, int line)
{
    if (rc) fail_msg("line %d: %s: %s", line, call, error.message);
}

/* ---- a fixture behind an explorer ---- */

static struct {
    struct path directory;
    struct dsdn_source *source;
    struct dsdn_engine *engine;
    struct explorer *explorer;
    struct dsdn_buffer bytes[BATCHES_MAX];
    struct dsdn_prepared batches[BATCHES_MAX];
    uint32_t cnt;
    json_t *answers; /* keeps every answer until the fixture is closed */
} rig;

static const struct dsdn_state *state(void)
{
    return dsdn_engine_state(rig.engine);
}

static int read_again(void *self, uint64_t sequence, const struct dsdn_prepared **batch, struct dsdn_error *e)
{
    (void)self, (void)e;
    *batch = &rig.batches[sequence];
    return DSDN_OK;
}

static void open_without_explorer(const char *name)
{
    char path[4096];
    snprintf(path, sizeof path, "%s/replay-fixtures/%s", DSDN_SOURCE_DIR, name);
    memset(&rig, 0, sizeof rig);
    rig.directory = scratch_make();
    rig.answers = json_array();
    must(dsdn_fixture_source_open(&dsdn_catalogue, path, &rig.source, &error));
    must(dsdn_engine_new(&dsdn_catalogue, NULL, &rig.engine, &error));
    must(dsdn_engine_genesis(rig.engine, rig.source->genesis.bytes, rig.source->genesis.len, &error));
}

/* The explorer's log begins with the next batch. */
static void start_explorer(void)
{
    must(dsdn_engine_track(rig.engine, &error));
    must(explorer_new(&(struct explorer_options){rig.directory.text, read_again, NULL}, rig.engine, &rig.explorer, &error));
}

static void open_fixture(const char *name)
{
    open_without_explorer(name);
    start_explorer();
}

static bool next_batch(void)
{
    struct dsdn_record record;
    assert_true(rig.cnt < BATCHES_MAX);
    if (dsdn_source_next(rig.source, &rig.bytes[rig.cnt], &record, &error) == DSDN_E_AGAIN) return false;
    struct dsdn_prepared *p = &rig.batches[rig.cnt++];
    must(dsdn_prepare(p, &dsdn_catalogue, dsdn_engine_seed(rig.engine), record.batch, record.len, &error));
    must(dsdn_engine_judge(rig.engine, p, &dsdn_certificate_verified, &error));
    must(rig.explorer ? explorer_apply(rig.explorer, p, &error) : dsdn_engine_apply(rig.engine, p, &error));
    dsdn_engine_seen(rig.engine);
    return true;
}

static void play(const char *name)
{
    open_fixture(name);
    while (next_batch()) {}
}

static void close_fixture(void)
{
    for (uint32_t i = 0; i < BATCHES_MAX; i++) {
        dsdn_prepared_free(&rig.batches[i]);
        dsdn_buffer_free(&rig.bytes[i]);
    }
    json_decref(rig.answers);
    explorer_free(rig.explorer);
    dsdn_engine_free(rig.engine);
    dsdn_source_close(rig.source);
    scratch_remove(&rig.directory);
}

/* ---- asking ---- */

static int try_page(const char *route, const char *text, const json_t *cursor, json_t **answer)
{
    struct explorer_query query;
    struct dsdn_text t;
    char number[24];
    snprintf(number, sizeof number, "%lld", (long long)json_integer_value(cursor));
    dsdn_text_init(&t, 8 << 20, 0);
    int rc = explorer_parse(&query, route, text, cursor ? number : NULL, &error);
    if (!rc) /* a route that claims to need only the state gets nothing else */
        rc = explorer_cost(&query) == EXPLORER_STATE ? explorer_answer_state(state(), &query, &t, &error)
                                                     : explorer_answer(rig.explorer, &query, &t, &error);
    *answer = rc ? NULL : json_loads(t.bytes, JSON_REJECT_DUPLICATES, NULL);
    if (!rc && !*answer) fail_msg("not JSON: %s", t.bytes);
    if (!rc) json_array_append_new(rig.answers, *answer);
    dsdn_text_free(&t);
    return rc;
}

static json_t *ask(const char *route, const char *text)
{
    json_t *answer;
    must(try_page(route, text, NULL, &answer));
    return answer;
}

static int refusal(const char *route, const char *text)
{
    json_t *answer;
    return try_page(route, text, NULL, &answer);
}

/* The lists of all pages, joined.  `member` names the object that has the list, unless it is NULL. */
static json_t *ask_all(const char *route, const char *text, const char *member)
{
    json_t *all = json_array(), *page, *cursor = NULL;
    json_array_append_new(rig.answers, all);
    do {
        must(try_page(route, text, cursor, &page));
        if (member) page = json_object_get(page, member);
        json_array_extend(all, json_object_get(page, "list"));
        cursor = json_object_get(page, "next");
        assert_true(json_array_size(all) < ANSWERS_MAX);
    } while (!json_is_null(cursor));
    return all;
}

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    if (!text) fail_msg("no text \"%s\"", key);
    return text;
}

static int64_t number_of(const json_t *object, const char *key)
{
    const json_t *value = json_object_get(object, key);
    return json_is_integer(value) ? json_integer_value(value) : strtoll(text_of(object, key), NULL, 10);
}

static const char *hex(const uint8_t id[32])
{
    static char texts[4][65];
    static unsigned next;
    char *text = texts[next++ % 4];
    dsdn_hex_encode(id, 32, text);
    return text;
}

static bool has(const json_t *list, const char *key, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcmp(text_of(json_array_get(list, i), key), text) == 0) return true;
    return false;
}

static bool finds(const char *kind, const char *id, const char *format, ...) __attribute__((format(printf, 3, 4)));
static bool finds(const char *kind, const char *id, const char *format, ...)
{
    char text[EXPLORER_TEXT_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    const json_t *results = json_object_get(ask("search", text), "results");
    for (size_t i = 0; i < json_array_size(results); i++)
        if (!strcmp(text_of(json_array_get(results, i), "kind"), kind) && !strcmp(text_of(json_array_get(results, i), "id"), id)) return true;
    return false;
}

/* ---- what holds of every log ---- */

static bool found_by_id_and_address[DSDN_EVENTS_MAX];

static void check_transaction(const struct dsdn_prepared *p, uint32_t number, uint64_t first_event, const json_t *listed)
{
    const struct dsdn_prepared_bundle *b = &p->bundles[number];
    char place[48], ordinal[24];
    uint8_t id[32];
    snprintf(place, sizeof place, "%llu.%u", (unsigned long long)p->batch.header.sequence, number);
    assert_int_equal(number_of(listed, "sequence"), p->batch.header.sequence);
    assert_int_equal(number_of(listed, "bundle"), number);
    const json_t *events = ask_all("transaction", place, NULL);
    assert_int_equal(json_array_size(events), b->op_cnt);
    for (uint32_t i = 0; i < b->op_cnt; i++)
        assert_string_equal(text_of(json_array_get(events, i), "outcome"), dsdn_outcome_name(DSDN_OUTCOME_NUMBER(p->outcomes[b->first_op + i])));
    assert_true(finds("transaction", place, "%s.0", place));
    if (b->bundle.kind == DSDN_BUNDLE_AUTHORITY) return;
    dsdn_bundle_message(p->batch.header.genesis, &b->bundle, id);
    assert_string_equal(text_of(listed, "id"), hex(id));
    assert_true(finds("transaction", hex(id), "%.7s", hex(id)));
    const json_t *found = ask("transaction", hex(id));
    if (p->outcomes[b->first_op] == DSDN_OUTCOME_OK) assert_int_equal(number_of(found, "sequence"), p->batch.header.sequence);
    snprintf(ordinal, sizeof ordinal, "%llu", (unsigned long long)(first_event + b->first_op + b->op_cnt - 1));
    if (p->ops[b->first_op + b->op_cnt - 1].event == dsdn_EVENT_fee_offered) return; /* histories leave it out */
    assert_true(has(ask_all("history", hex(b->bundle.author), "history"), "ordinal", ordinal));
    for (uint32_t i = b->first_op; i < b->first_op + b->op_cnt; i++) found_by_id_and_address[p->ops[i].event] |= p->outcomes[i] == DSDN_OUTCOME_OK;
}

static void check_log(void)
{
    const json_t *batches = ask_all("batches", NULL, NULL), *transactions = ask_all("transactions", NULL, NULL);
    const json_t *points = json_object_get(ask("charts", NULL), "points");
    size_t left = json_array_size(transactions);
    int64_t fees = 0, batch_fees = 0, events = 0, charted = 0;
    assert_int_equal(json_array_size(batches), rig.cnt);
    for (uint32_t i = 0; i < rig.cnt; i++) {
        const struct dsdn_prepared *p = &rig.batches[i];
        char sequence[24];
        snprintf(sequence, sizeof sequence, "%u", i);
        assert_string_equal(text_of(json_array_get(batches, rig.cnt - 1 - i), "hash"), hex(p->batch.hash));
        assert_true(finds("batch", sequence, "#%u", i) && finds("batch", sequence, " %.12s... ", hex(p->batch.hash)));
        assert_int_equal(json_array_size(ask_all("batch", hex(p->batch.hash), NULL)), p->bundle_cnt);
        batch_fees += number_of(ask("batch", sequence), "gas_fees");
        for (uint32_t number = 0; number < p->bundle_cnt; number++) {
            check_transaction(p, number, (uint64_t)events, json_array_get(transactions, --left));
            fees += number_of(json_array_get(transactions, left), "gas_fee");
        }
        events += p->op_cnt;
    }
    for (size_t i = 0; i < json_array_size(points); i++) charted += number_of(json_array_get(points, i), "events");
    assert_int_equal(left, 0);
    assert_int_equal(charted, events);
    assert_int_equal(fees, batch_fees);
    if (!state()->tables[dsdn_TABLE_lease].live_cnt) assert_int_equal(fees, dsdn_fee_totals(state()).fees); /* proofs pay further fees */
}

static void check_accounts(void)
{
    const json_t *list = ask_all("accounts", NULL, NULL);
    int64_t previous = INT64_MAX;
    assert_int_equal(json_array_size(list), state()->tables[dsdn_TABLE_account].live_cnt);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *entry = json_array_get(list, i);
        const char *address = text_of(entry, "address");
        int64_t balance = number_of(entry, "balance") + number_of(entry, "vesting"), staked = 0;
        uint8_t key[32];
        must(address_parse("it", address, key, &error));
        assert_true(balance <= previous && (uint64_t)balance == dsdn_chain_balance(state(), key));
        previous = balance;
        assert_true(finds("account", hex(key), "%s", address) && finds("account", hex(key), "%.12s\u2026", address));
        const struct dsdn_table *stakes = &state()->tables[dsdn_TABLE_stake];
        for (uint32_t row = 0; row < stakes->row_end; row++)
            if (dsdn_table_live(stakes, row) && dsdn_equal32(dsdn_stake_at(state(), row)->staker, key)) staked += (int64_t)dsdn_stake_at(state(), row)->amount;
        assert_int_equal(number_of(ask("account", address), "staked"), staked);
    }
}

static void check_storage(void)
{
    const struct dsdn_state *s = state();
    uint64_t stored = 0, chunks = 0;
    assert_int_equal(json_array_size(ask_all("nodes", NULL, NULL)), s->tables[dsdn_TABLE_node].live_cnt);
    assert_int_equal(json_array_size(ask_all("files", NULL, NULL)), s->tables[dsdn_TABLE_object].live_cnt);
    for (uint32_t row = 0; row < s->tables[dsdn_TABLE_node].row_end; row++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, row);
        stored += n->used_bytes;
        assert_true(finds("node", hex(n->id), "%.6s", hex(n->id)));
        assert_int_equal(number_of(json_object_get(ask("node", hex(n->id)), "node"), "used_bytes"), n->used_bytes);
    }
    const json_t *services = ask_all("subsidy", NULL, NULL);
    assert_int_equal(json_array_size(services), s->tables[dsdn_TABLE_service].live_cnt);
    for (uint32_t row = 0; row < json_array_size(services); row++)
        assert_int_equal(number_of(json_object_get(json_array_get(services, json_array_size(services) - 1 - row), "service"), "paid"),
                         dsdn_service_at(s, row)->paid);
    assert_int_equal(number_of(ask("overview", NULL), "stored"), stored);
    for (uint32_t row = 0; row < s->tables[dsdn_TABLE_object].row_end; row++) {
        const struct dsdn_row_object *o = dsdn_object_at(s, row);
        assert_true(finds("file", hex(o->object), "%.8s", hex(dsdn_zero32(o->root) ? o->object : o->root)));
        assert_true(has(ask_all("history", hex(o->object), "history"), "type", "ObjectDeclared"));
        chunks += json_array_size(ask_all("file", hex(o->object), NULL));
    }
    assert_int_equal(chunks, s->tables[dsdn_TABLE_chunk_slot].live_cnt);
    for (uint32_t row = 0; row < s->tables[dsdn_TABLE_workload].row_end; row++) {
        if (!dsdn_table_live(&s->tables[dsdn_TABLE_workload], row)) continue;
        const uint8_t *key = dsdn_workload_at(s, row)->workload;
        assert_true(finds("workload", hex(key), "%.8s", hex(key)));
        assert_true(has(ask_all("workload", hex(key), "history"), "type", "WorkloadSubmitted"));
    }
}

static void test_every_route_agrees_with_the_log(void **unused)
{
    (void)unused;
    static const char *const names[] = {"v3-gas-offers", "v3-gas-forced", "nonce-window", "paid-work", "object-names", "batch-empty",
                                        "unbonding-sixteen", "vesting", "v4-delegation", "v4-delegation-limits", "v4-subsidy", "v4-jail"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        play(names[i]);
        check_log();
        check_accounts();
        check_storage();
        close_fixture();
    }
    static const uint32_t kinds[] = {dsdn_EVENT_transfer,    dsdn_EVENT_stake_deposited,  dsdn_EVENT_stake_withdraw_requested, dsdn_EVENT_delegated,
                                     dsdn_EVENT_undelegated, dsdn_EVENT_unjail_requested, dsdn_EVENT_execution_committed};
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) assert_true(found_by_id_and_address[kinds[i]]);
}

/* ---- histories of files ---- */

static size_t accepted_in_log(uint32_t event)
{
    size_t cnt = 0;
    for (const struct dsdn_prepared *p = rig.batches; p < rig.batches + rig.cnt; p++)
        for (uint32_t op = 0; op < p->op_cnt; op++) cnt += p->ops[op].event == event && p->outcomes[op] == DSDN_OUTCOME_OK;
    return cnt;
}

static size_t accepted_in_history(const uint8_t key[32], uint32_t event)
{
    json_t *history = ask_all("history", hex(key), "history"), *entry;
    size_t i, cnt = 0;
    json_array_foreach(history, i, entry)
        cnt += !strcmp(text_of(entry, "type"), dsdn_event_table.events[event].name) && !strcmp(text_of(entry, "outcome"), "OK");
    return cnt;
}

static void expect_all_in_histories_of_files(uint32_t event)
{
    size_t cnt = 0;
    for (uint32_t row = 0; row < state()->tables[dsdn_TABLE_object].row_end; row++) cnt += accepted_in_history(dsdn_object_at(state(), row)->object, event);
    assert_true(cnt > 0);
    assert_int_equal(cnt, accepted_in_log(event));
}

/* The last removal of a deleted chunk also removes the row that leads to its file. */
static void test_history_has_events_that_remove_a_chunk(void **unused)
{
    (void)unused;
    static const char *const names[] = {"object-anew", "chunk-place", "v3-rent-declared"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        play(names[i]);
        expect_all_in_histories_of_files(dsdn_EVENT_delete_requested);
        if (accepted_in_log(dsdn_EVENT_replica_removed)) expect_all_in_histories_of_files(dsdn_EVENT_replica_removed);
        close_fixture();
    }
}

static void test_history_has_the_uses_of_a_program(void **unused)
{
    (void)unused;
    play("v5-auction");
    const uint8_t *module = dsdn_model_at(state(), 0)->module;
    assert_int_equal(accepted_in_history(module, dsdn_EVENT_model_published), 1);
    assert_int_equal(accepted_in_history(module, dsdn_EVENT_workload_submitted), 1);
    close_fixture();
}

static void test_trimmed_log_finds_earlier_workloads(void **unused)
{
    (void)unused;
    char key[65];
    open_without_explorer("paid-work");
    while (!state()->tables[dsdn_TABLE_workload].live_cnt) assert_true(next_batch());
    dsdn_hex_encode(dsdn_workload_at(state(), 0)->workload, 32, key);
    start_explorer();
    while (next_batch()) {}
    assert_true(finds("workload", key, "%.8s", key));
    assert_false(finds("account", key, "%s", key));
    close_fixture();
}

/* ---- validators and delegators ---- */

/* Returns the one delegator that deposited this many tokens. */
static const char *delegator_of(uint64_t tokens, char out[65])
{
    for (uint32_t row = 0; row < state()->tables[dsdn_TABLE_delegation].row_end; row++)
        if (dsdn_delegation_at(state(), row)->deposited == tokens * 100000000) dsdn_hex_encode(dsdn_delegation_at(state(), row)->delegator, 32, out);
    return out;
}

static void expect_rewards(const char *delegator, const char *expected)
{
    const json_t *epochs = ask_all("delegator_rewards", delegator, NULL);
    char text[256] = "";
    for (size_t i = json_array_size(epochs); i--;)
        if (number_of(json_array_get(epochs, i), "reward"))
            snprintf(text + strlen(text), sizeof text - strlen(text), "%s ", text_of(json_array_get(epochs, i), "reward"));
    assert_string_equal(text, expected);
}

/* The example of docs/rules/delegation.md: a reward, a full exit and a slash of 10 %. */
static void test_rewards_by_epoch(void **unused)
{
    (void)unused;
    char ada[65], bert[65];
    open_fixture("v4-delegation");
    assert_true(next_batch());
    delegator_of(30000, ada);
    delegator_of(20000, bert);
    while (next_batch()) {
        const json_t *epochs = ask_all("delegator_rewards", ada, NULL);
        int64_t sum = 0;
        for (size_t i = 0; i < json_array_size(epochs); i++) sum += number_of(json_array_get(epochs, i), "reward");
        assert_int_equal(sum, number_of(ask("rewards", ada), "rewards_total"));
    }
    expect_rewards(ada, "27000000000 -302700000000 ");
    expect_rewards(bert, "18000000000 ");
    const json_t *delegation = json_array_get(json_object_get(ask("delegations", ada), "delegations"), 0);
    assert_int_equal(number_of(delegation, "amount"), 2724300000000);
    const json_t *epochs = ask_all("validator_rewards", text_of(delegation, "validator"), NULL);
    assert_true(has(epochs, "earned", "100000000001"));
    assert_string_equal(text_of(ask("validator", text_of(delegation, "validator")), "description"), "<b>text</b>");
    close_fixture();
}

/* Each full exit removes the delegation's row.  The reward of the first stay must outlast the later ones. */
static void test_rewards_outlast_exits(void **unused)
{
    (void)unused;
    char ada[65];
    open_fixture("v4-delegation-returns");
    assert_true(next_batch());
    delegator_of(50000, ada);
    while (next_batch()) {}
    expect_rewards(ada, "50000000000 ");
    close_fixture();
}

static void test_trimmed_log_shows_only_its_own_rewards(void **unused)
{
    (void)unused;
    char ada[65], bert[65], vera[65];
    open_without_explorer("v4-delegation");
    assert_true(next_batch());
    delegator_of(30000, ada);
    delegator_of(20000, bert);
    while (!number_of(ask("rewards", ada), "rewards_total")) assert_true(next_batch());
    dsdn_hex_encode(dsdn_standing_at(state(), 0)->validator, 32, vera);
    start_explorer();
    while (next_batch()) {}
    expect_rewards(ada, "-302700000000 ");
    expect_rewards(bert, "");
    json_t *epochs = ask_all("validator_rewards", vera, NULL), *epoch;
    size_t i;
    assert_true(json_array_size(epochs) > 0);
    json_array_foreach(epochs, i, epoch) assert_true(number_of(epoch, "epoch_ms") > 0 && number_of(epoch, "earned") == 0);
    close_fixture();
}

static void test_leaderboard(void **unused)
{
    (void)unused;
    bool saw_miss = false, saw_jail = false;
    open_fixture("v4-jail");
    while (next_batch()) {
        const struct dsdn_sys_row_validator *active[16];
        const json_t *list = ask_all("validators", NULL, NULL);
        for (uint32_t i = dsdn_chain_validators(state(), active, 16); i--;) {
            const json_t *entry = json_array_get(list, i);
            const struct account_validator v = account_validator(state(), active[i]->id);
            const char *windows = text_of(entry, "windows");
            uint64_t misses = 0;
            assert_string_equal(text_of(entry, "validator"), hex(active[i]->id));
            assert_int_equal(number_of(entry, "power"), active[i]->stake);
            for (const char *mark = windows; *mark; mark++) misses = misses << 1 | (*mark == '0');
            assert_int_equal(misses, v.standing->misses);
            saw_miss |= misses != 0;
            assert_true(finds("validator", hex(v.key), "%.*s", (int)v.name.len, (const char *)v.name.bytes));
        }
        saw_jail |= has(list, "status", "jailed");
    }
    assert_true(saw_miss && saw_jail);
    close_fixture();
}

/* ---- governance ---- */

static void test_proposals_are_hidden_in_bootstrap(void **unused)
{
    (void)unused;
    bool saw_hidden = false, saw_vote = false;
    open_fixture("v4-governance-modes");
    while (next_batch()) {
        const struct dsdn_table *proposals = &state()->tables[dsdn_TABLE_proposal];
        bool shown = dsdn_governance_mode(state()) != DSDN_MODE_BOOTSTRAP;
        assert_int_equal(json_is_true(json_object_get(json_object_get(ask("head", NULL), "head"), "governance")), shown);
        assert_int_equal(finds("proposal", "1", "1"), shown && proposals->live_cnt);
        if (!shown) {
            assert_true(refusal("proposals", NULL) == DSDN_E_NOT_FOUND && refusal("proposal", "1") == DSDN_E_NOT_FOUND);
            saw_hidden |= proposals->live_cnt > 0;
            continue;
        }
        const json_t *list = ask_all("proposals", NULL, NULL);
        assert_int_equal(json_array_size(list), proposals->live_cnt);
        for (uint32_t number = 1; number <= proposals->live_cnt; number++) {
            const struct dsdn_row_proposal *p = dsdn_proposal_of(state(), number);
            char id[24];
            snprintf(id, sizeof id, "%u", number);
            assert_int_equal(number_of(json_object_get(json_array_get(list, proposals->live_cnt - number), "votes"), "yes"), p->yes);
            assert_string_equal(text_of(json_object_get(ask("proposal", id), "submission"), "author"), hex(p->proposer));
            if (p->yes) assert_true(saw_vote = has(ask_all("proposal", id, "history"), "type", "VoteCast"));
        }
    }
    assert_true(saw_hidden && saw_vote);
    close_fixture();
}

/* ---- refusals ---- */

static void test_refusals(void **unused)
{
    (void)unused;
    static const char nobody[] = "1111111111111111111111111111111111111111111111111111111111111111";
    char address[ADDRESS_TEXT_LEN];
    json_t *answer, *far = json_integer(1000000);
    play("v3-gas-offers");
    static const char *const by_id[] = {"batch", "transaction", "validator", "node", "file", "workload"};
    for (size_t i = 0; i < sizeof by_id / sizeof *by_id; i++) {
        assert_int_equal(refusal(by_id[i], nobody), DSDN_E_NOT_FOUND);
        assert_int_equal(refusal(by_id[i], "<x>"), DSDN_E_USAGE);
        assert_int_equal(refusal(by_id[i], NULL), DSDN_E_USAGE);
    }
    assert_int_equal(refusal("batch", "18446744073709551615"), DSDN_E_NOT_FOUND);
    assert_int_equal(refusal("transaction", "0.4294967296"), DSDN_E_NOT_FOUND);
    assert_int_equal(refusal("nothing", NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(refusal("proposals", NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(refusal("search", " .."), DSDN_E_USAGE);
    assert_int_equal(try_page("accounts", NULL, far, &answer), DSDN_E_USAGE);
    assert_int_equal(json_array_size(json_object_get(ask("search", nobody), "results")), 0);
    assert_int_equal(json_array_size(json_object_get(ask("delegations", nobody), "delegations")), 0);
    assert_int_equal(json_array_size(json_object_get(ask("unbonding", nobody), "unbonding")), 0);
    address_text(dsdn_account_at(state(), 0)->account, address);
    address[60] = address[60] == 'q' ? 'p' : 'q';
    assert_int_equal(refusal("search", address), DSDN_E_USAGE);
    json_decref(far);
    close_fixture();
}

/* ---- the market ---- */

static void assert_members(const json_t *object, const char *expected)
{
    json_t *members = json_loads(expected, 0, NULL), *value;
    const char *key;
    assert_non_null(members);
    json_object_foreach(members, key, value)
        if (!json_equal(json_object_get(object, key), value)) fail_msg("%s is wrong in %s", key, json_dumps(object, 0));
    json_decref(members);
}

static void test_market_figures_of_auctions(void **unused)
{
    (void)unused;
    play("v5-auction"); /* the first winner stalls; the second is paid 10 tokens */
    assert_members(json_object_get(ask("market", NULL), "figures"),
                   "{\"auctions\": 1, \"auctions_open\": 0, \"auctions_awarded\": 1, \"auctions_completed\": 1, \"dispute_bps\": 0, "
                   "\"volume\": \"1000000000\", \"customers\": 1, \"repeat_customers\": 0, \"models\": 1, \"inferences\": 0, \"workers\": 2}");
    json_t *workers = ask_all("workers", NULL, NULL), *best = json_array_get(workers, 0);
    assert_members(best, "{\"reputation\": 5238, \"results\": 1, \"success_bps\": 10000, \"attestation\": null}"); /* 110 / 210 */
    assert_members(json_array_get(workers, 1), "{\"reputation\": 4173, \"results\": 0, \"success_bps\": 0}");        /* 100 / 239.6 */
    assert_int_equal(json_array_size(ask_all("workers", text_of(best, "operator"), NULL)), 1);
    assert_members(json_array_get(json_object_get(ask("search", "DIGITS"), "results"), 0), "{\"kind\": \"market\", \"name\": \"digits\"}");
    close_fixture();

    play("v5-task-vote");
    assert_members(json_object_get(ask("market", NULL), "figures"), "{\"auctions_disputed\": 1, \"dispute_bps\": 10000}");
    close_fixture();
}

static void test_market_lists(void **unused)
{
    (void)unused;
    open_fixture("v5-book");
    assert_true(next_batch());
    assert_members(json_array_get(ask_all("book", NULL, NULL), 0), "{\"side\": \"offer\", \"tier\": \"gold\", \"slots\": 1, \"price\": \"100000000\"}");
    assert_members(json_object_get(ask("market", NULL), "figures"), "{\"offers\": 1, \"offered_slots\": 1, \"orders\": 0, \"contracts_running\": 1}");
    while (next_batch()) {}
    assert_members(json_array_get(ask_all("contracts", NULL, NULL), 0), "{\"state\": \"breached\", \"windows\": 8, \"failed\": 5, \"earned\": \"56250000\"}");
    assert_members(json_object_get(ask("market", NULL), "figures"), "{\"offers\": 0, \"contracts_breached\": 1, \"volume\": \"56250000\"}");
    assert_int_equal(refusal("book", "<x>"), DSDN_E_USAGE);
    close_fixture();

    play("v3-gas-offers");
    assert_int_equal(refusal("market", NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(refusal("workers", NULL), DSDN_E_NOT_FOUND);
    close_fixture();
}

static void test_market_pages_follow_each_other(void **unused)
{
    (void)unused;
    play("v5-auction");
    json_t *all = ask_all("workers", NULL, NULL);
    for (uint64_t cursor = 0; cursor < 3; cursor++) {
        struct dsdn_text t;
        dsdn_text_init(&t, 1 << 16, 0);
        dsdn_text_open(&t, '{');
        must(market_put_list(&t, &(struct market_query){state(), dsdn_head(state())->time_ms, MARKET_WORKERS, .cursor = cursor, .page = 1}, &error));
        dsdn_text_close(&t, '}');
        json_t *page = json_loads(t.bytes, 0, NULL), *list = json_object_get(page, "list");
        assert_int_equal(json_array_size(list), cursor < 2);
        assert_true(cursor == 2 || json_equal(json_array_get(list, 0), json_array_get(all, cursor)));
        assert_members(page, cursor ? "{\"next\": null}" : "{\"next\": 1}");
        json_decref(page);
        dsdn_text_free(&t);
    }
    close_fixture();
}

static void test_committee_and_fallback(void **unused)
{
    (void)unused;
    play("committee-handoff");
    json_t *committees = ask_all("committee", NULL, NULL), *entry;
    size_t i, members = 0;
    assert_int_equal(json_array_size(committees), state()->tables[dsdn_sys_TABLE_committee].live_cnt);
    json_array_foreach(committees, i, entry) members += json_array_size(json_object_get(entry, "members"));
    assert_true(members && members == state()->tables[dsdn_sys_TABLE_committee_member].live_cnt);
    assert_members(json_object_get(json_array_get(committees, 0), "committee"), "{\"state\": 1}");
    close_fixture();

    play("fallback-layers");
    json_t *layers = ask("fallback", NULL);
    size_t quorum = json_array_size(json_object_get(layers, "quorum")), emergency = json_array_size(json_object_get(layers, "emergency"));
    assert_true(quorum == 3 && quorum + emergency == state()->tables[dsdn_sys_TABLE_quorum_member].live_cnt);
    assert_true(state()->tables[dsdn_TABLE_fallback].live_cnt > 0);
    assert_int_equal(json_array_size(ask_all("fallback", NULL, NULL)), state()->tables[dsdn_TABLE_fallback].live_cnt);
    close_fixture();
}

/* ---- figures ---- */

static void test_cost_of_a_transaction(void **unused)
{
    (void)unused;
    play("v3-gas-offers");
    assert_members(ask("transaction", "0.0"),
                   "{\"kind\": \"pool\", \"nonce\": \"1\", \"valid_until_ms\": null, \"bytes\": 195, \"gas\": 29120, \"gas_fee\": \"291200\", "
                   "\"balance_change\": \"-1\", \"event_count\": 2, \"rejected\": 0}");
    assert_members(ask("transaction", "1.0"), "{\"gas_fee\": \"0\", \"balance_change\": \"0\", \"rejected\": 2}"); /* out of gas */
    assert_members(ask("batch", "3"), "{\"transactions\": 1, \"events\": 2, \"rejected\": 1, \"gas_fees\": \"232960\"}");
    assert_members(json_object_get(json_array_get(ask_all("batch", "0", NULL), 0), "event"), "{\"type\": \"Transfer\"}");
    assert_members(ask("transaction", text_of(ask("transaction", "4.0"), "id")), "{\"sequence\": 3}"); /* 4.0 repeats 3.0 */
    assert_int_equal(refusal("transaction", "0.1"), DSDN_E_NOT_FOUND);
    assert_false(finds("transaction", "0.1", "0.1"));

    const json_t *payee = json_object_get(json_array_get(ask_all("transaction", "0.0", NULL), 1), "payload");
    assert_true(has(ask_all("history", text_of(payee, "to"), "history"), "ordinal", "1"));
    assert_false(has(ask_all("history", text_of(ask("transaction", "0.0"), "author"), "history"), "type", "FeeOffered"));
    close_fixture();
}

static const char *sentence_of(const json_t *event)
{
    static char out[1024];
    size_t i, len = 0;
    const json_t *part;
    json_array_foreach(json_object_get(event, "summary"), i, part) len += (size_t)snprintf(out + len, sizeof out - len, "%s", text_of(part, "text"));
    return out;
}

/* Returns the oldest event of a history whose sentence begins with the text. */
static const json_t *told(const char *key, const char *text)
{
    const json_t *history = ask_all("history", key, "history");
    for (size_t i = json_array_size(history); i--;)
        if (strncmp(sentence_of(json_array_get(history, i)), text, strlen(text)) == 0) return json_array_get(history, i);
    fail_msg("no \"%s\" in the history of %s", text, key);
    return NULL;
}

static void test_history_tells_a_transfer_from_both_sides(void **unused)
{
    (void)unused;
    play("v3-gas-offers");
    const json_t *transfer = json_array_get(ask_all("transaction", "0.0", NULL), 1);
    const char *from = text_of(transfer, "author"), *to = text_of(json_object_get(transfer, "payload"), "to");
    const json_t *sent = told(from, "Sent 0.00000001 NUSA to dsdn1"), *received = told(to, "Received 0.00000001 NUSA from dsdn1");
    assert_string_equal(text_of(json_array_get(json_object_get(sent, "summary"), 1), "id"), to);
    assert_string_equal(text_of(json_array_get(json_object_get(received, "summary"), 1), "id"), from);
    assert_int_equal(number_of(sent, "balance_change"), -1);
    assert_int_equal(number_of(received, "balance_change"), 1);
    assert_int_equal(number_of(told(to, "Tried to send "), "balance_change"), 0);
    close_fixture();
}

static void test_history_of_an_operator_has_the_rewards_of_its_node(void **unused)
{
    (void)unused;
    open_fixture("v3-gas-reward");
    const struct dsdn_table *receipts = &state()->tables[dsdn_TABLE_receipt];
    while (!receipts->live_cnt || !dsdn_receipt_at(state(), 0)->paid) assert_true(next_batch());
    const struct dsdn_row_receipt *receipt = dsdn_receipt_at(state(), 0);
    char text[160], tokens[AMOUNT_TEXT_LEN];
    snprintf(text, sizeof text, "Claimed a reward of %s NUSA", decimal_text(receipt->paid, 8, 0, tokens));
    assert_in_range(number_of(told(hex(receipt->payee), text), "balance_change"), receipt->paid / 2, receipt->paid);
    close_fixture();
}

static void test_economy_and_a_file(void **unused)
{
    (void)unused;
    open_fixture("v4-tariff");
    for (int i = 0; i < 6; i++) assert_true(next_batch());
    const json_t *economy = ask("economy", NULL), *tariff = json_object_get(economy, "tariff");
    assert_members(economy, "{\"reward_pool\": {\"size\": \"100000000000\", \"minted\": \"36000000000\"}}");
    assert_members(tariff, "{\"mode\": \"live\"}");
    assert_members(json_object_get(tariff, "storage"), "{\"nano_usd\": \"100000000\", \"shadow\": \"7200000\", \"charged\": \"6000000\"}");
    assert_members(json_object_get(tariff, "compute"), "{\"nano_usd\": \"50000000\", \"charged\": \"1440\"}");
    assert_members(ask("overview", NULL), "{\"protocol\": \"4.0.0\", \"first\": 0, \"transactions\": 5, \"events\": 6, \"files\": 1}");
    const json_t *file = json_array_get(ask_all("files", NULL, NULL), 0);
    assert_members(file, "{\"size\": 1000, \"chunks\": 1, \"copies\": 1, \"public\": false, \"encrypted\": true, \"deleted\": false, \"bucket\": false}");
    assert_string_equal(text_of(ask("file", text_of(file, "id")), "key"), text_of(file, "key"));
    close_fixture();
}

static void test_charts_cover_the_period_asked_for(void **unused)
{
    (void)unused;
    static const struct {
        const char *period_ms;
        int64_t step_ms;
        size_t points;
    } cases[] = {{"0", 1000, 1}, {"96000", 1000, 97}, {"96001", 2000, 49}, {"3600000", 60000, 61}};
    play("v4-delegation");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const json_t *chart = ask("charts", cases[i].period_ms), *points = json_object_get(chart, "points");
        const json_t *last = json_array_get(points, cases[i].points - 1);
        const struct dsdn_row_supply *supply = dsdn_supply_at(state(), 0);
        assert_int_equal(number_of(chart, "step_ms"), cases[i].step_ms);
        assert_int_equal(json_array_size(points), cases[i].points);
        assert_int_equal(number_of(json_array_get(points, 0), "events"), 0); /* the last two hours have none */
        assert_int_equal(number_of(last, "time_ms"), dsdn_head(state())->time_ms);
        assert_int_equal(number_of(last, "bonded"), supply->staked + supply->delegated);
        assert_int_equal(number_of(last, "treasury"), supply->treasury);
    }
    json_t *points = json_object_get(ask("charts", NULL), "points"), *point;
    size_t i;
    int64_t rejected = 0;
    json_array_foreach(points, i, point) rejected += number_of(point, "rejected");
    assert_int_equal(rejected, 1);
    assert_int_equal(refusal("charts", "-1"), DSDN_E_USAGE);
    close_fixture();
}

static void test_search_of_nodes(void **unused)
{
    (void)unused;
    play("node-versions");
    const json_t *results = json_object_get(ask("search", "TH RA"), "results");
    assert_int_equal(json_array_size(results), 1);
    assert_members(json_array_get(results, 0), "{\"kind\": \"node\", \"name\": \"north rack\"}");
    const char *id = text_of(json_array_get(results, 0), "id");
    assert_true(finds("node", id, "%.4s", id) && finds("node", id, "0x%.5s", id));
    assert_false(finds("node", id, "%.3s", id));
    assert_false(finds("node", id, "%.4s%c", id, id[4] == '0' ? '1' : '0'));
    close_fixture();
}

static void test_files_come_and_go_and_are_locked(void **unused)
{
    (void)unused;
    for (int locks = 0; locks < 2; locks++) {
        bool saw_erased = false, saw_locked = false;
        open_fixture(locks ? "v6-lock" : "v6-deposits");
        while (next_batch()) {
            const struct dsdn_table *objects = &state()->tables[dsdn_TABLE_object];
            json_t *list = ask_all("files", NULL, NULL);
            assert_int_equal(json_array_size(list), objects->live_cnt);
            saw_erased |= objects->live_cnt < objects->row_end;
            for (size_t i = 0; i < json_array_size(list); i++) {
                const json_t *file = json_array_get(list, i);
                assert_string_equal(text_of(ask("file", text_of(file, "id")), "id"), text_of(file, "id"));
                saw_locked |= json_object_get(file, "locked_ms") != NULL;
            }
        }
        assert_true(locks ? saw_locked : saw_erased);
        close_fixture();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_route_agrees_with_the_log),
        cmocka_unit_test(test_rewards_by_epoch),
        cmocka_unit_test(test_leaderboard),
        cmocka_unit_test(test_proposals_are_hidden_in_bootstrap),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_market_figures_of_auctions),
        cmocka_unit_test(test_market_lists),
        cmocka_unit_test(test_market_pages_follow_each_other),
        cmocka_unit_test(test_committee_and_fallback),
        cmocka_unit_test(test_rewards_outlast_exits),
        cmocka_unit_test(test_history_has_events_that_remove_a_chunk),
        cmocka_unit_test(test_history_has_the_uses_of_a_program),
        cmocka_unit_test(test_trimmed_log_shows_only_its_own_rewards),
        cmocka_unit_test(test_trimmed_log_finds_earlier_workloads),
        cmocka_unit_test(test_history_tells_a_transfer_from_both_sides),
        cmocka_unit_test(test_history_of_an_operator_has_the_rewards_of_its_node),
        cmocka_unit_test(test_files_come_and_go_and_are_locked),
        cmocka_unit_test(test_cost_of_a_transaction),
        cmocka_unit_test(test_economy_and_a_file),
        cmocka_unit_test(test_charts_cover_the_period_asked_for),
        cmocka_unit_test(test_search_of_nodes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
