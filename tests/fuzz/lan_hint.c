/* What dsdn-lan prints: every hint keeps the promises of lan_hint.h, and how the stream is cut does not matter. */
#include "tests/fuzz/fuzz.h"

#include "adapters/p2p/lan_hint.h"

static void check_hint(const struct lan_hint *h)
{
    if (h->kind == LAN_PROBLEM) {
        CHECK(h->problem < LAN_PROBLEM_CNT && lan_problem_text(h->problem));
        return;
    }
    CHECK(h->address.port && ip_is_v4(&h->address) && ip_scope(&h->address) != IP_INVALID);
    CHECK((ip_scope(&h->address) == IP_PUBLIC) == (h->kind == LAN_MAPPED));
    CHECK(h->kind == LAN_MAPPED || (!dsdn_zero32(h->genesis) && !dsdn_zero32(h->key) && *h->network));
    for (const char *at = h->network; *at; at++) CHECK(*at > ' ' && *at <= '~');
}

static size_t count_hints(const uint8_t *data, size_t size, size_t step)
{
    struct lan_reader reader = {.len = 0};
    struct lan_hint hint;
    size_t cnt = 0;
    for (size_t at = 0; at < size; at += step)
        for (struct dsdn_view part = {data + at, size - at < step ? size - at : step}; lan_reader_next(&reader, &part, &hint); cnt++) check_hint(&hint);
    return cnt;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    CHECK(count_hints(data, size, size) == count_hints(data, size, 7));
    return 0;
}
