/* till_rig.h: sequencers of a small ledger, each with a real follower, pool, signer and journal, on a chain
 * in memory.  The test decides when each of them steps, syncs and posts. */
#ifndef DSDN_TESTS_TILL_RIG_H
#define DSDN_TESTS_TILL_RIG_H

#include "tests/support/engine_util.h"

#define DSDN_CATALOGUE        till
#define DSDN_CATALOGUE_EVENTS "tests/sinks/till_events.def"
#define DSDN_CATALOGUE_TABLES "tests/sinks/till_tables.def"
#include "statemachine/declare_catalogue.h"
#undef DSDN_TABLES_DEF /* roles/tables.h defines these two for its own tables */
#undef DSDN_TABLES_PREFIX

#include "sinks/publish/ledger_hooks.h"
#include "sinks/publish/open_batch.h"
#include "sinks/publish/pool_ledger.h"
#include "statemachine/engine/meter.h"
#include "statemachine/engine/pause.h"
#include "statemachine/final.h"
#include "statemachine/rules.h"
#include "tests/support/scratch.h"

enum { COINS = 100, REFILL = 0x1E01, START = 100, LAG = 40, BLOCK_MS = 1000, DELAY_MS = 500, FUEL = 1000000 };
enum { HEIGHTS = 128, BLOBS = 40, BATCHES = 64, USERS = 8, PRIORITY = 0 };

/* ---- the rules ---- */

static uint64_t till_coins; /* a test changes it, as another module would */

static inline struct till_row_drawer *drawer_of(struct dsdn_context *c)
{
    const uint8_t key[4] = {0};
    const uint32_t row = till_drawer_find(c->state, key);
    return till_drawer_edit(c->state, row == DSDN_NO_ROW ? till_drawer_insert(c->state, key) : row);
}

