/* link: --wrap=dsdn_engine_apply */
/* Statements of usage against the state, on seeded logs and on the stories of all protocols.
 *
 * Several meters watch one engine.  The auditor has one for each period and one for all of them, which see
 * every account and the whole log.  An owner has one for each period, which begins as late as it may. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "log/read_memo.h"
#include "roles/fixture/fixture.h"
#include "roles/generator/generator.h"
#include "statemachine/movements.h"
#include "tests/support/fail_call.h"
#include "tests/support/newest.h"
#include "tests/support/rent_util.h"
#include "views/statement/meter.h"

#include <sys/param.h>

#define HOUR_MS UINT64_C(3600000)
#define DAY_MS  (24 * HOUR_MS)

enum { PERIODS = 3, OWNERS = 4, KEYS_MAX = 4096 };

/* What the state says that each key has at the end of a period. */
struct truth {
    bool is_taken;
    size_t cnt;
    struct owned {
        uint8_t key[32];
        struct statement_position position;
    } keys[KEYS_MAX];
};

static struct {
    struct dsdn_engine *engine; /* NULL: nothing is watched */
    uint64_t cuts[PERIODS + 1], late_ms;
    struct statement_meter *auditor[PERIODS + 1], *owner[PERIODS][OWNERS];
    bool has_begun[PERIODS];
    uint8_t owners[OWNERS][32];
    struct truth truths[PERIODS];
    const char *name;
    struct dsdn_error error;
} w;

static uint64_t kinds_seen[STATEMENT_KINDS], late_starts, parts_compared;
static const char *refund_becomes; /* another reason, or NULL */

#define MUST(call)                                                                                           \
    do {                                                                                                     \
        if (call) fail_msg("%s: %s", w.name, w.error.message);                                               \
    } while (0)
