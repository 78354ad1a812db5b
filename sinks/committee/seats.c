#include "sinks/committee/seats.h"

#include "roles/committee/queries.h"
#include "roles/tables.h"
#include "sinks/committee/ballot.h"
#include "sinks/committee/keyring.h"
#include "sinks/committee/seat.h"

#include <stdlib.h>

enum {
    /* The first share and those of a keyring: a log that is behind does not tell which of them count. */
    CHAIRS = 1 + DSDN_KEYRING_SHARES,
    PERIOD = 8,    /* slots of a committee's turn during a hand-off */
    LATE_SHARE = 5, /* no batch is begun in this last part of a slot */
    AGAIN_MS = 250 /* after a turn without a signature */
};

/* One seat, and what belongs to it. */
struct chair {
    uint64_t number; /* counts up; 0: free */
    struct dsdn_frost_secret_share share;
    struct dsdn_members members; /* as the state has them ... */
    uint32_t place;              /* ... and this one among them; DSDN_NO_MEMBER: it has no seat in the log */
    struct dsdn_ballot *ballot;
    struct dsdn_seat_subject subjects[2];
    struct dsdn_seat *seat;
};

struct dsdn_seats {
    struct dsdn_seats_options options;
    struct chair chairs[CHAIRS];
    uint64_t number;
    const struct chair *due,
        *other; /* makes the next batch; else the one whose turn comes.  NULL: none of this coordinator's */
    uint64_t time_ms; /* of the newest look ... */
    uint8_t head[32]; /* ... and the batch that the log ended in, for which the seats are as they stand */
    struct dsdn_lead *lead;
    struct dsdn_notary *notary;
    uint32_t session; /* that signs the proposal; 0: none */
    uint64_t session_next, again_ms;
};

static const struct dsdn_state *state_of(const struct dsdn_seats *s)
{
    return dsdn_engine_state(dsdn_follow_engine(s->options.follow));
}

struct dsdn_seats *dsdn_seats_new(const struct dsdn_seats_options *options)
{
    struct dsdn_seats *s = calloc(1, sizeof *s);
    if (!s) return NULL;
    s->options = *options;
    struct dsdn_lead_options lead = {.genesis = options->genesis,
                                     .key = options->key,
                                     .record = options->record,
                                     .lied = options->lied,
                                     .self = options->self};
    s->lead = dsdn_lead_new(&lead);
    struct dsdn_notary_options notary = {
        .genesis = options->genesis, .follow = options->follow, .lead = s->lead};
    s->notary = dsdn_notary_new(&notary);
    if (s->lead && s->notary) return s;
    dsdn_seats_free(s);
    return NULL;
}

static void leave(struct chair *c)
{
    dsdn_seat_free(c->seat);
    dsdn_ballot_free(c->ballot);
    dsdn_frost_wipe(c, sizeof *c);
}

void dsdn_seats_free(struct dsdn_seats *s)
{
    if (!s) return;
    for (int i = 0; i < CHAIRS; i++) leave(&s->chairs[i]);
    dsdn_notary_free(s->notary);
    dsdn_lead_free(s->lead);
    free(s);
}

struct dsdn_lead *dsdn_seats_lead(struct dsdn_seats *s)
{
    return s->lead;
}

struct dsdn_notary *dsdn_seats_notary(struct dsdn_seats *s)
{
    return s->notary;
}

/* ---- which seats there are ---- */

/* The epoch of the committee with this group key: that of the authority, the next or the one before. */
static bool read_members(const struct dsdn_state *s, const uint8_t group[32], struct dsdn_members *m)
{
    uint64_t epoch = dsdn_head(s)->authority_epoch;
    for (uint64_t e = epoch + 2; e-- > (epoch ? epoch - 1 : 0);)
        if (dsdn_members_of(s, e, m) && dsdn_equal32(m->group_key, group)) return true;
    return false;
}

static void look_at(struct dsdn_seats *s, struct chair *c)
{
    bool there = read_members(state_of(s), c->share.group_key, &c->members);
    c->place = there ? dsdn_members_by_key(&c->members, s->options.key->public_key) : DSDN_NO_MEMBER;
    if (c->place != DSDN_NO_MEMBER && c->members.list[c->place].id != c->share.id) c->place = DSDN_NO_MEMBER;
}

/* A signer's file that is new may lack what was signed with a share from elsewhere, or in an earlier life. */
int dsdn_seats_begin(struct dsdn_seats *s, struct dsdn_error *error)
{
    for (int i = 0; i < CHAIRS; i++)
        if (s->chairs[i].number && s->chairs[i].place != DSDN_NO_MEMBER) return DSDN_OK;
    return dsdn_signer_begins(s->options.signer, error);
}

