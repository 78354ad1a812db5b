#include "sinks/publish/open_batch_private.h"

#include "log/hash.h"
#include "sinks/publish/pool_ledger.h"
#include "statemachine/engine/changed_rows.h"
#include "statemachine/engine/choose.h"
#include "statemachine/engine/meter.h"
#include "statemachine/engine/pause.h"
#include "statemachine/nonces.h"
#include "statemachine/rules.h"

#include <assert.h>
#include <stdlib.h>

enum { RETRY_MS = 100 }; /* for transactions that the pool holds back */

int dsdn_publisher_use_journal(struct dsdn_publisher *p, const struct dsdn_open_batch_options *options,
                               struct dsdn_error *error)
{
    assert(p->ledger && !p->open && !p->ahead);
    struct open_batch *o = calloc(1, sizeof *o);
    if (o) o->whole = dsdn_batch_builder_new();
    if (!o || !o->whole) {
        free(o);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the open batch");
    }
    o->options = *options;
    p->open = o;
    return DSDN_OK;
}

void open_batch_free(struct open_batch *o)
{
    if (!o) return;
    dsdn_batch_builder_free(o->whole);
    dsdn_buffer_free(&o->chosen);
    dsdn_buffer_free(&o->used_nonces);
    dsdn_buffer_free(&o->entries);
    dsdn_buffer_free(&o->changes);
    dsdn_buffer_free(&o->bytes);
    free(o);
}

static bool is_open(const struct dsdn_publisher *p)
{
    return p->ahead && dsdn_engine_load(p->ahead);
}

bool open_batch_is_dead(const struct dsdn_publisher *p, const struct dsdn_publisher_view *view)
{
    return is_open(p) && view->newest.height >
                             publisher_last_countable(p->open->header.origin.height, p->open->origin_lag_max);
}

static struct dsdn_view bytes_of(const struct dsdn_prepared_bundle *b)
{
    return (struct dsdn_view){b->bundle.events - DSDN_BUNDLE_LEN,
                              DSDN_BUNDLE_LEN + (size_t)b->bundle.events_len};
}

/* ---- running parts ---- */

static int prepare_part(struct dsdn_publisher *p, struct dsdn_batch_builder *builder,
                        struct dsdn_error *error)
{
    struct dsdn_header header = p->open->header;
    struct dsdn_view part;
    const int rc = dsdn_batch_builder_finish(builder, &header, NULL, &part, error);
    return rc ? rc
              : dsdn_prepare(&p->prepared, dsdn_engine_rules(p->ahead), dsdn_engine_seed(p->ahead),
                             part.bytes, part.len, error);
}

static int add_to_whole(struct dsdn_publisher *p, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < p->prepared.bundle_cnt; i++) {
        const struct dsdn_view bundle = bytes_of(&p->prepared.bundles[i]);
        rc = dsdn_batch_builder_bundle(p->open->whole, bundle.bytes, bundle.len, error);
    }
    return rc;
}

static int run_watched(struct dsdn_publisher *p,
                       int (*run)(struct dsdn_engine *e, struct dsdn_prepared *part,
                                  struct dsdn_error *error),
                       struct dsdn_error *error)
{
    p->open->options.watch(p->ahead, &p->prepared);
    const int rc = run(p->ahead, &p->prepared, error);
    p->open->options.watch(p->ahead, NULL);
    return rc;
}

int open_batch_begin(struct dsdn_publisher *p, uint64_t now_ms, struct dsdn_error *error)
{
    struct open_batch *o = p->open;
    const struct dsdn_state *s = dsdn_engine_state(p->ahead);
    int64_t parameters[DSDN_STATE_PARAMETERS_MAX];
    int rc = prepare_part(p, p->builder, error);
    if (!rc) rc = dsdn_engine_judge(p->ahead, &p->prepared, NULL, error);
    if (rc == DSDN_E_UPGRADE_REQUIRED) p->state = DSDN_PUBLISHER_HALTED;
    if (rc) return rc;
    memcpy(parameters, s->parameters, sizeof parameters);
    o->origin_lag_max = publisher_lag(p->ahead);
    o->opened_ms = now_ms;
    o->part_cnt = 1;
    dsdn_batch_builder_reset(o->whole);
    rc = run_watched(p, dsdn_engine_open, error);
    o->takes_groups = memcmp(parameters, s->parameters, sizeof parameters) == 0;
    return rc ? rc : add_to_whole(p, error);
}