#define HOLDS(condition)                                                                                     \
    do {                                                                                                     \
        if (!(condition)) fail_msg("%s: %s", w.name, #condition);                                            \
    } while (0)

#define EACH_ROW(row, s, table)                                                                              \
    for (uint32_t row = 0; (row) < (s)->tables[dsdn_TABLE_##table].row_end; (row)++)                         \
        if (dsdn_table_live(&(s)->tables[dsdn_TABLE_##table], row))

/* ---- the truth ---- */

static struct statement_position *owned_by(struct truth *t, const uint8_t key[32])
{
    for (size_t i = 0; i < t->cnt; i++)
        if (dsdn_equal32(t->keys[i].key, key)) return &t->keys[i].position;
    assert_true(t->cnt < KEYS_MAX);
    t->keys[t->cnt] = (struct owned){.position.balance = 0};
    memcpy(t->keys[t->cnt].key, key, 32);
    return &t->keys[t->cnt++].position;
}

static void take_truth(struct truth *t, const struct dsdn_state *s, uint64_t time_ms)
{
    t->is_taken = true;
    EACH_ROW(row, s, account)
    owned_by(t, dsdn_account_at(s, row)->account)->balance = dsdn_account_at(s, row)->balance;
    EACH_ROW(row, s, workload)
    owned_by(t, dsdn_workload_at(s, row)->submitter)->escrow += dsdn_workload_at(s, row)->escrow;
    EACH_ROW(row, s, quote)
    owned_by(t, dsdn_quote_at(s, row)->owner)->escrow += dsdn_quote_at(s, row)->escrow;
    EACH_ROW(row, s, contract)
    owned_by(t, dsdn_contract_at(s, row)->buyer)->escrow += dsdn_contract_at(s, row)->escrow;
    EACH_ROW(row, s, receipt)
    {
        const struct dsdn_row_receipt *r = dsdn_receipt_at(s, row);
        if (r->kind == DSDN_RECEIPT_COMPUTE) owned_by(t, r->payer)->escrow += r->reward;
    }
    EACH_ROW(row, s, lease)
    {
        const struct dsdn_row_lease *lease = dsdn_lease_at(s, row);
        struct dsdn_lease_now now;
        if (dsdn_lease_fixed(lease) || !dsdn_rent_lease(s, lease->owner, time_ms, &now)) continue;
        struct statement_position *p = owned_by(t, lease->owner);
        *p = (struct statement_position){p->balance, now.left,  lease->deposits,
                                         p->escrow,  now.bytes, lease->locked};
    }
}

/* ---- watching ---- */

static struct statement_meter *new_meter(uint64_t start_ms, uint64_t end_ms, const uint8_t *owner)
{
    static struct statement period = {.is_period = true};
    period.start_ms = start_ms;
    period.end_ms = end_ms;
    struct statement_meter *m = statement_meter_new(&period);
    assert_non_null(m);
    statement_meter_add_own(m, owner);
    return m;
}

static void begin_owners(size_t period)
{
    struct dsdn_state *s = (struct dsdn_state *)dsdn_engine_state(w.engine);
    const uint32_t tables[] = {dsdn_TABLE_lease, dsdn_TABLE_object, dsdn_TABLE_chunk, dsdn_TABLE_workload};
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++) /* as after a checkpoint */
        for (uint32_t row = 0; row < s->tables[tables[i]].row_end; row++)
            if (dsdn_table_live(&s->tables[tables[i]], row)) dsdn_table_mark(&s->tables[tables[i]], row);
    for (size_t i = 0; i < OWNERS; i++) {
        w.owner[period][i] = new_meter(w.cuts[period], w.cuts[period + 1], w.owners[i]);
        const int rc = statement_meter_batch(w.owner[period][i], s, NULL, &w.error);
        if (rc != DSDN_E_INCOMPLETE || w.late_ms) MUST(rc);
        late_starts += !rc && dsdn_head(s)->sequence;
        if (!rc) continue;
        statement_meter_free(w.owner[period][i]); /* it may refuse, but not differ */
        w.owner[period][i] = NULL;
    }
    dsdn_engine_seen(w.engine);
    w.has_begun[period] = true;
}

/* w.cuts, w.owners and w.late_ms are set.  Owners begin so long before a period. */
static void watch(struct dsdn_engine *engine)
{
    w.engine = engine;
    MUST(dsdn_engine_track(engine, &w.error));
    dsdn_engine_record_movements(engine);
    for (size_t p = 0; p <= PERIODS; p++) {
        w.auditor[p] = new_meter(w.cuts[p % PERIODS], w.cuts[MIN(p + 1, PERIODS)], NULL);
        MUST(statement_meter_batch(w.auditor[p], dsdn_engine_state(engine), NULL, &w.error));
    }
    dsdn_engine_seen(engine);
}

INSTEAD(int, dsdn_engine_apply, (struct dsdn_engine * e, struct dsdn_prepared *batch, struct dsdn_error *why))
{
    if (e != w.engine) return __real_dsdn_engine_apply(e, batch, why);
    const struct dsdn_state *s = dsdn_engine_state(e);
    const uint64_t time_ms = batch->batch.header.time_ms;
    for (size_t p = 0; p < PERIODS; p++) {
        if (!w.has_begun[p] && time_ms + w.late_ms >= w.cuts[p]) begin_owners(p);
        if (!w.truths[p].is_taken && time_ms >= w.cuts[p + 1]) take_truth(&w.truths[p], s, w.cuts[p + 1]);
    }
    assert_int_equal(__real_dsdn_engine_apply(e, batch, why), 0);
    for (size_t i = 0; refund_becomes && i < s->movements->cnt; i++)
        if (strcmp(s->movements->list[i].reason, "refund") == 0)
            s->movements->list[i].reason = refund_becomes;
    for (size_t p = 0; p <= PERIODS; p++) MUST(statement_meter_batch(w.auditor[p], s, batch, &w.error));
    for (size_t p = 0; p < PERIODS; p++)
        for (size_t i = 0; i < OWNERS; i++)
            if (w.owner[p][i]) MUST(statement_meter_batch(w.owner[p][i], s, batch, &w.error));
    dsdn_engine_seen(e);
    return DSDN_OK;
}

/* ---- what must hold ---- */

static const struct statement *statement_of(const struct statement_meter *m, const uint8_t owner[32])
{
    static const struct statement nothing;
    for (size_t i = 0; i < statement_meter_count(m); i++)
        if (dsdn_equal32(statement_meter_at(m, i)->owner, owner)) return statement_meter_at(m, i);
    return &nothing;
}

static const struct statement *part_of(const struct statement *m, const uint8_t owner[32])
{
    static const struct statement nothing;
    for (size_t i = 0; i < m->part_cnt; i++)
        if (dsdn_equal32(m->parts[i].owner, owner)) return &m->parts[i];
    return &nothing;
}

static uint64_t sum_of(const struct statement *m, enum statement_kind kind)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < m->cnt; i++) sum += m->lines[i].kind == kind ? m->lines[i].units : 0;
    return sum;
}

static uint64_t held(const struct statement_position *p)
{
    return p->unused_rent + p->deposits + p->escrow;
}

static bool are_equal(const struct statement_position *a, const struct statement_position *b)
{
    return memcmp(a, b, sizeof *a) == 0;
}

/* What a line of each kind does to all that its key has. */
static int direction_of(enum statement_kind kind)
{
    switch (kind) {
    case STATEMENT_STORAGE:
    case STATEMENT_COMPUTE:
    case STATEMENT_FEE:
    case STATEMENT_PAYMENT:
    case STATEMENT_INTERNAL_OUT:
    case STATEMENT_STAKE:
    case STATEMENT_PENALTY:
    case STATEMENT_PART_LEFT: return -1;
    case STATEMENT_REFUND:
    case STATEMENT_INCOME:
    case STATEMENT_EARNING:
    case STATEMENT_INTERNAL_IN:
    case STATEMENT_STAKE_RETURNED:
    case STATEMENT_PART_JOINED: return 1;
    default: return 0;
    }
}

static void check_sheet(const struct statement *m, uint64_t start_ms, uint64_t end_ms)
{
    dsdn_u128 balance = m->opening.balance, in_hold = held(&m->opening);
    uint64_t costs[SUBJECT_SLOT + 1] = {0};
    for (size_t i = 0; i < m->cnt; i++) {
        const struct statement_line *line = &m->lines[i];
        const dsdn_u128 change = line->balance_change + line->held_change, units = line->units;
        const int direction = direction_of(line->kind);
        const bool has_other_payer =
            !line->balance_change && ((line->kind == STATEMENT_RENT_PAID && change == units) ||
                                      (line->kind == STATEMENT_RENT_WITHDRAWN && change == -units));
        HOLDS(has_other_payer || change == (direction < 0 ? -units : direction ? units : 0));
        HOLDS(line->time_ms >= (i ? line[-1].time_ms : start_ms) && line->time_ms < end_ms);
        balance += line->balance_change;
        in_hold += line->held_change;
        kinds_seen[line->kind]++;
    }
    HOLDS(balance == m->closing.balance);
    HOLDS(in_hold == held(&m->closing));
    for (size_t i = 0; i < m->item_cnt; i++) costs[m->items[i].subject] += m->items[i].cost;
    HOLDS(costs[SUBJECT_BUCKET] == sum_of(m, STATEMENT_STORAGE));
    HOLDS(costs[SUBJECT_RUN] + costs[SUBJECT_SLOT] == sum_of(m, STATEMENT_COMPUTE));
}

/* The caller frees it. */
static char *printed(const struct statement *m)
{
    char *text;
    size_t len;
    struct dsdn_text json;
    FILE *out = open_memstream(&text, &len);
    dsdn_text_init(&json, 1 << 28, 0);
    dsdn_text_open(&json, '{');
    report_statement(&(struct report){.out = out, .json = &json}, m);
    MUST(dsdn_text_status(&json, &w.error) || statement_write_csv(m, out, &w.error));
    assert_int_equal(fwrite(json.bytes, 1, json.len, out), json.len);
    assert_int_equal(fclose(out), 0);
    dsdn_text_free(&json);
    return text;
}

static void check_owner(const struct statement *own, const struct statement *audited)
{
    if (!audited->end_ms) { /* the key has no tokens yet */
        HOLDS(!own->cnt && !own->closing.balance);
        return;
    }
    char *ours = printed(own), *theirs = printed(audited);
    size_t at = 0;
    while (ours[at] && ours[at] == theirs[at]) at++;
    if (ours[at] != theirs[at])
        fail_msg("%s: the owner has\n%.300s\nand the auditor\n%.300s", w.name, ours + at - MIN(at, 80),
                 theirs + at - MIN(at, 80));
    parts_compared += own->part_cnt;
    free(ours);
    free(theirs);
}

static void check_period(size_t p)
{
    for (size_t i = 0; i < statement_meter_count(w.auditor[p]); i++) {
        const struct statement *m = statement_meter_at(w.auditor[p], i);
        check_sheet(m, w.cuts[p], w.cuts[p + 1]);
        for (size_t k = 0; k < m->part_cnt; k++) check_sheet(&m->parts[k], w.cuts[p], w.cuts[p + 1]);
        if (!p) continue;
        const struct statement *before = statement_of(w.auditor[p - 1], m->owner);
        HOLDS(are_equal(&before->closing, &m->opening));
        for (size_t k = 0; k < m->part_cnt; k++)
            HOLDS(are_equal(&part_of(before, m->parts[k].owner)->closing, &m->parts[k].opening));
        for (size_t k = 0; k < before->part_cnt; k++)
            HOLDS(are_equal(&before->parts[k].closing, &part_of(m, before->parts[k].owner)->opening));
    }
    for (const struct owned *o = w.truths[p].keys; o < w.truths[p].keys + w.truths[p].cnt; o++)
        HOLDS(are_equal(&statement_of(w.auditor[p], o->key)->closing, &o->position));
    for (size_t i = 0; i < OWNERS; i++)
        if (w.owner[p][i])
            check_owner(statement_meter_at(w.owner[p][i], 0), statement_of(w.auditor[p], w.owners[i]));
}

/* A cut may split the gain of a lease from its loss. */
static uint64_t net_of(const struct statement *m, enum statement_kind kind)
{
    uint64_t sum = kind == STATEMENT_REFUND
                       ? 0
                       : sum_of(m, kind) - (kind == STATEMENT_STORAGE ? sum_of(m, STATEMENT_REFUND) : 0);
    for (size_t k = 0; k < m->part_cnt; k++) sum += net_of(&m->parts[k], kind);
    return sum;
}

static void check_periods_make_the_whole(void)
{
    for (size_t i = 0; i < statement_meter_count(w.auditor[PERIODS]); i++) {
        const struct statement *whole = statement_meter_at(w.auditor[PERIODS], i);
        for (unsigned kind = 0; kind < STATEMENT_KINDS; kind++) {
            uint64_t sum = 0;
            for (size_t p = 0; p < PERIODS; p++)
                sum += net_of(statement_of(w.auditor[p], whole->owner), kind);
            HOLDS(sum == net_of(whole, kind));
        }
    }
}

static void finish(struct statement_meter *m)
{
    if (!m) return;
    (void)statement_meter_reach(m, w.cuts[PERIODS]);
    MUST(statement_meter_finish(m, &w.error));
}

static void check_all(void)
{
    for (size_t p = 0; p < PERIODS; p++) {
        if (!w.truths[p].is_taken) take_truth(&w.truths[p], dsdn_engine_state(w.engine), w.cuts[p + 1]);
        finish(w.auditor[p]);
        for (size_t i = 0; i < OWNERS; i++) finish(w.owner[p][i]);
        check_period(p);
    }
    finish(w.auditor[PERIODS]);
    check_periods_make_the_whole();
}

static void forget_all(void)
{
    for (size_t p = 0; p <= PERIODS; p++) statement_meter_free(w.auditor[p]);
    for (size_t p = 0; p < PERIODS; p++) {
        for (size_t i = 0; i < OWNERS; i++) statement_meter_free(w.owner[p][i]);
        w.truths[p].is_taken = w.has_begun[p] = false;
        w.truths[p].cnt = 0;
    }
    memset((void *)w.owner, 0, sizeof w.owner);
    memset((void *)w.auditor, 0, sizeof w.auditor);
    w.engine = NULL;
}

/* ---- logs that exist as bytes ---- */

struct recording {
    struct dsdn_buffer bytes;
    size_t ends[4096], cnt;
    uint64_t times[4096];
};

static int record_batch(void *self, const struct dsdn_generated_batch *b, struct dsdn_error *error)
{
    struct recording *r = self;
    struct dsdn_batch batch;
    assert_true(r->cnt < sizeof r->ends / sizeof *r->ends);
    MUST(dsdn_batch_decode(b->bytes, b->len, &batch, &w.error));
    r->times[r->cnt] = batch.header.time_ms;
    r->ends[r->cnt++] = r->bytes.len + b->len;
    return dsdn_buffer_add(&r->bytes, b->bytes, b->len, error);
}

/* One cut is at the time of a batch, and one between two. */
static void check_recording(struct recording *r, struct dsdn_view genesis, uint64_t seed)
{
    struct dsdn_engine *engine;
    struct dsdn_prepared batch = {.op_cnt = 0};
    MUST(dsdn_engine_new(&dsdn_catalogue, NULL, &engine, &w.error) ||
         dsdn_engine_genesis(engine, genesis.bytes, genesis.len, &w.error));
    const struct dsdn_state *s = dsdn_engine_state(engine);
    const size_t first = test_random(&seed) % r->cnt,
                 second = first + (test_random(&seed) % (r->cnt - first));
    w.cuts[0] = 0;
    w.cuts[1] = MAX(r->times[first], dsdn_head(s)->time_ms + 1);
    w.cuts[2] = MAX(w.cuts[1], r->times[second]) + 1;
    w.cuts[3] = MAX(w.cuts[2], r->times[r->cnt - 1]) + DAY_MS;
    w.late_ms = 0;
    for (size_t i = 0; i < OWNERS; i++) {
        const uint32_t accounts = s->tables[dsdn_TABLE_account].row_end;
        memcpy(
            w.owners[i],
            dsdn_account_at(s, (uint32_t)((accounts > OWNERS ? test_random(&seed) : i) % accounts))->account,
            32);
    }
    watch(engine);
    for (size_t i = 0, at = 0; i < r->cnt; at = r->ends[i++])
        MUST(dsdn_prepare(&batch, &dsdn_catalogue, dsdn_engine_seed(engine), r->bytes.bytes + at,
                          r->ends[i] - at, &w.error) ||
             dsdn_engine_apply(engine, &batch, &w.error));
    check_all();
    forget_all();
    dsdn_prepared_free(&batch);
    dsdn_engine_free(engine);
}

static void the_stories_of_all_protocols_add_up(void **unused)
{
    static const char *const names[] = {"unbonding-paid",    "vesting",         "paid-work",
                                        "paid-dry",          "paid-ends",       "paid-leaves",
                                        "result-challenged", "dispute-batches", "v3-gas-forced",
                                        "v3-gas-reward",     "v3-rent-arrears", "v3-rent-price",
                                        "v3-rent-upgrade",   "v3-claim-late",   "v4-delegation-returns",
                                        "v4-faucet",         "v4-subsidy",      "v4-tariff",
                                        "v4-treasury-grant", "v5-auction",      "v5-book",
                                        "v5-task-vote",      "v6-deposits",     "v6-lock",
                                        "v6-payer-limit",    "v6-renewal",      "v7-renewal",
                                        "v7-image-differs",  "v7-self-dealing", "v8-majority-measures"};
    static struct recording r;
    (void)unused;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        char path[512];
        struct dsdn_source *source;
        struct dsdn_buffer buffer = {.len = 0};
        struct dsdn_record record;
        (void)snprintf(path, sizeof path, DSDN_SOURCE_DIR "/replay-fixtures/%s", w.name = names[i]);
        MUST(dsdn_fixture_source_open(&dsdn_catalogue, path, &source, &w.error));
        for (r.cnt = r.bytes.len = 0; dsdn_source_next(source, &buffer, &record, NULL) == DSDN_OK;)
            MUST(record_batch(&r, &(struct dsdn_generated_batch){.bytes = record.batch, .len = record.len},
                              &w.error));
        for (uint64_t seed = 1; seed <= 3; seed++)
            check_recording(&r, (struct dsdn_view){source->genesis.bytes, source->genesis.len}, seed + i);
        dsdn_buffer_free(&buffer);
        dsdn_source_close(source);
    }
    dsdn_buffer_free(&r.bytes);
}

static void generated_logs_add_up(void **unused)
{
    static struct recording r;
    (void)unused;
    w.name = "a generated log";
    for (uint64_t major = 2; major <= NEWEST_MAJOR; major += 3) {
        const struct dsdn_generator_options options = {.seed = major,
                                                       .events = 3000,
                                                       .signed_percent = 10,
                                                       .families = DSDN_GENERATE_NODE | DSDN_GENERATE_CHUNK |
                                                                   DSDN_GENERATE_CHAIN | DSDN_GENERATE_PAID,
                                                       .events_per_batch = 60,
                                                       .emit = record_batch,
                                                       .self = &r,
                                                       .protocol = DSDN_PROTOCOL(major, 0, 0)};
        struct dsdn_genesis genesis;
        r.cnt = r.bytes.len = 0;
        MUST(dsdn_generator_genesis_of(&options, &genesis, &w.error) || dsdn_generate(&options, &w.error));
        check_recording(&r, (struct dsdn_view){genesis.bytes, genesis.len}, major);
        dsdn_genesis_free(&genesis);
    }
    dsdn_buffer_free(&r.bytes);
}

/* ---- a customer with a space and workloads ---- */

enum { CUSTOMER = BOB, FRIEND = CAROL, SPACE = 10, WORK, FILES_MAX = 64 };

static struct chain chain;
static struct file files[FILES_MAX];
static uint32_t file_cnt;

static const uint8_t *key(int person)
{
    return key_bytes(&chain, person);
}

/* A copy of a file costs a base unit a second. */
static void open_network(uint8_t version, uint64_t first_cut_ms, uint64_t second_cut_ms, uint64_t end_ms)
{
    const int people[OWNERS] = {CUSTOMER, FRIEND, SPACE, ALICE};
    rent_open(&chain, (struct chain_options){.version = version});
    dsdn_engine_observe(chain.log.engine, NULL, NULL);
    chain_set(&chain, "storage_price", PRICE);
    chain_set(&chain, "clock_step_ms", 365 * DAY_MS);
    chain_set(&chain, "liveness_timeout_ms", 365 * DAY_MS);
    chain_set(&chain, "claim_ms", 3 * DAY_MS);
    chain_set(&chain, "row_deposit", 1000);
    chain_set(&chain, "row_fee", 100);
    for (size_t i = 0; i < OWNERS; i++) memcpy(w.owners[i], key(people[i]), 32);
    memcpy(w.cuts, (const uint64_t[]){0, first_cut_ms, second_cut_ms, end_ms}, sizeof w.cuts);
    w.late_ms = STATEMENT_LOOKBACK_MS + (8 * HOUR_MS); /* no two batches are further apart than the rest */
    file_cnt = 0;
    watch(chain.log.engine);
}

static void close_network(void)
{
    forget_all();
    chain_close(&chain);
}

static void pass_until(uint64_t time_ms)
{
    while (chain.time_ms < time_ms) chain_at(&chain, MIN(time_ms, chain.time_ms + (8 * HOUR_MS)));
}

/* bucket 0: a single file.  NULL: it was refused. */
static const struct file *store(int owner, uint8_t bucket, uint8_t copies)
{
    struct file *f = &files[file_cnt];
    if (file_cnt == FILES_MAX) return NULL;
    file_make(f, owner, ++file_cnt);
    if (bucket) memcpy(f->id, "DSDNVOLM", 8);
    if (bucket) memset(f->id + 16, bucket, STATEMENT_BUCKET_LEN);
    return file_declare(&chain, f, copies) == OK && file_place(&chain, f) ? f : NULL;
}

static void set_payer(int payer, int owner, uint64_t limit)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_payer_set];
    uint8_t payload[256], digest[32], signature[64] = {0};
    uint32_t len;
    const struct dsdn_ev_payer_set e = {key(owner), {0, limit}, signature};
    MUST(dsdn_event_encode(desc, 1, &e, payload, sizeof payload, &len, &w.error) ||
         dsdn_embedded_message(desc, 1, "owner_sig", chain.log.genesis.hash, key(payer),
                               chain.nonces[payer] + 1, payload, len, digest, &w.error));
    dsdn_sign(&chain.keys[owner], digest, signature);
    (void)chain_event(&chain, payer, dsdn_EVENT_payer_set, &e);
}

