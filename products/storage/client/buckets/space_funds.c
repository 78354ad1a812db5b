/* space_funds.c: moves tokens between the master key and a space. */
#include "products/storage/client/buckets/space_quote.h"

#include "products/storage/client/buckets/bucket_lock.h"
#include "client/money/fee.h"
#include "client/money/renewal.h"
#include "client/money/rent.h"
#include "client/servers.h"
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/rent/queries.h"
#include "products/storage/buckets/fill.h"
#include "views/address.h"
#include "views/tokens.h"

#include <sys/param.h>

enum {
    ENTRY_BYTES = 1024, /* of a file in the index, with the runs that are merged and kept */
    CIPHER_SHARE = 100, /* tags add less than one byte in so many */
    LIKELY_ENTRY_BYTES = 128, /* these two are for the size in an estimate, which is no upper bound */
    LIKELY_CIPHER_SHARE = 4000,
    USUAL_COPIES = 3,
    TRIES = 3, /* of a transfer whose nonce another command has used */
};

static uint64_t balance_of(const struct dsdn *a, const uint8_t key[32])
{
    return dsdn_chain_spendable(follower_state(&a->follower), key, agent_now(a));
}

/* ---- quotes ---- */

static void note_copies(void *self, struct bucket *bucket)
{
    uint8_t *most = self;
    if (bucket_copies(bucket_settings(bucket)) > *most) *most = bucket_copies(bucket_settings(bucket));
}

static int most_copies(struct client_space *s, uint8_t *copies, struct dsdn_error *error)
{
    int rc;
    *copies = 0;
    CLIENT_SPACE_AWAIT(rc, s, error, space_list(s->space, note_copies, copies, error));
    if (!*copies) *copies = USUAL_COPIES;
    return rc == DSDN_E_INCOMPLETE ? DSDN_OK : rc; /* a bucket that cannot be read is not written to */
}

/* The spool and the nodes may allow only smaller volumes. */
static struct bucket_settings as_written_here(const struct client_space *s, struct bucket_settings settings)
{
    settings.features.volume_size = fill_policy(remote_calls(s->remote), &settings, spool_default_max(s->own_dir, 0)).full;
    return settings;
}

/* What keeping the date adds to a quote. */
static uint64_t rent_to_keep(const struct client_space *s, const struct remote_quote *quote)
{
    const struct dsdn_rent_view view = client_rent_view(s->client, s->key.public_key);
    return dsdn_capped_sub(rent_keeper_needed(&s->keeper, &view, quote->bytes), quote->rent);
}

static bool is_too_dear(const struct client_space *s, const struct remote_quote *quote)
{
    const struct dsdn *a = s->client;
    const struct dsdn_rent_view view = client_rent_view(a, s->key.public_key);
    uint64_t extra = rent_to_keep(s, quote),
             balance = balance_of(a, a->key.public_key) + balance_of(a, s->key.public_key);
    return extra && !rent_keeper_allows(
                        &s->keeper, &view, extra,
                        dsdn_capped_sub(balance, dsdn_capped_add(quote->rent, quote->fees + quote->spare)));
}

/* The most that a write stores, together with what the spool holds.  A write is funded for that, and quoted for the same. */
static uint64_t bytes_to_fund(const struct client_space *s, uint64_t bytes, uint64_t files)
{
    struct space_status status;
    space_status(s->space, NULL, &status);
    const uint64_t data = dsdn_capped_add(bytes, bytes / CIPHER_SHARE + status.packs.unstored_bytes);
    return dsdn_capped_add(data, dsdn_capped_mul(dsdn_capped_add(files, status.unpublished_cnt), ENTRY_BYTES));
}

/* What the space lacks for so many bytes. */
static uint64_t shortfall(const struct client_space *s, uint64_t bytes, const struct bucket_settings *settings, struct remote_quote *quote)
{
    *quote = remote_quote(s->remote, bytes, settings);
    uint64_t extra = is_too_dear(s, quote) ? 0 : rent_to_keep(s, quote);
    if (extra)
        quote->days =
            (dsdn_capped_sub(s->keeper.until_ms, agent_now(s->client)) + DSDN_DAY_MS / 2) / DSDN_DAY_MS;
    quote->rent += extra;
    struct seal_status locks;
    seal_status(s->space, &locks);
    uint64_t rent = dsdn_capped_add(quote->rent, dsdn_capped_add(locks.owed, locks.expected));
    return dsdn_capped_sub(dsdn_capped_add(rent, quote->fees), balance_of(s->client, s->key.public_key));
}

