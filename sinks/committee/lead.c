#include "sinks/committee/lead.h"

#include "sinks/committee/peers.h"
#include "sinks/committee/stand.h"

#include <stdlib.h>

enum {
    GRACE_MS = 100,   /* once enough members answered, so long for others who did the last time */
    COMMIT_MS = 2000, /* for enough commitments */
    SIGN_MS = 1000,   /* for a partial signature: its seat syncs a disk */
    SOON_MS = 10,     /* before a member is asked again where it stands, and each time twice as long ... */
    AGAIN_MS = 100,   /* ... up to there; before it gets again what is proposed */
    LOST_MS = 500,    /* before one that was away is asked again */
    LOOK_MS = 250,    /* before all are asked again where they stand */
    SHUN_MS = 60000,  /* who committed and did not sign well signs only where others are too few */
    SLOW_MS = 5000    /* likewise who was not ready when a few were asked */
};

/* A member in one session. */
struct peer {
    struct dsdn_peer *known;
    enum { SKIPPED, DUE, ASKED, ANSWERED, GONE } reply; /* in this phase */
    uint64_t again_ms;                                  /* DUE: not before */
    uint32_t soon_ms;                                   /* the pause before that */
    bool able, out;                             /* may sign what is proposed; failed to in this session */
    uint32_t order;                             /* of its commitment, from 1 */
    bool signs;                                 /* it is one of the signers */
    uint8_t signer[DSDN_MEMBER_SIGNER_LEN];     /* its line in the list of SIGN */
    uint8_t partial[DSDN_MEMBER_HEAD_LEN + 64]; /* its PARTIAL */
    struct dsdn_buffer stand;                   /* the body of its STANDS */
};

struct session {
    uint32_t id; /* 0: free */
    enum phase { LOOKING, COMMITTING, SIGNING, OVER } phase;
    uint32_t serial; /* of the phase: what was asked before it is of no use any more */
    uint64_t begun_ms, phase_ms;
    uint64_t expired_below; /* a batch with a lower da_origin can no longer be included */
    uint32_t grace_ms; /* for late answers to LOOK; it doubles while the early ones are not enough */
    struct dsdn_members members;
    struct peer *peers;
    uint32_t self; /* this member's place: it is asked last, so that the others work meanwhile */
    struct dsdn_lead_work work;
    struct dsdn_buffer body, list; /* what is proposed; the signers */
    struct dsdn_signing about;
    uint8_t head[DSDN_MEMBER_HEAD_LEN]; /* of the question of this phase */
    uint32_t commitments;
    bool good;
    uint8_t signature[64];
    struct dsdn_error why;
};

struct dsdn_lead {
    struct dsdn_lead_options options;
    struct session sessions[DSDN_LEAD_SESSIONS];
    struct session *given; /* by dsdn_lead_ended */
    uint32_t ids, serials;
    struct dsdn_peers known;
};

struct dsdn_lead *dsdn_lead_new(const struct dsdn_lead_options *options)
{
    struct dsdn_lead *l = calloc(1, sizeof *l);
    if (l) l->options = *options;
    return l;
}

bool dsdn_lead_shuns(const struct dsdn_lead *l, const uint8_t key[32], uint64_t now_ms)
{
    return dsdn_peers_shun(&l->known, key, now_ms);
}

void dsdn_lead_few(const struct dsdn_lead *l, const struct dsdn_members *members, uint64_t now_ms, struct dsdn_members *few)
{
    uint32_t self = dsdn_members_by_key(members, l->options.key->public_key) % members->cnt;
    *few = *members;
    few->cnt = 0;
    few->list[few->cnt++] = members->list[self];
    for (int shunned = 0; shunned < 2; shunned++)
        for (uint32_t n = 1; n < members->cnt && few->cnt < members->threshold; n++) {
            const struct dsdn_member *m = &members->list[(self + n) % members->cnt];
            if (dsdn_lead_shuns(l, m->key, now_ms) == shunned) few->list[few->cnt++] = *m;
        }
}

/* ---- phases ---- */

