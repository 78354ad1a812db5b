#include "services/host/pages.h"

#include "net/clock.h"

#include <stdlib.h>
#include <string.h>

void page_health(void *self, struct dsdn_request *r)
{
    (void)self;
    dsdn_answer(r, 200, "application/json", "{\"alive\":true}\n", 15);
}

void page_ready(const struct health *h, struct dsdn_request *r)
{
    struct dsdn_text t;
    dsdn_text_init(&t, 4096, 0);
    dsdn_text_open(&t, '{');
    health_write(h, clock_ticks(), &t);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, h->code ? 503 : 200, "application/json", &t);
}

void page_figures(const struct figure *f, uint32_t cnt, struct dsdn_text *t)
{
    for (uint32_t i = 0; i < cnt; i++) {
        if (!i || strcmp(f[i].group, f[i - 1].group) != 0) {
            if (i) dsdn_text_close(t, '}');
            dsdn_text_key(t, f[i].group);
            dsdn_text_open(t, '{');
        }
        dsdn_text_member_u64(t, f[i].name, f[i].value);
    }
    if (cnt) dsdn_text_close(t, '}');
}

void page_write_metrics(const struct health *h, const char *ready, const struct figure *f, uint32_t cnt, struct dsdn_text *t)
{
    health_figures(h, ready, t);
    for (uint32_t i = 0; i < cnt; i++)
        dsdn_text_format(t, "# TYPE dsdn_%s_%s %s\n# HELP dsdn_%s_%s %s\ndsdn_%s_%s%s %llu\n", f[i].group,
                         f[i].name, f[i].counter ? "counter" : "gauge", f[i].group, f[i].name, f[i].help,
                         f[i].group, f[i].name, f[i].counter ? "_total" : "", (unsigned long long)f[i].value);
}

int page_server(const char *option, const char *address, struct dsdn_server_options *options,
                struct dsdn_server **server, struct dsdn_error *error)
{
    char host[256], *end;
    const char *colon = strrchr(address, ':');
    unsigned long port = colon ? strtoul(colon + 1, &end, 10) : 0;
    if (!colon || colon == address || colon[1] < '0' || colon[1] > '9' || *end || port > UINT16_MAX ||
        (size_t)(colon - address) >= sizeof host)
        return dsdn_fail(error, DSDN_E_USAGE, "%s must be HOST:PORT, not %.60s", option, address);
    memcpy(host, address, (size_t)(colon - address));
    host[colon - address] = 0;
    options->host = host;
    options->port = (uint16_t)port;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = dsdn_server_new(options, server, &why);
    if (rc == DSDN_E_MALFORMED)
        rc = dsdn_fail(error, DSDN_E_USAGE, "%s; check --tls-cert and --tls-key", why.message);
    else if (rc)
        dsdn_fail(error, rc, "%s; use %s to choose another address", why.message, option);
    options->host = NULL; /* it was of this call */
    return rc;
}
