/* roots.c: table roots, role roots, state root; and the row-change hash of a batch (protocol.md, section
 * 11). */
#include "statemachine/engine/engine_internal.h"
#include "statemachine/engine/guard.h"
#include "statemachine/state/fork_join.h"
#include "statemachine/state/sparse.h"
#include "statemachine/state/tree_fill.h"

#include "log/hash.h"
#include "statemachine/tree.h"

#include <stdlib.h>

/* Rows are hashed in groups: their encodings lie in one buffer, then all messages go through the interleaved
 * kernels. */
enum { GROUP = 64, ROWS_AHEAD = 8 };

/* The changed rows of a table, or a piece of them.  Threads take stretches of it, and write their leaves. */
struct hash_work {
    const struct dsdn_state *state;
    const struct dsdn_table *table;
    const uint32_t *rows; /* erased ones too */
    uint8_t *parts;       /* for each (tree_fill.h) */
    uint32_t cnt;
    uint32_t next; /* atomic */
};

struct hasher {
    struct hash_work *work;
    uint8_t *buffer; /* GROUP encodings */
};

/* Rows that are placed together: few enough to stay in a cache.  Threads need larger pieces to be worth starting. */
enum { PIECE_ALONE = 896, PIECE_SHARED = 1 << 18 };

/* Rows that are worth a thread, and those that it takes at a time. */
enum { PART_ROWS = 512, STRETCH = 4 * GROUP };

static void hash_group(const struct hash_work *w, uint8_t *out, const uint32_t *rows, uint32_t n, uint32_t ahead, uint8_t *kh, uint8_t *vh)
{
    const struct dsdn_table_desc *desc = w->table->desc;
    struct dsdn_sha256_job jobs[2 * GROUP];
    for (uint32_t i = 0; i < n; i++) {
        const uint8_t *row = dsdn_row_at(w->table, rows[i], desc->row_size);
        if (i + ROWS_AHEAD < ahead) {
            const uint8_t *later = dsdn_row_at(w->table, rows[i + ROWS_AHEAD], desc->row_size);
            for (uint32_t at = 0; at < desc->row_size && at < 256; at += 64) __builtin_prefetch(later + at);
        }
        jobs[i] = (struct dsdn_sha256_job){out, NULL, 0, 0, vh + 32 * (size_t)i};
        *out = 3;
        jobs[i].head_len = 1 + dsdn_row_encode(desc, w->state, row, out + 1, NULL);
        out += jobs[i].head_len;
        jobs[n + i] = (struct dsdn_sha256_job){row, NULL, desc->key_len, 0, kh + 32 * (size_t)i};
    }
    dsdn_sha256_many(jobs, n);
    dsdn_sha256_many(jobs + n, n);
}

static void hash_stretch(const struct hasher *h, uint32_t first, uint32_t end)
{
    const struct hash_work *w = h->work;
    uint32_t rows[STRETCH], places[STRETCH], cnt = 0;
    uint8_t kh[STRETCH * 32], vh[STRETCH * 32];
    for (uint32_t i = first; i < end; i++) {
        w->parts[i] = TREE_NO_PART;
        rows[cnt] = w->rows[i];
        places[cnt] = i;
        cnt += dsdn_table_live(w->table, w->rows[i]);
    }
    if (!cnt) return;
    for (uint32_t at = 0; at < cnt; at += GROUP)
        hash_group(w, h->buffer, rows + at, cnt - at < GROUP ? cnt - at : GROUP, cnt - at, kh + 32 * (size_t)at, vh + 32 * (size_t)at);
    dsdn_tree_write(w->table->tree, rows, kh, vh, cnt);
    for (uint32_t i = 0; i < cnt; i++) w->parts[places[i]] = tree_part_of(kh + 32 * (size_t)i);
}

static void *hash_rows(void *hasher)
{
    struct hash_work *w = ((struct hasher *)hasher)->work;
    for (uint32_t first; (first = __atomic_fetch_add(&w->next, STRETCH, __ATOMIC_RELAXED)) < w->cnt;)
        hash_stretch(hasher, first, w->cnt - first < STRETCH ? w->cnt : first + STRETCH);
    return NULL;
}

