/* The neutral catalogue against a naive model of the bench format, and the import and export of bench files.
 */
#include "tests/support/scratch.h"

#include "log/hash.h"
#include "roles/neutral/bench_file.h"
#include "statemachine/engine.h"
#include "tests/support/random.h"

enum type { NODE = 1, CHUNK, ADD, REMOVE, DELETE, STAKE };
enum { NODES = 14, CHUNKS = 250, PREFIX = 24 /* of a record, with its length */ };

static struct {
    uint8_t bytes[1 << 21];
    size_t len;
    uint64_t events;
} file;

static void file_begin(void)
{
    static const uint8_t header[NEUTRAL_FILE_HEADER] = "DSDNBEV1\1\0\0\0\100";
    memcpy(file.bytes, header, sizeof header);
    file.len = sizeof header;
    file.events = 0;
}

/* Appends a record with a random body, and returns that body.  `extra` is the length of its address or
 * metadata. */
static uint8_t *append(enum type type, uint16_t extra)
{
    static const uint32_t fixed[] = {[NODE] = 46, 76, 100, 100, 100, 72};
    uint8_t *record = file.bytes + file.len, *body = record + PREFIX;
    uint32_t len = fixed[type] + extra;
    uint64_t seed = file.events;
    dsdn_store32(record, 20 + len);
    dsdn_store32(record + 4, 0x100u + type);
    dsdn_store64(record + 8, file.events);
    dsdn_store64(record + 16, 1 + file.events / 2);
    for (uint32_t i = 0; i < len; i++) body[i] = (uint8_t)test_random(&seed);
    if (type <= CHUNK) dsdn_store16(body + fixed[type] - 2, extra);
    if (type == ADD) memset(body + 65, 0, 3);
    file.len += PREFIX + len;
    dsdn_store64(file.bytes + 16, ++file.events);
    dsdn_store64(file.bytes + 32, file.len - NEUTRAL_FILE_HEADER);
    return body;
}

static struct imported {
    struct dsdn_engine *engine;
    struct dsdn_prepared prepared;
    size_t exported; /* bytes of the file */
    uint64_t events, batches;
    uint8_t digest[32];
    struct dsdn_error error;
} got;

/* Applies a batch, and checks that its events export to the records that they came from. */
static int take_batch(void *self, const struct dsdn_view *batch, uint64_t sequence, uint32_t events,
                      struct dsdn_error *error)
{
    static uint8_t record[NEUTRAL_RECORD_MAX];
    (void)self;
    assert_int_equal(sequence, got.batches++);
    assert_int_equal(dsdn_prepare(&got.prepared, &neutral_catalogue, dsdn_engine_seed(got.engine),
                                  batch->bytes, batch->len, error),
                     0);
    assert_int_equal(dsdn_engine_judge(got.engine, &got.prepared, NULL, error), 0);
    for (const struct dsdn_op *op = got.prepared.ops; op < got.prepared.ops + events; op++) {
        uint32_t len = neutral_export_record(neutral_event_table.events[op->event].type, got.events++,
                                             op->payload, op->len, record);
        assert_memory_equal(record, file.bytes + got.exported, len);
        got.exported += len;
    }
    return dsdn_engine_apply(got.engine, &got.prepared, error);
}

static int import_file(uint32_t events_per_batch)
{
    struct dsdn_genesis genesis;
    struct dsdn_sign_key key;
    got = (struct imported){.exported = NEUTRAL_FILE_HEADER, .error = DSDN_ERROR_INIT};
    int rc = neutral_genesis(file.bytes, &genesis, &key, &got.error);
    if (rc) return rc;
    struct path directory = scratch_make(), path = sub(&directory, "records");
    spew(path.text, file.bytes + NEUTRAL_FILE_HEADER, file.len - NEUTRAL_FILE_HEADER);
    int fd = open(path.text, O_RDONLY | O_CLOEXEC);
    assert_int_equal(dsdn_engine_new(&neutral_catalogue, NULL, &got.engine, NULL), 0);
    assert_int_equal(dsdn_engine_genesis(got.engine, genesis.bytes, genesis.len, NULL), 0);
    rc = neutral_import(fd, "records", file.bytes, &genesis, &key, events_per_batch, take_batch, NULL,
                        &got.error);
    if (!rc) assert_int_equal(got.exported, file.len);
    assert_int_equal(neutral_digest(dsdn_engine_state(got.engine), got.digest, NULL), 0);
    close(fd);
    scratch_remove(&directory);
    dsdn_prepared_free(&got.prepared);
    dsdn_engine_free(got.engine);
    dsdn_genesis_free(&genesis);
    return rc;
}

