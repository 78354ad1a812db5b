/* What a coordinator keeps, and what a follower accepts of it: over months of changing validators, and from a coordinator
 * that lies.  Requests are calls into the coordinator's store; test_join.sh has HTTP. */
#include "tests/support/declared_days.h"

#include "statemachine/behind.h"

static struct join_found found;
static void (*lie_in_offer)(struct offer *offer);
static size_t flipped_declaration, flipped_file; /* from the end; 0: none */
static unsigned downloads;
static bool disk_is_full;
static struct dsdn_buffer forged; /* served instead of the declarations, unless it is empty */

/* ---- the requests ---- */

static int read_offer(const struct offer_source *source, struct offer *offer, struct dsdn_error *why)
{
    (void)source, (void)why;
    *offer = (struct offer){.cnt = server.cnt, .has_batch = server.has_batch};
    memcpy(offer->genesis, net.genesis.hash, 32);
    memcpy(offer->batch, server.batch, sizeof offer->batch);
    for (uint32_t i = 0; i < server.cnt; i++) offer->checkpoints[i] = server.kept[server.cnt - 1 - i].offered;
    if (lie_in_offer) lie_in_offer(offer);
    return DSDN_OK;
}

static int served(uint64_t sequence, const char *kind, size_t flipped, struct dsdn_buffer *out, struct dsdn_error *why)
{
    char path[CHECKPOINTS_PATH_CAP];
    checkpoints_path(&server, sequence, kind, path);
    int rc = dsdn_io_read_file(&dsdn_io_system, path, 1 << 20, &out->bytes, &out->len, why);
    if (!rc && flipped) out->bytes[out->len - flipped] ^= 1;
    return rc;
}

static int read_declarations(const struct offer_source *source, uint64_t sequence, struct dsdn_buffer *declarations,
                             struct dsdn_error *why)
{
    (void)source;
    if (forged.len) return dsdn_buffer_add(declarations, forged.bytes, forged.len, why);
    return served(sequence, "declarations", flipped_declaration, declarations, why);
}

static int read_file(const struct offer_source *source, const struct offered_checkpoint *checkpoint, const char *path,
                     struct dsdn_error *why)
{
    struct dsdn_buffer file = {NULL, 0, 0};
    (void)source;
    downloads++;
    if (disk_is_full) return dsdn_fail(why, DSDN_E_NO_SPACE, "the disk is full");
    int rc = served(checkpoint->declared.sequence, "checkpoint", flipped_file, &file, why);
    spew(path, rc ? (const uint8_t *)"" : file.bytes, file.len); /* the real one truncates the file first */
    dsdn_buffer_free(&file);
    return rc;
}

static int set_up(void **state)
{
    (void)state;
    days_open();
    disk_is_full = false;
    lie_in_offer = NULL;
    flipped_declaration = flipped_file = downloads = 0;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    dsdn_buffer_free(&forged);
    days_close();
    return 0;
}

static int fetch(void)
{
    static const struct offer_requests requests = {read_offer, read_declarations, read_file};
    return join_fetch(&(struct offer_source){.requests = &requests}, &follower, download.text, &found, &error);
}

static void gets_day(uint64_t day)
{
    need(fetch());
    assert_true(found.checkpoint);
    assert_int_equal(found.declared.sequence, day * EVERY);
    assert_int_equal(found.header.height, START + day * EVERY);
}

static void is_refused(int code, const char *words)
{
    assert_int_equal(fetch(), code);
    if (!strstr(error.message, words)) fail_msg("no \"%s\" in \"%s\"", words, error.message);
}

/* ---- tests ---- */

static void test_months_of_changing_validators(void **state)
{
    (void)state;
    for (uint64_t day = 1; day < 60; day++) {
        unsigned validators = 7u << day / 10; /* every ten days one of three is replaced */
        pass_day(day, validators, validators);
        if (day % 7 == 0) start_server();
        downloads = 0;
        gets_day(day);
        assert_true(downloads <= 1 + day / 10);
        assert_true(server.cnt <= 3 + day / 10);
    }
}

