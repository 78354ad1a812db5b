/* storage.c: nodes and their subsidy, files and workloads. */
#include "views/explorer/files.h"

#include "log/bucket_objects.h"
#include "roles/chain/queries.h"
#include "roles/economy/queries.h"
#include "roles/storage/queries.h"

/* ---- nodes ---- */

static void put_node(const struct reply *r, uint32_t row)
{
    const struct dsdn_row_node *n = dsdn_node_at(r->s, row);
    put_row(r, "node", dsdn_TABLE_node, row);
    dsdn_text_member_decimal(r->t, "stake", dsdn_stake_of(r->s, n->id, n->operator, n->role));
    put_row(r, "service", dsdn_TABLE_service, dsdn_service_find(r->s, n->id));
}

int route_nodes(struct reply *r)
{
    put_newest_rows(r, dsdn_TABLE_node, put_node);
    return DSDN_OK;
}

static void put_subsidy_totals(const struct reply *r)
{
    const struct dsdn_row_economy *economy = dsdn_economy_of(r->s);
    open_member(r->t, "subsidy", '{');
    dsdn_text_member_decimal(r->t, "pool", (uint64_t)DSDN_SETTING(r->s, subsidy_pool));
    dsdn_text_member_decimal(r->t, "minted", economy->subsidy_minted);
    dsdn_text_member_u64(r->t, "month", economy->month);
    dsdn_text_member_u64(r->t, "month_windows", economy->windows - economy->month_start);
    dsdn_text_member_decimal(r->t, "claimed", economy->claimed);
    put_flag(r->t, "ended", economy->subsidy_ended);
    dsdn_text_close(r->t, '}');
}

int route_node(struct reply *r)
{
    uint32_t row = dsdn_node_find(r->s, r->id);
    if (row == DSDN_NO_ROW) return dsdn_fail(r->error, DSDN_E_NOT_FOUND, "no such node is registered");
    put_node(r, row);
    put_subsidy_totals(r);
    return DSDN_OK;
}

static void put_service(const struct reply *r, uint32_t row)
{
    put_named(r, "node", dsdn_service_at(r->s, row)->node);
    put_row(r, "service", dsdn_TABLE_service, row);
}

int route_subsidy(struct reply *r)
{
    put_subsidy_totals(r);
    put_newest_rows(r, dsdn_TABLE_service, put_service);
    return DSDN_OK;
}

/* ---- files ---- */

static void put_file(const struct reply *r, uint32_t row)
{
    const struct dsdn_row_object *o = dsdn_object_at(r->s, row);
    dsdn_text_member_hex(r->t, "id", file_id(o), 32);
    dsdn_text_member_hex(r->t, "key", o->object, 32);
    dsdn_text_member_hex(r->t, "owner", o->owner, 32);
    put_flag(r->t, "bucket", bucket_is_object(file_id(o)));
    dsdn_text_member_u64(r->t, "size", o->size);
    dsdn_text_member_u64(r->t, "chunks", bucket_is_container(o->root) ? o->declared_cnt : o->chunk_count);
    dsdn_text_member_u64(r->t, "copies", o->rf);
    put_flag(r->t, "public", o->visibility);
    put_flag(r->t, "encrypted", o->enc);
    put_flag(r->t, "deleted", dsdn_object_gone(r->s, o));
    dsdn_text_member_u64(r->t, "declared_ms", o->declared_ms);
    if (o->locked_ms) dsdn_text_member_u64(r->t, "locked_ms", o->locked_ms);
}

int route_files(struct reply *r)
{
    enum { VISITS_MAX = 1 << 16 }; /* erased files can make a page shorter */
    uint64_t end = r->e->file_cnt, number = cursor_or(r, end) < end ? r->query->cursor : end;
    dsdn_text_member_u64(r->t, "count", r->s->tables[dsdn_TABLE_object].live_cnt);
    open_member(r->t, "list", '[');
    for (uint32_t cnt = 0, visits = 0; number && cnt < PAGE_ITEMS && visits < VISITS_MAX; visits++) {
        uint32_t row = files_row(r->e, --number);
        if (row == DSDN_NO_ROW) continue;
        dsdn_text_open(r->t, '{');
        put_file(r, row);
        dsdn_text_close(r->t, '}');
        cnt++;
    }
    close_page(r->t, number > 0, number);
    return DSDN_OK;
}