/* ---- the model ---- */

static struct entity {
    const uint8_t *body; /* of the record that declared it; NULL: unknown */
    int64_t stake;
    uint32_t replicas; /* a bit for each node */
    uint8_t deleted;
} nodes[NODES], chunks[CHUNKS];

static void add_event(enum type type, uint8_t node, uint8_t chunk, uint16_t number)
{
    struct entity *n = &nodes[node], *c = &chunks[chunk];
    uint8_t *body = append(type, type == NODE ? number % 49 : type == CHUNK ? number % 200 : 0);
    int64_t delta = number % 7 - 3;
    bool live = c->body && !c->deleted;
    memset(body, type == NODE || type == STAKE ? node : chunk, 32);
    if (type == ADD || type == REMOVE) memset(body + 32, node, 32);
    if (type == STAKE) dsdn_store64(body + 32, (uint64_t)delta);

    if (type == NODE) n->body = body;
    if (type == CHUNK && !live) *c = (struct entity){.body = body};
    if (type == ADD && live && n->body && __builtin_popcount(c->replicas) < 10) c->replicas |= 1u << node;
    if (type == REMOVE) c->replicas &= ~(1u << node);
    if (type == DELETE && live) *c = (struct entity){.body = c->body, .deleted = 1};
    if (type == STAKE && n->body && n->stake + delta >= 0) n->stake += delta;
}

static void model_digest(uint8_t digest[32])
{
    struct dsdn_sha256 sum;
    uint64_t counts[2] = {0, 0};
    for (size_t i = 0; i < NODES; i++) counts[0] += nodes[i].body != NULL;
    for (size_t i = 0; i < CHUNKS; i++) counts[1] += chunks[i].body != NULL;
    dsdn_sha256_init(&sum);
    dsdn_sha256_update(&sum, "DSDN-BENCH-STATE-1\n", 19);
    dsdn_sha256_update(&sum, counts, sizeof counts);
    for (const struct entity *n = nodes; n < nodes + NODES; n++) {
        if (!n->body) continue;
        dsdn_sha256_update(&sum, n->body, 44);
        dsdn_sha256_update(&sum, &n->stake, 8);
        dsdn_sha256_update(&sum, n->body - PREFIX + 8, 8); /* the record's sequence */
        dsdn_sha256_update(&sum, n->body + 44, 2u + n->body[44]);
    }
    for (const struct entity *c = chunks; c < chunks + CHUNKS; c++) {
        if (!c->body) continue;
        dsdn_sha256_update(&sum, c->body, 74);
        dsdn_sha256_update(&sum, &c->deleted, 1);
        dsdn_sha256_update(&sum, c->body - PREFIX + 8, 8);
        dsdn_sha256_update(&sum, &(uint16_t){(uint16_t)__builtin_popcount(c->replicas)}, 2);
        for (size_t i = 0; i < NODES; i++)
            if (c->replicas >> i & 1) dsdn_sha256_update(&sum, nodes[i].body, 32);
    }
    dsdn_sha256_final(&sum, digest);
}

static void the_digest_is_that_of_the_model(void **unused)
{
    static const enum type mix[] = {NODE, CHUNK, CHUNK,  ADD,    ADD,    ADD,  ADD,
                                    ADD,  ADD,   REMOVE, REMOVE, DELETE, STAKE};
    uint8_t digest[32];
    uint64_t seed = 1;
    (void)unused;
    file_begin();
    add_event(CHUNK, 0, 0, 0);
    while (file.events < 10000 - NODES) {
        uint64_t dice = test_random(&seed);
        add_event(mix[dice % (sizeof mix / sizeof *mix)], (uint8_t)((dice >> 16) % NODES),
                  (uint8_t)(1 + (dice >> 32) % (CHUNKS - 1)), (uint16_t)(dice >> 48));
    }
    for (uint32_t node = NODES; node-- > 0;) add_event(ADD, (uint8_t)node, 0, 0);
    model_digest(digest);
    assert_int_equal(import_file(50), DSDN_OK);
    assert_memory_equal(got.digest, digest, 32);
    assert_int_equal(got.batches, 200);
}

