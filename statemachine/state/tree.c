#include "statemachine/state/tree_layout.h"
#include "log/hash.h"
#include "statemachine/state/fork_join.h"
#include "statemachine/state/tree_fill.h"

enum {
    BATCH = 64,          /* hashes handed over at once: enough to fill the lanes and to hide the prefetches */
    SEGMENT = 4096,      /* dirty buckets carried up together; bounds the stack, not the tree */
    JOB_CAP = 256,       /* hashes inside buckets waiting to be done side by side */
    JOIN_DEPTH = 2,      /* levels below its top from which a thread's subtree shares no byte of `classes` */
    PART_DEPTH = 12,     /* a subtree of so many levels shares no word of `dirty` and `dirty_words` */
    PARTS_A_THREAD = 8,  /* of an update, so that all threads end at about the same time */
    PART_DIRTY = 1000    /* fewer dirty buckets are done before a thread has started */
};

/* Threads take the subtrees at one depth, which this returns; 0: there is one thread. */
static unsigned fork_depth(const struct dsdn_tree *t, unsigned threads, uint32_t dirty)
{
    unsigned parts = fork_parts(threads, dirty, PART_DIRTY), depth = 0;
    while (2u << depth <= parts && depth + PART_DEPTH < t->depth) depth++;
    return depth;
}

/* ---- writes -------------------------------------------------------------------------------------------- */

bool dsdn_tree_has(const struct dsdn_tree *t, uint32_t row)
{
    return row < t->row_cap && (t->live[row / 64] >> row % 64 & 1);
}

void dsdn_tree_remove(struct dsdn_tree *t, uint32_t row)
{
    if (!dsdn_tree_has(t, row)) return;
    uint32_t bucket = bucket_of(t, t->leaves[row].kh);
    uint32_t *link = &t->heads[bucket];
    while (*link != row + 1) link = &t->next[*link - 1];
    *link = t->next[row];
    t->live[row / 64] &= ~((uint64_t)1 << row % 64);
    t->leaf_cnt--;
    t->dirty_cnt += mark_bucket(t, bucket);
}

void dsdn_tree_write(struct dsdn_tree *t, const uint32_t *rows, const uint8_t *kh, const uint8_t *vh, uint32_t cnt)
{
    uint8_t pairs[BATCH][64];
    const uint8_t *in[BATCH];
    uint8_t *out[BATCH];
    for (size_t at = 0, n; at < cnt;) {
        for (n = 0; n < BATCH && at < cnt; n++, at++) {
            const size_t row = rows[at], later = rows[at + 16 < cnt ? at + 16 : at];
            if (row >= t->row_cap) __builtin_trap(); /* a caller's mistake */
            __builtin_prefetch(&t->leaves[later], 1);
            __builtin_prefetch(t->vh + 32 * later, 1);
            memcpy(pairs[n], kh + 32 * at, 32);
            memcpy(pairs[n] + 32, vh + 32 * at, 32);
            memcpy(t->leaves[row].kh, pairs[n], 32);
            memcpy(t->vh + 32 * row, pairs[n] + 32, 32);
            in[n] = pairs[n];
            out[n] = t->leaves[row].hash;
        }
        dsdn_sha256_nodes(0x00, in, out, n);
    }
}

/* The leaves of one of 2^bits subtrees, which are to be put into its buckets. */
struct leaves {
    struct dsdn_tree *tree;
    const uint32_t *rows;
    const uint8_t *parts;
    uint32_t cnt;
    unsigned bits, part;
    uint32_t added, dirtied;
};

/* Puts a row without a leaf into the chain of its bucket. */
static void chain(struct dsdn_tree *t, uint32_t row, const uint8_t *kh)
{
    uint32_t *link = &t->heads[bucket_of(t, kh)];
    for (; *link; link = &t->next[*link - 1]) {
        int order = memcmp(t->leaves[*link - 1].kh, kh, 32);
        if (order == 0) __builtin_trap(); /* two rows with one key: there is no such tree */
        if (order > 0) break;
    }
    t->next[row] = *link;
    *link = row + 1;
}

