/* What the sequencer makes of what it sees of primary and layers: which way batches go, who is asked to
 * certify them, what the primary gets, and what people are told.  Log, node and layers are numbers that a
 * table changes. */
#include "adapters/fallback/clocks.h"
#include "services/sequencer/sequencer.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"

enum { SECOND = 1000, START = 1000 * SECOND };

static struct {
    uint64_t now_ms, ahead_ms;
    /* the primary: makes a block a second; refuses so many submissions in a row */
    bool up;
    uint32_t refuses;
    uint64_t height, unread;
    /* enough members answer */
    bool quorum, store;
    bool clocks_agree;
    /* the log, and what the publisher has beyond it */
    uint64_t next, included, durable, settled;
    uint32_t uncertified; /* so many of the newest batches have no certificate here */
    bool has_batch, late, drill;
    /* what came of it */
    char offered; /* 'q'uorum, 'e'mergency, 0: to nobody */
    size_t recalled; /* bytes of the batch that members need not give up */
    char said[4096];
} world;

/* ---- what outage.c asks ---- */

uint64_t __wrap_clock_ticks(void);
uint64_t __wrap_clock_ticks(void)
{
    return world.now_ms;
}

uint64_t __wrap_clock_time(void);
uint64_t __wrap_clock_time(void)
{
    return 1800000000000 + world.now_ms + world.ahead_ms;
}

bool sequencer_lacks_node(const struct sequencer *self)
{
    (void)self;
    return false;
}

static bool is_drill(const void *self)
{
    (void)self;
    return world.drill;
}

#define WRAPPED(type, name, ...)                                                                             \
    type __wrap_##name(__VA_ARGS__);                                                                         \
    type __wrap_##name(__VA_ARGS__)

WRAPPED(void, dsdn_follow_status, const struct dsdn_follow *f, struct dsdn_follow_status *status)
{
    (void)f;
    *status = (struct dsdn_follow_status){
        .next = world.next, .included = world.included, .settled = world.settled, .durable = world.durable,
        .newest = {.height = world.height, .time_ms = 1800000000000 + START + SECOND * world.height}};
}

WRAPPED(int, dsdn_follow_sync, struct dsdn_follow *f, struct dsdn_error *error)
{
    int rc = call_fails("sync", error);
    if (!rc) world.durable = world.next;
    return (void)f, rc;
}

WRAPPED(struct dsdn_store *, dsdn_follow_store, struct dsdn_follow *f)
{
    return (void)f, NULL;
}

static struct dsdn_da_head primary_head(const struct dsdn_da *da)
{
    (void)da;
    return (struct dsdn_da_head){.height = world.height + world.unread};
}

static const struct dsdn_da_ops primary_ops = {.head = primary_head};
static struct dsdn_da primary = {.ops = &primary_ops};

WRAPPED(const struct dsdn_submitter_trouble *, dsdn_submitter_trouble, const struct dsdn_submitter *s)
{
    static struct dsdn_submitter_trouble trouble;
    (void)s;
    trouble.cnt = world.refuses;
    return &trouble;
}

WRAPPED(void, dsdn_publisher_status, const struct dsdn_publisher *p, struct dsdn_publisher_status *status)
{
    (void)p;
    *status = (struct dsdn_publisher_status){.late = world.late};
}

WRAPPED(struct dsdn_view, dsdn_publisher_first, const struct dsdn_publisher *p)
{
    (void)p;
    return (struct dsdn_view){(const uint8_t *)"batch", world.has_batch ? 5 : 0};
}

WRAPPED(uint64_t, dsdn_signer_floor, const struct dsdn_signer_file *f)
{
    return (void)f, world.settled;
}

WRAPPED(const struct dsdn_signed *, dsdn_signer_find, const struct dsdn_signer_file *f, uint64_t sequence)
{
    return (void)f, (void)sequence, NULL;
}

FAILS(dsdn_shelf_settled, (struct dsdn_shelf * a, uint64_t b, ERROR), (a, b, why))

WRAPPED(uint32_t, dsdn_outage_blobs, const struct dsdn_shelf *shelf, struct dsdn_store *store, uint64_t from,
        uint32_t cnt, size_t bytes_max, struct dsdn_buffer *buffers, struct dsdn_view *blobs)
{
    (void)shelf, (void)store, (void)buffers, (void)blobs;
    assert_int_equal(from, world.included);
    assert_int_equal(world.durable, world.next); /* the log gives only what is on the disk */
    assert_int_equal(bytes_max, DSDN_SUBMIT_BYTES_MAX);
    return cnt - world.uncertified;
}

