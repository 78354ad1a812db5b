/* server_answer.c: answers about the state as it was at a recent root. */
#include "sinks/rows/server.h"

#include "roles/registry/tenure.h"
#include "roles/storage/owned.h"
#include "roles/storage/queries.h"
#include "sinks/rows/related.h"

#include <stdlib.h>

enum { AUTHORS_MAX = 64, SCANNED_PER_UNDONE = 8 /* rows that are as much work */ };

struct answer {
    struct rows_server *server;
    const struct dsdn_state *state;
    const struct rows_root *root;
    struct bytes_in in;
    struct rows_out *out;
    bool too_large;
};

/* The rows of a table that have changed since a root, with their values at that root.  The caller frees the
 * items. */
static struct rows_leaves changes_since(struct answer *a, const struct rows_root *root, uint32_t table)
{
    struct bytes_in in = rows_in(rows_written(&a->server->undo));
    struct rows_out found = {.failed = false};
    struct rows_entry entry;
    for (in.at += root->undo_from; rows_more(&in); a->server->undone_cnt++) {
        uint32_t of = (uint32_t)bytes_get_number(&in, 1);
        if (!rows_get_entry(&in, of, &entry) || of != table) continue;
        const struct rows_leaf leaf = rows_leaf_of(table, entry);
        rows_put(&found, &leaf, sizeof leaf);
    }
    struct rows_leaves leaves = {(void *)found.buffer.bytes, found.buffer.len / sizeof *leaves.items};
    a->out->failed |= found.failed;
    rows_leaves_sort(&leaves);
    return leaves;
}

static const struct dsdn_table *read_table(struct answer *a)
{
    uint32_t table = rows_table_of(bytes_get_number(&a->in, 2));
    a->in.failed |= table == DSDN_NO_ROW;
    return &a->state->tables[a->in.failed ? 0 : table];
}

/* ---- whole tables ---- */

static int by_key(const void *a, const void *b, void *key_len)
{
    return memcmp(((const struct rows_leaf *)a)->entry.key, ((const struct rows_leaf *)b)->entry.key,
                  *(uint32_t *)key_len);
}

/* The rows that have changed since `base`, with their values at the root that was asked for. */
static void put_changes(struct answer *a, const struct dsdn_table *t, const struct rows_root *base,
                        struct rows_out *out)
{
    const struct rows_leaves changed = changes_since(a, base, t->number),
                             undone = changes_since(a, a->root, t->number);
    uint32_t key_len = t->desc->key_len;
    uint8_t value[DSDN_VALUE_MAX];
    if (changed.cnt) qsort_r(changed.items, changed.cnt, sizeof *changed.items, by_key, &key_len);
    for (size_t i = 0; i < changed.cnt; i++) {
        const uint8_t *key = changed.items[i].entry.key;
        const struct rows_leaf *old = rows_leaves_find(undone, changed.items[i].position);
        uint32_t row =
            dsdn_table_find(t, key, key_len, t->row_size, dsdn_key_hash(&a->state->hash_key, key, key_len));
        rows_put_entry(out, t->number,
                       old                  ? old->entry
                       : row == DSDN_NO_ROW ? (struct rows_entry){.key = key}
                                            : rows_entry_of(t, row, value));
    }
    free(changed.items);
    free(undone.items);
}

static void put_rows(struct answer *a, const struct dsdn_table *t, struct rows_out *out)
{
    struct rows_out now = {.failed = false}, changes = now;
    uint8_t value[DSDN_VALUE_MAX];
    uint32_t *rows = NULL;
    now.failed = dsdn_table_sorted(t, &rows, NULL) != DSDN_OK;
    for (uint32_t i = 0; !now.failed && i < t->live_cnt; i++)
        rows_put_entry(&now, t->number, rows_entry_of(t, rows[i], value));
    put_changes(a, t, a->root, &changes);
    rows_merge(out, t->number, rows_written(&now), rows_written(&changes));
    a->out->failed |= now.failed || changes.failed;
    free(rows);
    rows_free(&now);
    rows_free(&changes);
}

/* It has been admitted at some time, which needs stake.  Registering costs only a fee. */
static bool was_staked(const struct dsdn_table *nodes, uint32_t row)
{
    const struct dsdn_row_node *n = dsdn_node_at(nodes->state, row);
    return dsdn_table_live(nodes, row) && n->role == DSDN_NODE_ROLE_STORAGE && n->unplaced != DSDN_UNPLACED_NEW;
}

