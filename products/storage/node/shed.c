#include "products/network/node/private.h"

#include "roles/amount.h"
#include "roles/duties/handover.h"
#include "roles/duties/shed.h"
#include "roles/protocol.h"
#include "roles/receipts/pot.h"
#include "roles/storage/queries.h"
#include "sinks/node/release.h"
#include "sinks/transfer/check.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#define TARGET_FILE "shed" /* the percentage, and " now" once the run waits for no receipt */

enum {
    MOVES_FIRST = 2,
    MOVES_MAX = 32,
    MOVED_PER_MOVE = 8, /* one more may be under way for so many that went as planned */
    EXAMINED = 64,      /* replicas in one step */
    PAUSE_MS = 5000,       /* after a pass that has moved nothing */
    PATIENCE_MS = 900000,  /* with such passes, while their cause may end by itself */
    CONTACTS = 256,
    CONTACT_MS = 60000 /* for which a check of another node counts */
};

enum phase { COLLECTING, MOVING, DONE, FAILED };
enum answer { UNKNOWN, SILENT, DECLINES, ACCEPTS };

struct move {
    uint8_t chunk[32], successor[32];
    uint32_t size;
};

struct contact {
    uint8_t node[32];
    enum answer answer;
    uint64_t until_ms;
};

struct shed {
    enum phase phase;
    const char *message; /* what it waits for, or why it has ended */
    uint32_t percent;
    uint64_t remaining;
    uint64_t moved, moved_before; /* replicas; the same when the present pass over them began */
    uint64_t moved_ms, pass_ms;   /* when the latest one arrived; when the next pass may begin */
    bool postponed;               /* this pass has skipped a replica that may be able to move later */
    uint8_t cursor[32];           /* the chunk that was examined last */
    struct move moves[MOVES_MAX];
    uint32_t move_cnt;

    struct contact contacts[CONTACTS]; /* a ring */
    uint32_t contact_cnt;
    struct contact *checked; /* NULL: no check is running */
    struct dsdn_check check;
    char address[65];
};

static void end_check(struct shed *d)
{
    dsdn_check_end(&d->check);
    d->checked = NULL;
}

static int save_target(const struct node_service *p, uint32_t percent, enum phase phase, struct dsdn_error *error)
{
    char path[4096], text[24];
    int len = snprintf(text, sizeof text, "%u%s\n", percent, phase == MOVING ? " now" : "");
    int rc = node_path(p->options, TARGET_FILE, path, error);
    return rc ? rc : dsdn_io_write_file(&dsdn_io_system, path, text, (size_t)len, error);
}

static void forget_target(const struct node_service *p)
{
    char path[4096];
    if (!node_path(p->options, TARGET_FILE, path, NULL) && unlink(path) == 0) (void)dsdn_io_sync_parent(&dsdn_io_system, path, NULL);
}

/* A full disk must not prevent shedding. */
static void enter(struct node_service *p, enum phase phase)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    p->shed->phase = phase;
    p->shed->moved_ms = clock_ticks();
    if (!save_target(p, p->shed->percent, phase, &why)) return;
    forget_target(p);
    dsdn_line(&p->host.lines, DSDN_WARN, "shed", "shedding will not resume after a restart: %s", why.message);
}

static void finish(struct node_service *p, enum phase phase, const char *message)
{
    forget_target(p);
    p->shed->phase = phase;
    p->shed->message = message;
    end_check(p->shed);
    dsdn_line(&p->host.lines, phase == DONE ? DSDN_INFO : DSDN_WARN, "shed", "%s", message);
}

/* ---- whether other nodes respond ---- */

static void begin_check(struct node_service *p, const uint8_t node[32])
{
    static const uint8_t no_chunk[32];
    struct shed *d = p->shed;
    uint8_t random[64];
    const struct dsdn_check_options options = {.genesis = p->host.follower.genesis.hash,
                                               .key = &p->key,
                                               .random = random,
                                               .address = d->address,
                                               .pin = pin_of(host_state(&p->host), node),
                                               .dialer = p2p_dialer(p->host.p2p),
                                               .chunk = {.chunk = no_chunk, .leaf_root = no_chunk, .nodes = node, .node_cnt = 1}};
    d->checked = &d->contacts[d->contact_cnt++ % CONTACTS];
    *d->checked = (struct contact){.answer = SILENT, .until_ms = clock_ticks() + CONTACT_MS};
    memcpy(d->checked->node, node, 32);
    if (!follower_address(&p->host.follower, node, d->address, sizeof d->address) || getrandom(random, sizeof random, 0) != (ssize_t)sizeof random ||
        dsdn_check_begin(&d->check, &options, clock_ticks(), NULL))
        end_check(d);
}

static void poll_check(struct shed *d)
{
    if (!d->checked || !dsdn_check_poll(&d->check, clock_ticks())) return;
    if (d->check.reached) d->checked->answer = d->check.declines ? DECLINES : ACCEPTS;
    end_check(d);
}

