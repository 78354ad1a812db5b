#include "roles/wasm/judge.h"

#include "log/hash.h"
#include "roles/wasm/step.h"

/* A page of the witness: as it was proven, and as the step leaves it. */
struct page {
    uint8_t area;
    uint32_t number;
    const uint8_t *before;
    uint8_t after[DSDN_WASM_PAGE];
};

struct proof {
    const uint8_t *at, *end; /* what is left of the witness */
    bool lacking;            /* it ended too early */
    struct dsdn_wasm_state state;
    struct dsdn_wasm_image machine; /* registers and lengths; the bytes are those of pages */
    struct page pages[DSDN_WASM_STEP_PAGES];
    uint32_t page_cnt;
    uint64_t most[DSDN_WASM_AREAS];
};

/* The next len bytes of the witness, or NULL. */
static const uint8_t *take(struct proof *p, size_t len)
{
    const uint8_t *at = p->at;
    if ((size_t)(p->end - at) < len) {
        p->lacking = true;
        return NULL;
    }
    p->at += len;
    return at;
}

/* The most that an area may hold. */
static const uint64_t most[DSDN_WASM_AREAS] = {
    DSDN_WASM_CODE_MAX, DSDN_WASM_CONST_MAX,  DSDN_WASM_INPUT_MAX,  DSDN_WASM_STACK_MAX,
    DSDN_WASM_VARS_MAX, DSDN_WASM_MEMORY_MAX, DSDN_WASM_OUTPUT_MAX, DSDN_WASM_STORE_MAX};

/* Whether p->state is the one that is to be judged, and can be: whoever sends another costs us one hash. */
static bool is_asked_for(const struct proof *p, const uint8_t before[32])
{
    uint8_t root[32];
    for (uint32_t i = 0; i < DSDN_WASM_AREAS; i++)
        if (p->state.areas[i].len > p->most[i]) return false;
    dsdn_wasm_root(&p->state, DSDN_WASM_RUNNING, 0, root);
    return dsdn_equal32(root, before);
}

/* ---- a running state ---- */

static bool take_state(struct proof *p)
{
    const uint8_t *bytes = take(p, DSDN_WASM_STATE_LEN);
    if (!bytes) return false;
    dsdn_wasm_state_read(bytes, &p->state);
    p->machine = (struct dsdn_wasm_image){
        .step = p->state.step, .steps_max = p->state.steps_max, .pc = p->state.pc, .fp = p->state.fp};
    for (uint32_t i = 0; i < DSDN_WASM_AREAS; i++) p->machine.len[i] = p->state.areas[i].len;
    memcpy(p->machine.room, p->most, sizeof most);
    return p->state.step != 0;
}

/* A page is filled up with zeros from the length of its area on. */
static bool zero_from(const uint8_t *page, uint64_t begin, uint64_t len)
{
    uint8_t any = 0;
    for (uint64_t i = len > begin ? len - begin : 0; i < DSDN_WASM_PAGE; i++) any |= page[i];
    return !any;
}

static bool take_pages(struct proof *p, uint8_t area)
{
    const uint8_t *cnt = take(p, 1);
    if (!cnt || *cnt > DSDN_WASM_STEP_PAGES - p->page_cnt) return false;
    for (uint32_t i = 0; i < *cnt; i++) {
        const uint8_t *bytes = take(p, 4 + DSDN_WASM_PAGE);
        struct page *page = &p->pages[p->page_cnt++];
        if (!bytes) return false;
        page->area = area;
        page->number = dsdn_load32(bytes);
        page->before = bytes + 4;
        memcpy(page->after, page->before, DSDN_WASM_PAGE);
        if (page->number >> DSDN_WASM_LEVELS || (i && page->number <= page[-1].number)) return false;
        if (!zero_from(page->before, (uint64_t)page->number * DSDN_WASM_PAGE, p->machine.len[area]))
            return false;
    }
    return true;
}

static uint8_t *page_of_proof(void *self, enum dsdn_wasm_area area, uint32_t number)
{
    struct proof *p = self;
    for (uint32_t i = 0; i < p->page_cnt; i++)
        if (p->pages[i].area == area && p->pages[i].number == number) return p->pages[i].after;
    return NULL;
}

/* A node of the tree of an area before and after the step. */
struct node {
    uint8_t before[32], after[32];
};

/* Computes the node `number` of a level from the cnt pages below it, and takes from the witness the hashes of
 * those below which there is none.  Nodes that begin at or above the length are zero, before as after. */
