/* Certified catalogues and stateless checks, on a variant of the neutral catalogue: NodeRegistered in a zone other than 0 makes
 * that node the only member of the quorum set, and the check refuses a capacity of 13. */
#include "tests/support/engine_util.h"
#include "tests/support/scratch.h"

#include "log/archive.h"
#include "log/store.h"
#include "roles/fixture/fixture_story.h"
#include "roles/neutral/neutral.h"
#include "statemachine/checkpoint.h"
#include "statemachine/quorum.h"
#include "statemachine/replay.h"

#include <semaphore.h>

enum { MEMBERS = 4, BAD_CAPACITY = 13, REGISTERED = neutral_EVENT_node_registered };
enum { VERIFY = DSDN_CHECK_BODY | DSDN_CHECK_SIGNATURES };

static struct dsdn_catalogue variant;
static struct dsdn_reducer reducers[DSDN_EVENTS_MAX];
static unsigned checks_run;

enum { WAITS = 14, RELEASES }; /* capacities that order the checks of two threads */
static sem_t released;

static bool prepare_registered(struct dsdn_op *op, const struct dsdn_hash_key *key, uint32_t *reserve)
{
    reserve[dsdn_sys_TABLE_quorum_member]++;
    return neutral_catalogue.reducers[REGISTERED].prepare(op, key, reserve);
}

static dsdn_outcome reduce_registered(struct dsdn_context *c, const uint8_t *payload, uint32_t len, uint8_t version)
{
    struct neutral_ev_node_registered e = {0};
    assert_true(neutral_decode_node_registered(payload, payload + len, version, &e));
    if (e.zone) dsdn_quorum_replace(c->state, e.zone, e.node, 1);
    return neutral_catalogue.reducers[REGISTERED].apply(c, payload, len, version);
}

static int check(const uint8_t genesis[32], uint16_t type, uint8_t version, const uint8_t *payload, uint32_t len,
                 struct dsdn_error *error)
{
    struct neutral_ev_node_registered e;
    __atomic_add_fetch(&checks_run, 1, __ATOMIC_RELAXED);
    if (dsdn_zero32(genesis) || type != 0x1F01 || !neutral_decode_node_registered(payload, payload + len, version, &e))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the check was given the wrong event");
    if (e.capacity == RELEASES) sem_post(&released);
    if (e.capacity == WAITS) return sem_wait(&released), dsdn_fail(error, DSDN_E_TIME, "a late failure");
    return e.capacity == BAD_CAPACITY ? dsdn_fail(error, DSDN_E_SIGNATURE, "a bad capacity") : DSDN_OK;
}

static int make_variant(void **unused)
{
    (void)unused;
    variant = neutral_catalogue;
    memcpy(reducers, variant.reducers, variant.events->event_cnt * sizeof *reducers);
    reducers[REGISTERED].prepare = prepare_registered;
    reducers[REGISTERED].apply = reduce_registered;
    variant.reducers = reducers;
    variant.version = DSDN_PROTOCOL(3, 0, 0);
    variant.certified = true;
    variant.check = check;
    return dsdn_sign_self_test(NULL);
}

/* ---- a certified log ---- */

struct world {
    struct log log;
    uint8_t certificate[512];
    size_t certificate_len;
    struct dsdn_archive_writer *archive;
    struct dsdn_store *store;
    struct path dir, archive_path, store_path;
};

static void world_open(struct world *w, uint8_t version)
{
    struct log *l = &w->log;
    *w = (struct world){.dir = scratch_make()};
    log_open(l, &(struct log_options){.catalogue = &variant, .members = MEMBERS, .version = version});
    snprintf(w->archive_path.text, PATH_MAX, "%.4000s/log.arc", w->dir.text);
    snprintf(w->store_path.text, PATH_MAX, "%.4000s/log", w->dir.text);
    struct dsdn_view genesis = {l->genesis.bytes, l->genesis.len};
    struct dsdn_store_options write = {.write = true};
    log_must(l, dsdn_archive_create(&dsdn_io_system, w->archive_path.text, &(struct dsdn_archive_options){.genesis = genesis},
                                    &w->archive, &l->error));
    log_must(l, dsdn_store_create(w->store_path.text, &write, genesis, l->genesis.hash, NULL, &l->error));
    log_must(l, dsdn_store_open(w->store_path.text, &write, &w->store, NULL, &l->error));
}