static void fund_work(void)
{
    log_bundle(&chain.log, DSDN_BUNDLE_POOL, &chain.keys[CUSTOMER], ++chain.nonces[CUSTOMER], 0);
    log_event(&chain.log, dsdn_EVENT_rent_paid, 1, &(struct dsdn_ev_rent_paid){key(WORK), {0, TOKEN}});
    log_event(&chain.log, dsdn_EVENT_transfer, 1,
              &(struct dsdn_ev_transfer){.to = key(WORK), .amount = {0, TOKEN}, .max_fee = {0, TOKEN}});
    log_end(&chain.log);
    chain_apply(&chain);
}

static dsdn_outcome submit(int person, const struct file *program)
{
    static const uint8_t none[32];
    uint8_t id[32] = {0}, module[32];
    dsdn_store64(id, chain.nonces[person]);
    dsdn_object_key(key(program->owner), program->id, module);
    const struct dsdn_ev_workload_submitted e = {.workload = id,
                                                 .kind = 1,
                                                 .module = module,
                                                 .input = none,
                                                 .store = none,
                                                 .program = module,
                                                 .input_hash = module,
                                                 .state_root_before = module,
                                                 .steps_max = 1000,
                                                 .cpu = 1,
                                                 .memory_mb = 1,
                                                 .deadline = chain.time_ms + HOUR_MS,
                                                 .max_fee = {0, TOKEN}};
    return chain_event(&chain, person, dsdn_EVENT_workload_submitted, &e);
}

