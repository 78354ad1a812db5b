#include "products/storage/client/buckets/space_rent.h"

#include "client/money/funds.h"
#include "client/money/renewal.h"
#include "client/money/rent.h"
#include "client/servers.h"
#include "views/tokens.h"

void client_space_rent_begin(struct client_space *s)
{
    if (s->options.writes) client_funds_mark(s->client);
    s->keeper = client_rent_keeper(s->client, s->key.public_key);
}

void client_space_rent_end(struct client_space *s)
{
    const struct dsdn *a = s->client;
    char tokens[CLI_TOKENS_LEN], date[REPORT_DATE_LEN];
    if (!s->options.writes || !s->space || !a->connected) return;
    const struct dsdn_rent_view view = client_rent_view(a, s->key.public_key);
    uint64_t after_ms = dsdn_rent_paid_until(&view, 0, 0);
    rent_keeper_ask(&s->keeper, &view, s->options.days);
    client_rent_record(a, s->key.public_key, &s->keeper, s->options.days ? s->options.days : RENT_WRITE_DAYS,
                       0);
    if (s->keeper.spent)
        agent_info(a, TR(a, "paid %s more tokens of rent, so that the buckets last until %s"),
                   cli_tokens_text(s->keeper.spent, tokens),
                   report_date(a->words, dsdn_rent_deletion(&view, after_ms), date));
    client_rent_tell_move(a, s->key.public_key, &s->keeper, after_ms);
}

void client_space_tell_fees(const struct client_space *s)
{
    const struct dsdn *a = s->client;
    struct remote_status status;
    char tokens[CLI_TOKENS_LEN];
    remote_status(s->remote, &status);
    if (!status.commit_fees) return;
    if (status.limit) {
        agent_info(
            a, TR(a, "a small commit costs about %s tokens in fees, which the space draws from your account"),
            cli_tokens_text(status.commit_fees, tokens));
        return;
    }
    agent_info(a,
               TR(a, "a small commit costs about %s tokens in fees, so the space's balance pays for %llu; `dsdn bucket fund TOKENS` adds to it"),
               cli_tokens_text(status.commit_fees, tokens),
               (unsigned long long)(status.balance / status.commit_fees));
}

static int renew_from_balance(struct client_space *s, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (remote_renew(s->remote); !rc && remote_is_renewing(s->remote); rc = client_space_wait(s, error))
        dsdn_fail(error, DSDN_E_AGAIN, "waiting for the log to record the rent");
    return rc;
}

int client_space_renew(struct client_space *s, struct dsdn_error *error)
{
    struct remote_status status;
    int rc = renew_from_balance(s, error);
    remote_status(s->remote, &status);
    if (!rc && status.trouble.code)
        agent_warn(s->client, TR(s->client, "warning: the rent was not renewed in full: %s"),
                   status.trouble.message);
    return rc;
}

static int set_missing_payers(struct dsdn *a, struct dsdn_error *error)
{
    const struct renewal_write write = {.owner = NULL};
    if (!client_renewal_is_due(a, &write)) return DSDN_OK;
    int rc = agent_lock_home(a, true, error);
    if (!rc) rc = client_renewal_send(a, &write, error);
    agent_unlock_home(a);
    return rc;
}

int client_space_keep_alive(struct client_space *s, struct dsdn_error *error)
{
    struct dsdn *a = s->client;
    struct remote_status before, after;
    char tokens[CLI_TOKENS_LEN];
    if (!s->options.writes || !a->connected || client_space_is_server(s)) return DSDN_OK;
    int rc = set_missing_payers(a, error);
    if (rc || !(s->keeper.before_ms || client_rent_renews(a, s->key.public_key)) ||
        !client_rent_top_up(a, s->key.public_key, s->options.days))
        return rc;
    remote_status(s->remote, &before);
    rc = renew_from_balance(s, error);
    if (rc) return rc;
    remote_status(s->remote, &after);
    if (after.balance < before.balance)
        agent_info(a, TR(a, "renewed the rent with %s tokens of space %u"),
                   cli_tokens_text(before.balance - after.balance, tokens), s->options.number);
    if (!client_rent_top_up(a, s->key.public_key, s->options.days) || (rc = agent_lock_home(a, true, error)))
        return rc;
    rc = client_rent_keep_alive(a, s->key.public_key, s->options.days, error);
    agent_unlock_home(a);
    return rc;
}
