/* The commit rule against its vectors and against a literal implementation.
 * Usage: test_phantom_commit [ORDERS]; ORDERS is the number of delivery orders of each vector, and of random graphs. */
#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "products/phantom/dag/dag.h"
#include "tests/phantom/literal_rule.h"

static int orders = 20;
static json_t *vectors;
static struct graph graph;
static struct verdict expected, got;
static uint64_t random_state = 1;

static int below(int n)
{
    random_state = random_state * 6364136223846793005u + 1442695040888963407u;
    return (int)((random_state >> 33) % (uint64_t)n);
}

static int integer_at(const json_t *array, size_t i)
{
    const json_t *value = json_array_get(array, i);
    return json_is_integer(value) ? (int)json_integer_value(value) : -1;
}

static const json_t *load_case(size_t number)
{
    const json_t *vector = json_array_get(json_object_get(vectors, "cases"), number), *item;
    size_t i;
    if (!vector) return NULL;
    memset(&graph, 0, sizeof graph);
    memset(&expected, 0, sizeof expected);
    graph.k = (int)json_integer_value(json_object_get(vector, "k"));
    graph.coin_round = 10;
    json_array_foreach(json_object_get(vector, "vertices"), i, item) {
        struct graph_vertex *v = &graph.vertices[graph.cnt++];
        *v = (struct graph_vertex){.seat = integer_at(item, 0), .self_parent = integer_at(item, 1), .coins = integer_at(item, 4)};
        for (size_t j = 0; j < json_array_size(json_array_get(item, 2)); j++)
            v->links[v->link_cnt++] = integer_at(json_array_get(item, 2), j);
        memcpy(v->id, json_string_value(json_array_get(item, 3)), 16);
    }
    json_array_foreach(json_object_get(vector, "anchors"), i, item) {
        for (size_t j = 0; j < json_array_size(json_object_get(item, "order")); j++) {
            expected.order[expected.order_cnt] = integer_at(json_object_get(item, "order"), j);
            expected.medians[expected.order_cnt++] = integer_at(json_object_get(item, "median"), j);
        }
        expected.vote_masks[expected.anchor_cnt] = (uint64_t)json_integer_value(json_object_get(item, "vote_mask"));
        expected.ends[expected.anchor_cnt++] = expected.order_cnt;
    }
    return vector;
}

struct delivery {
    struct phantom_dag *dag;
    struct phantom_step *steps[GRAPH_MAX];
    bool eager; /* take anchors after each vertex, not only at the end */
};

static void take_anchors(struct delivery *d)
{
    struct phantom_anchor anchor;
    enum phantom_dag_result result;
    while ((result = phantom_dag_next(d->dag, &anchor)) == PHANTOM_DAG_OK) {
        assert_int_equal(anchor.round, got.anchor_cnt);
        for (uint32_t i = 0; i < anchor.vertex_cnt; i++) {
            memcpy(&got.order[got.order_cnt], anchor.vertices[i].id + 28, sizeof(int));
            got.medians[got.order_cnt++] = (int)anchor.vertices[i].median;
        }
        got.vote_masks[got.anchor_cnt] = anchor.vote_mask;
        got.ends[got.anchor_cnt++] = got.order_cnt;
    }
    assert_int_equal(result, PHANTOM_DAG_PENDING);
}

/* Delivers a vertex after its missing ancestors. */
static void deliver(struct delivery *d, int place)
{
    if (place < 0 || d->steps[place]) return;
    const struct graph_vertex *v = &graph.vertices[place];
    int first = below(v->link_cnt + 1);
    for (int i = 0; i <= v->link_cnt; i++) {
        int j = (first + i) % (v->link_cnt + 1);
        deliver(d, j == v->link_cnt ? v->self_parent : v->links[j]);
    }
    struct phantom_dag_vertex vertex = {.seat = (uint32_t)v->seat, .coins = (uint8_t)v->coins, .link_cnt = (uint32_t)v->link_cnt};
    memcpy(vertex.id, v->id, 28);
    memcpy(vertex.id + 28, &place, sizeof place);
    if (v->self_parent >= 0) vertex.self_parent = d->steps[v->self_parent];
    for (int j = 0; j < v->link_cnt; j++) vertex.links[j] = d->steps[v->links[j]];

    bool forks = phantom_dag_forks(d->dag, vertex.seat, vertex.self_parent);
    uint32_t foreseen = forks ? 0 : phantom_dag_preview(d->dag, &vertex);
    const struct phantom_step *step;
    assert_int_equal(phantom_dag_add(d->dag, &vertex, &step), PHANTOM_DAG_OK);
    assert_true(forks || foreseen == step->round);
    assert_true(phantom_dag_knows(d->dag, step));
    d->steps[place] = malloc(phantom_step_size(step->lane_cnt));
    memcpy(d->steps[place], step, phantom_step_size(step->lane_cnt));
    if (d->eager) take_anchors(d);
}

