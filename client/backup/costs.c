#include "client/backup/costs.h"

#include "client/bucket_census.h"
#include "client/folders/exclude.h"
#include "client/folders/holes.h"
#include "client/folders/measure.h"
#include "client/lock.h"
#include "client/space_quote.h"
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "sinks/buckets/fill.h"
#include "sinks/buckets/redundancy.h"

#include <sys/stat.h>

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

uint64_t backup_balance(const struct client_space *s)
{
    const struct dsdn *a = s->client;
    const struct dsdn_state *state = follower_state(&a->follower);
    return dsdn_capped_add(dsdn_chain_spendable(state, a->key.public_key, agent_now(a)),
                           dsdn_chain_spendable(state, s->key.public_key, agent_now(a)));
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

int backup_quote_first(struct client_space *s, const struct folders *f, const char *const *paths,
                       const struct bucket_settings *settings, uint64_t lock_s, uint64_t *cost,
                       struct dsdn_error *error)
{
    const struct bucket_erasure code = settings->features.erasure;
    struct dsdn_put_options put = {.copies = code.data ? 0 : settings->copies,
                                   .erasure_data = code.data,
                                   .erasure_parity = code.parity,
                                   .lock_s = lock_s};
    struct space_need sum = {0};
    struct quote q;
    uint64_t lock;
    int rc = DSDN_OK;
    for (; *paths && !rc; paths++) rc = measure(f, *paths, &sum, error);
    if (!rc) rc = client_space_quote(s, sum.bytes, sum.files, &put, &q, error);
    if (!rc) rc = client_lock_quote(s->client, &put, &q, &lock, error);
    if (rc) return rc;
    *cost = dsdn_capped_add(dsdn_capped_add(q.pay, q.fee), dsdn_capped_add(lock, backup_lock_fees(s)));
    return DSDN_OK;
}