static dsdn_outcome till_reduce_taken(struct dsdn_context *c, const struct till_ev_taken *e)
{
    struct till_row_drawer *drawer = drawer_of(c);
    dsdn_meter_rule(c->state, e->fuel);
    if (drawer->taken + e->coins > till_coins) return DSDN_OUTCOME_LIMIT;
    drawer->taken += e->coins;
    drawer->trail = 31 * drawer->trail + c->ordinal + c->time_ms + c->origin.height;
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome till_reduce_ordered(struct dsdn_context *c, const struct till_ev_ordered *e)
{
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, e->due_ms, REFILL, c->author, 32);
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome till_reduce_locked(struct dsdn_context *c, const struct till_ev_locked *e)
{
    (void)e;
    drawer_of(c)->is_locked = 1;
    return DSDN_OUTCOME_OK;
}

static void till_refill(struct dsdn_context *c, const uint8_t *subject)
{
    (void)subject;
    drawer_of(c)->taken = drawer_of(c)->is_locked = 0;
}

static dsdn_outcome till_admits(const struct dsdn_state *s, const uint8_t author[32])
{
    const uint32_t row = till_drawer_find(s, (const uint8_t[4]){0});
    (void)author;
    return row != DSDN_NO_ROW && till_drawer_at(s, row)->is_locked ? DSDN_OUTCOME_NOT_AUTHORISED
                                                                   : DSDN_OUTCOME_OK;
}

static const struct dsdn_deadline_kind till_deadlines[] = {
    {.kind = REFILL, .name = "refill", .fire = till_refill}, {0}};
static const struct dsdn_rules till_rules = {.role = DSDN_RULES_GIVEN, .identity = {1}};

DSDN_DEFINE_CATALOGUE(.version = DSDN_RULES(1), .deadlines = till_deadlines, .admits = till_admits,
                      .rules = &till_rules, .loaded = true);

/* ---- the world ---- */

struct host {
    struct dsdn_sign_key key;
    struct path dir, log, pool_path, signer_path, journal_path, scratch, spills;
    struct dsdn_follow *follow;
    struct dsdn_pool *pool;
    struct dsdn_signer_file *signer;
    struct dsdn_batch_journal *journal;
    struct dsdn_preconfirmer *preconfirmer;
    struct dsdn_publisher *publisher;
    struct dsdn_publisher_once once;
    const uint8_t *standby; /* to announce */
    bool may_sign, is_paused, holds_still;
    uint32_t refused_cnt;
    struct made {
        uint8_t hash[32], changes[32];
    } made[BATCHES];
};

static struct {
    struct log log; /* for the genesis, and to sign transactions */
    struct path dir;
    struct host a, b;
    struct dsdn_sign_key users[USERS];
    uint64_t nonces[USERS], head, now_ms;
    uint32_t events_max;
    struct {
        struct dsdn_da_blob blobs[BLOBS];
        uint32_t cnt;
    } heights[HEIGHTS];
    struct {
        struct dsdn_header header;
        uint8_t hash[32];
        char authors[32]; /* a letter for each user, in lower case if it was forced; S for the sequencer */
    } batches[BATCHES];   /* as they were last applied */
} w;

#define must(call) log_must(&w.log, call)

static inline const struct dsdn_state *state_of(const struct host *h)
{
    return dsdn_engine_state(dsdn_follow_engine(h->follow));
}

static inline const char *obstacle(const struct host *h)
{
    const char *code = dsdn_publisher_obstacle(h->publisher, state_of(h), dsdn_follow_final(h->follow));
    return code ? code : "";
}

/* ---- what a coordinator supplies ---- */

static inline bool on_due(void *self, const struct dsdn_state *s, bool backlog)
{
    const struct host *h = self;
    return !backlog && h->standby && !dsdn_equal32(h->standby, dsdn_head(s)->next_authority);
}

static inline size_t on_room(void *self, const struct dsdn_state *s)
{
    (void)self, (void)s;
    return DSDN_LEDGER_BUNDLE_MAX;
}

static inline int on_add(void *self, const struct dsdn_state *s, struct dsdn_batch_builder *builder,
                         struct dsdn_error *error)
{
    if (!on_due(self, s, false)) return DSDN_OK;
    must(dsdn_batch_builder_begin(builder, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0, error));
    must(dsdn_batch_builder_event(builder, DSDN_TYPE_SEQUENCER_CHANGED, 1, ((struct host *)self)->standby, 32,
                                  error));
    return dsdn_batch_builder_end(builder, NULL, NULL, error);
}

static inline int on_apply(void *self, struct dsdn_engine *e, struct dsdn_prepared *batch,
                           struct dsdn_error *error)
{
    (void)self;
    return dsdn_engine_apply(e, batch, error);
}

static inline int on_made(void *self, const struct dsdn_engine *e, struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(e));
    struct made *made = &((struct host *)self)->made[head->sequence - 1];
    memcpy(made->hash, head->batch_hash, 32);
    return dsdn_engine_fingerprint(e, made->changes, error);
}

static inline bool on_may_sign(const void *self)
{
    return ((const struct host *)self)->may_sign;
}

static inline void on_spends(void *self, const struct dsdn_prepared *batch)
{
    (void)self, (void)batch;
}

static inline bool on_gives(void *self)
{
    return !((struct host *)self)->is_paused && !*obstacle(self);
}

static inline bool on_holds_still(void *self)
{
    return ((struct host *)self)->holds_still;
}

static inline void on_watch(struct dsdn_engine *e, struct dsdn_prepared *part)
{
    (void)e, (void)part;
}

static inline bool on_origin(void *self, uint64_t height, struct dsdn_origin *origin)
{
    return dsdn_follow_origin(((struct host *)self)->follow, height, origin);
}

static inline void on_refused(void *self, uint64_t sequence, const struct dsdn_error *why)
{
    (void)sequence, (void)why;
    ((struct host *)self)->refused_cnt++;
}

static inline char letter_of(const struct dsdn_bundle *b)
{
    for (int user = 0; user < USERS; user++)
        if (dsdn_equal32(b->author, w.users[user].public_key))
            return (char)((b->kind == DSDN_BUNDLE_DIRECT ? 'a' : 'A') + user);
    return 'S';
}

