#include "sinks/committee/seat.h"

#include "log/hash.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

enum { OPEN = 64, OPEN_LEADER = 8 /* sessions without a signature: in all, of one leader */ };

/* A session to which this member committed. */
struct open {
    uint64_t number; /* counts up; 0: free */
    struct dsdn_signing about;
    struct dsdn_frost_secret_nonces nonces;
};

struct dsdn_seat {
    struct dsdn_seat_options options;
    struct open open[OPEN];
    uint64_t number;
};

struct dsdn_seat *dsdn_seat_new(const struct dsdn_seat_options *options)
{
    struct dsdn_seat *s = calloc(1, sizeof *s);
    if (s) s->options = *options;
    return s;
}

static void end(struct open *o)
{
    dsdn_frost_wipe(o, sizeof *o);
}

void dsdn_seat_free(struct dsdn_seat *s)
{
    if (!s) return;
    for (int i = 0; i < OPEN; i++) end(&s->open[i]);
    free(s);
}

static struct open *find(struct dsdn_seat *s, const struct dsdn_signing *about)
{
    for (int i = 0; i < OPEN; i++)
        if (s->open[i].number && dsdn_signing_same(&s->open[i].about, about)) return &s->open[i];
    return NULL;
}

/* A free place; else the leader's own oldest session makes room for his new one, or the oldest of all. */
static struct open *place_for(struct dsdn_seat *s, uint16_t leader)
{
    struct open *free_one = NULL, *his = NULL, *oldest = &s->open[0];
    int cnt = 0;
    for (int i = 0; i < OPEN; i++) {
        struct open *o = &s->open[i];
        if (!o->number) {
            free_one = o;
            continue;
        }
        if (o->number < oldest->number) oldest = o;
        if (o->about.leader != leader) continue;
        cnt++;
        if (!his || o->number < his->number) his = o;
    }
    struct open *o = cnt >= OPEN_LEADER ? his : free_one ? free_one : oldest;
    end(o);
    return o;
}

static int commit(struct dsdn_seat *s, const struct dsdn_seat_subject *subject,
                  const struct dsdn_member_message *ask, uint64_t time_ms, struct dsdn_buffer *body,
                  enum dsdn_seat_word *word, struct dsdn_error *why)
{
    uint8_t random[64];
    struct open *o = find(s, &ask->about); /* the answer was lost: it is the same again */
    *word = DSDN_SEAT_YES;
    if (!o) {
        int rc = subject->judge(subject->self, ask, time_ms, word, why);
        if (rc || *word != DSDN_SEAT_YES) return rc;
        if (getrandom(random, sizeof random, 0) != (ssize_t)sizeof random)
            return dsdn_fail_errno(why, errno, "cannot get random bytes for a signature");
        o = place_for(s, ask->about.leader);
        o->number = ++s->number;
        o->about = ask->about;
        dsdn_frost_commit(s->options.share, random, &o->nonces);
        dsdn_frost_wipe(random, sizeof random);
    }
    int rc = dsdn_buffer_add(body, o->nonces.commitment.hiding, 32, why);
    return rc ? rc : dsdn_buffer_add(body, o->nonces.commitment.binding, 32, why);
}

static int sign(struct dsdn_seat *s, const struct dsdn_members *members,
                const struct dsdn_seat_subject *subject, const struct dsdn_member_message *ask,
                uint64_t time_ms, struct dsdn_buffer *body, enum dsdn_seat_word *word, struct dsdn_error *why)
{
    struct dsdn_frost_commitment signers[DSDN_FROST_MEMBERS_MAX];
    struct dsdn_frost_session session;
    struct open *o = find(s, &ask->about);
    uint8_t partial[32];
    uint32_t cnt;
    *word = DSDN_SEAT_NO;
    if (!o) return dsdn_fail(why, DSDN_E_AGAIN, "this member has no such open session"), DSDN_OK;
    if (dsdn_signers_read(members, s->options.genesis, &ask->about, ask->body, signers, &cnt, why))
        return DSDN_OK;
    if (!dsdn_frost_begin(&session, members->group_key, ask->about.digest, 32, signers, cnt, NULL))
        return dsdn_fail(why, DSDN_E_MALFORMED, "a commitment is not a valid pair of points"), DSDN_OK;
    int rc = subject->promise(subject->self, ask, time_ms, word, why);
    if (rc || *word != DSDN_SEAT_YES) return rc;
    bool good = dsdn_frost_sign(&session, s->options.share, &o->nonces, partial);
    end(o);
    if (!good) {
        *word = DSDN_SEAT_NO;
        return dsdn_fail(why, DSDN_E_MALFORMED,
                         "the list of signers lacks this member's commitment"),
               DSDN_OK;
    }
    rc = dsdn_buffer_add(body, partial, 32, why);
    return rc ? rc : dsdn_buffer_add(body, ask->body_hash, 32, why);
}

