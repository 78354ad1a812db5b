/* Checkpoints and the genesis between peers, message by message (docs/formats/peers.md). */
#include "tests/support/peer_wire.h"

#include "adapters/p2p/checkpoint_exchange.h"
#include "adapters/p2p/genesis_exchange.h"
#include "log/hash.h"

#include <zstd.h>

enum { KIB = 1024, PIECE = 512 * KIB, SEQUENCE = 70 };

/* What the owner of the protocols has and says. */
static struct {
    size_t genesis_len;
    uint8_t variant;       /* added to every byte of a checkpoint */
    uint8_t later_variant; /* added behind its first part */
    uint64_t checkpoint_len, declarations_len;
    struct checkpoint_list list;
    bool unsure, disk_full;
    uint64_t writes, written_at, written_len;
} owner;

static struct checkpoint_exchange checkpoints;
static struct genesis_exchange genesis;
static struct checkpoint_survey survey;
static struct checkpoint_task task;
static struct dsdn_buffer fetched;
static bool have[3];

static bool list_checkpoints(void *self, struct checkpoint_list *out)
{
    (void)self;
    *out = owner.list;
    return !owner.unsure;
}

/* Every byte of part n is n. */
static uint64_t read_checkpoint(void *self, uint64_t sequence, bool declarations, uint64_t offset, uint8_t *out, size_t len)
{
    uint64_t total = sequence != SEQUENCE ? 0 : declarations ? owner.declarations_len : owner.checkpoint_len;
    (void)self;
    if (len && offset < total)
        memset(out, (int)(offset / PIECE + owner.variant + (offset ? owner.later_variant : 0)),
               total - offset < len ? total - offset : len);
    return total;
}

static int write_part(void *self, uint64_t offset, struct dsdn_view part, struct dsdn_error *error)
{
    (void)self;
    if (owner.disk_full) return dsdn_fail(error, DSDN_E_IO, "the disk is full");
    owner.writes++;
    owner.written_at = offset;
    owner.written_len = part.len;
    return DSDN_OK;
}

static struct dsdn_view own_genesis(void *self)
{
    (void)self;
    return owner.genesis_len ? BODY(FILL(1, owner.genesis_len - 1), U8(2)) : NO_BODY;
}

static int set_up(void **state)
{
    (void)state;
    memset(&owner, 0, sizeof owner);
    memset(have, 0, sizeof have);
    wire_open(NULL);
    checkpoints = (struct checkpoint_exchange){.swarm = wire.swarm, .list = list_checkpoints, .read = read_checkpoint};
    genesis = (struct genesis_exchange){.swarm = wire.swarm, .own = own_genesis};
    return swarm_add(wire.swarm, &checkpoint_protocol, &checkpoints, NULL) || swarm_add(wire.swarm, &genesis_protocol, &genesis, NULL);
}

static int tear_down(void **state)
{
    (void)state;
    wire_close();
    checkpoint_exchange_free(&checkpoints);
    dsdn_buffer_free(&fetched);
    return genesis.downloads != 0;
}

static void start_anew(void)
{
    assert_int_equal(tear_down(NULL), 0);
    assert_int_equal(set_up(NULL), 0);
}

/* ---- serving checkpoints ---- */

static const uint8_t *part_hash(uint8_t index, size_t len)
{
    static uint8_t hashes[4][32];
    dsdn_sha256(BODY(FILL(index, len)).bytes, len, hashes[index]);
    return hashes[index];
}

static void the_list_has_the_documented_bytes(void **state)
{
    (void)state;
    struct far *far = far_stranger();
    assert_response(far_ask(far, KIND_CHECKPOINTS, NO_BODY), SWARM_OK, BODY(U16(0)));
    owner.list = (struct checkpoint_list){.items = {{9, {1}, 2, 3, 4}, {8, {5}, 6, 7, 8}}, .cnt = 2, .has_batch = true, .batch = {0xb}};
    assert_response(far_ask(far, KIND_CHECKPOINTS, NO_BODY), SWARM_OK,
                    BODY(U16(2), U64(9), U8(1), FILL(0, 31), U64(2), U64(3), U64(4), U64(8), U8(5), FILL(0, 31), U64(6), U64(7), U64(8),
                         U8(0xb), FILL(0, 288)));
    owner.unsure = true;
    assert_status(far_ask(far, KIND_CHECKPOINTS, NO_BODY), SWARM_NOT_FOUND);
}

