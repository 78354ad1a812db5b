/* link: --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_primary_open --wrap=workers_new --wrap=workers_add --wrap=workers_done
   --wrap=workers_free --wrap=dsdn_follow_sync --wrap=dsdn_follow_trim --wrap=dsdn_follow_event --wrap=dsdn_follow_switch_restored
   --wrap=fallback_open --wrap=fallback_turn --wrap=fallback_members --wrap=fallback_petition --wrap=join_fetch */
/* How a follower reads, waits, fails and gets past pruned heights (follower.h, join.h), and how the quorum is asked (agreement.h). */
#include "tests/support/host_primary.h"

#include "roles/tables.h"
#include "services/host/agreement.h"
#include "services/host/checkpoints.h"
#include "services/host/follower.h"

static struct follower follower;
static struct follower_options options;
static struct coordinators coordinators;
static uint64_t heights_seen, applied_cnt, syncs, trims;
static const struct dsdn_error *waits_for;
static struct dsdn_follow_event injected; /* kind 0: none */
static char notice[600], opened_layers[100];
static bool layers_are_read_as_away;

static struct {
    int codes[3]; /* of each coordinator */
    struct join_found found;
    struct join_need need;
    char asked[16];
    uint8_t switched_root[32];
} fetch;

static uint32_t members_up;
static struct dsdn_petition *petitioned;

/* ---- mocks ---- */

INSTEAD(int, dsdn_follow_sync, (struct dsdn_follow *f, ERROR))
{
    int rc = call_fails("sync", why);
    syncs++;
    return rc ? rc : __real_dsdn_follow_sync(f, why);
}

INSTEAD(int, dsdn_follow_trim, (struct dsdn_follow *f, ERROR))
{
    int rc = call_fails("trim", why);
    trims++;
    return rc ? rc : __real_dsdn_follow_trim(f, why);
}

INSTEAD(bool, dsdn_follow_event, (struct dsdn_follow *f, struct dsdn_follow_event *event))
{
    if (!injected.kind) return __real_dsdn_follow_event(f, event);
    *event = injected;
    injected.kind = 0;
    return true;
}

INSTEAD(int, dsdn_follow_switch_restored, (struct dsdn_follow *f, const char *path, const uint8_t root[32], struct dsdn_engine *engine, ERROR))
{
    (void)f, (void)engine;
    assert_string_equal(path, sub(&data, "checkpoint.download").text);
    assert_true(*notice && access(sub(&data, JOIN_PARTIAL).text, F_OK) != 0);
    memcpy(fetch.switched_root, root, 32);
    return call_fails("switch", why);
}

/* The layers are only named, and never connected to. */
INSTEAD(int, fallback_open, (struct fallback *f, struct dsdn_router *router, const char *layers, const uint8_t *genesis,
                             struct dsdn_follow *follow, struct dsdn_shelf *shelf, ERROR))
{
    (void)snprintf(opened_layers, sizeof opened_layers, "%s", layers ? layers : "");
    int rc = __real_fallback_open(f, router, NULL, genesis, follow, shelf, why);
    f->cnt = *opened_layers != 0;
    return strcmp(opened_layers, "malformed") == 0 ? dsdn_fail(why, DSDN_E_USAGE, "malformed") : rc;
}

INSTEAD(int, fallback_turn, (struct fallback *f, bool away, ERROR))
{
    (void)f;
    layers_are_read_as_away = away;
    return call_fails("layers", why);
}

INSTEAD(uint32_t, fallback_members, (const struct fallback *f, uint8_t (*keys)[32], uint32_t cnt))
{
    (void)f, (void)cnt;
    for (uint32_t i = 0; i < members_up; i++) memcpy(keys[i], net.member[i].public_key, 32);
    return members_up;
}

INSTEAD(void, fallback_petition, (struct fallback *f, struct dsdn_petition *petition))
{
    (void)f;
    petitioned = petition;
}

INSTEAD(int, join_fetch, (const struct offer_source *source, const struct join_need *wanted, const char *path, struct join_found *found, ERROR))
{
    char name = source->url[strlen("http://")];
    int code = fetch.codes[name - 'a'];
    fetch.asked[strlen(fetch.asked)] = name;
    fetch.need = *wanted;
    spew(path, NULL, 0);
    if (!code) *found = fetch.found;
    return code ? dsdn_fail(why, code, "the reason of %c", name) : DSDN_OK;
}

