/* choose.c: gathers the candidates for a plan from the order book, and asks the chosen ones whether they
 * live.  Only nodes of chosen operators are candidates (operators.c). */
#include "products/compute/client/deploy/service/contact.h"

#include "client/money/fee.h"
#include "products/compute/client/work/terms.h"
#include "roles/amount.h"
#include "roles/book/book.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/work/queries.h"
#include "statemachine/partial.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    CANDIDATES_MAX = 256,
    SHELF_CANDIDATES = 24, /* the cheapest of each tier and term ... */
    SHELF_ROWS = 1024,     /* ... among so many offers of chosen operators */
    ASKED_MAX = OWNED_NODES_MAX / 2, /* nodes, after which no more are tried for the sake of `outbound` */
    OFFERS_MS = 15000,
    RESTART_MS = 5000, /* that a listed node gets to answer again */
    PAYLOAD_LEN = 120, /* of an order, at most */
    RENEWAL_LEN = 880,
    SPARE_COMMITS = 4  /* for the deployment's own bucket */
};

struct market {
    struct owned *service;
    struct consent consent;
    bool seeks_strangers; /* the candidates are the nodes that `consent` does not allow */
    bool has_strangers;   /* one of those has an offer or a contract */
    struct slot_wish wish;
    struct slot_candidate candidates[CANDIDATES_MAX];
    size_t cnt;
    uint32_t most_memory_mb; /* of the nodes that are too small */
    uint64_t least_price;    /* of the offers that are too expensive; 0: none */
};

/* ---- candidates ---- */

static bool are_related(const void *self, const uint8_t a[32], const uint8_t b[32])
{
    return dsdn_chain_affinity(owned_state(self), a, b) & DSDN_AFFINE_SAME_OWNER;
}

static bool has_new_outbound(const struct owned *s)
{
    uint8_t hash[32];
    dsdn_sha256((const uint8_t *)s->version.outbound, strlen(s->version.outbound), hash);
    return !dsdn_equal32(hash, s->outbound_hash);
}

/* A move costs tokens and a new key, so only `renew` and a change of `outbound` leave a node for its refusal. */
static enum slot_calls calls_of(const struct owned *s, const uint8_t node[32])
{
    const enum slot_calls calls = owned_calls(s, node);
    if (!*s->version.outbound || (owned_lists(&s->listed, node) && !s->seeks_calls && !has_new_outbound(s)))
        return SLOT_CALLS_ALLOWED;
    return calls == SLOT_CALLS_UNASKED && s->node_cnt >= ASKED_MAX ? SLOT_CALLS_REFUSED : calls;
}

static bool is_admitted(struct market *m, const uint8_t node[32])
{
    const struct owned *s = m->service;
    const bool is_chosen = client_consent_allows(s->client, &m->consent, node) || (s->only_renews && owned_has_service(s, node));
    m->has_strangers |= !is_chosen;
    return is_chosen != m->seeks_strangers;
}

static struct slot_candidate *candidate_of(struct market *m, const uint8_t node[32])
{
    const struct owned *s = m->service;
    const struct dsdn_state *state = owned_state(s);
    for (size_t i = 0; i < m->cnt; i++)
        if (dsdn_equal32(m->candidates[i].node, node)) return &m->candidates[i];
    if (m->cnt == CANDIDATES_MAX || !is_admitted(m, node)) return NULL;
    uint32_t worker_row = dsdn_worker_find(state, node), node_row = dsdn_node_find(state, node),
             seller_row = dsdn_seller_find(state, node);
    if (worker_row == DSDN_NO_ROW || node_row == DSDN_NO_ROW) return NULL;
    const struct dsdn_row_worker *worker = dsdn_worker_at(state, worker_row);
    if (worker->memory_mb < s->version.memory_mb) {
        m->most_memory_mb = MAX(m->most_memory_mb, worker->memory_mb);
        return NULL;
    }
    struct slot_candidate *c = &m->candidates[m->cnt++];
    *c = (struct slot_candidate){.health = owned_health(s, node),
                                 .calls = calls_of(s, node),
                                 .listed = owned_lists(&s->listed, node),
                                 .is_pinned = dsdn_equal32(s->pinned, node),
                                 .sold =
                                     seller_row == DSDN_NO_ROW ? 0 : dsdn_seller_at(state, seller_row)->sold};
    memcpy(c->node, node, 32);
    memcpy(c->operator, dsdn_node_at(state, node_row)->operator, 32);
    return c;
}

