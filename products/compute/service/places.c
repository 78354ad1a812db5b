#include "products/compute/service/places.h"

#include "roles/rules.h"

#include <assert.h>

struct choice {
    struct service_place places[SERVICE_NODES_MAX];
    uint32_t cnt;
};

const struct dsdn_row_renewal *service_renewal(const struct dsdn_state *s, const uint8_t order[32],
                                               uint32_t place)
{
    uint32_t row = dsdn_renewal_row(s, order, (uint8_t)place);
    return row == DSDN_NO_ROW ? NULL : dsdn_renewal_at(s, row);
}

bool service_renews(const struct dsdn_state *s, const uint8_t order[32])
{
    for (uint32_t place = 0; place < SERVICE_NODES_MAX; place++)
        if (service_renewal(s, order, place)) return true;
    return false;
}

static void choose(struct choice *c, const uint8_t node[32], const uint8_t contract[32])
{
    for (uint32_t i = 0; i < c->cnt; i++)
        if (dsdn_equal32(c->places[i].node, node)) return;
    assert(c->cnt < SERVICE_NODES_MAX);
    memcpy(c->places[c->cnt].node, node, 32);
    memcpy(c->places[c->cnt++].contract, contract, 32);
}

static bool counts(const struct dsdn_state *s, const struct dsdn_row_contract *k,
                   const struct service_place *named, uint32_t cnt)
{
    bool is_later = true;
    for (uint32_t i = 0; i < cnt; i++) {
        if (dsdn_equal32(named[i].contract, k->contract)) return true;
        uint32_t row = dsdn_contract_find(s, named[i].contract);
        is_later &= row == DSDN_NO_ROW || dsdn_contract_at(s, row)->begun_ms < k->begun_ms;
    }
    return is_later;
}

void service_places_follow(const struct dsdn_state *s, const uint8_t order[32],
                           struct service_place places[SERVICE_NODES_MAX], uint32_t *cnt)
{
    struct choice c = {.cnt = 0};
    for (uint32_t place = 0; *cnt && place < SERVICE_NODES_MAX; place++) {
        const struct dsdn_row_renewal *r = service_renewal(s, order, place);
        const struct dsdn_row_contract *k =
            r && !dsdn_zero32(r->contract) ? dsdn_contract_running(s, r->contract) : NULL;
        if (k && counts(s, k, places, *cnt)) choose(&c, k->node, k->contract);
    }
    if (!c.cnt) return;
    for (uint32_t i = 0; i < *cnt && c.cnt < *cnt; i++)
        if (dsdn_contract_running(s, places[i].contract)) choose(&c, places[i].node, places[i].contract);
    for (uint32_t i = 0; i < *cnt && c.cnt < *cnt; i++) choose(&c, places[i].node, places[i].contract);

    /* A node that stays keeps its position. */
    _Static_assert(SERVICE_NODES_MAX == 2, "one swap is enough");
    bool swaps = c.cnt == 2 && (dsdn_equal32(c.places[1].node, places[0].node) ||
                                (*cnt == 2 && dsdn_equal32(c.places[0].node, places[1].node)));
    for (uint32_t i = 0; i < c.cnt; i++) places[i] = c.places[i ^ swaps];
    *cnt = c.cnt;
}
