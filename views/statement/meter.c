/* meter.c: the order of the meter's work in time, and its records. */
#include "views/statement/private.h"

#include "log/array.h"
#include "roles/amount.h"
#include "roles/chain/books.h"
#include "roles/chain/queries.h"

#include <sys/param.h>

/* ---- records ---- */

void *meter_find(const struct meter_set *set, const uint8_t *key)
{
    DSDN_HASH_TABLE_FIND(found, &set->table, key, set->key_len) {
        if (memcmp(found.item, key, set->key_len) == 0) return found.item;
    }
    return NULL;
}

void *meter_need(struct statement_meter *m, struct meter_set *set, const uint8_t *key)
{
    void *record = meter_find(set, key);
    if (record) return record;
    if (dsdn_hash_table_reserve(&set->table, set->table.cnt + 1U)) record = calloc(1, set->size);
    m->no_memory |= !record;
    if (!record) return NULL;
    memcpy(record, key, set->key_len);
    dsdn_hash_table_add(&set->table, key, set->key_len, (uintptr_t)record);
    return record;
}

static void free_set(struct meter_set *set)
{
    DSDN_HASH_TABLE_EACH(each, &set->table) free(each.item);
    dsdn_hash_table_free(&set->table);
}

static void copy_period(struct statement *to, const struct statement *from)
{
    to->start_ms = from->start_ms;
    to->end_ms = from->end_ms;
    to->is_period = from->is_period;
    memcpy(to->month, from->month, sizeof to->month);
}

static void add_account(struct statement_meter *m, struct meter_key *key, struct statement *statement)
{
    const struct meter_account account = {statement ? statement : calloc(1, sizeof *statement), !statement};
    if (account.statement && ARRAY_ADD(m->accounts, m->account_cnt, m->account_cap, account)) {
        if (account.is_ours) copy_period(account.statement, &m->period);
        memcpy(account.statement->owner, key->id, 32);
        meter_add_tabs(m, key, account.statement);
        return;
    }
    if (account.is_ours) free(account.statement);
    m->no_memory = true;
}

struct meter_key *meter_key(struct statement_meter *m, const uint8_t id[32])
{
    struct meter_key *key = meter_need(m, &m->keys, id);
    if (key && m->wants_all && !key->own && !m->no_memory) add_account(m, key, NULL);
    return key;
}

struct statement_meter *statement_meter_new(const struct statement *period)
{
    struct statement_meter *m = calloc(1, sizeof *m);
    if (!m) return NULL;
    copy_period(&m->period, period);
    m->keys = (struct meter_set){.key_len = 32, .size = sizeof(struct meter_key)};
    m->receipts = (struct meter_set){.key_len = 32, .size = sizeof(struct meter_receipt)};
    m->buckets =
        (struct meter_set){.key_len = 32 + STATEMENT_BUCKET_LEN, .size = sizeof(struct meter_bucket)};
    return m;
}

void statement_meter_add(struct statement_meter *m, struct statement *statement)
{
    struct meter_key *key = meter_need(m, &m->keys, statement->owner);
    if (key) add_account(m, key, statement);
}

void statement_meter_add_own(struct statement_meter *m, const uint8_t *owner)
{
    struct meter_key *key = owner ? meter_key(m, owner) : NULL;
    m->wants_all |= !owner;
    if (key && !key->own) add_account(m, key, NULL);
}

void statement_meter_free(struct statement_meter *m)
{
    if (!m) return;
    for (size_t i = 0; i < m->account_cnt; i++) {
        if (!m->accounts[i].is_ours) continue;
        statement_free(m->accounts[i].statement);
        free(m->accounts[i].statement);
    }
    for (size_t i = 0; i < m->tab_cnt; i++) {
        free(m->tabs[i]->paid);
        free(m->tabs[i]);
    }
    DSDN_HASH_TABLE_EACH(each, &m->keys.table) free((void *)((struct meter_key *)each.item)->buckets);
    free_set(&m->keys);
    free_set(&m->buckets);
    free_set(&m->receipts);
    free((void *)m->tabs);
    free(m->accounts);
    free(m->objects);
    free(m->chunks);
    free(m);
}

/* ---- time ---- */

static uint64_t cut_after(const struct statement_meter *m, uint64_t time_ms)
{
    const uint64_t from_ms = MAX(time_ms, m->period.start_ms);
    return MIN(from_ms - (from_ms % METER_DAY_MS) + METER_DAY_MS, m->period.end_ms);
}

