/* attestation.c: what workers say about their GPUs, the governed list, and the score (docs/rules/attestation.md). */
#include "roles/amount.h"
#include "roles/attestation/effects.h"
#include "roles/attestation/queries.h"
#include "roles/governance/effects.h"
#include "roles/rules.h"

enum { POINTS_DEVICE = 10, POINTS_DRIVER = 20, POINTS_PCI = 30, POINTS_BENCHMARK = 30, POINTS_SIGNATURE = 10 };
enum { LISTED_TIME_FACTOR = 10 };

/* ---- the list ---- */

static void pci_key(uint32_t pci, uint8_t key[4])
{
    for (uint32_t i = 0; i < 4; i++) key[i] = (uint8_t)(pci >> (24 - 8 * i));
}

const struct dsdn_row_listed_device *dsdn_attestation_listed(const struct dsdn_state *s, uint32_t pci)
{
    uint8_t key[4];
    pci_key(pci, key);
    uint32_t row = dsdn_listed_device_find(s, key);
    return row == DSDN_NO_ROW ? NULL : dsdn_listed_device_at(s, row);
}

/* These two return whether they changed anything. */
static bool update_driver(struct dsdn_context *c, const uint8_t driver[32], bool listed)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_listed_driver_find(s, driver);
    if (listed == (row != DSDN_NO_ROW) || dsdn_zero32(driver)) return false;
    if (listed)
        dsdn_listed_driver_edit(s, dsdn_listed_driver_insert(s, driver))->listed_ms = c->time_ms;
    else
        dsdn_listed_driver_erase(s, row);
    return true;
}

static bool update_device(struct dsdn_state *s, const struct dsdn_rec_device_entry *device, bool listed)
{
    uint8_t key[4];
    pci_key(device->pci, key);
    uint32_t row = dsdn_listed_device_find(s, key);
    bool same = row == DSDN_NO_ROW ? !listed : listed && dsdn_listed_device_at(s, row)->bench_ms == device->bench_ms;
    if (same || !device->pci) return false;
    if (listed)
        dsdn_listed_device_edit(s, row == DSDN_NO_ROW ? dsdn_listed_device_insert(s, key) : row)->bench_ms = device->bench_ms;
    else
        dsdn_listed_device_erase(s, row);
    return true;
}

static dsdn_outcome update_list(struct dsdn_context *c, const struct dsdn_ev_whitelist_updated *e)
{
    const uint8_t *at = e->devices.items;
    bool changed = false;
    for (size_t i = 0; i < e->drivers.count; i++) changed |= update_driver(c, e->drivers.items + 32 * i, e->listed);
    for (uint32_t i = 0; i < e->devices.count; i++) {
        struct dsdn_rec_device_entry device = {0, 0};
        at = dsdn_get_device_entry(at, e->devices.items + e->devices.len, &device);
        changed |= update_device(c->state, &device, e->listed);
    }
    return changed ? DSDN_RESULT(OK) : DSDN_RESULT(NO_EFFECT);
}

dsdn_outcome dsdn_reduce_whitelist_updated(struct dsdn_context *c, const struct dsdn_ev_whitelist_updated *e)
{
    uint32_t proposal;
    dsdn_outcome allowed = dsdn_governed(c, &e->approvals, &proposal);
    return allowed ? allowed : dsdn_governed_end(c, proposal, update_list(c, e));
}

/* ---- attestations ---- */

bool dsdn_attestation_said(const struct dsdn_state *s, const uint8_t node[32], const struct dsdn_ev_attestation_submitted *e)
{
    const struct dsdn_row_device *a = dsdn_attestation_of(s, node);
    return a && a->device_len == e->device.len && (!a->device_len || memcmp(a->device, e->device.bytes, a->device_len) == 0) &&
           a->vram_mb == e->vram_mb && a->capability == e->capability && dsdn_equal32(a->driver, e->driver) &&
           a->pci_device == e->pci_device && a->pci_bus == e->pci_bus;
}