static void put_chunk(const struct reply *r, uint32_t row)
{
    static const char *const states[] = {"assigned", "live", "suspect"};
    const struct dsdn_row_chunk *chunk = dsdn_chunk_at(r->s, row);
    uint32_t nodes[DSDN_REPLICAS_MAX], cnt = dsdn_query_replicas(r->s, row, nodes);
    dsdn_text_open(r->t, '{');
    dsdn_text_member_u64(r->t, "index", chunk->index);
    dsdn_text_member_hex(r->t, "chunk", chunk->chunk, 32);
    dsdn_text_member_u64(r->t, "size", chunk->size);
    open_member(r->t, "replicas", '[');
    for (uint32_t i = 0; i < cnt; i++) {
        dsdn_text_open(r->t, '{');
        put_named(r, "node", dsdn_node_at(r->s, nodes[i])->id);
        dsdn_text_member_string(r->t, "state", states[dsdn_replica_at(r->s, dsdn_query_replica(r->s, row, nodes[i]))->state % 3]);
        dsdn_text_close(r->t, '}');
    }
    dsdn_text_close(r->t, ']');
    dsdn_text_close(r->t, '}');
}

/* The cursor is a chunk's index.  Chunks may be missing, so the page follows the table's order and not a range of numbers. */
static void put_chunks(const struct reply *r, const uint8_t object[32])
{
    uint8_t from[32 + 4];
    struct dsdn_walk w;
    uint32_t slot = DSDN_NO_ROW;
    memcpy(from, object, 32);
    dsdn_store32(from + 32, __builtin_bswap32(cursor_or(r, 0) < UINT32_MAX ? (uint32_t)cursor_or(r, 0) : UINT32_MAX));
    dsdn_walk_seek(&w, &r->s->tables[dsdn_TABLE_chunk_slot], 0, object, 32, from, sizeof from);
    open_member(r->t, "list", '[');
    for (uint32_t cnt = 0; (slot = dsdn_walk_next(&w)) != DSDN_NO_ROW && cnt < PAGE_ITEMS; cnt++) put_chunk(r, dsdn_chunk_slot_at(r->s, slot)->chunk);
    close_page(r->t, slot != DSDN_NO_ROW, slot == DSDN_NO_ROW ? 0 : dsdn_chunk_at(r->s, dsdn_chunk_slot_at(r->s, slot)->chunk)->index);
}

/* Several owners can have a file with the same ID.  The ID then leads to the newest, and each key to its own. */
int route_file(struct reply *r)
{
    uint32_t row = dsdn_object_find(r->s, r->id);
    if (row == DSDN_NO_ROW && (row = files_find(r->e, r->id)) == DSDN_NO_ROW)
        return dsdn_fail(r->error, DSDN_E_NOT_FOUND, "no file has this ID");
    put_file(r, row);
    put_chunks(r, dsdn_object_at(r->s, row)->object);
    return DSDN_OK;
}

/* ---- workloads ---- */

/* The row expires some time after the workload ends; its events remain. */
int route_workload(struct reply *r)
{
    uint32_t row = dsdn_workload_find(r->s, r->id);
    uint64_t ordinal;
    if (row == DSDN_NO_ROW && !index_values(r->e->index, INDEX_WORKLOAD, r->id, UINT64_MAX, &ordinal, 1))
        return dsdn_fail(r->error, DSDN_E_NOT_FOUND, "no workload has this ID");
    dsdn_text_member_hex(r->t, "id", r->id, 32);
    put_row(r, "workload", dsdn_TABLE_workload, row);
    return put_history(r, r->id);
}
