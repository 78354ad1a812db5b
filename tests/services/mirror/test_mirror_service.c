/* link: --wrap=host_run --wrap=clock_ticks --wrap=host_find_network --wrap=host_join --wrap=host_open_log
   --wrap=host_open_jobs --wrap=host_listen --wrap=host_announce_url --wrap=dsdn_mirror_new
   --wrap=dsdn_mirror_free --wrap=dsdn_mirror_open --wrap=dsdn_mirror_close --wrap=dsdn_mirror_advice
   --wrap=dsdn_mirror_check --wrap=dsdn_mirror_hash --wrap=dsdn_mirror_begin --wrap=dsdn_mirror_batch
   --wrap=dsdn_mirror_due --wrap=dsdn_mirror_waits --wrap=dsdn_mirror_commit --wrap=dsdn_mirror_counts
   --wrap=host_call --wrap=workers_post --wrap=dsdn_follow_store --wrap=dsdn_follow_engine
   --wrap=dsdn_checkpoint_nearest --wrap=mirror_nats_open --wrap=mirror_nats_tick --wrap=mirror_nats_done
   --wrap=mirror_nats_health --wrap=mirror_nats_figures --wrap=dsdn_answer_text --wrap=host_figures
   --wrap=host_write_peers --wrap=_exit --wrap=dsdn_mirror_history_begin --wrap=dsdn_mirror_history_row */
/* When the mirror writes, where it resumes, and what it does after a failure: a real log, and tables in
 * memory. */
#include "tests/support/fail_call.h"
#include "tests/support/follow_util.h"

#include "services/mirror/private.h"
#include "statemachine/checkpoint.h"
#include "tests/support/host_fake.h"

enum { BATCHES = 8, POLL_MS = 100 };

static struct net net;
static struct path dir;
static struct dsdn_store *store;
static struct feed follower;
static struct dsdn_engine *checkpoint;
static struct mirror_options options;
static int chain[BATCHES];
static unsigned batches;

static struct {
    struct dsdn_mirror_options options;
    struct dsdn_mirror_position position;
    struct dsdn_mirror_counts counts;
    uint8_t hashes[BATCHES][32];
    bool waits, due;
    enum dsdn_history_plan plan;
    unsigned history_events; /* since that plan */
    struct dsdn_error refusal; /* of every attempt to connect */
    char calls[256];
} db;

static int called(const char *name, ERROR)
{
    (void)snprintf(db.calls + strlen(db.calls), sizeof db.calls - strlen(db.calls), "%s%s",
                   *db.calls ? " " : "", name);
    return call_fails(name, why);
}

INSTEAD(int, dsdn_mirror_new, (const struct dsdn_mirror_options *o, struct dsdn_mirror **m, ERROR))
{
    db.options = *o;
    *m = (void *)&db;
    return call_fails("new", why);
}

INSTEAD(void, dsdn_mirror_free, (struct dsdn_mirror * m))
{
    (void)m;
}

INSTEAD(int, dsdn_mirror_open, (struct dsdn_mirror * m, struct dsdn_mirror_position *position, ERROR))
{
    (void)m, (void)called("open", NULL);
    *position = db.position;
    *why = db.refusal;
    return why->code;
}

INSTEAD(void, dsdn_mirror_close, (struct dsdn_mirror * m))
{
    (void)m;
    db.waits = false;
}

INSTEAD(const char *, dsdn_mirror_advice, (const struct dsdn_mirror *m))
{
    return (void)m, "start the server";
}

INSTEAD(int, dsdn_mirror_check, (struct dsdn_mirror * m, ERROR))
{
    return (void)m, called("check", why);
}

INSTEAD(int, dsdn_mirror_hash, (struct dsdn_mirror * m, uint64_t sequence, uint8_t hash[32], ERROR))
{
    (void)m;
    assert_true(sequence < db.position.next);
    memcpy(hash, db.hashes[sequence], 32);
    return dsdn_zero32(hash) ? DSDN_E_NOT_FOUND : call_fails("hash", why);
}

INSTEAD(void, dsdn_mirror_begin, (struct dsdn_mirror * m, uint64_t next, uint64_t time_ms, bool whole))
{
    char name[32];
    (void)snprintf(name, sizeof name, "%s@%u", whole ? "load" : "resume", (unsigned)next);
    (void)m, (void)called(name, NULL);
    if (next) assert_int_equal(time_ms, net.nodes[chain[next - 1]].header.time_ms);
    db.waits = whole;
}

