/* make.c: when this seat makes a vertex, and with which cross-links. */
#include "products/phantom/crypto/blake3.h"
#include "products/phantom/seat/internal.h"

/* After this many vertices in one round, a seat links only to what brings the next round closer.  So the DAG of a shard that has
 * lost a third of its seats stops growing. */
enum { FREE_VERTICES = 16 };

/* Nobody can foresee the coins without the secret key, and the seat cannot choose them twice for one id. */
static uint8_t toss_coins(const struct phantom_seat *seat, const struct phantom_vertex *v)
{
    uint8_t text[80], hash[32];
    memcpy(text, seat->key.secret, 32);
    memcpy(text + 32, v->genesis, 32);
    dsdn_store64(text + 64, v->epoch);
    dsdn_store64(text + 72, v->number);
    phantom_blake3_tagged("phantom/coins/1", text, sizeof text, hash);
    return hash[0] & 7;
}

/* Adds the cross-links that bring most new steps, and says whether they make the vertex a witness. */
static bool choose_links(struct phantom_seat *seat, const struct record *own, struct phantom_vertex *v)
{
    struct epoch *epoch = &seat->epoch;
    const struct phantom_step *candidates[PHANTOM_SEATS_MAX];
    for (int i = 0; i < (int)epoch->members.cnt; i++) {
        const struct phantom_step *tip = record_step(&epoch->tips[i]);
        bool usable = tip && i != epoch->position && !(epoch->shunned & position_bit(i)) &&
                      (record_step(own)->place < FREE_VERTICES || phantom_step_informs(record_step(own), tip));
        candidates[i] = usable ? tip : NULL;
    }
    struct phantom_dag_vertex draft = {.seat = (uint32_t)epoch->position, .self_parent = record_step(own)};
    uint32_t chosen[PHANTOM_DAG_LINKS_MAX];
    phantom_dag_choose(epoch->dag, candidates, epoch->members.cnt, (uint32_t)phantom_profile(seat->state)->parents - 1, &draft, chosen);
    for (uint32_t j = 0; j < draft.link_cnt; j++) memcpy(v->parents[v->parent_cnt++], epoch->tips[chosen[j]].vertex.id, 32);
    return draft.link_cnt && phantom_dag_preview(epoch->dag, &draft) > record_step(own)->round;
}

/* Fills in number and parents.  False: it is not the time for a vertex. */
static bool plan(struct phantom_seat *seat, struct phantom_vertex *v, bool *witness)
{
    struct epoch *epoch = &seat->epoch;
    const struct record *own = &epoch->tips[epoch->position];
    bool witness_due = seat->now_ms >= seat->witness_due_ms;
    if (own->step.len) {
        v->number = own->vertex.number + 1;
        memcpy(v->parents[v->parent_cnt++], own->vertex.id, 32);
    }
    *witness = true;
    if (!own->step.len || epoch->members.cnt == 1) return witness_due;

    bool full = phantom_pool_fills_vertex(seat) && record_step(own)->place < FREE_VERTICES;
    if (!full && seat->now_ms - seat->made_ms < seat->options.vertex_ms) return false;
    if (witness_due || !epoch->next_is_witness) {
        *witness = epoch->next_is_witness = choose_links(seat, own, v);
        if (v->parent_cnt > 1 && (witness_due || !*witness)) return true;
    }
    /* A full payload does not wait.  A cross-link that the self-parent has already brings nothing, so it makes no witness. */
    if (!full || own->vertex.parent_cnt < 2) return false;
    *witness = false;
    v->parent_cnt = 2;
    memcpy(v->parents[1], own->vertex.parents[1], 32);
    return true;
}

static void send_newest(struct phantom_seat *seat, uint32_t peer)
{
    phantom_out_begin(seat, MESSAGE_VERTEX, seat->epoch.id);
    phantom_store_sync(seat);
    if (!phantom_store_vertex(seat, seat->epoch.id, seat->epoch.tips[seat->epoch.position].vertex.id, &seat->out)) return;
    if (peer == NO_PEER) phantom_out_broadcast(seat);
    else phantom_serve(seat, peer);
}