/* ---- layers ---- */

static struct dsdn_da_health layer_health(const struct dsdn_da *da)
{
    return (struct dsdn_da_health){.cannot_post = !(da->kind == DSDN_DA_QUORUM ? world.quorum : world.store)};
}

static const struct dsdn_da_ops layer_ops = {.health = layer_health};
static struct dsdn_da quorum = {.ops = &layer_ops, .kind = DSDN_DA_QUORUM}, store = {.ops = &layer_ops, .kind = DSDN_DA_EMERGENCY};

int fallback_open(struct fallback *f, struct dsdn_router *router, const char *layers, const uint8_t *genesis,
                  struct dsdn_follow *follow, struct dsdn_shelf *shelf, struct dsdn_error *error)
{
    (void)genesis, (void)follow, (void)shelf;
    if (strstr(layers, "quorum:")) f->cnt++, router->layers[DSDN_DA_QUORUM] = &quorum;
    if (strstr(layers, "emergency:")) f->cnt++, router->layers[DSDN_DA_EMERGENCY] = &store;
    return call_fails("open", error);
}

WRAPPED(bool, dsdn_fallback_confirms_clock, const struct dsdn_da *da, uint64_t time_ms)
{
    return da == &quorum && time_ms == clock_time() && world.clocks_agree;
}

bool follower_away(const struct follower *f)
{
    return (void)f, !world.up;
}

bool fallback_works(const struct fallback *f, bool of_quorum)
{
    (void)f;
    return of_quorum ? world.quorum : world.store;
}

int fallback_offer(struct fallback *f, bool to_quorum, struct dsdn_view batch, struct dsdn_error *error)
{
    (void)f;
    assert_true(batch.len > 0);
    world.offered = to_quorum ? 'q' : 'e';
    return call_fails("offer", error);
}

void fallback_recall(struct fallback *f, struct dsdn_view batch)
{
    (void)f;
    world.recalled = batch.len;
}

bool follower_behind(const struct follower *f)
{
    (void)f;
    return true; /* so that the state is not read */
}

const struct dsdn_state *follower_state(const struct follower *f)
{
    (void)f;
    fail_msg("no case reads the state");
    return NULL;
}

/* ---- the sequencer around it ---- */

static struct sequencer seq;
static struct coordinator_options options;
static struct dsdn_lines lines;
static struct path dir;
static struct dsdn_error error;

static void hear(void *self, const char *line, size_t len)
{
    size_t at = strlen(world.said);
    (void)self;
    snprintf(world.said + at, sizeof world.said - at, "%.*s\n", (int)len, line);
}

static void open_with(const char *layers)
{
    world.now_ms = START;
    world.up = world.quorum = world.store = world.has_batch = true;
    dir = scratch_make();
    lines = (struct dsdn_lines){.fd = -1, .also = hear};
    options = (struct coordinator_options){.host = {.data = dir.text, .fallback = layers}};
    seq = (struct sequencer){.options = &options, .da = &primary, .lines = &lines, .host.health.begun_ms = START};
    seq.hooks.is_drill = is_drill;
    seq.genesis.event.chain_profile = DSDN_PROFILE_DEVNET; /* 5 s, 30 s, 180 s, a look a second */
    assert_int_equal(outage_open(&seq, &error), 0);
}

static int begin(void **state)
{
    (void)state;
    memset(&world, 0, sizeof world);
    world.next = world.included = 10;
    return 0;
}

static int end(void **state)
{
    (void)state;
    outage_close(&seq.outage);
    scratch_remove(&dir);
    return 0;
}

static void pass(uint32_t seconds)
{
    for (uint32_t i = 0; i < seconds; i++) {
        world.now_ms += SECOND;
        if (world.up) world.height++, seq.host.health.head_ms = world.now_ms;
        world.offered = 0;
        assert_int_equal(outage_turn(&seq, &error), 0);
        assert_int_equal(outage_offer(&seq, &error), 0);
    }
}

/* ---- cases ---- */

/* What changes, how long that lasts, and how it is then. */
struct row {
    const char *what;
    bool up, quorum, store;
    uint32_t refuses, certified, included; /* certified, included: batches more, by then */
    bool late;
    uint32_t seconds;
    int status; /* enum dsdn_primary_status */
    char offered;
    bool publishes, saves;
    uint32_t brings;
    const char *said; /* NULL: nothing new */
};

