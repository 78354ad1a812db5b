/* packs_read.c: reads, the fetches that they need, and who gets the memory for those.
 *
 * A read that has to wait leaves a demand.  Demands are admitted in the order of their arrival, each with the memory for all that it
 * lacks, and the pieces of an admitted one are not evicted.  A queued one holds nothing, so readers cannot block each other.  Fetching
 * ahead takes at most half of the memory, and none while a demand is queued.
 *
 * An owner whose nodes stall must not block the readers of others: when memory is short, its old fetches are given up, and its queued
 * demands are passed over. */
#include "products/storage/buckets/packs_peek.h"
#include "products/storage/buckets/packs_private.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    DEMANDS_MAX = 8192,
    DEMAND_MS = 5000, /* how long one is kept that nobody asks for */
    AHEAD_MS = 10000, /* how long a piece that was fetched ahead waits for its reader */
    FAILURE_MS = 1000,
    STALL_MS = 3000,      /* after which a fetch may have to make room for another owner */
    AHEAD_LEAVES = 8,     /* of one fetch */
    AHEAD_FETCHES = 64,   /* none is added while so many are under way */
    BULK_AHEAD = 2 << 20, /* a reader that wants more ahead makes a bulk read */
    CHARGE_MIN = 8 << 10, /* of a piece: this limits their number */
};

struct pack_demand {
    LIST_ENTRY(pack_demand) of_pack;
    TAILQ_ENTRY(pack_demand) of_queue;
    struct pack *pack;
    uint32_t from, to;
    bool admitted;
    uint64_t asked_ms;
};

static uint32_t min32(uint64_t a, uint32_t b)
{
    return a < b ? (uint32_t)a : b;
}

static uint32_t leaf_start(uint32_t offset)
{
    return offset - offset % DSDN_LEAF_BYTES;
}

static uint32_t leaf_end(uint32_t offset)
{
    return leaf_start(offset + DSDN_LEAF_BYTES - 1);
}

static uint32_t end_of(const struct pack_piece *piece)
{
    return piece->offset + piece->len;
}

/* The piece that has this byte, or else one that will have it. */
static struct pack_piece *piece_at(const struct pack *pack, uint32_t offset)
{
    struct pack_piece *pending = NULL;
    for (struct pack_piece *piece = LIST_FIRST(&pack->pieces); piece; piece = LIST_NEXT(piece, of_pack)) {
        if (offset < piece->offset || offset >= end_of(piece)) continue;
        if (!piece->fetch) return piece;
        pending = piece;
    }
    return pending;
}

/* Finds the first bytes in [from, to) that no piece has or will have. */
static bool find_gap(const struct pack *pack, uint32_t from, uint32_t to, uint32_t *start, uint32_t *end)
{
    for (const struct pack_piece *piece; from < to && (piece = piece_at(pack, from));) from = end_of(piece);
    if (from >= to) return false;
    for (const struct pack_piece *piece = LIST_FIRST(&pack->pieces); piece; piece = LIST_NEXT(piece, of_pack))
        if (piece->offset > from && piece->offset < to) to = piece->offset;
    *start = from;
    *end = to;
    return true;
}

/* 0: the log lacks it. */
static uint32_t size_in_log(const struct packs *p, const struct pack *pack)
{
    struct remote_pack row;
    if (pack->place.volume) return pack->place.len;
    bool there = p->options.remote->pack(p->options.remote->self, &pack->bucket, pack->id, &row);
    return there && !row.deleted ? min32(row.size, DSDN_CHUNK_MAX) : 0;
}

static uint32_t size_on_disk(const struct pack *pack)
{
    for (const struct pack_piece *piece = LIST_FIRST(&pack->pieces); piece; piece = LIST_NEXT(piece, of_pack))
        if (piece->file == PACK_SPOOLED || piece->file == PACK_SETTLED) return piece->len;
    return 0;
}

/* ---- memory ---- */

