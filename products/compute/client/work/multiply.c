/* multiply.c: reads the factors of matrix products, stores them, and submits the workloads. */
#include "products/compute/client/work/product.h"

#include "products/storage/client/files/raw.h"
#include "products/compute/client/work/job.h"
#include "products/compute/client/work/matrix_file.h"
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/storage/chunk.h"
#include "roles/work/queries.h"

#include <stdlib.h>

enum { OVERHEAD_MB = 64 };
#define OVERHEAD_NS UINT64_C(10000000000)

/* A as it is, or the transpose of a B. */
struct factor {
    struct matrix matrix;
    uint32_t object; /* in the upload */
    uint8_t key[32]; /* of that object's row */
    uint64_t fee;    /* of the product with this B */
};

struct multiplication {
    const struct multiply_options *options;
    struct work_terms terms;
    struct factor *factors;
    struct raw_upload upload;
    struct work_funding funding;
};

/* ---- the files ---- */

static int read_factor(struct multiplication *m, uint32_t i, struct dsdn_error *error)
{
    const char *const *paths = m->options->paths;
    struct matrix *a = &m->factors[0].matrix, *x = &m->factors[i].matrix;
    int rc = client_matrix_load(paths[i], x, error);
    if (rc || !i) return rc;
    if (x->rows == a->columns) return client_matrix_transpose(x, error);
    return dsdn_fail(error, DSDN_E_MALFORMED, "%.150s is %u x %u and %.150s is %u x %u: the first needs as many columns as the second has rows", paths[0],
                     a->rows, a->columns, paths[i], x->rows, x->columns);
}

static struct dsdn_view bytes_of(const struct matrix *m)
{
    return (struct dsdn_view){m->entries, (size_t)m->rows * m->columns};
}

/* Equal bytes are kept and stored once. */
static void add_object(struct raw_upload *u, struct factor *f)
{
    client_raw_prepare(&u->objects[u->cnt], bytes_of(&f->matrix));
    while (!dsdn_equal32(u->objects[f->object].chunk.content, u->objects[u->cnt].chunk.content)) f->object++;
    if (f->object == u->cnt) {
        u->cnt++;
        return;
    }
    free(f->matrix.entries);
    f->matrix.entries = NULL;
}

static int open_multiplication(struct multiplication *m, const struct multiply_options *o, struct dsdn_error *error)
{
    *m = (struct multiplication){
        .options = o, .terms = o->terms, .factors = calloc(o->path_cnt, sizeof *m->factors)};
    m->upload.objects = calloc(o->path_cnt, sizeof *m->upload.objects);
    m->upload.put = (struct dsdn_put_options){.is_public = true, .copies = o->copies, .days = o->days};
    int rc = m->factors && m->upload.objects ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %u matrices", o->path_cnt);
    for (uint32_t i = 0; i < o->path_cnt && !rc; i++)
        if (!(rc = read_factor(m, i, error))) add_object(&m->upload, &m->factors[i]);
    return rc;
}

static int close_multiplication(struct multiplication *m, int rc)
{
    for (uint32_t i = 0; m->factors && i < m->options->path_cnt; i++) free(m->factors[i].matrix.entries);
    free(m->factors);
    free(m->upload.objects);
    return rc;
}

static struct dsdn_product product_of(const struct multiplication *m, uint32_t i)
{
    const struct factor *a = m->factors, *b = &m->factors[i];
    return (struct dsdn_product){a->matrix.rows, a->matrix.columns, b->matrix.rows, m->upload.objects[a->object].bytes, m->upload.objects[b->object].bytes};
}

/* ---- the price ---- */

