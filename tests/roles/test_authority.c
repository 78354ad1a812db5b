/* What the authority says by itself: every word is accepted, chunks get their replicas and get them back, and
 * healing keeps its pace. */
#include "tests/support/roles_util.h"

#include "log/chunk_tree.h"
#include "roles/authority/authority.h"

static uint32_t heals_into(struct world *w, int node)
{
    uint32_t cnt = 0, row = dsdn_node_find(state(w), w->node[node].key.public_key);
    const struct dsdn_table *t = &state(w)->tables[dsdn_TABLE_replica];
    for (uint32_t i = 0; i < t->row_end; i++) {
        if (!dsdn_table_live(t, i)) continue;
        const struct dsdn_row_replica *r = dsdn_replica_at(state(w), i);
        cnt += r->state == DSDN_REPLICA_ASSIGNED && r->heal_from != DSDN_NO_ROW &&
               dsdn_equal32(r->node, dsdn_node_at(state(w), row)->id);
    }
    return cnt;
}

/* Says what there is to say in a batch of its own; returns how many events.  All must be accepted. */
static uint32_t speak(struct world *w, struct dsdn_authority *a)
{
    uint32_t events;
    w->time_ms += 1000;
    must(dsdn_authority_look(a, state(w), w->time_ms, &events, &error));
    must(dsdn_authority_say(a, w->builder, &error));
    assert_in_range(dsdn_batch_builder_size(w->builder), 0, dsdn_authority_bytes(a));
    batch_apply(w, false);
    assert_int_equal(w->prepared.op_cnt, events);
    for (uint32_t i = 0; i < events; i++) assert_int_equal(w->prepared.outcomes[i], 0);
    return events;
}

/* Every node proves what it was assigned. */
static void prove_all(struct world *w, uint32_t chunks)
{
    for (uint32_t chunk = 0; chunk < chunks; chunk++)
        for (int node = 0; node < NODES; node++) {
            uint8_t key[64];
            memcpy(key, chunk_ids[chunk], 32);
            memcpy(key + 32, w->node[node].key.public_key, 32);
            uint32_t row = dsdn_replica_find(state(w), key);
            if (row != DSDN_NO_ROW && dsdn_replica_at(state(w), row)->state == DSDN_REPLICA_ASSIGNED)
                expect_result(add(w, chunk, node), OK);
        }
}

static struct world *six_nodes(void)
{
    struct world *w = world_new(false);
    static const char *const zones[] = {"a", "b", "c"};
    for (int i = 0; i < 6; i++) active_node(w, i, zones[i % 3]);
    return w;
}

static void places_and_heals(void **unused)
{
    (void)unused;
    struct world *w = six_nodes();
    struct dsdn_authority *a = dsdn_authority_new(&(struct dsdn_authority_options){.events_max = 0});
    assert_non_null(a);
    assert_int_equal(speak(w, a), 0);
    declare(w, 3, 4);
    assert_int_equal(speak(w, a), 12);
    assert_int_equal(speak(w, a), 0); /* under way */
    prove_all(w, 4);
    assert_int_equal(speak(w, a), 0);

    /* One node loses everything; the others give it back, no node more than two at once. */
    int lost = 0;
    while (node_row(w, lost)->replica_cnt < 2) lost++;
    for (uint32_t chunk = 0; chunk < 4; chunk++) (void)missing(w, &w->node[lost], chunk, lost);
    uint32_t rounds = 0, said;
    while ((said = speak(w, a)) != 0) {
        for (int i = 0; i < 6; i++) assert_in_range(heals_into(w, i), 0, 2);
        prove_all(w, 4);
        assert_in_range(++rounds, 1, 4);
    }
    assert_in_range(rounds, 1, 4);
    for (uint32_t chunk = 0; chunk < 4; chunk++) assert_int_equal(chunk_row(w, chunk)->live_cnt, 3);
    dsdn_authority_free(a);
    world_free(w);
}

/* A node that fetches nothing loses the assignment, and somebody gets the next one. */
static void lapses(void **unused)
{
    (void)unused;
    struct world *w = six_nodes();
    struct dsdn_authority *a = dsdn_authority_new(&(struct dsdn_authority_options){.assignment_ms = 5000});
    declare(w, 2, 1);
    assert_int_equal(speak(w, a), 2);
    pass(w, 5000);
    assert_int_equal(chunk_row(w, 0)->holders_cnt, 0);
    assert_int_equal(speak(w, a), 2);
    dsdn_authority_free(a);
    world_free(w);
}