static void declarations_are_served_in_pieces(void **state)
{
    (void)state;
    struct far *far = far_stranger();
    owner.declarations_len = PIECE + 3;
    assert_response(far_ask(far, KIND_DECLARATIONS, BODY(U64(SEQUENCE), U32(0))), SWARM_OK, BODY(U32(PIECE + 3), FILL(0, PIECE)));
    assert_response(far_ask(far, KIND_DECLARATIONS, BODY(U64(SEQUENCE), U32(PIECE))), SWARM_OK, BODY(U32(PIECE + 3), FILL(1, 3)));
    assert_status(far_ask(far, KIND_DECLARATIONS, BODY(U64(SEQUENCE), U32(PIECE + 3))), SWARM_NOT_FOUND);
    assert_status(far_ask(far, KIND_DECLARATIONS, BODY(U64(SEQUENCE + 1), U32(0))), SWARM_NOT_FOUND);
    assert_status(far_ask(far, KIND_DECLARATIONS, BODY(U64(SEQUENCE))), SWARM_REFUSED);
}

static void a_part_is_served_only_with_the_requested_hash(void **state)
{
    uint8_t part[8];
    (void)state;
    struct far *far = far_stranger();
    const uint8_t *first = part_hash(0, PIECE), *last = part_hash(1, 5);
    owner.checkpoint_len = PIECE + 5;
    assert_response(far_ask(far, KIND_MANIFEST, BODY(U64(SEQUENCE), U32(0))), SWARM_OK, BODY(U32(64), BYTES(first, 32), BYTES(last, 32)));
    assert_response(far_ask(far, KIND_MANIFEST, BODY(U64(SEQUENCE), U32(32))), SWARM_OK, BODY(U32(64), BYTES(last, 32)));
    assert_status(far_ask(far, KIND_MANIFEST, BODY(U64(SEQUENCE + 1), U32(0))), SWARM_NOT_FOUND);

    const struct sent *packed = far_ask(far, KIND_PART, BODY(U64(SEQUENCE), U32(1), BYTES(last, 32)));
    assert_int_equal(ZSTD_decompress(part, sizeof part, packed->body.bytes, packed->body.len), 5);
    assert_memory_equal(part, "\1\1\1\1\1", 5);
    assert_status(far_ask(far, KIND_PART, BODY(U64(SEQUENCE), U32(1), BYTES(first, 32))), SWARM_NOT_FOUND);
    assert_status(far_ask(far, KIND_PART, BODY(U64(SEQUENCE), U32(2), BYTES(last, 32))), SWARM_NOT_FOUND);
    owner.later_variant = 1; /* the file is damaged */
    assert_status(far_ask(far, KIND_PART, BODY(U64(SEQUENCE), U32(1), BYTES(last, 32))), SWARM_NOT_FOUND);
}

static void a_long_manifest_is_computed_over_several_ticks(void **state)
{
    (void)state;
    for (int deleted = 0; deleted < 2; deleted++, start_anew()) {
        struct far *far = far_stranger();
        owner.checkpoint_len = 32 * PIECE + 1;
        assert_response(far_ask(far, KIND_MANIFEST, BODY(U64(SEQUENCE), U32(0))), SWARM_BUSY, BODY(U32(100)));
        if (deleted) owner.checkpoint_len = 0;
        wire_tick();
        assert_status(far_ask(far, KIND_MANIFEST, BODY(U64(SEQUENCE), U32(32 * 32))), deleted ? SWARM_NOT_FOUND : SWARM_OK);
    }
}

