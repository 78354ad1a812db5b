/* chunk.c: docs/rules/storage.md, "Objects and chunks", possession, and all that follows from the rows of replicas. */
#include "tests/twin/rules_v6.h"

static const uint8_t nobody[32];
static const uint64_t chunk_max = 1ull << 26;

static uint64_t largest_chunk(struct twin *t)
{
    return v6(t) ? (1ull << 32) - (1 << 18) : chunk_max;
}

/* ---- what follows ---- */

static bool ring_fits(const struct fact *node)
{
    return get(node, "role") == 1 && get(node, "status") == ACTIVE && !get(node, "retiring") && !get(node, "unplaced") &&
           get(node, "used_bytes") + chunk_max <= get(node, "capacity_gb") << 30;
}

void settle(struct twin *t)
{
    struct fact_table *objects = facts_table(&t->facts, "object"), *chunks = facts_table(&t->facts, "chunk");
    struct fact_table *nodes = facts_table(&t->facts, "node"), *zones = facts_table(&t->facts, "zone");
    const struct fact_table *replicas = facts_table(&t->facts, "replica");
    bool liability = v3(t);
    for (uint32_t i = 0; i < objects->cnt; i++) set(objects->rows[i], "declared_cnt", 0);
    for (uint32_t i = 0; i < chunks->cnt; i++) {
        struct fact *chunk = chunks->rows[i], *object = object_of(t, get_bytes(chunk, "object"));
        if (get(chunk, "life") == get(object, "life"))
            set(object, "declared_cnt", get(object, "declared_cnt") + 1);
        set(chunk, "live_cnt", 0);
        set(chunk, "leaving_cnt", 0);
        set_empty(chunk, "holders");
        set_empty(chunk, "suspects");
    }
    for (uint32_t i = 0; i < nodes->cnt; i++) {
        set(nodes->rows[i], "replica_cnt", 0);
        set(nodes->rows[i], "used_bytes", 0);
        if (liability) set(nodes->rows[i], "liable_cnt", 0);
    }
    for (uint32_t i = 0; i < replicas->cnt; i++) {
        const struct fact *replica = replicas->rows[i];
        struct fact *chunk = chunk_of(t, replica->key.bytes), *node = node_of(t, replica->key.bytes + 32);
        uint64_t state = get(replica, "state");
        set_append(chunk, state == SUSPECT ? "suspects" : "holders", node->key.bytes);
        if (state == LIVE) set(chunk, "live_cnt", get(chunk, "live_cnt") + 1);
        if (get(replica, "leaving")) more(chunk, "leaving_cnt", 1);
        if (liability && is_liable(replica)) more(node, "liable_cnt", 1);
        set(node, "replica_cnt", get(node, "replica_cnt") + 1);
        set(node, "used_bytes", get(node, "used_bytes") + get(chunk, "size"));
    }
    for (uint32_t i = 0; i < zones->cnt; i++) {
        set(zones->rows[i], "node_cnt", 0);
        set(zones->rows[i], "ring_cnt", 0);
        set(zones->rows[i], "capacity_gb", 0);
    }
    for (uint32_t i = 0; i < nodes->cnt; i++) {
        struct fact *node = nodes->rows[i];
        struct fact *zone = facts_by_id(&t->facts, "zone", get_bytes(node, "zone"));
        set(node, "on_ring", ring_fits(node));
        set(zone, "ring_cnt", get(zone, "ring_cnt") + get(node, "on_ring"));
        if (get(node, "status") == CLOSED) continue;
        set(zone, "node_cnt", get(zone, "node_cnt") + 1);
        set(zone, "capacity_gb", get(zone, "capacity_gb") + get(node, "capacity_gb"));
    }
    settle_workers(t);
    settle_rent(t);
    if (v3(t)) settle_declared(t);
    if (v3(t)) settle_pots(t);
    if (v5(t)) {
        settle_sellers(t);
        settle_leads(t);
        settle_miners(t);
    }
    if (v6(t)) settle_rows(t);
    settle_chain(t);
}

/* ---- names ---- */

void twin_object_key(struct twin *t, const uint8_t author[32], const uint8_t name[32], uint8_t key[32])
{
    struct key k = key_pair(author, name);
    memcpy(key, name, 32);
    if (v2(t)) dsdn_tagged("dsdn/object/2", k.bytes, k.len, key);
}