static int continue_with_builder(struct dsdn_publisher *p, struct dsdn_error *error)
{
    int rc = prepare_part(p, p->builder, error);
    if (!rc) rc = dsdn_engine_judge_part(p->ahead, &p->prepared, error);
    if (!rc) rc = run_watched(p, dsdn_engine_continue, error);
    return rc ? rc : open_batch_note_nonces(p, error);
}

int open_batch_run_part(struct dsdn_publisher *p, struct dsdn_error *error)
{
    const int rc = continue_with_builder(p, error);
    return rc ? rc : add_to_whole(p, error);
}

/* ---- groups ---- */

/* A bundle is known by its first event, which stays the same when the chosen ones are put into their order.
 */
int open_batch_note_nonces(struct dsdn_publisher *p, struct dsdn_error *error)
{
    struct dsdn_buffer *used = &p->open->used_nonces;
    uint32_t cnt;
    const struct dsdn_nonce_use *uses = dsdn_engine_nonce_uses(p->ahead, &cnt);
    const int rc = dsdn_buffer_reserve(used, (size_t)p->prepared.op_cnt + 1, error);
    if (rc) return rc;
    memset(used->bytes, 0, p->prepared.op_cnt);
    for (uint32_t i = 0; i < cnt; i++) used->bytes[p->prepared.bundles[uses[i].bundle].first_op] = true;
    return DSDN_OK;
}

uint32_t open_batch_check_of(const struct dsdn_publisher *p, const struct open_batch_group *group)
{
    uint32_t crc = 0;
    for (uint32_t i = 0; i < group->cnt; i++) {
        const struct dsdn_prepared_bundle *b = &p->prepared.bundles[group->from + i];
        crc = dsdn_crc32c(crc, (const uint8_t *)(p->prepared.outcomes + b->first_op),
                          b->op_cnt * sizeof(dsdn_outcome));
    }
    return crc;
}

/* A transaction that has not used its nonce can come again with other outcomes, so it gets no
 * preconfirmation. */
int open_batch_tell_preconfirmer(struct dsdn_publisher *p, const struct open_batch_group *group,
                                 struct dsdn_group_run run, struct dsdn_error *error)
{
    struct open_batch *o = p->open;
    int rc = dsdn_buffer_reserve(&o->entries, group->cnt * sizeof *run.entries, error);
    if (!rc) rc = dsdn_buffer_reserve(&o->changes, group->cnt * sizeof *run.changes, error);
    if (rc) return rc;
    struct dsdn_preconfirmation_entry *entries = (void *)o->entries.bytes;
    struct dsdn_view *changes = (void *)o->changes.bytes;
    for (uint32_t i = 0; i < group->cnt; i++) {
        const struct dsdn_prepared_bundle *b = &p->prepared.bundles[group->from + i];
        if (!o->used_nonces.bytes[b->first_op]) continue;
        changes[run.cnt] = dsdn_engine_changed_rows(p->ahead, b);
        struct dsdn_preconfirmation_entry *entry = &entries[run.cnt++];
        *entry = (struct dsdn_preconfirmation_entry){.bundle = group->place + i,
                                                     .outcome_cnt = b->op_cnt,
                                                     .outcomes = p->prepared.outcomes + b->first_op};
        dsdn_bundle_message(group->header->genesis, &b->bundle, entry->transaction);
    }
    run.header = group->header;
    run.entries = entries;
    run.changes = changes;
    return run.cnt ? dsdn_preconfirmer_add(o->options.preconfirmer, &run, error) : DSDN_OK;
}

struct choice {
    struct dsdn_pool *pool;
    struct dsdn_prepared_bundle *chosen;
    uint32_t cnt;
    uint64_t fuel; /* of the part before the running bundle */
};

static const struct dsdn_prepared_bundle *on_next(void *self, const struct dsdn_state *s,
                                                  struct dsdn_prepared *candidates)
{
    struct choice *c = self;
    uint32_t candidate;
    const uint64_t used = dsdn_batch_fuel(s) - c->fuel;
    c->fuel += used;
    if (!dsdn_pool_choose(c->pool, used, &candidate)) return NULL;
    c->chosen[c->cnt++] = candidates->bundles[candidate];
    return &candidates->bundles[candidate];
}

