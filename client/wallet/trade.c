#include "client/wallet/trade.h"

#include "products/storage/client/files/names.h"
#include "products/compute/client/work/job.h"
#include "products/compute/client/work/workloads.h"
#include "log/text/number.h"
#include "roles/book/book.h"
#include "roles/chain/price.h"
#include "roles/dsdn.h"
#include "roles/market/queries.h"
#include "roles/work/queries.h"
#include "views/address.h"
#include "views/market/market.h"

#include <strings.h>

enum { SLOTS_MAX = 16, OFFER_HOURS = 24, OFFER_MS = 86400000, NAME_MAX_LEN = 64 };

struct planning {
    struct dsdn *a;
    const struct trade_request *request;
    struct wallet_plan plan;
    struct amount typed; /* the price before conversion; the rate may change until a repetition */
    uint8_t intent[32];
    struct dsdn_error *error;
};

#define REFUSE(p, ...) dsdn_fail((p)->error, DSDN_E_USAGE, __VA_ARGS__)
#define TOKENS(units)  amount_text((struct usd_rate){0}, (units), (char[AMOUNT_TEXT_LEN]){0})

static const struct dsdn_state *state_of(const struct planning *p)
{
    return follower_state(&p->a->follower);
}

/* The wallet explains a lack of tokens better than the log's code does. */
static int finish(struct planning *p, dsdn_outcome refusal, uint32_t event, const void *fields)
{
    const struct wallet_account account = {state_of(p), p->a->key.public_key, agent_now(p->a), p->a->options.gas_price};
    if (refusal && refusal != DSDN_UNMET(BALANCE_TOO_LOW)) return wallet_refuse(refusal, p->error);
    return wallet_finish(&account, &p->plan, event, fields, p->plan.preview.amount, p->error);
}

static int read_amount(struct planning *p, const char *text, uint64_t *units)
{
    int rc = amount_parse(text, &p->typed, p->error);
    return rc ? rc : amount_units(p->typed, usd_rate_of(state_of(p), agent_now(p->a)), units, p->error);
}

/* ---- orders and offers ---- */

static int read_quote(struct planning *p, struct trade *t)
{
    const struct trade_request *r = p->request;
    uint64_t slots, longest_ms = dsdn_whole(DSDN_SETTING(state_of(p), claim_ms)) / 2, wait_ms = 1000 * r->expires_s;
    bool order = t->action == TRADE_ORDER;
    if (!text_number(r->target, &slots) || !slots || slots > SLOTS_MAX) return REFUSE(p, "give a number of slots from 1 to %d", SLOTS_MAX);
    if (!r->price || (order && !r->hours)) return REFUSE(p, "`market %s` needs %s--price for one slot and one hour", r->verb, order ? "--hours, and " : "");
    while (r->tier && t->tier < DSDN_TIER_CNT && strcasecmp(r->tier, dsdn_tier_name(t->tier)) != 0) t->tier++;
    if (t->tier == DSDN_TIER_CNT) return REFUSE(p, "--tier must be bronze, silver or gold");
    t->slots = (uint8_t)slots;
    t->hours = r->hours ? (uint16_t)r->hours : OFFER_HOURS;
    t->programs = dsdn_programs_of(r->programs, r->images);
    if (!order && t->hours != dsdn_book_term(t->hours)) return REFUSE(p, "--hours of an offer is its longest contract: 1, 24, 168 or 720");
    if (wait_ms > longest_ms) return REFUSE(p, "--expires can be at most %llu on this network", (unsigned long long)longest_ms / 1000);
    if (wait_ms && r->node) return REFUSE(p, "an order for one --node cannot wait in the book; leave out --expires");
    if (!order && !wait_ms) wait_ms = OFFER_MS < longest_ms ? OFFER_MS : longest_ms;
    t->expiry_ms = wait_ms ? agent_now(p->a) + wait_ms : 0;
    int rc = read_amount(p, r->price, &t->price);
    uint64_t least = dsdn_book_least_price(state_of(p));
    return rc || (t->price >= least && t->price <= DSDN_BOOK_PRICE_MAX) ? rc : REFUSE(p, "--price must be from %s to %s", TOKENS(least), TOKENS(DSDN_BOOK_PRICE_MAX));
}