/* Whatever a host has made in parts must change the same rows when it is applied as a whole. */
static inline void on_applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *batch)
{
    struct host *h = self;
    const uint64_t sequence = batch->batch.header.sequence;
    const bool is_own = dsdn_equal32(h->made[sequence].hash, batch->batch.hash);
    uint8_t changes[32];
    must(dsdn_engine_fingerprint(e, changes, &w.log.error));
    if (is_own) assert_memory_equal(changes, h->made[sequence].changes, 32);
    w.batches[sequence].header = batch->batch.header;
    memcpy(w.batches[sequence].hash, batch->batch.hash, 32);
    memset(w.batches[sequence].authors, 0, sizeof w.batches->authors);
    for (uint32_t i = 0; i < batch->bundle_cnt && i + 1 < sizeof w.batches->authors; i++)
        w.batches[sequence].authors[i] = letter_of(&batch->bundles[i].bundle);
    dsdn_preconfirmer_applied(h->preconfirmer, batch, is_own);
    dsdn_pool_applied(h->pool, e, batch);
}

/* ---- hosts ---- */

static inline void stop(struct host *h)
{
    dsdn_publisher_free(h->publisher);
    dsdn_preconfirmer_free(h->preconfirmer);
    dsdn_batch_journal_close(h->journal);
    dsdn_signer_close(h->signer);
    dsdn_pool_close(h->pool);
    dsdn_follow_close(h->follow);
}

static inline void open_publisher(struct host *h, bool fresh_lock)
{
    static const struct dsdn_ledger_hooks hooks = {on_due,  on_room,     on_add,    on_apply,
                                                   on_made, on_may_sign, on_spends, NULL};
    const struct dsdn_publisher_options publisher = {
        .catalogue = &till_catalogue,
        .genesis = {w.log.genesis.bytes, w.log.genesis.len},
        .io = &dsdn_io_system,
        .scratch = h->scratch.text,
        .pool = h->pool,
        .signer = h->signer,
        .key = &h->key,
        .limits = {.events_max = w.events_max, .delay_ms = DELAY_MS, .idle_ms = UINT32_MAX},
        .fresh_lock = fresh_lock,
        .self = h};
    must(dsdn_batch_journal_open(&dsdn_io_system, h->journal_path.text, w.log.genesis.hash, &h->journal,
                                 &w.log.error));
    must(dsdn_preconfirmer_new(&h->key, &h->preconfirmer, &w.log.error));
    must(dsdn_publisher_new(&publisher, &h->publisher, &w.log.error));
    dsdn_publisher_set_ledger(h->publisher, &hooks);
    const struct dsdn_open_batch_options open = {.journal = h->journal,
                                                 .preconfirmer = h->preconfirmer,
                                                 .gives = on_gives,
                                                 .holds_still = on_holds_still,
                                                 .watch = on_watch,
                                                 .origin = on_origin,
                                                 .refused = on_refused};
    must(dsdn_publisher_use_journal(h->publisher, &open, &w.log.error));
}

static inline void start(struct host *h)
{
    const struct dsdn_follow_options follow = {.catalogue = &till_catalogue,
                                               .dir = h->log.text,
                                               .genesis = {w.log.genesis.bytes, w.log.genesis.len},
                                               .keep_direct = true,
                                               .no_index = true,
                                               .fingerprint = true,
                                               .applied = on_applied,
                                               .self = h};
    const struct dsdn_pool_options pool = {.io = &dsdn_io_system,
                                           .path = h->pool_path.text,
                                           .catalogue = &till_catalogue,
                                           .genesis = w.log.genesis.hash};
    const struct dsdn_pool_policy policy = {
        .priority_keys = {w.users[PRIORITY].public_key, 32}, .batch_fuel = FUEL, .spill_dir = h->spills.text};
    const struct dsdn_signer_options signer = {
        .io = &dsdn_io_system, .path = h->signer_path.text, .genesis = w.log.genesis.hash, .key = &h->key};
    struct dsdn_pool_report kept;
    struct dsdn_signer_report locks;
    must(dsdn_pool_open(&pool, &h->pool, &kept, &w.log.error));
    must(dsdn_pool_serve_ledger(h->pool, &policy, &w.log.error));
    must(dsdn_signer_open(&signer, &h->signer, &locks, &w.log.error));
    open_publisher(h, locks.fresh);
    must(dsdn_follow_open(&follow, &h->follow, NULL, &w.log.error));
}

