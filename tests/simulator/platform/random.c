/* random.c: all randomness comes from the seed.  Processes and the scenario draw from separate streams. */
#include "tests/simulator/platform/private.h"

#include <sodium.h>
#include <sys/random.h>

#define GAMMA UINT64_C(0x9e3779b97f4a7c15)

static uint64_t choices, entropy;

/* SplitMix64 */
uint64_t random_mix(uint64_t value)
{
    value = (value ^ value >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    value = (value ^ value >> 27) * UINT64_C(0x94d049bb133111eb);
    return value ^ value >> 31;
}

uint64_t sim_random(uint64_t below)
{
    return random_mix(choices += GAMMA) % below;
}

uint64_t sim_between(uint64_t least, uint64_t most)
{
    return least + sim_random(most - least + 1);
}

bool sim_chance(uint32_t percent)
{
    return percent && sim_random(100) < percent;
}

static void fill(void *out, size_t len)
{
    for (size_t at = 0; at < len; at += 8) {
        uint64_t value = random_mix(entropy += GAMMA);
        memcpy((uint8_t *)out + at, &value, len - at < 8 ? len - at : 8);
    }
}

WRAP(ssize_t, getrandom, (void *out, size_t len, unsigned flags))
{
    (void)flags;
    fill(out, len);
    return (ssize_t)len;
}

static const char *generator_name(void)
{
    return "simulator";
}

static uint32_t next_word(void)
{
    return (uint32_t)random_mix(entropy += GAMMA);
}

void random_seed(uint64_t seed)
{
    static randombytes_implementation generator = {.implementation_name = generator_name, .random = next_word, .buf = fill};
    randombytes_set_implementation(&generator);
    SIM_CHECK(sodium_init() >= 0, "libsodium does not start"); /* its first call draws random bytes */
    choices = random_mix(seed + GAMMA);
    entropy = random_mix(~seed);
}
