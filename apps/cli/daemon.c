#include "apps/cli/daemon.h"

#include "adapters/primary.h"

#include <stdio.h>

bool daemon_read_trusted_header(void *options, const char *text)
{
    struct host_options *o = options;
    return dsdn_primary_read_pin(text, &o->pin_height, o->pin_hash);
}

bool daemon_read_history(void *options, const char *text)
{
    struct host_options *o = options;
    uint64_t days = UINT32_MAX;
    if (strcmp(text, "all") != 0 && (!cli_number(text, &days) || days < 1 || days > 36500)) return false;
    o->peering.history_days = (uint32_t)days;
    return true;
}

bool daemon_read_relay(void *options, const char *text)
{
    struct host_options *o = options;
    uint64_t mbit = UINT32_MAX;
    if (strcmp(text, "off") != 0 && (!cli_number(text, &mbit) || mbit < 1 || mbit > 1000000)) return false;
    o->peering.relay_mbit = (uint32_t)mbit;
    return true;
}

void daemon_announce(const char *line)
{
    puts(line);
    if (fflush(stdout) != 0 || ferror(stdout)) clearerr(stdout); /* a daemon works without this line */
}