/* The state will have moved on when the meter learns that a day is over. */
static void note_prices(struct statement_meter *m)
{
    m->batches = dsdn_head(m->s)->sequence;
    m->storage_price = dsdn_storage_price(m->s);
    m->cut_ms = cut_after(m, m->now_ms);
    m->cut_rate = usd_rate_of(m->s, m->cut_ms - 1);
    m->late_rate = usd_rate_of(m->s, dsdn_capped_add(m->cut_ms - 1, METER_DAY_MS));
}

bool statement_meter_reach(struct statement_meter *m, uint64_t time_ms)
{
    if (!m->s) return false;
    if (m->stage == METER_BEFORE && time_ms >= m->period.start_ms) meter_open_period(m);
    while (m->stage == METER_WITHIN && m->cut_ms <= time_ms) {
        m->rate = m->cut_rate;
        for (size_t i = 0; i < m->tab_cnt; i++)
            if (m->tabs[i]->is_open) meter_bill_storage(m, m->tabs[i], m->cut_ms, m->cut_ms - 1);
        if (m->cut_ms == m->period.end_ms) meter_close_period(m, m->cut_ms);
        m->cut_ms = cut_after(m, m->cut_ms);
        m->cut_rate = m->late_rate;
    }
    m->now_ms = MAX(m->now_ms, time_ms);
    return m->stage == METER_OVER;
}

/* ---- a batch ---- */

const struct dsdn_op *meter_applied(const struct dsdn_prepared *batch, uint32_t op, uint32_t event)
{
    return batch->ops[op].event == event && batch->outcomes[op] == DSDN_OUTCOME_OK ? &batch->ops[op] : NULL;
}

/* A line has one price, so a new one ends the line. */
static void bill_before_new_prices(struct statement_meter *m)
{
    const struct dsdn_table *leases = &m->s->tables[dsdn_TABLE_lease];
    for (uint32_t i = 0; i < leases->dirty_cnt; i++) {
        if (!dsdn_table_live(leases, leases->dirty_rows[i])) continue;
        const struct dsdn_row_lease *lease = dsdn_lease_at(m->s, leases->dirty_rows[i]);
        const struct meter_key *key = meter_find(&m->keys, lease->owner);
        if (!key || key->lease.price == lease->price) continue;
        for (struct meter_tab *t = key->tabs; t; t = t->next)
            if (t->is_open) meter_bill_storage(m, t, m->now_ms, m->now_ms);
    }
}

static void copy_leases(struct statement_meter *m)
{
    const struct dsdn_table *leases = &m->s->tables[dsdn_TABLE_lease];
    for (uint32_t i = 0; i < leases->dirty_cnt; i++) {
        if (!dsdn_table_live(leases, leases->dirty_rows[i])) continue;
        const struct dsdn_row_lease *lease = dsdn_lease_at(m->s, leases->dirty_rows[i]);
        const bool is_lock = !dsdn_zero32(lease->fixed_for);
        struct meter_key *key = is_lock ? meter_find(&m->keys, lease->owner) : meter_key(m, lease->owner);
        if (key) key->lease = is_lock ? (struct dsdn_row_lease){.funds = 0} : *lease;
    }
}

static int post_opening(void *self, const struct dsdn_movement *movement, struct dsdn_error *error)
{
    (void)error;
    meter_post(self, NULL, movement);
    return DSDN_OK;
}

static int check_key(const struct statement_meter *m, const struct dsdn_holder *holder,
                     struct dsdn_error *error)
{
    char address[ADDRESS_TEXT_LEN];
    const struct meter_key *key =
        holder->kind == &dsdn_books_account ? meter_find(&m->keys, holder->owner) : NULL;
    if (!key || !key->tabs ||
        (key->balance == dsdn_chain_balance(m->s, key->id) && key->deposits == key->lease.deposits))
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INVARIANT,
                     "the movements of %s do not add up to its balance after batch %llu",
                     address_text(key->id, address), (unsigned long long)dsdn_head(m->s)->sequence - 1);
}

static int check_memory(const struct statement_meter *m, struct dsdn_error *error)
{
    return m->no_memory ? dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a statement") : DSDN_OK;
}

