#include "sinks/rows/proof.h"

#include "log/hash.h"
#include "statemachine/history.h"

#include <stdlib.h>

enum tag { TAG_EMPTY, TAG_HASH, TAG_INNER, TAG_OTHER_LEAF, TAG_ROW };
enum { HASH_LEAF = 0, HASH_INNER = 1, HASH_VALUE = 3 }; /* statemachine/tree.h */

/* ---- leaves ---- */

struct rows_leaf rows_leaf_of(uint32_t table, struct rows_entry entry)
{
    struct rows_leaf leaf = {.entry = entry};
    dsdn_sha256(entry.key, rows_desc(table)->key_len, leaf.position);
    return leaf;
}

void rows_leaves_sort(struct rows_leaves *leaves)
{
    struct rows_leaf *items = leaves->items;
    size_t last = 0;
    if (!leaves->cnt) return;
    qsort(items, leaves->cnt, sizeof *items, rows_by_id);
    for (size_t i = 1; i < leaves->cnt; i++)
        if (!dsdn_equal32(items[i].position, items[last].position))
            items[++last] = items[i];
        else if (items[i].entry.key < items[last].entry.key)
            items[last] = items[i];
    leaves->cnt = last + 1;
}

const struct rows_leaf *rows_leaves_find(struct rows_leaves leaves, const uint8_t position[32])
{
    return leaves.cnt ? bsearch(position, leaves.items, leaves.cnt, sizeof *leaves.items, rows_by_id) : NULL;
}

/* Takes those that go left at this depth off the front. */
static struct rows_leaves take_left(struct rows_leaves *leaves, unsigned depth)
{
    struct rows_leaves left = {leaves->items, 0};
    for (; leaves->cnt && !(leaves->items->position[depth / 8] & 0x80 >> depth % 8);
         leaves->items++, leaves->cnt--)
        left.cnt++;
    return left;
}

static void hash_pair(uint8_t kind, const uint8_t pair[64], uint8_t out[32])
{
    dsdn_sha256_nodes(kind, &pair, &out, 1);
}

static struct dsdn_tree_node node_of(const struct rows_leaf *leaf)
{
    struct dsdn_tree_node node = {.leaves = leaf->entry.value.bytes != NULL};
    struct dsdn_sha256 sum;
    if (!node.leaves) return node;
    memcpy(node.leaf, leaf->position, 32);
    dsdn_sha256_init(&sum);
    dsdn_sha256_update(&sum, &(uint8_t){HASH_VALUE}, 1);
    dsdn_sha256_update(&sum, leaf->entry.value.bytes, leaf->entry.value.len);
    dsdn_sha256_final(&sum, node.leaf + 32);
    hash_pair(HASH_LEAF, node.leaf, node.hash);
    return node;
}

/* ---- making ---- */

struct prover {
    const struct dsdn_table *table;
    struct rows_out *out;
    uint8_t position[32];
};

static struct dsdn_tree_node parent_of(struct dsdn_tree_node left, struct dsdn_tree_node right)
{
    struct dsdn_tree_node node = {.leaves = 2};
    uint8_t pair[64];
    if (left.leaves + right.leaves < 2) return left.leaves ? left : right;
    memcpy(pair, left.hash, 32);
    memcpy(pair + 32, right.hash, 32);
    hash_pair(HASH_INNER, pair, node.hash);
    return node;
}

static struct dsdn_view current_value(const struct dsdn_table *t, const uint8_t *key,
                                      uint8_t value[DSDN_VALUE_MAX])
{
    uint32_t len = t->desc->key_len;
    return rows_entry_of(
               t, dsdn_table_find(t, key, len, t->row_size, dsdn_key_hash(&t->state->hash_key, key, len)),
               value)
        .value;
}

/* A subtree that the proof does not enter. */
static void put_end(const struct prover *p, const struct dsdn_tree_node *node, struct rows_leaves undone,
                    struct rows_leaves keys)
{
    uint8_t bytes[DSDN_VALUE_MAX];
    const struct rows_leaf *asked = node->leaves == 1 ? rows_leaves_find(keys, node->leaf) : NULL;
    enum tag tag = !node->leaves ? TAG_EMPTY : !keys.cnt ? TAG_HASH : asked ? TAG_ROW : TAG_OTHER_LEAF;
    rows_put_number(p->out, tag, 1);
    if (tag == TAG_HASH) rows_put(p->out, node->hash, 32);
    if (tag == TAG_OTHER_LEAF) rows_put(p->out, node->leaf, 64);
    if (!asked) return;
    const struct rows_leaf *old = rows_leaves_find(undone, node->leaf);
    rows_put_number(p->out, (uint64_t)(asked - keys.items), 2);
    rows_put_part(p->out, old ? old->entry.value : current_value(p->table, asked->entry.key, bytes));
}

/* Whether a subtree had several leaves shows only after its halves were visited, so what they wrote may be
 * taken back. */
