/* wasm_util.h: a machine of WebAssembly for tests: its areas have all the room they may need and cost nothing
 * while they are zero, because the trees over them are computed from the few pages that were written.  Static
 * functions only.  Who includes it has included cmocka.h, or says what assert_true and assert_memory_equal do. */
#ifndef DSDN_TESTS_WASM_UTIL_H
#define DSDN_TESTS_WASM_UTIL_H

#include "roles/wasm/step.h"
#include "roles/wasm/witness.h"

#include <stdlib.h>
#include <sys/mman.h>

struct place {
    uint32_t area, number; /* of a page */
};

struct machine {
    struct dsdn_wasm_image image;
    struct place written[64]; /* pages that may be other than zero, in order */
    uint32_t written_cnt;
};

static const uint64_t machine_most[DSDN_WASM_AREAS] = {
    DSDN_WASM_CODE_MAX, DSDN_WASM_CONST_MAX,  DSDN_WASM_INPUT_MAX,  DSDN_WASM_STACK_MAX,
    DSDN_WASM_VARS_MAX, DSDN_WASM_MEMORY_MAX, DSDN_WASM_OUTPUT_MAX, DSDN_WASM_STORE_MAX};

static inline int place_compare(struct place a, struct place b)
{
    return a.area != b.area ? (a.area > b.area) - (a.area < b.area)
                            : (a.number > b.number) - (a.number < b.number);
}

/* Puts a page into a list in order, unless it is there. */
static inline void place_add(struct place *list, uint32_t *cnt, struct place p)
{
    uint32_t i = 0;
    while (i < *cnt && place_compare(list[i], p) < 0) i++;
    if (i < *cnt && !place_compare(list[i], p)) return;
    memmove(list + i + 1, list + i, (*cnt - i) * sizeof *list);
    list[i] = p;
    ++*cnt;
}

