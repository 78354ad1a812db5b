#include "products/storage/client/buckets/copy_check.h"

#include "products/storage/client/buckets/damage.h"
#include "log/array.h"
#include "log/bucket_objects.h"
#include "roles/storage/owned.h"
#include "roles/storage/queries.h"
#include "products/storage/remote/bucket_parts.h"
#include "services/host/light.h"

#include <assert.h>
#include <sys/param.h>

enum {
    /* No further chunk is begun above these.  An interruption loses what is under way. */
    TRANSFERS_MAX = 32,
    FLYING_BYTES_MAX = 48 << 20,
    SILENCE_MS = 30000, /* for which a node that did not respond is not asked again */
    REPAIR_MS = 60000,
    REPAIR_STALL_MS = 20000, /* without a further repair */
    REPAIR_POLL_MS = 500,
};
#define ANY_SECTION UINT32_MAX

static int fail_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the list of copies");
}

static const struct dsdn_state *state_of(const struct copy_check *c)
{
    return follower_state(&c->space->client->follower);
}

/* ---- what the log says ---- */

int client_copy_check_list(struct client_space *s, const struct bucket_id *bucket, struct chunk_list *list,
                           struct dsdn_error *error)
{
    const struct dsdn_state *state = follower_state(&s->client->follower);
    (void)dsdn_objects_with(state, bucket->owner);
    const struct dsdn_table *chunks = dsdn_chunks_with(state, bucket->owner);
    for (uint32_t row = 0; row < chunks->row_end; row++) {
        if (!dsdn_table_live(chunks, row)) continue;
        const struct dsdn_row_object *o = dsdn_object_at(state, dsdn_chunk_at(state, row)->object);
        const bool is_part = bucket_is_container(o->root) || bucket_is_volume(o->root);
        if (!is_part || !remote_is_of_bucket(o, bucket)) continue;
        if (dsdn_chunk_at(state, row)->open_ms || dsdn_chunk_to_go(state, row)) continue;
        if (!ARRAY_ROOM(list->keys, list->cnt, list->cap)) return fail_memory(error);
        memcpy(list->keys[list->cnt++], dsdn_chunk_at(state, row)->chunk, 32);
    }
    return light_check(&s->client->follower, error);
}

/* A chunk and its replicas.  It is copied, because the log advances during the check. */
struct holding {
    uint8_t chunk[32], leaf_root[32];
    uint32_t size, wanted;
    uint8_t live[DSDN_HOLDER_MAX][32], suspects[DSDN_SUSPECT_MAX][32];
    uint32_t live_cnt, suspect_cnt;
    bool is_arriving; /* a writer is still storing it, and no commit has it yet */
};

/* False: its owner has deleted it meanwhile. */
static bool find_holding(const struct copy_check *c, const uint8_t chunk[32], struct holding *h)
{
    const struct dsdn_state *s = state_of(c);
    const uint32_t row = dsdn_chunk_find(s, chunk);
    if (row == DSDN_NO_ROW || dsdn_chunk_to_go(s, row)) return false;
    const struct dsdn_row_chunk k = *dsdn_chunk_at(s, row);
    *h = (struct holding){.size = k.size,
                          .wanted = dsdn_object_at(s, k.object)->rf,
                          .is_arriving = k.live_cnt && !k.suspects_cnt};
    memcpy(h->chunk, chunk, 32);
    memcpy(h->leaf_root, k.leaf_root, 32);
    for (uint32_t i = 0; i < k.holders_cnt; i++) {
        const uint32_t replica = dsdn_query_replica(s, row, k.holders[i]);
        if (replica == DSDN_NO_ROW || dsdn_replica_at(s, replica)->state != DSDN_REPLICA_LIVE) continue;
        h->is_arriving &= dsdn_replica_at(s, replica)->since_ms > c->head_ms;
        memcpy(h->live[h->live_cnt++], dsdn_replica_at(s, replica)->node, 32);
    }
    for (uint32_t i = 0; i < k.suspects_cnt; i++)
        memcpy(h->suspects[h->suspect_cnt++], dsdn_node_at(s, k.suspects[i])->id, 32);
    return true;
}

/* ---- results ---- */

/* One section of one copy. */
struct unit {
    struct checked_copy copy;
    uint32_t section, len;
    dsdn_transfer_id transfer;
    bool has_ended;
    struct dsdn_error failure;
};

