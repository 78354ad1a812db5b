#include "adapters/p2p/beacons.h"

#include "log/hash.h"

#include <stdlib.h>

enum { AT_ROLE = 2, AT_ID = 3, ID_LEN = 16, AT_TIME = 19, AT_SEQUENCE = 27, AT_HASH = 35, VALIDATOR_LEN = 91, COORDINATOR_LEN = 131 };
enum { FLAG_FULL = 1, MESSAGE_MAX = 16384 };
enum follow { FOLLOW_NONE, FOLLOW_COORDINATORS, FOLLOW_MESH };
enum {
    CHOSEN = 2,   /* links that a peer takes into the mesh */
    MESH_MAX = 5, /* with more mesh links it asks its neighbours to choose others */
    OVERDUE_MS = 15000,
    PINNED_MS = 300000,
    SWAP_MS = 10000,
    VALIDATOR_MS = 30000,
    QUORUM_SPACING_MS = 7500, /* between any two beacons of a large quorum */
    TURN_MS = 500,            /* by which each committee member waits for the one before it */
    TURNS_MAX = 8,
    CORRECTIONS = 5, /* of a signer's age that are passed on in one period */
    KNOWN_MS = 10000,
    CHECK_MS = 250,
    HEADS = 128,
};

struct signer {
    struct beacon_signer who;
    bool heard, signed_here;
    int64_t signed_ms;   /* on our monotonic clock, by the ages that neighbours stated */
    int64_t spread_ms;   /* signed_ms, as the mesh was last told */
    uint64_t arrived_ms; /* which no later statement can move signed_ms beyond */
    uint8_t beacon[COORDINATOR_LEN];
};

struct neighbour {
    uint8_t ours, theirs; /* enum follow: what we have asked of it, and it of us */
    bool chosen, full;
    uint64_t pinned_until_ms, rank;
    struct rate shares;
};

struct beacons {
    struct swarm *swarm;
    struct beacon_log log;
    struct beacon_head head;
    struct signer *signers, *newest; /* newest: the coordinator that signed last */
    uint32_t signer_cnt, quorum_size;
    bool overdue;
    uint64_t rank; /* for the next neighbour that brings the newest beacon */
    uint64_t loaded_ms, checked_ms, swapped_ms, linked_ms;
    struct {
        uint64_t hash, until_ms;
    } heads[HEADS];
    uint32_t last_head;
};

struct message {
    size_t len;
    bool has_validators;
    uint8_t bytes[MESSAGE_MAX];
};

static const struct swarm_protocol protocol;
static const struct rate_limit share_rate = {1, 60000, 4};

static struct neighbour *neighbour_of(const struct swarm_peer *peer)
{
    return swarm_state(peer, &protocol);
}

/* ---- signers ---- */

static size_t length_of(unsigned role)
{
    return role == ROLE_COORDINATOR ? COORDINATOR_LEN : role == ROLE_VALIDATOR ? VALIDATOR_LEN : 0;
}

static uint64_t age_of(const struct beacons *b, const struct signer *s)
{
    return s && s->heard ? (uint64_t)((int64_t)swarm_now(b->swarm) - s->signed_ms) : BEACON_NEVER;
}

static uint64_t period_of(const struct beacons *b, const struct signer *s)
{
    uint64_t spaced_ms = (uint64_t)b->quorum_size * QUORUM_SPACING_MS;
    return s->who.role == ROLE_COORDINATOR ? BEACON_MS : spaced_ms > VALIDATOR_MS ? spaced_ms : VALIDATOR_MS;
}

/* For so long a beacon counts as recent. */
static uint64_t lifetime_of(const struct beacons *b, const struct signer *s)
{
    return s->who.role == ROLE_COORDINATOR ? BEACON_FRESH_MS + (uint64_t)BEACON_MS * (beacons_coordinator_count(b) - 1) : period_of(b, s) * 5 / 2;
}

static bool is_recent(const struct beacons *b, const struct signer *s)
{
    return age_of(b, s) <= lifetime_of(b, s);
}

static struct signer *find(const struct beacons *b, enum peer_role role, const uint8_t *key, size_t len)
{
    for (uint32_t i = 0; i < b->signer_cnt; i++)
        if (b->signers[i].who.role == role && memcmp(b->signers[i].who.key, key, len) == 0) return &b->signers[i];
    return NULL;
}

