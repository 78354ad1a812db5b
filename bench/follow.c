/* follow.c: one run of a follower over a log, for bench/state.
 *
 *     bench-follow LOG-DIRECTORY NEW-DIRECTORY [STATE-DIR]
 *
 * Feeds every batch of a network without a DA layer to a follower with a daemon's settings, which verifies it, stores it,
 * applies it and writes checkpoints.  Prints events, seconds, the state's bytes and the state root.
 */
#include "bench/workload.h"
#include "roles/dsdn.h"
#include "statemachine/follow.h"
#include "statemachine/ordered.h"
#include "statemachine/ring.h"
#include "statemachine/state_dir.h"
#include "statemachine/tree.h"

#include <stdio.h>

/* Bytes that hold something: room that is only reserved needs no memory. */
static double state_bytes(const struct dsdn_state *s)
{
    double sum = 0;
    for (uint32_t i = 0; i < s->table_cnt; i++) {
        const struct dsdn_table *t = &s->tables[i];
        double slots = (double)t->pages[DSDN_PAGES_SLOTS].len, rest = (double)dsdn_tree_memory(t->tree) - slots;
        for (uint32_t k = 0; k < DSDN_TABLE_PAGES; k++) rest += (double)t->pages[k].len;
        for (uint32_t k = 0; k < DSDN_INDEX_MAX && t->index[k]; k++) rest += (double)dsdn_ordered_memory(t->index[k]);
        if (t->ring) rest += (double)dsdn_ring_memory(t->ring);
        sum += slots + rest * t->row_end / t->row_cap;
    }
    return sum;
}

static int feed(struct dsdn_follow *f, struct dsdn_store *log, struct dsdn_error *error)
{
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_store_info info;
    int rc = DSDN_OK;
    dsdn_store_info(log, &info);
    for (uint64_t sequence = 0; !rc && sequence < info.next_sequence; sequence++) {
        struct dsdn_record record;
        struct dsdn_follow_event event;
        enum dsdn_verdict verdict = DSDN_BLOB_ACCEPTED;
        rc = dsdn_store_read(log, sequence, &buffer, &record, error);
        if (!rc) rc = dsdn_follow_blob(f, &(struct dsdn_place){.height = sequence + 1}, record.batch, record.len, &verdict, error);
        if (!rc && verdict != DSDN_BLOB_ACCEPTED) rc = dsdn_fail(error, DSDN_E_CHAIN, "the follower refused a batch");
        while (!rc && dsdn_follow_event(f, &event))
            if (event.error.code) rc = (*error = event.error).code;
    }
    dsdn_buffer_free(&buffer);
    return rc ? rc : dsdn_follow_sync(f, error);
}

static int measure(const char *from, const char *to, struct dsdn_error *error)
{
    struct dsdn_store *log = NULL;
    struct dsdn_follow *f = NULL;
    struct dsdn_roots roots;
    char root[65];
    int rc = dsdn_store_open(from, NULL, &log, NULL, error);
    if (rc) return rc;
    struct dsdn_follow_options options = {
        .catalogue = &dsdn_catalogue, .dir = to, .genesis = dsdn_store_genesis(log), .jobs = 2, .hash_seed = 1, .attested = true};
    double start = workload_now();
    rc = dsdn_follow_open(&options, &f, NULL, error);
    if (!rc) rc = feed(f, log, error);
    if (!rc) rc = dsdn_engine_root(dsdn_follow_engine(f), 2, &roots, error);
    if (!rc) {
        const struct dsdn_state *s = dsdn_engine_state(dsdn_follow_engine(f));
        dsdn_hex_encode(roots.state, 32, root);
        printf("%llu %.2f %.0f %s\n", (unsigned long long)dsdn_head(s)->event_count, workload_now() - start, state_bytes(s), root);
    }
    dsdn_follow_close(f);
    dsdn_store_close(log);
    return rc;
}

int main(int argc, char **argv)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (argc != 3 && argc != 4) {
        fprintf(stderr, "usage: bench-follow LOG-DIRECTORY NEW-DIRECTORY [STATE-DIR]\n");
        return 1;
    }
    int rc = dsdn_pages_use_files(argv[3], DSDN_PAGES_FILES_FROM, &error);
    if (!rc) rc = measure(argv[1], argv[2], &error);
    if (rc) fprintf(stderr, "bench-follow: %s\n", error.message);
    return dsdn_error_exit(rc);
}