/* UNKNOWN: a check has begun. */
static enum answer answer_of(struct node_service *p, uint32_t node)
{
    const uint8_t *id = dsdn_node_at(host_state(&p->host), node)->id;
    for (const struct contact *c = p->shed->contacts; c < p->shed->contacts + CONTACTS; c++)
        if (dsdn_equal32(c->node, id) && clock_ticks() < c->until_ms) return c->answer;
    begin_check(p, id);
    return UNKNOWN;
}

/* ACCEPTS: the successor does, and all other holders respond. */
static enum answer answer_of_all(struct node_service *p, const struct dsdn_shed_plan *plan)
{
    for (uint32_t i = 0; i < plan->other_cnt; i++) {
        enum answer answer = answer_of(p, plan->others[i]);
        if (answer == UNKNOWN || answer == SILENT) return answer;
    }
    return answer_of(p, plan->successor);
}

/* ---- moves ---- */

static void keep_spare(struct node_service *p, const struct move *m)
{
    const struct dsdn_state *s = host_state(&p->host);
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (dsdn_chunks_pin(p->store, dsdn_chunk_content(dsdn_chunk_at(s, dsdn_chunk_find(s, m->chunk))), m->size, &why))
        dsdn_line(&p->host.lines, DSDN_WARN, "shed", "a released chunk is kept only while there is room: %s", why.message);
}

static void follow_moves(struct node_service *p, uint32_t me)
{
    struct shed *d = p->shed;
    for (uint32_t i = d->move_cnt; i-- > 0;) {
        struct move *m = &d->moves[i];
        enum dsdn_shed_stage stage = dsdn_shed_stage(host_state(&p->host), m->chunk, me, m->successor);
        if (stage == DSDN_SHED_MOVING || (stage == DSDN_SHED_HELD && dsdn_node_releasing(p->node))) continue;
        if (stage == DSDN_SHED_DIVERTED) {
            keep_spare(p, m);
            finish(p, FAILED, "a replica went to another node than planned, and its file is kept; check `dsdn network status` before you go on");
        }
        d->moved += stage == DSDN_SHED_GONE;
        if (stage == DSDN_SHED_GONE) d->moved_ms = clock_ticks();
        *m = d->moves[--d->move_cnt];
    }
}

static bool wants_move(const struct shed *d)
{
    uint64_t moving = 0;
    for (uint32_t i = 0; i < d->move_cnt; i++) moving += d->moves[i].size;
    return moving < d->remaining && d->move_cnt < MOVES_MAX && d->move_cnt < MOVES_FIRST + d->moved / MOVED_PER_MOVE;
}

/* False: it cannot be decided yet. */
static bool examine(struct node_service *p, uint32_t me, uint32_t chunk)
{
    const struct dsdn_state *s = host_state(&p->host);
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    struct dsdn_shed_plan plan;
    if (!dsdn_shed_plan(s, chunk, me, &plan)) {
        p->shed->postponed |= !plan.at_rest;
        return true;
    }
    enum answer answer = answer_of_all(p, &plan);
    p->shed->postponed |= answer == SILENT || answer == DECLINES;
    if (answer != ACCEPTS) return answer != UNKNOWN;
    if (!dsdn_node_release(p->node, k->chunk)) return false;
    struct move *m = &p->shed->moves[p->shed->move_cnt++];
    memcpy(m->chunk, k->chunk, 32);
    memcpy(m->successor, dsdn_node_at(s, plan.successor)->id, 32);
    m->size = k->size;
    return true;
}

static void end_pass(struct node_service *p)
{
    struct shed *d = p->shed;
    bool in_vain = d->moved == d->moved_before;
    if (in_vain && (d->postponed || dsdn_shed_awaits_node(host_state(&p->host))) && clock_ticks() - d->moved_ms < PATIENCE_MS)
        d->pass_ms = clock_ticks() + PAUSE_MS;
    else if (in_vain)
        finish(p, FAILED, "no more replicas can move: each needs an emptier node that keeps operators and zones as well spread, and all its holders in service");
    d->moved_before = d->moved;
    d->postponed = false;
    memset(d->cursor, 0, 32);
}

static void begin_moves(struct node_service *p, uint32_t me)
{
    const struct dsdn_state *s = host_state(&p->host);
    struct shed *d = p->shed;
    for (uint32_t i = 0; i < EXAMINED && wants_move(d); i++) {
        uint32_t chunk = dsdn_shed_next(s, me, d->cursor);
        if (chunk == DSDN_NO_ROW && !d->move_cnt) end_pass(p);
        if (chunk == DSDN_NO_ROW || !examine(p, me, chunk)) return;
        memcpy(d->cursor, dsdn_chunk_at(s, chunk)->chunk, 32);
    }
}

