/* answer.c: the table of routes, and what their responses have in common. */
#include "views/explorer/private.h"

#include "roles/delegation/queries.h"
#include "statemachine/row_json.h"
#include "views/address.h"
#include "views/amounts.h"
#include "views/names.h"

#include <errno.h>
#include <stdlib.h>

enum { RANK_MAX = 10000 };

static int route_head(struct reply *r)
{
    (void)r;
    return DSDN_OK;
}

enum route_input { TAKES_NOTHING, TAKES_TEXT, TAKES_ID, MAY_TAKE_ID };

#define WHOLE(...) (const uint32_t[]){__VA_ARGS__, EXPLORER_TABLES_END}

static const struct explorer_route {
    const char *name;
    route_handler *answer;
    enum explorer_cost cost;
    enum route_input input;
    const uint32_t *tables; /* see explorer_tables; NULL: none */
} routes[] = {
    {"head", route_head, EXPLORER_STATE, TAKES_NOTHING, NULL},
    {"delegations", route_delegations, EXPLORER_STATE, TAKES_ID, WHOLE(dsdn_TABLE_delegation, dsdn_TABLE_delegation_pool)},
    {"rewards", route_rewards, EXPLORER_STATE, TAKES_ID, WHOLE(dsdn_TABLE_delegation, dsdn_TABLE_delegation_pool)},
    {"unbonding", route_unbonding, EXPLORER_STATE, TAKES_ID, WHOLE(dsdn_TABLE_undelegation, dsdn_TABLE_unbonding)},
    {"economy", route_economy, EXPLORER_STATE, TAKES_NOTHING, NULL},
    {"validators", route_validators, EXPLORER_STATE, TAKES_NOTHING, WHOLE(dsdn_TABLE_standing, dsdn_TABLE_delegation_pool)},
    {"validator", route_validator, EXPLORER_STATE, TAKES_ID, NULL},
    {"nodes", route_nodes, EXPLORER_STATE, TAKES_NOTHING, WHOLE(dsdn_TABLE_node, dsdn_TABLE_service, dsdn_TABLE_stake)},
    {"node", route_node, EXPLORER_STATE, TAKES_ID, NULL},
    {"subsidy", route_subsidy, EXPLORER_STATE, TAKES_NOTHING, WHOLE(dsdn_TABLE_node, dsdn_TABLE_service, dsdn_TABLE_delegation_pool)},
    {"proposals", route_proposals, EXPLORER_STATE, TAKES_NOTHING, WHOLE(dsdn_TABLE_proposal)},
    {"committee", route_committee, EXPLORER_STATE, TAKES_NOTHING,
     WHOLE(dsdn_sys_TABLE_committee, dsdn_TABLE_delegation_pool, dsdn_TABLE_node)},
    {"fallback", route_fallback, EXPLORER_STATE, TAKES_NOTHING,
     WHOLE(dsdn_TABLE_fallback, dsdn_TABLE_delegation_pool, dsdn_TABLE_node)},
    {"book", route_market_list, EXPLORER_STATE, MAY_TAKE_ID, WHOLE(dsdn_TABLE_quote, dsdn_TABLE_node)},
    {"auctions", route_market_list, EXPLORER_STATE, MAY_TAKE_ID,
     WHOLE(dsdn_TABLE_auction, dsdn_TABLE_workload, dsdn_TABLE_node, dsdn_TABLE_task_dispute)},
    {"contracts", route_market_list, EXPLORER_STATE, MAY_TAKE_ID, WHOLE(dsdn_TABLE_contract, dsdn_TABLE_node)},
    {"workers", route_market_list, EXPLORER_STATE, MAY_TAKE_ID,
     WHOLE(dsdn_TABLE_worker, dsdn_TABLE_node, dsdn_TABLE_reputation, dsdn_TABLE_seller, dsdn_TABLE_device)},
    {"models", route_market_list, EXPLORER_STATE, MAY_TAKE_ID, WHOLE(dsdn_TABLE_model)},
    {"market", route_market, EXPLORER_INDEX, TAKES_NOTHING, NULL},
    {"overview", route_overview, EXPLORER_INDEX, TAKES_NOTHING, NULL},
    {"charts", route_charts, EXPLORER_INDEX, TAKES_TEXT, NULL},
    {"search", route_search, EXPLORER_INDEX, TAKES_TEXT, NULL},
    {"batches", route_batches, EXPLORER_INDEX, TAKES_NOTHING, NULL},
    {"batch", route_batch, EXPLORER_INDEX, TAKES_TEXT, NULL},
    {"transactions", route_transactions, EXPLORER_INDEX, TAKES_NOTHING, NULL},
    {"transaction", route_transaction, EXPLORER_INDEX, TAKES_TEXT, NULL},
    {"history", route_history, EXPLORER_INDEX, TAKES_ID, NULL},
    {"account", route_account, EXPLORER_INDEX, TAKES_ID, NULL},
    {"delegator_rewards", route_delegator_rewards, EXPLORER_INDEX, TAKES_ID, NULL},
    {"validator_rewards", route_validator_rewards, EXPLORER_INDEX, TAKES_ID, NULL},
    {"files", route_files, EXPLORER_INDEX, TAKES_NOTHING, NULL},
    {"file", route_file, EXPLORER_INDEX, TAKES_ID, NULL},
    {"workload", route_workload, EXPLORER_INDEX, TAKES_ID, NULL},
    {"proposal", route_proposal, EXPLORER_INDEX, TAKES_TEXT, NULL},
    {"accounts", route_accounts, EXPLORER_SCAN, TAKES_NOTHING, NULL},
};