/* ---- fetching checkpoints ---- */

#define ITEM(sequence, root, bytes) U64(sequence), FILL(root, 32), U64(bytes), U64(300), U64(400)

enum { FILE_LEN = 2 * PIECE + 5 };

static void start_task(uint8_t kind, size_t bytes_max)
{
    task = (struct checkpoint_task){.kind = kind, .survey = &survey, .source = survey.sources, .timeout_ms = 20000, .bytes = &fetched,
                                    .checkpoint = {.sequence = SEQUENCE, .bytes = FILE_LEN}, .bytes_max = bytes_max, .have = have,
                                    .write = write_part, .why = "it lied"};
    memset(task.checkpoint.root, 1, 32);
    checkpoint_start(&checkpoints, &task);
}

static void give_list(struct far *far, struct dsdn_view list)
{
    far_answer(far, far_next(far, KIND_CHECKPOINTS), SWARM_OK, list);
}

static struct far *only_source(void)
{
    struct far *far = far_dialled();
    start_task(KIND_CHECKPOINTS, 0);
    give_list(far, BODY(U16(1), ITEM(SEQUENCE, 1, FILE_LEN)));
    return far;
}

static void start_parts(void)
{
    for (uint8_t i = 0; i < 3; i++) assert_int_equal(dsdn_buffer_add(&fetched, part_hash(i, i < 2 ? PIECE : 5), 32, NULL), 0);
    start_task(KIND_PART, 0);
}

static void give_part(struct far *far, const struct sent *request, uint8_t value, size_t len)
{
    uint8_t packed[200];
    far_answer(far, request, SWARM_OK, BODY(BYTES(packed, ZSTD_compress(packed, sizeof packed, BODY(FILL(value, len)).bytes, len, 1))));
}

#define assert_task_ended(expected, text)                                                                    \
    assert_true(task.done && task.error.code == (expected) && strstr(task.error.message, text))

static void a_survey_asks_twelve_dialled_peers_and_four_others(void **state)
{
    uint32_t asked[2] = {0, 0};
    (void)state;
    for (int i = 0; i < 14; i++) far_stranger(), far_dialled();
    start_task(KIND_CHECKPOINTS, 0);
    for (struct far *far = wire.fars; far; far = far->next) asked[far->peer->outbound] += far_count(far, KIND_CHECKPOINTS);
    assert_true(asked[true] == 12 && asked[false] == 4 && survey.cnt == 16);
    for (uint32_t i = 0; i < survey.cnt; i++) assert_int_equal(survey.sources[i].outbound, i < 12);
    wire_pass(19999);
    assert_false(task.done);
    wire_pass(1);
    assert_task_ended(DSDN_OK, "");
}

static void a_list_is_read(void **state)
{
    (void)state;
    struct far *far = far_dialled(), *unsure = far_stranger();
    start_task(KIND_CHECKPOINTS, 0);
    give_list(far, BODY(U16(2), ITEM(INT64_MAX, 1, 100), ITEM(8, 2, 200), FILL(0xb, 289)));
    assert_false(task.done);
    far_answer(unsure, far_next(unsure, KIND_CHECKPOINTS), SWARM_NOT_FOUND, NO_BODY);
    assert_task_ended(DSDN_OK, "");
    const struct checkpoint_source *s = survey.sources;
    const struct listed_checkpoint *c = &s->list.items[1];
    assert_true(s->answered && !s[1].answered && dsdn_equal32(s->key, far->key) && ip_equal(&s->address, &far->address));
    assert_true(s->list.cnt == 2 && s->list.has_batch && s->list.batch[288] == 0xb);
    assert_true(c->sequence == 8 && c->root[31] == 2 && c->bytes == 200 && c->height == 300 && c->time_ms == 400);
    assert_string_equal(wire.ban, "");
}

