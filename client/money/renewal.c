#include "client/money/renewal.h"

#include "products/storage/client/buckets/space.h"
#include "client/light.h"
#include "client/money/fee.h"
#include "client/money/rent.h"
#include "client/servers.h"
#include "log/external_key.h"
#include "roles/amount.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "products/storage/files/renewal.h"
#include "views/tokens.h"

#include <sys/param.h>

#define USUAL_LIMIT UINT64_C(100000000000) /* 1,000 tokens */
#define MAIN_LEASE  UINT32_MAX             /* in place of the number of a space */

enum {
    CHANGES_MAX = 24, /* in one transaction */
    PAYLOAD_MAX = 128,
    LIMIT_MARGIN = 2, /* a new limit is at least this many times the rent */
    LEAST_RISE_SHARE = 100, /* a limit that still suffices rises by over a hundredth, or not at all */
};

struct change {
    uint32_t space;
    uint8_t owner[32];
    uint64_t limit; /* 0 turns renewal off */
    bool creates;   /* the lease, by paying one base unit */
    bool was_on;
};

struct plan {
    const struct dsdn *client;
    enum goal { WHERE_UNSET, ALL_ON, ALL_OFF } goal;
    struct change changes[CHANGES_MAX];
    uint32_t cnt;
    uint64_t spare_bytes; /* of the write */
};

/* ---- what has to change ---- */

static bool has_lease(const struct dsdn *a, const uint8_t owner[32])
{
    return dsdn_lease_find(follower_state(&a->follower), owner) != DSDN_NO_ROW;
}

static struct dsdn_renewal renewal_of(const struct dsdn *a, const uint8_t owner[32])
{
    const struct dsdn_rent_view view = client_rent_view(a, owner);
    return dsdn_renewal_of(&view);
}

static void add_change(struct plan *p, uint32_t space, const uint8_t owner[32], uint64_t limit)
{
    for (uint32_t i = 0; i < p->cnt; i++)
        if (p->changes[i].space == space) return;
    if (p->cnt == CHANGES_MAX) return;
    struct change *c = &p->changes[p->cnt++];
    *c = (struct change){.space = space,
                         .limit = limit,
                         .creates = !has_lease(p->client, owner),
                         .was_on = renewal_of(p->client, owner).on};
    memcpy(c->owner, owner, 32);
}

/* The rest of the rent may be a thief's, so only the part of these bytes can raise the limit. */
static uint64_t raised_limit(const struct dsdn_rent_view *view, uint64_t limit, uint64_t bytes, uint64_t spare_bytes)
{
    uint64_t rent = dsdn_renewal_monthly_rent(view, bytes);
    uint64_t needed = dsdn_renewal_monthly_rent(view, dsdn_capped_add(bytes, spare_bytes));
    uint64_t rise = dsdn_capped_mul(dsdn_capped_sub(rent, dsdn_renewal_monthly_rent(view, 0)), LIMIT_MARGIN);
    uint64_t raised = MIN(dsdn_capped_mul(needed, LIMIT_MARGIN), dsdn_capped_add(limit, rise));
    if (rent <= dsdn_mul_div(limit, DSDN_LIMIT_WARN_PERCENT, 100)) return limit;
    bool helps = needed > limit ? needed <= raised : rise > limit / LEAST_RISE_SHARE;
    return helps ? raised : limit;
}

static void plan_lease(struct plan *p, uint32_t space, const uint8_t owner[32], uint64_t bytes)
{
    const struct dsdn *a = p->client;
    const struct dsdn_rent_view view = client_rent_view(a, owner);
    const struct dsdn_renewal now = dsdn_renewal_of(&view);
    uint64_t rent = dsdn_renewal_monthly_rent(&view, bytes), ample = dsdn_capped_mul(rent, LIMIT_MARGIN);
    bool ours = dsdn_equal32(now.payer, a->key.public_key);
    bool unset = !now.on && !now.turned_off && !renewal_of(a, a->key.public_key).turned_off;
    struct enrolled_server server;
    if (space != MAIN_LEASE && client_server_at(a, &a->key, space, &server)) return; /* its limit changes only on request */
    if (p->goal == ALL_OFF) {
        if (!now.turned_off) add_change(p, space, owner, 0);
    } else if (p->goal == ALL_ON ? !ours : unset) {
        add_change(p, space, owner, MAX(USUAL_LIMIT, ample));
    } else if (ours && now.limited && bytes) {
        uint64_t raised = raised_limit(&view, now.limit, bytes, p->spare_bytes);
        if (raised > now.limit) add_change(p, space, owner, raised);
    }
}

