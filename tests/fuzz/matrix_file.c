/* Matrix files: what is accepted can be written as a product and reads the same again, and an error is one safe line. */
#include "tests/fuzz/fuzz.h"

#include "products/compute/client/work/matrix_file.h"
#include "log/typed.h"

static void check_round_trip(const struct matrix *m, const char *path)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    size_t cnt = (size_t)m->rows * m->columns, len;
    uint8_t *wide = malloc(4 * cnt), *file;
    struct matrix again;
    CHECK(wide);
    for (size_t i = 0; i < cnt; i++) dsdn_store32(wide + 4 * i, (uint32_t)(int8_t)m->entries[i]);
    CHECK_OK(client_matrix_format(path, m->rows, m->columns, wide, &file, &len, &error), &error);
    CHECK_OK(client_matrix_parse(path, (struct dsdn_view){file, len}, &again, &error), &error);
    CHECK(again.rows == m->rows && again.columns == m->columns && memcmp(again.entries, m->entries, cnt) == 0);
    free(again.entries);
    free(file);
    free(wide);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct matrix m;
    int rc = client_matrix_parse("m", (struct dsdn_view){data, size}, &m, &error);
    size_t len = strlen(error.message);
    CHECK(!rc || ((rc == DSDN_E_MALFORMED || rc == DSDN_E_TOO_LARGE) && !m.entries));
    for (size_t i = 0; i < len; i++) CHECK(!dsdn_acts(error.message + i, len - i, &(unsigned){0}));
    if (rc) return 0;
    check_round_trip(&m, "c.npy");
    check_round_trip(&m, "c.csv");
    free(m.entries);
    return 0;
}
