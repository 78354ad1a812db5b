/* evidence.c: the three kinds of evidence, and slashing.
 *
 * The checks prove that a key did something wrong, without the state.  The reducers decide whether that concerns a seat of this
 * network, in time and for the first time. */
#include "products/phantom/rules/seats/internal.h"

#include "products/phantom/crypto/blake3.h"
#include "products/phantom/rules/shards/shard.h"
#include "products/phantom/rules/shards/signatures.h"

enum fault_kind { EQUIVOCATION = 0, INVALID_VOTE = 1, CONFLICTING_DA = 2 };

/* Percent of a full bond, by the number of earlier offences of the same kind. */
enum { LADDER_STEPS = 3 };
static const uint8_t ladders[][LADDER_STEPS] = {
    [EQUIVOCATION] = {100, 100, 100}, [INVALID_VOTE] = {50, 100, 100}, [CONFLICTING_DA] = {25, 50, 100}};

struct charge {
    uint8_t key[65]; /* of table `fault`: seat, kind, place */
    uint32_t shard;
    uint64_t epoch;
};

static void name_fault(struct charge *charge, const uint8_t seat[32], enum fault_kind kind, uint32_t shard, uint64_t epoch,
                       const uint8_t *place, size_t place_len)
{
    uint8_t head[9] = {(uint8_t)shard};
    struct phantom_blake3 h;
    charge->shard = shard;
    charge->epoch = epoch;
    memcpy(charge->key, seat, 32);
    charge->key[32] = (uint8_t)kind;
    dsdn_store64(head + 1, epoch);
    phantom_blake3_init_tag(&h, "phantom/fault/1");
    phantom_blake3_update(&h, head, sizeof head);
    phantom_blake3_update(&h, place, place_len);
    phantom_blake3_final(&h, charge->key + 33);
}

static bool too_late(const struct dsdn_state *s, enum fault_kind kind, uint32_t shard, uint64_t epoch, uint64_t now)
{
    uint64_t window = phantom_profile(s)->unbonding_anchors;
    if (kind == CONFLICTING_DA) return now >= phantom_draw_end(s, epoch) + window;
    const struct phantom_row_shard_committee *committee = phantom_committee(s, shard, epoch);
    return !committee || (committee->ended && now >= committee->ended_at + window);
}

static dsdn_outcome judge(const struct phantom_seats_input *in, const struct charge *charge)
{
    const struct dsdn_state *s = in->state;
    const enum fault_kind kind = charge->key[32];
    const struct phantom_row_seat *seat = phantom_seat_row(s, charge->key);
    if (!seat) return PHANTOM_REFUSE(NO_SEAT);
    bool on_duty = kind == CONFLICTING_DA ? phantom_ticket(s, charge->epoch, seat->key) != NULL
                                          : phantom_member_find(s, charge->shard, charge->epoch, seat->key) >= 0;
    if (!on_duty) return PHANTOM_REFUSE(NOT_A_MEMBER);
    if (too_late(s, kind, charge->shard, charge->epoch, in->now)) return PHANTOM_REFUSE(EVIDENCE_LATE);
    if (!seat->bond || phantom_fault_find(s, charge->key) != DSDN_NO_ROW) return PHANTOM_REFUSE(PUNISHED);
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome judge_in_shard(const struct phantom_seats_input *in, const struct charge *charge, const uint8_t genesis[32])
{
    const struct phantom_row_shard *shard = phantom_is_hub(in->state) ? phantom_shard(in->state, charge->shard) : NULL;
    return shard && dsdn_equal32(shard->genesis, genesis) ? judge(in, charge) : PHANTOM_REFUSE(WRONG_SHARD);
}

static uint64_t penalty(const struct dsdn_state *s, const struct charge *charge, uint64_t now)
{
    uint32_t earlier = 0;
    struct dsdn_walk walk;
    dsdn_walk_begin(&walk, &s->tables[phantom_TABLE_fault], 0, charge->key, 32);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        const struct phantom_row_fault *fault = phantom_fault_at(s, row);
        earlier += fault->kind[0] == charge->key[32] && now < fault->punished_at + phantom_profile(s)->offence_anchors;
    }
    return (phantom_profile(s)->bond * ladders[charge->key[32]][phantom_min(earlier, LADDER_STEPS - 1)] + 99) / 100;
}

/* What is taken goes to the seats of the latest draw that have not been slashed since. */
static dsdn_outcome slash(struct dsdn_context *c, const struct charge *charge)
{
    struct dsdn_state *s = c->state;
    struct phantom_row_seat *seat = phantom_seat_change(s, charge->key);
    uint64_t taken = phantom_min(seat->bond, penalty(s, charge, c->time_ms));
    seat->bond -= taken;
    struct phantom_row_fault *fault = phantom_fault_edit(s, phantom_fault_insert(s, charge->key));
    fault->shard = (uint8_t)charge->shard;
    fault->epoch = charge->epoch;
    fault->punished_at = c->time_ms;
    fault->taken = taken;

    uint64_t draw = phantom_epoch(s) - 1, payees = 0; /* in epoch 0 this wraps to a draw without tickets */
    const struct phantom_row_ticket *t = phantom_ticket(s, draw, seat->key);
    if (t && !t->slashed_from) phantom_ticket_change(s, draw, seat->key)->slashed_from = phantom_seating(s)->payouts + 1;
    struct dsdn_walk walk;
    for (phantom_tickets_begin(&walk, s, draw); (t = phantom_tickets_next(&walk));) payees += !t->slashed_from;
    phantom_payout_make(c, PHANTOM_PAYOUT_SLASH, draw, payees ? taken / payees : 0, taken, seat->mature_at);
    return DSDN_OUTCOME_OK;
}

