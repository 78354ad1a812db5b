#include "products/storage/client/backup/costs.h"

#include "products/storage/client/buckets/bucket_census.h"
#include "products/storage/client/buckets/space_quote.h"
#include "products/storage/client/files/lock.h"
#include "products/storage/client/folders/exclude.h"
#include "products/storage/client/folders/holes.h"
#include "products/storage/client/folders/measure.h"
#include "client/money/fee.h"
#include "client/money/funds.h"
#include "client/money/rent.h"
#include "client/servers.h"
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/rent/queries.h"
#include "products/storage/remote/bucket_spending.h"
#include "products/storage/remote/usage.h"
#include "products/storage/buckets/fill.h"
#include "products/storage/buckets/redundancy.h"
#include "products/storage/buckets/seal.h"
#include "products/storage/files/layout.h"
#include "products/storage/files/renewal.h"
#include "views/tokens.h"

#include <sys/param.h>
#include <sys/stat.h>

enum {
    NIGHTS_WARNED = 30,
    EARLY_NIGHTS = 3, /* after the first of them, a limit is judged with the deposits that are yet to be drawn */
    GOOD_COMPRESSION = 4,
};

static struct usage usual_night(const struct client_space *s, uint8_t copies, bool locks)
{
    const struct payer payer = client_payer(s->client);
    return usage_of_night(&payer, copies, locks);
}

uint64_t backup_lock_fees(const struct client_space *s, uint8_t copies)
{
    const struct usage night = usual_night(s, copies, true);
    return dsdn_capped_add(night.fees, night.deposits);
}

void backup_choose_layout(struct client_space *s, bool is_new, bool locks, struct folder_bucket *bucket)
{
    if (locks) space_expect_lock(s->space);
    if (is_new && !(bucket->which & (BUCKET_SET_COPIES | BUCKET_SET_ERASURE | BUCKET_SET_TIER)))
        bucket->settings.features.erasure =
            bucket_backup_code(remote_calls(s->remote), dsdn_layout_known_operators(follower_state(&s->client->follower)));
}

void backup_prepay_briefly(struct client_space *s)
{
    const struct dsdn_rent_view space = client_rent_view(s->client, s->key.public_key);
    const struct dsdn_rent_view account = client_rent_view(s->client, s->client->key.public_key);
    if (!dsdn_renewal_of(&space).turned_off && !dsdn_renewal_of(&account).turned_off) remote_prepay_briefly(s->remote);
}

/* ---- the nights to come ---- */

/* What is left of the limit has to last until its period ends, and all of it for a whole period. */
static bool warn_of_limit(const struct client_space *s, const char *name, uint64_t per_day)
{
    const struct dsdn *a = s->client;
    const struct dsdn_rent_view view = client_rent_view(a, s->key.public_key);
    const struct dsdn_renewal renewal = dsdn_renewal_of(&view);
    char cost[CLI_TOKENS_LEN];
    uint64_t nights = client_space_spendable(s) / per_day;
    uint64_t days_left = dsdn_capped_sub(DSDN_LIMIT_PERIOD_MS, renewal.drawn_for_ms) / DSDN_DAY_MS;
    if (nights >= days_left && renewal.limit / per_day >= NIGHTS_WARNED) return false;
    agent_warn(a, TR(a, "warning: the limit pays for only about %s of backups, at %s each; the owner can raise it with `dsdn backup enrol %s --limit TOKENS`"),
               TR_COUNTED(a, nights, "day", "days"), cli_tokens_text(per_day, cost), name);
    return true;
}

/* A space that was funded by hand can outlast the account. */
static bool warn_of_account(const struct client_space *s, uint64_t night_cost)
{
    const struct dsdn *a = s->client;
    char cost[CLI_TOKENS_LEN];
    struct forecast f;
    client_forecast_open(&f, a, a->key.public_key, true);
    uint64_t on_own = dsdn_chain_spendable(follower_state(&a->follower), s->key.public_key, agent_now(a)) / night_cost;
    uint64_t on_account = dsdn_capped_sub(f.empty_ms, agent_now(a)) / DSDN_DAY_MS, nights = MAX(on_own, on_account);
    forecast_close(&f);
    if (nights >= NIGHTS_WARNED) return false;
    agent_warn(a,
               client_space_is_server(s)
                   ? TR(a, "warning: the owner's account pays for only about %s of backups, at %s each")
                   : TR(a, "warning: your tokens pay for only about %s of backups, at %s each; send more to the account that `dsdn address` shows"),
               TR_COUNTED(a, nights, "day", "days"), cli_tokens_text(night_cost, cost));
    return true;
}