/* Order 0 is that of the list.  The others jump ahead by up to a random distance, which leaves unreferenced vertices for late. */
static void run_module(int order)
{
    struct delivery d = {phantom_dag_new((uint32_t)graph.k, FIRST_VOTES, (uint32_t)graph.coin_round), {0}, order % 5 != 4};
    memset(&got, 0, sizeof got);
    int reach = order ? 1 + below(graph.cnt) : 1;
    for (int next = 0; next < graph.cnt;) {
        int place = next + below(reach);
        deliver(&d, place < graph.cnt ? place : next);
        while (next < graph.cnt && d.steps[next]) next++;
    }
    take_anchors(&d);
    for (int i = 0; i < graph.cnt; i++) free(d.steps[i]);
    phantom_dag_free(d.dag);
}

static void vectors_pass_in_any_delivery_order(void **state)
{
    (void)state;
    size_t number = 0;
    for (; load_case(number); number++) {
        for (int order = 0; order < orders; order++) {
            run_module(order);
            if (memcmp(&got, &expected, sizeof got) != 0) fail_msg("vector %zu differs in delivery order %d", number, order);
        }
    }
    assert_int_equal(number, 7);
}

static bool detects(const json_t *vector, enum mistake mistake)
{
    const json_t *name;
    size_t i;
    json_array_foreach(json_object_get(vector, "detects"), i, name)
        if (!strcmp(json_string_value(name), mistake_names[mistake])) return true;
    return false;
}

static void the_literal_rule_passes_and_each_wrong_rule_fails(void **state)
{
    (void)state;
    bool failed[NO_MISTAKE] = {false};
    const json_t *vector;
    for (size_t number = 0; (vector = load_case(number)); number++) {
        literal_rule(&graph, NO_MISTAKE, &got);
        assert_memory_equal(&got, &expected, sizeof got);
        for (enum mistake mistake = 0; mistake < NO_MISTAKE; mistake++) {
            if (failed[mistake] || !detects(vector, mistake)) continue;
            literal_rule(&graph, mistake, &got);
            failed[mistake] = memcmp(&got, &expected, sizeof got) != 0;
        }
    }
    for (enum mistake mistake = 0; mistake < NO_MISTAKE; mistake++)
        if (!failed[mistake]) fail_msg("no vector detects \"%s\"", mistake_names[mistake]);
}

/* A recent vertex of the seat, `reach` at most behind its newest. */
static int recent(int seat, int reach)
{
    int skip = below(reach + 1), found = -1;
    for (int place = graph.cnt - 1; place >= 0 && skip >= 0; place--)
        if (graph.vertices[place].seat == seat) found = place, skip--;
    return found;
}

/* The first seats, fewer than a third, fork.  The last is often slow. */
static void make_random_graph(void)
{
    int k = 2 + below(7), forkers = below((k - 1) / 3 + 1), links = 1 + below(3), lag = below(4), slow = 1 + below(8);
    graph = (struct graph){.k = k, .coin_round = 4 + below(2)};
    while (graph.cnt < 240) {
        int seat = graph.cnt < k ? graph.cnt : below(k);
        if (graph.cnt >= k && seat == k - 1 && below(slow)) continue;
        struct graph_vertex v = {.seat = seat, .self_parent = recent(seat, seat < forkers && !below(6) ? 3 : 0), .coins = below(8)};
        if (seat < forkers && !below(60)) v.self_parent = -1;
        for (int n = v.self_parent < 0 ? 0 : 1 + below(links); n; n--) v.links[v.link_cnt++] = recent((seat + 1 + below(k - 1)) % k, lag);
        for (int i = 0; i < 16; i++) v.id[i] = (uint8_t)below(256);
        graph.vertices[graph.cnt++] = v;
    }
}

