/* work_cleanup.c: deletes the files of workloads whose results are final, and refunds their rent. */
#include "client/money/work_account.h"

#include "products/storage/client/files/get.h"
#include "client/light.h"
#include "client/money/fee.h"
#include "client/money/rent.h"
#include "products/compute/client/work/layers.h"
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/game/queries.h"
#include "roles/storage/queries.h"
#include "roles/work/queries.h"
#include "products/storage/files/versions.h"
#include "views/tokens.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    REUSE_MS = 3600000,           /* in a series of runs, each file is uploaded once */
    UNCLAIMED_MS = DSDN_DAY_MS,   /* another machine may be about to submit the workload of a new file */
    PRODUCT_MS = 3 * DSDN_DAY_MS, /* nodes keep a product this long, and checking it takes its factors */
    TRANSIT_MS = 60000,           /* rent runs on while a withdrawal is on its way */
    BALANCE_PARTS = 10,           /* finished files may tie up one such part of the user's balance */
    PAYLOAD_LEN = 120,            /* no event here is longer */
};

enum use { UNCLAIMED, FINISHED, NEEDED };

struct cleanup {
    struct dsdn *client;
    uint8_t user[32];
    uint64_t idle_ms; /* files stay this long after their workload has ended */
    uint64_t stay_ms; /* public ones at least this long */
    bool with_layers; /* also those that were used lately */
    bool layers_needed;
    uint64_t layers_until_ms; /* when the last layer that stays is due */
    uint32_t deleted;
    uint64_t refunded;
};

/* ---- deleting ---- */

/* The log has no time for a failure or a cancellation.  The row's end gives that of the submission, or a
 * later one. */
static uint64_t last_activity(const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    return w->done_ms ? w->done_ms : dsdn_capped_sub(w->end_ms, dsdn_whole(DSDN_SETTING(s, claim_ms)));
}

static bool needs_files(const struct cleanup *c, const struct dsdn_state *s,
                        const struct dsdn_row_workload *w)
{
    if (w->state == DSDN_WORK_QUEUED || w->state == DSDN_WORK_ASSIGNED) return true;
    if (dsdn_work_until(s, w->workload) || dsdn_game_about(s, w->workload) ||
        dsdn_task_dispute_find(s, w->workload) != DSDN_NO_ROW)
        return true;
    bool is_product = w->kind == DSDN_WORK_MATRIX && w->state == DSDN_WORK_DONE;
    return agent_now(c->client) < last_activity(s, w) + (is_product ? PRODUCT_MS : c->idle_ms);
}

/* Layers that this home has used lately stay anyway, but it does not know those of another home's workload. */
static bool may_need_any_layer(const struct cleanup *c, const struct dsdn_row_workload *w)
{
    if (w->kind != DSDN_WORK_IMAGE || w->state > DSDN_WORK_ASSIGNED || !dsdn_zero32(w->model)) return false;
    return c->with_layers || client_work_last_use(c->client, w->module) + DSDN_DAY_MS < agent_now(c->client);
}

/* `uses` has an enum use for each row of the objects. */
static void mark_uses(struct cleanup *c, const struct dsdn_state *s, uint8_t *uses)
{
    const struct dsdn_table *workloads = &s->tables[dsdn_TABLE_workload];
    for (uint32_t row = 0; row < workloads->row_end; row++) {
        const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
        if (!dsdn_table_live(workloads, row) || !dsdn_equal32(w->submitter, c->user)) continue;
        const uint8_t *const files[] = {w->module, w->input, w->store};
        bool in_use = needs_files(c, s, w), is_recent = agent_now(c->client) < last_activity(s, w) + c->stay_ms;
        c->layers_needed |= may_need_any_layer(c, w);
        for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
            uint32_t object = dsdn_object_find(s, files[i]);
            if (object == DSDN_NO_ROW || uses[object] == NEEDED) continue;
            bool needed = in_use || (is_recent && !dsdn_object_at(s, object)->enc);
            if (needed || dsdn_object_at(s, object)->declared_ms <= last_activity(s, w))
                uses[object] = needed ? NEEDED : FINISHED;
        }
    }
}

/* No workload names the file, so it is a layer, or left over. */
static bool keeps_unclaimed(struct cleanup *c, const struct dsdn_state *s, const struct dsdn_row_object *o)
{
    uint64_t now_ms = agent_now(c->client), used_ms = client_work_last_use(c->client, o->object);
    /* After claim_ms the log has forgotten the workload. */
    if (!used_ms && !o->enc && now_ms < o->declared_ms + c->stay_ms) return true;
    if (!used_ms) return c->layers_needed || now_ms < o->declared_ms + MIN(UNCLAIMED_MS, dsdn_whole(DSDN_SETTING(s, claim_ms)));
    uint64_t until_ms = c->with_layers ? 0 : MAX(used_ms, o->declared_ms) + client_work_stay_ms(c->client, o->object);
    c->layers_until_ms = MAX(c->layers_until_ms, until_ms);
    return c->layers_needed || now_ms < until_ms;
}

