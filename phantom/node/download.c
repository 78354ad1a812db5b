#include "phantom/node/download.h"

#include "net/clock.h"
#include "phantom/node/node.h"
#include "phantom/node/offer.h"
#include "phantom/rules/shards/shard.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
    SEARCH_MS = 30000, /* and one more for each batch, which is about the time of a replay */
    RETRY_MS = 200,
    SURVEY_MS = 3000,
    REQUEST_MS = 20000,
    SLOWEST_BYTES_PER_MS = 100,
    WRONG_MS = 600000, /* for which a peer is not asked again after it sent a wrong checkpoint */
    AVOIDED_MAX = PHANTOM_PEERS_MAX,
    HISTORY_EPOCHS = 4, /* no seat is drawn for a shard that has been stalled for longer */
    HISTORY_BATCHES = 1024,
    BATCHES_PER_TICK = 64
};

struct link {
    uint64_t batches;
    uint8_t root[32];
};

struct search {
    bool open;
    uint64_t began_ms, hub_next; /* hub_next: the first batch of the hub that has not been read */
    struct dsdn_buffer links;
};

struct avoided {
    uint8_t key[32];
    uint64_t until_ms;
};

struct phantom_downloads {
    struct phantom_node *node;
    struct search searches[PHANTOM_SHARDS_MAX];
    struct avoided avoided[AVOIDED_MAX];
    uint64_t due_ms;

    /* The attempt that runs while task.kind is not 0. */
    uint32_t shard;
    uint64_t began_ms;
    struct checkpoint_task task;
    struct checkpoint_survey survey;
    struct dsdn_buffer manifest;
    int fd;
    char dir[PATH_MAX], path[PATH_MAX];
};

struct phantom_downloads *phantom_downloads_new(struct phantom_node *node)
{
    struct phantom_downloads *d = calloc(1, sizeof *d);
    if (!d) return NULL;
    d->node = node;
    d->fd = -1;
    return d;
}

static void end_attempt(struct phantom_downloads *d)
{
    if (d->fd >= 0) (void)close(d->fd), (void)unlink(d->path);
    d->fd = -1;
    free(d->task.have);
    dsdn_buffer_free(&d->manifest);
    d->task = (struct checkpoint_task){0};
    d->due_ms = clock_ticks() + RETRY_MS;
}

static void end_search(struct search *search)
{
    dsdn_buffer_free(&search->links);
    search->open = false;
}

void phantom_downloads_free(struct phantom_downloads *d)
{
    if (!d) return;
    end_attempt(d);
    for (size_t i = 0; i < PHANTOM_SHARDS_MAX; i++) end_search(&d->searches[i]);
    free(d);
}

bool phantom_downloads_await(struct phantom_downloads *d, uint32_t shard)
{
    const struct phantom_node *n = d->node;
    const struct dsdn_state *hub = phantom_node_hub(n);
    struct search *search = &d->searches[shard];
    uint64_t batches = phantom_shard(hub, shard)->sequence, now_ms = clock_ticks();
    if (!search->open) {
        if (batches < 2 * n->options->checkpoint_every) return false;
        uint64_t history = HISTORY_EPOCHS * phantom_profile(hub)->epoch_anchors + HISTORY_BATCHES, end = dsdn_head(hub)->sequence;
        *search = (struct search){.open = true, .began_ms = now_ms, .hub_next = end > history ? end - history : 0};
    }
    if ((d->task.kind && d->shard == shard) || now_ms - search->began_ms < SEARCH_MS + batches) return true;
    dsdn_line(&n->options->lines, DSDN_WARN, "shards", "no peer has sent a valid checkpoint of shard %u; fetching its whole log instead", shard);
    end_search(search);
    return false;
}

/* ---- the links that the hub has applied ---- */

