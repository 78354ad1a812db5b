/* The engine through its public interface, rule by rule of protocol.md, sections 4 and 5, on the catalogue of
 * probe.h: which batches are valid, and what becomes of bundles. */
#include "tests/support/probe_log.h"
#include "tests/support/random.h"

#include "log/random_event.h"
#include "roles/dsdn.h"
#include "roles/neutral/neutral.h"
#include "statemachine/gas.h"

/* ---- judging ---- */

static void test_chain(void **state)
{
    (void)state;
    struct log l;
    log_open(&l, &plain);
    log_expect(&l, DSDN_OK);
    l.next.genesis[31] ^= 1;
    log_expect(&l, DSDN_E_WRONG_GENESIS);
    l.next.sequence = 1;
    log_expect(&l, DSDN_E_CHAIN);
    l.next.prev[0] ^= 1;
    log_expect(&l, DSDN_E_CHAIN);
    log_apply(&l);
    assert_int_equal(l.next.sequence, 1);
    assert_memory_equal(l.next.prev, l.prepared.batch.hash, 32);
    l.next.sequence = 0;
    log_expect(&l, DSDN_E_CHAIN);
    l.next.sequence = 2;
    log_expect(&l, DSDN_E_CHAIN);
    memcpy(l.next.prev, l.genesis.hash, 32);
    log_expect(&l, DSDN_E_CHAIN);
    log_expect(&l, DSDN_OK);
    log_close(&l);
}

static void test_authority(void **state)
{
    (void)state;
    struct log l;
    log_open(&l, &plain);
    l.next.publisher[3] ^= 1;
    log_expect(&l, DSDN_E_AUTHORITY);
    l.next.committee_epoch = 1;
    log_expect(&l, DSDN_E_AUTHORITY);
    log_expect(&l, DSDN_OK);
    log_close(&l);
}

static const uint8_t heir_root[32] = {1};

static void replace_authority(struct log *l, const uint8_t publisher[32])
{
    static const struct dsdn_ev_authority_replaced none;
    struct dsdn_ev_authority_replaced e = none;
    e.publisher = publisher;
    authority(l);
    log_event(l, dsdn_EVENT_authority_replaced, 1, &e);
    log_end(l);
}

/* Prepares a takeover batch and judges it with a certificate of the first `signers` members. */
static int judge_takeover_of(struct log *l, uint32_t set, unsigned signers, const uint8_t *batch_hash)
{
    uint8_t message[32], signatures[MEMBERS_MAX][64], bytes[1024];
    const uint8_t *list[MEMBERS_MAX] = {NULL};
    struct dsdn_certificate certificate;
    memset(l->next.publisher, 0, 32);
    log_prepare(l);
    dsdn_certificate_message(l->genesis.hash, set, l->next.sequence,
                             batch_hash ? batch_hash : l->prepared.batch.hash, message);
    for (unsigned i = 0; i < signers; i++) {
        dsdn_sign(&l->members[i], message, signatures[i]);
        list[i] = signatures[i];
    }
    size_t len = dsdn_certificate_encode(set, list, l->member_cnt, bytes, sizeof bytes);
    log_must(l, dsdn_certificate_decode(bytes, len, &certificate, &l->error));
    return dsdn_engine_judge(l->engine, &l->prepared, &certificate, &l->error);
}

/* The same by set 0, the quorum of the genesis. */
static int judge_takeover(struct log *l, unsigned signers, const uint8_t *batch_hash)
{
    return judge_takeover_of(l, 0, signers, batch_hash);
}