struct fact *own_object(struct twin *t, const uint8_t *name)
{
    uint8_t key[32];
    if (!v2(t)) return object_of(t, name);
    twin_object_key(t, t->author, name, key);
    struct fact *row = object_of(t, key);
    if (row && same(get_bytes(row, "owner"), t->author)) return row;
    row = object_of(t, name);
    return row && same(get_bytes(row, "owner"), t->author) ? row : NULL;
}

static struct key chunk_key(struct twin *t, const struct fact *object)
{
    uint8_t text[32 + 4 + 4 + 32 + 8 + 4 + 32], hash[32];
    if (!v2(t)) return key_of(bytes(t, "chunk"), 32);
    memcpy(text, object->key.bytes, 32);
    dsdn_store32(text + 32, (uint32_t)get(object, "life"));
    dsdn_store32(text + 36, (uint32_t)number(t, "index"));
    memcpy(text + 40, bytes(t, "chunk"), 32);
    dsdn_store64(text + 72, number(t, "size"));
    dsdn_store32(text + 80, (uint32_t)number(t, "leaf_size"));
    memcpy(text + 84, bytes(t, "leaf_root"), 32);
    dsdn_tagged("dsdn/chunk/2", text, sizeof text, hash);
    return key_of(hash, 32);
}

static const uint8_t *content_of(const struct fact *chunk)
{
    const uint8_t *content = get_bytes(chunk, "content");
    return same(content, nobody) ? chunk->key.bytes : content;
}

static struct key slot_key(const uint8_t *object, uint64_t index)
{
    struct key k = key_of(object, 32);
    key_number(&k, index, 4);
    return k;
}

struct fact *chunk_in_slot(struct twin *t, const struct fact *object, uint64_t index)
{
    struct key place = slot_key(object->key.bytes, index);
    const struct fact *slot = facts_find(&t->facts, "chunk_slot", &place);
    return slot ? chunk_of(t, get_bytes(slot, "chunk")) : NULL;
}

static struct key request_key(uint64_t kind, const uint8_t *target)
{
    struct key k = {.len = 0};
    key_number(&k, kind, 1);
    key_bytes(&k, target, 32);
    return k;
}

/* ---- how chunks go ---- */

bool is_to_go(struct twin *t, const struct fact *chunk)
{
    const struct fact *object = object_of(t, get_bytes(chunk, "object"));
    return get(chunk, "deleted") || is_gone(t, object) || get(chunk, "life") != get(object, "life");
}

bool is_held(struct twin *t, const struct fact *chunk)
{
    const struct fact_table *replicas = facts_table(&t->facts, "replica");
    for (uint32_t i = 0; i < replicas->cnt; i++)
        if (same(replicas->rows[i]->key.bytes, chunk->key.bytes)) return true;
    return false;
}

static void drop_if_there(struct twin *t, const char *table, const struct key *k)
{
    struct fact *row = facts_find(&t->facts, table, k);
    if (row) facts_drop(&t->facts, table, row);
}

void chunk_goes(struct twin *t, struct fact *chunk)
{
    struct key place = slot_key(get_bytes(chunk, "object"), get(chunk, "index"));
    struct key request = request_key(1, chunk->key.bytes);
    const struct fact *slot = facts_find(&t->facts, "chunk_slot", &place);
    if (slot && same(get_bytes(slot, "chunk"), chunk->key.bytes)) drop_if_there(t, "chunk_slot", &place);
    drop_if_there(t, "delete_request", &request);
    reporters_forgotten(t, chunk->key.bytes);
    deposit_returns(t, chunk, object_of(t, get_bytes(chunk, "object")));
    facts_drop(&t->facts, "chunk", chunk);
    saw(t, CHUNK_GONE);
}

/* ---- objects and chunks ---- */

static bool declared_the_same(struct twin *t, const struct fact *object)
{
    return !get(object, "deleted") && same(get_bytes(object, "owner"), bytes(t, "owner")) &&
           get(object, "size") == number(t, "size") &&
           get(object, "chunk_count") == number(t, "chunk_count") && get(object, "rf") == number(t, "rf") &&
           get(object, "visibility") == number(t, "visibility") && get(object, "enc") == number(t, "enc") &&
           get(object, "has_manifest") == given(t, "manifest") &&
           same(get_bytes(object, "manifest"), bytes(t, "manifest"));
}