static bool overlaps(const struct pack_demand *d, const struct pack_piece *piece)
{
    return d->from < end_of(piece) && piece->offset < d->to;
}

static bool needed(const struct pack_piece *piece)
{
    if (piece->fetch || piece->spill || piece->ahead) return true;
    for (const struct pack_demand *d = LIST_FIRST(&piece->pack->demands); d; d = LIST_NEXT(d, of_pack))
        if (d->admitted && overlaps(d, piece)) return true;
    return false;
}

static bool make_room(struct packs *p, size_t bytes)
{
    for (struct pack_piece *piece = TAILQ_FIRST(&p->memory), *next; piece && p->memory_bytes + bytes > p->options.memory_max; piece = next) {
        next = TAILQ_NEXT(piece, in_memory);
        if (needed(piece)) continue;
        if (piece->file)
            pack_piece_unload(p, piece);
        else
            pack_piece_free(p, piece);
    }
    return p->memory_bytes + bytes <= p->options.memory_max;
}

static void account(struct packs *p, struct pack_piece *piece, size_t charge, bool ahead)
{
    p->memory_bytes += charge - piece->charge;
    p->ahead_bytes += (ahead ? charge : 0) - (piece->ahead ? piece->charge : 0);
    piece->charge = charge;
    piece->ahead = ahead;
}

/* ---- fetches ---- */

/* Fetches the leaves around [from, to) of a pack of this size. */
static bool start_fetch(struct packs *p, struct pack *pack, uint32_t from, uint32_t to, uint32_t size, bool ahead)
{
    from = leaf_start(from);
    uint32_t room = leaf_end(to) - from;
    struct remote_fetch *fetch = malloc(sizeof *fetch);
    /* The owner could replace a loose pack with a shorter one.  A fetch from a volume fills its range, or fails. */
    uint8_t *bytes = pack->place.volume ? malloc(room) : calloc(1, room);
    struct pack_piece *piece = fetch && bytes ? pack_piece_new(pack, from, min32(room, size - from)) : NULL;
    if (!piece) {
        free(fetch);
        free(bytes);
        return false;
    }
    *fetch = (struct remote_fetch){.bucket = pack->bucket, .pack = pack->id, .first = from / DSDN_LEAF_BYTES, .leaf_cnt = room / DSDN_LEAF_BYTES,
                                   .bytes = bytes, .code = DSDN_E_AGAIN};
    if (pack->place.volume) {
        fetch->volume = pack->place.volume;
        fetch->offset = pack->place.offset + from;
        fetch->len = piece->len;
    }
    piece->fetch = fetch;
    piece->bytes = bytes;
    piece->until_ms = p->now_ms + STALL_MS;
    account(p, piece, room, ahead);
    TAILQ_INSERT_TAIL(&p->memory, piece, in_memory);
    TAILQ_INSERT_TAIL(&p->transit, piece, in_transit);
    p->transit_cnt++;
    p->options.remote->fetch(p->options.remote->self, fetch);
    return true;
}

static void fetch_ended(struct packs *p, struct pack_piece *piece)
{
    p->changed = true;
    if (piece->fetch->code) {
        pack_piece_unload(p, piece);
        piece->failed = true;
        piece->until_ms = p->now_ms + FAILURE_MS;
        return;
    }
    TAILQ_REMOVE(&p->transit, piece, in_transit);
    p->transit_cnt--;
    free(piece->fetch);
    piece->fetch = NULL;
    uint8_t *bytes = piece->len < piece->charge ? realloc(piece->bytes, piece->len) : NULL;
    if (bytes) {
        piece->bytes = bytes;
        account(p, piece, piece->len < CHARGE_MIN ? CHARGE_MIN : piece->len, piece->ahead);
    }
    piece->until_ms = p->now_ms + AHEAD_MS;
    p->status.fetched_bytes += piece->len;
    for (struct pack_demand *d = LIST_FIRST(&piece->pack->demands); d; d = LIST_NEXT(d, of_pack))
        if (overlaps(d, piece)) d->asked_ms = p->now_ms;
    pack_cache_spill(p, piece);
}

