/* Prints the lines, words and bytes of each named file, where "-" is standard input.  The exit status is the number of missing files.
 * count.cc, count.go and count.rs do the same. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int main(int argc, char **argv)
{
    int missing = 0;
    printf("%s\n", getenv("TITLE") ? getenv("TITLE") : "");
    for (int i = 1; i < argc; i++) {
        FILE *file = strcmp(argv[i], "-") == 0 ? stdin : fopen(argv[i], "r");
        long lines = 0, words = 0, bytes = 0;
        if (!file) {
            fprintf(stderr, "cannot open %s\n", argv[i]);
            missing++;
            continue;
        }
        for (int c, previous = ' '; (c = getc(file)) != EOF; previous = c) {
            lines += c == '\n';
            words += isspace(previous) && !isspace(c);
            bytes++;
        }
        printf("%ld %ld %ld %s\n", lines, words, bytes, argv[i]);
    }
    return missing;
}