/* ---- the rig ---- */

static void on_event(void *self, const struct dsdn_follow_event *e)
{
    assert_ptr_equal(self, &follower);
    applied_cnt += e->kind == DSDN_FOLLOW_APPLIED;
}

static void on_height(void *self, const struct dsdn_da_height *height)
{
    (void)self, (void)height;
    heights_seen++;
}

static void on_waits(void *self, const struct dsdn_error *why)
{
    (void)self;
    waits_for = why;
}

static void on_switching(void *self, const char *text)
{
    (void)self;
    (void)snprintf(notice, sizeof notice, "%s", text);
}

static int reopen(void)
{
    follower_close(&follower);
    int rc = follower_open(&follower, &options, &error);
    syncs = trims = 0;
    return rc;
}

static int set_up(void **unused)
{
    (void)unused;
    primary_begin();
    memset(&coordinators, 0, sizeof coordinators);
    memset(&fetch, 0, sizeof fetch);
    options = (struct follower_options){.dir = data.text, .genesis = genesis_file.text, .url = "http://node", .coordinators = &coordinators,
                                        .event = on_event, .height = on_height, .waits = on_waits, .switching = on_switching, .self = &follower};
    heights_seen = applied_cnt = 0;
    notice[0] = 0;
    return reopen();
}

static int tear_down(void **unused)
{
    (void)unused;
    follower_close(&follower);
    primary_end();
    return 0;
}

/* It takes a millisecond, unless it reads a height. */
static int turn(void)
{
    return follower_turn(&follower, 0, &error);
}

static int turn_after(uint64_t ms)
{
    ticks_ms += ms - 1;
    return turn();
}

/* ---- opening ---- */

static void the_primary_gets_the_options_and_the_genesis(void **unused)
{
    const struct dsdn_primary_options *o = &primary.options;
    (void)unused;
    assert_false(o->without_token || o->without_tuning || o->subscribe || o->pin.height);
    options.token_file = "token";
    options.without_token = options.without_tuning = options.subscribe = true;
    options.poll_ms = 11;
    options.timeout_ms = 12;
    options.pin_height = 13;
    options.pin_hash[31] = 14;
    need(reopen());
    assert_true(o->url == options.url && o->token_file == options.token_file && o->without_token && o->without_tuning && o->subscribe);
    assert_true(o->poll_ms == 11 && o->timeout_ms == 12 && o->pin.height == 13 && o->pin.hash[31] == 14);
    assert_true(o->from == START && o->trusted.height == START);
    assert_memory_equal(o->trusted.hash, header_at(START).hash, 32);
    assert_string_equal(primary.chain_id, "mock");
    assert_string_equal(primary.state_dir, sub(&data, "primary").text);

    options.header = header_at(START - 1);
    assert_true(!reopen() && o->trusted.height == START);
    options.header = header_at(START + 1);
    assert_true(!reopen() && o->trusted.height == START + 1);
}

static void opening_refuses_what_it_cannot_follow(void **unused)
{
    static struct net without_primary;
    const struct path orphan = sub(&scratch, "absent/data");
    (void)unused;
    options.trusted = "1234:file";
    assert_int_equal(reopen(), DSDN_E_USAGE);
    assert_has(error.message, "ROOT:FILE");
    options.trusted = NULL;
    options.fallback = "malformed";
    assert_int_equal(reopen(), DSDN_E_USAGE);
    options.dir = orphan.text;
    assert_int_equal(reopen(), DSDN_E_NOT_FOUND);
    net_open(&without_primary, false, NULL);
    write_genesis_file(&without_primary.genesis);
    net_close(&without_primary);
    assert_int_equal(reopen(), DSDN_E_USAGE);
    assert_has(error.message, "no DA layer");
}

/* ---- reading ---- */

static void a_turn_reads_64_heights_and_is_behind_until_the_head(void **unused)
{
    (void)unused;
    primary.head = 0;
    assert_true(!turn() && follower_behind(&follower)); /* nobody has named the head yet */
    primary.head = START;
    (void)publish_after(GENESIS);
    primary.head = START + 64;
    assert_true(!turn() && heights_seen == 64 && applied_cnt == 1 && follower_behind(&follower));
    assert_true(!turn() && heights_seen == 65 && !follower_behind(&follower) && !waits_for);
    assert_int_equal(dsdn_head(follower_state(&follower))->sequence, 1);
}