/* Places n <= BATCH leaves.  What they touch is all over the tree, so it is asked for first. */
static void place_some(struct leaves *l, const uint32_t *rows, uint32_t n)
{
    struct dsdn_tree *t = l->tree;
    uint32_t buckets[BATCH], added = 0, dirtied = 0; /* the parts share cache lines */
    for (uint32_t i = 0; i < n; i++) {
        buckets[i] = bucket_of(t, t->leaves[rows[i]].kh);
        __builtin_prefetch(&t->heads[buckets[i]], 1);
        __builtin_prefetch(&t->next[rows[i]], 1);
    }
    for (uint32_t i = 0; i < n; i++) {
        uint32_t first = t->heads[buckets[i]];
        if (first) __builtin_prefetch(&t->leaves[first - 1].kh);
        if (first) __builtin_prefetch(&t->next[first - 1], 1);
    }
    for (uint32_t i = 0; i < n; i++) {
        if (!dsdn_tree_has(t, rows[i])) {
            chain(t, rows[i], t->leaves[rows[i]].kh);
            added++;
        }
        dirtied += mark_bucket(t, buckets[i]);
    }
    l->added += added;
    l->dirtied += dirtied;
}

static void *place_leaves(void *argument)
{
    struct leaves *l = argument;
    uint32_t rows[BATCH], n = 0;
    for (uint32_t i = 0; i < l->cnt; i++) {
        rows[n] = l->rows[i];
        n += (unsigned)l->parts[i] >> (7 - l->bits) == l->part;
        if (n < BATCH) continue;
        place_some(l, rows, n);
        n = 0;
    }
    place_some(l, rows, n);
    return NULL;
}

/* Each part reads the whole list, so there are hardly more of them than threads. */
void dsdn_tree_place(struct dsdn_tree *t, const uint32_t *rows, const uint8_t *parts, uint32_t cnt, unsigned threads)
{
    struct leaves subtrees[FORK_MAX];
    const unsigned bits = fork_depth(t, threads > 1 ? 2 * threads - 1 : 1, cnt);
    for (unsigned i = 0; i < 1u << bits; i++) subtrees[i] = (struct leaves){t, rows, parts, cnt, bits, i, 0, 0};
    fork_share(place_leaves, subtrees, sizeof *subtrees, 1u << bits, threads);
    for (uint32_t i = 0; i < cnt; i++)
        if (parts[i] != TREE_NO_PART) t->live[rows[i] / 64] |= (uint64_t)1 << rows[i] % 64;
    for (unsigned i = 0; i < 1u << bits; i++) {
        t->leaf_cnt += subtrees[i].added;
        t->dirty_cnt += subtrees[i].dirtied;
    }
}

void dsdn_tree_set(struct dsdn_tree *t, const uint32_t *rows, const uint8_t *kh, const uint8_t *vh, uint32_t cnt,
                   unsigned threads)
{
    uint8_t parts[16384];
    dsdn_tree_write(t, rows, kh, vh, cnt);
    for (size_t from = 0, n; from < cnt; from += n) {
        for (n = 0; n < sizeof parts && from + n < cnt; n++) parts[n] = tree_part_of(kh + 32 * (from + n));
        dsdn_tree_place(t, rows + from, parts, (uint32_t)n, threads);
    }
}

/* ---- buckets ------------------------------------------------------------------------------------------- */

/* Inner nodes inside buckets.  A node's height is one more than that of its highest child, so that nodes of
 * one height depend on no other of that height and are hashed side by side, lowest first. */
struct jobs {
    uint8_t pairs[JOB_CAP][64];
    uint8_t *out[JOB_CAP];
    uint16_t next[JOB_CAP];                  /* job + 1 of the same height; 0: last */
    uint16_t first[DSDN_TREE_DEPTH_MAX + 1]; /* by height */
    uint32_t cnt, height;
};

static void run_jobs(struct jobs *jobs)
{
    const uint8_t *in[JOB_CAP];
    uint8_t *out[JOB_CAP];
    for (uint32_t height = 1; height <= jobs->height; height++) {
        size_t n = 0;
        for (uint32_t link = jobs->first[height]; link; link = jobs->next[link - 1]) {
            in[n] = jobs->pairs[link - 1];
            out[n++] = jobs->out[link - 1];
        }
        dsdn_sha256_nodes(0x01, in, out, n);
        jobs->first[height] = 0;
    }
    jobs->cnt = jobs->height = 0;
}

/* The node at `depth` above the leaves [first, end): its hash goes to out now or when the jobs run.  Returns
 * its height. */
static uint32_t plan(const struct dsdn_tree *t, struct jobs *jobs, uint32_t first, uint32_t end,
                     unsigned depth, uint8_t *out)
{
    if (first == end) {
        memset(out, 0, 32);
        return 0;
    }
    if (t->next[first - 1] == end) {
        memcpy(out, t->leaves[first - 1].hash, 32);
        return 0;
    }
    uint32_t job = jobs->cnt++;
    uint32_t middle = dsdn_tree_split(t, first, end, depth);
    uint32_t left = plan(t, jobs, first, middle, depth + 1, jobs->pairs[job]);
    uint32_t right = plan(t, jobs, middle, end, depth + 1, jobs->pairs[job] + 32);
    uint32_t height = 1 + (left > right ? left : right);
    jobs->out[job] = out;
    jobs->next[job] = jobs->first[height];
    jobs->first[height] = (uint16_t)(job + 1);
    if (jobs->height < height) jobs->height = height;
    return height;
}

