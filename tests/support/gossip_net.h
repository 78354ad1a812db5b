/* gossip_net.h: peers that gossip notes (gossip_topic.h) on the model of wide_net.h, and strangers that disturb them.  Host 0 publishes. */
#ifndef DSDN_TESTS_SUPPORT_GOSSIP_NET_H
#define DSDN_TESTS_SUPPORT_GOSSIP_NET_H

#include "adapters/p2p/gossip_private.h"
#include "tests/support/gossip_topic.h"
#include "tests/support/wide_net.h"

#include <stdio.h>

enum { CROWD_MAX = 1200, CROWD_OUTBOUND = 8, CROWD_NEVER = 1000000 /* ms */ };

/* What a stranger does. */
enum mischief {
    WITHHOLDS = 1, /* announces each message and all its pieces at once, and answers no request */
    LIES = 2,      /* announces likewise, and answers WANT with the next piece */
    INVENTS = 4,   /* announces 1,000 messages a second that do not exist */
    GRABS = 8,     /* asks for pushes, and for 160 pieces a second on each link */
};

struct member {
    struct peer_host *host;
    struct gossip *gossip; /* NULL: a stranger, or stopped */
    struct note_reader reader;
    unsigned mischief;
    uint64_t grabbed; /* bytes */
    char banned[SWARM_TEXT_CAP];
    uint8_t banned_key[32];
};

static struct crowd {
    struct peer_net *net;
    struct member members[CROWD_MAX], *strangers[CROWD_MAX];
    uint32_t cnt, stranger_cnt, sequence;
    struct note note; /* the newest */
    struct name name;
} crowd;

struct spread {
    uint32_t ms;   /* until 99 % of the running peers had the message */
    uint32_t missed;
    double copies; /* bytes of bodies that a peer received, in bodies */
    double bytes;  /* the same for all frames */
};

static inline uint32_t crowd_random(uint32_t below)
{
    return (uint32_t)swarm_random(crowd.members[0].host->swarm, below);
}

static inline bool crowd_standing(void *self, const uint8_t key[32], struct standing *out)
{
    (void)self;
    for (uint32_t i = 0; i < crowd.stranger_cnt; i++)
        if (dsdn_equal32(crowd.strangers[i]->host->key.public_key, key)) return true;
    *out = (struct standing){ROLE_STORAGE, CLASS_REGULAR, 1 << ROLE_STORAGE};
    return true;
}

static inline void crowd_banned(void *self, const struct swarm_peer *peer, const char *why)
{
    struct member *m = self;
    (void)snprintf(m->banned, sizeof m->banned, "%s", why);
    memcpy(m->banned_key, peer->key, 32);
}

static inline struct member *crowd_add_host(void)
{
    char address[32];
    struct member *m = &crowd.members[crowd.cnt];
    (void)snprintf(address, sizeof address, "%u.%u.0.1", 11 + crowd.cnt / 250, crowd.cnt % 250);
    m->host = peer_net_add(crowd.net, address, &(struct swarm_options){.standing = crowd_standing, .banned = crowd_banned, .self = m});
    m->host->uplink_mbit = crowd.cnt++ % 10 >= 7 ? 20 : 100;
    return m;
}

static inline struct member *crowd_add(void)
{
    struct member *m = crowd_add_host();
    m->reader.swarm = m->host->swarm;
    if (gossip_open(m->host->swarm, &m->gossip, NULL)) abort();
    gossip_join(m->gossip, &note_topic, &m->reader);
    return m;
}

/* Dials that many of the first `among` members, other than itself and those that are stopped. */
static inline void crowd_dial(struct member *m, uint32_t links, uint32_t among)
{
    bool taken[CROWD_MAX] = {false};
    for (uint32_t tries = 0; links && tries < 100 * among; tries++) {
        uint32_t i = crowd_random(among);
        if (taken[i] || &crowd.members[i] == m || !crowd.members[i].gossip) continue;
        taken[i] = true;
        links--;
        (void)swarm_dial(m->host->swarm, &crowd.members[i].host->address, NULL);
    }
}