static void a_malformed_list_is_banned(void **state)
{
    (void)state;
    for (int i = 0; i < 8; i++, start_anew()) {
        struct far *far = far_dialled();
        start_task(KIND_CHECKPOINTS, 0);
        const struct dsdn_view lists[] = {BODY(U8(0)),
                                          BODY(U16(0), U8(0)),
                                          BODY(U16(0), FILL(0, 290)),
                                          BODY(U16(2), ITEM(9, 1, 100)),
                                          BODY(U16(1), ITEM(9, 1, 0)),
                                          BODY(U16(1), ITEM(UINT64_C(1) << 63, 1, 100)),
                                          BODY(U16(2), ITEM(9, 1, 100), ITEM(9, 1, 100)),
                                          BODY(U16(2), ITEM(8, 1, 100), ITEM(9, 1, 100))};
        give_list(far, lists[i]);
        assert_true(far_is_banned(far) && !survey.sources->answered && task.done);
    }
}

static void declarations_that_grow_are_cut_at_their_first_length(void **state)
{
    (void)state;
    struct far *far = only_source();
    start_task(KIND_DECLARATIONS, PIECE + 9);
    const struct sent *request = far_next(far, KIND_DECLARATIONS);
    assert_body(request, BODY(U64(SEQUENCE), U32(0)));
    far_answer(far, request, SWARM_OK, BODY(U32(PIECE + 3), FILL(1, PIECE)));
    assert_body(request = far_next(far, KIND_DECLARATIONS), BODY(U64(SEQUENCE), U32(PIECE)));
    far_answer(far, request, SWARM_OK, BODY(U32(PIECE + 9), FILL(2, 9)));
    assert_task_ended(DSDN_OK, "");
    assert_true(fetched.len == PIECE + 3 && fetched.bytes[PIECE - 1] == 1 && fetched.bytes[PIECE] == 2);

    fetched.len = 0;
    start_task(KIND_MANIFEST, 96);
    far_answer(far, far_next(far, KIND_MANIFEST), SWARM_OK, BODY(U32(96), FILL(3, 96)));
    assert_true(task.done && !task.error.code && fetched.len == 96);
}

static void declarations_or_a_manifest_of_the_wrong_length_are_banned(void **state)
{
    static const struct {
        uint8_t kind;
        uint32_t max, total, len;
    } rows[] = {{KIND_DECLARATIONS, 96, 97, 97}, {KIND_DECLARATIONS, 96, 0, 0}, {KIND_DECLARATIONS, 96, 50, 49},
                {KIND_DECLARATIONS, 96, 50, 51}, {KIND_MANIFEST, 96, 64, 64},   {KIND_DECLARATIONS, 2 * PIECE, PIECE + 2, PIECE}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++, start_anew()) {
        struct far *far = only_source();
        start_task(rows[i].kind, rows[i].max);
        far_answer(far, far_next(far, rows[i].kind), SWARM_OK, BODY(U32(rows[i].total), FILL(1, rows[i].len)));
        if (rows[i].len == PIECE) far_answer(far, far_next(far, rows[i].kind), SWARM_OK, BODY(U32(PIECE + 1), U8(1))); /* they shrink */
        assert_task_ended(DSDN_E_MALFORMED, rows[i].kind == KIND_MANIFEST ? "manifest" : "declarations");
        assert_true(far_is_banned(far));
    }
}

static void a_task_says_why_it_failed(void **state)
{
    (void)state;
    struct far *far = only_source();
    start_task(KIND_MANIFEST, 96);
    far_answer(far, far_next(far, KIND_MANIFEST), SWARM_NOT_FOUND, NO_BODY);
    assert_task_ended(DSDN_E_NOT_FOUND, "no longer");
    start_task(KIND_MANIFEST, 96);
    far_answer(far, far_next(far, KIND_MANIFEST), SWARM_REFUSED, NO_BODY);
    assert_task_ended(DSDN_E_IO, "did not respond");
    start_task(KIND_MANIFEST, 96);
    wire_pass(20000);
    assert_task_ended(DSDN_E_AGAIN, "in time");

    start_task(KIND_MANIFEST, 96);
    far_answer(far, far_next(far, KIND_MANIFEST), SWARM_NOT_FOUND, NO_BODY); /* of the task before */
    assert_false(task.done);
    start_task(0, 0);
    assert_true(task.done && far_is_banned(far));
    assert_string_equal(wire.ban, "it lied");
}

