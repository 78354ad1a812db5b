/* insert.c: the validity of a vertex, and its insertion into the DAG and the store. */
#include "products/phantom/rules/seats/hooks.h"
#include "products/phantom/seat/internal.h"

/* A refused event pays no fee, so these bound the work that one seat can cause in a round. */
enum { COSTLY_VERTICES = 4, EVENT_VERTICES = 32 };

unsigned phantom_event_class(uint16_t type)
{
    return type == PHANTOM_TYPE_mint_submitted ? CLASS_MINT : phantom_seats_costly(type) ? CLASS_SEATS : 0;
}

bool phantom_may_carry(const struct phantom_step *self_parent, unsigned class)
{
    return !self_parent || self_parent->place < (class ? COSTLY_VERTICES : EVENT_VERTICES);
}

int phantom_event_allowed(const struct phantom_seat *seat, const struct dsdn_frame *frame, struct dsdn_error *error)
{
    const struct dsdn_event_table *events = dsdn_engine_catalogue(seat->engine)->events;
    int index = dsdn_event_find(events, frame->type);
    const struct dsdn_event_desc *desc = index < 0 ? NULL : &events->events[index];
    if (!desc || phantom_event_derived(frame->type) || !frame->version || frame->version > desc->version ||
        dsdn_event_since(desc, frame->version) > dsdn_head(seat->state)->version)
        return dsdn_fail(error, DSDN_E_MALFORMED, "a vertex cannot contain event type 0x%04x version %u", frame->type, frame->version);
    /* The check of a costly event can need the hub's current RandomX key, on which the nodes of another shard do not agree. */
    if (phantom_event_class(frame->type) && !phantom_is_hub(seat->state))
        return dsdn_fail(error, DSDN_E_MALFORMED, "%s belongs in the hub, not in shard %llu", desc->name,
                         (unsigned long long)phantom_profile(seat->state)->shard);
    _Alignas(16) uint8_t event[DSDN_EVENT_STRUCT_MAX];
    return dsdn_event_decode(desc, frame->version, frame->payload, frame->len, event, error);
}

int phantom_event_check(struct phantom_seat *seat, const struct dsdn_frame *frame, struct dsdn_error *error)
{
    if (seat->options.skip_signatures) return DSDN_OK;
    seat->counters.checked++;
    int rc = dsdn_engine_catalogue(seat->engine)->check(seat->genesis, frame->type, frame->version, frame->payload, frame->len, error);
    if (!rc || rc == DSDN_E_MALFORMED || rc == DSDN_E_SIGNATURE) return rc;
    if (error) error->code = DSDN_E_AGAIN;
    return DSDN_E_AGAIN;
}

int phantom_insert_authenticate(struct phantom_seat *seat, const struct phantom_vertex *v, struct dsdn_error *error)
{
    if (!dsdn_equal32(v->genesis, seat->genesis)) return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "a vertex belongs to another shard");
    if (v->epoch != seat->epoch.id || phantom_members_find(&seat->epoch.members, v->seat) < 0)
        return dsdn_fail(error, DSDN_E_AUTHORITY, "a vertex is not from a seat of epoch %llu", (unsigned long long)seat->epoch.id);
    if (!seat->options.skip_signatures && !phantom_vertex_verify(v, seat->keys))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the signature of a vertex does not verify");
    return DSDN_OK;
}

int phantom_insert_match(struct phantom_seat *seat, const struct phantom_vertex *v, struct dsdn_view payload, struct dsdn_error *error)
{
    int rc = phantom_payload_decode(payload.bytes, payload.len, &seat->payload, error);
    if (rc) return rc;
    uint8_t root[32];
    phantom_payload_root(&seat->payload, root);
    if (seat->payload.cnt != v->event_cnt || !dsdn_equal32(root, v->root))
        return dsdn_fail(error, DSDN_E_BODY_HASH, "the payload of a vertex does not match the root in its header");
    return DSDN_OK;
}