static struct checked_copy copy_of(const uint8_t chunk[32], const uint8_t node[32], enum copy_verdict verdict)
{
    struct checked_copy copy = {.time_ms = clock_time(), .verdict = verdict};
    memcpy(copy.chunk, chunk, 32);
    memcpy(copy.node, node, 32);
    return copy;
}

static struct unit unit_of(const struct holding *h, uint32_t holder, uint32_t section)
{
    struct unit u = {.copy = copy_of(h->chunk, h->live[holder], COPY_UNREAD),
                     .section = section,
                     .len = MIN(h->size - (section * DSDN_CHUNK_MAX), DSDN_CHUNK_MAX)};
    u.copy.size = h->size;
    return u;
}

static struct check_record record_of(const struct checked_copy *copy, uint32_t section,
                                     enum check_record_kind kind)
{
    struct check_record record = {.time_ms = copy->time_ms, .section = section, .kind = kind};
    memcpy(record.key, copy->chunk, 32);
    memcpy(record.value, copy->node, 32);
    return record;
}

/* Takes the result of an earlier run, if there is one. */
static bool recall(const struct copy_check *c, struct unit *u)
{
    struct check_record like = record_of(&u->copy, u->section, CHECK_COPY_DAMAGED);
    const struct check_record *found = client_check_journal_find(c->journal, &like);
    like.kind = CHECK_COPY_INTACT;
    if (!found && !(found = client_check_journal_find(c->journal, &like))) return false;
    u->copy.verdict = found->kind == CHECK_COPY_INTACT ? COPY_INTACT : COPY_DAMAGED;
    u->copy.intact_bytes = found->kind == CHECK_COPY_INTACT ? u->len : 0;
    u->copy.time_ms = found->time_ms;
    return true;
}

static int add_result(struct copy_check *c, struct checked_copy copy, struct dsdn_error *error)
{
    return ARRAY_ADD(c->copies, c->cnt, c->cap, copy) ? DSDN_OK : fail_memory(error);
}

static int add_and_note(struct copy_check *c, struct checked_copy copy, uint32_t section,
                        struct dsdn_error *error)
{
    assert(copy.verdict == COPY_INTACT || copy.verdict == COPY_DAMAGED);
    const struct check_record record =
        record_of(&copy, section, copy.verdict == COPY_INTACT ? CHECK_COPY_INTACT : CHECK_COPY_DAMAGED);
    const int rc = add_result(c, copy, error);
    return rc ? rc : client_check_journal_add(c->journal, &record, error);
}

static int add_missing(struct copy_check *c, const struct holding *h, struct dsdn_error *error)
{
    static const uint8_t nobody[32];
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && !h->is_arriving && h->live_cnt + i < h->wanted; i++) {
        struct checked_copy copy =
            copy_of(h->chunk, i < h->suspect_cnt ? h->suspects[i] : nobody, COPY_MISSING);
        copy.size = h->size;
        rc = add_result(c, copy, error);
    }
    return rc;
}

int client_copy_check_plan(struct copy_check *c, struct dsdn_error *error)
{
    struct holding h;
    for (uint32_t i = 0; i < c->chunks.cnt; i++) {
        if (!find_holding(c, c->chunks.keys[i], &h)) continue;
        for (uint32_t holder = 0; holder < h.live_cnt; holder++) {
            const uint64_t before = c->due_bytes;
            for (uint32_t section = 0; section < dsdn_sections(h.size); section++) {
                struct unit u = unit_of(&h, holder, section);
                c->due_bytes += recall(c, &u) ? 0 : u.len;
            }
            c->due_copies += c->due_bytes > before;
        }
    }
    return light_check(&c->space->client->follower, error);
}

/* ---- transfers beside those of the space ---- */

struct silent_node {
    uint8_t id[32];
    uint64_t until_ms;
};

struct reading {
    struct copy_check *check;
    struct dsdn *client;
    typeof(((struct dsdn *)0)->out) space_out;
    typeof(((struct dsdn *)0)->applied) space_applied;
    struct unit units[TRANSFERS_MAX + DSDN_HOLDER_MAX];
    uint32_t unit_cnt;
    uint64_t flying_bytes, done_bytes;
    struct silent_node *silent;
    size_t silent_cnt, silent_cap;
};

static bool is_whole(const struct dsdn_have *have)
{
    return have->place == DSDN_HAVE_STORED &&
           (!dsdn_size_is_large(have->size) || have->there_cnt == dsdn_leaves(have->size));
}

