/* lists.c: the book, auctions, contracts, workers and models. */
#include "views/market/market.h"

#include "log/typed.h"
#include "roles/attestation/queries.h"
#include "roles/book/queries.h"
#include "roles/market/queries.h"
#include "roles/storage/queries.h"
#include "roles/work/queries.h"

#include <stdlib.h>
#include <strings.h>

enum { DIGITS_MIN = 8, ROWS_OF_PAGE = 20000 /* that one request looks at */ };

bool market_exists(const struct dsdn_state *s)
{
    return dsdn_state_v5(s) && dsdn_head(s)->feature_level >= 2;
}

int market_find(const struct dsdn_state *s, uint32_t table, const char *noun, const char *text, uint32_t *row, struct dsdn_error *error)
{
    const struct dsdn_table *t = &s->tables[table];
    size_t len = strlen(text);
    uint32_t found = 0;
    dsdn_typed_value(&text, &len);
    if (len < DIGITS_MIN || len > 64 || strspn(text, "0123456789abcdefABCDEF") < len)
        return dsdn_fail(error, DSDN_E_USAGE, "name the %s by its ID, as `dsdn market` lists it; the first %d hex digits are enough", noun, DIGITS_MIN);
    for (uint32_t i = 0; i < t->row_end; i++) {
        char hex[65];
        if (!dsdn_table_live(t, i)) continue;
        dsdn_hex_encode(dsdn_row_at(t, i, t->row_size), (len + 1) / 2, hex);
        if (strncasecmp(hex, text, len) == 0 && !found++) *row = i;
    }
    if (found > 1) return dsdn_fail(error, DSDN_E_USAGE, "%u IDs begin with %.*s; give more digits, which --json shows", found, (int)len, text);
    return found ? DSDN_OK : dsdn_fail(error, DSDN_E_NOT_FOUND, "no %s has an ID that begins with %.*s", noun, (int)len, text);
}

const char *market_pci_text(uint32_t pci, char out[MARKET_PCI_LEN])
{
    (void)snprintf(out, MARKET_PCI_LEN, "%04x:%04x", pci >> 16, pci & 0xffff);
    return out;
}

/* ---- members ---- */

static void put_flag(struct dsdn_text *t, const char *key, bool value)
{
    dsdn_text_key(t, key);
    dsdn_text_bool(t, value);
}

static void put_null(struct dsdn_text *t, const char *key)
{
    dsdn_text_key(t, key);
    dsdn_text_null(t);
}

static void put_name(struct dsdn_text *t, const char *key, const uint8_t *bytes, size_t len)
{
    dsdn_text_key(t, key);
    dsdn_text_bytes(t, bytes, len);
}

static const struct dsdn_row_node *node_of(const struct dsdn_state *s, const uint8_t id[32])
{
    uint32_t row = dsdn_node_find(s, id);
    return row == DSDN_NO_ROW ? NULL : dsdn_node_at(s, row);
}

static bool is_node_or_operator(const struct dsdn_state *s, const uint8_t node[32], const uint8_t id[32])
{
    const struct dsdn_row_node *n = node_of(s, node);
    return dsdn_equal32(node, id) || (n && dsdn_equal32(n->operator, id));
}

/* ---- entries ---- */

static bool quote_is_wanted(const struct market_query *q, uint32_t row)
{
    const struct dsdn_row_quote *x = dsdn_quote_at(q->state, row);
    return !q->id || dsdn_equal32(x->quote, q->id) || is_node_or_operator(q->state, x->owner, q->id);
}

static void put_quote(struct dsdn_text *t, const struct market_query *q, uint32_t row)
{
    const struct dsdn_row_quote *x = dsdn_quote_at(q->state, row);
    dsdn_text_member_hex(t, "id", x->quote, 32);
    dsdn_text_member_string(t, "side", x->side == DSDN_QUOTE_ORDER ? "order" : "offer");
    dsdn_text_member_hex(t, "owner", x->owner, 32);
    put_flag(t, "linux", x->programs);
    put_flag(t, "images", x->programs == DSDN_PROGRAMS_IMAGES);
    dsdn_text_member_string(t, "tier", dsdn_tier_name(x->tier));
    dsdn_text_member_u64(t, "slots", x->slots);
    dsdn_text_member_u64(t, "hours", x->hours);
    dsdn_text_member_decimal(t, "price", x->price);
    dsdn_text_member_decimal(t, "escrow", x->escrow);
    dsdn_text_member_u64(t, "expiry_ms", x->expiry);
}