/* The lowest makes room.  The oldest may be the authority's still, when later committees did not come about. */
static uint64_t worth(const struct chair *c)
{
    return c->number && c->place != DSDN_NO_MEMBER ? UINT64_MAX : c->number;
}

int dsdn_seats_take(struct dsdn_seats *s, const struct dsdn_frost_secret_share *share,
                    struct dsdn_error *error)
{
    struct chair *c = s->chairs;
    for (int i = 0; i < CHAIRS; i++) {
        if (s->chairs[i].number && dsdn_equal32(s->chairs[i].share.group_key, share->group_key))
            return DSDN_OK;
        if (worth(&s->chairs[i]) < worth(c)) c = &s->chairs[i];
    }
    leave(c);
    s->due = s->other = NULL;
    memset(s->head, 0, sizeof s->head); /* the next look looks */
    c->number = ++s->number;
    c->share = *share;
    look_at(s, c);
    struct dsdn_ballot_options ballot = {.follow = s->options.follow,
                                         .signer = s->options.signer,
                                         .members = &c->members,
                                         .slot_ms = s->options.slot_ms};
    c->ballot = dsdn_ballot_new(&ballot);
    if (c->ballot) c->subjects[0] = dsdn_ballot_subject(c->ballot);
    c->subjects[1] = dsdn_notary_subject(s->notary);
    struct dsdn_seat_options seat = {.genesis = s->options.genesis,
                                     .key = s->options.key,
                                     .share = &c->share,
                                     .subjects = c->subjects,
                                     .subject_cnt = 2,
                                     .bundles = s->options.bundles,
                                     .self = s->options.self};
    c->seat = dsdn_seat_new(&seat);
    if (c->ballot && c->seat) return DSDN_OK;
    leave(c);
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a seat");
}

/* ---- whose turn it is ---- */

static const struct chair *chair_of(const struct dsdn_seats *s, const uint8_t group[32])
{
    for (int i = 0; i < CHAIRS; i++) {
        const struct chair *c = &s->chairs[i];
        if (c->number && c->place != DSDN_NO_MEMBER && dsdn_equal32(c->share.group_key, group)) return c;
    }
    return NULL;
}

/* Is it the next committee that makes the next batch? */
static bool next_is_due(const struct dsdn_seats *s)
{
    const struct dsdn_sys_row_head *head = dsdn_head(state_of(s));
    const struct dsdn_signed *begun = dsdn_signer_find(s->options.signer, head->sequence);
    struct dsdn_follow_status log;
    if (dsdn_zero32(head->next_authority) || s->time_ms < head->next_from) return false;
    dsdn_follow_status(s->options.follow, &log);
    uint64_t read = log.complete == DSDN_HEIGHT_NONE ? 0 : log.complete;
    if (begun && !dsdn_signer_allows(s->options.signer, head->sequence, log.newest.height, read,
                                     (uint64_t)DSDN_SETTING(state_of(s), origin_lag_max)))
        return dsdn_equal32(begun->header.publisher, head->next_authority);
    return (s->time_ms - head->next_from) / ((uint64_t)PERIOD * s->options.slot_ms) % 2 == 0;
}

void dsdn_seats_look(struct dsdn_seats *s, uint64_t time_ms)
{
    const struct dsdn_sys_row_head *head = dsdn_head(state_of(s));
    s->time_ms = time_ms;
    for (int i = 0; i < CHAIRS && !dsdn_equal32(s->head, head->batch_hash); i++)
        if (s->chairs[i].number) look_at(s, &s->chairs[i]);
    memcpy(s->head, head->batch_hash, 32);
    bool next = next_is_due(s);
    s->due = chair_of(s, next ? head->next_authority : head->authority);
    s->other = chair_of(s, next ? head->authority : head->next_authority);
}

struct dsdn_seats_view dsdn_seats_view(const struct dsdn_seats *s)
{
    const struct chair *c = s->due ? s->due : s->other;
    if (!c) return (struct dsdn_seats_view){.members = NULL};
    struct dsdn_turn turn = dsdn_ballot_turn(c->ballot, s->time_ms);
    return (struct dsdn_seats_view){
        .members = &c->members, .place = c->place, .turn = turn, .leads = s->due && turn.leader == c->place};
}

bool dsdn_seats_can_sign(const struct dsdn_seats *s)
{
    const struct chair *c = chair_of(s, dsdn_head(state_of(s))->authority);
    return c && dsdn_ballot_is_open(c->ballot);
}

void dsdn_seats_stop_waiting(struct dsdn_seats *s, const uint8_t member[32])
{
    for (struct chair *c = s->chairs; c < s->chairs + CHAIRS; c++) {
        if (!c->number || c->place == DSDN_NO_MEMBER) continue;
        uint32_t place = dsdn_members_by_key(&c->members, member);
        if (place != DSDN_NO_MEMBER) dsdn_ballot_stop_waiting(c->ballot, c->members.list[place].id);
    }
}

