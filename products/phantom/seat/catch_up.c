/* catch_up.c: status messages, and what a seat fetches when they show that it is behind.
 *
 * A *page* is a run of vertices in the order in which a peer inserted them.  That order has parents first, so pages repair any
 * gap without holding anything back.  Certified batches bring lost certificates, and history that the DAG no longer offers. */
#include "products/phantom/seat/internal.h"

enum {
    SERVED_MAX = 1 << 20, /* bytes that one peer can request in half of retry_ms */
    REQUEST_BYTES = 256,  /* charged for each request */
    PAGE_VERTICES = 256,
    FAR_BEHIND = 4096, /* batches; from there on, deriving them is not worth the time */
    NO_POSITION = 255
};

bool phantom_may_serve(struct phantom_seat *seat, uint32_t peer)
{
    seat->peers[peer].served_bytes += REQUEST_BYTES;
    return seat->peers[peer].served_bytes < SERVED_MAX;
}

void phantom_serve(struct phantom_seat *seat, uint32_t peer)
{
    seat->peers[peer].served_bytes += seat->out.len;
    phantom_out_send(seat, peer);
}

void phantom_status_send(struct phantom_seat *seat, uint32_t peer)
{
    uint8_t body[18];
    dsdn_store64(body, seat->epoch.inserted);
    dsdn_store64(body + 8, seat->certified);
    body[16] = seat->epoch.position < 0 ? NO_POSITION : (uint8_t)seat->epoch.position;
    /* The members of a committee that has just ended may be the only ones who can complete its last certificate. */
    body[17] = !seat_follows_dag(seat) && seat->certified == seat_applied(seat);
    phantom_out_begin(seat, MESSAGE_STATUS, seat->epoch.id);
    phantom_out_add(seat, body, sizeof body);
    phantom_out_send(seat, peer);
}

static void note_lead(struct lead *lead, uint64_t claimed, uint64_t own, uint64_t now_ms)
{
    if (own >= lead->count) *lead = (struct lead){claimed, now_ms};
    else if (claimed < lead->count) lead->count = claimed;
}

int phantom_on_status(struct phantom_seat *seat, uint32_t number, struct dsdn_view body, struct dsdn_error *error)
{
    struct peer *peer = &seat->peers[number];
    uint64_t epoch = dsdn_load64(body.bytes), inserted = dsdn_load64(body.bytes + 8);
    uint8_t position = body.bytes[24], batches_only = body.bytes[25];
    if ((position >= PHANTOM_SEATS_MAX && position != NO_POSITION) || batches_only > 1)
        return dsdn_fail(error, DSDN_E_MALFORMED, "a STATUS message has position %u and flags %u", position, batches_only);
    bool arrived = !peer->heard || peer->epoch != epoch;
    peer->heard = true;
    peer->heard_ms = seat->now_ms;
    peer->epoch = epoch;
    peer->certified = dsdn_load64(body.bytes + 16);
    peer->position = position == NO_POSITION ? -1 : position;
    peer->batches_only = batches_only;

    /* A peer in a later epoch has every vertex that decided this one. */
    if (seat->epoch.inserted >= peer->vertex_lead.count) peer->page_back = 0;
    note_lead(&peer->vertex_lead, epoch > seat->epoch.id ? UINT64_MAX : epoch == seat->epoch.id ? inserted : 0, seat->epoch.inserted,
              seat->now_ms);
    note_lead(&peer->batch_lead, peer->certified, seat->certified, seat->now_ms);
    if (batches_only) return DSDN_OK;
    bool idle = seat->now_ms - seat->made_ms >= (uint64_t)seat->options.witness_ms + seat->options.retry_ms;
    if (epoch == seat->epoch.id && (arrived || idle)) phantom_make_resend(seat, number);
    phantom_certify_resend(seat, number);
    return DSDN_OK;
}

static bool is_overdue(const struct phantom_seat *seat, struct lead lead, uint64_t own, uint64_t patience_ms)
{
    return own < lead.count && seat->now_ms - lead.since_ms >= patience_ms;
}

static bool has_pages(const struct phantom_seat *seat, const struct peer *peer)
{
    return seat_follows_dag(seat) && is_overdue(seat, peer->vertex_lead, seat->epoch.inserted, seat->options.retry_ms);
}

