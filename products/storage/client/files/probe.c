#include "products/storage/client/files/probe.h"

#include "log/json_value.h"
#include "log/typed.h"
#include "sinks/transfer/check.h"
#include "sinks/transfer/search.h"

#include <errno.h>
#include <sys/random.h>

enum {
    AT_ONCE = 64, /* three descriptors each */
    POLL_MS = 2,
    REFUSAL_MS = 1000,
    CONTACT_MS = 1000,
    NONCE_MS = 5000 /* longer: without an answer, an outdated version of a file may be returned */
};

struct running {
    struct probe *probe; /* NULL: the slot is free */
    struct dsdn_check check;
    char address[65];
};

static void set_unreachable(struct probe *p, const char *why)
{
    p->result = PROBE_UNREACHABLE;
    (void)snprintf(p->why, sizeof p->why, "%.*s", (int)sizeof p->why - 1, why);
    p->why[dsdn_shown(p->why, strlen(p->why))] = 0;
}

static int begin(const struct dsdn *a, struct running *r, struct probe *p, uint64_t now_ms, struct dsdn_error *error)
{
    uint8_t random[64];
    static const uint8_t no_chunk[32];
    p->result = PROBE_UNKNOWN;
    if (!search_copy_address(p->node, r->address, sizeof r->address) &&
        !follower_address(&a->follower, p->node, r->address, sizeof r->address)) {
        set_unreachable(p, "the log has no address for it");
        return DSDN_OK;
    }
    if (getrandom(random, sizeof random, 0) != (ssize_t)sizeof random) return dsdn_fail_errno(error, errno, "reading random bytes");
    struct dsdn_check_options options = {.genesis = a->follower.genesis.hash,
                                         .key = &a->key,
                                         .random = random,
                                         .address = r->address,
                                         .pin = pin_of(follower_state(&a->follower), p->node),
                                         .dialer = p2p_dialer(a->peers.p2p),
                                         .chunk = {.chunk = no_chunk, .leaf_root = no_chunk, .nodes = p->node, .node_cnt = 1}};
    if (p->sample) {
        options.chunk.chunk = p->sample->chunk;
        options.chunk.leaf_root = p->sample->leaf_root;
        options.chunk.size = p->sample->size;
    }
    r->probe = p;
    return dsdn_check_begin(&r->check, &options, now_ms, error);
}

/* The transfer client's message begins with its request and the node; the cause follows the node's id. */
static const char *cause_of(const struct running *r)
{
    char id[16];
    dsdn_hex_encode(r->probe->node, 4, id);
    memcpy(id + 8, ": ", 3);
    const char *found = strstr(r->check.error.message, id);
    return found ? found + strlen(id) : r->check.error.message;
}

static void end(struct running *r)
{
    r->probe->declines = r->check.declines;
    r->probe->lacks_sample = r->probe->sample && r->check.reached && (r->check.absent || r->check.error.code == DSDN_E_PROOF);
    if (r->check.reached)
        r->probe->result = PROBE_REACHABLE;
    else if (r->check.over)
        set_unreachable(r->probe, cause_of(r));
    dsdn_check_end(&r->check);
    r->probe = NULL;
}

int client_probe_nodes(const struct dsdn *a, struct probe *probes, uint32_t cnt, uint32_t timeout_ms, struct dsdn_error *error)
{
    struct running slots[AT_ONCE] = {{.probe = NULL}};
    uint64_t begun = clock_ticks();
    uint32_t next = 0, slept_ms = 0; /* not the clock: while this process is paused, the probes make no progress */
    int rc = DSDN_OK;
    for (bool busy = true; busy && !rc && (!timeout_ms || slept_ms < timeout_ms); slept_ms += POLL_MS) {
        busy = false;
        for (struct running *r = slots; r < slots + AT_ONCE && !rc; r++) {
            if (!r->probe && next < cnt) rc = begin(a, r, &probes[next++], begun + slept_ms, error);
            if (!rc && r->probe && dsdn_check_poll(&r->check, begun + slept_ms)) end(r);
            busy |= r->probe || next < cnt;
        }
        if (busy) clock_sleep(POLL_MS);
        if (a->peers.p2p) (void)p2p_turn(a->peers.p2p, 0);
    }
    for (struct running *r = slots; r < slots + AT_ONCE; r++)
        if (r->probe) end(r);
    return rc;
}

