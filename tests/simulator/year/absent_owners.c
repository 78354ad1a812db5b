/* absent_owners.c: two owners upload on the first day, and run no program until the end. */
#include "tests/simulator/year/nights.h"

#include "roles/chain/queries.h"
#include "roles/reducers.h"
#include "roles/storage/queries.h"
#include "tests/simulator/bench/meter.h"

#include <stdio.h>

enum { MIB = 1 << 20, LARGE_MIB = 512 };

static struct user *rich, *poor;
static struct test_file large, unpaid, locked;
static uint64_t rich_balance; /* after the upload */

/* What becomes of the poor owner.  Times are Unix times. */
static struct {
    uint64_t forecast_ms, lost_ms, erased_ms;
    uint64_t deposits; /* of the unpaid file */
    uint64_t first_balance, last_balance;
} fate;

static uint64_t balance_of(const struct user *u)
{
    return dsdn_chain_balance(nights_state(), u->key.public_key);
}

static const struct dsdn_row_lease *lease_of(const struct user *u)
{
    return dsdn_lease_at(nights_state(), dsdn_lease_find(nights_state(), u->key.public_key));
}

static uint32_t object_of(const struct user *u, const struct test_file *f)
{
    return dsdn_query_object(nights_state(), u->key.public_key, f->object);
}

static uint32_t chunk_count(uint32_t object)
{
    return dsdn_object_at(nights_state(), object)->chunk_count;
}

static struct daemon *daemon_of(uint32_t node)
{
    struct daemon **d = network.nodes;
    while (dsdn_node_find(nights_state(), (*d)->key.public_key) != node) d++;
    return *d;
}

static uint64_t list_price(const struct user *u, uint64_t ms)
{
    double gib_months = (double)lease_of(u)->declared / (1 << 30) * (double)ms / (double)(30 * DAY);
    return (uint64_t)(gib_months * (double)DSDN_SETTING(nights_state(), storage_price));
}

static double day_of(uint64_t time_ms)
{
    return (double)(time_ms - SIM_EPOCH_MS) / (double)DAY;
}

/* ---- the first day ---- */

static int lock_file(struct dsdn *client, void *ms, struct dsdn_error *error)
{
    const struct dsdn_lock_options o = {
        .struct_size = sizeof o, .file = locked.name, .seconds = *(uint64_t *)ms / SECOND};
    return dsdn_lock_file(client, &o, NULL, error);
}

static int spend(struct dsdn *client, void *units, struct dsdn_error *error)
{
    uint64_t fee;
    return dsdn_transfer_tokens(client, network.operator->key.public_key, *(uint64_t *)units, &fee, error);
}

static int read_forecast(struct dsdn *client, void *time_ms, struct dsdn_error *error)
{
    struct dsdn_funds funds = {.struct_size = sizeof funds};
    int rc = dsdn_get_funds(client, &funds, error);
    *(uint64_t *)time_ms = funds.deletion_ms;
    return rc;
}

/* It keeps the token that renewals leave for gas, and the rent for a quarter of the run. */
static void upload_and_spend(uint64_t span_ms)
{
    uint64_t lock_ms = span_ms + DAY;
    USER_DOES(poor, action_put, &unpaid);
    fate.deposits = lease_of(poor)->deposits;
    USER_DOES(poor, action_put, &locked);
    USER_DOES(poor, lock_file, &lock_ms);
    uint64_t units = balance_of(poor) - 2 * TOKEN; /* the first transfer also costs a row fee */
    USER_DOES(poor, spend, &units);
    units = balance_of(poor) - TOKEN - list_price(poor, span_ms / 4);
    USER_DOES(poor, spend, &units);
    USER_DOES(poor, read_forecast, &fate.forecast_ms);
    fate.first_balance = balance_of(poor);
}

void absent_owners_upload(uint64_t span_ms)
{
    rich = network.users[0];
    poor = network.users[1];
    large = (struct test_file){.name = "large",
                               .seed = sim.seed,
                               .size = (uint64_t)bench_setting("SIM_FILE_MIB", LARGE_MIB) * MIB,
                               .days = 1};
    unpaid =
        (struct test_file){.name = "unpaid", .seed = sim.seed + 1, .size = UINT64_C(16) * MIB, .days = 1};
    locked = (struct test_file){.name = "locked", .seed = sim.seed + 2, .size = 70000, .days = 1};
    memset(&fate, 0, sizeof fate);
    USER_DOES(rich, action_put, &large);
    rich_balance = balance_of(rich);
    upload_and_spend(span_ms);
}

