#include "adapters/fallback/certify.h"

#include "adapters/fallback/clocks.h"
#include "log/fork_choice.h"
#include "log/witness_clock.h"
#include "net/backoff.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    WAIT_MS = 200,      /* after an answer that says: not yet */
    REFUSED_MS = 5000,  /* after one that says: no */
    LOST_MS = 500,      /* after none at all; doubled each time, up to ... */
    LOST_MOST_MS = 10000,
    PRESENT_MS = 90000,
    COMPARE_MS = 30000, /* between newest batches that are sent along */
    VAIN_MS = 4000,     /* a pause that only who gives nothing of use comes to */
    READ_MS = 1000      /* so long one member alone is read from; then another one is asked, too */
};

struct member {
    struct dsdn_certify_member seen;
    enum dsdn_witness_ask asked; /* 0: nothing is under way */
    uint64_t again_ms, lost_ms, asked_ms;
    uint64_t clock_ms; /* its Unix time at seen.heard_ms */
    uint64_t lacks; /* UINT64_MAX, or what it waits for and nobody has a certificate of */
    uint64_t compared_ms;       /* when its newest batch was asked for */
    uint64_t read_from, read_ms; /* what it was asked for last, and when; 0: nothing yet */
    uint64_t pause_ms;           /* before it is asked for the same again */
    bool reads;                  /* what it was asked for are batches */
    bool gave;                   /* a certified batch came */
    bool signed_it; /* the batch that was begun */
    uint32_t set;   /* and digest: what it was asked to sign last */
    uint8_t digest[32];
    bool approves; /* what it was asked to approve last is the present petition */
};

struct dsdn_certify {
    struct dsdn_certify_options options;
    struct member members[DSDN_CERTIFY_MEMBERS];
    uint32_t turn;
    uint64_t have;
    bool bring;
    uint32_t look_ms;
    uint64_t reading_ms;     /* when a member was asked last for what the caller lacks; 0: it has answered ... */
    uint32_t reader;         /* ... which one it was ... */
    struct dsdn_buffer read; /* ... and what a member sent ... */
    uint32_t read_by;        /* ... which one it was */

    uint8_t *batch; /* the one that was begun; NULL: none */
    size_t len;
    uint64_t sequence;
    uint8_t hash[32], digest[32];
    uint32_t set, cnt;
    uint8_t percent;
    uint8_t *keys, *signatures; /* of the set's members; 32 and 64 bytes each */
    bool *given;

    struct dsdn_certify_petition petition; /* self NULL: none */
    struct dsdn_buffer earlier;
    uint8_t head[DSDN_WITNESS_ASK_LEN];
};

struct dsdn_certify *dsdn_certify_new(const struct dsdn_certify_options *options)
{
    struct dsdn_certify *c = calloc(1, sizeof *c);
    if (!c) return NULL;
    c->options = *options;
    if (c->options.members > DSDN_CERTIFY_MEMBERS) c->options.members = DSDN_CERTIFY_MEMBERS;
    for (uint32_t i = 0; i < c->options.members; i++) c->members[i].lacks = UINT64_MAX;
    return c;
}

static void give_up(struct dsdn_certify *c)
{
    free(c->batch);
    free(c->keys);
    free(c->signatures);
    free(c->given);
    c->batch = c->keys = c->signatures = NULL;
    c->given = NULL;
    c->cnt = 0;
}

void dsdn_certify_free(struct dsdn_certify *c)
{
    if (!c) return;
    give_up(c);
    dsdn_buffer_free(&c->earlier);
    dsdn_buffer_free(&c->read);
    free(c);
}