static void add_offers(struct market *m, struct dsdn_walk *walk)
{
    const struct owned *s = m->service;
    uint64_t now_ms = agent_now(s->client);
    size_t enough = m->cnt + SHELF_CANDIDATES;
    for (uint32_t seen = 0, row; seen < SHELF_ROWS && m->cnt < enough && (row = dsdn_walk_next(walk)) != DSDN_NO_ROW;) {
        const struct dsdn_row_quote *q = dsdn_quote_at(owned_state(s), row);
        if (!is_admitted(m, q->owner)) continue; /* strangers cannot hide the others behind cheap offers */
        seen++;
        const struct slot_offer offer = {q->price, q->hours, q->tier};
        if (q->side != DSDN_QUOTE_OFFER || q->programs != DSDN_PROGRAMS_IMAGES || q->expiry <= now_ms)
            continue;
        struct slot_candidate *c =
            dsdn_seller_refusal(owned_state(s), q->owner, now_ms) ? NULL : candidate_of(m, q->owner);
        if (!c || are_related(s, c->operator, s->client->key.public_key)) continue;
        if (q->price > m->wish.max_price && (!m->least_price || q->price < m->least_price))
            m->least_price = q->price;
        if (slot_offer_is_better(&offer, &c->offer, &m->wish)) c->offer = offer;
    }
}

static bool is_renewed(const struct owned *s, const struct dsdn_row_contract *k)
{
    for (uint32_t place = 0; place < SERVICE_NODES_MAX; place++) {
        const struct dsdn_row_renewal *r = service_renewal(owned_state(s), k->order_key, place);
        if (r && dsdn_equal32(r->contract, k->contract)) return r->asked <= r->price;
    }
    return false;
}

static void gather(struct market *m)
{
    struct owned *s = m->service;
    struct dsdn_row_contract contracts[OWNED_NODES_MAX];
    struct dsdn_walk walk;
    m->cnt = 0;
    m->has_strangers = false;
    if (!m->consent.any) (void)dsdn_table_whole(owned_state(s), dsdn_TABLE_node); /* in one round trip */
    service_listing_follow(owned_state(s), &s->listed);
    for (uint32_t i = 0; i < s->listed.place_cnt; i++) (void)candidate_of(m, s->listed.places[i].node);
    for (uint32_t i = owned_contracts(s, contracts); i--;) {
        struct slot_candidate *c = candidate_of(m, contracts[i].node);
        if (!c || owned_hours_left(s, &contracts[i]) <= c->hours_left) continue;
        c->hours = contracts[i].hours;
        c->price = contracts[i].price;
        c->renews = is_renewed(s, &contracts[i]);
        c->hours_left = owned_hours_left(s, &contracts[i]);
    }
    for (size_t i = 0; i < m->cnt; i++) {
        dsdn_quotes_of_owner(&walk, owned_state(s), m->candidates[i].node);
        add_offers(m, &walk);
    }
    for (enum dsdn_tier tier = 0; tier < DSDN_TIER_CNT; tier++)
        for (uint16_t hours = SLOT_HOURS_MIN; hours <= DSDN_BOOK_HOURS_MAX;
             hours = (uint16_t)(dsdn_book_term(hours) + 1)) {
            dsdn_quotes_of_side(&walk, owned_state(s), DSDN_QUOTE_OFFER, DSDN_PROGRAMS_IMAGES, tier, hours);
            add_offers(m, &walk);
        }
}

