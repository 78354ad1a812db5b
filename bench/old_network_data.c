#include "bench/old_network.h"

#include "adapters/celestia/verify/chain.h"
#include "adapters/celestia/verify/step.h"
#include "adapters/days/keep/writer.h"
#include "log/private_dir.h"
#include "roles/dsdn.h"
#include "services/host/checkpoints.h"
#include "services/host/height_cache.h"
#include "adapters/days/proof_files.h"
#include "services/host/published.h"
#include "sinks/publish/signer.h"
#include "statemachine/follow.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    STEP_HEIGHTS = 256, /* how often adapters/p2p/heights_keep.c stores a step */
    STEP_BYTES = 4 << 20,
    STEP_MS = 3600000,
    RECENT_HEIGHTS = 8192, /* more than a coordinator reads again at a restart */
    SYNC_HEIGHTS = 4096,
};

struct old_data {
    uint64_t last, offered;
    struct dsdn_lines lines;
    struct dsdn_follow *follow;
    struct checkpoints checkpoints;
    struct height_cache *cache;
    struct dsdn_chain *headers;
    struct proof_store *proofs;
    struct dsdn_devnet_described described;
    struct dsdn_buffer step, stored, before; /* of this height, the last one that was stored, and the height below */
    uint64_t stored_height, stored_ms, unsigned_bytes;
    struct old_data_totals totals;
};

static const struct dsdn_view nothing = {NULL, 0};

static struct dsdn_view view_of(const struct dsdn_buffer *b)
{
    return (struct dsdn_view){b->bytes, b->len};
}

static const char *path_in(const char *dir, const char *name, char out[OLD_PATH_CAP])
{
    (void)snprintf(out, OLD_PATH_CAP, "%s/%s", dir, name);
    return out;
}

static void on_applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *batch)
{
    checkpoints_applied(&((struct old_data *)self)->checkpoints, dsdn_engine_state(e), batch);
}

/* Without its lock a coordinator waits for origin_lag_max heights before it signs. */
static int write_signer_lock(const char *dir, const struct dsdn_io *io, const struct dsdn_genesis *genesis,
                             const struct dsdn_sign_key *key, struct dsdn_error *error)
{
    char path[OLD_PATH_CAP];
    const struct dsdn_signer_options options = {.io = io, .path = path_in(dir, "signer.journal", path), .genesis = genesis->hash, .key = key};
    struct dsdn_signer_file *signer;
    struct dsdn_signer_report report;
    int rc = dsdn_signer_open(&options, &signer, &report, error);
    if (rc) return rc;
    rc = dsdn_signer_begins(signer, error);
    dsdn_signer_close(signer);
    return rc;
}

int old_data_open(const char *dir, const struct dsdn_io *io, const struct dsdn_genesis *genesis, const struct dsdn_sign_key *key,
                  uint64_t last, struct old_data **data, struct dsdn_error *error)
{
    char log[OLD_PATH_CAP], primary[OLD_PATH_CAP], proofs[OLD_PATH_CAP], chain_id[DSDN_CELESTIA_CHAIN_ID_MAX + 1];
    struct old_data *d = *data = calloc(1, sizeof *d);
    if (!d) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    d->last = last;
    dsdn_lines_init(&d->lines, false, DSDN_WARN);
    d->checkpoints = (struct checkpoints){.data = dir, .genesis = genesis, .lines = &d->lines};
    (void)snprintf(chain_id, sizeof chain_id, "%.*s", (int)genesis->event.da_chain_id.len, (const char *)genesis->event.da_chain_id.bytes);
    const struct dsdn_follow_options follow = {.catalogue = &dsdn_catalogue,
                                               .dir = path_in(dir, "log", log),
                                               .genesis = {genesis->bytes, genesis->len},
                                               .io = io,
                                               .attested = true,
                                               .attests = true,
                                               .applied = on_applied,
                                               .self = d};
    const struct dsdn_chain_options headers = {.chain_id = chain_id, .state_dir = path_in(dir, "primary", primary)};
    const struct proof_files_options files = {.dir = path_in(dir, "proofs", proofs), .io = io, .lines = &d->lines};
    int rc = dsdn_private_dir_make(dir, error);
    if (!rc) rc = dsdn_private_dir_make(log, error);
    if (!rc) rc = dsdn_private_dir_make(primary, error);
    if (!rc) rc = checkpoints_open(&d->checkpoints, error);
    if (!rc) rc = dsdn_follow_open(&follow, &d->follow, NULL, error);
    if (!rc) rc = dsdn_chain_open(&headers, &d->headers, error);
    if (!rc) rc = proof_files_open(&files, &d->proofs, error);
    if (!rc) d->cache = height_cache_open(dir, genesis->hash, HEIGHT_CACHE_BYTES);
    return rc ? rc : write_signer_lock(dir, io, genesis, key, error);
}

void old_data_close(struct old_data *d)
{
    if (!d) return;
    proof_store_close(d->proofs);
    height_cache_close(d->cache);
    dsdn_chain_close(d->headers);
    dsdn_follow_close(d->follow);
    dsdn_buffer_free(&d->step);
    dsdn_buffer_free(&d->stored);
    dsdn_buffer_free(&d->before);
    free(d);
}

/* ---- proofs ---- */

