/* next_release.c: linked with --wrap=dsdn_catalogue, it makes a program know a minor version after the newest, with the same rules. */
#include "roles/protocol.h"
#include "statemachine/catalogue.h"

extern const struct dsdn_catalogue __real_dsdn_catalogue; /* NOLINT: the linker's name */
struct dsdn_catalogue __wrap_dsdn_catalogue;              /* NOLINT */

__attribute__((constructor)) static void add_version(void)
{
    static uint64_t versions[16];
    size_t cnt = 0;
    for (; __real_dsdn_catalogue.versions[cnt]; cnt++) versions[cnt] = __real_dsdn_catalogue.versions[cnt];
    versions[cnt] = DSDN_PROTOCOL_NEWEST + DSDN_PROTOCOL(0, 1, 0);
    __wrap_dsdn_catalogue = __real_dsdn_catalogue;
    __wrap_dsdn_catalogue.version = versions[cnt];
    __wrap_dsdn_catalogue.versions = versions;
}