static struct dsdn_frame frame_at(const struct phantom_payload *payload, uint32_t i)
{
    struct dsdn_frame frame = {0};
    const uint8_t *p = payload->frames[i].bytes;
    (void)dsdn_frame_next(p, &p, p + payload->frames[i].len, &frame, NULL);
    return frame;
}

/* The cheap rules come first.  The mint is checked next: it can put the vertex off, and the other checks would then be repeated
 * each time that it is sent.  An event that is in the pool was checked when it got there. */
static int check_payload(struct phantom_seat *seat, const struct phantom_vertex *v, const struct phantom_step *self_parent, size_t len,
                         struct dsdn_error *error)
{
    const struct phantom_row_profile *profile = phantom_profile(seat->state);
    const struct phantom_payload *payload = &seat->payload;
    if (payload->cnt > profile->vertex_events || len > profile->vertex_bytes)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a vertex has %u events in %zu bytes; the limits are %llu and %llu", payload->cnt, len,
                         (unsigned long long)profile->vertex_events, (unsigned long long)profile->vertex_bytes);
    unsigned classes = 0;
    uint32_t first = 0;
    for (uint32_t i = 0; i < payload->cnt; i++) {
        struct dsdn_frame frame = frame_at(payload, i);
        if (frame.type == PHANTOM_TYPE_mint_submitted) first = i;
        if (!phantom_may_carry(self_parent, phantom_event_class(frame.type)))
            return dsdn_fail(error, DSDN_E_MALFORMED, "a vertex is too late in its round for an event of type 0x%04x", frame.type);
        if (classes & phantom_event_class(frame.type))
            return dsdn_fail(error, DSDN_E_MALFORMED, "a vertex has a second costly event, of type 0x%04x", frame.type);
        classes |= phantom_event_class(frame.type);
        int rc = phantom_event_allowed(seat, &frame, error);
        if (rc) return rc;
    }
    for (uint32_t n = 0; n < payload->cnt; n++) {
        uint32_t i = (first + n) % payload->cnt;
        struct dsdn_frame frame = frame_at(payload, i);
        int rc = phantom_pool_has(seat, payload->leaves[i]) ? DSDN_OK : phantom_event_check(seat, &frame, error);
        if (rc && rc != DSDN_E_AGAIN && seat->host.invalid) phantom_pull_report_invalid(seat, v, i);
        if (rc) return rc;
    }
    return DSDN_OK;
}

static const struct record *load_parent(struct phantom_seat *seat, const uint8_t id[32], struct record *record)
{
    const struct epoch *epoch = &seat->epoch;
    for (uint32_t i = 0; i < epoch->members.cnt; i++)
        if (epoch->tips[i].step.len && dsdn_equal32(epoch->tips[i].vertex.id, id)) return &epoch->tips[i];
    uint8_t listed[32];
    if (phantom_store_record(seat, id, record) && record->ordinal < epoch->inserted && phantom_dag_knows(epoch->dag, record_step(record)) &&
        (!seat->auditing || (phantom_store_id_at(seat, epoch->id, record->ordinal, listed) && dsdn_equal32(listed, id))))
        return record;
    phantom_store_damaged(seat, id, "it is a parent, but was not inserted before its child");
    return NULL;
}

/* These two rules bound the forks that a vertex can descend from, and the vertices that a seat can make in a round. */
static int check_links(struct phantom_seat *seat, const struct phantom_dag_vertex *linked, struct dsdn_error *error)
{
    if (phantom_dag_links_forker(seat->epoch.dag, linked))
        return dsdn_fail(error, DSDN_E_MALFORMED, "a vertex has a cross-link to a seat that has a fork among its ancestors");
    bool useful = phantom_may_carry(linked->self_parent, 0);
    for (uint32_t j = 0; !useful && j < linked->link_cnt; j++) useful = phantom_step_informs(linked->self_parent, linked->links[j]);
    return useful ? DSDN_OK : dsdn_fail(error, DSDN_E_MALFORMED, "a vertex is late in its round and does not bring the next one closer");
}