static uint64_t fees_of_transfer(const struct client_space *s, uint64_t units)
{
    const struct payer payer = client_payer(s->client);
    const struct dsdn_ev_transfer e = {.to = s->key.public_key, .amount = {0, units}};
    return payer_transfer_fees(&payer, e.to, units) + client_fee_of(s->client, dsdn_EVENT_transfer, &e);
}

/* What the account must have to give the space so many units. */
static uint64_t cost_of_transfer(const struct client_space *s, uint64_t units)
{
    return units ? dsdn_capped_add(units, fees_of_transfer(s, units)) : 0;
}

/* Where storage is free, a write needs no payer. */
static struct renewal_write renewal_for(const struct client_space *s, uint64_t bytes, const struct bucket_settings *settings)
{
    bool rented = dsdn_storage_price(follower_state(&s->client->follower)) > 0;
    return (struct renewal_write){
        .owner = rented ? &s->key : NULL, .space = s->options.number, .bytes = bytes,
        .spare_bytes = settings ? (uint64_t)BUCKET_PACK_MAX * bucket_copies(settings) : 0};
}

/* The same transaction sets missing payers, and a limit that allows `bytes` more. */
static int transfer(struct client_space *s, uint64_t units, uint64_t bytes, const struct bucket_settings *settings, struct dsdn_error *error)
{
    struct dsdn *a = s->client;
    const struct payer payer = client_payer(a);
    const struct dsdn_ev_transfer e = {.to = s->key.public_key,
                                       .amount = {0, units},
                                       .max_fee = {0, payer_transfer_fees(&payer, s->key.public_key, units)}};
    struct renewal_write write = renewal_for(s, bytes, settings);
    if (!units) return client_renewal_send(a, &write, error);
    write.payment = (struct agent_event){dsdn_EVENT_transfer, &e};
    write.reserved = cost_of_transfer(s, units);
    bool combined = write.reserved <= balance_of(a, a->key.public_key) && client_renewal_is_due(a, &write);
    return combined ? client_renewal_send(a, &write, error) : client_transfer(a, e.to, units, NULL, error);
}

static void add_packs(struct quote *q, uint64_t bytes)
{
    uint64_t rest = bytes % BUCKET_PACK_MAX;
    q->stored += bytes;
    q->paid += bytes - rest + dsdn_rent_size(rest, rest != 0);
}

int client_space_quote(const struct client_space *s, uint64_t bytes, uint64_t files, struct dsdn_put_options *put, struct quote *q,
                       struct dsdn_error *error)
{
    const struct dsdn_state *state = follower_state(&s->client->follower);
    struct remote_quote quote;
    uint8_t enc;
    if (put->reader_cnt) return dsdn_fail(error, DSDN_E_USAGE, "--reader is for single files; `dsdn share` adds a reader to a bucket");
    if (client_cipher(put->cipher, put->is_public, &enc, error)) return DSDN_E_USAGE;
    if (!put->copies) put->copies = put->erasure_data ? 1 : USUAL_COPIES;
    struct bucket_settings settings = {.copies = (uint8_t)put->copies, .features.erasure = {(uint8_t)put->erasure_data, (uint8_t)put->erasure_parity}};
    int rc = space_check_features(s->space, &settings, error);
    if (rc) return rc;
    settings = as_written_here(s, settings);
    *q = (struct quote){.size = bytes, .in_bucket = true, .rented = dsdn_rent_known(state) && dsdn_storage_price(state) > 0};
    add_packs(q, bytes + bytes / LIKELY_CIPHER_SHARE);
    add_packs(q, files * LIKELY_ENTRY_BYTES);
    const struct remote_quote likely = remote_quote(s->remote, q->stored, &settings);
    q->chunks = (uint32_t)likely.chunks;
    if (put->erasure_data) q->stored = q->paid = likely.bytes;
    const uint64_t lacks = shortfall(s, bytes_to_fund(s, bytes, files), &settings, &quote);
    q->deposit = quote.deposit;
    q->reserve = lacks ? quote.reserve + quote.spare : 0;
    q->days = quote.days;
    const struct dsdn_rent_view view = client_rent_view(s->client, s->key.public_key);
    q->cost = dsdn_rent_forecast(&view, q->paid * put->copies, quote.days * (DSDN_DAY_MS / 1000));
    q->pay = quote.rent;
    q->keeper = s->keeper;
    q->after_ms = dsdn_rent_paid_until(&view, q->paid * put->copies, q->pay);
    q->fee = dsdn_capped_add(quote.fees - quote.reserve, lacks ? fees_of_transfer(s, lacks) : 0);
    const struct renewal_write write = renewal_for(s, quote.bytes, &settings);
    const uint64_t renewal_fee = client_renewal_fee(s->client, &write);
    q->fee = dsdn_capped_add(q->fee, renewal_fee);
    q->for_space = dsdn_capped_add(cost_of_transfer(s, lacks), renewal_fee);
    q->spendable = balance_of(s->client, s->client->key.public_key);
    return DSDN_OK;
}