static void download(int reader, uint64_t units)
{
    const struct dsdn_ev_transfer e = {
        .to = key(NODE_0), .amount = {0, units}, .max_fee = {0, TOKEN}, .memo_hash = dsdn_read_memo};
    (void)chain_event(&chain, reader, dsdn_EVENT_transfer, &e);
}

static dsdn_outcome lock(const struct file *f, uint64_t ms)
{
    return chain_event(&chain, f->owner, dsdn_EVENT_object_locked,
                       &(struct dsdn_ev_object_locked){f->id, chain.time_ms + ms, {0, 10 * TOKEN}});
}

/* Any of these may be refused. */
static void act(uint64_t *seed, bool has_payers)
{
    const int people[] = {CUSTOMER, FRIEND, SPACE, WORK}, person = people[test_random(seed) % 4],
              other = people[test_random(seed) % 4];
    const uint64_t units = 1 + (test_random(seed) % (TOKEN / 10));
    const struct file *f = file_cnt ? &files[test_random(seed) % file_cnt] : NULL;
    switch (test_random(seed) % 14) {
    case 0: (void)chain_transfer(&chain, person, key(other), units); break;
    case 1: (void)rent_pay(&chain, person, other, units); break;
    case 2: (void)rent_withdraw(&chain, person, units / 100); break;
    case 3:
        (void)store(person, (uint8_t)(test_random(seed) % 3), (uint8_t)(1 + (test_random(seed) % 3)));
        break;
    case 4: (void)store(SPACE, (uint8_t)(1 + (test_random(seed) % 3)), 2); break;
    case 5: fund_work(); break;
    case 6:
        if ((f = store(WORK, 0, 1))) (void)submit(CUSTOMER, f);
        break;
    case 7: download(person, units); break;
    case 8:
        if (f)
            (void)chain_event(&chain, f->owner, dsdn_EVENT_delete_requested,
                              &(struct dsdn_ev_delete_requested){.target = f->id});
        break;
    case 9:
        if (f && has_payers) (void)lock(f, DAY_MS + (test_random(seed) % DAY_MS));
        break;
    case 10:
        if (has_payers) set_payer(units % 4 ? CUSTOMER : FRIEND, SPACE, units % 3 ? 100 * TOKEN : 0);
        break;
    case 11:
        if (has_payers)
            (void)chain_event(&chain, SPACE, dsdn_EVENT_funds_drawn,
                              &(struct dsdn_ev_funds_drawn){{0, units}});
        break;
    case 12: chain_set(&chain, "storage_price", PRICE / (int64_t)(1 + (units % 3))); break;
    default: pass_until(chain.time_ms + (test_random(seed) % (5 * DAY_MS)));
    }
}

