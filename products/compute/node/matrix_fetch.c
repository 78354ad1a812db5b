#include "products/compute/node/matrix_fetch.h"

#include "roles/dsdn.h"
#include "roles/matrix/queries.h"
#include "roles/storage/queries.h"

#include <fcntl.h>
#include <unistd.h>

struct holders {
    uint8_t nodes[DSDN_CLIENT_HOLDERS][32];
    uint32_t cnt;
};

static void add_holder(struct holders *h, const uint8_t node[32])
{
    if (h->cnt < DSDN_CLIENT_HOLDERS) memcpy(h->nodes[h->cnt++], node, 32);
}

/* This node comes last: it may not be able to reach its own public address. */
static void find_factor(const struct dsdn_state *s, const uint8_t key[32], const uint8_t me[32], struct holders *h)
{
    uint32_t rows[DSDN_REPLICAS_MAX], chunk = dsdn_chunk_find(s, key);
    uint32_t cnt = chunk == DSDN_NO_ROW ? 0 : dsdn_query_replicas(s, chunk, rows);
    for (int own = 0; own <= 1; own++)
        for (uint32_t i = 0; i < cnt; i++) {
            const uint8_t *id = dsdn_node_at(s, rows[i])->id;
            if (dsdn_replica_at(s, dsdn_query_replica(s, chunk, rows[i]))->state == DSDN_REPLICA_LIVE && dsdn_equal32(id, me) == own)
                add_holder(h, id);
        }
}

static void find_product(const struct dsdn_state *s, const struct dsdn_row_matrix_task *task, const uint8_t me[32], struct holders *h)
{
    add_holder(h, dsdn_workload_at(s, dsdn_workload_find(s, task->workload))->node);
    for (size_t i = 0; i < task->keepers_len / 32u; i++)
        if (task->held >> i & 1 && !dsdn_equal32(task->keepers + 32 * i, me)) add_holder(h, task->keepers + 32 * i);
}

int matrix_fetch_begin(struct matrix_fetch *f, struct node_service *p, const uint8_t workload[32], const char *folder,
                       enum compute_part part, void *user, struct dsdn_error *error)
{
    static const char *const names[COMPUTE_PARTS] = {"matrix A", "matrix B", "the product"};
    const struct dsdn_state *s = host_state(&p->host);
    const struct dsdn_row_matrix_task *task = dsdn_matrix_task_of(s, workload);
    uint32_t execution = dsdn_execution_find(s, workload);
    struct holders holders = {.cnt = 0};
    struct dsdn_fetch ask = {.nodes = holders.nodes[0], .user = user};
    if (task && part != COMPUTE_STORE) {
        bool is_a = part == COMPUTE_MODULE;
        ask.chunk = is_a ? task->a_chunk : task->b_chunk;
        ask.leaf_root = is_a ? task->a_root : task->b_root;
        ask.size = (is_a ? task->m : task->n) * task->k;
        find_factor(s, ask.chunk, p->key.public_key, &holders);
    } else if (task && execution != DSDN_NO_ROW) {
        ask.chunk = workload;
        ask.leaf_root = dsdn_execution_at(s, execution)->output_hash;
        ask.size = 4 * task->m * task->n;
        find_product(s, task, p->key.public_key, &holders);
    }
    compute_path(folder, compute_files[part], f->path);
    (void)unlink(f->path);
    ask.node_cnt = holders.cnt;
    if (!holders.cnt) return dsdn_fail(error, DSDN_E_NOT_FOUND, "no node has %s", names[part]);
    int rc = dsdn_io_open(&dsdn_io_system, f->path, O_WRONLY | O_CREAT | O_TRUNC, 0600, &f->fd, error);
    if (rc) return rc;
    f->is_open = true;
    f->error = (struct dsdn_error)DSDN_ERROR_INIT;
    rc = dsdn_client_fetch(p->exchange.client, &ask, clock_ticks(), &f->transfer, error);
    if (rc) matrix_fetch_abandon(f);
    return rc;
}

bool matrix_fetch_take(struct matrix_fetch *f, const struct dsdn_client_out *out)
{
    if (out->what == DSDN_CLIENT_LEAF && !f->error.code)
        (void)dsdn_io_write_at(&dsdn_io_system, f->fd, out->bytes.bytes, out->bytes.len, out->offset, f->path, &f->error);
    if (out->what != DSDN_CLIENT_DONE) return false;
    if (out->code)
        dsdn_fail(&f->error, out->code, "cannot fetch a matrix: %.400s", out->error ? out->error->message : dsdn_error_text(out->code));
    if (f->error.code)
        matrix_fetch_abandon(f);
    else
        (void)close(f->fd);
    f->is_open = false;
    return true;
}

void matrix_fetch_abandon(struct matrix_fetch *f)
{
    if (!f->is_open) return;
    (void)close(f->fd);
    (void)unlink(f->path);
    f->is_open = false;
}
