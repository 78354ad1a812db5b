/* routes_state.c: the routes that read the state and the log. */
#include "products/phantom/node/routes.h"
#include "products/phantom/rules/ledger/mint.h"
#include "products/phantom/rules/seats/queries.h"
#include "statemachine/row_json.h"

enum { LOCKS_MAX = 200, ROWS_MAX = 100000, SCAN_BATCHES = 1000 };

static void begin_list(struct dsdn_text *t, const struct dsdn_state *s, const char *name)
{
    phantom_route_begin(t);
    dsdn_text_member_decimal(t, "index", phantom_ledger(s)->index);
    dsdn_text_member_decimal(t, "sequence", dsdn_head(s)->sequence);
    dsdn_text_key(t, name);
    dsdn_text_open(t, '[');
}

static void finish_list(struct dsdn_request *r, struct dsdn_text *t)
{
    dsdn_text_close(t, ']');
    phantom_route_finish(r, 200, t);
}

static void answer_table(struct dsdn_request *r, const struct dsdn_state *s, uint32_t number, const char *name)
{
    const struct dsdn_table *table = &s->tables[number];
    struct dsdn_text t;
    if (table->live_cnt > ROWS_MAX) {
        dsdn_answer_error(r, 400, "TOO_LARGE", "the table has more than 100000 rows; read it with dsdn-replay or dsdn-mirror");
        return;
    }
    begin_list(&t, s, name);
    for (uint32_t row = 0; row < table->row_end; row++)
        if (dsdn_table_live(table, row)) dsdn_row_json(&t, s, number, row);
    finish_list(r, &t);
}

void phantom_route_table(void *self, struct dsdn_request *r)
{
    const struct phantom_replica *replica = phantom_route_replica(self, r);
    uint32_t cnt;
    if (!replica) return;
    const struct dsdn_table_desc *const *tables = dsdn_engine_tables(replica->log.engine, &cnt);
    int number = dsdn_table_named(tables, cnt, r->values[1].text);
    if (number < 0)
        dsdn_answer_error(r, 404, "NOT_FOUND", "there is no such table");
    else
        answer_table(r, phantom_replica_state(replica), (uint32_t)number, "rows");
}

void phantom_route_seats(void *self, struct dsdn_request *r)
{
    answer_table(r, phantom_node_hub(self), phantom_TABLE_seat, "rows");
}

/* Returns the number of distinct locks, or 0 if the list is malformed or too long. */
static size_t read_locks(const char *list, uint8_t locks[LOCKS_MAX][32])
{
    size_t cnt = 0;
    for (char item[66]; phantom_next_item(&list, item, sizeof item);) {
        if (cnt == LOCKS_MAX || strlen(item) != 64 || !dsdn_hex_decode(item, 32, locks[cnt])) return 0;
        size_t first = 0;
        while (!dsdn_equal32(locks[first], locks[cnt])) first++;
        cnt += first == cnt;
    }
    return cnt;
}