/* Runs the log's matching on the present book. */
static void match(const struct planning *p, struct trade *t, const uint8_t node[32])
{
    const struct dsdn_state *s = state_of(p);
    struct dsdn_row_quote q = {.side = t->action == TRADE_ORDER, .programs = t->programs, .tier = t->tier, .slots = t->slots, .hours = t->hours, .price = t->price};
    struct dsdn_matches matches;
    memcpy(q.owner, p->a->key.public_key, 32);
    dsdn_book_match(s, &q, node, agent_now(p->a), &matches);
    for (uint32_t i = 0; i < matches.cnt; i++) {
        const struct dsdn_row_quote *rests = dsdn_quote_at(s, matches.list[i].row);
        t->matched_slots += matches.list[i].slots;
        t->matched_value = dsdn_capped_add(t->matched_value, rests->price * matches.list[i].slots * (q.side ? q.hours : rests->hours));
    }
}

/* The intent covers what was asked for.  The ID also has the nonce, so that the same can be asked for again. */
static void name_quote(struct planning *p, const uint8_t node[32], uint8_t id[32])
{
    const struct trade *t = &p->plan.preview.trade;
    uint8_t bytes[54] = {(uint8_t)t->action, t->programs, t->tier, t->slots};
    dsdn_store16(bytes + 4, t->hours);
    dsdn_store64(bytes + 6, p->typed.value);
    memcpy(bytes + 14, node, 32);
    bytes[46] = p->typed.unit == AMOUNT_USD;
    dsdn_sha256(bytes, sizeof bytes, p->intent);
    dsdn_store64(bytes + 46, agent_next(p->a, p->a->key.public_key));
    dsdn_sha256(bytes, sizeof bytes, id);
    dsdn_quote_key(p->a->key.public_key, id, p->plan.preview.target);
}

static int find_node(const struct planning *p, uint8_t node[32])
{
    uint32_t row;
    int rc = market_find(state_of(p), dsdn_TABLE_worker, "worker", p->request->node, &row, p->error);
    if (!rc) memcpy(node, dsdn_worker_at(state_of(p), row)->node, 32);
    return rc;
}

static int plan_order(struct planning *p)
{
    struct preview *v = &p->plan.preview;
    struct trade *t = &v->trade;
    uint8_t id[32], node[32] = {0};
    int rc = client_market_admitted(p->a, p->error);
    if (!rc) rc = read_quote(p, t);
    if (rc || (p->request->node && (rc = find_node(p, node)))) return rc;
    match(p, t, node);
    name_quote(p, node, id);
    if (!t->matched_slots && !t->expiry_ms)
        return dsdn_fail(p->error, DSDN_E_INCOMPLETE,
                         "no %s offer %s covers %s at that price.  `dsdn market book` lists "
                         "the offers, whose class --linux or --images must match, and --expires lets an order wait",
                         dsdn_tier_name(t->tier), p->request->images ? "with images" : t->programs ? "with Linux programs" : "without Linux programs",
                         COUNTED(t->hours, "hour", "hours"));
    uint64_t slot = t->price * t->hours, waiting = t->expiry_ms ? slot * (t->slots - t->matched_slots) : 0;
    v->amount = slot * t->slots;
    v->returned = v->amount - t->matched_value - waiting;
    v->fee = dsdn_row_price(state_of(p), t->slots);
    const struct dsdn_ev_order_posted e = {
        .id = id, .programs = t->programs != 0, .images = p->request->images, .tier = t->tier, .slots = t->slots, .hours = t->hours, .price = {0, t->price}, .expiry = t->expiry_ms, .node = node};
    return finish(p, dsdn_order_refusal(state_of(p), p->a->key.public_key, &e, agent_now(p->a)), dsdn_EVENT_order_posted, &e);
}

static int plan_offer(struct planning *p)
{
    static const uint8_t any[32];
    struct trade *t = &p->plan.preview.trade;
    uint8_t id[32];
    if (dsdn_node_find(state_of(p), p->a->key.public_key) == DSDN_NO_ROW)
        return REFUSE(p, "a node signs its offers: name its key with --key, or let it offer by itself with `dsdn-node run --offer-price`");
    int rc = read_quote(p, t);
    if (rc) return rc;
    match(p, t, any);
    name_quote(p, any, id);
    const struct dsdn_ev_offer_posted e = {
        .id = id, .programs = t->programs != 0, .images = p->request->images, .tier = t->tier, .slots = t->slots, .hours = t->hours, .price = {0, t->price}, .expiry = t->expiry_ms};
    return finish(p, dsdn_offer_refusal(state_of(p), p->a->key.public_key, &e, agent_now(p->a)), dsdn_EVENT_offer_posted, &e);
}

