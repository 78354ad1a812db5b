#include "services/host/control/feed.h"

#include "adapters/p2p/soft.h"

#include <stdlib.h>

enum topic { TOPIC_APPLIED, TOPIC_ROLLED_BACK, TOPIC_SETTLED, TOPIC_SWITCHED, TOPIC_PEERS, TOPIC_PARTITION, TOPIC_SOFT, TOPIC_WITHDRAWN };

static const char *const topics[] = {"applied", "rolled_back", "settled", "switched", "peers", "partition", "soft", "withdrawn"};

struct message {
    enum topic topic;
    union {
        struct {
            uint64_t sequence, from, time_ms;
            uint32_t events, transactions;
            uint8_t hash[32];
            bool provisional;
        } log;
        struct {
            uint64_t sequence, time_ms, since_ms;
            uint32_t transactions;
            enum soft_reason reason;
            uint8_t hash[32];
        } soft;
        uint32_t connected[ROLE_CNT];
        struct {
            enum partition_state state;
            uint8_t signs;
        } partition;
    };
};

struct feed {
    uint8_t run[8];
    uint64_t next;
    uint32_t connected[ROLE_CNT];
    enum partition_state state;
    uint8_t signs;
    struct message ring[FEED_KEPT];
};

struct feed *feed_new(uint64_t run)
{
    struct feed *f = calloc(1, sizeof *f);
    if (!f) return NULL;
    dsdn_store64(f->run, run);
    f->next = 1;
    return f;
}

void feed_free(struct feed *f)
{
    free(f);
}

static struct message *add(struct feed *f, enum topic topic)
{
    struct message *m = &f->ring[f->next++ % FEED_KEPT];
    m->topic = topic;
    return m;
}

void feed_add_event(struct feed *f, const struct dsdn_follow_event *e)
{
    if (!f || (e->kind != DSDN_FOLLOW_APPLIED && e->kind != DSDN_FOLLOW_ROLLED_BACK && e->kind != DSDN_FOLLOW_SETTLED)) return;
    struct message *m = add(f, e->kind == DSDN_FOLLOW_APPLIED ? TOPIC_APPLIED : e->kind == DSDN_FOLLOW_SETTLED ? TOPIC_SETTLED : TOPIC_ROLLED_BACK);
    m->log.sequence = e->sequence;
    m->log.from = e->from;
    m->log.time_ms = e->time_ms;
    m->log.events = e->events;
    m->log.transactions = e->bundles;
    m->log.provisional = e->provisional;
    memcpy(m->log.hash, e->hash, 32);
}

static struct message *add_soft(struct feed *f, enum topic topic, const struct soft_batch *batch)
{
    struct message *m = add(f, topic);
    m->soft.sequence = batch->sequence;
    m->soft.time_ms = batch->time_ms;
    m->soft.since_ms = batch->since_ms;
    m->soft.transactions = batch->transactions;
    memcpy(m->soft.hash, batch->hash, 32);
    return m;
}

static void on_confirmed(void *self, const struct soft_batch *batch)
{
    (void)add_soft(self, TOPIC_SOFT, batch);
}

static void on_withdrawn(void *self, const struct soft_batch *batch, enum soft_reason reason)
{
    add_soft(self, TOPIC_WITHDRAWN, batch)->soft.reason = reason;
}

void feed_follow_soft(struct feed *f, struct soft *soft)
{
    const struct soft_batch *batch;
    if (!f) return;
    for (uint32_t i = 0; (batch = soft_at(soft, i)); i++) on_confirmed(f, batch);
    soft_listen(soft, &(struct soft_listener){on_confirmed, on_withdrawn, f});
}

void feed_add_switch(struct feed *f)
{
    if (f) (void)add(f, TOPIC_SWITCHED);
}

void feed_add_peers(struct feed *f, const uint32_t connected[ROLE_CNT])
{
    if (!f || memcmp(f->connected, connected, sizeof f->connected) == 0) return;
    memcpy(f->connected, connected, sizeof f->connected);
    memcpy(add(f, TOPIC_PEERS)->connected, connected, sizeof f->connected);
}

