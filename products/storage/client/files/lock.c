#include "products/storage/client/files/lock.h"

#include "products/storage/client/files/names.h"
#include "client/light.h"
#include "client/money/fee.h"
#include "client/money/rent.h"
#include "log/bucket_objects.h"
#include "log/text/duration.h"
#include "roles/amount.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/storage/chunk.h"
#include "roles/storage/deposit.h"
#include "roles/storage/queries.h"
#include "statemachine/partial.h"
#include "views/tokens.h"

#include <stdlib.h>

enum {
    SKEW_S = 600,      /* the log's clock may be this far behind ours */
    PAYLOAD_LEN = 64,  /* of ObjectLocked, at most */
    LIVES_SEARCHED = 16
};

struct locking {
    struct dsdn *agent;
    struct dsdn_lock_options options;
    uint64_t agreed; /* what the user has already accepted */
    bool dry_run;
    struct dsdn_lock_info info;
};

static uint32_t own_row(const struct dsdn *a, const uint8_t object[32])
{
    return dsdn_query_object(follower_state(&a->follower), a->key.public_key, object);
}

uint64_t client_lock_end(const struct dsdn *a, const uint8_t object[32])
{
    uint32_t row = own_row(a, object);
    return row == DSDN_NO_ROW ? 0 : dsdn_object_at(follower_state(&a->follower), row)->locked_ms;
}

int client_lock_refuse(const struct dsdn *a, const uint8_t object[32], const char *consequence,
                       struct dsdn_error *error)
{
    char id[17], date[REPORT_DATE_LEN];
    uint64_t end_ms = client_lock_end(a, object);
    if (!end_ms) return DSDN_OK;
    dsdn_hex_encode(object, 8, id);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "object %s is locked until %s%s, so %s", id,
                     report_date(NULL, end_ms, date),
                     end_ms <= agent_now(a) ? " plus the time of the network's outages" : "", consequence);
}

/* ---- checks ---- */

static int check_duration(uint64_t seconds, struct dsdn_error *error)
{
    if (seconds && seconds <= DSDN_LOCK_MAX_MS / 1000) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "a lock lasts from a second to ten years");
}

int client_lock_parse(const char *text, uint64_t *seconds, struct dsdn_error *error)
{
    size_t digits = strspn(text, "0123456789");
    uint64_t ms = 0;
    bool fits = text_duration(text, strlen(text), &ms);
    bool overflows = !fits && digits && strcmp(text + digits, "y") == 0;
    if (!fits && !overflows)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the duration of a lock is a number with s, m (minutes), h, d or y, such as 90d");
    *seconds = overflows ? UINT64_MAX : ms / 1000;
    return check_duration(*seconds, error);
}

static int check_lockable(const struct dsdn_state *s, uint64_t seconds, uint64_t replicas,
                          struct dsdn_error *error)
{
    if (!dsdn_rent_known(s)) return dsdn_fail(error, DSDN_E_USAGE, "a lock needs a network with rent, and storage is free on this one");
    if (replicas > DSDN_LOCK_REPLICAS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE,
                         "a lock covers at most %u replicas of chunks, and this file has %llu; upload it in "
                         "parts, or with fewer copies",
                         DSDN_LOCK_REPLICAS_MAX, (unsigned long long)replicas);
    return check_duration(seconds, error);
}

static int explain_refusal(dsdn_outcome refusal, struct dsdn_error *error)
{
    if (!refusal) return DSDN_OK;
    if (refusal == DSDN_UNMET(OBJECT_UNKNOWN)) return dsdn_fail(error, DSDN_E_NOT_FOUND, "it was deleted");
    if (refusal == DSDN_UNMET(OBJECT_INCOMPLETE))
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "only a complete file can be locked; run its upload again to finish it");
    if (refusal == DSDN_UNMET(STALE_PRICE))
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the network takes no locks until its validators report a token price again");
    return dsdn_fail(error, DSDN_E_USAGE, "this object cannot be locked for that time");
}

/* ---- the price ---- */

static uint64_t gas_fee(const struct dsdn *a)
{
    return client_fee_bound(a, dsdn_EVENT_object_locked, PAYLOAD_LEN, 1);
}

static uint64_t most_cost(const struct dsdn *a, uint64_t price, uint64_t bytes)
{
    return dsdn_capped_add(
        dsdn_capped_add(price, dsdn_rent_cost(follower_state(&a->follower), bytes, SKEW_S)), gas_fee(a));
}

/* `other` is what the same call pays apart from the lock.  The notice is a warning, so that a quiet program
 * shows it too. */