static void end(struct session *s)
{
    for (uint32_t i = 0; s->peers && i < s->members.cnt; i++) dsdn_buffer_free(&s->peers[i].stand);
    free(s->peers);
    dsdn_buffer_free(&s->body);
    dsdn_buffer_free(&s->list);
    *s = (struct session){.id = 0};
}

void dsdn_lead_free(struct dsdn_lead *l)
{
    for (uint32_t i = 0; l && i < DSDN_LEAD_SESSIONS; i++) end(&l->sessions[i]);
    free(l);
}

static uint32_t count(const struct session *s, int reply)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < s->members.cnt; i++) cnt += (int)s->peers[i].reply == reply;
    return cnt;
}

/* Begins a phase: its question, and who gets it, in after_ms. */
static void enter(struct dsdn_lead *l, struct session *s, enum phase phase, uint64_t now_ms,
                  uint32_t after_ms)
{
    static const enum dsdn_member_kind kinds[] = {DSDN_MEMBER_LOOK, DSDN_MEMBER_COMMIT, DSDN_MEMBER_SIGN};
    s->phase = phase;
    s->phase_ms = now_ms + after_ms;
    s->serial = ++l->serials;
    if (phase == COMMITTING) {
        s->about.attempt++;
        s->commitments = 0;
    }
    for (uint32_t i = 0; i < s->members.cnt; i++) {
        struct peer *p = &s->peers[i];
        if (phase == LOOKING) p->out = false;
        bool asked = phase == SIGNING ? p->signs : !p->out && (phase == LOOKING || p->able);
        p->reply = asked ? DUE : SKIPPED;
        p->again_ms = now_ms + after_ms;
        p->soon_ms = phase == LOOKING ? SOON_MS : AGAIN_MS;
        if (phase == COMMITTING) p->order = 0;
    }
    struct dsdn_member_message ask = {.kind = kinds[phase], .from = s->about.leader, .about = s->about};
    if (phase != LOOKING)
        ask.body = phase == SIGNING ? (struct dsdn_view){s->list.bytes, s->list.len}
                                    : (struct dsdn_view){s->body.bytes, s->body.len};
    memcpy(ask.genesis, l->options.genesis, 32);
    dsdn_member_write(&ask, l->options.key, s->head);
    if (phase == COMMITTING)
        dsdn_member_record_add(l->options.record, (struct dsdn_view){s->head, sizeof s->head}, ask.body);
}

static void over(struct session *s, bool good)
{
    s->phase = OVER;
    s->good = good;
}

/* One of a few did not sign: others are asked next time. */
static void too_few(struct session *s, uint64_t now_ms)
{
    for (uint32_t i = 0; i < s->members.cnt; i++) {
        const struct peer *p = &s->peers[i];
        p->known->away |= p->reply == ASKED;
        if (i != s->self && p->reply != ANSWERED && p->known->shunned_ms < now_ms + SLOW_MS)
            p->known->shunned_ms = now_ms + SLOW_MS;
    }
    if (!s->why.code) dsdn_fail(&s->why, DSDN_E_AGAIN, "a member did not sign");
    over(s, false);
}

/* Too few are left: all of them are asked anew. */
static void begin_again(struct dsdn_lead *l, struct session *s, uint64_t now_ms, uint32_t after_ms)
{
    for (uint32_t i = 0; i < s->members.cnt; i++) {
        s->peers[i].out = false;
        if (!s->work.look) s->peers[i].able = true;
    }
    enter(l, s, s->work.look ? LOOKING : COMMITTING, now_ms, after_ms);
}

static void try_without(struct dsdn_lead *l, struct session *s, uint64_t now_ms)
{
    uint32_t left = 0;
    for (uint32_t i = 0; i < s->members.cnt; i++) left += s->peers[i].able && !s->peers[i].out;
    if (s->work.few)
        over(s, false);
    else if (left >= s->members.threshold)
        enter(l, s, COMMITTING, now_ms, 0);
    else
        begin_again(l, s, now_ms, AGAIN_MS);
}