static inline void crowd_run(uint32_t ms)
{
    peer_net_run(crowd.net, ms);
}

static inline void crowd_open(uint64_t seed, uint32_t cnt, uint32_t step_ms)
{
    memset(&crowd, 0, sizeof crowd);
    crowd.net = peer_net_new(seed);
    crowd.net->send = wide_net_send;
    crowd.net->step_ms = step_ms;
    crowd.net->tick_ms = 50;
    for (uint32_t i = 0; i < cnt; i++) (void)crowd_add();
    for (uint32_t i = 0; i < cnt; i++) crowd_dial(&crowd.members[i], CROWD_OUTBOUND, cnt);
    crowd_run(800);
}

/* As when its power fails: the neighbours are not told. */
static inline void crowd_kill(struct member *m)
{
    gossip_close(m->gossip);
    m->gossip = NULL;
    m->host->side = 1;
}

static inline void crowd_kill_percent(uint32_t percent)
{
    for (uint32_t left = crowd.cnt * percent / 100; left;) {
        struct member *m = &crowd.members[1 + crowd_random(crowd.cnt - 1)];
        if (m->gossip) crowd_kill(m), left--;
    }
}

static inline void crowd_close(void)
{
    for (uint32_t i = 0; i < crowd.cnt; i++) gossip_close(crowd.members[i].gossip);
    peer_net_free(crowd.net);
    note_free(crowd.note);
}

/* ---- strangers ---- */

static const struct swarm_kind stranger_kinds[] = {{KIND_PUSH, LANE_GOSSIP, GOSSIP_MAX, 0, false},
                                                   {KIND_IHAVE, LANE_GOSSIP, GOSSIP_MAX, 0, false},
                                                   {KIND_GRAFT, LANE_GOSSIP, GOSSIP_MAX, PUSH_MAX, false},
                                                   {KIND_PRUNE, LANE_GOSSIP, GOSSIP_MAX, 0, false},
                                                   {KIND_HAVE, LANE_GOSSIP, GOSSIP_MAX, 0, false},
                                                   {KIND_WANT, LANE_GOSSIP, GOSSIP_MAX, GOSSIP_PIECE_LEN, false},
                                                   {0, LANE_CONTROL, 0, 0, false}};

static inline void stranger_want(struct member *m, struct swarm_peer *peer)
{
    uint8_t body[NAME_LEN + 2];
    memcpy(body, crowd.name.bytes, NAME_LEN);
    dsdn_store16(body + NAME_LEN, (uint16_t)swarm_random(m->host->swarm, gossip_piece_count(crowd.note.body.len)));
    (void)swarm_request(peer, KIND_WANT, (struct dsdn_view){body, sizeof body}, 10000, 0);
}

static inline void stranger_up(void *self, struct swarm_peer *peer)
{
    const struct member *m = self;
    if (m->mischief & GRABS) (void)swarm_send(peer, KIND_GRAFT, (struct dsdn_view){(const uint8_t[]){NOTE_TOPIC}, 1});
}

static inline void stranger_message(void *self, struct swarm_peer *peer, const struct swarm_message *request)
{
    const struct member *m = self;
    if (!(m->mischief & LIES) || request->kind != KIND_WANT) return;
    size_t index = (dsdn_load16(request->body.bytes + NAME_LEN) + 1u) % gossip_piece_count(crowd.note.body.len);
    swarm_respond(peer, KIND_WANT, request->request, SWARM_OK, (struct dsdn_view){crowd.note.body.bytes + index * GOSSIP_PIECE_LEN, GOSSIP_PIECE_LEN});
}

static inline void stranger_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    (void)peer;
    ((struct member *)self)->grabbed += r->body.len;
}

static inline void stranger_tick(void *self)
{
    struct member *m = self;
    uint8_t names[50 * NAME_LEN] = {0};
    for (size_t at = 0; at < sizeof names && m->mischief & INVENTS; at += NAME_LEN) {
        names[at] = NOTE_TOPIC;
        dsdn_store64(names + at + 1, swarm_random(m->host->swarm, UINT64_MAX));
    }
    for (struct swarm_peer *peer = NULL; (peer = swarm_next(m->host->swarm, peer));) {
        if (m->mischief & INVENTS) (void)swarm_send(peer, KIND_IHAVE, (struct dsdn_view){names, sizeof names});
        for (int i = 0; i < 8 && m->mischief & GRABS && crowd.note.body.len > GOSSIP_PIECE_LEN; i++) stranger_want(m, peer);
    }
}