/* NULL: there is none. */
static const char *obstacle(const struct node_service *p, uint32_t me)
{
    const struct dsdn_state *s = host_state(&p->host);
    if (p->shed->phase == COLLECTING) return "waiting for the next receipt, because a replica that moves forfeits its rent since the last one; --now does not wait";
    if (dsdn_pot_pending(s, p->key.public_key)) return "waiting until the node's receipt is proved";
    if (clock_ticks() < p->shed->pass_ms) return "waiting for other nodes or for repairs; see `dsdn network status`";
    return dsdn_node_may_release(s, me) ? NULL : "waiting for the node's quota of free releases";
}

/* ---- a run ---- */

static bool is_running(const struct shed *d)
{
    return d && d->phase <= MOVING;
}

static uint64_t excess(const struct dsdn_row_node *n, uint32_t percent)
{
    return dsdn_capped_sub(n->used_bytes, ((uint64_t)n->capacity_gb << 30) * percent / 100);
}

void shed_step(struct node_service *p)
{
    struct shed *d = p->shed;
    if (!d) return;
    const struct dsdn_state *s = host_state(&p->host);
    uint32_t me = dsdn_node_find(s, p->key.public_key);
    if (me == DSDN_NO_ROW) return;
    follow_moves(p, me);
    if (!is_running(d)) return;
    poll_check(d);
    if (d->phase == COLLECTING && dsdn_handover_timely(s, me)) enter(p, MOVING);
    d->remaining = excess(dsdn_node_at(s, me), d->percent);
    d->message = obstacle(p, me);
    if (!d->remaining)
        finish(p, DONE, "the node is at or below the requested fill");
    else if (!d->message && !d->checked)
        begin_moves(p, me);
}

int shed_start(struct node_service *p, uint32_t percent, bool at_once, struct dsdn_error *error)
{
    const struct dsdn_state *s = host_state(&p->host);
    uint32_t me = dsdn_node_find(s, p->key.public_key);
    if (dsdn_protocol_require_full(dsdn_head(s)->version, error)) return DSDN_E_USAGE;
    if (me == DSDN_NO_ROW) return dsdn_fail(error, DSDN_E_NOT_FOUND, "this node is not registered");
    if (!coordinators_have_route(&p->host.post.coordinators))
        return dsdn_fail(error, DSDN_E_USAGE, "the node needs --join or --coordinator, or each move would cost a fee on Celestia");
    if (!p->shed && !(p->shed = calloc(1, sizeof *p->shed))) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    struct shed *d = p->shed;
    d->percent = percent;
    d->remaining = excess(dsdn_node_at(s, me), percent);
    bool forfeits = d->remaining && !dsdn_handover_timely(s, me) && dsdn_collection_of(s, p->key.public_key, dsdn_head(s)->time_ms).reward;
    enter(p, forfeits && !at_once && d->phase != MOVING ? COLLECTING : MOVING);
    d->message = obstacle(p, me);
    if (d->phase == COLLECTING) dsdn_node_collect(p->node);
    end_check(d);
    memset(d->contacts, 0, sizeof d->contacts);
    if (d->move_cnt) return DSDN_OK;
    d->moved = d->moved_before = 0;
    memset(d->cursor, 0, 32);
    return DSDN_OK;
}

int shed_open(struct node_service *p, struct dsdn_error *error)
{
    char path[4096], text[24] = "", *rest;
    uint8_t *bytes;
    size_t len;
    if (node_path(p->options, TARGET_FILE, path, NULL) || access(path, F_OK) != 0) return DSDN_OK;
    if (!dsdn_io_read_file(&dsdn_io_system, path, sizeof text - 1, &bytes, &len, NULL)) {
        if (len) memcpy(text, bytes, len);
        free(bytes);
    }
    unsigned long percent = strtoul(text, &rest, 10);
    bool moving = strcmp(rest, " now\n") == 0;
    if (rest == text || percent > 100 || (!moving && strcmp(rest, "\n") != 0)) {
        dsdn_line(&p->host.lines, DSDN_WARN, "shed", "%s cannot be read; repeat `dsdn-node shed`", path);
        return DSDN_OK;
    }
    if (!(p->shed = calloc(1, sizeof *p->shed))) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    *p->shed = (struct shed){.phase = moving ? MOVING : COLLECTING, .message = "reading the log", .percent = (uint32_t)percent, .moved_ms = clock_ticks()};
    if (!moving) dsdn_node_collect(p->node);
    dsdn_line(&p->host.lines, DSDN_INFO, "shed", "resuming, down to %lu%% of the capacity", percent);
    return DSDN_OK;
}

void shed_close(struct node_service *p)
{
    if (p->shed) end_check(p->shed);
    free(p->shed);
}

uint64_t shed_remaining(const struct node_service *p)
{
    return is_running(p->shed) ? p->shed->remaining : 0;
}

void shed_write(const struct node_service *p, struct dsdn_text *t)
{
    const struct shed *d = p->shed;
    dsdn_text_member_string(t, "state", is_running(d) ? "running" : d && d->phase == DONE ? "done" : "failed");
    dsdn_text_member_u64(t, "remaining", d ? d->remaining : 0);
    dsdn_text_member_string(t, "message", !d ? "the node is not shedding" : d->message ? d->message : "moving replicas");
}