static void test_takeover(void **state)
{
    (void)state;
    struct log l;
    struct dsdn_sign_key heir = key_of(77);
    log_open(&l, &(struct log_options){.catalogue = &dsdn_catalogue, .members = 4});
    replace_authority(&l, heir.public_key);
    memset(l.next.publisher, 0, 32);
    log_expect(&l, DSDN_E_AUTHORITY); /* no certificate */

    replace_authority(&l, heir.public_key);
    assert_int_equal(judge_takeover(&l, 2, NULL), DSDN_E_SIGNATURE); /* 3 of 4 are needed */
    log_begin(&l);
    replace_authority(&l, heir.public_key);
    assert_int_equal(judge_takeover(&l, 4, l.genesis.hash), DSDN_E_SIGNATURE); /* of another batch */
    log_begin(&l);
    replace_authority(&l, heir.public_key);
    assert_int_equal(judge_takeover_of(&l, 1, 4, NULL), DSDN_E_AUTHORITY); /* signed as another set */
    log_begin(&l);
    replace_authority(&l, heir.public_key);
    l.next.committee_epoch++;
    assert_int_equal(judge_takeover(&l, 4, NULL), DSDN_E_AUTHORITY); /* of another epoch */
    log_begin(&l);
    assert_int_equal(judge_takeover(&l, 4, NULL), DSDN_E_AUTHORITY); /* empty */
    log_begin(&l);
    replace_authority(&l, heir.public_key);
    replace_authority(&l, heir.public_key);
    assert_int_equal(judge_takeover(&l, 4, NULL), DSDN_E_AUTHORITY); /* two bundles */
    log_begin(&l);
    log_bundle(&l, DSDN_BUNDLE_POOL, &heir, 0, 0);
    log_event(&l, dsdn_EVENT_authority_replaced, 1,
              &(struct dsdn_ev_authority_replaced){.publisher = heir.public_key});
    log_end(&l);
    assert_int_equal(judge_takeover(&l, 4, NULL), DSDN_E_AUTHORITY); /* not the authority's bundle */
    log_begin(&l);

    static const struct dsdn_ev_checkpoint_declared other = {.sequence = 0, .root = heir_root};
    authority(&l);
    log_event(&l, dsdn_EVENT_checkpoint_declared, 1, &other);
    log_end(&l);
    assert_int_equal(judge_takeover(&l, 4, NULL), DSDN_E_AUTHORITY); /* another event */
    log_begin(&l);
    replace_authority(&l, heir.public_key);
    log_expect(&l, DSDN_E_AUTHORITY); /* by the authority itself: only a quorum may */

    replace_authority(&l, heir.public_key);
    log_must(&l, judge_takeover(&l, 3, NULL));
    log_must(&l, dsdn_engine_apply(l.engine, &l.prepared, &l.error));
    assert_memory_equal(dsdn_head(log_state(&l))->authority, heir.public_key, 32);
    log_begin(&l);
    memcpy(l.next.publisher, l.authority.public_key, 32);
    log_expect(&l, DSDN_E_AUTHORITY); /* the old one lost its right */
    log_expect(&l, DSDN_OK);
    log_close(&l);
}

/* How many must sign is what the head says of the present set. */
static void test_takeover_percentages(void **state)
{
    (void)state;
    static const struct {
        uint8_t percent;
        unsigned needed; /* of 4; 5: no number is enough */
    } cases[] = {{67, 3}, {75, 3}, {76, 4}, {100, 4}, {0, 5}};
    struct log l;
    struct dsdn_sign_key heir = key_of(77);
    log_open(&l, &(struct log_options){.catalogue = &dsdn_catalogue, .members = 4});
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        for (unsigned signers = 1; signers <= 4; signers++) {
            dsdn_sys_head_edit(dsdn_engine_state_for_restore(l.engine), 0)->quorum_pct = cases[i].percent;
            replace_authority(&l, heir.public_key);
            assert_int_equal(judge_takeover(&l, signers, NULL),
                             signers >= cases[i].needed ? DSDN_OK : DSDN_E_SIGNATURE);
            log_begin(&l);
        }
    log_close(&l);
}

/* Anybody's bundle may hold AuthorityReplaced: it is refused as an event, and asks for no memory.  Were the
 * batch invalid, one direct bundle, which batches must include, would halt the log. */
static void test_takeover_event_in_a_strangers_bundle(void **state)
{
    (void)state;
    struct log l;
    struct dsdn_sign_key stranger = key_of(78);
    log_open(&l, &(struct log_options){.catalogue = &dsdn_catalogue});
    log_bundle(&l, DSDN_BUNDLE_POOL, &stranger, 1, 0);
    log_event(&l, dsdn_EVENT_authority_replaced, 1,
              &(struct dsdn_ev_authority_replaced){.publisher = stranger.public_key});
    log_end(&l);
    log_apply(&l);
    assert_int_equal(l.prepared.outcomes[0], DSDN_OUTCOME_NOT_AUTHORISED);
    assert_int_equal(l.prepared.reserve[dsdn_sys_TABLE_committee_member], 0);
    assert_memory_equal(dsdn_head(log_state(&l))->authority, l.authority.public_key, 32);
    log_close(&l);
}