static void seeded_customers_add_up(void **unused)
{
    static char name[32];
    (void)unused;
    for (uint64_t number = 1; number <= 12; number++) {
        uint64_t seed = number;
        const uint8_t version = number % 4 ? NEWEST_MAJOR : (uint8_t)(1 + (number / 4));
        const uint64_t first_ms = (5 * DAY_MS) + (test_random(&seed) % (10 * DAY_MS)),
                       second_ms = first_ms + 1 + (test_random(&seed) % (10 * DAY_MS));
        (void)snprintf(name, sizeof name, "seed %u", (unsigned)number);
        w.name = name;
        open_network(version, first_ms, second_ms, 30 * DAY_MS);
        gives(OK, chain_transfer(&chain, CUSTOMER, key(SPACE), TOKEN));
        gives(OK, rent_pay(&chain, CUSTOMER, SPACE, TOKEN / 10));
        for (; chain.time_ms < w.cuts[PERIODS];
             pass_until(chain.time_ms + (test_random(&seed) % (2 * HOUR_MS))))
            act(&seed, version >= 6);
        check_all();
        close_network();
    }
}

/* ---- figures that are known beforehand ---- */

static const struct statement_item *bucket_of(const struct statement *m, uint8_t bucket)
{
    uint8_t tag[STATEMENT_BUCKET_LEN];
    memset(tag, bucket, sizeof tag);
    assert_non_null(statement_bucket(m, tag));
    return statement_bucket(m, tag);
}