static void digest_of(const struct beacons *b, const uint8_t *beacon, uint8_t digest[32])
{
    struct dsdn_sha256 h;
    dsdn_tag_init(&h, "dsdn/beacon/1");
    dsdn_sha256_update(&h, b->head.genesis, 32);
    dsdn_sha256_update(&h, beacon + AT_ROLE, length_of(beacon[AT_ROLE]) - AT_ROLE - DSDN_SIGNATURE_LEN);
    dsdn_sha256_final(&h, digest);
}

static void remember_head(struct beacons *b, const uint8_t hash[32])
{
    uint64_t short_hash = swarm_hash(b->swarm, hash, 32);
    if (b->heads[b->last_head].hash != short_hash) b->last_head = (b->last_head + 1) % HEADS;
    b->heads[b->last_head].hash = short_hash;
    b->heads[b->last_head].until_ms = swarm_now(b->swarm) + BEACON_HEAD_MS;
}

/* Neighbours are ranked by the beacon, in the high bits, and then by the order in which they brought it. */
static void set_newest(struct beacons *b, struct signer *s)
{
    b->newest = s;
    b->rank = (b->rank | UINT16_MAX) + UINT16_MAX + 1;
}

static void keep(struct beacons *b, struct signer *s, const uint8_t *beacon, int64_t signed_ms)
{
    memcpy(s->beacon, beacon, length_of(s->who.role));
    if (!s->heard || signed_ms > s->signed_ms) s->signed_ms = signed_ms;
    s->spread_ms = s->signed_ms;
    s->heard = true;
    s->arrived_ms = swarm_now(b->swarm);
    if (s->who.role != ROLE_COORDINATOR) return;
    remember_head(b, beacon + AT_HASH);
    if (age_of(b, s) <= age_of(b, b->newest)) set_newest(b, s);
}

/* ---- sending ---- */

static bool is_mesh(const struct neighbour *n)
{
    return n->chosen || n->theirs == FOLLOW_MESH;
}

static uint8_t flags_of(const struct beacons *b)
{
    uint32_t cnt = 0;
    for (const struct swarm_peer *p = swarm_next(b->swarm, NULL); p; p = swarm_next(b->swarm, p)) cnt += is_mesh(neighbour_of(p));
    return cnt > MESH_MAX ? FLAG_FULL : 0;
}

static void begin(struct message *m)
{
    m->len = 1;
    m->has_validators = false;
}

static void append(const struct beacons *b, struct message *m, const struct signer *s)
{
    uint64_t age_s = age_of(b, s) / 1000;
    memcpy(m->bytes + m->len, s->beacon, length_of(s->who.role));
    dsdn_store16(m->bytes + m->len, age_s < UINT16_MAX ? (uint16_t)age_s : UINT16_MAX);
    m->len += length_of(s->who.role);
    m->has_validators |= s->who.role == ROLE_VALIDATOR;
}

static void send_to(const struct beacons *b, struct swarm_peer *peer, struct message *m)
{
    m->bytes[0] = flags_of(b);
    if (m->len > 1) (void)swarm_send(peer, KIND_BEACONS, (struct dsdn_view){m->bytes, m->len});
    begin(m);
}

static void share_newest(const struct beacons *b, struct swarm_peer *peer)
{
    struct message m;
    begin(&m);
    if (age_of(b, b->newest) <= BEACON_FRESH_MS) append(b, &m, b->newest);
    send_to(b, peer, &m);
}

static void share_all(const struct beacons *b, struct swarm_peer *peer)
{
    struct message m;
    if (!rate_take(&neighbour_of(peer)->shares, share_rate, 1, swarm_now(b->swarm))) return;
    begin(&m);
    for (uint32_t i = 0; i < b->signer_cnt; i++) {
        if (m.len + COORDINATOR_LEN > MESSAGE_MAX) send_to(b, peer, &m);
        if (is_recent(b, &b->signers[i])) append(b, &m, &b->signers[i]);
    }
    send_to(b, peer, &m);
}

