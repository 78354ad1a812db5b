/* committee_talk.c: a coordinator and the members of the committee speak with each other. */
#include "products/network/coordinator/committee_private.h"

#include "roles/tables.h"
#include "sinks/transfer/pin.h"

enum {
    LATE_MS = 5000,   /* for an answer */
    HEARD_MS = 10000, /* who said nothing for so long is away */
    ANSWERED_MS = 5000, /* two signs of life in a row were not answered */
};

static const struct dsdn_state *state_of(const struct committee *m)
{
    return dsdn_engine_state(dsdn_follow_engine(m->c->seq.follow));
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

/* That a member can call here does not show that transactions reach it. */
static bool is_reached(const struct committee *m, const uint8_t key[32], uint64_t now)
{
    if (dsdn_equal32(key, m->key.public_key)) return true;
    for (const struct heard *h = m->heard; h < m->heard + DSDN_FROST_MEMBERS_MAX; h++)
        if (dsdn_equal32(h->key, key)) return h->answered_ms && now - h->answered_ms < ANSWERED_MS;
    return false;
}

bool committee_is_cut_off(const struct committee *m)
{
    struct dsdn_members members;
    uint32_t unreached = 0;
    if (!m || !dsdn_members_of(state_of(m), dsdn_head(state_of(m))->authority_epoch, &members)) return false;
    for (uint32_t i = 0; i < members.cnt; i++) unreached += !is_reached(m, members.list[i].key, clock_ticks());
    return unreached >= members.threshold;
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
        dsdn_line(m->c->seq.lines, fails ? DSDN_WARN : DSDN_INFO, "committee", "member %u %s", member->id,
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
        if ((ask->tag & PEERS_TAG) == BUNDLES_TAG) committee_told(m, ask, (struct dsdn_view){NULL, 0}, now);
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
    if (!rc) rc = committee_add_deferrals(m, error);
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
        struct heard *member = as_member ? heard_of(m, ask->key) : NULL;
        if (member) member->ms = member->answered_ms = heard ? now : 0;
        bool is_ping = !as_member && (uint16_t)in->tag == PEERS_PING;
        if (heard && (as_member || is_ping)) vacancy_heard(&m->vacancy, ask->key, now);
        if (heard && is_ping) fitness_heard(&m->c->fitness, ask->key, in->bytes);
        if ((in->tag & PEERS_TAG) == BUNDLES_TAG) committee_told(m, ask, heard ? in->bytes : (struct dsdn_view){NULL, 0}, now);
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
