/* first_answer.c: what a ticket shows in the first minute.
 *
 * A year's proofs have 11 GB, and the batches of a quiet network a tenth of that.  So a peer's copy of the batches is verified
 * first, and the proofs of the last day show that the newest of them are on Celestia.  Meanwhile the other peers are idle, so
 * this is given up if it takes more than a moment and the verdict itself is near.
 *
 * The verdict uses nothing of this work: it reads the same batches again, inside their proofs.  Most of a busy network's bytes
 * are batches, so the copy ends when it has a quarter of what the proofs would have without any.  The answer is then for the
 * beginning of the log. */
#include "adapters/p2p/log_exchange.h"
#include "products/audit/heights/peers/peers.h"
#include "products/audit/progress.h"
#include "products/audit/decide/words.h"
#include "net/clock.h"

#include <stdlib.h>

enum {
    BYTES_MAX = 1 << 30, /* of batches, about a quiet year; a larger log is answered for only in part */
    MOMENT_BYTES = 2 << 20,
    NEAR_SECONDS = 60,
    PROOF_BYTES = 600, /* of a height without blobs, as it is sent */
    BYTES_PER_HEIGHT = PROOF_BYTES / 4, /* of batches, on average; a quiet network has little more than half of that */
    PEERS_AT_ONCE = 4,
    DOWNLOAD_MS = 90000,
    STALL_MS = 15000,
    RECENT_MS = 86400000,
    TURN_MS = 50,
    TURN_EVERY = 1024, /* batches, while they are verified */
    ANSWER_CAP = 1400,
};

struct first {
    struct peers *peers;
    char dir[INPUT_DIR_MAX];
    struct dsdn_store *store;
    struct progress progress;
    uint64_t bytes, bytes_max;
    bool is_cut; /* the peer's log goes on */
    int stored;  /* the outcome of storing the last batch */
    struct dsdn_error failure;

    uint64_t recent_ms;        /* batches from this time on are looked for in the proofs */
    uint64_t recent_first;     /* the first of those, ... */
    struct dsdn_origin origin; /* ... a header from before it was published, */
    struct dsdn_buffer hashes; /* and the hashes from it on */

    uint64_t next, time_ms; /* the batches below `next` are authorised; the time of the last one */
    char answer[ANSWER_CAP];
};

/* ---- a peer's copy of the batches ---- */

static int note_recent(struct first *f, const struct dsdn_record *r, const uint8_t hash[32])
{
    struct dsdn_header header;
    if (!f->hashes.len) {
        if (dsdn_header_decode(r->batch, r->len, &header, NULL) || header.time_ms < f->recent_ms) return DSDN_OK;
        f->recent_first = r->sequence;
        f->origin = header.origin;
    }
    return dsdn_buffer_add(&f->hashes, hash, 32, &f->failure);
}

/* How many heights follow the log's first one, by the peers' word. */
static uint64_t claimed_heights(const struct peers *p)
{
    const uint64_t start = p->genesis.event.da_start, newest = peers_highest_claim(p, NULL);
    return newest > start ? newest - start : 0;
}

static uint64_t choose_bytes_max(const struct peers *p)
{
    const uint64_t heights = claimed_heights(p);
    if (heights < MOMENT_BYTES / BYTES_PER_HEIGHT) return MOMENT_BYTES;
    return heights < BYTES_MAX / BYTES_PER_HEIGHT ? heights * BYTES_PER_HEIGHT : BYTES_MAX;
}

/* By the peers' default rate, if the log goes on as it has begun. */
static bool is_verdict_near(const struct first *f, const struct dsdn_record *last)
{
    const uint64_t start = f->peers->genesis.event.da_start;
    struct dsdn_header header;
    uint32_t serving = 0;
    if (dsdn_header_decode(last->batch, last->len, &header, NULL) || header.origin.height <= start) return false;
    (void)peers_highest_claim(f->peers, &serving);
    if (serving > PEERS_AT_ONCE) serving = PEERS_AT_ONCE;
    const uint64_t height_bytes = PROOF_BYTES + f->bytes / (header.origin.height - start);
    return claimed_heights(f->peers) < NEAR_SECONDS * (uint64_t)serving * SWARM_SERVE_MBIT * 125000 / height_bytes;
}

static bool take_batch(void *self, const struct dsdn_record *r)
{
    struct first *f = self;
    uint8_t hash[32];
    dsdn_batch_hash(r->batch, hash);
    f->stored = note_recent(f, r, hash);
    if (!f->stored) f->stored = dsdn_store_append_certified(f->store, r->certificate, r->batch, r->len, r->sequence, hash, 0, 0, &f->failure);
    if (f->stored) return false;
    const bool was_brief = f->bytes < MOMENT_BYTES;
    f->bytes += r->certificate.len + r->len;
    if (was_brief && f->bytes >= MOMENT_BYTES && is_verdict_near(f, r)) {
        f->stored = dsdn_fail(&f->failure, DSDN_E_AGAIN, "the verdict is expected within a minute");
        return false;
    }
    f->is_cut = f->bytes >= f->bytes_max;
    return !f->is_cut;
}