static void while_it_is_behind_it_syncs_every_1024_heights(void **unused)
{
    (void)unused;
    (void)publish_after(GENESIS);
    primary.head = 1200;
    while (dsdn_follow_want(follower.follow) + 64 < 1024) need(turn());
    assert_int_equal(primary.delivered, 1200 + 1 - START); /* the rest waits in the follower */
    assert_int_equal(syncs, 0);
    assert_true(!turn() && syncs == 1);
    injected.kind = DSDN_FOLLOW_WAITING;
    assert_true(!turn() && syncs == 1);
    dsdn_follow_forget_ahead(follower.follow);
    primary.silent = true; /* nothing else is to do */
    assert_true(!turn() && syncs == 2);
    primary.silent = false;
    assert_true(!turn() && !turn() && syncs == 2 && !trims);
    follower_close(&follower);
    assert_int_equal(syncs, 3);
}

static void a_failed_sync_or_trim_is_reported_and_repeated(void **unused)
{
    (void)unused;
    options.retention.period_ms = 1000;
    need(reopen());
    (void)publish_after(GENESIS);
    fail_named("sync", DSDN_E_NO_SPACE);
    assert_true(turn() == DSDN_E_NO_SPACE && !trims);
    fail_named("trim", DSDN_E_IO);
    assert_int_equal(turn(), DSDN_E_IO);
    assert_true(!turn() && !turn() && syncs == 3 && trims == 2);
}

static void heights_before_the_settled_batch_are_released(void **unused)
{
    (void)unused;
    int first = publish_after(GENESIS);
    primary.head = START + 300;
    (void)publish_after(first);
    primary.head += 2 * HEIGHT_CACHE_SPAN;
    need(follower_catch_up(&follower, 1000, &error));
    assert_int_equal(primary.released, START + 300);
}

/* The last batch is long before the head, so a restart wants heights that were read far behind. */
static void far_behind_only_the_heights_that_a_restart_wants_are_cached(void **unused)
{
    struct dsdn_da_height height;
    (void)unused;
    int tip = GENESIS;
    while (primary.head < 240) tip = publish_after(tip);
    primary.head = 900;
    assert_true(!turn() && follower.backlog.head == 900);
    assert_true(!turn_after(31000) && !follower_away(&follower) && follower.backlog.seconds_left);
    need(follower_catch_up(&follower, 1000, &error));
    assert_false(follower.backlog.head || height_cache_get(follower.cache, 200, &height));
    primary.delivered = 0;
    need(reopen());
    assert_in_range(dsdn_follow_want(follower.follow), 230, 241);
    need(follower_catch_up(&follower, 1000, &error));
    assert_true(!primary.delivered && dsdn_head(follower_state(&follower))->sequence == 140);
}

static void expect_log_for_steps(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *batch)
{
    (void)self, (void)e, (void)batch;
    assert_ptr_equal(options.kept->follow, follower.follow);
}

/* An earlier run may have skipped one that the first declaration makes a step. */
static void the_kept_checkpoints_have_the_log_from_the_first_batch(void **unused)
{
    static struct checkpoints kept;
    (void)unused;
    options.kept = &kept;
    options.applied = expect_log_for_steps;
    need(reopen());
    (void)publish_after(GENESIS);
    assert_true(!turn() && applied_cnt == 1);
}

static void a_halt_ends_the_turn_with_its_error(void **unused)
{
    (void)unused;
    injected = (struct dsdn_follow_event){.kind = DSDN_FOLLOW_HALTED, .error = {.code = DSDN_E_EQUIVOCATION, .message = "two"}};
    assert_int_equal(turn(), DSDN_E_EQUIVOCATION);
    assert_string_equal(error.message, "two");
    injected = (struct dsdn_follow_event){.kind = DSDN_FOLLOW_HALTED};
    assert_int_equal(turn(), DSDN_E_UPGRADE_REQUIRED);
    injected = (struct dsdn_follow_event){.kind = DSDN_FOLLOW_ALARM, .error.code = DSDN_E_ROOT};
    assert_int_equal(turn(), 0);
}

