/* renewals.c: has the log renew a service's contracts from the owner's account (docs/rules/book.md).
 *
 * There is one renewal for each node that the service should have.  They are set only once the bucket lists
 * the contracts, so a command that is killed never leaves one behind that pays for nothing.
 *
 * A successor gets the secrets, so a renewal names the owner's choice (operators.c).  What it cannot name as
 * operators, which is everything on protocol 7, it names as the nodes that those have today. */
#include "products/compute/client/deploy/service/owned.h"

#include "client/light.h"
#include "roles/amount.h"
#include "roles/book/book.h"
#include "roles/dsdn.h"
#include "roles/registry/queries.h"
#include "roles/rules.h"
#include "roles/work/queries.h"
#include "statemachine/partial.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

enum { PRICE_RISE = 2, NODES_MAX = 16, ATTEMPTS = 3 };

struct wish {
    uint8_t order[32];
    uint64_t price;
    uint8_t nodes[NODES_MAX][32];
    uint8_t operators[DSDN_RENEWAL_OPERATORS][32];
    uint32_t node_cnt, operator_cnt, cnt;
    bool recommended;
    uint8_t tier;
    const struct dsdn_row_contract *contracts[SERVICE_NODES_MAX]; /* by place; NULL: the log finds one */
};

struct changes {
    struct dsdn_ev_renewal_set sets[2 * SERVICE_NODES_MAX];
    struct agent_event events[2 * SERVICE_NODES_MAX];
    uint8_t contracts[SERVICE_NODES_MAX][32];
    uint32_t cnt;
};

void owned_order(const struct owned *s, uint8_t order[32])
{
    dsdn_quote_key(s->client->key.public_key, s->id, order);
}

/* ---- terms ---- */

uint64_t owned_renewal_price(const struct owned *s, uint64_t price)
{
    uint64_t most = MIN(s->version.max_price, DSDN_BOOK_PRICE_MAX);
    return MAX(price, most == OWNED_MAX_PRICE ? MIN(most, PRICE_RISE * price) : most);
}

/* The quarter pays for the hours that are lost when nodes are replaced. */
uint64_t owned_renewal_limit(uint64_t price)
{
    return price * DSDN_BOOK_HOURS_MAX / 4 * 5;
}

/* ---- successors ---- */

static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

static bool has_node(const struct wish *w, const uint8_t node[32])
{
    for (uint32_t i = 0; i < w->node_cnt; i++)
        if (dsdn_equal32(w->nodes[i], node)) return true;
    return false;
}

static void accept_node(struct wish *w, const uint8_t node[32])
{
    if (!has_node(w, node) && w->node_cnt < NODES_MAX) memcpy(w->nodes[w->node_cnt++], node, 32);
}

/* Moves from the choice to the wish what a renewal can name as it is. */
static void take_operators(struct consent *rest, struct wish *w)
{
    uint32_t kept = 0;
    for (const struct consent_name *n = rest->names; n < rest->names + rest->cnt; n++)
        if (n->is_operator && w->operator_cnt < DSDN_RENEWAL_OPERATORS)
            memcpy(w->operators[w->operator_cnt++], n->id, 32);
        else
            rest->names[kept++] = *n;
    rest->cnt = kept;
    w->recommended = rest->recommended;
    rest->recommended = false;
    qsort(w->operators, w->operator_cnt, sizeof *w->operators, compare_keys);
}

/* The lowest key, so that every machine finds the same.  NULL: there is no further one. */
static const uint8_t *next_fit_node(const struct owned *s, const struct consent *c, const struct wish *w)
{
    const struct dsdn_state *state = owned_state(s);
    const struct dsdn_table *workers = dsdn_table_whole(state, dsdn_TABLE_worker);
    const uint8_t *next = NULL;
    (void)dsdn_table_whole(state, dsdn_TABLE_node);
    for (uint32_t row = 0; row < workers->row_end; row++) {
        if (!dsdn_table_live(workers, row)) continue;
        const struct dsdn_row_worker *worker = dsdn_worker_at(state, row);
        if (worker->programs == DSDN_PROGRAMS_IMAGES && worker->memory_mb >= s->version.memory_mb &&
            (!next || compare_keys(worker->node, next) < 0) && !has_node(w, worker->node) &&
            client_consent_allows(s->client, c, worker->node) &&
            !dsdn_seller_refusal(state, worker->node, agent_now(s->client)))
            next = worker->node;
    }
    return next;
}

/* Without a standby, nobody could hand the service to another node.  The present nodes are named in any case,
 * so that the service outlasts a recommendation, and no list is ever empty, which would mean any node. */