/* ---- what others ask ---- */

static bool takes_part(const struct dsdn_seats *s, const uint8_t key[32])
{
    return (s->options.first && dsdn_equal32(s->options.first, key)) ||
           dsdn_members_take_part(state_of(s), key);
}

/* Bundles of a coordinator without a seat. */
static int hear_guest(struct dsdn_seats *s, const struct dsdn_member_message *ask, struct dsdn_buffer *answer,
                      struct dsdn_error *error)
{
    uint8_t head[DSDN_MEMBER_HEAD_LEN];
    struct dsdn_member_message taken = {.kind = DSDN_MEMBER_TAKEN, .about = ask->about};
    if (ask->kind != DSDN_MEMBER_BUNDLES || ask->body.len < 32 || !takes_part(s, ask->body.bytes) ||
        !dsdn_member_said(ask, ask->body.bytes))
        return DSDN_OK;
    s->options.bundles(s->options.self, (struct dsdn_view){ask->body.bytes + 32, ask->body.len - 32});
    memcpy(taken.genesis, s->options.genesis, 32);
    dsdn_member_write(&taken, s->options.key, head);
    return dsdn_buffer_add(answer, head, sizeof head, error);
}

int dsdn_seats_hear(struct dsdn_seats *s, struct dsdn_view message, uint64_t time_ms,
                    struct dsdn_buffer *answer, struct dsdn_error *error)
{
    struct dsdn_member_message ask;
    answer->len = 0;
    if (dsdn_member_read(message.bytes, message.len, &ask, NULL) ||
        !dsdn_equal32(ask.genesis, s->options.genesis))
        return DSDN_OK;
    if (!ask.from) return hear_guest(s, &ask, answer, error);
    for (int i = 0; i < CHAIRS; i++) {
        struct chair *c = &s->chairs[i];
        if (c->number && c->place != DSDN_NO_MEMBER && c->members.epoch == ask.about.epoch)
            return dsdn_seat_hear(c->seat, &c->members, message, time_ms, answer, error);
    }
    return DSDN_OK;
}

/* ---- what this coordinator has signed ---- */

int dsdn_seats_work(struct dsdn_seats *s, struct dsdn_view proposal, uint64_t time_ms, uint64_t now_ms,
                    struct dsdn_error *error)
{
    struct dsdn_seats_view here = dsdn_seats_view(s);
    struct dsdn_batch batch;
    if (s->session && dsdn_head(state_of(s))->sequence != s->session_next) {
        dsdn_lead_stop(s->lead, s->session); /* the log has a batch there */
        s->session = 0;
    }
    int rc = dsdn_notary_begin(s->notary, here.leads ? here.members : NULL, time_ms, now_ms, error);
    if (rc || !here.leads || s->session || !proposal.len || now_ms < s->again_ms) return rc;
    /* If the turn ends after members have given their shares, they wait six turns for a batch that nobody posts. */
    if (here.turn.ends_ms < time_ms + s->options.slot_ms / LATE_SHARE) return DSDN_OK;
    rc = dsdn_batch_decode(proposal.bytes, proposal.len, &batch, error);
    if (rc ||
        batch.header.sequence != dsdn_head(state_of(s))->sequence || /* the log went on since it was made */
        !dsdn_equal32(batch.header.publisher, here.members->group_key))
        return rc;
    /* A clock that is behind the log must not make the session outlast its turn: no other begins meanwhile. */
    uint64_t log_ms = dsdn_head(state_of(s))->time_ms, left_ms = here.turn.ends_ms - (time_ms > log_ms ? time_ms : log_ms);
    struct dsdn_lead_work work = {
        .subject = DSDN_SUBJECT_BATCH,
        .sequence = batch.header.sequence,
        .view = here.turn.view,
        .body = proposal,
        .look = true,
        .height = batch.header.origin.height,
        .lag_max = (uint64_t)DSDN_SETTING(state_of(s), origin_lag_max),
        .until_ms = now_ms + left_ms};
    dsdn_batch_message(batch.bytes, work.digest);
    s->session_next = work.sequence;
    return dsdn_lead_begin(s->lead, here.members, &work, now_ms, &s->session, error);
}

bool dsdn_seats_ended(struct dsdn_seats *s, uint64_t now_ms, struct dsdn_lead_end *end, uint32_t *receipts)
{
    while (dsdn_lead_ended(s->lead, now_ms, end)) {
        if (end->work.subject == DSDN_SUBJECT_RECEIPT) {
            *receipts += dsdn_notary_ended(s->notary, end, now_ms);
            continue;
        }
        if (end->id == s->session) s->session = 0;
        if (!end->good) s->again_ms = now_ms + AGAIN_MS;
        return true;
    }
    return false;
}