static void failures_of_the_node_pass_and_local_ones_do_not(void **unused)
{
    static const struct {
        int code;
        enum dsdn_da_answer answer;
        int result;
    } cases[] = {{DSDN_E_AGAIN, DSDN_DA_TIMEOUT, DSDN_E_AGAIN},       {DSDN_E_INCOMPLETE, DSDN_DA_UNAUTHORISED, DSDN_E_AGAIN},
                 {DSDN_E_PROOF, DSDN_DA_BAD_PROOF, DSDN_E_AGAIN},     {DSDN_E_MALFORMED, DSDN_DA_MALFORMED, DSDN_E_AGAIN},
                 {DSDN_E_IO, DSDN_DA_UNAVAILABLE, DSDN_E_AGAIN},      {DSDN_E_NO_MEMORY, DSDN_DA_FUTURE, DSDN_E_NO_MEMORY},
                 {DSDN_E_NO_SPACE, DSDN_DA_FUTURE, DSDN_E_NO_SPACE}, {DSDN_E_UNVERIFIED, DSDN_DA_BAD_HEADER, DSDN_E_UNVERIFIED}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        primary_fails(cases[i].code, cases[i].answer);
        assert_int_equal(turn(), cases[i].result);
        assert_int_equal(error.code, cases[i].code);
        if (cases[i].result == DSDN_E_AGAIN) assert_true(waits_for && waits_for->code == cases[i].code && follower_away(&follower));
        primary.code = 0;
        assert_true(!turn() && !waits_for && !follower_away(&follower));
    }
}

static void trouble_lasts_until_a_height_or_the_word_that_there_is_none(void **unused)
{
    (void)unused;
    primary_fails(DSDN_E_PROOF, DSDN_DA_BAD_PROOF);
    assert_int_equal(turn(), DSDN_E_AGAIN);
    primary_fails(DSDN_E_AGAIN, DSDN_DA_TIMEOUT); /* false responses do not become an outage */
    assert_true(turn() == DSDN_E_AGAIN && error.code == DSDN_E_PROOF);
    primary_fails(DSDN_E_AGAIN, DSDN_DA_FUTURE);
    primary.responses++;
    assert_true(turn() == DSDN_E_AGAIN && error.code == DSDN_E_PROOF);
    primary.code = 0;
    primary.head += 100;
    assert_true(!turn() && follower_behind(&follower));
}

static void a_node_that_owes_a_height_is_silent_after_two_seconds(void **unused)
{
    (void)unused;
    need(turn());
    primary.silent = true;
    assert_int_equal(turn_after(10000), 0);
    primary.head++;
    assert_int_equal(turn_after(2000), 0);
    assert_int_equal(turn_after(1), DSDN_E_AGAIN);
    assert_string_equal(error.message, "no response from the mock");
    assert_true(follower_behind(&follower));
    follower.fallback.peers_current = true;
    assert_false(follower_behind(&follower));
}

static void a_chain_without_blocks_is_away_after_half_a_minute(void **unused)
{
    (void)unused;
    options.fallback = "quorum:a";
    assert_true(!reopen() && !turn());
    assert_true(!turn_after(30000) && !follower_away(&follower) && !layers_are_read_as_away);
    assert_true(!turn_after(1) && follower_away(&follower) && layers_are_read_as_away);
    follower.options.routes = true;
    assert_true(!turn() && !layers_are_read_as_away);
    primary.head++;
    follower.prefer_fallback = true;
    assert_true(!turn() && !follower_away(&follower) && layers_are_read_as_away);
    fail_named("layers", DSDN_E_IO);
    assert_int_equal(turn(), DSDN_E_IO);
}

static void reported_layers_are_used_unless_there_are_configured_ones(void **unused)
{
    (void)unused;
    strcpy(coordinators.fallback, "quorum:reported");
    follower.hold_fallback = true;
    assert_true(!turn() && !follower.fallback.cnt);
    follower.hold_fallback = false;
    need(turn());
    assert_string_equal(opened_layers, "quorum:reported");
    opened_layers[0] = 0;
    assert_true(!turn() && !*opened_layers); /* they stay open */
    strcpy(coordinators.fallback, "malformed");
    assert_true(!turn() && !follower.fallback.cnt);
    follower.options.fallback = "";
    assert_string_equal(follower_layers(&follower), "malformed");
    follower.options.fallback = "quorum:configured";
    assert_string_equal(follower_layers(&follower), "quorum:configured");
}

/* ---- catching up ---- */

