/* Requests to the explorer, as the lines ROUTE, TEXT and CURSOR, on the log of a fixture: each gets JSON or a client's error. */
#include "tests/fuzz/fuzz.h"

#include "log/json_value.h"
#include "roles/dsdn.h"
#include "roles/fixture/fixture.h"
#include "views/explorer/explorer.h"

#ifndef DSDN_SOURCE_DIR /* for tools that read this file without its build flags */
#define DSDN_SOURCE_DIR "."
#endif

enum { BATCHES_MAX = 16, INPUT_MAX = 512 };

static struct dsdn_prepared batches[BATCHES_MAX];

static int read_again(void *self, uint64_t sequence, const struct dsdn_prepared **batch, struct dsdn_error *error)
{
    (void)self, (void)error;
    CHECK(sequence < BATCHES_MAX && batches[sequence].batch.len);
    *batch = &batches[sequence];
    return DSDN_OK;
}

static struct explorer *open_explorer(void)
{
    static struct dsdn_buffer bytes[BATCHES_MAX];
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_source *source;
    struct dsdn_engine *engine;
    struct explorer *explorer;
    struct dsdn_record record;
    CHECK_OK(dsdn_fixture_source_open(&dsdn_catalogue, DSDN_SOURCE_DIR "/replay-fixtures/v4-users-text", &source, &error), &error);
    CHECK_OK(dsdn_engine_new(&dsdn_catalogue, NULL, &engine, &error), &error);
    CHECK_OK(dsdn_engine_genesis(engine, source->genesis.bytes, source->genesis.len, &error), &error);
    CHECK_OK(dsdn_engine_track(engine, &error), &error);
    CHECK_OK(explorer_new(&(struct explorer_options){"/tmp", read_again, NULL}, engine, &explorer, &error), &error);
    for (uint32_t i = 0; i < BATCHES_MAX && !dsdn_source_next(source, &bytes[i], &record, &error); i++) {
        CHECK_OK(dsdn_prepare(&batches[i], &dsdn_catalogue, dsdn_engine_seed(engine), record.batch, record.len, &error), &error);
        CHECK_OK(explorer_apply(explorer, &batches[i], &error), &error);
        dsdn_engine_seen(engine);
    }
    dsdn_source_close(source);
    return explorer;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct explorer *explorer;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct explorer_query query;
    struct dsdn_json_document document;
    struct dsdn_text t;
    char input[INPUT_MAX + 1] = {0}, *cursor = input;
    if (!size || size > INPUT_MAX) return 0;
    if (!explorer) explorer = open_explorer();
    memcpy(input, data, size);
    const char *route = strsep(&cursor, "\n"), *text = strsep(&cursor, "\n");
    dsdn_text_init(&t, 1 << 20, 0);
    int rc = explorer_parse(&query, route, text, cursor, &error);
    if (!rc) rc = explorer_answer(explorer, &query, &t, &error);
    CHECK(!rc || rc == DSDN_E_USAGE || rc == DSDN_E_NOT_FOUND);
    if (!rc) CHECK_OK(dsdn_json_load(&document, t.bytes, t.len, &error), &error);
    if (!rc) dsdn_json_unload(&document);
    dsdn_text_free(&t);
    return 0;
}
