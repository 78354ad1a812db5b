#include "adapters/primary_proof.h"

#include "adapters/celestia/verify/keep.h"
#include "adapters/celestia/reader.h"
#include "net/clock.h"

enum { WAIT_MS = 200, SILENCE_MS = 120000 };

static int open_reader(const struct dsdn_primary_span *s, struct dsdn_reader **reader, struct dsdn_error *error)
{
    const struct dsdn_ev_genesis_declared *g = &s->genesis->event;
    char chain_id[64] = "";
    memcpy(chain_id, g->da_chain_id.bytes, g->da_chain_id.len < 63 ? g->da_chain_id.len : 63);
    struct dsdn_endpoint_options node = {.url = s->url, .token_file = s->token_file, .timeout_ms = s->timeout_ms};
    struct dsdn_reader_options o = {
        .endpoints = &node, .endpoint_cnt = 1, .chain_id = chain_id, .from = s->from, .to = s->to, .pin_height = s->to, .proofs = true};
    memcpy(o.ns, g->da_namespace, DSDN_NAMESPACE_LEN);
    memcpy(o.pin_hash, s->to_hash, 32);
    return dsdn_reader_new(&o, reader, error);
}

int dsdn_primary_prove(const struct dsdn_primary_span *s, struct dsdn_archive_writer *archive, uint32_t *set, struct dsdn_error *error)
{
    struct dsdn_reader *reader = NULL;
    uint64_t moved = clock_ticks();
    int rc = open_reader(s, &reader, error);
    while (!rc && dsdn_reader_wanted(reader) <= s->to) {
        struct dsdn_da_height height;
        enum dsdn_da_answer answer;
        rc = atomic_load(s->stop) ? dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped")
                                  : dsdn_reader_next(reader, WAIT_MS, &height, &answer, error);
        if (!rc) {
            rc = dsdn_height_keep(archive, s->genesis->hash, &height, set, error);
            moved = clock_ticks();
        } else if (rc == DSDN_E_AGAIN && clock_ticks() - moved < SILENCE_MS) {
            rc = DSDN_OK;
        }
    }
    dsdn_reader_free(reader);
    return rc;
}