/* Rows are reserved for refused events too, and anybody may post those: what an event asks for follows from
 * its length.  Only a lock needs more: a holding for each replica, as far as the state has replicas. */
static void test_rows_reserved_follow_the_payload(void **state)
{
    (void)state;
    enum { FIXED = 8, BYTES_A_ROW = 32, TRIES = 100 };
    static const struct dsdn_hash_key any;
    static uint8_t payload[PAYLOAD_ROOM];
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_random random;
    const struct dsdn_table_desc
        *tables[DSDN_STATE_TABLES_MAX]; /* some can have few rows whoever asks for them */
    uint32_t table_cnt = dsdn_catalogue_tables(&dsdn_catalogue, tables);
    struct log l;
    log_open(&l, &plain);
    dsdn_random_seed(&random, 31);
    for (uint32_t e = 0; e < dsdn_event_table.event_cnt; e++)
        for (uint32_t i = 0; i < TRIES; i++) {
            const struct dsdn_event_desc *desc = &dsdn_event_table.events[e];
            uint32_t rows[DSDN_STATE_TABLES_MAX] = {0}, sum = 0;
            struct dsdn_op op = {.payload = payload, .version = desc->version};
            assert_int_equal(
                dsdn_random_payload(&random, desc, desc->version, payload, sizeof payload, &op.len, &error),
                DSDN_OK);
            assert_true(dsdn_catalogue.reducers[e].prepare(&op, &any, rows));
            if (e == dsdn_EVENT_object_locked) dsdn_catalogue.fees->rows(log_state(&l), 1, 1, rows);
            for (uint32_t t = 0; t < table_cnt; t++) sum += tables[t]->most ? 0 : rows[t];
            if (sum > FIXED + op.len / BYTES_A_ROW)
                fail_msg("a %s of %u bytes reserves %u rows", desc->name, op.len, sum);
        }
    log_close(&l);
}

static void test_time_without_primary(void **state)
{
    (void)state;
    struct log l;
    log_open(&l, &plain);
    assert_int_equal(l.next.time_ms, 1000);
    l.next.time_ms = 999;
    log_expect(&l, DSDN_E_TIME);
    l.next.origin.height = 1;
    log_expect(&l, DSDN_E_TIME);
    l.next.origin.time_ms = 1;
    log_expect(&l, DSDN_E_TIME);
    l.next.origin.hash[31] = 1;
    log_expect(&l, DSDN_E_TIME);
    l.next.cursor.height = 1;
    log_expect(&l, DSDN_E_TIME);
    l.next.cursor.blob_index = 1;
    log_expect(&l, DSDN_E_TIME);
    l.next.time_ms = 5000;
    log_apply(&l);
    l.next.time_ms = 4999;
    log_expect(&l, DSDN_E_TIME);
    log_apply(&l); /* the same millisecond */
    log_close(&l);
}

static void test_time_with_primary(void **state)
{
    (void)state;
    struct log l;
    log_open(&l, &primary);
    at_height(&l, 99); /* before da_start */
    l.next.time_ms = 2000;
    log_expect(&l, DSDN_E_TIME);
    at_height(&l, 100); /* da_start: the genesis says its hash, zero here */
    log_expect(&l, DSDN_E_TIME);
    at_height(&l, 100);
    memset(l.next.origin.hash, 0, 32);
    log_expect(&l, DSDN_OK);
    at_height(&l, 200);
    l.next.cursor.blob_index = 5;
    log_apply(&l);

    at_height(&l, 199);
    l.next.time_ms = 2003;
    log_expect(&l, DSDN_E_TIME);
    l.next.origin.hash[0] ^= 1; /* another header of the same height */
    log_expect(&l, DSDN_E_TIME);
    l.next.origin.time_ms--;
    log_expect(&l, DSDN_E_TIME);
    l.next.time_ms--;
    log_expect(&l, DSDN_E_TIME);
    at_height(&l, 300);
    l.next.time_ms = 2999; /* older than its origin */
    log_expect(&l, DSDN_E_TIME);
    at_height(&l, 300);
    l.next.cursor.height = 301;
    log_expect(&l, DSDN_E_CURSOR);
    l.next.cursor.blob_index = 4;
    log_expect(&l, DSDN_E_CURSOR);
    l.next.cursor.height = 199;
    l.next.cursor.blob_index = DSDN_CURSOR_END;
    log_expect(&l, DSDN_E_CURSOR);
    log_expect(&l, DSDN_OK); /* nothing moved */
    l.next.cursor.blob_index = 6;
    log_expect(&l, DSDN_OK);
    at_height(&l, 201);
    l.next.cursor = (struct dsdn_cursor){201, 0};
    log_expect(&l, DSDN_OK);
    log_close(&l);
}