/* The time allows a nanosecond for each multiplication, which the slowest kernel keeps. */
static struct dsdn_row_workload asks_of(const struct dsdn_product *p)
{
    return (struct dsdn_row_workload){.kind = DSDN_WORK_MATRIX,
                                      .replicas = 1,
                                      .cpu = 1,
                                      .memory_mb = OVERHEAD_MB + (uint32_t)((p->a.len + p->b_transposed.len + dsdn_product_bytes(p)) >> 20),
                                      .steps_max = OVERHEAD_NS + (uint64_t)p->rows * p->inner * p->columns};
}

static int quote_factors(struct multiplication *m, struct dsdn *a, uint64_t *days, struct dsdn_error *error)
{
    struct work_visit visit;
    struct quote q;
    m->upload.put.copies = client_work_copies(a, m->upload.put.copies);
    int rc = client_work_enter(a, m->options->days, &visit, error);
    client_raw_quote(a, &m->upload, &q);
    m->funding = client_work_quote(a, &q, m->upload.put.copies, q.paid ? m->upload.cnt : 0);
    *days = q.days;
    return client_work_leave(a, &visit, rc);
}

/* Checks that nodes would take each product and that all of it can be paid. */
static int check(struct multiplication *m, struct dsdn *a, struct dsdn_error *error)
{
    struct job_bill all = {0}, bill = {0};
    int rc = client_market_needed(follower_state(&a->follower), error);
    if (!rc) rc = client_terms_resolve(a, &m->terms, error);
    for (uint32_t i = 1; i < m->options->path_cnt && !rc; i++) {
        const struct dsdn_product p = product_of(m, i);
        const struct job j = {.asks = asks_of(&p)};
        m->factors[i].fee = m->options->max_fee;
        rc = client_job_await_workers(&j, a, &m->terms, error);
        if (!rc) rc = client_job_bill(&j, a, &bill, error);
        if (!rc) rc = client_terms_escrow(a, &m->terms, bill.least, bill.most, &m->factors[i].fee, error);
        all.most = dsdn_capped_add(all.most, m->factors[i].fee);
        all.files = dsdn_capped_add(all.files, bill.files);
    }
    if (rc || (rc = quote_factors(m, a, &all.days, error))) return rc;
    if (client_work_make_room(a, all.most, dsdn_capped_add(all.files, m->funding.total))) {
        if ((rc = quote_factors(m, a, &all.days, error))) return rc;
        bill.spendable = dsdn_chain_spendable(follower_state(&a->follower), a->key.public_key, agent_now(a));
    }
    all.files = dsdn_capped_add(all.files, m->funding.total);
    all.funding = m->funding;
    all.spendable = bill.spendable;
    return client_job_confirm(a, all.most, &all, error);
}

/* ---- submitting ---- */

struct submissions {
    struct dsdn_ev_workload_submitted fields[AGENT_EVENTS_MAX];
    struct agent_event events[AGENT_EVENTS_MAX];
    uint8_t names[AGENT_EVENTS_MAX][32];
    uint32_t cnt;
};

/* As with `run`, a command that is repeated while its transaction is on its way has the same nonce, and so means the same workloads. */
static void add_submission(struct submissions *all, const struct multiplication *m, const struct dsdn *a, uint32_t i)
{
    static const uint8_t none[32];
    const struct dsdn_product p = product_of(m, i);
    const struct dsdn_row_workload asks = asks_of(&p);
    struct dsdn_ev_workload_submitted *e = &all->fields[all->cnt];
    uint8_t seed[117];
    memcpy(seed, m->factors[0].key, 32);
    memcpy(seed + 32, m->factors[i].key, 32);
    dsdn_store64(seed + 64, agent_next(a, a->key.public_key));
    dsdn_store32(seed + 72, i);
    dsdn_store64(seed + 76, m->factors[i].fee);
    memcpy(seed + 84, m->terms.contract_key, 32);
    seed[116] = m->terms.auction;
    dsdn_sha256(seed, sizeof seed, all->names[all->cnt]);
    *e = (struct dsdn_ev_workload_submitted){.workload = all->names[all->cnt],
                                             .kind = asks.kind,
                                             .module = m->factors[0].key,
                                             .input = m->factors[i].key,
                                             .store = none,
                                             .program = none,
                                             .input_hash = none,
                                             .state_root_before = none,
                                             .steps_max = asks.steps_max,
                                             .cpu = asks.cpu,
                                             .memory_mb = asks.memory_mb,
                                             .max_fee = {0, m->factors[i].fee},
                                             .rows = (uint16_t)p.rows,
                                             .inner = (uint16_t)p.inner,
                                             .columns = (uint16_t)p.columns};
    client_terms_apply(a, &m->terms, e);
    all->events[all->cnt++] = (struct agent_event){dsdn_EVENT_workload_submitted, e};
}

