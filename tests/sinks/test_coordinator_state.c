/* link: --wrap=dsdn_follow_attestable --wrap=dsdn_follow_status --wrap=dsdn_follow_engine
 * --wrap=dsdn_follow_origin
 * --wrap=dsdn_receipt_look */
/* What coordinators and validators conclude from a state: which roots to declare and to trust, when to
 * register, and how to take over. The test stands in for the follower. */
#include "tests/support/roles_util.h"

#include "roles/authority/receipts.h"
#include "roles/receipts/queries.h"
#include "sinks/committee/applicant.h"
#include "sinks/fallback/admit.h"
#include "sinks/fallback/takeover.h"
#include "sinks/join/declare.h"

static struct world *w;
static struct dsdn_state *s;
static uint64_t every;

static struct {
    struct dsdn_declared settled; /* sequence 0: none */
    uint64_t first;
    struct dsdn_origin origin; /* height 0: not read */
} follower;

bool __wrap_dsdn_follow_attestable(const struct dsdn_follow *f, uint64_t *sequence, uint8_t root[32]);
bool __wrap_dsdn_follow_attestable(const struct dsdn_follow *f, uint64_t *sequence, uint8_t root[32])
{
    (void)f;
    *sequence = follower.settled.sequence;
    memcpy(root, follower.settled.root, 32);
    return *sequence != 0;
}

void __wrap_dsdn_follow_status(const struct dsdn_follow *f, struct dsdn_follow_status *out);
void __wrap_dsdn_follow_status(const struct dsdn_follow *f, struct dsdn_follow_status *out)
{
    (void)f;
    *out = (struct dsdn_follow_status){.first = follower.first};
}

struct dsdn_engine *__wrap_dsdn_follow_engine(const struct dsdn_follow *f);
struct dsdn_engine *__wrap_dsdn_follow_engine(const struct dsdn_follow *f)
{
    (void)f;
    return w->engine;
}

bool __wrap_dsdn_follow_origin(const struct dsdn_follow *f, uint64_t height, struct dsdn_origin *origin);
bool __wrap_dsdn_follow_origin(const struct dsdn_follow *f, uint64_t height, struct dsdn_origin *origin)
{
    (void)f;
    *origin = follower.origin;
    return origin->height == height;
}

static int begin(void **unused)
{
    (void)unused;
    w = world_with((struct world_options){.version = 2, .parameter = {"rotation", 1}});
    s = state(w);
    every = (uint64_t)DSDN_SETTING(s, attest_every);
    memset(&follower, 0, sizeof follower);
    follower.settled = (struct dsdn_declared){2 * every, {7}};
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    world_free(w);
    return 0;
}

/* ---- rows ---- */

static const uint8_t *key_of(int node)
{
    return w->node[node].key.public_key;
}

static void make_room(uint32_t table)
{
    must(dsdn_table_reserve(&s->tables[table], 2, &error));
}

static void set_validator(const uint8_t key[32], uint8_t status_now, uint64_t stake)
{
    make_room(dsdn_sys_TABLE_validator);
    uint32_t row = dsdn_sys_validator_find(s, key);
    struct dsdn_sys_row_validator *v = dsdn_sys_validator_edit(s, row == DSDN_NO_ROW ? dsdn_sys_validator_insert(s, key) : row);
    v->status = status_now;
    v->stake = stake;
    dsdn_state_settle(s);
}

static void set_nonce(const uint8_t key[32], uint64_t highest)
{
    make_room(dsdn_sys_TABLE_nonce);
    uint32_t row = dsdn_sys_nonce_find(s, key);
    dsdn_sys_nonce_edit(s, row == DSDN_NO_ROW ? dsdn_sys_nonce_insert(s, key) : row)->highest = highest;
    dsdn_state_settle(s);
}

/* signer NULL: the sequencer. */
static void record(uint64_t sequence, const uint8_t *signer, uint8_t root)
{
    uint8_t key[40] = {0};
    dsdn_store64_be(key, sequence);
    if (signer) memcpy(key + 8, signer, 32);
    make_room(dsdn_sys_TABLE_attestation);
    dsdn_sys_attestation_edit(s, dsdn_sys_attestation_insert(s, key))->root[0] = root;
    dsdn_state_settle(s);
}

