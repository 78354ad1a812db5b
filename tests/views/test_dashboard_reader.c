/* The reader of a dashboard: it follows a log directory that grows and is rolled back, and answers all
 * the while. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "views/dashboard/directory.h"
#include "net/clock.h"
#include "roles/generator/generator.h"
#include "tests/support/scratch.h"

#include <semaphore.h>

enum { BATCHES = 60, HALF = 30 };

static struct dsdn_error error;
#define must(call) must_at((call), #call, __LINE__)
static void must_at(int rc, const char *call, int line)
{
    if (rc) fail_msg("line %d: %s: %s", line, call, error.message);
}

/* A log that somebody writes: up to `end`, although more is generated. */
struct writer {
    struct dsdn_store *store;
    uint64_t from, end;
};

static int append(void *self, const struct dsdn_generated_batch *b, struct dsdn_error *e)
{
    struct writer *w = self;
    uint8_t hash[32];
    if (b->sequence < w->from || b->sequence >= w->end) return DSDN_OK;
    dsdn_batch_hash(b->bytes, hash);
    return dsdn_store_append(w->store, b->bytes, b->len, b->sequence, hash, b->events, 0, e);
}

static void write_batches(struct writer *w, uint64_t from, uint64_t end)
{
    struct dsdn_generator_options o = {.seed = 9,
                                       .events = (uint64_t)BATCHES * 50,
                                       .signed_percent = 5,
                                       .families = DSDN_GENERATE_NODE | DSDN_GENERATE_CHUNK,
                                       .events_per_batch = 50,
                                       .emit = append,
                                       .self = w};
    w->from = from;
    w->end = end;
    must(dsdn_generate(&o, &error));
    must(dsdn_store_sync(w->store, &error));
}

static void told(void *self)
{
    sem_post(self);
}

/* Asks until the answer has the text: what is there changes, and the reader sees it soon. */
static void expect(struct reader *r, sem_t *answered, enum question_kind kind, const char *text)
{
    for (int tries = 0; tries < 20000; tries++) {
        struct question q = {.kind = kind, .at = UINT64_MAX, .error = DSDN_ERROR_INIT};
        dsdn_text_init(&q.text, 1 << 20, 0);
        must(reader_ask(r, &q, &error));
        while (!reader_poll(r)) sem_wait(answered);
        bool found = !q.error.code && strstr(q.text.bytes, text);
        dsdn_text_free(&q.text);
        if (found) return;
        usleep(5000);
    }
    fail_msg("no answer has %s", text);
}

/* Who asks once gets the whole log, not the part that was read when he asked; unless reading takes
 * a second, as it may for a thread that yields to all others. */
static void expect_at_once(struct reader *r, sem_t *answered, const char *text)
{
    struct question q = {.kind = QUESTION_STATE, .at = UINT64_MAX, .error = DSDN_ERROR_INIT};
    dsdn_text_init(&q.text, 1 << 20, 0);
    uint64_t asked_ms = clock_ticks();
    must(reader_ask(r, &q, &error));
    while (!reader_poll(r)) sem_wait(answered);
    assert_int_equal(q.error.code, 0);
    assert_true(strstr(q.text.bytes, text) || clock_ticks() - asked_ms >= 1000);
    dsdn_text_free(&q.text);
    expect(r, answered, QUESTION_STATE, text);
}

static int find_batch(struct reader *r, sem_t *answered, const char *id)
{
    struct question q = {.kind = QUESTION_EXPLORER, .at = UINT64_MAX, .error = DSDN_ERROR_INIT};
    dsdn_text_init(&q.text, 1 << 20, 0);
    must(explorer_parse(&q.explorer, "batch", id, NULL, &error));
    must(reader_ask(r, &q, &error));
    while (!reader_poll(r)) sem_wait(answered);
    dsdn_text_free(&q.text);
    return q.error.code;
}

static void test_follows(void **unused)
{
    (void)unused;
    struct path path = scratch_make();
    struct dsdn_genesis genesis;
    struct dsdn_store_options options = {.write = true};
    struct directory directory = {.path = path.text};
    struct dashboard_log log = directory_log(&directory);
    struct writer w;
    struct reader r;
    struct question last = {.kind = QUESTION_STATE, .error = DSDN_ERROR_INIT}, *left;
    struct dsdn_position position;
    char hash[65];
    sem_t answered;
    sem_init(&answered, 0, 0);
    must(dsdn_generator_genesis(9, &genesis, &error));
    must(dsdn_store_create(path.text, NULL, (struct dsdn_view){genesis.bytes, genesis.len}, genesis.hash,
                           NULL, &error));
    must(dsdn_store_open(path.text, &options, &w.store, NULL, &error));
    reader_init(&r, &log, told, &answered);
    write_batches(&w, 0, HALF);
    expect_at_once(&r, &answered, "\"newest\":29,");
    expect(&r, &answered, QUESTION_EVENTS, "\"seq\":\"29\"");
    write_batches(&w, HALF, BATCHES);
    expect(&r, &answered, QUESTION_STATE, "\"newest\":59,");
    expect(&r, &answered, QUESTION_COURSE, "\"last\":59,");
    must(dsdn_store_position(w.store, 40, &position, &error));
    dsdn_hex_encode(position.hash, 32, hash);
    assert_int_equal(find_batch(&r, &answered, hash), DSDN_OK);
    must(dsdn_store_cut(w.store, HALF, &error)); /* rolled back: shorter, then another way on */
    expect(&r, &answered, QUESTION_STATE, "\"newest\":29,");
    assert_int_not_equal(find_batch(&r, &answered, hash), DSDN_OK);
    assert_int_equal(find_batch(&r, &answered, "29"), DSDN_OK);
    write_batches(&w, HALF, BATCHES - 1);
    expect(&r, &answered, QUESTION_STATE, "\"newest\":58,");
    dsdn_text_init(&last.text, 1 << 20, 0);
    must(reader_ask(&r, &last, &error));
    reader_close(&r, &left);
    assert_ptr_equal(left, &last);
    dsdn_text_free(&last.text);
    dsdn_store_close(w.store);
    dsdn_genesis_free(&genesis);
    sem_destroy(&answered);
    scratch_remove(&path);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_follows)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