/* p->prepared is left with the bundles that have run, in their order. */
static int run_chosen(struct dsdn_publisher *p, uint32_t candidate_cnt, struct dsdn_error *error)
{
    struct open_batch *o = p->open;
    int rc = dsdn_buffer_reserve(&o->chosen, candidate_cnt * sizeof *p->prepared.bundles, error);
    if (rc) return rc;
    struct choice c = {.pool = p->options.pool, .chosen = (void *)o->chosen.bytes};
    const struct dsdn_chooser chooser = {on_next, &c};
    dsdn_engine_choose(p->ahead, &chooser);
    rc = continue_with_builder(p, error);
    dsdn_engine_choose(p->ahead, NULL);
    if (rc) return rc;
    memcpy(p->prepared.bundles, c.chosen, c.cnt * sizeof *c.chosen);
    p->prepared.bundle_cnt = c.cnt;
    return add_to_whole(p, error);
}

static int write_group(struct dsdn_publisher *p, const struct open_batch_group *group,
                       struct dsdn_error *error)
{
    struct open_batch *o = p->open;
    int rc = DSDN_OK;
    o->bytes.len = 0;
    for (uint32_t i = 0; !rc && i < group->cnt; i++) {
        const struct dsdn_view bundle = bytes_of(&p->prepared.bundles[i]);
        rc = dsdn_buffer_add(&o->bytes, bundle.bytes, bundle.len, error);
    }
    const struct dsdn_batch_record record = {.kind = DSDN_BATCH_GROUP,
                                             .sequence = o->header.sequence,
                                             .part = o->part_cnt++,
                                             .check = open_batch_check_of(p, group),
                                             .bundles = {o->bytes.bytes, o->bytes.len}};
    return rc ? rc : dsdn_batch_journal_write(o->options.journal, &record, error);
}

/* They leave room for the sequencer's own bundle. */
static struct dsdn_batcher_limits limits_of(const struct dsdn_publisher *p)
{
    struct dsdn_batcher_limits limits = p->options.limits;
    const size_t most = (size_t)DSDN_SETTING(dsdn_engine_state(p->ahead), batch_max) - DSDN_BATCH_FIXED_LEN -
                        DSDN_LEDGER_BUNDLE_MAX;
    if (!limits.bytes_max || limits.bytes_max > most) limits.bytes_max = most;
    return limits;
}

/* Puts the pool's candidates into p->builder, for a batch with this time and origin. */
static int propose(struct dsdn_publisher *p, const struct dsdn_origin *origin, uint64_t time_ms,
                   uint32_t *cnt, struct dsdn_error *error)
{
    const struct dsdn_batcher_limits limits = limits_of(p);
    const struct dsdn_direct_selection nothing_forced = {.cnt = 0};
    struct dsdn_header unused;
    struct dsdn_pool_filled filled;
    const int rc = dsdn_batcher_build(&limits, p->options.pool, NULL, p->ahead, &nothing_forced, origin,
                                      time_ms, p->builder, &unused, &filled, error);
    *cnt = filled.bundles;
    return rc;
}

static int add_group(struct dsdn_publisher *p, uint64_t now_ms, struct dsdn_error *error)
{
    struct open_batch *o = p->open;
    struct open_batch_group group = {.header = &o->header, .place = dsdn_engine_load(p->ahead)->bundles};
    uint32_t candidate_cnt = 0;
    int rc =
        o->takes_groups ? propose(p, &o->header.origin, o->header.time_ms, &candidate_cnt, error) : DSDN_OK;
    if (rc || !candidate_cnt) return rc;
    rc = run_chosen(p, candidate_cnt, error);
    group.cnt = p->prepared.bundle_cnt;
    if (rc || !group.cnt) return rc;
    rc = write_group(p, &group, error);
    if (rc) return rc;
    dsdn_pool_took(p->options.pool, o->header.sequence + 1);
    dsdn_publisher_applied(p, p->ahead, &p->prepared);
    const struct dsdn_group_run run = {.record = dsdn_batch_journal_end(o->options.journal),
                                       .origin_lag_max = o->origin_lag_max,
                                       .ran_ms = now_ms};
    return o->is_own ? open_batch_tell_preconfirmer(p, &group, run, error) : DSDN_OK;
}

/* Asking costs as much as the authors who wait, so those who are held back are not looked at in every turn.
 */