/* A seat prefers to derive batches itself, so that its store has every vertex. */
static bool takes_batch_of(const struct phantom_seat *seat, const struct peer *peer)
{
    return seat->certified < seat_applied(seat) || !seat_follows_dag(seat) || !seat->epoch.located ||
           peer->certified > seat->certified + FAR_BEHIND || seat->now_ms - seat->inserted_ms >= seat->options.patience_ms;
}

static bool has_batches(const struct phantom_seat *seat, const struct peer *peer)
{
    return is_overdue(seat, peer->batch_lead, seat->certified, seat_follows_dag(seat) ? seat->options.retry_ms : 0) &&
           takes_batch_of(seat, peer);
}

/* Selects the peer for the next request, if it is time for one. */
static bool begin_fetch(struct phantom_seat *seat, struct fetch *fetch, bool (*offers)(const struct phantom_seat *, const struct peer *))
{
    if (seat->now_ms < fetch->next_ms) return false;
    uint32_t first = fetch->peer + fetch->open; /* an open request has timed out */
    fetch->open = false;
    for (uint32_t n = 0; n < seat->peer_end && !fetch->open; n++) {
        uint32_t peer = (first + n) % seat->peer_end;
        if (seat->peers[peer].up && offers(seat, &seat->peers[peer]))
            *fetch = (struct fetch){peer, true, seat->now_ms + seat->options.retry_ms};
    }
    return fetch->open;
}

static void end_fetch(struct phantom_seat *seat, struct fetch *fetch, bool helped)
{
    *fetch = (struct fetch){fetch->peer + !helped, false, seat->now_ms + (helped ? 0 : seat->options.retry_ms / 8)};
}

static void step_back(struct peer *peer)
{
    peer->page_from -= peer->page_back < peer->page_from ? peer->page_back : peer->page_from;
    if (peer->page_back < UINT32_MAX) peer->page_back *= 2;
}

/* All nodes insert in nearly the same order, so the first page starts a little before this seat's own count. */
static void request_page(struct phantom_seat *seat, uint32_t number)
{
    struct peer *peer = &seat->peers[number];
    if (!peer->page_back) {
        peer->page_from = seat->epoch.inserted;
        peer->page_back = seat->epoch.members.cnt;
        step_back(peer);
    }
    peer->pages_asked = true;
    phantom_out_begin(seat, MESSAGE_WANT_PAGE, seat->epoch.id);
    phantom_out_add(seat, &peer->page_from, 8);
    phantom_out_send(seat, number);
}

void phantom_catch_up_tick(struct phantom_seat *seat)
{
    if (seat->now_ms >= seat->status_due_ms) {
        seat->status_due_ms = seat->now_ms + seat->options.retry_ms / 2;
        for (uint32_t peer = 0; peer < seat->peer_end; peer++) {
            seat->peers[peer].served_bytes = 0;
            if (seat->peers[peer].up) phantom_status_send(seat, peer);
        }
    }
    if (begin_fetch(seat, &seat->pages, has_pages)) request_page(seat, seat->pages.peer);
    if (begin_fetch(seat, &seat->batches, has_batches)) {
        seat->peers[seat->batches.peer].batches_asked = true;
        phantom_out_begin(seat, MESSAGE_WANT_BATCHES, seat->certified);
        phantom_out_send(seat, seat->batches.peer);
    }
}

/* Splits an item, a u32 length and that many bytes, off the front of `rest`. */
static bool next_item(struct dsdn_view *rest, struct dsdn_view *item)
{
    if (rest->len < 4 || dsdn_load32(rest->bytes) > rest->len - 4) return false;
    *item = (struct dsdn_view){rest->bytes + 4, dsdn_load32(rest->bytes)};
    *rest = (struct dsdn_view){item->bytes + item->len, rest->len - 4 - item->len};
    return true;
}

int phantom_on_want_page(struct phantom_seat *seat, uint32_t peer, struct dsdn_view body, struct dsdn_error *error)
{
    (void)error;
    if (!phantom_may_serve(seat, peer)) return DSDN_OK;
    uint64_t epoch = dsdn_load64(body.bytes), from = dsdn_load64(body.bytes + 8);
    uint8_t id[32];
    phantom_out_begin(seat, MESSAGE_PAGE, epoch);
    phantom_out_add(seat, &from, 8);
    for (uint64_t n = 0; n < PAGE_VERTICES && seat->out.len < REPLY_BYTES && phantom_store_id_at(seat, epoch, from + n, id); n++) {
        size_t start = seat->out.len;
        phantom_out_add(seat, NULL, 4);
        if (!phantom_store_vertex(seat, epoch, id, &seat->out)) {
            seat->out.len = start;
            break;
        }
        dsdn_store32(seat->out.bytes + start, (uint32_t)(seat->out.len - start - 4));
    }
    phantom_serve(seat, peer);
    return DSDN_OK;
}

