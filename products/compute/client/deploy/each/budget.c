#include "products/compute/client/deploy/each/budget.h"

#include "client/money/rent.h"
#include "products/compute/client/work/layer_reads.h"
#include "client/money/work_account.h"
#include "roles/amount.h"
#include "roles/book/queries.h"
#include "roles/dsdn.h"
#include "roles/work/queries.h"
#include "statemachine/partial.h"

#include <sys/param.h>

enum {
    MARGIN = 2,       /* for prices that move, and for jobs that are repeated */
    START_MS = 30000, /* for which a job occupies its slot besides its own time */
};

static bool is_layer_of(const struct local_image *image, const char *path)
{
    for (size_t i = 0; path && i < image->layer_cnt; i++)
        if (strcmp(image->layers[i].path, path) == 0) return true;
    return false;
}

/* Only the first job stores the program. */
static int files_of_later_job(struct dsdn *a, const struct local_image *program, const struct job *first,
                              uint64_t *cost, struct dsdn_error *error)
{
    struct job later = *first;
    struct job_image image = *first->image;
    struct job_bill bill;
    later.image = &image;
    for (size_t i = 0; i < DSDN_IMAGE_LAYERS_MAX; i++)
        if (is_layer_of(program, image.files[i])) image.files[i] = NULL;
    const int rc = client_job_bill(&later, a, &bill, error);
    *cost = dsdn_capped_add(bill.files, bill.funding.prepaid);
    return rc;
}

/* Any job may find the work account's lease short, and then pays a day ahead for all that it holds. */
static uint64_t rent_of_a_day(const struct dsdn *a)
{
    struct dsdn_lease_now lease;
    uint8_t account[32];
    if (!client_work_account(a, account)) return 0;
    const struct dsdn_rent_view view = client_rent_view(a, account);
    return dsdn_rent_foresee(&view, &lease) ? dsdn_rent_forecast(&view, lease.bytes, DSDN_DAY_MS / 1000) : 0;
}

/* The highest price for an hour that the first job's node asks, or has got from us. */
static uint64_t hourly_price(const struct dsdn *a, const uint8_t node[32], uint64_t fee)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_table *quotes = dsdn_table_whole(s, dsdn_TABLE_quote);
    struct dsdn_walk walk;
    uint64_t price = 0;
    for (uint32_t row = 0; row < quotes->row_end; row++) {
        const struct dsdn_row_quote *q = dsdn_quote_at(s, row);
        if (dsdn_table_live(quotes, row) && q->side == DSDN_QUOTE_OFFER && dsdn_equal32(q->owner, node) &&
            q->price <= fee)
            price = MAX(price, q->price);
    }
    dsdn_contracts_of_buyer(&walk, s, a->key.public_key);
    for (uint32_t row; !price && (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;)
        if (dsdn_equal32(dsdn_contract_at(s, row)->node, node)) price = dsdn_contract_at(s, row)->price;
    return price ? price : fee;
}

static int count_sellers(const struct dsdn *a, const struct privacy *p, const struct job *j, uint64_t *cnt,
                         struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_table *workers = dsdn_table_whole(s, dsdn_TABLE_worker);
    struct consent choice;
    const int rc = client_privacy_choice(a, p, &choice, error);
    *cnt = 0;
    for (uint32_t row = 0; !rc && row < workers->row_end; row++)
        *cnt += dsdn_table_live(workers, row) && dsdn_worker_fits(dsdn_worker_at(s, row), &j->asks) &&
                client_consent_allows(a, &choice, dsdn_worker_at(s, row)->node);
    *cnt = MAX(1, MIN(*cnt, EACH_SLOTS_MAX));
    return rc;
}

/* A slot takes no job that could outlast it, so up to half of its time stays unused, and so does all of each
 * node's last one. */
static int price_of_slots(const struct dsdn *a, const struct each_forecast *f, const struct job *j,
                          uint64_t fee, uint64_t *price, struct dsdn_error *error)
{
    const uint64_t hour_ms = (uint64_t)DSDN_SETTING(follower_state(&a->follower), contract_hour_ms);
    const uint64_t job_ms = (j->asks.steps_max / 1000000 * (j->image->exact ? 2 : 1)) + START_MS;
    const uint64_t hourly = hourly_price(a, f->privacy->readers.ids[0], fee);
    const uint64_t one = MAX(fee, dsdn_capped_mul(hourly, (2 * job_ms / hour_ms) + 1));
    uint64_t sellers;
    const int rc = count_sellers(a, f->privacy, j, &sellers, error);
    *price = dsdn_capped_add(dsdn_capped_mul(one, MIN(sellers, f->jobs)),
                             dsdn_capped_mul(hourly, dsdn_capped_mul(2 * job_ms, f->jobs) / hour_ms));
    return rc;
}

int each_budget_limit(struct dsdn *a, const struct each_forecast *f, const struct job *first,
                      const struct work_price *price, uint64_t *limit, struct dsdn_error *error)
{
    const uint64_t fee = price->fee;
    const uint64_t reads = client_input_read_price(a, f->bytes, first->asks.replicas);
    uint64_t later, compute = dsdn_capped_mul(fee, f->jobs + (f->jobs / 8));
    int rc = files_of_later_job(a, f->image, first, &later, error);
    if (!rc && f->privacy && f->privacy->needs_contract)
        rc = price_of_slots(a, f, first, fee, &compute, error);
    const uint64_t files = dsdn_capped_add(price->most - fee, dsdn_capped_mul(later, f->jobs - 1));
    const uint64_t storage = dsdn_capped_add(dsdn_capped_add(files, rent_of_a_day(a)), reads);
    *limit = dsdn_capped_add(compute, dsdn_capped_mul(MARGIN, storage));
    return rc;
}