INSTEAD(int, dsdn_mirror_batch,
        (struct dsdn_mirror * m, const struct dsdn_engine *e, const struct dsdn_prepared *p, ERROR))
{
    (void)m, (void)e;
    memcpy(db.hashes[p->batch.header.sequence], p->batch.hash, 32);
    db.waits = true;
    return called("batch", why);
}

INSTEAD(int, dsdn_mirror_history_begin, (struct dsdn_mirror * m, enum dsdn_history_plan plan, uint64_t *last_id, ERROR))
{
    (void)m, (void)why;
    db.plan = plan;
    *last_id = db.history_events = 0;
    return DSDN_OK;
}

INSTEAD(int, dsdn_mirror_history_row,
        (struct dsdn_mirror * m, uint32_t table, const struct dsdn_text *text, const struct dsdn_cell *cells, ERROR))
{
    (void)m, (void)text, (void)cells, (void)why;
    assert_int_not_equal(db.plan, DSDN_HISTORY_END);
    db.history_events += table == HISTORY_EVENTS;
    return DSDN_OK;
}

INSTEAD(bool, dsdn_mirror_due, (const struct dsdn_mirror *m))
{
    return (void)m, db.due;
}

INSTEAD(bool, dsdn_mirror_waits, (const struct dsdn_mirror *m))
{
    return (void)m, db.waits;
}

INSTEAD(int, dsdn_mirror_commit, (struct dsdn_mirror * m, struct dsdn_engine *e, ERROR))
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(e));
    int rc = called("commit", why);
    (void)m;
    if (rc) return rc;
    db.position =
        (struct dsdn_mirror_position){.there = true, .events = options.events, .next = head->sequence};
    db.position.history = db.plan == DSDN_HISTORY_END ? DSDN_HISTORY_ABSENT : DSDN_HISTORY_COMPLETE;
    memcpy(db.position.hash, head->batch_hash, 32);
    db.counts.next = head->sequence;
    db.counts.commits++;
    db.waits = false;
    return DSDN_OK;
}

INSTEAD(struct dsdn_mirror_counts, dsdn_mirror_counts, (const struct dsdn_mirror *m))
{
    return (void)m, db.counts;
}

INSTEAD(void, host_call, (struct host * h, void (*call)(void *self)))
{
    call(h);
}

INSTEAD(void, workers_post, (struct workers * w, struct work_item *item))
{
    (void)w, item->done(item);
}

INSTEAD(struct dsdn_store *, dsdn_follow_store, (struct dsdn_follow * f))
{
    return (void)f, store;
}

INSTEAD(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f))
{
    return (void)f, follower.engine;
}

INSTEAD(int, dsdn_checkpoint_nearest,
        (const struct dsdn_catalogue *c, const struct dsdn_checkpoint_options *o, struct dsdn_store *s,
         const char *path, uint64_t latest, struct dsdn_engine **engine, struct dsdn_checkpoint_info *info,
         char found[DSDN_CHECKPOINT_PATH]))
{
    (void)c, (void)s, (void)path, (void)latest, (void)info;
    assert_true(!o->skip_verify && o->engine->changes);
    *found = 0;
    *engine = checkpoint;
    checkpoint = NULL;
    return call_fails("checkpoint", NULL) ? failing.code : *engine ? DSDN_OK : DSDN_E_NOT_FOUND;
}

static void create_log(const struct dsdn_store_start *start)
{
    const struct dsdn_store_options writing = {.write = true, .no_index = true};
    dir = scratch_make();
    need(dsdn_store_create(dir.text, &writing, (struct dsdn_view){net.genesis.bytes, net.genesis.len},
                           net.genesis.hash, start, &error));
    need(dsdn_store_open(dir.text, &writing, &store, NULL, &error));
}

static void remove_log(void)
{
    feed_close(&follower);
    dsdn_store_close(store);
    scratch_remove(&dir);
}

static void run_service(void)
{
    memset(&db, 0, sizeof db);
    batches = 0;
    net_open(&net, false, NULL);
    create_log(NULL);
    options = (struct mirror_options){.log = dir.text, .host = {.data = dir.text, .poll_ms = POLL_MS}};
    need(mirror_run(&options, &error));
    remove_log();
    net_close(&net);
}

