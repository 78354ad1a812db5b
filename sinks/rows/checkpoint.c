/* checkpoint.c: the signers of a declared checkpoint, proven without the rest of its rows. */
#include "sinks/rows/evidence.h"

#include "sinks/rows/view.h"
#include "statemachine/checkpoint.h"

#include <fcntl.h>
#include <stdlib.h>

static uint32_t first_columns(const struct dsdn_table_desc *desc)
{
    uint32_t cnt = 0;
    for (const struct dsdn_column *c = dsdn_table_columns(desc); c->name; c++) cnt += !c->key && !c->added;
    return cnt;
}

/* The base tables have no references, so their rows need no state. */
static int convert_rows(uint32_t table, uint32_t columns, struct dsdn_view blocks, struct rows_out *out,
                        struct dsdn_error *error)
{
    const struct dsdn_table_desc *desc = rows_desc(table);
    _Alignas(uint64_t) uint8_t row[DSDN_VALUE_MAX], value[DSDN_VALUE_MAX];
    for (struct bytes_in in = rows_in(blocks); rows_more(&in);) {
        memset(row, 0, desc->row_size);
        in.at = dsdn_row_restore(desc, in.at, in.end, row, NULL, columns - first_columns(desc));
        if (!in.at)
            return dsdn_fail(error, DSDN_E_MALFORMED, "table %s of the checkpoint is damaged", desc->name);
        rows_put_entry(out, table, (struct rows_entry){row, {value, dsdn_row_encode(desc, NULL, row, value, NULL)}});
    }
    return rows_status(out, error);
}

struct file {
    const struct dsdn_io *io;
    const char *path;
    int fd;
    struct dsdn_checkpoint_info info;
};

static int put_table(const struct file *f, uint32_t table, struct rows_out *out, struct dsdn_error *error)
{
    struct dsdn_buffer blocks = {NULL, 0, 0};
    struct rows_out rows = {.failed = false};
    uint64_t offset = f->info.bytes - sizeof f->info.file_hash;
    int rc = DSDN_OK;
    for (uint32_t i = f->info.table_cnt; i--;) {
        const struct dsdn_checkpoint_table *t = &f->info.tables[i];
        offset -= t->bytes;
        if (t->id != rows_desc(table)->id) continue;
        rc = dsdn_buffer_reserve(&blocks, (size_t)t->bytes, error);
        if (!rc) rc = dsdn_io_read_at(f->io, f->fd, blocks.bytes, (size_t)t->bytes, offset, f->path, error);
        if (!rc)
            rc = convert_rows(table, t->columns, (struct dsdn_view){blocks.bytes, (size_t)t->bytes}, &rows,
                              error);
    }
    rows_put_part(out, rows_written(&rows));
    rows_free(&rows);
    dsdn_buffer_free(&blocks);
    return rc;
}

int rows_checkpoint_put(const struct dsdn_io *io, const char *path, struct dsdn_view declarations,
                        struct rows_out *out, struct dsdn_error *error)
{
    struct file f = {.io = io, .path = path};
    int rc = dsdn_checkpoint_info(io, path, &f.info, error);
    if (!rc && dsdn_form(f.info.version) == 1)
        rc = dsdn_fail(error, DSDN_E_FORMAT, "the checkpoint is of protocol 1");
    if (!rc) rc = dsdn_io_open(io, path, O_RDONLY, 0, &f.fd, error);
    if (rc) return rc;
    rows_put_number(out, f.info.sequence, 8);
    rows_put_part(out, declarations);
    rows_put_number(out, f.info.table_cnt, 2);
    for (uint32_t i = 0; i < f.info.table_cnt; i++) {
        rows_put_number(out, f.info.tables[i].id, 2);
        rows_put(out, f.info.roots.tables[i], 32);
    }
    for (uint32_t i = 0; !rc && i < ROWS_BASE_TABLES; i++)
        rc = put_table(&f, rows_base_tables[i], out, error);
    (void)io->close(io->self, f.fd);
    return rc ? rc : rows_status(out, error);
}

/* The source has the base tables of these roots, so nobody is asked. */
static int signers_at(struct rows_source *source, const struct dsdn_roots *roots,
                      struct dsdn_signers *signers, struct dsdn_error *error)
{
    struct rows_view *view = calloc(1, sizeof *view);
    struct rows_facts *facts = view ? rows_facts_new(source, roots) : NULL;
    if (!facts) {
        free(view);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a checkpoint's validators");
    }
    int rc = rows_view_switch(view, facts, error);
    if (!rc) rc = dsdn_signers_of(&view->partial.state, signers, error);
    rows_view_free(view);
    free(view);
    return rc;
}

int rows_checkpoint_check(struct rows_source *source, struct dsdn_signers *signers,
                          const struct dsdn_declared *pinned, struct dsdn_view answer, uint64_t *sequence,
                          struct dsdn_error *error)
{
    struct bytes_in in = rows_in(answer);
    struct dsdn_roots roots;
    struct dsdn_signers next;
    const uint64_t batch_cnt = bytes_get_number(&in, 8);
    const struct dsdn_view declarations = rows_get_part(&in);
    struct dsdn_declared declared = {.sequence = batch_cnt - 1};
    if (batch_cnt <= *sequence)
        return dsdn_fail(error, DSDN_E_PROOF, "the checkpoint is older than the one that was asked for");
    *sequence = batch_cnt;
    int rc = rows_get_roots(&in, &roots, error);
    if (rc) return rc;
    memcpy(declared.root, roots.state, 32);
    if (pinned->sequence != declared.sequence || !dsdn_equal32(pinned->root, declared.root))
        rc = dsdn_signers_check(signers, &declared, declarations, NULL, error);
    for (uint32_t i = 0; !rc && i < ROWS_BASE_TABLES; i++)
        rc = rows_source_keep(source, &roots, rows_base_tables[i], rows_get_part(&in), error);
    if (!rc) rc = signers_at(source, &roots, &next, error);
    if (rc) return rc;
    dsdn_signers_free(signers);
    *signers = next;
    return DSDN_OK;
}