/* NOLINTNEXTLINE(misc-no-recursion): different positions part within 256 levels */
static struct dsdn_tree_node prove(struct prover *p, unsigned depth, struct rows_leaves undone,
                                   struct rows_leaves keys)
{
    struct dsdn_tree_node node;
    size_t start = p->out->buffer.len;
    dsdn_tree_node(p->table->tree, p->position, depth, &node);
    if (undone.cnt == 1 &&
        (!node.leaves || (node.leaves == 1 && dsdn_equal32(node.leaf, undone.items->position)))) {
        node = node_of(undone.items);
    } else if (undone.cnt || (keys.cnt && node.leaves > 1)) {
        struct rows_leaves right_undone = undone, right_keys = keys;
        const uint8_t bit = (uint8_t)(0x80 >> depth % 8);
        rows_put_number(p->out, TAG_INNER, 1);
        const struct dsdn_tree_node left =
            prove(p, depth + 1, take_left(&right_undone, depth), take_left(&right_keys, depth));
        p->position[depth / 8] ^= bit;
        node = parent_of(left, prove(p, depth + 1, right_undone, right_keys));
        p->position[depth / 8] ^= bit;
    }
    if (keys.cnt && node.leaves > 1) return node;
    p->out->buffer.len = start;
    put_end(p, &node, undone, keys);
    return node;
}

void rows_proof_make(const struct dsdn_table *t, struct rows_leaves undone, struct rows_leaves keys,
                     struct rows_out *out)
{
    (void)prove(&(struct prover){.table = t, .out = out}, 0, undone, keys);
}

/* ---- checking ---- */

static bool fold_row(struct bytes_in *in, struct rows_leaves keys, uint8_t hash[32])
{
    uint64_t which = bytes_get_number(in, 2);
    const struct dsdn_view value = rows_get_part(in);
    if (which >= keys.cnt || value.len > DSDN_VALUE_MAX) return false;
    keys.items[which].entry.value = value;
    const struct dsdn_tree_node node = node_of(&keys.items[which]);
    memcpy(hash, node.hash, 32);
    return true;
}

/* NOLINTNEXTLINE(misc-no-recursion): at most DSDN_TREE_DEPTH_MAX levels */
static bool fold(struct bytes_in *in, unsigned depth, struct rows_leaves keys, uint8_t hash[32])
{
    uint8_t pair[64];
    switch (bytes_get_number(in, 1)) {
    case TAG_EMPTY: memset(hash, 0, 32); return true;
    case TAG_HASH: bytes_get(in, hash, 32); return !keys.cnt;
    case TAG_ROW: return fold_row(in, keys, hash);
    case TAG_OTHER_LEAF:
        bytes_get(in, pair, sizeof pair);
        hash_pair(HASH_LEAF, pair, hash);
        return !rows_leaves_find(keys, pair);
    case TAG_INNER:
        if (!keys.cnt || depth == DSDN_TREE_DEPTH_MAX ||
            !fold(in, depth + 1, take_left(&keys, depth), pair) || !fold(in, depth + 1, keys, pair + 32))
            return false;
        hash_pair(HASH_INNER, pair, hash);
        return true;
    default: return false;
    }
}

bool rows_proof_check(struct bytes_in *in, const uint8_t root[32], struct rows_leaves keys)
{
    uint8_t hash[32];
    for (size_t i = 0; i < keys.cnt; i++) keys.items[i].entry.value = (struct dsdn_view){NULL, 0};
    return fold(in, 0, keys, hash) && !in->failed && dsdn_equal32(hash, root);
}

int rows_table_check(uint32_t table, struct dsdn_view rows, const uint8_t root[32], struct dsdn_error *error)
{
    struct bytes_in in = rows_in(rows);
    struct rows_out leaves = {.failed = false};
    struct rows_entry entry;
    uint8_t hash[32] = {0};
    uint32_t cnt = 0;
    for (const uint8_t *last = NULL; rows_get_entry(&in, table, &entry); last = entry.key) {
        const struct rows_leaf leaf = rows_leaf_of(table, entry);
        const struct dsdn_tree_node node = node_of(&leaf);
        in.failed = ++cnt > 2 * ROWS_TABLE_MAX || !node.leaves ||
                    (last && memcmp(last, entry.key, rows_desc(table)->key_len) >= 0);
        rows_put(&leaves, node.leaf, sizeof node.leaf);
    }
    int rc = rows_status(&leaves, error);
    if (!rc && cnt) {
        qsort(leaves.buffer.bytes, cnt, 64, rows_by_id);
        dsdn_tree_reference(leaves.buffer.bytes, cnt, hash);
    }
    rows_free(&leaves);
    if (rc || (!in.failed && dsdn_equal32(hash, root))) return rc;
    return dsdn_fail(error, DSDN_E_PROOF, "the rows of table %s do not match the signed root",
                     rows_desc(table)->name);
}