/* ---- cancelling ---- */

static int plan_contract_end(struct planning *p, const struct dsdn_row_contract *k)
{
    const struct dsdn_state *s = state_of(p);
    struct preview *v = &p->plan.preview;
    struct dsdn_row_contract shortened = *k;
    shortened.hours = (uint16_t)(dsdn_contract_elapsed(k, dsdn_clock_at(s, agent_now(p->a))) / DSDN_CONTRACT_WINDOWS + 1);
    if (!dsdn_equal32(k->buyer, p->a->key.public_key)) return REFUSE(p, "only its buyer can cancel a contract");
    if (shortened.hours >= k->hours) return REFUSE(p, "that contract has ended, or is in its last hour");
    memcpy(v->target, k->contract, 32);
    v->trade.action = TRADE_END;
    v->returned = k->price * k->slots * (uint64_t)(k->hours - shortened.hours);
    v->due_ms = dsdn_clock_wall(s, dsdn_contract_ends(&shortened));
    return finish(p, DSDN_OUTCOME_OK, dsdn_EVENT_contract_cancelled, &(struct dsdn_ev_contract_cancelled){v->target});
}

static int plan_cancel(struct planning *p)
{
    const struct dsdn_state *s = state_of(p);
    struct preview *v = &p->plan.preview;
    uint32_t row;
    if (!market_find(s, dsdn_TABLE_contract, "contract", p->request->target, &row, NULL)) return plan_contract_end(p, dsdn_contract_at(s, row));
    int rc = market_find(s, dsdn_TABLE_quote, "offer, order or contract", p->request->target, &row, p->error);
    if (rc) return rc;
    const struct dsdn_row_quote *q = dsdn_quote_at(s, row);
    if (!dsdn_equal32(q->owner, p->a->key.public_key)) return REFUSE(p, "only the key that signed an offer or order can cancel it");
    memcpy(v->target, q->quote, 32);
    v->returned = q->escrow;
    return finish(p, DSDN_OUTCOME_OK, dsdn_EVENT_quote_cancelled, &(struct dsdn_ev_quote_cancelled){v->target});
}

/* ---- challenges and models ---- */

static int plan_challenge(struct planning *p)
{
    const struct dsdn_state *s = state_of(p);
    struct preview *v = &p->plan.preview;
    int rc = client_workloads_find(p->a, p->request->target, v->target, p->error);
    if (rc) return rc;
    const struct dsdn_row_workload *w = dsdn_workload_at(s, dsdn_workload_find(s, v->target));
    if (w->kind == DSDN_WORK_MATRIX) return REFUSE(p, "a matrix product needs no vote: `dsdn result WORKLOAD --refute` checks it, and refutes it if it is wrong");
    if (!dsdn_work_voted_on(w)) return REFUSE(p, "validators vote only on Linux programs that were run by auction; watching nodes challenge WebAssembly by themselves");
    if (w->state != DSDN_WORK_DONE) return REFUSE(p, "that workload has no result");
    if (dsdn_task_disputed(s, v->target)) return REFUSE(p, "that result is challenged already");
    v->amount = dsdn_whole(DSDN_SETTING(s, challenge_bond));
    return finish(p, dsdn_task_challenge_refusal(s, p->a->key.public_key, v->target, agent_now(p->a)), dsdn_EVENT_task_challenged,
                  &(struct dsdn_ev_task_challenged){v->target});
}

/* Loads the program as whoever runs the model will. */
static int check_program(struct planning *p, const uint8_t module[32])
{
    struct dsdn_run_options o = {.struct_size = sizeof o};
    struct dsdn_buffer program = {0};
    struct job j = {.local = false};
    int rc = client_terms_load_model(p->a, module, &program, &o, p->error);
    o.program = p->request->target;
    if (!rc) rc = client_job_load(&j, &p->a->options, &o, false, p->error);
    client_job_close(&j);
    dsdn_buffer_free(&program);
    return rc;
}