enum { H = DSDN_PRIMARY_HEALTHY, W, D, E, R };

static void play(const struct row *rows, size_t cnt)
{
    struct dsdn_view blobs[DSDN_OUTAGE_BATCHES];
    for (const struct row *r = rows; r < rows + cnt; r++) {
        world.up = r->up, world.quorum = r->quorum, world.store = r->store;
        world.refuses = r->refuses, world.late = r->late;
        world.next += r->certified, world.included += r->included;
        world.said[0] = 0;
        pass(r->seconds);
        enum dsdn_primary_status status = seq.outage.rules.monitor.status;
        if ((int)status != r->status) fail_msg("%s: %s", r->what, dsdn_primary_status_name(status));
        if (world.offered != r->offered) fail_msg("%s: offered to '%c'", r->what, world.offered);
        if (outage_publishes(&seq) != r->publishes) fail_msg("%s: publishes %d", r->what, !r->publishes);
        if (outage_saves(&seq) != r->saves) fail_msg("%s: saves %d", r->what, !r->saves);
        if (seq.host.follower.prefer_fallback != (outage_routes(&seq.outage) || outage_pending(&seq) || r->late))
            fail_msg("%s: members are asked %d", r->what, seq.host.follower.prefer_fallback);
        if (r->said ? !strstr(world.said, r->said) : world.said[0] != 0)
            fail_msg("%s: %s", r->what, world.said);
        uint32_t brings = outage_post(&seq, blobs, &error);
        if (brings != r->brings) fail_msg("%s: brings %u", r->what, brings);
        if (brings) outage_posted(&seq, world.height + 1);
    }
}
#define PLAY(rows) play(rows, sizeof rows / sizeof *rows)

static void both_layers(void **state)
{
    static const struct row rows[] = {
        {"all is well", 1, 1, 1, 0, 0, 0, 0, 60, H, 0, true, true, 0, NULL},
        {"no block for a while", 0, 1, 1, 0, 0, 0, 0, 10, W, 0, true, true, 0, NULL},
        {"nor later", 0, 1, 1, 0, 0, 0, 0, 25, D, 'q', false, true, 0, "batches go to the quorum"},
        {"certified, and nowhere to bring", 0, 1, 1, 0, 3, 0, 0, 10, D, 'q', false, true, 0, NULL},
        {"the quorum goes, too", 0, 0, 1, 0, 0, 0, 0, 5, E, 'e', false, true, 0, "go to the emergency store"},
        {"and comes back", 0, 1, 1, 0, 2, 0, 0, 5, E, 'q', false, true, 0, NULL},
        {"the primary is back", 1, 1, 1, 0, 0, 0, 0, 5, R, 0, false, true, 5, "is available again; 5 batches to reconcile"},
        {"it has them", 1, 1, 1, 0, 0, 5, 0, 3, H, 0, true, true, 0, "resolved"},
    };
    (void)state;
    open_with("quorum:a:1,b:1,c:1 emergency:http://s/witness");
    PLAY(rows);
}

/* A batch that only a certificate can save is offered while the primary works, and given up after a while. */
static void late_batches(void **state)
{
    static const struct row rows[] = {
        {"in time", 1, 1, 1, 0, 0, 0, 0, 10, H, 0, true, true, 0, NULL},
        {"late", 1, 1, 1, 0, 0, 0, 1, 15, H, 'q', true, true, 0, NULL},
        {"in vain", 1, 1, 1, 0, 0, 0, 1, 10, H, 'q', true, false, 0, NULL},
        {"another one took its place", 1, 1, 1, 0, 0, 0, 0, 2, H, 0, true, true, 0, NULL},
        {"the store where the quorum is away", 1, 0, 1, 0, 0, 0, 1, 2, H, 'e', true, true, 0, NULL},
        {"in an outage it may take long", 0, 1, 1, 0, 0, 0, 1, 100, D, 'q', false, true, 0, "to the quorum"},
    };
    (void)state;
    open_with("quorum:a:1,b:1,c:1 emergency:http://s/witness");
    PLAY(rows);
}

/* A node that makes blocks and takes nothing.  Where nobody certifies either, only posting can tell that it
 * takes batches again. */