/* Without one, waiting for offers is in vain. */
static bool has_chosen_worker(const struct market *m, const struct slot_plan *plan)
{
    const struct owned *s = m->service;
    const struct dsdn_table *workers = m->consent.any ? NULL : dsdn_table_whole(owned_state(s), dsdn_TABLE_worker);
    for (uint32_t row = 0; workers && row < workers->row_end; row++) {
        if (!dsdn_table_live(workers, row)) continue;
        const uint8_t *node = dsdn_worker_at(owned_state(s), row)->node;
        if (client_consent_allows(s->client, &m->consent, node) && !(plan->cnt && dsdn_equal32(node, plan->choices[0].candidate.node))) return true;
    }
    return !workers;
}

/* The best node of an operator that is not chosen, to go with the plan.  It is told nothing yet. */
static bool find_stranger(const struct market *m, const struct slot_plan *plan, uint8_t node[32])
{
    struct market others = {.service = m->service, .consent = m->consent, .seeks_strangers = true, .wish = m->wish};
    size_t kept = 0;
    others.wish.nodes = 1;
    gather(&others);
    for (size_t i = 0; i < others.cnt; i++)
        if (!plan->cnt || !are_related(m->service, others.candidates[i].operator, plan->choices[0].candidate.operator))
            others.candidates[kept++] = others.candidates[i];
    const struct slot_plan best = slot_plan_make(others.candidates, kept, &others.wish);
    if (best.cnt) memcpy(node, best.choices[0].candidate.node, 32);
    return best.cnt;
}

/* ---- asking ---- */

static int probe(struct contact *contact, const struct slot_candidate *c, struct dsdn_error *error)
{
    struct owned *s = contact->service;
    struct contact_answer answer;
    int rc = DSDN_OK;
    memcpy(answer.node, c->node, 32);
    for (uint64_t end = clock_ticks() + (c->listed ? RESTART_MS : 0); !rc;
         rc = contact_pause(contact, CONTACT_POLL_MS, error)) {
        rc = contact_ask(contact, SERVICE_PROBE, (struct dsdn_view){NULL, 0}, &answer, 1, error);
        if (rc || contact_reached(&answer) || clock_ticks() >= end) break;
    }
    if (rc) return rc;
    owned_set_health(s, c->node,
                     !contact_reached(&answer)    ? SLOT_SILENT
                     : answer.status.probe.faulty ? SLOT_FAULTY
                                                  : SLOT_ANSWERS);
    if (!contact_reached(&answer))
        client_notice(&s->client->options, c->listed ? DSDN_NOTICE_WARNING : DSDN_NOTICE_INFO,
                      TR(s->client, "node %s does not answer: %s"), OWNED_NODE(c->node), answer.reason);
    return DSDN_OK;
}

static bool is_unasked(const struct slot_candidate *c)
{
    return c->health == SLOT_UNASKED || (c->health < SLOT_SILENT && c->calls == SLOT_CALLS_UNASKED);
}

static int ask(struct contact *contact, const struct slot_candidate *c, struct dsdn_error *error)
{
    struct owned *s = contact->service;
    struct contact_calls calls;
    int rc = c->health == SLOT_UNASKED ? probe(contact, c, error) : DSDN_OK;
    if (rc || !*s->version.outbound || owned_health(s, c->node) >= SLOT_SILENT) return rc;
    if (!(rc = contact_ask_calls(contact, c->node, &calls, error))) owned_set_calls(s, c->node, calls.verdict);
    return rc;
}

static int check_nodes(struct contact *contact, const struct slot_plan *plan, struct dsdn_error *error)
{
    enum slot_calls verdict;
    int rc = DSDN_OK;
    for (const struct slot_choice *c = plan->choices; !rc && c < plan->choices + plan->cnt; c++)
        if (c->candidate.health < SLOT_SILENT) rc = contact_check_node(contact, c->candidate.node, &verdict, error);
    return rc;
}