static void a_busy_peer_is_asked_again_after_at_least_100_ms(void **state)
{
    (void)state;
    struct far *far = only_source();
    start_task(KIND_MANIFEST, 96);
    far_answer(far, far_next(far, KIND_MANIFEST), SWARM_BUSY, BODY(U32(700)));
    assert_due_in(far, KIND_MANIFEST, 700);
    far_answer(far, far_next(far, KIND_MANIFEST), SWARM_BUSY, BODY(U32(0)));
    assert_due_in(far, KIND_MANIFEST, 100);
    assert_int_equal(far_count(far, KIND_MANIFEST), 1);
}

static void parts_come_from_all_who_list_the_same_checkpoint(void **state)
{
    (void)state;
    struct far *slow = far_dialled(), *fast = far_stranger(), *other_root = far_stranger(), *other_len = far_stranger();
    start_task(KIND_CHECKPOINTS, 0);
    give_list(slow, BODY(U16(1), ITEM(SEQUENCE, 1, FILE_LEN)));
    give_list(fast, BODY(U16(2), ITEM(SEQUENCE + 1, 2, 10), ITEM(SEQUENCE, 1, FILE_LEN)));
    give_list(other_root, BODY(U16(1), ITEM(SEQUENCE, 2, FILE_LEN)));
    give_list(other_len, BODY(U16(1), ITEM(SEQUENCE, 1, FILE_LEN + 1)));
    start_parts();
    assert_int_equal(far_count(other_root, KIND_PART) + far_count(other_len, KIND_PART), 0);
    const struct sent *held_up = far_next(slow, KIND_PART), *request = far_next(fast, KIND_PART);
    assert_body(request, BODY(U64(SEQUENCE), U32(1), BYTES(part_hash(1, PIECE), 32)));
    give_part(fast, request, 1, PIECE);
    assert_true(owner.written_at == PIECE && owner.written_len == PIECE && have[1]);
    request = far_next(fast, KIND_PART);
    far_answer(fast, request, SWARM_BUSY, BODY(U32(0)));
    wire_pass(100);
    give_part(fast, far_next(fast, KIND_PART), 2, 5);
    assert_true(owner.written_at == 2 * (uint64_t)PIECE && owner.written_len == 5);
    assert_due_in(fast, KIND_PART, 900);
    give_part(fast, far_next(fast, KIND_PART), 0, PIECE);
    assert_task_ended(DSDN_OK, "");
    give_part(slow, held_up, 0, PIECE);
    assert_int_equal(owner.writes, 3);
}

static void a_part_that_arrives_twice_is_written_once(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++) far_dialled();
    start_task(KIND_CHECKPOINTS, 0);
    for (struct far *far = wire.fars; far; far = far->next) give_list(far, BODY(U16(1), ITEM(SEQUENCE, 1, FILE_LEN)));
    have[0] = true;
    start_parts();
    wire_pass(1000); /* the peer without a request now gets the last part too */
    for (struct far *far = wire.fars; far; far = far->next) {
        const struct sent *request = far_next(far, KIND_PART);
        if (dsdn_load32(request->body.bytes + 8) == 2) give_part(far, request, 2, 5);
    }
    assert_true(owner.writes == 1 && have[2] && !task.done);
}

static void a_false_part_is_banned_and_a_failed_write_ends_the_task(void **state)
{
    static const struct {
        uint8_t value;
        size_t len;
        bool banned;
    } rows[] = {{3, 5, true}, {2, 4, true}, {2, 6, true}, {2, 5, false}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++, start_anew()) {
        struct far *far = only_source();
        have[0] = have[1] = owner.disk_full = true;
        start_parts();
        give_part(far, far_next(far, KIND_PART), rows[i].value, rows[i].len);
        assert_task_ended(DSDN_E_IO, rows[i].banned ? "no peer sends the missing parts" : "the disk is full");
        assert_true(far_is_banned(far) == rows[i].banned && !have[2]);
    }
}

