#include "views/tokens.h"

#include <stdio.h>

enum { TOKEN = 100000000, PLACES = 8 };

bool cli_tokens(const char *text, uint64_t *units)
{
    uint64_t sum = 0, places = PLACES + 1; /* places left, once the point was there */
    for (; *text; text++) {
        if (*text == '.' && places > PLACES && text[1])
            places = PLACES;
        else if (*text < '0' || *text > '9' || !places || sum > (UINT64_MAX - (uint64_t)(*text - '0')) / 10)
            return false;
        else {
            sum = sum * 10 + (uint64_t)(*text - '0');
            places -= places <= PLACES;
        }
    }
    for (places = places > PLACES ? PLACES : places; places; places--)
        if (__builtin_mul_overflow(sum, 10u, &sum)) return false;
    *units = sum;
    return sum > 0;
}

const char *cli_tokens_text(uint64_t units, char out[CLI_TOKENS_LEN])
{
    snprintf(out, CLI_TOKENS_LEN, "%llu.%08llu", (unsigned long long)(units / TOKEN), (unsigned long long)(units % TOKEN));
    return out;
}
