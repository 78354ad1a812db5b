#include "products/compute/node/service_instance.h"

#include "adapters/p2p/discovery.h"
#include "net/mux/join.h"
#include "net/proxy/outbound.h"

#include <stdlib.h>

enum {
    STOP_MS = 2 * INSTANCE_TERMINATE_MS,
    OUTBOUND_STREAMS = 2 * OUTBOUND_CONNECTIONS,
    VISITOR_STREAMS = 2048, /* half of what the guest accepts */
    OWNER_STREAMS = VISITOR_STREAMS + 2 * OUTBOUND_STREAMS,
};

/* A stream from outside, joined to one of the guest. */
struct passage {
    LIST_ENTRY(passage) link;
    struct mux_join *join;
};

/* ---- streams that pass through ---- */

static void end_passage(void *self)
{
    struct passage *passage = self;
    LIST_REMOVE(passage, link);
    free(passage);
}

/* Saves use the same channel, and each stream has buffers in the node. */
static bool has_room(const struct instance *i, enum dsdn_guest_stream kind)
{
    size_t most = kind == DSDN_GUEST_STREAM_CONNECT ? VISITOR_STREAMS : OWNER_STREAMS;
    return mux_link_stream_count(i->link) < most && !mux_link_is_congested(i->link);
}

void instance_join(struct instance *i, struct mux_stream *s, enum dsdn_guest_stream kind)
{
    if (!has_room(i, kind)) {
        mux_reset(s, MUX_BUSY, "the service has too many connections");
        return;
    }
    struct passage *passage = malloc(sizeof *passage);
    struct mux_stream *inner = passage ? mux_link_open(i->link, (uint8_t)kind, NULL, 0) : NULL;
    if (!inner) mux_reset(s, MUX_UNAVAILABLE, "the service is restarting");
    if (inner && (passage->join = mux_join(s, inner, end_passage, passage)))
        LIST_INSERT_HEAD(&i->passages, passage, link);
    else
        free(passage);
}

void instance_isolate(struct instance *i, const char *why)
{
    for (struct passage *passage = LIST_FIRST(&i->passages), *next; passage; passage = next) {
        next = LIST_NEXT(passage, link);
        mux_join_cancel(passage->join, MUX_FAILED, why);
        end_passage(passage);
    }
    outbound_proxy_free(i->proxy);
    i->proxy = NULL;
}

static void log_outbound(void *self, const char *line)
{
    hosted_log(self, DSDN_DEBUG, "%s", line);
}

static bool is_own_address(void *self, const struct ip_port *address)
{
    const struct node_service *p = ((const struct hosted *)self)->node;
    const struct peer_record *own =
        p->host.p2p && p->host.p2p->discovery ? discovery_record(p->host.p2p->discovery) : NULL;
    char text[HOSTED_ADDRESS_CAP];
    struct ip_port registered;
    for (uint32_t i = 0; own && i < own->address_cnt; i++)
        if (!memcmp(own->addresses[i].ip, address->ip, sizeof address->ip)) return true;
    return follower_address(&p->host.follower, p->key.public_key, text, sizeof text) &&
           ip_parse(text, 1, &registered) && !memcmp(registered.ip, address->ip, sizeof address->ip);
}

static void accept_from_guest(void *self, struct mux_stream *s, uint8_t kind, const uint8_t *head,
                              size_t head_len)
{
    struct instance *i = self;
    struct hosted *h = i->service;
    const struct outbound_options options = {.loop = &h->node->host.loop.uv,
                                             .wanted = i->version->body->outbound,
                                             .allowed = h->node->options->service_outbound,
                                             .log = log_outbound,
                                             .is_own = is_own_address,
                                             .self = h};
    bool allowed = kind == DSDN_GUEST_STREAM_OUTBOUND && !i->on_copy && hosted_holds(h) &&
                   h->decision.role != SERVICE_CUT_OFF;
    (void)head;
    (void)head_len;
    i->called_out |= i->on_copy;
    if (allowed && !i->proxy) i->proxy = outbound_proxy_new(&options);
    if (allowed && i->proxy)
        outbound_proxy_accept(i->proxy, s);
    else
        mux_reset(s, MUX_REFUSED, "the node does not take this stream now");
}

/* ---- the program ---- */

static void enter(struct instance *i, enum instance_phase phase)
{
    i->phase = phase;
    i->phase_ms = clock_ticks();
    i->listening_ms = i->started_ms = 0;
}

void instance_run(struct instance *i)
{
    const struct dsdn_view secrets = i->version->body->secrets;
    if (i->only_saves && i->phase == INSTANCE_RESTORING) {
        enter(i, INSTANCE_STOPPED);
        i->service->save_ms = 0;
        return;
    }
    i->program.stream = mux_link_open(i->link, DSDN_GUEST_STREAM_RUN, NULL, 0);
    for (size_t at = 0, len; at < secrets.len; at += len + 1) {
        len = strlen((const char *)secrets.bytes + at);
        record_stream_add(&i->program, DSDN_GUEST_RECORD_VARIABLE, secrets.bytes + at, len);
    }
    instance_jobs_close(i);
    i->last_save = i->refused_save = false;
    if (!i->on_copy) i->service->save_ms = clock_ticks() + UINT64_C(1000) * i->version->body->save_s;
    enter(i, INSTANCE_RUNNING);
}

void instance_stop(struct instance *i)
{
    record_stream_add(&i->program, DSDN_GUEST_RECORD_STOP, &(uint32_t){INSTANCE_TERMINATE_MS},
                      sizeof(uint32_t));
    enter(i, INSTANCE_STOPPING);
}