/* Appends batches with one event each, of a user counted from 1. */
static void append(unsigned cnt, int user)
{
    for (; cnt; cnt--, batches++) {
        chain[batches] = net_make(&net, &(struct net_batch){.parent = batches ? chain[batches - 1] : GENESIS,
                                                            .origin = START,
                                                            .pool = user});
        const struct net_node *n = &net.nodes[chain[batches]];
        need(dsdn_store_append(store, n->bytes, n->len, batches, n->hash, 1, 0, &error));
    }
    need(dsdn_store_sync(store, &error));
}

static int tick(void)
{
    return fake.service->tick(fake.host, &error);
}

/* Ticks after some time, and expects these calls since the last such tick. */
#define AFTER(ms, expected)                                                                                  \
    (fake.now_ms += (ms), need(tick()), assert_string_equal(db.calls, expected), (void)(*db.calls = 0))

static void expect_health(const char *part)
{
    struct health h = {.code = NULL};
    char text[1024] = "ready";
    fake.service->health(fake.host, &h, false);
    assert_null(h.code);
    fake.service->health(fake.host, &h, true);
    if (h.code) (void)snprintf(text, sizeof text, "%s: %s; %s", h.code, h.message, h.advice);
    if (!strstr(text, part)) fail_msg("\"%s\" lacks \"%s\"", text, part);
}

static void start(void)
{
    append(2, 1);
    need(fake.service->open(fake.host, &error));
    expect_health("CATCHING_UP: the tables are at batch 0 of 0; wait");
    AFTER(0, "open load@0 batch batch commit");
    expect_health("ready");
}

static void start_follower(void)
{
    need(feed_open(&follower, dir.text, store, NULL, &error));
    need(feed_seek(&follower, batches, &error));
}

static int pass_batch(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p,
                      const struct dsdn_record *record, ERROR)
{
    (void)record, (void)why;
    if (self) fake.service->applied(self, e, p);
    return DSDN_OK;
}

static void follow(unsigned cnt, bool reported)
{
    append(cnt, 1);
    need(feed_apply(&follower, UINT64_MAX, pass_batch, reported ? fake.host : NULL, &error));
    fake.host->log.next = batches;
}

SCENARIO(a_directory_is_polled_and_an_idle_database_checked_every_second)
{
    options.events = true;
    start();
    assert_true(fake.announced && !fake.has_log && db.options.events && !*db.options.to);
    assert_memory_equal(db.options.genesis, net.genesis.hash, 32);
    append(2, 1);
    db.due = true;
    AFTER(POLL_MS - 1, "");
    AFTER(1, "batch commit batch commit");
    assert_true(fake.host->log.next == 4 && !fake.host->loop.stopped);
    assert_int_equal(fake.host->log.complete, net.nodes[chain[3]].header.origin.height);
    for (int i = 0; i < 2; i++) {
        AFTER(999, "");
        AFTER(1, "check");
    }
    db.counts = (struct dsdn_mirror_counts){
        .next = 4, .time_ms = 5, .commits = 6, .rows = 7, .batches = 8, .events = 9};
    AFTER(0, "");
    assert_string_equal(fake_figures("tables"),
                        "next=4 time_ms=5 commits+=6 rows+=7 batches+=8 events+=9 loads+=1 history=1");
    assert_string_equal(fake_figures("stream"), "");
}

SCENARIO(the_position_decides_where_it_resumes)
{
    static const struct {
        bool older, has_events, wants_events;
        const char *calls;
    } cases[] = {{false, false, false, "open resume@2"},
                 {false, true, false, "open resume@2"},
                 {false, true, true, "open resume@2"},
                 {true, false, false, "open load@2 commit"},
                 {false, false, true, "open load@0 batch batch commit"}};
    start();
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        db.position.older = cases[i].older;
        db.position.events = cases[i].has_events;
        options.events = cases[i].wants_events;
        fake.host->generation++;
        AFTER(0, cases[i].calls);
    }
    assert_false(logged("another branch"));
    assert_non_null(strstr(fake_figures("tables"), "loads+=3"));
}

