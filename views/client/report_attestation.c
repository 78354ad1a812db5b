/* report_attestation.c: how a worker's attestation score adds up, and what the network asks for. */
#include "views/market/market.h"

#include "roles/attestation/queries.h"
#include "roles/rules.h"
#include "views/client/wallet.h"

static const char *listed_text(const struct report *r, bool listed)
{
    return listed ? TR(r, "listed") : TR(r, "not listed");
}

static void print_device(const struct report *r, const struct dsdn_row_device *a)
{
    char name[REPORT_NAME_LEN], driver[65], pci[MARKET_PCI_LEN], bus[MARKET_PCI_LEN];
    if (a->device_len)
        report_field(r, "GPU", "%s, %u MiB", report_name(a->device, a->device_len, name), a->vram_mb);
    else
        report_field(r, "GPU", "%s", TR(r, "none"));
    dsdn_hex_encode(a->driver, 32, driver);
    if (!dsdn_zero32(a->driver)) report_field(r, "driver", "%s, %s", driver, listed_text(r, dsdn_listed_driver_find(r->state, a->driver) != DSDN_NO_ROW));
    if (a->pci_device != a->pci_bus)
        report_field(r, "PCI", TR(r, "%s, but the bus reports %s"), market_pci_text(a->pci_device, pci), market_pci_text(a->pci_bus, bus));
    else if (a->pci_device)
        report_field(r, "PCI", "%s, %s", market_pci_text(a->pci_device, pci), listed_text(r, dsdn_attestation_listed(r->state, a->pci_device) != NULL));
}

static void print_benchmark(const struct report *r, const struct dsdn_row_device *a)
{
    char date[REPORT_DATE_LEN];
    if (a->passed_until_ms > r->now_ms)
        report_field(r, "benchmark", TR(r, "passed with %llu MFLOP/s, valid until %s"), (unsigned long long)dsdn_attestation_mflops(a),
                     report_date(r->words, a->passed_until_ms, date));
    else if (a->stage != DSDN_BENCH_NONE || !a->issued_ms)
        report_field(r, "benchmark", "%s", TR(r, "pending"));
    else
        report_field(r, "benchmark", TR(r, "%s; the next is due on %s"),
                     a->missed & 1 ? TR(r, "not answered in time") : a->history & 1 ? TR(r, "no longer valid") : TR(r, "too slow or wrong"),
                     report_date(r->words, a->next_ms, date));
}

static void print_verdict(const struct report *r, const struct dsdn_row_device *a)
{
    const char *label = TR(r, "GPU claim");
    unsigned long long ms = a->duration_ms;
    if (!dsdn_state_rule(r->state, gpu_claims_are_measured))
        report_field(r, label, "%s", TR(r, "not measured; it counts until protocol 6.0.0"));
    else if (dsdn_attestation_gpu_supported(r->state, a, r->now_ms))
        report_field(r, label, TR(r, "supported by a GPU benchmark of %llu ms"), ms);
    else if (a->passed_until_ms <= r->now_ms || !a->passed_rounds)
        report_field(r, label, "%s", TR(r, "not counted: there is no valid GPU benchmark"));
    else if (!dsdn_attestation_listed(r->state, a->pci_device))
        report_field(r, label, TR(r, "not counted: the model is not listed; its GPU benchmark took %llu ms"), ms);
    else
        report_field(r, label, TR(r, "not counted: a GPU benchmark of %llu ms is too slow"), ms);
}

void report_attestation(const struct report *r, const uint8_t node[32])
{
    const struct dsdn_state *s = r->state;
    const struct dsdn_row_device *a = dsdn_attestation_of(s, node);
    report_line(r, "%s", "");
    if (a) {
        report_line(r, "%s", TR(r, "The worker claims:"));
        print_device(r, a);
        report_line(r, "%s", TR(r, "The network measured:"));
        print_benchmark(r, a);
        if (a->device_len || a->pci_device) print_verdict(r, a);
    }
    report_field(r, TR(r, "score"), "%u%s", dsdn_attestation_score(s, node, r->now_ms), a ? "" : TR(r, "; the node has not attested"));
    if (dsdn_attestation_required(s))
        report_field(r, TR(r, "required"), TR(r, "a valid benchmark, a score of %lld, %lld MiB and %lld MFLOP/s"), (long long)DSDN_SETTING(s, worker_score_min),
                     (long long)DSDN_SETTING(s, worker_vram_mb_min), (long long)DSDN_SETTING(s, worker_mflops_min));
    report_line(r, "%s", dsdn_attestation_refusal(s, node, r->now_ms) ? TR(r, "This node gets no matrix or GPU workloads: it is below the network's minimum.")
                                                                     : TR(r, "Attestation does not keep this node from any workload."));
}
