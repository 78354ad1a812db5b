#include "products/phantom/node/download.h"

#include "log/machine.h"
#include "net/clock.h"
#include "products/phantom/node/choice.h"
#include "products/phantom/node/node.h"
#include "products/phantom/node/offer.h"
#include "products/phantom/rules/shards/shard.h"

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

struct phantom_downloads {
    struct phantom_node *node;
    struct search searches[PHANTOM_SHARDS_MAX];
    struct phantom_avoided avoided;
    uint64_t due_ms;

    /* The attempt that runs while task.kind is not 0. */
    uint32_t shard;
    uint64_t began_ms, received;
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

static void give_up(struct phantom_downloads *d, bool wrong, const char *why)
{
    uint64_t now_ms = clock_ticks();
    char address[IP_TEXT_CAP];
    phantom_choice_avoid(&d->avoided, d->task.source->key, wrong, now_ms - d->began_ms, now_ms);
    ip_format(&d->task.source->address, address);
    dsdn_line(&d->node->options->lines, DSDN_WARN, "shards", "cannot use the checkpoint of shard %u from %s: %s; trying another peer", d->shard,
              address, why);
    checkpoint_start(&d->node->exchange, NULL);
    end_attempt(d);
}

/* The rows of a checkpoint are read into memory before their root is known. */
static uint64_t room_for_checkpoint(const struct phantom_downloads *d)
{
    struct statvfs disk;
    uint64_t on_disk = statvfs(d->node->options->dir, &disk) == 0 ? (uint64_t)disk.f_bavail * disk.f_frsize / 2 : 0;
    uint64_t memory = dsdn_machine_memory_bytes();
    return on_disk < memory / 4 ? on_disk : memory / 4;
}

static bool choose_offer(struct phantom_downloads *d)
{
    for (struct checkpoint_source *s = d->survey.sources; s < d->survey.sources + d->survey.cnt; s++) {
        uint32_t kept = 0;
        for (uint32_t i = 0; s->answered && i < s->list.cnt; i++)
            if (is_linked(d, &s->list.items[i])) s->list.items[kept++] = s->list.items[i];
        s->list.cnt = kept;
    }
    return phantom_choice_make(&d->avoided, &d->survey, room_for_checkpoint(d), clock_ticks(), &d->task);
}

/* ---- the steps of an attempt ---- */

static void start(struct phantom_downloads *d, uint8_t kind, uint32_t timeout_ms)
{
    d->task.kind = kind;
    d->task.timeout_ms = timeout_ms;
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
    d->received = 0;
    d->task.bytes_max = 32 * checkpoint_part_cnt(d->task.checkpoint.bytes);
    start(d, KIND_MANIFEST, REQUEST_MS);
}

static int write_part(void *self, uint64_t offset, struct dsdn_view part, struct dsdn_error *error)
{
    struct phantom_downloads *d = self;
    d->received += part.len;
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
    start(d, KIND_PART, UINT32_MAX); /* is_too_slow ends it */
    return DSDN_OK;
}

/* The root covers the head, and with it the genesis, the sequence and the hash of the last batch. */
static int install(struct phantom_downloads *d, struct dsdn_error *error)
{
    struct dsdn_error problem = DSDN_ERROR_INIT;
    struct dsdn_checkpoint_info info;
    struct dsdn_genesis genesis;
    if (phantom_log_verify_checkpoint(d->path, d->task.checkpoint.root, &info, &problem)) {
        give_up(d, true, problem.message);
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

static bool is_too_slow(const struct phantom_downloads *d)
{
    uint64_t batches = phantom_shard(phantom_node_hub(d->node), d->shard)->sequence;
    return d->task.kind == KIND_PART && phantom_choice_is_too_slow(d->received, clock_ticks() - d->began_ms, batches);
}

int phantom_downloads_tick(struct phantom_downloads *d, struct dsdn_error *error)
{
    if (!d->task.kind) return clock_ticks() < d->due_ms ? DSDN_OK : ask_for_offers(d, error);
    if (!d->task.done) {
        if (is_too_slow(d)) give_up(d, false, "it arrives too slowly");
        return DSDN_OK;
    }
    if (d->task.error.code) give_up(d, false, d->task.error.message);
    else if (d->task.kind == KIND_CHECKPOINTS) ask_for_manifest(d);
    else return d->task.kind == KIND_MANIFEST ? ask_for_parts(d, error) : install(d, error);
    return DSDN_OK;
}