/* The spare fees and the bytes ahead save the next commands a transfer, which takes a turn of the log.  They are left out if the account is short. */
static int fund(struct client_space *s, uint64_t bytes, uint64_t ahead, const struct bucket_settings *settings, struct dsdn_error *error)
{
    struct dsdn *a = s->client;
    struct remote_quote quote;
    char tokens[3][CLI_TOKENS_LEN], address[ADDRESS_TEXT_LEN];
    uint64_t wanted = shortfall(s, dsdn_capped_add(bytes, ahead), settings, &quote);
    uint64_t lacks = shortfall(s, bytes, settings, &quote), balance = balance_of(a, a->key.public_key);
    uint64_t units = dsdn_capped_add(MAX(wanted, lacks), quote.spare);
    a->sent.end = TRACKER_PENDING;
    if (!lacks) return transfer(s, 0, quote.bytes, settings, error);
    const struct renewal_write write = renewal_for(s, quote.bytes, settings);
    const uint64_t renewal_fee = client_renewal_fee(a, &write);
    const bool can_renew = dsdn_capped_add(cost_of_transfer(s, lacks), renewal_fee) <= balance;
    if (dsdn_capped_add(cost_of_transfer(s, units), can_renew ? renewal_fee : 0) > balance) units = lacks;
    uint64_t all = cost_of_transfer(s, units);
    if (all > balance)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "%s tokens are needed for %s, and the balance is %s: %s are missing.  Send tokens to the account %s%s",
                         cli_tokens_text(all, tokens[0]), COUNTED(quote.days, "day", "days"), cli_tokens_text(balance, tokens[1]),
                         cli_tokens_text(all - balance, tokens[2]), address_text(a->key.public_key, address),
                         all - balance < quote.rent ? ", or lower --days" : "");
    agent_info(a, TR(a, "moving %s tokens to space %u, for fees and the rent of %s"), cli_tokens_text(units, tokens[0]), s->options.number,
               TR_COUNTED(a, quote.days, "day", "days"));
    int rc = agent_confirm(a, &(struct dsdn_price){MIN(all + renewal_fee, balance), balance, quote.days, 0}, error);
    return rc ? rc : transfer(s, units, quote.bytes, settings, error);
}

/* Only a write that `adds` data can be refused. */
static int decide_date(struct client_space *s, uint64_t bytes, const struct bucket_settings *settings, bool adds,
                       struct dsdn_error *error)
{
    const struct remote_quote quote = remote_quote(s->remote, bytes, settings);
    const struct dsdn_rent_view view = client_rent_view(s->client, s->key.public_key);
    uint64_t price = quote.rent + rent_to_keep(s, &quote);
    s->keeper.given_up |= is_too_dear(s, &quote);
    rent_keeper_ask(&s->keeper, &view, s->options.days);
    client_rent_record(s->client, view.owner, &s->keeper, s->options.days, 0);
    return adds ? client_rent_check_move(s->client, &s->keeper,
                                         dsdn_rent_paid_until(&view, quote.bytes, quote.rent), price, error)
                : DSDN_OK;
}

/* ---- transfers ---- */

static int begin_transfer(struct client_space *s, struct dsdn_error *error)
{
    int rc = client_spaces_check_number(s->client, s->options.number, error);
    if (!rc) rc = client_server_refuse(s->client, s->options.number, error);
    return rc ? rc : agent_lock_home(s->client, true, error);
}

static int end_transfer(struct client_space *s, int rc, struct dsdn_error *error)
{
    agent_unlock_home(s->client);
    return rc ? rc : client_space_turn(s, error);
}

static bool was_overtaken(const struct client_space *s, int rc, uint32_t tries)
{
    return rc == DSDN_E_INCOMPLETE && s->client->sent.end == TRACKER_OVERTAKEN && tries < TRIES;
}

