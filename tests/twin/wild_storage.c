/* wild_storage.c: events of objects, chunks and replicas. */
#include "tests/twin/wild_pieces.h"

/* ---- objects and replicas ---- */

/* The blocks of a longer chunk are all alike, or its tree would take long. */
enum { BLOCK = 1024, UNLIKE = 1 << 18 };

uint32_t wild_block(const struct wild_chunk *c, uint64_t block, uint8_t out[1024])
{
    uint64_t rest = c->size - block * BLOCK;
    memset(out, c->content[0], BLOCK);
    if (c->size <= UNLIKE) dsdn_store64(out, block);
    return rest < BLOCK ? (uint32_t)rest : BLOCK;
}

/* The root over blocks [from, from + cnt). */
static void blocks_root(const struct wild_chunk *c, uint64_t from, uint64_t cnt, uint8_t root[32])
{
    uint8_t node[65] = {1}, text[1 + BLOCK] = {0};
    uint64_t left = 1;
    if (cnt == 1) {
        dsdn_sha256(text, 1 + wild_block(c, from, text + 1), root);
        return;
    }
    while (left * 2 < cnt) left *= 2;
    blocks_root(c, from, left, node + 1);
    if (c->size > UNLIKE && left * 2 == cnt && (from + cnt) * BLOCK <= c->size)
        memcpy(node + 33, node + 1, 32);
    else
        blocks_root(c, from + left, cnt - left, node + 33);
    dsdn_sha256(node, sizeof node, root);
}

/* The root over leaves [from, from + cnt): that over their blocks. */
static void tree_root(const struct wild_chunk *c, uint64_t from, uint64_t cnt, uint8_t root[32])
{
    uint64_t own = c->leaf_size / BLOCK, all = c->size ? (c->size + BLOCK - 1) / BLOCK : 1;
    uint64_t first = from * own, blocks = cnt * own;
    blocks_root(c, first, blocks < all - first ? blocks : all - first, root);
}

static uint64_t leaf_cnt(const struct wild_chunk *c)
{
    return c->size ? (c->size + c->leaf_size - 1) / c->leaf_size : 1;
}

void wild_tree(const struct wild_chunk *c, uint8_t root[32])
{
    tree_root(c, 0, leaf_cnt(c), root);
}

static uint32_t tree_path(const struct wild_chunk *c, uint64_t leaf, uint64_t from, uint64_t cnt,
                          uint8_t *path)
{
    uint64_t left = 1;
    if (cnt == 1) {
        tree_root(c, from, 1, path);
        return 1;
    }
    while (left * 2 < cnt) left *= 2;
    bool low = leaf < from + left;
    uint32_t len =
        low ? tree_path(c, leaf, from, left, path) : tree_path(c, leaf, from + left, cnt - left, path);
    tree_root(c, low ? from + left : from, low ? cnt - left : left, path + 32 * len);
    return len + 1;
}

uint32_t wild_path(const struct wild_chunk *c, uint64_t leaf, uint8_t *path)
{
    return tree_path(c, leaf, 0, leaf_cnt(c), path);
}

struct wild_chunk chunk_of_row(const struct fact *chunk)
{
    const uint8_t *content = get_bytes(chunk, "content");
    static const uint8_t none[32];
    return (struct wild_chunk){same(content, none) ? chunk->key.bytes : content, get(chunk, "size"),
                               get(chunk, "leaf_size")};
}

const uint8_t *chunk_with(struct wild *w, uint64_t number)
{
    const struct fact_table *chunks = facts_table(twin_facts(w->twin), "chunk");
    const uint8_t *content = thing(w, "chunk", number);
    for (uint32_t i = 0; i < chunks->cnt; i++)
        if (same(chunk_of_row(chunks->rows[i]).content, content))
            return row_id(w, chunks->rows[i]->key.bytes);
    return content;
}

const uint8_t *object_said(struct wild *w, const struct fact *object)
{
    return row_id(w,
                  get_len(object, "root") && !one_in(w, 4) ? get_bytes(object, "root") : object->key.bytes);
}