void feed_add_partition(struct feed *f, const struct partition *p)
{
    if (!f || (f->state == p->state && f->signs == p->signs)) return;
    struct message *m = add(f, TOPIC_PARTITION);
    m->partition.state = f->state = p->state;
    m->partition.signs = f->signs = p->signs;
}

uint64_t feed_first(const struct feed *f)
{
    return f->next > FEED_KEPT ? f->next - FEED_KEPT : 1;
}

uint64_t feed_next(const struct feed *f)
{
    return f->next;
}

void feed_write_signs(uint8_t signs, struct dsdn_text *t)
{
    dsdn_text_key(t, "signs");
    dsdn_text_open(t, '[');
    for (unsigned sign = 0; sign < SIGN_CNT; sign++)
        if (signs >> sign & 1) dsdn_text_string(t, partition_sign_name((enum partition_sign)sign));
    dsdn_text_close(t, ']');
}

static void write_details(const struct message *m, struct dsdn_text *t)
{
    switch (m->topic) {
    case TOPIC_APPLIED:
        dsdn_text_member_u64(t, "sequence", m->log.sequence);
        dsdn_text_member_hex(t, "hash", m->log.hash, 32);
        dsdn_text_member_u64(t, "time_ms", m->log.time_ms);
        dsdn_text_member_u64(t, "transactions", m->log.transactions);
        dsdn_text_member_u64(t, "events", m->log.events);
        dsdn_text_key(t, "provisional");
        dsdn_text_bool(t, m->log.provisional);
        break;
    case TOPIC_ROLLED_BACK:
        dsdn_text_member_u64(t, "first", m->log.sequence);
        dsdn_text_member_u64(t, "last", m->log.from - 1);
        break;
    case TOPIC_SETTLED:
        dsdn_text_member_u64(t, "first", m->log.from);
        dsdn_text_member_u64(t, "last", m->log.sequence - 1);
        break;
    case TOPIC_SOFT:
        dsdn_text_member_u64(t, "sequence", m->soft.sequence);
        dsdn_text_member_hex(t, "hash", m->soft.hash, 32);
        dsdn_text_member_u64(t, "time_ms", m->soft.time_ms);
        dsdn_text_member_u64(t, "transactions", m->soft.transactions);
        dsdn_text_member_u64(t, "received_ms", m->soft.since_ms);
        break;
    case TOPIC_WITHDRAWN:
        dsdn_text_member_u64(t, "sequence", m->soft.sequence);
        dsdn_text_member_hex(t, "hash", m->soft.hash, 32);
        dsdn_text_member_string(t, "reason", soft_reason_name(m->soft.reason));
        break;
    case TOPIC_SWITCHED: break;
    case TOPIC_PEERS:
        for (unsigned role = 0; role < ROLE_CNT; role++) dsdn_text_member_u64(t, peer_role_name((enum peer_role)role), m->connected[role]);
        break;
    case TOPIC_PARTITION:
        dsdn_text_member_string(t, "state", partition_state_name(m->partition.state));
        feed_write_signs(m->partition.signs, t);
        break;
    }
}

static void write_object(const struct feed *f, uint64_t number, struct dsdn_text *t)
{
    const struct message *m = &f->ring[number % FEED_KEPT];
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "topic", topics[m->topic]);
    dsdn_text_member_hex(t, "run", f->run, sizeof f->run);
    dsdn_text_member_u64(t, "number", number);
    write_details(m, t);
    dsdn_text_close(t, '}');
}

void feed_write(const struct feed *f, uint64_t number, struct dsdn_text *t)
{
    dsdn_text_clear(t);
    dsdn_text_format(t, "%s ", topics[f->ring[number % FEED_KEPT].topic]);
    write_object(f, number, t);
    dsdn_text_line(t);
}

void feed_write_page(const struct feed *f, uint64_t from, struct dsdn_text *t)
{
    if (from < feed_first(f)) from = feed_first(f);
    dsdn_text_member_hex(t, "run", f->run, sizeof f->run);
    dsdn_text_member_u64(t, "first", feed_first(f));
    dsdn_text_member_u64(t, "next", f->next);
    dsdn_text_key(t, "messages");
    dsdn_text_open(t, '[');
    for (uint64_t number = from; number < f->next && number - from < FEED_PAGE; number++) write_object(f, number, t);
    dsdn_text_close(t, ']');
}
