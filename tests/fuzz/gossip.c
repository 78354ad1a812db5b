/* Gossip from a neighbour, and its responses to our requests, while an honest neighbour publishes.  An input is a series of messages:
 * a selector, a length as u16 and the body.  The selector can put a true name or head before the body.
 * Whatever it says, the peer ends with exactly the true messages, and bans no honest neighbour. */
#include "tests/fuzz/fuzz.h"
#include "tests/support/gossip_net.h"

enum { KINDS = 6, AS_REQUEST = 8, WITH_NAME = 16, WITH_HEAD = 32, OF_LARGE = 64, PUBLISH = 128, NOTES = 2 };

static struct note notes[NOTES];
static struct dsdn_view response;

static void respond(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    (void)self;
    if (response.len) swarm_respond(peer, m->kind, m->request, response.bytes[0] % 5, (struct dsdn_view){response.bytes + 1, response.len - 1});
}

static struct dsdn_view compose(uint8_t selector, struct dsdn_view body)
{
    static uint8_t bytes[PUSH_MAX + UINT16_MAX];
    const struct dsdn_view head = notes[(selector & OF_LARGE) != 0].head;
    size_t len = 0;
    if (selector & WITH_NAME) {
        const struct name name = message_name(NOTE_TOPIC, head);
        memcpy(bytes, name.bytes, len = NAME_LEN);
    } else if (selector & WITH_HEAD) {
        bytes[0] = NOTE_TOPIC;
        dsdn_store16(bytes + 1, (uint16_t)head.len);
        memcpy(bytes + PUSH_HEAD_AT, head.bytes, head.len);
        len = PUSH_HEAD_AT + head.len;
    }
    if (body.len) memcpy(bytes + len, body.bytes, body.len);
    return (struct dsdn_view){bytes, len + body.len};
}

static void publish(const struct member *source)
{
    for (int i = 0; i < NOTES; i++) CHECK(!gossip_publish(source->gossip, &note_topic, notes[i].head, notes[i].body, NULL));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct swarm_protocol protocol = {.kinds = stranger_kinds, .message = respond};
    struct input in = {data, size};
    if (!notes[0].head.len) {
        CHECK(!dsdn_sign_self_test(NULL));
        notes[0] = note_make(0, 4, NOTE_LIFETIME_MS);
        notes[1] = note_make(1, GOSSIP_PIECE_LEN + 4, NOTE_LIFETIME_MS);
    }
    crowd_open(1, 2, 50);
    const struct member *source = &crowd.members[0], *victim = &crowd.members[1], *neighbour = crowd_add_host();
    CHECK(!swarm_add(neighbour->host->swarm, &protocol, NULL, NULL) && swarm_dial(neighbour->host->swarm, &victim->host->address, NULL));
    response.len = 0;
    crowd_run(400);
    for (struct swarm_peer *link; in.left && crowd.net->now_ms < 6000 && (link = swarm_next(neighbour->host->swarm, NULL));) {
        uint8_t selector = take8(&in), kind = (uint8_t)(KIND_PUSH + selector % 8);
        size_t len = take16(&in);
        const struct dsdn_view body = {in.at, len < in.left ? len : in.left};
        in.at += body.len;
        in.left -= body.len;
        if (selector & PUBLISH) publish(source);
        if (selector % 8 >= KINDS)
            response = body;
        else if (selector & AS_REQUEST)
            (void)swarm_request(link, kind, compose(selector, body), 1000, 0);
        else
            (void)swarm_send(link, kind, compose(selector, body));
        crowd_run(100);
    }
    publish(source);
    for (int i = 0; i < 100 && victim->reader.delivered < NOTES; i++) crowd_run(100);
    CHECK(victim->reader.delivered == NOTES && gossip_counters(victim->gossip)->accepted == NOTES);
    const struct message *m = victim->gossip->messages;
    for (int i = 0; i < NOTES; i++, m = m->next) CHECK(!memcmp(m->body, notes[i].body.bytes, notes[i].body.len));
    CHECK(!source->banned[0] && !swarm_is_banned(victim->host->swarm, source->host->key.public_key, NULL));
    crowd_close();
    return 0;
}