static int set_leaves(const struct dsdn_state *s, struct dsdn_table *t, unsigned threads, struct dsdn_error *error)
{
    const uint32_t piece = threads > 1 ? PIECE_SHARED : PIECE_ALONE, most = t->dirty_cnt < piece ? t->dirty_cnt : piece;
    const unsigned cnt = fork_parts(threads, most, PART_ROWS);
    const size_t group = (size_t)GROUP * (1 + t->desc->value_max);
    struct hasher hashers[FORK_MAX];
    struct hash_work w;
    uint8_t *room = malloc(group * cnt + most);
    if (!room) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to hash rows of %s", t->desc->name);
    for (unsigned i = 0; i < cnt; i++) hashers[i] = (struct hasher){&w, room + group * i};
    for (uint32_t first = 0; first < t->dirty_cnt; first += w.cnt) {
        w = (struct hash_work){s, t, t->dirty_rows + first, room + group * cnt, t->dirty_cnt - first < most ? t->dirty_cnt - first : most, 0};
        fork_join(hash_rows, hashers, sizeof *hashers, fork_parts(cnt, w.cnt, PART_ROWS));
        dsdn_tree_place(t->tree, w.rows, w.parts, w.cnt, threads);
    }
    free(room);
    return DSDN_OK;
}

/* Brings a table's tree up to date with the rows that changed. */
static int flush_table(const struct dsdn_state *s, struct dsdn_table *t, unsigned threads,
                       struct dsdn_error *error)
{
    if (!t->tree) {
        t->tree = dsdn_tree_new();
        if (!t->tree)
            return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the tree of table %s", t->desc->name);
    }
    int rc = dsdn_tree_reserve(t->tree, t->row_end, error);
    if (rc || !t->dirty_cnt) return rc;
    if (t->dirty_cnt > t->row_end / 2) dsdn_tree_populate(t->tree, threads);
    rc = set_leaves(s, t, threads, error);
    if (!rc) dsdn_table_unmark(t);
    return rc;
}

static uint32_t place(const struct dsdn_table_desc *desc)
{
    return (uint32_t)desc->role << 16 | desc->id;
}

void dsdn_roots_of_form(const struct dsdn_table_desc *const *tables, uint32_t table_cnt, unsigned form,
                        struct dsdn_roots *roots)
{
    uint8_t *order = roots->order;
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < table_cnt; i++) {
        if (!tables[i] || (form == 2 && dsdn_zero32(roots->tables[i]))) continue;
        uint32_t at = cnt++; /* mostly they are in order already */
        for (; at && place(tables[order[at - 1]]) > place(tables[i]); at--) order[at] = order[at - 1];
        order[at] = (uint8_t)i;
    }
    roots->order_cnt = cnt;
    struct dsdn_sha256 state, role;
    uint8_t id[2];
    dsdn_tag_init(&state, form == 1 ? "dsdn/state/1" : "dsdn/state/2");
    roots->role_cnt = 0;
    for (uint32_t i = 0; i < cnt;) {
        const struct dsdn_table_desc *first = tables[order[i]];
        struct dsdn_role_root *out = &roots->roles[roots->role_cnt++];
        *out = (struct dsdn_role_root){.role = first->role, .name = first->role_name};
        dsdn_tag_init(&role, form == 1 ? "dsdn/role/1" : "dsdn/role/2");
        for (; i < cnt && tables[order[i]]->role == first->role; i++) {
            dsdn_store16(id, tables[order[i]]->id);
            dsdn_sha256_update(&role, id, 2);
            dsdn_sha256_update(&role, roots->tables[order[i]], 32);
        }
        dsdn_sha256_final(&role, out->root);
        dsdn_store16(id, out->role);
        dsdn_sha256_update(&state, id, 2);
        dsdn_sha256_update(&state, out->root, 32);
    }
    dsdn_sha256_final(&state, roots->state);
}

void dsdn_roots_combine(const struct dsdn_table_desc *const *tables, uint32_t table_cnt,
                        struct dsdn_roots *roots)
{
    dsdn_roots_of_form(tables, table_cnt, 1, roots);
}