static void test_direct_bundles(void **state)
{
    (void)state;
    struct log l;
    struct dsdn_sign_key author = key_of(1);
    log_open(&l, &plain);
    claim(&l, DSDN_BUNDLE_DIRECT, &author, 0, 0, 1);
    log_expect(&l, DSDN_E_CURSOR); /* no primary, no direct bundles */
    claim(&l, DSDN_BUNDLE_POOL, &author, 0, 0, 1);
    log_expect(&l, DSDN_OK);
    log_close(&l);

    log_open(&l, &primary);
    claim(&l, DSDN_BUNDLE_DIRECT, &author, 0, 0, 1);
    claim(&l, DSDN_BUNDLE_POOL, &author, 1, 0, 2);
    log_expect(&l, DSDN_OK);
    claim(&l, DSDN_BUNDLE_POOL, &author, 1, 0, 2);
    claim(&l, DSDN_BUNDLE_DIRECT, &author, 0, 0, 1);
    log_expect(&l, DSDN_E_CURSOR);
    claim(&l, DSDN_BUNDLE_DIRECT, &author, 0, 0, 1);
    authority(&l);
    mark_set(&l, 1, 1);
    log_end(&l);
    claim(&l, DSDN_BUNDLE_DIRECT, &author, 1, 0, 2);
    log_prepare(&l);
    assert_int_equal(log_judge(&l), DSDN_E_CURSOR);
    assert_int_equal(l.error.bundle, 2);
    log_close(&l);
}

/* A bundle of two events, the second one raw. */
static void expect_disabled(struct log *l, uint16_t type, uint8_t version)
{
    authority(l);
    mark_set(l, 1, 1);
    log_end(l);
    authority(l);
    mark_set(l, 1, 2);
    log_event_raw(l, type, version, "\1", 1);
    log_end(l);
    log_expect(l, DSDN_E_TYPE_DISABLED);
    assert_int_equal(l->error.bundle, 1);
    assert_int_equal(l->error.event, 1);
}

static void test_types(void **state)
{
    (void)state;
    static const uint8_t claim_v3[40];
    struct log l;
    log_open(&l, &plain);
    expect_disabled(&l, 0x1E3F, 1);
    expect_disabled(&l, 0xFFFF, 1);
    expect_disabled(&l, 0x1E02, 0);
    expect_disabled(&l, 0x1E02, 3);
    expect_disabled(&l, 0x1E08, 1); /* known to the program, not enabled by the state */
    expect_disabled(&l, 0x1E09, 3); /* of this one only version 3 */
    authority(&l);
    log_event_raw(&l, 0x1E09, 2, "\1", 1);
    log_end(&l);
    log_expect(&l, DSDN_OK);
    log_bundle(&l, DSDN_BUNDLE_POOL, &l.authority, 0, 0);
    log_event_raw(&l, 0x1E02, 1, claim_v3, 32); /* old versions stay */
    log_end(&l);
    log_expect(&l, DSDN_OK);
    log_close(&l);
}