static int announce(const struct locking *l, uint64_t other, struct dsdn_error *error)
{
    const struct dsdn *a = l->agent;
    char cost[CLI_TOKENS_LEN], all[CLI_TOKENS_LEN], balance[CLI_TOKENS_LEN], date[REPORT_DATE_LEN];
    const struct dsdn_price price = {
        .amount = l->info.cost,
        .balance = dsdn_chain_spendable(follower_state(&a->follower), a->key.public_key, agent_now(a)),
        .days = l->options.seconds / 86400,
        .lock_ms = l->info.locked_ms};
    uint64_t needed = dsdn_capped_add(price.amount, other);
    cli_tokens_text(price.amount, cost);
    if (l->options.max_cost && price.amount > l->options.max_cost)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the lock costs up to %s tokens, which is above the limit of %s", cost,
                         cli_tokens_text(l->options.max_cost, all));
    if (needed > price.balance)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "%s tokens are needed, %s of them for the lock, and the balance is %s; add tokens, "
                         "or choose a shorter lock",
                         cli_tokens_text(needed, all), cost, cli_tokens_text(price.balance, balance));
    if (l->agreed && price.amount <= l->agreed) return DSDN_OK;
    agent_warn(a,
               TR(a, "warning: a lock until %s costs up to %s tokens and cannot be undone: until then, not even you can delete the file"),
               report_date(a->words, price.lock_ms, date), cost);
    client_lock_warn_of_own_nodes(a);
    return l->dry_run ? DSDN_OK : agent_confirm(a, &price, error);
}

void client_lock_warn_of_own_nodes(const struct dsdn *a)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_table *nodes = dsdn_table_whole(s, dsdn_TABLE_node);
    uint32_t cnt = 0;
    for (uint32_t row = 0; row < nodes->row_end; row++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, row);
        cnt += dsdn_table_live(nodes, row) && (n->on_ring || n->replica_cnt) && dsdn_equal32(n->operator, a->key.public_key);
    }
    if (cnt)
        agent_warn(a, TR(a, "warning: this key also operates %s, so a thief could leave locked data unpaid and unrepaired there; store it with another key"),
                   TR_COUNTED(a, cnt, "node", "nodes"));
}

int client_lock_quote(const struct dsdn *a, const struct dsdn_put_options *put, const struct quote *q,
                      uint64_t *cost, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint64_t bytes = q->paid * put->copies, now_ms = agent_now(a);
    int rc = check_lockable(s, put->lock_s, q->in_bucket ? 0 : (uint64_t)q->chunks * put->copies, error);
    *cost = rc ? 0 : most_cost(a, dsdn_lock_estimate(s, bytes, now_ms + put->lock_s * 1000, now_ms), bytes);
    return rc;
}

int client_lock_agree(struct dsdn *a, const struct dsdn_put_options *put, const struct quote *q,
                      uint64_t *cost, struct dsdn_error *error)
{
    int rc = client_lock_quote(a, put, q, cost, error);
    if (rc) return rc;
    const struct locking l = {.agent = a,
                              .options.seconds = put->lock_s,
                              .info = {.cost = *cost, .locked_ms = agent_now(a) + put->lock_s * 1000}};
    return announce(&l, dsdn_capped_add(q->pay, q->fee), error);
}

/* ---- a public file that was deleted and uploaded again ---- */

/* A row that one of its chunks had in an earlier life, or DSDN_NO_ROW. */
static uint32_t earlier_chunk(const struct dsdn_state *s, uint32_t object)
{
    const struct dsdn_row_object o = *dsdn_object_at(s, object);
    for (uint32_t index = 0; o.chunk_rows > o.chunk_count && index < o.chunk_count; index++) {
        uint32_t row = dsdn_query_chunk(s, object, index);
        if (row == DSDN_NO_ROW) continue;
        const struct dsdn_row_chunk k = *dsdn_chunk_at(s, row);
        const struct dsdn_ev_chunk_declared e = {.chunk = k.content,
                                                 .index = index,
                                                 .size = k.size,
                                                 .leaf_size = k.leaf_size,
                                                 .leaf_root = k.leaf_root};
        for (uint32_t back = 1; back <= o.life && back <= LIVES_SEARCHED; back++) {
            uint8_t key[32];
            dsdn_chunk_key(o.object, o.life - back, &e, key);
            if ((row = dsdn_chunk_find(s, key)) != DSDN_NO_ROW) return row;
        }
    }
    return DSDN_NO_ROW;
}

/* The rules lock no object that has such rows, and the coordinator erases them only after a week. */
static int erase_earlier_chunks(struct dsdn *a, const uint8_t object[32], struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint64_t began_ms = clock_ticks(); !rc;) {
        const struct dsdn_state *s = follower_state(&a->follower);
        uint32_t row = own_row(a, object), chunk = row == DSDN_NO_ROW ? row : earlier_chunk(s, row);
        uint8_t key[32];
        if (chunk == DSDN_NO_ROW) break;
        memcpy(key, dsdn_chunk_at(s, chunk)->chunk, 32);
        if (!dsdn_erase_refusal(s, DSDN_ROW_CHUNK, chunk, false))
            rc = agent_do(a, dsdn_EVENT_row_erased,
                          &(struct dsdn_ev_row_erased){.kind = DSDN_ROW_CHUNK, .key = key}, error);
        else if (clock_ticks() - began_ms < a->timeout_ms)
            rc = agent_turn(a, 1000, error);
        else
            rc = dsdn_fail(
                error, DSDN_E_INCOMPLETE,
                "a node still has a deleted copy of this file; try again later, or use another name");
    }
    return rc;
}