static struct dsdn_view own_payload(const struct phantom_seat *seat)
{
    return (struct dsdn_view){seat->scratch.bytes, seat->scratch.len};
}

/* Makes an unsigned vertex, if it is the time for one. */
static bool compose(struct phantom_seat *seat, struct phantom_vertex *v, bool *witness)
{
    *v = (struct phantom_vertex){.epoch = seat->epoch.id};
    if (!plan(seat, v, witness)) return false;
    memcpy(v->genesis, seat->genesis, 32);
    memcpy(v->seat, seat->key.public_key, 32);
    seat->scratch.len = 0;
    if (v->number || seat->epoch.members.cnt == 1) phantom_pool_take(seat, &seat->scratch);
    struct dsdn_view payload = own_payload(seat);
    if (seat_stopped(seat) || phantom_payload_decode(payload.bytes, payload.len, &seat->payload, &seat->failure)) return false;
    phantom_payload_root(&seat->payload, v->root);
    v->event_cnt = (uint16_t)seat->payload.cnt;
    v->coins = toss_coins(seat, v);
    if (seat->options.signer) phantom_store_ask(seat, v, payload);
    return !seat_stopped(seat);
}

/* A signer whose response was lost may have signed.  So a number that went to it never gets another vertex, even after a crash. */
static bool recall(struct phantom_seat *seat, struct phantom_vertex *v)
{
    const struct record *own = &seat->epoch.tips[seat->epoch.position];
    seat->scratch.len = 0;
    return seat->options.signer && phantom_store_asked(seat, own->step.len ? own->vertex.number + 1 : 0, v, &seat->scratch) &&
           !phantom_insert_match(seat, v, own_payload(seat), &seat->failure);
}

static bool sign(struct phantom_seat *seat, struct phantom_vertex *v)
{
    const struct phantom_seat_signer *signer = seat->options.signer;
    if (signer || seat->options.skip_signatures) phantom_vertex_identify(v);
    else phantom_vertex_sign(v, &seat->key);
    return !signer || phantom_seat_sign(signer, phantom_vertex_statement(v), v->signature);
}

static bool publish(struct phantom_seat *seat, const struct phantom_vertex *v)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    int rc = phantom_insert(seat, NO_PEER, 0, v, own_payload(seat), &error);
    if (rc == DSDN_E_AGAIN && seat->options.signer) return false; /* a recalled mint cannot always be checked */
    if (rc && !seat_stopped(seat)) dsdn_fail(&seat->failure, rc, "the seat cannot insert its own vertex: %s", error.message);
    if (!rc) send_newest(seat, NO_PEER);
    return !rc;
}

void phantom_make_tick(struct phantom_seat *seat)
{
    struct epoch *epoch = &seat->epoch;
    if (epoch->position < 0 || (epoch->shunned & position_bit(epoch->position))) return;
    if (seat_applied(seat) - seat->certified >= UNCERTIFIED_MAX / 2) return;
    if (seat->now_ms < seat->vertex_retry_ms) return;
    struct phantom_vertex v;
    bool witness = true;
    if (!recall(seat, &v) && !compose(seat, &v, &witness)) return;
    if (!sign(seat, &v) || !publish(seat, &v)) {
        seat->vertex_retry_ms = seat->now_ms + seat->options.retry_ms;
        return;
    }

    seat->counters.made++;
    seat->made_ms = seat->now_ms;
    if (witness) {
        seat->witness_due_ms = seat->now_ms + seat->options.witness_ms;
        epoch->next_is_witness = false;
    }
    phantom_pull_made(seat, v.id);
    phantom_seat_settle(seat);
}

void phantom_make_resend(struct phantom_seat *seat, uint32_t peer)
{
    const struct epoch *epoch = &seat->epoch;
    if (epoch->position >= 0 && epoch->tips[epoch->position].step.len && phantom_may_serve(seat, peer)) send_newest(seat, peer);
}