void backup_tell_costs(struct client_space *s, const struct bucket *bucket, const char *name, bool locks, bool is_new_plan)
{
    struct dsdn *a = s->client;
    const struct bucket_settings *settings = bucket_settings(bucket);
    const struct usage night = usual_night(s, bucket_copies(settings), locks);
    char tokens[CLI_TOKENS_LEN];
    struct bucket_census census;
    client_bucket_census(s, bucket_id(bucket), &census);
    const uint64_t cost = dsdn_capped_add(census.rent_per_day, night.fees);
    const struct dsdn_rent_view view = client_rent_view(a, s->key.public_key);
    const uint32_t lease = dsdn_lease_find(view.state, view.owner);
    const bool deposits_grow = lease == DSDN_NO_ROW || dsdn_lease_at(view.state, lease)->deposits < EARLY_NIGHTS * night.deposits;
    if (!is_new_plan) client_funds_expect(a);
    if (!cost || warn_of_account(s, cost)) return;
    if (client_space_is_server(s) && warn_of_limit(s, name, cost + (deposits_grow ? night.deposits : 0))) return;
    if (!is_new_plan) return;
    agent_info(a, TR(a, "each night costs about %s tokens, and more for new data"), cli_tokens_text(cost, tokens));
    if (night.deposits)
        agent_info(a, TR(a, "each night also sets aside about %s tokens in deposits, which return after its snapshot has expired"),
                   cli_tokens_text(night.deposits, tokens));
    if (settings->features.erasure.data)
        agent_info(a, TR(a, "a night of less than 64 MiB is stored in %u copies, which survive as many losses as the code"),
                   bucket_copies(settings));
}

/* ---- quotes ---- */

static void ignore_event(void *self, const struct folder_event *event)
{
    (void)self;
    (void)event;
}

/* What cannot be read counts as nothing here; the upload reports it. */
static int measure(const struct folders *f, const char *path, struct space_need *sum,
                   struct dsdn_error *error)
{
    struct folders silent = *f;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct stat st;
    if (stat(path, &st) != 0) return DSDN_OK;
    silent.host.event = ignore_event;
    silent.options.backup = true;
    struct folder_tree tree = {.path = path, .is_file = true, .fd = -1};
    const struct folder_item file = folder_item_of_stat(&silent, &tree, "", &st);
    uint64_t bytes = folder_upload_size(&file), files = 1;
    const struct folder_source source = {path, "", -1};
    int rc = folder_exclusions_open(&silent, (struct folder_scope){.local = &source, .local_cnt = 1}, &why);
    if (!rc && S_ISDIR(st.st_mode)) rc = folder_measure(&silent, path, &bytes, &files, &why);
    folder_exclusions_close(&silent);
    if (rc) return silent.stopped ? client_fail(error, &why) : DSDN_OK;
    sum->bytes = dsdn_capped_add(sum->bytes, bytes);
    sum->files += files;
    return DSDN_OK;
}

static int quote_locked(const struct client_space *s, const struct space_need *sum, const struct bucket_settings *settings,
                        uint64_t lock_s, uint64_t *cost, struct dsdn_error *error)
{
    const struct bucket_erasure code = settings->features.erasure;
    struct dsdn_put_options put = {.copies = code.data ? 0 : settings->copies,
                                   .erasure_data = code.data,
                                   .erasure_parity = code.parity,
                                   .lock_s = lock_s};
    struct quote q;
    uint64_t lock;
    int rc = client_space_quote(s, sum->bytes, sum->files, &put, &q, error);
    if (!rc) rc = client_lock_quote(s->client, &put, &q, &lock, error);
    if (rc) return rc;
    *cost = dsdn_capped_add(dsdn_capped_add(q.pay, q.fee), dsdn_capped_add(lock, backup_lock_fees(s, bucket_copies(settings))));
    return DSDN_OK;
}

int backup_quote_first(struct client_space *s, const struct folders *f, const char *const *paths,
                       const struct bucket_settings *settings, uint64_t lock_s, struct backup_quote *quote,
                       struct dsdn_error *error)
{
    struct space_need sum = {0};
    int rc = DSDN_OK;
    for (; *paths && !rc; paths++) rc = measure(f, *paths, &sum, error);
    if (!rc) rc = quote_locked(s, &sum, settings, lock_s, &quote->cost, error);
    sum.bytes /= GOOD_COMPRESSION;
    return rc ? rc : quote_locked(s, &sum, settings, lock_s, &quote->compressed, error);
}

int backup_quote_next(struct client_space *s, struct bucket *bucket, const struct folder_totals *found,
                      uint64_t lock_s, uint64_t *cost, struct dsdn_error *error)
{
    const struct space_need sum = {.bytes = found->bytes, .files = found->copied};
    struct snapshot_plan *plan = NULL;
    struct seal_quote stored;
    uint64_t until_ms = lock_start(bucket) + lock_s * 1000, added = backup_lock_fees(s, bucket_copies(bucket_settings(bucket)));
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, error, seal_quote_step(bucket, until_ms, &plan, &stored, error));
    snapshot_plan_free(plan);
    if (!rc && sum.bytes) rc = quote_locked(s, &sum, bucket_settings(bucket), lock_s, &added, error);
    if (!rc) *cost = dsdn_capped_add(stored.price, added);
    return rc;
}