static void each_bucket_pays_for_its_own_bytes(void **unused)
{
    (void)unused;
    w.name = "buckets";
    open_network(NEWEST_MAJOR, 4 * DAY_MS, 6 * DAY_MS, 7 * DAY_MS);
    gives(OK, chain_transfer(&chain, CUSTOMER, key(SPACE), 10 * TOKEN));
    gives(OK, rent_pay(&chain, CUSTOMER, SPACE, TOKEN));
    set_payer(CUSTOMER, SPACE, 100 * TOKEN);
    const struct file *first = store(SPACE, 'a', 3);
    assert_non_null(first);
    pass_until((4 * DAY_MS) + (12 * HOUR_MS));
    assert_non_null(store(SPACE, 'b', 2));
    pass_until(5 * DAY_MS);
    gives(OK, lock(first, 10 * DAY_MS));
    pass_until((5 * DAY_MS) + HOUR_MS);
    chain_set(&chain, "storage_price", PRICE / 2);
    gives(OK, rent_pay(&chain, CUSTOMER, SPACE, 1)); /* settles the lease at the new price */
    pass_until(7 * DAY_MS);
    check_all();

    const struct statement *space = part_of(statement_of(w.auditor[1], key(CUSTOMER)), key(SPACE));
    const struct statement_item *a = bucket_of(space, 'a'), *b = bucket_of(space, 'b');
    const uint64_t locked_s =
        (10 * 86400) + (uint64_t)(DSDN_SETTING(chain_state(&chain), rent_grace_ms) / 1000);
    assert_int_equal(a->cost, 3 * (86400 + locked_s));
    assert_true(a->quantity.count == (dsdn_u128)3 * DSDN_RENT_LEAST * (86400 + locked_s));
    assert_true(!a->stock.bytes && a->stock.locked_bytes == 3 * DSDN_RENT_LEAST &&
                a->stock.data_bytes == FILE_SIZE);
    assert_int_equal(b->cost, (2 * 13 * 3600) + (23 * 3600));
    assert_true(b->quantity.count == (dsdn_u128)2 * DSDN_RENT_LEAST * 36 * 3600 &&
                b->quantity.price == PRICE / 2);
    assert_int_equal(statement_next_month(&space->closing, space->storage_price), 30 * 86400);
    for (const struct statement_line *line = space->lines; line < space->lines + space->cnt; line++)
        if (line->kind == STATEMENT_STORAGE)
            assert_true(line->quantity.count * line->quantity.price == line->units * DSDN_RENT_Q);
    close_network();
}