/* A reply that comes after its timeout still counts, so that a slow link makes progress. */
int phantom_on_page(struct phantom_seat *seat, uint32_t number, struct dsdn_view body, struct dsdn_error *error)
{
    struct peer *peer = &seat->peers[number];
    uint64_t epoch = seat->epoch.id, before = seat->counters.vertices, cnt = 0;
    if (dsdn_load64(body.bytes) != epoch || !peer->pages_asked || dsdn_load64(body.bytes + 8) != peer->page_from) return DSDN_OK;
    peer->pages_asked = false;
    struct dsdn_view rest = {body.bytes + 16, body.len - 16}, vertex;
    int rc = DSDN_OK;
    while (!rc && rest.len && seat->epoch.id == epoch) {
        if (cnt < PAGE_VERTICES && next_item(&rest, &vertex)) rc = phantom_pull_paged(seat, number, vertex, error);
        else rc = dsdn_fail(error, DSDN_E_MALFORMED, "a PAGE message is not a list of at most %d vertices", PAGE_VERTICES);
        cnt += !rc;
    }
    if (seat->epoch.id != epoch) return rc;
    /* An empty page means that the peer has nothing from there on, so what is missing lies further back. */
    if (rc == DSDN_E_NOT_FOUND || (!rc && !cnt)) step_back(peer);
    else peer->page_from += cnt;
    if (seat->pages.peer == number) end_fetch(seat, &seat->pages, seat->counters.vertices > before && rc != DSDN_E_AGAIN);
    return rc == DSDN_E_NOT_FOUND || rc == DSDN_E_AGAIN ? DSDN_OK : rc;
}

int phantom_on_want_batches(struct phantom_seat *seat, uint32_t peer, struct dsdn_view body, struct dsdn_error *error)
{
    (void)error;
    if (!phantom_may_serve(seat, peer)) return DSDN_OK;
    uint64_t sequence = dsdn_load64(body.bytes);
    phantom_out_begin(seat, MESSAGE_BATCHES, sequence);
    for (; sequence < seat->certified && seat->out.len < REPLY_BYTES; sequence++) {
        struct dsdn_view items[2];
        struct dsdn_error problem = DSDN_ERROR_INIT;
        int rc = seat->host.read(seat->host.self, sequence, &items[0], &items[1], &problem);
        if (rc && rc != DSDN_E_NOT_FOUND) seat->failure = problem, phantom_seat_stop(seat, rc);
        if (rc || seat->out.len + 8 + items[0].len + items[1].len > PHANTOM_MESSAGE_MAX) break;
        for (int i = 0; i < 2; i++) {
            uint32_t len = (uint32_t)items[i].len;
            phantom_out_add(seat, &len, 4);
            phantom_out_add(seat, items[i].bytes, len);
        }
    }
    phantom_serve(seat, peer);
    return DSDN_OK;
}

int phantom_on_batches(struct phantom_seat *seat, uint32_t number, struct dsdn_view body, struct dsdn_error *error)
{
    struct peer *peer = &seat->peers[number];
    if (!peer->batches_asked) return DSDN_OK;
    peer->batches_asked = false;
    uint64_t before = seat->certified;
    struct dsdn_view rest = {body.bytes + 8, body.len - 8}, batch, certificate;
    int rc = DSDN_OK;
    for (uint64_t sequence = dsdn_load64(body.bytes); !rc && rest.len && sequence <= seat->certified; sequence++) {
        if (!next_item(&rest, &batch) || !next_item(&rest, &certificate))
            rc = dsdn_fail(error, DSDN_E_MALFORMED, "a BATCHES message is not a list of batches and certificates");
        else if (sequence == seat->certified && takes_batch_of(seat, peer))
            rc = phantom_certify_adopt(seat, batch, certificate, error);
    }
    if (seat->batches.peer == number) end_fetch(seat, &seat->batches, seat->certified > before);
    if (seat->certified > before && !seat_follows_dag(seat)) phantom_status_send(seat, number);
    return rc;
}
