#include "products/ledger/service/outcome_changes.h"

#include "log/array.h"

#include <assert.h>

void outcome_changes_free(struct outcome_changes *c)
{
    free(c->list);
    dsdn_buffer_free(&c->bytes);
    *c = (struct outcome_changes){};
}

static bool is_before(const struct outcome_change *change, uint64_t sequence, uint32_t bundle)
{
    return change->sequence < sequence || (change->sequence == sequence && change->bundle < bundle);
}

static size_t count_before(const struct outcome_changes *c, uint64_t sequence, uint32_t bundle)
{
    size_t low = 0, high = c->cnt;
    while (low < high) {
        const size_t middle = low + ((high - low) / 2);
        if (is_before(&c->list[middle], sequence, bundle))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static size_t start_of(const struct outcome_changes *c, size_t number)
{
    return number < c->cnt ? c->list[number].at : c->bytes.len;
}

static int no_memory(const struct outcome_changes *c, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the changed rows of %zu transactions", c->cnt);
}

int outcome_changes_add(struct outcome_changes *c, uint64_t sequence, uint32_t bundle,
                        struct dsdn_view changes, struct dsdn_error *error)
{
    const struct outcome_change change = {sequence, bundle, (uint32_t)changes.len, c->bytes.len};
    assert(changes.len && (!c->cnt || is_before(&c->list[c->cnt - 1], sequence, bundle)));
    if (!ARRAY_ROOM(c->list, c->cnt, c->cap) ||
        dsdn_buffer_add(&c->bytes, changes.bytes, changes.len, nullptr))
        return no_memory(c, error);
    c->list[c->cnt++] = change;
    return DSDN_OK;
}

struct dsdn_view outcome_changes_find(const struct outcome_changes *c, uint64_t sequence, uint32_t bundle)
{
    const size_t at = count_before(c, sequence, bundle);
    if (at == c->cnt || c->list[at].sequence != sequence || c->list[at].bundle != bundle)
        return (struct dsdn_view){};
    return (struct dsdn_view){c->bytes.bytes + c->list[at].at, c->list[at].len};
}

size_t outcome_changes_bytes(const struct outcome_changes *c, uint64_t end)
{
    return start_of(c, count_before(c, end, 0));
}

int outcome_changes_copy(const struct outcome_changes *c, uint64_t end, struct outcome_changes *copy,
                         struct dsdn_error *error)
{
    const size_t cnt = count_before(c, end, 0);
    assert(!copy->cnt);
    if (!cnt) return DSDN_OK;
    if (!ARRAY_RESERVE(copy->list, copy->cap, cnt) ||
        dsdn_buffer_add(&copy->bytes, c->bytes.bytes, start_of(c, cnt), nullptr))
        return no_memory(c, error);
    memcpy(copy->list, c->list, cnt * sizeof *c->list);
    copy->cnt = cnt;
    return DSDN_OK;
}

void outcome_changes_keep(struct outcome_changes *c, uint64_t first, uint64_t end)
{
    assert(first <= end);
    const size_t from = count_before(c, first, 0), to = count_before(c, end, 0), gone = start_of(c, from);
    c->bytes.len = start_of(c, to) - gone;
    c->cnt = to - from;
    if (!from) return;
    memmove(c->bytes.bytes, c->bytes.bytes + gone, c->bytes.len);
    memmove(c->list, c->list + from, c->cnt * sizeof *c->list);
    for (size_t i = 0; i < c->cnt; i++) c->list[i].at -= gone;
}