static bool is_own_file(const struct dsdn *a, const struct dsdn_state *s, uint32_t row)
{
    const struct dsdn_row_object *o = dsdn_object_at(s, row);
    return dsdn_table_live(&s->tables[dsdn_TABLE_object], row) && dsdn_equal32(o->owner, a->key.public_key) &&
           !dsdn_object_gone(s, o) && !o->locked_ms;
}

/* Another home with this key may have stored layers.  Only their names tell, so those of large files are read. */
static int adopt_layers(struct cleanup *c, struct dsdn_error *error)
{
    struct dsdn *a = c->client;
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t end = s->tables[dsdn_TABLE_object].row_end;
    uint8_t *uses = calloc((size_t)end + 1, 1);
    if (!uses) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %u objects", end);
    int rc = DSDN_OK;
    mark_uses(c, s, uses);
    for (uint32_t row = 0; !rc && row < MIN(end, s->tables[dsdn_TABLE_object].row_end); row++) {
        const struct dsdn_row_object o = *dsdn_object_at(s, row);
        struct manifest m;
        if (uses[row] != UNCLAIMED || !is_own_file(a, s, row) || o.chunk_count < 2 || client_work_last_use(a, o.object) ||
            keeps_unclaimed(c, s, &o) || !dsdn_object_replicated(s, row))
            continue;
        rc = client_get_manifest(a, o.owner, o.root, &m, error);
        if (rc) break;
        if (strncmp(m.file.name, LAYER_NAME "-", sizeof LAYER_NAME) == 0) rc = client_work_note_use(a, o.object, o.declared_ms, error);
        s = follower_state(&a->follower);
    }
    free(uses);
    return rc;
}

/* Deletes as many as fit into a transaction, by the newest state. */
static int delete_some(struct cleanup *c, uint32_t *cnt, struct dsdn_error *error)
{
    struct dsdn *a = c->client;
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_table *objects = &s->tables[dsdn_TABLE_object];
    struct dsdn_ev_delete_requested deletions[AGENT_EVENTS_MAX];
    struct agent_event events[AGENT_EVENTS_MAX];
    uint8_t *uses = calloc((size_t)objects->row_end + 1, 1);
    *cnt = 0;
    if (!uses) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %u objects", objects->row_end);
    mark_uses(c, s, uses);
    for (uint32_t row = 0; row < objects->row_end && *cnt < AGENT_EVENTS_MAX; row++) {
        const struct dsdn_row_object *o = dsdn_object_at(s, row);
        if (!is_own_file(a, s, row) || uses[row] == NEEDED || (uses[row] == UNCLAIMED && keeps_unclaimed(c, s, o)))
            continue;
        client_work_forget_use(a, o->object);
        deletions[*cnt] = (struct dsdn_ev_delete_requested){.target = o->root};
        events[*cnt] = (struct agent_event){dsdn_EVENT_delete_requested, &deletions[*cnt]};
        ++*cnt;
    }
    free(uses);
    int rc = *cnt ? agent_do_all(a, events, *cnt, error) : DSDN_OK;
    if (!rc) c->deleted += *cnt;
    return rc;
}

/* ---- refunding ---- */

/* Deleted files keep their deposit until the nodes have removed them, so the gas for one more refund stays
 * behind. */
static int refund(struct cleanup *c, struct dsdn_error *error)
{
    struct dsdn *a = c->client;
    const struct dsdn_rent_view view = client_rent_view(a, a->key.public_key);
    const struct payer payer = client_payer(a);
    struct dsdn_lease_now lease;
    (void)dsdn_rent_lease(view.state, view.owner, view.now_ms + TRANSIT_MS, &lease);
    bool has_files = dsdn_rent_outlook(&view).arrears_ms != UINT64_MAX;
    uint64_t paid_ms = MAX(WORK_ACCOUNT_DAYS * DSDN_DAY_MS, dsdn_capped_sub(c->layers_until_ms, view.now_ms)) + DSDN_DAY_MS;
    uint64_t reserved = has_files ? dsdn_rent_forecast(&view, MAX(lease.bytes, lease.declared), paid_ms / 1000) : 0;
    uint64_t rent = dsdn_capped_sub(lease.spare, reserved),
             balance = dsdn_chain_spendable(view.state, view.owner, view.now_ms);
    uint64_t gas = payer_fee(&payer, 2 * payer_event_gas(dsdn_EVENT_transfer, PAYLOAD_LEN)),
             fees = payer_transfer_fees(&payer, c->user, balance + rent);
    uint64_t staying = has_files ? balance : lease.left - rent > gas ? gas : 0;
    uint64_t units = dsdn_capped_sub(balance + rent, staying + gas + fees);
    if (!units || balance < gas) return DSDN_OK;
    const struct agent_event events[] = {
        {dsdn_EVENT_rent_withdrawn, &(struct dsdn_ev_rent_withdrawn){{0, rent}}},
        {dsdn_EVENT_transfer,
         &(struct dsdn_ev_transfer){.to = c->user, .amount = {0, units}, .max_fee = {0, fees}}}};
    int rc = rent ? agent_do_all(a, events, 2, error) : agent_do_all(a, events + 1, 1, error);
    if (!rc) c->refunded = units;
    return rc;
}

