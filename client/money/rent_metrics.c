/* rent_metrics.c: the rent in the text format of Prometheus. */
#include "client/money/rent.h"

#include "products/storage/client/buckets/space.h"
#include "sinks/output/output.h"

#include <inttypes.h>

enum { DELETION, EXPIRED, DEBT, METRICS };

static const struct {
    const char *name, *help;
} metrics[METRICS] = {[DELETION] = {"dsdn_rent_deletion_timestamp_seconds", "When the rent runs out and all files are deleted."},
                      [EXPIRED] = {"dsdn_rent_expired_files", "Files that were deleted because the rent ran out."},
                      [DEBT] = {"dsdn_rent_debt_units", "Base units that must be paid to end the grace period; 0 outside it."}};

struct visit {
    const struct dsdn *client;
    const uint8_t *owner;
    struct dsdn_text *metrics;
    int metric;
};

static void put_metric(void *self, uint32_t number, const uint8_t owner[32])
{
    const struct visit *v = self;
    const struct dsdn *a = v->client;
    const struct dsdn_rent_outlook outlook = client_rent_outlook(a, owner);
    bool dismissed = dsdn_equal32(v->owner, a->key.public_key) && !client_rent_loss_pending(a, owner);
    const uint64_t values[METRICS] = {outlook.deletion_ms / 1000, dismissed ? 0 : outlook.lost_cnt, outlook.debt};
    char hex[65];
    (void)number;
    dsdn_hex_encode(owner, 32, hex);
    if (v->metric == DELETION && outlook.deletion_ms == UINT64_MAX)
        dsdn_text_format(v->metrics, "%s{owner=\"%s\"} +Inf\n", metrics[v->metric].name, hex);
    else
        dsdn_text_format(v->metrics, "%s{owner=\"%s\"} %" PRIu64 "\n", metrics[v->metric].name, hex, values[v->metric]);
}

int client_rent_write_metrics(const struct dsdn *a, const uint8_t owner[32], const char *path, struct dsdn_error *error)
{
    struct dsdn_text text;
    struct visit v = {.client = a, .owner = owner, .metrics = &text};
    dsdn_text_init(&text, 1 << 26, 0);
    for (; v.metric < METRICS; v.metric++) {
        const char *name = metrics[v.metric].name;
        dsdn_text_format(&text, "# HELP %s %s\n# TYPE %s gauge\n", name, metrics[v.metric].help, name);
        put_metric(&v, 0, owner);
        if (dsdn_equal32(owner, a->key.public_key)) client_spaces_each(a, put_metric, &v);
    }
    int rc = dsdn_text_status(&text, error);
    if (!rc) rc = dsdn_output_write_file(path, text.bytes, text.len, error);
    dsdn_text_free(&text);
    return rc;
}