static inline struct machine *machine_new(void)
{
    struct machine *m = calloc(1, sizeof *m);
    assert_true(m != NULL);
    for (uint32_t i = 0; i < DSDN_WASM_AREAS; i++) {
        m->image.room[i] = machine_most[i];
        m->image.bytes[i] = mmap(NULL, machine_most[i], PROT_READ | PROT_WRITE,
                                 MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        assert_true(m->image.bytes[i] != MAP_FAILED);
    }
    return m;
}

static inline void machine_free(struct machine *m)
{
    for (uint32_t i = 0; i < DSDN_WASM_AREAS; i++) (void)munmap(m->image.bytes[i], machine_most[i]);
    free(m);
}

static inline void machine_note(struct machine *m, uint32_t area, uint64_t at)
{
    assert_true(m->written_cnt < sizeof m->written / sizeof *m->written);
    place_add(m->written, &m->written_cnt, (struct place){area, (uint32_t)(at / DSDN_WASM_PAGE)});
}

/* Writes into an area, whose length grows when it must. */
static inline void machine_write(struct machine *m, enum dsdn_wasm_area area, uint64_t at, const void *bytes,
                                 size_t len)
{
    if (!len) return;
    memcpy(m->image.bytes[area] + at, bytes, len);
    for (uint64_t i = at; i < at + len; i += DSDN_WASM_PAGE) machine_note(m, area, i);
    machine_note(m, area, at + len - 1);
    if (at + len > m->image.len[area]) m->image.len[area] = at + len;
}

static inline void machine_slot(struct machine *m, enum dsdn_wasm_area area, uint64_t slot, uint64_t v)
{
    machine_write(m, area, slot * 8, &v, 8);
}

/* A node function: `self` is the machine. */
static void machine_node(void *self, enum dsdn_wasm_area area, uint32_t level, uint32_t number,
                         uint8_t hash[32])
{
    const struct machine *m = self;
    bool any = false;
    for (uint32_t i = 0; i < m->written_cnt && !any; i++)
        any = m->written[i].area == area && m->written[i].number >> level == number;
    if (!any) {
        memset(hash, 0, 32);
    } else if (!level) {
        dsdn_wasm_page_hash(m->image.bytes[area] + (uint64_t)number * DSDN_WASM_PAGE, hash);
    } else {
        uint8_t right[32];
        machine_node(self, area, level - 1, 2 * number, hash);
        machine_node(self, area, level - 1, 2 * number + 1, right);
        dsdn_wasm_node_hash(level, hash, right, hash);
    }
}

static inline void machine_state(struct machine *m, struct dsdn_wasm_state *out)
{
    *out = (struct dsdn_wasm_state){
        .step = m->image.step, .steps_max = m->image.steps_max, .pc = m->image.pc, .fp = m->image.fp};
    memcpy(out->store_before, m->image.store_before, 32);
    for (uint32_t i = 0; i < DSDN_WASM_AREAS; i++) {
        out->areas[i].len = m->image.len[i];
        machine_node(m, i, DSDN_WASM_LEVELS, 0, out->areas[i].root);
    }
}

static inline void machine_root(struct machine *m, uint8_t root[32])
{
    struct dsdn_wasm_state state;
    machine_state(m, &state);
    dsdn_wasm_root(&state, m->image.status, m->image.code, root);
}

/* The pages that a witness of a running state has. */
static inline uint32_t witness_pages(const uint8_t *witness, struct place out[DSDN_WASM_STEP_PAGES])
{
    uint32_t cnt = 0;
    const uint8_t *at = witness + 1 + DSDN_WASM_STATE_LEN;
    if (witness[0] != DSDN_WASM_OF_RUNNING) return 0;
    for (uint32_t area = 0; area < DSDN_WASM_AREAS; area++)
        for (uint32_t left = *at++; left; left--, at += 4 + DSDN_WASM_PAGE)
            out[cnt++] = (struct place){area, dsdn_load32(at)};
    return cnt;
}

/* The hashes that a judge lacks to compute a node, when he has the listed pages. */
static uint8_t *witness_hashes(struct machine *m, struct place node, uint32_t level,
                               const struct place *pages, uint32_t cnt, uint8_t *at)
{
    bool any = false;
    for (uint32_t i = 0; i < cnt && !any; i++)
        any = pages[i].area == node.area && pages[i].number >> level == node.number;
    if (!any) {
        if (((uint64_t)node.number << level) * DSDN_WASM_PAGE >= m->image.len[node.area]) return at;
        machine_node(m, node.area, level, node.number, at);
        return at + 32;
    }
    if (!level) return at;
    at = witness_hashes(m, (struct place){node.area, 2 * node.number}, level - 1, pages, cnt, at);
    return witness_hashes(m, (struct place){node.area, 2 * node.number + 1}, level - 1, pages, cnt, at);
}

/* Writes a witness of a running state by the letter of the format, with whatever pages; returns its length.
 */
static inline uint32_t witness_of(struct machine *m, const struct place *pages, uint32_t cnt, uint8_t *out)
{
    struct dsdn_wasm_state state;
    machine_state(m, &state);
    uint8_t *at = out;
    *at++ = DSDN_WASM_OF_RUNNING;
    dsdn_wasm_state_write(&state, at);
    at += DSDN_WASM_STATE_LEN;
    for (uint32_t area = 0; area < DSDN_WASM_AREAS; area++) {
        uint8_t *own = at++;
        *own = 0;
        for (uint32_t i = 0; i < cnt; i++) {
            if (pages[i].area != area) continue;
            ++*own;
            dsdn_store32(at, pages[i].number);
            memcpy(at + 4, m->image.bytes[area] + (uint64_t)pages[i].number * DSDN_WASM_PAGE, DSDN_WASM_PAGE);
            at += 4 + DSDN_WASM_PAGE;
        }
    }
    for (uint32_t i = 0; i < cnt; i++)
        if (!i || pages[i].area != pages[i - 1].area)
            at = witness_hashes(m, (struct place){pages[i].area, 0}, DSDN_WASM_LEVELS, pages, cnt, at);
    return (uint32_t)(at - out);
}

/* Does one step in all three ways: the judge, from a witness that is made before it, must say what the whole
 * machine comes to. The witness is left in `witness`; returns its length. */
static inline uint32_t machine_step(struct machine *m, uint8_t witness[DSDN_WASM_WITNESS_MAX])
{
    uint8_t before[32], after[32], judged[32];
    struct place pages[DSDN_WASM_STEP_PAGES];
    machine_root(m, before);
    uint32_t len = dsdn_wasm_witness(&m->image, machine_node, m, witness);
    assert_true(len > 0 && len <= DSDN_WASM_WITNESS_MAX);
    assert_true(dsdn_wasm_judge(before, witness, len, judged));
    assert_true(dsdn_wasm_step(&m->image));
    for (uint32_t i = 0, cnt = witness_pages(witness, pages); i < cnt; i++)
        machine_note(m, pages[i].area, (uint64_t)pages[i].number * DSDN_WASM_PAGE);
    machine_root(m, after);
    assert_memory_equal(judged, after, 32);
    return len;
}

#endif