static void catching_up_gives_up_after_its_patience(void **unused)
{
    static const struct {
        int code, result;
        uint32_t patience_ms, waited_ms;
        const char *message;
    } cases[] = {{0, DSDN_E_INCOMPLETE, 1000, 1250, "does not report its newest block"},
                 {DSDN_E_AGAIN, DSDN_E_AGAIN, 10000, 10250, "the node fails"},
                 {DSDN_E_INCOMPLETE, DSDN_E_INCOMPLETE, 10000, 3250, "the node fails"},
                 {DSDN_E_INCOMPLETE, DSDN_E_INCOMPLETE, 500, 750, "the node fails"},
                 {DSDN_E_NO_MEMORY, DSDN_E_NO_MEMORY, 10000, 250, "the node fails"}};
    (void)unused;
    primary.head = 0;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint64_t begun_ms = ticks_ms;
        primary_fails(cases[i].code, DSDN_DA_UNAVAILABLE);
        assert_int_equal(follower_catch_up(&follower, cases[i].patience_ms, &error), cases[i].result);
        assert_int_equal(ticks_ms - begun_ms, cases[i].waited_ms);
        assert_has(error.message, "%s", cases[i].message);
    }
}

static bool is_slow_and_ends_at_the_third_turn(void *self)
{
    (void)self;
    ticks_ms += 5000;
    return heights_seen == 3 * 64;
}

static void progress_renews_the_patience_and_the_owner_can_stop(void **unused)
{
    static volatile sig_atomic_t stopped;
    (void)unused;
    primary.head = START + 500;
    follower.options.catching_up = is_slow_and_ends_at_the_third_turn;
    follower.options.stopped = &stopped;
    assert_true(!follower_catch_up(&follower, 1000, &error) && heights_seen == 3 * 64);
    stopped = 1;
    assert_true(follower_catch_up(&follower, 1000, &error) == DSDN_E_INTERRUPTED && heights_seen == 3 * 64);
}

static void an_address_must_be_in_the_log_and_fit(void **unused)
{
    static const uint8_t id[32] = {1};
    struct dsdn_state *s = dsdn_engine_state_for_restore(dsdn_follow_engine(follower.follow));
    char address[] = "????";
    (void)unused;
    assert_false(follower_address(&follower, id, address, sizeof address));
    need(dsdn_table_reserve(&s->tables[dsdn_TABLE_node], 1, &error));
    struct dsdn_row_node *node = dsdn_node_edit_indexed(s, dsdn_node_insert(s, id));
    assert_false(follower_address(&follower, id, address, sizeof address));
    memcpy(node->address, "a:1", node->address_len = 3);
    assert_false(follower_address(&follower, id, address, 3));
    assert_true(follower_address(&follower, id, address, 4));
    assert_string_equal(address, "a:1");
}

/* ---- pruned heights and expired headers ---- */

static void without_a_coordinator_the_failure_has_advice(void **unused)
{
    (void)unused;
    primary_fails(DSDN_E_INCOMPLETE, DSDN_DA_PRUNED);
    assert_true(turn() == DSDN_E_AGAIN && !job.item);
    assert_has(error.message, "(in detail); use an archival node");
    primary_fails(DSDN_E_UNVERIFIED, DSDN_DA_BAD_HEADER);
    (void)turn();
    assert_has(error.message, "with --coordinator URL it is fetched");
}

static void begin_attempt(int code, enum dsdn_da_answer answer)
{
    need(coordinators_parse(&coordinators, "http://a,http://b,http://c", &error));
    primary_fails(code, answer);
    assert_true(turn() == DSDN_E_AGAIN && job.item);
}

static int finish_attempt(void)
{
    memset(fetch.asked, 0, sizeof fetch.asked);
    run_job();
    return turn();
}

static void an_expired_header_is_replaced_by_a_coordinators(void **unused)
{
    (void)unused;
    fetch.codes[0] = DSDN_E_IO;
    fetch.found.header = header_at(START + 50);
    begin_attempt(DSDN_E_UNVERIFIED, DSDN_DA_BAD_HEADER);
    assert_string_equal(error.message, "the trusted Celestia header is older than the trusting period; asking a coordinator");
    assert_true(turn() == DSDN_E_AGAIN && follower_behind(&follower) && !follower_away(&follower));
    ticks_ms += 60000; /* the time that it takes is not an outage */
    assert_true(!finish_attempt() && !follower_away(&follower));
    assert_string_equal(fetch.asked, "ab");
    assert_true(!fetch.need.pruned && fetch.need.now_ms == unix_ms && fetch.need.height == START);
    assert_has(notice, "trusting the Celestia header of height 150 from http://b");
    assert_true(primary.trusted.height == START + 50 && primary.wanted == START && !follower.join.blocked && !*fetch.switched_root);
    assert_int_not_equal(access(sub(&data, "checkpoint.download").text, F_OK), 0);
}