static void list_successors(const struct owned *s, const struct service_listing *present, struct wish *w)
{
    struct consent rest = client_consent_read(s->version.on);
    if (w->cnt > 1 && rest.any) return;
    for (uint32_t i = 0; i < present->place_cnt; i++) accept_node(w, present->places[i].node);
    if (w->cnt > 1) {
        if (dsdn_state_rule(owned_state(s), renewals_name_operators)) take_operators(&rest, w);
        for (const struct consent_name *n = rest.names; n < rest.names + rest.cnt; n++)
            if (!n->is_operator && client_consent_operator_of(s->client, n->id)) accept_node(w, n->id);
        for (const uint8_t *node; (rest.cnt || rest.recommended) && w->node_cnt < NODES_MAX &&
                                  (node = next_fit_node(s, &rest, w));)
            accept_node(w, node);
    }
    assert(w->node_cnt);
    qsort(w->nodes, w->node_cnt, sizeof *w->nodes, compare_keys);
    if (!w->operator_cnt && !w->recommended) w->cnt = MIN(w->cnt, w->node_cnt);
}

/* ---- contracts ---- */

/* A contract keeps the renewal that it has.  One in its last hour may have been left, and is not taken up. */
static void assign(const struct owned *s, struct wish *w)
{
    const struct dsdn_state *state = owned_state(s);
    for (int is_new = 0; is_new < 2; is_new++)
        for (uint32_t i = 0; i < s->listed.place_cnt; i++) {
            const struct dsdn_row_contract *k = dsdn_contract_running(state, s->listed.places[i].contract);
            uint32_t place = 0;
            if (!k) continue;
            w->price = MAX(w->price, owned_renewal_price(s, k->price));
            w->tier = k->tier;
            for (const struct dsdn_row_renewal *r; place < SERVICE_NODES_MAX; place++)
                if ((r = service_renewal(state, w->order, place)) && dsdn_equal32(r->contract, k->contract))
                    break;
            if (is_new != (place == SERVICE_NODES_MAX)) continue;
            if (is_new && (k->declined || owned_hours_left(s, k) <= 1)) continue;
            if (is_new) place = w->contracts[0] != NULL;
            assert(!w->contracts[place]);
            w->contracts[place] = k;
        }
}

/* ---- what has to change ---- */

static struct dsdn_ev_renewal_set *add_change(const struct owned *s, struct changes *c, uint32_t place)
{
    static const uint8_t none[32];
    struct dsdn_ev_renewal_set *e = &c->sets[c->cnt];
    *e = (struct dsdn_ev_renewal_set){.id = s->id, .place = (uint8_t)place, .contract = none};
    c->events[c->cnt++] = (struct agent_event){dsdn_EVENT_renewal_set, e};
    return e;
}

static bool has_terms(const struct owned *s, const struct dsdn_row_renewal *r, const struct wish *w)
{
    bool same = r->price == w->price && r->memory_mb == s->version.memory_mb && r->nodes_cnt == w->node_cnt &&
                r->limit == owned_renewal_limit(w->price) && r->hours <= s->version.hours;
    same = same && r->recommended == w->recommended && r->operators_len == 32 * w->operator_cnt &&
           memcmp(r->operators, w->operators, r->operators_len) == 0;
    for (uint32_t i = 0; same && i < w->node_cnt; i++) {
        uint32_t row = dsdn_node_find(owned_state(s), w->nodes[i]), at = 0;
        while (at < r->nodes_cnt && r->nodes[at] != row) at++;
        same = at < r->nodes_cnt;
    }
    return same;
}

static void name_successors(const struct wish *w, struct dsdn_ev_renewal_set *e)
{
    e->nodes = (struct dsdn_list){(const uint8_t *)w->nodes, w->node_cnt, 32 * w->node_cnt};
    e->operators = (struct dsdn_list){(const uint8_t *)w->operators, w->operator_cnt, 32 * w->operator_cnt};
    e->recommended = w->recommended;
}

/* Only offers of at least a renewal's hours suit it, so a vacant one asks for few. */
static void plan_place(const struct owned *s, const struct wish *w, uint32_t place, struct changes *c)
{
    const struct dsdn_row_renewal *r = service_renewal(owned_state(s), w->order, place);
    const struct dsdn_row_contract *k = w->contracts[place];
    bool stays = r && (k ? dsdn_equal32(r->contract, k->contract) : dsdn_zero32(r->contract));
    if (stays && has_terms(s, r, w)) return;
    if (r && !k && !stays) (void)add_change(s, c, place);
    uint64_t hours = stays ? r->hours : k ? dsdn_book_term(k->hours) : SLOT_HOURS_MIN;
    struct dsdn_ev_renewal_set *e = add_change(s, c, place);
    e->limit.units = owned_renewal_limit(w->price);
    e->price.units = w->price;
    e->programs = DSDN_PROGRAMS_IMAGES;
    e->tier = k ? k->tier : w->tier;
    e->slots = e->apart = 1;
    e->hours = (uint16_t)MAX(MIN(hours, s->version.hours), SLOT_HOURS_MIN);
    e->memory_mb = (uint32_t)s->version.memory_mb;
    name_successors(w, e);
    if (k && !stays) e->contract = memcpy(c->contracts[place], k->contract, 32);
}

