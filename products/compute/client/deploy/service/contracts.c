/* contracts.c: finds, buys and cancels the contracts of a service.
 *
 * All of its orders have the service's ID as theirs, which is allowed because none waits in the book.  So the
 * log alone says which contracts belong to it, even if a command was killed right after buying one. */
#include "products/compute/client/deploy/service/owned.h"

#include "client/light.h"
#include "roles/amount.h"
#include "roles/dsdn.h"

uint32_t owned_contracts(const struct owned *s, struct dsdn_row_contract contracts[OWNED_NODES_MAX])
{
    struct dsdn_walk walk;
    uint8_t order[32];
    uint32_t cnt = 0;
    owned_order(s, order);
    dsdn_contracts_of_buyer(&walk, owned_state(s), s->client->key.public_key);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        const struct dsdn_row_contract *k = dsdn_contract_at(owned_state(s), row);
        if (k->state != DSDN_CONTRACT_RUNNING) break;
        if (!dsdn_equal32(k->order_key, order) || !owned_hours_left(s, k)) continue;
        /* Many failed attempts leave many cancelled contracts, which must not hide the others. */
        if (cnt < (owned_hours_left(s, k) > 1 ? OWNED_NODES_MAX : OWNED_NODES_MAX / 2)) contracts[cnt++] = *k;
    }
    return cnt;
}

uint64_t owned_contract_end(const struct owned *s, const struct dsdn_row_contract *k)
{
    return dsdn_clock_wall(owned_state(s), dsdn_contract_ends(k));
}

uint32_t owned_hours_left(const struct owned *s, const struct dsdn_row_contract *k)
{
    uint64_t hour_ms = k->window_ms * DSDN_CONTRACT_WINDOWS;
    return (uint32_t)((dsdn_capped_sub(owned_contract_end(s, k), agent_now(s->client)) + hour_ms - 1) /
                      hour_ms);
}

/* ---- buying ---- */

/* The nodes of earlier attempts and versions have had the key too. */
static void list_holders(const struct owned *s, const struct service_listing *before, struct service_listing *now)
{
    const struct service_listing *const earlier[] = {&s->listed, before};
    owned_order(s, now->order);
    now->key_number = s->key_number;
    for (size_t i = 0; i < sizeof earlier / sizeof(struct service_listing *); i++) {
        if (earlier[i]->key_number != s->key_number) continue;
        for (uint32_t j = 0; j < earlier[i]->holder_cnt; j++) owned_add_holder(now, earlier[i]->holders[j]);
    }
    for (uint32_t i = 0; s->listed.key_number == s->key_number && i < s->listed.place_cnt; i++)
        owned_add_holder(now, s->listed.places[i].node);
    for (uint32_t i = 0; i < now->place_cnt; i++) owned_add_holder(now, now->places[i].node);
}

static void list_places(struct owned *s, const struct slot_plan *plan)
{
    struct dsdn_row_contract contracts[OWNED_NODES_MAX];
    struct service_listing *listing = &s->deployment.service;
    const struct service_listing before = *listing;
    uint32_t cnt = owned_contracts(s, contracts);
    *listing = (struct service_listing){.place_cnt = 0};
    memcpy(listing->id, s->id, 32);
    for (uint32_t i = 0; i < plan->cnt; i++) {
        const struct dsdn_row_contract *longest = NULL;
        for (const struct dsdn_row_contract *k = contracts; k < contracts + cnt; k++)
            if (dsdn_equal32(k->node, plan->choices[i].candidate.node) &&
                (!longest || dsdn_contract_ends(k) > dsdn_contract_ends(longest)))
                longest = k;
        if (!longest) continue;
        if (!listing->place_cnt || owned_contract_end(s, longest) > s->deployment.ends_ms)
            s->deployment.ends_ms = owned_contract_end(s, longest);
        memcpy(listing->places[listing->place_cnt].node, longest->node, 32);
        memcpy(listing->places[listing->place_cnt++].contract, longest->contract, 32);
    }
    list_holders(s, &before, listing);
}

