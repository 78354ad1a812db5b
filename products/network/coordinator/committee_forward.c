/* committee_forward.c: BUNDLES messages, by which a transaction reaches every member that may make the next
 * batch.  The forwarder chooses what to send.  A recipient answers once its journal is synced, and names
 * the authors whose bundles it cannot take yet (docs/formats/committee.md). */
#include "products/network/coordinator/committee_private.h"

#include "services/sequencer/intake.h"

enum {
    BEAT_MS = 2000,  /* between empty messages, which show that the members are there */
    REPEAT_MS = 3000 /* before members are told again what none of them has published */
};

_Static_assert(FORWARD_RECIPIENTS >= 2 * DSDN_FROST_MEMBERS_MAX, "the present and the next committee");

static struct forward_source source_of(const struct committee *m)
{
    return (struct forward_source){m->c->seq.pool, dsdn_engine_state(dsdn_follow_engine(m->c->seq.follow))};
}

/* ---- sending ---- */

void committee_share(struct committee *m, const uint8_t *bundle, size_t len)
{
    if (m && len >= DSDN_BUNDLE_LEN)
        forwarder_add(&m->forwarder, source_of(m), bundle + DSDN_BUNDLE_AT_AUTHOR,
                      dsdn_load64(bundle + DSDN_BUNDLE_AT_NONCE));
}

void committee_rolled_back(struct committee *m)
{
    if (m) forwarder_reload(&m->forwarder);
}

/* For a coordinator that makes no batch.  Filling one is what removes useless bundles from the pool. */
static void repeat(struct committee *m, uint64_t now)
{
    const struct forward_source from = source_of(m);
    struct dsdn_pool_stats pool;
    struct dsdn_pool_filled filled;
    dsdn_pool_stats(from.pool, &pool);
    if (!m->c->seq.host.has_state) return; /* by an old state, the pool would drop good transactions */
    if (!pool.waiting || now - m->repeat_ms < REPEAT_MS) return;
    m->repeat_ms = now;
    dsdn_batch_builder_reset(m->builder);
    int rc = dsdn_pool_fill(from.pool, dsdn_follow_engine(m->c->seq.follow), dsdn_head(from.state)->time_ms,
                            FORWARD_MESSAGE_BYTES, UINT32_MAX, m->builder, &filled, NULL);
    if (!rc && filled.bundles) forwarder_repeat(&m->forwarder, from);
}

static uint64_t next_tag(const struct committee *m)
{
    return BUNDLES_TAG | (uint64_t)m->tells << 16;
}

static void sign_message(const struct committee *m, struct dsdn_member_message say,
                         uint8_t head[DSDN_MEMBER_HEAD_LEN])
{
    say.body = (struct dsdn_view){m->message.bytes, m->message.len};
    dsdn_member_write(&say, &m->key, head);
}

/* Tells the members of one committee, except those that were told as members of another. */
static void tell_members(struct committee *m, const struct dsdn_members *to, const struct dsdn_members *told,
                         bool beats, uint64_t now)
{
    uint32_t self = m->lacks_share ? DSDN_NO_MEMBER : dsdn_members_by_key(to, m->key.public_key);
    uint8_t beat_head[DSDN_MEMBER_HEAD_LEN], head[DSDN_MEMBER_HEAD_LEN];
    struct dsdn_member_message say = {.kind = DSDN_MEMBER_BUNDLES, .about = {.epoch = to->epoch}};
    memcpy(say.genesis, m->c->seq.genesis.hash, 32);
    m->message.len = 0;
    if (self != DSDN_NO_MEMBER)
        say.from = say.about.leader = to->list[self].id;
    else if (dsdn_buffer_add(&m->message, m->key.public_key, 32, NULL))
        return;
    const size_t empty_len = m->message.len;
    if (beats) sign_message(m, say, beat_head);
    for (uint32_t i = 0; i < to->cnt; i++) {
        const uint8_t *key = to->list[i].key;
        if (dsdn_equal32(key, m->key.public_key) || dsdn_members_by_key(told, key) != DSDN_NO_MEMBER)
            continue;
        m->message.len = empty_len;
        bool has_bundles = m->c->seq.host.has_state &&
                           forwarder_next(&m->forwarder, source_of(m), key, next_tag(m), now, &m->message);
        if (!has_bundles && !beats) continue;
        if (has_bundles) sign_message(m, say, head);
        if (!committee_ask(m, key, next_tag(m),
                           (struct dsdn_view){has_bundles ? head : beat_head, sizeof head},
                           (struct dsdn_view){m->message.bytes, m->message.len}))
            forwarder_failed(&m->forwarder, key, now);
        m->tells++;
    }
}

void committee_tell(struct committee *m, uint64_t now)
{
    static const struct dsdn_members nobody;
    const struct dsdn_state *s = source_of(m).state;
    struct dsdn_members present = {.cnt = 0}, next;
    uint64_t epoch = dsdn_head(s)->authority_epoch;
    bool has_committee = dsdn_members_of(s, epoch, &present);
    /* A member that is not ready may miss its turns for longer than the pool keeps a transaction. */
    bool publishes =
        !m->c->seq.host.health.code && dsdn_members_by_key(&present, m->key.public_key) != DSDN_NO_MEMBER;
    if (has_committee && !publishes) repeat(m, now);
    peers_ask(m, now);
    bool beats = now - m->beat_ms >= BEAT_MS;
    if (beats) m->beat_ms = now;
    if (has_committee) tell_members(m, &present, &nobody, beats, now);
    if (dsdn_members_of(s, epoch + 1, &next)) tell_members(m, &next, &present, beats, now);
}

void committee_told(struct committee *m, const struct ask *ask, struct dsdn_view answer, uint64_t now)
{
    struct dsdn_member_message said;
    if (answer.len && !dsdn_member_read(answer.bytes, answer.len, &said, NULL) &&
        said.kind == DSDN_MEMBER_TAKEN)
        forwarder_delivered(&m->forwarder, ask->key, ask->tag, said.body, now);
    else
        forwarder_failed(&m->forwarder, ask->key, now);
}

/* ---- receiving ---- */

void committee_take_bundles(void *self, struct dsdn_view bundles)
{
    struct committee *m = self;
    m->deferred.len = 0;
    m->defers_all = bundles.len && !intake_member(m->c, bundles, &m->deferred);
}

int committee_add_deferrals(struct committee *m, struct dsdn_error *error)
{
    static const char reason[] = "this member cannot store transactions now";
    struct dsdn_member_message said;
    if (!m->defers_all && !m->deferred.len) return DSDN_OK;
    int rc = dsdn_member_read(m->answer.bytes, m->answer.len, &said, error);
    if (rc) return rc;
    if (m->defers_all) said.kind = DSDN_MEMBER_WAITS;
    said.body = m->defers_all ? (struct dsdn_view){(const uint8_t *)reason, sizeof reason - 1}
                              : (struct dsdn_view){m->deferred.bytes, m->deferred.len};
    m->defers_all = false;
    m->deferred.len = 0;
    dsdn_member_write(&said, &m->key, m->answer.bytes);
    return dsdn_buffer_add(&m->answer, said.body.bytes, said.body.len, error);
}