bool parse_decimal(const char *text, uint64_t *number)
{
    char *end;
    errno = 0;
    *number = strtoull(text, &end, 10);
    return *text >= '0' && *text <= '9' && !*end && !errno;
}

int explorer_parse(struct explorer_query *query, const char *route, const char *text, const char *cursor, struct dsdn_error *error)
{
    size_t len = text ? strlen(text) : 0;
    *query = (struct explorer_query){.has_cursor = cursor != NULL};
    for (size_t i = 0; i < sizeof routes / sizeof *routes; i++)
        if (strcmp(routes[i].name, route) == 0) query->route = &routes[i];
    if (!query->route) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the explorer has no such route");
    if (cursor && !parse_decimal(cursor, &query->cursor))
        return dsdn_fail(error, DSDN_E_USAGE, "cursor must be the member \"next\" of the previous page");
    if (len >= sizeof query->text) return dsdn_fail(error, DSDN_E_USAGE, "the query is longer than %d bytes", EXPLORER_TEXT_MAX - 1);
    bool names_id = query->route->input == TAKES_ID || (query->route->input == MAY_TAKE_ID && len);
    if (names_id && address_parse("id", len ? text : "", query->id, error)) return DSDN_E_USAGE;
    if (query->route->input == TAKES_NOTHING && len) return dsdn_fail(error, DSDN_E_USAGE, "this route takes neither id nor q");
    if (len) memcpy(query->text, text, len);
    return DSDN_OK;
}

enum explorer_cost explorer_cost(const struct explorer_query *query)
{
    return query->route->cost;
}

const uint32_t *explorer_tables(const struct explorer_query *query)
{
    static const uint32_t none = EXPLORER_TABLES_END;
    return query->route->tables ? query->route->tables : &none;
}

bool explorer_is_market(const struct explorer_query *query)
{
    return query->route->answer == route_market || query->route->answer == route_market_list;
}

const char *explorer_route_name(const struct explorer_query *query)
{
    return query->route->name;
}

static bool needs_only_the_log(route_handler *route)
{
    return route == route_head || route == route_search || route == route_batches || route == route_batch ||
           route == route_transactions || route == route_transaction || route == route_history;
}

static int answer(struct reply *r)
{
    bool network = !r->e || !r->e->log_only;
    if (!network && !needs_only_the_log(r->query->route->answer))
        return dsdn_fail(r->error, DSDN_E_USAGE, "this ledger's catalogue has no such page");
    const struct dsdn_sys_row_head *head = dsdn_head(r->s);
    r->id = r->query->id;
    dsdn_text_open(r->t, '{');
    open_member(r->t, "head", '{');
    put_optional(r->t, "sequence", head->sequence > 0, head->sequence - 1);
    dsdn_text_member_u64(r->t, "time_ms", head->time_ms);
    put_flag(r->t, "governance", network && governance_shown(r->s));
    put_flag(r->t, "market", network && market_exists(r->s));
    if (network) usd_rate_write(r->t, usd_rate_of(r->s, head->time_ms));
    else put_flag(r->t, "ledger", true);
    dsdn_text_close(r->t, '}');
    int rc = r->query->route->answer(r);
    if (rc) return rc;
    dsdn_text_close(r->t, '}');
    return dsdn_text_status(r->t, r->error);
}

int explorer_answer(struct explorer *e, const struct explorer_query *query, struct dsdn_text *t, struct dsdn_error *error)
{
    int rc = answer(&(struct reply){.e = e, .s = e->state, .query = query, .t = t, .error = error});
    int failed = query->route->cost == EXPLORER_INDEX ? index_status(e->index, error) : DSDN_OK;
    return failed ? failed : rc;
}

int explorer_answer_state(const struct dsdn_state *s, const struct explorer_query *query, struct dsdn_text *t, struct dsdn_error *error)
{
    return answer(&(struct reply){.s = s, .query = query, .t = t, .error = error});
}

/* ---- members ---- */

void open_member(struct dsdn_text *t, const char *key, char bracket)
{
    dsdn_text_key(t, key);
    dsdn_text_open(t, bracket);
}