static void give_seat(uint64_t epoch, const uint8_t coordinator[32], const uint8_t validator[32])
{
    uint8_t key[10] = {0};
    dsdn_store64_be(key, epoch);
    make_room(dsdn_sys_TABLE_committee);
    make_room(dsdn_sys_TABLE_committee_member);
    dsdn_sys_committee_edit(s, dsdn_sys_committee_insert(s, key))->group_public[0] = (uint8_t)epoch;
    struct dsdn_sys_row_committee_member *seat = dsdn_sys_committee_member_edit(s, dsdn_sys_committee_member_insert(s, key));
    memcpy(seat->coordinator_id, coordinator, 32);
    memcpy(seat->validator_id, validator, 32);
    dsdn_state_settle(s);
}

/* ---- declaring ---- */

static bool is_due(const uint8_t *key)
{
    struct dsdn_declared due;
    return dsdn_declare_due(NULL, s, key, &due);
}

static void a_settled_root_is_due_once_from_each_signer(void **unused)
{
    const uint8_t *validator = w->validator.key.public_key;
    (void)unused;
    dsdn_sys_head_edit(s, 0)->sequence = 2 * every;
    assert_false(is_due(NULL));
    dsdn_sys_head_edit(s, 0)->sequence++;
    assert_true(is_due(NULL) && is_due(validator) && !is_due(key_of(0)));
    follower.first = 2 * every + 1; /* it joined later, and has not computed that root */
    assert_false(is_due(NULL));
    follower.first--;
    record(2 * every, NULL, 7);
    assert_true(!is_due(NULL) && is_due(validator));
    record(2 * every, validator, 7);
    assert_false(is_due(validator));
    follower.first = 0;
    follower.settled.sequence = every + 1;
    assert_false(is_due(NULL));
    follower.settled.sequence = 0;
    assert_false(is_due(NULL));
}

static void declarations_are_expected_of_those_whom_followers_may_count_on(void **unused)
{
    const uint8_t *member = w->validator.key.public_key;
    (void)unused;
    dsdn_sys_head_edit(s, 0)->authority_epoch = 3;
    set_validator(member, DSDN_VALIDATOR_JAILED, 0);
    set_validator(key_of(0), DSDN_VALIDATOR_ACTIVE, 0);
    set_validator(key_of(1), DSDN_VALIDATOR_JAILED, 5);
    give_seat(3, key_of(3), key_of(2));
    give_seat(2, key_of(5), key_of(5));
    record(0, key_of(4), 1);
    for (int node = 0; node < 6; node++) assert_int_equal(dsdn_declare_expected(s, key_of(node), every), node % 2 == 0);
    assert_false(dsdn_declare_expected(s, key_of(4), 2 * every));
    assert_true(dsdn_declare_expected(s, member, every));
    dsdn_sys_head_edit(s, 0)->quorum_set = 1;
    assert_false(dsdn_declare_expected(s, member, every));
}

/* 0: there is no bundle. */
static uint64_t nonce_to_submit(struct dsdn_declarer *d, uint64_t now_ms)
{
    const struct dsdn_view bundle = dsdn_declarer_next(d, NULL, &w->validator.key, now_ms);
    return bundle.len ? dsdn_load64(bundle.bytes + DSDN_BUNDLE_AT_NONCE) : 0;
}

static void a_declaration_is_repeated_until_its_nonce_is_used(void **unused)
{
    const uint8_t *key = w->validator.key.public_key;
    struct dsdn_declarer d = {.len = 0};
    (void)unused;
    dsdn_sys_head_edit(s, 0)->sequence = 4 * every;
    assert_int_equal(nonce_to_submit(&d, 1000), 1);
    assert_int_equal(nonce_to_submit(&d, 5999), 0);
    assert_int_equal(nonce_to_submit(&d, 6000), 1);
    set_nonce(key, 1); /* by another bundle */
    assert_int_equal(nonce_to_submit(&d, 6001), 2);
    set_nonce(key, 2);
    set_validator(key, DSDN_VALIDATOR_JAILED, 0); /* the log does not record its declarations any more */
    assert_int_equal(nonce_to_submit(&d, 20000), 0);
    follower.settled.sequence += every;
    assert_int_equal(nonce_to_submit(&d, 20000), 3);
}