static void taking_nothing(void **state)
{
    static const struct row rows[] = {
        {"it refuses", 1, 1, 0, 3, 0, 0, 0, 10, W, 0, true, true, 0, NULL},
        {"and goes on", 1, 1, 0, 3, 0, 0, 0, 30, D, 'q', true, true, 0, "to the quorum"},
        {"what is certified is brought", 1, 1, 0, 3, 2, 0, 0, 2, D, 'q', false, true, 2, NULL},
        {"it takes them", 1, 1, 0, 0, 0, 2, 0, 5, H, 0, true, true, 0, "resolved"},
    };
    (void)state;
    open_with("quorum:a:1,b:1,c:1");
    PLAY(rows);
}

static void no_layers(void **state)
{
    static const struct row rows[] = {
        {"away", 0, 0, 0, 0, 0, 0, 0, 500, W, 0, true, false, 0, NULL},
        {"back", 1, 0, 0, 0, 0, 0, 0, 5, H, 0, true, false, 0, NULL},
    };
    (void)state;
    open_with("");
    PLAY(rows);
}

/* Who is far behind asks for no newer head: the heights that he reads say that the primary works. */
static void far_behind(void **state)
{
    (void)state;
    open_with("quorum:a:1,b:1,c:1");
    pass(1);
    world.up = false;
    for (world.unread = 100000; world.unread > 3000; world.unread -= 1000, world.height += 1000) {
        pass(1);
        assert_int_equal(seq.outage.rules.monitor.status, DSDN_PRIMARY_HEALTHY);
    }
    pass(30); /* no more come */
    assert_int_equal(seq.outage.rules.monitor.status, DSDN_PRIMARY_DEGRADED);
}

/* An updated node announces new blocks, but has pruned the next one. */
static void only_a_height_that_was_read_ends_an_outage(void **state)
{
    (void)state;
    open_with("quorum:a:1,b:1,c:1");
    pass(1);
    world.up = false;
    pass(60);
    assert_non_null(strstr(world.said, "Celestia prunes the next height on 2027-01-22, in 6 days"));
    assert_int_equal(outage_pruning_s(&seq.outage), 7 * 86400 - 60);
    for (int i = 0; i < 60; i++, world.unread++) {
        seq.host.health.head_ms = world.now_ms + SECOND;
        pass(1);
        assert_int_equal(seq.outage.rules.monitor.status, DSDN_PRIMARY_DEGRADED);
    }
    world.up = true;
    pass(10);
    assert_true(seq.outage.rules.monitor.status == DSDN_PRIMARY_HEALTHY && !seq.outage.pruning_ms);
}

/* After a restart certified batches that are not settled count as lacking until the primary is read again. */
static void head_unknown(void **state)
{
    struct dsdn_view blobs[DSDN_OUTAGE_BATCHES];
    (void)state;
    open_with("quorum:a:1,b:1,c:1");
    world.next += 5;
    assert_int_equal(outage_post(&seq, blobs, &error), 0);
    pass(1);
    seq.first_head = world.height + 1;
    assert_int_equal(outage_post(&seq, blobs, &error), 0);
    seq.first_head = world.height;
    assert_int_equal(outage_post(&seq, blobs, &error), 5);
}

/* What fails is tried again after a pause, and a drill is told of as a drill. */
static void submissions(void **state)
{
    struct dsdn_view blobs[DSDN_OUTAGE_BATCHES];
    (void)state;
    open_with("quorum:a:1,b:1,c:1");
    pass(5);
    world.drill = true;
    dsdn_monitor_force(&seq.outage.rules.monitor, DSDN_PRIMARY_DEGRADED, world.now_ms);
    pass(2);
    assert_int_equal(world.offered, 'q');
    assert_string_equal(world.said, "");
    world.next += 100;
    assert_int_equal(outage_post(&seq, blobs, &error), DSDN_OUTAGE_BATCHES);
    assert_int_equal(outage_post(&seq, blobs, &error), 0); /* one at a time */
    outage_posted(&seq, 0);
    assert_int_equal(outage_post(&seq, blobs, &error), 0);
    pass(1);
    assert_int_equal(outage_post(&seq, blobs, &error), DSDN_OUTAGE_BATCHES);
    outage_posted(&seq, world.height + 2);
    assert_true(seq.outage.reconciled_ms > 0);
    assert_int_equal(outage_post(&seq, blobs, &error), 0); /* until the log has that height */
    world.included += DSDN_OUTAGE_BATCHES;
    pass(2);
    assert_int_equal(outage_post(&seq, blobs, &error), 100 - DSDN_OUTAGE_BATCHES);
}

/* ---- what it is told, and what it passes on ---- */