void phantom_faults_expire(struct dsdn_state *s, uint64_t now)
{
    PHANTOM_EACH_ROW(s, fault, row) {
        const struct phantom_row_fault *fault = phantom_fault_at(s, row);
        if (now >= fault->punished_at + phantom_profile(s)->offence_anchors &&
            too_late(s, fault->kind[0], fault->shard, fault->epoch, now))
            phantom_fault_erase(s, row);
    }
}

static bool read_header(struct dsdn_view bytes, struct phantom_vertex *v)
{
    return phantom_vertex_decode(bytes.bytes, bytes.len, v, NULL) == DSDN_OK && phantom_vertex_header_len(v) == bytes.len;
}

/* ---- equivocation ---- */

/* A vertex, batch or link that a seat signed. */
struct statement {
    uint64_t epoch, number;
    uint8_t message[32], signature[64];
};

static bool read_statement(const struct phantom_ev_equivocation_evidence *e, struct dsdn_view bytes, struct statement *out)
{
    if (e->what == PHANTOM_TWO_VERTICES) {
        struct phantom_vertex v;
        if (!read_header(bytes, &v) || !dsdn_equal32(v.genesis, e->genesis) || !dsdn_equal32(v.seat, e->seat)) return false;
        out->epoch = v.epoch;
        out->number = v.number;
        memcpy(out->message, v.id, 32);
        memcpy(out->signature, v.signature, 64);
        return true;
    }
    if (bytes.len != PHANTOM_STATEMENT_LEN) return false;
    uint32_t epoch = dsdn_load32(bytes.bytes);
    out->epoch = epoch;
    out->number = dsdn_load64(bytes.bytes + 4);
    if (e->what == PHANTOM_TWO_BATCHES) dsdn_certificate_message(e->genesis, epoch, out->number, bytes.bytes + 12, out->message);
    else phantom_link_message(e->genesis, epoch, out->number, bytes.bytes + 12, out->message);
    memcpy(out->signature, bytes.bytes + 44, 64);
    return true;
}

int phantom_check_equivocation_evidence(const struct phantom_seats_input *in, const struct phantom_ev_equivocation_evidence *e,
                                        struct dsdn_error *error)
{
    (void)in;
    struct statement a, b;
    if (!read_statement(e, e->first, &a) || !read_statement(e, e->second, &b))
        return dsdn_fail(error, DSDN_E_MALFORMED, "a statement is malformed, or is not from this seat and shard");
    if (a.epoch != b.epoch || a.number != b.number || dsdn_equal32(a.message, b.message))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the statements must differ, and have the same epoch and number");
    if (!dsdn_verify(NULL, e->seat, a.message, a.signature) || !dsdn_verify(NULL, e->seat, b.message, b.signature))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the seat has not signed both statements");
    return DSDN_OK;
}

static dsdn_outcome charge_equivocation(const struct phantom_seats_input *in, const struct phantom_ev_equivocation_evidence *e,
                                        struct charge *charge)
{
    struct statement statement;
    if (!read_statement(e, e->first, &statement)) return DSDN_OUTCOME_BAD_SIGNATURE;
    /* A key that runs twice signs many numbers twice.  That is one fault, so a bond that was topped up is not taken again. */
    name_fault(charge, e->seat, EQUIVOCATION, e->shard, statement.epoch, &e->what, 0);
    return judge_in_shard(in, charge, e->genesis);
}

/* ---- invalid votes ---- */

/* Reads the vertex with the invalid event, and the offender's vertex, which may be the same. */
static bool read_vote(const struct phantom_ev_invalid_vote_evidence *e, struct phantom_vertex *invalid, struct phantom_vertex *vote)
{
    if (!read_header(e->vertex, invalid) || !read_header(e->child.len ? e->child : e->vertex, vote)) return false;
    bool named = !e->child.len;
    for (uint32_t i = 0; i < vote->parent_cnt; i++) named |= dsdn_equal32(vote->parents[i], invalid->id);
    return named && vote->epoch == invalid->epoch && dsdn_equal32(vote->genesis, invalid->genesis);
}