/* ---- LOOK ---- */

/* A holder may withhold the batch that another one sends. */
static void fill_withheld(struct dsdn_stand *stand, const struct dsdn_stand *stands, uint32_t cnt)
{
    for (uint32_t i = 0; stand->state == DSDN_STAND_HOLDS && !stand->batch.len && i < cnt; i++)
        if (stands[i].heard && dsdn_equal32(stands[i].digest, stand->digest)) stand->batch = stands[i].batch;
}

/* A member that holds another batch than the leader's is of use only if somebody sent that batch, and it has not expired.  A member that
 * has stopped reading the DA layer holds an expired batch forever. */
static bool is_usable(const struct session *s, const struct dsdn_stand *stand)
{
    struct dsdn_batch batch;
    if (stand->state != DSDN_STAND_HOLDS || dsdn_equal32(stand->digest, s->work.digest)) return true;
    return stand->batch.len && !dsdn_batch_decode(stand->batch.bytes, stand->batch.len, &batch, NULL) &&
           batch.header.origin.height >= s->expired_below;
}

/* Finds out which batch has to be proposed, and who can sign it.  False: nobody knows yet. */
static bool choose(struct dsdn_lead *l, struct session *s)
{
    struct dsdn_stand stands[DSDN_FROST_MEMBERS_MAX];
    bool proven[DSDN_FROST_MEMBERS_MAX] = {false};
    for (uint32_t i = 0; i < s->members.cnt; i++) {
        struct dsdn_view body = {s->peers[i].stand.bytes, s->peers[i].stand.len};
        if (s->peers[i].reply != ANSWERED || !dsdn_stand_read(&s->about, body, &stands[i]))
            stands[i] = (struct dsdn_stand){.heard = false};
    }
    for (uint32_t i = 0; i < s->members.cnt; i++) {
        fill_withheld(&stands[i], stands, s->members.cnt);
        if (!is_usable(s, &stands[i])) stands[i] = (struct dsdn_stand){.heard = false};
        proven[i] = stands[i].state == DSDN_STAND_HOLDS &&
                    dsdn_stand_proven(&s->members, l->options.genesis, &stands[i]);
    }
    int who = dsdn_stand_choose(&s->members, dsdn_stand_needed(&s->members, s->work.sequence), stands, proven,
                                s->work.digest, s->work.height);
    if (who == DSDN_STAND_NONE) return false;
    if (who >= 0) { /* what another leader began comes first */
        struct dsdn_batch batch;
        struct dsdn_view found = stands[who].batch;
        struct dsdn_buffer copy = {NULL, 0, 0};
        if (dsdn_batch_decode(found.bytes, found.len, &batch, NULL) ||
            dsdn_buffer_add(&copy, found.bytes, found.len, &s->why))
            return false;
        dsdn_buffer_free(&s->body);
        s->body = copy;
        s->work.height = batch.header.origin.height;
        memcpy(s->work.digest, stands[who].digest, 32);
        memcpy(s->about.digest, stands[who].digest, 32);
    }
    for (uint32_t i = 0; i < s->members.cnt; i++)
        s->peers[i].able = dsdn_stand_can(&stands[i], s->work.digest, s->work.height);
    return true;
}

static void look_on(struct dsdn_lead *l, struct session *s, uint64_t now_ms)
{
    bool waits = false;
    for (uint32_t i = 0; i < s->members.cnt; i++) {
        const struct peer *p = &s->peers[i];
        waits = waits || (!p->known->away && (p->reply == ASKED || (p->reply == DUE && now_ms >= p->again_ms)));
    }
    if (count(s, ANSWERED) < dsdn_stand_needed(&s->members, s->work.sequence) ||
        (waits && now_ms < s->phase_ms + s->grace_ms))
        return;
    for (uint32_t i = 0; i < s->members.cnt; i++)
        s->peers[i].known->away |= s->peers[i].reply == ASKED;
    if (choose(l, s)) {
        enter(l, s, COMMITTING, now_ms, 0);
        return;
    }
    if (count(s, ASKED) && s->grace_ms < COMMIT_MS) s->grace_ms *= 2;
    enter(l, s, LOOKING, now_ms, LOOK_MS);
}

