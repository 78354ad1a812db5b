#include "products/network/coordinator/fitness.h"

#include "adapters/fallback/layer.h"
#include "log/json_value.h"
#include "products/network/coordinator/committee_private.h"

enum {
    PING_MS = 5000,
    SILENT_MS = 3 * PING_MS,
    BACKLOG_TURN_MS = 60000,
    RECORD_MAX = 4096,
};

static const uint8_t *own_key(const struct coordinator *c)
{
    const struct committee *m = coordinator_members(c);
    return (m ? &m->key : &c->seq.key)->public_key;
}

/* ---- this host ---- */

/* /ready gives only one reason, which can hide others, so each part is asked. */
static void note_faults(struct coordinator *c)
{
    const struct companion *v = c->validating.validator;
    struct health validator = {.code = NULL};
    if (v) v->service.health(v->self, &validator, false);
    condition_limit(&c->seq, validator.code);
    if (c->committee && !dsdn_seats_can_sign(c->committee->seats))
        c->seq.condition.own.can[DSDN_SIGNS_BATCHES] = DSDN_ABSENT;
}

/* ---- the others ---- */

/* other_cnt: it is not among them. */
static uint32_t place_of(const struct fitness *f, const uint8_t key[32])
{
    uint32_t i = 0;
    while (i < f->other_cnt && !dsdn_equal32(f->others[i].key, key)) i++;
    return i;
}

static void ping_others(struct coordinator *c)
{
    struct fitness *f = &c->fitness;
    const struct fitness before = *f;
    const uint8_t *keys[DSDN_HOSTS_MAX];
    uint32_t cnt = dsdn_hosts(host_state(&c->seq.host), keys);
    f->other_cnt = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        if (dsdn_equal32(keys[i], own_key(c))) continue;
        uint32_t place = place_of(&before, keys[i]);
        struct other_host *other = &f->others[f->other_cnt++];
        *other = place < before.other_cnt ? before.others[place] : (struct other_host){.heard_ms = 0};
        memcpy(other->key, keys[i], 32);
        peers_ping(c->committee, keys[i]);
    }
}

void fitness_heard(struct fitness *f, const uint8_t key[32], struct dsdn_view response)
{
    struct dsdn_json_document json = {NULL, NULL};
    uint32_t place = place_of(f, key);
    if (place == f->other_cnt) return;
    struct other_host *other = &f->others[place];
    if (response.len > PEERS_MAGIC_LEN && response.len <= RECORD_MAX)
        (void)dsdn_json_load(&json, response.bytes + PEERS_MAGIC_LEN, response.len - PEERS_MAGIC_LEN, NULL);
    other->heard_ms = clock_ticks();
    other->able = abilities_of_roles(false, false);
    abilities_read(&other->able, json.root);
    dsdn_json_unload(&json);
}

const struct abilities *fitness_of(const struct coordinator *c, const uint8_t key[32])
{
    const struct fitness *f = &c->fitness;
    const struct abilities *own = &c->seq.condition.own;
    if (dsdn_equal32(key, own_key(c))) return own->can[DSDN_ANSWERS] == DSDN_PRESENT ? own : NULL;
    uint32_t place = place_of(f, key);
    uint64_t heard_ms = place < f->other_cnt ? f->others[place].heard_ms : 0;
    return heard_ms && clock_ticks() - heard_ms < SILENT_MS ? &f->others[place].able : NULL;
}

/* Members do not answer a coordinator that takes no part. */
static enum dsdn_presence link_to_member(const struct coordinator *c, const uint8_t key[32])
{
    const struct committee *m = coordinator_members(c);
    if (!committee_forwards(m)) return DSDN_UNCHECKED;
    return committee_is_present(m, key) ? DSDN_PRESENT : DSDN_ABSENT;
}