/* ---- both ---- */

static bool was_used(const struct dsdn *a)
{
    uint8_t account[32];
    return client_work_account(a, account) &&
           (agent_next(a, account) > 1 ||
            dsdn_lease_find(follower_state(&a->follower), account) != DSDN_NO_ROW);
}

static uint64_t spendable(const struct dsdn *a)
{
    return dsdn_chain_spendable(follower_state(&a->follower), a->key.public_key, agent_now(a));
}

/* A run has paid the lease for this time, but later runs could use that rent instead. */
static uint64_t affordable_stay_ms(const struct dsdn *a, uint64_t needed)
{
    return client_work_holdings(a) <= dsdn_capped_sub(spendable(a), needed) / BALANCE_PARTS ? WORK_ACCOUNT_DAYS * DSDN_DAY_MS : 0;
}

enum refunds { NEVER, AFTER_DELETION, ALWAYS };

/* Returns whether it has deleted a file. */
static bool clean_up(struct cleanup c, enum refunds refunds)
{
    struct dsdn *a = c.client;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct work_visit visit;
    char tokens[CLI_TOKENS_LEN];
    memcpy(c.user, a->key.public_key, 32);
    if (agent_need_log(a, &why)) { /* a file that no workload names is deleted, so all workloads must be known */
        agent_warn(a, TR(a, "warning: the files of finished workloads were not cleaned up: %s"), why.message);
        return false;
    }
    int rc = client_work_enter(a, 0, &visit, &why);
    if (!rc && !c.with_layers) rc = adopt_layers(&c, &why);
    for (uint32_t cnt = AGENT_EVENTS_MAX; !rc && cnt == AGENT_EVENTS_MAX;) rc = delete_some(&c, &cnt, &why);
    if (!rc && (refunds == ALWAYS || (refunds == AFTER_DELETION && c.deleted))) rc = refund(&c, &why);
    if (client_work_leave(a, &visit, rc))
        agent_warn(a, TR(a, "warning: the files of finished workloads were not cleaned up: %s"), why.message);
    if (c.deleted)
        agent_info(a, TR(a, "deleted %s of workloads whose results are final"),
                   TR_COUNTED(a, c.deleted, "file", "files"));
    if (c.deleted && !c.stay_ms && !c.with_layers)
        agent_info(a, "%s", TR(a, "they are not kept longer, because your balance is low; `run --days N` keeps such files"));
    if (c.refunded)
        agent_info(a, TR(a, "%s unused tokens came back from the files of workloads"),
                   cli_tokens_text(c.refunded, tokens));
    return c.deleted != 0;
}

void client_work_tidy(struct dsdn *a)
{
    if (was_used(a)) clean_up((struct cleanup){.client = a, .idle_ms = REUSE_MS, .stay_ms = affordable_stay_ms(a, 0)}, NEVER);
}

void client_work_tell_stay(const struct dsdn *a, uint32_t days)
{
    if (days || !a->connected || !was_used(a)) return;
    if (affordable_stay_ms(a, 0))
        agent_info(a, TR(a, "its files stay for %u days after the result; with --days N they stay as your own, and `dsdn ls` shows them"),
                   (unsigned)WORK_ACCOUNT_DAYS);
    else
        agent_info(a, "%s", TR(a, "your balance is low, so its files stay only until the result is final; with --days N they stay as your own"));
}

bool client_work_make_room(struct dsdn *a, uint64_t fee, uint64_t files)
{
    uint64_t needed = dsdn_capped_add(fee, files);
    if (needed <= spendable(a) || !was_used(a)) return false;
    if (fee > spendable(a) + client_work_holdings(a)) return false; /* no deletion would help */
    return clean_up((struct cleanup){.client = a, .idle_ms = REUSE_MS}, AFTER_DELETION);
}

void client_work_settle(struct dsdn *a, uint64_t needed)
{
    if (was_used(a) && !agent_is_outdated(a)) clean_up((struct cleanup){.client = a, .stay_ms = affordable_stay_ms(a, needed)}, ALWAYS);
}

bool client_work_clear(struct dsdn *a)
{
    if (!was_used(a)) return false;
    clean_up((struct cleanup){.client = a, .with_layers = true}, ALWAYS);
    return true;
}