static void test_thresholds(void **state)
{
    (void)state;
    pass_day(1, 7, 0);
    is_refused(DSDN_E_UNVERIFIED, "only 0 of the 3");
    pass_day(2, 7, 1);
    pass_day(2, 7, 1);
    is_refused(DSDN_E_UNVERIFIED, "only 1 of the 3");
    pass_day(3, 0x3f, 0x38); /* validators that only the checkpoint itself names */
    is_refused(DSDN_E_UNVERIFIED, "only 0 of the 3");
    pass_day(4, 7, 3 | NO_SEQUENCER);
    is_refused(DSDN_E_UNVERIFIED, "only 2 of the 3");
    assert_int_equal(downloads, 0);
    pass_day(5, 7, 3);
    gets_day(5);
    pass_day(6, 7, 7 | NO_SEQUENCER);
    for (uint64_t day = 7; day < 12; day++) pass_day(day, 7, 1); /* the validators are down */
    gets_day(6);
}

static void test_stake_counts(void **state)
{
    struct dsdn_engine *e = state_of_day(1, 15, (const uint64_t[]){70, 10, 10, 10});
    (void)state;
    dsdn_signers_free(&follower.signers);
    need(dsdn_signers_of(dsdn_engine_state(e), &follower.signers, &error));
    dsdn_engine_free(e);
    pass_day(2, 15, 14);
    is_refused(DSDN_E_UNVERIFIED, "only 3 of the 4");
    pass_day(3, 15, 1 | NO_SEQUENCER);
    gets_day(3);
}

static void test_sequencer_alone(void **state)
{
    (void)state;
    follower.signers.cnt = 0;
    pass_day(1, 7, 0);
    gets_day(1);
    flipped_declaration = 1;
    is_refused(DSDN_E_SIGNATURE, "sequencer's signature");
    flipped_declaration = 0;
    follower.signers.sequencer[0] ^= 1;
    is_refused(DSDN_E_UNVERIFIED, "known sequencer key");
}

/* Serves a batch that the sequencer really signed, with one declaration by `key` (NULL: by the sequencer). */
static void serve_batch_with(const struct dsdn_sign_key *key, uint64_t sequence)
{
    struct dsdn_header header = {.sequence = EVERY + 9};
    struct dsdn_view batch;
    bool added;
    memcpy(header.genesis, net.genesis.hash, 32);
    memcpy(header.publisher, net.authority.public_key, 32);
    dsdn_batch_builder_reset(net.builder);
    add_declaration(key, sequence, server.kept[0].offered.declared.root);
    need(dsdn_batch_builder_finish(net.builder, &header, &net.authority, &batch, &error));
    forged.len = 0;
    need(dsdn_declarations_add(&forged, DSDN_DECLARATION_BATCH, batch, &added, &error));
}

/* The sequencer signs batches with anybody's transactions in them. */
static void test_sequencing_is_not_declaring(void **state)
{
    (void)state;
    follower.signers.cnt = 0;
    pass_day(1, 7, 0);
    serve_batch_with(&keys[KEYS - 1], EVERY);
    is_refused(DSDN_E_ROOT, "the sequencer did not declare");
    serve_batch_with(NULL, 2 * EVERY);
    is_refused(DSDN_E_ROOT, "the sequencer did not declare");
    serve_batch_with(NULL, EVERY);
    gets_day(1);
    forged.bytes[forged.len - 1] ^= 1;
    is_refused(DSDN_E_SIGNATURE, "sequencer's signature");
}

/* The failed download has overwritten the checkpoint of the step before it. */
static void test_checkpoint_removed_between_two_steps(void **state)
{
    char path[CHECKPOINTS_PATH_CAP];
    (void)state;
    pass_day(1, 0x38, 0x3f);
    pass_day(2, 0x38, 0x38);
    gets_day(2);
    checkpoints_path(&server, 2 * EVERY, "checkpoint", path);
    assert_int_equal(unlink(path), 0);
    is_refused(DSDN_E_INCOMPLETE, "is no longer served");
}