static void spread(const struct beacons *b, struct message *m, const struct swarm_peer *from, bool has_newest)
{
    if (m->len == 1) return;
    m->bytes[0] = flags_of(b);
    for (struct swarm_peer *p = swarm_next(b->swarm, NULL); p; p = swarm_next(b->swarm, p)) {
        const struct neighbour *n = neighbour_of(p);
        bool waits = has_newest && n->theirs == FOLLOW_COORDINATORS;
        if (p == from) continue;
        if (is_mesh(n) || (waits && !m->has_validators))
            (void)swarm_send(p, KIND_BEACONS, (struct dsdn_view){m->bytes, m->len});
        else if (waits)
            share_newest(b, p);
    }
}

/* ---- the mesh ---- */

/* A link that we dialled is harder for an attacker to supply, and a peer that listens is likely to stay. */
static struct swarm_peer *candidate(const struct beacons *b, bool with_room)
{
    struct swarm_peer *best = NULL;
    uint64_t best_score = 0;
    for (struct swarm_peer *p = swarm_next(b->swarm, NULL); p; p = swarm_next(b->swarm, p)) {
        const struct neighbour *n = neighbour_of(p);
        bool has_room = !n->full && p->role != ROLE_BOOTSTRAP && p->hello.port;
        if (n->chosen || (with_room && !has_room)) continue;
        uint64_t score = (uint64_t)(1 + 2 * has_room + p->outbound) << 32 | swarm_random(b->swarm, UINT32_MAX);
        if (score > best_score) best = p, best_score = score;
    }
    return best;
}

/* again: also repeat what was said, because the beacons that it brought could not be verified then. */
static void update_links(struct beacons *b, bool again)
{
    uint32_t chosen = 0;
    if (!b->signer_cnt) return;
    for (const struct swarm_peer *p = swarm_next(b->swarm, NULL); p; p = swarm_next(b->swarm, p)) chosen += neighbour_of(p)->chosen;
    for (const struct swarm_peer *p; chosen < CHOSEN && (p = candidate(b, false)); chosen++) neighbour_of(p)->chosen = true;
    for (struct swarm_peer *p = swarm_next(b->swarm, NULL); p; p = swarm_next(b->swarm, p)) {
        struct neighbour *n = neighbour_of(p);
        const uint8_t wanted = n->chosen ? FOLLOW_MESH : b->overdue ? FOLLOW_COORDINATORS : FOLLOW_NONE;
        if ((wanted == n->ours && !(again && wanted)) || !swarm_send(p, KIND_FOLLOW, (struct dsdn_view){&wanted, 1})) continue;
        if (wanted == FOLLOW_MESH && n->ours != FOLLOW_MESH && n->theirs != FOLLOW_MESH) share_all(b, p);
        n->ours = wanted;
    }
}

/* The link may be our only way to a coordinator, so for a while it stays in the mesh even if it is full. */
static void pin(struct beacons *b, struct neighbour *n)
{
    struct neighbour *weakest = NULL;
    uint32_t chosen = 0;
    for (const struct swarm_peer *p = swarm_next(b->swarm, NULL); p; p = swarm_next(b->swarm, p)) {
        struct neighbour *other = neighbour_of(p);
        if (!other->chosen || other == n) continue;
        chosen++;
        if (!weakest || other->pinned_until_ms < weakest->pinned_until_ms) weakest = other;
    }
    if (chosen == CHOSEN) weakest->chosen = false;
    n->chosen = true;
    n->pinned_until_ms = swarm_now(b->swarm) + PINNED_MS;
    b->overdue = false;
    update_links(b, false);
}

static void relieve_full_neighbour(struct beacons *b)
{
    uint64_t now_ms = swarm_now(b->swarm);
    if (now_ms - b->swapped_ms < SWAP_MS) return;
    b->swapped_ms = now_ms;
    for (const struct swarm_peer *p = swarm_next(b->swarm, NULL), *other; p; p = swarm_next(b->swarm, p)) {
        struct neighbour *n = neighbour_of(p);
        if (!n->chosen || !n->full || now_ms < n->pinned_until_ms || swarm_random(b->swarm, 2) || !(other = candidate(b, true))) continue;
        n->chosen = false;
        neighbour_of(other)->chosen = true;
        return;
    }
}

/* ---- receiving ---- */