static int find_plan(struct market *m, struct contact *contact, struct slot_plan *plan,
                     struct dsdn_error *error)
{
    for (;;) {
        uint32_t i = 0;
        gather(m);
        *plan = slot_plan_make(m->candidates, m->cnt, &m->wish);
        while (i < plan->cnt && !is_unasked(&plan->choices[i].candidate)) i++;
        int rc = i < plan->cnt ? ask(contact, &plan->choices[i].candidate, error) : DSDN_OK;
        if (rc || i == plan->cnt) return rc;
    }
}

/* Nodes take a moment to offer a slot that has become free. */
static int await_plan(struct market *m, struct contact *contact, struct slot_plan *plan,
                      struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint64_t end = clock_ticks() + OFFERS_MS; !rc && !(rc = find_plan(m, contact, plan, error));) {
        if (plan->cnt == m->wish.nodes || clock_ticks() > end) break;
        if (m->service->listed.place_cnt || m->least_price || m->most_memory_mb) break;
        if (!has_chosen_worker(m, plan) && (plan->cnt || m->has_strangers)) break;
        rc = contact_pause(contact, CONTACT_POLL_MS, error);
    }
    return rc;
}

/* A memory that the project does not set gives way to what the nodes have. */
static int await_sized_plan(struct market *m, struct contact *contact, struct slot_plan *plan,
                            struct dsdn_error *error)
{
    struct owned *s = m->service;
    int rc = await_plan(m, contact, plan, error);
    if (rc || plan->cnt || !s->least_memory_mb || m->most_memory_mb < s->least_memory_mb) return rc;
    s->version.memory_mb = m->most_memory_mb;
    s->version.is_sized = 1;
    m->most_memory_mb = 0;
    agent_info(s->client, TR(s->client, "%s gets %u MiB of memory, the most that a node offers"), s->name,
               (unsigned)s->version.memory_mb);
    return await_plan(m, contact, plan, error);
}

/* The user is asked only for places that the chosen operators cannot fill. */
static int await_accepted_plan(struct market *m, struct contact *contact, struct slot_plan *plan, struct dsdn_error *error)
{
    struct owned *s = m->service;
    uint8_t node[32];
    int rc = await_sized_plan(m, contact, plan, error);
    while (!rc && plan->cnt < m->wish.nodes && owned_can_ask(s, &m->consent) && find_stranger(m, plan, node)) {
        rc = owned_ask_about(s, &m->consent, node, error);
        if (!rc && !s->has_declined) rc = find_plan(m, contact, plan, error);
    }
    return !rc && !plan->cnt && s->has_declined ? dsdn_fail(error, DSDN_E_INTERRUPTED, "no node got the service") : rc;
}

static int apply_terms(struct owned *s, const struct slot_plan *plan, struct dsdn_error *error)
{
    uint64_t price = 0;
    s->planned_cnt = s->layer_reads.readers = plan->cnt;
    if (!s->file_bytes) return DSDN_OK;
    for (const struct slot_choice *c = plan->choices; c < plan->choices + plan->cnt; c++)
        price = MAX(price, c->hours ? c->candidate.offer.price : c->candidate.price);
    int rc = owned_fit_max_cost(s, price, error);
    s->file_bytes = 0;
    return rc;
}

/* ---- telling ---- */