static void plan_existing(void *self, uint32_t space, const uint8_t owner[32])
{
    struct plan *p = self;
    if (has_lease(p->client, owner)) plan_lease(p, space, owner, 0);
}

static struct plan make_plan(const struct dsdn *a, enum goal goal, const struct renewal_write *write)
{
    struct plan p = {.client = a, .goal = goal, .spare_bytes = write->spare_bytes};
    if (a->as_work_account || !dsdn_rent_renews(follower_state(&a->follower)) || client_is_server(a)) return p;
    if (write->owner)
        plan_lease(&p, write->owner == &a->key ? MAIN_LEASE : write->space, write->owner->public_key,
                   write->bytes);
    if (p.cnt && write->payment.fields && write->payment.event == dsdn_EVENT_rent_paid)
        p.changes[0].creates = false;
    plan_existing(&p, MAIN_LEASE, a->key.public_key);
    client_spaces_each(a, plan_existing, &p);
    return p;
}

/* The quote of a file has the row of the main lease. */
static uint64_t fee_of(const struct plan *p)
{
    const struct dsdn *a = p->client;
    uint64_t fee = client_fee_bound(a, dsdn_EVENT_payer_set, PAYLOAD_MAX, p->cnt);
    for (const struct change *c = p->changes; c < p->changes + p->cnt; c++)
        if (c->creates)
            fee += 1 + client_fee_bound(a, dsdn_EVENT_rent_paid, PAYLOAD_MAX, 1) +
                   dsdn_row_price(follower_state(&a->follower), c->space != MAIN_LEASE);
    return fee;
}

bool client_renewal_is_due(const struct dsdn *a, const struct renewal_write *write)
{
    return make_plan(a, WHERE_UNSET, write).cnt != 0;
}

uint64_t client_renewal_fee(const struct dsdn *a, const struct renewal_write *write)
{
    const struct plan p = make_plan(a, WHERE_UNSET, write);
    return fee_of(&p);
}

uint64_t client_renewal_fee_of_files(const struct dsdn *a, uint64_t rent)
{
    const struct dsdn_ev_rent_paid paid = {a->key.public_key, {0, rent}};
    struct renewal_write write = {.owner = &a->key};
    if (rent) write.payment = (struct agent_event){.event = dsdn_EVENT_rent_paid, .fields = &paid};
    return client_renewal_fee(a, &write);
}

/* ---- the transaction ---- */

struct drafted {
    struct dsdn_draft draft;
    struct dsdn_draft_event events[2 * CHANGES_MAX + 1];
    uint8_t payloads[2 * CHANGES_MAX + 1][PAYLOAD_MAX];
};

static int add_event(struct drafted *t, uint32_t event, const void *fields, struct dsdn_error *error)
{
    struct dsdn_draft_event *e = &t->events[t->draft.event_cnt];
    *e =
        (struct dsdn_draft_event){.event = event, .version = 1, .payload = t->payloads[t->draft.event_cnt++]};
    return dsdn_event_encode(&dsdn_event_table.events[event], e->version, fields, e->payload, PAYLOAD_MAX,
                             &e->len, error);
}

static int add_events_of(const struct dsdn *a, const struct change *c, struct drafted *t,
                         struct dsdn_error *error)
{
    static const uint8_t unsigned_yet[64];
    const struct dsdn_ev_payer_set set = {
        .owner = c->owner, .limit = {0, c->limit}, .owner_sig = unsigned_yet};
    struct dsdn_sign_key space;
    int rc = c->creates
                 ? add_event(t, dsdn_EVENT_rent_paid, &(struct dsdn_ev_rent_paid){c->owner, {0, 1}}, error)
                 : DSDN_OK;
    if (rc || (rc = add_event(t, dsdn_EVENT_payer_set, &set, error))) return rc;
    if (c->space != MAIN_LEASE) bucket_space_key(&a->key, c->space, &space);
    (void)dsdn_draft_approve(&t->draft, c->space == MAIN_LEASE ? &a->key : &space);
    dsdn_sign_wipe(&space);
    return DSDN_OK;
}