void put_flag(struct dsdn_text *t, const char *key, bool value)
{
    dsdn_text_key(t, key);
    dsdn_text_bool(t, value);
}

void put_text(struct dsdn_text *t, const char *key, const uint8_t *bytes, size_t len)
{
    dsdn_text_key(t, key);
    dsdn_text_bytes(t, len ? bytes : (const uint8_t *)"", len);
}

void put_signed(struct dsdn_text *t, const char *key, int64_t units)
{
    dsdn_text_key(t, key);
    dsdn_text_decimal(t, (uint64_t)units, true);
}

void put_optional(struct dsdn_text *t, const char *key, bool present, uint64_t number)
{
    dsdn_text_key(t, key);
    if (present)
        dsdn_text_u64(t, number);
    else
        dsdn_text_null(t);
}

void put_row(const struct reply *r, const char *key, uint32_t table, uint32_t row)
{
    dsdn_text_key(r->t, key);
    if (row == DSDN_NO_ROW) {
        dsdn_text_null(r->t);
        return;
    }
    size_t begin = r->t->len;
    dsdn_row_json(r->t, r->s, table, row);
    names_row(r->t, begin, dsdn_table_columns(r->s->tables[table].desc));
}

void put_named(const struct reply *r, const char *key, const uint8_t id[32])
{
    struct dsdn_view name = dsdn_validator_name(r->s, id);
    uint32_t node = name.len ? DSDN_NO_ROW : dsdn_node_find(r->s, id);
    if (node != DSDN_NO_ROW) name = (struct dsdn_view){dsdn_node_at(r->s, node)->label, dsdn_node_at(r->s, node)->label_len};
    open_member(r->t, key, '{');
    dsdn_text_member_hex(r->t, "id", id, 32);
    put_text(r->t, "name", name.bytes, name.len);
    dsdn_text_close(r->t, '}');
}

/* ---- pages ---- */

void close_page(struct dsdn_text *t, bool more, uint64_t next)
{
    dsdn_text_close(t, ']');
    put_optional(t, "next", more, next);
}

void put_newest_rows(struct reply *r, uint32_t table, void (*put)(const struct reply *r, uint32_t row))
{
    uint32_t end = r->s->tables[table].row_end, row = cursor_or(r, end) < end ? (uint32_t)r->query->cursor : end;
    dsdn_text_member_u64(r->t, "count", r->s->tables[table].live_cnt);
    open_member(r->t, "list", '[');
    for (uint32_t cnt = 0; row && cnt < PAGE_ITEMS; cnt++) {
        if (!dsdn_table_live(&r->s->tables[table], --row)) continue; /* a partial state keeps its numbers through a rollback */
        dsdn_text_open(r->t, '{');
        put(r, row);
        dsdn_text_close(r->t, '}');
    }
    close_page(r->t, row > 0, row);
}

struct ranked {
    uint64_t score;
    const uint8_t *key; /* of 32 bytes, unless all scores differ */
    uint32_t row;
};

static int by_rank(const void *a, const void *b)
{
    const struct ranked *x = a, *y = b;
    return x->score != y->score ? (x->score > y->score ? -1 : 1) : memcmp(x->key, y->key, 32);
}

/* One pass keeps the best rows in a buffer of twice the wanted size, which is sorted and halved whenever it is full. */
int rank_rows(struct reply *r, uint32_t table, uint64_t (*score)(const struct dsdn_state *s, uint32_t row), struct ranking *page)
{
    const struct dsdn_table *t = &r->s->tables[table];
    *page = (struct ranking){.first = cursor_or(r, 0)};
    if (page->first >= RANK_MAX) return dsdn_fail(r->error, DSDN_E_USAGE, "only the first %d entries are listed", RANK_MAX);
    size_t wanted = page->first + PAGE_ITEMS, cnt = 0;
    struct ranked *best = malloc(2 * wanted * sizeof *best);
    bool halved = false;
    if (!best) return dsdn_fail(r->error, DSDN_E_NO_MEMORY, "out of memory while sorting a list");
    for (uint32_t row = 0; row < t->row_end; row++) {
        if (!dsdn_table_live(t, row)) continue;
        best[cnt] = (struct ranked){score(r->s, row), dsdn_row_at(t, row, t->row_size), row};
        if ((halved && by_rank(&best[cnt], &best[wanted - 1]) > 0) || ++cnt < 2 * wanted) continue;
        qsort(best, cnt, sizeof *best, by_rank);
        cnt = wanted;
        halved = true;
    }
    qsort(best, cnt, sizeof *best, by_rank);
    for (size_t i = page->first; i < cnt && i < wanted; i++) page->rows[page->cnt++] = best[i].row;
    page->more = wanted < t->live_cnt && wanted < RANK_MAX;
    free(best);
    return DSDN_OK;
}