static void on_out(void *self, const struct dsdn_client_out *out)
{
    struct reading *r = self;
    struct unit *u = r->units;
    while (u < r->units + r->unit_cnt && u->transfer != out->transfer) u++;
    if (u == r->units + r->unit_cnt) {
        r->space_out(r->check->space, out);
        return;
    }
    client_space_progress(r->check->space);
    if (out->what == DSDN_CLIENT_LEAF) {
        u->copy.intact_bytes += (uint32_t)out->bytes.len;
        r->done_bytes += out->bytes.len;
    }
    if (out->what != DSDN_CLIENT_DONE) return;
    u->has_ended = true;
    if (out->code) u->failure = *out->error;
    u->copy.is_repaired = !out->code && !u->len && is_whole(out->have);
}

static void on_applied(void *self, const struct dsdn_prepared *batch)
{
    const struct reading *r = self;
    r->space_applied(r->check->space, batch);
}

/* NULL: no memory. */
static struct reading *reading_begin(struct copy_check *c)
{
    struct dsdn *a = c->space->client;
    struct reading *r = calloc(1, sizeof *r);
    if (!r) return NULL;
    assert(a->self == c->space);
    r->check = c;
    r->client = a;
    r->space_out = a->out;
    r->space_applied = a->applied;
    a->out = on_out;
    a->applied = on_applied;
    a->self = r;
    return r;
}

static void reading_end(struct reading *r)
{
    for (uint32_t i = 0; i < r->unit_cnt; i++)
        dsdn_client_stop(r->client->transfers.client, r->units[i].transfer);
    r->client->out = r->space_out;
    r->client->applied = r->space_applied;
    r->client->self = r->check->space;
    free(r->silent);
    free(r);
}

static int wait_for_nodes(const struct reading *r, const char *what, struct dsdn_error *error)
{
    dsdn_fail(error, DSDN_E_AGAIN, "%s", what);
    return client_space_wait(r->check->space, error);
}

/* ---- reading ---- */

static struct silent_node *find_silent(const struct reading *r, const uint8_t node[32])
{
    for (size_t i = 0; i < r->silent_cnt; i++)
        if (dsdn_equal32(r->silent[i].id, node)) return &r->silent[i];
    return NULL;
}

/* Otherwise each copy of a dead node would take the time of its own attempts. */
static int note_silence(struct reading *r, const struct unit *u, struct dsdn_error *error)
{
    struct silent_node *node = find_silent(r, u->copy.node);
    if (!node) {
        if (!ARRAY_ROOM(r->silent, r->silent_cnt, r->silent_cap)) return fail_memory(error);
        node = &r->silent[r->silent_cnt++];
        memcpy(node->id, u->copy.node, 32);
        agent_warn(r->client, TR(r->client, "a copy cannot be read: %s"), u->failure.message);
    }
    node->until_ms = clock_ticks() + SILENCE_MS;
    return add_result(r->check, u->copy, error);
}

static int take_result(struct reading *r, struct unit *u, struct dsdn_error *error)
{
    struct holding h;
    const int code = u->failure.code;
    if (code && !find_holding(r->check, u->copy.chunk, &h)) return DSDN_OK;
    if (code && code != DSDN_E_NOT_FOUND && code != DSDN_E_PROOF) return note_silence(r, u, error);
    assert(code || u->copy.intact_bytes == u->len);
    u->copy.verdict = code ? COPY_DAMAGED : COPY_INTACT;
    return add_and_note(r->check, u->copy, u->section, error);
}

static int take_results(struct reading *r, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = r->unit_cnt; !rc && i--;) {
        if (!r->units[i].has_ended) continue;
        struct unit u = r->units[i];
        r->units[i] = r->units[--r->unit_cnt];
        r->flying_bytes -= u.len;
        r->done_bytes += u.len - u.copy.intact_bytes;
        rc = take_result(r, &u, error);
    }
    return rc;
}

/* Waits until fewer than so many transfers are under way. */
static int await_room(struct reading *r, uint32_t below, struct dsdn_error *error)
{
    const struct copy_check *c = r->check;
    int rc = take_results(r, error);
    while (!rc && (r->unit_cnt >= below || r->flying_bytes >= FLYING_BYTES_MAX)) {
        c->progress(c->self, MIN(r->done_bytes, c->due_bytes), c->due_bytes);
        rc = wait_for_nodes(r, "waiting for the nodes to send their copies", error);
        const int taken = take_results(r, rc ? NULL : error);
        if (!rc) rc = taken;
    }
    return rc;
}

