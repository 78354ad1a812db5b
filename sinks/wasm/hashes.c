#include "sinks/wasm/hashes.h"

#include <stdlib.h>

/* ---- what changed ---- */

static bool add(struct wasm_change *c, enum dsdn_wasm_area area, uint64_t number, const uint8_t *bytes)
{
    struct wasm_page *page = wasm_push(&c->pages);
    if (!page) return false;
    *page = (struct wasm_page){(uint32_t)number, bytes};
    c->cnt[area]++;
    return true;
}

/* From the lowest frame that ran on; what lies above the stack is zero for everybody. */
static bool add_stack(struct wasm_hashes *h, struct wasm_machine *m)
{
    uint64_t len = m->at.len[DSDN_WASM_STACK], most = len > h->stack_len ? len : h->stack_len;
    bool ok = true;
    for (uint64_t at = 8ull * m->low / DSDN_WASM_PAGE * DSDN_WASM_PAGE; ok && at < most;
         at += DSDN_WASM_PAGE) {
        const uint8_t *bytes = m->at.bytes[DSDN_WASM_STACK] + at;
        if (at < len && len - at < DSDN_WASM_PAGE) {
            memset(h->change.last, 0, DSDN_WASM_PAGE);
            memcpy(h->change.last, bytes, len - at);
            bytes = h->change.last;
        }
        ok = add(&h->change, DSDN_WASM_STACK, at / DSDN_WASM_PAGE, at < len ? bytes : NULL);
    }
    h->stack_len = len;
    m->low = m->at.fp;
    return ok;
}

static bool add_vars(struct wasm_hashes *h, struct wasm_machine *m)
{
    uint64_t len = m->vars_written ? m->at.len[DSDN_WASM_VARS] : 8ull * h->globals;
    bool ok = true;
    for (uint64_t at = 0; ok && at < len; at += DSDN_WASM_PAGE)
        ok = add(&h->change, DSDN_WASM_VARS, at / DSDN_WASM_PAGE, m->at.bytes[DSDN_WASM_VARS] + at);
    m->vars_written = false;
    return ok;
}

static bool add_marked(struct wasm_hashes *h, struct wasm_machine *m, enum dsdn_wasm_area area)
{
    uint8_t *room = m->at.bytes[area], *marks = wasm_marks(room);
    uint64_t pages = (m->at.len[area] + DSDN_WASM_PAGE - 1) / DSDN_WASM_PAGE;
    for (uint64_t i = 0; i < pages; i += 8) {
        if (!dsdn_load64(marks + i)) continue;
        for (uint64_t k = i; k < i + 8; k++)
            if (marks[k] && !add(&h->change, area, k, room + k * DSDN_WASM_PAGE)) return false;
        memset(marks + i, 0, 8);
    }
    return true;
}

static bool collect(struct wasm_hashes *h, struct wasm_machine *m)
{
    struct wasm_change *c = &h->change;
    c->state = (struct dsdn_wasm_state){
        .step = m->at.step, .steps_max = m->at.steps_max, .pc = m->at.pc, .fp = m->at.fp};
    memcpy(c->state.store_before, m->at.store_before, 32);
    for (uint32_t i = 0; i < DSDN_WASM_AREAS; i++) c->state.areas[i].len = m->at.len[i];
    c->status = m->at.status;
    c->code = m->at.code;
    c->pages.cnt = 0;
    memset(c->cnt, 0, sizeof c->cnt);
    return add_stack(h, m) && add_vars(h, m) && add_marked(h, m, DSDN_WASM_MEMORY) &&
           add_marked(h, m, DSDN_WASM_OUTPUT) && add_marked(h, m, DSDN_WASM_STORE);
}

/* ---- its root ---- */

static void hash(struct wasm_hashes *h, uint8_t root[32])
{
    struct wasm_change *c = &h->change;
    const struct wasm_page *pages = c->pages.at;
    for (uint32_t i = 0; i < DSDN_WASM_AREAS; i++) {
        if (c->cnt[i]) {
            wasm_tree_update(&h->trees[i], pages, c->cnt[i]);
            memcpy(h->areas[i].root, wasm_tree_node(&h->trees[i], DSDN_WASM_LEVELS, 0), 32);
            pages += c->cnt[i];
        }
        h->areas[i].len = c->state.areas[i].len;
        c->state.areas[i] = h->areas[i];
    }
    dsdn_wasm_root(&c->state, c->status, c->code, root);
}

