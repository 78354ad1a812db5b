/* The history of a log says of every batch what the state behind it says. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "views/dashboard/history.h"
#include "roles/dsdn.h"
#include "roles/fixture/fixture.h"
#include "roles/generator/generator.h"
#include "roles/storage/placement.h"

#include <stdio.h>
#include <stdlib.h>

enum { BATCHES = 400, EVENTS = 20000 };

static struct dsdn_error error;
#define must(call) must_at((call), #call, __LINE__)
static void must_at(int rc, const char *call, int line)
{
    if (rc) fail_msg("line %d: %s: %s", line, call, error.message);
}

/* What a state comes to, whatever the order of its rows. */
struct sum {
    uint64_t lacking, used, full, files, nodes;
};

struct world {
    struct dsdn_engine *engine;
    struct history *history;
    struct dsdn_prepared prepared;
    struct sum sums[BATCHES];
    uint64_t batches, refused, most_lacking;
};

static uint64_t mix(const uint8_t key[32], uint64_t live, uint64_t coming, uint64_t wanted)
{
    return (dsdn_load64(key) | 1) * (1 + live + 32 * coming + 1024 * wanted);
}

static struct sum sum_of_state(const struct dsdn_state *s)
{
    struct sum sum = {0};
    struct dsdn_heal heal;
    for (uint32_t i = 0; i < s->tables[dsdn_TABLE_chunk].row_end; i++)
        if (dsdn_table_live(&s->tables[dsdn_TABLE_chunk], i) && dsdn_heal_plan(s, 0, i, &heal))
            sum.lacking += mix(dsdn_chunk_at(s, i)->chunk, heal.live, heal.assigned, heal.rf);
    for (uint32_t i = 0; i < s->tables[dsdn_TABLE_object].row_end; i++)
        sum.files += !dsdn_object_gone(s, dsdn_object_at(s, i));
    for (uint32_t i = 0; i < s->tables[dsdn_TABLE_node].row_end; i++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, i);
        uint64_t capacity = (uint64_t)n->capacity_gb << 30;
        sum.used += n->used_bytes * (1 + n->zone);
        sum.nodes += n->role == DSDN_NODE_ROLE_STORAGE && n->status == DSDN_NODE_ACTIVE;
        sum.full += n->status == DSDN_NODE_ACTIVE && n->role == DSDN_NODE_ROLE_STORAGE && capacity &&
                    capacity - n->used_bytes < (64u << 20);
    }
    return sum;
}

static struct sum sum_of_point(const struct history *h, uint32_t number)
{
    struct sum sum = {.files = history_points(h)[number].files,
                      .nodes = history_points(h)[number].nodes[DSDN_NODE_ACTIVE]};
    const struct span *span;
    for (uint32_t at = 0; (span = spans_next(&h->lacks, number, &at));) {
        const struct lack *l = (const void *)span;
        sum.lacking += mix(history_part(h, l->span.subject)->key, l->live, l->coming, l->wanted);
    }
    for (uint32_t at = 0; (span = spans_next(&h->zones, number, &at));)
        sum.used += ((const struct zone_room *)(const void *)span)->used * (1 + span->subject);
    for (uint32_t at = 0; (span = spans_next(&h->full, number, &at));) {
        const struct fullness *f = (const void *)span;
        sum.full += ((uint64_t)f->capacity_gb << 30) - f->used < (64u << 20);
    }
    return sum;
}

static int take(void *self, const struct dsdn_generated_batch *batch, struct dsdn_error *e)
{
    struct world *w = self;
    (void)e;
    must(dsdn_prepare(&w->prepared, &dsdn_catalogue, dsdn_engine_seed(w->engine), batch->bytes, batch->len,
                      &error));
    must(dsdn_engine_judge(w->engine, &w->prepared, NULL, &error));
    must(dsdn_engine_apply(w->engine, &w->prepared, &error));
    must(history_batch(w->history, w->engine, &w->prepared, &error));
    assert_true(w->batches < BATCHES);
    w->sums[w->batches] = sum_of_state(dsdn_engine_state(w->engine));
    for (uint32_t i = 0; i < w->prepared.op_cnt; i++) {
        w->refused += w->prepared.outcomes[i] != 0;
        assert_int_equal(history_outcome(w->history, w->batches, i), w->prepared.outcomes[i]);
    }
    if (w->history->now.lacking > w->most_lacking) w->most_lacking = w->history->now.lacking;
    w->batches++;
    return DSDN_OK;
}