static int begin_unit(struct reading *r, const struct holding *h, struct unit u, struct dsdn_error *error)
{
    const struct silent_node *silent = find_silent(r, u.copy.node);
    if (recall(r->check, &u) || (silent && clock_ticks() < silent->until_ms))
        return add_result(r->check, u.copy, error);
    const struct dsdn_fetch fetch = {.chunk = h->chunk,
                                     .leaf_root = h->leaf_root,
                                     .size = h->size,
                                     .offset = u.section * DSDN_CHUNK_MAX,
                                     .len = u.len,
                                     .nodes = u.copy.node,
                                     .node_cnt = 1};
    int rc = client_read_allowance_take(r->check->allowance, u.len, error);
    if (!rc) rc = dsdn_client_fetch(r->client->transfers.client, &fetch, clock_ticks(), &u.transfer, error);
    if (rc) return rc;
    assert(r->unit_cnt < sizeof r->units / sizeof *r->units);
    r->units[r->unit_cnt++] = u;
    r->flying_bytes += u.len;
    return DSDN_OK;
}

static int read_chunk(struct reading *r, const uint8_t chunk[32], struct dsdn_error *error)
{
    struct holding h = {.size = 1};
    int rc = DSDN_OK;
    for (uint32_t section = 0; !rc && section < dsdn_sections(h.size); section++) {
        if ((rc = await_room(r, TRANSFERS_MAX, error)) || !find_holding(r->check, chunk, &h)) break;
        if (!section) rc = add_missing(r->check, &h, error);
        for (uint32_t i = 0; !rc && i < h.live_cnt; i++)
            rc = begin_unit(r, &h, unit_of(&h, i, section), error);
    }
    return rc;
}

int client_copy_check_read(struct copy_check *c, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct reading *r = reading_begin(c);
    if (!r) return fail_memory(error);
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < c->chunks.cnt; i++) rc = read_chunk(r, c->chunks.keys[i], error);
    /* What the allowance has admitted is read to its end. */
    if ((!rc || rc == DSDN_E_INCOMPLETE) && await_room(r, 1, &why)) rc = client_fail(error, &why);
    reading_end(r);
    return rc ? rc : light_check(&c->space->client->follower, error);
}

/* ---- the repair ---- */

static bool awaits_repair(const struct checked_copy *copy)
{
    return copy->verdict == COPY_DAMAGED && !copy->is_repaired;
}

static int compare_copies(const void *left, const void *right)
{
    const struct checked_copy *a = left, *b = right;
    const int order = memcmp(a->node, b->node, 32);
    return order ? order : memcmp(a->chunk, b->chunk, 32);
}

/* Asks for some copies from *next on, and counts those that are whole now. */
static int ask_holders(struct reading *r, size_t *next, uint64_t *repaired, struct dsdn_error *error)
{
    const struct copy_check *c = r->check;
    int rc = DSDN_OK;
    for (; !rc && *next < c->cnt && r->unit_cnt < TRANSFERS_MAX; ++*next) {
        if (!awaits_repair(&c->copies[*next])) continue;
        struct unit *u = &r->units[r->unit_cnt];
        *u = (struct unit){.copy = c->copies[*next]};
        const struct dsdn_fetch ask = {.chunk = u->copy.chunk, .nodes = u->copy.node, .node_cnt = 1};
        rc = dsdn_client_have(r->client->transfers.client, &ask, clock_ticks(), &u->transfer, error);
        r->unit_cnt += !rc;
    }
    while (!rc && r->unit_cnt) {
        const struct unit *u = &r->units[r->unit_cnt - 1];
        if (!u->has_ended) {
            client_space_progress(c->space); /* each question has its own deadline */
            rc = wait_for_nodes(r, "", error);
            continue;
        }
        struct checked_copy *copy = bsearch(&u->copy, c->copies, c->cnt, sizeof *copy, compare_copies);
        assert(copy);
        copy->is_repaired = u->copy.is_repaired;
        *repaired += copy->is_repaired;
        r->unit_cnt--;
    }
    return rc;
}