struct daemon *absent_owners_holder(uint32_t index)
{
    const struct dsdn_state *s = nights_state();
    uint32_t object = object_of(rich, &large);
    return daemon_of(dsdn_chunk_at(s, dsdn_query_chunk(s, object, chunk_count(object) - 1))->holders[index]);
}

/* ---- the absence ---- */

static uint32_t running_copies(uint32_t chunk)
{
    const struct dsdn_state *s = nights_state();
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < k->holders_cnt; i++)
        cnt += daemon_running(daemon_of(k->holders[i])) &&
               dsdn_replica_at(s, dsdn_query_replica(s, chunk, k->holders[i]))->state == DSDN_REPLICA_LIVE;
    return cnt;
}

static void check_kept(const struct user *u, const struct test_file *f, uint32_t copies)
{
    const struct dsdn_state *s = nights_state();
    uint32_t object = object_of(u, f);
    SIM_CHECK(object != DSDN_NO_ROW && !dsdn_object_gone(s, dsdn_object_at(s, object)), "the %s file is gone",
              f->name);
    for (uint32_t i = 0; i < chunk_count(object); i++)
        SIM_CHECK(running_copies(dsdn_query_chunk(s, object, i)) >= copies,
                  "chunk %u of the %s file has too few copies", i, f->name);
}

static void note_loss(void)
{
    fate.lost_ms = lease_of(poor)->ended_ms;
    fate.last_balance = balance_of(poor);
    SIM_CHECK(fate.lost_ms >= fate.forecast_ms,
              "the file was lost on day %.3f, and the forecast was day %.3f", day_of(fate.lost_ms),
              day_of(fate.forecast_ms));
    SIM_CHECK(fate.first_balance > TOKEN && fate.last_balance == TOKEN, "renewals left %f tokens",
              in_tokens(fate.last_balance));
}

static void note_erasure(void)
{
    fate.erased_ms = SIM_EPOCH_MS + sim.now_ms;
    SIM_CHECK(nights_state()->tables[dsdn_TABLE_chunk].live_cnt ==
                  chunk_count(object_of(rich, &large)) + chunk_count(object_of(poor, &locked)),
              "rows of chunks are left");
    SIM_CHECK(fate.deposits && balance_of(poor) == fate.last_balance + fate.deposits,
              "the deposits were not returned");
}

void absent_owners_step(void)
{
    check_kept(rich, &large, 1);
    check_kept(poor, &locked, 1);
    SIM_CHECK(!lease_of(rich)->arrears_end_ms, "an owner with tokens is in arrears");
    if (!lease_of(poor)->ended_ms)
        check_kept(poor, &unpaid, 1);
    else if (!fate.lost_ms)
        note_loss();
    else if (!fate.erased_ms && object_of(poor, &unpaid) == DSDN_NO_ROW)
        note_erasure();
}

void absent_owners_end(void)
{
    uint64_t renewed = rich_balance - balance_of(rich);
    SIM_CHECK(fate.erased_ms && fate.erased_ms < fate.lost_ms + 8 * DAY,
              "the unpaid file was not erased after a week");
    printf("large file: %llu MiB in %u chunks; renewals took %.3f tokens\n",
           (unsigned long long)(large.size / MIB), chunk_count(object_of(rich, &large)), in_tokens(renewed));
    printf("unpaid file: forecast for day %.2f, lost on day %.2f, erased on day %.2f; %.2f tokens returned\n",
           day_of(fate.forecast_ms), day_of(fate.lost_ms), day_of(fate.erased_ms), in_tokens(fate.deposits));
    SIM_CHECK(renewed && renewed <= list_price(rich, sim.now_ms + (uint64_t)DSDN_SETTING(nights_state(),
                                                                                         rent_review_ms)),
              "renewals took nothing, or more than the list price");
    check_kept(rich, &large, NIGHTS_COPIES);
    check_kept(poor, &locked, NIGHTS_COPIES);
    USER_DOES(rich, action_get, &large);
    USER_DOES(poor, action_get, &locked);
    SIM_CHECK(user_run(poor, action_get, &unpaid, NULL), "the unpaid file can still be read");
}
