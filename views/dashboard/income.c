/* income.c: who earned, who pays, and what the supply is made of, behind one batch, as JSON
 * (docs/reference/dashboard.md). */
#include "views/dashboard/answer.h"

#include "roles/chain/queries.h"
#include "roles/receipts/queries.h"
#include "roles/rent/queries.h"
#include "roles/rent/rent.h"

#include <stdlib.h>

struct total {
    uint64_t units, cnt;
};

/* What receipts came to, of one node or of all. */
struct earner {
    struct dsdn_reward_split paid;
    struct total stage[MONEY_STAGES]; /* whole rewards */
    uint32_t node;                    /* a row */
};

static void put_part(struct dsdn_text *t, const char *name, const struct total *p)
{
    dsdn_text_key(t, name);
    dsdn_text_open(t, '{');
    dsdn_text_member_decimal(t, "units", p->units);
    dsdn_text_member_u64(t, "count", p->cnt);
    dsdn_text_close(t, '}');
}

static const char *const stage_names[MONEY_STAGES] = {"unsigned", "signed", "claimed", "paid", "given_back"};

static void put_earner(struct dsdn_text *t, const struct earner *e)
{
    dsdn_text_member_decimal(t, "earned", e->paid.node);
    dsdn_text_member_decimal(t, "validators", e->paid.validators);
    dsdn_text_member_decimal(t, "treasury", e->paid.treasury);
    for (int i = 0; i < MONEY_STAGES; i++) put_part(t, stage_names[i], &e->stage[i]);
}

static void add(struct earner *e, const struct dsdn_reward_split *paid)
{
    e->paid.node += paid->node;
    e->paid.validators += paid->validators;
    e->paid.treasury += paid->treasury;
}

static void take(struct earner *e, uint64_t units, bool market, enum money_stage stage)
{
    struct dsdn_reward_split split = dsdn_receipt_split(units, market);
    e->stage[stage].units += units;
    e->stage[stage].cnt++;
    if (stage == MONEY_PAID) add(e, &split);
}

/* ---- nodes ---- */

/* What is lost comes after what was earned: most look for the largest sums. */
static int richer(const void *a, const void *b)
{
    const struct earner *x = a, *y = b;
    int order = descending(x->paid.node, y->paid.node);
    return order ? order : descending(x->stage[MONEY_BACK].units, y->stage[MONEY_BACK].units);
}

/* What the node keeps for owners since it collected last: only now, because leases run on by themselves. */
static uint64_t uncollected(const struct dsdn_state *s, uint32_t node)
{
    const uint8_t *id = dsdn_node_at(s, node)->id;
    struct dsdn_walk w;
    uint32_t pot = dsdn_pot_find(s, id);
    uint64_t units = pot == DSDN_NO_ROW ? 0 : dsdn_pot_at(s, pot)->funds;
    dsdn_rent_holdings(&w, s, id);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        units += dsdn_rent_earned(s, dsdn_holding_at(s, row)->owner, id, dsdn_head(s)->time_ms);
    return units;
}

static void add_up(struct earner *sum, const struct earner *e)
{
    add(sum, &e->paid);
    for (int i = 0; i < MONEY_STAGES; i++) {
        sum->stage[i].units += e->stage[i].units;
        sum->stage[i].cnt += e->stage[i].cnt;
    }
}