uint32_t dsdn_engine_committed(const struct dsdn_engine *e, uint8_t numbers[DSDN_STATE_TABLES_MAX])
{
    uint32_t cnt = 0;
    if (dsdn_engine_form(e) == 1) {
        memcpy(numbers, e->form_1, e->form_1_cnt);
        return e->form_1_cnt;
    }
    for (uint32_t i = 0; i < e->table_cnt; i++) {
        if (!e->state.tables[i].live_cnt) continue;
        uint32_t at = cnt++;
        for (; at && e->descs[numbers[at - 1]]->id > e->descs[i]->id; at--) numbers[at] = numbers[at - 1];
        numbers[at] = (uint8_t)i;
    }
    return cnt;
}

/* Tables whose roots are wanted, the one with most to hash first.  Each thread takes the next. */
struct waiting {
    struct dsdn_engine *engine;
    struct dsdn_roots *roots;
    uint8_t order[DSDN_STATE_TABLES_MAX];
    uint32_t next; /* atomic */
    unsigned threads;
    uint64_t rows; /* that changed, in the tables that are left to the takers */
};

enum { TAKERS_MAX = 8 }; /* more tables seldom have many changes */

struct taker {
    struct waiting *waiting;
    int rc;
    struct dsdn_error error;
};

static int table_root(struct waiting *w, uint32_t number, unsigned threads, struct dsdn_error *error)
{
    struct dsdn_table *t = &w->engine->state.tables[number];
    bool many = t->dirty_cnt > t->row_end / 16;
    if (many && t->tree) dsdn_tree_read_ahead(t->tree);
    if (many) dsdn_pages_expect(&t->pages[DSDN_PAGES_ROWS], false);
    int rc = flush_table(&w->engine->state, t, threads, error);
    if (many) dsdn_pages_expect(&t->pages[DSDN_PAGES_ROWS], true);
    if (!rc) dsdn_tree_root(t->tree, threads, w->roots->tables[number]);
    return rc;
}

/* A table gets threads in proportion to its changes. */
static void *take_tables(void *argument)
{
    struct taker *taker = argument;
    struct waiting *w = taker->waiting;
    for (uint32_t i; !taker->rc && (i = __atomic_fetch_add(&w->next, 1, __ATOMIC_RELAXED)) < w->engine->table_cnt;) {
        uint64_t share = (uint64_t)w->threads * w->engine->state.tables[w->order[i]].dirty_cnt / (w->rows + 1);
        taker->rc = table_root(w, w->order[i], share ? (unsigned)share : 1, &taker->error);
    }
    return NULL;
}

/* All threads share a table that is more than half of what is left.  After that, tables are done side by side. */
static int all_roots(struct waiting *w, struct dsdn_error *error)
{
    const struct dsdn_table *tables = w->engine->state.tables;
    for (uint32_t i = 0; i < w->engine->table_cnt; i++) {
        uint32_t at = i;
        w->rows += tables[i].dirty_cnt;
        for (; at && tables[w->order[at - 1]].dirty_cnt < tables[i].dirty_cnt; at--) w->order[at] = w->order[at - 1];
        w->order[at] = (uint8_t)i;
    }
    int rc = DSDN_OK;
    for (; !rc && w->threads > 1 && w->next < w->engine->table_cnt; w->next++) {
        uint32_t number = w->order[w->next], cnt = tables[number].dirty_cnt;
        bool in_files = dsdn_pages_in_files(&tables[number].pages[DSDN_PAGES_ROWS]); /* two trees at once would evict each other */
        if (cnt < 2 * PART_ROWS || (cnt <= w->rows / 16 * 9 && !in_files)) break;
        w->rows -= cnt;
        rc = table_root(w, number, w->threads, error);
    }
    if (rc) return rc;
    struct taker takers[TAKERS_MAX];
    unsigned cnt = fork_parts(w->threads < TAKERS_MAX ? w->threads : TAKERS_MAX, w->rows, PART_ROWS);
    for (unsigned i = 0; i < cnt; i++) takers[i] = (struct taker){w, 0, DSDN_ERROR_INIT};
    fork_join(take_tables, takers, sizeof *takers, cnt);
    for (unsigned i = 0; !rc && i < cnt; i++)
        if ((rc = takers[i].rc) && error) *error = takers[i].error;
    return rc;
}

