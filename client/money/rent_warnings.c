/* rent_warnings.c: warns of leases that are about to end, or have ended. */
#include "client/money/rent.h"

#include "products/storage/client/buckets/space.h"
#include "client/money/funds.h"
#include "client/servers.h"
#include "roles/chain/queries.h"
#include "products/storage/files/renewal.h"
#include "views/tokens.h"

static void warn_of_server_limit(const struct dsdn *a, const char *name, const uint8_t key[32])
{
    const struct dsdn_rent_view view = client_rent_view(a, key);
    char tokens[CLI_TOKENS_LEN];
    if (dsdn_renewal_limit_percent(&view) < DSDN_LIMIT_WARN_PERCENT) return;
    agent_warn(a,
               TR(a, "warning: %s is near or at its limit of %s tokens in 30 days, where its backups stop; unless its key was stolen, the owner can run `dsdn backup enrol %s --limit TOKENS`"),
               name, cli_tokens_text(dsdn_renewal_of(&view).limit, tokens), name);
}

/* On the server itself. */
static void warn_server(const struct dsdn *a, const char *name)
{
    const struct dsdn_rent_outlook outlook = client_rent_outlook(a, dsdn_public_key(a));
    char date[REPORT_DATE_LEN];
    warn_of_server_limit(a, name, dsdn_public_key(a));
    if (!outlook.warn) return;
    agent_warn(a, TR(a, "warning: the owner's account keeps the unlocked backups of %s only until %s"), name,
               report_date(a->words, outlook.deletion_ms, date));
}

static void warn_of_limit(const struct dsdn *a, uint32_t number, const uint8_t key[32])
{
    const struct dsdn_rent_view view = client_rent_view(a, key);
    char tokens[CLI_TOKENS_LEN];
    if (dsdn_renewal_limit_percent(&view) < DSDN_LIMIT_WARN_PERCENT) return;
    agent_warn(a,
               TR(a, "warning: space %u is near or at its limit of %s tokens in 30 days, where its gateway stops taking data: `dsdn rent limit TOKENS --space %u`"),
               number, cli_tokens_text(dsdn_renewal_of(&view).limit, tokens), number);
}

/* Other data could end while most of the user's tokens lie in this space. */
static void warn_of_idle_tokens(const struct dsdn *a, uint32_t number, const uint8_t key[32])
{
    const struct dsdn_rent_view view = client_rent_view(a, key);
    char tokens[CLI_TOKENS_LEN];
    if (!client_rent_renews(a, key) ||
        dsdn_payer_available(view.state, key, view.now_ms) <= dsdn_renewal_available(&view))
        return;
    if (client_funds(a).deletion_ms >= client_rent_outlook(a, key).deletion_ms) return;
    agent_warn(
        a,
        TR(a,
           "the %s tokens in space %u renew only its own rent; `dsdn bucket withdraw all --space %u` returns them to your account"),
        cli_tokens_text(dsdn_chain_spendable(view.state, key, view.now_ms), tokens), number, number);
}

static void warn_of_space(void *self, uint32_t number, const uint8_t key[32])
{
    const struct dsdn *a = self;
    const struct dsdn_rent_outlook outlook = client_rent_outlook(a, key);
    char date[REPORT_DATE_LEN];
    if (outlook.lost_cnt && client_rent_loss_pending(a, key))
        agent_warn(a,
                   TR(a, "warning: the rent of space %u ran out on %s, and its buckets were deleted.  `dsdn rent dismiss` ends this notice"),
                   number, report_date(a->words, outlook.lost_ms, date));
    struct enrolled_server server;
    if (client_server_at(a, &a->key, number, &server)) {
        warn_of_server_limit(a, server.name, key);
    } else {
        warn_of_limit(a, number, key);
        warn_of_idle_tokens(a, number, key);
    }
    if (!outlook.warn) return;
    agent_warn(a,
               client_rent_renews(a, key) ? TR(a, "warning: the buckets of space %u will be deleted on %s unless your account gets more tokens")
                                          : TR(a, "warning: the buckets of space %u will be deleted on %s unless rent is paid: `dsdn rent renew`"),
               number, report_date(a->words, outlook.deletion_ms, date));
}

static bool has_locks(const struct dsdn *a)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_lease_find(s, dsdn_public_key(a));
    return row != DSDN_NO_ROW && dsdn_lease_at(s, row)->locked;
}

static void warn_owner(struct dsdn *a)
{
    const struct dsdn_rent_outlook outlook = client_rent_outlook(a, dsdn_public_key(a));
    char date[REPORT_DATE_LEN], tokens[CLI_TOKENS_LEN];
    client_funds_tell(a);
    bool lost = client_rent_loss_pending(a, dsdn_public_key(a));
    if (lost && outlook.lost_uncounted)
        agent_warn(a,
                   TR(a, "warning: the rent ran out on %s, and all files without a lock were deleted.  `dsdn rent dismiss` ends this notice"),
                   report_date(a->words, outlook.lost_ms, date));
    else if (lost)
        agent_warn(a,
                   TR(a, "warning: the rent ran out on %s; files deleted: %u.  `dsdn ls --long` shows them, `dsdn rent dismiss` ends this notice"),
                   report_date(a->words, outlook.lost_ms, date), outlook.lost_cnt);
    if (outlook.debt)
        agent_warn(a, TR(a, "warning: the rent is in arrears by %s tokens"),
                   cli_tokens_text(outlook.debt, tokens));
    if (outlook.warn)
        agent_warn(
            a,
            client_rent_renews(a, dsdn_public_key(a))
                ? TR(a, "warning: all files will be deleted on %s unless your account gets more tokens")
                : TR(a, "warning: all files will be deleted on %s unless rent is paid: `dsdn rent renew`"),
            report_date(a->words, outlook.deletion_ms, date));
    if (outlook.warn && has_locks(a))
        agent_warn(a, "%s",
                   TR(a, "locked files are exempt until their locks end; `dsdn ls` shows the dates"));
    client_spaces_each(a, warn_of_space, a);
}

void client_rent_warn(struct dsdn *a)
{
    char name[SERVER_NAME_MAX + 1];
    if (client_server_of_home(a->options.home, dsdn_public_key(a), name))
        warn_server(a, name);
    else
        warn_owner(a);
}