/* ---- COMMIT ---- */

/* The first who committed sign; those who failed of late only where there are no others. */
static void pick_signers(struct session *s, uint64_t now_ms)
{
    uint32_t left = s->members.threshold;
    for (uint32_t i = 0; i < s->members.cnt; i++) s->peers[i].signs = false;
    for (int shunned = 0; shunned < 2; shunned++)
        for (uint32_t order = 1; left && order <= s->commitments; order++)
            for (uint32_t i = 0; i < s->members.cnt; i++) {
                if (s->peers[i].order != order || (now_ms < s->peers[i].known->shunned_ms) != shunned) continue;
                s->peers[i].signs = true;
                left--;
            }
}

/* Their list, by share index. */
static bool list_signers(struct session *s)
{
    uint32_t from = 0;
    s->list.len = 0;
    for (uint32_t cnt = 0; cnt < s->members.threshold; cnt++) {
        const struct peer *next = NULL;
        for (uint32_t i = 0; i < s->members.cnt; i++) {
            const struct peer *p = &s->peers[i];
            if (p->signs && dsdn_load16(p->signer) > from &&
                (!next || dsdn_load16(p->signer) < dsdn_load16(next->signer)))
                next = p;
        }
        if (!next || dsdn_buffer_add(&s->list, next->signer, sizeof next->signer, &s->why)) return false;
        from = dsdn_load16(next->signer);
    }
    return true;
}

static void commit_on(struct dsdn_lead *l, struct session *s, uint64_t now_ms)
{
    uint32_t threshold = s->members.threshold, open = 0, coming = 0, good = 0;
    for (uint32_t i = 0; i < s->members.cnt; i++) {
        const struct peer *p = &s->peers[i];
        bool asked = p->reply == DUE || p->reply == ASKED;
        open += asked;
        coming += asked && !p->known->away;
        good += p->reply == ANSWERED && now_ms >= p->known->shunned_ms;
    }
    if (good >= threshold || (s->commitments >= threshold && (!coming || now_ms >= s->phase_ms + GRACE_MS))) {
        pick_signers(s, now_ms);
        if (list_signers(s)) enter(l, s, SIGNING, now_ms, 0);
    } else if (s->work.few) {
        if (s->commitments + open < threshold) too_few(s, now_ms);
    } else if (s->commitments + open < threshold || now_ms >= s->phase_ms + COMMIT_MS) {
        begin_again(l, s, now_ms, AGAIN_MS);
    }
}

/* ---- SIGN ---- */

static void convict(struct dsdn_lead *l, struct session *s, uint32_t place, uint64_t now_ms)
{
    struct dsdn_buffer sign = {NULL, 0, 0};
    s->peers[place].out = true;
    s->peers[place].known->shunned_ms = now_ms + SHUN_MS;
    dsdn_member_record_add(l->options.record, (struct dsdn_view){s->head, sizeof s->head},
                           (struct dsdn_view){s->list.bytes, s->list.len});
    if (l->options.lied && !dsdn_buffer_add(&sign, s->head, sizeof s->head, NULL) &&
        !dsdn_buffer_add(&sign, s->list.bytes, s->list.len, NULL))
        l->options.lied(l->options.self, s->members.list[place].id, (struct dsdn_view){sign.bytes, sign.len},
                        (struct dsdn_view){s->peers[place].partial, sizeof s->peers[place].partial});
    dsdn_buffer_free(&sign);
}

/* dsdn_frost_begin for the list of signers.  *session points into `signers`. */
static bool open_list(const struct session *s, struct dsdn_frost_commitment *signers,
                      struct dsdn_frost_session *session, uint16_t *culprit)
{
    uint32_t cnt = (uint32_t)(s->list.len / DSDN_MEMBER_SIGNER_LEN);
    for (uint32_t i = 0; i < cnt; i++) {
        const uint8_t *line = s->list.bytes + (size_t)i * DSDN_MEMBER_SIGNER_LEN;
        signers[i].id = dsdn_load16(line);
        memcpy(signers[i].hiding, line + 2, 32);
        memcpy(signers[i].binding, line + 34, 32);
    }
    return dsdn_frost_begin(session, s->members.group_key, s->about.digest, 32, signers, cnt, culprit);
}