/* Without money somebody has to decide, once a node. */
static void admits(void **unused)
{
    (void)unused;
    struct world *w = world_new(false);
    struct dsdn_ev_node_registered e = registration(w, 0, "a");
    expect_result(enter(w, 0, &e), OK);
    struct dsdn_authority *a = dsdn_authority_new(&(struct dsdn_authority_options){.admit = true});
    assert_int_equal(speak(w, a), 1);
    assert_int_equal(node_row(w, 0)->status, DSDN_NODE_ACTIVE);
    assert_int_equal(speak(w, a), 0);
    expect_result(status(w, 0, DSDN_NODE_QUARANTINED, 0), OK);
    assert_int_equal(speak(w, a), 0); /* that was a decision, too */
    dsdn_authority_free(a);
    world_free(w);
}

/* An object of chunks that take room: five leaves of 8 MiB, the last one of a byte. */
static void declare_large(struct world *w, int owner, uint8_t object, uint8_t rf, uint32_t first,
                          uint32_t cnt)
{
    uint8_t name[32] = {0xA0, object};
    struct dsdn_ev_object_declared o = {.object = name,
                                        .owner = w->owner[owner].key.public_key,
                                        .size = (uint64_t)cnt << 26,
                                        .chunk_count = cnt,
                                        .rf = rf};
    expect_result(play(w, &w->owner[owner], dsdn_EVENT_object_declared, &o), OK);
    for (uint32_t i = 0; i < cnt; i++) {
        struct dsdn_ev_chunk_declared k = chunk_event(first + i);
        k.object = name;
        k.index = i;
        k.size = (4 << 23) + 1;
        k.leaf_size = dsdn_head(state(w))->version >> 32 == 1 ? 1 << 23 : 1024;
        expect_result(play(w, &w->owner[owner], dsdn_EVENT_chunk_declared, &k), OK);
    }
}

static uint32_t holders_after(bool large, uint64_t ms)
{
    struct world *w = six_nodes();
    struct dsdn_authority *a = dsdn_authority_new(&(struct dsdn_authority_options){.events_max = 0});
    if (large)
        declare_large(w, 0, 0, 2, 0, 1);
    else
        declare(w, 2, 1);
    assert_int_equal(speak(w, a), 2);
    pass(w, ms);
    uint32_t cnt = chunk_row(w, 0)->holders_cnt;
    dsdn_authority_free(a);
    world_free(w);
    return cnt;
}

/* A node that died keeps a small chunk from others for minutes; 32 MiB may take a slow line longer. */
static void time_to_fetch(void **unused)
{
    (void)unused;
    assert_int_equal(holders_after(false, 170000), 2);
    assert_int_equal(holders_after(false, 240000), 0);
    assert_int_equal(holders_after(true, 600000), 2);
    assert_int_equal(holders_after(true, 900000), 0);
}

/* More to say than one batch takes. */
static void in_portions(void **unused)
{
    (void)unused;
    struct world *w = six_nodes();
    struct dsdn_authority *a = dsdn_authority_new(&(struct dsdn_authority_options){.events_max = 7});
    declare(w, 3, 10);
    uint32_t said = 0;
    for (uint32_t part; (part = speak(w, a)) != 0; said += part) assert_in_range(part, 1, 7);
    assert_int_equal(said, 30);
    dsdn_authority_free(a);
    world_free(w);
}

/* Whoever declares and brings nothing books little; whoever brings what he declares may book the more. */
static void declarations_book_little(void **unused)
{
    (void)unused;
    struct world *w = six_nodes();
    struct dsdn_authority *a = dsdn_authority_new(&(struct dsdn_authority_options){.events_max = 0});
    declare_large(w, 0, 0, 1, 0, 40);
    assert_int_equal(speak(w, a), 2); /* 6 GiB are free: a 64th of it */
    assert_int_equal(speak(w, a), 0);
    declare_large(w, 1, 1, 6, 40, 1);
    assert_int_equal(speak(w, a), 6); /* another owner, and one chunk always */
    prove_all(w, 40);
    assert_int_equal(speak(w, a), 4);
    prove_all(w, 40);
    assert_int_equal(speak(w, a), 8);
    dsdn_authority_free(a);
    world_free(w);
}

/* Many keys are no way around it: together they book a quarter of what is free, and the rest is for those who
 * have brought something. */