static void set_listening(struct instance *i, bool listens)
{
    i->listening_ms = listens ? clock_ticks() : 0;
    i->started_ms = listens ? clock_time() : 0;
}

static void take_event(struct instance *i, struct service_record r)
{
    if (r.type == DSDN_GUEST_RECORD_OUTPUT) service_output_add(&i->service->output, r.bytes);
    if (i->phase != INSTANCE_RUNNING) return;
    if (i->version->body->has_no_port) {
        if (r.type == DSDN_GUEST_RECORD_STARTED) set_listening(i, true);
    } else if (r.type == DSDN_GUEST_RECORD_LISTENING && r.bytes.len == sizeof(uint32_t)) {
        set_listening(i, dsdn_load32(r.bytes.bytes));
    }
    if (r.type != DSDN_GUEST_RECORD_EXITED || r.bytes.len != sizeof i->exit) return;
    memcpy(&i->exit, r.bytes.bytes, sizeof i->exit);
    i->has_exited = true;
    i->service->crashes += !i->on_copy;
    i->checks.awaited_ms = 0;
    set_listening(i, false);
}

/* The stream has no watcher, so a program that floods its log does not make the node step more often. */
static void step_program(struct instance *i)
{
    struct dsdn_error error;
    struct service_record record;
    uint64_t now_ms = clock_ticks();
    int rc = DSDN_OK;
    (void)record_stream_flush(&i->program);
    while (clock_ticks() - now_ms < INSTANCE_STEP_MS &&
           !(rc = record_stream_peek(&i->program, &record, &error))) {
        take_event(i, record);
        record_stream_skip(&i->program);
    }
    bool ended = rc && rc != DSDN_E_AGAIN;
    if (ended && i->phase == INSTANCE_RUNNING) i->failure = error;
    if (i->phase != INSTANCE_STOPPING || (!ended && now_ms - i->phase_ms < STOP_MS) || instance_has_jobs(i))
        return;
    record_stream_close(&i->program);
    enter(i, INSTANCE_STOPPED);
    i->service->save_ms = 0;
}

/* ---- the guest ---- */

void instance_step(struct instance *i)
{
    const struct image_task *ended = image_process_result(i->process);
    if (ended) i->failure = ended->error;
    if (i->failure.code) return;
    if (mux_link_failure(i->link)) { /* its process is about to give a better reason */
        set_listening(i, false);
        if (clock_ticks() - i->linked_ms > HOSTED_RETRY_MS)
            dsdn_fail(&i->failure, DSDN_E_IO, "the channel to the guest has ended: %s",
                      mux_link_failure(i->link));
        return;
    }
    i->linked_ms = clock_ticks();
    instance_data_step(i);
    if (i->phase == INSTANCE_RUNNING || i->phase == INSTANCE_STOPPING) step_program(i);
    instance_jobs_step(i);
    instance_checks_step(i);
}

int instance_new(struct hosted *h, struct version *v, bool on_copy, struct instance **instance,
                 struct dsdn_error *error)
{
    uint64_t host_mb = dsdn_run_host_mb(images_fast_mode(h->node), v->body->memory_mb, true);
    if (!images_reserve_memory(h->node, host_mb))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "the node does not have %llu MiB of memory free",
                         (unsigned long long)host_mb);
    struct instance *i = calloc(1, sizeof *i);
    if (!i) {
        images_release_memory(h->node, host_mb);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a service");
    }
    const struct mux_link_options link = {.loop = &h->node->host.loop.uv,
                                          .streams_max = OUTBOUND_STREAMS,
                                          .accept = accept_from_guest,
                                          .silence_ms = MUX_LINK_PATIENT,
                                          .self = i};
    char disk[HOSTED_PATH_CAP];
    int channel;
    i->service = h;
    i->on_copy = on_copy;
    i->on_trial = on_copy || hosted_is_unproven(h, v);
    i->host_mb = host_mb;
    i->linked_ms = clock_ticks();
    version_assign(&i->version, v);
    int rc = instance_disk_open(i, disk, error);
    if (!rc) rc = guest_process_start(h->node, v, disk, &i->process, &channel, error);
    if (!rc && !(i->link = mux_link_over(&link, channel, true)))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a service");
    if (!rc) rc = instance_restore_begin(i, error);
    if (rc) instance_free(i);
    *instance = rc ? NULL : i;
    return rc;
}

void instance_free(struct instance *i)
{
    if (!i) return;
    instance_checks_close(i);
    instance_jobs_close(i);
    instance_isolate(i, "the service has stopped on this node");
    instance_data_close(i);
    record_stream_close(&i->program);
    record_stream_close(&i->gate);
    mux_link_close(i->link);
    image_process_free(i->process);
    instance_disk_close(i);
    images_release_memory(i->service->node, i->host_mb);
    version_assign(&i->version, NULL);
    free(i);
}

int instance_start(struct hosted *h, struct version *v, struct dsdn_error *error)
{
    return instance_new(h, v, false, &h->instance, error);
}

void instance_end(struct hosted *h)
{
    hosted_rehearsal_end(h);
    instance_free(h->instance);
    h->instance = NULL;
}

int instance_keep_data(struct instance *i, struct dsdn_error *error)
{
    struct hosted *h = i->service;
    int rc = i->has_disk ? hosted_disk_stamp(h, h->data.lease.published.term, error) : DSDN_OK;
    if (!rc) i->on_trial = false;
    return rc;
}