static void *work(void *self)
{
    struct wasm_hashes *h = self;
    pthread_mutex_lock(&h->lock);
    while (!h->quit) {
        if (!h->busy) {
            pthread_cond_wait(&h->turn, &h->lock);
            continue;
        }
        pthread_mutex_unlock(&h->lock);
        hash(h, h->root);
        pthread_mutex_lock(&h->lock);
        h->busy = false;
        pthread_cond_broadcast(&h->turn);
    }
    pthread_mutex_unlock(&h->lock);
    return NULL;
}

void wasm_hashes_wait(struct wasm_hashes *h)
{
    if (!h->beside) return;
    pthread_mutex_lock(&h->lock);
    while (h->busy) pthread_cond_wait(&h->turn, &h->lock);
    pthread_mutex_unlock(&h->lock);
}

bool wasm_hashes_next(struct wasm_hashes *h, struct wasm_machine *m, uint8_t root[32])
{
    wasm_hashes_wait(h);
    if (!collect(h, m)) return false;
    if (!h->beside || h->change.pages.cnt > WASM_COPIES) {
        hash(h, root);
        return true;
    }
    for (uint32_t i = 0; i < h->change.pages.cnt; i++) {
        struct wasm_page *page = &h->change.pages.at[i];
        uint8_t *copy = h->copies + (size_t)i * DSDN_WASM_PAGE;
        if (page->bytes) page->bytes = memcpy(copy, page->bytes, DSDN_WASM_PAGE);
    }
    pthread_mutex_lock(&h->lock);
    h->root = root;
    h->busy = true;
    pthread_cond_broadcast(&h->turn);
    pthread_mutex_unlock(&h->lock);
    return true;
}

/* ---- begin and end ---- */

static bool hash_bytes(struct wasm_hashes *h, const struct wasm_machine *m, enum dsdn_wasm_area area,
                       uint64_t most)
{
    h->areas[area].len = m->at.len[area];
    if (!wasm_tree_init(&h->trees[area], most)) return false;
    for (uint64_t at = 0; at < m->at.len[area]; at += DSDN_WASM_PAGE) /* areas are filled up with zeros */
        if (!add(&h->change, area, at / DSDN_WASM_PAGE, m->at.bytes[area] + at)) return false;
    wasm_tree_update(&h->trees[area], h->change.pages.at, h->change.pages.cnt);
    h->change.pages.cnt = 0;
    memcpy(h->areas[area].root, wasm_tree_node(&h->trees[area], DSDN_WASM_LEVELS, 0), 32);
    return true;
}

bool wasm_hashes_begin(struct wasm_hashes *h, struct wasm_machine *m, const struct dsdn_wasm_program *program,
                       bool beside)
{
    memset(h, 0, sizeof *h);
    memcpy(h->areas, program->areas, sizeof h->areas);
    h->globals = program->globals;
    h->trees[DSDN_WASM_CODE] = program->trees[DSDN_WASM_CODE];
    h->trees[DSDN_WASM_CONST] = program->trees[DSDN_WASM_CONST];
    if (!wasm_tree_copy(&h->trees[DSDN_WASM_VARS], &program->trees[DSDN_WASM_VARS]) ||
        !wasm_tree_copy(&h->trees[DSDN_WASM_MEMORY], &program->trees[DSDN_WASM_MEMORY]) ||
        !wasm_tree_init(&h->trees[DSDN_WASM_STACK], DSDN_WASM_STACK_MAX) ||
        !wasm_tree_init(&h->trees[DSDN_WASM_OUTPUT], DSDN_WASM_OUTPUT_MAX) ||
        !hash_bytes(h, m, DSDN_WASM_INPUT, m->at.len[DSDN_WASM_INPUT]) ||
        !hash_bytes(h, m, DSDN_WASM_STORE, DSDN_WASM_STORE_MAX))
        return false;
    dsdn_wasm_bytes_hash(&h->areas[DSDN_WASM_STORE], m->at.store_before);
    if (!beside) return true;
    h->copies = malloc((size_t)WASM_COPIES * DSDN_WASM_PAGE);
    if (!h->copies) return false;
    pthread_mutex_init(&h->lock, NULL);
    pthread_cond_init(&h->turn, NULL);
    h->beside = !pthread_create(&h->thread, NULL, work, h); /* without one the run hashes itself */
    return true;
}

void wasm_hashes_end(struct wasm_hashes *h)
{
    if (h->beside) {
        pthread_mutex_lock(&h->lock);
        h->quit = true;
        pthread_cond_broadcast(&h->turn);
        pthread_mutex_unlock(&h->lock);
        pthread_join(h->thread, NULL);
    }
    free(h->copies);
    free(h->change.pages.at);
    for (uint32_t i = DSDN_WASM_INPUT; i < DSDN_WASM_AREAS; i++) wasm_tree_free(&h->trees[i]);
}
