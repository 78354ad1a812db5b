/* Signatures that cost a hash. */
#include "tests/support/stamp.h"

#include "tests/simulate/world.h"

void sign_again(uint8_t signature[64])
{
    stamp_other(signature);
}
