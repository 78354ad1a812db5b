/* A minimized fixture still has the rows that tell one rule from another. */
#include "tests/support/scratch.h"

#include "products/audit/audit.h"
#include "products/audit/fixture/fixture.h"
#include "roles/dsdn.h"
#include "roles/events.h"
#include "roles/fixture/fixture.h"
#include "roles/tables.h"

/* Another healing rule: the source must be the only holder with a replica row.  The real rule reads those
 * rows, and writes none. */
static dsdn_outcome heal_from_the_last(struct dsdn_context *c, const uint8_t *payload, uint32_t len,
                                       uint8_t version)
{
    struct dsdn_ev_heal_assigned e = {.chunk = payload};
    uint8_t key[64];
    assert_true(dsdn_decode_heal_assigned(payload, payload + len, version, &e));
    const struct dsdn_row_chunk *chunk = dsdn_chunk_at(c->state, dsdn_chunk_find(c->state, e.chunk));
    memcpy(key, e.chunk, 32);
    for (uint32_t i = 0; i < chunk->holders_cnt; i++) {
        memcpy(key + 32, dsdn_node_at(c->state, chunk->holders[i])->id, 32);
        if (!dsdn_equal32(key + 32, e.from) && dsdn_replica_find(c->state, key) != DSDN_NO_ROW)
            return DSDN_OUTCOME_CONFLICT;
    }
    return dsdn_catalogue.reducers[dsdn_EVENT_heal_assigned].apply(c, payload, len, version);
}

static void a_changed_healing_rule_fails(void **state)
{
    (void)state;
    static struct dsdn_reducer reducers[DSDN_EVENTS_MAX];
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_fixture_result result;
    struct path folder = scratch_make(), log = sub(&folder, "log.dsdn"), story = sub(&folder, "story");
    const struct audit_options plain = {AUDIT_DEFAULTS, .out = stdout, .err = stderr, .quiet = true,
                                        .jobs = 1};
    struct audit_options generate = plain, extract = plain;
    generate.seed = 7;
    generate.events = 5000;
    generate.per_batch = 50;
    generate.protocol = "5.0.0";
    generate.output = log.text;
    extract.from = extract.to = "seq:80";
    extract.where = "type == \"HealAssigned\" && bundle == 16";
    extract.output = story.text;
    if (audit_generate(&generate, &error) || fixture_extract(log.text, &extract, &error) ||
        fixture_reduce(story.text, &plain, &error) ||
        dsdn_fixture_check(&dsdn_catalogue, story.text, NULL, &result, &error))
        fail_msg("%s", error.message);
    assert_in_range(result.events, 3, 10); /* the loss is kept, since the repair depends on it */

    struct dsdn_catalogue changed = dsdn_catalogue;
    memcpy(reducers, changed.reducers, changed.events->event_cnt * sizeof *reducers);
    reducers[dsdn_EVENT_heal_assigned].apply = heal_from_the_last;
    changed.reducers = reducers;
    assert_int_equal(dsdn_fixture_check(&changed, story.text, NULL, &result, &error), DSDN_E_TRANSCRIPT);
    assert_non_null(strstr(error.message, "HealAssigned gives CONFLICT"));
    scratch_remove(&folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_changed_healing_rule_fails)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
