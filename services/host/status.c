/* status.c: health and metrics of a daemon: the host's part, joined with the service's. */
#include "services/host/host.h"
#include "adapters/p2p/heights.h"
#include "roles/committee/queries.h"
#include "services/host/light_host.h"

void host_check_health(struct host *h)
{
    const struct service *s = h->service;
    bool follows = h->follower.follow && !h->calling;
    if (follows || h->follower.light) follower_status(&h->follower, &h->log);
    if (h->log.complete == DSDN_HEIGHT_NONE) h->log.complete = 0;
    if (!h->calling) host_check_connectivity(h);
    struct health_view v = {.lines = &h->lines,
                            .component = s->name,
                            .da = follows ? h->follower.da : NULL,
                            .reading = &h->reading,
                            .poll_ms = (uint32_t)h->options->poll_ms,
                            .read = h->log.complete,
                            .seconds_left = h->follower.backlog.seconds_left,
                            .caught_up = h->has_state,
                            .now_ms = clock_ticks(),
                            .time_ms = clock_time()};
    if (follows && v.da->from_peers) v.peers_tip = heights_tip(h->p2p->heights);
    health_begin(&h->health, &v);
    if (!h->follower.follow) h->health.head = v.read;
    if (!follows) h->health.answered_ms = h->health.head_ms = v.now_ms; /* Celestia is not silent: it is not being asked */
    if (h->full.on) {
        health_because(&h->health, s->disk_code ? s->disk_code : "DISK", full_advice(&h->full), "%s", h->full.trouble.message);
    } else {
        bool reading = h->follower.light ? host_light_health(h) : !follows || health_reads(&h->health, &v);
        if (s->health) s->health(h, &h->health, reading);
        host_connectivity_health(h);
        health_judge_clock(&h->health, &v, reading && !host_is_partitioned(h));
        if (!h->health.code && h->follower.damage.code)
            health_because(&h->health, "LOG_DAMAGED", "check the disk, and restart", "%s (file %s)", h->follower.damage.message, h->follower.damage.file);
    }
    health_end(&h->health, &v);
}

uint32_t host_log_figures(const struct host *h, struct figure *out)
{
    const struct dsdn_follow_status log = h->log;
    const struct figure all[] = {{"log", "next", "sequence number of the next batch", false, log.next},
                                 {"log", "included", "batches below this number are on Celestia", false, log.included},
                                 {"log", "settled", "batches below this number are final", false, log.settled},
                                 {"log", "height", "Celestia height up to which the log has been read", false, log.complete},
                                 {"log", "head", "newest known Celestia height", false, h->health.head}};
    memcpy(out, all, sizeof all);
    return sizeof all / sizeof *all;
}

uint32_t host_sequencer_figures(const struct host *h, struct figure out[2])
{
    const struct dsdn_state *s = host_state(h);
    out[0] = (struct figure){"sequencer", "overdue", "1 if the quorum may dismiss the sequencer", false,
                             dsdn_sequencer_overdue(s, dsdn_head(s)->time_ms)};
    out[1] = (struct figure){"sequencer", "resigned_seats", "committee seats whose validators stake less than the minimum", false,
                             dsdn_committee_resigned(s)};
    return 2;
}

uint32_t host_figures(const struct host *h, struct figure out[HOST_FIGURES])
{
    uint32_t cnt = host_log_figures(h, out);
    out[cnt++] = (struct figure){"log", "seconds_left", "estimated time to the newest height while far behind; otherwise 0", false,
                                 h->follower.backlog.seconds_left};
    out[cnt++] = (struct figure){"host", "phase", "0: catching up, 1: live, 2: stalled", false, h->phase};
    out[cnt++] = (struct figure){"host", "generation", "rollbacks and switches to a checkpoint", false, h->generation};
    return cnt + (h->service->figures ? h->service->figures(h, out + cnt) : 0);
}

void host_route_ready(void *self, struct dsdn_request *r)
{
    const struct host *h = self;
    page_ready(&h->health, r);
}

void host_route_metrics(void *self, struct dsdn_request *r)
{
    const struct host *h = self;
    struct figure figures[HOST_FIGURES];
    struct dsdn_text t;
    dsdn_text_init(&t, 4 << 20, 0);
    page_write_metrics(&h->health, h->service->ready_help, figures, host_figures(h, figures), &t);
    if (h->service->metrics) h->service->metrics(h, &t);
    host_write_peer_metrics(h, &t);
    dsdn_text_format(&t, "# EOF\n");
    dsdn_answer_text(r, 200, PAGE_METRICS_TYPE, &t);
}