static inline void stranger_announce(const struct member *m)
{
    uint8_t have[HAVE_MAX];
    memset(have, 0xff, sizeof have);
    memcpy(have, crowd.name.bytes, NAME_LEN);
    have[NAME_LEN] = BITMAP_LEN;
    for (struct swarm_peer *peer = NULL; m->mischief & (WITHHOLDS | LIES) && (peer = swarm_next(m->host->swarm, peer));)
        (void)swarm_send(peer, KIND_HAVE, (struct dsdn_view){have, sizeof have});
}

/* It has no links yet, and an unlimited uplink. */
static inline struct member *crowd_add_stranger(unsigned mischief)
{
    static const struct swarm_protocol protocol = {
        .kinds = stranger_kinds, .up = stranger_up, .message = stranger_message, .response = stranger_response, .tick = stranger_tick};
    struct member *m = crowd.strangers[crowd.stranger_cnt++] = crowd_add_host();
    m->mischief = mischief;
    m->host->uplink_mbit = 0;
    if (swarm_add(m->host->swarm, &protocol, m, NULL)) abort();
    return m;
}

/* ---- messages ---- */

static inline void crowd_make_note(uint32_t len, uint32_t lifetime_ms)
{
    note_free(crowd.note);
    crowd.note = note_make(crowd.sequence++, len, lifetime_ms);
    crowd.name = message_name(NOTE_TOPIC, crowd.note.head);
}

static inline void crowd_publish(uint32_t len, uint32_t lifetime_ms)
{
    crowd_make_note(len, lifetime_ms);
    if (gossip_publish(crowd.members[0].gossip, &note_topic, crowd.note.head, crowd.note.body, NULL)) abort();
    for (uint32_t i = 0; i < crowd.stranger_cnt; i++) stranger_announce(crowd.strangers[i]);
}

static inline uint32_t crowd_missing(void)
{
    uint32_t cnt = 0;
    for (const struct member *m = crowd.members; m < crowd.members + crowd.cnt; m++) cnt += m->gossip && m->reader.delivered < crowd.sequence;
    return cnt;
}

/* What the running peers other than host 0 have received; returns their number. */
static inline uint32_t crowd_received(uint64_t *bodies, uint64_t *frames)
{
    uint32_t cnt = 0;
    *bodies = *frames = 0;
    for (const struct member *m = crowd.members + 1; m < crowd.members + crowd.cnt; m++) {
        if (!m->gossip) continue;
        *bodies += gossip_counters(m->gossip)->body_bytes + gossip_counters(m->gossip)->duplicate_bytes;
        *frames += swarm_counters(m->host->swarm)->received;
        cnt++;
    }
    return cnt;
}

/* Publishes a message, and runs until a second after every peer has it, or for 5 seconds. */
static inline struct spread crowd_spread(uint32_t len)
{
    struct spread s = {.ms = CROWD_NEVER};
    uint64_t start_ms = crowd.net->now_ms, bodies[2], frames[2];
    uint32_t cnt = crowd_received(&bodies[0], &frames[0]);
    crowd_publish(len, 5000);
    while ((s.missed = crowd_missing()) && crowd.net->now_ms - start_ms < 5000) {
        crowd_run(crowd.net->step_ms);
        if (s.ms == CROWD_NEVER && crowd_missing() * 100 <= cnt + 1) s.ms = (uint32_t)(crowd.net->now_ms - start_ms);
    }
    crowd_run(1000);
    (void)crowd_received(&bodies[1], &frames[1]);
    s.copies = (double)(bodies[1] - bodies[0]) / cnt / len;
    s.bytes = (double)(frames[1] - frames[0]) / cnt / len;
    return s;
}

#endif