void make_object_declared(struct wild *w, struct draft *d)
{
    struct dsdn_ev_object_declared *e = EVENT_OF(d, object_declared);
    uint64_t number = below(w, 6);
    e->object = thing(w, "object", number);
    d->author = (int)a_wallet(w);
    e->owner = id_of((uint32_t)d->author);
    e->chunk_count = (uint32_t)(1 + below(w, 4));
    e->size = near(w, e->chunk_count * (one_in(w, 4) ? chunk_max : 3000));
    if (one_in(w, 10)) e->chunk_count = 0, e->size = one_in(w, 2);
    if (w->paid && one_in(w, 16)) e->chunk_count = UINT32_MAX, e->size = e->chunk_count * chunk_max;
    e->rf = (uint8_t)(1 + below(w, 4));
    if (one_in(w, 12)) e->rf = (uint8_t)(16 * below(w, 2) + below(w, 2));
    e->visibility = (uint8_t)below(w, 2);
    e->enc = (uint8_t)below(w, 3);
    if (one_in(w, 2)) e->manifest = thing(w, "manifest", one_in(w, 8));
    const struct fact *deleted = some(w, "object");
    if (!at_2(w) || !deleted || !is_gone(w->twin, deleted)) return;
    e->object = object_said(w, deleted); /* its next life */
    e->owner = row_id(w, get_bytes(deleted, "owner"));
    d->author = who(e->owner);
}

void make_chunk_declared(struct wild *w, struct draft *d)
{
    struct dsdn_ev_chunk_declared *e = EVENT_OF(d, chunk_declared);
    const struct fact *object = some(w, "object");
    e->chunk = thing(w, "chunk", below(w, 14));
    e->object = object && !one_in(w, 16) ? object_said(w, object) : thing(w, "object", below(w, 8));
    if (one_in(w, 8))
        d->version = (uint8_t)(1 + one_in(w, 8)); /* version 2 of it is not valid under version 1 */
    d->author = object ? who(get_bytes(object, "owner")) : (int)a_wallet(w);
    e->index = object ? (uint32_t)near(w, below(w, get(object, "chunk_count") + 1)) : 0;
    static const uint32_t leaf_sizes[] = {1024, 1024, 1024, 2048, 4096, 1 << 26, 512, 3000};
    e->leaf_size = leaf_sizes[below(w, 8)];
    uint64_t leaves = one_in(w, 8) ? 1 + below(w, 64) : 1 + below(w, 6);
    e->size = (leaves - 1) * e->leaf_size + 1 + below(w, e->leaf_size);
    if (one_in(w, 2)) e->size = leaves * e->leaf_size;
    if (w->theme == WILD_RENT && one_in(w, 2)) e->size = chunk_max + 1; /* that costs something */
    if (e->size > chunk_max && !one_in(w, 4)) e->size = chunk_max, e->leaf_size = 1 << 26;
    if (one_in(w, 24)) e->size = 0;
    uint8_t *root = room(w, 32);
    bool shaped = e->leaf_size >= BLOCK && (e->leaf_size & (e->leaf_size - 1)) == 0;
    wild_tree(&(struct wild_chunk){e->chunk, e->size, shaped ? e->leaf_size : BLOCK}, root);
    e->leaf_root = root;
    if (one_in(w, 4)) {
        uint8_t *ec = room(w, 3);
        for (unsigned i = 0; i < 3; i++) ec[i] = (uint8_t)below(w, 4);
        e->ec = (struct dsdn_list){ec, 1, 3};
    }
}

void make_delete_requested(struct wild *w, struct draft *d)
{
    struct dsdn_ev_delete_requested *e = EVENT_OF(d, delete_requested);
    e->kind = !one_in(w, 3);
    const struct fact *object = some(w, "object");
    e->target = e->kind ? some_chunk(w) : object ? object_said(w, object) : thing(w, "object", below(w, 6));
    const struct fact *chunk = e->kind ? facts_by_id(twin_facts(w->twin), "chunk", e->target) : NULL;
    if (chunk) object = facts_by_id(twin_facts(w->twin), "object", get_bytes(chunk, "object"));
    d->author = object ? who(get_bytes(object, "owner")) : (int)a_wallet(w);
    e->reason = (uint8_t)below(w, 3);
}

static uint64_t assignment_deadline(struct wild *w)
{
    switch (below(w, 12)) {
    case 0: return w->now;
    case 1: return w->now + 1;
    case 2: return UINT64_MAX;
    default: return w->now + 1000 + below(w, 2) * 100000;
    }
}

/* A chunk that wants nodes and has a plan, if a few tries find one. */
static const uint8_t *planned(struct wild *w, const uint8_t **node, uint32_t which)
{
    uint8_t nodes[16][32];
    const uint8_t *chunk = some_chunk(w);
    for (unsigned i = 0; i < 4; i++, chunk = some_chunk(w)) {
        uint32_t cnt = twin_planned(w->twin, w->now, chunk, nodes);
        if (!cnt) continue;
        *node = row_id(w, nodes[which == UINT32_MAX ? below(w, cnt) : which < cnt ? which : cnt - 1]);
        return chunk;
    }
    *node = some_node(w);
    return chunk;
}