static void world_finish(struct world *w)
{
    log_must(&w->log, dsdn_archive_finish(w->archive, NULL, &w->log.error));
    log_must(&w->log, dsdn_store_sync(w->store, &w->log.error));
}

static void world_close(struct world *w)
{
    dsdn_archive_writer_close(w->archive);
    dsdn_store_close(w->store);
    log_close(&w->log);
    scratch_remove(&w->dir);
}

/* One bundle of `cnt` events. */
static void put_bundle(struct log *l, const uint8_t node[32], uint32_t zone, uint64_t capacity, unsigned cnt)
{
    struct neutral_ev_node_registered e = {.node = node, .zone = zone, .capacity = capacity};
    log_bundle(l, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0);
    while (cnt--) log_event(l, REGISTERED, 1, &e);
    log_end(l);
}

/* Finishes and prepares the batch.  The first `signers` members sign it. */
static void seal(struct world *w, unsigned signers)
{
    struct log *l = &w->log;
    struct dsdn_view view;
    uint8_t message[32], signatures[MEMBERS][64];
    const uint8_t *signed_by[MEMBERS] = {0};
    uint32_t set = dsdn_head(log_state(l))->quorum_set;
    memset(l->next.publisher, 0, 32);
    log_must(l, dsdn_batch_builder_finish(l->builder, &l->next, NULL, &view, &l->error));
    log_must(l, dsdn_prepare(&l->prepared, &variant, dsdn_engine_seed(l->engine), view.bytes, view.len, &l->error));
    dsdn_certificate_message(l->genesis.hash, set, l->next.sequence, l->prepared.batch.hash, message);
    for (unsigned i = 0; i < signers; i++) {
        dsdn_sign(&l->members[i], message, signatures[i]);
        signed_by[i] = signatures[i];
    }
    w->certificate_len = dsdn_certificate_encode(set, signed_by, l->member_cnt, w->certificate, sizeof w->certificate);
}

static int judge(struct world *w)
{
    struct dsdn_certificate certificate;
    assert_int_equal(dsdn_certificate_decode(w->certificate, w->certificate_len, &certificate, NULL), DSDN_OK);
    return dsdn_engine_judge(w->log.engine, &w->log.prepared, &certificate, &w->log.error);
}

/* Stores and applies the sealed batch, valid or not. */
static void keep(struct world *w)
{
    struct log *l = &w->log;
    const struct dsdn_batch *b = &l->prepared.batch;
    if (w->certificate_len)
        log_must(l, dsdn_archive_append_blob(w->archive, DSDN_ARCHIVE_CERTIFICATE, b->header.sequence, w->certificate,
                                             w->certificate_len, &l->error));
    log_must(l, dsdn_archive_append(w->archive, b->bytes, b->len, &l->error));
    log_must(l, dsdn_store_append_certified(w->store, (struct dsdn_view){w->certificate, w->certificate_len}, b->bytes, b->len,
                                            b->header.sequence, b->hash, l->prepared.op_cnt, 0, &l->error));
    log_must(l, dsdn_engine_apply(l->engine, &l->prepared, &l->error));
    log_begin(l);
}

/* A batch that makes a new key the whole quorum set. */
static void hand_over(struct world *w, uint32_t epoch)
{
    struct log *l = &w->log;
    struct dsdn_sign_key heir = key_of((uint8_t)epoch);
    put_bundle(l, heir.public_key, epoch, 1, 1);
    put_bundle(l, heir.public_key, 0, 1, 1);
    seal(w, l->member_cnt);
    assert_int_equal(judge(w), DSDN_OK);
    keep(w);
    assert_int_equal(l->prepared.outcomes[1], DSDN_OUTCOME_OK); /* the batch goes on after the change */
    l->members[0] = heir;
    l->member_cnt = 1;
}

enum container { DIRECTORY, ARCHIVE, STREAM, CONTAINERS };

