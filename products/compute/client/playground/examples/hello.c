/* An ordinary C program. It is compiled on this machine,
 * and a node of the network runs it. */
#include <stdio.h>

int main(int argc, char **argv)
{
    const char *name = argc > 1 ? argv[1] : "world";

    /* Standard output is the result, whose hash goes into the log. */
    printf("Hello, %s!\n", name);

    /* Standard error is the program's own log. */
    fprintf(stderr, "arguments: %d\n", argc - 1);
    return 0;
}