SCENARIO(tables_of_another_branch_go_back_to_the_fork)
{
    static const struct {
        unsigned kept, added;
        const char *calls;
    } cases[] = {{1, 4, "open load@1 batch batch batch batch commit"},
                 {4, 1, "open load@4 batch commit"},
                 {3, 0, "open load@3 commit"},
                 {0, 2, "open load@0 batch batch commit"}};
    start();
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        need(dsdn_store_cut(store, batches = cases[i].kept, &error));
        append(cases[i].added, i == 1 ? 1 : 2);
        fake.host->generation++;
        AFTER(0, cases[i].calls);
        assert_true(logged("of another branch; rolling back") && fake.host->log.next == batches);
    }
    db.position.hash[0] ^= 1;
    memset(db.hashes[1], 0, 32);
    fake.host->generation++;
    fail_named("hash", DSDN_E_AGAIN);
    AFTER(0, "open");
    AFTER(500, "open load@1 batch commit");
}

SCENARIO(a_log_that_begins_after_the_tables_needs_its_checkpoint)
{
    struct dsdn_store_start from = {.sequence = 3, .event = 3};
    start();
    mirror_disconnect((struct mirror *)fake.host);
    append(1, 1);
    start_follower();
    struct dsdn_engine *state = follower.engine;
    follower.engine = NULL;
    memcpy(from.prev, net.nodes[chain[2]].hash, 32);
    remove_log();
    create_log(&from);
    append(1, 1);
    assert_int_equal(tick(), DSDN_E_INCOMPLETE);
    assert_non_null(strstr(error.message, "the log begins at batch 3"));
    fail_named("checkpoint", DSDN_E_NO_SPACE);
    AFTER(0, "open open");
    expect_health("free some space in the state directory");
    checkpoint = state;
    AFTER(500, "open load@3 batch commit");
    assert_true(logged("at batch 2, and the log starts from a checkpoint at batch 3"));
}

SCENARIO(only_a_complete_history_is_continued)
{
    options.events = true;
    start();
    assert_true(db.plan == DSDN_HISTORY_FILL && db.history_events == 2);
    for (enum dsdn_history_found found = DSDN_HISTORY_ABSENT; found < DSDN_HISTORY_COMPLETE; found++) {
        db.position.history = found;
        fake.host->generation++;
        AFTER(0, "open load@2 batch batch commit");
        assert_true(db.plan == DSDN_HISTORY_FILL && db.history_events == 2);
    }
    need(dsdn_store_cut(store, batches = 1, &error));
    append(1, 2);
    fake.host->generation++;
    AFTER(0, "open load@1 batch commit");
    assert_true(db.plan == DSDN_HISTORY_CONTINUE && db.history_events == 1);
}

/* Replaces the log by one that begins at a checkpoint once so many batches were added. */
static void prune_log(unsigned added)
{
    mirror_disconnect((struct mirror *)fake.host);
    append(added, 1);
    start_follower();
    checkpoint = follower.engine;
    follower.engine = NULL;
    struct dsdn_store_start from = {.sequence = batches, .event = batches};
    memcpy(from.prev, net.nodes[chain[batches - 1]].hash, 32);
    remove_log();
    create_log(&from);
    append(1, 1);
}

SCENARIO(a_history_ends_at_a_gap_in_the_log)
{
    options.events = true;
    start();
    prune_log(1);
    AFTER(0, "open load@3 batch commit");
    assert_true(db.plan == DSDN_HISTORY_END && logged("the log begins at batch 3, so there is no history"));
    assert_non_null(strstr(fake_figures("tables"), "history=0"));
}

SCENARIO(a_history_outlasts_the_start_of_the_log)
{
    options.events = true;
    start();
    prune_log(0);
    db.position.history = DSDN_HISTORY_OTHER_RULES;
    AFTER(0, "open resume@2 batch commit");
    assert_true(db.plan == DSDN_HISTORY_CONTINUE && db.history_events == 1);
}

SCENARIO(the_pause_doubles_up_to_30_seconds_and_starts_anew_after_a_success)
{
    start();
    for (int outage = 0; outage < 2; outage++) {
        fail_named("check", DSDN_E_AGAIN);
        AFTER(1000, "check");
        assert_true(logged("reconnecting"));
        assert_int_equal(fake.service->oldest_unread(fake.host), 0);
        dsdn_fail(&db.refusal, outage ? DSDN_E_LOCKED : DSDN_E_AGAIN, "refused");
        AFTER(0, "open");
        for (uint64_t ms = 500; ms <= 64000; ms *= 2) {
            AFTER((ms < 30000 ? ms : 30000) - 1, "");
            expect_health("DATABASE: refused; start the server");
            AFTER(1, "open");
        }
        db.refusal.code = DSDN_OK;
        AFTER(30000, "open resume@2 check");
        expect_health("ready");
        assert_int_equal(fake.service->oldest_unread(fake.host), 2);
    }
    fail_named("check", DSDN_E_LOCKED); /* a new connection does not cure a second mirror */
    AFTER(1000, "check");
    AFTER(499, "");
}