static void the_newest_recorded_root_is_preferably_that_of_the_sequencer(void **unused)
{
    struct dsdn_declared newest;
    (void)unused;
    assert_false(dsdn_declared_newest(s, &newest));
    record(256, key_of(0), 2);
    assert_true(dsdn_declared_newest(s, &newest) && newest.sequence == 256 && newest.root[0] == 2);
    record(255, NULL, 3);
    record(10, NULL, 1);
    assert_true(dsdn_declared_newest(s, &newest) && newest.sequence == 255 && newest.root[0] == 3);
    assert_int_equal(dsdn_declared_find(s, &(struct dsdn_declared){256, {4}}), DSDN_RECORDED_NONE);
    record(256, NULL, 4);
    record(256, key_of(1), 5);
    assert_true(dsdn_declared_newest(s, &newest) && newest.sequence == 256 && newest.root[0] == 4);
    assert_int_equal(dsdn_declared_find(s, &(struct dsdn_declared){256, {5}}), DSDN_RECORDED_SAME);
    assert_int_equal(dsdn_declared_find(s, &(struct dsdn_declared){256, {2}}), DSDN_RECORDED_SAME);
    assert_int_equal(dsdn_declared_find(s, &(struct dsdn_declared){256, {3}}), DSDN_RECORDED_OTHER);
    assert_int_equal(dsdn_declared_find(s, &(struct dsdn_declared){257, {4}}), DSDN_RECORDED_NONE);
}

/* ---- trusting ---- */

/* A batch with one declaration: of the sequencer with this key, or else in a bundle of the author. */
static struct dsdn_view declaration(const struct dsdn_sign_key *sequencer, const struct dsdn_sign_key *author, struct dsdn_declared declared)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_checkpoint_declared];
    const struct dsdn_ev_checkpoint_declared e = {.sequence = declared.sequence, .root = declared.root};
    struct dsdn_header header = {.sequence = 9};
    struct dsdn_view batch;
    uint8_t payload[64];
    uint32_t len;
    memcpy(header.genesis, w->genesis.hash, 32);
    if (sequencer) memcpy(header.publisher, sequencer->public_key, 32);
    dsdn_batch_builder_reset(w->builder);
    must(dsdn_event_encode(desc, 1, &e, payload, sizeof payload, &len, &error));
    must(dsdn_batch_builder_begin(w->builder, author ? DSDN_BUNDLE_POOL : DSDN_BUNDLE_AUTHORITY, author ? author->public_key : NULL, author != NULL, 0, &error));
    must(dsdn_batch_builder_event(w->builder, desc->type, 1, payload, len, &error));
    must(dsdn_batch_builder_end(w->builder, w->genesis.hash, author, &error));
    must(dsdn_batch_builder_finish(w->builder, &header, sequencer, &batch, &error));
    return batch;
}

static bool add_declaration(struct dsdn_buffer *to, const struct dsdn_sign_key *sequencer, const struct dsdn_sign_key *author, struct dsdn_declared declared)
{
    const struct dsdn_view batch = declaration(sequencer, author, declared), bundle = {batch.bytes + DSDN_BATCH_FIXED_LEN, batch.len - DSDN_BATCH_FIXED_LEN};
    bool added;
    must(dsdn_declarations_add(to, sequencer ? DSDN_DECLARATION_BATCH : DSDN_DECLARATION_BUNDLE, sequencer ? batch : bundle, &added, &error));
    return added;
}

/* Frees the declarations. */
static int check_root(struct dsdn_buffer *declarations, uint32_t *cnt)
{
    struct dsdn_signers signers;
    must(dsdn_signers_of(s, &signers, &error));
    int rc = dsdn_signers_check(&signers, &follower.settled, (struct dsdn_view){declarations->bytes, declarations->len}, cnt, &error);
    dsdn_signers_free(&signers);
    dsdn_buffer_free(declarations);
    *declarations = (struct dsdn_buffer){NULL, 0, 0};
    return rc;
}