int dsdn_certify_begin(struct dsdn_certify *c, const struct dsdn_batch *batch, uint32_t id,
                       const struct dsdn_signer_set *set, struct dsdn_error *error)
{
    if (c->batch && dsdn_equal32(c->hash, batch->hash) && c->set == id) return DSDN_OK;
    give_up(c);
    c->batch = malloc(batch->len);
    c->keys = malloc(32 * (size_t)set->count);
    c->signatures = malloc(64 * (size_t)set->count);
    c->given = calloc(set->count, sizeof *c->given);
    if (!c->batch || !c->keys || !c->signatures || !c->given) {
        give_up(c);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory to certify a batch");
    }
    memcpy(c->batch, batch->bytes, batch->len);
    memcpy(c->keys, set->members, 32 * (size_t)set->count);
    memcpy(c->hash, batch->hash, 32);
    c->len = batch->len;
    c->sequence = batch->header.sequence;
    c->set = id;
    c->cnt = set->count;
    c->percent = set->percent;
    dsdn_certificate_message(c->options.genesis, id, c->sequence, c->hash, c->digest);
    for (uint32_t i = 0; i < c->options.members; i++) {
        struct member *m = &c->members[i];
        m->signed_it = false;
        if (!m->lost_ms) m->again_ms = 0;
    }
    return DSDN_OK;
}

void dsdn_certify_end(struct dsdn_certify *c)
{
    give_up(c);
}

struct dsdn_view dsdn_certify_batch(const struct dsdn_certify *c)
{
    return (struct dsdn_view){c->batch, c->batch ? c->len : 0};
}

void dsdn_certify_have(struct dsdn_certify *c, uint64_t next, bool bring, uint32_t look_ms)
{
    for (uint32_t i = 0; look_ms < c->look_ms && i < c->options.members; i++) {
        struct member *m = &c->members[i]; /* nobody waits for the end of a longer pause */
        if (!m->lost_ms) m->again_ms = 0;
        m->read_ms = 0;
    }
    c->have = next;
    c->bring = bring;
    c->look_ms = look_ms;
}

bool dsdn_certify_read(struct dsdn_certify *c, struct dsdn_view *batches)
{
    *batches = (struct dsdn_view){c->read.bytes, c->read.len};
    c->read.len = 0;
    return batches->len != 0;
}

void dsdn_certify_blame(struct dsdn_certify *c, const char *why)
{
    struct dsdn_certify_member *m = &c->members[c->read_by].seen;
    m->lies++;
    dsdn_fail(&m->trouble, DSDN_E_SIGNATURE, "it sent an invalid batch: %.300s", why);
}

void dsdn_certify_petition(struct dsdn_certify *c, const struct dsdn_certify_petition *petition)
{
    c->petition = petition ? *petition : (struct dsdn_certify_petition){.self = NULL};
    for (uint32_t i = 0; i < c->options.members; i++) c->members[i].approves = false;
}

/* ---- asking ---- */

static bool say(struct dsdn_certify *c, uint32_t number, enum dsdn_witness_ask ask, uint64_t from,
                struct dsdn_view body, struct dsdn_certify_out *out)
{
    struct dsdn_asked asked = {.ask = ask, .from = from};
    memcpy(asked.genesis, c->options.genesis, 32);
    dsdn_asked_encode(&asked, c->head);
    c->members[number].asked = ask;
    *out = (struct dsdn_certify_out){number, {c->head, sizeof c->head}, body, ask};
    return true;
}

/* Does nobody give batches now?  Who is slow or silent keeps no other from it. */
static bool is_idle(const struct dsdn_certify *c, uint64_t now_ms)
{
    return !c->read.len && (!c->reading_ms || now_ms >= c->reading_ms + READ_MS);
}

static void reads(struct dsdn_certify *c, uint32_t number, uint64_t now_ms)
{
    c->members[number].reads = true;
    c->reader = number;
    c->reading_ms = now_ms;
}

/* Is it time to read what this member has beyond the caller?  One whose answer was of no use is asked for the same ever
 * more seldom: it lies, or what it has is on the primary, which is being read. */
static bool is_worth_reading(const struct dsdn_certify *c, const struct member *m, uint64_t now_ms)
{
    if (m->seen.next <= c->have) return false;
    return !m->read_ms || (m->gave && m->read_from != c->have) || now_ms >= m->read_ms + m->pause_ms;
}

static bool read_from(struct dsdn_certify *c, uint32_t number, uint64_t now_ms, struct dsdn_certify_out *out)
{
    struct member *m = &c->members[number];
    uint64_t most = c->look_ms > LOST_MOST_MS ? c->look_ms : LOST_MOST_MS;
    m->pause_ms = backoff_next(m->read_ms && m->read_from == c->have ? m->pause_ms : 0, c->look_ms, most);
    m->read_from = c->have;
    m->read_ms = now_ms;
    reads(c, number, now_ms);
    return say(c, number, DSDN_ASK_READ, c->have, (struct dsdn_view){NULL, 0}, out);
}