static inline uint64_t time_of(uint64_t height)
{
    return 1000000 + height * BLOCK_MS;
}

static inline void read_chain(struct host *h)
{
    for (uint64_t at; (at = dsdn_follow_want(h->follow)) <= w.head;) {
        struct dsdn_da_height height = {.height = at,
                                        .time_ms = time_of(at),
                                        .blobs = w.heights[at - START].blobs,
                                        .blob_cnt = w.heights[at - START].cnt};
        dsdn_store64(height.hash, at - START);
        must(dsdn_follow_height(h->follow, &height, &w.log.error));
        for (uint32_t i = 0; i < height.blob_cnt; i++)
            dsdn_signer_saw(h->signer, h->follow, height.blobs[i].bytes, height.blobs[i].len, at,
                            height.time_ms, LAG);
    }
}

static inline int try_tick(struct host *h)
{
    read_chain(h);
    dsdn_preconfirmer_expire(h->preconfirmer, w.head);
    dsdn_pool_set_final(h->pool, dsdn_follow_final(h->follow));
    must(dsdn_batch_journal_final(h->journal, dsdn_follow_final(h->follow), &w.log.error));
    return dsdn_publisher_follow(h->publisher, h->follow, &h->once,
                                 dsdn_publisher_look(h->follow, w.head, w.now_ms, false), &w.log.error);
}

static inline void tick(struct host *h, uint64_t after_ms)
{
    w.now_ms += after_ms;
    must(try_tick(h));
}

static inline void restart(struct host *h)
{
    stop(h);
    start(h);
    tick(h, 0);
}

static inline void run(struct host *h)
{
    must(dsdn_publisher_run(h->publisher, dsdn_follow_queue(h->follow), w.now_ms, &w.log.error));
}

static inline void release(struct host *h)
{
    bool any;
    must(dsdn_batch_journal_sync(h->journal, &w.log.error));
    must(dsdn_preconfirmer_release(h->preconfirmer, dsdn_batch_journal_synced(h->journal), &any,
                                   &w.log.error));
}

static inline struct dsdn_publisher_status status_of(const struct host *h)
{
    struct dsdn_publisher_status status;
    dsdn_publisher_status(h->publisher, &status);
    return status;
}

/* ---- the chain ---- */

static inline void make_block(const struct dsdn_view *blobs, uint32_t cnt)
{
    assert_true(++w.head - START < HEIGHTS && cnt <= BLOBS);
    w.heights[w.head - START].cnt = cnt;
    for (uint32_t i = 0; i < cnt; i++)
        w.heights[w.head - START].blobs[i] =
            (struct dsdn_da_blob){.index = i,
                                  .bytes = memcpy(malloc(blobs[i].len), blobs[i].bytes, blobs[i].len),
                                  .len = blobs[i].len};
    if (w.now_ms < time_of(w.head)) w.now_ms = time_of(w.head);
}

/* One submission, in a block of its own.  Returns its number of batches. */
static inline uint32_t post(struct host *h)
{
    struct dsdn_view blobs[BLOBS];
    const struct dsdn_publisher_view view = dsdn_publisher_look(h->follow, w.head, w.now_ms, false);
    const uint32_t cnt = dsdn_publisher_post(h->publisher, &view, blobs, BLOBS, SIZE_MAX);
    make_block(blobs, cnt);
    if (cnt) dsdn_publisher_posted(h->publisher, w.head);
    return cnt;
}

/* Closes and posts until the log has all that has begun. */
static inline void publish(struct host *h)
{
    tick(h, 0);
    do {
        tick(h, DELAY_MS);
        post(h);
        tick(h, 0);
    } while (status_of(h).flight || status_of(h).is_open);
}

/* ---- transactions ---- */

struct sent {
    uint8_t id[32], bytes[256];
    size_t len;
};