static void other_root(struct offer *offer) { offer->checkpoints[0].declared.root[0] ^= 1; }
static void other_network(struct offer *offer) { offer->genesis[0] ^= 1; }
static void younger(struct offer *offer) { offer->checkpoints[0].time_ms = follower.now_ms; }
static void other_header(struct offer *offer) { offer->batch[110] ^= 1; }

static void test_lies(void **state)
{
    (void)state;
    pass_day(2, 7, 7);
    flipped_declaration = 1;
    is_refused(DSDN_E_SIGNATURE, "validator's signature");
    flipped_declaration = 0;
    flipped_file = 50;
    is_refused(DSDN_E_CHECKSUM, "is refused");
    flipped_file = 0;
    lie_in_offer = other_root;
    is_refused(DSDN_E_ROOT, "did not declare this root");
    lie_in_offer = other_network;
    is_refused(DSDN_E_WRONG_GENESIS, "another network");
    lie_in_offer = NULL;
    follower.now_ms = 9 * DAY_MS - 1;
    gets_day(2);
    follower.now_ms++;
    is_refused(DSDN_E_UNVERIFIED, "older than seven days");
    lie_in_offer = younger;
    is_refused(DSDN_E_UNVERIFIED, "older than seven days");
}

static void test_neither_back_nor_away(void **state)
{
    (void)state;
    pass_day(2, 7, 7);
    follower.log_end = 2 * EVERY + 1;
    is_refused(DSDN_E_INCOMPLETE, "no checkpoint that is newer");
    follower.log_end--;
    follower.recorded.sequence = follower.computed.sequence = EVERY;
    memset(follower.recorded.root, 7, 32);
    gets_day(2);
    follower.computed.root[0] = 1;
    is_refused(DSDN_E_CHAIN, "does not continue the history");
    follower.computed.root[0] = 0;
    follower.recorded.root[0] = 1;
    is_refused(DSDN_E_CHAIN, "does not continue the history");
}

static void test_header_in_place_of_a_checkpoint_that_does_not_fit(void **state)
{
    (void)state;
    pass_day(2, 7, 7);
    disk_is_full = true;
    is_refused(DSDN_E_NO_SPACE, "the disk is full");
    follower.pruned = false;
    need(fetch());
    assert_true(!found.checkpoint && found.header.height == START + 2 * EVERY + 9);
    lie_in_offer = other_header;
    is_refused(DSDN_E_NO_SPACE, "the disk is full");
}

static void test_header_alone(void **state)
{
    (void)state;
    pass_day(2, 7, 7);
    follower.pruned = false;
    follower.log_end = 2 * EVERY + 1;
    need(fetch());
    assert_true(!found.checkpoint && found.header.height == START + 2 * EVERY + 9);
    lie_in_offer = other_header;
    is_refused(DSDN_E_SIGNATURE, "header is refused");
    lie_in_offer = NULL;
    follower.now_ms = 9 * DAY_MS;
    is_refused(DSDN_E_UNVERIFIED, "is stale");
}

/* The validators of the genesis have all left, and no step leads from them to the present ones. */
static void test_pinned_root_and_named_validators(void **state)
{
    uint8_t named[4][32];
    (void)state;
    pass_day(1, 0x38, 0x38);
    pass_day(2, 0x38, 0x38);
    is_refused(DSDN_E_UNVERIFIED, "only 0 of the 3");
    follower.pinned = server.kept[0].offered.declared;
    gets_day(1);
    assert_true(found.pinned);
    pass_day(8, 0x38, 0x38);
    gets_day(8); /* the pinned one has expired, but names the signers */
    assert_false(found.pinned);
    follower.pinned.root[0] ^= 1;
    is_refused(DSDN_E_UNVERIFIED, "only 0 of the 3");
    for (int i = 0; i < 4; i++) memcpy(named[i], keys[3 + i % 3].public_key, 32);
    need(join_need_validators(&follower, (const uint8_t(*)[32])named, 4, &error));
    gets_day(8);
    assert_int_equal(found.validator_cnt, 3);
}