void fill_assignment(struct wild *w, struct draft *d, const uint8_t *chunk, const uint8_t *node)
{
    struct dsdn_ev_replica_assigned *e = EVENT_OF(d, replica_assigned);
    const struct fact *row = node_row(w, node);
    e->chunk = chunk;
    e->node = node;
    e->zone = row ? padded_name(w, get_bytes(row, "zone")) : some_zone(w);
    e->deadline = w->now + 100000;
}

void make_replica_assigned(struct wild *w, struct draft *d)
{
    const uint8_t *node, *chunk = planned(w, &node, UINT32_MAX);
    if (one_in(w, 4)) node = some_node(w);
    const struct fact *holder = one_in(w, 6) ? some(w, "replica") : NULL;
    if (holder) { /* its zone again, if a few tries find it */
        const struct fact *its = node_row(w, holder->key.bytes + 32);
        chunk = row_id(w, holder->key.bytes);
        for (unsigned i = 0; i < 6; i++) {
            node = some_node(w);
            const struct fact *row = node_row(w, node);
            if (row && row != its && same(get_bytes(row, "zone"), get_bytes(its, "zone"))) break;
        }
    }
    fill_assignment(w, d, chunk, node);
    struct dsdn_ev_replica_assigned *e = EVENT_OF(d, replica_assigned);
    const struct fact *replica = some(w, "replica");
    e->deadline = assignment_deadline(w);
    const struct fact *row = facts_by_id(twin_facts(w->twin), "chunk", chunk);
    if (row && get(row, "open_ms") && one_in(w, 3)) /* when the chunk may expire */
        e->deadline = get(row, "open_ms") + parameter(w, "bring_ms") + below(w, 3) - 1;
    if (replica && one_in(w, 8)) { /* once more */
        fill_assignment(w, d, row_id(w, replica->key.bytes), row_id(w, replica->key.bytes + 32));
        e->deadline = get(replica, "deadline_ms") + head_number(w, "outage_ms") + one_in(w, 3);
    }
    if (one_in(w, 24)) e->zone = some_zone(w);
}

void make_heal_assigned(struct wild *w, struct draft *d)
{
    struct dsdn_ev_heal_assigned *e = EVENT_OF(d, heal_assigned);
    const struct fact *replica = some(w, "replica");
    uint8_t *from = room(w, 32);
    e->chunk = planned(w, &e->to, UINT32_MAX);
    if (replica && one_in(w, 3)) e->chunk = row_id(w, replica->key.bytes);
    e->from = twin_source(w->twin, e->chunk, from) ? from : some_node(w);
    e->deadline = assignment_deadline(w);
    if (replica && one_in(w, 3)) { /* a holder that is not the source, or a repetition */
        e->chunk = row_id(w, replica->key.bytes);
        if (one_in(w, 2)) {
            e->from = row_id(w, replica->key.bytes + 32);
        } else {
            e->to = row_id(w, replica->key.bytes + 32);
            e->from = twin_source(w->twin, e->chunk, from) ? from : some_node(w);
            e->deadline = get(replica, "deadline_ms");
        }
    }
}

/* A replica in a state, if a few tries find one. */
static const struct fact *replica_in(struct wild *w, uint64_t state)
{
    const struct fact *replica = some(w, "replica");
    for (unsigned i = 0; i < 5 && replica && get(replica, "state") != state; i++)
        replica = some(w, "replica");
    return replica;
}

/* Somebody waits for its bytes, if a few tries find such a one. */
static const struct fact *asked_or_suspect(struct wild *w)
{
    const struct fact *replica = some(w, "replica");
    for (unsigned i = 0; i < 8 && replica; i++) {
        if (get(replica, "state") == 2 || (get(replica, "state") == 1 && get(replica, "deadline_ms"))) break;
        replica = some(w, "replica");
    }
    return replica;
}

void make_replica_added(struct wild *w, struct draft *d)
{
    fill_proof(w, d, one_in(w, 3) && at_2(w) ? asked_or_suspect(w) : replica_in(w, 0));
}

struct dsdn_view block_shown(struct wild *w, const struct wild_chunk *c, uint64_t number)
{
    uint8_t *block = room(w, BLOCK);
    uint32_t len = wild_block(c, number, block);
    if (one_in(w, 12)) block[below(w, len)] ^= 1;
    if (one_in(w, 12)) len = (uint32_t)below(w, len);
    return (struct dsdn_view){block, len};
}

