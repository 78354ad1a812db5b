/* service.c: counts what each storage node does in a month, for its subsidy.
 *
 * A heartbeat counts for the windows that follow it, with the storage and capacity that the node had at that moment.  Rows are
 * brought up to date when they are touched.  So a month's figures are final when it ends, and do not depend on when the node
 * collects its rent. */
#include "roles/economy/economy.h"

enum { FULL_TARGET_MIB = 500 << 10 };

/* ---- settling ---- */

/* Adds the windows up to `end` to the sums of the row's month. */
static void count_until(struct dsdn_row_service *service, uint64_t end)
{
    uint64_t windows = dsdn_capped_sub(dsdn_smaller(end, service->alive_until), service->counted_until);
    service->windows = (uint32_t)dsdn_smaller(dsdn_capped_add(service->windows, windows), UINT32_MAX);
    service->stored = dsdn_capped_add(service->stored, dsdn_capped_mul(windows, service->stored_mib));
    service->offered = dsdn_capped_add(service->offered, dsdn_capped_mul(windows, (uint64_t)service->capacity_gb << 10));
    service->counted_until = end;
}

static void begin_month(struct dsdn_row_service *service, uint32_t month, uint64_t start)
{
    service->month = month;
    service->counted_until = start;
    service->windows = service->faults = 0;
    service->stored = service->offered = service->earned = 0;
}

uint64_t dsdn_service_stored(const struct dsdn_state *s, const struct dsdn_row_service *service)
{
    const struct dsdn_row_economy *economy = dsdn_economy_of(s);
    return service->last_stored / dsdn_larger(1, dsdn_capped_sub(economy->month_start, economy->last_start));
}

uint64_t dsdn_service_target(const struct dsdn_state *s, const struct dsdn_row_service *service)
{
    return dsdn_part_of(dsdn_whole(DSDN_SETTING(s, subsidy_target)), dsdn_service_stored(s, service), FULL_TARGET_MIB);
}

void dsdn_service_settle(const struct dsdn_state *s, struct dsdn_row_service *service)
{
    const struct dsdn_row_economy *economy = dsdn_economy_of(s);
    if (service->month != economy->month) {
        if (service->month != economy->last_month) begin_month(service, economy->last_month, economy->last_start);
        count_until(service, economy->month_start);
        service->last_windows = service->windows;
        service->last_stored = service->stored;
        service->last_offered = service->offered;
        service->last_earned = service->earned;
        service->last_faults = service->faults;
        begin_month(service, economy->month, economy->month_start);
        /* Otherwise a node could have all its receipts paid in every second month, and claim the full subsidy in between. */
        service->earned = dsdn_capped_sub(service->last_earned, dsdn_service_target(s, service));
    }
    count_until(service, economy->windows);
}

/* The node's settled row for writing, or NULL if it has none or there is no subsidy. */
static struct dsdn_row_service *service_of(struct dsdn_state *s, const uint8_t node[32])
{
    uint32_t row = DSDN_SETTING(s, subsidy_pool) ? dsdn_service_find(s, node) : DSDN_NO_ROW;
    if (row == DSDN_NO_ROW) return NULL;
    struct dsdn_row_service *service = dsdn_service_edit(s, row);
    dsdn_service_settle(s, service);
    return service;
}

/* ---- what nodes do ---- */

/* dsdn-node sends a heartbeat after an eighth of liveness_timeout_ms, plus up to a quarter of that.  Twice the eighth leaves
 * time for a restart or a slow sequencer. */
static uint64_t heartbeat_windows(const struct dsdn_state *s, uint64_t window_ms)
{
    uint64_t span_ms = dsdn_larger(dsdn_whole(DSDN_SETTING(s, liveness_timeout_ms)) / 4, 2 * dsdn_whole(DSDN_SETTING(s, heartbeat_min_interval_ms)));
    return span_ms / window_ms + 1;
}

/* Billable bytes count a small chunk as 256 KiB, and used bytes include what nobody pays for. */
static uint64_t paid_mib(const struct dsdn_state *s, const struct dsdn_row_node *node)
{
    uint32_t pot = dsdn_pot_find(s, node->id);
    return pot == DSDN_NO_ROW ? 0 : dsdn_smaller(dsdn_pot_at(s, pot)->bytes, node->used_bytes) >> 20;
}

void dsdn_service_heartbeat(struct dsdn_state *s, uint32_t row)
{
    const struct dsdn_row_node *node = dsdn_node_at(s, row);
    uint64_t window_ms = dsdn_whole(DSDN_SETTING(s, duty_ms));
    if (!DSDN_SETTING(s, subsidy_pool) || !window_ms || node->role != DSDN_NODE_ROLE_STORAGE || node->status != DSDN_NODE_ACTIVE) return;
    if (dsdn_service_find(s, node->id) == DSDN_NO_ROW) dsdn_service_insert(s, node->id);
    struct dsdn_row_service *service = service_of(s, node->id);
    service->alive_until = dsdn_capped_add(service->counted_until, heartbeat_windows(s, window_ms));
    service->stored_mib = paid_mib(s, node);
    service->capacity_gb = node->capacity_gb;
}

void dsdn_service_paid(struct dsdn_state *s, const uint8_t node[32], uint64_t reward, uint64_t earned)
{
    uint32_t row = dsdn_economy_find(s, "\0");
    if (row != DSDN_NO_ROW) {
        struct dsdn_row_economy *economy = dsdn_economy_edit(s, row);
        economy->day_volume = dsdn_capped_add(economy->day_volume, reward);
    }
    struct dsdn_row_service *service = service_of(s, node);
    if (service) service->earned = dsdn_capped_add(service->earned, earned);
}

void dsdn_service_proven(struct dsdn_state *s, const uint8_t node[32])
{
    struct dsdn_row_service *service = service_of(s, node);
    if (service) service->proven_month = service->month;
}

void dsdn_service_fault(struct dsdn_state *s, const uint8_t node[32])
{
    struct dsdn_row_service *service = service_of(s, node);
    if (service && service->faults < UINT32_MAX) service->faults++;
}
