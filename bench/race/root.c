/* root.c: the verifying peer's state root, in form 1 of docs/formats/state.md.
 *
 * It needs one root and no proofs, so it keeps no tree.  The leaves of a table are sorted into buckets by the
 * first bits of their positions, and hashed up from there. */
#include "bench/race/verifier.h"

#include <sys/mman.h>

enum { LEAF = 0, INNER = 1, VALUE = 3 };
enum { HEAD = 1, OUTCOME_COUNT, NONCE, SYSTEM_TABLE_END = 15, NODE = 0x1F01, CHUNK };

struct leaf {
    uint8_t position[HASH_LEN], hash[HASH_LEN];
};

struct table {
    struct leaf *leaves;
    size_t leaf_cnt;
    unsigned bits;    /* that choose a bucket */
    uint32_t *order;  /* numbers of leaves, by bucket */
    uint32_t *starts; /* of each bucket in that order, and the end of the last */
};

/* ---- a table's tree ---- */

static void hash_pair(uint8_t kind, const uint8_t *left, const uint8_t *right, uint8_t hash[HASH_LEN])
{
    struct message m;
    m.len = 0;
    put_number(&m, kind, 1);
    put_bytes(&m, left, HASH_LEN);
    put_bytes(&m, right, HASH_LEN);
    hash_message(&m, hash);
}

static void begin_value(struct message *value)
{
    value->len = 0;
    put_number(value, VALUE, 1);
}

static inline void add_row(struct table *t, const uint8_t *key, size_t key_len, struct message *value)
{
    struct leaf *leaf = &t->leaves[t->leaf_cnt++];
    struct message m;
    uint8_t value_hash[HASH_LEN];
    m.len = 0;
    put_bytes(&m, key, key_len);
    hash_message(&m, leaf->position);
    hash_message(value, value_hash);
    hash_pair(LEAF, leaf->position, value_hash, leaf->hash);
}

static uint32_t bucket_of(const struct table *t, size_t leaf)
{
    return __builtin_bswap32((uint32_t)load(t->leaves[leaf].position, 4)) >> (32 - t->bits);
}

/* Moves the leaves whose bit is 0 to the front, and returns where the others begin. */
static uint32_t partition(const struct table *t, uint32_t first, uint32_t end, unsigned bit)
{
    for (uint32_t i = first; i < end; i++) {
        uint32_t leaf = t->order[i];
        t->order[i] = t->order[first];
        t->order[first] = leaf;
        first += !(t->leaves[leaf].position[bit / 8] >> (7 - bit % 8) & 1);
    }
    return first;
}

/* The subtree at `depth` that has the leaves order[first, end), and begins in `bucket`. */
static void hash_subtree(const struct table *t, uint32_t first, uint32_t end, uint32_t bucket, unsigned depth,
                         uint8_t hash[HASH_LEN])
{
    enum { LEAVES_AHEAD = 16 };
    if (first == end) {
        memset(hash, 0, HASH_LEN);
    } else if (first + 1 == end) {
        if (first + LEAVES_AHEAD < t->leaf_cnt)
            __builtin_prefetch(&t->leaves[t->order[first + LEAVES_AHEAD]]);
        memcpy(hash, t->leaves[t->order[first]].hash, HASH_LEN);
    } else {
        uint8_t left[HASH_LEN], right[HASH_LEN];
        uint32_t right_bucket = depth < t->bits ? bucket + (1u << (t->bits - depth - 1)) : bucket;
        uint32_t middle = depth < t->bits ? t->starts[right_bucket] : partition(t, first, end, depth);
        hash_subtree(t, first, middle, bucket, depth + 1, left);
        hash_subtree(t, middle, end, right_bucket, depth + 1, right);
        hash_pair(INNER, left, right, hash);
    }
}

/* Appends the table's ID and root to the message of its role, and empties the table. */
static void close_table(struct table *t, uint16_t id, struct message *role)
{
    uint8_t root[HASH_LEN];
    for (t->bits = 1; t->leaf_cnt >> t->bits > 1;) t->bits++;
    size_t bucket_cnt = (size_t)1 << t->bits, len = (t->leaf_cnt + bucket_cnt + 1) * sizeof(uint32_t);
    t->order = reserve(len);
    t->starts = t->order + t->leaf_cnt;
    for (size_t i = 0; i < t->leaf_cnt; i++) t->starts[bucket_of(t, i)]++;
    for (size_t i = 0; i < bucket_cnt; i++) t->starts[i + 1] += t->starts[i];
    for (uint32_t i = 0; i < t->leaf_cnt; i++) t->order[--t->starts[bucket_of(t, i)]] = i;
    hash_subtree(t, 0, (uint32_t)t->leaf_cnt, 0, 0, root);
    munmap(t->order, len);
    t->leaf_cnt = 0;
    put_number(role, id, 2);
    put_bytes(role, root, HASH_LEN);
}