static int note_link(void *self, const struct dsdn_prepared *batch, uint32_t op, struct dsdn_error *error)
{
    struct phantom_downloads *d = self;
    const struct dsdn_op *o = &batch->ops[op];
    struct phantom_ev_shard_linked e;
    if (phantom_catalogue.events->events[o->event].type != PHANTOM_TYPE_shard_linked ||
        !phantom_decode_shard_linked(o->payload, o->payload + o->len, o->version, &e) || e.shard != d->shard)
        return DSDN_OK;
    struct link link = {.batches = e.sequence};
    memcpy(link.root, e.state_root, 32);
    return dsdn_buffer_add(&d->searches[d->shard].links, (const uint8_t *)&link, sizeof link, error);
}

static bool is_linked(const struct phantom_downloads *d, const struct listed_checkpoint *offer)
{
    const struct dsdn_buffer *links = &d->searches[d->shard].links;
    if (offer->sequence >> PHANTOM_OFFER_SHIFT != d->shard) return false;
    for (size_t at = 0; at < links->len; at += sizeof(struct link)) {
        struct link link;
        memcpy(&link, links->bytes + at, sizeof link);
        if (link.batches == phantom_offer_batches(offer->sequence)) return dsdn_equal32(link.root, offer->root);
    }
    return false;
}

/* ---- choosing a peer ---- */

static bool is_avoided(const struct phantom_downloads *d, const uint8_t key[32])
{
    uint64_t now_ms = clock_ticks();
    for (const struct avoided *a = d->avoided; a < d->avoided + AVOIDED_MAX; a++)
        if (now_ms < a->until_ms && dsdn_equal32(a->key, key)) return true;
    return false;
}

/* A peer is avoided for ten times as long as it has cost, so that slow peers cannot keep the others from their turn. */
static void give_up(struct phantom_downloads *d, uint64_t penalty_ms, const char *why)
{
    uint64_t now_ms = clock_ticks();
    char address[IP_TEXT_CAP];
    struct avoided *oldest = d->avoided;
    for (struct avoided *a = d->avoided; a < d->avoided + AVOIDED_MAX; a++)
        if (a->until_ms < oldest->until_ms) oldest = a;
    memcpy(oldest->key, d->task.source->key, 32);
    oldest->until_ms = now_ms + penalty_ms + 10 * (now_ms - d->began_ms);
    ip_format(&d->task.source->address, address);
    dsdn_line(&d->node->options->lines, DSDN_WARN, "shards", "cannot use the checkpoint of shard %u from %s: %s; trying another peer", d->shard,
              address, why);
    end_attempt(d);
}

/* Selects the newest linked checkpoint of at most `most` bytes.  Returns the size of the smallest, or 0 if there is none. */
static uint64_t select_offer(struct phantom_downloads *d, uint64_t most)
{
    uint64_t smallest = 0;
    d->task.checkpoint.sequence = 0;
    for (const struct checkpoint_source *s = d->survey.sources; s < d->survey.sources + d->survey.cnt; s++) {
        if (!s->answered || is_avoided(d, s->key)) continue;
        for (const struct listed_checkpoint *c = s->list.items; c < s->list.items + s->list.cnt; c++) {
            if (c->bytes > most || !is_linked(d, c)) continue;
            if (!smallest || c->bytes < smallest) smallest = c->bytes;
            if (c->sequence <= d->task.checkpoint.sequence) continue;
            d->task.source = s;
            d->task.checkpoint = *c;
        }
    }
    return smallest;
}

/* Nothing proves the size of a checkpoint in advance.  So an offer must leave room on the disk, and be near the smallest. */
static bool choose_offer(struct phantom_downloads *d)
{
    struct statvfs disk;
    uint64_t room = statvfs(d->node->options->dir, &disk) == 0 ? (uint64_t)disk.f_bavail * disk.f_frsize / 2 : 0;
    uint64_t smallest = select_offer(d, room);
    return smallest && select_offer(d, smallest < room / 2 ? 2 * smallest : room);
}

/* ---- the steps of an attempt ---- */

static void start(struct phantom_downloads *d, uint8_t kind, uint64_t timeout_ms)
{
    d->task.kind = kind;
    d->task.timeout_ms = timeout_ms < UINT32_MAX ? (uint32_t)timeout_ms : UINT32_MAX;
    d->task.survey = &d->survey;
    d->task.bytes = &d->manifest;
    d->task.done = false;
    checkpoint_start(&d->node->exchange, &d->task);
}

