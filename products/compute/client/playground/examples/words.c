/* Prints the most frequent words of the input.
 * The argument says how many. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { WORDS_MAX = 4096 };

static struct word {
    char text[32];
    int count;
} words[WORDS_MAX];

static int by_count(const void *left, const void *right)
{
    const struct word *a = left, *b = right;
    if (a->count != b->count) return a->count < b->count ? 1 : -1;
    return strcmp(a->text, b->text);
}

int main(int argc, char **argv)
{
    long top = argc > 1 ? strtol(argv[1], NULL, 10) : 10;
    size_t known = 0;
    char text[32] = "";

    while (scanf("%31s", text) == 1) {
        size_t i = 0;
        while (i < known && strcmp(words[i].text, text) != 0) i++;
        if (i == WORDS_MAX) {
            fputs("too many different words\n", stderr);
            return 1;
        }
        if (i == known) memcpy(words[known++].text, text, sizeof text);
        words[i].count++;
    }

    qsort(words, known, sizeof *words, by_count);
    for (size_t i = 0; i < known && (long)i < top; i++)
        printf("%4d %s\n", words[i].count, words[i].text);
    fprintf(stderr, "%zu different words\n", known);
    return 0;
}
