#include "apps/cli/daemon.h"

#include "adapters/primary.h"

#include <stdio.h>

bool daemon_read_trusted_header(void *options, const char *text)
{
    struct host_options *o = options;
    return dsdn_primary_read_pin(text, &o->pin_height, o->pin_hash);
}

void daemon_announce(const char *line)
{
    puts(line);
    fflush(stdout);
}
