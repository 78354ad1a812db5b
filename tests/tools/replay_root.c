/* replay_root.c: the engine alone, for scripts/determinism, which builds it with other compilers and options.
 *
 *   replay_root ARCHIVE               state root and transcript of a log
 *   replay_root ARCHIVE SEED EVENTS   the same, and the generator makes each batch of it again, byte for byte */
#include "log/archive.h"
#include "log/sign.h"
#include "roles/dsdn.h"
#include "roles/generator/generator.h"
#include "statemachine/replay.h"

#include <stdio.h>
#include <stdlib.h>

struct log {
    struct dsdn_engine *engine;
    struct dsdn_source *source;
    struct dsdn_buffer buffer;
    struct dsdn_prepared prepared;
};

static void must(int rc, const struct dsdn_error *error)
{
    if (!rc) return;
    fprintf(stderr, "replay_root: %s: %s\n", dsdn_error_name(rc), error->message);
    exit(1);
}

static int compare(void *self, const struct dsdn_generated_batch *batch, struct dsdn_error *error)
{
    struct log *l = self;
    struct dsdn_record record;
    int rc = dsdn_source_next(l->source, &l->buffer, &record, error);
    if (!rc && (record.len != batch->len || memcmp(record.batch, batch->bytes, batch->len) != 0))
        rc = dsdn_fail(error, DSDN_E_CHAIN, "batch %llu comes out with other bytes",
                       (unsigned long long)batch->sequence);
    if (!rc)
        rc = dsdn_prepare(&l->prepared, &dsdn_catalogue, dsdn_engine_seed(l->engine), batch->bytes, batch->len, error);
    if (!rc) rc = dsdn_engine_judge(l->engine, &l->prepared, NULL, error);
    return rc ? rc : dsdn_engine_apply(l->engine, &l->prepared, error);
}

/* The log declares its roots. */
static int root_now(void *self, uint64_t sequence, uint8_t root[32], struct dsdn_error *error)
{
    struct log *l = self;
    struct dsdn_roots roots;
    int rc = dsdn_engine_root(l->engine, 1, &roots, error);
    (void)sequence;
    if (!rc) memcpy(root, roots.state, 32);
    return rc;
}

int main(int argc, char **argv)
{
    struct log l = {0};
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_roots roots;
    char root[65], transcript[65];
    if (argc != 2 && argc != 4) return 1;
    must(dsdn_sign_self_test(&error), &error);
    must(dsdn_archive_open(&dsdn_io_system, argv[1], 0, &l.source, &error), &error);
    must(dsdn_engine_new(&dsdn_catalogue, NULL, &l.engine, &error), &error);
    must(dsdn_engine_genesis(l.engine, l.source->genesis.bytes, l.source->genesis.len, &error), &error);
    must(dsdn_engine_track(l.engine, &error), &error);
    if (argc == 2) {
        const struct dsdn_replay_options whole = {.jobs = 1, .end = UINT64_MAX};
        struct dsdn_replay_result result;
        must(dsdn_replay(l.engine, l.source, &whole, &result, &error), &error);
    } else {
        const struct dsdn_generator_options make = {.seed = strtoull(argv[2], NULL, 10),
                                                    .events = strtoull(argv[3], NULL, 10),
                                                    .signed_percent = DSDN_GENERATE_SIGNED_DEFAULT,
                                                    .families = DSDN_GENERATE_ALL,
                                                    .emit = compare,
                                                    .root = root_now,
                                                    .self = &l};
        must(dsdn_generate(&make, &error), &error);
    }
    must(dsdn_engine_root(l.engine, 1, &roots, &error), &error);
    dsdn_hex_encode(roots.state, 32, root);
    dsdn_hex_encode(dsdn_head(dsdn_engine_state(l.engine))->transcript, 32, transcript);
    printf("%s %s\n", root, transcript);
    dsdn_source_close(l.source);
    dsdn_buffer_free(&l.buffer);
    dsdn_prepared_free(&l.prepared);
    dsdn_engine_free(l.engine);
    return 0;
}