bool client_probe_refusal(const struct dsdn *a, const uint8_t node[32], struct probe *p)
{
    *p = (struct probe){.result = PROBE_UNKNOWN};
    memcpy(p->node, node, 32);
    return !client_probe_nodes(a, p, 1, REFUSAL_MS, NULL) && p->result == PROBE_UNREACHABLE;
}

bool client_probe_refuses(const struct dsdn *a, const uint8_t node[32])
{
    struct probe p;
    return client_probe_refusal(a, node, &p);
}

/* ---- what the coordinator knows ---- */

static struct dsdn_http_call *request_about(struct coordinators *c, uint32_t whom, const char *before, const uint8_t key[32],
                                            const char *after, uint32_t timeout_ms)
{
    char url[COORDINATOR_URL_CAP + 96], id[65];
    struct dsdn_http_call *call;
    dsdn_hex_encode(key, 32, id);
    (void)snprintf(url, sizeof url, "%s%s%s%s", c->urls[whom], before, id, after);
    struct dsdn_http_request request = {.url = url, .get = true, .answer_max = 4096, .timeout_ms = timeout_ms};
    return dsdn_http_start(c->http, &request, &call, NULL) ? NULL : call;
}

/* Waits for the response, ends the call, and returns one of its numbers, or 0. */
static uint64_t await_number(struct coordinators *c, struct dsdn_http_call *call, const char *member)
{
    struct dsdn_http_answer answer = {.status = 0};
    while (!dsdn_http_done(call, &answer) && !coordinators_turn(c, CONTACT_MS, clock_ticks(), NULL)) continue;
    struct dsdn_json_document document = {NULL, NULL};
    if (answer.status == 200) (void)dsdn_json_load(&document, answer.body.bytes, answer.body.len, NULL);
    json_int_t number = json_integer_value(json_object_get(document.root, member));
    dsdn_json_unload(&document);
    dsdn_http_end_call(c->http, call);
    return number > 0 ? (uint64_t)number : 0;
}

uint64_t client_probe_nonce(struct dsdn *a, const uint8_t author[32])
{
    struct coordinators *c = &a->coordinators;
    struct dsdn_http_call *calls[COORDINATORS_MAX];
    uint32_t cnt = c->cnt;
    uint64_t highest = 0;
    for (uint32_t i = 0; i < cnt; i++) calls[i] = request_about(c, i, "/nonce/", author, "", NONCE_MS);
    for (uint32_t i = 0; i < cnt; i++) {
        uint64_t nonce = calls[i] ? await_number(c, calls[i], "nonce") : 0;
        if (nonce > highest) highest = nonce;
    }
    return highest;
}

void client_probe_last_contacts(struct dsdn *a, struct probe *probes, uint32_t cnt)
{
    struct coordinators *c = &a->coordinators;
    struct dsdn_http_call *calls[DSDN_HTTP_CONNECTIONS];
    struct probe *asked[DSDN_HTTP_CONNECTIONS];
    uint32_t asked_cnt = 0;
    for (uint32_t i = 0; c->cnt && i < cnt && asked_cnt < DSDN_HTTP_CONNECTIONS; i++) {
        calls[asked_cnt] = probes[i].result == PROBE_UNREACHABLE ? request_about(c, c->preferred, "/node/", probes[i].node, "/health", CONTACT_MS) : NULL;
        if (calls[asked_cnt]) asked[asked_cnt++] = &probes[i];
    }
    for (uint32_t i = 0; i < asked_cnt; i++) asked[i]->last_contact_ms = await_number(c, calls[i], "last_contact_ms");
}