static int open_anew(void)
{
    outage_close(&seq.outage);
    memset(&seq.host.follower, 0, sizeof seq.host.follower);
    return outage_open(&seq, &error);
}

static void times_are(uint64_t warning_s, uint64_t fallback_s, uint64_t emergency_s, uint64_t look_s)
{
    const struct dsdn_monitor_options *o = &seq.outage.rules.monitor.options;
    assert_int_equal(open_anew(), 0);
    assert_true(o->warning_ms == warning_s * SECOND && o->fallback_ms == fallback_s * SECOND);
    assert_true(o->emergency_ms == emergency_s * SECOND && o->look_ms == look_s * SECOND);
}

static void settings(void **state)
{
    static const uint64_t asked[] = {1, 63, 64, 65};
    static char endless[4096 + 1];
    const struct dsdn_outage_options *rules = &seq.outage.rules.options;
    struct coordinator_api contract = {.fallback_type = "quorum", .quorum_validators = "a:1", .reconcile_retries = 7,
                                .reconcile_delay_ms = 250};
    (void)state;
    open_with("emergency:s");
    assert_true(rules->batches == 64 && rules->retries == 3 && rules->pause_ms == 1000);
    times_are(5, 30, 180, 1);
    seq.genesis.event.chain_profile = DSDN_PROFILE_DEVNET + 1;
    times_are(30, 300, 1800, 5);
    seq.genesis.event.chain_profile = DSDN_PROFILE_DEVNET;
    options.warning_ms = 7000, options.fallback_s = 11, options.emergency_s = 13, options.look_ms = 2000;
    times_are(7, 11, 13, 2);
    options.api = &contract;
    for (size_t i = 0; i < sizeof asked / sizeof *asked; i++) {
        contract.reconcile_batch = asked[i];
        contract.fallback = i > 0;
        if (i == 2) contract.emergency_url = "u";
        if (i == 3) contract.fallback_type = "emergency";
        assert_int_equal(open_anew(), 0);
        assert_int_equal(rules->batches, i < 2 ? asked[i] : 64);
        assert_true(rules->retries == 7 && rules->pause_ms == 250);
        assert_true(rules->monitor.quorum == (i == 1 || i == 2) && rules->monitor.emergency == (i != 1));
    }
    options.api = NULL;
    options.host.fallback = memset(endless, 'x', sizeof endless - 1);
    assert_int_equal(open_anew(), DSDN_E_USAGE);
    options.host.fallback = endless + 1;
    assert_int_equal(open_anew(), 0);
    fail_call(1, DSDN_E_IO);
    assert_int_equal(open_anew(), DSDN_E_IO);
    static struct path nowhere;
    nowhere = sub(&dir, "nowhere");
    options.host.data = nowhere.text;
    assert_int_equal(open_anew(), DSDN_E_NOT_FOUND);
}

/* Silence counts from the start, once there was one; blocks that cannot be read are as good as none. */
static void silence(void **state)
{
    const enum dsdn_primary_status *status = &seq.outage.rules.monitor.status;
    (void)state;
    open_with("quorum:a:1");
    world.up = false;
    seq.host.health.begun_ms = 0;
    pass(100);
    seq.host.health.begun_ms = world.now_ms;
    pass(4);
    assert_int_equal(*status, H);
    pass(1);
    assert_int_equal(*status, W);
    world.up = true;
    pass(1);
    seq.host.reading.on = true;
    seq.host.reading.since_ms = world.now_ms;
    pass(4);
    assert_int_equal(*status, H);
    pass(1);
    assert_int_equal(*status, W);
    world.up = seq.host.reading.on = false;
    pass(5);
    seq.host.reading.on = true; /* that makes it no shorter */
    seq.host.reading.since_ms = world.now_ms;
    pass(1);
    assert_int_equal(*status, W);
}