static int read_model(struct planning *p)
{
    const struct trade_request *r = p->request;
    int rc = r->name ? wallet_check_text("--name", r->name, NAME_MAX_LEN, p->error) : REFUSE(p, "`market publish` needs --name");
    if (!rc) rc = client_market_admitted(p->a, p->error);
    if (!rc && r->royalty && strcmp(r->royalty, "0") != 0) rc = read_amount(p, r->royalty, &p->plan.preview.trade.price);
    return rc;
}

int trade_check_model(struct dsdn *a, const struct trade_request *request, struct dsdn_error *error)
{
    return read_model(&(struct planning){a, request, .error = error});
}

static int plan_model(struct planning *p)
{
    const struct trade_request *r = p->request;
    struct preview *v = &p->plan.preview;
    uint8_t object[32], terms[41 + NAME_MAX_LEN] = {0}; /* the module, the royalty, its unit and the name */
    uint32_t row;
    int rc = read_model(p);
    if (rc || (rc = client_names_find(p->a, NULL, r->target, object, &row, p->error))) return rc;
    memcpy(terms, dsdn_object_at(state_of(p), row)->object, 32);
    if ((rc = check_program(p, terms))) return rc;
    v->name = (struct dsdn_view){(const uint8_t *)r->name, strlen(r->name)};
    v->fee = dsdn_row_price(state_of(p), 1);
    dsdn_store64(terms + 32, p->typed.value);
    terms[40] = p->typed.unit == AMOUNT_USD;
    memcpy(terms + 41, v->name.bytes, v->name.len);
    dsdn_sha256(terms, sizeof terms, p->intent);
    dsdn_model_key(p->a->key.public_key, p->intent, v->target);
    if (dsdn_model_find(state_of(p), v->target) != DSDN_NO_ROW) return REFUSE(p, "that model is published already; `dsdn market models` lists it");
    const struct dsdn_ev_model_published e = {.id = p->intent, .module = terms, .royalty = {0, v->trade.price}, .name = v->name};
    return finish(p, dsdn_model_refusal(state_of(p), p->a->key.public_key, &e), dsdn_EVENT_model_published, &e);
}

/* ---- the commands ---- */

static const struct verb {
    const char *name;
    enum trade_action action;
    int (*plan)(struct planning *p);
} verbs[] = {{"order", TRADE_ORDER, plan_order},             {"offer", TRADE_OFFER, plan_offer},     {"cancel", TRADE_CANCEL, plan_cancel},
             {"challenge", TRADE_CHALLENGE, plan_challenge}, {"publish", TRADE_PUBLISH, plan_model}, {.name = NULL}};

static const struct verb *verb_named(const char *name)
{
    const struct verb *verb = verbs;
    while (verb->name && strcmp(verb->name, name) != 0) verb++;
    return verb;
}

bool trade_is_verb(const char *verb)
{
    return verb_named(verb)->name != NULL;
}

int trade_send(struct dsdn *a, const struct trade_request *request, const struct wallet_dialogue *dialogue, struct dsdn_error *error)
{
    const struct verb *verb = verb_named(request->verb);
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct planning p = {a, request, .plan.preview = {.kind = PREVIEW_TRADE, .trade.action = verb->action},
                         .error = &why};
    struct wallet_dialogue d = *dialogue;
    bool repeated = false;
    int rc = client_market_needed(state_of(&p), error);
    if (rc) return rc;
    bool refused = verb->plan(&p) != DSDN_OK;
    if (refused && dsdn_zero32(p.intent)) return client_fail(error, &why);
    if (dsdn_zero32(p.intent)) dsdn_sha256(p.plan.payload, p.plan.len, p.intent);
    d.report.state = state_of(&p);
    /* An interrupted run of this command may be what has used up the offers, the slots or the balance. */
    rc = wallet_send_plan(a, refused ? NULL : &p.plan, p.intent, &d, &repeated, error);
    if (!rc && refused && !repeated) return client_fail(error, &why);
    if (rc || repeated || d.dry_run || a->soft.promise.held || verb->action != TRADE_ORDER) return rc;
    d.report.state = state_of(&p);
    if (!p.plan.preview.trade.matched_slots) d.report.out = NULL;
    return report_market_list(&d.report, MARKET_CONTRACTS, p.plan.preview.target, error);
}
