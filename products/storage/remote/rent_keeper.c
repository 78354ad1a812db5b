#include "products/storage/remote/rent_keeper.h"

#include "log/bucket_objects.h"
#include "log/hash.h"
#include "roles/amount.h"
#include "roles/rent/queries.h"
#include "products/storage/files/renewal.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

enum {
    NEAR_DAYS = 400, /* a year, with a margin */
    FARTHEST_DAYS =
        3660, /* --days cannot ask for more, so such a lease is a budget for data that is yet to come */
    NEAR_BALANCE_SHARE = 2,  /* keeping a date takes at most this part of the balance ... */
    FAR_BALANCE_SHARE = 100, /* ... and beyond NEAR_DAYS this part, ... */
    FAR_LEASE_SHARE = 10,    /* ... or this part of the lease */
    CONTAINER_COPIES = 4,    /* the most that a default gives a bucket */
    RECORD_LEN = 24,         /* u64 until_ms, u64 funds, u64 asked_ms */
};

static int open_record(const char *dir, const uint8_t owner[32], int flags)
{
    char path[PATH_MAX], hex[17];
    dsdn_hex_encode(owner, 8, hex);
    return snprintf(path, sizeof path, "%s/paid-until.%s", dir, hex) < (int)sizeof path
               ? open(path, flags | O_CLOEXEC, 0600)
               : -1;
}

/* Returns the funds. */
static uint64_t read_record(const char *dir, const uint8_t owner[32], uint64_t *until_ms, uint64_t *asked_ms)
{
    uint8_t record[RECORD_LEN];
    int fd = open_record(dir, owner, O_RDONLY);
    bool whole = fd >= 0 && read(fd, record, sizeof record) == RECORD_LEN;
    *until_ms = whole ? dsdn_load64(record) : 0;
    *asked_ms = whole ? dsdn_load64(record + 16) : 0;
    if (fd >= 0) close(fd);
    return whole ? dsdn_load64(record + 8) : 0;
}

/* The log judges a new container as if every slot had a pack. */
static uint64_t minimum_of_space(const struct dsdn_state *s, const struct dsdn_lease_now *lease)
{
    uint64_t bytes =
        dsdn_capped_add(lease->bytes + lease->declared, dsdn_rent_size(0, BUCKET_SLOTS) * CONTAINER_COPIES);
    return dsdn_rent_cost(s, bytes, (dsdn_whole(DSDN_SETTING(s, rent_grace_ms)) + DSDN_DAY_MS) / 1000);
}

struct rent_keeper rent_keeper_begin(const char *dir, const struct dsdn_rent_view *view, bool is_space)
{
    struct dsdn_lease_now lease;
    if (dsdn_renewal_of(view).on) return (struct rent_keeper){0}; /* the payer's balance decides the date */
    uint64_t until_ms, asked_ms, before_ms = dsdn_rent_paid_until(view, 0, 0);
    if (before_ms == UINT64_MAX || !dsdn_rent_lease(view->state, view->owner, view->now_ms, &lease) ||
        lease.over || (dsdn_rent_deposits(view->state) && !lease.declared))
        return (struct rent_keeper){0};
    uint64_t funds = read_record(dir, view->owner, &until_ms, &asked_ms);
    bool is_budget = before_ms > view->now_ms + FARTHEST_DAYS * DSDN_DAY_MS;
    bool is_minimum = is_space && lease.left <= minimum_of_space(view->state, &lease);
    if (until_ms > before_ms || (lease.funds > funds && !is_budget && !is_minimum)) until_ms = before_ms;
    return (struct rent_keeper){.before_ms = before_ms,
                                .until_ms = until_ms,
                                .asked_ms = MIN(asked_ms, until_ms),
                                .unused = lease.left};
}

uint64_t rent_keeper_needed(const struct rent_keeper *k, const struct dsdn_rent_view *view, uint64_t bytes)
{
    if (!bytes || k->given_up || k->until_ms <= view->now_ms) return 0;
    return dsdn_rent_needed(view, bytes, k->until_ms / 1000 - view->now_ms / 1000);
}

bool rent_keeper_allows(const struct rent_keeper *k, const struct dsdn_rent_view *view, uint64_t extra,
                        uint64_t balance)
{
    extra = dsdn_capped_add(extra, k->spent);
    balance = dsdn_capped_add(balance, k->spent);
    if (extra > balance / NEAR_BALANCE_SHARE) return false;
    return k->until_ms <= view->now_ms + NEAR_DAYS * DSDN_DAY_MS || extra <= balance / FAR_BALANCE_SHARE ||
           extra <= k->unused / FAR_LEASE_SHARE;
}

void rent_keeper_ask(struct rent_keeper *k, const struct dsdn_rent_view *view, uint64_t days)
{
    if (days) k->asked_ms = MAX(k->given_up ? 0 : k->asked_ms, view->now_ms + days * DSDN_DAY_MS);
}

void rent_keeper_save(const struct rent_keeper *k, const char *dir, const struct dsdn_rent_view *view,
                      uint64_t days, uint64_t paying)
{
    struct dsdn_lease_now lease;
    uint8_t record[RECORD_LEN];
    if (!dsdn_rent_lease(view->state, view->owner, view->now_ms, &lease) && !paying) return;
    dsdn_store64(record, MAX(k->until_ms, view->now_ms + days * DSDN_DAY_MS));
    dsdn_store64(record + 8, dsdn_capped_add(lease.funds, paying));
    dsdn_store64(record + 16, k->asked_ms);
    int fd = open_record(dir, view->owner, O_WRONLY | O_CREAT);
    if (fd < 0) return;
    (void)!write(fd, record, sizeof record);
    close(fd);
}

enum rent_move rent_keeper_judge(const struct rent_keeper *k, const struct dsdn_rent_view *view,
                                 uint64_t after_ms)
{
    uint64_t lenient_ms =
        dsdn_capped_add(after_ms, DSDN_DAY_MS); /* a space pays a day ahead, and then uses that day up */
    if (lenient_ms >= k->before_ms) return RENT_KEPT;
    bool drastic = dsdn_capped_sub(after_ms, view->now_ms) < dsdn_capped_sub(k->before_ms, view->now_ms) / 4;
    return drastic || lenient_ms < k->until_ms ? RENT_SHORTENED : RENT_SURPLUS_USED;
}