static bool should_ask_pool(struct open_batch *o, const struct dsdn_pool *pool, uint64_t now_ms)
{
    struct dsdn_pool_stats stats;
    dsdn_pool_stats(pool, &stats);
    const uint64_t arrivals = stats.answers[DSDN_POOL_ACCEPTED];
    if (!stats.waiting || (arrivals == o->tried_arrivals && now_ms - o->tried_ms < RETRY_MS)) return false;
    o->tried_arrivals = arrivals;
    o->tried_ms = now_ms;
    return true;
}

/* ---- opening ---- */

static int write_open(struct dsdn_publisher *p, struct dsdn_error *error)
{
    const struct dsdn_batch *forced = &p->prepared.batch;
    const struct dsdn_batch_record record = {.kind = DSDN_BATCH_OPEN,
                                             .sequence = forced->header.sequence,
                                             .head = {forced->bytes, DSDN_BATCH_FIXED_LEN},
                                             .bundles = {forced->body, forced->header.body_len}};
    return dsdn_batch_journal_write(p->open->options.journal, &record, error);
}

/* Opens a batch if the pool has something for it.  A backlog of deadlines, and forced transactions that must
 * be read again, are left to a batch in one piece. */
static int open_if_useful(struct dsdn_publisher *p, const struct dsdn_publisher_view *view,
                          struct dsdn_error *error)
{
    struct open_batch *o = p->open;
    struct dsdn_header header;
    bool may_begin;
    uint32_t candidate_cnt = 0;
    int rc = publisher_begin(p, view, &header, &may_begin, error);
    if (rc || !may_begin || p->selection.backlog || !publisher_has_selection(p)) return rc;
    rc = propose(p, &header.origin, header.time_ms, &candidate_cnt, error);
    if (rc || !candidate_cnt) return rc;

    dsdn_batch_builder_reset(p->builder);
    for (uint32_t i = 0; !rc && i < p->selection.cnt; i++) {
        const struct dsdn_direct *forced = p->selection.blobs[i];
        rc = dsdn_batch_builder_bundle(p->builder, forced->bundle, forced->len - DSDN_DIRECT_PREFIX, error);
    }
    o->header = header;
    o->is_own = true;
    if (!rc) rc = open_batch_begin(p, view->now_ms, error);
    if (!rc) rc = write_open(p, error);
    return rc ? rc : add_group(p, view->now_ms, error);
}

/* ---- closing ---- */

/* The length of the body's beginning that the journal's open batch has; false: this is another batch. */
static bool continues(const struct dsdn_journal_batch *open, const struct dsdn_batch *batch, size_t *len)
{
    const struct dsdn_header *a = &open->header, *b = &batch->header;
    *len = 0;
    if (open->is_closed || !dsdn_equal32(a->prev, b->prev) || a->time_ms != b->time_ms ||
        a->origin.height != b->origin.height)
        return false;
    for (uint32_t i = 0; i < open->cnt; i++) {
        const struct dsdn_view part = open->records[i].bundles;
        if (part.len > b->body_len - *len || memcmp(part.bytes, batch->body + *len, part.len) != 0)
            return false;
        *len += part.len;
    }
    return true;
}

int open_batch_write_close(struct dsdn_publisher *p, struct dsdn_view bytes, struct dsdn_error *error)
{
    struct dsdn_batch_journal *journal = p->open->options.journal;
    struct dsdn_journal_batch has;
    struct dsdn_batch batch;
    size_t len = 0;
    const int rc = dsdn_batch_decode(bytes.bytes, bytes.len, &batch, error);
    if (rc) return rc;
    const bool is_known = dsdn_batch_journal_find(journal, batch.header.sequence, &has);
    if (is_known && has.is_closed &&
        memcmp(has.records[has.cnt - 1].head.bytes, bytes.bytes, DSDN_HEADER_LEN) == 0)
        return DSDN_OK;
    const bool was_open = is_known && continues(&has, &batch, &len);
    if (!was_open) len = 0;
    const struct dsdn_batch_record record = {.kind = DSDN_BATCH_CLOSE,
                                             .sequence = batch.header.sequence,
                                             .part = was_open ? has.cnt : 0,
                                             .head = {bytes.bytes, DSDN_BATCH_FIXED_LEN},
                                             .bundles = {batch.body + len, batch.header.body_len - len}};
    return dsdn_batch_journal_write(journal, &record, error);
}

/* An upgrade is tried before it is signed, which takes a batch in one piece.  None are given while one is
 * due. */