dsdn_outcome dsdn_reduce_attestation_submitted(struct dsdn_context *c, const struct dsdn_ev_attestation_submitted *e)
{
    struct dsdn_state *s = c->state;
    if (dsdn_worker_find(s, c->author) == DSDN_NO_ROW) return DSDN_RESULT(NOT_AUTHORISED);
    if (dsdn_attestation_said(s, c->author, e)) return DSDN_RESULT(NO_EFFECT);
    uint32_t row = dsdn_device_find(s, c->author);
    bool other_model = row != DSDN_NO_ROW && dsdn_device_at(s, row)->pci_device != e->pci_device;
    if (other_model && dsdn_device_at(s, row)->stage != DSDN_BENCH_NONE) return DSDN_UNMET(BENCH_STAGE);

    /* A pass was judged against the listed time of the model, so it does not carry over to another one. */
    if (other_model) {
        dsdn_device_edit(s, row)->passed_until_ms = 0;
        dsdn_bench_spot_check(s, c->author);
        dsdn_miner_stop(s, c->author);
    }
    struct dsdn_row_device *a = dsdn_device_edit(s, row == DSDN_NO_ROW ? dsdn_device_insert(s, c->author) : row);
    memset(a->device, 0, sizeof a->device);
    if (e->device.len) memcpy(a->device, e->device.bytes, e->device.len);
    a->device_len = (uint8_t)e->device.len;
    a->vram_mb = e->vram_mb;
    a->capability = e->capability;
    memcpy(a->driver, e->driver, 32);
    a->pci_device = e->pci_device;
    a->pci_bus = e->pci_bus;
    return DSDN_RESULT(OK);
}

bool dsdn_attestation_wanted(const struct dsdn_state *s)
{
    return dsdn_head(s)->version >= DSDN_PROTOCOL(5, 0, 0) && (dsdn_attestation_required(s) || DSDN_SETTING(s, miner_bps));
}

/* ---- the score ---- */

uint64_t dsdn_attestation_listed_ms(const struct dsdn_state *s, const struct dsdn_row_device *a)
{
    const struct dsdn_row_listed_device *device = dsdn_attestation_listed(s, a->pci_device);
    return device && device->bench_ms ? (uint64_t)LISTED_TIME_FACTOR * device->bench_ms : UINT64_MAX;
}

bool dsdn_attestation_gpu_supported(const struct dsdn_state *s, const struct dsdn_row_device *a, uint64_t time_ms)
{
    return a->passed_until_ms > time_ms && a->passed_rounds && dsdn_attestation_listed(s, a->pci_device) &&
           a->duration_ms <= dsdn_attestation_listed_ms(s, a) && dsdn_attestation_mflops(a) >= dsdn_whole(DSDN_SETTING(s, gpu_mflops_min));
}

static bool claim_counts(const struct dsdn_state *s, const struct dsdn_row_device *a, uint64_t time_ms)
{
    return !dsdn_state_rule(s, gpu_claims_are_measured) || dsdn_attestation_gpu_supported(s, a, time_ms);
}

uint32_t dsdn_attestation_score(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms)
{
    const struct dsdn_row_device *a = dsdn_attestation_of(s, node);
    if (!a) return 0;
    uint32_t points = POINTS_SIGNATURE;
    if (a->passed_until_ms > time_ms) points += POINTS_BENCHMARK;
    if (!claim_counts(s, a, time_ms)) return points;
    if (a->device_len && a->vram_mb) points += POINTS_DEVICE;
    if (dsdn_listed_driver_find(s, a->driver) != DSDN_NO_ROW) points += POINTS_DRIVER;
    if (a->pci_device == a->pci_bus && dsdn_attestation_listed(s, a->pci_device)) points += POINTS_PCI;
    return points;
}

uint64_t dsdn_attestation_mflops(const struct dsdn_row_device *a)
{
    uint64_t side = a->passed_side, products = a->passed_rounds ? a->passed_rounds : 1;
    return products * 2 * side * side * side / 1000 / (a->duration_ms ? a->duration_ms : 1);
}

dsdn_outcome dsdn_attestation_refusal(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms)
{
    if (!dsdn_attestation_required(s)) return DSDN_RESULT(OK);
    const struct dsdn_row_device *a = dsdn_attestation_of(s, node);
    uint32_t vram_mb = a && claim_counts(s, a, time_ms) ? a->vram_mb : 0;
    bool enough = a && a->passed_until_ms > time_ms && vram_mb >= DSDN_SETTING(s, worker_vram_mb_min) &&
                  dsdn_attestation_mflops(a) >= dsdn_whole(DSDN_SETTING(s, worker_mflops_min)) &&
                  dsdn_attestation_score(s, node, time_ms) >= DSDN_SETTING(s, worker_score_min);
    return enough ? DSDN_RESULT(OK) : DSDN_UNMET(NOT_ATTESTED);
}
