#include "products/network/coordinator/vacancy.h"

#include "roles/committee/committee.h"
#include "roles/committee/early.h"
#include "roles/committee/queries.h"
#include "roles/protocol.h"
#include "roles/rules.h"
#include "products/network/coordinator/committee_private.h"

#include <sys/param.h>

enum {
    LOOKS_PER_ROUND = 15, /* in ceremony_ms: one in 20 s on a public network */
    LOOK_MIN_MS = 1000,
    LOOK_MAX_MS = 20000,
    SILENT_LOOKS = 6 /* a restart is shorter */
};

static uint64_t look_interval(const struct dsdn_state *s)
{
    uint64_t ms = MAX((uint64_t)DSDN_SETTING(s, ceremony_ms) / LOOKS_PER_ROUND, LOOK_MIN_MS);
    return MIN(ms, LOOK_MAX_MS);
}

static struct vacancy_candidate *find(struct vacancy *v, const uint8_t key[32])
{
    for (uint32_t i = 0; i < v->cnt; i++)
        if (dsdn_equal32(v->candidates[i].key, key)) return &v->candidates[i];
    return NULL;
}

void vacancy_heard(struct vacancy *v, const uint8_t key[32], uint64_t now_ms)
{
    struct vacancy_candidate *c = find(v, key);
    if (c) c->heard_ms = now_ms;
}

static bool responds(void *committee, const uint8_t key[32])
{
    struct committee *m = committee;
    const struct vacancy_candidate *c = find(&m->vacancy, key);
    uint64_t patience_ms = SILENT_LOOKS * look_interval(host_state(&m->c->seq.host));
    return dsdn_equal32(key, m->key.public_key) ||
           (c && c->heard_ms && clock_ticks() - c->heard_ms < patience_ms);
}

/* A member is taken to be alive at first, and anybody else to be dead. */
static void ping_candidates(struct committee *m, const struct dsdn_state *s, uint64_t now_ms)
{
    struct vacancy *v = &m->vacancy, before = *v;
    struct dsdn_drawn drawn[DSDN_DEALERS_MOST];
    v->cnt = dsdn_early_draw(s, dsdn_head(s)->authority, UINT64_MAX, drawn);
    for (uint32_t i = 0; i < v->cnt; i++) {
        const uint8_t *key = drawn[i].coordinator;
        const struct vacancy_candidate *known = find(&before, key);
        bool sits = dsdn_committee_seated(s, dsdn_head(s)->authority_epoch, key);
        memcpy(v->candidates[i].key, key, 32);
        v->candidates[i].heard_ms = known ? known->heard_ms : sits ? now_ms : 0;
        if (!committee_is_present(m, key)) peers_ping(m, key);
    }
}

/* Returns how many answer; `digest` identifies them, in any order. */
static uint32_t count_responding(struct committee *m, uint8_t digest[32])
{
    uint32_t cnt = 0;
    memset(digest, 0, 32);
    for (uint32_t i = 0; i < m->vacancy.cnt; i++) {
        const uint8_t *key = m->vacancy.candidates[i].key;
        if (!responds(m, key)) continue;
        for (int k = 0; k < 32; k++) digest[k] ^= key[k];
        cnt++;
    }
    return cnt;
}

/* A member without a share answers pings, but not as a member. */
static bool shareless_member_asks(struct committee *m, const struct dsdn_state *s)
{
    struct dsdn_walk w;
    dsdn_current_seats(&w, s);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_sys_row_committee_member *seat = dsdn_sys_committee_member_at(s, row);
        bool asks = seat->requested_ms + (uint64_t)DSDN_SETTING(s, ceremony_ms) > dsdn_head(s)->time_ms;
        if (asks && responds(m, seat->coordinator_id) && !committee_is_present(m, seat->coordinator_id))
            return true;
    }
    return false;
}

/* The log would let a request undo a call, or a result that is about to become the next committee. */
static bool is_under_way(const struct dsdn_state *s)
{
    const struct dsdn_row_ceremony *ceremony = dsdn_committee_ceremony(s);
    struct dsdn_dealers members;
    if (!ceremony || ceremony->epoch != dsdn_head(s)->authority_epoch + 1) return false;
    dsdn_committee_dealers(s, &members);
    return ceremony->state == DSDN_CEREMONY_CALLED ||
           (ceremony->state == DSDN_CEREMONY_DONE &&
            members.cnt >= MIN(dsdn_early_seats(s), DSDN_TOLERANT_SEATS));
}

/* NULL: there is no reason to ask now. */
static const char *reason(struct committee *m, const struct dsdn_state *s)
{
    struct vacancy *v = &m->vacancy;
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    const char *why = NULL;
    uint8_t responding[32];
    if (dsdn_early_refusal(s, m->key.public_key, head->time_ms) || is_under_way(s)) return NULL;
    uint64_t called_ms = dsdn_sys_committee_at(s, dsdn_committee_find(s, head->authority_epoch))->called_ms;
    if (called_ms != v->called_ms) {
        v->repeated = dsdn_equal32(v->called_with, v->asked_with);
        memcpy(v->called_with, v->asked_with, 32);
    }
    v->called_ms = called_ms;
    if (count_responding(m, responding) < DSDN_SEATS_LEAST) return NULL;
    /* A stopped log takes no request, and each attempt costs a fee. */
    if (clock_time() > head->time_ms + (uint64_t)DSDN_SETTING(s, clock_step_ms)) return NULL;
    if (v->repeated && dsdn_equal32(responding, v->called_with) &&
        head->time_ms < called_ms + 2 * (uint64_t)DSDN_SETTING(s, ceremony_ms))
        return NULL;

    if (m->lacks_share)
        why = "this member has no share of the committee's key";
    else if (dsdn_early_useful(s, m->key.public_key, head->time_ms, responds, m))
        why = "a seat is silent, or the validators have changed";
    else if (shareless_member_asks(m, s))
        why = "another member has no share of the committee's key";
    if (why) memcpy(v->asked_with, responding, 32);
    return why;
}

void vacancy_turn(struct committee *m, uint64_t now_ms)
{
    struct vacancy *v = &m->vacancy;
    if (!m->c->seq.host.has_state || m->c->seq.host.phase != HOST_LIVE || now_ms < v->look_ms) return;
    const struct dsdn_state *s = host_state(&m->c->seq.host);
    uint64_t epoch = dsdn_head(s)->authority_epoch;
    bool sits = dsdn_committee_seated(s, epoch, m->key.public_key);
    v->look_ms = now_ms + look_interval(s);
    m->lacks_share = sits && !dsdn_seats_view(m->seats).members;
    if (!sits || dsdn_protocol_is_outdated(dsdn_head(s)->version) || !DSDN_SETTING(s, rotation)) {
        v->cnt = 0;
        return;
    }
    ping_candidates(m, s, now_ms);
    const char *why = reason(m, s);
    if (why && !v->asks)
        dsdn_line(m->c->seq.lines, DSDN_INFO, "committee", "asking for an early ceremony: %s", why);
    v->asks = why != NULL;
    dsdn_applicant_request(m->applicant, v->asks ? epoch + 1 : 0);
}