static void random_graphs_agree_with_the_literal_rule(void **state)
{
    (void)state;
    int anchors = 0;
    for (int i = 0; i < 3 * orders; i++) {
        make_random_graph();
        literal_rule(&graph, NO_MISTAKE, &expected);
        run_module(i);
        if (memcmp(&got, &expected, sizeof got) != 0) fail_msg("random graph %d of %d seats differs", i, graph.k);
        anchors += got.anchor_cnt;
    }
    assert_true(anchors > 3 * orders);
}

static void a_single_seat_makes_an_anchor_of_each_vertex(void **state)
{
    (void)state;
    graph = (struct graph){.k = 1, .coin_round = 10, .cnt = 5};
    for (int i = 0; i < graph.cnt; i++) graph.vertices[i].self_parent = i - 1;
    run_module(0);
    assert_int_equal(got.anchor_cnt, 5);
    for (int i = 0; i < graph.cnt; i++) assert_true(got.order[i] == i && got.ends[i] == i + 1 && got.vote_masks[i] == 1);
}

static void vertices_with_wrong_parents_are_refused(void **state)
{
    (void)state;
    struct phantom_dag *dag = phantom_dag_new(4, 2, 10);
    struct phantom_step *first[2];
    const struct phantom_step *step;
    for (uint32_t seat = 0; seat < 2; seat++) {
        assert_int_equal(phantom_dag_add(dag, &(struct phantom_dag_vertex){.seat = seat}, &step), PHANTOM_DAG_OK);
        first[seat] = memcpy(malloc(phantom_step_size(4)), step, phantom_step_size(4));
    }
    const struct phantom_dag_vertex wrong[] = {
        {.seat = 4},
        {.seat = 0, .self_parent = first[0]},
        {.seat = 0, .self_parent = first[0], .links = {first[0]}, .link_cnt = 1},
        {.seat = 2, .self_parent = first[0], .links = {first[1]}, .link_cnt = 1},
        {.seat = 2, .links = {first[1]}, .link_cnt = 1},
        {.seat = 0, .self_parent = first[0], .links = {first[1], first[1], first[1]}, .link_cnt = 4},
    };
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) assert_int_equal(phantom_dag_add(dag, &wrong[i], &step), PHANTOM_DAG_BAD_SHAPE);
    assert_int_equal(phantom_dag_forkers(dag), 0);
    assert_null(phantom_dag_new(65, 2, 10));
    assert_null(phantom_dag_new(4, 1, 10));
    free(first[0]);
    free(first[1]);
    phantom_dag_free(dag);
}

static struct phantom_step *add_and_copy(struct phantom_dag *dag, struct phantom_dag_vertex vertex)
{
    const struct phantom_step *step;
    assert_int_equal(phantom_dag_add(dag, &vertex, &step), PHANTOM_DAG_OK);
    struct phantom_step *copy = malloc(phantom_step_size(step->lane_cnt));
    if (!copy) abort();
    return memcpy(copy, step, phantom_step_size(step->lane_cnt));
}

static void links_are_chosen_by_their_new_steps_and_foreign_steps_are_unknown(void **state)
{
    (void)state;
    struct phantom_dag *dag = phantom_dag_new(4, 2, 10);
    struct phantom_step *steps[5];
    for (uint32_t i = 0; i < 4; i++) steps[i] = add_and_copy(dag, (struct phantom_dag_vertex){.seat = i});
    steps[4] = add_and_copy(dag, (struct phantom_dag_vertex){
                                     .seat = 3, .self_parent = steps[3], .links = {steps[1]}, .link_cnt = 1});
    const struct phantom_step *candidates[] = {NULL, steps[1], steps[2], steps[4]};
    struct phantom_dag_vertex draft = {.self_parent = steps[0]};
    uint32_t chosen[PHANTOM_DAG_LINKS_MAX];
    phantom_dag_choose(dag, candidates, 4, 3, &draft, chosen);
    assert_true(draft.link_cnt == 2 && chosen[0] == 3 && chosen[1] == 2);
    assert_true(phantom_step_informs(steps[4], steps[2]) && !phantom_step_informs(steps[4], steps[1]));

    struct phantom_step *step = steps[1];
    uint32_t *fields[] = {
        &step->round,    &step->seat,     &step->lane,
        &step->position, &step->lane_cnt, (uint32_t *)(step->lanes + 8) + 1 /* its own place in the clock */};
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        assert_true(phantom_dag_knows(dag, step));
        ++*fields[i];
        assert_false(phantom_dag_knows(dag, step));
        --*fields[i];
    }
    step->round++;
    assert_true(phantom_step_informs(steps[4], step) && !phantom_step_informs(step, steps[4]));
    for (size_t i = 0; i < 5; i++) free(steps[i]);
    phantom_dag_free(dag);
}