static void test_modest_store(void **state)
{
    struct dsdn_declared newest;
    (void)state;
    server.modest = true;
    assert_false(checkpoints_newest(&server, &newest));
    for (uint64_t day = 1; day < 7; day++) pass_day(day, 7, day < 4 ? 7 : 1);
    assert_int_equal(server.cnt, 3);
    assert_true(checkpoints_newest(&server, &newest) && newest.sequence == 3 * EVERY);
    pass_day(7, 0x38, 0x3f);
    for (uint64_t day = 8; day < 11; day++) pass_day(day, 0x38, 0x38);
    assert_int_equal(server.cnt, 3);
    gets_day(10);
}

/* A step that exceeds a modest store's room is not kept. */
static void test_modest_steps(void **state)
{
    (void)state;
    for (uint64_t beyond = 0; beyond < 2; beyond++) {
        assert_int_equal(tear_down(NULL) | set_up(NULL), 0);
        server.modest = true;
        pass_day(1, 0x38, 0x3f);
        server.kept[0].offered.bytes = (64 << 20) + beyond;
        for (uint64_t day = 2; day < 4; day++) pass_day(day, 0x38, 0x38);
        assert_int_equal(checkpoints_find(&server, EVERY) == NULL, beyond);
    }
}

static void test_checkpoint_removed_since_it_was_listed(void **state)
{
    char path[CHECKPOINTS_PATH_CAP];
    (void)state;
    pass_day(1, 7, 7);
    pass_day(2, 7, 7);
    checkpoints_path(&server, 2 * EVERY, "declarations", path);
    assert_int_equal(unlink(path), 0);
    gets_day(1);
    follower.height = START + EVERY;
    gets_day(1);
    follower.height = START + 2 * EVERY + 1;
    is_refused(DSDN_E_UNVERIFIED, "ends before the height that is needed");
}

/* A later format is no forgery, so its sender is not banned. */
static void test_unusable_pinned_checkpoints(void **state)
{
    static const struct {
        size_t flipped, len;
        bool forged;
    } cases[] = {{7, 0, false}, {0, 0, true}, {9, 3, true}, {400, 300, true}};
    char path[CHECKPOINTS_PATH_CAP];
    size_t len;
    (void)state;
    pass_day(1, 7, 7);
    follower.pinned = server.kept[0].offered.declared;
    follower.signers.genesis[0] ^= 1;
    lie_in_offer = other_network;
    is_refused(DSDN_E_CHAIN, "another batch or network");
    checkpoints_path(&server, EVERY, "checkpoint", path);
    uint8_t *bytes = slurp(path, &len);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        bytes[cases[i].flipped] ^= 8;
        spew(path, bytes, cases[i].len ? cases[i].len : len);
        bytes[cases[i].flipped] ^= 8;
        assert_true(fetch() && !found.checkpoint);
        assert_int_equal(found.forged, cases[i].forged);
    }
    free(bytes);
    assert_int_equal(unlink(path), 0);
    is_refused(DSDN_E_NOT_FOUND, "is refused");
}

static void test_pinned_root_of_another_batch(void **state)
{
    char from[CHECKPOINTS_PATH_CAP], to[CHECKPOINTS_PATH_CAP];
    (void)state;
    pass_day(1, 7, 7);
    checkpoints_path(&server, EVERY, "checkpoint", from);
    for (uint64_t sequence = EVERY - 1; sequence <= EVERY + 1; sequence += 2) {
        checkpoints_path(&server, sequence, "checkpoint", to);
        assert_int_equal(link(from, to), 0);
        server.kept[0].offered.declared.sequence = sequence;
        follower.pinned = server.kept[0].offered.declared;
        is_refused(DSDN_E_CHAIN, "another batch or network");
    }
}