static void pruned_heights_are_replaced_by_a_checkpoint(void **unused)
{
    (void)unused;
    fetch.found = (struct join_found){.checkpoint = true, .declared = {.sequence = 1000, .root = {7}}, .signed_cnt = 2, .validator_cnt = 3, .header = header_at(900)};
    spew(sub(&data, JOIN_PARTIAL).text, NULL, 0);
    begin_attempt(DSDN_E_INCOMPLETE, DSDN_DA_PRUNED);
    assert_string_equal(error.message, "the node fails; asking a coordinator");
    fail_named("switch", DSDN_E_NO_SPACE);
    assert_true(finish_attempt() == DSDN_E_NO_SPACE && !follower.join.header.height && follower.join.blocked);
    assert_true(turn_after(1000) == DSDN_E_AGAIN && !finish_attempt());
    assert_true(fetch.need.pruned && fetch.switched_root[0] == 7 && primary.trusted.height == 900);
    assert_has(notice, "after batch 1000 from http://a: root %s, declared by 2 of 3 validators", hex_of(fetch.switched_root));
}

static void a_checkpoint_that_the_log_has_passed_is_not_used(void **unused)
{
    (void)unused;
    (void)publish_after(GENESIS);
    need(turn());
    fetch.found = (struct join_found){.checkpoint = true, .declared = {.sequence = 0, .root = {7}}};
    begin_attempt(DSDN_E_INCOMPLETE, DSDN_DA_PRUNED);
    assert_true(finish_attempt() == DSDN_E_AGAIN && !*notice && !*fetch.switched_root);
    fetch.found.declared.sequence = 1;
    assert_true(turn_after(1000) == DSDN_E_AGAIN && !finish_attempt());
    assert_has(notice, "declared by the sequencer alone");
}

static void failed_attempts_slow_down_to_two_minutes(void **unused)
{
    static const uint64_t pauses_ms[] = {1000, 2000, 4000, 8000, 16000, 32000, 64000, 120000, 120000};
    (void)unused;
    fetch.codes[0] = DSDN_E_IO;
    fetch.codes[1] = DSDN_E_CHAIN; /* more telling than that another one is down */
    fetch.codes[2] = DSDN_E_UNVERIFIED;
    begin_attempt(DSDN_E_INCOMPLETE, DSDN_DA_PRUNED);
    for (size_t i = 0; i < sizeof pauses_ms / sizeof *pauses_ms; i++) {
        assert_true(finish_attempt() == DSDN_E_AGAIN && error.code == DSDN_E_CHAIN && follower_away(&follower));
        assert_string_equal(error.message, "the node fails; coordinator http://b: the reason of b");
        assert_true(turn_after(pauses_ms[i] - 1) && !job.item);
        assert_true(turn_after(1) && job.item);
    }
    run_job();
    uint64_t begun_ms = ticks_ms;
    assert_true(follower_catch_up(&follower, 60000, &error) == DSDN_E_CHAIN && ticks_ms - begun_ms < 1000);
}

static void a_height_cancels_the_attempt(void **unused)
{
    (void)unused;
    fetch.codes[0] = fetch.codes[1] = fetch.codes[2] = DSDN_E_IO;
    begin_attempt(DSDN_E_INCOMPLETE, DSDN_DA_PRUNED);
    assert_true(finish_attempt() && turn_after(1000) && job.item);
    primary.code = 0;
    assert_true(!turn() && !job.item && !follower_behind(&follower) && !follower_away(&follower));
    assert_string_equal(fetch.asked, "abc");
    assert_true(!follower.join.refusal.code && !follower.join.pause_ms);
}

/* ---- the quorum's agreement ---- */

static struct dsdn_bundle petition_of(const struct agreement *a)
{
    const uint8_t *at = a->petition.bundle.bytes;
    struct dsdn_bundle b;
    need(dsdn_bundle_next(at, &at, at + a->petition.bundle.len, &b, &error));
    return b;
}

