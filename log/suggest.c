#include "log/suggest.h"

#include <ctype.h>
#include <stdbool.h>
#include <string.h>
#include <strings.h>

enum { NAME_MAX_LEN = 64 };

static bool same(char a, char b)
{
    return tolower((unsigned char)a) == tolower((unsigned char)b);
}

static uint32_t least(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

uint32_t dsdn_name_distance(const char *a, const char *b)
{
    size_t a_len = strlen(a), b_len = strlen(b);
    uint32_t rows[3][NAME_MAX_LEN + 1]; /* of the beginnings of a: row i % 3 is that of i letters */
    if (a_len > NAME_MAX_LEN || b_len > NAME_MAX_LEN) return UINT32_MAX;
    for (uint32_t j = 0; j <= b_len; j++) rows[0][j] = j;
    for (uint32_t i = 1; i <= a_len; i++) {
        uint32_t *row = rows[i % 3], *above = rows[(i + 2) % 3];
        row[0] = i;
        for (uint32_t j = 1; j <= b_len; j++) {
            row[j] = least(least(above[j], row[j - 1]) + 1, above[j - 1] + !same(a[i - 1], b[j - 1]));
            if (i > 1 && j > 1 && same(a[i - 1], b[j - 2]) && same(a[i - 2], b[j - 1]))
                row[j] = least(row[j], rows[(i + 1) % 3][j - 2] + 1);
        }
    }
    return rows[a_len % 3][b_len];
}

struct dsdn_guess dsdn_guess_for(const char *wanted)
{
    size_t len = strlen(wanted);
    return (struct dsdn_guess){wanted, NULL, (uint32_t)(len < 3 ? len / 2 : len < 6 ? 2 : len < 60 ? len / 3 : 20) + 1};
}

void dsdn_guess_offer(struct dsdn_guess *guess, const char *name)
{
    uint32_t distance = dsdn_name_distance(guess->wanted, name);
    size_t len = strlen(guess->wanted);
    if (distance > 1 && len > 3 && strncasecmp(guess->wanted, name, len) == 0)
        distance = 1; /* its beginning */
    if (distance >= guess->distance) return;
    guess->distance = distance;
    guess->name = name;
}