static void look_for_namesakes(struct twin *t, const struct fact *object)
{
    const struct fact_table *objects = facts_table(&t->facts, "object");
    for (uint32_t i = 0; i < objects->cnt; i++)
        if (objects->rows[i] != object &&
            same(get_bytes(objects->rows[i], "root"), get_bytes(object, "root")) &&
            !same(get_bytes(objects->rows[i], "owner"), get_bytes(object, "owner")))
            saw(t, SAME_NAME);
}

verdict object_declared(struct twin *t)
{
    uint64_t size = number(t, "size"), chunks = number(t, "chunk_count"), rf = number(t, "rf");
    if (!same(t->author, bytes(t, "owner"))) return NOT_AUTHORISED;
    if ((size == 0) != (chunks == 0) || size > chunks * largest_chunk(t)) return unmet("OBJECT_SHAPE");
    if (rf < 1 || rf > 16) return unmet("RF_RANGE");
    struct fact *row = own_object(t, bytes(t, "object"));
    if (row && (!v2(t) || !is_gone(t, row))) return declared_the_same(t, row) ? NO_EFFECT : CONFLICT;
    struct key k = {.len = 32};
    twin_object_key(t, t->author, bytes(t, "object"), k.bytes);
    row = facts_find(&t->facts, "object", &k);
    if (row && !same(get_bytes(row, "owner"), t->author)) return CONFLICT;
    if (work_is_paid(t) && price_in_force(t, "storage_price") && price_is_missing(t)) return unmet("STALE_PRICE");
    verdict v = rent_lasts(t, size, chunks, rf);
    bool leased = v3(t) && work_is_paid(t);
    uint64_t deposit = row ? 0 : row_deposit(t), fees = (uint64_t)!row_deposit(t) + (leased && !lease_of(t, t->author));
    if (!v && deposit && deposit + price_of(t, fees) > twin_spendable(t, t->now, t->author)) v = unmet("BALANCE_TOO_LOW");
    if (!v) v = pay(t, fees);
    if (v) return v;
    if (row) {
        if (!get(row, "deleted")) saw(t, UNPAID_ANEW);
        struct key request = request_key(0, k.bytes);
        set(row, "life", get(row, "life") + 1);
        drop_if_there(t, "delete_request", &request);
        saw(t, NEXT_LIFE);
    }
    row = facts_make(&t->facts, "object", &k);
    deposit_taken(t, row, deposit);
    put_bytes(row, "owner", bytes(t, "owner"), 32);
    set(row, "size", size);
    set(row, "chunk_count", chunks);
    set(row, "rf", rf);
    set(row, "visibility", number(t, "visibility"));
    set(row, "enc", number(t, "enc"));
    set(row, "has_manifest", given(t, "manifest"));
    put_bytes(row, "manifest", bytes(t, "manifest"), 32);
    set(row, "declared_ms", t->now);
    set(row, "deleted", 0);
    if (leased) set(row, "generation", get(lease_opened(t, t->author), "generation"));
    if (!v2(t)) return OK;
    put_bytes(row, "root", bytes(t, "object"), 32);
    look_for_namesakes(t, row);
    return OK;
}

static bool chunk_is(struct twin *t, const struct fact *chunk, const struct erasure *ec)
{
    return same(content_of(chunk), bytes(t, "chunk")) && get(chunk, "size") == number(t, "size") &&
           get(chunk, "leaf_size") == number(t, "leaf_size") &&
           same(get_bytes(chunk, "leaf_root"), bytes(t, "leaf_root")) && get(chunk, "ec_k") == ec->k &&
           get(chunk, "ec_n") == ec->n && get(chunk, "ec_row") == ec->row;
}

/* Whether the chunk may take its place in the object: OK, or why not. */
static verdict place_free_v1(struct twin *t, const struct fact *object, const struct erasure *ec)
{
    const struct fact *row = chunk_of(t, bytes(t, "chunk"));
    struct key place = slot_key(object->key.bytes, number(t, "index"));
    if (row)
        return !get(row, "deleted") && same(get_bytes(row, "object"), object->key.bytes) &&
                       get(row, "index") == number(t, "index") && chunk_is(t, row, ec)
                   ? NO_EFFECT
                   : CONFLICT;
    return facts_find(&t->facts, "chunk_slot", &place) ? CONFLICT : OK;
}