static void a_root_needs_more_than_two_thirds_or_exactly_that_and_the_sequencer(void **unused)
{
    static const struct {
        uint64_t present, absent;
        bool sequencer, trusted;
    } cases[] = {{201, 100, false, true}, {200, 100, false, false}, {200, 100, true, true},
                 {199, 100, true, false}, {1, 100, true, false},    {UINT64_MAX / 3 * 2 + 1, UINT64_MAX / 3 - 1, false, true}};
    struct dsdn_buffer declarations = {NULL, 0, 0};
    uint32_t cnt;
    (void)unused;
    set_validator(key_of(2), DSDN_VALIDATOR_JAILED, 1000);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        set_validator(key_of(0), DSDN_VALIDATOR_ACTIVE, cases[i].present);
        set_validator(key_of(1), DSDN_VALIDATOR_ACTIVE, cases[i].absent);
        assert_true(add_declaration(&declarations, NULL, &w->node[0].key, follower.settled));
        assert_false(add_declaration(&declarations, NULL, &w->node[0].key, follower.settled));
        assert_true(add_declaration(&declarations, NULL, &w->node[2].key, follower.settled));
        assert_true(add_declaration(&declarations, NULL, &w->validator.key, follower.settled)); /* it has no stake */
        assert_true(add_declaration(&declarations, cases[i].sequencer ? &w->coordinator.key : &w->node[1].key, NULL, follower.settled));
        assert_false(add_declaration(&declarations, &w->coordinator.key, NULL, follower.settled));
        assert_int_equal(check_root(&declarations, &cnt), cases[i].trusted ? DSDN_OK : DSDN_E_UNVERIFIED);
        assert_int_equal(cnt, 1);
    }
}

static void without_validators_the_quorum_set_counts_and_then_either_sequencer(void **unused)
{
    struct dsdn_buffer declarations = {NULL, 0, 0};
    (void)unused;
    set_validator(w->validator.key.public_key, DSDN_VALIDATOR_JAILED, 0);
    memcpy(dsdn_sys_head_edit(s, 0)->next_authority, key_of(0), 32);
    for (uint32_t set = 0; set < 2; set++) {
        dsdn_sys_head_edit(s, 0)->quorum_set = set;
        add_declaration(&declarations, NULL, &w->validator.key, follower.settled);
        assert_int_equal(check_root(&declarations, NULL), set ? DSDN_E_UNVERIFIED : DSDN_OK);
        add_declaration(&declarations, &w->node[0].key, NULL, follower.settled);
        assert_int_equal(check_root(&declarations, NULL), set ? DSDN_OK : DSDN_E_UNVERIFIED);
    }
}

static void a_forged_or_unrelated_record_spoils_the_declarations(void **unused)
{
    enum { RECORD_HEAD = 5 };
    const struct dsdn_declared others[] = {{every, {7}}, {2 * every, {7, [31] = 1}}};
    struct dsdn_buffer d = {NULL, 0, 0};
    bool added;
    (void)unused;
    for (int batch = 0; batch < 2; batch++) {
        const struct dsdn_sign_key *sequencer = batch ? &w->coordinator.key : NULL, *author = batch ? NULL : &w->validator.key;
        for (size_t i = 0; i < 2; i++) {
            add_declaration(&d, sequencer, author, others[i]);
            assert_int_equal(check_root(&d, NULL), DSDN_E_ROOT);
            add_declaration(&d, sequencer, author, follower.settled);
            d.bytes[i ? d.len - 1 : RECORD_HEAD + (batch ? DSDN_HEADER_LEN : DSDN_BUNDLE_AT_SIGNATURE)] ^= 1;
            assert_int_equal(check_root(&d, NULL), DSDN_E_SIGNATURE);
        }
        add_declaration(&d, sequencer, author, follower.settled);
        d.len--;
        assert_int_equal(check_root(&d, NULL), DSDN_E_MALFORMED);
        must(dsdn_declarations_add(&d, batch ? DSDN_DECLARATION_BATCH : DSDN_DECLARATION_BUNDLE, text("short"), &added, &error));
        assert_int_equal(check_root(&d, NULL), DSDN_E_MALFORMED);
    }
    assert_int_equal(dsdn_declarations_add(&d, DSDN_DECLARATION_BATCH, (struct dsdn_view){key_of(0), DSDN_DECLARATIONS_MAX - RECORD_HEAD + 1}, &added, &error),
                     DSDN_E_TOO_LARGE);
    add_declaration(&d, &w->coordinator.key, NULL, follower.settled);
    dsdn_sys_head_edit(s, 0)->genesis[0] ^= 1;
    assert_int_equal(check_root(&d, NULL), DSDN_E_SIGNATURE);
}