SCENARIO(only_some_failures_end_it)
{
    static const struct {
        int code, once, result;
    } cases[] = {{DSDN_E_INTERRUPTED, true, DSDN_OK}, {DSDN_E_WRONG_GENESIS, false, DSDN_E_WRONG_GENESIS},
                 {DSDN_E_CHAIN, false, DSDN_E_CHAIN}, {DSDN_E_NO_SPACE, true, DSDN_E_NO_SPACE},
                 {DSDN_E_LOCKED, true, DSDN_E_AGAIN}, {DSDN_E_AGAIN, true, DSDN_E_AGAIN}};
    need(fake.service->open(fake.host, &error));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        options.once = cases[i].once;
        dsdn_fail(&db.refusal, cases[i].code, "refused");
        assert_int_equal(tick(), cases[i].result);
        assert_false(fake.host->loop.stopped);
    }
    assert_string_equal(error.message, "refused. To do: start the server");
    db.refusal.code = DSDN_OK;
    need(tick());
    assert_true(fake.host->loop.stopped);
}

SCENARIO(five_rollbacks_without_a_commit_end_it)
{
    start();
    for (int round = 0; round < 2; round++) {
        db.refusal.code = DSDN_OK;
        append(1, 1);
        fake.now_ms += POLL_MS;
        need(tick());
        fake.host->generation++;
        dsdn_fail(&db.refusal, DSDN_E_ROLLED_BACK, "another branch");
        for (int i = 0; i < 4; i++) need(tick());
    }
    assert_int_equal(tick(), DSDN_E_ROLLED_BACK);
}

SCENARIO(the_tables_follow_the_follower_once_they_have_reached_it)
{
    options.log = NULL;
    assert_int_equal(fake.service->open(fake.host, &error), DSDN_E_USAGE);
    options.host.da = "http://unused";
    need(fake.service->open(fake.host, &error));
    start_follower();
    follow(1, true);
    AFTER(0, "");
    assert_int_equal(fake.host->log.next, 1);
    fake.host->has_state = fake.host->full.on = true;
    AFTER(0, "");
    fake.host->full.on = false;
    AFTER(0, "open load@0 batch commit");
    fake.host->full.on = true;
    follow(1, true);
    assert_string_equal(db.calls, "batch");
    expect_health("the tables are at batch 1 of 2; wait");
    AFTER(0, "batch commit");
    expect_health("ready");
    fake.host->full.on = false;

    follow(1, false);
    follow(1, true);
    AFTER(0, "open resume@2 batch batch commit");
    fake.host->generation++;
    follow(1, true);
    AFTER(0, "open resume@4 batch commit");
    fail_named("batch", DSDN_E_AGAIN);
    follow(2, true);
    AFTER(0, "batch");

    options.once = true;
    append(1, 1); /* the follower has not applied it */
    AFTER(0, "open resume@5 batch batch batch commit");
    assert_false(fake.host->loop.stopped);
    follow(0, true);
    AFTER(0, "");
    assert_true(fake.host->loop.stopped);
}

SCENARIO(a_slow_step_makes_it_unready_and_can_be_stopped)
{
    start();
    fake.host->calling = true;
    fake.now_ms += 10000;
    expect_health("ready");
    fake.now_ms++;
    expect_health("CATCHING_UP: the mirror has been busy with one step for 10 s");
    fake.host->calling = false;
    expect_health("ready");
    db.options.waiting(db.options.self, &(struct dsdn_mirror_wait){.message = "working"});
    expect_health("CATCHING_UP: working; wait");
    db.options.waiting(db.options.self, &(struct dsdn_mirror_wait){.message = "locked", .advice = "unlock"});
    mirror_report(fake.host, NULL);
    expect_health("DATABASE: locked; unlock");
    db.counts.commits++;
    mirror_report(fake.host, NULL);
    expect_health("ready");
    for (int stopped = 0; stopped < 2; stopped++) {
        fake.host->loop.stopped = stopped;
        fake.service->waiting(fake.host);
        assert_int_equal(*db.options.stopped, stopped);
    }
}