/* The least distance between two times keeps a signer from flooding the mesh. */
static bool is_news(const struct beacons *b, const struct signer *s, uint64_t time_ms)
{
    uint64_t own_ms = swarm_time(b->swarm);
    if (time_ms > own_ms + BEACON_SKEW_MS || time_ms + BEACON_SKEW_MS + lifetime_of(b, s) < own_ms) return false;
    return !s->heard || time_ms >= dsdn_load64(s->beacon + AT_TIME) + period_of(b, s) / 2;
}

/* The age is not signed.  A copy can correct one that was too high, but cannot make a beacon younger than its first arrival.
 * The correction is passed on, or whoever delivers first could make every beacon look old. */
static void take_copy(struct beacons *b, struct signer *s, int64_t signed_ms, struct message *news)
{
    if (signed_ms > (int64_t)s->arrived_ms) signed_ms = (int64_t)s->arrived_ms;
    if (signed_ms > s->signed_ms) s->signed_ms = signed_ms;
    bool corrected = s->signed_ms - s->spread_ms >= (int64_t)(period_of(b, s) / CORRECTIONS) && is_recent(b, s);
    if (s->who.role == ROLE_COORDINATOR && (s == b->newest ? corrected : age_of(b, s) < age_of(b, b->newest))) set_newest(b, s);
    if (!corrected) return;
    s->spread_ms = s->signed_ms;
    append(b, news, s);
}

/* False: its signature is false. */
static bool take(struct beacons *b, struct swarm_peer *peer, const uint8_t *beacon, struct message *news)
{
    struct signer *s = find(b, (enum peer_role)beacon[AT_ROLE], beacon + AT_ID, ID_LEN);
    struct neighbour *n = neighbour_of(peer);
    size_t len = length_of(beacon[AT_ROLE]);
    int64_t signed_ms = (int64_t)swarm_now(b->swarm) - 1000 * (int64_t)dsdn_load16(beacon);
    uint8_t digest[32];
    if (!s) return true;
    if (s->heard && memcmp(s->beacon + AT_ROLE, beacon + AT_ROLE, len - AT_ROLE) == 0) {
        take_copy(b, s, signed_ms, news);
    } else if (is_news(b, s, dsdn_load64(beacon + AT_TIME))) {
        digest_of(b, beacon, digest);
        if (!dsdn_verify(NULL, s->who.key, digest, beacon + len - DSDN_SIGNATURE_LEN)) return false;
        keep(b, s, beacon, signed_ms);
        append(b, news, s);
    } else {
        return true;
    }
    if (s != b->newest) return true;
    if (n->rank >> 16 != b->rank >> 16 && b->rank & UINT16_MAX) n->rank = b->rank--;
    if (b->overdue && age_of(b, s) < OVERDUE_MS) pin(b, n);
    return true;
}

static void take_beacons(struct beacons *b, struct swarm_peer *peer, struct dsdn_view body)
{
    struct message news;
    uint64_t round = b->rank >> 16;
    begin(&news);
    neighbour_of(peer)->full = body.bytes[0] & FLAG_FULL;
    for (size_t at = 1, len; at < body.len; at += len) {
        len = body.len - at >= VALIDATOR_LEN ? length_of(body.bytes[at + AT_ROLE]) : 0;
        if (!len || len > body.len - at) {
            swarm_disconnect(peer, BYE_MALFORMED, "a beacon is cut off or has an unknown role");
            break;
        }
        if (!take(b, peer, body.bytes + at, &news)) {
            swarm_ban(peer, "it sent a beacon with a false signature");
            break;
        }
    }
    spread(b, &news, peer, b->rank >> 16 != round);
}

static void on_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    struct beacons *b = self;
    if (m->request || !m->body.len) {
        swarm_disconnect(peer, BYE_MALFORMED, "a message about beacons is empty or is a request");
    } else if (m->kind == KIND_BEACONS) {
        take_beacons(b, peer, m->body);
    } else {
        neighbour_of(peer)->theirs = m->body.bytes[0];
        if (m->body.bytes[0] == FOLLOW_COORDINATORS) share_newest(b, peer);
        if (m->body.bytes[0] == FOLLOW_MESH) share_all(b, peer);
    }
}

/* ---- signing ---- */