/* Versions are known by list. */
static void test_versions(void **state)
{
    (void)state;
    static const uint64_t known[] = {DSDN_PROTOCOL(1, 0, 0), DSDN_PROTOCOL(2, 0, 0), 0};
    struct dsdn_catalogue catalogue = probe_catalogue;
    struct dsdn_error error = DSDN_ERROR_INIT;
    assert_int_equal(dsdn_catalogue_version(&catalogue, DSDN_PROTOCOL(1, 0, 7), &error), DSDN_OK);
    assert_int_equal(dsdn_catalogue_version(&catalogue, DSDN_PROTOCOL(1, 1, 1), &error),
                     DSDN_E_UPGRADE_REQUIRED);
    assert_string_equal(error.message, "protocol version 1.1.1 is active; this program supports 1.1.0");
    catalogue.versions = known;
    for (int i = 0; i < 2; i++)
        assert_int_equal(dsdn_catalogue_version(&catalogue, known[i], &error), DSDN_OK);
    assert_int_equal(dsdn_catalogue_version(&catalogue, DSDN_PROTOCOL(1, 0, 1), &error),
                     DSDN_E_UPGRADE_REQUIRED);
    assert_string_equal(error.message, "protocol version 1.0.1 is active; this program supports 1.0.0 2.0.0");

    struct log l;
    log_open(&l, &(struct log_options){.catalogue = &catalogue});
    authority(&l);
    schedule(&l, 1, DSDN_PROTOCOL(1, 9, 0));
    log_end(&l);
    log_apply(&l);
    log_expect(&l, DSDN_E_UPGRADE_REQUIRED);
    assert_int_equal(l.error.sequence, 1);
    log_close(&l);
}

static void test_upgrade(void **state)
{
    (void)state;
    struct log l;
    log_open(&l, &plain);
    authority(&l);
    schedule(&l, 3, DSDN_PROTOCOL(2, 0, 0));
    schedule(&l, 2, DSDN_PROTOCOL(1, 1, 0));
    log_end(&l);
    log_apply(&l);
    assert_int_equal(dsdn_head(log_state(&l))->version, DSDN_PROTOCOL(1, 0, 0));
    authority(&l);
    log_event_raw(&l, 0x1E08, 1, "\x09", 1);
    log_end(&l);
    log_expect(&l, DSDN_E_TYPE_DISABLED);
    log_apply(&l);

    /* Sequence 2 activates 1.1.0 before its own events. */
    authority(&l);
    log_event_raw(&l, 0x1E08, 1, "\x09", 1);
    log_event_raw(&l, 0x1E09, 3, "\x09", 1);
    log_end(&l);
    log_apply(&l);
    assert_int_equal(dsdn_head(log_state(&l))->version, DSDN_PROTOCOL(1, 1, 0));
    assert_int_equal(trace(&l, 0)->version, DSDN_PROTOCOL(1, 1, 0));
    assert_int_equal(log_state(&l)->tables[dsdn_sys_TABLE_upgrade].live_cnt, 1);
    log_expect(&l, DSDN_E_UPGRADE_REQUIRED); /* 2.0.0 is newer than this program: it halts before */
    log_close(&l);

    log_open(&l, &primary);
    authority(&l);
    schedule(&l, 150, DSDN_PROTOCOL(1, 1, 0));
    log_end(&l);
    at_height(&l, 149);
    log_apply(&l);
    authority(&l);
    log_event_raw(&l, 0x1E08, 1, "\x09", 1);
    log_end(&l);
    log_expect(&l, DSDN_E_TYPE_DISABLED); /* still 149; the sequence counts nothing here */
    authority(&l);
    log_event_raw(&l, 0x1E08, 1, "\x09", 1);
    log_end(&l);
    at_height(&l, 151);
    log_apply(&l);
    log_close(&l);
}

static void test_batch_max(void **state)
{
    (void)state;
    static uint8_t meta[65535];
    struct log l;
    enum { LEAST = 1114112 };
    for (int over = 0; over < 2; over++) {
        log_open(
            &l, &(struct log_options){.catalogue = &neutral_catalogue, .parameters = {{"batch_max", LEAST}}});
        authority(&l);
        size_t left = LEAST + (size_t)over - DSDN_BATCH_FIXED_LEN - dsdn_batch_builder_size(l.builder);
        while (left) {
            /* Type and version, length of 3 bytes, fields, length of 3 bytes. */
            size_t fixed = 3 + 3 + 8 + 32 + 32 + 8 + 2 + 3;
            size_t len = left > 2 * fixed + 60000 + 16384 ? 60000
                         : left > fixed + 65535           ? 32768
                                                          : left - fixed;
            struct neutral_ev_chunk_declared e = {
                .chunk = id_of(1), .uploader = id_of(2), .meta = {meta, len}};
            size_t before = dsdn_batch_builder_size(l.builder);
            log_event(&l, neutral_EVENT_chunk_declared, 1, &e);
            left -= dsdn_batch_builder_size(l.builder) - before;
        }
        log_end(&l);
        log_expect(&l, over ? DSDN_E_TOO_LARGE : DSDN_OK);
        log_close(&l);
    }
}