/* With `sliding`, `to` is the end of a window that moves with a reader: a short gap there is left until it has grown. */
static void fetch_ahead(struct packs *p, struct pack *pack, uint32_t from, uint32_t to, bool sliding)
{
    uint32_t most = leaf_start(min32(p->options.memory_max / 8, AHEAD_LEAVES * DSDN_LEAF_BYTES)), start, end, size = 0;
    if (!most) most = DSDN_LEAF_BYTES;
    uint32_t near = from + (to - from) / 2;
    if (to - from > BULK_AHEAD) pack->bulk = true;
    while (TAILQ_EMPTY(&p->queued) && p->transit_cnt < AHEAD_FETCHES && find_gap(pack, from, to, &start, &end)) {
        if (sliding && end == to && start > near && end - leaf_start(start) < most) return;
        end = min32(end, leaf_start(start) + most);
        size_t room = leaf_end(end) - leaf_start(start);
        if (p->ahead_bytes + room > p->options.memory_max / 2) return;
        if (!size) {
            if (!(size = size_in_log(p, pack))) return;
            to = min32(to, size);
            if (start < to) pack_cache_probe(p, pack);
            continue;
        }
        if (!make_room(p, room) || !start_fetch(p, pack, start, end, size, true)) return;
        from = end;
    }
}

/* ---- demands ---- */

static void demand_move(struct packs *p, struct pack_demand *d, bool admitted)
{
    if (d->admitted)
        TAILQ_REMOVE(&p->admitted, d, of_queue);
    else
        TAILQ_REMOVE(&p->queued, d, of_queue);
    d->admitted = admitted;
    if (admitted)
        TAILQ_INSERT_TAIL(&p->admitted, d, of_queue);
    else
        TAILQ_INSERT_HEAD(&p->queued, d, of_queue);
}

static void demand_free(struct packs *p, struct pack_demand *d)
{
    demand_move(p, d, true);
    TAILQ_REMOVE(&p->admitted, d, of_queue);
    LIST_REMOVE(d, of_pack);
    pack_unref(p, d->pack);
    p->demand_cnt--;
    free(d);
}

static struct pack_demand *demand_find(const struct pack *pack, uint32_t from, uint32_t to)
{
    struct pack_demand *d = LIST_FIRST(&pack->demands);
    while (d && (d->from != from || d->to != to)) d = LIST_NEXT(d, of_pack);
    return d;
}

static bool same_owner(const struct pack *a, const struct pack *b)
{
    return dsdn_equal32(a->bucket.owner, b->bucket.owner);
}

/* Like make_room, but the stalled fetches of other owners fail if necessary, oldest first. */
static bool take_room(struct packs *p, const struct pack *pack, size_t bytes)
{
    if (make_room(p, bytes)) return true;
    for (struct pack_piece *piece = TAILQ_FIRST(&p->transit); piece; piece = TAILQ_NEXT(piece, in_transit)) {
        if (piece->fetch->code != DSDN_E_AGAIN || p->now_ms < piece->until_ms || same_owner(piece->pack, pack)) continue;
        p->options.remote->cancel_fetch(p->options.remote->self, piece->fetch);
        piece->fetch->code = dsdn_fail(&piece->fetch->error, DSDN_E_IO, "its nodes are too slow while memory is short");
        fetch_ended(p, piece);
        if (p->memory_bytes + bytes <= p->options.memory_max) return true;
    }
    return false;
}

