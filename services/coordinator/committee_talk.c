/* committee_talk.c: a coordinator and the members of the committee speak with each other. */
#include "services/coordinator/committee_private.h"

#include "services/coordinator/intake.h"
#include "roles/tables.h"
#include "sinks/transfer/pin.h"

enum {
    LATE_MS = 5000,         /* for an answer */
    BEAT_MS = 2000,         /* between words to members who have nothing to hear */
    HEARD_MS = 10000,       /* who said nothing for so long is away */
    FORWARD_MS = 3000,      /* before members are told again what none of them published */
    BUNDLES = 65536,        /* bytes of bundles in one message: judging them keeps nobody waiting */
    BUNDLES_MOST = 4 << 20, /* that wait to be sent; those beyond go out with the batches of this member */
};
#define BUNDLES_TAG (UINT64_C(1) << 63) /* other tags are the leader's */

static const struct dsdn_state *state_of(const struct committee *m)
{
    return dsdn_engine_state(dsdn_follow_engine(m->c->follow));
}

/* ---- who is where ---- */

const char *committee_address(const struct committee *m, const uint8_t key[32], char buffer[ROSTER_ADDRESS + 1])
{
    const char *known = roster_address(&m->roster, key);
    const struct dsdn_state *s = state_of(m);
    uint32_t row = known ? DSDN_NO_ROW : dsdn_node_find(s, key);
    if (row == DSDN_NO_ROW) return known;
    const struct dsdn_row_node *n = dsdn_node_at(s, row);
    memcpy(buffer, n->address, n->address_len);
    buffer[n->address_len] = 0;
    return n->address_len ? buffer : NULL;
}

/* What is known of a member, or room for it: that of whom nobody heard for longest. */
static struct heard *heard_of(struct committee *m, const uint8_t key[32])
{
    struct heard *h = m->heard;
    for (uint32_t i = 0; i < DSDN_FROST_MEMBERS_MAX; i++) {
        if (dsdn_equal32(m->heard[i].key, key)) return &m->heard[i];
        if (m->heard[i].ms < h->ms) h = &m->heard[i];
    }
    *h = (struct heard){.ms = 0};
    memcpy(h->key, key, 32);
    return h;
}

bool committee_is_present(const struct committee *m, const uint8_t key[32])
{
    uint64_t now = clock_ticks();
    if (dsdn_equal32(key, m->key.public_key)) return true;
    for (uint32_t i = 0; i < DSDN_FROST_MEMBERS_MAX; i++)
        if (dsdn_equal32(m->heard[i].key, key)) return m->heard[i].ms && now - m->heard[i].ms < HEARD_MS;
    return false;
}

uint32_t committee_present(const struct committee *m, const struct dsdn_members *members)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < members->cnt; i++) cnt += committee_is_present(m, members->list[i].key);
    return cnt;
}

void committee_name(struct committee *m, uint64_t now)
{
    struct dsdn_seats_view here = dsdn_seats_view(m->seats);
    for (uint32_t i = 0; here.members && i < here.members->cnt; i++) {
        const struct dsdn_member *member = &here.members->list[i];
        struct heard *h = heard_of(m, member->key);
        bool fails = dsdn_lead_shuns(dsdn_seats_lead(m->seats), member->key, now);
        if (fails != h->fails) h->since_ms = now;
        h->fails = fails;
        if (fails == h->told || now - h->since_ms < HEARD_MS) continue;
        h->told = fails;
        dsdn_line(m->c->lines, fails ? DSDN_WARN : DSDN_INFO, "committee", "member %u %s", member->id,
                  fails ? "does not sign: it is down, slow or faulty. The other members sign without it" : "signs again");
    }
}

/* ---- questions and answers ---- */

bool committee_ask(struct committee *m, const uint8_t key[32], uint64_t tag, struct dsdn_view head,
                   struct dsdn_view body)
{
    char buffer[ROSTER_ADDRESS + 1];
    const char *address = committee_address(m, key, buffer);
    struct ask *ask = m->asks;
    while (ask < m->asks + COMMITTEE_ASKS && ask->late_ms) ask++;
    if (!address || ask == m->asks + COMMITTEE_ASKS ||
        pin_ask(m->carrier, address, key, NULL, tag, head, body, NULL))
        return false;
    *ask = (struct ask){tag, clock_ticks() + LATE_MS, {0}};
    memcpy(ask->key, key, 32);
    return true;
}

