/* replay_root.c: the engine alone, for scripts/determinism, which builds it with other compilers and options.
 * It prints the root, the transcript and the outcome counts of a log, with the JSON keys of dsdn-replay.
 *
 *   replay_root replay ARCHIVE [SEQ...]       also writes the checkpoint ARCHIVE.SEQ after each of these
 * batches replay_root verify ARCHIVE THREADS        also checks hashes and signatures replay_root generate
 * ARCHIVE SEED EVENTS  the generator makes each batch of the log again, byte for byte replay_root back-ends
 * only names the code in use for SHA-256 and for Ed25519 replay_root protocol                      only names
 * the newest protocol, which `generate` uses */
#include "log/archive.h"
#include "log/cpu.h"
#include "log/hash.h"
#include "log/sign.h"
#include "roles/dsdn.h"
#include "roles/generator/generator.h"
#include "statemachine/checkpoint.h"
#include "statemachine/replay.h"

#include <stdio.h>
#include <stdlib.h>

struct log {
    const char *path;
    char **checkpoints; /* sequences, up to a NULL */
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

static int checkpoint(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p,
                      const struct dsdn_record *record, struct dsdn_error *error)
{
    struct log *l = self;
    char path[4096];
    (void)e, (void)p;
    for (char **at = l->checkpoints; *at; at++) {
        if (strtoull(*at, NULL, 10) != record->sequence) continue;
        (void)snprintf(path, sizeof path, "%s.%s", l->path, *at);
        return dsdn_checkpoint_write(l->engine, l->source->genesis, 1, &dsdn_io_system, path, NULL, error);
    }
    return DSDN_OK;
}

static void report(struct dsdn_engine *engine)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_roots roots;
    char root[65], transcript[65];
    const char *comma = "";
    must(dsdn_engine_root(engine, 1, &roots, &error), &error);
    const struct dsdn_state *state = dsdn_engine_state(engine);
    const struct dsdn_table *counts = &state->tables[dsdn_sys_TABLE_outcome_count];
    dsdn_hex_encode(roots.state, 32, root);
    dsdn_hex_encode(dsdn_head(state)->transcript, 32, transcript);
    printf("{\"events\":%llu,\"rejected\":{", (unsigned long long)dsdn_head(state)->event_count);
    for (uint32_t row = 0; row < counts->row_end; row++) {
        if (!dsdn_table_live(counts, row)) continue;
        const struct dsdn_sys_row_outcome_count *r = dsdn_sys_outcome_count_at(state, row);
        uint16_t code = (uint16_t)(r->code[0] << 8 | r->code[1]);
        if (r->outcome[0] == 0) continue; /* accepted */
        printf("%s\"%s%s%s\":%llu", comma, dsdn_outcome_name(r->outcome[0]), code ? ":" : "",
               code ? dsdn_code_name(&dsdn_catalogue, code) : "", (unsigned long long)r->count);
        comma = ",";
    }
    printf("},\"root\":\"%s\",\"transcript\":\"%s\"}\n", root, transcript);
}

int main(int argc, char **argv)
{
    struct log l = {0};
    struct dsdn_error error = DSDN_ERROR_INIT;
    must(dsdn_cpu_start(argv, &error), &error);
    must(dsdn_sign_self_test(&error), &error);
    if (argc == 2 && strcmp(argv[1], "back-ends") == 0) {
        printf("%s %s\n", dsdn_hash_backend_name(), dsdn_sign_backend_name());
        return 0;
    }
    if (argc == 2 && strcmp(argv[1], "protocol") == 0) {
        uint64_t newest = dsdn_catalogue.version;
        printf("%u.%u.%u\n", (uint16_t)(newest >> 32), (uint16_t)(newest >> 16), (uint16_t)newest);
        return 0;
    }
    bool verify = argc == 4 && strcmp(argv[1], "verify") == 0, generate = argc == 5 && strcmp(argv[1], "generate") == 0;
    if (!verify && !generate && (argc < 3 || strcmp(argv[1], "replay") != 0)) return 1;
    l.path = argv[2];
    l.checkpoints = argv + 3;
    must(dsdn_archive_open(&dsdn_io_system, l.path, 0, &l.source, &error), &error);
    must(dsdn_engine_new(&dsdn_catalogue, NULL, &l.engine, &error), &error);
    must(dsdn_engine_genesis(l.engine, l.source->genesis.bytes, l.source->genesis.len, &error), &error);
    must(dsdn_engine_track(l.engine, &error), &error);
    if (generate) {
        const struct dsdn_generator_options make = {.seed = strtoull(argv[3], NULL, 10),
                                                    .events = strtoull(argv[4], NULL, 10),
                                                    .signed_percent = DSDN_GENERATE_SIGNED_DEFAULT,
                                                    .families = DSDN_GENERATE_ALL,
                                                    .protocol = dsdn_catalogue.version,
                                                    .emit = compare,
                                                    .root = root_now,
                                                    .self = &l};
        must(dsdn_generate(&make, &error), &error);
    } else {
        const struct dsdn_replay_options whole = {
            .jobs = verify ? (unsigned)strtoul(argv[3], NULL, 10) : 1,
            .skip = verify ? 0 : DSDN_CHECK_ALL,
            .applied = verify ? NULL : checkpoint,
            .self = &l};
        struct dsdn_replay_result result;
        must(dsdn_replay(l.engine, l.source, &whole, &result, &error), &error);
    }
    report(l.engine);
    dsdn_source_close(l.source);
    dsdn_buffer_free(&l.buffer);
    dsdn_prepared_free(&l.prepared);
    dsdn_engine_free(l.engine);
    return 0;
}
