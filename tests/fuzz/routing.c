/* Beacons and transactions from a neighbour, and its responses to ours.  An input is a series of messages: a selector, a length as u16
 * and the body.  Nothing in it is signed, so nothing may be believed. */
#include "tests/fuzz/fuzz.h"
#include "tests/support/routing_net.h"

static struct dsdn_view response;

static void respond(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    (void)self;
    if (response.len) swarm_respond(peer, m->kind, m->request, response.bytes[0] % 5, (struct dsdn_view){response.bytes + 1, response.len - 1});
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct swarm_kind kinds[] = {{KIND_SUBMIT, LANE_BULK, 65536, 65536, false}, {0, LANE_CONTROL, 0, 0, false}};
    static const struct swarm_protocol protocol = {.kinds = kinds, .message = respond};
    static struct dsdn_view bundle;
    struct input in = {data, size};
    world_open(1);
    if (!bundle.len) {
        CHECK(!dsdn_sign_self_test(NULL));
        bundle = make_bundle(FUNDED, 1, 200, NULL);
    }
    struct station *coordinator = world_add(ROLE_COORDINATOR), *neighbour = world_attach(coordinator), *victim = world_attach(neighbour);
    (void)world_add(ROLE_VALIDATOR);
    routing_free(neighbour->routing);
    neighbour->routing = NULL;
    CHECK(!swarm_add(neighbour->host->swarm, &protocol, NULL, NULL));
    response.len = 0;
    run(600);
    for (int i = 0; i < 16 && in.left && link_to(neighbour, victim); i++) {
        uint8_t selector = take8(&in) % 4;
        size_t len = take16(&in);
        const struct dsdn_view body = {in.at, len < in.left ? len : in.left};
        struct delivery *d = selector == 3 ? delivery_start(victim->routing, bundle) : NULL;
        in.at += body.len;
        in.left -= body.len;
        response = body;
        if (selector < 2) (void)swarm_send(link_to(neighbour, victim), selector ? KIND_FOLLOW : KIND_BEACONS, body);
        if (selector == 2) (void)swarm_request(link_to(neighbour, victim), KIND_SUBMIT, body, 1000, 0);
        run(150);
        CHECK(!d || delivery_result(d)->end != DELIVERY_ANSWERED);
        delivery_end(d);
    }
    CHECK(!status_of(victim).quorum_heard && !coordinator->offered);
    world_close();
    return 0;
}
