/* bucket_lock.c: pays for the locks of buckets, and waits until the log holds them. */
#include "products/storage/client/buckets/bucket_lock.h"

#include "products/storage/client/files/lock.h"
#include "client/servers.h"
#include "roles/amount.h"
#include "products/storage/remote/space_requests.h"
#include "views/tokens.h"

#include <inttypes.h>

enum { ASK_EVERY_MS = 100 };

/* ---- money ---- */

int client_locks_announce(struct client_space *s, uint64_t balance, struct dsdn_error *error)
{
    const struct dsdn *a = s->client;
    char cost[CLI_TOKENS_LEN], tokens[CLI_TOKENS_LEN], date[REPORT_DATE_LEN];
    struct seal_status locks;
    seal_status(s->space, &locks);
    if (!locks.expected) return DSDN_OK;
    cli_tokens_text(locks.expected, cost);
    if (locks.expected > balance)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "the lock costs up to %s tokens, and the balance is %s; add tokens, or choose a shorter lock",
            cost, cli_tokens_text(balance, tokens));
    agent_info(
        a,
        TR(a,
           "a lock until %s costs up to %s tokens and cannot be undone: until then, not even you can delete the data"),
        report_date(a->words, locks.expected_ms, date), cost);
    client_lock_warn_of_own_nodes(a);
    const struct dsdn_price price = {locks.expected, balance,
                                     dsdn_capped_sub(locks.expected_ms, agent_now(a)) / LOCK_DAY_MS,
                                     locks.expected_ms};
    return agent_confirm(a, &price, error);
}

/* Volumes that are merged or copied for a lock need a lease before they are locked, which costs at most as
 * much again. */
static int pay_for_locks(struct client_space *s, uint64_t owed, struct dsdn_error *error)
{
    struct remote_status funds;
    char tokens[CLI_TOKENS_LEN];
    int rc = client_space_fund(s, &(struct space_need){.bytes = 1}, error);
    if (client_space_is_server(s)) return rc;
    remote_status(s->remote, &funds);
    uint64_t lacks = dsdn_capped_sub(dsdn_capped_mul(owed, 2), funds.balance);
    if (rc || !lacks) return rc;
    if (funds.balance < owed) lacks = owed - funds.balance + REMOTE_CHANGES_MAX * funds.commit_fees;
    agent_info(s->client, TR(s->client, "moving %s tokens to space %u for its locks"),
               cli_tokens_text(lacks, tokens), s->options.number);
    rc = agent_confirm(s->client, &(struct dsdn_price){.amount = lacks, .balance = funds.balance}, error);
    return rc ? rc : client_space_deposit(s, lacks, error);
}

struct payments {
    uint32_t cnt;
    uint64_t due_ms; /* the writer needs a moment to notice one */
};

/* `waits` is what the writer says. */
static int pay_when_due(struct client_space *s, uint64_t owed, const char *waits, struct payments *paid,
                        struct dsdn_error *error)
{
    enum { PAY_EVERY_MS = 20000, PAYMENTS_MAX = 4 };
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (clock_ticks() < paid->due_ms) return DSDN_OK;
    int rc = paid->cnt++ < PAYMENTS_MAX ? pay_for_locks(s, owed, &why)
                                        : dsdn_fail(&why, DSDN_E_INCOMPLETE, "%s", waits);
    paid->due_ms = clock_ticks() + PAY_EVERY_MS;
    return rc ? dsdn_fail(error, rc, "the new locks are not sealed, and `dsdn bucket flush` resumes: %s",
                          why.message)
              : DSDN_OK;
}

/* ---- waiting ---- */

int client_locks_pause(struct client_space *s, uint32_t ms, const char *what, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint64_t until = clock_ticks() + ms; !rc && clock_ticks() < until;) {
        dsdn_fail(error, DSDN_E_AGAIN, "waiting for the S3 gateway to seal: %s", what);
        rc = client_space_wait(s, error);
    }
    return rc;
}

/* Waits for a gateway that is starting or busy. */
static int ask(struct client_space *s, const char *where, const char *request, struct space_reply *reply,
               struct dsdn_error *error)
{
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, error, client_space_ask_at(s, where, request, reply, error));
    return rc;
}

int client_space_seal_at(struct client_space *s, const char *where, struct dsdn_error *error)
{
    struct space_reply reply;
    char request[32] = "seal";
    struct payments paid = {0};
    uint64_t work = 0;
    int rc = ask(s, where, "space", &reply, error);
    if (rc || !reply.seals) return rc;
    for (reply.flushed = false; !rc && !reply.flushed; work = reply.seal_work) {
        if ((rc = ask(s, where, request, &reply, error))) return rc;
        if (reply.failed) return dsdn_fail(error, DSDN_E_IO, "%s", reply.waits);
        (void)snprintf(request, sizeof request, "seal %" PRIu64, reply.serial);
        if (reply.seal_work != work) client_space_progress(s);
        if (reply.lacks_funds) rc = pay_when_due(s, reply.lock_owed, reply.waits, &paid, error);
        if (!rc && !reply.flushed) rc = client_locks_pause(s, ASK_EVERY_MS, reply.waits, error);
    }
    return rc;
}

/* Two writers would each copy and lock what they find, so a running gateway does it alone. */
int client_space_seal(struct client_space *s, bool all, struct dsdn_error *error)
{
    struct seal_status locks;
    uint64_t serial = space_serial(s->space);
    struct payments paid = {0};
    struct space_reply gateway = {.seals = false};
    seal_status(s->space, &locks);
    if (!all && !locks.has_locks) return DSDN_OK;
    int rc = *s->gateway ? ask(s, s->gateway, "space", &gateway, error) : DSDN_OK;
    if (rc && rc != DSDN_E_NOT_FOUND) return rc;
    if (gateway.seals) {
        seal_hand_over(s->space);
        return client_space_seal_at(s, s->gateway, error);
    }
    while ((rc = all ? space_reached(s->space, NULL, serial, BUCKET_SEALED, error)
                     : seal_written(s->space, serial, error))) {
        seal_status(s->space, &locks);
        if (rc == DSDN_E_INCOMPLETE)
            rc = pay_when_due(s, locks.owed, error ? error->message : "", &paid, error);
        if ((rc && rc != DSDN_E_AGAIN) || (rc = client_space_wait(s, error))) break;
    }
    return rc;
}
