/* privacy_contract.c: the slot in which a private run reaches one known node. */
#include "products/compute/client/work/privacy.h"

#include "roles/book/queries.h"
#include "roles/dsdn.h"
#include "roles/work/queries.h"
#include "statemachine/partial.h"
#include "views/tokens.h"

#include <sys/param.h>

/* An order that does not wait leaves no row, so all can have this ID.  It tells these contracts from those of
 * services, which a workload would displace. */
static const uint8_t order_id[32] = "DSDN-private-run-order-v1";

enum {
    TARIFF_FACTOR = 10,
    EXACT_FACTOR = 2,      /* emulation can take longer than its limit in seconds */
    SETUP_SHARE = 6,       /* of a contract's hour, for getting started */
    REUSE_MS = 30 * 60000, /* a new contract has at most this much to spare, and the rest of that hour */
    OFFER_WAIT_MS = 15000  /* in which a node replaces an offer that has expired */
};

struct slot_search {
    const struct dsdn *client;
    const struct dsdn_row_workload *asks;
    const struct consent *consent; /* NULL: only `node` */
    const uint8_t *node;           /* NULL: any that `consent` allows */
    uint64_t needed_ms, hour_ms;
    const struct privacy *privacy; /* whose `avoids` applies; NULL: the node is chosen already */
};

static struct slot_search search_for(const struct dsdn *a, const struct job *j, const struct consent *c,
                                     const uint8_t *node)
{
    uint64_t hour_ms = (uint64_t)DSDN_SETTING(follower_state(&a->follower), contract_hour_ms);
    uint64_t run_ms = j->asks.steps_max / 1000000 * (j->image->exact ? EXACT_FACTOR : 1);
    uint64_t setup_ms = hour_ms / SETUP_SHARE + DSDN_WORK_TRIES * client_job_transfer_ms(j, a);
    return (struct slot_search){a, &j->asks, c, node, run_ms + setup_ms, hour_ms, NULL};
}

/* NULL if the node would run it. */
static const char *obstacle(const struct slot_search *search, const uint8_t node[32])
{
    const struct dsdn_state *s = follower_state(&search->client->follower);
    uint32_t row = dsdn_worker_find(s, node), registered = dsdn_node_find(s, node);
    if (row == DSDN_NO_ROW || registered == DSDN_NO_ROW ||
        dsdn_worker_at(s, row)->programs != DSDN_PROGRAMS_IMAGES)
        return "does not run images, which its operator enables with --compute-images";
    if (dsdn_work_same_owner(s, dsdn_node_at(s, registered)->operator, search->client->key.public_key))
        return "is your own, and sells no slot to its operator; use another key";
    if (!dsdn_worker_at(s, row)->on_ring) return "takes no work now";
    return dsdn_worker_fits(dsdn_worker_at(s, row), search->asks)
               ? NULL
               : "does not offer so much --memory or so many --processes";
}

static bool suits(const struct slot_search *search, const uint8_t node[32])
{
    const struct privacy *p = search->privacy;
    const bool is_chosen = search->node ? dsdn_equal32(node, search->node) : client_consent_allows(search->client, search->consent, node);
    if (!is_chosen || obstacle(search, node)) return false;
    return !p || !p->avoids || !p->avoids(p->self, node);
}

static const struct dsdn_row_contract *find_contract(const struct slot_search *search)
{
    const struct dsdn *a = search->client;
    const struct dsdn_state *s = follower_state(&a->follower);
    uint64_t reading = dsdn_clock_latest(s) + (agent_now(a) - dsdn_head(s)->time_ms);
    struct dsdn_walk walk;
    uint8_t order[32];
    dsdn_quote_key(a->key.public_key, order_id, order);
    dsdn_contracts_of_buyer(&walk, s, a->key.public_key);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        const struct dsdn_row_contract *k = dsdn_contract_at(s, row);
        if (k->state != DSDN_CONTRACT_RUNNING) break;
        if (dsdn_equal32(k->order_key, order) && dsdn_contract_ends(k) >= reading + search->needed_ms &&
            suits(search, k->node))
            return k;
    }
    return NULL;
}

static uint16_t hours_to_buy(const struct slot_search *search, const struct dsdn_row_quote *offer)
{
    uint64_t hours =
        (search->needed_ms + MIN(search->needed_ms, REUSE_MS) + search->hour_ms - 1) / search->hour_ms;
    return (uint16_t)MIN(hours, offer->hours);
}