static verdict place_free_v2(struct twin *t, const struct fact *object, const struct erasure *ec)
{
    struct key id = chunk_key(t, object);
    struct fact *old = chunk_in_slot(t, object, number(t, "index"));
    if (old && !is_to_go(t, old)) return chunk_is(t, old, ec) ? NO_EFFECT : CONFLICT;
    if (old && get(old, "life") == get(object, "life") && is_held(t, old)) return unmet("DELETE_REQUESTED");
    if (facts_find(&t->facts, "chunk", &id)) return CONFLICT;
    verdict v = v3(t) && count(t, "ec") ? stripe_check(t, object, ec) : OK;
    if (!v) v = rent_lasts(t, number(t, "size"), 1, get(object, "rf"));
    if (!v) v = limit_allows(t, paid_bytes(number(t, "size"), 1) * get(object, "rf"));
    if (!v) v = declaration_paid(t, get(object, "rf"));
    if (v) return v;
    if (old && is_held(t, old)) saw(t, OLD_LIFE_HELD);
    if (old && !is_held(t, old)) chunk_goes(t, old);
    return OK;
}

static void look_for_equals(struct twin *t, const struct fact *chunk)
{
    const struct fact_table *chunks = facts_table(&t->facts, "chunk");
    for (uint32_t i = 0; i < chunks->cnt; i++)
        if (chunks->rows[i] != chunk && same(content_of(chunks->rows[i]), content_of(chunk)))
            saw(t, SAME_BYTES);
}

verdict chunk_declared(struct twin *t)
{
    uint64_t index = number(t, "index"), size = number(t, "size"), leaf = number(t, "leaf_size");
    struct erasure ec = {0, 0, 0};
    const struct fact *object = own_object(t, bytes(t, "object"));
    if (!object) return unmet("OBJECT_UNKNOWN");
    if (!same(t->author, get_bytes(object, "owner"))) return NOT_AUTHORISED;
    if (is_gone(t, object)) return unmet("DELETE_REQUESTED");
    if (index >= get(object, "chunk_count")) return unmet("CHUNK_INDEX");
    if (size < 1 || size > largest_chunk(t)) return unmet("CHUNK_SIZE");
    if (v2(t) && same(bytes(t, "chunk"), nobody)) return unmet("CHUNK_SIZE");
    if (leaf < 1 << 10 || leaf > chunk_max || (leaf & (leaf - 1))) return unmet("LEAF_SIZE");
    if (v2(t) && t->version == 1 && leaf != 1 << 10) return unmet("LEAF_SIZE");
    if (count(t, "ec")) {
        struct said said;
        said_item(&t->said, "ec", 0, &said);
        ec = (struct erasure){said_number(&said, "k"), said_number(&said, "n"), said_number(&said, "row")};
        if (ec.k < 1 || ec.k > ec.n || ec.row >= ec.n) return unmet("ERASURE_SHAPE");
    }
    verdict v = v2(t) ? place_free_v2(t, object, &ec) : place_free_v1(t, object, &ec);
    if (v) return v;
    struct key place = slot_key(object->key.bytes, index), id = chunk_key(t, object);
    put_bytes(facts_make(&t->facts, "chunk_slot", &place), "chunk", id.bytes, 32);
    struct fact *row = facts_make(&t->facts, "chunk", &id);
    put_bytes(row, "object", object->key.bytes, 32);
    set(row, "index", index);
    set(row, "size", size);
    set(row, "leaf_size", leaf);
    put_bytes(row, "leaf_root", bytes(t, "leaf_root"), 32);
    set(row, "ec_k", ec.k);
    set(row, "ec_n", ec.n);
    set(row, "ec_row", ec.row);
    if (!v2(t)) return OK;
    put_bytes(row, "content", bytes(t, "chunk"), 32);
    set(row, "life", get(object, "life"));
    set(row, "open_ms", t->now);
    deposit_taken(t, row, (2 + get(object, "rf")) * row_deposit(t));
    if (size > chunk_max) saw(t, LARGE_CHUNK);
    if (v3(t) && work_is_paid(t)) lease_opened(t, t->author);
    look_for_equals(t, row);
    if (get_len(object, "root") == 0) saw(t, BOTH_KEYS);
    return OK;
}