/* Describes the vertex for the commit rule. */
static int link_parents(struct phantom_seat *seat, const struct phantom_vertex *v, struct phantom_dag_vertex *linked,
                        struct dsdn_error *error)
{
    *linked = (struct phantom_dag_vertex){.seat = (uint32_t)phantom_members_find(&seat->epoch.members, v->seat), .coins = v->coins};
    memcpy(linked->id, v->id, 32);
    uint64_t most = phantom_profile(seat->state)->parents;
    if (v->parent_cnt > most || (v->parent_cnt == 1 && seat->epoch.members.cnt > 1))
        return dsdn_fail(error, DSDN_E_MALFORMED, "a vertex has %u parents; it needs 2 to %llu", v->parent_cnt, (unsigned long long)most);
    for (uint32_t i = 0; i < v->parent_cnt; i++) {
        const struct record *parent = load_parent(seat, v->parents[i], &seat->parents[i]);
        if (!parent) return seat->failure.code;
        bool own = record_step(parent)->seat == linked->seat;
        if (i == 0 && (!own || parent->vertex.number + 1 != v->number))
            return dsdn_fail(error, DSDN_E_MALFORMED, "the first parent of a vertex is not its seat's vertex with the number before");
        if (i > 0 && own) return dsdn_fail(error, DSDN_E_MALFORMED, "a cross-link of a vertex names a vertex of the same seat");
        if (i == 0) linked->self_parent = record_step(parent);
        else linked->links[linked->link_cnt++] = record_step(parent);
    }
    return check_links(seat, linked, error);
}

/* Before its first fork a seat has one chain, which has a vertex with the same number as v. */
static void report_fork(struct phantom_seat *seat, const struct phantom_vertex *v, uint32_t position)
{
    struct phantom_vertex twin = seat->epoch.tips[position].vertex;
    while (twin.number > v->number) {
        if (!phantom_store_record(seat, twin.parents[0], &seat->other)) return;
        twin = seat->other.vertex;
    }
    uint8_t headers[2][PHANTOM_VERTEX_HEADER_MAX];
    struct phantom_equivocation evidence = {
        .seat = v->seat,
        .headers = {{headers[0], phantom_vertex_encode(&twin, headers[0])}, {headers[1], phantom_vertex_encode(v, headers[1])}}};
    seat->host.equivocated(seat->host.self, &evidence);
}

/* Returns the step of the vertex, or NULL if the seat has stopped. */
static const struct phantom_step *add_to_dag(struct phantom_seat *seat, const struct phantom_vertex *v,
                                             const struct phantom_dag_vertex *linked)
{
    struct epoch *epoch = &seat->epoch;
    bool first_fork = phantom_dag_forks(epoch->dag, linked->seat, linked->self_parent) && !(phantom_dag_forkers(epoch->dag) >> linked->seat & 1);
    if (first_fork && seat->host.equivocated) report_fork(seat, v, linked->seat);

    const struct phantom_step *step;
    enum phantom_dag_result result = phantom_dag_add(epoch->dag, linked, &step);
    if (result == PHANTOM_DAG_NO_MEMORY) return phantom_seat_out_of_memory(seat), NULL;
    if (result) {
        dsdn_fail(&seat->failure, DSDN_E_EQUIVOCATION, "more than a third of the seats of epoch %llu have forked, so its order is not safe",
                  (unsigned long long)epoch->id);
        return NULL;
    }
    epoch->shunned |= phantom_dag_forkers(epoch->dag);
    if (step->lane == linked->seat) {
        struct record *tip = &epoch->tips[linked->seat];
        tip->vertex = *v;
        tip->step.len = 0;
        phantom_buffer_add(seat, &tip->step, step, phantom_step_size(step->lane_cnt));
    }
    epoch->unordered++;
    seat->counters.vertices++;
    return seat_stopped(seat) ? NULL : step;
}