int client_copy_check_await_repair(struct copy_check *c, struct dsdn_error *error)
{
    const struct copy_tally all = client_copy_check_tally(c);
    uint64_t repaired = all.repaired, progress_ms = clock_ticks();
    const uint64_t until_ms = progress_ms + MIN(REPAIR_MS, c->space->client->timeout_ms);
    if (repaired == all.by_verdict[COPY_DAMAGED]) return DSDN_OK;
    struct reading *r = reading_begin(c);
    if (!r) return fail_memory(error);
    agent_info(r->client, "%s", TR(r->client, "waiting for the nodes to repair their damaged copies"));
    int rc = DSDN_OK;
    for (size_t next = 0; !rc && repaired < all.by_verdict[COPY_DAMAGED] &&
                          clock_ticks() < MIN(until_ms, progress_ms + REPAIR_STALL_MS);) {
        const uint64_t before = repaired;
        rc = ask_holders(r, &next, &repaired, error);
        if (repaired > before) progress_ms = clock_ticks();
        if (next < c->cnt) continue;
        next = 0;
        for (const uint64_t pause_ms = clock_ticks() + REPAIR_POLL_MS; !rc && clock_ticks() < pause_ms;)
            rc = wait_for_nodes(r, "", error);
    }
    reading_end(r);
    return rc;
}

/* ---- summing up ---- */

static void merge_results(struct copy_check *c)
{
    size_t cnt = 0;
    if (c->cnt) qsort(c->copies, c->cnt, sizeof *c->copies, compare_copies);
    for (const struct checked_copy *next = c->copies; next < c->copies + c->cnt; next++) {
        if (!cnt || dsdn_zero32(next->node) || compare_copies(&c->copies[cnt - 1], next)) {
            c->copies[cnt++] = *next;
            continue;
        }
        struct checked_copy *copy = &c->copies[cnt - 1];
        copy->verdict = MAX(copy->verdict, next->verdict);
        copy->time_ms = MIN(copy->time_ms, next->time_ms);
        copy->size = MAX(copy->size, next->size);
        copy->intact_bytes += next->intact_bytes;
        copy->is_repaired |= next->is_repaired;
    }
    c->cnt = cnt;
    for (struct checked_copy *copy = c->copies; copy < c->copies + cnt; copy++)
        if (copy->verdict == COPY_INTACT && copy->intact_bytes < copy->size) copy->verdict = COPY_UNREAD;
}

int client_copy_check_gather(struct copy_check *c, struct dsdn_error *error)
{
    const struct damage *met = client_space_damage(c->space);
    const struct check_journal *j = c->journal;
    int rc = met->lacks_memory ? fail_memory(error) : DSDN_OK;
    for (; !rc && c->gathered < met->cnt; c->gathered++) {
        const struct damaged_copy *d = &met->copies[c->gathered];
        rc = add_and_note(c, copy_of(d->chunk, d->node, COPY_DAMAGED), ANY_SECTION, error);
    }
    /* An earlier run's damage counts also if the node is no longer a holder. */
    for (size_t i = 0; !rc && i < j->earlier_cnt; i++) {
        if (j->earlier[i].kind != CHECK_COPY_DAMAGED) continue;
        struct checked_copy copy = copy_of(j->earlier[i].key, j->earlier[i].value, COPY_DAMAGED);
        copy.time_ms = j->earlier[i].time_ms;
        rc = add_result(c, copy, error);
    }
    merge_results(c);
    return rc;
}

static void count(struct copy_tally *tally, const struct checked_copy *copy)
{
    tally->cnt++;
    tally->by_verdict[copy->verdict]++;
    tally->repaired += copy->is_repaired;
    tally->intact_bytes += copy->verdict == COPY_INTACT ? copy->intact_bytes : 0;
}

struct copy_tally client_copy_check_tally(const struct copy_check *c)
{
    struct copy_tally tally = {};
    for (size_t i = 0; i < c->cnt; i++) count(&tally, &c->copies[i]);
    return tally;
}

bool client_copy_check_next_node(const struct copy_check *c, size_t *next, struct copy_tally *tally)
{
    if (*next == c->cnt) return false;
    *tally = (struct copy_tally){.node = c->copies[*next].node};
    while (*next < c->cnt && dsdn_equal32(c->copies[*next].node, tally->node))
        count(tally, &c->copies[(*next)++]);
    return true;
}

const char *client_copy_verdict_name(enum copy_verdict verdict)
{
    static const char *const names[COPY_VERDICTS] = {"intact", "unread", "missing", "damaged"};
    return names[verdict];
}

void client_copy_check_free(struct copy_check *c)
{
    free(c->chunks.keys);
    free(c->copies);
}
