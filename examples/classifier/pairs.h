/* A line of text as the model sees it: how often it has each pair of letters. */
#include <ctype.h>

enum { LETTERS = 27, FEATURES = LETTERS * LETTERS }; /* a to z, and everything else */

static void count_features(const char *text, int counts[FEATURES])
{
    for (int i = 0; i < FEATURES; i++) counts[i] = 0;
    for (int before = 0; *text; text++) {
        int c = tolower((unsigned char)*text), letter = c >= 'a' && c <= 'z' ? c - 'a' + 1 : 0;
        if (before || letter) counts[before * LETTERS + letter]++;
        before = letter;
    }
}