struct dsdn_list path_shown(struct wild *w, const struct wild_chunk *c, uint64_t leaf)
{
    uint8_t *path = room(w, 32 * 70);
    uint32_t len = wild_path(c, leaf, path);
    if (one_in(w, 12)) path[below(w, 32u * len)] ^= 1;
    if (one_in(w, 24)) len--;
    if (one_in(w, 24)) memset(path + 32 * len++, 0, 32);
    return (struct dsdn_list){path, len, 32 * len};
}

void fill_proof(struct wild *w, struct draft *d, const struct fact *replica)
{
    struct dsdn_ev_replica_added *e = EVENT_OF(d, replica_added);
    e->chunk = replica && !one_in(w, 16) ? row_id(w, replica->key.bytes) : some_chunk(w);
    e->node = replica ? row_id(w, replica->key.bytes + 32) : some_node(w);
    e->leaf_root = random_hash(w);
    d->author = who(e->node);
    if (one_in(w, 24)) d->version = 1;
    const struct fact *chunk = facts_by_id(twin_facts(w->twin), "chunk", e->chunk);
    if (!chunk) return;
    struct wild_chunk c = chunk_of_row(chunk);
    e->leaf_root = row_id(w, get_bytes(chunk, "leaf_root"));
    uint64_t leaf = replica ? twin_drawn(replica, chunk) : 0;
    if (replica && (get(replica, "state") || get(replica, "shows_bytes")) && get_len(chunk, "content")) {
        c.leaf_size = BLOCK;
        e->block = block_shown(w, &c, leaf);
    }
    if (one_in(w, 16)) leaf = near(w, leaf);
    e->proof_leaf = (uint32_t)leaf;
    if (leaf >= leaf_cnt(&c)) leaf = 0;
    e->proof_path = path_shown(w, &c, leaf);
}

static void about_replica(struct wild *w, struct draft *d, const struct fact *replica, const uint8_t **chunk,
                          const uint8_t **node)
{
    *chunk = replica && !one_in(w, 24) ? row_id(w, replica->key.bytes) : some_chunk(w);
    *node = replica && !one_in(w, 24) ? row_id(w, replica->key.bytes + 32) : some_node(w);
    if (one_in(w, 3)) d->author = who(*node);
}

void make_replica_removed(struct wild *w, struct draft *d)
{
    struct dsdn_ev_replica_removed *e = EVENT_OF(d, replica_removed);
    const struct fact *replica = some(w, "replica");
    about_replica(w, d, replica, &e->chunk, &e->node);
    const struct fact *node = node_row(w, e->node);
    e->reason = (uint8_t)below(w, 4);
    if (one_in(w, 3)) e->reason = 1;
    if (replica && get(replica, "state") == 2 && one_in(w, 2)) e->reason = 2;
    if (node && get(node, "status") == 4) e->reason = 3;
    const struct fact *chunk = w->paid ? facts_by_id(twin_facts(w->twin), "chunk", e->chunk) : NULL;
    if (!chunk) return;
    const struct fact *object = facts_by_id(twin_facts(w->twin), "object", get_bytes(chunk, "object"));
    if (is_gone(w->twin, object)) e->reason = 0;
    if (one_in(w, 2)) d->author = who(get_bytes(object, "owner"));
}

void make_replica_missing_reported(struct wild *w, struct draft *d)
{
    struct dsdn_ev_replica_missing_reported *e = EVENT_OF(d, replica_missing_reported);
    about_replica(w, d, replica_in(w, 1), &e->chunk, &e->node);
    if (d->author != NOBODY) d->author = who(some_node(w));
    const struct fact *chunk = facts_by_id(twin_facts(w->twin), "chunk", e->chunk);
    if (at_2(w) && one_in(w, 3)) d->author = who(e->node);
    if (chunk && one_in(w, 6)) { /* the owner */
        const struct fact *object = facts_by_id(twin_facts(w->twin), "object", get_bytes(chunk, "object"));
        d->author = who(get_bytes(object, "owner"));
    }
    e->observed = w->now;
}

void make_replica_healed(struct wild *w, struct draft *d)
{
    struct dsdn_ev_replica_healed *e = EVENT_OF(d, replica_healed);
    about_replica(w, d, replica_in(w, one_in(w, 2) ? 2 : 0), &e->chunk, &e->node);
}
