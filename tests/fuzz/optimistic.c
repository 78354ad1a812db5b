/* An optimistic receipt.  One that is accepted can be written and read again. */
#include "tests/fuzz/fuzz.h"

#include "sinks/committee/optimistic.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dsdn_optimistic receipt, again;
    struct dsdn_text t;
    int rc = dsdn_optimistic_read((struct dsdn_view){data, size}, &receipt, NULL);
    CHECK(rc == DSDN_OK || rc == DSDN_E_MALFORMED || rc == DSDN_E_SIGNATURE);
    if (rc == DSDN_E_MALFORMED) return 0;
    dsdn_text_init(&t, DSDN_OPTIMISTIC_TEXT_MAX, 0);
    dsdn_text_open(&t, '{');
    dsdn_optimistic_write(&receipt, &t);
    dsdn_text_close(&t, '}');
    CHECK(dsdn_optimistic_read((struct dsdn_view){(const uint8_t *)t.bytes, t.len}, &again, NULL) == rc);
    CHECK(memcmp(&receipt, &again, sizeof receipt) == 0);
    dsdn_text_free(&t);
    return 0;
}
