/* What a catalogue learns without moving anything that was committed before: columns, tables, a new form of
 * roots. */
#include "roles/dsdn.h"
#include "roles/generator/generator.h"
#include "statemachine/proof.h"
#include "tests/support/grown.h"
#include "tests/support/state_fixture.h"

static struct path scratch, file;

static void assert_hex(const uint8_t bytes[32], const char *expected)
{
    char text[65];
    dsdn_hex_encode(bytes, 32, text);
    assert_string_equal(text, expected);
}

/* ---- columns ---- */

static void value_is(uint32_t b, const char *c, const char *hex)
{
    struct test_row_grown row = {.a = 0xaa, .b = b, .c_len = (uint8_t)strlen(c)};
    uint8_t bytes[DSDN_VALUE_MAX];
    char text[2 * sizeof bytes + 1];
    memcpy(row.c, c, row.c_len);
    dsdn_hex_encode(bytes, test_tables[0].encode(NULL, &row, bytes, NULL), text);
    assert_string_equal(text, hex);
}

/* Those behind the last one that is set are not written. */
static void test_added_columns(void **state)
{
    (void)state;
    value_is(0, "", "aa");
    value_is(5, "", "aa05000000");
    value_is(0, "x", "aa000000000178");
    value_is(5, "x", "aa050000000178");
}

/* None stands before one that its table was born with. */
static void test_order_of_columns(void **state)
{
    (void)state;
    const struct dsdn_table_desc *tables[DSDN_STATE_TABLES_MAX];
    for (uint32_t t = dsdn_catalogue_tables(&dsdn_catalogue, tables); t--;) {
        bool added = false;
        for (const struct dsdn_column *c = tables[t]->columns(); c->name; c++) {
            if (added && !c->added)
                fail_msg("table %s: %s stands behind an added column", tables[t]->name, c->name);
            added = c->added;
        }
    }
}

/* ---- roots ---- */

/* The table roots of a state that a generated log of protocol version 1 has after 6,000 events. */
static const struct {
    uint16_t id, role;
    const char *root; /* NULL: no rows */
} committed[] = {
    {0x0001, 0, "3f9e010b2868947ee534a85e4f251cd9c8773fbecde89c2cf3c23bd37952c51d"},
    {0x0002, 0, "4e9881844ef697c18a8cae6d9c5271f599943e380a69f4bf3316bee9c5253484"},
    {0x0003, 0, "c305a52a30ca490694604e10db0d9607f47bb385cca14450695c204534367e9f"},
    {0x0004, 0, "81bbe60ed0d1bbcfa68bec710c49092e3138ddd6e04ae21c5ad77e9af957ed0b"},
    {0x0005, 0, "77207cf17f1f71cf4ec8dd89fe219a16abad29fc473b2406748ee8d4b4a93b6b"},
    {0x0006, 0, NULL},
    {0x0007, 0, NULL},
    {0x0008, 0, "2195bd2ecd0dcf102bbe14a94eb9d8f1e05e48fe2d2215a9050ac4b56b22914f"},
    {0x0009, 0, "d5611c4bc8f56a9621fc44ca5abf3792e53da6d041629fe68abe260cd9666186"},
    {0x000a, 0, "f60a89b0d1960a052f87d277763d66326c853cfbb6a69dc2de903cb8baccc255"},
    {0x000b, 0, "795c8489258719d28417e064d0c682d7aad92eaf2166293b56efedf7f2d62fba"},
    {0x000c, 0, "9973ec892ef8cd31b76914778f41fe588a10b45154693835ed94a3396f16238c"},
    {0x000d, 0, NULL},
    {0x000e, 0, NULL},
    {0x0101, 1, "5b793b29b927749382e42a92bec7b51ca763640651e136b7d0eaa8476aec3b95"},
    {0x0102, 1, "571f0a346d359df24f08ffb9853d78ad081165aaac3dc2fbe2229c9abd59a1bf"},
    {0x0201, 1, "ed61db1ed06660d45ea827ed3368eaf5e02a8e68672447a65d2b5082f9fdd574"},
    {0x0202, 1, "ecb668e13427bbdc2438ffe88cc41fadb9a2f1a7e01effa18e874a4c4e2bd419"},
    {0x0203, 1, "74b5b2072a55e163938fd9abb5310bec3b2cabb884ac9fb49d309d76e6503cd3"},
    {0x0204, 1, "35a08065258a55104ceeb2010331de67e6926196959f248bb5195212cbadbe02"},
    {0x0205, 1, "ded64c000c5c0787140e19d18267a33ffc0b85af99c84df4f937eb92b6d7b3c4"},
    {0x0401, 3, NULL},
    {0x0801, 2, "0577092b7e02242fcaec569f570c22627f1c72e7db3c09d95c87fce43b866209"},
    {0x0802, 2, "310d028c3687b106fc4f3be34180e6dc7b289574331f29be3b6cc08bf8a0e49e"},
    {0x0803, 2, "74128e7d564500e53a9ae486aadb333b1c5c9371a7fc033c18f055cfecfbe8c3"},
    {0x0804, 2, "31a920867a1446eb138d379795de35af9378fafbda696ca5852546526781703c"},
    {0x0805, 2, NULL},
    {0x0806, 2, NULL},
    {0x0807, 2, "22ba15350de654788cb4442f394df557b76c2a5d5444b126c04519fd9a2571cb"},
    {0x0c01, 4, "29d2516a9e3e6808c5659124cbd793d6455ef833659d0c34cd9eae4b9108adba"},
};