static void test_header_must_be_ahead_of_the_log(void **state)
{
    (void)state;
    pass_day(1, 7, 7);
    follower.computed.sequence = EVERY + 5; /* a root that the checkpoint does not record */
    follower.computed.root[0] = 1;
    gets_day(1);
    follower.pruned = false;
    follower.log_end = EVERY + 9;
    need(fetch());
    follower.log_end++;
    is_refused(DSDN_E_UNVERIFIED, "is stale");
    server.has_batch = false;
    is_refused(DSDN_E_INCOMPLETE, "no checkpoint that is newer");
}

static void test_damaged_and_misnamed_files_are_not_offered(void **state)
{
    char path[CHECKPOINTS_PATH_CAP], other[CHECKPOINTS_PATH_CAP];
    (void)state;
    pass_day(1, 7, 7);
    checkpoints_path(&server, EVERY, "checkpoint", path);
    checkpoints_path(&server, EVERY - 1, "checkpoint", other);
    assert_int_equal(link(path, other), 0);
    checkpoints_path(&server, 2 * EVERY, "checkpoint", other);
    spew(other, (const uint8_t *)"torn", 4);
    start_server();
    assert_int_equal(server.cnt, 1);
    server.data = "/dev/null";
    assert_int_not_equal(checkpoints_open(&server, NULL), 0);
}

/* ---- a server with a real log, which it reads far behind ---- */

enum { PERIOD = 4, DELAY = 9, TERM = 20, TERMS = 4, LAST_HEIGHT = START + (TERM * TERMS) };

static struct fol reader;
static uint64_t nonces[KEYS];
static uint8_t declared_roots[TERM * TERMS][32];

static void add_signed(int author, uint32_t event, const uint8_t *payload, uint32_t len)
{
    need(dsdn_batch_builder_begin(net.builder, DSDN_BUNDLE_POOL, keys[author].public_key, ++nonces[author], 0, &error));
    need(dsdn_batch_builder_event(net.builder, dsdn_event_table.events[event].type, 1, payload, len, &error));
    need(dsdn_batch_builder_end(net.builder, net.genesis.hash, &keys[author], &error));
}

/* Set n has the keys n to n + 2, so a newcomer gets from each set only to the next. */
static void change_quorum(int set)
{
    const uint32_t event = dsdn_EVENT_quorum_validator_set_declared;
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    struct dsdn_sign_key sorted[3] = {keys[set], keys[set + 1], keys[set + 2]};
    uint8_t members[3][32], approval[96] = {0}, payload[512], digest[32];
    uint32_t len;
    qsort(sorted, 3, sizeof *sorted, by_key);
    for (int i = 0; i < 3; i++) memcpy(members[i], sorted[i].public_key, 32);
    const struct dsdn_ev_quorum_validator_set_declared e = {
        .set_id = (uint32_t)set, .members = {members[0], 3, sizeof members}, .threshold_pct = 67, .approvals = {approval, 1, sizeof approval}};
    memcpy(approval, keys[set + 1].public_key, 32);
    need(dsdn_event_encode(desc, 1, &e, payload, sizeof payload, &len, &error));
    need(dsdn_embedded_message(desc, 1, "approvals", net.genesis.hash, keys[set].public_key, nonces[set] + 1, payload, len, digest, &error));
    dsdn_sign(&keys[set + 1], digest, approval + 32);
    need(dsdn_event_encode(desc, 1, &e, payload, sizeof payload, &len, &error));
    add_signed(set, event, payload, len);
}

static void declare_and_change(struct net *n)
{
    const int sequence = n->node_cnt, set = sequence / TERM, declared = sequence - DELAY;
    uint8_t payload[40];
    if (set && sequence % TERM == 0) change_quorum(set);
    if (declared <= 0 || declared % PERIOD) return;
    dsdn_store64(payload, (uint64_t)declared);
    memcpy(payload + 8, declared_roots[declared], 32);
    add_declaration(NULL, (uint64_t)declared, declared_roots[declared]);
    for (int i = set; i < set + 3; i++) add_signed(i, dsdn_EVENT_checkpoint_declared, payload, sizeof payload);
}

