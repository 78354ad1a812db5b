/* link: --wrap=follower_state --wrap=dsdn_get_file */
/* The escrow that a client offers for a workload, and the program of a model (products/compute/client/work/terms.h). */
#include "tests/support/rent_util.h"

#include "products/compute/client/work/terms.h"
#include "products/compute/wasi/link.h"
#include "tests/support/empty_program.h"
#include "tests/support/fail_call.h"
#include "tests/support/newest.h"

enum { WORK_MIN = 10, LEAST = 100, MOST = 1000, ROYALTY = 50000, REFUSED = -1 };

static struct chain chain;
static struct dsdn agent;

const struct dsdn_state *__wrap_follower_state(const struct follower *f);
const struct dsdn_state *__wrap_follower_state(const struct follower *f)
{
    (void)f;
    return chain_state(&chain);
}

/* A fee of 0 asks for the default. */
static int64_t escrow(struct work_terms terms, uint64_t fee)
{
    return client_terms_escrow(&agent, &terms, LEAST, MOST, &fee, NULL) ? REFUSED : (int64_t)fee;
}

static void the_default_and_the_minimum_include_the_royalty(void **unused)
{
    (void)unused;
    rent_open(&chain, (struct chain_options){.version = NEWEST_MAJOR});
    chain_set(&chain, "receipt_min", 1);
    chain_set(&chain, "work_min", WORK_MIN);
    for (int i = 0; i < 4; i++) {
        const struct work_terms terms = {.auction = i % 2, .royalty = i < 2 ? 0 : ROYALTY};
        uint64_t least = (terms.auction ? WORK_MIN : LEAST) + terms.royalty;
        assert_int_equal(escrow(terms, 0), MOST + terms.royalty);
        assert_int_equal(escrow(terms, least), least);
        assert_int_equal(escrow(terms, least - 1), REFUSED);
    }
    assert_int_equal(escrow((struct work_terms){.contract = "ab"}, 0), 0);
    assert_int_equal(escrow((struct work_terms){.contract = "ab"}, MOST), REFUSED);
    chain_close(&chain);
}

static struct file model;
static size_t model_len;

INSTEAD(int, dsdn_get_file,
        (struct dsdn * a, const struct dsdn_get_options *o, struct dsdn_file_info *info, ERROR))
{
    uint8_t id[32];
    (void)a, (void)info, (void)why;
    assert_true(dsdn_hex_decode(o->file, 32, id) && dsdn_equal32(id, model.id));
    assert_memory_equal(o->owner, key_bytes(&chain, CAROL), 32);
    return o->write(o->self, EMPTY_WASI_PROGRAM, model_len);
}

static void a_models_program_is_stored_public_and_linked(void **unused)
{
    static const struct {
        size_t len;
        uint8_t enc, deleted;
        int rc;
    } cases[] = {{8, 0, 0, DSDN_OK},
                 {8, 1, 0, DSDN_E_USAGE},
                 {8, 0, 1, DSDN_E_NOT_FOUND},
                 {sizeof EMPTY_WASI_PROGRAM - 1, 0, 0, DSDN_E_FORMAT},
                 {DSDN_WASI_PROGRAM_MAX + 1, 0, 0, DSDN_E_TOO_LARGE}};
    (void)unused;
    rent_open(&chain, (struct chain_options){.version = NEWEST_MAJOR, .parameters = {{"storage_price", 0}}});
    file_make(&model, CAROL, 1);
    gives(OK, file_declare(&chain, &model, 1));
    struct dsdn_state *s = chain_state(&chain);
    struct dsdn_row_object *object = dsdn_object_edit(s, dsdn_chunk_at(s, model.row)->object);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_buffer program = {.len = 0};
        struct dsdn_run_options o = {.program = NULL};
        model_len = cases[i].len;
        object->enc = cases[i].enc;
        object->deleted = cases[i].deleted;
        assert_int_equal(client_terms_load_model(&agent, object->object, &program, &o, NULL), cases[i].rc);
        if (!cases[i].rc) assert_true(o.program_bytes == program.bytes && o.program_len == model_len);
        dsdn_buffer_free(&program);
    }
    chain_close(&chain);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_and_the_minimum_include_the_royalty),
                                       cmocka_unit_test(a_models_program_is_stored_public_and_linked)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