static void test_backlog(void **state)
{
    (void)state;
    struct log l;
    log_open(&l, &(struct log_options){
                     .catalogue = &probe_catalogue, .primary = true, .parameters = {{"deadline_budget", 3}}});
    at_height(&l, 200);
    authority(&l);
    for (uint64_t i = 0; i < 7; i++) arm(&l, DSDN_CLOCK_TIME, 3000, PROBE_KIND_TRACE, i);
    log_end(&l);
    log_apply(&l);
    at_height(&l, 299);
    authority(&l);
    mark_set(&l, 1, 1);
    log_end(&l);
    log_expect(&l, DSDN_OK); /* 2993 ms: nothing is due */

    at_height(&l, 300);
    authority(&l);
    mark_set(&l, 1, 1);
    log_end(&l);
    log_expect(&l, DSDN_E_BACKLOG);
    at_height(&l, 300);
    log_expect(&l, DSDN_E_BACKLOG); /* the cursor moves */
    at_height(&l, 300);
    l.next.cursor = (struct dsdn_cursor){200, DSDN_CURSOR_END};
    log_apply(&l);
    assert_int_equal(trace_count(&l), 3);
    authority(&l);
    mark_set(&l, 1, 1);
    log_end(&l);
    log_expect(&l, DSDN_E_BACKLOG); /* four are left */
    log_apply(&l);
    assert_int_equal(trace_count(&l), 6);
    authority(&l);
    mark_set(&l, 1, 1);
    log_end(&l);
    l.next.cursor.height = 300;
    log_apply(&l); /* one is left: that is within the budget */
    assert_int_equal(trace_count(&l), 8);
    assert_int_equal(trace(&l, 6)->subject, 6);
    assert_int_equal(trace(&l, 7)->what, 0);
    log_close(&l);
}

/* ---- outcomes of bundles ---- */

/* The outcome of a claim in a batch of its own. */
static uint8_t try_nonce(struct log *l, const struct dsdn_sign_key *author, uint64_t nonce,
                         uint64_t valid_until)
{
    static uint64_t value = 100;
    claim(l, DSDN_BUNDLE_POOL, author, nonce, valid_until, ++value == PROBE_CODE_THIRTEEN ? ++value : value);
    log_apply(l);
    return DSDN_OUTCOME_NUMBER(l->prepared.outcomes[0]);
}

static void test_nonce_edges(void **state)
{
    (void)state;
    enum { FAR = 65536 };
    static const struct {
        uint64_t nonce;
        uint8_t outcome;
    } cases[] = {
        {0, DSDN_OUTCOME_OK},
        {0, DSDN_OUTCOME_DUPLICATE},
        {1, DSDN_OUTCOME_OK},
        {0, DSDN_OUTCOME_DUPLICATE},
        {63, DSDN_OUTCOME_OK},
        {0, DSDN_OUTCOME_DUPLICATE}, /* 63 behind: the last bit of the window */
        {2, DSDN_OUTCOME_OK},
        {64, DSDN_OUTCOME_OK},
        {0, DSDN_OUTCOME_STALE}, /* 64 behind */
        {1, DSDN_OUTCOME_DUPLICATE},
        {64, DSDN_OUTCOME_DUPLICATE},
        {62, DSDN_OUTCOME_OK},
        {64 + FAR + 1, DSDN_OUTCOME_LIMIT},
        {UINT64_MAX, DSDN_OUTCOME_LIMIT},
        {64 + FAR, DSDN_OUTCOME_OK}, /* shifts the whole window out */
        {64, DSDN_OUTCOME_STALE},
        {64 + FAR - 64, DSDN_OUTCOME_STALE},
        {64 + FAR - 63, DSDN_OUTCOME_OK},
        {64 + FAR - 63, DSDN_OUTCOME_DUPLICATE},
        {64 + FAR - 1, DSDN_OUTCOME_OK},
        {64 + FAR + 63, DSDN_OUTCOME_OK}, /* keeps one bit: the highest so far */
        {64 + FAR, DSDN_OUTCOME_DUPLICATE},
        {64 + FAR - 1, DSDN_OUTCOME_STALE},
        {64 + FAR + 1, DSDN_OUTCOME_OK},
    };
    struct log l;
    struct dsdn_sign_key author = key_of(1), near = key_of(2), far = key_of(3);
    log_open(&l, &plain);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        if (try_nonce(&l, &author, cases[i].nonce, 0) != cases[i].outcome)
            fail_msg("case %zu, nonce %llu", i, (unsigned long long)cases[i].nonce);
    assert_int_equal(try_nonce(&l, &near, FAR, 0), DSDN_OUTCOME_OK); /* a new author's window begins at 0 */
    assert_int_equal(try_nonce(&l, &far, FAR + 1, 0), DSDN_OUTCOME_LIMIT);
    uint32_t row = dsdn_sys_nonce_find(log_state(&l), near.public_key);
    assert_int_equal(dsdn_sys_nonce_at(log_state(&l), row)->window, 1);
    assert_int_equal(dsdn_sys_nonce_find(log_state(&l), far.public_key), DSDN_NO_ROW);
    log_close(&l);
}