static void finish(struct dsdn_lead *l, struct session *s, uint64_t now_ms)
{
    struct dsdn_frost_commitment signers[DSDN_FROST_MEMBERS_MAX];
    struct dsdn_frost_session session;
    uint8_t shares[DSDN_FROST_MEMBERS_MAX][32], partials[DSDN_FROST_MEMBERS_MAX][32];
    uint16_t culprit = 0;
    for (size_t i = 0; i < s->list.len / DSDN_MEMBER_SIGNER_LEN; i++) {
        uint32_t place =
            dsdn_members_place(&s->members, dsdn_load16(s->list.bytes + i * DSDN_MEMBER_SIGNER_LEN));
        memcpy(shares[i], s->members.list[place].share, 32);
        memcpy(partials[i], s->peers[place].partial + DSDN_MEMBER_HEAD_LEN, 32);
    }
    if (open_list(s, signers, &session, &culprit) &&
        dsdn_frost_aggregate(&session, shares[0], partials[0], s->signature, &culprit)) {
        over(s, true);
    } else if (culprit) {
        convict(l, s, dsdn_members_place(&s->members, culprit), now_ms);
        try_without(l, s, now_ms);
    } else {
        dsdn_fail(&s->why, DSDN_E_SIGNATURE, "the members' public shares do not match their group key");
        over(s, false);
    }
}

/* Honest members refuse a list with an invalid commitment, so only its author has failed. */
static void blame_invalid_commitment(struct session *s)
{
    struct dsdn_frost_commitment signers[DSDN_FROST_MEMBERS_MAX];
    struct dsdn_frost_session session;
    uint16_t culprit = 0;
    if (open_list(s, signers, &session, &culprit) || !culprit) return;
    for (uint32_t i = 0; i < s->members.cnt; i++)
        s->peers[i].reply = s->members.list[i].id == culprit ? GONE : SKIPPED;
}

static void sign_on(struct dsdn_lead *l, struct session *s, uint64_t now_ms)
{
    bool late = now_ms >= s->phase_ms + SIGN_MS, lacks = false;
    if (count(s, GONE)) blame_invalid_commitment(s);
    for (uint32_t i = 0; i < s->members.cnt; i++) {
        struct peer *p = &s->peers[i];
        if (late && p->reply == ASKED) {
            p->reply = GONE;
            p->known->away = true;
        }
        if (p->reply != GONE) continue;
        p->out = lacks = true;
        p->known->shunned_ms = now_ms + SHUN_MS;
    }
    if (lacks)
        try_without(l, s, now_ms);
    else if (count(s, ANSWERED) == s->members.threshold)
        finish(l, s, now_ms);
}

static void go_on(struct dsdn_lead *l, struct session *s, uint64_t now_ms)
{
    static void (*const phases[])(struct dsdn_lead *, struct session *, uint64_t) = {look_on, commit_on,
                                                                                     sign_on};
    if (!s->id || s->phase == OVER) return;
    if (now_ms < s->work.until_ms) {
        phases[s->phase](l, s, now_ms);
        return;
    }
    if (s->work.few) {
        too_few(s, now_ms);
        return;
    }
    if (!s->why.code)
        dsdn_fail(&s->why, DSDN_E_AGAIN, "fewer than %u members were ready in time",
                  dsdn_stand_needed(&s->members, s->work.sequence));
    over(s, false);
}

/* ---- the caller's side ---- */