static inline void begin(uint8_t kind, int user)
{
    dsdn_batch_builder_reset(w.log.builder);
    log_bundle(&w.log, kind, &w.users[user], ++w.nonces[user], 0);
}

static inline void add_taken(uint32_t coins, uint32_t fuel)
{
    log_event(&w.log, till_EVENT_taken, 1, &(struct till_ev_taken){.coins = coins, .fuel = fuel});
}

static inline struct sent seal(void)
{
    log_end(&w.log);
    log_prepare(&w.log);
    struct sent sent = {.len = w.log.batch_len - DSDN_BATCH_FIXED_LEN};
    assert_true(sent.len <= sizeof sent.bytes);
    memcpy(sent.bytes, w.log.batch + DSDN_BATCH_FIXED_LEN, sent.len);
    return sent;
}

static inline enum dsdn_pool_answer try_offer(struct host *h, struct sent *sent)
{
    size_t used;
    return dsdn_pool_offer(h->pool, dsdn_follow_engine(h->follow), w.now_ms, sent->bytes, sent->len, &used,
                           sent->id, NULL);
}

static inline struct sent offer(struct host *h, struct sent sent)
{
    assert_int_equal(try_offer(h, &sent), DSDN_POOL_ACCEPTED);
    return sent;
}

static inline struct sent taking(int user, uint32_t coins, uint32_t fuel)
{
    begin(DSDN_BUNDLE_POOL, user);
    add_taken(coins, fuel);
    return seal();
}

/* One turn of the loop, with one transaction. */
static inline struct sent take(struct host *h, int user, uint32_t coins)
{
    const struct sent sent = offer(h, taking(user, coins, 0));
    run(h);
    release(h);
    return sent;
}

/* ---- a test's beginning and end ---- */

static inline void make_host(struct host *h, const char *name, struct dsdn_sign_key key)
{
    h->key = key;
    h->dir = sub(&w.dir, name);
    assert_int_equal(mkdir(h->dir.text, 0700), 0);
    h->log = sub(&h->dir, "log");
    h->pool_path = sub(&h->dir, "pool");
    h->signer_path = sub(&h->dir, "signer");
    h->journal_path = sub(&h->dir, "batches");
    h->scratch = sub(&h->dir, "copy");
    h->spills = sub(&h->dir, "published");
    start(h);
}

static inline void make_genesis(void)
{
    struct dsdn_buffer profile = {0};
    w.log = (struct log){
        .catalogue = &till_catalogue, .authority = key_of(200), .builder = dsdn_batch_builder_new()};
    log_genesis(&w.log, &(struct log_options){.primary = true,
                                              .version = 5,
                                              .parameters = {{"direct_fee", 0}, {"origin_lag_max", LAG}}});
    struct dsdn_genesis plain = w.log.genesis;
    must(dsdn_rules_found(&till_catalogue, &plain.event, &profile, &w.log.error));
    must(dsdn_genesis_encode(&w.log.genesis, &plain.event, &w.log.error));
    dsdn_genesis_free(&plain);
    dsdn_buffer_free(&profile);
    must(dsdn_engine_new(&till_catalogue, NULL, &w.log.engine, &w.log.error));
}

/* Host a is the sequencer, and b only follows.  The log is empty. */
static inline void world_open(void)
{
    memset(&w, 0, sizeof w);
    till_coins = COINS;
    w.dir = scratch_make();
    w.head = START;
    for (int user = 0; user < USERS; user++) w.users[user] = key_of((uint8_t)user);
    make_genesis();
    make_host(&w.a, "a", w.log.authority);
    make_host(&w.b, "b", key_of(201));
    w.a.may_sign = true;
    make_block(NULL, 0);
}

static inline void world_close(void)
{
    stop(&w.a);
    stop(&w.b);
    for (int height = 0; height < HEIGHTS; height++)
        for (uint32_t i = 0; i < w.heights[height].cnt; i++)
            free((void *)(uintptr_t)w.heights[height].blobs[i].bytes);
    log_close(&w.log);
    scratch_remove(&w.dir);
}

#endif