/* Replays into `e`, or from genesis if it is NULL.  After a success the root must be that of the world. */
static int replay(struct world *w, enum container container, struct dsdn_engine *e, unsigned jobs, uint32_t checks)
{
    struct log *l = &w->log;
    struct dsdn_source *source;
    struct dsdn_replay_result result;
    struct dsdn_roots roots, wanted;
    int fd = open(w->archive_path.text, O_RDONLY);
    log_must(l, container == DIRECTORY ? dsdn_store_source(w->store, &source, &l->error)
                : container == ARCHIVE ? dsdn_archive_open(&dsdn_io_system, w->archive_path.text, 0, &source, &l->error)
                                       : dsdn_archive_open_stream(fd, "stream", &source, &l->error));
    if (e) {
        log_must(l, dsdn_source_seek(source, dsdn_head(dsdn_engine_state(e))->sequence, &l->error));
    } else {
        log_must(l, dsdn_engine_new(&variant, NULL, &e, &l->error));
        log_must(l, dsdn_engine_genesis(e, l->genesis.bytes, l->genesis.len, &l->error));
    }
    checks_run = 0;
    l->error = (struct dsdn_error)DSDN_ERROR_INIT;
    int rc = dsdn_replay(e, source, &(struct dsdn_replay_options){.jobs = jobs, .skip = ~checks}, &result, &l->error);
    log_must(l, dsdn_engine_root(e, 1, &roots, NULL));
    log_must(l, dsdn_engine_root(l->engine, 1, &wanted, NULL));
    assert_int_equal(dsdn_equal32(roots.state, wanted.state), rc == DSDN_OK);
    dsdn_source_close(source);
    dsdn_engine_free(e);
    close(fd);
    return rc;
}

/* ---- tests ---- */

static void test_a_batch_needs_a_certificate_and_no_publisher(void **unused)
{
    (void)unused;
    struct world w;
    struct log *l = &w.log;
    world_open(&w, 2);
    log_expect(l, DSDN_E_AUTHORITY); /* signed by the coordinator of the genesis */

    seal(&w, 3);
    assert_int_equal(judge(&w), DSDN_OK);
    assert_int_equal(dsdn_prepare_signatures(&l->prepared, true, 0, UINT32_MAX, NULL, NULL), DSDN_OK);
    assert_int_equal(log_judge(l), DSDN_E_AUTHORITY);
    w.certificate[w.certificate_len - 1] ^= 1;
    assert_int_equal(judge(&w), DSDN_E_SIGNATURE);
    seal(&w, 2);
    assert_int_equal(judge(&w), DSDN_E_SIGNATURE);

    seal(&w, 3);
    ((uint8_t *)l->prepared.batch.signature)[63] = 1;
    assert_int_equal(judge(&w), DSDN_E_AUTHORITY);
    l->next.committee_epoch = 1;
    seal(&w, 3);
    assert_int_equal(judge(&w), DSDN_E_AUTHORITY);
    world_close(&w);
}

static void test_a_genesis_needs_a_quorum_and_no_da_layer(void **unused)
{
    (void)unused;
    static const struct log_options wrong[] = {{.members = 0}, {.members = 1, .primary = true}};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        struct log l = {.authority = key_of(200), .member_cnt = wrong[i].members};
        log_genesis(&l, &wrong[i]);
        log_must(&l, dsdn_engine_new(&variant, NULL, &l.engine, &l.error));
        assert_int_equal(dsdn_engine_genesis(l.engine, l.genesis.bytes, l.genesis.len, NULL), DSDN_E_MALFORMED);
        log_close(&l);
    }
}

static void test_only_the_new_quorum_set_counts(void **unused)
{
    (void)unused;
    for (uint8_t version = 2; version <= 3; version++) {
        struct world w;
        struct log *l = &w.log;
        uint8_t members[MEMBERS * 32];
        world_open(&w, version);
        struct dsdn_sign_key old = l->members[0];
        assert_int_equal(dsdn_quorum_members(log_state(l), members, MEMBERS), MEMBERS);
        hand_over(&w, 7);
        assert_int_equal(dsdn_quorum_members(log_state(l), members, MEMBERS), 1);
        assert_memory_equal(members, l->members[0].public_key, 32);
        assert_int_equal(log_state(l)->tables[dsdn_sys_TABLE_quorum_member].live_cnt, 1);
        assert_int_equal(l->next.committee_epoch, 7);
        seal(&w, 1);
        assert_int_equal(judge(&w), DSDN_OK);
        dsdn_store32(w.certificate, 0);
        assert_int_equal(judge(&w), DSDN_E_AUTHORITY);
        l->members[0] = old;
        seal(&w, 1);
        assert_int_equal(judge(&w), DSDN_E_SIGNATURE);
        world_close(&w);
    }
}

