/* fake_remote.h: a network in memory behind struct bucket_remote, for several writers.  Static functions only.
 *
 *     struct fake_net *net = fake_new();
 *     struct fake_writer *w = fake_join(net, owner);       w->remote is the interface
 *     fake_turn(net);                                      one batch
 *
 * Nothing happens between calls of fake_serve and fake_turn.  A call that breaks the rules of remote.h fails the test. */
#ifndef DSDN_TESTS_FAKE_REMOTE_H
#define DSDN_TESTS_FAKE_REMOTE_H

#include "log/chunk_sections.h"
#include "roles/protocol.h"
#include "products/storage/buckets/volume.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <cmocka.h>

enum fake_kind { FAKE_NONCE, FAKE_HEAD, FAKE_CONTAINER, FAKE_PACK, FAKE_VOLUME };

struct fake_key {
    struct bucket_id bucket; /* FAKE_NONCE: only the owner */
    uint8_t kind, id[8];     /* big-endian */
};

/* A pack or volume as the nodes have it. */
struct fake_blob {
    struct fake_blob *next;
    uint8_t bytes[];
};

struct fake_row {
    struct fake_key key;
    uint64_t nonce;
    struct remote_head head;
    struct remote_pack pack; /* FAKE_CONTAINER: only `copies` */
    struct remote_seal seal; /* FAKE_CONTAINER: no slots unless it is one */
    struct remote_volume volume;
    uint32_t pushed; /* FAKE_VOLUME: a bit for each chunk that a node has */
    uint32_t lost_leaf; /* FAKE_VOLUME: not 0: all holders are suspect, and lack the leaf before this one */
    struct fake_blob *blob;  /* NULL: no node has it */
};

struct fake_state {
    struct fake_state *before; /* kept until this one is settled */
    uint64_t sequence, time_ms;
    size_t cnt;
    struct fake_row *rows; /* sorted */
};

struct fake_counters {
    uint64_t submits, applied, lost; /* transactions; lost: another one had the nonce */
    uint64_t declares, moves, deletes, rejects;
    uint64_t volumes, volume_deletes, locks, checks;
    uint64_t fetches, fetched_bytes, pushes, pushed_bytes; /* that were started */
};

struct fake_transfer {
    struct fake_transfer *next;
    struct remote_fetch *fetch;
    struct remote_push *push;
    struct remote_check *check;
    uint32_t leaf; /* the next one of a volume's push */
};

struct fake_writer {
    struct bucket_remote remote;
    struct fake_net *net;
    struct fake_writer *next;
    uint8_t owner[32];
    bool held_back; /* switch: its transaction stays out of the batches */
    uint64_t nonce, ticket, reserved;
    uint32_t change_cnt; /* 0: no transaction is under way */
    struct remote_change changes[REMOTE_CHANGES_MAX];
    struct volume_chunk chunks[REMOTE_CHANGES_MAX][VOLUME_PIECES_MAX];
    struct dsdn_error outcome;
};

struct fake_net {
    /* Switches, which a test sets at any time. */
    bool log_away;       /* no batches, and the state is not live */
    bool fallback;       /* batches are not on the primary */
    bool nodes_away;     /* transfers fail, and copies neither go live nor are removed */
    bool nodes_slow;     /* transfers stay under way */
    bool nodes_forget;   /* pushes are confirmed and dropped */
    bool too_poor;       /* afford fails, and so does a transaction that declares */
    uint8_t live_max;    /* not 0: no pack gets more live copies */
    uint64_t protocol;   /* the newest, unless a test sets another */
    bool checks_fail;
    uint64_t lock_funds;      /* not 0: what a space can spend on locks at a time */
    uint32_t pieces_refused;  /* a bit for each chunk of a volume that no node takes */
    uint32_t pieces_rejected; /* likewise, whose declaration the log rejects */
    unsigned operators;
    struct remote_limits limits;
    uint64_t outage_ms;  /* locks end so much after their dates */
    uint32_t settle_lag; /* batches */
    uint64_t turn_ms;    /* of the log's time */

    struct fake_counters count;
    uint64_t stamp, settled, time_ms;
    struct fake_state state;
    struct fake_writer *writers;
    struct fake_transfer *transfers;
    struct fake_blob *blobs;
};

/* ---- rows ---- */

static inline struct fake_key fake_key_of(enum fake_kind kind, const struct bucket_id *bucket, uint64_t id)
{
    struct fake_key key = {.bucket = *bucket, .kind = (uint8_t)kind};
    if (kind == FAKE_NONCE) memset(key.bucket.head, 0, 32);
    dsdn_store64_be(key.id, kind == FAKE_CONTAINER ? id / BUCKET_SLOTS : id);
    return key;
}

