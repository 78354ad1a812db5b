/* count WORD: counts the words of standard input, and how many of them are WORD.  The tours of the SDKs run it.
 *
 *     clang --target=wasm32-wasi --sysroot=/usr -O2 -Wl,--stack-first,-z,stack-size=1048576 -o count.wasm count.c */
#include <stdio.h>
#include <string.h>

int main(int argc, char **argv)
{
    char word[256];
    unsigned words = 0, matches = 0;
    if (argc != 2) {
        fputs("usage: count WORD\n", stderr);
        return 2;
    }
    for (; scanf("%255s", word) == 1; words++) matches += strcmp(word, argv[1]) == 0;
    printf("%u of %u words are \"%s\"\n", matches, words, argv[1]);
    return 0;
}
