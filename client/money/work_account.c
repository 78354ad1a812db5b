#include "client/money/work_account.h"

#include "client/money/fee.h"
#include "client/money/rent.h"
#include "log/external_key.h"
#include "log/private_dir.h"
#include "roles/amount.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"

#include <sodium.h>

enum {
    DAY_S = 86400,
    COPIES = 3,
    PAYLOAD_LEN = 120, /* no event here is longer */
    REFUND_EVENTS = 2,
};

/* ---- the key ---- */

static bool derive_key(const struct dsdn_sign_key *user, struct dsdn_sign_key *key)
{
    static const uint8_t tag[] = "DSDN-workloads-v1";
    uint8_t seed[32];
    if (user->signer) return false;
    crypto_generichash(seed, sizeof seed, tag, sizeof tag - 1, user->secret, 32);
    dsdn_sign_key_from_seed(key, seed);
    sodium_memzero(seed, sizeof seed);
    return true;
}

bool client_work_account(const struct dsdn *a, uint8_t key[32])
{
    struct dsdn_sign_key derived;
    if (!derive_key(&a->key, &derived)) return false;
    memcpy(key, derived.public_key, 32);
    dsdn_sign_wipe(&derived);
    return true;
}

int client_work_enter(struct dsdn *a, uint32_t days, struct work_visit *visit, struct dsdn_error *error)
{
    visit->user = a->key;
    visit->home = a->options.home;
    int rc = client_path(visit->home, WORK_ACCOUNT_DIR, visit->dir, error);
    if (rc || days || !derive_key(&visit->user, &a->key)) return rc;
    agent_close_transfers(a);
    a->options.home = visit->dir;
    a->nonce = 0;
    a->as_work_account = true;
    return a->use == AGENT_WRITES ? dsdn_private_dir_make(visit->dir, error) : DSDN_OK;
}

int client_work_leave(struct dsdn *a, struct work_visit *visit, int rc)
{
    if (a->as_work_account) {
        agent_close_transfers(a);
        tracker_clear(&a->tracker);
        a->key = visit->user;
        a->options.home = visit->home;
        a->nonce = 0;
        a->as_work_account = false;
    }
    dsdn_sign_wipe(&visit->user);
    return rc;
}

/* ---- paying ---- */

/* The lease gets a day more than the uploads ask for, so that they find it paid.  The balance also gets the
 * gas for cleaning up. */
static struct work_funding quote_account(const struct dsdn *a, const struct quote *q, uint64_t bytes,
                                         uint64_t objects)
{
    const struct dsdn_rent_view view = client_rent_view(a, a->key.public_key);
    const struct payer payer = client_payer(a);
    uint64_t cleanup =
        client_fee_bound(a, dsdn_EVENT_delete_requested, PAYLOAD_LEN, objects ? objects + REFUND_EVENTS : 0);
    uint64_t seconds = q->days * DAY_S, lease_fee = 0;
    struct work_funding f = {.rent = dsdn_rent_needed(&view, bytes, seconds + DAY_S / 2)
                                         ? dsdn_rent_needed(&view, bytes, seconds + DAY_S)
                                         : 0};
    /* It is in the quote, but whoever pays the rent is charged. */
    if (f.rent && dsdn_lease_find(view.state, view.owner) == DSDN_NO_ROW)
        lease_fee = dsdn_row_price(view.state, 1);
    f.tokens = dsdn_capped_sub(q->fee + cleanup, q->spendable + lease_fee);
    f.total =
        f.rent + lease_fee + f.tokens + (f.tokens ? payer_transfer_fees(&payer, view.owner, f.tokens) : 0) +
        client_fee_bound(a, dsdn_EVENT_transfer, PAYLOAD_LEN, (f.rent ? 1u : 0u) + (f.tokens ? 1u : 0u));
    return f;
}

struct work_funding client_work_quote(const struct dsdn *a, const struct quote *q, uint32_t copies,
                                      uint64_t objects)
{
    struct work_funding f = {.total = dsdn_capped_add(q->pay, q->fee)};
    if (a->as_work_account) f = quote_account(a, q, q->paid * copies, objects);
    f.prepaid = dsdn_capped_sub(dsdn_capped_add(q->cost, q->fee), f.total);
    return f;
}

uint64_t client_work_holdings(const struct dsdn *a)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct dsdn_lease_now lease;
    uint8_t account[32];
    if (!client_work_account(a, account)) return 0;
    (void)dsdn_rent_lease(s, account, agent_now(a), &lease);
    return lease.left + dsdn_chain_spendable(s, account, agent_now(a));
}

int client_work_fund(struct dsdn *a, const struct work_funding *funding, struct dsdn_error *error)
{
    const struct payer payer = client_payer(a);
    struct agent_event events[2];
    uint8_t account[32];
    uint32_t cnt = 0;
    if (!(funding->rent || funding->tokens) || !client_work_account(a, account)) return DSDN_OK;
    const struct dsdn_ev_rent_paid rent = {account, {0, funding->rent}};
    const struct dsdn_ev_transfer tokens = {
        .to = account,
        .amount = {0, funding->tokens},
        .max_fee = {0, payer_transfer_fees(&payer, account, funding->tokens)}};
    if (funding->rent) events[cnt++] = (struct agent_event){dsdn_EVENT_rent_paid, &rent};
    if (funding->tokens) events[cnt++] = (struct agent_event){dsdn_EVENT_transfer, &tokens};
    uint64_t before = client_work_holdings(a);
    int rc = agent_do_all(a, events, cnt, error);
    /* The payment of the same command, which was stopped, may have come first. */
    return rc && a->sent.end == TRACKER_OVERTAKEN && client_work_holdings(a) > before ? DSDN_OK : rc;
}

uint32_t client_work_copies(const struct dsdn *a, uint32_t copies)
{
    struct quote_placement plan;
    if (!copies) copies = COPIES;
    if (copies > DSDN_RF_MAX) return copies; /* the upload refuses it */
    return client_quote_placement(a, &(struct dsdn_put_options){.copies = copies}, &plan, NULL) ||
                   !plan.copies
               ? copies
               : plan.copies;
}