static void plan_changes(const struct owned *s, struct wish *w, struct changes *c)
{
    *w = (struct wish){.cnt = 0};
    c->cnt = 0;
    owned_order(s, w->order);
    if (s->listed.place_cnt && !dsdn_zero32(s->listed.order)) {
        w->cnt = MAX(s->listed.place_cnt, MIN(intent_compile(s->deployment.intent).nodes, SERVICE_NODES_MAX));
        list_successors(s, &s->listed, w);
        assign(s, w);
        if (!w->price || !s->version.manifest_len) return; /* nothing is known to base new terms on */
    }
    uint32_t vacant = w->cnt;
    for (uint32_t place = 0; place < SERVICE_NODES_MAX; place++) vacant -= w->contracts[place] != NULL;
    for (uint32_t place = 0; place < SERVICE_NODES_MAX; place++) {
        bool searches = !w->contracts[place] && vacant;
        vacant -= searches;
        if (w->contracts[place] || searches)
            plan_place(s, w, place, c);
        else if (service_renewal(owned_state(s), w->order, place))
            (void)add_change(s, c, place);
    }
}

/* A vacant renewal searches ever more rarely, and does not notice when the account can pay again. */
static bool oversleeps(const struct owned *s, const struct dsdn_row_renewal *r)
{
    const struct dsdn_state *state = owned_state(s);
    uint64_t now_ms = agent_now(s->client), hour_ms = dsdn_whole(DSDN_SETTING(state, contract_hour_ms));
    return dsdn_zero32(r->contract) && r->review_ms > dsdn_clock_at(state, now_ms) + hour_ms &&
           dsdn_renewal_budget(state, r, now_ms) > r->price * r->slots;
}

static void repeat_terms(const struct dsdn_state *state, const struct dsdn_row_renewal *r,
                         uint8_t nodes[NODES_MAX][32], struct dsdn_ev_renewal_set *e)
{
    assert(r->nodes_cnt <= NODES_MAX);
    for (uint32_t i = 0; i < r->nodes_cnt; i++) memcpy(nodes[i], dsdn_node_at(state, r->nodes[i])->id, 32);
    qsort(nodes, r->nodes_cnt, sizeof *nodes, compare_keys);
    e->nodes = (struct dsdn_list){(const uint8_t *)nodes, r->nodes_cnt, 32u * r->nodes_cnt};
    e->operators = (struct dsdn_list){r->operators, r->operators_len / 32u, r->operators_len};
    e->recommended = r->recommended;
    e->limit.units = r->limit;
    e->price.units = r->price;
    e->programs = r->programs;
    e->tier = r->tier;
    e->slots = r->slots;
    e->hours = r->hours;
    e->cpu = r->cpu;
    e->memory_mb = r->memory_mb;
    e->apart = r->apart;
}

int owned_wake_renewals(struct owned *s, struct dsdn_error *error)
{
    uint8_t order[32], nodes[SERVICE_NODES_MAX][NODES_MAX][32];
    struct changes changes = {.cnt = 0};
    owned_order(s, order);
    for (uint32_t place = 0; place < SERVICE_NODES_MAX; place++) {
        const struct dsdn_row_renewal *r = service_renewal(owned_state(s), order, place);
        if (r && oversleeps(s, r))
            repeat_terms(owned_state(s), r, nodes[place], add_change(s, &changes, place));
    }
    return changes.cnt ? agent_do_all(s->client, changes.events, changes.cnt, error) : DSDN_OK;
}

/* The log may replace a contract while the transaction is on its way. */
int owned_set_renewals(struct owned *s, struct dsdn_error *error)
{
    struct changes changes;
    struct wish wish;
    for (int attempt = 1;; attempt++) {
        service_listing_follow(owned_state(s), &s->listed);
        plan_changes(s, &wish, &changes);
        int rc = changes.cnt ? agent_do_all(s->client, changes.events, changes.cnt, error) : DSDN_OK;
        if (!rc) rc = owned_wake_renewals(s, error);
        if (!rc) service_listing_follow(owned_state(s), &s->listed);
        if (!rc || !agent_decided(s->client) || attempt == ATTEMPTS) return rc;
    }
}

/* ---- before a rollout ---- */

static bool is_outsider(const struct owned *s, const struct consent *c, const uint8_t node[32])
{
    return !client_consent_allows(s->client, c, node) && !owned_lists(&s->deployment.service, node);
}