static void tell_server(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *batch)
{
    (void)self;
    checkpoints_applied(&server, dsdn_engine_state(e), batch);
}

static void start_far_behind(void)
{
    start_server();
    fol_start(&reader);
    server.follow = reader.f;
    dsdn_follow_fall_behind(reader.f, LAST_HEIGHT + 1000, NULL);
}

static void stop_reader(void)
{
    need(dsdn_follow_sync(reader.f, &error));
    checkpoints_close(&server);
    fol_stop(&reader);
}

static void post_terms(void)
{
    struct dsdn_roots roots;
    memset(nonces, 0, sizeof nonces);
    for (int tip = GENESIS; net.now < LAST_HEIGHT;) {
        tip = net_make(&net, &(struct net_batch){.parent = tip, .origin = net.now, .fill = declare_and_change});
        need(dsdn_engine_root(net_state(&net, tip), 1, &roots, &error));
        memcpy(declared_roots[tip], roots.state, 32);
        net_block(&net, net.now + 1);
        net_post(&net, tip, false);
    }
    assert_int_equal(dsdn_head(dsdn_engine_state(net.engine))->quorum_set, TERMS - 1);
}

/* It is restarted every `stride` heights. */
static void test_steps_of_a_server_that_was_far_behind(void **state)
{
    static const uint64_t strides[] = {LAST_HEIGHT, 7, 1};
    (void)state;
    for (size_t i = 0; i < sizeof strides / sizeof *strides; i++) {
        days_parameters = (const struct net_parameter[]){{"attest_every", PERIOD}, {NULL, 0}};
        assert_int_equal(tear_down(NULL) | set_up(NULL), 0);
        days_parameters = NULL;
        post_terms();
        reader = (struct fol){.net = &net, .dir = sub(&data, "log")};
        reader.options = (struct dsdn_follow_options){.catalogue = &dsdn_catalogue, .dir = reader.dir.text, .applied = tell_server,
                                                      .genesis = {net.genesis.bytes, net.genesis.len},
                                                      .attested = true, .attests = true, .checkpoint_small = 1};
        start_far_behind();
        for (uint64_t height = START + strides[i]; height < LAST_HEIGHT; height += strides[i]) {
            fol_read(&reader, height);
            stop_reader();
            start_far_behind();
        }
        fol_read(&reader, LAST_HEIGHT);
        need(dsdn_follow_draw_near(reader.f, &error));
        checkpoints_draw_near(&server);
        stop_reader();
        follower.now_ms = LAST_HEIGHT * BLOCK_MS;
        need(fetch());
        assert_true(found.checkpoint && !found.pinned);
        assert_int_equal(found.declared.sequence, (TERM * TERMS - 1 - DELAY) / PERIOD * PERIOD);
        assert_memory_equal(found.declared.root, declared_roots[found.declared.sequence], 32);
        assert_int_equal(downloads, TERMS - 1);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {TEST(test_months_of_changing_validators),
                                       TEST(test_steps_of_a_server_that_was_far_behind),
                                       TEST(test_thresholds),
                                       TEST(test_stake_counts),
                                       TEST(test_sequencer_alone),
                                       TEST(test_sequencing_is_not_declaring),
                                       TEST(test_checkpoint_removed_between_two_steps),
                                       TEST(test_lies),
                                       TEST(test_neither_back_nor_away),
                                       TEST(test_header_in_place_of_a_checkpoint_that_does_not_fit),
        TEST(test_header_alone),
                                       TEST(test_pinned_root_and_named_validators),
                                       TEST(test_modest_store),
                                       TEST(test_modest_steps),
                                       TEST(test_checkpoint_removed_since_it_was_listed),
                                       TEST(test_unusable_pinned_checkpoints),
                                       TEST(test_pinned_root_of_another_batch),
                                       TEST(test_header_must_be_ahead_of_the_log),
                                       TEST(test_damaged_and_misnamed_files_are_not_offered)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