/* What this member needs next. */
static bool ask(struct dsdn_certify *c, uint32_t number, uint64_t now_ms, struct dsdn_certify_out *out)
{
    struct member *m = &c->members[number];
    bool wants = c->batch && !m->signed_it;
    uint64_t end = c->bring ? c->have : 0;
    if (c->batch && c->sequence > end) end = c->sequence;
    m->lacks = UINT64_MAX;
    if (!m->seen.known) { /* how far is it?  Its newest batch comes along, to be compared. */
        bool sample = is_idle(c, now_ms) && (!m->compared_ms || now_ms >= m->compared_ms + COMPARE_MS);
        if (sample) reads(c, number, now_ms);
        if (sample) m->compared_ms = now_ms;
        return say(c, number, DSDN_ASK_READ, !sample ? UINT64_MAX : c->have ? c->have - 1 : 0,
                   (struct dsdn_view){NULL, 0}, out);
    }
    const bool has_more = is_worth_reading(c, m, now_ms);
    if (has_more && is_idle(c, now_ms)) return read_from(c, number, now_ms, out);
    if (m->seen.next < end && !(wants && c->sequence == m->seen.next)) {
        if (c->options.earlier(c->options.self, m->seen.next, &c->earlier))
            return say(c, number, DSDN_ASK_KEEP, 0, (struct dsdn_view){c->earlier.bytes, c->earlier.len}, out);
        if (c->bring && m->seen.next < c->have) m->lacks = m->seen.next; /* the primary has it, and may bring it */
        if (!wants || c->sequence > m->seen.next) {
            m->again_ms = now_ms + WAIT_MS;
            m->seen.known = false; /* it is asked how far it is */
            return false;
        }
    }
    if (wants) {
        m->set = c->set;
        memcpy(m->digest, c->digest, 32);
        return say(c, number, DSDN_ASK_SIGN, 0, (struct dsdn_view){c->batch, c->len}, out);
    }
    if (has_more) { /* It waits for its turn.  After a whole pause, a member with nothing of use could be first again. */
        m->again_ms = now_ms + WAIT_MS;
        return false;
    }
    m->again_ms = now_ms + c->look_ms;
    m->seen.known = false;
    return false;
}

bool dsdn_certify_next(struct dsdn_certify *c, uint64_t now_ms, struct dsdn_certify_out *out)
{
    for (uint32_t i = 0; i < c->options.members; i++) {
        uint32_t number = (c->turn + i) % c->options.members;
        struct member *m = &c->members[number];
        bool wanted = c->petition.self && m->seen.heard_ms && !m->lost_ms && c->petition.wants(c->petition.self, m->seen.key);
        if (m->asked || (!wanted && (now_ms < m->again_ms || !ask(c, number, now_ms, out)))) continue;
        if (wanted)
            say(c, number, DSDN_ASK_APPROVE, 0, (struct dsdn_view){c->petition.bundle->bytes, c->petition.bundle->len}, out);
        m->approves = wanted;
        c->turn = number + 1;
        m->asked_ms = now_ms;
        return true;
    }
    return false;
}

/* ---- answers ---- */

/* Its answer is there, or none comes; true: it had to give batches. */
static bool has_read(struct dsdn_certify *c, uint32_t number)
{
    bool read = c->members[number].reads;
    c->members[number].reads = false;
    if (read && c->reader == number) c->reading_ms = 0;
    return read;
}

/* What a member says of a bundle says nothing about batches. */
static void take_approval(struct dsdn_certify *c, const struct member *m, const struct dsdn_answered *a)
{
    char who[2 * 4 + 1], why[400];
    if (!m->approves || !c->petition.wants(c->petition.self, m->seen.key)) return; /* another one meanwhile */
    if (a->answer == DSDN_ANSWER_SIGNED) {
        c->petition.take(c->petition.self, a->witness, a->body.bytes);
        return;
    }
    dsdn_hex_encode(a->witness, 4, who);
    snprintf(why, sizeof why, "%.*s", a->body.len < 300 ? (int)a->body.len : 300, (const char *)a->body.bytes);
    c->petition.refused(c->petition.self, who, why);
}