/* A demand that is larger than the free memory is admitted once it is alone. */
static bool try_admit(struct packs *p, struct pack_demand *d)
{
    bool alone = TAILQ_EMPTY(&p->admitted) && !p->spill_cnt;
    uint32_t size = size_in_log(p, d->pack), to = min32(d->to, size), start, end;
    size_t bytes = 0;
    for (end = d->from; find_gap(d->pack, end, to, &start, &end);) bytes += leaf_end(end) - leaf_start(start);
    demand_move(p, d, true);
    if (bytes && !take_room(p, d->pack, bytes) && !alone) {
        demand_move(p, d, false);
        return false;
    }
    for (end = d->from; find_gap(d->pack, end, to, &start, &end);)
        if (!start_fetch(p, d->pack, start, end, size, false)) break;
    return true;
}

static void admit(struct packs *p)
{
    struct pack_demand *first;
    while ((first = TAILQ_FIRST(&p->queued)) && try_admit(p, first)) continue;
    if (!first || !p->transit_cnt) return;
    for (struct pack_demand *d = TAILQ_NEXT(first, of_queue), *next; d; d = next) {
        next = TAILQ_NEXT(d, of_queue);
        if (!same_owner(d->pack, first->pack) && !try_admit(p, d)) return;
    }
}

static void demand(struct packs *p, struct pack *pack, uint32_t from, uint32_t to, bool gap)
{
    struct pack_demand *d = demand_find(pack, from, to);
    if (!d) {
        if (p->demand_cnt == DEMANDS_MAX || !(d = malloc(sizeof *d))) return;
        *d = (struct pack_demand){.pack = pack, .from = from, .to = to};
        pack->refs++;
        p->demand_cnt++;
        LIST_INSERT_HEAD(&pack->demands, d, of_pack);
        TAILQ_INSERT_TAIL(&p->queued, d, of_queue);
    } else if (d->admitted && gap) { /* a file has left the cache, or a failure has expired */
        demand_move(p, d, false);
    } else {
        d->asked_ms = p->now_ms;
        return;
    }
    d->asked_ms = p->now_ms;
    if (d == TAILQ_FIRST(&p->queued) || !same_owner(pack, TAILQ_FIRST(&p->queued)->pack)) admit(p);
}

static bool in_transit(const struct pack_demand *d)
{
    for (const struct pack_piece *piece = LIST_FIRST(&d->pack->pieces); piece; piece = LIST_NEXT(piece, of_pack))
        if (piece->fetch && !piece->failed && overlaps(d, piece)) return true;
    return false;
}

static void expire_demands(struct packs *p, struct pack_demand *d)
{
    for (struct pack_demand *next; d; d = next) {
        next = TAILQ_NEXT(d, of_queue);
        if (p->now_ms - d->asked_ms >= DEMAND_MS && !(d->admitted && in_transit(d))) demand_free(p, d);
    }
}

void pack_read_step(struct packs *p)
{
    for (struct pack_piece *piece = TAILQ_FIRST(&p->transit), *next; piece; piece = next) {
        next = TAILQ_NEXT(piece, in_transit);
        if (piece->failed && p->now_ms >= piece->until_ms)
            pack_piece_free(p, piece);
        else if (!piece->failed && piece->fetch->code != DSDN_E_AGAIN)
            fetch_ended(p, piece);
    }
    if (p->now_ms >= p->expire_ms) {
        p->expire_ms = p->now_ms + 1000;
        if (p->demand_cnt) p->changed = true; /* readers who still wait show it by asking again */
        expire_demands(p, TAILQ_FIRST(&p->queued));
        expire_demands(p, TAILQ_FIRST(&p->admitted));
        for (struct pack_piece *piece = TAILQ_FIRST(&p->memory); piece && p->ahead_bytes; piece = TAILQ_NEXT(piece, in_memory))
            if (!piece->fetch && p->now_ms >= piece->until_ms) account(p, piece, piece->charge, false);
    }
    if (p->changed) admit(p);
}

void pack_read_close(struct packs *p)
{
    while (!TAILQ_EMPTY(&p->queued)) demand_free(p, TAILQ_FIRST(&p->queued));
    while (!TAILQ_EMPTY(&p->admitted)) demand_free(p, TAILQ_FIRST(&p->admitted));
}