static bool auction_is_wanted(const struct market_query *q, uint32_t row)
{
    const struct dsdn_row_auction *a = dsdn_auction_at(q->state, row);
    uint32_t work = dsdn_workload_find(q->state, a->workload);
    return work != DSDN_NO_ROW && (!q->id || dsdn_equal32(a->workload, q->id) || dsdn_equal32(dsdn_workload_at(q->state, work)->submitter, q->id) ||
                                   is_node_or_operator(q->state, a->bidder, q->id));
}

static const char *stage_of(const struct dsdn_state *s, const struct dsdn_row_auction *a, const struct dsdn_row_workload *w)
{
    if (a->stage == DSDN_AUCTION_OPEN) return "open";
    return dsdn_task_disputed(s, a->workload) ? "disputed" : w->state == DSDN_WORK_DONE ? "delivered" : "awarded";
}

static void put_auction(struct dsdn_text *t, const struct market_query *q, uint32_t row)
{
    const struct dsdn_row_auction *a = dsdn_auction_at(q->state, row);
    const struct dsdn_row_workload *w = dsdn_workload_at(q->state, dsdn_workload_find(q->state, a->workload));
    dsdn_text_member_hex(t, "id", a->workload, 32);
    dsdn_text_member_string(t, "stage", stage_of(q->state, a, w));
    dsdn_text_member_string(t, "kind", report_workload_kind(w));
    dsdn_text_member_hex(t, "submitter", w->submitter, 32);
    dsdn_text_member_decimal(t, "escrow", w->escrow);
    dsdn_text_member_u64(t, "round", w->tries + 1u);
    dsdn_text_member_u64(t, "bids", a->bids);
    dsdn_text_member_u64(t, "closes_ms", dsdn_clock_wall(q->state, a->closes_ms));
    if (!a->bids) {
        put_null(t, "bidder");
        put_null(t, "price");
        return;
    }
    dsdn_text_member_hex(t, "bidder", a->bidder, 32);
    dsdn_text_member_decimal(t, "price", a->price);
}

static bool contract_is_wanted(const struct market_query *q, uint32_t row)
{
    const struct dsdn_row_contract *k = dsdn_contract_at(q->state, row);
    return !q->id || dsdn_equal32(k->contract, q->id) || dsdn_equal32(k->buyer, q->id) || dsdn_equal32(k->order_key, q->id) ||
           is_node_or_operator(q->state, k->node, q->id);
}

/* Windows count as of the latest batch, because a later heartbeat may be on its way. */
static void put_contract(struct dsdn_text *t, const struct market_query *q, uint32_t row)
{
    const struct dsdn_row_contract *k = dsdn_contract_at(q->state, row);
    const struct dsdn_contract_standing standing = dsdn_contract_standing(k, dsdn_clock_latest(q->state));
    dsdn_text_member_hex(t, "id", k->contract, 32);
    dsdn_text_member_string(t, "state", k->state == DSDN_CONTRACT_RUNNING ? "running" : k->state == DSDN_CONTRACT_FULFILLED ? "fulfilled" : "breached");
    dsdn_text_member_hex(t, "buyer", k->buyer, 32);
    dsdn_text_member_hex(t, "node", k->node, 32);
    put_flag(t, "linux", k->programs);
    put_flag(t, "images", k->programs == DSDN_PROGRAMS_IMAGES);
    dsdn_text_member_string(t, "tier", dsdn_tier_name(k->tier));
    dsdn_text_member_u64(t, "slots", k->slots);
    dsdn_text_member_u64(t, "busy", k->busy);
    dsdn_text_member_u64(t, "hours", k->hours);
    dsdn_text_member_decimal(t, "price", k->price);
    dsdn_text_member_decimal(t, "escrow", k->escrow);
    dsdn_text_member_decimal(t, "earned", standing.earned);
    dsdn_text_member_u64(t, "windows", standing.windows);
    dsdn_text_member_u64(t, "failed", standing.failed);
    dsdn_text_member_u64(t, "allowed", k->allowed);
    put_flag(t, "breached", standing.breached);
    dsdn_text_member_u64(t, "ends_ms", dsdn_clock_wall(q->state, dsdn_contract_ends(k)));
}

static bool worker_is_wanted(const struct market_query *q, uint32_t row)
{
    const struct dsdn_row_worker *w = dsdn_worker_at(q->state, row);
    return node_of(q->state, w->node) && (!q->id || is_node_or_operator(q->state, w->node, q->id));
}

static void put_claim(struct dsdn_text *t, const struct dsdn_row_device *a)
{
    char pci[MARKET_PCI_LEN];
    put_name(t, "device", a->device, a->device_len);
    dsdn_text_member_u64(t, "vram_mb", a->vram_mb);
    dsdn_text_member_hex(t, "driver", a->driver, 32);
    dsdn_text_member_string(t, "pci", market_pci_text(a->pci_device, pci));
}