static int add_own_bundle(struct dsdn_publisher *p, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(p->ahead);
    void *self = p->options.self;
    const size_t len = DSDN_BATCH_FIXED_LEN + dsdn_engine_load(p->ahead)->bytes + p->ledger->room(self, s);
    if (!p->open->takes_groups || len > (uint64_t)DSDN_SETTING(s, batch_max) ||
        !p->open->options.gives(self) || !p->ledger->due(self, s, false))
        return DSDN_OK;
    dsdn_batch_builder_reset(p->builder);
    const int rc = p->ledger->add(self, s, p->builder, error);
    return rc ? rc : open_batch_run_part(p, error);
}

static int close_batch(struct dsdn_publisher *p, const struct dsdn_publisher_view *view,
                       enum dsdn_batch_reason reason, struct dsdn_error *error)
{
    struct open_batch *o = p->open;
    enum dsdn_signer_answer answer;
    struct dsdn_view batch;
    int rc = add_own_bundle(p, error);
    if (!rc) rc = prepare_part(p, o->whole, error);
    if (!rc) rc = dsdn_engine_close(p->ahead, &p->prepared, error);
    if (!rc)
        rc = dsdn_signer_sign(p->options.signer, o->whole, &o->header, view->newest.height, o->origin_lag_max,
                              &answer, &batch, error);
    if (rc) return rc;
    if (answer != DSDN_SIGN_LOCK) {
        publisher_forget_ahead(p);
        p->state = DSDN_PUBLISHER_LOCKED;
        return DSDN_OK;
    }
    rc = p->ledger->made(p->options.self, p->ahead, error);
    if (!rc) rc = open_batch_write_close(p, batch, error);
    if (rc) return rc;
    publisher_note_made(p, view, batch.len, reason);
    o->tried_ms = 0;
    return DSDN_OK;
}

/* The batcher's rule, as if all that has run were still waiting.  So a batch also closes before a group that
 * it could hold only in part, which would lose the order of arrival. */
static enum dsdn_batch_reason reason_to_close(const struct dsdn_publisher *p,
                                              const struct dsdn_publisher_view *view)
{
    const struct dsdn_state *s = dsdn_engine_state(p->ahead);
    const struct dsdn_batch_load *load = dsdn_engine_load(p->ahead);
    const struct dsdn_batcher_limits limits = limits_of(p);
    struct dsdn_pool_stats pool;
    if (!publisher_has_room(p)) return DSDN_BATCH_NOT_DUE;
    dsdn_pool_stats(p->options.pool, &pool);
    pool.waiting++;
    pool.waiting_bytes += load->bytes;
    pool.waiting_events += load->pool_events;
    const struct dsdn_batcher_facts facts = {.pool = &pool,
                                             .backlog = publisher_hurries(p),
                                             .bytes_limit = limits.bytes_max,
                                             .now_ms = view->now_ms,
                                             .made_ms = p->made_ms,
                                             .waiting_ms = p->open->opened_ms,
                                             .interval_ms = (uint64_t)DSDN_SETTING(s, batch_interval_ms)};
    const enum dsdn_batch_reason reason = dsdn_batcher_due(&limits, &facts);
    return reason == DSDN_BATCH_IDLE ? DSDN_BATCH_NOT_DUE : reason;
}

/* Whatever --delay says: its origin is getting old, or the batches that share it are about to be posted. */
static bool closes_early(struct dsdn_publisher *p, const struct dsdn_publisher_view *view)
{
    const uint64_t origin = p->open->header.origin.height;
    if (!publisher_has_room(p)) return false;
    if (view->head_height > origin + p->open->origin_lag_max / 3) return true;
    if (p->has_closed_for_post || p->posting || !p->flight_cnt || view->newest.height < p->posted_height)
        return false;
    p->has_closed_for_post = p->flight[0].origin_height == origin;
    return p->has_closed_for_post;
}

/* ---- turns ---- */

static int go_on(struct dsdn_publisher *p, const struct dsdn_publisher_view *view, struct dsdn_error *error)
{
    if (!should_ask_pool(p->open, p->options.pool, view->now_ms)) return DSDN_OK;
    if (!is_open(p)) return open_if_useful(p, view, error);
    return reason_to_close(p, view) == DSDN_BATCH_FULL ? DSDN_OK : add_group(p, view->now_ms, error);
}

