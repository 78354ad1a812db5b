/* Finds the functions and the indirect calls of the program that can lead to proc_exit.
 *
 * The graph has a node for each function and each type.  An edge leads from a function to its callers, from a function
 * whose reference is taken to its type, and from a type to the functions that have a call_indirect of it.  Whatever can
 * be reached from proc_exit can exit.  The time is linear in the size of the program. */
#include <stdlib.h>

#include "products/compute/wasi/link_plan.h"

struct edge {
    uint32_t to;
    uint32_t next; /* 1 + the index of the next edge from the same node, or 0 */
};

struct graph {
    const struct wasm_module *m;
    uint32_t *first; /* for each node, like edge.next */
    WASM_LIST(struct edge) edges;
    bool failed;
};

static uint32_t type_node(const struct wasm_module *m, uint32_t type)
{
    return m->functions.cnt + m->types.at[type].same;
}

static void add_edge(struct graph *g, uint32_t from, uint32_t to)
{
    struct edge *edge = wasm_push(&g->edges);
    g->failed |= !edge;
    if (!edge) return;
    *edge = (struct edge){to, g->first[from]};
    g->first[from] = g->edges.cnt;
}

static void add_reference(struct graph *g, uint32_t function)
{
    if (function != WASM_NONE) add_edge(g, function, type_node(g->m, g->m->functions.at[function].type));
}

/* Code that cannot be reached has no cells, and makes no calls. */
static void add_body(struct graph *g, uint32_t function)
{
    const struct wasm_module *m = g->m;
    uint32_t end = function + 1 < m->functions.cnt ? m->functions.at[function + 1].first : m->cells.cnt;
    for (uint32_t i = m->functions.at[function].first; i < end; i++) {
        const struct dsdn_wasm_cell *cell = &m->cells.at[i];
        if (cell->op == DSDN_WASM_call) add_edge(g, cell->a, function);
        if (cell->op == DSDN_WASM_call_indirect) add_edge(g, type_node(m, (uint32_t)cell->b), function);
        if (cell->op == WASM_REF_FUNC) add_reference(g, (uint32_t)cell->b);
    }
}

static bool build(struct graph *g)
{
    const struct wasm_module *m = g->m;
    for (uint32_t i = m->imports.cnt; i < m->functions.cnt; i++) add_body(g, i);
    for (uint32_t i = 0; i < m->references.cnt; i++) add_reference(g, m->references.at[i]);
    for (uint32_t i = 0; i < m->globals.cnt; i++)
        if (m->globals.at[i].init == WASM_OF_FUNCTION) add_reference(g, (uint32_t)m->globals.at[i].bits);
    return !g->failed;
}

static void mark(const struct graph *g, struct link_plan *plan, uint32_t *pending)
{
    const struct wasm_module *m = g->m;
    bool *exits = plan->program.exits;
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < m->imports.cnt; i++) {
        exits[i] = plan->program.functions[i] == link_own(plan, OWN_EXIT);
        if (exits[i]) pending[cnt++] = i;
    }
    while (cnt)
        for (uint32_t e = g->first[pending[--cnt]]; e; e = g->edges.at[e - 1].next) {
            uint32_t to = g->edges.at[e - 1].to;
            if (!exits[to]) pending[cnt++] = to;
            exits[to] = true;
        }
    for (uint32_t i = 0; i < m->types.cnt; i++) exits[m->functions.cnt + i] = exits[type_node(m, i)];
}

bool link_find_exits(struct link_plan *plan)
{
    const struct wasm_module *m = &plan->program.m;
    size_t nodes = (size_t)m->functions.cnt + m->types.cnt; /* not 0: there is a _start */
    struct graph g = {.m = m, .first = calloc(nodes, sizeof *g.first)};
    uint32_t *pending = calloc(nodes, sizeof *pending);
    plan->program.exits = calloc(nodes, sizeof *plan->program.exits);
    bool ok = g.first && pending && plan->program.exits && build(&g);
    if (ok) mark(&g, plan, pending);
    free(g.first);
    free(g.edges.at);
    free(pending);
    return ok;
}