void committee_give_up_late(struct committee *m, uint64_t now)
{
    for (uint32_t i = 0; i < COMMITTEE_ASKS; i++) {
        struct ask *ask = &m->asks[i];
        if (!ask->late_ms || now < ask->late_ms) continue;
        ask->late_ms = 0;
        dsdn_carry_cancel(m->carrier, ask->tag);
        if (!(ask->tag & BUNDLES_TAG)) dsdn_lead_lost(dsdn_seats_lead(m->seats), ask->tag, now);
    }
}

/* Who asks is here, if he is a member of the committee that he names. */
static void note_asker(struct committee *m, struct dsdn_view message)
{
    struct dsdn_members members;
    uint32_t place = DSDN_NO_MEMBER;
    if (dsdn_members_of(state_of(m), dsdn_load64(message.bytes + 44), &members))
        place = dsdn_members_place(&members, dsdn_load16(message.bytes + 8));
    if (place != DSDN_NO_MEMBER) heard_of(m, members.list[place].key)->ms = clock_ticks();
}

static int answer_one(struct committee *m, const struct dsdn_carry_in *in, struct dsdn_error *error)
{
    int rc = dsdn_seats_hear(m->seats, in->bytes, clock_time(), &m->answer, error);
    if (rc || !m->answer.len) {
        dsdn_carry_reply(m->carrier, in->slot, 0);
        return rc;
    }
    note_asker(m, in->bytes);
    dsdn_carry_answer(m->carrier, in->slot, (struct dsdn_view){m->answer.bytes, m->answer.len});
    return DSDN_OK;
}

static void take_answer(struct committee *m, const struct dsdn_carry_in *in)
{
    uint64_t now = clock_ticks();
    bool heard = in->what == DSDN_CARRY_ANSWER;
    struct ask *ask = m->asks;
    while (ask < m->asks + COMMITTEE_ASKS && (!ask->late_ms || ask->tag != in->tag)) ask++;
    if (ask < m->asks + COMMITTEE_ASKS) {
        ask->late_ms = 0;
        bool as_member = (in->tag & PEERS_TAG) != PEERS_TAG; /* a coordinator without a share also tells its URL */
        if (as_member) heard_of(m, ask->key)->ms = heard ? now : 0;
        if (heard && (as_member || (uint16_t)in->tag == PEERS_PING)) vacancy_heard(&m->vacancy, ask->key, now);
    }
    if (in->tag & BUNDLES_TAG) return;
    if (heard)
        dsdn_lead_hear(dsdn_seats_lead(m->seats), in->tag, in->bytes, now);
    else
        dsdn_lead_lost(dsdn_seats_lead(m->seats), in->tag, now);
}

int committee_hear(struct committee *m, bool *any, struct dsdn_error *error)
{
    struct dsdn_carry_in in;
    int rc = DSDN_OK;
    for (*any = false; !rc && dsdn_carry_next(m->carrier, &in); *any = true) {
        if (validating_take(m->c, &in)) continue;
        bool about_url = peers_handle(m, &in);
        if (in.what != DSDN_CARRY_REQUEST)
            take_answer(m, &in);
        else if (!about_url)
            rc = answer_one(m, &in, error);
        dsdn_carry_release(m->carrier, &in);
    }
    return rc;
}

/* ---- bundles ---- */

void committee_share(struct committee *m, const uint8_t *bundle, size_t len)
{
    if (m && m->bundles.len + len <= BUNDLES_MOST) (void)dsdn_buffer_add(&m->bundles, bundle, len, NULL);
}