static void test_forms(void **state)
{
    (void)state;
    enum { CNT = sizeof committed / sizeof *committed };
    struct dsdn_table_desc descs[CNT];
    const struct dsdn_table_desc *tables[CNT];
    struct dsdn_roots roots = {.role_cnt = 0};
    for (uint32_t i = 0; i < CNT; i++) {
        descs[i] = (struct dsdn_table_desc){.id = committed[i].id, .role = committed[i].role};
        tables[i] = &descs[i];
        if (committed[i].root) assert_true(dsdn_hex_decode(committed[i].root, 32, roots.tables[i]));
    }
    dsdn_roots_of_form(tables, CNT, 1, &roots);
    assert_hex(roots.state, "482bd04dce7e7bffad7303f3c84ae2849e717c2b1dc4cc514b9d2797c4abe77b");
    assert_int_equal(roots.order_cnt, 30);
    assert_int_equal(roots.role_cnt, 5);
    dsdn_roots_of_form(tables, CNT, 2, &roots);
    assert_hex(roots.state, "29307b781099abb04d27f214659cbc0389d9dda9eddeabc8c40fdabb1baa8d30");
    assert_int_equal(roots.order_cnt, 23);
    assert_int_equal(roots.role_cnt, 4);

    descs[0] = (struct dsdn_table_desc){.id = 0x0101, .role = 1};
    descs[1] = (struct dsdn_table_desc){.id = 1};
    memset(roots.tables[0], 0x22, 32);
    memset(roots.tables[1], 0x11, 32);
    dsdn_roots_of_form(tables, 2, 2, &roots);
    assert_hex(roots.state, "4d579f71f3765e1662f8d208482b1b2afa4b4873d38a5011b470f78ad85b8391");
}

/* ---- a table more ---- */

/* Today's program and one that knows a table more, with one log. */
struct pair {
    const struct dsdn_catalogue *catalogue[2];
    struct dsdn_engine *engine[2];
    struct dsdn_prepared prepared;
    struct dsdn_view genesis;
};

static void assert_same_roots(struct pair *p, struct dsdn_error *error)
{
    struct dsdn_roots roots[2];
    for (int i = 0; i < 2; i++) done(dsdn_engine_root(p->engine[i], 1, &roots[i], error), error);
    assert_memory_equal(roots[0].state, roots[1].state, 32);
    assert_int_equal(roots[0].role_cnt, roots[1].role_cnt);
}

static int apply(void *self, const struct dsdn_generated_batch *batch, struct dsdn_error *error)
{
    struct pair *p = self;
    for (int i = 0; i < 2; i++) {
        done(dsdn_prepare(&p->prepared, p->catalogue[i], dsdn_engine_seed(p->engine[i]), batch->bytes,
                          batch->len, error),
             error);
        done(dsdn_engine_judge(p->engine[i], &p->prepared, NULL, error), error);
        done(dsdn_engine_apply(p->engine[i], &p->prepared, error), error);
    }
    assert_same_roots(p, error);
    return 0;
}