static void test_every_container_verifies_from_genesis_and_from_a_checkpoint(void **unused)
{
    (void)unused;
    enum { BATCHES = 60, EVENTS = 400 }; /* more than one frame of an archive */
    struct world w;
    struct log *l = &w.log;
    struct path checkpoint;
    struct dsdn_checkpoint_info info;
    world_open(&w, 2);
    snprintf(checkpoint.text, PATH_MAX, "%.4000s/checkpoint", w.dir.text);
    for (unsigned i = 0; i < BATCHES; i++) {
        if (i == 2 || i == 50) hand_over(&w, i);
        if (i == 30)
            log_must(l, dsdn_checkpoint_write(l->engine, (struct dsdn_view){l->genesis.bytes, l->genesis.len}, 1, &dsdn_io_system,
                                              checkpoint.text, &info, &l->error));
        put_bundle(l, l->genesis.hash, 0, 100 + i, EVENTS);
        seal(&w, l->member_cnt);
        keep(&w);
    }
    struct dsdn_archive_info archive;
    log_must(l, dsdn_archive_finish(w.archive, &archive, &l->error));
    log_must(l, dsdn_store_sync(w.store, &l->error));
    assert_true(archive.frames > 1);
    for (enum container container = DIRECTORY; container < CONTAINERS; container++) {
        struct dsdn_engine *e;
        log_must(l, replay(&w, container, NULL, 1 + container, VERIFY));
        assert_int_equal(checks_run, BATCHES * EVENTS + 4);
        log_must(l, dsdn_checkpoint_restore(&variant, &(struct dsdn_checkpoint_options){.threads = 1, .skip_verify = true}, &dsdn_io_system, checkpoint.text,
                                            &e, NULL, &l->error));
        log_must(l, replay(&w, container, e, 2, VERIFY));
    }
    world_close(&w);
}

static void test_a_missing_or_weak_certificate_stops_verification(void **unused)
{
    (void)unused;
    for (unsigned signers = 0; signers <= 2; signers += 2) {
        struct world w;
        world_open(&w, 2);
        for (unsigned i = 0; i < 3; i++) {
            put_bundle(&w.log, w.log.genesis.hash, 0, 1, 10);
            seal(&w, i ? signers : 3);
            keep(&w);
        }
        world_finish(&w);
        for (enum container container = DIRECTORY; container < CONTAINERS; container++) {
            assert_int_equal(replay(&w, container, NULL, 2, VERIFY), signers ? DSDN_E_SIGNATURE : DSDN_E_INCOMPLETE);
            assert_int_equal(w.log.error.sequence, 1);
            assert_int_equal(checks_run, 10); /* none from that batch on */
            assert_int_equal(replay(&w, container, NULL, 2, DSDN_CHECK_BODY), DSDN_OK);
        }
        world_close(&w);
    }
}

static void test_the_first_failed_check_is_reported_and_only_when_verifying(void **unused)
{
    (void)unused;
    struct world w;
    struct log *l = &w.log;
    world_open(&w, 2);
    for (unsigned i = 0; i < 20; i++) put_bundle(l, l->genesis.hash, 0, i == 11 || i == 17 ? BAD_CAPACITY : 1, 100);
    seal(&w, 3);
    assert_int_equal(dsdn_prepare_signatures(&l->prepared, false, 0, 11, NULL, NULL), DSDN_OK);
    assert_int_equal(dsdn_prepare_signatures(&l->prepared, true, 0, UINT32_MAX, NULL, NULL), DSDN_E_SIGNATURE);
    keep(&w);
    world_finish(&w);
    for (unsigned jobs = 1; jobs <= 4; jobs++) {
        assert_int_equal(replay(&w, ARCHIVE, NULL, jobs, VERIFY), DSDN_E_SIGNATURE);
        assert_string_equal(l->error.message, "a bad capacity");
        assert_int_equal(l->error.bundle, 11);
        assert_int_equal(l->error.event, 0);
        assert_int_equal(replay(&w, ARCHIVE, NULL, jobs, DSDN_CHECK_BODY), DSDN_OK);
        assert_int_equal(checks_run, 0);
    }
    world_close(&w);
}