int dsdn_lead_begin(struct dsdn_lead *l, const struct dsdn_members *members,
                    const struct dsdn_lead_work *work, uint64_t now_ms, uint32_t *id,
                    struct dsdn_error *error)
{
    struct session *s = l->sessions;
    while (s < l->sessions + DSDN_LEAD_SESSIONS && s->id) s++;
    if (s == l->sessions + DSDN_LEAD_SESSIONS)
        return dsdn_fail(error, DSDN_E_AGAIN, "%u signing sessions are already in progress", DSDN_LEAD_SESSIONS);
    struct peer *peers = calloc(members->cnt, sizeof *peers);
    if (!peers || dsdn_buffer_add(&s->body, work->body.bytes, work->body.len, error)) {
        free(peers);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a signature of %u members", members->cnt);
    }
    s->id = *id = ++l->ids;
    s->members = *members;
    s->peers = peers;
    s->self = dsdn_members_by_key(members, l->options.key->public_key) % members->cnt;
    s->work = *work;
    s->begun_ms = now_ms;
    s->grace_ms = GRACE_MS;
    s->expired_below = work->height > work->lag_max ? work->height - work->lag_max : 0;
    s->why = (struct dsdn_error)DSDN_ERROR_INIT;
    s->about = (struct dsdn_signing){.subject = (uint8_t)work->subject,
                                     .leader = members->list[s->self].id,
                                     .epoch = members->epoch,
                                     .sequence = work->sequence,
                                     .view = work->view};
    memcpy(s->about.digest, work->digest, 32);
    for (uint32_t i = 0; i < members->cnt; i++) peers[i].known = dsdn_peers_meet(&l->known, members->list[i].key, s->id);
    begin_again(l, s, now_ms, 0);
    return DSDN_OK;
}

void dsdn_lead_stop(struct dsdn_lead *l, uint32_t id)
{
    for (uint32_t i = 0; id && i < DSDN_LEAD_SESSIONS; i++) {
        if (l->sessions[i].id != id) continue;
        if (l->given == &l->sessions[i]) l->given = NULL;
        end(&l->sessions[i]);
    }
}

bool dsdn_lead_next(struct dsdn_lead *l, uint64_t now_ms, struct dsdn_lead_out *out)
{
    for (uint32_t i = 0; i < DSDN_LEAD_SESSIONS; i++) {
        struct session *s = &l->sessions[i];
        go_on(l, s, now_ms);
        for (uint32_t n = 1; s->id && s->phase != OVER && n <= s->members.cnt; n++) {
            uint32_t k = (s->self + n) % s->members.cnt;
            struct peer *p = &s->peers[k];
            if (p->reply != DUE || now_ms < p->again_ms) continue;
            p->reply = ASKED;
            *out = (struct dsdn_lead_out){.member = k,
                                          .key = s->members.list[k].key,
                                          .tag = (uint64_t)s->serial << 32 | (uint64_t)i << 16 |
                                                 (uint64_t)(p->known - l->known.list) << 8 | k,
                                          .head = {s->head, sizeof s->head}};
            if (s->phase == COMMITTING) out->body = (struct dsdn_view){s->body.bytes, s->body.len};
            if (s->phase == SIGNING) out->body = (struct dsdn_view){s->list.bytes, s->list.len};
            return true;
        }
    }
    return false;
}

/* Whose answer it is; NULL: it comes too late.  A tag is the phase, the session, who is known, the place in the list. */
static struct peer *peer_of(struct dsdn_lead *l, uint64_t tag, struct session **session)
{
    uint32_t slot = (uint32_t)(tag >> 16 & 0xffff), place = (uint32_t)(tag & 0xff);
    struct session *s = *session = slot < DSDN_LEAD_SESSIONS ? &l->sessions[slot] : NULL;
    bool there = s && s->id && s->phase != OVER && s->serial == tag >> 32 && place < s->members.cnt;
    return there && s->peers[place].reply == ASKED ? &s->peers[place] : NULL;
}