static bool is_mostly_unstaked(struct answer *a, const struct dsdn_table *t)
{
    uint32_t staked = 0;
    if (t->number != dsdn_TABLE_node || t->live_cnt <= ROWS_UNSTAKED_MAX) return false;
    for (uint32_t row = 0; row < t->row_end; row++) staked += was_staked(t, row);
    a->server->undone_cnt += t->row_end / SCANNED_PER_UNDONE;
    return t->live_cnt - staked > staked + ROWS_UNSTAKED_MAX;
}

static void answer_table(struct answer *a)
{
    const struct dsdn_table *t = read_table(a);
    const uint8_t *known = bytes_take(&a->in, 32);
    a->too_large = t->live_cnt > ROWS_TABLE_MAX || (rows_more(&a->in) && *a->in.at && is_mostly_unstaked(a, t));
    if (!known || a->too_large) return;
    const struct rows_root *base = rows_server_find(a->server, known);
    bool as_changes = base && base <= a->root;
    rows_put_number(a->out, as_changes, 1);
    if (as_changes)
        put_changes(a, t, base, a->out);
    else
        put_rows(a, t, a->out);
}

/* ---- keys ---- */

static void put_proof(struct answer *a, const struct dsdn_table *t, struct rows_leaves keys)
{
    const struct rows_leaves undone = changes_since(a, a->root, t->number);
    rows_leaves_sort(&keys);
    rows_proof_make(t, undone, keys, a->out);
    free(undone.items);
}

static void put_small_table(struct answer *a, const struct dsdn_table *t)
{
    struct rows_out rows = {.failed = false};
    if (t->live_cnt > ROWS_SMALL_TABLE) return;
    put_rows(a, t, &rows);
    rows_put_number(a->out, t->desc->id, 2);
    rows_put_number(a->out, 0, 2);
    rows_put_part(a->out, rows_written(&rows));
    a->out->failed |= rows.failed;
    rows_free(&rows);
}

static void put_related(struct answer *a, const struct rows_related *related, const struct dsdn_table *t)
{
    struct rows_leaf items[ROWS_RELATED_MAX];
    struct rows_leaves keys = {items, 0};
    for (const struct rows_related_key *k = related->keys; k < related->keys + related->cnt; k++)
        if (k->table == t->number) items[keys.cnt++] = rows_leaf_of(k->table, (struct rows_entry){.key = k->key});
    if (!keys.cnt) return;
    rows_put_number(a->out, t->desc->id, 2);
    rows_put_number(a->out, keys.cnt, 2);
    for (size_t i = 0; i < keys.cnt; i++) rows_put(a->out, items[i].entry.key, t->desc->key_len);
    put_proof(a, t, keys);
}

/* Naming a table without keys asks for extras: `head` for related rows, and any other for itself. */
static void put_extras(struct answer *a, const struct dsdn_view asked[dsdn_TABLE_END])
{
    struct rows_related related = {.state = a->state};
    if (!asked[dsdn_sys_TABLE_head].bytes || asked[dsdn_sys_TABLE_head].len) return;
    for (uint32_t table = 0; table < dsdn_TABLE_END; table++) {
        const struct dsdn_view keys = asked[table];
        if (keys.bytes && !keys.len && table != dsdn_sys_TABLE_head) put_small_table(a, &a->state->tables[table]);
        for (size_t at = 0; at < keys.len; at += rows_desc(table)->key_len) {
            rows_related_add(&related, table, keys.bytes + at);
            a->server->undone_cnt += related.cnt / SCANNED_PER_UNDONE;
        }
    }
    for (uint32_t table = 0; table < dsdn_TABLE_END; table++) put_related(a, &related, &a->state->tables[table]);
}

static void answer_keys(struct answer *a)
{
    struct rows_leaf items[ROWS_KEYS_MAX];
    struct dsdn_view asked[dsdn_TABLE_END] = {{NULL, 0}};
    for (size_t left = ROWS_KEYS_MAX; rows_more(&a->in);) {
        const struct dsdn_table *t = read_table(a);
        const size_t cnt = (size_t)bytes_get_number(&a->in, 2);
        const uint8_t *bytes = bytes_take(&a->in, cnt * t->desc->key_len);
        a->in.failed |= cnt > left || asked[t->number].bytes;
        if (a->in.failed) return;
        asked[t->number] = (struct dsdn_view){bytes, cnt * t->desc->key_len};
        left -= cnt;
        for (size_t i = 0; i < cnt; i++)
            items[i] = rows_leaf_of(t->number, (struct rows_entry){.key = bytes + i * t->desc->key_len});
        put_proof(a, t, (struct rows_leaves){items, cnt});
    }
    put_extras(a, asked);
}