static struct world *world_new(struct dsdn_view genesis)
{
    struct world *w = calloc(1, sizeof *w);
    must(dsdn_engine_new(&dsdn_catalogue, NULL, &w->engine, &error));
    must(dsdn_engine_genesis(w->engine, genesis.bytes, genesis.len, &error));
    must(history_new(&w->history, w->engine, &error));
    return w;
}

static void compare_and_free(struct world *w)
{
    assert_int_equal(w->history->refused_cnt, w->refused);
    for (uint64_t i = 0; i < w->batches; i++) {
        uint32_t number;
        const struct point *p = history_find(w->history, i, &number);
        assert_true(p->sequence <= i || number == 0);
        assert_true(i - p->sequence < w->history->width || number == 0);
        struct sum got = sum_of_point(w->history, number);
        assert_memory_equal(&got, &w->sums[p->sequence], sizeof got);
    }
    history_free(w->history);
    dsdn_engine_free(w->engine);
    dsdn_prepared_free(&w->prepared);
    free(w);
}

/* bytes: of history, 0: as many as it takes. */
static void check(uint64_t seed, uint64_t protocol, size_t bytes)
{
    struct dsdn_genesis genesis;
    must(dsdn_generator_genesis_at(seed, protocol, &genesis, &error));
    struct world *w = world_new((struct dsdn_view){genesis.bytes, genesis.len});
    struct dsdn_generator_options o = {.seed = seed,
                                       .events = EVENTS,
                                       .signed_percent = 1,
                                       .families = DSDN_GENERATE_NODE | DSDN_GENERATE_CHUNK,
                                       .events_per_batch = 100,
                                       .emit = take,
                                       .self = w,
                                       .protocol = protocol};
    if (bytes) w->history->bytes_max = bytes;
    must(dsdn_generate(&o, &error));
    assert_true(w->most_lacking && w->refused && w->sums[w->batches - 1].used);
    assert_true(bytes ? w->history->width > 2 : w->history->width == 1);
    compare_and_free(w);
    dsdn_genesis_free(&genesis);
}

/* Nodes that change their zone, fill up or register again. */
static void test_fixtures(void **unused)
{
    static const char *const names[] = {"placement-zone-moves", "placement-full-node", "node-zones", "node-anew"};
    struct dsdn_buffer buffer = {NULL, 0, 0};
    (void)unused;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        struct dsdn_source *source;
        struct dsdn_record record;
        char path[4096];
        snprintf(path, sizeof path, "%s/replay-fixtures/%s", DSDN_SOURCE_DIR, names[i]);
        must(dsdn_fixture_source_open(&dsdn_catalogue, path, &source, &error));
        struct world *w = world_new((struct dsdn_view){source->genesis.bytes, source->genesis.len});
        while (dsdn_source_next(source, &buffer, &record, &error) == DSDN_OK)
            take(w, &(struct dsdn_generated_batch){.bytes = record.batch, .len = record.len}, &error);
        assert_true(w->batches > 1);
        compare_and_free(w);
        dsdn_source_close(source);
    }
    dsdn_buffer_free(&buffer);
}

static void test_every_batch(void **unused)
{
    (void)unused;
    check(1, DSDN_PROTOCOL(1, 0, 0), 0);
    check(2, DSDN_PROTOCOL(2, 0, 0), 0);
}

static void test_bounded(void **unused)
{
    (void)unused;
    check(3, DSDN_PROTOCOL(2, 0, 0), 30000);
    check(4, DSDN_PROTOCOL(1, 0, 0), 60000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_batch), cmocka_unit_test(test_bounded), cmocka_unit_test(test_fixtures)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