static int step(struct dsdn_publisher *p, const struct dsdn_publisher_view *view, bool *may_make,
                struct dsdn_error *error)
{
    struct open_batch *o = p->open;
    if (o->options.holds_still(p->options.self)) return DSDN_OK;
    int rc = is_open(p) ? DSDN_OK : open_batch_reopen(p, view, may_make, error);
    if (rc || (!is_open(p) && !*may_make)) return rc;
    o->takes_pool = !view->once && o->options.gives(p->options.self);
    if (is_open(p) || o->takes_pool) rc = go_on(p, view, error);
    if (rc || !is_open(p)) return rc;

    *may_make = false;
    if (o->opened_ms > view->now_ms) o->opened_ms = view->now_ms; /* the clock was set back */
    if (!publisher_has_room(p)) p->state = DSDN_PUBLISHER_FULL;
    enum dsdn_batch_reason reason = reason_to_close(p, view);
    if (reason == DSDN_BATCH_NOT_DUE && closes_early(p, view)) reason = DSDN_BATCH_DELAY;
    return reason == DSDN_BATCH_NOT_DUE ? DSDN_OK : close_batch(p, view, reason, error);
}

/* After a failure, the next step makes the state again from the journal. */
int open_batch_step(struct dsdn_publisher *p, const struct dsdn_publisher_view *view, bool *may_make,
                    struct dsdn_error *error)
{
    p->open->view = *view;
    p->open->view.engine = NULL;
    *may_make = false;
    const int rc = step(p, view, may_make, error);
    if (rc) publisher_forget_ahead(p);
    return rc;
}

int dsdn_publisher_run(struct dsdn_publisher *p, const struct dsdn_direct_queue *queue, uint64_t now_ms,
                       struct dsdn_error *error)
{
    struct open_batch *o = p->open;
    if (o->is_stepping || o->options.holds_still(p->options.self) || !o->options.gives(p->options.self))
        return DSDN_OK;
    assert(p->ahead);
    o->view.queue = queue;
    o->view.now_ms = now_ms;
    if (!is_open(p) && (!queue || o->view.once || !open_batch_is_free(p, &o->view))) return DSDN_OK;
    const int rc = go_on(p, &o->view, error);
    if (rc) publisher_forget_ahead(p);
    return rc;
}

/* ---- what the owner asks ---- */

/* The standby of any state that is not final can still take over, with whatever journal it has. */
void open_batch_note_keys(struct dsdn_publisher *p, bool is_copy)
{
    struct open_batch *o = p->open;
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(p->ahead));
    if (is_copy || !dsdn_equal32(o->keys[0], head->authority) ||
        !dsdn_equal32(o->keys[1], head->next_authority))
        o->keys_next = head->sequence;
    memcpy(o->keys[0], head->authority, 32);
    memcpy(o->keys[1], head->next_authority, 32);
}

static bool is_behind(const struct dsdn_publisher *p)
{
    const struct dsdn_publisher_view *view = &p->open->view;
    const uint64_t origin = p->flight_cnt ? p->flight[0].origin_height
                            : is_open(p)  ? p->open->header.origin.height
                                          : view->newest.height;
    return view->head_height > origin + publisher_lag(p->ahead) / 2 ||
           (p->flight_cnt && view->now_ms >= p->flight[0].made_ms + DSDN_POSTING_BEHIND_MS);
}

/* A sequencer that has lost its files does not wait in an empty log, so it could contradict itself in batch
 * 0. */
const char *dsdn_publisher_obstacle(const struct dsdn_publisher *p, const struct dsdn_state *log,
                                    uint64_t final)
{
    const bool publishes = p->state == DSDN_PUBLISHER_PUBLISHING || p->state == DSDN_PUBLISHER_FULL;
    if (!publishes || !p->ahead || !dsdn_head(dsdn_engine_state(p->ahead))->sequence) return "NOT_PUBLISHING";
    const struct dsdn_state *s = dsdn_engine_state(p->ahead);
    if (final < p->open->keys_next || !dsdn_equal32(p->open->keys[0], p->options.key->public_key))
        return "KEYS_CHANGING";
    if (dsdn_head(s)->version != dsdn_head(log)->version || s->tables[dsdn_sys_TABLE_upgrade].live_cnt)
        return "UPGRADING";
    return is_behind(p) ? "POSTING_BEHIND" : NULL;
}

struct dsdn_engine *dsdn_publisher_ahead(const struct dsdn_publisher *p)
{
    return p->open->is_stepping ? NULL : p->ahead;
}