static int answer_to(struct dsdn_seat *s, const struct dsdn_members *members,
                     const struct dsdn_member_message *ask, uint64_t time_ms, struct dsdn_buffer *body,
                     enum dsdn_seat_word *word, struct dsdn_error *why)
{
    uint8_t number = ask->about.subject;
    *word = DSDN_SEAT_NO;
    if (ask->kind == DSDN_MEMBER_BUNDLES && s->options.bundles) {
        s->options.bundles(s->options.self, ask->body);
        *word = DSDN_SEAT_YES;
        return DSDN_OK;
    }
    if (!number || number > s->options.subject_cnt || ask->about.leader != ask->from)
        return dsdn_fail(why, DSDN_E_MALFORMED, "this member does not sign this kind of message"), DSDN_OK;
    const struct dsdn_seat_subject *subject = &s->options.subjects[number - 1];
    if (ask->kind == DSDN_MEMBER_LOOK && subject->look)
        return subject->look(subject->self, ask, time_ms, body, word, why);
    if (ask->kind == DSDN_MEMBER_COMMIT) return commit(s, subject, ask, time_ms, body, word, why);
    if (ask->kind == DSDN_MEMBER_SIGN) return sign(s, members, subject, ask, time_ms, body, word, why);
    return dsdn_fail(why, DSDN_E_MALFORMED, "the message is not a request"), DSDN_OK;
}

int dsdn_seat_hear(struct dsdn_seat *s, const struct dsdn_members *members, struct dsdn_view message,
                   uint64_t time_ms, struct dsdn_buffer *answer, struct dsdn_error *error)
{
    static const uint8_t room[DSDN_MEMBER_HEAD_LEN];
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_member_message ask;
    enum dsdn_seat_word word;
    answer->len = 0;
    if (dsdn_member_read(message.bytes, message.len, &ask, NULL) ||
        !dsdn_equal32(ask.genesis, s->options.genesis) || ask.about.epoch != members->epoch)
        return DSDN_OK;
    uint32_t place = dsdn_members_place(members, ask.from);
    if (place == DSDN_NO_MEMBER || !dsdn_member_said(&ask, members->list[place].key)) return DSDN_OK;
    int rc = dsdn_buffer_add(answer, room, sizeof room, error);
    if (!rc && (rc = answer_to(s, members, &ask, time_ms, answer, &word, &why)) && error) *error = why;
    if (!rc && word != DSDN_SEAT_YES) {
        answer->len = sizeof room;
        rc = dsdn_buffer_add(answer, (const uint8_t *)why.message, strlen(why.message), error);
    }
    if (rc) {
        answer->len = 0;
        return rc;
    }
    struct dsdn_member_message said = {
        .kind = word == DSDN_SEAT_WAITS ? DSDN_MEMBER_WAITS
                : word == DSDN_SEAT_NO
                    ? DSDN_MEMBER_REFUSED
                    : (enum dsdn_member_kind)(ask.kind + 1), /* each answer is behind its question */
        .from = s->options.share->id,
        .about = ask.about,
        .body = {answer->bytes + sizeof room, answer->len - sizeof room}};
    memcpy(said.genesis, s->options.genesis, 32);
    dsdn_member_write(&said, s->options.key, answer->bytes);
    return DSDN_OK;
}