/* ---- reads ---- */

static int missing(const struct packs *p, const struct pack *pack, struct dsdn_error *error)
{
    struct remote_log log;
    p->options.remote->log(p->options.remote->self, &log);
    if (!log.live) return dsdn_fail(error, DSDN_E_IO, "cannot find pack %016" PRIx64 " without the newest state of the log", pack->id);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "neither the disk nor the log has pack %016" PRIx64, pack->id);
}

/* 0 if all bytes are at hand.  *gap: some are not even on their way. */
static int availability(const struct packs *p, const struct pack *pack, uint32_t from, uint32_t to, bool *gap, struct dsdn_error *error)
{
    uint32_t start, end;
    *gap = find_gap(pack, from, to, &start, &end);
    if (*gap) {
        uint32_t size = size_in_log(p, pack);
        if (!size && !size_on_disk(pack)) return missing(p, pack, error);
        if (to > size) return dsdn_fail(error, DSDN_E_TRUNCATED, "pack %016" PRIx64 " ends before byte %" PRIu32, pack->id, to);
    }
    bool waits = *gap;
    for (const struct pack_piece *piece; from < to; from = piece ? end_of(piece) : leaf_end(from + 1)) {
        if (!(piece = piece_at(pack, from)) || !piece->fetch) continue;
        waits = true;
        if (!piece->failed || piece->fetch->volume != pack->place.volume) continue; /* it has moved since */
        if (piece->fetch->code == DSDN_E_NOT_FOUND) return missing(p, pack, error);
        return dsdn_fail(error, DSDN_E_IO, "cannot fetch pack %016" PRIx64 ": %s", pack->id, piece->fetch->error.message);
    }
    return waits ? dsdn_fail(error, DSDN_E_AGAIN, "waiting for a node to send pack %016" PRIx64, pack->id) : DSDN_OK;
}

/* AGAIN: a file of the cache was bad or had gone, and has been dropped. */
static int copy(struct packs *p, struct pack *pack, uint32_t from, uint32_t to, uint8_t *out, struct dsdn_error *error)
{
    for (uint32_t at = from, len; at < to; at += len) {
        struct pack_piece *piece = piece_at(pack, at);
        len = min32(to, end_of(piece)) - at;
        int rc = pack_piece_read(p, piece, at, len, out ? out + (at - from) : NULL, error);
        if (rc && !piece->evictable) return error ? error->code = DSDN_E_IO : DSDN_E_IO;
        if (rc) {
            pack_piece_remove(p, piece);
            return DSDN_E_AGAIN;
        }
        if (piece->ahead) {
            piece->until_ms = p->now_ms + AHEAD_MS;
            account(p, piece, piece->charge, at + len < end_of(piece));
        }
    }
    return DSDN_OK;
}

static int read_span(struct packs *p, struct pack *pack, uint32_t from, uint32_t to, uint8_t *out, struct dsdn_error *error)
{
    for (bool probed = false, gap;;) {
        uint32_t start, end;
        if (!probed && find_gap(pack, from, to, &start, &end)) {
            pack_cache_probe(p, pack);
            probed = true;
        }
        int rc = availability(p, pack, from, to, &gap, error);
        if (rc == DSDN_E_AGAIN) demand(p, pack, from, to, gap);
        if (rc || (rc = copy(p, pack, from, to, out, error)) != DSDN_E_AGAIN) return rc;
    }
}

static void end_demand(struct packs *p, const struct pack *pack, struct bucket_span span)
{
    struct pack_demand *d = demand_find(pack, span.offset, span.offset + span.len);
    if (!d) return;
    demand_free(p, d);
    admit(p);
}