static void write_outputs(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t lock[32])
{
    struct dsdn_walk walk;
    dsdn_walk_begin(&walk, &s->tables[phantom_TABLE_output], 0, lock, 32);
    for (uint32_t row; !t->failed && (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) dsdn_row_json(t, s, phantom_TABLE_output, row);
}

void phantom_route_outputs(void *self, struct dsdn_request *r)
{
    const struct phantom_replica *replica = phantom_route_replica(self, r);
    uint8_t locks[LOCKS_MAX][32];
    struct dsdn_text t;
    if (!replica) return;
    const struct dsdn_state *s = phantom_replica_state(replica);
    if (!r->values[1].given) {
        answer_table(r, s, phantom_TABLE_output, "outputs");
        return;
    }
    size_t cnt = read_locks(r->values[1].text, locks);
    if (!cnt) {
        dsdn_answer_error(r, 400, "MALFORMED", "lock must be 1 to 200 locks of 64 hex digits, separated by commas");
        return;
    }
    begin_list(&t, s, "outputs");
    for (size_t i = 0; i < cnt; i++) write_outputs(&t, s, locks[i]);
    finish_list(r, &t);
}

static void write_claim(void *self, const struct phantom_ev_payout_claimed *claim)
{
    const struct dsdn_event_table *events = phantom_catalogue.events;
    uint8_t payload[128 + 32 * PHANTOM_PATH_MAX];
    uint32_t len;
    if (!phantom_event_encode(PHANTOM_TYPE_payout_claimed, claim, payload, sizeof payload, &len, NULL))
        (void)dsdn_json_write_payload(self, &events->events[dsdn_event_find(events, PHANTOM_TYPE_payout_claimed)], 1, payload, len, NULL);
}

void phantom_route_payouts(void *self, struct dsdn_request *r)
{
    const struct phantom_replica *replica = phantom_route_replica(self, r);
    struct dsdn_text t;
    if (!replica) return;
    if (!r->values[1].given) {
        dsdn_answer_error(r, 400, "MALFORMED", "the parameter lock is required");
        return;
    }
    begin_list(&t, phantom_replica_state(replica), "payouts");
    phantom_claims(phantom_replica_state(replica), NULL, r->values[1].id, write_claim, &t);
    finish_list(r, &t);
}

/* ---- scanning ---- */

static int write_applied(void *self, const struct dsdn_prepared *p, uint32_t op, struct dsdn_error *error)
{
    struct dsdn_text *t = self;
    (void)error;
    dsdn_text_open(t, '{');
    dsdn_text_member_decimal(t, "sequence", p->batch.header.sequence);
    dsdn_text_member_decimal(t, "index", p->batch.header.time_ms);
    dsdn_text_member_string(t, "type", phantom_catalogue.events->events[p->ops[op].event].name);
    dsdn_text_member_hex(t, "payload", p->ops[op].payload, p->ops[op].len);
    dsdn_text_close(t, '}');
    return DSDN_OK;
}

void phantom_route_transactions(void *self, struct dsdn_request *r)
{
    struct phantom_replica *replica = phantom_route_replica(self, r);
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_text t;
    uint64_t next = r->values[1].number;
    if (!replica) return;
    if (next < replica->log.first) {
        dsdn_answer_error(r, 410, "PRUNED", "this node started the shard from a later checkpoint; ask a node without --light");
        return;
    }
    phantom_route_begin(&t);
    dsdn_text_key(&t, "events");
    dsdn_text_open(&t, '[');
    if (phantom_replica_scan(replica, &next, SCAN_BATCHES, write_applied, &t, &error)) {
        dsdn_text_free(&t);
        dsdn_answer_error(r, 500, dsdn_error_name(error.code), error.message);
        return;
    }
    dsdn_text_close(&t, ']');
    dsdn_text_member_decimal(&t, "next", next);
    dsdn_text_member_decimal(&t, "sequence", replica->log.durable);
    phantom_route_finish(r, 200, &t);
}

/* ---- mining ---- */

static void begin_mint(struct dsdn_text *t, const struct dsdn_state *hub)
{
    const struct phantom_row_mint *mint = phantom_mint(hub);
    phantom_route_begin(t);
    dsdn_text_member_hex(t, "prev_mint_id", mint->tip, 32);
    dsdn_text_member_decimal(t, "difficulty", mint->difficulty);
    dsdn_text_member_decimal(t, "reward", phantom_mint_value(phantom_profile(hub), mint->count));
}

void phantom_route_mint_template(void *self, struct dsdn_request *r)
{
    const struct dsdn_state *hub = phantom_node_hub(self);
    struct dsdn_text t;
    begin_mint(&t, hub);
    dsdn_text_member_hex(&t, "network", dsdn_head(hub)->genesis, 32);
    dsdn_text_member_hex(&t, "key", phantom_mint(hub)->key, 32);
    dsdn_text_member_string(&t, "pow", phantom_profile(hub)->pow == PHANTOM_POW_BLAKE3 ? "blake3" : "randomx");
    dsdn_text_member_decimal(&t, "number", phantom_mint(hub)->count);
    phantom_route_finish(r, 200, &t);
}

void phantom_route_mint_status(void *self, struct dsdn_request *r)
{
    const struct dsdn_state *hub = phantom_node_hub(self);
    struct dsdn_text t;
    begin_mint(&t, hub);
    dsdn_text_member_decimal(&t, "mints", phantom_mint(hub)->count);
    dsdn_text_member_decimal(&t, "minted", phantom_ledger(hub)->minted);
    dsdn_text_member_decimal(&t, "cap", phantom_profile(hub)->cap);
    dsdn_text_member_decimal(&t, "index", phantom_ledger(hub)->index);
    phantom_route_finish(r, 200, &t);
}