/* ---- committees ---- */

static void members_hear_validators_coordinators_and_the_last_two_committees(void **unused)
{
    static const bool heard[] = {false, true, true, false, true, false, false};
    (void)unused;
    for (int node = 4; node < 7; node++) active_node(w, node, "a");
    for (int node = 4; node < 6; node++) dsdn_node_edit(s, dsdn_node_find(s, key_of(node)))->role = DSDN_NODE_ROLE_COORDINATOR;
    dsdn_node_edit(s, dsdn_node_find(s, key_of(5)))->status = DSDN_NODE_CLOSED;
    for (int node = 0; node < 4; node++) give_seat(1 + (uint64_t)node, key_of(node), key_of(node));
    dsdn_sys_head_edit(s, 0)->authority_epoch = 3;
    for (int node = 0; node < 7; node++) assert_int_equal(dsdn_members_take_part(s, key_of(node)), heard[node]);
    assert_true(dsdn_members_take_part(s, w->validator.key.public_key));
}

static void members_are_read_for_the_authority_and_the_next_one(void **unused)
{
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(s, 0);
    struct dsdn_members m;
    (void)unused;
    for (uint8_t epoch = 1; epoch <= 3; epoch++) give_seat(epoch, key_of(epoch), key_of(0));
    memcpy(head->authority, (uint8_t[32]){2}, 32);
    memcpy(head->next_authority, (uint8_t[32]){3}, 32);
    head->authority_epoch = 2;
    head->next_epoch = 3;
    assert_false(dsdn_members_read(s, (uint8_t[32]){1}, &m));
    for (uint8_t epoch = 2; epoch <= 3; epoch++) {
        assert_true(dsdn_members_read(s, (uint8_t[32]){epoch}, &m));
        assert_true(m.epoch == epoch && m.cnt == 1 && dsdn_equal32(m.list[0].key, key_of(epoch)));
    }
    head->next_epoch = 1; /* a single key follows a committee */
    assert_false(dsdn_members_read(s, (uint8_t[32]){3}, &m));
}

static struct dsdn_applicant *applicant_of(const struct person *p, const char *address)
{
    return dsdn_applicant_new(&(struct dsdn_applicant_options){.genesis = w->genesis.hash, .key = &p->key, .address = address});
}

static struct dsdn_view word_at(struct dsdn_applicant *a, uint64_t height)
{
    struct dsdn_view blob;
    must(dsdn_applicant_word(a, s, height, w->time_ms, &blob, &error));
    return blob;
}

static void only_a_validator_with_an_address_registers_and_waits_64_heights_to_repeat_it(void **unused)
{
    struct dsdn_applicant *stranger = applicant_of(&w->node[0], "host:1"), *hidden = applicant_of(&w->validator, NULL), *a = applicant_of(&w->validator, "host:1");
    (void)unused;
    assert_int_equal(word_at(stranger, 100).len + word_at(hidden, 100).len, 0);
    set_nonce(w->validator.key.public_key, 4);
    const struct dsdn_view blob = word_at(a, 100);
    assert_true(blob.len > 36 && word_at(a, 100).len == blob.len);
    assert_memory_equal(blob.bytes, "DSDD", 4);
    assert_memory_equal(blob.bytes + 4, w->genesis.hash, 32);
    assert_int_equal(blob.bytes[36], DSDN_BUNDLE_DIRECT);
    assert_int_equal(dsdn_load64(blob.bytes + 36 + DSDN_BUNDLE_AT_NONCE), 5);
    assert_non_null(memmem(blob.bytes, blob.len, "host:1", 6));
    dsdn_applicant_said(a, 100);
    assert_int_equal(word_at(a, 100).len + word_at(a, 163).len, 0);
    assert_int_not_equal(word_at(a, 164).len, 0);
    dsdn_applicant_free(stranger);
    dsdn_applicant_free(hidden);
    dsdn_applicant_free(a);
}