static int order(struct owned *s, void *argument, struct dsdn_error *error)
{
    const struct slot_plan *plan = argument;
    struct dsdn_ev_order_posted orders[SERVICE_NODES_MAX];
    struct agent_event events[SERVICE_NODES_MAX];
    uint32_t cnt = 0;
    for (const struct slot_choice *c = plan->choices; c < plan->choices + plan->cnt; c++) {
        orders[cnt] = (struct dsdn_ev_order_posted){.id = s->id,
                                                    .programs = 1,
                                                    .images = 1,
                                                    .tier = c->candidate.offer.tier,
                                                    .slots = 1,
                                                    .hours = (uint16_t)c->hours,
                                                    .price = {0, c->candidate.offer.price},
                                                    .node = c->candidate.node};
        events[cnt] = (struct agent_event){dsdn_EVENT_order_posted, &orders[cnt]};
        cnt += c->hours > 0;
    }
    int rc = cnt ? agent_do_all(s->client, events, cnt, error) : DSDN_OK;
    if (rc && !agent_decided(s->client)) return rc;
    list_places(s, plan);
    return s->deployment.service.place_cnt == plan->cnt
               ? DSDN_OK
               : dsdn_fail(error, DSDN_E_AGAIN, "an offer was no longer available");
}

int owned_buy(struct owned *s, const struct slot_plan *plan, struct dsdn_error *error)
{
    int rc = agent_begin_light(s->client, AGENT_WRITES, error);
    return rc ? rc : agent_end_light(s->client, owned_shielded(s, order, (void *)plan, error), error);
}

/* ---- cancelling ---- */

static uint32_t find_unlisted(const struct owned *s, struct dsdn_row_contract contracts[OWNED_NODES_MAX])
{
    uint32_t kept = 0, cnt = owned_contracts(s, contracts);
    for (uint32_t i = 0; i < cnt; i++) {
        bool stays = owned_hours_left(s, &contracts[i]) == 1;
        for (uint32_t j = 0; j < s->listed.place_cnt; j++)
            stays |= dsdn_equal32(s->listed.places[j].contract, contracts[i].contract);
        if (!stays) contracts[kept++] = contracts[i];
    }
    return kept;
}

static int cancel(struct owned *s, struct dsdn_error *error)
{
    struct dsdn *a = s->client;
    struct dsdn_row_contract contracts[OWNED_NODES_MAX];
    struct dsdn_ev_contract_cancelled cancellations[OWNED_NODES_MAX];
    struct agent_event events[OWNED_NODES_MAX];
    uint32_t cnt = find_unlisted(s, contracts);
    uint64_t refund = 0;
    if (!cnt) return DSDN_OK;
    for (uint32_t i = 0; i < cnt; i++) {
        cancellations[i].contract = contracts[i].contract;
        events[i] = (struct agent_event){dsdn_EVENT_contract_cancelled, &cancellations[i]};
        refund += contracts[i].price * (owned_hours_left(s, &contracts[i]) - 1);
    }
    int rc = agent_do_all(a, events, cnt, error);
    if (rc && (!agent_decided(a) || find_unlisted(s, contracts))) return rc;
    agent_info(a, TR(a, "cancelled %s; %s tokens came back"), TR_COUNTED(a, cnt, "contract", "contracts"),
               OWNED_TOKENS(refund));
    return DSDN_OK;
}

int owned_cancel_unlisted(struct owned *s, struct dsdn_error *error)
{
    int rc = agent_begin_light(s->client, AGENT_WRITES, error);
    if (rc) return rc;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int unset = owned_set_renewals(s, &why); /* the refund may have to pay for this */
    rc = cancel(s, error);
    if (!rc && unset) rc = unset == DSDN_E_INTERRUPTED ? client_fail(error, &why) : owned_set_renewals(s, error);
    return agent_end_light(s->client, rc, error);
}
