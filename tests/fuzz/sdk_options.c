/* The options of an SDK call.  The first line of the input is the operation, and the rest is its JSON. */
#include "tests/fuzz/fuzz.h"

#include "sdks/c/options.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct sdk_options o;
    char *operation = strndup((const char *)data, size);
    CHECK(operation);
    char *json = strchr(operation, '\n');
    if (json) *json++ = 0;
    int rc = sdk_options_read(&o, operation, json, size % 2, &error);
    CHECK(rc == error.code && (!rc || rc == DSDN_E_USAGE));
    CHECK(rc || (o.copies <= 16 && o.nodes <= 3 && (o.operation != SDK_PUT || (o.bucket && o.key))));
    for (size_t i = 0; !rc && i < o.env.cnt; i++) CHECK(strchr(o.env.items[i] + 1, '='));
    sdk_options_free(&o);
    free(operation);
    return 0;
}