static bool takes_outsiders(const struct owned *s, const struct consent *c, const struct dsdn_row_renewal *r)
{
    bool takes = dsdn_renewal_takes_any_node(r) || (r->recommended && !c->recommended);
    for (uint32_t at = 0; at < r->operators_len; at += 32)
        takes |= !client_consent_has_name(c, r->operators + at, true);
    for (uint32_t i = 0; i < r->nodes_cnt; i++)
        takes |= is_outsider(s, c, dsdn_node_at(owned_state(s), r->nodes[i])->id);
    return takes;
}

/* A renewal whose contract is later than the new ones keeps its node in place (places.h), so that one ends.
 * So does a vacant one, which would search at once.  The end of the rollout sets both anew. */
static void plan_limits(const struct owned *s, const struct wish *w, uint8_t nodes[NODES_MAX][32],
                        struct changes *c)
{
    const struct consent consent = client_consent_read(s->version.on);
    struct service_listing followed = s->deployment.service;
    service_listing_follow(owned_state(s), &followed);
    for (uint32_t place = 0; place < SERVICE_NODES_MAX; place++) {
        const struct dsdn_row_renewal *r = service_renewal(owned_state(s), w->order, place);
        const struct dsdn_row_contract *k = r ? dsdn_contract_running(owned_state(s), r->contract) : NULL;
        const bool intrudes = k && owned_lists(&followed, k->node) && is_outsider(s, &consent, k->node);
        if (!r || (!intrudes && !takes_outsiders(s, &consent, r))) continue;
        struct dsdn_ev_renewal_set *e = add_change(s, c, place);
        if (!k || intrudes) continue;
        repeat_terms(owned_state(s), r, nodes, e);
        name_successors(w, e);
    }
}

static int limit_renewals(struct owned *s, struct dsdn_error *error)
{
    for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
        uint8_t replaced_nodes[NODES_MAX][32];
        struct wish wish = {.cnt = s->deployment.service.place_cnt};
        struct changes changes = {.cnt = 0};
        owned_order(s, wish.order);
        list_successors(s, &s->deployment.service, &wish);
        plan_limits(s, &wish, replaced_nodes, &changes);
        if (!changes.cnt) return DSDN_OK;
        const int rc = agent_do_all(s->client, changes.events, changes.cnt, error);
        if (rc && (!agent_decided(s->client) || attempt == ATTEMPTS - 1)) return rc;
    }
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log keeps giving %s to operators that were never chosen",
                     s->name);
}

int owned_limit_renewals(struct owned *s, struct dsdn_error *error)
{
    if (client_consent_read(s->version.on).any) return DSDN_OK;
    const int rc = agent_begin_light(s->client, AGENT_WRITES, error);
    return rc ? rc : agent_end_light(s->client, limit_renewals(s, error), error);
}

/* ---- reports ---- */

struct owned_renewals owned_renewals(const struct owned *s)
{
    struct owned_renewals sum = {.cnt = 0};
    uint8_t order[32];
    owned_order(s, order);
    for (uint32_t place = 0; place < SERVICE_NODES_MAX; place++) {
        const struct dsdn_row_renewal *r = service_renewal(owned_state(s), order, place);
        if (!r) continue;
        sum.cnt++;
        sum.vacant_cnt += dsdn_zero32(r->contract);
        if (oversleeps(s, r)) sum.wakes_ms = dsdn_clock_wall(owned_state(s), r->review_ms);
        sum.limit = dsdn_capped_add(sum.limit, r->limit);
        sum.price = MAX(sum.price, r->price);
        sum.takes_any_node |= dsdn_renewal_takes_any_node(r);
        sum.is_outbid |= !dsdn_zero32(r->contract) && r->asked > r->price;
    }
    return sum;
}

static void tell_limits(const struct owned *s)
{
    const struct dsdn *a = s->client;
    const struct owned_renewals renewals = owned_renewals(s);
    if (!renewals.cnt || !owned_data_limit(s))
        agent_warn(a, TR(a, "warning: %s does not renew from your account; run `dsdn service renew %s`"),
                   s->name, s->name);
    else
        agent_warn(
            a,
            TR(a,
               "%s renews from your account until you stop it, for at most %s tokens in 30 days for nodes, and %s for saves"),
            s->name, OWNED_TOKENS(renewals.limit), OWNED_TOKENS(owned_data_limit(s)));
    owned_warn_of_key(s);
}

void owned_tell_limits(struct owned *s)
{
    if (agent_begin_light(s->client, AGENT_READS, NULL)) return;
    tell_limits(s);
    (void)agent_end_light(s->client, DSDN_OK, NULL); /* the command has succeeded without it */
}