/* Coordinators take turns, the one that has been silent for longest first.  None can keep another silent by signing early. */
static bool is_due(const struct beacons *b, const struct signer *own)
{
    uint64_t others = 0, before = 0;
    if (!own->signed_here) return true; /* anybody can replay the beacons of an earlier run */
    if (own->who.role == ROLE_VALIDATOR) return age_of(b, own) >= period_of(b, own);
    for (const struct signer *s = b->signers; s < b->signers + b->signer_cnt; s++) {
        if (s == own || s->who.role != ROLE_COORDINATOR || !is_recent(b, s)) continue;
        others++;
        before += before < TURNS_MAX && s->signed_ms < own->signed_ms;
    }
    return age_of(b, b->newest) >= BEACON_MS + before * TURN_MS || age_of(b, own) >= (others + 2) * BEACON_MS;
}

static void sign_if_due(struct beacons *b, enum peer_role role)
{
    const struct dsdn_sign_key *key = b->log.key(b->log.self, role);
    struct signer *own = key ? find(b, role, key->public_key, 32) : NULL;
    if (!own || !is_due(b, own)) return;
    uint8_t beacon[COORDINATOR_LEN] = {[AT_ROLE] = (uint8_t)role}, digest[32];
    uint64_t time_ms = swarm_time(b->swarm), least_ms = dsdn_load64(own->beacon + AT_TIME) + period_of(b, own) / 2;
    struct message m;
    /* After the clock was set back, peers would ignore the true time. */
    if (time_ms < least_ms && least_ms <= time_ms + BEACON_SKEW_MS) time_ms = least_ms;
    memcpy(beacon + AT_ID, key->public_key, ID_LEN);
    dsdn_store64(beacon + AT_TIME, time_ms);
    if (role == ROLE_COORDINATOR) {
        dsdn_store64(beacon + AT_SEQUENCE, b->head.sequence);
        memcpy(beacon + AT_HASH, b->head.hash, 32);
        b->overdue = false;
    }
    digest_of(b, beacon, digest);
    dsdn_sign(key, digest, beacon + length_of(role) - DSDN_SIGNATURE_LEN);
    keep(b, own, beacon, (int64_t)swarm_now(b->swarm));
    own->signed_here = true;
    begin(&m);
    append(b, &m, own);
    spread(b, &m, NULL, role == ROLE_COORDINATOR);
}

/* ---- the state ---- */

static bool has_signers(const struct beacons *b, const struct beacon_signer *list, uint32_t cnt)
{
    for (uint32_t i = 0; i < cnt && cnt == b->signer_cnt; i++)
        if (list[i].role != b->signers[i].who.role || !dsdn_equal32(list[i].key, b->signers[i].who.key)) return false;
    return cnt == b->signer_cnt;
}

static bool set_signers(struct beacons *b, const struct beacon_signer *list, uint32_t cnt)
{
    struct signer *signers = calloc(cnt ? cnt : 1, sizeof *signers);
    if (!signers) return false;
    b->newest = NULL;
    b->quorum_size = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        const struct signer *old = find(b, list[i].role, list[i].key, 32);
        signers[i] = old ? *old : (struct signer){.who = list[i]};
        b->quorum_size += list[i].role == ROLE_VALIDATOR;
        if (list[i].role == ROLE_COORDINATOR && age_of(b, &signers[i]) < age_of(b, b->newest)) b->newest = &signers[i];
    }
    free(b->signers);
    b->signers = signers;
    b->signer_cnt = cnt;
    b->linked_ms = 0;
    b->overdue = age_of(b, b->newest) >= OVERDUE_MS;
    update_links(b, true);
    return true;
}

static void load_state(struct beacons *b)
{
    struct beacon_head head;
    if (!b->log.head(b->log.self, &head) || (b->loaded_ms && dsdn_equal32(head.hash, b->head.hash))) return;
    struct beacon_signer *list = malloc(BEACON_SIGNERS_MAX * sizeof *list);
    if (!list) return;
    uint32_t cnt = b->log.signers(b->log.self, list);
    if (has_signers(b, list, cnt) || set_signers(b, list, cnt)) {
        b->head = head;
        b->loaded_ms = swarm_now(b->swarm);
    }
    free(list);
}

