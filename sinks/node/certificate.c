/* certificate.c: keeps the node's row in line with its certificate (sinks/transfer/pin.h).  The node always presents the same
 * certificate, so it does not matter who sees the event first. */
#include "sinks/node/private.h"

#include "roles/dsdn.h"
#include "sinks/transfer/pin.h"

enum { PAUSE_MS = 600000 /* after an event without effect; doubled each time */, DOUBLINGS = 7 };

static bool is_right(const struct dsdn_node *n, const struct dsdn_state *s, const struct dsdn_row_node *row)
{
    struct pin pin = pin_of(s, row->id);
    return pin.set && dsdn_equal32(pin.fingerprint, n->certificate.fingerprint) &&
           row->tls_not_after > dsdn_head(s)->time_ms + PIN_LIFETIME_MS / 10;
}

void node_certificate_look(struct dsdn_node *n, const struct dsdn_node_view *v)
{
    const struct dsdn_state *s = v->state;
    struct node_certificate *c = &n->certificate;
    uint32_t me = dsdn_node_find(s, n->options.key->public_key);
    c->due = false;
    if (!n->options.pins || me == DSDN_NO_ROW || n->bundle) return;
    if (dsdn_zero32(c->fingerprint)) (void)pin_make(n->options.key, 0, c->fingerprint);
    const struct dsdn_row_node *row = dsdn_node_at(s, me);
    if (is_right(n, s, row)) {
        c->next_ms = c->tries = 0;
        return;
    }
    c->due = (row->status == DSDN_NODE_ACTIVE || row->status == DSDN_NODE_QUARANTINED) && v->now_ms >= c->next_ms &&
             node_has_spare_gas(n, s);
}

/* A node that pays for its bundles pins with the next one that it sends anyway. */
bool node_certificate_presses(const struct dsdn_node *n)
{
    return n->certificate.due && !n->options.direct;
}

uint32_t node_certificate_put(struct dsdn_node *n, const struct dsdn_node_view *v, struct saying *s)
{
    struct node_certificate *c = &n->certificate;
    const uint8_t *id = n->options.key->public_key;
    uint8_t fingerprint[32];
    if (!c->due) return 0;
    uint64_t not_after = pin_make(n->options.key, dsdn_head(v->state)->time_ms + PIN_LIFETIME_MS, fingerprint);
    node_put(s, dsdn_EVENT_node_tls_rotated, &(struct dsdn_ev_node_tls_rotated){id, fingerprint, not_after});
    c->due = false;
    c->next_ms = v->now_ms + ((uint64_t)PAUSE_MS << c->tries);
    c->tries += c->tries < DOUBLINGS;
    return 1;
}