static int explain_shortage(const struct market *m, struct dsdn_error *error)
{
    const struct service_version *v = &m->service->version;
    if (m->least_price)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "the cheapest free slot costs %s tokens an hour, and the limit is %s; raise %s in " INTENT_FILE
            " and deploy",
            OWNED_TOKENS(m->least_price), OWNED_TOKENS(v->max_price),
            m->service->deployment.max_cost ? "`max_cost` or `max_price`" : "`max_price`");
    if (m->most_memory_mb)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "the service needs %u MiB, and the largest free slot has %u; lower `memory` in " INTENT_FILE,
            (unsigned)v->memory_mb, m->most_memory_mb);
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "no reachable node of another owner%s offers a slot for images for a day or more; `dsdn market book` lists the offers",
        m->has_strangers ? ", among those that are recommended or chosen with --on," : "");
}

/* Without a plan.  It is the user's turn if nobody is chosen who could ever have a slot. */
static int explain_failure(const struct market *m, const struct slot_plan *plan, struct dsdn_error *error)
{
    const struct owned *s = m->service;
    char command[DEPLOY_NAME_CAP + 32] = "deploy";
    if (!m->has_strangers || has_chosen_worker(m, plan)) return explain_shortage(m, error);
    if (s->deployed) (void)snprintf(command, sizeof command, "service %s %s", s->listed.place_cnt ? "renew" : "start", s->name);
    return dsdn_fail(error, s->only_renews ? DSDN_E_INCOMPLETE : DSDN_E_USAGE,
                     "an operator can read the secrets and the data of %s, and none with a slot is recommended by the network or chosen by you; "
                     "choose with `dsdn %s --on NODE`, `--on OPERATOR` or `--on any`; `dsdn market workers` lists them",
                     s->name, command);
}

static void tell_renewal(const struct market *m, const struct slot_plan *plan)
{
    const struct owned *s = m->service;
    const struct dsdn *a = s->client;
    uint64_t hourly = 0, most = 0;
    if (owned_renewals(s).cnt) return;
    for (const struct slot_choice *c = plan->choices; c < plan->choices + plan->cnt; c++) {
        uint64_t price = c->hours ? c->candidate.offer.price : c->candidate.price;
        hourly += price;
        most = MAX(most, owned_renewal_price(s, price));
    }
    agent_info(
        a,
        TR(a,
           "it will renew from your account: the nodes cost %s tokens in 30 days, and at most %s if prices rise to %s an hour (`max_price`)"),
        OWNED_TOKENS(hourly * DSDN_BOOK_HOURS_MAX), OWNED_TOKENS(m->wish.nodes * owned_renewal_limit(most)),
        OWNED_TOKENS(most));
    agent_info(
        a,
        TR(a,
           "its nodes may draw %s tokens in 30 days for saves (`save_limit`), and cause as much rent; a dishonest one could take both"),
        OWNED_TOKENS(owned_wanted_limit(s, true)));
}

static void tell_plan(const struct market *m, const struct slot_plan *plan)
{
    const struct owned *s = m->service;
    const struct dsdn *a = s->client;
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint64_t hour_ms = dsdn_whole(DSDN_SETTING(owned_state(s), contract_hour_ms));
    uint32_t live = 0;
    bool has_new_node = false;
    owned_mark_routine(s, true);
    for (const struct slot_choice *c = plan->choices; c < plan->choices + plan->cnt; c++) {
        live += c->candidate.health != SLOT_SILENT;
        has_new_node |= !c->candidate.listed;
        if (c->hours)
            agent_info(a, TR(a, "renting a slot of node %s until %s: %u hours at %s, or %s tokens"),
                       OWNED_NODE(c->candidate.node), OWNED_DATE(s, agent_now(a) + c->hours * hour_ms),
                       c->hours, OWNED_TOKENS(c->candidate.offer.price),
                       OWNED_TOKENS(c->hours * c->candidate.offer.price));
    }
    if (!s->listed.place_cnt)
        agent_info(
            a,
            TR(a,
               "/data holds up to %llu MiB (`disk`), and changes are saved every %llu seconds (`save_seconds`); constant changes cost up to %s tokens a day in fees and deposits"),
            (unsigned long long)service_disk_mb(s->version.disk_mb, s->version.memory_mb),
            (unsigned long long)s->version.save_s, OWNED_TOKENS(owned_busy_day_fees(s)));
    if (!s->listed.place_cnt && live > 1 && s->version.default_saves)
        agent_info(a, "%s",
                   TR(a, "while the standby keeps up, it gets changes within seconds, and saves cost a fifteenth of that"));
    tell_renewal(m, plan);
    owned_mark_routine(s, false);
    if (has_new_node)
        agent_info(
            a, "%s",
            s->deployment.spec.encrypted
                ? TR(a,
                     "the operators of its nodes can read the code, the secrets, /data and the traffic; nobody else can")
                : TR(a,
                     "the operators of its nodes can read the code, the secrets, /data and the traffic; gateways can read only the traffic"));
    if (live < m->wish.nodes && explain_shortage(m, &why))
        agent_warn(a, TR(a, "warning: %s has no standby, so it is down whenever its node is: %s"), s->name,
                   why.message);
}