static int download(struct first *f)
{
    const struct dsdn_genesis *genesis = &f->peers->genesis;
    const struct dsdn_store_options options = {.write = true, .no_index = true};
    struct log_exchange *x = f->peers->p2p->log;
    int rc = dsdn_store_create(f->dir, &options, (struct dsdn_view){genesis->bytes, genesis->len}, genesis->hash, NULL, &f->failure);
    if (!rc) rc = dsdn_store_open(f->dir, &options, &f->store, NULL, &f->failure);
    if (rc) return rc;
    progress_start(&f->progress, f->peers->options, "first answer: reading batches", 0);
    log_download(x, take_batch, f);
    for (uint64_t end_ms = clock_ticks() + DOWNLOAD_MS; x->state == LOG_RUNNING && clock_ticks() < end_ms && !options_stopped(f->peers->options);) {
        (void)p2p_turn(f->peers->p2p, TURN_MS);
        progress_at(&f->progress, x->next, AUDIT_NO_EVENTS);
    }
    f->is_cut |= x->state != LOG_COMPLETE;
    log_download_end(x);
    rc = f->stored ? f->stored : dsdn_store_sync(f->store, &f->failure);
    if (!rc && !f->bytes) rc = dsdn_fail(&f->failure, DSDN_E_NOT_FOUND, "no peer serves the batches without their proofs");
    dsdn_store_close(f->store);
    return rc;
}

static int keep_links(void *self, const struct dsdn_record *record, struct dsdn_error *error)
{
    struct first *f = self;
    struct dsdn_header header;
    if (record->sequence % TURN_EVERY == 0) (void)p2p_turn(f->peers->p2p, 0);
    int rc = dsdn_header_decode(record->batch, record->len, &header, error);
    f->next = record->sequence + 1;
    f->time_ms = header.time_ms;
    return rc;
}

/* ---- the proofs of the last day ---- */

static bool is_batch(const struct dsdn_da_blob *blob, const uint8_t wanted[32])
{
    const struct dsdn_view batch = certified_unwrap(blob);
    uint8_t hash[32];
    if (batch.len < DSDN_BATCH_FIXED_LEN) return false;
    dsdn_batch_hash(batch.bytes, hash);
    return dsdn_equal32(hash, wanted);
}

/* How many of the recent batches are in the blocks up to the trusted header, in order; 0 unless the blocks lead to that header. */
static uint64_t count_included(struct first *f, const struct dsdn_origin *anchor)
{
    struct dsdn_da_height h = {.height = 0};
    uint64_t found = 0, first = f->origin.height;
    if (!f->hashes.len || first >= anchor->height || peers_read_from(f->peers, &f->origin, first, NULL)) return 0;
    progress_start(&f->progress, f->peers->options, "first answer: reading proofs", anchor->height + 1 - first);
    for (uint64_t height = first; height <= anchor->height && !options_stopped(f->peers->options); height++) {
        if (peers_get(f->peers, height, anchor->height, STALL_MS, &h, NULL)) break;
        for (uint32_t i = 0; i < h.blob_cnt && 32 * found < f->hashes.len; i++) found += is_batch(&h.blobs[i], f->hashes.bytes + 32 * found);
        progress_at(&f->progress, height - first, AUDIT_NO_EVENTS);
    }
    peers_stop_reading(f->peers);
    return h.height == anchor->height && dsdn_equal32(h.hash, anchor->hash) ? found : 0;
}

/* ---- the answer ---- */

static void describe_good(struct first *f, const struct dsdn_origin *anchor)
{
    char date[VERDICT_DATE_CAP];
    uint64_t included = f->is_cut ? 0 : count_included(f, anchor);
    int len = snprintf(f->answer, sizeof f->answer, "%sbatches 0 to %llu are intact and signed by authorised keys, as of %s",
                       f->is_cut ? "the log is long; its " : "", (unsigned long long)f->next - 1, verdict_date(f->time_ms, date));
    if (included)
        (void)snprintf(f->answer + len, sizeof f->answer - (size_t)len, "; batches %llu to %llu, published since %s, are in Celestia blocks",
                       (unsigned long long)f->recent_first, (unsigned long long)(f->recent_first + included - 1),
                       verdict_date(f->origin.time_ms, date));
}

static void find_answer(struct first *f, const struct dsdn_origin *anchor)
{
    int rc = temporary_directory(f->dir, sizeof f->dir, &f->failure);
    if (!rc) rc = download(f);
    if (!rc) rc = f->peers->verify_copy(f->dir, f->peers->options, keep_links, f, &f->failure);
    if (rc == DSDN_E_MISCONDUCT) rc = DSDN_OK; /* the batches are valid, and the verdict names the validator */
    temporary_remove(f->dir);
    if (!rc)
        describe_good(f, anchor);
    else if (is_false_or_damaged(rc))
        (void)snprintf(f->answer, sizeof f->answer, "a peer's copy of the log is not valid at batch %llu: %s",
                       (unsigned long long)(f->failure.sequence < f->next ? f->failure.sequence : f->next), f->failure.message);
    else
        (void)snprintf(f->answer, sizeof f->answer, "none, because %s", f->failure.message);
}

int first_answer(struct peers *p, const struct dsdn_origin *anchor, struct dsdn_error *error)
{
    const struct audit_options *o = p->options;
    uint64_t newest_ms = p->ticket.header.time_ms;
    struct first *f = calloc(1, sizeof *f);
    if (!f) return DSDN_OK;
    f->peers = p;
    f->bytes_max = choose_bytes_max(p);
    f->failure = (struct dsdn_error)DSDN_ERROR_INIT;
    f->recent_ms = newest_ms > RECENT_MS ? newest_ms - RECENT_MS : 0;
    find_answer(f, anchor);
    progress_hide(&f->progress);
    if (!options_stopped(o))
        (void)fprintf(o->err, "first answer (not the verdict): %s. Now reading all proofs, to show that nothing was left out or replaced.\n",
                      f->answer);
    dsdn_buffer_free(&f->hashes);
    free(f);
    return options_stopped(o) ? dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted before the first answer") : DSDN_OK;
}
