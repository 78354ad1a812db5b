/* follow.c: one run of a follower over a log, for bench/state.
 *
 *     bench-follow DATA-DIRECTORY NEW-DIRECTORY [STATE-DIR]
 *
 * Feeds the proofs of a coordinator's directory to a follower with a daemon's settings, and reads ahead as a daemon does.  The
 * follower verifies each batch, stores it, applies it and writes checkpoints.  Prints events, seconds, the state's bytes and the state root.
 */
#include "adapters/celestia/proof.h"
#include "adapters/celestia/step.h"
#include "bench/workload.h"
#include "roles/dsdn.h"
#include "services/host/p2p/proof_files.h"
#include "statemachine/follow.h"
#include "statemachine/ordered.h"
#include "statemachine/ring.h"
#include "statemachine/state_dir.h"
#include "statemachine/tree.h"

#include <limits.h>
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

struct heights {
    struct proof_store *proofs;
    const uint8_t *ns;
    struct dsdn_buffer proof;
    struct dsdn_height_blobs blobs;
};

/* NOT_FOUND after the last one. */
static int read_height(struct heights *h, uint64_t height, struct dsdn_error *error)
{
    struct dsdn_header_link link;
    dsdn_height_blobs_free(&h->blobs);
    h->proof.len = 0;
    const uint32_t len = h->proofs->ops->read(h->proofs, height, 0, UINT32_MAX, &h->proof);
    const struct dsdn_view proof = {h->proof.bytes, len};
    if (!len) return DSDN_E_NOT_FOUND;
    if (!dsdn_proof_link_read(proof, &link)) return dsdn_fail(error, DSDN_E_MALFORMED, "a proof is damaged");
    return dsdn_celestia_proof_verify(proof, h->ns, link.hash, &h->blobs, error);
}

/* A turn of a daemon that catches up (services/host/follower.c). */
static int take_turn(struct dsdn_follow *f, struct heights *h, struct dsdn_error *error)
{
    enum { HEIGHTS_AHEAD = 1024, HEIGHTS_A_TURN = 64 };
    struct dsdn_follow_event event;
    int rc = DSDN_OK;
    for (int i = 0; i < HEIGHTS_AHEAD; i++) {
        const uint64_t later = dsdn_follow_want_ahead(f);
        if (later == DSDN_HEIGHT_NONE || read_height(h, later, NULL) || !dsdn_follow_ahead(f, &h->blobs.height)) break;
    }
    for (int i = 0; !rc && i < HEIGHTS_A_TURN; i++) {
        const struct dsdn_da_height *waiting = dsdn_follow_next_ahead(f);
        if (!waiting && i) break;
        if (!waiting) rc = read_height(h, dsdn_follow_want(f), error);
        if (!rc) rc = dsdn_follow_height(f, waiting ? waiting : &h->blobs.height, error);
        while (!rc && dsdn_follow_event(f, &event))
            if (event.error.code) rc = (*error = event.error).code;
    }
    return rc;
}

static int feed(struct dsdn_follow *f, const char *data, struct dsdn_view genesis_bytes, struct dsdn_error *error)
{
    struct dsdn_genesis genesis;
    char dir[PATH_MAX];
    int rc = dsdn_genesis_decode(&genesis, genesis_bytes.bytes, genesis_bytes.len, error);
    if (rc) return rc;
    struct heights h = {.ns = genesis.event.da_namespace};
    snprintf(dir, sizeof dir, "%s/proofs", data);
    rc = proof_files_open(&(struct proof_files_options){.dir = dir, .read_only = true}, &h.proofs, error);
    if (!rc) {
        while (!rc) rc = take_turn(f, &h, error);
        if (rc == DSDN_E_NOT_FOUND) rc = dsdn_follow_sync(f, error);
        proof_store_close(h.proofs);
    }
    dsdn_height_blobs_free(&h.blobs);
    dsdn_buffer_free(&h.proof);
    dsdn_genesis_free(&genesis);
    return rc;
}

static int measure(const char *from, const char *to, struct dsdn_error *error)
{
    struct dsdn_store *log = NULL;
    struct dsdn_follow *f = NULL;
    struct dsdn_roots roots;
    char root[65], dir[PATH_MAX];
    snprintf(dir, sizeof dir, "%s/log", from);
    int rc = dsdn_store_open(dir, NULL, &log, NULL, error);
    if (rc) return rc;
    struct dsdn_follow_options options = {
        .catalogue = &dsdn_catalogue, .dir = to, .genesis = dsdn_store_genesis(log), .jobs = 2, .hash_seed = 1, .attested = true};
    double start = workload_now();
    rc = dsdn_follow_open(&options, &f, NULL, error);
    if (!rc) rc = feed(f, from, options.genesis, error);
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
        fprintf(stderr, "usage: bench-follow DATA-DIRECTORY NEW-DIRECTORY [STATE-DIR]\n");
        return 1;
    }
    int rc = dsdn_pages_use_files(argv[3], DSDN_PAGES_FILES_FROM, &error);
    if (!rc) rc = measure(argv[1], argv[2], &error);
    if (rc) fprintf(stderr, "bench-follow: %s\n", error.message);
    return dsdn_error_exit(rc);
}