/* Takes what was asked for; false: it is something else. */
static bool take(struct session *s, struct peer *p, const struct dsdn_member_message *m)
{
    if (s->phase == LOOKING && m->kind == DSDN_MEMBER_STANDS) {
        p->stand.len = 0;
        return !dsdn_buffer_add(&p->stand, m->body.bytes, m->body.len, &s->why);
    }
    if (s->phase == COMMITTING && m->kind == DSDN_MEMBER_COMMITTED && m->body.len == 64) {
        p->order = ++s->commitments;
        dsdn_store16(p->signer, m->from);
        memcpy(p->signer + 2, m->body.bytes, 64);
        memcpy(p->signer + 66, m->head + DSDN_MEMBER_HEAD_LEN - 64, 64);
        return true;
    }
    bool partial = s->phase == SIGNING && m->kind == DSDN_MEMBER_PARTIAL && m->body.len == 64;
    if (partial && dsdn_equal32(m->body.bytes + 32, s->head + 100)) { /* for this very list of signers */
        memcpy(p->partial, m->head, DSDN_MEMBER_HEAD_LEN + 64);
        return true;
    }
    return false;
}

void dsdn_lead_hear(struct dsdn_lead *l, uint64_t tag, struct dsdn_view message, uint64_t now_ms)
{
    struct session *s;
    struct dsdn_member_message m;
    struct peer *p = peer_of(l, tag, &s);
    l->known.list[tag >> 8 & 0xff].away = false; /* late, or not */
    /* Also what comes too late to be of use speaks against who signs something else. */
    if (message.len == sizeof p->partial && message.bytes[5] == DSDN_MEMBER_PARTIAL)
        dsdn_member_record_add(l->options.record, message, (struct dsdn_view){NULL, 0});
    if (!p) return;
    const struct dsdn_member *member = &s->members.list[tag & 0xff];
    if (dsdn_member_read(message.bytes, message.len, &m, &s->why) || m.from != member->id ||
        !dsdn_equal32(m.genesis, l->options.genesis) || !dsdn_signing_same(&m.about, &s->about) ||
        !dsdn_member_said(&m, member->key)) {
        dsdn_lead_lost(l, tag, now_ms); /* as good as none */
        return;
    }
    if (take(s, p, &m)) {
        p->reply = ANSWERED;
    } else {
        if (m.kind == DSDN_MEMBER_WAITS || m.kind == DSDN_MEMBER_REFUSED)
            dsdn_fail(&s->why, DSDN_E_AGAIN, "member %u: %.*s", m.from,
                      m.body.len < 300 ? (int)m.body.len : 300, (const char *)m.body.bytes);
        bool again = s->phase == LOOKING || (s->phase == COMMITTING && m.kind == DSDN_MEMBER_WAITS);
        p->reply = again ? DUE : GONE;
        p->again_ms = now_ms + p->soon_ms;
        p->soon_ms = 2 * p->soon_ms < AGAIN_MS ? 2 * p->soon_ms : AGAIN_MS;
    }
    go_on(l, s, now_ms);
}

void dsdn_lead_lost(struct dsdn_lead *l, uint64_t tag, uint64_t now_ms)
{
    struct session *s;
    struct peer *p = peer_of(l, tag, &s);
    if (!p) return;
    p->known->away = true;
    p->reply = s->phase == LOOKING ? DUE : GONE;
    p->again_ms = now_ms + LOST_MS;
    go_on(l, s, now_ms);
}

bool dsdn_lead_ended(struct dsdn_lead *l, uint64_t now_ms, struct dsdn_lead_end *out)
{
    if (l->given) end(l->given);
    l->given = NULL;
    for (uint32_t i = 0; i < DSDN_LEAD_SESSIONS; i++) {
        struct session *s = &l->sessions[i];
        go_on(l, s, now_ms);
        if (!s->id || s->phase != OVER) continue;
        *out = (struct dsdn_lead_end){.id = s->id,
                                      .good = s->good,
                                      .work = s->work,
                                      .attempts = s->about.attempt,
                                      .ms = now_ms - s->begun_ms,
                                      .why = s->why};
        out->work.body = (struct dsdn_view){s->body.bytes, s->body.len};
        memcpy(out->signature, s->signature, 64);
        l->given = s;
        return true;
    }
    return false;
}
