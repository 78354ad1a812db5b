#include "services/host/vitals.h"

#include "log/text/paths.h"
#include "net/link/readiness.h"
#include "roles/dsdn.h"
#include "services/host/host.h"
#include "services/host/provenance.h"

enum { FRESH_MS = 200 }; /* requests are free, so the document is not made for each of them */

/* Messages may quote private addresses and the responses of servers.  One is published only if its code is listed without a
 * replacement. */
static const char *public_message(const struct health *health)
{
    static const struct {
        const char *code, *replacement;
    } codes[] = {{"CATCHING_UP", NULL},
                 {"CHECKING", NULL},
                 {"CLOCK", NULL},
                 {"FULL", NULL},
                 {"RESTORING", NULL},
                 {"DISK", NULL},
                 {"DISK_FULL", "its disk is full, or nearly so"},
                 {"JAILED", NULL},
                 {"NO_ADDRESS", NULL},
                 {"NO_SEAT", NULL},
                 {"NODE_BEHIND", NULL},
                 {"NO_NEW_BLOCKS", NULL},
                 {"NOT_ACTIVE", NULL},
                 {"NOT_REGISTERED", NULL},
                 {"RUNS_TWICE", NULL},
                 {"CANNOT_SUBMIT", "its transactions reach neither a coordinator nor Celestia"},
                 {"LOG_DAMAGED", "its copy of the log is damaged"},
                 {"MEMBERS_AWAY", "too few members of the committee are reachable"},
                 {"NODE_SILENT", "its Celestia node or its peers deliver no blocks"},
                 {"PARTITIONED", "it is cut off from the sequencer"},
                 {"POSTING", "its Celestia node is down, or refuses its batches"},
                 {"READING", "it cannot read the log"},
                 {"UNREACHABLE", "the coordinator or its peers cannot connect to it"}};
    for (size_t i = 0; i < sizeof codes / sizeof *codes; i++)
        if (strcmp(health->code, codes[i].code) == 0) return codes[i].replacement ? codes[i].replacement : health->message;
    return "/ready on its host has the details";
}

static void write_document(const struct host *h, struct dsdn_text *t)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "service", h->service->name);
    dsdn_text_member_hex(t, "genesis", h->follower.genesis.hash, 32);
    dsdn_text_member_string(t, "version", DSDN_VERSION);
    dsdn_text_member_u64(t, "protocol", dsdn_catalogue.version >> 32);
    dsdn_text_key(t, "ready");
    dsdn_text_bool(t, !h->health.code);
    if (h->health.code) {
        dsdn_text_member_string(t, "code", h->health.code);
        dsdn_text_member_string(t, "message", WITHOUT_PATHS(public_message(&h->health)));
    }
    if (h->service->vitals && h->has_state && !h->calling) h->service->vitals(h, t);
    dsdn_text_close(t, '}');
}

static struct dsdn_view document(void *self)
{
    struct host *h = self;
    struct dsdn_text *t = &h->vitals.document;
    if (clock_ticks() >= h->vitals.expires_ms) {
        dsdn_text_free(t);
        dsdn_text_init(t, VITALS_MAX, 0);
        write_document(h, t);
        h->vitals.expires_ms = clock_ticks() + FRESH_MS;
    }
    return (struct dsdn_view){(const uint8_t *)t->bytes, t->len};
}

int vitals_serve_peers(struct host *h, struct dsdn_error *error)
{
    if (!h->p2p->listener) return DSDN_OK;
    h->vitals.server = (struct vitals_server){document, h};
    listener_report_readiness(h->p2p->listener, &h->health.code);
    listener_audit_readiness(h->p2p->listener, host_write_provenance, h);
    return swarm_add(h->p2p->swarm, &vitals_server_protocol, &h->vitals.server, error);
}

bool vitals_take_request(struct host *h, struct dsdn_carry *carrier, struct dsdn_carry_in *in)
{
    const struct dsdn_view request = VITALS_REQUEST;
    if (in->what != DSDN_CARRY_REQUEST || in->bytes.len != request.len || memcmp(in->bytes.bytes, request.bytes, request.len) != 0) return false;
    dsdn_carry_release(carrier, in);
    dsdn_carry_answer(carrier, in->slot, document(h));
    return true;
}

void vitals_route(void *self, struct dsdn_request *r)
{
    struct dsdn_view body = document(self);
    dsdn_answer(r, 200, "application/json", body.bytes, body.len);
}