SCENARIO(any_failure_while_opening_is_returned)
{
    options.log = "";
    assert_int_equal(fake.service->open(fake.host, &error), DSDN_E_NOT_FOUND);
    options.log = NULL;
    options.host.da = "http://unused";
    for (unsigned call = 1; call <= 6; call++) {
        fail_call(call, DSDN_E_IO);
        assert_int_equal(fake.service->open(fake.host, &error), DSDN_E_IO);
        assert_false(fake.announced);
    }
}

static bool stream_done;
static char status[1024];

INSTEAD(int, mirror_nats_open, (struct mirror * m, ERROR))
{
    return (void)m, called("stream", why);
}

INSTEAD(int, mirror_nats_tick, (struct mirror * m, ERROR))
{
    return (void)m, called("publish", why);
}

INSTEAD(bool, mirror_nats_done, (const struct mirror *m))
{
    return (void)m, stream_done;
}

INSTEAD(void, mirror_nats_health, (const struct mirror *m, struct health *h))
{
    if (m->nats.trouble.on) health_because(h, "NATS", "start it", "away");
}

INSTEAD(uint32_t, mirror_nats_figures, (const struct mirror *m, struct figure *out))
{
    *out = (struct figure){"stream", "next", "", false, 3};
    return (void)m, 1;
}

INSTEAD(uint32_t, host_figures, (const struct host *h, struct figure out[HOST_FIGURES]))
{
    return fake.service->figures(h, out);
}

INSTEAD(void, host_write_peers, (const struct host *h, struct dsdn_text *t))
{
    (void)h, (void)t;
}

INSTEAD(void, dsdn_answer_text,
        (struct dsdn_request * r, unsigned code, const char *type, struct dsdn_text *t))
{
    assert_true(!r && code == 200 && !strcmp(type, "application/json"));
    (void)snprintf(status, sizeof status, "%s", t->bytes);
    dsdn_text_free(t);
}

static bool status_has(const char *text)
{
    const struct dsdn_route *route = fake.routes;
    while (strcmp(route->path, "/status") != 0) route++;
    route->answer(fake.host, NULL);
    return strstr(status, text);
}

SCENARIO(a_stream_alone_needs_no_database)
{
    options.nats.urls = "nats://server";
    options.once = true;
    need(fake.service->open(fake.host, &error));
    assert_null(db.options.catalogue);
    stream_done = false;
    AFTER(0, "stream publish");
    expect_health("ready");
    assert_true(!fake.host->loop.stopped && status_has("\"stream\":{\"next\":3}"));
    assert_false(status_has("tables") || status_has("schema"));
    stream_done = true;
    AFTER(0, "publish");
    assert_true(fake.host->loop.stopped);
}

SCENARIO(tables_and_a_stream_go_together)
{
    struct mirror *m = (struct mirror *)fake.host;
    char genesis[65];
    options.nats.urls = "nats://server";
    options.to = options.schema = "own";
    options.once = true;
    append(1, 1);
    need(fake.service->open(fake.host, &error));
    assert_string_equal(db.options.to, "own");
    assert_string_equal(db.options.schema, "own");
    m->nats.trouble.on = true;
    expect_health("NATS: away");
    m->nats.trouble.on = stream_done = false;
    AFTER(0, "stream open load@0 batch commit publish");
    append(1, 1);
    AFTER(0, "batch commit publish");
    dsdn_hex_encode(net.genesis.hash, 32, genesis);
    assert_true(status_has(genesis) && status_has("\"schema\":\"own\"") &&
                status_has("\"tables\":{\"next\":2") && status_has("\"stream\""));
    fake.now_ms += 20000;
    fake.host->calling = m->nats.calling = true;
    expect_health("ready");
    stream_done = true;
    db.counts.next = 1;
    need(tick());
    assert_false(fake.host->loop.stopped);
}

SCENARIO(a_feed_reaches_a_batch_by_the_current_branch)
{
    append(2, 1);
    start_follower();
    for (int user = 1; user <= 2; user++) {
        need(dsdn_store_cut(store, batches = user == 1 ? 2 : 1, &error));
        append(3 - batches, user);
        feed_suspend(&follower);
        need(feed_reopen(&follower, dir.text, store, NULL, NULL, &error));
        need(feed_reach(&follower, 3, &error));
        assert_memory_equal(dsdn_head(dsdn_engine_state(follower.engine))->batch_hash,
                            net.nodes[chain[2]].hash, 32);
    }
}