int phantom_check_invalid_vote_evidence(const struct phantom_seats_input *in, const struct phantom_ev_invalid_vote_evidence *e,
                                        struct dsdn_error *error)
{
    (void)in;
    struct phantom_vertex invalid, vote;
    if (!read_vote(e, &invalid, &vote))
        return dsdn_fail(error, DSDN_E_MALFORMED, "a header is malformed, or the child does not name the vertex as a parent");
    if (!phantom_vertex_holds(&invalid, e->index, e->frame.bytes, e->frame.len, e->path.items, e->path.count))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the path does not prove that the event is in the vertex");
    if (!phantom_vertex_verify(&vote, NULL)) return dsdn_fail(error, DSDN_E_SIGNATURE, "the seat has not signed its vertex");

    struct dsdn_frame frame;
    const uint8_t *p = e->frame.bytes, *end = p + e->frame.len;
    if (dsdn_frame_next(p, &p, end, &frame, NULL) || p != end)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the frame is not exactly one event");
    /* A later version may allow other events.  Proving a mint invalid can take a RandomX key of the accuser's choice, and
     * evidence about such evidence could nest without limit. */
    int index = dsdn_event_find(phantom_catalogue.events, frame.type);
    if (index < 0 || frame.version != 1 || frame.type == PHANTOM_TYPE_mint_submitted ||
        frame.type == PHANTOM_TYPE_invalid_vote_evidence)
        return dsdn_fail(error, DSDN_E_MALFORMED, "an event of type 0x%04x, version %u, cannot be evidence", frame.type, frame.version);
    int verdict = phantom_check(invalid.genesis, frame.type, frame.version, frame.payload, frame.len, NULL);
    if (verdict == DSDN_E_MALFORMED || verdict == DSDN_E_SIGNATURE) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_MALFORMED, "the event is valid");
}

static dsdn_outcome charge_invalid_vote(const struct phantom_seats_input *in, const struct phantom_ev_invalid_vote_evidence *e,
                                        struct charge *charge)
{
    struct phantom_vertex invalid, vote;
    if (!read_vote(e, &invalid, &vote)) return DSDN_OUTCOME_BAD_SIGNATURE;
    name_fault(charge, vote.seat, INVALID_VOTE, e->shard, vote.epoch, invalid.id, 32);
    return judge_in_shard(in, charge, vote.genesis);
}

/* ---- conflicting attestations ---- */

int phantom_check_conflicting_da_evidence(const struct phantom_seats_input *in, const struct phantom_ev_conflicting_da_evidence *e,
                                          struct dsdn_error *error)
{
    struct phantom_rec_aggregate two[2];
    const uint8_t *p = e->aggregates.items, *end = p + e->aggregates.len;
    if (!(p = phantom_get_aggregate(p, end, &two[0])) || !phantom_get_aggregate(p, end, &two[1]) ||
        dsdn_equal32(two[0].data_root, two[1].data_root))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the evidence needs two aggregates with different data roots");
    for (int i = 0; i < 2; i++) {
        bool signer = false;
        uint8_t message[32];
        for (size_t k = 0; k < two[i].keys.count; k++) signer |= dsdn_equal32(two[i].keys.items + 32 * k, e->attest_key);
        if (!signer) return dsdn_fail(error, DSDN_E_MALFORMED, "the attest key is not a signer of aggregate %d", i + 1);
        phantom_attest_message(in->genesis, e->shard, e->sequence, e->draw, two[i].data_root, message);
        if (!phantom_aggregate_verify(two[i].keys.items, two[i].keys.count, message, two[i].signature))
            return dsdn_fail(error, DSDN_E_SIGNATURE, "the signature of aggregate %d does not verify", i + 1);
    }
    return DSDN_OK;
}

static dsdn_outcome charge_conflicting_da(const struct phantom_seats_input *in, const struct phantom_ev_conflicting_da_evidence *e,
                                          struct charge *charge)
{
    const struct phantom_row_ticket *ticket = phantom_ticket(in->state, e->draw, e->seat);
    if (ticket && !dsdn_equal32(ticket->attest_key, e->attest_key)) return PHANTOM_REFUSE(SEAT_DIFFERS);
    uint8_t place[8];
    dsdn_store64(place, e->sequence);
    name_fault(charge, e->seat, CONFLICTING_DA, e->shard, e->draw, place, sizeof place);
    return judge(in, charge);
}

#define EVIDENCE(kind)                                                                                       \
    dsdn_outcome phantom_judge_##kind##_evidence(const struct phantom_seats_input *in, const struct phantom_ev_##kind##_evidence *e) \
    {                                                                                                        \
        struct charge charge;                                                                                \
        return charge_##kind(in, e, &charge);                                                                \
    }                                                                                                        \
    dsdn_outcome phantom_reduce_##kind##_evidence(struct dsdn_context *c, const struct phantom_ev_##kind##_evidence *e)          \
    {                                                                                                        \
        const struct phantom_seats_input in = phantom_input_of(c);                                           \
        struct charge charge;                                                                                \
        dsdn_outcome outcome = charge_##kind(&in, e, &charge);                                               \
        return outcome ? outcome : slash(c, &charge);                                                        \
    }
EVIDENCE(equivocation)
EVIDENCE(invalid_vote)
EVIDENCE(conflicting_da)