static int shun(struct phantom_seat *seat, uint32_t position, int rc)
{
    seat->epoch.shunned |= position_bit((int)position);
    return rc;
}

int phantom_insert(struct phantom_seat *seat, uint32_t peer, uint64_t sponsors, const struct phantom_vertex *v, struct dsdn_view payload,
                   struct dsdn_error *error)
{
    struct phantom_dag_vertex linked;
    int payer, rc = link_parents(seat, v, &linked, error);
    if (rc) return shun(seat, linked.seat, rc);
    if (!phantom_fork_admit(seat, peer, sponsors, &linked, &payer)) return DSDN_E_AGAIN;
    rc = check_payload(seat, v, linked.self_parent, payload.len, error);
    if (rc == DSDN_E_AGAIN) return rc;

    const struct phantom_step *step = rc ? NULL : add_to_dag(seat, v, &linked);
    phantom_fork_pay(seat, payer, step);
    if (rc) return shun(seat, linked.seat, rc);
    if (!step) return seat->failure.code;
    phantom_store_add(seat, v, payload, step);
    seat->epoch.inserted++;
    seat->inserted_ms = seat->now_ms;
    phantom_pool_carried(seat);
    return seat->failure.code;
}

/* A seat that resumes trusts its own store.  An audit verifies everything again. */
static int verify_stored(struct phantom_seat *seat, const struct phantom_vertex *v, struct phantom_dag_vertex *linked,
                         struct dsdn_error *error)
{
    bool trusted = !seat->auditing && phantom_members_find(&seat->epoch.members, v->seat) >= 0;
    int rc = trusted ? DSDN_OK : phantom_insert_authenticate(seat, v, error);
    if (!rc) rc = link_parents(seat, v, linked, error);
    if (rc || trusted) return rc;
    struct dsdn_view payload;
    if (!phantom_store_payload(seat, v->id, &payload)) return seat->failure.code;
    seat->scratch.len = 0;
    if (!phantom_buffer_add(seat, &seat->scratch, payload.bytes, payload.len)) return seat->failure.code;
    rc = phantom_insert_match(seat, v, (struct dsdn_view){seat->scratch.bytes, payload.len}, error);
    return rc ? rc : check_payload(seat, v, linked->self_parent, payload.len, error);
}

bool phantom_insert_stored(struct phantom_seat *seat)
{
    struct epoch *epoch = &seat->epoch;
    uint8_t id[32];
    /* A crash can leave a position without its header.  The next vertex overwrites it. */
    if (epoch->resumed || !phantom_store_id_at(seat, epoch->id, epoch->inserted, id) || !phantom_store_record(seat, id, &seat->other)) {
        if (!epoch->resumed && phantom_store_id_at(seat, epoch->id, epoch->inserted + 1, id))
            phantom_store_damaged(seat, id, "the vertex before it is missing");
        epoch->resumed = true;
        return false;
    }
    struct phantom_vertex v = seat->other.vertex;
    struct phantom_dag_vertex linked = {0};
    struct dsdn_error error = DSDN_ERROR_INIT;
    int rc = seat->other.ordinal == epoch->inserted ? verify_stored(seat, &v, &linked, &error)
                                                    : dsdn_fail(&error, DSDN_E_MALFORMED, "it is listed at the wrong position");
    if (rc == DSDN_E_AGAIN) dsdn_fail(&seat->failure, DSDN_E_INCOMPLETE, "a stored event cannot be checked: %s", error.message);
    if (rc) return phantom_store_damaged(seat, id, error.message), false;

    const struct phantom_step *step = add_to_dag(seat, &v, &linked);
    if (!step || !phantom_store_record(seat, id, &seat->other)) return false;
    if (seat->other.step.len != phantom_step_size(step->lane_cnt) || memcmp(seat->other.step.bytes, step, seat->other.step.len) != 0)
        phantom_store_damaged(seat, id, "its stored step differs from the computed one");
    epoch->inserted++;
    return !seat_stopped(seat);
}
