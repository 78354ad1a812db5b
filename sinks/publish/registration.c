#include "sinks/publish/registration.h"

#include "roles/dsdn.h"
#include "sinks/transfer/pin.h"

#include <stdlib.h>

enum { STORAGE = 1, COORDINATOR = 3 };                   /* role of the node */
#define YEARS_MS ((uint64_t)10 * 365 * 24 * 3600 * 1000) /* until when certificate and binding are good */

static struct dsdn_view view(const char *text)
{
    return (struct dsdn_view){(const uint8_t *)text, strlen(text)};
}

bool dsdn_registration_address(const char *text)
{
    const char *colon = strrchr(text, ':');
    if (!colon || colon == text || strpbrk(text, " /\t\n")) return false;
    size_t digits = strspn(colon + 1, "0123456789");
    unsigned long port = digits && digits <= 5 ? strtoul(colon + 1, NULL, 10) : 0;
    return !colon[1 + digits] && port && port <= UINT16_MAX;
}

static int check(const struct dsdn_registration *r, struct dsdn_error *error)
{
    if (!r->zone || !r->address || (!r->capacity_gb && !r->coordinator))
        return dsdn_fail(error, DSDN_E_USAGE, "a node needs a zone, an address and a capacity");
    if (strlen(r->zone) > 32 || strlen(r->address) > 64 || (r->label && strlen(r->label) > 64))
        return dsdn_fail(error, DSDN_E_USAGE, "a zone is limited to 32 bytes, an address and a label to 64");
    if (!dsdn_registration_address(r->address))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the address must be the node's public HOST:PORT, not \"%s\"", r->address);
    return DSDN_OK;
}

int dsdn_registration_write(const struct dsdn_registration *r, uint64_t protocol, uint64_t now_ms,
                            struct dsdn_draft *d, struct dsdn_error *error)
{
    const struct dsdn_event_desc *desc = &dsdn_catalogue.events->events[dsdn_EVENT_node_registered];
    uint8_t payload[1024], version = dsdn_event_newest(desc, protocol), fingerprint[32], signature[64] = {0};
    uint32_t len;
    int rc = check(r, error);
    if (rc) return rc;
    uint64_t not_after = now_ms + YEARS_MS;
    if (r->coordinator) /* nothing would renew or withdraw its pin */
        pin_none(r->node->public_key, fingerprint);
    else
        not_after = pin_make(r->node, not_after, fingerprint);
    struct dsdn_ev_node_registered e = {.node_id = r->node->public_key,
                                        .operator= d->author,
                                        .role = r->coordinator ? COORDINATOR : STORAGE,
                                        .node_class = (int16_t)(r->coordinator ? -1 : r->datacenter),
                                        .zone = view(r->zone),
                                        .address = view(r->address),
                                        .capacity_gb = (uint32_t)r->capacity_gb,
                                        .tls_fingerprint = fingerprint,
                                        .tls_not_after = not_after,
                                        .binding_expiry = now_ms + YEARS_MS,
                                        .label = view(r->label ? r->label : r->zone),
                                        .node_sig = signature};
    rc = dsdn_event_encode(desc, version, &e, payload, sizeof payload, &len, error);
    if (rc) return rc;
    d->events = calloc(1, sizeof *d->events);
    if (d->events) d->events->payload = malloc(len);
    if (!d->events || !d->events->payload)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for an event");
    memcpy(d->events->payload, payload, len);
    d->events->event = dsdn_EVENT_node_registered;
    d->events->version = version;
    d->events->len = len;
    d->event_cnt = 1;
    dsdn_draft_approve(d, r->node);
    return DSDN_OK;
}
