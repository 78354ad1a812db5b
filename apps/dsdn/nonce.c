/* nonce.c: the number for a bundle that is signed away from the network. */
#include "client/agent.h"

#include <stdio.h>

int command_nonce(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct agent a;
    uint8_t author[32];
    (void)arguments;
    int rc = agent_open(&a, options, AGENT_READS, error);
    if (!rc) rc = agent_owner(&a, author, error);
    if (!rc) printf("%llu\n", (unsigned long long)agent_next(&a, author));
    agent_close(&a);
    return rc;
}