verdict delete_requested(struct twin *t)
{
    bool of_chunk = number(t, "kind") == 1;
    struct fact *chunk = of_chunk ? chunk_of(t, bytes(t, "target")) : NULL;
    if (of_chunk && !chunk) return unmet("CHUNK_UNKNOWN");
    struct fact *object = of_chunk ? object_of(t, get_bytes(chunk, "object")) : own_object(t, bytes(t, "target"));
    if (!object) return unmet("OBJECT_UNKNOWN");
    if (!same(t->author, get_bytes(object, "owner"))) return NOT_AUTHORISED;
    if (facts_by_id(&t->facts, "validator", t->author)) return NOT_AUTHORISED;
    if (get(object, "locked_ms")) return unmet("OBJECT_LOCKED");
    if (v2(t) && of_chunk && !is_held(t, chunk)) {
        chunk_goes(t, chunk);
        return OK;
    }
    if (of_chunk ? is_to_go(t, chunk) : get(object, "deleted") != 0) return NO_EFFECT;
    struct fact *target = of_chunk ? chunk : object;
    struct key k = request_key(number(t, "kind"), target->key.bytes);
    if (!of_chunk && !is_gone(t, object)) set(object, "declared_bytes", 0);
    set(target, "deleted", 1);
    struct fact *row = facts_make(&t->facts, "delete_request", &k);
    set(row, "reason", number(t, "reason"));
    set(row, "requested_ms", t->now);
    set(row, "ordinal", t->ordinal);
    return OK;
}

static verdict chunk_erased(struct twin *t, struct fact *chunk)
{
    if (!chunk) return unmet("CHUNK_UNKNOWN");
    if (!t->from_authority && !same(t->author, get_bytes(object_of(t, get_bytes(chunk, "object")), "owner"))) return NOT_AUTHORISED;
    if (!is_to_go(t, chunk)) return unmet("DELETE_NOT_REQUESTED");
    if (is_held(t, chunk)) return unmet("ROW_IN_USE");
    chunk_goes(t, chunk);
    return OK;
}

verdict row_erased(struct twin *t)
{
    if (number(t, "kind") == 1) return chunk_erased(t, chunk_of(t, bytes(t, "key")));
    struct fact *object = t->from_authority ? NULL : own_object(t, bytes(t, "key"));
    if (!object) object = object_of(t, bytes(t, "key"));
    if (!object) return unmet("OBJECT_UNKNOWN");
    const struct fact *lease = lease_of(t, get_bytes(object, "owner"));
    if (!t->from_authority && !same(t->author, lease->key.bytes)) return NOT_AUTHORISED;
    if (!is_gone(t, object)) return unmet("DELETE_NOT_REQUESTED");
    if (get(object, "chunk_rows")) return unmet("ROW_IN_USE");
    if (t->from_authority && get(object, "chunk_count") == 0 && get(object, "generation") == get(lease, "generation")) {
        saw(t, HEAD_SPARED);
        return NOT_AUTHORISED;
    }
    struct key request = request_key(0, object->key.bytes);
    drop_if_there(t, "delete_request", &request);
    deposit_returns(t, object, object);
    facts_drop(&t->facts, "object", object);
    return OK;
}

/* ---- possession ---- */

uint64_t leaves_of(const struct fact *chunk)
{
    return (get(chunk, "size") + get(chunk, "leaf_size") - 1) / get(chunk, "leaf_size");
}

/* The root of a tree of `leaves` leaves, from leaf number `leaf` and its siblings upwards: the tree of RFC
 * 9162, section 2.1.1, taken apart from above.  False when the path is too short or too long. */
static bool root_of(const uint8_t *leaf_hash, const uint8_t *siblings, uint32_t cnt, uint64_t leaf,
                    uint64_t leaves, uint8_t root[32])
{
    uint8_t node[65] = {1};
    if (leaves == 1) {
        memcpy(root, leaf_hash, 32);
        return cnt == 0;
    }
    if (cnt == 0) return false;
    uint64_t left = 1; /* the largest power of two below `leaves` */
    while (left * 2 < leaves) left *= 2;
    const uint8_t *top = siblings + 32 * (cnt - 1);
    if (leaf < left) {
        if (!root_of(leaf_hash, siblings, cnt - 1, leaf, left, node + 1)) return false;
        memcpy(node + 33, top, 32);
    } else {
        if (!root_of(leaf_hash, siblings, cnt - 1, leaf - left, leaves - left, node + 33)) return false;
        memcpy(node + 1, top, 32);
    }
    dsdn_sha256(node, sizeof node, root);
    return true;
}

bool path_leads(const uint8_t *path, uint32_t cnt, uint64_t leaf, uint64_t leaves, const uint8_t root[32])
{
    uint8_t its[32];
    if (cnt == 0 || leaf >= leaves) return false;
    return root_of(path, path + 32, cnt - 1, leaf, leaves, its) && same(its, root);
}