/* nodes: by row; behind them whatever belongs to none. */
static void put_nodes(struct dsdn_text *t, const struct dsdn_state *s, struct earner *nodes, uint32_t cnt,
                      const char *find, bool newest)
{
    struct first_few few = {.order = richer};
    struct earner found = {0}, all = nodes[cnt];
    uint64_t earning = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        struct earner *e = &nodes[i];
        uint64_t receipts = 0;
        e->node = i;
        for (int k = 0; k < MONEY_STAGES; k++) receipts += e->stage[k].cnt;
        add_up(&all, e);
        if (!receipts || !wanted_node(dsdn_node_at(s, i), find)) continue;
        earning++;
        add_up(&found, e);
        offer(&few, e);
    }
    dsdn_text_key(t, "all");
    dsdn_text_open(t, '{');
    put_earner(t, &all);
    dsdn_text_close(t, '}');
    dsdn_text_key(t, "nodes");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "count", earning);
    put_earner(t, &found);
    dsdn_text_key(t, "list");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < few.cnt; i++) {
        const struct earner *e = few.items[i];
        dsdn_text_open(t, '{');
        dsdn_text_key(t, "node");
        node_json(t, s, e->node);
        put_earner(t, e);
        dsdn_text_key(t, "uncollected");
        if (newest)
            dsdn_text_decimal(t, uncollected(s, e->node), false);
        else
            dsdn_text_null(t);
        /* Also only now: what would stand in the way of a claim, whoever pays. */
        static const uint8_t nobody[32];
        put_code(t, newest ? DSDN_OUTCOME_CODE(dsdn_payee_refusal(s, e->node, nobody, dsdn_head(s)->time_ms))
                           : 0);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

/* ---- why something went back ---- */

struct cause {
    struct total total;
    uint8_t back;
    uint16_t code;
};
enum { CAUSES_MAX = 16 };

static void add_cause(struct cause causes[CAUSES_MAX], const struct money_receipt *r)
{
    uint32_t i = 0;
    while (i < CAUSES_MAX - 1 && causes[i].total.cnt &&
           (causes[i].back != r->back || causes[i].code != r->code))
        i++;
    causes[i].back = r->back;
    causes[i].code = r->code;
    causes[i].total.units += r->units;
    causes[i].total.cnt++;
}

static void put_causes(struct dsdn_text *t, const struct cause causes[CAUSES_MAX])
{
    dsdn_text_key(t, "causes");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < CAUSES_MAX && causes[i].total.cnt; i++) {
        dsdn_text_open(t, '{');
        back_json(t, causes[i].back, causes[i].code);
        dsdn_text_member_decimal(t, "units", causes[i].total.units);
        dsdn_text_member_u64(t, "count", causes[i].total.cnt);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

/* ---- leases ---- */

struct owner {
    const struct money_lease *lease;
    uint64_t used, left, until_ms; /* base units; when nothing is left; UINT64_MAX: never */
    bool behind;                   /* it is in arrears, or more is used than was paid */
};

/* Since something happened to it last it ran on by itself. */
static struct owner owner_at(const struct money_lease *l, uint64_t time_ms)
{
    struct dsdn_row_lease row = {.funds = l->funds, .used_high = l->used_high, .used_low = l->used_low};
    uint64_t second = time_ms / 1000, passed = second > l->since_s ? second - l->since_s : 0;
    dsdn_u128 rate = (dsdn_u128)l->bytes * l->price, used = dsdn_rent_used(&row) + rate * passed;
    dsdn_rent_use(&row, used);
    double seconds = rate ? (double)dsdn_lease_left(&row) / (double)rate : 1e18;
    uint64_t empty_ms = seconds < 1e12 ? time_ms + (uint64_t)(seconds * 1000) : UINT64_MAX;
    return (struct owner){.lease = l,
                          .used = dsdn_rent_units(used, false),
                          .left = dsdn_rent_units(dsdn_lease_left(&row), false),
                          .until_ms = empty_ms > l->grace_end_ms ? empty_ms : l->grace_end_ms,
                          .behind = l->grace_end_ms || l->funds * DSDN_RENT_Q < used};
}

static int sooner(const void *a, const void *b)
{
    const struct owner *x = a, *y = b;
    int order = descending(x->behind, y->behind);
    if (!order) order = -descending(x->until_ms, y->until_ms);
    return order ? order : descending(x->lease->bytes, y->lease->bytes);
}

static int put_leases(struct dsdn_text *t, const struct history *h, const struct dsdn_state *s,
                      uint32_t number, const char *find, struct dsdn_error *error)
{
    const struct spans *leases = &h->money.leases;
    uint32_t rows = s->tables[dsdn_TABLE_lease].row_end, cnt = 0;
    struct owner *all = malloc(((size_t)rows + 1) * sizeof *all);
    struct first_few few = {.order = sooner};
    struct total sum = {0}, behind = {0}, over = {0};
    uint64_t used = 0, time_ms = history_points(h)[number].time_ms;
    const struct span *span;
    if (!all) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory while listing %u leases", rows);
    for (uint32_t at = 0; (span = spans_next(leases, number, &at));) {
        struct owner *o = &all[cnt++];
        *o = owner_at((const void *)span, time_ms);
        sum.units += o->left;
        used += o->used;
        if (o->lease->fixed) continue;
        sum.cnt++;
        behind.cnt += o->behind && !o->lease->over;
        over.cnt += o->lease->over;
        if (o->lease->bytes + o->lease->funds && wanted_key(dsdn_lease_at(s, span->subject)->owner, find))
            offer(&few, o);
    }
    dsdn_text_key(t, "leases");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "count", sum.cnt);
    dsdn_text_member_decimal(t, "left", sum.units);
    dsdn_text_member_decimal(t, "uncollected", used); /* what leases have used and nobody has collected */
    dsdn_text_member_u64(t, "behind", behind.cnt);
    dsdn_text_member_u64(t, "over", over.cnt);
    dsdn_text_key(t, "list");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < few.cnt; i++) {
        const struct owner *o = few.items[i];
        dsdn_text_open(t, '{');
        dsdn_text_member_hex(t, "owner", dsdn_lease_at(s, o->lease->span.subject)->owner, 32);
        dsdn_text_member_decimal(t, "funds", o->lease->funds);
        dsdn_text_member_decimal(t, "left", o->left);
        dsdn_text_member_u64(t, "bytes", o->lease->bytes);
        member_time(t, "until_ms", o->until_ms == UINT64_MAX ? 0 : o->until_ms);
        dsdn_text_member_string(t, "state", o->lease->over ? "over" : o->behind ? "behind" : "runs");
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
    free(all);
    return DSDN_OK;
}

/* ---- the supply ---- */

static void put_supply(struct dsdn_text *t, const struct money_supply *s)
{
    const struct {
        const char *name;
        uint64_t units;
    } pots[] = {{"balances", s->balances}, {"staked", s->staked},      {"unbonding", s->unbonding},
                {"treasury", s->treasury}, {"validators", s->shared},  {"leases", s->leases},
                {"receipts", s->receipts}, {"workloads", s->workloads}, {"delegated", s->delegated},
                {"deposits", s->deposits}, {"row_deposits", s->row_deposits}};
    uint64_t sum = 0;
    dsdn_text_key(t, "supply");
    dsdn_text_open(t, '{');
    dsdn_text_member_decimal(t, "issued", s->issued);
    dsdn_text_member_decimal(t, "genesis", s->issued + s->burned - s->minted);
    dsdn_text_member_decimal(t, "minted", s->minted);
    dsdn_text_member_decimal(t, "burned", s->burned);
    for (size_t i = 0; i < sizeof pots / sizeof *pots; i++) {
        dsdn_text_member_decimal(t, pots[i].name, pots[i].units);
        sum += pots[i].units;
    }
    dsdn_text_key(t, "adds_up");
    dsdn_text_bool(t, sum == s->issued);
    dsdn_text_close(t, '}');
}

/* ---- all of it ---- */

int answer_money(struct reader *r, struct question *q, struct dsdn_error *error)
{
    const struct history *h = r->history;
    const struct dsdn_state *s = dsdn_engine_state(r->engine);
    struct dsdn_text *t = &q->text;
    struct cause causes[CAUSES_MAX] = {0};
    uint32_t number = 0, rows = s->tables[dsdn_TABLE_node].row_end;
    const struct point *p = history_find(h, q->at, &number);
    uint32_t batch = history_batch_of(h, p->sequence);
    struct earner *nodes = calloc((size_t)rows + 1, sizeof *nodes);
    if (!nodes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory while listing %u nodes", rows);
    for (uint32_t i = 0; i < h->money.receipt_cnt; i++) {
        const struct money_receipt *one = money_receipt(&h->money, i);
        if (one->at[MONEY_OPEN] > batch) break; /* they come in the order in which they were made */
        enum money_stage stage = money_stage(one, batch);
        take(&nodes[one->node < rows ? one->node : rows], money_units(one, batch), one->market, stage);
        if (stage == MONEY_BACK) add_cause(causes, one);
    }
    dsdn_text_open(t, '{');
    answer_place(t, r, p);
    dsdn_text_key(t, "paid_work");
    dsdn_text_bool(t, dsdn_rent_known(s));
    put_nodes(t, s, nodes, rows, q->where, p->sequence == h->now.sequence);
    put_causes(t, causes);
    int rc = put_leases(t, h, s, number, q->where, error);
    put_supply(t, &p->supply);
    dsdn_text_close(t, '}');
    free(nodes);
    return rc;
}