SCENARIO(an_archive_ends_at_its_last_batch)
{
    uint64_t first, end;
    uint8_t hash[32];
    need(feed_open(&follower, DSDN_SOURCE_DIR "/tests/released/log.dsdn", NULL, NULL, &error));
    feed_span(&follower, &first, &end);
    need(feed_seek(&follower, end - 1, &error));
    for (int i = 0; i < 2; i++) need(feed_apply(&follower, UINT64_MAX, NULL, NULL, &error));
    need(feed_hash(&follower, end, hash, &error));
    assert_memory_equal(dsdn_head(dsdn_engine_state(follower.engine))->batch_hash, hash, 32);
}

static struct service seen_service;

static void note_service(void)
{
    seen_service = *fake.service;
}

static void only_tables_need_changes_and_only_a_single_run_needs_its_disk(void **unused)
{
    (void)unused;
    for (int i = 0; i < 4; i++) {
        fake = (struct fake_host){.scenario = note_service};
        options = (struct mirror_options){.once = i & 1,
                                          .to = i & 1 ? "db" : NULL,
                                          .host.state_dir = i & 2 ? "dir" : NULL,
                                          .nats.urls = i & 2 ? "url" : NULL};
        need(mirror_run(&options, &error));
        assert_true(seen_service.needs_disk == (i == 3) && seen_service.changes == (i != 2) &&
                    seen_service.any_catalogue);
    }
}

SCENARIO(a_follower_on_another_branch_is_not_joined)
{
    options.log = NULL;
    fake.host->peering.joined = fake.host->has_state = true; /* peers replace --da */
    need(fake.service->open(fake.host, &error));
    append(1, 1);
    start_follower();
    need(dsdn_store_cut(store, batches = 0, &error));
    append(1, 2);
    AFTER(0, "open load@0 batch commit");
    assert_false(((struct mirror *)fake.host)->live);
}

SCENARIO(a_batch_that_is_applied_again_makes_it_find_its_place)
{
    options.log = NULL, options.host.da = "http://unused", fake.host->has_state = true;
    need(fake.service->open(fake.host, &error));
    append(2, 1);
    start_follower();
    AFTER(0, "open load@0 batch batch commit");
    fake.service->applied(fake.host, follower.engine, &(struct dsdn_prepared){.batch.header.sequence = 1});
    AFTER(0, "open resume@2");
}

static jmp_buf exited;

INSTEAD(void, _exit, (int code))
{
    assert_int_equal(code, 0);
    longjmp(exited, 1);
}

static bool exits_after(uint64_t ms)
{
    fake.now_ms += ms;
    if (setjmp(exited)) return true;
    fake.service->waiting(fake.host);
    return false;
}

SCENARIO(a_step_gets_three_seconds_to_stop)
{
    fake.host->loop.stopped = true;
    assert_true(!exits_after(0) && !exits_after(2999) && exits_after(1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_directory_is_polled_and_an_idle_database_checked_every_second),
        cmocka_unit_test(the_position_decides_where_it_resumes),
        cmocka_unit_test(tables_of_another_branch_go_back_to_the_fork),
        cmocka_unit_test(a_log_that_begins_after_the_tables_needs_its_checkpoint),
        cmocka_unit_test(only_a_complete_history_is_continued),
        cmocka_unit_test(a_history_ends_at_a_gap_in_the_log),
        cmocka_unit_test(a_history_outlasts_the_start_of_the_log),
        cmocka_unit_test(the_pause_doubles_up_to_30_seconds_and_starts_anew_after_a_success),
        cmocka_unit_test(only_some_failures_end_it),
        cmocka_unit_test(five_rollbacks_without_a_commit_end_it),
        cmocka_unit_test(the_tables_follow_the_follower_once_they_have_reached_it),
        cmocka_unit_test(a_slow_step_makes_it_unready_and_can_be_stopped),
        cmocka_unit_test(any_failure_while_opening_is_returned),
        cmocka_unit_test(a_stream_alone_needs_no_database),
        cmocka_unit_test(tables_and_a_stream_go_together),
        cmocka_unit_test(a_feed_reaches_a_batch_by_the_current_branch),
        cmocka_unit_test(an_archive_ends_at_its_last_batch),
        cmocka_unit_test(only_tables_need_changes_and_only_a_single_run_needs_its_disk),
        cmocka_unit_test(a_follower_on_another_branch_is_not_joined),
        cmocka_unit_test(a_batch_that_is_applied_again_makes_it_find_its_place),
        cmocka_unit_test(a_step_gets_three_seconds_to_stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