/* ---- locking ---- */

static int check_object(const struct locking *l, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&l->agent->follower);
    uint32_t row = own_row(l->agent, l->info.object);
    if (row == DSDN_NO_ROW)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "the log has no such object of this key");
    const struct dsdn_row_object *o = dsdn_object_at(s, row);
    if (bucket_is_object(o->root))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "this object is a part of a bucket; a lock is for single files");
    int rc = check_lockable(s, l->options.seconds, (uint64_t)o->chunk_count * o->rf, error);
    return rc ? rc : client_rent_check_object(l->agent, row, error);
}

static int find_terms(struct locking *l, struct dsdn_error *error)
{
    const struct dsdn *a = l->agent;
    const struct dsdn_state *s = follower_state(&a->follower);
    uint64_t now_ms = agent_now(a), price;
    uint32_t row = own_row(a, l->info.object);
    l->info.locked_ms = now_ms + l->options.seconds * 1000;
    int rc = explain_refusal(dsdn_lock_price(s, row, l->info.locked_ms, now_ms, &price), error);
    if (!rc) l->info.cost = most_cost(a, price, dsdn_object_at(s, row)->declared_bytes);
    return rc;
}

/* An extension also buys the time that is already locked at today's price. */
static void tell_repricing(const struct locking *l)
{
    const struct dsdn *a = l->agent;
    const struct dsdn_state *s = follower_state(&a->follower);
    char repricing[CLI_TOKENS_LEN], added[CLI_TOKENS_LEN];
    uint64_t price, end_ms = client_lock_end(a, l->info.object);
    uint32_t row = own_row(a, l->info.object);
    if (dsdn_lock_price(s, row, end_ms + 1, agent_now(a), &price)) return; /* no lock is running */
    price = dsdn_capped_sub(price, dsdn_row_price(s, 1));
    if (price <= dsdn_rent_cost(s, dsdn_object_at(s, row)->declared_bytes, SKEW_S)) return;
    agent_warn(a, TR(a, "warning: repricing the time that is already locked costs %s tokens; the added time and fees cost up to %s"),
               cli_tokens_text(price, repricing), cli_tokens_text(dsdn_capped_sub(l->info.cost, price), added));
}

static int lock(struct locking *l, struct dsdn_error *error)
{
    struct dsdn *a = l->agent;
    char date[REPORT_DATE_LEN];
    int rc = check_object(l, error);
    if (rc) return rc;
    l->info.locked_ms = client_lock_end(a, l->info.object);
    if (l->info.locked_ms >= agent_now(a) + l->options.seconds * 1000) {
        agent_warn(a, TR(a, "warning: the file is already locked until %s, and a lock cannot be shortened"),
                   report_date(a->words, l->info.locked_ms, date));
        return DSDN_OK;
    }
    if (!l->dry_run) rc = erase_earlier_chunks(a, l->info.object, error);
    if (!rc) rc = find_terms(l, error);
    if (!rc) tell_repricing(l);
    if (!rc) rc = announce(l, 0, error);
    if (rc || l->dry_run) return rc;
    const struct dsdn_ev_object_locked e = {
        .object = l->info.object, .until = l->info.locked_ms, .max_fee.units = l->info.cost - gas_fee(a)};
    return agent_do(a, dsdn_EVENT_object_locked, &e, error);
}

int client_lock_upload(struct dsdn *a, const struct dsdn_put_options *put, const uint8_t object[32],
                       uint64_t agreed, struct dsdn_error *error)
{
    struct locking l = {.agent = a, .options.seconds = put->lock_s, .agreed = agreed};
    struct dsdn_error why = DSDN_ERROR_INIT;
    char date[REPORT_DATE_LEN];
    memcpy(l.info.object, object, 32);
    int rc = lock(&l, &why);
    if (rc) return dsdn_fail(error, rc, "the file is stored, but locking it failed: %s", why.message);
    agent_info(a, TR(a, "locked until %s"), report_date(a->words, l.info.locked_ms, date));
    return DSDN_OK;
}

int client_lock_file(struct dsdn *client, const struct dsdn_lock_options *options, bool dry_run,
                     struct dsdn_lock_info *info, struct dsdn_error *error)
{
    struct locking l = {.agent = client, .dry_run = dry_run};
    int rc = client_check_out(info, error);
    if (!rc) rc = client_copy_in(&l.options, sizeof l.options, options, error);
    if (rc || (rc = agent_begin_light(client, dry_run ? AGENT_PLANS : AGENT_WRITES, error))) return rc;
    rc = client_names_resolve(client, NULL, l.options.file, l.info.object, error);
    if (!rc) rc = lock(&l, error);
    if (!rc) client_copy_out(info, &l.info, sizeof l.info);
    return agent_end_light(client, rc, error);
}

int dsdn_lock_file(struct dsdn *client, const struct dsdn_lock_options *options, struct dsdn_lock_info *info,
                   struct dsdn_error *error)
{
    return client_lock_file(client, options, false, info, error);
}