static void a_validator_that_runs_a_coordinator_elsewhere_does_not_register(void **unused)
{
    struct dsdn_applicant *a = applicant_of(&w->validator, "host:1");
    (void)unused;
    active_node(w, 0, "a");
    struct dsdn_row_node *node = dsdn_node_edit(s, dsdn_node_find(s, key_of(0)));
    memcpy(node->operator, w->validator.key.public_key, 32);
    assert_int_not_equal(word_at(a, 100).len, 0);
    node->role = DSDN_NODE_ROLE_COORDINATOR;
    assert_int_equal(word_at(a, 101).len, 0);
    dsdn_applicant_free(a);
}

/* ---- takeovers ---- */

static int make_takeover(struct dsdn_batch *batch)
{
    struct dsdn_view bytes;
    int rc = dsdn_takeover_make(NULL, w->genesis.hash, key_of(0), w->builder, &bytes, &error);
    return rc ? rc : dsdn_batch_decode(bytes.bytes, bytes.len, batch, &error);
}

static void a_takeover_continues_the_head_and_has_no_publisher(void **unused)
{
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(s, 0);
    struct dsdn_batch batch;
    const struct dsdn_header *h = &batch.header;
    (void)unused;
    head->origin_height = 40;
    assert_int_equal(make_takeover(&batch), DSDN_E_AGAIN);
    follower.origin = (struct dsdn_origin){.height = 41, .time_ms = head->time_ms + 5};
    must(make_takeover(&batch));
    assert_true(h->origin.height == 41 && h->time_ms == head->time_ms + 5);

    *head = (struct dsdn_sys_row_head){.sequence = 2, .authority_epoch = 3, .origin_height = 4, .origin_time = 5, .origin_hash = {6},
                                       .cursor_height = 1, .cursor_index = 7, .time_ms = 8, .batch_hash = {9}};
    must(make_takeover(&batch));
    assert_true(h->sequence == 2 && h->committee_epoch == 3 && h->time_ms == 8 && h->prev[0] == 9 && dsdn_zero32(h->publisher));
    assert_true(h->origin.height == 4 && h->origin.time_ms == 5 && h->origin.hash[0] == 6 && h->cursor.height == 1 && h->cursor.blob_index == 7);
    assert_memory_equal(h->genesis, w->genesis.hash, 32);
    assert_non_null(memmem(batch.body, h->body_len, key_of(0), 32));
    batch.len = DSDN_TAKEOVER_MAX;
    must(dsdn_admit_batch(w->engine, &batch, &error));
    batch.len++;
    assert_int_equal(dsdn_admit_batch(w->engine, &batch, &error), DSDN_E_TOO_LARGE);
}

static void only_a_whole_batch_of_a_known_sequencer_is_admitted(void **unused)
{
    static const int codes[] = {DSDN_OK, DSDN_E_AUTHORITY, DSDN_E_SIGNATURE, DSDN_E_BODY_HASH};
    (void)unused;
    for (size_t i = 0; i < sizeof codes / sizeof *codes; i++) {
        const struct dsdn_view bytes = declaration(codes[i] == DSDN_E_AUTHORITY ? &w->node[0].key : &w->coordinator.key, NULL, follower.settled);
        struct dsdn_batch batch;
        ((uint8_t *)bytes.bytes)[DSDN_HEADER_LEN] ^= codes[i] == DSDN_E_SIGNATURE;
        ((uint8_t *)bytes.bytes)[bytes.len - 1] ^= codes[i] == DSDN_E_BODY_HASH;
        must(dsdn_batch_decode(bytes.bytes, bytes.len, &batch, &error));
        assert_int_equal(dsdn_admit_batch(w->engine, &batch, &error), codes[i]);
    }
}

static void a_registration_waits_for_rotation_and_two_row_fees(void **unused)
{
    struct dsdn_applicant *a = applicant_of(&w->validator, "host:1");
    const uint8_t *key = w->validator.key.public_key;
    (void)unused;
    dsdn_sys_head_edit(s, 0)->feature_level = 1;
    s->parameters[DSDN_PARAMETER_row_fee] = 50;
    make_room(dsdn_TABLE_account);
    if (dsdn_account_find(s, key) == DSDN_NO_ROW) dsdn_account_insert(s, key);
    dsdn_state_settle(s);
    for (uint64_t i = 0; i < 4; i++) {
        s->parameters[DSDN_PARAMETER_rotation] = i % 2 == 0;
        dsdn_account_edit(s, dsdn_account_find(s, key))->balance = 99 + i / 2;
        dsdn_sys_head_edit(s, 0)->batch_hash[0]++; /* a new batch at the same height */
        assert_int_equal(word_at(a, 10).len != 0, i == 2);
        assert_int_equal(dsdn_applicant_lacks(a), i == 0);
    }
    dsdn_applicant_free(a);
}