static unsigned common_bits(const uint8_t *a, const uint8_t *b)
{
    for (unsigned i = 0; i < 32; i += 8) {
        uint64_t difference = dsdn_load64_be(a + i) ^ dsdn_load64_be(b + i);
        if (difference) return 8 * i + (unsigned)__builtin_clzll(difference);
    }
    return 256;
}

/* How many inner nodes lie below the bucket of this chain, at most: each has two neighbours of the chain
 * below it that agree in all bits above it. */
static uint32_t count_inner(const struct dsdn_tree *t, uint32_t head)
{
    uint32_t cnt = 0;
    for (uint32_t next = t->next[head - 1]; next && cnt <= JOB_CAP; head = next, next = t->next[head - 1])
        cnt += common_bits(t->leaves[head - 1].kh, t->leaves[next - 1].kh) - t->depth + 1;
    return cnt;
}

static void set_class(struct dsdn_tree *t, size_t node, unsigned class)
{
    unsigned shift = node % 4 * 2;
    t->classes[node / 4] = (uint8_t)((t->classes[node / 4] & ~(3u << shift)) | class << shift);
}

/* Everything a bucket needs is far apart and each piece names the next, so they are fetched three steps ahead
 * of use. */
static void prefetch_bucket(const struct dsdn_tree *t, const uint32_t *list, size_t cnt, size_t i)
{
    uint32_t first = (uint32_t)1 << t->depth;
    if (i + 24 < cnt) {
        __builtin_prefetch(&t->heads[list[i + 24] - first]);
        __builtin_prefetch(node_at(t, list[i + 24]), 1);
    }
    uint32_t head = i + 16 < cnt ? t->heads[list[i + 16] - first] : 0;
    if (head) {
        __builtin_prefetch(&t->leaves[head - 1]);
        __builtin_prefetch(&t->next[head - 1]);
    }
    head = i + 8 < cnt ? t->heads[list[i + 8] - first] : 0;
    if (head && t->next[head - 1]) {
        __builtin_prefetch(&t->leaves[t->next[head - 1] - 1]);
        __builtin_prefetch(&t->next[t->next[head - 1] - 1]);
    }
}

/* Computes the buckets of a list of nodes. */
static void hash_buckets(struct dsdn_tree *t, const uint32_t *list, size_t cnt)
{
    struct jobs jobs;
    memset(jobs.first, 0, sizeof jobs.first);
    jobs.cnt = jobs.height = 0;
    for (size_t i = 0; i < cnt; i++) {
        prefetch_bucket(t, list, cnt, i);
        uint32_t head = t->heads[list[i] - ((uint32_t)1 << t->depth)];
        uint8_t *out = node_at(t, list[i]);
        if (head && t->next[head - 1]) {
            set_class(t, list[i], CLASS_INNER);
            uint32_t inner = count_inner(t, head);
            if (inner > JOB_CAP) { /* nobody finds such keys, but they may come */
                dsdn_tree_subtree(t, head, 0, t->depth, out);
                continue;
            }
            if (inner > JOB_CAP - jobs.cnt) run_jobs(&jobs);
        } else {
            set_class(t, list[i], head ? CLASS_LEAF : CLASS_EMPTY);
        }
        plan(t, &jobs, head, 0, t->depth, out);
    }
    run_jobs(&jobs);
}

/* ---- upper levels -------------------------------------------------------------------------------------- */

/* Replaces an ascending list of nodes of one depth by their parents, and computes those.  Returns how
 * many. */
static size_t hash_parents(struct dsdn_tree *t, uint32_t *list, size_t cnt)
{
    const uint8_t *in[BATCH];
    uint8_t *out[BATCH];
    size_t parent_cnt = 0, n = 0;
    uint32_t last = 0;
    for (size_t i = 0; i < cnt; i++) {
        uint32_t node = list[i] / 2;
        if (node == last) continue;
        last = list[parent_cnt++] = node;
        const uint8_t *children = node_at(t, 2 * (size_t)node);
        unsigned left = class_of(t, 2 * (size_t)node), right = class_of(t, 2 * (size_t)node + 1);
        if (left + right <= CLASS_LEAF) { /* nothing or one leaf below: the other child is empty */
            memcpy(node_at(t, node), children + (right ? 32 : 0), 32);
            set_class(t, node, left + right);
            continue;
        }
        set_class(t, node, CLASS_INNER);
        __builtin_prefetch(children);
        in[n] = children;
        out[n++] = node_at(t, node);
        if (n == BATCH) {
            dsdn_sha256_nodes(0x01, in, out, n);
            n = 0;
        }
    }
    dsdn_sha256_nodes(0x01, in, out, n);
    return parent_cnt;
}