static void test_stories_get_their_certificates(void **unused)
{
    (void)unused;
    static const char text[] = "title certified\nwhy test\ncatalogue neutral\nprofile 0102 u16:3\nprotocol 2.0.0\n"
                               "keys a b c heir\nquorum a b c\n"
                               "batch name=first\n"
                               "batch certificate=a refused=SIGNATURE\n"
                               "batch refused=SIGNATURE at=0.0\nauthority\nevent NodeRegistered {\"node\": \"$a\", \"capacity\": 13}\n"
                               "batch time=9\nauthority\nevent NodeRegistered {\"node\": \"$heir\", \"zone\": 5}\n"
                               "batch certificate=0:a,b,c refused=AUTHORITY\n"
                               "batch epoch=0 refused=AUTHORITY\n"
                               "batch\nexpect head {\"quorum_set\": 5, \"committee_epoch\": 5, \"time_ms\": \"@10\"}\n"
                               "rollback first\n"
                               "batch\nexpect head {\"quorum_set\": 0, \"time_ms\": 1}\n";
    struct dsdn_story story = {0};
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (dsdn_story_compile(&story, &variant, text, sizeof text - 1, &error) || dsdn_story_ways(&story, &(struct dsdn_fixture_result){0}, &error))
        fail_msg("%s", error.message);
    assert_int_equal(story.genesis.event.profile.len, 4);
    assert_memory_equal(story.genesis.event.profile.bytes, "\1\2\3\0", 4);
    dsdn_story_close(&story);
}

/* The certificate of a later batch is verified ahead of its turn, while the old set is still in force. */
static void test_a_replay_refuses_a_certificate_of_the_replaced_set(void **unused)
{
    (void)unused;
    struct world w;
    struct log *l = &w.log;
    world_open(&w, 2);
    struct dsdn_sign_key old = l->members[0];
    hand_over(&w, 7);
    l->members[0] = old;
    l->member_cnt = MEMBERS;
    dsdn_sys_head_edit(dsdn_engine_state_for_restore(l->engine), 0)->quorum_set = 0;
    put_bundle(l, l->genesis.hash, 0, 1, 1);
    seal(&w, MEMBERS);
    keep(&w);
    world_finish(&w);
    assert_int_equal(replay(&w, ARCHIVE, NULL, 1, VERIFY), DSDN_E_AUTHORITY);
    assert_int_equal(l->error.sequence, 1);
    world_close(&w);
}

static void test_one_good_certificate_among_several_is_enough(void **unused)
{
    (void)unused;
    struct world w;
    struct log *l = &w.log;
    world_open(&w, 2);
    for (unsigned signers = 2; signers <= 3; signers++) {
        seal(&w, signers);
        log_must(l, dsdn_archive_append_blob(w.archive, DSDN_ARCHIVE_CERTIFICATE, 0, w.certificate,
                                             w.certificate_len, &l->error));
    }
    seal(&w, 1);
    keep(&w);
    world_finish(&w);
    assert_int_equal(replay(&w, ARCHIVE, NULL, 1, VERIFY), DSDN_OK);
    assert_int_equal(replay(&w, DIRECTORY, NULL, 1, VERIFY), DSDN_E_SIGNATURE); /* it has only the last */
    world_close(&w);
}

static void test_publisher_and_signature_must_each_be_zero(void **unused)
{
    (void)unused;
    struct world w;
    world_open(&w, 2);
    seal(&w, 3);
    w.log.prepared.batch.header.publisher[0] = 1;
    assert_int_equal(judge(&w), DSDN_E_AUTHORITY);
    seal(&w, 3);
    ((uint8_t *)w.log.prepared.batch.signature)[0] = 1;
    assert_int_equal(judge(&w), DSDN_E_AUTHORITY);
    world_close(&w);
}

