/* server.c: what a server keeps of recent batches. */
#include "sinks/rows/server.h"

static void on_changing(void *self, const struct dsdn_table *t, uint32_t row, bool existed)
{
    struct rows_server *server = self;
    uint8_t value[DSDN_VALUE_MAX];
    server->undo.failed |=
        server->undo.buffer.len > 2 * (size_t)ROWS_UNDO_BYTES; /* a migration may rewrite every row */
    if (!server->root_cnt || server->undo.failed) return;
    rows_put_number(&server->undo, t->number, 1);
    rows_put_entry(&server->undo, t->number,
                   existed ? rows_entry_of(t, row, value)
                           : (struct rows_entry){.key = dsdn_row_at(t, row, t->row_size)});
}

static void drop_root(struct rows_server *server, uint32_t at)
{
    rows_tally_close(&server->roots[at].tally);
    rows_free(&server->roots[at].summary);
    server->root_cnt--;
    memmove(server->roots + at, server->roots + at + 1, (server->root_cnt - at) * sizeof *server->roots);
}

static void drop_batch(struct rows_batch *b)
{
    rows_free(&b->failures);
    rows_free(&b->authors);
    b->end = 0;
}

void rows_server_clear(struct rows_server *server)
{
    while (server->root_cnt) drop_root(server, 0);
    for (uint32_t i = 0; i < ROWS_BATCHES_NOTED; i++) drop_batch(&server->batches[i]);
    rows_free(&server->undo);
}

/* The newest signed root stays as long as its changes fit, so that clients can still read while the
 * validators are away. */
static void make_room(struct rows_server *server)
{
    struct dsdn_buffer *undo = &server->undo.buffer;
    while (server->root_cnt && undo->len - server->roots->undo_from > ROWS_UNDO_BYTES) drop_root(server, 0);
    if (server->root_cnt == ROWS_ROOTS_KEPT)
        drop_root(server, rows_server_newest_signed(server) == server->roots ? 1 : 0);
    size_t unused = server->root_cnt ? server->roots->undo_from : undo->len;
    if (!unused) return;
    undo->len -= unused;
    memmove(undo->bytes, undo->bytes + unused, undo->len);
    for (uint32_t i = 0; i < server->root_cnt; i++) server->roots[i].undo_from -= unused;
}

/* The failures are written as the outcome transcript has them. */
static void note_batch(struct rows_server *server, const struct dsdn_sys_row_head *head,
                       const struct dsdn_prepared *batch)
{
    struct rows_batch *b = &server->batches[batch->batch.header.sequence % ROWS_BATCHES_NOTED];
    drop_batch(b);
    memcpy(b->transcript, server->transcript, 32);
    for (uint32_t i = 0; i < batch->bundle_cnt; i++)
        rows_put(&b->authors, batch->bundles[i].bundle.author, ROWS_NAME_PREFIX);
    for (uint32_t op = 0; op < batch->op_cnt; op++) {
        if (batch->outcomes[op] == DSDN_OUTCOME_OK) continue;
        rows_put_number(&b->failures, head->event_count - batch->op_cnt + op, 8);
        rows_put_number(&b->failures, DSDN_OUTCOME_NUMBER(batch->outcomes[op]), 1);
        rows_put_number(&b->failures, DSDN_OUTCOME_CODE(batch->outcomes[op]), 2);
    }
    if (!b->failures.failed && !b->authors.failed) b->end = head->sequence;
}

static int add_root(struct rows_server *server, const struct dsdn_state *s, const struct dsdn_roots *roots,
                    struct dsdn_error *error)
{
    const struct rows_statement statement = rows_statement_of(dsdn_head(s), roots->state);
    struct dsdn_signers signers;
    uint8_t value[DSDN_VALUE_MAX];
    make_room(server);
    struct rows_root *root = &server->roots[server->root_cnt++];
    *root = (struct rows_root){.time_ms = dsdn_head(s)->time_ms, .undo_from = server->undo.buffer.len};
    rows_put_roots(&root->summary, roots);
    rows_put_entry(&root->summary, dsdn_sys_TABLE_head,
                   rows_entry_of(&s->tables[dsdn_sys_TABLE_head], 0, value));
    memcpy(server->transcript, dsdn_head(s)->transcript, 32);
    int rc = dsdn_signers_of(s, &signers, error);
    if (!rc) rc = rows_tally_open(&root->tally, &statement, &signers, error);
    dsdn_signers_free(&signers);
    return rc ? rc : rows_status(&root->summary, error);
}

static bool ends_with(const struct rows_server *server, const struct dsdn_state *s,
                      const uint8_t batch_hash[32])
{
    return server->root_cnt && s->tables[0].recorded && !server->undo.failed &&
           dsdn_equal32(server->roots[server->root_cnt - 1].tally.statement.batch_hash, batch_hash);
}

bool rows_server_follows(const struct rows_server *server, const struct dsdn_state *s)
{
    return ends_with(server, s, dsdn_head(s)->batch_hash);
}

int rows_server_advance(struct rows_server *server, struct dsdn_engine *e, const struct dsdn_prepared *batch,
                        struct dsdn_error *error)
{
    struct dsdn_state *s = dsdn_engine_state_for_restore(e);
    struct dsdn_roots roots;
    if (batch && ends_with(server, s, batch->batch.header.prev))
        note_batch(server, dsdn_head(s), batch);
    else
        rows_server_clear(server);
    server->recorder = (struct dsdn_recorder){on_changing, server};
    int rc = dsdn_engine_root(e, 1, &roots, error);
    for (uint32_t i = 0; !rc && i < s->table_cnt; i++) dsdn_table_record(&s->tables[i], &server->recorder);
    if (!rc) rc = add_root(server, s, &roots, error);
    if (rc) rows_server_clear(server);
    return rc;
}

struct rows_root *rows_server_find(struct rows_server *server, const uint8_t root[32])
{
    for (uint32_t i = 0; i < server->root_cnt; i++)
        if (dsdn_equal32(server->roots[i].tally.statement.root, root)) return &server->roots[i];
    return NULL;
}

struct rows_root *rows_server_newest_signed(struct rows_server *server)
{
    for (uint32_t i = server->root_cnt; i--;)
        if (rows_tally_suffices(&server->roots[i].tally)) return &server->roots[i];
    return NULL;
}
