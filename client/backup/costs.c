#include "client/backup/costs.h"

#include "client/bucket_census.h"
#include "client/folders/exclude.h"
#include "client/folders/holes.h"
#include "client/folders/measure.h"
#include "client/lock.h"
#include "client/rent.h"
#include "client/servers.h"
#include "client/space_quote.h"
#include "roles/amount.h"
#include "roles/rent/queries.h"
#include "services/host/bucket_spending.h"
#include "sinks/buckets/fill.h"
#include "sinks/buckets/redundancy.h"
#include "sinks/buckets/seal.h"
#include "sinks/files/renewal.h"
#include "views/tokens.h"

#include <sys/stat.h>

enum { NIGHTS_WARNED = 30, GOOD_COMPRESSION = 4 };

/* Steps that each cost about as much as a commit. */
enum {
    UPLOAD_STEPS = 1,
    SNAPSHOT_STEPS = 1,
    LOCK_STEPS = 4, /* a volume, its commit, the seal and the locks */
};

static uint64_t fees_of(const struct client_space *s, unsigned steps)
{
    struct remote_status status;
    remote_status(s->remote, &status);
    return dsdn_capped_mul(status.commit_fees, steps);
}

uint64_t backup_lock_fees(const struct client_space *s)
{
    return fees_of(s, SNAPSHOT_STEPS + LOCK_STEPS);
}

uint64_t backup_night_fees(const struct client_space *s, bool locks)
{
    return fees_of(s, UPLOAD_STEPS + SNAPSHOT_STEPS + (locks ? LOCK_STEPS : 0));
}

uint64_t backup_night_cost(struct client_space *s, const struct bucket *bucket, bool locks)
{
    struct bucket_census census;
    client_bucket_census(s, bucket_id(bucket), &census);
    return dsdn_capped_add(census.rent_per_day, backup_night_fees(s, locks));
}

void backup_choose_layout(struct client_space *s, bool is_new, bool locks, struct folder_bucket *bucket)
{
    if (locks) space_expect_lock(s->space);
    if (is_new && !(bucket->which & (BUCKET_SET_COPIES | BUCKET_SET_ERASURE | BUCKET_SET_TIER)))
        bucket->settings.features.erasure = bucket_backup_code(remote_calls(s->remote));
}

void backup_prepay_briefly(struct client_space *s)
{
    const struct dsdn_rent_view space = client_rent_view(s->client, s->key.public_key);
    const struct dsdn_rent_view account = client_rent_view(s->client, s->client->key.public_key);
    if (!dsdn_renewal_of(&space).turned_off && !dsdn_renewal_of(&account).turned_off) remote_prepay_briefly(s->remote);
}

/* What is left of the limit has to last until its period ends, and all of it for a whole period. */
static bool warn_server(const struct client_space *s, const char *name, uint64_t night_cost)
{
    const struct dsdn *a = s->client;
    const struct dsdn_rent_view view = client_rent_view(a, s->key.public_key);
    const struct dsdn_renewal renewal = dsdn_renewal_of(&view);
    char cost[CLI_TOKENS_LEN];
    uint64_t nights = client_space_spendable(s) / night_cost;
    uint64_t days_left = dsdn_capped_sub(DSDN_LIMIT_PERIOD_MS, renewal.drawn_for_ms) / DSDN_DAY_MS;
    cli_tokens_text(night_cost, cost);
    if (dsdn_renewal_available(&view) / night_cost < NIGHTS_WARNED)
        agent_warn(a, TR(a, "warning: the owner's account pays for only about %s of backups, at %s each"),
                   TR_COUNTED(a, nights, "day", "days"), cost);
    else if (nights < days_left || renewal.limit / night_cost < NIGHTS_WARNED)
        agent_warn(a, TR(a, "warning: the limit pays for only about %s of backups, at %s each; the owner can raise it with `dsdn backup enrol %s --limit TOKENS`"),
                   TR_COUNTED(a, nights, "day", "days"), cost, name);
    else
        return false;
    return true;
}

bool backup_warn_of_funds(const struct client_space *s, const char *name, uint64_t night_cost)
{
    const struct dsdn *a = s->client;
    char cost[CLI_TOKENS_LEN];
    if (client_space_is_server(s)) return warn_server(s, name, night_cost);
    uint64_t nights = client_space_spendable(s) / night_cost;
    if (nights >= NIGHTS_WARNED) return false;
    agent_warn(a, TR(a, "warning: your tokens pay for only about %s of backups, at %s each; send more to the account that `dsdn address` shows"),
               TR_COUNTED(a, nights, "day", "days"), cli_tokens_text(night_cost, cost));
    return true;
}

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
    *cost = dsdn_capped_add(dsdn_capped_add(q.pay, q.fee), dsdn_capped_add(lock, backup_lock_fees(s)));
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
    uint64_t until_ms = lock_start(bucket) + lock_s * 1000, added = backup_night_fees(s, true);
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, error, seal_quote_step(bucket, until_ms, &plan, &stored, error));
    snapshot_plan_free(plan);
    if (!rc && sum.bytes) rc = quote_locked(s, &sum, bucket_settings(bucket), lock_s, &added, error);
    if (!rc) *cost = dsdn_capped_add(stored.price, added);
    return rc;
}