/* Computes the nodes above a list of nodes of depth `from`, up to depth `to`. */
static void climb(struct dsdn_tree *t, uint32_t *list, size_t cnt, unsigned from, unsigned to)
{
    for (; from > to; from--) cnt = hash_parents(t, list, cnt);
}

/* Moves the next dirty buckets, in order, from the bitmap to the list, as node numbers.  *word is where to
 * look, end_word where to stop. */
static size_t take_dirty(struct dsdn_tree *t, uint32_t *word, uint32_t end_word, uint32_t *list)
{
    size_t cnt = 0;
    while (*word < end_word) {
        uint64_t words = t->dirty_words[*word / 64] >> *word % 64;
        if (!words) {
            *word = (*word / 64 + 1) * 64;
            continue;
        }
        *word += (uint32_t)__builtin_ctzll(words);
        uint64_t bits = t->dirty[*word];
        for (; bits && cnt < SEGMENT; bits &= bits - 1)
            list[cnt++] = ((uint32_t)1 << t->depth) + *word * 64 + (uint32_t)__builtin_ctzll(bits);
        t->dirty[*word] = bits;
        if (bits) return cnt;
        t->dirty_words[*word / 64] &= ~((uint64_t)1 << *word % 64);
    }
    return cnt;
}

/* A piece of the tree that one thread brings up to date: the buckets [first, end), and what is above down to
 * depth `to`. */
struct piece {
    struct dsdn_tree *tree;
    uint32_t first, end;
    unsigned to;
};

/* Replaces an ascending list of nodes by their ancestors `levels` above them, without computing any. */
static size_t ancestors(uint32_t *list, size_t cnt, unsigned levels)
{
    size_t ancestor_cnt = 0;
    for (size_t i = 0; i < cnt; i++)
        if (!ancestor_cnt || list[i] >> levels != list[ancestor_cnt - 1]) list[ancestor_cnt++] = list[i] >> levels;
    return ancestor_cnt;
}

static void *update(void *argument)
{
    const struct piece *piece = argument;
    struct dsdn_tree *t = piece->tree;
    uint32_t list[SEGMENT];
    bool deepened = t->clean_depth < t->depth;
    unsigned first_new = t->clean_depth + 1 > piece->to ? t->clean_depth + 1 : piece->to;
    if (deepened) { /* values for all new levels; above them only dirty nodes need one */
        for (uint32_t bucket = piece->first; bucket < piece->end;) {
            size_t cnt = 0;
            for (; bucket < piece->end && cnt < SEGMENT; bucket++)
                list[cnt++] = ((uint32_t)1 << t->depth) + bucket;
            hash_buckets(t, list, cnt);
            climb(t, list, cnt, t->depth, first_new);
        }
    }
    /* The ancestors that two segments share are hashed for both; the second time all below them is up to
     * date. */
    uint32_t word = piece->first / 64, end_word = (piece->end + 63) / 64;
    for (size_t cnt; (cnt = take_dirty(t, &word, end_word, list));) {
        if (deepened) cnt = ancestors(list, cnt, t->depth - first_new);
        else hash_buckets(t, list, cnt);
        climb(t, list, cnt, deepened ? first_new : t->depth, piece->to);
    }
    return NULL;
}

void dsdn_tree_root(struct dsdn_tree *t, unsigned threads, uint8_t root[32])
{
    uint32_t end = (uint32_t)1 << t->depth;
    unsigned bits = fork_depth(t, threads > 1 ? PARTS_A_THREAD * threads : 1, t->dirty_cnt), join = bits + JOIN_DEPTH;
    if (bits) {
        struct piece pieces[FORK_MAX];
        uint32_t list[FORK_MAX << JOIN_DEPTH];
        for (uint32_t i = 0; i < 1u << bits; i++) pieces[i] = (struct piece){t, i * (end >> bits), (i + 1) * (end >> bits), join};
        fork_share(update, pieces, sizeof *pieces, 1u << bits, threads);
        for (uint32_t i = 0; i < 1u << join; i++) list[i] = (1u << join) + i;
        climb(t, list, 1u << join, join, 0);
    } else if (t->dirty_cnt || t->clean_depth < t->depth) {
        update(&(struct piece){t, 0, end, 0});
    }
    t->clean_depth = t->depth;
    t->dirty_cnt = 0;
    memcpy(root, node_at(t, 1), 32);
}