/* Others may have been enough meanwhile: then it is only late. */
static void take_signature(struct dsdn_certify *c, struct member *m, const struct dsdn_answered *a)
{
    bool late = !c->batch || !dsdn_equal32(m->digest, c->digest);
    uint32_t i = 0;
    while (i < c->cnt && !dsdn_equal32(c->keys + 32 * (size_t)i, a->witness)) i++;
    if ((!late && i == c->cnt) || a->set != m->set) {
        dsdn_fail(&m->seen.trouble, DSDN_E_AUTHORITY, "it is not a member of the current quorum set");
    } else if (!dsdn_verify(NULL, a->witness, m->digest, a->body.bytes)) {
        dsdn_fail(&m->seen.trouble, DSDN_E_SIGNATURE, "its signature is invalid");
        m->seen.lies++;
    } else if (!late) {
        memcpy(c->signatures + 64 * (size_t)i, a->body.bytes, 64);
        c->given[i] = m->signed_it = true;
    }
}

static bool is_certified(struct dsdn_view items)
{
    struct dsdn_view certificate, batch;
    return dsdn_batches_next(&items, &certificate, &batch) && certificate.len;
}

void dsdn_certify_take(struct dsdn_certify *c, uint32_t number, const uint8_t *frame, size_t len, uint64_t now_ms)
{
    struct member *m = &c->members[number];
    struct dsdn_answered a;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (dsdn_answered_decode(frame, len, &a, &why)) {
        dsdn_certify_lost(c, number, why.message, now_ms);
        return;
    }
    enum dsdn_witness_ask asked = m->asked;
    if (asked == DSDN_ASK_APPROVE) {
        m->asked = 0;
        take_approval(c, m, &a);
        return;
    }
    uint64_t before = m->seen.next;
    m->asked = 0;
    m->lost_ms = m->again_ms = 0;
    m->seen = (struct dsdn_certify_member){
        .known = true, .next = a.next, .height = a.height, .heard_ms = now_ms, .trouble = DSDN_ERROR_INIT,
        .took_ms = now_ms - m->asked_ms, .lies = m->seen.lies};
    m->seen.vain = m->read_ms && m->read_from == c->have && a.next > c->have && m->pause_ms >= VAIN_MS;
    memcpy(m->seen.key, a.witness, 32);
    m->clock_ms = dsdn_witness_clock(frame);
    if (has_read(c, number)) {
        m->gave = a.answer == DSDN_ANSWER_BATCHES && is_certified(a.body);
        if (a.answer == DSDN_ANSWER_BATCHES && c->read.len)
            m->read_ms = 0; /* those of another member are taken first; it is asked again */
        else if (a.answer == DSDN_ANSWER_BATCHES) /* without memory it is read again */
            (void)dsdn_buffer_add(&c->read, a.body.bytes, a.body.len, NULL), c->read_by = number;
    }
    for (uint32_t i = 0; i < number; i++)
        if (c->members[i].seen.heard_ms && !c->members[i].lost_ms && dsdn_equal32(c->members[i].seen.key, a.witness))
            dsdn_fail(&m->seen.trouble, DSDN_E_EQUIVOCATION,
                      "it has the same key as member %u of this list; one of them uses a copied key and could "
                      "double-sign", i + 1);
    /* Kept, and yet it lacks the same: it need not get it again at once. */
    if (asked == DSDN_ASK_KEEP && a.answer == DSDN_ANSWER_KEPT && a.next <= before) m->again_ms = now_ms + REFUSED_MS;
    if (a.answer == DSDN_ANSWER_SIGNED && asked == DSDN_ASK_SIGN) take_signature(c, m, &a);
    if (a.answer == DSDN_ANSWER_WAITS || a.answer == DSDN_ANSWER_REFUSED) {
        dsdn_fail(&m->seen.trouble, a.answer == DSDN_ANSWER_WAITS ? DSDN_E_AGAIN : DSDN_E_CHAIN, "%.*s",
                  a.body.len < 400 ? (int)a.body.len : 400, (const char *)a.body.bytes);
        m->again_ms = now_ms + (a.answer == DSDN_ANSWER_WAITS ? WAIT_MS : REFUSED_MS);
    } else if ((asked == DSDN_ASK_SIGN && a.answer != DSDN_ANSWER_SIGNED) ||
               (asked == DSDN_ASK_KEEP && a.answer != DSDN_ANSWER_KEPT)) {
        dsdn_fail(&m->seen.trouble, DSDN_E_MALFORMED, "its response does not match the request");
    }
    if (m->seen.trouble.code && !m->again_ms) m->again_ms = now_ms + REFUSED_MS;
}

