/* service_peer.c: probes a service's other node, and gives it the newest description. */
#include "products/compute/node/service_changes.h"

#include <stdlib.h>
#include <sys/param.h>

enum { PROBE_EVERY_MS = 1000, PROBES_A_TIMEOUT = 10, UPDATE_EVERY_MS = 20000 };

static uint32_t timeout_ms(const struct hosted *h)
{
    return 1000 * h->next->body->probe_s;
}

static void hang_up(struct hosted_peer *peer)
{
    mux_call_cancel(peer->probe);
    mux_call_cancel(peer->update);
    mux_link_close(peer->link);
    peer->probe = peer->update = NULL;
    peer->link = NULL;
}

void hosted_peer_close(struct hosted *h)
{
    hang_up(&h->peer);
    h->peer = (struct hosted_peer){.misses = h->peer.misses};
}

/* A node that was replaced by two others tries them in turn.  After a stop, the former standby still has to
 * be told. */
static const uint8_t *choose(const struct hosted *h)
{
    const uint8_t *self = h->node->key.public_key;
    const struct service_lease *lease = &h->data.lease.published;
    const struct service_header *header =
        h->newest->header.place_cnt ? &h->newest->header : &h->next->description->header;
    if (lease->term && !lease->released && !dsdn_equal32(lease->holder, self)) return lease->holder;
    if (hosted_needs_standby(h)) return h->changes->sender.node;
    for (uint32_t i = 0; i < header->place_cnt; i++) {
        const uint8_t *node =
            header->places[(i + h->peer.misses / PROBES_A_TIMEOUT) % header->place_cnt].node;
        if (!dsdn_equal32(node, self)) return node;
    }
    return NULL;
}

static void on_probed(void *self, const struct mux_response *response)
{
    struct hosted *h = self;
    struct hosted_peer *peer = &h->peer;
    bool answered = !response->code &&
                    service_probe_decode((struct dsdn_view){response->bytes, response->len}, &peer->answer);
    peer->probe = NULL;
    peer->misses += !answered || peer->answer.role != SERVICE_STANDBY;
    peer->outdated =
        answered ? peer->answer.generation < h->newest->header.generation : response->code == MUX_ELSEWHERE;
    if (answered) peer->answered_ms = peer->sent_ms;
    if (answered)
        peer->disk_term = response->len < SERVICE_PROBE_LEN + sizeof peer->disk_term
                              ? 0
                              : dsdn_load64(response->bytes + SERVICE_PROBE_LEN);
    if (answered) peer->is_old = response->len <= SERVICE_PROBE_LEN + sizeof peer->disk_term;
    if (!answered) peer->next_ms = peer->sent_ms + timeout_ms(h) / PROBES_A_TIMEOUT;
    if (!answered && !peer->outdated) hang_up(peer);
    free(response->bytes);
}

static void on_updated(void *self, const struct mux_response *response)
{
    struct hosted_peer *peer = self;
    peer->update = NULL;
    if (!response->code) peer->update_ms = 0;
    free(response->bytes);
}

static void dial(struct hosted *h)
{
    struct host *host = &h->node->host;
    char address[HOSTED_ADDRESS_CAP];
    struct mux_target target = {.identity = host->p2p ? host->p2p->identity : host->identity,
                                .dialer = p2p_dialer(host->p2p)};
    memcpy(target.key, h->peer.node, 32);
    if (follower_address(&host->follower, target.key, address, sizeof address)) target.address = address;
    h->peer.link = mux_link_dial(&(struct mux_link_options){.loop = &host->loop.uv}, &target);
}

static void send_description(struct hosted *h)
{
    const struct mux_request request = {.kind = h->newest->header.place_cnt ? SERVICE_START : SERVICE_STOP,
                                        .head = {h->id, sizeof h->id},
                                        .body = h->newest->sealed,
                                        .response_max = SERVICE_STATUS_MAX,
                                        .timeout_ms = UPDATE_EVERY_MS};
    h->peer.update_ms = clock_ticks() + UPDATE_EVERY_MS;
    h->peer.update = mux_call_start(h->peer.link, &request, on_updated, &h->peer);
}

void hosted_peer_step(struct hosted *h)
{
    struct hosted_peer *peer = &h->peer;
    const uint8_t *node = choose(h);
    uint64_t now_ms = clock_ticks();
    if (!node || !dsdn_equal32(node, peer->node)) hosted_peer_close(h);
    if (!node || peer->probe || now_ms < peer->next_ms) return;
    if (h->decision.role == SERVICE_ENDED && peer->answer.generation >= h->newest->header.generation) {
        hang_up(peer);
        return;
    }
    memcpy(peer->node, node, 32);
    peer->sent_ms = now_ms;
    peer->next_ms = now_ms + MIN(PROBE_EVERY_MS, timeout_ms(h) / PROBES_A_TIMEOUT);
    if (!peer->link) dial(h);
    if (!peer->link) return;
    const struct mux_request probe = {.kind = SERVICE_PROBE,
                                      .head = {h->id, sizeof h->id},
                                      .response_max = SERVICE_STATUS_MAX,
                                      .timeout_ms = timeout_ms(h) / 2};
    if (peer->outdated && !peer->update && now_ms >= peer->update_ms) send_description(h);
    peer->probe = mux_call_start(peer->link, &probe, on_probed, h);
}