/* The balances of a genesis are movements too, at its time. */
static int begin(struct statement_meter *m, const struct dsdn_state *s, struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    char date[REPORT_DATE_LEN];
    m->s = s;
    note_prices(m);
    if (!head->sequence && head->time_ms > m->period.start_ms) m->cut_ms = cut_after(m, head->time_ms);
    if (!head->sequence && statement_meter_reach(m, head->time_ms)) return check_memory(m, error);
    m->now_ms = m->batch_ms = head->time_ms;
    m->rate = usd_rate_of(s, m->now_ms);
    meter_tie(m, NULL, true);
    (void)dsdn_books_open(s, post_opening, m, NULL);
    copy_leases(m);
    meter_count_stock(m);
    note_prices(m);
    const bool is_late =
        head->time_ms >= m->period.start_ms ||
        (head->time_ms + STATEMENT_LOOKBACK_MS >= m->period.start_ms && meter_may_lack_ties(m));
    if (!head->sequence || !is_late) return check_memory(m, error);
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "this needs the log from two days before the period, but it starts at %s",
                     report_date(NULL, head->time_ms, date));
}

int statement_meter_batch(struct statement_meter *m, const struct dsdn_state *s,
                          const struct dsdn_prepared *batch, struct dsdn_error *error)
{
    if (!batch) return begin(m, s, error);
    const uint64_t time_ms = batch->batch.header.time_ms;
    const bool is_new_day = time_ms / METER_DAY_MS != m->batch_ms / METER_DAY_MS;
    const struct dsdn_movements *moved = s->movements;
    if (statement_meter_reach(m, time_ms)) return check_memory(m, error);
    m->no_memory |= moved->lost;
    m->batch_ms = time_ms;
    m->rate = usd_rate_of(s, time_ms);
    bill_before_new_prices(m);
    meter_tie(m, batch, is_new_day);
    for (size_t i = 0; i < moved->cnt; i++) meter_post(m, batch, &moved->list[i]);
    meter_note_runs(m, batch);
    copy_leases(m);
    meter_count_stock(m);
    meter_untie(m, is_new_day);
    note_prices(m);
    int rc = check_memory(m, error);
    for (size_t i = 0; !rc && i < moved->cnt; i++) {
        rc = check_key(m, &moved->list[i].from, error);
        if (!rc) rc = check_key(m, &moved->list[i].to, error);
    }
    return rc;
}

/* ---- results ---- */

static int by_owner(const void *a, const void *b)
{
    return memcmp(((const struct statement *)a)->owner, ((const struct statement *)b)->owner, 32);
}

static int by_account(const void *a, const void *b)
{
    return by_owner(((const struct meter_account *)a)->statement,
                    ((const struct meter_account *)b)->statement);
}

static bool is_empty(const struct statement *part)
{
    static const struct statement_position nothing;
    return !part->cnt && !part->item_cnt && memcmp(&part->closing, &nothing, sizeof nothing) == 0;
}

static void finish_statement(struct statement_meter *m, struct statement *statement)
{
    size_t cnt = 0;
    statement->until_ms = MIN(m->now_ms, m->period.end_ms);
    statement->batches = m->batches;
    statement->storage_price = m->storage_price;
    statement_sum_items(statement);
    for (size_t i = 0; i < statement->part_cnt; i++) {
        struct statement *part = &statement->parts[i];
        part->storage_price = m->storage_price;
        statement_sum_items(part);
        statement->failed |= part->failed;
        if (!is_empty(part)) memmove(&statement->parts[cnt++], part, sizeof *part);
    }
    statement->part_cnt = cnt;
    if (cnt) qsort(statement->parts, cnt, sizeof *statement->parts, by_owner);
    m->no_memory |= statement->failed;
}

int statement_meter_finish(struct statement_meter *m, struct dsdn_error *error)
{
    if (m->stage == METER_WITHIN) {
        for (size_t i = 0; i < m->tab_cnt; i++)
            if (m->tabs[i]->is_open) meter_bill_storage(m, m->tabs[i], m->now_ms, m->now_ms);
        meter_close_period(m, m->now_ms);
    }
    for (size_t i = 0; i < m->account_cnt; i++) finish_statement(m, m->accounts[i].statement);
    if (m->account_cnt) qsort(m->accounts, m->account_cnt, sizeof *m->accounts, by_account);
    return check_memory(m, error);
}

size_t statement_meter_count(const struct statement_meter *m)
{
    return m->account_cnt;
}

struct statement *statement_meter_at(const struct statement_meter *m, size_t i)
{
    return m->accounts[i].statement;
}