/* ---- the genesis ---- */

static void the_genesis_is_served_in_pieces(void **state)
{
    enum { LEN = 256 * KIB + 1 };
    (void)state;
    struct far *far = far_stranger();
    assert_status(far_ask(far, KIND_GENESIS, BODY(U32(0))), SWARM_NOT_FOUND);
    owner.genesis_len = LEN;
    assert_response(far_ask(far, KIND_GENESIS, BODY(U32(0))), SWARM_OK, BODY(U32(LEN), FILL(1, LEN - 1)));
    assert_response(far_ask(far, KIND_GENESIS, BODY(U32(LEN - 1))), SWARM_OK, BODY(U32(LEN), U8(2)));
    assert_status(far_ask(far, KIND_GENESIS, BODY(U32(LEN))), SWARM_REFUSED);
    assert_status(far_ask(far, KIND_GENESIS, BODY(U16(0))), SWARM_REFUSED);
}

static void four_dialled_peers_of_the_network_are_asked_for_the_genesis(void **state)
{
    (void)state;
    struct far *stranger = far_stranger(), *newcomer = far_new(NULL);
    newcomer->hello.genesis[0] = 0;
    far_dial(newcomer);
    for (int i = 0; i < 5; i++) far_dialled();
    genesis_want(&genesis, (const uint8_t[32]){2});
    wire_pass(5000);
    assert_int_equal(genesis.downloads, 0);
    genesis_want(&genesis, (const uint8_t[32]){1});
    wire_pass(6000);
    assert_int_equal(genesis.downloads, 4);
    assert_int_equal(far_count(stranger, KIND_GENESIS) + far_count(newcomer, KIND_GENESIS), 0);
}

static void a_peer_without_the_genesis_is_asked_again_after_five_seconds(void **state)
{
    (void)state;
    genesis_want(&genesis, (const uint8_t[32]){1});
    struct far *far = far_dialled();
    far_answer(far, far_next(far, KIND_GENESIS), SWARM_BUSY, BODY(U32(1)));
    assert_string_equal(genesis.failure.message, "20.1.0.1:45831: it is busy");
    assert_due_in(far, KIND_GENESIS, 5001);
    wire_pass(15000);
    assert_string_equal(genesis.failure.message, "20.1.0.1:45831: no response");
    assert_true(genesis.failure.code == DSDN_E_IO && !far_is_banned(far));
    genesis_want(&genesis, (const uint8_t[32]){0});
    assert_int_equal(genesis.failure.code, DSDN_OK);
}

static void a_genesis_that_changes_its_length_is_banned(void **state)
{
    (void)state;
    genesis_want(&genesis, (const uint8_t[32]){1});
    struct far *far = far_dialled();
    far_answer(far, far_next(far, KIND_GENESIS), SWARM_OK, BODY(U32(4 << 20), FILL(1, 256 * (size_t)KIB)));
    assert_false(far_is_banned(far));
    far_answer(far, far_next(far, KIND_GENESIS), SWARM_OK, BODY(U32(3 << 20), FILL(1, 256 * (size_t)KIB)));
    assert_string_equal(wire.ban, "a piece of its genesis has the wrong length");
}

static void a_list_has_at_most_256_checkpoints(void **state)
{
    uint8_t items[257][64] = {{0}};
    (void)state;
    for (size_t i = 0; i < COUNT(items); i++) {
        dsdn_store64(items[i], 1000 - i);
        items[i][40] = 1;
    }
    for (size_t cnt = 256; cnt <= 257; cnt++, start_anew()) {
        struct far *far = far_dialled();
        start_task(KIND_CHECKPOINTS, 0);
        give_list(far, BODY(U16(cnt), BYTES((const uint8_t *)items, 64 * cnt)));
        assert_int_equal(far_is_banned(far), cnt == 257);
    }
}

