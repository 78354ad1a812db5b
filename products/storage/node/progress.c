/* progress.c: the routes behind `dsdn-node wait` and `dsdn-node shed`. */
#include "products/network/node/private.h"

#include "log/text/paths.h"
#include "log/text/plural.h"
#include "roles/duties/duties.h"
#include "roles/duties/former.h"
#include "roles/duties/retire.h"

#include <stdio.h>

enum { ANSWER_MAX = 4096 };
enum { PARAM_NODE, PARAM_TO, PARAM_NOW, PARAM_CHECK = PARAM_TO };

/* False: the request is for another node, and has been answered. */
static bool begin_answer(const struct node_service *p, struct dsdn_request *r, struct dsdn_text *t)
{
    if (r->values[PARAM_NODE].given && !dsdn_equal32(r->values[PARAM_NODE].id, p->key.public_key)) {
        dsdn_answer_error(r, 404, "NODE_UNKNOWN", "another node runs at this address");
        return false;
    }
    dsdn_text_init(t, ANSWER_MAX, 0);
    dsdn_text_open(t, '{');
    return true;
}

static void end_answer(struct dsdn_request *r, struct dsdn_text *t)
{
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
    dsdn_answer_text(r, 200, "application/json", t);
}

static void put_state(struct dsdn_text *t, const char *state, const char *message)
{
    dsdn_text_member_string(t, "state", state);
    dsdn_text_member_string(t, "message", message);
}

/* A node is ready without the replicas that it has given up on, but its disk is not restored. */
static void put_verdict(const struct node_service *p, struct dsdn_text *t)
{
    const struct dsdn_state *s = host_state(&p->host);
    uint32_t me = dsdn_node_find(s, p->key.public_key), lacking = 0, lost = 0;
    struct dsdn_follower f;
    struct dsdn_duty d;
    char text[200];
    if (me != DSDN_NO_ROW)
        for (dsdn_follow(&f, s, me); dsdn_follow_next(&f, &d);) {
            if (d.duty != DSDN_DUTY_HOLD || dsdn_replica_at(s, d.replica)->state != DSDN_REPLICA_SUSPECT) continue;
            lacking += dsdn_chunk_short(s, d.chunk);
            lost += dsdn_chunk_lost(s, d.chunk);
        }
    dsdn_text_member_u64(t, "remaining", lacking);
    (void)snprintf(text, sizeof text, "%s no other copy in service; bring back the old disk, or the nodes that are away", COUNTED(lost, "chunk has", "chunks have"));
    if (lacking > lost)
        put_state(t, "running", "waiting for proofs");
    else
        put_state(t, lost ? "failed" : "done", lost ? text : "the node has all its replicas");
}

/* The disk may have been replaced or emptied under the running node, so earlier checks are no evidence. */
static void check_again(struct node_service *p)
{
    p->disk.check_ms = 0;
    dsdn_node_recheck(p->node);
}

void node_route_restoration(void *self, struct dsdn_request *r)
{
    struct node_service *p = self;
    const struct health *h = &p->host.health;
    struct dsdn_node_counts counts;
    struct dsdn_text t;
    char text[1024];
    if (!begin_answer(p, r, &t)) return;
    if (r->values[PARAM_CHECK].number) check_again(p);
    dsdn_node_counts(p->node, &counts);
    if (h->code) {
        if (counts.checked) dsdn_text_member_u64(&t, "remaining", counts.missing);
        (void)snprintf(text, sizeof text, "%s: %.800s (%s)", h->code, WITHOUT_PATHS(h->message), h->advice ? h->advice : "wait");
        put_state(&t, "running", strcmp(h->code, "RESTORING") != 0 ? text : counts.troubles ? "`dsdn-node errors` lists those that fail" : "fetching and proving");
    } else if (!counts.checked || counts.missing) { /* the health check has not seen that yet */
        put_state(&t, "running", "comparing the stored files with the log");
    } else {
        put_verdict(p, &t);
    }
    end_answer(r, &t);
}

void node_route_shed(void *self, struct dsdn_request *r)
{
    struct node_service *p = self;
    const struct dsdn_value *to = &r->values[PARAM_TO];
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_text t;
    if (to->number > 100) {
        dsdn_answer_error(r, 400, "PARAMETER", "`to` must be a percentage from 0 to 100");
        return;
    }
    if (!begin_answer(p, r, &t)) return;
    if (to->given && (!p->host.has_state || shed_start(p, (uint32_t)to->number, r->values[PARAM_NOW].number != 0, &why)))
        put_state(&t, "failed", why.code ? why.message : "the log is still being read; run `dsdn-node wait` first");
    else
        shed_write(p, &t);
    end_answer(r, &t);
}