int dsdn_engine_root(struct dsdn_engine *e, unsigned threads, struct dsdn_roots *roots,
                     struct dsdn_error *error)
{
    int rc = dsdn_guard_status(&e->state, error);
    if (!rc) rc = dsdn_engine_track(e, error);
    if (!rc) rc = all_roots(&(struct waiting){.engine = e, .roots = roots, .threads = threads}, error);
    if (rc) return rc;
    const struct dsdn_table_desc *committed[DSDN_STATE_TABLES_MAX] = {NULL};
    uint8_t numbers[DSDN_STATE_TABLES_MAX];
    for (uint32_t n = dsdn_engine_committed(e, numbers); n--;) committed[numbers[n]] = e->descs[numbers[n]];
    dsdn_roots_of_form(committed, e->table_cnt, dsdn_engine_form(e), roots);
    return DSDN_OK;
}

/* ---- row-change hash ---- */

struct change {
    uint16_t table_id;
    uint32_t order; /* of recording: the first record of a key has its value before the batch */
    uint8_t key_hash[32], old_hash[32], new_hash[32];
};

static int by_key(const void *a, const void *b)
{
    const struct change *x = a, *y = b;
    if (x->table_id != y->table_id) return x->table_id < y->table_id ? -1 : 1;
    int order = memcmp(x->key_hash, y->key_hash, 32);
    return order ? order : x->order < y->order ? -1 : x->order > y->order;
}

void dsdn_changes_forget(struct dsdn_state *s)
{
    for (uint32_t i = 0; i < s->old_cnt; i++) {
        uint32_t row = s->old_values[i].row;
        s->tables[s->old_values[i].table].touched[row / 64] &= ~((uint64_t)1 << row % 64);
    }
    /* A failed recording left no trace of which rows it was about. */
    for (uint32_t t = 0; s->failed && t < s->table_cnt; t++) {
        const struct dsdn_pages *touched = &s->tables[t].pages[DSDN_PAGES_TOUCHED];
        if (touched->len) memset(touched->start, 0, touched->len);
    }
    s->old_cnt = 0;
    s->failed = false;
}

static void change_of(const struct dsdn_state *s, uint32_t i, struct change *c)
{
    const struct dsdn_old_value *old = &s->old_values[i];
    const struct dsdn_table *t = &s->tables[old->table];
    *c = (struct change){.table_id = t->desc->id, .order = i};
    dsdn_sha256(old->key, t->desc->key_len, c->key_hash);
    memcpy(c->old_hash, old->value_hash, 32);
    uint32_t row = dsdn_table_find(t, old->key, t->desc->key_len, t->desc->row_size,
                                   dsdn_key_hash(&s->hash_key, old->key, t->desc->key_len));
    if (row != DSDN_NO_ROW) dsdn_state_value_hash(s, old->table, row, c->new_hash);
}

bool dsdn_fingerprint_batch(struct dsdn_state *s, uint8_t out[32])
{
    struct change *changes = s->failed ? NULL : malloc(((size_t)s->old_cnt + 1) * sizeof *changes);
    for (uint32_t i = 0; changes && i < s->old_cnt; i++) change_of(s, i, &changes[i]);
    uint32_t cnt = s->old_cnt;
    if (!changes) return false;
    qsort(changes, cnt, sizeof *changes, by_key);
    struct dsdn_sha256 sum;
    dsdn_tag_init(&sum, "dsdn/changes/1");
    for (uint32_t i = 0; i < cnt; i++) {
        const struct change *c = &changes[i];
        bool again = i && c[-1].table_id == c->table_id && memcmp(c[-1].key_hash, c->key_hash, 32) == 0;
        if (again || memcmp(c->old_hash, c->new_hash, 32) == 0) continue;
        uint8_t id[2];
        dsdn_store16(id, c->table_id);
        dsdn_sha256_update(&sum, id, 2);
        dsdn_sha256_update(&sum, c->key_hash, 96); /* key, old, new lie one behind the other */
    }
    dsdn_sha256_final(&sum, out);
    free(changes);
    return true;
}
_Static_assert(offsetof(struct change, new_hash) == offsetof(struct change, key_hash) + 64,
               "hashed as one piece");
