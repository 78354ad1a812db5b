/* roots.c: table roots, role roots, state root; and the row-change hash of a batch (protocol.md, section
 * 11). */
#include "statemachine/engine/engine_internal.h"
#include "statemachine/engine/guard.h"
#include "statemachine/state/fork_join.h"
#include "statemachine/state/sparse.h"

#include "log/hash.h"
#include "statemachine/tree.h"

#include <stdlib.h>

/* Rows are hashed in groups: their encodings lie in one buffer, then all messages go through the interleaved
 * kernels. */
enum { GROUP = 64, ROWS_AHEAD = 8 };

/* Value hashes of rows[0..cnt) of a table into vh, and key hashes into kh (32 bytes each). */
struct hash_work {
    const struct dsdn_state *state;
    const struct dsdn_table *table;
    const uint32_t *rows;
    uint32_t cnt;
    uint8_t *vh, *kh;
    uint8_t *buffer; /* GROUP encodings */
};

static void *hash_rows(void *argument)
{
    const struct hash_work *w = argument;
    const struct dsdn_table_desc *desc = w->table->desc;
    struct dsdn_sha256_job jobs[2 * GROUP];
    for (uint32_t from = 0; from < w->cnt; from += GROUP) {
        uint32_t n = w->cnt - from < GROUP ? w->cnt - from : GROUP;
        uint8_t *out = w->buffer;
        for (uint32_t i = 0; i < n; i++) {
            const uint8_t *row = dsdn_row_at(w->table, w->rows[from + i], desc->row_size);
            if (from + i + ROWS_AHEAD < w->cnt) {
                const uint8_t *later = dsdn_row_at(w->table, w->rows[from + i + ROWS_AHEAD], desc->row_size);
                for (uint32_t at = 0; at < desc->row_size && at < 256; at += 64) __builtin_prefetch(later + at);
            }
            jobs[i] = (struct dsdn_sha256_job){out, NULL, 0, 0, w->vh + 32 * (size_t)(from + i)};
            *out = 3;
            jobs[i].head_len = 1 + dsdn_row_encode(desc, w->state, row, out + 1, NULL);
            out += jobs[i].head_len;
            jobs[n + i] =
                (struct dsdn_sha256_job){row, NULL, desc->key_len, 0, w->kh + 32 * (size_t)(from + i)};
        }
        dsdn_sha256_many(jobs, n);
        dsdn_sha256_many(jobs + n, n);
    }
    return NULL;
}

/* Rows whose hashes are made before they go into the tree: few enough to stay in a cache, and in memory that the next
 * ones use again.  Threads need larger pieces to be worth starting. */
enum { PIECE_ALONE = 896, PIECE_SHARED = 32768 };

/* Rows that are worth a thread. */
enum { PART_ROWS = 512 };

static int hash_all(const struct hash_work *w, unsigned threads, struct dsdn_error *error)
{
    struct hash_work parts[FORK_MAX];
    unsigned cnt = fork_parts(threads, w->cnt, PART_ROWS);
    size_t group = (size_t)GROUP * (1 + w->table->desc->value_max);
    uint8_t *buffers = malloc(group * cnt);
    if (!buffers) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to hash rows of %s", w->table->desc->name);
    for (unsigned i = 0; i < cnt; i++) {
        size_t first = (size_t)w->cnt * i / cnt, end = (size_t)w->cnt * (i + 1) / cnt;
        parts[i] = (struct hash_work){w->state,           w->table,           w->rows + first,    (uint32_t)(end - first),
                                      w->vh + 32 * first, w->kh + 32 * first, buffers + group * i};
    }
    fork_join(hash_rows, parts, sizeof *parts, cnt);
    free(buffers);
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
    uint32_t piece = threads > 1 ? PIECE_SHARED : PIECE_ALONE, most = t->dirty_cnt < piece ? t->dirty_cnt : piece;
    struct dsdn_pages room = {0};
    rc = dsdn_pages_grow_in_memory(&room, (size_t)most * 68, "hashes of rows", error);
    if (rc) return rc;
    uint8_t *hashes = room.start;
    uint32_t *rows = (uint32_t *)(void *)(hashes + 64 * (size_t)most);
    for (uint32_t i = 0; !rc && i < t->dirty_cnt;) {
        uint32_t cnt = 0;
        for (; i < t->dirty_cnt && cnt < most; i++)
            if (dsdn_table_live(t, t->dirty_rows[i])) rows[cnt++] = t->dirty_rows[i];
        struct hash_work w = {s, t, rows, cnt, hashes, hashes + 32 * (size_t)most, NULL};
        rc = hash_all(&w, threads, error);
        if (!rc) dsdn_tree_set(t->tree, rows, hashes + 32 * (size_t)most, hashes, cnt, threads);
    }
    if (!rc) dsdn_table_unmark(t);
    dsdn_pages_free(&room);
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