/* ---- rows ---- */

static void add_head(const struct verifier *v, struct table *t)
{
    static const uint8_t zeros[68];
    struct message value;
    begin_value(&value);
    put_number(&value, v->batch_cnt, 8);
    put_bytes(&value, v->batch_hash, HASH_LEN);
    put_bytes(&value, v->genesis, HASH_LEN);
    put_number(&value, v->time_ms, 8);
    put_bytes(&value, zeros, 68);             /* from origin_height to committee_epoch */
    put_number(&value, (uint64_t)1 << 32, 8); /* protocol 1.0.0 */
    put_number(&value, v->event_cnt, 8);
    put_bytes(&value, v->transcript, HASH_LEN);
    put_number(&value, 0, 1); /* has_primary */
    put_bytes(&value, v->sequencer, ID_LEN);
    put_bytes(&value, zeros, 63); /* from authority_epoch to next_from */
    add_row(t, zeros, 1, &value);
}

static void add_outcome_counts(const struct verifier *v, struct table *t)
{
    struct message value;
    for (unsigned outcome = 0; outcome < OUTCOME_END; outcome++) {
        if (!v->outcome_cnts[outcome]) continue;
        begin_value(&value);
        put_number(&value, v->outcome_cnts[outcome], 8);
        add_row(t, (uint8_t[]){(uint8_t)outcome, 0, (uint8_t)(outcome >> 8)}, 3, &value);
    }
}

static void add_nonces(const struct map *authors, struct table *t)
{
    struct message value;
    for (size_t i = 0; i < authors->row_cnt; i++) {
        const struct author *author = (const void *)map_row(authors, i);
        if (!author->window) continue;
        begin_value(&value);
        put_number(&value, author->highest, 8);
        put_number(&value, author->window, 8);
        add_row(t, author->key, ID_LEN, &value);
    }
}

static void add_nodes(const struct fold *fold, struct table *t)
{
    struct message value;
    for (size_t i = 0; i < fold->nodes.row_cnt; i++) {
        const struct node *node = (const void *)map_row(&fold->nodes, i);
        begin_value(&value);
        put_number(&value, node->capacity, 8);
        put_number(&value, (uint64_t)node->stake, 8);
        put_number(&value, node->sequence, 8);
        put_number(&value, node->zone, 4);
        put_number(&value, node->address_len, 1);
        put_bytes(&value, node->address, node->address_len);
        add_row(t, node->id, ID_LEN, &value);
    }
}

static void add_chunks(const struct fold *fold, struct table *t)
{
    struct message value;
    const uint8_t *holders[REPLICAS_MAX];
    for (size_t i = 0; i < fold->chunks.row_cnt; i++) {
        const struct chunk *chunk = (const void *)map_row(&fold->chunks, i);
        begin_value(&value);
        put_bytes(&value, chunk->uploader, ID_LEN);
        put_number(&value, chunk->size, 8);
        put_number(&value, chunk->sequence, 8);
        put_bytes(&value, (uint8_t[]){chunk->copies, chunk->policy, chunk->deleted, chunk->holder_cnt}, 4);
        sort_holders(fold, chunk, holders);
        for (uint32_t k = 0; k < chunk->holder_cnt; k++) put_bytes(&value, holders[k], ID_LEN);
        add_row(t, chunk->id, ID_LEN, &value);
    }
}

/* ---- roles ---- */

static void close_role(struct message *role, uint16_t id, struct message *state)
{
    uint8_t root[HASH_LEN];
    hash_message(role, root);
    put_number(state, id, 2);
    put_bytes(state, root, HASH_LEN);
}

void verifier_root(const struct verifier *v, uint8_t root[HASH_LEN])
{
    size_t row_max = OUTCOME_END + v->authors.row_cnt + v->fold->nodes.row_cnt + v->fold->chunks.row_cnt;
    struct table t = {.leaves = reserve(row_max * sizeof *t.leaves)};
    struct message state, role;
    begin_tagged(&state, "dsdn/state/1");

    begin_tagged(&role, "dsdn/role/1");
    add_head(v, &t);
    close_table(&t, HEAD, &role);
    add_outcome_counts(v, &t);
    close_table(&t, OUTCOME_COUNT, &role);
    add_nonces(&v->authors, &t);
    for (uint16_t id = NONCE; id < SYSTEM_TABLE_END; id++) close_table(&t, id, &role); /* the rest is empty */
    close_role(&role, 0, &state);

    begin_tagged(&role, "dsdn/role/1");
    add_nodes(v->fold, &t);
    close_table(&t, NODE, &role);
    add_chunks(v->fold, &t);
    close_table(&t, CHUNK, &role);
    close_role(&role, 1, &state);

    hash_message(&state, root);
}