static bool is_local(const struct packs *p, const struct pack *pack, uint32_t from, uint32_t to)
{
    for (const struct pack_piece *piece; from < to; from = end_of(piece)) {
        piece = piece_at(pack, from);
        if (!piece || piece->fetch || (piece->file == PACK_SETTLED && p->now_ms >= piece->compare_ms)) return false;
    }
    return true;
}

const uint8_t *packs_peek(const struct packs *p, const struct bucket_id *bucket, struct bucket_span span)
{
    const struct pack *pack = pack_find(p, bucket, span.pack);
    const struct pack_piece *piece = pack ? piece_at(pack, span.offset) : NULL;
    if (!piece || piece->fetch || !piece->bytes || span.len > end_of(piece) - span.offset) return NULL;
    return piece->bytes + (span.offset - piece->offset);
}

bool packs_read_local(struct packs *p, const struct bucket_id *bucket, struct bucket_span span, uint8_t *out)
{
    struct pack *pack = (uint64_t)span.offset + span.len <= DSDN_CHUNK_MAX ? pack_ref(p, bucket, span.pack) : NULL;
    if (!pack) return false;
    uint32_t to = span.offset + span.len, start, end;
    if (find_gap(pack, span.offset, to, &start, &end)) pack_cache_probe(p, pack);
    bool is_read = is_local(p, pack, span.offset, to) && !copy(p, pack, span.offset, to, out, NULL);
    if (is_read) end_demand(p, pack, span);
    pack_unref(p, pack);
    return is_read;
}

int packs_read(struct packs *p, const struct bucket_id *bucket, struct bucket_span span, uint32_t ahead, uint8_t *out, struct dsdn_error *error)
{
    return packs_read_at(p, bucket, &(struct pack_place){0}, span, ahead, out, error);
}

int packs_read_at(struct packs *p, const struct bucket_id *bucket, const struct pack_place *place, struct bucket_span span, uint32_t ahead,
                  uint8_t *out, struct dsdn_error *error)
{
    if (!span.len) return DSDN_OK;
    if ((uint64_t)span.offset + span.len > DSDN_CHUNK_MAX)
        return dsdn_fail(error, DSDN_E_TRUNCATED, "a span of pack %016" PRIx64 " lies behind the end of any pack", span.pack);
    struct pack *pack = pack_ref(p, bucket, span.pack);
    if (!pack) return pack_no_memory(error);
    uint32_t to = span.offset + span.len;
    pack->place = *place;
    int rc = read_span(p, pack, span.offset, to, out, error);
    if (rc != DSDN_E_AGAIN) end_demand(p, pack, span);
    if (ahead && (!rc || rc == DSDN_E_AGAIN)) fetch_ahead(p, pack, to, min32((uint64_t)to + ahead, DSDN_CHUNK_MAX), true);
    pack_unref(p, pack);
    return rc;
}

void packs_prefetch(struct packs *p, const struct bucket_id *bucket, struct bucket_span span)
{
    packs_prefetch_at(p, bucket, &(struct pack_place){0}, span);
}

void packs_prefetch_at(struct packs *p, const struct bucket_id *bucket, const struct pack_place *place, struct bucket_span span)
{
    struct pack *pack = span.offset < DSDN_CHUNK_MAX ? pack_ref(p, bucket, span.pack) : NULL;
    if (!pack) return;
    pack->place = *place;
    fetch_ahead(p, pack, span.offset, min32((uint64_t)span.offset + span.len, DSDN_CHUNK_MAX), false);
    pack_unref(p, pack);
}

bool packs_size(struct packs *p, const struct bucket_id *bucket, uint64_t id, uint32_t *size)
{
    const struct pack name = {.bucket = *bucket, .id = id};
    *size = size_in_log(p, &name);
    struct pack *pack = *size ? NULL : pack_ref(p, bucket, id);
    if (pack) {
        pack_cache_probe(p, pack);
        *size = size_on_disk(pack);
        pack_unref(p, pack);
    }
    return *size != 0;
}
