/* Runs once for each request under /api/, like a CGI program: the request is in the environment and on standard input, and the
 * response goes to standard output.  Standard error is what `dsdn logs` shows. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static long count_words(FILE *in)
{
    long words = 0;
    for (int c, before = ' '; (c = getc(in)) != EOF; before = c) words += isspace(before) && !isspace(c);
    return words;
}

int main(void)
{
    const char *path = getenv("PATH_INFO");
    if (!path || strcmp(path, "/count") != 0) {
        printf("Status: 404\nContent-Type: text/plain\n\nThere is only /api/count.\n");
        return 0;
    }
    long words = count_words(stdin);
    fprintf(stderr, "counted %ld words\n", words);
    printf("Content-Type: application/json\n\n{\"words\": %ld}\n", words);
    return 0;
}