static void erased_rows_are_neither_roots_nor_coordinators(void **unused)
{
    (void)unused;
    struct dsdn_applicant *a = applicant_of(&w->validator, "host:1");
    struct dsdn_declared newest;
    active_node(w, 0, "a");
    uint32_t row = dsdn_node_find(s, key_of(0));
    memcpy(dsdn_node_edit(s, row)->operator, w->validator.key.public_key, 32);
    dsdn_node_edit(s, row)->role = DSDN_NODE_ROLE_COORDINATOR;
    record(10, NULL, 1);
    dsdn_node_erase(s, row);
    dsdn_sys_attestation_erase(s, 0);
    assert_false(dsdn_declared_newest(s, &newest));
    assert_int_not_equal(word_at(a, 100).len, 0);
    dsdn_applicant_free(a);
}

static uint32_t valid_receipts;

__typeof__(dsdn_receipt_look) __wrap_dsdn_receipt_look;
dsdn_outcome __wrap_dsdn_receipt_look(const struct dsdn_state *of, uint32_t row, uint64_t time_ms,
                                      struct dsdn_ev_receipt_signed *e)
{
    (void)of, (void)time_ms, (void)e;
    return row < valid_receipts ? DSDN_OUTCOME_OK : DSDN_UNMET(RECEIPT_SIGNERS);
}

static void a_member_vouches_for_up_to_256_receipts_that_it_would_sign(void **unused)
{
    (void)unused;
    struct dsdn_applicant *a = applicant_of(&w->node[0], NULL);
    struct dsdn_bundle bundle;
    give_seat(1, key_of(0), key_of(0));
    dsdn_sys_head_edit(s, 0)->authority_epoch = 1;
    dsdn_sys_head_edit(s, 0)->feature_level = 2;
    s->parameters[DSDN_PARAMETER_answer_ms] = 0;
    must(dsdn_table_reserve(&s->tables[dsdn_TABLE_receipt], 257, &error));
    for (uint32_t i = 0; i < 257; i++)
        dsdn_receipt_edit(s, dsdn_receipt_insert(s, (uint8_t[32]){(uint8_t)i, (uint8_t)(i >> 8)}))->state =
            DSDN_RECEIPT_OPEN;
    dsdn_state_settle(s);
    for (valid_receipts = 255; valid_receipts <= 257; valid_receipts += 2) {
        const struct dsdn_view blob = word_at(a, valid_receipts);
        assert_true(blob.len > 36);
        const uint8_t *at = blob.bytes + 36;
        must(dsdn_bundle_next(blob.bytes, &at, blob.bytes + blob.len, &bundle, &error));
        assert_int_equal(bundle.event_count, valid_receipts == 255 ? 255 : 256);
    }
    dsdn_applicant_free(a);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_settled_root_is_due_once_from_each_signer),
        TEST(declarations_are_expected_of_those_whom_followers_may_count_on),
        TEST(a_declaration_is_repeated_until_its_nonce_is_used),
        TEST(the_newest_recorded_root_is_preferably_that_of_the_sequencer),
        TEST(a_root_needs_more_than_two_thirds_or_exactly_that_and_the_sequencer),
        TEST(without_validators_the_quorum_set_counts_and_then_either_sequencer),
        TEST(a_forged_or_unrelated_record_spoils_the_declarations),
        TEST(members_hear_validators_coordinators_and_the_last_two_committees),
        TEST(members_are_read_for_the_authority_and_the_next_one),
        TEST(only_a_validator_with_an_address_registers_and_waits_64_heights_to_repeat_it),
        TEST(a_validator_that_runs_a_coordinator_elsewhere_does_not_register),
        TEST(a_takeover_continues_the_head_and_has_no_publisher),
        TEST(only_a_whole_batch_of_a_known_sequencer_is_admitted),
        TEST(a_registration_waits_for_rotation_and_two_row_fees),
        TEST(erased_rows_are_neither_roots_nor_coordinators),
        TEST(a_member_vouches_for_up_to_256_receipts_that_it_would_sign),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