static void a_peer_that_lacks_a_part_leaves_it_to_the_others(void **state)
{
    (void)state;
    struct far *first = far_dialled(), *second = far_stranger();
    start_task(KIND_CHECKPOINTS, 0);
    for (struct far *far = wire.fars; far; far = far->next)
        give_list(far, BODY(U16(1), ITEM(SEQUENCE, 1, FILE_LEN)));
    start_task(KIND_MANIFEST, 96);
    assert_true(far_count(first, KIND_MANIFEST) == 1 && !far_count(second, KIND_MANIFEST));
    have[0] = have[1] = true;
    start_parts();
    far_answer(first, far_next(first, KIND_PART), SWARM_NOT_FOUND, NO_BODY);
    give_part(second, far_next(second, KIND_PART), 2, 5);
    assert_task_ended(DSDN_OK, "");

    have[0] = false; /* a new task starts at the first part, and asks both again */
    start_task(KIND_PART, 0);
    const struct sent *request = far_next(first, KIND_PART);
    assert_body(request, BODY(U64(SEQUENCE), U32(0), BYTES(part_hash(0, PIECE), 32)));
    checkpoint_start(&checkpoints, NULL);
    give_part(first, request, 0, PIECE);
    assert_true(owner.writes == 1 && !task.done);
}

static void lengths_at_their_limits_are_served(void **state)
{
    (void)state;
    struct far *far = far_stranger();
    owner.checkpoint_len = PIECE;
    assert_response(far_ask(far, KIND_MANIFEST, BODY(U64(SEQUENCE), U32(0))), SWARM_OK,
                    BODY(U32(32), BYTES(part_hash(0, PIECE), 32)));
    owner.declarations_len = UINT32_MAX;
    assert_status(far_ask(far, KIND_DECLARATIONS, BODY(U64(SEQUENCE), U32(UINT32_MAX - 1))), SWARM_OK);
    owner.declarations_len++;
    assert_status(far_ask(far, KIND_DECLARATIONS, BODY(U64(SEQUENCE), U32(0))), SWARM_NOT_FOUND);
}

static void a_genesis_piece_of_the_wrong_length_is_banned(void **state)
{
    static const uint32_t rows[][2] = {{0, 0}, {5, 4}, {5, 6}, {(4 << 20) + 1, 256 * KIB}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++, start_anew()) {
        genesis_want(&genesis, (const uint8_t[32]){1});
        struct far *far = far_dialled();
        far_answer(far, far_next(far, KIND_GENESIS), SWARM_OK, BODY(U32(rows[i][0]), FILL(1, rows[i][1])));
        assert_string_equal(wire.ban, "a piece of its genesis has the wrong length");
    }
}

static void a_manifest_follows_its_file(void **state)
{
    (void)state;
    static const uint8_t files[][2] = {/* content, length */ {0, 5}, {1, 5}, {1, 6}, {1, 4}};
    struct far *far = far_stranger();
    for (size_t i = 0; i < COUNT(files); i++) {
        const uint8_t *hash = part_hash(files[i][0], files[i][1]);
        owner.variant = files[i][0];
        owner.checkpoint_len = files[i][1];
        assert_response(far_ask(far, KIND_MANIFEST, BODY(U64(SEQUENCE), U32(0))), SWARM_OK,
                        BODY(U32(32), BYTES(hash, 32)));
        assert_status(far_ask(far, KIND_PART, BODY(U64(SEQUENCE), U32(0), BYTES(hash, 32))), SWARM_OK);
    }
    owner.variant = 0;
    for (owner.checkpoint_len = 9000; owner.checkpoint_len <= 9001; owner.checkpoint_len++)
        assert_status(far_ask(far, KIND_PART,
                              BODY(U64(SEQUENCE), U32(0), BYTES(part_hash(0, owner.checkpoint_len), 32))),
                      SWARM_OK);
    owner.checkpoint_len = 0;
    assert_status(far_ask(far, KIND_MANIFEST, BODY(U64(SEQUENCE), U32(0))), SWARM_NOT_FOUND);
    assert_status(far_ask(far, KIND_PART, BODY(U64(SEQUENCE), FILL(0, 36))), SWARM_NOT_FOUND);
    assert_null(checkpoints.manifests);
}