/* The cheapest. */
static const struct dsdn_row_quote *find_offer(const struct slot_search *search)
{
    const struct dsdn_state *s = follower_state(&search->client->follower);
    const struct dsdn_table *quotes = dsdn_table_whole(s, dsdn_TABLE_quote);
    const struct dsdn_row_quote *best = NULL;
    for (uint32_t row = 0; row < quotes->row_end; row++) {
        const struct dsdn_row_quote *q = dsdn_quote_at(s, row);
        if (!dsdn_table_live(quotes, row) || q->side != DSDN_QUOTE_OFFER ||
            q->programs != DSDN_PROGRAMS_IMAGES)
            continue;
        if (q->expiry <= agent_now(search->client) || q->hours * search->hour_ms <= search->needed_ms)
            continue;
        if ((!best || q->price < best->price) && suits(search, q->owner)) best = q;
    }
    return best;
}

static int fail_without_slot(const struct slot_search *search, struct dsdn_error *error)
{
    char hex[65];
    if (!search->node)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "no node%s sells a slot for this run; --nodes 2 needs none",
                         search->consent->any ? "" : " of a recommended or chosen operator");
    const char *why = obstacle(search, search->node);
    dsdn_hex_encode(search->node, 32, hex);
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE, "node %.16s %s", hex,
        why ? why
            : "has no slot for images on offer that lasts for this run; see `dsdn market book`, or use --contract or --on any");
}

/* The node sets its price.  Without --fee, the limit is a multiple of what a busy processor costs at the
 * tariff. */
static int check_price(const struct dsdn *a, const struct job *j, uint64_t price, uint16_t hours,
                       struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_row_workload full_use = {
        .kind = DSDN_WORK_IMAGE, .cpu = 1, .steps_max = hours * UINT64_C(3600000000000)};
    char tokens[CLI_TOKENS_LEN];
    uint64_t usual = MAX(dsdn_work_worth(s, &full_use), hours * dsdn_book_least_price(s));
    if (j->options.max_fee ? price <= j->options.max_fee : price / TARIFF_FACTOR <= usual) return DSDN_OK;
    cli_tokens_text(price, tokens);
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "the node asks %s tokens for a slot, which is more than %s; --fee %s accepts that",
                     tokens, j->options.max_fee ? "--fee" : "ten times the tariff", tokens);
}

int client_privacy_choose_seller(const struct dsdn *a, const struct job *j, const struct consent *c,
                                 struct privacy *p, struct dsdn_error *error)
{
    const bool is_one_node = c->cnt == 1 && !c->names[0].is_operator && !c->any && !c->recommended;
    struct slot_search search = search_for(a, j, c, is_one_node ? c->names[0].id : NULL);
    search.privacy = p;
    const struct dsdn_row_contract *k = find_contract(&search);
    const struct dsdn_row_quote *offer = k ? NULL : find_offer(&search);
    if (!k && !offer) return fail_without_slot(&search, error);
    p->contract_price = offer ? offer->price * hours_to_buy(&search, offer) : 0;
    int rc = offer ? check_price(a, j, p->contract_price, hours_to_buy(&search, offer), error) : DSDN_OK;
    if (rc) return rc;
    memcpy(p->readers.ids[p->readers.cnt++], k ? k->node : offer->owner, 32);
    p->needs_contract = true;
    return DSDN_OK;
}

static int buy(struct dsdn *a, const struct job *j, const struct slot_search *search,
               struct dsdn_error *error)
{
    char tokens[CLI_TOKENS_LEN];
    int rc = DSDN_OK;
    for (uint64_t end = clock_ticks() + OFFER_WAIT_MS; !rc && !find_offer(search) && clock_ticks() < end;)
        rc = agent_turn(a, 200, error);
    const struct dsdn_row_quote *offer = find_offer(search);
    if (rc || !offer) return rc ? rc : fail_without_slot(search, error);
    const struct dsdn_ev_order_posted order = {.id = order_id,
                                               .programs = 1,
                                               .images = 1,
                                               .tier = offer->tier,
                                               .slots = 1,
                                               .hours = hours_to_buy(search, offer),
                                               .price = {0, offer->price},
                                               .node = search->node};
    rc = check_price(a, j, order.price.units * order.hours, order.hours, error);
    if (rc) return rc;
    agent_info(a, TR(a, "renting a slot of that node for %s, for %s tokens; later private runs reuse it"),
               TR_COUNTED(a, order.hours, "hour", "hours"),
               cli_tokens_text(order.price.units * order.hours, tokens));
    return agent_do(a, dsdn_EVENT_order_posted, &order, error);
}

int client_privacy_contract(struct dsdn *a, const struct job *j, struct work_terms *terms,
                            struct dsdn_error *error)
{
    if (!terms->privacy->needs_contract) return DSDN_OK;
    const struct slot_search search = search_for(a, j, NULL, terms->privacy->readers.ids[0]);
    int rc = find_contract(&search) ? DSDN_OK : buy(a, j, &search, error);
    const struct dsdn_row_contract *k = find_contract(&search);
    if (rc || !k) return rc ? rc : fail_without_slot(&search, error);
    memcpy(terms->contract_key, k->contract, 32);
    return DSDN_OK;
}