/* Who has no seat publishes nothing: what waits here goes to the members until they did. */
static void gather(struct committee *m, uint64_t now)
{
    struct dsdn_engine *engine = dsdn_follow_engine(m->c->follow);
    struct dsdn_header header = {.sequence = 0};
    struct dsdn_pool_stats pool;
    struct dsdn_pool_filled filled;
    struct dsdn_view batch;
    dsdn_pool_stats(m->c->pool, &pool);
    if (!m->c->host.has_state) return; /* by an old state, the pool would drop good transactions */
    if (m->bundles.len || !pool.waiting || now - m->forward_ms < FORWARD_MS) return;
    m->forward_ms = now;
    dsdn_batch_builder_reset(m->builder);
    if (!dsdn_pool_fill(m->c->pool, engine, dsdn_head(state_of(m))->time_ms, BUNDLES, UINT32_MAX, m->builder,
                        &filled, NULL) &&
        filled.bundles && !dsdn_batch_builder_finish(m->builder, &header, NULL, &batch, NULL))
        committee_share(m, batch.bytes + DSDN_BATCH_FIXED_LEN, batch.len - DSDN_BATCH_FIXED_LEN);
}

/* As many bundles as one message takes, and at least one. */
static size_t next_bundles(const struct committee *m)
{
    size_t len = 0;
    while (len < m->bundles.len) {
        size_t next =
            DSDN_BUNDLE_LEN + (size_t)dsdn_load32(m->bundles.bytes + len + DSDN_BUNDLE_AT_EVENTS_LEN);
        if (len && len + next > BUNDLES) break;
        len += next;
    }
    return len;
}

/* Tells the members of one committee, but for those who heard it as members of another. */
static void tell_members(struct committee *m, const struct dsdn_members *to, const struct dsdn_members *told,
                         size_t len)
{
    uint32_t self = m->lacks_share ? DSDN_NO_MEMBER : dsdn_members_by_key(to, m->key.public_key);
    uint8_t head[DSDN_MEMBER_HEAD_LEN];
    struct dsdn_member_message say = {.kind = DSDN_MEMBER_BUNDLES, .about = {.epoch = to->epoch}};
    m->message.len = 0;
    if (self != DSDN_NO_MEMBER) say.from = say.about.leader = to->list[self].id;
    if ((self == DSDN_NO_MEMBER && dsdn_buffer_add(&m->message, m->key.public_key, 32, NULL)) ||
        (len && dsdn_buffer_add(&m->message, m->bundles.bytes, len, NULL)))
        return;
    say.body = (struct dsdn_view){m->message.bytes, m->message.len};
    memcpy(say.genesis, m->c->genesis.hash, 32);
    dsdn_member_write(&say, &m->key, head);
    for (uint32_t i = 0; i < to->cnt; i++)
        if (!dsdn_equal32(to->list[i].key, m->key.public_key) && dsdn_members_by_key(told, to->list[i].key) == DSDN_NO_MEMBER)
            (void)committee_ask(m, to->list[i].key, BUNDLES_TAG | (uint64_t)++m->tells << 16 | i,
                                (struct dsdn_view){head, sizeof head}, say.body);
}

void committee_tell(struct committee *m, uint64_t now)
{
    const struct dsdn_state *s = state_of(m);
    struct dsdn_members present = {.cnt = 0}, next;
    uint64_t epoch = dsdn_head(s)->authority_epoch;
    bool committee = dsdn_members_of(s, epoch, &present);
    bool is_ready = !m->c->host.health.code; /* otherwise it may miss its turns for longer than the pool keeps a transaction */
    if (committee && (!is_ready || dsdn_members_by_key(&present, m->key.public_key) == DSDN_NO_MEMBER)) gather(m, now);
    peers_ask(m, now);
    if (!m->bundles.len && now - m->beat_ms < BEAT_MS) return;
    size_t len = next_bundles(m);
    const struct dsdn_members nobody = {.cnt = 0};
    if (committee) tell_members(m, &present, &nobody, len);
    if (dsdn_members_of(s, epoch + 1, &next)) tell_members(m, &next, &present, len);
    m->bundles.len -= len;
    if (m->bundles.len) memmove(m->bundles.bytes, m->bundles.bytes + len, m->bundles.len);
    m->beat_ms = now;
}