static int verify_with(struct world *w, struct dsdn_replay_options options, struct dsdn_replay_result *result)
{
    struct log *l = &w->log;
    struct dsdn_source *source;
    struct dsdn_engine *e;
    log_must(l, dsdn_store_source(w->store, &source, &l->error));
    log_must(l, dsdn_engine_new(&variant, NULL, &e, &l->error));
    log_must(l, dsdn_engine_genesis(e, l->genesis.bytes, l->genesis.len, &l->error));
    checks_run = 0;
    int rc = dsdn_replay(e, source, &options, result, &l->error);
    dsdn_source_close(source);
    dsdn_engine_free(e);
    return rc;
}

static int trust(void *calls, uint64_t sequence, struct dsdn_error *error)
{
    (void)error;
    assert_int_equal(sequence, 1);
    ++*(unsigned *)calls;
    return DSDN_OK;
}

static void test_a_bad_certificate_beyond_the_end_or_with_trust(void **unused)
{
    enum { MISSING, WEAK, OLDER_SET };
    static const int codes[] = {DSDN_OK, DSDN_E_SIGNATURE, DSDN_E_AUTHORITY};
    (void)unused;
    for (int fault = MISSING; fault <= OLDER_SET; fault++) {
        struct world w;
        struct log *l = &w.log;
        struct dsdn_replay_result result;
        unsigned calls = 0;
        world_open(&w, 2);
        if (fault == OLDER_SET)
            for (uint32_t epoch = 6; epoch <= 7; epoch++) hand_over(&w, epoch);
        for (unsigned i = 0; i < 2; i++) {
            if (i && fault == OLDER_SET)
                dsdn_sys_head_edit(dsdn_engine_state_for_restore(l->engine), 0)->quorum_set = 6;
            l->next.time_ms = 5000 + i;
            put_bundle(l, l->genesis.hash, 0, 1, 10);
            seal(&w, !i || fault == OLDER_SET ? l->member_cnt : fault == WEAK ? 2 : 0);
            keep(&w);
        }
        world_finish(&w);
        assert_int_equal(verify_with(&w, (struct dsdn_replay_options){.end_time_ms = 5000}, &result),
                         DSDN_OK);
        assert_int_equal(result.next, l->next.sequence - 1);
        assert_int_equal(
            verify_with(&w, (struct dsdn_replay_options){.uncertified = trust, .self = &calls}, &result),
            codes[fault]);
        assert_int_equal(calls, fault == MISSING);
        assert_int_equal(checks_run, result.events);
        world_close(&w);
    }
}

/* Keys are checked 256 at a time, and those of a larger batch together with its signatures. */
static void test_many_signed_bundles(void **unused)
{
    static const unsigned counts[] = {150, 150, 257};
    const struct dsdn_sign_key author = key_of(1);
    struct world w;
    struct log *l = &w.log;
    struct dsdn_replay_result result;
    uint64_t nonce = 0;
    (void)unused;
    world_open(&w, 2);
    for (size_t i = 0; i < 3; i++) {
        for (unsigned k = 0; k < counts[i]; k++) {
            log_bundle(l, DSDN_BUNDLE_POOL, &author, ++nonce, 0);
            log_event(l, REGISTERED, 1, &(struct neutral_ev_node_registered){.node = author.public_key});
            log_end(l);
        }
        seal(&w, MEMBERS);
        keep(&w);
    }
    world_finish(&w);
    log_must(l, verify_with(&w, (struct dsdn_replay_options){0}, &result));
    assert_int_equal(result.signatures, nonce + 3);
    assert_int_equal(checks_run, nonce);
    world_close(&w);
}