/* The shards take turns. */
static int ask_for_offers(struct phantom_downloads *d, struct dsdn_error *error)
{
    struct phantom_replica *hub = d->node->replicas[PHANTOM_HUB];
    for (uint32_t i = 0; i < PHANTOM_SHARDS_MAX; i++) {
        d->shard = (d->shard + 1) % PHANTOM_SHARDS_MAX;
        struct search *search = &d->searches[d->shard];
        if (!search->open) continue;
        int rc = phantom_replica_scan(hub, &search->hub_next, BATCHES_PER_TICK, note_link, d, error);
        if (!rc && search->hub_next >= hub->log.durable) start(d, KIND_CHECKPOINTS, SURVEY_MS);
        return rc;
    }
    return DSDN_OK;
}

static void ask_for_manifest(struct phantom_downloads *d)
{
    if (!choose_offer(d)) {
        end_attempt(d);
        return;
    }
    d->began_ms = clock_ticks();
    d->task.bytes_max = 32 * checkpoint_part_cnt(d->task.checkpoint.bytes);
    start(d, KIND_MANIFEST, REQUEST_MS);
}

static int write_part(void *self, uint64_t offset, struct dsdn_view part, struct dsdn_error *error)
{
    const struct phantom_downloads *d = self;
    return dsdn_io_write_at(&dsdn_io_system, d->fd, part.bytes, part.len, offset, d->path, error);
}

static int ask_for_parts(struct phantom_downloads *d, struct dsdn_error *error)
{
    const struct listed_checkpoint *c = &d->task.checkpoint;
    int rc = phantom_home_mkdir(phantom_home_shard(d->node->options->dir, d->shard, d->dir), error);
    if (!rc) rc = dsdn_io_open(&dsdn_io_system, phantom_home_path(d->dir, "download", d->path), O_WRONLY | O_CREAT | O_TRUNC, 0666, &d->fd, error);
    if (rc) return rc;
    d->task.have = calloc(checkpoint_part_cnt(c->bytes), sizeof *d->task.have);
    if (!d->task.have) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a checkpoint of shard %u", d->shard);
    d->task.write = write_part;
    d->task.self = d;
    dsdn_line(&d->node->options->lines, DSDN_INFO, "shards", "fetching a checkpoint of shard %u after %" PRIu64 " batches, %" PRIu64 " bytes",
              d->shard, phantom_offer_batches(c->sequence), c->bytes);
    start(d, KIND_PART, REQUEST_MS + c->bytes / SLOWEST_BYTES_PER_MS);
    return DSDN_OK;
}

/* The root covers the head, and with it the genesis, the sequence and the hash of the last batch. */
static int install(struct phantom_downloads *d, struct dsdn_error *error)
{
    struct dsdn_error problem = DSDN_ERROR_INIT;
    struct dsdn_checkpoint_info info;
    struct dsdn_genesis genesis;
    if (phantom_log_verify_checkpoint(d->path, d->task.checkpoint.root, &info, &problem)) {
        give_up(d, WRONG_MS, problem.message);
        return DSDN_OK;
    }
    int rc = dsdn_io_sync(&dsdn_io_system, d->fd, d->path, error);
    if (!rc) rc = phantom_shard_genesis(phantom_node_hub(d->node), d->shard, &genesis, error);
    if (rc) return rc;
    rc = phantom_log_create_from(d->dir, &genesis, d->path, &info, error);
    dsdn_genesis_free(&genesis);
    end_search(&d->searches[d->shard]);
    end_attempt(d);
    return rc;
}

int phantom_downloads_tick(struct phantom_downloads *d, struct dsdn_error *error)
{
    if (!d->task.kind) return clock_ticks() < d->due_ms ? DSDN_OK : ask_for_offers(d, error);
    if (!d->task.done) return DSDN_OK;
    if (d->task.error.code) give_up(d, 0, d->task.error.message);
    else if (d->task.kind == KIND_CHECKPOINTS) ask_for_manifest(d);
    else return d->task.kind == KIND_MANIFEST ? ask_for_parts(d, error) : install(d, error);
    return DSDN_OK;
}
