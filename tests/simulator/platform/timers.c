/* timers.c: the queue of future events, a binary heap. */
#include "tests/simulator/platform/private.h"

struct entry {
    uint64_t at_ms, order;
    struct timer *timer;
};

static struct entry *heap; /* from index 1 */
static uint32_t cnt, cap;
static uint64_t next_order;

static bool earlier(const struct entry *a, const struct entry *b)
{
    return a->at_ms != b->at_ms ? a->at_ms < b->at_ms : a->order < b->order;
}

static void put(uint32_t slot, struct entry e)
{
    heap[slot] = e;
    e.timer->slot = slot;
}

static void sift(uint32_t slot, struct entry e)
{
    for (; slot > 1 && earlier(&e, &heap[slot / 2]); slot /= 2) put(slot, heap[slot / 2]);
    for (uint32_t child; (child = 2 * slot) <= cnt; slot = child) {
        if (child < cnt && earlier(&heap[child + 1], &heap[child])) child++;
        if (!earlier(&heap[child], &e)) break;
        put(slot, heap[child]);
    }
    put(slot, e);
}

void timer_set(struct timer *t, uint64_t at_ms)
{
    if (!t->slot && ++cnt >= cap) {
        cap = 2 * cap + 64;
        heap = sim_realloc(heap, cap * sizeof *heap);
    }
    sift(t->slot ? t->slot : cnt, (struct entry){at_ms > sim.now_ms ? at_ms : sim.now_ms, next_order++, t});
}

void timer_cancel(struct timer *t)
{
    uint32_t slot = t->slot;
    if (!slot) return;
    t->slot = 0;
    struct entry last = heap[cnt--];
    if (slot <= cnt) sift(slot, last);
}

void timers_run(uint64_t until_ms)
{
    while (cnt && heap[1].at_ms <= until_ms) {
        struct timer *t = heap[1].timer;
        sim.now_ms = heap[1].at_ms;
        timer_cancel(t);
        t->fire(t);
    }
    sim.now_ms = until_ms;
}