static int confirm(const struct market *m, const struct slot_plan *plan, uint64_t balance,
                   struct dsdn_error *error)
{
    const struct owned *s = m->service;
    uint64_t data = owned_data_need(s);
    uint64_t fees = dsdn_row_price(owned_state(s), 2 * plan->cnt + 2) + SPARE_COMMITS * s->commit_fee +
                    client_fee_bound(s->client, dsdn_EVENT_order_posted, PAYLOAD_LEN, 2ull * plan->cnt);
    fees += client_fee_bound(s->client, dsdn_EVENT_renewal_set, RENEWAL_LEN, m->wish.nodes);
    const uint64_t reads = client_layer_reads_price(s->client, &s->layer_reads);
    const struct dsdn_price price = {.amount = plan->cost + data + reads + fees, .balance = balance};
    if (plan->cost && price.amount > balance)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "%s needs %s tokens for its nodes and for saving /data, and you have %s; no contract was bought",
            s->name, OWNED_TOKENS(price.amount), OWNED_TOKENS(balance));
    tell_plan(m, plan);
    if (!plan->cost) return DSDN_OK;
    agent_info(
        s->client,
        TR(s->client,
           "this takes up to %s tokens, plus what the nodes draw for the saves and the rent of /data; `dsdn service stop` refunds the unused hours"),
        OWNED_TOKENS(price.amount));
    return agent_confirm(s->client, &price, error);
}

/* Half of the balance stays, because the rent of all files renews from it. */
static int choose(struct owned *s, struct contact *contact, struct slot_plan *plan, struct dsdn_error *error)
{
    uint64_t balance = dsdn_chain_spendable(owned_state(s), s->client->key.public_key, agent_now(s->client));
    uint64_t hours = s->days ? 24ull * s->days : s->version.hours;
    struct market m = {.service = s,
                       .wish = {.nodes = intent_compile(s->deployment.intent).nodes,
                                .hours = (uint32_t)MIN(hours, DSDN_BOOK_HOURS_MAX),
                                .extends = s->days > 0,
                                .max_price = s->version.max_price,
                                .budget = balance / 2,
                                .related = are_related,
                                .self = s}};
    s->version.hours = m.wish.hours;
    int rc = client_market_admitted(s->client, error);
    if (!rc) rc = owned_settle_choice(s, &m.consent, error);
    if (!rc) rc = await_accepted_plan(&m, contact, plan, error);
    if (!rc) rc = check_nodes(contact, plan, error);
    if (!rc && plan->cnt) rc = apply_terms(s, plan, error);
    return rc ? rc : plan->cnt ? confirm(&m, plan, balance, error) : explain_failure(&m, plan, error);
}

int owned_choose(struct owned *s, struct slot_plan *plan, struct dsdn_error *error)
{
    struct contact contact;
    int rc = contact_open(&contact, s, error);
    return contact_close(&contact, rc ? rc : choose(s, &contact, plan, error));
}