/* Its transactions draw what they need, so this only refuses early what the limit would stop later. */
static int check_server_funds(struct client_space *s, const struct space_need *need, uint64_t bytes,
                              const struct bucket_settings *settings, struct dsdn_error *error)
{
    const struct bucket_remote *remote = remote_calls(s->remote);
    struct remote_quote quote;
    uint64_t lacks = need->bytes ? shortfall(s, bytes, settings, &quote) : 0;
    int rc = client_server_afford(s, dsdn_capped_add(lacks, balance_of(s->client, s->key.public_key)), error);
    if (!rc) rc = remote->afford(remote->self, bytes, settings, error);
    return rc || !need->files ? rc : client_locks_announce(s, client_space_spendable(s), error);
}

int client_space_fund(struct client_space *s, const struct space_need *need, struct dsdn_error *error)
{
    return client_space_fund_ahead(s, need, 0, error);
}

int client_space_fund_ahead(struct client_space *s, const struct space_need *need, uint64_t ahead, struct dsdn_error *error)
{
    struct space_status status;
    struct remote_quote quote;
    uint8_t copies = need->copies;
    uint32_t tries = 0;
    int rc = copies ? DSDN_OK : most_copies(s, &copies, error);
    if (rc) return rc;
    const struct bucket_settings priced = need->settings ? as_written_here(s, *need->settings) : (struct bucket_settings){.copies = copies};
    const struct bucket_settings *settings = &priced;
    space_status(s->space, NULL, &status);
    const uint64_t bytes = bytes_to_fund(s, need->bytes, need->files);
    if (client_space_is_server(s)) return check_server_funds(s, need, need->bytes ? bytes : status.packs.undeclared_bytes, settings, error);
    if (need->bytes && (rc = client_server_refuse(s->client, s->options.number, error))) return rc;
    if ((rc = decide_date(s, bytes, settings, s->options.writes && need->bytes, error))) return rc;
    if (need->files && (rc = client_locks_announce(s, client_space_spendable(s), error))) return rc;
    const struct bucket_remote *remote = remote_calls(s->remote);
    /* A deletion in a server's space is paid from its limit. */
    if (client_server_refuse(s->client, s->options.number, NULL) && !remote->afford(remote->self, 0, settings, NULL)) return DSDN_OK;
    uint64_t lacks = shortfall(s, bytes, settings, &quote);
    const struct renewal_write write = renewal_for(s, quote.bytes, settings);
    if (!lacks && !client_renewal_is_due(s->client, &write)) return DSDN_OK;
    if ((rc = begin_transfer(s, error))) return end_transfer(s, rc, error);
    do rc = fund(s, bytes, ahead, settings, error);
    while (was_overtaken(s, rc, ++tries));
    /* An empty account must not keep its owner from deleting, or from finishing what the space can pay for. */
    if (rc == DSDN_E_INCOMPLETE && !need->bytes && !remote->afford(remote->self, status.packs.undeclared_bytes, settings, NULL)) rc = DSDN_OK;
    return end_transfer(s, rc, error);
}

/* Its space is its account, and the log would charge it for a transfer to itself. */
static int refuse_on_server(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_USAGE,
                     "this home has the limited key of a server, which draws from its owner's account and has no other");
}

int client_space_deposit(struct client_space *s, uint64_t units, struct dsdn_error *error)
{
    if (client_space_is_server(s)) return refuse_on_server(error);
    int rc = begin_transfer(s, error);
    return end_transfer(s, rc ? rc : transfer(s, units, 0, NULL, error), error);
}

static int withdraw_once(struct client_space *s, uint64_t *units, bool *applied, struct dsdn_error *error)
{
    const struct bucket_remote *remote = remote_calls(s->remote);
    struct remote_status before, after;
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, error, remote_withdraw(s->remote, s->client->key.public_key, units, error));
    if (rc) return rc;
    remote_status(s->remote, &before);
    /* The space is not stepped meanwhile, so that the next transaction to end is this one. */
    while ((rc = remote->submitted(remote->self, error)) == DSDN_E_AGAIN && !(rc = agent_turn(s->client, 100, error)))
        (void)remote_turn(s->remote, clock_ticks());
    remote_status(s->remote, &after);
    *applied = after.transactions > before.transactions;
    return rc;
}

/* A running gateway uses the same key.  A given amount is tried once, because an interrupted command may have withdrawn it. */
int client_space_withdraw(struct client_space *s, uint64_t *units, struct dsdn_error *error)
{
    const uint64_t asked = *units;
    if (client_space_is_server(s)) return refuse_on_server(error);
    for (uint32_t tries = asked ? 1 : TRIES; tries; tries--) {
        bool applied = false;
        *units = asked;
        int rc = withdraw_once(s, units, &applied, error);
        if (rc || applied) return rc;
    }
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "another transaction of the space came first; nothing was withdrawn, so run the command again");
}