static int sign_step(struct old_data *d, const struct dsdn_devnet_chain *chain, uint64_t height, struct dsdn_buffer *out,
                     struct dsdn_error *error)
{
    out->len = 0;
    int rc = dsdn_devnet_chain_describe(chain, height, &d->described, error);
    return rc ? rc : dsdn_light_block_encode(&d->described.block, out, error);
}

static int not_stored(uint64_t height, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_IO, "cannot store the proof of height %" PRIu64, height);
}

/* heights_keep.c chooses among the steps of all heights.  This makes the same choice, but signs only those that it may keep. */
static int keep_proof(struct old_data *d, const struct dsdn_devnet_chain *chain, const struct dsdn_da_height *h, struct dsdn_error *error)
{
    uint32_t rotate_every = chain->config.rotate_every;
    bool rotated = d->stored_height && rotate_every && h->height % rotate_every == 0;
    d->unsigned_bytes += h->proof.len;
    bool due = !d->stored_height || h->height == d->last || h->height - d->stored_height >= STEP_HEIGHTS ||
               d->unsigned_bytes >= STEP_BYTES || h->time_ms - d->stored_ms >= STEP_MS;
    int rc = due || rotated ? sign_step(d, chain, h->height, &d->step, error) : DSDN_OK;
    bool moved = !rc && rotated && !dsdn_steps_are_close(view_of(&d->stored), view_of(&d->step));
    if (moved && d->stored_height < h->height - 1) {
        rc = sign_step(d, chain, h->height - 1, &d->before, error);
        if (!rc && !d->proofs->ops->add_step(d->proofs, h->height - 1, view_of(&d->before))) rc = not_stored(h->height - 1, error);
        d->totals.steps++;
        d->totals.step_bytes += d->before.len;
    }
    if (rc) return rc;
    if (!d->proofs->ops->add(d->proofs, h->height, h->time_ms, h->proof, due || moved ? view_of(&d->step) : nothing))
        return not_stored(h->height, error);
    d->totals.proof_bytes += h->proof.len;
    if (!due && !moved) return DSDN_OK;
    const struct dsdn_buffer spare = d->stored;
    d->stored = d->step;
    d->step = spare;
    d->stored_height = h->height;
    d->stored_ms = h->time_ms;
    d->unsigned_bytes = 0;
    d->totals.steps++;
    d->totals.step_bytes += d->stored.len;
    return DSDN_OK;
}

int old_data_write_days(struct old_data *d, const char *dir, const struct dsdn_io *io, struct dsdn_error *error)
{
    const struct days_writer_options options = {.dir = dir, .genesis = d->checkpoints.genesis, .io = io};
    struct days_writer *writer = NULL;
    const struct day *written;
    int rc = days_writer_new(&options, &writer, error);
    while (!rc && !(rc = days_writer_take(writer, d->proofs, error))) rc = days_writer_put(writer, &written, error);
    days_writer_free(writer);
    return rc == DSDN_E_AGAIN ? DSDN_OK : rc;
}

int old_data_offer_checkpoint(struct old_data *d, const char *dir, const struct dsdn_io *io, struct dsdn_error *error)
{
    const struct days_folder folder = {.io = io, .dir = dir, .genesis = d->checkpoints.genesis->hash};
    char path[OLD_PATH_CAP];
    uint64_t sequence;
    uint8_t root[32];
    if (!dsdn_follow_attestable(d->follow, &sequence, root) || sequence == d->offered) return DSDN_OK;
    d->offered = sequence;
    (void)snprintf(path, sizeof path, "%s/log/checkpoints/%012" PRIu64 ".checkpoint", d->checkpoints.data, sequence);
    int rc = old_data_write_days(d, dir, io, error);
    if (!rc) rc = published_offer(&folder, path, error);
    return rc == DSDN_E_AGAIN ? DSDN_OK : rc;
}

/* ---- the log ---- */

static int check_events(struct old_data *d, struct dsdn_error *error)
{
    for (struct dsdn_follow_event e; dsdn_follow_event(d->follow, &e);)
        if (e.kind != DSDN_FOLLOW_APPLIED && e.kind != DSDN_FOLLOW_SETTLED)
            return dsdn_fail(error, DSDN_E_CHAIN, "the follower reports %s at batch %" PRIu64 ": %.200s", dsdn_follow_event_name(e.kind),
                             e.sequence, e.error.message);
    return DSDN_OK;
}

int old_data_add(struct old_data *d, const struct dsdn_devnet_chain *chain, const struct dsdn_da_height *height, struct dsdn_error *error)
{
    int rc = keep_proof(d, chain, height, error);
    if (!rc) rc = dsdn_follow_height(d->follow, height, error);
    if (!rc && height->height % SYNC_HEIGHTS == 0) rc = dsdn_follow_sync(d->follow, error);
    if (!rc) rc = check_events(d, error);
    if (rc || height->height + RECENT_HEIGHTS <= d->last) return rc;
    height_cache_put(d->cache, height);
    return dsdn_chain_learn(d->headers, height->height, height->hash, error);
}

int old_data_finish(struct old_data *d, struct old_data_totals *totals, struct dsdn_error *error)
{
    struct dsdn_follow_status status;
    struct dsdn_roots roots;
    int rc = dsdn_follow_sync(d->follow, error);
    if (!rc) rc = dsdn_engine_root(dsdn_follow_engine(d->follow), 1, &roots, error);
    if (rc) return rc;
    dsdn_follow_status(d->follow, &status);
    *totals = d->totals;
    totals->batches = status.next;
    memcpy(totals->root, roots.state, 32);
    return DSDN_OK;
}
