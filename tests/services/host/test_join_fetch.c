/* What a coordinator keeps, and what a follower accepts of it: over months of changing validators, and from a coordinator
 * that lies.  Requests are calls into the coordinator's store; test_join.sh has HTTP. */
#include "tests/support/declared_days.h"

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

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {TEST(test_months_of_changing_validators),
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