/* Each writes the same checkpoint, takes that of the other, and proves the same. */
static void assert_exchangeable(struct pair *p)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_checkpoint_options options = {0};
    uint8_t *bytes[2], key[DSDN_KEY_MAX] = {0};
    size_t len[2];
    for (int i = 0; i < 2; i++) {
        struct dsdn_engine *taken;
        done(dsdn_checkpoint_write(p->engine[i], p->genesis, 1, &dsdn_io_system, file.text, NULL, &error),
             &error);
        bytes[i] = slurp(file.text, &len[i]);
        done(dsdn_checkpoint_restore(p->catalogue[!i], &options, &dsdn_io_system, file.text, &taken, NULL,
                                     &error),
             &error);
        dsdn_engine_free(taken);
    }
    assert_int_equal(len[0], len[1]);
    assert_memory_equal(bytes[0], bytes[1], len[0]);
    for (int i = 0; i < 2; i++) free(bytes[i]);
    uint32_t tables;
    dsdn_engine_tables(p->engine[0], &tables);
    for (uint32_t t = 0; t < tables; t++) {
        if (!fixture_has(dsdn_engine_state(p->engine[0]), p->catalogue[0], t)) continue;
        struct dsdn_buffer proofs[2] = {{0}, {0}};
        struct dsdn_proof proof;
        for (int i = 0; i < 2; i++)
            done(dsdn_proof_make(p->engine[i], t, key, 1, &proofs[i], &error), &error);
        assert_int_equal(proofs[0].len, proofs[1].len);
        assert_memory_equal(proofs[0].bytes, proofs[1].bytes, proofs[0].len);
        for (int i = 0; i < 2; i++) {
            done(dsdn_proof_check_of(p->catalogue[!i], proofs[i].bytes, proofs[i].len, NULL, &proof, &error),
                 &error);
            dsdn_buffer_free(&proofs[i]);
        }
    }
}

static void test_one_table_more(void **state)
{
    (void)state;
    static struct grown grown;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_genesis genesis;
    struct pair p = {.catalogue = {&dsdn_catalogue, grown_make(&grown, &dsdn_catalogue)}};
    done(dsdn_generator_genesis_at(3, DSDN_PROTOCOL(1, 0, 0), &genesis, &error), &error);
    p.genesis = (struct dsdn_view){genesis.bytes, genesis.len};
    for (int i = 0; i < 2; i++) {
        done(dsdn_engine_new(p.catalogue[i], NULL, &p.engine[i], &error), &error);
        done(dsdn_engine_genesis(p.engine[i], genesis.bytes, genesis.len, &error), &error);
    }
    assert_same_roots(&p, &error);
    struct dsdn_generator_options log = {
        .seed = 3, .events = 3000, .signed_percent = 10, .events_per_batch = 250, .emit = apply, .self = &p,
        .protocol = DSDN_PROTOCOL(1, 0, 0)}; /* the upgrade from this one follows */
    done(dsdn_generate(&log, &error), &error);
    assert_exchangeable(&p);
    for (int i = 0; i < 2; i++) { /* as after an activation, which changes no other row */
        struct dsdn_state *s = dsdn_engine_state_for_restore(p.engine[i]);
        dsdn_sys_head_edit(s, 0)->version = DSDN_PROTOCOL(2, 0, 0);
    }
    assert_same_roots(&p, &error);
    assert_exchangeable(&p);
    for (int i = 0; i < 2; i++) dsdn_engine_free(p.engine[i]);
    dsdn_prepared_free(&p.prepared);
    dsdn_genesis_free(&genesis);
}

static int setup(void **state)
{
    (void)state;
    scratch = scratch_make();
    file = sub(&scratch, "checkpoint");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    scratch_remove(&scratch);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_added_columns),
        cmocka_unit_test(test_order_of_columns),
        cmocka_unit_test(test_forms),
        cmocka_unit_test(test_one_table_more),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