static void fold(struct proof *p, uint32_t area, uint32_t level, uint32_t number, const struct page *pages,
                 uint32_t cnt, struct node *out)
{
    uint64_t begin = ((uint64_t)number << level) * DSDN_WASM_PAGE;
    const uint8_t *given = NULL;
    memset(out, 0, sizeof *out);
    if (!cnt) {
        if (begin < p->state.areas[area].len) given = take(p, 32);
        if (given) memcpy(out->before, given, 32);
        if (given) memcpy(out->after, given, 32);
    } else if (!level) {
        dsdn_wasm_page_hash(pages->before, out->before);
        dsdn_wasm_page_hash(pages->after, out->after);
    } else {
        struct node left, right;
        uint32_t middle = (2 * number + 1) << (level - 1), below = 0;
        while (below < cnt && pages[below].number < middle) below++;
        fold(p, area, level - 1, 2 * number, pages, below, &left);
        fold(p, area, level - 1, 2 * number + 1, pages + below, cnt - below, &right);
        dsdn_wasm_node_hash(level, left.before, right.before, out->before);
        dsdn_wasm_node_hash(level, left.after, right.after, out->after);
    }
    if (begin >= p->machine.len[area]) memset(out->after, 0, 32); /* cut off */
}

static bool judge_running(struct proof *p, const uint8_t before[32], uint8_t after[32])
{
    if (!take_state(p) || !is_asked_for(p, before)) return false;
    for (uint8_t area = 0; area < DSDN_WASM_AREAS; area++)
        if (!take_pages(p, area)) return false;
    if (!dsdn_wasm_step_over(&p->machine, page_of_proof, p)) return false;

    struct dsdn_wasm_state next = {
        .step = p->machine.step, .steps_max = p->machine.steps_max, .pc = p->machine.pc, .fp = p->machine.fp};
    memcpy(next.store_before, p->state.store_before, 32);
    const struct page *pages = p->pages, *end = pages + p->page_cnt;
    for (uint32_t area = 0; area < DSDN_WASM_AREAS; area++) {
        struct dsdn_wasm_extent *extent = &next.areas[area];
        uint32_t cnt = 0;
        while (pages + cnt < end && pages[cnt].area == area) cnt++;
        *extent = p->state.areas[area];
        extent->len = p->machine.len[area];
        if (cnt) {
            struct node root;
            fold(p, area, DSDN_WASM_LEVELS, 0, pages, cnt, &root);
            if (!dsdn_equal32(root.before, extent->root)) return false;
            memcpy(extent->root, root.after, 32);
        }
        pages += cnt;
    }
    dsdn_wasm_root(&next, p->machine.status, p->machine.code, after);
    return true;
}

/* ---- the two others ---- */

static void take_extent(struct proof *p, enum dsdn_wasm_area area)
{
    const uint8_t *bytes = take(p, 40);
    if (!bytes) return;
    p->state.areas[area].len = dsdn_load64(bytes);
    memcpy(p->state.areas[area].root, bytes + 8, 32);
}

/* The first step opens the start: nothing has run, and nothing is on the stack. */
static bool judge_start(struct proof *p, const uint8_t before[32], uint8_t after[32])
{
    take_extent(p, DSDN_WASM_CODE);
    take_extent(p, DSDN_WASM_CONST);
    take_extent(p, DSDN_WASM_VARS);
    take_extent(p, DSDN_WASM_MEMORY);
    const uint8_t *steps_max = take(p, 8);
    take_extent(p, DSDN_WASM_INPUT);
    take_extent(p, DSDN_WASM_STORE);
    if (!steps_max || p->lacking) return false;
    p->state.steps_max = dsdn_load64(steps_max);
    dsdn_wasm_bytes_hash(&p->state.areas[DSDN_WASM_STORE], p->state.store_before);
    if (!is_asked_for(p, before)) return false;
    p->state.step = p->state.pc = 1;
    dsdn_wasm_root(&p->state, DSDN_WASM_RUNNING, 0, after);
    return true;
}

/* After the end nothing changes. */
static bool judge_end(struct proof *p, const uint8_t before[32], uint8_t after[32])
{
    const uint8_t *end = take(p, DSDN_WASM_END_LEN);
    if (!end) return false;
    dsdn_wasm_end_hash(dsdn_load64(end), dsdn_load64(end + 8), end + 16, end + 48, after);
    return dsdn_equal32(after, before);
}

static bool judge(bool small, const uint8_t before[32], const uint8_t *witness, size_t len, uint8_t after[32])
{
    static bool (*const kinds[])(struct proof *, const uint8_t[32], uint8_t[32]) = {judge_start,
                                                                                    judge_running, judge_end};
    uint8_t next[32];
    struct proof p;
    if (!len || len > DSDN_WASM_WITNESS_MAX || witness[0] >= sizeof kinds / sizeof *kinds) return false;
    memset(&p, 0, sizeof p);
    memcpy(p.most, most, sizeof most);
    if (small) p.most[DSDN_WASM_CODE] = p.most[DSDN_WASM_MEMORY] = DSDN_WASM_SMALL_MAX;
    p.at = witness + 1;
    p.end = witness + len;
    if (!kinds[witness[0]](&p, before, next) || p.lacking || p.at != p.end) return false;
    memcpy(after, next, 32);
    return true;
}

bool dsdn_wasm_judge(const uint8_t before[32], const uint8_t *witness, size_t len, uint8_t after[32])
{
    return judge(false, before, witness, len, after);
}

bool dsdn_wasm_judge_small(const uint8_t before[32], const uint8_t *witness, size_t len, uint8_t after[32])
{
    return judge(true, before, witness, len, after);
}