static void only_the_key_of_its_own_workloads_is_a_part(void **unused)
{
    (void)unused;
    w.name = "workloads";
    open_network(NEWEST_MAJOR, 5 * DAY_MS, 6 * DAY_MS, 12 * DAY_MS);
    gives(OK, rent_pay(&chain, CUSTOMER, DAVE, TOKEN)); /* a gift */
    gives(OK, rent_pay(&chain, FRIEND, FRIEND, TOKEN));
    set_payer(FRIEND, FRIEND, TOKEN);
    pass_until(4 * DAY_MS);
    fund_work();
    const struct file *program = store(WORK, 0, 3), *theirs = store(FRIEND, 0, 1);
    assert_true(program && theirs);
    gives(OK, submit(CUSTOMER, program));
    gives(OK, submit(CUSTOMER, theirs));
    download(CUSTOMER, 70);
    download(CUSTOMER, 7);
    pass_until(12 * DAY_MS);
    check_all();

    const struct statement *first = statement_of(w.auditor[0], key(CUSTOMER)),
                           *second = statement_of(w.auditor[1], key(CUSTOMER));
    assert_true(first->part_cnt == 1 && second->part_cnt == 1);
    assert_string_equal(second->parts[0].label, STATEMENT_WORK_LABEL);
    assert_true(sum_of(first, STATEMENT_PAYMENT) == TOKEN &&
                sum_of(first, STATEMENT_INTERNAL_OUT) == 2 * TOKEN);
    assert_true(sum_of(first->parts, STATEMENT_DEPOSIT) && !sum_of(first->parts, STATEMENT_PART_JOINED));
    assert_int_equal(sum_of(statement_of(w.auditor[0], key(NODE_0)), STATEMENT_EARNING), 77);
    assert_int_equal(sum_of(second->parts, STATEMENT_STORAGE), 3 * 86400);
    const struct statement *last = statement_of(w.auditor[2], key(CUSTOMER))->parts;
    assert_true(sum_of(last, STATEMENT_PART_LEFT) &&
                !last->closing.unused_rent); /* the log has forgotten the workload */
    close_network();
}