static void test_parameters_and_stored_steps_are_checked(void **state)
{
    static const uint32_t cases[][4] = {/* seats, d, c, valid */ {0, 2, 4, false},
                                        {64, 2, 4, true},
                                        {65, 2, 4, false},
                                        {4, 2, 3, false},
                                        {4, UINT32_MAX, 4, false}};
    struct phantom_dag *dag;
    const struct phantom_step *added;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        dag = phantom_dag_new(cases[i][0], cases[i][1], cases[i][2]);
        assert_int_equal(dag != NULL, cases[i][3]);
        phantom_dag_free(dag);
    }
    dag = phantom_dag_new(2, 2, 4);
    assert_int_equal(phantom_dag_add(dag, &(struct phantom_dag_vertex){.seat = 1}, &added), PHANTOM_DAG_OK);
    struct phantom_step *step = memcpy(malloc(phantom_step_size(2)), added, phantom_step_size(2));
    const struct phantom_dag_vertex adopted = {
        .seat = 0, .self_parent = step, .links = {step}, .link_cnt = 1};
    assert_int_equal(phantom_dag_add(dag, &adopted, &added), PHANTOM_DAG_BAD_SHAPE);
    assert_true(phantom_dag_knows(dag, step));
    step->position = 0;
    assert_false(phantom_dag_knows(dag, step));
    step->position = step->lane_cnt = 1;
    assert_false(phantom_dag_knows(dag, step));
    free(step);
    phantom_dag_free(dag);
}

/* Seats 2 and 3 show one history to seat 0 and another to seat 1, so both sides have a supermajority. */
static void test_two_forkers_of_four_stop_the_rule(void **state)
{
    struct phantom_dag *dag = phantom_dag_new(4, 2, 4);
    struct phantom_step *tips[3];
    const struct phantom_step *added;
    (void)state;
    for (int i = 0; i < 3; i++) tips[i] = malloc(phantom_step_size(6));
    for (uint32_t side = 0; side < 2; side++) {
        enum phantom_dag_result result = PHANTOM_DAG_OK;
        for (uint32_t n = 0; n < 12 && !result; n++) {
            const struct phantom_dag_vertex next = {.seat = n % 3 ? n % 3 + 1 : side,
                                                    .self_parent = n < 3 ? NULL : tips[n % 3],
                                                    .links = {tips[(n + 2) % 3]},
                                                    .link_cnt = n >= 3};
            result = phantom_dag_add(dag, &next, &added);
            memcpy(tips[n % 3], added, phantom_step_size(added->lane_cnt));
        }
        assert_int_equal(result, side ? PHANTOM_DAG_UNSAFE : PHANTOM_DAG_OK);
    }
    assert_int_equal(phantom_dag_add(dag, &(struct phantom_dag_vertex){.seat = 0}, &added),
                     PHANTOM_DAG_UNSAFE);
    assert_int_equal(phantom_dag_next(dag, &(struct phantom_anchor){0}), PHANTOM_DAG_UNSAFE);
    assert_true(phantom_dag_forkers(dag) == 12 && phantom_dag_round(dag) == 0);
    for (int i = 0; i < 3; i++) free(tips[i]);
    phantom_dag_free(dag);
}

int main(int argc, char **argv)
{
    if (argc > 1) orders = (int)strtol(argv[1], NULL, 10);
    vectors = json_load_file(DSDN_SOURCE_DIR "/tests/phantom/vectors/commit-rule-derived.json", 0, NULL);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(vectors_pass_in_any_delivery_order),
        cmocka_unit_test(the_literal_rule_passes_and_each_wrong_rule_fails),
        cmocka_unit_test(random_graphs_agree_with_the_literal_rule),
        cmocka_unit_test(a_single_seat_makes_an_anchor_of_each_vertex),
        cmocka_unit_test(vertices_with_wrong_parents_are_refused),
        cmocka_unit_test(links_are_chosen_by_their_new_steps_and_foreign_steps_are_unknown),
        cmocka_unit_test(test_parameters_and_stored_steps_are_checked),
        cmocka_unit_test(test_two_forkers_of_four_stop_the_rule),
    };
    int failures = cmocka_run_group_tests(tests, NULL, NULL);
    json_decref(vectors);
    return failures;
}
