/* gate.c: the GATE stream.  After a sync, all that the guest sends stays in the multiplexer until the host
 * lets it pass.  Only saves and this stream are exempt, so no kind of output needs to know of it.
 *
 * The host is asked only when there is such output, so several syncs cost one question.  What is written
 * while a question is open waits for the next, unless no sync has come between. */
#include "products/compute/guest/disk/disk.h"
#include "products/compute/guest/service/service.h"

#include <stdlib.h>

struct gate {
    struct records records;
    uint64_t earlier;  /* 1: the disk may have syncs of another guest */
    uint64_t settled;  /* syncs for which nothing waits any more */
    uint64_t asked;    /* the syncs that the open question is about; 0: there is none */
    uint64_t position; /* and the end of its output */
};

static uint64_t sync_count(const struct gate *gate)
{
    return gate->earlier + disk_sync_count();
}

bool gate_is_shut(void *service)
{
    const struct gate *gate = ((const struct service *)service)->gate;
    return gate && sync_count(gate) > gate->settled;
}

void gate_ask(struct service *s)
{
    struct gate *gate = s->gate;
    if (!gate || gate->asked || !(gate->position = mux_held_end(s->mux))) return;
    gate->asked = sync_count(gate);
    records_put(&gate->records, DSDN_GUEST_RECORD_WAITING, NULL, 0);
    (void)records_flush(&gate->records);
}

static void obey(struct service *s, struct gate *gate, int type)
{
    if (type == DSDN_GUEST_RECORD_RESUME) gate->earlier = 1;
    if (!gate->asked || (type != DSDN_GUEST_RECORD_PASS && type != DSDN_GUEST_RECORD_END)) return;
    if (type == DSDN_GUEST_RECORD_END) gate->settled = gate->asked;
    gate->asked = 0;
    mux_release(s->mux, gate_is_shut(s) ? gate->position : UINT64_MAX);
}

static void on_stream(void *self, struct mux_stream *stream)
{
    struct service *s = self;
    struct gate *gate = s->gate;
    struct dsdn_view body;
    for (int type; (type = records_next(&gate->records, &body)) > RECORD_NONE;) obey(s, gate, type);
    (void)records_flush(&gate->records);
    s->ended |= mux_is_closed(stream);
}

void gate_accept(struct service *s, struct mux_stream *stream)
{
    if (s->gate || s->g->store < 0) {
        mux_reset(stream, MUX_REFUSED, s->gate ? "the guest has a gate already" : "/data is in memory");
        return;
    }
    s->gate = must(calloc(1, sizeof *s->gate));
    s->gate->records.stream = stream;
    records_put(&s->gate->records, DSDN_GUEST_RECORD_STARTED, NULL, 0);
    mux_watch(stream, on_stream, s);
    on_stream(s, stream);
}