/* Random nonces against a list of those that were accepted. */
static void test_nonce_model(void **state)
{
    (void)state;
    enum { TRIES = 600 };
    uint64_t accepted[TRIES], highest = 0;
    size_t cnt = 0, outcomes[DSDN_OUTCOME_CNT] = {0};
    struct log l;
    struct dsdn_sign_key author = key_of(1);
    uint64_t random = 88172645463325252u;
    log_open(&l, &plain);
    for (int i = 0; i < TRIES; i++) {
        test_xorshift(&random);
        uint64_t span = random % 50 ? 80 : 70000, nonce = highest + (random >> 8) % span;
        nonce -= nonce > span / 2 ? span / 2 : nonce;
        bool seen = false;
        for (size_t k = 0; k < cnt; k++) seen |= accepted[k] == nonce;
        uint8_t expected = nonce > highest ? (nonce - highest > 65536 ? DSDN_OUTCOME_LIMIT : DSDN_OUTCOME_OK)
                           : highest - nonce >= 64 ? DSDN_OUTCOME_STALE
                           : seen                  ? DSDN_OUTCOME_DUPLICATE
                                                   : DSDN_OUTCOME_OK;
        assert_int_equal(try_nonce(&l, &author, nonce, 0), expected);
        outcomes[expected]++;
        if (expected) continue;
        accepted[cnt++] = nonce;
        if (nonce > highest) highest = nonce;
    }
    assert_true(outcomes[DSDN_OUTCOME_OK] && outcomes[DSDN_OUTCOME_STALE] &&
                outcomes[DSDN_OUTCOME_DUPLICATE]);
    log_close(&l);
}

static void test_expiry(void **state)
{
    (void)state;
    struct log l;
    struct dsdn_sign_key author = key_of(1);
    log_open(&l, &plain);
    l.next.time_ms = 5000;
    assert_int_equal(try_nonce(&l, &author, 0, 5000), DSDN_OUTCOME_OK);
    assert_int_equal(try_nonce(&l, &author, 1, 4999), DSDN_OUTCOME_EXPIRED);
    assert_int_equal(try_nonce(&l, &author, 1, 5001), DSDN_OUTCOME_OK); /* the nonce stayed unused */
    assert_int_equal(try_nonce(&l, &author, 1, 4999), DSDN_OUTCOME_DUPLICATE);
    assert_int_equal(try_nonce(&l, &author, 2, 0), DSDN_OUTCOME_OK);
    log_close(&l);
}

static void test_author_class(void **state)
{
    (void)state;
    struct log l;
    struct dsdn_sign_key author = key_of(1);
    for (uint8_t kind = DSDN_BUNDLE_AUTHORITY; kind <= DSDN_BUNDLE_DIRECT; kind++) {
        bool own = kind == DSDN_BUNDLE_AUTHORITY;
        log_open(&l, &primary);
        log_bundle(&l, kind, own ? NULL : &author, own ? 0 : 7, 0);
        mark_set(&l, 1, 1);
        mark_claimed(&l, 2, 2);
        log_event(&l, probe_EVENT_mark_erased, 1, &(struct probe_ev_mark_erased){id_of(own ? 1 : 2)});
        log_end(&l);
        log_apply(&l);
        const dsdn_outcome *got = l.prepared.outcomes;
        assert_int_equal(got[0], own ? DSDN_OUTCOME_OK : DSDN_OUTCOME_NOT_AUTHORISED);
        assert_int_equal(got[1], own ? DSDN_OUTCOME_NOT_AUTHORISED : DSDN_OUTCOME_OK);
        assert_int_equal(got[2], DSDN_OUTCOME_OK);
        assert_int_equal(log_state(&l)->tables[probe_TABLE_mark].live_cnt, 0);
        assert_int_equal(log_state(&l)->tables[dsdn_sys_TABLE_nonce].live_cnt, !own);
        log_close(&l);
    }
}