static void put_measurement(struct dsdn_text *t, const struct market_query *q, const struct dsdn_row_device *a)
{
    dsdn_text_key(t, "measured");
    if (a->passed_until_ms <= q->now_ms) {
        dsdn_text_null(t);
        return;
    }
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "benchmark", a->passed_rounds ? "gpu" : "basic");
    dsdn_text_member_u64(t, "mflops", dsdn_attestation_mflops(a));
    dsdn_text_member_u64(t, "duration_ms", a->duration_ms);
    dsdn_text_close(t, '}');
}

static const char *gpu_standing(const struct market_query *q, const struct dsdn_row_device *a)
{
    if (dsdn_attestation_gpu_supported(q->state, a, q->now_ms)) return "measured";
    return a->device_len || a->pci_device ? "claimed" : "none";
}

static void put_attestation(struct dsdn_text *t, const struct market_query *q, const uint8_t node[32])
{
    const struct dsdn_row_device *a = dsdn_attestation_of(q->state, node);
    put_flag(t, "eligible", !dsdn_attestation_refusal(q->state, node, q->now_ms));
    dsdn_text_key(t, "attestation");
    if (!a) {
        dsdn_text_null(t);
        return;
    }
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "score", dsdn_attestation_score(q->state, node, q->now_ms));
    put_flag(t, "passed", a->passed_until_ms > q->now_ms);
    dsdn_text_member_u64(t, "mflops", dsdn_attestation_mflops(a));
    put_flag(t, "flagged", a->flagged);
    dsdn_text_member_string(t, "gpu", gpu_standing(q, a));
    dsdn_text_key(t, "claimed");
    dsdn_text_open(t, '{');
    put_claim(t, a);
    dsdn_text_close(t, '}');
    put_measurement(t, q, a);
    dsdn_text_close(t, '}');
}

static void put_worker(struct dsdn_text *t, const struct market_query *q, uint32_t row)
{
    static const struct dsdn_row_reputation none;
    const struct dsdn_state *s = q->state;
    const struct dsdn_row_worker *w = dsdn_worker_at(s, row);
    const struct dsdn_row_node *n = node_of(s, w->node);
    uint32_t record = dsdn_reputation_find(s, w->node);
    const struct dsdn_row_reputation *r = record == DSDN_NO_ROW ? &none : dsdn_reputation_at(s, record);
    dsdn_text_member_hex(t, "id", w->node, 32);
    put_name(t, "name", n->label, n->label_len);
    dsdn_text_member_hex(t, "operator", n->operator, 32);
    put_flag(t, "recommended", dsdn_operator_allowed(s, n->operator));
    dsdn_text_member_string(t, "status", report_node_status(n));
    dsdn_text_member_u64(t, "slots", w->slots);
    dsdn_text_member_u64(t, "open_slots", w->on_ring ? dsdn_book_open_slots(s, w).slots : 0);
    put_flag(t, "linux", w->programs);
    put_flag(t, "images", w->programs == DSDN_PROGRAMS_IMAGES);
    dsdn_text_member_u64(t, "reputation", dsdn_reputation(s, w->node, q->now_ms));
    dsdn_text_member_u64(t, "results", r->results);
    dsdn_text_member_u64(t, "timely", r->timely);
    if (r->good || r->bad)
        dsdn_text_member_u64(t, "success_bps", (uint64_t)((dsdn_u128)r->good * 10000 / ((dsdn_u128)r->good + r->bad)));
    else
        put_null(t, "success_bps");
    put_attestation(t, q, w->node);
}

static bool model_is_wanted(const struct market_query *q, uint32_t row)
{
    const struct dsdn_row_model *m = dsdn_model_at(q->state, row);
    return !q->id || dsdn_equal32(m->model, q->id) || dsdn_equal32(m->publisher, q->id);
}

static void put_model(struct dsdn_text *t, const struct market_query *q, uint32_t row)
{
    const struct dsdn_row_model *m = dsdn_model_at(q->state, row);
    uint32_t object = dsdn_object_find(q->state, m->module);
    dsdn_text_member_hex(t, "id", m->model, 32);
    put_name(t, "name", m->name, m->name_len);
    dsdn_text_member_hex(t, "publisher", m->publisher, 32);
    dsdn_text_member_hex(t, "module", m->module, 32);
    put_flag(t, "stored", object != DSDN_NO_ROW && !dsdn_object_gone(q->state, dsdn_object_at(q->state, object)));
    dsdn_text_member_decimal(t, "royalty", m->royalty);
    dsdn_text_member_u64(t, "inferences", m->inferences);
    dsdn_text_member_decimal(t, "earned", m->earned);
}

/* ---- lists ---- */

