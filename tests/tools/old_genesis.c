/* old_genesis MAJOR FILE: rewrites a genesis file that `init` has just made, so that its network begins with
 * protocol MAJOR.0.0. */
#include "tests/support/old_genesis.h"

#include <stdio.h>

int main(int argc, char **argv)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t hash[32];
    if (argc != 3 || argv[1][0] < '1' || argv[1][0] > '9' || argv[1][1]) {
        (void)fputs("usage: old_genesis MAJOR FILE\n", stderr);
        return 2;
    }
    if (!old_genesis_rewrite(argv[2], (uint16_t)(argv[1][0] - '0'), hash, &error)) return 0;
    (void)fprintf(stderr, "old_genesis: %s: %s\n", argv[2], error.message);
    return 1;
}