static void each_attempt_asks_other_members(void **unused)
{
    static const int signers[][2] = {{0, 1}, {1, 2}, {0, 2}};
    struct dsdn_ev_quorum_validator_set_declared set = {.set_id = 1, .members = {net.next.public_key, 1, 32}, .threshold_pct = 67};
    struct agreement a = {.asking = false};
    (void)unused;
    members_up = 1;
    assert_int_equal(agreement_ask(&a, &follower.fallback, dsdn_EVENT_quorum_validator_set_declared, &set, &error), DSDN_E_AUTHORITY);
    assert_string_equal(error.message, "too few quorum members responded: 1, and 2 must agree");
    members_up = 3;
    for (size_t i = 0; i < 3; i++) {
        need(agreement_ask(&a, &follower.fallback, dsdn_EVENT_quorum_validator_set_declared, &set, &error));
        assert_true(a.asking && petitioned == &a.petition && a.petition.cnt == 1);
        assert_memory_equal(petition_of(&a).author, net.member[signers[i][0]].public_key, 32);
        assert_true(dsdn_petition_wants(&a.petition, net.member[signers[i][1]].public_key));
        assert_true(petition_of(&a).nonce == 1 && petition_of(&a).valid_until == unix_ms + 300000);
        agreement_end(&a, &follower.fallback);
        assert_true(!a.asking && !petitioned);
    }
}

static void an_agreement_fails_by_refusal_or_after_twenty_seconds(void **unused)
{
    struct dsdn_ev_sequencer_dismissed dismissal = {.publisher = net.next.public_key};
    struct agreement a = {.asking = false};
    (void)unused;
    (void)publish_after(GENESIS);
    assert_true(!turn() && agreement_nonce(follower_state(&follower), net.user[0].public_key) == 2);
    members_up = 2;
    need(agreement_ask(&a, &follower.fallback, dsdn_EVENT_sequencer_dismissed, &dismissal, &error));
    assert_true(petition_of(&a).nonce == 33 && !petition_of(&a).valid_until);
    ticks_ms += 20000;
    assert_int_equal(agreement_look(&a, &error), AGREEMENT_OPEN);
    ticks_ms++;
    assert_int_equal(agreement_look(&a, &error), AGREEMENT_FAILED);
    assert_has(error.message, "not responding");
    dsdn_petition_refused(&a.petition, "a member", "its reason");
    ticks_ms--;
    assert_int_equal(agreement_look(&a, &error), AGREEMENT_FAILED);
    assert_has(error.message, "its reason");
    a.petition.done = true;
    assert_int_equal(agreement_look(&a, &error), AGREEMENT_SIGNED);
    agreement_end(&a, &follower.fallback);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(the_primary_gets_the_options_and_the_genesis),
        TEST(opening_refuses_what_it_cannot_follow),
        TEST(a_turn_reads_64_heights_and_is_behind_until_the_head),
        TEST(while_it_is_behind_it_syncs_every_1024_heights),
        TEST(a_failed_sync_or_trim_is_reported_and_repeated),
        TEST(heights_before_the_settled_batch_are_released),
        TEST(far_behind_only_the_heights_that_a_restart_wants_are_cached),
        TEST(the_kept_checkpoints_have_the_log_from_the_first_batch),
        TEST(a_halt_ends_the_turn_with_its_error),
        TEST(failures_of_the_node_pass_and_local_ones_do_not),
        TEST(trouble_lasts_until_a_height_or_the_word_that_there_is_none),
        TEST(a_node_that_owes_a_height_is_silent_after_two_seconds),
        TEST(a_chain_without_blocks_is_away_after_half_a_minute),
        TEST(reported_layers_are_used_unless_there_are_configured_ones),
        TEST(catching_up_gives_up_after_its_patience),
        TEST(progress_renews_the_patience_and_the_owner_can_stop),
        TEST(an_address_must_be_in_the_log_and_fit),
        TEST(without_a_coordinator_the_failure_has_advice),
        TEST(an_expired_header_is_replaced_by_a_coordinators),
        TEST(pruned_heights_are_replaced_by_a_checkpoint),
        TEST(a_checkpoint_that_the_log_has_passed_is_not_used),
        TEST(failed_attempts_slow_down_to_two_minutes),
        TEST(a_height_cancels_the_attempt),
        TEST(each_attempt_asks_other_members),
        TEST(an_agreement_fails_by_refusal_or_after_twenty_seconds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