void dsdn_certify_lost(struct dsdn_certify *c, uint32_t number, const char *why, uint64_t now_ms)
{
    struct member *m = &c->members[number];
    has_read(c, number);
    if (m->asked == DSDN_ASK_APPROVE && m->approves) c->petition.refused(c->petition.self, "a member", why);
    m->asked = 0;
    m->seen.known = false;
    m->seen.lost = true;
    m->lost_ms = backoff_next(m->lost_ms, LOST_MS, LOST_MOST_MS);
    m->again_ms = now_ms + m->lost_ms;
    dsdn_fail(&m->seen.trouble, DSDN_E_IO, "%s", why);
}

bool dsdn_certify_done(const struct dsdn_certify *c, uint8_t certificate[DSDN_CERTIFICATE_MAX], size_t *len)
{
    const uint8_t *given[DSDN_QUORUM_MEMBER_MAX] = {NULL};
    uint32_t cnt = 0;
    for (uint32_t i = 0; c->batch && i < c->cnt; i++)
        if (c->given[i]) given[i] = c->signatures + 64 * (size_t)i, cnt++;
    if (!c->batch || cnt < dsdn_quorum_needed(c->cnt, c->percent)) return false;
    *len = dsdn_certificate_encode(c->set, given, c->cnt, certificate, DSDN_CERTIFICATE_MAX);
    return *len != 0;
}

/* ---- where it stands ---- */

uint64_t dsdn_certify_lacks(const struct dsdn_certify *c, uint64_t from)
{
    uint64_t lowest = UINT64_MAX;
    for (uint32_t i = 0; i < c->options.members; i++)
        if (c->members[i].lacks >= from && c->members[i].lacks < lowest) lowest = c->members[i].lacks;
    return lowest;
}

const struct dsdn_certify_member *dsdn_certify_member(const struct dsdn_certify *c, uint32_t member)
{
    return &c->members[member].seen;
}

/* NULL: no member with this key has answered recently. */
static const struct member *find_present(const struct dsdn_certify *c, const uint8_t key[32], uint64_t now_ms)
{
    for (const struct member *m = c->members; m < c->members + c->options.members; m++)
        if (m->seen.heard_ms && now_ms - m->seen.heard_ms < PRESENT_MS && !m->lost_ms &&
            dsdn_equal32(m->seen.key, key))
            return m;
    return NULL;
}

uint32_t dsdn_certify_present(const struct dsdn_certify *c, const struct dsdn_signer_set *set,
                              uint64_t now_ms)
{
    uint32_t cnt = 0;
    for (size_t i = 0; i < set->count; i++) cnt += find_present(c, set->members + 32 * i, now_ms) != NULL;
    return cnt;
}

uint32_t dsdn_certify_agreeing(const struct dsdn_certify *c, const struct dsdn_signer_set *set,
                               uint64_t now_ms, uint64_t time_ms)
{
    uint32_t cnt = 0;
    for (size_t i = 0; i < set->count; i++) {
        const struct member *m = find_present(c, set->members + 32 * i, now_ms);
        if (!m) continue;
        uint64_t own_ms = m->clock_ms + (now_ms - m->seen.heard_ms);
        cnt += (own_ms < time_ms ? time_ms - own_ms : own_ms - time_ms) <= DSDN_CLOCK_SLACK_MS;
    }
    return cnt;
}

uint32_t dsdn_certify_needed(const struct dsdn_certify *c)
{
    return dsdn_quorum_needed(c->cnt, c->percent);
}