static int store_factors(struct multiplication *m, struct dsdn *a, struct dsdn_error *error)
{
    struct work_visit visit;
    int rc = client_work_fund(a, &m->funding, error);
    if (rc) return rc;
    rc = client_work_enter(a, m->options->days, &visit, error);
    if (!rc) rc = client_raw_store(a, &m->upload, error);
    for (struct factor *f = m->factors; f < m->factors + m->options->path_cnt; f++)
        dsdn_object_key(a->key.public_key, m->upload.objects[f->object].chunk.content, f->key);
    return client_work_leave(a, &visit, rc);
}

static int submit(struct multiplication *m, struct dsdn *a, uint8_t (*workloads)[32], uint32_t *cnt, struct dsdn_error *error)
{
    uint32_t path_cnt = m->options->path_cnt;
    int rc = store_factors(m, a, error);
    for (uint32_t next = 1; next < path_cnt && !rc;) {
        struct submissions some = {.cnt = 0};
        uint32_t before = *cnt;
        while (next < path_cnt && some.cnt < AGENT_EVENTS_MAX) add_submission(&some, m, a, next++);
        rc = agent_do_all(a, some.events, some.cnt, error);
        for (uint32_t i = 0; i < some.cnt && a->connected; i++) {
            dsdn_work_key(a->key.public_key, some.names[i], workloads[*cnt]);
            *cnt += dsdn_workload_find(follower_state(&a->follower), workloads[*cnt]) != DSDN_NO_ROW;
        }
        if (*cnt - before == some.cnt) rc = DSDN_OK;
    }
    return rc;
}

int client_multiply(struct dsdn *a, const struct multiply_options *o, uint8_t (*workloads)[32], uint32_t *cnt, struct dsdn_error *error)
{
    struct multiplication m;
    *cnt = 0;
    int rc = open_multiplication(&m, o, error);
    if (rc || (rc = agent_begin(a, AGENT_WRITES, error))) return close_multiplication(&m, rc);
    rc = check(&m, a, error);
    if (!rc) rc = submit(&m, a, workloads, cnt, error);
    if (!rc) client_work_tidy(a);
    if (!rc) client_work_tell_stay(a, o->days);
    return close_multiplication(&m, agent_end(a, rc));
}

int client_multiply_local(const struct multiply_options *o, struct dsdn_result **result, struct dsdn_error *error)
{
    struct multiplication m;
    *result = NULL;
    int rc = open_multiplication(&m, o, error);
    if (rc) return close_multiplication(&m, rc);
    const struct dsdn_product p = product_of(&m, 1);
    struct work_result *r = calloc(1, sizeof *r);
    if (!r) return close_multiplication(&m, dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a result"));
    *result = &r->result;
    r->product = (struct product_result){.rows = p.rows, .columns = p.columns};
    r->bytes = malloc(dsdn_product_bytes(&p));
    r->result = (struct dsdn_result){.output = r->bytes, .output_len = dsdn_product_bytes(&p), .failure = DSDN_ERROR_INIT, .exited = true};
    rc = r->bytes ? dsdn_product_compute(&p, DSDN_KERNEL_CPU, r->bytes, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a result");
    return close_multiplication(&m, rc);
}