/* The meter is shown the movement of a royalty, which would take a whole run to bring about. */
static void a_royalty_from_ones_own_run_is_a_cost_and_an_earning(void **unused)
{
    (void)unused;
    w.name = "royalty";
    open_network(NEWEST_MAJOR, DAY_MS, 2 * DAY_MS, 3 * DAY_MS);
    fund_work();
    gives(OK, submit(CUSTOMER, store(WORK, 0, 1)));
    refund_becomes = "royalty";
    const struct dsdn_ev_workload_cancelled cancelled = {dsdn_workload_at(chain_state(&chain), 0)->workload};
    gives(OK, chain_event(&chain, CUSTOMER, dsdn_EVENT_workload_cancelled, &cancelled));
    refund_becomes = NULL;
    pass_until(3 * DAY_MS);
    check_all();
    const struct statement *m = statement_of(w.auditor[0], key(CUSTOMER));
    assert_true(sum_of(m, STATEMENT_COMPUTE) == TOKEN && sum_of(m, STATEMENT_EARNING) == TOKEN);
    close_network();
}

static void the_logs_had_every_kind_of_line(void **unused)
{
    (void)unused;
    for (unsigned kind = 0; kind < STATEMENT_KINDS; kind++)
        if (!kinds_seen[kind] && kind != STATEMENT_REWARD && kind != STATEMENT_LOSS)
            fail_msg("no line of kind %u", kind);
    assert_true(late_starts > 100 && parts_compared > 20);
}

static int tear_down(void **unused)
{
    (void)unused;
    forget_all();
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(the_stories_of_all_protocols_add_up, tear_down),
        cmocka_unit_test_teardown(generated_logs_add_up, tear_down),
        cmocka_unit_test_teardown(seeded_customers_add_up, tear_down),
        cmocka_unit_test_teardown(each_bucket_pays_for_its_own_bytes, tear_down),
        cmocka_unit_test_teardown(only_the_key_of_its_own_workloads_is_a_part, tear_down),
        cmocka_unit_test_teardown(a_royalty_from_ones_own_run_is_a_cost_and_an_earning, tear_down),
        cmocka_unit_test_teardown(the_logs_had_every_kind_of_line, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
