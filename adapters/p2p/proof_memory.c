/* proof_memory.c: a store of proofs in memory. */
#include "adapters/p2p/proof_store.h"

#include <stdlib.h>

struct stored {
    uint8_t *step; /* NULL: none */
    uint32_t len, step_len;
    uint8_t proof[];
};

struct memory {
    struct proof_store base;
    uint64_t first, end; /* of the span; end is exclusive */
    size_t bytes, bytes_max;
    uint32_t cap;
    struct stored **ring; /* by height modulo cap; allocated for the first height */
};

static struct stored *find(const struct memory *m, uint64_t height)
{
    return height >= m->first && height < m->end ? m->ring[height % m->cap] : NULL;
}

static void drop_first(struct memory *m)
{
    struct stored *e = m->ring[m->first++ % m->cap];
    m->bytes -= e->len + e->step_len;
    free(e->step);
    free(e);
}

/* The span begins with a step again afterwards, unless no later height has one. */
static void drop_to_next_step(struct memory *m)
{
    uint64_t next = m->first + 1;
    while (next < m->end && !find(m, next)->step) next++;
    if (next == m->end) next = m->first + 1;
    while (m->first < next) drop_first(m);
}

static bool add_step(struct proof_store *s, uint64_t height, struct dsdn_view step)
{
    struct memory *m = (struct memory *)s;
    struct stored *e = find(m, height);
    if (!e || e->step) return e != NULL;
    e->step = malloc(step.len);
    if (!e->step) return false;
    memcpy(e->step, step.bytes, step.len);
    e->step_len = (uint32_t)step.len;
    m->bytes += step.len;
    return true;
}

static bool add(struct proof_store *s, uint64_t height, uint64_t time_ms, struct dsdn_view proof, struct dsdn_view step)
{
    struct memory *m = (struct memory *)s;
    (void)time_ms;
    if (!m->ring) m->ring = malloc(m->cap * sizeof *m->ring);
    struct stored *e = m->ring ? malloc(sizeof *e + proof.len) : NULL;
    if (!e) return false;
    *e = (struct stored){.len = (uint32_t)proof.len};
    memcpy(e->proof, proof.bytes, proof.len);
    if (height != m->end) {
        while (m->first < m->end) drop_first(m);
        m->first = m->end = height;
    }
    while (m->end - m->first >= m->cap || m->bytes > m->bytes_max) drop_to_next_step(m);
    m->ring[m->end++ % m->cap] = e;
    m->bytes += proof.len;
    if (step.len) (void)add_step(s, height, step);
    return true;
}

static uint32_t read_proof(struct proof_store *s, uint64_t height, uint32_t offset, uint32_t max, struct dsdn_buffer *out)
{
    const struct stored *e = find((struct memory *)s, height);
    if (!e || offset >= e->len) return 0;
    return dsdn_buffer_add(out, e->proof + offset, e->len - offset < max ? e->len - offset : max, NULL) ? 0 : e->len;
}

static bool read_step(struct proof_store *s, uint64_t height, struct dsdn_buffer *out)
{
    const struct stored *e = find((struct memory *)s, height);
    return e && e->step && !dsdn_buffer_add(out, e->step, e->step_len, NULL);
}

static uint64_t find_step(struct proof_store *s, uint64_t from, uint64_t to)
{
    for (uint64_t height = from;; height = to < from ? height - 1 : height + 1) {
        const struct stored *e = find((struct memory *)s, height);
        if (e && e->step) return height;
        if (height == to) return 0;
    }
}

static uint32_t spans(const struct proof_store *s, struct height_span *out, uint32_t cap)
{
    const struct memory *m = (const struct memory *)s;
    if (!cap || m->first == m->end) return 0;
    *out = (struct height_span){m->first, m->end - 1};
    return 1;
}

static void close_memory(struct proof_store *s)
{
    struct memory *m = (struct memory *)s;
    while (m->first < m->end) drop_first(m);
    free(m->ring);
    free(m);
}

struct proof_store *proof_memory_new(uint32_t heights_max, size_t bytes_max)
{
    static const struct proof_store_ops ops = {add, add_step, read_proof, read_step, find_step, spans, close_memory, NULL, NULL};
    struct memory *m = malloc(sizeof *m);
    if (!m) return NULL;
    *m = (struct memory){.base.ops = &ops, .bytes_max = bytes_max, .cap = heights_max};
    return &m->base;
}