/* ---- lists ---- */

static bool begin_list(struct dsdn_walk *walk, const struct dsdn_state *s, uint32_t table,
                       const uint8_t parent[32])
{
    if (table == dsdn_TABLE_object) {
        dsdn_objects_of_owner(walk, s, parent);
        return true;
    }
    uint32_t object = dsdn_object_find(s, parent);
    if (object != DSDN_NO_ROW) dsdn_chunks_of_object(walk, s, object);
    return object != DSDN_NO_ROW;
}

/* The objects of some owners, or the chunks of some objects.  In both tables that is the first column. */
static void answer_list(struct answer *a, uint32_t table)
{
    const struct dsdn_table *t = &a->state->tables[table];
    const uint8_t *parents = a->in.at;
    const size_t cnt = (size_t)(a->in.end - parents) / 32;
    struct dsdn_buffer *keys = &a->out->buffer;
    struct dsdn_walk walk;
    for (size_t i = 1; i < cnt; i++)
        a->in.failed |= rows_by_id(parents + 32 * (i - 1), parents + 32 * i) >= 0;
    if (a->in.failed) return;
    const struct rows_leaves undone = changes_since(a, a->root, table);
    for (size_t i = 0; i < cnt; i++) {
        if (!begin_list(&walk, a->state, table, parents + 32 * i)) continue;
        for (uint32_t row; keys->len <= ROWS_ANSWER_MAX && (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
            const struct rows_leaf leaf =
                rows_leaf_of(table, (struct rows_entry){.key = dsdn_row_at(t, row, t->row_size)});
            if (!rows_leaves_find(undone, leaf.position)) rows_put(a->out, leaf.entry.key, 32);
        }
    }
    for (size_t i = 0; i < undone.cnt; i++) {
        const struct rows_entry *old = &undone.items[i].entry;
        if (old->value.bytes && bsearch(old->value.bytes, parents, cnt, 32, rows_by_id))
            rows_put(a->out, old->key, 32);
    }
    if (keys->len) qsort(keys->bytes, keys->len / 32, 32, rows_by_id);
    free(undone.items);
}

/* No node ever leaves this list, so the current one serves earlier roots too. */
static void answer_nodes(struct answer *a)
{
    const struct dsdn_table *t = &a->state->tables[dsdn_TABLE_node];
    for (uint32_t row = 0; row < t->row_end; row++)
        if (was_staked(t, row)) rows_put(a->out, dsdn_node_at(a->state, row)->id, 32);
    a->server->undone_cnt += t->row_end / SCANNED_PER_UNDONE;
    a->too_large = a->out->buffer.len / 32 > ROWS_TABLE_MAX;
}

static void put_paid(struct answer *a, uint32_t table, size_t payer_at, const uint8_t payer[32])
{
    const struct dsdn_table *t = &a->state->tables[table];
    struct rows_out keys = {.failed = false};
    for (uint32_t row = 0; row < t->row_end; row++) {
        const uint8_t *bytes = dsdn_row_at(t, row, t->row_size);
        if (dsdn_table_live(t, row) && dsdn_equal32(bytes + payer_at, payer)) rows_put(&keys, bytes, t->desc->key_len);
    }
    a->server->undone_cnt += t->row_end / SCANNED_PER_UNDONE;
    a->too_large |= keys.buffer.len / t->desc->key_len > ROWS_PAID_MAX;
    a->out->failed |= keys.failed;
    if (!a->too_large) rows_put_part(a->out, rows_written(&keys));
    rows_free(&keys);
}

/* From the current state; the client then has each row proven at its root. */
static void answer_paid(struct answer *a)
{
    const uint8_t *payer = bytes_take(&a->in, 32);
    if (!payer) return;
    put_paid(a, dsdn_TABLE_lease, offsetof(struct dsdn_row_lease, payer), payer);
    put_paid(a, dsdn_TABLE_renewal, offsetof(struct dsdn_row_renewal, buyer), payer);
}

static void answer_namesakes(struct answer *a)
{
    const uint8_t *prefix = bytes_take(&a->in, ROWS_NAME_PREFIX);
    struct dsdn_walk walk;
    if (!prefix) return;
    dsdn_walk_begin(&walk, &a->state->tables[dsdn_TABLE_object], DSDN_OBJECTS_BY_ROOT, prefix,
                    ROWS_NAME_PREFIX);
    for (uint32_t i = 0, row; i < ROWS_NAMESAKES_MAX && (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW; i++)
        rows_put(a->out, dsdn_object_at(a->state, row)->object, 32);
}

/* ---- outcomes ---- */

static bool has_author(const struct rows_batch *b, struct dsdn_view authors)
{
    for (size_t at = 0; at < b->authors.buffer.len; at += ROWS_NAME_PREFIX)
        for (size_t asked = 0; asked + 32 <= authors.len; asked += 32)
            if (memcmp(b->authors.buffer.bytes + at, authors.bytes + asked, ROWS_NAME_PREFIX) == 0)
                return true;
    return false;
}

static int answer_outcomes(struct answer *a, struct dsdn_error *error)
{
    const struct rows_batch *batches = a->server->batches;
    uint64_t from = bytes_get_number(&a->in, 8), end = a->root->tally.statement.sequence, first = end;
    const struct dsdn_view authors = rows_get_part(&a->in);
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    a->in.failed |= authors.len / 32 > AUTHORS_MAX;
    for (uint64_t at = end; !a->in.failed && at > from && batches[(at - 1) % ROWS_BATCHES_NOTED].end == at;
         at--)
        if (has_author(&batches[(at - 1) % ROWS_BATCHES_NOTED], authors)) first = at - 1;
    if (first < end) rows_put(a->out, batches[first % ROWS_BATCHES_NOTED].transcript, 32);
    for (; first < end && a->out->buffer.len <= ROWS_ANSWER_MAX &&
           a->server->read_batch(a->server->self, first, &buffer, &record);
         first++) {
        rows_put_part(a->out, (struct dsdn_view){record.batch, record.len});
        rows_put_part(a->out, rows_written(&batches[first % ROWS_BATCHES_NOTED].failures));
    }
    dsdn_buffer_free(&buffer);
    return first == end
               ? DSDN_OK
               : dsdn_fail(error, DSDN_E_NOT_FOUND, "batch %llu cannot be served", (unsigned long long)first);
}

int rows_server_answer(struct rows_server *server, const struct dsdn_state *s, struct dsdn_view question,
                       struct rows_out *out, struct dsdn_error *error)
{
    struct answer a = {.server = server, .state = s, .in = rows_in(question), .out = out};
    uint64_t kind = bytes_get_number(&a.in, 1);
    uint8_t root[32];
    int rc = DSDN_OK;
    if (kind != ROWS_ROOT) bytes_get(&a.in, root, sizeof root);
    a.root = kind == ROWS_ROOT ? rows_server_newest_signed(server) : rows_server_find(server, root);
    if (!a.root || !rows_server_follows(server, s))
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "that root is not kept");
    switch (kind) {
    case ROWS_ROOT:
        rows_put(out, a.root->summary.buffer.bytes, a.root->summary.buffer.len);
        rows_tally_put(&a.root->tally, (struct dsdn_view){NULL, 0}, out);
        break;
    case ROWS_KEYS: answer_keys(&a); break;
    case ROWS_TABLE: answer_table(&a); break;
    case ROWS_OWNED: answer_list(&a, dsdn_TABLE_object); break;
    case ROWS_CHUNKS: answer_list(&a, dsdn_TABLE_chunk); break;
    case ROWS_NAMESAKES: answer_namesakes(&a); break;
    case ROWS_NODES: answer_nodes(&a); break;
    case ROWS_PAID: answer_paid(&a); break;
    case ROWS_OUTCOMES: rc = answer_outcomes(&a, error); break;
    default: a.in.failed = true;
    }
    if (a.in.failed) return dsdn_fail(error, DSDN_E_MALFORMED, "the question about rows is malformed");
    if (a.too_large || out->buffer.len > ROWS_ANSWER_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the answer has too many rows");
    return rc ? rc : rows_status(out, error);
}
