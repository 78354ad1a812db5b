/* Requests at the control socket: the words of one that is accepted are printable, and parse to the same request again. */
#include "tests/fuzz/fuzz.h"

#include "services/host/control/request.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct request r, again;
    struct dsdn_error error = DSDN_ERROR_INIT;
    char text[sizeof r + 8];
    int rc = request_parse((struct dsdn_view){data, size}, &r, &error);
    CHECK(rc == error.code && (!rc || rc == DSDN_E_USAGE));
    if (rc) return 0;
    int len = snprintf(text, sizeof text, "%s %s %s", r.name, r.arguments[0], r.arguments[1]);
    for (int i = 0; i < len; i++) CHECK(text[i] >= ' ' && text[i] <= '~');
    CHECK_OK(request_parse((struct dsdn_view){(const uint8_t *)text, (size_t)len}, &again, &error), &error);
    CHECK(memcmp(&r, &again, sizeof r) == 0);
    return 0;
}