static const struct list {
    const char *name;
    uint32_t table;
    bool (*is_wanted)(const struct market_query *q, uint32_t row);
    void (*put)(struct dsdn_text *t, const struct market_query *q, uint32_t row);
} lists[MARKET_LISTS] = {[MARKET_BOOK] = {"book", dsdn_TABLE_quote, quote_is_wanted, put_quote},
                         [MARKET_AUCTIONS] = {"auctions", dsdn_TABLE_auction, auction_is_wanted, put_auction},
                         [MARKET_CONTRACTS] = {"contracts", dsdn_TABLE_contract, contract_is_wanted, put_contract},
                         [MARKET_WORKERS] = {"workers", dsdn_TABLE_worker, worker_is_wanted, put_worker},
                         [MARKET_MODELS] = {"models", dsdn_TABLE_model, model_is_wanted, put_model}};

enum market_list market_list_named(const char *name)
{
    enum market_list list = 0;
    while (list < MARKET_LISTS && strcmp(lists[list].name, name) != 0) list++;
    return list;
}

/* Each of the three orders counts positions from 0, and offers the rows from the cursor on. */
struct page {
    struct dsdn_text *t;
    const struct market_query *q;
    uint64_t position;
    uint32_t cnt;
    bool more;
    bool cut; /* rows follow that no page lists */
};

/* False: the page has ended before this row. */
static bool offer_row(struct page *p, uint32_t row)
{
    const struct market_query *q = p->q;
    const struct list *list = &lists[q->list];
    bool wanted = dsdn_table_live(&q->state->tables[list->table], row) && list->is_wanted(q, row);
    p->more = q->page && ((wanted && p->cnt == q->page) || p->position - q->cursor == ROWS_OF_PAGE);
    if (p->more) return false;
    p->position++;
    if (!wanted) return true;
    p->cnt++;
    dsdn_text_open(p->t, '{');
    list->put(p->t, q, row);
    dsdn_text_close(p->t, '}');
    return true;
}

static void in_row_order(struct page *p)
{
    while (p->position < p->q->state->tables[lists[p->q->list].table].row_end && offer_row(p, (uint32_t)p->position)) {}
}

/* The book's first index has offers before orders, and within each class, tier and term the best price first. */
static int in_book_order(struct page *p, struct dsdn_error *error)
{
    struct dsdn_walk w;
    if (p->q->cursor >= ROWS_OF_PAGE) return dsdn_fail(error, DSDN_E_USAGE, "only the first %d entries are listed; `dsdn market book` has all", ROWS_OF_PAGE);
    dsdn_walk_begin(&w, &p->q->state->tables[dsdn_TABLE_quote], 0, (const uint8_t *)"", 0);
    for (uint32_t row, i = 0; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW; i++) {
        p->cut = p->q->page && i == ROWS_OF_PAGE; /* every page walks from the first row */
        if (p->cut || (i >= p->q->cursor && !offer_row(p, row))) break;
    }
    return DSDN_OK;
}

static int ascending(const void *a, const void *b)
{
    return (*(const uint64_t *)a > *(const uint64_t *)b) - (*(const uint64_t *)a < *(const uint64_t *)b);
}

/* Every worker has had a stake, which bounds their number. */
static int by_reputation(struct page *p, struct dsdn_error *error)
{
    const struct dsdn_state *s = p->q->state;
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_worker];
    uint64_t *ranks = calloc((size_t)t->row_end + 1, sizeof *ranks), cnt = 0;
    if (!ranks) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory while sorting the workers");
    for (uint32_t row = 0; row < t->row_end; row++)
        if (dsdn_table_live(t, row)) ranks[cnt++] = (uint64_t)(10000 - dsdn_reputation(s, dsdn_worker_at(s, row)->node, p->q->now_ms)) << 32 | row;
    qsort(ranks, cnt, sizeof *ranks, ascending);
    while (p->position < cnt && offer_row(p, (uint32_t)ranks[p->position])) {}
    free(ranks);
    return DSDN_OK;
}

int market_put_list(struct dsdn_text *t, const struct market_query *query, struct dsdn_error *error)
{
    struct page p = {t, query, .position = query->cursor};
    int rc = DSDN_OK;
    dsdn_text_key(t, "list");
    dsdn_text_open(t, '[');
    if (query->list == MARKET_BOOK)
        rc = in_book_order(&p, error);
    else if (query->list == MARKET_WORKERS)
        rc = by_reputation(&p, error);
    else
        in_row_order(&p);
    dsdn_text_close(t, ']');
    if (p.more)
        dsdn_text_member_u64(t, "next", p.position);
    else if (query->page)
        put_null(t, "next");
    if (p.cut) put_flag(t, "complete", false);
    return rc;
}