/* The author of a row, and the ordinal, are the event's. */
static void test_context(void **state)
{
    (void)state;
    static const uint8_t nobody[32];
    struct log l;
    struct dsdn_sign_key author = key_of(1);
    log_open(&l, &plain);
    authority(&l);
    mark_set(&l, 1, 1);
    mark_set(&l, 1, 13);
    log_end(&l);
    claim(&l, DSDN_BUNDLE_POOL, &author, 0, 0, 2);
    log_bundle(&l, DSDN_BUNDLE_POOL, &author, 1, 0);
    log_event(&l, probe_EVENT_mark_claimed, 1,
              &(struct probe_ev_mark_claimed){id_of(3), 99}); /* v1: no value */
    log_end(&l);
    l.next.time_ms = 1234;
    log_apply(&l);
    const struct dsdn_state *s = log_state(&l);
    const struct probe_row_mark *first = probe_mark_at(s, probe_mark_find(s, id_of(1)));
    const struct probe_row_mark *second = probe_mark_at(s, probe_mark_find(s, id_of(2)));
    const struct probe_row_mark *third = probe_mark_at(s, probe_mark_find(s, id_of(3)));
    assert_memory_equal(first->author, nobody, 32);
    assert_memory_equal(second->author, author.public_key, 32);
    assert_int_equal(first->value, 1);
    assert_int_equal(first->ordinal, 0);
    assert_int_equal(second->ordinal, 2);
    assert_int_equal(third->ordinal, 3);
    assert_int_equal(third->value, 0);
    assert_int_equal(trace(&l, 2)->time_ms, 1234);
    assert_int_equal(dsdn_head(s)->event_count, 4);
    assert_int_equal(dsdn_engine_applied(l.engine), 3);
    log_close(&l);
}

static void test_gas_of_frames_and_batches(void **state)
{
    static const uint32_t frames[][2] = {{127, 131}, {128, 133}, {16383, 16388}, {16384, 16390}};
    static const struct {
        int64_t bundles_max, gas_max;
        uint64_t bundles, gas;
        bool holds;
    } cases[] = {{0, 0, 9, 99, true},  {3, 0, 3, 99, true},   {3, 0, 4, 0, false},
                 {0, 50, 9, 50, true}, {0, 50, 2, 51, false}, {3, 50, 1, 51, true}};
    static struct dsdn_state s;
    (void)state;
    for (size_t i = 0; i < sizeof frames / sizeof *frames; i++)
        assert_int_equal(dsdn_frame_gas(&(struct dsdn_reducer){.gas = 7}, frames[i][0]),
                         7 + 16 * frames[i][1]);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        s.parameters[DSDN_PARAMETER_batch_bundles] = cases[i].bundles_max;
        s.parameters[DSDN_PARAMETER_batch_gas] = cases[i].gas_max;
        assert_int_equal(dsdn_batch_holds(&s, cases[i].bundles, cases[i].gas), cases[i].holds);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_chain),
        cmocka_unit_test(test_authority),
        cmocka_unit_test(test_takeover),
        cmocka_unit_test(test_takeover_percentages),
        cmocka_unit_test(test_takeover_event_in_a_strangers_bundle),
        cmocka_unit_test(test_rows_reserved_follow_the_payload),
        cmocka_unit_test(test_time_without_primary),
        cmocka_unit_test(test_time_with_primary),
        cmocka_unit_test(test_direct_bundles),
        cmocka_unit_test(test_types),
        cmocka_unit_test(test_versions),
        cmocka_unit_test(test_upgrade),
        cmocka_unit_test(test_batch_max),
        cmocka_unit_test(test_backlog),
        cmocka_unit_test(test_nonce_edges),
        cmocka_unit_test(test_nonce_model),
        cmocka_unit_test(test_expiry),
        cmocka_unit_test(test_author_class),
        cmocka_unit_test(test_context),
        cmocka_unit_test(test_gas_of_frames_and_batches),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
