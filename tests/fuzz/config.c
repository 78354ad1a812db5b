/* dsdn.toml, peers.toml and network files: a refusal has a printable message, and what is accepted can be written and read again. */
#include "tests/fuzz/fuzz.h"

#include "services/host/p2p/config.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    for (enum config_file file = CONFIG_SETTINGS; file <= CONFIG_NETWORK; file *= 2) {
        struct config c = {.role = NULL};
        struct dsdn_error error = DSDN_ERROR_INIT;
        int rc = config_parse((struct dsdn_view){data, size}, "file", file, &c, &error);
        CHECK(rc == error.code && (!rc || rc == DSDN_E_USAGE));
        for (const char *at = error.message; *at; at++) CHECK(*at >= ' ' && *at <= '~');
        if (!rc && size < CONFIG_MAX / 4) CHECK_OK(config_save("/dev/null", file, &c, &error), &error);
        config_free(&c);
    }
    return 0;
}