static void records_have_the_length_of_their_type(void **unused)
{
    (void)unused;
    for (enum type type = NODE; type <= STAKE; type++) {
        file_begin();
        uint8_t *body = append(type, 1);
        if (type <= CHUNK) body[type == NODE ? 44 : 74] = 0;
        assert_int_equal(import_file(1), DSDN_E_MALFORMED);
    }
    file_begin();
    append(NODE, 49);
    assert_int_equal(import_file(1), DSDN_E_MALFORMED);
    file_begin();
    for (int i = 0; i < 17; i++) append(CHUNK, UINT16_MAX);
    assert_int_equal(import_file(100), DSDN_OK);
    assert_int_equal(got.batches, 2);
}

static void each_fixed_byte_is_checked(void **unused)
{
    enum { SECOND = NEUTRAL_FILE_HEADER + PREFIX + 100 };
    static const struct {
        uint32_t at;
        uint8_t value;
        int code;
    } cases[] = {{7, '2', DSDN_E_FORMAT},
                 {8, 2, DSDN_E_FORMAT},
                 {12, 65, DSDN_E_FORMAT},
                 {16, 1, DSDN_E_TRUNCATED},
                 {16, 3, DSDN_E_TRUNCATED},
                 {32, 247, DSDN_E_TRUNCATED},
                 {32, 249, DSDN_E_TRUNCATED},
                 {SECOND, 19, DSDN_E_MALFORMED},
                 {SECOND + 2, 2, DSDN_E_MALFORMED},
                 {SECOND + 4, 7, DSDN_E_MALFORMED},
                 {SECOND + 5, 2, DSDN_E_MALFORMED},
                 {SECOND + 7, 1, DSDN_E_MALFORMED},
                 {SECOND + 8, 0, DSDN_E_MALFORMED},
                 {SECOND + 8, 2, DSDN_E_MALFORMED},
                 {SECOND + 16, 0, DSDN_E_MALFORMED},
                 {SECOND + PREFIX + 65, 1, DSDN_E_MALFORMED},
                 {SECOND + PREFIX + 66, 1, DSDN_E_MALFORMED},
                 {SECOND + PREFIX + 67, 1, DSDN_E_MALFORMED},
                 {SECOND + PREFIX + 68, 1, DSDN_OK}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        file_begin();
        append(ADD, 0);
        append(ADD, 0);
        file.bytes[cases[i].at] = cases[i].value;
        assert_int_equal(import_file(2), cases[i].code);
        if (cases[i].code == DSDN_E_MALFORMED) assert_int_equal(got.error.offset, SECOND);
    }
    file.len++;
    assert_int_equal(import_file(2), DSDN_E_TRUNCATED);
}

static void a_record_can_be_too_short_and_a_file_empty(void **unused)
{
    (void)unused;
    for (enum type type = NODE; type <= CHUNK; type++) {
        file_begin();
        append(type, 0)[type == NODE ? 44 : 74] = 1;
        assert_int_equal(import_file(1), DSDN_E_MALFORMED);
        file.bytes[NEUTRAL_FILE_HEADER] = 20 + 32;
        assert_int_equal(import_file(1), DSDN_E_MALFORMED);
        assert_non_null(strstr(got.error.message, "violates the bench format"));
    }
    file_begin();
    assert_true(import_file(1) == DSDN_OK && got.batches == 0);
}

static void only_an_imported_log_exports_a_header(void **unused)
{
    uint8_t header[NEUTRAL_FILE_HEADER];
    struct dsdn_genesis genesis;
    struct dsdn_sign_key key;
    (void)unused;
    file_begin();
    append(ADD, 0);
    assert_int_equal(neutral_genesis(file.bytes, &genesis, &key, NULL), DSDN_OK);
    assert_int_equal(neutral_export_header(&genesis, header, NULL), DSDN_OK);
    assert_memory_equal(header, file.bytes, sizeof header);
    struct dsdn_genesis others[] = {genesis, genesis, genesis, genesis};
    others[0].event.network_id.len--;
    others[1].event.network_id.bytes = header;
    others[2].event.profile.len--;
    others[3].event.profile.len++;
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        assert_int_equal(neutral_export_header(&others[i], header, NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(neutral_import(-1, "closed", header, &genesis, &key, 1, take_batch, NULL, NULL),
                     DSDN_E_IO);
    dsdn_genesis_free(&genesis);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_digest_is_that_of_the_model),
        cmocka_unit_test(records_have_the_length_of_their_type),
        cmocka_unit_test(each_fixed_byte_is_checked),
        cmocka_unit_test(a_record_can_be_too_short_and_a_file_empty),
        cmocka_unit_test(only_an_imported_log_exports_a_header),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