/* More batches than one group, and more messages than one call of the hash function. */
static void test_hashing_many_batches_at_once(void **unused)
{
    enum { BATCHES = 18, BUNDLES = 33 };
    static struct dsdn_prepared copies[BATCHES];
    const struct dsdn_sign_key author = key_of(1);
    struct world w;
    struct log *l = &w.log;
    struct dsdn_prepared *all[BATCHES], *one = &l->prepared;
    (void)unused;
    world_open(&w, 2);
    for (unsigned i = 0; i < BUNDLES; i++) {
        log_bundle(l, DSDN_BUNDLE_POOL, &author, i + 1, 0);
        log_event(l, REGISTERED, 1, &(struct neutral_ev_node_registered){.node = author.public_key});
        log_end(l);
    }
    seal(&w, MEMBERS);
    for (unsigned i = 0; i < BATCHES; i++)
        log_must(l,
                 dsdn_prepare(all[i] = &copies[i], &variant, 0, one->batch.bytes, one->batch.len, &l->error));
    log_must(l, dsdn_prepare_hashes(&one, 1, VERIFY | DSDN_CHECK_EVENT_IDS, &l->error));
    log_must(l, dsdn_prepare_hashes(all, BATCHES, VERIFY | DSDN_CHECK_EVENT_IDS, &l->error));
    for (unsigned i = 0; i < BATCHES; i++) assert_memory_equal(copies[i].event_id_sum, one->event_id_sum, 32);
    copies[BATCHES - 1].batch.header.body_hash[0] ^= 1;
    assert_int_equal(dsdn_prepare_hashes(all, BATCHES, VERIFY, NULL), DSDN_E_BODY_HASH);
    for (unsigned i = 0; i < BATCHES; i++) dsdn_prepared_free(&copies[i]);
    world_close(&w);
}

static void test_an_unknown_event_type_is_not_checked(void **unused)
{
    struct world w;
    struct log *l = &w.log;
    (void)unused;
    world_open(&w, 2);
    log_bundle(l, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0);
    log_event_raw(l, 0x1F7F, 1, "x", 1);
    log_end(l);
    seal(&w, MEMBERS);
    checks_run = 0;
    log_must(l, dsdn_prepare_signatures(&l->prepared, true, 0, UINT32_MAX, NULL, &l->error));
    assert_int_equal(checks_run, 0);
    assert_int_not_equal(judge(&w), DSDN_OK);
    world_close(&w);
}

/* Each bundle is a portion of its own.  The check of bundle 0 ends after the other thread has reported
 * bundle 1. */
static void test_the_first_bad_bundle_is_reported_although_found_last(void **unused)
{
    static const uint64_t capacities[] = {WAITS, BAD_CAPACITY, RELEASES};
    struct world w;
    (void)unused;
    sem_init(&released, 0, 0);
    world_open(&w, 2);
    for (size_t i = 0; i < 3; i++) put_bundle(&w.log, w.log.genesis.hash, 0, capacities[i], 128);
    seal(&w, MEMBERS);
    keep(&w);
    world_finish(&w);
    assert_int_equal(replay(&w, ARCHIVE, NULL, 2, VERIFY), DSDN_E_TIME);
    assert_int_equal(w.log.error.bundle, 0);
    world_close(&w);
    sem_destroy(&released);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_batch_needs_a_certificate_and_no_publisher),
        cmocka_unit_test(test_a_genesis_needs_a_quorum_and_no_da_layer),
        cmocka_unit_test(test_only_the_new_quorum_set_counts),
        cmocka_unit_test(test_every_container_verifies_from_genesis_and_from_a_checkpoint),
        cmocka_unit_test(test_a_missing_or_weak_certificate_stops_verification),
        cmocka_unit_test(test_the_first_failed_check_is_reported_and_only_when_verifying),
        cmocka_unit_test(test_stories_get_their_certificates),
        cmocka_unit_test(test_a_replay_refuses_a_certificate_of_the_replaced_set),
        cmocka_unit_test(test_one_good_certificate_among_several_is_enough),
        cmocka_unit_test(test_publisher_and_signature_must_each_be_zero),
        cmocka_unit_test(test_a_bad_certificate_beyond_the_end_or_with_trust),
        cmocka_unit_test(test_many_signed_bundles),
        cmocka_unit_test(test_hashing_many_batches_at_once),
        cmocka_unit_test(test_an_unknown_event_type_is_not_checked),
        cmocka_unit_test(test_the_first_bad_bundle_is_reported_although_found_last),
    };
    return cmocka_run_group_tests(tests, make_variant, NULL);
}
