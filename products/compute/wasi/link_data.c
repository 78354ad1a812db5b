/* Joins a module's active data segments: applies them in order to an image of its memory, and writes the runs of that
 * image that are not zero.  Passive segments stay as they are. */
#include <stdlib.h>

#include "products/compute/wasi/link_plan.h"

enum {
    GAP_MIN = 16,     /* zeros between two runs; a shorter gap takes hardly more room than a segment's header */
    RUNS_MAX = 32768, /* beyond this the gap doubles */
    ACTIVE = 0,
    PASSIVE = 1,
};

/* The part of memory that active segments touch. */
struct image {
    uint8_t *bytes;
    size_t address, len;
};

static bool is_applied(const struct wasm_segment *s)
{
    return s->into != WASM_NONE && s->bytes.len;
}

static struct image make_image(const struct wasm_module *m)
{
    size_t low = SIZE_MAX, high = 0;
    for (uint32_t i = 0; i < m->data.cnt; i++) {
        const struct wasm_segment *s = &m->data.at[i];
        if (is_applied(s) && s->bits < low) low = s->bits;
        if (is_applied(s) && s->bits + s->bytes.len > high) high = s->bits + s->bytes.len;
    }
    struct image image = {.address = low, .len = high ? high - low : 0};
    image.bytes = calloc(image.len + 1, 1);
    for (uint32_t i = 0; image.bytes && i < m->data.cnt; i++) {
        const struct wasm_segment *s = &m->data.at[i];
        if (is_applied(s)) memcpy(image.bytes + (s->bits - low), s->bytes.bytes, s->bytes.len);
    }
    return image;
}

/* Finds the next run from *end on: it begins and ends with a byte that is not zero, and has fewer than `gap` zeros in
 * a row. */
static bool next_run(const struct image *image, size_t gap, size_t *begin, size_t *end)
{
    size_t at = *end;
    while (at + 8 <= image->len && !dsdn_load64(image->bytes + at)) at += 8;
    while (at < image->len && !image->bytes[at]) at++;
    *begin = *end = at;
    for (; at < image->len && at - *end < gap; at++)
        if (image->bytes[at]) *end = at + 1;
    return *end > *begin;
}

static bool has_few_runs(const struct image *image, size_t gap)
{
    uint32_t cnt = 0;
    for (size_t begin, end = 0; cnt <= RUNS_MAX && next_run(image, gap, &begin, &end);) cnt++;
    return cnt <= RUNS_MAX;
}

static void put_runs(struct link_writer *w, const struct image *image, uint32_t shift_bytes, uint32_t *cnt)
{
    size_t gap = GAP_MIN;
    while (!has_few_runs(image, gap)) gap *= 2;
    for (size_t begin, end = 0; next_run(image, gap, &begin, &end); ++*cnt) {
        LINK_PUT(w, ACTIVE);
        link_put_constant(w, WASM_I32, shift_bytes + image->address + begin);
        LINK_PUT(w, WASM_END);
        link_put_name(w, image->bytes + begin, end - begin);
    }
}

void link_put_data(struct link_writer *w, struct link_unit *unit, uint32_t *cnt)
{
    const struct wasm_module *m = &unit->m;
    if (*cnt == LINK_DROPPED) {
        LINK_PUT(w, PASSIVE, 0);
        ++*cnt;
    }
    for (uint32_t i = 0; i < m->data.cnt; i++) {
        const struct wasm_segment *s = &m->data.at[i];
        unit->data[i] = s->into == WASM_NONE ? (*cnt)++ : LINK_DROPPED;
        if (s->into != WASM_NONE) continue;
        LINK_PUT(w, PASSIVE);
        link_put_name(w, s->bytes.bytes, s->bytes.len);
    }
    struct image image = make_image(m);
    w->failed |= !image.bytes;
    if (image.bytes) put_runs(w, &image, unit->shift_bytes, cnt);
    free(image.bytes);
}