static inline size_t fake_position(const struct fake_state *s, const struct fake_key *key)
{
    size_t low = 0, high = s->cnt;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (memcmp(&s->rows[middle].key, key, sizeof *key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Valid until a row is added or removed. */
static inline struct fake_row *fake_find(struct fake_net *net, enum fake_kind kind, const struct bucket_id *bucket, uint64_t id)
{
    struct fake_key key = fake_key_of(kind, bucket, id);
    size_t at = fake_position(&net->state, &key);
    return at < net->state.cnt && !memcmp(&net->state.rows[at].key, &key, sizeof key) ? &net->state.rows[at] : NULL;
}

static inline struct fake_row *fake_put(struct fake_net *net, enum fake_kind kind, const struct bucket_id *bucket, uint64_t id)
{
    struct fake_state *s = &net->state;
    struct fake_row *row = fake_find(net, kind, bucket, id);
    if (row) return row;
    struct fake_key key = fake_key_of(kind, bucket, id);
    size_t at = fake_position(s, &key);
    struct fake_row *rows = realloc(s->rows, (s->cnt + 1) * sizeof *rows);
    if (!rows) abort();
    s->rows = rows;
    memmove(rows + at + 1, rows + at, (s->cnt++ - at) * sizeof *rows);
    rows[at] = (struct fake_row){.key = key};
    return rows + at;
}

static inline void fake_erase(struct fake_net *net, struct fake_row *row)
{
    memmove(row, row + 1, (size_t)(net->state.rows + --net->state.cnt - row) * sizeof *row);
}

static inline uint64_t fake_nonce(struct fake_writer *w)
{
    struct bucket_id id = {0};
    memcpy(id.owner, w->owner, 32);
    const struct fake_row *row = fake_find(w->net, FAKE_NONCE, &id, 0);
    return row ? row->nonce : 0;
}

/* How many packs the log has that are not deleted, and their bytes.  bucket and bytes may be NULL. */
static inline uint64_t fake_pack_cnt(const struct fake_net *net, const struct bucket_id *bucket, uint64_t *bytes)
{
    uint64_t cnt = 0, sum = 0;
    for (size_t i = 0; i < net->state.cnt; i++) {
        const struct fake_row *row = &net->state.rows[i];
        if (row->key.kind != FAKE_PACK || row->pack.deleted || (bucket && memcmp(&row->key.bucket, bucket, sizeof *bucket) != 0)) continue;
        cnt++;
        sum += row->pack.size;
    }
    if (bytes) *bytes = sum;
    return cnt;
}

/* The same for volumes, of which *chunks are the rows in the log.  chunks may be NULL too. */
static inline uint64_t fake_volume_cnt(const struct fake_net *net, const struct bucket_id *bucket, uint64_t *bytes, uint64_t *chunks)
{
    uint64_t cnt = 0, sum = 0, rows = 0;
    for (size_t i = 0; i < net->state.cnt; i++) {
        const struct fake_row *row = &net->state.rows[i];
        if (row->key.kind != FAKE_VOLUME || row->volume.deleted || (bucket && memcmp(&row->key.bucket, bucket, sizeof *bucket) != 0)) continue;
        cnt++;
        sum += row->volume.size;
        rows += volume_chunk_cnt(row->volume.code);
    }
    if (bytes) *bytes = sum;
    if (chunks) *chunks = rows;
    return cnt;
}

static inline bool fake_is(const struct fake_row *row, enum fake_kind kind, const struct bucket_id *bucket)
{
    return row->key.kind == kind && !memcmp(&row->key.bucket, bucket, sizeof *bucket);
}

/* The packs of a container that are not deleted, and have at least so many live copies. */
static inline uint32_t fake_packs_in(const struct fake_net *net, const struct fake_row *container, uint8_t live)
{
    const struct fake_key first = fake_key_of(FAKE_PACK, &container->key.bucket, container->seal.first_pack);
    uint32_t cnt = 0;
    for (size_t i = fake_position(&net->state, &first); i < net->state.cnt; i++) {
        const struct fake_row *row = &net->state.rows[i];
        if (!fake_is(row, FAKE_PACK, &first.bucket) || row->pack.id - container->seal.first_pack >= BUCKET_SLOTS) break;
        cnt += !row->pack.deleted && row->pack.live >= live;
    }
    return cnt;
}

/* ---- struct bucket_remote ---- */

static inline void fake_log(void *self, struct remote_log *log)
{
    struct fake_writer *w = self;
    const struct fake_net *net = w->net;
    *log = (struct remote_log){.live = !net->log_away, .stamp = 2 * net->stamp + net->log_away, .sequence = net->state.sequence,
                               .protocol = net->protocol, .fallback = net->fallback, .settled = net->settled, .time_ms = net->time_ms, .nonce = fake_nonce(w)};
}

static inline uint64_t fake_settled_ms(void *self)
{
    const struct fake_net *net = ((struct fake_writer *)self)->net;
    const struct fake_state *s = &net->state;
    while (s && s->sequence > net->settled) s = s->before;
    return s ? s->time_ms : 0;
}

static inline bool fake_head(void *self, const struct bucket_id *bucket, struct remote_head *head)
{
    const struct fake_row *row = fake_find(((struct fake_writer *)self)->net, FAKE_HEAD, bucket, 0);
    if (row) *head = row->head;
    return row != NULL;
}

static inline bool fake_pack(void *self, const struct bucket_id *bucket, uint64_t id, struct remote_pack *pack)
{
    const struct fake_row *row = fake_find(((struct fake_writer *)self)->net, FAKE_PACK, bucket, id);
    if (row) *pack = row->pack;
    return row != NULL;
}

static inline void fake_heads(void *self, const uint8_t owner[32], void (*each)(void *user, const struct bucket_id *bucket), void *user)
{
    const struct fake_state *s = &((struct fake_writer *)self)->net->state;
    for (size_t i = 0; i < s->cnt; i++)
        if (s->rows[i].key.kind == FAKE_HEAD && dsdn_equal32(s->rows[i].key.bucket.owner, owner)) each(user, &s->rows[i].key.bucket);
}

static inline void fake_packs(void *self, const struct bucket_id *bucket, void (*each)(void *user, const struct remote_pack *pack), void *user)
{
    const struct fake_state *s = &((struct fake_writer *)self)->net->state;
    for (size_t i = 0; i < s->cnt; i++)
        if (s->rows[i].key.kind == FAKE_PACK && !memcmp(&s->rows[i].key.bucket, bucket, sizeof *bucket)) each(user, &s->rows[i].pack);
}

static inline bool fake_volume(void *self, const struct bucket_id *bucket, uint64_t id, struct remote_volume *volume)
{
    const struct fake_row *row = fake_find(((struct fake_writer *)self)->net, FAKE_VOLUME, bucket, id);
    if (row) *volume = row->volume;
    return row != NULL;
}

static inline void fake_volumes(void *self, const struct bucket_id *bucket, void (*each)(void *user, const struct remote_volume *volume), void *user)
{
    const struct fake_state *s = &((struct fake_writer *)self)->net->state;
    for (size_t i = 0; i < s->cnt; i++)
        if (fake_is(&s->rows[i], FAKE_VOLUME, bucket)) each(user, &s->rows[i].volume);
}

static inline bool fake_seal(void *self, const struct bucket_id *bucket, uint64_t pack, struct remote_seal *seal)
{
    struct fake_net *net = ((struct fake_writer *)self)->net;
    const struct fake_row *row = fake_find(net, FAKE_CONTAINER, bucket, pack);
    if (!row || !row->seal.slots) return false;
    *seal = row->seal;
    return true;
}

static inline void fake_seals(void *self, const struct bucket_id *bucket, void (*each)(void *user, const struct remote_seal *seal), void *user)
{
    const struct fake_state *s = &((struct fake_writer *)self)->net->state;
    struct remote_seal seal;
    for (size_t i = 0; i < s->cnt; i++)
        if (fake_is(&s->rows[i], FAKE_CONTAINER, bucket) && fake_seal(self, bucket, s->rows[i].seal.first_pack, &seal)) each(user, &seal);
}

static inline void fake_empty_containers(void *self, const struct bucket_id *bucket, void (*each)(void *user, uint64_t first_pack), void *user)
{
    const struct fake_net *net = ((struct fake_writer *)self)->net;
    for (size_t i = 0; i < net->state.cnt; i++) {
        const struct fake_row *row = &net->state.rows[i];
        if (fake_is(row, FAKE_CONTAINER, bucket) && !fake_packs_in(net, row, 0)) each(user, row->seal.first_pack);
    }
}

static inline void fake_limits(void *self, uint32_t holders, struct remote_limits *limits)
{
    (void)holders;
    *limits = ((struct fake_writer *)self)->net->limits;
}

static inline int fake_offers_tier(void *self, uint8_t tier, uint32_t holders, struct dsdn_error *error)
{
    return holders <= ((struct fake_writer *)self)->net->operators ? DSDN_OK : dsdn_fail(error, DSDN_E_INCOMPLETE, "too few nodes for tier %u", tier);
}

static inline unsigned fake_operators(void *self)
{
    return ((struct fake_writer *)self)->net->operators;
}

static inline struct fake_transfer *fake_transfer_add(struct fake_net *net, struct remote_fetch *fetch, struct remote_push *push)
{
    struct fake_transfer *t = malloc(sizeof *t);
    if (!t) abort();
    *t = (struct fake_transfer){.next = net->transfers, .fetch = fetch, .push = push};
    return net->transfers = t;
}

static inline void fake_transfer_remove(struct fake_net *net, void **transfer)
{
    struct fake_transfer **at = &net->transfers, *t = *transfer;
    if (!t) return;
    while (*at != t) at = &(*at)->next;
    *at = t->next;
    *transfer = NULL;
    free(t);
}

static inline void fake_fetch(void *self, struct remote_fetch *fetch)
{
    struct fake_net *net = ((struct fake_writer *)self)->net;
    const struct fake_row *row = fetch->volume ? NULL : fake_find(net, FAKE_PACK, &fetch->bucket, fetch->pack);
    uint64_t from = (uint64_t)fetch->first * DSDN_LEAF_BYTES, to = from + (uint64_t)fetch->leaf_cnt * DSDN_LEAF_BYTES;
    assert_true((fetch->volume ? fetch->len : fetch->leaf_cnt) && (!row || to - DSDN_LEAF_BYTES < row->pack.size));
    net->count.fetches++;
    if (fetch->volume) net->count.fetched_bytes += fetch->len;
    if (row) net->count.fetched_bytes += (to < row->pack.size ? to : row->pack.size) - from;
    fetch->code = DSDN_E_AGAIN;
    fetch->transfer = fake_transfer_add(net, fetch, NULL);
}

static inline void fake_cancel_fetch(void *self, struct remote_fetch *fetch)
{
    fake_transfer_remove(((struct fake_writer *)self)->net, &fetch->transfer);
}

static inline void fake_push(void *self, struct remote_push *push)
{
    struct fake_net *net = ((struct fake_writer *)self)->net;
    net->count.pushes++;
    net->count.pushed_bytes += push->bytes.len;
    push->code = DSDN_E_AGAIN;
    push->transfer = fake_transfer_add(net, NULL, push);
}

static inline void fake_cancel_push(void *self, struct remote_push *push)
{
    fake_transfer_remove(((struct fake_writer *)self)->net, &push->transfer);
}

static inline void fake_check(void *self, struct remote_check *check)
{
    struct fake_net *net = ((struct fake_writer *)self)->net;
    struct fake_transfer *t = check->transfer = fake_transfer_add(net, NULL, NULL);
    net->count.checks++;
    check->code = DSDN_E_AGAIN;
    t->check = check;
}

static inline void fake_cancel_check(void *self, struct remote_check *check)
{
    fake_transfer_remove(((struct fake_writer *)self)->net, &check->transfer);
}

static inline uint64_t fake_read_price(void *self, uint32_t size)
{
    (void)self, (void)size;
    return 0;
}

static inline int fake_afford(void *self, uint64_t bytes, const struct bucket_settings *settings, struct dsdn_error *error)
{
    (void)bytes, (void)settings;
    return ((struct fake_writer *)self)->net->too_poor ? dsdn_fail(error, DSDN_E_INCOMPLETE, "the balance is too low") : DSDN_OK;
}

static inline int fake_submit(void *self, const struct remote_change *changes, uint32_t cnt, struct dsdn_error *error)
{
    struct fake_writer *w = self;
    assert_true(cnt >= 1 && cnt <= REMOTE_CHANGES_MAX);
    assert_int_equal(w->change_cnt, 0);
    assert_false(w->net->log_away);
    if (dsdn_protocol_is_outdated(w->net->protocol)) return dsdn_protocol_require_full(w->net->protocol, error);
    for (uint32_t i = 0; i < cnt; i++) {
        assert_memory_equal(changes[i].bucket.owner, w->owner, 32);
        bool is_volume = changes[i].action == REMOTE_DECLARE_VOLUME;
        if (is_volume) memcpy(w->chunks[i], changes[i].chunks, volume_chunk_cnt(changes[i].code) * sizeof *changes->chunks);
        if ((is_volume || changes[i].action == REMOTE_LOCK) && w->net->too_poor) return fake_afford(w, 0, NULL, error);
        if (changes[i].action != REMOTE_DECLARE) continue;
        assert_true(changes[i].size && changes[i].size <= DSDN_CHUNK_MAX && changes[i].copies);
        if (w->net->too_poor) return fake_afford(w, changes[i].size, NULL, error);
    }
    memcpy(w->changes, changes, cnt * sizeof *changes);
    for (uint32_t i = 0; i < cnt; i++) w->changes[i].chunks = w->chunks[i];
    w->change_cnt = cnt;
    w->nonce = fake_nonce(w) + 1;
    w->ticket = ++w->net->count.submits;
    w->outcome.code = 0;
    return DSDN_OK;
}

static inline int fake_submitted(void *self, struct dsdn_error *error)
{
    const struct fake_writer *w = self;
    if (w->change_cnt) return dsdn_fail(error, DSDN_E_AGAIN, "waiting for the transaction to reach the log");
    if (w->outcome.code && error) *error = w->outcome;
    return w->outcome.code;
}

/* Writing a pack costs as much as 30 days of one copy of 1 MiB. */
static inline void fake_prices(void *self, uint32_t size, uint8_t copies, uint64_t *rent_per_day, uint64_t *fees)
{
    (void)self;
    *rent_per_day = (uint64_t)(size + DSDN_LEAF_BYTES - 1) / DSDN_LEAF_BYTES * copies;
    *fees = 120;
}

/* As the rent of fake_prices. */
static inline uint64_t fake_lock_price(void *self, uint64_t bytes, uint64_t locked_ms, uint64_t until_ms)
{
    uint64_t from_ms = locked_ms ? locked_ms : ((struct fake_writer *)self)->net->time_ms;
    return until_ms > from_ms ? 1 + (until_ms - from_ms) / 60000 * bytes / DSDN_LEAF_BYTES / 1440 : 0;
}

static inline uint64_t fake_lock_volume_price(void *self, const struct bucket_id *bucket, uint64_t id, uint64_t until_ms)
{
    struct remote_volume v;
    return fake_volume(self, bucket, id, &v) ? fake_lock_price(self, v.size / volume_data_cnt(v.code) * v.wanted, v.locked_ms, until_ms) : 0;
}

static inline void fake_reserve(void *self, uint64_t units)
{
    ((struct fake_writer *)self)->reserved = units;
}

static inline int fake_afford_lock(void *self, uint64_t units, struct dsdn_error *error)
{
    const struct fake_writer *w = self;
    bool lacks = w->net->too_poor || (w->net->lock_funds && w->reserved + units > w->net->lock_funds);
    return lacks ? dsdn_fail(error, DSDN_E_INCOMPLETE, "the balance is too low") : DSDN_OK;
}

/* ---- what a test calls ---- */

static inline struct fake_net *fake_new(void)
{
    struct fake_net *net = malloc(sizeof *net);
    if (!net) abort();
    *net = (struct fake_net){.protocol = DSDN_PROTOCOL_NEWEST, .turn_ms = 1000, .stamp = 1, .time_ms = UINT64_C(1800000000000), .operators = 20,
                             .limits = {DSDN_CHUNK_LARGE_MAX, VOLUME_MIN}};
    return net;
}

/* owner NULL: it only reads.  The network frees it. */
static inline struct fake_writer *fake_join(struct fake_net *net, const uint8_t *owner)
{
    struct fake_writer *w = calloc(1, sizeof *w);
    if (!w) abort();
    w->remote = (struct bucket_remote){.self = w, .log = fake_log, .head = fake_head, .pack = fake_pack, .heads = fake_heads,
                                       .packs = fake_packs, .fetch = fake_fetch, .cancel_fetch = fake_cancel_fetch, .push = fake_push,
                                       .cancel_push = fake_cancel_push, .submit = fake_submit, .submitted = fake_submitted,
                                       .volume = fake_volume, .volumes = fake_volumes, .seal = fake_seal, .seals = fake_seals,
                                       .empty_containers = fake_empty_containers, .limits = fake_limits, .operators = fake_operators, .offers_tier = fake_offers_tier,
                                       .check = fake_check, .cancel_check = fake_cancel_check,
                                       .lock_price = fake_lock_price, .lock_volume_price = fake_lock_volume_price,
                                       .reserve = fake_reserve, .afford_lock = fake_afford_lock,
                                       .afford = fake_afford, .prices = fake_prices, .read_price = fake_read_price, .settled_ms = fake_settled_ms};
    if (owner) memcpy(w->owner, owner, 32);
    w->net = net;
    w->next = net->writers;
    return net->writers = w;
}

static inline void fake_forget_before(struct fake_state *s)
{
    for (struct fake_state *old; (old = s->before);) {
        s->before = old->before;
        free(old->rows);
        free(old);
    }
}

/* Every transfer has ended or was cancelled by then. */
static inline void fake_free(struct fake_net *net)
{
    assert_null(net->transfers);
    for (struct fake_writer *w; (w = net->writers); free(w)) net->writers = w->next;
    for (struct fake_blob *b; (b = net->blobs); free(b)) net->blobs = b->next;
    fake_forget_before(&net->state);
    free(net->state.rows);
    free(net);
}

static inline int fake_serve_fetch(struct fake_net *net, struct remote_fetch *fetch)
{
    const struct fake_row *row = fake_find(net, FAKE_PACK, &fetch->bucket, fetch->pack);
    if (!row) return dsdn_fail(&fetch->error, DSDN_E_NOT_FOUND, "the log has no such pack");
    if (net->nodes_away || !row->blob) return dsdn_fail(&fetch->error, DSDN_E_IO, "no node serves the pack");
    size_t from = (size_t)fetch->first * DSDN_LEAF_BYTES, len = (size_t)fetch->leaf_cnt * DSDN_LEAF_BYTES;
    memcpy(fetch->bytes, row->blob->bytes + from, len < row->pack.size - from ? len : row->pack.size - from);
    return DSDN_OK;
}

static inline int fake_serve_push(struct fake_net *net, struct remote_push *push)
{
    struct fake_row *row = fake_find(net, FAKE_PACK, &push->bucket, push->pack);
    if (row && row->pack.live) return DSDN_OK;
    if (!row || row->pack.deleted || net->nodes_away) return dsdn_fail(&push->error, DSDN_E_IO, "no node takes the pack");
    uint8_t hash[32];
    uint32_t cnt = 0;
    assert_int_equal(push->bytes.len, row->pack.size);
    for (size_t at = 0; at < push->bytes.len; at += DSDN_LEAF_BYTES, cnt++) {
        dsdn_leaf_hash(push->bytes.bytes + at, push->bytes.len - at < DSDN_LEAF_BYTES ? push->bytes.len - at : DSDN_LEAF_BYTES, hash);
        assert_memory_equal(hash, push->hashes + 32 * (size_t)cnt, 32);
    }
    dsdn_leaves_root(push->hashes, cnt, hash);
    assert_memory_equal(hash, row->pack.leaf_root, 32);
    if (net->nodes_forget || row->blob) return DSDN_OK;
    if (!(row->blob = malloc(sizeof *row->blob + push->bytes.len))) abort();
    memcpy(row->blob->bytes, push->bytes.bytes, push->bytes.len);
    row->blob->next = net->blobs;
    net->blobs = row->blob;
    return DSDN_OK;
}

/* Nothing is decoded: any k pieces give the bytes of the data pieces that were ever pushed. */
static inline int fake_serve_volume_fetch(struct fake_net *net, struct remote_fetch *fetch)
{
    const struct fake_row *row = fake_find(net, FAKE_VOLUME, &fetch->bucket, fetch->volume);
    if (!row || row->volume.deleted) return dsdn_fail(&fetch->error, DSDN_E_NOT_FOUND, "the log has no such volume");
    if (net->nodes_away || (uint32_t)__builtin_popcount(row->pushed) < volume_data_cnt(row->volume.code))
        return dsdn_fail(&fetch->error, DSDN_E_IO, "no node serves the volume");
    if (fetch->offset > row->volume.size || fetch->len > row->volume.size - fetch->offset)
        return dsdn_fail(&fetch->error, DSDN_E_IO, "the range is outside the volume");
    if (fetch->offset / DSDN_LEAF_BYTES < row->lost_leaf && (fetch->offset + fetch->len - 1) / DSDN_LEAF_BYTES + 1 >= row->lost_leaf)
        return dsdn_fail(&fetch->error, DSDN_E_IO, "no node has that leaf");
    memcpy(fetch->bytes, row->blob->bytes + fetch->offset, fetch->len);
    return DSDN_OK;
}

/* The blob has the volume, and then its parity pieces. */
static inline int fake_serve_volume_push(struct fake_net *net, struct fake_transfer *t)
{
    struct remote_push *push = t->push;
    struct fake_row *row = fake_find(net, FAKE_VOLUME, &push->bucket, push->volume);
    if (!row || !row->volume.chunks[push->index].declared || net->nodes_away) return dsdn_fail(&push->error, DSDN_E_IO, "no node takes the volume");
    if (row->volume.chunks[push->index].live) return DSDN_OK;
    size_t k = volume_data_cnt(row->volume.code), size = row->volume.size / k;
    uint8_t hash[32];
    for (size_t at; (at = (size_t)t->leaf * DSDN_LEAF_BYTES) < size; t->leaf++) {
        size_t len = size - at < DSDN_LEAF_BYTES ? size - at : DSDN_LEAF_BYTES;
        const uint8_t *leaf;
        if (push->read(push, t->leaf, &leaf)) return DSDN_E_AGAIN;
        dsdn_leaf_hash(leaf, len, hash);
        assert_memory_equal(hash, push->hashes + 32 * (size_t)t->leaf, 32);
        memcpy(row->blob->bytes + (push->index < k ? at * k + (size_t)push->index * DSDN_LEAF_BYTES
                                                   : push->index * size + at),
               leaf, len);
    }
    dsdn_sections_root(push->hashes, t->leaf, hash);
    assert_memory_equal(hash, row->volume.chunks[push->index].leaf_root, 32);
    if (net->pieces_refused >> push->index & 1) return dsdn_fail(&push->error, DSDN_E_IO, "no node takes the piece");
    if (!net->nodes_forget) row->pushed |= 1u << push->index;
    return DSDN_OK;
}

static inline int fake_serve_check(struct fake_net *net, struct remote_check *check)
{
    const struct fake_row *row = fake_find(net, check->volume ? FAKE_VOLUME : FAKE_PACK, &check->bucket, check->volume ? check->volume : check->pack);
    if (!row || row->pack.deleted || row->volume.deleted) return dsdn_fail(&check->error, DSDN_E_NOT_FOUND, "the log has no such chunk");
    bool stored = row->blob && row->volume.live >= row->volume.wanted && row->pack.live >= row->pack.copies;
    return stored && !net->nodes_away && !net->checks_fail ? DSDN_OK : dsdn_fail(&check->error, DSDN_E_IO, "a holder failed its challenge");
}

/* fake_serve ends all transfers that do not wait for their owner's disk, without a batch.  False: there were none. */
static inline bool fake_serve(struct fake_net *net)
{
    if (net->nodes_slow || !net->transfers) return false;
    for (struct fake_transfer *t = net->transfers, *next; t; t = next) {
        next = t->next;
        if (t->fetch) {
            t->fetch->code = t->fetch->volume ? fake_serve_volume_fetch(net, t->fetch) : fake_serve_fetch(net, t->fetch);
            fake_transfer_remove(net, &t->fetch->transfer);
        } else if (t->check) {
            t->check->code = fake_serve_check(net, t->check);
            fake_transfer_remove(net, &t->check->transfer);
        } else {
            t->push->code = t->push->volume ? fake_serve_volume_push(net, t) : fake_serve_push(net, t->push);
            if (t->push->code != DSDN_E_AGAIN) fake_transfer_remove(net, &t->push->transfer);
        }
    }
    return true;
}

static inline void fake_count_live(const struct fake_net *net, struct fake_row *row)
{
    struct remote_volume *v = &row->volume;
    uint8_t copies = net->live_max && net->live_max < v->code.copies ? net->live_max : v->code.copies;
    v->live = 0;
    for (uint32_t i = 0; i < volume_chunk_cnt(v->code); i++) {
        v->chunks[i].live = row->pushed >> i & 1 && !row->lost_leaf ? copies : 0;
        v->chunks[i].unsent &= !v->chunks[i].live;
        v->live = (uint8_t)(v->live + v->chunks[i].live);
    }
}

/* The nodes lose the chunks of a volume that have their bit set, and do not repair them. */
static inline void fake_lose_pieces(struct fake_net *net, const struct bucket_id *bucket, uint64_t volume, uint32_t pieces)
{
    struct fake_row *row = fake_find(net, FAKE_VOLUME, bucket, volume);
    row->pushed &= ~pieces;
    fake_count_live(net, row);
    net->stamp++;
}

static inline bool fake_declare_volume(struct fake_net *net, const struct remote_change *c)
{
    struct fake_row *row = fake_put(net, FAKE_VOLUME, &c->bucket, c->volume);
    struct remote_volume *v = &row->volume;
    uint32_t cnt = volume_chunk_cnt(c->code);
    if (!v->id || v->deleted) {
        *v = (struct remote_volume){.id = c->volume, .size = (uint64_t)c->size * volume_data_cnt(c->code), .code = c->code,
                                    .wanted = (uint8_t)(cnt * c->code.copies), .declared_ms = net->time_ms};
        if (!(row->blob = calloc(1, sizeof *row->blob + (size_t)cnt * c->size))) abort();
        row->blob->next = net->blobs;
        net->blobs = row->blob;
        net->count.volumes++;
        for (struct fake_transfer *t = net->transfers; t; t = t->next)
            if (t->push && t->push->volume == c->volume) t->leaf = 0;
    }
    v->declared = true;
    for (uint32_t i = 0; i < cnt; i++) {
        if (!v->chunks[i].declared && !(net->pieces_rejected >> i & 1)) {
            v->chunks[i] = (struct remote_volume_chunk){.declared = true, .unsent = true, .held = v->code.copies};
            memcpy(v->chunks[i].leaf_root, c->chunks[i].leaf_root, 32);
        }
        v->declared &= v->chunks[i].declared;
    }
    return v->declared;
}

static inline bool fake_delete_volume(struct fake_net *net, const struct remote_change *c)
{
    struct fake_row *row = fake_find(net, FAKE_VOLUME, &c->bucket, c->volume);
    if (!row || row->volume.deleted) return true;
    if (row->volume.locked_ms) return false;
    row->volume.deleted = true;
    row->volume.declared = false;
    for (uint32_t i = 0; i < VOLUME_PIECES_MAX; i++) row->volume.chunks[i].declared = false;
    fake_lose_pieces(net, &c->bucket, c->volume, UINT32_MAX);
    net->count.volume_deletes++;
    return true;
}

static inline bool fake_delete_pack(struct fake_net *net, const struct remote_change *c)
{
    struct fake_row *row = fake_find(net, FAKE_PACK, &c->bucket, c->pack), *container = fake_find(net, FAKE_CONTAINER, &c->bucket, c->pack);
    bool deletes = row && !row->pack.deleted && !row->pack.locked_ms;
    if (deletes) {
        row->pack.deleted = true;
        row->pack.live = 0;
        net->count.deletes++;
    }
    if (!container || c->keep_container || fake_packs_in(net, container, 0)) return deletes;
    fake_erase(net, container);
    return true;
}

static inline bool fake_lock(struct fake_net *net, const struct remote_change *c)
{
    struct fake_row *row = fake_find(net, c->volume ? FAKE_VOLUME : FAKE_CONTAINER, &c->bucket, c->volume ? c->volume : c->pack);
    if (!row || c->until_ms <= net->time_ms) return false;
    uint64_t *locked_ms = c->volume ? &row->volume.locked_ms : &row->seal.locked_ms;
    bool complete = c->volume ? row->pushed + 1 == 1u << volume_chunk_cnt(row->volume.code)
                              : row->seal.slots && fake_packs_in(net, row, 1) == row->seal.slots;
    if (*locked_ms >= c->until_ms) return true;
    if (!*locked_ms && !complete) return false;
    *locked_ms = c->until_ms;
    for (uint32_t i = 0; i < row->seal.slots; i++) fake_find(net, FAKE_PACK, &c->bucket, row->seal.first_pack + i)->pack.locked_ms = c->until_ms;
    net->count.locks++;
    return true;
}

/* The owner's rent runs out: all its rows go, except those that are locked. */
static inline void fake_end_lease(struct fake_net *net, const uint8_t owner[32])
{
    for (size_t i = net->state.cnt; i--;) {
        struct fake_row *row = &net->state.rows[i];
        bool stays = row->key.kind == FAKE_NONCE || row->pack.locked_ms || row->seal.locked_ms || row->volume.locked_ms;
        if (!stays && dsdn_equal32(row->key.bucket.owner, owner)) fake_erase(net, row);
    }
    net->stamp++;
}

/* As in the log, a change that is rejected does not stop the others of its transaction. */
static inline bool fake_apply(struct fake_net *net, const struct remote_change *c)
{
    struct fake_row *row;
    if (c->action == REMOTE_MOVE) {
        row = fake_put(net, FAKE_HEAD, &c->bucket, 0);
        memcpy(row->head.root, c->root, 32);
        row->head.moved_ms = net->time_ms;
        net->count.moves++;
        return true;
    }
    if (c->action == REMOTE_DECLARE_VOLUME) return fake_declare_volume(net, c);
    if (c->action == REMOTE_DELETE_VOLUME) return fake_delete_volume(net, c);
    if (c->action == REMOTE_DELETE) return fake_delete_pack(net, c);
    if (c->action == REMOTE_LOCK) return fake_lock(net, c);
    if (fake_find(net, FAKE_PACK, &c->bucket, c->pack)) return false;
    row = fake_put(net, FAKE_CONTAINER, &c->bucket, c->pack);
    if (!row->pack.copies) {
        row->pack.copies = c->copies;
        row->seal = (struct remote_seal){.first_pack = c->pack - c->pack % BUCKET_SLOTS, .slots = c->seal_slots, .declared_ms = net->time_ms};
        memcpy(row->seal.root, c->root, 32);
    }
    if (row->seal.slots && c->pack % BUCKET_SLOTS >= row->seal.slots) return false;
    struct remote_pack pack = {.id = c->pack, .size = c->size, .copies = row->pack.copies, .held = row->pack.copies, .declared_ms = net->time_ms};
    pack.unsent = true;
    pack.in_seal = row->seal.slots;
    memcpy(pack.leaf_root, c->leaf_root, 32);
    fake_put(net, FAKE_PACK, &c->bucket, c->pack)->pack = pack;
    net->count.declares++;
    return true;
}

static inline void fake_include(struct fake_writer *w)
{
    struct fake_net *net = w->net;
    uint32_t cnt = w->change_cnt;
    w->change_cnt = 0;
    if (w->nonce != fake_nonce(w) + 1) {
        net->count.lost++;
        return;
    }
    fake_put(net, FAKE_NONCE, &w->changes[0].bucket, 0)->nonce = w->nonce;
    net->count.applied++;
    for (uint32_t i = 0; i < cnt; i++) {
        if (fake_apply(net, &w->changes[i])) continue;
        net->count.rejects++;
        dsdn_fail(&w->outcome, DSDN_E_EXISTS, "the log rejected change %u of the transaction", i);
    }
}

/* fake_turn ends all transfers and makes one batch: pushed packs get their live copies, those that an earlier batch deleted are removed,
 * and transactions are applied in the order in which they were submitted. */
static inline void fake_turn(struct fake_net *net)
{
    struct fake_state *s = &net->state;
    if (net->settle_lag && !net->log_away) {
        struct fake_state *old = malloc(sizeof *old);
        if (!old) abort();
        *old = *s;
        if (!(old->rows = malloc((s->cnt + 1) * sizeof *s->rows))) abort();
        if (s->cnt) memcpy(old->rows, s->rows, s->cnt * sizeof *s->rows);
        s->before = old;
    }
    fake_serve(net);
    if (net->log_away) return;
    s->sequence++;
    net->stamp++;
    s->time_ms = net->time_ms += net->turn_ms;
    for (size_t i = s->cnt; i--;) {
        struct fake_row *row = &s->rows[i];
        if (row->pack.locked_ms + row->seal.locked_ms + row->volume.locked_ms + net->outage_ms <= net->time_ms) /* a row has one of them */
            row->pack.locked_ms = row->seal.locked_ms = row->volume.locked_ms = 0;
        if (net->nodes_away) continue;
        row->pack.unsent &= !row->blob;
        if (row->pack.deleted || row->volume.deleted)
            fake_erase(net, row);
        else if (row->key.kind == FAKE_VOLUME)
            fake_count_live(net, row);
        else if (row->blob)
            row->pack.live = net->live_max && net->live_max < row->pack.copies ? net->live_max : row->pack.copies;
    }
    for (;;) {
        struct fake_writer *first = NULL;
        for (struct fake_writer *w = net->writers; w; w = w->next)
            if (w->change_cnt && !w->held_back && (!first || w->ticket < first->ticket)) first = w;
        if (!first) break;
        fake_include(first);
    }
    if (s->sequence > net->settled + net->settle_lag) net->settled = s->sequence - net->settle_lag;
    while (s->before && s->sequence > net->settled) s = s->before;
    fake_forget_before(s);
}

/* fake_rollback undoes up to `cnt` batches that are not settled, with the pushes that ended in their turns, and returns how many.
 * Transactions under way are dropped. */
static inline uint32_t fake_rollback(struct fake_net *net, uint32_t cnt)
{
    uint32_t done = 0;
    for (struct fake_state *old; done < cnt && (old = net->state.before); done++) {
        free(net->state.rows);
        net->state = *old;
        free(old);
        net->stamp++;
    }
    for (struct fake_writer *w = net->writers; w && done; w = w->next) w->change_cnt = 0;
    return done;
}

#endif