/* With --fallback, a coordinator is in touch with the quorum set. */
static enum dsdn_presence link_to_validator(const struct coordinator *c, const uint8_t key[32])
{
    const struct dsdn_da *quorum = c->seq.host.follower.router.layers[DSDN_DA_QUORUM];
    if (!quorum) return DSDN_UNCHECKED;
    if (dsdn_fallback_is_up(quorum, key)) return DSDN_PRESENT;
    return dsdn_host_has_duty(host_state(&c->seq.host), key, DSDN_CERTIFIES) ? DSDN_ABSENT : DSDN_UNCHECKED;
}

/* Separate validators give no record, and are judged by the link to them. */
static enum dsdn_presence can(const void *self, const uint8_t key[32], enum dsdn_ability ability)
{
    const struct coordinator *c = self;
    const struct abilities *a = fitness_of(c, key);
    bool is_silent = !a && place_of(&c->fitness, key) < c->fitness.other_cnt;
    if (a && a->can[ability] != DSDN_UNCHECKED) return a->can[ability];
    switch (ability) {
    case DSDN_SIGNS_BATCHES:
    case DSDN_POSTS: return link_to_member(c, key);
    case DSDN_SERVES_HISTORY: return is_silent ? DSDN_ABSENT : DSDN_UNCHECKED;
    default: return link_to_validator(c, key);
    }
}

struct dsdn_observer fitness_observer(const struct coordinator *c)
{
    return (struct dsdn_observer){can, c, c->seq.genesis.event.chain_profile == DSDN_PROFILE_DEVNET};
}

/* ---- turns ---- */

static bool says_it_cannot_post(const struct coordinator *c, const uint8_t key[32])
{
    const struct abilities *a = fitness_of(c, key);
    return a && a->can[DSDN_POSTS] == DSDN_ABSENT;
}

/* After an outage all members recover at once, and each has old records of the others.  Standing in by those
 * would post twice. */
bool fitness_posts_backlog(const struct coordinator *c)
{
    if (!c->committee) return true;
    const struct dsdn_seats_view here = dsdn_seats_view(c->committee->seats);
    if (!here.members) return false;
    const bool may_stand_in = clock_ticks() - c->fitness.unable_ms > SILENT_MS;
    uint64_t place = clock_time() / BACKLOG_TURN_MS % here.members->cnt;
    while (place != here.place && may_stand_in && says_it_cannot_post(c, here.members->list[place].key))
        place = (place + 1) % here.members->cnt;
    return place == here.place;
}

/* If no member can post, all take their turns, because the fallback layers need batches too. */
static void route_around_refusals(struct coordinator *c)
{
    const struct dsdn_members *members = dsdn_seats_view(c->committee->seats).members;
    bool has_publisher = false;
    c->fitness.others_post = false;
    for (uint32_t i = 0; members && i < members->cnt; i++) {
        const uint8_t *key = members->list[i].key;
        bool publishes =
            can(c, key, DSDN_SIGNS_BATCHES) == DSDN_PRESENT && can(c, key, DSDN_POSTS) == DSDN_PRESENT;
        has_publisher |= publishes;
        c->fitness.others_post |= publishes && !dsdn_equal32(key, own_key(c));
    }
    c->fitness.skips_turn = has_publisher && (sequencer_is_refused(&c->seq) || sequencer_lacks_node(&c->seq));
    for (uint32_t i = 0; has_publisher && i < members->cnt; i++)
        if (says_it_cannot_post(c, members->list[i].key))
            dsdn_seats_stop_waiting(c->committee->seats, members->list[i].key);
}

void fitness_turn(struct coordinator *c, uint64_t now_ms)
{
    struct fitness *f = &c->fitness;
    if (c->seq.host.has_state) note_faults(c);
    if (c->seq.condition.own.can[DSDN_POSTS] != DSDN_PRESENT) f->unable_ms = now_ms;
    if (!c->committee || !c->seq.host.has_state) return;
    route_around_refusals(c);
    if (now_ms < f->ping_ms || !committee_forwards(c->committee)) return;
    f->ping_ms = now_ms + PING_MS;
    ping_others(c);
}