/* Whatever fails is said, and nothing goes to the primary that is not on the disk here. */
static void failures(void **state)
{
    struct dsdn_view blobs[DSDN_OUTAGE_BATCHES];
    (void)state;
    open_with("quorum:a:1");
    pass(1);
    fail_call(1, DSDN_E_IO);
    assert_int_equal(outage_turn(&seq, &error), DSDN_E_IO);
    world.late = true;
    fail_call(1, DSDN_E_IO);
    assert_int_equal(outage_offer(&seq, &error), DSDN_E_IO);
    assert_int_equal(world.recalled, 5);
    world.has_batch = false;
    pass(1);
    assert_true(!world.offered && !world.recalled);
    world.next += 5;
    fail_call(1, DSDN_E_IO);
    assert_int_equal(outage_post(&seq, blobs, &error), 0);
    world.unread = 3;
    assert_int_equal(outage_post(&seq, blobs, &error), 0);
    world.unread = world.uncertified = 2;
    assert_int_equal(outage_post(&seq, blobs, &error), 3);
    outage_posted(&seq, 0);
    assert_true(!seq.outage.reconciled_ms && !seq.outage.rules.reconciled);
    pass(1);
    assert_int_equal(outage_post(&seq, blobs, &error), 3);
    outage_posted(&seq, world.height);
    assert_int_equal(seq.outage.rules.reconciled, 3);
}

/* A certificate stays until its batch is settled, and a batch in the signer's memory until it is durable. */
static void forgetting(void **state)
{
    (void)state;
    open_with("quorum:a:1");
    for (uint64_t i = 10; i < 13; i++)
        assert_int_equal(dsdn_shelf_put(seq.outage.shelf, i, seq.genesis.hash, (struct dsdn_view){seq.genesis.hash, 1}, &error), 0);
    world.settled = 11, world.included = 12, world.durable = 13, world.next = 14;
    pass(1);
    assert_true(!dsdn_shelf_any(seq.outage.shelf, 10) && dsdn_shelf_any(seq.outage.shelf, 11));
    assert_int_equal(seq.outage.rules.let_go, 13);
}

static void a_restart_waits_for_the_height_that_has_the_backlog(void **state)
{
    struct dsdn_view blobs[DSDN_OUTAGE_BATCHES];
    (void)state;
    open_with("quorum:a:1");
    world.included = world.next = 11; /* a bare batch */
    pass(10);
    assert_int_equal(access(sub(&dir, "reconciled").text, F_OK), -1);
    assert_int_equal(dsdn_shelf_put(seq.outage.shelf, 11, seq.genesis.hash, (struct dsdn_view){seq.genesis.hash, 1}, &error), 0);
    world.included = world.next = 13;
    pass(5);

    assert_int_equal(open_anew(), 0);
    world.included = 11, world.height = 9;
    pass(1);
    assert_int_equal(outage_post(&seq, blobs, &error), 0);
    pass(1);
    assert_int_equal(outage_post(&seq, blobs, &error), 2);

    spew(sub(&dir, "reconciled").text, (const uint8_t *)"damaged file", 12);
    assert_int_equal(open_anew(), 0);
    assert_non_null(strstr(world.said, "reconciled: the record of the batches that Celestia has is damaged"));
    pass(1);
    assert_int_equal(outage_post(&seq, blobs, &error), 2);
}

static void a_clock_counts_once_the_validators_agree(void **state)
{
    enum { STEP = 10 * SECOND, HOUR = 3600 * SECOND };
    (void)state;
    open_with("quorum:a:1");
    const uint64_t block_ms = clock_time() - 2 * HOUR, batch_ms = block_ms + HOUR;
    assert_int_equal(outage_time(&seq, block_ms, batch_ms), clock_time()); /* Celestia's blocks bound it */
    dsdn_monitor_force(&seq.outage.rules.monitor, DSDN_PRIMARY_DEGRADED, world.now_ms);
    assert_int_equal(outage_time(&seq, block_ms, batch_ms), batch_ms + STEP);
    world.now_ms += SECOND;
    assert_int_equal(outage_time(&seq, block_ms, batch_ms), batch_ms + SECOND + STEP);
    assert_int_equal(outage_time(&seq, block_ms, batch_ms + STEP), batch_ms + 2 * STEP);
    world.clocks_agree = true; /* so it was down for an hour */
    assert_int_equal(outage_time(&seq, block_ms, batch_ms), clock_time());
    world.ahead_ms = HOUR; /* all clocks jump together */
    assert_int_equal(outage_time(&seq, block_ms, batch_ms), clock_time() - HOUR + STEP);
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, begin, end)
    const struct CMUnitTest tests[] = {CASE(both_layers), CASE(late_batches), CASE(taking_nothing),
                                       CASE(no_layers), CASE(far_behind),
        CASE(only_a_height_that_was_read_ends_an_outage), CASE(head_unknown),
                                       CASE(submissions), CASE(settings), CASE(silence),
                                       CASE(failures), CASE(forgetting),
        CASE(a_restart_waits_for_the_height_that_has_the_backlog), CASE(a_clock_counts_once_the_validators_agree)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