static void strangers_share(void **unused)
{
    (void)unused;
    struct world *w = six_nodes();
    struct dsdn_authority *a = dsdn_authority_new(&(struct dsdn_authority_options){.events_max = 0});
    uint32_t said = 0;
    declare_large(w, 0, 0, 1, 0, 1);
    assert_int_equal(speak(w, a), 1);
    prove_all(w, 1);
    for (uint8_t i = 0; i < 12; i++) { /* 201 MB each, of 1.6 GB */
        person_make(&w->owner[1], (uint8_t)(100 + i));
        declare_large(w, 1, (uint8_t)(1 + i), 6, 1u + i, 1);
        said += speak(w, a);
    }
    assert_int_equal(said, 7 * 6);
    declare_large(w, 0, 13, 1, 13, 1);
    assert_int_equal(speak(w, a), 1);
    dsdn_authority_free(a);
    world_free(w);
}

/* What nobody brought in time goes, also when its turn never came: its row costs everybody memory. */
static void overdue_goes(void **unused)
{
    (void)unused;
    struct world *w = world_with((struct world_options){.version = 2, .parameter = {"bring_ms", 60000}});
    struct dsdn_authority *a = dsdn_authority_new(&(struct dsdn_authority_options){.events_max = 0});
    for (int i = 0; i < 6; i++) active_node(w, i, "a");
    declare_large(w, 0, 0, 3, 0, 12);
    assert_int_equal(speak(w, a), 3);
    pass(w, 3600000);
    for (int i = 0; i < 12; i++) {
        (void)speak(w, a);
        pass(w, 60000);
    }
    assert_int_equal(state(w)->tables[dsdn_TABLE_chunk].live_cnt, 0);
    dsdn_authority_free(a);
    world_free(w);
}

/* Whoever asks for replicas without end has others answer at the authority's cost; with money he pays
 * himself. */
static void questions_cost(void **unused)
{
    (void)unused;
    struct world *free = world_with((struct world_options){.version = 2}),
                 *priced = world_with((struct world_options){.version = 2, .level = 1});
    assert_true(dsdn_authority_burden(state(free), dsdn_EVENT_replica_missing_reported) > DSDN_TREE_BLOCK);
    assert_int_equal(dsdn_authority_burden(state(free), dsdn_EVENT_object_declared), 0);
    assert_int_equal(dsdn_authority_burden(state(priced), dsdn_EVENT_replica_missing_reported), 0);
    world_free(free);
    world_free(priced);
}

/* More copies are wanted than there are nodes: such chunks may not stand in the way of others. */
static void wants_too_many(void **unused)
{
    (void)unused;
    struct world *w = six_nodes();
    struct dsdn_authority *a = dsdn_authority_new(&(struct dsdn_authority_options){.events_max = 6});
    declare(w, 7, 7);
    uint32_t rounds = 0;
    while (speak(w, a)) assert_in_range(++rounds, 1, 7);
    prove_all(w, 7);
    assert_int_equal(speak(w, a), 0);
    uint8_t name[32] = {0xA1};
    struct dsdn_ev_object_declared o = object_event(w, 3);
    struct dsdn_ev_chunk_declared k = chunk_event(7);
    o.object = k.object = name;
    k.index = 0;
    expect_result(play(w, &w->owner[0], dsdn_EVENT_object_declared, &o), OK);
    expect_result(play(w, &w->owner[0], dsdn_EVENT_chunk_declared, &k), OK);
    assert_int_equal(speak(w, a), 3);
    prove_all(w, 8);
    int holder = 0;
    while (!dsdn_equal32(dsdn_node_at(state(w), chunk_row(w, 7)->holders[0])->id,
                         w->node[holder].key.public_key))
        holder++;
    expect_result(missing(w, &w->node[holder], 7, holder), OK);
    assert_int_equal(speak(w, a), 1); /* its heal */
    dsdn_authority_free(a);
    world_free(w);
}

int main(void)
{
    tree_make();
    const struct CMUnitTest tests[] = {cmocka_unit_test(places_and_heals),
                                       cmocka_unit_test(lapses), cmocka_unit_test(time_to_fetch),
                                       cmocka_unit_test(admits),
                                       cmocka_unit_test(in_portions),
                                       cmocka_unit_test(declarations_book_little),
                                       cmocka_unit_test(strangers_share),
                                       cmocka_unit_test(questions_cost),
                                       cmocka_unit_test(overdue_goes),
                                       cmocka_unit_test(wants_too_many)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