static void on_tick(void *self)
{
    struct beacons *b = self;
    uint64_t now_ms = swarm_now(b->swarm);
    if (b->signer_cnt && now_ms - b->checked_ms < CHECK_MS) return;
    b->checked_ms = now_ms;
    load_state(b);
    if (!b->signer_cnt) return;
    if (!b->linked_ms || !swarm_count(b->swarm)) b->linked_ms = now_ms;
    sign_if_due(b, ROLE_COORDINATOR);
    sign_if_due(b, ROLE_VALIDATOR);
    b->overdue |= age_of(b, b->newest) >= OVERDUE_MS;
    if (b->log.heard && !b->overdue) b->log.heard(b->log.self, BEACON_FRESH_MS - OVERDUE_MS);
    relieve_full_neighbour(b);
    update_links(b, false);
}

static void on_up(void *self, struct swarm_peer *peer)
{
    share_newest(self, peer);
    update_links(self, false);
}

static const struct swarm_kind kinds[] = {
    {KIND_BEACONS, LANE_GOSSIP, MESSAGE_MAX, 0, false}, {KIND_FOLLOW, LANE_CONTROL, 16, 0, false}, {0, LANE_CONTROL, 0, 0, false}};
static const struct swarm_protocol protocol = {
    .kinds = kinds, .peer_size = sizeof(struct neighbour), .up = on_up, .message = on_message, .tick = on_tick};

/* ---- the interface ---- */

int beacons_new(struct swarm *swarm, const struct beacon_log *log, struct beacons **beacons, struct dsdn_error *error)
{
    struct beacons *b = *beacons = calloc(1, sizeof *b);
    if (!b) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for beacons");
    b->swarm = swarm;
    b->log = *log;
    return swarm_add(swarm, &protocol, b, error);
}

void beacons_free(struct beacons *b)
{
    if (!b) return;
    swarm_remove(b->swarm, &protocol);
    free(b->signers);
    free(b);
}

void beacons_status(const struct beacons *b, struct beacon_status *out)
{
    *out = (struct beacon_status){.coordinator_age_ms = age_of(b, b->newest),
                                  .quorum_size = b->quorum_size,
                                  .quorum_known = b->linked_ms && swarm_now(b->swarm) - b->linked_ms >= KNOWN_MS};
    for (uint32_t i = 0; i < b->signer_cnt; i++) out->quorum_heard += b->signers[i].who.role == ROLE_VALIDATOR && is_recent(b, &b->signers[i]);
    if (!b->newest) return;
    out->sequence = dsdn_load64(b->newest->beacon + AT_SEQUENCE);
    memcpy(out->hash, b->newest->beacon + AT_HASH, 32);
}

bool beacons_newest(const struct beacons *b, uint8_t out[BEACON_SIGNED_LEN])
{
    _Static_assert(BEACON_SIGNED_LEN == 32 + COORDINATOR_LEN - AT_ROLE, "a key and a beacon");
    if (age_of(b, b->newest) > BEACON_FRESH_MS) return false;
    memcpy(out, b->newest->who.key, 32);
    memcpy(out + 32, b->newest->beacon + AT_ROLE, COORDINATOR_LEN - AT_ROLE);
    return true;
}

uint64_t beacons_rank(const struct beacons *b, const struct swarm_peer *peer)
{
    const struct signer *s = peer->standing.roles >> ROLE_COORDINATOR & 1 ? find(b, ROLE_COORDINATOR, peer->key, 32) : NULL;
    return neighbour_of(peer)->rank | (uint64_t)(s && is_recent(b, s)) << 63;
}

bool beacons_is_recent_head(const struct beacons *b, const uint8_t hash[32])
{
    uint64_t short_hash = swarm_hash(b->swarm, hash, 32);
    for (uint32_t i = 0; i < HEADS; i++)
        if (b->heads[i].hash == short_hash && swarm_now(b->swarm) <= b->heads[i].until_ms) return true;
    return false;
}

bool beacons_is_coordinator(const struct beacons *b, const uint8_t key[32])
{
    return find(b, ROLE_COORDINATOR, key, 32) != NULL;
}

uint32_t beacons_coordinator_count(const struct beacons *b)
{
    return b->signer_cnt - b->quorum_size;
}
