/* What a coordinator keeps, and what a follower accepts of it: over months of changing validators, and from a coordinator
 * that lies.  Requests are calls into the coordinator's store; test_join.sh has HTTP. */
#include "tests/support/follow_util.h"

#include "services/host/checkpoints.h"
#include "services/host/join_fetch.h"
#include "statemachine/checkpoint.h"

#include <sys/stat.h>

enum { KEYS = 8, EVERY = 1000, NO_SEQUENCER = 1 << KEYS };
#define DAY_MS 86400000ull

static struct net net;
static struct dsdn_sign_key keys[KEYS]; /* the first three are the quorum of the genesis */
static struct path data, download;
static struct dsdn_lines lines = {.fd = -1};
static struct checkpoints server;
static struct join_need follower;
static struct join_found found;
static void (*lie_in_offer)(struct offer *offer);
static size_t flipped_declaration, flipped_file; /* from the end; 0: none */
static unsigned downloads;
static struct dsdn_buffer forged; /* served instead of the declarations, unless it is empty */

/* ---- the requests ---- */

int offer_read(const struct offer_source *source, struct offer *offer, struct dsdn_error *why)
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

int offer_declarations(const struct offer_source *source, uint64_t sequence, struct dsdn_buffer *declarations,
                       struct dsdn_error *why)
{
    (void)source;
    if (forged.len) return dsdn_buffer_add(declarations, forged.bytes, forged.len, why);
    return served(sequence, "declarations", flipped_declaration, declarations, why);
}

int offer_download(const struct offer_source *source, const struct offered_checkpoint *checkpoint, const char *path,
                   struct dsdn_error *why)
{
    struct dsdn_buffer file = {NULL, 0, 0};
    (void)source;
    downloads++;
    int rc = served(checkpoint->declared.sequence, "checkpoint", flipped_file, &file, why);
    spew(path, rc ? (const uint8_t *)"" : file.bytes, file.len); /* the real one truncates the file first */
    dsdn_buffer_free(&file);
    return rc;
}

/* ---- the network: one checkpoint a day ---- */

/* validators: bits of `keys`; stakes: NULL for none. */
static struct dsdn_engine *state_of_day(uint64_t day, unsigned validators, const uint64_t *stakes)
{
    struct dsdn_engine *e;
    need(dsdn_engine_new(&dsdn_catalogue, NULL, &e, &error));
    need(dsdn_engine_genesis(e, net.genesis.bytes, net.genesis.len, &error));
    struct dsdn_state *s = dsdn_engine_state_for_restore(e);
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(s, 0);
    head->sequence = day * EVERY + 1;
    head->origin_height = START + day * EVERY;
    head->time_ms = head->origin_time = day * DAY_MS;
    need(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_validator], KEYS, &error));
    for (int i = 0; i < KEYS; i++) {
        if (!(validators >> i & 1)) continue;
        struct dsdn_sys_row_validator *v = dsdn_sys_validator_edit(s, dsdn_sys_validator_insert(s, keys[i].public_key));
        v->status = 1;
        v->stake = stakes ? stakes[i] : 0;
    }
    uint8_t first[40] = {0};
    dsdn_store64_be(first, EVERY);
    need(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_attestation], 1, &error));
    if (day > 1) memset(dsdn_sys_attestation_edit(s, dsdn_sys_attestation_insert(s, first))->root, 7, 32);
    dsdn_state_settle(s);
    return e;
}

static void add_declaration(const struct dsdn_sign_key *key, uint64_t sequence, const uint8_t root[32])
{
    uint8_t payload[40];
    dsdn_store64(payload, sequence);
    memcpy(payload + 8, root, 32);
    need(dsdn_batch_builder_begin(net.builder, key ? DSDN_BUNDLE_POOL : DSDN_BUNDLE_AUTHORITY, key ? key->public_key : NULL,
                                  key ? sequence : 0, 0, &error));
    need(dsdn_batch_builder_event(net.builder, 0x0003, 1, payload, sizeof payload, &error));
    need(dsdn_batch_builder_end(net.builder, net.genesis.hash, key, &error));
}

/* The coordinator writes that day's checkpoint and applies a batch with declarations by `signers` and the sequencer. */
static void pass_day(uint64_t day, unsigned validators, unsigned signers)
{
    struct dsdn_engine *e = state_of_day(day, validators, NULL);
    struct dsdn_checkpoint_info info;
    struct dsdn_view batch;
    struct dsdn_header header = {.sequence = day * EVERY + 9, .origin = {START + day * EVERY + 9, day * DAY_MS, {1}}};
    char name[64];
    snprintf(name, sizeof name, "log/checkpoints/%012llu.checkpoint", (unsigned long long)day * EVERY);
    need(dsdn_checkpoint_write(e, (struct dsdn_view){net.genesis.bytes, net.genesis.len}, 1, &dsdn_io_system,
                               sub(&data, name).text, &info, &error));
    dsdn_batch_builder_reset(net.builder);
    if (!(signers & NO_SEQUENCER)) add_declaration(NULL, day * EVERY, info.roots.state);
    for (int i = 0; i < KEYS; i++)
        if (signers >> i & 1) add_declaration(&keys[i], day * EVERY, info.roots.state);
    memcpy(header.genesis, net.genesis.hash, 32);
    memcpy(header.publisher, net.authority.public_key, 32);
    need(dsdn_batch_builder_finish(net.builder, &header, &net.authority, &batch, &error));
    need(dsdn_prepare(&net.prepared, &dsdn_catalogue, dsdn_engine_seed(e), batch.bytes, batch.len, &error));
    checkpoints_applied(&server, dsdn_engine_state(e), &net.prepared);
    dsdn_engine_free(e);
    follower.now_ms = day * DAY_MS + 1;
}

static void start_server(void)
{
    server = (struct checkpoints){.data = data.text, .genesis = &net.genesis, .lines = &lines};
    need(checkpoints_open(&server, &error));
}

static int set_up(void **state)
{
    (void)state;
    net_open(&net, true, NULL);
    for (int i = 0; i < KEYS; i++) key_make(&keys[i], (uint8_t)(40 + i));
    memcpy(keys, net.member, sizeof net.member);
    data = scratch_make();
    download = sub(&data, "download");
    assert_int_equal(mkdir(sub(&data, "log").text, 0700) | mkdir(sub(&data, "log/checkpoints").text, 0700), 0);
    start_server();
    follower = (struct join_need){.catalogue = &dsdn_catalogue, .height = START, .pruned = true};
    need(dsdn_signers_of(dsdn_engine_state(net_state(&net, GENESIS)), &follower.signers, &error));
    lie_in_offer = NULL;
    flipped_declaration = flipped_file = downloads = 0;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    dsdn_signers_free(&follower.signers);
    dsdn_buffer_free(&forged);
    scratch_remove(&data);
    net_close(&net);
    return 0;
}

static int fetch(void)
{
    return join_fetch(&(struct offer_source){.url = ""}, &follower, download.text, &found, &error);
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
                                       TEST(test_header_alone)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