static void an_older_or_shorter_checkpoint_is_no_source_of_parts(void **state)
{
    (void)state;
    struct far *gone = far_dialled(), *older = far_stranger(), *shorter = far_stranger();
    start_task(KIND_CHECKPOINTS, 0);
    give_list(older, BODY(U16(1), ITEM(SEQUENCE - 1, 1, FILE_LEN)));
    give_list(shorter, BODY(U16(1), ITEM(SEQUENCE, 1, FILE_LEN - 1)));
    far_hang_up(gone);
    start_parts();
    assert_task_ended(DSDN_E_IO, "no peer sends");
    start_task(0, 0);
    assert_task_ended(DSDN_OK, "");
}

static void requests_that_find_no_room_are_sent_later(void **state)
{
    (void)state;
    struct far *far = far_dialled();
    far->mute = true;
    while (swarm_request(far->peer, KIND_PING, NO_BODY, 2000, 0)) continue;
    genesis_want(&genesis, (const uint8_t[32]){1});
    start_task(KIND_CHECKPOINTS, 0);
    wire_pass(3000);
    assert_true(far_count(far, KIND_CHECKPOINTS) == 1 && far_count(far, KIND_GENESIS) == 1);
    far_hang_up(far);
    assert_string_equal(genesis.failure.message, "20.1.0.1:45831: no response");
}

static void a_genesis_may_not_grow(void **state)
{
    (void)state;
    genesis_want(&genesis, (const uint8_t[32]){1});
    struct far *far = far_dialled();
    for (int mib = 1; mib <= 2; mib++)
        far_answer(far, far_next(far, KIND_GENESIS), SWARM_OK,
                   BODY(U32(mib << 20), FILL(1, 256 * (size_t)KIB)));
    assert_true(far_is_banned(far));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_list_has_the_documented_bytes),
        TEST(declarations_are_served_in_pieces),
        TEST(a_part_is_served_only_with_the_requested_hash),
        TEST(a_long_manifest_is_computed_over_several_ticks),
        TEST(a_survey_asks_twelve_dialled_peers_and_four_others),
        TEST(a_list_is_read),
        TEST(a_malformed_list_is_banned),
        TEST(declarations_that_grow_are_cut_at_their_first_length),
        TEST(declarations_or_a_manifest_of_the_wrong_length_are_banned),
        TEST(a_task_says_why_it_failed),
        TEST(a_busy_peer_is_asked_again_after_at_least_100_ms),
        TEST(parts_come_from_all_who_list_the_same_checkpoint),
        TEST(a_part_that_arrives_twice_is_written_once),
        TEST(a_false_part_is_banned_and_a_failed_write_ends_the_task),
        TEST(the_genesis_is_served_in_pieces),
        TEST(four_dialled_peers_of_the_network_are_asked_for_the_genesis),
        TEST(a_peer_without_the_genesis_is_asked_again_after_five_seconds),
        TEST(a_genesis_that_changes_its_length_is_banned),
        TEST(a_list_has_at_most_256_checkpoints),
        TEST(a_peer_that_lacks_a_part_leaves_it_to_the_others),
        TEST(lengths_at_their_limits_are_served),
        TEST(a_genesis_piece_of_the_wrong_length_is_banned),
        TEST(a_manifest_follows_its_file),
        TEST(an_older_or_shorter_checkpoint_is_no_source_of_parts),
        TEST(requests_that_find_no_room_are_sent_later),
        TEST(a_genesis_may_not_grow),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