static int send_plan(struct dsdn *a, const struct plan *p, struct agent_event payment,
                     struct dsdn_error *error)
{
    struct drafted t = {.draft = {.catalogue = &dsdn_catalogue, .nonce = agent_nonce(a), .events = t.events}};
    memcpy(t.draft.genesis, a->follower.genesis.hash, 32);
    memcpy(t.draft.author, a->key.public_key, 32);
    int rc = payment.fields ? add_event(&t, payment.event, payment.fields, error) : DSDN_OK;
    for (uint32_t i = 0; !rc && i < p->cnt; i++) rc = add_events_of(a, &p->changes[i], &t, error);
    return rc ? rc : agent_send(a, &t.draft, error);
}

/* These are warnings, so that no user misses that the account is charged from now on. */
static void tell_change(const struct dsdn *a, const struct change *c)
{
    char tokens[CLI_TOKENS_LEN];
    cli_tokens_text(c->limit, tokens);
    if (c->space == MAIN_LEASE)
        agent_warn(
            a, "%s",
            TR(a, "the rent of your files now renews from your account; `dsdn rent auto off` stops that"));
    else if (c->was_on)
        agent_warn(a, TR(a, "raised the limit of space %u to %s tokens in 30 days"), c->space, tokens);
    else
        agent_warn(a,
                   TR(a, "the rent of space %u now renews from your account, and its gateway may draw %s tokens in 30 days; `dsdn rent auto off` stops that"),
                   c->space, tokens);
}

int client_renewal_send(struct dsdn *a, const struct renewal_write *write, struct dsdn_error *error)
{
    const struct plan p = make_plan(a, WHERE_UNSET, write);
    uint64_t balance = dsdn_chain_spendable(follower_state(&a->follower), a->key.public_key, agent_now(a));
    if (!p.cnt || dsdn_capped_add(write->reserved, fee_of(&p)) > balance)
        return write->payment.fields ? agent_do_all(a, &write->payment, 1, error) : DSDN_OK;
    int rc = send_plan(a, &p, write->payment, error);
    for (uint32_t i = 0; !rc && i < p.cnt; i++) tell_change(a, &p.changes[i]);
    return rc;
}

/* ---- on request ---- */

static int check_known(const struct dsdn *a, struct dsdn_error *error)
{
    if (client_is_server(a)) return dsdn_fail(error, DSDN_E_USAGE, "this home has the limited key of a server, whose owner decides what is paid");
    if (dsdn_rent_renews(follower_state(&a->follower))) return DSDN_OK;
    return dsdn_rent_known(follower_state(&a->follower)) ? agent_require_full(a, error)
                                                         : dsdn_fail(error, DSDN_E_USAGE, "storage is free on this network");
}

int client_renewal_set_limit(struct dsdn *a, uint32_t space, uint64_t limit, struct dsdn_error *error)
{
    struct plan p = {.client = a};
    struct dsdn_sign_key key;
    int rc = check_known(a, error);
    if (rc || (rc = dsdn_key_require_seed(&a->key, "derive the keys of buckets", error)) ||
        (rc = client_spaces_check_number(a, space, error)))
        return rc;
    if (client_server_is_revoked(a, space)) return client_server_refuse(a, space, error);
    bucket_space_key(&a->key, space, &key);
    add_change(&p, space, key.public_key, limit);
    dsdn_sign_wipe(&key);
    const struct dsdn_renewal now = renewal_of(a, p.changes[0].owner);
    if (now.limit == limit && dsdn_equal32(now.payer, a->key.public_key)) return DSDN_OK;
    return send_plan(a, &p, (struct agent_event){.fields = NULL}, error);
}

/* The main lease records the choice, also for spaces that are yet to come. */
static int set_renewal(struct dsdn *a, enum goal goal, struct dsdn_error *error)
{
    const struct renewal_write write = {.owner = &a->key};
    int rc = check_known(a, error);
    for (bool more = true; !rc && more;) {
        const struct plan p = make_plan(a, goal, &write);
        if (p.cnt) rc = send_plan(a, &p, write.payment, error);
        more = p.cnt == CHANGES_MAX && a->sent.end == TRACKER_APPLIED;
    }
    return rc;
}

int dsdn_set_renewal(struct dsdn *client, bool on, struct dsdn_error *error)
{
    int rc = agent_begin_light(client, AGENT_UPKEEP, error);
    return rc ? rc : agent_end_light(client, set_renewal(client, on ? ALL_ON : ALL_OFF, error), error);
}
